//! Legal holds. They are stored beside a record, so they stop its purge and change nothing else about it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::base::ids::{AgencyId, MatterId, UserId};
use crate::base::time::UnixMillis;
use crate::records::record::Stamp;

/// One agency's hold for one matter.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LegalHold {
    pub placed: Stamp,
    pub release_requested_by: Option<UserId>,
}

/// The holds on a record. The row outlives the last release, so that a restore can tell which state is newer.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holds {
    pub holds: BTreeMap<(AgencyId, MatterId), LegalHold>,
    pub changed: UnixMillis,
    pub revision: u64,
}

impl Stored for Holds {
    const TAG: u16 = 192;
    const VERSION: u8 = 1;
}

/// The holds on an account, and when it was purged. The row stays, so that the user id is never reused.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountRetention {
    pub holds: Holds,
    pub purged: Option<UnixMillis>,
}

impl Stored for AccountRetention {
    const TAG: u16 = 230;
    const VERSION: u8 = 1;
}
