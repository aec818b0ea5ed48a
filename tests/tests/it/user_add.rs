//! `user add`, `user invite`, `approve` and `team`: from a proposal to a user who can work.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use model::access::session::banner_digest;
use model::base::ids::to_hex;
use portcullis_tests::{Cli, Installation, Playground, PlaygroundOptions, binary};
use serde_json::{Value, json};
use table::{OutputFormat, Writer};

pub fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

fn states(approved: &Value) -> Vec<&str> {
    approved["proposals"].as_array().unwrap().iter().map(|it| it["state"].as_str().unwrap()).collect()
}

fn write_workbook(path: &Path, rows: &[[&str; 4]]) {
    let header = ["User", "Full name", "Role", "Port"].map(|title| (title.to_string(), 20));
    let mut writer = Writer::new(Vec::new(), OutputFormat::Xlsx, &header).unwrap();
    rows.iter().for_each(|row| writer.push(row.map(table::Value::Text)).unwrap());
    std::fs::write(path, writer.finish().unwrap()).unwrap();
}

#[test]
fn two_administrators_invite_one_user_and_a_spreadsheet_with_every_control_on() {
    let mut installation = Installation::init(&["--controls", "on"]);
    installation.serve();
    let run = |line: &str| installation.run(&words(line));

    run("user add lee --role officer").fails(2, &["--port: is missing"]);
    run("user add lee --role oficer --port 2404").fails(2, &["--role: there is no role oficer"]);
    let added = run("user add lee --role officer --port 2404").ok().json();
    let (id, invitation) = (added["proposal"].as_str().unwrap(), &added["invitations"][0]);
    let (portal, secret) = (installation.founded()["portal"].as_str().unwrap(), invitation["secret"].as_str().unwrap());
    let link = invitation["link"].as_str().unwrap();
    assert!(link.starts_with(&format!("{portal}/invite#user=lee&")) && link.ends_with(secret), "{added}");
    run("user add lee --role analyst").fails(7, &[id, "(account lee)"]);

    assert_eq!(run("approve").ok().json()["waiting"], json!([]));
    run(&format!("approve {id} --yes")).fails(7, &["needs another person's signature"]);
    let waiting = &run("--as bob approve").ok().json()["waiting"][0];
    let text = waiting["text"].as_str().unwrap();
    assert!(waiting["id"] == id && !text.contains(secret), "{waiting}");
    run(&format!("--as bob approve {id}")).fails(2, &[text.trim_end(), "nothing was signed"]);

    let file = |name: &str| installation.dir().join(name);
    std::fs::write(file("bad.csv"), "user,role,port\nkim,analyst,\nroe,officer,\n").unwrap();
    run("user add --file bad.csv").fails(2, &["row 3: port: is missing"]);
    std::fs::write(file("taken.csv"), "user,role\nkim,analist\nbob,analyst\n").unwrap();
    run("user add --file taken.csv").fails(2, &["row 2: role: there is no role", "row 3: user: bob exists"]);
    assert!(!file("taken-invitations.csv").exists());
    write_workbook(
        &file("people.xlsx"),
        &[["kim", "=1+1", "Data manager", ""], ["roe", "Cy Roe", "supervisor", "0101"]],
    );
    let many = run("user add --file people.xlsx --out links.csv").ok();
    assert!(!many.stdout.contains("secret="), "{}", many.stdout);
    let links = std::fs::read_to_string(file("links.csv")).unwrap();
    assert!(links.contains("\nkim,'=1+1,,") && links.contains("port=0101&secret="), "{links}");
    assert_eq!(file("links.csv").metadata().unwrap().permissions().mode() & 0o077, 0);
    run("user add --file people.xlsx --out links.csv").fails(2, &["links.csv exists"]);

    let approved = run("--as bob approve --all --yes").ok().says(&[text.trim_end()]).json();
    assert_eq!(states(&approved), ["approved"; 2]);
    for (user, role) in [("lee", "officer"), ("kim", "data-manager"), ("roe", "supervisor")] {
        let account = run(&format!("user show {user}")).ok().json();
        assert_eq!((&account["state"], &account["lacks"]), (&json!("active"), &json!([])), "{account}");
        assert!(account["roles"].to_string().contains(role), "{account}");
    }

    let warnings = |line: &str| run(line).ok().json()["changes"].to_string().matches("WARNING").count();
    assert_eq!(warnings("user add Lee --role officer --port 24O4"), 2);
    assert_eq!(warnings("user add poe --role officer --port 2404"), 0);
    run("user add old --role analyst --course 2020-01-01").fails(2, &["--course: is more than a year old"]);
    run("doctor --user leee").fails(3, &["there is no user leee"]);
    run("--as bobb approve").fails(2, &["(ann, bob)"]);
    run("user remove lee").fails(2, &["portcullis user close"]);

    // A new invitation takes two administrators too, and can be refused or taken back.
    let invite = || run("user invite lee").ok().json()["proposal"].as_str().unwrap().to_string();
    let rejected = invite();
    assert_eq!(states(&run(&format!("--as bob approve {rejected} --reject --reason Why?")).ok().json()), ["rejected"]);
    assert_eq!(run(&format!("approve {rejected} --show")).ok().json()["proposals"][0]["reason"], "Why?");
    run(&format!("--as bob approve {rejected} --yes")).fails(7, &["is rejected"]);
    assert_eq!(states(&run(&format!("approve {} --withdraw", invite())).ok().json()), ["withdrawn"]);
    assert_eq!(states(&run(&format!("--as bob approve {} --yes", invite())).ok().json()), ["approved"]);
}

