//! Chips from the specimen maker.

use super::*;

#[test]
fn a_genuine_chip_of_each_size_is_valid() {
    for zone in [ZONE, TD1, TD2] {
        let chip = utopia().passport(zone, FACE);
        let typed = format!(" {}\r\n", zone.to_lowercase().replace('\n', " \r\n"));
        let report = verify(&utopia().store(), &chip.sod, &[&chip.dg2, &chip.dg1], Some(&typed), NOW).unwrap();
        assert_eq!((line(report.result, &report.reasons).as_str(), report.zone), ("valid", ZoneMatch::Matches));
        assert!(report.signature_valid && report.hashes_valid && report.signer.starts_with("C=UT, "));
        assert_eq!((report.chip_zone.as_deref(), report.verified_groups), (Some(zone), vec![1, 2]));
        assert_eq!(chip, utopia().passport(zone, FACE));
    }
}

#[test]
fn the_zone_of_dg1_is_read_and_no_other_group_has_one() {
    let chip = utopia().passport(ZONE, FACE);
    assert_eq!((zone_in(&chip.dg1).as_deref(), zone_in(&chip.dg2)), (Some(ZONE), None));
    assert!((0..chip.dg1.len()).all(|end| zone_in(&chip.dg1[..end]).is_none()));
}

#[test]
fn each_forgery_is_caught() {
    for (forgery, expected) in [
        (Forgery::ChangedZone, "invalid hash-mismatch"),
        (Forgery::ChangedPhoto, "invalid hash-mismatch"),
        (Forgery::BadSignature, "invalid bad-signature"),
        (Forgery::UnknownCsca, "undetermined unknown-csca"),
        (Forgery::Revoked, "invalid signer-revoked"),
    ] {
        assert_eq!(judged(&utopia().store(), &utopia().forged(ZONE, FACE, forgery)), expected, "{forgery}");
    }
}

#[test]
fn a_changed_group_is_named_by_what_it_holds() {
    for (forgery, expected) in [
        (Forgery::ChangedZone, "The chip's copy of the printed data (DG1) is not what the issuer signed."),
        (Forgery::ChangedPhoto, "The chip's photograph (DG2) is not what the issuer signed."),
    ] {
        let chip = utopia().forged(ZONE, FACE, forgery);
        let report = verify(&utopia().store(), &chip.sod, &chip.data_groups(), None, NOW).unwrap();
        assert_eq!(report.reasons[0].text, expected);
    }
}

#[test]
fn an_invalid_chip_stays_invalid_when_another_check_is_undetermined() {
    let authority = utopia();
    let changed = authority.forged(ZONE, FACE, Forgery::ChangedPhoto);
    assert_eq!(judged(&TrustStore::default(), &changed), "invalid hash-mismatch unknown-csca");
    // Also corrupt the signer's key id in the SignerInfo, which is its last occurrence. No signature covers it there.
    let (mut chip, key_id) = (authority.forged(ZONE, FACE, Forgery::BadSignature), item(&authority.signer()).key_id);
    let at = chip.sod.windows(key_id.len()).rposition(|window| window == key_id).unwrap();
    chip.sod[at] ^= 1;
    assert_eq!(judged(&authority.store(), &chip), "invalid bad-signature no-signer");
}

#[test]
fn a_forged_certificate_is_invalid_also_after_the_genuine_one_was_seen() {
    let (store, chip) = (utopia().store(), utopia().passport(ZONE, FACE));
    assert_eq!(judged(&store, &chip), "valid");
    let sod = flipped(&chip.sod, find(&chip.sod, b"document signer"), 1);
    assert_eq!(judged(&store, &Chip { sod, ..chip }), "invalid bad-certificate");
}

