//! Placement, as an operator plans, applies and watches it. The steps are taken by `node_core::cluster::placement`.

pub(crate) mod rebalance;
pub(crate) mod repair;
pub(crate) mod slots;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use model::access::function::Function;
use model::audit::event::{EventKind, Verdict};
use model::audit::groups::Added;
use model::base::error::Invalid;
use model::base::ids::{GroupId, NodeId};
use model::base::limits::AUDIT_GROUPS_MAX;
use model::cluster::feature::Feature;
use model::cluster::placement::repair::Repair;
use model::cluster::placement::{Applied, Cluster, Members, Next, Step, Wish, choose, holders_for};
use model::command::Command;
use model::command::place::PutPlacement;
use model::command::repair::Change;
use model::command::scale::AddAuditGroup;
use model::storage::tables::REPAIR;
use node_core::audit::Released;
use node_core::cluster::placement::Survey;
use node_core::gate::{Admitted, Need};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::audit_log::AuditService;
use node_core::services::requests::terms::AuditTerms;
use node_core::services::requests::{Call, Requests};
use node_core::services::shards::Shards;
use node_core::services::writing::operations::Operations;
use proto::v1 as message;
use raft::groups::Groups;

use crate::cluster::ClusterService;

const ADMINISTRATION: Need = Need::Function(Function::ClusterAdministration);

/// The maximum number of nodes that one placement adds, and that it removes.
const CHANGED_MAX: usize = 64;
/// How long the status waits for a group's leader before it answers without one.
const STATUS_WAIT: Duration = Duration::from_millis(300);

/// A validated request and the cluster's current state.
pub(crate) struct Proposal {
    pub survey: Survey,
    /// The requested number of voters and audit region.
    pub wish: Wish,
    pub removed: BTreeSet<NodeId>,
    /// The placement that was applied before.
    pub before: Option<Applied>,
    /// None below the feature level of repair.
    pub repair: Option<Repair>,
    /// Whether the request names a number of voters.
    pub names_voters: bool,
    /// Whether it names a port.
    pub names_ports: bool,
    /// Whether it names a core node, a number of voters or an audit region, so that replicas may have to move.
    pub concerns_cores: bool,
}

/// Serves the placement of replicas and slots.
#[derive(Clone)]
pub struct PlacementService {
    pub(crate) groups: Groups,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) operations: Arc<Operations>,
    pub(crate) audit: Arc<AuditService>,
    pub(crate) cluster: Arc<ClusterService>,
}

rpcs! { placement_server::Placement for PlacementService, |service, admitted, call, it| {
    plan as PLAN: Call { name: "placement_plan", kind: EventKind::Administration, need: ADMINISTRATION },
        audit (it.terms())
        => service.plan_placement(admitted, it).await;
    apply as APPLY: Call { name: "placement_apply", kind: EventKind::Administration, need: ADMINISTRATION },
        audit (it.terms())
        => service.apply_placement(admitted, it).await;
    add_audit_group as ADD_AUDIT_GROUP:
        Call { name: "placement_add_audit_group", kind: EventKind::Administration, need: ADMINISTRATION },
        audit ["group" = it.group.clone(), "region" = it.region.clone()]
        => service.add_audit_group(admitted, it).await;
    rebalance as REBALANCE:
        Call::new("placement_rebalance", EventKind::Administration, Function::ClusterAdministration),
        audit [
            "add" = it.add.join(", "),
            "drain" = it.drain.iter().map(u64::to_string).collect::<Vec<_>>().join(", "),
            "require_issuer_record" = it.require_issuer_record.map(|is| is.to_string()).unwrap_or_default(),
            "documents_at" = it.documents_at.as_ref().map(|at| format!("{:?}", at.nodes)).unwrap_or_default(),
            "snapshot_mib" = it.snapshot_mib.map(|rate| rate.to_string()).unwrap_or_default(),
        ]
        => service.rebalance_cluster(admitted, it).await;
    shares: Call { name: "placement_shares", kind: EventKind::Administration, need: Need::Status },
        audit []
        => service.node_shares().await;
    status: Call { name: "placement_status", kind: EventKind::Administration, need: Need::Status },
        audit []
        => service.placement_status().await;
} }

