//! Charges the records that an answer shows to the caller's quota (T02). They are taken from the answer's audit event,
//! so new kinds of answers are covered automatically.

use std::collections::{BTreeMap, BTreeSet};

use model::access::admit::Hidden;
use model::access::budget::{Mark, Way};
use model::audit::event::{EventDraft, EventKind, EventPayload};
use model::base::ids::RecordId;
use model::records::record::{AccessLevel, StoredRecord};
use model::screening::screen::Hit;
use search::sentence;

use crate::gate::{Admitted, Charged};
use crate::runtime::error::ApiError;
use crate::services::requests::Requests;

/// The records that a request has already read. None stands for a record of a pending decision, which is not stored
/// yet.
pub type Fetched = BTreeMap<RecordId, Option<StoredRecord>>;

impl Requests {
    /// A record that an answer shows. Another node is asked only if neither the request nor the watch set has it.
    pub(super) async fn record_of_answer(
        &self,
        id: RecordId,
        version: u64,
        fetched: &Fetched,
    ) -> Result<Option<StoredRecord>, ApiError> {
        if let Some(record) = fetched.get(&id) {
            return Ok(record.clone());
        }
        if let Some(record) = self.store.watched(id, (version > 0).then_some(version))? {
            return Ok(Some(record));
        }
        self.store.any(id, version).await
    }

    /// Refuses an answer that shows a record of level 4 in a browser, unless the user has just authenticated.
    pub(super) async fn step_up_for_level_four(
        &self,
        admitted: &Admitted,
        payload: &EventPayload,
        fetched: &Fetched,
    ) -> Result<(), ApiError> {
        if !admitted.needs_step_up_for_level_four() {
            return Ok(());
        }
        let shown: Vec<_> = payload.records().collect();
        for (id, _) in shown {
            let restricted =
                self.record_of_answer(id, 0, fetched).await?.filter(|record| record.header.level == AccessLevel::Four);
            if restricted.is_some_and(|record| admitted.visibility.admit(Hidden::new(record)).is_ok()) {
                return Err(ApiError::StepUpNeeded);
            }
        }
        Ok(())
    }

    /// Charges an answer. A lane's hits are charged earlier, when they are built.
    pub(super) async fn charge(&self, admitted: &Admitted, payload: &EventPayload) -> Result<(), ApiError> {
        let Some(charged) = Charged::of(admitted).filter(|charged| charged.way != Way::Lane) else { return Ok(()) };
        // Each primary query that is shown is charged like a record.
        let queries = payload.beside.iter().flat_map(|beside| &beside.queries).map(|query| RecordId(query.0));
        let marks = self.marks(payload.records().map(|(id, _)| id).chain(queries));
        if marks.is_empty() {
            return Ok(());
        }
        self.spending.charge(&charged, &marks, || self.spent_event(admitted, charged.way), admitted).await
    }

    /// The hits as a lane officer may see them. Records over the quota are reduced to the minimal form, which needs no
    /// grant. Possible matches are reduced before hits are.
    pub(crate) fn charge_hits(&self, admitted: &Admitted, hits: Vec<Hit>) -> Result<Vec<Hit>, ApiError> {
        let charged = Charged::of(admitted).filter(|charged| charged.way == Way::Lane);
        let mut in_full = Vec::from_iter(hits.iter().filter(|hit| !hit.minimal && charged.is_some()));
        let Some(charged) = charged.filter(|_| !in_full.is_empty()) else { return Ok(hits) };
        in_full.sort_by_key(|hit| hit.is_possible());
        let ring = self.records.keys().ring();
        let in_full = Vec::from_iter(in_full.into_iter().map(|hit| ring.shown(hit.id)));
        let event = || self.spent_event(admitted, charged.way);
        let over_quota = self.spending.over_quota_at_lane(&charged, &in_full, event, admitted.at)?;
        if over_quota.is_empty() {
            return Ok(hits);
        }
        let is_over_quota = |hit: &Hit| !hit.minimal && over_quota.contains(&ring.shown(hit.id));
        let seen = |hit: Hit| match is_over_quota(&hit) {
            true => {
                let hit = hit.on_primary();
                Hit { sentence: sentence(&hit.evidence), ..hit }
            }
            false => hit,
        };
        Ok(hits.into_iter().map(seen).collect())
    }

    fn marks(&self, records: impl Iterator<Item = RecordId>) -> BTreeSet<Mark> {
        let ring = self.records.keys().ring();
        records.map(|record| ring.shown(record)).collect()
    }

    /// The event to record if this answer exhausts the quota.
    fn spent_event(&self, admitted: &Admitted, way: Way) -> Result<EventDraft, ApiError> {
        let mut header = admitted.event(EventKind::BudgetSpent);
        header.id = self.gate.request_id().0;
        let text = format!("shown as many distinct records at the {way} as may be within a day");
        let payload = EventPayload { text: Some(text), ..EventPayload::default() };
        Ok(self.pipeline.draft(header, &payload)?)
    }
}
