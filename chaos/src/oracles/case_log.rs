//! CaseLog: a case's log only grows. An acknowledged note is in it once, in the version after the one that its author saw. A
//! note that met a conflict is not in it, and no note is in it twice.

use std::collections::BTreeMap;

use model::ids::RecordId;
use model::records::case::{Case as Body, LogEntry};

use super::{Case, Findings};
use crate::history::{Answer, Call};

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let (mut found, now) = (Vec::new(), case.run.trace.now_ms());
    let mut logs: BTreeMap<RecordId, Vec<LogEntry>> = BTreeMap::new();
    for ((id, version), seen) in case.seen.beside.iter().filter(|(_, seen)| seen.record.header.kind.is_case()) {
        let log = logs.entry(*id).or_default();
        match case.opened::<Body>(&seen.record) {
            Some(body) if body.log.starts_with(log) => *log = body.log,
            Some(_) => found.push((now, format!("version {version} of case {id} drops or changes a log entry"))),
            None => found.push((now, format!("version {version} of case {id} does not open"))),
        }
    }
    for (number, operation) in case.operations.iter().enumerate() {
        let Call::Note { message, .. } = &operation.call else { continue };
        let log = message.id.parse::<RecordId>().ok().and_then(|id| logs.get(&id));
        let times = log.into_iter().flatten().filter(|entry| entry.text == message.request_id).count();
        let (is_right, told) = match (operation.answer(), operation.error()) {
            (Some(Answer::Changed(change)), _) => {
                (times == 1 && change.version == message.expected_version + 1, format!("version {}", change.version))
            }
            (_, Some(error)) if error.code == "stale-version" && !error.outcome_unknown => {
                case.run.trace.mark("two officers' notes conflicted");
                (times == 0, "a conflict".into())
            }
            _ => (times <= 1, "no answer".into()),
        };
        if !is_right {
            let (id, version) = (&message.id, message.expected_version);
            let what =
                format!("note {number} on version {version} of {id} got {told}, and is in the log {times} times");
            found.push((operation.begun_ms, what));
        }
    }
    found
}
