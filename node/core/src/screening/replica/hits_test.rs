//! A caller who sees some of the records gets the same answer as if no others existed: hits, order, scores, evidence,
//! marks and truncation. This holds for indexed records and for those still in the feed (the queue of changes to
//! index), for names and numbers, whatever was relabelled or removed.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;
use std::time::Duration;

use model::access::function::Function;
use model::access::grants::{Grants, visible, why_hidden};
use model::access::labels::Labels;
use model::access::principal::{AgreementScope, ClassId, Principal};
use model::audit::denied::{Denied, DeniedRecord};
use model::base::ids::{AgencyId, OverrideId, Purpose, SourceList, UserId};
use model::base::limits::HITS_MAX;
use model::base::time::UnixMillis;
use model::identity::country::code_of;
use model::keys::seal::Keyring;
use model::records::life::Stage;
use model::records::lookout::{Action, Country, CountryRole, Document, DocumentKind, Name, NameKind, SubjectKind};
use model::records::record::{AccessLevel, Dataset, Stamp};
use model::screening::overrides::{Override, OverrideHeader};
use model::screening::policy::{Policies, Policy, Weighing};
use model::screening::screen::Query;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use proptest::test_runner::{TestCaseError, TestRunner};
use search::{Compartments, IndexChange, Place, Sought, sentence};

use super::*;
use crate::gate::cut::Visibility;
use crate::keys::Keys;
use crate::screening::query::Readings;
use crate::screening::replica::denied::denied;
use crate::screening::replica::joint::{add_classes, find_leads, find_level_one};

#[path = "selection_test.rs"]
mod selection;

const NOW: UnixMillis = UnixMillis(1_800_000_000_000);
const INNOCENT: &str = "INNOCENT7";
const CLASSES: [&str; 5] = ["agency:CBP", "agency:IRS", "CBP/gangs", "IRS/tax", "level4:CBP"];

fn tables() -> Arc<Tables> {
    static TABLES: LazyLock<Arc<Tables>> = LazyLock::new(|| Arc::new(Tables::standard()));
    TABLES.clone()
}

fn judge() -> Judge {
    let records = Records::new(Keys::for_records(Keyring::single(1, [5; 32])));
    Judge::new(GroupId::Records(0), tables(), records)
}

fn agency(code: &str) -> AgencyId {
    AgencyId::new(code).expect("a code")
}

fn user(code: &str) -> UserId {
    UserId::new(code).expect("a code")
}

/// The records of a group and their overrides, in ordered maps.
#[derive(Default, Clone)]
struct World {
    records: BTreeMap<RecordId, StoredRecord>,
    overrides: BTreeMap<RecordId, StoredOverride>,
    /// The records that were read. All must belong to this world.
    looked_at: RefCell<BTreeSet<RecordId>>,
}

impl Kept for World {
    fn in_force(&self, id: RecordId) -> storage::Result<Option<Hidden<StoredRecord>>> {
        self.looked_at.borrow_mut().insert(id);
        let record = self.records.get(&id).filter(|record| record.header.state == RecordState::Active);
        Ok(record.cloned().map(Hidden::new))
    }

    fn with_token(&self, token: Token) -> storage::Result<Vec<RecordId>> {
        let holds = |record: &&StoredRecord| {
            record.header.state == RecordState::Active && record.header.tokens.contains(&token)
        };
        Ok(self.records.values().filter(holds).map(|record| record.header.id).collect())
    }

    fn overrides(&self, id: RecordId) -> storage::Result<Vec<StoredOverride>> {
        Ok(self.overrides.get(&id).cloned().into_iter().collect())
    }
}

impl World {
    /// This world without the records that these grants hide.
    fn seen_by(&self, grants: &Grants) -> Self {
        let mut seen = self.clone();
        seen.records.retain(|_, record| visible(grants, &Labels::of(&record.header)));
        seen.overrides.retain(|id, _| seen.records.contains_key(id));
        seen
    }
}

/// What is known of a record in a test.
#[derive(Debug, Clone)]
struct Content {
    name: String,
    born: Option<&'static str>,
    country: bool,
    number: Option<String>,
    listed: bool,
    overridden: bool,
}

#[derive(Debug, Clone)]
struct Marked {
    owner: &'static str,
    level: AccessLevel,
    labels: Vec<String>,
    creator: &'static str,
}

