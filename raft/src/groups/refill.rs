//! Replaces a damaged state with a peer's snapshot (decision 102). The leader would send none, because this node's log
//! is complete, so the node asks for one. Raft runs in that group only once the snapshot is installed. Only members of
//! the group get a snapshot. A node that has left the group deletes its log instead (`discard.rs`).

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::convert::Infallible;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use model::base::ids::{GroupId, NodeId};
use openraft::storage::{RaftLogReader, RaftLogStorage, RaftStateMachine};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use super::{Groups, SNAPSHOT_DEADLINE};
use crate::error::GroupError;
use crate::group::Group;
use crate::log_store::{LogStore, Logs};
use crate::machine::{Machine, Sending};
use crate::metrics::{LogMetrics, Registry};
use crate::remote::{Call, Peer, decode, encode};
use crate::storage::memory::MemoryStore;
use crate::storage::{Manifest, Part, Result, SnapshotFile, StorageError};
use crate::types::{LogId, Members, Position, Seeded, SnapshotFiles, SnapshotMeta, Vote};

/// The name of the call, from feature level 13. The call carries the index of the entry that the snapshot must include,
/// and is answered by an [`Offer`], or by None while that is being prepared.
pub(crate) const OFFER: &str = "offer-snapshot";
const DEADLINE: Duration = Duration::from_secs(5);
/// An offer is kept this long after it was last asked for. Its receiver asks several times as often.
const LEASE: Duration = Duration::from_secs(10);
const RENEW_EVERY: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
const RETRY: Duration = Duration::from_secs(2);

#[derive(Clone, Serialize, Deserialize)]
struct Offer {
    name: String,
    position: Position,
    /// The name, length and SHA-256 of each file.
    files: Vec<(String, u64, [u8; 32])>,
}

/// When an offer was last requested, and the offer or its error once that is known.
type Offering = (Instant, Option<std::result::Result<Offer, GroupError>>);

/// The snapshots that this node offers to peers, at most one for each group.
#[derive(Default)]
pub(super) struct Offers(Mutex<BTreeMap<GroupId, Offering>>);

fn failed(id: GroupId, error: impl ToString) -> StorageError {
    let (place, reason) = (id.to_string(), error.to_string());
    StorageError::Broken { what: "rebuilding a state", place, reason, remedy: "restart the node" }
}

/// An empty in-memory log for the stopped placeholder Raft instance used while a state is rebuilt.
pub(super) fn blank_log(id: GroupId) -> Result<LogStore> {
    let metrics = LogMetrics::new(&Registry::default()).map_err(|error| failed(id, error))?;
    Ok(Logs::start(Arc::new(MemoryStore::default()), metrics).group(id))
}

async fn make_offer(group: &Group) -> std::result::Result<(Offer, Sending), GroupError> {
    group.snapshot(SNAPSHOT_DEADLINE).await?;
    let mut machine = group.machine().clone();
    let snapshot = machine.get_current_snapshot().await.map_err(|error| group.unavailable(error.to_string()))?;
    let Some((meta, SnapshotFiles::Checkpoint(name))) = snapshot.map(|it| (it.meta, it.snapshot)) else {
        return Err(group.unavailable("its snapshot was replaced"));
    };
    let guard = machine.sending(&name);
    let manifest = machine.store().manifest(&name).await?;
    let files = manifest.files.into_iter().map(|file| (file.name, file.length, file.sha256)).collect();
    Ok((Offer { name, position: Position::of_meta(&meta), files }, guard))
}

/// The sending side.
impl Groups {
    fn offers(&self) -> MutexGuard<'_, BTreeMap<GroupId, Offering>> {
        self.0.offers.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Answers an encoded [`OFFER`] call. The offer is prepared in the background, because hashing a large state takes
    /// longer than the call's deadline.
    pub(crate) fn answer_offer(&self, group: &Group, request: &[u8]) -> std::result::Result<Vec<u8>, GroupError> {
        let (id, machine) = (group.id(), group.machine());
        let needed: u64 = decode(id, request)?;
        let is_sound = !group.is_mirror() && !machine.is_rebuilding(Part::State) && group.failure().is_none();
        if !is_sound || machine.replica_position().index() < needed.max(1) {
            return Err(group.unavailable("this node has no replica that is new enough"));
        }
        match self.offers().entry(id) {
            Entry::Vacant(vacant) => {
                vacant.insert((Instant::now(), None));
                let offering = self.clone().keep_offering(group.clone());
                self.0.tasks.spawn(self.0.stopping.clone().run_until_cancelled_owned(offering));
                encode(id, &None::<Offer>)
            }
            Entry::Occupied(mut occupied) => {
                let offer = occupied.get().1.clone().transpose()?;
                if offer.as_ref().is_some_and(|offer| offer.position.index() < needed) {
                    return Err(group.unavailable("an older snapshot is on offer"));
                }
                occupied.get_mut().0 = Instant::now();
                encode(id, &offer)
            }
        }
    }

