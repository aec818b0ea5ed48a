//! Specimens that other programs made, and real CSCA certificates. They are not part of the repository.

use super::*;

#[test]
#[ignore = "needs ../shared/data/emrtd"]
fn public_sample_passports_give_their_expected_results() {
    let dir = shared("made");
    let store = load(entries(&dir.join("trust")));
    for (name, expected, signature_valid, hashes_valid) in [
        ("rsa", "valid", true, true),
        ("rsa-pss", "valid", true, true),
        ("p256", "valid", true, true),
        ("brainpool256", "valid", true, true),
        ("brainpool384", "valid", true, true),
        ("sha1", "valid weak-hash", true, true),
        ("key-id", "valid", true, true),
        ("linked", "valid", true, true),
        ("dg1-changed", "invalid hash-mismatch", true, false),
        ("dg2-changed", "invalid hash-mismatch", true, false),
        ("bad-signature", "invalid bad-signature", false, true),
        ("revoked", "invalid signer-revoked", true, true),
        ("other-state", "invalid wrong-state", true, true),
        ("zone-differs", "valid zone-differs", true, true),
        ("signer-expired", "invalid signer-expired", true, true),
        ("unknown-csca", "undetermined unknown-csca", true, true),
        ("no-signer", "undetermined no-signer", false, true),
    ] {
        let (chip, printed) =
            (chip_in(&dir.join(name)), std::fs::read_to_string(dir.join(name).join("mrz.txt")).unwrap());
        let report = verify(&store, &chip.sod, &chip.data_groups(), Some(&printed), NOW).unwrap();
        assert_eq!(line(report.result, &report.reasons), expected, "{name}");
        assert_eq!((report.signature_valid, report.hashes_valid), (signature_valid, hashes_valid), "{name}");
        assert_eq!(report.zone == ZoneMatch::Matches, name != "zone-differs", "{name}");
    }
}

#[test]
#[ignore = "needs ../shared/data/emrtd"]
fn public_sample_master_list_and_stale_crl() {
    let dir = shared("made");
    let file = read_trust_file(&read(dir.join("masterlist.ml"))).unwrap();
    assert_eq!((file.certificates(), file.unreadable.len(), &file.master_lists[0].problem), (7, 0, &None));
    let chip = chip_in(&dir.join("rsa"));
    let with = |crls: &[&str]| judged(&load(crls.iter().chain(&["masterlist.ml"]).map(|it| dir.join(it))), &chip);
    assert_eq!(with(&["trust/rsa.crl", "stale-rsa.crl"]), "valid");
    assert_eq!(with(&["stale-rsa.crl", "trust/pss.crl"]), "undetermined stale-crl");
    assert_eq!(with(&[]), "undetermined no-crl");
}

#[test]
#[ignore = "needs ../shared/data/emrtd"]
fn public_sample_cscas_verify() {
    let dir = shared("real-csca");
    let paths = entries(&dir).into_iter().filter(|path| path.extension().is_some_and(|it| it == "cer"));
    let items = paths.flat_map(|path| read_trust_file(&read(path)).unwrap().items);
    let (roots, links): (Vec<_>, Vec<_>) = items.partition(Item::is_self_signed);
    assert_eq!((roots.len(), links.len(), links[0].kind), (17, 1, ItemKind::Link));
    assert!(roots.iter().all(|root| root.kind == ItemKind::Root));
    assert_eq!(TrustStore::new(roots, Vec::new()).standing(&links[0], links[0].not_before), Standing::Verified);
}

#[test]
#[ignore = "needs ../shared/data/emrtd"]
fn public_sample_signers_verify() {
    let dir = shared("mock-pki");
    let folders: Vec<_> = entries(&dir).into_iter().filter(|path| path.is_dir()).collect();
    assert_eq!(folders.len(), 8);
    for folder in folders {
        let signer = read_trust_file(&read(folder.join("mock_dsc.pem"))).unwrap().items.remove(0);
        assert_eq!(load([folder.join("mock_csca.pem")]).standing(&signer, NOW), Standing::Verified, "{folder:?}");
    }
}

#[test]
#[ignore = "needs ../shared/data/emrtd"]
fn public_sample_seals_give_their_expected_results() {
    let dir = shared("seals");
    let store = load(["sealgen_DETS32.crt", "sealgen_UTTS5B.crt"].map(|name| dir.join(name)));
    let check = |name: &str, expected: &str, holder: &str, passport: Option<&str>| {
        let report = verify_seal(&store, &read(dir.join(name)), NOW).unwrap();
        assert_eq!(line(report.result, &report.reasons), expected, "{name}");
        assert_eq!(report.signature_valid, name != "arrival-attestation.bin");
        assert_eq!(
            (report.holder.as_ref().unwrap().name.as_str(), report.passport_number.as_deref()),
            (holder, passport)
        );
        report
    };
    let valid = "valid states-differ approved-signer";
    check("emergency-document.bin", valid, "SUPAMANN<<MARY", None);
    check("residence-permit.bin", valid, "RESIDORCE<<ROLAND", Some("UFO001979"));
    let arrival = check("arrival-attestation.bin", "undetermined no-signer", "MANNSENS<<MANNY", None);
    assert_eq!(arrival.signer, "DETS 0004F");
    let expired = "undetermined signer-expired unknown-csca states-differ";
    let visa = check("visa.bin", expired, "DENT<<ARTHUR<PHILIP", Some("47110815P"));
    assert_eq!((visa.kind, visa.signed.as_str(), visa.stay.unwrap().days), (SealKind::Visa, "2023-08-19", 160));
}
