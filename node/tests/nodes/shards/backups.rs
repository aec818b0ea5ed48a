//! Backups while the backup store blocks the upload of state checkpoints, and while groups are added or move between
//! nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, Condvar, Mutex};
use std::time::Duration;

use model::base::ids::{GroupId, NodeId};
use model::base::time::Clock;
use model::cluster::backup::Wish;
use model::cluster::slots::SlotSet;
use model::records::record::Dataset;
use model::storage::tables::RECORDS;
use portcullis_node::backup::{Archive, Found, Vault, pick, rehearse};
use portcullis_node::env::SystemClock;
use proto::v1;
use raft::storage::memory::MemoryEngine;

use crate::cluster::people::{Person, call};
use crate::cluster::{Cluster, DEADLINE, create, keyring, officer_request, until};

const NEW: GroupId = GroupId::Records(2);
const LOOKOUTS: usize = 12;

#[derive(Clone, Default)]
struct Contents {
    files: BTreeMap<(usize, String), Vec<u8>>,
    /// Writes block if the file's name starts with this prefix.
    blocked: Option<&'static str>,
    waiting: usize,
}

/// The backup locations of all nodes, so that they can be copied at one moment.
#[derive(Clone, Default)]
struct Store(Arc<(Mutex<Contents>, Condvar)>);

/// One node's location.
struct Location(Store, usize);

impl Store {
    fn with<T>(&self, work: impl FnOnce(&mut Contents) -> T) -> T {
        work(&mut self.0.0.lock().unwrap())
    }

    fn block(&self, prefix: Option<&'static str>) {
        self.with(|contents| contents.blocked = prefix);
        self.0.1.notify_all();
    }

    /// Every backup as it is now, verified.
    fn backups(&self) -> Vec<Found> {
        let (copy, mut all) = (Self(Arc::new((Mutex::new(self.with(|it| it.clone())), Condvar::new()))), Vec::new());
        for node in copy.with(|it| BTreeSet::from_iter(it.files.keys().map(|(node, _)| *node))) {
            let archive = Archive { vault: Arc::new(Location(copy.clone(), node)), ring: Arc::new(keyring()) };
            for name in archive.backups().unwrap() {
                let (found, fault) = archive.find(&name).unwrap();
                assert!(fault.is_none(), "{fault:?}");
                all.extend(found.inspect(|found| assert!(found.verify().unwrap() > 0)));
            }
        }
        all
    }

    /// Restores all that is there now, and returns the number of lookouts in each records group.
    async fn restore(&self) -> BTreeMap<GroupId, usize> {
        let members = [(NodeId(100), "restored:1".to_string())].into();
        let wish = Wish { reason: String::new(), planned: SystemClock.now(), members, turned_back: BTreeMap::new() };
        let picks = pick(&self.backups(), &wish).unwrap();
        let (restored, _) = rehearse(Arc::new(MemoryEngine::default()), &picks, wish, &|_, _| {}).await.unwrap();
        let count = |group| restored.read(group, |state| RECORDS.under(state.0, &(Dataset::Tecs,)).count(usize::MAX));
        restored.groups().filter(|group| group.is_records()).map(|group| (group, count(group).unwrap())).collect()
    }
}

impl Vault for Location {
    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        Ok(self.0.with(|it| it.files.get(&(self.1, name.to_string())).cloned()))
    }

    fn write(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let (contents, changed) = &*self.0.0;
        let mut contents = contents.lock().unwrap();
        contents.waiting += 1;
        let is_blocked = |it: &mut Contents| it.blocked.is_some_and(|prefix| name.starts_with(prefix));
        let (mut contents, waited) = changed.wait_timeout_while(contents, 2 * DEADLINE, is_blocked).unwrap();
        contents.waiting -= 1;
        if waited.timed_out() {
            return Err(io::ErrorKind::TimedOut.into());
        }
        contents.files.insert((self.1, name.to_string()), bytes.to_vec());
        Ok(())
    }

    fn list(&self, folder: &str) -> io::Result<Vec<String>> {
        let mut names = BTreeSet::new();
        for (node, name) in self.0.with(|it| Vec::from_iter(it.files.keys().cloned())) {
            match name.split_once('/').filter(|_| node == self.1) {
                Some((folder_name, _)) if folder.is_empty() => drop(names.insert(folder_name.to_string())),
                Some((folder_name, file)) if folder_name == folder => drop(names.insert(file.to_string())),
                _ => {}
            }
        }
        Ok(names.into_iter().collect())
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        let is_gone = |path: &str| path == name || path.split_once('/').is_some_and(|(folder, _)| folder == name);
        self.0.with(|it| it.files.retain(|(node, path), _| *node != self.1 || !is_gone(path)));
        Ok(())
    }

    fn place(&self) -> String {
        format!("the location of node {}", self.1)
    }
}

