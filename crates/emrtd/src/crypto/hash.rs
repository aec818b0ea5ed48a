//! The hash functions that Doc 9303 allows, and SHA-1 for older documents.

use sha2::Digest;

use crate::ber::{Element, OID, SEQUENCE};
use crate::error::Parsed;
use crate::oid;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hash {
    Sha1,
    Sha224,
    Sha256,
    Sha384,
    Sha512,
}

impl Hash {
    pub const ALL: [Self; 5] = [Self::Sha1, Self::Sha224, Self::Sha256, Self::Sha384, Self::Sha512];

    /// Reads an AlgorithmIdentifier; `None` if it names another function.
    pub fn read(identifier: Element<'_>) -> Parsed<Option<Self>> {
        let id = identifier.expect(SEQUENCE)?.children().read(OID)?.body;
        // Some issuers name a signature algorithm where a hash belongs.
        Ok(Self::ALL.into_iter().find(|hash| [hash.oid(), hash.with_rsa(), hash.with_ecdsa()].contains(&id)))
    }

    pub fn oid(self) -> &'static [u8] {
        [oid::SHA1, oid::SHA224, oid::SHA256, oid::SHA384, oid::SHA512][self as usize]
    }

    pub fn with_rsa(self) -> &'static [u8] {
        [oid::RSA_SHA1, oid::RSA_SHA224, oid::RSA_SHA256, oid::RSA_SHA384, oid::RSA_SHA512][self as usize]
    }

    pub fn with_ecdsa(self) -> &'static [u8] {
        [oid::ECDSA_SHA1, oid::ECDSA_SHA224, oid::ECDSA_SHA256, oid::ECDSA_SHA384, oid::ECDSA_SHA512][self as usize]
    }

    pub fn of(self, bytes: &[u8]) -> Vec<u8> {
        match self {
            Self::Sha1 => sha1::Sha1::digest(bytes).to_vec(),
            Self::Sha224 => sha2::Sha224::digest(bytes).to_vec(),
            Self::Sha256 => sha2::Sha256::digest(bytes).to_vec(),
            Self::Sha384 => sha2::Sha384::digest(bytes).to_vec(),
            Self::Sha512 => sha2::Sha512::digest(bytes).to_vec(),
        }
    }
}

pub(crate) fn sha256(bytes: &[u8]) -> [u8; 32] {
    sha2::Sha256::digest(bytes).into()
}
