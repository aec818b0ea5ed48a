//! A leaf of the audit log: the event's header, the log's time and position, and a commitment to the encrypted payload.
//!
//! `apply` builds the leaf's bytes, which the tree hashes. The payload is stored separately, so it can be destroyed
//! later without invalidating any proof.

use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};

use crate::audit::event::{EventDraft, EventHeader, to_cbor};
use crate::audit::offline::Spooled;
use crate::audit::shard::YearEnd;
use crate::base::codec::{self, CodecError, Stored};
use crate::base::time::UnixMillis;
use crate::crypto::merkle::{self, Hash};
use crate::crypto::sealed::Sealed;
use crate::crypto::sha::sha256;

/// A decoded leaf. Its encoding is a canonical CBOR array.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[cbor(array)]
pub struct Leaf {
    #[n(0)]
    pub version: u16,
    /// Its index in the log, starting at 0 and continuing across years.
    #[n(1)]
    pub index: u64,
    /// Log time, which never decreases.
    #[n(2)]
    pub recorded_ms: u64,
    /// SHA-256 of the stored form of the encrypted payload.
    #[n(3)]
    #[cbor(with = "minicbor::bytes")]
    pub payload: [u8; 32],
    #[n(4)]
    pub header: EventHeader,
    /// The event's number within its session, starting at 1. Absent without a session, and in events that predate
    /// numbering.
    #[n(5)]
    pub session_sequence: Option<u64>,
    /// The event's number within its port.
    #[n(6)]
    pub port_sequence: Option<u64>,
    /// For the first event of a year: how the previous year ended.
    #[n(7)]
    pub follows: Option<YearEnd>,
    /// For an event that an island uploaded: its position in the island's chain.
    #[n(8)]
    pub spooled: Option<Spooled>,
}

/// A [`Leaf`] for encoding, without a copy of its header.
#[derive(Encode)]
#[cbor(array)]
struct NewLeaf<'a> {
    #[n(0)]
    version: u16,
    #[n(1)]
    index: u64,
    #[n(2)]
    recorded_ms: u64,
    #[n(3)]
    #[cbor(with = "minicbor::bytes")]
    payload: [u8; 32],
    #[n(4)]
    header: &'a EventHeader,
    #[n(5)]
    session_sequence: Option<u64>,
    #[n(6)]
    port_sequence: Option<u64>,
    #[n(7)]
    follows: Option<YearEnd>,
    #[n(8)]
    spooled: Option<Spooled>,
}

impl Leaf {
    /// Decodes a leaf without checking its position.
    pub fn read(bytes: &[u8]) -> Result<Self, minicbor::decode::Error> {
        minicbor::decode(bytes)
    }

    /// When the event took place, in milliseconds: log time, or the island's own time for a spooled event.
    pub fn time_ms(&self) -> u64 {
        if self.spooled.is_some() { self.header.at_ms } else { self.recorded_ms }
    }

    /// Whether the event took place at or after `since` and before `until`.
    pub fn is_within(&self, since: Option<UnixMillis>, until: Option<UnixMillis>) -> bool {
        since.is_none_or(|since| since.0 <= self.time_ms()) && until.is_none_or(|until| self.time_ms() < until.0)
    }

    /// The digest that identifies its event, regardless of position and duplicates.
    pub fn event_digest(&self) -> Hash {
        digest_of_event(&self.header, &self.payload)
    }
}

/// The version of a leaf whose event came from a spool.
const SPOOLED_VERSION: u16 = 4;

/// Like [`Leaf::event_digest`], for an event that is not in the log yet.
pub fn event_digest(event: &EventDraft) -> Result<Hash, CodecError> {
    Ok(digest_of_event(&event.header, &digest(&event.payload)?))
}

fn digest_of_event(header: &EventHeader, payload: &[u8; 32]) -> Hash {
    sha256(&[&header.to_cbor(), payload])
}

/// The receipt that was given for a leaf's event. It is the leaf's hash or, if an island answered before the leaf
/// existed, the event's position in that node's chain.
pub fn receipt_of(leaf: &[u8]) -> Hash {
    // The version is the first item of a short array, and a small number is one byte.
    let read = (leaf.get(1).map(|version| u16::from(*version)) == Some(SPOOLED_VERSION)).then(|| Leaf::read(leaf).ok());
    let chain_position = read.flatten().and_then(|read| Some(read.spooled?.before().after(&read.event_digest())));
    chain_position.map_or_else(|| merkle::leaf_hash(leaf), |chain_position| chain_position.head)
}

/// The sequence numbers that the log assigns to an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Numbers {
    pub session: Option<u64>,
    pub port: u64,
}

