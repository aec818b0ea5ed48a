//! Fields specific to cargo. Container and bill of lading numbers are stored as registrations.

use serde::{Deserialize, Serialize};

use super::check_lines;
use crate::base::error::Invalid;

/// A shipment.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cargo {
    pub goods: Option<String>,
    pub shipper: Option<String>,
    pub consignee: Option<String>,
}

impl Cargo {
    pub(super) fn validate(&self) -> Result<(), Invalid> {
        let Self { goods, shipper, consignee } = self;
        check_lines(&[("goods", goods), ("shipper", shipper), ("consignee", consignee)])
    }
}
