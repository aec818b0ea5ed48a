//! The steps of a bundle. Each step runs the rule (the checks and changes) of an ordinary command, so a proposal allows
//! nothing that its signers could not do one command at a time.

use std::collections::BTreeSet;

use super::rows;
use super::run::allowed;
use super::waiting;
use crate::access::api_key::KeyTerms;
use crate::access::function::Function;
use crate::access::governance::{Charter, Control, CourseKind, Fact, Item};
use crate::access::interface::Declaration;
use crate::access::people::profile::Background;
use crate::access::people::{Agency, Profile};
use crate::access::proposal::{Account, Bundle, Partner, Replacement, When};
use crate::access::team::{BuiltInRole, Team};
use crate::access::trust_roots::Root;
use crate::access::waiting::Change;
use crate::audit::event::{ChangedRecord, EventKind};
use crate::base::error::RefusalCode;
use crate::base::ids::{AgencyId, RecordId, RoleId, Token, UserId};
use crate::base::time::UnixMillis;
use crate::command::decide::Context;
use crate::command::governance::{personnel, register};
use crate::command::interface::declare;
use crate::command::people::agreement::AgreementStep;
use crate::command::people::common::{
    self, Actor, Done, Step, entitled, existing_account, put_profile, rejected, target_account,
};
use crate::command::people::request::{AccountDraft, request};
use crate::command::people::user::{self, Grant, Nationality, StandingFact, UserChange};
use crate::command::people::{agency, agreement, api_key, passkey};
use crate::command::{Changed, team, trust};
use crate::crypto::merkle::Hash;
use crate::records::change::ChangeKind;
use crate::storage::Overlay;
use crate::storage::handles::{AGENCIES, AGREEMENTS, INTERFACES, PROPOSED_USERS};
use crate::storage::proposals::Proposal;
use crate::storage::view::{Read, View};

/// Who may be asked to take a step. The step's rule can still refuse them.
#[derive(Clone)]
pub(super) enum By {
    /// Any member of the operating agency.
    Operator,
    OneOf(Vec<UserId>),
    /// Any other member of an agency.
    Colleague {
        agency: AgencyId,
        or_operator: bool,
        except: Vec<UserId>,
    },
}

/// A step, and who may take it.
pub(super) struct Task<'a> {
    pub by: By,
    pub action: Action<'a>,
    /// The new account that it belongs to.
    pub account: Option<&'a UserId>,
}