    async fn keep_offering(self, group: Group) {
        let (id, made) = (group.id(), make_offer(&group).await);
        let offer = made.as_ref().map(|(offer, _)| offer.clone()).map_err(GroupError::clone);
        self.offers().insert(id, (Instant::now(), Some(offer)));
        while self.offers().get(&id).is_some_and(|(requested_at, _)| requested_at.elapsed() < LEASE) {
            sleep(RENEW_EVERY).await;
        }
        self.offers().remove(&id);
        drop(made);
    }
}

/// The receiving side.
impl Groups {
    /// Asks the peers in turn until one has sent a sound snapshot, and starts Raft on it.
    pub(super) async fn receive_state(&self, group: &Group) -> Result<()> {
        let (id, mut machine) = (group.id(), group.machine().clone());
        let remains = self.remains(id)?;
        let needed = remains.needed.unwrap_or(0);
        let (_transfer, (meta, manifest)) = 'received: loop {
            // The lock is released between rounds, because a recovery or a deletion may need this node's store.
            let Ok(transfer) = group.transfer_lock() else {
                sleep(POLL_INTERVAL).await;
                continue;
            };
            if !group.is_dismissed() {
                self.note_rebuilt(id, Part::State)?;
                machine.set_rebuilding(Part::State, false);
                return Ok(());
            }
            let mut refusals = Vec::new();
            for donor in self.donors(remains.members.as_ref()).await {
                match self.fetch_state(group, &donor, needed).await {
                    Ok(received) => break 'received (transfer, received),
                    Err(error) => refusals.push(format!("node {}: {error}", donor.0)),
                }
            }
            tracing::warn!(group = %id, needed, ?refusals, "no peer has sent a snapshot to replace the damaged state");
            drop(transfer);
            sleep(RETRY).await;
        };
        machine.install_snapshot(&meta, SnapshotFiles::Received(manifest)).await.map_err(|error| failed(id, error))?;
        self.join_log(&machine).await?;
        let seed = machine.replica_position().index() ^ self.router().me().0.rotate_left(32);
        let started = self.start_raft(&machine, self.0.logs.group(id), Arc::new(group.downgrade().into()));
        group.replace_raft(Seeded::scope(seed, started).await.map_err(|error| failed(id, error))?);
        machine.set_rebuilding(Part::State, false);
        Ok(())
    }

    /// The nodes to ask for a snapshot: the last known members first, and then all other core nodes, because the group
    /// may have moved.
    async fn donors(&self, members: Option<&Members>) -> Vec<Peer> {
        let mut all = Vec::new();
        if let Some(members) = members {
            all.extend(members.addresses.iter().map(|(node, address)| (NodeId(*node), address.clone())));
        }
        match self.get(GroupId::Directory).ok().filter(|directory| directory.knows_members()) {
            Some(directory) => all.extend(directory.status().addresses),
            None => all.extend(self.unlisted_contacts(RENEW_EVERY).await),
        }
        let mut donors = Vec::new();
        for peer in all {
            if peer.0 != self.router().me() && !donors.contains(&peer) {
                donors.push(peer);
            }
        }
        donors
    }

    /// Receives a donor's snapshot, and checks every row of it.
    async fn fetch_state(
        &self,
        group: &Group,
        donor: &Peer,
        needed: u64,
    ) -> std::result::Result<(SnapshotMeta, Manifest), GroupError> {
        let Offer { name, position, files } = loop {
            match request_offer(group, donor, needed).await? {
                Some(offer) => break offer,
                None => sleep(POLL_INTERVAL).await,
            }
        };
        if position.index() < needed {
            return Err(group.unavailable("its snapshot is too old"));
        }
        let meta = position.meta().map_err(|error| group.unavailable(error.to_string()))?;
        let files = files.into_iter().map(|(name, length, sha256)| SnapshotFile { name, length, sha256 });
        let (manifest, name) = (Manifest { files: files.collect() }, bytes::Bytes::from(name));
        tracing::info!(group = %group.id(), from = %donor.0, index = position.index(), "receiving a snapshot");
        let fetched = tokio::select! {
            biased;
            fetched = crate::network::fetch(self, group, donor.0, &donor.1, &name, &manifest) => fetched,
            never = keep_renewing_offer(group, donor, needed) => match never {},
        };
        fetched.map_err(|status| group.unavailable(status.message()))?;
        group.machine().store().verify(&manifest, group.machine().check_of(&meta)).await?;
        Ok((meta, manifest))
    }

    /// Makes the log continue the new state, as Raft does when it installs a snapshot, and ends the repair.
    pub(super) async fn join_log(&self, machine: &Machine) -> Result<()> {
        let id = machine.group();
        if let Some(applied) = machine.replica_position().applied.map(LogId::from) {
            let joined = join(self.0.logs.group(id), applied).await;
            joined.and(self.0.logs.sync().await).map_err(|error| failed(id, error))?;
        }
        self.note_rebuilt(id, Part::State)
    }
}

