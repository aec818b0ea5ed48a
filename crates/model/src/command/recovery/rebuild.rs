//! Builds a recovered group's initial state from the recovery's source, which is a surviving replica or a backup. The
//! node that rebuilds the group applies these writes outside the log. All but those of [`resume`] may be repeated.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::access::people::Party;
use crate::base::ids::{GroupId, ImportId, SlotId};
use crate::base::limits::SLOTS;
use crate::cluster::backup::mend_lane;
use crate::cluster::level::Level;
use crate::cluster::outbox::{Destination, Lane};
use crate::cluster::scale::{Held, Holdings, Row};
use crate::cluster::slot_move::Role;
use crate::cluster::slots::SlotSet;
use crate::command::remember::put;
use crate::command::retention::erase::replay;
use crate::records::record::{RecordHeader, RecordState, StoredRecord};
use crate::screening::overrides::StoredOverride;
use crate::storage::handles::{
    CHANGE_HEADS, CURSORS, ENTRY_VERSIONS, FENCE, FLOORS, HELD, IMPORTS, LEDGER, LEVEL, LOOKOUT_CHANGE_LISTS,
    LOOKOUT_CHANGES, OUTBOX, OVERRIDES, PENDING_EDITS, POSTED, RECORDS, SENDER_FLOORS, SLOT_MAP, SLOT_ROWS,
    SOURCE_MARKS, VERSIONS,
};
use crate::storage::ledger::{Fact, LedgerEntry};
use crate::storage::view::{Read, View, Write, unreadable};
use crate::storage::watch::Changes;
use crate::storage::{Result, Slotted, State, Value, after_prefix, keys};

/// The number of empty entries that a recovery appends to the retention ledger. A lost node's backups may hold a few
/// more entries than the recovery found. Backups copy the ledger by entry number, so they would skip new entries that
/// reused those numbers.
const LEDGER_MARGIN: u64 = 256;

/// The slots that a group owns.
pub fn owned(holdings: &Holdings, group: GroupId) -> SlotSet {
    SlotSet::all().iter().filter(|slot| matches!(holdings.of(group, *slot).role, Role::Owner { .. })).collect()
}

/// Copies one page of the watch set (the rows that screening needs), lying between two keys, from a replica or mirror
/// that is ahead of the recovery's source. A record that the page lacks is not deleted.
pub fn carry(view: &dyn View, slots: &SlotSet, between: (&[u8], Option<&[u8]>), page: Changes) -> Read<Vec<Write>> {
    let (mut records, mut rows) = (Vec::new(), deleted_overrides(view.state(), between, &page).map_err(unreadable)?);
    for (key, value) in page {
        let Some(value) = value.filter(|_| keys::slot_of(&key).is_none_or(|slot| slots.contains(slot))) else {
            continue;
        };
        let copied = [VERSIONS.tag, OVERRIDES.tag, LOOKOUT_CHANGES.tag, LOOKOUT_CHANGE_LISTS.tag, FENCE.tag];
        let is_copied = copied.iter().any(|it| key.starts_with(it));
        if key.starts_with(RECORDS.tag) {
            records.extend(carry_record(view, StoredRecord::from_row(&key, &value).map_err(unreadable)?)?);
        } else if is_copied {
            rows.push(SLOT_ROWS.put(Row { key, value, beside: Vec::new() }));
        }
    }
    records.extend(rows);
    Ok(records)
}

/// The overrides that a page lacks. They were ended and deleted since, and must not clear a traveller again.
fn deleted_overrides(state: &State<'_>, (from, next): (&[u8], Option<&[u8]>), page: &Changes) -> Result<Vec<Write>> {
    let end = after_prefix(OVERRIDES.tag);
    let (from, to) = (from.max(OVERRIDES.tag), next.map_or(&end[..], |next| next.min(&end[..])));
    let mut lacking = Vec::new();
    if from < to {
        state.scan(from, to, &mut |key, value| {
            lacking.extend((!page.contains_key(key)).then(|| StoredOverride::from_row(key, value)));
            true
        })?;
    }
    let delete = |StoredOverride { header, .. }: StoredOverride| {
        OVERRIDES.delete(&(header.dataset, Slotted(header.lookout), header.id))
    };
    lacking.into_iter().map(|stored| stored.map(delete)).collect()
}

/// The writes that copy one record, and update its tokens, deadlines, pending edit and source mark to match.
fn carry_record(view: &dyn View, record: StoredRecord) -> Read<Vec<Write>> {
    let header = record.header.clone();
    let (dataset, id) = (header.dataset, header.id);
    let before = RECORDS.read(view, &(dataset, Slotted(id)))?;
    if before.as_ref() == Some(&record) {
        return Ok(Vec::new());
    }
    let mut writes = put(before.as_ref(), record);
    // No feed row is needed: the search index is rebuilt, and `carry` copies the log index of the change separately.
    writes.retain(|write| !write.puts_feed_change());
    // The source may end with versions that were never acknowledged.
    let outdated = header.version..=before.map_or(0, |before| before.header.version);
    writes.extend(outdated.map(|version| VERSIONS.delete(&(dataset, Slotted(id), version))));
    if let Some(edit) = PENDING_EDITS.read(view, &Slotted(id))? {
        writes.push(match edit.remaining(&header) {
            Some(edit) => PENDING_EDITS.put(&Slotted(id), &edit)?,
            None => PENDING_EDITS.delete(&Slotted(id)),
        });
    }
    writes.extend(source_mark(view, &header)?);
    Ok(writes)
}

