//! Data encryption keys and the root key, between real processes.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use channel::root_key::{DEADLINE, RootKeyError, in_the_open, kept_by, read};
use model::base::ids::to_hex;
use model::keys::root_key::RootKeys;
use portcullis_tests::{Cli, Playground, Program, free_port, get, metric, wait_for};
use proto::key_service::key_management_service_server::{KeyManagementService, KeyManagementServiceServer};
use proto::key_service::{
    DecryptRequest, DecryptResponse, EncryptRequest, EncryptResponse, StatusRequest, StatusResponse,
};
use proto::transport::{Accepted, Remote, Stream};
use serde_json::{Value, json};
use tonic::{Request, Response, Status};

const SOON: Duration = Duration::from_secs(60);

/// The ids of a set's keys that are in use.
fn in_use(cli: &Cli, set: &str) -> Vec<u64> {
    let listed = cli.json(&["cluster", "keys"]);
    let of_set = |key: &&Value| key["set"] == set && key["replaced"] == false;
    listed["keys"].as_array().unwrap().iter().filter(of_set).map(|key| key["id"].as_u64().unwrap()).collect()
}

/// A counter, added up over all nodes and labels.
pub fn counted(playground: &Playground, name: &str) -> f64 {
    (1..=3).filter_map(|node| metric(&playground.http(node, "/metrics").1, name, &[])).sum()
}

/// The history and the overrides of each of these lookouts.
fn reads(cli: &Cli, records: &[String]) -> Vec<Value> {
    let read_record = |id: &String| [cli.json(&["lookout", "history", id]), cli.json(&["override", "list", id])];
    let mut read: Vec<Value> = records.iter().flat_map(read_record).collect();
    // Only the reference to the read's own audit event differs each time.
    read.iter_mut().for_each(|it| drop(it.as_object_mut().map(|it| it.remove("audit"))));
    read
}

