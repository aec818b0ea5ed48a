//! Linearizable: the calls on each record can be ordered so that each takes effect at one instant between its start and
//! its end. The check is a memoised search over all orders (Wing and Gong, with Lowe's cache). A call with an unknown
//! outcome may take effect at any later time, or never.

use std::collections::{BTreeMap, BTreeSet};

use model::base::ids::RecordId;
use model::records::record::AccessLevel;

use super::deadlines::is_expiry;
use super::{Case, Findings};
use crate::history::{Answer, Call, Operation};
use crate::people;

/// The sequential model of a record: its version, whether it is in force, its edition (the remarks, which identify its
/// content), and who requested its removal.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Record {
    version: u64,
    active: bool,
    edition: String,
    removal_by: Option<String>,
}

#[derive(Debug, Clone)]
enum Kind {
    Create {
        edition: String,
        acked: Option<u64>,
    },
    Update {
        expected: u64,
        edition: String,
        acked: Option<u64>,
    },
    Remove {
        expected: u64,
        by: String,
        /// This user's request suffices, without a second person.
        alone: bool,
        acked: Option<u64>,
    },
    /// A lifecycle change that leaves the content unchanged.
    Advance {
        acked: Option<u64>,
    },
    /// A decision on a pending edit. Those edits leave the remarks unchanged; the oracle `TwoPeople` checks what they
    /// do change.
    Decide {
        expected: u64,
        acked: Option<u64>,
    },
    /// Its time on primary expired. No client requested that, so it may have happened at any time.
    Expire {
        version: u64,
    },
    /// Refused since the version was not the expected one.
    Stale {
        expected: u64,
    },
    Read {
        saw: Option<Record>,
    },
}

#[derive(Debug, Clone)]
struct Step {
    number: usize,
    begun: u64,
    /// `u64::MAX` if the outcome is unknown.
    ended: u64,
    kind: Kind,
}

/// The maximum number of search steps for one record. An abandoned search is a finding too, since it has checked
/// nothing.
const STEPS_MAX: usize = 2_000_000;

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = Vec::new();
    let mut records: BTreeMap<RecordId, Vec<Step>> = BTreeMap::new();
    // A "not found" may mean that the record is hidden from the caller, and another agency's visibility changes with
    // its agreement.
    let may_be_hidden = |id: &RecordId, user: &str| {
        let level = case.seen.versions.get(&(*id, 1)).map(|seen| seen.record.header.level);
        level.is_some_and(|level| level != AccessLevel::One || user == people::OUTSIDER)
    };
    let needs_one_person =
        |id: &RecordId| case.seen.versions.get(&(*id, 1)).is_some_and(|seen| !seen.record.header.takes_two_to_remove());
    for (number, operation) in case.operations.iter().enumerate() {
        if let Some((id, mut step)) = step(number, operation) {
            if let Kind::Remove { alone, .. } = &mut step.kind {
                *alone = needs_one_person(&id);
            }
            if matches!(step.kind, Kind::Read { saw: None })
                && case.run.world.gated
                && may_be_hidden(&id, &operation.user)
            {
                continue;
            }
            records.entry(id).or_default().push(step);
        }
    }
    for (id, steps) in &mut records {
        let versions = case.seen.versions.range((*id, 0)..=(*id, u64::MAX)).map(|((_, version), _)| *version);
        let expired = versions.filter(|version| is_expiry(case, *id, *version));
        let expire = |version| Step { number: usize::MAX, begun: 0, ended: u64::MAX, kind: Kind::Expire { version } };
        steps.extend(expired.map(expire));
    }
    for (id, steps) in records {
        // Imports change their records without reporting each one to a client.
        if case.seen.versions.get(&(id, 1)).is_some_and(|seen| seen.record.header.source.is_some()) {
            continue;
        }
        let at = steps.first().map_or(0, |step| case.operations.get(step.number).map_or(0, |first| first.begun_ms));
        match search(&steps) {
            Some(true) => {}
            Some(false) => {
                let calls: Vec<String> = steps.iter().map(|step| format!("{}: {:?}", step.number, step.kind)).collect();
                found.push((at, format!("no order explains the calls on {id}: {}", calls.join("; "))));
            }
            None => found.push((at, format!("the {} calls on {id} have too many orders to be judged", steps.len()))),
        }
    }
    found
}

