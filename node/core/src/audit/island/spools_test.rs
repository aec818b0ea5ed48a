//! Tests of spools on in-memory devices that lose power, are corrupted and are replaced.

use model::audit::event::{EventHeader, EventKind};
use model::base::ids::RequestId;
use model::keys::seal::Sealed;
use raft::storage::Engine;
use raft::storage::memory::{MemoryEngine, Which};

use super::*;

const OWNER: (ClusterId, NodeId) = (ClusterId([1; 16]), NodeId(4));

fn event(number: u8) -> EventDraft {
    let caller = crate::runtime::topology::of_the_node(OWNER.1, "2404").expect("codes");
    let header = EventHeader::new(EventKind::Query, RequestId([number; 16]), &caller, UnixMillis(number.into()));
    let payload = Sealed { algorithm: 1, key: 1, nonce: [0; 12], ciphertext: vec![number] };
    EventDraft { header, payload, tokens: Vec::new() }
}

async fn loaded(engines: &[&MemoryEngine], tip: Option<Place>) -> Spools {
    let spools = Spools::new(OWNER.0, OWNER.1, engines.iter().map(|engine| engine.log().expect("opens")).collect());
    spools.load(tip).await;
    spools
}

/// Two devices with events 1 to 3, after a power cut.
async fn three_events() -> ([MemoryEngine; 2], Vec<Place>) {
    let engines = [MemoryEngine::default(), MemoryEngine::default()];
    let spools = loaded(&[&engines[0], &engines[1]], Some(Place::begin(OWNER.1))).await;
    let places = spools.append((1..=3).map(event).collect()).await.expect("appends");
    engines.iter().for_each(MemoryEngine::crash);
    (engines, places)
}

async fn held(spools: &Spools) -> Vec<u64> {
    let events = spools.oldest().await.expect("reads").map(|(events, _)| events).unwrap_or_default();
    events.iter().map(|spooled| spooled.event.header.at_ms).collect()
}

#[tokio::test]
async fn events_survive_power_loss_and_the_chain_continues_after_deletion() {
    let ([first, second], places) = three_events().await;
    let spools = loaded(&[&first, &second], None).await;
    assert_eq!((held(&spools).await, spools.standing().newest), (vec![1, 2, 3], UnixMillis(3)));
    spools.forget(places[2]).await;
    let next = spools.append(vec![event(4)]).await.expect("appends");
    assert_eq!((next[0].sequence, held(&spools).await, spools.standing().waiting()), (4, vec![4], 1));
}

#[tokio::test]
async fn a_corrupt_or_replaced_device_is_restored_from_the_other() {
    let ([first, second], _) = three_events().await;
    first.rot(Which::Log, &[0x06], 1).expect("an event");
    assert_eq!(loaded(&[&first, &second], None).await.standing().closed, None);
    let third = MemoryEngine::default();
    assert_eq!(loaded(&[&first, &third], None).await.standing().closed, None);
    third.crash();
    let alone = loaded(&[&third], None).await;
    assert_eq!(held(&alone).await, [1, 2, 3], "one device is enough for an upload");
    assert_eq!(alone.append(vec![event(4)]).await, Err(Closed::OneSpool));
}

#[tokio::test]
async fn an_event_that_is_unreadable_on_both_devices_counts_as_lost_until_a_later_one_is_uploaded() {
    for lost in 1..=3 {
        let ([first, second], _) = three_events().await;
        let damage = |engine: &MemoryEngine| {
            engine.log().expect("opens").write(vec![Op::Put(keys::spooled(lost), vec![0])]).expect("writes");
        };
        damage(&first);
        assert!(!loaded(&[&first, &second], None).await.standing().has_lost_event(), "{lost}");

        [&first, &second].into_iter().for_each(damage);
        let next = loaded(&[&first, &second], None).await.append(vec![event(4)]).await.expect("appends")[0];
        assert_eq!(next.sequence, 4, "it does not replace event {lost}");
        let spools = loaded(&[&first, &second], None).await;
        assert!(spools.standing().has_lost_event(), "{lost}");
        assert_eq!(held(&spools).await, Vec::from_iter((1..=4).filter(|it| *it != lost)));
        spools.forget(next).await;
        assert!(!spools.standing().has_lost_event(), "{lost}");
    }
}

#[tokio::test]
async fn two_new_devices_wait_for_the_audit_group_and_one_of_another_node_is_left_alone() {
    let (first, second) = (MemoryEngine::default(), MemoryEngine::default());
    let spools = loaded(&[&first, &second], None).await;
    assert_eq!(spools.append(vec![event(1)]).await, Err(Closed::NoSpool));
    spools.load(Some(Place { sequence: 7, head: [7; 32] })).await;
    assert_eq!(spools.append(vec![event(1)]).await.expect("appends")[0].sequence, 8);

    let other = Spools::new(OWNER.0, NodeId(5), [&first, &second].map(|it| it.log().expect("opens")).into());
    other.load(Some(Place::begin(NodeId(5)))).await;
    assert_eq!(other.append(vec![event(2)]).await, Err(Closed::NoSpool));
    assert_eq!(held(&loaded(&[&first, &second], None).await).await, [1]);
}

#[test]
fn the_fixture_of_a_spools_head_is_read() {
    let lines =
        std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../formats/stored.txt")).expect("is there");
    codec::fixtures::<Head>(&lines).expect("reads");
}
