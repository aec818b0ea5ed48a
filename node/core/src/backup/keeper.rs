//! Backs up a running node: the states on schedule or on request, and the applied log entries in between.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use model::audit::event::{EventHeader, EventKind, EventPayload, Term, Verdict};
use model::audit::groups::FIRST;
use model::base::ids::{GroupId, RequestId};
use model::base::known_bugs::{KnownBug, planted};
use model::base::time::{Entropy, UnixMillis};
use model::cluster::backup::{Digest, FORMAT, Manifest, Mark, Part};
use model::command::envelope::Caller;
use prometheus::{Gauge, IntCounter};
use raft::groups::Groups;
use raft::metrics::Registry;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use super::shards::{Placed, backed_up_elsewhere, copy_ledgers, exempt};
use super::take::{Writer, beside, ends};
use super::{Archive, Result, Schedule, Vault, refused};
use crate::audit::{Pipeline, is_in_reach};
use crate::keys::Keys;
use crate::runtime::env::Work;

/// How long a group may take to say what it has committed.
const DEADLINE: Duration = Duration::from_secs(10);
/// The longest pause before a state backup is retried. Each attempt reads all states.
const AGAIN_MAX: Duration = Duration::from_secs(600);

#[derive(Clone)]
pub struct BackupMetrics {
    begun: Gauge,
    complete: Gauge,
    failures: IntCounter,
    written: IntCounter,
}

impl BackupMetrics {
    pub fn new(registry: &Registry) -> std::result::Result<Self, prometheus::Error> {
        let metrics = Self {
            begun: Gauge::new(
                "portcullis_backup_base_timestamp_seconds",
                "Start time of the latest state backup; 0 before the first.",
            )?,
            complete: Gauge::new(
                "portcullis_backup_timestamp_seconds",
                "Time up to which all acknowledged writes to this node's groups are backed up.",
            )?,
            failures: IntCounter::new("portcullis_backup_failures_total", "Failed backup attempts.")?,
            written: IntCounter::new("portcullis_backup_written_bytes_total", "Bytes written into backups.")?,
        };
        registry.register(Box::new(metrics.begun.clone()))?;
        registry.register(Box::new(metrics.complete.clone()))?;
        registry.register(Box::new(metrics.failures.clone()))?;
        registry.register(Box::new(metrics.written.clone()))?;
        Ok(metrics)
    }
}

/// The status of a node's backups.
#[derive(Debug, Clone, Default)]
pub struct Standing {
    /// The name of the newest, and when it was begun.
    pub newest: Option<(String, UnixMillis)>,
    pub complete: UnixMillis,
    pub oldest: UnixMillis,
    /// Until when the newest is complete, for each group in it.
    pub groups: BTreeMap<GroupId, UnixMillis>,
    /// The start time and error of the last attempt, if it failed.
    pub failure: Option<(UnixMillis, String)>,
}

/// The services' handle to the backup task. Clones share state.
#[derive(Clone, Default)]
pub struct Backups {
    standing: Arc<Mutex<Standing>>,
    asked: Arc<Notify>,
}

