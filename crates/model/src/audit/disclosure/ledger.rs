//! Lookup keys for the accounting of disclosures, and the rule for which leaf of a repeated event counts.

use std::collections::BTreeSet;

use crate::audit::event::{EventPayload, Verdict};
use crate::base::ids::RecordId;

/// A lookup key for entries. It is stored beside the log as a keyed token, written together with its leaf.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Way {
    /// Every entry.
    All,
    /// The entries of a record.
    Record(RecordId),
    /// The disclosures to an agency, however its name is written.
    Agency(String),
    /// The disclosures of a component's or agency's records.
    Component(String),
    /// All leaves of one event. A retried append may have left several.
    Event([u8; 16]),
}

impl Way {
    /// The key for disclosures to an agency.
    pub fn to_agency(agency: &str) -> Self {
        Self::Agency(agency.trim().to_lowercase())
    }

    /// The purpose and the input from which its token is derived.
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

/// All lookup keys for an event's entries. Empty if it discloses nothing.
pub fn ways(event: [u8; 16], payload: &EventPayload) -> BTreeSet<Way> {
    let Some(disclosure) = &payload.disclosure else { return BTreeSet::new() };
    let records = disclosure.records.iter();
    let of_records = records.flat_map(|one| [Way::Record(RecordId(one.id)), Way::Component(one.component.clone())]);
    of_records.chain([Way::All, Way::Event(event), Way::to_agency(&disclosure.to.agency)]).collect()
}

/// Whether a disclosure with this verdict took place. A refused one did not.
pub fn took_place(verdict: u16) -> bool {
    matches!(Verdict::from_number(verdict), Some(Verdict::Answered | Verdict::Changed))
}

/// Selects the leaf that counts as an event's entry: the first in which the disclosure took place, so that retries
/// count once. `leaves` are in log order, with their verdicts.
pub fn entry<Place>(leaves: impl IntoIterator<Item = (Place, u16)>) -> Option<Place> {
    leaves.into_iter().find(|(_, verdict)| took_place(*verdict)).map(|(position, _)| position)
}

#[cfg(test)]
#[path = "ledger_test.rs"]
mod tests;