/// Frequent, rare and misspelt words, other scripts, and words that may be unique to one record.
fn name() -> impl Strategy<Value = String> {
    const WORDS: [&str; 14] = [
        "Mohammed",
        "Muhamed",
        "Ali",
        "John",
        "Jon",
        "Smith",
        "Smyth",
        "Zawahiri",
        "Zawahri",
        "Putin",
        "Путин",
        "Abdurrahman",
        "Trading",
        "J",
    ];
    proptest::collection::vec(select(&WORDS[..]), 1..4).prop_map(|words| words.join(" "))
}

fn number() -> impl Strategy<Value = Option<String>> {
    proptest::option::of("[AB8][0O]{4}")
}

fn born() -> impl Strategy<Value = Option<&'static str>> {
    proptest::option::of(select(&["1970-03-04", "1970-04-03", "1970", "1991-11-30"][..]))
}

fn content() -> impl Strategy<Value = Content> {
    (name(), born(), any::<bool>(), number(), any::<bool>(), any::<bool>()).prop_map(
        |(name, born, country, number, listed, overridden)| Content { name, born, country, number, listed, overridden },
    )
}

fn marked() -> impl Strategy<Value = Marked> {
    let level = select(&[AccessLevel::One, AccessLevel::Two, AccessLevel::Three, AccessLevel::Four][..]);
    let labels = subsequence(&["C:agency:CBP", "C:CBP/gangs", "C:IRS/tax", "U:smith", "U:jones", "X:?"][..], 0..4);
    (select(&["CBP", "IRS"][..]), level, labels, select(&["smith", "brown"][..])).prop_map(
        |(owner, level, labels, creator)| {
            let labels = labels.into_iter().map(str::to_string).collect();
            Marked { owner, level, labels, creator }
        },
    )
}

fn grants() -> impl Strategy<Value = Grants> {
    let datasets = || subsequence(&[Dataset::Tecs, Dataset::Apis][..], 0..=2);
    let datasets_most = prop_oneof![1 => datasets(), 4 => Just(vec![Dataset::Tecs])];
    let classes = subsequence(&CLASSES[..], 0..=CLASSES.len());
    let who = (select(&["smith", "jones", "brown", "green"][..]), select(&["CBP", "IRS", "FBI"][..]));
    (who, datasets_most, proptest::option::weighted(0.3, datasets()), any::<bool>(), classes).prop_map(
        |((who, of), datasets, agreed, level_one, classes)| {
            let scope = |datasets: Vec<_>| AgreementScope {
                datasets: datasets.into_iter().collect(),
                ..AgreementScope::default()
            };
            Grants::of(&Principal {
                agreement: agreed.map(scope),
                datasets: datasets.into_iter().collect(),
                classes: classes.into_iter().map(|class| ClassId(class.to_string())).collect(),
                level_one,
                ..Principal::of_nothing(user(who), agency(of))
            })
        },
    )
}

#[derive(Debug, Clone)]
struct TestQuery {
    name: Option<String>,
    born: Option<&'static str>,
    country: bool,
    /// A record's number, or `INNOCENT`, the document number that the overrides clear.
    number: Option<String>,
    threshold: Option<u32>,
    limit: usize,
    policies: bool,
}

fn test_query() -> impl Strategy<Value = TestQuery> {
    let number = prop_oneof![3 => number(), 1 => Just(Some(INNOCENT.to_string()))];
    let threshold = proptest::option::of(select(&[0, 30, 70, 90][..]));
    let name = proptest::option::weighted(0.85, name());
    (name, born(), any::<bool>(), number, threshold, 1usize..6, any::<bool>()).prop_map(
        |(name, born, country, number, threshold, limit, policies)| TestQuery {
            name,
            born,
            country,
            number,
            threshold,
            limit,
            policies,
        },
    )
}

