//! Tests that automatic moves are safe at every step, terminate, and leave the cluster fully replicated and balanced.

use proptest::prelude::*;

use super::*;
use crate::cluster::placement::{Course, Found, Members, Next, Placement, Plan, Report, Site, foresee};
use crate::cluster::scale::Split;

const GIB: u64 = 1 << 30;
const RECORDS: GroupId = GroupId::Records(0);

fn nodes(ids: impl IntoIterator<Item = u64>) -> BTreeSet<NodeId> {
    ids.into_iter().map(NodeId).collect()
}

/// A fully replicated cluster with one core node per entry of `zones`, and one records group per entry of `sizes`.
/// Nodes 1 to 3 vote.
fn replicated(zones: &[u8], sizes: &[u64]) -> Situation {
    let members = Members { voters: nodes(1..=3), learners: nodes(4..=zones.len() as u64), leader: Some(NodeId(1)) };
    let records = (0..).map(GroupId::Records).zip(sizes.iter().copied());
    let bytes: BTreeMap<GroupId, u64> = records.chain([(GroupId::Audit(0), 0)]).collect();
    let mut it = Situation { is_stable: true, split_above: u64::MAX, ..Situation::default() };
    it.cluster.groups = bytes.keys().chain(&[GroupId::Directory]).map(|group| (*group, members.clone())).collect();
    it.slots = bytes.keys().filter(|group| group.is_records()).map(|group| (*group, 128)).collect();
    (it.bytes, it.records_groups) = (bytes, sizes.len() as u16);
    (1..).zip(zones).for_each(|(id, zone)| it.start(id, *zone));
    it
}

fn sharded(zones: &[u8], sizes: &[u64]) -> Situation {
    let mut situation = replicated(zones, sizes);
    situation.rebalance(&[]);
    situation.settle();
    situation
}

impl Situation {
    fn start(&mut self, id: u64, zone: u8) {
        let (address, site) = (format!("node-{id}"), Site { zone: zone.to_string(), ..Site::default() });
        self.members.insert(NodeId(id), address.clone());
        self.cluster.nodes.insert(NodeId(id), Found { address, site, alive: true });
        self.refresh();
    }

    fn admit(&mut self, id: u64, zone: u8) {
        self.cluster.groups.entry(GroupId::Directory).or_default().learners.insert(NodeId(id));
        self.start(id, zone);
    }

    fn set_alive(&mut self, id: u64, alive: bool) {
        self.cluster.nodes.entry(NodeId(id)).and_modify(|found| found.alive = alive);
        self.repair.dead.remove(&NodeId(id));
        self.refresh();
    }

    fn kill(&mut self, id: u64) {
        self.set_alive(id, false);
        self.repair.dead.insert(NodeId(id));
    }

    /// Elects leaders, and gives each running node a mirror of every group.
    fn refresh(&mut self) {
        let before = self.cluster.clone();
        for members in self.cluster.groups.values_mut() {
            let living = Vec::from_iter(members.voters.iter().copied().filter(|node| before.is_alive(*node)));
            let leader = members.leader.filter(|it| living.contains(it)).or(living.first().copied());
            members.leader = leader.filter(|_| living.len() * 2 > members.voters.len());
        }
        let report = Report { mirrors: before.groups.keys().copied().collect(), ..Report::default() };
        let running = before.nodes.keys().filter(|node| before.is_alive(**node));
        self.reports = running.map(|node| (*node, report.clone())).collect();
    }

    fn plan(&mut self, drained: &[u64]) -> Plan {
        let (layout, removed) = (self.layout.clone().unwrap_or_default(), nodes(drained.iter().copied()));
        Plan::with_repair(&mut self.cluster, &Wish::default(), &removed, layout, Some(&self.repair)).expect("a plan")
    }

    fn rebalance(&mut self, drained: &[u64]) {
        let Plan { placement, layout, audit } = self.plan(drained);
        self.bytes.extend(audit.keys().map(|number| (GroupId::Audit(*number), 0)));
        self.layout = Some(layout);
        self.applied = Some(Applied { id: RequestId([1; 16]), placement, reached: false });
        self.refresh();
    }

    fn begin(&mut self, moved: Move, placement: Placement) {
        let id = RequestId([1; 16]);
        if let Some(layout) = self.layout.as_mut().filter(|_| moved.group != GroupId::Directory) {
            layout.holders.insert(moved.group, moved.after.clone());
        }
        (self.applied, self.repair.last) = (Some(Applied { id, placement, reached: false }), Some((id, moved)));
    }

