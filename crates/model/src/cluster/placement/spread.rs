//! Partial placement: spreads each group's replicas over regions and zones, then evens out the load with few moves.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::choose::{check, too_few};
use super::repair::Repair;
use super::{Cluster, Found, Placement, Site, Wish};
use crate::audit::groups::FIRST;
use crate::base::error::Invalid;
use crate::base::ids::{GroupId, NodeId};

type Nodes = BTreeSet<NodeId>;
type Holders = BTreeMap<GroupId, Nodes>;

/// The nodes that may hold groups: all nodes outside ports, and as many port nodes as are needed to have enough voters.
pub fn cores(cluster: &Cluster, wish: &Wish, removed: &Nodes) -> Nodes {
    let staying = cluster.nodes.iter().filter(|(node, _)| !removed.contains(node));
    let (cores, mut ports): (Vec<_>, Vec<_>) = staying.partition(|(_, found)| found.site.port.is_none());
    let votes = |node: &NodeId| cluster.groups.get(&GroupId::Directory).is_some_and(|it| it.voters.contains(node));
    ports.sort_by_key(|(node, found)| (!found.alive, !votes(node)));
    ports.truncate((wish.voters as usize).saturating_sub(cores.len()));
    cores.into_iter().chain(ports).map(|(node, _)| *node).collect()
}

/// Computes a placement that uses none of the `removed` nodes. Records groups and audit groups are balanced separately.
///
/// With `repair`, a silent node that is not dead may keep the groups in which it votes, and the directory may get more
/// voters than the other groups.
pub fn spread(cluster: &Cluster, wish: &Wish, removed: &Nodes, repair: Option<&Repair>) -> Result<Placement, Invalid> {
    check(wish)?;
    let is_spared = |node: NodeId| repair.is_some_and(|repair| !repair.dead.contains(&node));
    let chooser = Chooser::new(cluster, wish, &cores(cluster, wish, removed), &is_spared);
    let (size, mut holders) = (wish.voters as usize, Holders::new());
    let groups: Vec<GroupId> = cluster.groups.keys().copied().collect();
    for class in groups.chunk_by(is_same_class) {
        for group in class {
            holders.insert(*group, chooser.fill(*group, Nodes::new(), size, &holders)?);
        }
        even_out(&mut holders, class, &chooser.sites.keys().copied().collect(), &|group, before, after| {
            let fits = after.iter().all(|node| chooser.admits(group, *node))
                && violations(cluster, group, after) <= violations(cluster, group, before);
            let copies = |nodes: &Nodes| nodes.iter().filter(|node| !chooser.votes(group, **node)).count();
            fits.then(|| (copies(after) > copies(before), copies(after)))
        });
    }
    if let Some((repair, kept)) = repair.zip(holders.get(&GroupId::Directory).cloned()) {
        let size = repair.directory_voters(wish, &Vec::from_iter(chooser.sites.values().copied()));
        // An unresponsive node does not become a voter, so there may be too few. Repair adds more later.
        if let Ok(voters) = chooser.fill(GroupId::Directory, kept, size, &holders) {
            holders.insert(GroupId::Directory, voters);
        }
    }
    let staying = cluster.nodes.iter().filter(|(node, _)| !removed.contains(node));
    Ok(Placement {
        members: staying.map(|(node, found)| (*node, found.address.clone())).collect(),
        voters: holders.into_iter().map(|(group, nodes)| (group.number(), nodes)).collect(),
        removed: removed.clone(),
        wish: wish.clone(),
    })
}

/// The holders of one added group: `kept`, and the least loaded core nodes that are in the directory.
pub fn holders_for(cluster: &Cluster, wish: &Wish, group: GroupId, kept: Nodes) -> Result<Nodes, Invalid> {
    let mut cores = cores(cluster, wish, &Nodes::new());
    cores.retain(|node| cluster.groups.get(&GroupId::Directory).is_some_and(|members| members.has(*node)));
    let holders = cluster.groups.iter().map(|(group, members)| (*group, members.voters.clone())).collect();
    Chooser::new(cluster, wish, &cores, &|_| false).fill(group, kept, wish.voters as usize, &holders)
}

/// Chooses each group's leader among its voters, so that nodes lead equally many groups. It depends on the placement
/// alone, so it never changes midway.
pub(super) fn leaders(voters: &Holders) -> BTreeMap<GroupId, NodeId> {
    let (groups, mut leaders) = (Vec::from_iter(voters.keys().copied()), Holders::new());
    let nodes = voters.values().flatten().copied().collect();
    for class in groups.chunk_by(is_same_class) {
        for group in class {
            let idlest = voters[group].iter().copied().min_by_key(|node| load(&leaders, *group, *node));
            leaders.insert(*group, idlest.into_iter().collect());
        }
        even_out(&mut leaders, class, &nodes, &|group, _, after| {
            after.is_subset(&voters[&group]).then_some((false, 0))
        });
    }
    leaders.into_iter().filter_map(|(group, leader)| Some((group, *leader.first()?))).collect()
}

