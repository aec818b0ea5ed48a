//! Tests that the journal on disk returns either all changes after a log index or none, never only some.

use std::sync::Arc;

use model::base::codec;
use model::base::ids::GroupId;
use model::base::time::UnixMillis;
use model::storage::MemoryRows;

use super::disk::{DiskJournal, Serving, Step, Summary};
use super::journal::{Journal, REPLY_BYTES};
use crate::machine::State;
use crate::storage::memory::MemoryStore;
use crate::storage::{Op, Reader, StorageError, Store, keys};
use crate::types::{Position, StoredLogId};

fn id(term: u64, index: u64) -> StoredLogId {
    StoredLogId { term, node: 1, index }
}

fn at(term: u64, index: u64) -> Position {
    Position { applied: Some(id(term, index)), time: UnixMillis(index), ..Position::start() }
}

/// The journal in memory of a state that was just opened, and whose last change is at `head`.
fn opened(position: Position, head: u64) -> Journal {
    let mut rows = MemoryRows::default();
    let applied = Op::Put(keys::APPLIED.to_vec(), codec::encode(&position).expect("encodes"));
    rows.apply(vec![Journal::head_row(&at(1, head)), applied]);
    Journal::open(State(&rows)).expect("opens")
}

fn serving(journal: &Journal) -> Serving<'_> {
    Serving { journal, is_mirror: false, has_all_documents: true }
}

/// Applies an entry that writes the row named by its index, and stores it.
fn change(disk: &DiskJournal, journal: &Journal, position: Position, bytes: usize) {
    let row = (vec![position.index() as u8], Some(vec![0; bytes]));
    journal.record(position, [row].into());
    while disk.append(serving(journal)).expect("appends") {}
}

fn since(disk: &DiskJournal, journal: &Journal, index: u64) -> Option<(Vec<u8>, u64)> {
    let (changes, position) = disk.since(serving(journal), index).expect("reads")?;
    Some((changes.into_keys().flatten().collect(), position.index()))
}

/// A journal on disk that begins at log entry 10, and has changes at entries 20, 30 and 40.
fn filled() -> (DiskJournal, Journal, Arc<MemoryStore>) {
    let (store, journal) = (Arc::new(MemoryStore::default()), opened(at(1, 10), 8));
    let disk = DiskJournal::new(GroupId::Records(0), store.clone());
    disk.append(serving(&journal)).expect("begins");
    for index in [20, 30, 40] {
        change(&disk, &journal, at(1, index), 1);
    }
    (disk, journal, store)
}

#[test]
fn the_journal_keeps_changes_across_a_restart_and_a_change_of_leader() {
    let (disk, ..) = filled();
    let journal = opened(at(1, 45), 40);
    journal.observe(Some(id(1, 47)));
    change(&disk, &journal, at(2, 50), REPLY_BYTES);
    let journal = opened(at(2, 55), 50);
    assert_eq!((journal.since(25).is_none(), journal.agrees_with(id(1, 47))), (true, None));
    assert_eq!(since(&disk, &journal, 7), None);
    assert_eq!(since(&disk, &journal, 8), Some((vec![20, 30, 40], 40)));
    assert_eq!(since(&disk, &journal, 25), Some((vec![30, 40], 40)));
    assert_eq!(since(&disk, &journal, 47), Some((vec![50], 50)));
    let has = |entry| disk.has_entry(serving(&journal), entry).expect("reads");
    assert_eq!([id(1, 25), id(1, 47), id(1, 48), id(3, 25)].map(has), [true, true, false, false]);
}

#[test]
fn the_journal_waits_for_a_state_that_is_replayed_after_a_crash() {
    let (disk, ..) = filled();
    let journal = opened(at(1, 10), 8);
    change(&disk, &journal, at(1, 20), 1);
    assert_eq!(disk.unscrubbed(serving(&journal), b"fence").expect("reads"), None);
    assert_eq!(since(&disk, &journal, 10), Some((vec![20, 30, 40], 40)));
    assert!(disk.since(Serving { is_mirror: true, ..serving(&journal) }, 10).expect("reads").is_none());
    // The replay groups the entries into different batches than the first run did.
    journal.record(at(1, 42), [30, 40, 42].map(|key| (vec![key], None)).into());
    change(&disk, &journal, at(1, 50), 1);
    assert_eq!(since(&disk, &journal, 10), Some((vec![20, 30, 40, 42, 50], 50)));
    assert_eq!(disk.unscrubbed(serving(&journal), b"fence").expect("reads"), Some(50));
}

#[test]
fn the_journal_starts_again_unless_the_copy_provably_continues_it() {
    for (case, position, head, has_all_documents) in [
        ("a snapshot with unseen changes", at(1, 60), 55, true),
        ("a log that may have lost entries", at(2, 60), 20, true),
        ("a log that has lost entries", at(2, 35), 20, true),
        ("a copy with other rows", at(1, 60), 40, false),
    ] {
        let ((disk, ..), journal) = (filled(), opened(position.clone(), head));
        let copy = Serving { journal: &journal, is_mirror: false, has_all_documents };
        disk.append(copy).expect("appends");
        assert!(disk.since(copy, 15).expect("reads").is_none(), "{case}");
        journal.record(at(position.applied.expect("an entry").term, 70), [(vec![70], None)].into());
        disk.append(copy).expect("appends");
        let (changes, _) = disk.since(copy, head).expect("reads").expect(case);
        assert_eq!(Vec::from_iter(changes.into_keys().flatten()), [70], "{case}");
    }
    let (disk, ..) = filled();
    assert_eq!(since(&disk, &opened(at(2, 35), 20), 15), None, "even before it is emptied");
}

#[test]
fn a_missing_or_damaged_step_is_an_error() {
    for (lost, is_deleted) in [(0, true), (1, true), (2, true), (1, false)] {
        let ((disk, journal, store), mut steps) = (filled(), Vec::new());
        let mut note = |key: &[u8], _: &[u8]| {
            steps.push(key.to_vec());
            true
        };
        store.scan(&[1], &[2], &mut note).expect("scans");
        let key = steps.remove(lost);
        store.write(vec![if is_deleted { Op::Delete(key) } else { Op::Put(key, vec![0; 9]) }]).expect("writes");
        assert!(matches!(disk.since(serving(&journal), 10), Err(StorageError::Damaged { .. })), "step {lost}");
    }
}

#[test]
fn the_journal_is_trimmed_by_age_by_size_and_up_to_an_erased_row() {
    let (disk, journal, _) = filled();
    assert!(disk.trim(|_, time, _| time < UnixMillis(25)).expect("trims"));
    assert_eq!((since(&disk, &journal, 19), since(&disk, &journal, 20)), (None, Some((vec![30, 40], 40))));
    assert_eq!(disk.find_erased(0, 40, |key, _| Ok(key == [30])).expect("reads"), (Some(40), Some(30)));
    change(&disk, &journal, at(1, 50), 1_000);
    change(&disk, &journal, at(1, 60), 1_000);
    assert!(disk.trim(|_, _, bytes| bytes > 1_500).expect("trims"));
    assert!(!disk.trim(|_, _, bytes| bytes > 1_500).expect("trims"));
    assert_eq!((since(&disk, &journal, 49), since(&disk, &journal, 50)), (None, Some((vec![60], 60))));
}

#[test]
fn the_fixtures_of_the_journal_are_read() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../formats/stored.txt");
    let lines = std::fs::read_to_string(path).expect("is there");
    codec::fixtures::<Summary>(&lines).expect("reads");
    codec::fixtures::<Step>(&lines).expect("reads");
}
