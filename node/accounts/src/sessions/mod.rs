//! Log-on and log-off. A session is a directory entry; its handle is generated here and returned only once.

pub(crate) mod founding;
pub(crate) mod passkeys;
pub(crate) mod single_sign_on;

use std::sync::Arc;

use model::access::function::Function;
use model::access::id_token::TokenVerifier;
use model::access::people::founding::proof;
use model::access::people::{LogOnFault, Proven};
use model::access::screening_profile::{banner_at, banner_digest_at};
use model::access::session::{Handle, IDLE_MAX_MS, LogOnPath, Session, TOTAL_MAX_MS, digest_of};
use model::access::team::CLOSED;
use model::audit::circumstances::{Circumstances, session_name};
use model::audit::event::{EventKind, EventPayload, Verdict};
use model::audit::merkle::Hash;
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::{GroupId, RequestId, Token, UserId, from_hex, to_hex};
use model::base::time::UnixMillis;
use model::command::people::session::{BeginSession, EndSession};
use model::command::people::sign_on::{BeginPasswordSession, FailLogOn, LockSession, ProveSession, SetBy, SetPassword};
use model::command::{Command, Outcome};
use model::crypto::password::Password;
use node_core::audit::{Pipeline, Receipt, Released, Unreleased};
use node_core::gate::{Admission, Admitted, Gate, Need, remedy};
use node_core::keys::passwords::{NewPassword, Passwords};
use node_core::records::Records;
use node_core::rpcs;
use node_core::runtime::env::Work;
use node_core::runtime::error::{ApiError, BUSY};
use node_core::services::requests::terms::path;
use node_core::services::requests::{Call, Requests, request_id};
use node_core::services::writing::{RecordWriter, change_answer};
use proto::v1::set_password_request::By;
use proto::{v1 as message, v1};
use raft::groups::Groups;
use sha2::{Digest, Sha256};

/// The issuer name that authenticator apps show.
const ISSUER: &str = "Portcullis";

/// Serves sessions, passkeys, single sign-on and the bootstrap of a cluster.
#[derive(Clone)]
pub struct SessionService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) admission: Admission,
    pub(crate) groups: Groups,
    pub(crate) pipeline: Pipeline,
    pub(crate) records: Records,
    pub(crate) passwords: Arc<Passwords>,
    pub(crate) id_tokens: Option<Arc<dyn TokenVerifier>>,
    pub(crate) work: Work,
    pub(crate) requests: Arc<Requests>,
    pub(crate) writer: Arc<RecordWriter>,
}

rpcs! { sessions_server::Sessions for SessionService, |service, admitted, call, it| {
    log_on as LOG_ON: Call { name: "session_log_on", kind: EventKind::LogOn, need: Need::Identity },
        audit ["banner_sha256" = it.banner_sha256.clone(), "path" = path(&it.factors)]
        => service.log_on(admitted, it).await;
    set_password as SET_PASSWORD:
        Call { name: "session_set_password", kind: EventKind::PasswordSet, need: Need::Identity },
        audit [
            "by" = match it.by {
                Some(v1::set_password_request::By::Enrolment(_)) => "enrolment".to_string(),
                Some(v1::set_password_request::By::Factors(_)) => "factors".to_string(),
                None => String::new(),
            },
        ]
        => service.set_password(admitted, it).await;
    lock as LOCK: Call { name: "session_lock", kind: EventKind::SessionLock, need: Need::Session },
        audit []
        => service.lock(admitted, it).await;
    prove as PROVE: Call { name: "session_prove", kind: EventKind::SessionProve, need: Need::Identity },
        audit ["path" = path(&it.factors)]
        => service.prove(admitted, it).await;
    log_off as LOG_OFF: Call { name: "session_log_off", kind: EventKind::LogOff, need: Need::Session },
        audit ["all" = if it.all { "yes".to_string() } else { String::new() }]
        => service.log_off(admitted, it).await;
    end as END: Call::new("session_end", EventKind::LogOff, Function::SessionEnd),
        audit ["user" = it.user.clone()]
        => service.end_others(admitted, it).await;
    list as LIST: Call { name: "session_list", kind: EventKind::SessionList, need: Need::Session },
        audit ["user" = it.user.clone()]
        => service.list_sessions(admitted, it).await;
    banner: Call { name: "session_banner", kind: EventKind::LogOn, need: Need::Identity },
        audit []
        => Ok(Released::without_record_data(banner_text(admitted.caller.port.as_str())));
    who_am_i as WHO_AM_I: Call { name: "session_who_am_i", kind: EventKind::WhoAmI, need: Need::Session },
        audit []
        => service.who_am_i(admitted).await;
} }

