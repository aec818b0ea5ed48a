//! The record index: what it finds, what it hides, and what its files hold.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;
use std::sync::LazyLock;

use model::access::labels::Visibility;
use model::base::ids::UserId;
use model::records::record::Dataset;
use proptest::prelude::*;

use super::*;
use crate::{Place, Tables};

static TABLES: LazyLock<Tables> = LazyLock::new(Tables::standard);

fn keyed(text: &str) -> Key {
    let mut hasher = DefaultHasher::new();
    text.hash(&mut hasher);
    hasher.finish()
}

fn id(number: u8) -> RecordId {
    RecordId([number; 16])
}

fn entry(number: u8, name: &str) -> Entry {
    let (owner, mut keys) = (AgencyId::new("CBP").expect("a code"), Vec::new());
    names::keys(name, &TABLES, &keyed, &mut keys);
    keys.sort_unstable();
    keys.dedup();
    let labels = Labels { dataset: Dataset::Bci, owner, visibility: Visibility::LevelOne };
    Entry { id: id(number), kind: RecordKind::Crossing, labels, list: None, created: UnixMillis(number.into()), keys }
}

fn scope(limit: usize) -> Scope {
    Scope { kinds: vec![RecordKind::Crossing], grants: None, owner: None, hidden: false, from: UnixMillis(0), limit }
}

fn search(name: &str, scopes: Vec<Scope>) -> Search {
    let words = names::words(name, &TABLES, &keyed);
    Search { required: words.len().min(2), words, bonus: Word::default(), scopes }
}

fn index_of(place: &Place, added: Vec<Entry>) -> RecordIndex {
    let (mut index, _) = RecordIndex::open(place).expect("opens");
    index.commit(&Batch { added, ..Batch::default() }, "first".into()).expect("commits");
    index
}

fn found(snapshot: &Snapshot, search: &Search, recent: &[Entry]) -> Vec<Vec<u8>> {
    let lists = snapshot.search(search, &|_| true, recent).expect("searches");
    lists.iter().map(|list| list.iter().map(|it| it.id.0[0]).collect()).collect()
}

#[test]
fn spellings_of_a_name_find_it_and_a_shared_first_name_does_not() {
    for (listed_name, query_name) in [
        ("Viktor Goncharenko", "Viktor Goncharemko"),
        ("Viktor Goncharenko", "HONCHARENKO, Victor"),
        ("Viktor Goncharenko", "Виктор Гончаренко"),
        ("Виктор Гончаренко", "Viktor Goncharenko"),
        ("Viktor Goncharenko", "Goncharenko"),
        ("Mohammed al-Hussein", "Muhammad Hosayn"),
        ("Mary Ann Lee", "Maryann Lee"),
        ("Maryann Lee", "Mary Ann Lee"),
        ("Christopher Nkemelu", "Christoph Nkemelu"),
        ("José Núñez García", "Jose Nunez"),
    ] {
        let entries = [entry(1, listed_name), entry(2, "Viktor Lindqvist"), entry(3, "Mary Okafor")];
        assert_eq!(found(&Snapshot::default(), &search(query_name, vec![scope(9)]), &entries), [[1]], "{query_name}");
    }
}

#[test]
fn the_closest_and_then_the_newest_come_first_whether_or_not_they_are_indexed() {
    let all = ["Ivo Brandt", "Ivo Brant", "Ivo Brandt", "Ana Silva", "Ivo Brandl"];
    let entries = Vec::from_iter(all.iter().zip(1..).map(|(name, number)| entry(number, name)));
    let query = search("Ivo Brandt", vec![scope(3), Scope { from: UnixMillis(3), ..scope(9) }]);
    for indexed in 0..=entries.len() {
        let index = index_of(&Place::Memory, entries[..indexed].to_vec());
        let lists = found(&index.snapshot(), &query, &entries[indexed..]);
        assert_eq!((&lists[0][..2], lists[0].len(), &lists[1][..]), (&[3, 1][..], 3, &[3, 5][..]), "{indexed}");
    }
}

#[test]
fn a_birth_date_raises_a_candidate_but_never_creates_one() {
    let born = names::birth("1975-11-02".parse().expect("a date"), &keyed);
    let with_date = |mut entry: Entry| {
        entry.keys.extend(born.0.iter().map(|(key, _)| key));
        entry.keys.sort_unstable();
        entry
    };
    let entries = vec![with_date(entry(1, "Ivo Brant")), entry(2, "Ivo Brandt"), with_date(entry(3, "Ivo Silva"))];
    let query = Search { bonus: born.clone(), ..search("Ivo Brandt", vec![scope(9)]) };
    assert_eq!(found(&index_of(&Place::Memory, entries).snapshot(), &query, &[]), [[1, 2]]);
}

