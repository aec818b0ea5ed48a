//! Tests of manifests: concurrent writers, races with new lookouts, failover, size and retention.

use futures_util::future::join_all;
use model::base::codec::{self, Stored};
use model::base::ids::{GroupId, RecordId};
use model::command::envelope::Envelope;
use model::command::write_manifest::WriteManifest;
use model::command::{Command, Outcome};
use model::keys::seal::Scope;
use model::records::case::CaseKey;
use model::records::lookout::SubjectKind;
use model::records::record::{AccessLevel, Dataset, Draft, RecordKind};
use model::screening::manifest::{Flight, Passenger};
use proto::convert::manifests::message_from;
use proto::v1;
use serde_json::{Value, json};

use super::{lookout, manifest, summary, traveller};
use crate::cases::retention::{hold, travel_to};
use crate::cluster::people::{Person, call, caller, event};
use crate::cluster::{Cluster, DEADLINE, eventually, keyring, new_id};
use crate::interfaces::each;

fn try_at(cluster: &Cluster, node: u64, call: &str, request: Value) -> Option<Value> {
    let channel = cluster.channel_with(node, None);
    cluster
        .call_json(channel.clone(), &Person::new(&channel, "ann"), call, request)
        .inspect_err(|it| eprintln!("{it}"))
        .ok()
}

/// Repeats a call until the cluster answers.
#[track_caller]
pub(super) fn at(cluster: &Cluster, node: u64, call: &str, request: Value) -> Value {
    eventually(|| try_at(cluster, node, call, request.clone()))
}

