//! A node on an empty or older data directory takes no part in Raft, and a mirror of another log is replaced.

use std::time::Duration;

use model::base::codec;
use model::base::ids::{GroupId, NodeId, RecordId};
use model::records::record::Dataset;
use proto::v1::lookouts_client::LookoutsClient;
use raft::Position;
use raft::incarnation::{OUTDATED_FILE, is_outdated};
use raft::storage::memory::MemoryEngine;
use raft::storage::{Engine, Op, keys};
use serde_json::json;

use crate::cluster::people::Person;
use crate::cluster::{Cluster, DEADLINE, create, officer_request, until};
use crate::shards::PORT;

const NAME: &str = "Persis Almqvist";
/// Long enough for several elections.
const OBSERVATION_TIME: Duration = Duration::from_secs(3);

/// Creates a lookout, and returns its id and its group.
pub fn write(cluster: &Cluster, node: usize) -> (RecordId, GroupId) {
    let id: RecordId = cluster.run(node, async |channel| {
        let (mut client, request, mut id) = (LookoutsClient::new(channel), create(NAME), None);
        until("it is written", async || {
            id = client.create(officer_request(request.clone())).await.ok();
            id.is_some()
        })
        .await;
        id.unwrap().into_inner().id.parse().unwrap()
    });
    (id, cluster.node(node).groups().routing().unwrap().holder(id.slot()).unwrap().id())
}

pub fn assert_finds(cluster: &Cluster, node: usize, id: RecordId) {
    let (channel, begun) = (cluster.channel_with(node as u64, None), std::time::Instant::now());
    loop {
        let request = json!({ "name": NAME, "freshness": "linearizable" });
        match cluster.call_json(channel.clone(), &Person::new(&channel, "officer"), "Screening/Screen", request) {
            Ok(answer) => return assert_eq!(answer["hits"][0]["id"], id.to_string(), "{answer}"),
            Err(error) => assert!(begun.elapsed() < DEADLINE, "{error}"),
        }
        std::thread::sleep(Duration::from_millis(100));
    }
}

/// Waits until `witness` has recorded an incarnation of `node` by which the disk `content` counts as outdated.
fn await_later_incarnation(cluster: &Cluster, witness: usize, node: usize, content: &MemoryEngine) {
    let copy = content.duplicate().log().unwrap();
    // Only what the witness has synced survives the power cuts that follow.
    let synced = || cluster.disk(witness).memory.duplicate().log().unwrap();
    let knows = async || is_outdated(NodeId(node as u64), &*copy, &*synced()).unwrap();
    cluster.run(witness, async |_| until("the witness knows a later incarnation", knows).await);
}

/// Only nodes 1 and 2 store a lookout. Node 2 then returns on an older copy of its disk (`is_copy`) or on an empty one,
/// while node 1 is down. It must not help node 3 to win an election, which would lose the lookout.
fn loses_no_lookout(is_copy: bool) {
    let mut cluster = Cluster::start();
    await_later_incarnation(&cluster, 3, 2, &MemoryEngine::default());
    let content = if is_copy { cluster.disk(2).memory.duplicate() } else { MemoryEngine::default() };
    cluster.cut_off(2);
    cluster.restart(2);
    await_later_incarnation(&cluster, 3, 2, &content);
    cluster.cut_off(3);
    let (id, group) = write(&cluster, 1);
    cluster.power_cut();
    cluster.disk(2).memory.replace_with(&content);
    // Node 3 remembers the last leader that it knew, which may be node 2.
    cluster.restart(3);
    let remembered = cluster.run(3, async |_| {
        until("it has read its vote", async || cluster.group(3, group).status().term > 0).await;
        cluster.group(3, group).status()
    });
    cluster.cut_off(3);

    cluster.restart(2);
    cluster.restart(3);
    let stopped = cluster.run(3, async |_| tokio::time::timeout(DEADLINE, cluster.node(2).failed()).await.unwrap());
    let fault = if is_copy { "it is an older copy" } else { "it was emptied" };
    assert!(stopped.to_string().contains(fault) && stopped.to_string().contains("cluster readmit"), "{stopped}");
    assert_eq!(stopped.exit_code(), 3);
    assert!(cluster.disk(2).read_file(OUTDATED_FILE).unwrap().is_some());
    std::thread::sleep(OBSERVATION_TIME);
    let status = cluster.group(3, group).status();
    let known = status.leader.map(|leader| (leader, status.term));
    assert!(
        known.is_none() || known == remembered.leader.map(|leader| (leader, remembered.term)),
        "{known:?} was elected"
    );

    cluster.restart(1);
    assert_finds(&cluster, 3, id);
}

#[test]
fn an_emptied_voter_elects_nobody() {
    loses_no_lookout(false);
}

#[test]
fn a_voter_on_an_older_copy_elects_nobody() {
    loses_no_lookout(true);
}

#[test]
fn a_majority_returns_from_a_power_cut_without_the_third_node() {
    let mut cluster = Cluster::start();
    let (id, _) = write(&cluster, 1);
    await_later_incarnation(&cluster, 3, 2, &MemoryEngine::default());
    cluster.power_cut();
    cluster.restart(2);
    cluster.restart(3);
    assert_finds(&cluster, 3, id);
}

#[test]
fn a_mirror_of_another_log_is_copied_again() {
    let mut cluster = Cluster::start().sharded();
    let (id, group) = write(&cluster, PORT);
    assert_finds(&cluster, PORT, id);
    cluster.cut_off(PORT);
    // Make the mirror look as if it came from a diverged log, whose leader never wrote the lookout.
    let disk = cluster.disk(PORT).memory.clone();
    disk.process_ends();
    let mirror = disk.mirror(group, disk.read_file(&format!("mirror-{group}")).unwrap().unwrap()[0]).unwrap();
    let mut position: Position = codec::decode(&mirror.get(keys::APPLIED).unwrap().unwrap()).unwrap();
    position.applied.as_mut().unwrap().term += 100;
    let (position, lookout) = (codec::encode(&position).unwrap(), keys::record(Dataset::Tecs, id));
    assert!(mirror.get(&lookout).unwrap().is_some());
    mirror.write(vec![Op::Delete(lookout), Op::Put(keys::APPLIED.to_vec(), position)]).unwrap();
    cluster.run(1, async |_| mirror.sync().await.unwrap());

    cluster.restart(PORT);
    assert_finds(&cluster, PORT, id);
}
