//! The copy that reads switch to next (decision 102). It waits until the search index has caught up with it, and the
//! old copy serves meanwhile.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, PoisonError};

use model::storage::watch::Guarded;

use super::carry_feed;
use crate::machine::{Machine, State};
use crate::mirror::Mirror;
use crate::storage::{Part, Result, StorageError, Store};

/// With more unindexed changes than this, a copy does not start to serve, and a port stops pulling further changes,
/// because every query has to score all of them.
const BACKLOG_MAX: usize = 1_024;

/// A complete copy that waits for the search index; clones share it.
#[doc(hidden)]
#[derive(Clone)]
pub struct NextCopy {
    /// None: the replica.
    pub(super) mirror: Option<Arc<Mirror>>,
    /// The log index that the search index covers, or 0 until it has committed any of this copy.
    indexed: Arc<AtomicU64>,
}

impl NextCopy {
    /// Notes that the search index covers this copy up to a log index, and would continue from it after a restart.
    pub fn note_indexed(&self, index: u64) {
        self.indexed.store(index, Ordering::SeqCst);
    }

    /// The index last passed to [`Self::note_indexed`].
    pub fn indexed(&self) -> Option<u64> {
        Some(self.indexed.load(Ordering::SeqCst)).filter(|index| *index > 0)
    }
}

/// Whether a copy has too many changes after a log index.
pub(crate) fn has_backlog(store: &dyn Store, indexed: u64) -> Result<bool> {
    Ok(State(store).feed(indexed, BACKLOG_MAX + 1)?.len() > BACKLOG_MAX)
}

impl Machine {
    /// The copy that the search index must reach, if one waits for it.
    #[doc(hidden)]
    pub fn next_copy(&self) -> Option<NextCopy> {
        self.current().next
    }

    /// Like [`Self::next_copy`], but only if the waiting copy is `mirror`, or the replica if `mirror` is None.
    pub(crate) fn next_as(&self, mirror: Option<&Arc<Mirror>>) -> Option<NextCopy> {
        self.next_copy().filter(|next| next.mirror.as_ref().map(Arc::as_ptr) == mirror.map(Arc::as_ptr))
    }

    /// The mirror that waits for the search index, unless it is the one that was adopted last.
    pub(crate) fn staged_mirror(&self) -> Option<Arc<Mirror>> {
        let current = self.current();
        current.next?.mirror.filter(|next| current.mirror.is_none_or(|adopted| adopted.side != next.side))
    }

