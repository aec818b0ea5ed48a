//! The trust store: only two people add trust, and nothing that one person stores undoes a distrust.
//!
//! `dora` and `eve` hold the function that is needed to change the store.

use crate::access::people::Profile;
use crate::access::principal::Category;
use crate::access::proposal::{BYTES_MAX as TEXT_BYTES_MAX, Bundle, FUNCTIONS};
use crate::access::trust_roots::{NAME_BYTES_MAX, ROOTS_MAX, Root, label};
use crate::base::error::RefusalCode::{self, Invalid, NotEntitled, SeparationOfDuties, UnknownObject, WrongState};
use crate::base::ids::{GroupId, RecordId};
use crate::base::time::UnixMillis;
use crate::cluster::level::Level;
use crate::command::later::Later;
use crate::command::people::testing::{DAY_MS, an_account, user};
use crate::command::proposal::{ApproveProposal, Propose, Signing};
use crate::command::signed::Act;
use crate::command::team::testing::{Office, public_key};
use crate::command::testing::{code, event};
use crate::command::trust::{Addition, Change, ChangeTrust, FUNCTION};
use crate::command::{Command, Outcome};
use crate::storage::tables::{PROPOSALS, TRUST_HEAD, TRUST_ITEMS, dropped_by_restore};
use crate::storage::trust::{BATCH_BYTES_MAX, BYTES_MAX, Edition, Kind, Mark, Material};

fn office() -> Office {
    Office::founded(|founding| {
        let now = founding.founders[0].last_activity.after(DAY_MS);
        for name in ["dora", "eve"] {
            let account = an_account(name, "CBP", Category::General, &[FUNCTION], now);
            founding.founders.push(Profile { control_officer: Some(user("ann")), ..account });
            founding.keys.insert(user(name), public_key(name));
        }
    })
}

fn material(kind: Kind, name: &str) -> Material {
    Material { kind, state: "UT".into(), name: name.into(), der: name.as_bytes().to_vec() }
}

fn authority(name: &str) -> Material {
    material(Kind::Authority(()), name)
}

fn list(series: u8, issued: u64) -> Material {
    let edition = Edition { series: [series; 32], issued: UnixMillis(issued) };
    material(Kind::RevocationList(edition), &format!("list {series} {issued}"))
}

fn command(change: Change) -> Command {
    Later::ChangeTrust(Box::new(ChangeTrust { change, event: event() })).into()
}

fn change(office: &mut Office, who: &str, change: Change) -> Option<RefusalCode> {
    code(&office.send_signed(who, who, command(change)))
}

fn store(office: &mut Office, material: &Material, replaced: &[&Material]) -> Option<RefusalCode> {
    let replaces = replaced.iter().map(|it| it.fingerprint()).collect();
    change(office, "dora", Change::Store(vec![Addition { material: material.clone(), replaces }]))
}

fn distrust(office: &mut Office, material: &Material) -> Option<RefusalCode> {
    office.world.time = office.world.time.after(1_000);
    change(office, "eve", Change::Distrust((material.fingerprint(), "Key compromised".into())))
}

fn root(material: &Material, reinstates: bool) -> Root {
    Root { fingerprint: material.fingerprint(), state: material.state.clone(), name: material.name.clone(), reinstates }
}

fn signing() -> Signing {
    Signing { functions: FUNCTIONS.into(), step_event: event() }
}

fn proposing(roots: Vec<Root>) -> Command {
    let bundle = Bundle::TrustRoots(roots);
    Later::Propose(Box::new(Propose { bundle, personal: Vec::new(), signing: signing(), event: event() })).into()
}

fn propose(office: &mut Office, who: &str, root: Root) -> Result<RecordId, RefusalCode> {
    match office.send_signed(who, who, proposing(vec![root])) {
        Outcome::Changed(changed) => Ok(changed.id),
        other => Err(code(&other).expect("a refusal")),
    }
}

fn approve(office: &mut Office, who: &str, id: RecordId) -> Option<RefusalCode> {
    let text = Act::proposal_text(&office.world.all(PROPOSALS)[&id], Level::NEWEST);
    let approval = ApproveProposal { id, text, signing: signing(), event: event() };
    code(&office.send_signed(who, who, Later::ApproveProposal(Box::new(approval)).into()))
}

fn mark(office: &Office, material: &Material) -> Option<&'static str> {
    office.world.all(TRUST_ITEMS).get(&material.fingerprint()).map(|item| item.mark.name())
}

#[test]
fn a_root_is_approved_by_a_second_holder_of_the_function_and_only_if_the_proposal_names_it() {
    let (mut office, named, other) = (office(), authority("named"), authority("other"));
    assert_eq!(propose(&mut office, "dora", root(&named, false)), Err(UnknownObject), "it is not stored yet");
    assert_eq!([store(&mut office, &named, &[]), store(&mut office, &other, &[])], [None, None]);
    let misnamed = Root { name: "Germany".into(), ..root(&named, false) };
    assert_eq!(propose(&mut office, "dora", misnamed), Err(WrongState));
    assert_eq!(propose(&mut office, "lee", root(&named, false)), Err(NotEntitled));

    let id = propose(&mut office, "dora", root(&named, false)).expect("proposed");
    assert_eq!(approve(&mut office, "dora", id), Some(SeparationOfDuties));
    assert_eq!(approve(&mut office, "lee", id), Some(UnknownObject));
    assert_eq!(approve(&mut office, "ann", id), Some(UnknownObject), "a control officer only manages accounts");
    assert_eq!(mark(&office, &named), Some("Imported"));

    assert_eq!(approve(&mut office, "eve", id), None);
    let Mark::Approved((proposer, stamp)) = office.world.all(TRUST_ITEMS)[&named.fingerprint()].mark.clone() else {
        panic!("not approved")
    };
    assert_eq!((proposer, stamp.by, mark(&office, &other)), (user("dora"), user("eve"), Some("Imported")));
    assert_eq!(office.world.only(TRUST_HEAD).map(|head| (head.version, head.items)), Some((3, 2)));
}

