//! Begins, refreshes and ends sessions. They are stored in the directory, so every node knows them and a suspension
//! ends them everywhere at one log index.

use serde::{Deserialize, Serialize};

use crate::access::denial::Denial;
use crate::access::function::Function;
use crate::access::people::{Party, Scores};
use crate::access::session::{LogOnPath, Session, banner_digest, displaced, may_begin};
use crate::access::standing::{self, Remedy};
use crate::audit::event::{ChangedRecord, EventDraft};
use crate::base::error::RefusalCode;
use crate::base::ids::{PortId, RecordId, UserId};
use crate::base::limits::SEEN_MAX;
use crate::base::time::UnixMillis;
use crate::cluster::feature::Feature;
use crate::command::Outcome;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::people::common::{
    Done, Step, actor, agency_and_principal, change_directory, denied, directory_cluster, rejected, request_digest,
};
use crate::command::team::recovery;
use crate::crypto::merkle::Hash;
use crate::records::change::ChangeKind;
use crate::storage::handles::{PROFILES, SCORES, SESSIONS};
use crate::storage::view::{Effects, Read, View};

/// Begins a session for the caller. The node has verified the certificate or password.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BeginSession {
    /// SHA-256 of the handle.
    pub handle: Hash,
    pub station: PortId,
    pub path: LogOnPath,
    /// SHA-256 of the certificate of the connection.
    pub certificate: Option<Hash>,
    /// SHA-256 of the banner that was acknowledged.
    pub banner: Hash,
    pub event: EventDraft,
}

/// Ends one session of a user, or all of them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndSession {
    pub user: UserId,
    /// None: all.
    pub handle: Option<Hash>,
    pub event: EventDraft,
}

/// A batch of session activity that nodes observed. It has no audit event, because each request has its own.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeenSessions {
    pub seen: Vec<(Hash, UnixMillis)>,
}

/// A session's id in request deduplication and audit events. It is part of the handle's digest, and does not reveal the
/// handle.
pub fn object(handle: &Hash) -> RecordId {
    let mut id = [0; 16];
    id.copy_from_slice(&handle[..16]);
    RecordId(id)
}

pub fn begin(view: &dyn View, context: Context, envelope: &Envelope, command: &BeginSession) -> Read<Effects> {
    let digest = request_digest(&(&command.handle, &command.station, &command.banner, &command.certificate))?;
    change_directory(view, context, envelope, (object(&command.handle), digest), &command.event, || {
        begun(view, context, envelope, command)
    })
}

