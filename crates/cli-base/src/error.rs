//! Command errors and their exit codes.

use std::path::Path;

use client::{ClientError, ConfigError, ErrorKind};
use model::base::error::Invalid;

/// Exit codes; `--help` lists them, scripts rely on them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum Exit {
    Ok = 0,
    Error = 1,
    Usage = 2,
    NotFound = 3,
    Unavailable = 4,
    OutcomeUnknown = 5,
    VerificationFailed = 6,
    Refused = 7,
}

/// The exit codes as `--help` shows them.
pub const EXIT_CODES: &str = "\
Exit codes:
  0  success, with or without hits
  1  file, internal or other error
  2  invalid flag or field
  3  no record available, or no such group
  4  unavailable: no endpoint answered in time; try again
  5  outcome unknown: the change may have happened; retry a write with the request id shown, or a membership change
     after checking `cluster members`
  6  verification failed: an audit log, document, trust file or handover did not pass its checks
  7  refused by an access rule or the current state, such as a stale version";

/// Why a command failed.
#[derive(Debug, thiserror::Error)]
pub enum CliError {
    #[error("{0}")]
    Usage(String),
    #[error("{0}")]
    Failed(String),
    #[error("{what}: {source}")]
    Io { what: String, source: std::io::Error },
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    Import(#[from] ImportError),
    #[error("verification failed: {0}")]
    Verification(String),
    /// The reader of stdout has exited, so the command stops too.
    #[error("the output pipe was closed")]
    BrokenPipe,
}

/// Why a list cannot be read completely.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    #[error("{file}: {source}")]
    Io { file: String, source: std::io::Error },
    #[error("{file}: {reason}")]
    NotThisFormat { file: String, reason: String },
    #[error("{file}: cut short at row {row}: {reason}; fetch the file again")]
    Truncated { file: String, row: u64, reason: String },
    #[error("{file}: cut short: {reason}; fetch the file again")]
    CutShort { file: String, reason: String },
    #[error("{file}: row {row} cannot be matched to an entry: {reason}; fetch the file again")]
    Stray { file: String, row: u64, reason: String },
    #[error("{file}: has no entries; an empty list is refused because it may be a failed download")]
    Empty { file: String },
    #[error("{file}: at byte {position}: {reason}")]
    Xml { file: String, position: u64, reason: String },
}

impl CliError {
    /// An I/O error, labelled with what was being accessed.
    pub fn io(what: impl std::fmt::Display, source: std::io::Error) -> Self {
        Self::Io { what: what.to_string(), source }
    }

    pub fn path(path: &Path, source: std::io::Error) -> Self {
        Self::io(path.display(), source)
    }

    /// An invalid flag value.
    pub fn flag(flag: &str, reason: impl std::fmt::Display) -> Self {
        Self::Usage(format!("{flag}: {reason}"))
    }

    pub fn exit(&self) -> Exit {
        match self {
            Self::Usage(_) | Self::Config(_) => Exit::Usage,
            Self::Failed(_) | Self::Io { .. } | Self::Import(_) => Exit::Error,
            Self::Verification(_) => Exit::VerificationFailed,
            Self::BrokenPipe => Exit::Ok,
            Self::Client(error) if error.outcome_unknown => Exit::OutcomeUnknown,
            Self::Client(error) => match error.kind {
                ErrorKind::Invalid => Exit::Usage,
                ErrorKind::NotFound => Exit::NotFound,
                ErrorKind::Refused => Exit::Refused,
                ErrorKind::Unavailable => Exit::Unavailable,
                ErrorKind::Internal => Exit::Error,
            },
        }
    }

    /// The line for stderr, with the stable code where a node gave one.
    pub fn line(&self) -> String {
        match self {
            Self::Client(error) => format!("error[{}]: {error}", error.code),
            other => format!("error: {other}"),
        }
    }

    /// Like `line`, but names the flag in `arguments` that supplied the invalid API field.
    pub fn line_with_flags(&self, arguments: &[String]) -> String {
        let line = self.line();
        if self.exit() == Exit::Usage
            && let Some((prefix, rest)) = line.split_once(": ")
            && let Some((field, reason)) = rest.split_once(": ")
            && let Some(flag) = flag_of(field, arguments)
        {
            // The index tells which of several values is wrong.
            let field_note = if field.replace("[0]", "").contains('[') { format!(" ({field})") } else { String::new() };
            return format!("{prefix}: {flag}{field_note}: {reason}");
        }
        line
    }
}

/// The typed flag for an API field whose name differs from it.
fn flag_of(field: &str, arguments: &[String]) -> Option<&'static str> {
    let flags: &[&'static str] = match field.trim_end_matches(".full").trim_end_matches(".code").rsplit('.').next()? {
        "names[0]" => &["--name"],
        last if last.starts_with("birth_date") => &["--dob", "--birth-date", "--birth_date"],
        last if last.starts_with("countries") => &["--nationality"],
        _ => return None,
    };
    flags.iter().copied().find(|flag| arguments.iter().any(|argument| argument.split('=').next() == Some(*flag)))
}

impl From<Invalid> for CliError {
    fn from(invalid: Invalid) -> Self {
        Self::Usage(model::base::wording::plain_error(&invalid.to_string()).into_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_names_the_flag_only_if_it_was_typed() {
        for (field, typed, shown) in [
            ("birth_date", "--dob", "--dob"),
            ("subject.person.birth_dates[0]", "--birth-date=x", "--birth-date"),
            ("birth_dates[1]", "--dob", "--dob (birth_dates[1])"),
            ("lookout.names[0].full", "--name", "--name"),
            ("names[1].full", "--name", "names[1].full"),
            ("birth_date", "--from", "birth_date"),
        ] {
            let line = CliError::flag(field, "is wrong").line_with_flags(&[typed.to_string()]);
            assert_eq!(line, format!("error: {shown}: is wrong"));
        }
    }
}
