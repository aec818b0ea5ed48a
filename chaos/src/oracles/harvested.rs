//! The oracle `Harvested`, against bulk collection of records: no user is shown more distinct records than their quota
//! allows (T02), however many nodes they query at once, and no user is refused before reaching it. The simulated users
//! called strangers have so small a quota that nodes show them no record until the directory has counted it, so no
//! excess is tolerated.

use std::collections::{BTreeMap, BTreeSet};

use model::command::people::shown::BUDGET_SPENT;

use super::{Case, Findings};
use crate::history::{Answer, Operation};
use crate::people;

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let (budget, mut found) = (case.run.world.budget as usize, Vec::new());
    let is_stranger = |operation: &Operation| people::purpose_of(&operation.user) == people::ROAMING;
    let mut shown: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (number, operation) in case.operations.iter().enumerate() {
        let refused = operation.error().is_some_and(|error| error.code == BUDGET_SPENT);
        if refused && (budget == 0 || !is_stranger(operation)) {
            let what = format!("call {number} of {} was refused for a quota that cannot be used up", operation.user);
            found.push((operation.begun_ms, what));
        }
        if budget == 0 || !is_stranger(operation) {
            continue;
        }
        let shown_to_user = shown.entry(&operation.user).or_default();
        let before = shown_to_user.len();
        shown_to_user.extend(records(operation));
        if before <= budget && shown_to_user.len() > budget {
            let what = format!(
                "with call {number} {} saw {} records, but the quota is {budget}",
                operation.user,
                shown_to_user.len()
            );
            found.push((operation.begun_ms, what));
        }
    }
    found
}

/// The records that an answer shows in full.
fn records(operation: &Operation) -> Vec<&str> {
    match operation.answer() {
        Some(Answer::Record(record)) => vec![&record.id],
        Some(Answer::Screened(answer)) => {
            answer.hits.iter().chain(&answer.possible).map(|hit| hit.id.as_str()).collect()
        }
        Some(Answer::Listed(answer)) => answer.lookouts.iter().map(|record| record.id.as_str()).collect(),
        Some(Answer::Versions(answer)) => answer.versions.iter().map(|record| record.id.as_str()).collect(),
        _ => Vec::new(),
    }
}
