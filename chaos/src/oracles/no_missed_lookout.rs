//! NoMissedLookout: an answer contains exactly what a brute-force search finds among the records visible to its caller,
//! as of the answer's log positions. A linearizable answer includes every write acknowledged before the query. An
//! inspection counts as one answer for each traveller and one for the vehicle. A lane shows what is on primary. A
//! truncated answer says so and keeps the most severe matches, and a lane's advice covers every match.

use std::collections::BTreeMap;

use client::v1;
use model::access::function::Function;
use model::access::grants::visible;
use model::access::labels::Labels;
use model::base::date::BirthDate;
use model::base::ids::{GroupId, Purpose, RecordId, SourceList};
use model::records::lookout::{Action, DocumentState, Lookout};
use model::records::record::RecordState;
use model::screening::loosening::{is_exact, threshold_of_exact};
use model::screening::policy::{Policies, Weighing};
use model::screening::screen::{Query, Score, THRESHOLD_DEFAULT};
use prost::Message;
use search::grade::{Grade, Grader, Issued};
use search::{PreparedQuery, PreparedRecord, Scorer, Tables};

use super::deadlines::is_on_primary;
use super::overridden::Overrides;
use super::privileges::{function_of, possible_grants};
use super::severity::{self, Match};
use super::{Case, Findings};
use crate::history::{Answer, Call};
use crate::host::tables;
use crate::monitor::SeenVersion;
use crate::people;
use crate::workload::PURPOSE;

/// A record that may be in an answer, either as a hit or because it has a queried identifier.
struct Expected<'a> {
    labels: &'a Labels,
    hit: Option<Match>,
    must_be_hit: bool,
    /// Whether a lane shows it to an officer who may not see its record.
    for_every_lane: bool,
}

/// A version of a record, ready to be compared.
struct Version<'a> {
    /// Its index in the cached scores; versions that differ only in remarks and action share one.
    at: usize,
    seen: &'a SeenVersion,
    number: u64,
    list: Option<SourceList>,
    labels: Labels,
    on_primary: bool,
    /// None if the version is not in force.
    content: Option<(&'a Lookout, PreparedRecord)>,
}