/// A leaf as it is stored: its exact bytes and the payload they commit to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredLeaf {
    #[serde(with = "serde_bytes")]
    pub bytes: Vec<u8>,
    /// None once the payload was destroyed at its expiry.
    pub payload: Option<Sealed>,
}

impl Stored for StoredLeaf {
    const TAG: u16 = 8;
    const VERSION: u8 = 1;
}

/// What is wrong with a stored leaf.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LeafError {
    #[error("leaf {index} does not decode: {reason}")]
    Undecodable { index: u64, reason: String },
    #[error("leaf {index} says it is leaf {says}")]
    Position { index: u64, says: u64 },
    #[error("the payload of leaf {index} does not match the hash in the leaf")]
    Payload { index: u64 },
    #[error(transparent)]
    Codec(#[from] CodecError),
}

impl StoredLeaf {
    /// Builds the leaf of an event at a position. This is deterministic, so every replica produces the same bytes. A
    /// leaf without sequence numbers has version 1, and one that begins a year has version 3.
    pub fn record(
        draft: &EventDraft,
        index: u64,
        recorded: UnixMillis,
        numbers: Option<Numbers>,
        follows: Option<YearEnd>,
    ) -> Result<Self, CodecError> {
        Self::record_from((draft, None), index, recorded, numbers, follows)
    }

    /// Like [`Self::record`], for an event that may come from an offline node's spool, in which case the leaf has
    /// version 4.
    pub fn record_from(
        (draft, spooled): (&EventDraft, Option<Spooled>),
        index: u64,
        recorded: UnixMillis,
        numbers: Option<Numbers>,
        follows: Option<YearEnd>,
    ) -> Result<Self, CodecError> {
        let leaf = NewLeaf {
            version: match (follows, numbers) {
                _ if spooled.is_some() => SPOOLED_VERSION,
                (Some(_), _) => 3,
                (None, Some(_)) => 2,
                (None, None) => 1,
            },
            index,
            recorded_ms: recorded.0,
            payload: digest(&draft.payload)?,
            header: &draft.header,
            session_sequence: numbers.and_then(|numbers| numbers.session),
            port_sequence: numbers.map(|numbers| numbers.port),
            follows,
            spooled,
        };
        Ok(Self { bytes: to_cbor(&leaf), payload: Some(draft.payload.clone()) })
    }

    /// The leaf's hash in the tree.
    pub fn hash(&self) -> Hash {
        merkle::leaf_hash(&self.bytes)
    }

    /// Decodes the leaf, and checks its index and its commitment to the payload.
    pub fn open(&self, index: u64) -> Result<Leaf, LeafError> {
        let leaf =
            Leaf::read(&self.bytes).map_err(|error| LeafError::Undecodable { index, reason: error.to_string() })?;
        if leaf.index != index {
            return Err(LeafError::Position { index, says: leaf.index });
        }
        match &self.payload {
            Some(payload) if digest(payload)? != leaf.payload => Err(LeafError::Payload { index }),
            _ => Ok(leaf),
        }
    }
}

fn digest(payload: &Sealed) -> Result<[u8; 32], CodecError> {
    Ok(sha256(&[&codec::encode(payload)?]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::testing::event;

    /// The layout of a leaf before logs were split by year. Audit logs hold these bytes permanently.
    #[derive(Debug, PartialEq, Encode, Decode)]
    #[cbor(array)]
    struct LeafBefore {
        #[n(0)]
        version: u16,
        #[n(1)]
        index: u64,
        #[n(2)]
        recorded_ms: u64,
        #[n(3)]
        #[cbor(with = "minicbor::bytes")]
        payload: [u8; 32],
        #[n(4)]
        header: EventHeader,
        #[n(5)]
        session_sequence: Option<u64>,
        #[n(6)]
        port_sequence: Option<u64>,
    }

    #[test]
    fn a_leaf_that_begins_no_year_keeps_the_old_encoding() {
        let numbers = Some(Numbers { session: None, port: 7 });
        let end = YearEnd { year: 2026, size: 3, root: [9; 32] };
        for (numbers, follows, version) in
            [(None, None, 1), (numbers, None, 2), (numbers, Some(end), 3), (None, Some(end), 3)]
        {
            let stored = StoredLeaf::record(&event(), 3, UnixMillis(5), numbers, follows).expect("records");
            let leaf = stored.open(3).expect("opens");
            assert_eq!(
                (leaf.version, leaf.follows, leaf.port_sequence),
                (version, follows, numbers.map(|all| all.port))
            );
            assert_eq!(minicbor::to_vec(&leaf).expect("encodes"), stored.bytes);
            let before: LeafBefore = minicbor::decode(&stored.bytes).expect("decodes");
            assert_eq!(minicbor::to_vec(&before).expect("encodes") == stored.bytes, follows.is_none());
        }
    }
}
