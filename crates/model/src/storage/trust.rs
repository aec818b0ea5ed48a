//! The trust store as the directory keeps it (decision 133): certificates and revocation lists in DER, each with a mark.
//!
//! Nothing here parses DER. Nodes derive trust from the approved items by checking signatures, so storing an item
//! creates none.

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::base::ids::UserId;
use crate::base::time::UnixMillis;
use crate::crypto::merkle::Hash;
use crate::crypto::sha::sha256;
use crate::records::record::Stamp;

/// Items in the store.
pub const ITEMS_MAX: usize = 20_000;
/// Bytes of DER in the store.
pub const BYTES_MAX: u64 = 64 << 20;
/// Items in one command.
pub const BATCH_ITEMS_MAX: usize = 256;
/// Bytes of DER in one command, and so also of one item.
pub const BATCH_BYTES_MAX: usize = 768 << 10;
/// Revocation lists that one new list replaces.
pub const REPLACED_MAX: usize = 8;
/// Bytes of the files of one import.
pub const IMPORT_BYTES_MAX: usize = 3_000_000;
/// Files of one import.
pub const IMPORT_FILES_MAX: usize = 2_000;
/// Different items of one import.
pub const IMPORT_ITEMS_MAX: usize = 4_000;

/// Changes whenever an item does, so a node reads this row alone to know that its copy is current.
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

/// The place of a revocation list among those that replace one another.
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
        /// It counts only if it verifies under an approved certificate.
        1 => Imported(()),
        /// By a proposer and an approver.
        2 => Approved((UserId, Stamp)),
        /// With the reason. No certificate for its key counts.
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
