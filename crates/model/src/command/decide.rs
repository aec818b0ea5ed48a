//! Decides what a command changes. [`decide`] is pure; `raft` stores what it returns.

use crate::access::people::floor::asked_of;
use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::GroupId;
use crate::base::known_bugs::{KnownBug, planted};
use crate::base::limits::DECISION_VALID_MS;
use crate::base::time::UnixMillis;
use crate::command::envelope::Envelope;
use crate::command::retention::fence;
use crate::command::root_key;
use crate::command::spec::Retry;
use crate::storage::handles::FLOORS;
use crate::storage::outcome::Outcome;
use crate::storage::view::{Effects, Read, View};

/// Where and when a command is applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Context {
    pub group: GroupId,
    /// The entry's index in the group's log.
    pub index: u64,
    /// Log time: the latest timestamp of any entry so far.
    pub time: UnixMillis,
}

/// Computes a command's writes and outcome from the state before it.
pub fn decide(view: &dyn View, context: Context, envelope: &Envelope) -> Read<Effects> {
    if let Some(refusal) = root_key::outdated(view, &envelope.command)? {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    if envelope.command.spec().retry == Retry::Reapplied
        && let Some(refusal) = outdated(view, context, envelope)?
    {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    let effects = fence::guard(view, envelope.command.run_rule(view, context, envelope)?)?;
    let effects = super::edit_lookout::follow(view, &envelope.command, effects)?;
    let effects = super::proposal::expire(view, context.time, &envelope.command, effects)?;
    super::log_changes::append(view, context, &envelope.command, effects)
}

/// Refuses a command whose access decision is too old or predates a revocation. The refusal is not remembered, so the
/// same request can be retried with a fresh decision.
pub fn outdated(view: &dyn View, context: Context, envelope: &Envelope) -> Read<Option<Refusal>> {
    let Some(decision) = &envelope.decision else { return Ok(None) };
    if context.time.since(decision.made_at) > DECISION_VALID_MS && !planted(KnownBug::DecisionNeverLapses) {
        let text = "the access decision is older than 2 seconds; it must be made again";
        return Ok(Some(Refusal::new(RefusalCode::DecisionLapsed, text)));
    }
    let Some(caller) = &envelope.caller else { return Ok(None) };
    for (party, decided_epoch) in asked_of(caller, decision) {
        if decided_epoch < FLOORS.read(view, &party)? && !planted(KnownBug::FloorNotChecked) {
            let text = "access was taken away since the access decision; it must be made again";
            return Ok(Some(Refusal::new(RefusalCode::DecisionRevoked, text)));
        }
    }
    Ok(None)
}

impl Effects {
    /// A refusal, which writes nothing.
    pub fn refused(code: RefusalCode, text: impl Into<String>) -> Self {
        Self { writes: Vec::new(), outcome: Outcome::Refused(Refusal::new(code, text)) }
    }
}
