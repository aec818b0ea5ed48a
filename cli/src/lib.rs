//! The `portcullis` command as a library, so that its parts can be tested without a process.

mod child;
pub mod command_line;
pub mod commands;
mod compat;
pub mod context;
mod discovery;
mod founders;
pub mod founding;
mod functions;
pub mod identity;
mod install;
mod joining;
mod kubernetes;
mod log_ons;
mod messages;
pub mod pki;
pub mod playground;
pub mod portal_files;
mod portal_setup;
pub mod replay;
pub mod saved;
pub mod signing_key;
pub mod view;
pub mod watch;
pub mod witness;

pub use compat::args;
pub use compat::paths::*;
