//! A node rebuilds a damaged state or mirror by itself, and leaves its log and its other stores alone.

use std::sync::Arc;

use model::base::ids::{GroupId, RecordId};
use model::cluster::level::Level;
use model::storage::tables::RECORDS;
use node_core::keys::Keys;
use node_core::records::entries::{Collection, Entries};
use portcullis_node::env::SystemEntropy;
use proto::v1;
use raft::storage::memory::Which;
use raft::storage::{Engine, Op, Part, REMEDY_RESTART, keys};

use crate::cluster::{Cluster, DEADLINE, keyring, new_id, until};
use crate::lost_disks::{assert_finds, write};

/// The argument of `rot` that flips a bit in byte 12 of a stored value, which is in its payload.
const BIT: u64 = 7 * 8 * 12;

/// The node's repair counter: one line of labels and value for each time series.
fn repairs(cluster: &Cluster, node: usize) -> Vec<String> {
    let text = cluster.node(node).metrics_of(|name| name == "portcullis_store_repairs_total").unwrap();
    text.lines().filter_map(|line| line.strip_prefix("portcullis_store_repairs_total")).map(String::from).collect()
}

fn one_repair(group: GroupId, store: &str) -> String {
    format!("{{group=\"{group}\",store=\"{store}\"}} 1")
}

/// Takes a snapshot of a replica and purges its log, so that its state cannot be replayed.
fn purge_log(cluster: &Cluster, node: usize, id: GroupId) -> u64 {
    let group = cluster.group(node, id);
    cluster.run(node, async |_| {
        let has_level = async || cluster.node(node).groups().iter().all(|it| it.machine().level() == cluster.level);
        until("the level is raised", has_level).await;
        group.linearize(DEADLINE).await.unwrap();
        let index = group.snapshot(DEADLINE).await.unwrap();
        until("the log is purged", async || group.purge(index).await.is_ok() && group.status().purged >= index).await;
        index
    })
}

fn await_ready(cluster: &Cluster, node: usize) {
    cluster.run(node, async |_| until("the node is ready", async || cluster.node(node).ready()).await);
}

#[test]
fn a_damaged_state_is_received_again_while_the_log_and_the_vote_stay() {
    let mut cluster = Cluster::start();
    let (id, group) = write(&cluster, 1);
    let purged = purge_log(&cluster, 1, group);
    // Without a leader, node 2 could not apply anything after its restart.
    cluster.run(2, async |_| {
        cluster.group(2, group).applied(purged, DEADLINE).await.unwrap();
        cluster.group(2, group).machine().flush().await.unwrap();
    });
    cluster.disk(1).memory.rot(Which::State(group), RECORDS.tag, BIT).unwrap();
    assert!(cluster.group(1, group).machine().inspect().is_err());
    let stopped = cluster.run(2, async |_| cluster.node(1).failed().await).to_string();
    assert!(stopped.contains(REMEDY_RESTART) && !stopped.contains("readmit"), "{stopped}");

    // While its peers are down, node 1 cannot rebuild its state, and must not claim that its copy is fresh.
    (1..=3).for_each(|node| cluster.cut_off(node));
    cluster.disk(1).memory.process_ends();
    let log = |cluster: &Cluster| {
        let log = cluster.disk(1).memory.log().unwrap();
        [keys::vote(group), keys::purged(group)].map(|key| log.get(&key).unwrap().unwrap())
    };
    let before = log(&cluster);
    for counted in [vec![one_repair(group, "state")], Vec::new()] {
        cluster.restart(1);
        let rebuilt = cluster.group(1, group);
        assert!(rebuilt.machine().is_rebuilding(Part::State) && rebuilt.watch_staleness().is_none());
        assert_eq!(log(&cluster), before);
        assert_eq!(repairs(&cluster, 1), counted, "a restart continues the repair");
        cluster.cut_off(1);
    }

    // One peer is enough to send a snapshot, and nodes 1 and 2 then form a quorum.
    cluster.restart(1);
    cluster.restart(2);
    await_ready(&cluster, 1);
    assert_finds(&cluster, 1, id);
    assert!(cluster.group(1, group).status().purged >= purged);
    cluster.group(1, group).machine().inspect().unwrap();
}

#[test]
fn an_unpopulated_replica_does_not_report_that_there_are_no_holds() {
    let mut cluster = Cluster::at_level(Level::NEWEST);
    let (_, group) = write(&cluster, 1);
    let routing = cluster.node(1).groups().routing().unwrap();
    let mut homes = std::iter::repeat_with(|| RecordId::of_request(new_id()));
    let home = homes.find(|id| routing.holder(id.slot()).unwrap().id() == group).unwrap();
    drop(routing);
    let held = |cluster: &Cluster| {
        let entries =
            Entries::new(cluster.node(1).groups().clone(), Keys::fixed(keyring()).unwrap(), Arc::new(SystemEntropy));
        cluster.run(1, async |_| entries.held(Collection::new(home, "letters")).await)
    };
    purge_log(&cluster, 1, GroupId::Directory);
    purge_log(&cluster, 1, group);
    assert!(held(&cluster).unwrap().is_empty());
    cluster.disk(1).memory.rot(Which::State(group), RECORDS.tag, BIT).unwrap();
    assert!(cluster.group(1, group).machine().inspect().is_err());
    cluster.run(2, async |_| cluster.node(1).failed().await);
    (1..=3).for_each(|node| cluster.cut_off(node));
    cluster.disk(1).memory.process_ends();
    cluster.restart(1);
    assert!(cluster.node(1).groups().routing().unwrap().holder(home.slot()).is_ok());
    assert!(cluster.group(1, group).machine().level() < Level::REPAIR);
    assert!(held(&cluster).is_err(), "no replica is in reach");
}

