//! The session, privileges and state under which an action was taken. This part of an event's header lets a decision be
//! replayed years later. It is absent from events that predate authentication, and from the cluster's own actions.

use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::crypto::merkle::Hash;

/// Identifies a session in the audit log. It cannot be used to resume the session.
pub type SessionName = [u8; 16];

/// Derives a session's name from the digest of its handle.
pub fn session_name(handle: &Hash) -> SessionName {
    let digest = Sha256::new().chain_update(b"portcullis/session-name").chain_update(handle).finalize();
    let mut name = [0; 16];
    name.copy_from_slice(&digest[..16]);
    name
}

/// The context of an event.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(map)]
pub struct Circumstances {
    #[n(0)]
    #[cbor(with = "minicbor::bytes")]
    pub session: Option<SessionName>,
    /// The account's category.
    #[n(1)]
    pub category: Option<String>,
    /// The function used.
    #[n(2)]
    pub function: Option<String>,
    /// The directory's applied index that the decision was made at.
    #[n(3)]
    pub directory_index: u64,
    #[n(4)]
    pub profile_version: u64,
    #[n(5)]
    pub agreement_version: u64,
    /// SHA-256 of the access policies that decided.
    #[n(6)]
    #[cbor(with = "minicbor::bytes")]
    pub policies: Option<[u8; 32]>,
    /// Microseconds from the request's arrival to its event.
    #[n(7)]
    pub micros: u64,
    /// Bytes of the answer's body.
    #[n(8)]
    pub bytes: u64,
}
