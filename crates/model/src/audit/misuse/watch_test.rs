//! Tests what each rule finds and ignores, and that findings do not depend on where reading began.

use proptest::prelude::*;

use crate::access::denial::Denial;
use crate::access::people::{Personal, Relation, RelationKind};
use crate::audit::circumstances::Circumstances;
use crate::audit::event::{EventHeader, EventKind, EventPayload, ResultRef, Term};
use crate::audit::leaf::Leaf;
use crate::audit::misuse::near::own;
use crate::audit::misuse::rules::{Colleagues, DAY_MS, Fishing, Hours, Protected, Returning, Sequence, Stations};
use crate::audit::misuse::*;
use crate::audit::offline::Spooled;
use crate::base::caller::Caller;
use crate::base::ids::{AgencyId, NodeId, PortId, Purpose, RecordId, RequestId, UserId};
use crate::base::time::UnixMillis;
use crate::screening::screen::Score;

const MINUTE_MS: u64 = 60_000;
const BEGIN: u64 = 20_000 * DAY_MS;

/// Owns the data that an `Event` borrows.
#[derive(Debug, Clone)]
struct OwnedEvent {
    leaf: Leaf,
    payload: EventPayload,
    of_others: Vec<RecordId>,
}

impl OwnedEvent {
    fn event(&self) -> Event<'_> {
        let index = self.leaf.index as u8;
        Event {
            receipt: [index; 32],
            leaf: &self.leaf,
            payload: &self.payload,
            of_others: &self.of_others,
            about: None,
        }
    }
}

fn at(minute: u64, function: &str, port: &str, terms: &[(&str, &str)]) -> OwnedEvent {
    let caller = Caller {
        user: UserId::new("officer").expect("code"),
        agency: AgencyId::new("CBP").expect("code"),
        port: PortId::new(port).expect("code"),
        purpose: Purpose::new("secondary").expect("code"),
        node: NodeId(1),
    };
    let time = UnixMillis(BEGIN + minute * MINUTE_MS);
    let mut header = EventHeader::new(EventKind::Query, RequestId([1; 16]), &caller, time);
    let function = Some(function.to_string());
    header.circumstances = Some(Circumstances { session: Some([1; 16]), function, ..Circumstances::default() });
    let terms = terms.iter().map(|(field, value)| Term { field: field.to_string(), value: value.to_string() });
    OwnedEvent {
        leaf: Leaf {
            version: 2,
            index: minute,
            recorded_ms: time.0,
            payload: [0; 32],
            spooled: None,
            header,
            session_sequence: None,
            port_sequence: None,
            follows: None,
        },
        payload: EventPayload { terms: terms.collect(), ..EventPayload::default() },
        of_others: Vec::new(),
    }
}

fn desk(minute: u64, terms: &[(&str, &str)]) -> OwnedEvent {
    at(minute, "subject-query", "2404", terms)
}

fn holder() -> Personal {
    let (birth_date, document) = ("1970-01-02".parse().ok(), Some("T7654321".into()));
    let relation = Relation { kind: RelationKind::Spouse, name: "Tom Lee".into(), birth_date, document };
    let (contact, numbers) = (Some("+1 202 555 0117".into()), vec!["P 1234567".into()]);
    let (relations, social_security) = (vec![relation], crate::identity::ssn::Ssn::read("123-45-6789"));
    Personal { name: "Ann Lee".into(), contact, numbers, relations, social_security, ..Personal::default() }
}

fn near_people() -> Vec<Near> {
    let colleague = Near {
        tie: Tie::Colleague(Bond::Superior, UserId::new("boss").expect("code")),
        person: Person::new(["Rosa Klein"], None, []).into(),
    };
    let protected = Protected { names: vec!["Vera Star".into(), "Vera Stern".into()], ..Protected::default() };
    let protected = Near { tie: Tie::Protected, person: protected.person().into() };
    own(&holder()).into_iter().chain([colleague, protected]).collect()
}

