//! An entry in the accounting of disclosures: the fields of DHS Form 191 (F62).

use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};

use crate::access::people::agency::check_text;
use crate::base::error::Invalid;
use crate::base::limits::{AUTHORITY_CHARS_MAX, DISCLOSED_NAME_CHARS_MAX, PERSONAL_CHARS_MAX};
use crate::records::record::{Dataset, RecordHeader};

crate::coded! {
    /// How an entry was created.
    pub enum Origin {
        /// Automatically, with the answer that showed the record.
        1 "automatic" => Automatic,
        /// Manually, by the user who disclosed the record orally or in writing.
        2 "by-hand" => ByHand,
        /// Through a case that a second person approved (R28).
        3 "case" => Case,
    }
}

crate::coded! {
    /// How a record was asked for.
    pub enum Inquiry {
        1 "online" => Online,
        2 "written" => Written,
        3 "oral" => Oral,
    }
}

crate::coded! {
    /// The Privacy Act condition that permits a disclosure: a paragraph of 5 U.S.C. 552a(b), with the same number, or
    /// consent.
    pub enum Condition {
        /// To a member of the department who needs it for their duties.
        1 "need-to-know" => NeedToKnow,
        2 "foia" => Foia,
        /// A routine use that the system's notice has published.
        3 "routine-use" => RoutineUse,
        4 "census" => Census,
        5 "statistics" => Statistics,
        6 "archives" => Archives,
        /// At the written request of the head of a law enforcement agency.
        7 "law-enforcement" => LawEnforcement,
        8 "health-or-safety" => HealthOrSafety,
        9 "congress" => Congress,
        10 "comptroller-general" => ComptrollerGeneral,
        11 "court-order" => CourtOrder,
        12 "debt-collection" => DebtCollection,
        20 "consent" => Consent,
    }
}

/// The recipient of a disclosure.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(array)]
pub struct Recipient {
    #[n(0)]
    pub name: String,
    #[n(1)]
    pub agency: String,
    #[n(2)]
    pub address: String,
}

/// What allows a disclosure: the condition, and the routine use, agreement or order that it refers to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(array)]
pub struct Basis {
    /// A [`Condition`].
    #[n(0)]
    pub condition: u16,
    #[n(1)]
    pub reference: String,
}

/// One disclosed record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(array)]
pub struct DisclosedRecord {
    #[n(0)]
    #[cbor(with = "minicbor::bytes")]
    pub id: [u8; 16],
    #[n(1)]
    pub version: u64,
    /// A [`Dataset`], which identifies the system of records.
    #[n(2)]
    pub dataset: u16,
    /// The component or agency whose record it is.
    #[n(3)]
    pub component: String,
    /// An access level.
    #[n(4)]
    pub level: u16,
    /// The name of the person concerned, as the record had it then.
    #[n(5)]
    pub subject: String,
}

/// The accounting entries of one event, one per record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(map)]
pub struct Disclosure {
    /// An [`Origin`].
    #[n(0)]
    pub origin: u16,
    /// An [`Inquiry`].
    #[n(1)]
    pub inquiry: u16,
    /// When the record was disclosed. A manual entry is made later.
    #[n(2)]
    pub at_ms: u64,
    #[n(3)]
    pub to: Recipient,
    /// Who retrieved and disclosed it. The system's name if the recipient looked it up directly.
    #[n(4)]
    pub given_by: String,
    #[n(5)]
    pub purpose: String,
    /// What was disclosed, in general terms.
    #[n(6)]
    pub nature: String,
    #[n(7)]
    pub basis: Basis,
    #[n(8)]
    pub records: Vec<DisclosedRecord>,
}

/// The name recorded when the system itself disclosed a record.
pub const GIVEN_BY_SYSTEM: &str = "Portcullis";

impl Recipient {
    /// Checks every field.
    pub fn validate(&self) -> Result<(), Invalid> {
        for (field, text) in [("name", &self.name), ("agency", &self.agency), ("address", &self.address)] {
            check_text(field, text, PERSONAL_CHARS_MAX)?;
        }
        Ok(())
    }
}

impl Basis {
    /// A condition with what it refers to.
    pub fn new(condition: Condition, reference: impl Into<String>) -> Self {
        Self { condition: condition.number(), reference: reference.into() }
    }

    /// The condition, or `None` if only a newer software version knows it.
    pub fn condition(&self) -> Option<Condition> {
        Condition::from_number(self.condition)
    }

    /// Validates user input. A routine use needs its letter in the published notice; other conditions may have a
    /// reference.
    pub fn validate(&self) -> Result<(), Invalid> {
        let letters = (1..=2).contains(&self.reference.len()) && self.reference.bytes().all(|c| c.is_ascii_uppercase());
        match self.condition() {
            None => Err(Invalid::new("condition", "is none of the Privacy Act".into())),
            Some(Condition::RoutineUse) if !letters => {
                let reason = "names the routine use by its letter in the published notice of the system, such as G";
                Err(Invalid::new("reference", reason.into()))
            }
            Some(_) if self.reference.is_empty() => Ok(()),
            Some(_) => check_text("reference", &self.reference, AUTHORITY_CHARS_MAX),
        }
    }
}

impl DisclosedRecord {
    /// A record as it was disclosed.
    pub fn new(header: &RecordHeader, subject: &str) -> Self {
        Self {
            id: header.id.0,
            version: header.version,
            dataset: header.dataset.number(),
            component: header.owner.to_string(),
            level: header.level.number(),
            subject: shortened(subject),
        }
    }

    /// The system of records that it was retrieved from, by the code of its published notice (F73).
    pub fn system(&self) -> &'static str {
        match Dataset::from_number(self.dataset) {
            Some(Dataset::Tecs) => "DHS/CBP-011",
            Some(Dataset::Apis) => "DHS/CBP-005",
            Some(Dataset::Niis) => "DHS/CBP-016",
            Some(Dataset::Bci) => "DHS/CBP-007",
            Some(Dataset::Seacats) => "DHS/CBP-013",
            None => "",
        }
    }
}

/// Truncates a name, with a marker, so that a page of records fits in one event.
fn shortened(name: &str) -> String {
    match name.char_indices().nth(DISCLOSED_NAME_CHARS_MAX) {
        None => name.to_string(),
        Some((at, _)) => format!("{}...", &name[..at]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_basis_is_a_condition_and_a_routine_use_has_its_letter() {
        assert_eq!(Basis::new(Condition::RoutineUse, "G").validate(), Ok(()));
        assert_eq!(Basis::new(Condition::CourtOrder, "").validate(), Ok(()));
        assert_eq!(Basis::new(Condition::CourtOrder, "No. 26-cv-17").validate(), Ok(()));
        for reference in ["", "g", "ABC", "G "] {
            let error = Basis::new(Condition::RoutineUse, reference).validate().expect_err(reference);
            assert_eq!(error.field, "reference");
        }
        assert_eq!(Basis { condition: 99, reference: "G".into() }.validate().expect_err("none").field, "condition");
    }

    #[test]
    fn a_long_name_is_truncated_with_a_marker() {
        let name = shortened(&"ж".repeat(DISCLOSED_NAME_CHARS_MAX + 1));
        assert_eq!((name.chars().count(), name.ends_with("...")), (DISCLOSED_NAME_CHARS_MAX + 3, true));
        assert_eq!(shortened("Ivan Petrov"), "Ivan Petrov");
    }
}
