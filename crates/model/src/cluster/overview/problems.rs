//! The problems of a cluster, each with the operator's next step.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt::Display;

use super::{BACKUP_OLD_MS, Backup, GroupOverview, NodeState, Observed, ObservedNode, Overview, RepairState};
use crate::base::ids::{GroupId, NodeId};

/// A sentence names at most this many groups or nodes.
const NAMED_MAX: usize = 8;

crate::coded! {
    /// How a cluster is doing, from best to worst.
    pub enum State {
        1 "healthy" => Healthy,
        /// Nothing in the core has failed, but something needs attention.
        2 "warning" => Warning,
        /// It serves, with fewer replicas or backups than it should have.
        3 "degraded" => Degraded,
        /// A group does not serve.
        4 "unavailable" => Unavailable,
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    pub severity: State,
    /// Stable, for scripts.
    pub code: &'static str,
    pub groups: Vec<GroupId>,
    pub nodes: Vec<NodeId>,
    pub text: String,
    pub next_step: String,
}

impl Problem {
    /// A problem of these groups, if there are any.
    fn of_groups(severity: State, code: &'static str, groups: Vec<GroupId>, what: &str, step: &str) -> Option<Self> {
        let (text, next_step) = (format!("{what}: {}", named(&groups)), step.to_string());
        (!groups.is_empty()).then_some(Self { severity, code, groups, nodes: Vec::new(), text, next_step })
    }

    /// A problem of these nodes, if there are any.
    fn of_nodes(severity: State, code: &'static str, nodes: Vec<NodeId>, what: &str, step: &str) -> Option<Self> {
        let (text, next_step) = (format!("{what}: {}", named(&nodes)), step.to_string());
        (!nodes.is_empty()).then_some(Self { severity, code, groups: Vec::new(), nodes, text, next_step })
    }
}

fn named(items: &[impl Display]) -> String {
    let names = Vec::from_iter(items.iter().take(NAMED_MAX).map(ToString::to_string)).join(", ");
    match items.len().saturating_sub(NAMED_MAX) {
        0 => names,
        more => format!("{names} and {more} more"),
    }
}

pub(super) fn find(observed: &Observed, overview: &Overview) -> Vec<Problem> {
    let all = replication(observed, overview).into_iter().chain(nodes(observed)).chain(backups(observed, overview));
    let mut problems: Vec<Problem> = all.flatten().chain(paused_repair(observed)).collect();
    problems.sort_by_key(|problem| Reverse(problem.severity));
    problems
}

fn paused_repair(observed: &Observed) -> Option<Problem> {
    (observed.repair == RepairState::Paused).then(|| Problem {
        severity: State::Warning,
        code: "repair-paused",
        groups: Vec::new(),
        nodes: Vec::new(),
        text: "Automatic repair is paused".to_string(),
        next_step: "Run `portcullis placement repair resume` when the maintenance is over".to_string(),
    })
}

fn replication(observed: &Observed, overview: &Overview) -> [Option<Problem>; 4] {
    let replacement = match observed.repair {
        RepairState::Off => "replace them",
        RepairState::On => "wait for automatic repair (`portcullis placement repair status`)",
        RepairState::Paused => "resume automatic repair",
    };
    let has_quorum = |group: &GroupOverview| group.tolerates().is_some();
    let without_quorum = overview.groups.values().filter(|group| !has_quorum(group));
    let absent: BTreeSet<NodeId> = without_quorum.flat_map(|group| &group.voters - &group.working).collect();
    let absent = Vec::from_iter(absent);
    let restart = format!(
        "Start or reconnect the missing voters ({}). If their data is lost, follow the runbook PortcullisNoLeader",
        named(&absent)
    );
    [
        Problem::of_groups(
            State::Unavailable,
            "no-quorum",
            overview.groups_where(|group| !has_quorum(group)),
            "No quorum",
            &restart,
        )
        .map(|problem| Problem { nodes: absent, ..problem }),
        Problem::of_groups(
            State::Unavailable,
            "no-leader",
            overview.groups_where(|group| has_quorum(group) && group.leader.is_none()),
            "No leader",
            "Wait a few seconds for the election. If this lasts, run `portcullis doctor`",
        ),
        Problem::of_groups(
            State::Degraded,
            "under-replicated",
            overview.groups_where(|group| has_quorum(group) && group.missing() > 0),
            "Under-replicated",
            &format!("Stop no other node. Bring the missing voters back, or {replacement}"),
        ),
        Problem::of_groups(
            State::Warning,
            "too-few-voters",
            overview.groups_where(|group| group.missing() == 0 && group.tolerates() == Some(0)),
            "Too few voters to survive a failure",
            "Add nodes until every group has three voters",
        ),
    ]
}

fn nodes(observed: &Observed) -> [Option<Problem>; 4] {
    let votes = |id: &NodeId| observed.groups.values().any(|group| group.voters.contains(id));
    let is_core = |id: &NodeId, node: &ObservedNode| node.site.port.is_none() || votes(id);
    let such = |state: NodeState, core: Option<bool>| {
        let nodes = observed.nodes.iter().filter(|(_, node)| node.state == state);
        Vec::from_iter(nodes.filter(|(id, node)| core.is_none_or(|core| core == is_core(id, node))).map(|(id, _)| *id))
    };
    let replace = match observed.is_sharded {
        true => "portcullis cluster rebalance --drain NODE",
        false => "portcullis placement replace NODE --with ADDRESS",
    };
    [
        Problem::of_nodes(
            State::Degraded,
            "node-down",
            such(NodeState::Down, Some(true)),
            "Core nodes down",
            &format!("Start each node and read its log. If one is lost for good, run `{replace}`"),
        ),
        Problem::of_nodes(
            State::Degraded,
            "node-damaged",
            such(NodeState::Damaged, None),
            "Nodes with a damaged or outdated data directory",
            "Check the disk, then run `portcullis cluster readmit NODE`",
        ),
        Problem::of_nodes(
            State::Degraded,
            "node-unconfirmed",
            such(NodeState::Unconfirmed, Some(true)),
            "Nodes that do not vote until their data directory is confirmed",
            "Wait if they have just started. Otherwise start the directory's other voters",
        ),
        Problem::of_nodes(
            State::Warning,
            "port-down",
            such(NodeState::Down, Some(false)),
            "Port nodes out of reach",
            "Check their links. At the port, `portcullis island status` shows whether it serves offline",
        ),
    ]
}

fn backups(observed: &Observed, overview: &Overview) -> Vec<Option<Problem>> {
    if observed.nodes.values().all(|node| node.backups.is_none()) {
        return vec![Some(Problem {
            severity: State::Warning,
            code: "no-backups",
            groups: Vec::new(),
            nodes: Vec::new(),
            text: "No running node keeps backups".to_string(),
            next_step: "Start the core nodes with --backup-dir".to_string(),
        })];
    }
    vec![
        Problem::of_groups(
            State::Degraded,
            "backup-missing",
            overview.groups_where(|group| group.backup == Backup::Missing),
            "No backup on a running node",
            "Give a node with a replica --backup-dir, then run `portcullis backup now`",
        ),
        Problem::of_groups(
            State::Degraded,
            "backup-old",
            overview.groups_where(|group| matches!(group.backup, Backup::Age(ms) if ms >= BACKUP_OLD_MS)),
            &format!("No backup from the last {} minutes", BACKUP_OLD_MS / 60_000),
            "Run `portcullis backup status` for each node's last failure",
        ),
        Problem::of_groups(
            State::Warning,
            "backup-unknown",
            overview.groups_where(|group| group.backup == Backup::Unknown),
            "Backups of unknown age",
            "Run `portcullis backup status`. Nodes tell each other the age from feature level 13",
        ),
    ]
}
