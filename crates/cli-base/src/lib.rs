//! What the `portcullis` command shares with the libraries behind it: one error type with its exit codes, terminal
//! output, bounded file access and the system clock.

pub mod error;
pub mod files;
pub mod output;
pub mod progress;
pub mod system;
#[doc(hidden)]
pub mod text;
