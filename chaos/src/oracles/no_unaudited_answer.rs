//! NoUnauditedAnswer: each answer with record data that a client received has an event in the log, which was durable
//! before the answer arrived and has the digest of exactly those bytes. Each acknowledged change has an event too.
//! Except for those of an island (a node that operates offline), events are logged in the order of their answers, and a
//! duplicate is identical to its original.

use std::collections::{BTreeMap, BTreeSet};

use model::audit::event::{EventHeader, EventKind, Verdict};
use model::audit::groups::{FIRST, told};
use model::base::ids::{GroupId, RecordId};

use super::evidence::{Held, fits};
use super::{Case, Findings};
use crate::history::{Answer, Call};

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let unreadable = case.evidence.unreadable.iter();
    let mut found: Findings = unreadable.map(|what| (case.run.trace.now_ms(), what.clone())).collect();
    for held in &case.evidence.held {
        let Some((_, ended_ms, _)) = case.operations.get(held.operation).and_then(|operation| operation.ended.as_ref())
        else {
            continue;
        };
        let number = held.operation;
        if case.evidence.event(&held.receipt).is_some_and(|event| event.relayed_by().is_some()) {
            case.run.trace.mark("a core node answered a port's check");
        }
        match case.evidence.event(&held.receipt) {
            None => found.push((*ended_ms, format!("answer {number} has no event; receipt `{}`", held.receipt))),
            // An island's event reaches the log after the answer. Injected power failures test instead that the event
            // was durable in the node's local queues (spools).
            Some(event) if event.applied_ms > *ended_ms && event.leaf.spooled.is_none() => {
                let what =
                    format!("answer {number} came at {ended_ms} ms, its event was durable at {} ms", event.applied_ms);
                found.push((*ended_ms, what));
            }
            Some(event) if !fits(event, &held.body) => {
                found.push((*ended_ms, format!("answer {number} does not match the digest in its event")));
            }
            Some(event) if told(event.group) != held.group => {
                let what =
                    format!("answer {number} names the log `{}`, and its event is in {}", held.group, event.group);
                found.push((*ended_ms, what));
            }
            Some(event) if event.group != FIRST => case.run.trace.mark("an answer in an audit group that was added"),
            Some(_) => {}
        }
    }
    for group in case.evidence.events().map(|event| event.group).collect::<BTreeSet<_>>() {
        found.extend(out_of_order(case, group));
    }
    found.extend(conflicting_events(case));
    if has_unanswered_rows(case) {
        case.run.trace.mark("a row of a batch recorded and not told");
    }
    let mut changes: BTreeMap<(RecordId, u64), [u8; 16]> = BTreeMap::new();
    for event in case.evidence.events() {
        let header = &event.leaf.header;
        changes.extend(header.changes.iter().map(|changed| ((RecordId(changed.id), changed.version), header.id)));
    }
    for (number, operation) in case.operations.iter().enumerate() {
        let made = match operation.answer() {
            Some(Answer::Changed(change) | Answer::Overridden(change)) if change.change == "unchanged" => continue,
            Some(Answer::Overridden(change)) => vec![(change.id.as_str(), change.version)],
            _ => operation.acknowledged(),
        };
        let Some(ended_ms) = operation.ended.as_ref().map(|(_, at, _)| *at) else { continue };
        for (id, version) in made {
            let Ok(id) = id.parse::<RecordId>() else { continue };
            if !changes.contains_key(&(id, version)) {
                found.push((ended_ms, format!("change {number} of {id} to version {version} has no event")));
            }
        }
    }
    found
}

/// Whether some batch rows have events but lost their answers with a node or connection, and so were retried elsewhere.
fn has_unanswered_rows(case: &Case<'_>) -> bool {
    let answered = |header: &&EventHeader| {
        header.kind == EventKind::BatchRow.number() && header.verdict == Verdict::Answered.number()
    };
    let recorded: BTreeSet<[u8; 16]> =
        case.evidence.events().map(|event| &event.leaf.header).filter(answered).map(|header| header.id).collect();
    let rows = case.operations.iter().filter(|operation| matches!(operation.call, Call::Vet { .. }));
    recorded.len() > rows.filter(|row| row.answer().is_some()).count()
}

/// Finds events that are logged out of order: if answer A was received before B was requested, A's event must precede
/// B's.
fn out_of_order(case: &Case<'_>, group: GroupId) -> Findings {
    let position_of = |held: &Held| {
        let operation = case.operations.get(held.operation)?;
        let (ended, ended_ms, _) = operation.ended.as_ref()?;
        let index = case
            .evidence
            .event(&held.receipt)
            .filter(|event| event.group == group && event.leaf.spooled.is_none())?
            .leaf
            .index;
        Some(AnswerPosition {
            begun: operation.begun,
            ended: *ended,
            ended_ms: *ended_ms,
            index,
            number: held.operation,
        })
    };
    let mut by_begin: Vec<AnswerPosition> = case.evidence.held.iter().filter_map(position_of).collect();
    let mut by_end = by_begin.clone();
    by_begin.sort_by_key(|answer| answer.begun);
    by_end.sort_by_key(|answer| answer.ended);
    let (mut found, mut before, mut newest) = (Vec::new(), by_end.iter().peekable(), None::<&AnswerPosition>);
    for answer in &by_begin {
        while let Some(earlier) = before.next_if(|earlier| earlier.ended < answer.begun) {
            newest = newest.into_iter().chain([earlier]).max_by_key(|answer| answer.index);
        }
        if let Some(earlier) = newest.filter(|earlier| earlier.index > answer.index) {
            let what = format!(
                "answer {} has event {}, but the earlier answer {} has the later event {}",
                answer.number, answer.index, earlier.number, earlier.index
            );
            found.push((answer.ended_ms, what));
        }
    }
    found
}

/// An answer's position in the order of call starts and ends, and the position of its event.
#[derive(Clone)]
struct AnswerPosition {
    begun: u64,
    ended: u64,
    ended_ms: u64,
    index: u64,
    number: usize,
}

/// Events of one request that describe different answers. A repeated proposal may log an event twice, but identically.
fn conflicting_events(case: &Case<'_>) -> Findings {
    let mut answers = BTreeMap::new();
    let mut found = Vec::new();
    for event in case.evidence.events() {
        let (header, index) = (&event.leaf.header, (event.group, event.leaf.index));
        let Some(answer) = header.answer else { continue };
        let (other, first) = *answers.entry(header.id).or_insert((index, answer));
        if first != answer {
            found.push((event.applied_ms, format!("events {other:?} and {index:?} are two answers to one request")));
        } else if other != index {
            case.run.trace.mark(if other.0 == index.0 { "an event in two leaves" } else { "an event in two logs" });
        }
    }
    found
}
