//! Warns playground users about automatic suspension and explains how to recover.
//!
//! The advice depends only on the error code, which is the same for a hidden record and a missing one.

use std::path::Path;

use cli_base::error::CliError;
use model::access::denial::Denial;
use model::access::people::scores::{LONG_SCORE, SHORT_SCORE, SHORT_WINDOW_MS};
use model::base::error::RefusalCode;

use crate::context::Context;

const RECOVERY: &str = "\
To reinstate a playground user (here, officer), run both:
  portcullis --as control-officer user reinstate officer
  portcullis --as supervisor user reinstate officer
If the supervisor or a control officer is suspended, start a playground in a new directory.";

/// Advice to print after a failed command, if the context is a playground with access control.
pub fn advice(context: Option<&Path>, error: &CliError) -> Option<String> {
    let CliError::Client(error) = error else { return None };
    let advice = advice_for(&error.code)?;
    // The context is read a second time here, which would block on a pipe.
    let context = Context::read(context.filter(|path| path.is_file())?).ok()?;
    (context.playground.is_some() && context.tls.is_some()).then_some(advice)
}

fn advice_for(code: &str) -> Option<String> {
    let denial = Denial::from_code(code);
    if denial == Some(Denial::Suspended) {
        return Some(RECOVERY.to_string());
    }
    (denial.is_some() || code == RefusalCode::NoRecordAvailable.code()).then(|| {
        format!(
            "warning: as in production, {SHORT_SCORE} failed record lookups in {} minutes, or {LONG_SCORE} in a day, \
             suspend an account.\nA denied command can count as two or three.\n{RECOVERY}",
            SHORT_WINDOW_MS / 60_000
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn misses_and_denials_warn_and_suspension_explains_recovery() {
        for code in ["no-record-available", Denial::Function.code()] {
            let advice = advice_for(code).expect(code);
            assert!(advice.contains("5 failed record lookups in 15 minutes") && advice.ends_with(RECOVERY), "{advice}");
        }
        assert_eq!(advice_for("SUSPEND").as_deref(), Some(RECOVERY));
        assert_eq!(advice_for("unavailable"), None);
    }
}
