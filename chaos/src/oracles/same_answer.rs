//! SameAnswer: the same question at the same positions, by the same policies and, where there is a gate, by the same
//! caller, function and sight, has the same answer, whichever replica gave it. That a lookout's time on primary is over
//! shows by the question's own time, so two answers are not compared between which one ended.

use std::collections::BTreeMap;
use std::rc::Rc;

use client::v1;
use model::access::function::Function;
use model::access::grants::Grants;
use model::base::ids::GroupId;
use model::base::time::UnixMillis;
use prost::Message;

use super::deadlines::until;
use super::powers::{function_of, sights};
use super::{Case, Findings};
use crate::history::Call;

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = Vec::new();
    // Question and whether in a batch, who asked where there is a gate, by what, and the place of what he saw; version of the policies, how many
    // deadlines had passed; positions.
    type Asked<'a> =
        ((Vec<u8>, bool), Option<(&'a str, Option<Function>, usize)>, (u64, usize), BTreeMap<GroupId, u64>);
    let mut deadlines: Vec<UnixMillis> = case.seen.versions.values().filter_map(|seen| until(&seen.record)).collect();
    deadlines.sort_unstable();
    let mut known: BTreeMap<Asked<'_>, (usize, &[u8])> = BTreeMap::new();
    let mut all_sights: Vec<Rc<[Grants]>> = Vec::new();
    for held in &case.evidence.held {
        let Some(operation) = case.operations.get(held.operation) else { continue };
        let Some((asked, answer)) = operation.screening() else { continue };
        let Some(event) = case.evidence.of_screen(answer).filter(|event| case.follows_from_positions(event)) else {
            continue;
        };
        // An issuer's record comes from other nodes, and is no part of the positions.
        if event.payload.terms.iter().any(|term| term.field == model::audit::event::UNCHECKED) {
            continue;
        }
        // All of it, so that no field is forgotten; how fresh the answer had to be shows in its positions.
        let question = v1::ScreenRequest { freshness: String::new(), ..asked.clone() }.encode_to_vec();
        let sights = sights(case, operation);
        if sights.len() > 1 {
            // What he sees changed meanwhile, and nobody says by which of the two he was answered.
            continue;
        }
        let seen = all_sights.iter().position(|known| *known == sights).unwrap_or_else(|| {
            all_sights.push(sights.clone());
            all_sights.len() - 1
        });
        let by = case.run.world.gated.then(|| (operation.user.as_str(), function_of(operation), seen));
        let passed = deadlines.partition_point(|until| until.0 <= event.leaf.header.at_ms);
        // Only a lane is given the instructions to officers.
        let question = (question, matches!(operation.call, Call::Vet { .. }));
        let asked = (question, by, (answer.policy_version, passed), event.positions());
        let (first, body) = *known.entry(asked).or_insert((held.operation, &held.body));
        if body != held.body {
            found.push((operation.begun_ms, format!("answers {first} and {} to one question differ", held.operation)));
        }
    }
    found
}
