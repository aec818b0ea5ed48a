//! Chooses the command for an update or for taking a lookout off primary: the plain one, or one that waits for a
//! second person.

use model::access::function::Function;
use model::access::principal::Category;
use model::audit::event::{ChangeKind, EventDraft};
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::{PAGE_MAX, REASON_CHARS_MAX};
use model::cluster::feature::Feature;
use model::command::advance::{AdvanceLookout, request_of};
use model::command::edit_lookout::ProposeEdit;
use model::command::later::Later;
use model::command::update::UpdateRecord;
use model::command::{Command, Outcome};
use model::records::life::weakening::{combine, split};
use model::records::life::{Proposal, Stage, Step};
use model::records::lookout::{Lookout, text};
use model::records::record::{RecordHeader, StoredRecord};
use node_core::gate::Admitted;
use node_core::records::DATASET;
use node_core::runtime::error::ApiError;
use proto::v1 as message;

use crate::lookouts::LookoutService;

/// What one person may do to a lookout.
enum Protection {
    /// No approved version is in force, so any change is allowed.
    None,
    /// Changes that weaken the lookout wait for approval. They are merged into this proposal: the pending edit, or else
    /// the content in force.
    Holds(Box<Proposal>),
    /// Weakening changes are refused. The lookout was approved, but cannot have a pending edit, because the feature
    /// level is too low now or was too low when the lookout was last edited.
    Refuses,
}

fn cannot_hold(what: &str) -> ApiError {
    let text = format!(
        "{what} needs a second person. That needs feature level {} (`portcullis cluster upgrade status`) and approval \
         of any edit made below it. In an emergency, a supervisor can take the lookout off primary with a reason",
        Feature::ApprovedEdits.level()
    );
    Refusal::new(RefusalCode::SecondPerson, text).into()
}

fn warning(field: &str, text: String) -> message::Warning {
    message::Warning { field: field.into(), text }
}

fn awaits_approval(outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Changed(changed) if changed.change == Some(ChangeKind::Submitted))
}

impl LookoutService {
    async fn protection(&self, record: &StoredRecord) -> Result<Protection, ApiError> {
        let (header, records) = (&record.header, &self.records);
        if let Some(edit) = self.pending_edit(record).await? {
            let mut proposal = records.open_proposal(&edit)?;
            proposal.off_primary = proposal.off_primary.filter(|_| edit.proposal.off_primary);
            return Ok(Protection::Holds(Box::new(proposal)));
        }
        Ok(match header.stage() {
            Some(Stage::Approved) if self.holds_edits(header.id)? => {
                Protection::Holds(Box::new(Proposal::new(records.decrypt_lookout(record)?, None)))
            }
            Some(Stage::Approved) => Protection::Refuses,
            Some(Stage::Provisional) if self.was_approved(header).await? => Protection::Refuses,
            _ => Protection::None,
        })
    }

    /// Whether a provisional lookout was approved earlier, and became provisional again through an edit.
    async fn was_approved(&self, header: &RecordHeader) -> Result<bool, ApiError> {
        if header.life.primary.as_ref().is_none_or(|primary| primary.since == header.created.at) {
            return Ok(false);
        }
        let page = self.store.history(DATASET, header.id, header.version, PAGE_MAX).await?;
        let earlier = page.rows.iter().filter_map(|it| it.header.stage()).find(|stage| *stage != Stage::Provisional);
        Ok(earlier.map_or(page.cut, |stage| stage == Stage::Approved))
    }

    /// The command for an update. A stale or repeated one gets the plain command, which the log refuses or answers with
    /// the stored outcome of the first attempt.
    pub(super) async fn update_command(
        &self,
        seen: &StoredRecord,
        expected_version: u64,
        lookout: &Lookout,
        event: EventDraft,
    ) -> Result<Command, ApiError> {
        let (header, records) = (&seen.header, &self.records);
        let draft = records.redraft(header, lookout)?;
        let is_change = expected_version == header.version && draft.content != header.content;
        let protection = if is_change { self.protection(seen).await? } else { Protection::None };
        let plain = |draft, event| Ok(Command::UpdateRecord(UpdateRecord { draft, expected_version, event }));
        if matches!(protection, Protection::None) {
            return plain(draft, event);
        }
        let in_force = records.decrypt_lookout(seen)?;
        let parts = split(&in_force, lookout);
        let mut proposal = match protection {
            Protection::Holds(proposal) => proposal,
            _ if parts.weakened.is_empty() => return plain(draft, event),
            _ => return Err(cannot_hold(&format!("this change of {}", parts.weakened.join(", ")))),
        };
        let combined = combine(&in_force, &proposal.lookout, lookout);
        match combined.validate() {
            Ok(()) => proposal.lookout = combined,
            // This update only adds, so it takes effect although it conflicts with the pending edit. The approver then
            // sees that the pending edit would remove the additions again.
            Err(_) if parts.weakened.is_empty() => {}
            Err(invalid) => {
                let reason = format!("conflicts with the pending edit ({invalid}); have that decided first");
                return Err(Invalid::new("lookout", reason).into());
            }
        }
        let at_once = if planted(KnownBug::WeakeningAppliedAtOnce) { lookout } else { &parts.at_once };
        Ok(Command::Later(Later::ProposeEdit(Box::new(ProposeEdit {
            id: header.id,
            expected_version,
            request: draft.content,
            at_once: (*at_once != in_force).then(|| records.redraft(header, at_once)).transpose()?,
            proposal: records.seal_proposal(header.id, &proposal)?,
            waits: !parts.weakened.is_empty(),
            event,
        }))))
    }

