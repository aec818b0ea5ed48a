//! Island mode: when a disconnected port may answer, how its two spools keep the evidence, how the audit group accepts
//! it, and how answers are then rechecked (decision 15).
//!
//! Like the rest of this crate, it is pure: callers pass in what they read from devices, clocks and groups. `node/core`
//! acts on it, and `chaos/models/island.rs` checks it under all orderings.
//!
//! Each event of an island is an entry in its node's hash chain, and is written to two spools before its answer is
//! sent. A position commits to everything before it, so two entries are equal exactly if their positions are. The
//! receiver is therefore unaffected by duplication, batching and reordering.

mod books;
mod decision;
mod orders;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

pub use books::{Chain, DEFERRED, Episode, Late, Spooled, SpooledEvent, Unjudged, is_judged};
pub use decision::{AnnexedDecision, LaneDecision, carries_decision, decides_referral};
pub use orders::{Authorisation, Drill};

use crate::base::ids::{NodeId, RecordId, to_hex};
use crate::base::time::UnixMillis;
use crate::crypto::merkle::Hash;

/// A position in a node's chain: the number of entries and the hash over all of them. A client's receipt names it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Place {
    pub sequence: u64,
    pub head: Hash,
}

impl fmt::Debug for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.sequence, to_hex(&self.head[..4]))
    }
}

impl Place {
    /// The start of a node's chain. Node ids are never reused, so neither are chains.
    pub fn begin(node: NodeId) -> Self {
        let head = Sha256::new().chain_update("portcullis/island/begin/1").chain_update(node.0.to_be_bytes());
        Self { sequence: 0, head: head.finalize().into() }
    }

    /// The position after an event.
    pub fn after(self, event: &Hash) -> Self {
        let sequence = self.sequence + 1;
        let head = Sha256::new()
            .chain_update("portcullis/island/entry/1")
            .chain_update(self.head)
            .chain_update(sequence.to_be_bytes())
            .chain_update(event);
        Self { sequence, head: head.finalize().into() }
    }
}

/// One event in the chain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SpoolEntry {
    pub before: Place,
    /// The digest of the event's stored form.
    pub event: Hash,
}

impl SpoolEntry {
    /// The entry's position.
    pub fn place(&self) -> Place {
        self.before.after(&self.event)
    }
}

/// One device's part of a node's chain: every readable entry above `base`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Spool {
    /// The audit group has everything up to here.
    pub base: Place,
    /// In chain order, with gaps where the device is damaged.
    pub entries: Vec<SpoolEntry>,
}

impl Spool {
    /// An empty spool that continues from a position that the audit group has.
    pub fn at(base: Place) -> Self {
        Self { base, entries: Vec::new() }
    }

    /// The position that the next entry follows.
    pub fn tail(&self) -> Place {
        self.entries.last().map_or(self.base, SpoolEntry::place)
    }

    /// Whether it has the entry at this position.
    pub fn holds(&self, place: Place) -> bool {
        self.entries.iter().any(|entry| entry.place() == place)
    }

    /// Drops the leading entries that the audit group has confirmed.
    pub fn forget(&mut self, has: impl Fn(Place) -> bool) {
        let known = self.entries.iter().take_while(|entry| has(entry.place())).count();
        self.base = self.entries.drain(..known).next_back().map_or(self.base, |entry| entry.place());
    }
}

/// Whether both spools hold the event at a position, so that its answer may be sent.
pub fn is_durable(place: Place, spools: [Option<&Spool>; 2]) -> bool {
    spools.iter().all(|spool| spool.is_some_and(|spool| spool.holds(place)))
}

/// The entries of both devices, in sequence order. Several share a sequence number only after a fork.
pub fn merged(spools: [Option<&Spool>; 2]) -> Vec<SpoolEntry> {
    let mut all: BTreeMap<Place, SpoolEntry> = BTreeMap::new();
    for entry in spools.iter().flatten().flat_map(|spool| &spool.entries) {
        all.insert(entry.place(), *entry);
    }
    all.into_values().collect()
}

/// Whether an entry that the audit group reports as `Missing` must be resent with a declared gap. If no device holds
/// its predecessor, nothing after the gap could be delivered otherwise.
pub fn is_after_gap(entry: &SpoolEntry, spools: [Option<&Spool>; 2]) -> bool {
    !spools.iter().flatten().any(|spool| spool.holds(entry.before))
}

