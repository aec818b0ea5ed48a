//! Partial placement: plans and stores a rebalance, and reports what each node holds.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use model::audit::event::Verdict;
use model::base::error::Invalid;
use model::base::ids::{GroupId, NodeId};
use model::cluster::layout::Layout;
use model::cluster::placement::{Applied, Plan};
use model::command::Command;
use model::command::place::Rebalance;
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::services::requests::Call;
use proto::v1 as message;
use raft::group::Step;

use crate::placement::{PlacementService, PlacementState, Proposal, REBALANCE, placement_reply};

/// The deadline for a node to report what it holds.
const PROBE: Duration = Duration::from_secs(1);

impl PlacementService {
    pub(super) async fn rebalance_cluster(
        &self,
        admitted: &Admitted,
        request: message::RebalanceRequest,
    ) -> Result<Released<message::PlacementResponse>, ApiError> {
        let message::RebalanceRequest { add, drain, require_issuer_record, documents_at, snapshot_mib, plan } = request;
        let names_settings = require_issuer_record.is_some() || documents_at.is_some() || snapshot_mib.is_some();
        let nodes = message::PlacementRequest { add, remove: drain, ..Default::default() };
        let proposal = self.proposed_placement(admitted, nodes, "drain").await?;
        let mut layout = proposal.survey.layout.as_deref().cloned().unwrap_or_default();
        layout.requires_issuer_record = require_issuer_record.unwrap_or(layout.requires_issuer_record);
        layout.snapshot_mib = snapshot_mib.unwrap_or(layout.snapshot_mib);
        if let Some(message::NodeIds { nodes }) = documents_at {
            layout.documents = nodes.into_iter().map(NodeId).collect();
            if let Some(node) = layout.documents.iter().find(|node| !proposal.survey.cluster.nodes.contains_key(node)) {
                return Err(Invalid::new("documents_at", format!("node {node} is not a member")).into());
            }
        }
        self.place_partially(REBALANCE, admitted, proposal, layout, names_settings, plan).await
    }

    /// Stores the placement and the layout in one command. A request that names only ports or settings moves no replica.
    pub(super) async fn place_partially(
        &self,
        call: Call,
        admitted: &Admitted,
        proposal: Proposal,
        layout: Layout,
        names_settings: bool,
        is_dry_run: bool,
    ) -> Result<Released<message::PlacementResponse>, ApiError> {
        let Proposal { mut survey, wish, removed, before, repair, names_voters, names_ports, concerns_cores } =
            proposal;
        let (mut former_ports, follows) = (layout.ports.clone(), before.as_ref().map(|before| before.id));
        let keeps_replicas_in_place =
            repair.is_some() && survey.layout.is_some() && !concerns_cores && (names_ports || names_settings);
        let takes_replicas =
            keeps_replicas_in_place && names_ports && model::base::known_bugs::injected("added-port-takes-replicas");
        if takes_replicas {
            let added = survey.cluster.nodes.iter_mut().filter(|(node, _)| !layout.ports.contains_key(node));
            added.for_each(|(_, found)| found.site.port = None);
        }
        let plan = match before.filter(|_| keeps_replicas_in_place && !takes_replicas) {
            Some(before) => Plan::of_ports(&survey.cluster, &before, &removed, layout),
            None => Plan::with_repair(&mut survey.cluster, &wish, &removed, layout, repair.as_ref())?,
        };
        former_ports.retain(|node, _| !plan.layout.ports.contains_key(node));
        let applied = Applied { id: admitted.request, placement: plan.placement.clone(), reached: false };
        survey.layout = Some(plan.layout.clone().into());
        if is_dry_run {
            self.operations.note(call, admitted, Verdict::Answered, None).await?;
            return Ok(placement_reply(PlacementState::Planned, &survey, Some(&applied)));
        }
        let store = async {
            // Add former port nodes to the directory first: a node that is neither a port nor in the directory counts
            // as removed.
            for (node, address) in former_ports {
                let directory = self.groups.get(GroupId::Directory)?;
                directory.change(&Step::AddLearner(node, address), admitted.left()?).await?;
            }
            let command = Command::Rebalance(Rebalance { id: admitted.request, follows, plan });
            self.store_placement(admitted, command, names_voters && repair.is_some()).await
        };
        self.operations.administer(call, admitted, store).await?;
        Ok(placement_reply(PlacementState::UnderWay, &survey, Some(&applied)))
    }

    pub(super) async fn node_shares(&self) -> Result<Released<message::SharesResponse>, ApiError> {
        if self.requests.is_joining() {
            let reason = "this node has not joined all groups yet; try another node".into();
            return Err(raft::error::GroupError::Unavailable { group: GroupId::Directory, reason }.into());
        }
        let (groups, router) = (&self.groups, self.groups.router());
        let (members, layout) = (groups.members()?, groups.layout()?);
        let replies = join_all(members.values().map(|address| router.describe(address, PROBE))).await;
        let (partial, layout) = (layout.is_some(), layout.unwrap_or_default());
        let holders: Vec<_> = groups.iter().map(|group| (group.id(), group.status().addresses)).collect();
        let mut nodes = Vec::new();
        for (node, reply) in members.into_keys().zip(replies) {
            let reply = reply.ok().filter(|reply| reply.node == node.0 && router.is_of_this_cluster(reply));
            let (reachable, reply) = (reply.is_some(), reply.unwrap_or_default());
            let held = holders.iter().filter(|(_, holders)| holders.contains_key(&node));
            let replicas: BTreeSet<GroupId> = held.map(|(group, _)| *group).collect();
            let mirrors = reply.mirrors.iter().copied().filter_map(GroupId::from_number);
            nodes.push(message::NodeShare {
                node: node.0,
                reachable,
                port: layout.ports.contains_key(&node),
                replicas: replicas.iter().map(GroupId::to_string).collect(),
                mirrors: mirrors.filter(|group| !replicas.contains(group)).map(|group| group.to_string()).collect(),
                replica_bytes: reply.replica_bytes,
                mirror_bytes: reply.mirror_bytes,
            });
        }
        Ok(Released::without_record_data(message::SharesResponse {
            partial,
            nodes,
            groups: holders.len().saturating_sub(1) as u32,
            require_issuer_record: layout.requires_issuer_record,
            documents_at: layout.documents.iter().map(|node| node.0).collect(),
            snapshot_mib: layout.snapshot_mib,
        }))
    }
}
