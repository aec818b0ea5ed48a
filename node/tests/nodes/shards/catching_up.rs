//! A port's lanes while it catches up after an outage, with its indexing held back.

mod away;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use model::access::function::Function::*;
use model::access::principal::Category::{General, Supervisor};
use model::base::ids::GroupId;
use model::records::record::Dataset;
use proto::v1;
use proto::v1::import_request::Step;
use raft::group::Group;
use raft::storage::memory::MemoryEngine;
use raft::storage::{Engine, Op};
use serde_json::{Value, json};
use tokio::sync::watch;

use super::OPERATOR;
use crate::cluster::people::{Person, call};
use crate::cluster::{Cluster, DEADLINE, create, new_id, steps, until};
use crate::interfaces::lookout;

const PORT: usize = 4;
const CLEAR: &str = "Mia Solano";
const LISTED: &str = "Ivo Brandt";
const ADDED: &str = "Casimir Oyelaran";
/// For each renamed lookout: its access level, and its names before and after the outage.
const RENAMED: [(&str, &str, &str); 2] =
    [("1", "Persis Almqvist", "Thaddeus Wojcik"), ("4", "Ottavio Brancaleone", "Henrietta Nakagawa")];

/// Three core nodes and an authorised port, with a lookout on [`LISTED`].
struct Site {
    cluster: Cluster,
    /// The sessions of the officer at the port and of the supervisor at the core.
    sessions: [String; 2],
    /// Whether the port indexes.
    indexing: watch::Sender<bool>,
    /// The port's index files, for each of its starts.
    indexes: Vec<tempfile::TempDir>,
}

impl Site {
    fn start() -> Self {
        Self::start_with(|cluster| cluster.grown(0, 1))
    }

    fn start_with(add_port: impl FnOnce(Cluster) -> Cluster) -> Self {
        let chief = [IslandAuthorise, ClusterStatus, LookoutCreate, LookoutUpdate, RecordView, ListImport];
        let mut cluster = Cluster::staffed_by(&[
            ("ann", General, &[PrimaryQuery], Dataset::ALL),
            ("chief", Supervisor, &chief, Dataset::ALL),
            (OPERATOR.0, General, OPERATOR.1, Dataset::ALL),
        ]);
        let ((indexing, gate), indexes) = (watch::channel(true), tempfile::tempdir().unwrap());
        cluster.spools = vec![MemoryEngine::default(), MemoryEngine::default()];
        cluster.port_indexes = Some((indexes.path().into(), gate));
        let cluster = add_port(cluster);
        let sessions = ["ann", "chief"].map(|user| cluster.signed_on(user));
        let site = Self { cluster, sessions, indexing, indexes: vec![indexes] };
        let until = new_id().time().after(3_600_000).rfc3339_seconds();
        site.at_core("Islands/Authorise", json!({"port": "2404", "until": until}));
        site.at_core("Lookouts/Create", json!({"lookout": lookout(LISTED)}));
        site.await_status(|it| it["spools"] == "ready" && it["authorisations"] != json!([]));
        site
    }

    fn at_core(&self, method: &str, request: Value) -> Value {
        let channel = self.cluster.channel_with(1, None);
        let chief = Person::new(&channel, "chief").in_session(&self.sessions[1], "test");
        self.cluster.call_json(channel, &chief, method, request).unwrap()
    }

    fn at_port(&self, method: &str, request: Value) -> Result<Value, String> {
        let channel = self.cluster.channel_with(PORT as u64, None);
        let ann = Person::new(&channel, "ann").in_session(&self.sessions[0], "test");
        self.cluster.call_json(channel, &ann, method, request)
    }