    /// Reads the lookouts of `next` at one moment. None if that copy no longer waits.
    #[doc(hidden)]
    pub fn read_next<T>(&self, next: &NextCopy, read: impl FnOnce(State<'_>) -> Result<T>) -> Result<Option<T>> {
        let (mut read, mut result) = (Some(read), None);
        let viewed = self.store_of(next.mirror.as_ref()).view(&mut |rows| {
            // A copy that was given up before the view opened may have been wiped, and would look empty.
            let is_still_next = self.next_copy().is_some_and(|now| Arc::ptr_eq(&now.indexed, &next.indexed));
            if let Some(read) = read.take().filter(|_| is_still_next) {
                result = Some(read(State(&Guarded { rows, group: self.0.group, is_watch_read: true }))?);
            }
            Ok(())
        });
        if let Err(error @ (StorageError::Broken { .. } | StorageError::Damaged { .. })) = &viewed {
            self.fail_in(if next.mirror.is_some() { Part::Mirror } else { Part::State }, error);
        }
        viewed.map(|()| result)
    }

    fn store_of(&self, mirror: Option<&Arc<Mirror>>) -> Arc<dyn Store> {
        mirror.map_or_else(|| self.0.store.clone() as Arc<dyn Store>, |mirror| mirror.store.clone())
    }

    pub(super) fn set_next(&self, next: Option<NextCopy>) {
        self.0.copies.current.write().unwrap_or_else(PoisonError::into_inner).next = next;
    }

    fn stage(&self, mirror: Option<&Arc<Mirror>>) {
        tracing::info!(group = %self.0.group, is_mirror = mirror.is_some(), "a copy waits for the search index");
        self.set_next(Some(NextCopy { mirror: mirror.cloned(), indexed: Arc::default() }));
    }

    /// Whether the search index of the serving copy can be used for `new` too: `new`'s feed has no gap and no backlog.
    /// The position lock must be held.
    fn continues_the_index(&self, new: &dyn Store) -> Result<bool> {
        let old = self.serving_store();
        carry_feed(&*old, new)?;
        let old = State(&*old);
        Ok(State(new).feed_trimmed()? <= old.feed_trimmed()? && !has_backlog(new, old.position()?.index())?)
    }

    /// Whether the search index has reached the staged copy. If not, wakes the indexer.
    fn is_indexed(&self, mirror: Option<&Arc<Mirror>>) -> Result<bool> {
        let store = self.store_of(mirror);
        if let Some(indexed) = self.next_as(mirror).and_then(|next| next.indexed())
            && State(&*store).feed_trimmed()? <= indexed
            && !has_backlog(&*store, indexed)?
        {
            return Ok(true);
        }
        self.0.progress.send_modify(|_| {});
        Ok(false)
    }

    /// Whether reads may switch to the adopted mirror or to the replica. If not, stages it. The position lock must be
    /// held.
    pub(super) fn prepare(&self, mirror: Option<&Arc<Mirror>>) -> Result<bool> {
        if !self.0.group.is_records() {
            return Ok(true);
        }
        if self.next_as(mirror).is_none() {
            if self.continues_the_index(&*self.store_of(mirror))? {
                return Ok(true);
            }
            self.stage(mirror);
        }
        self.is_indexed(mirror)
    }

    /// Like [`Self::prepare`], for a newly built mirror. The search index then no longer matches the old copy, so with
    /// `survives_restart` the new mirror is recorded in a file, where a restart finds it.
    pub(crate) async fn prepare_mirror(&self, mirror: &Arc<Mirror>, survives_restart: bool) -> Result<bool> {
        if self.next_as(Some(mirror)).is_none() {
            let locked = self.0.position.lock().await;
            if self.continues_the_index(&*mirror.store)? {
                return Ok(true);
            }
            drop(locked);
            mirror.store.sync().await?;
            if survives_restart {
                self.0.engine.write_file(&self.staged_file(), &super::marker_of(mirror)?)?;
            }
            self.stage(Some(mirror));
        }
        self.is_indexed(Some(mirror))
    }

    /// The name of the file that marks a complete mirror that was not adopted yet. It holds the mirror's side and
    /// whether that has all documents, or is empty.
    fn staged_file(&self) -> String {
        format!("{}.next", self.mirror_file())
    }

    /// Stages the mirror that was staged before the restart.
    pub(super) fn open_staged(&self) -> Result<()> {
        let file = self.0.engine.read_file(&self.staged_file())?.unwrap_or_default();
        let Some((side, has_all_documents)) = super::read_marker(&file) else { return Ok(()) };
        if self.mirror().is_none_or(|adopted| adopted.side != side) {
            let mirror = Mirror::open(self.side(side)?, side, has_all_documents)?;
            // The mirror is empty if its store was moved aside after damage.
            if mirror.index() > 0 {
                self.require_supported(State(&*mirror.store).level()?)?;
                self.stage(Some(&Arc::new(mirror)));
            }
        }
        Ok(())
    }

    /// Gives up the copy that waits, if there is one.
    pub(crate) fn unstage(&self) -> Result<()> {
        self.set_next(None);
        match self.0.engine.read_file(&self.staged_file())? {
            Some(file) if !file.is_empty() => self.0.engine.write_file(&self.staged_file(), &[]),
            _ => Ok(()),
        }
    }
}
