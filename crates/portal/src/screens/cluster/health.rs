//! Reduces a node's report to the problems that an operator should see first.

use serde::Serialize;
use serde_json::Value;

use crate::screens::accounts::input::{items, text};

#[derive(Default, Serialize)]
pub struct Health {
    /// What stops reads or writes.
    outages: Vec<String>,
    warnings: Vec<String>,
    /// Groups without a leader or a reachable majority.
    stalled: Vec<String>,
}

pub fn of(report: &Value) -> Health {
    let (status, islands, mut health) = (&report["status"], &report["islands"], Health::default());
    let nodes = items(&status["nodes"]);
    let is_up = |id: &&Value| nodes.iter().any(|node| node["node"] == **id && node["reachable"] == true);
    for group in items(&status["groups"]) {
        let voters = items(&group["voters"]);
        if !is_up(&&group["leader"]) || 2 * voters.iter().filter(is_up).count() <= voters.len() {
            health.stalled.push(text(&group["group"]).into());
        }
    }
    if !health.stalled.is_empty() {
        health.outages.push(format!("No reachable leader or majority: {}", health.stalled.join(", ")));
    }
    if status["ready"] != true {
        health.outages.push(format!("Node {} is not ready", status["node"]));
    }
    if islands["connected"] == false {
        health.outages.push(format!("Node {} is cut off from the cluster", islands["node"]));
    }
    for node in nodes {
        if node["reachable"] != true {
            health.warnings.push(format!("Node {} is unreachable", node["node"]));
        }
        let ailments = items(&node["ailments"]).iter();
        health.warnings.extend(ailments.map(|it| format!("Node {} reports a problem: {}", node["node"], text(it))));
    }
    let faults = [
        ("The node's certificate is invalid", &report["certificate_fault"]),
        ("The last backup failed", &report["backups"]["failure"]),
        ("The latest backup cannot be restored", &report["backups"]["warning"]),
        ("The status of islands is unknown", &islands["error"]["text"]),
        ("The nodes' versions are unknown", &report["upgrade"]["error"]["text"]),
    ];
    let present = faults.into_iter().filter(|(_, reason)| !text(reason).is_empty());
    health.warnings.extend(present.map(|(what, reason)| format!("{what}: {}", text(reason))));
    if let fault @ ("spools-forked" | "spools-full" | "copy-too-old") = text(&islands["spools"]) {
        health.warnings.push(format!("Node {} cannot serve offline: {fault}", islands["node"]));
    }
    health
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    #[test]
    fn a_lost_node_is_a_warning_and_a_lost_majority_an_outage() {
        let problems = |up: u8| {
            let nodes = [1, 2, 3].map(|node| json!({ "node": node, "reachable": node <= up }));
            let groups = json!([{ "group": "directory", "leader": 1, "voters": [1, 2, 3] }]);
            let health = super::of(&json!({ "status": { "ready": true, "nodes": nodes, "groups": groups } }));
            (health.outages.len(), health.warnings.len())
        };
        assert_eq!([3, 2, 1].map(problems), [(0, 0), (0, 1), (1, 2)]);
    }
}