    /// Carries out the placement's steps until it is reached or must wait, and asserts that no step costs a group its
    /// quorum.
    fn carry_out(&mut self) {
        let Some(Applied { placement, reached: false, .. }) = self.applied.clone() else { return };
        let (steps, end) = match &self.layout {
            Some(layout) => Course::new(self.cluster.clone(), self.reports.clone(), &placement, layout).foresee(),
            None => foresee(&self.cluster, &placement),
        };
        for (group, step) in steps {
            self.cluster.groups.entry(group).or_default().take(&step);
            let voters = &self.cluster.groups[&group].voters;
            let living = voters.iter().filter(|node| self.cluster.is_alive(**node)).count();
            assert!(living * 2 > voters.len(), "{step} costs {group} its quorum");
        }
        if end == Next::Reached {
            self.applied.iter_mut().for_each(|applied| applied.reached = true);
            self.cluster.nodes.retain(|node, _| !placement.removed.contains(node));
            self.members.retain(|node, _| !placement.removed.contains(node));
        }
    }

    /// Runs repair until it begins nothing more, and returns its moves.
    fn settle(&mut self) -> Vec<Move> {
        let mut moves = Vec::new();
        loop {
            self.carry_out();
            let Decision::Move(moved, placement) = decide(self) else { return moves };
            moves.push(moved.clone());
            assert!(moves.len() < 200, "repair does not terminate: {moves:?}");
            self.begin(moved, placement);
        }
    }

    fn voters(&self, group: GroupId) -> &BTreeSet<NodeId> {
        &self.cluster.groups[&group].voters
    }

    fn held(&self, id: u64) -> usize {
        let groups = self.cluster.groups.iter().filter(|(group, _)| **group != GroupId::Directory);
        groups.filter(|(_, members)| members.voters.contains(&NodeId(id))).count()
    }

    fn is_reached(&self) -> bool {
        self.applied.as_ref().is_some_and(|it| it.reached)
    }

    fn waits_for(&self, text: &str) -> bool {
        matches!(decide(self), Decision::Wait(why) if why.contains(text))
    }
}

#[test]
fn five_nodes_survive_two_deaths_and_a_returning_node_gets_replicas_again() {
    let mut it = sharded(&[0; 5], &[GIB; 4]);
    assert_eq!(it.voters(GroupId::Directory).len(), 5);
    for id in [1, 4] {
        it.set_alive(id, false);
        assert_eq!(it.settle(), [], "nothing moves until the node is declared dead");
        it.kill(id);
        assert!(it.repair.dead_voter(&it.cluster).is_some());
        it.settle();
        assert_eq!((it.repair.dead_voter(&it.cluster), it.voters(GroupId::Directory).len()), (None, 3));
        assert!(it.is_reached() && it.cluster.groups[&GroupId::Directory].has(NodeId(id)));
    }
    it.kill(2);
    assert!(it.waits_for("add a core node"), "{:?}", decide(&it));

    [1, 2, 4].into_iter().for_each(|id| it.set_alive(id, true));
    it.is_stable = false;
    assert!(it.waits_for("changed recently"));
    it.is_stable = true;
    it.settle();
    assert!(it.held(1) >= 2 && it.held(4) >= 2 && it.voters(GroupId::Directory).len() == 5, "{:?}", it.cluster);
}

#[test]
fn the_directory_keeps_three_voters_where_five_would_not_survive_the_loss_of_a_zone() {
    let mut it = sharded(&[0, 1, 2, 0, 0], &[GIB]);
    assert_eq!(it.voters(GroupId::Directory).len(), 3);
    it.admit(6, 1);
    it.settle();
    assert_eq!(it.voters(GroupId::Directory).len(), 5);
}

#[test]
fn one_group_moves_at_a_time_and_a_dead_target_is_replaced() {
    let mut it = sharded(&[0; 7], &[GIB; 7]);
    it.kill(1);
    it.repair.is_paused = true;
    assert!(it.waits_for("paused"));
    it.repair.is_paused = false;
    let Decision::Move(first, placement) = decide(&it) else { panic!("{:?}", decide(&it)) };
    it.begin(first.clone(), placement);
    assert!(it.waits_for("is next"), "{:?}", decide(&it));

    let target = *(&first.after - &first.before).first().expect("a new voter");
    let mut stuck = it.clone();
    stuck.reports.entry(target).and_modify(|report| report.is_ailing = true);
    assert!(matches!(decide(&stuck), Decision::Move(next, _) if next.group != first.group));
    it.kill(target.0);
    it.settle();
    assert!(it.voters(first.group).len() == 3 && it.voters(first.group).is_disjoint(&it.repair.dead));
}

