//! Audit requests at a node without a replica, and archived years.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};

use model::base::ids::GroupId;
use portcullis_node::backup::Vault;
use serde_json::{Value, json};

use super::PORT;
use crate::cases::retention::{hold, travel_to};
use crate::cluster::{Cluster, eventually};

const LOG: GroupId = GroupId::Audit(0);
const USER: &str = "annabel-lee";

#[derive(Default)]
struct MemoryStore(Mutex<BTreeMap<String, Vec<u8>>>);

impl Vault for MemoryStore {
    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        Ok(self.0.lock().unwrap().get(name).cloned())
    }
    fn write(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.0.lock().unwrap().insert(name.into(), bytes.into());
        Ok(())
    }
    fn list(&self, _: &str) -> io::Result<Vec<String>> {
        panic!("the archive lists nothing")
    }
    fn remove(&self, _: &str) -> io::Result<()> {
        panic!("the archive removes nothing")
    }
    fn place(&self) -> String {
        format!("memory at {self:p}")
    }
}

/// A store that accepts writes but finds nothing on a read. The test cannot use a second working store instead, because
/// a change of leader would write the segment to both.
struct Unreadable(Arc<MemoryStore>);

impl Vault for Unreadable {
    fn read(&self, _: &str) -> io::Result<Option<Vec<u8>>> {
        Ok(None)
    }
    fn write(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.0.write(name, bytes)
    }
    fn list(&self, prefix: &str) -> io::Result<Vec<String>> {
        self.0.list(prefix)
    }
    fn remove(&self, name: &str) -> io::Result<()> {
        self.0.remove(name)
    }
    fn place(&self) -> String {
        self.0.place()
    }
}

/// Inspects a traveller, and returns the receipt once it can be proved.
fn inspect(cluster: &Cluster, user: &str) -> Value {
    let request = json!({"lane": "1", "travellers": [{"name": "Mia Solano"}]});
    let mut answer = eventually(|| cluster.call_at(1, user, "Primary/Inspect", request.clone()).ok());
    // Record a crossing, so that the inspection stays in the query history.
    let admitted = json!([{"traveller": {"name": "Mia Solano", "nationality": "MEX"}, "disposition": "admitted"}]);
    let decision = json!({"encounter": answer["encounter"], "lane": "1", "travellers": admitted});
    eventually(|| cluster.call_at(1, user, "Primary/Dispose", decision.clone()).ok());
    let receipt = answer["audit"]["receipt"].take();
    eventually(|| cluster.call_at(1, "auditor", "Audit/Prove", json!({"receipt": receipt})).ok());
    receipt
}

/// What each kind of reader is told about an inspection.
fn answers(cluster: &Cluster, node: usize, receipt: &Value) -> Vec<Value> {
    let call_as_auditor = |method: &str, request: Value, field: &str| {
        let part = cluster.call_at(node, "auditor", method, request).expect(method)[field].take();
        assert!(!part.is_null() && part != json!([]), "{method}");
        part
    };
    let number = |field: &str| call_as_auditor("Audit/Prove", json!({"receipt": receipt}), field).as_u64().unwrap();
    let (index, size) = (number("index"), number("place") + 1);
    vec![
        call_as_auditor("Audit/Read", json!({"receipt": receipt}), "events"),
        call_as_auditor("Audit/Search", json!({"user": USER, "name": "Mia Solano"}), "events"),
        call_as_auditor("AuditTrail/List", json!({"user": USER, "name": "Mia Solano"}), "events"),
        call_as_auditor("Audit/Export", json!({"limit": index + 1}), "leaves"),
        call_as_auditor("Audit/Checkpoint", json!({"year": 2100, "size": size, "old_size": 1}), "root"),
        call_as_auditor("Audit/ProveAll", json!({"year": 2100, "size": size, "indexes": [index]}), "leaves"),
        call_as_auditor("Audit/Published", json!({"year": 2100}), "key"),
        call_as_auditor("Audit/Shown", json!({"receipt": receipt}), "event"),
        call_as_auditor("Primary/Queries", json!({"officer": USER, "from": "2100-01-01"}), "queries"),
    ]
}

