//! A degraded node transfers its leadership before it does harm, and the other nodes continue.

use model::base::ids::NodeId;
use model::base::time::UnixMillis;
use model::cluster::ailment::{Ailment, Room, Use};
use proto::peer::peer_client::PeerClient;
use proto::{peer, v1};
use tokio::io::AsyncReadExt;

use crate::cluster::people::{Person, call, route_to};
use crate::cluster::{Cluster, DEADLINE, create, steps, until};

const NEARLY_FULL: Option<Use> = Some(Use { used: 950, limit: 1_000 });

/// Whether a node leads any group, according to another node. A node with a stalled disk cannot persist that it has
/// stepped down, and does not report it until then.
fn leads(cluster: &Cluster, node: usize) -> bool {
    cluster.node(node % 3 + 1).groups().iter().any(|group| group.status().leader == Some(NodeId(node as u64)))
}

fn has(cluster: &Cluster, node: usize, ailment: Ailment) -> bool {
    cluster.node(node).groups().router().ailments_of(NodeId(node as u64)).has(ailment)
}

/// Degrades a leader, writes through another node until the leader has lost all its groups, and then repairs it.
fn assert_transfers_leadership(cluster: &Cluster, ailment: Ailment, harm: impl Fn(usize), repair: impl Fn(usize)) {
    let degraded = (1..=3).find(|node| leads(cluster, *node)).unwrap();
    harm(degraded);
    cluster.run(degraded % 3 + 1, async |channel| {
        let officer = Person::new(&channel, "officer");
        let writes =
            async || call!(&officer, lookouts_client::LookoutsClient.create(create("Persis Almqvist"))).is_ok();
        until("it has transferred leadership", async || {
            writes().await && has(cluster, degraded, ailment) && !leads(cluster, degraded)
        })
        .await;
        for _ in 0..10 {
            until("the others take writes", writes).await;
        }
        assert!(!leads(cluster, degraded));
        repair(degraded);
        until("the node has recovered", async || !has(cluster, degraded, ailment)).await;
    });
}

#[test]
fn a_leader_with_a_stalled_disk_transfers_leadership_and_writes_continue() {
    let cluster = Cluster::start();
    assert_transfers_leadership(
        &cluster,
        Ailment::DiskSlow,
        |node| cluster.disk(node).shut(),
        |node| cluster.disk(node).open(),
    );
}

#[test]
fn t26_a_leader_whose_clock_is_a_minute_behind_transfers_leadership() {
    let cluster = Cluster::start();
    let set_clock_ahead = |ms| {
        let cluster = &cluster;
        move |node| cluster.clock(node).put_ahead(ms)
    };
    assert_transfers_leadership(&cluster, Ailment::Clock, set_clock_ahead(-60_000), set_clock_ahead(0));
}

#[test]
fn a_node_low_on_resources_refuses_batches_and_connections_but_serves_lanes() {
    let cluster = Cluster::start();
    cluster.run(1, async |channel| {
        let officer = Person::new(&channel, "officer");
        let query = || v1::ScreenRequest { name: "Nobody Inparticular".into(), ..Default::default() };
        call!(&officer, screening_client::ScreeningClient.screen(query())).unwrap();
        cluster.disk(1).room.send_replace(Room { disk: None, memory: NEARLY_FULL, descriptors: NEARLY_FULL });
        until("the node reports low memory", async || has(&cluster, 1, Ailment::Memory) && !leads(&cluster, 1)).await;

        let (_send, rows) = steps::<v1::BatchRequest>();
        let refused = call!(&officer, screening_client::ScreeningClient.batch(rows)).map(drop).unwrap_err();
        assert_eq!(refused.code(), tonic::Code::ResourceExhausted, "{refused}");
        let mut new = tokio::net::TcpStream::connect(cluster.node(1).address()).await.unwrap();
        let read = tokio::time::timeout(DEADLINE, new.read(&mut [0; 1])).await.unwrap();
        assert_eq!(read.unwrap_or(0), 0, "the connection is closed without a response");
        call!(&officer, screening_client::ScreeningClient.screen(query())).unwrap();

        cluster.disk(1).room.send_replace(Room::default());
        until("the node has recovered", async || !has(&cluster, 1, Ailment::Memory)).await;
        let (_send, rows) = steps::<v1::BatchRequest>();
        call!(&officer, screening_client::ScreeningClient.batch(rows)).unwrap();
    });
}

#[test]
fn t15_a_snapshot_too_large_for_the_disk_is_refused_before_it_is_fetched() {
    const GIB: u64 = 1 << 30;
    let cluster = Cluster::start();
    cluster.run(1, async |channel| {
        let disk = Some(Use { used: 15 * GIB, limit: 20 * GIB });
        cluster.disk(1).room.send_replace(Room { disk, ..Room::default() });
        until("room is measured", async || cluster.node(1).groups().router().presence().snapshot_room.is_some()).await;
        let announce = async |lengths: &[u64]| {
            let file = |(number, length): (usize, &u64)| peer::File {
                name: format!("{number}.sst"),
                length: *length,
                sha256: vec![0; 32].into(),
            };
            let position = raft::Position { applied: None, time: UnixMillis(0), members: None, members_at: None };
            let request = peer::InstallRequest {
                route: Some(route_to(NodeId(1))),
                vote: Some(peer::Vote { term: 1, node: 2, committed: true }),
                meta: model::base::codec::encode(&position).unwrap().into(),
                snapshot: "forged".into(),
                files: lengths.iter().enumerate().map(file).collect(),
                address: cluster.node(2).address().to_string(),
            };
            PeerClient::new(channel.clone()).install(request).await.unwrap_err().code()
        };
        for lengths in [&[10 * GIB][..], &[3 * GIB, 3 * GIB], &[u64::MAX, 2]] {
            assert_eq!(announce(lengths).await, tonic::Code::ResourceExhausted, "{lengths:?}");
        }
        assert_eq!(
            announce(&[GIB]).await,
            tonic::Code::NotFound,
            "a snapshot that fits is requested, and no peer has it"
        );
        let officer = Person::new(&channel, "officer");
        call!(&officer, lookouts_client::LookoutsClient.create(create("Persis Almqvist"))).unwrap();
    });
}
