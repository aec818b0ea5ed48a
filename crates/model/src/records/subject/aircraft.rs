//! What is known of an aircraft alone. Its marks, serial number and address are registrations.

use serde::{Deserialize, Serialize};

use super::check_lines;
use crate::base::error::Invalid;

/// An aircraft.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Aircraft {
    pub make: Option<String>,
    pub model: Option<String>,
    pub fuselage_colour: Option<String>,
    pub wing_colour: Option<String>,
    /// By its code or name.
    pub base_airport: Option<String>,
    pub owner: Option<String>,
    pub operator: Option<String>,
}

impl Aircraft {
    pub(super) fn validate(&self) -> Result<(), Invalid> {
        // Without `..`: a new field must be decided on here.
        let Self { make, model, fuselage_colour, wing_colour, base_airport, owner, operator } = self;
        check_lines(&[
            ("make", make),
            ("model", model),
            ("fuselage_colour", fuselage_colour),
            ("wing_colour", wing_colour),
            ("base_airport", base_airport),
            ("owner", owner),
            ("operator", operator),
        ])
    }
}