impl SessionService {
    async fn log_on(
        &self,
        admitted: &Admitted,
        request: message::LogOnRequest,
    ) -> Result<Released<message::LogOnResponse>, ApiError> {
        let id = request_id(&request.request_id)?;
        let (path, certificate) = match &request.factors {
            None if admitted.at_terminal() => return Err(ApiError::FactorsNeeded),
            None => (LogOnPath::Certificate, admitted.certificate()),
            Some(_) => (LogOnPath::Password, admitted.connection()),
        };
        let certificate = certificate.ok_or(ApiError::NotAPerson)?;
        let banner = from_hex(&request.banner_sha256).and_then(|bytes| bytes.try_into().ok());
        let banner = banner.ok_or_else(|| Invalid::new("banner_sha256", "expected 64 hexadecimal digits".into()))?;
        let proven = match &request.factors {
            None => None,
            Some(factors) => Some(self.verify_factors(LOG_ON, admitted, factors).await?),
        };
        let (handle, body) = self.new_session(admitted);
        // A node that is cut off (an island) starts the session locally. A password log-on never does: verifying the
        // password has just reached the directory.
        if let Some(authority) = self.gate.authority().filter(|_| admitted.on_island && proven.is_none()) {
            let (session, category) =
                authority.session_alone(&admitted.caller, digest_of(&handle), certificate, banner, admitted.at)?;
            let receipt = self.record_on_island(admitted, LOG_ON, &session).await?;
            if !authority.alone().begin(session, category) {
                return Err(ApiError::Overloaded { again: BUSY });
            }
            return Ok(Released::session_alone(&receipt, body));
        }
        let session = self.session_command(admitted, id, handle, path, certificate, banner)?;
        let command = match proven {
            None => Command::BeginSession(session),
            Some(proven) => Command::BeginPasswordSession(BeginPasswordSession { session, proven }),
        };
        self.begin_session(admitted, id, command, body).await
    }

    /// A new handle, and the answer that delivers it.
    fn new_session(&self, admitted: &Admitted) -> (Handle, message::LogOnResponse) {
        let mut handle: Handle = [0; 32];
        self.gate.fill(&mut handle);
        let body = message::LogOnResponse {
            session: to_hex(&handle),
            ends_at: admitted.at.after(TOTAL_MAX_MS).rfc3339_seconds(),
            idle_seconds: (IDLE_MAX_MS / 1_000) as u32,
            island: false,
        };
        (handle, body)
    }

    fn session_command(
        &self,
        admitted: &Admitted,
        id: RequestId,
        handle: Handle,
        path: LogOnPath,
        certificate: Hash,
        banner: Hash,
    ) -> Result<BeginSession, ApiError> {
        let (handle, mut event) = (digest_of(&handle), self.writer.change_event(admitted, LOG_ON.kind, id)?);
        // This is the first event of the new session.
        event.header.circumstances =
            Some(Circumstances { session: Some(session_name(&handle)), ..Circumstances::default() });
        Ok(BeginSession {
            handle,
            station: admitted.caller.port.clone(),
            path,
            certificate: Some(certificate),
            banner,
            event,
        })
    }

