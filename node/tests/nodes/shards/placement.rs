//! Membership, status and readiness under partial replication.

use std::time::Duration;

use model::base::ids::{GroupId, NodeId};
use model::cluster::level::Level;
use model::cluster::placement::{Placement, Wish};
use model::command::place::PutPlacement;
use model::command::{Command, Outcome};
use proto::v1;
use raft::outbox::of_the_cluster;

use super::{OPERATOR, PORT};
use crate::cluster::people::call;
use crate::cluster::{Cluster, DEADLINE, free_address, new_id, until};

#[test]
fn a_port_is_a_member_without_a_group_and_stays_ready_while_a_shard_is_lost() {
    let mut cluster = Cluster::gated_with(&[OPERATOR]).sharded();
    cluster.operate(async |operator| {
        let status = call!(&operator, cluster_client::ClusterClient.status(v1::StatusRequest {})).unwrap();
        let mirrors = status.groups.iter().filter(|group| group.role == "mirror").count();
        assert_eq!((status.nodes.len(), mirrors), (6, 1));
        let response =
            call!(&operator, cluster_client::ClusterClient.snapshot(v1::SnapshotRequest::default())).unwrap();
        assert_eq!(response.snapshots.len(), 3);
        let shares = call!(&operator, placement_client::PlacementClient.shares(v1::SharesRequest {})).unwrap();
        let port = &shares.nodes[PORT - 1];
        assert_eq!((port.port, port.replicas.len(), port.mirrors.len()), (true, 0, 4));
        let versions = call!(&operator, upgrades_client::UpgradesClient.status(v1::UpgradeStatusRequest {})).unwrap();
        assert_eq!(versions.nodes.len(), 6);
    });

    let shard = GroupId::Records(0);
    let stopped = cluster.lose(shard);
    cluster.run(PORT, async |_| {
        let is_stale = || cluster.group(PORT, shard).staleness().is_none_or(|age| age > Duration::from_secs(6));
        until("the port is ready without the shard", async || is_stale() && cluster.node(PORT).ready()).await;
    });
    cluster.restart(stopped[0]);
    cluster.run(PORT, async |_| {
        let serves = async || cluster.group(PORT, shard).linearize(Duration::from_secs(1)).await.is_ok();
        until("the shard is back", serves).await;
    });
}

#[test]
fn a_new_port_that_is_silent_during_its_rebalance_joins_when_it_returns() {
    let mut cluster = Cluster::start().grown(0, 0);
    let (add, port) = (vec![cluster.join(true)], 4);
    let request = v1::RebalanceRequest { add, ..Default::default() };
    cluster.operate(async |operator| call!(&operator, placement_client::PlacementClient.rebalance(request)).unwrap());
    cluster.cut_off(port);
    cluster.run(1, async |_| {
        let applied = || cluster.group(1, GroupId::Directory).read(|state| state.placement()).unwrap().unwrap();
        let is_reached = || applied().reached && applied().placement.members.contains_key(&NodeId(port as u64));
        until("the placement is reached without the port", async || is_reached()).await;
    });

    cluster.restart(port);
    cluster.run(1, async |_| {
        let has_mirrors = || cluster.node(port).groups().iter().all(|group| group.is_mirror());
        until("the port serves from mirrors", async || has_mirrors() && cluster.node(port).ready()).await;
    });
}

#[test]
fn a_dead_holder_and_a_port_leave_only_by_a_drain_and_settings_are_kept() {
    let mut cluster = Cluster::start().sharded();
    cluster.rebalance(v1::RebalanceRequest { require_issuer_record: Some(true), ..Default::default() });
    let new = cluster.join(false);
    cluster.operate(async |operator| {
        for node in [4, PORT as u64] {
            let refused = call!(&operator, cluster_client::ClusterClient.remove_node(v1::RemoveNodeRequest { node }));
            assert!(refused.unwrap_err().message().contains("--drain"));
        }
        for (add, drain, text) in
            [(vec![format!("1{new}")], vec![], "not node 17"), (vec![], vec![1, 2, 3, 4], "3 voters")]
        {
            let request = v1::RebalanceRequest { add, drain, ..Default::default() };
            let refused = call!(&operator, placement_client::PlacementClient.rebalance(request)).unwrap_err();
            assert!(refused.message().contains(text), "{refused}");
        }
        let request = v1::AddNodeRequest { node: 7, address: cluster.address(7).into(), learner: true };
        let added = call!(&operator, cluster_client::ClusterClient.add_node(request)).unwrap();
        assert!(added.groups.iter().all(|it| it.group == "directory" || it.learners.is_empty()));
    });

    cluster.cut_off(4);
    cluster.rebalance(v1::RebalanceRequest { drain: vec![4, PORT as u64], ..Default::default() });
    let groups = cluster.node(1).groups();
    assert_eq!(Vec::from_iter(groups.members().unwrap().into_keys()), [1, 2, 3, 5, 7].map(NodeId));
    assert!(groups.layout().unwrap().unwrap().requires_issuer_record);
    assert_eq!(cluster.holders(GroupId::Directory), [1, 2, 3, 5, 7]);
    for holders in groups.ids().skip(1).map(|group| cluster.holders(group)) {
        assert!(holders.len() == 3 && !holders.contains(&4), "{holders:?}");
    }
}

#[test]
fn under_full_replication_a_node_of_an_open_placement_is_not_removed_by_hand() {
    let cluster = Cluster::at_level(Level::NEWEST);
    let directory = cluster.group(1, GroupId::Directory);
    // It waits for a node that never starts.
    let mut members = directory.status().addresses;
    members.insert(NodeId(4), free_address());
    let voters = [(GroupId::Directory.number(), directory.status().voters)].into();
    let placement = Placement { members, voters, removed: Default::default(), wish: Wish::default() };
    let put = of_the_cluster(Command::PutPlacement(PutPlacement { id: new_id(), follows: None, placement }));
    cluster.operate(async |operator| {
        until("it is applied", async || directory.propose(&put, DEADLINE).await.ok() == Some(Outcome::Done(()))).await;
        let refused = call!(&operator, cluster_client::ClusterClient.remove_node(v1::RemoveNodeRequest { node: 3 }));
        assert!(refused.unwrap_err().message().contains("placement apply --remove 3"));
    });
    assert!(cluster.node(1).groups().iter().all(|group| group.status().voters.contains(&NodeId(3))));
}
