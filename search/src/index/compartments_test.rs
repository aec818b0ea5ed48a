//! Tests that hidden records do not affect a search: the candidates, their order and their score bounds equal those of
//! an index with only the visible records.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use model::access::grants::{Grants, visible};
use model::access::labels::Labels;
use model::access::principal::{ClassId, Principal};
use model::base::ids::{AgencyId, RecordId, UserId};
use model::records::lookout::{Action, Document, DocumentKind, Lookout, Name, NameKind, SubjectKind};
use model::records::record::Dataset;
use model::screening::screen::{Query, Score};
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::{TestCaseError, TestRunner};

use super::*;
use crate::lookup::leads::{Lead, Leads};
use crate::query::prepared::PreparedRecord;
use crate::score::candidate;
use crate::testing;

fn tables() -> Arc<Tables> {
    static TABLES: LazyLock<Arc<Tables>> = LazyLock::new(|| Arc::new(Tables::standard()));
    TABLES.clone()
}

fn memory() -> Compartments {
    Compartments::open(Place::Memory, tables()).expect("opens")
}

/// A person with a name and an optional passport number.
fn person((name, number): &(String, Option<String>)) -> Arc<PreparedRecord> {
    let mut lookout = Lookout::new(SubjectKind::Person, Action::Refer, "test");
    lookout.names.push(Name { kind: NameKind::Primary, full: name.clone(), family: None, given: None, original: None });
    lookout.documents.extend(number.clone().map(|number| Document {
        kind: DocumentKind::Passport,
        number,
        country: None,
        state: None,
    }));
    Arc::new(PreparedRecord::new(&lookout, &tables()))
}

fn id(n: u8) -> RecordId {
    RecordId([n; 16])
}

/// Frequent, rare and misspelt words, and words that few records have.
fn name() -> impl Strategy<Value = String> {
    const WORDS: [&str; 12] = [
        "mohammed",
        "muhamed",
        "ali",
        "john",
        "jon",
        "smith",
        "smyth",
        "zawahiri",
        "zawahri",
        "putin",
        "путин",
        "abdurrahman",
    ];
    proptest::collection::vec(select(&WORDS[..]), 1..4).prop_map(|words| words.join(" "))
}

fn number() -> impl Strategy<Value = Option<String>> {
    proptest::option::of("[AB8][0O]{4}")
}

type Content = (String, Option<String>);

#[derive(Debug, Clone)]
enum Step {
    /// The labels may differ from before, which moves the record.
    Put(u8, Content, Labels),
    Delete(u8),
    Take,
    Commit,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        6 => (0u8..24, (name(), number()), testing::labels()).prop_map(|(n, content, labels)| Step::Put(n, content, labels)),
        1 => (0u8..24).prop_map(Step::Delete),
        1 => Just(Step::Take),
        1 => Just(Step::Commit),
    ]
}

type TestQuery = (Option<String>, Option<String>, u32);

fn test_query() -> impl Strategy<Value = TestQuery> {
    (proptest::option::weighted(0.9, name()), number(), select(&[0, 50, 70, 90][..]))
}

fn prepared((name, document, threshold): &TestQuery) -> PreparedQuery {
    let threshold = Score::from_parts(threshold * 10_000);
    let query = Query { name: name.clone(), document: document.clone(), threshold, ..Query::default() };
    PreparedQuery::new(&query, &tables())
}

/// The candidates that the predicate gives if only these records exist.
fn expected<'a>(
    world: impl Iterator<Item = (&'a RecordId, &'a (Arc<PreparedRecord>, Labels))>,
    query: &PreparedQuery,
) -> Vec<Candidate> {
    let found = |(id, (record, _)): (&RecordId, &(Arc<PreparedRecord>, Labels))| {
        Some(Candidate { id: *id, most: candidate::upper_bound(query, record, &tables())? })
    };
    let mut expected: Vec<Candidate> = world.filter_map(found).collect();
    expected.sort_by_key(|candidate| (Reverse(candidate.most), candidate.id));
    expected
}

fn candidates(leads: &[Lead]) -> Vec<Candidate> {
    in_order(leads.iter().copied().map(Candidate::from).collect())
}

