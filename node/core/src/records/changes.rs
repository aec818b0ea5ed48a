//! Reads the change logs of all slots as one stream, oldest first (decision 82). It applies no access rule.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use futures_util::future::try_join_all;
use model::base::codec::Stored;
use model::base::error::{Refusal, RefusalCode};
use model::base::ids::{Epoch, RecordId, SlotId};
use model::base::limits::{LIST_LOOKED_AT_MAX, SLOTS};
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::cluster::slots::SlotSet;
use model::records::change_log::{KEPT, LoggedChange, ring_key};
use model::records::record::{Dataset, RecordKind, StoredRecord};
use model::storage::Page;
use model::storage::tables::{CHANGE_HEADS, CHANGES};
use raft::groups::Groups;
use raft::routing::{Routing, Share};
use serde::{Deserialize, Serialize};

use super::batches;
use super::store::{Result, Wanted};
use crate::runtime::error::ApiError;
use crate::runtime::queries::queries;

/// The read-ahead: initially for every slot, and later for a slot whose buffer is empty.
const FIRST_READ: u64 = 4;
const NEXT_READ: u64 = 64;
/// Changes whose records are read together.
const RECORDS_AHEAD: usize = 64;

queries! {
    heavy ChangeHeads {} -> Vec<(SlotId, u64)>
        = |state, _| CHANGE_HEADS.scan(state.0).rows(usize::MAX, |slot, head| (slot, head));
    heavy ChangeRows { wanted: Vec<(SlotId, u64)> } -> Vec<Option<LoggedChange>>
        = |state, _| wanted.iter().map(|(slot, sequence)| CHANGES.get(state.0, &ring_key(*slot, *sequence))).collect();
    heavy ExistingRecords { dataset: Dataset, after: Option<RecordId>, limit: usize } -> Page<StoredRecord>
        = |state, _| state.records(*dataset, *after, *limit);
}

/// A position in the change log. It is valid on every node, wherever the slots are, and encodes to 1 to 5 kB.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeCursor {
    epoch: Epoch,
    /// The last sequence number read, by slot.
    read: Vec<u64>,
}

impl Stored for ChangeCursor {
    const TAG: u16 = 276;
    const VERSION: u8 = 1;
}

/// Why the changes after a cursor are not all known.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Gap {
    /// Newer changes have overwritten them.
    Expired,
    /// The cluster was restored since.
    Restored,
}

impl ChangeCursor {
    /// The position before any change.
    pub fn start(groups: &Groups) -> Self {
        Self { epoch: groups.router().epoch(), read: vec![0; usize::from(SLOTS)] }
    }

    /// This cursor, moved past all changes of one group so far. It needs no other group.
    pub async fn at_head_of(&self, share: &Share) -> Result<Self> {
        require_log(share)?;
        let heads = share.query(&ChangeHeads {}).await?;
        Ok(self.clone().advanced(heads))
    }

    /// Takes the positions of some slots from another cursor.
    pub fn take_slots(&mut self, other: &Self, slots: SlotSet) {
        slots.iter().for_each(|slot| self.read[usize::from(slot.0)] = other.read[usize::from(slot.0)]);
    }

    fn advanced(mut self, heads: Vec<(SlotId, u64)>) -> Self {
        for (slot, head) in heads {
            if let Some(read) = self.read.get_mut(usize::from(slot.0)) {
                *read = head.max(*read);
            }
        }
        self
    }

    /// Skips any lost changes. Changes that still exist stay unread.
    fn skip_gap(&mut self, head: &Self) -> Option<Gap> {
        let restored = self.epoch != head.epoch || self.read.len() != head.read.len();
        let mut gap = restored.then_some(Gap::Restored);
        self.epoch = head.epoch;
        self.read.resize(head.read.len(), 0);
        for (read, head) in self.read.iter_mut().zip(&head.read) {
            if head.saturating_sub(*read) > KEPT || (restored && *read > *head) {
                *read = *head;
                gap.get_or_insert(Gap::Expired);
            }
        }
        gap
    }
}

/// The lookouts and travel documents that changed after a cursor.
pub struct Watched {
    /// The newest version of each, which may be removed or off primary. Purged ones are left out.
    pub records: Vec<StoredRecord>,
    /// The cursor to save once the records have been processed.
    pub cursor: ChangeCursor,
    pub more: bool,
    /// Changes were missed: screen everything again, then continue from `cursor`.
    pub gap: bool,
}

/// The change log, which may be stale unless `RecordStore::catch_up` came first.
pub struct ChangeLog<'a>(pub &'a Groups);

