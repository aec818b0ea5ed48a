//! Which copy of a group this node reads: its replica, a mirror of the watch set, or a replaced state. Only the group's
//! follower task and the installation of a snapshot change that, and they hold the replica's position lock meanwhile.

mod next;
mod replaced;

pub use next::NextCopy;
pub(crate) use next::has_backlog;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock};

use model::base::ids::{GroupId, NodeId};
use model::cluster::feature::Feature;
use model::storage::watch::{Changes, Guarded};
use tokio::time::Instant;

use self::replaced::Replaced;
use super::{Machine, Overlay, State};
use crate::mirror::{Journal, Mirror};
use crate::storage::checked::{verified, with_checksum};
use crate::storage::{CachedStore, Engine, Op, Part, Result, StorageError, Store, keys};
use crate::types::Position;

/// The most changes in a search feed that is carried over to another copy.
const CARRIED_FEED_MAX: usize = 50_000;

/// The content of the mirror's file while the search index still has the rows of a discarded mirror.
const DISCARDED: u8 = 2;

#[derive(Default)]
pub(super) struct Copies {
    has_stale_index: AtomicBool,
    /// Whether the state and the mirror are being rebuilt after damage.
    pub(super) rebuilding: [AtomicBool; 2],
    /// Whether a mirror has served since the replica last did. Only then can the log have been deleted.
    pub(super) has_served_mirror: AtomicBool,
    /// Whether a state goes on serving after a snapshot has replaced it.
    may_retain: AtomicBool,
    current: RwLock<Current>,
    /// The group was removed. Its empty stores must not answer a reader that still has a route to it.
    is_erased: AtomicBool,
    /// The two stores (sides 0 and 1) that can hold a mirror, once they are open. A new mirror is built in one while
    /// the other serves.
    stores: Mutex<[Option<Arc<dyn Store>>; 2]>,
}

#[derive(Clone, Default)]
struct Current {
    /// Changes whenever reads switch to another copy.
    number: u64,
    /// The complete mirror, if there is one.
    mirror: Option<Arc<Mirror>>,
    reads_mirror: bool,
    /// Read instead of the replica, and never together with a mirror.
    replaced: Option<Arc<Replaced>>,
    next: Option<NextCopy>,
}

impl Current {
    fn serving(&self) -> Option<Arc<Mirror>> {
        self.mirror.as_ref().filter(|_| self.reads_mirror).cloned()
    }
}

/// The content of the marker file that names a complete mirror. It gets a checksum only from the feature level that
/// adds them, because earlier releases cannot read one.
fn marker_of(mirror: &Mirror) -> Result<Vec<u8>> {
    let content = [mirror.side, mirror.has_all_documents.into()];
    Ok(if State(&*mirror.store).level()?.has(Feature::MarkerChecksums) {
        with_checksum(&content)
    } else {
        content.to_vec()
    })
}

/// Parses a marker file: which of the two stores holds the mirror, and whether the mirror has all documents. None if
/// the file is damaged.
fn read_marker(file: &[u8]) -> Option<(u8, bool)> {
    match verified(file).unwrap_or(file) {
        [side @ 0..=1, documents @ 0..=1] => Some((*side, *documents == 1)),
        _ => None,
    }
}

/// Deletes every row, also from the files.
async fn wipe(store: &dyn Store) -> Result<()> {
    if store.get(keys::APPLIED)?.is_some() {
        store.write(vec![Op::DeleteRange(vec![0], vec![0xff])])?;
        store.sync().await?;
        store.compact().await?;
    }
    Ok(())
}

