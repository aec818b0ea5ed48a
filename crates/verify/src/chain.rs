//! Checks the leaves of one year in order and builds their Merkle tree.

use std::collections::BTreeMap;

use model::audit::leaf::{Leaf, LeafError, StoredLeaf};
use model::audit::merkle::{Frontier, Hash, empty_root, leaf_hash};
use model::audit::repeats::{Answer, Repeat, Repeats};
use model::audit::sequences::{self, Sequences};
use model::audit::shard::{Shard, YearEnd, year_of};
use model::base::codec;
use model::base::ids::RequestId;
use model::base::time::UnixMillis;
use model::keys::data_key::event_may_be_destroyed;
use model::keys::seal::Sealed;
use sha2::{Digest, Sha256};

/// A leaf as it is stored and exported.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RawLeaf {
    /// The index in the log, which continues across years.
    pub index: u64,
    /// The canonical CBOR that the tree hashes.
    pub leaf: Vec<u8>,
    /// The encrypted payload as stored; empty if it is missing or was destroyed.
    pub payload: Vec<u8>,
}

/// What is wrong with a leaf.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChainError {
    #[error("leaf {expected} is missing: found leaf {found} in its place")]
    Gap { expected: u64, found: u64 },
    /// The payload is gone before the end of its retention period.
    #[error("the payload of leaf {index} is missing")]
    Missing { index: u64 },
    #[error("the payload of leaf {index} is damaged: {reason}")]
    Payload { index: u64, reason: String },
    #[error("leaf {index} was recorded before the leaf that precedes it: log time must not decrease")]
    Time { index: u64 },
    #[error("leaf {index} is not from {year}: each year has its own log")]
    Year { index: u64, year: u16 },
    #[error("leaf {index} and leaf {other} record different responses to the same request: one is forged")]
    Answer { index: u64, other: u64 },
    #[error(transparent)]
    Sequence(#[from] sequences::Gap),
    #[error(transparent)]
    Leaf(#[from] LeafError),
}

/// Checks a leaf's index, and that its payload matches its digest or was due for destruction by `now`.
pub fn check_leaf(raw: &RawLeaf, now: UnixMillis) -> Result<Leaf, ChainError> {
    let RawLeaf { index, leaf, payload } = raw;
    let index = *index;
    let decoded = StoredLeaf { bytes: leaf.clone(), payload: None }.open(index)?;
    if payload.is_empty() {
        let destroyed = event_may_be_destroyed(RequestId(decoded.header.id), UnixMillis(decoded.recorded_ms), now);
        return if destroyed { Ok(decoded) } else { Err(ChainError::Missing { index }) };
    }
    // Hash the stored bytes, so that another encoding of the same payload is rejected.
    let damaged = |reason: String| ChainError::Payload { index, reason };
    codec::decode::<Sealed>(payload).map_err(|error| damaged(error.to_string()))?;
    if <[u8; 32]>::from(Sha256::digest(payload)) != decoded.payload {
        return Err(LeafError::Payload { index }.into());
    }
    Ok(decoded)
}

/// Facts about a year's leaves other than their root.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Summary {
    /// The end of the previous year, as recorded in the first leaf.
    pub follows: Option<YearEnd>,
    /// Answers recorded twice because an append was retried.
    pub repeated: u64,
    /// Payloads destroyed at the end of their retention period.
    pub destroyed: u64,
}

/// The leaves checked so far.
#[derive(Debug, Default)]
pub struct Chain {
    /// The year, taken from the first leaf.
    shard: Option<Shard>,
    frontier: Frontier,
    begun_ms: u64,
    recorded_ms: u64,
    sequences: Sequences,
    answers: Repeats,
    summary: Summary,
    /// The time of verification, which decides which payloads must still exist.
    now: UnixMillis,
    /// The roots at the watched sizes, once those are reached.
    watched: BTreeMap<u64, Option<Hash>>,
}

