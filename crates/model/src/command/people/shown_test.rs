//! Tests of the directory's cluster-wide quota counts and of quota configuration (T02).

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;

use crate::access::budget::{Allowance, Budgets, Holder, Mark, Way};
use crate::audit::event::{EventHeader, EventKind, Verdict};
use crate::base::caller::Caller;
use crate::base::error::RefusalCode;
use crate::base::ids::RequestId;
use crate::base::limits::{SHOWN_BATCH_MAX, SHOWN_MARKS_MAX};
use crate::base::time::UnixMillis;
use crate::command::envelope::Envelope;
use crate::command::people::budgets::PutBudgets;
use crate::command::people::shown::{AGENCY_BUDGET_SPENT, BUDGET_SPENT, RecordShown, Told};
use crate::command::people::testing::*;
use crate::command::testing::*;
use crate::command::{Command, Counted, Outcome};
use crate::storage::people_view::PeopleView;
use crate::storage::tables::SHOWN;

const SMALL: Allowance = Allowance { own: 10, agency: Some(30), sparing: 4 };

/// A node's report of an answer to a CBP user.
fn report(who: &str, marks: impl IntoIterator<Item = u32>, allowance: Allowance) -> Told {
    let mut event = event();
    event.header = EventHeader::new(
        EventKind::BudgetSpent,
        RequestId([1; 16]),
        &Caller { user: user(who), ..caller() },
        UnixMillis(1),
    );
    Told {
        holder: Holder::Account(user(who)),
        way: Way::Desk,
        marks: marks.into_iter().map(Mark).collect(),
        budget: allowance.own,
        agency: allowance.agency.map(|most| (agency("CBP"), most)),
        event,
    }
}

fn as_cluster(world: &mut World, told: Vec<Told>) -> Envelope {
    Envelope { caller: None, ..world.envelope(Command::RecordShown(RecordShown { told })) }
}

fn submit(world: &mut World, told: Vec<Told>) -> Vec<Counted> {
    let envelope = as_cluster(world, told);
    match world.apply(&envelope) {
        Outcome::Counted(counted) => counted,
        other => panic!("{other:?}"),
    }
}

fn count(world: &World, holder: Holder) -> u32 {
    world.shown(&holder, Way::Desk).expect("reads").count(world.time)
}

#[test]
fn t02_reports_of_many_nodes_add_up_and_a_spent_budget_gives_one_event() {
    let mut world = World::with_people();
    let counted = submit(&mut world, vec![report("officer", 0..6, SMALL), report("officer", 4..8, SMALL)]);
    assert_eq!(counted.iter().map(|one| (one.own, one.agency)).collect::<Vec<_>>(), [(6, 6), (8, 8)]);
    assert!(world.outbox().is_empty());
    // Another user of the same agency was shown the same records and more.
    assert_eq!(
        submit(&mut world, vec![report("desk", 5..11, SMALL)]),
        [Counted { own: 6, agency: 11, is_news: false }]
    );
    let spent = submit(&mut world, vec![report("officer", 8..12, SMALL)]);
    assert_eq!(spent, [Counted { own: 12, agency: 12, is_news: true }]);
    let event = world.outbox().pop().expect("an event").header;
    assert_eq!(
        (event.user.as_str(), event.kind(), event.verdict()),
        ("officer", Some(EventKind::BudgetSpent), Some(Verdict::Refused))
    );
    assert_eq!(event.code.as_deref(), Some(BUDGET_SPENT));
    assert!(
        !submit(&mut world, vec![report("officer", 12..14, SMALL)])[0].is_news,
        "a spent quota is reported only once"
    );
    submit(&mut world, vec![report("desk", 14..40, Allowance { own: 100, ..SMALL })]);
    let codes: Vec<_> = world.outbox().into_iter().map(|event| (event.header.user, event.header.code)).collect();
    assert_eq!(codes.len(), 2, "{codes:?}");
    assert!(codes.contains(&("desk".to_string(), Some(AGENCY_BUDGET_SPENT.to_string()))), "{codes:?}");
}