pub(super) enum Action<'a> {
    Request(&'a Account),
    Justify(&'a UserId, &'a str),
    Investigation(&'a Account),
    Passed(&'a UserId, CourseKind, When),
    Nationality(&'a Account),
    Approve(&'a UserId),
    GrantBuiltIn(&'a UserId, BuiltInRole),
    Grant(&'a UserId, &'a RoleId),
    Invite(&'a UserId, &'a Hash),
    SigningKey(&'a UserId, &'a [u8; 32]),
    ListAgency(&'a Partner),
    AcceptLevelOne(&'a Partner),
    Draft(&'a Partner),
    Charter(&'a Charter),
    Advance(&'a Partner, AgreementStep),
    IssueKey(&'a KeyTerms),
    Declare(&'a Declaration),
    ConfirmInterface(&'a Declaration),
    /// Records one person's consent to the adjacent step, which another person performs. It changes no state.
    Agree,
    /// Like `Agree`, but the signer who took the previous step is excluded.
    Second,
    Appoint(&'a UserId),
    Replace(&'a Replacement),
    /// Closes the account of an administrator who was replaced.
    Retire(&'a UserId),
    Delegate,
    SetProfile(bool),
    RequirePasskeys(bool),
    /// Records the proposer's consent to the `TrustRoots` step that follows. It changes no state.
    VouchForRoots,
    /// The roots to trust, and the time at which they were proposed.
    TrustRoots(&'a [Root], UnixMillis),
    /// Approves and applies a change that the proposer sent as an ordinary command, and that waits for a second person.
    Release(&'a Change),
}

impl By {
    fn only(user: &UserId) -> Self {
        Self::OneOf(vec![user.clone()])
    }

    fn except(users: BTreeSet<UserId>, excluded: &UserId) -> Self {
        Self::OneOf(users.into_iter().filter(|user| user != excluded).collect())
    }

    pub fn admits(&self, actor: &Actor) -> bool {
        match self {
            Self::Operator => actor.agency.operator,
            Self::OneOf(users) => users.contains(&actor.profile.user),
            Self::Colleague { agency, or_operator, except } => {
                (actor.agency.id == *agency || (*or_operator && actor.agency.operator))
                    && !except.contains(&actor.profile.user)
            }
        }
    }
}

/// The steps in their order, given the present state.
pub(super) fn tasks<'a>(view: &dyn View, proposal: &'a Proposal) -> Step<Vec<Task<'a>>> {
    let proposer = &proposal.proposed.by;
    let by_proposer = || By::only(proposer);
    let Team { administrators, small_team, .. } = view.state().team()?;
    let other_administrator = By::except(administrators.clone(), proposer);
    let steps = match &proposal.bundle {
        Bundle::Accounts(accounts) => {
            let of_one = |account: &'a Account| {
                let steps = of_account(account, proposer, &other_administrator).into_iter();
                steps.map(move |(by, action)| Task { by, action, account: Some(&account.user) })
            };
            return Ok(accounts.iter().flat_map(of_one).collect());
        }
        Bundle::Replacement(it) => {
            let mut steps = of_account(&it.successor, proposer, &other_administrator);
            steps.retain(|(_, action)| !matches!(action, Action::Appoint(_)));
            steps.extend([
                (by_proposer(), Action::SigningKey(&it.successor.user, &it.key)),
                (other_administrator, Action::Replace(it)),
                (By::except(administrators, &it.leaving), Action::Retire(&it.leaving)),
            ]);
            steps
        }
        Bundle::Partner(partner) => of_partner(view, partner, proposer)?,
        Bundle::SigningKey((user, key)) => {
            let holder = existing_account(view, user)?;
            let mut superiors = common::agency(view, &holder.agency)?.national;
            superiors.extend(holder.control_officer.into_iter().chain(administrators.iter().cloned()));
            let mut steps = vec![(By::except(superiors, user), Action::SigningKey(user, key))];
            // A second administrator must agree, because the one who made the holder's invitation could have used it to
            // sign in as the holder.
            if small_team && administrators.iter().filter(|it| *it != user).count() >= 2 {
                steps.push((other_administrator, Action::Second));
            }
            steps
        }
        Bundle::Invitation((user, digest)) => {
            let mut steps = vec![(by_proposer(), Action::Invite(user, digest))];
            // Another administrator must agree, as in `team::consent`. Otherwise one administrator could reset
            // another's password, sign in as them, and so pass every two-person rule alone.
            if small_team && (administrators.contains(proposer) || administrators.contains(user)) {
                let others: Vec<UserId> =
                    administrators.into_iter().filter(|it| it != proposer && it != user).collect();
                if others.is_empty() {
                    let text = "no other administrator can approve it; an administrator proposes their own invitation";
                    return Err(rejected(RefusalCode::SecondPerson, text));
                }
                steps.push((By::OneOf(others), Action::Agree));
            } else if waiting::is_guarded(view, proposal.proposed.at, proposer, user)? {
                steps.push((second_for_reset(view, proposer, user)?, Action::Agree));
            }
            steps
        }
        Bundle::Delegation(users) => {
            if !users.contains(proposer) {
                return Err(rejected(
                    RefusalCode::NotEntitled,
                    "one of the two people whom it names proposes a delegation",
                ));
            }
            vec![
                (by_proposer(), Action::Agree),
                (By::except(users.iter().cloned().collect(), proposer), Action::Delegate),
            ]
        }
        Bundle::Profile(on) => {
            let national = common::agency(view, &existing_account(view, proposer)?.agency)?.national;
            vec![(by_proposer(), Action::Agree), (By::except(national, proposer), Action::SetProfile(*on))]
        }
        Bundle::Passkeys(required) => {
            let national = common::agency(view, &existing_account(view, proposer)?.agency)?.national;
            vec![(by_proposer(), Action::Agree), (By::except(national, proposer), Action::RequirePasskeys(*required))]
        }
        Bundle::TrustRoots(roots) => {
            vec![
                (by_proposer(), Action::VouchForRoots),
                (By::Operator, Action::TrustRoots(roots, proposal.proposed.at)),
            ]
        }
        Bundle::Change(change) => vec![(waiting::approvers(view, proposer, change)?, Action::Release(change))],
    };
    Ok(steps.into_iter().map(|(by, action)| Task { by, action, account: None }).collect())
}

/// Who may be the second person of a reset: any control officer but the proposer and the account's holder. The holder
/// would be approving an invitation to their own account that another person has made.
fn second_for_reset(view: &dyn View, proposer: &UserId, user: &UserId) -> Step<By> {
    let (holder, proposer_agency) =
        (existing_account(view, user)?, common::agency(view, &existing_account(view, proposer)?.agency)?);
    let except = vec![proposer.clone(), user.clone()];
    if proposer_agency.operator
        && proposer_agency.is_national(user)
        && proposer_agency.national.iter().all(|it| except.contains(it))
        && user != proposer
    {
        let text = "no other national control officer can approve it; ask the holder to propose their own invitation";
        return Err(rejected(RefusalCode::SecondPerson, text));
    }
    Ok(By::Colleague { agency: holder.agency, or_operator: true, except })
}

fn of_account<'a>(account: &'a Account, proposer: &UserId, other_administrator: &By) -> Vec<(By, Action<'a>)> {
    let Account { user, eligibility, .. } = account;
    let (by_proposer, officer) = (|| By::only(proposer), || By::only(&account.control_officer));
    let mut steps = vec![(by_proposer(), Action::Request(account))];
    steps.extend(account.justification.as_deref().map(|need| (by_proposer(), Action::Justify(user, need))));
    steps.push((By::Operator, Action::Investigation(account)));
    for (course, passed) in [(CourseKind::Awareness, eligibility.course), (CourseKind::Ncic, eligibility.ncic)] {
        steps.extend(passed.map(|when| (By::Operator, Action::Passed(user, course, when))));
    }
    steps.extend([(By::Operator, Action::Nationality(account)), (By::Operator, Action::Approve(user))]);
    steps.extend(account.built_in_role.map(|role| (officer(), Action::GrantBuiltIn(user, role))));
    steps.extend(account.roles.iter().map(|role| (officer(), Action::Grant(user, role))));
    if account.built_in_role == Some(BuiltInRole::Administrator) {
        steps.extend([(by_proposer(), Action::Agree), (other_administrator.clone(), Action::Appoint(user))]);
    }
    // The proposer knows the invitation's secret, and so must be somebody who may issue it.
    steps.extend(account.invitation.as_ref().map(|digest| (by_proposer(), Action::Invite(user, digest))));
    steps
}

fn of_partner<'a>(view: &dyn View, partner: &'a Partner, proposer: &UserId) -> Step<Vec<(By, Action<'a>)>> {
    let (state, existing) = (view.state(), AGENCIES.read(view, &partner.agency.id)?);
    let mut steps = Vec::new();
    let lacks_kind = state.enforces(Control::AgencyKinds)? && state.agency_kind(&partner.agency.id)?.is_none();
    if existing.is_none() || lacks_kind {
        steps.push((By::Operator, Action::ListAgency(partner)));
    }
    if partner.accepts_level_one && existing.is_none_or(|agency| !agency.accepts_level_one) {
        steps.push((By::Operator, Action::AcceptLevelOne(partner)));
    }
    steps.push((By::only(proposer), Action::Draft(partner)));
    steps.extend(partner.charter.as_ref().map(|charter| (By::only(proposer), Action::Charter(charter))));
    let advance = |step| (By::Operator, Action::Advance(partner, step));
    steps.extend([advance(AgreementStep::Review), advance(AgreementStep::Approve)]);
    steps.extend(partner.api_key.as_ref().map(|terms| (By::Operator, Action::IssueKey(terms))));
    for declaration in &partner.interfaces {
        steps.push((By::Operator, Action::Declare(declaration)));
        steps.extend(declaration.enabled.then_some((By::Operator, Action::ConfirmInterface(declaration))));
    }
    Ok(steps)
}

/// Whether a person could be asked to take one of a proposal's steps, by one of these functions.
pub(super) fn has_step_for(
    view: &dyn View,
    proposal: &Proposal,
    person: &Profile,
    functions: &BTreeSet<Function>,
    now: UnixMillis,
) -> Read<bool> {
    if functions.is_empty() {
        return Ok(false);
    }
    let tasks = allowed(tasks(view, proposal))?.unwrap_or_default();
    for function in functions {
        if let Some(actor) = allowed(entitled(view, person.clone(), *function, now))?
            && tasks.iter().any(|task| task.action.function() == *function && task.by.admits(&actor))
        {
            return Ok(true);
        }
    }
    Ok(false)
}

impl Action<'_> {
    /// The function and the audit event of the ordinary command.
    fn spec(&self) -> (Function, EventKind) {
        match self {
            Self::Request(_) => (Function::UserRequest, EventKind::UserRequest),
            Self::Justify(..) => (Function::UserRequest, EventKind::PersonnelWrite),
            Self::Investigation(_) | Self::Passed(..) | Self::Nationality(_) => {
                (Function::StandingRecord, EventKind::Standing)
            }
            Self::Approve(_) => (Function::UserApprove, EventKind::UserApprove),
            Self::GrantBuiltIn(..) | Self::Grant(..) => (Function::FunctionGrant, EventKind::Grant),
            Self::Invite(..) | Self::SigningKey(..) => (Function::FunctionGrant, EventKind::Enrol),
            Self::ListAgency(_) => (Function::AgencyAdministration, EventKind::RegisterWrite),
            Self::AcceptLevelOne(_) => (Function::AgencyAdministration, EventKind::AgencyPut),
            Self::Draft(_) => (Function::AgreementDraft, EventKind::AgreementDraft),
            Self::Charter(_) => (Function::AgreementDraft, EventKind::RegisterWrite),
            Self::Advance(_, step) => (step.function(), EventKind::AgreementAdvance),
            Self::IssueKey(_) => (Function::AgreementApprove, EventKind::ApiKeyIssue),
            Self::Declare(_) | Self::ConfirmInterface(_) => (Function::InterfaceManage, EventKind::InterfaceChange),
            Self::Agree | Self::Second | Self::Appoint(_) | Self::Delegate => {
                (Function::FunctionGrant, EventKind::Assign)
            }
            Self::Replace(_) => (Function::FunctionGrant, EventKind::Assign),
            Self::Retire(_) => (Function::FunctionGrant, EventKind::UserClose),
            Self::SetProfile(_) | Self::RequirePasskeys(_) => (Function::FunctionGrant, EventKind::RegisterWrite),
            Self::VouchForRoots | Self::TrustRoots(..) => (trust::FUNCTION, EventKind::TablePut),
            Self::Release(change) => {
                let kind = match change {
                    Change::Policies(_) | Change::SourceLimit(_) => EventKind::Administration,
                    Change::Classes(_) | Change::EntryRules(_) => EventKind::TablePut,
                    Change::Grant(_) => EventKind::Grant,
                    Change::Role(_) => EventKind::RolePut,
                };
                (change.function(), kind)
            }
        }
    }

    pub fn function(&self) -> Function {
        self.spec().0
    }

    pub fn event_kind(&self) -> EventKind {
        self.spec().1
    }

    /// Whether this step is a joint action of the proposer and the signer who performs it.
    pub fn is_joint(&self) -> bool {
        matches!(
            self,
            Self::Appoint(_)
                | Self::Replace(_)
                | Self::Delegate
                | Self::SetProfile(_)
                | Self::RequirePasskeys(_)
                | Self::TrustRoots(..)
        )
    }

    /// Performs this step as `actor`, who may use the step's function and who signed the proposal at the time `signed`.
    pub fn perform(
        &self,
        view: &dyn View,
        context: Context,
        proposer: &UserId,
        actor: &Actor,
        signed: UnixMillis,
    ) -> Step<Done> {
        let pair = [proposer, &actor.profile.user];
        let change = |user: &UserId, change: UserChange| change_account(view, actor, user, &change);
        let standing = |user: &UserId, fact: StandingFact| change(user, UserChange::Standing(fact));
        match *self {
            Self::Request(account) => request_account(view, actor, account),
            Self::Justify(user, need) => personnel::record(
                view,
                actor,
                user,
                &Fact::Justification(need.into()),
                existing_account(view, user)?.version,
            ),
            Self::Investigation(Account { user, eligibility, .. }) => {
                let (kind, completed) = (eligibility.investigation, eligibility.completed.or_signed(signed));
                standing(user, StandingFact::Background(Background { kind, completed, adjudicated: true }))
            }
            Self::Passed(user, CourseKind::Awareness, when) => {
                standing(user, StandingFact::Course(when.or_signed(signed)))
            }
            Self::Passed(user, CourseKind::Ncic, when) => standing(user, StandingFact::Ncic(when.or_signed(signed))),
            Self::Nationality(Account { user, eligibility, .. }) => {
                let foreign_service_national = eligibility.foreign_service_national;
                let nationality = Nationality { national: !foreign_service_national, foreign_service_national };
                standing(user, StandingFact::Nationality(nationality))
            }
            Self::Approve(user) => change(user, UserChange::Approve(())),
            Self::GrantBuiltIn(user, role) => grant_built_in(view, context, actor, user, role),
            Self::Grant(user, role) => change(user, UserChange::Grant(Grant::Role(role.clone()))),
            Self::Invite(user, digest) => change(user, UserChange::Enrol(*digest)),
            Self::SigningKey(user, key) => change(user, UserChange::SigningKey(*key)),
            Self::ListAgency(partner) => register::put(view, context, actor, &Item::Agency(partner.agency.clone()), 0),
            Self::AcceptLevelOne(partner) => {
                let accepting = Agency { accepts_level_one: true, ..common::agency(view, &partner.agency.id)? };
                agency::put(view, actor, &accepting, accepting.version)
            }
            Self::Draft(Partner { agency, agreement: id, terms, .. }) => {
                if AGREEMENTS.read(view, &(agency.id.clone(), id.clone()))?.is_some() {
                    let text = format!("{} already has the agreement {id}; choose another name", agency.id);
                    return Err(rejected(RefusalCode::WrongState, text));
                }
                agreement::draft_as(view, actor, &agency.id, id, terms, 0)
            }
            Self::Charter(charter) => register::put(view, context, actor, &Item::Charter(charter.clone()), 0),
            Self::Advance(Partner { agency, agreement: id, .. }, step) => {
                let version = AGREEMENTS.read(view, &(agency.id.clone(), id.clone()))?.map_or(0, |it| it.version);
                agreement::advance_as(view, actor, &agency.id, id, step, version)
            }
            Self::IssueKey(terms) => api_key::issue_as(view, actor, terms),
            Self::Declare(declaration) => {
                if INTERFACES.read(view, &declaration.name)?.is_some() {
                    let text = format!("there is already an interface {}; choose another name", declaration.name);
                    return Err(rejected(RefusalCode::WrongState, text));
                }
                declare::put_as(view, actor, declaration, 0)
            }
            Self::ConfirmInterface(declaration) => {
                let done = declare::put_as(view, actor, declaration, 1)?;
                // If the first person's step no longer counts, the rule stores a new proposal instead of approving.
                match done.changed.change {
                    Some(ChangeKind::Approved) => Ok(done),
                    _ => Err(rejected(RefusalCode::SecondPerson, "two people must agree to an interface")),
                }
            }
            Self::Agree | Self::Second => Ok(unchanged()),
            Self::VouchForRoots => actor.require_operating_agency().map(|()| unchanged()),
            Self::TrustRoots(roots, proposed) => trust::approve(view, actor, proposer, proposed, roots),
            Self::Appoint(user) => {
                let before = existing_account(view, user)?;
                let mut after = before.clone();
                let writes = team::appoint(view, pair, &mut after)?;
                let mut done = put_profile(&before, after, actor.now)?;
                done.writes.extend(writes);
                Ok(done)
            }
            Self::Replace(it) => team::replace(view, context, pair, &it.leaving, &it.successor.user),
            Self::Retire(user) => {
                let mut done = change(user, UserChange::Close(()))?;
                rows::withdraw_all(view, user, &actor.stamp(), &mut done)?;
                Ok(done)
            }
            Self::Delegate => team::delegate(view, context, pair),
            Self::SetProfile(on) => team::set_profile(view, context, pair, on),
            Self::Release(change) => waiting::apply(view, context, proposer, change),
            Self::RequirePasskeys(required) => passkey::require(view, context, pair, required),
        }
    }
}

fn unchanged() -> Done {
    let changed = Changed { id: RecordId::default(), version: 0, change: None };
    Done { writes: Vec::new(), changed, also: Vec::new(), floors: Vec::new() }
}

/// Changes the present version of an account.
fn change_account(view: &dyn View, actor: &Actor, user: &UserId, change: &UserChange) -> Step<Done> {
    user::apply(view, actor, &target_account(view, user, existing_account(view, user)?.version)?, change)
}

fn request_account(view: &dyn View, actor: &Actor, account: &Account) -> Step<Done> {
    let personal = PROPOSED_USERS.read(view, &account.user)?.and_then(|it| it.personal);
    let personal =
        personal.ok_or_else(|| rejected(RefusalCode::WrongState, "the holder's personal data is missing"))?;
    let Account { user, agency, category, control_officer, supervisors, stations, datasets, certificates, .. } =
        account.clone();
    // The content digest is left empty, because it serves only to recognise retries of `RequestUser`.
    let content = Token::default();
    let draft = AccountDraft {
        user,
        agency,
        category,
        control_officer,
        supervisors,
        stations,
        datasets,
        certificates,
        content,
    };
    request(view, actor, &draft, &personal)
}

/// Creates the role first if the cluster lacks it. The grant follows the usual rule (R21).
fn grant_built_in(view: &dyn View, context: Context, actor: &Actor, user: &UserId, role: BuiltInRole) -> Step<Done> {
    let (role, creation) = team::role_for(view, role, &actor.stamp())?;
    let mut staged = Overlay::new(view.state());
    staged.write((context.index, view.level()?), Vec::from_iter(creation.clone()))?;
    let mut done = change_account(&staged, actor, user, &UserChange::Grant(Grant::Role(role.id.clone())))?;
    if let Some(write) = creation {
        let object = RecordId::of_object("role", role.id.as_str());
        done.writes.insert(0, write);
        done.also.push(ChangedRecord::new(object, role.version, ChangeKind::Created));
    }
    Ok(done)
}
