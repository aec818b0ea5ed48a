//! Edits of approved lookouts, which take two people.
//!
//! Contents are encrypted, so the receiving node uses [`crate::records::life::weakening`] to split an edit into
//! additions, which apply at once, and weakenings, which wait for approval. The state machine enforces the rest: that
//! the version which the node compared with is current, who may decide, and that no other command bypasses these
//! checks.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::audit::event::EventDraft;
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::{RecordId, Token, UserId};
use crate::cluster::feature::Feature;
use crate::command::decide::Context;
use crate::command::entries::is_fenced;
use crate::command::envelope::Envelope;
use crate::command::later::Later;
use crate::command::remember::{changed, once, put, stamp};
use crate::command::update::{current, own};
use crate::command::{Changed, Command, notices};
use crate::records::change::ChangeKind;
use crate::records::life::{PendingEdit, SealedProposal, Stage, Step};
use crate::records::record::{Dataset, Draft, RecordKind, Stamp, StoredRecord};
use crate::storage::Slotted;
use crate::storage::handles::{PENDING_EDITS, RECORDS, VERSIONS};
use crate::storage::view::{Effects, Read, View, Write};

/// The maximum number of people who may contribute to one pending edit.
const EDITORS_MAX: usize = 64;

/// Applies the additions of an edit, and stores the whole edit for approval.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[doc(hidden)]
pub struct ProposeEdit {
    pub id: RecordId,
    /// The version that the node compared the edit with.
    pub expected_version: u64,
    /// Identifies what the caller sent, for retries.
    pub request: Token,
    /// The content with the additions, if there are any.
    pub at_once: Option<Draft>,
    /// Replaces the stored proposal, which it includes.
    pub proposal: SealedProposal,
    /// Whether a part of this request takes effect only on approval.
    pub waits: bool,
    pub event: EventDraft,
}

/// Ends a pending edit.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[doc(hidden)]
pub struct DecideEdit {
    pub id: RecordId,
    /// The version that the caller reviewed.
    pub expected_version: u64,
    pub decision: EditDecision,
    /// For an approval, the proposed content.
    pub draft: Option<Draft>,
    pub event: EventDraft,
}

crate::coded! {
    /// How a pending edit ends.
    #[doc(hidden)]
    pub enum EditDecision {
        1 "approve" => Approve,
        2 "reject" => Reject,
        3 "withdraw" => Withdraw,
    }
}

type Decided = Result<(Vec<Write>, Changed), Refusal>;

/// Whether one person may not weaken this record or take it off primary.
pub(super) fn is_protected(view: &dyn View, record: &StoredRecord) -> Read<bool> {
    Ok(match record.header.stage() {
        None => false,
        Some(Stage::Approved) if view.level()?.has(Feature::ApprovedEdits) => true,
        Some(_) => pending(view, record.header.id)?.is_some(),
    })
}

/// The refusal of a one-person change to a protected lookout. A node sends such a command if the lookout became
/// protected after the node had read it.
pub(super) fn needs_second_person() -> Refusal {
    Refusal::new(RefusalCode::SecondPerson, "the lookout is approved, so this takes two people; send a new request")
}

pub(super) fn pending(view: &dyn View, id: RecordId) -> Read<Option<PendingEdit>> {
    PENDING_EDITS.read(view, &Slotted(id))
}

fn store(id: RecordId, edit: Option<PendingEdit>) -> Read<Write> {
    edit.map_or(Ok(PENDING_EDITS.delete(&Slotted(id))), |edit| PENDING_EDITS.put(&Slotted(id), &edit))
}

/// The caller's own lookout at the expected version, and the caller's stamp.
fn target(
    view: &dyn View,
    context: Context,
    envelope: &Envelope,
    id: RecordId,
    version: u64,
) -> Read<Result<(StoredRecord, Stamp), Refusal>> {
    let record = own(envelope, current(view, Dataset::Tecs, id, Some(version))?);
    Ok(record.and_then(|record| match record.header.kind {
        RecordKind::Lookout => Ok((record, stamp(context, envelope)?)),
        _ => Err(Refusal::new(RefusalCode::NoRecordAvailable, "no record available")),
    }))
}