/// Adds or deletes a copied record's source mark, the row that ties it to the list it was imported from. Without a
/// mark, no later import would remove the record.
pub(super) fn source_mark(view: &dyn View, header: &RecordHeader) -> Read<Option<Write>> {
    let Some(list) = header.source.as_ref().map(|source| source.list.clone()) else { return Ok(None) };
    if header.state != RecordState::Active {
        return Ok(Some(SOURCE_MARKS.delete(list, header.id)));
    }
    let key = (list, header.id);
    let is_marked = SOURCE_MARKS.read(view, &key)?.is_some();
    Ok((!is_marked).then(|| SOURCE_MARKS.put(key.0, header.id, ImportId::default())))
}

/// Applies the next entry of the group's retention ledger. It keeps its number, by which backups copy the ledger.
pub fn replay_ledger(view: &dyn View, group: GroupId, slots: &SlotSet, entry: &LedgerEntry) -> Read<Vec<Write>> {
    // The ledger of `records-0` also has the facts of removed groups.
    let belongs_to_group = |fact: &&Fact| match fact {
        Fact::Purged((id, _)) | Fact::Holds((id, _)) => slots.contains(id.slot()),
        Fact::Tally(((_, counted_by, _), _)) => *counted_by == group,
        _ => false,
    };
    let (mut writes, _) = replay(view, &Vec::from_iter(entry.0.iter().filter(belongs_to_group)))?;
    writes.push(LEDGER.put(&(view.state().ledger_length().map_err(unreadable)? + 1), entry)?);
    Ok(writes)
}

/// A group's progress in one of its outgoing queues.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sent {
    /// The sequence number up to which the group will send no message again.
    pub settled: u64,
    pub has_more: bool,
}

impl Sent {
    /// Reads a queue's progress from the outbox. `posted` is the queue's last sequence number.
    pub fn of(state: &State<'_>, lane: Lane, posted: u64) -> Result<Self> {
        let oldest = OUTBOX.under(state, &(lane.from, lane.to)).keys(1, |key| key.2)?.pop();
        Ok(Self { settled: oldest.map_or(posted, |oldest| oldest.saturating_sub(1)), has_more: oldest.is_some() })
    }

    /// Combines the progress of two groups that both have the queue, as they do while its slot moves.
    pub fn and(self, other: Self) -> Self {
        match (self.has_more, other.has_more) {
            (true, true) => Self { settled: self.settled.min(other.settled), has_more: true },
            (true, false) => self,
            (false, true) => other,
            (false, false) => Self { settled: self.settled.max(other.settled), has_more: false },
        }
    }
}

/// The state of the rest of the cluster, once it no longer accepts messages from the group's old log.
#[derive(Debug, Clone)]
pub struct Surroundings {
    pub level: Level,
    /// Which group holds each slot. The recovered group's entry comes from the recovery's source.
    pub holdings: Holdings,
    pub floors: Vec<(Party, u64)>,
    /// Each recovered group, with the start of its log.
    pub recovered: Vec<(GroupId, u64)>,
    /// The groups whose message queues (lanes) were read. Any other group is itself recovered later, and then aligns
    /// its queues with this group's.
    pub asked: BTreeSet<GroupId>,
    /// For each queue from the recovered group, the last message that the receiving group has taken.
    pub cursors: BTreeMap<Lane, u64>,
    /// For each queue to the recovered group, the sending group's progress.
    pub sent: BTreeMap<Lane, Sent>,
}

impl Surroundings {
    /// Whether one end of a queue is in a group whose queues were read. The directory sends under a pseudo slot number
    /// of at least `SLOTS`.
    fn was_queried(&self, end: Destination) -> bool {
        match end {
            Destination::Group(group) => self.asked.contains(&group),
            Destination::Slot(slot) if slot.0 >= SLOTS => self.asked.contains(&GroupId::Directory),
            Destination::Slot(slot) => self.holdings.answers(slot).is_some_and(|group| self.asked.contains(&group)),
        }
    }
}

