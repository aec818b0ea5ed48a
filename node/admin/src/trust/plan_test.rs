//! What an import does with each item, given what is stored.

use emrtd::Item;
use emrtd::specimen::{Authority, NOT_AFTER, NOT_BEFORE};
use model::base::ids::UserId;
use model::base::time::UnixMillis;
use model::crypto::merkle::Hash;
use model::crypto::sha::sha256;
use model::records::record::Stamp;
use model::storage::trust::{BATCH_ITEMS_MAX, IMPORT_BYTES_MAX, Mark, TrustHead, TrustItem};
use node_core::services::trust::Contents;
use proto::v1 as message;

use super::plan::{Plan, batches, material};

const DAY: i64 = 86_400;
const NOW: i64 = NOT_BEFORE + 100 * DAY;

fn stamp() -> Stamp {
    Stamp { by: UserId::new("eve").expect("a name"), at: UnixMillis(1) }
}

fn approved() -> Mark {
    Mark::Approved((UserId::new("dora").expect("a name"), stamp()))
}

fn row(der: &[u8], mark: Mark) -> TrustItem {
    TrustItem { material: material(&Item::from_der(der).expect("reads")), imported: stamp(), mark }
}

fn contents(rows: Vec<TrustItem>) -> Contents {
    Contents::new(TrustHead { version: 1, items: rows.len() as u64, ..TrustHead::default() }, rows).expect("reads")
}

fn plan(contents: &Contents, files: &[Vec<u8>]) -> Plan {
    let file = |content: &Vec<u8>| message::TrustFile { name: "file".into(), content: content.clone() };
    Plan::of(contents, &Vec::from_iter(files.iter().map(file)), NOW).expect("a plan")
}

/// An item's outcome, and the items that it replaces if it is stored.
fn item_outcome<'a>(plan: &'a Plan, der: &[u8]) -> (&'a str, Option<Vec<Hash>>) {
    let fingerprint = Item::from_der(der).expect("reads").fingerprint_hex();
    let mut entries = plan.report.entries.iter();
    let entry = entries.find(|it| it.item.as_ref().is_some_and(|item| item.fingerprint == fingerprint));
    let addition = plan.batches.iter().flatten().find(|it| it.material.der == der);
    (entry.expect("an entry").outcome.as_str(), addition.map(|it| it.replaces.clone()))
}

fn list_of(authority: &Authority, day: i64) -> Vec<u8> {
    authority.crl_with(NOT_BEFORE + day * DAY, NOT_AFTER, &[])
}

/// With the last byte of its signature changed.
fn altered(mut der: Vec<u8>) -> Vec<u8> {
    *der.last_mut().expect("not empty") ^= 1;
    der
}

#[test]
fn new_roots_need_approval_and_what_verifies_under_a_root_does_not() {
    let (old, other, stranger) = (Authority::new("UT", 1), Authority::new("SE", 2), Authority::new("NO", 3));
    let next = old.successor();
    let listed = [old.csca(), old.link(&next), next.csca(), other.csca()];
    let files = [old.master_list(&listed), other.crl(), stranger.crl(), b"no certificate".to_vec()];
    let plan = plan(&contents(vec![row(&old.csca(), approved())]), &files);
    let stored = Some(Vec::new());
    assert_eq!(item_outcome(&plan, &old.csca()), ("known", None));
    assert_eq!(item_outcome(&plan, &old.link(&next)), ("new", stored.clone()));
    assert_eq!(item_outcome(&plan, &next.csca()), ("new", stored.clone()), "the link vouches for its key");
    assert_eq!(item_outcome(&plan, &other.csca()), ("needs-approval", stored.clone()));
    assert_eq!(item_outcome(&plan, &other.crl()), ("new", stored));
    assert_eq!(item_outcome(&plan, &stranger.crl()), ("unusable", None));
    assert_eq!(Vec::from_iter(plan.report.files.iter().map(|file| file.unreadable)), [0, 0, 0, 1]);
    assert!(plan.report.files[0].signers[0].ends_with("under an approved root."), "{:?}", plan.report.files);
}

#[test]
fn a_root_that_outlasts_its_link_needs_approval_before_and_after_the_link_ends() {
    let old = Authority::new("UT", 1);
    let next = old.successor();
    for end in [NOW + DAY, NOW - DAY] {
        let files = [old.link_until(&next, end), next.csca()];
        let outcome = |mark: Mark| {
            let rows = vec![row(&old.csca(), approved()), row(&files[0], Mark::Imported(())), row(&files[1], mark)];
            item_outcome(&plan(&contents(rows), &files), &files[1]).0.to_string()
        };
        assert_eq!([outcome(Mark::Imported(())), outcome(approved())], ["needs-approval", "known"]);
    }
}

