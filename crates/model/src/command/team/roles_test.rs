//! Built-in roles, and how founders and existing national control officers come to delegate every function.

use std::collections::BTreeSet;

use super::testing::Office;
use super::{delegate, preview_delegation, role_for};
use crate::access::function::Function;
use crate::access::governance::{Control, Fact, Item};
use crate::access::people::Role;
use crate::access::people::duty::may_hold;
use crate::access::standing;
use crate::access::team::{BuiltInRole, every_right};
use crate::base::error::{Refusal, RefusalCode};
use crate::base::limits::{ASSIGN_MAX, FUNCTIONS_MAX};
use crate::cluster::level::Level;
use crate::command::Command;
use crate::command::governance::Change;
use crate::command::people::agency::PutAgency;
use crate::command::people::role::PutRole;
use crate::command::people::testing::{KEEPING, agency, an_agency, by, rights, role_id, user};
use crate::command::people::user::{Grant, StandingFact, UserChange};
use crate::command::testing::event;
use crate::records::record::Dataset;
use crate::storage::tables::ROLES;
use crate::storage::view::{View, Write};

/// A cluster of an earlier release, whose own role `administrator` is for control officers' duties only.
fn existing() -> Office {
    Office::founded(|founding| {
        founding.roles.retain(|role| ["officer", "administrator"].contains(&role.id.as_str()));
        founding.roles[1].functions = KEEPING.into();
        for founder in &mut founding.founders[..2] {
            (founder.assign, founder.datasets) = (rights(&[Function::PrimaryQuery], "CBP"), [Dataset::Tecs].into());
        }
    })
}

fn preview(office: &Office, [first, second]: [&str; 2]) -> Result<Vec<String>, Refusal> {
    preview_delegation(office.world.state(), [&user(first), &user(second)], office.world.time).expect("reads")
}

fn delegate_to_both(office: &mut Office) -> Option<RefusalCode> {
    office.apply(|view, context| delegate(view, context, [&user("ann"), &user("bob")]))
}

fn grant(role: &str) -> UserChange {
    UserChange::Grant(Grant::Role(role_id(role)))
}

#[test]
fn each_built_in_role_fits_its_category_and_has_the_second_function_of_its_commands() {
    use Function::*;
    let also_needs = [
        (UserApprove, UserView),
        (UserReinstate, UserView),
        (LookoutUpdate, RecordView),
        (RecordUpdate, RecordView),
        (LookoutApprove, RecordView),
        (CaseWrite, RecordView),
        (CaseApprove, PrimaryQuery),
        (RedressCase, QueryHistory),
        (CrossingRecord, RecordView),
        (PrimaryQuery, QueryHistory),
        (SecondaryInspect, CrossingRecord),
        (ClusterAdministration, ClusterStatus),
        (AuditRead, ClusterStatus),
    ];
    for &job in BuiltInRole::ALL {
        let functions = job.functions();
        assert!(functions.iter().all(|it| may_hold(job.category(), *it) && !it.needs_ncic()), "{job}");
        assert!(also_needs.iter().all(|(one, other)| !functions.contains(one) || functions.contains(other)), "{job}");
        assert!(functions.len() <= FUNCTIONS_MAX);
        assert_eq!(job.ids().map(|id| BuiltInRole::of_id(&id)), [Some(job); 2]);
    }
    assert_eq!(BuiltInRole::Administrator.functions().len(), Function::ALL.len() - 1);
    assert!(every_right(&agency("CBP")).len() <= ASSIGN_MAX);
}

#[test]
fn every_built_in_role_works_with_every_control_on_in_an_agency_that_was_added_later() {
    let mut office = Office::new(true);
    assert_eq!(office.administrators(), ["ann", "bob"].map(user));
    let controls = Item::Controls(Control::ALL.iter().copied().collect());
    assert_eq!(office.govern("ann", Change::Put((controls, 0))), None);
    let put = PutAgency { agency: an_agency("ICE"), expected_version: 0, event: event() };
    assert_eq!(office.send("ann", Command::PutAgency(put)), None);
    for &job in BuiltInRole::ALL {
        let name = job.code();
        office.request("ann", name, "ICE", job);
        let need = Fact::Justification("It is their job.".into());
        assert_eq!(office.govern("ann", Change::Record((user(name), need, office.version(name)))), None);
        assert_eq!(office.change("bob", name, UserChange::Approve(())), None, "{job}");
        assert_eq!(office.change_by_both(name, grant(name)), None, "{job}");
        let principal = office.principal(name);
        assert_eq!(standing::standing(&principal, office.world.time), Ok(()));
        assert_eq!((principal.functions, principal.datasets), (job.functions(), job.datasets()));
    }
}

