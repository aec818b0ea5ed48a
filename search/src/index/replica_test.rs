//! The index agrees exactly with `is_candidate` after any puts, replacements and deletions, and recovers from damage.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use model::base::date::BirthDate;
use model::records::lookout::{Action, Document, DocumentKind, Lookout, Name, NameKind, SubjectKind};
use model::screening::screen::{Query, Score};
use proptest::prelude::*;
use proptest::test_runner::{TestCaseError, TestRunner};

use super::*;
use crate::score::candidate;
use crate::testing::level_one;

fn lookout(names: &[&str], document: Option<&str>) -> Lookout {
    let mut lookout = Lookout::new(SubjectKind::Person, Action::Refer, "test");
    for name in names {
        let full = name.to_string();
        lookout.names.push(Name { kind: NameKind::Primary, full, family: None, given: None, original: None });
    }
    if let Some(number) = document {
        lookout.documents.push(Document {
            kind: DocumentKind::Passport,
            number: number.to_string(),
            country: None,
            state: None,
        });
    }
    lookout
}

fn id(n: u8) -> RecordId {
    RecordId([n; 16])
}

fn query(name: Option<&str>, document: Option<&str>, tables: &Tables) -> PreparedQuery {
    let query = Query { name: name.map(str::to_string), document: document.map(str::to_string), ..Query::default() };
    PreparedQuery::new(&query, tables)
}

fn put(n: u8, name: &str, tables: &Tables) -> IndexChange {
    IndexChange::Put(id(n), Arc::new(PreparedRecord::new(&lookout(&[name], None), tables)), level_one())
}

fn tables() -> Arc<Tables> {
    static TABLES: LazyLock<Arc<Tables>> = LazyLock::new(|| Arc::new(Tables::standard()));
    TABLES.clone()
}

/// The ids found.
fn ids(found: Result<Vec<Candidate>, IndexError>) -> Vec<RecordId> {
    let mut ids: Vec<RecordId> = found.expect("answers").into_iter().map(|candidate| candidate.id).collect();
    ids.sort_unstable();
    ids
}

fn memory() -> (Index, Arc<Tables>) {
    let tables = tables();
    (Index::open(Place::Memory, tables.clone()).expect("opens"), tables)
}

/// Words that match each other in many ways: typos, frequent names, particles, initials, numbers, scripts.
fn word() -> impl Strategy<Value = String> {
    const WORDS: [&str; 35] = [
        "mohammed",
        "muhamed",
        "ali",
        "aly",
        "john",
        "jon",
        "smith",
        "smyth",
        "al",
        "zawahiri",
        "zawahri",
        "abdul",
        "abdal",
        "rahman",
        "abdurrahman",
        "abdulrahman",
        "trading",
        "ltd",
        "limited",
        "j",
        "m",
        "11420",
        "11421",
        "путин",
        "putin",
        "van",
        "ivan",
        "du",
        "kim",
        "xi",
        "jinping",
        "习近平",
        "bush",
        "habbash",
        "george",
    ];
    prop_oneof![proptest::sample::select(&WORDS[..]).prop_map(str::to_string), "[a-c]{1,10}"]
}

fn name() -> impl Strategy<Value = String> {
    proptest::collection::vec(word(), 1..5).prop_map(|words| words.join(" "))
}

fn number() -> impl Strategy<Value = Option<String>> {
    // A small set of short and long numbers, some of which look alike (`8` and `B`, `0` and `O`).
    proptest::option::of("([AB][12]{1,2}|[AB8][0O]{4})")
}

/// Dates that are the same, swapped, one digit off, a year alone, far apart.
fn date() -> impl Strategy<Value = Option<&'static str>> {
    const DATES: [&str; 6] = ["1970-03-04", "1970-04-03", "1970-03-05", "1970", "1991-11-30", "1968/1972"];
    proptest::option::of(proptest::sample::select(&DATES[..]))
}

