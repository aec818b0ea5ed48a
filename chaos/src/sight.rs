//! What passes through the disks of all nodes, and what must always hold of it: Raft's own invariants, equal states at equal
//! positions, logs that only grow. Kept as it happens, so that a violation is found at the millisecond in which it happens.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hasher};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use model::audit::leaf::StoredLeaf;
use model::audit::merkle::Hash;
use model::codec;
use model::data_key::DataKey;
use model::envelope::{Caller, Decision, Envelope};
use model::feed::Change;
use model::ids::{GroupId, OverrideId, RecordId, SlotId};
use model::overrides::StoredOverride;
use model::policy::Policies;
use model::record::{RecordKind, StoredRecord};
use model::root_register::RootRegister;
use model::scale::Held;
use model::slot_move::Claim;
use model::time::UnixMillis;
use raft::storage::memory::Which;
use raft::storage::{Batch, Op, Reader, keys};
use raft::{Position, StoredEntry, StoredPayload, StoredVote};

use crate::event;
use crate::host::HeldCopy;
use crate::trace::Trace;

/// A promise that was broken.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// The oracle that found it.
    pub promise: &'static str,
    /// Simulated milliseconds.
    pub at_ms: u64,
    pub what: String,
}

/// What all disks have shown; clones share it.
#[derive(Clone)]
pub struct Sight {
    inner: Arc<Mutex<Seen>>,
    trace: Trace,
}

/// A version of a record, and the log entry that made it.
#[derive(Debug, Clone)]
pub struct SeenVersion {
    pub group: GroupId,
    pub index: u64,
    /// The ownership of its slot in which it was made.
    pub epoch: u64,
    pub record: StoredRecord,
}

/// A state of an override, and the end of the shortest batch that held the log entry which made it: no replica that has
/// applied less has it, and every one that has applied so much does.
#[derive(Debug, Clone)]
pub struct SeenOverride {
    pub group: GroupId,
    pub index: u64,
    /// The ownership of its slot in which it was made.
    pub epoch: u64,
    pub stored: StoredOverride,
}

/// By group, up to which entry something stands on it.
pub type Positions = BTreeMap<GroupId, u64>;

