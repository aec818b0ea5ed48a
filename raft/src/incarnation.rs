//! Incarnations: how the cluster recognises a data directory that is empty or an older copy (decision 92).
//!
//! A data directory has a random id, and a count that rises at each start and while its log grows. Together they are
//! its incarnation, which the voters of the directory group (the witnesses) record. A node whose own history lacks a
//! recorded incarnation may have forgotten votes and acknowledged entries.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use model::base::codec::{self, Stored};
use model::base::ids::NodeId;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tonic::Status;

use crate::storage::{Op, Reader, Result, StorageError, after_prefix};

/// The file that keeps an outdated data directory from starting again. It holds the reason.
pub const OUTDATED_FILE: &str = "OUTDATED";
/// Keys in the log store: this data directory's lineage, and the prefix of the other nodes' incarnations.
const LINEAGE: &[u8] = &[0xe8];
const RECORDED: &[u8] = &[0xe9];
/// The number of process starts that a lineage remembers.
const RUNS_MAX: usize = 64;

/// Orders the data directories that a node has had. It is the directory group's log index at the node's readmission
/// (its floor), and the time of that readmission. Zero for a node's first data directory.
pub(crate) type Generation = (u64, u64);

/// One point in the history of a data directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Incarnation {
    pub generation: Generation,
    id: u64,
    count: u64,
    /// A random number that identifies the process run in which the count was reached. A restored copy can reach the
    /// same count, but with a different random number.
    run: u64,
}

impl Stored for Incarnation {
    const TAG: u16 = 400;
    const VERSION: u8 = 1;
}

/// Every incarnation that a data directory has had.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Lineage {
    generation: Generation,
    id: u64,
    count: u64,
    /// For each of the latest process runs, its first count and its random number. Empty before the first incarnation.
    runs: Vec<(u64, u64)>,
}

impl Stored for Lineage {
    const TAG: u16 = 401;
    const VERSION: u8 = 1;
}

impl Lineage {
    pub fn read(log: &dyn Reader, generation: Generation) -> Result<Self> {
        log.get(LINEAGE)?.map_or(Ok(Self { generation, ..Self::default() }), |row| decode(&row))
    }

    pub fn row(&self) -> Result<Op> {
        Ok(Op::Put(LINEAGE.to_vec(), encode(self)?))
    }

    pub fn current(&self) -> Option<Incarnation> {
        let Self { generation, id, count, .. } = *self;
        self.runs.last().map(|(_, run)| Incarnation { generation, id, count, run: *run })
    }

    /// Begins the next incarnation. `run` is the random number of the current process run.
    pub fn advance(&mut self, run: u64) {
        self.count += 1;
        if self.runs.is_empty() {
            self.id = run;
        }
        if self.runs.last().is_none_or(|(_, last)| *last != run) {
            self.runs.push((self.count, run));
            self.runs.drain(..self.runs.len().saturating_sub(RUNS_MAX));
        }
    }

    /// Whether this data directory, and not an earlier one of its node, has had that incarnation.
    pub fn includes(&self, recorded: &Incarnation) -> bool {
        recorded.generation == self.generation && self.fault(recorded).is_none()
    }

    /// Whether that incarnation is of another data directory, which this one has replaced without a readmission.
    pub fn has_replaced(&self, recorded: &Incarnation) -> bool {
        recorded.generation == self.generation && !self.runs.is_empty() && recorded.id != self.id
    }

    /// What is wrong with this data directory, if the node once had that incarnation.
    pub fn fault(&self, recorded: &Incarnation) -> Option<&'static str> {
        if recorded.generation < self.generation {
            return None;
        }
        if self.runs.is_empty() || (recorded.generation, recorded.id) != (self.generation, self.id) {
            return Some("it was emptied or replaced");
        }
        let run = self.runs.iter().rfind(|(first, _)| *first <= recorded.count);
        let is_own = recorded.count <= self.count && run.is_none_or(|(_, run)| *run == recorded.run);
        (!is_own).then_some("it is an older copy")
    }
}

impl Incarnation {
    /// Orders the incarnations of one node.
    pub fn age(&self) -> (Generation, u64) {
        (self.generation, self.count)
    }

    pub fn row(&self, node: NodeId) -> Result<Op> {
        Ok(Op::Put([RECORDED, &node.0.to_be_bytes()[..]].concat(), encode(self)?))
    }
}

pub(crate) fn encode(value: &impl Stored) -> Result<Vec<u8>> {
    codec::encode(value).map_err(|error| StorageError::of_codec("an incarnation".into(), error))
}

pub(crate) fn decode<T: Stored>(row: &[u8]) -> Result<T> {
    codec::decode(row).map_err(|error| StorageError::of_codec("an incarnation in raft-log".into(), error))
}

/// The incarnations that a node has recorded of others.
pub(crate) fn read_recorded(log: &dyn Reader) -> Result<BTreeMap<NodeId, Incarnation>> {
    let mut rows = Vec::new();
    log.scan(RECORDED, &after_prefix(RECORDED), &mut |key, row| {
        rows.extend(key.last_chunk::<8>().map(|node| (NodeId(u64::from_be_bytes(*node)), decode(row))));
        true
    })?;
    rows.into_iter().map(|(node, incarnation)| Ok((node, incarnation?))).collect()
}

