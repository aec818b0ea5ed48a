//! The latest changes to a copy's watch set, kept in memory for the mirrors that it feeds.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use model::storage::station::Station;
use model::storage::tables::WATCH_HEAD;
use model::storage::watch::Changes;
use tokio::sync::Notify;

use super::history::{History, Leaders};
use crate::machine::State;
use crate::storage::{Op, Result};
use crate::types::{Position, StoredLogId};

/// A mirror that is further behind than this needs the journal on disk.
const BYTES_MAX: usize = 16 << 20;
/// The largest step (one batch of changes) that is kept. A larger one does not fit a message, so a mirror that needs it
/// must be copied again.
const STEP_BYTES_MAX: usize = 2 << 20;
/// A reply holds this much, unless one step is larger.
pub(super) const REPLY_BYTES: usize = 256 * 1024;
/// The approximate memory of a step and of a row, besides keys and values.
const STEP_OVERHEAD: usize = 1_024;
const ROW_OVERHEAD: usize = 64;

pub(crate) struct Journal(Mutex<Steps>);

struct Steps {
    position: Arc<Position>,
    /// No change lies above this index. None until mirrors are enabled.
    head: Option<u64>,
    /// Every change above this index is in `steps`.
    floor: u64,
    steps: VecDeque<Arc<Step>>,
    bytes: usize,
    history: History,
    listener: Option<Arc<Notify>>,
}

struct Step {
    position: Arc<Position>,
    changes: Changes,
    bytes: usize,
}

pub(super) fn row_bytes(key: &[u8], value: &Option<Vec<u8>>) -> usize {
    key.len() + value.as_ref().map_or(0, Vec::len) + ROW_OVERHEAD
}

impl Steps {
    fn of(state: State<'_>) -> Result<Self> {
        let (position, head) = (Arc::new(state.position()?), WATCH_HEAD.get(state.0, &())?);
        let mut history = History::default();
        history.extend(position.applied);
        Ok(Self {
            position,
            head,
            floor: head.unwrap_or(u64::MAX),
            steps: VecDeque::new(),
            bytes: 0,
            history,
            listener: None,
        })
    }
}

impl Journal {
    pub fn open(state: State<'_>) -> Result<Self> {
        Ok(Self(Mutex::new(Steps::of(state)?)))
    }

