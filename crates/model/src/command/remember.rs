//! Exactly-once application: request id deduplication, and the common steps of every change to one record.

use std::collections::BTreeMap;

use crate::audit::event::{ChangedRecord, EventDraft, EventKind, ReleasedBy, Verdict};
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::{GroupId, RecordId, SlotId, Token};
use crate::base::known_bugs::{KnownBug, planted};
use crate::base::limits::{REQUEST_ID_MEMORY_MS, SLOTS};
use crate::cluster::outbox::{Destination, Lane, Message, Posted};
use crate::cluster::scale::Held;
use crate::cluster::slot_move::Answer;
use crate::command::decide::{Context, outdated};
use crate::command::envelope::Envelope;
use crate::command::later::Later;
use crate::command::loosen::Loosening;
use crate::command::signed::{self, SignatureFault};
use crate::command::spread_events::home_log;
use crate::command::{Changed, Command, Outcome, Remembered, notices};
use crate::records::change::ChangeKind;
use crate::records::feed::Change;
use crate::records::record::{RecordKind, Stamp, StoredRecord};
use crate::storage::handles::{DEADLINES, FEED, HELD, OUTBOX, POSTED, RECORDS, REQUESTS, SLOT_MAP, TIMED, TOKENS};
use crate::storage::view::{Effects, Read, Timed, View, Write};

/// The maximum number of expired requests that one write prunes, which is enough to keep up with growth.
const PRUNE_MAX: usize = 4;
/// Capacity reserved for what a change of one record writes besides its tokens. A `Write` is large, so reallocating
/// the list is costly.
const NON_TOKEN_WRITES: usize = 8;

/// A decided request: its writes, its outcome, and its messages to other groups.
pub struct Decided {
    pub writes: Vec<Write>,
    pub outcome: Outcome,
    pub posts: Vec<(GroupId, Message)>,
}

impl Decided {
    /// A refusal, with its event.
    pub fn refused(event: EventDraft, refusal: Refusal) -> Self {
        let posts = vec![(AUDIT, Message::Audit(event))];
        Self { writes: Vec::new(), outcome: Outcome::Refused(refusal), posts }
    }
}

/// The placeholder destination of audit events. Posting replaces it with the audit group that takes the slot's events.
pub const AUDIT: GroupId = GroupId::Audit(0);

