//! AppendOnlyAudit: the replicas of the audit log compare their roots. A replica with a minority root stops, and the
//! others continue. Without a majority on one root nothing is recorded, so nothing is answered, and an alarm is raised.

use crate::cluster::{Cluster, officer_request, until};
use model::audit::merkle::Frontier;
use model::base::codec;
use model::base::ids::GroupId;
use model::storage::after_prefix;
use model::storage::tables::LEAF_SUMMARIES;
use proto::v1;
use proto::v1::screening_client::ScreeningClient;
use raft::machine::State;
use raft::storage::{Engine, Op, keys};
use tonic::Status;
use tonic::transport::Channel;

const AUDIT: GroupId = GroupId::Audit(0);

/// Makes a query, which records an event.
async fn screen_once(channel: &Channel) -> Result<(), Status> {
    let query = v1::ScreenRequest { name: "Balthazar Nkemelu".into(), ..Default::default() };
    ScreeningClient::new(channel.clone()).screen(officer_request(query)).await.map(drop)
}

/// The size of a node's log, and that of its newest checkpoint.
fn log_sizes(cluster: &Cluster, node: usize) -> (u64, u64) {
    let store = cluster.disk(node).state(AUDIT).unwrap();
    let state = State(&*store);
    let latest = state.published().unwrap().latest;
    (state.shards().unwrap().size(), latest.map_or(0, |latest| latest.size))
}

/// Records events, and waits until every node has them and their checkpoint. The log is then idle.
async fn settled(cluster: &Cluster, channel: &Channel) -> u64 {
    for _ in 0..3 {
        screen_once(channel).await.unwrap();
    }
    let published = |size: u64| size >= 3 && (1..=3).all(|node| log_sizes(cluster, node) == (size, size));
    until("the log is published everywhere", async || published(log_sizes(cluster, 1).0)).await;
    log_sizes(cluster, 1).0
}

/// Replaces all leaves of a node's tree, keeping their number. The same `history` gives the same leaves.
fn rewrite(cluster: &Cluster, node: usize, history: u8) {
    let store = cluster.disk(node).state(AUDIT).unwrap();
    let shards = State(&*store).shards().unwrap();
    let (newest, mut tree, mut batch) = (shards.newest(), Frontier::default(), Vec::new());
    batch.push(Op::DeleteRange(LEAF_SUMMARIES.tag.to_vec(), after_prefix(LEAF_SUMMARIES.tag)));
    for _ in newest.first..shards.size() {
        let completed = tree.append([history; 32]).into_iter();
        batch.extend(completed.map(|(position, hash)| Op::Put(keys::tree_node(newest.year, position), hash.to_vec())));
    }
    batch.push(Op::Put(keys::FRONTIER.to_vec(), codec::encode(&tree).unwrap()));
    store.write(batch).unwrap();
}

fn has_stopped(cluster: &Cluster, node: usize) -> bool {
    cluster.node(node).groups().get(AUDIT).unwrap().failure().is_some()
}

#[test]
fn a_replica_whose_tree_was_rewritten_stops_and_the_others_go_on() {
    let cluster = Cluster::start();
    cluster.run(1, async |channel| {
        let size = settled(&cluster, &channel).await;
        rewrite(&cluster, 3, 1);
        until("it stops", async || {
            // The leader may be the replica that stops.
            drop(screen_once(&channel).await);
            has_stopped(&cluster, 3)
        })
        .await;
        until("the others answer", async || screen_once(&channel).await.is_ok()).await;
        until("the others publish", async || (1..=2).all(|node| log_sizes(&cluster, node).1 > size)).await;
        assert!(!has_stopped(&cluster, 1) && !has_stopped(&cluster, 2));
    });
}

/// Only witnesses can tell which replica is right, so an outvoted replica must stop and keep its evidence.
#[test]
fn t09_two_identically_rewritten_replicas_outvote_the_honest_one_which_keeps_its_log() {
    let cluster = Cluster::start();
    cluster.run(1, async |channel| {
        let size = settled(&cluster, &channel).await;
        let root = |node| State(&*cluster.disk(node).state(AUDIT).unwrap()).root_at(size).unwrap().unwrap();
        let true_root = root(3);
        rewrite(&cluster, 1, 1);
        rewrite(&cluster, 2, 1);
        until("the honest replica stops", async || {
            drop(screen_once(&channel).await);
            has_stopped(&cluster, 3)
        })
        .await;
        assert_eq!([1, 2, 3].map(|node| root(node) == true_root), [false, false, true]);
        assert!(!has_stopped(&cluster, 1) && !has_stopped(&cluster, 2));
    });
}

#[test]
fn without_a_majority_on_one_root_nothing_is_recorded_or_answered_and_every_node_raises_the_alarm() {
    let cluster = Cluster::start();
    cluster.run(1, async |channel| {
        settled(&cluster, &channel).await;
        rewrite(&cluster, 2, 1);
        rewrite(&cluster, 3, 2);
        screen_once(&channel).await.expect("no replica has compared roots yet");
        let alarm = |node| {
            cluster
                .node(node)
                .metrics()
                .unwrap()
                .lines()
                .any(|line| line == r#"portcullis_audit_split{group="audit-0"} 1"#)
        };
        until("every node raises the alarm", async || (1..=3).all(alarm)).await;
        let size = log_sizes(&cluster, 1).0;
        let refused = screen_once(&channel).await.expect_err("an answer without an event");
        assert_eq!(refused.metadata().get(proto::metadata::CODE).unwrap(), "audit-unavailable");
        assert_eq!(log_sizes(&cluster, 1).0, size);
    });
}
