//! Under the small-team profile: what one administrator must not achieve, and how two recover from mishaps.

use super::appoint;
use super::testing::{Office, public_key};
use crate::access::function::Function;
use crate::access::people::AgreementStage;
use crate::access::people::profile::Cause;
use crate::access::people::scores::DenialKind;
use crate::access::standing::standing;
use crate::access::team::BuiltInRole;
use crate::base::error::RefusalCode::{
    self, NotEntitled, SecondPerson, SeparationOfDuties, SignatureRefused, WrongState,
};
use crate::command::Command;
use crate::command::people::agency::PutAgency;
use crate::command::people::agreement::{AdvanceAgreement, AgreementStep};
use crate::command::people::common::put_profile;
use crate::command::people::denials::{Denied, RecordDenials};
use crate::command::people::role::PutRole;
use crate::command::people::testing::{DAY_MS, agency, by, role_id, user};
use crate::command::people::user::{Grant, StandingFact, UserChange};
use crate::command::testing::{code, event};
use crate::storage::tables::{AGENCIES, AGREEMENTS, CONSENTS, CREDENTIALS, SIGNING_KEYS};

fn suspend() -> UserChange {
    UserChange::Suspend(Cause::ControlOfficer)
}

fn new_key(name: &str) -> UserChange {
    UserChange::SigningKey(public_key(name))
}

/// Appoints `cy` as an administrator, on behalf of the two `signers`.
fn add_administrator(office: &mut Office, signers: [&str; 2]) -> Option<RefusalCode> {
    office.apply(|view, context| {
        let before = view.profile(&user("cy"))?.expect("an account");
        let mut after = before.clone();
        let writes = appoint(view, [&user(signers[0]), &user(signers[1])], &mut after)?;
        let mut done = put_profile(&before, after, context.time)?;
        done.writes.extend(writes);
        Ok(done)
    })
}

fn with_account_for_a_third() -> Office {
    let mut office = Office::new(true);
    office.request("ann", "cy", "CBP", BuiltInRole::Administrator);
    assert_eq!(office.change("bob", "cy", UserChange::Approve(())), None);
    for (who, outcome) in [("ann", Some(SecondPerson)), ("bob", None)] {
        assert_eq!(office.change(who, "cy", UserChange::Grant(Grant::Role(role_id("administrator")))), outcome);
    }
    office
}

#[test]
fn one_administrator_cannot_take_over_another_account() {
    let mut office = Office::new(true);
    office.request("bob", "kim", "CBP", BuiltInRole::Supervisor);
    assert_eq!(office.change("ann", "kim", UserChange::Approve(())), None);
    let keys = office.world.all(SIGNING_KEYS);
    for holder in ["bob", "kim", "sco", "ann"] {
        for change in [UserChange::Enrol([1; 32]), UserChange::Enrol([2; 32]), new_key("mine"), new_key("mine")] {
            assert_eq!(office.change("ann", holder, change), Some(SecondPerson), "{holder}");
        }
    }
    office.world.edit("bob", |bob| bob.control_officer = Some(user("sco")));
    assert_eq!(office.change("sco", "bob", new_key("theirs")), Some(SecondPerson), "sco cannot do it alone either");
    assert!(office.world.all(CREDENTIALS).is_empty());
    assert_eq!(office.world.all(SIGNING_KEYS), keys);
}

#[test]
fn a_consent_covers_one_change_once_for_a_day() {
    let mut office = Office::new(true);
    assert_eq!(office.change("bob", "lee", new_key("one")), Some(SecondPerson));
    assert_eq!(office.change("ann", "sco", new_key("one")), Some(SecondPerson), "another account");
    assert_eq!(office.change("ann", "lee", new_key("two")), Some(SecondPerson), "another key");
    assert_eq!(office.change("bob", "lee", new_key("two")), None);
    assert_eq!(office.change("bob", "lee", new_key("two")), Some(SecondPerson), "the consent was used");
    office.world.time = office.world.time.after(DAY_MS);
    assert_eq!(office.change("ann", "lee", new_key("two")), Some(SecondPerson), "the consent has expired");
    assert_eq!(office.change("bob", "ann", suspend()), None);
    assert_eq!(office.change("bob", "lee", new_key("two")), Some(SecondPerson), "ann consented, but is suspended");
}

