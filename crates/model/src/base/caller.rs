//! Who makes a request, and the access decision that it rests on.

use serde::{Deserialize, Serialize};

use crate::base::ids::{AgencyId, NodeId, PortId, Purpose, UserId};
use crate::base::time::UnixMillis;

/// On whose behalf a command or question is made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Caller {
    pub user: UserId,
    pub agency: AgencyId,
    pub port: PortId,
    pub purpose: Purpose,
    /// The node that the caller spoke to.
    pub node: NodeId,
}

/// The gate's decision and what it was made on. `apply` refuses a lapsed one, and one below a floor that its group has.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decision {
    /// When the gate decided.
    pub made_at: UnixMillis,
    /// The directory's applied index that it was made at.
    pub directory_index: u64,
    pub profile_version: u64,
    pub agreement_version: u64,
    pub policy_version: u64,
    /// The epochs of the caller's account and agency. Decisions from before there were any stand on 0.
    pub epochs: Epochs,
}

/// The epochs that a decision was made on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Epochs {
    pub user: u64,
    pub agency: u64,
}
