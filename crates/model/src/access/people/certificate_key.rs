//! The key under which a certificate finds its account.

use sha2::{Digest, Sha256};

/// What stands for a certificate's name in a key: the first bytes of its SHA-256, since keys hold no names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct CertificateKey(pub [u8; 16]);

impl CertificateKey {
    /// The key of a name.
    pub fn of(name: &str) -> Self {
        let mut key = [0; 16];
        key.copy_from_slice(&Sha256::digest(name.as_bytes())[..16]);
        Self(key)
    }
}