/// The rows of people and powers that a batch put into the directory, or took from it.
#[derive(Debug, Clone)]
pub struct SeenPowers {
    /// The end of the batch, and when some replica had first applied it.
    pub index: u64,
    pub at_ms: u64,
    pub rows: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

/// The decision that an entry of the log carries, with its caller, and when it was proposed.
pub type Decided = (Caller, Decision, UnixMillis);

/// What tells one lead from another: openraft orders them by term, then node, and a later one of the same term takes the place
/// of an earlier one.
pub type Leader = (u64, u64);

/// The tags of rows of people and powers, and that of floors among them.
const PEOPLE: std::ops::RangeInclusive<u8> = 0x60..=0x7f;
const FLOORS: u8 = 0x68;
/// What was shown to whom, which nobody's powers depend on.
const SHOWN: u8 = 0x78;

/// Clocks of two nodes tick a little differently.
pub const CLOCKS_DIFFER_MS: u64 = 10;

/// Who votes: one set, or two while they change.
type Voters = Vec<BTreeSet<u64>>;

/// A replica's state.
#[derive(Default, Clone)]
struct Replica {
    /// Sum of the hashes of all its rows; none where a bit of it was turned over.
    digest: Option<u64>,
    applied: u64,
    time: UnixMillis,
}

/// All that was seen.
#[derive(Default)]
pub struct Seen {
    pub violations: Vec<Violation>,
    /// Every version of every lookout, by the replica that applied it first.
    pub versions: BTreeMap<(RecordId, u64), SeenVersion>,
    /// Every version of every other record. No search is fed with them, so their index is the end of the shortest batch
    /// that held the log entry which made it.
    pub beside: BTreeMap<(RecordId, u64), SeenVersion>,
    /// All these versions as they stand now, or stood last: under another key, and else as they were.
    pub stored: BTreeMap<(RecordId, u64), StoredRecord>,
    /// The keys of data, by id, as the newest root key wraps them.
    pub data_keys: BTreeMap<u32, DataKey>,
    /// What the directory last said of root keys.
    pub root_register: RootRegister,
    /// Every state of every override, by its version: as recorded, and when ended.
    pub overrides: BTreeMap<(OverrideId, u64), SeenOverride>,
    /// By slot and ownership after the first, the group that adopted it, and the end of the shortest batch that held that entry.
    pub adoptions: BTreeMap<(SlotId, u64), (GroupId, u64)>,
    /// Every leaf of every audit group.
    pub leaves: BTreeMap<(GroupId, u64), StoredLeaf>,
    /// By leaf hash, where it stands and when some replica had first applied it.
    pub leaf_at: BTreeMap<Hash, (u64, u64)>,
    /// By version, the matching policies.
    pub policies: BTreeMap<u64, Policies>,
    /// People and powers, as the replica had them that was first to apply so much.
    pub powers: Vec<SeenPowers>,
    /// By group and its key, when a floor had become how high: the end of the shortest batch that held the entry which raised it.
    pub floors: BTreeMap<(GroupId, Vec<u8>), BTreeMap<u64, u64>>,
    /// By position and lead, what an entry was decided on.
    pub decisions: BTreeMap<(GroupId, u64, Leader), Decided>,
    /// Who led a group, by term and node, and the first entry of each.
    pub leaders: BTreeMap<(GroupId, Leader), u64>,
    /// The highest entry of a group that was applied anywhere.
    pub committed: BTreeMap<GroupId, u64>,
    /// By group, when the highest entry that was applied anywhere became so high.
    progress: BTreeMap<GroupId, Vec<(u64, u64)>>,
    /// When a group's replicas first had applied up to an entry (ends of batches).
    pub applied_at: BTreeMap<(GroupId, u64), u64>,
    pub snapshots_taken: u64,
    pub snapshots_installed: u64,
    /// By position and lead, the digest of the entry.
    entries: BTreeMap<(GroupId, u64, Leader), u64>,
    /// By position, the lead whose entry was applied.
    applied: BTreeMap<(GroupId, u64), Leader>,
    digests: BTreeMap<(GroupId, u64), (u64, u64)>,
    replicas: BTreeMap<(u64, GroupId), Replica>,
    votes: BTreeMap<(u64, GroupId), StoredVote>,
    /// By replica and position, what its log says of who votes.
    members: BTreeMap<(u64, GroupId), BTreeMap<u64, Voters>>,
    written_votes: BTreeMap<u64, Vec<(GroupId, StoredVote)>>,
    rotted: BTreeSet<(u64, Which)>,
}

impl Seen {
    fn violated(&mut self, promise: &'static str, at_ms: u64, what: String) {
        // The first ones tell the story; what follows from them only buries it.
        if self.violations.len() < 20 {
            self.violations.push(Violation { promise, at_ms, what });
        }
    }

    /// Whether something that a node stores was damaged.
    pub fn rotted(&self, node: u64) -> bool {
        self.rotted.iter().any(|(of, _)| *of == node)
    }

    /// Whether a node's state of a group was damaged, and not replaced since.
    pub fn damaged(&self, node: u64, group: GroupId) -> bool {
        self.rotted.contains(&(node, Which::State(group)))
    }

    /// What the entry was decided on that was applied at a position.
    pub fn decided(&self, group: GroupId, index: u64) -> Option<&Decided> {
        let lead = self.applied.get(&(group, index))?;
        self.decisions.get(&(group, index, *lead))
    }

    /// The highest entry of a group that any replica had applied before a time, and since when: it was committed, told
    /// to anybody or not.
    pub fn applied_before(&self, group: GroupId, at_ms: u64) -> Option<(u64, u64)> {
        let progress = self.progress.get(&group).map(Vec::as_slice).unwrap_or_default();
        progress[..progress.partition_point(|(at, _)| *at < at_ms)].last().copied()
    }

    /// When some replica had first applied so much of a group.
    pub fn applied_first(&self, group: GroupId, index: u64) -> Option<u64> {
        let progress = self.progress.get(&group).map(Vec::as_slice).unwrap_or_default();
        progress.get(progress.partition_point(|(_, applied)| *applied < index)).map(|(at, _)| *at)
    }

    /// The ownerships of a slot after its first, the newest first, each with its group and position.
    pub fn adoptions_of(&self, slot: SlotId) -> impl Iterator<Item = (u64, GroupId, u64)> {
        self.adoptions.range((slot, 0)..=(slot, u64::MAX)).rev().map(|((_, epoch), (group, at))| (*epoch, *group, *at))
    }

