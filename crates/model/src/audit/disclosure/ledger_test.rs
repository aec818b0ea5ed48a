//! Tests the accounting over random histories of shown, refused, retried and batched events.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;

use super::*;
use crate::audit::disclosure::{Basis, Condition, DisclosedRecord, Disclosure, Inquiry, Origin, Recipient, rule};
use crate::audit::event::{EventDraft, EventHeader, EventKind, ResultRef};
use crate::audit::found_by::FoundBy;
use crate::base::ids::RequestId;
use crate::base::time::UnixMillis;
use crate::command::Command;
use crate::command::append::AppendEvents;
use crate::command::testing::{World, caller, system};
use crate::keys::seal::{Keyring, Scope};

/// One answer: the caller's agency, the records shown, whether it was refused, and how often its event was appended.
#[derive(Debug, Clone)]
struct View {
    external: bool,
    records: BTreeSet<u8>,
    refused: bool,
    attempts: usize,
}

fn view() -> impl Strategy<Value = View> {
    let records = proptest::collection::btree_set(0u8..6, 0..4);
    (any::<bool>(), records, prop::bool::weighted(0.2), 1usize..4)
        .prop_map(|(external, records, refused, attempts)| View { external, records, refused, attempts })
}

fn ring() -> Keyring {
    Keyring::single(1, [3; 32])
}

fn agency(external: bool) -> &'static str {
    if external { "FBI" } else { "CBP" }
}

/// The event of an answer, with accounting entries if the rule requires them.
fn event(number: usize, view: &View) -> EventDraft {
    let condition = rule::accounted(view.external, || Ok::<_, ()>(false)).expect("known");
    let record = |id: &u8| DisclosedRecord {
        id: [*id; 16],
        version: 1,
        dataset: 1,
        component: if id.is_multiple_of(2) { "CBP" } else { "ICE" }.into(),
        level: 1,
        subject: format!("Person {id}"),
    };
    let disclosure = condition.filter(|_| !view.records.is_empty()).map(|condition: Condition| Disclosure {
        origin: Origin::Automatic.number(),
        inquiry: Inquiry::Online.number(),
        at_ms: number as u64,
        to: Recipient { agency: agency(view.external).into(), ..Recipient::default() },
        given_by: String::new(),
        purpose: "test".into(),
        nature: rule::nature(Some(EventKind::Query)).into(),
        basis: Basis::new(condition, "moa"),
        records: view.records.iter().map(record).collect(),
    });
    let result = |id: &u8| ResultRef { id: [*id; 16], version: 1, score: 1, overridden: false, minimal: false };
    let results = view.records.iter().map(result).collect();
    let payload = EventPayload { results, disclosure, ..EventPayload::default() };
    let mut id = [0; 16];
    id[..8].copy_from_slice(&(number as u64).to_be_bytes());
    let mut header = EventHeader::new(EventKind::Query, RequestId(id), &caller(), UnixMillis(1));
    header.verdict = if view.refused { Verdict::Refused } else { Verdict::Answered }.number();
    let ring = ring();
    let tokens = ways(id, &payload).iter().map(|way| ring.disclosed(way)).collect();
    let payload = ring.seal(Scope::Event(id), [1; 12], &payload.to_cbor()).expect("seals");
    EventDraft { header, payload, tokens }
}

/// The entries under one lookup key, each with its leaf, event and record.
fn found(world: &World, way: &Way) -> Vec<(u64, [u8; 16], u8)> {
    let (ring, log) = (ring(), world.log());
    let at = |way: &Way| world.found(&FoundBy::Token(ring.disclosed(way)));
    let leaf = |index: u64| log[index as usize].open(index).expect("a leaf");
    let mut entries = Vec::new();
    for index in at(way) {
        let header = leaf(index).header;
        let of_event = at(&Way::Event(header.id)).into_iter().map(|index| (index, leaf(index).header.verdict));
        if entry(of_event) != Some(index) {
            continue;
        }
        let sealed = log[index as usize].payload.as_ref().expect("there");
        let plain = ring.open(Scope::Event(header.id), sealed).expect("opens");
        let disclosure = EventPayload::from_cbor(&plain).expect("reads").disclosure.expect("an entry");
        entries.extend(disclosure.records.iter().map(|record| (index, header.id, record.id[0])));
    }
    entries
}

proptest! {
    /// R25: the accounting entry is in the same log entry as the view's leaf, and nowhere else.
    #[test]
    fn r25_each_view_from_outside_has_one_entry_and_each_entry_its_leaf(
        views in proptest::collection::vec(view(), 1..12),
        order: Vec<u16>,
        batch_size in 1usize..5,
    ) {
        let mut attempts: Vec<(u16, usize)> = Vec::new();
        for (number, view) in views.iter().enumerate() {
            for attempt in 0..view.attempts {
                attempts.push((order.get(number * 3 + attempt).copied().unwrap_or(0), number));
            }
        }
        attempts.sort_unstable();
        let mut world = World::audit();
        for part in attempts.chunks(batch_size) {
            let events = part.iter().map(|(_, number)| event(*number, &views[*number])).collect();
            world.apply(&system(Command::AppendEvents(AppendEvents { events })));
        }
        prop_assert_eq!(world.leaves() as usize, attempts.len());

        let mut expected = BTreeMap::new();
        for (number, view) in views.iter().enumerate().filter(|(_, view)| view.external && !view.refused) {
            view.records.iter().for_each(|record| _ = expected.insert((number as u64, *record), 1));
        }
        let count = |entries: &[(u64, [u8; 16], u8)]| {
            let mut counted = BTreeMap::new();
            for (_, id, record) in entries {
                let mut number = [0; 8];
                number.copy_from_slice(&id[..8]);
                *counted.entry((u64::from_be_bytes(number), *record)).or_insert(0) += 1;
            }
            counted
        };
        let all = found(&world, &Way::All);
        prop_assert_eq!(&count(&all), &expected);
        prop_assert_eq!(found(&world, &Way::to_agency(" fbi")), all.clone());
        // Looking up a record finds exactly its own entries.
        for record in 0..6 {
            let record_entries = found(&world, &Way::Record(RecordId([record; 16])));
            let record_entries: Vec<_> = record_entries.into_iter().filter(|(_, _, of)| *of == record).collect();
            let expected: Vec<_> = all.iter().filter(|(_, _, of)| *of == record).copied().collect();
            prop_assert_eq!(record_entries, expected);
        }
    }
}

#[test]
fn events_that_predate_the_accounting_decode_without_disclosures() {
    #[derive(minicbor::Encode)]
    #[cbor(map)]
    struct Before {
        #[n(0)]
        terms: Vec<crate::audit::event::Term>,
        #[n(1)]
        results: Vec<ResultRef>,
        #[n(2)]
        as_of: Vec<crate::audit::event::Position>,
        #[n(5)]
        policies: Option<u64>,
    }
    let before = Before { terms: Vec::new(), results: Vec::new(), as_of: Vec::new(), policies: Some(2) };
    let read = EventPayload::from_cbor(&minicbor::to_vec(&before).expect("encodes")).expect("reads");
    assert_eq!(read, EventPayload { policies: Some(2), ..EventPayload::default() });
    assert_eq!(ways([1; 16], &read), BTreeSet::new());
    // An event that discloses nothing is encoded as before.
    assert_eq!(read.to_cbor(), minicbor::to_vec(&before).expect("encodes"));
}
