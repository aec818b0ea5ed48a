//! Finds unreadable history that only the audit logs know of: a decision that was never delivered because it cannot be
//! decrypted, and damage that an earlier inspection met before it took a group down.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::{join, join_all};
use model::audit::event::{EventKind, EventPayload};
use model::audit::subject::Subject;
use model::base::ids::GroupId;
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::keys::seal::Scope;
use model::records::crossing::{Wanted, Way};
use raft::group::Group;
use raft::groups::Groups;
use raft::remote::Query;
use search::presented::Presented;
use tokio::time::{Instant, timeout};

use crate::gate::Admitted;
use crate::records::Records;
use crate::records::lane_queries::bytes_max;
use crate::records::traveller_events::{TravellerEvent, TravellerKeys, UndeliveredAbout, UnjudgedAbout};
use crate::services::audit_events::answer::AuditedAnswer;
use crate::services::crossings::CrossingReader;
use crate::services::offline::{OfflineDecisions, query_log};
use crate::services::primary::answer::had_unreadable;
use crate::services::primary::lane::Party;
use crate::services::primary::round::{confirmed_time, wanted, wanted_as_person};
use crate::services::shards::reach::{AUDIT_TIME, Reach};

/// How long an unreadable decision counts. A refusal or referral raises a flag for as long.
const DECISION_COUNTS_MS: u64 = 30 * 24 * 60 * 60 * 1_000;
/// How long a log is not asked again once it has had no undelivered decision.
const EMPTY_FOR: Duration = Duration::from_secs(5);
/// How long a lane waits for a log, in addition to network latency.
const LOG_WAIT: Duration = Duration::from_millis(250);

/// A log's backlog of undelivered decisions at its last answer.
#[derive(Clone, Copy, PartialEq)]
enum Backlog {
    Empty { ask_at: Instant },
    HasDecisions,
}

/// The backlog of each log that has answered.
#[derive(Default)]
pub(crate) struct Backlogs(Mutex<BTreeMap<GroupId, Backlog>>);

impl Backlogs {
    fn logs(&self) -> MutexGuard<'_, BTreeMap<GroupId, Backlog>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_due(&self, log: GroupId, now: Instant) -> bool {
        !matches!(self.logs().get(&log), Some(Backlog::Empty { ask_at }) if now < *ask_at)
    }

    /// Whether this check must ask a log. While a backlog stays empty, only one check in each period does.
    fn take_turn(&self, log: GroupId, now: Instant) -> bool {
        let mut logs = self.logs();
        let Some(Backlog::Empty { ask_at }) = logs.get_mut(&log) else { return true };
        let is_due = *ask_at <= now;
        if is_due {
            *ask_at = now + EMPTY_FOR;
        }
        is_due
    }

    fn note(&self, log: GroupId, is_empty: bool, now: Instant) {
        let backlog = if is_empty { Backlog::Empty { ask_at: now + EMPTY_FOR } } else { Backlog::HasDecisions };
        self.logs().insert(log, backlog);
    }

    fn had_decisions(&self, log: GroupId) -> bool {
        self.logs().get(&log) == Some(&Backlog::HasDecisions)
    }
}

/// What the audit logs know about a party's unreadable history.
#[derive(Default)]
pub(crate) struct LogFindings {
    /// The positions, from 1, of the travellers who must not be cleared.
    pub travellers: BTreeSet<u16>,
    /// The logs that did not answer, and had undelivered decisions when they last did.
    pub unanswered: Vec<GroupId>,
}

pub(crate) struct UnreadableHistory {
    pub groups: Groups,
    pub records: Records,
    pub tables: Arc<search::Tables>,
    pub crossings: Arc<CrossingReader>,
    pub pending: Arc<OfflineDecisions>,
    pub backlogs: Backlogs,
}

impl UnreadableHistory {
    pub(super) async fn find(&self, admitted: &Admitted, reach: &Reach, party: &Party) -> LogFindings {
        let (mut found, more) = join(self.in_backlogs(admitted, party), self.met_earlier(admitted, reach, party)).await;
        found.travellers.extend(more);
        found
    }