    /// Whether these positions stand on what an entry made of a record, in some ownership of its slot: the group that has the newest ownership
    /// among them has applied it, or was given it with the slot.
    pub fn stands_on(&self, positions: &Positions, id: RecordId, (group, index, epoch): (GroupId, u64, u64)) -> bool {
        let has = |group, index| positions.get(&group).is_some_and(|applied| *applied >= index);
        let newest =
            self.adoptions_of(id.slot()).find(|(_, group, at)| has(*group, *at)).map_or(1, |(epoch, ..)| epoch);
        epoch < newest || (epoch == newest && has(group, index))
    }

    /// The same of a version.
    pub fn has(&self, positions: &Positions, version: &SeenVersion) -> bool {
        self.stands_on(positions, version.record.header.id, (version.group, version.index, version.epoch))
    }

    /// The same of a state of an override.
    pub fn has_override(&self, positions: &Positions, state: &SeenOverride) -> bool {
        self.stands_on(positions, state.stored.header.lookout, (state.group, state.index, state.epoch))
    }

    /// The group that must have a version at the end, and from which of its entries on.
    pub fn home(&self, version: &SeenVersion) -> (GroupId, u64) {
        let newest = self.adoptions_of(version.record.header.id.slot()).next();
        let later = newest.filter(|(epoch, ..)| *epoch > version.epoch);
        later.map_or((version.group, version.index), |(_, group, at)| (group, at))
    }

    /// The ownership in which a group changes a record now.
    fn epoch(&self, group: GroupId, id: RecordId) -> u64 {
        self.adoptions_of(id.slot()).find(|(_, owner, _)| *owner == group).map_or(1, |(epoch, ..)| epoch)
    }

    /// A version of a record of any kind.
    pub fn version_of(&self, id: RecordId, version: u64) -> Option<&SeenVersion> {
        self.versions.get(&(id, version)).or_else(|| self.beside.get(&(id, version)))
    }

    /// How far a replica has applied its log, and the digest of its state there.
    pub fn replica(&self, node: u64, group: GroupId) -> Option<(u64, Option<u64>)> {
        self.replicas.get(&(node, group)).map(|replica| (replica.applied, replica.digest))
    }
}

fn hash_of(parts: [&[u8]; 2]) -> u64 {
    // With fixed keys, and so the same in every process.
    let mut hasher = DefaultHasher::new();
    for part in parts {
        hasher.write_usize(part.len());
        hasher.write(part);
    }
    hasher.finish()
}

/// Rows that are a replica's own: how far its search index has come.
fn is_local(key: &[u8]) -> bool {
    key.starts_with(keys::FEED) || key.starts_with(keys::FEED_TRIMMED)
}

impl Sight {
    /// Nothing seen yet.
    pub fn new(trace: Trace) -> Self {
        Self { inner: Arc::default(), trace }
    }

    /// What was seen.
    pub fn seen(&self) -> MutexGuard<'_, Seen> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A promise was broken.
    pub fn violated(&self, promise: &'static str, what: String) {
        event!(self.trace, "violated {promise} {what}");
        self.seen().violated(promise, self.trace.now_ms(), what);
    }