/// A cache of each version's score, by query and weighing. Many queries are identical.
type Scores = BTreeMap<(Vec<u8>, Weighing), Vec<Option<Scored>>>;
/// The score, the reported state of the matching document, whether the default policy makes it a hit, whether it is exact,
/// and the score by which it is ranked.
type Scored = (Score, Option<DocumentState>, bool, bool, Score);

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = Vec::new();
    let tables = tables();
    let mut records: BTreeMap<RecordId, Vec<Version<'_>>> = BTreeMap::new();
    let mut score_indexes = BTreeMap::new();
    for (at, ((id, number), seen)) in case.seen.versions.iter().enumerate() {
        let lookout = case.lookouts.get(&(*id, *number));
        if lookout.is_none() {
            found.push((0, format!("version {number} of {id} cannot be decrypted")));
        }
        let scored = lookout.map(|it| Lookout { remarks: Default::default(), action: Action::Refer, ..it.clone() });
        let at = scored
            .and_then(|it| model::base::codec::encode(&it).ok())
            .map_or(at, |key| *score_indexes.entry(key).or_insert(at));
        let in_force = seen.record.header.state == RecordState::Active;
        let content = lookout.filter(|_| in_force).map(|lookout| {
            let prepared = PreparedRecord::new(lookout, &tables);
            (lookout, prepared)
        });
        let versions = records.entry(*id).or_default();
        let list = seen.record.header.source.as_ref().map(|source| source.list.clone());
        let labels = Labels::of(&seen.record.header);
        let on_primary = is_on_primary(&seen.record);
        versions.push(Version { at, seen, number: *number, list, labels, on_primary, content });
    }
    let mut scores = Scores::new();
    let overrides = Overrides::gather(case, &mut found);
    // The acknowledged entries with their groups, in the order in which clients received the responses.
    let mut acknowledged: Vec<(u64, GroupId, u64)> = Vec::new();
    for operation in case.operations {
        if let (Some(Answer::Changed(change)), Some((order, _, _))) = (operation.answer(), &operation.ended)
            && let Ok(id) = change.id.parse::<RecordId>()
            && let Some(version) = case.seen.versions.get(&(id, change.version))
        {
            acknowledged.push((*order, version.group, version.index));
        }
    }
    acknowledged.sort_unstable();
    let screenings = case.operations.iter().enumerate().flat_map(|(number, operation)| {
        operation.screenings().into_iter().map(move |(message, answer)| (number, operation, message, answer))
    });
    for (number, operation, message, answer) in screenings {
        let (message, answer) = (&*message, &*answer);
        let Some(event) = case.evidence.of_screen(answer) else { continue };
        let positions = event.positions();
        // Ignore removed groups. The oracle Removed checks that other groups supplied their slots to the answer.
        let gone = case.seen.gone(&positions, operation.ended.as_ref().map_or(0, |(_, at_ms, _)| *at_ms));
        let groups = case.run.world.groups().into_iter().filter(|it| it.is_records() && !gone.contains(it)).count();
        // An answer may also be partial because it lacks an added group, or because none of the replicas that it read
        // had a slot that was moving.
        let lacks_moving_slot = !case.seen.adoptions.is_empty() && event.payload.partial.is_some();
        if answer.partial != (positions.len() < groups || lacks_moving_slot) {
            let what = format!("answer {number} says partial={}, but read {} groups", answer.partial, positions.len());
            found.push((operation.begun_ms, what));
        }
        if message.freshness == "linearizable" {
            let before = || acknowledged.iter().take_while(|(order, _, _)| *order < operation.begun);
            if let Some((_, group, index)) =
                before().find(|(_, it, _)| !positions.contains_key(it) && !gone.contains(it))
            {
                let what =
                    format!("linearizable answer {number} did not read {group}, whose entry {index} was acknowledged");
                found.push((operation.begun_ms, what));
            }
            for (group, applied) in &positions {
                let known = case.seen.applied_before(*group, operation.begun_ms);
                if let Some((at, index)) = known.filter(|(_, index)| index > applied) {
                    let what = format!(
                        "linearizable answer {number} read up to entry {applied} of {group}, {index} was applied at {at} ms"
                    );
                    found.push((operation.begun_ms, what));
                }
                let most = before().filter(|(_, of, _)| of == group).map(|(_, _, index)| *index).max().unwrap_or(0);
                if most > *applied {
                    let what = format!(
                        "linearizable answer {number} read up to entry {applied} of {group}, {most} was acknowledged"
                    );
                    found.push((operation.begun_ms, what));
                }
            }
        }
        let Some(query) = query(message).filter(|_| case.follows_from_positions(event)) else { continue };
        let purpose = if case.run.world.gated { people::purpose_of(&operation.user) } else { PURPOSE };
        let Ok(purpose) = Purpose::new(purpose) else { continue };
        let none = Policies::default();
        let by = if answer.policy_version == 0 { Some(&none) } else { case.seen.policies.get(&answer.policy_version) };
        let Some(policies) = by.filter(|_| event.payload.policies == Some(answer.policy_version)) else {
            let reported = (answer.policy_version, event.payload.policies);
            let what = format!("answer {number} names the policies {}, its event {:?}", reported.0, reported.1);
            found.push((operation.begun_ms, what));
            continue;
        };
        let inspected = matches!(operation.call, Call::Inspect { .. });
        let at_the_lane = case.run.world.gated && function_of(operation) == Some(Function::PrimaryQuery);
        // By weighing, the versions current at that time, with their thresholds.
        let mut by_weighing: BTreeMap<Weighing, Vec<(RecordId, &Version<'_>, Score)>> = BTreeMap::new();
        for (id, versions) in &records {
            let then = versions.iter().rev().find(|version| case.seen.has(&positions, version.seen));
            let is_searched = |version: &&Version<'_>| {
                version.content.is_some() && (version.on_primary || !(at_the_lane || inspected))
            };
            if let Some(version) = then.filter(is_searched) {
                let (weighing, threshold) = policies.hold(version.list.as_ref(), &purpose);
                by_weighing.entry(weighing).or_default().push((*id, version, threshold));
            }
        }
        let request = v1::ScreenRequest { freshness: String::new(), limit: 0, threshold: None, ..message.clone() };
        let request = request.encode_to_vec();
        let mut all: BTreeMap<RecordId, Expected<'_>> = BTreeMap::new();
        for (weighing, versions) in by_weighing {
            let known =
                scores.entry((request.clone(), weighing)).or_insert_with(|| vec![None; case.seen.versions.len()]);
            score(&query, weighing, versions.iter().map(|(_, version, _)| *version), known, &tables);
            for (id, version, threshold) in versions {
                let Some((lookout, _)) = version.content else { continue };
                let must_be_hit = threshold <= THRESHOLD_DEFAULT && must_match(message, lookout);
                let (score, reported, by_default, is_exact, rank) = known[version.at].unwrap_or_default();
                let threshold = if is_exact { threshold.min(threshold_of_exact(weighing)) } else { threshold };
                let is_hit = match message.threshold {
                    None if policies.is_default(version.list.as_ref(), &purpose) => by_default,
                    wanted => score >= wanted.map_or(threshold, Score::from_fraction) && score != Score::default(),
                };
                let hit = is_hit.then(|| {
                    let causes = match overrides.applying(case, event, id, lookout, &query) {
                        Some(_) => Vec::new(),
                        None => reported.map(DocumentState::code).into_iter().chain([lookout.action.code()]).collect(),
                    };
                    Match { id, version: version.number, score: score.parts(), rank: rank.parts(), causes }
                });
                if must_be_hit || hit.is_some() {
                    all.insert(
                        id,
                        Expected { labels: &version.labels, hit, must_be_hit, for_every_lane: score >= threshold },
                    );
                }
            }
        }
        if let Some(Answer::Inspected(inspection)) = operation.answer()
            && let Some(missed) =
                all.values().flat_map(|it| &it.hit).find(|it| !severity::is_covered_by_advice(it, inspection))
        {
            let what = format!("inspection {number} ignores {}, which says {:?}", missed.id, missed.causes);
            found.push((operation.begun_ms, what));
        }
        let key_of =
            |hit: &v1::Hit| (hit.id.parse().unwrap_or_default(), hit.version, Score::from_fraction(hit.score).parts());
        let got: Vec<(RecordId, u64, u32)> = answer.hits.iter().map(key_of).collect();
        let compare = |seen: &dyn Fn(&Labels) -> bool| -> Vec<String> {
            let mut wrong = Vec::new();
            let seen = || all.iter().filter(|(_, it)| (at_the_lane && it.for_every_lane) || seen(it.labels));
            let matches: Vec<&Match> = seen().flat_map(|(_, it)| &it.hit).collect();
            let is_truncated = matches.len() > query.limit;
            if answer.more_hits != is_truncated {
                wrong.push(format!("answer {number} says more_hits={} of {} matches", answer.more_hits, matches.len()));
            }
            let expected = severity::expected(matches, query.limit);
            if got != expected {
                let node = event.leaf.header.node;
                wrong.push(format!(
                    "answer {number} of node {node} at {positions:?} has {got:?}, expected {expected:?}"
                ));
            }
            if let Some((id, _)) =
                seen().find(|(id, it)| it.must_be_hit && !is_truncated && got.iter().all(|got| got.0 != **id))
            {
                wrong.push(format!("answer {number}: {id} has the queried identifier, but is no hit: {message:?}"));
            }
            wrong
        };
        // Unless the caller sees everything, the answer must match a world without the hidden records, under grants
        // that authorised the call.
        let sees_everything = !case.run.world.gated || (at_the_lane && message.threshold.is_none());
        let wrong = if sees_everything {
            compare(&|_| true)
        } else if event.is_decided_offline() {
            compare(&|_| false)
        } else {
            let possible_grants = possible_grants(case, operation);
            let of_each = possible_grants.iter().map(|grants| compare(&|labels| visible(grants, labels)));
            let of_each: Vec<Vec<String>> = of_each.collect();
            let one_fits = of_each.iter().any(Vec::is_empty);
            of_each.into_iter().next().filter(|_| !one_fits).unwrap_or_default()
        };
        found.extend(wrong.into_iter().map(|what| (operation.begun_ms, what)));
    }
    found
}

