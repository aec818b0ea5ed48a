//! Finds where the replicas are, to aim faults at them and to tell when lanes must work without a records group.

use std::collections::{BTreeMap, BTreeSet};

use model::base::ids::GroupId;
use model::storage::tables::WATCH_MARKS;
use raft::groups::Groups;

use super::Driver;

type Voters = BTreeMap<GroupId, BTreeSet<u64>>;

fn has_quorum(voters: &BTreeSet<u64>, is_up: &dyn Fn(u64) -> bool) -> bool {
    voters.iter().filter(|voter| is_up(**voter)).count() * 2 > voters.len()
}

/// Whether the directory and some audit group have a quorum.
fn can_answer(voters: &Voters, is_up: &dyn Fn(u64) -> bool) -> bool {
    voters.get(&GroupId::Directory).is_some_and(|voters| has_quorum(voters, is_up))
        && voters.range(GroupId::Audit(0)..).any(|(_, voters)| has_quorum(voters, is_up))
}

impl Driver {
    fn groups_of(&self, node: u64) -> Option<Groups> {
        self.nodes.get(&node)?.slot.inside().groups.clone()
    }

    /// Whether some node's layout has this port.
    pub(super) fn is_in_a_layout(&self, port: u64) -> bool {
        let mut layouts = self.nodes.keys().filter_map(|node| self.groups_of(*node)?.layout().ok()?);
        layouts.any(|layout| layout.ports.keys().any(|node| node.0 == port))
    }

    /// The voters of each group, by its most advanced copy.
    pub(super) fn voters(&self) -> Voters {
        let mut copies = Vec::new();
        for groups in self.nodes.keys().filter_map(|node| self.groups_of(*node)) {
            copies.extend(groups.iter().map(|group| (group.id(), group.status())));
        }
        copies.sort_by_key(|(_, status)| status.applied);
        let mut voters = Voters::new();
        voters.extend(copies.into_iter().map(|(id, status)| (id, status.voters.iter().map(|it| it.0).collect())));
        voters
    }

    /// Nodes whose loss takes a records group down but leaves lanes working: all three of its replicas, or else two.
    pub(super) fn losable_replicas(&mut self) -> BTreeSet<u64> {
        let (voters, mut choices) = (self.voters(), Vec::<BTreeSet<u64>>::new());
        for (_, all) in voters.iter().filter(|(group, all)| group.is_records() && all.len() == 3) {
            choices.push(all.clone());
            choices.extend(all.iter().map(|spared| all - &BTreeSet::from([*spared])));
        }
        choices.retain(|lost| !lost.iter().any(|node| self.world.is_port(*node)));
        choices.retain(|lost| can_answer(&voters, &|node| !lost.contains(&node)));
        self.rng.shuffle(&mut choices);
        choices.into_iter().max_by_key(BTreeSet::len).unwrap_or_default()
    }

    /// Returns `node`, or a random voter of the group if `node` has only a mirror of it.
    pub(super) fn node_or_holder(&mut self, node: u64, group: u32) -> u64 {
        let Some(group) = GroupId::from_number(group).filter(|group| self.mirrors(node, *group)) else { return node };
        let voters = Vec::from_iter(self.voters().remove(&group).unwrap_or_default());
        self.rng.pick(&voters).copied().unwrap_or(node)
    }

    /// Returns `group`, or, if the node has only a mirror of it, another group of which the node has a replica.
    pub(super) fn group_or_held(&self, node: u64, group: u32) -> u32 {
        if !GroupId::from_number(group).is_some_and(|group| self.mirrors(node, group)) {
            return group;
        }
        self.voters().into_keys().rfind(|other| !self.mirrors(node, *other)).map_or(group, |other| other.number())
    }

    fn mirrors(&self, node: u64, group: GroupId) -> bool {
        self.groups_of(node).is_some_and(|groups| groups.get(group).is_ok_and(|group| group.is_mirror()))
    }

    /// The healthy nodes that must answer lanes although a records group is down. That requires some healthy node's
    /// copy of the group to have reached the group's watch mark (a log index that covers every acknowledged change to
    /// its watch set), so that the others can catch up from it. A mirror with all documents can catch up only from a
    /// copy that has them too.
    pub(super) fn serving_without_a_shard(&self, healthy: &BTreeSet<u64>) -> Option<BTreeSet<u64>> {
        let copies = Vec::from_iter(healthy.iter().filter_map(|node| self.groups_of(*node)));
        let directory = copies.first()?.get(GroupId::Directory).ok()?;
        let marks = directory.read(|state| WATCH_MARKS.get(state.0, &())).ok()??;
        let (voters, is_healthy) = (self.voters(), |node: u64| healthy.contains(&node));
        let lost =
            Vec::from_iter(voters.iter().filter(|(id, voters)| id.is_records() && !has_quorum(voters, &is_healthy)));
        let has_source = |id: GroupId, needs_documents: bool| {
            let sources = copies.iter().filter_map(|groups| groups.get(id).ok());
            let sources = sources.filter(|it| !needs_documents || it.has_all_documents());
            marks.0.get(&id).is_some_and(|mark| sources.map(|it| it.status().applied).max() >= Some(*mark))
        };
        let can_catch_up = |node: &u64| {
            let has_documents =
                |id: GroupId| self.groups_of(*node).is_some_and(|it| it.get(id).is_ok_and(|it| it.has_all_documents()));
            lost.iter().all(|(id, _)| has_source(**id, has_documents(**id)))
        };
        let serving = BTreeSet::from_iter(healthy.iter().copied().filter(can_catch_up));
        (can_answer(&voters, &is_healthy) && !lost.is_empty() && !serving.is_empty()).then_some(serving)
    }
}