/// Why an island is closed and answers nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Closed {
    /// No supervisor authorised the island for this shift.
    NotAuthorised,
    CopyTooOld,
    /// A device is lost, so an event could be stored only once.
    OneSpool,
    /// Both devices are lost or new: only the audit group knows where the chain ends.
    NoSpool,
    /// The devices contradict each other.
    Forked,
    SpoolsFull,
    ByOperator,
}

impl Closed {
    /// Its stable code.
    pub fn code(self) -> &'static str {
        match self {
            Self::NotAuthorised => "not-authorised",
            Self::CopyTooOld => "copy-too-old",
            Self::OneSpool => "one-spool",
            Self::NoSpool => "no-spool",
            Self::Forked => "spools-forked",
            Self::SpoolsFull => "spools-full",
            Self::ByOperator => "removed",
        }
    }

    /// The message for a refused caller.
    pub fn text(self) -> &'static str {
        match self {
            Self::NotAuthorised => "no supervisor has authorised it (`portcullis cluster island authorise`)",
            Self::CopyTooOld => "its copy of the lookouts is too old, or of unknown age",
            Self::OneSpool => "one of its two spools cannot be used",
            Self::NoSpool => "it has no spools (--spool-dir), or new ones that have not met the cluster yet",
            Self::Forked => "its two spools contradict each other",
            Self::SpoolsFull => "its spools are full",
            Self::ByOperator => "the node was removed from the cluster",
        }
    }
}

/// The state of the spools when a node starts or a device is replaced.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Start {
    /// Both hold the same entries. The next entry follows this position.
    Ready(Place),
    /// These entries must first be written to one spool. Until then nothing is answered or delivered: delivering from
    /// one device alone would fork the chain if that device were lost and the other continued.
    Complete { spool: usize, entries: Vec<SpoolEntry> },
    /// The island stays closed, but spooled entries are still delivered.
    Closed(Closed),
}

/// Compares the spools. A device that was replaced begins as a copy of the other one.
pub fn start(spools: [Option<&Spool>; 2]) -> Start {
    let (first, second) = match spools {
        [Some(first), Some(second)] => (first, second),
        [None, None] => return Start::Closed(Closed::NoSpool),
        _ => return Start::Closed(Closed::OneSpool),
    };
    let all = merged(spools);
    let sequences: BTreeSet<u64> = all.iter().map(|entry| entry.place().sequence).collect();
    let (older, newer) = if first.base <= second.base { (first, second) } else { (second, first) };
    // `newer.base` is the latest position that either device marks as delivered. The other device must hold that
    // position, have the same base, or end before it. Otherwise the spools have forked.
    let known = |place: Place| place == older.base || older.holds(place) || older.tail().sequence < place.sequence;
    let other_base = older.base.sequence == newer.base.sequence && older.base != newer.base;
    if sequences.len() < all.len() || other_base || !known(newer.base) {
        return Start::Closed(Closed::Forked);
    }
    for (number, spool) in [first, second].into_iter().enumerate() {
        let held: BTreeSet<Place> = spool.entries.iter().map(SpoolEntry::place).collect();
        let lacks =
            |entry: &&SpoolEntry| entry.before.sequence >= spool.base.sequence && !held.contains(&entry.place());
        let entries: Vec<SpoolEntry> = all.iter().filter(lacks).copied().collect();
        if !entries.is_empty() {
            return Start::Complete { spool: number, entries };
        }
    }
    Start::Ready(first.tail().max(second.tail()))
}

/// The audit group's view of a node's chain. An uploaded leaf commits to its position, so positions can be looked up
/// like leaves.
pub trait ReadChain {
    /// The last accepted position.
    fn tip(&self) -> Place;
    /// Whether the entry at this position was accepted, or the chain begins here.
    fn has(&self, place: Place) -> bool;
    /// Whether this position was declared lost.
    fn lacks(&self, place: Place) -> bool;
}

/// The outcome for a delivered entry. Each except `Again` and `Missing` produces one leaf: evidence is never refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Taken {
    /// It follows the last accepted entry.
    InOrder,
    /// It is a duplicate.
    Again,
    /// Its predecessor was never delivered. It is not accepted, and the sender restarts from its oldest entry.
    Missing,
    /// An incident: the sender declared that it lacks the predecessor.
    AfterGap,
    /// It had been declared lost.
    FillsGap,
    /// An incident: it follows a position older than the last accepted one, so the chain was rolled back.
    Forked,
}

