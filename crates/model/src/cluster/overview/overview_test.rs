//! The verdict on five nodes in three zones, with one fault after another.

use super::*;

const RECORDS: GroupId = GroupId::Records(0);
const AUDIT: GroupId = GroupId::Audit(0);

fn node(region: &str, zone: &str) -> ObservedNode {
    let site = Site { region: region.into(), zone: zone.into(), port: None };
    ObservedNode::new(String::new(), site, NodeState::Up)
}

/// The directory is on all nodes, the records on 1, 3 and 5, and the audit log on 2, 4 and 5. Node N's backups are N
/// seconds old.
fn cluster() -> Observed {
    let sites = [("east", "a"), ("east", "a"), ("east", "b"), ("east", "b"), ("west", "a")];
    let nodes = (1..).map(NodeId).zip(sites.map(|(region, zone)| node(region, zone))).collect();
    let mut observed = Observed { nodes, is_sharded: true, repair: RepairState::On, ..Observed::default() };
    for (group, voters) in [(GroupId::Directory, &[1, 2, 3, 4, 5][..]), (RECORDS, &[1, 3, 5]), (AUDIT, &[2, 4, 5])] {
        for voter in voters {
            let node = member(&mut observed, *voter);
            node.replicas.insert(group);
            node.backups.get_or_insert_default().insert(group, Backup::Age(voter * 1_000));
        }
        let (planned, voters) = (voters.len(), voters.iter().copied().map(NodeId).collect());
        observed.groups.insert(group, ObservedGroup { voters, planned, leader: Some(NodeId(5)) });
    }
    observed
}

fn member(observed: &mut Observed, node: u64) -> &mut ObservedNode {
    observed.nodes.get_mut(&NodeId(node)).expect("a member")
}

fn stop(observed: &mut Observed, node: u64) {
    let node = member(observed, node);
    (node.state, node.backups) = (NodeState::Down, None);
}

fn after(fault: impl FnOnce(&mut Observed)) -> Overview {
    let mut observed = cluster();
    fault(&mut observed);
    Overview::of(&observed)
}

fn codes(overview: &Overview) -> Vec<&str> {
    overview.problems.iter().map(|problem| &*problem.code).collect()
}

#[test]
fn a_healthy_cluster_tolerates_as_many_failures_as_its_smallest_group() {
    let overview = after(|_| {});
    assert_eq!((overview.state(), codes(&overview)), (State::Healthy, vec![]));
    assert_eq!((overview.tolerates(), overview.limiting_groups()), (Some(1), vec![RECORDS, AUDIT]));
    assert_eq!(overview.groups[&GroupId::Directory].tolerates(), Some(2));
    assert_eq!(overview.critical_zones, BTreeSet::new());
    assert_eq!(Vec::from_iter(&overview.critical_regions), ["east"]);
    assert_eq!(overview.oldest_backup(), Some((AUDIT, 2_000)));
}

#[test]
fn a_dead_node_leaves_its_groups_under_replicated_and_other_zones_critical() {
    let overview = after(|it| stop(it, 1));
    assert_eq!((overview.state(), codes(&overview)), (State::Degraded, vec!["under-replicated", "node-down"]));
    assert_eq!((overview.tolerates(), overview.limiting_groups()), (Some(0), vec![RECORDS]));
    assert_eq!(overview.problems[0].text, "Under-replicated: directory, records-0");
    assert!(overview.problems[1].next_step.contains("`portcullis node drain NODE`"), "{overview:?}");
    assert_eq!(Vec::from_iter(&overview.critical_zones), ["east/b", "west/a"]);
    assert_eq!(overview.oldest_backup(), Some((RECORDS, 3_000)));
}

#[test]
fn a_lost_majority_names_the_group_and_the_voters_to_start() {
    let overview = after(|it| [1, 3].into_iter().for_each(|node| stop(it, node)));
    assert_eq!(codes(&overview), ["no-quorum", "under-replicated", "node-down"]);
    assert_eq!((overview.state(), overview.tolerates()), (State::Unavailable, None));
    assert_eq!(overview.limiting_groups(), [RECORDS]);
    assert_eq!(overview.problems[0].nodes, [NodeId(1), NodeId(3)]);
}

#[test]
fn the_next_step_depends_on_automatic_repair_and_a_pause_is_a_warning() {
    for (repair, step) in [(RepairState::Off, "replace"), (RepairState::On, "wait"), (RepairState::Paused, "resume")] {
        let overview = after(|it| {
            it.repair = repair;
            stop(it, 1);
        });
        assert!(overview.problems[0].next_step.contains(&format!(", or {step} ")), "{overview:?}");
    }
    let overview = after(|it| it.repair = RepairState::Paused);
    assert_eq!((overview.state(), codes(&overview)), (State::Warning, vec!["repair-paused"]));
}

