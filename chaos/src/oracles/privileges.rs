//! The history of accounts and privileges, rebuilt from the rows that the directory's replicas wrote, so that the check
//! does not depend on the node's own authorisation state.
//!
//! Authorisation uses a directory replica that is at most two seconds stale. So an answered call must have been allowed
//! by some directory state between two seconds before its start and its end.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use model::access::function::Function;
use model::access::grants::Grants;
use model::access::people::principal::{grants_by, principal};
use model::access::people::{Agency, Agreement, Memorandum, Profile, Role};
use model::access::policy_bundle::PolicyBundle;
use model::access::principal::Principal;
use model::access::session::Session;
use model::access::standing::{function_denials, standing_denials};
use model::base::codec;
use model::base::ids::{AgencyId, UserId};
use model::base::limits::DECISION_VALID_MS;
use model::base::time::UnixMillis;
use raft::machine::State;
use raft::storage::{self, Reader, Visit};

use super::Case;
use super::dated::CLOCK_WRONG_MS;
use crate::clock::EPOCH_MS;
use crate::history::{Answer, Call, Operation};
use crate::people;

/// Allows for clock drift and for the time that authorisation takes.
const SLACK_MS: u64 = 200;

/// The directory's account rows at one moment.
#[derive(Default, Clone)]
struct Rows(BTreeMap<Vec<u8>, Vec<u8>>);

impl Reader for Rows {
    fn get(&self, key: &[u8]) -> storage::Result<Option<Vec<u8>>> {
        Ok(self.0.get(key).cloned())
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> storage::Result<()> {
        for (key, value) in self.0.range(from.to_vec()..to.to_vec()) {
            if !visit(key, value) {
                break;
            }
        }
        Ok(())
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: &mut Visit<'_>) -> storage::Result<()> {
        for (key, value) in self.0.range(from.to_vec()..to.to_vec()).rev() {
            if !visit(key, value) {
                break;
            }
        }
        Ok(())
    }
}

/// The data from which an account's authorisation facts are derived.
pub struct Account {
    pub profile: Profile,
    agency: Agency,
    roles: Vec<Role>,
    agreements: Vec<Agreement>,
    memoranda: Vec<Memorandum>,
}

/// The directory's accounts, sessions and policies, from `at_ms` until the next change.
pub struct Moment {
    pub at_ms: u64,
    accounts: Rc<BTreeMap<String, Account>>,
    sessions: Rc<Vec<Session>>,
    /// The functions that the access policies in force deny to strangers (the simulated users whose purpose is
    /// `ROAMING`).
    curfews: Rc<BTreeSet<Function>>,
}

/// All moments, in order.
#[derive(Default)]
pub struct Privileges {
    moments: Vec<Moment>,
    /// A cache of callers' grants, by the start position of the call, since several oracles need them.
    possible_grants: RefCell<BTreeMap<u64, Rc<[Grants]>>>,
}

impl Privileges {
    /// Builds the history from the observed rows.
    pub fn gather(history: &[crate::monitor::SeenPrivileges]) -> Self {
        let mut rows = Rows::default();
        let mut moments: Vec<Moment> = Vec::new();
        for seen in history {
            let mut touched: BTreeSet<u8> = BTreeSet::new();
            for (key, value) in &seen.rows {
                touched.extend(key.first());
                match value {
                    Some(value) => drop(rows.0.insert(key.clone(), value.clone())),
                    None => drop(rows.0.remove(key)),
                }
            }
            let last = moments.last();
            let any = |tags: &[u8]| last.is_none() || tags.iter().any(|tag| touched.contains(tag));
            let accounts = match last.filter(|_| !any(&[0x60, 0x61, 0x62, 0x63, 0x64, 0x66])) {
                Some(last) => last.accounts.clone(),
                None => Rc::new(accounts(&rows)),
            };
            let sessions = match last.filter(|_| !any(&[0x70])) {
                Some(last) => last.sessions.clone(),
                None => Rc::new(sessions(&rows)),
            };
            let curfews = match last.filter(|_| !any(&[0x6d])) {
                Some(last) => last.curfews.clone(),
                None => Rc::new(curfews(&rows)),
            };
            moments.push(Moment { at_ms: seen.at_ms, accounts, sessions, curfews });
        }
        Self { moments, possible_grants: RefCell::default() }
    }

    /// The directory's states between two times.
    pub fn between(&self, from_ms: u64, to_ms: u64) -> &[Moment] {
        let first = self.moments.partition_point(|moment| moment.at_ms <= from_ms).saturating_sub(1);
        let end = self.moments.partition_point(|moment| moment.at_ms <= to_ms);
        self.moments.get(first..end.max(first)).unwrap_or_default()
    }

