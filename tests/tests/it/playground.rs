//! The playground's installation, sample users and node restarts, and the command line's shell completion.

use std::time::Duration;

use portcullis_tests::{Cli, Context, Playground, PlaygroundOptions, binary, wait_for};
use serde_json::{Value, json};

pub fn column(rows: &Value, field: &str) -> Value {
    rows.as_array().unwrap().iter().map(|row| row[field].clone()).collect()
}

#[test]
fn a_playground_is_installed_by_two_administrators_and_its_nodes_come_by_tokens() {
    let playground = Playground::start();
    let (cli, auditor) = (playground.cli_of(1), playground.cli_as("auditor"));
    let team = auditor.json(&["team", "show"]);
    assert_eq!(column(&team["administrators"], "user"), json!(["founder", "founder-2"]));
    assert_eq!(team["small_team"], false);
    let officer = auditor.json(&["user", "show", "officer"]);
    assert_eq!([&officer["requested"]["by"], &officer["since"]["by"]], ["founder", "founder-2"]);
    assert_eq!(column(&officer["roles"], "what"), json!(["ncic", "officer", "playground-officer"]));

    // The first new node has the next free id, and the second skips ids. Neither is a member until it is added.
    playground.add_node(4, &["--port", "2404"]);
    playground.add_node(9, &[]);
    let has_folder = |id| playground.path(&format!("data/install-{id}/portcullis.toml")).exists();
    assert_eq!([1, 2, 3, 4, 9].map(has_folder), [true, true, true, true, false]);
    let events = auditor.run(&["audit", "search", "--kind", "administration", "--verdict", "begun"]).ok().stdout;
    assert_eq!(events.matches("join_redeem").count(), 3, "{events}");
    let nodes = cli.json(&["node", "list"])["nodes"].take();
    assert_eq!(column(&nodes, "node"), json!([1, 2, 3]));
    assert_eq!(nodes[2]["voter_in"], json!(["directory", "records-0", "records-1", "audit-0"]));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn installed_sample_users_have_the_same_privileges_as_bootstrapped_ones() {
    let [installed, bootstrapped] = [None, Some(binary("portcullis-node"))].map(|node_program| {
        let playground = Playground::start_with(PlaygroundOptions { nodes: 1, node_program, ..Default::default() });
        let users = column(&playground.context().value["identities"], "user");
        let privileges = |user: &str| {
            let mut account = playground.cli_as("auditor").json(&["user", "show", user]);
            account["functions"] = playground.cli_as(user).json(&["whoami"])["functions"].take();
            account["signing_key"] = account["signing_key"].is_string().into();
            let fields = "user category state lacks personal control_officer supervisors stations datasets functions \
                          frozen assign signing_key";
            Value::from_iter(fields.split(' ').map(|field| (field, account.get(field).unwrap().clone())))
        };
        Vec::from_iter(users.as_array().unwrap().iter().map(|user| privileges(user.as_str().unwrap())))
    });
    assert_eq!(installed.len(), 15);
    installed.iter().zip(&bootstrapped).for_each(|(installed, bootstrapped)| assert_eq!(installed, bootstrapped));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_first_start_that_failed_is_repeated_and_two_nodes_both_vote() {
    let mut playground = Playground::prepare(PlaygroundOptions { nodes: 2, ..Default::default() });
    let cluster =
        |playground: &Playground| Context::read(&playground.path("data/playground.json")).value["cluster_id"].take();
    let start = ["playground", "--no-portal", "--ready-within", "0", "--data-dir", &playground.text_path("data")];
    Cli::new().run(&start).fails(1, &["not ready within 0 s"]);
    let unfinished = cluster(&playground);
    playground.start_again();
    let finished = cluster(&playground);
    assert_ne!(finished, unfinished);
    assert_eq!(playground.group_at(2, "records-1")["voters"], json!([1, 2]));
    playground.stop();
    playground.start_again();
    assert_eq!(playground.cli().json(&["cluster", "status"])["cluster_id"], finished);
}

#[test]
fn a_playground_that_restarts_its_nodes_brings_back_one_that_was_killed() {
    let playground = Playground::start_with(PlaygroundOptions { restart: true, ..Default::default() });
    let cli = playground.cli();
    for id in [2, 3] {
        let before = playground.node(id);
        playground.kill(id);
        let after =
            wait_for(&format!("the ready file names the new process of node {id}"), Duration::from_secs(30), || {
                Some(playground.node(id)).filter(|node| node.pid != before.pid)
            });
        assert_eq!((&after.grpc, &after.http), (&before.grpc, &before.http), "the same addresses");
        playground.wait_ready(id);
        let create = ["lookout", "create", "--name", "Calliope Rademaker", "--action", "refer", "--reason", "r"];
        assert_eq!(playground.cli_of(id).json(&create)["change"], "created");
    }
    assert_eq!(cli.run(&["lookout", "list", "--all"]).ok().lines().len(), 2);
    assert_eq!(playground.output().matches("is started again").count(), 2, "{}", playground.output());
}

#[test]
fn every_shell_gets_its_completion() {
    for (shell, marker) in [
        ("bash", "complete -F"),
        ("zsh", "#compdef portcullis"),
        ("fish", "complete -c portcullis"),
        ("elvish", "edit:completion:arg-completer[portcullis]"),
        ("powershell", "Register-ArgumentCompleter"),
    ] {
        let script = Cli::new().run(&["completion", shell]).ok().stdout;
        assert!(script.contains(marker), "{shell}: {script}");
        for command in ["playground", "screen", "transfer-leader", "--freshness"] {
            assert!(script.contains(command.trim_start_matches('-')), "{shell} knows {command}");
        }
    }
    Cli::new().run(&["completion", "no-shell"]).fails(2, &["no-shell"]);
}
