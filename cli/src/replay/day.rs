//! The results of a replay: each answer compared with the ground truth.

use std::collections::BTreeMap;
use std::time::Duration;

use client::{Completeness, v1};
use generator::border::{Crossing, Truth, Why};
use model::records::lookout::Action;

use super::scenes::Scene;

/// The maximum number of examples listed for those stopped, and for those missed.
const EXAMPLES_MAX: usize = 12;
/// The states in which an issuer reports a document that must not be used.
const REPORTED: [&str; 3] = ["lost", "stolen", "revoked"];

/// How many travellers or vehicles of one kind were stopped, out of all of that kind.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Share {
    pub stopped: u64,
    pub all: u64,
}

/// An example for the replay's report: a traveller or vehicle that should have been stopped, and whether they were.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Told {
    pub at: String,
    pub port: String,
    pub who: String,
    pub record: String,
    /// Empty if they were not stopped.
    pub reason: String,
}

/// The results so far of one or more replayed days.
#[derive(Debug, Clone, Default)]
pub struct Day {
    pub people: u64,
    pub vehicles: u64,
    /// The number of lane queries.
    pub queries: u64,
    /// Calls that were answered with `refer`.
    pub referred: u64,
    /// Listed people and vehicles that were stopped for their own record, and those that were missed.
    pub true_hits: u64,
    pub missed: u64,
    /// People and vehicles that were stopped although they are not listed.
    pub false_hits: u64,
    /// Calls that failed, or whose answer lacked a required check.
    pub errors: u64,
    /// People by port, and by hour.
    pub ports: BTreeMap<String, u64>,
    pub hours: BTreeMap<String, u64>,
    /// For each way of matching or resembling a record, such as an alias or a namesake, how many were stopped.
    pub special: BTreeMap<Why, Share>,
    pub stopped: Vec<Told>,
    pub let_go: Vec<Told>,
    /// The latency of each answer, in microseconds.
    pub micros: Vec<u32>,
}

impl Day {
    /// Records a call and its answer, which is None if the call failed.
    pub fn take(&mut self, scene: &Scene, answer: Option<v1::InspectResponse>, took: Duration) {
        let Scene { crossing, truth } = scene;
        let people = crossing.travellers.len() as u64;
        self.people += people;
        self.vehicles += u64::from(!crossing.plate.is_empty());
        *self.ports.entry(crossing.port.clone()).or_default() += people;
        *self.hours.entry(crossing.at.chars().skip(11).take(2).collect()).or_default() += people;
        self.queries += 1;
        self.errors +=
            u64::from(answer.as_ref().is_none_or(|answer| Completeness::of(answer) == Completeness::Incomplete));
        if answer.is_some() {
            self.micros.push(u32::try_from(took.as_micros()).unwrap_or(u32::MAX));
        }
        let answer = answer.unwrap_or_default();
        self.referred += u64::from(answer.refer);
        truth.iter().for_each(|truth| self.judge(crossing, truth, &answer));
        let is_wanted = |position| truth.iter().any(|truth| truth.stop && truth.traveller == position);
        let mistaken = (0..=people).filter(|position| is_stopped(&answer, *position) && !is_wanted(*position));
        self.false_hits += mistaken.count() as u64;
    }

    /// Compares the answer with the ground truth for one traveller or vehicle.
    fn judge(&mut self, crossing: &Crossing, truth: &Truth, answer: &v1::InspectResponse) {
        let reason = stopped_for(truth, answer);
        let was_stopped = if truth.stop { reason.is_some() } else { is_stopped(answer, truth.traveller) };
        let share = self.special.entry(truth.why).or_default();
        share.all += 1;
        share.stopped += u64::from(was_stopped);
        if !truth.stop {
            return;
        }
        let (count, examples) = match reason {
            Some(_) => (&mut self.true_hits, &mut self.stopped),
            None => (&mut self.missed, &mut self.let_go),
        };
        *count += 1;
        if examples.len() < EXAMPLES_MAX {
            let Truth { who, record, .. } = truth.clone();
            let (at, port) = (crossing.at.clone(), crossing.port.clone());
            examples.push(Told { at, port, who, record, reason: reason.unwrap_or_default() });
        }
    }

    /// The fraction of listed people and vehicles that were stopped; 1 if none is listed.
    pub fn found_share(&self) -> f64 {
        match self.true_hits + self.missed {
            0 => 1.0,
            all => self.true_hits as f64 / all as f64,
        }
    }

    /// The latency at a percentile, in milliseconds.
    pub fn within_ms(&mut self, percent: usize) -> f64 {
        self.micros.sort_unstable();
        let at = (self.micros.len() * percent).div_ceil(100).saturating_sub(1);
        self.micros.get(at).map_or(0.0, |micros| f64::from(*micros) / 1_000.0)
    }
}

/// Whether the traveller at a position is referred; position 0 is the vehicle.
fn is_stopped(answer: &v1::InspectResponse, position: u64) -> bool {
    let refers = |hit: &v1::Hit| hit.overridden.is_none() && hit.action != Action::InformationOnly.code();
    match position.checked_sub(1) {
        None => answer.vehicle.iter().any(refers),
        Some(at) => answer.travellers.get(at as usize).is_some_and(|traveller| traveller.refer),
    }
}