impl Chain {
    /// An empty chain that remembers the Merkle root when the tree reaches each of these sizes; see [`Self::root_at`].
    pub fn watching(sizes: impl IntoIterator<Item = u64>) -> Self {
        let watched = sizes.into_iter().map(|size| (size, (size == 0).then(empty_root)));
        Self { watched: watched.collect(), ..Self::default() }
    }

    /// Sets the time of verification. Without it, no payload may be missing.
    pub fn read_at(self, now: UnixMillis) -> Self {
        Self { now, ..self }
    }

    /// Checks a leaf and appends it.
    pub fn push(&mut self, raw: &RawLeaf) -> Result<(), ChainError> {
        let (index, expected) = (raw.index, self.first() + self.frontier.size());
        if self.shard.is_some() && index != expected {
            return Err(ChainError::Gap { expected, found: index });
        }
        let decoded = check_leaf(raw, self.now)?;
        let recorded = UnixMillis(decoded.recorded_ms);
        let shard = match self.shard {
            Some(shard) => shard,
            // A first leaf that names no previous year must have index 0.
            None if index > 0 && decoded.follows.is_none() => {
                return Err(ChainError::Gap { expected: 0, found: index });
            }
            None => {
                if index > 0 {
                    self.sequences = Sequences::since(recorded);
                }
                (self.begun_ms, self.summary.follows) = (recorded.0, decoded.follows);
                *self.shard.insert(Shard { year: year_of(recorded), first: index, follows: decoded.follows })
            }
        };
        let is_in_other_year = shard.follows.is_some() && year_of(recorded) != shard.year;
        if is_in_other_year || decoded.follows != shard.follows.filter(|_| index == shard.first) {
            return Err(ChainError::Year { index, year: shard.year });
        }
        if decoded.recorded_ms < self.recorded_ms {
            return Err(ChainError::Time { index });
        }
        self.sequences.take(&decoded)?;
        match Answer::of(&decoded).map(|answer| self.answers.take(&answer)) {
            Some(Repeat::Other(other)) => return Err(ChainError::Answer { index, other }),
            Some(Repeat::Again(_)) => self.summary.repeated += 1,
            Some(Repeat::First) | None => {}
        }
        self.summary.destroyed += u64::from(raw.payload.is_empty());
        self.recorded_ms = decoded.recorded_ms;
        self.frontier.append(leaf_hash(&raw.leaf));
        let size = self.frontier.size();
        if let Some(root) = self.watched.get_mut(&size) {
            *root = Some(self.frontier.root());
        }
        Ok(())
    }

    pub fn summary(&self) -> Summary {
        self.summary
    }

    /// The times of the first and the last leaf.
    pub fn span(&self) -> (UnixMillis, UnixMillis) {
        (UnixMillis(self.begun_ms), UnixMillis(self.recorded_ms))
    }

    /// Whether the leaves can belong to `year`, starting at index `first`. The first year also holds everything
    /// recorded before the log was split by year, however late.
    pub fn is_of(&self, year: u16, first: u64) -> bool {
        let is_of = |shard: Shard| shard.first == first && (shard.follows.is_none() || shard.year == year);
        self.shard.is_none_or(is_of)
    }

    /// The index of the first leaf.
    pub fn first(&self) -> u64 {
        self.shard.map_or(0, |shard| shard.first)
    }

    /// The number of leaves.
    pub fn size(&self) -> u64 {
        self.frontier.size()
    }

    pub fn root(&self) -> Hash {
        self.frontier.root()
    }

