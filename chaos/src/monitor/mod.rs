//! Monitors the writes to all nodes' disks and checks invariants: Raft's own, equal states at equal positions, and
//! append-only logs. Checks run on each write, so a violation is found in the millisecond in which it happens.

mod audit_index;
mod feed;
mod members;
mod mirrors;
mod purges;
mod rules;
mod seen;

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use model::base::codec;
use model::base::ids::{GroupId, RecordId};
use model::base::time::UnixMillis;
use model::keys::data_key::DataKey;
use model::keys::root_register::RootRegister;
use raft::storage::memory::Which;
use raft::storage::{Batch, Op, Reader, keys};
use raft::{Position, StoredEntry, StoredPayload, StoredVote};

use crate::event;
use crate::host::HeldCopy;
use crate::trace::Trace;
pub use purges::SeenPurge;
pub use seen::{Decided, Leader, Positions, Seen, SeenOverride, SeenPrivileges, SeenVersion};
use seen::{Replica, Voters};

/// A violation of one of the guarantees that the oracles check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// The oracle that found it.
    pub promise: &'static str,
    /// Simulated milliseconds.
    pub at_ms: u64,
    pub what: String,
}

/// The invariant monitor of all disks; clones share it.
#[derive(Clone)]
pub struct Monitor {
    inner: Arc<Mutex<Seen>>,
    trace: Trace,
    /// Whether disk writes are checked. The checks assume that each group's log never diverges, which does not hold in
    /// some simulated worlds.
    is_monitoring: bool,
}

/// The allowance for drift between two nodes' clocks.
pub const CLOCKS_DIFFER_MS: u64 = 10;

fn hash_of(parts: [&[u8]; 2]) -> u64 {
    // The keys are fixed, so the hash is the same in every process.
    let mut hasher = DefaultHasher::new();
    for part in parts {
        hasher.write_usize(part.len());
        hasher.write(part);
    }
    hasher.finish()
}

/// Whether a row is local to a replica: the progress of its search index, or its pending compactions.
fn is_local(key: &[u8]) -> bool {
    use model::storage::tables::{UNSCRUBBED, WATCH_HEAD};
    [keys::FEED, keys::FEED_TRIMMED, WATCH_HEAD.tag, UNSCRUBBED.tag].iter().any(|tag| key.starts_with(tag))
}

impl Monitor {
    /// Creates a monitor with no observations.
    pub fn new(trace: Trace) -> Self {
        Self { inner: Arc::default(), trace, is_monitoring: true }
    }

    /// Creates one that ignores disk writes.
    pub fn without_monitors(trace: Trace) -> Self {
        Self { is_monitoring: false, ..Self::new(trace) }
    }

    /// Locks the observations.
    pub fn seen(&self) -> MutexGuard<'_, Seen> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Moves all observations into a new monitor. The disks keep reporting to this one.
    pub fn split_off(&self) -> Self {
        let mut seen = self.seen();
        let taken = std::mem::take(&mut *seen);
        // The damage is still on the disks.
        (seen.rotted, seen.rebuilt) = (taken.rotted.clone(), taken.rebuilt.clone());
        Self { inner: Arc::new(Mutex::new(taken)), ..self.clone() }
    }

    /// Records a violation.
    pub fn violated(&self, promise: &'static str, what: String) {
        event!(self.trace, "violated {promise} {what}");
        self.seen().violated(promise, self.trace.now_ms(), what);
    }

