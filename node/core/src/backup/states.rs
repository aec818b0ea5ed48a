//! Begins new backups from the groups' states, and prunes the old ones. The log backups continue meanwhile.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::time::Duration;

use model::audit::event::{EventHeader, EventKind, EventPayload, Term, Verdict};
use model::base::ids::{GroupId, RequestId};
use model::cluster::backup::{Digest, Part};
use raft::group::Group;
use tokio::time::{Instant, sleep};

use super::chains::{Chains, Open, append};
use super::keeper::{CHECK_INTERVAL, Running, Task, lock};
use super::logs::AppliedPoint;
use super::prune::Retention;
use super::shards::{Placed, applied, backed_up_elsewhere};
use super::take::{Stored, Writer, run_blocking};
use super::{BackupError, Result, Schedule, refused};

/// How many times a draft (a new backup without a manifest yet) copies newly applied log entries before it joins a
/// round of log backups. That round must wait while the remaining entries are copied.
const CATCH_UP_PASSES: usize = 4;
/// How long a draft waits for a quorum, or for the directory's backup.
const SEAL_WAIT: Duration = Duration::from_secs(600);

impl Running {
    /// Backs up all groups together, if that was requested or is due.
    pub async fn take_all_states(&self, is_requested: bool) -> Result<()> {
        if !is_requested && !self.is_due().await {
            return Ok(());
        }
        // Back up the logs first: if that fails, the new backup could not finish, and reading the states is wasted.
        self.ship(&mut None).await?;
        if !is_requested && !self.is_due().await {
            return Ok(());
        }
        let mut groups = Placed::of(&self.keeper.groups)?.local;
        groups.retain(|group| applied(group) > 0);
        // Take the directory last: no backup can begin without its log since the checkpoint, and this minimises how
        // long that log must be retained.
        groups.sort_by_key(|group| group.id() == GroupId::Directory);
        // A requested backup compares every object with the store, and so repairs damaged ones.
        let reused = if is_requested { BTreeSet::new() } else { open_names(self.chains.lock().await.as_ref()) };
        self.take_states(Task::AllStates, &groups, reused).await
    }

    async fn is_due(&self) -> bool {
        let (known, root_key) = (self.chains.lock().await, self.keeper.keys.ring().in_force());
        let (Some(chains), Some((_, begun))) = (known.as_ref(), self.keeper.backups.standing().newest) else {
            return true;
        };
        // The newest backup is from the future if the time was set back.
        Duration::from_millis(self.now().0.abs_diff(begun.0)) >= self.keeper.schedule.states_every
            || chains.ends().is_empty()
            || chains.0.iter().any(|open| !open.live.is_empty() && open.root_key != root_key)
    }

    /// Starts a separate backup for each group that has none while other groups do. That is a group that has moved to
    /// this node, or whose log no longer continues its backup.
    pub async fn take_missing_states(&self, task: Task) -> Result<()> {
        let mut result = Ok(());
        for group in Placed::of(&self.keeper.groups)?.local {
            let ends = self.chains.lock().await.as_ref().map(Chains::ends).unwrap_or_default();
            let is_next = match group.id() {
                GroupId::Directory => task == Task::DirectoryState && !ends.is_empty(),
                _ => task == Task::MissingStates && ends.contains_key(&GroupId::Directory),
            };
            if is_next && !ends.contains_key(&group.id()) && applied(&group) > 0 {
                let group_result = self.take_states(task, std::slice::from_ref(&group), BTreeSet::new()).await;
                if Placed::of(&self.keeper.groups)?.holds(group.id()) {
                    result = result.and(group_result);
                }
            }
        }
        result
    }

    /// Begins a backup of these groups. Files that the backups named in `reused` have are not read again.
    async fn take_states(&self, task: Task, groups: &[Group], reused: BTreeSet<String>) -> Result<()> {
        let writing = self.writing.read().await;
        tracing::info!(groups = ?Vec::from_iter(groups.iter().map(Group::id)), "backing up states");
        let result = async { self.seal(task, self.draft(task, groups, reused).await?).await }.await;
        self.hold_logs(task, BTreeMap::new());
        // Prune after a failed attempt too, or leftovers would fill the device.
        self.needs_pruning.store(true, Ordering::SeqCst);
        drop(writing);
        let (name, digest) = result?;
        tracing::info!(event = "backup", backup = name, "a backup was taken");
        self.record(&name, digest).await;
        Ok(())
    }

