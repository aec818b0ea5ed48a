//! A cluster is restored from its backups or from a surviving minority, with two people signing for the possible loss.
//! It is never mistaken for the old cluster.

use std::process::{Command, Output};
use std::sync::Arc;
use std::time::Duration;

use channel::{Files, Secured, Settings};
use model::base::ids::from_hex;
use model::base::time::{Clock, UnixMillis};
use portcullis_tests::{
    Cli, Playground, PlaygroundOptions, Program, SystemClock, copy_dir, files_below, free_port, get, wait_for,
};
use proto::peer::{self, peer_client::PeerClient};
use proto::transport::Tcp;
use serde_json::{Value, json};

use crate::audit_groups::{add, answers_into, with_west};
use crate::slots::{create, import, listed};

const LISTED_NAME: &str = "Ottilie Vandermolen";
pub const SOON: Duration = Duration::from_secs(120);

fn backed_up() -> Playground {
    Playground::start_with(PlaygroundOptions { backups: true, ..PlaygroundOptions::default() })
}

pub fn local() -> String {
    format!("127.0.0.1:{}", free_port())
}

/// Runs `portcullis-node` with the cluster's key; a word that begins with `@` is a path of the test. A test may put a
/// wrapper at `offline-program`.
pub fn offline(playground: &Playground, words: &str) -> Output {
    let word = |word: &str| word.strip_prefix('@').map_or(word.to_string(), |path| playground.text_path(path));
    let words = words.split_whitespace().chain(["--key-file", "@data/cluster.key"]).map(word);
    let wrapper = playground.path("offline-program");
    let mut command = if wrapper.exists() { Command::new(wrapper) } else { playground.command("portcullis-node") };
    command.args(words).output().unwrap()
}

#[track_caller]
pub fn done(output: Output) -> String {
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[track_caller]
pub fn fails(output: Output, code: i32, part: &str) {
    let printed = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(code) && printed.contains(part), "{}: {printed}", output.status);
}

/// Waits until the backup of node 1 has all that was acknowledged so far.
pub fn wait_for_backup(playground: &Playground) {
    wait_for_backup_of(playground, 1);
}

fn wait_for_backup_of(playground: &Playground, node: u64) {
    let now = SystemClock.now();
    wait_for("the backup has it", SOON, || {
        let status = playground.cli_of(node).json(&["backup", "status"]);
        UnixMillis::read("time", status["nodes"][0]["complete_until"].as_str()?).ok().filter(|until| *until > now)
    });
}

/// A restore onto new nodes, whose ids start at 11.
pub struct Restore<'a> {
    pub playground: &'a Playground,
    /// The name of its plan file and the prefix of its other files, which keeps them apart from those of other
    /// restores.
    pub name: &'a str,
    pub from: &'a str,
    pub addresses: Vec<String>,
}

