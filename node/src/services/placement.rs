//! Placement, as an operator plans, applies and watches it. The steps are taken by `crate::cluster::placement`.

use std::collections::BTreeSet;
use std::time::Duration;

use model::access::function::Function;
use model::audit::event::{EventKind, Verdict};
use model::audit::groups::Added;
use model::command::Command;
use model::command::place::PutPlacement;
use model::command::scale::AddAuditGroup;
use model::error::Invalid;
use model::ids::{GroupId, NodeId};
use model::limits::AUDIT_GROUPS_MAX;
use model::placement::{Applied, Cluster, Members, Next, Step, Wish, choose, foresee};
use proto::v1 as message;
use tonic::{Request, Response, Status};

use super::{Api, Call};
use crate::audit::Released;
use crate::cluster::placement::Survey;
use crate::gate::{Admitted, Need};
use crate::runtime::error::ApiError;

const ADMINISTRATION: Need = Need::Function(Function::ClusterAdministration);
const PLAN: Call = Call { name: "placement_plan", kind: EventKind::Administration, need: ADMINISTRATION };
const APPLY: Call = Call { name: "placement_apply", kind: EventKind::Administration, need: ADMINISTRATION };
const ADD_AUDIT_GROUP: Call =
    Call { name: "placement_add_audit_group", kind: EventKind::Administration, need: ADMINISTRATION };
pub(super) const STATUS: Call = Call { name: "placement_status", kind: EventKind::Administration, need: Need::Status };

/// The state of a placement that is not applied.
const PLANNED: &str = "planned";
/// Nodes that one placement adds, or removes, at most.
const CHANGED_MAX: usize = 64;
/// How long the status waits for a group's leader: it is told without one as well.
const STATUS_WAIT: Duration = Duration::from_millis(300);

impl Api {
    /// The placement that a request comes to, how the cluster stands, and the placement that was applied before.
    async fn placed(
        &self,
        admitted: &Admitted,
        request: message::PlacementRequest,
    ) -> Result<(Applied, Survey, Option<Applied>), ApiError> {
        let message::PlacementRequest { voters, audit_region, add, remove } = request;
        if add.len().max(remove.len()) > CHANGED_MAX {
            return Err(
                Invalid::new("add", format!("at most {CHANGED_MAX} nodes can be added or removed at a time")).into()
            );
        }
        let before = self.directory(admitted, |state| state.placement()).await?;
        // A group that was just added must be placed too.
        let added = self.0.groups.get(GroupId::Directory)?.read(|state| state.added())?;
        let unknown = |group| raft::error::GroupError::Unavailable { group, reason: "it is being started here".into() };
        added.into_keys().try_for_each(|group| self.0.groups.get(group).map(drop).map_err(|_| unknown(group)))?;
        let last = before.as_ref().map(|before| before.placement.wish.clone()).unwrap_or_default();
        let wish = Wish {
            voters: if voters == 0 { last.voters } else { voters },
            audit_region: audit_region.map_or(last.audit_region, |region| Some(region).filter(|it| !it.is_empty())),
        };
        let mut further = Vec::new();
        for address in add {
            further.push((self.joining("add", &address).await?, address));
        }
        let survey = Survey::of(&self.0.groups, &further, admitted.left()?).await?;
        let mut removed: BTreeSet<NodeId> = remove.into_iter().map(NodeId).collect();
        for node in &removed {
            self.refuse_stranger("remove", *node)?;
        }
        // Who has left some groups leaves the others too: his number is spent.
        let leaving = before.iter().filter(|before| !before.reached).flat_map(|before| &before.placement.removed);
        removed.extend(leaving.filter(|node| !survey.cluster.groups.values().all(|members| members.has(**node))));
        let placement = choose(&survey.cluster, &wish, &removed)?;
        Ok((Applied { id: admitted.request, placement, reached: false }, survey, before))
    }

    async fn plan_placement(
        &self,
        admitted: &Admitted,
        request: message::PlacementRequest,
    ) -> Result<Released<message::PlacementResponse>, ApiError> {
        let (planned, survey, _) = self.placed(admitted, request).await?;
        self.note(PLAN, admitted, (Verdict::Answered, None)).await?;
        Ok(told(PLANNED, &survey, Some(&planned)))
    }

