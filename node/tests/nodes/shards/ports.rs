//! Ports put little load on the core: they follow pushed updates (beats) instead of pulling, and the feature level can
//! be raised while a port is offline.

use std::sync::Arc;
use std::time::Duration;

use model::base::ids::{GroupId, NodeId, RecordId};
use model::cluster::level::Level;
use model::records::record::Dataset;
use proto::transport::Tcp;
use proto::v1;
use raft::MirrorClient;
use raft::group::Group;
use raft::metrics::{PeerMetrics, Registry};
use raft::network::{Ground, Router};
use serde_json::{Value, json};
use tonic::transport::Channel;

use crate::cluster::people::Person;
use crate::cluster::{Cluster, create, eventually, officer_request, until};

const PORT: usize = 4;
/// Longer than a mirror of a records group would wait between two pulls.
const OBSERVATION_TIME: Duration = Duration::from_millis(1_100);

/// How many calls of a kind a node has made to its peers.
pub(crate) fn calls(cluster: &Cluster, node: usize, kind: &str) -> u64 {
    let text = cluster.node(node).metrics_of(|name| name == "portcullis_peer_calls_total").unwrap();
    let lines = text.lines().filter(|line| line.contains(&format!("\"{kind}\"")));
    lines.map(|line| line.rsplit(' ').next().unwrap().parse::<u64>().unwrap()).sum()
}

async fn add_lookout(channel: &Channel) -> RecordId {
    let mut lookouts = v1::lookouts_client::LookoutsClient::new(channel.clone());
    lookouts.create(officer_request(create("KOVACS, Imre"))).await.unwrap().into_inner().id.parse().unwrap()
}

#[test]
fn a_port_stays_fresh_and_gets_a_lookout_without_a_pull_and_so_does_a_client_without_storage() {
    let mut cluster = Cluster::start().grown(0, 1);
    cluster.run(1, async |channel| {
        let groups = cluster.node(PORT).groups();
        // A busy machine delays beats, and the port then pulls. So this is tried until it holds once.
        let is_pushed = async || {
            let (before, id) = (calls(&cluster, PORT, "pull"), add_lookout(&channel).await);
            tokio::time::sleep(OBSERVATION_TIME).await;
            let has_it = |group: &Group| group.read_watch(|state| state.record(Dataset::Tecs, id)).unwrap().is_some();
            groups.records().any(has_it)
                && groups.iter().all(|group| group.watch_silence().is_some_and(|silence| silence < OBSERVATION_TIME))
                && calls(&cluster, PORT, "pull") == before
        };
        until("beats alone keep the port current", is_pushed).await;
    });

    cluster.cut_off(PORT);
    cluster.run(1, async |channel| {
        let core = cluster.node(1).groups().router();
        let client_as = |node: u64| {
            let metrics = PeerMetrics::new(&Registry::default()).unwrap();
            let ground = Ground { network: Arc::new(Tcp), clock: core.clock().clone(), metrics, start: node };
            let address = cluster.address(PORT as u64).to_string();
            let router = Router::new((core.cluster(), core.epoch()), NodeId(node), core.key_check(), address, ground);
            let client = MirrorClient::new(router, "2404", Duration::from_millis(250));
            let cores = Vec::from_iter((1..=3).map(|node| (NodeId(node), cluster.address(node).to_string())));
            tokio::spawn(client.clone().run(cores));
            client
        };
        let (member, stranger) = (client_as(PORT as u64), client_as(9));
        let is_following = async || member.followed().is_registered && member.followed().staleness.is_some();
        until("the client follows", is_following).await;
        let before = member.followed().rows;
        add_lookout(&channel).await;
        until("it gets the lookout", async || member.followed().rows > before).await;
        assert_eq!(stranger.followed().messages, 0, "only members get beats");
    });
}

fn call(cluster: &Cluster, method: &str, request: Value) -> Result<Value, String> {
    let channel = cluster.channel_with(1, None);
    cluster.call_json(channel.clone(), &Person::new(&channel, "operator"), method, request)
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_level_is_raised_while_an_upgraded_port_is_offline_and_the_port_stops_if_it_returns_downgraded() {
    let mut cluster = Cluster::at_level(Level::REPAIR).grown(0, 1);
    cluster.run(PORT, async |_| {
        for group in cluster.node(PORT).groups().iter() {
            group.machine().flush().await.unwrap();
        }
    });
    cluster.level = Level::NATIONAL;
    cluster.power_cut();
    cluster.power_on();
    let raise = |cluster: &Cluster| call(cluster, "Upgrades/Raise", json!({"level": Level::NATIONAL.0}));
    cluster.cut_off(PORT);
    eventually(|| raise(&cluster).unwrap_err().contains("node 4 does not answer").then_some(()));

    cluster.restart(PORT);
    let is_upgraded = |status: &Value| status["nodes"][PORT - 1]["level"] == Level::NATIONAL.0;
    eventually(|| call(&cluster, "Upgrades/Status", json!({})).ok().filter(is_upgraded));
    cluster.cut_off(PORT);
    eventually(|| raise(&cluster).ok());

    cluster.level = Level::REPAIR;
    cluster.restart(PORT);
    let failure = eventually(|| cluster.group(PORT, GroupId::Directory).failure());
    assert!(failure.contains("needs feature level 14"), "{failure}");
    assert_eq!(cluster.run(1, async |_| cluster.group(PORT, GroupId::Directory).staleness()), None);

    cluster.cut_off(PORT);
    cluster.level = Level::NATIONAL;
    cluster.restart(PORT);
    let is_raised = || cluster.node(PORT).groups().iter().all(|group| group.machine().level() == Level::NATIONAL);
    eventually(|| (is_raised() && cluster.node(PORT).ready()).then_some(()));
}
