//! The members of a cluster, and the nodes that are joining it.

use std::fmt::Write;

use cli_base::text::optional;
use client::v1;
use serde::Serialize;

use super::placement::{self, Placement};

#[derive(Debug, Serialize)]
pub(crate) struct Nodes {
    nodes: Vec<Node>,
    groups: Vec<String>,
    /// The state of the last placement.
    placement: String,
    authority: Option<String>,
    unused_tokens: u32,
}

#[derive(Debug, Serialize)]
struct Node {
    node: u64,
    address: String,
    /// `up`, `down` or `joining`.
    state: &'static str,
    /// `core` or `port`.
    kind: &'static str,
    region: Option<String>,
    zone: Option<String>,
    port: Option<String>,
    voter_in: Vec<String>,
    /// Why a joining node is not admitted.
    waits: Option<String>,
}

impl Nodes {
    pub(crate) fn new(placement: Placement, joins: v1::JoinsResponse) -> Self {
        let Placement { state, nodes: members, groups, .. } = placement;
        let kind = |port: &Option<String>| if port.is_some() { "port" } else { "core" };
        let mut nodes = Vec::new();
        for placement::Node { node, address, region, zone, port, alive } in members {
            let voter_in = groups.iter().filter(|it| it.voters.contains(&node)).map(|it| it.group.clone()).collect();
            let (state, kind, region) = (if alive { "up" } else { "down" }, kind(&port), optional(region));
            nodes.push(Node { node, address, state, kind, region, zone, port, voter_in, waits: None });
        }
        for v1::JoiningNode { node, address, site, waits, .. } in joins.nodes {
            let v1::JoinSite { region, zone, port } = site.unwrap_or_default();
            let [region, zone, port, waits] = [region, zone, port, waits].map(optional);
            // A joining node may already be listed as a member of some groups.
            nodes.retain(|it| it.node != node);
            let (state, kind) = ("joining", kind(&port));
            nodes.push(Node { node, address, state, kind, region, zone, port, voter_in: Vec::new(), waits });
        }
        nodes.sort_by_key(|it| it.node);
        Self {
            nodes,
            groups: groups.into_iter().map(|it| it.group).collect(),
            placement: state,
            authority: joins.authority.map(|it| it.address),
            unused_tokens: joins.unused_tokens,
        }
    }

    pub(crate) fn to_text(&self) -> String {
        let or_dash = |text: &Option<String>| text.clone().unwrap_or_else(|| "-".into());
        let rows = self.nodes.iter().map(|it| {
            let kind = it.port.as_ref().map_or("core".to_string(), |port| format!("port {port}"));
            let votes = format!("{} of {} groups", it.voter_in.len(), self.groups.len());
            vec![
                it.node.to_string(),
                it.address.clone(),
                it.state.into(),
                kind,
                or_dash(&it.region),
                or_dash(&it.zone),
                votes,
            ]
        });
        let mut text = super::columns(&["node", "address", "state", "kind", "region", "zone", "votes in"], rows);
        for (node, waits) in self.nodes.iter().filter_map(|it| Some((it.node, it.waits.as_ref()?))) {
            let _ = write!(text, "\nNode {node} is not admitted yet: {waits}");
        }
        if self.nodes.iter().filter(|it| it.port.is_none() && it.state != "joining").count() < 3 {
            text.push_str(
                "\nThe cluster survives the loss of a node only with three core nodes: `portcullis node add`.",
            );
        }
        if self.placement == "under-way" {
            text.push_str("\nVoters or replicas are changing: see `portcullis cluster placement status`.");
        }
        if self.authority.as_deref().is_some_and(|address| !crate::joining::accepts_connections(address)) {
            text.push_str("\nThe Kubernetes controller adds the nodes that the chart's value `nodes` lists.");
        } else if let Some(authority) = &self.authority {
            let _ = write!(text, "\nAuthority: {authority}. Unused tokens: {}.", self.unused_tokens);
        }
        text
    }
}