/// The score is the share of matching words.
fn alike(near: &[Near], query: &Asked) -> Vec<(usize, Score)> {
    let words = |name: &str| name.to_lowercase().split(' ').map(str::to_string).collect::<Vec<_>>();
    let name = words(query.name.as_deref().unwrap_or_default());
    let like = |held: &String| {
        let shared = words(held).iter().filter(|word| name.contains(word)).count();
        Score::from_parts((shared * 500_000) as u32)
    };
    let score = |near: &Near| near.person.names.iter().map(like).max().unwrap_or_default();
    near.iter().enumerate().map(|(at, near)| (at, score(near))).filter(|(_, score)| *score > Score::default()).collect()
}

fn found(rules: &Rules, events: &[OwnedEvent]) -> Vec<(Rule, u64)> {
    let near = near_people();
    let mut watch = Watch::new(rules, &near);
    let findings = events.iter().flat_map(|owned| watch.take(&owned.event(), |query| alike(&near, query)));
    findings.map(|finding| (finding.rule, finding.index)).collect()
}

fn rules_triggered(owned: OwnedEvent) -> Vec<Rule> {
    found(&Rules::default(), &[owned]).into_iter().map(|(rule, _)| rule).collect()
}

#[test]
fn t01_queries_for_self_relatives_colleagues_or_protected_people_are_found() {
    assert_eq!(rules_triggered(desk(1, &[("name", "LEE ann")])), [Rule::Oneself]);
    assert_eq!(rules_triggered(desk(1, &[("document", "p-1234567")])), [Rule::Oneself], "by passport number");
    assert_eq!(rules_triggered(desk(1, &[("document", "12025550117")])), [Rule::Oneself], "by telephone number");
    assert_eq!(
        rules_triggered(desk(1, &[("name", "tom lee")])),
        [Rule::Relation],
        "the relative, not the user who shares the name"
    );
    assert_eq!(rules_triggered(desk(1, &[("document", "T 7654321")])), [Rule::Relation], "by passport number");
    assert_eq!(rules_triggered(desk(1, &[("name", "rosa klein")])), [Rule::Colleague]);
    assert_eq!(rules_triggered(desk(1, &[("name", "vera stern")])), [Rule::Protected], "by an alias");
    assert_eq!(rules_triggered(desk(1, &[("name", "Somebody Else"), ("document", "P1234568")])), []);
    let mut audit = desk(1, &[("of_name", "ann lee")]);
    audit.leaf.header.kind = EventKind::AuditRead.number();
    assert_eq!(rules_triggered(audit), [Rule::Oneself], "searching the audit log for oneself counts too");
    let mut view = desk(1, &[("name", "ann lee")]);
    view.leaf.header.kind = EventKind::UserView.number();
    assert_eq!(rules_triggered(view), [], "an account is no record of a traveller");
}

#[test]
fn t01_queries_by_own_ssn_or_tag_are_found_and_findings_omit_the_number() {
    assert_eq!(rules_triggered(desk(1, &[("document", "***-**-6789")])), [Rule::Oneself]);
    assert_eq!(rules_triggered(desk(1, &[("document", "***-**-6780")])), []);
    assert_eq!(rules_triggered(desk(1, &[("rfid", "P1234567")])), [Rule::Oneself]);
    let (rules, near) = (Rules::default(), near_people());
    let found = Watch::new(&rules, &near).take(&desk(1, &[("document", "123456789")]).event(), |_| Vec::new());
    assert_eq!(
        found.iter().map(|it| &*it.why).collect::<Vec<_>>(),
        ["queried themselves: matched by number `***-**-6789`"]
    );
}

#[test]
fn f51_writing_a_record_about_self_or_relatives_is_found() {
    let wrote = |kind: EventKind, name: &str| {
        let mut owned = at(1, "lookout-create", "2404", &[("name", name)]);
        owned.leaf.header.kind = kind.number();
        rules_triggered(owned)
    };
    assert_eq!(wrote(EventKind::Create, "ann lee"), [Rule::Oneself]);
    assert_eq!(wrote(EventKind::Update, "tom lee"), [Rule::Relation]);
    assert_eq!(wrote(EventKind::Create, "Somebody Else"), []);
}