    /// The travellers of the undelivered decisions of the caller's agency that cannot be read.
    async fn in_backlogs(&self, admitted: &Admitted, party: &Party) -> LogFindings {
        let (mut logs, mut found, now) = (self.logs_for(admitted), LogFindings::default(), Instant::now());
        logs.retain(|log| self.backlogs.is_due(log.id(), now));
        // Decisions that are hidden from the caller must not show in the time taken.
        if logs.is_empty() || !self.crossings.sees_own_crossings(admitted) {
            return found;
        }
        logs.retain(|log| self.backlogs.take_turn(log.id(), now));
        let (keys, since) = (self.keys_of(party), confirmed_time(&self.groups, admitted.at).before(DECISION_COUNTS_MS));
        let mut calls = Vec::new();
        for &log in &logs {
            calls.push(ask(log, admitted, UndeliveredAbout { party: keys.clone(), since, bytes: bytes_max(log) }));
        }
        let answers = join_all(calls).await;
        for (log, answer) in logs.into_iter().zip(answers) {
            let Some(events) = answer else {
                found.unanswered.extend(self.backlogs.had_decisions(log.id()).then_some(log.id()));
                continue;
            };
            self.backlogs.note(log.id(), events.is_none(), Instant::now());
            for event in events.into_iter().flatten() {
                if self.is_unreadable_decision(admitted, &event, since) {
                    found.travellers.extend(event.travellers);
                }
            }
        }
        found
    }

    fn is_unreadable_decision(&self, admitted: &Admitted, event: &TravellerEvent, since: UnixMillis) -> bool {
        let Some(stored) = &event.leaf else { return true };
        let Ok(leaf) = stored.open(event.index) else { return true };
        leaf.recorded_ms >= since.0
            && leaf.header.agency == admitted.caller.agency.as_str()
            && stored.payload.as_ref().is_none_or(|payload| !self.pending.can_open(leaf.header, payload))
    }

    /// While a group is missing: the positions of the travellers for whom a lane of the caller's agency, on any node,
    /// has met an unreadable record. That holds until the inspection is checked again, which needs every group.
    pub(super) async fn met_earlier(&self, admitted: &Admitted, reach: &Reach, party: &Party) -> BTreeSet<u16> {
        if reach.missing.is_empty() || admitted.on_island {
            return BTreeSet::new();
        }
        let (keys, mut calls) = (self.keys_of(party), Vec::new());
        for log in self.logs_for(admitted) {
            calls.push(ask(log, admitted, UnjudgedAbout { party: keys.clone(), bytes: bytes_max(log) }));
        }
        let (answers, mut affected) = (join_all(calls).await, BTreeSet::new());
        for event in answers.iter().flatten().flatten() {
            affected.extend(self.ways_with_unreadable(admitted, event).into_iter().flatten());
        }
        let mut found = BTreeSet::new();
        for (position, traveller) in (1_u16..).zip(&party.travellers) {
            if ways_of(&traveller.presented).iter().any(|way| affected.contains(way)) {
                found.insert(position);
            }
        }
        found
    }

    /// The keys of those travellers of an inspection for whom it reported an unreadable record.
    fn ways_with_unreadable(&self, admitted: &Admitted, event: &TravellerEvent) -> Option<Vec<Way>> {
        let stored = event.leaf.as_ref()?;
        let header = stored.open(event.index).ok()?.header;
        if header.kind() != Some(EventKind::Inspect) || header.agency != admitted.caller.agency.as_str() {
            return None;
        }
        let plain = self.records.keys().open(Scope::Event(header.id), stored.payload.as_ref()?).ok()?;
        let payload = EventPayload::from_cbor(&plain).ok()?;
        let party = Party::of_event(&AuditedAnswer { header: &header, payload: &payload }, &self.tables)?;
        let mut ways = Vec::new();
        for (position, traveller) in (1_u16..).zip(&party.travellers) {
            if had_unreadable(&payload, position) {
                ways.extend(ways_of(&traveller.presented));
            }
        }
        Some(ways)
    }

    /// No log for a recheck, or while a replica may not know the queries.
    fn logs_for(&self, admitted: &Admitted) -> Vec<&Group> {
        let has_level =
            self.groups.get(GroupId::Directory).is_ok_and(|it| it.machine().level().has(Feature::HistoryRechecks));
        if has_level && admitted.recheck.is_none() { self.pending.lane_logs() } else { Vec::new() }
    }

