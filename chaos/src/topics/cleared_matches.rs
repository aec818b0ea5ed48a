//! Cleared matches: a reviewer clears the matches between query rows and a lookout, withdraws those decisions and
//! changes the lookout, while its agency asks every node about the rows, and another agency asks too.
//!
//! The oracle `Cleared` checks that a review shows only a decision that the same agency made on that row, and that was
//! acknowledged or has an unknown outcome. No acknowledged withdrawal followed the decision, and the listed person's
//! identity has not changed between the cleared and the reviewed version of the lookout. NoMissedLookout judges the
//! lane, which inspects each row after it is cleared.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use client::v1;
use model::base::ids::RecordId;

use super::{Topic, moves};
use crate::family::Family;
use crate::history::{Answer, Call, Operation};
use crate::oracles::Case;
use crate::people;
use crate::workload::{Actor, CALL_DEADLINE, ClientEnv, QUERY_DEADLINE, client_of, lane, person_lookout};
use crate::world::World;

/// The first seed that can have this topic. It is above every seed recorded as finding an injected bug, so that adding
/// this topic does not change the runs of those seeds.
pub const FIRST_SEED: u64 = 36_001;

const NAME: &str = "Casimir Oddlethorpe";
/// The birth date of each query row. The lookout lists all of them, so every row matches it.
const BIRTH_DATES: [&str; 3] = ["1932-03-14", "1933-06-21", "1934-09-28"];
const WRITE_PAUSE: Duration = Duration::from_millis(500);
const REVIEW_PAUSE: Duration = Duration::from_millis(1_000);

const SHOWN: &str = "cleared matches: a review showed a decision";
const WITHDRAWN: &str = "cleared matches: a decision was withdrawn";
const CHANGED: &str = "cleared matches: the listed identity changed";
const OTHER_AGENCY: &str = "cleared matches: another agency reviewed the rows";

pub const TOPIC: Topic = Topic {
    name: "cleared-matches",
    // The other agency's user has no account, and an upgrade may never reach the feature level that cleared matches
    // need.
    fits: |world| world.family == Family::Standard && world.seed >= FIRST_SEED && !world.gated && !world.upgraded,
    draw: |world, rng| {
        let slot = RecordId::of_object("cleared-matches", people::AGENCY).slot().0.to_string();
        moves::add(world, rng, &slot, 2);
    },
    marks: &[SHOWN, WITHDRAWN, CHANGED, OTHER_AGENCY],
    bugs: &[],
};

/// A call that clears, withdraws or reviews matches between the rows and the lookout. A unique note identifies each
/// decision.
#[derive(Debug, Clone, PartialEq)]
pub enum Request {
    Clear { row: usize, version: u64, note: String },
    Withdraw { row: usize },
    Review { lookout: RecordId, version: u64 },
}

/// Whether a world has this topic.
pub(crate) fn is_in(world: &World) -> bool {
    world.has_topic(TOPIC.name)
}

/// The lookout, and its newest version that the reviewer was told of.
#[derive(Clone)]
struct Listed {
    id: RecordId,
    version: Arc<AtomicU64>,
}

impl Listed {
    fn version(&self) -> u64 {
        self.version.load(Ordering::Relaxed)
    }

    fn row(&self, row: usize, version: u64) -> v1::RowMatch {
        let query = v1::ScreenRequest { name: NAME.into(), birth_date: BIRTH_DATES[row].into(), ..Default::default() };
        v1::RowMatch { queries: vec![query], lookout: self.id.to_string(), version, ..Default::default() }
    }
}

/// Runs this topic's clients. `officer` is the one who works at a lane.
pub(crate) async fn work(mut officer: Actor, env: ClientEnv) {
    let desk_of = |user: &str, number: u64| {
        let client = client_of(&officer.shared.world, user, &env, CALL_DEADLINE)?;
        Some(Actor { client, user: user.into(), ..officer.fork(number) })
    };
    let (Some(mut actor), Some(other)) = (desk_of("reviewer", 1), desk_of(people::CUSTODIAN, 2)) else {
        return officer.shared.trace.mark("a client without a configuration");
    };
    let Some(listed) = enter_lookout(&mut actor).await else { return };
    drop(tokio::spawn(keep_reviewing(other, listed.clone())));
    for client in actor.client.per_endpoint(QUERY_DEADLINE) {
        drop(tokio::spawn(keep_reviewing(Actor { client, ..actor.fork(0) }, listed.clone())));
    }
    while actor.next().await {
        let row = actor.rng.below(BIRTH_DATES.len() as u64) as usize;
        match actor.rng.below(10) {
            0..5 => {
                clear(&actor, &listed, row).await;
                lane::encounter_of(&mut officer, inspection(row)).await;
            }
            5..8 => withdraw(&actor, &listed, row).await,
            _ => {
                let changes_identity = actor.rng.percent(70);
                update(&actor, &listed, changes_identity).await;
            }
        }
        tokio::time::sleep(WRITE_PAUSE).await;
    }
}

