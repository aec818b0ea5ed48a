//! Authorisation: checks account status, function, station, temporary assignment and object against the current
//! policies, using this node's directory replica. It runs once per request, and again for each write attempt.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use access::{Act, Bundle, BundleError, Library, Object, Recipient, Request, Verdict};
use model::access::api_key::KeyTerms;
use model::access::denial::Denial;
use model::access::function::Function;
use model::access::passkey;
use model::access::people::profile::AccountState;
use model::access::principal::{Category, ClassId};
use model::access::session::{
    Handle, LogOnPath, STEP_UP_FUNCTIONS, Session, SessionFault, banner_digest, digest_of, may_begin,
};
use model::access::standing::standing;
use model::access::team::CLOSED;
use model::audit::circumstances::{Circumstances, session_name};
use model::audit::merkle::Hash;
use model::base::error::{Refusal, RefusalCode};
use model::base::ids::{PortId, UserId};
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::{CLOCK_BEHIND_MAX_MS, DECISION_VALID_MS};
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::command::envelope::{Caller, Decision};
use model::storage::tables::{API_KEYS, TIME};
use prometheus::{IntCounter, IntCounterVec};
use raft::error::GroupError;
use raft::group::Group;
use raft::metrics::Registry;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::Admitted;
use super::alone::{OfflineSessions, waive_idle_limit};
use super::known::{Callers, Known, Unknown};
use super::need::Need;
use super::remedy::{Attempt, not_approved};
use super::second::{CrossChecks, Second};
use super::seen::Seen;
use super::sessions::Sessions;
use crate::runtime::error::ApiError;

/// The maximum staleness of a directory replica that is used for decisions, because an older one may have missed
/// revocations.
const FRESH: Duration = Duration::from_millis(DECISION_VALID_MS);

/// The caller's identity as proven by the connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Proof {
    /// A person, on a connection with this certificate.
    Person { certificate: Option<[u8; 32]> },
    /// A station's terminal, by its certificate. Only a session identifies the user.
    Terminal { certificate: Option<[u8; 32]>, station: PortId },
    /// A system, by the name in its certificate (R29) or by the digest of an API key.
    System { name: String, key: Option<Hash> },
    /// A user of a portal, whom only a session identifies. The digest is of the portal's name, so that its instances
    /// and renewed certificates share sessions.
    Portal { certificate: Option<Hash> },
}

/// The basis on which a request was authorised.
#[derive(Debug, Clone)]
pub struct Authorised {
    pub known: Arc<Known>,
    /// None if the call needs only a session.
    pub function: Option<Function>,
    pub session: Option<Session>,
    policies: (u64, Arc<Bundle>),
    proof: Proof,
    made_at: UnixMillis,
    /// Set if the call needs no session, or the work was ordered earlier in a session that accepted the banner.
    delegated: bool,
}

#[derive(Clone)]
pub struct AccessMetrics {
    denied: IntCounterVec,
    errors: IntCounter,
    cross_checks: CrossChecks,
}

impl AccessMetrics {
    #[rustfmt::skip]
    pub fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        Ok(Self {
            denied: registry.counter_vec("portcullis_denied_total",
                "Requests denied by access control, by rule code.", &["code"])?,
            errors: registry.counter("portcullis_policy_errors_total",
                "Requests denied because policy evaluation failed; indicates a policy or software bug.")?,
            cross_checks: CrossChecks::new(registry)?,
        })
    }
}

/// The cached policies. They are checked again when the directory's count of privilege changes differs from
/// `privilege_changes`.
struct InForce {
    privilege_changes: Option<u64>,
    version: u64,
    bundle: Option<Arc<Bundle>>,
}

/// Makes access decisions.
pub struct Authority {
    directory: Group,
    callers: Callers,
    library: Arc<Library>,
    built_in: Arc<Bundle>,
    in_force: Mutex<InForce>,
    seen: Seen,
    sessions: Sessions,
    alone: OfflineSessions,
    metrics: AccessMetrics,
}

