//! The state of a cluster, as reported by one node.

use std::fmt::Write;

use cli_base::text::optional;
use client::v1;
use serde::Serialize;

/// A cluster as one node sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Status {
    pub cluster_id: String,
    /// Set if the cluster was restored from backups.
    pub epoch: Option<String>,
    /// The node that reported this status.
    pub node: u64,
    pub version: String,
    pub ready: bool,
    pub groups: Vec<Group>,
    pub nodes: Vec<Node>,
}

/// A group as this node sees it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Group {
    pub group: String,
    pub role: String,
    pub leader: Option<u64>,
    pub term: u64,
    pub last_log: u64,
    pub committed: u64,
    pub applied: u64,
    pub snapshot: u64,
    pub purged: u64,
    pub indexed: u64,
    pub voters: Vec<u64>,
    pub learners: Vec<u64>,
    pub lag: Vec<Lag>,
}

/// Another node's replication progress, as the leader knows it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Lag {
    pub node: u64,
    pub matched: u64,
}

/// A node and whether it can be reached.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Node {
    pub node: u64,
    pub address: String,
    pub reachable: bool,
    /// The node's health conditions.
    pub ailments: Vec<String>,
}

impl From<v1::StatusResponse> for Status {
    fn from(message: v1::StatusResponse) -> Self {
        let v1::StatusResponse { cluster_id, node, version, groups, nodes, ready, epoch } = message;
        let nodes = nodes
            .into_iter()
            .map(|v1::NodeStatus { node, address, reachable, ailments }| Node { node, address, reachable, ailments })
            .collect();
        Self {
            cluster_id,
            epoch: optional(epoch),
            node,
            version,
            ready,
            groups: groups.into_iter().map(Group::from).collect(),
            nodes,
        }
    }
}

impl From<v1::GroupStatus> for Group {
    fn from(message: v1::GroupStatus) -> Self {
        let v1::GroupStatus {
            group,
            role,
            leader,
            term,
            last_log,
            committed,
            applied,
            snapshot,
            purged,
            voters,
            learners,
            indexed,
            lag,
        } = message;
        Self {
            group,
            role,
            leader: (leader != 0).then_some(leader),
            term,
            last_log,
            committed,
            applied,
            snapshot,
            purged,
            indexed,
            voters,
            learners,
            lag: lag.into_iter().map(|v1::Lag { node, matched }| Lag { node, matched }).collect(),
        }
    }
}

/// Formats node ids for a table cell.
pub(super) fn list(ids: &[u64]) -> String {
    if ids.is_empty() { "-".to_string() } else { ids.iter().map(u64::to_string).collect::<Vec<_>>().join(",") }
}

impl Status {
    /// A table of groups, a table of nodes, and the reporting node.
    pub fn to_text(&self) -> String {
        let ready = if self.ready { "ready" } else { "not ready" };
        let mut text =
            format!("Cluster {}, as node {} ({}) sees it: {ready}\n\n", self.cluster_id, self.node, self.version);
        let header = [
            "group",
            "role here",
            "leader",
            "term",
            "committed",
            "applied",
            "indexed",
            "snapshot",
            "voters",
            "learners",
        ];
        let groups = self.groups.iter().map(|group| {
            let leader = group.leader.map_or("none".to_string(), |leader| leader.to_string());
            let indexed = if group.group.starts_with("records-") { group.indexed.to_string() } else { "-".to_string() };
            vec![
                group.group.clone(),
                group.role.clone(),
                leader,
                group.term.to_string(),
                group.committed.to_string(),
                group.applied.to_string(),
                indexed,
                group.snapshot.to_string(),
                list(&group.voters),
                list(&group.learners),
            ]
        });
        text.push_str(&super::columns(&header, groups));
        text.push('\n');
        let nodes = self.nodes.iter().map(|node| {
            let reachable = if node.reachable { "reachable" } else { "NOT REACHABLE" };
            let ailments: String =
                node.ailments.iter().map(|ailment| format!(", {}", ailment.to_uppercase())).collect();
            vec![format!("node {}", node.node), node.address.clone(), format!("{reachable}{ailments}")]
        });
        text.push_str(&super::columns(&[], nodes));
        if let Some(epoch) = &self.epoch {
            let _ = writeln!(text, "\nIt was restored from backups; its epoch is {epoch}.");
        }
        text
    }
}

/// The voters and learners of each group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Membership {
    pub groups: Vec<Members>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<Node>,
}

/// The members of a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Members {
    pub group: String,
    pub voters: Vec<u64>,
    pub learners: Vec<u64>,
}

impl From<v1::MembershipResponse> for Membership {
    fn from(message: v1::MembershipResponse) -> Self {
        let groups = message.groups.into_iter();
        let groups = groups.map(|v1::GroupMembers { group, voters, learners }| Members { group, voters, learners });
        Self { groups: groups.collect(), nodes: Vec::new() }
    }
}

impl From<Status> for Membership {
    fn from(status: Status) -> Self {
        let groups = status.groups.into_iter();
        let groups = groups.map(|Group { group, voters, learners, .. }| Members { group, voters, learners });
        Self { groups: groups.collect(), nodes: status.nodes }
    }
}

impl Membership {
    /// A line for each group and each node.
    pub fn to_text(&self) -> String {
        let groups = self
            .groups
            .iter()
            .map(|members| vec![members.group.clone(), list(&members.voters), list(&members.learners)]);
        let nodes = self.nodes.iter().map(|node| {
            let reachable = if node.reachable { "reachable" } else { "NOT REACHABLE" };
            vec![format!("node {}", node.node), node.address.clone(), reachable.to_string()]
        });
        [super::columns(&["group", "voters", "learners"], groups), super::columns(&[], nodes)].concat()
    }
}
