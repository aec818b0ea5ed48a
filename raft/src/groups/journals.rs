//! Maintains the journals on disk, from which lagging mirrors catch up: appends changes, trims old ones, and scrubs
//! erased data. A task copies from the journal in memory, so no write waits for the disk journals.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use futures_util::future::try_join;
use model::base::ids::GroupId;
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::storage::tables::FENCE;
use model::storage::watch;
use tokio::task::yield_now;
use tokio::time::{sleep, sleep_until};

use super::Groups;
use crate::error::GroupError;
use crate::group::Group;
use crate::mirror::DiskJournal;
use crate::storage::{self, StorageError};

/// The number of the mirror store that holds a group's journal. Stores 0 and 1 hold the mirrors themselves.
const SIDE: u8 = 2;
/// The delay between rounds of syncing, trimming and scrubbing, and after a failure.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const RETRY: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct Journals {
    /// The maximum age and size in bytes of one journal. While they are unset, no journal is kept.
    limits: OnceLock<(Duration, u64)>,
    /// None: the store failed to open.
    open: Mutex<BTreeMap<GroupId, Option<Arc<DiskJournal>>>>,
}

/// The name of a marker file that is non-empty while the node may have a group's journal. The marker is needed because
/// opening the journal's store to check would create the store.
fn marker(group: GroupId) -> String {
    format!("journal-{group}")
}

impl Groups {
    /// Keeps each group's changes to its watch set on disk, up to an age and a size in bytes.
    #[doc(hidden)]
    pub fn keep_journals(&self, age: Duration, bytes: u64) {
        self.0.journals.limits.get_or_init(|| (age, bytes));
    }

    fn open_journals(&self) -> MutexGuard<'_, BTreeMap<GroupId, Option<Arc<DiskJournal>>>> {
        self.0.journals.open.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the layout lists this node as a port. None if the cluster has no layout.
    fn is_port_by_layout(&self) -> Option<bool> {
        Some(self.layout().ok()??.ports.contains_key(&self.router().me()))
    }

    /// A group's journal, if this node keeps one. Ports keep none, because no node pulls from them. Audit groups have
    /// none, because their watch set is only a few rows.
    pub(crate) fn disk_journal(&self, group: &Group) -> Option<Arc<DiskJournal>> {
        let id = group.id();
        if let Some(known) = self.open_journals().get(&id) {
            return known.clone();
        }
        let is_core = !self.is_port_by_layout()?;
        let is_wanted = !matches!(id, GroupId::Audit(_)) && !self.is_removed(id);
        // Journals need their feature level, because an earlier release would not remove erased data from them.
        let is_allowed = self.0.journals.limits.get().is_some() && group.machine().level().has(Feature::MirrorJournals);
        if !(is_core && is_wanted && is_allowed) {
            return None;
        }
        let engine = &self.0.engine;
        let open = || match engine.write_file(&marker(id), &[1]).and_then(|()| engine.mirror(id, SIDE)) {
            Ok(store) => Some(Arc::new(DiskJournal::new(id, store))),
            Err(error) => {
                tracing::error!(group = %id, %error, "the journal does not open; delete mirrors/{id}.{SIDE}");
                None
            }
        };
        self.open_journals().entry(id).or_insert_with(open).clone()
    }

    /// Runs until it is dropped. A failure costs mirrors at most a new copy, so it does not stop the node.
    pub(super) async fn keep_journal(self, group: Group) {
        let (id, shared, mut is_cleaned) = (group.id(), group.shared(), false);
        loop {
            let Some(disk) = self.disk_journal(&group) else {
                if !is_cleaned && self.is_port_by_layout() == Some(true) {
                    is_cleaned = true;
                    if let Err(error) = self.erase_former_journal(id).await {
                        tracing::warn!(group = %id, %error, "a journal from this node's time in the core was not emptied");
                    }
                }
                let has_failed = self.open_journals().get(&id).is_some_and(Option::is_none);
                sleep_until(shared.next_beat(if has_failed { RETRY } else { shared.heartbeat * 2 })).await;
                self.open_journals().retain(|other, disk| *other != id || disk.is_some());
                continue;
            };
            let Err(error) = try_join(keep_appending(&group, &disk), self.keep_maintaining(&group, &disk)).await;
            tracing::warn!(group = %id, %error, "the journal was not updated");
            if matches!(error, GroupError::Storage(StorageError::Damaged { .. }))
                && let Err(error) = disk.clear()
            {
                tracing::warn!(group = %id, %error, "the damaged journal was not emptied");
            }
            sleep(RETRY).await;
        }
    }