/// Extends the new copy's search feed back to where the old one's begins, so that the search index continues.
fn carry_feed(old: &dyn Store, new: &dyn Store) -> Result<()> {
    let (from, to) = (State(old).feed_trimmed()?, State(new).feed_trimmed()?);
    if from >= to || State(old).position()?.index() < to {
        return Ok(());
    }
    let mut batch = vec![Op::Put(keys::FEED_TRIMMED.to_vec(), from.to_be_bytes().to_vec())];
    let mut changes = 0;
    old.scan(&keys::feed(from + 1, 0), &keys::feed(to + 1, 0), &mut |key, value| {
        batch.push(Op::Put(key.to_vec(), value.to_vec()));
        // A damaged row is reported when the feed is read.
        changes += model::storage::feed::changes_in(key, value).map_or(1, |row| row.len());
        changes < CARRIED_FEED_MAX
    })?;
    if changes < CARRIED_FEED_MAX { new.write(batch) } else { Ok(()) }
}

/// Reads the rows that a switch between copies needs.
fn read_for_switch(store: &dyn Store) -> Result<()> {
    State(store).position()?;
    State(store).level()?;
    State(store).moved()?;
    has_backlog(store, State(store).feed_trimmed()?)?;
    store.scan(&keys::feed(0, 0), &keys::feed(u64::MAX, 0), &mut |_, _| true)?;
    Ok(())
}

impl Machine {
    fn current(&self) -> Current {
        self.with_current(Current::clone)
    }

    /// `read` must take no lock.
    fn with_current<T>(&self, read: impl FnOnce(&Current) -> T) -> T {
        let current = self.0.copies.current.read().unwrap_or_else(PoisonError::into_inner);
        read(&current)
    }

    /// Changes whenever reads switch to another copy.
    #[doc(hidden)]
    pub fn copy_number(&self) -> u64 {
        self.with_current(|current| current.number)
    }

    /// The complete mirror, whether or not it is read.
    pub(crate) fn mirror(&self) -> Option<Arc<Mirror>> {
        self.with_current(|current| current.mirror.clone())
    }

    /// The mirror, if reads go to it.
    pub(crate) fn serving_mirror(&self) -> Option<Arc<Mirror>> {
        self.with_current(Current::serving)
    }

    /// Whether reads go to the state that Raft applies entries to.
    pub(super) fn reads_replica(&self) -> bool {
        self.with_current(|current| current.replaced.is_none() && current.serving().is_none())
    }

    pub(super) fn serving_store(&self) -> Arc<dyn Store> {
        match self.current() {
            Current { mirror: Some(mirror), reads_mirror: true, .. } => mirror.store.clone(),
            Current { replaced: Some(replaced), .. } => replaced.store.clone(),
            _ => self.0.store.clone() as Arc<dyn Store>,
        }
    }

    /// Reads the journal of the copy that serves.
    pub(crate) fn with_journal<T>(&self, read: impl FnOnce(&Journal) -> T) -> T {
        match self.current() {
            Current { mirror: Some(mirror), reads_mirror: true, .. } => read(&mirror.journal),
            Current { replaced: Some(replaced), .. } => read(&replaced.journal),
            _ => read(&self.0.journal),
        }
    }

    pub(crate) fn replica_position(&self) -> Arc<Position> {
        self.0.journal.position()
    }

    /// A log index that covers the replica's changes to the watch set. None until mirrors are enabled.
    pub(crate) fn watch_head(&self) -> Option<u64> {
        self.0.journal.head()
    }

    /// Whether it is known without a read that the copy that serves has no key with this prefix.
    pub(crate) fn lacks(&self, prefix: &[u8]) -> bool {
        self.with_memory(|store| store.lacks(prefix)).unwrap_or(false)
    }

    /// A row of the copy that serves, if it is known without a read. `Some(None)`: the copy has no such row.
    #[doc(hidden)]
    pub fn remembered(&self, key: &[u8]) -> Option<Option<Vec<u8>>> {
        self.with_memory(|store| store.known_row(key))?
    }

    /// Asks the store that serves for what it has in memory. None if that cannot be relied on.
    fn with_memory<T>(&self, look_up: impl FnOnce(&dyn Store) -> T) -> Option<T> {
        // Hold the lock, so that the copy is not replaced and wiped meanwhile.
        let current = self.0.copies.current.read().unwrap_or_else(PoisonError::into_inner);
        let store: &dyn Store = match &*current {
            Current { mirror: Some(mirror), reads_mirror: true, .. } => &*mirror.store,
            Current { replaced: Some(_), .. } => return None,
            _ => &*self.0.store,
        };
        let answer = look_up(store);
        (!self.0.copies.is_erased.load(Ordering::SeqCst)).then_some(answer)
    }