impl Authority {
    /// Uses the directory's policies, or the built-in ones while it has none.
    pub fn new(
        directory: Group,
        library: Arc<Library>,
        seen: Seen,
        metrics: AccessMetrics,
    ) -> Result<Self, BundleError> {
        let built_in = library.built_in()?;
        let in_force = Mutex::new(InForce { privilege_changes: None, version: 0, bundle: Some(built_in.clone()) });
        Ok(Self {
            sessions: Sessions::new(directory.clone()),
            directory,
            callers: Callers::default(),
            library,
            built_in,
            in_force,
            seen,
            alone: OfflineSessions::default(),
            metrics,
        })
    }

    /// The current policies. A node that cannot parse them, because they are for another software version, refuses
    /// everything: it cannot know what they forbid.
    fn policies(&self) -> Result<(u64, Arc<Bundle>), ApiError> {
        let privilege_changes = self.directory.machine().progress_now().powers;
        let mut in_force = self.in_force.lock().unwrap_or_else(PoisonError::into_inner);
        let never_reloads = planted(KnownBug::FirstPoliciesStay) && in_force.version > 0;
        if in_force.privilege_changes != Some(privilege_changes) && !never_reloads {
            let stored = self.directory.read(|state| state.policy_bundle())?;
            let version = stored.as_ref().map_or(0, |bundle| bundle.version);
            if version != in_force.version || in_force.privilege_changes.is_none() {
                in_force.bundle = match stored.as_ref().map(|stored| self.library.of(stored)) {
                    None => Some(self.built_in.clone()),
                    Some(Ok(bundle)) => Some(bundle),
                    Some(Err(error)) => {
                        self.metrics.errors.inc();
                        tracing::error!(version, %error, "the active access policies are incompatible with this version; denying all requests");
                        None
                    }
                };
                in_force.version = version;
            }
            in_force.privilege_changes = Some(privilege_changes);
        }
        match &in_force.bundle {
            Some(bundle) => Ok((in_force.version, bundle.clone())),
            None => {
                let reason = "this node's version cannot read the active access policies: upgrade it".to_string();
                Err(GroupError::Unavailable { group: self.directory.id(), reason }.into())
            }
        }
    }

    /// Fails if the directory replica may have missed a revocation.
    fn fresh(&self) -> Result<(), ApiError> {
        let ignores_staleness = planted(KnownBug::StaleDirectoryDecides);
        if ignores_staleness || self.directory.staleness().is_some_and(|age| age <= FRESH) {
            return Ok(());
        }
        let reason =
            "this node is cut off and has had no revocation updates for 2 seconds: it serves only primary queries \
             for ports in island mode; try another node"
                .to_string();
        Err(GroupError::Unavailable { group: self.directory.id(), reason }.into())
    }

    fn portals_end_idle_sessions(&self) -> bool {
        self.directory.machine().level().has(Feature::PortalIdleLimits)
    }

    /// The latest time at which the directory replica is known to have been current. After a restart, only the time
    /// that the directory last recorded proves that.
    fn current_at(&self, now: UnixMillis) -> Result<UnixMillis, ApiError> {
        let heard = self.directory.staleness().map(|age| now.before(age.as_millis() as u64));
        let recorded = self.directory.read(|state| TIME.get(state.0, &()))?.map(|record| record.marked);
        Ok(heard.max(recorded).unwrap_or_default())
    }

    /// The time for expiry checks: the clock's, unless the directory's log proves a later one. Setting the clock back
    /// must not revive expired access.
    pub fn time(&self, clock: UnixMillis) -> UnixMillis {
        latest(clock, self.directory.machine().progress_now().reached.least(Instant::now()))
    }

