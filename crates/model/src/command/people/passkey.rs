//! Signs in with a passkey, adds and removes passkeys, and requires them of approvers (decision 143).
//!
//! A passkey session counts as a password log-on, and shares its lockout and failure count.

use serde::{Deserialize, Serialize};

use crate::access::denial::Denial;
use crate::access::passkey::{
    Assertion, PASSKEY_REFUSED, Passkey, PasskeyFault, PasskeyPolicy, Passkeys, covers, is_approver,
};
use crate::access::people::{Credential, Party, Profile};
use crate::access::session::{LogOnPath, Session};
use crate::audit::event::EventDraft;
use crate::base::error::RefusalCode;
use crate::base::ids::{RecordId, RequestId, Token, UserId};
use crate::base::time::UnixMillis;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::people::common::{
    Done, Step, account_of, agency_and_principal, change_directory, denied, directory_cluster, rejected,
    request_digest, settle,
};
use crate::command::people::resets;
use crate::command::people::session::{BeginSession, begun, object};
use crate::command::people::sign_on::{count_failure, own, password_account, put};
use crate::command::remember::{Decided, once_here};
use crate::command::team::national_officer;
use crate::command::{Changed, Outcome};
use crate::crypto::merkle::Hash;
use crate::records::change::ChangeKind;
use crate::storage::handles::{CREDENTIALS, PASSKEY_POLICY, PASSKEYS, SESSIONS};
use crate::storage::view::{Effects, Read, View, Write, unreadable};

crate::numbered! {
    /// What a caller does with their own passkeys.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum UsePasskey {
        1 => Begin(BeginPasskeySession),
        2 => Prove(ProvePasskey),
        3 => Fail(FailPasskey),
        4 => Add(AddPasskey),
        5 => Remove(RemovePasskey),
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BeginPasskeySession {
    pub session: BeginSession,
    pub assertion: Assertion,
}

/// Re-authenticates with a passkey, which unlocks the session and resets the time of its last authentication.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProvePasskey {
    pub handle: Hash,
    pub certificate: Option<Hash>,
    pub assertion: Assertion,
    pub event: EventDraft,
}

/// Records that a node refused a passkey. The node chooses the request id, so a caller who reuses an id still has every
/// failure counted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailPasskey {
    pub fault: PasskeyFault,
    pub event: EventDraft,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddPasskey {
    /// The session in which it is added.
    pub handle: Hash,
    pub challenge: RequestId,
    /// The log sets `added`.
    pub passkey: Passkey,
    pub event: EventDraft,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemovePasskey {
    /// The session in which it is removed.
    pub handle: Hash,
    pub passkey: RecordId,
    pub event: EventDraft,
}

pub fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &UsePasskey) -> Read<Effects> {
    match command {
        UsePasskey::Begin(BeginPasskeySession { session, assertion }) => {
            let digest = request_digest(&(&session.station, &session.banner, &session.certificate, assertion))?;
            let begin = || begun(view, context, envelope, session);
            let request = SessionRequest { handle: &session.handle, digest, assertion, event: &session.event };
            with_assertion(view, context, envelope, request, begin)
        }
        UsePasskey::Prove(ProvePasskey { handle, certificate, assertion, event }) => {
            let prove = || -> Step<Done> {
                let session = own(view, context, envelope, handle)?;
                if session.path != LogOnPath::Password || session.certificate != *certificate {
                    return Err(rejected(
                        RefusalCode::WrongState,
                        "the session was started in another way; sign in again",
                    ));
                }
                Ok(put(Session { locked: false, factor: context.time, seen: context.time, ..session }))
            };
            let digest = request_digest(&(certificate, assertion))?;
            with_assertion(view, context, envelope, SessionRequest { handle, digest, assertion, event }, prove)
        }
        UsePasskey::Fail(FailPasskey { fault, event }) => {
            if let Err(refusal) = directory_cluster(view, context)? {
                return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
            }
            let request_key = (RecordId::of_request(envelope.request), Some(request_digest(fault)?));
            once_here(view, context, envelope, request_key, event, || {
                let account =
                    password_account(view, envelope)?.map(|(profile, credential)| (profile, credential, context));
                Ok(failed(event, *fault, account))
            })
        }
        UsePasskey::Add(it) => {
            let request_key = (object(&it.handle), request_digest(&(it.challenge, &it.passkey))?);
            change_directory(view, context, envelope, request_key, &it.event, || add(view, context, envelope, it))
        }
        UsePasskey::Remove(it) => {
            let request_key = (object(&it.handle), request_digest(&it.passkey)?);
            change_directory(view, context, envelope, request_key, &it.event, || remove(view, context, envelope, it))
        }
    }
}