#[test]
fn records_outside_a_scope_take_no_place_in_it() {
    let mut entries = Vec::from_iter((1..=50).map(|number| entry(number, "Ivo Brandt")));
    entries[0].labels.owner = AgencyId::new("IRS").expect("a code");
    entries[1].kind = RecordKind::Manifest;
    let grants = Some(Grants::none(UserId::new("ann").expect("a code"), AgencyId::new("CBP").expect("a code")));
    let scopes = vec![
        Scope { owner: Some(entries[0].labels.owner.clone()), ..scope(1) },
        Scope { kinds: vec![RecordKind::Manifest], ..scope(1) },
        Scope { grants: grants.clone(), ..scope(1) },
        Scope { grants, hidden: true, ..scope(1) },
    ];
    let (query, expected) = (search("Ivo Brandt", scopes), [vec![1], vec![2], vec![], vec![50]]);
    assert_eq!(found(&Snapshot::default(), &query, &entries), expected);
    assert_eq!(found(&index_of(&Place::Memory, entries).snapshot(), &query, &[]), expected);
}

fn files_hold(folder: &Path, bytes: &[u8]) -> bool {
    let mut files = std::fs::read_dir(folder).expect("lists").map(|it| std::fs::read(it.expect("lists").path()));
    files.any(|file| file.expect("reads").windows(bytes.len()).any(|part| part.eq_ignore_ascii_case(bytes)))
}

#[test]
fn the_files_hold_no_name_survive_a_restart_and_forget_what_was_deleted() {
    let folder = tempfile::tempdir().expect("a folder");
    let place = Place::Directory(folder.path().into());
    let mut entries = Vec::from_iter((1..=9).map(|number| entry(number, "Viktor Goncharenko")));
    entries[0].labels.owner = AgencyId::new("ERASED").expect("a code");
    let mut index = index_of(&place, entries);
    let batch = Batch { cleared: vec![id(2).slot()], deleted: vec![id(1), id(3)], added: vec![entry(3, "Ana Silva")] };
    index.commit(&batch, "second".into()).expect("commits");
    assert!(files_hold(folder.path(), b"ERASED") && !files_hold(folder.path(), b"goncha"));
    while index.expunge_some().expect("rewrites") {}
    assert!(!files_hold(folder.path(), b"ERASED"));
    drop(index);

    let (index, damage) = RecordIndex::open(&place).expect("opens");
    assert_eq!((index.checkpoint(), damage, index.snapshot().entries()), ("second", None, 7));
    assert_eq!(found(&index.snapshot(), &search("Goncharenko", vec![scope(9)]), &[]), [[9, 8, 7, 6, 5, 4]]);
    assert_eq!(found(&index.snapshot(), &search("Ana Silva", vec![scope(9)]), &[]), [[3]]);
}

#[test]
fn damaged_files_are_reported_and_replaced_by_an_empty_index() {
    let folder = tempfile::tempdir().expect("a folder");
    let place = Place::Directory(folder.path().into());
    drop(index_of(&place, vec![entry(1, "Viktor Goncharenko")]));
    let mut paths = std::fs::read_dir(folder.path()).expect("lists").map(|it| it.expect("lists").path());
    let path = paths.find(|path| path.extension().is_some_and(|it| it == "idx")).expect("postings");
    let mut bytes = std::fs::read(&path).expect("reads");
    bytes[9] ^= 1;
    std::fs::write(path, bytes).expect("writes");
    let (index, damage) = RecordIndex::open(&place).expect("opens");
    assert_eq!((index.checkpoint(), damage.is_some(), index.snapshot().entries()), ("", true, 0));
}

#[test]
fn small_segments_are_merged() {
    let mut index = index_of(&Place::Memory, Vec::new());
    for number in 1..=8 {
        let batch = Batch { added: vec![entry(number, "Ivo Brandt")], ..Batch::default() };
        index.commit(&batch, number.to_string()).expect("commits");
        assert_eq!(index.merge_due().expect("merges"), number == 8);
    }
    assert_eq!((index.snapshot().segments.len(), index.snapshot().entries()), (1, 8));
}

proptest! {
    #[test]
    fn one_typo_never_hides_a_name(word in "[b-df-hj-np-tv-z][aeiou][a-z]{4,9}", at in 0..5usize, letter in "[a-z]", how in 0..4) {
        let mut typed = word.clone();
        match how {
            0 => typed.replace_range(at..=at, &letter),
            1 => typed.insert_str(at, &letter),
            2 => typed.replace_range(at..=at, ""),
            _ => typed.replace_range(at..at + 2, &word[at..at + 2].chars().rev().collect::<String>()),
        }
        let is_plain = |word: &str| {
            let tokens = crate::normalise::normalise(&format!("Ottilie {word}"), &TABLES);
            matches!(&tokens[..], [_, only] if only.carries && *only.text == *word)
        };
        prop_assume!(is_plain(&word) && is_plain(&typed));
        let query = search(&format!("Ottilie {typed}"), vec![scope(1)]);
        prop_assert_eq!(found(&Snapshot::default(), &query, &[entry(1, &format!("Ottilie {word}"))]), [[1]]);
    }
}
