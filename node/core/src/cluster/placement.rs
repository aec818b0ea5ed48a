//! Reconciles the cluster with the applied placement. The directory's leader surveys the cluster, takes the one step
//! that `model::cluster::placement` considers safe, and repeats. It keeps no state, so a new leader can take over at
//! any point.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use model::audit::event::{EventHeader, EventKind, EventPayload, Term, Verdict};
use model::base::ids::{GroupId, NodeId, RequestId};
use model::base::time::{Clock, Entropy};
use model::cluster::feature::Feature;
use model::cluster::layout::Layout;
use model::cluster::level::Level;
use model::cluster::placement::{Applied, Cluster, Course, Found, Members, Next, Report, Site, Step, foresee, next};
use model::command::Command;
use model::command::envelope::Caller;
use model::command::repair::Change;
use model::storage::tables::{LAYOUT, REPAIR};
use raft::error::GroupError;
use raft::group::{self, Group};
use raft::groups::Groups;
use raft::outbox::of_the_cluster;
use tokio_util::sync::CancellationToken;

use super::regional_leaders::RegionalLeaders;
use crate::audit::Pipeline;
use crate::runtime::error::ApiError;

/// The polling interval while idle.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// How long a node may take to answer a probe.
const PROBE: Duration = Duration::from_secs(1);
/// The deadline of a call to a group.
const DEADLINE: Duration = Duration::from_secs(3);
/// The deadline of a step. The cluster is then surveyed again, while a learner keeps catching up.
const STEP_DEADLINE: Duration = Duration::from_secs(10);

/// The cluster's state as this node sees it.
pub struct Survey {
    pub cluster: Cluster,
    /// Nodes whose spools and replicas are ready for island mode.
    pub ready_islands: BTreeSet<NodeId>,
    /// Nodes with events in their spools that the audit log lacks.
    pub spooling: BTreeSet<NodeId>,
    /// The highest feature level and the version of each node that answers.
    pub programs: BTreeMap<NodeId, (Level, String)>,
    /// The report of each node that answers.
    pub reports: BTreeMap<NodeId, Report>,
    /// None under full replication.
    pub layout: Option<Arc<Layout>>,
}

impl Survey {
    /// Probes every member and `extra_nodes`. A group counts as leaderless unless its leader confirms this node's
    /// view within `wait`.
    pub async fn of(groups: &Groups, extra_nodes: &[(NodeId, String)], wait: Duration) -> Result<Self, GroupError> {
        Self::without(&BTreeSet::new(), groups, extra_nodes, wait).await
    }