impl Backups {
    pub fn standing(&self) -> Standing {
        self.standing.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Requests a new backup, which starts as soon as none is running.
    pub fn ask(&self) {
        self.asked.notify_one();
    }
}

/// The backup that logs are being appended to.
struct Open {
    name: String,
    begun: UnixMillis,
    manifests: usize,
    last: (Digest, Manifest),
}

/// A node's backup task.
#[doc(hidden)]
pub struct Keeper {
    pub groups: Groups,
    pub keys: Keys,
    pub vault: Arc<dyn Vault>,
    pub schedule: Schedule,
    pub work: Work,
    /// How its events are recorded.
    pub events: (Pipeline, Arc<dyn Entropy>, Caller),
    pub backups: Backups,
    pub metrics: BackupMetrics,
}

impl Keeper {
    /// Runs until the node stops.
    pub async fn keep(self, stopping: CancellationToken) {
        let work = async {
            let (mut open, mut is_known) = (None, false);
            let (mut is_wanted, mut pause, mut again) = (false, Duration::ZERO, tokio::time::Instant::now());
            loop {
                let begun = self.now();
                let round = async {
                    // A port has only mirrors.
                    if self.groups.get(GroupId::Directory)?.is_mirror() {
                        return Ok(false);
                    }
                    self.claim().await?;
                    if !is_known {
                        (open, is_known) = (self.take_up().await?, true);
                    }
                    let copied = copy_ledgers(&self.groups, self.archive(), self.work).await;
                    let added = self.add_logs(&mut open).await;
                    let is_due = is_wanted || open.as_ref().is_none_or(|open| self.is_due(open));
                    if !is_due || tokio::time::Instant::now() < again {
                        return added.and(copied).map(|()| !is_due);
                    }
                    // Do not read the states while a group would keep the backup from finishing.
                    self.barrier(&Placed::of(&self.groups)?).await?;
                    // Check again: a node that started at the same time may have claimed the store since.
                    self.claim().await?;
                    let taken = self.take_states(open.as_ref()).await;
                    // Prune after a failed attempt too, or leftovers would fill the device.
                    let pruned = self.prune().await;
                    pause = if taken.is_ok() {
                        Duration::ZERO
                    } else {
                        (pause * 2).max(self.schedule.logs_every).min(AGAIN_MAX)
                    };
                    again = tokio::time::Instant::now() + pause;
                    (open, is_wanted) = (Some(taken?), false);
                    pruned.and(copied).map(|()| true)
                };
                match round.await {
                    Ok(true) => self.change(|standing| standing.failure = None),
                    Ok(false) => {}
                    Err(error) => {
                        tracing::error!(%error, "the backup is not making progress");
                        self.metrics.failures.inc();
                        self.tell_peers(&BTreeMap::new());
                        self.change(|standing| standing.failure = Some((begun, error.to_string())));
                    }
                }
                if tokio::time::timeout(self.schedule.logs_every, self.backups.asked.notified()).await.is_ok() {
                    (is_wanted, again) = (true, tokio::time::Instant::now());
                }
            }
        };
        stopping.run_until_cancelled(work).await;
    }

    fn now(&self) -> UnixMillis {
        self.groups.router().clock().now()
    }

    fn archive(&self) -> Archive {
        Archive { vault: self.vault.clone(), ring: self.keys.ring() }
    }

    fn change(&self, change: impl FnOnce(&mut Standing)) {
        let mut standing = self.backups.standing.lock().unwrap_or_else(PoisonError::into_inner);
        change(&mut standing);
        let seconds = |time: UnixMillis| Duration::from_millis(time.0).as_secs_f64();
        self.metrics.begun.set(standing.newest.as_ref().map_or(0.0, |(_, begun)| seconds(*begun)));
        self.metrics.complete.set(seconds(standing.complete));
    }

    fn is_due(&self, open: &Open) -> bool {
        Duration::from_millis(self.now().since(open.begun)) >= self.schedule.states_every
    }

    async fn claim(&self) -> Result<()> {
        let (archive, router) = (self.archive(), self.groups.router());
        let owner = format!("node {} of cluster {} in epoch {}\n", router.me(), router.cluster(), router.epoch());
        beside(self.work, move || archive.claim(&owner)).await
    }

    /// The newest backup from before this start, if it can be extended.
    async fn take_up(&self) -> Result<Option<Open>> {
        let archive = self.archive();
        let newest =
            beside(self.work, move || archive.backups()?.last().map(|name| archive.find(name)).transpose()).await?;
        self.prune().await?;
        let Some((Some(mut found), None)) = newest else { return Ok(None) };
        let (begun, manifests) =
            (found.chain.0.first().map(|(_, first)| first.time).unwrap_or_default(), found.chain.0.len());
        let open = found.chain.0.pop().filter(|(_, last)| !last.salvaged).map(|last| Open {
            name: found.name,
            begun,
            manifests,
            last,
        });
        open.iter().for_each(|open| self.stands_at(open, &open.last.1));
        Ok(open)
    }

    async fn prune(&self) -> Result<()> {
        let (archive, Schedule { keep, states_every, .. }) = (self.archive(), self.schedule);
        let before = self.now().before(states_every.as_millis() as u64 * keep as u64);
        let elsewhere = backed_up_elsewhere(&self.groups).await?;
        let kept = beside(self.work, move || archive.prune(keep, before, &elsewhere)).await?;
        self.change(|standing| standing.oldest = kept.last().map(|oldest| oldest.time).unwrap_or_default());
        Ok(())
    }

