//! The programs as a container starts them: with few open files, an empty volume, and settings in the environment.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use portcullis_tests::{Cli, Program, binary, free_port, get};

const WITHIN: Duration = Duration::from_secs(30);
const CLUSTER: &str = "00112233445566778899aabbccddeeff";

fn local() -> String {
    format!("127.0.0.1:{}", free_port())
}

fn write_key(path: &Path) {
    fs::write(path, "ab".repeat(32)).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o600)).unwrap();
}

#[test]
fn the_portal_raises_its_limit_of_open_files() {
    let dir = tempfile::tempdir().unwrap();
    let pki = dir.path().join("pki").to_string_lossy().into_owned();
    Cli::new().run(&["pki", "init", &pki, "--cluster", CLUSTER]).ok();
    Cli::new().run(&["pki", "issue", &pki, "portal", "main"]).ok();
    write_key(&dir.path().join("cookie.key"));
    let (node, listen) = (local(), local());
    let flags = format!(
        "portal --endpoints {node} --listen {listen} --public-url https://portal.example --behind-proxy \
         --cookie-key-file cookie.key --tls-ca pki/ca.pem --tls-certificate pki/portal-main.pem \
         --tls-key pki/portal-main.key"
    );
    let mut command = Command::new("sh");
    command.args(["-c", r#"ulimit -Sn 256 && exec "$0" "$@""#]).arg(binary("portcullis")).args(flags.split(' '));
    command.current_dir(dir.path()).env_remove("PORTCULLIS_CONTEXT");
    let mut portal = Program::spawn(&mut command, &dir.path().join("log"));
    portal.wait_for("the portal answers", WITHIN, |_| (get(&listen, "/healthz").0 == 200).then_some(()));
    let limits = fs::read_to_string(format!("/proc/{}/limits", portal.pid())).unwrap();
    let line = limits.lines().find_map(|line| line.strip_prefix("Max open files")).unwrap();
    let soft_and_hard = Vec::from_iter(line.split_whitespace());
    assert_eq!(soft_and_hard[0], soft_and_hard[1]);
}

#[test]
fn an_empty_node_explains_readmission_and_takes_its_start_from_the_environment() {
    let dir = tempfile::tempdir().unwrap();
    write_key(&dir.path().join("root.key"));
    let (listen, http) = (local(), local());
    let flags = format!("--node-id 1 --listen {listen} --http {http} --data-dir data --key-file root.key --plain-text");
    let start = |variables: &[(&str, &str)]| {
        let mut command = Command::new(binary("portcullis-node"));
        command.args(flags.split(' ')).current_dir(dir.path()).envs(variables.iter().copied());
        Program::spawn(&mut command, &dir.path().join("log"))
    };
    let fails = |variables: &[(&str, &str)], code: i32, parts: &[&str]| {
        let mut node = start(variables);
        let (status, output) = (node.ended(WITHIN), node.output());
        assert_eq!(status.code(), Some(code), "{output}");
        assert!(parts.iter().all(|part| output.contains(part)), "{output}");
    };
    fails(&[], 3, &["--join", "portcullis cluster readmit ID", "no quorum, restore", "Only to found a new"]);

    let members = format!("1={listen}");
    let (cluster, members) = (("PORTCULLIS_CLUSTER_ID", CLUSTER), ("PORTCULLIS_INITIAL_MEMBERS", members.as_str()));
    fails(&[cluster, members, ("PORTCULLIS_JOIN", listen.as_str())], 2, &["cannot be used with", "--join"]);
    fails(&[cluster, members, ("PORTCULLIS_RECORDS_GROUPS", "0")], 2, &["--records-groups: must be 1 to 64"]);
    fails(&[cluster, members, ("PORTCULLIS_FOUNDING_FILE", "absent")], 2, &["founding file absent"]);
    let mut node = start(&[cluster, members]);
    node.wait_for("the node has founded its cluster", WITHIN, |_| (get(&http, "/readyz").0 == 200).then_some(()));
}
