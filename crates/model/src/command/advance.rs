//! A user's step in a lookout's lifecycle: submit, approve, recertify, take off primary, mark as satisfied, or refuse
//! removal. The allowed transitions are in `life/stage.rs`.

use serde::{Deserialize, Serialize};

use crate::audit::event::EventDraft;
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::{RecordId, Token, UserId};
use crate::command::decide::Context;
use crate::command::edit_lookout::{is_protected, needs_second_person, pending};
use crate::command::envelope::Envelope;
use crate::command::later::Later;
use crate::command::remember::{changed, once, put, replace, stamp};
use crate::command::update::{current, own};
use crate::command::{Command, notices};
use crate::records::life::Step;
use crate::records::record::{Dataset, RecordKind, StoredRecord};
use crate::storage::view::{Effects, Read, View};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdvanceLookout {
    pub dataset: Dataset,
    pub id: RecordId,
    pub step: Step,
    /// The version that the caller saw. `None` accepts any version.
    pub expected_version: Option<u64>,
    /// Whether the caller belongs to the operating agency, which controls all lookouts (F5).
    pub by_the_operator: bool,
    /// Also holds the encrypted reason.
    pub event: EventDraft,
}

/// Identifies a step in request deduplication, so that a request id cannot be reused for another step.
pub fn request_of(step: Step) -> Token {
    Token(RecordId::of_object("step", step.code()).0)
}

pub fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &AdvanceLookout) -> Read<Effects> {
    let step = command.step;
    once(view, context, envelope, (command.id, Some(request_of(step))), &command.event, || {
        let before = current(view, command.dataset, command.id, command.expected_version)?;
        // The operator decides what its lanes act on. A lookout's content and retention remain its owner's.
        let before = if command.by_the_operator && step == Step::TakeOff { before } else { own(envelope, before) };
        let before = match before {
            Ok(before) => before,
            Err(refusal) => return Ok(Err(refusal)),
        };
        let checked = stamp(context, envelope).and_then(|stamp| may_take(&before, step, &stamp.by).map(|()| stamp));
        let stamp = match checked {
            Ok(stamp) => stamp,
            Err(refusal) => return Ok(Err(refusal)),
        };
        let edit = pending(view, command.id)?;
        if step.is_approval() && edit.as_ref().is_some_and(|it| it.approved.is_some() && it.editors.contains(&stamp.by))
        {
            let text = "you contributed to this lookout's edit; another supervisor must approve it";
            return Ok(Err(Refusal::new(RefusalCode::SeparationOfDuties, text)));
        }
        let Some(after) = before.advanced(step, stamp) else {
            return Ok(Err(no_such_step(&before, step, edit.is_some())));
        };
        if matches!(envelope.command, Command::Later(Later::EmergencyOffPrimary(_))) {
            // Notify even for an imported entry or the caller's own lookout: the creator's supervisors also read the
            // notice.
            let (changed, creator) = (changed(&after, step.change()), [&before.header.created.by]);
            let mut writes = notices::of_change_to(view, context, envelope, &before, &changed, creator)?;
            writes.extend(put(Some(&before), after));
            return Ok(Ok((writes, changed)));
        }
        if step == Step::TakeOff && is_protected(view, &before)? {
            return Ok(Err(needs_second_person()));
        }
        replace(view, context, envelope, &before, after, step.change()).map(Ok)
    })
}

/// Checks what a group can know about who may take a step. The node has already checked that an approver is a
/// supervisor (R22).
fn may_take(record: &StoredRecord, step: Step, by: &UserId) -> Result<(), Refusal> {
    let header = &record.header;
    if header.kind != RecordKind::Lookout || !Step::BY_HAND.contains(&step) {
        return Err(Refusal::new(RefusalCode::Invalid, format!("step: nobody takes `{step}` by himself")));
    }
    if step.is_approval() && [&header.created.by, &header.life.written.by].contains(&by) {
        let text = "who created a lookout or wrote its content does not approve it";
        return Err(Refusal::new(RefusalCode::SeparationOfDuties, text));
    }
    if step == Step::RefuseRemoval && header.life.removal.is_none() {
        return Err(Refusal::new(RefusalCode::WrongState, "nobody has asked for its removal"));
    }
    Ok(())
}

fn no_such_step(record: &StoredRecord, step: Step, has_edit: bool) -> Refusal {
    let stage = record.header.life.primary.as_ref().map(|primary| primary.stage.code()).unwrap_or_default();
    let hint = if has_edit && step == Step::Approve { "; its pending edit needs `lookout approve-edit`" } else { "" };
    Refusal::new(RefusalCode::WrongState, format!("there is no `{step}` of a lookout that is `{stage}`{hint}"))
}