#[test]
fn a_rebuild_cancels_a_balancing_move_that_is_still_copying() {
    let mut it = sharded(&[0; 7], &[GIB; 7]);
    it.admit(8, 0);
    let Decision::Move(balance, placement) = decide(&it) else { panic!("{:?}", decide(&it)) };
    assert!(balance.reason == Reason::Balance && balance.after.contains(&NodeId(8)), "{balance}");
    it.begin(balance.clone(), placement);
    let other = *(&nodes(1..=7) - &balance.before).first().expect("a node outside the group");
    it.kill(other.0);
    let Decision::Move(next, placement) = decide(&it) else { panic!("{:?}", decide(&it)) };
    assert_eq!((next.reason, &placement.voters[&balance.group.number()]), (Reason::Rebuild, &balance.before));

    it.settle();
    assert_eq!(it.repair.dead_voter(&it.cluster), None);
}

#[test]
fn a_drain_and_an_addition_finish_although_the_new_node_dies_and_returns() {
    let mut it = sharded(&[0; 5], &[GIB; 4]);
    it.start(6, 0);
    it.rebalance(&[1]);
    it.kill(6);
    assert!(!it.settle().is_empty());
    let open = &it.applied.as_ref().expect("applied").placement;
    assert!(open.removed == nodes([1]) && open.members.contains_key(&NodeId(6)) && !it.is_reached());
    assert!(it.cluster.groups.values().all(|members| !members.has(NodeId(1)) && members.voters.len() == 3));

    it.set_alive(6, true);
    it.settle();
    assert!(it.is_reached() && it.held(6) > 0);
}

#[test]
fn a_full_node_and_a_port_get_no_replica_and_a_chosen_number_of_voters_holds() {
    let mut it = sharded(&[0; 3], &[GIB]);
    [4, 5, 6].into_iter().for_each(|id| it.admit(id, 0));
    it.room.insert(NodeId(4), 0);
    it.cluster.nodes.entry(NodeId(5)).and_modify(|found| found.site.port = Some("2404".into()));
    it.kill(3);
    it.settle();
    assert_eq!((it.held(4), it.held(5), it.held(6)), (0, 0, 2));

    let mut it = sharded(&[0; 5], &[GIB]);
    it.repair.has_chosen_voters = true;
    it.settle();
    assert_eq!(it.voters(GroupId::Directory).len(), 3);
}

#[test]
fn a_group_that_was_recovered_with_too_few_voters_gets_the_rest() {
    let mut it = sharded(&[0; 3], &[GIB]);
    it.layout.as_mut().expect("a layout").holders.insert(RECORDS, nodes([1]));
    it.cluster.groups.insert(RECORDS, Members { voters: nodes([1]), leader: Some(NodeId(1)), ..Members::default() });
    it.settle();
    assert_eq!(it.voters(RECORDS), &nodes(1..=3));
}

#[test]
fn no_group_is_moved_away_from_its_last_backup() {
    let mut it = sharded(&[0; 3], &[GIB; 4]);
    it.keepers = nodes([1]);
    (4..=6).for_each(|id| it.admit(id, 0));
    it.settle();
    assert!(it.held(1) == 5 && it.held(6) > 0, "{:?}", it.cluster);
}

#[test]
fn under_full_replication_a_learner_replaces_a_dead_voter_and_nothing_else_happens() {
    let mut it = replicated(&[0, 1, 2, 0, 2], &[GIB; 2]);
    it.split_above = 1;
    assert_eq!(decide(&it), Decision::Idle);
    it.kill(3);
    it.settle();
    for members in it.cluster.groups.values() {
        assert_eq!((&members.voters, &members.learners), (&nodes([1, 2, 5]), &nodes([3, 4])));
    }
}

#[test]
fn an_operator_takes_replicas_from_a_dead_node_but_not_from_a_silent_one() {
    let mut it = sharded(&[0; 5], &[0; 5]);
    let before = it.applied.clone().expect("applied");
    it.set_alive(2, false);
    it.cluster.nodes.entry(NodeId(2)).and_modify(|found| found.site.zone.clear());
    assert_eq!(it.plan(&[]).placement.voters, before.placement.voters);

    let mut with_port = it.cluster.clone();
    let site = Site { port: Some("2404".into()), ..Site::default() };
    with_port.nodes.insert(NodeId(9), Found { address: "node-9".into(), site, alive: true });
    let plan = Plan::of_ports(&with_port, &before, &BTreeSet::new(), it.layout.clone().expect("a layout"));
    assert_eq!((&plan.placement.voters, plan.layout.ports.len()), (&before.placement.voters, 1));
    let mut reports = it.reports.clone();
    reports.insert(NodeId(9), Report::default());
    assert_eq!(Course::new(with_port, reports, &plan.placement, &plan.layout).foresee().1, Next::Reached);

    it.kill(2);
    assert!(it.plan(&[]).placement.voters.values().all(|voters| !voters.contains(&NodeId(2))));
}

