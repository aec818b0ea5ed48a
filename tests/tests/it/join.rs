//! Growing a cluster with tokens, and renewing its certificates.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use model::base::time::Clock;
use model::crypto::totp::{CodeDigest, CodeSecret, step_of};
use portcullis_tests::{Cli, Installation, MovedClock, Program, SystemClock, binary, wait_for};
use serde_json::{Value, json};

const SOON: Duration = Duration::from_secs(90);
const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

fn founded() -> Installation {
    let mut first = Installation::init(&["--controls", "off"]);
    first.serve();
    first
}

fn token(cli: &Cli, flags: &[&str]) -> String {
    cli.json(&[["node", "add"].as_slice(), flags].concat())["token"].as_str().unwrap().to_string()
}

/// A folder that has joined, and does not serve yet.
fn joined(cli: &Cli, flags: &[&str]) -> Installation {
    let folder = Installation::empty();
    folder.run(&["join", &token(cli, flags)]).ok();
    folder
}

/// Waits until the nodes have these ids, states and numbers of votes, and no placement is under way.
fn expect_nodes(cli: &Cli, expected: Value) -> Value {
    wait_for(&format!("the nodes are {expected}"), SOON, || {
        let list = cli.run(&["node", "list"]).lines().pop()?;
        println!("{list}");
        let row = |it: &Value| json!([it["node"], it["state"], it["voter_in"].as_array().unwrap().len()]);
        let rows: Value = list["nodes"].as_array()?.iter().map(row).collect();
        (rows == expected && list["placement"] != "under-way").then_some(list)
    })
}

fn groups(cli: &Cli) -> usize {
    cli.json(&["node", "list"])["groups"].as_array().unwrap().len()
}

fn text(dir: &Path, file: &str) -> String {
    fs::read_to_string(dir.join(file)).unwrap()
}

fn authority_of(installation: &Installation) -> String {
    wait_for("the authority has announced itself", SOON, || {
        Some(installation.cli().json(&["node", "list"])["authority"].as_str()?.to_string())
    })
}