    /// Like `of`, but treats the `dead` nodes as unresponsive without probing them.
    async fn without(
        dead: &BTreeSet<NodeId>,
        groups: &Groups,
        extra_nodes: &[(NodeId, String)],
        wait: Duration,
    ) -> Result<Self, GroupError> {
        let router = groups.router();
        let members = join_all(groups.iter().map(async |group: &Group| {
            let is_current = group.linearize(wait.min(DEADLINE)).await.is_ok();
            let group::Status { voters, learners, leader, addresses, joint, .. } = group.status();
            (group.id(), Members { voters, learners, leader: leader.filter(|_| is_current && !joint) }, addresses)
        }));
        let (mut addresses, mut cluster) =
            (extra_nodes.iter().cloned().collect::<BTreeMap<_, _>>(), Cluster::default());
        for (group, members, of_group) in members.await {
            cluster.groups.insert(group, members);
            addresses.extend(of_group);
        }
        // Read the stored layout: the cached one may be older than the placement that was stored with it.
        let layout = groups.get(GroupId::Directory)?.read(|state| LAYOUT.get(state.0, &()))?.map(Arc::new);
        let ports = layout.as_ref().map(|layout| layout.ports.clone()).unwrap_or_default();
        addresses.extend(ports.clone());
        let (known, logs) =
            groups.get(GroupId::Directory)?.read(|state| Ok((state.nodes()?, state.audit_groups()?)))?;
        cluster.homes = logs.regions().map(|(group, region)| (group, region.to_string())).collect();
        let probes = addresses.iter().map(async |(node, address)| match dead.contains(node) {
            true => None,
            false => router.describe(address, PROBE).await.ok(),
        });
        let reply = join_all(probes).await;
        let (mut ready_islands, mut spooling, mut programs) = (BTreeSet::new(), BTreeSet::new(), BTreeMap::new());
        let mut reports = BTreeMap::new();
        for ((node, address), reply) in addresses.into_iter().zip(reply) {
            let reply = reply.filter(|reply| reply.node == node.0 && router.is_of_this_cluster(reply));
            let found = match reply {
                Some(reply) => {
                    reports.insert(node, report(&reply));
                    ready_islands.extend(reply.has_spools.then_some(node));
                    spooling.extend((reply.spooled > 0).then_some(node));
                    programs.insert(node, (Level::told(reply.level), reply.version));
                    let port = Some(reply.port).filter(|port| !port.is_empty());
                    Found {
                        address,
                        site: Site { region: reply.region, zone: reply.zone, port },
                        alive: !reply.cut_off,
                    }
                }
                None => {
                    let registered = known.iter().find(|known| known.node == node);
                    let site = registered
                        .map(|registered| crate::runtime::topology::site(&registered.region, "", &registered.port))
                        .unwrap_or_else(|| Site {
                            port: ports.contains_key(&node).then(String::new),
                            ..Site::default()
                        });
                    Found { address, site, alive: false }
                }
            };
            cluster.nodes.insert(node, found);
        }
        Ok(Self { cluster, ready_islands, spooling, programs, reports, layout })
    }

    /// Surveys the cluster, including the nodes that a placement adds. Nodes that were declared dead are not probed, or
    /// each step of their replacement would wait for them.
    pub async fn towards(groups: &Groups, applied: &Applied, wait: Duration) -> Result<Self, GroupError> {
        let mut dead = groups.get(GroupId::Directory)?.read(|state| REPAIR.get(state.0, &()))?.unwrap_or_default().dead;
        dead.retain(|node| !groups.router().heard_within(*node, DEADLINE));
        Self::without(&dead, groups, &Vec::from_iter(applied.placement.members.clone()), wait).await
    }

    fn course<'a>(&'a self, cluster: &Cluster, applied: &'a Applied) -> Option<Course<'a>> {
        let layout = self.layout.as_deref()?;
        Some(Course::new(cluster.clone(), self.reports.clone(), &applied.placement, layout))
    }

    fn regional_leaders<'a>(&'a self, applied: &'a Applied) -> RegionalLeaders<'a> {
        RegionalLeaders { cluster: &self.cluster, reports: &self.reports, placement: &applied.placement }
    }

    /// The remaining steps, and what follows them.
    pub fn remaining_steps(&self, applied: &Applied) -> (Vec<(GroupId, Step)>, Next) {
        let (course, regional) = (self.course(&self.cluster, applied), self.regional_leaders(applied));
        let (steps, end) = course.map_or_else(|| foresee(&self.cluster, &applied.placement), Course::foresee);
        (steps.into_iter().filter_map(|(group, step)| Some((group, regional.revised(group, step)?))).collect(), end)
    }

    /// The next step.
    pub fn next(&self, applied: &Applied) -> Next {
        self.regional_leaders(applied).next(|cluster| self.next_from(cluster, applied))
    }

    /// A node with spooled events stays a member, since a removed node is soon switched off.
    fn next_from(&self, cluster: &Cluster, applied: &Applied) -> Next {
        if let Some(course) = self.course(cluster, applied) {
            return course.next();
        }
        match next(cluster, &applied.placement) {
            Next::Take(group, Step::Remove(node)) if self.spooling.contains(&node) => {
                Next::Wait(group, format!("node {node} has not uploaded its spooled events"))
            }
            next => next,
        }
    }