    /// The states by which a call may have been authorised.
    pub fn of_call(&self, case: &Case<'_>, operation: &Operation) -> &[Moment] {
        let ended = operation.ended.as_ref().map_or(u64::MAX, |(_, at, _)| *at);
        let is_refused_at_a_lane =
            operation.error().is_some() && people::purpose_of(&operation.user) == crate::workload::PURPOSE;
        // An island authorises by an arbitrarily stale replica, and a refusal does not show whether it came from an island.
        if case.evidence.is_decided_offline(operation) || (case.run.world.port.is_some() && is_refused_at_a_lane) {
            return self.between(0, ended);
        }
        // A machine that was suspended does not know its copy's age until it hears from a peer.
        let suspensions = case
            .run
            .suspensions
            .values()
            .flatten()
            .filter(|(from, to)| *from <= ended && operation.begun_ms <= to + CLOCK_WRONG_MS);
        let suspended_ms: u64 = suspensions.map(|(from, to)| to - from).sum();
        self.between(operation.begun_ms.saturating_sub(DECISION_VALID_MS + SLACK_MS + suspended_ms), ended)
    }
}

fn accounts(rows: &Rows) -> BTreeMap<String, Account> {
    let state = State(rows);
    let profiles = state.profiles(None, 1_000).map(|page| page.rows).unwrap_or_default();
    let account = |profile: Profile| {
        let roles = profile.roles.keys().filter_map(|role| state.role(role).ok().flatten()).collect();
        Some(Account {
            agency: state.agency(&profile.agency).ok().flatten()?,
            roles,
            agreements: state.agreements(&profile.agency).ok()?,
            memoranda: state.memoranda_for(&profile.user, &profile.agency).ok()?,
            profile,
        })
    };
    profiles.into_iter().filter_map(account).map(|account| (account.profile.user.to_string(), account)).collect()
}

fn sessions(rows: &Rows) -> Vec<Session> {
    let rows = rows.0.range(vec![0x70]..vec![0x71]);
    rows.filter_map(|(_, value)| codec::decode::<Session>(value).ok()).collect()
}

fn curfews(rows: &Rows) -> BTreeSet<Function> {
    let text = State(rows).policy_bundle().ok().flatten().map(|PolicyBundle { text, .. }| text).unwrap_or_default();
    people::CURFEWS.into_iter().filter(|function| text.contains(&people::curfew(*function))).collect()
}

impl Account {
    fn principal(&self, at: UnixMillis) -> Principal {
        principal(&self.profile, &self.agency, &self.roles, &self.agreements, &self.memoranda, at)
    }
}

impl Moment {
    /// Whether two moments share their accounts and policies. Detects this only if one was derived from the other.
    fn has_same_access(&self, other: &Self) -> bool {
        Rc::ptr_eq(&self.accounts, &other.accounts) && Rc::ptr_eq(&self.curfews, &other.curfews)
    }

    /// The account of a user.
    pub fn account(&self, user: &str) -> Option<&Account> {
        self.accounts.get(user)
    }

    /// The reasons for denying a user a function at a time; empty if it is allowed.
    pub fn denial_reasons(&self, user: &str, function: Function, at: UnixMillis) -> Vec<String> {
        let Some(account) = self.account(user) else { return vec!["no account".into()] };
        let principal = account.principal(at);
        let denials = standing_denials(&principal, at).into_iter().chain(function_denials(&principal, function, at));
        let mut why: Vec<String> = denials.map(|denial| denial.to_string()).collect();
        if people::purpose_of(user) == people::ROAMING && self.curfews.contains(&function) {
            why.push("the policies in force".into());
        }
        why
    }

    /// Whether a user has a valid session.
    pub fn has_session(&self, user: &UserId) -> bool {
        let epoch = self.account(user.as_str()).map(|account| account.profile.epoch);
        let is_of_user = |session: &&Session| session.user == *user;
        self.sessions.iter().filter(is_of_user).any(|session| Some(session.epoch) == epoch && !session.locked)
    }

