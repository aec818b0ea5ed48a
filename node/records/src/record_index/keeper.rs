//! Keeps this node's record indexes up to date, one step at a time with long pauses. Nothing waits for it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use model::base::codec;
use model::base::ids::{GroupId, SlotId, from_hex, to_hex};
use model::cluster::feature::Feature;
use model::cluster::slots::SlotSet;
use model::storage::tables::{FENCE, SCRUB_ORDER};
use node_core::runtime::env::{Indexes, Work};
use node_core::runtime::error::ApiError;
use node_core::services::monitoring::RecordIndexMetrics;
use raft::group::Group;
use search::Place;
use search::records::{Batch, RecordIndex};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::pending::{Pending, Progress, RECORD_COST};
use super::{Published, RecordIndexes, internal};

/// How often the replicas are checked. A check reads no storage.
const TICK: Duration = Duration::from_secs(1);
/// Once this many records are written, they are indexed without the usual delay.
const WRITES_DUE: u64 = 256;
/// One step reads about 10,000 records.
const STEP_BUDGET: usize = 10_000 * RECORD_COST;
/// The pause after a step, as a multiple of its duration. Indexing thus takes at most a quarter of one core.
const PAUSE_FACTOR: u32 = 3;
const RETRY: Duration = Duration::from_secs(10);
/// The folder of all record indexes, within that of the search indexes.
const FOLDER: &str = "records";

/// The background task of a node's [`RecordIndexes`].
pub struct IndexKeeper {
    pub indexes: RecordIndexes,
    pub place: Indexes,
    pub work: Work,
    pub metrics: RecordIndexMetrics,
    /// How long changes may stay unindexed while there are fewer than `WRITES_DUE` of them.
    pub delay: Duration,
    /// For tests: indexing waits while this is false.
    pub gate: Option<watch::Receiver<bool>>,
}

/// When a replica's next step is due.
struct Watch {
    /// None before the first step, and after a failure.
    open: Option<Open>,
    due: Option<Instant>,
    /// The group's applied log index and its slots, as of the start of the last step.
    seen: (u64, SlotSet),
    /// The count of written records at the same moment.
    writes: u64,
}

struct Open {
    index: RecordIndex,
    progress: Arc<Progress>,
    /// Steps go round the slots, so that none starves.
    next_slot: SlotId,
}

impl IndexKeeper {
    /// Runs until the node stops. A step that has begun is finished, because it holds the lock of its files.
    pub async fn keep(mut self, stopping: CancellationToken) {
        let (mut watches, mut cleaned_up_for) = (BTreeMap::<GroupId, Watch>::new(), None);
        while !stopping.is_cancelled() {
            if let Some(gate) = &mut self.gate {
                stopping.run_until_cancelled(async { gate.wait_for(|is_open| *is_open).await.is_ok() }).await;
            }
            let replicas = Vec::from_iter(self.indexes.groups.records().filter(|it| !it.is_mirror()).cloned());
            let ids = BTreeSet::from_iter(replicas.iter().map(Group::id));
            if cleaned_up_for.as_ref() != Some(&ids) {
                watches.keys().filter(|id| !ids.contains(id)).for_each(|id| self.forget(*id));
                watches.retain(|id, _| ids.contains(id));
                cleaned_up_for = self.delete_others(&ids).await.then_some(ids);
            }
            let mut has_more = false;
            for group in replicas {
                let first = || Watch { open: None, due: Some(Instant::now()), seen: Default::default(), writes: 0 };
                let (watch, begun) = (watches.entry(group.id()).or_insert_with(first), Instant::now());
                if !stopping.is_cancelled()
                    && let Some(more) = self.step_if_due(&group, watch).await
                {
                    has_more |= more;
                    stopping.run_until_cancelled(sleep(begun.elapsed() * PAUSE_FACTOR)).await;
                }
            }
            let pause = if has_more { sleep(Duration::from_millis(1)) } else { self.indexes.groups.pause(TICK) };
            stopping.run_until_cancelled(pause).await;
        }
    }

    /// After a step, returns whether the next one is due at once.
    async fn step_if_due(&self, group: &Group, watch: &mut Watch) -> Option<bool> {
        // While slots are between two groups, this node cannot tell which entries to keep.
        let routing = self.indexes.groups.routing().ok().filter(|routing| routing.whole().is_ok())?;
        let slots = routing.share(group.id()).map(|share| share.slots()).unwrap_or_default();
        let (applied, now) = (group.machine().progress_now().applied, Instant::now());
        if (applied, slots) == watch.seen && watch.due.is_none() {
            return None;
        }
        let writes: u64 = group.machine().writes().values().sum();
        let is_urgent = slots != watch.seen.1 || writes.abs_diff(watch.writes) >= WRITES_DUE;
        if *watch.due.get_or_insert(now + self.delay) > now && !(is_urgent && watch.open.is_some()) {
            return None;
        }
        let step =
            Step { indexes: self.indexes.clone(), group: group.clone(), slots, place: self.place_of(group.id()) };
        let open = watch.open.take();
        let done =
            self.work.run(move || step.run(open)).await.unwrap_or_else(|| Err(internal("a step did not finish")));
        let label = [group.id().to_string()];
        let has_more = match done {
            Ok((open, has_more)) => {
                self.metrics.entries.with_label_values(&label).set(open.index.snapshot().entries() as i64);
                *watch = Watch { open: Some(open), due: has_more.then_some(now), seen: (applied, slots), writes };
                has_more
            }
            Err(error) => {
                tracing::warn!(group = %group.id(), %error, "updating the record index failed and will be retried");
                watch.due = Some(now + RETRY);
                false
            }
        };
        self.metrics.behind.with_label_values(&label).set(i64::from(has_more || watch.open.is_none()));
        Some(has_more)
    }