    /// Tells the editor what did not take effect. `before` is the content that was edited.
    pub(super) fn update_warning(
        outcome: &Outcome,
        before: Option<&Lookout>,
        lookout: &Lookout,
    ) -> Option<message::Warning> {
        let before = before.filter(|_| awaits_approval(outcome))?;
        let parts = split(before, lookout);
        let additions = if parts.at_once == *before { "" } else { " Its additions are in force now." };
        let text = format!(
            "the change of {} is not in force yet: it is kept as a pending edit until a second person approves it.{additions}",
            parts.weakened.join(", ")
        );
        Some(warning("lookout", text))
    }

    /// The command for taking a lookout off primary. An approved lookout is taken off at once only if a supervisor asks
    /// and gives a reason.
    pub(super) async fn take_off_command(
        &self,
        admitted: &Admitted,
        seen: &StoredRecord,
        advance: AdvanceLookout,
        reason: &str,
    ) -> Result<Command, ApiError> {
        let (header, reason) = (&seen.header, reason.trim());
        let is_current = advance.expected_version.is_none_or(|version| version == header.version);
        let applies = is_current && header.stage().is_some_and(Stage::is_on_primary);
        let protection = if applies { self.protection(seen).await? } else { Protection::None };
        let is_supervisor = admitted.authorised.as_ref().is_none_or(|on| {
            on.known.principal.category == Category::Supervisor && self.gate.may_use(admitted, Function::LookoutApprove)
        });
        let is_emergency = is_supervisor && !reason.is_empty();
        let mut proposal = match protection {
            Protection::Holds(_) if is_emergency => return Ok(Command::Later(Later::EmergencyOffPrimary(advance))),
            Protection::Holds(proposal) if header.owner == admitted.caller.agency => proposal,
            Protection::None => return Ok(Command::AdvanceLookout(advance)),
            Protection::Refuses if is_emergency => return Ok(Command::AdvanceLookout(advance)),
            _ if is_supervisor => {
                return Err(Invalid::new("reason", "is needed to take an approved lookout off primary".into()).into());
            }
            _ => return Err(cannot_hold("taking an approved lookout off primary")),
        };
        if !reason.is_empty() {
            text("reason", reason, REASON_CHARS_MAX, false)?;
        }
        proposal.off_primary = Some(reason.to_string());
        self.records.keys().ready_for(DATASET, admitted.left()?).await?;
        Ok(Command::Later(Later::RequestOffPrimary(Box::new(ProposeEdit {
            id: header.id,
            expected_version: header.version,
            request: request_of(Step::TakeOff),
            at_once: None,
            proposal: self.records.seal_proposal(header.id, &proposal)?,
            waits: true,
            event: advance.event,
        }))))
    }

    /// Tells the caller what a life-cycle step left undone. `seen` is the lookout before the step.
    pub(super) async fn step_warning(
        &self,
        step: Step,
        seen: &StoredRecord,
        outcome: &Outcome,
    ) -> Option<message::Warning> {
        let text = match step {
            Step::TakeOff if awaits_approval(outcome) => {
                "the lookout is still on primary: the request is kept as a pending edit until a second person approves \
                 it. In an emergency, a supervisor who gives a reason can take it off at once."
            }
            // The step is done by now, so a failed read must not fail the call.
            _ if step.is_approval() && matches!(self.pending_edit(seen).await, Ok(Some(_))) => {
                "only the content in force was approved. The lookout still has a pending edit: see `lookout pending`."
            }
            _ => return None,
        };
        Some(warning("step", text.to_string()))
    }
}