    /// Runs `read` once, on a consistent view of the serving copy.
    pub(super) fn view(&self, is_watch_read: bool, read: &mut dyn FnMut(State<'_>) -> Result<()>) -> Result<()> {
        let mut is_done = false;
        while !is_done {
            let Current { number, mirror, reads_mirror, replaced, .. } = self.current();
            let mirror = mirror.filter(|_| reads_mirror);
            let store: &dyn Store = match (&mirror, &replaced) {
                (Some(mirror), _) => &*mirror.store,
                (None, Some(replaced)) => &*replaced.store,
                (None, None) => &*self.0.store,
            };
            store.view(&mut |rows| {
                if self.0.copies.is_erased.load(Ordering::SeqCst) {
                    return Err(StorageError::NotMirrored("a removed group"));
                }
                // A copy that was replaced before the view opened may have been wiped, and would look empty.
                is_done = self.copy_number() == number;
                match (is_done, &mirror) {
                    (false, _) => Ok(()),
                    (true, None) => read(State(rows)),
                    (true, Some(_)) => read(State(&Guarded { rows, group: self.0.group, is_watch_read })),
                }
            })?;
        }
        Ok(())
    }

    /// The name of the marker file. It holds the side of the complete mirror and whether that has all documents, or is
    /// empty.
    fn mirror_file(&self) -> String {
        format!("mirror-{}", self.0.group)
    }

    /// This file is non-empty while the log may lack entries that this node has acknowledged. It outlives a damaged
    /// mirror.
    fn served_file(&self) -> String {
        format!("{}.served", self.mirror_file())
    }

    fn note_mirror_served(&self, has_served: bool) -> Result<()> {
        if self.0.copies.has_served_mirror.load(Ordering::SeqCst) != has_served {
            let content: &[u8] = if has_served { &[1] } else { &[] };
            self.0.engine.write_file(&self.served_file(), content)?;
            self.0.copies.has_served_mirror.store(has_served, Ordering::SeqCst);
        }
        Ok(())
    }

    /// Records that a group has no mirror any more. None of the group's mirror stores may be open.
    pub(crate) fn forget_mirror(engine: &dyn Engine, group: GroupId) -> Result<()> {
        let content: &[u8] = if group.is_records() { &[DISCARDED] } else { &[] };
        engine.write_file(&format!("mirror-{group}"), content)
    }

    fn side(&self, side: u8) -> Result<Arc<dyn Store>> {
        let mut stores = self.0.copies.stores.lock().unwrap_or_else(PoisonError::into_inner);
        match &mut stores[usize::from(side)] {
            Some(store) => Ok(store.clone()),
            none => {
                let store = CachedStore::new(self.0.group, self.0.engine.mirror(self.0.group, side)?);
                Ok(none.insert(Arc::new(store)).clone())
            }
        }
    }

    /// Opens the stored mirror, if there is one, and reads it if it is ahead of the replica.
    pub(crate) fn open_mirror(&self) -> Result<()> {
        let has_served = self.0.engine.read_file(&self.served_file())?.is_some_and(|file| !file.is_empty());
        self.0.copies.has_served_mirror.store(has_served, Ordering::SeqCst);
        let file = self.0.engine.read_file(&self.mirror_file())?.unwrap_or_default();
        let mirror = match (&file[..], read_marker(&file)) {
            ([], _) => return self.open_staged(),
            ([DISCARDED], _) => {
                self.0.copies.has_stale_index.store(true, Ordering::SeqCst);
                return Ok(());
            }
            (_, Some((side, has_all_documents))) => Mirror::open(self.side(side)?, side, has_all_documents)?,
            (_, None) => return Err(self.damaged(format!("{} is unreadable", self.mirror_file()))),
        };
        if mirror.index() == 0 {
            return Err(self.damaged("its mirror is missing".into()));
        }
        self.require_supported(State(&*mirror.store).level()?)?;
        let marker = marker_of(&mirror)?;
        if marker.len() > file.len() {
            // The feature level was raised since it was written.
            self.0.engine.write_file(&self.mirror_file(), &marker)?;
        }
        let is_ahead = mirror.index() > self.replica_position().index();
        self.serve(Some(Arc::new(mirror)), is_ahead)?;
        self.open_staged()
    }

    /// Whether a mirror of the directory has served, and the node now has no copy. Unless that is treated as damage,
    /// the node would wait for a copy forever.
    pub(crate) fn has_lost_directory(&self) -> bool {
        self.0.group == GroupId::Directory
            && self.0.copies.has_served_mirror.load(Ordering::SeqCst)
            && self.mirror().is_none()
            && self.replica_position().index() == 0
    }

    fn serve(&self, mirror: Option<Arc<Mirror>>, reads_mirror: bool) -> Result<()> {
        if reads_mirror {
            self.note_mirror_served(true)?;
        }
        match mirror.as_ref().filter(|_| reads_mirror) {
            Some(mirror) => carry_feed(&*self.serving_store(), &*mirror.store)?,
            None => self.serving_mirror().map_or(Ok(()), |old| carry_feed(&*old.store, &*self.0.store))?,
        }
        let mut current = self.0.copies.current.write().unwrap_or_else(PoisonError::into_inner);
        // Closed after the lock is released.
        let replaced = current.replaced.take();
        let is_another = reads_mirror || current.reads_mirror || replaced.is_some();
        self.0.moves.fetch_add(is_another.into(), Ordering::SeqCst);
        let number = current.number + u64::from(is_another);
        *current = Current { number, mirror, reads_mirror, replaced: None, next: None };
        drop(current);
        if is_another { self.announce_replaced() } else { Ok(()) }
    }

    /// Notifies readers that the state was replaced. The caller must have incremented `moves` before the change.
    pub(super) fn announce_replaced(&self) -> Result<()> {
        let store = self.serving_store();
        self.record_moves(State(&*store).moved()?);
        self.reread_level()?;
        self.announce(&State(&*store).position()?, true, true);
        Ok(())
    }

    pub(super) fn announce(&self, position: &Position, changes_cached_rows: bool, is_replaced: bool) {
        self.0.progress.send_modify(|progress| {
            progress.applied = position.index();
            progress.powers += u64::from(changes_cached_rows);
            progress.installs += u64::from(is_replaced);
            progress.reached = progress.reached.with(position.time, Instant::now());
        });
    }

    /// Whether the node has no replica to read: the mirror's membership does not list it, or its state is being
    /// rebuilt.
    fn lacks_replica(&self, mirrored: &Position, me: NodeId) -> bool {
        !mirrored.has_member(me) || self.is_rebuilding(Part::State)
    }

    /// Whether reads would go to a new mirror as soon as it is adopted.
    pub(crate) fn would_read(&self, mirror: &Mirror, me: NodeId) -> bool {
        let mirrored = mirror.journal.position();
        self.current().reads_mirror
            || (self.lacks_replica(&mirrored, me) && mirrored.index() >= self.replica_position().index())
    }

    /// Switches to the mirror once this node has left the group, and to the replica once it has joined and caught up.
    /// Both switches wait for the search index.
    pub(crate) async fn switch_copy(&self, me: NodeId) -> Result<()> {
        let Current { mirror: Some(mirror), reads_mirror, .. } = self.current() else { return Ok(()) };
        if self.staged_mirror().is_some() {
            return Ok(());
        }
        let mirrored = mirror.journal.position();
        let is_wanted = |replica: &Position| match reads_mirror {
            true => replica.has_member(me),
            false => self.lacks_replica(&mirrored, me),
        };
        let is_due = |replica: &Position| match reads_mirror {
            true => is_wanted(replica) && replica.index() >= mirrored.index(),
            false => is_wanted(replica) && mirrored.index() >= replica.index(),
        };
        if !is_wanted(&self.replica_position()) {
            self.set_next(None);
        }
        if is_due(&self.replica_position()) {
            let replica = self.0.position.lock().await;
            if is_due(&replica) && self.prepare(Some(&mirror).filter(|_| !reads_mirror))? {
                let copy = if reads_mirror { "replica" } else { "mirror" };
                tracing::info!(event = "placement", group = %self.0.group, copy, "reads turn to another copy");
                self.serve(Some(mirror), !reads_mirror)?;
            }
        }
        Ok(())
    }

    /// An empty mirror beside the complete one.
    pub(crate) async fn empty_mirror(&self, has_all_documents: bool) -> Result<Arc<Mirror>> {
        let side = self.mirror().map_or(0, |mirror| 1 - mirror.side);
        self.unstage()?;
        let store = self.side(side)?;
        wipe(&*store).await?;
        Ok(Arc::new(Mirror::open(store, side, has_all_documents)?))
    }

    /// Replaces the complete mirror with a new one that is at least as recent. If the new mirror was staged as the next
    /// copy and is not behind the replica, reads switch to it at once.
    pub(crate) async fn adopt_mirror(&self, mirror: Arc<Mirror>) -> Result<()> {
        // Reset the mirror's journal. It holds the pages of the initial copy, which must not be passed on as changes.
        mirror.store.write(vec![Journal::head_row(&mirror.journal.position())])?;
        mirror.journal.reopen(State(&*mirror.store))?;
        mirror.store.sync().await?;
        self.0.engine.write_file(&self.mirror_file(), &marker_of(&mirror)?)?;
        let (locked, old) = (self.0.position.lock().await, self.current());
        let is_due = self.next_as(Some(&mirror)).is_some() && mirror.index() >= locked.index();
        self.serve(Some(mirror), old.reads_mirror || is_due)?;
        drop(locked);
        self.unstage()?;
        match old.mirror {
            Some(old) => wipe(&*old.store).await,
            None => Ok(()),
        }
    }

    /// Deletes the mirrors of a group whose replica serves.
    pub(crate) async fn drop_mirrors(&self) -> Result<()> {
        if let Some(mirror) = self.mirror() {
            mirror.store.sync().await?;
        }
        self.0.store.sync().await.inspect_err(|error| self.fail_in(Part::State, error))?;
        self.unstage()?;
        self.0.engine.write_file(&self.mirror_file(), &[])?;
        self.serve(None, false)?;
        // While the mirror is being rebuilt, the replica may not have caught up with the lost one.
        if !self.is_rebuilding(Part::Mirror) {
            self.note_mirror_served(false)?;
        }
        self.wipe_mirrors().await
    }

    /// Stops the node after a storage error in the follower task, which uses both the replica's and the mirror's store.
    /// The mirror is blamed only if the replica's rows that a switch needs can be read.
    pub(crate) fn fail_in_either(&self, error: &StorageError) {
        match read_for_switch(&*self.0.store) {
            Ok(()) => self.fail_in(Part::Mirror, error),
            Err(replica_error) => self.fail_in(Part::State, &replica_error),
        }
    }

    /// Deletes a records group's mirrors because they were copied from a different log than the group now has. No new
    /// mirror is built until the search index is empty.
    pub(crate) async fn discard_mirrors(&self) -> Result<()> {
        self.unstage()?;
        Self::forget_mirror(&*self.0.engine, self.0.group)?;
        let locked = self.0.position.lock().await;
        self.serve(None, false)?;
        drop(locked);
        self.0.copies.has_stale_index.store(true, Ordering::SeqCst);
        // Wakes the indexer.
        self.announce_replaced()?;
        self.wipe_mirrors().await
    }

    /// Whether the search index was built from a mirror that was discarded. If so, empty it and call
    /// [`Self::index_cleared`].
    pub fn has_stale_index(&self) -> bool {
        self.0.copies.has_stale_index.load(Ordering::SeqCst)
    }

    /// Notes that the search index is durably empty.
    pub fn index_cleared(&self) -> Result<()> {
        self.0.engine.write_file(&self.mirror_file(), &[])?;
        self.0.copies.has_stale_index.store(false, Ordering::SeqCst);
        Ok(())
    }

    async fn wipe_mirrors(&self) -> Result<()> {
        let stores = self.0.copies.stores.lock().unwrap_or_else(PoisonError::into_inner).clone();
        for store in stores.into_iter().flatten() {
            wipe(&*store).await?;
        }
        Ok(())
    }

    /// Applies changes to a mirror, and tells its readers.
    pub(crate) fn write_mirror(&self, mirror: &Mirror, position: Position, changes: Changes) -> Result<()> {
        let level = changes.get(keys::LEVEL).and_then(Option::as_ref);
        let level = level.map(|row| model::storage::Value::from_row(keys::LEVEL, row)).transpose()?;
        level.into_iter().try_for_each(|level| self.require_supported(level))?;
        if self.serving_mirror().is_none_or(|serving| serving.side != mirror.side) {
            return mirror.write(position, changes);
        }
        let moves_slots = changes.keys().any(|key| key.starts_with(keys::HELD));
        let changes_cached_rows = Overlay::are_cached(&changes);
        self.0.moves.fetch_add(moves_slots.into(), Ordering::SeqCst);
        let changed = super::changed::records_among(changes.iter().filter(|it| it.1.is_some()).map(|it| it.0));
        mirror.write(position, changes)?;
        self.0.changed.note(changed);
        if moves_slots {
            self.record_moves(State(&*mirror.store).moved()?);
        }
        if level.is_some() {
            self.reread_level()?;
        }
        self.announce(&mirror.journal.position(), changes_cached_rows, false);
        Ok(())
    }

    /// Deletes the state and the snapshots of a replica that is stopped and not read.
    pub(crate) async fn wipe_replica(&self) -> Result<()> {
        let mut position = self.0.position.lock().await;
        for name in self.0.store.checkpoints()? {
            self.0.store.remove_checkpoint(&name).await?;
        }
        wipe(&*self.0.store).await?;
        self.0.hot.clear();
        self.0.posts.reset();
        *position = Position::start();
        self.0.journal.reopen(State(&*self.0.store))
    }

    /// Deletes all copies of a stopped group, including a seed that has no position yet.
    pub(crate) async fn erase(&self) -> Result<()> {
        self.0.copies.is_erased.store(true, Ordering::SeqCst);
        self.0.copies.current.write().unwrap_or_else(PoisonError::into_inner).replaced = None;
        for name in self.0.store.checkpoints()? {
            self.0.store.remove_checkpoint(&name).await?;
        }
        let mirrors = self.0.copies.stores.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let stores = Vec::from_iter(mirrors.into_iter().flatten().chain([self.0.store.clone() as Arc<dyn Store>]));
        for store in stores {
            store.write(vec![Op::DeleteRange(vec![0], vec![0xff])])?;
            store.sync().await?;
            store.compact().await?;
        }
        Ok(())
    }

    /// Stores the last rows and the position of a stopped replica that was seeded, as if a snapshot had arrived.
    pub(crate) async fn finish_seed(&self, batch: Vec<Op>) -> Result<()> {
        let mut position = self.0.position.lock().await;
        self.0.moves.fetch_add(1, Ordering::SeqCst);
        self.0.store.write(batch)?;
        self.0.store.sync().await?;
        self.0.hot.clear();
        *position = State(&*self.0.store).position()?;
        self.0.journal.reopen(State(&*self.0.store))?;
        self.announce_replaced()
    }

    /// Stops the node.
    pub(crate) fn fail(&self, error: &StorageError) {
        self.0.damage.get_or_init(|| error.to_string());
    }
}