#[test]
fn colleagues_travel_like_others_and_count_at_the_lane_only_if_the_rules_say_so() {
    let lane = at(1, "primary-query", "2404", &[("name", "rosa klein")]);
    assert_eq!(found(&Rules::default(), std::slice::from_ref(&lane)), []);
    let colleague = Some(Colleagues { at_the_lane: true, ..Colleagues::default() });
    assert_eq!(found(&Rules { colleague, ..Rules::default() }, &[lane]), [(Rule::Colleague, 1)]);
    assert_eq!(
        rules_triggered(at(1, "primary-query", "2404", &[("name", "ann lee")])),
        [Rule::Oneself],
        "oneself counts anywhere"
    );
}

/// At the lane the date of birth is read from a document; in a subject query the user can type anything.
#[test]
fn at_the_lane_a_namesake_born_in_another_year_gives_no_finding() {
    let lane = |name: &str, born: &str| {
        rules_triggered(at(1, "primary-query", "2404", &[("name", name), ("birth_date", born)]))
    };
    assert_eq!(lane("tom lee", "1970-11-12"), [Rule::Relation]);
    assert_eq!(lane("tom lee", "1971-01-02"), []);
    assert_eq!(lane("ann lee", "1971-01-02"), [Rule::Oneself], "a wrong date does not excuse a query for oneself");
    assert_eq!(rules_triggered(desk(1, &[("name", "tom lee"), ("birth_date", "1971-01-02")])), [Rule::Relation]);
}

#[test]
fn fishing_is_reported_once_per_period_and_counts_distinct_subjects() {
    let fishing = Some(Fishing { minutes: 60, at_the_lane: 5, at_the_desk: 3 });
    let rules = Rules { fishing, ..Rules::default() };
    let about = |minute, who: u64| desk(minute, &[("name", &format!("somebody{who}"))]);
    let events =
        [about(0, 1), about(1, 1), about(2, 2), about(3, 3), about(4, 4), about(59, 5), about(60, 6), about(61, 7)];
    assert_eq!(found(&rules, &events), [(Rule::Fishing, 3)]);
    assert_eq!(found(&rules, &events[2..]), [(Rule::Fishing, 4)]);
    let lane: Vec<_> = (0..4).map(|who| at(who, "primary-query", "2404", &[("name", &format!("p{who}"))])).collect();
    assert_eq!(found(&rules, &lane), []);
    let mut rows = events.to_vec();
    rows.iter_mut().for_each(|owned| owned.leaf.header.kind = EventKind::BatchRow.number());
    assert_eq!(found(&rules, &rows), [], "batches are meant to query many people");
}

#[test]
fn events_uploaded_by_an_island_are_counted_by_their_original_time() {
    let rules = Rules { fishing: Some(Fishing { minutes: 60, at_the_lane: 3, at_the_desk: 3 }), ..Rules::default() };
    let findings_after_upload = |minutes: [u64; 3]| {
        let late = minutes.map(|minute| {
            let mut owned = at(minute, "primary-query", "2404", &[("name", &format!("p{minute}"))]);
            owned.leaf.recorded_ms = BEGIN + 601 * MINUTE_MS;
            owned.leaf.spooled = Some(Spooled { after: minute, head: [0; 32], incident: false });
            owned
        });
        found(&rules, &[&[at(600, "primary-query", "2501", &[])], &late[..]].concat())
    };
    assert_eq!(findings_after_upload([10, 100, 200]), [], "neither fishing nor work at two stations at once");
    assert_eq!(findings_after_upload([10, 11, 12]), [(Rule::Fishing, 12)]);
}

#[test]
fn numbers_that_follow_each_other_are_found_among_others() {
    let rules = Rules { sequence: Some(Sequence { minutes: 60, numbers: 4 }), ..Rules::default() };
    let number = |minute: u64, number: &str| desk(minute, &[("document", number)]);
    let documents = ["AB001", "AB002", "X77", "AB002", "AB004", "AB005", "AB006"];
    let events: Vec<_> = documents.iter().enumerate().map(|(at, text)| number(at as u64, text)).collect();
    assert_eq!(found(&rules, &events), [(Rule::Sequence, 5)]);
    let apart: Vec<_> = (0..9u64).map(|at| number(at, &format!("AB{:03}", at * 7))).collect();
    assert_eq!(found(&rules, &apart), []);
    let letters: Vec<_> = ["ABCD", "ABCE", "ABCF", "ABCG"].iter().map(|text| number(1, text)).collect();
    assert_eq!(found(&rules, &letters), []);
}

