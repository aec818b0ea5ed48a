//! The terms of accounts and of the audit log.

use super::account::{PurgeAccounts, was_purged};
use super::erase::replay;
use super::hold::ChangeAccountHold;
use super::order::{Order, OrderRetention};
use crate::access::function::Function;
use crate::access::governance::Fact as Filed;
use crate::access::governance::FileEntry;
use crate::access::people::profile::AccountState;
use crate::base::ids::MatterId;
use crate::base::time::UnixMillis;
use crate::command::Command;
use crate::command::people::testing::{by, done, user};
use crate::command::testing::{World, event, system};
use crate::keys::data_key::Bucket;
use crate::records::case::Day;
use crate::records::retention::{Class, PurgeScope, Rule, Schedule};
use crate::storage::tables::{LEDGER, PERSONNEL_HISTORY, PROFILES};

#[test]
fn only_a_closed_unheld_account_past_its_term_is_purged_and_a_restore_repeats_that() {
    let [mut world, mut backup] = [World::with_people(), World::with_people()];
    let (now, everyone) = (world.time, world.all(PROFILES));
    let today = Day::of(now.before(60_000));
    let order = |order| Command::OrderRetention(OrderRetention { order, event: event() });
    for id in ["desk", "head"] {
        world.edit(id, |it| it.functions.extend([(Function::RetentionManage, by("root", now))]));
        done(world.ask(id, order(Order::SetTerm((1, Rule::read("account", "", 0, 3).expect("a rule"))))));
    }
    for (id, days) in [("officer", 4), ("boss", 3), ("chief", 4), ("agent", 4)] {
        world.edit(id, |it| it.state = AccountState::Closed(by("sco", Day(today.0 - days).start())));
    }
    world.edit("agent", |it| it.standing.opr_hold = true);
    world.set(PERSONNEL_HISTORY, (user("officer"), 2), FileEntry { fact: Filed::OprHold(false), recorded: None });
    let matter = MatterId::new("case-1").expect("a code");
    let hold = ChangeAccountHold { user: user("chief"), matter, release: false, event: event() };
    done(world.ask("desk", Command::ChangeAccountHold(hold)));

    let users = everyone.keys().cloned().collect();
    let batch = system(Command::PurgeAccounts(PurgeAccounts { purge: 1, users, event: event() }));
    world.apply(&batch);
    assert_eq!(world.all(PROFILES).len(), everyone.len(), "no purge is running");
    done(world.ask("desk", order(Order::StartPurge((2, PurgeScope { on: today, classes: [].into() })))));
    world.apply(&batch);
    for entry in world.all(LEDGER).values() {
        backup.write(replay(&backup, &Vec::from_iter(&entry.0)).expect("replays").0);
    }
    for world in [world, backup] {
        let left = world.all(PROFILES);
        assert_eq!(Vec::from_iter(everyone.keys().filter(|id| !left.contains_key(*id))), [&user("officer")]);
        assert!(world.all(PERSONNEL_HISTORY).is_empty() && was_purged(&world, &user("officer")).expect("reads"));
    }
}

#[test]
fn the_audit_term_can_be_extended_and_never_falls_below_25_years() {
    let rule = |owner, years| Rule::read("audit", owner, years, 0).expect("a rule");
    assert_eq!([rule("", 24), rule("CBP", 30), rule("", 25)].map(|it| it.validate().is_ok()), [false, false, true]);
    let (at, mut schedule) = (|day| UnixMillis::of_day(day).expect("a day"), Schedule::default());
    let key = Bucket::of_event(at("2000-03-15"));
    assert_eq!(["2025-04-30", "2025-05-01"].map(|day| key.has_expired(at(day), &schedule)), [false, true]);
    schedule.terms.insert((Class::Audit, None), rule("", 30).term);
    assert_eq!(["2030-04-30", "2030-05-01"].map(|day| key.has_expired(at(day), &schedule)), [false, true]);
}