impl TestQuery {
    fn screening_query(&self, visibility: Visibility) -> ScreeningQuery {
        let country = self.country.then(|| code_of("RUS").expect("a country").to_string());
        let query = Query {
            name: self.name.clone(),
            birth_date: self.born.map(|date| date.parse().expect("a date")),
            nationality: country,
            document: self.number.clone(),
            limit: self.limit,
            ..Query::default()
        };
        let threshold = self.threshold.map(|hundredths| Score::from_parts(hundredths * 10_000));
        let list_policy = Policy {
            name: "own".into(),
            lists: [SourceList::new("list").expect("a code")].into(),
            purposes: BTreeSet::new(),
            threshold: Score::from_parts(500_000),
            weighing: Weighing { birth_date: false, ..Weighing::ALL },
        };
        let policies = Policies { version: 1, policies: if self.policies { vec![list_policy] } else { Vec::new() } };
        let rules = crate::screening::query::Rules {
            policies,
            purpose: Purpose::new("primary").expect("a code"),
            list_size: Some(Default::default()),
        };
        let readings = Readings { main: &query.into(), others: &[] };
        ScreeningQuery::new(readings, NOW, threshold, rules, visibility, &tables())
    }

    fn hits(
        &self,
        judge: &Judge,
        world: &World,
        visibility: &Visibility,
        index: Option<&Compartments>,
        queued: &[RecordId],
    ) -> Vec<Hit> {
        let screening = self.screening_query(visibility.clone());
        let (views, sources) = self.sources(judge, world, index, queued);
        let (mut hits, _) = select_from(&screening, &sources, &views);
        model::screening::primary::shorten(&mut hits, self.limit);
        hits
    }

    /// The hidden matches that are audited.
    fn denied(
        &self,
        judge: &Judge,
        world: &World,
        visibility: &Visibility,
        index: &Compartments,
        queued: &[RecordId],
    ) -> Denied {
        let (screening, (views, sources)) =
            (self.screening_query(visibility.clone()), self.sources(judge, world, Some(index), queued));
        let mut leads = find_leads(&screening, &views, far_off()).expect("answers");
        let audited = Denied::of(denied(&screening, &sources, &views, &mut leads, far_off()).expect("reads"));
        if search::Leads::is_level_one_enough(&views, visibility.sought()) {
            let mut leads = find_level_one(&screening, &views, far_off()).expect("answers");
            add_classes(&screening, &views, &mut leads, far_off()).expect("answers");
            let apart = Denied::of(denied(&screening, &sources, &views, &mut leads, far_off()).expect("reads"));
            assert_eq!(apart, audited, "after a search of level 1 alone");
        }
        audited
    }

    /// As in `Replica::ask`, a query without a name uses neither index nor feed.
    fn sources<'a>(
        &self,
        judge: &'a Judge,
        world: &'a World,
        index: Option<&Compartments>,
        queued: &'a [RecordId],
    ) -> (Vec<search::Views>, [Source<'a>; 1]) {
        let (index, queued) = if self.name.is_some() { (index, queued) } else { (None, &[][..]) };
        let source = Source { judge, kept: world, queued, is_indexed: index.is_some() };
        (Vec::from_iter(index.map(Compartments::views)), [source])
    }
}

fn far_off() -> Instant {
    Instant::now() + Duration::from_secs(600)
}

/// The matches, and how many records were read for them.
fn select_from(screening: &ScreeningQuery, sources: &[Source<'_>], views: &[search::Views]) -> (Vec<Hit>, usize) {
    let mut selection = Selection::new(screening, sources, far_off());
    selection.add_stored(&[]).expect("reads");
    selection.add_leads(&mut find_leads(screening, views, far_off()).expect("answers")).expect("reads");
    let (hits, effort) = selection.finish().expect("answers");
    (hits, effort.fetched)
}

#[derive(Debug, Clone)]
enum Step {
    Put(u8, Content, Marked),
    Relabel(u8, Marked),
    Remove(u8),
    Index,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        6 => (0u8..20, content(), marked()).prop_map(|(n, content, marked)| Step::Put(n, content, marked)),
        2 => (0u8..20, marked()).prop_map(|(n, marked)| Step::Relabel(n, marked)),
        1 => (0u8..20).prop_map(Step::Remove),
        1 => Just(Step::Index),
    ]
}

fn id(n: u8) -> RecordId {
    RecordId([n; 16])
}

