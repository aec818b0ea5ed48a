//! The index gives the same answers as the older layout with one row per posting, across a raise of the feature level,
//! a change of year and archiving.

use std::collections::BTreeMap;
use std::sync::Arc;

use proptest::prelude::*;

use super::schedule::{LAST_DEPTH, Split, bin_number, moved, splits};
use super::{Bin, IndexKey};
use crate::audit::archive::{Segment, SegmentRows};
use crate::audit::circumstances::Circumstances;
use crate::audit::event::{ChangedRecord, EventDraft};
use crate::audit::found_by::FoundBy;
use crate::audit::published::{Noted, Published};
use crate::audit::tiles::{Kind, Tile};
use crate::base::ids::{RecordId, Token, to_hex};
use crate::base::time::UnixMillis;
use crate::cluster::level::Level;
use crate::command::Command;
use crate::command::append::AppendEvents;
use crate::command::archive::ArchiveRows;
use crate::command::testing::{World, event, system};
use crate::storage::archive::{Archived, Export, due, verify};
use crate::storage::tables::*;
use crate::storage::view::View;
use crate::storage::{Result, State};

fn id(number: u64) -> [u8; 16] {
    u128::from(number).to_be_bytes()
}

fn user(number: u64) -> String {
    ["ann", "an-account-with-a-long-name", "an-account-with-a-longer-name"][number as usize % 3].into()
}

/// An event whose index keys recur at different rates: a user every 3 events, a port every 40, a session every 300, and
/// the first token never.
fn event_number(number: u64) -> EventDraft {
    let mut event = event();
    event.header.user = user(number);
    event.header.port = format!("P{}", number % 40);
    event.header.circumstances = Some(Circumstances { session: Some(id(number % 300)), ..Circumstances::default() });
    event.header.changes = vec![ChangedRecord { id: id(number / 2), version: 1, change: 1 }];
    event.tokens = vec![Token(id(number)), Token(id(number % 700))];
    event.header.version = if number % 97 == 96 { 1 } else { event.header.version };
    event
}

/// Appends batches of varying length until the log has `size` leaves.
fn grow(world: &mut World, size: u64) {
    let mut next = world.shards().expect("reads").size();
    for length in [1, 1, 7, 16, 40, 2, 600, 3].into_iter().cycle() {
        let end = size.min(next + length);
        if next == end {
            return;
        }
        world.apply(&system(Command::AppendEvents(AppendEvents { events: (next..end).map(event_number).collect() })));
        next = end;
    }
}

const FIRST_YEAR_END: u64 = 2_603;
const SIZE: u64 = 4_210;

/// A log that spans two years, and whose feature level is raised to `level` in the middle of a Merkle subtree.
fn two_years(level: Level) -> World {
    let mut world = World::audit();
    world.set(LEVEL, (), Level::REPAIR);
    grow(&mut world, 203);
    world.set(LEVEL, (), level);
    grow(&mut world, FIRST_YEAR_END);
    world.time = UnixMillis::read("at", "2028-06-01").expect("a time");
    grow(&mut world, SIZE);
    world
}

fn answers(state: &State<'_>) -> Result<Vec<String>> {
    let (shards, mut answers) = (state.shards()?, Vec::new());
    for index in
        (0..SIZE).step_by(431).chain(190..210).chain([1_023, 1_024, FIRST_YEAR_END - 1, FIRST_YEAR_END, SIZE - 1])
    {
        let lookups = [
            FoundBy::User(user(index)),
            FoundBy::Port(format!("P{}", index % 40)),
            FoundBy::Session(id(index % 300)),
            FoundBy::Changed(RecordId(id(index / 2))),
            FoundBy::Token(Token(id(index))),
        ];
        for lookups in lookups.chunks(1).chain([&lookups[1..]]) {
            let pages =
                (state.leaves_found(lookups, index / 2, 9)?, state.leaves_found_in(lookups, &(150..index), 60)?);
            let newest =
                (state.newest_found(lookups, index + 1, 9)?, state.newest_found_in(lookups, &(index..SIZE), 60)?);
            let filter = (state.is_found_by(lookups, index)?, state.is_found_by(lookups, index + 1)?);
            answers.push(format!("{index} {lookups:?} {pages:?} {newest:?} {filter:?}"));
        }
        let shard = shards.at(index + 1);
        let proof = state.inclusion(shard, index - shard.first, shards.end(shard) - shard.first)?;
        let mut hash = LEAVES.get(state, &index)?.expect("a leaf").hash();
        assert_eq!(state.leaf_of(&hash)?, Some(index));
        hash[31] ^= 1;
        assert_eq!(state.leaf_of(&hash)?, None, "a receipt that only begins like a real one");
        answers.push(format!("{index} {proof:?} {:?}", state.root_at(index)?));
    }
    for shard in shards.years() {
        for (level, index, width) in [(0, 0, 256), (0, 1, 256), (0, 6, 71), (0, 10, 43), (0, 10, 44), (1, 0, 6)] {
            answers.push(format!("{:?}", state.tile(shard.year, &Tile { kind: Kind::Hashes(level), index, width })?));
        }
    }
    Ok(answers)
}

fn assert_same(found: Vec<String>, expected: &[String]) {
    assert_eq!(found.len(), expected.len());
    found.iter().zip(expected).for_each(|(found, expected)| assert_eq!(found, expected));
}

