//! CaseLog: a case's log only grows. An acknowledged note is in it once, in the version after the one that its author
//! saw. A note that was refused for a version conflict is not in it, and no note is in it twice. A note on a party is
//! in the logs of all of its members or of none, and no version of an inspection drops the annex of the one before.

use std::collections::{BTreeMap, BTreeSet};

use model::base::ids::RecordId;
use model::records::case::{CaseFile, LogEntry};

use super::{Case, Findings};
use crate::history::{Answer, Call};

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let (mut found, now) = (Vec::new(), case.run.trace.now_ms());
    let mut logs: BTreeMap<RecordId, Vec<LogEntry>> = BTreeMap::new();
    let mut annexed = BTreeSet::new();
    for ((id, version), seen) in case.seen.other_records.iter().filter(|(_, seen)| seen.record.header.kind.is_case()) {
        let log = logs.entry(*id).or_default();
        match case.opened::<CaseFile>(&seen.record) {
            Some(file) if file.annex.is_empty() && annexed.contains(id) => {
                found.push((now, format!("version {version} of case {id} drops its annex")));
            }
            Some(file) if file.case.log.starts_with(log) => {
                annexed.extend((!file.annex.is_empty()).then_some(*id));
                *log = file.case.log;
            }
            Some(_) => found.push((now, format!("version {version} of case {id} drops or changes a log entry"))),
            None => found.push((now, format!("version {version} of case {id} cannot be decrypted"))),
        }
    }
    for (number, operation) in case.operations.iter().enumerate() {
        let (text, members) = match &operation.call {
            Call::Note { message, .. } => (&message.request_id, vec![(&message.id, message.expected_version)]),
            Call::PartyNote { message, .. } => {
                (&message.request_id, message.members.iter().map(|it| (&it.id, it.expected_version)).collect())
            }
            _ => continue,
        };
        let times_in = |id: &String| {
            let log = id.parse::<RecordId>().ok().and_then(|id| logs.get(&id));
            log.into_iter().flatten().filter(|entry| entry.text == *text).count()
        };
        let Some(&(id, version)) = members.first() else { continue };
        let times = times_in(id);
        if members.iter().any(|(other, _)| times_in(other) != times) {
            found.push((operation.begun_ms, format!("note {number} reached only a part of the party of {id}")));
        } else if members.len() > 1 && times == 1 {
            case.run.trace.mark("a party changed together");
        }
        let (is_right, outcome) = match (operation.answer(), operation.error()) {
            (Some(Answer::Changed(change)), _) => {
                (times == 1 && change.version == version + 1, format!("version {}", change.version))
            }
            (_, Some(error)) if error.code == "stale-version" && !error.outcome_unknown => {
                case.run.trace.mark("two officers' notes conflicted");
                (times == 0, "a conflict".into())
            }
            _ => (times <= 1, "no answer".into()),
        };
        if !is_right {
            let what =
                format!("note {number} on version {version} of {id} got {outcome}, and is in the log {times} times");
            found.push((operation.begun_ms, what));
        }
    }
    found
}
