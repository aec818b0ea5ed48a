//! The logs and votes of all groups in one store.
//!
//! The sync rule: an append is acknowledged, or a vote answered, only after a sync that started after the
//! write has returned. One sync covers the concurrent appends of all groups.

mod sizes;

pub(crate) use sizes::Sizes;

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Debug;
use std::io;
use std::ops::{Bound, Range, RangeBounds};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::Stream;
use model::base::codec::{self, CodecError, Stored};
use model::base::ids::GroupId;
use model::base::known_bugs::{KnownBug, planted};
use openraft::OptionalSend;
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};

use crate::flush::Flusher;
use crate::metrics::LogMetrics;
use crate::storage::{Op, StorageError, Store, keys};
use crate::types::{Config, Entry, LogId, StoredLogId, StoredVote, Vote, decode_entry, encode_entry};

/// The maximum bytes of entries that one read returns for replication or apply.
const READ_BYTES_MAX: usize = 1024 * 1024;
/// The maximum number of a group's newest entries kept in memory.
const RECENT_ENTRIES_MAX: usize = 512;
/// The maximum total size of those entries.
const RECENT_BYTES_MAX: usize = 4 * 1024 * 1024;

/// All logs of a node.
#[derive(Clone)]
pub struct Logs {
    store: Arc<dyn Store>,
    flusher: Arc<Flusher>,
    sizes: Arc<Mutex<BTreeMap<GroupId, Sizes>>>,
}

impl Logs {
    /// Starts the flush worker over a store. It ends when the last log is dropped.
    pub fn start(store: Arc<dyn Store>, metrics: LogMetrics) -> Self {
        Self { flusher: Arc::new(Flusher::start(store.clone(), metrics)), store, sizes: Arc::default() }
    }

    /// The store.
    pub fn store(&self) -> &Arc<dyn Store> {
        &self.store
    }

    /// The longest sync since the last call, including one in progress.
    pub fn longest_sync(&self) -> Duration {
        self.flusher.longest_sync()
    }

    /// The log of one group.
    pub fn group(&self, group: GroupId) -> LogStore {
        LogStore { group, logs: self.clone(), recent: Arc::default(), unwritten: None }
    }

    /// Returns once all earlier writes are durable.
    pub async fn sync(&self) -> io::Result<()> {
        self.flusher.sync().await
    }
}

/// The log of one group, as openraft uses it.
#[derive(Clone)]
pub struct LogStore {
    group: GroupId,
    logs: Logs,
    recent: Arc<Mutex<Recent>>,
    /// A commit index that is written with the next entries.
    unwritten: Option<LogId>,
}

/// The newest entries, so that replication and apply do not read back what was just written.
#[derive(Default)]
struct Recent {
    /// Consecutive entries, with their sizes.
    entries: VecDeque<(usize, Entry)>,
    bytes: usize,
}

impl Recent {
    /// Adds an entry. It replaces those from its index on, and after a gap it replaces all.
    fn push(&mut self, entry: Entry, bytes: usize) {
        self.truncate_from(entry.log_id.index);
        if self.entries.back().is_some_and(|(_, last)| last.log_id.index + 1 != entry.log_id.index) {
            *self = Self::default();
        }
        self.bytes += bytes;
        self.entries.push_back((bytes, entry));
        while self.entries.len() > RECENT_ENTRIES_MAX || self.bytes > RECENT_BYTES_MAX {
            let Some((bytes, _)) = self.entries.pop_front() else { break };
            self.bytes -= bytes;
        }
    }

    fn count_before(&self, index: u64) -> usize {
        let first = self.entries.front().map_or(0, |(_, entry)| entry.log_id.index);
        index.saturating_sub(first).min(self.entries.len() as u64) as usize
    }

    fn remove(&mut self, positions: Range<usize>) {
        self.bytes -= self.entries.drain(positions).map(|(bytes, _)| bytes).sum::<usize>();
    }

    fn truncate_from(&mut self, index: u64) {
        self.remove(self.count_before(index)..self.entries.len());
    }

    fn purge(&mut self, upto: u64) {
        self.remove(0..self.count_before(upto + 1));
    }

