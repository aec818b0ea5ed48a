//! The web portal and the yente-compatible API. It stores nothing: sessions are in encrypted cookies and jobs in the
//! cluster. It calls the public API as the signed-in user, so nodes decide and audit everything.

#[doc(hidden)]
pub mod file_errors;
pub mod files;
mod gateway;
#[doc(hidden)]
pub mod invitation;
#[doc(hidden)]
pub mod invitees;
mod monitor;
pub mod report_file;
mod screens;
mod server;
mod sign_in;
mod web;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use channel::oidc::Providers;
use client::Client;
use model::base::ids::ClusterId;
use model::base::time::{Clock, Entropy};
#[doc(hidden)]
pub use monitor::Monitor;
pub use server::{Portal, StartError};
#[doc(hidden)]
pub use web::LanguageError;

/// What a portal runs with.
pub struct Settings {
    /// A client that connects with the portal's certificate. The user in its configuration is never sent to a node.
    pub client: Client,
    pub cluster: ClusterId,
    /// The address that browsers use, without a path. It must be HTTPS unless it is on loopback.
    pub public_url: String,
    /// Encrypts cookies and links. All instances must share it.
    pub cookie_key: [u8; 32],
    /// Whether the last entry of `X-Forwarded-For` is the client's address.
    pub behind_proxy: bool,
    /// The time without input after which a session is locked.
    pub idle_lock: Duration,
    pub providers: Arc<Providers>,
    /// The users of a playground, who sign in with one click. Accepted only on loopback.
    pub samples: Vec<Sample>,
    /// The text of the audit trust policy, against which checkpoints are verified.
    pub audit_policy: Option<String>,
    pub files: Arc<dyn files::Files>,
    /// For development: a folder whose `templates` and `assets` are read on each request.
    pub live_files: Option<PathBuf>,
    pub clock: Arc<dyn Clock>,
    pub entropy: Arc<dyn Entropy>,
}

/// A sample user of a playground.
pub struct Sample {
    /// With the user's own certificate and signing key.
    pub client: Client,
    /// What the user does, in a few words.
    pub description: String,
}
