//! The trust store as the directory keeps it (decision 133): certificates and revocation lists in DER, each marked as
//! imported, approved or distrusted.
//!
//! Nothing here parses DER. Nodes derive trust from the approved items by checking signatures, so storing an item does
//! not make it trusted.

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::base::ids::UserId;
use crate::base::time::UnixMillis;
use crate::crypto::merkle::Hash;
use crate::crypto::sha::sha256;
use crate::records::record::Stamp;

/// The maximum number of items in the store.
pub const ITEMS_MAX: usize = 20_000;
/// The maximum bytes of DER in the store.
pub const BYTES_MAX: u64 = 64 << 20;
/// The maximum number of items in one command.
pub const BATCH_ITEMS_MAX: usize = 256;
/// The maximum bytes of DER in one command, and so also in one item.
pub const BATCH_BYTES_MAX: usize = 768 << 10;
/// The maximum number of revocation lists that one new list replaces.
pub const REPLACED_MAX: usize = 8;
/// The maximum total size of the files of one import.
pub const IMPORT_BYTES_MAX: usize = 3_000_000;
/// The maximum number of files in one import.
pub const IMPORT_FILES_MAX: usize = 2_000;
/// The maximum number of distinct items in one import.
pub const IMPORT_ITEMS_MAX: usize = 4_000;

/// The store's version and size. This row changes whenever an item does, so a node reads it alone to know that its copy
/// is current.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrustHead {
    /// 0 until the first change.
    pub version: u64,
    pub changed: UnixMillis,
    pub items: u64,
    pub bytes: u64,
}

impl Stored for TrustHead {
    const TAG: u16 = 285;
    const VERSION: u8 = 1;
}

/// The position of a revocation list among those that replace one another.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Edition {
    /// A digest of the issuer's name and key identifier.
    pub series: Hash,
    pub issued: UnixMillis,
}

impl Edition {
    pub fn is_newer_than(&self, other: &Self) -> bool {
        self.series == other.series && self.issued > other.issued
    }
}

crate::numbered! {
    /// What an item is.
    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    pub enum Kind {
        /// A root or link certificate.
        1 => Authority(()),
        2 => Signer(()),
        3 => RevocationList(Edition),
    }
}

/// A certificate or revocation list, with the facts that the importing node read from it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Material {
    pub kind: Kind,
    /// Two letters, or empty.
    pub state: String,
    /// The subject, or a list's issuer.
    pub name: String,
    pub der: Vec<u8>,
}

impl Material {
    /// Its key in the store.
    pub fn fingerprint(&self) -> Hash {
        sha256(&[self.der.as_slice()])
    }
}

crate::numbered! {
    /// What people have decided about an item.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum Mark {
        /// The item is trusted only if it verifies under an approved certificate.
        1 => Imported(()),
        /// Approved by two people: the proposer, and the approver with the time.
        2 => Approved((UserId, Stamp)),
        /// Distrusted, for the given reason. No certificate with the same public key is trusted.
        3 => Distrusted((Stamp, String)),
    }
}

/// A row of the store.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrustItem {
    pub material: Material,
    pub imported: Stamp,
    pub mark: Mark,
}

impl Stored for TrustItem {
    const TAG: u16 = 286;
    const VERSION: u8 = 1;
}