    /// Observes a batch written to a log.
    pub fn log_written(&self, node: u64, batch: &Batch) {
        if !self.is_monitoring {
            return;
        }
        let now = self.trace.now_ms();
        let mut seen = self.seen();
        for op in batch {
            match op {
                Op::Put(key, value) if key.first() == Some(&0x01) => {
                    let (Some(group), Ok(entry)) = (group_of(key), codec::decode::<StoredEntry>(value)) else {
                        seen.violated("Raft", now, format!("node {node} writes an entry that cannot be decoded"));
                        continue;
                    };
                    let digest = hash_of([key, value]);
                    event!(self.trace, "entry {node} {group} {} {} {digest:x}", entry.id.term, entry.id.index);
                    seen.entry(node, group, &entry, digest, now);
                    seen.decision(group, &entry);
                    if let StoredPayload::Members(members) = &entry.payload {
                        self.trace.mark(if members.voters.len() > 1 { "joint membership" } else { "membership" });
                    }
                }
                Op::Put(key, value) if key.first() == Some(&0x02) => {
                    if let (Some(group), Ok(vote)) = (group_of(key), codec::decode::<StoredVote>(value)) {
                        event!(self.trace, "vote {node} {group} {} {} {}", vote.term, vote.node, vote.committed);
                        seen.written_votes.entry(node).or_default().push((group, vote));
                    }
                }
                Op::DeleteRange(from, _) if from.first() == Some(&0x01) => {
                    event!(self.trace, "cut {node} {}", keys::entry_index(from).unwrap_or(0));
                }
                _ => {}
            }
        }
    }

    /// Observes the start of a log sync. Returns the votes that will be durable when the sync ends.
    pub fn sync_begins(&self, node: u64) -> Vec<(GroupId, StoredVote)> {
        self.seen().written_votes.remove(&node).unwrap_or_default()
    }

    /// Observes the end of a log sync.
    pub fn synced(&self, node: u64, durable_votes: Vec<(GroupId, StoredVote)>) {
        event!(self.trace, "synced {node}");
        let now = self.trace.now_ms();
        let mut seen = self.seen();
        for (group, vote) in durable_votes {
            let before = seen.votes.insert((node, group), vote);
            if let Some(before) = before
                && (vote.term, vote.node, vote.committed) < (before.term, before.node, before.committed)
            {
                // A founder with an emptied disk votes for itself before it can know of the loss. That vote reaches no
                // other node.
                if seen.replaced.contains(&node) && vote.node == node && !vote.committed {
                    seen.votes.insert((node, group), before);
                    continue;
                }
                let what = format!("node {node} voted {before:?} in {group}, and then {vote:?}");
                seen.violated("Raft", now, what);
            }
        }
    }

    /// Checks a replica's claim that it has everything committed longer ago than its reported age.
    pub fn check_staleness(&self, node: u64, copy: &HeldCopy) {
        if !self.is_monitoring {
            return;
        }
        let now = self.trace.now_ms();
        let mut seen = self.seen();
        let age = copy.age.as_millis() as u64;
        let before = now.saturating_sub(age + CLOCKS_DIFFER_MS);
        if let Some((at, index)) = seen.applied_before(copy.group, before).filter(|(_, index)| *index > copy.applied) {
            let what = format!(
                "node {node} says that its copy of {} is {age} ms old; it is at {}, and {index} was committed {} ms ago",
                copy.group,
                copy.applied,
                now - at
            );
            seen.violated("Dated", now, what);
        }
    }

    /// Observes a crash, which loses the node's unsynced writes.
    pub fn lost(&self, node: u64) {
        let mut seen = self.seen();
        seen.written_votes.remove(&node);
        seen.watch_sets.iter_mut().for_each(|sets| sets.forget(node));
        seen.replicas.retain(|(of, _), _| *of != node);
    }

    /// A node's disk was emptied or rolled back. The monitor keeps its earlier votes, to check later ones against them.
    pub fn replaced(&self, node: u64) {
        self.seen().replaced.insert(node);
    }

    /// Notes injected damage.
    pub fn rotted(&self, node: u64, which: Which, key: &[u8]) {
        event!(self.trace, "rot {node} {which:?} {:02x?}", &key[..key.len().min(4)]);
        let mut seen = self.seen();
        seen.rotted.insert((node, which));
        if let Which::State(group) = which
            && let Some(replica) = seen.replicas.get_mut(&(node, group))
        {
            replica.digest = None;
        }
    }

    /// A node replaces a store by an empty one. What it builds there is compared like any other copy.
    pub fn set_aside(&self, node: u64, group: GroupId, part: raft::storage::Part) {
        event!(self.trace, "set aside {node} {group} {part:?}");
        let mut seen = self.seen();
        let was_rotted = seen.rotted.remove(&(node, Which::State(group)));
        // A node that has set a store aside before is excused, since a crash makes it repeat the step.
        if self.is_monitoring && !was_rotted && !seen.rebuilt.contains(&node) {
            let what = format!("node {node} set its undamaged {} of {group} aside", part.name());
            seen.violated("Running", self.trace.now_ms(), what);
        }
        seen.rebuilt.insert(node);
        seen.members.remove(&(node, group));
        seen.watch_sets.iter_mut().for_each(|sets| sets.forget(node));
    }