impl PlacementService {
    /// Validates a request and surveys the cluster. `remove_field` is the field name to use in errors about the nodes
    /// to remove.
    async fn proposed_placement(
        &self,
        admitted: &Admitted,
        request: message::PlacementRequest,
        remove_field: &str,
    ) -> Result<Proposal, ApiError> {
        let message::PlacementRequest { voters, audit_region, add, remove } = request;
        if add.len().max(remove.len()) > CHANGED_MAX {
            return Err(
                Invalid::new("add", format!("at most {CHANGED_MAX} nodes can be added or removed at a time")).into()
            );
        }
        let before = self.shards.directory(admitted, |state| state.placement()).await?;
        // A group that was just added must be placed too.
        let added = self.groups.get(GroupId::Directory)?.read(|state| state.added())?;
        let unknown = |group| raft::error::GroupError::Unavailable { group, reason: "it is being started here".into() };
        added.into_keys().try_for_each(|group| self.groups.get(group).map(drop).map_err(|_| unknown(group)))?;
        let last = before.as_ref().map(|before| before.placement.wish.clone()).unwrap_or_default();
        let (names_voters, names_region) = (voters != 0, audit_region.is_some());
        let wish = Wish {
            voters: if voters == 0 { last.voters } else { voters },
            audit_region: audit_region.map_or(last.audit_region, |region| Some(region).filter(|it| !it.is_empty())),
        };
        let mut new_nodes = Vec::new();
        for named in add {
            let (id, address) = named.split_once('=').unwrap_or(("", named.as_str()));
            let node = self.cluster.joining("add", address).await?;
            if !id.is_empty() && id.parse::<u64>() != Ok(node.0) {
                return Err(Invalid::new("add", format!("node {node} answers at `{address}`, not node {id}")).into());
            }
            new_nodes.push((node, address.to_string()));
        }
        let mut removed: BTreeSet<NodeId> = remove.into_iter().map(NodeId).collect();
        for node in &removed {
            self.cluster.require_known_node(remove_field, *node)?;
        }
        let named = Vec::from_iter(new_nodes.iter().map(|(node, _)| *node).chain(removed.iter().copied()));
        let open = before.clone().filter(|before| !before.reached).map(|before| before.placement);
        let survey = match open {
            // An unfinished rebalance continues: its drains, unless the node is added again, and its new nodes, if they
            // respond.
            Some(mut open) if self.groups.layout()?.is_some() => {
                open.removed.retain(|node| new_nodes.iter().all(|(added, _)| added != node));
                removed.extend(open.removed);
                open.members.extend(new_nodes);
                let nodes = Vec::from_iter(open.members);
                let mut survey = Survey::of(&self.groups, &nodes, admitted.left()?).await?;
                let members = self.groups.members()?;
                survey.cluster.nodes.retain(|node, found| found.alive || members.contains_key(node));
                survey
            }
            open => {
                let survey = Survey::of(&self.groups, &new_nodes, admitted.left()?).await?;
                // A node that has left some groups leaves the others too, because its id cannot be reused.
                let leaving = open.into_iter().flat_map(|open| open.removed);
                removed
                    .extend(leaving.filter(|node| !survey.cluster.groups.values().all(|members| members.has(*node))));
                survey
            }
        };
        let votes = |node: &NodeId| survey.cluster.groups.values().any(|members| members.voters.contains(node));
        let is_at_port = |node: &NodeId| survey.cluster.nodes.get(node).is_some_and(|found| found.site.port.is_some());
        let ports = named.iter().filter(|node| is_at_port(node) && !votes(node)).count();
        let (names_ports, concerns_cores) = (ports > 0, ports < named.len() || names_voters || names_region);
        let repair =
            self.repair_state()?.map(|it| Repair { has_chosen_voters: it.has_chosen_voters || names_voters, ..it });
        Ok(Proposal { survey, wish, removed, before, repair, names_voters, names_ports, concerns_cores })
    }

    /// None below the feature level of repair.
    fn repair_state(&self) -> Result<Option<Repair>, ApiError> {
        let directory = self.groups.get(GroupId::Directory)?;
        let repair = directory.read(|state| REPAIR.get(state.0, &()))?.unwrap_or_default();
        Ok(directory.machine().level().has(Feature::AutomaticRepair).then_some(repair))
    }

    /// Stores a placement. If the operator chose the number of voters (`is_chosen`), it then records that this number
    /// applies to the directory too.
    async fn store_placement(&self, admitted: &Admitted, command: Command, is_chosen: bool) -> Result<(), ApiError> {
        self.operations.order(admitted, command).await?;
        if is_chosen { self.operations.order(admitted, Change::ChooseVoters.into()).await } else { Ok(()) }
    }