#[test]
fn one_node_grows_to_three_voters_by_joining_and_writes_outlive_the_first() {
    let mut first = founded();
    let (cli, all) = (first.cli(), groups(&first.cli()));
    let mut others = [joined(&cli, &[]), joined(&cli, &["--zone", "b"])];
    assert!(!text(&others[0].dir(), "portcullis.toml").contains("\njoin"), "the first-start setting is not kept");

    others[0].serve();
    expect_nodes(&cli, json!([[1, "up", all], [2, "up", 0], [3, "joining", 0]]));
    let ready = others[1].serve();
    assert_eq!((ready["sections"].as_object().unwrap().len(), &ready["failed"]), (3, &json!([])), "{ready}");
    let list = expect_nodes(&cli, json!([[1, "up", all], [2, "up", all], [3, "up", all]]));
    assert_eq!(list["nodes"][2]["zone"], "b");
    let log = first.log() + &others[0].log() + &others[1].log();
    assert!(log.contains("promote nodes 2 and 3") && !log.contains("promote node "), "a group had two voters: {log}");
    let refresh = first.dir().join("refresh");
    wait_for("the refresh learns the nodes between its runs", SOON, || {
        let known: Value = serde_json::from_slice(&fs::read(refresh.join("context.json.members")).ok()?).ok()?;
        (!known["members"].as_array()?.is_empty()).then_some(())
    });

    let (written, goal) = (AtomicUsize::new(0), AtomicUsize::new(usize::MAX));
    let ids = std::thread::scope(|scope| {
        let writer = scope.spawn(|| {
            let mut ids = Vec::new();
            while ids.len() < goal.load(Ordering::SeqCst) {
                let create = ["lookout", "create", "--name", "Imre Kovacs", "--action", "refer", "--reason", "test"];
                ids.push(cli.json(&create)["id"].as_str().unwrap().to_string());
                written.store(ids.len(), Ordering::SeqCst);
            }
            ids
        });
        wait_for("two writes", SOON, || (written.load(Ordering::SeqCst) >= 2 || writer.is_finished()).then_some(()));
        goal.store(written.load(Ordering::SeqCst) + 5, Ordering::SeqCst);
        first.kill_section("node");
        // Kill `serve` too, or it would restart the node.
        first.kill();
        writer.join().unwrap()
    });
    for id in &ids {
        cli.json(&["lookout", "get", id]);
    }
    expect_nodes(&cli, json!([[1, "down", all], [2, "up", all], [3, "up", all]]));
    assert_eq!(cli.run(&["node", "drain", "1"]).ok().says(&["2 voters"]).json()["state"], "removed");
    expect_nodes(&cli, json!([[2, "up", all], [3, "up", all]]));
    first.run_in(&refresh, &["whoami"]).ok();
    fs::remove_file(refresh.join("context.json.members")).unwrap();
    first.run_in(&refresh, &["whoami"]).ok();
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_port_never_votes_and_a_node_that_lost_its_disk_does_not_return() {
    let first = founded();
    let (cli, all) = (first.cli(), groups(&first.cli()));
    let (mut port, mut core) = (joined(&cli, &["--port", "2404"]), joined(&cli, &["--without", "authority"]));
    let has = |node: &Installation| ["portal", "refresh", "authority"].map(|name| node.dir().join(name).exists());
    assert_eq!([has(&port), has(&core)], [[true, false, false], [true, true, false]]);
    assert_ne!(text(&port.dir(), "portal/cookie.key"), text(&first.dir(), "portal/cookie.key"));
    let files = [&port, &core].map(|it| text(&it.dir(), "portcullis.toml"));
    assert_eq!(files.map(|it| (it.contains("spool-dir"), it.contains("backup-dir"))), [(true, false), (false, true)]);
    port.serve();
    core.serve();
    let list = expect_nodes(&cli, json!([[1, "up", all], [2, "up", 0], [3, "up", 0]]));
    assert_eq!((&list["nodes"][1]["kind"], &list["nodes"][1]["port"]), (&json!("port"), &json!("2404")));

    core.stop();
    fs::remove_dir_all(core.dir().join("node/data")).unwrap();
    core.start();
    wait_for("the node refuses its empty directory", SOON, || core.log().contains("holds no data").then_some(()));
    for node in ["3", "2"] {
        cli.json(&["node", "drain", node]);
    }
    expect_nodes(&cli, json!([[1, "up", all]]));
    cli.run(&["node", "drain", "1"]).fails(1, &["cannot work without node 1"]);
    cli.run(&["node", "drain", "9"]).fails(2, &["node 9 is not a member"]);
    assert_eq!(Installation::empty().run(&["join", &token(&cli, &[])]).ok().json()["node"], 4, "an id is used once");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_bad_token_names_its_cause_and_only_the_same_joiner_can_repeat_a_join() {
    let mut first = founded();
    let (cli, all, scratch) = (first.cli(), groups(&first.cli()), tempfile::tempdir().unwrap());
    let folders = ["a", "b"].map(|name| scratch.path().join(name));
    folders.iter().for_each(|dir| fs::create_dir(dir).unwrap());
    // Commands in both folders run through `first`, and so take their ports from its range.
    let [a, b] = &folders;
    let (spent_token, file) = (token(&cli, &[]), scratch.path().join("token"));
    let file_name = file.to_str().unwrap();

    fs::write(&file, &spent_token[..spent_token.len() - 9]).unwrap();
    let piped = Cli::new().run_with(&["join", "-", "--dir", a.to_str().unwrap()], File::open(&file).unwrap().into());
    piped.fails(2, &["token: is truncated"]);
    first.run_in(a, &["join", "token.txt"]).fails(2, &["is not a join token"]);

    // The token is spent, and then the backup place turns out to be a file.
    fs::write(&file, format!("{spent_token}\n")).unwrap();
    first.run_in(a, &["join", &spent_token, "--backup-place", file_name]).fails(1, &["again in this folder"]);
    first.run_in(b, &["join", &spent_token]).fails(7, &["already used by node 2"]);
    assert_eq!(fs::read_dir(b).unwrap().count(), 0, "a refusal leaves nothing behind");
    let second = first.run_in(a, &["join", "--token-file", file_name]).ok().json();
    let before = ["portcullis.toml", "node/identity.pem"].map(|name| text(a, name));
    let unused = token(&cli, &[]);
    first.run_in(a, &["join", &unused]).fails(1, &["never overwritten"]);
    assert_eq!(["portcullis.toml", "node/identity.pem"].map(|name| text(a, name)), before);
    let third = first.run_in(b, &["join", &unused]).ok().json();
    assert_eq!((&second["node"], &third["node"]), (&json!(2), &json!(3)));
    assert_ne!(second["address"], third["address"], "neither runs, and they still get different ports");
    cli.json(&["node", "drain", "2"]);
    expect_nodes(&cli, json!([[1, "up", all], [3, "joining", 0]]));

    let (cancelled, empty) = (token(&cli, &[]), Installation::empty());
    assert_eq!(cli.json(&["node", "cancel-tokens"])["cancelled"], 1);
    empty.run(&["join", &cancelled]).fails(7, &["cancelled"]);

    // Permission to add nodes is not enough: a working token also needs the authority's `join.key`.
    let (moved_folder, forged) = (scratch.path().join("bob"), scratch.path().join("forged.key"));
    fs::rename(first.dir().join("admins/bob"), &moved_folder).unwrap();
    first.run_in(&moved_folder, &["node", "add"]).fails(2, &["join.key", "--join-key FILE"]);
    fs::write(&forged, "07".repeat(32)).unwrap();
    let token_from_key = |key: &Path| {
        let made = first.run_in(&moved_folder, &["node", "add", "--join-key", key.to_str().unwrap()]).ok().json();
        made["token"].as_str().unwrap().to_string()
    };
    empty.run(&["join", &token_from_key(&forged)]).fails(7, &["join.key"]);
    Installation::empty().run(&["join", &token_from_key(&first.dir().join("authority/join.key"))]).ok();

    let (good, address) = (token(&cli, &[]), authority_of(&first));
    first.stop();
    empty.run(&["join", &good]).fails(4, &["did not answer"]);
    let (pki, settings) = (scratch.path().join("pki"), first.dir().join("portcullis.toml"));
    Cli::new().json(&["pki", "init", pki.to_str().unwrap()]);
    let mut command = Command::new(binary("portcullis"));
    command.args(["authority", "serve", "--listen", &address, "--nodes", second["address"].as_str().unwrap()]);
    let other = Program::spawn(
        command.arg("--dir").arg(&pki).arg("--node-settings").arg(settings),
        &scratch.path().join("log"),
    );
    wait_for("the other authority listens", SOON, || other.output().contains("The authority is at").then_some(()));
    empty.run(&["join", &good]).fails(7, &["another cluster", "nothing was sent"]);
    assert!(!other.output().contains("joiner"), "{}", other.output());
}

/// Gives a node's folder a certificate that is over a third through its validity, and so is due for renewal. Returns
/// the text of the identity file.
fn age(first: &Installation, node: u64, dir: &Path) -> String {
    let clock = MovedClock::at(&SystemClock.now().before(40 * DAY_MS).rfc3339_seconds());
    let script = format!("{}; exec \"$0\" pki rotate authority node --id {node} --days 90", clock.exported());
    let ran = Command::new("sh").args(["-c", &script]).arg(binary("portcullis")).current_dir(first.dir()).output();
    assert!(ran.as_ref().is_ok_and(|it| it.status.success()), "{ran:?}");
    let identity = ["pem", "key"].map(|ending| text(&first.dir(), &format!("authority/node-{node}.{ending}"))).concat();
    fs::write(dir.join("node/aged.pem"), &identity).unwrap();
    fs::rename(dir.join("node/aged.pem"), dir.join("node/identity.pem")).unwrap();
    identity
}

#[test]
#[ignore = "long: scripts/test --full"]
fn certificates_renew_themselves_unless_their_holder_was_removed_or_revoked() {
    let first = founded();
    let (cli, all, authority) = (first.cli(), groups(&first.cli()), authority_of(&first));
    let mut second = joined(&cli, &[]);
    let aged = age(&first, 2, &second.dir());
    second.serve();
    let renewed =
        wait_for("a renewal", SOON, || Some(text(&second.dir(), "node/identity.pem")).filter(|it| *it != aged));
    let key = |identity: &str| identity.split_once("BEGIN PRIVATE KEY").unwrap().1.to_string();
    assert_ne!(key(&renewed), key(&aged));
    second.stop();
    second.serve();
    expect_nodes(&cli, json!([[1, "up", all], [2, "up", 0]]));

    let (bob, before) = (first.cli_as("bob"), text(&first.dir(), "admins/bob/identity.pem"));
    let behind = MovedClock::at(&SystemClock.now().before(DAY_MS / 12).rfc3339_seconds());
    let script = format!("{}; exec \"$0\" authority renew --once --from {authority} --dir node", behind.exported());
    second.stop();
    let aged = age(&first, 2, &second.dir());
    let ran =
        Command::new("sh").args(["-c", &script]).arg(binary("portcullis")).current_dir(second.dir()).output().unwrap();
    assert!(String::from_utf8_lossy(&ran.stderr).contains("not valid"), "{ran:?}");
    assert_eq!(text(&second.dir(), "node/identity.pem"), aged);
    second.serve();
    assert!(bob.json(&["pki", "renew"])["name"].as_str().unwrap().ends_with("/user/bob"));
    assert_ne!(text(&first.dir(), "admins/bob/identity.pem"), before);
    bob.json(&["whoami"]);
    first.run(&["pki", "issue", "authority", "terminal", "CBP", "2404"]).ok();
    let lane = tempfile::tempdir().unwrap();
    let identity = ["pem", "key"].map(|kind| text(&first.dir(), &format!("authority/terminal-CBP-2404.{kind}")));
    std::fs::write(lane.path().join("identity.pem"), identity.concat()).unwrap();
    let mut context: serde_json::Value = serde_json::from_str(&text(&first.dir(), "admins/bob/context.json")).unwrap();
    let (ca, identity) = (first.dir().join("authority/ca.pem"), lane.path().join("identity.pem"));
    context["tls"] = json!({"ca": ca, "certificate": identity, "key": identity});
    let file = lane.path().join("context.json");
    std::fs::write(&file, context.to_string()).unwrap();
    let renew = ["--context", file.to_str().unwrap(), "pki", "renew", "--from", &authority];
    first.run(&renew).fails(7, &["is not renewed", "pki rotate"]);
    first.run(&["pki", "revoke", "authority", "user/bob"]).ok();
    bob.run(&["pki", "renew", "--from", &authority]).fails(7, &["was revoked"]);
    let list = text(&first.dir(), "authority/revoked.pem");
    wait_for("the list spreads", SOON, || {
        [first.dir(), second.dir()].iter().all(|dir| text(dir, "node/revoked.pem") == list).then_some(())
    });

    cli.json(&["node", "drain", "2"]);
    second.stop();
    let aged = age(&first, 2, &second.dir());
    let renew = ["authority", "renew", "--once", "--from", authority.as_str(), "--dir", "node"];
    second.run(&renew).fails(7, &["node 2 is not a member"]);
    assert_eq!(text(&second.dir(), "node/identity.pem"), aged);
}

/// A browser's cookies, which it sends to every portal, as it would to a name that they share.
#[derive(Default)]
struct Browser(BTreeMap<String, String>);

impl Browser {
    /// Gets a page, or posts a form. Returns the status and the whole response.
    fn send(&mut self, portal: &str, path: &str, form: &[(&str, &str)]) -> (u16, String) {
        let encoded = |text: &str| String::from_iter(text.bytes().map(|byte| format!("%{byte:02X}")));
        let body = Vec::from_iter(form.iter().map(|(name, value)| format!("{name}={}", encoded(value)))).join("&");
        let cookies = Vec::from_iter(self.0.iter().map(|(name, value)| format!("{name}={value}"))).join("; ");
        let (method, host) = (if form.is_empty() { "GET" } else { "POST" }, portal.trim_start_matches("http://"));
        let request = format!(
            "{method} {path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\nCookie: {cookies}\r\n\
             Content-Type: application/x-www-form-urlencoded\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        );
        let (mut stream, mut response) = (TcpStream::connect(host).unwrap(), String::new());
        stream.set_read_timeout(Some(SOON)).unwrap();
        stream.write_all(request.as_bytes()).unwrap();
        stream.read_to_string(&mut response).unwrap();
        for cookie in response.lines().filter_map(|line| line.strip_prefix("set-cookie: ")) {
            let (name, value) = cookie.split(';').next().unwrap().split_once('=').unwrap();
            self.0.insert(name.into(), value.into());
        }
        (response[9..12].parse().unwrap(), response)
    }

    /// Follows an administrator's invitation at a portal, which ends with a session.
    fn accept(&mut self, portal: &str, user: &str, link: &str) {
        let between = |text: &str, start: &str, ends: &[char]| {
            let (_, rest) = text.split_once(start).unwrap_or_else(|| panic!("no {start} in {text}"));
            rest.split(ends).next().unwrap().to_string()
        };
        let field = |page: &str, name: &str| between(page, &format!("name=\"{name}\" value=\""), &['"']);
        let (csrf, secret) = (field(&self.send(portal, "/invite", &[]).1, "csrf"), between(link, "secret=", &['&']));
        let password = "harbour lantern quince meadow";
        let account = [("csrf", csrf.as_str()), ("user", user), ("agency", "CBP"), ("port", "2404")];
        let chosen = [("enrolment", secret.as_str()), ("new_password", password), ("repeated", password)];
        let (_, page) = self.send(portal, "/invite/password", &[&account[..], &chosen[..]].concat());
        let [key, digest] = ["secret=", "algorithm="].map(|name| between(&page, name, &['&', '"']));
        let digest = CodeDigest::from_code(&digest.to_lowercase()).unwrap();
        let code = CodeSecret::of_base32(digest, &key).unwrap().code(step_of(SystemClock.now()));
        let enrolled = field(&page, "enrolled");
        let form =
            [("csrf", csrf.as_str()), ("enrolled", enrolled.as_str()), ("code", code.as_str()), ("consent", "on")];
        let (status, page) = self.send(portal, "/invite/finish", &form);
        assert_eq!(status, 303, "{page}");
    }

    /// Whether a page that a node fills for the session's user shows the other administrator.
    fn sees(&mut self, portal: &str, other: &str) -> bool {
        let (status, page) = self.send(portal, "/accounts", &[]);
        status == 200 && page.contains(other)
    }
}

/// Serves a list of one entry once, and returns its URL.
fn serve_list() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/list.csv", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        let (mut stream, body) = (listener.accept().unwrap().0, "ref,name\nA,Odalys Brightwater\n");
        BufReader::new(&stream).lines().map(Result::unwrap).take_while(|line| !line.is_empty()).for_each(drop);
        let answer = format!("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}", body.len());
        stream.write_all(answer.as_bytes()).unwrap();
    });
    url
}