#[test]
fn t02_duplicate_reports_count_once_and_idle_holders_are_dropped_after_a_day() {
    let mut world = World::with_people();
    let envelope = as_cluster(&mut world, vec![report("boss", 0..5, SMALL), report("officer", 0..5, SMALL)]);
    let first = world.apply(&envelope);
    assert_eq!(world.apply(&envelope), first);
    assert_eq!(world.all(SHOWN).len(), 3, "two accounts and their agency");
    world.time = world.time.after(26 * 60 * 60 * 1_000);
    submit(&mut world, vec![report("boss", 7..8, SMALL)]);
    assert_eq!(count(&world, Holder::Account(user("boss"))), 1);
    assert!(!world.all(SHOWN).contains_key(&(Holder::Account(user("officer")), Way::Desk)));
    assert_eq!(count(&world, Holder::Agency(agency("CBP"))), 1);
}

#[test]
fn t02_only_the_cluster_reports_shown_records_to_the_directory_within_limits() {
    let mut world = World::with_people();
    let refused = |outcome: Outcome| match outcome {
        Outcome::Refused(refusal) => refusal.code,
        other => panic!("{other:?}"),
    };
    let by_somebody =
        world.asked("officer", Command::RecordShown(RecordShown { told: vec![report("boss", 0..5, SMALL)] }));
    assert_eq!(refused(world.apply(&by_somebody)), RefusalCode::NotEntitled);
    let answers = as_cluster(&mut world, vec![report("officer", 0..1, SMALL); SHOWN_BATCH_MAX + 1]);
    assert_eq!(refused(world.apply(&answers)), RefusalCode::Invalid);
    let records = as_cluster(&mut world, vec![report("officer", 0..SHOWN_MARKS_MAX as u32 + 1, SMALL)]);
    assert_eq!(refused(world.apply(&records)), RefusalCode::Invalid);
    assert!(world.all(SHOWN).is_empty());
    let mut elsewhere = World::default();
    let envelope = as_cluster(&mut elsewhere, vec![report("officer", 0..1, SMALL)]);
    assert_eq!(refused(elsewhere.apply(&envelope)), RefusalCode::WrongGroup);
}

#[test]
fn t02_budgets_are_replaced_whole_by_a_policy_administrator() {
    let mut world = World::with_people();
    let put = |world: &mut World, who: &str, desk, expected_version| {
        let budgets = Budgets { desk, ..Budgets::default() };
        world.ask(who, Command::PutBudgets(PutBudgets { budgets, expected_version, event: event() }))
    };
    assert_eq!(rule(&put(&mut world, "officer", 50, 0)), "not-entitled R11 FUNC");
    assert!(matches!(put(&mut world, "head", 0, 0), Outcome::Refused(refusal) if refusal.text.starts_with("desk")));
    done(put(&mut world, "head", 50, 0));
    assert!(
        matches!(put(&mut world, "head", 60, 0), Outcome::Refused(refusal) if refusal.code == RefusalCode::StaleVersion)
    );
    done(put(&mut world, "head", 60, 1));
    let in_force = world.budgets().expect("reads").expect("put");
    assert_eq!((in_force.version, in_force.budgets.desk, in_force.put.by), (2, 60, user("head")));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

    /// Bots query through several accounts of one agency as far as nodes allow: they are refused when out of quota, and
    /// otherwise see what the directory's count permits.
    #[test]
    fn t02_no_order_of_queries_by_one_or_many_accounts_harvests_more_than_the_budgets(
        queries in proptest::collection::vec((0usize..8, proptest::collection::btree_set(0u32..400, 1..9)), 1..250),
        agency_quota in 12u32..60,
    ) {
        let accounts = ["officer", "boss", "chief", "desk", "opr", "privacy", "head", "sco"];
        let allowance = Allowance { agency: Some(agency_quota), ..SMALL };
        let mut world = World::with_people();
        let mut seen: BTreeMap<&str, BTreeSet<u32>> = BTreeMap::new();
        for (who, records) in queries {
            let who = accounts[who];
            let (own, all) = (count(&world, Holder::Account(user(who))), count(&world, Holder::Agency(agency("CBP"))));
            if allowance.is_spent(own, all) {
                continue;
            }
            let counted = submit(&mut world, vec![report(who, records.iter().copied(), allowance)])[0];
            if allowance.allows(counted.own, counted.agency) {
                seen.entry(who).or_default().extend(records);
            }
        }
        for (who, records) in &seen {
            prop_assert!(records.len() as u32 <= allowance.own, "{} saw {}", who, records.len());
        }
        let harvested: BTreeSet<u32> = seen.values().flatten().copied().collect();
        let most = agency_quota + accounts.len() as u32 * allowance.sparing;
        prop_assert!(harvested.len() as u32 <= most, "{} of {}", harvested.len(), most);
    }
}