#[test]
fn a_large_group_is_split_once_and_only_while_no_other_operation_runs() {
    let mut it = sharded(&[0; 3], &[10 * GIB]);
    it.split_above = 8 * GIB;
    assert!(matches!(decide(&it), Decision::Split { parent: RECORDS, .. }));
    assert!(Situation { is_rotating_root_key: true, ..it.clone() }.waits_for("root key"));
    assert_eq!(decide(&Situation { records_groups: 64, ..it.clone() }), Decision::Idle);

    let (id, child) = (RequestId([2; 16]), GroupId::Records(1));
    let order = split_order(id, SlotSet::all(), child);
    it.order = Some(order.clone());
    assert!(it.waits_for("slots are moving"));
    let mut stuck = it.clone();
    stuck.split = Some(Split { order: id, parent: RECORDS, founder: NodeId(2), is_ready: false });
    stuck.kill(2);
    assert_eq!(decide(&stuck), Decision::Abandon(id));

    it.order = Some(Order { stopped: true, settled: true, ..order });
    assert!(it.waits_for("an operator stopped"));
    it.repair.abandoned = Some(id);
    assert!(matches!(decide(&it), Decision::Split { .. }));

    // After the split, the parent group has not compacted yet, so its size is unchanged. It must not be split again.
    it.slots = [(RECORDS, 64), (child, 64)].into();
    it.bytes.insert(child, 5 * GIB);
    assert_eq!(decide(&it), Decision::Idle);
}

fn sizes() -> impl Strategy<Value = Vec<u64>> {
    prop::collection::vec((1u64..40).prop_map(|size| size * GIB), 1..7)
}

proptest! {
    #[test]
    fn after_any_deaths_and_returns_every_group_is_whole_and_spans_its_zones(
        zones in prop::collection::vec(0u8..4, 4..8),
        sizes in sizes(),
        events in prop::collection::vec(1u64..8, 1..5),
    ) {
        let mut it = sharded(&zones, &sizes);
        for id in events.into_iter().filter(|id| *id <= zones.len() as u64) {
            if it.repair.dead.contains(&NodeId(id)) {
                it.set_alive(id, true);
            } else if zones.len() - it.repair.dead.len() > 3 {
                it.kill(id);
            }
            it.settle();
            prop_assert_eq!(decide(&it), Decision::Idle);
            let living = &nodes(1..=zones.len() as u64) - &it.repair.dead;
            let spanned = |nodes: &BTreeSet<NodeId>| BTreeSet::from_iter(nodes.iter().map(|it| zones[it.0 as usize - 1])).len();
            let in_zone = |zone| living.iter().filter(|it| zones[it.0 as usize - 1] == zone).count();
            let is_lopsided = spanned(&living) == 3 && (0..4).any(|zone| in_zone(zone) + 2 == living.len());
            for (group, members) in &it.cluster.groups {
                let size = if *group == GroupId::Directory && living.len() >= 5 && !is_lopsided { 5 } else { 3 };
                prop_assert!(members.voters.len() == size && members.voters.is_subset(&living), "{group}: {members:?}");
                prop_assert_eq!(spanned(&members.voters), spanned(&living).min(size), "{}", group);
            }
        }
    }

    #[test]
    fn new_nodes_take_their_share_by_bytes_and_small_changes_of_size_move_nothing_back(
        added in 1u64..5,
        sizes in sizes(),
        growth in prop::collection::vec(0u64..=2, 7),
    ) {
        let mut it = sharded(&[0; 3], &sizes);
        (4..4 + added).for_each(|id| it.admit(id, 0));
        it.settle();
        let load = |id| {
            let held = it.bytes.iter().filter(|(group, _)| it.voters(**group).contains(&NodeId(id)));
            held.map(|(_, bytes)| *bytes).sum::<u64>()
        };
        let (loads, largest) = (Vec::from_iter((1..4 + added).map(load)), sizes.iter().max().expect("a group"));
        let gap = loads.iter().max().expect("a node") - loads.iter().min().expect("a node");
        prop_assert!(gap <= 2 * largest, "{loads:?}");

        let before = it.clone();
        it.bytes.values_mut().zip(growth).for_each(|(bytes, percent)| *bytes += *bytes * percent / 100);
        let moves = it.settle();
        it.bytes = before.bytes;
        let is_undone = |back: &Move| moves.iter().any(|it| it.group == back.group && it.before == back.after);
        prop_assert!(moves.len() != 1 || !it.settle().first().is_some_and(is_undone));
    }
}
