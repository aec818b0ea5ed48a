//! The outcomes of commands, which are stored to answer retries.

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::base::error::Refusal;
use crate::base::ids::{RecordId, Token};
use crate::base::time::UnixMillis;
use crate::cluster::outbox::Lane;
use crate::crypto::merkle::Hash;
use crate::records::change::ChangeKind;

crate::numbered! {
    /// What came of a command.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum Outcome {
        1 => Changed(Changed),
        2 => Refused(Refusal),
        3 => Imported(Imported),
        4 => Delivered(Vec<(Lane, u64)>),
        5 => Appended(Appended),
        6 => Done(()),
        /// Of each answer that was told.
        7 => Counted(Vec<Counted>),
        8 => HandedOver(HandedOver),
    }
}

impl Stored for Outcome {
    const TAG: u16 = 11;
    const VERSION: u8 = 1;
}

/// A record, or an override under its own id, has this version now.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Changed {
    pub id: RecordId,
    pub version: u64,
    /// None: the record was so already.
    pub change: Option<ChangeKind>,
}

/// What a part of an import did.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Imported {
    pub created: u32,
    pub updated: u32,
    pub unchanged: u32,
    pub removed: u32,
    /// Of a sweep: where the next one goes on; None when all was swept.
    pub next: Option<RecordId>,
}

/// Where events stand in the audit log now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Appended {
    /// Leaf hashes, in the order of the events; a hash is the receipt.
    pub leaves: Vec<Hash>,
    /// Index of the first of them.
    pub first: u64,
    /// Leaves in the log, of all years.
    pub size: u64,
    /// Of the newest year.
    pub root: Hash,
}

/// What somebody was shown within a day, with what was told now (T02).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counted {
    /// Distinct records that he was shown.
    pub own: u32,
    /// That his agency was; 0 where it is not counted.
    pub agency: u32,
    /// Whether a budget was spent by it, of which an event tells.
    pub is_news: bool,
}

/// What is remembered of a request for 24 hours, so that a retry is answered and not applied again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Remembered {
    /// Log time of the request, or the time that its id carries where that is later: it is forgotten only when a retry
    /// would be too old.
    pub at: UnixMillis,
    /// The number of its command and the record it was about: a reuse for something else is refused.
    pub command: u16,
    pub record: RecordId,
    /// The keyed digest of the content that it wrote, where it wrote one.
    pub content: Option<Token>,
    pub outcome: Outcome,
}

impl Stored for Remembered {
    const TAG: u16 = 12;
    const VERSION: u8 = 1;
}

/// All of them stand in the log now.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HandedOver {
    /// Those that did not before.
    pub new: u64,
    /// Of these, those after a gap or a fork.
    pub incidents: u64,
}