impl ChangeLog<'_> {
    /// The cursor after all changes so far. Take it before reading the records whose changes you will follow, so that
    /// no change is missed.
    pub async fn head(&self) -> Result<ChangeCursor> {
        // A group that is still being set up has no share, and no changes yet.
        let routing = self.0.routing()?;
        routing.shares().try_for_each(require_log)?;
        self.head_in(&routing).await
    }

    async fn head_in(&self, routing: &Routing) -> Result<ChangeCursor> {
        let heads = routing.query_all(&ChangeHeads {}).await?.concat();
        Ok(ChangeCursor::start(self.0).advanced(heads))
    }

    /// The latest log time of any records group.
    pub fn time(&self) -> Result<UnixMillis> {
        self.0.records().try_fold(UnixMillis(0), |time, group| Ok(time.max(group.read(|state| state.position())?.time)))
    }

    /// The changes after a cursor, up to now.
    pub async fn after(&self, cursor: ChangeCursor) -> Result<Changes> {
        let routing = self.0.routing()?;
        let head = self.head_in(&routing).await?;
        Changes::between(routing, cursor, head).await
    }

    /// [`Changes::watched`] of the changes after a cursor.
    pub async fn watched(&self, cursor: &ChangeCursor, limit: usize) -> Result<Watched> {
        self.after(cursor.clone()).await?.watched(limit).await
    }

    /// The next existing records of a dataset, by slot and id: an order that slot moves do not affect.
    pub async fn existing(
        &self,
        dataset: Dataset,
        after: Option<RecordId>,
        limit: usize,
    ) -> Result<Page<StoredRecord>> {
        let routing = self.0.routing()?;
        let pages = routing.query_all(&ExistingRecords { dataset, after, limit }).await?;
        let sort_key = |record: &StoredRecord| (record.header.id.slot(), record.header.id);
        let (mut rows, mut ends) = (Vec::new(), Vec::new());
        for page in pages {
            ends.extend(page.rows.last().filter(|_| page.cut).map(sort_key));
            rows.extend(page.rows);
        }
        let end = ends.into_iter().min();
        rows.retain(|record| end.is_none_or(|end| sort_key(record) <= end));
        rows.sort_by_key(sort_key);
        Ok(Page { rows, cut: end.is_some() })
    }
}

fn require_log(share: &Share) -> Result<()> {
    if !share.group().read(|state| state.level())?.has(Feature::ChangeLog) {
        let text = format!("the change log needs feature level {} in {}", Feature::ChangeLog.level(), share.id());
        return Err(Refusal::new(RefusalCode::WrongState, text).into());
    }
    Ok(())
}

/// Changes by slot and sequence number.
type Loaded = BTreeMap<(SlotId, u64), Option<LoggedChange>>;

async fn load(share: &Share, wanted: Vec<(SlotId, u64)>) -> Result<Loaded> {
    let query = ChangeRows { wanted };
    let rows = if query.wanted.is_empty() { Vec::new() } else { share.query(&query).await? };
    Ok(query.wanted.into_iter().zip(rows).collect())
}

/// Unread changes, merged by log time.
pub struct Changes {
    routing: Arc<Routing>,
    head: ChangeCursor,
    /// The first unread change of each slot.
    next: BTreeMap<(UnixMillis, SlotId), LoggedChange>,
    /// The changes after those in `next`, read ahead.
    loaded: Loaded,
    /// Records that were read ahead.
    records: BTreeMap<Wanted, Option<StoredRecord>>,
    /// The position after the changes that were taken.
    pub cursor: ChangeCursor,
    pub gap: Option<Gap>,
}

impl Changes {
    /// The changes after one cursor and up to another. Only the groups that have any are asked.
    pub async fn between(routing: Arc<Routing>, mut cursor: ChangeCursor, head: ChangeCursor) -> Result<Self> {
        let gap = cursor.skip_gap(&head);
        let (next, loaded, records) = Default::default();
        let mut changes = Self { routing: routing.clone(), head, cursor, gap, next, loaded, records };
        let mut calls = Vec::new();
        for share in routing.shares() {
            let mut wanted = Vec::new();
            for slot in share.slots().iter() {
                wanted.extend(std::iter::repeat(slot).zip(changes.unread(slot, FIRST_READ)));
            }
            calls.push(load(share, wanted));
        }
        changes.loaded = try_join_all(calls).await?.into_iter().flatten().collect();
        SlotSet::all().iter().try_for_each(|slot| changes.queue(slot))?;
        Ok(changes)
    }

