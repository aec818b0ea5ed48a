//! The file readers that the portal shares with the command line.

/// Reads traveller files and watchlists.
pub trait Files: Send + Sync {}