fn passkeys_of(view: &dyn View, user: &UserId) -> Read<Passkeys> {
    view.state().passkeys(user).map_err(unreadable)
}

/// A request to start or unlock a session with a passkey.
struct SessionRequest<'a> {
    handle: &'a Hash,
    digest: Token,
    assertion: &'a Assertion,
    event: &'a EventDraft,
}

/// Consumes an assertion, exactly once, and only then decides the change to its session.
fn with_assertion(
    view: &dyn View,
    context: Context,
    envelope: &Envelope,
    SessionRequest { handle, digest, assertion, event }: SessionRequest<'_>,
    change: impl FnOnce() -> Step<Done>,
) -> Read<Effects> {
    let cluster = match directory_cluster(view, context)? {
        Ok(cluster) => cluster,
        Err(refusal) => return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) }),
    };
    once_here(view, context, envelope, (object(handle), Some(digest)), event, || {
        let Some((profile, mut credential)) = password_account(view, envelope)? else {
            return Ok(failed(event, PasskeyFault::Unknown, None));
        };
        let (mut passkeys, now) = (passkeys_of(view, &profile.user)?, context.time);
        let consumed =
            if credential.locked.is_some() { Err(PasskeyFault::Locked) } else { passkeys.take(assertion, now) };
        if let Err(fault) = consumed {
            return Ok(failed(event, fault, Some((profile, credential, context))));
        }
        let change = change().and_then(|done| confirm(view, &mut passkeys, &profile, *handle, now, now).map(|()| done));
        // The challenge is spent even if the change is refused.
        let mut decided = settle(&cluster, event, change)?;
        credential.failures.clear();
        decided.writes.push(CREDENTIALS.put(credential));
        decided.writes.push(PASSKEYS.put(&profile.user, &passkeys)?);
        Ok(decided)
    })
}

fn failed(event: &EventDraft, fault: PasskeyFault, account: Option<(Profile, Credential, Context)>) -> Decided {
    count_failure(event, fault.code(), PASSKEY_REFUSED, account.filter(|_| fault.counts()))
}

/// Whether this account must use a passkey: the cluster requires passkeys of approvers, and its holder is one.
pub(super) fn is_required_of(view: &dyn View, profile: &Profile, now: UnixMillis) -> Step<bool> {
    Ok(view.state().requires_passkeys()? && is_approver(&agency_and_principal(view, profile, now)?.1))
}

/// Records that a passkey has confirmed a session that was authenticated at `factor`. Every confirmation is sent to
/// the ports, so it is recorded only if the user is required to use a passkey.
fn confirm(
    view: &dyn View,
    passkeys: &mut Passkeys,
    profile: &Profile,
    handle: Hash,
    factor: UnixMillis,
    now: UnixMillis,
) -> Step<()> {
    let sessions = SESSIONS.of_user(view, &profile.user)?;
    passkeys.confirmed.retain(|(other, _)| *other != handle && sessions.iter().any(|it| it.handle == *other));
    if is_required_of(view, profile, now)? {
        passkeys.confirmed.push((handle, factor));
    }
    Ok(())
}

/// The caller's session, account and passkeys, if that session may change them.
fn authorise_change(
    view: &dyn View,
    context: Context,
    envelope: &Envelope,
    handle: &Hash,
) -> Step<(Session, Profile, Passkeys)> {
    let (session, profile) = (own(view, context, envelope, handle)?, account_of(view, envelope)?);
    if session.locked {
        return Err(rejected(RefusalCode::WrongState, "the session is locked"));
    }
    let passkeys = passkeys_of(view, &profile.user)?;
    // Otherwise a stolen password and code could replace the passkey that is required.
    if !passkeys.keys.is_empty()
        && covers(&session, &agency_and_principal(view, &profile, context.time)?.1)
        && view.state().lacks_passkey(&session)?
    {
        return Err(rejected(RefusalCode::NotEntitled, "confirm your identity with one of your passkeys first"));
    }
    Ok((session, profile, passkeys))
}