#[test]
fn a_dead_leader_does_not_count_as_a_leader() {
    let overview = after(|it| stop(it, 5));
    assert_eq!(
        (overview.state(), codes(&overview)[0], overview.tolerates()),
        (State::Unavailable, "no-leader", Some(0))
    );
}

#[test]
fn a_running_node_counts_only_if_it_can_vote() {
    for (state, code) in [(NodeState::Damaged, "node-damaged"), (NodeState::Unconfirmed, "node-unconfirmed")] {
        let overview = after(|it| member(it, 2).state = state);
        assert_eq!((codes(&overview), overview.limiting_groups()), (vec!["under-replicated", code], vec![AUDIT]));
    }
    let overview = after(|it| member(it, 2).replicas.retain(|group| *group != AUDIT));
    assert_eq!((codes(&overview), overview.tolerates()), (vec!["under-replicated"], Some(0)));
}

#[test]
fn the_screening_profile_accepts_one_node_and_needs_its_lists() {
    let alone = after(|it| {
        it.nodes.retain(|id, _| *id == NodeId(5));
        for group in it.groups.values_mut() {
            *group = ObservedGroup { voters: [NodeId(5)].into(), planned: 1, leader: Some(NodeId(5)) };
        }
    });
    assert_eq!(codes(&alone), ["too-few-voters"]);
    assert_eq!(alone.clone().under_screening_profile(None).state(), State::Healthy);
    let unready = alone.under_screening_profile(Some(&crate::records::source::coverage::ListGap::NoList));
    assert_eq!((codes(&unready), unready.state()), (vec!["lists-not-ready"], State::Degraded));
}

#[test]
fn two_voters_are_too_few_and_under_replicated_if_three_are_planned() {
    for (planned, code) in [(3, "under-replicated"), (0, "too-few-voters")] {
        let overview = after(|it| {
            let group = it.groups.get_mut(&RECORDS).expect("a group");
            group.voters.remove(&NodeId(1));
            group.planned = planned;
        });
        assert_eq!((codes(&overview), overview.tolerates()), (vec![code], Some(0)));
    }
}

#[test]
fn ports_out_of_reach_are_one_warning_and_cost_no_tolerance() {
    let overview = after(|it| {
        let mut port = ObservedNode { state: NodeState::Down, ..node("west", "a") };
        port.site.port = Some("2404".into());
        it.nodes.extend((100..428).map(|id| (NodeId(id), port.clone())));
    });
    assert_eq!(
        (overview.state(), codes(&overview), overview.tolerates()),
        (State::Warning, vec!["port-down"], Some(1))
    );
    assert!(overview.problems[0].text.ends_with("107 and 320 more"), "{}", overview.problems[0].text);
}

#[test]
fn each_group_has_the_best_backup_of_any_node() {
    let (old, young) = (Backup::Age(BACKUP_OLD_MS), Backup::Age(BACKUP_OLD_MS - 1));
    for (backups, best, expected) in [
        (vec![old, young, Backup::Unknown], young, vec![]),
        (vec![old], old, vec!["backup-old"]),
        (vec![old, Backup::Unknown], Backup::Unknown, vec!["backup-unknown"]),
        (vec![], Backup::Missing, vec!["backup-missing"]),
    ] {
        let overview = after(|it| {
            for (at, node) in [1, 3, 5].into_iter().enumerate() {
                let kept = member(it, node).backups.get_or_insert_default();
                kept.remove(&RECORDS);
                kept.extend(backups.get(at).map(|backup| (RECORDS, *backup)));
            }
        });
        assert_eq!((overview.groups[&RECORDS].backup, codes(&overview)), (best, expected));
        assert!(overview.problems.iter().all(|problem| problem.groups == [RECORDS]), "{overview:?}");
    }
    let overview = after(|it| it.nodes.values_mut().for_each(|node| node.backups = None));
    assert_eq!(
        (overview.state(), codes(&overview), overview.oldest_backup()),
        (State::Warning, vec!["no-backups"], None)
    );
}

#[test]
fn a_lost_majority_leads_to_the_recovery_that_fits() {
    for (stopped, repair, remedy) in [
        (&[1, 3][..], RepairState::On, "recover-group plan records-0"),
        (&[1, 3], RepairState::Off, "portcullis-node restore"),
        (&[2, 4], RepairState::On, "portcullis-node restore"),
        (&[1, 2, 3], RepairState::On, "portcullis-node restore"),
    ] {
        let overview = after(|it| {
            it.repair = repair;
            stopped.iter().for_each(|node| stop(it, *node));
        });
        assert!(overview.problems[0].next_step.contains(remedy), "{overview:?}");
        assert!(overview.problems.iter().all(|problem| !problem.next_step.contains("--remove")), "{overview:?}");
    }
}