    /// The learner that is promoted in the same change as `node`, so that a group with one voter never has two.
    fn promoted_with(mut self, applied: &Applied, group: GroupId, node: NodeId) -> Option<NodeId> {
        self.cluster.groups.get_mut(&group).filter(|members| members.voters.len() == 1)?.take(&Step::Promote(node));
        match self.next(applied) {
            Next::Take(next, Step::Promote(other)) if next == group => Some(other),
            _ => None,
        }
    }
}

/// The part of a node's description that placement needs.
pub fn report(reply: &proto::peer::DescribeReply) -> Report {
    let groups = |numbers: &[u32]| numbers.iter().copied().filter_map(GroupId::from_number).collect();
    Report {
        mirrors: groups(&reply.mirrors),
        replicas: groups(&reply.replicas),
        is_ailing: !model::cluster::ailment::Ailments(reply.ailments).is_well(),
        is_spooling: reply.spooled > 0,
    }
}

/// Takes placement steps.
#[derive(Clone)]
pub struct Reconciler {
    pub groups: Groups,
    pub pipeline: Pipeline,
    pub clock: Arc<dyn Clock>,
    pub entropy: Arc<dyn Entropy>,
    /// This node.
    pub caller: Caller,
}

impl Reconciler {
    /// Runs until the node stops.
    pub async fn keep(self, stopping: CancellationToken) {
        let work = async {
            loop {
                let stepped = self.step().await;
                if !stepped.inspect_err(|error| tracing::warn!(%error, "a placement step failed")).unwrap_or(false) {
                    self.groups.pause(CHECK_INTERVAL).await;
                }
            }
        };
        stopping.run_until_cancelled(work).await;
    }

    /// Whether a step was taken.
    async fn step(&self) -> Result<bool, ApiError> {
        let directory = self.groups.get(GroupId::Directory)?;
        let unfinished_placement =
            || directory.read(|state| state.placement()).map(|applied| applied.filter(|it| !it.reached));
        if !directory.leads() {
            return Ok(false);
        }
        let Some(applied) = unfinished_placement()? else {
            return Ok(self.release_port(directory).await? || self.admit_port(directory).await?);
        };
        let survey = Survey::towards(&self.groups, &applied, DEADLINE).await?;
        let (group, step) = match survey.next(&applied) {
            Next::Take(group, step) => (group, step),
            Next::Wait(..) => return Ok(false),
            Next::Reached => {
                // Automatic repair changes a placement without changing its id, so the command must name the whole
                // placement that was reached.
                let reached = match directory.machine().level().has(Feature::AutomaticRepair) {
                    true => Change::Reached(applied).into(),
                    false => Command::PlacementReached(applied.id),
                };
                directory.propose(&of_the_cluster(reached), DEADLINE).await?;
                tracing::info!(event = "placement", "the placement is reached");
                return Ok(false);
            }
        };
        let pair = match step {
            Step::Promote(node) => survey.promoted_with(&applied, group, node).map(|other| [node, other]),
            _ => None,
        };
        self.record(group, &step).await?;
        if let Some([_, other]) = pair {
            self.record(group, &Step::Promote(other)).await?;
        }
        // The leader or the placement may have changed during the survey.
        directory.linearize(DEADLINE).await?;
        if !directory.leads() || unfinished_placement()? != Some(applied) {
            return Ok(false);
        }
        if let Some(nodes @ [one, other]) = pair {
            let step = format!("promote nodes {one} and {other}");
            tracing::info!(event = "placement", %group, step, "a step of the placement");
            self.groups.get(group)?.promote_together(nodes, STEP_DEADLINE).await?;
            return Ok(true);
        }
        tracing::info!(event = "placement", %group, %step, "a step of the placement");
        let step = match step {
            Step::AddLearner(node, address) => group::Step::AddLearner(node, address),
            Step::Promote(node) => group::Step::Promote(node),
            Step::Transfer(node) => group::Step::Transfer(node),
            Step::Demote(node) => group::Step::Demote(node),
            Step::Remove(node) => group::Step::Remove(node),
        };
        self.groups.get(group)?.change(&step, STEP_DEADLINE).await?;
        Ok(true)
    }