pub(super) fn propose(view: &dyn View, context: Context, envelope: &Envelope, command: &ProposeEdit) -> Read<Effects> {
    let ProposeEdit { id, expected_version, request, at_once, proposal, waits, event } = command;
    if is_fenced(view, &proposal.sealed)? {
        return Ok(Effects::refused(RefusalCode::KeyReplaced, "the encryption key is being destroyed; try again"));
    }
    once(view, context, envelope, (*id, Some(*request)), event, || {
        let (before, stamp) = match target(view, context, envelope, *id, *expected_version)? {
            Ok(target) => target,
            Err(refusal) => return Ok(Err(refusal)),
        };
        let (approved, mut editors) = pending(view, *id)?.map(|it| (it.approved, it.editors)).unwrap_or_default();
        editors.retain(|editor| *editor != stamp.by);
        if editors.len() >= EDITORS_MAX {
            let text = format!("{EDITORS_MAX} people have edited this lookout; a supervisor must decide on that first");
            return Ok(Err(Refusal::new(RefusalCode::WrongState, text)));
        }
        editors.push(stamp.by.clone());
        let approved = approved.or((before.header.stage() == Some(Stage::Approved)).then_some(before.header.version));
        let edit = PendingEdit { id: *id, approved, proposal: proposal.clone(), editors, edited: stamp.at };
        let after = match at_once {
            Some(draft) => before.updated(draft, stamp),
            None => before.living(before.header.life.clone(), stamp),
        };
        let row = store(*id, edit.remaining(&after.header))?;
        let kind = if *waits { ChangeKind::Submitted } else { ChangeKind::Updated };
        finish(view, context, envelope, EditResult { before: &before, after, kind, row, editors: &[] })
    })
}

pub(super) fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &DecideEdit) -> Read<Effects> {
    let DecideEdit { id, expected_version, decision, draft, event } = command;
    let request = Token(RecordId::of_object("edit-decision", decision.code()).0);
    once(view, context, envelope, (*id, Some(request)), event, || {
        let (before, stamp) = match target(view, context, envelope, *id, *expected_version)? {
            Ok(target) => target,
            Err(refusal) => return Ok(Err(refusal)),
        };
        let Some(edit) = pending(view, *id)? else {
            return Ok(Err(Refusal::new(RefusalCode::WrongState, "the lookout has no pending edit")));
        };
        let (after, kind) = match decision {
            EditDecision::Approve => match approved(&before, &edit, draft.as_ref(), stamp) {
                Ok(approved) => approved,
                Err(refusal) => return Ok(Err(refusal)),
            },
            EditDecision::Withdraw if edit.editors.iter().any(|editor| *editor != stamp.by) => {
                let text =
                    "you can withdraw an edit only if nobody else contributed to it; ask a supervisor to reject it";
                return Ok(Err(Refusal::new(RefusalCode::NotEntitled, text)));
            }
            EditDecision::Withdraw | EditDecision::Reject => {
                let after = reverted(view, &before, &edit, &stamp)?;
                let after = after.unwrap_or_else(|| before.living(before.header.life.clone(), stamp));
                let is_rejected = *decision == EditDecision::Reject;
                (after, if is_rejected { ChangeKind::RemovalRefused } else { ChangeKind::Updated })
            }
        };
        let row = store(*id, None)?;
        finish(view, context, envelope, EditResult { before: &before, after, kind, row, editors: &edit.editors })
    })
}