/// Restarts all nodes, which empties their caches.
fn restart(cluster: &mut Cluster) {
    cluster.power_cut();
    cluster.power_on();
}

/// Advances to 2126 and waits until the earlier years are archived. Both archive locations are the returned store, so
/// that a test can break them together.
fn archive(cluster: &mut Cluster) -> Arc<MemoryStore> {
    let store = Arc::new(MemoryStore::default());
    cluster.archive = Some(store.clone());
    cluster.options.archive_copy = Some(store.clone());
    restart(cluster);
    travel_to(cluster, "2126-06-15");
    inspect(cluster, "officer");
    await_archived(cluster);
    store
}

fn await_archived(cluster: &Cluster) {
    for node in 1..=3 {
        let log = cluster.group(node, LOG);
        let first_unarchived = eventually(|| log.read(|state| state.shards()).unwrap().of_year(2126)).first;
        eventually(|| (log.read(|state| state.archive()).unwrap().finished() == first_unarchived).then_some(()));
        assert_eq!(log.read(|state| state.leaves(0, 1)).unwrap().rows[0].0, first_unarchived);
    }
}

fn in_2100() -> Cluster {
    let cluster = Cluster::start();
    travel_to(&cluster, "2100-06-15");
    cluster
}

#[test]
fn a_port_answers_audit_requests_like_a_replica() {
    let cluster = in_2100();
    let receipt = inspect(&cluster, USER);
    let cluster = cluster.sharded();
    assert!(cluster.group(PORT, LOG).is_mirror());
    assert_eq!(answers(&cluster, PORT, &receipt), answers(&cluster, 1, &receipt));
    assert_eq!(cluster.call_at(PORT, "auditor", "Audit/Findings", json!({})).unwrap()["behind"], json!([]));
}

#[test]
fn an_archived_year_reads_as_before_and_a_bad_object_fails_only_its_readers() {
    let mut cluster = in_2100();
    let receipt = inspect(&cluster, USER);
    let before = answers(&cluster, 1, &receipt);
    let store = archive(&mut cluster);
    let objects = std::mem::take(&mut *store.0.lock().unwrap());
    assert!(objects.values().all(|bytes| !String::from_utf8_lossy(bytes).contains(USER)));
    restart(&mut cluster);
    let cluster = cluster.sharded();
    for fault in ["is missing", "is damaged"] {
        for node in [1, PORT] {
            let error = cluster.call_at(node, "auditor", "Audit/Read", json!({"receipt": receipt})).unwrap_err();
            assert!(error.contains(fault), "{error}");
            cluster.call_at(node, "auditor", "Primary/Queries", json!({"port": "2404", "from": "2126-06-01"})).unwrap();
            assert!(cluster.group(node, LOG).failure().is_none());
        }
        *store.0.lock().unwrap() = objects.iter().map(|(name, bytes)| (name.clone(), bytes[1..].to_vec())).collect();
    }
    *store.0.lock().unwrap() = objects;
    assert_eq!(answers(&cluster, 1, &receipt), before);
    assert_eq!(answers(&cluster, PORT, &receipt), before);
}

