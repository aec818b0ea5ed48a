//! The travellers of a flight share Raft entries and audit events.

use model::base::ids::RecordId;
use model::records::record::Dataset;
use proto::v1;
use serde_json::json;

use super::durability::{at, late_records, send, store, voyage};
use super::lookout;
use crate::cluster::people::Person;
use crate::cluster::{Cluster, eventually};

const TRAVELLERS: usize = 200;

fn ship() -> v1::Manifest {
    voyage("Aurora", (0..TRAVELLERS).map(|index| (index, "Solano")))
}

/// A record's version, read directly from the replica because polling the API would add audit events.
fn version(cluster: &Cluster, id: RecordId) -> u64 {
    let routing = cluster.node(1).groups().routing().unwrap();
    let record = routing.holder(id.slot()).unwrap().read(|state| state.record(Dataset::Apis, id)).unwrap();
    record.map_or(0, |record| record.header.version)
}

fn wait_for_version(cluster: &Cluster, ids: &[RecordId], least: u64) {
    eventually(|| ids.iter().all(|id| version(cluster, *id) >= least).then_some(()));
}

/// The Raft entries of all groups plus the audit events.
fn logged(cluster: &Cluster) -> u64 {
    let groups = cluster.node(1).groups();
    let entries = groups.iter().map(|group| group.read(|state| Ok(state.position()?.applied.map_or(0, |id| id.index))));
    let events = groups.audit().map(|group| group.read(|state| Ok(state.shards()?.size())));
    entries.chain(events).map(Result::unwrap).sum()
}

/// Asserts that fewer entries and events were added than there are travellers. The bound leaves room for the cluster's
/// background entries.
#[track_caller]
fn assert_shared(cluster: &Cluster, before: u64) {
    let added = logged(cluster) - before;
    assert!(added < TRAVELLERS as u64, "{added} entries and events for {TRAVELLERS} travellers");
}

#[test]
fn submission_rescreening_and_amendment_log_nothing_per_traveller() {
    let cluster = Cluster::start();
    let ann = Person::new(&cluster.channel_with(1, None), "ann");
    at(&cluster, 1, "Manifests/Updates", json!({}));
    let before = logged(&cluster);
    let receipt = cluster.run(1, async |_| send(&ann, ship()).await);
    let ids: Vec<RecordId> = receipt.results.iter().map(|it| it.passenger.parse().unwrap()).collect();
    assert_eq!(ids.len(), TRAVELLERS);

    at(&cluster, 1, "Lookouts/Create", lookout("Ivo Solano", "refer", "1"));
    wait_for_version(&cluster, &ids, 2);

    let mut amended = v1::Manifest { revision: 2, ..ship() };
    amended.travellers.iter_mut().for_each(|traveller| traveller.nationality = "MEX".into());
    assert!(cluster.run(1, async |_| send(&ann, amended).await).changed);
    wait_for_version(&cluster, &ids, 3);
    assert_shared(&cluster, before);
}

#[test]
fn the_retry_of_a_failed_flight_logs_nothing_per_traveller() {
    let cluster = Cluster::start();
    let ann = Person::new(&cluster.channel_with(1, None), "ann");
    at(&cluster, 1, "Manifests/Updates", json!({}));
    cluster.run(1, async |_| send(&ann, voyage("Borealis", [(0, "Okonkwo")])).await);
    let mut records = late_records(ship(), false);
    let ids: Vec<RecordId> = records[1..].iter().map(|(draft, _)| draft.id).collect();
    let mut unreadable = records[0].clone();
    unreadable.0.sealed = records[1].0.sealed.clone();
    store(&cluster, vec![unreadable]);
    // Once two later flights were screened one after the other, a whole pass of the background screening has run and
    // failed on the unreadable flight.
    for name in ["Lindqvist", "Quintanar"] {
        let later = late_records(voyage(name, [(0, name)]), false);
        let entry = later[1].0.id;
        store(&cluster, later);
        wait_for_version(&cluster, &[entry], 2);
    }

    let (before, flight) = (logged(&cluster), records[0].0.id.to_string());
    records[0].1 = 1;
    store(&cluster, records);
    wait_for_version(&cluster, &ids, 2);
    assert_shared(&cluster, before);
    assert_eq!(at(&cluster, 1, "Flights/Get", json!({"id": flight}))["flight"]["counts"]["board"], json!(TRAVELLERS));
}
