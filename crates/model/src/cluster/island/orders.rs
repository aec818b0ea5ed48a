//! What the directory says of islands: which port may be one, and which nodes are one on purpose.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::base::ids::{NodeId, PortId, RequestId};
use crate::base::time::UnixMillis;
use crate::records::record::Stamp;

/// A supervisor's word that the officers of his port are answered when no quorum is in reach.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Authorisation {
    pub port: PortId,
    /// From then on its island is closed, also one that is open: nothing reaches it by which it could be renewed.
    pub until: UnixMillis,
    /// Who gave it, or withdrew it.
    pub given: Stamp,
    pub version: u64,
}

impl Stored for Authorisation {
    const TAG: u16 = 170;
    const VERSION: u8 = 1;
}

/// The newest drill: nodes that speak to no other for a time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Drill {
    pub id: RequestId,
    /// What was asked for, such as `port 2404`.
    pub scope: String,
    pub nodes: BTreeSet<NodeId>,
    pub from: UnixMillis,
    pub until: UnixMillis,
    /// Counts starts and stops of all drills. A node that is cut off learns of a stop by this number alone.
    pub version: u64,
}

impl Stored for Drill {
    const TAG: u16 = 171;
    const VERSION: u8 = 1;
}
