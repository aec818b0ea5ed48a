//! What follows from anchors, links and CRLs.

use emrtd::specimen::{NOT_AFTER, NOT_BEFORE, SIGNER_SERIAL};

use super::*;

#[test]
fn only_an_approved_root_gives_trust() {
    let authority = utopia();
    let store = store_of(&[], &[authority.csca(), authority.crl()]);
    assert_eq!(judged(&store, &authority.passport(ZONE, FACE)), "undetermined unknown-csca");
    assert_eq!(store.standing(&item(&authority.csca()), NOW), Standing::NotApproved);
    assert_eq!(store.standing(&item(&authority.crl()), NOW), Standing::UnknownIssuer);
    assert_eq!(store.revocation_status(NOW), []);
}

#[test]
fn links_pass_trust_on_and_a_newer_key_signs_the_crl() {
    let (first, second, third) = (utopia(), utopia().successor(), utopia().successor().successor());
    let store =
        store_of(&[first.csca()], &[second.link(&third), third.link(&second), first.link(&second), third.crl()]);
    for authority in [&first, &second, &third] {
        assert_eq!(judged(&store, &authority.passport(ZONE, FACE)), "valid");
        assert_eq!(judged(&store, &authority.forged(ZONE, FACE, Forgery::Revoked)), "invalid signer-revoked");
    }
    assert_eq!(store.standing(&item(&third.csca()), NOW), Standing::Verified);
}

#[test]
fn a_link_never_crosses_states() {
    let (home, foreign) = (utopia(), Authority::new("FR", 1));
    let link = foreign.link(&home);
    let store = store_of(&[foreign.csca()], &[link.clone(), home.crl(), foreign.crl()]);
    assert_eq!(judged(&store, &home.passport(ZONE, FACE)), "undetermined unknown-csca");
    assert_eq!(store.standing(&item(&link), NOW), Standing::OtherState);
}

#[test]
fn a_revoked_link_takes_its_successors_with_it() {
    let (first, second, third) = (utopia(), utopia().successor(), utopia().successor().successor());
    let link = first.link(&second);
    let revocation = first.crl_with(NOT_BEFORE, NOT_AFTER, &[u64::from_str_radix(&item(&link).serial, 16).unwrap()]);
    let store = store_of(&[first.csca()], &[link.clone(), second.link(&third), revocation, second.crl()]);
    assert_eq!(store.standing(&item(&link), NOW), Standing::Revoked);
    assert_eq!(judged(&store, &third.passport(ZONE, FACE)), "invalid signer-revoked");
    assert_eq!(judged(&store, &first.passport(ZONE, FACE)), "valid");
}

#[test]
fn a_crl_covers_another_name_with_or_without_a_link() {
    let (old, renamed) = (utopia(), Authority::new("UT", 2));
    let (anchors, chip) = ([old.csca(), renamed.csca()], old.passport(ZONE, FACE));
    let apart = store_of(&anchors, &[renamed.crl()]);
    assert_eq!(judged(&apart, &chip), "valid");
    assert_eq!(judged(&apart, &old.forged(ZONE, FACE, Forgery::Revoked)), "invalid signer-revoked");
    assert_eq!(apart.revocation_status(NOW)[0].status, CrlStatus::Current);
    assert_eq!(judged(&store_of(&[old.csca()], &[renamed.csca(), renamed.crl()]), &chip), "undetermined no-crl");
    let foreign = Authority::new("FR", 2);
    assert_eq!(judged(&store_of(&[old.csca(), foreign.csca()], &[foreign.crl()]), &chip), "undetermined no-crl");
    assert_eq!(judged(&store_of(&anchors, &[renamed.crl(), old.link(&renamed)]), &chip), "valid");
    assert_eq!(judged(&store_of(&[old.csca(), old.link(&renamed)], &[renamed.crl()]), &chip), "valid");
}

#[test]
fn a_missing_stale_or_forged_crl_is_never_enough() {
    let authority = utopia();
    let (crl, chip) = (authority.crl(), authority.passport(ZONE, FACE));
    for (crl, expected, standing, status) in [
        (authority.crl_with(NOT_BEFORE, NOW, &[]), "valid", Standing::Verified, CrlStatus::Current),
        (authority.crl_with(NOT_BEFORE, NOW - 1, &[]), "undetermined stale-crl", Standing::Stale, CrlStatus::Stale),
        (flipped(&crl, crl.len() - 1, 1), "undetermined no-crl", Standing::BadSignature, CrlStatus::Missing),
        (authority.successor().crl(), "undetermined no-crl", Standing::UnknownIssuer, CrlStatus::Missing),
    ] {
        let store = store_of(&[authority.csca(), crl.clone()], &[]);
        assert_eq!((judged(&store, &chip).as_str(), store.standing(&item(&crl), NOW)), (expected, standing));
        let rows = store.revocation_status(NOW);
        assert_eq!((rows.len(), rows[0].state.as_str(), rows[0].status), (1, "UT", status));
    }
}

