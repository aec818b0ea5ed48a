//! The delivery of decisions that were recorded offline.

use super::delivery::{DeliverRecords, SettleDeliveries, connected};
use super::hand_over::HandOver;
use super::judge::{JudgeAnswers, Judged};
use crate::audit::event::{EventKind, Verdict};
use crate::base::error::RefusalCode;
use crate::base::ids::{NodeId, RecordId, Token};
use crate::base::limits::REQUEST_ID_MEMORY_MS;
use crate::cluster::island::{DEFERRED, Place, SpooledEvent};
use crate::command::append::AppendEvents;
use crate::command::envelope::Envelope;
use crate::command::testing::{World, caller, code, draft, event, system};
use crate::command::write_records::WriteRecords;
use crate::command::{Command, Outcome};
use crate::records::record::{Draft, RecordKind, Stamp};
use crate::storage::tables::{RECORDS, UNDELIVERED, UNJUDGED};

/// One decision as a connected node proposes it, and as it is delivered.
fn decision(world: &mut World) -> (Envelope, DeliverRecords) {
    let mut direct = world.envelope(Command::Tick(()));
    let request = direct.request;
    let record = |(offset, kind)| (Draft { kind, ..draft(RecordId::of_request_at(request, offset), "ann") }, None);
    let records = [(0, RecordKind::Crossing), (64, RecordKind::Secondary)].map(record).to_vec();
    let write = WriteRecords { records, content: Token([1; 16]), event: event() };
    direct.command = Command::WriteRecords(write.clone());
    (direct, DeliverRecords { request, decided: Stamp { by: caller().user, at: world.time }, write })
}

fn deliver(world: &mut World, delivery: &DeliverRecords) -> Outcome {
    world.apply(&system(Command::DeliverRecords(delivery.clone())))
}

#[test]
fn a_decision_is_delivered_once_with_its_time_and_officer_long_after_request_memory() {
    let mut world = World::default();
    let (_, delivery) = decision(&mut world);
    for _ in 0..2 {
        world.time = world.time.after(3 * REQUEST_ID_MEMORY_MS);
        assert_eq!(code(&deliver(&mut world, &delivery)), None);
    }
    let stored = RECORDS.scan(&world).values(9).expect("reads");
    assert_eq!((stored.len(), world.outbox().len()), (2, 1));
    assert!(stored.iter().all(|it| it.header.created == delivery.decided && it.header.version == 1));
}

#[test]
fn a_delivery_and_the_clients_retry_write_once_in_either_order() {
    let mut world = World::default();
    let (retry, delivery) = decision(&mut world);
    assert_eq!(deliver(&mut world, &delivery), world.apply(&retry));
    let (mut retry, mut without_cases) = decision(&mut world);
    without_cases.write.records.truncate(1);
    retry.command = connected(without_cases.write.clone()).0;
    assert_eq!(deliver(&mut world, &without_cases), world.apply(&retry));
    let (retry, mut delivery) = decision(&mut world);
    assert_eq!(code(&world.apply(&retry)), None);
    assert_eq!(deliver(&mut world, &delivery), Outcome::Done(()));
    delivery.write.records[0].0.content = Token([9; 16]);
    assert_eq!(code(&deliver(&mut world, &delivery)), Some(RefusalCode::RequestIdReused));
    assert_eq!(world.outbox().len(), 3);
}

#[test]
fn a_delivery_is_accepted_only_by_the_slots_owner_and_only_for_kinds_that_a_lane_records() {
    let mut groups = [0, 1].map(|number| World::records(number, 2));
    let (_, mut delivery) = decision(&mut groups[0]);
    let codes = groups.each_mut().map(|group| code(&deliver(group, &delivery)));
    assert!(codes.contains(&None) && codes.contains(&Some(RefusalCode::WrongGroup)), "{codes:?}");
    delivery.write.records[1].0.kind = RecordKind::Lookout;
    assert_eq!(code(&deliver(&mut World::default(), &delivery)), Some(RefusalCode::Invalid));
}

#[test]
fn an_upload_queues_a_decision_once_and_it_is_settled_once() {
    let (mut world, node, mut carrier) = (World::audit(), NodeId(1), event());
    (carrier.header.kind, carrier.header.verdict) = (EventKind::Dispose.number(), Verdict::Begun.number());
    let events = vec![SpooledEvent { before: Place::begin(node), event: carrier }];
    let upload = system(Command::HandOver(HandOver { node, events }));
    let settle = system(Command::SettleDeliveries(SettleDeliveries { leaves: vec![(0, Some(event()))] }));
    for (envelope, expected) in [(&upload, (1, 1)), (&settle, (0, 2)), (&upload, (0, 2)), (&settle, (0, 2))] {
        world.apply(envelope);
        assert_eq!((world.all(UNDELIVERED).len(), world.leaves()), expected);
    }
}

#[test]
fn a_connected_nodes_deferred_events_are_queued_and_judged_once() {
    let (mut world, mut checked, mut carrier) = (World::audit(), event(), event());
    (checked.header.kind, checked.header.answer) = (EventKind::Inspect.number(), Some([1; 32]));
    (carrier.header.kind, carrier.header.verdict) = (EventKind::Dispose.number(), Verdict::Begun.number());
    let mut events = vec![checked.clone(), checked, carrier];
    events[1..].iter_mut().for_each(|event| event.header.code = Some(DEFERRED.into()));
    world.apply(&system(Command::AppendEvents(AppendEvents { events })));
    assert_eq!((world.all(UNJUDGED).len(), world.all(UNDELIVERED).len()), (1, 1));
    for _ in 0..2 {
        let answers = vec![Judged { index: 1, event: Some(event()), ..Judged::default() }];
        world.apply(&system(Command::JudgeAnswers(JudgeAnswers { answers })));
        assert_eq!((world.all(UNJUDGED).len(), world.leaves()), (0, 4));
    }
}