async fn enter_lookout(actor: &mut Actor) -> Option<Listed> {
    while actor.next().await {
        let lookout = person_lookout(NAME, &BIRTH_DATES, "refer", "has namesakes");
        if let Some(made) = actor.create_lookout(lookout).await {
            return Some(Listed { id: made.id.parse().ok()?, version: Arc::new(AtomicU64::new(made.version)) });
        }
    }
    None
}

fn inspection(row: usize) -> v1::InspectRequest {
    let traveller = v1::Traveller { name: NAME.into(), birth_date: BIRTH_DATES[row].into(), ..Default::default() };
    v1::InspectRequest { lane: "4".into(), travellers: vec![traveller], ..Default::default() }
}

async fn clear(actor: &Actor, listed: &Listed, row: usize) {
    let (version, note) = (listed.version(), format!("decision {}", actor.calls));
    let call = Call::ClearedMatch(Request::Clear { row, version, note: note.clone() });
    let message = v1::ClearMatchRequest { request_id: String::new(), row: Some(listed.row(row, version)), note };
    actor.call(&actor.client, call, actor.client.clear_match(message), Answer::Accepted).await;
}

async fn withdraw(actor: &Actor, listed: &Listed, row: usize) {
    let call = Call::ClearedMatch(Request::Withdraw { row });
    let row = Some(listed.row(row, listed.version()));
    let message = v1::WithdrawClearedMatchRequest { request_id: String::new(), row };
    if actor.call(&actor.client, call, actor.client.withdraw_cleared_match(message), Answer::Accepted).await.is_some() {
        actor.shared.trace.mark(WITHDRAWN);
    }
}

/// The identity is changed by a new place of birth, so an earlier identity never returns.
async fn update(actor: &Actor, listed: &Listed, changes_identity: bool) -> Option<()> {
    let message = v1::GetLookoutRequest { id: listed.id.to_string(), ..Default::default() };
    let (call, reading) = (Call::Get { message: message.clone() }, actor.client.get_lookout(message));
    let record = actor.call(&actor.client, call, reading, |it| Answer::Record(Box::new(it))).await?;
    listed.version.fetch_max(record.version, Ordering::Relaxed);
    let mut lookout = record.lookout?;
    lookout.remarks = format!("edition {}", actor.calls);
    if changes_identity {
        lookout.birth_places = vec![format!("Town {}", actor.calls)];
    }
    let request = actor.client.new_request_id();
    let message = v1::UpdateLookoutRequest {
        request_id: request.to_string(),
        id: listed.id.to_string(),
        expected_version: record.version,
        lookout: Some(lookout),
    };
    let call = Call::Update { request, message: message.clone() };
    let made = actor.call(&actor.client, call, actor.client.update_lookout(message), Answer::Changed).await?;
    listed.version.fetch_max(made.version, Ordering::Relaxed);
    if changes_identity {
        actor.shared.trace.mark(CHANGED);
    }
    Some(())
}

async fn keep_reviewing(actor: Actor, listed: Listed) {
    while !actor.shared.is_closing() {
        let version = listed.version();
        let matches = Vec::from_iter((0..BIRTH_DATES.len()).map(|row| listed.row(row, version)));
        let call = Call::ClearedMatch(Request::Review { lookout: listed.id, version });
        let reviewing = actor.client.review_matches(v1::ReviewMatchesRequest { matches });
        if actor.call(&actor.client, call, reviewing, Answer::Reviewed).await.is_some()
            && actor.user == people::CUSTODIAN
        {
            actor.shared.trace.mark(OTHER_AGENCY);
        }
        tokio::time::sleep(REVIEW_PAUSE).await;
    }
}

pub(crate) fn judge(case: &Case<'_>) -> Vec<(u64, String)> {
    if !shown(case.operations).is_empty() {
        case.run.trace.mark(SHOWN);
    }
    findings(case.operations, &|id, version| case.lookouts.get(&(id, version)).map(|it| it.birth_places.clone()))
}

/// A decision in the answer to a review.
struct Shown<'a> {
    number: usize,
    review: &'a Operation,
    /// The history position of the answer.
    ended: u64,
    lookout: RecordId,
    version: u64,
    row: usize,
    note: &'a str,
}

fn shown(operations: &[Operation]) -> Vec<Shown<'_>> {
    let mut all = Vec::new();
    for (number, review) in operations.iter().enumerate() {
        let Call::ClearedMatch(Request::Review { lookout, version }) = review.call else { continue };
        let Some((ended, _, Ok(Answer::Reviewed(answer)))) = &review.ended else { continue };
        for (row, found) in answer.matches.iter().enumerate() {
            if let Some(cleared) = &found.cleared {
                all.push(Shown { number, review, ended: *ended, lookout, version, row, note: &cleared.note });
            }
        }
    }
    all
}

