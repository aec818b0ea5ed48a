//! Drops a lane check from the query history when the retention terms of its crossings end. Its audit payload is kept
//! longer, but only for auditors.

use std::collections::BTreeSet;

use model::audit::event::{EventHeader, EventPayload, TRAVELLER};
use model::base::ids::{AgencyId, GroupId, RequestId};
use model::base::limits::TRAVELLERS_MAX;
use model::base::time::UnixMillis;
use model::records::case::Day;
use model::records::case::secondary::LANE as SECONDARY;
use model::records::crossing::{Crossing, Way};
use model::records::retention::{Basis, CrossingTerms};

use crate::records::CROSSINGS;
use crate::runtime::error::ApiError;
use crate::services::primary::queries::QueryHistory;

impl QueryHistory {
    /// The retention terms of crossings that are in force now.
    pub fn crossing_terms(&self) -> Result<CrossingTerms, ApiError> {
        let today = Day::of(self.records.keys().now());
        Ok(self.shards.groups.get(GroupId::Directory)?.read(|state| state.0.crossing_terms(today))?)
    }

    /// Whether a lane check has left the history. Once it is older than the shortest retention term, it stays only
    /// while each of its travellers has a crossing whose term has not ended.
    pub async fn has_ended(
        &self,
        terms: &CrossingTerms,
        header: &EventHeader,
        payload: &EventPayload,
    ) -> Result<bool, ApiError> {
        if !terms.may_have_ended(Day::of(UnixMillis(header.at_ms)), &AgencyId::new(&header.agency)?) {
            return Ok(false);
        }
        let (store, mut retained_travellers) = (&self.crossings.store, BTreeSet::new());
        let tokens = [self.records.keys().ring().crossing(&Way::Encounter(RequestId(header.id)))];
        let rows = store.timeline(&tokens, None, 2 * TRAVELLERS_MAX).await?;
        let wanted = Vec::from_iter(rows.iter().map(|row| (CROSSINGS, row.id, None)));
        for record in store.get_many(&wanted).await?.into_iter().flatten() {
            let crossing: Crossing = self.records.decrypt_as(&record)?;
            if crossing.lane == SECONDARY {
                continue;
            }
            if terms.has_ended(Basis::of_crossing(&crossing, record.header.created.at), &record.header.owner) {
                return Ok(true);
            }
            retained_travellers.insert((crossing.name, crossing.birth_date, crossing.document.map(|it| it.number)));
        }
        Ok(retained_travellers.len() < payload.terms.iter().filter(|term| term.field == TRAVELLER).count().max(1))
    }
}
