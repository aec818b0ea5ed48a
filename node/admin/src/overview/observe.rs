//! Probes the members, all at once. It waits for no group, so it works without a quorum.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use model::base::ids::{GroupId, NodeId};
use model::cluster::ailment::Ailments;
use model::cluster::feature::Feature;
use model::cluster::level::Level;
use model::cluster::overview::{Backup, NodeState, Observed, ObservedGroup, ObservedNode, RepairState};
use model::cluster::placement::Site;
use model::storage::tables::REPAIR;
use node_core::backup::Backups;
use node_core::backup::shards::exempt;
use node_core::runtime::topology::site;
use node_core::services::self_test::SelfTest;
use proto::peer::DescribeReply;
use raft::error::GroupError;
use raft::group::Group;
use raft::groups::Groups;
use tokio::time::Instant;

/// How long a node may take to answer each call.
const PROBE: Duration = Duration::from_secs(1);

/// Whether the port nodes that vote in no group are observed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Ports {
    Probed,
    LeftOut,
}

/// Lets peers ask how old this node's backups are.
pub(crate) fn serve_backup_ages(groups: &Groups, backups: Option<Backups>) {
    let Ok(directory) = groups.get(GroupId::Directory) else { return };
    let clock = groups.router().clock().clone();
    directory.serve_backup_ages(move || {
        let (complete, now) = (backups.as_ref()?.standing().groups, clock.now());
        Some(complete.into_iter().map(|(group, until)| (group, now.since(until))).collect())
    });
}

pub(super) async fn cluster(groups: &Groups, ports: Ports) -> Result<Observed, GroupError> {
    let (directory, layout) = (groups.get(GroupId::Directory)?, groups.layout()?);
    let (known, exempt, level) = directory.read(|state| Ok((state.nodes()?, exempt(state)?, state.level()?)))?;
    let repair = match directory.read(|state| REPAIR.get(state.0, &()))? {
        _ if !level.has(Feature::AutomaticRepair) => RepairState::Off,
        Some(repair) if repair.is_paused => RepairState::Paused,
        _ => RepairState::On,
    };
    let mut observed = Observed { is_sharded: layout.is_some(), repair, ..Observed::default() };
    let (mut addresses, mut voters) = (groups.members()?, BTreeSet::new());
    let added = directory.read(|state| state.added())?;
    for group in groups.iter().filter(|group| !exempt.contains(&group.id())) {
        let status = group.status();
        // A group that was just added has no members yet.
        if status.voters.is_empty() {
            continue;
        }
        for (node, address) in status.addresses.into_iter().filter(|(node, _)| status.voters.contains(node)) {
            addresses.entry(node).or_insert(address);
            voters.insert(node);
        }
        let planned = layout.as_ref().map_or(0, |layout| match layout.holders.get(&group.id()) {
            Some(holders) => holders.len(),
            None => added.get(&group.id()).map_or(0, BTreeMap::len),
        });
        observed.groups.insert(group.id(), ObservedGroup { voters: status.voters, planned, leader: status.leader });
    }
    let mut sites = BTreeMap::from_iter(known.iter().map(|it| (it.node, site(&it.region, "", &it.port))));
    for port in layout.iter().flat_map(|layout| layout.ports.keys()) {
        sites.entry(*port).or_default().port.get_or_insert_default();
    }
    let mut probes = Vec::new();
    for (node, address) in addresses {
        let site = sites.remove(&node).unwrap_or_default();
        if ports == Ports::Probed || site.port.is_none() || voters.contains(&node) {
            probes.push(member(groups, directory, level, (node, address), site));
        }
    }
    observed.nodes = join_all(probes).await.into_iter().collect();
    // A port node that started offline is unconfirmed, but counts as up: it serves its lanes, and confirmation matters
    // only for voters.
    for (id, node) in &mut observed.nodes {
        if node.state == NodeState::Unconfirmed && node.site.port.is_some() && !voters.contains(id) {
            node.state = NodeState::Up;
        }
    }
    Ok(observed)
}

/// `site` is what the directory knows of the node, which does not include its zone.
async fn member(
    groups: &Groups,
    directory: &Group,
    level: Level,
    (node, address): (NodeId, String),
    site: Site,
) -> (NodeId, ObservedNode) {
    let router = groups.router();
    let reply = router.describe(&address, PROBE).await.ok();
    let Some(reply) = reply.filter(|it| it.node == node.0 && router.is_of_this_cluster(it) && !it.cut_off) else {
        return (node, ObservedNode::new(address, site, NodeState::Down));
    };
    let state = match (reply.is_damaged, reply.is_unconfirmed) {
        (true, _) => NodeState::Damaged,
        (false, true) => NodeState::Unconfirmed,
        (false, false) => NodeState::Up,
    };
    // A version without mirrors does not list its replicas: it has one of every group.
    let held = if Level::told(reply.level).has(Feature::PartialReplication) { &reply.replicas } else { &reply.groups };
    let replicas: BTreeSet<GroupId> = held.iter().copied().filter_map(GroupId::from_number).collect();
    let backups = match replicas.is_empty() {
        true => None,
        false => backups(directory, level, (node, address.clone()), node == router.me(), &reply).await,
    };
    let (ailments, owes_report) = (Ailments(reply.ailments), Level::told(reply.level).has(Feature::HealthReports));
    let site = Site { region: reply.region, zone: reply.zone, port: site.port };
    (node, ObservedNode { replicas, backups, ailments, owes_report, ..ObservedNode::new(address, site, state) })
}

/// Fetches the self-reports of the nodes that are up. This node remembers the parts in them, so that it notices their
/// loss even if the only node that they called is lost with them.
pub(super) async fn add_reports(observed: &mut Observed, self_test: &SelfTest) {
    let (mut calls, asked) = (Vec::new(), Instant::now());
    for (id, node) in observed.nodes.iter_mut().filter(|(_, node)| node.state == NodeState::Up) {
        calls.push(async move {
            let report = tokio::time::timeout(PROBE, self_test.report_of((*id, node.address.clone()), false, PROBE));
            node.report = report.await.ok().and_then(Result::ok);
        });
    }
    join_all(calls).await;
    for report in observed.nodes.values().filter_map(|node| node.report.as_ref()) {
        self_test.heard_parts.note(report.parts.iter().cloned(), asked);
    }
    observed.parts = self_test.heard_parts.all();
}

/// The age of a node's backup of each group. If the node cannot be asked for ages, the groups that `reply` lists as
/// backed up are returned with an unknown age.
async fn backups(
    directory: &Group,
    level: Level,
    peer: (NodeId, String),
    is_this_node: bool,
    reply: &DescribeReply,
) -> Option<BTreeMap<GroupId, Backup>> {
    let ages = if is_this_node {
        directory.own_backup_ages().ok()
    } else if level.has(Feature::BackupAges) {
        tokio::time::timeout(PROBE, directory.backup_ages_of(peer, PROBE)).await.ok().and_then(Result::ok)
    } else {
        None
    };
    if let Some(ages) = ages {
        return Some(ages?.into_iter().map(|(group, ms)| (group, Backup::Age(ms))).collect());
    }
    let listed = reply.backed_up.iter().filter(|end| end.index > 0).filter_map(|end| GroupId::from_number(end.group));
    Some(BTreeMap::from_iter(listed.map(|group| (group, Backup::Unknown)))).filter(|groups| !groups.is_empty())
}
