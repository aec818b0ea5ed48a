//! Backups in a real S3 server: MinIO on loopback, installed by `scripts/setup --s3`.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use portcullis_tests::{Playground, PlaygroundOptions, Program, binary, get, wait_for, workspace_root};
use serde_json::{Value, json};

use crate::backup::{SOON, assert_writable, done, fails, local, offline, restored, wait_for_backup};
use crate::slots::{create, import, listed};

const USER: &str = "portcullis";
const PASSWORD: &str = "test-secret";

/// Starts a server with the bucket `backups`. It makes no update check and sends no telemetry.
fn minio(dir: &Path, address: &str) -> Program {
    let program = std::env::var_os("MINIO_SERVER").map_or(workspace_root().join(".dev/s3/bin/minio"), PathBuf::from);
    std::fs::create_dir_all(dir.join("data/backups")).unwrap();
    let mut command = Command::new(program);
    command.current_dir(dir).env_clear().env("HOME", dir);
    command.envs([("MINIO_ROOT_USER", USER), ("MINIO_ROOT_PASSWORD", PASSWORD)]);
    command.envs(["MINIO_UPDATE", "MINIO_BROWSER", "MINIO_CALLHOME_ENABLE"].map(|name| (name, "off")));
    command.args(["server", "--quiet", "--address", address, "--certs-dir", "certs", "data"]);
    let server = Program::spawn(&mut command, &dir.join("minio.log"));
    wait_for("MinIO serves", SOON, || (get(address, "/minio/health/cluster").0 == 200).then_some(()));
    server
}

/// A script that runs the node with only this server's settings, and gives each node its own prefix.
fn write_node_program(path: &Path, address: &str, password: &str) {
    let script = format!(
        r#"#!/bin/sh
[ "$1" != --node-id ] || set -- "$@" --backup-dir "s3://backups/site/node-$2" --backup-log-seconds 1
exec env -i AWS_ENDPOINT_URL=http://{address} AWS_METADATA_ENDPOINT=http://{address} AWS_ALLOW_HTTP=true \
  AWS_ACCESS_KEY_ID={USER} AWS_SECRET_ACCESS_KEY={password} '{}' "$@"
"#,
        binary("portcullis-node").display()
    );
    std::fs::write(path, script).unwrap();
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
}

#[test]
#[ignore = "needs MinIO: scripts/test --full s3"]
fn backups_in_s3_survive_an_outage_and_are_restored_from_a_shared_prefix() {
    let (dir, address) = (tempfile::tempdir().unwrap(), local());
    let (server, program) = (minio(dir.path(), &address), dir.path().join("node"));
    write_node_program(&program, &address, PASSWORD);
    let options = PlaygroundOptions { node_program: Some(program.clone()), ..PlaygroundOptions::default() };
    let mut playground = Playground::start_with(options);
    std::os::unix::fs::symlink(&program, playground.path("offline-program")).unwrap();
    let cli = playground.cli();
    import(&playground, "300");
    assert_eq!(cli.json(&["backup", "now"])["uncovered"], json!([]));

    drop(server);
    create(&cli, "Persis Almqvist", &[]);
    wait_for("the outage is reported", SOON, || {
        cli.json(&["backup", "status"])["nodes"][0]["failure"].as_str().map(drop)
    });
    let _server = minio(dir.path(), &address);
    let all = listed(&cli);
    wait_for_backup(&playground);
    playground.kill_all();

    let list: Value =
        serde_json::from_str(&done(offline(&playground, "backup list --from s3://backups/site"))).unwrap();
    assert!((1..=3).all(|node| list["backups"].as_array().unwrap().iter().any(|it| it["node"] == node)), "{list}");
    done(offline(&playground, "backup verify --from s3://backups/site/node-2/"));
    let salvage = "backup salvage --data-dir @data/node-3 --to s3://backups/salvage";
    done(offline(&playground, salvage));
    fails(offline(&playground, salvage), 2, "is not empty");
    fails(offline(&playground, "backup verify --from s3://absent/site"), 1, "s3://absent/site");
    let (_nodes, cli) = restored(&playground, "--from s3://backups/site");
    assert_eq!(listed(&cli), all);
    assert_writable(&cli);

    for (password, code, message) in [("wrong", 1, "403"), ("", 2, "no S3 credentials")] {
        write_node_program(&program, &address, password);
        fails(offline(&playground, "backup verify --from s3://backups/site"), code, message);
    }
}