    /// Authorises a request, or returns the rule that refuses it. Fills `circumstances` for the audit event in both
    /// cases, once the caller is known. An island uses its replica, however stale, and its local sessions.
    pub async fn authorise(
        &self,
        admitted: &Admitted,
        need: Need,
        left: Duration,
        circumstances: &mut Option<Circumstances>,
    ) -> Result<Option<Authorised>, ApiError> {
        let &Admitted { ref caller, ref proof, at: now, on_island, is_background, .. } = admitted;
        let handle = admitted.handle.as_ref();
        if need == Need::Identity {
            return Ok(None);
        }
        let function = need.function(&caller.purpose);
        if need != Need::Status && !on_island {
            self.fresh()?;
        }
        let needs_no_session = matches!(need, Need::Status | Need::WithoutSession(_));
        let now = if needs_no_session { self.directory.operator_time(now) } else { now };
        let (known, session) = match proof {
            Proof::System { name, key } => (self.system(caller, name, key.as_ref(), now)?, None),
            // Cluster status must be available when no session can begin, and before any account exists.
            Proof::Person { .. } if need == Need::Status && self.has_no_accounts()? => return Ok(None),
            Proof::Person { .. } if needs_no_session => (self.person(caller, now)?, None),
            Proof::Person { certificate } | Proof::Terminal { certificate, .. } | Proof::Portal { certificate } => {
                let mut session = self.session(caller, handle, on_island, left).await?;
                if on_island && matches!(proof, Proof::Portal { .. }) && self.portals_end_idle_sessions() {
                    waive_idle_limit(&mut session, self.current_at(now)?, now);
                }
                let is_locked = matches!(session.check(now, *certificate, session.epoch), Err(SessionFault::Locked));
                // The user may have just re-authenticated, and this replica not applied it yet.
                if !on_island && (is_locked || require_step_up(function, Some(&session), now).is_err()) {
                    Box::pin(self.directory.linearize(left)).await?;
                    session = self.session(caller, handle, on_island, left).await?;
                }
                let known = self.person(caller, now)?;
                self.check_session(&session, &known, *certificate, now)?;
                if session.station != caller.port {
                    return Err(self.denied(vec![Denial::Station]));
                }
                if on_island && !is_background {
                    self.alone.seen(session.handle, now);
                }
                if session.is_stale(now) && !is_background {
                    self.seen.report(session.handle, now);
                }
                (known, Some(session))
            }
        };
        // Finding a new session can advance the replica, and the policies must not be older than the session.
        let policies = self.policies()?;
        let delegated = matches!(need, Need::WithoutSession(_));
        let authorised =
            Authorised { known, function, session, policies, proof: proof.clone(), made_at: now, delegated };
        *circumstances = Some(authorised.circumstances());
        if function.is_some() {
            self.may(&authorised, caller, Act::Use, None, now)?;
        }
        if !on_island && function.is_some_and(|it| !passkey::is_exempt(it)) {
            self.check_passkey(&authorised, caller, handle, left).await?;
        }
        require_step_up(function, authorised.session.as_ref(), now)?;
        Ok(Some(authorised))
    }

    /// Refuses an approver who logged on by password, if the cluster requires passkeys and no passkey has confirmed the
    /// session.
    pub(super) async fn check_passkey(
        &self,
        on: &Authorised,
        caller: &Caller,
        handle: Option<&Handle>,
        left: Duration,
    ) -> Result<(), ApiError> {
        let lacks = |session: &Session| self.directory.read(|state| state.0.lacks_passkey(session));
        let Some(session) = on.session.as_ref().filter(|it| passkey::covers(it, &on.known.principal)) else {
            return Ok(());
        };
        if !lacks(session)? {
            return Ok(());
        }
        // The user may have just used a passkey, and this replica not applied it yet.
        Box::pin(self.directory.linearize(left)).await?;
        let session = Box::pin(self.session(caller, handle, false, left)).await?;
        if lacks(&session)? { Err(ApiError::PasskeyNeeded) } else { Ok(()) }
    }