fn two_worlds(steps: Vec<Step>, inputs: Vec<(TestQuery, Grants)>) -> Result<(), TestCaseError> {
    let both = memory();
    let (mut world, mut staged) = (BTreeMap::new(), Vec::new());
    for step in [Step::Commit].into_iter().chain(steps).chain([Step::Take]) {
        match step {
            Step::Put(n, content, labels) => {
                let record = person(&content);
                world.insert(id(n), (record.clone(), labels.clone()));
                staged.push(IndexChange::Put(id(n), record, labels));
            }
            Step::Delete(n) => {
                world.remove(&id(n));
                staged.push(IndexChange::Delete(id(n)));
            }
            Step::Take => both.take(&std::mem::take(&mut staged), 1).expect("takes"),
            Step::Commit => both.write(&std::mem::take(&mut staged), 1).expect("writes"),
        }
    }
    let views = both.views();
    for (input, grants) in inputs {
        let query = prepared(&input);
        let all = views.met(&query, Sought::All, &|| true).expect("answers");
        prop_assert_eq!(all, Met { shown: expected(world.iter(), &query), hidden: Vec::new() });
        let (shown, hidden): (Vec<_>, Vec<_>) = world.iter().partition(|(_, (_, labels))| visible(&grants, labels));
        let met = views.met(&query, Sought::Of(&grants), &|| true).expect("answers");
        prop_assert_eq!(&met.shown, &expected(shown.into_iter(), &query));
        // Every other candidate is reported as hidden, and no hidden record is shown.
        let of_level_4 = views.hidden_of_level_4(&query, Sought::Of(&grants), &|| true).expect("answers");
        let level_4 = |candidate: &Candidate| is_named(&world[&candidate.id].1.visibility);
        prop_assert!(of_level_4.iter().all(level_4) && !met.hidden.iter().any(level_4));
        let hidden = expected(hidden.into_iter(), &query);
        prop_assert_eq!(&in_order([met.hidden, of_level_4].concat()), &hidden);
        // The leads are the same, also if level 1 is searched first and alone.
        let (groups, sought) = (std::slice::from_ref(&views), Sought::Of(&grants));
        let mut searches = vec![Leads::find(groups, &query, sought, &|| true).expect("answers")];
        if Leads::is_level_one_enough(groups, sought) {
            let mut leads = Leads::find_level_one(groups, &query, sought, &|| true).expect("answers");
            prop_assert_eq!(&candidates(&leads.shown), &met.shown);
            leads.add_classes(groups, &query, sought, &|| true).expect("answers");
            searches.push(leads);
        }
        for mut leads in searches {
            leads.add_hidden(groups, &query, sought, &|| true).expect("answers");
            prop_assert_eq!(&candidates(&leads.shown), &met.shown);
            prop_assert_eq!(&candidates(&leads.hidden), &hidden);
        }
    }
    Ok(())
}

/// Each case runs twelve queries with different grants on one index, so half of the usual cases is enough.
#[test]
fn t04_what_is_hidden_changes_neither_order_nor_bounds_nor_what_is_found() {
    let cases = ProptestConfig::default().cases.div_ceil(2).clamp(1, 4_000);
    let mut runner = TestRunner::new(ProptestConfig::with_cases(cases));
    let steps = proptest::collection::vec(step(), 0..60);
    let inputs = proptest::collection::vec((test_query(), testing::grants()), 12);
    let outcome = runner.run(&(steps, inputs), |(steps, inputs)| two_worlds(steps, inputs));
    if let Err(error) = outcome {
        panic!("{error}");
    }
}

fn named(user: &str) -> Labels {
    let users = [UserId::new(user).expect("a code")].into();
    Labels { visibility: Visibility::Users(users), ..testing::level_one() }
}

fn put(n: u8, name: &str, labels: Labels) -> IndexChange {
    IndexChange::Put(id(n), person(&(name.to_string(), None)), labels)
}