    /// `checked` is the last manifest, or a later one that was not written because it had no entries.
    fn stands_at(&self, open: &Open, checked: &Manifest) {
        self.keep_logs(&ends(&open.last.1.groups));
        self.tell_peers(&open.last.1.groups);
        let current = Vec::from_iter(checked.groups.keys().copied().filter(|group| !checked.behind.contains(group)));
        self.change(|standing| {
            standing.newest = Some((open.name.clone(), open.begun));
            standing.groups.retain(|group, _| checked.groups.contains_key(group));
            standing.groups.extend(current.iter().map(|group| (*group, checked.time)));
            if current.len() == checked.groups.len() {
                standing.complete = checked.time;
            }
        });
    }

    fn tell_peers(&self, parts: &BTreeMap<GroupId, Part>) {
        for group in self.groups.iter() {
            group.set_backup_end(parts.get(&group.id()).map_or(0, |part| part.end.index));
        }
    }

    fn keep_logs(&self, after: &BTreeMap<GroupId, Option<Mark>>) {
        for (group, mark) in self.groups.iter().filter_map(|group| Some((group, after.get(&group.id())?))) {
            group.keep_log_after(mark.map_or(0, |mark| mark.index));
        }
    }

    /// Waits until every acknowledged write is applied here, and returns the time up to which that holds. Every message
    /// between groups that its sender had dropped by then has reached its receiver. A lost region's audit group, or any
    /// shard that is down, is listed instead of blocking the backup.
    async fn barrier(&self, placed: &Placed) -> Result<(UnixMillis, Vec<GroupId>)> {
        let (time, mut behind) = (self.now(), Vec::new());
        if planted(KnownBug::BackupWithoutBarrier) {
            return Ok((time, behind));
        }
        for group in &placed.local {
            let may_lag = group.id() > FIRST || (placed.is_sharded && group.id() != GroupId::Directory);
            match may_lag && !is_in_reach(group) {
                true => behind.push(group.id()),
                false => drop(group.linearize(DEADLINE).await?),
            }
        }
        Ok((time, behind))
    }

    /// Each group's entries after these, up to one point in time. None if a log no longer has them, or this node's
    /// groups have changed.
    async fn logs(&self, writer: &Writer<'_>, after: &BTreeMap<GroupId, Option<Mark>>) -> Result<Option<Manifest>> {
        let (placed, directory) = (Placed::of(&self.groups)?, self.groups.get(GroupId::Directory)?);
        if !placed.local.iter().map(|group| group.id()).eq(after.keys().copied()) {
            return Ok(None);
        }
        let (time, mut behind) = self.barrier(&placed).await?;
        behind.extend(placed.remote.iter().map(|group| group.id()));
        let (mut cuts, mut groups, mut ordered) = (Vec::new(), BTreeMap::new(), placed.local);
        ordered.sort_by_key(|group| group.id() == GroupId::Directory);
        for group in &ordered {
            // Read the directory last, so that it has every key and group that the other entries refer to.
            if group.id() == directory.id() && !planted(KnownBug::BackupWithoutBarrier) {
                directory.linearize(DEADLINE).await?;
            }
            let replica = self.groups.for_backup(group);
            cuts.push((replica.applied()?, replica));
        }
        for (_, replica) in &cuts {
            if replica.read(|state| state.ledger_length())? > 0 {
                let (archive, replica, cluster) =
                    (writer.archive.clone(), replica.clone(), self.groups.router().cluster());
                beside(self.work, move || archive.extend_ledger(cluster, &replica)).await?;
            }
        }
        for ((applied, tree), replica) in cuts {
            let Some((after, end)) = after.get(&replica.group()).zip(applied) else { return Ok(None) };
            let (log, reached) = writer.log(&replica, *after, end.index).await?;
            if reached != applied {
                return Ok(None);
            }
            groups.insert(replica.group(), Part { state: None, log, end, tree });
        }
        let (router, root_key) = (self.groups.router(), writer.archive.ring.in_force());
        let (cluster, epoch, node) = (router.cluster(), router.epoch(), router.me());
        let (added, exempt) = directory.read(|state| Ok((state.added()?, exempt(state)?)))?;
        let is_whole = added.keys().all(|it| groups.contains_key(it) || behind.contains(it) || exempt.contains(it));
        Ok(is_whole.then_some(Manifest {
            format: FORMAT,
            cluster,
            epoch,
            node,
            previous: None,
            time,
            salvaged: false,
            root_key,
            groups,
            behind,
        }))
    }