    /// Starts again after the state was replaced.
    pub fn reopen(&self, state: State<'_>) -> Result<()> {
        *self.lock() = Steps::of(state)?;
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, Steps> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn position(&self) -> Arc<Position> {
        self.lock().position.clone()
    }

    pub fn head(&self) -> Option<u64> {
        self.lock().head
    }

    /// Whether an entry and this copy are of the same log. None if that cannot be told from memory.
    pub fn agrees_with(&self, id: StoredLogId) -> Option<bool> {
        self.lock().history.agrees_with(id)
    }

    /// Notes a leader's last entry, which may be a mirror's position although no batch of this copy ends there.
    pub fn observe(&self, id: Option<StoredLogId>) {
        self.lock().history.extend(id);
    }

    pub(super) fn leaders(&self) -> Leaders {
        self.lock().history.leaders()
    }

    /// Wakes the listener once, at the next change. Rows local to one station are ignored: they change all the time.
    pub(super) fn wake_at_next_change(&self, listener: &Arc<Notify>) {
        self.lock().listener.get_or_insert_with(|| listener.clone());
    }

    /// Whether it has every change after an index.
    pub(super) fn reaches(&self, index: u64) -> bool {
        index >= self.lock().floor
    }

    /// The row to store with every batch of changes, which records their index. After a restart it lets this copy serve
    /// a mirror that has reached that index, although the journal in memory is empty.
    pub fn head_row(position: &Position) -> Op {
        Op::Put(WATCH_HEAD.tag.to_vec(), position.index().to_be_bytes().to_vec())
    }

    /// Adds the changes that led to a position, after they were stored.
    pub fn record(&self, position: Position, changes: Changes) {
        let (mut all, position) = (self.lock(), Arc::new(position));
        all.position = position.clone();
        all.history.extend(position.applied);
        if changes.is_empty() {
            return;
        }
        if let Some(listener) = all.listener.take_if(|_| changes.keys().any(|key| !Station::is_local(key))) {
            listener.notify_one();
        }
        let bytes = STEP_OVERHEAD + changes.iter().map(|(key, value)| row_bytes(key, value)).sum::<usize>();
        (all.head, all.floor) = (Some(position.index()), all.floor.min(position.index()));
        all.bytes += bytes;
        all.steps.push_back(Arc::new(Step { position, changes, bytes }));
        while (all.bytes > BYTES_MAX || bytes > STEP_BYTES_MAX)
            && let Some(oldest) = all.steps.pop_front()
        {
            all.bytes -= oldest.bytes;
            all.floor = oldest.position.index();
        }
    }

    /// The next changes after an index, the position that they lead to, and whether more follow. None if some are gone.
    /// A step that began before the index is sent whole: it holds final values, so the overlap does no harm.
    pub fn since(&self, index: u64) -> Option<(Changes, Arc<Position>, bool)> {
        let all = Some(self.lock()).filter(|all| index >= all.floor)?;
        let first = all.steps.partition_point(|step| step.position.index() <= index);
        let (mut selected, mut bytes) = (Vec::new(), 0);
        for step in all.steps.range(first..) {
            bytes += step.bytes;
            if bytes > REPLY_BYTES && !selected.is_empty() {
                break;
            }
            selected.push(step.clone());
        }
        let has_more = first + selected.len() < all.steps.len();
        let position = selected.last().filter(|_| has_more).map_or(&all.position, |last| &last.position).clone();
        drop(all);
        let mut changes = Changes::new();
        selected.iter().for_each(|step| changes.extend(step.changes.clone()));
        Some((changes, position, has_more))
    }

    /// All changes after an index, and the position that they lead to. None if some are gone, or they are too large.
    pub(super) fn all_since(&self, index: u64, bytes_max: usize) -> Option<(Changes, Arc<Position>)> {
        let all = Some(self.lock()).filter(|all| index >= all.floor)?;
        let first = all.steps.partition_point(|step| step.position.index() <= index);
        all.steps.range(first..).try_fold(bytes_max, |room, step| room.checked_sub(step.bytes))?;
        let (selected, position) = (Vec::from_iter(all.steps.range(first..).cloned()), all.position.clone());
        drop(all);
        let mut changes = Changes::new();
        selected.iter().for_each(|step| changes.extend(step.changes.clone()));
        Some((changes, position))
    }
}

#[cfg(test)]
mod tests {
    use model::storage::MemoryRows;

    use super::*;

    #[test]
    fn a_journal_gives_every_change_after_an_index_or_none() {
        let journal = Journal::open(State(MemoryRows::EMPTY)).expect("opens");
        let record = |index, bytes: Option<usize>| {
            let position = Position { applied: Some(StoredLogId { term: 1, node: 1, index }), ..Position::start() };
            journal
                .record(position, bytes.map(|bytes| (vec![index as u8], Some(vec![0; bytes]))).into_iter().collect());
        };
        let since = |index| {
            let (changes, position, has_more) = journal.since(index)?;
            Some((changes.into_keys().flatten().collect::<Vec<_>>(), position.index(), has_more))
        };
        record(1, None);
        assert_eq!(since(1), None, "mirrors are not enabled");
        for (index, bytes) in [(2, Some(1)), (5, Some(1)), (6, Some(REPLY_BYTES)), (9, None)] {
            record(index, bytes);
        }
        assert_eq!(since(1), None);
        assert_eq!(since(3), Some((vec![5], 5, true)));
        assert_eq!(since(5), Some((vec![6], 9, false)));
        let all_since = |index, bytes| journal.all_since(index, bytes).map(|(all, at)| (all.len(), at.index()));
        assert_eq!([1, 3].map(|index| all_since(index, 2 * REPLY_BYTES)), [None, Some((2, 9))]);
        assert_eq!([3, 6].map(|index| all_since(index, REPLY_BYTES)), [None, Some((0, 9))]);
        record(10, Some(STEP_BYTES_MAX));
        assert_eq!((since(9), since(10)), (None, Some((vec![], 10, false))));
    }
}