#[test]
fn words_of_level_4_have_their_own_index_and_a_relabelled_record_moves() {
    let both = memory();
    both.write(&[put(1, "Aurelio Zawahiri", testing::level_one()), put(2, "Bertille Okonjo", named("smith"))], 5)
        .expect("writes");
    let held = |both: &Compartments| (both.open.view().records(), both.named.view().records());
    assert_eq!(held(&both), (1, 1));
    both.write(&[put(1, "Aurelio Zawahiri", named("smith")), put(2, "Bertille Okonjo", testing::level_one())], 6)
        .expect("writes");
    assert_eq!(held(&both), (1, 1), "both moved");
    let query = prepared(&(Some("Aurelio Zawahiri".into()), None, 70));
    let found = both.named.candidates(&query, Sought::All).expect("answers");
    assert_eq!(found.iter().map(|candidate| candidate.id).collect::<Vec<_>>(), [id(1)]);
    both.write(&[IndexChange::Delete(id(1)), IndexChange::Delete(id(2))], 7).expect("writes");
    assert_eq!((held(&both), both.covered()), ((0, 0), 7));
}

fn of_class(class: &str) -> Labels {
    Labels { visibility: Visibility::Classes([ClassId(class.to_string())].into()), ..testing::level_one() }
}

/// The user `green`, who may see level 1 lookouts.
fn green() -> Principal {
    let nobody = Principal::of_nothing(UserId::new("green").expect("a code"), AgencyId::new("CBP").expect("a code"));
    Principal { datasets: [Dataset::Tecs].into(), level_one: true, ..nobody }
}

#[test]
fn t03_restricted_records_leave_the_dictionary_and_segments_of_level_1_as_they_were() {
    let both = memory();
    let level_one = || {
        let part = both.open.view().parts.level_one.clone();
        (part.vocabulary.snapshot(), Vec::from_iter(part.segments.iter().map(|live| Arc::as_ptr(&live.segment))))
    };
    both.write(&[put(1, "Aurelio Zawahiri", testing::level_one())], 1).expect("writes");
    let before = level_one();
    for n in 2..20 {
        let labels = if n % 2 == 0 { of_class("CBP/gangs") } else { named("smith") };
        both.write(&[put(n, "Bertille Okonjo Zawahiri", labels)], n.into()).expect("writes");
    }
    let after = level_one();
    assert!(Arc::ptr_eq(&before.0, &after.0));
    assert_eq!(before.1, after.1);
    assert_eq!(both.views().counts(), [("open", 10), ("level-4", 9)]);
}

#[test]
fn a_relabelled_record_moves_between_the_parts_and_is_there_after_a_restart() {
    let directory = tempfile::tempdir().expect("a directory");
    let open = || Compartments::open(Place::Directory(directory.path().join("records-0")), tables()).expect("opens");
    let held = |both: &Compartments| {
        let Views { open, named } = both.views();
        [&open.parts.level_one, &open.parts.restricted, &named.parts.restricted]
            .map(|part| part.segments.iter().filter(|live| live.find(id(1)).is_some()).count())
    };
    let levels = [(testing::level_one(), [1, 0, 0]), (of_class("CBP/gangs"), [0, 1, 0]), (named("smith"), [0, 0, 1])];
    for (covered, level) in (1..).zip([0, 1, 2, 1, 0, 2, 0]) {
        let (both, (labels, expected)) = (open(), levels[level].clone());
        both.write(&[put(1, "Aurelio Zawahiri", labels)], covered).expect("writes");
        assert_eq!(held(&both), expected, "step {covered}");
        drop(both);
        assert_eq!(held(&open()), expected, "after step {covered}");
    }
}

