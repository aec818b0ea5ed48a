//! The public API (`v1`), the peer protocol (`peer`) and how both are carried (`transport`). Generated code and
//! conversions; no rules.

mod coalesced;
pub mod convert;
pub mod entities;
pub mod faces;
pub mod federation;
#[cfg(feature = "items")]
#[doc(hidden)]
pub mod items;
#[cfg(feature = "json")]
mod json;
pub mod rpc;
mod secret;
pub mod transport;
pub mod wording;

/// Every call and field of the public API and the peer protocol, one per line. These must not change
/// (`formats/README.md`).
pub const PROTOCOL: &str = include_str!(concat!(env!("OUT_DIR"), "/protocol.txt"));

/// The public API: messages and clients. Its server is generated in `node/`.
#[allow(clippy::all, clippy::unwrap_used, missing_docs)]
pub mod v1 {
    tonic::include_proto!("portcullis.v1");
    /// Descriptors of the public API, for reflection.
    pub const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/portcullis.bin"));
}

/// The answer to a call of the public API.
pub trait Answer {
    /// The call, as `Service.Method`, and its audit reference. None for responses without record data, and for changes,
    /// whose event is written afterwards.
    fn evidence(&self) -> Option<(&'static str, &v1::AuditRef)>;
}

include!(concat!(env!("OUT_DIR"), "/answers.rs"));

/// The protocol between the nodes of a cluster.
#[allow(clippy::all, clippy::unwrap_used, missing_docs)]
pub mod peer {
    tonic::include_proto!("portcullis.peer.v1");
}

/// The protocol of a key service plugin.
#[allow(clippy::all, clippy::unwrap_used, missing_docs)]
pub mod key_service {
    tonic::include_proto!("v2");
}

/// Names of request and error metadata.
pub mod metadata {
    /// The calling user.
    pub const USER: &str = "portcullis-user";
    /// The caller's agency.
    pub const AGENCY: &str = "portcullis-agency";
    /// The caller's port or station.
    pub const PORT: &str = "portcullis-port";
    /// The purpose of the request, as a code.
    pub const PURPOSE: &str = "portcullis-purpose";
    /// The handle of a session, 64 hexadecimal digits.
    pub const SESSION: &str = "portcullis-session";
    /// An API key, which a portal sends instead of user, agency and session.
    pub const API_KEY: &str = "portcullis-api-key";
    /// The IP address of the browser or program that a portal acts for.
    pub const CLIENT: &str = "portcullis-client";
    /// The caller's signature over a statement of the request, for requests that grant privileges
    /// (`model::command::signed`).
    pub const SIGNATURE: &str = "portcullis-signature";
    /// Present on an import stream that omits the batches acknowledged on an earlier one.
    pub const RESUME: &str = "portcullis-resume";
    /// Stable code of an error.
    pub const CODE: &str = "portcullis-code";
    /// The field at fault.
    pub const FIELD: &str = "portcullis-field";
    /// `unknown` if a write may or may not have taken effect.
    pub const OUTCOME: &str = "portcullis-outcome";
    /// [`CONNECTED`] if the caller already has an answer from an island (a node that is operating offline), and now
    /// accepts only one from the connected cluster.
    pub const MODE: &str = "portcullis-mode";
    /// The mode of an answer whose audit event is stored by a quorum.
    pub const CONNECTED: &str = "connected";
    /// The mode of an offline answer, whose audit event is stored only in the node's local queues (spools).
    pub const ISLAND: &str = "island";
    /// `batch` for a low-priority request, which is served after all others.
    pub const PRIORITY: &str = "portcullis-priority";
    pub const BATCH: &str = "batch";
    /// [`FOLLOW`] if the caller wants the local result at once, and gets partners' answers with `Federation.Follow`.
    pub const PARTNERS: &str = "portcullis-partners";
    pub const FOLLOW: &str = "follow";
    /// With any value: the request was sent automatically, not by a user's action, so it does not keep the session
    /// alive.
    pub const BACKGROUND: &str = "portcullis-background";
    /// With any value: refuse an admission after COMPARE or against the entry rules that has no reason. Without it, such
    /// an admission is recorded with a warning.
    pub const REASONS: &str = "portcullis-reasons";
    /// On a request, with any value: the caller wants the addresses of the core nodes. On a successful answer of a core
    /// node: those addresses, separated by commas.
    pub const MEMBERS: &str = "portcullis-members";
    /// The most addresses in [`MEMBERS`].
    pub const MEMBERS_MAX: usize = 32;
    /// Milliseconds after which a refused request is worth repeating.
    pub const RETRY_MS: &str = "portcullis-retry-ms";
}
