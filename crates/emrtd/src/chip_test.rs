//! Chips that only a real signer or CSCA could make, and that must still not pass.

use super::*;
use crate::ber::{NULL, SET};
use crate::specimen::der::{extension, id, name, number, sequence, tagged};
use crate::specimen::pki::{Party, Signing, Terms};
use crate::specimen::{Authority, NOT_AFTER, NOT_BEFORE, REVOKED_SERIAL, ZONE, files};
use crate::{Item, Standing, read_trust_file};

/// 2027-01-01.
const NOW: i64 = 1_798_761_600;
const UNKNOWN: &[u8] = &[0x2a, 0x03];

fn utopia() -> Authority {
    Authority::new("UT", 1)
}

fn store(anchors: &[Vec<u8>], others: &[Vec<u8>]) -> TrustStore {
    let items = |all: &[Vec<u8>]| all.iter().map(|der| Item::from_der(der).unwrap()).collect();
    TrustStore::new(items(anchors), items(others))
}

/// Verifies a chip that `signer` signed. Returns the result and its reason codes as one line.
fn signed(store: &TrustStore, signer: &Party, certificates: &[Vec<u8>], content_type: &[u8], zone: &str) -> String {
    let groups = [files::dg1(zone), files::dg2(b"face")];
    let sod = signer.signed_data(content_type, &files::security_object(&groups[0], &groups[1]), certificates);
    let report = verify(store, &sod, &groups, None, NOW).unwrap();
    report.reasons.iter().fold(report.result.to_string(), |line, reason| line + " " + reason.code)
}

fn under(store: &TrustStore, issuer: &Party, terms: Terms, zone: &str) -> String {
    let signer = utopia().document_signer(7);
    signed(store, &signer, &[issuer.certify(&signer, &terms)], oid::SECURITY_OBJECT, zone)
}

#[test]
fn the_signers_certificate_must_allow_the_use() {
    for (terms, expected) in [
        (Terms::signer(7), "valid"),
        (Terms::csca(7), "invalid key-usage"),
        (Terms::signer(7).with(Terms::csca(7).extensions.remove(0)), "invalid key-usage"),
        (Terms::signer(7).for_purpose(oid::MASTER_LIST_SIGNER), "invalid key-usage"),
        (Terms::signer(7).for_purpose(oid::SEAL_SIGNER), "invalid key-usage"),
        (Terms::signer(7).for_purpose(UNKNOWN), "undetermined unsupported"),
        (Terms::signer(7).with(extension(UNKNOWN, true, &tagged(NULL, &[]))), "undetermined unsupported"),
        (Terms::signer(7).with(extension(UNKNOWN, false, &tagged(NULL, &[]))), "valid"),
        (Terms { not_before: NOW + 1, ..Terms::signer(7) }, "invalid signer-not-yet-valid"),
        (Terms { not_before: NOW, not_after: NOW, ..Terms::signer(7) }, "valid"),
    ] {
        assert_eq!(under(&utopia().store(), &utopia().root(), terms, ZONE), expected);
    }
}

#[test]
fn an_expired_signer_is_invalid_unless_the_document_has_expired_too() {
    let check =
        |zone: &str| under(&utopia().store(), &utopia().root(), Terms { not_after: NOW - 1, ..Terms::signer(7) }, zone);
    assert_eq!(check(&ZONE.replace("340415", "270101")), "invalid signer-expired");
    assert_eq!(check(&ZONE.replace("340415", "<<<<<<")), "invalid signer-expired");
    assert_eq!(check(&ZONE.replace("340415", "261231")), "undetermined signer-expired");
}

#[test]
fn only_a_security_object_is_valid() {
    let (authority, signer) = (utopia(), utopia().document_signer(7));
    let certificates = [authority.root().certify(&signer, &Terms::signer(7))];
    let check = |content_type| signed(&authority.store(), &signer, &certificates, content_type, ZONE);
    assert_eq!(check(oid::SECURITY_OBJECT_EARLY), "valid");
    assert_eq!(check(oid::DATA), "valid content-type");
    assert_eq!(check(oid::MASTER_LIST), "invalid content-type");
}