    /// Plans or applies a placement, without switching between full and partial replication.
    async fn place_voters(
        &self,
        admitted: &Admitted,
        request: message::PlacementRequest,
        is_dry_run: bool,
    ) -> Result<Released<message::PlacementResponse>, ApiError> {
        let call = if is_dry_run { PLAN } else { APPLY };
        let proposal = self.proposed_placement(admitted, request, "remove").await?;
        if let Some(layout) = proposal.survey.layout.as_deref().cloned() {
            return self.place_partially(call, admitted, proposal, layout, false, is_dry_run).await;
        }
        let Proposal { survey, wish, removed, before, repair, names_voters, .. } = proposal;
        let (id, placement) = (admitted.request, choose(&survey.cluster, &wish, &removed)?);
        let planned = Applied { id, placement: placement.clone(), reached: false };
        if is_dry_run {
            self.operations.note(call, admitted, Verdict::Answered, None).await?;
            return Ok(placement_reply(PlacementState::Planned, &survey, Some(&planned)));
        }
        let command = Command::PutPlacement(PutPlacement { id, follows: before.map(|it| it.id), placement });
        let store = self.store_placement(admitted, command, names_voters && repair.is_some());
        self.operations.administer(call, admitted, store).await?;
        Ok(placement_reply(PlacementState::UnderWay, &survey, Some(&planned)))
    }

    async fn plan_placement(
        &self,
        admitted: &Admitted,
        request: message::PlacementRequest,
    ) -> Result<Released<message::PlacementResponse>, ApiError> {
        self.place_voters(admitted, request, true).await
    }

    async fn apply_placement(
        &self,
        admitted: &Admitted,
        request: message::PlacementRequest,
    ) -> Result<Released<message::PlacementResponse>, ApiError> {
        self.place_voters(admitted, request, false).await
    }

    async fn add_audit_group(
        &self,
        admitted: &Admitted,
        request: message::AddAuditGroupRequest,
    ) -> Result<Released<message::AddAuditGroupResponse>, ApiError> {
        let message::AddAuditGroupRequest { group, region, plan } = request;
        let Ok(id @ GroupId::Audit(number @ 1..AUDIT_GROUPS_MAX)) = group.parse() else {
            return Err(
                Invalid::new("group", format!("must be one of audit-1 to audit-{}", AUDIT_GROUPS_MAX - 1)).into()
            );
        };
        let (placed, mut known) =
            self.shards.directory(admitted, |state| Ok((state.placement()?, state.audit_groups()?))).await?;
        let survey = Survey::of(&self.groups, &[], STATUS_WAIT).await?;
        let cluster = &survey.cluster;
        let group = match known.0.remove(&number).filter(|existing| existing.region == region) {
            Some(existing) => existing,
            None => new_audit_group(&survey, id, region, placed.map(|applied| applied.placement.wish.voters))?,
        };
        let is_outside_region =
            |node: &&NodeId| cluster.nodes.get(*node).is_some_and(|found| found.site.region != group.region);
        let body = message::AddAuditGroupResponse {
            key: self.audit.log_key(id)?.verifier().to_string(),
            voters: group.founders.keys().map(|node| node.0).collect(),
            abroad: group.founders.keys().filter(is_outside_region).map(|node| node.0).collect(),
        };
        if plan {
            self.operations.note(ADD_AUDIT_GROUP, admitted, Verdict::Answered, None).await?;
        } else {
            let add = self.operations.order(admitted, Command::AddAuditGroup(AddAuditGroup { number, group }));
            self.operations.administer(ADD_AUDIT_GROUP, admitted, add).await?;
        }
        Ok(Released::without_record_data(body))
    }

    async fn placement_status(&self) -> Result<Released<message::PlacementResponse>, ApiError> {
        let directory = self.groups.get(GroupId::Directory)?;
        // Without a quorum, report this node's view.
        drop(directory.linearize(STATUS_WAIT).await);
        let applied = directory.read(|state| state.placement())?;
        let (state, survey) = match &applied {
            Some(open) if !open.reached => {
                (PlacementState::UnderWay, Survey::towards(&self.groups, open, STATUS_WAIT).await?)
            }
            Some(_) => (PlacementState::Reached, Survey::of(&self.groups, &[], STATUS_WAIT).await?),
            None => (PlacementState::Absent, Survey::of(&self.groups, &[], STATUS_WAIT).await?),
        };
        let dead = self.repair_state()?.and_then(|repair| repair.dead_voter(&survey.cluster));
        let Some((group, node)) = dead.filter(|_| state != PlacementState::UnderWay) else {
            return Ok(placement_reply(state, &survey, applied.as_ref()));
        };
        let waits = format!("{group}: node {node} is dead, and has not been replaced");
        let body = described(PlacementState::Degraded, &survey, applied.as_ref());
        Ok(Released::without_record_data(message::PlacementResponse { waits, ..body }))
    }
}