#[test]
fn level_1_is_enough_only_for_a_caller_who_sees_all_of_it_and_nothing_else() {
    let both = memory();
    // So many label sets that a segment does not decide them up front, and one that names the caller in vain.
    let mut changes = Vec::from_iter((0..40).map(|n| put(n, "Okonjo", named(&format!("user-{n}")))));
    changes.push(put(40, "Okonjo", Labels { dataset: Dataset::Apis, ..named("green") }));
    changes.push(put(41, "Okonjo", of_class("CBP/gangs")));
    both.write(&changes, 1).expect("writes");
    let is_enough = |caller: Principal| Leads::is_level_one_enough(&[both.views()], Sought::Of(&Grants::of(&caller)));
    let member_of = |class: &str| Principal { classes: [ClassId(class.to_string())].into(), ..green() };
    assert!(is_enough(green()) && is_enough(member_of("IRS/tax")));
    assert!(!is_enough(member_of("CBP/gangs")));
    assert!(!is_enough(member_of("CBP/list:interface:wls")));
    assert!(!is_enough(Principal { user: UserId::new("user-39").expect("a code"), ..green() }));
    assert!(!is_enough(Principal { level_one: false, ..green() }));
    assert!(!is_enough(Principal { datasets: [Dataset::Apis].into(), ..green() }));
    assert!(!Leads::is_level_one_enough(&[both.views()], Sought::All));
}

#[test]
fn a_level_1_row_in_the_index_of_level_4_is_still_found() {
    let both = memory();
    let change = RowChange::of(&put(1, "Aurelio Zawahiri", testing::level_one()));
    both.write_rows(vec![RowChange { is_named: true, ..change }], 1).expect("writes");
    let (groups, grants) = ([both.views()], Grants::of(&green()));
    let query = prepared(&(Some("Aurelio Zawahiri".into()), None, 70));
    for sought in [Sought::All, Sought::Of(&grants)] {
        assert!(!Leads::is_level_one_enough(&groups, sought));
        assert_eq!(Leads::find(&groups, &query, sought, &|| true).expect("answers").shown.len(), 1);
    }
}

#[test]
fn hidden_leads_of_level_3_outlast_a_search_of_level_4_that_is_given_up() {
    let both = memory();
    let changes = [put(1, "Aurelio Zawahiri", of_class("CBP/gangs")), put(2, "Aurelio Zawahiri", named("smith"))];
    both.write(&changes, 1).expect("writes");
    let (groups, grants) = ([both.views()], Grants::of(&green()));
    let (query, sought) = (prepared(&(Some("Aurelio Zawahiri".into()), None, 70)), Sought::Of(&grants));
    let mut leads = Leads::find_level_one(&groups, &query, sought, &|| true).expect("answers");
    leads.add_classes(&groups, &query, sought, &|| true).expect("answers");
    assert!(matches!(leads.add_hidden(&groups, &query, sought, &|| false), Err(IndexError::GivenUp)));
    assert_eq!(Vec::from_iter(leads.hidden.iter().map(|lead| lead.id)), [id(1)]);
}

/// After a crash between the two commits the older one decides the coverage, and a record in both indexes is found
/// once.
#[test]
fn between_the_two_commits_the_older_one_decides_coverage() {
    let both = memory();
    both.write(&[put(1, "Aurelio Zawahiri", testing::level_one())], 5).expect("writes");
    both.named.write(&[put(1, "Aurelio Zawahiri", named("smith"))], 6).expect("writes");
    let views = both.views();
    assert_eq!((both.covered(), both.reaches(), views.covered(), views.reaches()), (5, 6, 5, 6));
    let query = prepared(&(Some("Aurelio Zawahiri".into()), None, 70));
    assert_eq!(views.met(&query, Sought::All, &|| true).expect("answers").shown.len(), 1);
    // Recovery replays the log from the older commit, and writes at position 7 while the level 4 index is already at 8.
    both.named.write(&[put(1, "Somebody Else", named("smith"))], 8).expect("writes");
    both.write(&[put(1, "Aurelio Zawahiri", named("smith"))], 7).expect("writes");
    assert_eq!((both.covered(), both.reaches()), (7, 8), "the index that is ahead keeps its position");
    assert!(both.views().met(&query, Sought::All, &|| true).expect("answers").shown.is_empty());
    both.unchanged_to(9);
    both.clear().expect("clears");
    assert_eq!((both.covered(), both.views().counts().map(|(_, count)| count)), (0, [0, 0]));
}

