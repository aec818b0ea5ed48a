//! The problems that follow from what nodes report of themselves.

use std::collections::BTreeMap;

use super::problems::named;
use super::{NodeCondition, NodeReport, NodeState, Observed, ObservedNode, Problem, State};
use crate::base::ids::NodeId;
use crate::cluster::ailment::Ailment;

/// `is_serving` is false if a group lacks a quorum or a leader, which already explains why nodes are not ready.
pub(super) fn find(observed: &Observed, is_serving: bool) -> Vec<Problem> {
    let up = || observed.nodes.iter().filter(|(_, node)| node.state == NodeState::Up);
    let mut nodes = BTreeMap::<NodeCondition, Vec<NodeId>>::new();
    for (id, node) in up() {
        for condition in of_node(node, is_serving) {
            nodes.entry(condition).or_default().push(*id);
        }
    }
    let stops_lanes = |report: &NodeReport| !report.is_ready || report.self_test.has_failed;
    if is_serving && up().next().is_some() && up().all(|(_, node)| node.report.as_ref().is_some_and(stops_lanes)) {
        let text = "No node can clear a traveller";
        let stopped = condition(State::Unavailable, "lanes-stopped", text, "Fix the other problems of these nodes");
        nodes.insert(stopped, up().map(|(id, _)| *id).collect());
    }
    let problem = |(NodeCondition { severity, code, text, next_step }, nodes): (_, Vec<NodeId>)| {
        let text = format!("{text} (node{} {})", if nodes.len() == 1 { "" } else { "s" }, named(&nodes));
        Problem { severity, code: code.into(), groups: Vec::new(), nodes, text, next_step }
    };
    nodes.into_iter().map(problem).collect()
}

fn condition(severity: State, code: &str, text: &str, next_step: &str) -> NodeCondition {
    NodeCondition { severity, code: code.into(), text: text.into(), next_step: next_step.into() }
}

fn of_node(node: &ObservedNode, is_serving: bool) -> Vec<NodeCondition> {
    let mut all = Vec::from_iter(node.ailments.iter().map(of_ailment));
    match &node.report {
        Some(report) => {
            all.extend_from_slice(&report.conditions);
            if is_serving && !report.is_ready {
                let severity = if node.site.port.is_some() { State::Warning } else { State::Degraded };
                let step = "Wait if it has just started. Otherwise run `portcullis doctor`";
                all.push(condition(severity, "node-not-ready", "Running, but not ready to serve", step));
            }
        }
        None if node.owes_report => {
            let (text, step) = ("Running, but its condition is unknown", "Try again, then run `portcullis doctor`");
            all.push(condition(State::Warning, "node-unreported", text, step));
        }
        None => {}
    }
    all
}

fn of_ailment(ailment: Ailment) -> NodeCondition {
    let (text, next_step) = match ailment {
        Ailment::DiskFull => {
            ("Short of disk space", "Free space or enlarge the device. Delete no file in the data directory")
        }
        Ailment::DiskSlow => ("Slow disk", "Check the device, and what else uses it"),
        Ailment::Clock => ("Wrong clock", "Fix the node's time synchronisation"),
        Ailment::Memory => ("Short of memory", "Add memory, or restart the node with a lower --storage-memory"),
        Ailment::Descriptors => ("Near the limit of open files", "Raise the hard limit, and restart the node"),
    };
    condition(State::Degraded, ailment.code(), text, next_step)
}
