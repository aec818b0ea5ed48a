//! What the simulation observed on all nodes' disks, and the queries that the oracles (its correctness checks) run on
//! that.

use std::collections::{BTreeMap, BTreeSet};

use model::audit::leaf::StoredLeaf;
use model::audit::merkle::Hash;
use model::base::ids::{GroupId, OverrideId, RecordId, SlotId};
use model::base::time::UnixMillis;
use model::command::envelope::{Caller, Decision};
use model::keys::data_key::DataKey;
use model::keys::root_register::RootRegister;
use model::records::record::StoredRecord;
use model::screening::overrides::StoredOverride;
use model::screening::policy::Policies;
use raft::StoredVote;
use raft::storage::memory::Which;

use super::mirrors::WatchSets;
use super::{SeenPurge, Violation};

/// A version of a record, and the log entry that made it.
#[derive(Debug, Clone)]
pub struct SeenVersion {
    pub group: GroupId,
    pub index: u64,
    /// The ownership epoch of its slot when it was written.
    pub epoch: u64,
    pub record: StoredRecord,
}

/// A state of an override. Replicas apply log entries in batches, and only a batch's last index is observed, so `index`
/// is the lowest last index of any batch that contained the state's entry. A replica has the state exactly if it has
/// applied up to that index.
#[derive(Debug, Clone)]
pub struct SeenOverride {
    pub group: GroupId,
    pub index: u64,
    /// The ownership epoch of its slot when it was written.
    pub epoch: u64,
    pub stored: StoredOverride,
}

/// By group, the last log index that an answer or backup includes.
pub type Positions = BTreeMap<GroupId, u64>;

