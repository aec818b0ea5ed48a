//! Lends the command line's file readers to the portal.

/// The readers of `portcullis batch` and `portcullis import`.
pub struct CliFiles;

impl portal::files::Files for CliFiles {}
