//! Rebuilds a group that has lost its majority in this node's store, and starts it with this node as its only voter
//! (decision 105). The state keeps a position in the old log until the last step, so after a crash the rebuild starts
//! over.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use model::base::codec::{self, Stored};
use model::base::ids::{GroupId, NodeId};
use model::base::time::UnixMillis;
use model::cluster::backup::{self, Chain, Digest, Mark};
use model::cluster::feature::Feature;
use model::cluster::recovery::CopyReport;
use model::storage::view::{Read, View, Write};
use openraft::async_runtime::WatchReceiver;
use openraft::storage::{RaftLogStorage, RaftStateMachine};
use proto::transport::BoxFuture;
use tokio::sync::OwnedMutexGuard;

use super::Groups;
use crate::error::GroupError;
use crate::group::{Group, RecoveryPeer};
use crate::machine::{Overlay, State};
use crate::mirror::Journal;
use crate::storage::{self, Batch, Manifest, Op, SnapshotFile, StorageError, after_prefix, keys};
use crate::types::{Members, Position, Seeded, SnapshotFiles, StoredLogId, StoredVote, decode_entry};

/// Reads an object of a backup, or says why not.
#[doc(hidden)]
pub type OpenObject<'a> = dyn Fn(Digest) -> BoxFuture<'static, Result<Vec<u8>, String>> + Send + Sync + 'a;

/// A replica whose Raft instance is stopped. End it with [`Self::start`] or [`Self::give_up`].
#[doc(hidden)]
pub struct Reseed {
    groups: Groups,
    group: Group,
    first: u64,
    /// Blocks incoming snapshots, and the task that deletes replicas.
    _transfer: OwnedMutexGuard<()>,
}

impl Groups {
    /// Answers the recovery calls of peers for as long as the caller keeps `peer`.
    #[doc(hidden)]
    pub fn serve_recovery(&self, peer: &Arc<dyn RecoveryPeer>) {
        self.0.shared.recoveries.peer.get_or_init(|| Arc::downgrade(peer));
    }

    /// Shortens the lease that a recovery waits out. Only for tests, which must do so on all nodes.
    #[doc(hidden)]
    pub fn shorten_lease(&self, lease: Duration) {
        self.0.shared.recoveries.lease.get_or_init(|| lease);
    }

    /// Describes the copy of a group that this node reads.
    #[doc(hidden)]
    pub async fn copy_report(&self, group: &Group) -> Result<CopyReport, GroupError> {
        let position = group.machine().with_journal(Journal::position);
        let applied = position.applied.map(Mark::from);
        let committed = group.committed_part(Position::clone(&position));
        let mut voters = position.members.as_ref().map(|members| members.voters.clone()).unwrap_or_default();
        let mut last_in_log = None;
        if !group.is_mirror() && applied.is_some() {
            let log = self.0.logs.group(group.id()).get_log_state().await;
            let last = log.map_err(|error| group.unavailable(error.to_string()))?.last_log_id;
            last_in_log = last.map(|id| Mark::from(StoredLogId::from(id))).max(applied);
            if last_in_log > applied {
                let metrics = group.raft().metrics();
                let in_log = metrics.borrow_watched().membership_config.membership().get_joint_config().clone();
                voters = if in_log.is_empty() { voters } else { in_log };
            }
        }
        Ok(CopyReport {
            applied: committed.applied.map(Mark::from),
            time: committed.time,
            last_in_log,
            has_all_documents: group.has_all_documents(),
            is_port: self.layout()?.is_some_and(|layout| layout.ports.contains_key(&self.router().me())),
            voters: voters.into_iter().map(|set| set.into_iter().map(NodeId).collect()).collect(),
        })
    }

    /// Reads what [`Reseed::apply_own_log`] stored before a restart.
    pub(super) fn load_cap(&self, id: GroupId) -> storage::Result<()> {
        let file = self.0.engine.read_file(&cap_file(id))?.unwrap_or_default();
        if let Some((first, row)) = file.split_first_chunk::<8>() {
            let committed: Position =
                codec::decode(row).map_err(|error| StorageError::of_codec(cap_file(id), error))?;
            self.0.shared.recoveries.set_cap(id, (u64::from_be_bytes(*first), Arc::new(committed)));
        }
        Ok(())
    }

    /// Stops this node's replica of a group, to give it a log that begins at `first`. None if it has that log already.
    #[doc(hidden)]
    pub async fn reseed(&self, group: &Group, first: u64) -> Result<Option<Reseed>, GroupError> {
        if group.machine().replica_position().index() >= first {
            return Ok(None);
        }
        // Make the directory's record of the recovery durable, so that after a crash the node does not use a
        // half-rebuilt state.
        self.get(GroupId::Directory)?.machine().flush().await?;
        let reseed = Reseed { groups: self.clone(), group: group.clone(), first, _transfer: group.transfer_lock()? };
        group.stop_raft().await;
        // Save a vote first, because a start treats a state without a vote as damaged.
        let vote = put(keys::vote(group.id()), &StoredVote { term: first + 1, node: 0, committed: false })?;
        reseed.or_fail(reseed.write_log(vec![vote]).await)?;
        Ok(Some(reseed))
    }
}

