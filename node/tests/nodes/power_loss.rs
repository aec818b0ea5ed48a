//! Durable: acknowledged writes survive a power cut of the whole cluster, and no write is acknowledged before a quorum
//! of disks has it.

use std::time::Duration;

use crate::cluster::{Cluster, create, officer_request, until};
use proto::v1;
use proto::v1::lookouts_client::LookoutsClient;
use proto::v1::screening_client::ScreeningClient;
use raft::storage::Engine;
use tonic::transport::Channel;

/// How long to wait to confirm that a write is not acknowledged: much longer than a write normally takes.
const OBSERVATION_TIME: Duration = Duration::from_secs(1);

/// An acknowledged write: the name and the record's id.
type Written = (String, String);

async fn assert_stored(channel: Channel, (name, id): &Written) {
    let (mut records, mut screening) = (LookoutsClient::new(channel.clone()), ScreeningClient::new(channel));
    let get = v1::GetLookoutRequest { id: id.clone(), version: 0 };
    let record = records.get(officer_request(get)).await;
    let record = record.unwrap_or_else(|error| panic!("the acknowledged {name} is lost: {error}"));
    assert_eq!(&record.into_inner().lookout.unwrap().names[0].full, name);
    let query = v1::ScreenRequest { name: name.clone(), freshness: "linearizable".into(), ..Default::default() };
    let answer = screening.screen(officer_request(query)).await.unwrap().into_inner();
    assert!(answer.hits.iter().any(|hit| &hit.id == id), "NoMissedLookout: {name}");
    assert!(!answer.audit.unwrap().receipt.is_empty());
}

async fn write(channel: &Channel, name: &str) -> Written {
    let answer = LookoutsClient::new(channel.clone()).create(officer_request(create(name))).await.unwrap().into_inner();
    assert_eq!(answer.change, "created");
    (name.to_string(), answer.id)
}

/// A node that rebuilds a store from its peers would hide that a power cut damaged it.
fn assert_no_repair(cluster: &Cluster) {
    for node in cluster.running() {
        assert_eq!(cluster.disk(node).read_file("REPAIRS").unwrap(), None, "node {node} has repaired a store");
    }
}

#[test]
fn acknowledged_writes_survive_a_power_cut_of_every_node() {
    let mut cluster = Cluster::start();
    let names = ["Aurelio Cimarosti", "Bertille Vantongeren", "Casimir Dolgorukov", "Delphine Okonjo"];
    let mut acknowledged = Vec::new();
    for pair in names.chunks(2) {
        acknowledged.extend(cluster.run(1, async |channel| {
            let mut done = Vec::new();
            for name in pair {
                done.push(write(&channel, name).await);
            }
            done
        }));
        cluster.power_cut();
        cluster.power_on();
        cluster.run(1, async |channel| {
            for written in &acknowledged {
                assert_stored(channel.clone(), written).await;
            }
        });
    }
    assert_no_repair(&cluster);
}

/// With the syncs of two of three disks blocked there is no quorum, whichever node leads, so any acknowledgement would
/// precede the sync.
#[test]
fn a_write_is_acknowledged_when_a_quorum_of_disks_has_it_and_not_before() {
    let mut cluster = Cluster::start();
    let mut acknowledged = Vec::new();
    for (name, held_up) in [("Eleonore Sigurdsson", [2, 3]), ("Fabrizio Mwangi", [1, 2]), ("Gudrun Takahashi", [1, 3])]
    {
        let disks = held_up.map(|node| cluster.disk(node).clone());
        disks.iter().for_each(crate::cluster::Disk::shut);
        let written = cluster.run(1, async |channel| {
            let request = create(name);
            let (mut client, message) = (LookoutsClient::new(channel.clone()), request.clone());
            let mut answer = tokio::spawn(async move { client.create(officer_request(message)).await });
            until("the write has reached both disks", async || disks.iter().all(crate::cluster::Disk::is_sync_blocked))
                .await;
            if let Ok(answer) = tokio::time::timeout(OBSERVATION_TIME, &mut answer).await {
                let answer = answer.unwrap();
                // An error is acceptable; an acknowledgement is not.
                assert!(answer.is_err(), "{name} was acknowledged by one disk of three: {answer:?}");
            }
            disks.iter().for_each(crate::cluster::Disk::open);
            // Retrying with the same request id resolves the outcome, however often it is sent.
            let mut id = String::new();
            until("the write is acknowledged once the disks sync again", async || {
                let mut client = LookoutsClient::new(channel.clone());
                if let Ok(answer) = client.create(officer_request(request.clone())).await {
                    id = answer.into_inner().id;
                }
                !id.is_empty()
            })
            .await;
            (name.to_string(), id)
        });
        // Cut the power immediately after the acknowledgement.
        acknowledged.push(written);
        cluster.power_cut();
        cluster.power_on();
        cluster.run(2, async |channel| {
            for written in &acknowledged {
                assert_stored(channel.clone(), written).await;
            }
        });
    }
    assert_no_repair(&cluster);
}

/// Conversely, one slow disk blocks no write, even if it is the leader's.
#[test]
fn one_stalled_disk_blocks_no_write() {
    let cluster = Cluster::start();
    for node in 1..=3 {
        cluster.disk(node).shut();
        cluster.run(1 + node % 3, async |channel| {
            for name in ["Hjalmar Benedetti", "Ingeborg Castellanos", "Joaquim Dragomirov", "Kerstin Eberhardt"] {
                assert_stored(channel.clone(), &write(&channel, name).await).await;
            }
        });
        cluster.disk(node).open();
    }
}