#[test]
fn states_that_do_not_open_are_rebuilt_at_the_same_start() {
    let mut cluster = Cluster::start();
    let (id, group) = write(&cluster, 1);
    purge_log(&cluster, 1, GroupId::Directory);
    let has_level = async || {
        let identity = cluster.disk(1).read_file("NODE.json").unwrap().unwrap();
        serde_json::from_slice::<serde_json::Value>(&identity).unwrap()["format"] == cluster.level.0
    };
    cluster.run(1, async |_| until("the data directory has the level", has_level).await);
    cluster.cut_off(1);
    cluster.disk(1).memory.process_ends();
    // The directory's log was purged, so its repair needs a snapshot. The other group can replay its log.
    for group in [GroupId::Directory, group] {
        cluster.disk(1).memory.rot(Which::State(group), keys::APPLIED, BIT).unwrap();
    }
    cluster.restart(1);
    await_ready(&cluster, 1);
    assert_eq!(repairs(&cluster, 1), [one_repair(GroupId::Directory, "state"), one_repair(group, "state")]);
    cluster.cut_off(2);
    assert_finds(&cluster, 1, id);
}

#[test]
fn a_voter_whose_unread_mirror_was_damaged_still_elects_a_leader() {
    let mut cluster = Cluster::at_level(Level::NEWEST);
    let (id, group) = write(&cluster, 1);
    cluster.power_cut();
    cluster.disk(1).write_file(&format!("repair-{group}.mirror"), b"torn").unwrap();
    cluster.restart(1);
    cluster.restart(2);
    await_ready(&cluster, 1);
    assert_eq!(repairs(&cluster, 1), [one_repair(group, "mirror")]);
    assert_finds(&cluster, 1, id);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_port_that_once_had_a_replica_gets_no_snapshot_for_its_damaged_state() {
    let (mut cluster, port) = (Cluster::at_level(Level::NEWEST), 4);
    let (id, group) = write(&cluster, 1);
    cluster.add_port_as_learner();
    await_ready(&cluster, port);
    purge_log(&cluster, port, group);
    cluster.rebalance(v1::RebalanceRequest::default());
    let applied = |cluster: &Cluster| cluster.group(port, group).machine().store().get(keys::APPLIED).unwrap();
    cluster.run(port, async |_| until("its replica is deleted", async || applied(&cluster).is_none()).await);
    cluster.cut_off(port);
    let disk = cluster.disk(port).memory.clone();
    disk.process_ends();
    disk.write_file(&format!("repair-{group}.state"), b"torn").unwrap();
    // Installing a snapshot would replace this file.
    let last_snapshot = || disk.read_file(&format!("snapshot-{group}")).unwrap().unwrap();
    let before = last_snapshot();

    cluster.restart(port);
    let is_over = async || !cluster.group(port, group).machine().is_rebuilding(Part::State);
    cluster.run(port, async |_| until("the repair is over", is_over).await);
    assert_eq!(repairs(&cluster, port), [one_repair(group, "state")]);
    assert_eq!((last_snapshot(), applied(&cluster)), (before, None));
    assert_finds(&cluster, port, id);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_port_copies_its_damaged_mirrors_again() {
    let mut cluster = Cluster::start().behind_a_port();
    let port = cluster.serving(1);
    let (id, group) = write(&cluster, port);
    assert_finds(&cluster, port, id);
    // As a learner, the port had a replica of the directory. Wait until that is deleted, so that the port cannot use it
    // to find the nodes to copy its mirrors from.
    let replica = cluster.group(port, GroupId::Directory).machine().store();
    cluster.run(port, async |_| {
        until("its replica is deleted", async || replica.get(keys::APPLIED).unwrap().is_none()).await
    });
    cluster.cut_off(port);
    let disk = cluster.disk(port).memory.clone();
    disk.process_ends();
    for group in [GroupId::Directory, group] {
        let side = disk.read_file(&format!("mirror-{group}")).unwrap().unwrap()[0];
        disk.mirror(group, side).unwrap().write(vec![Op::Put(keys::APPLIED.to_vec(), b"torn".to_vec())]).unwrap();
    }
    disk.process_ends();
    cluster.restart(port);
    await_ready(&cluster, port);
    assert_eq!(repairs(&cluster, port), [one_repair(GroupId::Directory, "mirror"), one_repair(group, "mirror")]);
    assert_finds(&cluster, port, id);
    let is_over = async || cluster.node(port).groups().iter().all(|it| !it.machine().is_rebuilding(Part::Mirror));
    cluster.run(port, async |_| until("the repair is over", is_over).await);
}
