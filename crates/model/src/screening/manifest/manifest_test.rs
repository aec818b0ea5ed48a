//! Merging and boarding results.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;

use super::*;
use crate::base::ids::{AgencyId, RequestId, Token, UserId};
use crate::base::time::UnixMillis;
use crate::records::record::Stamp;
use crate::screening::primary::Cause;

const NOW: UnixMillis = UnixMillis(0);

pub(super) fn journey() -> Journey {
    Journey { carrier: "ZZ".into(), number: "ZZ12".into(), departure: "2030-01-01T09:00".into(), ..Journey::default() }
}

pub(super) fn traveller(name: &str, document: &str) -> Traveller {
    Traveller {
        surname: name.into(),
        reference: name.into(),
        locator: "PNR1".into(),
        birth_date: "1980-02-03".into(),
        documents: vec![Document { number: document.into(), ..Document::default() }],
        ..Traveller::default()
    }
}

pub(super) fn message(action: Action, (at, revision): (u64, u64), travellers: Vec<Traveller>) -> Message {
    let sent = Sent { at: UnixMillis(at), revision, reference: "T".into(), ..Sent::default() };
    Message { journey: journey(), action, sent, part: None, is_crew_list: false, travellers }.normalised()
}

fn merged(messages: &[Message]) -> (Flight, BTreeMap<String, Passenger>) {
    let (mut flight, mut entries) = (Flight::default(), BTreeMap::<String, Passenger>::new());
    let blank = Passenger::new(&AgencyId::new("ZZ").expect("a code"), &journey());
    for message in messages {
        flight.merge(message, NOW);
        let known = entries.values().flat_map(|entry| entry.traveller().selectors()).collect();
        for (key, traveller) in message.statements(&known) {
            entries.entry(key).or_insert_with(|| blank.clone()).history.add(&message.sent, traveller);
        }
        entries.values_mut().for_each(|entry| entry.settle(&flight, &flight.plan(), NOW));
    }
    (flight, entries)
}

/// The manifest after these messages, which must be the same in reverse order.
fn lines(messages: &[Message]) -> Vec<String> {
    assert_eq!(merged(messages), merged(&Vec::from_iter(messages.iter().rev().cloned())));
    let line = |it: &Passenger| format!("{} {} {}", it.name, it.traveller().documents[0].number, it.status);
    Vec::from_iter(merged(messages).1.values().map(line).collect::<BTreeSet<_>>())
}

fn any_message() -> impl Strategy<Value = Message> {
    let one =
        ("[ABC]", "[12]", "[xy]?").prop_map(|(name, number, seat)| Traveller { seat, ..traveller(&name, &number) });
    let part = proptest::option::of((0..3_u32, any::<bool>()).prop_map(|(number, is_last)| Part { number, is_last }));
    let action = prop_oneof![Just(Action::List), proptest::sample::select(Action::ALL)];
    (action, (0..4_u64, 0..4_u64), proptest::collection::vec(one, 0..3), part, "[TU]").prop_map(
        |(action, sent, travellers, part, reference)| {
            let plain = message(action, sent, travellers);
            Message { part, sent: Sent { reference, ..plain.sent.clone() }, ..plain }.normalised()
        },
    )
}

proptest! {
    #[test]
    fn any_order_and_repetition_of_messages_gives_the_same_manifest(
        (messages, shuffled) in proptest::collection::vec(any_message(), 1..9)
            .prop_flat_map(|all| (Just(all.clone()), Just([all.clone(), all].concat()).prop_shuffle()))
    ) {
        prop_assert_eq!(merged(&messages), merged(&shuffled));
    }
}

#[test]
fn a_higher_revision_replaces_a_list_once_all_its_parts_are_there() {
    let resent = message(Action::List, (9, 1), vec![traveller("A", "1"), traveller("B", "1")]);
    let part = |number, name| Message {
        part: Some(Part { number, is_last: number == 2 }),
        ..message(Action::List, (2, 2), vec![traveller(name, "2")])
    };
    let messages = [resent, part(2, "A"), part(1, "C")];
    assert_eq!(lines(&messages[..2]), ["A 2 expected", "B 1 expected"]);
    assert_eq!(lines(&messages), ["A 2 expected", "B 1 removed", "C 2 expected"]);
    assert!(merged(&messages[..2]).0.lacks_parts() && !merged(&messages).0.lacks_parts());
}

#[test]
fn cancellations_and_close_outs_apply_to_what_was_sent_before_them() {
    let list = |at| message(Action::List, (at, 0), vec![traveller("A", "1"), traveller("B", "1")]);
    let naming = |action, reference: &str| {
        let line = Traveller { locator: "PNR1".into(), reference: reference.into(), ..Traveller::default() };
        message(action, (2, 0), vec![line])
    };
    for (action, reference, expected) in [
        (Action::Cancel, "A", ["A 1 cancelled", "B 1 expected"]),
        (Action::Cancel, "", ["A 1 cancelled", "B 1 cancelled"]),
        (Action::CancelJourney, "A", ["A 1 cancelled", "B 1 cancelled"]),
        (Action::CloseOnBoard, "A", ["A 1 on-board", "B 1 not-on-board"]),
        (Action::CloseNotOnBoard, "A", ["A 1 not-on-board", "B 1 on-board"]),
    ] {
        assert_eq!(lines(&[list(2), naming(action, reference)]), expected);
    }
    for action in [Action::Cancel, Action::CancelJourney] {
        assert_eq!(lines(&[list(1), naming(action, ""), list(3)]), ["A 1 expected", "B 1 expected"]);
    }
}

