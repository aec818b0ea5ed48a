//! All core nodes are lost while a port works offline. The cluster is restored onto a sharded layout, and the port then
//! uploads the answers and crossings of its offline period.

use std::collections::BTreeSet;

use model::base::time::Clock;
use portcullis_tests::{Cli, Playground, PlaygroundOptions, SystemClock, get, wait_for};
use serde_json::{Value, json};

use crate::backup::{Restore, SOON, assert_writable, done, fails, local, wait_for_backup};
use crate::islands::{authorise, end_the_drill, status_when};
use crate::slots::{create, listed};

const PORT: u64 = 4;
const KNOWN: &str = "Ottilie Vandermolen";
/// The backup lacks this lookout.
const LOST: &str = "Wendeline Okabe";
/// Two travellers who cross at the offline port. Their lookouts are created in the restored cluster: one before the
/// port uploads its events, and one after.
const LISTED_BEFORE: &str = "Perpetua Lindqvist";
const LISTED_AFTER: &str = "Tancred Ishiguro-Bell";

/// Inspects a traveller and records the decision. Returns the encounter and what was recorded.
fn cross(port: &Cli, name: &str, advice: &str, decision: &[&str]) -> (Value, Value) {
    let inspected = port.json(&["primary", "inspect", "--lane", "7", "--name", name]);
    assert_eq!((&inspected["advice"], &inspected["as_of"]["mode"]), (&json!(advice), &json!("island")), "{inspected}");
    let dispose = ["primary", "dispose", inspected["encounter"].as_str().unwrap(), "--lane", "7", "--name", name];
    let recorded = port.json(&[&dispose[..], &["--disposition"], decision].concat());
    assert_eq!(recorded["pending"], true, "{recorded}");
    (inspected["encounter"].clone(), recorded)
}

fn total(status: &Value, field: &str) -> u64 {
    status["episodes"].as_array().unwrap().iter().map(|episode| episode[field].as_u64().unwrap()).sum()
}

/// Waits for this many late hits, and returns the encounter and lookout of each, oldest first.
fn late_hits(cli: &Cli, count: usize) -> Vec<(Value, Value)> {
    wait_for(&format!("there are {count} late hits"), SOON, || {
        let (late, mut hits) = (cli.json(&["island", "late-hits"]), Vec::new());
        for answer in late["answers"].as_array()?.iter().rev() {
            hits.extend(answer["hits"].as_array()?.iter().map(|hit| (answer["encounter"].clone(), hit["id"].clone())));
        }
        (hits.len() >= count).then_some(hits)
    })
}

fn names(list: &Value) -> BTreeSet<String> {
    list.as_array().unwrap().iter().map(|name| name.as_str().unwrap().to_string()).collect()
}

