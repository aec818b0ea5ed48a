//! What a process keeps secret at its edge: mutual TLS 1.3 over any network: both sides show a certificate of the same authorities, a revoked one is
//! worth nothing from the next look at the lists on, and who connects to a node by name meets no other.
//!
//! Assumes that the authorities' files, the own certificate and its key are PEM. Has code in C (aws-lc), so the simulation does
//! without it.

mod accept;
#[doc(hidden)]
pub mod authority;
pub mod download;
mod files;
pub mod https;
mod names;
pub mod oidc;
mod open;
mod revocation;
pub mod root_key;
mod secured;
mod web;
pub mod webhook;

pub use files::{FileError, Files};
pub use names::certificate_of;
pub use secured::{Secured, Settings};
pub use web::Web;
