//! Import a source list: begin, batches, and a sweep that removes what the list no longer names.
//!
//! Every entry that an import lists is marked with the import's id, and the final sweep removes the source's records
//! that have another mark. Marks are stored in the group, so an interrupted import can resume from any node. If two
//! imports of one list overlap, the later one wins entirely, and batches of the earlier one are refused as superseded.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::audit::event::{ChangedRecord, EventDraft, Verdict};
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::{ImportId, RecordId, SlotId, SourceList};
use crate::base::limits::IMPORT_SWEEP_MAX;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::remember::{is_on_its_way, misplaced_among, post, put, put_into, stamp, told};
use crate::command::undo_import::journal;
use crate::command::{Imported, Outcome};
use crate::records::change::ChangeKind;
use crate::records::record::{Dataset, Draft, RecordState, StoredRecord};
pub use crate::records::source::ImportState;
use crate::storage::Slotted;
use crate::storage::handles::{IMPORTS, RECORDS, SOURCE_MARKS, TOMBSTONES};
use crate::storage::view::{Effects, Read, View, Write, unreadable};

/// The number of writes for a new entry besides its tokens: record, feed, mark, journal and change log.
const WRITES_PER_ENTRY: usize = 5;
/// Capacity reserved for the writes of a batch's own state and events.
const WRITES_PER_BATCH: usize = 8;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportBegin {
    pub source: SourceList,
    pub import: ImportId,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportBatch {
    pub source: SourceList,
    pub import: ImportId,
    /// Entries whose content is new to the group.
    pub drafts: Vec<Draft>,
    /// Entries that the leader found unchanged when it proposed: ids and the content it compared.
    pub seen: Vec<Seen>,
    /// Listed entries that could not be parsed. Their current versions stay in force.
    pub kept: Vec<(Dataset, RecordId)>,
    pub event: EventDraft,
}

/// An entry that already exists with this content.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Seen {
    pub dataset: Dataset,
    pub id: RecordId,
    pub content: crate::base::ids::Token,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportSweep {
    pub source: SourceList,
    pub import: ImportId,
    pub dataset: Dataset,
    /// Where the previous sweep ended.
    pub after: Option<RecordId>,
    pub event: EventDraft,
}

/// Begins an import, or resumes the same one. A different import supersedes the running one if it is from the same
/// agency: a list belongs to the agency whose records it holds (R20).
pub fn begin(view: &dyn View, context: Context, envelope: &Envelope, command: &ImportBegin) -> Read<Effects> {
    for (id, _) in SOURCE_MARKS.of_source(view, &command.source, None, 1)? {
        if is_of_other_agency(envelope, RECORDS.read(view, &(Dataset::Tecs, Slotted(id)))?.as_ref()) {
            return Ok(refuse_other_agency(&command.source));
        }
    }
    let running =
        IMPORTS.read(view, &command.source)?.filter(|state| state.import == command.import && state.ended.is_none());
    let writes = match running {
        Some(_) => Vec::new(),
        None => {
            let state = ImportState { import: command.import, begun: context.time, ended: None, named: 0 };
            vec![IMPORTS.put(command.source.clone(), state)]
        }
    };
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}

/// Creates, updates or marks the entries of a batch. The node ensures that an id occurs only once per batch, so each
/// entry is decided independently against the state before the batch.
pub fn batch(view: &dyn View, context: Context, envelope: &Envelope, command: &ImportBatch) -> Read<Effects> {
    let state = match current(view, &command.source, command.import)? {
        Ok(state) => state,
        Err(refusal) => return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) }),
    };
    let ids = command.drafts.iter().map(|draft| draft.id).chain(command.seen.iter().map(|seen| seen.id));
    let slots: BTreeSet<SlotId> =
        ids.clone().chain(command.kept.iter().map(|(_, id)| *id)).map(RecordId::slot).collect();
    let draft_writes: usize = command.drafts.iter().map(|draft| draft.tokens.len() + WRITES_PER_ENTRY).sum();
    let capacity = draft_writes + command.seen.len() + command.kept.len() + slots.len() + WRITES_PER_BATCH;
    if let Some(refusal) = misplaced_among(view, context, slots)? {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    let stamp = match stamp(context, envelope) {
        Ok(stamp) => stamp,
        Err(refusal) => return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) }),
    };
    let (mut writes, mut changes) = (Vec::with_capacity(capacity), Vec::with_capacity(command.drafts.len()));
    let (mut outcome, mut purged) = (Imported::default(), BTreeSet::new());
    let has_tombstones = !command.drafts.is_empty() && TOMBSTONES.scan(view.state()).count(1).map_err(unreadable)? > 0;
    for draft in &command.drafts {
        let before = RECORDS.read(view, &(draft.dataset, Slotted(draft.id)))?;
        if is_of_other_agency(envelope, before.as_ref()) {
            return Ok(refuse_other_agency(&command.source));
        }
        let after = match &before {
            None => {
                let tombstone = if has_tombstones { TOMBSTONES.read(view, &Slotted(draft.id))? } else { None };
                if tombstone.is_some_and(|tombstone| tombstone.listed == Some(draft.content)) {
                    purged.insert(draft.id);
                    outcome.unchanged += 1;
                    continue;
                }
                let mut record = StoredRecord::created(draft, stamp.clone());
                record.header.version += tombstone.map_or(0, |tombstone| tombstone.version);
                outcome.created += 1;
                changes.push(ChangedRecord::new(draft.id, record.header.version, ChangeKind::Created));
                Some(record)
            }
            Some(before) if before.header.is_as_listed(draft.content) => {
                outcome.unchanged += 1;
                None
            }
            // A removed entry that the list names again comes back as the next version of the same record.
            Some(before) => {
                let after = before.listed(draft, stamp.clone());
                let created = before.header.state == RecordState::Removed;
                *(if created { &mut outcome.created } else { &mut outcome.updated }) += 1;
                let kind = if created { ChangeKind::Created } else { ChangeKind::Updated };
                changes.push(ChangedRecord::new(draft.id, after.header.version, kind));
                Some(after)
            }
        };
        if let Some(after) = after {
            put_into(&mut writes, before.as_ref(), after);
        }
    }
    for seen in &command.seen {
        // The leader compared contents before proposing. If the record has changed since, the whole batch is refused
        // and resent, so that no entry is marked for content that is not stored.
        let before = RECORDS.read(view, &(seen.dataset, Slotted(seen.id)))?;
        if is_of_other_agency(envelope, before.as_ref()) {
            return Ok(refuse_other_agency(&command.source));
        }
        if !before.is_some_and(|record| record.header.is_as_listed(seen.content)) {
            let text = "an entry changed between comparison and commit; send the batch again";
            return Ok(Effects::refused(RefusalCode::StaleVersion, text));
        }
        outcome.unchanged += 1;
    }
    for (dataset, id) in &command.kept {
        let record =
            RECORDS.read(view, &(*dataset, Slotted(*id)))?.filter(|record| !is_of_other_agency(envelope, Some(record)));
        if record.is_some_and(|record| record.header.state == RecordState::Active) {
            writes.push(SOURCE_MARKS.put(command.source.clone(), *id, command.import));
        }
    }
    let named = state.named + (command.drafts.len() + command.seen.len() + command.kept.len()) as u64;
    writes.push(IMPORTS.put(command.source.clone(), ImportState { named, ..state }));
    let ids = ids.filter(|id| !purged.contains(id));
    writes.extend(ids.map(|id| SOURCE_MARKS.put(command.source.clone(), id, command.import)));
    journal(view, &command.source, &changes, &mut writes)?;
    writes.extend(post_change_event(view, &command.event, &changes)?);
    Ok(Effects { writes, outcome: Outcome::Imported(outcome) })
}

