//! Passkeys (decision 143). A portal only relays messages. The node issues each challenge, and verifies the response
//! before it proposes a command to the log.

mod webauthn;

use model::access::passkey::{Assertion, NAME_CHARS_MAX, PasskeyFault, Passkeys, Site};
use model::access::session::{LogOnPath, Session, digest_of};
use model::audit::event::EventKind;
use model::audit::merkle::Hash;
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::{GroupId, RecordId, RequestId, to_hex};
use model::base::text::text;
use model::cluster::feature::Feature;
use model::command::later::Later;
use model::command::people::passkey::{
    AddPasskey, BeginPasskeySession, FailPasskey, ProvePasskey, RemovePasskey, UsePasskey,
};
use model::command::{Command, Outcome};
use node_core::audit::{Answer, Unreleased};
use node_core::gate::{Admitted, Need};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::requests::{Call, request_id};
use node_core::services::writing::handlers::Reply;
use proto::convert::api_keys::digest_from;
use proto::v1 as message;

use self::webauthn::{Expected, challenge_in, credential_in};
use crate::sessions::SessionService;

rpcs! { passkeys_server::Passkeys for SessionService, |service, admitted, call, it| {
    challenge as CHALLENGE: Call { name: "passkey_challenge", kind: EventKind::WhoAmI, need: Need::Identity },
        audit ["passkey" = "challenge".into()]
        => service.passkey_challenge(admitted, it).await;
    log_on as LOG_ON: Call { name: "passkey_log_on", kind: EventKind::LogOn, need: Need::Identity },
        audit ["banner_sha256" = it.banner_sha256.clone(), "path" = "passkey".into()]
        => service.passkey_log_on(admitted, it).await;
    prove as PROVE: Call { name: "passkey_prove", kind: EventKind::SessionProve, need: Need::Identity },
        audit ["path" = "passkey".into()]
        => service.passkey_prove(admitted, it).await;
    prepare as PREPARE: Call { name: "passkey_prepare", kind: EventKind::WhoAmI, need: Need::Session },
        audit ["passkey" = "challenge".into()]
        => service.prepare_passkey(admitted, it).await;
    register as REGISTER: Call { name: "passkey_register", kind: EventKind::PasswordSet, need: Need::Session },
        audit ["passkey" = "add".into(), "device" = it.name.clone(), "portal" = it.origin.clone()]
        => service.register_passkey(admitted, it).await;
    remove as REMOVE: Call { name: "passkey_remove", kind: EventKind::PasswordSet, need: Need::Session },
        audit ["passkey" = "remove".into()]
        => service.remove_passkey(admitted, it).await;
    list as LIST: Call { name: "passkey_list", kind: EventKind::WhoAmI, need: Need::Session },
        audit ["passkey" = "list".into()]
        => service.list_passkeys(admitted).await;
} }

/// What a challenge is for, with the digest of the session's handle.
#[derive(Clone, Copy)]
enum Purpose {
    LogOn,
    Prove(Hash),
    Register(Hash),
}

/// One exchange with an authenticator. A challenge is valid for only one exchange.
struct Ceremony {
    purpose: Purpose,
    /// The digest of the portal's name.
    portal: Hash,
    site: Site,
}

impl Ceremony {
    /// Accepts the web origin only from a caller with a portal's certificate, since no other caller can vouch for it.
    fn new(admitted: &Admitted, origin: &str, purpose: Purpose) -> Result<Self, Invalid> {
        let portal = admitted.connection().filter(|_| admitted.is_of_portal_user());
        let portal = portal.ok_or_else(|| Invalid::new("origin", "is accepted only from a portal".into()))?;
        let invalid_origin = || Invalid::new("origin", "must be https:// with a host name, or http://localhost".into());
        Ok(Self { purpose, portal, site: Site::of(origin).ok_or_else(invalid_origin)? })
    }
}

fn command(what: UsePasskey) -> Command {
    Later::Passkey(Box::new(what)).into()
}

/// The id with which a challenge begins. Verifying the response checks the rest.
fn challenge_id(client_data: &str) -> Result<RequestId, Invalid> {
    let id = challenge_in(client_data)?.first_chunk::<16>().copied().map(RequestId);
    id.ok_or_else(|| Invalid::new("client_data", "has a challenge that no node issued".into()))
}

fn session_of(admitted: &Admitted) -> Result<&Session, ApiError> {
    // Require a session: a system with the same name as an account must not reach that account's passkeys.
    admitted.session().ok_or(ApiError::NotAPerson)
}

