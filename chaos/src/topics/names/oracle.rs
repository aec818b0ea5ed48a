//! Checks the guarantee `Indexed`: a linearizable search by a name with one wrong consonant returns every visible
//! record that had the name throughout the call, or says that something is missing. It returns no record that is
//! hidden, or that was removed or had another name throughout. After the last fault, a search for each name is
//! complete.

use std::collections::BTreeMap;

use client::v1;
use model::base::ids::RecordId;
use model::records::correction::Corrected;
use model::records::record::{AccessLevel, RecordKind, StoredRecord};
use model::records::subject::SubjectRecord;

use super::NAMES;
use crate::history::{Answer, Call};
use crate::oracles::Case;
use crate::topics::timeline::{self, State};

pub(super) const FOUND: &str = "names: a due record was found";
pub(super) const FOUND_MOVED: &str = "names: a due record was found in a slot that moves";
pub(super) const HIDDEN: &str = "names: a hidden record was left out";
pub(super) const GONE: &str = "names: a removed or renamed record was left out";

/// The misspelling that finds each version of the workload's records.
type Spellings = BTreeMap<(RecordId, u64), &'static str>;

pub(super) fn is_complete(answer: &v1::FindResponse) -> bool {
    answer.unchecked.is_empty() && answer.next_page_token.is_empty()
}

fn spelling(case: &Case<'_>, record: &StoredRecord) -> Option<&'static str> {
    let name = match record.header.kind {
        RecordKind::Subject => case.opened::<SubjectRecord>(record)?.likeness().names.first()?.full.clone(),
        RecordKind::Crossing => case.opened::<Corrected>(record)?.crossing.name?,
        _ => return None,
    };
    NAMES.into_iter().find(|(written, _)| *written == name).map(|(_, misspelt)| misspelt)
}

pub(crate) fn judge(case: &Case<'_>) -> Vec<(u64, String)> {
    let (run, mut found) = (case.run, Vec::new());
    if !super::is_in(&run.world) {
        return found;
    }
    let spellings: Spellings =
        case.seen.other_records.iter().filter_map(|(key, seen)| Some((*key, spelling(case, &seen.record)?))).collect();
    let mut records = timeline::of(case, super::kinds(&run.world));
    records.retain(|id, _| spellings.contains_key(&(*id, 1)));
    for (number, operation) in case.operations.iter().enumerate() {
        let (Call::Find { name }, Some((_, ended_ms, Ok(Answer::Found(answer))))) = (&operation.call, &operation.ended)
        else {
            continue;
        };
        let is_named = |state: &State<'_>| {
            state.header.and_then(|it| spellings.get(&(it.id, it.version))).is_some_and(|it| *it == name.as_str())
        };
        for (id, states) in &records {
            let (during, text) = (timeline::during(states, (operation.begun_ms, *ended_ms)), id.to_string());
            let is_shown = answer.found.iter().any(|row| row.id == text);
            let is_hidden = states.iter().filter_map(|state| state.header).any(|it| it.level != AccessLevel::One);
            let (could_match, must_match) = (during.iter().any(is_named), during.iter().all(is_named));
            let wrong = match is_shown {
                true if is_hidden => Some("shows the hidden record"),
                true if !could_match => Some("shows the removed or renamed record"),
                false if must_match && !is_hidden && is_complete(answer) => Some("silently omits"),
                _ => None,
            };
            if let Some(what) = wrong {
                found.push((operation.begun_ms, format!("search {number} for `{name}` {what} {id}")));
            } else if must_match && is_hidden {
                run.trace.mark(HIDDEN);
            } else if must_match && is_shown {
                run.trace.mark(if case.seen.adoptions_of(id.slot()).count() > 0 { FOUND_MOVED } else { FOUND });
            } else if !could_match && timeline::during(states, (0, operation.begun_ms)).iter().any(is_named) {
                run.trace.mark(GONE);
            }
        }
    }
    if run.closed {
        found.extend(unfinished(case, records.len()).into_iter().map(|what| (run.trace.now_ms(), what)));
    }
    found
}

/// The violations at the end of a settled run: no record was written, or the last search for a name is incomplete.
fn unfinished(case: &Case<'_>, records: usize) -> Vec<String> {
    let mut lacking = Vec::from_iter((records == 0).then(|| "no record was ever written".to_string()));
    for (_, misspelt) in NAMES {
        let call = Call::Find { name: misspelt.into() };
        let last = case.operations.iter().rfind(|it| it.call == call);
        let why = match last.and_then(|it| it.answer()) {
            Some(Answer::Found(answer)) if is_complete(answer) => continue,
            Some(Answer::Found(answer)) => format!("{:?}", answer.unchecked),
            _ => last.and_then(|it| it.error()).map_or_else(|| "no answer".to_string(), ToString::to_string),
        };
        lacking.push(format!("the last search for `{misspelt}` is incomplete: {why}"));
    }
    lacking
}