#[derive(Debug, Clone)]
enum Step {
    Put(u8, Vec<String>, Option<String>, Option<&'static str>),
    Delete(u8),
    Take,
    Commit,
}

/// A query: name, document, birth date, whether it has a nationality, threshold in hundredths.
type TestQuery = (Option<String>, Option<String>, Option<&'static str>, bool, u32);

fn test_query() -> impl Strategy<Value = TestQuery> {
    let threshold = proptest::sample::select(&[0, 20, 50, 70, 70, 90][..]);
    (proptest::option::weighted(0.9, name()), number(), date(), any::<bool>(), threshold)
}

fn prepared((name, document, date, national, threshold): TestQuery, tables: &Tables) -> PreparedQuery {
    let query = Query {
        name,
        document,
        birth_date: date.map(|date| date.parse().expect("a date")),
        nationality: national.then(|| "EGY".to_string()),
        threshold: Score::from_parts(threshold * 10_000),
        ..Query::default()
    };
    PreparedQuery::new(&query, tables)
}

fn born(mut lookout: Lookout, date: Option<&str>) -> Lookout {
    lookout.birth_dates.extend(date.map(|date| date.parse::<BirthDate>().expect("a date")));
    lookout
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        6 => (0u8..20, proptest::collection::vec(name(), 1..3), number(), date())
            .prop_map(|(n, names, number, date)| Step::Put(n, names, number, date)),
        2 => (0u8..20).prop_map(Step::Delete),
        2 => Just(Step::Take),
        1 => Just(Step::Commit),
    ]
}

fn follows_the_predicate(steps: Vec<Step>, queries: Vec<TestQuery>) -> Result<(), TestCaseError> {
    let (index, tables) = memory();
    let mut world = BTreeMap::new();
    let mut staged = Vec::new();
    // The index is queried while it holds committed records, uncommitted ones and superseded versions.
    for step in [Step::Commit].into_iter().chain(steps).chain([Step::Take]) {
        match step {
            Step::Put(n, names, number, date) => {
                let names: Vec<&str> = names.iter().map(String::as_str).collect();
                let lookout = born(lookout(&names, number.as_deref()), date);
                let record = Arc::new(PreparedRecord::new(&lookout, &tables));
                world.insert(id(n), record.clone());
                staged.push(IndexChange::Put(id(n), record, level_one()));
            }
            Step::Delete(n) => {
                world.remove(&id(n));
                staged.push(IndexChange::Delete(id(n)));
            }
            Step::Take => index.take(&std::mem::take(&mut staged), 1).expect("takes"),
            Step::Commit => index.write(&std::mem::take(&mut staged), 1).expect("writes"),
        }
    }
    let queries = queries.into_iter().map(|input| prepared(input, &tables));
    for query in queries.flat_map(|query| [query.clone().with_namesakes().graded(), query]) {
        let found = |(id, record): (&RecordId, &Arc<PreparedRecord>)| {
            Some(Candidate { id: *id, most: candidate::upper_bound(&query, record, &tables)? })
        };
        let mut expected: Vec<Candidate> = world.iter().filter_map(found).collect();
        expected.sort_by_key(|candidate| (std::cmp::Reverse(candidate.most), candidate.id));
        prop_assert_eq!(index.candidates(&query, Sought::All).expect("answers"), expected);
    }
    Ok(())
}

/// Avoids the macro, which uses `PROPTEST_CASES` unchanged. Building an index per case is a hundred times slower than
/// the other properties, so this runs a share of the cases to stay within two minutes.
#[test]
fn the_index_agrees_with_is_candidate() {
    let cases = (ProptestConfig::default().cases / 5).clamp(1, 2_000);
    let mut runner = TestRunner::new(ProptestConfig::with_cases(cases));
    let steps = proptest::collection::vec(step(), 0..60);
    let queries = proptest::collection::vec(test_query(), 1..12);
    let outcome = runner.run(&(steps, queries), |(steps, queries)| follows_the_predicate(steps, queries));
    if let Err(error) = outcome {
        panic!("{error}");
    }
}

#[test]
fn a_han_character_is_not_an_initial() {
    let steps = vec![Step::Put(0, vec!["习近平".into()], None, None)];
    for steps in [steps.clone(), [steps, vec![Step::Commit]].concat()] {
        let input = (Some("习近平 xi".into()), None, None, false, 0);
        follows_the_predicate(steps, vec![input]).expect("the same candidates");
    }
}

/// Covers records with only one matching word: it matches two query words, or both halves of one query word, or is next
/// to a word that an initial of the query matches.
#[test]
fn outlines_distinguish_records_with_one_matching_word() {
    let names = [
        "Thomas",
        "Thomas Thomas",
        "Thomas Berg",
        "Thomas Ek Berg",
        "Li",
        "Li Li",
        "Li Lee",
        "Li Berg",
        "Ariyoshi",
        "Mika Ariyoshi",
        "Denis Ariyoshi",
        "Akio Mika Ariyoshi",
    ];
    let steps = (0..).zip(names).map(|(n, name)| Step::Put(n, vec![name.into()], None, None));
    let ask = |name: &str| [20, 50, 70, 90, 98].map(|threshold| (Some(name.into()), None, None, false, threshold));
    let queries = ["Thomas Tomas", "Thomas Thomas", "Thomas", "Lili", "Lili Berg", "A. M. Ariyoshi"].map(ask).concat();
    follows_the_predicate(steps.collect(), queries).expect("the same candidates");
}

/// Too large for a property test: several chunks of records, and words whose posting lists are only partly read.
#[test]
fn a_long_list_agrees_with_is_candidate() {
    const RECORDS: usize = 70_000;
    let (index, tables) = memory();
    let given = ["John", "John A.", "Jon", "Mohammed", "Mohammed B.", "Peter", "Li"];
    let family =
        ["Smith", "Smyth", "Ali", "Zawahiri", "Jones", "Wu", "Smith Jones", "Abu Ali", "Johnson", "Vanderberg"];
    let dates = [None, Some("1970-03-04"), Some("1991-11-30")];
    // Equally many records of each kind; each kind is evaluated once.
    let kinds = given.len() * family.len() * dates.len();
    let name = |kind: usize| format!("{} {}", given[kind % 7], family[kind / 7 % 10]);
    let kind =
        |kind: usize| Arc::new(PreparedRecord::new(&born(lookout(&[&name(kind)], None), dates[kind / 70]), &tables));
    let kinds: Vec<_> = (0..kinds).map(kind).collect();
    let of_number = |number: usize| RecordId((number as u128 + 1).to_be_bytes());
    let all: Vec<_> =
        (0..RECORDS).map(|n| IndexChange::Put(of_number(n), kinds[n % kinds.len()].clone(), level_one())).collect();
    index.write(&all, 1).expect("writes");
    for name_text in [
        "John Smith",
        "John Michael Smith",
        "Mohammed Ali Smith",
        "Peter Zawahiri",
        "Li Wu",
        "J. Smith",
        "Van der Berg",
    ] {
        for date in dates {
            for threshold in [50, 70, 95] {
                let query = prepared((Some(name_text.to_string()), None, date, false, threshold), &tables);
                let most: Vec<_> = kinds.iter().map(|record| candidate::upper_bound(&query, record, &tables)).collect();
                let found = |n: usize| Some(Candidate { id: of_number(n), most: most[n % most.len()]? });
                let mut expected: Vec<Candidate> = (0..RECORDS).filter_map(found).collect();
                expected.sort_by_key(|candidate| (std::cmp::Reverse(candidate.most), candidate.id));
                let candidates = index.candidates(&query, Sought::All).expect("answers");
                assert!(
                    candidates == expected,
                    "{name_text} {date:?} {threshold}: {} {}",
                    candidates.len(),
                    expected.len()
                );
            }
        }
    }
}

/// Posting lists so long that only the entries near the query's birth date are read.
#[test]
fn no_candidate_is_skipped_for_its_birth_date() {
    let (index, tables) = memory();
    let record = |n: usize| {
        let (year, (month, day)) = (1968 + n / 6 % 23, [(3, 14), (7, 5), (11, 20), (3, 15), (4, 3)][n % 5]);
        let date = match n % 13 {
            0 => None,
            1 => Some(format!("circa {year}")),
            2 => Some(year.to_string()),
            3 => Some(format!("{}-{month:02}-{day:02}", year - 60)),
            _ => Some(format!("{year}-{month:02}-{day:02}")),
        };
        let name = format!("{} {}", ["Dawit", "Davit", "Tesfaye"][n % 3], ["Zondrabelo", "Smith"][n % 2]);
        Arc::new(PreparedRecord::new(&born(lookout(&[&name], None), date.as_deref()), &tables))
    };
    let records: Vec<(RecordId, Arc<PreparedRecord>)> =
        (0..690).map(|n| (RecordId((n as u128).to_be_bytes()), record(n))).collect();
    let puts = records.iter().map(|(id, record)| IndexChange::Put(*id, record.clone(), level_one()));
    index.write(&puts.collect::<Vec<_>>(), 1).expect("writes");
    for name in ["Dawit Zondrabelo", "Tesfaye Okonjo"] {
        // The second date is the first date written in the Ethiopian calendar.
        for date in ["1985-03-14", "1977-07-05", "1980", "2009-11-20"] {
            let plain = prepared((Some(name.into()), None, Some(date), true, 70), &tables);
            for query in [plain.clone().with_namesakes().graded(), plain] {
                let most = |(id, record): &(RecordId, Arc<PreparedRecord>)| {
                    Some(Candidate { id: *id, most: candidate::upper_bound(&query, record, &tables)? })
                };
                let expected = candidate::in_order(records.iter().filter_map(most).collect());
                assert!(!expected.is_empty() || name == "Tesfaye Okonjo", "{name} {date}");
                assert_eq!(index.candidates(&query, Sought::All).expect("answers"), expected, "{name} {date}");
            }
        }
    }
}

#[test]
fn a_record_is_found_until_it_changes() {
    let (index, tables) = memory();
    index.write(&[put(1, "Ayman al-Zawahiri", &tables), put(2, "John Smith", &tables)], 10).expect("writes");
    let zawahiri = query(Some("Zawahri"), None, &tables);
    assert_eq!(ids(index.candidates(&zawahiri, Sought::All)), [id(1)]);
    assert_eq!(index.covered(), 10);

    index.write(&[put(1, "Somebody Else", &tables)], 11).expect("writes");
    assert!(ids(index.candidates(&zawahiri, Sought::All)).is_empty());

    index.write(&[IndexChange::Delete(id(1)), put(1, "Zawahiri", &tables)], 12).expect("writes");
    assert_eq!(ids(index.candidates(&zawahiri, Sought::All)), [id(1)], "within a batch the last change counts");

    index.clear().expect("clears");
    assert_eq!((index.covered(), index.view().records()), (0, 0));
    index.write(&[put(3, "Zawahiri", &tables)], 13).expect("writes after a clear");
    assert_eq!(ids(index.candidates(&zawahiri, Sought::All)), [id(3)]);
    assert_eq!(index.covered(), 13);
}

#[test]
fn a_view_keeps_what_it_covers() {
    let (index, tables) = memory();
    index.write(&[put(1, "Zawahiri", &tables)], 5).expect("writes");
    let before = index.view();
    index.write(&[IndexChange::Delete(id(1))], 6).expect("writes");
    let zawahiri = query(Some("Zawahiri"), None, &tables);
    assert_eq!((before.covered(), ids(before.candidates(&zawahiri, Sought::All, &|| true))), (5, vec![id(1)]));
    assert!(ids(index.candidates(&zawahiri, Sought::All)).is_empty());
}

#[test]
fn a_cancelled_lookup_fails_and_is_never_truncated() {
    let (index, tables) = memory();
    for n in 0..200u8 {
        index.write(&[put(n, "Mohammed Zawahiri", &tables)], n.into()).expect("writes");
    }
    let prepared_query = query(Some("Mohamed Zawahri"), None, &tables);
    let view = index.view();
    let after = |polls: usize| {
        let left = Cell::new(polls);
        view.candidates(&prepared_query, Sought::All, &|| left.replace(left.get().saturating_sub(1)) > 0)
    };
    let whole = view.candidates(&prepared_query, Sought::All, &|| true).expect("finds");
    let needed = (0..).find(|polls| after(*polls).is_ok()).expect("ends");
    assert!(needed > 3, "polled {needed} times only");
    assert_eq!(after(needed).expect("whole"), whole);
    assert!((0..needed).all(|polls| matches!(after(polls), Err(IndexError::GivenUp))));
}

#[test]
fn segments_stay_few_over_many_commits() {
    let (index, tables) = memory();
    for n in 0..200u8 {
        index.write(&[put(n, "Zawahiri", &tables), put(0, "Zawahiri", &tables)], n.into()).expect("writes");
    }
    assert!(index.view().segments() <= 16, "{}", index.view().segments());
    assert_eq!(index.covered(), 199);
    assert_eq!(ids(index.candidates(&query(Some("Zawahiri"), None, &tables), Sought::All)).len(), 200);
}

#[test]
fn files_are_merged_when_a_commit_fills_a_tier_after_rounds_without_a_merge() {
    let (directory, tables) = (tempfile::tempdir().expect("a directory"), tables());
    let index = Index::open(Place::Directory(directory.path().into()), tables.clone()).expect("opens");
    for (n, expected) in (1..=9u8).zip([1, 2, 3, 4, 5, 6, 7, 1, 2]) {
        index.write(&[put(n, "Zawahiri", &tables)], n.into()).expect("writes");
        let on_disk = tantivy::Index::open_in_dir(directory.path()).expect("opens");
        assert_eq!(on_disk.searchable_segment_ids().expect("reads").len(), expected, "{n}");
    }
}

#[test]
fn a_directory_survives_reopening_and_damage_empties_it() {
    let directory = tempfile::tempdir().expect("a directory");
    let place = || Place::Directory(directory.path().join("index"));
    let tables = tables();
    let zawahiri = query(Some("Zawahiri"), None, &tables);
    let open = || Index::open(place(), tables.clone());
    {
        let index = open().expect("opens");
        assert_eq!(index.covered(), 0);
        index.write(&[put(1, "Zawahiri", &tables)], 42).expect("writes");
        assert!(matches!(open().err(), Some(IndexError::Held { .. })), "one writer at a time");
        assert_eq!(ids(index.candidates(&zawahiri, Sought::All)), [id(1)], "the refused open damaged nothing");
    }
    {
        let index = open().expect("opens again");
        assert_eq!((index.covered(), ids(index.candidates(&zawahiri, Sought::All))), (42, vec![id(1)]));
    }
    // Damages each file in turn. The reopened index must be complete or empty.
    let files = || {
        std::fs::read_dir(directory.path().join("index")).expect("lists").map(|entry| entry.expect("an entry").path())
    };
    let names: Vec<PathBuf> = files().collect();
    for file in names.iter().filter(|file| file.exists()) {
        let mut bytes = std::fs::read(file).expect("reads");
        if bytes.is_empty() {
            continue;
        }
        let middle = bytes.len() / 2;
        bytes[middle] ^= 0x55;
        std::fs::write(file, bytes).expect("writes");
        let index = open().expect("opens despite any damage");
        let whole = (index.covered(), ids(index.candidates(&zawahiri, Sought::All))) == (42, vec![id(1)]);
        let empty = (index.covered(), index.view().records()) == (0, 0);
        assert!(whole || empty, "{}", file.display());
        index.write(&[put(1, "Zawahiri", &tables)], 42).expect("writes");
    }
}

#[test]
fn another_fingerprint_empties_the_index() {
    let directory = tempfile::tempdir().expect("a directory");
    let tables = tables();
    let open = || Index::open(Place::Directory(directory.path().into()), tables.clone()).expect("opens");
    {
        let index = open();
        index.write(&[put(1, "Zawahiri", &tables)], 42).expect("writes");
        index.files.as_ref().expect("on disk").commit(&Pending::default(), "names/0/0 42").expect("commits");
    }
    let index = open();
    assert_eq!((index.covered(), index.view().records()), (0, 0));
}

#[test]
fn an_unchanged_range_stays_covered_until_a_restart() {
    let directory = tempfile::tempdir().expect("a directory");
    let tables = tables();
    let open = || Index::open(Place::Directory(directory.path().into()), tables.clone()).expect("opens");
    let index = open();
    index.write(&[put(1, "Zawahiri", &tables)], 42).expect("writes");
    index.unchanged_to(50);
    index.unchanged_to(45);
    assert_eq!((index.covered(), index.view().covered()), (50, 50));
    drop(index);
    assert_eq!(open().covered(), 42, "it was never committed");
}

#[test]
fn applied_changes_are_searchable_at_once_and_durable_after_a_commit() {
    let directory = tempfile::tempdir().expect("a directory");
    let tables = tables();
    let open = || Index::open(Place::Directory(directory.path().into()), tables.clone()).expect("opens");
    let zawahiri = query(Some("Zawahiri"), None, &tables);
    let found = |view: View| (view.covered(), ids(view.candidates(&zawahiri, Sought::All, &|| true)));
    let files = || {
        let paths = std::fs::read_dir(directory.path()).expect("lists").map(|entry| entry.expect("an entry").path());
        paths.map(|path| (path.clone(), std::fs::read(path).expect("reads"))).collect::<BTreeMap<_, _>>()
    };
    let changes = [IndexChange::Delete(id(1)), put(2, "Somebody Else", &tables), put(3, "Zawahiri", &tables)];

    let index = open();
    index.take(&[put(1, "Zawahiri", &tables), put(2, "Zawahiri", &tables)], 5).expect("takes");
    let (before, written) = (index.view(), files());
    index.take(&changes, 6).expect("takes");
    assert_eq!([before, index.view()].map(found), [(5, vec![id(1), id(2)]), (6, vec![id(3)])]);
    assert!(files() == written);
    drop(index);

    let index = open();
    assert_eq!(found(index.view()), (5, vec![id(1), id(2)]), "only the very first `take` commits by itself");
    index.take(&changes, 6).expect("takes");
    index.write(&[], 7).expect("writes");
    drop(index);
    assert_eq!(found(open().view()), (7, vec![id(3)]));
}

/// Regression: deletions from before the index was emptied removed records added afterwards, so a lookout was missed.
#[test]
fn records_added_after_a_clear_are_kept() {
    let (index, tables) = memory();
    let deletes = |from: u8| (from..=20).map(|n| IndexChange::Delete(id(n))).collect::<Vec<_>>();
    index.write(&deletes(1), 7).expect("writes");
    index.clear().expect("clears");
    let page = [vec![put(1, "john smith", &tables)], deletes(2)].concat();
    index.write(&page, 0).expect("writes");
    index.write(&[], 61).expect("writes");
    assert_eq!(index.view().records(), 1);
    assert_eq!(ids(index.candidates(&query(Some("john smith"), None, &tables), Sought::All)), [id(1)]);
}

/// Each record has two words that resemble the query's. One is a single edit away, but that edit has a high cost. The
/// other is two likely typos away, which cost little, so the index must count it too.
#[test]
fn a_far_word_counts_beside_a_close_one_of_the_same_record() {
    let (index, tables) = memory();
    let name = Some("john kravdumzelix".to_string());
    let query = PreparedQuery::new(&Query { name, threshold: Score::from_parts(700_000), ..Query::default() }, &tables);
    let (mut changes, mut expected) = (Vec::new(), Vec::new());
    for (n, close) in
        (1..).zip(["kravdumzolix", "kravdumzalix", "kravdomzelix", "kravtumzelix", "krafdumzelix", "kravdumzeleix"])
    {
        let record = Arc::new(PreparedRecord::new(&lookout(&[close, "kravdunzelixe"], None), &tables));
        expected.extend(candidate::upper_bound(&query, &record, &tables).map(|most| Candidate { id: id(n), most }));
        changes.push(IndexChange::Put(id(n), record, level_one()));
    }
    index.write(&changes, 1).expect("writes");
    assert!(!expected.is_empty());
    assert_eq!(index.candidates(&query, Sought::All).expect("answers"), candidate::in_order(expected));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, failure_persistence: None, ..ProptestConfig::default() })]

    /// After any puts, deletions and clears, committed or not, the index holds exactly what was last put.
    #[test]
    fn an_index_holds_what_was_put_since_it_was_emptied(
        commits in proptest::collection::vec(
            prop_oneof![
                4 => proptest::collection::vec((1_u8..24, any::<bool>()), 0..24).prop_map(Some),
                2 => proptest::collection::vec((1_u8..24, Just(false)), 0..24).prop_map(Some),
                2 => Just(None),
            ],
            1..14,
        ),
        is_uncommitted in any::<[bool; 14]>(),
    ) {
        let (index, tables) = memory();
        let record = Arc::new(PreparedRecord::new(&lookout(&["john smith"], None), &tables));
        let mut held = std::collections::BTreeSet::new();
        for (covered, commit) in (1..).zip(commits) {
            let Some(changes) = commit else {
                index.clear().expect("clears");
                held.clear();
                prop_assert_eq!(index.covered(), 0);
                continue;
            };
            let change = |(n, puts): &(u8, bool)| match puts {
                true => IndexChange::Put(id(*n), record.clone(), level_one()),
                false => IndexChange::Delete(id(*n)),
            };
            for (n, puts) in &changes {
                if *puts { held.insert(id(*n)) } else { held.remove(&id(*n)) };
            }
            let make = if is_uncommitted[covered as usize] { Index::take } else { Index::write };
            make(&index, &changes.iter().map(change).collect::<Vec<_>>(), covered).expect("makes them");
            prop_assert_eq!(index.view().records(), held.len() as u64);
            let found = ids(index.candidates(&query(Some("john smith"), None, &tables), Sought::All));
            prop_assert_eq!(found, held.iter().copied().collect::<Vec<_>>());
        }
    }
}