    async fn apply_placement(
        &self,
        admitted: &Admitted,
        request: message::PlacementRequest,
    ) -> Result<Released<message::PlacementResponse>, ApiError> {
        let (planned, survey, before) = self.placed(admitted, request).await?;
        let command =
            PutPlacement { id: planned.id, follows: before.map(|it| it.id), placement: planned.placement.clone() };
        self.administer(APPLY, admitted, self.order(admitted, Command::PutPlacement(command))).await?;
        Ok(told("under-way", &survey, Some(&planned)))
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
            self.directory(admitted, |state| Ok((state.placement()?, state.audit_groups()?))).await?;
        let cluster = Survey::of(&self.0.groups, &[], STATUS_WAIT).await?.cluster;
        let group = match known.0.remove(&number).filter(|there| there.region == region) {
            Some(there) => there,
            None => founded(&cluster, id, region, placed.map(|applied| applied.placement.wish.voters))?,
        };
        let is_abroad =
            |node: &&NodeId| cluster.nodes.get(*node).is_some_and(|found| found.site.region != group.region);
        let body = message::AddAuditGroupResponse {
            key: self.log_key(id)?.verifier().to_string(),
            voters: group.founders.keys().map(|node| node.0).collect(),
            abroad: group.founders.keys().filter(is_abroad).map(|node| node.0).collect(),
        };
        if plan {
            self.note(ADD_AUDIT_GROUP, admitted, (Verdict::Answered, None)).await?;
        } else {
            let add = self.order(admitted, Command::AddAuditGroup(AddAuditGroup { number, group }));
            self.administer(ADD_AUDIT_GROUP, admitted, add).await?;
        }
        Ok(Released::without_record_data(body))
    }

    async fn placement_status(&self) -> Result<Released<message::PlacementResponse>, ApiError> {
        let directory = self.0.groups.get(GroupId::Directory)?;
        // Without a quorum it is told as this node knows it.
        drop(directory.linearize(STATUS_WAIT).await);
        let applied = directory.read(|state| state.placement())?;
        let (state, survey) = match &applied {
            Some(open) if !open.reached => ("under-way", Survey::towards(&self.0.groups, open, STATUS_WAIT).await?),
            Some(_) => ("reached", Survey::of(&self.0.groups, &[], STATUS_WAIT).await?),
            None => ("none", Survey::of(&self.0.groups, &[], STATUS_WAIT).await?),
        };
        Ok(told(state, &survey, applied.as_ref()))
    }
}

/// An audit group with the voters that a placement would give it: as many as the last one had, or three of a cluster that has so many.
fn founded(cluster: &Cluster, group: GroupId, region: String, voters: Option<u32>) -> Result<Added, Invalid> {
    let mut nodes = cluster.nodes.clone();
    // Whoever does not hear the directory does not hear that he is a founder.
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
    let alone =
        Cluster { nodes, groups: [(group, Members::default())].into(), homes: [(group, region.clone())].into() };
    let model::placement::Placement { mut members, voters, .. } = choose(&alone, &wish, &BTreeSet::new())?;
    members.retain(|node, _| voters.values().any(|voters| voters.contains(node)));
    Ok(Added { region, founders: members })
}

fn told(state: &str, survey: &Survey, applied: Option<&Applied>) -> Released<message::PlacementResponse> {
    let numbers = |nodes: &BTreeSet<NodeId>| nodes.iter().map(|node| node.0).collect::<Vec<_>>();
    let mut body = message::PlacementResponse { state: state.to_string(), ..Default::default() };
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
        body.id = if state == PLANNED { String::new() } else { id.to_string() };
        body.voters = placement.wish.voters;
        body.audit_region = placement.wish.audit_region.clone().unwrap_or_default();
    }
    if let Some(open) = applied.filter(|applied| !applied.reached) {
        let (steps, end) = foresee(&survey.cluster, &open.placement);
        let step = |(group, step): (GroupId, Step)| message::PlacementStep {
            group: group.to_string(),
            step: step.to_string(),
        };
        body.steps = steps.into_iter().map(step).collect();
        if let (Next::Wait(group, why), _) | (_, Next::Wait(group, why)) = (survey.next(open), end) {
            body.waits = format!("{group}: {why}");
        }
    }
    Released::without_record_data(body)
}

serve! {
    placement_server::Placement {
        plan: PLAN => plan_placement,
        apply: APPLY => apply_placement,
        add_audit_group: ADD_AUDIT_GROUP => add_audit_group,
    }

    async fn status(
        &self,
        request: Request<message::PlacementStatusRequest>,
    ) -> Result<Response<Released<message::PlacementResponse>>, Status> {
        self.serve(STATUS, request, async |_, _| self.placement_status().await).await
    }
}
