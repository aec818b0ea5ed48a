//! Reads the change logs of all slots as one stream, oldest first (decision 82). It applies no access rule.

use std::collections::{BTreeMap, BTreeSet};

use model::codec::Stored;
use model::error::{Refusal, RefusalCode};
use model::ids::{Epoch, RecordId, SlotId};
use model::level::Level;
use model::limits::{LIST_LOOKED_AT_MAX, SLOTS};
use model::record::{Dataset, RecordKind, StoredRecord};
use model::records::change_log::{KEPT, LoggedChange, ring_key};
use model::slots::SlotSet;
use model::storage::Page;
use model::storage::tables::{CHANGE_HEADS, CHANGES};
use model::time::UnixMillis;
use raft::groups::Groups;
use raft::routing::Routing;
use serde::{Deserialize, Serialize};

use super::store::Result;
use crate::runtime::error::ApiError;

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
    /// Moves past what is lost, if anything is. Changes that are still there stay unread.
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
    /// Save it once the records are dealt with.
    pub cursor: ChangeCursor,
    pub more: bool,
    /// Changes were missed: screen everything again, then continue from `cursor`.
    pub gap: bool,
}

/// The change log in this node's replicas, which may be stale unless `RecordStore::catch_up` came first.
pub struct ChangeLog<'a>(pub &'a Groups);

impl ChangeLog<'_> {
    /// The cursor after all changes so far. Take it before reading the records that it is to keep up to date.
    pub fn head(&self) -> Result<ChangeCursor> {
        for group in self.0.records() {
            if group.read(|state| state.level())? < Level::INTERFACES {
                let text = format!("the change log needs feature level {} in {}", Level::INTERFACES, group.id());
                return Err(Refusal::new(RefusalCode::WrongState, text).into());
            }
        }
        self.head_in(&*self.0.routing()?)
    }

    fn head_in(&self, routing: &Routing) -> Result<ChangeCursor> {
        routing.whole()?;
        let mut read = vec![0; usize::from(SLOTS)];
        for share in routing.shares() {
            share.read(|state| {
                CHANGE_HEADS
                    .scan(state.0)
                    .each(|slot, head| read.get_mut(usize::from(slot.0)).map(|read| *read = head).is_some())
            })?;
        }
        Ok(ChangeCursor { epoch: self.0.router().epoch(), read })
    }

    /// The latest log time of any records group.
    pub fn time(&self) -> Result<UnixMillis> {
        self.0.records().try_fold(UnixMillis(0), |time, group| Ok(time.max(group.read(|state| state.position())?.time)))
    }

    /// The changes after a cursor, up to now.
    pub fn after(&self, mut cursor: ChangeCursor) -> Result<Changes> {
        let routing = self.0.routing()?;
        let head = self.head_in(&routing)?;
        let gap = cursor.skip_gap(&head);
        let mut changes = Changes { routing, head, cursor, gap, next: BTreeMap::new() };
        SlotSet::all().iter().try_for_each(|slot| changes.load(slot))?;
        Ok(changes)
    }

    /// Up to `limit` changed lookouts and travel documents, including enhanced ones.
    pub fn watched(&self, cursor: &ChangeCursor, limit: usize) -> Result<Watched> {
        use RecordKind::{EnhancedDocument, Lookout, TravelDocument};
        let mut changes = self.after(cursor.clone())?;
        let (mut records, mut seen) = (Vec::new(), BTreeSet::new());
        if changes.gap.is_some() {
            return Ok(Watched { records, cursor: changes.head, more: false, gap: true });
        }
        for _ in 0..LIST_LOOKED_AT_MAX {
            let Some(LoggedChange { dataset, id, kind, .. }) = changes.pop()? else { break };
            if matches!(kind, Lookout | TravelDocument | EnhancedDocument) && seen.insert(id) {
                records.extend(changes.routing.holder(id.slot())?.read(|state| state.record(dataset, id))?);
            }
            if seen.len() >= limit {
                break;
            }
        }
        Ok(Watched { records, more: changes.oldest().is_some(), cursor: changes.cursor, gap: false })
    }

    /// The next existing records of a dataset, by slot and id: an order that slot moves do not affect.
    pub fn existing(&self, dataset: Dataset, after: Option<RecordId>, limit: usize) -> Result<Page<StoredRecord>> {
        let routing = self.0.routing()?;
        routing.whole()?;
        let place = |record: &StoredRecord| (record.header.id.slot(), record.header.id);
        let (mut rows, mut ends) = (Vec::new(), Vec::new());
        for share in routing.shares() {
            let page = share.read(|state| state.records(dataset, after, limit))?;
            ends.extend(page.rows.last().filter(|_| page.cut).map(place));
            rows.extend(page.rows);
        }
        let end = ends.into_iter().min();
        rows.retain(|record| end.is_none_or(|end| place(record) <= end));
        rows.sort_by_key(place);
        Ok(Page { rows, cut: end.is_some() })
    }
}

/// Unread changes, merged by log time.
pub struct Changes {
    routing: std::sync::Arc<Routing>,
    head: ChangeCursor,
    /// The first unread change of each slot.
    next: BTreeMap<(UnixMillis, SlotId), LoggedChange>,
    /// The position after the changes that were taken.
    pub cursor: ChangeCursor,
    pub gap: Option<Gap>,
}

impl Changes {
    /// Takes the oldest change.
    pub fn pop(&mut self) -> Result<Option<LoggedChange>> {
        let Some(((_, slot), change)) = self.next.pop_first() else { return Ok(None) };
        self.cursor.read[usize::from(slot.0)] = change.sequence;
        self.load(slot)?;
        Ok(Some(change))
    }

    /// The time of the oldest unread change.
    pub fn oldest(&self) -> Option<UnixMillis> {
        self.next.first_key_value().map(|((at, _), _)| *at)
    }

    fn load(&mut self, slot: SlotId) -> Result<()> {
        let read = self.cursor.read[usize::from(slot.0)];
        if read >= self.head.read[usize::from(slot.0)] {
            return Ok(());
        }
        let change = self.routing.holder(slot)?.read(|state| CHANGES.get(state.0, &ring_key(slot, read + 1)))?;
        // If it was overwritten during this read, the next read reports the gap.
        let missing = || ApiError::Internal(format!("change {} of slot {} is not in the log", read + 1, slot.0));
        let change = change.filter(|change| change.sequence == read + 1).ok_or_else(missing)?;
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
            let mut own = cursor(0, [5, 7]);
            assert_eq!((own.skip_gap(&head), own), (gap, after));
        }
    }
}
