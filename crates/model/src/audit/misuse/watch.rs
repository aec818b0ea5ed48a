//! Applies the misuse rules to one user's events in order.
//!
//! Counts use periods with fixed boundaries, and each is reported once per period. A finding therefore depends only on
//! the events of its period, not on where reading began ([`Rules::looks_back_to`]). An answer that is duplicated in the
//! log is examined once ([`Repeats`]). Memory is bounded by the rules' counts and by duplicate detection.

use std::collections::{BTreeMap, BTreeSet};

use crate::access::denial::Denial;
use crate::audit::event::{EventKind, EventPayload};
use crate::audit::leaf::Leaf;
use crate::audit::misuse::asked::{Asked, at_the_lane, deed};
use crate::audit::misuse::described::Described;
use crate::audit::misuse::finding::Finding;
use crate::audit::misuse::near::{Bond, Near, Tie};
use crate::audit::misuse::returns::{Approach, Returns, describe};
use crate::audit::misuse::rules::{DAY_MS, Rule, Rules};
use crate::audit::misuse::sequence::Runs;
use crate::audit::repeats::{Answer, Repeat, Repeats};
use crate::base::ids::RecordId;
use crate::base::limits::MISUSE_COUNT_MAX;
use crate::base::time::UnixMillis;
use crate::crypto::merkle::Hash;
use crate::screening::screen::Score;

/// An event of the log.
#[derive(Debug, Clone, Copy)]
pub struct Event<'a> {
    /// The hash of its leaf.
    pub receipt: Hash,
    pub leaf: &'a Leaf,
    /// Decrypted.
    pub payload: &'a EventPayload,
    /// Records that it found or viewed and that another user created.
    pub of_others: &'a [RecordId],
    /// The subject of the record that it [opened or wrote](super::described::record_of).
    pub about: Option<&'a Described>,
}

/// State for one period, discarded when the period ends.
#[derive(Debug, Default)]
struct PeriodState<T> {
    number: u64,
    held: T,
}

impl<T: Default> PeriodState<T> {
    fn at(&mut self, time_ms: u64, length_ms: u64) -> &mut T {
        let number = time_ms / length_ms.max(1);
        if number != self.number {
            *self = Self { number, held: T::default() };
        }
        &mut self.held
    }
}

/// The distinct subjects that a user has queried: at a desk (index 0), and at the lane (index 1).
type Subjects = [BTreeSet<String>; 2];

/// Counts over events in time order.
#[derive(Debug, Default)]
struct Counts {
    subjects: PeriodState<Subjects>,
    runs: PeriodState<Runs>,
    hours_reported: PeriodState<bool>,
    stations_reported: PeriodState<bool>,
    /// When and where the user was last seen.
    seen: Option<(u64, String)>,
    records: PeriodState<BTreeMap<RecordId, Returns>>,
}

/// What the rules have counted of one person's events.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct Memory {
    /// Separate counts for live events and for island uploads, which deliver a whole shift in a minute.
    counts: [Counts; 2],
    answers: Repeats,
}

impl Memory {
    /// The number of entries held, as a measure of memory use.
    pub fn held(&self) -> usize {
        let of = |counts: &Counts| {
            let subjects: usize = counts.subjects.held.iter().map(BTreeSet::len).sum();
            subjects + counts.runs.held.held() + counts.records.held.len()
        };
        self.counts.iter().map(of).sum()
    }

    /// Drops the counts of periods that are over at a time, which must not be before the last event.
    pub fn forget_until(&mut self, rules: &Rules, now: UnixMillis) {
        let [counts, _] = &mut self.counts;
        if let Some(rule) = &rules.fishing {
            counts.subjects.at(now.0, rule.length_ms());
        }
        if let Some(rule) = &rules.sequence {
            counts.runs.at(now.0, rule.length_ms());
        }
        if let Some(rule) = &rules.returning {
            counts.records.at(now.0, rule.length_ms());
        }
    }
}

/// Examines one user's events.
#[derive(Debug)]
pub struct Watch<'a> {
    rules: &'a Rules,
    near: &'a [Near],
    memory: Memory,
}

/// A triggered rule and its explanation.
type Violation = (Rule, String);

/// A person close to the user whom a query may be about.
struct NearMatch {
    /// The person's index.
    at: usize,
    score: Score,
    is_namesake: bool,
    how: String,
}

impl<'a> Watch<'a> {
    /// Starts with empty state.
    pub fn new(rules: &'a Rules, near: &'a [Near]) -> Self {
        Self::resume(rules, near, Memory::default())
    }

    /// Continues from the `memory` of an earlier [`Watch`] that had the same rules.
    #[doc(hidden)]
    pub fn resume(rules: &'a Rules, near: &'a [Near], memory: Memory) -> Self {
        Self { rules, near, memory }
    }

