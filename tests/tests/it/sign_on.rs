//! Sign-on with real processes: by password and one-time code at a terminal, by a smart card whose certificate was not
//! issued for this cluster, and the locking and unlocking of sessions.

use std::path::Path;
use std::time::Duration;

use model::access::session::banner_digest;
use model::base::ids::to_hex;
use model::base::time::Clock;
use model::crypto::totp::{STEP_MS, step_of};
use portcullis_tests::{
    Cli, Context, Playground, PlaygroundOptions, Ran, SystemClock, copy_dir, program_with_flags, wait_for,
};
use serde_json::{Value, json};

const SOON: Duration = Duration::from_secs(20);
const PASSWORD: &str = "teal umbrella quarrels";
/// How long a one-time code must remain valid, so that the calls that use it finish in time.
const TIME_TO_SHOW_MS: u64 = 12_000;

/// A playground with a terminal at its station.
struct Terminal {
    playground: Playground,
    banner: String,
}

impl Terminal {
    fn start() -> Self {
        let playground = Playground::start();
        let pki = playground.text_path("data/pki");
        playground.cli().run(&["pki", "issue", &pki, "terminal", "CBP", "2404"]).ok();
        std::fs::create_dir(playground.path("terminal")).unwrap();
        let banner = playground.context().value["acknowledges"].as_str().unwrap().to_string();
        Self { playground, banner }
    }

    /// A user at the terminal, who uses one node only. These sessions are stored apart from the user's certificate
    /// sessions.
    fn at(&self, user: &str, node: u64) -> Cli {
        let mut context = self.playground.context();
        context.path = self.playground.path("terminal/context.json");
        let pki = |name: &str| self.playground.text_path(&format!("data/pki/{name}"));
        let tls = json!({"ca": pki("ca.pem"), "certificate": pki("terminal-CBP-2404.pem"), "key": pki("terminal-CBP-2404.key")});
        let name = format!("{user}-{node}");
        for (field, value) in [
            ("user", json!(user)),
            ("tls", tls),
            ("identities", json!([])),
            ("acknowledges", json!(null)),
            ("endpoints", json!([self.playground.node(node).grpc])),
        ] {
            context = context.with(&name, field, value);
        }
        Cli::with_context(&context.path)
    }

    fn file(&self, name: &str, text: &str) -> String {
        self.playground.write(name, text)
    }

    /// Enrols the officer's password and authenticator, as authorised by a control officer.
    fn enrol(&self) {
        let secret = self.playground.text_path("officer.enrolment");
        let enrol = ["user", "enrol", "officer", "--secret", &secret];
        let national = self.playground.cli_with(&self.playground.path("data/install-1/admins/founder/context.json"));
        national.run(&["login", "--acknowledge", &to_hex(&banner_digest())]).ok();
        national.run(&enrol).fails(7, &["second-person"]);
        self.playground.cli().run(&enrol).ok();
        let authenticator = self.playground.text_path("authenticator");
        let set = |password: &str| {
            let new = self.file("new-password", password);
            let arguments =
                ["password", "--enrolment", &secret, "--new-password-file", &new, "--authenticator", &authenticator];
            self.at("officer", 1).run(&arguments)
        };
        set("Password123456").fails(2, &["commonly guessed words"]);
        set(PASSWORD).ok();
        set(PASSWORD).fails(7, &["log-on-refused"]);
    }

    fn log_on(&self, user: &str, node: u64, password: &str) -> Ran {
        let (password, codes) =
            (self.file(&format!("password-{node}"), password), self.playground.text_path("authenticator"));
        let factors = ["--password-file", &password, "--totp-file", &codes];
        self.at(user, node).run(&[&["login", "--acknowledge", &self.banner], &factors[..]].concat())
    }

    fn events(&self, kind: &str) -> Vec<Value> {
        let events = self.playground.cli_as("auditor").run(&["audit", "tail", "--limit", "100"]).ok().lines();
        events.into_iter().filter(|event| event["kind"] == kind).collect()
    }
}

/// Waits for a TOTP time step later than `after`, with enough time left to use its code several times. Returns the
/// step.
fn wait_for_a_new_code(after: u64) -> u64 {
    wait_for("a new code", Duration::from_millis(2 * STEP_MS), || {
        let now = SystemClock.now();
        (step_of(now) > after && now.0 % STEP_MS < STEP_MS - TIME_TO_SHOW_MS).then(|| step_of(now))
    })
}

/// Files below a directory that hold a text.
fn files_with(dir: &Path, text: &str) -> Vec<String> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(dir).unwrap().flatten() {
        let path = entry.path();
        if path.is_dir() {
            found.extend(files_with(&path, text));
        } else if std::fs::read(&path).is_ok_and(|bytes| bytes.windows(text.len()).any(|part| part == text.as_bytes()))
        {
            found.push(path.display().to_string());
        }
    }
    found
}