#[test]
fn an_administrator_hands_over_to_a_successor_with_folder_and_accounts() {
    let mut installation = Installation::init(&["--controls", "on", "--without", "gateway"]);
    installation.serve();
    let run = |line: &str| installation.run(&words(line));
    run("user add lee --role officer --port 2404").ok();
    run("--as bob approve --all --yes").ok();

    run("team replace lee --with cy").fails(2, &["lee is not an administrator"]);
    run("team replace ann --with ../cy").fails(2, &["--with", "name of a folder"]);
    run("team replace ann --with lee").fails(7, &["cannot be reused"]);
    assert!(!installation.dir().join("admins/lee").exists());
    let proposed = run("team replace ann --with cy").ok().json();
    let id = proposed["proposal"].as_str().unwrap();
    for file in ["context.json", "identity.pem", "signing.key", "invitation.txt", "fingerprint.txt"] {
        assert!(installation.dir().join("admins/cy").join(file).is_file(), "{file}");
    }
    run(&format!("approve {id} --yes")).fails(7, &["needs another person's signature"]);
    run("--as bob approve --all --yes").ok().says(&["left out"]);
    let approved =
        run(&format!("--as bob approve {id} --yes")).ok().says(&["ann has made the signing key", "act as cy"]);
    assert_eq!(states(&approved.json()), ["approved"]);

    // The folder now acts as cy, who is told who made the credentials.
    run(&format!("login --acknowledge {}", to_hex(&banner_digest()))).ok().says(&["notice for cy", "made by ann"]);
    assert_eq!(run("notice list").ok().json()["resets"][0]["kind"], "signing-key-made");
    run("--as ann whoami").fails(7, &["closed for good"]);
    for user in ["lee", "list-refresh", "bob"] {
        let account = run(&format!("user show {user}")).ok().json();
        assert_eq!((&account["control_officer"], &account["lacks"]), (&json!("cy"), &json!([])), "{account}");
    }
    run("user stations lee --station 0101").ok();
    run("user add kim --role officer --port 2404").ok();
    assert_eq!(states(&run("--as bob approve --all --yes").ok().json()), ["approved"]);
}

