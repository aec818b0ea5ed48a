//! Tells operators, through the node's conditions, that it has met a record that it cannot read or decrypt. The
//! conditions name no record and give no count.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use model::cluster::overview::{NodeCondition, State};
use proto::v1 as message;
use tokio::time::Instant;

use crate::services::gap_texts::UNREADABLE_RECORD;

/// How long each condition lasts after its last cause. A traveller may not return soon, but a delivery is retried on
/// every pass over the backlog, and a flight is read again within seconds.
const RECORD_LASTS: Duration = Duration::from_secs(3_600);
const DECISION_LASTS: Duration = Duration::from_secs(60);
const MANIFEST_LASTS: Duration = Duration::from_secs(60);

#[derive(Default)]
struct LastMet {
    record: Option<Instant>,
    decision: Option<Instant>,
    manifest: Option<Instant>,
}

/// When this node last met unreadable data. It is kept only in memory, and shared by the clones.
#[derive(Clone, Default)]
pub struct UnreadableData(Arc<Mutex<LastMet>>);

impl UnreadableData {
    fn last_met(&self) -> MutexGuard<'_, LastMet> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Looks only at the released answer, so that the condition tells no more than the officer was told.
    pub(crate) fn note_answer(&self, answer: &message::InspectResponse) {
        if answer.unchecked.iter().any(|line| line.split(": ").skip(1).eq(["records", UNREADABLE_RECORD])) {
            self.last_met().record = Some(Instant::now());
        }
    }

    /// Notes that damage keeps an offline decision in the backlog.
    pub fn note_decision(&self) {
        self.last_met().decision = Some(Instant::now());
    }

    /// Notes that an unreadable flight or manifest entry keeps a boarding result from being checked or sent.
    #[doc(hidden)]
    pub fn note_manifest(&self) {
        self.last_met().manifest = Some(Instant::now());
    }

    pub(crate) fn conditions(&self, now: Instant) -> Vec<NodeCondition> {
        let last = self.last_met();
        let is_recent =
            |at: Option<Instant>, lasts: Duration| at.is_some_and(|at| now.saturating_duration_since(at) < lasts);
        let condition = |code: &str, text: &str| NodeCondition {
            severity: State::Degraded,
            code: code.into(),
            text: text.into(),
            next_step: "Keep all key files and backups, and follow the runbook PortcullisRecordUnreadable".into(),
        };
        let mut conditions = Vec::new();
        if is_recent(last.record, RECORD_LASTS) {
            conditions.push(condition("record-unreadable", "A lane could not read a record within the last hour"));
        } else if is_recent(last.manifest, MANIFEST_LASTS) {
            conditions.push(condition("record-unreadable", "A flight or manifest entry cannot be read"));
        }
        if is_recent(last.decision, DECISION_LASTS) {
            conditions.push(condition("decision-unreadable", "Unreadable data keeps an offline decision undelivered"));
        }
        conditions
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_condition_has_its_own_cause_and_ends_by_itself() {
        let data = UnreadableData::default();
        let answer = |line: String| message::InspectResponse { unchecked: vec![line], ..Default::default() };
        let codes =
            |after: Duration| Vec::from_iter(data.conditions(Instant::now() + after).into_iter().map(|it| it.code));
        data.note_answer(&answer(format!("traveller 1: name: {UNREADABLE_RECORD}")));
        assert!(codes(Duration::ZERO).is_empty());

        data.note_manifest();
        assert_eq!(codes(Duration::ZERO), ["record-unreadable"]);
        assert!(codes(MANIFEST_LASTS).is_empty());

        data.note_answer(&answer(format!("traveller 2: records: {UNREADABLE_RECORD}")));
        data.note_decision();
        assert_eq!(codes(Duration::ZERO), ["record-unreadable", "decision-unreadable"]);
        assert_eq!(codes(DECISION_LASTS), ["record-unreadable"]);
        assert!(codes(RECORD_LASTS).is_empty());
    }
}
