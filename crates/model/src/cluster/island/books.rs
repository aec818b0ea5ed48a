//! What the audit group keeps of islands beside their events: where each node's chain ends, and what came of each time that
//! it was alone.

use serde::{Deserialize, Serialize};

use super::Place;
use super::SpoolEntry;
use crate::audit::event::{EventDraft, EventHeader, EventKind, Verdict};
use crate::audit::leaf::event_digest;
pub use crate::audit::offline::{Late, Spooled};
use crate::base::codec::{CodecError, Stored};
use crate::base::ids::NodeId;
use crate::base::time::UnixMillis;

/// An event as it stands in a spool, and as it is handed over.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SpooledEvent {
    pub before: Place,
    pub event: EventDraft,
}

impl Stored for SpooledEvent {
    const TAG: u16 = 172;
    const VERSION: u8 = 1;
}

impl SpooledEvent {
    /// Its link of the chain.
    pub fn entry(&self) -> Result<SpoolEntry, CodecError> {
        Ok(SpoolEntry { before: self.before, event: event_digest(&self.event)? })
    }
}

impl Spooled {
    /// The place that it goes on from.
    pub fn before(&self) -> Place {
        Place { sequence: self.after, head: self.head }
    }
}

/// How far a node's chain was taken.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chain {
    pub node: NodeId,
    pub tip: Place,
    /// Places that were declared lost, the newest `ISLAND_GAPS_MAX`.
    pub lacks: Vec<Place>,
    /// The number of its newest episode; 0: there is none.
    pub episode: u64,
}

impl Stored for Chain {
    const TAG: u16 = 173;
    const VERSION: u8 = 1;
}

impl Chain {
    /// Of a node that has handed nothing over.
    pub fn begin(node: NodeId) -> Self {
        Self { node, tip: Place::begin(node), lacks: Vec::new(), episode: 0 }
    }
}

/// One time that a node was an island, as far as it was handed over. Counts alone: whom they are about stands sealed in events.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Episode {
    pub node: u64,
    /// From 1, within its node.
    pub number: u64,
    /// By the node's clock.
    pub opened: UnixMillis,
    /// When and why it ended; none of a node that stopped meanwhile.
    pub closed: Option<(UnixMillis, String)>,
    /// When its newest event was taken, by log time.
    pub handed_over: UnixMillis,
    pub answers: u64,
    /// Requests that were refused or failed.
    pub refusals: u64,
    /// Answers that were held against what the island had missed.
    pub judged: u64,
    /// Of these, those that could not be in full: the event lacks some of the question, or the answer a group.
    pub unjudgeable: u64,
    pub late_hits: u64,
    /// Answers to somebody whose access was narrowed since the island's copy.
    pub revoked: u64,
    /// Gaps and forks.
    pub incidents: u64,
}

impl Stored for Episode {
    const TAG: u16 = 174;
    const VERSION: u8 = 1;
}

impl Episode {
    /// Counts an event of it.
    pub fn take(&mut self, header: &EventHeader, now: UnixMillis) {
        self.handed_over = now;
        if header.kind() == Some(EventKind::IslandClose) {
            self.closed = Some((UnixMillis(header.at_ms), header.code.clone().unwrap_or_default()));
        }
        self.answers += u64::from(is_judged(header));
        self.refusals += u64::from(matches!(header.verdict(), Some(Verdict::Refused | Verdict::Failed)));
    }
}

/// Whether an event of an island is of an answer that is judged again.
pub fn is_judged(header: &EventHeader) -> bool {
    header.answer.is_some() && matches!(header.kind(), Some(EventKind::Query | EventKind::Inspect))
}

/// The code of a lane's event that leaves work for later: an issuer record to check, or a decision to deliver.
pub const DEFERRED: &str = "deferred";

/// An answer that is still to be judged: of which episode it is, or 0 if its node was connected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unjudged {
    pub node: NodeId,
    pub episode: u64,
}

impl Stored for Unjudged {
    const TAG: u16 = 175;
    const VERSION: u8 = 1;
}