#[test]
fn level_4_is_committed_when_it_changes_and_a_restart_knows_how_far_that_holds() {
    let directory = tempfile::tempdir().expect("a directory");
    let place = Place::Directory(directory.path().join("records-0"));
    let open = || Compartments::open(place.clone(), tables()).expect("opens");
    let ordinary = |n| put(n, "Aurelio Zawahiri", testing::level_one());
    // Each step follows a restart. It has the change, the expected position of the level 4 index's last commit, and the
    // expected number of records in that index.
    let steps = [
        (ordinary(1), 1, 0),
        (ordinary(2), 1, 0),
        (put(3, "Bertille Okonjo", named("smith")), 3, 1),
        (IndexChange::Delete(id(1)), 3, 1),
        (ordinary(4), 3, 1),
        (ordinary(3), 6, 0),
        (ordinary(5), 6, 0),
    ];
    for (covered, (change, committed, records)) in (1..).zip(steps) {
        open().write(&[change], covered).expect("writes");
        let both = open();
        let found = (both.covered(), both.named.last_commit().covered, both.named.view().records());
        assert_eq!(found, (covered, committed, records));
    }
    open().named.write(&[], 5).expect("writes");
    assert_eq!(open().covered(), 5, "a level 4 commit that the other index does not name covers only its own position");
    open().write(&[], 6).expect("writes");
    assert_eq!(
        open().covered(),
        7,
        "a level 4 index that is behind is committed, since nothing else records its position"
    );
    std::fs::remove_dir_all(directory.path().join("records-0.level-4")).expect("removes");
    assert_eq!(open().covered(), 0);
}

/// The feed is trimmed after a commit, so changes that the commit left out would be lost for good.
#[test]
fn a_commit_stores_all_level_4_changes_even_if_that_index_is_ahead() {
    for level_4_position in [6, 9] {
        let directory = tempfile::tempdir().expect("a directory");
        let open =
            || Compartments::open(Place::Directory(directory.path().join("records-0")), tables()).expect("opens");
        let both = open();
        both.write(&[], 5).expect("writes");
        both.named.take(&[put(1, "Bertille Okonjo", named("smith"))], level_4_position).expect("takes");
        both.write(&[], 7).expect("writes");
        drop(both);
        let both = open();
        assert_eq!((both.covered(), both.named.view().records()), (7, 1), "{level_4_position}");
    }
}

/// Directories of an older layout have no labels, so they are emptied and rebuilt from the records.
#[test]
fn an_index_of_the_layout_before_is_emptied_whichever_of_the_two_it_is() {
    use tantivy::schema::{BytesOptions, FAST, Schema};
    let directory = tempfile::tempdir().expect("a directory");
    let place = Place::Directory(directory.path().join("records-0"));
    let path = |place: &Place| match place {
        Place::Directory(path) => path.clone(),
        Place::Memory => unreachable!("a directory"),
    };
    for old in [place.clone(), place.named()] {
        {
            let both = Compartments::open(place.clone(), tables()).expect("opens");
            both.write(&[put(1, "Aurelio Zawahiri", testing::level_one()), put(2, "Zawahiri", named("smith"))], 42)
                .expect("writes");
        }
        std::fs::remove_dir_all(path(&old)).expect("removes");
        std::fs::create_dir_all(path(&old)).expect("makes");
        let mut schema = Schema::builder();
        let exact = BytesOptions::default().set_indexed();
        schema.add_bytes_field("id", exact.clone());
        for column in ["id_high", "id_low", "born", "outline"] {
            schema.add_u64_field(column, FAST);
        }
        let word = schema.add_bytes_field("word", exact);
        let index = tantivy::Index::create_in_dir(path(&old), schema.build()).expect("makes");
        let mut writer: tantivy::IndexWriter = index.writer_with_num_threads(1, 20_000_000).expect("writes");
        let mut document = tantivy::TantivyDocument::default();
        document.add_bytes(word, b"zawahiri");
        writer.add_document(document).expect("adds");
        let mut commit = writer.prepare_commit().expect("prepares");
        commit.set_payload(&format!("names/6/{} 42", Tables::VERSION));
        commit.commit().expect("commits");
        drop(writer);
        let both = Compartments::open(place.clone(), tables()).expect("opens");
        assert_eq!(both.covered(), 0, "{old:?}: both indexes must be rebuilt");
        both.clear().expect("clears");
    }
}
