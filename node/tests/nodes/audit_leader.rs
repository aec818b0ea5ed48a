//! The leadership of an audit log follows the node that answers the requests.

use std::time::{Duration, Instant};

use model::base::ids::GroupId;
use proto::v1;
use proto::v1::screening_client::ScreeningClient;

use crate::cluster::{Cluster, officer_request, until};

#[test]
#[ignore = "long: scripts/test --full"]
fn the_only_busy_node_comes_to_lead_the_audit_log_and_no_query_fails_meanwhile() {
    let cluster = Cluster::start();
    let log = |node: usize| cluster.node(node).groups().get(GroupId::Audit(0)).unwrap();
    cluster.run(1, async |_| until("the log has a leader", async || (1..=3).any(|node| log(node).leads())).await);
    let busy = (1..=3).rev().find(|node| !log(*node).leads()).unwrap();
    cluster.run(busy, async |channel| {
        let screen = async || {
            let query = v1::ScreenRequest { name: "Balthazar Nkemelu".into(), ..Default::default() };
            ScreeningClient::new(channel.clone()).screen(officer_request(query)).await
        };
        until("the node answers", async || screen().await.is_ok()).await;
        let begun = Instant::now();
        while !log(busy).leads() {
            assert!(begun.elapsed() < Duration::from_secs(120), "leadership has not moved");
            screen().await.unwrap();
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        screen().await.unwrap();
    });
}