#[test]
fn a_link_without_its_root_is_proposed_only_from_an_intact_master_list() {
    let (lost, signer) = (Authority::new("UT", 1), Authority::new("SE", 2));
    let (link, empty) = (lost.link(&lost.successor()), Contents::default());
    let list = signer.master_list(std::slice::from_ref(&link));
    assert_eq!(item_outcome(&plan(&empty, std::slice::from_ref(&link)), &link), ("unusable", None));
    assert_eq!(item_outcome(&plan(&empty, &[altered(list.clone())]), &link), ("unusable", None));
    assert_eq!(item_outcome(&plan(&empty, &[list]), &link).0, "needs-approval");
}

#[test]
fn only_a_newer_list_that_verifies_under_an_approved_root_replaces_another() {
    let authority = Authority::new("UT", 1);
    let stored = list_of(&authority, 20);
    let under = |mark: Mark| contents(vec![row(&authority.csca(), mark), row(&stored, Mark::Imported(()))]);
    let outcome = |mark: Mark, list: Vec<u8>| {
        let plan = plan(&under(mark), &[authority.csca(), list.clone()]);
        let (outcome, replaces) = item_outcome(&plan, &list);
        (outcome.to_string(), replaces)
    };
    let newer = list_of(&authority, 30);
    assert_eq!(outcome(approved(), newer.clone()), ("new".into(), Some(vec![sha256(&[stored.as_slice()])])));
    assert_eq!(outcome(approved(), list_of(&authority, 10)), ("superseded".into(), None));
    assert_eq!(outcome(approved(), altered(newer.clone())), ("unusable".into(), None));
    assert_eq!(outcome(approved(), list_of(&authority, 200)).1.unwrap_or_default(), Vec::<Hash>::new(), "not yet due");
    assert_eq!(outcome(Mark::Imported(()), newer), ("new".into(), Some(Vec::new())), "its root is not approved");
}

#[test]
fn no_link_brings_a_distrusted_key_back() {
    let old = Authority::new("UT", 1);
    let (next, distrusted) = (old.successor(), Mark::Distrusted((stamp(), "Key compromised".into())));
    let rows = vec![row(&old.csca(), approved()), row(&next.csca(), distrusted)];
    let plan = plan(&contents(rows.clone()), &[old.link(&next), next.csca(), next.signer()]);
    assert_eq!(item_outcome(&plan, &old.link(&next)), ("distrusted", None));
    assert_eq!(item_outcome(&plan, &next.signer()), ("unusable", None));
    assert_eq!(plan.report.entries.iter().filter(|entry| entry.reinstatable).count(), 1);

    let with_link = contents([rows, vec![row(&old.link(&next), Mark::Imported(()))]].concat());
    assert!(!with_link.store.standing(&Item::from_der(&next.signer()).expect("reads"), NOW).is_genuine());
}

#[test]
fn a_store_with_a_missing_or_unreadable_row_is_an_error() {
    let mut item = row(&Authority::new("UT", 1).csca(), approved());
    let head = |items| TrustHead { version: 1, items, ..TrustHead::default() };
    assert!(Contents::new(head(2), vec![item.clone()]).is_err());
    item.material.der.truncate(40);
    assert!(Contents::new(head(1), vec![item]).is_err());
}

#[test]
fn an_import_is_limited_and_split_into_commands() {
    let files = [message::TrustFile { name: "file".into(), content: vec![0; IMPORT_BYTES_MAX + 1] }];
    assert_eq!(Plan::of(&Contents::default(), &files, NOW).err().map(|error| error.field), Some("files".into()));
    let mut addition = plan(&Contents::default(), &[Authority::new("UT", 1).csca()]).batches.remove(0).remove(0);
    let sizes = |all| Vec::from_iter(batches(all).iter().map(Vec::len));
    assert_eq!(sizes(vec![addition.clone(); BATCH_ITEMS_MAX + 1]), [BATCH_ITEMS_MAX, 1]);
    addition.material.der = vec![0; 300 << 10];
    assert_eq!(sizes(vec![addition; 5]), [2, 2, 1]);
}
