//! Join tokens in a sharded cluster and below their feature level. The test acts as the certificate authority.

use std::time::Duration;

use model::base::ids::{GroupId, NodeId};
use model::cluster::level::Level;
use proto::v1;
use proto::v1::joining_client::JoiningClient;
use tonic::transport::Channel;
use tonic::{Code, Request, Status};

use crate::cluster::certified::certificate_of;
use crate::cluster::{Cluster, officer_request, request_as, until};

fn client(cluster: &Cluster, system: Option<&str>) -> JoiningClient<Channel> {
    JoiningClient::new(cluster.channel_with(1, system.map(|system| certificate_of("cluster", system))))
}

fn request_from<T>(system: &str, message: T) -> Request<T> {
    request_as((system, "cluster", "test"), message)
}

fn announce(cluster: &Cluster) {
    let message = v1::JoinAuthority { address: "127.0.0.1:1".into(), ca_sha256: vec![7; 32] };
    let mut authority = client(cluster, Some("authority"));
    cluster.operate(async |_| {
        until("it is announced", async || authority.announce(request_from("authority", message.clone())).await.is_ok())
            .await;
    });
}

fn create(cluster: &Cluster, token: u8, port: &str) -> Result<(), Box<Status>> {
    let site = Some(v1::JoinSite { port: port.into(), ..Default::default() });
    let message =
        v1::CreateJoinTokenRequest { token_sha256: vec![token; 32], valid_seconds: 60, site, host: String::new() };
    cluster.operate(async |_| {
        client(cluster, None).create_token(officer_request(message)).await.map(drop).map_err(Box::new)
    })
}

/// Redeems a token for the address of a node, and returns the id that it gives.
fn redeem(cluster: &Cluster, system: &str, token: u8, node: u64) -> Result<u64, Box<Status>> {
    let message = v1::RedeemJoinTokenRequest {
        token_sha256: vec![token; 32],
        key_sha256: vec![token; 32],
        source: "127.0.0.1".into(),
        free_ports: vec![cluster.address(node).rsplit(':').next().unwrap().parse().unwrap()],
        highest_node: 0,
    };
    cluster.operate(async |_| {
        let answer = client(cluster, Some(system)).redeem(request_from(system, message)).await;
        answer.map(|answer| answer.into_inner().node).map_err(Box::new)
    })
}

#[test]
fn a_sharded_cluster_admits_a_core_node_to_the_directory_and_a_port_to_the_layout() {
    let mut cluster = Cluster::at_level(Level::NEWEST).grown(0, 0);
    announce(&cluster);
    for (node, port) in [(4, ""), (5, "2404")] {
        cluster.join(!port.is_empty());
        create(&cluster, node, port).unwrap();
        assert_eq!(redeem(&cluster, "other", node, node.into()).unwrap_err().code(), Code::PermissionDenied);
        assert!(redeem(&cluster, "authority", node, 1).unwrap_err().message().contains("belongs to another node"));
        assert_eq!(redeem(&cluster, "authority", node, node.into()).unwrap(), u64::from(node));
    }
    cluster.operate(async |_| {
        until("both serve, and the port is in no group", async || {
            let learners = cluster.group(1, GroupId::Directory).status().learners;
            cluster.node(4).ready() && cluster.node(5).ready() && learners == [NodeId(4)].into()
        })
        .await;
    });
    let layout = cluster.node(1).groups().layout().unwrap().unwrap();
    assert_eq!(Vec::from_iter(layout.ports.keys()), [&NodeId(5)]);
    assert_eq!(cluster.holders(GroupId::Records(0)), [1, 2, 3]);

    create(&cluster, 6, "").unwrap();
    cluster.pass(Duration::from_secs(61));
    assert!(redeem(&cluster, "authority", 6, 5).unwrap_err().message().contains("expired at"));
}

#[test]
fn a_token_needs_its_feature_level_and_an_authority() {
    let older = create(&Cluster::at_level(Level::VERDICT), 1, "").unwrap_err();
    assert!(older.message().contains("need feature level 13"), "{older}");
    let outside = create(&Cluster::at_level(Level::NEWEST), 1, "").unwrap_err();
    assert!(outside.message().contains("With your own CA"), "{outside}");
}