    /// A node opens the state of a group.
    pub fn opened(&self, node: u64, group: GroupId, state: &dyn Reader) {
        if !self.is_monitoring {
            return;
        }
        let mut seen = self.seen();
        let damaged = seen.rotted.contains(&(node, Which::State(group)));
        seen.replicas.insert((node, group), measure(state, damaged));
    }

    /// A snapshot has replaced a state.
    pub fn installed(&self, node: u64, group: GroupId, state: &dyn Reader) {
        if !self.is_monitoring {
            return;
        }
        let replica = measure(state, false);
        event!(self.trace, "installed {node} {group} {}", replica.applied);
        self.trace.mark("snapshot installed");
        let now = self.trace.now_ms();
        let mut seen = self.seen();
        seen.watch_sets.iter_mut().for_each(|sets| sets.forget(node));
        if let Some((at, voters)) = members_of(state) {
            seen.members.entry((node, group)).or_default().insert(at, voters);
        }
        seen.rotted.remove(&(node, Which::State(group)));
        seen.at(node, group, &replica, now);
        seen.replicas.insert((node, group), replica);
    }

    /// A snapshot was taken.
    pub fn checkpointed(&self, node: u64, group: GroupId) {
        event!(self.trace, "checkpoint {node} {group}");
        self.trace.mark("snapshot taken");
    }