pub(super) fn voyage(number: &str, people: impl IntoIterator<Item = (usize, &'static str)>) -> v1::Manifest {
    let traveller = |(index, name): (usize, &str)| v1::ManifestTraveller {
        surname: name.into(),
        given_names: "Ivo".into(),
        birth_date: "1981-06-14".into(),
        reference: index.to_string(),
        documents: vec![v1::ManifestDocument { number: format!("P{index:07}"), ..Default::default() }],
        ..Default::default()
    };
    let journey =
        v1::Journey { mode: "sea".into(), number: number.into(), departure: "2020-03-01".into(), ..Default::default() };
    v1::Manifest {
        journey: Some(journey),
        travellers: people.into_iter().map(traveller).collect(),
        ..Default::default()
    }
}

pub(super) async fn send(person: &Person, manifest: v1::Manifest) -> v1::ManifestReceipt {
    let request =
        v1::SubmitManifestRequest { request_id: new_id().to_string(), manifest: Some(manifest), ..Default::default() };
    let mut request = person.request(request);
    request.set_timeout(DEADLINE);
    let answer = v1::manifests_client::ManifestsClient::new(person.channel()).submit(request).await;
    answer.unwrap().into_inner().receipts.remove(0)
}

fn draft(id: RecordId, kind: RecordKind, body: &impl Stored, keys: &[CaseKey]) -> (Draft, u64) {
    let (ring, plain, dataset) = (keyring(), codec::encode(body).unwrap(), Dataset::Apis);
    let draft = Draft {
        id,
        kind,
        subject: SubjectKind::Person,
        dataset,
        owner: caller("ann").agency,
        level: AccessLevel::One,
        labels: Vec::new(),
        source: None,
        tokens: keys.iter().map(|key| ring.case(key)).collect(),
        content: ring.content(&plain),
        expires: None,
        sealed: ring.seal(Scope::Record(dataset, id), [0; 12], &plain).unwrap(),
    };
    (draft, 0)
}

/// A flight and its entries as a slow submission would leave them: screening found nothing, and may not have finished.
pub(super) fn late_records(manifest: v1::Manifest, is_complete: bool) -> Vec<(Draft, u64)> {
    let (now, sender, mut flight) = (new_id().time(), caller("ann").agency, Flight::default());
    let message = message_from(v1::Manifest { revision: 2, ..manifest }, now).unwrap();
    let (id, mut records) = (message.journey.id(&sender), Vec::new());
    flight.merge(&message, now);
    for traveller in &message.travellers {
        let mut entry = Passenger::new(&sender, &message.journey);
        entry.history.add(&message.sent, traveller);
        (entry.vetting.screening.is_complete, entry.vetting.acknowledged) = (is_complete, 1);
        entry.settle(&flight, &flight.plan(), now);
        entry.counts().into_iter().for_each(|count| flight.counts.add(count, 1));
        records.push(draft(RecordId::of_note(id, new_id()), RecordKind::Manifest, &entry, &entry.keys()));
    }
    records.insert(0, draft(id, RecordKind::Flight, &flight, &flight.keys()));
    records
}

fn store_late(cluster: &Cluster, name: &'static str, is_complete: bool) {
    store(cluster, late_records(voyage(name, [(0, name)]), is_complete));
}

pub(super) fn store(cluster: &Cluster, records: Vec<(Draft, u64)>) {
    let (request, caller, slot) = (new_id(), caller("ann"), records[0].0.id.slot());
    let command = Command::WriteManifest(WriteManifest { records, event: event(request, &caller, request.time()) });
    let envelope = Envelope { request, caller: Some(caller), ..raft::outbox::of_the_cluster(command) };
    let routing = cluster.node(1).groups().routing().unwrap();
    let group = routing.holder(slot).unwrap().group();
    let [_, repeated] = [(); 2].map(|()| cluster.run(1, async |_| group.propose(&envelope, DEADLINE).await).unwrap());
    assert!(matches!(repeated, Outcome::Refused(_)), "{repeated:?}");
}

#[test]
fn no_traveller_is_lost_to_concurrent_writers_and_no_lookout_to_a_race_or_a_failover() {
    let mut cluster = Cluster::start();
    let nodes = [1, 2, 3].map(|node| Person::new(&cluster.channel_with(node, None), "ann"));
    at(
        &cluster,
        1,
        "Manifests/Submit",
        json!({"manifest": manifest("ZZ1", json!([traveller("Okonkwo", "J3333003")]))}),
    );
    let check_ins =
        (1..=12).map(|index| send(&nodes[index % 3], voyage("Aurora", [(0, "Brandtner"), (index, "Solano")])));
    let flight = cluster.run(1, async |_| join_all(check_ins).await).remove(0).flight;
    let stored = at(&cluster, 1, "Flights/Get", json!({"id": flight}));
    assert_eq!(
        (stored["passengers"].as_array().unwrap().len(), &stored["flight"]["counts"]["travellers"]),
        (13, &json!(13))
    );

    let reported = |cluster: &Cluster, node, line: &str| {
        eventually(|| {
            summary(&try_at(cluster, node, "Manifests/Updates", json!({}))?).iter().position(|it| it == line)
        });
    };
    at(&cluster, 1, "Lookouts/Create", lookout("Ivo Quintanar", "refer", "1"));
    at(&cluster, 1, "Lookouts/Create", lookout("Ivo Brandtner", "refer", "1"));
    reported(&cluster, 1, "Brandtner review");
    store_late(&cluster, "Quintanar", true);
    store_late(&cluster, "Lindqvist", false);
    reported(&cluster, 1, "Quintanar review");
    reported(&cluster, 1, "Lindqvist board");

    let leader =
        eventually(|| (1..=3).find(|node| cluster.node(*node).groups().get(GroupId::Directory).unwrap().leads()));
    at(&cluster, 1, "Lookouts/Create", lookout("Ivo Okonkwo", "armed-and-dangerous", "1"));
    cluster.cut_off(leader);
    reported(&cluster, leader as u64 % 3 + 1, "Okonkwo do-not-board");
}

#[test]
fn manifests_and_the_quarantine_go_after_twelve_months_unless_the_flight_is_held() {
    let cluster = Cluster::start();
    travel_to(&cluster, "2100-06-15");
    let call_as_ann = |call: &str, request: Value| at(&cluster, 1, call, request);
    let [gone, held] = ["ZZ1", "ZZ2"].map(|number| {
        call_as_ann("Manifests/Submit", json!({"manifest": manifest(number, json!([traveller("Solano", "G1000001")]))}))
            ["receipts"][0]
            .take()
    });
    call_as_ann("Manifests/Submit", json!({"edifact": "anVuaw=="}));
    call_as_ann(
        "Retention/ChangeHold",
        json!({"record": held["flight"], "matter": "24-cv-1187", "reason": "Court order"}),
    );
    travel_to(&cluster, "2101-06-15");
    assert_eq!(call_as_ann("Retention/Preview", json!({}))["counts"], json!([]));
    assert_eq!(each(&call_as_ann("Flights/Quarantine", json!({}))["messages"], "size"), json!([4]));
    travel_to(&cluster, "2101-06-16");
    eventually(|| {
        (call_as_ann("Retention/ListCertificates", json!({}))["certificates"][0]["state"] == "complete").then_some(())
    });
    let left = call_as_ann("Cases/Timeline", json!({"document": "G1000001"}));
    assert_eq!(each(&each(&left["entries"], "passenger"), "flight"), json!([held["flight"]]));
    assert_eq!(try_at(&cluster, 1, "Flights/GetPassenger", json!({"id": gone["results"][0]["passenger"]})), None);
    assert_eq!(call_as_ann("Flights/Quarantine", json!({}))["messages"], json!([]));
}

#[test]
fn a_held_message_stays_in_the_quarantine_until_it_is_released() {
    let cluster = Cluster::start();
    travel_to(&cluster, "2100-06-15");
    let call = |user: &str, call: &str, request: Value| {
        let channel = cluster.channel_with(1, None);
        cluster.call_json(channel.clone(), &Person::of(&channel, user, "CBP"), call, request)
    };
    let call_as_ann = |name: &str, request: Value| call("ann", name, request).unwrap();
    let [held, _] = ["anVuaw==", "bm9pc2U="]
        .map(|input| call_as_ann("Manifests/Submit", json!({"edifact": input}))["quarantined"].take());
    let name = json!(format!("quarantine:{}", held.as_str().unwrap()));
    assert_eq!(call_as_ann("Retention/ChangeHold", hold(&name, false))["change"], "held");
    for record in [&name, &json!("")] {
        assert_eq!(
            each(&call_as_ann("Retention/ListHolds", json!({"record": record}))["holds"], "record"),
            json!([name])
        );
    }
    let refusal = call("ann", "Flights/Dismiss", json!({"id": held, "reason": "Noise"})).unwrap_err();
    assert!(refusal.contains("legal hold"), "{refusal}");

    travel_to(&cluster, "2101-06-16");
    let left = || each(&call_as_ann("Flights/Quarantine", json!({}))["messages"], "id");
    assert_eq!(left(), json!([held]));
    assert_eq!(call_as_ann("Flights/GetQuarantined", json!({"id": held}))["edifact"], "anVuaw==");
    for user in ["ann", "bob"] {
        call(user, "Retention/ChangeHold", hold(&name, true)).unwrap();
    }
    travel_to(&cluster, "2101-06-17");
    eventually(|| (left() == json!([])).then_some(()));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_cruise_ship_of_8000_is_stored_screened_and_closed() {
    let cluster = Cluster::start();
    let ann = Person::new(&cluster.channel_with(1, None), "ann");
    at(&cluster, 1, "Lookouts/Create", lookout("Ivo Brandtner", "refer", "1"));
    let list = voyage("Aurora", (0..8_000).map(|index| (index, if index == 7_999 { "Brandtner" } else { "Solano" })));
    let receipt = cluster.run(1, async |_| send(&ann, list.clone()).await);
    assert_eq!((receipt.results.len(), receipt.results[7_999].result == "board"), (8_000, false));
    let boarded = v1::Manifest { action: "close-on-board".into(), travellers: list.travellers[10..].to_vec(), ..list };
    cluster.run(1, async |_| send(&ann, boarded).await);
    let counts = eventually(|| {
        let request = v1::GetFlightRequest { id: receipt.flight.clone(), ..Default::default() };
        let read = cluster.run(1, async |_| call!(&ann, flights_client::FlightsClient.get(request)));
        read.ok()?.flight?.counts.filter(|counts| counts.unchecked == 0)
    });
    assert_eq!((counts.board, counts.review, counts.not_travelling), (7_989, 1, 10));
}
