//! Lists the problems that an operator should see first: those of the node's verdict, then those of its own report.

use serde::Serialize;
use serde_json::Value;

use crate::screens::accounts::input::{items, text};

#[derive(Default, Serialize)]
pub struct Health {
    /// What stops reads or writes.
    outages: Vec<String>,
    warnings: Vec<String>,
    /// Groups without a leader or a quorum.
    stalled: Vec<String>,
}

pub fn of(report: &Value) -> Health {
    let (status, islands, mut health) = (&report["status"], &report["islands"], Health::default());
    for problem in items(&report["overview"]["problems"]) {
        let line = format!("{}. {}", text(&problem["text"]), text(&problem["next_step"]));
        if problem["severity"] == "unavailable" {
            health.outages.push(line);
            health.stalled.extend(items(&problem["groups"]).iter().map(|group| text(group).to_string()));
        } else {
            health.warnings.push(line);
        }
    }
    if status["ready"] != true {
        health.outages.push(format!("Node {} is not ready", status["node"]));
    }
    if islands["connected"] == false {
        health.outages.push(format!("Node {} is cut off from the cluster", islands["node"]));
    }
    for node in items(&status["nodes"]) {
        let ailments = items(&node["ailments"]).iter();
        health.warnings.extend(ailments.map(|it| format!("Node {} reports a problem: {}", node["node"], text(it))));
    }
    let faults = [
        ("The health of the groups is unknown", &report["overview"]["error"]["text"]),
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
    fn the_verdict_is_shown_with_its_next_steps_and_its_absence_is_a_warning() {
        let of = |overview| super::of(&json!({ "status": { "ready": true }, "overview": overview }));
        let problem = |severity| json!({ "severity": severity, "text": "A", "next_step": "B", "groups": [severity] });
        let health = of(json!({ "problems": [problem("unavailable"), problem("degraded"), problem("warning")] }));
        assert_eq!((health.outages, health.warnings.len()), (vec!["A. B".to_string()], 2));
        assert_eq!(health.stalled, ["unavailable"]);
        assert!(of(json!({ "problems": [] })).warnings.is_empty());
        assert_eq!(of(json!({ "error": { "text": "no such call" } })).warnings.len(), 1);
    }
}
