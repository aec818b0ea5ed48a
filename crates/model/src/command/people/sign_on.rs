//! Log-on by password and one-time code, and re-authentication within a session. Nodes hash and compare. The directory
//! accepts each code only once and counts failures cluster-wide, so switching nodes does not reset them (T11, T12).

use serde::{Deserialize, Serialize};

use crate::access::denial::Denial;
use crate::access::people::credential::LOG_ON_REFUSED;
use crate::access::people::{Credential, LogOnFault, Party, Profile, Proven};
use crate::access::session::{LogOnPath, Session};
use crate::audit::event::{ChangedRecord, EventDraft, EventKind, Verdict};
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::{RecordId, Token, UserId};
use crate::cluster::outbox::Message;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::people::common::{
    Done, Step, change_directory, denied, directory_cluster, rejected, request_digest, settle,
};
use crate::command::people::passkey::{drop_all, is_required_of};
use crate::command::people::resets;
use crate::command::people::session::{BeginSession, begun, object};
use crate::command::remember::{AUDIT, Decided, once_here, told};
use crate::command::{Changed, Outcome};
use crate::crypto::merkle::Hash;
use crate::crypto::sealed::Sealed;
use crate::records::change::ChangeKind;
use crate::storage::handles::{CREDENTIALS, PROFILES, SESSIONS};
use crate::storage::view::{Effects, Read, View};

/// Begins a session for a user who has presented a valid password and code.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BeginPasswordSession {
    pub session: BeginSession,
    pub proven: Proven,
}

/// Records a failed log-on. It uses the node's request id, so that a caller cannot guess uncounted by reusing an id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailLogOn {
    pub fault: LogOnFault,
    pub event: EventDraft,
}

crate::numbered! {
    /// What authorises a user to set a password.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum SetBy {
        /// The SHA-256 of the enrolment secret that the control officer issued.
        1 => Enrolment(Hash),
        /// The user's current factors.
        2 => Factors(Proven),
    }
}

/// Sets the caller's own factors.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetPassword {
    pub by: SetBy,
    pub password: Sealed,
    /// `None` keeps the current authenticator.
    pub codes: Option<Sealed>,
    /// Detects whether a repeated request has the same content.
    pub content: Token,
    pub event: EventDraft,
}

/// Locks one of the caller's sessions, which can then be used only to re-authenticate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LockSession {
    pub handle: Hash,
    pub event: EventDraft,
}

/// Unlocks a session and resets the time of its last authentication. The caller must have re-authenticated over a
/// connection with the certificate that started the session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProveSession {
    pub handle: Hash,
    pub certificate: Option<Hash>,
    /// `None` for a certificate session, which the connection authenticates.
    pub proven: Option<Proven>,
    pub event: EventDraft,
}

pub fn begin(view: &dyn View, context: Context, envelope: &Envelope, command: &BeginPasswordSession) -> Read<Effects> {
    let BeginPasswordSession { session, proven } = command;
    let digest = request_digest(&(&session.handle, &session.station, &session.banner, &session.certificate))?;
    let request = (object(&session.handle), digest);
    let take = |credential: &mut Credential| credential.take(*proven, context.time);
    with_factor(view, context, envelope, request, &session.event, take, |_, _| begun(view, context, envelope, session))
}

pub fn set_password(view: &dyn View, context: Context, envelope: &Envelope, command: &SetPassword) -> Read<Effects> {
    let Some(caller) = &envelope.caller else {
        return Ok(Effects::refused(RefusalCode::Invalid, "a password needs a caller"));
    };
    let id = Party::User(caller.user.clone()).object();
    let take = |credential: &mut Credential| match &command.by {
        SetBy::Enrolment(proof) => credential.enrol(proof, context.time),
        SetBy::Factors(proven) => credential.take(*proven, context.time),
    };
    with_factor(view, context, envelope, (id, command.content), &command.event, take, |profile, credential| {
        if !profile.is_active() {
            return Err(denied(RefusalCode::NotEntitled, Denial::Suspended, "no log-on for this account"));
        }
        credential.set(command.password.clone(), command.codes.clone(), context.time)?;
        // End the password sessions, so that knowing the old password is of no use.
        let password_sessions =
            SESSIONS.of_user(view, &profile.user)?.into_iter().filter(|one| one.path == LogOnPath::Password);
        let mut writes = Vec::from_iter(password_sessions.map(|session| SESSIONS.delete(session.user, session.handle)));
        let is_reset = matches!(command.by, SetBy::Enrolment(_));
        if is_reset {
            writes.extend(resets::of_use(view, &profile.user, context.time)?);
        }
        // Remove the passkeys, since someone who stole the password may have added one. If the user is required to have
        // a passkey, only a reset removes them, so that a stolen password is not enough to do so.
        if is_reset || !is_required_of(view, profile, context.time)? {
            writes.extend(drop_all(view, &profile.user)?);
        }
        let changed = Changed { id, version: credential.version, change: Some(ChangeKind::Updated) };
        Ok(Done { writes, changed, also: Vec::new(), floors: Vec::new() })
    })
}