    /// Authorises work that a caller ordered earlier, and that the cluster now does without a session.
    pub(super) fn delegated(
        &self,
        caller: &Caller,
        proof: &Proof,
        function: Function,
        now: UnixMillis,
    ) -> Result<(Authorised, Circumstances), ApiError> {
        self.fresh()?;
        let known = match proof {
            Proof::System { name, .. } => self.system(caller, name, None, now)?,
            _ => self.person(caller, now)?,
        };
        let (function, policies, proof) = (Some(function), self.policies()?, proof.clone());
        let authorised = Authorised { known, function, session: None, policies, proof, made_at: now, delegated: true };
        self.may(&authorised, caller, Act::Use, None, now)?;
        let circumstances = authorised.circumstances();
        Ok((authorised, circumstances))
    }

    /// Authorises a write again just before it is proposed. The decision carries the raw clock time, so that a wrong
    /// clock cannot extend its validity.
    pub fn again(&self, before: &Authorised, caller: &Caller, clock: UnixMillis) -> Result<Authorised, ApiError> {
        let now = self.time(clock);
        self.fresh()?;
        let known = match &before.proof {
            Proof::System { name, key } => self.system(caller, name, key.as_ref(), now)?,
            Proof::Person { .. } | Proof::Terminal { .. } | Proof::Portal { .. } => self.person(caller, now)?,
        };
        if let Some(session) = &before.session {
            self.check_session(session, &known, session.certificate, now)?;
        }
        let authorised = Authorised { known, made_at: clock, policies: self.policies()?, ..before.clone() };
        if authorised.function.is_some() {
            self.may(&authorised, caller, Act::Use, None, now)?;
        }
        Ok(authorised)
    }

    /// Checks that the caller may perform an action, on a record if the action has one.
    pub fn may(
        &self,
        authorised: &Authorised,
        caller: &Caller,
        act: Act,
        object: Option<Object>,
        now: UnixMillis,
    ) -> Result<(), ApiError> {
        let Some(function) = authorised.function else { return Ok(()) };
        let dataset = object.as_ref().map(|object| object.labels.dataset);
        let request = self.request(authorised, caller, act, function, object, now);
        let verdict = authorised.known.decide(&authorised.policies.1, request);
        let Verdict { allowed, codes, policies: _, errors } = &*verdict;
        if !errors.is_empty() {
            self.metrics.errors.inc();
            tracing::error!(
                errors = errors.join("; "),
                "an access policy could not be evaluated; the request is refused"
            );
        }
        if *allowed {
            return Ok(());
        }
        let (mut error, is_system) = (self.denied(codes.clone()), matches!(authorised.proof, Proof::System { .. }));
        if let ApiError::Denied { denial, detail, .. } = &mut error {
            let is_inactive = !is_system && codes.contains(&Denial::Suspended);
            *detail = match *denial {
                _ if is_inactive && self.is_closed(&caller.user) => Some(CLOSED.into()),
                Denial::Suspended if !is_system && self.awaits_approval(caller) => Some(not_approved(&caller.user)),
                denial => {
                    Attempt { caller: &authorised.known.principal, is_system, function, dataset, now }.explain(denial)
                }
            };
        }
        Err(error)
    }

    /// Whether the caller's account is requested and not yet approved. Tell only a caller who has authenticated.
    pub fn awaits_approval(&self, caller: &Caller) -> bool {
        let account = self.directory.read(|state| state.profile(&caller.user)).ok().flatten();
        account.is_some_and(|it| it.agency == caller.agency && matches!(it.state, AccountState::Requested(_)))
    }

    /// Whether an account is closed. Tell only a caller who has authenticated as its holder.
    pub fn is_closed(&self, user: &UserId) -> bool {
        self.directory.read(|state| state.profile(user)).ok().flatten().is_some_and(|it| it.is_closed())
    }