#[test]
fn expunging_leaves_no_deleted_name_in_any_file() {
    let (dir, tables) = (tempfile::tempdir().expect("a directory"), tables());
    let index = Index::open(Place::Directory(dir.path().into()), tables.clone()).expect("opens");
    let is_on_disk = || {
        let files = std::fs::read_dir(dir.path()).expect("lists").map(|file| file.expect("a file").path());
        files
            .map(|path| std::fs::read(path).expect("reads"))
            .any(|bytes| bytes.windows(10).any(|it| it == b"zondrabelo"))
    };
    let names = (0..40).map(|n| put(n, if n == 7 { "Zondrabelo Wu" } else { "Ann Lee" }, &tables));
    index.write(&names.collect::<Vec<_>>(), 1).expect("writes");
    index.write(&[IndexChange::Delete(id(7))], 2).expect("writes");
    index.take(&[put(50, "Ivo Brandt", &tables)], 3).expect("takes");
    assert!(is_on_disk());
    index.expunge(1).expect("expunges");
    assert!(!is_on_disk());
    assert_eq!((index.view().records(), index.covered()), (40, 3));
}

#[test]
fn changes_during_a_merge_are_kept() {
    let (index, tables) = memory();
    let found = |name| ids(index.candidates(&query(Some(name), None, &tables), Sought::All));
    for n in 1..=3 {
        index.take_rows(rows(&[put(n, "Zawahiri", &tables)]), n.into()).expect("takes");
    }
    let merging = index.view().parts.level_one.segments.clone();
    index.take_rows(rows(&[IndexChange::Delete(id(1)), put(2, "Okonjo", &tables)]), 4).expect("takes");
    index.merge_segments(merging).expect("merges");
    assert_eq!((found("Zawahiri"), found("Okonjo")), (vec![id(3)], vec![id(2)]));
    assert_eq!((index.view().segments(), index.view().records(), index.covered()), (2, 2, 4));

    let merging = index.view().parts.level_one.segments.clone();
    index.clear().expect("clears");
    index.merge_segments(merging).expect("merges");
    assert_eq!(index.view().records(), 0);
}