    async fn begin_session(
        &self,
        admitted: &Admitted,
        id: RequestId,
        command: Command,
        body: message::LogOnResponse,
    ) -> Result<Released<message::LogOnResponse>, ApiError> {
        match self.writer.propose(GroupId::Directory, admitted, id, command).await? {
            Outcome::Changed(changed) => Ok(Released::session(&changed, body)),
            // The caller has authenticated as the account's holder, so add the remedy. The state machine's text is
            // replicated and cannot change.
            Outcome::Refused(refusal)
                if refusal.code == RefusalCode::NotEntitled && self.awaits_approval(admitted).await =>
            {
                Err(Refusal::new(refusal.code, remedy::not_approved(&admitted.caller.user)).into())
            }
            Outcome::Refused(refusal)
                if refusal.code == RefusalCode::NotEntitled
                    && self.gate.authority().is_some_and(|it| it.is_closed(&admitted.caller.user)) =>
            {
                Err(Refusal::new(refusal.code, format!("{}: {CLOSED}", refusal.text)).into())
            }
            Outcome::Refused(refusal) => Err(refusal.into()),
            other => Err(ApiError::Internal(format!("a log-on was answered with {}", other.name()))),
        }
    }

    async fn awaits_approval(&self, admitted: &Admitted) -> bool {
        let Some(authority) = self.gate.authority() else { return false };
        let (Ok(directory), Ok(left)) = (self.groups.get(GroupId::Directory), admitted.left()) else { return false };
        directory.linearize(left / 2).await.is_ok() && authority.awaits_approval(&admitted.caller)
    }

    /// Audits the start or end of a session on a node that is cut off (an island), in its local audit spools.
    async fn record_on_island(&self, admitted: &Admitted, call: Call, session: &Session) -> Result<Receipt, ApiError> {
        let mut header = admitted.event(call.kind);
        header.verdict = Verdict::Changed.number();
        header.circumstances.get_or_insert_default().session = Some(session_name(&session.handle));
        admitted.mark_audited();
        Ok(self.pipeline.keep(self.requests.keeping(admitted), header, &admitted.payload()).await?.receipt)
    }

    /// Verifies a password and a one-time code. All failures are audited, counted and refused alike: neither the answer
    /// nor its timing reveals whether the account exists, has a password, or the password was right.
    async fn verify_factors(
        &self,
        call: Call,
        admitted: &Admitted,
        factors: &message::Factors,
    ) -> Result<Proven, ApiError> {
        let caller = &admitted.caller;
        let password = Password::new("factors.password", &factors.password)?;
        self.admission.try_password(admitted)?;
        let directory = self.groups.get(GroupId::Directory)?;
        directory.linearize(admitted.left()?).await?;
        let (profile, credential) =
            directory.read(|state| Ok((state.profile(&caller.user)?, state.credential(&caller.user)?)))?;
        let known = profile.is_some_and(|profile| profile.agency == caller.agency);
        let stored = credential.filter(|_| known).and_then(|it| it.factors.map(|factors| (it.version, factors)));
        let stored_factors = stored.as_ref().map(|(_, factors)| factors);
        let is_password_right =
            self.passwords.is_right(&caller.user, &password, stored_factors, admitted.left()?).await?;
        let fault = match stored {
            None => LogOnFault::Unknown,
            Some(_) if !is_password_right => LogOnFault::Password,
            Some((version, stored_factors)) => {
                let codes = self.passwords.codes(&caller.user, &stored_factors)?;
                match codes.step_of_code(&factors.code, self.gate.now()) {
                    Some(step) => return Ok(Proven { version, step }),
                    None => LogOnFault::Code,
                }
            }
        };
        // Use our own request id. If the caller reused theirs, a second guess would count as a retry and not as a
        // failure.
        let id = self.gate.request_id();
        let event = self.writer.change_event(admitted, call.kind, id)?;
        let command = Command::FailLogOn(FailLogOn { fault, event });
        match self.writer.propose(GroupId::Directory, admitted, id, command).await? {
            Outcome::Refused(refusal) => Err(refusal.into()),
            other => Err(ApiError::Internal(format!("a failure to log on was answered with {}", other.name()))),
        }
    }