/// A lane checks the whole party again for each traveller who is added.
fn party(minute: u64, numbers: &[u32]) -> Vec<OwnedEvent> {
    let traveller = |number: &u32| {
        let (name, document) = (format!("visitor{number}"), format!("AB{number:07}"));
        [("traveller", number.to_string()), ("name", name), ("document", document)]
    };
    let check = |count: usize| {
        let terms = Vec::from_iter(numbers[..count].iter().flat_map(traveller));
        let terms = Vec::from_iter(terms.iter().map(|(field, value)| (*field, value.as_str())));
        at(minute, "primary-query", "2404", &terms)
    };
    (1..=numbers.len()).map(check).collect()
}

#[test]
fn adjacent_passports_of_a_family_or_a_class_are_no_sequence_but_stepping_through_numbers_is() {
    let rules = Rules::default();
    let class = Vec::from_iter(500..530_u32);
    let parties = [party(1, &[100, 101, 103, 104]), party(2, &[200, 201, 202]), party(3, &class)].concat();
    assert_eq!(found(&rules, &parties), []);
    let long = Vec::from_iter(500..540_u32);
    assert_eq!(found(&rules, &party(4, &long)), [(Rule::Sequence, 4)], "invented names do not hide a long run");

    let walk = |function: &str, name: &str, numbers: &[u64]| {
        let query = |(minute, number): (u64, &u64)| {
            let document = format!("AB{number:07}");
            let terms = [("document", document.as_str()), ("name", name)];
            at(minute, function, "2404", &terms[..if name.is_empty() { 1 } else { 2 }])
        };
        found(&rules, &Vec::from_iter((1_u64..).zip(numbers).map(query)))
    };
    let numbers = Vec::from_iter(1..=12_u64);
    assert_eq!(walk("primary-query", "", &numbers), [(Rule::Sequence, 8)]);
    assert_eq!(walk("primary-query", "x y", &numbers), [(Rule::Sequence, 9)]);
    assert_eq!(walk("subject-query", "", &[1, 2, 1, 2, 1, 2, 1, 2, 1, 2]), []);
    assert_eq!(walk("subject-query", "", &[1, 900, 3, 5, 800, 15, 13, 11, 9, 7, 2, 4]), [(Rule::Sequence, 10)]);
}

#[test]
fn a_second_name_in_a_query_does_not_hide_the_first() {
    assert_eq!(rules_triggered(desk(1, &[("name", "tom lee"), ("name", "Somebody Else")])), [Rule::Relation]);
    assert_eq!(rules_triggered(desk(1, &[("name", "tom lee"), ("name", "lee tom")])), [Rule::Relation]);
}

#[test]
fn a_watch_that_is_resumed_for_each_event_finds_the_same() {
    let rules = Rules { returning: Some(Returning { days: 7, times: 3 }), ..Rules::default() };
    let (record, mut memory, mut texts) = (RecordId([7; 16]), watch::Memory::default(), Vec::new());
    for minute in [0, 120, 240, 360] {
        let owned = OwnedEvent { of_others: vec![record], ..desk(minute, &[("name", "x y")]) };
        let mut resumed = Watch::resume(&rules, &[], memory);
        texts.extend(resumed.take(&owned.event(), |_| Vec::new()).into_iter().map(|it| (it.index, it.why)));
        memory = resumed.into_memory();
        assert_eq!(memory.held(), 2);
        memory.forget_until(&rules, UnixMillis(owned.leaf.recorded_ms + 60 * MINUTE_MS));
        assert_eq!(memory.held(), 1, "only the weekly count of visits remains");
    }
    assert_eq!(Vec::from_iter(texts.iter().map(|(index, why)| (*index, returned_record(why)))), [(240, Some(record))]);
}