    /// A user's visibility grants for a function at a time.
    pub fn grants(&self, user: &str, function: Function, at: UnixMillis) -> Option<Grants> {
        let account = self.account(user)?;
        Some(grants_by(&account.principal(at), function, (&account.agreements, &account.memoranda), at))
    }
}

/// The function that a call requires in a world with authentication.
pub fn function_of(operation: &Operation) -> Option<Function> {
    Some(match &operation.call {
        Call::Inspect { .. } => Function::PrimaryQuery,
        Call::Dispose { .. } | Call::Correct { .. } => Function::CrossingRecord,
        Call::Crossings { .. } | Call::Archive | Call::Travels { .. } | Call::GetCrossing { .. } => {
            Function::QueryHistory
        }
        Call::Manifest { .. } | Call::Updates => Function::ManifestSubmit,
        Call::Hold { .. } => Function::LegalHold,
        Call::Purge { .. } | Call::Certificates => Function::RetentionManage,
        Call::Queue | Call::Note { .. } | Call::PartyNote { .. } => Function::SecondaryInspect,
        Call::Link { .. } | Call::Issue { .. } => Function::RecordCreate,
        Call::DocumentChange { .. } => Function::RecordUpdate,
        Call::DocumentFeed { .. } => Function::DocumentFeed,
        // Only late hits are acknowledged in a world with authentication.
        Call::LateHits | Call::Acknowledge { .. } => Function::IslandAuthorise,
        Call::Rebalanced { .. } => return None,
        Call::EndLink { .. } => Function::RecordRemove,
        Call::Walk { .. } => Function::RecordView,
        Call::Advance { message, .. } if message.step == "approve" => Function::LookoutApprove,
        Call::DecideEdit { message, .. } if message.decision != "withdraw" => Function::LookoutApprove,
        Call::Advance { .. } | Call::DecideEdit { .. } => Function::LookoutUpdate,
        Call::Create { .. } => Function::LookoutCreate,
        Call::Update { .. } => Function::LookoutUpdate,
        Call::Remove { .. } => Function::LookoutRemove,
        Call::Override { .. } => Function::OverrideRecord,
        Call::EndOverride { .. } => Function::OverrideEnd,
        Call::Get { .. } => Function::RecordView,
        Call::Screen { .. } if people::purpose_of(&operation.user) == crate::workload::PURPOSE => {
            Function::PrimaryQuery
        }
        Call::Screen { .. } | Call::Find { .. } => Function::SubjectQuery,
        Call::Arrange { .. } => Function::ManifestView,
        Call::Vet { .. } | Call::Vetting(_) | Call::ClearedMatch(_) => Function::BatchVetting,
        Call::Declare { .. } => Function::InterfaceManage,
        // A partner's system has no account. `Fed` judges what it gets.
        Call::Feed { .. } => return None,
        Call::Import { .. } => Function::ListImport,
        Call::ReadAudit { .. } | Call::Checkpoint { .. } => Function::AuditRead,
        Call::List { .. } => Function::RecordList,
        Call::History { .. } => Function::RecordHistory,
        Call::LogOn { .. } | Call::Operate { .. } => return None,
    })
}

/// The time at which a call was authorised: its event's time, or else its start.
pub fn decided_at(case: &Case<'_>, operation: &Operation) -> UnixMillis {
    let receipt = match operation.answer() {
        Some(Answer::Screened(answer)) => answer.audit.as_ref(),
        Some(Answer::Inspected(answer)) => answer.audit.as_ref(),
        Some(Answer::Crossed(answer)) => answer.audit.as_ref(),
        Some(Answer::Crossing(answer)) => answer.audit.as_ref(),
        Some(Answer::Walked(answer)) => answer.audit.as_ref(),
        Some(Answer::Record(answer)) => answer.audit.as_ref(),
        Some(Answer::Listed(answer)) => answer.audit.as_ref(),
        Some(Answer::Versions(answer)) => answer.audit.as_ref(),
        Some(Answer::Audit(answer)) => answer.audit.as_ref(),
        _ => None,
    };
    let event = receipt.and_then(|audit| case.evidence.event(&audit.receipt));
    UnixMillis(event.map_or(EPOCH_MS + operation.begun_ms, |event| event.leaf.header.at_ms))
}

/// The caller's distinct grants in the moments that allowed the call. Empty in a world without authentication.
pub fn possible_grants(case: &Case<'_>, operation: &Operation) -> Rc<[Grants]> {
    let known = case.privileges.possible_grants.borrow().get(&operation.begun).cloned();
    known.unwrap_or_else(|| {
        let found: Rc<[Grants]> = seen_by(case, operation).into();
        case.privileges.possible_grants.borrow_mut().insert(operation.begun, found.clone());
        found
    })
}

fn seen_by(case: &Case<'_>, operation: &Operation) -> Vec<Grants> {
    let Some(function) = function_of(operation) else { return Vec::new() };
    if case.evidence.is_decided_offline(operation) {
        let (user, agency) = (UserId::new(&operation.user), AgencyId::new(people::agency_of(&operation.user)));
        return user.into_iter().zip(agency).map(|(user, agency)| Grants::none(user, agency)).collect();
    }
    let at = decided_at(case, operation);
    let (mut possible_grants, mut last): (Vec<Grants>, Option<&Moment>) = (Vec::new(), None);
    for moment in case.privileges.of_call(case, operation) {
        // Most moments differ only in their sessions.
        if last.replace(moment).is_some_and(|last| last.has_same_access(moment)) {
            continue;
        }
        if moment.denial_reasons(&operation.user, function, at).is_empty()
            && let Some(grants) = moment.grants(&operation.user, function, at)
            && !possible_grants.contains(&grants)
        {
            possible_grants.push(grants);
        }
    }
    possible_grants
}
