//! A search of several groups from memory gives the answer of an exhaustive scan, and reads few records.

use model::records::lookout::DocumentState;
use model::screening::calibration::ListSize;
use model::screening::primary::shorten_both;
use search::presented::Probe;
use search::{PreparedQuery, RowChange, Vocabularies};

use super::*;
use crate::screening::query::{Readings, Rules};

/// A lookout with its action, and whether it is unindexed, off primary and reports its document.
type Listed = (Content, Action, [bool; 3]);

/// Records spread over three groups. `whole` holds all of them together, for the exhaustive scan.
struct Groups {
    judge: Judge,
    groups: [(World, Compartments, Vec<RecordId>); 3],
    whole: World,
}

impl Groups {
    fn new(listed: Vec<Listed>) -> Self {
        let (judge, shared, mut whole) = (judge(), Vocabularies::default(), World::default());
        let index = || Compartments::open_with(Place::Memory, tables(), &shared).expect("opens");
        let mut groups = [(); 3].map(|()| (World::default(), index(), Vec::new()));
        for (n, (content, action, [is_queued, is_off, is_stolen])) in (0..).zip(listed) {
            let plain = stored(&judge, n, &content, &of_level(AccessLevel::One, &[]));
            let mut lookout = Lookout { action, ..judge.records.decrypt_lookout(&plain).expect("opens") };
            lookout.documents.iter_mut().for_each(|it| it.state = is_stolen.then_some(DocumentState::Stolen));
            let level = if n % 7 == 0 { AccessLevel::Four } else { AccessLevel::One };
            let draft = judge
                .records
                .draft(id(n), &lookout, agency("CBP"), level, Vec::new(), plain.header.source)
                .expect("seals");
            let mut record = StoredRecord::created(&draft, plain.header.created);
            record.header.life.primary.as_mut().expect("a lookout").stage =
                if is_off { Stage::Expired } else { Stage::Approved };
            let (world, index, queued) = &mut groups[usize::from(n % 3)];
            if is_queued {
                queued.push(id(n));
                lookout.action = Action::InformationOnly;
            }
            index
                .take_rows(vec![RowChange::put(id(n), &lookout, &Labels::of(&record.header), &judge.tables)], 1)
                .expect("takes");
            index.merge_due().expect("merges");
            for world in [world, &mut whole] {
                world.records.insert(id(n), record.clone());
                world.overrides.extend(content.overridden.then(|| (id(n), innocent(&judge, n))));
            }
        }
        Self { judge, groups, whole }
    }

    fn search(&self, screening: &ScreeningQuery) -> (Vec<Hit>, usize) {
        let (judge, groups) = (&self.judge, self.groups.each_ref());
        let sources = groups.map(|(kept, _, queued)| Source { judge, kept, queued, is_indexed: true });
        select_from(screening, &sources, &groups.map(|(_, index, _)| index.views()))
    }

    /// Decrypts and scores every record, without a limit and without the bound by birth date.
    fn scan(&self, screening: ScreeningQuery) -> Vec<Hit> {
        let mut screening = screening.unlimited();
        for search in &mut screening.searches {
            search.prepared = PreparedQuery::new(&search.query, &self.judge.tables).with_namesakes();
        }
        self.judge
            .hits(&self.whole, &screening, far_off(), Vec::new(), &all(&self.whole))
            .expect("reads")
            .expect("answers")
    }
}

/// Draws from few names, so that a query has more hits than its limit.
fn common_name() -> impl Strategy<Value = String> {
    prop_oneof![1 => name(), 4 => "(Ayman|Aiman|Omar) (Ali )?(Zawahiri|Zawahri)"]
}

fn listed() -> impl Strategy<Value = Listed> {
    let rarely = [proptest::bool::weighted(0.1); 3];
    (content(), common_name(), select(Action::ALL), rarely)
        .prop_map(|(content, name, action, flags)| (Content { name, ..content }, action, flags))
}

fn with_second_reading(screening: ScreeningQuery, name: String) -> ScreeningQuery {
    let second = Probe::from(Query { name: Some(name), ..screening.query.clone() });
    let (purpose, list_size) = (Purpose::new("primary").expect("a code"), Some(ListSize(1 << 20)));
    let rules = Rules { policies: Policies::default(), purpose, list_size };
    let readings = Readings { main: &screening.query.into(), others: &[second] };
    ScreeningQuery::new(readings, NOW, None, rules, Visibility::Ungated, &tables())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(ProptestConfig::default().cases.div_ceil(8)))]

    #[test]
    fn the_answer_is_that_of_an_exhaustive_scan(
        listed in proptest::collection::vec(listed(), 0..90),
        queries in proptest::collection::vec((test_query(), common_name(), proptest::option::of(common_name())), 16),
    ) {
        let groups = Groups::new(listed);
        for (test_query, name, second) in queries {
            let screening = TestQuery { name: test_query.name.as_ref().map(|_| name), ..test_query }.screening_query(Visibility::Ungated);
            let screening = second.into_iter().fold(screening, with_second_reading).with_possible().on_primary();
            let (limit, (mut found, _)) = (screening.limit, groups.search(&screening));
            let mut expected = groups.scan(screening);
            prop_assert_eq!(shorten_both(&mut found, limit), shorten_both(&mut expected, limit));
            prop_assert_eq!(found, expected);
        }
    }
}

#[test]
fn of_many_namesakes_only_those_in_the_answer_are_read() {
    let namesake = (person("Aurelio Zawahiri"), Action::Refer, [false; 3]);
    let mut listed = vec![namesake; 200];
    listed.push((person("Aurelio Zawahri"), Action::ArmedAndDangerous, [false; 3]));
    let screening = zawahiri(false).screening_query(Visibility::Ungated).with_possible();
    let groups = Groups::new(listed);
    let (hits, read) = groups.search(&screening);
    assert_eq!((hits[0].id, read), (id(200), screening.limit + 1));
    assert_eq!(
        hits.iter().position(|hit| hit.sentence.is_empty()),
        Some(screening.limit),
        "only those shown are explained"
    );
    assert!(groups.judge.opened.lock().expect("locks").is_empty(), "none was prepared again");
}

#[test]
fn a_boarding_query_has_the_same_hits_without_explanations() {
    let groups = Groups::new(vec![(person("Aurelio Zawahiri"), Action::Refer, [false; 3]); 3]);
    let screening = || zawahiri(false).screening_query(Visibility::Ungated);
    let [shown, decided] =
        [screening().with_possible().on_primary(), screening().for_boarding()].map(|it| groups.search(&it).0);
    let facts = |hits: &[Hit]| Vec::from_iter(hits.iter().map(|hit| (hit.id, hit.score, hit.is_possible())));
    assert_eq!((shown.len(), facts(&shown)), (3, facts(&decided)));
    assert!(shown.iter().all(|hit| !hit.sentence.is_empty()) && decided.iter().all(|hit| hit.sentence.is_empty()));
}
