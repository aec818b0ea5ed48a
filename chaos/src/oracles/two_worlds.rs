//! TwoWorlds: hidden records do not affect what a caller is told. Each answer is recomputed from only the records
//! visible to its caller, as of its positions, and must have the same bytes: texts, warnings, marks, list order and
//! whether a list continues. At a lane, a hidden lookout still shows its action, so only the visible hits and their
//! accompanying fields are compared; lookouts off primary are in neither world.
//!
//! The second world is the node's own logic without authorisation, index, feed or faults ([`OtherWorld`]).
//! [`super::no_missed_lookout`] checks that lane screenings are complete. Since they are the most frequent calls, only
//! a quarter of them, chosen by the seed, are compared here.

use std::collections::BTreeMap;

use client::v1;
use model::access::function::Function;
use model::access::grants::{Grants, visible};
use model::access::labels::Labels;
use model::base::ids::{GroupId, OverrideId, Purpose, RecordId};
use model::base::time::UnixMillis;
use model::records::record::{RecordState, StoredRecord};
use model::screening::entry::{Notice, OutcomeKind, Support};
use model::screening::policy::Policies;
use model::screening::verdict::Flag;
use node::other_world::{Asked, Given, OtherWorld};
use prost::Message;

use super::deadlines::is_on_primary;
use super::privileges::{function_of, possible_grants};
use super::{Case, Findings};
use crate::history::{Answer, Call, Operation};
use crate::host::tables;
use crate::monitor::{SeenOverride, SeenVersion};
use crate::people;
use crate::rng::Rng;

/// The percentage of lane answers that are compared.
const LANE_PERCENT: u64 = 25;

/// A version with its labels.
type Labelled<'a> = (&'a SeenVersion, Labels);

/// The records observed in the real run, and the [`OtherWorld`] that recomputes answers without the hidden ones.
struct Worlds<'a> {
    case: &'a Case<'a>,
    other: OtherWorld,
    /// In list order (by group and slot), each record with all its versions in order.
    records: Vec<(RecordId, Vec<Labelled<'a>>)>,
    /// By lookout and override, its states in order.
    overrides: BTreeMap<RecordId, BTreeMap<OverrideId, Vec<&'a SeenOverride>>>,
}

pub(super) fn judge(case: &Case<'_>) -> Findings {
    if !case.run.world.gated {
        return Vec::new();
    }
    let worlds = match OtherWorld::new(case.keyring.clone(), tables()) {
        Ok(other) => Worlds::new(case, other),
        Err(error) => return vec![(0, format!("there is no second world: {error}"))],
    };
    let (mut found, mut rng) = (Vec::new(), Rng::new(case.run.world.seed, 10));
    for (number, operation) in case.operations.iter().enumerate() {
        let Some(answer) = operation.answer() else { continue };
        if is_at_the_lane(operation) && !rng.percent(LANE_PERCENT) {
            continue;
        }
        // Use the grants that authorised the call. Another oracle checks that such grants exist.
        let possible_grants = possible_grants(case, operation);
        let mut differs = possible_grants.iter().map(|grants| worlds.differs(operation, answer, grants));
        let Some(Some(what)) = differs.next() else { continue };
        if differs.all(|other| other.is_some()) {
            let call = operation.call.name();
            found.push((operation.begun_ms, format!("{call} {number} of {}: {what}", operation.user)));
        }
    }
    found
}

impl<'a> Worlds<'a> {
    fn new(case: &'a Case<'a>, other: OtherWorld) -> Self {
        let mut versions: BTreeMap<RecordId, Vec<Labelled<'a>>> = BTreeMap::new();
        for ((id, _), seen) in &case.seen.versions {
            versions.entry(*id).or_default().push((seen, Labels::of(&seen.record.header)));
        }
        let mut records: Vec<_> = versions.into_iter().collect();
        records.sort_by_key(|(id, _)| (id.slot(), *id));
        let mut overrides: BTreeMap<RecordId, BTreeMap<OverrideId, Vec<&SeenOverride>>> = BTreeMap::new();
        for seen in case.seen.override_states() {
            let id = &seen.stored.header.id;
            overrides.entry(seen.stored.header.lookout).or_default().entry(*id).or_default().push(seen);
        }
        Self { case, other, records, overrides }
    }