/// The account and privilege rows that a batch wrote to or deleted from the directory.
#[derive(Debug, Clone)]
pub struct SeenPrivileges {
    /// The end of the batch, and when some replica had first applied it.
    pub index: u64,
    pub at_ms: u64,
    pub rows: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

/// The decision that an entry of the log carries, with its caller, and when it was proposed.
pub type Decided = (Caller, Decision, UnixMillis);

/// Identifies a leadership. Openraft orders these by term and then node, and a later one in the same term supersedes an
/// earlier one.
pub type Leader = (u64, u64);

/// The voters: one set, or two during a membership change.
pub(super) type Voters = Vec<BTreeSet<u64>>;

/// A replica's state.
#[derive(Default, Clone)]
pub(super) struct Replica {
    /// The sum of the hashes of all its rows; None after an injected bit flip.
    pub(super) digest: Option<u64>,
    pub(super) applied: u64,
    pub(super) time: UnixMillis,
}

/// All observations.
#[derive(Default)]
pub struct Seen {
    pub violations: Vec<Violation>,
    /// Every version of every lookout, by the replica that applied it first.
    pub versions: BTreeMap<(RecordId, u64), SeenVersion>,
    /// Every version of every other record. These are not in the search feed, so their exact log index is unknown. The
    /// lowest last index of any applied batch that contained the entry is used instead.
    pub other_records: BTreeMap<(RecordId, u64), SeenVersion>,
    /// The latest stored form of each of these versions, which differs from the original only by re-encryption.
    pub stored: BTreeMap<(RecordId, u64), StoredRecord>,
    /// The records that were purged.
    pub purges: BTreeMap<RecordId, SeenPurge>,
    /// By slot, when a group first recorded that all its I-94s have the token for other spellings.
    pub stays_indexed: BTreeMap<SlotId, u64>,
    /// The data encryption keys by id, as wrapped by the newest root key.
    pub data_keys: BTreeMap<u32, DataKey>,
    /// The directory's latest register of root keys.
    pub root_register: RootRegister,
    /// Every state of every override, by its version: as recorded, and when ended.
    pub overrides: BTreeMap<(OverrideId, u64), SeenOverride>,
    /// By their ciphertext, the states of overrides that have not ended. An approval changes only the ciphertext, not
    /// the version.
    pub override_bodies: BTreeMap<(OverrideId, Vec<u8>), SeenOverride>,
    /// By slot and ownership epoch (from 2), the group that adopted the slot, and the lowest last index of any applied
    /// batch that contained the adoption.
    pub adoptions: BTreeMap<(SlotId, u64), (GroupId, u64)>,
    /// Every leaf of every audit group.
    pub leaves: BTreeMap<(GroupId, u64), StoredLeaf>,
    /// By leaf hash, its position and when a replica first applied it.
    pub leaf_at: BTreeMap<Hash, (u64, u64)>,
    /// By version, the matching policies.
    pub policies: BTreeMap<u64, Policies>,
    /// Account and privilege rows, from the first replica to apply each batch.
    pub privileges: Vec<SeenPrivileges>,
    /// By group and key, when a revocation floor reached each value: the lowest last index of any applied batch that
    /// raised it.
    pub floors: BTreeMap<(GroupId, Vec<u8>), BTreeMap<u64, u64>>,
    /// By position and leader, an entry's authorisation decision.
    pub decisions: BTreeMap<(GroupId, u64, Leader), Decided>,
    /// Each group's leaders, by term and node, with the first entry of each.
    pub leaders: BTreeMap<(GroupId, Leader), u64>,
    /// The highest entry of a group that was applied anywhere.
    pub committed: BTreeMap<GroupId, u64>,
    /// By group, when the highest index applied anywhere reached each value.
    pub(super) progress: BTreeMap<GroupId, Vec<(u64, u64)>>,
    /// When a group's replicas first had applied up to an entry (ends of batches).
    pub applied_at: BTreeMap<(GroupId, u64), u64>,
    /// By position and leader, the digest of the entry.
    pub(super) entries: BTreeMap<(GroupId, u64, Leader), u64>,
    /// By position and leader, the commands in the directory's log.
    pub(super) directory_log: BTreeMap<u64, BTreeMap<Leader, Vec<u8>>>,
    /// By position, the leader whose entry was applied.
    pub(super) applied: BTreeMap<(GroupId, u64), Leader>,
    pub(super) digests: BTreeMap<(GroupId, u64), (u64, u64)>,
    pub(super) replicas: BTreeMap<(u64, GroupId), Replica>,
    pub(super) votes: BTreeMap<(u64, GroupId), StoredVote>,
    /// By replica and position, the voters according to its log.
    pub(super) members: BTreeMap<(u64, GroupId), BTreeMap<u64, Voters>>,
    pub(super) written_votes: BTreeMap<u64, Vec<(GroupId, StoredVote)>>,
    pub(super) rotted: BTreeSet<(u64, Which)>,
    /// Nodes that have set a damaged store aside. Their backups may still have the damage.
    pub(super) rebuilt: BTreeSet<u64>,
    /// The nodes whose disks were emptied or rolled back, until they reset them for a readmission.
    pub replaced: BTreeSet<u64>,
    /// When the removal of a records group was first applied.
    pub removed: BTreeMap<GroupId, u64>,
    /// The data of removed groups that nodes still have at the end.
    pub leftovers: Vec<(u64, GroupId, &'static str)>,
    /// None in a world without an audit archive.
    pub archive: Option<crate::topics::archive::Archive>,
    /// None in a world without mirrors.
    pub(super) watch_sets: Option<WatchSets>,
}

impl Seen {
    pub(super) fn violated(&mut self, promise: &'static str, at_ms: u64, what: String) {
        // Keep only the first violations: their consequences would bury the cause.
        if self.violations.len() < 20 {
            self.violations.push(Violation { promise, at_ms, what });
        }
    }

    /// Whether something that a node stores was damaged.
    pub fn rotted(&self, node: u64) -> bool {
        self.rebuilt.contains(&node) || self.rotted.iter().any(|(of, _)| *of == node)
    }

    /// Whether a node's state of a group was damaged, and not replaced since.
    pub fn damaged(&self, node: u64, group: GroupId) -> bool {
        self.rotted.contains(&(node, Which::State(group)))
    }

    /// The authorisation decision of the entry applied at a position.
    pub fn decided(&self, group: GroupId, index: u64) -> Option<&Decided> {
        let lead = self.applied.get(&(group, index))?;
        self.decisions.get(&(group, index, *lead))
    }

    /// The position of the first applied directory entry that carries an event.
    pub fn directory_entry_of(&self, event: [u8; 16]) -> Option<u64> {
        self.directory_log.iter().find_map(|(index, written)| {
            // The leader is known only for the last entry of each applied batch. Anything that a later leader wrote at
            // this index was overwritten, so take the newest command up to that leader.
            let (_, lead) = self.applied.range((GroupId::Directory, *index)..=(GroupId::Directory, u64::MAX)).next()?;
            let (_, command) = written.range(..=lead).next_back()?;
            command.windows(event.len()).any(|bytes| bytes == event).then_some(*index)
        })
    }

