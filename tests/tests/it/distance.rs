//! With default settings, nodes work over high-latency links. Peers speak real TLS through a delaying relay.

use std::time::Duration;

use portcullis_tests::{Cli, Playground, PlaygroundOptions, Relay, free_port, program_with_flags, wait_for};
use serde_json::json;
use tempfile::TempDir;

const SOON: Duration = Duration::from_secs(60);

/// A playground whose nodes take further flags from a file named after their id.
fn start(nodes: u64) -> (Playground, TempDir) {
    let flags = tempfile::tempdir().unwrap();
    let node_program =
        Some(program_with_flags(flags.path(), &format!("$(cat '{}'/$2 2>/dev/null)", flags.path().display())));
    (Playground::start_with(PlaygroundOptions { nodes, node_program, ..Default::default() }), flags)
}

/// Restarts every node behind a relay. Returns each relay with a client that reaches the node directly, without the
/// delay.
fn move_apart(playground: &Playground, flags: &TempDir, round_trip_ms: u64) -> Vec<(Relay, Cli)> {
    let (nodes, mut sites) = (playground.nodes(), Vec::new());
    nodes.iter().for_each(|node| playground.kill(node.id));
    for node in &nodes {
        let bind = format!("127.0.0.1:{}", free_port());
        std::fs::write(flags.path().join(node.id.to_string()), format!("--bind {bind}")).unwrap();
        let direct = playground.context().with(&format!("beside-{}", node.id), "endpoints", json!([bind]));
        sites.push((
            Relay::start(&node.grpc, bind, Duration::from_millis(round_trip_ms)),
            Cli::with_context(&direct.path),
        ));
        playground.restart(node.id);
    }
    nodes.iter().for_each(|node| playground.wait_ready(node.id));
    sites
}

/// Asserts that a lookout created at one site causes a referral at the other, and that the other site answers in
/// connected mode.
fn assert_replicates(from: &Cli, to: &Cli, name: &str) {
    from.json(&["lookout", "create", "--name", name, "--action", "refer", "--reason", "test"]);
    wait_for("the lookout refers at the other site", SOON, || {
        let answer = to.json(&["primary", "inspect", "--lane", "1", "--name", name]);
        (answer["advice"] == "refer" && answer["as_of"]["mode"] == "connected").then_some(())
    });
}

#[test]
fn a_port_serves_over_a_satellite_link_also_after_a_restart() {
    let (playground, flags) = start(1);
    let address = playground.add_node(2, &["--port", "2404"]);
    playground.cli().json(&["placement", "apply", "--voters", "1", "--add", &address]);
    playground.wait_ready(2);
    playground.cli().json(&["island", "authorise", "--hours", "2"]);
    let sites = move_apart(&playground, &flags, 600);
    let (inland, port) = (&sites[0].1, &sites[1].1);
    assert_replicates(inland, port, "Ottilie Vandermolen");
    playground.kill(2);
    playground.restart(2);
    playground.wait_ready(2);
    assert_replicates(port, inland, "Casimir Oyelaran");
    let answer = port.json(&["primary", "inspect", "--lane", "1", "--name", "Ann Lee"]);
    let encounter = answer["encounter"].as_str().unwrap();
    port.json(&["primary", "dispose", encounter, "--lane", "1", "--name", "Ann Lee", "--disposition", "admitted"]);
    wait_for("the port is reachable", SOON, || {
        (inland.json(&["cluster", "status"])["nodes"][1]["reachable"] == true).then_some(())
    });
}

#[test]
fn voters_150_ms_apart_elect_and_survive_the_loss_of_one() {
    let (playground, flags) = start(3);
    let sites = move_apart(&playground, &flags, 150);
    assert_replicates(&sites[0].1, &sites[2].1, "Ottilie Vandermolen");
    playground.kill(3);
    assert_replicates(&sites[1].1, &sites[0].1, "Casimir Oyelaran");
    playground.restart(3);
    playground.wait_ready(3);
}

#[test]
fn a_port_with_a_full_disk_does_not_stop_imports() {
    let (playground, flags) = start(1);
    std::fs::write(flags.path().join("2"), "--disk-reserve 4000000000").unwrap();
    let (address, cli) = (playground.add_node(2, &["--port", "2404"]), playground.cli());
    cli.json(&["placement", "apply", "--voters", "1", "--add", &address]);
    let is_full = || (cli.json(&["cluster", "status"])["nodes"][1]["ailments"] == json!(["disk-full"])).then_some(());
    wait_for("the port reports its disk", SOON, is_full);
    playground.wait_ready(2);
    let file = playground.text_path("list.csv");
    std::fs::write(&file, "ref,name\n1,Ottilie Vandermolen\n").unwrap();
    assert_eq!(cli.json(&["import", "--format", "csv", &file])["created"], 1);
}
