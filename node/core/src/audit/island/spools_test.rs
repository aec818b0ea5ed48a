//! Tests of spools on in-memory devices that lose power, are corrupted and are replaced.

use model::audit::event::{EventHeader, EventKind, Verdict};
use model::base::ids::{RequestId, Token};
use model::keys::seal::Sealed;
use raft::storage::Engine;
use raft::storage::memory::{MemoryEngine, Which};

use super::*;
use crate::audit::island::DECISION_TOKENS;

const OWNER: (ClusterId, NodeId) = (ClusterId([1; 16]), NodeId(4));

fn event(number: u8) -> EventDraft {
    let caller = crate::runtime::topology::of_the_node(OWNER.1, "2404").expect("codes");
    let header = EventHeader::new(EventKind::Query, RequestId([number; 16]), &caller, UnixMillis(number.into()));
    let payload = Sealed { algorithm: 1, key: 1, nonce: [0; 12], ciphertext: vec![number] };
    EventDraft { header, payload, tokens: Vec::new() }
}

const TOKEN: Token = Token([9; 16]);

fn decision(number: u8) -> EventDraft {
    let mut event = event(number);
    (event.header.kind, event.header.verdict) = (EventKind::Dispose.number(), Verdict::Begun.number());
    EventDraft { tokens: vec![TOKEN; DECISION_TOKENS], ..event }
}

/// The decisions that a lane finds, newest first.
async fn found(spools: &Spools) -> Vec<u64> {
    let (sequences, mut found) = (spools.decisions().newest(TOKEN, 10), Vec::new());
    for sequence in sequences {
        found.push(spools.event(sequence).await.expect("reads").expect("is there").header.at_ms);
    }
    found
}

fn damage_row(engine: &MemoryEngine, key: &[u8]) {
    engine.log().expect("opens").write(vec![Op::Put(key.to_vec(), vec![0])]).expect("writes");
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
async fn an_unreadable_head_does_not_make_damaged_first_events_count_as_uploaded() {
    // The rows that are damaged on the second device too.
    let (head, event_1) = (keys::SPOOL_HEAD.to_vec(), keys::spooled(1));
    for shared in [vec![], vec![head.clone()], vec![event_1.clone()], vec![head.clone(), event_1.clone()]] {
        let ([first, second], _) = three_events().await;
        for key in [&head, &event_1, &keys::spooled(2)] {
            damage_row(&first, key);
        }
        for key in &shared {
            damage_row(&second, key);
        }
        let is_lost = shared.contains(&event_1);
        for devices in [[&first, &second], [&second, &first]] {
            let spools = loaded(&devices, None).await;
            assert_eq!(held(&spools).await, if is_lost { vec![2, 3] } else { vec![1, 2, 3] }, "{shared:?}");
            let standing = spools.standing().clone();
            assert_eq!((standing.closed, standing.has_lost_event()), (None, is_lost), "{shared:?}");
        }
    }
}

/// Two devices with the decisions 4 and 6, after events 1 to 5 were uploaded to a restored cluster.
async fn uploaded_after_a_restore() -> ([MemoryEngine; 2], Spools, Vec<Place>) {
    let ([first, second], _) = three_events().await;
    let spools = loaded(&[&first, &second], None).await;
    let places = spools.append(vec![decision(4), event(5), decision(6)]).await.expect("appends");
    spools.forget_all_but_decisions(places[1]).await;
    ([first, second], spools, places)
}

#[tokio::test]
async fn decisions_that_a_restored_cluster_took_are_kept_until_the_own_cluster_takes_an_upload() {
    let ([first, second], spools, places) = uploaded_after_a_restore().await;
    let (restarted, third) = (loaded(&[&first, &second], None).await, MemoryEngine::default());
    // The second device is replaced, and then the first one's copy is damaged.
    loaded(&[&first, &third], None).await;
    third.crash();
    damage_row(&first, &kept::key(4));
    let repaired = loaded(&[&first, &third], None).await;
    for spools in [&spools, &restarted, &repaired] {
        assert_eq!((found(spools).await, held(spools).await), (vec![6, 4], vec![6]));
        assert!(spools.event(5).await.expect("reads").is_none(), "other events are deleted");
        assert_eq!(spools.decisions().count(), 1);
        assert_eq!(spools.occupied(), 2);
        assert!(!spools.standing().has_lost_event());
    }
    repaired.forget(places[2]).await;
    for spools in [repaired, loaded(&[&first, &third], None).await] {
        assert!(found(&spools).await.is_empty());
        assert_eq!(spools.occupied(), 0);
    }
}

#[tokio::test]
async fn decisions_that_a_restored_cluster_took_while_a_device_had_failed_are_kept() {
    let ([first, second], spools, places) = uploaded_after_a_restore().await;
    spools.standing().closed = Some(Closed::OneSpool);
    spools.forget_all_but_decisions(places[2]).await;
    spools.load(None).await;
    for spools in [spools, loaded(&[&first, &second], None).await] {
        assert_eq!((found(&spools).await, held(&spools).await), (vec![6, 4], vec![]));
    }
}

#[tokio::test]
async fn an_event_stays_lost_after_an_upload_to_a_restored_cluster() {
    for key in [kept::key(4), keys::spooled(6)] {
        let ([first, second], _, _) = uploaded_after_a_restore().await;
        damage_row(&first, &key);
        damage_row(&second, &key);
        let spools = loaded(&[&first, &second], None).await;
        let last = spools.append(vec![event(7)]).await.expect("appends")[0];
        spools.forget_all_but_decisions(last).await;
        for spools in [spools, loaded(&[&first, &second], None).await] {
            let standing = spools.standing().clone();
            assert_eq!((standing.waiting(), standing.has_lost_event()), (0, true), "{key:?}");
        }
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
