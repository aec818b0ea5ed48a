//! Compares cached views with views of the underlying store.

use model::cluster::slots::SlotSet;
use model::storage::watch::Guarded;

use super::filter::{FREE_STEPS, READS_PER_STEP};
use super::*;
use crate::storage::memory::MemoryEngine;
use crate::storage::{Engine, Op, StorageError, conformance};

const GROUP: GroupId = GroupId::Records(0);

fn cached() -> CachedStore<dyn StateStore> {
    CachedStore::new(GROUP, MemoryEngine::default().state(GROUP).expect("opens"))
}

fn token(number: u16) -> Token {
    let mut bytes = [0xff; 16];
    bytes[..2].copy_from_slice(&number.to_be_bytes());
    Token(bytes)
}

fn token_row(number: u16) -> Vec<u8> {
    TOKENS.key(&(token(number), Dataset::Tecs, RecordId::default()))
}

fn record_row(number: u16) -> Vec<u8> {
    RECORDS.key(&(Dataset::Tecs, Slotted(RecordId(token(number).0))))
}

fn feed_row(number: u16) -> Vec<u8> {
    FEED.key(&(number.into(), 0))
}

/// Reads a record's row, and counts the records with a token and the feed's rows from a position on.
fn read(rows: &dyn Reader, number: u16) -> Result<(Option<Vec<u8>>, usize, usize)> {
    let holders = rows.with_token(token(number), usize::MAX)?.len();
    let fed = conformance::keys(rows, &feed_row(number), &after_prefix(FEED.tag), false)?.len();
    Ok((rows.get(&record_row(number))?, holders, fed))
}

fn read_now(store: &dyn Store, number: u16) -> (Option<Vec<u8>>, usize, usize) {
    let mut found = None;
    let mut keep = |rows: &dyn Reader| {
        found = Some(read(rows, number)?);
        Ok(())
    };
    store.view(&mut keep).expect("reads");
    found.expect("was read")
}

#[test]
fn a_view_reads_like_the_stores_own_whatever_is_written_and_read_meanwhile() {
    let (store, mut seed) = (cached(), 1_u32);
    let mut random_below = |end: u16| {
        seed = seed.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        (seed >> 16) as u16 % end
    };
    let rows: [fn(u16) -> Vec<u8>; 3] = [token_row, record_row, feed_row];
    for round in 0..2_000_u16 {
        let (key, probe) = (rows[usize::from(random_below(3))](random_below(6)), random_below(6));
        let op = match random_below(30) {
            0 => Op::DeleteRange(key.clone(), after_prefix(&key[..1])),
            1..12 => Op::Put(key, round.to_be_bytes().to_vec()),
            _ => Op::Delete(key),
        };
        let before = read_now(&*store.store, probe);
        let mut read_during_write = |rows: &dyn Reader| {
            store.write(vec![op.clone()])?;
            if round.is_multiple_of(2) {
                assert_eq!(read_now(&store, probe), read_now(&*store.store, probe), "a newer view, round {round}");
            }
            assert_eq!(read(rows, probe)?, before, "the older view, round {round}");
            Ok(())
        };
        store.view(&mut read_during_write).expect("reads");
        let now = read_now(&*store.store, probe);
        assert!(store.known_row(&record_row(probe)).is_none_or(|row| now.0 == row), "round {round}");
        assert!(now.1 == 0 || !store.lacks(&TOKENS.prefix(&(token(probe),))), "round {round}");
        assert_eq!(read_now(&store, probe), now, "round {round}");
    }
}

#[test]
fn a_filter_is_built_by_reads_and_keeps_a_token_that_only_an_open_view_has() {
    let store = cached();
    store.store.write((0..1_000).map(|number| Op::Put(token_row(2 * number), Vec::new())).collect()).expect("writes");
    let mut read_during_write = |rows: &dyn Reader| {
        store.write(vec![Op::Delete(token_row(1_998))])?;
        for number in (0..1_998).rev() {
            assert_eq!(read_now(&store, number).1, usize::from(number.is_multiple_of(2)), "{number}");
        }
        assert_eq!(lock(&store.memory).next_step(0), None, "the filter is complete");
        assert_eq!((read(rows, 1_998)?.1, read_now(&store, 1_998).1), (1, 0));
        Ok(())
    };
    store.view(&mut read_during_write).expect("reads");
}

#[test]
fn few_reads_take_a_step_of_building_a_large_filter() {
    let (store, rows) = (cached(), 10_000_u16);
    store.store.write((0..rows).map(|number| Op::Put(token_row(2 * number), Vec::new())).collect()).expect("writes");
    // The filter reaches these tokens last. Only the first has a row.
    let (present, absent) = (2 * rows - 2, 2 * rows - 1);
    let next_step = || lock(&store.memory).next_step(0);
    let steps_in = |reads: usize| {
        let mut steps = 0;
        for number in [present, absent].into_iter().cycle().take(reads) {
            let before = next_step();
            assert_eq!(read_now(&store, number).1, usize::from(number == present));
            steps += usize::from(next_step() != before);
        }
        steps
    };
    assert_eq!(steps_in(FREE_STEPS), FREE_STEPS);
    assert_eq!(steps_in(10 * READS_PER_STEP), 10);
    let left = usize::from(rows).div_ceil(STEP_ROWS) - FREE_STEPS - 10;
    assert_eq!(steps_in(left * READS_PER_STEP), left);
    assert_eq!(next_step(), None, "the filter is complete");
    assert!((0..rows).all(|number| !store.lacks(&TOKENS.prefix(&(token(2 * number),)))));
}

