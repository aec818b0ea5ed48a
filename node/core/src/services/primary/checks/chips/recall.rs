//! Retrieves what the lane found in a party's scanned chips, seals and visas (an examination). An officer's decision or
//! a secondary inspection needs that, because it screens the party again without the scans (decision 134). A mark in
//! the encounter's id tells any node whether there are findings, so an encounter without findings costs no read.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use model::audit::event::{EventKind, EventPayload, Verdict};
use model::audit::found_by::FoundBy;
use model::audit::subject::Subject;
use model::base::date::BirthDate;
use model::base::ids::{RecordId, RequestId};
use model::identity::fields::sorted_words;
use model::identity::number::normalise_number;
use model::records::crossing::Crossing;
use model::screening::verdict::{Flag, State};
use proto::v1 as message;
use raft::group::Group;
use search::presented::Presented;
use serde::{Deserialize, Serialize};

use crate::audit::is_in_reach;
use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::audit_events::answer::AuditedAnswer;
use crate::services::offline::query_log;
use crate::services::primary::checks::chips::ChipCheck;
use crate::services::primary::evidence::Evidence;
use crate::services::primary::lane::Party;
use crate::services::primary::scans::AlsoShown;
use crate::services::shards::log_reads::{LogPage, LogPeriod, Order};
use crate::services::shards::reach::LANE_WAIT;
use crate::services::verdict::Flags;

/// The audit term by which an examination's event is found. Its value is the encounter.
pub(crate) const EXAMINATION: &str = "examination";

const UNREAD: &str = "what the lane found about chips, seals and visas could not be read";
/// The reasons that are kept for a traveller. The worst come first.
const FAULTS_MAX: usize = 3;
const EXAMINATIONS_MAX: usize = 2_048;
/// The bytes of a marked id that stay random. The other four are a keyed digest of them.
const RANDOM_BYTES: usize = 12;
/// How far the log's clock may have been behind that of the examining node.
const CLOCK_SLACK_MS: u64 = 60 * 60 * 1_000;

/// What an encounter's id says about its scans.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mark {
    /// The scans added a doubt, a second identity or a visa.
    Noted = 1,
    /// A chip or a seal referred a traveller.
    Referred = 2,
}

/// What the scans added for one traveller.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct ScanFindings {
    number: Option<String>,
    person: Option<(String, Option<BirthDate>)>,
    also_shown: AlsoShown,
    pub flags: Vec<Flag>,
    /// Why a chip or seal is not valid.
    pub faults: Vec<String>,
}

impl ScanFindings {
    pub fn new(presented: &Presented, also_shown: AlsoShown, flags: Vec<Flag>) -> Self {
        let query = &presented.main.query;
        let number = query.document.as_deref().map(normalise_number);
        Self {
            number,
            person: query.name.as_deref().and_then(sorted_words).zip(Some(query.birth_date)),
            also_shown,
            flags,
            faults: Vec::new(),
        }
    }

    /// These findings with the reasons of the chip and the seals.
    pub fn with_faults(mut self, chip: Option<&message::ChipCheck>, seals: &[message::SealCheck]) -> Self {
        let differing = chip.filter(|it| !it.differing_fields.is_empty());
        let differing = differing.map(|it| format!("The chip differs in: {}", it.differing_fields.join(", ")));
        let reasons = chip.into_iter().flat_map(|it| &it.reasons).chain(seals.iter().flat_map(|it| &it.reasons));
        self.faults = differing.into_iter().chain(reasons.map(|it| it.text.clone())).take(FAULTS_MAX).collect();
        self
    }

    fn is_same_traveller(&self, other: &Self) -> bool {
        (self.number.is_some() && self.number == other.number) || (self.person.is_some() && self.person == other.person)
    }

    fn add(&mut self, other: &Self) {
        self.flags.extend(&other.flags);
        self.faults.extend_from_slice(&other.faults);
        if self.also_shown.is_empty() {
            self.also_shown = other.also_shown.clone();
        }
    }
}

/// The findings of this node's newest marked examinations, kept because an offline port cannot read their audit events.
/// Ids sort by time, so the first entry is the oldest.
#[derive(Default)]
pub struct RecentExaminations(Mutex<BTreeMap<RequestId, Vec<ScanFindings>>>);

impl RecentExaminations {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<RequestId, Vec<ScanFindings>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn take(&self, encounter: RequestId) -> Option<Vec<ScanFindings>> {
        self.lock().remove(&encounter)
    }

    pub(crate) fn remember(&self, encounter: RequestId, travellers: Vec<ScanFindings>) {
        let mut all = self.lock();
        all.insert(encounter, travellers);
        if all.len() > EXAMINATIONS_MAX {
            all.pop_first();
        }
    }
}