fn stored(judge: &Judge, n: u8, content: &Content, marked: &Marked) -> StoredRecord {
    let mut lookout = Lookout::new(SubjectKind::Person, Action::Refer, format!("the reason of {n}"));
    let full = content.name.clone();
    lookout.names.push(Name { kind: NameKind::Primary, full, family: None, given: None, original: None });
    lookout.birth_dates.extend(content.born.map(|date| date.parse::<model::base::date::BirthDate>().expect("a date")));
    if content.country {
        lookout.countries.push(Country { role: CountryRole::Nationality, code: "RUS".into() });
    }
    lookout.documents.extend(content.number.clone().map(|number| Document {
        kind: DocumentKind::Passport,
        number,
        country: None,
        state: None,
    }));
    let list = SourceList::new("list").expect("a code");
    let source = content.listed.then(|| model::records::record::Source { list, reference: n.to_string() });
    let (level, labels) = (marked.level, marked.labels.clone());
    let draft = judge.records.draft(id(n), &lookout, agency(marked.owner), level, labels, source).expect("seals");
    StoredRecord::created(&draft, Stamp { by: user(marked.creator), at: NOW })
}

/// An override of a record for the holder of one document.
fn innocent(judge: &Judge, n: u8) -> StoredOverride {
    let content = Override {
        name: "Somebody Else".into(),
        nationality: None,
        birth_date: None,
        documents: vec![INNOCENT.into()],
        reason: format!("the override of {n}"),
        expires: UnixMillis(NOW.0 + 1_000),
    };
    let override_id = OverrideId([n; 16]);
    let opened = model::screening::overrides::approval::Opened { content: content.clone(), is_approved: true };
    let draft = judge.records.override_draft(id(n), override_id, &opened).expect("seals");
    let header = OverrideHeader {
        id: override_id,
        dataset: DATASET,
        lookout: id(n),
        made_for: 1,
        recorded: Stamp { by: user("supervisor"), at: NOW },
        agency: agency("CBP"),
        expires: content.expires,
        ended: None,
    };
    StoredOverride { header, sealed: draft.sealed }
}

fn indexed(judge: &Judge, record: Option<&StoredRecord>, id: RecordId) -> IndexChange {
    match record.filter(|record| record.header.state == RecordState::Active) {
        None => IndexChange::Delete(id),
        Some(record) => {
            let prepared = judge.open(record).expect("opens").prepared.clone();
            IndexChange::Put(id, prepared, Labels::of(&record.header))
        }
    }
}

fn next(before: &StoredRecord, change: impl FnOnce(&mut StoredRecord)) -> StoredRecord {
    let mut next = before.clone();
    next.header.version += 1;
    change(&mut next);
    next
}

/// Runs the steps; what is not indexed at the end is in the feed.
fn run(judge: &Judge, steps: Vec<Step>) -> (World, Compartments, Vec<RecordId>) {
    let index = Compartments::open(Place::Memory, tables()).expect("opens");
    let (mut world, mut queued) = (World::default(), BTreeSet::new());
    for step in steps {
        let (changed, record) = match step {
            Step::Index => {
                let of = |id: RecordId| indexed(judge, world.records.get(&id), id);
                let changes: Vec<_> = std::mem::take(&mut queued).into_iter().map(of).collect();
                index.write(&changes, 1).expect("writes");
                continue;
            }
            Step::Put(n, content, marked) => {
                let mut record = stored(judge, n, &content, &marked);
                record.header.version = world.records.get(&id(n)).map_or(0, |before| before.header.version) + 1;
                if content.overridden {
                    world.overrides.insert(id(n), innocent(judge, n));
                }
                (id(n), Some(record))
            }
            Step::Relabel(n, Marked { owner, level, labels, creator }) => {
                let relabelled = world.records.get(&id(n)).map(|before| {
                    next(before, |record| {
                        let header = &mut record.header;
                        (header.owner, header.level, header.labels) = (agency(owner), level, labels);
                        header.created.by = user(creator);
                    })
                });
                (id(n), relabelled)
            }
            Step::Remove(n) => {
                let removed = world.records.get(&id(n));
                (id(n), removed.map(|before| next(before, |record| record.header.state = RecordState::Removed)))
            }
        };
        if let Some(record) = record {
            world.records.insert(changed, record);
            queued.insert(changed);
        }
    }
    (world, index, queued.into_iter().collect())
}

fn all(world: &World) -> Vec<RecordId> {
    world.records.keys().copied().collect()
}

