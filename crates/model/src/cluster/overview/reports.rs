//! What each node reports of itself. Nodes send these types to each other, so changing a layout needs a new request
//! type.

use serde::{Deserialize, Serialize};

use super::{Sighting, State};

/// One node's view of itself. It has no record data. Ages are in milliseconds, and do not depend on a wall clock.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeReport {
    pub is_ready: bool,
    pub conditions: Vec<NodeCondition>,
    pub self_test: SelfTestReport,
    /// The parts that it has heard from, or that other nodes have told it of.
    pub parts: Vec<Sighting>,
}

/// Something at one node that needs attention.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct NodeCondition {
    pub severity: State,
    pub code: String,
    pub text: String,
    pub next_step: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SelfTestReport {
    /// Whether the self-test failed, so that the node no longer clears travellers with the advice `go`.
    pub has_failed: bool,
    /// Whether a run that was requested has not ended yet.
    pub is_running: bool,
    /// The last complete pass over all records, and the time since it began.
    pub last_pass: Option<(PassCounts, u64)>,
    /// Whether that pass tested every record and missed none.
    pub is_verified: bool,
    /// The time since the start of the last pass that tested every record and missed none.
    pub verified_ms: Option<u64>,
    /// The time since the start of the last comparison in which all indexes agreed with the state.
    pub index_compared_ms: Option<u64>,
    /// The time since the start of the last comparison in which this node's watch set agreed with another node's.
    pub peers_compared_ms: Option<u64>,
    pub has_peers: bool,
    /// How many index rebuilds the self-test has caused since the node started.
    pub index_rebuilds: u64,
}

/// The results of one pass of the self-test over all records.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PassCounts {
    /// The matching policies in force when it began.
    pub policy_version: u64,
    pub lookouts: RecordCounts,
    pub documents: RecordCounts,
    pub duration_ms: u64,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordCounts {
    pub total: u64,
    /// The records that gave the expected advice when they were screened.
    pub verified: u64,
}