#[test]
fn the_backups_of_nodes_that_do_not_answer_are_unknown() {
    let overview = after(|it| (1..=5).for_each(|node| stop(it, node)));
    assert_eq!(codes(&overview), ["no-quorum", "node-down"]);
    assert!(overview.groups.values().all(|group| group.backup == Backup::Unknown), "{overview:?}");
    let overview = after(|it| [1, 3, 5].into_iter().for_each(|node| stop(it, node)));
    assert_eq!(overview.groups_where(|group| group.backup == Backup::Unknown), [RECORDS]);
    assert!(codes(&overview).iter().all(|code| !code.contains("backup")), "{overview:?}");
}

#[test]
fn a_node_from_before_a_restore_reports_only_that() {
    let overview = after(|it| {
        (1..=5).for_each(|node| stop(it, node));
        it.restored_to = Some(NodeId(11));
    });
    assert_eq!((overview.state(), codes(&overview)), (State::Unavailable, vec![CLUSTER_RESTORED]));
    assert!(overview.problems[0].text.contains("uploads to node 11"), "{overview:?}");
}

#[test]
fn backups_that_nobody_could_restore_are_a_warning() {
    let overview = after(|it| it.lacks_signers = true);
    assert_eq!((overview.state(), codes(&overview)), (State::Warning, vec!["no-signers"]));
}

/// The verdict with portals beside nodes 1, 2 and so on, which announced themselves this many seconds ago.
fn with_portals(ages: &[u64], fault: impl FnOnce(&mut Observed)) -> Overview {
    let portal = |(node, age): (u64, &u64)| Sighting {
        kind: PartKind::Portal,
        place: Place::Node(NodeId(node)),
        age_ms: age * 1_000,
    };
    after(|it| {
        it.parts = (1..).zip(ages).map(portal).collect();
        fault(it);
    })
}

#[test]
fn a_single_portal_tolerates_no_failure_and_none_left_is_degraded() {
    let verdict = |ages: &[u64]| {
        let overview = with_portals(ages, |_| {});
        assert_eq!(overview.tolerates(), Some(1));
        (overview.tolerates_with_parts(), overview.state(), codes(&overview).join(" "))
    };
    assert_eq!(verdict(&[]), (Some(1), State::Healthy, String::new()));
    assert_eq!(verdict(&[0, 10, 44]), (Some(1), State::Healthy, String::new()));
    assert_eq!(verdict(&[0, 45]), (Some(0), State::Warning, "single-portal".into()));
    assert_eq!(verdict(&[45, 3_600]), (Some(0), State::Degraded, "no-portal".into()));
}

#[test]
fn a_single_portal_is_no_further_problem_where_the_groups_tolerate_no_failure() {
    assert_eq!(codes(&with_portals(&[0], |it| stop(it, 3))), codes(&after(|it| stop(it, 3))));
    let without_quorum = with_portals(&[0, 0], |it| [1, 3].into_iter().for_each(|node| stop(it, node)));
    assert_eq!(without_quorum.tolerates_with_parts(), None);
}

#[test]
fn a_cluster_is_not_healthy_while_a_node_needs_attention() {
    let with = |nodes: &[u64], change: fn(&mut ObservedNode, NodeReport)| {
        let ready = NodeReport { is_ready: true, ..NodeReport::default() };
        let overview = after(|it| nodes.iter().for_each(|node| change(member(it, *node), ready.clone())));
        (overview.state(), codes(&overview).join(" "))
    };
    let not_ready = |node: &mut ObservedNode, _| node.report = Some(NodeReport::default());
    let full =
        |node: &mut ObservedNode, _| node.ailments = [crate::cluster::ailment::Ailment::DiskFull].into_iter().collect();
    assert_eq!(with(&[1, 2], |node, ready| node.report = Some(ready)), (State::Healthy, String::new()));
    assert_eq!(with(&[1, 2], full), (State::Degraded, "disk-full".into()));
    assert_eq!(with(&[1, 2], not_ready), (State::Degraded, "node-not-ready".into()));
    assert_eq!(with(&[1, 2, 3, 4, 5], not_ready), (State::Unavailable, "lanes-stopped node-not-ready".into()));
    assert_eq!(with(&[1], |node, _| node.owes_report = true), (State::Warning, "node-unreported".into()));
}
