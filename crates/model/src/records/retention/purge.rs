//! The order to run a purge, and what a purge leaves behind: tombstones, counts, and a fence that rejects late
//! commands.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::Class;
use crate::base::codec::Stored;
use crate::base::error::Invalid;
use crate::base::ids::{AgencyId, RequestId, Token, UserId};
use crate::base::time::UnixMillis;
use crate::records::case::Day;
use crate::records::record::{AccessLevel, Dataset, RecordHeader, RecordKind, Stamp};

/// What a purge covers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PurgeScope {
    /// Records that are due on this day.
    pub on: Day,
    /// Empty: all.
    pub classes: BTreeSet<Class>,
}

impl PurgeScope {
    /// Parses the fields of a request.
    pub fn read(on: &str, classes: &[String]) -> Result<Self, Invalid> {
        let classes: BTreeSet<_> = classes.iter().map(|code| Class::read("classes", code)).collect::<Result<_, _>>()?;
        if classes.contains(&Class::Audit) {
            return Err(Invalid::new("classes", "audit events are not purged; destroy their expired keys".into()));
        }
        Ok(Self { on: Day::read("on", on)?, classes })
    }

    /// The scope of a purge that deletes the records of a handover. This struct cannot grow, so it names only the class
    /// that is never purged and that [`Self::read`] refuses (decision 164).
    #[doc(hidden)]
    pub fn of_handover(on: Day) -> Self {
        Self { on, classes: [Class::Audit].into() }
    }

    /// Whether it is [`Self::of_handover`].
    #[doc(hidden)]
    pub fn is_handover(&self) -> bool {
        self.classes.iter().eq([&Class::Audit])
    }

    /// Whether it includes a class.
    pub fn includes(&self, class: Class) -> bool {
        self.classes.is_empty() || self.classes.contains(&class)
    }
}

/// The order of a purge and, once it has finished, its certificate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Purge {
    pub number: u64,
    pub scope: PurgeScope,
    pub schedule: u64,
    pub request: RequestId,
    pub ordered: Stamp,
    pub stopped: bool,
    pub finished: Option<UnixMillis>,
    /// Whether a record was left because it could not be decrypted.
    pub incomplete: bool,
}

impl Stored for Purge {
    const TAG: u16 = 193;
    const VERSION: u8 = 1;
}

impl Purge {
    /// Its state as the API names it.
    pub fn state(&self) -> &'static str {
        match (self.finished, self.stopped) {
            (None, false) => "running",
            (None, true) => "stopping",
            (Some(_), true) => "stopped",
            (Some(_), false) if self.incomplete => "incomplete",
            (Some(_), false) => "complete",
        }
    }
}

/// All that remains of a purged record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tombstone {
    pub dataset: Dataset,
    /// One more than the record's last version. If a list names the record again, its versions continue from here.
    pub version: u64,
    pub at: UnixMillis,
    /// The keyed digest of an expired document that its issuer still lists, so that the feed does not bring it back.
    pub listed: Option<Token>,
}

impl Stored for Tombstone {
    const TAG: u16 = 194;
    const VERSION: u8 = 1;
}

/// The parts of a header that decide who may see the record.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Audience {
    pub kind: RecordKind,
    pub dataset: Dataset,
    pub owner: AgencyId,
    pub level: AccessLevel,
    pub labels: Vec<String>,
    /// Only at level 4.
    pub creator: Option<UserId>,
}

impl Audience {
    /// The audience of an agency's accounts. Only the owner matters.
    pub fn of_accounts(owner: AgencyId) -> Self {
        let (kind, dataset, level) = (RecordKind::Subject, Dataset::Tecs, AccessLevel::One);
        Self { kind, dataset, owner, level, labels: Vec::new(), creator: None }
    }

    /// The audience of a record.
    pub fn of(header: &RecordHeader) -> Self {
        let RecordHeader { kind, dataset, level, .. } = *header;
        let creator = (level == AccessLevel::Four).then(|| header.created.by.clone());
        Self { kind, dataset, owner: header.owner.clone(), level, labels: header.labels.clone(), creator }
    }
}

/// How many records of one class and audience a purge took from one group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    pub class: Class,
    pub audience: Audience,
    pub records: u64,
}

impl Stored for Tally {
    const TAG: u16 = 195;
    const VERSION: u8 = 1;
}

/// What a group no longer accepts, even from a stale node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fence {
    /// Deletion batches of the purges up to this number are refused.
    pub purge: u64,
    /// Ciphertext under these encryption keys is refused.
    pub keys: BTreeSet<u32>,
}

impl Stored for Fence {
    const TAG: u16 = 196;
    const VERSION: u8 = 1;
}