impl SessionService {
    /// A challenge is its id and a keyed digest, so any node can check it and issuing one stores nothing.
    fn expected(&self, admitted: &Admitted, ceremony: &Ceremony, id: RequestId) -> Expected {
        let Ceremony { purpose, portal, site } = ceremony;
        let purpose = match purpose {
            Purpose::LogOn => "log-on".to_string(),
            Purpose::Prove(session) => format!("prove-{}", to_hex(session)),
            Purpose::Register(session) => format!("register-{}", to_hex(session)),
        };
        // Bind the challenge to the cluster's epoch: a restore forgets which challenges were used, so older ones must
        // become invalid.
        let epoch = to_hex(self.groups.router().epoch().told());
        let bound = format!("passkey {purpose} {epoch} {} {}", to_hex(portal), site.origin);
        let (keys, user) = (self.records.keys().ring(), &admitted.caller.user);
        let challenge = id.0.into_iter().chain(keys.drawn(&bound, user, id)).collect();
        let user_handle = keys.drawn("passkey-user", user, RequestId([0; 16])).to_vec();
        Expected { site: site.clone(), challenge, user_handle }
    }

    /// Fails below the feature level of passkeys. Also brings this node's copy of the directory up to date.
    async fn check_passkey_level(&self, admitted: &Admitted) -> Result<(), ApiError> {
        let directory = self.groups.get(GroupId::Directory)?;
        directory.linearize(admitted.left()?).await?;
        if !directory.read(|state| state.0.level())?.has(Feature::Passkeys) {
            let text = "passkeys need feature level 15; ask your operator to finish the upgrade";
            return Err(Refusal::new(RefusalCode::WrongState, text).into());
        }
        Ok(())
    }

    /// The passkeys under the caller's name, and whether the cluster requires them.
    async fn current_passkeys(&self, admitted: &Admitted) -> Result<(Passkeys, bool), ApiError> {
        self.check_passkey_level(admitted).await?;
        let directory = self.groups.get(GroupId::Directory)?;
        Ok(directory.read(|state| Ok((state.0.passkeys(&admitted.caller.user)?, state.0.requires_passkeys()?)))?)
    }

    async fn audit_and_release<T: Answer>(&self, call: Call, admitted: &Admitted, body: T) -> Reply<T> {
        self.requests
            .release(admitted, Unreleased::new(body, None, admitted.event(call.kind), admitted.payload()))
            .await
    }

    async fn passkey_challenge(
        &self,
        admitted: &Admitted,
        request: message::PasskeyOptionsRequest,
    ) -> Reply<message::PasskeyOptionsResponse> {
        let purpose = admitted.handle().map_or(Purpose::LogOn, |handle| Purpose::Prove(digest_of(handle)));
        let ceremony = Ceremony::new(admitted, &request.origin, purpose)?;
        self.check_passkey_level(admitted).await?;
        let options = self.expected(admitted, &ceremony, self.gate.request_id()).request_options();
        self.audit_and_release(CHALLENGE, admitted, message::PasskeyOptionsResponse { options, audit: None }).await
    }

    /// Verifies an assertion. As with passwords, all failures are audited in the log and refused alike.
    async fn verify_assertion(
        &self,
        call: Call,
        admitted: &Admitted,
        ceremony: &Ceremony,
        request: message::PasskeyRequest,
    ) -> Result<Assertion, ApiError> {
        self.admission.try_password(admitted)?;
        let (credential, challenge) = (credential_in(&request)?, challenge_id(&request.client_data)?);
        let (registered, _) = self.current_passkeys(admitted).await?;
        let found =
            registered.keys.into_iter().find(|it| it.credential_id == credential && it.host == ceremony.site.host);
        let fault = match found {
            None => PasskeyFault::Unknown,
            Some(passkey) => {
                let (id, expected) = (passkey.id(), self.expected(admitted, ceremony, challenge));
                match self.work.run(move || expected.verify(passkey, request)).await.flatten() {
                    Some(counter) => return Ok(Assertion { passkey: id, challenge, counter }),
                    None => PasskeyFault::Wrong,
                }
            }
        };
        let id = self.gate.request_id();
        let event = self.writer.change_event(admitted, call.kind, id)?;
        let failure = command(UsePasskey::Fail(FailPasskey { fault, event }));
        match self.writer.propose(GroupId::Directory, admitted, id, failure).await? {
            Outcome::Refused(refusal) => Err(refusal.into()),
            other => Err(ApiError::Internal(format!("a refused passkey was answered with {}", other.name()))),
        }
    }

    async fn passkey_log_on(
        &self,
        admitted: &Admitted,
        request: message::PasskeyRequest,
    ) -> Reply<message::LogOnResponse> {
        let (id, banner) = (request_id(&request.request_id)?, digest_from("banner_sha256", &request.banner_sha256)?);
        let ceremony = Ceremony::new(admitted, &request.origin, Purpose::LogOn)?;
        let assertion = self.verify_assertion(LOG_ON, admitted, &ceremony, request).await?;
        let (handle, body) = self.new_session(admitted);
        let session = self.session_command(admitted, id, handle, LogOnPath::Password, ceremony.portal, banner)?;
        let begin = command(UsePasskey::Begin(BeginPasskeySession { session, assertion }));
        self.begin_session(admitted, id, begin, body).await
    }

