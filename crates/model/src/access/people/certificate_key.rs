//! The key that maps a certificate to its account.

use sha2::{Digest, Sha256};

/// The first bytes of the SHA-256 of a certificate's name. Storage keys must not contain names.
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