/// Consumes the factor that a caller presents, exactly once, and only then decides the change.
fn with_factor(
    view: &dyn View,
    context: Context,
    envelope: &Envelope,
    request: (RecordId, Token),
    event: &EventDraft,
    take: impl FnOnce(&mut Credential) -> Result<(), LogOnFault>,
    change: impl FnOnce(&Profile, &mut Credential) -> Step<Done>,
) -> Read<Effects> {
    let cluster = match directory_cluster(view, context)? {
        Ok(cluster) => cluster,
        Err(refusal) => return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) }),
    };
    once_here(view, context, envelope, (request.0, Some(request.1)), event, || {
        let Some((profile, mut credential)) = password_account(view, envelope)? else {
            return Ok(failed(event, LogOnFault::Unknown, None));
        };
        match take(&mut credential) {
            Err(fault) => Ok(failed(event, fault, Some((profile, credential, context)))),
            Ok(()) => {
                let change = change(&profile, &mut credential);
                // The factor is consumed even if the change is refused.
                let mut decided = settle(&cluster, event, change)?;
                decided.writes.push(CREDENTIALS.put(credential));
                Ok(decided)
            }
        }
    })
}

pub fn fail(view: &dyn View, context: Context, envelope: &Envelope, command: &FailLogOn) -> Read<Effects> {
    if let Err(refusal) = directory_cluster(view, context)? {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    let (id, digest) = (RecordId::of_request(envelope.request), request_digest(&command.fault)?);
    once_here(view, context, envelope, (id, Some(digest)), &command.event, || {
        let account = password_account(view, envelope)?.map(|(profile, credential)| (profile, credential, context));
        Ok(failed(&command.event, command.fault, account))
    })
}

/// The caller's account and password credentials. `None` if it cannot log on by password.
pub(super) fn password_account(view: &dyn View, envelope: &Envelope) -> Read<Option<(Profile, Credential)>> {
    let Some(caller) = &envelope.caller else { return Ok(None) };
    let Some(profile) = PROFILES.read(view, &caller.user)?.filter(|profile| profile.agency == caller.agency) else {
        return Ok(None);
    };
    Ok(CREDENTIALS.read(view, &caller.user)?.map(|credential| (profile, credential)))
}

/// Handles a failure and counts it if applicable. The audit log gets the real cause, and the caller a generic message.
/// A resulting lockout gets its own event.
fn failed(event: &EventDraft, fault: LogOnFault, account: Option<(Profile, Credential, Context)>) -> Decided {
    count_failure(event, fault.code(), LOG_ON_REFUSED, account.filter(|_| fault.counts()))
}

/// Refuses a log-on by password or passkey, and counts the failure against the account in `counted`, if any. `cause`
/// goes to the audit log, and `text` to the caller.
pub(super) fn count_failure(
    event: &EventDraft,
    cause: &str,
    text: &str,
    counted: Option<(Profile, Credential, Context)>,
) -> Decided {
    let refusal = Refusal::new(RefusalCode::LogOnRefused, text);
    let mut refused = told(event, Verdict::Refused, Some(refusal.code), Vec::new());
    refused.header.code = Some(cause.to_string());
    let mut decided = Decided::refused(refused, refusal);
    if let Some((profile, mut credential, context)) = counted {
        if credential.failed(profile.category, context.time) {
            let id = Party::User(profile.user).object();
            let change = ChangedRecord::new(id, credential.version, ChangeKind::Updated);
            let mut locked = told(event, Verdict::Changed, None, vec![change]);
            locked.header.kind = EventKind::PasswordLock.number();
            decided.posts.push((AUDIT, Message::Audit(locked)));
        }
        decided.writes.push(CREDENTIALS.put(credential));
    }
    decided
}

pub fn lock(view: &dyn View, context: Context, envelope: &Envelope, command: &LockSession) -> Read<Effects> {
    let request = (object(&command.handle), request_digest(&command.handle)?);
    change_directory(view, context, envelope, request, &command.event, || {
        let session = own(view, context, envelope, &command.handle)?;
        Ok(put(Session { locked: true, ..session }))
    })
}

pub fn prove(view: &dyn View, context: Context, envelope: &Envelope, command: &ProveSession) -> Read<Effects> {
    let request = (object(&command.handle), request_digest(&(&command.handle, &command.certificate))?);
    let proved = || {
        let session = own(view, context, envelope, &command.handle)?;
        let path = if command.proven.is_some() { LogOnPath::Password } else { LogOnPath::Certificate };
        // Re-authentication must use the method and the certificate that started the session.
        if session.path != path || session.certificate != command.certificate {
            return Err(rejected(RefusalCode::WrongState, "the session was begun in another way: log on anew"));
        }
        let now = context.time;
        Ok(put(Session { locked: false, factor: now, seen: now, ..session }))
    };
    match command.proven {
        None => change_directory(view, context, envelope, request, &command.event, proved),
        Some(proven) => {
            let take = |credential: &mut Credential| credential.take(proven, context.time);
            with_factor(view, context, envelope, request, &command.event, take, |_, _| proved())
        }
    }
}

pub(super) fn put(session: Session) -> Done {
    let id = object(&session.handle);
    let changed = Changed { id, version: 1, change: Some(ChangeKind::Updated) };
    Done { writes: vec![SESSIONS.put(session)], changed, also: Vec::new(), floors: Vec::new() }
}

/// The caller's session, unless it has ended.
pub(super) fn own(view: &dyn View, context: Context, envelope: &Envelope, handle: &Hash) -> Step<Session> {
    let user: Option<&UserId> = envelope.caller.as_ref().map(|caller| &caller.user);
    let found = SESSIONS.read(view, handle)?.filter(|session| Some(&session.user) == user);
    let session = found.ok_or_else(|| rejected(RefusalCode::UnknownObject, "there is no such session"))?;
    let epoch = PROFILES.read(view, &session.user)?.map(|profile| profile.epoch);
    if session.is_over(context.time) || Some(session.epoch) != epoch {
        return Err(rejected(RefusalCode::UnknownObject, "there is no such session"));
    }
    Ok(session)
}