fn add(view: &dyn View, context: Context, envelope: &Envelope, command: &AddPasskey) -> Step<Done> {
    let ((session, profile, mut passkeys), now) =
        (authorise_change(view, context, envelope, &command.handle)?, context.time);
    // A passkey added in a certificate or single sign-on session would keep working after that certificate, or the
    // account at the identity provider, was revoked.
    if session.path != LogOnPath::Password {
        return Err(rejected(RefusalCode::WrongState, "sign in with your password to add a passkey"));
    }
    if !session.is_fresh(now) {
        return Err(rejected(RefusalCode::WrongState, "confirm your identity again to add a passkey"));
    }
    if passkeys.spend(command.challenge, now).is_err() {
        return Err(rejected(RefusalCode::WrongState, "the challenge has expired or was used; add the passkey again"));
    }
    passkeys.add(Passkey { added: now, ..command.passkey.clone() })?;
    confirm(view, &mut passkeys, &profile, session.handle, session.factor, now)?;
    stored(&passkeys, Vec::from_iter(resets::of_passkey(view, &profile.user, now)?))
}

fn remove(view: &dyn View, context: Context, envelope: &Envelope, command: &RemovePasskey) -> Step<Done> {
    let (session, profile, mut passkeys) = authorise_change(view, context, envelope, &command.handle)?;
    let at = passkeys.keys.iter().position(|it| it.id() == command.passkey);
    passkeys.keys.remove(at.ok_or_else(|| rejected(RefusalCode::UnknownObject, "you have no such passkey"))?);
    passkeys.version += 1;
    // Whoever has the lost device may be signed in with it.
    let mut others = SESSIONS.of_user(view, &profile.user)?;
    others.retain(|it| it.path == LogOnPath::Password && it.handle != session.handle);
    stored(&passkeys, others.into_iter().map(|it| SESSIONS.delete(it.user, it.handle)).collect())
}

fn stored(passkeys: &Passkeys, mut writes: Vec<Write>) -> Step<Done> {
    writes.push(PASSKEYS.put(&passkeys.user, passkeys)?);
    let id = Party::User(passkeys.user.clone()).object();
    let changed = Changed { id, version: passkeys.version, change: Some(ChangeKind::Updated) };
    Ok(Done { writes, changed, also: Vec::new(), floors: Vec::new() })
}

/// The write that drops an account's passkeys. No passkeys exist below feature level 15, so replaying older log entries
/// produces no extra write.
pub(in crate::command) fn drop_all(view: &dyn View, user: &UserId) -> Read<Option<Write>> {
    Ok(PASSKEYS.read(view, user)?.map(|_| PASSKEYS.delete(user)))
}

/// Turns on or off the requirement that approvers use passkeys. The caller has checked both signatures.
pub(in crate::command) fn require(
    view: &dyn View,
    context: Context,
    [first, second]: [&UserId; 2],
    required: bool,
) -> Step<Done> {
    if first == second {
        let text = "this takes two different national control officers";
        return Err(denied(RefusalCode::SeparationOfDuties, Denial::Approval, text));
    }
    national_officer(view, first, context.time)?;
    let switched = national_officer(view, second, context.time)?.stamp();
    if view.state().requires_passkeys()? == required {
        let text = format!("passkeys are already {}", if required { "required" } else { "optional" });
        return Err(rejected(RefusalCode::WrongState, text));
    }
    // The signers' passkeys prove that passkeys work here, and let two people switch the requirement off in the portal.
    for signer in [first, second] {
        if required && passkeys_of(view, signer)?.keys.is_empty() {
            let text = format!("both signers need a passkey first, and {signer} has none");
            return Err(rejected(RefusalCode::WrongState, text));
        }
    }
    let version = PASSKEY_POLICY.read(view, &())?.map_or(0, |it| it.version) + 1;
    let write = PASSKEY_POLICY.put(&(), &PasskeyPolicy { required, switched, version })?;
    Ok(Done::new(write, RecordId::of_object("passkey-policy", ""), version))
}
