//! An override as stored beside its lookout: a header that `apply` may read, and encrypted content that it never
//! decrypts.

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::base::ids::{AgencyId, OverrideId, RecordId, Token};
use crate::base::time::UnixMillis;
use crate::crypto::sealed::Sealed;
use crate::records::record::{Dataset, Stamp};

/// The fields that a writer supplies. `apply` adds the author, the time and the lookout's version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OverrideDraft {
    pub id: OverrideId,
    pub dataset: Dataset,
    pub lookout: RecordId,
    /// A copy of the expiry in the encrypted content.
    pub expires: UnixMillis,
    /// Keyed digest of the content, which detects a request id reused for different content without decrypting it.
    pub content: Token,
    pub sealed: Sealed,
}

/// All that `apply` may read of an override.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OverrideHeader {
    pub id: OverrideId,
    pub dataset: Dataset,
    pub lookout: RecordId,
    /// The version of the lookout that the person was compared with.
    pub made_for: u64,
    pub recorded: Stamp,
    /// The author's agency.
    pub agency: AgencyId,
    pub expires: UnixMillis,
    /// Who ended it before it expired.
    pub ended: Option<Stamp>,
}

/// An override as it is stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredOverride {
    pub header: OverrideHeader,
    pub sealed: Sealed,
}

impl Stored for StoredOverride {
    const TAG: u16 = 25;
    const VERSION: u8 = 1;
}

impl OverrideHeader {
    /// Whether it has neither been ended nor expired. It then applies, unless a later version of its lookout voids it.
    pub fn in_force(&self, at: UnixMillis) -> bool {
        self.ended.is_none() && at < self.expires
    }

    /// 1 as recorded, 2 when ended.
    pub fn version(&self) -> u64 {
        if self.ended.is_some() { 2 } else { 1 }
    }
}