impl Reseed {
    /// The last entry that the state has applied.
    pub fn applied(&self) -> Option<Mark> {
        self.group.machine().replica_position().applied.map(Mark::from)
    }

    /// Reads the state.
    pub fn read<T>(&self, read: impl FnOnce(State<'_>) -> storage::Result<T>) -> Result<T, GroupError> {
        Ok(read(State(&**self.group.machine().store()))?)
    }

    /// Applies the rest of this node's log. It cannot know which of those entries were acknowledged.
    pub async fn apply_own_log(&self) -> Result<(), GroupError> {
        self.store_cap()?;
        let replica = self.groups.for_backup(&self.group);
        loop {
            let Some(segment) = replica.segment(self.applied(), u64::MAX)? else { return Ok(()) };
            self.apply(&segment.bytes).await?;
            tokio::task::yield_now().await;
        }
    }

    /// Records how much of the state is committed. The record survives a restart and a later plan, until the replica
    /// has a new log.
    fn store_cap(&self) -> storage::Result<()> {
        let (id, recoveries) = (self.group.id(), &self.group.shared().recoveries);
        let position = self.group.machine().replica_position();
        let committed = recoveries.cap(id, position.index()).unwrap_or(position);
        let row = codec::encode(&*committed).map_err(|error| StorageError::of_codec(cap_file(id), error))?;
        self.groups.0.engine.write_file(&cap_file(id), &[&self.first.to_be_bytes()[..], &row[..]].concat())?;
        recoveries.set_cap(id, (self.first, committed));
        Ok(())
    }

    /// Brings the state to the end of a backup.
    pub async fn load(&self, chain: &Chain, open: &OpenObject<'_>) -> Result<(), GroupError> {
        let id = self.group.id();
        let state = chain.state(id).ok_or_else(|| self.group.unavailable("the backup has no state of it"))?;
        self.write_log(self.log_deletion()).await?;
        // Keep the state if it serves reads and is already as new as the checkpoint, so that reads never go back in
        // time.
        if self.group.is_mirror() || self.applied().is_none() || self.applied() < state.at {
            self.install(state, open).await?;
        }
        let mut objects = Vec::new();
        for part in chain.parts(id) {
            objects.extend_from_slice(&part.log);
        }
        for object in objects {
            self.apply(&open(object).await.map_err(|reason| self.group.unavailable(reason))?).await?;
        }
        Ok(())
    }

    async fn install(&self, state: &backup::State, open: &OpenObject<'_>) -> Result<(), GroupError> {
        let (mut machine, mut manifest) = (self.group.machine().clone(), Manifest { files: Vec::new() });
        for file in &state.files {
            manifest.files.push(SnapshotFile { name: file.name.clone(), length: file.length, sha256: file.sha256.0 });
        }
        let store = machine.store().clone();
        let received = store.received(&manifest).await?;
        let lacking = manifest.files.iter().map(|file| file.length).sum::<u64>() - received.iter().sum::<u64>();
        if let Some(room) = self.groups.router().presence().snapshot_room.filter(|room| lacking > *room) {
            return Err(self.group.unavailable(format!("its backup needs {lacking} bytes, and {room} are free")));
        }
        for (number, (file, received)) in state.files.iter().zip(received).enumerate() {
            let mut offset = 0;
            for object in if received < file.length { &file.objects[..] } else { &[] } {
                let bytes = open(*object).await.map_err(|reason| self.group.unavailable(reason))?;
                let known = received.saturating_sub(offset).min(bytes.len() as u64);
                if known < bytes.len() as u64 {
                    store.receive(&manifest, number, offset + known, &bytes[known as usize..])?;
                }
                offset += bytes.len() as u64;
            }
        }
        let applied = state.at.map(|Mark { term, node, index }| StoredLogId { term, node, index });
        let meta = Position { applied, ..Position::start() }.meta().map_err(|error| self.failed(error))?;
        store.verify(&manifest, machine.check_of(&meta)).await?;
        let installed = machine.install_snapshot(&meta, SnapshotFiles::Received(manifest)).await;
        self.or_fail(installed.map_err(|error| self.failed(error)))
    }

    /// Applies those entries of a segment that the state lacks.
    async fn apply(&self, segment: &[u8]) -> Result<(), GroupError> {
        let unusable = |reason: String| self.group.unavailable(format!("its source is damaged: {reason}"));
        let (mut last, mut batch) = (self.applied().map(|applied| applied.index), Vec::new());
        for stored in crate::backup::entries(segment).ok_or_else(|| unusable("an object holds no entries".into()))? {
            let entry = decode_entry(stored).map_err(|error| unusable(error.to_string()))?;
            let index = entry.log_id.index;
            match last {
                Some(last) if index <= last => continue,
                Some(last) if index > last + 1 => return Err(unusable(format!("entries before {index} are missing"))),
                _ => last = Some(index),
            }
            batch.push(Ok((entry, None)));
        }
        let mut machine = self.group.machine().clone();
        machine.apply(futures_util::stream::iter(batch)).await.map_err(|error| unusable(error.to_string()))
    }

    fn batch(&self, decide: impl FnOnce(&dyn View) -> Read<Vec<Write>>) -> Result<Batch, GroupError> {
        let store = self.group.machine().store();
        let mut overlay = Overlay::new(&**store);
        let writes = decide(&overlay).map_err(|error| self.group.unavailable(error.0))?;
        overlay
            .write((self.first, Feature::GroupRecovery.level()), writes)
            .map_err(|error| self.group.unavailable(error.0))?;
        let mut batch = overlay.into_batch();
        // Search rebuilds its index from the rows.
        batch.retain(|op| !matches!(op, Op::Put(key, _) if key.starts_with(keys::FEED)));
        Ok(batch)
    }

    /// Changes the state outside the log. No entry may be applied afterwards.
    pub fn write(&self, decide: impl FnOnce(&dyn View) -> Read<Vec<Write>>) -> Result<(), GroupError> {
        Ok(self.group.machine().store().write(self.batch(decide)?)?)
    }

    /// Removes what was deleted from the state's files.
    pub async fn compact(&self) -> Result<(), GroupError> {
        Ok(self.group.machine().store().compact().await?)
    }

    /// Stores the last writes together with the first position of the new log, and starts the group.
    pub async fn start(
        &self,
        time: UnixMillis,
        decide: impl FnOnce(&dyn View) -> Read<Vec<Write>>,
    ) -> Result<(), GroupError> {
        let (id, machine, me) = (self.group.id(), self.group.machine(), self.groups.router().me());
        let address = self.groups.members()?.remove(&me);
        let address = address.ok_or_else(|| self.group.unavailable("this node has left the cluster"))?;
        let members = Members { voters: vec![BTreeSet::from([me.0])], addresses: [(me.0, address)].into() };
        let first = StoredLogId { term: self.first, node: 0, index: self.first };
        let time = time.max(machine.replica_position().time);
        let position = Position { applied: Some(first), time, members: Some(members), members_at: Some(first) };
        let mut batch = self.batch(decide)?;
        batch.push(Op::DeleteRange(keys::FEED.to_vec(), after_prefix(keys::FEED)));
        batch.push(Op::Put(keys::FEED_TRIMMED.to_vec(), self.first.to_be_bytes().to_vec()));
        // Restart the mirror journal at the new position, so that no mirror of the old log can continue from it.
        batch.extend(machine.watch_head().map(|_| Journal::head_row(&position)));
        batch.push(put(keys::APPLIED.to_vec(), &position)?);
        let mut log = self.log_deletion();
        log.push(put(keys::purged(id), &first)?);
        // Write the state before the log. After a crash in between, the next start purges the log up to the state's
        // position.
        self.or_fail(machine.finish_seed(batch).await)?;
        self.or_fail(self.write_log(log).await)?;
        self.run().await
    }

    /// Starts Raft on the state as it is, so that the node can receive a replica of another recovery.
    pub async fn give_up(&self) -> Result<(), GroupError> {
        self.or_fail(self.group.machine().flush().await)?;
        self.run().await
    }

    async fn run(&self) -> Result<(), GroupError> {
        let Self { groups, group, .. } = self;
        let raft =
            groups.start_raft(group.machine(), groups.0.logs.group(group.id()), Arc::new(group.downgrade().into()));
        let raft = Seeded::scope(self.first ^ groups.router().me().0, raft).await;
        group.replace_raft(self.or_fail(raft.map_err(|reason| self.failed(reason)))?);
        group.gate_elections();
        // Old snapshots may hold records that were purged since.
        group.machine().drop_superseded_snapshots().await?;
        Ok(())
    }

    fn log_deletion(&self) -> Batch {
        let id = self.group.id();
        let entries = Op::DeleteRange(keys::entry(id, 0), keys::entry(id, u64::MAX));
        vec![entries, Op::Delete(keys::purged(id)), Op::Delete(keys::committed(id))]
    }

    async fn write_log(&self, batch: Batch) -> storage::Result<()> {
        let log = self.groups.0.logs.store();
        log.write(batch)?;
        log.sync().await
    }

    fn failed(&self, reason: impl ToString) -> StorageError {
        let (place, reason) = (self.group.id().to_string(), reason.to_string());
        StorageError::Broken { what: "rebuilding a group", place, reason, remedy: "restart the node" }
    }

    /// Stops the node after a step that cannot be repeated while it runs.
    fn or_fail<T>(&self, result: storage::Result<T>) -> Result<T, GroupError> {
        Ok(result.inspect_err(|error| self.group.machine().fail(error))?)
    }
}

/// Holds the first index of a recovery's log, and the last position of the old log that is known to be committed.
fn cap_file(id: GroupId) -> String {
    format!("committed-{id}")
}

fn put<T: Stored>(key: Vec<u8>, value: &T) -> storage::Result<Op> {
    Ok(Op::Put(key, codec::encode(value).map_err(|error| StorageError::of_codec("a recovery".into(), error))?))
}