    async fn set_password(
        &self,
        admitted: &Admitted,
        request: message::SetPasswordRequest,
    ) -> Result<Released<message::SetPasswordResponse>, ApiError> {
        let id = request_id(&request.request_id)?;
        admitted.connection().ok_or(ApiError::NotAPerson)?;
        let user = &admitted.caller.user;
        let password = Password::new("new_password", &request.new_password)?;
        password.check_new("new_password", user)?;
        let by = match &request.by {
            None => {
                return Err(Invalid::new(
                    "by",
                    "is missing: give the enrolment secret or your current credentials".into(),
                )
                .into());
            }
            Some(By::Enrolment(secret)) => SetBy::Enrolment(proof(secret.trim().as_bytes())),
            Some(By::Factors(factors)) => SetBy::Factors(self.verify_factors(SET_PASSWORD, admitted, factors).await?),
        };
        let NewPassword { sealed, hash } = self.passwords.set(user, id, &password, admitted.left()?).await?;
        let (codes, authenticator) = match &by {
            SetBy::Factors(_) => (None, String::new()),
            SetBy::Enrolment(_) => {
                let (secret, sealed) = self.passwords.new_codes(user, id)?;
                (Some(sealed), secret.address(ISSUER, user.as_str()))
            }
        };
        let mut content = Token([0; 16]);
        content.0.copy_from_slice(&Sha256::digest(hash.as_bytes())[..16]);
        let event = self.writer.change_event(admitted, SET_PASSWORD.kind, id)?;
        let command = Command::SetPassword(SetPassword { by, password: sealed, codes, content, event });
        match self.writer.propose(GroupId::Directory, admitted, id, command).await? {
            Outcome::Changed(changed) => {
                Ok(Released::password(&changed, message::SetPasswordResponse { authenticator }))
            }
            Outcome::Refused(refusal) => Err(refusal.into()),
            other => Err(ApiError::Internal(format!("a password was answered with {}", other.name()))),
        }
    }

    async fn lock(
        &self,
        admitted: &Admitted,
        request: message::LockSessionRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let id = request_id(&request.request_id)?;
        let handle = admitted.session().ok_or(ApiError::NoSession)?.handle;
        let event = self.writer.change_event(admitted, LOCK.kind, id)?;
        let command = Command::LockSession(LockSession { handle, event });
        change_answer(self.writer.propose(GroupId::Directory, admitted, id, command).await?, Vec::new())
    }

    async fn prove(
        &self,
        admitted: &Admitted,
        request: message::ProveSessionRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let id = request_id(&request.request_id)?;
        let handle = digest_of(admitted.handle().ok_or(ApiError::NoSession)?);
        let (certificate, proven) = match &request.factors {
            None if admitted.at_terminal() => return Err(ApiError::FactorsNeeded),
            None => (admitted.certificate(), None),
            Some(factors) => (admitted.connection(), Some(self.verify_factors(PROVE, admitted, factors).await?)),
        };
        let certificate = Some(certificate.ok_or(ApiError::NotAPerson)?);
        let event = self.writer.change_event(admitted, PROVE.kind, id)?;
        let command = Command::ProveSession(ProveSession { handle, certificate, proven, event });
        change_answer(self.writer.propose(GroupId::Directory, admitted, id, command).await?, Vec::new())
    }

    async fn log_off(
        &self,
        admitted: &Admitted,
        request: message::LogOffRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let id = request_id(&request.request_id)?;
        if let Some((authority, session)) = self.gate.authority().zip(admitted.session()).filter(|_| admitted.on_island)
        {
            if request.all {
                return Err(
                    Invalid::new("all", "this node is cut off and can end only the current session".into()).into()
                );
            }
            authority.alone().end(session.handle, admitted.at);
            return Ok(Released::logged_off_alone(&self.record_on_island(admitted, LOG_OFF, session).await?));
        }
        let current_handle = admitted.session().map(|session| session.handle);
        let handle = if request.all { None } else { Some(current_handle.ok_or(ApiError::NoSession)?) };
        self.end_sessions(admitted, LOG_OFF, id, admitted.caller.user.clone(), handle).await
    }

