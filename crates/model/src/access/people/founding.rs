//! The founding ceremony: how a cluster without any account gets its first ones.

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::base::codec::Stored;
use crate::crypto::note::{SignatureKind, SignerKey};

/// Before what the digest of a ceremony's key is made of: no proof of the kind that was shown before has this length.
const KEY: &[u8] = b"portcullis/founding/key/1";

/// What a cluster is initialised with for its ceremony: a digest, twice removed from the one-time secret. Who reads the
/// state or the log finds nothing by which he could hold it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ceremony {
    /// Of the public key that the secret stands for; in clusters of before, SHA-256 of the SHA-256 of the secret.
    pub digest: [u8; 32],
}

impl Stored for Ceremony {
    const TAG: u16 = 36;
    const VERSION: u8 = 1;
}

impl Ceremony {
    /// What the cluster keeps of a secret that signs the ceremony.
    pub fn signed(secret: &[u8]) -> Self {
        Self { digest: digest_of(&signer(secret).verifier().bytes()) }
    }

    /// Whether a secret stands for this key.
    pub fn is_of_key(&self, key: &[u8; 32]) -> bool {
        digest_of(key) == self.digest
    }

    /// What the cluster keeps of a secret that is shown: of enrolment, and of ceremonies of before.
    pub fn of(secret: &[u8]) -> Self {
        Self { digest: sha256(&proof(secret)) }
    }

    /// Whether a ceremony carries the proof that it knows the secret.
    pub fn is_proven_by(&self, proof: &[u8; 32]) -> bool {
        sha256(proof) == self.digest
    }
}

/// The key that a one-time secret stands for: it signs the ceremony, and the node that is asked does not learn it.
pub fn signer(secret: &[u8]) -> SignerKey {
    SignerKey::named("portcullis/founding", SignatureKind::Log, &sha256(&[KEY, secret].concat()))
}

fn digest_of(key: &[u8; 32]) -> [u8; 32] {
    sha256(&[KEY, &key[..]].concat())
}

/// What is shown of a secret: its SHA-256.
pub fn proof(secret: &[u8]) -> [u8; 32] {
    sha256(secret)
}

fn sha256(bytes: &[u8]) -> [u8; 32] {
    Sha256::digest(bytes).into()
}
