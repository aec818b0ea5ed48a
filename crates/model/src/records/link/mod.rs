//! Links between records, with their kind, start date and evidence (F25). A link is itself a record, visible to anyone
//! who can see both ends. It is stored in its own slot, and the outbox notifies the slots of its ends so that it can be
//! found from both.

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
    /// What an analyst states about two records.
    #[doc(hidden)]
    pub enum GroupingVerdict {
        1 "same-person" => Same,
        2 "different-people" => Different,
    }
}

crate::coded! {
    /// How the link's source record relates to its target.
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

/// The prefix of the evidence of a link of kind `other` whose ends are about different people. It is stored, so it must
/// never change.
#[doc(hidden)]
pub const SEPARATION_MARK: &str = "[different people] ";

/// The content of a link. The record's header holds its author and time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    pub from: RecordId,
    pub to: RecordId,
    pub kind: LinkKind,
    /// When the relationship began, if known.
    pub since: Option<PartialDate>,
    /// The evidence for the relationship.
    pub evidence: String,
}

impl Stored for Link {
    const TAG: u16 = 155;
    const VERSION: u8 = 1;
}

impl Link {
    /// The two linked records.
    pub fn ends(&self) -> [RecordId; 2] {
        [self.from, self.to]
    }

    /// The opposite end, or `None` if `end` is not an end of this link.
    pub fn other(&self, end: RecordId) -> Option<RecordId> {
        let (forth, back) = ((end == self.from).then_some(self.to), (end == self.to).then_some(self.from));
        forth.or(back)
    }

    /// If this link states that its two records are about different people, the reason given. Such a link is not a
    /// relationship.
    #[doc(hidden)]
    pub fn separation(&self) -> Option<&str> {
        self.evidence.strip_prefix(SEPARATION_MARK).filter(|_| self.kind == LinkKind::Other)
    }

    /// Checks every field, as of a time.
    pub fn validate(&self, now: UnixMillis) -> Result<(), Invalid> {
        if self.from == self.to {
            return Err(Invalid::new("to", "is the record itself".into()));
        }
        // A partial date that has already begun does not compare as later than today.
        if self.since.zip(now.day()).is_some_and(|(since, today)| since > today) {
            return Err(Invalid::new("since", "is in the future".into()));
        }
        text("evidence", &self.evidence, LINK_EVIDENCE_CHARS_MAX, true)
    }
}

/// Whether records of this kind can be linked.
pub fn may_be_linked(kind: RecordKind) -> bool {
    kind.spec().linkable
}

/// The outbox message that notifies the slot of one linked record (`end`) that a link was created or has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Told {
    pub end: RecordId,
    pub link: RecordId,
    /// Whether the link is now in force or has ended.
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
    fn link_errors_name_the_field() {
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
    fn links_connect_records_but_never_other_links() {
        assert!(may_be_linked(RecordKind::Crossing) && !may_be_linked(RecordKind::Link));
    }
}
