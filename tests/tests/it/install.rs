//! `init` and `serve`: what they refuse, what they never overwrite, and how processes are kept running.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use model::access::session::banner_digest;
use model::base::ids::to_hex;
use portcullis_tests::{Installation, binary, files_below, wait_for, workspace_root};
use serde_json::json;

const SOON: Duration = Duration::from_secs(60);
const NODE: &str = "[node]\nnode-id = 1\nlisten = '127.0.0.1:0'\nhttp = '127.0.0.1:0'\ndata-dir = 'data'\n\
                    key-file = 'root.key'\n";

fn contents(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    files_below(dir).into_iter().map(|file| (file.clone(), std::fs::read(file).unwrap())).collect()
}

fn edit(installation: &Installation, from: &str, to: &str) {
    let file = installation.dir().join("portcullis.toml");
    let text = std::fs::read_to_string(&file).unwrap();
    assert!(text.contains(from), "{text}");
    std::fs::write(file, text.replacen(from, to, 1)).unwrap();
}

fn wait_for_log(installation: &Installation, part: &str) {
    wait_for(part, SOON, || installation.log().contains(part).then_some(()));
}

#[test]
fn a_bad_file_is_refused_with_its_line_key_and_cause() {
    let folder = Installation::empty();
    folder.run(&["serve"]).fails(2, &["there is no portcullis.toml", "portcullis init"]);
    for (text, parts) in [
        (String::new(), ["portcullis.toml: ", "no section"]),
        (format!("{NODE}heartbeat = 5"), ["portcullis.toml:7: node.heartbeat: ", "`heartbeat-ms`"]),
        (format!("{NODE}zone = \"a"), ["portcullis.toml:7: zone: ", "string"]),
        // The next two errors are detected by the node, not by `serve`.
        (format!("{NODE}heartbeat-ms = 5"), ["portcullis.toml:7: node.heartbeat-ms: ", "20..=300"]),
        (NODE.to_string(), ["portcullis.toml:6: node.key-file: ", "root.key"]),
        (format!("{NODE}run-as = 'no-such-user'"), ["portcullis.toml:7: node.run-as: ", "has no user"]),
    ] {
        std::fs::write(folder.dir().join("portcullis.toml"), text).unwrap();
        folder.run(&["serve"]).fails(2, &parts);
    }
    assert!(!folder.dir().join("data").exists());
}

#[test]
fn the_node_section_has_a_key_for_every_flag_of_the_node() {
    let help =
        String::from_utf8(Command::new(binary("portcullis-node")).arg("--help").output().unwrap().stdout).unwrap();
    let flags =
        help.lines().filter_map(|line| line.strip_prefix("      --")).map(|rest| rest.split(' ').next().unwrap());
    let flags = Vec::from_iter(flags.filter(|flag| *flag != "exit-with-stdin"));
    assert!(flags.len() > 50, "{help}");
    let table = std::fs::read_to_string(workspace_root().join("cli/src/install/keys.rs")).unwrap();
    let (_, table) = table.split_once("const NODE").unwrap();
    let keys = Vec::from_iter(table.split("\n];").next().unwrap().split([' ', '"']));
    let missing = Vec::from_iter(flags.iter().filter(|flag| !keys.contains(*flag)));
    assert!(missing.is_empty(), "add these to cli/src/install/keys.rs: {missing:?}");
}

#[test]
fn init_refuses_bad_options_and_an_occupied_folder_before_it_writes() {
    let folder = Installation::empty();
    folder.run(&["init", "--admin", "ann", "--controls", "off"]).fails(2, &["--admin", "2 to 8"]);
    folder.try_init(&[]).fails(2, &["--controls", "no terminal"]);
    for (flag, value, cause) in [
        ("--admin", "ann", "is taken"),
        ("--admin", "../eve", "name of a folder"),
        ("--course-passed", "bob=2001-01-01", "too long ago"),
        ("--set", "node.zones=a", "node.zones: unknown key"),
        // These fail after the first files are written.
        ("--set", "node.heartbeat-ms=5", "node.heartbeat-ms: invalid value"),
        ("--certificates", "missing", "--certificates: "),
    ] {
        folder.try_init(&["--controls", "off", flag, value]).fails(2, &[cause]);
        assert_eq!(std::fs::read_dir(folder.dir()).unwrap().count(), 0, "{flag} {value}");
    }
    std::fs::create_dir(folder.dir().join("node")).unwrap();
    std::fs::write(folder.dir().join("node/root.key"), "precious").unwrap();
    let before = contents(&folder.dir());
    folder.try_init(&["--controls", "off"]).fails(1, &["node exists", "nothing was changed"]);
    assert_eq!(contents(&folder.dir()), before);
}