#[test]
fn work_after_hours_or_at_two_stations_at_once_is_reported_once_a_day() {
    let time = |text: &str| text.to_string().try_into().expect("a time");
    let opening = rules::Opening { from: time("06:00"), to: time("22:00"), utc_offset_minutes: 0 };
    let hours = Some(Hours { stations: [("2404".to_string(), opening)].into() });
    let rules = Rules { hours, ..Rules::default() };
    let plain = |minute| desk(minute, &[("name", "x y")]);
    assert_eq!(found(&rules, &[plain(10), plain(20), plain(600)]), [(Rule::Hours, 10)]);
    assert_eq!(found(&rules, &[plain(10), plain(24 * 60 + 1)]), [(Rule::Hours, 10), (Rule::Hours, 24 * 60 + 1)]);
    let station = |minute, port: &str| at(minute, "subject-query", port, &[]);
    let events = [station(700, "2404"), station(710, "2501"), station(720, "2404"), station(900, "2501")];
    assert_eq!(found(&rules, &events), [(Rule::Station, 710)]);
    let near = Stations { near: vec![["2404".to_string(), "2501".to_string()].into()], ..Stations::default() };
    assert_eq!(found(&Rules { station: Some(near), ..Rules::default() }, &events), []);
    let mut refused = at(700, "subject-query", "9999", &[]);
    refused.leaf.header.code = Some(Denial::Station.code().into());
    assert_eq!(rules_triggered(refused), [Rule::Station]);
}

#[test]
fn returning_to_another_users_record_is_found_except_at_the_lane() {
    let rules = Rules { returning: Some(Returning { days: 7, times: 3 }), ..Rules::default() };
    let look =
        |minute, function| OwnedEvent { of_others: vec![RecordId([7; 16])], ..at(minute, function, "2404", &[]) };
    let desk: Vec<_> = (0..5).map(|minute| look(minute * 30, "record-view")).collect();
    assert_eq!(found(&rules, &desk), [(Rule::Returning, 60)]);
    let lane: Vec<_> = (0..5).map(|minute| look(minute * 30, "primary-query")).collect();
    assert_eq!(found(&rules, &lane), []);
}

#[test]
fn assigned_work_and_the_reads_behind_one_page_are_not_returning() {
    let rules = Rules { returning: Some(Returning { days: 7, times: 3 }), ..Rules::default() };
    let (lookout, case) = (RecordId([7; 16]), RecordId([8; 16]));
    let event = |minute, function, kind: EventKind, opened: Option<RecordId>| {
        let id = opened.map(|id| id.to_string());
        let mut owned = at(minute, function, "2404", &Vec::from_iter(id.as_deref().map(|id| ("id", id))));
        let result = |id: RecordId| ResultRef { id: id.0, version: 1, score: 0, overridden: false, minimal: false };
        (owned.leaf.header.kind, owned.payload.results) = (kind.number(), Vec::from_iter(opened.map(result)));
        OwnedEvent { of_others: vec![lookout], ..owned }
    };
    let read = |minute| event(minute, "record-view", EventKind::RecordView, Some(lookout));
    let hourly = |first: &dyn Fn(u64) -> OwnedEvent| {
        let hours = (0..5).flat_map(|hour| [first(hour * 60), read(hour * 60 + 1), read(hour * 60 + 2)]);
        found(&rules, &Vec::from_iter(hours))
    };
    assert_eq!(hourly(&read), [(Rule::Returning, 120)]);
    assert_eq!(hourly(&|minute| event(minute, "record-view", EventKind::CaseView, Some(case))), []);
    assert_eq!(hourly(&|minute| event(minute, "lookout-approve", EventKind::Advance, Some(lookout))), []);
    let lists = Vec::from_iter((0..5).map(|hour| event(hour * 60, "record-list", EventKind::List, None)));
    assert_eq!(found(&rules, &lists), []);
}