    fn request(
        &self,
        on: &Authorised,
        caller: &Caller,
        act: Act,
        function: Function,
        object: Option<Object>,
        now: UnixMillis,
    ) -> Request {
        Request {
            act,
            function,
            station: caller.port.clone(),
            purpose: caller.purpose.clone(),
            now,
            object,
            // An export needs a case, which names an outside recipient (R28). A printout goes to the caller's own
            // agency.
            recipient: match act {
                Act::Export => Some(Recipient::Other),
                Act::Print => Some(Recipient::Member),
                _ => None,
            },
            system: matches!(on.proof, Proof::System { .. }),
            // A session begins only with consent to the current banner (R08).
            consent: on.session.is_some() || on.delegated || on.function == Some(Function::ClusterStatus),
        }
    }

    /// The sampler that cross-checks some of this caller's visibility decisions, which are made from record labels,
    /// against the policies.
    pub fn second(&self, on: &Authorised, caller: &Caller, function: Function, at: UnixMillis) -> Second {
        let request = self.request(on, caller, Act::Read, function, None, at);
        Second {
            bundle: on.policies.1.clone(),
            known: on.known.clone(),
            request,
            cross_checks: self.metrics.cross_checks.clone(),
        }
    }

    /// Whether a function would be allowed; nothing is counted.
    pub fn would_allow(&self, on: &Authorised, caller: &Caller, function: Function, now: UnixMillis) -> bool {
        let request = self.request(on, caller, Act::Use, function, None, now);
        on.known.decide(&on.policies.1, request).allowed
    }

    /// Whether a record would be opened; nothing is counted.
    pub fn would_open(&self, on: &Authorised, caller: &Caller, object: Object, now: UnixMillis) -> bool {
        let Some(function) = on.function else { return false };
        let request = self.request(on, caller, Act::Read, function, Some(object), now);
        on.known.decide(&on.policies.1, request).allowed
    }

    /// Whether an action would be allowed if the caller had the record's dataset and were one of its owner's members;
    /// nothing is counted.
    pub(super) fn would_allow_as_member(
        &self,
        on: &Authorised,
        caller: &Caller,
        act: Act,
        object: Object,
        now: UnixMillis,
    ) -> bool {
        let Some(function) = on.function else { return false };
        let mut member = on.known.as_holder_of(function).into_owned();
        member.datasets.insert(object.labels.dataset);
        member.classes.insert(ClassId::members(&object.labels.owner));
        on.policies.1.decide(&member, &self.request(on, caller, act, function, Some(object), now)).allowed
    }

    fn denied(&self, codes: Vec<Denial>) -> ApiError {
        let denial = codes.first().copied().unwrap_or(Denial::Closed);
        self.metrics.denied.with_label_values(&[denial.code()]).inc();
        ApiError::Denied { denial, codes, detail: None, counts: true }
    }

    fn unknown(&self, why: Unknown) -> ApiError {
        match why {
            Unknown::Nobody => self.denied(vec![Denial::Suspended]),
            Unknown::Group(error) => error.into(),
            Unknown::Policies(errors) => {
                self.metrics.errors.inc();
                tracing::error!(errors, "cannot evaluate access policies for a caller; request denied");
                self.denied(vec![Denial::Closed])
            }
        }
    }

    /// The account that a certificate name is bound to.
    pub fn holder(&self, name: &str) -> Result<Option<UserId>, ApiError> {
        Ok(self.directory.read(|state| state.user_of_certificate(name))?)
    }

    /// Whether there is no account yet.
    fn has_no_accounts(&self) -> Result<bool, ApiError> {
        Ok(self.directory.read(|state| Ok(state.profiles(None, 1)?.rows.is_empty()))?)
    }

    fn person(&self, caller: &Caller, now: UnixMillis) -> Result<Arc<Known>, ApiError> {
        self.callers
            .person(&self.directory, &self.built_in, &caller.agency, &caller.user, now)
            .map_err(|why| self.unknown(why))
    }

    /// The terms of an active API key.
    pub fn api_key(&self, digest: &Hash, now: UnixMillis) -> Result<KeyTerms, ApiError> {
        // A stale replica may lack a new key; the caller should then try another node.
        self.fresh()?;
        let key = self.directory.read(|state| API_KEYS.get(state.0, digest))?;
        key.filter(|key| key.is_active(now)).map(|key| key.terms).ok_or(ApiError::ApiKey)
    }