#[test]
fn plain_data_is_not_valid_from_a_signer_with_another_role() {
    let (authority, signer) = (utopia(), utopia().document_signer(7));
    let other_purpose = extension(oid::EXTENDED_KEY_USAGE, false, &sequence(&[id(UNKNOWN)]));
    for (terms, expected) in [
        (Terms::signer(7).with(other_purpose), "undetermined content-type"),
        (Terms::signer(7).for_purpose(oid::SEAL_SIGNER), "invalid key-usage content-type"),
        (Terms::signer(REVOKED_SERIAL), "invalid signer-revoked content-type"),
    ] {
        let certificates = [authority.root().certify(&signer, &terms)];
        assert_eq!(signed(&authority.store(), &signer, &certificates, oid::DATA, ZONE), expected);
    }
}

/// Verifies a chip that signer 7 signs at `NOW`. The chip identifies its signer by `serial` and by a misspelt issuer
/// name, which lacks its last character.
fn misnamed(store: &TrustStore, serial: u64, certificates: &[Vec<u8>]) -> String {
    let groups = [files::dg1(ZONE), files::dg2(b"face")];
    let signing = Signing { signer_id: sequence(&[name("UT", "Specimen CSCA"), number(serial)]), at: Some(NOW) };
    let content = files::security_object(&groups[0], &groups[1]);
    let sod = utopia().document_signer(7).signed_data_with(signing, oid::SECURITY_OBJECT, &content, certificates);
    let report = verify(store, &sod, &groups, None, NOW).unwrap();
    report.reasons.iter().fold(report.result.to_string(), |line, reason| line + " " + reason.code)
}

#[test]
fn a_signer_whose_issuer_is_misspelt_is_found_and_judged() {
    let (authority, trusted) = (utopia(), utopia().store());
    let of = |key, serial| [authority.root().certify(&authority.document_signer(key), &Terms::signer(serial))];
    assert_eq!(misnamed(&trusted, 7, &of(7, 7)), "valid");
    assert_eq!(misnamed(&store(&[authority.csca(), authority.crl()], &of(7, 7)), 7, &[]), "valid");
    assert_eq!(misnamed(&trusted, REVOKED_SERIAL, &of(7, REVOKED_SERIAL)), "invalid signer-revoked");
    assert_eq!(misnamed(&trusted, 7, &of(8, 7)), "invalid bad-signature no-signer");
    assert_eq!(misnamed(&trusted, 8, &of(7, 7)), "undetermined no-signer");
    assert_eq!(misnamed(&TrustStore::default(), 7, &of(7, 7)), "undetermined unknown-csca");
}

#[test]
fn a_signer_outside_its_document_types_or_its_keys_period_gets_a_remark() {
    let codes = |all: &[&str]| tagged(SET, &Vec::from_iter(all.iter().flat_map(|it| tagged(0x13, it.as_bytes()))));
    let period = |tag, time: &str| sequence(&[tagged(tag, time.as_bytes())]);
    for (id, value, expected) in [
        (oid::DOCUMENT_TYPES, sequence(&[number(0), codes(&["ID", "P"])]), "valid"),
        (oid::DOCUMENT_TYPES, sequence(&[number(0), codes(&["ID"])]), "valid document-type"),
        (oid::DOCUMENT_TYPES, sequence(&[codes(&["P<"])]), "valid"),
        (oid::DOCUMENT_TYPES, sequence(&[codes(&["PD"])]), "valid document-type"),
        (oid::DOCUMENT_TYPES, tagged(NULL, &[]), "valid"),
        (oid::PRIVATE_KEY_PERIOD, period(0x81, "20270101000000Z"), "valid"),
        (oid::PRIVATE_KEY_PERIOD, period(0x81, "20261231235959Z"), "valid key-period"),
        (oid::PRIVATE_KEY_PERIOD, period(0x80, "20270101000001Z"), "valid key-period"),
    ] {
        let terms = Terms::signer(7).with(extension(id, false, &value));
        let certificate = utopia().root().certify(&utopia().document_signer(7), &terms);
        assert_eq!(misnamed(&utopia().store(), 7, &[certificate]), expected);
    }
}

