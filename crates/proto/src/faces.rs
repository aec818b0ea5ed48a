//! The limits and codes of photographs and face comparisons, shared by nodes, gateways and clients.

/// The maximum number of lookouts, and of crossings, in one request.
pub const RECORDS_MAX: usize = 16;
/// The maximum size of a live photograph.
pub const LIVE_BYTES_MAX: usize = 256 * 1_024;
pub const SCORE_MAX: u32 = 100;

/// What a partner can conclude.
pub const CONCLUSIONS: [&str; 3] = ["same", "different", "inconclusive"];
/// The result without a conclusion.
pub const UNAVAILABLE: &str = "unavailable";
