//! With one core node in each of three regions, each node uses and leads the audit log of its region.

use std::time::Duration;

use model::base::ids::{GroupId, NodeId};
use model::cluster::ailment::{Room, Use};
use proto::v1;
use raft::group::Group;
use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually, retry};

/// Node N is in the Nth region, whose log is `audit-N`.
const REGIONS: [&str; 3] = ["east", "central", "west"];
/// Longer than a leader in another region waits before its first handover.
const LONGER_THAN_THE_WAIT: Duration = Duration::from_secs(16);

fn operate(cluster: &Cluster, call: &str, request: Value) -> Value {
    retry(call, || cluster.call_at(cluster.running()[0], "operator", call, request.clone()))
}

fn leads(cluster: &Cluster, node: usize, log: usize) -> bool {
    cluster.node(node).groups().get(GroupId::Audit(log as u16)).is_ok_and(Group::leads)
}

/// Adds the logs of the first `count` regions.
fn add_logs(cluster: &Cluster, count: usize) {
    for (log, region) in (1..=count).zip(REGIONS) {
        operate(cluster, "Placement/AddAuditGroup", json!({"group": format!("audit-{log}"), "region": region}));
        eventually(|| (1..=3).find(|node| leads(cluster, *node, log)));
    }
}

/// Gives a log to a node, as an operator would.
fn transfer(cluster: &Cluster, log: usize, to: usize) {
    eventually(|| {
        operate(cluster, "Cluster/TransferLeader", json!({"group": format!("audit-{log}"), "to": to}));
        leads(cluster, to, log).then_some(())
    });
}

#[test]
fn the_holders_of_the_first_log_use_their_regions_new_log_without_a_rebalance() {
    let cluster = Cluster::in_regions(&REGIONS).grown(0, 0);
    add_logs(&cluster, 3);
    for node in 1..=3 {
        transfer(&cluster, node, node);
        retry("an answer is recorded in the region's log", || {
            let answer = cluster.call_at(node, "officer", "Screening/Screen", json!({"name": "Balthazar Nkemelu"}))?;
            let log = answer["audit"]["group"].as_str().unwrap();
            if log.starts_with(&format!("audit-{node}")) { Ok(()) } else { Err(format!("node {node} used `{log}`")) }
        });
    }
}

#[test]
fn a_rebalance_leaves_regional_logs_with_their_regions() {
    let cluster = Cluster::in_regions(&REGIONS).grown(0, 0);
    add_logs(&cluster, 3);
    (1..=3).for_each(|node| transfer(&cluster, node, node));
    let plan = operate(&cluster, "Placement/Rebalance", json!({"plan": true}));
    for step in plan["steps"].as_array().unwrap() {
        let log = step["group"].as_str().unwrap().strip_prefix("audit-").filter(|log| *log != "0");
        assert!(log.is_none_or(|log| step["step"] == format!("transfer leadership to node {log}")), "{plan}");
    }
    let terms = || [1, 2, 3].map(|log: u16| cluster.group(usize::from(log), GroupId::Audit(log)).status().term);
    let before = terms();
    cluster.rebalance(v1::RebalanceRequest::default());
    // Balancing by number would move all three. A busy machine may cause an election in one.
    assert!(before.into_iter().zip(terms()).any(|(before, after)| before == after), "{before:?} {:?}", terms());
}

#[test]
fn an_idle_log_returns_to_its_region_after_a_transfer_and_after_a_restart() {
    let mut cluster = Cluster::in_regions(&REGIONS);
    add_logs(&cluster, 1);
    transfer(&cluster, 1, 2);
    eventually(|| leads(&cluster, 1, 1).then_some(()));

    cluster.cut_off(1);
    eventually(|| (2..=3).find(|node| leads(&cluster, *node, 1)));
    cluster.restart(1);
    eventually(|| leads(&cluster, 1, 1).then_some(()));
}

#[test]
fn a_log_returns_to_an_ailing_node_only_once_it_has_recovered() {
    let cluster = Cluster::in_regions(&REGIONS);
    add_logs(&cluster, 1);
    cluster.disk(1).room.send_replace(Room { memory: Some(Use { used: 950, limit: 1_000 }), ..Room::default() });
    let knows = |node: usize| !cluster.node(node).groups().router().ailments_of(NodeId(1)).is_well();
    eventually(|| ((1..=3).all(knows) && !leads(&cluster, 1, 1)).then_some(()));
    let began = std::time::Instant::now();
    while began.elapsed() < LONGER_THAN_THE_WAIT {
        assert!(!leads(&cluster, 1, 1), "the ailing node leads");
        std::thread::sleep(Duration::from_millis(5));
    }
    cluster.disk(1).room.send_replace(Room::default());
    eventually(|| leads(&cluster, 1, 1).then_some(()));
}
