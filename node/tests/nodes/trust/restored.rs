//! The trust store after a restore.

use super::*;

#[test]
fn a_restored_cluster_keeps_its_roots_links_revocations_and_distrusts_and_trusts_no_proposed_root() {
    let mut cluster = staffed();
    let [kept, revoking, distrusted, proposed] = [1, 2, 3, 4].map(|seed| Authority::new("UT", seed));
    let linked = kept.successor();
    let files = [
        kept.csca(),
        kept.crl(),
        kept.link(&linked),
        linked.crl(),
        revoking.csca(),
        revoking.crl_with(NOT_BEFORE, NOT_AFTER, &[SIGNER_SERIAL]),
        distrusted.csca(),
        distrusted.crl(),
    ];
    import_and_approve(&cluster, &files);
    let dora = User::signed_on(&cluster, "dora");
    let removal = json!({"fingerprint": fingerprint(&distrusted.csca()), "reason": "Key compromised"});
    dora.call("Trust/Remove", removal).unwrap();
    let proposal = dora.propose(&dora.import(&[proposed.csca(), proposed.crl()]), false).unwrap();
    let items = |user: &User| user.call("Trust/List", json!({"page_size": 20})).unwrap()["items"].take();
    let before = items(&dora);
    assert_eq!(before.as_array().unwrap().len(), files.len() + 2, "{before}");

    let (backup, groups) = (cluster.copy_of_states(), cluster.node(1).groups().ids().collect());
    for node in cluster.running() {
        cluster.cut_off(node);
    }
    let restored = cluster.restore(backup, groups, 2);
    cluster.serve_from(restored);

    let [dora, eve, ann] = ["dora", "eve", "ann"].map(|name| User::signed_on(&cluster, name));
    assert_eq!(items(&dora), before);
    let results = [&kept, &linked, &revoking, &distrusted, &proposed].map(|authority| ann.result(authority));
    assert_eq!(results, ["valid", "valid", "invalid", "undetermined", "undetermined"]);
    assert_eq!(outcomes(&dora.import(&[distrusted.csca(), kept.link(&distrusted)])), ["distrusted"; 2]);
    // A restore drops all proposals, so the root takes two new signatures.
    assert!(eve.approve(&proposal).unwrap_err().contains("unknown-object"));
    let proposal = dora.propose(&dora.import(&[proposed.csca()]), false).unwrap();
    assert!(dora.approve(&proposal).unwrap_err().contains("another person"));
    eve.approve(&proposal).unwrap();
    assert_eq!([ann.result(&proposed), ann.result(&distrusted)], ["valid", "undetermined"]);
}