/// An unfiltered hit as a primary officer with these grants sees it.
fn as_on_primary(world: &World, grants: &Grants, hit: Hit) -> Hit {
    if visible(grants, &Labels::of(&world.records[&hit.id].header)) {
        return hit;
    }
    let hit = hit.on_primary();
    Hit { sentence: sentence(&hit.evidence), ..hit }
}

fn two_worlds(steps: Vec<Step>, queries: Vec<(TestQuery, Grants, Function)>) -> Result<(), TestCaseError> {
    let judge = judge();
    let (world, index, queued) = run(&judge, steps);
    let everything = all(&world);
    for (test_query, grants, function) in queries {
        let grants = Arc::new(grants);
        let visibility = |function| Visibility::Gated { grants: grants.clone(), function, second: None };
        // The reference: every record scored, without an index.
        let of_all = test_query.hits(&judge, &world, &Visibility::Ungated, None, &everything);
        let answer = test_query.hits(&judge, &world, &Visibility::Ungated, Some(&index), &queued);
        prop_assert_eq!(&answer, &of_all, "without authentication");

        let smaller = world.seen_by(&grants);
        let expected = test_query.hits(&judge, &smaller, &Visibility::Ungated, None, &all(&smaller));
        world.looked_at.borrow_mut().clear();
        let answer = test_query.hits(&judge, &world, &visibility(function), Some(&index), &queued);
        prop_assert_eq!(answer, expected, "{} of {:?}", function, grants);
        // Hidden records are not even read, unless they are unindexed or hold the number.
        let hidden = |id: &&RecordId| !smaller.records.contains_key(*id) && queued.binary_search(id).is_err();
        let looked_at = world.looked_at.borrow().clone();
        prop_assert!(test_query.number.is_some() || looked_at.iter().find(hidden).is_none());
        // The best hidden matches are audited, each with its rule.
        let everybody = TestQuery { limit: HITS_MAX, ..test_query.clone() };
        let everybody = everybody.hits(&judge, &world, &Visibility::Ungated, None, &everything);
        let rest = everybody.iter().filter_map(|hit| {
            let denial = why_hidden(&grants, &Labels::of(&world.records[&hit.id].header))?;
            Some(DeniedRecord::new(hit.id, hit.version, hit.score, denial))
        });
        prop_assert_eq!(
            test_query.denied(&judge, &world, &visibility(function), &index, &queued),
            Denied::of(rest.collect())
        );

        // A low threshold reveals no hidden lookout that the policy would not.
        let floor =
            |hit: &Hit| Score::from_parts(if test_query.policies && hit.source.is_some() { 500_000 } else { 700_000 });
        let is_guarded = |id: &RecordId| {
            !smaller.records.contains_key(id) && everybody.iter().any(|hit| hit.id == *id && hit.score < floor(hit))
        };
        let mut shown = world.clone();
        shown.records.retain(|id, _| !is_guarded(id));
        let of_shown = test_query.hits(&judge, &shown, &Visibility::Ungated, None, &all(&shown));
        let expected: Vec<Hit> = of_shown.into_iter().map(|hit| as_on_primary(&world, &grants, hit)).collect();
        let answer = test_query.hits(&judge, &world, &visibility(Function::PrimaryQuery), Some(&index), &queued);
        for hit in answer.iter().filter(|hit| hit.minimal) {
            let has_details = hit.overridden.as_ref().is_some_and(|mark| mark.told.is_some());
            let number_beside = |part: &model::screening::screen::Evidence| {
                part.agreement == Score::default() && part.field == "document"
            };
            prop_assert!(hit.reason.is_empty() && hit.source.is_none() && hit.source_ref.is_none() && !has_details);
            prop_assert!(!hit.evidence.iter().any(|part| part.field == "nationality" || number_beside(part)));
        }
        prop_assert_eq!(answer, expected, "on primary");
    }
    Ok(())
}

/// Each case runs sixteen queries, with different grants, on one world.
#[test]
fn t04_hidden_records_do_not_affect_the_answer() {
    let cases = ProptestConfig::default().cases.clamp(1, 20_000);
    let mut runner = TestRunner::new(ProptestConfig::with_cases(cases));
    let steps = proptest::collection::vec(step(), 0..60);
    const FUNCTIONS: [Function; 3] = [Function::SubjectQuery, Function::BatchVetting, Function::MatchingCompare];
    let queries = proptest::collection::vec((test_query(), grants(), select(&FUNCTIONS[..])), 16);
    let outcome = runner.run(&(steps, queries), |(steps, queries)| two_worlds(steps, queries));
    if let Err(error) = outcome {
        panic!("{error}");
    }
}