#[test]
#[ignore = "long: scripts/test --full"]
fn losing_the_first_node_for_good_stops_no_sign_in_refresh_renewal_revocation_or_join() {
    let mut first = founded();
    let (all, founded, lost) = (groups(&first.cli()), first.founded().clone(), authority_of(&first));
    let mut others = [joined(&first.cli(), &[]), joined(&first.cli(), &[])];
    let portals = others.each_mut().map(|node| node.serve()["portal"].as_str().unwrap().to_string());
    let [second, third] = &others;
    expect_nodes(&first.cli(), json!([[1, "up", all], [2, "up", all], [3, "up", all]]));
    let link = |at: usize| founded["administrators"][at]["link"].as_str().unwrap();
    let mut ann = Browser::default();
    ann.accept(founded["portal"].as_str().unwrap(), "ann", link(0));
    let folders = [first.dir().join("admins/ann"), second.dir().join("authority"), second.dir().join("node")];
    wait_for("ann learns the nodes, and node 2 the authorities", SOON, || {
        first.cli().json(&["whoami"]);
        let read = |dir: &Path, name: &str| serde_json::from_slice::<Value>(&fs::read(dir.join(name)).ok()?).ok();
        let knows_all = |dir: &Path| Some(read(dir, "authorities.json")?.as_array()?.len() == 3);
        let members = read(&folders[0], "context.json.members")?["members"].as_array()?.len();
        (members >= 2 && knows_all(&folders[1])? && knows_all(&folders[2])?).then_some(())
    });
    let handed_over = tempfile::tempdir().unwrap();
    let context = handed_over.path().join("ann/context.json");
    fs::rename(&folders[0], handed_over.path().join("ann")).unwrap();
    first.kill();
    drop(first);
    let cli = Cli::with_context(&context);
    expect_nodes(&cli, json!([[1, "down", all], [2, "up", all], [3, "up", all]]));

    for portal in &portals {
        wait_for("the session works at another portal", SOON, || ann.sees(portal, "bob").then_some(()));
        assert!(!Browser::default().sees(portal, "bob"));
    }
    Browser::default().accept(&portals[1], "bob", link(1));

    cli.json(&["source", "set", "partner", "--url", &serve_list()]);
    let refreshed = third.run_in(&third.dir().join("refresh"), &["source", "refresh"]).ok().json();
    assert_eq!(refreshed["result"], "imported", "{refreshed}");

    // Node 2 is configured to renew at the lost authority.
    assert!(text(&second.dir(), "portcullis.toml").contains(&format!("renew-from = \"{lost}\"")));
    let aged = age(second, 2, &second.dir());
    wait_for("a renewal", SOON, || (text(&second.dir(), "node/identity.pem") != aged).then_some(()));

    wait_for("another authority takes over", SOON, || (cli.json(&["node", "list"])["authority"] != lost).then_some(()));
    assert!(!cli.run(&["doctor"]).stdout.contains("silent-authority"));
    let added = third.run(&["--context", context.to_str().unwrap(), "node", "add"]).ok().json();
    let mut fourth = Installation::empty();
    let new = fourth.run(&["join", added["token"].as_str().unwrap()]).ok().json();
    assert_eq!((&new["node"], &new["sections"]), (&json!(4), &json!(["node", "authority", "portal", "refresh"])));
    let portal = fourth.serve()["portal"].as_str().unwrap().to_string();
    wait_for("the session works at the new portal", SOON, || ann.sees(&portal, "bob").then_some(()));

    // Two authorities revoke at the same time what the lost one issued.
    let serials = [(second, "node/1"), (third, "user/bob")].map(|(at, name)| {
        at.run(&["pki", "revoke", "authority", name]).ok().json()[0]["serial"].as_str().unwrap().to_string()
    });
    wait_for("both revocations reach every node", SOON, || {
        let has_both = |node: &&Installation| {
            let list = channel::authority::RevocationList::only_in(&text(&node.dir(), "node/revoked.pem")).unwrap();
            serials.iter().all(|serial| list.revoked.iter().any(|(revoked, _)| revoked == serial))
        };
        [second, third, &fourth].iter().all(has_both).then_some(())
    });
}

#[test]
fn the_audit_event_of_a_join_says_whether_its_token_allows_the_key_of_the_ca() {
    let first = founded();
    let cli = first.cli();
    let folders = [joined(&cli, &[]), joined(&cli, &["--without", "authority"])];
    assert_eq!(folders.each_ref().map(|it| it.dir().join("authority/ca.key").exists()), [true, false]);
    let events = cli.run(&["audit", "search", "--kind", "administration", "--verdict", "begun"]).ok().lines();
    let has = |event: &Value, field: &str, value: &str| {
        event["terms"].as_array().is_some_and(|terms| terms.contains(&json!({ "field": field, "value": value })))
    };
    let allows = |node: &str| events.iter().find(|it| has(it, "node", node)).map(|it| has(it, "ca_key", "allowed"));
    assert_eq!(["2", "3"].map(allows), [Some(true), Some(false)], "{events:?}");
}