/// Matches the findings of an examination to the travellers of a decision. A traveller whose details were edited is
/// matched by position if the party has the same size; otherwise the findings may belong to any unmatched traveller.
fn assigned(examined: &[ScanFindings], mut now: Vec<ScanFindings>) -> Vec<ScanFindings> {
    let is_same_size = examined.len() == now.len();
    let mut newcomers = Vec::from_iter(0..now.len());
    newcomers.retain(|at| examined.iter().all(|earlier| !now[*at].is_same_traveller(earlier)));
    for (position, earlier) in examined.iter().enumerate() {
        let mut matches = Vec::from_iter((0..now.len()).filter(|at| now[*at].is_same_traveller(earlier)));
        if matches.is_empty() {
            matches.clone_from(&newcomers);
        }
        if is_same_size && matches.contains(&position) {
            matches = vec![position];
        }
        matches.into_iter().for_each(|at| now[at].add(earlier));
    }
    now
}

/// How long to wait for an examination's event. Reading it takes three round trips, which a distant port waits for only
/// if they leave half of the time for the rest of the request.
fn time_for_event(left: Duration, round_trip: Duration) -> Duration {
    let (usual, needed) = ((LANE_WAIT / 2).min(left / 4), round_trip.saturating_mul(7) / 2);
    if needed <= left / 2 { usual.max(needed) } else { usual }
}

impl ChipCheck {
    /// An id with a mark that only the cluster can read.
    pub(crate) fn marked(&self, mut id: RequestId, mark: Mark) -> RequestId {
        let text = [&b"examination "[..], &[mark as u8], &id.0[..RANDOM_BYTES]].concat();
        let token = self.records.keys().ring().position(&text);
        id.0[RANDOM_BYTES..].copy_from_slice(&token.0[RANDOM_BYTES..]);
        id
    }

    pub(crate) fn mark_of(&self, encounter: RequestId) -> Option<Mark> {
        [Mark::Referred, Mark::Noted].into_iter().find(|mark| self.marked(encounter, *mark) == encounter)
    }

    /// Adds the chip identities and visas that a party showed at the lane to its searches, and returns each traveller's
    /// findings. If the event cannot be read, nobody is clear.
    pub(crate) async fn recall(
        &self,
        admitted: &Admitted,
        encounter: RequestId,
        party: &mut Party,
    ) -> Vec<ScanFindings> {
        let Some(mark) = self.mark_of(encounter) else { return Vec::new() };
        let Some(examined) = self.examination(admitted, encounter).await else {
            party.travellers.iter_mut().for_each(|it| it.presented.checklist.fail(EXAMINATION, UNREAD));
            let flags = Vec::from_iter((mark == Mark::Referred).then_some(Flag::ScanReferred));
            return vec![ScanFindings { flags, ..ScanFindings::default() }; party.travellers.len()];
        };
        let now = party.travellers.iter().map(|it| ScanFindings::new(&it.presented, AlsoShown::default(), Vec::new()));
        let found = assigned(&examined, now.collect());
        party.also_screen(found.iter().map(|it| it.also_shown.clone()).collect(), admitted.at, &self.tables);
        found
    }

    /// Whether a chip or seal referred the traveller of an earlier crossing. If the examination cannot be read, that holds
    /// for everyone in a party that was referred.
    pub(super) async fn was_forged(&self, admitted: &Admitted, crossing: &Crossing) -> bool {
        if self.marked(crossing.encounter, Mark::Referred) != crossing.encounter {
            return false;
        }
        let Some(examined) = Box::pin(self.examination(admitted, crossing.encounter)).await else { return true };
        let of_crossing = ScanFindings {
            number: crossing.document.as_ref().map(|it| normalise_number(&it.number)),
            person: crossing.name.as_deref().and_then(sorted_words).zip(Some(crossing.birth_date)),
            ..ScanFindings::default()
        };
        // If the officer edited the traveller's details before the decision, the crossing matches no examined
        // traveller. Then the findings of the whole party count.
        let is_known = examined.iter().any(|it| it.is_same_traveller(&of_crossing));
        let candidates = examined.iter().filter(|it| !is_known || it.is_same_traveller(&of_crossing));
        candidates.flat_map(|it| &it.flags).any(|flag| flag.state() == State::Refer)
    }

