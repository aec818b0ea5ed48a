//! The address of a person or business.

use serde::{Deserialize, Serialize};

use super::{check_country, check_lines};
use crate::base::error::Invalid;

/// An address, as far as it is known.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Address {
    pub street: Option<String>,
    pub city: Option<String>,
    pub region: Option<String>,
    pub postal_code: Option<String>,
    /// ISO 3166-1 alpha-3.
    pub country: Option<String>,
}

impl Address {
    pub(super) fn validate(&self) -> Result<(), Invalid> {
        if *self == Self::default() {
            return Err(Invalid::new("street", "an address needs at least one location field".into()));
        }
        // No `..`, so that a new field must be handled here.
        let Self { street, city, region, postal_code, country } = self;
        check_lines(&[("street", street), ("city", city), ("region", region), ("postal_code", postal_code)])?;
        country.as_deref().map_or(Ok(()), |code| check_country("country", code))
    }
}
