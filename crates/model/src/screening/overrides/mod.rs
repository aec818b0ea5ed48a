//! Overrides of repeated false matches: who is not the listed person, how to recognise them, why, and until when. An
//! overridden hit stays in the answer, marked.
//!
//! The content is encrypted like a lookout's. `rule.rs` says when it applies, and `stored.rs` how it is stored.

#[doc(hidden)]
pub mod approval;
mod rule;
mod stored;

pub use rule::{Mark, MarkTold, may_be_told_apart};
pub(crate) use rule::{may_be as may_be_born_on, whole_day, words as name_words};
pub use stored::{OverrideDraft, OverrideHeader, StoredOverride};

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::base::date::PartialDate;
use crate::base::error::Invalid;
use crate::base::limits::{
    NAME_CHARS_MAX, NUMBER_CHARS_MAX, OVERRIDE_DOCUMENTS_MAX, OVERRIDE_VALID_MAX_MS, REASON_CHARS_MAX,
};
use crate::base::text::text;
use crate::base::time::UnixMillis;
use crate::identity::fields::{name_letters, number};

/// The content of an override: the cleared person as a supervisor identified them, and the reason.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Override {
    /// The name as written on the document shown.
    pub name: String,
    /// ISO 3166-1 alpha-3.
    pub nationality: Option<String>,
    /// The full date of birth.
    pub birth_date: Option<PartialDate>,
    /// Document numbers, as written.
    pub documents: Vec<String>,
    /// Why this is not the listed person.
    pub reason: String,
    /// When it stops applying.
    pub expires: UnixMillis,
}

impl Stored for Override {
    const TAG: u16 = 26;
    const VERSION: u8 = 1;
}

impl Override {
    /// Checks every field. A document or a full date of birth must identify the person.
    pub fn validate(&self) -> Result<(), Invalid> {
        text("name", &self.name, NAME_CHARS_MAX, true)?;
        name_letters("name", &self.name)?;
        if let Some(nationality) = &self.nationality {
            text("nationality", nationality, NUMBER_CHARS_MAX, true)?;
        }
        if let Some(date) = self.birth_date {
            match (date.month(), date.day()) {
                (_, None) => {
                    let reason = "must be a full date: a year or month is too broad to identify a person".to_string();
                    return Err(Invalid::new("birth_date", reason));
                }
                (Some(1), Some(1)) => {
                    let reason =
                        "1 January is often a placeholder for an unknown day; identify the person by a document";
                    return Err(Invalid::new("birth_date", reason.into()));
                }
                _ => {}
            }
        }
        let count = self.documents.len();
        if count > OVERRIDE_DOCUMENTS_MAX {
            let reason = format!("has {count} entries, at most {OVERRIDE_DOCUMENTS_MAX} are allowed");
            return Err(Invalid::new("documents", reason));
        }
        for (at, document) in self.documents.iter().enumerate() {
            number(&format!("documents[{at}]"), document)?;
        }
        if self.documents.is_empty() && self.birth_date.is_none() {
            let reason = "an override needs a document number or a full date of birth".to_string();
            return Err(Invalid::new("documents", reason));
        }
        text("reason", &self.reason, REASON_CHARS_MAX, true)
    }
}

/// Parses an expiry: an RFC 3339 time, or a date, which means the start of that day in UTC.
pub fn expiry_from(text: &str) -> Result<UnixMillis, Invalid> {
    if text.trim().is_empty() {
        return Err(Invalid::new("expires", "is missing: an override must expire".into()));
    }
    UnixMillis::read("expires", text)
}

/// Checks an expiry against the time at which the override is recorded.
pub fn check_expiry(expires: UnixMillis, now: UnixMillis) -> Result<(), Invalid> {
    if expires <= now {
        return Err(Invalid::new("expires", format!("is not after {}", now.rfc3339_seconds())));
    }
    if expires.since(now) > OVERRIDE_VALID_MAX_MS {
        let days = OVERRIDE_VALID_MAX_MS / (24 * 60 * 60 * 1000);
        return Err(Invalid::new(
            "expires",
            format!("is more than {days} days away; record it again before it expires"),
        ));
    }
    Ok(())
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub fn distinct_override() -> Override {
        Override {
            name: "Ivan Petrov".into(),
            nationality: Some("BGR".into()),
            birth_date: Some("1985-06-07".parse().expect("date")),
            documents: vec!["BG 123-456".into()],
            reason: "another man, seen with his family".into(),
            expires: UnixMillis(1_000_000),
        }
    }

    #[test]
    fn an_override_without_an_identifier_is_refused_by_field() {
        assert_eq!(distinct_override().validate(), Ok(()));
        let wrong = |change: fn(&mut Override)| {
            let mut content = distinct_override();
            change(&mut content);
            content.validate().map_err(|error| error.to_string())
        };
        let no_document = |date: &str| Override {
            birth_date: Some(date.parse().expect("date")),
            documents: Vec::new(),
            ..distinct_override()
        };
        assert_eq!(no_document("1985-06-07").validate(), Ok(()));
        for date in ["1985", "1985-06", "1985-01-01"] {
            assert_eq!(no_document(date).validate().expect_err(date).field, "birth_date");
        }
        for (change, text) in [
            ((|o| o.name = "-".into()) as fn(&mut Override), "name: holds no letter or digit"),
            (|o| o.reason = " ".into(), "reason: is empty"),
            (|o| o.documents[0] = "--".into(), "documents[0]: holds no letter or digit"),
            (|o| o.documents = vec!["A1".into(); OVERRIDE_DOCUMENTS_MAX + 1], "documents: has 17 entries"),
            (|o| (o.birth_date, o.documents) = (None, Vec::new()), "documents: an override needs"),
            (|o| o.nationality = Some(String::new()), "nationality: is empty"),
        ] {
            let error = wrong(change).expect_err(text);
            assert!(error.starts_with(text), "{error}");
        }
    }

    #[test]
    fn an_expiry_is_a_day_or_a_time() {
        let at = |text: &str| expiry_from(text).map(|at| at.rfc3339_seconds());
        assert_eq!(at("2027-01-31"), Ok("2027-01-31T00:00:00Z".into()));
        assert_eq!(at(" 2027-01-31T12:30:00+02:00 "), Ok("2027-01-31T10:30:00Z".into()));
        for text in ["", "2027", "2027-02-30", "tomorrow", "1960-01-01", "2027-01-31T12:00", "2027-01-31T12:00:00"] {
            assert_eq!(expiry_from(text).expect_err(text).field, "expires", "{text}");
        }
    }

    #[test]
    fn the_expiry_is_in_the_future_and_within_the_limit() {
        let now = UnixMillis(5_000);
        for (expires, fits) in [
            (now, false),
            (UnixMillis(5_001), true),
            (UnixMillis(5_000 + OVERRIDE_VALID_MAX_MS), true),
            (UnixMillis(5_001 + OVERRIDE_VALID_MAX_MS), false),
            (UnixMillis(u64::MAX), false),
        ] {
            let result = check_expiry(expires, now);
            assert_eq!(result.is_ok(), fits, "{expires}");
            assert!(result.err().is_none_or(|error| error.field == "expires"));
        }
    }
}
