//! Random clusters are led to their placement while nodes die and come back.

use proptest::prelude::*;

use super::*;

const GROUPS: [GroupId; 3] = [GroupId::Directory, GroupId::Records(0), GroupId::Audit(0)];

/// Each site gives a node's region, its zone and whether it is a port node. The first nodes vote in every group, and
/// the others are to join.
fn cluster(sites: &[(u8, u8, bool)], voters: u64) -> Cluster {
    let found = |(node, (region, zone, port)): (u64, &(u8, u8, bool))| {
        let site = Site { region: format!("r{region}"), zone: format!("z{zone}"), port: port.then(|| "2404".into()) };
        (NodeId(node), Found { address: format!("node-{node}"), site, alive: true })
    };
    let members = Members { voters: (1..=voters).map(NodeId).collect(), leader: Some(NodeId(1)), ..Members::default() };
    let groups = GROUPS.map(|it| (it, members.clone())).into();
    Cluster { nodes: (1..).zip(sites).map(found).collect(), groups, homes: BTreeMap::new() }
}

fn set_alive(cluster: &mut Cluster, node: NodeId, alive: bool) {
    cluster.nodes.entry(node).and_modify(|found| found.alive = alive);
    let living = cluster.clone();
    for members in cluster.groups.values_mut() {
        let serving: Vec<NodeId> = members.voters.iter().copied().filter(|voter| living.is_alive(*voter)).collect();
        let leader = members.leader.filter(|leader| serving.contains(leader)).or(serving.first().copied());
        members.leader = leader.filter(|_| serving.len() * 2 > members.voters.len());
    }
}

fn zones<'a>(cluster: &'a Cluster, voters: &BTreeSet<NodeId>) -> BTreeSet<(&'a str, &'a str)> {
    let living = voters.iter().map(|voter| &cluster.nodes[voter]).filter(|found| found.alive);
    living.map(|found| (found.site.region.as_str(), found.site.zone.as_str())).collect()
}

fn sites() -> impl Strategy<Value = Vec<(u8, u8, bool)>> {
    prop::collection::vec((0u8..3, 0u8..3, prop::bool::weighted(0.2)), 6..12)
}

proptest! {
    #[test]
    fn no_step_costs_a_quorum_or_a_zone_and_the_placement_is_reached_once_all_answer(
        sites in sites(),
        first in 1u64..6,
        voters in prop::sample::select(vec![1, 3, 5]),
        removed in prop::collection::btree_set((1u64..6).prop_map(NodeId), 0..4),
        faults in prop::collection::vec(prop::option::weighted(0.3, (1u64..12, any::<bool>())), 0..80),
    ) {
        let mut cluster = cluster(&sites, first);
        let removed = removed.into_iter().take(sites.len() - voters as usize).collect();
        let placement = choose(&cluster, &Wish { voters, audit_region: None }, &removed).expect("enough nodes");
        for fault in faults {
            if let Some((node, alive)) = fault {
                set_alive(&mut cluster, NodeId(node), alive);
            }
            let Next::Take(group, step) = next(&cluster, &placement) else { continue };
            let before = cluster.groups[&group].clone();
            let mut after = before.clone();
            after.take(&step);
            let living = after.voters.iter().filter(|voter| cluster.is_alive(**voter)).count();
            prop_assert!(living * 2 > after.voters.len(), "{step} costs {group} its quorum");
            prop_assert!(after.leader.is_some_and(|leader| after.voters.contains(&leader)), "{step} unseats the leader");
            let (had, has) = (zones(&cluster, &before.voters), zones(&cluster, &after.voters));
            let wanted = &placement.voters[&group.number()];
            let is_wanted = |zone: &(&str, &str)| {
                wanted.iter().map(|it| &cluster.nodes[it].site).any(|site| (&*site.region, &*site.zone) == *zone)
            };
            prop_assert!(!had.difference(&has).any(is_wanted), "{step} costs {group} a zone");
            cluster.groups.insert(group, after);
            for voter in &cluster.groups[&GroupId::Directory].voters {
                let is_everywhere = cluster.groups.values().all(|members| members.has(*voter));
                prop_assert!(is_everywhere, "after {step} in {group}, node {voter} could lead without reaching all groups");
            }
        }
        (1..12).for_each(|node| set_alive(&mut cluster, NodeId(node), true));
        let (steps, end) = foresee(&cluster, &placement);
        prop_assert_eq!(end, Next::Reached);
        steps.iter().for_each(|(group, step)| cluster.groups.entry(*group).or_default().take(step));
        for (group, members) in &cluster.groups {
            prop_assert_eq!(&members.voters, &placement.voters[&group.number()]);
            let all: Vec<_> = members.voters.union(&members.learners).collect();
            prop_assert_eq!(all, placement.members.keys().collect::<Vec<_>>());
        }
        let again = choose(&cluster, &placement.wish, &removed).expect("enough nodes");
        prop_assert_eq!(again, placement, "choosing again does not change a reached placement");
    }

    #[test]
    fn voters_span_all_regions_and_use_ports_only_as_a_last_resort(sites in sites(), first in 1u64..6) {
        let cluster = cluster(&sites, first);
        let placement = choose(&cluster, &Wish::default(), &BTreeSet::new()).expect("enough nodes");
        let core_nodes = || cluster.nodes.values().filter(|found| found.site.port.is_none());
        let regions: BTreeSet<_> = core_nodes().map(|found| &found.site.region).collect();
        for voters in placement.voters.values() {
            let sites: Vec<&Site> = voters.iter().map(|voter| &cluster.nodes[voter].site).collect();
            prop_assert_eq!(sites.iter().filter(|site| site.port.is_some()).count(), 3_usize.saturating_sub(core_nodes().count()));
            prop_assert!(regions.iter().all(|region| sites.iter().any(|site| site.region == **region)));
        }
    }
}

