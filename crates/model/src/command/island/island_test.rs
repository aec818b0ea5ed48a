//! Tests of the island commands against an in-memory state.

use std::collections::BTreeSet;

use proptest::prelude::*;

use super::authorise::AuthoriseIsland;
use super::drill::StartDrill;
use super::hand_over::{HandOver, HandedOver};
use super::judge::{JudgeAnswers, Judged};
use crate::access::function::Function;
use crate::access::principal::Category;
use crate::audit::event::{EventKind, Verdict};
use crate::audit::leaf::receipt_of;
use crate::base::error::RefusalCode;
use crate::base::ids::{NodeId, PortId, RequestId};
use crate::base::limits::DRILL_LEAD_IN_MS;
use crate::cluster::island::{Episode, Place, SpooledEvent};
use crate::command::people::testing::{an_account, done};
use crate::command::testing::{World, code, event, system};
use crate::command::{Command, Outcome};
use crate::storage::view::{View, Write};

const PORT: NodeId = NodeId(4);
const HOUR_MS: u64 = 60 * 60 * 1_000;

/// Builds a hash chain of the events that a port spools while it is offline (an island), starting after `before`. Each
/// letter of `kinds` is one event: `o` opens the island, `a` is an answer, `r` is a refusal, and `c` closes the island.
fn chain(mut before: Place, kinds: &str) -> Vec<SpooledEvent> {
    let spooled = |kind: char| {
        let mut event = event();
        let header = &mut event.header;
        header.at_ms = before.sequence;
        header.kind = match kind {
            'o' => EventKind::IslandOpen,
            'c' => EventKind::IslandClose,
            _ => EventKind::Inspect,
        }
        .number();
        header.answer = (kind == 'a').then_some([1; 32]);
        header.verdict = if kind == 'r' { Verdict::Refused } else { Verdict::Answered }.number();
        let spooled = SpooledEvent { before, event };
        before = place(&spooled);
        spooled
    };
    kinds.chars().map(spooled).collect()
}

fn place(spooled: &SpooledEvent) -> Place {
    spooled.entry().expect("encodes").place()
}

fn hand_over(world: &mut World, events: &[SpooledEvent]) -> (u64, u64) {
    match world.apply(&system(Command::HandOver(HandOver { node: PORT, events: events.to_vec() }))) {
        Outcome::HandedOver(HandedOver { new, incidents }) => (new, incidents),
        other => panic!("{other:?}"),
    }
}

fn episode(world: &World, number: u64) -> Episode {
    world.episode(PORT, number).expect("reads").expect("there")
}

proptest! {
    #[test]
    fn each_event_gives_one_leaf_and_its_receipt_however_a_chain_is_split_or_repeated(
        pieces in prop::collection::vec((0usize..4, 1usize..5), 1..12),
    ) {
        let (mut world, events, mut accepted) = (World::audit(), chain(Place::begin(PORT), "oaaracoaaac"), 0_usize);
        for (back, length) in pieces.into_iter().chain([(0, usize::MAX / 2)]) {
            let from = accepted.saturating_sub(back);
            let to = (from + length).min(events.len());
            prop_assert_eq!(hand_over(&mut world, &events[from..to]), (to.saturating_sub(accepted) as u64, 0));
            accepted = accepted.max(to);
        }
        let receipts: Vec<_> = world.log().iter().map(|leaf| receipt_of(&leaf.bytes)).collect();
        prop_assert_eq!(receipts, events.iter().map(|event| place(event).head).collect::<Vec<_>>());
        let counts = |it: Episode| (it.answers, it.refusals, it.closed.is_some());
        prop_assert_eq!([counts(episode(&world, 1)), counts(episode(&world, 2))], [(3, 1, true), (3, 0, true)]);
    }
}

#[test]
fn after_a_restore_a_chain_continues_behind_its_gap_and_each_new_answer_is_marked_once() {
    let (mut world, events) = (World::audit(), chain(Place::begin(PORT), "oaaarac"));
    hand_over(&mut world, &events[..2]);
    let upload = HandOver { node: PORT, events: events[3..].to_vec() };
    let upload = system(crate::command::later::Later::HandOverAfterRestore(upload).into());
    for (new, incidents) in [(4, 1), (0, 0)] {
        assert_eq!(world.apply(&upload), Outcome::HandedOver(HandedOver { new, incidents }));
        assert_eq!(Vec::from_iter(world.all(crate::storage::tables::RESTORED_ANSWERS).into_keys()), [2, 4]);
    }
}