#[test]
fn the_built_in_roles_are_listed_without_a_cluster() {
    let roles = Cli::new().json(&["role", "built-in"])["roles"].clone();
    assert_eq!((roles.as_array().unwrap().len(), &roles[0]["role"]), (8, &json!("officer")));
    assert!(roles[0]["functions"].as_array().unwrap().contains(&json!("crossing-record")), "{roles}");
    assert!(roles[0]["datasets"].as_array().unwrap().contains(&json!("bci")), "{roles}");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn without_a_portal_a_renewed_secret_sets_the_password_and_the_first_does_not() {
    let playground = Playground::start_with(PlaygroundOptions { nodes: 1, ..Default::default() });
    let (officer, registrar) = (playground.cli_as("control-officer"), playground.cli_as("registrar"));
    let first = officer.json(&words("user add lee --role officer --port 2404"));
    assert!(first["invitations"][0]["link"].is_null(), "{first}");
    assert_eq!(states(&registrar.json(&words("approve --all --yes"))), ["approved"]);
    let renewed = officer.json(&words("user invite lee"));
    assert_eq!(renewed["state"], "approved");

    let pki = |name: &str| playground.text_path(&format!("data/pki/{name}"));
    Cli::new().run(&["pki", "issue", &pki(""), "terminal", "CBP", "2404"]).ok();
    let [ca, certificate, key] = ["ca.pem", "terminal-CBP-2404.pem", "terminal-CBP-2404.key"].map(pki);
    let mut context = playground.context();
    let banner = context.value["acknowledges"].as_str().unwrap().to_string();
    for (field, value) in [
        ("user", json!("lee")),
        ("tls", json!({"ca": ca, "certificate": certificate, "key": key})),
        ("identities", json!([])),
        ("acknowledges", Value::Null),
        ("signing_key", Value::Null),
    ] {
        context = context.with("lee", field, value);
    }
    let lee = Cli::with_context(&context.path);
    let [secret, password, codes] = ["secret", "password", "codes"].map(|name| playground.text_path(name));
    std::fs::write(&password, "quartz heron ladder mosaic").unwrap();
    let enrol = |invited: &Value| {
        std::fs::write(&secret, invited["invitations"][0]["secret"].as_str().unwrap()).unwrap();
        lee.run(&["password", "--enrolment", &secret, "--new-password-file", &password, "--authenticator", &codes])
    };
    enrol(&first).fails(7, &["log-on-refused"]);
    enrol(&renewed).ok();
    lee.run(&["login", "--acknowledge", &banner, "--password-file", &password, "--totp-file", &codes]).ok();
    lee.run(&["primary", "inspect", "--lane", "1", "--name", "Olga Sorokina"]).ok();
}

#[test]
#[ignore = "long: scripts/test --full"]
fn an_existing_cluster_delegates_every_function_and_then_chooses_the_small_team_profile() {
    // With a node program of its own, a playground is founded without administrators, as a released cluster was.
    let node_program = Some(binary("portcullis-node"));
    let playground = Playground::start_with(PlaygroundOptions { nodes: 1, node_program, ..Default::default() });
    let (first, second) = (playground.cli_as("control-officer"), playground.cli_as("control-officer-2"));
    let approve = || assert_eq!(states(&second.json(&words("approve --all --yes"))), ["approved"]);
    first.run(&words("team profile small-team")).fails(7, &["team delegate"]);
    let preview = || first.json(&words("team delegate --with control-officer-2 --dry-run"))["changes"].clone();
    assert_ne!(preview(), json!([]));
    assert_eq!(first.json(&words("team delegate --with control-officer-2"))["state"], "open");
    approve();
    assert_eq!(preview(), json!([]));
    first.json(&words("team profile small-team"));
    assert_eq!(first.json(&["team", "show"])["small_team"], false);
    approve();
    let team = first.json(&["team", "show"]);
    assert_eq!((&team["small_team"], team["administrators"].as_array().unwrap().len()), (&json!(true), 2));
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_supervisors_proposal_has_no_invitation_and_needs_the_control_officer() {
    let playground = Playground::start_with(PlaygroundOptions { nodes: 1, ..Default::default() });
    let role = playground.cli_as("custodian").json(&words("role show playground-supervisor"));
    let mut put = words("role put playground-supervisor --function user-request");
    put.extend(role["functions"].as_array().unwrap().iter().flat_map(|it| ["--function", it.as_str().unwrap()]));
    playground.cli_as("custodian").json(&put);

    let added = playground.cli_as("supervisor").json(&words("user add lee --role officer --port 2404"));
    assert_eq!(added["invitations"], json!([]));
    let approve = |user: &str| playground.cli_as(user).json(&words("approve --all --yes"));
    assert_eq!(states(&approve("registrar")), ["open"]);
    assert_eq!(states(&approve("control-officer")), ["approved"]);
}
