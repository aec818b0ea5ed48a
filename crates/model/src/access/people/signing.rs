//! Keys that people sign with (T16), and from when on they must. The private halves are their holders': no node has one.

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::base::ids::{ClusterId, UserId};
use crate::base::time::UnixMillis;
use crate::crypto::certificate::CertificateName;
use crate::crypto::note::{SignatureKind, VerifierKey};
use crate::records::record::Stamp;

/// The public key by which the holder of an account signs what gives rights. There is one; a new one takes its place.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SigningKey {
    pub user: UserId,
    /// Ed25519.
    pub key: [u8; 32],
    /// Who put it on record.
    pub enrolled: Stamp,
}

impl Stored for SigningKey {
    const TAG: u16 = 122;
    const VERSION: u8 = 1;
}

/// Signatures are demanded of everybody. Nothing takes this back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signatures {
    pub since: UnixMillis,
}

impl Stored for Signatures {
    const TAG: u16 = 123;
    const VERSION: u8 = 1;
}

impl SigningKey {
    /// The key under its name, as its holder has it; None for bytes that are no key.
    pub fn verifier(&self, cluster: ClusterId) -> Option<VerifierKey> {
        VerifierKey::new(&key_name(cluster, &self.user), SignatureKind::Log, &self.key).ok()
    }
}

/// The name of a person's signing key: that of his certificates. A plus would end it.
pub fn key_name(cluster: ClusterId, user: &UserId) -> String {
    CertificateName::user(cluster, user.clone()).to_string().replace('+', "%2B")
}