/// Whether the log store of a witness shows that a copy of a node's log store is outdated.
pub fn is_outdated(node: NodeId, copy: &dyn Reader, witness: &dyn Reader) -> Result<bool> {
    let lineage = Lineage::read(copy, Generation::default())?;
    Ok(read_recorded(witness)?.get(&node).is_some_and(|recorded| lineage.fault(recorded).is_some()))
}

/// Whether this node may take part in Raft.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Clearance {
    /// Too few witnesses have answered since the start.
    #[default]
    Pending,
    Confirmed,
    Outdated,
}

/// What a running node knows of its own data directory and of the others'.
#[derive(Default)]
pub(crate) struct Incarnations {
    pub clearance: watch::Sender<Clearance>,
    lineage: Mutex<Lineage>,
    recorded: Mutex<BTreeMap<NodeId, Incarnation>>,
    unheard: Mutex<BTreeSet<NodeId>>,
}

impl Incarnations {
    /// This data directory's lineage. It is updated only after a new incarnation has been synced to disk.
    pub fn lineage(&self) -> MutexGuard<'_, Lineage> {
        self.lineage.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn recorded(&self) -> MutexGuard<'_, BTreeMap<NodeId, Incarnation>> {
        self.recorded.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// If this node started as the only voter: the other members of that time that have yet to confirm its data.
    pub fn unheard(&self) -> MutexGuard<'_, BTreeSet<NodeId>> {
        self.unheard.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Fails for a member in [`Self::unheard`]. It may have the only copy of entries that this node has lost, so
    /// nothing may overwrite its data.
    pub fn require_heard(&self, node: NodeId) -> std::result::Result<(), Status> {
        match self.unheard().contains(&node) {
            true => Err(Status::unavailable(format!("node {node} has not confirmed the only voter's data directory"))),
            false => Ok(()),
        }
    }

    pub fn clearance(&self) -> Clearance {
        *self.clearance.borrow()
    }

    pub fn is_confirmed(&self) -> bool {
        self.clearance() == Clearance::Confirmed
    }

    pub fn require_confirmed(&self) -> std::result::Result<(), Status> {
        match self.clearance() {
            Clearance::Confirmed => Ok(()),
            Clearance::Pending => Err(Status::unavailable("the cluster has not confirmed this node's data directory")),
            Clearance::Outdated => Err(Status::unavailable("this node's data directory is outdated")),
        }
    }

    /// Like [`Self::require_confirmed`], but first waits briefly for the confirmation, so that an election among nodes
    /// that have just started need not be repeated.
    pub async fn confirmed_within(&self, wait: Duration) -> std::result::Result<(), Status> {
        let mut clearance = self.clearance.subscribe();
        drop(tokio::time::timeout(wait, clearance.wait_for(|it| *it != Clearance::Pending)).await);
        self.require_confirmed()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(lineage: &Lineage, runs: impl IntoIterator<Item = u64>) -> Lineage {
        let mut lineage = lineage.clone();
        runs.into_iter().for_each(|run| lineage.advance(run));
        lineage
    }

    fn fault(own: &Lineage, seen: &Lineage) -> Option<&'static str> {
        own.fault(&seen.current().expect("has begun"))
    }

    #[test]
    fn a_lineage_includes_its_past_and_a_copy_lacks_later_incarnations() {
        let empty = Lineage::default();
        let copy = after(&empty, [7, 7]);
        let (same_run, next_run) = (after(&copy, [7]), after(&copy, [8]));
        for original in [&same_run, &next_run] {
            assert_eq!((fault(original, &copy), fault(original, original)), (None, None));
            assert_eq!(fault(&copy, original), Some("it is an older copy"));
            assert_eq!(fault(&after(&copy, [9; 5]), original), Some("it is an older copy"), "even after it has run");
        }
        let seen = same_run.current().expect("has begun");
        assert_eq!([&empty, &after(&empty, [9]), &copy].map(|it| it.has_replaced(&seen)), [false, true, false]);
        assert_eq!(fault(&empty, &copy), Some("it was emptied or replaced"));
        assert_eq!(fault(&after(&empty, [9; 5]), &copy), Some("it was emptied or replaced"));
    }

    #[test]
    fn a_readmitted_directory_supersedes_the_earlier_ones() {
        let first = after(&Lineage::default(), [7; 9]);
        let reset = Lineage { generation: (40, 1), ..Lineage::default() };
        let second = after(&reset, [8]);
        assert_eq!((fault(&reset, &first), fault(&second, &first)), (None, None));
        let [old, new] = [&first, &second].map(|lineage| lineage.current().expect("has begun"));
        assert!(second.includes(&new) && !second.includes(&old) && old.age() < new.age());
        assert!(fault(&first, &second).is_some() && fault(&reset, &second).is_some());
    }

    #[test]
    fn a_witness_may_have_missed_any_number_of_starts() {
        let seen = after(&Lineage::default(), [1]);
        let own = after(&seen, 2..200);
        assert_eq!((own.runs.len(), fault(&own, &seen)), (RUNS_MAX, None));
    }

    #[test]
    fn the_fixtures_of_incarnations_are_read() {
        let lines = include_str!("../../formats/stored.txt");
        let lineage = codec::fixtures::<Lineage>(lines).expect("reads");
        assert_eq!(lineage[0].current(), codec::fixtures::<Incarnation>(lines).expect("reads").pop());
    }
}