    fn system(
        &self,
        caller: &Caller,
        certificate: &str,
        key: Option<&Hash>,
        now: UnixMillis,
    ) -> Result<Arc<Known>, ApiError> {
        key.map(|key| self.api_key(key, now)).transpose()?;
        self.callers.system(&self.directory, &self.built_in, &caller.agency, &caller.user, certificate, now).map_err(
            |why| match why {
                Unknown::Nobody => self.denied(vec![Denial::SystemLink]),
                other => self.unknown(other),
            },
        )
    }

    /// Keeps a port's copies of other stations' sessions current, until the node stops.
    pub async fn keep_remote_sessions(self: Arc<Self>, served: Vec<PortId>, stopping: CancellationToken) {
        stopping.run_until_cancelled(self.sessions.keep(&served)).await;
    }

    /// The caller's session with this handle.
    async fn session(
        &self,
        caller: &Caller,
        handle: Option<&Handle>,
        on_island: bool,
        left: Duration,
    ) -> Result<Session, ApiError> {
        let digest = digest_of(handle.ok_or(ApiError::NoSession)?);
        let found = if on_island {
            self.alone.session(&digest, self.sessions.find_offline(&digest)?)
        } else if self.alone.was_ended(&digest) {
            None
        } else {
            self.sessions.find(&digest, left).await?
        };
        // Another user's session is treated as absent.
        let callers_session = found.filter(|session| session.user == caller.user && session.agency == caller.agency);
        callers_session.ok_or(ApiError::NoSession)
    }

    /// Builds an island session, applying the directory's rules to the local replica.
    pub fn session_alone(
        &self,
        caller: &Caller,
        handle: Hash,
        certificate: Hash,
        banner: Hash,
        now: UnixMillis,
    ) -> Result<(Session, Category), ApiError> {
        let known = self.person(caller, now)?;
        let refused = |denial| self.denied(vec![denial]);
        standing(&known.principal, now).map_err(refused)?;
        may_begin(&known.principal, &caller.port, Some(banner), banner_digest()).map_err(refused)?;
        if self.directory.read(|state| state.profile(&caller.user))?.is_none_or(|profile| profile.is_inactive(now)) {
            return Err(Refusal::new(RefusalCode::Inactive, "the account was not used for 35 days").into());
        }
        let Caller { user, agency, port: station, .. } = caller.clone();
        let (path, certificate, epoch) = (LogOnPath::Certificate, Some(certificate), known.epochs.user);
        let session = Session {
            handle,
            user,
            agency,
            station,
            path,
            certificate,
            banner,
            epoch,
            begun: now,
            seen: now,
            locked: false,
            factor: now,
        };
        Ok((session, known.principal.category))
    }

    /// The sessions that this node keeps as an island.
    pub fn alone(&self) -> &OfflineSessions {
        &self.alone
    }

    fn check_session(
        &self,
        session: &Session,
        known: &Known,
        certificate: Option<[u8; 32]>,
        now: UnixMillis,
    ) -> Result<(), ApiError> {
        let fault = match session.check(now, certificate, known.epochs.user) {
            Ok(()) => return Ok(()),
            Err(fault) => fault,
        };
        // Report a suspended account rather than asking the user to log on again.
        let suspension = standing(&known.principal, now).err().filter(|denial| *denial == Denial::Suspended);
        match (suspension, fault) {
            (Some(denial), _) => {
                let mut error = self.denied(vec![denial]);
                if let ApiError::Denied { detail, .. } = &mut error {
                    *detail = self.is_closed(&known.principal.user).then(|| CLOSED.to_string());
                }
                Err(error)
            }
            (None, SessionFault::Locked) => Err(ApiError::SessionLocked),
            (None, SessionFault::Ended | SessionFault::OtherCertificate) => Err(ApiError::NoSession),
        }
    }
}