/// Applies a change to one record once per request. An expired request is refused, and a repeated one gets its stored
/// outcome. Otherwise the change is decided, audited through the outbox and remembered.
pub fn once(
    view: &dyn View,
    context: Context,
    envelope: &Envelope,
    (id, content): (RecordId, Option<Token>),
    event: &EventDraft,
    change: impl FnOnce() -> Read<Result<(Vec<Write>, Changed), Refusal>>,
) -> Read<Effects> {
    if let Some(refusal) = misplaced(view, context, id.slot())? {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    once_here(view, context, envelope, (id, content), event, || {
        Ok(match change()? {
            Ok((writes, changed)) => {
                let verdict = if changed.change.is_some() { Verdict::Changed } else { Verdict::Unchanged };
                let records = changed.change.map(|kind| ChangedRecord::new(changed.id, changed.version, kind));
                let event = told(event, verdict, None, records.into_iter().collect());
                Decided { writes, outcome: Outcome::Changed(changed), posts: vec![(AUDIT, Message::Audit(event))] }
            }
            Err(refusal) => Decided::refused(told(event, Verdict::Refused, Some(refusal.code), Vec::new()), refusal),
        })
    })
}

/// Like [`once`], without checking that this group owns the slot. Only records groups own slots; the directory uses
/// them only to partition its remembered requests and its queues.
pub fn once_here(
    view: &dyn View,
    context: Context,
    envelope: &Envelope,
    (id, content): (RecordId, Option<Token>),
    event: &EventDraft,
    change: impl FnOnce() -> Read<Decided>,
) -> Read<Effects> {
    once_with_optional_event(view, context, envelope, (id, content), Some(event), change)
}

/// Like [`once_here`], for a command that may have no audit event.
pub fn once_with_optional_event(
    view: &dyn View,
    context: Context,
    envelope: &Envelope,
    (id, content): (RecordId, Option<Token>),
    event: Option<&EventDraft>,
    change: impl FnOnce() -> Read<Decided>,
) -> Read<Effects> {
    let slot = id.slot();
    let source_slot = queue_source(context.group, slot);
    let age = context.time.since(envelope.request.time());
    let ahead = envelope.request.time().since(context.time);
    if age > REQUEST_ID_MEMORY_MS || ahead > REQUEST_ID_MEMORY_MS {
        let text =
            "the request id is more than 24 hours from the log's time, so it cannot be known whether it was applied";
        return refused(view, source_slot, event, Refusal::new(RefusalCode::RequestTooOld, text));
    }
    let command = remembered_as(&envelope.command);
    if let Some(before) = REQUESTS.read(view, &(slot, envelope.request))? {
        if (before.command, before.record, before.content) != (command, id, content) {
            let text = "this request id was used for another change; make a new one";
            return refused(view, source_slot, event, Refusal::new(RefusalCode::RequestIdReused, text));
        }
        return Ok(Effects { writes: Vec::new(), outcome: before.outcome });
    }
    if let Some(refusal) = outdated(view, context, envelope)? {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    if let Some(fault) = signed::fault(view, context.time, envelope)? {
        return refuse_unsigned(view, source_slot, event, fault);
    }
    let Decided { mut writes, outcome, posts } = change()?;
    writes.extend(post_to(view, source_slot, posts)?);
    for (at, request) in REQUESTS.older_than(view, slot, context.time.before(REQUEST_ID_MEMORY_MS), PRUNE_MAX)? {
        writes.push(REQUESTS.delete(slot, at, request));
    }
    let at = context.time.max(envelope.request.time());
    let remembered = Remembered { at, command, record: id, content, outcome: outcome.clone() };
    writes.push(REQUESTS.put(slot, envelope.request, remembered));
    Ok(Effects { writes, outcome })
}

/// The command number under which a request is remembered. For some requests, a node chooses the command by the
/// lookout's state, so a retry may arrive as a different command. Such alternatives share the number of the one that
/// was introduced first, so that the retry is still recognised.
fn remembered_as(command: &Command) -> u16 {
    match command {
        Command::Later(Later::ProposeEdit(_)) => 2,
        Command::Later(Later::RequestOffPrimary(_)) | Command::Later(Later::EmergencyOffPrimary(_)) => 102,
        Command::Later(Later::SubmitOverride(_)) => 7,
        Command::Later(Later::Loosen(it)) if matches!(it.change, Loosening::Lift(_)) => 2,
        Command::Later(Later::Loosen(_)) => 104,
        other => other.number(),
    }
}

/// The source id of a slot's queues. A receiver identifies queues by source, and a records group has the same slot
/// number, so the directory's ids start above all slots. Otherwise one group's messages would be dropped as duplicates
/// of the other's.
fn queue_source(group: GroupId, slot: SlotId) -> SlotId {
    let is_directory = group == GroupId::Directory && !planted(KnownBug::LanesOfTwoGroups);
    if is_directory { SlotId(SLOTS + slot.0) } else { slot }
}

/// A refusal before any decision. It writes only the audit event.
fn refused(view: &dyn View, slot: SlotId, event: Option<&EventDraft>, refusal: Refusal) -> Read<Effects> {
    let event = event.map(|event| told(event, Verdict::Refused, Some(refusal.code), Vec::new()));
    Ok(Effects { writes: post(view, slot, Vec::from_iter(event))?, outcome: Outcome::Refused(refusal) })
}

/// Refuses a grant without a valid signature. The refusal has its own kind of audit event, because a node should have
/// refused the grant before proposing it (T16). The refusal is not remembered, so the same request can be retried with
/// a signature.
fn refuse_unsigned(view: &dyn View, slot: SlotId, event: Option<&EventDraft>, fault: SignatureFault) -> Read<Effects> {
    let refusal = Refusal::new(RefusalCode::SignatureRefused, fault.text());
    let Some(event) = event else { return refused(view, slot, None, refusal) };
    let mut alarm = told(event, Verdict::Refused, None, Vec::new());
    alarm.header.kind = EventKind::SignatureRefused.number();
    alarm.header.code = Some(fault.code().to_string());
    Ok(Effects { writes: post(view, slot, vec![alarm])?, outcome: Outcome::Refused(refusal) })
}

/// The refusal of a command whose slot is not this group's.
pub fn misplaced(view: &dyn View, context: Context, slot: SlotId) -> Read<Option<Refusal>> {
    misplaced_among(view, context, [slot])
}

/// Like [`misplaced`], for a command with many slots. It refuses the first slot that is not this group's.
pub fn misplaced_among(
    view: &dyn View,
    context: Context,
    slots: impl IntoIterator<Item = SlotId>,
) -> Read<Option<Refusal>> {
    let initial_map = SLOT_MAP.read(view, &())?;
    for slot in slots {
        let held = HELD.read(view, &slot)?.unwrap_or_else(|| Held::at_first(initial_map.as_ref(), context.group, slot));
        let text = match held.holding.answer() {
            Answer::Take => continue,
            Answer::Wait => format!("slot {} is being moved", slot.0),
            Answer::Elsewhere(owner) => format!("slot {} belongs to {owner}", slot.0),
            Answer::NotMine => format!("slot {} does not belong to {}", slot.0, context.group),
        };
        return Ok(Some(Refusal::new(RefusalCode::WrongGroup, text)));
    }
    Ok(None)
}

/// Whether a stored record must not be changed here because its slot is frozen, has left or has not arrived yet. The
/// next owner does the remaining work.
pub fn is_on_its_way(view: &dyn View, id: RecordId) -> Read<bool> {
    Ok(HELD.read(view, &id.slot())?.is_some_and(|held| held.holding.answer() != Answer::Take))
}

/// Returns a copy of an audit event with the change's outcome filled in. The event is made durable by the outbox write
/// in the same log entry.
pub fn told(
    event: &EventDraft,
    verdict: Verdict,
    code: Option<RefusalCode>,
    changes: Vec<ChangedRecord>,
) -> EventDraft {
    let mut event = event.clone();
    event.header.verdict = verdict.number();
    event.header.code = code.map(|code| code.code().to_string());
    event.header.changes = changes;
    event.header.released_by = ReleasedBy::Outbox.number();
    event
}

/// Puts audit events into the outbox of a slot.
pub fn post(view: &dyn View, slot: SlotId, events: Vec<EventDraft>) -> Read<Vec<Write>> {
    post_to(view, slot, events.into_iter().map(|event| (AUDIT, Message::Audit(event))).collect())
}

/// Like [`post`], for events that a group posts on its own, outside any remembered request.
pub fn post_here(
    view: &dyn View,
    context: Context,
    slot: SlotId,
    messages: Vec<(GroupId, Message)>,
) -> Read<Vec<Write>> {
    post_to(view, queue_source(context.group, slot), messages)
}

/// Appends messages to their queues in a slot's outbox. An entry must post all of a slot's messages in one call, or two
/// would get the same sequence number.
pub fn post_to(view: &dyn View, slot: SlotId, messages: Vec<(GroupId, Message)>) -> Read<Vec<Write>> {
    enqueue(view, slot, messages.into_iter().map(|(to, message)| (Destination::Group(to), message)))
}

/// Like [`post_to`], for messages to slots, whichever groups own them. These use separate queues from messages to
/// groups.
pub fn post_to_slots(view: &dyn View, slot: SlotId, messages: Vec<(SlotId, Message)>) -> Read<Vec<Write>> {
    enqueue(view, slot, messages.into_iter().map(|(to, message)| (Destination::Slot(to), message)))
}

fn enqueue(view: &dyn View, from: SlotId, messages: impl Iterator<Item = (Destination, Message)>) -> Read<Vec<Write>> {
    let mut last: BTreeMap<Lane, u64> = BTreeMap::new();
    let mut writes = Vec::new();
    for (to, message) in messages {
        let to = if matches!(message, Message::Audit(_)) { Destination::Group(home_log(view, from)?) } else { to };
        let lane = Lane { from, to };
        let posted = match last.get(&lane) {
            Some(posted) => *posted,
            None => POSTED.read(view, &lane)?,
        };
        last.insert(lane, posted + 1);
        writes.push(OUTBOX.post(Posted { lane, sequence: posted + 1, message }));
    }
    Ok(writes)
}

/// The writes for a record's new version: the record, its tokens, its deadlines and, for a lookout, the search feed.
/// Crossings are indexed newest first, because a commuter can have a thousand.
pub fn put(before: Option<&StoredRecord>, after: StoredRecord) -> Vec<Write> {
    let mut writes = Vec::with_capacity(after.header.tokens.len() + NON_TOKEN_WRITES);
    put_into(&mut writes, before, after);
    writes
}

/// Like [`put`], but appends to a command's other writes.
pub(super) fn put_into(writes: &mut Vec<Write>, before: Option<&StoredRecord>, after: StoredRecord) {
    let header = &after.header;
    let (dataset, id) = (header.dataset, header.id);
    let (old, new) = (before.map_or(&[][..], |before| before.header.indexed_tokens()), header.indexed_tokens());
    let timed = Timed::of(header);
    let put = |token: &Token| match timed {
        Some(timed) => TIMED.put(*token, timed),
        None => TOKENS.put(*token, dataset, id),
    };
    let delete = |token: &Token| match timed {
        Some(timed) => TIMED.delete(&(*token, timed)),
        None => TOKENS.delete(&(*token, dataset, id)),
    };
    writes.extend(old.iter().filter(|token| !new.contains(token)).map(delete));
    writes.extend(new.iter().filter(|token| !old.contains(token)).map(put));
    // Deadlines common to both versions are left alone, so that a warning is not repeated.
    let (old, new) = (before.map(|before| before.header.life.deadlines()).unwrap_or_default(), header.life.deadlines());
    writes.extend(old.iter().filter(|at| !new.contains(at)).map(|at| DEADLINES.delete(&(*at, dataset, id))));
    writes.extend(new.iter().filter(|at| !old.contains(at)).map(|at| DEADLINES.put(*at, dataset, id)));
    // Only lookouts are indexed. Other records in the feed would just slow down queries until they were processed.
    if header.kind == RecordKind::Lookout {
        writes.push(FEED.put(Change { dataset, id, version: header.version }));
    }
    writes.push(RECORDS.put_version(after));
}

/// The writes and outcome of a user's change to a record, including the notice to its creator.
pub fn replace(
    view: &dyn View,
    context: Context,
    envelope: &Envelope,
    before: &StoredRecord,
    after: StoredRecord,
    kind: ChangeKind,
) -> Read<(Vec<Write>, Changed)> {
    let changed = changed(&after, kind);
    let mut writes = put(Some(before), after);
    writes.extend(notices::of_change(view, context, envelope, before, &changed)?);
    Ok((writes, changed))
}

/// The caller's stamp, at log time.
pub fn stamp(context: Context, envelope: &Envelope) -> Result<Stamp, Refusal> {
    let caller = envelope.caller.as_ref();
    let caller = caller.ok_or_else(|| Refusal::new(RefusalCode::Invalid, "a change of a record needs a caller"))?;
    Ok(Stamp { by: caller.user.clone(), at: context.time })
}

/// The result of a change that took place.
pub fn changed(record: &StoredRecord, kind: ChangeKind) -> Changed {
    Changed { id: record.header.id, version: record.header.version, change: Some(kind) }
}
