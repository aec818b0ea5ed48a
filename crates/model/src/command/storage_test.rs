//! Tests that history rows and record versions read back the same, whichever feature level they were written at.

use std::collections::BTreeMap;

use proptest::prelude::*;

use crate::base::ids::{RecordId, SlotId, Token};
use crate::base::time::UnixMillis;
use crate::cluster::level::Level;
use crate::cluster::slots::SlotSet;
use crate::command::remember::put;
use crate::command::testing::{caller, draft, sealed};
use crate::records::record::{Dataset, Draft, RecordKind, Stamp, StoredRecord};
use crate::storage::tables::{HISTORY, RECORDS, VERSIONS};
use crate::storage::view::{Timed, Write};
use crate::storage::{Among, MemoryRows, Overlay, Slotted, State};

const BCI: Dataset = Dataset::Bci;

fn stamp(at: u64) -> Stamp {
    Stamp { by: caller().user, at: UnixMillis(at) }
}

/// A draft of a crossing, whose id falls in one of three slots.
fn crossing(number: u8, tokens: &[u8]) -> Draft {
    let mut id = [number; 16];
    id[..2].copy_from_slice(&[0, number % 3]);
    let tokens = tokens.iter().map(|token| Token([*token; 16])).collect();
    Draft { kind: RecordKind::Crossing, dataset: BCI, tokens, ..draft(RecordId(id), "first") }
}

fn write(rows: &mut MemoryRows, level: Level, writes: Vec<Write>) {
    let mut overlay = Overlay::new(&*rows);
    overlay.write((1, level), writes).expect("writes");
    let batch = overlay.into_batch();
    rows.apply(batch);
}

fn state(rows: &MemoryRows) -> &State<'_> {
    rows
}

fn timeline(state: &State<'_>, tokens: &[Token], after: Option<Timed>) -> Vec<StoredRecord> {
    let positions = tokens.iter().flat_map(|token| state.timed(*token, after, usize::MAX).expect("reads"));
    let ids: BTreeMap<_, _> = positions.map(|position| (position.order(), position.id)).collect();
    ids.into_values().map(|id| state.record(BCI, id).expect("reads").expect("a record")).collect()
}

fn assert_rows_match_timelines(rows: &MemoryRows) {
    let tokens = [Token([0; 16]), Token([1; 16])];
    for slots in [SlotSet::all(), SlotSet::from_iter([SlotId(1)])] {
        let state: &State<'_> = &Among(rows, &slots);
        for tokens in [&tokens[..1], &tokens[1..], &tokens[..]] {
            let mut recent = state.recent_crossings(tokens, &slots).expect("reads");
            if recent.continues_after.is_some() {
                assert!(recent.crossings.len() >= 5 || slots != SlotSet::all());
                recent.crossings.extend(timeline(state, tokens, recent.continues_after));
            }
            assert_eq!(recent.crossings, timeline(state, tokens, None));
        }
    }
}

/// Creates, corrects, removes, re-encrypts or purges a crossing, and keeps its expected versions.
fn change(versions: &mut Vec<StoredRecord>, draft: &Draft, action: u8, at: u64) -> Vec<Write> {
    let before = versions.last().cloned();
    let after = match (&before, action) {
        (None, _) => StoredRecord::created(draft, stamp(at)),
        (Some(before), 0 | 1) => before.updated(draft, stamp(at)),
        (Some(before), 2) => before.removed(stamp(at)),
        (Some(_), 3) => {
            let index = at as usize % versions.len();
            versions[index].sealed = sealed(&at.to_string());
            return vec![Write::PutResealed { record: versions[index].clone(), newest: index + 1 == versions.len() }];
        }
        (Some(_), _) => {
            let earlier = versions.drain(..).map(|it| VERSIONS.delete(&(BCI, Slotted(draft.id), it.header.version)));
            return earlier.chain([Write::DeleteRow(RECORDS.key(&(BCI, Slotted(draft.id))))]).collect();
        }
    };
    versions.push(after.clone());
    put(before.as_ref(), after)
}

proptest! {
    #[test]
    fn history_rows_and_versions_follow_every_change(
        steps in prop::collection::vec((0..12_u8, prop::collection::vec(0..2_u8, 1..4), 0..6_u8, 0..9_u64, 0..4_usize), 0..32),
    ) {
        let (mut rows, mut expected) = (MemoryRows::default(), BTreeMap::<RecordId, Vec<StoredRecord>>::new());
        for (number, tokens, action, at, level) in steps {
            let level = [Level::INTERFACES, Level::LEAN, Level::REPAIR, Level::REPAIR][level];
            let draft = crossing(number, &tokens);
            let versions = expected.entry(draft.id).or_default();
            if action == 5 {
                // Simulate a slot move away and back: delete all of the slot's rows, then put them again.
                let moved = state(&rows).slot_rows(draft.id.slot(), &[], (usize::MAX, usize::MAX)).expect("reads").rows;
                write(&mut rows, level, moved.iter().map(|row| Write::DeleteRow(row.key.clone())).collect());
                assert_rows_match_timelines(&rows);
                write(&mut rows, level, moved.into_iter().map(Write::PutRow).collect());
            } else {
                write(&mut rows, level, change(versions, &draft, action, at));
            }
            assert_rows_match_timelines(&rows);
            let history = state(&rows).history(BCI, draft.id, 0, usize::MAX).expect("reads").rows;
            prop_assert!(history.iter().rev().eq(versions.iter()));
            for version in history {
                prop_assert_eq!(state(&rows).version(BCI, draft.id, version.header.version).expect("reads"), Some(version));
            }
        }
    }
}

#[test]
fn level_ten_stores_each_version_once_and_adds_a_row_for_a_repeated_token() {
    for (level, counts) in [(Level::INTERFACES, [2, 3, 0]), (Level::LEAN, [2, 1, 1])] {
        let (mut rows, mut versions) = (MemoryRows::default(), [Vec::new(), Vec::new()]);
        for number in [0_u8, 1, 1] {
            write(&mut rows, level, change(&mut versions[usize::from(number)], &crossing(number, &[0, 0, 1]), 0, 1));
        }
        let count = |tag: &[u8]| rows.0.keys().filter(|key| key.starts_with(tag)).count();
        assert_eq!([RECORDS.tag, VERSIONS.tag, HISTORY.tag].map(count), counts);
    }
}

#[test]
fn a_purge_rewrites_a_row_only_if_the_row_holds_the_crossing() {
    let (mut rows, mut versions) = (MemoryRows::default(), vec![Vec::new(); 6]);
    let mut apply = |rows: &mut MemoryRows, number: u8, action: u8| {
        let writes = change(&mut versions[usize::from(number)], &crossing(number, &[0, 0]), action, number.into());
        write(rows, Level::REPAIR, writes);
        assert_rows_match_timelines(rows);
        HISTORY.get(state(rows), &Token([0; 16])).expect("reads")
    };
    let full = (0..6).map(|number| apply(&mut rows, number, 0)).collect::<Vec<_>>().pop().flatten();
    assert_eq!(apply(&mut rows, 0, 4), full);
    let row = apply(&mut rows, 1, 4).expect("four are left");
    assert_eq!((row.crossings.len(), row.has_older), (4, false));
}
