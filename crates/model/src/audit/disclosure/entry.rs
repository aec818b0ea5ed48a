//! What an entry of the accounting says: the fields of DHS Form 191 (F62).

use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};

use crate::access::people::agency::check_text;
use crate::base::error::Invalid;
use crate::base::limits::{AUTHORITY_CHARS_MAX, DISCLOSED_NAME_CHARS_MAX, PERSONAL_CHARS_MAX};
use crate::records::record::{Dataset, RecordHeader};

crate::coded! {
    /// How an entry came about.
    pub enum Origin {
        /// With the answer that showed the record.
        1 "automatic" => Automatic,
        /// Entered by who told of the record, by word or letter.
        2 "by-hand" => ByHand,
        /// By a case that another approved (R28).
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
    /// The condition of the Privacy Act that allows a disclosure: 5 U.S.C. 552a(b), by its own numbers, and consent.
    pub enum Condition {
        /// Within the department, by who needs it for his duties.
        1 "need-to-know" => NeedToKnow,
        2 "foia" => Foia,
        /// A routine use that the system's notice has published.
        3 "routine-use" => RoutineUse,
        4 "census" => Census,
        5 "statistics" => Statistics,
        6 "archives" => Archives,
        /// At the written request of the head of an agency that enforces the law.
        7 "law-enforcement" => LawEnforcement,
        8 "health-or-safety" => HealthOrSafety,
        9 "congress" => Congress,
        10 "comptroller-general" => ComptrollerGeneral,
        11 "court-order" => CourtOrder,
        12 "debt-collection" => DebtCollection,
        20 "consent" => Consent,
    }
}

/// Who was told.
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

/// One record that was shown or told of.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(array)]
pub struct DisclosedRecord {
    #[n(0)]
    #[cbor(with = "minicbor::bytes")]
    pub id: [u8; 16],
    #[n(1)]
    pub version: u64,
    /// A [`Dataset`]; it says of which system of records.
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

/// Entries of the accounting by one event: each record of it is one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(map)]
pub struct Disclosure {
    /// An [`Origin`].
    #[n(0)]
    pub origin: u16,
    /// An [`Inquiry`].
    #[n(1)]
    pub inquiry: u16,
    /// When the record was disclosed: an entry by hand comes after it.
    #[n(2)]
    pub at_ms: u64,
    #[n(3)]
    pub to: Recipient,
    /// Who retrieved and gave it; where somebody looked it up himself, the system.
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

/// The system's name, where nobody else gave a record.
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

    /// The condition, unless a newer program wrote it.
    pub fn condition(&self) -> Option<Condition> {
        Condition::from_number(self.condition)
    }

    /// Checks what somebody states: a routine use is one by its letter in the published notice, any other may say more.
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

/// A name of any length, so that a page of records fits an event; what was cut says so.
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
    fn a_long_name_is_cut_and_says_so() {
        let name = shortened(&"ж".repeat(DISCLOSED_NAME_CHARS_MAX + 1));
        assert_eq!((name.chars().count(), name.ends_with("...")), (DISCLOSED_NAME_CHARS_MAX + 3, true));
        assert_eq!(shortened("Ivan Petrov"), "Ivan Petrov");
    }
}