    async fn keep_maintaining(&self, group: &Group, disk: &Arc<DiskJournal>) -> Result<Infallible, GroupError> {
        let (age, bytes_max) = self.0.journals.limits.get().copied().unwrap_or_default();
        loop {
            sleep_until(group.shared().next_beat(POLL_INTERVAL)).await;
            let oldest = self.router().clock().now().before(age.as_millis() as u64);
            trim(disk, |_, time, bytes| time < oldest || bytes > bytes_max).await?;
            self.scrub_journal(group, disk).await?;
            disk.sync().await?;
        }
    }

    /// After a purge or the destruction of a key, drops the steps up to the last one with an erased ciphertext. Most
    /// purges erase only data older than the journal, which then stays intact.
    async fn scrub_journal(&self, group: &Group, disk: &Arc<DiskJournal>) -> Result<(), GroupError> {
        let mut fences = Vec::new();
        for group in [group, self.get(GroupId::Directory)?] {
            fences.extend(group.read(|state| state.0.get(FENCE.tag))?.unwrap_or_default());
        }
        append(group, disk).await?;
        let Some(head) = group.with_serving(|copy| disk.unscrubbed(copy, &fences))? else { return Ok(()) };
        let (mut after, mut last_erased) = (0, None);
        while after < head {
            let (reader, journal) = (group.clone(), disk.clone());
            // The inner error is the journal's, and must not count as damage to the state.
            let find = move || {
                reader.read_watch(|state| {
                    Ok(journal.find_erased(after, head, |key, row| watch::is_erased(state.0, key, row)))
                })
            };
            let (examined, erased) = group.work(true, find).await??;
            (after, last_erased) = (examined.unwrap_or(head), erased.or(last_erased));
        }
        trim(disk, |index, _, _| Some(index) <= last_erased).await?;
        // Steps that were trimmed earlier may still be in the files.
        disk.compact().await?;
        tracing::info!(event = "retention", group = %group.id(), ?last_erased, "the journal was scrubbed");
        Ok(disk.note_scrubbed(fences)?)
    }

    /// Stores the last changes of the stopped groups. Their states are flushed, so no replay would bring them back.
    pub(super) async fn close_journals(&self) {
        for group in self.iter() {
            let Some(disk) = self.open_journals().get(&group.id()).cloned().flatten() else { continue };
            let appended = append(group, &disk).await;
            if let Err(error) = appended.and(disk.sync().await) {
                tracing::warn!(group = %group.id(), %error, "the journal lacks the last changes");
            }
        }
    }

    /// Empties a journal that this port kept as a core node, and that nothing would scrub any more.
    async fn erase_former_journal(&self, id: GroupId) -> storage::Result<()> {
        if self.0.engine.read_file(&marker(id))?.is_none_or(|file| file.is_empty()) {
            return Ok(());
        }
        let disk = DiskJournal::new(id, self.0.engine.mirror(id, SIDE)?);
        disk.clear()?;
        disk.compact().await?;
        self.0.engine.write_file(&marker(id), &[])
    }

    /// Empties the journal of a removed group.
    pub(super) async fn erase_journal(&self, id: GroupId) -> storage::Result<()> {
        let Some(disk) = self.open_journals().get(&id).cloned().flatten() else { return Ok(()) };
        disk.clear()?;
        disk.compact().await
    }
}

async fn keep_appending(group: &Group, disk: &DiskJournal) -> Result<Infallible, GroupError> {
    loop {
        append(group, disk).await?;
        sleep_until(group.shared().next_beat(group.shared().heartbeat)).await;
    }
}

async fn append(group: &Group, disk: &DiskJournal) -> storage::Result<()> {
    while group.with_serving(|copy| disk.append(copy))? {
        yield_now().await;
    }
    Ok(())
}

async fn trim(disk: &DiskJournal, is_due: impl Fn(u64, UnixMillis, u64) -> bool) -> storage::Result<()> {
    while disk.trim(&is_due)? {
        yield_now().await;
    }
    Ok(())
}
