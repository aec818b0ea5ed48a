//! Names of feeds. Lists of lookouts and feeds of documents are brought in by the same commands, and each removes what
//! it no longer names: so that neither takes the other's records for its own, the names of feeds stand apart.

use crate::base::error::Invalid;
use crate::base::ids::{SourceList, check_code};
use crate::base::limits::CODE_CHARS_MAX;

/// What the source list of a feed begins with.
const APART: &str = "documents:";

/// The source list of a feed.
pub fn source_of(feed: &str) -> Result<SourceList, Invalid> {
    check_code("source", feed)?;
    let most = CODE_CHARS_MAX - APART.len();
    if feed.len() > most {
        return Err(Invalid::new("source", format!("has {} characters, at most {most} are allowed", feed.len())));
    }
    SourceList::new(&format!("{APART}{feed}"))
}

/// The feed that a source list is of; None where it is a list of lookouts.
pub fn feed_of(source: &SourceList) -> Option<&str> {
    source.as_str().strip_prefix(APART)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_feed_has_a_name_that_no_list_has() {
        let source = source_of("dos-passports").expect("a code");
        assert_eq!((source.as_str(), feed_of(&source)), ("documents:dos-passports", Some("dos-passports")));
        assert_eq!(feed_of(&SourceList::new("dos-passports").expect("a code")), None);
        assert!(source_of(&"x".repeat(54)).is_ok());
        for (feed, text) in [("", "is empty"), ("a b", "without blanks"), (&*"x".repeat(55), "at most 54")] {
            let error = source_of(feed).expect_err(text);
            assert!(error.field == "source" && error.reason.contains(text), "{error}");
        }
    }
}