    /// A batch goes into a log.
    pub fn log_written(&self, node: u64, batch: &Batch) {
        let now = self.trace.now_ms();
        let mut seen = self.seen();
        for op in batch {
            match op {
                Op::Put(key, value) if key.first() == Some(&0x01) => {
                    let (Some(group), Ok(entry)) = (group_of(key), codec::decode::<StoredEntry>(value)) else {
                        seen.violated("Raft", now, format!("node {node} writes an entry that does not read"));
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

    /// A sync of a log begins; what was written by now is safe when it ends.
    pub fn sync_begins(&self, node: u64) -> Vec<(GroupId, StoredVote)> {
        self.seen().written_votes.remove(&node).unwrap_or_default()
    }

    /// It has ended.
    pub fn synced(&self, node: u64, safe: Vec<(GroupId, StoredVote)>) {
        event!(self.trace, "synced {node}");
        let now = self.trace.now_ms();
        let mut seen = self.seen();
        for (group, vote) in safe {
            let before = seen.votes.insert((node, group), vote);
            if let Some(before) = before
                && (vote.term, vote.node, vote.committed) < (before.term, before.node, before.committed)
            {
                let what = format!("node {node} voted {before:?} in {group}, and then {vote:?}");
                seen.violated("Raft", now, what);
            }
        }
    }

    /// A replica says that its copy lacks nothing that was committed before so much time.
    pub fn dated(&self, node: u64, copy: &HeldCopy) {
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

    /// A node is gone, with what it had not synced.
    pub fn lost(&self, node: u64) {
        let mut seen = self.seen();
        seen.written_votes.remove(&node);
        seen.replicas.retain(|(of, _), _| *of != node);
    }

    /// Something stored was damaged on purpose.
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

    /// A node opens the state of a group.
    pub fn opened(&self, node: u64, group: GroupId, state: &dyn Reader) {
        let mut seen = self.seen();
        let damaged = seen.rotted.contains(&(node, Which::State(group)));
        seen.replicas.insert((node, group), measure(state, damaged));
    }

    /// A snapshot has replaced a state.
    pub fn installed(&self, node: u64, group: GroupId, state: &dyn Reader) {
        let replica = measure(state, false);
        event!(self.trace, "installed {node} {group} {}", replica.applied);
        self.trace.mark("snapshot installed");
        let now = self.trace.now_ms();
        let mut seen = self.seen();
        seen.snapshots_installed += 1;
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
        self.seen().snapshots_taken += 1;
    }

    /// A batch goes into a state.
    pub fn state_written(&self, node: u64, group: GroupId, batch: &Batch, state: &dyn Reader) {
        let now = self.trace.now_ms();
        let mut seen = self.seen();
        let mut replica = seen.replicas.get(&(node, group)).cloned().unwrap_or_default();
        let mut moved = false;
        let mut indexes: BTreeMap<(RecordId, u64), u64> = BTreeMap::new();
        for op in batch {
            let Op::Put(key, value) = op else { continue };
            if key.starts_with(keys::FEED)
                && let (Some(index), Ok(change)) = (feed_index(key), codec::decode::<Change>(value))
            {
                indexes.insert((change.id, change.version), index);
            }
        }
        seen.adopted(group, batch);
        let mut beside = Vec::new();
        // Within a batch later changes meet what earlier ones left.
        let mut fresh: BTreeMap<&[u8], Option<&[u8]>> = BTreeMap::new();
        for op in batch {
            let (key, value): (&[u8], Option<&[u8]>) = match op {
                Op::Put(key, value) => (key, Some(value)),
                Op::Delete(key) => (key, None),
                Op::DeleteRange(from, to) => {
                    if !is_local(from) {
                        // Rare; whatever it takes away is subtracted row by row.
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
                let less = before.map_or(0, |before| hash_of([key, &before]));
                let more = value.map_or(0, |value| hash_of([key, value]));
                replica.digest = Some(digest.wrapping_sub(less).wrapping_add(more));
            }
            fresh.insert(key, value);
            let Some(value) = value else { continue };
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
                Some(0x12) => beside.extend(seen.version(group, key, value, &indexes)),
                Some(0x40) => seen.leaf(node, group, key, value, now),
                Some(0x53) => seen.policies_of(node, value, now),
                Some(0x54) => {
                    if let Ok(key) = codec::decode::<DataKey>(value)
                        && seen.data_keys.get(&key.id).is_none_or(|there| there.wrapped.key <= key.wrapped.key)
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
                _ => {}
            }
        }
        // The position comes last in a batch.
        if replica.digest.is_some() {
            seen.powers(group, batch, replica.applied, now);
        }
        for key in beside {
            if let Some(version) = seen.beside.get_mut(&key).filter(|version| version.group == group) {
                version.index = version.index.min(replica.applied);
            }
        }
        for op in batch {
            if let Op::Put(key, value) = op
                && key.first() == Some(&0x19)
            {
                seen.override_(group, value, replica.applied);
            }
        }
        if moved {
            event!(self.trace, "applied {node} {group} {} {:x}", replica.applied, replica.digest.unwrap_or(0));
            seen.at(node, group, &replica, now);
        }
        seen.replicas.insert((node, group), replica);
    }
}

/// The members that a state knows, and the entry that made them so.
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

impl Seen {
    fn entry(&mut self, node: u64, group: GroupId, entry: &StoredEntry, digest: u64, now: u64) {
        let (index, lead) = (entry.id.index, (entry.id.term, entry.id.node));
        let first = *self.entries.entry((group, index, lead)).or_insert(digest);
        if first != digest {
            self.violated(
                "Raft",
                now,
                format!("{group}: two different entries at {index} of {lead:?}, one on node {node}"),
            );
        }
        let members = self.members.entry((node, group)).or_default();
        members.split_off(&index);
        if let StoredPayload::Members(set) = &entry.payload {
            members.insert(index, set.voters.clone());
        }
        if let std::collections::btree_map::Entry::Vacant(fresh) = self.leaders.entry((group, lead)) {
            fresh.insert(index);
            self.led_by_a_quorum(node, group, index, lead, now);
            // What an earlier lead committed every later one has; a later one may go on while this one has not noticed.
            let from = (group, index.max(1));
            let lacks = self.applied.range(from..=(group, u64::MAX)).find(|(_, committed)| **committed < lead);
            if let Some(((_, at), committed)) = lacks {
                let what = format!(
                    "{group}: {lead:?} leads with a log that ends before {index}; {at} of {committed:?} was committed"
                );
                self.violated("Raft", now, what);
            }
        }
        if let Some(applied) = self.applied.get(&(group, index))
            && *applied < lead
        {
            let what =
                format!("{group}: entry {index} of {applied:?} was committed, node {node} writes one of {lead:?}");
            self.violated("Raft", now, what);
        }
    }

    /// Whoever leads was given durable votes by a quorum: what a voter forgets it may give again.
    fn led_by_a_quorum(&mut self, node: u64, group: GroupId, index: u64, lead: Leader, now: u64) {
        // The first entry of all is nobody's lead; and who follows wrote it later than the leader.
        let Some(members) = self.members.get(&(node, group)).filter(|_| lead.0 > 0 && lead.1 == node) else { return };
        let Some((_, sets)) = members.range(..index).next_back() else { return };
        for voters in sets {
            let gave =
                |voter: &&u64| self.votes.get(&(**voter, group)).is_some_and(|vote| (vote.term, vote.node) >= lead);
            let given: Vec<u64> = voters.iter().filter(gave).copied().collect();
            if given.len() * 2 <= voters.len() {
                let what = format!("{group}: {lead:?} leads, and of {voters:?} only {given:?} have it on disk");
                self.violated("Raft", now, what);
                return;
            }
        }
    }

    fn note_applied(&mut self, node: u64, group: GroupId, index: u64, lead: Leader, now: u64) {
        let known = *self.applied.entry((group, index)).or_insert(lead);
        if known != lead {
            let what = format!("{group}: node {node} applied entry {index} of {lead:?}, another one that of {known:?}");
            self.violated("Raft", now, what);
        }
        let committed = self.committed.entry(group).or_default();
        if index > *committed {
            *committed = index;
            self.progress.entry(group).or_default().push((now, index));
        }
        self.applied_at.entry((group, index)).or_insert(now);
    }

    /// A replica stands at a position; whoever stood there before must have had the same state.
    fn at(&mut self, node: u64, group: GroupId, replica: &Replica, now: u64) {
        let Some(digest) = replica.digest else { return };
        let (known, by) = *self.digests.entry((group, replica.applied)).or_insert((digest, node));
        if known != digest {
            let what = format!("{group} at entry {}: nodes {by} and {node} have different states", replica.applied);
            self.violated("SameState", now, what);
        }
    }

    /// Takes a version of a record; returns its key if it is of another kind than a lookout, and so without an index
    /// yet.
    fn version(
        &mut self,
        group: GroupId,
        key: &[u8],
        value: &[u8],
        indexes: &BTreeMap<(RecordId, u64), u64>,
    ) -> Option<(RecordId, u64)> {
        let (key, record) = (version_key(key)?, codec::decode::<StoredRecord>(value).ok()?);
        self.stored.insert(key, record.clone());
        let epoch = self.epoch(group, key.0);
        if record.header.kind != RecordKind::Lookout {
            self.beside.entry(key).or_insert(SeenVersion { group, index: u64::MAX, epoch, record });
            return Some(key);
        }
        if let (false, Some(index)) = (self.versions.contains_key(&key), indexes.get(&key)) {
            self.versions.insert(key, SeenVersion { group, index: *index, epoch, record });
        }
        None
    }

    fn decision(&mut self, group: GroupId, entry: &StoredEntry) {
        let StoredPayload::Command(bytes) = &entry.payload else { return };
        let key = (group, entry.id.index, (entry.id.term, entry.id.node));
        if !group.is_records() || self.decisions.contains_key(&key) {
            return;
        }
        if let Ok(Envelope { caller: Some(caller), decision: Some(decision), time, .. }) = codec::decode(bytes) {
            self.decisions.insert(key, (caller, decision, time));
        }
    }

    /// What a batch says of people, powers and floors.
    fn powers(&mut self, group: GroupId, batch: &Batch, applied: u64, now: u64) {
        let told = |op: &Op| match op {
            Op::Put(key, value) => Some((key.clone(), Some(value.clone()))),
            Op::Delete(key) => Some((key.clone(), None)),
            Op::DeleteRange(..) => None,
        };
        let of_people = |(key, _): &(Vec<u8>, _)| key.first().is_some_and(|tag| PEOPLE.contains(tag) && *tag != SHOWN);
        let rows: Vec<_> = batch.iter().filter_map(told).filter(of_people).collect();
        for (key, value) in rows.iter().filter(|(key, _)| key.first() == Some(&FLOORS)) {
            let epoch = value.as_ref().and_then(|value| Some(u64::from_be_bytes(value.as_slice().try_into().ok()?)));
            if let Some(epoch) = epoch {
                let since = self.floors.entry((group, key.clone())).or_default().entry(epoch).or_insert(applied);
                *since = applied.min(*since);
            }
        }
        let news = self.powers.last().is_none_or(|last| last.index < applied);
        if group == GroupId::Directory && news && !rows.is_empty() {
            self.powers.push(SeenPowers { index: applied, at_ms: now, rows });
        }
    }

    fn policies_of(&mut self, node: u64, value: &[u8], now: u64) {
        let Ok(policies) = codec::decode::<Policies>(value) else { return };
        let known = self.policies.entry(policies.version).or_insert_with(|| policies.clone());
        if *known != policies {
            let what = format!("version {} of the policies is another one on node {node}", policies.version);
            self.violated("SameState", now, what);
        }
    }

    fn override_(&mut self, group: GroupId, value: &[u8], applied: u64) {
        let Ok(stored) = codec::decode::<StoredOverride>(value) else { return };
        let key = (stored.header.id, stored.header.version());
        let epoch = self.epoch(group, stored.header.lookout);
        let seen = self.overrides.entry(key).or_insert(SeenOverride { group, index: applied, epoch, stored });
        if seen.group == group {
            seen.index = seen.index.min(applied);
        }
    }

    /// Takes the slots that a batch makes a group the owner of; no two groups have the same ownership.
    fn adopted(&mut self, group: GroupId, batch: &Batch) {
        let rows =
            || batch.iter().filter_map(|op| if let Op::Put(key, value) = op { Some((key, value)) } else { None });
        for (key, value) in rows().filter(|(key, _)| key.starts_with(keys::HELD)) {
            let position = rows().find(|(key, _)| *key == keys::APPLIED);
            let applied = position.and_then(|(_, value)| codec::decode::<Position>(value).ok()?.applied);
            let (Some(slot), Some(applied), Ok(held)) = (keys::held_slot(key), applied, codec::decode::<Held>(value))
            else {
                continue;
            };
            if let Claim::Owns(epoch @ 2..) | Claim::Keeps(epoch @ 2..) = held.holding.claim() {
                let (owner, at) = self.adoptions.entry((slot, epoch)).or_insert((group, applied.index));
                *at = applied.index.min(*at);
                if *owner != group {
                    let what = format!("{owner} and {group} both have ownership {epoch} of slot {}", slot.0);
                    self.violated("Moved", 0, what);
                }
            }
        }
    }

    fn leaf(&mut self, node: u64, group: GroupId, key: &[u8], value: &[u8], now: u64) {
        let index = key.get(1..9).and_then(|bytes| bytes.try_into().ok()).map(u64::from_be_bytes);
        let (Some(index), Ok(leaf)) = (index, codec::decode::<StoredLeaf>(value)) else { return };
        match self.leaves.get(&(group, index)) {
            Some(known) if *known != leaf => {
                let what = format!("{group}: leaf {index} on node {node} is another one than it was");
                self.violated("AppendOnlyAudit", now, what);
            }
            Some(_) => {}
            None => {
                self.leaf_at.entry(leaf.hash()).or_insert((index, now));
                self.leaves.insert((group, index), leaf);
            }
        }
    }
}

/// The group in the key of an entry or a vote.
pub(crate) fn group_of(key: &[u8]) -> Option<GroupId> {
    GroupId::from_number(u32::from_be_bytes(key.get(1..5)?.try_into().ok()?))
}

fn feed_index(key: &[u8]) -> Option<u64> {
    Some(u64::from_be_bytes(key.get(1..9)?.try_into().ok()?))
}

/// The record and version in a version's key.
pub(crate) fn version_key(key: &[u8]) -> Option<(RecordId, u64)> {
    let rest = key.get(5..)?;
    let (id, version) = (rest.get(..16)?.try_into().ok()?, rest.get(16..24)?.try_into().ok()?);
    Some((RecordId(id), u64::from_be_bytes(version)))
}
