//! The accounting as a ledger: by what its entries are found, and which leaf of an event is the one that counts.

use std::collections::BTreeSet;

use crate::audit::event::{EventPayload, Verdict};
use crate::base::ids::RecordId;

/// A way to entries. Each stands beside the log as a keyed token, written with the leaf that it leads to.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Way {
    /// Every entry.
    All,
    /// Of a record.
    Record(RecordId),
    /// To an agency, however it is written.
    Agency(String),
    /// Of the records of a component or agency.
    Component(String),
    /// All leaves of one event: an attempt that was repeated may have left several.
    Event([u8; 16]),
}

impl Way {
    /// To an agency.
    pub fn to_agency(agency: &str) -> Self {
        Self::Agency(agency.trim().to_lowercase())
    }

    /// The purpose that its token is derived for, and of what.
    pub(crate) fn keyed(&self) -> (&'static str, &[u8]) {
        match self {
            Self::All => ("portcullis/disclosed/all", &[]),
            Self::Record(id) => ("portcullis/disclosed/record", &id.0),
            Self::Agency(agency) => ("portcullis/disclosed/agency", agency.as_bytes()),
            Self::Component(component) => ("portcullis/disclosed/component", component.as_bytes()),
            Self::Event(id) => ("portcullis/disclosed/event", id),
        }
    }
}

/// All ways to the entries of an event; none where it discloses nothing.
pub fn ways(event: [u8; 16], payload: &EventPayload) -> BTreeSet<Way> {
    let Some(disclosure) = &payload.disclosure else { return BTreeSet::new() };
    let records = disclosure.records.iter();
    let of_records = records.flat_map(|one| [Way::Record(RecordId(one.id)), Way::Component(one.component.clone())]);
    of_records.chain([Way::All, Way::Event(event), Way::to_agency(&disclosure.to.agency)]).collect()
}

/// Whether an event that says so disclosed anything: what was refused did not.
pub fn took_place(verdict: u16) -> bool {
    matches!(Verdict::from_number(verdict), Some(Verdict::Answered | Verdict::Changed))
}

/// Which of an event's leaves, given in order with their verdicts, is its entry: the first of those by which it took place, so that an
/// attempt that was repeated counts once.
pub fn entry<Place>(leaves: impl IntoIterator<Item = (Place, u16)>) -> Option<Place> {
    leaves.into_iter().find(|(_, verdict)| took_place(*verdict)).map(|(place, _)| place)
}

#[cfg(test)]
#[path = "ledger_test.rs"]
mod tests;