#[test]
fn data_groups_are_listed_once_and_dg1_is_needed() {
    let (store, Chip { sod, dg1, dg2 }) = (utopia().store(), utopia().passport(ZONE, FACE));
    let cases: [(&[&[u8]], _, _); 6] = [
        (&[], "undetermined no-dg1 no-dg2", false),
        (&[&dg2], "undetermined no-dg1", true),
        (&[&dg1], "valid no-dg2", true),
        (&[&dg1, &dg2, &dg2], "invalid group-repeated", false),
        (&[&dg1, &dg2, &[0x6b, 0]], "invalid group-unlisted", false),
        (&[&dg1, &dg2, &[]], "undetermined malformed", false),
    ];
    for (groups, expected, hashes_valid) in cases {
        let report = verify(&store, &sod, groups, None, NOW).unwrap();
        assert_eq!((line(report.result, &report.reasons).as_str(), report.hashes_valid), (expected, hashes_valid));
    }
    assert_eq!(judged(&store, &utopia().passport("P<UTO", FACE)), "invalid group-unreadable");
}

#[test]
fn the_fields_that_differ_are_named() {
    let store = utopia().store();
    let compare =
        |chip: &Chip, printed: &str| verify(&store, &chip.sod, &chip.data_groups(), Some(printed), NOW).unwrap();
    for zone in [ZONE, TD1, TD2] {
        let chip = utopia().passport(zone, FACE);
        for (from, to, fields) in [
            ("ANNA", "ANNÄ", &["name"][..]),
            ("7408122F", "7508129M", &["birth-date", "sex"]),
            ("340415", "350415", &["expiry-date"]),
            ("UTO", "D<<", &["issuing-state", "nationality"]),
            ("3404159", "3404158", &["check-digits"]),
        ] {
            let report = compare(&chip, &zone.replace(from, to));
            assert_eq!(
                (report.result, report.zone, &report.differing_fields[..]),
                (Outcome::Valid, ZoneMatch::Differs, fields)
            );
        }
        assert_eq!(compare(&chip, "L898902C3").zone, ZoneMatch::NotCompared);
    }
    assert_eq!(compare(&utopia().passport(TD1, FACE), TD2).differing_fields, ["format"]);
}

#[test]
fn a_state_signs_only_its_own_documents() {
    for (state, code, expected) in [
        ("DE", "D<<", "valid"),
        ("CN", "HKG", "valid"),
        ("DE", "UTO", "invalid wrong-state"),
        ("DE", "QQQ", "undetermined unknown-state"),
    ] {
        let authority = Authority::new(state, 1);
        assert_eq!(judged(&authority.store(), &authority.passport(&ZONE.replacen("UTO", code, 1), FACE)), expected);
    }
}

#[test]
fn malformed_and_oversized_input_is_refused() {
    let (store, chip) = (utopia().store(), utopia().passport(ZONE, FACE));
    let code = |sod: &[u8], groups: &[Vec<u8>]| verify(&store, sod, groups, None, NOW).unwrap_err().code();
    assert_eq!(code(&vec![0x77; MAX_SOD_BYTES + 1], &[]), "too-large");
    assert_eq!(code(&chip.sod, &[vec![0x75; MAX_DATA_GROUP_BYTES + 1]]), "too-large");
    assert_eq!(code(&chip.sod, &vec![Vec::new(); MAX_DATA_GROUPS + 1]), "too-large");
    assert_eq!(code(&[&chip.sod[..], b"more"].concat(), &[]), "malformed");
    for end in 0..chip.sod.len() {
        assert_eq!(code(&chip.sod[..end], &[]), "malformed");
    }
    assert_eq!(judged(&store, &Chip { sod: [&chip.sod[..], &[0; 9]].concat(), ..chip }), "valid");
}

#[test]
fn padding_after_a_data_group_is_ignored_and_hides_no_change() {
    let padded = |chip: Chip, tail: &[u8]| {
        let (dg1, dg2) = ([&chip.dg1, tail].concat(), [&chip.dg2, tail].concat());
        judged(&utopia().store(), &Chip { dg1, dg2, ..chip })
    };
    for tail in [[0; 40], [0xff; 40]] {
        assert_eq!(padded(utopia().passport(ZONE, FACE), &tail), "valid");
        for forgery in [Forgery::ChangedZone, Forgery::ChangedPhoto] {
            assert_eq!(padded(utopia().forged(ZONE, FACE, forgery), &tail), "invalid hash-mismatch");
        }
    }
    assert_eq!(padded(utopia().passport(ZONE, FACE), &[0, 1, 0]), "invalid hash-mismatch hash-mismatch");
}