/// The session of an authenticated caller.
pub fn begun(view: &dyn View, context: Context, envelope: &Envelope, command: &BeginSession) -> Step<Done> {
    let refuse = |denial, text: &str| denied(RefusalCode::NotEntitled, denial, text);
    let caller = envelope.caller.as_ref().ok_or_else(|| rejected(RefusalCode::Invalid, "a session needs a caller"))?;
    let profile = PROFILES.read(view, &caller.user)?.filter(|profile| profile.agency == caller.agency);
    let stored = profile.ok_or_else(|| refuse(Denial::Suspended, "there is no such account at this agency"))?;
    let now = context.time;
    let reinstated = recovery::reinstated(view.state(), &stored, now)?;
    let (is_reinstated, mut profile) = (reinstated.is_some(), reinstated.unwrap_or(stored));
    let (agency, principal) = agency_and_principal(view, &profile, now)?;
    // A user whose course or certification has lapsed may log on to learn of it, but can then use only the functions
    // that resolve the lapse, such as taking the course.
    standing::remedy(&principal, Remedy::TakeCourse, now)
        .map_err(|denial| refuse(denial, "no log-on for this account"))?;
    // The operator's national control officers are exempt, or nobody could re-enable inactive accounts.
    if profile.is_inactive(now) && !(agency.operator && agency.is_national(&profile.user)) {
        let text = "the account was not used for 35 days: its control officer must open it (`portcullis user unlock`)";
        return Err(rejected(RefusalCode::Inactive, text));
    }
    let current = banner_digest();
    // The screening profile has its own banner. Replicas of earlier releases would refuse it, so a banner other than
    // the standard one is accepted only once the cluster's feature level includes that profile.
    let banner = (command.banner == current || view.level()?.has(Feature::ScreeningProfile)).then_some(command.banner);
    may_begin(&principal, &command.station, banner, current).map_err(|denial| match denial {
        Denial::Consent => refuse(denial, "the banner in force was not acknowledged; read it and log on again"),
        _ => refuse(denial, "this is no station of the account's"),
    })?;
    if SESSIONS.read(view, &command.handle)?.is_some() {
        return Err(rejected(RefusalCode::WrongState, "this session has begun already"));
    }
    let session = Session {
        handle: command.handle,
        user: caller.user.clone(),
        agency: caller.agency.clone(),
        station: command.station.clone(),
        path: command.path,
        certificate: command.certificate,
        banner: command.banner,
        epoch: profile.epoch,
        begun: now,
        seen: now,
        locked: false,
        factor: now,
    };
    let to_end = displaced(SESSIONS.of_user(view, &caller.user)?, profile.category, now);
    let mut done = Done::new(SESSIONS.put(session), object(&command.handle), 1);
    done.writes.extend(to_end.into_iter().map(|handle| SESSIONS.delete(caller.user.clone(), handle)));
    if is_reinstated {
        let account = Party::User(caller.user.clone()).object();
        done.also.push(ChangedRecord::new(account, profile.version, ChangeKind::Updated));
        done.writes.push(SCORES.put(Scores::none(caller.user.clone())));
    }
    profile.last_activity = now;
    done.writes.push(PROFILES.put(profile));
    Ok(done)
}

pub fn end(view: &dyn View, context: Context, envelope: &Envelope, command: &EndSession) -> Read<Effects> {
    let digest = request_digest(&(&command.user, &command.handle))?;
    let id = match &command.handle {
        Some(handle) => object(handle),
        None => RecordId::of_object("sessions", command.user.as_str()),
    };
    change_directory(view, context, envelope, (id, digest), &command.event, || {
        ended(view, context, envelope, id, command)
    })
}

fn ended(view: &dyn View, context: Context, envelope: &Envelope, id: RecordId, command: &EndSession) -> Step<Done> {
    // Users may always end their own sessions, even when suspended. Ending another user's needs the function.
    if envelope.caller.as_ref().is_none_or(|caller| caller.user != command.user) {
        actor(view, context, envelope, Function::SessionEnd)?;
    }
    let handles = SESSIONS.of_user(view, &command.user)?.into_iter().map(|session| session.handle);
    let to_end: Vec<Hash> = handles.filter(|handle| command.handle.is_none_or(|one| one == *handle)).collect();
    if to_end.is_empty() {
        return Err(rejected(RefusalCode::UnknownObject, "there is no such session"));
    }
    let writes = to_end.into_iter().map(|handle| SESSIONS.delete(command.user.clone(), handle)).collect();
    let changed = crate::command::Changed { id, version: 1, change: Some(ChangeKind::Removed) };
    Ok(Done { writes, changed, also: Vec::new(), floors: Vec::new() })
}

/// Only the cluster itself may send this. Activity times never decrease, and an ended session is never revived.
pub fn seen(view: &dyn View, context: Context, envelope: &Envelope, command: &SeenSessions) -> Read<Effects> {
    if let Err(refusal) = directory_cluster(view, context)? {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    if envelope.caller.is_some() {
        return Ok(Effects::refused(RefusalCode::NotEntitled, "signs of life are recorded by the cluster alone"));
    }
    if command.seen.len() > SEEN_MAX {
        let text = format!("seen: {} entries, at most {SEEN_MAX} are allowed", command.seen.len());
        return Ok(Effects::refused(RefusalCode::Invalid, text));
    }
    let mut writes = Vec::new();
    for (handle, at) in &command.seen {
        let Some(mut session) = SESSIONS.read(view, handle)? else { continue };
        let at = (*at).min(context.time);
        if at > session.seen && !session.is_over(at) {
            session.seen = at;
            writes.push(SESSIONS.put(session));
        }
    }
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}