    /// Up to `limit` changed lookouts and travel documents, including enhanced ones.
    pub async fn watched(mut self, limit: usize) -> Result<Watched> {
        use RecordKind::{EnhancedDocument, Lookout, TravelDocument};
        let (mut wanted, mut seen) = (Vec::new(), BTreeSet::new());
        if self.gap.is_some() {
            return Ok(Watched { records: Vec::new(), cursor: self.head, more: false, gap: true });
        }
        for _ in 0..LIST_LOOKED_AT_MAX {
            let Some(LoggedChange { dataset, id, kind, .. }) = self.pop().await? else { break };
            if matches!(kind, Lookout | TravelDocument | EnhancedDocument) && seen.insert(id) {
                wanted.push((dataset, id, None));
            }
            if seen.len() >= limit {
                break;
            }
        }
        // Do not read a mirror: it may be behind the cursor, and it lacks valid documents.
        let records = batches::records(&self.routing, &wanted).await?.into_iter().flatten().collect();
        Ok(Watched { records, more: self.oldest().is_some(), cursor: self.cursor, gap: false })
    }

    /// Takes the oldest change.
    pub async fn pop(&mut self) -> Result<Option<LoggedChange>> {
        let Some(((_, slot), change)) = self.next.pop_first() else { return Ok(None) };
        self.cursor.read[usize::from(slot.0)] = change.sequence;
        if !self.loaded.contains_key(&(slot, change.sequence + 1)) {
            let wanted = std::iter::repeat(slot).zip(self.unread(slot, NEXT_READ)).collect();
            let more = load(self.routing.holder(slot)?, wanted).await?;
            self.loaded.extend(more);
        }
        self.queue(slot)?;
        Ok(Some(change))
    }

    /// The newest version of a changed record. Those of the next changes come in the same round trip.
    pub async fn newest(&mut self, change: &LoggedChange) -> Result<Option<StoredRecord>> {
        let key = (change.dataset, change.id, None);
        if !self.records.contains_key(&key) {
            let mut wanted = vec![key];
            wanted.extend(self.next.values().take(RECORDS_AHEAD).map(|it| (it.dataset, it.id, None)));
            wanted.retain(|it| !self.records.contains_key(it));
            let records = batches::records(&self.routing, &wanted).await?;
            if self.records.len() > 4 * RECORDS_AHEAD {
                self.records.clear();
            }
            self.records.extend(wanted.into_iter().zip(records));
        }
        Ok(self.records.remove(&key).flatten())
    }

    /// The time of the oldest unread change.
    pub fn oldest(&self) -> Option<UnixMillis> {
        self.next.first_key_value().map(|((at, _), _)| *at)
    }

    /// The next sequence numbers of a slot.
    fn unread(&self, slot: SlotId, limit: u64) -> Range<u64> {
        let read = self.cursor.read[usize::from(slot.0)];
        read + 1..self.head.read[usize::from(slot.0)].min(read + limit) + 1
    }

    /// Queues the first unread change of a slot.
    fn queue(&mut self, slot: SlotId) -> Result<()> {
        let Some(sequence) = self.unread(slot, 1).next() else { return Ok(()) };
        let change = self.loaded.remove(&(slot, sequence)).flatten();
        // If it was overwritten during this read, the next read reports the gap.
        let missing = || ApiError::Internal(format!("change {sequence} of slot {} is not in the log", slot.0));
        let change = change.filter(|change| change.sequence == sequence).ok_or_else(missing)?;
        self.next.insert((change.at, slot), change);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_overwritten_change_or_a_restore_is_a_gap_and_a_stale_replica_is_not() {
        let cursor = |epoch, read: [u64; 2]| ChangeCursor { epoch: Epoch([epoch; 16]), read: read.into() };
        for (head, gap, after) in [
            (cursor(0, [5 + KEPT, 9]), None, cursor(0, [5, 7])),
            (cursor(0, [6 + KEPT, 9]), Some(Gap::Expired), cursor(0, [6 + KEPT, 7])),
            (cursor(0, [2, 9]), None, cursor(0, [5, 7])),
            (cursor(1, [2, 9]), Some(Gap::Restored), cursor(1, [2, 7])),
            (cursor(1, [5, 7]), Some(Gap::Restored), cursor(1, [5, 7])),
        ] {
            let mut reader = cursor(0, [5, 7]);
            assert_eq!((reader.skip_gap(&head), reader), (gap, after));
        }
    }
}