#[test]
fn a_later_crl_does_not_take_a_revocation_back() {
    let authority = utopia();
    let crls = [authority.crl_with(NOT_BEFORE, NOW - 1, &[SIGNER_SERIAL]), authority.crl_with(NOW, NOT_AFTER, &[])];
    let store = store_of(&[authority.csca()], &crls);
    assert_eq!(judged(&store, &authority.passport(ZONE, FACE)), "invalid signer-revoked");
    assert_eq!(store.standing(&item(&authority.signer()), NOW), Standing::Revoked);
}

#[test]
fn standing_follows_the_time() {
    let (store, csca) = (utopia().store(), item(&utopia().csca()));
    let standings = [i64::MIN, NOT_BEFORE, NOT_AFTER, i64::MAX].map(|now| store.standing(&csca, now));
    assert_eq!(standings, [Standing::NotYetValid, Standing::Anchor, Standing::Anchor, Standing::Expired]);
    assert_eq!(store.revocation_status(NOT_AFTER + 1), []);
}

#[test]
fn a_master_list_gives_anchors_only_if_it_is_intact() {
    let authority = utopia();
    let list = Authority::new("DE", 1).master_list(&[authority.csca(), Authority::new("FR", 1).csca()]);
    let judge = |list: &[u8]| {
        let files = [list, &authority.crl()].map(|bytes| read_trust_file(bytes).unwrap());
        judged(&TrustStore::from_files(files.into()), &authority.passport(ZONE, FACE))
    };
    assert_eq!(judge(&list), "valid");
    assert_eq!(judge(&flipped(&list, list.len() - 1, 1)), "undetermined unknown-csca");
    assert_eq!(judge(&flipped(&list, find(&list, b"\x13\x02FR") + 2, 1)), "undetermined unknown-csca");
}

#[test]
fn a_distrusted_key_signs_and_vouches_for_nothing() {
    let (old, new) = (utopia(), utopia().successor());
    let without = |der: Vec<u8>| {
        let others = [old.link(&new), old.crl(), old.seal_signer()].map(|der| item(&der));
        TrustStore::distrusting(vec![item(&old.csca())], others.into(), [item(&der).key_fingerprint().unwrap()].into())
    };
    let results = |store: TrustStore| {
        let seal = verify_seal(&store, &old.emergency_seal(TD2), NOW).unwrap();
        let [first, second] = [&old, &new].map(|it| judged(&store, &it.passport(ZONE, FACE)));
        [first, second, line(seal.result, &seal.reasons)]
    };
    assert_eq!(results(without(old.signer())), ["invalid signer-distrusted", "valid", "valid"]);
    assert_eq!(results(without(old.seal_signer())), ["valid", "valid", "invalid signer-distrusted"]);
    assert_eq!(results(without(new.csca())), ["valid", "undetermined unknown-csca", "valid"]);
    assert_eq!(results(without(old.csca())), ["undetermined unknown-csca"; 3]);
    assert_eq!(without(old.signer()).standing(&item(&old.signer()), NOW), Standing::Revoked);
    assert_eq!(item(&old.crl()).key_fingerprint(), None);
}

#[test]
fn a_root_outlasts_its_link_only_if_it_is_approved() {
    let (old, new) = (utopia(), utopia().successor());
    let (others, root) = ([old.link_until(&new, NOW - 1), new.csca(), new.crl()], item(&new.csca()));
    let (linked, chip) = (store_of(&[old.csca()], &others), new.passport(ZONE, FACE));
    assert_eq!([NOW - 1, NOT_AFTER].map(|at| linked.standing(&root, at)), [Standing::Verified, Standing::Expired]);
    assert_eq!(judged(&linked, &chip), "undetermined csca-expired no-crl");
    assert_eq!(judged(&store_of(&[old.csca(), new.csca()], &others), &chip), "valid");
}

#[test]
fn a_master_list_keeps_its_der_and_only_a_seal_signer_may_sign_seals() {
    let authority = utopia();
    let list = authority.master_list(&[authority.csca()]);
    let file = read_trust_file((authority.trust_pem() + &pem("CMS", &list)).as_bytes()).unwrap();
    assert_eq!(file.master_lists[0].der, list);
    let all = [authority.seal_signer(), authority.signer(), authority.csca(), authority.crl()];
    assert_eq!(all.map(|der| item(&der).may_sign_seals()), [true, false, false, false]);
}