impl Restore<'_> {
    pub fn plan(&self, flags: &str) -> Value {
        let members: Vec<String> = (11..).zip(&self.addresses).map(|(id, address)| format!("{id}={address}")).collect();
        let words = format!(
            "restore plan {} --scratch @scratch --members {} --reason test {flags}",
            self.from,
            members.join(",")
        );
        let plan = done(offline(self.playground, &words));
        assert_eq!(files_below(&self.playground.path("scratch")).len(), 0);
        std::fs::write(self.playground.path(self.name), &plan).unwrap();
        // Parse only the first document: a sharded plan is followed by its repairs.
        serde_json::Deserializer::from_str(&plan).into_iter().next().unwrap().unwrap()
    }

    pub fn signed_by(&self, user: &str) {
        self.playground.cli_as(user).json(&[
            "backup",
            "approve",
            &self.playground.text_path(self.name),
            "--accept-the-loss",
        ]);
    }

    pub fn apply(&self, id: u64) -> Output {
        offline(
            self.playground,
            &format!("restore apply @{0} {1} --node-id {id} --data-dir @{0}-{id}", self.name, self.from),
        )
    }

    /// Starts a node, and returns it with the address of its readiness probe.
    pub fn node(&self, id: u64, address: &str, more: &[&str]) -> (Program, String) {
        let (path, http, id) = (|name: &str| self.playground.text_path(name), local(), id.to_string());
        if !self.playground.path(&format!("data/pki/node-{id}.pem")).exists() {
            self.playground.cli_as("administrator").json(&[
                "pki",
                "issue",
                &path("data/pki"),
                "node",
                "--id",
                &id,
                "--host",
                "127.0.0.1",
            ]);
        }
        let flags = [
            ("--node-id", id.clone()),
            ("--listen", address.to_string()),
            ("--http", http.clone()),
            ("--data-dir", path(&format!("{}-{id}", self.name))),
            ("--key-file", path("data/cluster.key")),
            ("--rate-factor", "1000".to_string()),
            ("--tls-certificate", path(&format!("data/pki/node-{id}.pem"))),
            ("--tls-key", path(&format!("data/pki/node-{id}.key"))),
            ("--tls-ca", path("data/pki/ca.pem")),
        ];
        let words = flags
            .into_iter()
            .flat_map(|(flag, value)| [flag.to_string(), value])
            .chain(more.iter().map(|it| it.to_string()));
        let log = self.playground.path(&format!("{}-{id}.log", self.name));
        (Program::spawn(self.playground.command("portcullis-node").args(words), &log), http)
    }

    /// Has two people sign, then creates and starts all nodes. Returns them, and a command line that trusts only the
    /// new log's key.
    fn carried_out(&self) -> (Vec<Program>, Cli) {
        ["administrator", "auditor"].into_iter().for_each(|user| self.signed_by(user));
        let made = (11..).zip(&self.addresses).map(|(id, _)| serde_json::from_str(&done(self.apply(id))).unwrap());
        self.started(&made.collect::<Vec<Value>>()[0], &[])
    }

    /// Starts all nodes with further flags. `made` is the output of `restore apply` for one of them.
    pub fn started(&self, made: &Value, flags: &[&str]) -> (Vec<Program>, Cli) {
        let policy = self.playground.text_path(&format!("{}.policy", self.name));
        let keys = std::iter::once(&made["log_key"]).chain(made["added_log_keys"].as_array().unwrap());
        let logs: String = keys.map(|key| format!("log {}\n", key.as_str().unwrap())).collect();
        std::fs::write(&policy, logs + "quorum none\n").unwrap();
        let (nodes, https): (Vec<_>, Vec<_>) =
            (11..).zip(&self.addresses).map(|(id, address)| self.node(id, address, flags)).unzip();
        wait_for("the restored nodes are ready", SOON, || {
            https.iter().all(|http| get(http, "/readyz").0 == 200).then_some(())
        });
        let context = portcullis_tests::Context::read(&self.playground.path("data/context.json"));
        let context =
            context.with(self.name, "endpoints", json!(self.addresses)).with(self.name, "audit_policy", json!(policy));
        let cli = self.playground.cli_with(&context.path);
        assert_eq!(cli.json(&["cluster", "status"])["epoch"], made["epoch"]);
        (nodes, cli)
    }
}

/// Restores a backup onto one new node.
pub fn restored(playground: &Playground, from: &str) -> (Vec<Program>, Cli) {
    let restore = Restore { playground, name: "restored", from, addresses: vec![local()] };
    restore.plan("");
    restore.carried_out()
}