/// An audit group with the voters that a placement would give it: as many as the last placement had, or three if the
/// cluster has enough nodes.
fn new_audit_group(survey: &Survey, group: GroupId, region: String, voters: Option<u32>) -> Result<Added, Invalid> {
    let cluster = &survey.cluster;
    let mut nodes = cluster.nodes.clone();
    // A node that cannot reach the directory would not learn that it is an initial member.
    nodes.retain(|node, _| cluster.groups.get(&GroupId::Directory).is_some_and(|members| members.has(*node)));
    let regions: BTreeSet<&str> = nodes.values().filter(|it| it.alive).map(|it| it.site.region.as_str()).collect();
    if !regions.contains(region.as_str()) {
        let regions = Vec::from_iter(regions).join(", ");
        return Err(Invalid::new(
            "region",
            format!("no reachable member is in that region; available regions: {regions}"),
        ));
    }
    let wish = Wish { voters: voters.unwrap_or(if nodes.len() < 3 { 1 } else { 3 }), audit_region: None };
    if survey.layout.is_some() {
        let at_home = Cluster { homes: [(group, region.clone())].into(), ..cluster.clone() };
        return Ok(Added {
            region,
            founders: cluster.addresses(&holders_for(&at_home, &wish, group, BTreeSet::new())?),
        });
    }
    let alone =
        Cluster { nodes, groups: [(group, Members::default())].into(), homes: [(group, region.clone())].into() };
    let model::cluster::placement::Placement { mut members, voters, .. } = choose(&alone, &wish, &BTreeSet::new())?;
    members.retain(|node, _| voters.values().any(|voters| voters.contains(node)));
    Ok(Added { region, founders: members })
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum PlacementState {
    /// No placement has been applied.
    Absent,
    /// The result of a dry run.
    Planned,
    UnderWay,
    Reached,
    /// A voter is dead, and has not been replaced.
    Degraded,
}

impl PlacementState {
    fn code(self) -> &'static str {
        match self {
            Self::Absent => "none",
            Self::Planned => "planned",
            Self::UnderWay => "under-way",
            Self::Reached => "reached",
            Self::Degraded => "degraded",
        }
    }
}

fn placement_reply(
    state: PlacementState,
    survey: &Survey,
    applied: Option<&Applied>,
) -> Released<message::PlacementResponse> {
    Released::without_record_data(described(state, survey, applied))
}

fn described(state: PlacementState, survey: &Survey, applied: Option<&Applied>) -> message::PlacementResponse {
    let numbers = |nodes: &BTreeSet<NodeId>| nodes.iter().map(|node| node.0).collect::<Vec<_>>();
    let mut body = message::PlacementResponse { state: state.code().into(), ..Default::default() };
    for (node, found) in survey.cluster.nodes.clone() {
        let (address, alive, port) = (found.address, found.alive, found.site.port.unwrap_or_default());
        body.nodes.push(message::PlacedNode {
            node: node.0,
            address,
            region: found.site.region,
            zone: found.site.zone,
            port,
            alive,
        });
    }
    for (group, members) in &survey.cluster.groups {
        body.groups.push(message::PlacedGroup {
            group: group.to_string(),
            leader: members.leader.map_or(0, |leader| leader.0),
            voters: numbers(&members.voters),
            learners: numbers(&members.learners),
            wanted: applied.and_then(|it| it.placement.voters.get(&group.number())).map(numbers).unwrap_or_default(),
            region: survey.cluster.homes.get(group).cloned().unwrap_or_default(),
        });
    }
    if let Some(Applied { id, placement, .. }) = applied {
        body.id = if state == PlacementState::Planned { String::new() } else { id.to_string() };
        body.voters = placement.wish.voters;
        body.audit_region = placement.wish.audit_region.clone().unwrap_or_default();
    }
    if let Some(open) = applied.filter(|applied| !applied.reached) {
        let (steps, end) = survey.remaining_steps(open);
        let step = |(group, step): (GroupId, Step)| message::PlacementStep {
            group: group.to_string(),
            step: match step {
                // In a sharded cluster, a node that leaves a group stays a member unless it is drained.
                Step::Remove(node) if survey.layout.is_some() && !open.placement.removed.contains(&node) => match group
                {
                    GroupId::Audit(_) => format!("drop the replica of node {node}"),
                    _ => format!("replace the replica of node {node} with a mirror"),
                },
                step => step.to_string(),
            },
        };
        body.steps = steps.into_iter().map(step).collect();
        // A dry run starts no mirror, so it must not be reported as waiting for one.
        let now =
            if state == PlacementState::Planned && survey.layout.is_some() { Next::Reached } else { survey.next(open) };
        if let (Next::Wait(group, why), _) | (_, Next::Wait(group, why)) = (now, end) {
            body.waits = format!("{group}: {why}");
        }
    }
    body
}