fn edition(lookout: &Option<client::v1::Lookout>) -> String {
    lookout.as_ref().map(|lookout| lookout.remarks.clone()).unwrap_or_default()
}

fn removal_by(record: &client::v1::LookoutRecord) -> Option<String> {
    record.life.as_ref().map(|life| life.removal_requested_by.clone()).filter(|by| !by.is_empty())
}

/// The call as a step on a record; None if it reveals nothing about a record.
fn step(number: usize, operation: &Operation) -> Option<(RecordId, Step)> {
    let acked = match operation.answer() {
        Some(Answer::Changed(change)) => Some(change.version),
        _ => None,
    };
    let error = operation.error();
    let unknown = operation.ended.is_none() || error.is_some_and(|error| error.outcome_unknown);
    let stale = error.is_some_and(|error| error.code == "stale-version" && !error.outcome_unknown);
    let (id, kind) = match &operation.call {
        Call::Create { request, message } => {
            let edition = edition(&message.lookout);
            (RecordId::of_request(*request), Kind::Create { edition, acked })
        }
        Call::Update { message, .. } => {
            let id = message.id.parse().ok()?;
            let expected = message.expected_version;
            let kind = if stale {
                Kind::Stale { expected }
            } else {
                Kind::Update { expected, edition: edition(&message.lookout), acked }
            };
            (id, kind)
        }
        Call::Remove { message, .. } => {
            let expected = message.expected_version;
            let by = operation.user.clone();
            let kind =
                if stale { Kind::Stale { expected } } else { Kind::Remove { expected, by, alone: false, acked } };
            (message.id.parse().ok()?, kind)
        }
        // A request to take an approved lookout off primary is refused as stale if another change overtakes it. Such a
        // refusal is ignored, since it had no effect.
        Call::Advance { .. } if stale => return None,
        Call::Advance { message, .. } => (message.id.parse().ok()?, Kind::Advance { acked }),
        Call::DecideEdit { message, .. } => {
            let expected = message.expected_version;
            (message.id.parse().ok()?, if stale { Kind::Stale { expected } } else { Kind::Decide { expected, acked } })
        }
        Call::Get { message } if message.version == 0 => {
            let saw = match (operation.answer(), error) {
                (Some(Answer::Record(record)), _) => Some(Record {
                    version: record.version,
                    active: record.state == "active",
                    edition: edition(&record.lookout),
                    removal_by: removal_by(record),
                }),
                (_, Some(error)) if error.code == "no-record-available" => None,
                _ => return None,
            };
            return Some((message.id.parse().ok()?, ended(number, operation, Kind::Read { saw })));
        }
        _ => return None,
    };
    if acked.is_none() && !unknown && !stale {
        // A call that was refused for another reason, or not carried out, had no effect.
        return None;
    }
    Some((id, ended(number, operation, kind)))
}

fn ended(number: usize, operation: &Operation, kind: Kind) -> Step {
    let definite = operation
        .ended
        .as_ref()
        .filter(|(_, _, result)| result.as_ref().err().is_none_or(|error| !error.outcome_unknown));
    let ended = definite.map_or(u64::MAX, |(order, _, _)| *order);
    Step { number, begun: operation.begun, ended, kind }
}