/// Why a traveller or vehicle was stopped, if it was for their own record.
fn stopped_for(truth: &Truth, answer: &v1::InspectResponse) -> Option<String> {
    if !is_stopped(answer, truth.traveller) {
        return None;
    }
    let own_record_reason =
        |hits: &[v1::Hit]| hits.iter().find(|hit| hit.source_ref == truth.record).map(|hit| hit.reason.clone());
    let Some(at) = truth.traveller.checked_sub(1) else { return own_record_reason(&answer.vehicle) };
    let traveller = answer.travellers.get(at as usize)?;
    if truth.why != Why::Document {
        return own_record_reason(&traveller.hits);
    }
    let state = traveller.document.as_ref().map(|document| document.state.as_str());
    state.filter(|state| REPORTED.contains(state)).map(|state| format!("Passport reported {state}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scene(truth: &[(u64, Why, &str)]) -> Scene {
        let traveller = generator::border::Traveller::default();
        let crossing = Crossing {
            at: "2026-03-02T06:12:00Z".into(),
            port: "2504".into(),
            lane: "C01".into(),
            direction: "inbound".into(),
            mode: "land".into(),
            travellers: vec![traveller; 2],
            plate: "CA:ABC1234".into(),
            conveyance: String::new(),
        };
        let truth = truth.iter().map(|(traveller, why, record)| Truth {
            crossing: 1,
            traveller: *traveller,
            stop: why.stops(),
            why: *why,
            record: record.to_string(),
            who: "Somebody".into(),
        });
        Scene { crossing, truth: truth.collect() }
    }

    fn hit(source_ref: &str) -> v1::Hit {
        let (action, reason) = ("refer".to_string(), "Warrant".to_string());
        v1::Hit { source_ref: source_ref.into(), action, reason, ..v1::Hit::default() }
    }

    /// An answer for two travellers, each with the lookout that refers them, if any.
    fn answer(travellers: [Option<&str>; 2], vehicle: Option<&str>) -> Option<v1::InspectResponse> {
        let traveller_answer = |lookout: Option<&str>| v1::TravellerAnswer {
            refer: lookout.is_some(),
            hits: lookout.map(hit).into_iter().collect(),
            ..v1::TravellerAnswer::default()
        };
        Some(v1::InspectResponse {
            refer: travellers.iter().chain([&vehicle]).any(|lookout| lookout.is_some()),
            travellers: travellers.map(traveller_answer).into(),
            vehicle: vehicle.map(hit).into_iter().collect(),
            ..v1::InspectResponse::default()
        })
    }

    fn day(scene: &Scene, answer: Option<v1::InspectResponse>) -> Day {
        let mut day = Day::default();
        day.take(scene, answer, Duration::from_millis(2));
        day
    }

    #[test]
    fn a_listed_traveller_counts_as_found_only_by_their_own_record() {
        let wanted = scene(&[(2, Why::Misspelt, "FBI-1"), (0, Why::Vehicle, "DEA-2")]);
        let right = day(&wanted, answer([None, Some("FBI-1")], Some("DEA-2")));
        assert_eq!((right.true_hits, right.missed, right.false_hits, right.referred), (2, 0, 0, 1));
        assert_eq!((right.stopped[0].reason.as_str(), right.found_share()), ("Warrant", 1.0));
        let wrong = day(&wanted, answer([Some("FBI-1"), Some("ICE-3")], None));
        assert_eq!((wrong.true_hits, wrong.missed, wrong.false_hits), (0, 2, 1));
        assert_eq!((wrong.let_go.len(), wrong.found_share()), (2, 0.0));
    }

    #[test]
    fn a_reported_passport_is_found_by_its_state() {
        let wanted = scene(&[(1, Why::Document, "DOC-1")]);
        for (state, found) in [("stolen", 1), ("expired", 0), ("valid", 0)] {
            let mut answer = answer([Some("x"), None], None);
            let document = Some(v1::DocumentStanding { state: state.into(), ..v1::DocumentStanding::default() });
            answer.iter_mut().for_each(|answer| answer.travellers[0].document.clone_from(&document));
            assert_eq!(day(&wanted, answer).true_hits, found, "{state}");
        }
    }

    #[test]
    fn a_stopped_lookalike_counts_as_a_false_hit() {
        let namesake = scene(&[(1, Why::Namesake, "FBI-1")]);
        let stopped = day(&namesake, answer([Some("FBI-1"), None], None));
        assert_eq!((stopped.true_hits, stopped.missed, stopped.false_hits), (0, 0, 1));
        assert_eq!(stopped.special[&Why::Namesake], Share { stopped: 1, all: 1 });
        assert_eq!(day(&namesake, answer([None, None], None)).special[&Why::Namesake], Share { stopped: 0, all: 1 });
    }

    #[test]
    fn a_degraded_answer_is_judged_and_is_not_an_error() {
        let wanted = scene(&[(1, Why::Exact, "FBI-1")]);
        for (gap, errors) in [("issuer record not checked", 0), ("how the document stands is not known", 1)] {
            let unchecked = vec![format!("traveller 2: {gap}")];
            let counted = day(&wanted, answer([None, None], None).map(|it| v1::InspectResponse { unchecked, ..it }));
            assert_eq!((counted.errors, counted.missed), (errors, 1));
        }
    }

    #[test]
    fn a_call_that_fails_finds_nobody_and_has_no_time() {
        let mut failed = day(&scene(&[(1, Why::Exact, "FBI-1")]), None);
        assert_eq!((failed.errors, failed.missed, failed.people, failed.vehicles), (1, 1, 2, 1));
        assert_eq!((failed.within_ms(50), failed.micros.len()), (0.0, 0));
        let mut day = Day { micros: (1..=200).rev().map(|ms| ms * 1_000).collect(), ..Day::default() };
        assert_eq!((day.within_ms(50), day.within_ms(99)), (100.0, 198.0));
    }
}