    async fn end_others(
        &self,
        admitted: &Admitted,
        request: message::EndSessionsRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let id = request_id(&request.request_id)?;
        self.end_sessions(admitted, END, id, UserId::new(&request.user)?, None).await
    }

    async fn end_sessions(
        &self,
        admitted: &Admitted,
        call: Call,
        id: model::base::ids::RequestId,
        user: UserId,
        handle: Option<model::audit::merkle::Hash>,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let event = self.writer.change_event(admitted, call.kind, id)?;
        let command = Command::EndSession(EndSession { user, handle, event });
        change_answer(self.writer.propose(GroupId::Directory, admitted, id, command).await?, Vec::new())
    }

    async fn who_am_i(&self, admitted: &Admitted) -> Result<Released<message::WhoAmIResponse>, ApiError> {
        let on = admitted.authorised.as_ref().ok_or(ApiError::NoGate)?;
        let principal = &on.known.principal;
        let date = |at: Option<UnixMillis>| at.map(|at| at.rfc3339_seconds()).unwrap_or_default();
        let functions = Function::ALL.iter().filter(|function| self.gate.may_use(admitted, **function));
        let session = on.session.as_ref();
        let body = message::WhoAmIResponse {
            user: principal.user.to_string(),
            agency: principal.agency.to_string(),
            category: if session.is_some() { principal.category.to_string() } else { "system".to_string() },
            station: session.map(|session| session.station.to_string()).unwrap_or_default(),
            functions: functions.map(ToString::to_string).collect(),
            stations: principal.stations.iter().map(ToString::to_string).collect(),
            classes: principal.classes.iter().map(|class| class.0.clone()).collect(),
            lacks: self.gate.lacks(admitted).iter().map(|denial| denial.code().to_string()).collect(),
            session_ends_at: date(session.map(|session| session.begun.after(TOTAL_MAX_MS))),
            course_until: date(principal.course_until),
            certified_until: date(principal.certified_until),
            background_until: date(principal.background.map(|(_, until)| until)),
            datasets: principal.datasets.iter().map(ToString::to_string).collect(),
            audit: None,
        };
        self.requests
            .release(admitted, Unreleased::new(body, None, admitted.event(WHO_AM_I.kind), admitted.payload()))
            .await
    }

    async fn list_sessions(
        &self,
        admitted: &Admitted,
        request: message::ListSessionsRequest,
    ) -> Result<Released<message::ListSessionsResponse>, ApiError> {
        let user = match request.user.as_str() {
            "" => admitted.caller.user.clone(),
            other => UserId::new(other)?,
        };
        if user != admitted.caller.user && !self.gate.may_use(admitted, Function::SessionEnd) {
            return Err(admitted.also_needs(Function::SessionEnd));
        }
        let directory = self.groups.get(GroupId::Directory)?;
        directory.linearize(admitted.left()?).await?;
        let rows = node_core::gate::sign_ins::sessions_of(directory, &user).await?;
        let payload = EventPayload { ..admitted.payload() };
        let sessions = rows.iter().map(|session| row(session, admitted.at)).collect();
        let body = message::ListSessionsResponse { sessions, audit: None };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(LIST.kind), payload)).await
    }
}

fn row(session: &Session, now: UnixMillis) -> message::SessionRow {
    let state = match (session.is_over(now), session.is_stale(now)) {
        (true, _) => "over",
        _ if session.locked => "locked",
        (false, true) => "idle",
        (false, false) => "live",
    };
    message::SessionRow {
        id: to_hex(&session.handle[..8]),
        station: session.station.to_string(),
        path: session.path.to_string(),
        begun_at: session.begun.rfc3339(),
        seen_at: session.seen.rfc3339(),
        state: state.to_string(),
    }
}

fn banner_text(station: &str) -> message::BannerResponse {
    message::BannerResponse { text: banner_at(station).to_string(), sha256: to_hex(&banner_digest_at(station)) }
}