    fn forget(&self, group: GroupId) {
        self.indexes.publish(group, None);
        for gauge in [&self.metrics.entries, &self.metrics.behind] {
            drop(gauge.remove_label_values(&[group.to_string()]));
        }
    }

    /// Deletes the indexes of groups that this node has no replica of, since no purge would reach them.
    async fn delete_others(&self, kept: &BTreeSet<GroupId>) -> bool {
        let Some(root) = self.root() else { return true };
        let kept = BTreeSet::from_iter(kept.iter().map(|group| root.join(group.to_string())));
        let delete = move || -> std::io::Result<()> {
            std::fs::create_dir_all(&root)?;
            for folder in std::fs::read_dir(&root)? {
                Some(folder?.path()).filter(|path| !kept.contains(path)).map_or(Ok(()), std::fs::remove_dir_all)?;
            }
            Ok(())
        };
        let failure = self.work.run(delete).await.and_then(Result::err);
        failure.inspect(|error| tracing::warn!(%error, "deleting an unused record index failed")).is_none()
    }

    fn root(&self) -> Option<PathBuf> {
        match &self.place {
            Indexes::Directory(root) => Some(root.join(FOLDER)),
            Indexes::Memory => None,
        }
    }

    fn place_of(&self, group: GroupId) -> Place {
        self.root().map_or(Place::Memory, |root| Place::Directory(root.join(group.to_string())))
    }
}

/// One update of one index. It blocks.
struct Step {
    indexes: RecordIndexes,
    group: Group,
    slots: SlotSet,
    place: Place,
}

impl Step {
    /// Returns the index, and whether more is to be done.
    fn run(self, open: Option<Open>) -> Result<(Open, bool), ApiError> {
        let Open { mut index, progress, next_slot } = open.map_or_else(|| self.open(), Ok)?;
        let origin = self.indexes.origin(self.group.id())?;
        let read = self.group.read(|state| {
            if !state.level()?.has(Feature::ChangeLog) {
                return Ok(None);
            }
            let fence = FENCE.get(state.0, &())?.map_or(0, |fence| fence.purge);
            let purge = (fence, SCRUB_ORDER.get(state.0, &())?.unwrap_or(0));
            Ok(Some((Pending::read(state, &progress, origin, self.slots, next_slot, STEP_BUDGET)?, purge)))
        })?;
        let Some((pending, purge)) = read else { return Ok((Open { index, progress, next_slot }, false)) };
        let added = self.indexes.entries(&pending)?;
        let Pending { cleared, changed, mut progress, stopped_at, .. } = pending;
        let deleted = changed.into_iter().filter(|(_, it)| it.replaces).map(|(id, _)| id).collect();
        let batch = Batch { cleared, deleted, added };
        // An empty batch needs no commit: after a restart the same changes are read again, and again yield nothing to
        // index.
        if !batch.is_empty() {
            commit(&mut index, &batch, &progress)?;
        }
        self.publish(&index, &progress);
        let mut has_more = index.merge_due().map_err(internal)?;
        if stopped_at.is_none() && progress.expunged != purge && !has_more {
            has_more = index.expunge_some().map_err(internal)?;
            if !has_more {
                progress.expunged = purge;
                commit(&mut index, &Batch::default(), &progress)?;
            }
        }
        let progress = self.publish(&index, &progress);
        Ok((Open { index, progress, next_slot: stopped_at.unwrap_or(next_slot) }, has_more || stopped_at.is_some()))
    }

    fn open(&self) -> Result<Open, ApiError> {
        let (index, damage) = RecordIndex::open(&self.place).map_err(internal)?;
        if let Some(fault) = damage {
            tracing::error!(event = "repair", group = %self.group.id(), fault, "a damaged record index is rebuilt");
            self.group.machine().count_repair("index");
        }
        let progress = match index.checkpoint() {
            "" => Some(Progress::default()),
            stored => from_hex(stored).and_then(|bytes| codec::payload(&bytes).ok()),
        };
        let Some(progress) = progress else {
            if let Place::Directory(path) = &self.place {
                std::fs::remove_dir_all(path).map_err(internal)?;
            }
            return Err(internal("its checkpoint is unreadable, so it was deleted"));
        };
        Ok(Open { progress: self.publish(&index, &progress), index, next_slot: SlotId(0) })
    }

    fn publish(&self, index: &RecordIndex, progress: &Progress) -> Arc<Progress> {
        let progress = Arc::new(progress.clone());
        self.indexes
            .publish(self.group.id(), Some(Published { snapshot: index.snapshot(), progress: progress.clone() }));
        progress
    }
}

fn commit(index: &mut RecordIndex, batch: &Batch, progress: &Progress) -> Result<(), ApiError> {
    index.commit(batch, to_hex(&codec::bytes_of(progress).map_err(internal)?)).map_err(internal)
}