#[test]
#[ignore = "long: scripts/test --full"]
fn data_under_a_rotated_key_is_re_encrypted_and_reads_as_before() {
    let mut playground = Playground::start();
    let cli = playground.cli();
    let before = wait_for("the keys of this month and the next are there", SOON, || {
        Some(in_use(&cli, "tecs")).filter(|keys| keys.len() == 2)
    });
    assert_eq!(in_use(&cli, "audit").len(), 2, "the audit log has two keys too");
    let mut records = Vec::new();
    for number in 0..5 {
        let name = format!("Bartholomew Quill {number}");
        let create = ["lookout", "create", "--name", &name, "--action", "refer", "--reason", "first"];
        let id = cli.json(&create)["id"].as_str().unwrap().to_string();
        cli.json(&["lookout", "update", &id, "--expected-version", "1", "--reason", "second"]);
        records.push(id);
    }
    let expires = portcullis_tests::a_year_from_now();
    let override_flags = ["--name", "Quill Bartholomew", "--document", "X9", "--reason", "r", "--expires", &expires];
    let waiting = cli.json(&[&["override", "record", &records[0]], &override_flags[..]].concat());
    playground.cli_as("supervisor").json(&["override", "approve", &records[0], waiting["id"].as_str().unwrap()]);
    let read_before = reads(&cli, &records);
    let leaves = |cli: &Cli| cli.json(&["audit", "verify"])["size"].as_u64().unwrap();
    let leaves_before = leaves(&cli);

    let new_keys = cli.json(&["cluster", "rotate-keys", "--set", "tecs"]);
    let new_keys: Vec<u64> =
        new_keys["keys"].as_array().unwrap().iter().map(|key| key["id"].as_u64().unwrap()).collect();
    assert_eq!(in_use(&cli, "tecs"), new_keys);
    assert!(new_keys.len() == 2 && new_keys.iter().all(|id| !before.contains(id)), "{before:?}, then {new_keys:?}");
    wait_for("ten versions and an override are re-encrypted", SOON, || {
        (counted(&playground, "portcullis_resealed_total") >= 11.0).then_some(())
    });
    assert_eq!(counted(&playground, "portcullis_reseal_failed_total"), 0.0);
    assert_eq!(reads(&cli, &records), read_before, "it reads as before");
    let found = cli.json(&["screen", "--name", "Bartholomew Quill 3", "--freshness", "linearizable"]);
    assert_eq!(found["hits"][0]["version"], 2, "{found}");
    let event = cli.run(&["audit", "tail", "--limit", "1000"]).ok().lines().into_iter();
    let rotation = event.filter(|event| event["terms"].to_string().contains("cluster_rotate_keys"));
    let verdicts: Vec<Value> = rotation.map(|event| event["verdict"].clone()).collect();
    assert_eq!(verdicts, ["begun", "changed"], "the rotation is audited before and after");

    playground.stop();
    playground.start_again();
    let cli = playground.cli();
    assert_eq!(reads(&cli, &records), read_before, "the records read as before after a restart");
    assert!(leaves(&cli) > leaves_before, "the log verifies and has grown");
    assert_eq!(in_use(&cli, "tecs"), new_keys);

    cli.run(&["cluster", "rotate-keys", "--set", "everything"]).fails(2, &["set", "must be one of tecs, apis"]);
    playground.cli_as("officer").run(&["cluster", "rotate-keys"]).fails(7, &["R11 FUNC"]);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn the_root_key_is_replaced_while_the_cluster_serves_and_the_old_one_is_needed_no_more() {
    let mut playground = Playground::start();
    let cli = playground.cli();
    let create = ["lookout", "create", "--name", "Bartholomew Quill", "--action", "refer", "--reason", "r"];
    let created = cli.json(&[&create[..], &["--document", "passport:XK4471290:RUS"]].concat());
    let records = [created["id"].as_str().unwrap().to_string()];
    playground.cli_as("registrar").run(&["user", "personal", "officer", "--name", "Ambrose Fennimore"]).ok();
    let by_number = ["screen", "--document", "XK4471290", "--freshness", "linearizable"];
    // Cover bodies under data keys, personal data under the root key, a number's token, and the log's signature.
    let seen = |playground: &Playground| {
        let cli = playground.cli();
        let personal = playground.cli_as("auditor").json(&["user", "show", "officer"])["personal"].clone();
        let (found, verified) = (cli.json(&by_number), cli.json(&["audit", "verify"]));
        (reads(&cli, &records), personal, found["hits"][0]["id"].clone(), verified["ok"].clone())
    };
    let seen_before = seen(&playground);
    assert_eq!((&seen_before.1["name"], &seen_before.2), (&json!("Ambrose Fennimore"), &created["id"]));

    let file = playground.path("data/cluster.key");
    let [old, both, newer] = ["old.key", "both.key", "newer.key"].map(|name| playground.text_path(name));
    std::fs::copy(&file, &old).unwrap();
    assert_eq!(Cli::new().json(&["root-key", "replace", &old, "--out", &both])["keys"], json!([1, 2]));
    assert_eq!(Cli::new().json(&["root-key", "forget", &both, "--out", &newer])["keys"], json!([2]));
    cli.run(&["cluster", "rotate-root", "2"]).fails(2, &["no root key 2"]);
    std::fs::copy(&both, &file).unwrap();
    playground.restart_gracefully(1);
    let too_early = playground.cli_of(1).run(&["cluster", "rotate-root", "2"]);
    too_early.fails(7, &["2, 3 with the new key file"]);
    [2, 3].into_iter().for_each(|id| playground.restart_gracefully(id));
    wait_for("each node reports both root keys", SOON, || {
        let nodes = cli.json(&["cluster", "keys"])["roots"]["nodes"].clone();
        (nodes.as_array()?.iter().filter(|node| node["keys"] == json!([1, 2])).count() == 3).then_some(())
    });
    assert_eq!(cli.json(&["cluster", "rotate-root", "2"])["roots"]["in_force"], 2);
    let keys = wait_for("nothing is encrypted under the first root key any more", SOON, || {
        Some(cli.json(&["cluster", "keys"])).filter(|keys| keys["roots"]["oldest"] == 2)
    });
    assert!(keys["keys"].as_array().unwrap().iter().all(|key| key["root"] == 2), "{keys}");
    assert_eq!((counted(&playground, "portcullis_reseal_failed_total"), seen(&playground)), (0.0, seen_before.clone()));

    // A node that is given the old file does not serve, and loses nothing.
    playground.stop_node(3);
    std::fs::copy(&old, &file).unwrap();
    playground.restart(3);
    wait_for("the node says why it does not start", SOON, || {
        playground.node_log(3).contains("all data is encrypted with root key 2 now").then_some(())
    });
    std::fs::copy(&newer, &file).unwrap();
    playground.restart(3);
    playground.wait_ready(3);

    playground.stop();
    playground.start_again();
    assert_eq!(seen(&playground), seen_before, "with only the new root key");
    let cli = playground.cli();
    wait_for("each node reports only the new root key", SOON, || {
        let nodes = cli.json(&["cluster", "keys"])["roots"]["nodes"].clone();
        (nodes.as_array()?.iter().filter(|node| node["keys"] == json!([2])).count() == 3).then_some(())
    });
    let again = [&create[..], &["--document", "passport:XK4471290:RUS"]].concat();
    assert_eq!(cli.json(&again)["change"], "created");
    let found = cli.json(&by_number);
    assert_eq!(found["hits"].as_array().unwrap().len(), 2, "old and new tokens are the same: {found}");
}

/// A key service whose key is one byte.
#[derive(Clone)]
struct Service {
    key: u8,
    version: &'static str,
    healthz: &'static str,
}

/// How long to wait for a service that stays unhealthy.
const UNHEALTHY_WAIT: Duration = Duration::from_millis(700);

const HEALTHY_SERVICE: Service = Service { key: 0x5a, version: "v2", healthz: "ok" };

#[tonic::async_trait]
impl KeyManagementService for Service {
    async fn status(&self, _: Request<StatusRequest>) -> Result<Response<StatusResponse>, Status> {
        let (version, healthz) = (self.version.to_string(), self.healthz.to_string());
        Ok(Response::new(StatusResponse { version, healthz, key_id: self.key.to_string() }))
    }

    async fn decrypt(&self, request: Request<DecryptRequest>) -> Result<Response<DecryptResponse>, Status> {
        let DecryptRequest { ciphertext, key_id, annotations, .. } = request.into_inner();
        if key_id != self.key.to_string() || annotations.get("n") != Some(&vec![1, 2]) {
            return Err(Status::invalid_argument(format!("no key {key_id}")));
        }
        Ok(Response::new(DecryptResponse { plaintext: ciphertext.iter().map(|byte| byte ^ self.key).collect() }))
    }

    async fn encrypt(&self, request: Request<EncryptRequest>) -> Result<Response<EncryptResponse>, Status> {
        let ciphertext = request.into_inner().plaintext.iter().map(|byte| byte ^ self.key).collect();
        let annotations = BTreeMap::from([("n".to_string(), vec![1, 2])]);
        Ok(Response::new(EncryptResponse { ciphertext, key_id: self.key.to_string(), annotations }))
    }
}

fn serve(service: Service, socket: &Path) {
    let listener = tokio::net::UnixListener::bind(socket).unwrap();
    let accepted = futures_util::stream::unfold(listener, |listener| async move {
        let stream = listener.accept().await.map(|(stream, _)| {
            Accepted::new(Box::new(stream) as Box<dyn Stream>, Remote::unproven("socket".to_string()))
        });
        Some((stream, listener))
    });
    let server = tonic::transport::Server::builder().add_service(KeyManagementServiceServer::new(service));
    tokio::spawn(server.serve_with_incoming(accepted));
}

/// One node without TLS, with a key file.
struct SingleNode {
    dir: tempfile::TempDir,
    http: String,
    flags: Vec<(&'static str, String)>,
}

impl SingleNode {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let [listen, http] = [(); 2].map(|()| format!("127.0.0.1:{}", free_port()));
        let flags = vec![
            ("--node-id", "1".to_string()),
            ("--data-dir", dir.path().join("data").display().to_string()),
            ("--cluster-id", "00112233445566778899aabbccddeeff".to_string()),
            ("--initial-members", format!("1={listen}")),
            ("--listen", listen),
            ("--http", http.clone()),
        ];
        Self { dir, http, flags }
    }

    fn path(&self, name: &str) -> String {
        self.dir.path().join(name).display().to_string()
    }

    fn start(&self, key_file: &str, more: &[&str]) -> Program {
        let flags = self.flags.iter().flat_map(|(flag, value)| [flag.to_string(), value.clone()]);
        let key = ["--plain-text", "--key-file", key_file].into_iter().chain(more.iter().copied());
        let arguments: Vec<String> = flags.chain(key.map(str::to_string)).collect();
        Program::start("portcullis-node", &arguments, &self.dir.path().join("node.log"))
    }

    fn serves(&self, key_file: &str, more: &[&str]) {
        let mut node = self.start(key_file, more);
        node.wait_for("the node is ready", SOON, |_| (get(&self.http, "/readyz").0 == 200).then_some(()));
    }

    fn fails(&self, key_file: &str, more: &[&str], part: &str) {
        let mut node = self.start(key_file, more);
        assert_eq!(node.ended(SOON).code(), Some(2), "{}", node.output());
        assert!(node.output().contains(part), "{}", node.output());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_root_key_that_a_key_service_keeps_is_of_no_use_without_the_service() {
    let node = SingleNode::new();
    let [plaintext_key, wrapped_key, rewrapped_key, socket] =
        ["open.key", "kept.key", "again.key", "kms.sock"].map(|name| node.path(name));
    serve(HEALTHY_SERVICE, Path::new(&socket));
    tokio::task::block_in_place(|| {
        let cli = Cli::new();
        let created = cli.json(&["root-key", "create", "--out", &plaintext_key]);
        assert_eq!(created, json!({ "file": plaintext_key, "kept_by_service": false, "keys": [1] }));
        let key = std::fs::read_to_string(&plaintext_key).unwrap();
        cli.run(&["root-key", "create", "--out", &plaintext_key]).fails(1, &["open.key"]);
        assert_eq!(std::fs::read_to_string(&plaintext_key).unwrap(), key, "a key that is there is left alone");
        for (from, to) in [(&plaintext_key, &wrapped_key), (&wrapped_key, &rewrapped_key)] {
            cli.run(&["root-key", "keep", from, "--out", to, "--key-service", &socket]).ok();
            assert!(!std::fs::read_to_string(to).unwrap().contains(key.trim()));
        }
        // Both files hold the same key, so a node recognises its data with either.
        node.serves(&plaintext_key, &[]);
        node.serves(&wrapped_key, &["--key-service", &socket]);
        node.serves(&rewrapped_key, &["--key-service", &socket]);
        node.fails(&wrapped_key, &[], "name the socket of its plugin with --key-service");
        node.fails(&wrapped_key, &["--key-service", &node.path("nobody.sock")], "nobody.sock");
    });
}

fn some_keys() -> RootKeys {
    RootKeys::first(std::array::from_fn(|at| at as u8))
}

#[tokio::test]
async fn only_its_key_service_decrypts_a_wrapped_key() {
    let dir = tempfile::tempdir().unwrap();
    let (socket, file) = (dir.path().join("kms.sock"), dir.path().join("cluster.key"));
    serve(HEALTHY_SERVICE, &socket);
    // Try a key file with a successor key, and one with only the first key. A file's other keys are encrypted with its
    // current one, so none may appear in plaintext.
    for keys in [some_keys().followed_by([9; 32]).unwrap(), some_keys()] {
        let text = kept_by(&keys, &socket, DEADLINE).await.unwrap();
        assert!([&some_keys(), &keys].iter().all(|keys| !text.contains(&to_hex(&**keys.key()))), "{text}");
        std::fs::write(&file, &text).unwrap();
        assert_eq!(read(&file, Some(&socket)).await.unwrap().marks(), keys.marks());
    }

    let text_of = |error: RootKeyError| error.to_string();
    let error = text_of(read(&file, None).await.expect_err("without a service"));
    assert!(error.contains("--key-service"), "{error}");
    let other = dir.path().join("other.sock");
    serve(Service { key: 0x33, ..HEALTHY_SERVICE }, &other);
    let error = text_of(read(&file, Some(&other)).await.expect_err("another service"));
    assert!(error.contains("no key 90"), "{error}");
    let old = dir.path().join("old.sock");
    serve(Service { version: "v1beta1", ..HEALTHY_SERVICE }, &old);
    let error = text_of(read(&file, Some(&old)).await.expect_err("an old service"));
    assert!(error.contains("speaks version `v1beta1`, v2 is needed"), "{error}");
    let no_op_socket = dir.path().join("open.sock");
    serve(Service { key: 0, ..HEALTHY_SERVICE }, &no_op_socket);
    let error =
        text_of(kept_by(&some_keys(), &no_op_socket, DEADLINE).await.expect_err("a service that encrypts nothing"));
    assert!(error.contains("in plaintext"), "{error}");
}

#[tokio::test]
async fn an_unhealthy_service_is_waited_for_and_then_named() {
    let dir = tempfile::tempdir().unwrap();
    let socket = dir.path().join("kms.sock");
    serve(Service { healthz: "token is locked", ..HEALTHY_SERVICE }, &socket);
    let error = kept_by(&some_keys(), &socket, UNHEALTHY_WAIT).await.expect_err("not well").to_string();
    assert!(error.contains("is unhealthy: token is locked (within 700ms)"), "{error}");
    let nobody = dir.path().join("nobody.sock");
    let error = kept_by(&some_keys(), &nobody, UNHEALTHY_WAIT).await.expect_err("nobody is there").to_string();
    assert!(error.contains("nobody.sock") && error.contains("within 700ms"), "{error}");
}

#[tokio::test]
async fn a_plaintext_key_file_is_read_and_an_invalid_one_is_named() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("cluster.key");
    for keys in [some_keys(), some_keys().followed_by([9; 32]).unwrap()] {
        std::fs::write(&file, &*in_the_open(&keys).unwrap()).unwrap();
        assert_eq!(read(&file, None).await.unwrap().marks(), keys.marks());
    }
    for (text, part) in [
        ("abcd".to_string(), "64 hexadecimal digits"),
        ("{}".to_string(), "missing field"),
        ("x".repeat(70_000), "70000 bytes"),
        (r#"{"ciphertext":"zz","key_id":"k","annotations":{}}"#.to_string(), "expected hexadecimal digits"),
    ] {
        std::fs::write(&file, text).unwrap();
        let error = read(&file, Some(Path::new("/nowhere"))).await.expect_err("no key").to_string();
        assert!(error.contains(part) && error.contains("cluster.key"), "{error}");
    }
}