/// Removes the next batch of the source's records that this import did not list.
pub fn sweep(view: &dyn View, context: Context, envelope: &Envelope, command: &ImportSweep) -> Read<Effects> {
    let state = match current(view, &command.source, command.import)? {
        Ok(state) => state,
        Err(refusal) => return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) }),
    };
    let stamp = match stamp(context, envelope) {
        Ok(stamp) => stamp,
        Err(refusal) => return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) }),
    };
    // Limit the rows read as well, because a sweep may read many and remove few.
    let page = SOURCE_MARKS.of_source(view, &command.source, command.after, IMPORT_SWEEP_MAX)?;
    let (mut writes, mut changes, mut outcome) = (Vec::new(), Vec::new(), Imported::default());
    for (id, mark) in &page {
        if *mark == command.import || is_on_its_way(view, *id)? {
            continue;
        }
        let before = RECORDS.read(view, &(command.dataset, Slotted(*id)))?;
        if is_of_other_agency(envelope, before.as_ref()) {
            continue;
        }
        // A record under a hold is not removed. Its mark is kept too, so that once the last hold is released, the next
        // import that omits the record removes it.
        if before.as_ref().is_some_and(|record| !record.header.life.holds.is_empty()) {
            continue;
        }
        writes.push(SOURCE_MARKS.delete(command.source.clone(), *id));
        if let Some(before) = before.filter(|record| record.header.state == RecordState::Active) {
            let after = before.removed(stamp.clone());
            outcome.removed += 1;
            changes.push(ChangedRecord::new(*id, after.header.version, ChangeKind::Removed));
            writes.extend(put(Some(&before), after));
        }
    }
    outcome.next = if page.len() < IMPORT_SWEEP_MAX { None } else { page.last().map(|(id, _)| *id) };
    if outcome.next.is_none() {
        let state = ImportState { ended: Some(context.time), ..state };
        writes.push(IMPORTS.put(command.source.clone(), state));
    }
    journal(view, &command.source, &changes, &mut writes)?;
    writes.extend(post_change_event(view, &command.event, &changes)?);
    Ok(Effects { writes, outcome: Outcome::Imported(outcome) })
}