#[test]
fn the_last_commit_survives_concurrent_merges() {
    let (dir, tables) = (tempfile::tempdir().expect("a directory"), tables());
    let open = || Index::open(Place::Directory(dir.path().into()), tables.clone()).expect("opens");
    let (index, (written, due)) = (open(), std::sync::mpsc::channel());
    index.write(&[put(200, "Zawahiri", &tables), put(0, "Zawahiri", &tables)], 1).expect("writes");
    index.write(&[IndexChange::Delete(id(0))], 2).expect("writes");
    index.clear().expect("clears");
    std::thread::scope(|threads| {
        // A merge fails if a commit has just dropped one of its segments.
        threads.spawn(|| due.into_iter().for_each(|()| drop(index.merge())));
        for n in 1..=16 {
            let changes = [put(n, "Zawahiri", &tables), put(n - 1, "Okonjo", &tables)];
            index.write_rows(rows(&changes), Payload { covered: n.into(), beside: 0 }).expect("writes");
            written.send(()).expect("sends");
        }
        drop(written);
    });
    let check = |index: Index| {
        assert_eq!((index.view().records(), index.covered()), (17, 16));
        assert_eq!(ids(index.candidates(&query(Some("Zawahiri"), None, &tables), Sought::All)), [id(16)]);
    };
    check(index);
    check(open());
}

#[test]
fn a_stored_row_is_replaced_only_by_its_whole_id() {
    let (directory, tables) = (tempfile::tempdir().expect("a directory"), tables());
    let open = || Index::open(Place::Directory(directory.path().into()), tables.clone()).expect("opens");
    let all = [0, 1, 1 << 64, (1 << 64) + 1, u128::MAX].map(|number| RecordId(number.to_be_bytes()));
    let put =
        |id, name| IndexChange::Put(id, Arc::new(PreparedRecord::new(&lookout(&[name], None), &tables)), level_one());
    open().write(&all.map(|id| put(id, "Zawahiri")), 1).expect("writes");
    open().write(&[IndexChange::Delete(all[0]), put(all[3], "Kowalczyk")], 2).expect("writes");
    let found = |name| ids(open().candidates(&query(Some(name), None, &tables), Sought::All));
    assert_eq!(found("Zawahiri"), [all[1], all[2], all[4]]);
    assert_eq!(found("Kowalczyk"), [all[3]]);
}