    /// The root at a watched size, once it was reached.
    pub fn root_at(&self, size: u64) -> Option<Hash> {
        self.watched.get(&size).copied().flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing;

    fn chain(leaves: &[RawLeaf]) -> Result<Chain, ChainError> {
        let mut chain = Chain::watching(Some(3));
        leaves.iter().try_for_each(|leaf| chain.push(leaf))?;
        Ok(chain)
    }

    #[test]
    fn any_altered_byte_of_any_leaf_is_an_error_or_another_root() {
        let leaves = testing::log(5);
        let whole = chain(&leaves).expect("holds");
        assert_eq!(whole.root_at(3), Some(chain(&leaves[..3]).expect("holds").root()));
        for at in 0..leaves.len() {
            for byte in 0..leaves[at].leaf.len() {
                let mut altered = leaves.clone();
                altered[at].leaf[byte] ^= 1;
                assert!(chain(&altered).map_or(true, |altered| altered.root() != whole.root()));
            }
            for byte in 0..leaves[at].payload.len() {
                let mut altered = leaves.clone();
                altered[at].payload[byte] ^= 1;
                assert!(chain(&altered).is_err());
            }
        }
    }

    #[test]
    fn missing_swapped_and_repeated_leaves_are_found() {
        let leaves = testing::log(4);
        for order in [&[0, 2][..], &[1, 0], &[0, 0]] {
            let altered: Vec<RawLeaf> = order.iter().map(|at| leaves[*at].clone()).collect();
            assert!(matches!(chain(&altered), Err(ChainError::Gap { .. })), "{order:?}");
        }
    }

    #[test]
    fn a_year_verifies_alone_and_holds_no_event_of_another_year() {
        let before = chain(&testing::log(5)).expect("holds");
        let end = YearEnd { year: 2026, size: 5, root: before.root() };
        let shard = Shard { year: 2027, first: 5, follows: Some(end) };
        let begun = UnixMillis::read("begun", "2027-01-01").expect("a time");
        let leaves = testing::year(shard, begun, 4);
        let whole = chain(&leaves).expect("holds");
        assert_eq!((whole.first(), whole.summary().follows), (5, Some(end)));
        assert!(whole.is_of(2027, 5) && !whole.is_of(2028, 5) && !whole.is_of(2027, 4));
        assert!(
            matches!(chain(&leaves[1..]), Err(ChainError::Gap { .. })),
            "a later first leaf must name the previous year's end"
        );
        let later = testing::year(Shard { first: 9, ..shard }, begun, 1);
        let next_year = testing::year(Shard { first: 9, follows: None, ..shard }, begun.years_later(1), 1);
        for other in [later, next_year] {
            let altered = [&leaves[..], &other].concat();
            assert!(matches!(chain(&altered), Err(ChainError::Year { index: 9, year: 2027 })));
        }
    }

    #[test]
    fn a_payload_may_be_missing_when_its_term_is_over_and_the_proofs_hold() {
        let mut leaves = testing::log(4);
        let whole = chain(&leaves).expect("holds").root();
        leaves[1].payload.clear();
        let read_at = |day: &str| -> Result<(Hash, u64), ChainError> {
            let mut chain = Chain::default().read_at(UnixMillis::of_day(day).expect("a day"));
            leaves.iter().try_for_each(|leaf| chain.push(leaf))?;
            Ok((chain.root(), chain.summary().destroyed))
        };
        // They were recorded in January 1970.
        assert_eq!(read_at("1995-01-31"), Err(ChainError::Missing { index: 1 }));
        assert_eq!(read_at("1995-02-01"), Ok((whole, 1)));
        assert!(chain(&leaves).is_err(), "without a time of verification, no payload may be missing");
    }

    #[test]
    fn a_duplicate_answer_is_counted_and_conflicting_answers_are_an_error() {
        let mut leaves = testing::log(3);
        let mut leaf = Leaf::read(&leaves[0].leaf).expect("a leaf");
        leaf.header.answer = Some([1; 32]);
        let payload = leaves[0].payload.clone();
        for (at, user, repeated) in [(0, "officer", Ok(0)), (1, "officer", Ok(1)), (2, "else", Err(()))] {
            (leaf.index, leaf.port_sequence, leaf.header.user) = (at as u64, Some(at as u64 + 1), user.to_string());
            leaves[at].leaf = minicbor::to_vec(&leaf).expect("encodes");
            leaves[at].payload = payload.clone();
            let read = chain(&leaves[..=at]);
            assert_eq!(read.as_ref().map(|chain| chain.summary().repeated).map_err(|_| ()), repeated);
            let fault = ChainError::Answer { index: 2, other: 0 };
            assert!(repeated.is_ok() || read.is_err_and(|error| error == fault));
        }
    }
}
