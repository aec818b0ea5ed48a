//! A small set of users for tests of the access rules.
//!
//! CBP operates the system: `root` and `second` are its national control officers, `sco` manages its accounts, `boss`
//! and `chief` supervise, and `desk`, `privacy` and `head` administer. `sco` controls `officer`. FBI is outside
//! the department: its control officer is `fsco`, and its agent is `agent`.

use std::collections::{BTreeMap, BTreeSet};

use crate::access::function::Function;
use crate::access::people::agreement::AgreementTerms;
use crate::access::people::profile::{AccountState, AssignRight, Background, Profile, Standing};
use crate::access::people::{Agency, Agreement, AgreementKind, AgreementStage};
use crate::access::principal::{BackgroundKind, Category};
use crate::base::caller::Caller;
use crate::base::ids::{AgencyId, AgreementId, RoleId, UserId};
use crate::base::time::UnixMillis;
use crate::command::envelope::Envelope;
use crate::command::people::user::{ChangeUser, UserChange};
use crate::command::testing::{World, caller, event, sealed};
use crate::command::{Command, Outcome};
use crate::records::record::{AccessLevel, Dataset, Stamp};
use crate::storage::people_view::PeopleView;
use crate::storage::tables::{AGENCIES, AGREEMENTS, PROFILES};

pub const DAY_MS: u64 = 24 * 60 * 60 * 1000;

pub fn user(text: &str) -> UserId {
    UserId::new(text).expect("code")
}

pub fn agency(text: &str) -> AgencyId {
    AgencyId::new(text).expect("code")
}

pub fn role_id(text: &str) -> RoleId {
    RoleId::new(text).expect("code")
}

pub fn by(text: &str, at: UnixMillis) -> Stamp {
    Stamp { by: user(text), at }
}

/// An agency in the department.
pub fn an_agency(id: &str) -> Agency {
    Agency {
        id: agency(id),
        name: id.into(),
        external: false,
        operator: false,
        national: BTreeSet::new(),
        accepts_level_one: true,
        active: true,
        epoch: 0,
        version: 1,
    }
}

/// A fully eligible account with these functions.
pub fn an_account(id: &str, of: &str, category: Category, functions: &[Function], now: UnixMillis) -> Profile {
    let day_before = now.before(DAY_MS);
    let background = Background { kind: BackgroundKind::Full, completed: day_before, adjudicated: true };
    Profile {
        user: user(id),
        agency: agency(of),
        category,
        state: AccountState::Active(by("root", day_before)),
        standing: Standing {
            background: Some(background),
            opr_hold: false,
            course_passed: Some(day_before),
            ncic_passed: None,
            certified_at: Some(day_before),
            national: true,
            foreign_service_national: false,
        },
        control_officer: None,
        supervisors: BTreeSet::new(),
        stations: BTreeSet::new(),
        datasets: BTreeSet::from([Dataset::Tecs]),
        roles: BTreeMap::new(),
        functions: functions.iter().map(|function| (*function, by("root", day_before))).collect(),
        transactions: Vec::new(),
        frozen: false,
        assign: BTreeSet::new(),
        proposed_assign: None,
        certificates: BTreeSet::new(),
        personal: sealed("personal"),
        requested: by("root", day_before),
        last_activity: day_before,
        epoch: 0,
        version: 1,
    }
}

pub fn rights(functions: &[Function], of: &str) -> BTreeSet<AssignRight> {
    let right = |function: &Function| AssignRight { function: *function, agency: agency(of), dataset: Dataset::Tecs };
    functions.iter().map(right).collect()
}

/// Terms of a memorandum of agreement in force from now on for half a year.
pub fn terms(functions: &[Function], now: UnixMillis) -> AgreementTerms {
    AgreementTerms {
        kind: AgreementKind::Moa,
        functions: functions.iter().copied().collect(),
        datasets: BTreeSet::from([Dataset::Tecs]),
        levels: BTreeSet::from([AccessLevel::One]),
        redissemination: false,
        authority: "28 U.S.C. 533".into(),
        systems: BTreeSet::new(),
        effective: now,
        expires: UnixMillis(now.0 + 180 * DAY_MS),
    }
}

/// An agreement that is approved.
pub fn an_agreement(id: &str, of: &str, terms: AgreementTerms, now: UnixMillis) -> Agreement {
    Agreement {
        id: AgreementId::new(id).expect("code"),
        agency: agency(of),
        terms,
        stage: AgreementStage::Approved,
        drafted: by("desk", now),
        reviewed: Some(by("privacy", now)),
        approved: Some(by("head", now)),
        ended: None,
        annual_review: Some(by("privacy", now)),
        version: 3,
    }
}