/// Releases the writes when a test ends, because a node's runtime waits for them.
struct Release(Store);

impl Drop for Release {
    fn drop(&mut self) {
        self.0.block(None);
    }
}

/// A cluster in which these nodes, present or future, keep backups.
fn start(store: &Store, backup_nodes: &[usize]) -> Cluster {
    let mut cluster = Cluster::start();
    for node in backup_nodes {
        cluster.backup_stores.insert(*node, Arc::new(Location(store.clone(), *node)));
    }
    cluster.power_cut();
    cluster.power_on();
    cluster
}

async fn write(operator: &Person) {
    let mut lookouts = v1::lookouts_client::LookoutsClient::new(operator.channel());
    for _ in 0..LOOKOUTS {
        lookouts.create(officer_request(create("KOVACS, Imre"))).await.unwrap();
    }
}

async fn status(operator: &Person) -> v1::BackupsResponse {
    call!(operator, backups_client::BackupsClient.status(v1::BackupStatusRequest {})).unwrap()
}

async fn slots(operator: &Person) -> v1::SlotsResponse {
    call!(operator, slots_client::SlotsClient.status(v1::SlotsStatusRequest {})).unwrap()
}

/// Waits until a node's backups have all that was acknowledged so far in these groups. Returns its newest backup.
fn await_backup(cluster: &Cluster, node: usize, groups: &[GroupId]) -> String {
    let now = SystemClock.now().0;
    cluster.run(node, async |channel| {
        let (operator, begun) = (Person::new(&channel, "operator"), std::time::Instant::now());
        loop {
            let report = status(&operator).await;
            let has = |id: &GroupId| report.groups.iter().any(|it| it.group == id.to_string() && it.complete_ms > now);
            if groups.iter().all(has) {
                return report.newest;
            }
            assert!(begun.elapsed() < DEADLINE, "{groups:?} are not backed up until {now}: {report:?}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    })
}

fn replicas(cluster: &Cluster, node: usize) -> Vec<GroupId> {
    cluster.node(node).groups().iter().filter(|group| !group.is_mirror()).map(|group| group.id()).collect()
}

/// Waits until the status gives `reason` as what blocks the group [`NEW`], and checks that the group has no slot yet.
async fn wait_for_blocker(operator: &Person, reason: &str) {
    let new = async || slots(operator).await.groups.into_iter().find(|it| it.group == NEW.to_string());
    until(reason, async || new().await.is_some_and(|it| it.waits.contains(reason))).await;
    assert_eq!(new().await.unwrap().slots.parse::<SlotSet>().unwrap_or_default().len(), 0);
}

async fn await_moved(operator: &Person, count: u32) {
    until("slots have moved", async || slots(operator).await.last.is_some_and(|it| it.moved >= count)).await;
}

#[test]
fn logs_are_shipped_while_states_are_held_up_and_a_move_waits_for_the_backup_of_its_destination() {
    let store = Store::default();
    let mut cluster = start(&store, &[1]);
    let (_release, old) = (Release(store.clone()), replicas(&cluster, 1));
    let first = await_backup(&cluster, 1, &old);

    store.block(Some("objects/"));
    cluster.operate(async |operator| {
        write(&operator).await;
        call!(&operator, backups_client::BackupsClient.take(v1::TakeBackupRequest {})).unwrap();
        until("a state is held up", async || store.with(|it| it.waiting > 0)).await;
        write(&operator).await;
    });
    assert_eq!(await_backup(&cluster, 1, &old), first);
    cluster.operate(async |operator| {
        assert_eq!(store.restore().await.values().sum::<usize>(), 2 * LOOKOUTS);
        call!(&operator, slots_client::SlotsClient.add_group(v1::AddGroupRequest { group: NEW.to_string() })).unwrap();
        let order = v1::MoveSlotsRequest { to: NEW.to_string(), slots: "0-511".into(), ..Default::default() };
        call!(&operator, slots_client::SlotsClient.r#move(order)).unwrap();
        wait_for_blocker(&operator, "waits for a backup on one of the nodes 1").await;
        write(&operator).await;
    });
    assert_eq!(await_backup(&cluster, 1, &old), first, "a new group does not close the backup of the others");

    cluster.operate(async |operator| {
        wait_for_blocker(&operator, "waits for a backup").await;
        store.block(None);
        await_moved(&operator, 1).await;
        assert!(store.restore().await.values().sum::<usize>() >= 3 * LOOKOUTS);
        await_moved(&operator, 512).await;
        until("the requested backup is done", async || status(&operator).await.newest != first).await;
    });

    // Both open backups are continued after a restart.
    let all = replicas(&cluster, 1);
    let (newest, count) = (await_backup(&cluster, 1, &all), store.backups().len());
    cluster.cut_off(1);
    cluster.restart(1);
    await_backup(&cluster, 1, &all);
    assert_eq!((count, store.backups().len()), (3, 3), "{first}, {newest} and that of the new group");
    cluster.operate(async |_| assert!(store.restore().await[&NEW] > 0));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn backups_continue_through_a_rebalance_and_a_split_can_be_restored_at_every_step() {
    let store = Store::default();
    let cluster = start(&store, &[1, 2, 3, 4, 5]);
    let firsts = [1, 2, 3].map(|node| await_backup(&cluster, node, &replicas(&cluster, node)));
    store.block(Some("objects/"));
    let cluster = cluster.grown(2, 0);
    let _release = Release(store.clone());
    cluster.operate(async |operator| write(&operator).await);
    assert!((1..=3).any(|node| replicas(&cluster, node).len() < 4), "a node has lost a group");
    assert_eq!([1, 2, 3].map(|node| await_backup(&cluster, node, &replicas(&cluster, node))), firsts);
    cluster.operate(async |_| assert_eq!(store.restore().await.values().sum::<usize>(), LOOKOUTS));
    store.block(None);
    for node in [4, 5] {
        await_backup(&cluster, node, &replicas(&cluster, node));
    }

    store.block(Some("objects/"));
    cluster.operate(async |operator| {
        let split = v1::SplitGroupRequest { group: GroupId::Records(1).to_string() };
        call!(&operator, slots_client::SlotsClient.split(split)).unwrap();
        wait_for_blocker(&operator, "waits for a backup").await;
        assert_eq!(store.restore().await.values().sum::<usize>(), LOOKOUTS);
        store.block(None);
        let is_done = async || {
            assert!(store.restore().await.values().sum::<usize>() >= LOOKOUTS);
            tokio::time::sleep(Duration::from_millis(250)).await;
            slots(&operator).await.last.is_some_and(|it| it.state == "done")
        };
        until("the split is done", is_done).await;
    });
    for node in 1..=5 {
        await_backup(&cluster, node, &replicas(&cluster, node));
    }
    cluster.operate(async |operator| {
        let restored = store.restore().await;
        assert_eq!((restored.len(), restored.values().sum::<usize>()), (3, LOOKOUTS), "{restored:?}");

        // The old owner keeps its copy until the new owner's backup has the slot.
        store.block(Some("backup-"));
        let groups = slots(&operator).await.groups;
        let order = v1::MoveSlotsRequest { to: NEW.to_string(), slots: groups[1].slots.clone(), ..Default::default() };
        call!(&operator, slots_client::SlotsClient.r#move(order)).unwrap();
        await_moved(&operator, 256).await;
        tokio::time::sleep(Duration::from_secs(8)).await;
        let routing = cluster.node(1).groups().routing().unwrap();
        assert_eq!(routing.holdings().restless().len(), 256);
        store.block(None);
        until("the move is done", async || slots(&operator).await.last.is_some_and(|it| it.state == "done")).await;
    });
}
