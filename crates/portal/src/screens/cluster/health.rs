//! Lists the problems that an operator should see first: those of the node's verdict, then those of its own report.

use serde::Serialize;
use serde_json::Value;

use crate::screens::accounts::input::{items, text};

const DOCTOR: &str = "Run `portcullis doctor`";
const BACKUP_STATUS: &str = "Run `portcullis backup status`";

#[derive(Debug, Serialize)]
struct Problem {
    text: String,
    next_step: String,
}

#[derive(Default, Serialize)]
pub struct Health {
    /// What stops reads or writes.
    outages: Vec<Problem>,
    warnings: Vec<Problem>,
    /// Whether one failure would stop the service, or lose data for good.
    is_at_risk: bool,
    /// Groups without a leader or a quorum.
    stalled: Vec<String>,
}

fn problem(text: impl Into<String>, next_step: &str) -> Problem {
    Problem { text: text.into(), next_step: next_step.into() }
}

pub fn of(report: &Value) -> Health {
    let (status, islands, overview) = (&report["status"], &report["islands"], &report["overview"]);
    let is_at_risk = overview["failures_tolerated"] == 0 || !items(&overview["backup"]["missing"]).is_empty();
    let mut health = Health { is_at_risk, ..Health::default() };
    for found in items(&overview["problems"]) {
        let line = problem(text(&found["text"]), text(&found["next_step"]));
        if found["severity"] == "unavailable" {
            health.outages.push(line);
            health.stalled.extend(items(&found["groups"]).iter().map(|group| text(group).to_string()));
        } else {
            health.warnings.push(line);
        }
    }
    if status["ready"] != true {
        health.outages.push(problem(format!("Node {} is not ready", status["node"]), DOCTOR));
    }
    if islands["connected"] == false {
        let cut_off = format!("Node {} is cut off from the cluster", islands["node"]);
        health.outages.push(problem(cut_off, "Check its network link"));
    }
    let faults = [
        ("The health of the groups is unknown", &overview["error"]["text"], DOCTOR),
        ("The node's certificate is invalid", &report["certificate_fault"], "Renew it"),
        ("The last backup failed", &report["backups"]["failure"], BACKUP_STATUS),
        ("The latest backup cannot be restored", &report["backups"]["warning"], BACKUP_STATUS),
        ("The status of offline ports is unknown", &islands["error"]["text"], DOCTOR),
        ("The nodes' versions are unknown", &report["upgrade"]["error"]["text"], DOCTOR),
    ];
    let present = faults.into_iter().filter(|(_, reason, _)| !text(reason).is_empty());
    health.warnings.extend(present.map(|(what, reason, step)| problem(format!("{what}: {}", text(reason)), step)));
    if let code @ ("spools-forked" | "spools-full" | "copy-too-old") = text(&islands["spools"]) {
        let fault = format!("Node {} cannot serve offline: {}", islands["node"], offline_obstacle(code));
        health.warnings.push(problem(fault, "Run `portcullis island status`"));
    }
    health
}

/// Why a node cannot serve offline; empty if it can.
pub fn offline_obstacle(code: &str) -> &'static str {
    match code {
        "ready" => "",
        "no-spool" => "it has no local store for audit events",
        "one-spool" => "it has only one of its two local stores for audit events",
        "spools-forked" => "its two local stores of audit events disagree",
        "spools-full" => "its local stores for audit events are full",
        "removed" => "it was removed from the cluster",
        "copy-too-old" => "its copy of the data is too old",
        _ => "it is not ready",
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    fn health(overview: Value) -> super::Health {
        super::of(&json!({ "status": { "ready": true }, "overview": overview }))
    }

    #[test]
    fn the_verdict_is_shown_with_its_next_steps_and_its_absence_is_a_warning() {
        let problem = |severity| json!({ "severity": severity, "text": "A", "next_step": "B", "groups": [severity] });
        let found = health(json!({ "problems": [problem("unavailable"), problem("degraded"), problem("warning")] }));
        assert_eq!(json!(found.outages), json!([{ "text": "A", "next_step": "B" }]));
        assert_eq!(found.warnings.len(), 2);
        assert_eq!(found.stalled, ["unavailable"]);
        assert!(health(json!({ "problems": [] })).warnings.is_empty());
        assert_eq!(health(json!({ "error": { "text": "no such call" } })).warnings.len(), 1);
    }

    #[test]
    fn a_cluster_without_a_spare_node_or_a_backup_is_at_risk() {
        let is_at_risk = |tolerated: i32, missing: Value| {
            health(json!({ "failures_tolerated": tolerated, "backup": { "missing": missing } })).is_at_risk
        };
        assert!(is_at_risk(0, json!([])) && is_at_risk(1, json!(["directory"])));
        assert!(!is_at_risk(1, json!([])));
    }
}