    /// The entries of a range that is not empty, as many as fit `READ_BYTES_MAX`, if all of it is here.
    fn range(&self, from: u64, to: u64) -> Option<Vec<Entry>> {
        let positions = self.count_before(from)..self.count_before(to);
        if positions.len() as u64 != to - from {
            return None;
        }
        let (mut found, mut bytes) = (Vec::with_capacity(positions.len()), 0);
        for (size, entry) in self.entries.range(positions) {
            bytes += size;
            if bytes > READ_BYTES_MAX && !found.is_empty() {
                break;
            }
            found.push(entry.clone());
        }
        Some(found)
    }
}

impl LogStore {
    /// Gives access to the sizes of the group's entries, which all handles of its log share.
    pub(crate) fn with_sizes<T>(&self, access: impl FnOnce(&mut Sizes) -> T) -> T {
        access(self.logs.sizes.lock().unwrap_or_else(PoisonError::into_inner).entry(self.group).or_default())
    }

    fn recent(&self) -> std::sync::MutexGuard<'_, Recent> {
        self.recent.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn read<T: Stored>(&self, key: &[u8]) -> io::Result<Option<T>> {
        let bytes = self.logs.store.get(key).map_err(io::Error::other)?;
        bytes.map(|bytes| codec::decode(&bytes).map_err(|error| self.unreadable(error))).transpose()
    }

    fn unreadable(&self, error: CodecError) -> io::Error {
        io::Error::other(StorageError::of_codec(format!("the log of {}", self.group), error))
    }

    fn damaged(&self, reason: String) -> io::Error {
        io::Error::other(StorageError::Damaged { place: format!("the log of {}", self.group), reason })
    }

    fn write(&self, ops: Vec<Op>) -> io::Result<()> {
        self.logs.store.write(ops).map_err(io::Error::other)
    }

    fn committed_row(&self, committed: LogId) -> io::Result<Op> {
        let stored = codec::encode(&StoredLogId::from(committed)).map_err(io::Error::other)?;
        Ok(Op::Put(keys::committed(self.group), stored))
    }

    /// Entries of `from..to`, as many as fit `READ_BYTES_MAX`, at least one.
    fn entries(&self, from: u64, to: u64) -> io::Result<Vec<Entry>> {
        if from >= to {
            return Ok(Vec::new());
        }
        if let Some(entries) = self.recent().range(from, to) {
            return Ok(entries);
        }
        let (mut rows, mut bytes) = (Vec::new(), 0);
        let scanned =
            self.logs.store.scan(&keys::entry(self.group, from), &keys::entry(self.group, to), &mut |_, row| {
                bytes += row.len();
                if bytes > READ_BYTES_MAX && !rows.is_empty() {
                    return false;
                }
                rows.push(row.to_vec());
                true
            });
        scanned.map_err(io::Error::other)?;
        let mut entries: Vec<Entry> = Vec::with_capacity(rows.len());
        for row in rows {
            let entry = decode_entry(&row).map_err(|error| self.unreadable(error))?;
            let expected = entries.last().map_or(from, |before| before.log_id.index + 1);
            let index = entry.log_id.index;
            if index != expected && !(entries.is_empty() && self.may_begin_with(index, from)?) {
                return Err(self.damaged(format!("entry {expected} is missing")));
            }
            entries.push(entry);
        }
        if entries.is_empty() && self.is_gap(from, to)? {
            return Err(self.damaged(format!("entries {from} to {} are missing", to - 1)));
        }
        Ok(entries)
    }

    /// Whether an empty range is a gap in the log: it was not purged, and later entries exist.
    fn is_gap(&self, from: u64, to: u64) -> io::Result<bool> {
        let purged = self.read::<StoredLogId>(&keys::purged(self.group))?;
        if from == 0 || purged.is_some_and(|purged| from <= purged.index) {
            return Ok(false);
        }
        let mut has_later_entries = false;
        let (from, end) = (keys::entry(self.group, to), keys::entry(self.group, u64::MAX));
        let scanned = self.logs.store.scan(&from, &end, &mut |_, _| {
            has_later_entries = true;
            false
        });
        scanned.map_err(io::Error::other)?;
        Ok(has_later_entries)
    }

    /// Whether `index` is a valid first entry for a read from `from`: all earlier entries were purged, or it is the
    /// first entry of a log, which need not start at 0.
    fn may_begin_with(&self, index: u64, from: u64) -> io::Result<bool> {
        let purged = self.read::<StoredLogId>(&keys::purged(self.group))?;
        Ok(match purged {
            Some(purged) => from <= purged.index && index == purged.index + 1,
            None => from == 0 && index == 1,
        })
    }