#[test]
fn one_node_is_founded_once_and_serve_keeps_its_sections_running() {
    let mut site = Installation::empty();
    let dir = site.dir();
    // What a killed `init` leaves.
    std::fs::create_dir(dir.join("node")).unwrap();
    std::fs::write(dir.join("node/root.key"), "half").unwrap();
    std::fs::write(dir.join("portcullis.toml.unfinished"), "").unwrap();
    let ran = site.try_init(&["--controls", "on"]).ok().says(&["You attest", "bob: investigation completed"]);
    let founded = ran.json();
    assert!(founded["administrators"][1]["link"].as_str().unwrap().contains("/invite#user=bob&"), "{founded}");

    let before = contents(&dir);
    site.try_init(&["--controls", "off"]).fails(1, &["initialised already"]);
    assert!(contents(&dir) == before, "the second init changed a file");
    let file = std::fs::read_to_string(dir.join("portcullis.toml")).unwrap();
    assert!(["cluster-id", "initial-members", "founding"].iter().all(|key| !file.contains(key)), "{file}");

    site.run(&["--as", "bob", "whoami"]).fails(2, &["bob has not accepted the banner", &to_hex(&banner_digest())]);
    let ready = site.serve();
    assert_eq!((&ready["failed"], &ready["portal"]), (&json!([]), &founded["portal"]));
    assert_eq!(ready["sections"].as_object().unwrap().len(), 4, "{ready}");
    site.run(&["serve"]).fails(1, &["in use by another"]);
    assert_eq!(site.run(&["whoami"]).ok().json()["user"], "ann");
    assert_eq!(site.run(&["--as", "bob", "whoami"]).ok().json()["user"], "bob");
    assert_eq!(site.run(&["register", "controls"]).ok().json()["controls"]["need-to-know"], true);
    assert_eq!(site.run_in(&dir.join("refresh"), &["whoami"]).ok().json()["functions"].as_array().unwrap().len(), 2);
    site.run(&["backup", "now"]).ok();
    wait_for("status counts the portal, the authority and the refresh", Duration::from_secs(60), || {
        let parts = site.run(&["status"]).ok().json()["parts"].take();
        let is_counted = |kind| json!({"kind": kind, "running": ["node 1"], "failures_tolerated": 0});
        (parts == json!(["portal", "authority", "refresh"].map(is_counted))).then_some(())
    });

    // An administrator's folder still works after it is moved out of the installation.
    let handed_over = dir.with_file_name("bob");
    std::fs::rename(dir.join("admins/bob"), &handed_over).unwrap();
    assert_eq!(site.run_in(&handed_over, &["whoami"]).ok().json()["user"], "bob");

    let (node, portal) = (site.pid("node"), site.pid("portal"));
    site.kill_section("portal");
    wait_for("the portal is restarted", SOON, || (site.pid("portal") != portal).then_some(()));
    assert_eq!(site.pid("node"), node);
    site.kill_section("node");
    wait_for("the node is restarted", SOON, || (site.pid("node") != node).then_some(()));
    wait_for("the node answers", SOON, || (site.run(&["whoami"]).code == Some(0)).then_some(()));
    assert!(!site.log().contains("refresh failed"), "{}", site.log());
    site.kill();
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_broken_portal_leaves_the_node_running_and_a_lost_disk_founds_nothing() {
    let mut site = Installation::init(&["--controls", "on", "--no-small-team", "--without", "gateway,refresh"]);
    assert_eq!(site.founded()["small_team"], false);
    edit(&site, "portal/cookie.key", "portal/missing.key");
    std::fs::write(site.dir().join("portal/missing.key"), "no key").unwrap();
    assert_eq!(site.serve()["failed"], json!(["portal"]));
    wait_for_log(&site, ": portal.cookie-key-file: ");
    assert_eq!(site.run(&["team", "show"]).ok().json()["small_team"], false);
    assert_eq!(site.log().matches("started portal (").count(), 1);
    site.stop();
    let log = site.log();
    assert!(log.find("stopped authority (").unwrap() < log.find("stopped node (").unwrap(), "{log}");

    std::fs::remove_dir_all(site.dir().join("node/data")).unwrap();
    site.start();
    wait_for_log(&site, "node exited (exit status: 3)");
    assert!(!site.dir().join("node/data/NODE.json").exists());
    site.stop();
}

#[test]
#[ignore = "long: scripts/test --full"]
fn an_outside_ca_needs_no_authority() {
    let mut site = Installation::empty();
    site.run(&["pki", "init", "../ca"]).ok();
    let issue =
        |to: &str| drop(site.run(&Vec::from_iter(["pki", "issue", "../ca"].into_iter().chain(to.split(' ')))).ok());
    ["node --id 1 --host 127.0.0.1", "user ann", "portal main"].into_iter().for_each(issue);
    let flags = ["--controls", "off", "--certificates", "../ca", "--without", "gateway,refresh"];
    site.try_init(&flags).fails(2, &["--certificates", "user-bob"]);
    issue("user bob");
    assert_eq!(site.try_init(&flags).ok().json()["authority"], false);
    assert!(!site.dir().join("authority").exists());
    assert_eq!(site.serve()["failed"], json!([]));
    site.run(&["backup", "now"]).ok();
    site.run(&["status"]).ok();
}
