//! Transport security: mutual TLS 1.3 over any network. Both sides present a certificate from the same CAs, a revoked
//! certificate is rejected from the next reload of the lists, and connecting to a node by name reaches only that node.
//!
//! The CA files, the local certificate and its key must be PEM. The crate contains C code (aws-lc), so the simulation
//! does not use it.

mod accept;
#[doc(hidden)]
pub mod authority;
pub mod download;
mod files;
pub mod https;
mod names;
pub mod oidc;
mod open;
#[doc(hidden)]
pub mod paced;
mod revocation;
pub mod root_key;
mod secured;
mod unclaimed;
mod web;
pub mod webhook;

pub use files::{FileError, Files};
pub use names::certificate_of;
pub use secured::{Secured, Settings};
pub use web::Web;
