//! Applies deadlines that have passed. This uses a log entry, so that no replica's clock decides. The group's leader
//! lists what is due; anything not yet due by log time, or already swept, is unchanged.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::audit::event::{ChangedRecord, EventDraft, Verdict};
use crate::base::ids::{RecordId, RequestId};
use crate::base::limits::SWEEP_MAX;
use crate::base::time::UnixMillis;
use crate::command::decide::Context;
use crate::command::edit_lookout::{pending, reverted};
use crate::command::envelope::Envelope;
use crate::command::remember::{is_on_its_way, post, put, stamp, told};
use crate::command::{Outcome, notices};
use crate::records::change::ChangeKind;
pub use crate::records::life::Due;
use crate::records::life::{Notice, NoticeKind, Stage, Step};
use crate::records::record::StoredRecord;
use crate::storage::Slotted;
use crate::storage::handles::{DEADLINES, RECORDS};
use crate::storage::view::{Effects, Read, View};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SweepDeadlines {
    /// At most `SWEEP_MAX` are processed.
    pub due: Vec<Due>,
    pub event: EventDraft,
}

/// Takes expired lookouts off primary, keeping their records, and notifies the creators of those that expire soon.
pub fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &SweepDeadlines) -> Read<Effects> {
    let stamp = match stamp(context, envelope) {
        Ok(stamp) => stamp,
        Err(refusal) => return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) }),
    };
    let (mut writes, mut changes, mut user_notices, mut seen_ids) =
        (Vec::new(), Vec::new(), Vec::new(), BTreeSet::new());
    for Due { at, dataset, id } in command.due.iter().take(SWEEP_MAX).copied() {
        if at > context.time
            || DEADLINES.read(view, &(at, dataset, id))?.is_none()
            || is_on_its_way(view, id)?
            || !seen_ids.insert(id)
        {
            continue;
        }
        let Some(before) = RECORDS.read(view, &(dataset, Slotted(id)))? else { continue };
        let is_overdue = before.header.life.presence(context.time).overdue;
        let edit = if is_overdue { pending(view, id)? } else { None };
        // If an unapproved edit expires, only that edit is reverted. The approved version stays until its own deadline.
        let approved = edit.as_ref().map(|edit| reverted(view, &before, edit, &stamp)).transpose()?.flatten();
        let approved = approved.filter(|it| !it.header.life.presence(context.time).overdue);
        let kind = if approved.is_some() { ChangeKind::Updated } else { ChangeKind::Expired };
        let ended = approved.or_else(|| is_overdue.then(|| before.advanced(Step::Expire, stamp.clone())).flatten());
        let notice = notice(&before, ended.as_ref(), context.time, envelope.request);
        let editors = edit.iter().flat_map(|edit| &edit.editors);
        let users: BTreeSet<_> = notices::owner(&before.header).into_iter().chain(editors).collect();
        user_notices.extend(users.into_iter().map(|user| (user.clone(), notice.clone())));
        match ended {
            None => writes.push(DEADLINES.delete(&(at, dataset, id))),
            Some(after) => {
                changes.push(ChangedRecord::new(id, after.header.version, kind));
                writes.extend(put(Some(&before), after));
            }
        }
    }
    writes.extend(notices::post(view, user_notices)?);
    if let Some(first) = changes.first() {
        let slot = RecordId(first.id).slot();
        writes.extend(post(view, slot, told(&command.event, Verdict::Changed, None, Vec::new()).split(&changes))?);
    }
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}

/// The notice to a lookout's creator about its deadline.
fn notice(before: &StoredRecord, ended: Option<&StoredRecord>, at: UnixMillis, cause: RequestId) -> Notice {
    let header = &ended.unwrap_or(before).header;
    let approved = before.header.life.primary.as_ref().is_some_and(|place| place.stage == Stage::Approved);
    let kind = match (ended, approved) {
        (None, _) => NoticeKind::ExpiresSoon,
        (Some(_), true) => NoticeKind::Expired,
        (Some(_), false) => NoticeKind::ApprovalMissing,
    };
    Notice {
        number: 0,
        kind,
        change: None,
        dataset: header.dataset,
        record: header.id,
        version: header.version,
        at,
        port: None,
        by: None,
        cause,
        read: false,
    }
}