/// Scores the versions that were not scored before.
fn score<'a>(
    request: &Query,
    weighing: Weighing,
    versions: impl Iterator<Item = &'a Version<'a>>,
    known: &mut [Option<Scored>],
    tables: &Tables,
) {
    let fresh: BTreeMap<_, _> = versions.filter(|it| known[it.at].is_none()).map(|it| (it.at, it)).collect();
    if fresh.is_empty() {
        return;
    }
    let query = &weighed(request, weighing);
    let prepared = PreparedQuery::new(query, tables);
    let mut scorer = Scorer::new(query, &prepared, tables);
    for version in fresh.into_values() {
        known[version.at] = version.content.as_ref().map(|(lookout, record)| {
            let scored = scorer.score(lookout, record);
            let by_default = is_default_hit(&prepared, lookout, record, &scored, tables);
            let rank = model::screening::primary::rank_score(scored.score, &scored.evidence);
            (scored.score, scored.document_state, by_default, is_exact(request, lookout, &scored.evidence), rank)
        });
    }
}

/// Whether the default policy makes a record a hit. Simulated lists are short, and queries name no issuer.
pub(super) fn is_default_hit(
    prepared: &PreparedQuery,
    lookout: &Lookout,
    record: &PreparedRecord,
    scored: &search::Scored,
    tables: &Tables,
) -> bool {
    let grader = Grader { prepared, issued: &Issued::default(), list_size: Default::default(), tables };
    grader.grade(lookout, record, scored) == Grade::Hit
}