#[test]
fn a_signer_or_a_revocation_list_never_becomes_a_root() {
    let mut office = office();
    for item in [material(Kind::Signer(()), "signer"), list(1, 1)] {
        assert_eq!(store(&mut office, &item, &[]), None);
        assert_eq!(propose(&mut office, "dora", root(&item, false)), Err(WrongState));
    }
}

#[test]
fn a_distrust_outlasts_imports_and_open_proposals_until_two_people_reinstate_the_certificate() {
    let (mut office, it) = (office(), authority("root"));
    store(&mut office, &it, &[]);
    let earlier = propose(&mut office, "dora", root(&it, false)).expect("proposed");
    assert_eq!(distrust(&mut office, &it), None);
    assert_eq!(approve(&mut office, "eve", earlier), Some(WrongState));
    assert_eq!(change(&mut office, "dora", Change::Discard(it.fingerprint())), Some(WrongState));
    assert_eq!(store(&mut office, &it, &[]), None);
    assert_eq!(propose(&mut office, "dora", root(&it, false)), Err(WrongState));
    assert_eq!(mark(&office, &it), Some("Distrusted"));

    let [first, second] = [(); 2].map(|()| propose(&mut office, "dora", root(&it, true)).expect("proposed"));
    assert_eq!((approve(&mut office, "eve", first), mark(&office, &it)), (None, Some("Approved")));
    assert_eq!(change(&mut office, "dora", Change::Discard(it.fingerprint())), Some(WrongState));
    distrust(&mut office, &it);
    assert_eq!((approve(&mut office, "eve", second), mark(&office, &it)), (Some(WrongState), Some("Distrusted")));
}

#[test]
fn a_revocation_list_replaces_only_an_older_one_of_its_series() {
    let (mut office, stored, root) = (office(), list(1, 20), authority("root"));
    store(&mut office, &stored, &[]);
    store(&mut office, &root, &[]);
    for (new, old) in [(list(1, 10), &stored), (list(2, 30), &stored), (list(1, 30), &root), (authority("x"), &stored)]
    {
        assert_eq!((store(&mut office, &new, &[old]), mark(&office, &new)), (Some(WrongState), None));
    }
    assert_eq!(distrust(&mut office, &stored), Some(WrongState));
    assert_eq!((store(&mut office, &list(1, 30), &[&stored, &stored]), mark(&office, &stored)), (None, None));
    assert_eq!(change(&mut office, "eve", Change::Discard(root.fingerprint())), None);
    let head = office.world.only(TRUST_HEAD).expect("a head");
    assert_eq!((head.items, head.bytes), (1, list(1, 30).der.len() as u64));
}

#[test]
fn a_change_needs_the_function_and_stays_within_the_limits() {
    let (mut office, it) = (office(), authority("root"));
    let additions = vec![Addition { material: it.clone(), replaces: Vec::new() }];
    assert_eq!(change(&mut office, "lee", Change::Store(additions)), Some(NotEntitled));
    let large = Material { der: vec![0; BATCH_BYTES_MAX + 1], ..it.clone() };
    assert_eq!(store(&mut office, &large, &[]), Some(Invalid));
    assert_eq!(store(&mut office, &authority("two\nlines"), &[]), Some(Invalid));
    store(&mut office, &it, &[]);
    office.world.edit_row(TRUST_HEAD, (), |head| head.bytes = BYTES_MAX);
    assert_eq!(store(&mut office, &authority("more"), &[]), Some(WrongState));
    assert_eq!(distrust(&mut office, &it), None, "a full store still takes a distrust");
}

#[test]
fn the_largest_proposal_fits_its_text() {
    let name = label(&"ü".repeat(NAME_BYTES_MAX), NAME_BYTES_MAX);
    let roots = vec![root(&authority(&name), true); ROOTS_MAX];
    let act = Act::propose(&Bundle::TrustRoots(roots)).expect("it is signed");
    assert!(name.len() == NAME_BYTES_MAX && act.lines().len() < TEXT_BYTES_MAX, "{}", act.lines().len());
}

#[test]
fn the_store_needs_feature_level_14_and_survives_a_restore() {
    let it = authority("root");
    let commands = [command(Change::Discard(it.fingerprint())), proposing(vec![root(&it, false)])];
    assert_eq!(commands.map(|command| Level::of(&command)), [Level::NATIONAL; 2]);
    assert!(dropped_by_restore(GroupId::Directory).all(|tag| tag != TRUST_HEAD.tag && tag != TRUST_ITEMS.tag));
}