#[test]
fn a_dead_voter_is_removed_only_after_its_replacement_is_promoted() {
    let mut cluster = cluster(&[(0, 0, false), (1, 0, false), (2, 0, false), (2, 0, false)], 3);
    set_alive(&mut cluster, NodeId(3), false);
    let placement = choose(&cluster, &Wish::default(), &[NodeId(3)].into()).expect("enough nodes");
    let (steps, _) = foresee(&cluster, &placement);
    let of_directory = steps.iter().filter(|(group, _)| *group == GroupId::Directory);
    let described: Vec<String> = of_directory.map(|(_, step)| step.to_string()).collect();
    assert_eq!(described, ["add node 4 at node-4 as a learner", "promote node 4", "demote node 3", "remove node 3"]);
    set_alive(&mut cluster, NodeId(4), false);
    assert_eq!(next(&cluster, &placement), Next::Wait(GroupId::Directory, "node 4 does not answer".into()));
    assert_eq!(cluster.lost_without(&[NodeId(1)].into()), Some(GroupId::Directory));
}

#[test]
fn all_voters_are_replaced_by_nodes_that_join_everywhere_first_and_the_old_ones_leave_last() {
    let mut cluster = cluster(&[(0, 0, false); 6], 3);
    let placement = choose(&cluster, &Wish::default(), &[1, 2, 3].map(NodeId).into()).expect("enough nodes");
    let (steps, end) = foresee(&cluster, &placement);
    assert_eq!(end, Next::Reached);
    assert!(steps[..9].iter().all(|(_, step)| matches!(step, Step::AddLearner(..))), "{steps:?}");
    assert!(steps[steps.len() - 9..].iter().all(|(_, step)| matches!(step, Step::Remove(_))), "{steps:?}");

    cluster.groups.entry(GroupId::Audit(0)).or_default().leader = None;
    let (steps, end) = foresee(&cluster, &placement);
    assert_eq!(end, Next::Wait(GroupId::Directory, "node 4 votes here once it has joined audit-0".into()));
    assert!(steps.contains(&(GroupId::Records(0), Step::Demote(NodeId(1)))), "other groups proceed: {steps:?}");
    assert!(!steps.iter().any(|(_, step)| matches!(step, Step::Remove(_))), "{steps:?}");
}

#[test]
fn one_voter_gains_no_second_until_the_third_is_ready_too() {
    let mut cluster = cluster(&[(0, 0, false); 3], 1);
    cluster.groups.values_mut().for_each(|members| members.learners = [2, 3].map(NodeId).into());
    let placement = choose(&cluster, &Wish::default(), &BTreeSet::new()).expect("enough nodes");
    set_alive(&mut cluster, NodeId(3), false);
    assert_eq!(next(&cluster, &placement), Next::Wait(GroupId::Directory, "node 3 does not answer".into()));
    set_alive(&mut cluster, NodeId(3), true);
    let (steps, end) = foresee(&cluster, &placement);
    let pairs = GROUPS.map(|group| [2, 3].map(|node| (group, Step::Promote(NodeId(node)))));
    assert_eq!((steps, end), (pairs.concat(), Next::Reached));
}

#[test]
fn a_group_created_after_the_placement_does_not_block_it() {
    let mut cluster = cluster(&[(0, 0, false); 4], 3);
    let placement = choose(&cluster, &Wish::default(), &[NodeId(1)].into()).expect("enough nodes");
    cluster.groups.insert(GroupId::Audit(1), Members::default());
    assert_eq!(foresee(&cluster, &placement).1, Next::Reached);
}

#[test]
fn audit_voters_stay_in_their_region_or_the_placement_is_refused() {
    let cluster = cluster(&[(0, 0, false), (1, 0, false), (2, 0, false), (1, 1, false), (1, 2, false)], 3);
    let wish = |region: &str| Wish { voters: 3, audit_region: Some(region.into()) };
    let placement = choose(&cluster, &wish("r1"), &BTreeSet::new()).expect("enough nodes");
    let voters = |group: GroupId| placement.voters[&group.number()].iter().map(|node| node.0).collect::<Vec<_>>();
    assert_eq!((voters(GroupId::Audit(0)), voters(GroupId::Directory)), (vec![2, 4, 5], vec![1, 2, 3]));
    let refused = choose(&cluster, &wish("r0"), &BTreeSet::new()).expect_err("one node is there");
    assert_eq!(
        refused.to_string(),
        "audit_region: 3 voters are required, but only 1 nodes are reachable in r0: add or start nodes"
    );
}

#[test]
fn an_added_audit_group_leaves_its_region_only_if_that_has_too_few_nodes() {
    let mut cluster = cluster(&[(0, 0, false), (1, 0, false), (2, 0, false), (1, 1, false), (1, 2, false)], 3);
    let added = GroupId::Audit(1);
    cluster.groups.insert(added, Members::default());
    cluster.homes.insert(added, "r1".into());
    let voters = |cluster: &Cluster| {
        let wish = Wish { voters: 3, audit_region: None };
        let placement = choose(cluster, &wish, &BTreeSet::new()).expect("enough nodes");
        placement.voters[&added.number()].iter().map(|node| node.0).collect::<Vec<_>>()
    };
    assert_eq!(voters(&cluster), [2, 4, 5]);
    cluster.groups.insert(added, Members { voters: [2, 4, 5].map(NodeId).into(), ..Members::default() });
    assert_eq!(cluster.lost_without(&[2, 4, 5].map(NodeId).into()), None, "a drill may disconnect its region");
    set_alive(&mut cluster, NodeId(5), false);
    assert_eq!(voters(&cluster), [1, 2, 4]);
}