    /// How an answer differs from that of a world with only the records visible under these grants; None if it does
    /// not.
    fn differs(&self, operation: &Operation, answer: &Answer, grants: &Grants) -> Option<String> {
        match (&operation.call, answer) {
            (Call::Screen { message } | Call::Vet { message }, Answer::Screened(answer)) => {
                self.screened(operation, message, answer, grants)
            }
            (Call::List { message }, Answer::Listed(answer)) => self.listed(operation, message, answer, grants),
            (Call::History { message }, Answer::Versions(answer)) => self.history(message, answer, grants),
            (Call::Get { .. }, Answer::Record(record)) => {
                let actual = v1::LookoutRecord { audit: None, ..(**record).clone() };
                (!self.is_reported_faithfully(&actual))
                    .then(|| format!("{} differs without the hidden records", actual.id))
            }
            _ => None,
        }
    }

    fn screened(
        &self,
        operation: &Operation,
        message: &v1::ScreenRequest,
        answer: &v1::ScreenResponse,
        grants: &Grants,
    ) -> Option<String> {
        let event = self.case.evidence.of_screen(answer).filter(|event| self.case.follows_from_positions(event))?;
        let policies = match answer.policy_version {
            0 => Policies::default(),
            version => self.case.seen.policies.get(&version)?.clone(),
        };
        let (at, purpose) = (UnixMillis(event.leaf.header.at_ms), people::purpose_of(&operation.user));
        let purpose = Purpose::new(purpose).ok()?;
        let given = self.given(&event.positions(), grants, is_at_the_lane(operation));
        // At a lane, hidden lookouts count towards the limit too; NoMissedLookout judges which hits a shortened list keeps.
        let is_truncated = is_at_the_lane(operation) && (answer.more_hits || answer.more_possible);
        let limit = if is_truncated { model::base::limits::HITS_MAX as u32 } else { message.limit };
        let request = &v1::ScreenRequest { limit, ..message.clone() };
        let entry = match answer.verdict.as_ref().map_or(Ok(None), entry_flag) {
            Ok(entry) => entry,
            Err(fault) => return Some(fault),
        };
        let query = Asked { request, at, purpose, policies, partial: answer.partial };
        let mut expected = match self.other.screen_with(&given, query, entry) {
            Ok(expected) => expected,
            Err(error) => return Some(format!("it was answered, and is refused where nothing is hidden: {error}")),
        };
        let mut actual = v1::ScreenResponse { as_of: None, audit: None, ..answer.clone() };
        if is_at_the_lane(operation) {
            let is_seen = |id: &str| id.parse::<RecordId>().is_ok_and(|id| given.records.contains_key(&id));
            actual.hits.retain(|hit| is_seen(&hit.id));
            actual.possible.retain(|hit| is_seen(&hit.id));
        }
        if is_truncated {
            expected.hits.retain(|hit| actual.hits.iter().any(|actual| actual.id == hit.id));
            expected.possible.retain(|hit| actual.possible.iter().any(|actual| actual.id == hit.id));
            (expected.more_hits, expected.more_possible) = (actual.more_hits, actual.more_possible);
        }
        // A lane's advice covers hidden lookouts, though their instructions are withheld. The log positions do not
        // determine a document's status. In both cases the advice cannot be recomputed, so the actual one is used.
        let has_hidden = actual.hits.len() + actual.possible.len() < answer.hits.len() + answer.possible.len();
        let lacks_status = event.payload.terms.iter().any(|term| term.field == model::audit::event::UNCHECKED);
        // `entry_flag` has checked the entry line.
        if let Some(actual_verdict) = &mut actual.verdict {
            actual_verdict.instructions.retain(|line| Notice::read(line).is_none());
        }
        if let Some((actual_verdict, other)) = actual.verdict.as_ref().zip(expected.verdict.as_mut()) {
            other.instructions.retain(|_| is_at_the_lane(operation));
            if is_truncated || has_hidden || lacks_status {
                let instructions = std::mem::take(&mut other.instructions);
                *other = v1::Verdict { instructions, ..actual_verdict.clone() };
                expected.advice.clone_from(&actual.advice);
            }
            if is_truncated && actual_verdict.instructions.len() <= actual.hits.len() + actual.possible.len() {
                other.instructions.clone_from(&actual_verdict.instructions);
            }
        }
        if actual.encode_to_vec() == expected.encode_to_vec() {
            return None;
        }
        let mut hits = actual.hits.iter().zip(&expected.hits);
        Some(match hits.find(|(actual, expected)| actual != expected) {
            Some((actual, expected)) => format!("got {actual:?}, but without hidden records {expected:?}"),
            None => format!("got {actual:?}, but without hidden records {expected:?}"),
        })
    }