impl Taken {
    /// Whether the entry is appended to the audit log.
    pub fn is_new(self) -> bool {
        !matches!(self, Self::Again | Self::Missing)
    }

    /// Whether it needs investigation, as a gap or fork does.
    pub fn is_incident(self) -> bool {
        matches!(self, Self::AfterGap | Self::Forked)
    }
}

/// Classifies a delivered entry. The caller, access decision and revocation floor are deliberately not checked: the
/// answer has been sent, so its event belongs in the log regardless.
pub fn take(chain: &dyn ReadChain, entry: &SpoolEntry, gap_declared: bool) -> Taken {
    let place = entry.place();
    if chain.has(place) {
        Taken::Again
    } else if chain.lacks(place) {
        Taken::FillsGap
    } else if entry.before == chain.tip() {
        Taken::InOrder
    } else if chain.has(entry.before) || chain.lacks(entry.before) {
        Taken::Forked
    } else if gap_declared {
        Taken::AfterGap
    } else {
        Taken::Missing
    }
}

/// A node's state of connection to the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Mode {
    Connected,
    Island,
    Closed(Closed),
}

/// The inputs that determine the mode.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Outlook {
    /// How long no quorum has been reachable. Zero while one is.
    pub alone_ms: u64,
    /// Until when a supervisor authorised the island.
    pub authorised_until: UnixMillis,
    /// When the replica was last known to be current.
    pub copy_at: UnixMillis,
    /// This node's clock.
    pub clock: UnixMillis,
    /// The newest time in the spools, which also record the closing of an island. It prevents a clock that was set back
    /// during downtime from making the replica look fresher.
    pub newest_spooled: UnixMillis,
    /// The problem with the spools, or `None` if they are ready.
    pub spools: Option<Closed>,
    pub ordered_closed: bool,
}

impl Outlook {
    /// The time that the island uses for its decisions.
    pub fn now(&self) -> UnixMillis {
        self.clock.max(self.newest_spooled)
    }
}

/// A node becomes an island when no quorum has been reachable for this long.
pub const ALONE_MS: u64 = 1_000;

/// How a node must behave. `copy_age_max_ms` is configured, 24 hours by default and 72 at most.
pub fn mode(outlook: &Outlook, copy_age_max_ms: u64) -> Mode {
    let now = outlook.now();
    if outlook.alone_ms < ALONE_MS {
        Mode::Connected
    } else if outlook.ordered_closed {
        Mode::Closed(Closed::ByOperator)
    } else if let Some(closed) = outlook.spools {
        Mode::Closed(closed)
    } else if now.since(outlook.copy_at) > copy_age_max_ms {
        Mode::Closed(Closed::CopyTooOld)
    } else if now >= outlook.authorised_until {
        Mode::Closed(Closed::NotAuthorised)
    } else {
        Mode::Island
    }
}

/// Whether a decision based on a profile epoch is still valid, that is, not below the revocation floor. Both an island
/// that has received the floor and a group's `apply` enforce it.
pub fn holds_against(epoch: u64, floor: u64) -> bool {
    epoch >= floor
}

/// A record version that matches a query, and the range of its group's log in which it was in force.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct InForce {
    pub record: RecordId,
    pub version: u64,
    pub from: u64,
    /// The position at which it was replaced, removed or expired.
    pub until: Option<u64>,
}

/// The part of an island's answer that came from one group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answered {
    /// The log position of the replica that it was based on.
    pub copied: u64,
    /// The records and versions that it showed.
    pub shown: BTreeSet<(RecordId, u64)>,
    /// The epoch of the officer's profile that it was authorised on.
    pub epoch: u64,
}

/// The result of rechecking an island's answer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Judgement {
    /// Late hits: versions that came into force after the replica's position and were not shown. A reviewer must judge
    /// whether each was in force at the time of the answer, because a port's clock is not reliable enough to exclude
    /// any.
    pub missed: BTreeSet<(RecordId, u64)>,
    /// Shown, and not in force any more.
    pub withdrawn: BTreeSet<(RecordId, u64)>,
    /// The officer's rights were revoked before the recheck, and possibly before the query.
    pub revoked: bool,
}