fn person(name: &str) -> Content {
    let name = name.to_string();
    Content { name, born: None, country: false, number: Some("A0000".into()), listed: true, overridden: true }
}

fn of_level(level: AccessLevel, labels: &[&str]) -> Marked {
    Marked { owner: "CBP", level, labels: labels.iter().map(|label| label.to_string()).collect(), creator: "brown" }
}

/// The grants of a department officer in the class of the agency's members.
fn officer(who: &str, of: &str) -> Arc<Grants> {
    Arc::new(Grants::of(&Principal {
        datasets: [Dataset::Tecs].into(),
        classes: [ClassId::members(&agency(of))].into(),
        level_one: true,
        ..Principal::of_nothing(user(who), agency(of))
    }))
}

fn zawahiri(number: bool) -> TestQuery {
    TestQuery {
        name: (!number).then(|| "Aurelio Zawahiri".into()),
        born: None,
        country: false,
        number: number.then(|| "A0000".into()),
        threshold: None,
        limit: 5,
        policies: false,
    }
}

/// While the index lags a relabel, the stored header decides, by name and by number. The record is visible again once
/// its labels allow it.
#[test]
fn r17_r18_an_index_that_lags_a_relabel_reveals_no_hidden_record() {
    let judge = judge();
    let put = Step::Put(1, person("Aurelio Zawahiri"), of_level(AccessLevel::One, &[]));
    let (mut world, index, queued) = run(&judge, vec![put, Step::Index]);
    assert_eq!(queued, []);
    let visibility =
        Visibility::Gated { grants: officer("smith", "IRS"), function: Function::SubjectQuery, second: None };
    let found = |world: &World, number| zawahiri(number).hits(&judge, world, &visibility, Some(&index), &[]).len();
    assert_eq!((found(&world, false), found(&world, true)), (1, 1));
    for narrower in [of_level(AccessLevel::Three, &[]), of_level(AccessLevel::Four, &["U:jones"])] {
        let record = world.records.get_mut(&id(1)).expect("there");
        (record.header.level, record.header.labels) = (narrower.level, narrower.labels);
        assert_eq!((found(&world, false), found(&world, true)), (0, 0));
    }
    let record = world.records.get_mut(&id(1)).expect("there");
    record.header.labels = vec!["U:smith".into()];
    assert_eq!((found(&world, false), found(&world, true)), (1, 1));
    record_removed(&mut world);
    assert_eq!((found(&world, false), found(&world, true)), (0, 0));
}

fn record_removed(world: &mut World) {
    world.records.get_mut(&id(1)).expect("there").header.state = RecordState::Removed;
}

/// A level 4 record is read only for the users that it names. On primary everybody sees its action.
#[test]
fn r18_level_4_is_not_read_for_other_users_but_shows_its_action_on_primary() {
    let judge = judge();
    let put = Step::Put(1, person("Aurelio Zawahiri"), of_level(AccessLevel::Four, &["U:jones"]));
    let (world, index, queued) = run(&judge, vec![put, Step::Index]);
    let hits = |who: &str, function, test_query: &TestQuery| {
        world.looked_at.borrow_mut().clear();
        let visibility = Visibility::Gated { grants: officer(who, "CBP"), function, second: None };
        test_query.hits(&judge, &world, &visibility, Some(&index), &queued)
    };
    assert_eq!(hits("jones", Function::SubjectQuery, &zawahiri(false)).len(), 1);
    assert_eq!(hits("smith", Function::SubjectQuery, &zawahiri(false)), []);
    assert!(world.looked_at.borrow().is_empty(), "the level 4 index was not searched");
    let [hit] = hits("smith", Function::PrimaryQuery, &zawahiri(false)).try_into().expect("one");
    assert_eq!((hit.minimal, hit.action, hit.name.as_str()), (true, Action::Refer, "Aurelio Zawahiri"));
    assert_eq!((hit.reason.as_str(), hit.source, hit.overridden), ("", None, None));
    assert_eq!(hit.sentence, "Same name.");
    let shown = TestQuery { number: Some(INNOCENT.into()), threshold: Some(10), ..zawahiri(false) };
    let [hit] = hits("smith", Function::PrimaryQuery, &shown).try_into().expect("one");
    let mark = hit.overridden.expect("the override applies");
    assert_eq!((mark.id, mark.told), (OverrideId([1; 16]), None));
    assert_eq!(
        hit.evidence.iter().map(|part| part.field.as_str()).collect::<Vec<_>>(),
        ["name"],
        "no evidence about numbers"
    );
    let [hit] = hits("jones", Function::PrimaryQuery, &shown).try_into().expect("one");
    let details = hit.overridden.and_then(|mark| mark.told).expect("the override's details are shown");
    assert_eq!((details.reason.as_str(), hit.reason.as_str()), ("the override of 1", "the reason of 1"));
}