#[test]
fn archived_evidence_keeps_its_key_and_is_unreadable_once_the_key_is_destroyed() {
    let mut cluster = in_2100();
    inspect(&cluster, USER);
    let key = eventually(|| {
        let keys = cluster.group(1, GroupId::Directory).read(|state| state.data_keys()).unwrap();
        keys.iter().find(|key| key.bucket.to_string() == "audit until 2125-06").map(|key| key.id)
    });
    let names = json!([{"kind": "primary", "full": "Ivo Brandt"}]);
    let create = json!({"lookout": {"subject": "person", "names": names, "action": "refer", "reason": "A test"}});
    let lookout = cluster.call_at(1, "ann", "Lookouts/Create", create).unwrap()["id"].take();
    cluster.call_at(1, "ann", "Retention/ChangeHold", hold(&lookout, false)).unwrap();
    let receipt = cluster.call_at(1, "ann", "Lookouts/Get", json!({"id": lookout})).unwrap()["audit"]["receipt"].take();
    let store = archive(&mut cluster);
    let objects = std::mem::take(&mut *store.0.lock().unwrap());
    let destroy =
        |user: &str| cluster.call_at(1, user, "Retention/DestroyKey", json!({"key": key, "reason": "Term ended"}));
    assert!(destroy("ann").unwrap_err().contains("audit archive"));
    *store.0.lock().unwrap() = objects;
    assert!(destroy("ann").unwrap_err().contains("held record"));
    for user in ["ann", "bob"] {
        cluster.call_at(1, user, "Retention/ChangeHold", hold(&lookout, true)).unwrap();
    }
    destroy("ann").and_then(|_| destroy("bob")).unwrap();
    let call_as_auditor = |method: &str| cluster.call_at(1, "auditor", method, json!({"receipt": receipt})).unwrap();
    eventually(|| (call_as_auditor("Audit/Read")["events"][0]["payload_destroyed"] == true).then_some(()));
    assert_ne!(call_as_auditor("Audit/Prove")["checkpoint"], "");
}

#[test]
fn rows_stay_local_until_every_voter_can_read_the_archive() {
    let mut cluster = in_2100();
    inspect(&cluster, USER);
    let store = Arc::new(MemoryStore::default());
    // The cluster's first year is already due for archiving, so node 3 must never start with a readable archive.
    cluster.power_cut();
    cluster.archive = Some(store.clone());
    cluster.options.archive_copy = Some(store.clone());
    cluster.restart(1);
    cluster.restart(2);
    cluster.archive = Some(Arc::new(Unreadable(store.clone())));
    cluster.restart(3);
    travel_to(&cluster, "2126-06-15");
    inspect(&cluster, "officer");
    let archived = |cluster: &Cluster| cluster.group(1, LOG).read(|state| state.archive()).unwrap().bytes;
    eventually(|| (!store.0.lock().unwrap().is_empty()).then_some(()));
    std::thread::sleep(std::time::Duration::from_secs(1));
    assert_eq!(archived(&cluster), 0);
    cluster.archive = Some(store);
    restart(&mut cluster);
    eventually(|| (archived(&cluster) > 0).then_some(()));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn archiving_waits_for_a_second_location_and_the_check_fills_damaged_and_new_locations() {
    let mut cluster = in_2100();
    let [first, second, third] = [(); 3].map(|()| Arc::new(MemoryStore::default()));
    let objects = |store: &MemoryStore| store.0.lock().unwrap().clone();
    cluster.archive = Some(first.clone());
    restart(&mut cluster);
    travel_to(&cluster, "2126-06-15");
    inspect(&cluster, USER);
    // The archiver checks every two seconds, and sets this gauge when it does.
    eventually(|| cluster.node(1).gauges(|name| name == "portcullis_audit_archived_bytes").pop());
    assert_eq!(cluster.node(1).gauges(|name| name == "portcullis_audit_archive_places")[0].2, 1.0);
    assert!(objects(&first).is_empty() && cluster.group(1, LOG).read(|state| state.archive()).unwrap().bytes == 0);

    cluster.options.archive_copy = Some(second.clone());
    restart(&mut cluster);
    await_archived(&cluster);
    let whole = objects(&first);
    assert!(whole.len() > 1 && objects(&second) == whole);
    first.0.lock().unwrap().values_mut().next().unwrap().push(0);
    second.0.lock().unwrap().pop_last();
    // Advance the clock repeatedly to start another archive check, because one that is running may have read these
    // objects before they were damaged.
    let mut polls = 0;
    eventually(|| {
        if polls % 80 == 0 {
            cluster.pass(std::time::Duration::from_secs(8 * 24 * 3_600));
        }
        polls += 1;
        (objects(&first) == whole && objects(&second) == whole).then_some(())
    });

    cluster.options.archive_copy = Some(third.clone());
    restart(&mut cluster);
    eventually(|| (objects(&third) == whole).then_some(()));
}