/// The record after a step; None if the step is impossible in this state.
fn after(record: &Option<Record>, step: &Kind) -> Option<Option<Record>> {
    let is = |expected: u64| record.as_ref().is_some_and(|record| record.version == expected);
    match step {
        Kind::Create { edition, acked } => match record {
            None => {
                let fits = acked.is_none_or(|version| version == 1);
                fits.then(|| Some(Record { version: 1, active: true, edition: edition.clone(), removal_by: None }))
            }
            // A repeated request returns the version that it created.
            Some(_) => acked.is_none_or(|version| version == 1).then(|| record.clone()),
        },
        Kind::Update { expected, edition, acked } => {
            let record = record.as_ref().filter(|record| record.version == *expected)?;
            let version = record.version + 1;
            // An update with the content that is there already changes nothing.
            if acked.is_some_and(|acked| acked == record.version) && record.edition == *edition {
                return Some(Some(record.clone()));
            }
            let fits = record.active && acked.is_none_or(|acked| acked == version);
            // A pending removal request was for the previous content.
            fits.then(|| Some(Record { version, active: true, edition: edition.clone(), removal_by: None }))
        }
        Kind::Remove { expected, by, alone, acked } => {
            let record = record.as_ref().filter(|record| *expected == 0 || record.version == *expected)?;
            let next = match &record.removal_by {
                Some(removal_by) if removal_by == by && !alone => record.clone(),
                None if !alone => {
                    Record { version: record.version + 1, removal_by: Some(by.clone()), ..record.clone() }
                }
                _ => Record { version: record.version + 1, active: false, ..record.clone() },
            };
            let fits = record.active && acked.is_none_or(|acked| acked == next.version);
            fits.then_some(Some(next))
        }
        Kind::Advance { acked } => {
            let record = record.as_ref().filter(|record| record.active)?;
            let version = record.version + 1;
            acked.is_none_or(|acked| acked == version).then(|| Some(Record { version, ..record.clone() }))
        }
        Kind::Decide { expected, acked } => after(record, &Kind::Advance { acked: *acked }).filter(|_| is(*expected)),
        Kind::Expire { version } => {
            let record = record.as_ref().filter(|record| record.active && record.version + 1 == *version)?;
            Some(Some(Record { version: *version, ..record.clone() }))
        }
        Kind::Stale { expected } => (!is(*expected) || record.is_none()).then(|| record.clone()),
        Kind::Read { saw } => (saw == record).then(|| record.clone()),
    }
}

