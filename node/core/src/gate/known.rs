//! A cache of callers built from this node's directory replica, one for each version of their inputs.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use access::{Bundle, Memo, Request, Verdict};
use model::access::function::Function;
use model::access::grants::Grants;
use model::access::people::floor::Epochs;
use model::access::people::principal::{epochs, grant_lists, grants_by, links_of, narrowed, system_principal};
use model::access::people::{Agency, Agreement, Memorandum, Profile};
use model::access::principal::{Category, Principal};
use model::access::team::under_profile;
use model::base::ids::{AgencyId, UserId};
use model::base::known_bugs::{KnownBug, planted};
use model::base::time::UnixMillis;
use model::storage::Value;
use model::storage::tables::PROFILES;
use raft::error::GroupError;
use raft::group::Group;
use raft::machine::Facts;

/// The cache size. When it is full, the next entry in id order is evicted.
const CACHED_MAX: usize = 8_192;
/// A caller is rebuilt after this long, because memoranda and agreements start and end with time. Account dates are
/// checked in every decision.
const FRESH_FOR_MS: u64 = 1_000;

/// A cached caller: its principal and grants, and the directory data that they were built from.
#[derive(Debug)]
pub struct Known {
    pub principal: Principal,
    /// Cached policy decisions. They are reused when the caller is rebuilt with exactly the same `principal`.
    verdicts: Arc<Memo>,
    /// An administrator under the small-team profile.
    small_team: bool,
    pub agency: Agency,
    pub epochs: Epochs,
    /// The grants for every function, if no agreement or memorandum distinguishes functions.
    grants: Arc<Grants>,
    agreements: Vec<Agreement>,
    memoranda: Vec<Memorandum>,
    /// A lower bound on the directory's applied index when it was read.
    pub directory_index: u64,
    privilege_changes: u64,
    version: u64,
    /// The stored row of the account. Empty for a system.
    row: Vec<u8>,
    made_at: UnixMillis,
}

/// The state of the directory that a [`Known`] is built from.
struct Provenance {
    privilege_changes: u64,
    version: u64,
    row: Vec<u8>,
    directory_index: u64,
    made_at: UnixMillis,
}

impl Known {
    /// Whether this is a user whose account had exactly this stored row.
    fn is_built_from(&self, row: &[u8]) -> bool {
        self.version > 0 && self.row == row
    }

    /// The policies' decision on a request by this caller.
    pub fn decide(&self, bundle: &Bundle, request: Request) -> Arc<Verdict> {
        match self.as_holder_of(request.function) {
            Cow::Borrowed(_) => self.verdicts.decide(bundle, request),
            Cow::Owned(principal) => Arc::new(bundle.decide(&principal, &request)),
        }
    }

    /// The principal to check when the caller uses `function`. It differs from `self.principal` only for an
    /// administrator under the small-team profile.
    pub fn as_holder_of(&self, function: Function) -> Cow<'_, Principal> {
        let changed = if self.small_team { under_profile(&self.principal, function) } else { None };
        changed.map_or(Cow::Borrowed(&self.principal), Cow::Owned)
    }

    /// Whether the caller may be the supervisor who reviews another person's work.
    pub fn supervises(&self) -> bool {
        self.small_team || self.principal.category == Category::Supervisor
    }

    /// The caller's grants for one function.
    pub fn grants(&self, function: Function, now: UnixMillis) -> Arc<Grants> {
        let is_same_for_all_functions = self.agreements.is_empty() && self.memoranda.is_empty();
        if is_same_for_all_functions || planted(KnownBug::VerbsNotToldApart) {
            return self.grants.clone();
        }
        Arc::new(grants_by(&self.principal, function, (&self.agreements, &self.memoranda), now))
    }

    /// The ids of the current agreements under which the caller uses a function.
    pub fn agreed(&self, function: Function, now: UnixMillis) -> Vec<String> {
        let by = |one: &&Agreement| one.in_force(now) && one.terms.functions.contains(&function);
        self.agreements.iter().filter(by).map(|one| one.id.to_string()).collect()
    }

    /// The principal restricted to one function, as used for its grants.
    pub fn by(&self, function: Function, now: UnixMillis) -> Cow<'_, Principal> {
        if self.agreements.is_empty() && self.memoranda.is_empty() {
            return Cow::Borrowed(&self.principal);
        }
        Cow::Owned(narrowed(&self.principal, function, (&self.agreements, &self.memoranda), now))
    }
}

#[derive(Default)]
pub struct Callers(Mutex<BTreeMap<(AgencyId, UserId), Arc<Known>>>);

/// Why a caller cannot be built.
#[derive(Debug)]
pub enum Unknown {
    /// There is no such account, or system, at this agency.
    Nobody,
    Group(GroupError),
    /// The caller cannot be expressed for the policies. This is refused and raises an alarm.
    Policies(String),
}

impl From<GroupError> for Unknown {
    fn from(error: GroupError) -> Self {
        Self::Group(error)
    }
}