#[test]
fn searches_and_proofs_equal_those_of_the_old_layout_before_and_after_archiving() -> Result<()> {
    let (old, mut world) = (two_years(Level::REPAIR), two_years(Level::NATIONAL));
    let expected = answers(old.state())?;
    assert!(old.all(LEAF_SUMMARIES).is_empty() && old.all(POSTINGS).is_empty());
    assert_eq!((world.log(), world.all(LEAF_BY_HASH).len()), (old.log(), 203));
    assert_same(answers(world.state())?, &expected);

    let root = world.state().root_at(FIRST_YEAR_END)?;
    let latest = root.map(|root| Noted { size: FIRST_YEAR_END, root, note: String::new() });
    world.set(CLOSED_YEARS, 2027, Published { latest, ..Published::default() });
    let mut objects = BTreeMap::<Vec<u8>, Arc<SegmentRows>>::new();
    while let Some((year, from)) = due(world.state())? {
        let Export { rows, next } = Export::read(world.state(), &year, &from, 500)?;
        let ends = rows.0.keys().next().cloned().zip(rows.0.keys().next_back().cloned());
        let segment = ends.map(|(first, last)| Segment { year: year.number, first, last, digest: [0; 32], bytes: 1 });
        objects.extend(segment.as_ref().map(|it| (it.first.clone(), Arc::new(rows.clone()))));
        let fetch = |it: &Segment| -> Result<Arc<SegmentRows>> { Ok(objects[&it.first].clone()) };
        verify(&Archived { local: world.state(), fetch: Some(&fetch) }, &year, &rows)?;
        world.apply(&system(Command::ArchiveRows(ArchiveRows { year: year.number, from, next, segment })));
    }
    let local = world.all(POSTINGS).into_keys().map(|(_, leaf)| leaf).chain(world.all(LEAF_SUMMARIES).into_keys());
    assert!(local.min() >= Some(FIRST_YEAR_END));
    let fetch = |it: &Segment| -> Result<Arc<SegmentRows>> { Ok(objects[&it.first].clone()) };
    assert_same(answers(&Archived { local: world.state(), fetch: Some(&fetch) })?, &expected);

    let recent: &State<'_> = &Archived { local: world.state(), fetch: None };
    let hash = LEAVES.get(recent, &FIRST_YEAR_END)?.expect("a leaf").hash();
    assert_eq!((recent.leaf_of(&hash)?, recent.root_at(FIRST_YEAR_END)?), (Some(FIRST_YEAR_END), root));
    assert_eq!(recent.newest_found(&[FoundBy::User(user(0))], SIZE, 5)?.len(), 5);
    Ok(())
}

#[test]
fn postings_are_found_at_every_depth_and_take_few_rows() {
    // Each bin of depth 1 is split at least once, and some twice.
    const SIZE: u64 = 68_000;
    let mut world = World::audit();
    grow(&mut world, SIZE);
    let indexed = || (0..SIZE).filter(|leaf| leaf % 97 != 96);
    for port in 0..40 {
        let expected: Vec<u64> = indexed().filter(|leaf| leaf % 40 == port).collect();
        assert_eq!(world.found(&FoundBy::Port(format!("P{port}"))), expected);
    }
    for leaf in indexed().filter(|leaf| *leaf >= 700).step_by(199) {
        assert_eq!(world.found(&FoundBy::Token(Token(id(leaf)))), [leaf]);
    }
    let bins: Vec<Bin> = world.all(POSTINGS).into_keys().map(|(bin, _)| bin).collect();
    assert!(bins.iter().any(|bin| matches!(bin, Bin::Shared { depth: LAST_DEPTH, .. })));
    assert!(bins.iter().any(|bin| matches!(bin, Bin::Own { depth: 2, .. })));
    let rows = bins.len() + world.all(LEAF_SUMMARIES).len() + world.all(TREES).len();
    assert!((rows as u64) < SIZE / 2, "{rows}");
}

#[test]
fn keys_keep_their_stored_form_and_their_bins() {
    let key = IndexKey::of_lookup(&FoundBy::Port("2404".into()));
    let stored = to_hex(&POSTINGS.key(&(Bin::Own { key, depth: 1 }, 7)));
    assert_eq!(stored, "f5000332343034000000000000000000000004010000000000000007");
    assert_eq!([1, 2, 3].map(|depth| key.bin_at(depth)), [36, 3172, 23652]);
    let shared = (Bin::Shared { depth: 2, number: 9 }, 7);
    assert_eq!(to_hex(&POSTINGS.key(&shared)), "f502000000090000000000000007");
    assert_eq!(POSTINGS.parse(&POSTINGS.key(&shared)), Some(shared));
}

proptest! {
    /// Follows the postings of one hash through the splits, past the second split of a bin at depth 2.
    #[test]
    fn readers_know_where_the_splits_have_left_each_leaf(hash: u64, size in 0..9_000_000_u64, middle in 0..9_000_000_u64) {
        let (middle, mut moved_until) = (middle.min(size), [0; LAST_DEPTH as usize]);
        for Split { depth, number, leaves } in splits(0, middle).chain(splits(middle, size)) {
            let at = usize::from(depth);
            if number == bin_number(depth, hash) {
                prop_assert_eq!(leaves.start, moved_until[at]);
                prop_assert!(at == 0 || leaves.end == moved_until[at - 1]);
                moved_until[at] = leaves.end;
            }
        }
        prop_assert_eq!([0, 1, 2].map(|depth| moved(depth, bin_number(depth, hash), size)), moved_until);
    }
}
