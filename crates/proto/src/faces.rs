//! The limits and codes of photographs and face comparisons, shared by nodes, gateways and clients.

/// Lookouts of one request, and as many crossings.
pub const RECORDS_MAX: usize = 16;
/// Bytes of a live photograph.
pub const LIVE_BYTES_MAX: usize = 256 * 1_024;
pub const SCORE_MAX: u32 = 100;

/// What a partner can conclude.
pub const CONCLUSIONS: [&str; 3] = ["same", "different", "inconclusive"];
/// The result without a conclusion.
pub const UNAVAILABLE: &str = "unavailable";
