//! How far the I-94s of earlier releases have been given the search token for other spellings (decision 148).

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::cluster::slots::SlotSet;

/// The slots of a group whose I-94s all have the token.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StayIndex {
    pub complete: SlotSet,
}

impl Stored for StayIndex {
    const TAG: u16 = 792;
    const VERSION: u8 = 1;
}
