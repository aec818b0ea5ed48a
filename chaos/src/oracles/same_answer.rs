//! SameAnswer: the same query at the same log positions and under the same policies has the same answer on every
//! replica. With authentication, the caller, function and grants must be the same too. Whether a lookout is overdue
//! depends on the query's time, so answers on different sides of a deadline are not compared.

use std::collections::BTreeMap;
use std::rc::Rc;

use client::v1;
use model::access::function::Function;
use model::access::grants::Grants;
use model::audit::event::Term;
use model::base::ids::GroupId;
use model::base::time::UnixMillis;
use model::screening::entry::Notice;
use prost::Message;

use super::deadlines::until;
use super::privileges::{function_of, possible_grants};
use super::{Case, Findings};
use crate::history::Call;

/// The part of an audit term that must be added to the comparison key. The entry rules have two inputs that log
/// positions do not determine: the port's date, and whether the installation has visas and travel authorisations and
/// could read them. Every other part of the rules' result must be equal in the compared answers.
fn beyond_positions(term: &Term) -> Option<String> {
    if term.field == "flag" && term.value.starts_with("entry-unknown") {
        return Some(term.value.clone());
    }
    let notice = Notice::read(&term.value).filter(|_| term.field == "entry_line")?;
    let is_of_papers = ["visa", "travel authorisation"].iter().any(|paper| notice.line.contains(*paper));
    Some(if is_of_papers { notice.line } else { notice.until })
}

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = Vec::new();
    // The comparison key: the query and whether it was in a batch; with authentication, the caller, function and index
    // of the grants; the policy version and the number of passed deadlines; the positions. The query includes what the
    // entry rules read beyond the positions.
    type ComparisonKey<'a> =
        ((Vec<u8>, bool), Option<(&'a str, Option<Function>, usize)>, (u64, usize), BTreeMap<GroupId, u64>);
    let mut deadlines: Vec<UnixMillis> = case.seen.versions.values().filter_map(|seen| until(&seen.record)).collect();
    deadlines.sort_unstable();
    let mut known: BTreeMap<ComparisonKey<'_>, (usize, &[u8])> = BTreeMap::new();
    let mut distinct_grants: Vec<Rc<[Grants]>> = Vec::new();
    for held in &case.evidence.held {
        let Some(operation) = case.operations.get(held.operation) else { continue };
        let Some((request, answer)) = operation.screening() else { continue };
        let Some(event) = case.evidence.of_screen(answer).filter(|event| case.follows_from_positions(event)) else {
            continue;
        };
        // Skip answers with unchecked parts: an issuer's document record is read from other nodes, so the log positions
        // do not determine it.
        if event.payload.terms.iter().any(|term| term.field == model::audit::event::UNCHECKED) {
            continue;
        }
        // Use the whole request, so that no field is missed. Freshness is already reflected in the positions.
        let mut query = v1::ScreenRequest { freshness: String::new(), ..request.clone() }.encode_to_vec();
        query.extend(event.payload.terms.iter().filter_map(beyond_positions).flat_map(String::into_bytes));
        let possible_grants = possible_grants(case, operation);
        if possible_grants.len() > 1 {
            // The caller's grants changed during the call, and it is unknown which ones applied.
            continue;
        }
        let seen = distinct_grants.iter().position(|known| *known == possible_grants).unwrap_or_else(|| {
            distinct_grants.push(possible_grants.clone());
            distinct_grants.len() - 1
        });
        let by = case.run.world.gated.then(|| (operation.user.as_str(), function_of(operation), seen));
        let passed = deadlines.partition_point(|until| until.0 <= event.leaf.header.at_ms);
        // Only a lane is given the instructions to officers.
        let query = (query, matches!(operation.call, Call::Vet { .. }));
        let key = (query, by, (answer.policy_version, passed), event.positions());
        let (first, body) = *known.entry(key).or_insert((held.operation, &held.body));
        if body != held.body {
            found.push((operation.begun_ms, format!("answers {first} and {} to one query differ", held.operation)));
        }
    }
    found
}