/// The version that an approval makes. It does not return a lookout to primary.
fn approved(
    before: &StoredRecord,
    edit: &PendingEdit,
    draft: Option<&Draft>,
    stamp: Stamp,
) -> Result<(StoredRecord, ChangeKind), Refusal> {
    if edit.editors.contains(&stamp.by) || before.header.created.by == stamp.by {
        let text = "you created this lookout or contributed to its edit; another supervisor must approve it";
        return Err(Refusal::new(RefusalCode::SeparationOfDuties, text));
    }
    let Some((draft, editor)) = draft.filter(|it| it.content == edit.proposal.content).zip(edit.editors.last()) else {
        return Err(Refusal::new(RefusalCode::StaleVersion, "the pending edit has changed; read it again"));
    };
    let mut after = match draft.content == before.header.content {
        true => before.living(before.header.life.clone(), stamp.clone()),
        false => before.updated(draft, Stamp { by: editor.clone(), at: stamp.at }),
    };
    let step = if edit.proposal.off_primary { Step::TakeOff } else { Step::Approve };
    let life = after.header.life.after(step, after.header.source.is_some(), &stamp);
    after.header.updated = stamp;
    Ok(match life.filter(|_| before.header.stage().is_some_and(Stage::is_on_primary)) {
        Some(life) => {
            after.header.life = life;
            (after, step.change())
        }
        None => (after, ChangeKind::Updated),
    })
}

/// The next version of the lookout, with its approved content and expiry restored. None if the edit has no unapproved
/// additions to revert.
pub(super) fn reverted(
    view: &dyn View,
    current: &StoredRecord,
    edit: &PendingEdit,
    stamp: &Stamp,
) -> Read<Option<StoredRecord>> {
    let Some(version) = edit.approved else { return Ok(None) };
    let Some(mut next) = VERSIONS.read(view, &(current.header.dataset, Slotted(edit.id), version))? else {
        return Ok(None);
    };
    let (header, life) = (&mut next.header, current.header.life.clone());
    (header.version, header.updated) = (current.header.version + 1, stamp.clone());
    (header.life.holds, header.life.removal) = (life.holds, life.removal);
    if let Some((restored, current_primary)) = header.life.primary.as_mut().zip(life.primary) {
        restored.satisfied = current_primary.satisfied;
    }
    Ok(Some(next))
}

/// What a proposal or a decision does to a lookout.
struct EditResult<'a> {
    before: &'a StoredRecord,
    after: StoredRecord,
    kind: ChangeKind,
    /// Stores or deletes the pending edit.
    row: Write,
    editors: &'a [UserId],
}

/// Writes the new version and the row, and notifies the lookout's creator and the editors.
fn finish(view: &dyn View, context: Context, envelope: &Envelope, result: EditResult<'_>) -> Read<Decided> {
    let EditResult { before, after, kind, row, editors } = result;
    let changed = changed(&after, kind);
    let mut recipients: BTreeSet<&UserId> = notices::owner(&before.header).into_iter().chain(editors).collect();
    recipients.remove(&after.header.updated.by);
    let mut writes = notices::of_change_to(view, context, envelope, before, &changed, recipients)?;
    writes.extend(put(Some(before), after));
    writes.push(row);
    Ok(Ok((writes, changed)))
}

/// Updates the pending edits of the lookouts that any other command changes. This runs after every command, so that
/// individual commands need not handle it.
pub(super) fn follow(view: &dyn View, command: &Command, mut effects: Effects) -> Read<Effects> {
    if matches!(
        command,
        Command::Later(Later::ProposeEdit(_))
            | Command::Later(Later::RequestOffPrimary(_))
            | Command::Later(Later::DecideEdit(_))
    ) {
        return Ok(effects);
    }
    let mut rows = Vec::new();
    for write in &effects.writes {
        let Some(StoredRecord { header, .. }) = write.new_version() else { continue };
        if header.kind == RecordKind::Lookout
            && header.version > 1
            && let Some(edit) = pending(view, header.id)?
        {
            // A source list that replaces the content also replaces the edit, which was based on the old content.
            let is_replaced = !matches!(command, Command::SweepDeadlines(_))
                && RECORDS
                    .read(view, &(header.dataset, Slotted(header.id)))?
                    .is_none_or(|it| it.header.content != header.content);
            rows.push(store(header.id, edit.remaining(header).filter(|_| !is_replaced))?);
        }
    }
    effects.writes.extend(rows);
    Ok(effects)
}

#[cfg(test)]
#[path = "edit_lookout_test.rs"]
mod tests;
