//! The earlier crossings of a whole party, from one read of their history rows.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use model::crossing::Wanted;
use model::ids::Token;
use model::limits::CROSSINGS_AT_THE_LANE_MAX;
use model::storage::Recent;
use search::presented::Presented;

use super::crossings::Seen;
use super::lane::Party;
use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::Api;

/// A traveller is known by the document shown, or else by name and date of birth.
fn wanted(presented: &Presented) -> Wanted {
    let query = &presented.main.query;
    match presented.documents.first() {
        Some(shown) => {
            let issuer = shown.country.as_deref().and_then(model::country::code_of).unwrap_or_default();
            Wanted { document: Some(format!("{}:{issuer}", shown.number)), ..Wanted::default() }
        }
        None => {
            Wanted { person: query.name.clone().zip(query.birth_date), plate: query.plate.clone(), ..Wanted::default() }
        }
    }
}

impl Api {
    /// The newest visible crossings of each traveller, and then of the vehicle. None marks a history that could not be read.
    pub(super) async fn party_history(&self, admitted: &Admitted, party: &Party) -> Vec<Option<Vec<Seen>>> {
        let failed = |error: &ApiError| tracing::debug!(code = error.code(), "cannot read a crossing history");
        let ring = self.0.records.keys().ring();
        let all: Vec<Wanted> = party.all().map(|asks| wanted(&asks.presented)).collect();
        let tokens: Vec<Vec<Token>> = all
            .iter()
            .map(|it| BTreeSet::from_iter(it.ways()).iter().map(|way| ring.crossing(way)).collect())
            .collect();
        let mut rows = self.0.store.recent_crossings(&tokens).await.inspect_err(failed).unwrap_or_default().into_iter();
        let (with_enhanced, mut histories) = (LazyLock::new(|| self.sees_enhanced_documents(admitted)), Vec::new());
        for wanted in &all {
            histories.push(match rows.next() {
                Some(recent) => {
                    let with_enhanced = !recent.crossings.is_empty() && *with_enhanced;
                    self.visible_history(admitted, wanted, recent, with_enhanced).await.inspect_err(failed).ok()
                }
                None => None,
            });
        }
        histories
    }

    /// Filters before the limit: if hidden or unrelated crossings fill the rows, it continues in the timeline.
    async fn visible_history(
        &self,
        admitted: &Admitted,
        wanted: &Wanted,
        Recent { crossings, continues_after }: Recent,
        with_enhanced: bool,
    ) -> Result<Vec<Seen>, ApiError> {
        let mut found = Vec::new();
        for record in crossings {
            let seen = self.open_crossing(admitted, Some(record), with_enhanced).await?;
            found.extend(seen.filter(|seen| wanted.is(&seen.crossing)));
            if found.len() == CROSSINGS_AT_THE_LANE_MAX {
                return Ok(found);
            }
        }
        if continues_after.is_some() {
            let missing = CROSSINGS_AT_THE_LANE_MAX - found.len();
            found.extend(Box::pin(self.crossings_after(admitted, wanted, (None, continues_after), missing)).await?.0);
        }
        Ok(found)
    }
}
