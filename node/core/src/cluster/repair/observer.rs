//! Probes the core nodes from the directory's leader, and puts together what the planner needs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use model::base::ids::{GroupId, NodeId};
use model::cluster::placement::repair::{Liveness, Round, Situation};
use model::cluster::placement::{Found, Members, Report, Site};
use model::storage::tables::{LAYOUT, REPAIR};
use proto::peer::DescribeReply;
use raft::error::GroupError;
use raft::group;
use raft::groups::Groups;
use raft::remote::Inventory;
use tokio::time::Instant;

use super::Settings;
use crate::cluster::placement::report;
use crate::runtime::topology::site;

/// How long a node may take to answer a probe.
const PROBE: Duration = Duration::from_secs(1);
/// How long a quorum may take to confirm a leader.
pub(super) const CONFIRM: Duration = Duration::from_secs(2);

/// What the probes have found.
#[derive(Clone)]
pub(super) struct Observer {
    started: Instant,
    pub liveness: Liveness,
    /// A silent node has the site that it last reported.
    nodes: BTreeMap<NodeId, Found>,
    reports: BTreeMap<NodeId, Report>,
    inventories: BTreeMap<NodeId, Inventory>,
    /// The nodes that keep backups.
    keepers: BTreeSet<NodeId>,
}

impl Observer {
    pub fn new(grace: Duration) -> Self {
        let (liveness, (nodes, reports, inventories)) = (Liveness::new(grace.as_millis() as u64), Default::default());
        Self { started: Instant::now(), liveness, nodes, reports, inventories, keepers: BTreeSet::new() }
    }

    pub fn now_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }

    pub fn watches(&self, node: NodeId) -> bool {
        self.nodes.contains_key(&node)
    }

    /// Probes each watched node once.
    pub async fn probe(&mut self, groups: &Groups) -> Result<(), GroupError> {
        let directory = groups.get(GroupId::Directory)?;
        let (term, mut nodes, is_sharded) = (directory.status().term, watched(groups)?, groups.layout()?.is_some());
        let mut probes = Vec::new();
        for (node, found) in &nodes {
            probes.push(probe_node(groups, (*node, found.address.clone()), is_sharded));
        }
        let (replies, mut answers) = (join_all(probes).await, BTreeMap::new());
        (self.reports, self.inventories, self.keepers) = Default::default();
        for ((node, found), reply) in nodes.iter_mut().zip(replies) {
            answers.insert(*node, reply.is_some());
            let Some((description, inventory)) = reply else {
                found.site = self.nodes.get(node).map_or(&found.site, |before| &before.site).clone();
                continue;
            };
            self.reports.insert(*node, report(&description));
            self.inventories.extend(inventory.map(|inventory| (*node, inventory)));
            self.keepers.extend((!description.backed_up.is_empty()).then_some(*node));
            // A node in a drill is unavailable, but must not be declared dead.
            found.alive = !description.cut_off;
            let port = Some(description.port).filter(|port| !port.is_empty());
            found.site = Site { region: description.region, zone: description.zone, port };
        }
        self.nodes = nodes;
        let has_quorum = directory.linearize(CONFIRM).await.is_ok();
        let is_confirmed = has_quorum && directory.leads() && directory.status().term == term;
        let (applied, repair) = directory.read(|state| Ok((state.placement()?, REPAIR.get(state.0, &())?)))?;
        let is_automatic = repair.is_some_and(|repair| repair.current(applied.as_ref()).is_some());
        let placement = applied.map(|applied| (applied.id, !applied.reached && !is_automatic));
        let round = Round { at_ms: self.now_ms(), term: is_confirmed.then_some(term), answers, placement };
        self.liveness.observe(round);
        Ok(())
    }

    /// The last probes, with this node's copies of the groups. Those in `stale` count as leaderless.
    pub fn situation(
        &self,
        groups: &Groups,
        settings: &Settings,
        stale: &BTreeSet<GroupId>,
    ) -> Result<Situation, GroupError> {
        let mut situation = groups.get(GroupId::Directory)?.read(|state| {
            let mut stored = Situation {
                applied: state.placement()?,
                layout: LAYOUT.get(state.0, &())?,
                repair: REPAIR.get(state.0, &())?.unwrap_or_default(),
                order: state.scale()?.order,
                split: state.open_split()?.map(|(split, _)| split),
                records_groups: state.cluster()?.map_or(0, |cluster| cluster.records_groups),
                is_rotating_root_key: !state.root_register()?.earlier().is_empty(),
                is_stable: Duration::from_millis(self.liveness.stable_ms()) >= settings.stable_after,
                split_above: settings.split_above,
                ..Situation::default()
            };
            let logs = state.audit_groups()?;
            stored.cluster.homes = logs.regions().map(|(group, region)| (group, region.to_string())).collect();
            Ok(stored)
        })?;
        (situation.members, situation.reports) = (groups.members()?, self.reports.clone());
        (situation.cluster.nodes, situation.keepers) = (self.nodes.clone(), self.keepers.clone());
        situation.room = self.inventories.iter().filter_map(|(node, it)| Some((*node, it.room?))).collect();
        let routing = groups.routing()?;
        for copy in groups.iter() {
            let (id, group::Status { voters, learners, leader, joint, .. }) = (copy.id(), copy.status());
            // The smallest replica has the least garbage.
            let sizes = voters.iter().filter_map(|node| self.inventories.get(node)?.bytes.get(&id).copied());
            situation.bytes.extend(sizes.min().map(|bytes| (id, bytes)));
            situation.slots.extend(routing.share(id).map(|share| (id, share.slots().len())));
            let leader = leader.filter(|_| !joint && !stale.contains(&id));
            situation.cluster.groups.insert(id, Members { voters, learners, leader });
        }
        Ok(situation)
    }
}