/// Whether a record belongs to an agency other than the importer's.
pub(super) fn is_of_other_agency(envelope: &Envelope, record: Option<&StoredRecord>) -> bool {
    let agency = envelope.caller.as_ref().map(|caller| &caller.agency);
    record.is_some_and(|record| agency != Some(&record.header.owner))
}

pub(super) fn refuse_other_agency(source: &SourceList) -> Effects {
    Effects { writes: Vec::new(), outcome: Outcome::Refused(list_of_another(source)) }
}

/// The refusal of a source that holds another agency's records.
pub fn list_of_another(source: &SourceList) -> Refusal {
    Refusal::new(
        RefusalCode::ListOfAnother,
        format!("the list `{source}` is another agency's; give yours another name"),
    )
}

/// The import, if it is still the current one.
pub(super) fn current(view: &dyn View, source: &SourceList, import: ImportId) -> Read<Result<ImportState, Refusal>> {
    let superseded = || {
        let text = format!("another import of `{source}` has begun since, or a group was added");
        Refusal::new(RefusalCode::ImportSuperseded, text)
    };
    Ok(IMPORTS.read(view, source)?.filter(|state| state.import == import).ok_or_else(superseded))
}

/// Posts the events for an import's changes through the outbox of the first changed record's slot. Posts nothing if
/// there are no changes.
pub(super) fn post_change_event(view: &dyn View, event: &EventDraft, changes: &[ChangedRecord]) -> Read<Vec<Write>> {
    let Some(first) = changes.first() else { return Ok(Vec::new()) };
    let slot: SlotId = RecordId(first.id).slot();
    post(view, slot, told(event, Verdict::Changed, None, Vec::new()).split(changes))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::testing::*;

    fn run(world: &mut World, import: u8, entries: &[(&str, &str)]) -> (u32, u32, u32, u32) {
        let mut total = (0, 0, 0, 0);
        let begin = world.import_begin(import);
        world.apply(&begin);
        for chunk in entries.chunks(2) {
            let batch = world.import_batch(import, chunk);
            let Outcome::Imported(part) = world.apply(&batch) else { panic!("refused") };
            total = (total.0 + part.created, total.1 + part.updated, total.2 + part.unchanged, total.3);
        }
        let mut after = None;
        loop {
            let sweep = world.import_sweep(import, after);
            let Outcome::Imported(part) = world.apply(&sweep) else { panic!("refused") };
            total.3 += part.removed;
            after = part.next;
            if after.is_none() {
                return total;
            }
        }
    }

    #[test]
    fn a_second_import_changes_nothing_and_a_newer_one_just_the_difference() {
        let mut world = World::default();
        assert_eq!(run(&mut world, 1, &[("a", "1"), ("b", "1"), ("c", "1")]), (3, 0, 0, 0));
        let events = world.outbox().len();
        assert_eq!(run(&mut world, 1, &[("a", "1"), ("b", "1"), ("c", "1")]), (0, 0, 3, 0));
        assert_eq!(world.outbox().len(), events, "no change gives no event");
        assert_eq!(run(&mut world, 2, &[("a", "1"), ("b", "2"), ("d", "1")]), (1, 1, 1, 1));
        assert_eq!(world.history(source_id("c")), vec![1, 2], "what was removed stays in its history");
        assert_eq!(run(&mut world, 3, &[("a", "1"), ("b", "2"), ("c", "1"), ("d", "1")]), (1, 0, 3, 0));
    }

    #[test]
    fn an_unreadable_entry_keeps_its_record_in_force_and_creates_none() {
        let mut world = World::default();
        run(&mut world, 1, &[("a", "1"), ("b", "1")]);
        let begin = world.import_begin(2);
        world.apply(&begin);
        let kept = world.import_kept(2, &["a", "never-there"]);
        assert!(matches!(world.apply(&kept), Outcome::Imported(part) if part == Imported::default()));
        let sweep = world.import_sweep(2, None);
        assert!(matches!(world.apply(&sweep), Outcome::Imported(part) if part.removed == 1));
        assert_eq!(world.history(source_id("a")), vec![1]);
        assert_eq!(world.history(source_id("b")), vec![1, 2], "an entry that is not listed is removed");
        assert_eq!(world.history(source_id("never-there")), Vec::<u64>::new());
    }

    #[test]
    fn r20_a_list_belongs_to_the_agency_whose_records_it_holds() {
        let mut world = World::default();
        run(&mut world, 1, &[("a", "1"), ("b", "1")]);
        world.removed_by_two(source_id("b"));
        let as_other_agency = |mut envelope: Envelope| {
            envelope.caller.as_mut().expect("a caller").agency = crate::base::ids::AgencyId::new("IRS").expect("code");
            envelope
        };
        let begin = as_other_agency(world.import_begin(2));
        assert_eq!(code(&world.apply(&begin)), Some(RefusalCode::ListOfAnother));
        // The other agency is also refused if it sends a batch under the owner's import id, even for a removed record
        // (`b`).
        for entries in [[("a", "2")], [("b", "2")]] {
            let batch = as_other_agency(world.import_batch(1, &entries));
            assert_eq!(code(&world.apply(&batch)), Some(RefusalCode::ListOfAnother));
        }
        let begin = world.import_begin(3);
        world.apply(&begin);
        let sweep = as_other_agency(world.import_sweep(3, None));
        assert!(matches!(world.apply(&sweep), Outcome::Imported(part) if part.removed == 0));
        assert_eq!((world.history(source_id("a")), world.history(source_id("b"))), (vec![1], vec![1, 2, 3]));
    }

    #[test]
    fn the_later_of_two_imports_wins_entirely() {
        let mut world = World::default();
        let (first, second) = (world.import_begin(1), world.import_begin(2));
        world.apply(&first);
        world.apply(&second);
        let late = world.import_batch(1, &[("a", "1")]);
        assert_eq!(code(&world.apply(&late)), Some(RefusalCode::ImportSuperseded));
        let sweep = world.import_sweep(1, None);
        assert_eq!(code(&world.apply(&sweep)), Some(RefusalCode::ImportSuperseded));
    }
}
