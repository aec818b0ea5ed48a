//! How the small-team profile, in which two administrators also supervise and audit each other, affects the nodes'
//! access checks. The directory group's checks are tested in `crates/model/src/command/team/`.

use model::access::session::banner_digest;
use model::base::ids::to_hex;
use portcullis_tests::Installation;

const LOOKOUT: [&str; 8] = ["lookout", "create", "--name", "Jocasta Umarova", "--action", "refer", "--reason", "r"];

fn serving(flags: &[&str]) -> Installation {
    let mut installation = Installation::init(&[&["--controls", "off"], flags].concat());
    installation.serve();
    installation
}

#[test]
fn two_administrators_supervise_and_recover_each_other_and_one_alone_cannot() {
    let installation = serving(&[]);
    let (ann, bob) = (installation.cli(), installation.cli_as("bob"));
    let created = ann.json(&LOOKOUT);
    let id = created["id"].as_str().unwrap();
    ann.run(&["lookout", "approve", id]).fails(7, &["R22"]);
    bob.json(&["lookout", "approve", id]);
    // A supervisor who gives a reason takes a lookout off primary at once. An administrator's request needs approval.
    let version = ann.json(&["lookout", "off-primary", id, "--reason", "found"])["version"].to_string();
    let approve_edit = ["lookout", "approve-edit", id, "--expected-version", &version];
    ann.run(&approve_edit).fails(7, &["R22"]);
    bob.json(&approve_edit);
    bob.run(&["crossing", "flagged"]).ok();
    bob.run(&["audit", "findings"]).ok();

    let file = installation.dir().join("admins/bob/signing.key");
    std::fs::remove_file(&file).unwrap();
    let made = bob.json(&["signing-key", file.to_str().unwrap()]);
    let register = ["user", "signing-key", "bob", "--key", made["key"].as_str().unwrap()];
    for _ in 0..2 {
        ann.run(&register).fails(7, &["second-person"]);
    }
    bob.json(&register);
    bob.json(&["user", "certify", "ann"]);

    ann.json(&["user", "suspend", "bob", "--cause", "sco"]);
    let login = ["login", "--acknowledge", &to_hex(&banner_digest())];
    bob.run(&login).fails(7, &["R23"]);
    ann.json(&["user", "reinstate", "bob"]);
    bob.run(&login).ok();
    bob.json(&["user", "show", "ann"]);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn without_the_profile_an_administrator_is_not_a_supervisor_or_auditor() {
    let installation = serving(&["--no-small-team"]);
    let (ann, bob) = (installation.cli(), installation.cli_as("bob"));
    let created = ann.json(&LOOKOUT);
    bob.run(&["lookout", "approve", created["id"].as_str().unwrap()]).fails(7, &["R22"]);
    bob.run(&["crossing", "flagged"]).fails(7, &[]);
    ann.run(&["audit", "findings"]).fails(7, &["R09"]);
}
