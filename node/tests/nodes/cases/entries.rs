//! The store for working state, while its slot moves and its key is replaced.

use model::base::ids::{GroupId, RecordId};
use model::records::entry::StoredEntry;
use model::storage::tables::ENTRIES;
use portcullis_node::entries::{Batch, Collection, Expect, is_conflict, is_full};

use super::retention::travel_to;
use super::*;
use crate::cluster::{DEADLINE, eventually};

/// The entries in node 1's replicas, expired or not.
pub fn stored(cluster: &Cluster) -> Vec<StoredEntry> {
    let groups = cluster.node(1).groups().records();
    groups.flat_map(|group| group.read(|state| ENTRIES.scan(state.0).values(usize::MAX)).unwrap()).collect()
}

#[test]
fn entries_survive_a_slot_move_a_key_rotation_and_a_power_cut_and_then_expire() {
    let mut cluster = Cluster::start();
    let queue = Collection::new(RecordId([1; 16]), "queue").limited(2, 1 << 20);
    let (admin, large) = (User::of(&cluster, "ann", "CBP"), b"Petrov".repeat(128 << 10));
    let tomorrow = Day::of(new_id().time()).plus(1);
    let put = |key: &str, expect, value: &[u8]| {
        let mut batch = Batch::default();
        batch.put(queue, key, expect, value.into(), Some(tomorrow.plus(1).start()));
        cluster.run(2, async |_| cluster.node(2).entries().write(batch, None, DEADLINE).await)
    };
    let first = eventually(|| put("large", Expect::Any, &large).ok());
    let mut version = put("lease", Expect::Absent, b"").unwrap();
    assert!(is_conflict(&put("lease", Expect::Absent, b"").unwrap_err()));
    assert!(is_full(&put("third", Expect::Absent, b"").unwrap_err()));
    let old = eventually(|| stored(&cluster).into_iter().next()).sealed;
    assert!(!old.ciphertext.windows(12).any(|bytes| bytes == b"PetrovPetrov"));

    let owner = || cluster.node(2).groups().routing().unwrap().taker(queue.id.slot());
    let to = GroupId::Records((owner() == Some(GroupId::Records(0))).into());
    let order = json!({"to": to.to_string(), "slots": queue.id.slot().0.to_string()});
    eventually(|| admin.try_call("Slots/Move", order.clone()).ok());
    eventually(|| {
        let has_moved = owner() == Some(to);
        assert_eq!(put("lease", Expect::Version(version), b"held").unwrap(), version + 1);
        version += 1;
        has_moved.then_some(())
    });
    admin.call("Cluster/RotateKeys", json!({"set": "tecs"}));
    let is_rotated = |group: &raft::group::Group| {
        group.read(|state| ENTRIES.scan(state.0).values(9)).unwrap().iter().filter(|it| it.sealed.key > old.key).count()
            == 2
    };
    eventually(|| is_rotated(cluster.node(1).groups().get(to).unwrap()).then_some(()));

    cluster.power_cut();
    cluster.power_on();
    let entries = cluster.node(1).entries();
    cluster.run(1, async |_| {
        cluster.node(1).groups().get(GroupId::Directory).unwrap().linearize(DEADLINE).await.unwrap();
        entries.catch_up(queue, DEADLINE).await.unwrap();
        assert!(!entries.changed(queue, version, std::time::Duration::from_millis(20)).await);
    });
    let read = cluster
        .run(1, async |_| entries.all(queue, "").await)
        .unwrap()
        .into_iter()
        .map(|entry| (entry.version, entry.value));
    assert!(read.eq([(first, large), (version, b"held".into())]));

    travel_to(&cluster, &tomorrow.plus(1).to_string());
    assert!(cluster.run(1, async |_| entries.get(queue, "lease").await).unwrap().is_none());
    assert!(cluster.run(1, async |_| entries.changed(queue, version, DEADLINE).await));
    eventually(|| stored(&cluster).is_empty().then_some(()));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn an_entry_is_re_encrypted_before_its_key_is_destroyed() {
    let cluster = Cluster::start();
    let (entries, queue) = (cluster.node(1).entries(), Collection::new(RecordId([1; 16]), "queue"));
    let mut batch = Batch::default();
    batch.put(queue, "cursor", Expect::Any, b"17".into(), None);
    eventually(|| cluster.run(1, async |_| entries.write(batch.clone(), None, DEADLINE).await).ok());
    let key = eventually(|| stored(&cluster).pop()).sealed.key;
    travel_to(&cluster, &Day::of(new_id().time().years_later(77)).to_string());
    let [ann, bob] = ["ann", "bob"].map(|user| User::of(&cluster, user, "CBP"));
    ann.destroys(&bob, &json!(key));
    eventually(|| (stored(&cluster)[0].sealed.key != key).then_some(()));
    assert_eq!(cluster.run(1, async |_| entries.get(queue, "cursor").await).unwrap().unwrap().value, b"17");
}