#[test]
#[ignore = "long: scripts/test --full"]
fn all_core_nodes_are_lost_and_restored_and_every_offline_crossing_and_late_hit_is_found() {
    let playground = Playground::start_with(PlaygroundOptions { backups: true, ..PlaygroundOptions::default() });
    let (inland, port_address) = (playground.cli_of(1), playground.add_node(PORT, &["--port", "2404"]));
    let rebalance = ["cluster", "rebalance", "--add", &port_address, "--snapshot-mib", "77"];
    inland.run(&rebalance).ok().says(&["directory: replace the replica of node 4 with a mirror"]);
    let lookout =
        |cli: &Cli, name| cli.json(&["lookout", "create", "--name", name, "--action", "refer", "--reason", "r"]);
    lookout(&inland, KNOWN);
    (0..8).for_each(|number| drop(create(&inland, &format!("Anselm Okonkwo {number}"), &[])));
    let (backed_up, port) = (listed(&inland), Cli::with_context(&playground.path("data/context-port-2404.json")));
    playground.wait_ready(PORT);
    status_when(&port, "the port could be an island", |status| status["spools"] == "ready");
    authorise(&port);
    wait_for_backup(&playground);
    let backup_ends = SystemClock.now().rfc3339();

    // The backup lacks what follows: an offline period whose events the port uploads and then deletes, and the rotated
    // keys that encrypt all later audit events.
    inland.json(&["cluster", "rotate-keys", "--set", "audit"]);
    inland.json(&["cluster", "rotate-keys", "--set", "audit"]);
    let lost = lookout(&inland, LOST)["id"].take();
    inland.json(&["drill", "start", "--port", "2404", "--for", "10m"]);
    status_when(&port, "the drill has begun", |status| status["connected"] == false);
    port.json(&["screen", "--name", KNOWN]);
    end_the_drill(&inland);
    status_when(&port, "the port is back", |status| status["connected"] == true && status["spooled"] == 0);

    (1..=3).for_each(|node| playground.kill(node));
    (1..=3).for_each(|node| std::fs::remove_dir_all(playground.node_dir(node)).unwrap());
    status_when(&port, "the port is cut off", |status| status["connected"] == false);
    let mut crossings = vec![
        cross(&port, KNOWN, "refer", &["referred"]),
        cross(&port, LISTED_BEFORE, "go", &["admitted", "--class", "B2"]),
        cross(&port, LISTED_AFTER, "go", &["admitted"]),
    ];

    let addresses = Vec::from_iter((11..=14).map(|_| local()));
    let restore = Restore { playground: &playground, name: "plan", from: "--from @data/backup-1", addresses };
    let full = restore.plan(&format!("--ignore-after {backup_ends} --full-replication"));
    assert!(full.get("layout").is_none() && full.to_string().contains("The layout is not restored"), "{full}");
    let plan = restore.plan(&format!("--ignore-after {backup_ends}"));
    restore.signed_by("administrator");
    fails(restore.apply(11), 2, "two eligible users");
    restore.signed_by("auditor");
    let signed = std::fs::read_to_string(playground.path("plan")).unwrap();
    std::fs::write(playground.path("plan"), &signed[..signed.rfind("{\"repairs\"").unwrap()]).unwrap();
    fails(restore.apply(11), 2, "is missing or was changed");
    std::fs::write(playground.path("plan"), &signed).unwrap();

    let voters = plan["layout"]["voters"].as_object().unwrap();
    let assigned = |node: u64| -> BTreeSet<String> {
        let groups = voters
            .iter()
            .filter(|(group, nodes)| *group == "directory" || nodes.as_array().unwrap().contains(&json!(node)));
        groups.map(|(group, _)| group.clone()).collect()
    };
    let sparse = (11..=14).find(|node| assigned(*node).len() < voters.len()).unwrap();
    let applied = restore.apply(sparse);
    assert!(!playground.path(&format!("plan-{sparse}/RESTORING")).exists());
    let output = String::from_utf8_lossy(&applied.stderr).into_owned();
    let read =
        output.lines().filter(|line| line.contains("MiB of state")).map(|line| line.split(':').next().unwrap().into());
    assert_eq!(read.collect::<BTreeSet<String>>(), assigned(sparse), "{output}");
    // With `--restore`, the other nodes restore their data at startup. The node restored above finds its data in place.
    let flags = ["--restore", &playground.text_path("plan"), "--restore-from", &playground.text_path("data/backup-1")];
    let (_nodes, restored) = restore.started(&serde_json::from_str(&done(applied)).unwrap(), &flags);
    let shares = restored.json(&["cluster", "shares"]);
    assert_eq!((&shares["partial"], &shares["snapshot_mib"]), (&json!(true), &json!(77)), "{shares}");
    for share in shares["nodes"].as_array().unwrap() {
        let (replicas, mirrors) = (names(&share["replicas"]), names(&share["mirrors"]));
        assert_eq!(replicas, assigned(share["node"].as_u64().unwrap()), "{shares}");
        assert!(mirrors.is_disjoint(&replicas), "{shares}");
    }
    assert_eq!(listed(&restored), backed_up);
    let entered_before = lookout(&restored, LISTED_BEFORE)["id"].take();

    playground.kill(PORT);
    let old = Restore { playground: &playground, name: "data/node", from: "", addresses: Vec::new() };
    let [first, second] = ["a", "b"].map(|device| playground.text_path(&format!("data/spool-{PORT}{device}")));
    let at_the_port = ["--region", "local", "--port-code", "2404", "--join", &restore.addresses[1]];
    let spools = ["--spool-dir", &first, "--spool-dir", &second];
    let (island, _) = old.node(PORT, &port_address, &[&at_the_port[..], &spools].concat());
    status_when(&port, "the spools are delivered", |status| status["spools"] == "ready" && status["spooled"] == 0);
    status_when(&port, "the port knows of the restore", |status| status["restored_to"] == 12);
    status_when(&port, "the port has offered its lookouts", |status| status["take_back_done"] == true);
    wait_for("the lost lookout refers again", SOON, || {
        (restored.json(&["primary", "inspect", "--lane", "1", "--name", LOST])["advice"] == "refer").then_some(())
    });
    wait_for("the audit log names it", SOON, || {
        let events = restored.run(&["audit", "search", "--kind", "restore"]).ok().lines();
        events.into_iter().find(|event| event["code"] == "taken-back" && event["changes"][0]["id"] == lost)
    });
    let overview = port.run(&["status"]).fails(4, &[]).json();
    let problems = Vec::from_iter(overview["problems"].as_array().unwrap().iter().map(|it| it["code"].clone()));
    assert_eq!(problems, [json!("cluster-restored"), json!("take-back-done")], "{overview}");
    assert!(overview["nodes"].as_array().unwrap().iter().any(|it| it["node"] == PORT && it["state"] == "up"));
    // The port still answers in island mode, but now uploads its events continuously.
    crossings.push(cross(&port, "Marisol Quintanilla", "go", &["admitted"]));
    let status = status_when(&restored, "all is screened again and delivered", |status| {
        total(status, "judged") >= 4 && status["decisions_undelivered"] == 0
    });
    let totals = ["answers", "unjudgeable", "late_hits", "incidents"].map(|field| total(&status, field));
    assert_eq!(totals, [4, 0, 1, 1], "{status}");
    assert!(island.output().contains("a gap or a fork"), "{}", island.output());

    let mut kinds = BTreeSet::new();
    for (encounter, recorded) in &crossings {
        let list = ["--as", "supervisor", "crossing", "list", "--encounter", encounter.as_str().unwrap()];
        let stored = wait_for("the crossing is a record", SOON, || {
            restored.json(&list)["crossings"].as_array()?.last().cloned()
        });
        assert_eq!(stored["id"], recorded["crossings"][0], "{stored}");
        for case in recorded["cases"].as_array().unwrap() {
            let (kind, number) = (case["kind"].as_str().unwrap(), case["number"].as_str().unwrap());
            let shown = restored.json(&[kind, "show", number]);
            assert!(shown.to_string().contains(case["id"].as_str().unwrap()), "{shown}");
            kinds.insert(kind);
        }
    }
    assert_eq!(kinds, BTreeSet::from(["i94", "secondary"]));
    let mut expected = vec![(crossings[1].0.clone(), entered_before)];
    assert_eq!(late_hits(&restored, 1), expected);
    expected.push((crossings[2].0.clone(), lookout(&restored, LISTED_AFTER)["id"].take()));
    assert_eq!(late_hits(&restored, 2), expected);

    // A new node takes the port's place. The old one is no member, and cannot become one.
    restored.run(&["cluster", "rebalance", "--add", &port_address]).fails(2, &["before or after a restore"]);
    let address = local();
    let (_replacement, http) = restore.node(15, &address, &at_the_port);
    wait_for("the new port node listens", SOON, || (get(&http, "/livez").0 == 200).then_some(()));
    restored.json(&["cluster", "rebalance", "--add", &address]);
    wait_for("the new port node is ready", SOON, || (get(&http, "/readyz").0 == 200).then_some(()));
    assert_writable(&restored);
}
