//! The limits and codes of federated queries, shared by nodes, gateways and clients.

/// The maximum number of hits in one partner's answer.
pub const HITS_MAX: usize = 50;
/// The maximum size of a name, reference or other short field of an answer.
pub const FIELD_BYTES_MAX: usize = 200;
/// The maximum size of a summary or remarks.
pub const TEXT_BYTES_MAX: usize = 1_000;
/// The maximum size of a summary from a partner for criminal histories. Only such a summary may have several lines.
#[doc(hidden)]
pub const HISTORY_BYTES_MAX: usize = 64 * 1024;
/// The maximum number of tasks that a gateway works on for one partner.
pub const TASKS_MAX: usize = 512;
/// The longest wait of one call.
pub const WAIT_MS_MAX: u32 = 10_000;

/// The kinds of task.
pub mod kind {
    pub const QUERY: &str = "query";
    pub const CONFIRMATION: &str = "confirmation";
    pub const PERSONNEL: &str = "personnel";
}

/// How far a partner was checked.
pub mod status {
    pub const CHECKED: &str = "checked";
    pub const PARTIAL: &str = "partial";
    pub const TIMEOUT: &str = "timeout";
    pub const CIRCUIT_OPEN: &str = "circuit-open";
    pub const FAILED: &str = "failed";
    pub const PENDING: &str = "pending";
    pub const NO_GATEWAY: &str = "no-gateway";
    pub const AGREEMENT_ENDED: &str = "agreement-ended";
    pub const WITHHELD: &str = "withheld";
    pub const NOT_CERTIFIED: &str = "not-certified";
    pub const OFFLINE: &str = "offline";
    /// Those that a gateway may report.
    pub const REPORTED: [&str; 5] = [CHECKED, PARTIAL, TIMEOUT, CIRCUIT_OPEN, FAILED];
}