#[test]
fn partial_changes_keep_documents_and_problems_and_namesakes_stay_apart() {
    let faulty = Traveller { problems: vec!["unreadable".into()], ..traveller("A", "1") };
    let mut messages = vec![message(Action::List, (0, 1), vec![faulty.clone()])];
    messages.extend((2..40).map(|at| message(Action::Change, (at, at), vec![traveller("A", "")])));
    assert_eq!(
        Vec::from_iter(merged(&messages).1.values().map(|it| it.history.current())),
        std::slice::from_ref(&faulty)
    );
    assert_eq!(traveller("A", "2").over(faulty.clone()), traveller("A", "2"));
    assert_eq!(traveller("B", "").bounded().over(faulty).missing(), ["document"]);
    let twins = message(Action::List, (0, 0), vec![traveller("A", "1"), traveller("A", "2")]);
    assert_eq!(lines(&[twins]), ["A 1 expected", "A 2 expected"]);
    assert_eq!(traveller("A", &"9".repeat(65)).bounded().problems.len(), 1);
}

#[test]
fn a_flight_is_identified_by_its_sender_however_its_number_is_written() {
    let [one, other] = ["ZZ", "YY"].map(|code| AgencyId::new(code).expect("a code"));
    let delayed = Journey { number: "zz 012".into(), departure: "2030-01-01 11:30:00".into(), ..journey() };
    assert_eq!(delayed.checked().map(|it| it.id(&one)), Ok(journey().id(&one)));
    assert_ne!(journey().id(&one), journey().id(&other));
    for departure in ["", "2030-02-30", "2030-01-01T25:00"] {
        assert!(Journey { departure: departure.into(), ..journey() }.checked().is_err(), "{departure}");
    }
}

#[test]
fn board_needs_a_complete_check_and_a_decision_on_every_referral() {
    let finding = |cause| Finding { cause, lookout: None, content: Token::default() };
    for &cause in Cause::ALL {
        let findings = BTreeSet::from([finding(cause)]);
        let screening = Screening { findings: findings.clone(), is_complete: true, ..Screening::default() };
        let mut vetting = Vetting { screening: screening.clone(), ..Vetting::default() };
        let undecided = vetting.result();
        let needs_an_officer = cause.rule().referral.is_some() || cause.rule().safety.is_some();
        assert_eq!(undecided != Boarding::Board, needs_an_officer, "{cause}");
        assert_eq!(vetting.is_open(), cause != Cause::Overridden, "{cause}");
        let made = Stamp { by: UserId::new("ann").expect("a code"), at: NOW };
        let (reason, request) = (String::new(), RequestId::default());
        vetting.decision = Some(Decision { may_board: true, reason, made, request, findings, identity: 0 });
        assert_eq!((vetting.result(), vetting.is_open()), (Boarding::Board, false));
        let edited = BTreeSet::from([Finding { content: Token([1; 16]), ..finding(cause) }]);
        for (next, expected) in [
            (Screening::default(), Boarding::Unchecked),
            (Screening { problems: vec![String::new()], ..screening.clone() }, Boarding::Unchecked),
            (Screening { identity: 1, ..screening.clone() }, undecided),
            (Screening { findings: edited, ..screening.clone() }, undecided),
        ] {
            vetting.screened(next);
            assert_eq!((vetting.result(), vetting.screening.findings.len()), (expected, 1), "{cause}");
        }
    }
}

#[test]
fn a_close_out_states_a_known_reference_under_another_name() {
    let line = |name: &str| Traveller { surname: name.into(), documents: Vec::new(), ..traveller("A", "1") };
    let known = BTreeSet::from_iter(traveller("A", "1").selectors());
    let stated = |name| message(Action::CloseOnBoard, (1, 0), vec![line(name)]).statements(&known).len();
    assert_eq!(["A", "", "B"].map(stated), [0, 0, 1]);
}

#[test]
fn a_booking_is_cancelled_by_name_or_by_a_whole_later_push_and_the_manifest_is_not() {
    let sent = |at| Sent { at: UnixMillis(at), ..Sent::default() };
    let statuses = |edit: &dyn Fn(&mut Flight)| {
        let both = [Action::Reservations, Action::List].map(|it| message(it, (5, 0), vec![traveller("A", "1")]));
        let (mut flight, entries) = merged(&both);
        edit(&mut flight);
        assert!(!flight.lacks_parts());
        Vec::from_iter(entries.values().map(|entry| flight.status_of(&entry.history)))
    };
    let (kept, cancelled) = ([Status::Expected, Status::Booked], [Status::Expected, Status::Cancelled]);
    assert_eq!(statuses(&|it| it.cancel_bookings(&sent(6), &["PNR1".into()])), cancelled);
    assert_eq!(statuses(&|it| it.cancel_bookings(&sent(4), &["PNR1".into()])), kept);
    assert_eq!(statuses(&|it| it.cancel_bookings(&sent(6), &["PNR2".into()])), kept);
    let pushed = |pushes: &[(u64, u32, bool)]| {
        statuses(&|flight| {
            for &(at, number, is_last) in pushes {
                flight.note_full_push(&sent(at), "P", Some(Part { number, is_last }));
            }
        })
    };
    assert_eq!(pushed(&[(5, 1, true)]), kept);
    assert_eq!(pushed(&[(6, 1, true), (5, 1, true)]), cancelled);
    assert_eq!(pushed(&[(7, 2, true)]), kept);
    assert_eq!(pushed(&[(7, 2, true), (6, 1, false)]), cancelled);
    assert_eq!(pushed(&[(7, 2, true), (5, 1, false)]), kept);
}