impl Callers {
    /// A user with an account.
    pub fn person(
        &self,
        directory: &Group,
        bundle: &Bundle,
        agency: &AgencyId,
        user: &UserId,
        now: UnixMillis,
    ) -> Result<Arc<Known>, Unknown> {
        // Read this counter before the state, so that any later change shows as a new number.
        let privilege_changes = directory.machine().progress_now().powers;
        let cached = self
            .cached(agency, user)
            .filter(|known| known.privilege_changes == privilege_changes && now.since(known.made_at) < FRESH_FOR_MS);
        let key = PROFILES.key(user);
        // Compare the row itself. The applied index is announced only after a batch is stored, so relying on it could
        // pair a new session with an older account.
        if let Some(known) = &cached
            && let Some(Some(row)) = directory.machine().remembered(&key)
            && known.is_built_from(&row)
        {
            return Ok(known.clone());
        }
        // The inner `Err` is no failure: it holds the cached caller, which is still valid.
        let found = directory.read(|state| {
            let Some(row) = state.0.get(&key)? else { return Ok(None) };
            if let Some(known) = cached.as_ref().filter(|known| known.is_built_from(&row)) {
                return Ok(Some(Err(known.clone())));
            }
            let profile = Profile::from_row(&key, &row)?;
            if profile.agency != *agency {
                return Ok(None);
            }
            // A user's activity changes the stored row but not the profile's version, so the cached caller is still
            // valid.
            if let Some(known) = cached.filter(|known| known.version == profile.version) {
                return Ok(Some(Err(known)));
            }
            let index = state.position()?.applied.map_or(0, |id| id.index);
            let small_team = state.0.is_small_team_administrator(user)?;
            Ok(state.facts_of(&profile, now)?.map(|facts| Ok((facts, small_team, profile, row, index))))
        })?;
        match found {
            None => Err(Unknown::Nobody),
            Some(Err(known)) => Ok(known),
            Some(Ok((facts, small_team, profile, row, index))) => {
                let epochs = epochs(&profile, &facts.agency);
                let read = Provenance {
                    privilege_changes,
                    version: profile.version,
                    row,
                    directory_index: index,
                    made_at: now,
                };
                self.build_and_cache(bundle, facts, epochs, small_team, read)
            }
        }
    }

    /// A system of an agency, which acts under the agreements that name it and its certificate (R29).
    pub fn system(
        &self,
        directory: &Group,
        bundle: &Bundle,
        agency: &AgencyId,
        system: &UserId,
        certificate: &str,
        now: UnixMillis,
    ) -> Result<Arc<Known>, Unknown> {
        let privilege_changes = directory.machine().progress_now().powers;
        // Version 0 marks a system. Check it, so that a system never gets the cached rights of a user of the same name.
        let same = |known: &Arc<Known>| {
            known.version == 0
                && known.privilege_changes == privilege_changes
                && now.since(known.made_at) < FRESH_FOR_MS
        };
        if let Some(known) = self.cached(agency, system).filter(same) {
            return Ok(known);
        }
        let found = directory.read(|state| {
            let index = state.position()?.applied.map_or(0, |id| id.index);
            let Some(of) = state.agency(agency)? else { return Ok(None) };
            let links = links_of(state.agreements(agency)?, system, certificate);
            let Some(mut principal) = system_principal(&of, &links, system, now) else { return Ok(None) };
            let memoranda = grant_lists(&mut principal, state.memoranda_for(system, agency)?, now);
            Ok(Some((Facts { principal, agency: of, agreements: links, memoranda }, index)))
        })?;
        let (facts, index) = found.ok_or(Unknown::Nobody)?;
        let epochs = Epochs { user: 0, agency: facts.agency.epoch };
        let read = Provenance { privilege_changes, version: 0, row: Vec::new(), directory_index: index, made_at: now };
        self.build_and_cache(bundle, facts, epochs, false, read)
    }

    fn cached(&self, agency: &AgencyId, user: &UserId) -> Option<Arc<Known>> {
        let cached = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if planted(KnownBug::CallerOfAnother) {
            return cached.iter().find(|((of, _), _)| of == agency).map(|(_, known)| known.clone());
        }
        cached.get(&(agency.clone(), user.clone())).cloned()
    }

    fn build_and_cache(
        &self,
        bundle: &Bundle,
        facts: Facts,
        epochs: Epochs,
        small_team: bool,
        read: Provenance,
    ) -> Result<Arc<Known>, Unknown> {
        let Provenance { privilege_changes, version, row, directory_index, made_at } = read;
        let Facts { principal, agency, agreements, memoranda } = facts;
        // Inside the department no agreement is needed, and none distinguishes functions (R06).
        let agreements = if principal.agreement.is_some() { agreements } else { Vec::new() };
        let unchanged = self.cached(&principal.agency, &principal.user).filter(|before| before.principal == principal);
        let (verdicts, grants) = match unchanged {
            Some(before) => (before.verdicts.clone(), before.grants.clone()),
            None => {
                let memo =
                    Memo::new(bundle, &principal).map_err(|failed| Unknown::Policies(failed.errors.join("; ")))?;
                (Arc::new(memo), Arc::new(Grants::of(&principal)))
            }
        };
        let key = (principal.agency.clone(), principal.user.clone());
        let known = Arc::new(Known {
            principal,
            verdicts,
            small_team,
            agency,
            epochs,
            grants,
            agreements,
            memoranda,
            directory_index,
            privilege_changes,
            version,
            row,
            made_at,
        });
        let mut cached = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if cached.len() >= CACHED_MAX && !cached.contains_key(&key) {
            let next = cached.range(key.clone()..).next().or_else(|| cached.iter().next()).map(|(key, _)| key.clone());
            next.map(|next| cached.remove(&next));
        }
        cached.insert(key, known.clone());
        Ok(known)
    }
}
