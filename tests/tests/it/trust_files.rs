//! `trust check` and `document verify`, which need no cluster, context or sign-in.

use emrtd::specimen::{Authority, Forgery, ZONE};
use portcullis_tests::{Cli, workspace_root};
use serde_json::{Value, json};

fn summary(report: &Value) -> Value {
    json!([report["result"], report["signature_valid"], report["hashes_valid"], report["zone"]])
}

#[test]
fn files_are_checked_and_a_chip_is_verified_without_a_cluster() {
    let (dir, cli, authority) = (tempfile::tempdir().unwrap(), Cli::new(), Authority::new("UT", 1));
    let write = |name: &str, content: &[u8]| {
        std::fs::write(dir.path().join(name), content).unwrap();
        dir.path().join(name).to_string_lossy().into_owned()
    };
    let trust = dir.path().join("trust").to_string_lossy().into_owned();
    std::fs::create_dir(&trust).unwrap();
    let list = write("trust/list.ml", &authority.master_list(&[authority.csca(), Authority::new("SE", 2).csca()]));
    write("trust/list.crl", &authority.crl());
    write("trust/seals.cer", &authority.seal_signer());
    let junk = write("junk", b"no certificate");

    let counts = |report: Value| json!([report["certificates"], report["unreadable"], report["revocation_lists"]]);
    assert_eq!(counts(cli.json(&["trust", "check", &list])), json!([2, 0, 0]));
    assert_eq!(counts(cli.json(&["trust", "check", &trust])), json!([3, 0, 1]));
    assert_eq!(counts(cli.run(&["trust", "check", &junk]).fails(6, &["junk"]).json()), json!([0, 1, 0]));

    let (chip, forged) = (authority.passport(ZONE, b"face"), authority.forged(ZONE, b"face", Forgery::ChangedPhoto));
    let (sod, dg1, dg2) = (write("sod", &chip.sod), write("dg1", &chip.dg1), write("dg2", &chip.dg2));
    let verify = |more: &[&str]| cli.run(&[&["document", "verify", "--trust", trust.as_str()], more].concat());
    let valid = verify(&["--sod", &sod, "--dg", &dg1, &dg2, "--mrz", ZONE]).ok().json();
    assert_eq!(summary(&valid), json!(["valid", true, true, "matches"]));
    assert!(valid["reasons"].is_array() && valid["limitation"].to_string().contains("cloned"), "{valid}");
    assert_eq!(verify(&["--sod", &sod, "--dg", &dg2, "--dg", &dg1, "--mrz", ZONE]).ok().json(), valid);

    let other = ZONE.replace("ERIKSSON", "ERIKSSEN");
    let differs = verify(&["--sod", &sod, "--dg", &dg1, "--mrz", &other]).fails(6, &["printed zone differs"]).json();
    assert_eq!(summary(&differs), json!(["valid", true, true, "differs"]));
    let files = [write("forged-sod", &forged.sod), write("forged-dg2", &forged.dg2)];
    let invalid = verify(&["--sod", &files[0], "--dg", &dg1, &files[1]]).fails(6, &["invalid"]).json();
    assert_eq!(summary(&invalid), json!(["invalid", true, false, "not-compared"]));
    let late = verify(&["--sod", &sod, "--dg", &dg1, "--at", "2095-01-01"]).fails(6, &[]).json();
    assert_ne!(late["result"], "valid");
    verify(&["--sod", &sod, "--dg", &dg1, "--mrz", "no zone"]).fails(2, &["--mrz"]);
    assert_eq!(
        verify(&["--sod", &sod, "--dg", &dg1, &dg2, "--mrz", &write("zone", ZONE.as_bytes())]).ok().json(),
        valid
    );
    verify(&["--sod", &sod, "--dg", &dg1, "--mrz", &junk]).fails(2, &["--mrz: is not a complete zone"]);
    verify(&["--sod", &junk, "--dg", &dg1]).fails(2, &["--sod"]);
    verify(&["--sod", &write("large", &vec![0; 1 << 20]), "--dg", &dg1]).fails(2, &["larger than the limit"]);

    let zone = "I<UTOERIKSSON<<ANNA<MARIA<<<<<<<<<<<\nD231458907UTO7408122F1204159<<<<<<<6";
    let sealed = verify(&["--seal", &write("seal", &authority.emergency_seal(zone))]).ok().json();
    assert_eq!(json!([sealed["result"], sealed["seals"][0]["kind"]]), json!(["valid", "emergency-document"]));
}

#[test]
#[ignore = "needs ../shared/data/emrtd"]
fn the_commands_verify_public_samples() {
    let made = workspace_root().join("../shared/data/emrtd/made");
    let (cli, path) = (Cli::new(), |name: &str| made.join(name).to_string_lossy().into_owned());
    assert_eq!(cli.json(&["trust", "check", &path("masterlist.ml")])["certificates"], 7);
    for (name, result, code) in [
        ("rsa", "valid", 0),
        ("rsa-pss", "valid", 0),
        ("p256", "valid", 0),
        ("brainpool256", "valid", 0),
        ("brainpool384", "valid", 0),
        ("sha1", "valid", 0),
        ("key-id", "valid", 0),
        ("linked", "valid", 0),
        ("zone-differs", "valid", 6),
        ("dg1-changed", "invalid", 6),
        ("dg2-changed", "invalid", 6),
        ("bad-signature", "invalid", 6),
        ("revoked", "invalid", 6),
        ("other-state", "invalid", 6),
        ("signer-expired", "invalid", 6),
        ("unknown-csca", "undetermined", 6),
        ("no-signer", "undetermined", 6),
    ] {
        let [sod, dg1, dg2, zone] =
            ["sod.bin", "dg1.bin", "dg2.bin", "mrz.txt"].map(|it| path(&format!("{name}/{it}")));
        let (zone, trust) = (std::fs::read_to_string(zone).unwrap(), path("trust"));
        let chip = ["document", "verify", "--sod", &sod, "--dg", &dg1, &dg2];
        let ran =
            cli.run(&[&chip[..], &["--mrz", zone.as_str(), "--trust", trust.as_str(), "--at", "2027-01-01"]].concat());
        assert_eq!(ran.fails(code, &[]).json()["result"], result, "{name}");
    }
}