#[test]
#[ignore = "long: scripts/test --full"]
fn t11_a_code_shown_to_two_nodes_at_once_begins_one_session() {
    let terminal = Terminal::start();
    terminal.enrol();
    terminal
        .at("officer", 1)
        .run(&["login", "--acknowledge", &terminal.banner])
        .fails(7, &["factors-needed", "login --password"]);
    let mut last_step = 0;
    for turn in 0..2 {
        last_step = wait_for_a_new_code(last_step);
        let both: Vec<Ran> = std::thread::scope(|scope| {
            let log_on = [2, 3].map(|node| {
                scope.spawn({
                    let terminal = &terminal;
                    move || terminal.log_on("officer", node, PASSWORD)
                })
            });
            log_on.into_iter().map(|ran| ran.join().unwrap()).collect()
        });
        let (good, refused): (Vec<Ran>, Vec<Ran>) = both.into_iter().partition(|ran| ran.code == Some(0));
        assert_eq!((good.len(), refused.len()), (1, 1), "turn {turn}: {good:?} {refused:?}");
        refused.into_iter().for_each(|ran| drop(ran.fails(7, &["log-on-refused"])));
    }
    let officer = terminal.at("officer", 1);
    officer.run(&["screen", "--name", "Nobody Inparticular"]).ok();
    let sessions = &officer.json(&["session", "list"])["sessions"];
    assert!(sessions.as_array().unwrap().iter().any(|row| row["path"] == "password"), "{sessions}");
    let used = terminal.events("log-on");
    assert!(used.iter().any(|event| event["code"] == "used-code" && event["user"] == "officer"), "{used:?}");
    // The terminal's certificate proves only its location. It gives no access at another station, or to a user without
    // a password.
    let elsewhere =
        Context::read(&terminal.playground.path("terminal/context-officer-1.json")).with("else", "port", json!("9999"));
    Cli::with_context(&elsewhere.path).run(&["login", "--acknowledge", "x"]).fails(7, &["other-terminal"]);
    terminal.at("supervisor", 1).run(&["whoami"]).fails(7, &["session-needed"]);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn t12_failures_on_any_nodes_lock_only_the_password_and_do_not_reveal_which_users_exist() {
    let terminal = Terminal::start();
    terminal.enrol();
    let unknown = terminal.log_on("no-such-user", 1, PASSWORD).fails(7, &["log-on-refused"]).stderr;
    for tried in 0..5 {
        let refused = terminal.log_on("officer", 1 + tried % 3, "not the one at all").fails(7, &["log-on-refused"]);
        assert_eq!(refused.stderr, unknown, "the message is the same as for an unknown user");
    }
    wait_for_a_new_code(0);
    assert_eq!(terminal.log_on("officer", 2, PASSWORD).fails(7, &["log-on-refused"]).stderr, unknown, "locked");
    // The officer's certificate still works and the account is not suspended, so guessing cannot lock a user out.
    let by_certificate = terminal.playground.cli_as("officer");
    by_certificate.run(&["logout"]);
    by_certificate.run(&["screen", "--name", "Nobody Inparticular"]).ok();
    let lock = wait_for("the lock is audited", SOON, || terminal.events("password-lock").pop());
    assert_eq!((&lock["user"], &lock["verdict"]), (&json!("officer"), &json!("changed")), "{lock}");
    let failures = terminal.events("log-on");
    let count_with_code = |code: &str| failures.iter().filter(|event| event["code"] == code).count();
    assert_eq!(
        (count_with_code("wrong-password"), count_with_code("unknown-account"), count_with_code("path-locked")),
        (5, 1, 1),
        "{failures:?}"
    );
    assert_eq!(files_with(&terminal.playground.data_dir(), PASSWORD), [""; 0], "a password is in no log and no file");
    assert!(!files_with(&terminal.playground.data_dir(), "officer").is_empty(), "`files_with` must find a known text");
    terminal.playground.cli().run(&["user", "unlock", "officer"]).ok();
    wait_for_a_new_code(0);
    terminal.log_on("officer", 3, PASSWORD).ok();
}

#[test]
fn a_locked_session_answers_on_no_node_until_its_factor_is_shown_again() {
    let playground = Playground::start();
    let officer_context = Context::read(&playground.path("data/context-officer.json"));
    let at = |node: u64| {
        let context = officer_context.with(&format!("lock-{node}"), "endpoints", json!([playground.node(node).grpc]));
        Cli::with_context(&context.path)
    };
    let screen = ["screen", "--name", "Nobody Inparticular"];
    at(1).run(&screen).ok();
    at(1).run(&["session", "lock"]).ok();
    for node in 1..=3 {
        wait_for("it is locked", SOON, || at(node).run(&screen).stderr.contains("session-locked").then_some(()));
    }
    at(2).run(&["whoami"]).fails(7, &["session unlock"]);
    at(2).run(&["session", "unlock"]).ok();
    for node in 1..=3 {
        wait_for("it is open", SOON, || (at(node).run(&screen).code == Some(0)).then_some(()));
    }
}

#[test]
fn a_card_of_another_issuer_is_recognised_by_the_name_in_its_holders_account() {
    // Node 3 requires a certificate policy for log-on cards, which the card in this test lacks.
    let dir = tempfile::tempdir().unwrap();
    let third = "$(case \"$*\" in (\"--node-id 3 \"*) echo --card-policy 2.16.840.1.101.3.2.1.3.13;; esac)";
    let node_program = Some(program_with_flags(dir.path(), third));
    let playground = Playground::start_with(PlaygroundOptions { node_program, ..Default::default() });
    // The same CA issues a certificate for another cluster. Its name gives no access here until an account lists it.
    copy_dir(&playground.path("data/pki"), &playground.path("other-pki"));
    let ledger = playground.path("other-pki/issued.json");
    let mut issued: Value = serde_json::from_str(&std::fs::read_to_string(&ledger).unwrap()).unwrap();
    issued["cluster"] = json!("0f".repeat(16));
    std::fs::write(&ledger, issued.to_string()).unwrap();
    let pki = playground.text_path("other-pki");
    playground.cli().run(&["pki", "issue", &pki, "user", "card-4711"]).ok();
    let name = format!("portcullis://cluster/{}/user/card-4711", "0f".repeat(16));
    let at = |nodes: &[u64], user: &str| {
        let endpoints: Vec<String> = nodes.iter().map(|node| playground.node(*node).grpc).collect();
        let file = |name: &str| format!("{pki}/{name}");
        let tls =
            json!({"ca": file("ca.pem"), "certificate": file("user-card-4711.pem"), "key": file("user-card-4711.key")});
        let context = playground.context().with("card", "user", json!(user)).with("card", "tls", tls);
        let context = context.with("card", "endpoints", json!(endpoints));
        Cli::with_context(&context.with("card", "identities", json!([])).path)
    };
    let holder = |user: &str| at(&[1, 2], user);
    holder("holder").run(&["whoami"]).fails(7, &["not-a-user"]);
    let day = SystemClock.now().before(24 * 60 * 60 * 1_000).day().unwrap().to_string();
    let cli = playground.cli();
    cli.run(&[
        "user",
        "request",
        "holder",
        "--agency",
        "CBP",
        "--category",
        "general",
        "--control-officer",
        "control-officer",
        "--supervisor",
        "supervisor",
        "--station",
        "2404",
        "--certificate",
        &name,
        "--name",
        "Ann Lee",
    ])
    .ok();
    let standing = |fact: &[&str]| drop(cli.run(&[&["user", "standing", "holder"], fact].concat()).ok());
    standing(&["--background", "bi", "--completed", &day, "--adjudicated"]);
    standing(&["--course", &day]);
    standing(&["--nationality", "national"]);
    cli.run(&["user", "approve", "holder"]).ok();
    assert_eq!(holder("holder").json(&["whoami"])["user"], "holder");
    holder("officer").run(&["whoami"]).fails(7, &["other-identity"]);
    at(&[3], "holder").run(&["whoami"]).fails(7, &["not-a-user"]);
}

#[tokio::test]
async fn a_system_does_not_get_the_rights_of_an_account_with_its_name() {
    let playground = Playground::start();
    let pki = playground.path("data/pki");
    playground.cli().run(&["pki", "issue", pki.to_str().unwrap(), "service", "CBP", "officer"]).ok();
    let [certificate, key, authorities] =
        ["service-CBP-officer.pem", "service-CBP-officer.key", "ca.pem"].map(|name| pki.join(name));
    let files = channel::Files { certificate, key, authorities, revoked: Vec::new() };
    let (officer, system) =
        (playground.client_of(1), portcullis_tests::client_of(vec![playground.node(1).grpc], files, SOON));
    for _ in 0..3 {
        // This puts the account into the node's cache of callers.
        officer.who_am_i().await.unwrap();
        assert_eq!(system.who_am_i().await.unwrap_err().code, "ISA");
    }
}

#[test]
fn a_follower_accepts_the_first_request_after_an_unlock() {
    let playground = Playground::start();
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        for node in 1..=3 {
            let client = playground.client_of(node);
            client.who_am_i().await.unwrap();
            for _ in 0..25 {
                client.lock_session().await.unwrap();
                client.prove(None).await.unwrap();
                client.who_am_i().await.unwrap();
            }
        }
    });
}
