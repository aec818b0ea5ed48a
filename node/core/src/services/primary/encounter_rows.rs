//! Finds the crossings of many encounters at once, so that a list of lane checks needs no read for each row.

use futures_util::future::try_join_all;
use model::base::ids::RequestId;
use model::base::limits::TRAVELLERS_MAX;
use model::records::crossing::Way;
use model::records::record::StoredRecord;
use model::storage::view::Timed;

use crate::records::CROSSINGS;
use crate::runtime::error::ApiError;
use crate::services::primary::queries::QueryHistory;

/// The crossings of the largest party, at the lane and in secondary. An encounter has more only if a client reuses its
/// id.
const CROSSINGS_MAX: usize = 2 * TRAVELLERS_MAX;
/// The encounters in one query. It is a light query, so it must stay short.
const ENCOUNTERS_MAX: usize = 100;

impl QueryHistory {
    /// The newest crossings of an encounter, whoever may see them.
    pub(super) async fn stored_crossings(&self, encounter: RequestId) -> Result<Vec<StoredRecord>, ApiError> {
        let rows = self.encounter_rows(&[encounter]).await?;
        self.crossings_at(&rows).await
    }

    /// All crossings of these encounters, whoever may see them, in two round trips. None if there are too many: each
    /// encounter must then be read by itself.
    pub(super) async fn stored_crossings_of_all(
        &self,
        encounters: &[RequestId],
    ) -> Result<Option<Vec<StoredRecord>>, ApiError> {
        let reads = Vec::from_iter(encounters.chunks(ENCOUNTERS_MAX).map(|part| self.encounter_rows(part)));
        let lists = try_join_all(reads).await?;
        if encounters.chunks(ENCOUNTERS_MAX).zip(&lists).any(|(part, rows)| rows.len() >= part.len() * CROSSINGS_MAX) {
            return Ok(None);
        }
        let rows = lists.concat();
        self.crossings_at(&rows).await.map(Some)
    }

    async fn encounter_rows(&self, encounters: &[RequestId]) -> Result<Vec<Timed>, ApiError> {
        let tokens =
            Vec::from_iter(encounters.iter().map(|id| self.records.keys().ring().crossing(&Way::Encounter(*id))));
        self.crossings.store.timeline(&tokens, None, encounters.len() * CROSSINGS_MAX).await
    }

    async fn crossings_at(&self, rows: &[Timed]) -> Result<Vec<StoredRecord>, ApiError> {
        let wanted = Vec::from_iter(rows.iter().map(|row| (CROSSINGS, row.id, None)));
        Ok(self.crossings.store.get_many(&wanted).await?.into_iter().flatten().collect())
    }
}
