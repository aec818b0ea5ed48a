//! Finds past inspections and their crossings. Each has everything that was presented at the lane, so that it can be
//! screened again.

use std::collections::BTreeSet;

use model::audit::event::{EventHeader, EventKind, EventPayload, Verdict};
use model::audit::found_by::FoundBy;
use model::audit::subject::{Subject, subjects};
use model::base::ids::{RecordId, RequestId};
use model::base::limits::TRAVELLERS_MAX;
use model::base::time::UnixMillis;
use model::records::crossing::Wanted;
use model::screening::primary::Ground;
use proto::v1 as message;

use crate::gate::Admitted;
use crate::records::CROSSINGS;
use crate::runtime::error::ApiError;
use crate::services::crossings::VisibleCrossing;
use crate::services::primary::queries::{QueryHistory, record_of};
use crate::services::search::screen_answer::grounds_of;
use crate::services::shards::log_reads::Order;
use crate::services::shards::logs::MergedLeaf;

/// Crossings per read.
const CHUNK: usize = 100;

/// An inspection as the caller may see it.
pub struct PastInspection {
    pub encounter: RequestId,
    pub at: UnixMillis,
    pub port: String,
    pub request: message::InspectRequest,
    pub grounds: Vec<Ground>,
}

impl PastInspection {
    fn of(header: &EventHeader, payload: &EventPayload) -> Self {
        let message::QueryRecord { port, lane, travellers, plate, .. } = record_of(header, payload);
        let term = |field: &str| payload.terms.iter().find(|term| term.field == field).map(|term| term.value.clone());
        let (rfid, conveyance) = (term("rfid").unwrap_or_default(), term("conveyance").unwrap_or_default());
        Self {
            encounter: RequestId(header.id),
            at: UnixMillis(header.at_ms),
            port,
            request: message::InspectRequest { lane, travellers, plate, rfid, conveyance, ..Default::default() },
            grounds: grounds_of(&payload.terms),
        }
    }
}

/// Inspections, newest first.
#[derive(Default)]
pub struct PastInspections {
    pub all: Vec<PastInspection>,
    /// Whether there are older ones.
    pub is_cut: bool,
    /// Whether an audit group did not answer.
    pub is_behind: bool,
}

impl QueryHistory {
    /// The newest inspections since a time that concern any of these names, numbers, dates or records.
    pub async fn inspections_about(
        &self,
        admitted: &Admitted,
        about: &BTreeSet<Subject>,
        from: UnixMillis,
        limit: usize,
    ) -> Result<PastInspections, ApiError> {
        // Without keys, the scan would read every event.
        if about.is_empty() {
            return Ok(PastInspections::default());
        }
        let logs = self.shards.current_logs(admitted).await?;
        let ranges = logs.within(Some(from), None).await?;
        let ways = Vec::from_iter(about.iter().map(|it| FoundBy::Token(self.records.keys().ring().asked(it))));
        let mut reading = logs.read(&ways, ranges, Order::NewestFirst);
        let mut found = PastInspections { is_behind: !logs.behind.is_empty(), ..PastInspections::default() };
        let (mut redaction, mut encounters) = (self.redactor.redaction(admitted), BTreeSet::new());
        let terms = self.crossing_terms()?;
        while let Some(MergedLeaf { index, stored, .. }) = reading.next().await? {
            admitted.left()?;
            let leaf = stored.open(index).map_err(|error| ApiError::Internal(error.to_string()))?;
            let (in_time, header) = (leaf.is_within(Some(from), None), leaf.header);
            if !in_time || (header.kind(), header.verdict()) != (Some(EventKind::Inspect), Some(Verdict::Answered)) {
                continue;
            }
            let (_, Some(mut payload)) = self.reader.decrypt_event(index, &stored)? else { continue };
            redaction.redact(&header, &mut payload).await?;
            // A value that is hidden from the caller finds nothing, and does not count towards the limit (R19).
            if subjects(&payload, UnixMillis(header.at_ms)).is_disjoint(about) || !encounters.insert(header.id) {
                continue;
            }
            if self.has_ended(&terms, &header, &payload).await? {
                continue;
            }
            if found.all.len() == limit {
                found.is_cut = true;
                break;
            }
            found.all.push(PastInspection::of(&header, &payload));
        }
        Ok(found)
    }

    /// Those of these crossings that the caller may see.
    pub async fn crossings_by_id(
        &self,
        admitted: &Admitted,
        ids: &[RecordId],
    ) -> Result<Vec<VisibleCrossing>, ApiError> {
        let (with_enhanced, mut all) = (self.crossings.sees_enhanced_documents(admitted), Vec::new());
        for chunk in ids.chunks(CHUNK) {
            admitted.left()?;
            let wanted = Vec::from_iter(chunk.iter().map(|id| (CROSSINGS, *id, None)));
            for record in self.crossings.store.get_many(&wanted).await? {
                all.extend(self.crossings.open_crossing(admitted, record, with_enhanced).await?);
            }
        }
        Ok(all)
    }

    /// The visible crossings of an encounter, at the lane and in secondary, newest first.
    pub async fn crossings_of_encounter(
        &self,
        admitted: &Admitted,
        encounter: RequestId,
    ) -> Result<Vec<VisibleCrossing>, ApiError> {
        let wanted = Wanted { encounter: Some(encounter), ..Wanted::default() };
        self.crossings.newest_crossings(admitted, &wanted, 2 * TRAVELLERS_MAX).await
    }
}