/// The last writes, which must be stored together with the first position of the new log.
pub fn resume(view: &dyn View, group: GroupId, first: u64, surroundings: &Surroundings) -> Read<Vec<Write>> {
    let (state, slots) = (view.state(), owned(&surroundings.holdings, group));
    let mut writes = vec![LEVEL.put(surroundings.level.max(view.level()?))];
    if SLOT_MAP.read(view, &())?.is_none() {
        writes.push(SLOT_MAP.put(surroundings.holdings.first.clone()));
    }
    for (party, epoch) in &surroundings.floors {
        writes.push(FLOORS.put(party.clone(), FLOORS.read(view, party)?.max(*epoch)));
    }
    for (sender, floor) in &surroundings.recovered {
        writes.push(SENDER_FLOORS.put(sender, floor)?);
    }
    for slot in slots.iter() {
        // Jump the counters ahead, so that no number from the lost log is reused and every reader of the change log
        // notices a gap.
        for counter in [CHANGE_HEADS, ENTRY_VERSIONS] {
            writes.push(counter.put(&slot, &counter.read(view, &slot)?.unwrap_or(0).saturating_add(first))?);
        }
        writes.extend(end_moves(&surroundings.holdings, group, slot));
    }
    // Cancel unfinished imports. The marks of entries that they had already seen may be lost, and their final sweep
    // would remove those entries.
    let imports = IMPORTS.scan(state).rows(usize::MAX, |list, import| (list, import)).map_err(unreadable)?;
    writes.extend(imports.iter().filter(|(_, import)| import.ended.is_none()).map(|(list, _)| IMPORTS.delete(list)));
    let length = state.ledger_length().map_err(unreadable)?;
    for number in length + 1..=length + LEDGER_MARGIN {
        writes.push(LEDGER.put(&number, &LedgerEntry(Vec::new()))?);
    }
    writes.extend(repair_outgoing(view, &slots, surroundings)?);
    writes.extend(repair_incoming(view, group, &slots, surroundings)?);
    Ok(writes)
}

/// Cancels every move of an owned slot that any group knows of. If the order to move the slot is still open, the move
/// then starts afresh.
fn end_moves(holdings: &Holdings, group: GroupId, slot: SlotId) -> Option<Write> {
    let held = holdings.held(group, slot);
    let Role::Owner { attempts, .. } = held.holding.role else { return None };
    let known = holdings.groups.keys().map(|other| holdings.of(*other, slot)).flat_map(|other| {
        let taken = if let Role::Taker { id, .. } = other.role { Some(id) } else { None };
        taken.into_iter().chain(other.over)
    });
    let attempts = known.filter(|id| id.epoch == held.holding.epoch).map(|id| id.attempt).fold(attempts, u64::max);
    let mut holding = held.holding;
    holding.role = Role::Owner { attempts, leaving: None };
    (holding != held.holding).then_some(HELD.put(slot, Held { holding, ..held }))
}

/// Each outgoing queue continues from its receiver's cursor.
fn repair_outgoing(view: &dyn View, slots: &SlotSet, surroundings: &Surroundings) -> Read<Vec<Write>> {
    let (state, mut writes) = (view.state(), Vec::new());
    let mut lanes = BTreeMap::from_iter(surroundings.cursors.keys().map(|lane| (*lane, 0)));
    lanes.extend(state.all_posted().map_err(unreadable)?);
    for (lane, posted) in
        lanes.into_iter().filter(|(lane, _)| slots.contains(lane.from) && surroundings.was_queried(lane.to))
    {
        let cursor = surroundings.cursors.get(&lane).copied().unwrap_or(0);
        if (Sent::of(state, lane, posted).map_err(unreadable)?.settled..=posted).contains(&cursor) {
            continue;
        }
        let waiting = state.posted_between(lane, 0..=posted, usize::MAX).map_err(unreadable)?;
        writes.extend(waiting.iter().map(|message| OUTBOX.delete(&(lane.from, lane.to, message.sequence))));
        let repaired = mend_lane(cursor, posted, waiting.into_iter().map(|it| (it.sequence, it)).collect());
        writes.extend(repaired.outbox.into_iter().map(|posted| OUTBOX.post(posted)));
        writes.push(POSTED.put(&lane, &repaired.posted)?);
    }
    Ok(writes)
}

/// Each incoming queue continues with the oldest message that its sender still has. Floor and link messages are safe to
/// repeat.
fn repair_incoming(view: &dyn View, group: GroupId, slots: &SlotSet, surroundings: &Surroundings) -> Read<Vec<Write>> {
    let known = view.state().all_cursors().map_err(unreadable)?.into_iter().map(|(lane, _)| lane);
    let mut lanes = BTreeSet::from_iter(known.chain(surroundings.sent.keys().copied()));
    lanes.retain(|lane| leads_to(*lane, group, slots) && surroundings.was_queried(Destination::Slot(lane.from)));
    let settled = |lane: &Lane| surroundings.sent.get(lane).map_or(0, |it| it.settled);
    Ok(lanes.iter().map(|lane| CURSORS.put(*lane, settled(lane))).collect())
}

/// Whether a message queue is addressed to this group or to one of its slots.
pub fn leads_to(lane: Lane, group: GroupId, slots: &SlotSet) -> bool {
    match lane.to {
        Destination::Group(to) => to == group,
        Destination::Slot(slot) => slots.contains(slot),
    }
}