#[test]
#[ignore = "long: scripts/test --full"]
fn the_store_of_an_earlier_restore_from_the_same_plan_stops_only_its_own_node() {
    let playground = backed_up();
    wait_for_backup(&playground);
    let addresses = vec![local(), local(), local()];
    let restore = Restore { playground: &playground, name: "twice", from: "--from @data/backup-1", addresses };
    restore.plan("");
    ["administrator", "auditor"].into_iter().for_each(|user| restore.signed_by(user));
    let store = playground.text_path("store");
    std::fs::create_dir(&store).unwrap();
    let with_store = ["--backup-dir", &store, "--backup-log-seconds", "1"];
    let start = |id: u64, flags: &[&str]| restore.node(id, &restore.addresses[id as usize - 11], flags);
    let are_ready = |nodes: &[(Program, String)]| {
        wait_for("they are ready", SOON, || nodes.iter().all(|(_, http)| get(http, "/readyz").0 == 200).then_some(()));
    };

    (11..=13).for_each(|id| drop(done(restore.apply(id))));
    let first = [start(11, &with_store), start(12, &[]), start(13, &[])];
    are_ready(&first);
    // The backup store records an incarnation (the identity and age of the data directory) for each node. Its first
    // `INCARNATION` file may not cover the other nodes yet, so wait for a later one.
    let read_incarnations = || std::fs::read(playground.path("store/INCARNATION")).ok();
    wait_for("the store has incarnations", SOON, read_incarnations);
    std::thread::sleep(Duration::from_secs(3));
    drop(first);

    (11..=13).for_each(|id| std::fs::remove_dir_all(playground.path(&format!("twice-{id}"))).unwrap());
    (11..=13).for_each(|id| drop(done(restore.apply(id))));
    let second = [start(12, &[]), start(13, &[])];
    let without_store = [start(11, &[])];
    are_ready(&without_store);
    let exists = |name: &str| playground.path(name).exists();
    wait_for("node 11 knows its peers", SOON, || exists("twice-11/PEERS").then_some(()));
    drop(without_store);
    let refused = start(11, &with_store);
    wait_for("node 11 is refused", SOON, || exists("twice-11/OUTDATED").then_some(()));
    drop(refused);
    are_ready(&second);

    // Readmission must work although node 11 was never started with `--join`.
    let context = portcullis_tests::Context::read(&playground.path("data/context.json"));
    let cli = playground.cli_with(&context.with("twice", "endpoints", json!(restore.addresses[1..])).path);
    std::thread::scope(|scope| {
        let readmission = scope.spawn(|| drop(cli.run(&["cluster", "readmit", "11"]).ok()));
        let node = wait_for("node 11 starts empty", SOON, || {
            let node = start(11, &with_store);
            std::thread::sleep(Duration::from_secs(2));
            (!exists("twice-11/OUTDATED")).then_some([node])
        });
        are_ready(&node);
        readmission.join().unwrap();
    });
    assert!(!exists("twice-12/OUTDATED") && !exists("twice-13/OUTDATED"));
}

/// Node 11's response to node 3 of the old cluster, whose certificate was not revoked.
#[tokio::main]
async fn as_old_node(playground: &Playground, address: &str, cluster: &str) -> String {
    let pki = |name: &str| playground.path(&format!("data/pki/{name}"));
    let files = Files {
        certificate: pki("node-3.pem"),
        key: pki("node-3.key"),
        authorities: pki("ca.pem"),
        revoked: Vec::new(),
    };
    let network =
        Secured::over(Arc::new(Tcp), Settings { files, look_every: SOON, clock: Arc::new(SystemClock) }).unwrap();
    let route = Some(peer::Route { cluster: from_hex(cluster).unwrap().into(), from: 3, to: 11, ..Default::default() });
    let mut node = PeerClient::new(proto::transport::channel(Arc::new(network), address, None, SOON).unwrap());
    node.read_index(peer::ReadIndexRequest { route }).await.unwrap_err().message().to_string()
}