/// Counts the violations of the spread rules: nodes outside the group's home region, pairs in one region, and pairs in
/// one zone. A silent node's zone may be unknown, in which case it is treated as sharing a zone with no other node.
pub(super) fn violations(cluster: &Cluster, group: GroupId, nodes: &Nodes) -> (usize, usize, usize) {
    let all: Vec<&Found> = nodes.iter().filter_map(|node| cluster.nodes.get(node)).collect();
    let has_zone = |found: &Found| found.alive || !found.site.zone.is_empty();
    let (mut abroad, mut regions, mut zones) = (0, 0, 0);
    for (at, one) in all.iter().enumerate() {
        abroad += usize::from(cluster.homes.get(&group).is_some_and(|home| *home != one.site.region));
        for other in all[..at].iter().filter(|other| other.site.region == one.site.region) {
            regions += 1;
            zones += usize::from(has_zone(one) && has_zone(other) && other.site.zone == one.site.zone);
        }
    }
    (abroad, regions, zones)
}

pub(super) fn is_same_class(one: &GroupId, other: &GroupId) -> bool {
    std::mem::discriminant(one) == std::mem::discriminant(other)
}

/// How many groups of the same class (records or audit) a node holds, and how many in total.
fn load(holders: &Holders, like: GroupId, node: NodeId) -> (usize, usize) {
    let held = || holders.iter().filter(|(_, nodes)| nodes.contains(&node));
    (held().filter(|(group, _)| is_same_class(group, &like)).count(), held().count())
}

struct Chooser<'a> {
    cluster: &'a Cluster,
    wish: &'a Wish,
    /// The core nodes that are reachable, or unresponsive but allowed to keep their groups.
    sites: BTreeMap<NodeId, &'a Site>,
}

impl<'a> Chooser<'a> {
    fn new(cluster: &'a Cluster, wish: &'a Wish, cores: &Nodes, is_spared: &dyn Fn(NodeId) -> bool) -> Self {
        let usable =
            cluster.nodes.iter().filter(|(node, found)| (found.alive || is_spared(**node)) && cores.contains(node));
        Self { cluster, wish, sites: usable.map(|(node, found)| (*node, &found.site)).collect() }
    }

    fn required_region(&self, group: GroupId) -> Option<&String> {
        self.wish.audit_region.as_ref().filter(|_| group == FIRST)
    }

    fn admits(&self, group: GroupId, node: NodeId) -> bool {
        (self.cluster.is_alive(node) || self.votes(group, node))
            && self.sites.get(&node).is_some_and(|site| self.required_region(group).is_none_or(|it| site.region == *it))
    }

    fn votes(&self, group: GroupId, node: NodeId) -> bool {
        self.cluster.groups.get(&group).is_some_and(|members| members.voters.contains(&node))
    }

    fn fill(&self, group: GroupId, mut chosen: Nodes, size: usize, holders: &Holders) -> Result<Nodes, Invalid> {
        while chosen.len() < size {
            let candidates =
                self.sites.keys().copied().filter(|node| self.admits(group, *node) && !chosen.contains(node));
            let best = candidates.min_by_key(|node| {
                let with_node = chosen.iter().copied().chain([*node]).collect();
                (violations(self.cluster, group, &with_node), !self.votes(group, *node), load(holders, group, *node))
            });
            let best = best.ok_or_else(|| too_few(self.wish, self.required_region(group), chosen.len()))?;
            chosen.insert(best);
        }
        Ok(chosen)
    }
}

/// The cost of changing a group's nodes: whether it adds a copy, and the group's copies in all. None forbids the change.
type Cost<'a> = &'a dyn Fn(GroupId, &Nodes, &Nodes) -> Option<(bool, usize)>;

/// Moves groups between nodes until their loads are even. Each round lowers the sum of the squared loads, so the loop
/// terminates.
fn even_out(holders: &mut Holders, class: &[GroupId], nodes: &Nodes, cost: Cost<'_>) {
    while let Some(changes) = handover_chain(holders, class, nodes, cost) {
        holders.extend(changes);
    }
}

/// A short chain of handovers from a node to one that has at least two groups fewer. Zones may forbid a direct one.
fn handover_chain(holders: &Holders, class: &[GroupId], nodes: &Nodes, cost: Cost<'_>) -> Option<Holders> {
    let like = *class.first()?;
    let loads: BTreeMap<NodeId, _> = nodes.iter().map(|node| (*node, load(holders, like, *node))).collect();
    let (mut sources, mut seen) = (Vec::from_iter(nodes.iter().copied()), Nodes::new());
    sources.sort_by_key(|node| Reverse(loads[node]));
    for source in sources {
        let mut chains = VecDeque::from_iter(seen.insert(source).then(|| (source, Holders::new())));
        while let Some((from, chain)) = chains.pop_front() {
            let mut handovers = Vec::new();
            for group in class.iter().copied().filter(|it| holders[it].contains(&from) && !chain.contains_key(it)) {
                let before = &holders[&group];
                for to in nodes.difference(before).copied().filter(|to| !seen.contains(to)) {
                    let after: Nodes = before.iter().map(|node| if *node == from { to } else { *node }).collect();
                    handovers.extend(cost(group, before, &after).map(|cost| (loads[&to], cost, to, group, after)));
                }
            }
            handovers.sort();
            for ((held, _), _, to, group, after) in handovers.into_iter().filter(|it| seen.insert(it.2)) {
                let mut longer = chain.clone();
                longer.insert(group, after);
                if held + 2 <= loads[&source].0 {
                    return Some(longer);
                }
                chains.push_back((to, longer));
            }
        }
    }
    None
}