/// A retried append leaves two leaves for one answer.
#[test]
fn a_duplicated_answer_is_counted_and_reported_once() {
    let twice = |mut first: OwnedEvent, id: u8| {
        (first.leaf.header.id, first.leaf.header.answer) = ([id; 16], Some([id; 32]));
        let mut again = first.clone();
        (again.leaf.index, again.leaf.recorded_ms) = (first.leaf.index + 1, first.leaf.recorded_ms + 4_000);
        [first, again]
    };
    let rules = Rules { returning: Some(Returning { days: 7, times: 3 }), ..Rules::default() };
    let look = |minute| OwnedEvent { of_others: vec![RecordId([7; 16])], ..at(minute, "record-view", "2404", &[]) };
    let events = [twice(look(0), 1), twice(look(30), 2), twice(look(60), 3)].concat();
    assert_eq!(found(&rules, &events), [(Rule::Returning, 60)]);
    let about_oneself = desk(1, &[("name", "LEE ann")]);
    assert_eq!(found(&Rules::default(), &twice(about_oneself.clone(), 1)), [(Rule::Oneself, 1)]);
    assert_eq!(
        found(&Rules::default(), &[about_oneself.clone(), about_oneself]).len(),
        2,
        "only answers are deduplicated"
    );
}

#[test]
fn a_finding_is_one_line_with_its_leaf() {
    let (near, rules) = (near_people(), Rules::default());
    let owned = desk(9, &[("name", "Ann\nLee"), ("document", "P1234567")]);
    let findings = Watch::new(&rules, &near).take(&owned.event(), |query| alike(&near, query));
    let [finding] = &findings[..] else { panic!("{findings:?}") };
    assert_eq!((finding.index, finding.receipt, finding.user.as_str()), (9, [9; 32], "officer"));
    assert_eq!(finding.why, "queried themselves: matched by number `P1234567`");
}

/// Few distinct values, so that rules trigger often.
fn some_event() -> impl Strategy<Value = OwnedEvent> {
    let port = prop::sample::select(vec!["2404", "2501"]);
    let function = prop::sample::select(vec!["subject-query", "primary-query"]);
    (0u64..20 * 24 * 60, port, function, 0u8..6, 0u8..20).prop_map(|(minute, port, function, who, number)| {
        let (who, number) = (format!("somebody{who}"), format!("AB{number:03}"));
        let owned = at(minute, function, port, &[("name", &who), ("document", &number)]);
        OwnedEvent { of_others: vec![RecordId([number.len() as u8; 16])], ..owned }
    })
}

proptest! {
    /// Findings after a given time are the same whether reading starts at the beginning of the log or at the rules'
    /// look-back time.
    #[test]
    fn findings_do_not_depend_on_where_the_reading_began(
        mut events in prop::collection::vec(some_event(), 1..120), from in 0u64..20 * 24 * 60,
    ) {
        events.sort_by_key(|owned| owned.leaf.recorded_ms);
        let rules = Rules {
            fishing: Some(Fishing { minutes: 600, at_the_lane: 3, at_the_desk: 2 }),
            sequence: Some(Sequence { minutes: 1_000, numbers: 2 }),
            station: Some(Stations { minutes: 300, near: Vec::new() }),
            returning: Some(Returning { days: 3, times: 4 }),
            ..Rules::default()
        };
        let near = near_people();
        let from = UnixMillis(BEGIN + from * MINUTE_MS);
        let is_late = |owned: &&OwnedEvent| owned.leaf.recorded_ms >= from.0;
        let mut whole = Watch::new(&rules, &near);
        let all: Vec<_> = events.iter().flat_map(|owned| whole.take(&owned.event(), |query| alike(&near, query))).collect();
        let expected: Vec<_> = all.into_iter().filter(|finding| finding.recorded >= from).collect();
        let mut later = Watch::new(&rules, &near);
        let back = rules.looks_back_to(from);
        let before = events.iter().filter(|owned| owned.leaf.recorded_ms >= back.0 && !is_late(owned));
        before.for_each(|owned| later.pass(&owned.event()));
        let found = events.iter().filter(is_late).flat_map(|owned| later.take(&owned.event(), |query| alike(&near, query)));
        prop_assert_eq!(found.collect::<Vec<_>>(), expected);
    }
}