    async fn examination(&self, admitted: &Admitted, encounter: RequestId) -> Option<Vec<ScanFindings>> {
        let remembered = self.examinations.lock().get(&encounter).cloned();
        if remembered.is_some() {
            return remembered;
        }
        let wait = time_for_event(admitted.left().unwrap_or_default(), self.groups.round_trip_to_core());
        let read = Box::pin(self.examination_in_any_log(admitted, encounter, wait));
        tokio::time::timeout(wait, read).await.ok().flatten()
    }

    async fn examination_in_any_log(
        &self,
        admitted: &Admitted,
        encounter: RequestId,
        wait: Duration,
    ) -> Option<Vec<ScanFindings>> {
        let mut reads = FuturesUnordered::new();
        for log in self.pending.lane_logs() {
            reads.push(self.examination_in(log, admitted.on_island, encounter, wait));
        }
        while let Some(read) = reads.next().await {
            match read {
                Ok(None) => {}
                Ok(found) => return found,
                Err(error) => tracing::debug!(code = error.code(), "cannot read an examination's event"),
            }
        }
        None
    }

    async fn examination_in(
        &self,
        log: &Group,
        on_island: bool,
        encounter: RequestId,
        wait: Duration,
    ) -> Result<Option<Vec<ScanFindings>>, ApiError> {
        if !on_island && is_in_reach(log) {
            // Ignore a failure to catch up: a lagging replica may still have the event.
            log.linearize(wait / 2).await.ok();
        }
        let since = Some(encounter.time().before(CLOCK_SLACK_MS));
        let (_, range) = query_log(log, on_island, LogPeriod { since, until: None, with_late: false }).await?;
        let token = self.records.keys().ring().asked(&Subject::Record(RecordId(encounter.0)));
        // Later events also have the token if a user searched for the id.
        let page = LogPage { ways: vec![FoundBy::Token(token)], range, order: Order::OldestFirst, limit: 16 };
        for (index, stored) in query_log(log, on_island, page).await?.rows {
            let (leaf, Some(payload)) = self.reader.decrypt_event(index, &stored)? else { continue };
            let header = &leaf.header;
            if (header.id, header.kind(), header.verdict())
                == (encounter.0, Some(EventKind::Inspect), Some(Verdict::Answered))
            {
                let party = Party::of_event(&AuditedAnswer { header, payload: &payload }, &self.tables);
                return Ok(party.map(|party| noted_in(party, &payload)));
            }
        }
        Ok(None)
    }
}

fn noted_in(Party { travellers, also_shown, .. }: Party, payload: &EventPayload) -> Vec<ScanFindings> {
    let (flags, mut noted) = (Flags::from_terms(&payload.terms), Vec::new());
    let (_, rows) = Evidence::split(payload.inspected.as_deref().unwrap_or_default());
    let mut evidence = BTreeMap::from_iter(rows.iter().filter_map(Evidence::of_row));
    for ((position, input), also_shown) in (1_u16..).zip(&travellers).zip(also_shown) {
        let scan_flags = flags.raised.iter().filter(|(flagged, flag)| *flagged == position && flag.is_from_scan());
        let Evidence { chip, seals, .. } = evidence.remove(&usize::from(position - 1)).unwrap_or_default();
        let found = ScanFindings::new(&input.presented, also_shown, scan_flags.map(|(_, flag)| *flag).collect());
        noted.push(found.with_faults(chip.as_ref(), &seals));
    }
    noted
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(number: &str, flags: &[Flag]) -> ScanFindings {
        ScanFindings { number: Some(number.into()), flags: flags.to_vec(), ..ScanFindings::default() }
    }

    #[test]
    fn a_distant_port_waits_for_an_event_if_three_round_trips_fit() {
        let ms = Duration::from_millis;
        let waits = [0, 100, 400, 600].map(|round_trip| time_for_event(ms(3_000), ms(round_trip)));
        assert_eq!(waits, [500, 500, 1_400, 500].map(ms));
    }

    #[test]
    fn a_finding_follows_its_traveller_and_reaches_no_companion() {
        let examined = [with("A1", &[]), with("B2", &[Flag::ChipInvalid])];
        let flagged = |numbers: &[&str]| {
            let now = assigned(&examined, numbers.iter().map(|number| with(number, &[])).collect());
            Vec::from_iter(now.iter().map(|it| !it.flags.is_empty()))
        };
        assert_eq!(flagged(&["B2", "A1"]), [true, false]);
        assert_eq!((flagged(&["A1"]), flagged(&["B2"])), (vec![false], vec![true]));
        assert_eq!(flagged(&["A1", "C3"]), [false, true], "the number was corrected");
        assert_eq!((flagged(&["C3", "A1"]), flagged(&["C3"])), (vec![true, false], vec![true]));
        assert_eq!(flagged(&["C3", "D4"]), [false, true]);
    }
}
