//! The rows of the files: what a lane sends in one call, and the ground truth about its travellers.

use serde::{Deserialize, Serialize};

/// One call of a lane: a party and its vehicle.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Crossing {
    /// Time of the day at the port, written as UTC.
    pub at: String,
    /// Code of CBP's Schedule D.
    pub port: String,
    pub lane: String,
    /// inbound, outbound
    pub direction: String,
    /// land, air, sea
    pub mode: String,
    pub travellers: Vec<Traveller>,
    /// `TX:ABC1234`; set for private cars and lorries.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub plate: String,
    /// Flight number or vessel. All travellers with the same value form its passenger list.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub conveyance: String,
}

/// A traveller at a lane: the passport's machine-readable zone, or its typed fields.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Traveller {
    #[serde(skip_serializing_if = "String::is_empty")]
    pub mrz: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub name: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub birth_date: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub nationality: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub document: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub document_kind: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub document_country: String,
}

model::coded! {
    /// Why a traveller or vehicle matches or resembles a record.
    pub enum Why {
        /// Listed under exactly this name.
        1 "exact" => Exact,
        /// Listed under another name, with this one as an alias.
        2 "alias" => Alias,
        3 "misspelt" => Misspelt,
        4 "transliterated" => Transliterated,
        /// Listed in Cyrillic letters.
        5 "original-script" => OriginalScript,
        6 "no-birth-date" => NoBirthDate,
        7 "year-only" => YearOnly,
        /// The vehicle is listed.
        8 "vehicle" => Vehicle,
        /// The passport was reported lost, stolen or revoked.
        9 "document" => Document,
        /// Has the same name as a listed person.
        10 "namesake" => Namesake,
        /// Travels with a listed relative.
        11 "kin" => Kin,
        /// The plate has a listed number, but is from another state.
        12 "other-state" => OtherState,
    }
}

impl Why {
    /// Whether this is a true match that must be stopped, rather than a near miss.
    pub fn stops(self) -> bool {
        !matches!(self, Self::Namesake | Self::Kin | Self::OtherState)
    }
}

/// The expected result for a traveller or vehicle that matches or resembles a record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Truth {
    /// The line of crossings.ndjson, from 1.
    pub crossing: u64,
    /// The traveller's position in the party, from 1; 0 is the vehicle.
    pub traveller: u64,
    pub stop: bool,
    pub why: Why,
    /// The reference of the lookout, or of the document if that is the reason.
    pub record: String,
    /// Name or plate.
    pub who: String,
}
