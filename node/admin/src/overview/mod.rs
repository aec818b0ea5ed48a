//! The health of the whole cluster. It needs neither a quorum nor the audit log. The rules are in
//! `model::cluster::overview`.

mod metrics;
mod observe;
mod parts;

use std::sync::Arc;

use model::access::screening_profile;
use model::audit::event::EventKind;
use model::base::ids::{GroupId, NodeId};
use model::cluster::overview::{Backup, GroupOverview, Observed, ObservedNode, Overview, Problem};
use model::records::source::coverage::ListGap;
use model::records::source::limit::Trouble;
use model::storage::tables::REPAIR;
use node_core::audit::Released;
use node_core::audit::island::Island;
use node_core::backup::can_be_approved;
use node_core::gate::{Admitted, Gate, Need};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::monitoring::Metrics;
use node_core::services::requests::{Call, Requests};
use node_core::services::self_test::SelfTest;
use proto::v1 as message;
use raft::error::GroupError;
use raft::groups::Groups;

use crate::discovery::is_connected;
use crate::trust::TrustService;
use observe::Ports;
pub(crate) use observe::serve_backup_ages;

/// Serves `portcullis status`.
#[derive(Clone)]
pub struct OverviewService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) island: Option<Island>,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) trust: Arc<TrustService>,
    pub(crate) self_test: Arc<SelfTest>,
}

rpcs! { overview_server::Overview for OverviewService, |service, admitted, call, it| {
    get: Call { name: "overview_get", kind: EventKind::Administration, need: Need::Status },
        audit []
        => service.overview(admitted).await;
} }

impl OverviewService {
    async fn overview(&self, admitted: &Admitted) -> Result<Released<message::OverviewResponse>, ApiError> {
        let (_, response) = self.judge(admitted).await?;
        Ok(Released::without_record_data(response))
    }

    async fn judge(&self, admitted: &Admitted) -> Result<(Overview, message::OverviewResponse), ApiError> {
        let router = self.groups.router();
        if router.was_removed() || !self.groups.members()?.contains_key(&router.me()) {
            let reason = "this node is not a member of the cluster; try another node".to_string();
            return Err(GroupError::Unavailable { group: GroupId::Directory, reason }.into());
        }
        let mut observed = observe::cluster(&self.groups, Ports::Probed).await?;
        observe::add_reports(&mut observed, &self.self_test).await;
        match self.trust.stale_states().await {
            Ok(states) => observed.stale_revocations = states,
            Err(_) => observed.is_trust_unreadable = true,
        }
        let directory = self.groups.get(GroupId::Directory)?;
        observed.restored_to = self.island.as_ref().and_then(Island::restored_to);
        if observed.restored_to.is_some() {
            // This node has found a restored cluster and must be replaced. Only its own report says when that is safe,
            // so the others' reports are dropped.
            observed.nodes.iter_mut().filter(|(id, _)| **id != router.me()).for_each(|(_, node)| node.report = None);
        }
        observed.lacks_signers = !directory.read(can_be_approved)?;
        let now = router.clock().now();
        for source in directory.read(|state| state.limited_sources())? {
            let troubles = Trouble::ALL.into_iter().filter(|trouble| source.has(*trouble, now));
            observed.sources.extend(troubles.map(|trouble| (trouble, source.state.source.clone())));
        }
        let mut overview = Overview::of(&observed);
        if screening_profile::applies_at(admitted.caller.port.as_str()) {
            let sources = directory.read(|state| state.sources())?;
            overview = overview.under_screening_profile(ListGap::find(&sources, &admitted.caller.agency, now).as_ref());
        }
        let (repair, applied) =
            directory.read(|state| Ok((REPAIR.get(state.0, &())?.unwrap_or_default(), state.placement()?)))?;
        let repair = message::OverviewRepair {
            state: observed.repair.code().to_string(),
            dead: repair.dead.iter().map(|node| node.0).collect(),
            moving: repair.current(applied.as_ref()).map(ToString::to_string).unwrap_or_default(),
        };
        let answer = message::OverviewResponse {
            repair: Some(repair),
            node: router.me().0,
            connected: is_connected(&self.groups),
            ..response(&observed, &overview)
        };
        Ok((overview, answer))
    }
}

fn response(observed: &Observed, overview: &Overview) -> message::OverviewResponse {
    let oldest = overview.oldest_backup();
    let backup = message::OverviewBackup {
        oldest_group: oldest.map(|(group, _)| group.to_string()).unwrap_or_default(),
        age_seconds: oldest.map_or(0, |(_, ms)| ms / 1_000),
        missing: names(&overview.groups_where(|group| group.backup == Backup::Missing)),
        unknown: names(&overview.groups_where(|group| group.backup == Backup::Unknown)),
    };
    message::OverviewResponse {
        state: overview.state().to_string(),
        failures_tolerated: tolerated(overview.tolerates()),
        limiting_groups: names(&overview.limiting_groups()),
        critical_zones: overview.critical_zones.iter().cloned().collect(),
        critical_regions: overview.critical_regions.iter().cloned().collect(),
        backup: Some(backup),
        problems: overview.problems.iter().map(problem).collect(),
        groups: overview.groups.iter().map(group).collect(),
        nodes: observed.nodes.iter().map(node).collect(),
        ..Default::default()
    }
}

/// The number of failures that can be tolerated, as the API gives it: -1 if there is no quorum.
fn tolerated(failures: Option<usize>) -> i32 {
    failures.map_or(-1, |failures| failures as i32)
}

fn names(groups: &[GroupId]) -> Vec<String> {
    groups.iter().map(GroupId::to_string).collect()
}

fn problem(problem: &Problem) -> message::OverviewProblem {
    message::OverviewProblem {
        severity: problem.severity.to_string(),
        code: problem.code.to_string(),
        text: problem.text.clone(),
        next_step: problem.next_step.clone(),
        groups: names(&problem.groups),
        nodes: problem.nodes.iter().map(|node| node.0).collect(),
    }
}

fn group((id, group): (&GroupId, &GroupOverview)) -> message::OverviewGroup {
    message::OverviewGroup {
        group: id.to_string(),
        voters: group.voters.iter().map(|node| node.0).collect(),
        working: group.working.iter().map(|node| node.0).collect(),
        wanted: group.wanted as u32,
        leader: group.leader.map_or(0, |leader| leader.0),
        failures_tolerated: tolerated(group.tolerates()),
        backup_age_seconds: match group.backup {
            Backup::Age(ms) => (ms / 1_000) as i64,
            Backup::Unknown | Backup::Missing => -1,
        },
    }
}

fn node((id, node): (&NodeId, &ObservedNode)) -> message::OverviewNode {
    message::OverviewNode {
        node: id.0,
        address: node.address.clone(),
        state: node.state.to_string(),
        region: node.site.region.clone(),
        zone: node.site.zone.clone(),
        is_port: node.site.port.is_some(),
    }
}