/// Whether some order explains the steps; none if the search was given up.
fn search(steps: &[Step]) -> Option<bool> {
    let mut visited: BTreeSet<(Vec<u64>, Option<Record>)> = BTreeSet::new();
    let words = steps.len().div_ceil(64);
    let mut stack: Vec<(Vec<u64>, Option<Record>)> = vec![(vec![0; words], None)];
    let mut tried = 0;
    while let Some((done, record)) = stack.pop() {
        let is_done = |at: usize| done[at / 64] & (1 << (at % 64)) != 0;
        let open = |at: &usize| !is_done(*at);
        // Steps with a known outcome must take effect; the others may be omitted.
        if (0..steps.len()).filter(open).all(|at| steps[at].ended == u64::MAX) {
            return Some(true);
        }
        let first_end = (0..steps.len()).filter(open).map(|at| steps[at].ended).min().unwrap_or(u64::MAX);
        for at in (0..steps.len()).filter(open) {
            if steps[at].begun > first_end {
                continue;
            }
            tried += 1;
            if tried > STEPS_MAX {
                return None;
            }
            if let Some(next) = after(&record, &steps[at].kind) {
                let mut done = done.clone();
                done[at / 64] |= 1 << (at % 64);
                if visited.insert((done.clone(), next.clone())) {
                    stack.push((done, next));
                }
            }
        }
    }
    Some(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(number: usize, begun: u64, ended: u64, kind: Kind) -> Step {
        Step { number, begun, ended, kind }
    }

    fn create(acked: Option<u64>) -> Kind {
        Kind::Create { edition: "one".into(), acked }
    }

    fn update(expected: u64, edition: &str, acked: Option<u64>) -> Kind {
        Kind::Update { expected, edition: edition.into(), acked }
    }

    fn read(version: u64, edition: &str) -> Kind {
        Kind::Read { saw: Some(Record { version, active: true, edition: edition.into(), removal_by: None }) }
    }

    fn remove(by: &str, acked: u64) -> Kind {
        Kind::Remove { expected: 0, by: by.into(), alone: false, acked: Some(acked) }
    }

    #[test]
    fn sequential_calls_are_linearizable() {
        let steps = [at(0, 1, 2, create(Some(1))), at(1, 3, 4, update(1, "two", Some(2))), at(2, 5, 6, read(2, "two"))];
        assert_eq!(search(&steps), Some(true));
    }

    #[test]
    fn a_stale_read_is_not_linearizable() {
        let steps = [at(0, 1, 2, create(Some(1))), at(1, 3, 4, update(1, "two", Some(2))), at(2, 5, 6, read(1, "one"))];
        assert_eq!(search(&steps), Some(false));
        let concurrent =
            [at(0, 1, 2, create(Some(1))), at(1, 3, 6, update(1, "two", Some(2))), at(2, 4, 5, read(1, "one"))];
        assert_eq!(search(&concurrent), Some(true), "a read during the update may see the old version");
    }

    #[test]
    fn two_updates_of_one_version_are_not_linearizable() {
        let steps = [
            at(0, 1, 2, create(Some(1))),
            at(1, 3, 6, update(1, "two", Some(2))),
            at(2, 4, 5, update(1, "three", Some(2))),
        ];
        assert_eq!(search(&steps), Some(false));
    }

    #[test]
    fn a_call_with_unknown_outcome_may_take_effect_late_or_never() {
        let steps = [
            at(0, 1, 2, create(Some(1))),
            at(1, 3, u64::MAX, update(1, "two", None)),
            at(2, 5, 6, read(1, "one")),
            at(3, 7, 8, read(2, "two")),
        ];
        assert_eq!(search(&steps), Some(true));
        let back = [steps[0].clone(), steps[1].clone(), at(2, 5, 6, read(2, "two")), at(3, 7, 8, read(1, "one"))];
        assert_eq!(search(&back), Some(false), "an update that a read has seen cannot be undone");
    }

    #[test]
    fn expiry_creates_one_version_without_a_call() {
        let expire = at(usize::MAX, 0, u64::MAX, Kind::Expire { version: 2 });
        let calls = [at(0, 1, 2, create(Some(1))), at(1, 3, 4, read(2, "one"))];
        assert_eq!(search(&calls), Some(false));
        assert_eq!(search(&[calls[0].clone(), calls[1].clone(), expire.clone()]), Some(true));
        let again = [calls[0].clone(), calls[1].clone(), expire, at(2, 5, 6, read(3, "one"))];
        assert_eq!(search(&again), Some(false));
    }

    #[test]
    fn a_removal_needs_two_requests_for_the_same_content() {
        let gone = |version: u64, active: bool| {
            let removal_by = Some("a".to_string());
            Kind::Read { saw: Some(Record { version, active, edition: "one".into(), removal_by }) }
        };
        let first = [at(0, 1, 2, create(Some(1))), at(1, 3, 4, remove("a", 2))];
        let then = |by: &str, acked: u64, seen: Kind| {
            search(&[first[0].clone(), first[1].clone(), at(2, 5, 6, remove(by, acked)), at(3, 7, 8, seen)])
        };
        assert_eq!(then("b", 3, gone(3, false)), Some(true));
        assert_eq!(then("a", 2, gone(2, true)), Some(true));
        assert_eq!(then("a", 3, gone(3, false)), Some(false), "one user cannot make both requests");
        let update = at(2, 5, 6, update(2, "two", Some(3)));
        let (again, read) = (at(3, 7, 8, remove("b", 4)), at(4, 9, 10, gone(4, false)));
        let steps = [first[0].clone(), first[1].clone(), update, again, read];
        assert_eq!(search(&steps), Some(false), "the update voids the first request, so one more is not enough");
    }
}