    #[doc(hidden)]
    pub fn into_memory(self) -> Memory {
        self.memory
    }

    /// Whether an event duplicates an answer that was already seen.
    fn is_duplicate(&mut self, leaf: &Leaf) -> bool {
        Answer::of(leaf).is_some_and(|answer| matches!(self.memory.answers.take(&answer), Repeat::Again(_)))
    }

    /// Replays an event from before the period under review.
    pub fn pass(&mut self, event: &Event<'_>) {
        if self.is_duplicate(event.leaf) {
            return;
        }
        self.station_violation(event);
        for query in Asked::each(event.payload, UnixMillis(event.leaf.header.at_ms)) {
            self.volume_violations(event, &query);
        }
    }

    /// Examines an event. `alike` returns the name scores of a query against the people close to the user, by index,
    /// for scores that reach the lowest threshold of any rule.
    pub fn take(&mut self, event: &Event<'_>, alike: impl Fn(&Asked) -> Vec<(usize, Score)>) -> Vec<Finding> {
        if self.is_duplicate(event.leaf) {
            return Vec::new();
        }
        let all = Asked::each(event.payload, UnixMillis(event.leaf.header.at_ms));
        let mut violations: Vec<Violation> =
            all.iter().flat_map(|query| self.near_person_violations(event, query, &alike)).collect();
        let aliases = Asked::aliases(event.payload);
        let of_aliases = aliases.iter().flat_map(|query| self.near_person_violations(event, query, &alike));
        for (rule, why) in Vec::from_iter(of_aliases.chain(self.record_violations(event, &alike))) {
            // Report each rule once: the typed name, its aliases and the record's names can all match the same person.
            if violations.iter().all(|(before, _)| *before != rule) {
                violations.push((rule, why));
            }
        }
        violations.extend(self.station_violation(event));
        violations.extend(all.iter().flat_map(|query| self.volume_violations(event, query)));
        violations.into_iter().map(|(rule, why)| Finding::new(rule, event.leaf, event.receipt, why)).collect()
    }

    /// The findings for opening or writing the record of a person close to the user.
    fn record_violations(&self, event: &Event<'_>, alike: impl Fn(&Asked) -> Vec<(usize, Score)>) -> Vec<Violation> {
        let (Some(about), Some(deed)) = (event.about, deed(event.leaf.header.kind())) else { return Vec::new() };
        let mut violations: Vec<Violation> =
            about.as_queries.iter().flat_map(|query| self.near_person_violations(event, query, &alike)).collect();
        let oneself = self.near.iter().find(|near| near.tie == Tie::Himself).filter(|_| self.rules.address.is_some());
        if violations.is_empty()
            && oneself.and_then(|near| near.person.home.as_deref()).is_some_and(|home| about.lives_at(home))
        {
            violations.push((Rule::Address, format!("{deed} a person who lives at the user's address")));
        }
        violations
    }

    /// The findings for querying a person close to the user, using the best match.
    fn near_person_violations(
        &self,
        event: &Event<'_>,
        query: &Asked,
        alike: impl FnOnce(&Asked) -> Vec<(usize, Score)>,
    ) -> Vec<Violation> {
        let header = &event.leaf.header;
        let Some(deed) = deed(header.kind()).filter(|_| !query.is_empty()) else { return Vec::new() };
        let lane = at_the_lane(header);
        let rule_applies = |rule: Rule| rule != Rule::Colleague || self.rules.is_about_colleagues(lane);
        // At the lane the date of birth comes from a document, so another birth year means a namesake. A wrong date
        // never excuses a query for the user's own identity.
        let is_namesake =
            |near: &Near| lane && near.tie != Tie::Himself && near.person.is_born_in_another_year(query.birth_date);
        let by_number = self.near.iter().enumerate().filter_map(|(at, near)| {
            let number = near.number_in(query)?;
            Some(NearMatch { at, score: Score::MAX, is_namesake: false, how: format!("matched by number `{number}`") })
        });
        // A finding must not quote a name from a record. Record content is revealed only by reading the record, because
        // that access is accounted for.
        let is_on_record = event.about.is_some() || header.kind().is_some_and(EventKind::writes);
        let by_name = alike(query).into_iter().filter_map(|(at, score)| {
            let how = match query.name.as_deref().filter(|_| !is_on_record) {
                Some(name) => format!("`{name}` is {} % similar to the name", score.parts() / 10_000),
                None => "matched by name".to_string(),
            };
            Some(NearMatch { at, score, is_namesake: is_namesake(self.near.get(at)?), how })
        });
        let mut best: BTreeMap<Rule, NearMatch> = BTreeMap::new();
        for found in by_number.chain(by_name) {
            let rule = self.near[found.at].tie.rule();
            let enough = self.rules.least(rule).is_some_and(|least| found.score >= least);
            if enough && rule_applies(rule) && best.get(&rule).is_none_or(|before| found.score > before.score) {
                best.insert(rule, found);
            }
        }
        // Relatives share names, so only the best match counts. If that match is a namesake, there is no finding.
        let best_score = best.values().map(|found| found.score).max();
        best.retain(|_, found| Some(found.score) == best_score && !found.is_namesake);
        let to_violation = |(rule, found): (Rule, NearMatch)| {
            (rule, format!("{deed} {}: {}", relationship(&self.near[found.at]), found.how))
        };
        best.into_iter().map(to_violation).collect()
    }