/// A node's description, and in a sharded cluster its inventory. None if it is silent or damaged.
async fn probe_node(
    groups: &Groups,
    peer: (NodeId, String),
    is_sharded: bool,
) -> Option<(DescribeReply, Option<Inventory>)> {
    let router = groups.router();
    let description = router.describe(&peer.1, PROBE).await.ok()?;
    if description.node != peer.0.0 || !router.is_of_this_cluster(&description) || description.is_damaged {
        return None;
    }
    let inventory = if is_sharded { groups.inventory_of(peer, PROBE).await.ok() } else { None };
    Some((description, inventory))
}

/// The core nodes, and any other node that votes or is to vote, as the directory knows them. Other port nodes are not
/// watched, because they are often cut off.
fn watched(groups: &Groups) -> Result<BTreeMap<NodeId, Found>, GroupError> {
    let directory = groups.get(GroupId::Directory)?;
    let (known, applied) = directory.read(|state| Ok((state.nodes()?, state.placement()?)))?;
    let (layout, mut addresses) = (groups.layout()?.unwrap_or_default(), directory.status().addresses);
    let mut voters = BTreeSet::from_iter(groups.iter().flat_map(|group| group.status().voters));
    voters.extend(layout.holders.values().flatten());
    if let Some(open) = applied.filter(|applied| !applied.reached) {
        voters.extend(open.placement.voters.values().flatten());
        addresses.extend(open.placement.members);
    }
    let known = BTreeMap::from_iter(known.into_iter().map(|info| (info.node, info)));
    // Use the directory's node records too, because a holder that is being readmitted is in no group.
    for info in voters.iter().filter_map(|node| known.get(node)) {
        addresses.entry(info.node).or_insert_with(|| info.address.clone());
    }
    let mut nodes = BTreeMap::new();
    for (node, address) in addresses {
        let site = known.get(&node).map(|info| site(&info.region, "", &info.port)).unwrap_or_default();
        if voters.contains(&node) || (site.port.is_none() && !layout.ports.contains_key(&node)) {
            nodes.insert(node, Found { address, site, alive: false });
        }
    }
    Ok(nodes)
}
