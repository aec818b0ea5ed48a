//! A round of log backups: the ledger of purges and legal holds, then each group's new entries up to one point in time,
//! then the manifests.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use model::audit::groups::FIRST;
use model::base::ids::GroupId;
use model::base::known_bugs::{KnownBug, planted};
use model::base::time::UnixMillis;
use model::cluster::backup::{Digest, FORMAT, Manifest, Mark, Part, Tree};
use raft::backup::Replica;
use raft::error::GroupError;
use raft::group::Group;

use super::chains::{Chains, Open, Round, assign};
use super::evidence::owner;
use super::keeper::{Running, Task};
use super::shards::{Placed, applied, copy_ledgers, exempt};
use super::take::{IN_FLIGHT_MAX, Writer, run_blocking};
use super::{Archive, BackupError, Result};
use crate::audit::is_in_reach;

/// The deadline for a group to report its commit index.
const DEADLINE: Duration = Duration::from_secs(10);
/// The deadline for a group that the others do not wait for.
const LAG_DEADLINE: Duration = Duration::from_secs(5);

/// The last entry that a replica had applied at one moment.
pub(super) struct AppliedPoint {
    replica: Replica,
    end: Mark,
    tree: Option<Tree>,
}

impl AppliedPoint {
    /// None if the replica is empty, or has left this node.
    pub fn of(replica: Replica) -> Option<Self> {
        let (end, tree) = replica.applied().ok()?;
        Some(Self { replica, end: end?, tree })
    }

