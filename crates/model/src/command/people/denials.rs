//! Records the denials that nodes report (R23). An account that exceeds the limit is suspended in the same entry, and
//! so at the same log index on every node.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::access::people::floor::{Floor, Party};
use crate::access::people::profile::{AccountState, Cause, Profile, Suspension};
use crate::access::people::scores::{DenialKind, Scores};
use crate::audit::event::{ChangedRecord, EventDraft, EventKind, Verdict};
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::{RecordId, UserId};
use crate::base::limits::DENIALS_MAX;
use crate::cluster::outbox::Message;
use crate::command::Outcome;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::people::common::{directory_cluster, floor_posts, request_digest};
use crate::command::remember::{AUDIT, Decided, once_here, told};
use crate::command::team::recovery;
use crate::records::change::ChangeKind;
use crate::storage::handles::{FLOORS, PROFILES, SCORES};
use crate::storage::view::{Effects, Read, View, Write, unreadable};

/// One denial. It counts at the time of the entry, so that no node's clock can move it out of a window.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Denied {
    pub user: UserId,
    pub kind: DenialKind,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordDenials {
    pub denials: Vec<Denied>,
    pub event: EventDraft,
}

/// Only the cluster itself may send this: no user can report another.
pub fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &RecordDenials) -> Read<Effects> {
    let cluster = match directory_cluster(view, context)? {
        Ok(cluster) => cluster,
        Err(refusal) => return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) }),
    };
    let id = RecordId::of_request(envelope.request);
    let digest = Some(request_digest(&command.denials)?);
    once_here(view, context, envelope, (id, digest), &command.event, || {
        let refused = |code, text: String| {
            let event = told(&command.event, Verdict::Refused, Some(code), Vec::new());
            Ok(Decided::refused(event, Refusal::new(code, text)))
        };
        if envelope.caller.is_some() {
            return refused(RefusalCode::NotEntitled, "denials are recorded by the cluster alone".to_string());
        }
        if command.denials.len() > DENIALS_MAX {
            let text = format!("denials: {} entries, at most {DENIALS_MAX} are allowed", command.denials.len());
            return refused(RefusalCode::Invalid, text);
        }
        let (writes, suspended) = count(view, context, &command.denials)?;
        let counted = told(&command.event, Verdict::Changed, None, Vec::new());
        let events =
            std::iter::once(counted).chain(suspended.iter().map(|profile| suspension(&command.event, profile)));
        let mut posts: Vec<_> = events.map(|event| (AUDIT, Message::Audit(event))).collect();
        let floor = |profile: &Profile| Floor { party: Party::User(profile.user.clone()), epoch: profile.epoch };
        let floors: Vec<Floor> = suspended.iter().map(floor).collect();
        posts.extend(floor_posts(&cluster, &floors));
        let floors = floors.into_iter().map(|floor| FLOORS.put(floor.party, floor.epoch));
        let put = suspended.into_iter().map(|profile| PROFILES.put(profile));
        Ok(Decided { writes: writes.into_iter().chain(put).chain(floors).collect(), outcome: Outcome::Done(()), posts })
    })
}

/// The scores after the denials, and the accounts that they suspend. Inactive accounts are not scored.
fn count(view: &dyn View, context: Context, denials: &[Denied]) -> Read<(Vec<Write>, Vec<Profile>)> {
    let mut scores: BTreeMap<UserId, Option<Scores>> = BTreeMap::new();
    let mut suspended = Vec::new();
    for denied in denials {
        if !scores.contains_key(&denied.user) {
            let active = PROFILES.read(view, &denied.user)?.is_some_and(|profile| profile.is_active());
            let known = if active { Some(SCORES.read(view, &denied.user)?) } else { None };
            scores.insert(denied.user.clone(), known);
        }
        let Some(counted) = scores.get_mut(&denied.user) else { continue };
        let is_over_limit = counted.as_mut().is_some_and(|scores| scores.add(denied.kind, context.time));
        if is_over_limit && recovery::is_last_active(view.state(), &denied.user, &suspended).map_err(unreadable)? {
            *counted = Some(Scores::none(denied.user.clone()));
        } else if is_over_limit && let Some(mut profile) = PROFILES.read(view, &denied.user)? {
            let suspension = Suspension { cause: Cause::Auto, at: context.time, by: None, agreed: None };
            profile.state = AccountState::Suspended(suspension);
            profile.version += 1;
            profile.epoch += 1;
            suspended.push(profile);
            // The score restarts after reinstatement.
            *counted = None;
        }
    }
    let mut writes: Vec<Write> = scores.into_values().flatten().map(|scores| SCORES.put(scores)).collect();
    writes.extend(suspended.iter().map(|profile| SCORES.put(Scores::none(profile.user.clone()))));
    Ok((writes, suspended))
}

/// The suspension's event. It is attributed to the suspended user, since no other user caused it, and so appears among
/// that user's actions.
fn suspension(event: &EventDraft, profile: &Profile) -> EventDraft {
    let object = Party::User(profile.user.clone()).object();
    let change = ChangedRecord::new(object, profile.version, ChangeKind::Updated);
    let mut draft = told(event, Verdict::Changed, None, vec![change]);
    draft.header.kind = EventKind::Suspend.number();
    draft.header.user = profile.user.to_string();
    draft.header.agency = profile.agency.to_string();
    draft.header.code = Some(Cause::Auto.code().to_string());
    draft
}
