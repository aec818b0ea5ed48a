//! The `portcullis` command as a library, so that its parts can be tested without a process.

pub mod args;
mod child;
pub mod command_line;
pub mod commands;
pub mod context;
mod discovery;
mod founders;
pub mod founding;
mod functions;
pub mod identity;
mod install;
mod joining;
mod log_ons;
mod messages;
mod paths;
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

pub use paths::*;