    /// The highest entry of a group that any replica had applied before a time, and when. It was committed, whether or
    /// not it was acknowledged.
    pub fn applied_before(&self, group: GroupId, at_ms: u64) -> Option<(u64, u64)> {
        let progress = self.progress.get(&group).map(Vec::as_slice).unwrap_or_default();
        progress[..progress.partition_point(|(at, _)| *at < at_ms)].last().copied()
    }

    /// When a replica first applied a group's log up to `index`.
    pub fn applied_first(&self, group: GroupId, index: u64) -> Option<u64> {
        let progress = self.progress.get(&group).map(Vec::as_slice).unwrap_or_default();
        progress.get(progress.partition_point(|(_, applied)| *applied < index)).map(|(at, _)| *at)
    }

    /// Each adoption of a slot by a new owner, newest first: the ownership epoch, the group and the log index.
    pub fn adoptions_of(&self, slot: SlotId) -> impl Iterator<Item = (u64, GroupId, u64)> {
        self.adoptions.range((slot, 0)..=(slot, u64::MAX)).rev().map(|((_, epoch), (group, at))| (*epoch, *group, *at))
    }

    /// Whether these positions include an entry's change to a record, made in some ownership epoch of its slot. They do
    /// if the group with the newest epoch among them has applied the entry, or received the change with the slot.
    pub fn is_applied_at(&self, positions: &Positions, id: RecordId, group: GroupId, index: u64, epoch: u64) -> bool {
        let has = |group, index| positions.get(&group).is_some_and(|applied| *applied >= index);
        let newest =
            self.adoptions_of(id.slot()).find(|(_, group, at)| has(*group, *at)).map_or(1, |(epoch, ..)| epoch);
        epoch < newest || (epoch == newest && has(group, index))
    }

    /// Whether these positions include a version.
    pub fn has(&self, positions: &Positions, version: &SeenVersion) -> bool {
        self.is_applied_at(positions, version.record.header.id, version.group, version.index, version.epoch)
    }

    /// Whether these positions include a state of an override.
    pub fn has_override(&self, positions: &Positions, state: &SeenOverride) -> bool {
        self.is_applied_at(positions, state.stored.header.lookout, state.group, state.index, state.epoch)
    }

    /// Every state of every override. The states of one override are in chronological order.
    pub fn override_states(&self) -> Vec<&SeenOverride> {
        let mut states = Vec::from_iter(self.override_bodies.values());
        states.sort_by_key(|state| (state.epoch, state.index));
        states.extend(self.overrides.values().filter(|state| state.stored.header.ended.is_some()));
        states
    }

    /// The group that must have a version at the end, and from which of its entries on.
    pub fn home(&self, version: &SeenVersion) -> (GroupId, u64) {
        let newest = self.adoptions_of(version.record.header.id.slot()).next();
        let later = newest.filter(|(epoch, ..)| *epoch > version.epoch);
        later.map_or((version.group, version.index), |(_, group, at)| (group, at))
    }

    /// The ownership epoch in which a group currently writes a record.
    pub(super) fn epoch(&self, group: GroupId, id: RecordId) -> u64 {
        self.adoptions_of(id.slot()).find(|(_, owner, _)| *owner == group).map_or(1, |(epoch, ..)| epoch)
    }

    /// Every version of the records that were not purged.
    pub fn unpurged(&self) -> impl Iterator<Item = (&(RecordId, u64), &SeenVersion)> {
        self.versions.iter().chain(&self.other_records).filter(|((id, _), _)| !self.purges.contains_key(id))
    }

    /// A version of a record of any kind.
    pub fn version_of(&self, id: RecordId, version: u64) -> Option<&SeenVersion> {
        self.versions.get(&(id, version)).or_else(|| self.other_records.get(&(id, version)))
    }

    /// How far a replica has applied its log, and the digest of its state there.
    pub fn replica(&self, node: u64, group: GroupId) -> Option<(u64, Option<u64>)> {
        self.replicas.get(&(node, group)).map(|replica| (replica.applied, replica.digest))
    }
}