    /// Stores the entries between a mark and this point. None if the log cannot supply them.
    async fn entries_after(&self, after: Mark, writer: &Writer<'_>) -> Result<Option<Part>> {
        match writer.log(&self.replica, Some(after), self.end.index).await {
            Ok((log, reached)) if reached == Some(self.end) => {
                Ok(Some(Part { state: None, log, end: self.end, tree: self.tree }))
            }
            Ok(_) => Ok(None),
            Err(BackupError::Storage(error)) => {
                tracing::warn!(group = %self.replica.group(), %error, "cannot read the log for a backup");
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }
}

impl Running {
    /// Copies the ledgers of the groups on other nodes.
    pub async fn ship_ledgers(&self) -> Result<()> {
        if Placed::of(&self.keeper.groups)?.remote.is_empty() {
            return Ok(());
        }
        // `is_intact` claims the store for this node. Hold the lock, so that this does not overlap a round of logs.
        let known = self.chains.lock().await;
        self.is_intact(None).await?;
        drop(known);
        copy_ledgers(&self.keeper.groups, self.archive(), self.keeper.work).await
    }

    /// Appends new log entries to the open backups and to `draft`, a task's new backup. Once the draft has its first
    /// manifest, it is moved to the open backups, and the digest of that manifest is returned.
    pub async fn ship(&self, draft: &mut Option<(Task, Open)>) -> Result<Option<Digest>> {
        let mut known = self.chains.lock().await;
        if !self.is_intact(known.as_ref()).await? {
            tracing::warn!("a manifest is gone from the backup store; starting a new backup");
            *known = Some(Chains::default());
            self.forget();
            draft.iter_mut().for_each(|(_, draft)| draft.live.clear());
        }
        let chains = match &mut *known {
            Some(chains) => chains,
            unknown => unknown.insert(self.resumable_chains().await?),
        };
        let (placed, ends) = (Placed::of(&self.keeper.groups)?, chains.ends());
        let reached = self.applied_points(&placed, &ends).await;
        // After these points, raise the data directory's progress count (its incarnation). Once the backup store
        // records it, startup detects any copy of the data directory that lacks a backed-up entry.
        if reached
            .as_ref()
            .is_ok_and(|(_, points)| points.iter().any(|(group, point)| ends.get(group) != Some(&point.end)))
        {
            self.keeper.groups.begin_incarnation().await?;
        }
        self.keep_incarnation().await?;
        let (round, mut points) = reached?;
        self.extend_ledger(&mut points).await?;

        let mut open = Vec::from_iter(chains.0.iter_mut());
        if let Some((_, draft)) = draft.as_mut() {
            draft.live.retain(|group| points.contains_key(group));
            open.push(draft);
        }
        let current = self.extend_all(open, &round, &points).await?;

        let (first, mut newest) = (draft.as_ref().and_then(|(_, draft)| draft.last), None);
        if let Some((task, new)) = draft.take_if(|_| first.is_some()) {
            let is_of_all = task == Task::AllStates;
            newest = is_of_all.then(|| (new.name.clone(), new.begun));
            chains.adopt(new, |group| !is_of_all || placed.holds(group));
        }
        let times = current.into_iter().map(|group| (group, round.manifest.time)).collect();
        self.publish(chains, &placed, times, newest);
        Ok(first)
    }

    /// Claims the store, and checks that it has the last manifest of each open backup. The directory may have been
    /// emptied, or the device replaced.
    pub async fn is_intact(&self, chains: Option<&Chains>) -> Result<bool> {
        let (archive, owner) = (self.archive(), self.owner());
        let mut lasts = Vec::new();
        for open in chains.map_or(&[][..], |chains| &chains.0) {
            lasts.extend(open.last.map(|digest| (open.name.clone(), open.manifests - 1, digest)));
        }
        run_blocking(self.keeper.work, move || {
            archive.claim(&owner)?;
            lasts.iter().try_fold(true, |all, (name, number, digest)| Ok(all && archive.holds(name, *number, *digest)?))
        })
        .await
    }

    fn owner(&self) -> String {
        let router = self.keeper.groups.router();
        owner(router.me(), router.cluster(), router.epoch())
    }

    /// Records the data directories' incarnations in the store. The store is checked first each time, since its device
    /// may have been mounted after startup. Backups continue even if the store cannot read or replace the file.
    async fn keep_incarnation(&self) -> Result<()> {
        let (groups, work) = (&self.keeper.groups, self.keeper.work);
        let warn = |error: &BackupError| tracing::warn!(%error, "the backup store is no witness of the data directory");
        let (archive, owner) = (self.archive(), self.owner());
        let Ok(recorded) = run_blocking(work, move || archive.incarnation(&owner)).await.inspect_err(warn) else {
            return Ok(());
        };
        if let Some(current) = groups.renew_deposit(recorded.as_deref()).await? {
            let (archive, owner) = (self.archive(), self.owner());
            drop(run_blocking(work, move || archive.keep_incarnation(&owner, &current)).await.inspect_err(warn));
        }
        Ok(())
    }

    /// The backups from before this start that can be extended.
    async fn resumable_chains(&self) -> Result<Chains> {
        let replicas = Vec::from_iter(self.keeper.groups.iter().filter(|it| !it.is_mirror()).map(Group::id));
        let archive = self.archive();
        let (chains, times) = run_blocking(self.keeper.work, move || resume(&archive, replicas)).await?;
        // Check that the replicas have every backed-up entry. The store may have been unreachable when the node
        // started.
        self.keeper.groups.require_entries("its backup", Vec::from_iter(chains.ends()))?;
        let oldest = chains.0.iter().min_by_key(|open| open.begun).map(|open| (open.name.clone(), open.begun));
        self.publish(&chains, &Placed::of(&self.keeper.groups)?, times, oldest);
        Ok(chains)
    }

    /// Waits until every acknowledged write is applied here, and records each replica's position. Any message between
    /// groups that its sender had deleted by then has reached its receiver. A lost region's audit group, any shard that
    /// is down, a new group or a replica that is being rebuilt is listed as behind instead of blocking the others.
    async fn applied_points(
        &self,
        placed: &Placed,
        ends: &BTreeMap<GroupId, Mark>,
    ) -> Result<(Round, BTreeMap<GroupId, AppliedPoint>)> {
        let (groups, time) = (&self.keeper.groups, self.now());
        let (directory, mut needed) = (groups.get(GroupId::Directory)?, BTreeSet::from_iter(groups.ids()));
        let (added, mut barriers) = (directory.read(|state| state.added())?, Vec::new());
        for group in &placed.local {
            let id = group.id();
            let is_new = added.contains_key(&id) && !ends.contains_key(&id);
            let is_emptied = ends.contains_key(&id) && applied(group) == 0;
            let may_lag = placed.is_sharded || id > FIRST || is_new || is_emptied;
            barriers.push(barrier(group, may_lag && id != GroupId::Directory));
        }
        let (passed, mut behind, mut points) = (join_all(barriers).await, Vec::new(), BTreeMap::new());
        for (group, is_current) in placed.local.iter().zip(passed) {
            let (id, is_current) = (group.id(), is_current?);
            behind.extend((!is_current).then_some(id));
            // After a restart, a replica without a leader has not applied all that is in its backup.
            let is_usable = |point: &AppliedPoint| is_current || ends.get(&id).is_none_or(|end| *end <= point.end);
            points.extend(AppliedPoint::of(groups.for_backup(group)).filter(is_usable).map(|point| (id, point)));
        }

        // Read the directory last, so that it has every key and group that the other entries refer to.
        barrier(directory, false).await?;
        let replica = groups.for_backup(directory);
        let (end, added, exempt, removed) = replica.read(|state| {
            Ok((state.position()?.applied.map(Mark::from), state.added()?, exempt(state)?, state.removed_groups()?))
        })?;
        points.extend(end.map(|end| (GroupId::Directory, AppliedPoint { replica, end, tree: None })));
        points.retain(|group, _| !removed.contains(group));
        needed.extend(added.into_keys());
        let router = groups.router();
        let manifest = Manifest {
            format: FORMAT,
            cluster: router.cluster(),
            epoch: router.epoch(),
            node: router.me(),
            previous: None,
            time,
            salvaged: false,
            root_key: self.keeper.keys.ring().in_force(),
            groups: BTreeMap::new(),
            behind,
        };
        Ok((Round { manifest, needed: &needed - &exempt, removed }, points))
    }

    /// Copies the replicas' new ledger entries. A replica that has left this node meanwhile is removed from `points`.
    async fn extend_ledger(&self, points: &mut BTreeMap<GroupId, AppliedPoint>) -> Result<()> {
        let (groups, cluster) = (&self.keeper.groups, self.keeper.groups.router().cluster());
        for (group, replica) in Vec::from_iter(points.iter().map(|(group, point)| (*group, point.replica.clone()))) {
            if matches!(replica.read(|state| state.ledger_length()), Ok(0)) {
                continue;
            }
            let archive = self.archive();
            match run_blocking(self.keeper.work, move || archive.extend_ledger(cluster, &replica)).await {
                Err(BackupError::Storage(_)) if !Placed::of(groups)?.holds(group) => drop(points.remove(&group)),
                extended => extended?,
            }
        }
        Ok(())
    }

    /// Extends these backups to these points. Returns the groups that are now backed up to the time of the round.
    async fn extend_all(
        &self,
        open: Vec<&mut Open>,
        round: &Round,
        points: &BTreeMap<GroupId, AppliedPoint>,
    ) -> Result<BTreeSet<GroupId>> {
        // Without the directory's entries, those of other groups could need keys that no backup has.
        let lacks_directory = |open: &Open| !open.live.contains(&GroupId::Directory);
        if !points.contains_key(&GroupId::Directory) || open.iter().all(|open| lacks_directory(open)) {
            return Ok(BTreeSet::new());
        }
        let mut extended = Vec::new();
        for open in open {
            let added = self.extend(open, points, &|_| {}).await?;
            extended.extend((!added.is_empty()).then_some((open, added)));
        }
        // The directory's manifest is written first, so that no stored entry needs a key that no backup has.
        extended.sort_by_key(|(open, _)| lacks_directory(open));
        if extended.first().is_none_or(|(open, _)| lacks_directory(open)) {
            return Ok(BTreeSet::new());
        }
        let mut current = BTreeSet::from_iter(extended.iter().flat_map(|(_, added)| added.keys().copied()));
        current.retain(|group| !round.manifest.behind.contains(group));
        if extended.iter().all(|(open, added)| open.last.is_some() && added.values().all(|part| part.log.is_empty())) {
            return Ok(current);
        }
        // All backups get a manifest or none does, so that a restore to any time finds every group at the same moment.
        let manifest = |(open, added): &(&mut Open, BTreeMap<GroupId, Part>)| {
            // A backup's first manifest names the root key under which its state checkpoints were stored.
            let root_key = if open.last.is_some() { round.manifest.root_key } else { open.root_key };
            (open.name.clone(), open.manifests, Manifest { root_key, ..open.next_manifest(round, added) })
        };
        let (archive, manifests) = (self.archive(), Vec::from_iter(extended.iter().map(manifest)));
        let (written_manifests, result) =
            run_blocking(self.keeper.work, move || Ok(seal_in_order(&archive, manifests))).await?;
        for ((open, _), (digest, manifest)) in extended.into_iter().zip(written_manifests) {
            open.advance(digest, &manifest);
        }
        result.map(|()| current)
    }

    /// Stores the new log entries of a backup's live groups, which are those that it still follows. A group whose log
    /// no longer has those entries stops being live.
    pub async fn extend(
        &self,
        open: &mut Open,
        points: &BTreeMap<GroupId, AppliedPoint>,
        on_progress: &(dyn Fn(u64) + Sync),
    ) -> Result<BTreeMap<GroupId, Part>> {
        let on_progress = |written: u64| {
            self.keeper.metrics.written.inc_by(written);
            on_progress(written);
        };
        let writer = Writer {
            archive: self.archive(),
            name: open.name.clone(),
            work: self.keeper.work,
            on_progress: &on_progress,
        };
        let due = Vec::from_iter(open.ends().into_iter().filter_map(|(id, end)| Some((id, end, points.get(&id)?))));
        let mut added = BTreeMap::new();
        for batch in due.chunks(IN_FLIGHT_MAX) {
            let mut stored = Vec::new();
            for (_, end, point) in batch {
                stored.push(point.entries_after(*end, &writer));
            }
            for ((group, ..), part) in batch.iter().zip(join_all(stored).await) {
                match part? {
                    Some(part) => drop(added.insert(*group, part)),
                    None => {
                        tracing::info!(backup = open.name, %group, "the log no longer continues the backup");
                        open.live.remove(group);
                    }
                }
            }
        }
        Ok(added)
    }
}

/// Whether a replica has applied all that was acknowledged before the call. Fails if it has not and may not lag.
async fn barrier(group: &Group, may_lag: bool) -> std::result::Result<bool, GroupError> {
    match may_lag {
        _ if planted(KnownBug::BackupWithoutBarrier) => Ok(true),
        true => Ok(is_in_reach(group) && group.linearize(LAG_DEADLINE).await.is_ok()),
        false => group.linearize(DEADLINE).await.map(|_| true),
    }
}

/// Reopens, for each of these groups, the backup that has most of its log, if that backup is intact. Also returns until
/// when each group is complete, if known.
fn resume(archive: &Archive, groups: Vec<GroupId>) -> Result<(Chains, BTreeMap<GroupId, UnixMillis>)> {
    let (mut lasts, mut chains, mut times) = (Vec::new(), Chains::default(), BTreeMap::new());
    for name in archive.backups()? {
        lasts.extend(archive.last_manifest(&name)?.map(|last| (name, last)));
    }
    for (name, live) in assign(&lasts, groups) {
        let chain = match archive.find(&name)? {
            (_, Some(error @ BackupError::Io { .. })) => return Err(error),
            (Some(found), None) => found.chain,
            _ => continue,
        };
        times.extend(live.iter().filter_map(|group| Some((*group, chain.complete_until(*group)?))));
        chains.0.extend(Open::resume(name, &chain, live));
    }
    Ok((chains, times))
}

/// Writes manifests until one fails. Returns those that were written, and the error.
fn seal_in_order(
    archive: &Archive,
    manifests: Vec<(String, usize, Manifest)>,
) -> (Vec<(Digest, Manifest)>, Result<()>) {
    let mut written_manifests = Vec::new();
    let result = manifests.into_iter().try_for_each(|(name, number, manifest)| {
        archive.seal(&name, number, &manifest).map(|digest| written_manifests.push((digest, manifest)))
    });
    (written_manifests, result)
}