/// A lane shows lookouts on primary, even with an overdue approval. A subject query also finds those off primary, and
/// says so.
#[test]
fn f50_only_subject_queries_find_lookouts_off_primary_and_overdue_ones_are_marked() {
    let judge = judge();
    let put = Step::Put(1, person("Aurelio Zawahiri"), of_level(AccessLevel::One, &[]));
    let (mut world, index, queued) = run(&judge, vec![put, Step::Index]);
    let later = UnixMillis(NOW.0 + 1);
    for (stage, until, at_the_lane, at_the_desk) in [
        (Stage::Approved, None, vec![(false, false)], vec![(false, false)]),
        (Stage::Provisional, Some(later), vec![(false, false)], vec![(false, false)]),
        (Stage::Provisional, Some(NOW), vec![(true, false)], vec![(true, false)]),
        (Stage::Expired, None, vec![], vec![(false, true)]),
        (Stage::Draft, None, vec![], vec![(false, true)]),
    ] {
        let primary_state = world.records.get_mut(&id(1)).and_then(|record| record.header.life.primary.as_mut());
        let primary_state = primary_state.expect("a lookout");
        (primary_state.stage, primary_state.until) = (stage, until);
        let hits = |function| {
            let visibility = Visibility::Gated { grants: officer("smith", "CBP"), function, second: None };
            let hits = zawahiri(false).hits(&judge, &world, &visibility, Some(&index), &queued);
            hits.into_iter().map(|hit| (hit.overdue, hit.off_primary)).collect::<Vec<_>>()
        };
        assert_eq!(hits(Function::PrimaryQuery), at_the_lane, "{stage} at the lane");
        assert_eq!(hits(Function::SubjectQuery), at_the_desk, "{stage} at the desk");
    }
}

/// The cache of decrypted records is a timing channel, so a query must never look up a record there that its caller may
/// not see, whether or not the record is cached.
#[test]
fn t06_a_hidden_record_never_reaches_the_decryption_cache() {
    let judge = judge();
    let record = stored(&judge, 1, &person("Aurelio Zawahiri"), &of_level(AccessLevel::Three, &[]));
    let world = World { records: BTreeMap::from([(id(1), record)]), ..World::default() };
    let query_as = |of: &str| {
        let visibility =
            Visibility::Gated { grants: officer("smith", of), function: Function::SubjectQuery, second: None };
        let hits =
            [false, true].map(|number| zawahiri(number).hits(&judge, &world, &visibility, None, &all(&world)).len());
        (hits, judge.opened.lock().expect("whole").len())
    };
    assert_eq!(query_as("IRS"), ([0, 0], 0));
    assert_eq!(query_as("CBP"), ([1, 1], 1));
    assert_eq!(query_as("IRS"), ([0, 0], 1));
}

#[test]
fn the_search_scope_depends_on_the_function() {
    let gated = |function| Visibility::Gated { grants: officer("smith", "CBP"), function, second: None };
    assert!(matches!(Visibility::Ungated.sought(), Sought::All));
    assert!(matches!(gated(Function::PrimaryQuery).sought(), Sought::All));
    for function in [Function::SubjectQuery, Function::BatchVetting, Function::MatchingCompare, Function::RecordList] {
        assert!(matches!(gated(function).sought(), Sought::Of(_)));
    }
}
