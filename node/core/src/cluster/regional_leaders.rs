//! Keeps a placement from moving the leadership of a regional audit log to another region (decision 115). The steps of
//! `model::cluster::placement` choose leaders by their number of groups alone.

use std::collections::BTreeMap;

use model::base::ids::{GroupId, NodeId};
use model::cluster::placement::{Cluster, Next, Placement, Report, Step};

/// Revises the steps towards a placement.
pub(super) struct RegionalLeaders<'a> {
    pub cluster: &'a Cluster,
    pub reports: &'a BTreeMap<NodeId, Report>,
    pub placement: &'a Placement,
}

impl RegionalLeaders<'_> {
    /// The first step of `next` that is not left out. `next` is shown the omitted steps as taken, so that it goes on.
    pub fn next(&self, next: impl Fn(&Cluster) -> Next) -> Next {
        let mut cluster = self.cluster.clone();
        loop {
            match next(&cluster) {
                Next::Take(group, step) => match self.revised(group, step.clone()) {
                    Some(step) => return Next::Take(group, step),
                    None => cluster.groups.entry(group).or_default().take(&step),
                },
                end => return end,
            }
        }
    }

    /// The step to take instead of `step`, or None to leave it out.
    pub fn revised(&self, group: GroupId, step: Step) -> Option<Step> {
        let region = self.cluster.homes.get(&group).filter(|region| !region.is_empty());
        let (Step::Transfer(to), Some(region), Some(voters)) =
            (&step, region, self.placement.voters.get(&group.number()))
        else {
            return Some(step);
        };
        let site = |node: &NodeId| self.cluster.nodes.get(node).map(|found| &found.site);
        let is_near = |node: &NodeId| site(node).is_some_and(|site| site.region == *region && site.port.is_none());
        if is_near(to) || !voters.iter().any(is_near) {
            return Some(step);
        }
        // A leader that keeps its vote stays. If it is in another region, it hands over by itself when a voter is fit.
        let leader = self.cluster.groups.get(&group).and_then(|members| members.leader);
        if leader.is_some_and(|leader| voters.contains(&leader)) {
            return None;
        }
        let is_healthy =
            |node: &NodeId| self.cluster.is_alive(*node) && self.reports.get(node).is_some_and(|it| !it.is_ailing);
        Some(Step::Transfer(voters.iter().copied().find(|node| is_near(node) && is_healthy(node)).unwrap_or(*to)))
    }
}

#[cfg(test)]
mod tests {
    use model::cluster::placement::{Found, Members, Site, Wish};

    use super::*;

    #[test]
    fn a_transfer_out_of_the_region_is_left_out_or_redirected() {
        // Nodes 1 and 2 are in the west, and node 4 loses its vote.
        let revised = |home: &str, leader: u64, ailing: u64, to: u64| {
            let (log, ids) = (GroupId::Audit(1), [1, 2, 3, 4].map(NodeId));
            let found = |region: &str| Found {
                address: String::new(),
                site: Site { region: region.into(), ..Site::default() },
                alive: true,
            };
            let members = Members { voters: ids.into(), leader: Some(NodeId(leader)), ..Members::default() };
            let cluster = Cluster {
                nodes: ids.into_iter().zip(["west", "west", "east", "east"].map(found)).collect(),
                groups: [(log, members)].into(),
                homes: [(log, home.to_string())].into(),
            };
            let reports =
                BTreeMap::from(ids.map(|node| (node, Report { is_ailing: node.0 == ailing, ..Report::default() })));
            let placement = Placement {
                members: BTreeMap::new(),
                voters: [(log.number(), [1, 2, 3].map(NodeId).into())].into(),
                removed: [NodeId(4)].into(),
                wish: Wish::default(),
            };
            let regional = RegionalLeaders { cluster: &cluster, reports: &reports, placement: &placement };
            regional.revised(log, Step::Transfer(NodeId(to)))
        };
        let to = |node| Some(Step::Transfer(NodeId(node)));
        assert_eq!(revised("west", 1, 0, 3), None);
        assert_eq!(revised("west", 1, 0, 2), to(2));
        assert_eq!(revised("west", 4, 0, 3), to(1));
        assert_eq!(revised("west", 4, 1, 3), to(2));
        assert_eq!(revised("north", 1, 0, 3), to(3));
        assert_eq!(revised("", 1, 0, 3), to(3));
    }
}