    /// The records in force at an answer's positions and visible to its caller; at a lane, only those on primary.
    fn given(&self, positions: &BTreeMap<GroupId, u64>, grants: &Grants, at_the_lane: bool) -> Given<'a> {
        let mut given = Given::default();
        for (id, versions) in &self.records {
            let then = versions.iter().rfind(|(seen, _)| self.case.seen.has(positions, seen));
            let is_shown = |version: &&Labelled<'_>| {
                is_shown(version, grants) && (!at_the_lane || is_on_primary(&version.0.record))
            };
            let Some((seen, _)) = then.filter(is_shown) else { continue };
            given.records.insert(*id, &seen.record);
            let overrides = self.overrides.get(id).into_iter().flatten();
            let states_then = overrides
                .filter_map(|(_, states)| states.iter().rfind(|state| self.case.seen.has_override(positions, state)));
            given.overrides.insert(*id, states_then.map(|state| &state.stored).collect());
        }
        given
    }

    /// A list is not a snapshot: each record is as it was at some time during the call.
    fn listed(
        &self,
        operation: &Operation,
        message: &v1::ListLookoutsRequest,
        answer: &v1::ListLookoutsResponse,
        grants: &Grants,
    ) -> Option<String> {
        // The workload lists everything that is in force, from the beginning.
        if !message.source.is_empty() || !message.page_token.is_empty() || message.removed {
            return None;
        }
        let mut actual = answer.lookouts.iter().peekable();
        for (id, versions) in &self.records {
            let during = self.during(operation, versions);
            let mut possible_versions = during.iter().copied().flatten();
            if let Some(record) = actual.next_if(|record| record.id == id.to_string()) {
                let is_listed_version = |(seen, _): &Labelled<'_>| seen.record.header.version == record.version;
                if !possible_versions.any(|version| is_listed_version(version) && is_shown(version, grants))
                    || !self.is_reported_faithfully(record)
                {
                    return Some(format!(
                        "{id} in version {} was not visible in that form during the call",
                        record.version
                    ));
                }
            } else if actual.peek().is_none() && !answer.next_page_token.is_empty() {
                // The page is full and the list continues, so a further visible record must exist.
                if possible_versions.any(|version| is_shown(version, grants)) {
                    return None;
                }
            } else if during.iter().all(|version| version.is_some_and(|version| is_shown(version, grants))) {
                return Some(format!("{id} is missing in the list"));
            }
        }
        match actual.next() {
            Some(record) => Some(format!("{} is out of its place in the list", record.id)),
            None if answer.next_page_token.is_empty() => None,
            None => Some("the list has a next page, but no further record is visible".into()),
        }
    }

    /// The states that a record may have had during a call; None means that it did not exist yet.
    fn during<'b>(&self, operation: &Operation, versions: &'b [Labelled<'a>]) -> Vec<Option<&'b Labelled<'a>>> {
        let made_ms = |seen: &SeenVersion| self.case.seen.applied_first(seen.group, seen.index).unwrap_or(u64::MAX);
        let ended_ms = operation.ended.as_ref().map_or(u64::MAX, |(_, at, _)| *at);
        let before = versions.iter().rfind(|(seen, _)| made_ms(seen) < operation.begun_ms);
        let meanwhile = versions.iter().filter(|(seen, _)| (operation.begun_ms..=ended_ms).contains(&made_ms(seen)));
        std::iter::once(before).chain(meanwhile.map(Some)).collect()
    }

    fn history(&self, message: &v1::HistoryRequest, answer: &v1::HistoryResponse, grants: &Grants) -> Option<String> {
        let id = message.id.parse::<RecordId>().ok()?;
        let newest = answer.versions.first().map_or(0, |version| version.version);
        let versions = self.case.seen.versions.range((id, 0)..=(id, newest)).rev();
        let page: Vec<&StoredRecord> =
            versions.take(message.page_size as usize).map(|(_, seen)| &seen.record).collect();
        let seen = page.iter().filter(|record| visible(grants, &Labels::of(&record.header)));
        let expected: Option<Vec<_>> = seen.map(|record| self.other.record(record).ok()).collect();
        // Nothing is older than the first version.
        let oldest = page.last().map_or(0, |oldest| oldest.header.version);
        let next_before_version = if oldest > 1 { oldest } else { 0 };
        let expected = v1::HistoryResponse { versions: expected?, next_before_version, audit: None };
        let actual = v1::HistoryResponse { audit: None, ..answer.clone() };
        (actual.encode_to_vec() != expected.encode_to_vec())
            .then(|| format!("the history of {id} up to version {newest} differs without the hidden records"))
    }

    /// Whether a returned version is the same as in a world with no other record.
    fn is_reported_faithfully(&self, actual: &v1::LookoutRecord) -> bool {
        let id = actual.id.parse::<RecordId>().ok();
        let seen = id.and_then(|id| self.case.seen.versions.get(&(id, actual.version)));
        let expected = seen.and_then(|seen| self.other.record(&seen.record).ok());
        expected.is_some_and(|expected| expected.encode_to_vec() == actual.encode_to_vec())
    }
}