use Category::{ControlOfficer, General, Supervisor};
use Function::*;

/// The functions that a control officer needs.
pub const KEEPING: [Function; 6] = [UserRequest, UserCertify, UserSuspend, UserReinstate, UserClose, FunctionGrant];

impl World {
    /// A world with the standard test users.
    pub fn with_people() -> Self {
        let mut world = Self::directory();
        let now = world.time;
        let mut cbp = Agency { operator: true, ..an_agency("CBP") };
        cbp.national = BTreeSet::from([user("root"), user("second")]);
        world.set(AGENCIES, cbp.id.clone(), cbp);
        world.set(AGENCIES, agency("ICE"), an_agency("ICE"));
        world.set(AGENCIES, agency("FBI"), Agency { external: true, ..an_agency("FBI") });
        let moa = an_agreement("moa", "FBI", terms(&[PrimaryQuery, UserReinstate, AgreementDraft], now), now);
        world.set(AGREEMENTS, (agency("FBI"), moa.id.clone()), moa);

        let mut put = |profile: Profile| world.set(PROFILES, profile.user.clone(), profile);
        put(an_account("root", "CBP", ControlOfficer, &KEEPING, now));
        put(an_account("second", "CBP", ControlOfficer, &KEEPING, now));
        let mut held = KEEPING.to_vec();
        held.extend([PrimaryQuery, RecordView]);
        let mut sco = an_account("sco", "CBP", ControlOfficer, &held, now);
        sco.control_officer = Some(user("root"));
        sco.assign = rights(&[PrimaryQuery, SubjectQuery], "CBP");
        put(sco);
        put(an_account("boss", "CBP", Supervisor, &[UserRequest, UserReinstate, UserApprove], now));
        put(an_account("chief", "CBP", Supervisor, &[UserReinstate], now));
        put(an_account("desk", "CBP", General, &[UserApprove, AgreementDraft, AgencyAdministration], now));
        put(an_account("opr", "CBP", General, &[StandingRecord, UserSuspend], now));
        put(an_account("privacy", "CBP", General, &[AgreementReview, AgreementDraft, AgreementApprove], now));
        put(an_account("head", "CBP", General, &[AgreementApprove, AgreementReview, AccessPolicies], now));
        put(an_account("custodian", "ICE", General, &[MemorandumAccept], now));
        let mut officer = an_account("officer", "CBP", General, &[], now);
        officer.control_officer = Some(user("sco"));
        officer.supervisors = BTreeSet::from([user("boss"), user("chief")]);
        put(officer);
        put(an_account("fsco", "FBI", ControlOfficer, &[], now));
        let mut agent = an_account("agent", "FBI", General, &[AgreementDraft], now);
        agent.control_officer = Some(user("sco"));
        put(agent);
        world
    }

    pub fn account(&self, id: &str) -> Profile {
        self.profile(&user(id)).expect("reads").expect("an account")
    }

    pub fn edit(&mut self, id: &str, change: impl FnOnce(&mut Profile)) {
        self.edit_row(PROFILES, user(id), change);
    }

    /// The envelope of a command from a user.
    pub fn asked(&mut self, who: &str, command: Command) -> Envelope {
        let mut envelope = self.envelope(command);
        let of = self.all(PROFILES).get(&user(who)).map_or_else(|| agency("CBP"), |profile| profile.agency.clone());
        envelope.caller = Some(Caller { user: user(who), agency: of, ..caller() });
        envelope
    }

    pub fn ask(&mut self, who: &str, command: Command) -> Outcome {
        let envelope = self.asked(who, command);
        self.apply(&envelope)
    }

    /// Sends, as `who`, a change to the current version of the account `target`.
    pub fn change(&mut self, who: &str, target: &str, change: UserChange) -> Outcome {
        let expected_version = self.all(PROFILES).get(&user(target)).map_or(0, |profile| profile.version);
        let command = ChangeUser { user: user(target), change, expected_version, event: event() };
        self.ask(who, Command::ChangeUser(command))
    }
}

/// The rule that refused a command. The text contains the same code as the event.
#[track_caller]
pub fn rule(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Refused(refusal) => {
            let text = refusal.text.split(':').next().unwrap_or_default();
            format!("{} {text}", refusal.code)
        }
        other => panic!("not refused: {other:?}"),
    }
}

#[track_caller]
pub fn done(outcome: Outcome) {
    assert!(matches!(outcome, Outcome::Changed(_)), "{outcome:?}");
}