#[test]
fn an_uncertified_administrator_gives_ncic_only_to_a_certified_user() {
    let (mut office, ncic) = (Office::new(true), UserChange::Grant(Grant::Function(Function::NcicQuery)));
    assert_eq!(office.change("ann", "lee", ncic.clone()), Some(RefusalCode::WrongState));
    assert_eq!(office.change("ann", "lee", UserChange::Standing(StandingFact::Ncic(office.world.time))), None);
    assert_eq!(
        ["ann", "bob"].map(|who| office.change(who, "lee", ncic.clone())),
        [Some(RefusalCode::SecondPerson), None]
    );
    assert_eq!(standing::function(&office.principal("lee"), Function::NcicQuery, office.world.time), Ok(()));
    assert!(!office.principal("ann").is_ncic_holder() && office.principal("ann").ncic_until.is_none());
}

#[test]
fn two_national_control_officers_of_an_existing_cluster_become_administrators() {
    let mut office = existing();
    assert!(office.administrators().is_empty());
    assert_eq!(office.switch(["ann", "bob"], true), Some(RefusalCode::WrongState));
    assert_eq!(office.change("ann", "lee", grant("officer")), Some(RefusalCode::NotEntitled));
    let refused = |users| preview(&office, users).err().map(|it| it.code);
    assert_eq!(refused(["ann", "ann"]), Some(RefusalCode::SeparationOfDuties));
    assert_eq!(refused(["ann", "sco"]), Some(RefusalCode::NotEntitled));
    let changes = preview(&office, ["ann", "bob"]).expect("allowed").join("\n");
    assert!(changes.contains("Create the role built-in-administrator; the cluster's own role"), "{changes}");
    assert!(changes.contains("Give bob the datasets apis, niis, bci, seacats."), "{changes}");
    assert!(!changes.contains("role officer"), "{changes}");

    let custom_role = office.world.all(ROLES).remove(&role_id("administrator"));
    assert_eq!(delegate_to_both(&mut office), None);
    assert_eq!(office.world.all(ROLES).remove(&role_id("administrator")), custom_role);
    assert_eq!(office.administrators(), ["ann", "bob"].map(user));
    assert_eq!(office.principal("bob").functions, BuiltInRole::Administrator.functions());
    assert_eq!(office.change("ann", "lee", grant("data-manager")), Some(RefusalCode::SecondPerson), "awaits approval");
    assert_eq!(preview(&office, ["bob", "ann"]), Ok(Vec::new()));
    assert_eq!(delegate_to_both(&mut office), Some(RefusalCode::WrongState));
    assert_eq!(office.switch(["ann", "bob"], true), None);
}

#[test]
fn a_delegation_needs_feature_level_13() {
    let mut office = existing();
    office.world.write(vec![Write::PutLevel(Level::VERDICT)]);
    assert!(preview(&office, ["ann", "bob"]).is_err_and(|it| it.text.contains("level 13")));
}

#[test]
fn a_cluster_keeps_a_built_in_role_that_it_adapted_and_never_loses_a_role_of_its_own() {
    let mut office = Office::new(true);
    let (functions, put) = (BTreeSet::from([Function::PrimaryQuery]), by("ann", office.world.time));
    let narrowed =
        PutRole { role: role_id("officer"), functions: functions.clone(), expected_version: 1, event: event() };
    assert_eq!(office.send("ann", Command::PutRole(narrowed)), None);
    let (role, write) = role_for(&office.world, BuiltInRole::Officer, &put).expect("a role");
    assert_eq!((role.functions, write), (functions.clone(), None));

    let mut office = existing();
    let custom_role = Role { id: role_id("built-in-administrator"), functions, put, version: 1 };
    office.world.write(vec![Write::PutRole(custom_role)]);
    assert!(preview(&office, ["ann", "bob"]).is_err_and(|it| it.text.contains("both differ")));
}