    async fn seal(&self, writer: &Writer<'_>, number: usize, manifest: Manifest) -> Result<(Digest, Manifest)> {
        let (archive, name) = (writer.archive.clone(), writer.name.clone());
        beside(self.work, move || Ok((archive.seal(&name, number, &manifest)?, manifest))).await
    }

    /// Appends newly applied entries to the open backup, or closes it if it cannot be extended.
    async fn add_logs(&self, open: &mut Option<Open>) -> Result<()> {
        let archive = self.archive();
        open.take_if(|open| open.last.1.root_key != archive.ring.in_force());
        if let Some(Open { name, manifests, last: (digest, _), .. }) = open {
            // The directory may have been emptied, or the device replaced.
            let (archive, name, number, digest) = (archive.clone(), name.clone(), *manifests - 1, *digest);
            if !beside(self.work, move || archive.holds(&name, number, digest)).await? {
                *open = None;
                self.tell_peers(&BTreeMap::new());
                self.change(|standing| *standing = Standing::default());
            }
        }
        let Some(backup) = open else { return Ok(()) };
        let got_on = |written| self.metrics.written.inc_by(written);
        let writer = Writer { archive, name: backup.name.clone(), work: self.work, got_on: &got_on };
        let Some(manifest) = self.logs(&writer, &ends(&backup.last.1.groups)).await? else {
            tracing::info!(backup = backup.name, "cannot extend the backup; starting a new one");
            *open = None;
            return Ok(());
        };
        if manifest.groups.values().any(|part| !part.log.is_empty()) {
            let manifest = Manifest { previous: Some(backup.last.0), ..manifest.clone() };
            backup.last = self.seal(&writer, backup.manifests, manifest).await?;
            backup.manifests += 1;
        }
        self.stands_at(backup, &manifest);
        Ok(())
    }

    /// Begins a new backup. If that fails, the previous one can still be extended.
    async fn take_states(&self, before: Option<&Open>) -> Result<Open> {
        let (begun, archive) = (self.now(), self.archive());
        let name = beside(self.work, {
            let archive = archive.clone();
            move || archive.next()
        })
        .await?;
        let replicas: Vec<_> =
            Placed::of(&self.groups)?.local.iter().map(|group| self.groups.for_backup(group)).collect();
        let mut needed = BTreeMap::new();
        for replica in &replicas {
            needed.insert(replica.group(), replica.applied()?.0);
        }
        needed.extend(before.into_iter().flat_map(|before| ends(&before.last.1.groups)));
        self.keep_logs(&needed);
        let got_on = |written| {
            self.metrics.written.inc_by(written);
            self.keep_logs(&needed);
        };
        let (writer, mut states) = (Writer { archive, name, work: self.work, got_on: &got_on }, BTreeMap::new());
        for replica in &replicas {
            states.insert(replica.group(), writer.state(replica).await?);
        }
        let after = states.iter().map(|(group, state)| (*group, state.at)).collect();
        let changed = || refused("a group was added, moved or sent a snapshot meanwhile; retrying");
        let mut manifest = self.logs(&writer, &after).await?.ok_or_else(changed)?;
        manifest.groups.iter_mut().for_each(|(group, part)| part.state = states.remove(group));
        let open = Open { last: self.seal(&writer, 0, manifest).await?, name: writer.name, begun, manifests: 1 };
        self.stands_at(&open, &open.last.1);
        tracing::info!(event = "backup", backup = open.name, "a backup was taken");
        self.record(&open).await;
        Ok(open)
    }

    /// Audits that a backup was taken. The backup is valid even if this fails.
    async fn record(&self, open: &Open) {
        let (pipeline, entropy, caller) = &self.events;
        let terms = [
            ("backup", open.name.clone()),
            ("place", self.vault.place()),
            ("manifest_sha256", open.last.0.to_string()),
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
            tracing::warn!(%error, backup = open.name, "cannot write the audit event for a backup");
        }
    }
}