    /// Observes a batch written to a state.
    pub fn state_written(&self, node: u64, group: GroupId, batch: &Batch, state: &dyn Reader) {
        if !self.is_monitoring {
            return;
        }
        let now = self.trace.now_ms();
        let mut seen = self.seen();
        if matches!(&batch[..], [Op::DeleteRange(from, to)] if *from == [0] && *to == [0xff]) {
            // The replica may start again from the first entry. Its vote stays.
            event!(self.trace, "deleted {node} {group}");
            self.trace.mark("a replica was deleted");
            seen.members.remove(&(node, group));
            seen.replicas.insert((node, group), Replica { digest: Some(0), ..Replica::default() });
            return;
        }
        if let Some(archive) = seen.archive.as_ref().filter(|_| matches!(group, GroupId::Audit(_)))
            && let Err(what) = archive.check_batch(group, batch, state)
        {
            seen.violated(crate::topics::archive::PROMISE, now, format!("{group} on node {node} {what}"));
        }
        if let Some(leaf) = audit_index::lost_leaf(batch, state) {
            seen.violated(
                "AppendOnlyAudit",
                now,
                format!("{group} on node {node}: the index does not find leaf {leaf}"),
            );
        }
        let mut replica = seen.replicas.get(&(node, group)).cloned().unwrap_or_default();
        let mut moved = false;
        let reported = feed::Reported::of(batch, state);
        if reported.has_list {
            self.trace.mark("one row for several lookouts");
        }
        seen.adopted(group, batch);
        let mut other_keys = Vec::new();
        // Within a batch, later changes see the results of earlier ones.
        let mut fresh: BTreeMap<&[u8], Option<&[u8]>> = BTreeMap::new();
        for op in batch {
            let (key, value): (&[u8], Option<&[u8]>) = match op {
                Op::Put(key, value) => (key, Some(value)),
                Op::Delete(key) => (key, None),
                Op::DeleteRange(from, to) => {
                    if !is_local(from) {
                        // This is rare, so the deleted rows are subtracted one by one.
                        let mut gone = 0u64;
                        drop(state.scan(from, to, &mut |key, value| {
                            gone = gone.wrapping_add(hash_of([key, value]));
                            true
                        }));
                        replica.digest = replica.digest.map(|digest| digest.wrapping_sub(gone));
                    }
                    continue;
                }
            };
            if is_local(key) {
                continue;
            }
            if let Some(digest) = replica.digest {
                let before = match fresh.get(key) {
                    Some(before) => before.map(<[u8]>::to_vec),
                    None => state.get(key).ok().flatten(),
                };
                let old_hash = before.map_or(0, |before| hash_of([key, &before]));
                let new_hash = value.map_or(0, |value| hash_of([key, value]));
                replica.digest = Some(digest.wrapping_sub(old_hash).wrapping_add(new_hash));
            }
            fresh.insert(key, value);
            let Some(value) = value else { continue };
            seen.removal(group, key, value, now);
            match key.first() {
                Some(0x10) => {
                    if let Ok(position) = codec::decode::<Position>(value) {
                        moved = true;
                        replica.applied = position.applied.map_or(0, |id| id.index);
                        let lead = position.applied.map_or((0, 0), |id| (id.term, id.node));
                        seen.note_applied(node, group, replica.applied, lead, now);
                        if position.time < replica.time {
                            let what = format!("{group} on node {node}: log time ran back to {}", position.time);
                            seen.violated("Time", now, what);
                        }
                        replica.time = position.time;
                    }
                }
                Some(0x11 | 0x12) => other_keys.extend(seen.version(group, value, &reported, now)),
                Some(0x40) => seen.leaf(node, group, key, value, now),
                Some(0x53) => seen.policies_of(node, value, now),
                Some(0x54) => {
                    if let Ok(key) = codec::decode::<DataKey>(value)
                        && seen.data_keys.get(&key.id).is_none_or(|known| known.wrapped.key <= key.wrapped.key)
                    {
                        seen.data_keys.insert(key.id, key);
                    }
                }
                Some(0x55) => {
                    let state = |register: &RootRegister| (register.in_force, register.oldest);
                    if let Ok(register) = codec::decode::<RootRegister>(value)
                        && state(&register) >= state(&seen.root_register)
                    {
                        seen.root_register = register;
                    }
                }
                Some(0x9b) => seen.note_stay_index(value, now),
                _ => seen.tombstone(group, key, now),
            }
        }
        // The position comes last in a batch.
        if replica.digest.is_some() {
            seen.privileges(group, batch, replica.applied, now);
        }
        for key in other_keys {
            if let Some(version) = seen.other_records.get_mut(&key).filter(|version| version.group == group) {
                version.index = version.index.min(replica.applied);
            }
        }
        for op in batch {
            if let Op::Put(key, value) = op
                && key.first() == Some(&0x19)
            {
                seen.note_override(group, value, replica.applied);
            }
        }
        if moved {
            event!(self.trace, "applied {node} {group} {} {:x}", replica.applied, replica.digest.unwrap_or(0));
            seen.at(node, group, &replica, now);
        }
        seen.replicas.insert((node, group), replica);
    }
}

/// The membership in a state, and the index of the entry that set it.
fn members_of(state: &dyn Reader) -> Option<(u64, Voters)> {
    let position = state.get(keys::APPLIED).ok().flatten()?;
    let position = codec::decode::<Position>(&position).ok()?;
    Some((position.members_at?.index, position.members?.voters))
}

fn measure(state: &dyn Reader, damaged: bool) -> Replica {
    let (mut digest, mut position) = (0u64, None);
    drop(state.scan(&[0], &[0xff], &mut |key, value| {
        if !is_local(key) {
            digest = digest.wrapping_add(hash_of([key, value]));
        }
        if key == keys::APPLIED {
            position = codec::decode::<Position>(value).ok();
        }
        true
    }));
    let applied = position.as_ref().and_then(|position| position.applied).map_or(0, |id| id.index);
    let time = position.map_or(UnixMillis(0), |position| position.time);
    Replica { digest: (!damaged).then_some(digest), applied, time }
}

/// The group in the key of an entry or a vote.
pub(crate) fn group_of(key: &[u8]) -> Option<GroupId> {
    GroupId::from_number(u32::from_be_bytes(key.get(1..5)?.try_into().ok()?))
}

/// The record and version in a version's key.
pub(crate) fn version_key(key: &[u8]) -> Option<(RecordId, u64)> {
    let rest = key.get(5..)?;
    let (id, version) = (rest.get(..16)?.try_into().ok()?, rest.get(16..24)?.try_into().ok()?);
    Some((RecordId(id), u64::from_be_bytes(version)))
}