    /// Only this release's decisions have the keys of their crossings. Every release gives an event the keys by which
    /// auditors search.
    fn keys_of(&self, party: &Party) -> Vec<TravellerKeys> {
        let (ring, mut all) = (self.records.keys().ring(), Vec::new());
        for traveller in &party.travellers {
            let mut keys = TravellerKeys { any: Vec::new(), person: None };
            for wanted in criteria_of(&traveller.presented) {
                keys.any.extend(wanted.ways().iter().map(|way| ring.crossing(way)));
                keys.any.extend(wanted.document.as_deref().and_then(Subject::number).map(|it| ring.asked(&it)));
                if let Some((name, born)) = &wanted.person {
                    let born = ring.asked(&Subject::Born(born.to_string()));
                    keys.person = Subject::name(name).map(|name| (ring.asked(&name), born));
                }
            }
            all.push(keys);
        }
        all
    }
}

fn criteria_of(presented: &Presented) -> Vec<Wanted> {
    [wanted(presented)].into_iter().chain(wanted_as_person(presented)).collect()
}

fn ways_of(presented: &Presented) -> Vec<Way> {
    criteria_of(presented).iter().flat_map(Wanted::ways).collect()
}

/// How long to wait for a log. It leaves time for the audit event, but a short deadline does not skip the log: like the
/// reads of records, it then gets a third of the time.
fn wait_for_log(left: Duration, round_trip: Duration) -> Duration {
    (LOG_WAIT + round_trip * 2).min(left.saturating_sub(round_trip + AUDIT_TIME).max(left / 3))
}

/// None if the log is out of reach, which does not stop a lane.
async fn ask<Q: Query>(log: &Group, admitted: &Admitted, query: Q) -> Option<Q::Output> {
    let round_trip = log.staleness_and_round_trip().map_or(Duration::ZERO, |(_, round_trip)| round_trip);
    let wait = wait_for_log(admitted.left().ok()?, round_trip);
    timeout(wait, Box::pin(query_log(log, admitted.on_island, query))).await.ok()?.ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_backlog_is_asked_for_once_in_a_period_and_any_other_by_every_check() {
        let (backlogs, log, now) = (Backlogs::default(), GroupId::Audit(0), Instant::now());
        let two_checks = |at: Instant| [backlogs.take_turn(log, at), backlogs.take_turn(log, at)];
        assert_eq!(two_checks(now), [true, true]);
        backlogs.note(log, true, now);
        assert_eq!(two_checks(now), [false, false]);
        assert_eq!(two_checks(now + EMPTY_FOR), [true, false]);
        backlogs.note(log, false, now + EMPTY_FOR);
        assert_eq!(two_checks(now + EMPTY_FOR), [true, true]);
    }

    #[test]
    fn a_check_that_does_not_ask_leaves_the_turn_to_another() {
        let (backlogs, log, now) = (Backlogs::default(), GroupId::Audit(0), Instant::now());
        assert!(backlogs.is_due(log, now));
        backlogs.note(log, true, now);
        assert!(!backlogs.is_due(log, now));
        assert!(backlogs.is_due(log, now + EMPTY_FOR) && backlogs.take_turn(log, now + EMPTY_FOR));
    }

    #[test]
    fn only_a_log_whose_last_answer_had_a_backlog_counts_as_a_gap() {
        let (backlogs, log, now) = (Backlogs::default(), GroupId::Audit(0), Instant::now());
        assert!(!backlogs.had_decisions(log));
        for is_empty in [true, false, true] {
            backlogs.note(log, is_empty, now);
            assert_eq!(backlogs.had_decisions(log), !is_empty);
        }
    }

    #[test]
    fn a_short_deadline_still_leaves_time_for_a_log() {
        let ms = Duration::from_millis;
        for (left, round_trip, wait) in [(1_800, 0, 250), (1_800, 600, 1_050), (120, 0, 40)] {
            assert_eq!(wait_for_log(ms(left), ms(round_trip)), ms(wait), "{left} ms left, {round_trip} ms away");
        }
    }
}
