//! Links between records: of what kind, since when, on what evidence (F25). A link is a record of its own, and whoever
//! sees both of its ends sees it. It lives in its own slot; the slots of its ends are told of it by the outbox, so that
//! it is found from both.

mod graph;

use serde::{Deserialize, Serialize};

pub use graph::{Graph, Step, Walker, walk};

use crate::base::codec::Stored;
use crate::base::date::PartialDate;
use crate::base::error::Invalid;
use crate::base::ids::RecordId;
use crate::base::limits::LINK_EVIDENCE_CHARS_MAX;
use crate::base::text::text;
use crate::base::time::UnixMillis;
use crate::records::record::RecordKind;

crate::coded! {
    /// What the record that a link begins at is to the other.
    pub enum LinkKind {
        1 "family" => Family,
        2 "employer" => Employer,
        3 "owner" => Owner,
        4 "driver" => Driver,
        5 "travelled-with" => TravelledWith,
        6 "same-person" => SamePerson,
        7 "associate" => Associate,
        8 "document-of" => DocumentOf,
        9 "other" => Other,
    }
}

/// Begins the evidence of a link of kind `other` whose ends are about different people. It is stored, so it must never
/// change.
#[doc(hidden)]
pub const SEPARATION_MARK: &str = "[different people] ";

/// What a link says. Who made it and when stands in its record's header.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    pub from: RecordId,
    pub to: RecordId,
    pub kind: LinkKind,
    /// Since when it holds, as far as that is known.
    pub since: Option<PartialDate>,
    /// By what somebody knows.
    pub evidence: String,
}

impl Stored for Link {
    const TAG: u16 = 155;
    const VERSION: u8 = 1;
}

impl Link {
    /// The records that it is between.
    pub fn ends(&self) -> [RecordId; 2] {
        [self.from, self.to]
    }

    /// The end that is not this one; None where this is no end of it.
    pub fn other(&self, end: RecordId) -> Option<RecordId> {
        let (forth, back) = ((end == self.from).then_some(self.to), (end == self.to).then_some(self.from));
        forth.or(back)
    }

    /// The reason, if it says that its ends are about different people. Such a link relates nothing.
    #[doc(hidden)]
    pub fn separation(&self) -> Option<&str> {
        self.evidence.strip_prefix(SEPARATION_MARK).filter(|_| self.kind == LinkKind::Other)
    }

    /// Checks every field, as of a time.
    pub fn validate(&self, now: UnixMillis) -> Result<(), Invalid> {
        if self.from == self.to {
            return Err(Invalid::new("to", "is the record itself".into()));
        }
        // A year or month that has begun is not later than a day of it.
        if self.since.zip(now.day()).is_some_and(|(since, today)| since > today) {
            return Err(Invalid::new("since", "is in the future".into()));
        }
        text("evidence", &self.evidence, LINK_EVIDENCE_CHARS_MAX, true)
    }
}

/// Whether records of a kind are linked with others.
pub fn may_be_linked(kind: RecordKind) -> bool {
    kind.spec().linkable
}

/// What the slot of an end is told of a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Told {
    pub end: RecordId,
    pub link: RecordId,
    /// Whether it is in force from now on, or no more.
    pub holds: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn link() -> Link {
        let (from, to) = (RecordId([1; 16]), RecordId([2; 16]));
        Link { from, to, kind: LinkKind::Employer, since: None, evidence: "pay slip".into() }
    }

    #[test]
    fn a_link_has_two_ends_and_knows_the_other_one() {
        let Link { from, to, .. } = link();
        assert_eq!(
            (link().other(from), link().other(to), link().other(RecordId([3; 16]))),
            (Some(to), Some(from), None)
        );
    }

    #[test]
    fn what_is_wrong_is_named() {
        let now = UnixMillis::of_day("2027-03-15").expect("a day");
        let wrong = |link: Link| link.validate(now).expect_err("wrong").to_string();
        let since = |text: &str| Link { since: text.parse().ok(), ..link() };
        assert_eq!(wrong(Link { to: link().from, ..link() }), "to: is the record itself");
        assert_eq!(wrong(Link { evidence: " ".into(), ..link() }), "evidence: is empty");
        assert!(wrong(Link { evidence: "x".repeat(100_000), ..link() }).starts_with("evidence: has 100000 characters"));
        for future in ["2028", "2027-04", "2027-03-16"] {
            assert_eq!(wrong(since(future)), "since: is in the future", "{future}");
        }
        for past in ["2027", "2027-03", "2027-03-15", "1990"] {
            assert_eq!(since(past).validate(now), Ok(()), "{past}");
        }
    }

    #[test]
    fn links_are_between_what_they_are_about_and_never_between_links() {
        assert!(may_be_linked(RecordKind::Crossing) && !may_be_linked(RecordKind::Link));
    }
}