#[test]
fn cached_rows_are_not_read_from_the_store() {
    let store = cached();
    store.write(vec![Op::Put(record_row(1), vec![1])]).expect("writes");
    assert_eq!(read_now(&store, 1), (Some(vec![1]), 0, 0));
    assert!(store.lacks(&TOKENS.prefix(&(token(1),))) && !store.lacks(TOKENS.tag));
    assert_eq!(store.remembered(&record_row(1)), Some(vec![1]));
    assert_eq!(store.known_row(&record_row(2)), None);
    assert_eq!(read_now(&store, 2).0, None);
    assert_eq!(store.known_row(&record_row(2)), Some(None));
    let behind = [record_row(1), token_row(1), feed_row(1)].map(|key| Op::Put(key, Vec::new()));
    store.store.write(behind.into()).expect("writes");
    assert_eq!(read_now(&store, 1), (Some(vec![1]), 0, 0));
}

#[tokio::test]
async fn installing_a_snapshot_clears_the_cache() {
    let (from, to) = (cached(), cached());
    to.write(vec![Op::Put(record_row(1), vec![1])]).expect("writes");
    assert_eq!(read_now(&to, 1), (Some(vec![1]), 0, 0));
    from.write([record_row(1), token_row(1), feed_row(1)].map(|key| Op::Put(key, Vec::new())).into()).expect("writes");
    from.checkpoint("one").await.expect("is taken");
    let manifest = conformance::transfer(&from, "one", &to, None).await;
    to.install(&manifest).await.expect("installs");
    assert_eq!(read_now(&to, 1), (Some(Vec::new()), 1, 1));
}

#[test]
fn a_timeline_is_ruled_out_only_if_it_is_empty_and_a_long_one_takes_one_step() {
    let (store, timeline) = (cached(), |number| TIMED.prefix(&(token(number),)));
    let row = |number, place: u16| Op::Put([timeline(number), place.to_be_bytes().to_vec()].concat(), Vec::new());
    store.store.write((0..2_000).map(|place| row(1, place)).chain([row(2, 0)]).collect()).expect("writes");
    let mut check = |rows: &dyn Reader| {
        let ruled_out = || [0, 1, 2, 3].map(|number| rows.rules_out(&timeline(number)));
        assert_eq!(ruled_out(), [false; 4], "the filter has read nothing");
        rows.timed(token(3), None, 1)?;
        assert_eq!(ruled_out(), [true, false, false, false]);
        rows.timed(token(3), None, 1)?;
        assert_eq!(ruled_out(), [true, false, false, true]);
        store.write(vec![row(3, 0)])?;
        assert_eq!(ruled_out(), [true, false, false, false]);
        Ok(())
    };
    store.view(&mut check).expect("reads");
}

#[test]
fn the_pointers_of_a_token_are_ruled_out_only_if_it_has_none() {
    let place = |at| Timed { at: UnixMillis(at), dataset: Dataset::Bci, id: RecordId::default() };
    let key = |number, at| POINTERS.key(&Pointer { generation: 0, token: token(number), place: place(at) });
    let store = cached();
    store.write([5, u64::MAX / 2].map(|at| Op::Put(key(1, at), 0_u64.to_be_bytes().to_vec())).into()).expect("writes");
    let mut check = |rows: &dyn Reader| {
        assert_eq!([1, 2].map(|number| rows.rules_out(&key(number, 7))), [false, true]);
        let found = |number| rows.pointed(0, Dataset::Bci, token(number), None, 5, None).map(|it| it.len());
        assert_eq!([found(1)?, found(2)?], [2, 0]);
        Ok(())
    };
    store.view(&mut check).expect("reads");
}

/// A mirror has no timelines, so its filter rules out all of them. Trusting that would hide an earlier refusal.
#[test]
fn a_mirror_does_not_report_that_there_are_no_crossings() {
    let store = cached();
    store.write(vec![Op::Put(record_row(1), vec![1])]).expect("writes");
    let mut check = |rows: &dyn Reader| {
        assert!(rows.rules_out(&TIMED.prefix(&(token(1),))));
        let mirror: &dyn Reader = &Guarded { rows, group: GROUP, is_watch_read: true };
        let read = mirror.recent_crossings(&[token(1)], &SlotSet::all());
        assert!(matches!(read, Err(StorageError::NotMirrored(_))), "{read:?}");
        Ok(())
    };
    store.view(&mut check).expect("reads");
}