    async fn passkey_prove(
        &self,
        admitted: &Admitted,
        request: message::PasskeyRequest,
    ) -> Reply<message::ChangeResponse> {
        let (id, handle) = (request_id(&request.request_id)?, digest_of(admitted.handle().ok_or(ApiError::NoSession)?));
        let ceremony = Ceremony::new(admitted, &request.origin, Purpose::Prove(handle))?;
        let assertion = self.verify_assertion(PROVE, admitted, &ceremony, request).await?;
        let event = self.writer.change_event(admitted, PROVE.kind, id)?;
        let prove = ProvePasskey { handle, certificate: Some(ceremony.portal), assertion, event };
        self.writer.change_privileges_with(admitted, id, command(UsePasskey::Prove(prove)), Vec::new()).await
    }

    /// The caller's passkeys, if their session may add one now. The state machine checks the same, but only this check
    /// can ask the user to re-authenticate.
    async fn passkeys_to_extend(&self, admitted: &Admitted) -> Result<Passkeys, ApiError> {
        let (registered, _) = self.current_passkeys(admitted).await?;
        // The user may have just re-authenticated.
        let mut renewed = admitted.clone();
        self.gate.authorise(&mut renewed, Need::Session).await?;
        if session_of(&renewed)?.path != LogOnPath::Password {
            return Err(Invalid::new("passkey", "sign in with your password to add one".into()).into());
        }
        registered.check_room()?;
        if !registered.keys.is_empty() {
            self.gate.check_passkey(&renewed).await?;
        }
        if session_of(&renewed)?.is_fresh(renewed.at) { Ok(registered) } else { Err(ApiError::StepUpNeeded) }
    }

    async fn prepare_passkey(
        &self,
        admitted: &Admitted,
        request: message::PasskeyOptionsRequest,
    ) -> Reply<message::PasskeyOptionsResponse> {
        let ceremony = Ceremony::new(admitted, &request.origin, Purpose::Register(session_of(admitted)?.handle))?;
        let registered = self.passkeys_to_extend(admitted).await?;
        let expected = self.expected(admitted, &ceremony, self.gate.request_id());
        let options = expected.creation_options(admitted.caller.user.as_str(), &registered.keys);
        self.audit_and_release(PREPARE, admitted, message::PasskeyOptionsResponse { options, audit: None }).await
    }

    async fn register_passkey(
        &self,
        admitted: &Admitted,
        request: message::RegisterPasskeyRequest,
    ) -> Reply<message::ChangeResponse> {
        let (id, handle) = (request_id(&request.request_id)?, session_of(admitted)?.handle);
        let ceremony = Ceremony::new(admitted, &request.origin, Purpose::Register(handle))?;
        text("name", &request.name, NAME_CHARS_MAX, true)?;
        let challenge = challenge_id(&request.client_data)?;
        self.passkeys_to_extend(admitted).await?;
        let expected = self.expected(admitted, &ceremony, challenge);
        let created = self.work.run(move || expected.register(request)).await;
        let passkey = created.ok_or_else(|| ApiError::Internal("reading a new passkey failed".into()))??;
        let event = self.writer.change_event(admitted, REGISTER.kind, id)?;
        let add = command(UsePasskey::Add(AddPasskey { handle, challenge, passkey, event }));
        self.writer.change_privileges_with(admitted, id, add, Vec::new()).await
    }

    async fn remove_passkey(
        &self,
        admitted: &Admitted,
        request: message::RemovePasskeyRequest,
    ) -> Reply<message::ChangeResponse> {
        let (handle, passkey) = (session_of(admitted)?.handle, request.id.parse::<RecordId>()?);
        self.gate.check_passkey(admitted).await?;
        let remove = |event| command(UsePasskey::Remove(RemovePasskey { handle, passkey, event }));
        self.writer.change_privileges(REMOVE, admitted, &request.request_id, remove).await
    }

    async fn list_passkeys(&self, admitted: &Admitted) -> Reply<message::ListPasskeysResponse> {
        session_of(admitted)?;
        let (registered, required) = self.current_passkeys(admitted).await?;
        let shown = registered.keys.into_iter().map(|it| message::PasskeyInfo {
            id: it.id().to_string(),
            added_at: it.added.rfc3339_seconds(),
            name: it.name,
            host: it.host,
        });
        let body = message::ListPasskeysResponse { passkeys: shown.collect(), required, audit: None };
        self.audit_and_release(LIST, admitted, body).await
    }
}