/// Writes to every group; each change must come to the audit log, which must verify under its new name.
pub fn assert_writable(cli: &Cli) {
    for number in 0..8 {
        let id = create(cli, &format!("Casimir Oyelaran {number}"), &[]);
        let events = || cli.run(&["audit", "search", "--record", &id, "--kind", "create"]).ok().lines();
        wait_for("the change is in the audit log", SOON, || events().pop());
    }
    assert_eq!(cli.json(&["audit", "verify"])["ok"], true);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn t14_a_cluster_is_restored_with_two_signatures_and_is_not_mistaken_for_the_old_one() {
    let playground = backed_up();
    let cli = playground.cli();
    import(&playground, "300");
    let request = model::base::ids::RequestId::new(SystemClock.now(), [7; 16]).to_string();
    let fixed_request_flags = ["--document", "P7654321", "--request-id", &request];
    let (lookout_id, friend) = (create(&cli, LISTED_NAME, &fixed_request_flags), create(&cli, "Casimir Thwaite", &[]));
    assert!(cli.json(&["backup", "now"])["nodes"].as_array().unwrap().iter().all(|node| node["newest"].is_string()));
    // The next changes are not in the backed-up state, only in the log entries that are backed up after it.
    cli.json(&["link", "add", &lookout_id, &friend, "--kind", "associate", "--evidence", "seen together"]);
    playground.kill(1);
    let later = create(&cli, "Persis Almqvist", &[]);
    playground.restart(1);
    playground.wait_ready(1);
    let known = |cli: &Cli| {
        let screen =
            |query: &[&str]| cli.json(&[&["screen", "--freshness", "linearizable"], query].concat())["hits"].clone();
        let links = cli.json(&["link", "show", &lookout_id])["nodes"].clone();
        (listed(cli), screen(&["--name", "Otilie Vandermolen"]), screen(&["--document", "P7654321"]), links)
    };
    let before = known(&cli);
    let receipt = cli.json(&["screen", "--name", LISTED_NAME])["audit"]["receipt"].as_str().unwrap().to_string();
    assert!(before.0.contains(&later) && before.1[0]["id"] == lookout_id && before.3.as_array().unwrap().len() == 2);
    wait_for_backup(&playground);
    (1..=2).for_each(|node| playground.kill(node));

    let addresses = vec![local(), local(), local()];
    let restore = Restore { playground: &playground, name: "plan", from: "--from @data/backup-1", addresses };
    let old_number = "restore plan --from @data/backup-1 --scratch @scratch --members 2=a:1 --reason test";
    fails(offline(&playground, old_number), 2, "use node IDs above 3");
    let plan = restore.plan("");
    assert_eq!(plan["may_be_lost"].as_array().unwrap().len(), 5, "a line for each group, and sessions: {plan}");
    for signer in ["administrator", "administrator", "officer"] {
        fails(restore.apply(11), 2, "two eligible users");
        restore.signed_by(signer);
    }
    fails(restore.apply(11), 2, "two eligible users");
    restore.signed_by("auditor");
    let signed = std::fs::read_to_string(playground.path("plan")).unwrap();
    std::fs::write(playground.path("plan"), signed.replace("\"test\"", "\"other\"")).unwrap();
    fails(restore.apply(11), 2, "does not match their registered key or this plan");
    let lines: Vec<&str> = signed.lines().collect();
    std::fs::write(playground.path("plan"), format!("{signed}{}\n", lines[lines.len() - 1])).unwrap();
    fails(restore.apply(11), 2, "must be unique");
    restore.plan("");
    let (_nodes, restored) = restore.carried_out();
    fails(restore.apply(11), 2, "is not empty");

    assert_eq!(known(&restored), before);
    assert_eq!(
        create(&restored, LISTED_NAME, &fixed_request_flags),
        lookout_id,
        "a request that is sent again is remembered"
    );
    assert_eq!(restored.json(&["audit", "shown", "--receipt", &receipt])["compared"], "same");
    let events = restored.run(&["audit", "search", "--kind", "restore"]).ok().lines();
    assert_eq!(events.iter().map(|event| event["user"].clone()).collect::<Vec<_>>(), ["administrator", "auditor"]);
    assert_eq!(events[0]["text"], std::fs::read_to_string(playground.path("plan")).unwrap());
    assert_writable(&restored);
    restored
        .run(&["audit", "verify", "--policy", &playground.text_path("data/audit.policy")])
        .fails(6, &["does not name"]);
    restored.run(&["cluster", "add-node", "3", &playground.node(3).grpc]).fails(2, &["cannot be reused"]);
    let refusal = as_old_node(&playground, &restore.addresses[0], plan["cluster"].as_str().unwrap());
    assert!(refusal.contains("another epoch"), "{refusal}");

    let address = local();
    let (_joined, http) = restore.node(14, &address, &["--join", &restore.addresses[2]]);
    wait_for("it listens", SOON, || (get(&http, "/livez").0 == 200).then_some(()));
    restored.json(&["cluster", "add-node", "14", &address]);
    wait_for("a new member of the restored cluster is ready", SOON, || (get(&http, "/readyz").0 == 200).then_some(()));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn records_of_all_groups_or_one_are_restored_to_a_time_but_rights_and_audit_are_not() {
    let mut playground = backed_up();
    let cli = playground.cli();
    import(&playground, "100");
    let before = listed(&cli);
    // The nodes and the test use the same clock.
    wait_for_backup(&playground);
    let until = SystemClock.now().rfc3339();
    wait_for_backup(&playground);
    let mistakes: Vec<String> = (0..16).map(|number| create(&cli, &format!("Tancred Bell {number}"), &[])).collect();
    cli.json(&["suspend", "supervisor", "--cause", "sco"]);
    cli.json(&["slots", "add-group", "records-2"]);
    cli.json(&["slots", "move", "--to", "records-2", "--slots", "0-9", "--rate", "20000"]);
    let of_first = cli.json(&["slots", "status"])["groups"][0]["slots"]
        .as_str()
        .unwrap()
        .parse::<model::cluster::slots::SlotSet>()
        .unwrap();
    wait_for_backup(&playground);
    playground.kill_all();

    let plan = |flags: &str| {
        format!("restore plan --from @data/backup-1 --scratch @scratch --members 11=a:1 --reason test {flags}")
    };
    fails(offline(&playground, &plan("--until 2020-01-01")), 2, "is as old as");
    fails(
        offline(&playground, &plan(&format!("--until {until} --group directory"))),
        2,
        "only records groups can be rolled back",
    );
    fails(offline(&playground, &plan(&format!("--until {until} --group records-2"))), 2, "no group has the slots 0-9");
    let is_of_first = |id: &&String| of_first.contains(id.parse::<model::base::ids::RecordId>().unwrap().slot());
    for (name, group, stay) in
        [("all", "", Vec::new()), ("one", "--group records-0", mistakes.iter().filter(|id| !is_of_first(id)).collect())]
    {
        let restore =
            Restore { playground: &playground, name, from: "--from @data/backup-1", addresses: vec![local()] };
        let plan = restore.plan(&format!("--until {until} {group}"));
        assert!(plan["may_be_lost"].to_string().contains("tell of changes that are not restored"), "{plan}");
        let (_nodes, restored) = restore.carried_out();
        let (mut now, mut expected) =
            (listed(&restored), [before.clone(), stay.into_iter().cloned().collect()].concat());
        [&mut now, &mut expected].into_iter().for_each(|ids| ids.sort());
        assert_eq!(now, expected, "{name}");
        assert_eq!(
            restored.run(&["audit", "search", "--record", &mistakes[0], "--kind", "create"]).ok().lines().len(),
            1
        );
        restored.run(&["--as", "supervisor", "screen", "--name", LISTED_NAME]).fails(7, &["SUSPEND"]);
        assert_writable(&restored);
        let moved = restored.json(&["slots", "move", "--to", "records-2", "--slots", "0-99", "--rate", "20000"]);
        assert_eq!((&moved["groups"][2]["slots"], listed(&restored).len()), (&json!("0-99"), now.len() + 8));
    }
}

#[test]
fn a_minority_is_salvaged_from_the_most_advanced_copy_of_each_group() {
    let mut playground = Playground::start();
    let cli = playground.cli();
    cli.run(&["backup", "now"]).fails(1, &["--backup-dir"]);
    import(&playground, "100");
    playground.caught_up();
    playground.kill(1);
    create(&cli, LISTED_NAME, &[]);
    let all = listed(&cli);
    fails(offline(&playground, "backup salvage --data-dir @data/node-2 --to @salvage-2"), 3, "lock");
    playground.kill_all();
    for node in [1, 2] {
        done(offline(&playground, &format!("backup salvage --data-dir @data/node-{node} --to @salvage-{node}")));
    }
    let restore = Restore {
        playground: &playground,
        name: "plan",
        from: "--from @salvage-2 --from @salvage-1",
        addresses: vec![local()],
    };
    let plan = restore.plan("");
    assert_eq!(plan["sources"]["audit-0"]["node"], 2, "{plan}");
    assert!(plan["may_be_lost"][0].as_str().unwrap().contains("never acknowledged"), "{plan}");
    let (_nodes, restored) = restore.carried_out();
    assert_eq!(listed(&restored), all);
    assert_writable(&restored);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_backup_is_encrypted_incremental_restarts_if_deleted_and_is_not_restored_if_damaged() {
    let playground = backed_up();
    let cli = playground.cli_of(1);
    import(&playground, "1500");
    create(&cli, LISTED_NAME, &[]);
    let written = || {
        cli.json(&["backup", "now"]);
        files_below(&playground.path("data/backup-1/objects"))
            .iter()
            .map(|file| file.metadata().unwrap().len())
            .sum::<u64>()
    };
    let (first, second) = (written(), written());
    assert!(second - first < first / 2, "{first} bytes, then {second}");
    let copy = playground.path("copy");
    playground.kill(1);
    copy_dir(&playground.path("data/backup-1"), &copy);
    playground.restart(1);
    playground.wait_ready(1);
    wait_for_backup(&playground);
    std::fs::rename(playground.path("data/backup-1"), playground.path("away")).unwrap();
    wait_for("the failure is reported", SOON, || {
        cli.json(&["backup", "status"])["nodes"][0]["failure"].as_str().map(drop)
    });
    cli.run(&["backup", "now"]).fails(1, &["backup-1"]);
    std::fs::create_dir(playground.path("data/backup-1")).unwrap();
    assert_eq!(cli.json(&["backup", "now"])["nodes"][0]["failure"], Value::Null);

    let lines = done(offline(&playground, "backup verify --from @copy"));
    assert!(lines.lines().count() >= 3 && lines.lines().all(|line| line.contains("\"ok\":true")), "{lines}");
    for file in files_below(&copy) {
        let bytes = std::fs::read(&file).unwrap();
        let has = |word: &str| bytes.windows(word.len()).any(|part| part == word.as_bytes());
        assert!(!["Vandermolen", "control-officer", "rocksdb"].into_iter().any(has), "{}", file.display());
    }
    let largest =
        files_below(&copy.join("objects")).into_iter().max_by_key(|file| file.metadata().unwrap().len()).unwrap();
    let mut bytes = std::fs::read(&largest).unwrap();
    bytes[100] ^= 1;
    std::fs::write(&largest, bytes).unwrap();
    fails(offline(&playground, "backup verify --from @copy"), 3, "digest does not match");
    files_below(&copy.join("objects")).iter().for_each(|file| std::fs::write(file, "rot").unwrap());
    fails(
        offline(&playground, "restore plan --from @copy --scratch @scratch --members 11=a:1 --reason test"),
        3,
        "digest does not match",
    );
}

#[test]
fn a_node_that_joins_waits_for_a_member_that_is_starting() {
    let playground = Playground::start();
    playground.kill(1);
    let new = Restore { playground: &playground, name: "new", from: "", addresses: Vec::new() };
    let (node, http) = new.node(4, &local(), &["--join", &playground.node(1).grpc]);
    wait_for("it finds no member at that address", SOON, || {
        node.output().contains("retrying the request").then_some(())
    });
    playground.restart(1);
    wait_for("it has joined", SOON, || (get(&http, "/livez").0 == 200).then_some(()));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn backups_continue_without_a_lost_regions_audit_group_which_is_restored_from_another_nodes_copy() {
    let playground = backed_up();
    let cli = playground.cli_of(1);
    with_west(&playground, &[4, 5]);
    add(&cli, "audit-1", "west");
    let answer = answers_into(&playground, 4, "audit-1");
    wait_for_backup(&playground);
    [4, 5].into_iter().for_each(|node| playground.kill(node));
    let lost = SystemClock.now();
    wait_for("node 1 reports that audit-1 is behind", SOON, || cli.json(&["query", "list"]).get("behind").cloned());
    let later = create(&cli, LISTED_NAME, &[]);
    let time = |response: &Value| UnixMillis::read("time", response["complete_until"].as_str().unwrap()).unwrap();
    let backup_status = &cli.json(&["backup", "now"])["nodes"][0];
    assert!(
        time(backup_status) < UnixMillis::read("begun", backup_status["begun"].as_str().unwrap()).unwrap(),
        "{backup_status}"
    );
    (1..=3).for_each(|node| playground.kill(node));

    let restore =
        Restore { playground: &playground, name: "plan", from: "--from @data/backup-1", addresses: vec![local()] };
    let sources = &restore.plan("")["sources"];
    assert!(time(&sources["audit-1"]) <= lost && time(&sources["audit-0"]) > lost, "{sources}");
    let (_nodes, cli) = restore.carried_out();
    assert_eq!(listed(&cli), [later]);
    assert_eq!(
        cli.json(&["audit", "tail", "--receipt", answer["audit"]["receipt"].as_str().unwrap()])["group"],
        "audit-1"
    );
    assert_eq!(cli.run(&["audit", "verify"]).ok().lines().len(), 2);
}

#[test]
fn a_sharded_cluster_is_restored_from_several_nodes_and_not_without_one_of_its_groups() {
    let mut playground = backed_up();
    let cli = playground.cli();
    import(&playground, "200");
    let [fourth, fifth] = [4, 5].map(|node| format!("{node}={}", playground.add_node(node, &[])));
    playground.cli_as("administrator").run(&["cluster", "rebalance", "--add", &fourth, "--add", &fifth]).ok();
    for number in 0..16 {
        create(&cli, &format!("Tancred Bell {number}"), &[]);
    }
    let all = listed(&cli);
    (1..=5).for_each(|node| wait_for_backup_of(&playground, node));
    assert_eq!(cli.json(&["backup", "status"])["uncovered"], json!([]));
    let uncovered = playground.cli_of(4).json(&["backup", "now"])["uncovered"].clone();
    let mut groups = uncovered.as_array().unwrap().iter().filter_map(Value::as_str);
    let remote = groups.find(|group| group.starts_with("records-")).unwrap();
    playground.kill_all();

    std::fs::create_dir(playground.path("shared")).unwrap();
    for node in 1..=5 {
        let [from, to] = ["data/backup", "shared/node"].map(|place| playground.path(&format!("{place}-{node}")));
        std::fs::rename(from, to).unwrap();
    }
    let list: Value = serde_json::from_str(&done(offline(&playground, "backup list --from @shared"))).unwrap();
    let newest = list["backups"].as_array().unwrap().iter().rfind(|it| it["node"] == 4).unwrap();
    assert!(newest["complete"] == false && newest["missing"].to_string().contains(remote), "{list}");
    fails(offline(&playground, "backup list --from @shared/node-4"), 2, remote);
    let plan = "restore plan --from @shared/node-4 --scratch @scratch --members 11=a:1 --reason test";
    fails(offline(&playground, plan), 2, remote);
    let salvaged = done(offline(&playground, "backup salvage --data-dir @data/node-4 --to @salvage"));
    assert!(serde_json::from_str::<Value>(&salvaged).unwrap()["missing"].to_string().contains(remote), "{salvaged}");
    let inspect = ["inspect", "--data-dir", &playground.text_path("data/node-4")];
    fails(playground.command("portcullis-node").args(inspect).output().unwrap(), 2, "only mirrors audit-0");
    let checked = done(playground.command("portcullis-node").args(inspect).arg("--check").output().unwrap());
    assert!(checked.contains(r#""damage":{}"#), "{checked}");

    let (_nodes, cli) = restored(&playground, "--from @shared");
    assert_eq!(listed(&cli), all);
    assert_writable(&cli);
}