    /// A port that was out of reach during a rebalance is still a learner of the directory. It leaves once it has a
    /// mirror.
    async fn release_port(&self, directory: &Group) -> Result<bool, ApiError> {
        let (router, id) = (self.groups.router(), directory.id());
        let Some(layout) = self.groups.layout()? else { return Ok(false) };
        for node in directory.status().learners {
            let Some(address) = layout.ports.get(&node).filter(|_| router.heard_within(node, PROBE)) else { continue };
            let reply = router.describe(address, PROBE).await.ok();
            let reply = reply.filter(|reply| reply.node == node.0 && router.is_of_this_cluster(reply));
            if !reply.is_some_and(|reply| report(&reply).mirrors.contains(&id)) {
                continue;
            }
            self.record(id, &Step::Remove(node)).await?;
            directory.linearize(DEADLINE).await?;
            if directory.leads() && self.groups.layout()?.is_some_and(|layout| layout.ports.contains_key(&node)) {
                directory.change(&group::Step::Remove(node), STEP_DEADLINE).await?;
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// A placement does not wait for a silent port, so a new one may have missed its turn to get the directory. It
    /// becomes a learner once it answers. Ports that have ever had the directory are in `NODES`, and are not probed.
    async fn admit_port(&self, directory: &Group) -> Result<bool, ApiError> {
        let (router, id) = (self.groups.router(), directory.id());
        let Some(layout) = self.groups.layout()? else { return Ok(false) };
        if model::base::known_bugs::injected("silent-new-port-forgotten") {
            return Ok(false);
        }
        let mut known = BTreeSet::from_iter(directory.read(|state| state.nodes())?.into_iter().map(|it| it.node));
        known.extend(directory.status().addresses.into_keys());
        let new = Vec::from_iter(layout.ports.iter().filter(|(node, _)| !known.contains(*node)));
        let replies = join_all(new.iter().map(|(_, address)| router.describe(address, PROBE))).await;
        for ((&node, address), reply) in new.into_iter().zip(replies) {
            let reply = reply.ok().filter(|reply| reply.node == node.0 && router.is_of_this_cluster(reply));
            if reply.is_none_or(|reply| report(&reply).has_copy(id)) {
                continue;
            }
            self.record(id, &Step::AddLearner(node, address.clone())).await?;
            directory.linearize(DEADLINE).await?;
            if directory.leads() && self.groups.layout()?.is_some_and(|layout| layout.ports.contains_key(&node)) {
                directory.change(&group::Step::AddLearner(node, address.clone()), STEP_DEADLINE).await?;
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Audits a step before it is taken.
    async fn record(&self, group: GroupId, step: &Step) -> Result<(), ApiError> {
        let (group, step) = (group.to_string(), step.to_string());
        let terms = [("operation", "placement_step"), ("group", group.as_str()), ("step", step.as_str())];
        self.audit(self.new_id(), Verdict::Begun, &terms).await
    }

    pub(super) fn new_id(&self) -> RequestId {
        RequestId::new(self.clock.now(), self.entropy.sixteen())
    }

    /// Audits what this node does to the cluster by itself.
    pub(super) async fn audit(&self, id: RequestId, verdict: Verdict, terms: &[(&str, &str)]) -> Result<(), ApiError> {
        let mut header = EventHeader::new(EventKind::Administration, id, &self.caller, self.clock.now());
        header.verdict = verdict.number();
        let terms = terms.iter().map(|it| Term { field: it.0.to_string(), value: it.1.to_string() }).collect();
        self.pipeline.record(header, &EventPayload { terms, ..EventPayload::default() }).await?;
        Ok(())
    }
}