#[test]
fn a_later_roots_crl_applies_to_an_earlier_root_but_does_not_replace_a_crl_that_it_still_issues() {
    const RENAMED: i64 = NOT_BEFORE + 1_000;
    let (old, new) = (utopia(), Authority::new("UT", 2));
    let anchors = [old.csca(), new.root().certify(&new.root(), &Terms { not_before: RENAMED, ..Terms::csca(1) })];
    let check =
        |crls: &[Vec<u8>], root: &Authority| under(&store(&anchors, crls), &root.root(), Terms::signer(7), ZONE);
    let later = |revoked: &[u64]| new.crl_with(RENAMED, NOT_AFTER, revoked);
    assert_eq!(check(&[later(&[])], &old), "valid");
    assert_eq!(check(&[later(&[7])], &old), "invalid signer-revoked");
    assert_eq!(check(&[later(&[7]), old.crl_with(NOW, NOT_AFTER, &[])], &old), "invalid signer-revoked");
    assert_eq!(check(&[later(&[]), old.crl_with(RENAMED - 1, NOW - 1, &[])], &old), "valid");
    assert_eq!(check(&[later(&[]), old.crl_with(RENAMED + 1, NOW - 1, &[])], &old), "undetermined stale-crl");
    assert_eq!(check(&[old.crl_with(NOW, NOT_AFTER, &[7])], &new), "undetermined no-crl");
}

#[test]
fn a_later_roots_crl_does_not_replace_that_of_an_authority_that_is_still_active() {
    const BEGAN: i64 = NOT_BEFORE + 1_000;
    let (one, other) = (utopia(), Authority::new("UT", 2));
    let root = |of: &Authority, not_before| of.root().certify(&of.root(), &Terms { not_before, ..Terms::csca(1) });
    let check = |anchors: &[Vec<u8>], not_before: i64, revoked: &[u64]| {
        let store = store(anchors, &[other.crl_with(BEGAN, NOT_AFTER, revoked)]);
        under(&store, &one.root(), Terms { not_before, ..Terms::signer(7) }, ZONE)
    };
    let roots = [one.csca(), root(&other, BEGAN), root(&one.successor(), BEGAN + 1)];
    assert_eq!(check(&roots[..2], BEGAN, &[]), "valid");
    assert_eq!(check(&roots[..2], BEGAN + 1, &[]), "undetermined no-crl");
    assert_eq!(check(&roots[..2], BEGAN + 1, &[7]), "invalid signer-revoked");
    assert_eq!(check(&roots, NOT_BEFORE, &[]), "undetermined no-crl");
    assert_eq!(check(&roots, NOT_BEFORE, &[7]), "invalid signer-revoked");
}

#[test]
fn among_several_cscas_a_crl_covers_only_the_names_that_it_gives() {
    let (one, other) = (Authority::new("CN", 1), Authority::new("CN", 2));
    let chip = one.passport(&ZONE.replacen("UTO", "CHN", 1), b"face");
    let earlier = [extension(oid::ISSUER_ALT_NAME, false, &sequence(&[tagged(0xa4, &one.root().name)]))];
    let listed = [crate::specimen::SIGNER_SERIAL];
    for (revoked, extensions, expected) in [
        (&[][..], &[][..], Outcome::Undetermined),
        (&listed, &[], Outcome::Undetermined),
        (&[], &earlier, Outcome::Valid),
        (&listed, &earlier, Outcome::Invalid),
    ] {
        let store = store(&[one.csca(), other.csca()], &[other.root().crl(NOT_BEFORE, NOT_AFTER, revoked, extensions)]);
        assert_eq!(verify(&store, &chip.sod, &chip.data_groups(), None, NOW).unwrap().result, expected);
    }
}

#[test]
fn a_signer_that_is_not_enclosed_is_found_in_the_store() {
    let (authority, signer) = (utopia(), utopia().document_signer(7));
    let check = |store: &TrustStore| signed(store, &signer, &[], oid::SECURITY_OBJECT, ZONE);
    assert_eq!(check(&authority.store()), "undetermined no-signer");
    let with =
        |issuer: Party| store(&[authority.csca()], &[authority.crl(), issuer.certify(&signer, &Terms::signer(7))]);
    assert_eq!(check(&with(authority.root())), "valid");
    assert_eq!(check(&with(authority.successor().root())), "undetermined no-signer");
}