async fn request_offer(group: &Group, donor: &Peer, needed: u64) -> std::result::Result<Option<Offer>, GroupError> {
    let body = encode(group.id(), &needed)?.into();
    let call = Call { name: OFFER, body, is_bulk: true, hedge_after: DEADLINE, deadline: DEADLINE };
    group.hedged(vec![donor.clone()], call, &|reply| decode(group.id(), reply)).await
}

/// Repeats the request, so that the donor keeps its offer beyond `LEASE`. Errors are ignored: if the donor is gone, the
/// transfer itself fails.
async fn keep_renewing_offer(group: &Group, donor: &Peer, needed: u64) -> Infallible {
    loop {
        sleep(RENEW_EVERY).await;
        drop(request_offer(group, donor, needed).await);
    }
}

/// Makes the log continue from `committed`. A log that contains that entry is left as it is. Any other log is emptied
/// so that it ends at that entry; whatever it had beyond was never committed.
async fn join(mut log: LogStore, committed: LogId) -> std::io::Result<()> {
    if log.read_vote().await?.is_none_or(|vote| vote.leader_id < committed.leader_id) {
        log.save_vote(&Vote { leader_id: committed.leader_id, committed: false }).await?;
    }
    let state = log.get_log_state().await?;
    if state.last_purged_log_id.is_some_and(|purged| purged.index >= committed.index) {
        return Ok(());
    }
    if state.last_log_id.is_some_and(|last| last.index >= committed.index) {
        let entries = log.try_get_log_entries(committed.index..=committed.index).await?;
        if entries.first().is_some_and(|entry| entry.log_id == committed) {
            return Ok(());
        }
        log.truncate_after(entries.first().map(|entry| entry.log_id)).await?;
    }
    log.purge(committed).await
}

#[cfg(test)]
mod tests {
    use openraft::storage::RaftLogStorageExt;

    use super::*;
    use crate::types::{Entry, StoredLogId, StoredVote};

    #[tokio::test]
    async fn a_log_is_kept_unless_the_snapshot_is_beyond_it_or_of_another_branch() {
        let id = |term, index| LogId::from(StoredLogId { term, node: 1, index });
        for (snapshot, purged, last, term) in [
            (id(2, 3), None, id(2, 5), 2),
            (id(3, 3), Some(id(3, 3)), id(3, 3), 3),
            (id(2, 9), Some(id(2, 9)), id(2, 9), 2),
        ] {
            let mut log = blank_log(GroupId::Directory).expect("starts");
            log.save_vote(&StoredVote { term: 2, node: 1, committed: true }.into()).await.expect("saves");
            let blank = |index| Entry { log_id: id(2, index), payload: openraft::EntryPayload::Blank };
            log.blocking_append(Vec::from_iter((1..=5).map(blank))).await.expect("appends");
            for _ in 0..2 {
                join(log.clone(), snapshot).await.expect("joins");
                let state = log.get_log_state().await.expect("reads");
                assert_eq!((state.last_purged_log_id, state.last_log_id), (purged, Some(last)));
                assert_eq!(log.read_vote().await.expect("reads").map(|vote| vote.leader_id.term), Some(term));
            }
        }
    }
}
