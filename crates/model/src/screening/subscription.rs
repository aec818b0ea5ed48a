//! The limits of standing vetting that clients must know.

/// Rows of one subscription.
pub const ROWS_MAX: usize = 50_000;
/// Calls that add rows to one subscription. Each is stored as one part, and all parts are extended in one command.
pub const PARTS_MAX: usize = 1_000;
/// Rows, and queries, of one part.
pub const PART_QUERIES_MAX: usize = 64;
/// Bytes of the rows of one part.
pub const PART_BYTES_MAX: usize = 256 << 10;
/// Characters of a subscription's name.
pub const NAME_CHARS_MAX: usize = 255;
/// The kind of the notice about unread hits. Its `record` is the subscription.
pub const NOTICE_KIND: &str = "new-hits";

const _: () = assert!(PARTS_MAX < crate::records::entry::CHANGES_MAX);