/// By the generator's ground truth, independent of scores: a query with a listed number, or with only a listed name,
/// must match.
fn must_match(request: &v1::ScreenRequest, lookout: &Lookout) -> bool {
    let same = |number: &str, request: &str| !request.is_empty() && number == request;
    let by_number = lookout.documents.iter().any(|document| same(&document.number, &request.document))
        || lookout.plates.iter().any(|plate| same(&plate.number, &request.plate))
        || lookout.registrations.iter().any(|it| same(&it.number, &request.registration));
    let name_only = v1::ScreenRequest { name: request.name.clone(), ..Default::default() };
    let only_named = v1::ScreenRequest { freshness: String::new(), limit: 0, ..request.clone() } == name_only;
    by_number || (only_named && lookout.names.first().is_some_and(|name| same(&name.full, &request.name)))
}

/// The query reduced to its weighed fields. Reimplemented here so that the check is independent of the node.
pub(super) fn weighed(query: &Query, weighing: Weighing) -> Query {
    let mut query = query.clone();
    if !weighing.birth_date {
        query.birth_date = None;
    }
    if !weighing.nationality {
        query.nationality = None;
    }
    query.without_weak_aliases = !weighing.weak_aliases;
    query
}

/// Parses a request's query. Reimplemented here so that the check does not depend on the node's parser.
pub(super) fn query(message: &v1::ScreenRequest) -> Option<Query> {
    let some = |text: &str| (!text.trim().is_empty()).then(|| text.trim().to_string());
    Some(Query {
        name: some(&message.name),
        birth_date: match some(&message.birth_date) {
            Some(text) => Some(text.parse::<BirthDate>().ok()?),
            None => None,
        },
        nationality: some(&message.nationality),
        document: some(&message.document),
        plate: some(&message.plate),
        registration: some(&message.registration),
        limit: message.limit as usize,
        ..Query::default()
    })
}