    fn bounds(range: &impl RangeBounds<u64>) -> (u64, u64) {
        let from = match range.start_bound() {
            Bound::Included(at) => *at,
            Bound::Excluded(at) => at.saturating_add(1),
            Bound::Unbounded => 0,
        };
        let to = match range.end_bound() {
            Bound::Included(at) => at.saturating_add(1),
            Bound::Excluded(at) => *at,
            Bound::Unbounded => u64::MAX,
        };
        (from, to)
    }
}

impl RaftLogReader<Config> for LogStore {
    async fn entries_stream<RB>(&mut self, range: RB) -> impl Stream<Item = Result<Entry, io::Error>> + OptionalSend
    where
        RB: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        // openraft collects this stream. A range is one advance of the commit index, and so is bounded by what was in
        // flight; the long replay after a restart goes by `read_committed`, in small chunks.
        let (from, to) = Self::bounds(&range);
        let log = self.clone();
        let start = (log, from, Vec::new().into_iter());
        Box::pin(futures_util::stream::unfold(start, move |(log, at, mut piece)| async move {
            if piece.len() == 0 {
                match log.entries(at, to) {
                    Ok(entries) => piece = entries.into_iter(),
                    Err(error) => return Some((Err(error), (log, to, piece))),
                }
            }
            let entry: Entry = piece.next()?;
            let next = entry.log_id.index + 1;
            Some((Ok(entry), (log, next, piece)))
        }))
    }

    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry>, io::Error> {
        let (mut from, to) = Self::bounds(&range);
        let mut all = Vec::new();
        loop {
            let piece = self.entries(from, to)?;
            let Some(last) = piece.last() else { return Ok(all) };
            from = last.log_id.index + 1;
            all.extend(piece);
        }
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> Result<Vec<Entry>, io::Error> {
        self.entries(start, end)
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, io::Error> {
        Ok(self.read::<StoredVote>(&keys::vote(self.group))?.map(Vote::from))
    }
}

impl RaftLogStorage<Config> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<Config>, io::Error> {
        let purged = self.read::<StoredLogId>(&keys::purged(self.group))?.map(LogId::from);
        let mut last = None;
        let (from, to) = (keys::entry(self.group, 0), keys::entry(self.group, u64::MAX));
        let scanned = self.logs.store.scan_back(&from, &to, &mut |_, row| {
            last = Some(row.to_vec());
            false
        });
        scanned.map_err(io::Error::other)?;
        let last = last.map(|row| decode_entry(&row).map_err(|error| self.unreadable(error))).transpose()?;
        let last_log_id = last.map(|entry| entry.log_id).or(purged);
        Ok(LogState { last_purged_log_id: purged, last_log_id })
    }

    async fn get_log_reader(&mut self) -> Self::LogReader {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), io::Error> {
        let stored = codec::encode(&StoredVote::from(vote)).map_err(io::Error::other)?;
        self.write(vec![Op::Put(keys::vote(self.group), stored)])?;
        if planted(KnownBug::VoteNotSynced) {
            return Ok(());
        }
        self.logs.sync().await
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), io::Error> {
        // The commit index is not synced. It only bounds the work after a restart, and an older saved value is still a
        // committed index.
        let Some(committed) = committed else { return Ok(()) };
        if matches!(self.group, GroupId::Audit(_)) {
            // Defer the write until the next append. After a restart, an offline port needs the other groups' commit
            // indexes to answer, but an audit replica can wait for its leader.
            self.unwritten = Some(committed);
            return Ok(());
        }
        self.write(vec![self.committed_row(committed)?])
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>, io::Error> {
        Ok(self.unwritten.or(self.read::<StoredLogId>(&keys::committed(self.group))?.map(LogId::from)))
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Config>) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let mut ops = Vec::new();
        let mut fresh = Vec::new();
        for entry in entries {
            let bytes = encode_entry(&entry).map_err(io::Error::other)?;
            let key = keys::entry(self.group, entry.log_id.index);
            fresh.push((entry, bytes.len()));
            ops.push(Op::Put(key, bytes));
        }
        if let Some(committed) = self.unwritten.take() {
            ops.push(self.committed_row(committed)?);
        }
        self.write(ops)?;
        self.with_sizes(|sizes| fresh.iter().for_each(|(entry, bytes)| sizes.push(entry.log_id.index, *bytes)));
        {
            let mut recent = self.recent();
            fresh.into_iter().for_each(|(entry, bytes)| recent.push(entry, bytes));
        }
        if planted(KnownBug::AnswerBeforeSync) {
            callback.io_completed(Ok(()));
            return Ok(());
        }
        self.logs.flusher.call_when_synced(callback).await
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> Result<(), io::Error> {
        let from = last.map_or(0, |last| last.index + 1);
        self.recent().truncate_from(from);
        self.with_sizes(|sizes| sizes.truncate_from(from));
        self.write(vec![Op::DeleteRange(keys::entry(self.group, from), keys::entry(self.group, u64::MAX))])?;
        self.logs.sync().await
    }

    async fn purge(&mut self, upto: LogId) -> Result<(), io::Error> {
        let stored = codec::encode(&StoredLogId::from(upto)).map_err(io::Error::other)?;
        self.recent().purge(upto.index);
        self.with_sizes(|sizes| sizes.purge(upto.index));
        self.write(vec![
            Op::Put(keys::purged(self.group), stored),
            Op::DeleteRange(keys::entry(self.group, 0), keys::entry(self.group, upto.index + 1)),
        ])
    }
}

#[cfg(test)]
mod tests {
    use openraft::EntryPayload;
    use openraft::type_config::TypeConfigExt;

    use super::*;
    use crate::metrics::Registry;
    use crate::storage::Engine;
    use crate::storage::memory::MemoryEngine;
    use crate::types::LeaderId;

    fn entry(index: u64) -> Entry {
        Entry { log_id: LogId::new(LeaderId { term: 1, node_id: 1 }, index), payload: EntryPayload::Blank }
    }

    #[test]
    fn memory_serves_only_ranges_that_it_has_in_full() {
        let read = |recent: &Recent, from: u64, to: u64| {
            recent.range(from, to).map(|entries| Vec::from_iter(entries.iter().map(|entry| entry.log_id.index)))
        };
        let mut recent = Recent::default();
        assert_eq!(read(&recent, 0, 1), None);
        (11..=20).for_each(|index| recent.push(entry(index), 10));
        recent.purge(12);
        recent.push(entry(16), 1);
        assert_eq!((read(&recent, 13, 17), recent.bytes), (Some(vec![13, 14, 15, 16]), 31));
        assert_eq!([read(&recent, 12, 14), read(&recent, 16, 18), read(&recent, 13, u64::MAX)], [None, None, None]);
        (50..=52).for_each(|index| recent.push(entry(index), READ_BYTES_MAX / 2));
        assert_eq!([read(&recent, 16, 17), read(&recent, 50, 53)], [None, Some(vec![50, 51])]);
        recent.push(entry(53), RECENT_BYTES_MAX);
        assert_eq!([read(&recent, 52, 54), read(&recent, 53, 54)], [None, Some(vec![53])]);
        recent.truncate_from(1);
        assert_eq!((read(&recent, 53, 54), recent.bytes), (None, 0));
    }

    #[tokio::test]
    async fn every_handle_of_a_log_knows_the_sizes_of_its_entries() {
        let engine = MemoryEngine::default();
        let logs = Logs::start(engine.log().expect("opens"), LogMetrics::new(&Registry::default()).expect("registers"));
        let bytes = |group| logs.group(group).with_sizes(|sizes| sizes.between(0, u64::MAX));
        let (group, each) = (GroupId::Records(0), encode_entry(&entry(1)).expect("encodes").len() as u64);
        let (mut log, (acknowledge, _acknowledged)) = (logs.group(group), Config::oneshot());
        log.append([1, 2, 3, 4, 5].map(entry), IOFlushed::signal(acknowledge)).await.expect("appends");
        assert_eq!([bytes(group), bytes(GroupId::Directory)], [5 * each, 0]);
        log.truncate_after(Some(entry(4).log_id)).await.expect("truncates");
        log.purge(entry(1).log_id).await.expect("purges");
        assert_eq!(bytes(group), 3 * each);
    }
}
