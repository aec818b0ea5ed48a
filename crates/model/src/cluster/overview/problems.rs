//! The problems of a cluster, each with the operator's next step.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt::Display;

use super::{BACKUP_OLD_MS, Backup, GroupOverview, NodeState, Observed, ObservedNode, Overview, RepairState};
use crate::base::ids::{GroupId, NodeId};
use crate::records::source::limit::Trouble;

/// A sentence names at most this many groups or nodes.
const NAMED_MAX: usize = 8;

/// The code of the first problem that a node from before a restore reports.
pub const CLUSTER_RESTORED: &str = "cluster-restored";

crate::coded! {
    /// How a cluster is doing, from best to worst.
    pub enum State {
        1 "healthy" => Healthy,
        /// Nothing in the core has failed, but something needs attention.
        2 "warning" => Warning,
        /// It serves, with fewer replicas or backups than it should have, or with a node that is unwell.
        3 "degraded" => Degraded,
        /// A group does not serve, or no node can clear a traveller.
        4 "unavailable" => Unavailable,
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    pub severity: State,
    /// Stable, for scripts.
    pub code: Cow<'static, str>,
    pub groups: Vec<GroupId>,
    pub nodes: Vec<NodeId>,
    pub text: String,
    pub next_step: String,
}

impl Problem {
    /// A problem of these groups, if there are any.
    fn of_groups(severity: State, code: &'static str, groups: Vec<GroupId>, what: &str, step: &str) -> Option<Self> {
        let (text, next_step) = (format!("{what}: {}", named(&groups)), step.to_string());
        (!groups.is_empty()).then_some(Self { severity, code: code.into(), groups, nodes: Vec::new(), text, next_step })
    }

    /// A problem of these nodes, if there are any.
    fn of_nodes(severity: State, code: &'static str, nodes: Vec<NodeId>, what: &str, step: &str) -> Option<Self> {
        let (text, next_step) = (format!("{what}: {}", named(&nodes)), step.to_string());
        (!nodes.is_empty()).then_some(Self { severity, code: code.into(), groups: Vec::new(), nodes, text, next_step })
    }
}

pub(super) fn named(items: &[impl Display]) -> String {
    let names = Vec::from_iter(items.iter().take(NAMED_MAX).map(ToString::to_string)).join(", ");
    match items.len().saturating_sub(NAMED_MAX) {
        0 => names,
        more => format!("{names} and {more} more"),
    }
}

pub(super) fn find(observed: &Observed, overview: &Overview) -> Vec<Problem> {
    // After a restore, report only the restore itself and the take-back, in which this node sends the new cluster the
    // lookouts that the restore lost. Any other problem would concern the old cluster, which must not be started again.
    if let Some(node) = observed.restored_to {
        let take_back =
            super::conditions::find(observed, false).into_iter().filter(|it| it.code.starts_with("take-back-"));
        return std::iter::once(restored(node)).chain(take_back).collect();
    }
    let all = replication(observed, overview).into_iter().chain(nodes(observed, overview));
    let all = all.chain(backups(observed, overview));
    let mut problems: Vec<Problem> = all.flatten().chain(paused_repair(observed)).chain(trust(observed)).collect();
    problems.extend(Trouble::ALL.into_iter().filter_map(|trouble| sources(observed, trouble)));
    let parts = overview.parts.iter();
    problems.extend(parts.filter_map(|(kind, part)| super::parts::problem(*kind, part, overview.tolerates())));
    let is_serving = problems.iter().all(|problem| problem.severity < State::Unavailable);
    problems.extend(super::conditions::find(observed, is_serving));
    problems.sort_by_key(|problem| Reverse(problem.severity));
    problems
}

fn restored(node: NodeId) -> Problem {
    Problem {
        severity: State::Unavailable,
        code: CLUSTER_RESTORED.into(),
        groups: Vec::new(),
        nodes: vec![node],
        text: format!("The cluster was restored. This node uploads to node {node} and receives no new lookouts"),
        next_step: "Move its lanes to the restored cluster, then replace this node (runbook \
                    PortcullisIslandSuperseded). Do not start the old core nodes"
            .to_string(),
    }
}

/// What to do if these groups never regain their quorum.
fn recovery(observed: &Observed, lost: &[GroupId]) -> String {
    // `backup recover-group` needs the same feature level as repair.
    let is_recoverable = observed.repair != RepairState::Off && lost.iter().all(|group| group.is_records());
    let plan = |group: &dyn Display| format!("`portcullis backup recover-group plan {group} --reason TEXT --out FILE`");
    match lost {
        [group] if is_recoverable => format!("run {}", plan(group)),
        _ if is_recoverable => format!("run {} for each group", plan(&"GROUP")),
        _ => "restore the cluster (`portcullis-node restore --help`). Never start them after a restore".to_string(),
    }
}

fn paused_repair(observed: &Observed) -> Option<Problem> {
    (observed.repair == RepairState::Paused).then(|| Problem {
        severity: State::Warning,
        code: "repair-paused".into(),
        groups: Vec::new(),
        nodes: Vec::new(),
        text: "Automatic repair is paused".to_string(),
        next_step: "Run `portcullis cluster placement repair resume` when the maintenance is over".to_string(),
    })
}

fn trust(observed: &Observed) -> Option<Problem> {
    let (code, text, next_step) = if observed.is_trust_unreadable {
        let text = "This node cannot read the trust store, so it calls no chip valid".to_string();
        ("trust-unreadable", text, "Read its log (runbook PortcullisTrustStoreUnreadable)")
    } else if observed.stale_revocations.is_empty() {
        return None;
    } else {
        let text = format!("Stale revocation lists, so chips are undetermined: {}", named(&observed.stale_revocations));
        ("revocation-list-stale", text, "Import the current lists with `portcullis document trust import FILE`")
    };
    let (groups, nodes) = (Vec::new(), Vec::new());
    Some(Problem { severity: State::Warning, code: code.into(), groups, nodes, text, next_step: next_step.to_string() })
}

fn sources(observed: &Observed, trouble: Trouble) -> Option<Problem> {
    let names = Vec::from_iter(observed.sources.iter().filter(|(it, _)| *it == trouble).map(|(_, name)| name));
    let (what, step) = match trouble {
        Trouble::Held => (
            "Sources whose removals and weakenings are held",
            "Check the file, then run `portcullis source approve NAME` or `reject`",
        ),
        Trouble::Failed => ("Sources whose last refresh failed", "Run `portcullis source` for the reason"),
        Trouble::Stale => ("Stale sources", "Run `portcullis source refresh`, or import them again"),
    };
    (!names.is_empty()).then(|| Problem {
        severity: State::Warning,
        code: format!("source-{}", trouble.code()).into(),
        groups: Vec::new(),
        nodes: Vec::new(),
        text: format!("{what}: {}", named(&names)),
        next_step: step.to_string(),
    })
}

fn replication(observed: &Observed, overview: &Overview) -> [Option<Problem>; 4] {
    let replacement = match observed.repair {
        RepairState::Off => "replace them",
        RepairState::On => "wait for automatic repair (`portcullis cluster placement repair status`)",
        RepairState::Paused => "resume automatic repair",
    };
    let has_quorum = |group: &GroupOverview| group.tolerates().is_some();
    let without_quorum = overview.groups.values().filter(|group| !has_quorum(group));
    let absent: BTreeSet<NodeId> = without_quorum.flat_map(|group| &group.voters - &group.working).collect();
    let absent = Vec::from_iter(absent);
    let lost = overview.groups_where(|group| !has_quorum(group));
    let restart = format!(
        "Start or reconnect the missing voters ({}). If they are lost for good, {}",
        named(&absent),
        recovery(observed, &lost)
    );
    [
        Problem::of_groups(State::Unavailable, "no-quorum", lost, "No quorum", &restart)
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

fn nodes(observed: &Observed, overview: &Overview) -> [Option<Problem>; 4] {
    let votes = |id: &NodeId| observed.groups.values().any(|group| group.voters.contains(id));
    let is_core = |id: &NodeId, node: &ObservedNode| node.site.port.is_none() || votes(id);
    let nodes_in = |state: NodeState, core: Option<bool>| {
        let nodes = observed.nodes.iter().filter(|(_, node)| node.state == state);
        Vec::from_iter(nodes.filter(|(id, node)| core.is_none_or(|core| core == is_core(id, node))).map(|(id, _)| *id))
    };
    let then = match overview.tolerates() {
        None => "Remove none until every group has a quorum",
        Some(_) => "If one is lost for good, add a replacement, then run `portcullis node drain NODE`",
    };
    [
        Problem::of_nodes(
            State::Degraded,
            "node-down",
            nodes_in(NodeState::Down, Some(true)),
            "Core nodes down",
            &format!("Start each node and read its log. {then}"),
        ),
        Problem::of_nodes(
            State::Degraded,
            "node-damaged",
            nodes_in(NodeState::Damaged, None),
            "Nodes with a damaged or outdated data directory",
            "Check the disk, then run `portcullis cluster readmit NODE`",
        ),
        Problem::of_nodes(
            State::Degraded,
            "node-unconfirmed",
            nodes_in(NodeState::Unconfirmed, Some(true)),
            "Nodes that do not vote until their data directory is confirmed",
            "Wait if they have just started. Otherwise start the directory's other voters",
        ),
        Problem::of_nodes(
            State::Warning,
            "port-down",
            nodes_in(NodeState::Down, Some(false)),
            "Port nodes out of reach",
            "Check their links. At the port, `portcullis cluster island status` shows whether it serves offline. \
             Keep the spool devices of a failed node: they hold the only copy of what it recorded offline",
        ),
    ]
}

fn backups(observed: &Observed, overview: &Overview) -> Vec<Option<Problem>> {
    if observed.nodes.values().all(|node| node.backups.is_none()) {
        // The nodes that do not answer may keep backups.
        if observed.groups.values().all(|group| observed.is_silent(group)) {
            return Vec::new();
        }
        return vec![Some(Problem {
            severity: State::Warning,
            code: "no-backups".into(),
            groups: Vec::new(),
            nodes: Vec::new(),
            text: "No running node keeps backups".to_string(),
            next_step: "Start the core nodes with --backup-dir".to_string(),
        })];
    }
    let mut unknown = overview.groups_where(|group| group.backup == Backup::Unknown);
    // A group none of whose voters answers is already reported as having no quorum.
    unknown.retain(|id| observed.groups.get(id).is_some_and(|group| !observed.is_silent(group)));
    vec![
        observed.lacks_signers.then(|| Problem {
            severity: State::Warning,
            code: "no-signers".into(),
            groups: Vec::new(),
            nodes: Vec::new(),
            text: "No two users could approve a restore".to_string(),
            next_step: "Run `portcullis backup status` for the reason".to_string(),
        }),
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
            unknown,
            "Backups of unknown age",
            "Run `portcullis backup status`. Nodes tell each other the age from feature level 13",
        ),
    ]
}
