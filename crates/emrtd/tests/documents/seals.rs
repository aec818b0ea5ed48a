//! Seals from the specimen maker.

use emrtd::specimen::{NOT_AFTER, NOT_BEFORE, SEAL_SIGNER_SERIAL};

use super::*;

fn seal_result(store: &TrustStore, seal: &[u8]) -> String {
    let report = verify_seal(store, seal, NOW).unwrap();
    line(report.result, &report.reasons)
}

#[test]
fn a_visa_of_either_size_gives_its_terms_and_holder() {
    for zone in [VISA.to_owned(), VISA.replace('\n', "<<<<<<<<\n") + "<<<<<<<<"] {
        let report = verify_seal(&utopia().store(), &utopia().visa_seal(&zone, "L898902C3", 2, 90), NOW).unwrap();
        assert_eq!((line(report.result, &report.reasons).as_str(), report.kind), ("valid", SealKind::Visa));
        assert_eq!((report.entries, report.stay.as_ref().map(|it| it.days)), (Some(2), Some(90)));
        assert_eq!((report.issued.as_str(), report.zone.as_deref()), ("2020-01-01", Some(zone.trim_end_matches('<'))));
        assert_eq!([ZONE, &zone].map(|it| report.compare_holder(it)), [ZoneMatch::Matches; 2]);
        for (from, to) in [("L898902C3", "L898902C4"), ("MARIA<", "MARIAN"), ("740812", "740813"), ("6UTO", "6FRA")] {
            assert_eq!(report.compare_holder(&ZONE.replace(from, to)), ZoneMatch::Differs, "{to}");
        }
        assert_eq!(report.compare_holder("no zone"), ZoneMatch::NotCompared);
    }
}

#[test]
fn a_name_that_fills_the_visa_may_be_longer_in_the_passport() {
    let visa = VISA.replace("MARIA<<<<<<<<<<<", "MARIA<KATHARINA<");
    let report = verify_seal(&utopia().store(), &utopia().visa_seal(&visa, "L898902C3", 0, 0), NOW).unwrap();
    assert_eq!(report.compare_holder(&ZONE.replace("MARIA<<<<<<<<<<<<<<", "MARIA<KATHARINA<EVA")), ZoneMatch::Matches);
}

#[test]
fn a_seal_needs_a_trusted_unrevoked_signer_of_its_state() {
    let authority = utopia();
    let (seal, anchors) = (authority.emergency_seal(TD2), [authority.csca()]);
    let (signer, impostor) = (authority.seal_signer(), authority.successor().seal_signer());
    let revocation = authority.crl_with(NOT_BEFORE, NOT_AFTER, &[SEAL_SIGNER_SERIAL]);
    assert_eq!(verify_seal(&authority.store(), &seal, NOW).unwrap().compare_holder(TD2), ZoneMatch::Matches);
    assert_eq!(seal_result(&store_of(&anchors, &[authority.crl()]), &seal), "undetermined no-signer");
    assert_eq!(seal_result(&store_of(&[], std::slice::from_ref(&signer)), &seal), "undetermined unknown-csca");
    assert_eq!(seal_result(&store_of(std::slice::from_ref(&signer), &[]), &seal), "valid approved-signer");
    assert_eq!(seal_result(&store_of(&anchors, &[signer.clone(), revocation]), &seal), "invalid signer-revoked");
    let both = store_of(&anchors, &[signer, impostor, authority.crl()]);
    assert_eq!(seal_result(&both, &seal), "valid");
    assert_eq!(seal_result(&both, &authority.successor().emergency_seal(TD2)), "invalid bad-signature");
    assert_eq!(
        seal_result(&both, &authority.visa_seal(&VISA.replacen("UTO", "FRA", 1), "X", 1, 1)),
        "invalid wrong-state"
    );
}