/// The history position at which a call was acknowledged.
fn acknowledged(operation: &Operation) -> Option<u64> {
    operation.ended.as_ref().filter(|(_, _, result)| result.is_ok()).map(|(order, _, _)| *order)
}

/// What identifies the party in a version of a lookout.
type Identity<'a> = &'a dyn Fn(RecordId, u64) -> Option<Vec<String>>;

fn findings(operations: &[Operation], identity: Identity<'_>) -> Vec<(u64, String)> {
    // By note, the history position at which a review first showed the decision. A decision with an unknown outcome may
    // have taken effect at any time before that.
    let mut first_shown = BTreeMap::<&str, u64>::new();
    for it in shown(operations) {
        let first = first_shown.entry(it.note).or_insert(it.ended);
        *first = it.ended.min(*first);
    }
    let mut found = Vec::new();
    for it in shown(operations) {
        if let Some(why) = fault(operations, &it, first_shown[it.note], identity) {
            let Shown { number, row, note, .. } = it;
            found.push((it.review.begun_ms, format!("review {number} shows `{note}` for row {row}, but {why}")));
        }
    }
    found
}

/// Why a review must not show a decision.
fn fault(operations: &[Operation], shown: &Shown<'_>, first_shown: u64, identity: Identity<'_>) -> Option<String> {
    let of_agency = |it: &&Operation| people::agency_of(&it.user) == people::agency_of(&shown.review.user);
    let decision = operations.iter().filter(of_agency).find_map(|it| match &it.call {
        Call::ClearedMatch(Request::Clear { row, version, note }) if *row == shown.row && note == shown.note => {
            Some((it, *version))
        }
        _ => None,
    });
    let Some((decision, version)) = decision else {
        return Some("its agency made no such decision on that row".into());
    };
    if decision.error().is_some_and(|error| !error.outcome_unknown) {
        return Some("that decision was refused".into());
    }
    // A review of an older version may be answered from the version that was cleared.
    if shown.version > version && identity(shown.lookout, shown.version) != identity(shown.lookout, version) {
        return Some(format!("the listed identity changed between versions {version} and {}", shown.version));
    }
    let stored = acknowledged(decision).map_or(first_shown, |order| order.min(first_shown));
    let withdrawal = operations.iter().position(|it| {
        it.call == Call::ClearedMatch(Request::Withdraw { row: shown.row })
            && of_agency(&it)
            && stored < it.begun
            && acknowledged(it).is_some_and(|order| order < shown.review.begun)
    });
    withdrawal.map(|number| format!("call {number} withdrew it"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A call with its user and its answer; None if its outcome is unknown.
    type Step = (&'static str, Request, Option<Answer>);

    fn cleared(is_acknowledged: bool) -> Step {
        let request = Request::Clear { row: 0, version: 1, note: "one".into() };
        ("reviewer", request, is_acknowledged.then_some(Answer::Done))
    }

    fn withdrawn(row: usize, is_acknowledged: bool) -> Step {
        ("reviewer", Request::Withdraw { row }, is_acknowledged.then_some(Answer::Done))
    }

    fn showing(user: &'static str, version: u64) -> Step {
        let cleared = Some(v1::ClearedMatch { note: "one".into(), ..Default::default() });
        let matches = vec![v1::MatchReview { cleared, ..Default::default() }];
        let answer = Answer::Reviewed(v1::ReviewMatchesResponse { matches, ..Default::default() });
        (user, Request::Review { lookout: RecordId::default(), version }, Some(answer))
    }

    /// The steps run one after another. The identity changes in version 3.
    fn is_allowed(steps: Vec<Step>) -> bool {
        let operations = Vec::from_iter((0u64..).zip(steps).map(|(index, (user, request, answer))| Operation {
            user: user.into(),
            call: Call::ClearedMatch(request),
            node: None,
            begun: 2 * index,
            begun_ms: 0,
            deadline_ms: 0,
            ended: answer.map(|answer| (2 * index + 1, 0, Ok(answer))),
        }));
        findings(&operations, &|_, version| Some(vec![(version >= 3).to_string()])).is_empty()
    }

    #[test]
    fn a_decision_may_show_only_to_its_agency_until_it_is_withdrawn_or_the_identity_changes() {
        let seen = || showing("reviewer", 1);
        assert!(is_allowed(vec![cleared(true), withdrawn(1, true), withdrawn(0, false), showing("reviewer", 2)]));
        assert!(is_allowed(vec![withdrawn(0, true), cleared(true), seen()]));
        assert!(is_allowed(vec![cleared(false), withdrawn(0, true), seen()]));
        assert!(!is_allowed(vec![cleared(false), seen(), withdrawn(0, true), seen()]));
        assert!(!is_allowed(vec![cleared(true), withdrawn(0, true), seen()]));
        assert!(!is_allowed(vec![cleared(true), showing("reviewer", 3)]));
        assert!(!is_allowed(vec![cleared(true), showing(people::CUSTODIAN, 1)]));
        assert!(!is_allowed(vec![seen()]));
    }
}
