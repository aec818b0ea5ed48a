//! Fields specific to aircraft. Marks, serial numbers and Mode S addresses are stored as registrations.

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
    /// An airport code or name.
    pub base_airport: Option<String>,
    pub owner: Option<String>,
    pub operator: Option<String>,
}

impl Aircraft {
    pub(super) fn validate(&self) -> Result<(), Invalid> {
        // No `..`, so that a new field must be handled here.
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