#[test]
fn t30_a_truncated_or_rewritten_spool_is_accepted_and_marked_as_an_incident() {
    let (mut world, events) = (World::audit(), chain(Place::begin(PORT), "oaaa"));
    assert_eq!(hand_over(&mut world, &[events[0].clone(), events[2].clone(), events[3].clone()]), (3, 1), "a gap");
    assert_eq!(hand_over(&mut world, &events[1..2]), (1, 0), "the lost events arrive late");
    assert_eq!(hand_over(&mut world, &chain(place(&events[0]), "rr")), (2, 1), "a fork");
    let marked = (0..).zip(world.log()).map(|(index, leaf)| leaf.open(index).expect("a leaf").spooled);
    let marked: Vec<bool> = marked.map(|spooled| spooled.expect("spooled").incident).collect();
    assert_eq!(marked, [false, true, false, false, true, false]);
    assert_eq!(episode(&world, 1).incidents, 2);
}

#[test]
fn an_answer_is_rechecked_once_however_often_the_result_is_submitted() {
    let mut world = World::audit();
    hand_over(&mut world, &chain(Place::begin(PORT), "oaac"));
    let late = Judged { index: 1, late_hits: 2, event: Some(event()), ..Judged::default() };
    let no_answer = Judged { index: 0, ..late.clone() };
    let answers = vec![late.clone(), late, no_answer, Judged { index: 2, revoked: true, ..Judged::default() }];
    for _ in 0..2 {
        world.apply(&system(Command::JudgeAnswers(JudgeAnswers { answers: answers.clone() })));
    }
    let Episode { judged, late_hits, revoked, .. } = episode(&world, 1);
    assert_eq!((judged, late_hits, revoked, world.leaves()), (2, 2, 1, 5));
}

#[test]
fn an_island_is_authorised_by_a_supervisor_of_its_port_for_three_days_at_most() {
    let mut world = World::with_people();
    let now = world.time;
    let own_port = PortId::new("2404").expect("a code");
    for (user, category) in [("chief", Category::Supervisor), ("keeper", Category::ControlOfficer)] {
        let mut account = an_account(user, "CBP", category, &[Function::IslandAuthorise], now);
        account.stations.insert(own_port.clone());
        world.write(vec![Write::PutProfile(Box::new(account))]);
    }
    let mut ask = |who: &str, port: &PortId, hours: Option<u64>| {
        let until = hours.map(|hours| now.after(hours * HOUR_MS));
        let command = AuthoriseIsland { port: port.clone(), until, event: event() };
        let outcome = world.ask(who, Command::AuthoriseIsland(command));
        (outcome, world.authorisation(port).expect("reads").is_some_and(|it| it.until > now))
    };
    let other = PortId::new("9999").expect("a code");
    for (who, port, hours, refusal) in [
        ("chief", &other, 12, RefusalCode::NotEntitled),
        ("keeper", &own_port, 12, RefusalCode::NotEntitled),
        ("chief", &own_port, 73, RefusalCode::Invalid),
        ("chief", &own_port, 0, RefusalCode::Invalid),
    ] {
        let (outcome, in_force) = ask(who, port, Some(hours));
        assert_eq!((code(&outcome), in_force), (Some(refusal), false), "{who} {port} {hours}");
    }
    for (hours, expected) in [(Some(72), true), (None, false)] {
        let (outcome, in_force) = ask("chief", &own_port, hours);
        done(outcome);
        assert_eq!(in_force, expected);
    }
}

#[test]
fn there_is_one_drill_at_a_time_and_a_stop_is_a_new_version() {
    let mut world = World::directory();
    let start = |id: u8| {
        let (id, nodes) = (RequestId([id; 16]), BTreeSet::from([PORT]));
        system(Command::StartDrill(StartDrill { id, scope: "port 2404".into(), nodes, for_ms: 60_000 }))
    };
    let drill = |world: &World| world.drill().expect("reads").expect("a drill");
    assert_eq!(world.apply(&start(1)), Outcome::Done(()));
    let started = world.time;
    assert_eq!(world.apply(&start(1)), Outcome::Done(()));
    assert_eq!((drill(&world).version, drill(&world).until.since(started)), (1, 60_000 + DRILL_LEAD_IN_MS));
    assert_eq!(code(&world.apply(&start(2))), Some(RefusalCode::WrongState));
    let times = [2, 1, 1].map(|id| {
        world.apply(&system(Command::StopDrill(RequestId([id; 16]))));
        world.time
    });
    assert_eq!((drill(&world).version, drill(&world).until), (2, times[1]));
    assert_eq!(world.apply(&start(2)), Outcome::Done(()));
}