    /// The findings about volume and timing.
    fn volume_violations(&mut self, event: &Event<'_>, query: &Asked) -> Vec<Violation> {
        let (header, now) = (&event.leaf.header, event.leaf.time_ms());
        let counts = &mut self.memory.counts[usize::from(event.leaf.spooled.is_some())];
        let mut violations: Vec<Violation> = Vec::new();
        if deed(header.kind()).is_none() {
            return violations;
        }
        let lane = at_the_lane(header);
        // Batches are meant to query many people.
        let is_single_query = !matches!(header.kind(), Some(EventKind::BatchRow | EventKind::SubscriptionRows));
        if let (Some(rule), Some(subject), true) = (&self.rules.fishing, query.subject(), is_single_query) {
            let limit = if lane { rule.at_the_lane } else { rule.at_the_desk };
            let held = &mut counts.subjects.at(now, rule.length_ms())[usize::from(lane)];
            if held.len() < limit as usize && held.insert(subject) && held.len() == limit as usize {
                let place = if lane { "lane" } else { "desk" };
                violations.push((
                    Rule::Fishing,
                    format!("queried {limit} subjects at the {place} within {} minutes", rule.minutes),
                ));
            }
        }
        if let (Some(rule), true) = (&self.rules.sequence, is_single_query)
            && counts.runs.at(now, rule.length_ms()).add(query, lane, rule.numbers)
        {
            violations.push((Rule::Sequence, format!("queried {} consecutive numbers", rule.numbers)));
        }
        if let Some(opening) = self.rules.hours.as_ref().and_then(|rule| rule.stations.get(&header.port))
            && let Some(local) = opening.closed_at(UnixMillis(header.at_ms))
            && !std::mem::replace(counts.hours_reported.at(now, DAY_MS), true)
        {
            let (port, from, to) = (&header.port, opening.from, opening.to);
            violations.push((Rule::Hours, format!("worked at {port} at {local}, which is open from {from} to {to}")));
        }
        if let (Some(rule), false) = (&self.rules.returning, lane) {
            let records = counts.records.at(now, rule.length_ms());
            for record in event.of_others {
                if records.len() >= MISUSE_COUNT_MAX && !records.contains_key(record) {
                    continue;
                }
                let (returns, approach) = (records.entry(*record).or_default(), Approach::of(event, query, *record));
                if let Some(times) = returns.count(approach, now).filter(|times| *times == rule.times) {
                    violations.push((Rule::Returning, describe(times, rule.days, *record)));
                }
            }
        }
        violations
    }

    /// The finding about the station.
    fn station_violation(&mut self, event: &Event<'_>) -> Option<Violation> {
        let (header, now) = (&event.leaf.header, event.leaf.time_ms());
        let counts = &mut self.memory.counts[usize::from(event.leaf.spooled.is_some())];
        let rule = self.rules.station.as_ref()?;
        if header.code.as_deref() == Some(Denial::Station.code()) {
            return Some((
                Rule::Station,
                format!("tried to work at {}, which is not an assigned station", header.port),
            ));
        }
        // An event without a session may not be the user's own action.
        header.circumstances.as_ref()?.session?;
        let before = counts.seen.replace((now, header.port.clone()));
        let (at, port) = before
            .filter(|(at, port)| now.saturating_sub(*at) < rule.apart_ms() && !rule.are_near(port, &header.port))?;
        if std::mem::replace(counts.stations_reported.at(now, DAY_MS), true) {
            return None;
        }
        let minutes = now.saturating_sub(at) / 60_000;
        Some((Rule::Station, format!("worked at {}, and at {port} {minutes} minutes before", header.port)))
    }
}

/// Describes a person's relationship to the user.
fn relationship(near: &Near) -> String {
    let name = near.person.name();
    match &near.tie {
        Tie::Himself => "themselves".to_string(),
        Tie::Relation(kind) => format!("{name}, on their record as {kind}"),
        Tie::Colleague(Bond::Superior, user) => format!("{user}, their supervisor"),
        Tie::Colleague(Bond::Subordinate, user) => format!("{user}, their subordinate"),
        Tie::Colleague(Bond::SameStation, user) => format!("{user}, their colleague"),
        Tie::Protected => format!("{name}, a protected person"),
    }
}