    /// Stores the states, and nearly all log entries that were applied meanwhile. Omits a group that leaves this node.
    async fn draft(&self, task: Task, groups: &[Group], reused: BTreeSet<String>) -> Result<Open> {
        let (begun, archive, work) = (self.now(), self.archive(), self.keeper.work);
        let (listed, root_key) = (archive.clone(), archive.ring.in_force());
        let stored = run_blocking(work, move || Stored::read(&listed, &reused)).await?;
        let (mut parts, mut needed) = (BTreeMap::new(), BTreeMap::new());
        for group in groups {
            // A replica has only one checkpoint for backups, so the tasks take turns.
            let turn = lock(&self.checkpoints).entry(group.id()).or_default().clone();
            let _turn = turn.lock().await;
            needed.insert(group.id(), applied(group));
            self.hold_logs(task, needed.clone());
            let on_progress = |written: u64| {
                self.keeper.metrics.written.inc_by(written);
                self.hold_logs(task, needed.clone());
            };
            // States are stored outside the backup's folder, so it needs no name yet.
            let writer = Writer { archive: archive.clone(), name: String::new(), work, on_progress: &on_progress };
            match writer.state(&self.keeper.groups.for_backup(group), &stored).await {
                Ok(state) => {
                    let part = state.at.map(|end| Part { state: Some(state), log: Vec::new(), end, tree: None });
                    parts.extend(part.map(|part| (group.id(), part)));
                }
                Err(error) if Placed::of(&self.keeper.groups)?.holds(group.id()) => return Err(error),
                Err(_) => tracing::info!(group = %group.id(), "the group left this node during its backup"),
            }
        }

        let states = parts.values().filter_map(|part| part.state.as_ref());
        let objects: Vec<Digest> = states.flat_map(|it| &it.files).flat_map(|it| it.objects.clone()).collect();
        let last_number = self.last_number.clone();
        let name = run_blocking(work, move || {
            archive.expect_objects(&objects).and_then(|()| archive.next_after(&last_number))
        });
        let (name, live) = (name.await?, parts.keys().copied().collect());
        let mut draft = Open { name, begun, root_key, manifests: 0, last: None, parts, live };
        for _ in 0..CATCH_UP_PASSES {
            let point = |group: &Group| Some((group.id(), AppliedPoint::of(self.keeper.groups.for_backup(group))?));
            let points = BTreeMap::from_iter(groups.iter().filter_map(point));
            let added = self.extend(&mut draft, &points, &|_| self.hold_logs(task, needed.clone())).await?;
            append(&mut draft.parts, &added);
            if added.values().all(|part| part.log.len() <= 1) {
                break;
            }
        }
        Ok(draft)
    }

    /// Runs a round that writes a draft's first manifest. Returns the backup's name and that manifest's digest.
    async fn seal(&self, task: Task, draft: Open) -> Result<(String, Digest)> {
        let (name, begun, mut waiting) = (draft.name.clone(), Instant::now(), Some((task, draft)));
        loop {
            let shipped = self.ship(&mut waiting).await;
            let has_no_backups = self.chains.lock().await.as_ref().is_none_or(|chains| chains.ends().is_empty());
            let is_empty = waiting.as_ref().is_none_or(|(_, draft)| draft.live.is_empty());
            let is_late = begun.elapsed() >= SEAL_WAIT;
            match shipped {
                Ok(Some(digest)) => return Ok((name, digest)),
                Ok(None) if is_late || has_no_backups || is_empty => {
                    return Err(refused("a replica or the store was replaced during the backup; retrying"));
                }
                Err(error) if is_late || !matches!(error, BackupError::Group(_)) => return Err(error),
                _ => sleep(CHECK_INTERVAL).await,
            }
        }
    }

    /// Audits that a backup was taken. The backup is valid even if this fails.
    async fn record(&self, name: &str, digest: Digest) {
        let (pipeline, entropy, caller) = &self.keeper.events;
        let terms = [
            ("backup", name.to_string()),
            ("place", self.keeper.vault.place()),
            ("manifest_sha256", digest.to_string()),
        ];
        let payload = EventPayload {
            terms: terms.map(|(field, value)| Term { field: field.to_string(), value }).into(),
            ..EventPayload::default()
        };
        let id = RequestId::new(self.now(), entropy.sixteen());
        let header = EventHeader {
            verdict: Verdict::Changed.number(),
            ..EventHeader::new(EventKind::Administration, id, caller, id.time())
        };
        if let Err(error) = pipeline.record(header, &payload).await {
            tracing::warn!(%error, backup = name, "cannot write the audit event for a backup");
        }
    }

    /// Prunes after a start and after each state backup, but never while one is being written: no manifest names its
    /// objects yet.
    pub async fn prune(&self) -> Result<()> {
        let is_wanted = self.needs_pruning.load(Ordering::SeqCst) && self.chains.lock().await.is_some();
        if !is_wanted || self.writing.try_write().is_err() || self.keeper.groups.time_hold()?.is_some() {
            return Ok(());
        }
        // This can take seconds, so do it before taking the lock that blocks state backups.
        let elsewhere = backed_up_elsewhere(&self.keeper.groups).await?;
        let Ok(_exclusive) = self.writing.try_write() else { return Ok(()) };
        let known = self.chains.lock().await;
        if !self.is_intact(known.as_ref()).await? {
            return Ok(());
        }
        let (groups, Schedule { keep, states_every, .. }) = (&self.keeper.groups, self.keeper.schedule);
        let retention = Retention {
            keep,
            before: self.now().before(states_every.as_millis() as u64 * keep as u64),
            open: open_names(known.as_ref()),
            held: Placed::of(groups)?.local.iter().map(Group::id).collect(),
            removed: groups.get(GroupId::Directory)?.read(|state| state.removed_groups())?,
            elsewhere,
        };
        drop(known);
        let archive = self.archive();
        let kept = run_blocking(self.keeper.work, move || archive.prune(&retention)).await?;
        let with_directory = kept.iter().filter(|first| first.groups.contains_key(&GroupId::Directory));
        let oldest = with_directory.map(|first| first.time).min().unwrap_or_default();
        self.change(|standing| standing.oldest = oldest);
        self.needs_pruning.store(false, Ordering::SeqCst);
        Ok(())
    }
}

fn open_names(chains: Option<&Chains>) -> BTreeSet<String> {
    let open = chains.map_or(&[][..], |chains| &chains.0).iter();
    open.filter(|open| !open.live.is_empty()).map(|open| open.name.clone()).collect()
}