#[test]
fn a_refused_or_forged_request_leaves_no_consent() {
    let mut office = Office::new(true);
    assert_eq!(office.change("lee", "bob", new_key("mine")), Some(NotEntitled));
    let forged = office.change_of("bob", new_key("mine"));
    assert_eq!(code(&office.send_signed("ann", "mine", forged)), Some(SignatureRefused));
    assert!(office.world.all(CONSENTS).is_empty());
}

#[test]
fn one_administrator_cannot_change_who_the_administrators_are() {
    let mut office = with_account_for_a_third();
    assert_eq!(add_administrator(&mut office, ["ann", "ann"]), Some(SeparationOfDuties));
    assert_eq!(add_administrator(&mut office, ["ann", "sco"]), Some(NotEntitled));
    assert_eq!(office.switch(["ann", "ann"], false), Some(SeparationOfDuties));
    assert_eq!(office.switch(["ann", "sco"], false), Some(NotEntitled));
    for national in [&["ann", "bob", "sco"][..], &["ann"]] {
        let mut agency = office.world.all(AGENCIES).remove(&agency("CBP")).expect("the operator");
        agency.national = national.iter().copied().map(user).collect();
        let put = Command::PutAgency(PutAgency { agency, expected_version: 1, event: event() });
        assert_eq!(office.send("ann", put), Some(SecondPerson));
    }
    assert_eq!(office.change("ann", "bob", UserChange::Close(())), Some(WrongState));
    assert_eq!(add_administrator(&mut office, ["ann", "bob"]), None);
    assert_eq!(office.administrators(), ["ann", "bob", "cy"].map(user));
    assert_eq!(office.change("ann", "bob", UserChange::Close(())), None);
    assert_eq!(office.administrators(), ["ann", "cy"].map(user));
}

#[test]
fn the_profile_gives_nothing_to_other_control_officers_or_for_an_administrators_own_account() {
    let mut office = Office::new(true);
    let course = UserChange::Standing(StandingFact::Course(office.world.time));
    assert_eq!(office.change("sco", "lee", course.clone()), Some(NotEntitled));
    let ncic = UserChange::Grant(Grant::Function(Function::NcicQuery));
    for change in [course, ncic, UserChange::Certify(()), UserChange::Unlock(())] {
        assert_eq!(office.change("ann", "ann", change), Some(SeparationOfDuties));
    }
}

#[test]
fn one_administrator_cannot_hand_out_ncic_through_a_role() {
    let mut office = Office::new(true);
    let mut functions = BuiltInRole::Officer.functions();
    functions.insert(Function::NcicQuery);
    let put = PutRole { role: role_id("officer"), functions, expected_version: 1, event: event() };
    assert_eq!(office.send("ann", Command::PutRole(put.clone())), Some(SecondPerson));
    assert_eq!(
        office.send("ann", Command::PutRole(PutRole { role: role_id("ncic"), expected_version: 0, ..put })),
        None
    );
    assert_eq!(office.change("ann", "lee", UserChange::Standing(StandingFact::Ncic(office.world.time))), None);
    assert_eq!(office.change("ann", "lee", UserChange::Grant(Grant::Role(role_id("ncic")))), Some(SecondPerson));
}

#[test]
fn an_administrator_approves_a_reviewed_agreement_only_if_another_administrator_took_the_other_step() {
    let mut office = Office::new(true);
    office.connect_partner();
    let ((partner, id), now) = (office.world.all(AGREEMENTS).into_keys().next().expect("one"), office.world.time);
    office.world.edit_row(AGREEMENTS, (partner.clone(), id.clone()), |it| {
        (it.stage, it.approved) = (AgreementStage::Reviewed, None);
        (it.drafted, it.reviewed) = (by("lee", now), Some(by("ann", now)));
    });
    let step = AgreementStep::Approve;
    let approve = AdvanceAgreement { agreement: id, agency: partner, step, expected_version: 3, event: event() };
    assert_eq!(office.send("ann", Command::AdvanceAgreement(approve.clone())), Some(SeparationOfDuties));
    assert_eq!(office.send("bob", Command::AdvanceAgreement(approve)), None);
}

#[test]
fn a_lost_signing_key_is_replaced_by_its_holder_and_the_other_administrator() {
    for small_team in [false, true] {
        let mut office = Office::new(small_team);
        let replace_key = office.change_of("bob", new_key("new"));
        assert_eq!(code(&office.send_signed("bob", "new", replace_key)), Some(SecondPerson));
        assert_eq!(office.change("ann", "bob", new_key("new")), None);
        let certify = office.change_of("ann", UserChange::Certify(()));
        assert_eq!(office.send("bob", certify.clone()), Some(SignatureRefused));
        assert_eq!(code(&office.send_signed("bob", "new", certify)), None);
    }
}