/// The flag implied by the verdict's instruction about the entry rules (the "entry line"). No screened traveller has a
/// visa or travel authorisation on record, so it is an error if that line refers to one.
fn entry_flag(verdict: &v1::Verdict) -> Result<Option<Flag>, String> {
    let notice = verdict.instructions.iter().find_map(|line| Notice::read(line));
    if notice.as_ref().is_some_and(|it| it.support != Support::Nothing) {
        return Err(format!("the answer cites another traveller's document: {notice:?}"));
    }
    let has = |flag: Flag| verdict.reasons.iter().any(|code| code == flag.code());
    Ok(match notice.map(|it| it.outcome) {
        // If the traveller is already referred because of a document, the missing paper gets no flag of its own.
        Some(OutcomeKind::Missing) if has(Flag::EntryMissing) || verdict.state != "refer" => Some(Flag::EntryMissing),
        // This flag depends on whether any visa or authorisation is stored at all, which every caller may learn.
        Some(OutcomeKind::Unknown) if has(Flag::EntryUnknown) => Some(Flag::EntryUnknown),
        _ => None,
    })
}

fn is_at_the_lane(operation: &Operation) -> bool {
    function_of(operation) == Some(Function::PrimaryQuery)
}

/// Whether a version is in force and visible under these grants.
fn is_shown((seen, labels): &Labelled<'_>, grants: &Grants) -> bool {
    seen.record.header.state == RecordState::Active && visible(grants, labels)
}