/// Rechecks an answer against everything that its replica lacked. `judged_at` (a position in the group's log) and
/// `floor` must be read linearizably after the answer's event was accepted, so that they cover every write acknowledged
/// before the answer. `matching` must come from the records' history since the replica's position, because a lookout
/// that was created and removed while the port was offline is still a late hit.
pub fn judge(answered: &Answered, matching: &[InForce], judged_at: u64, floor: u64) -> Judgement {
    let mut judgement = Judgement { revoked: !holds_against(answered.epoch, floor), ..Judgement::default() };
    for version in matching.iter().filter(|version| version.from <= judged_at) {
        let key = (version.record, version.version);
        let has_ended = version.until.is_some_and(|until| until <= judged_at);
        match answered.shown.contains(&key) {
            true if has_ended => drop(judgement.withdrawn.insert(key)),
            false if version.from > answered.copied => drop(judgement.missed.insert(key)),
            _ => {}
        }
    }
    judgement
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chain(length: u8) -> Vec<SpoolEntry> {
        let mut before = Place::begin(NodeId(1));
        let entries = (1..=length).map(|number| {
            let entry = SpoolEntry { before, event: [number; 32] };
            before = entry.place();
            entry
        });
        entries.collect()
    }

    fn spool(entries: &[SpoolEntry]) -> Spool {
        Spool { base: Place::begin(NodeId(1)), entries: entries.to_vec() }
    }

    struct Log {
        tip: Place,
        has: BTreeSet<Place>,
        lacks: BTreeSet<Place>,
    }

    impl Log {
        fn new() -> Self {
            let tip = Place::begin(NodeId(1));
            Self { tip, has: BTreeSet::from([tip]), lacks: BTreeSet::new() }
        }

        fn take(&mut self, entry: &SpoolEntry, gap_declared: bool) -> Taken {
            let taken = take(self, entry, gap_declared);
            if taken == Taken::AfterGap {
                self.lacks.insert(entry.before);
            }
            if taken.is_new() {
                self.has.insert(entry.place());
                self.lacks.remove(&entry.place());
                self.tip = if taken == Taken::FillsGap { self.tip } else { entry.place() };
            }
            taken
        }
    }

    impl ReadChain for Log {
        fn tip(&self) -> Place {
            self.tip
        }
        fn has(&self, place: Place) -> bool {
            self.has.contains(&place)
        }
        fn lacks(&self, place: Place) -> bool {
            self.lacks.contains(&place)
        }
    }

    #[test]
    fn chain_positions_are_stable() {
        // These values must never change: spools and receipts outlive software versions.
        let begin = Place::begin(NodeId(1));
        assert_eq!(
            crate::base::ids::to_hex(&begin.head),
            "792485fe8f621081a50d67d303bde2313da0cdb7a0b1cbf8f178f28bebd030a6"
        );
        assert_eq!(
            crate::base::ids::to_hex(&begin.after(&[7; 32]).head),
            "4ba5acd6bd231a60c7c2e86edd5f99d39b90290a2850b40c5e94e1fc3ba94dfe"
        );
    }

    #[test]
    fn an_event_is_durable_when_both_spools_hold_it() {
        let entries = chain(2);
        let (long, short) = (spool(&entries), spool(&entries[..1]));
        assert!(is_durable(entries[0].place(), [Some(&long), Some(&short)]));
        assert!(!is_durable(entries[1].place(), [Some(&long), Some(&short)]));
        assert!(!is_durable(entries[0].place(), [Some(&long), None]));
    }

    #[test]
    fn the_shorter_spool_is_completed_before_anything_else() {
        let entries = chain(3);
        let (mut long, short) = (spool(&entries), spool(&entries[..1]));
        let complete = Start::Complete { spool: 1, entries: entries[1..].to_vec() };
        assert_eq!(start([Some(&long), Some(&short)]), complete);
        assert_eq!(start([Some(&long), Some(&long)]), Start::Ready(entries[2].place()));
        assert_eq!(start([Some(&long), None]), Start::Closed(Closed::OneSpool));
        assert_eq!(start([None, None]), Start::Closed(Closed::NoSpool));
        long.forget(|place| place.sequence <= 2);
        assert_eq!(long, Spool { base: entries[1].place(), entries: entries[2..].to_vec() });
        assert_eq!(start([Some(&spool(&entries)), Some(&long)]), Start::Ready(entries[2].place()));
        let other = SpoolEntry { before: entries[0].place(), event: [9; 32] };
        let fork = spool(&[entries[0], other]);
        assert_eq!(start([Some(&spool(&entries)), Some(&fork)]), Start::Closed(Closed::Forked));
        assert_eq!(
            start([Some(&fork), Some(&long)]),
            Start::Closed(Closed::Forked),
            "the audit group has confirmed a different second entry"
        );
    }

    #[test]
    fn entries_are_accepted_once_and_in_order() {
        let (mut log, entries) = (Log::new(), chain(3));
        assert_eq!(log.take(&entries[1], false), Taken::Missing);
        assert_eq!(entries.iter().map(|entry| log.take(entry, false)).collect::<Vec<_>>(), [Taken::InOrder; 3]);
        assert_eq!(log.take(&entries[1], false), Taken::Again);
        assert_eq!(log.take(&entries[1], true), Taken::Again);
    }

    #[test]
    fn a_gap_and_a_fork_are_incidents_and_keep_their_evidence() {
        let (mut log, entries) = (Log::new(), chain(3));
        let damaged = spool(&[entries[0], entries[2]]);
        assert!(is_after_gap(&entries[2], [Some(&damaged), None]));
        assert!(!is_after_gap(&entries[2], [Some(&damaged), Some(&spool(&entries))]), "no gap: the other spool has it");
        assert_eq!(log.take(&entries[0], false), Taken::InOrder);
        assert_eq!(log.take(&entries[2], true), Taken::AfterGap);
        assert_eq!(log.take(&entries[1], false), Taken::FillsGap);
        let other = SpoolEntry { before: entries[0].place(), event: [9; 32] };
        let next = SpoolEntry { before: other.place(), event: [10; 32] };
        assert_eq!(log.take(&other, false), Taken::Forked);
        assert_eq!(log.take(&next, false), Taken::InOrder, "a fork causes one incident");
        assert!(Taken::Forked.is_incident() && Taken::AfterGap.is_incident() && !Taken::FillsGap.is_incident());
    }

    #[test]
    fn an_island_opens_if_offline_authorised_and_fresh_and_stays_closed_once_stale() {
        let outlook = Outlook {
            alone_ms: 1_000,
            authorised_until: UnixMillis(100_000),
            copy_at: UnixMillis(10_000),
            clock: UnixMillis(12_000),
            newest_spooled: UnixMillis(0),
            spools: None,
            ordered_closed: false,
        };
        let mode = |outlook: Outlook| mode(&outlook, 5_000);
        assert_eq!(mode(outlook), Mode::Island);
        assert_eq!(mode(Outlook { alone_ms: 999, ..outlook }), Mode::Connected);
        let closed = |outlook: Outlook, why: Closed| assert_eq!(mode(outlook), Mode::Closed(why));
        closed(Outlook { clock: UnixMillis(15_001), ..outlook }, Closed::CopyTooOld);
        closed(Outlook { newest_spooled: UnixMillis(15_001), ..outlook }, Closed::CopyTooOld);
        closed(Outlook { authorised_until: UnixMillis(12_000), ..outlook }, Closed::NotAuthorised);
        closed(Outlook { spools: Some(Closed::OneSpool), ..outlook }, Closed::OneSpool);
        closed(Outlook { ordered_closed: true, ..outlook }, Closed::ByOperator);
    }

    #[test]
    fn an_answer_is_rechecked_against_everything_its_replica_lacked() {
        let id = |number: u8| RecordId([number; 16]);
        let in_force =
            |number: u8, from: u64, until: Option<u64>| InForce { record: id(number), version: 1, from, until };
        let answered = Answered { copied: 10, shown: [(id(1), 1), (id(2), 1)].into(), epoch: 3 };
        let matching = [
            in_force(1, 5, None),
            in_force(2, 5, Some(12)),
            in_force(3, 11, None),
            in_force(4, 11, Some(13)),
            in_force(5, 21, None),
        ];
        let judgement = judge(&answered, &matching, 20, 3);
        assert_eq!(
            judgement.missed,
            [(id(3), 1), (id(4), 1)].into(),
            "including a lookout that was created and removed meanwhile"
        );
        assert_eq!(judgement.withdrawn, [(id(2), 1)].into());
        assert!(!judgement.revoked && judge(&answered, &matching, 20, 4).revoked);
    }
}