#[test]
fn only_its_holder_learns_an_administrators_enrolment_secret() {
    let mut office = Office::new(true);
    assert_eq!(office.change("bob", "bob", UserChange::Enrol([1; 32])), Some(SecondPerson));
    assert_eq!(office.change("ann", "bob", UserChange::Enrol([2; 32])), Some(SecondPerson));
    assert_eq!(office.change("bob", "bob", UserChange::Enrol([3; 32])), None);
    let enrolment = office.world.all(CREDENTIALS).remove(&user("bob")).and_then(|it| it.enrolment);
    assert_eq!(enrolment.map(|it| it.digest), Some([3; 32]));
}

#[test]
fn a_suspended_administrator_returns_by_the_others_agreement_and_their_own_log_on() {
    for small_team in [false, true] {
        let mut office = Office::new(small_team);
        assert_eq!(office.change("ann", "bob", suspend()), None);
        assert_eq!(office.log_on("bob"), Some(NotEntitled));
        assert_eq!(office.change("ann", "bob", UserChange::Reinstate(())), None);
        assert_eq!(office.change("ann", "bob", UserChange::Reinstate(())), Some(SeparationOfDuties));
        assert!(!office.world.account("bob").is_active());
        assert_eq!(office.log_on("bob").is_none(), small_team);
        assert_eq!(office.world.account("bob").is_active(), small_team);
    }
}

#[test]
fn a_log_on_reinstates_neither_an_officer_nor_one_of_three_administrators() {
    let mut office = with_account_for_a_third();
    assert_eq!(add_administrator(&mut office, ["ann", "bob"]), None);
    for holder in ["lee", "cy"] {
        assert_eq!([suspend(), UserChange::Reinstate(())].map(|it| office.change("ann", holder, it)), [None; 2]);
        assert_eq!(office.log_on(holder), Some(NotEntitled));
        assert_eq!(office.change("bob", holder, UserChange::Reinstate(())), None);
        assert_eq!(office.log_on(holder), None);
    }
}

#[test]
fn denial_points_never_suspend_the_last_active_administrator() {
    for small_team in [false, true] {
        let mut office = Office::new(small_team);
        let denied = |name: &str| vec![Denied { user: user(name), kind: DenialKind::Export }; 2];
        let denials = RecordDenials { denials: [denied("ann"), denied("bob")].concat(), event: event() };
        let mut envelope = office.world.envelope(Command::RecordDenials(denials));
        envelope.caller = None;
        office.world.apply(&envelope);
        assert_eq!(["ann", "bob"].map(|name| office.world.account(name).is_active()), [false, small_team]);
    }
}

#[test]
fn two_administrators_who_lapse_together_can_renew_each_other_and_nothing_else() {
    for small_team in [false, true] {
        let mut office = Office::new(small_team);
        office.world.time = office.world.time.after(400 * DAY_MS);
        let renewals = [UserChange::Standing(StandingFact::Course(office.world.time)), UserChange::Certify(())];
        assert_eq!(office.log_on("ann"), None);
        for change in renewals.clone() {
            assert_eq!(office.change("ann", "lee", change.clone()), Some(NotEntitled));
            assert!(office.change("ann", "ann", change).is_some());
        }
        assert_eq!(office.change("ann", "bob", suspend()), Some(NotEntitled));
        for (who, holder) in [("ann", "bob"), ("bob", "ann")] {
            assert_eq!(renewals.clone().map(|it| office.change(who, holder, it).is_none()), [small_team; 2]);
            assert_eq!(standing(&office.principal(holder), office.world.time).is_ok(), small_team);
        }
    }
}

#[test]
fn a_lapsed_administrator_can_reinstate_the_other_and_nobody_else() {
    for small_team in [false, true] {
        let mut office = Office::new(small_team);
        assert_eq!(["bob", "lee"].map(|holder| office.change("ann", holder, suspend())), [None; 2]);
        office.world.time = office.world.time.after(400 * DAY_MS);
        assert_eq!(office.change("ann", "lee", UserChange::Reinstate(())), Some(NotEntitled));
        assert_eq!(office.change("ann", "bob", UserChange::Reinstate(())).is_none(), small_team);
        assert_eq!(office.log_on("bob").is_none(), small_team);
        assert_eq!(office.change("bob", "ann", UserChange::Certify(())).is_none(), small_team);
    }
}