    #[track_caller]
    fn await_status(&self, condition: impl Fn(&Value) -> bool) {
        let begun = Instant::now();
        loop {
            let channel = self.cluster.channel_with(PORT as u64, None);
            let status =
                self.cluster.call_json(channel.clone(), &Person::new(&channel, "chief"), "Islands/Status", json!({}));
            if status.as_ref().is_ok_and(&condition) {
                return;
            }
            assert!(begun.elapsed() < DEADLINE, "{status:?}");
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    fn mirror(&self, group: GroupId) -> &Group {
        self.cluster.group(PORT, group)
    }

    /// The latest committed log index of each records group at the core.
    fn heads(&self) -> BTreeMap<GroupId, u64> {
        let head =
            |group: &Group| (group.id(), self.cluster.run(1, async |_| group.linearize(DEADLINE).await.unwrap()));
        self.cluster.node(1).groups().records().map(head).collect()
    }

    fn has(&self, heads: &BTreeMap<GroupId, u64>) -> bool {
        let groups = self.cluster.node(PORT).groups();
        heads.iter().all(|(id, head)| groups.get(*id).is_ok_and(|it| it.machine().progress().borrow().applied >= *head))
    }

    /// Stops the port's indexing and cuts its link, once it has all that was written.
    fn go_offline(&self) {
        for group in self.cluster.node(PORT).groups().iter() {
            self.cluster.run(1, async |_| group.linearize(DEADLINE).await.unwrap());
        }
        assert_eq!(self.referred(&[LISTED]), [true]);
        self.indexing.send_replace(false);
        self.cluster.node(PORT).groups().router().cut_off(true);
        self.await_status(|it| it["connected"] == false);
    }

    fn reconnect(&self) {
        self.cluster.node(PORT).groups().router().cut_off(false);
    }

    /// Who of a party is referred. The answer must be complete.
    #[track_caller]
    fn referred(&self, names: &[&str]) -> Vec<bool> {
        let travellers = Vec::from_iter(names.iter().map(|name| json!({"name": name, "birth_date": "1981-06-14"})));
        let answer = self.at_port("Primary/Inspect", json!({"lane": "1", "travellers": travellers})).unwrap();
        assert!(answer["partial"] == false && answer["advice"] != "ask-again", "{answer}");
        answer["travellers"].as_array().unwrap().iter().map(|it| it["refer"] == true).collect()
    }

    /// Calls `inspect` repeatedly until `holds` has been true five times.
    #[track_caller]
    fn inspect_until(&self, what: &str, inspect: impl Fn(), condition: impl Fn() -> bool) {
        let (begun, mut rounds) = (Instant::now(), 0);
        while rounds < 5 {
            rounds += usize::from(condition());
            inspect();
            let state =
                |it: &Group| (it.id(), it.status().applied, it.machine().next_copy().map(|next| next.indexed()));
            let states = Vec::from_iter(self.cluster.node(PORT).groups().records().map(state));
            assert!(begun.elapsed() < DEADLINE, "not in time: {what}; applied and next: {states:?}");
            std::thread::sleep(Duration::from_millis(100));
        }
    }

    /// Restarts the core without its journals, so that a mirror that has missed a change must be copied again.
    fn lose_journals(&mut self) {
        for node in 1..=3 {
            for group in self.cluster.node(node).groups().iter() {
                self.cluster.run(node, async |_| {
                    group.linearize(DEADLINE).await.unwrap();
                    group.machine().flush().await.unwrap();
                });
            }
        }
        (1..=3).for_each(|node| self.cluster.cut_off(node));
        for node in 1..=3 {
            let disk = &self.cluster.disk(node).memory;
            disk.process_ends();
            for group in [0, 1].map(GroupId::Records) {
                disk.mirror(group, 2).unwrap().write(vec![Op::DeleteRange(vec![0], vec![0xff])]).unwrap();
            }
            disk.process_ends();
            self.cluster.restart(node);
        }
        let is_ready = async || (1..=3).all(|node| self.cluster.node(node).ready());
        self.cluster.run(1, async |_| until("the core is ready", is_ready).await);
    }

    /// Kills the port, and starts it on a copy of its index files: the dead node may still hold their lock.
    fn crash_port(&mut self) {
        self.cluster.cut_off(PORT);
        self.cluster.disk(PORT).memory.process_ends();
        self.cluster.disk(PORT).refused_files.send_replace(Vec::new());
        // Let a running merge of index segments finish before the files are copied.
        std::thread::sleep(Duration::from_millis(500));
        let copy = tempfile::tempdir().unwrap();
        for index in std::fs::read_dir(self.indexes.last().unwrap()).unwrap().map(Result::unwrap) {
            let to = copy.path().join(index.file_name());
            std::fs::create_dir(&to).unwrap();
            for file in std::fs::read_dir(index.path()).unwrap().map(Result::unwrap) {
                std::fs::copy(file.path(), to.join(file.file_name())).unwrap();
            }
        }
        self.cluster.port_indexes = Some((copy.path().into(), self.indexing.subscribe()));
        self.indexes.push(copy);
        self.cluster.restart(PORT);
        self.await_status(|it| it["connected"] == false);
    }

    /// Changes lookouts during an outage that the journals do not cover.
    fn miss_changes(&mut self) -> Vec<GroupId> {
        let groups = self.change_while_offline();
        self.lose_journals();
        groups
    }

    /// Renames two lookouts and adds one during an outage. Returns the groups of the three.
    fn change_while_offline(&self) -> Vec<GroupId> {
        let create = |level: &str, name: &str| {
            let labels = if level == "4" { json!(["U:ann"]) } else { json!([]) };
            self.at_core("Lookouts/Create", json!({"lookout": lookout(name), "level": level, "labels": labels}))["id"]
                .take()
        };
        let mut ids = Vec::from(RENAMED.map(|(level, before, _)| create(level, before)));
        self.go_offline();
        for (id, (_, _, after)) in ids.iter().zip(RENAMED) {
            self.at_core("Lookouts/Update", json!({"id": id, "expected_version": 1, "lookout": lookout(after)}));
        }
        ids.push(create("1", ADDED));
        let routing = self.cluster.node(1).groups().routing().unwrap();
        let slots = ids.iter().map(|id| id.as_str().unwrap().parse::<model::base::ids::RecordId>().unwrap().slot());
        slots.map(|slot| routing.holder(slot).unwrap().id()).collect()
    }

    /// Trims the search feeds of these groups at the core and purges their logs, so that the port needs a snapshot that
    /// does not continue its index.
    fn purge_logs(&self, ids: &[GroupId]) {
        for (node, id) in (1..=3).flat_map(|node| ids.iter().map(move |id| (node, *id))) {
            let group = self.cluster.group(node, id);
            self.cluster.run(node, async |_| {
                group.linearize(DEADLINE).await.unwrap();
                until("the feed is trimmed", async || group.read(|state| state.feed(0, 1)).unwrap().is_empty()).await;
                let index = group.snapshot(DEADLINE).await.unwrap();
                let is_purged = async || group.purge(index).await.is_ok() && group.status().purged >= index;
                until("the log is purged", is_purged).await;
            });
        }
    }

    /// Whether an inspection reflects each of the two renames and the addition. It asserts that exactly one name of
    /// each renamed lookout is referred: a mirror paired with another copy's search index would refer neither.
    #[track_caller]
    fn changes_seen(&self) -> [bool; 3] {
        let [(_, old, new), (_, old_named, new_named)] = RENAMED;
        let referred = self.referred(&[CLEAR, LISTED, old, new, old_named, new_named, ADDED]);
        assert!(
            !referred[0] && referred[1] && referred[2] != referred[3] && referred[4] != referred[5],
            "{referred:?}"
        );
        [referred[3], referred[5], referred[6]]
    }

    fn assert_old_until(&self, what: &str, condition: impl Fn() -> bool) {
        self.inspect_until(what, || assert_eq!(self.changes_seen(), [false; 3], "{what}"), condition);
    }

    fn are_staged(&self, groups: &[GroupId]) -> bool {
        groups.iter().all(|group| self.mirror(*group).machine().next_copy().is_some())
    }
}

#[test]
fn a_port_answers_from_its_old_mirrors_until_the_new_ones_are_indexed() {
    let mut site = Site::start();
    let changed = site.miss_changes();
    let heads = site.heads();
    site.reconnect();
    site.assert_old_until("the new copies wait", || site.are_staged(&changed));
    site.indexing.send_replace(true);
    site.inspect_until("the new copies serve", || _ = site.changes_seen(), || site.has(&heads));
    assert_eq!(site.changes_seen(), [true; 3]);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_port_with_replicas_answers_from_its_old_states_until_the_snapshots_are_indexed() {
    let site = Site::start_with(|mut cluster| {
        cluster.add_port_as_learner();
        cluster
    });
    let changed = site.change_while_offline();
    site.purge_logs(&changed);
    let heads = site.heads();
    site.reconnect();
    site.assert_old_until("the snapshots wait", || site.are_staged(&changed));
    site.indexing.send_replace(true);
    site.inspect_until("the snapshots serve", || _ = site.changes_seen(), || site.has(&heads));
    assert_eq!(site.changes_seen(), [true; 3]);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_port_that_crashes_during_a_switch_has_a_mirror_with_its_index() {
    let mut site = Site::start();
    let changed = site.miss_changes();
    site.reconnect();
    site.assert_old_until("the new copies wait", || site.are_staged(&changed));
    // From here on the port has only its own disk.
    (1..=3).for_each(|node| site.cluster.cut_off(node));
    site.crash_port();
    site.assert_old_until("the new copies are found again", || site.are_staged(&changed));

    // The index is committed for the new copies, and their adoption fails.
    site.cluster.disk(PORT).refused_files.send_replace(changed.iter().map(|id| format!("mirror-{id}")).collect());
    site.indexing.send_replace(true);
    site.assert_old_until("the switch fails", || changed.iter().all(|id| site.mirror(*id).failure().is_some()));
    site.crash_port();
    let have_switched = async || changed.iter().all(|id| site.mirror(*id).machine().next_copy().is_none());
    site.cluster.run(PORT, async |_| until("the switch is finished", have_switched).await);
    assert_eq!(site.changes_seen(), [true; 3]);
    let indexed = site.cluster.node(PORT).metrics_of(|name| name == "portcullis_index_records_total").unwrap();
    let is_zero = |group: &GroupId| indexed.contains(&format!("{{group=\"{group}\"}} 0\n"));
    assert!(changed.iter().all(is_zero), "{indexed}");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_port_that_missed_a_split_keeps_the_slots_in_the_old_group_until_the_new_one_is_indexed() {
    let (site, parent, child) = (Site::start(), GroupId::Records(1), GroupId::Records(2));
    site.go_offline();
    site.at_core("Lookouts/Create", json!({"lookout": lookout(ADDED)}));
    site.cluster.operate(async |operator| {
        call!(&operator, slots_client::SlotsClient.split(v1::SplitGroupRequest { group: parent.to_string() })).unwrap();
        let status = async || call!(&operator, slots_client::SlotsClient.status(v1::SlotsStatusRequest {})).unwrap();
        until("the split is done", async || status().await.last.is_some_and(|last| last.state == "done")).await;
    });
    let (heads, groups) = (site.heads(), site.cluster.node(PORT).groups());
    let inspect = || assert_eq!(site.referred(&[CLEAR, LISTED]), [false, true]);
    site.reconnect();
    site.inspect_until("the new group waits", inspect, || groups.get(child).is_ok() && site.are_staged(&[child]));
    assert!(groups.routing().unwrap().share(child).is_none());
    site.indexing.send_replace(true);
    site.inspect_until("the port has caught up", inspect, || site.has(&heads));
    assert_eq!(groups.routing().unwrap().share(child).unwrap().slots().len(), 256);
    assert_eq!(site.referred(&[ADDED]), [true]);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_port_pulls_a_large_import_no_faster_than_it_indexes() {
    let site = Site::start();
    site.go_offline();
    site.cluster.run(1, async |channel| {
        let chief = Person::new(&channel, "chief").in_session(&site.sessions[1], "test");
        let (send, sent) = steps();
        let mut request = chief.request(sent);
        request.set_timeout(DEADLINE);
        let mut answers = v1::imports_client::ImportsClient::new(channel).import(request).await.unwrap().into_inner();
        let entry =
            |row: u64| v1::ImportEntry { row, source_ref: row.to_string(), lookout: create("Imre Kovacs").lookout };
        let batch = |at: u64| {
            Step::Batch(v1::ImportBatch { entries: (at * 200..(at + 1) * 200).map(entry).collect(), kept: Vec::new() })
        };
        let begin = Step::Begin(v1::ImportBegin { source: "list".into(), import_id: "a".repeat(32) });
        for step in std::iter::once(begin).chain((0..20).map(batch)) {
            send.send(v1::ImportRequest { step: Some(step) }).await.unwrap();
            answers.message().await.unwrap().unwrap();
        }
    });
    site.at_core("Lookouts/Create", json!({"lookout": lookout(ADDED)}));
    let heads = site.heads();
    let unindexed = |id: &GroupId| site.mirror(*id).read_watch(|state| state.feed(0, usize::MAX)).unwrap().len();
    let inspect = || assert_eq!(site.referred(&[CLEAR, LISTED]), [false, true]);
    site.reconnect();
    site.inspect_until("the pulls pause", inspect, || heads.keys().all(|id| unindexed(id) > 1_024));
    assert!(heads.keys().all(|id| unindexed(id) < 1_800), "{:?}", Vec::from_iter(heads.keys().map(unindexed)));
    site.indexing.send_replace(true);
    site.inspect_until("the port has caught up", inspect, || site.has(&heads));
    assert_eq!(site.referred(&[ADDED]), [true]);
}
