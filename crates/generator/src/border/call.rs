//! What a lane sends in one call, and the truth about who stands there. These are the lines of the files.

use serde::{Deserialize, Serialize};

/// One call of a lane: who and what stands there together.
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
    /// `TX:ABC1234`; of private cars and lorries.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub plate: String,
    /// Flight number or vessel. All who have the same are its list of passengers.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub conveyance: String,
}

/// Somebody at a lane: the zone of his passport, or what was typed of it.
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
    /// What is special about somebody, or about a vehicle.
    pub enum Why {
        /// Looked for under the very name.
        1 "exact" => Exact,
        /// Looked for under another name, his own among the aliases.
        2 "alias" => Alias,
        3 "misspelt" => Misspelt,
        4 "transliterated" => Transliterated,
        /// Looked for in Cyrillic letters.
        5 "original-script" => OriginalScript,
        6 "no-birth-date" => NoBirthDate,
        7 "year-only" => YearOnly,
        /// The vehicle is looked for.
        8 "vehicle" => Vehicle,
        /// The passport was reported lost, stolen or revoked.
        9 "document" => Document,
        /// Bears the name of somebody who is looked for.
        10 "namesake" => Namesake,
        /// Travels with somebody of his family who is looked for.
        11 "kin" => Kin,
        /// The plate has the number of one that is looked for, and is of another state.
        12 "other-state" => OtherState,
    }
}

impl Why {
    /// Whether one is to be stopped for it. Others only resemble who is.
    pub fn stops(self) -> bool {
        !matches!(self, Self::Namesake | Self::Kin | Self::OtherState)
    }
}

/// The right answer about somebody, or a vehicle, of whom a record speaks or seems to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Truth {
    /// The line of crossings.ndjson, from 1.
    pub crossing: u64,
    /// The place among the travellers, from 1; 0 is the vehicle.
    pub traveller: u64,
    pub stop: bool,
    pub why: Why,
    /// Reference of the lookout, or of the document where that is why.
    pub record: String,
    /// Name or plate.
    pub who: String,
}