#[test]
fn a_damaged_seal_is_refused() {
    let (store, seal) = (utopia().store(), utopia().emergency_seal(TD2));
    let code = |bytes: &[u8]| verify_seal(&store, bytes, NOW).unwrap_err().code();
    (0..seal.len()).for_each(|end| assert_eq!(code(&seal[..end]), "malformed"));
    assert_eq!(code(&[&seal[..], &[2, 0]].concat()), "malformed");
    assert_eq!(code(&vec![0xdc; MAX_SEAL_BYTES + 1]), "too-large");
}

/// `emrtd::specimen` cannot produce the German profiles or the version 3 header, so the test edits a signed seal.
#[test]
fn german_profiles_and_the_version_3_header_are_read() {
    let (store, seal) = (utopia().store(), utopia().emergency_seal(TD2));
    let (header, features) = (&seal[..18], &seal[20..]);
    let report_of = |parts: &[&[u8]]| verify_seal(&store, &parts.concat(), NOW).unwrap();
    // "UTO" in C40.
    let uto: &[u8] = &[0xd9, 0xc5];
    let permit = report_of(&[header, &[0xfb, 0x06], &[3, 2], uto, features]);
    let attestation = report_of(&[header, &[0xfd, 0x02], features]);
    let version_3 = report_of(&[&[0xdc, 2], uto, uto, uto, uto, &seal[12..]]);
    assert_eq!((permit.kind, permit.passport_number.as_deref()), (SealKind::Other, Some("UTO")));
    assert_eq!((attestation.kind, attestation.passport_number.as_deref()), (SealKind::Other, None));
    assert_eq!((version_3.kind, version_3.signer.as_str()), (SealKind::EmergencyDocument, "UTOU TOUTO"));
    for report in [permit, attestation, version_3] {
        assert!(!report.signature_valid);
        assert_eq!(report.holder.unwrap().name, "ERIKSSON<<ANNA<MARIA");
    }
}

#[test]
fn a_seal_is_verified_however_a_scanner_delivers_it() {
    let (store, genuine) = (utopia().store(), utopia().visa_seal(VISA, "L898902C3", 1, 90));
    let forged = flipped(&genuine, genuine.len() - 1, 1);
    for (seal, expected) in [(genuine, "valid"), (forged, "invalid bad-signature")] {
        let text = String::from_iter(seal.iter().copied().map(char::from));
        for (before, after) in [("", ""), ("", "\r\n"), ("]d1", ""), ("\x02]Q1", "\x03"), ("\u{feff}", "\n")] {
            for body in [&seal[..], text.as_bytes()] {
                assert_eq!(seal_result(&store, &[before.as_bytes(), body, after.as_bytes()].concat()), expected);
            }
        }
        let two = [&seal[..], b"\r\n", &seal].concat();
        assert_eq!(verify_seal(&store, &two, NOW).unwrap_err().code(), "malformed");
    }
}

#[test]
fn vds_nc_is_named_as_unsupported() {
    let seal = br#"{"data":{"hdr":{"t":"icao.vacc","v":1,"is":"UTO"},"msg":{}},"sig":{"alg":"ES256"}}"#;
    let report = verify_seal(&utopia().store(), seal, NOW).unwrap();
    assert_eq!(line(report.result, &report.reasons), "undetermined unsupported");
    assert!(report.reasons[0].text.contains("VDS-NC") && report.holder.is_none());
}

#[test]
fn a_shortened_name_matches_only_with_the_same_passport() {
    let visa = VISA.replace("ANNA<MARIA", "A<M<<<<<<<");
    let report = verify_seal(&utopia().store(), &utopia().visa_seal(&visa, "L898902C3", 0, 0), NOW).unwrap();
    assert_eq!(report.compare_holder(ZONE), ZoneMatch::Matches);
    for (from, to) in [("L898902C3", "L898902C4"), ("ANNA", "EMMA"), ("740812", "740813")] {
        assert_eq!(report.compare_holder(&ZONE.replace(from, to)), ZoneMatch::Differs, "{to}");
    }
}