#[test]
fn a_signer_cannot_issue_certificates_even_if_it_is_approved() {
    let (authority, parent) = (utopia(), utopia().document_signer(8));
    let certificate = authority.root().certify(&parent, &Terms::signer(8));
    let store = store(&[authority.csca(), certificate], &[authority.crl()]);
    assert_eq!(under(&store, &parent, Terms::signer(7), ZONE), "undetermined unknown-csca");
}

#[test]
fn a_state_cannot_pose_as_another() {
    let (home, rogue) = (utopia(), Authority::new("FR", 2));
    let both = store(&[home.csca(), rogue.csca()], &[home.crl(), rogue.crl()]);
    assert_eq!(under(&both, &rogue.root(), Terms::signer(7), ZONE), "invalid wrong-state wrong-state");
    let mut posing = rogue.root();
    posing.name = home.root().name;
    assert_eq!(under(&both, &posing, Terms::signer(7), ZONE), "undetermined unknown-csca");
    let link = Item::from_der(&posing.certify(&home.successor().root(), &Terms::csca(9))).unwrap();
    assert_eq!(both.standing(&link, NOW), Standing::UnknownIssuer);
}

#[test]
fn a_link_lasts_no_longer_than_its_anchor() {
    let (old, new) = (utopia(), utopia().successor());
    let ended = old.root().certify(&old.root(), &Terms { not_after: NOW - 1, ..Terms::csca(1) });
    let others = [old.link(&new), new.crl()];
    let check = |anchors: &[Vec<u8>]| under(&store(anchors, &others), &new.root(), Terms::signer(7), ZONE);
    assert_eq!(check(std::slice::from_ref(&ended)), "undetermined csca-expired no-crl");
    assert_eq!(check(&[ended.clone(), old.csca()]), "valid");
    assert_eq!(check(&[ended, new.csca()]), "valid");
}

#[test]
fn a_link_that_denies_being_a_ca_counts_unless_it_also_signs_documents() {
    let (old, new) = (utopia(), utopia().successor());
    for (usage, expected) in [(0x06, "valid"), (0x86, "undetermined unknown-csca")] {
        let extensions = vec![
            extension(oid::KEY_USAGE, true, &tagged(crate::ber::BIT_STRING, &[1, usage])),
            extension(oid::BASIC_CONSTRAINTS, true, &sequence(&[])),
        ];
        let link = old.root().certify(&new.root(), &Terms { extensions, ..Terms::csca(9) });
        assert_eq!(under(&store(&[old.csca()], &[link, old.crl()]), &new.root(), Terms::signer(7), ZONE), expected);
    }
}

#[test]
fn a_delta_or_partial_crl_is_not_a_current_one() {
    let authority = utopia();
    let only_authorities = sequence(&[tagged(0x82, &[0xff])]);
    for limit in [extension(oid::DELTA_CRL, true, &number(1)), extension(oid::ISSUING_POINT, true, &only_authorities)] {
        let crl = authority.root().crl(NOT_BEFORE, NOT_AFTER, &[], &[limit]);
        let store = store(&[authority.csca()], std::slice::from_ref(&crl));
        assert_eq!(store.standing(&Item::from_der(&crl).unwrap(), NOW), Standing::Unsupported);
        assert_eq!(under(&store, &authority.root(), Terms::signer(7), ZONE), "undetermined no-crl");
    }
}

#[test]
fn a_document_signer_cannot_sign_a_master_list() {
    let (authority, signer) = (utopia(), utopia().document_signer(7));
    let content = sequence(&[number(0), tagged(SET, &authority.csca())]);
    let list = signer.signed_data(oid::MASTER_LIST, &content, &[authority.root().certify(&signer, &Terms::signer(7))]);
    let list = read_trust_file(&list).unwrap().master_lists.remove(0);
    assert!(list.signature_valid && !list.signer_chains && list.problem.is_some());
}