/// The clock's time, unless it lags the proven time by more than the allowed skew.
fn latest(clock: UnixMillis, proven: UnixMillis) -> UnixMillis {
    if proven.since(clock) > CLOCK_BEHIND_MAX_MS { proven } else { clock }
}

/// Refuses a privileged function without recent re-authentication. Check it last, so that a caller who lacks the
/// function gets that error instead.
fn require_step_up(function: Option<Function>, session: Option<&Session>, now: UnixMillis) -> Result<(), ApiError> {
    let needs_step_up = function.is_some_and(|function| STEP_UP_FUNCTIONS.contains(&function));
    match session {
        Some(session) if needs_step_up && !session.is_fresh(now) => Err(ApiError::StepUpNeeded),
        _ => Ok(()),
    }
}

impl Authorised {
    /// Whether a system makes this call itself, as opposed to the cluster doing work that the system ordered earlier.
    pub(crate) fn is_call_of_system(&self) -> bool {
        matches!(self.proof, Proof::System { .. }) && !self.delegated
    }

    /// The session and privileges, for the audit event.
    fn circumstances(&self) -> Circumstances {
        let principal = &self.known.principal;
        Circumstances {
            session: self.session.as_ref().map(|session| session_name(&session.handle)),
            category: Some(principal.category.to_string()),
            function: self.function.map(|function| function.to_string()),
            directory_index: self.known.directory_index,
            profile_version: principal.profile_version,
            agreement_version: principal.agreement_version,
            policies: Some(self.policies.1.sha256()),
            ..Circumstances::default()
        }
    }

    /// The decision as an entry of the log carries it.
    pub fn decision(&self) -> Decision {
        let principal = &self.known.principal;
        Decision {
            made_at: self.made_at,
            directory_index: self.known.directory_index,
            profile_version: principal.profile_version,
            agreement_version: principal.agreement_version,
            policy_version: self.policies.0,
            epochs: self.known.epochs,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::access::session::{FACTOR_FRESH_MS, LogOnPath};

    #[test]
    fn t26_a_clock_set_back_is_distrusted_but_normal_skew_is_accepted() {
        let noon = UnixMillis(1_800_000_000_000);
        for (clock, expected) in [
            (noon.before(600_000), noon),
            (noon.before(CLOCK_BEHIND_MAX_MS + 1), noon),
            (noon.before(CLOCK_BEHIND_MAX_MS), noon.before(CLOCK_BEHIND_MAX_MS)),
            (noon.after(600_000), noon.after(600_000)),
        ] {
            assert_eq!(latest(clock, noon), expected);
        }
    }

    #[test]
    fn only_privileged_functions_need_authentication_within_five_minutes() {
        let begun = UnixMillis(1_800_000_000_000);
        let session = Session {
            handle: [1; 32],
            user: UserId::new("sco").expect("code"),
            agency: model::base::ids::AgencyId::new("CBP").expect("code"),
            station: PortId::new("2404").expect("code"),
            path: LogOnPath::Certificate,
            certificate: None,
            banner: [0; 32],
            epoch: 0,
            begun,
            seen: begun,
            locked: false,
            factor: begun,
        };
        let check = |function, after| {
            let now = begun.after(after);
            require_step_up(Some(function), Some(&session), now).map_err(|error| error.code())
        };
        for function in [Function::FunctionGrant, Function::UserApprove, Function::AccessPolicies] {
            assert_eq!(check(function, FACTOR_FRESH_MS - 1), Ok(()), "{function}");
            assert_eq!(check(function, FACTOR_FRESH_MS), Err("step-up-needed"), "{function}");
        }
        assert_eq!(check(Function::PrimaryQuery, FACTOR_FRESH_MS), Ok(()), "a lane is not stopped");
        assert!(require_step_up(None, Some(&session), begun.after(FACTOR_FRESH_MS)).is_ok());
    }
}
