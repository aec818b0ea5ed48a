//! Fields specific to vessels. Numbers are stored as registrations, the flag as a country, and earlier names as former
//! names.

use serde::{Deserialize, Serialize};

use super::check_lines;
use crate::base::error::Invalid;

/// A vessel.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Vessel {
    pub hull_kind: Option<String>,
    pub hull_colour: Option<String>,
    pub gross_tonnage: Option<u32>,
    /// Foreign ports, by UN/LOCODE or name: the one before the last, the last, and the next.
    pub previous_port: Option<String>,
    pub last_port: Option<String>,
    pub next_port: Option<String>,
}

impl Vessel {
    pub(super) fn validate(&self) -> Result<(), Invalid> {
        // No `..`, so that a new field must be handled here.
        let Self { hull_kind, hull_colour, gross_tonnage, previous_port, last_port, next_port } = self;
        if *gross_tonnage == Some(0) {
            return Err(Invalid::new("gross_tonnage", "is nothing".into()));
        }
        check_lines(&[
            ("hull_kind", hull_kind),
            ("hull_colour", hull_colour),
            ("previous_port", previous_port),
            ("last_port", last_port),
            ("next_port", next_port),
        ])
    }
}
