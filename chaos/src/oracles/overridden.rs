//! Overridden: a hit is marked exactly if an override applies that was in force at the answer's positions. A
//! linearizable answer reflects every override that was acknowledged or ended before the query. A traveller whose
//! details match no override is never marked.

use std::collections::BTreeMap;

use client::v1;
use model::base::ids::{OverrideId, RecordId};
use model::base::time::UnixMillis;
use model::keys::seal::Scope;
use model::records::lookout::Lookout;
use model::screening::overrides::approval::Opened;
use model::screening::screen::Query;

use super::evidence::Event;
use super::no_missed_lookout::query;
use super::{Case, Findings};
use crate::history::Answer;
use crate::monitor::SeenOverride;

/// A decrypted state of an override.
struct DecryptedOverride<'a> {
    seen: &'a SeenOverride,
    content: Opened,
}

/// By lookout and override, its states in order.
pub(super) struct Overrides<'a>(BTreeMap<RecordId, BTreeMap<OverrideId, Vec<DecryptedOverride<'a>>>>);

impl<'a> Overrides<'a> {
    /// Decrypts every override, and reports those that fail.
    pub(super) fn gather(case: &Case<'a>, found: &mut Findings) -> Self {
        let mut by_lookout: BTreeMap<RecordId, BTreeMap<OverrideId, Vec<DecryptedOverride<'_>>>> = BTreeMap::new();
        for seen in case.seen.override_states() {
            let (header, id) = (&seen.stored.header, &seen.stored.header.id);
            let plain =
                case.keyring.open(Scope::Override(header.dataset, header.lookout, *id), &seen.stored.sealed).ok();
            match plain.and_then(|plain| Opened::decode(&plain).ok()) {
                Some(content) => {
                    let of = by_lookout.entry(header.lookout).or_default().entry(*id).or_default();
                    of.push(DecryptedOverride { seen, content });
                }
                None => found.push((0, format!("override {id} cannot be decrypted"))),
            }
        }
        Self(by_lookout)
    }

    /// The override that applies to a hit in the answer of an event.
    pub(super) fn applying(
        &self,
        case: &Case<'_>,
        event: &Event,
        id: RecordId,
        lookout: &Lookout,
        query: &Query,
    ) -> Option<OverrideId> {
        let of_lookout = self.0.get(&id)?;
        let (positions, at) = (event.positions(), UnixMillis(event.leaf.header.at_ms));
        of_lookout.iter().find_map(|(id, states)| {
            let state = states.iter().rfind(|state| case.seen.has_override(&positions, state.seen))?;
            (state.seen.stored.header.in_force(at) && state.content.applies(lookout, query, at)).then_some(*id)
        })
    }
}

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = Vec::new();
    let overrides = Overrides::gather(case, &mut found);
    // The acknowledged states, in the order of their responses.
    let mut acknowledged: Vec<(u64, &SeenOverride)> = Vec::new();
    for (number, operation) in case.operations.iter().enumerate() {
        let (Some(Answer::Overridden(change)), Some((order, at, _))) = (operation.answer(), &operation.ended) else {
            continue;
        };
        let id = change.id.parse::<OverrideId>().unwrap_or_default();
        match case.seen.overrides.get(&(id, change.version)) {
            Some(seen) => acknowledged.push((*order, seen)),
            None => found.push((*at, format!("call {number} returned override {id}, but no replica has it"))),
        }
    }
    for (number, operation) in case.operations.iter().enumerate() {
        let Some((message, answer)) = operation.screening() else { continue };
        let (Some(event), Some(query)) = (case.evidence.of_screen(answer), query(message)) else { continue };
        if !case.follows_from_positions(event) {
            continue;
        }
        let positions = event.positions();
        let mut wrong = |what: String| found.push((operation.begun_ms, format!("answer {number}: {what}")));
        if message.freshness == "linearizable" {
            let before = acknowledged.iter().filter(|(order, _)| *order < operation.begun);
            let late = before.map(|(_, seen)| seen).find(|seen| !case.seen.has_override(&positions, seen));
            if let Some(seen) = late {
                wrong(format!("it does not know of override {}, which was acknowledged", seen.stored.header.id));
            }
        }
        for hit in answer.hits.iter().chain(&answer.possible) {
            let Ok(lookout) = hit.id.parse::<RecordId>() else { continue };
            let Some(content) = case.lookouts.get(&(lookout, hit.version)) else { continue };
            let expected = overrides.applying(case, event, lookout, content, &query).map(|id| id.to_string());
            let marked = hit.overridden.as_ref().map(|mark| mark.id.clone());
            if marked != expected {
                wrong(format!("{lookout} is marked by {marked:?}, and {expected:?} applies at {positions:?}"));
            }
            if hit.overridden.is_some() && !is_namesake(message) {
                wrong(format!("{lookout} is marked for somebody who is no namesake: {message:?}"));
            }
        }
        let in_answer: Vec<bool> =
            answer.hits.iter().chain(&answer.possible).map(|hit| hit.overridden.is_some()).collect();
        let in_event: Vec<bool> = event.payload.results.iter().map(|result| result.overridden).collect();
        if in_answer != in_event {
            wrong(format!("the overridden flags are {in_event:?} in its event, but it has {in_answer:?}"));
        }
    }
    found
}

/// By the workload's ground truth, independent of the rule: only namesakes have these documents and this date.
fn is_namesake(message: &v1::ScreenRequest) -> bool {
    message.document.starts_with("NAMESAKE") || message.birth_date == "1899-12-13"
}
