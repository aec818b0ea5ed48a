//! Describes matches: what the list says, and whether the caller's agency has cleared them.

use std::collections::BTreeMap;
use std::time::Duration;

use access::Object;
use futures_util::future::try_join_all;
use model::access::admit::Visible;
use model::access::function::Function;
use model::base::text::bounded;
use model::records::record::StoredRecord;
use model::screening::cleared::{Cleared, ListedField, MATCHES_MAX, listed_fields};
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::services::reading::require_visible;
use node_core::services::writing::handlers::Reply;
use proto::v1 as message;

use super::{ClearedMatchService, Match, REVIEW, collection, person};

/// How long a review waits for the group that stores the cleared matches. After that it answers without them.
const WAIT_MAX: Duration = Duration::from_secs(1);
const READS_AT_ONCE: usize = 8;

impl ClearedMatchService {
    pub(super) async fn review_matches(
        &self,
        admitted: &Admitted,
        request: message::ReviewMatchesRequest,
    ) -> Reply<message::ReviewMatchesResponse> {
        bounded("matches", request.matches.len(), MATCHES_MAX)?;
        let mut matches = Vec::new();
        for (at, requested) in request.matches.into_iter().enumerate() {
            matches
                .push(self.read_match(admitted, requested).map_err(|error| error.within(&format!("matches[{at}]")))?);
        }
        // Read the decisions for hidden lookouts too, so that timing does not distinguish them from missing ones.
        let (cleared, partial) = match self.stored(admitted, &matches).await {
            Ok(cleared) => (cleared, false),
            Err(ApiError::Group(_)) => (BTreeMap::new(), true),
            Err(error) => return Err(error),
        };
        let generation = self.generation()?;
        let reader = self.gate.with_function(admitted, Function::RecordView);
        let (mut reviews, mut shown) = (Vec::new(), BTreeMap::new());
        for found in &matches {
            let mut review = message::MatchReview::default();
            if let Some(record) = self.current_lookout(admitted, found)? {
                let lookout = self.records.decrypt_lookout(record.get())?;
                if reader.as_ref().is_some_and(|reader| self.may_open(reader, record.get())) {
                    review.listed = listed_fields(&lookout).into_iter().map(field_message).collect();
                }
                let decision =
                    cleared.get(&found.key).filter(|it| it.is_current(&self.listed_digest(&lookout), generation));
                review.cleared = decision.map(|it| message::ClearedMatch {
                    cleared_by: it.by.clone(),
                    cleared_at: it.at.rfc3339_seconds(),
                    note: it.note.clone(),
                    also_by: it.also_by.clone().unwrap_or_default(),
                    applies: it.applies(person(admitted), found.row.is_close_to(&lookout)),
                });
                if review.cleared.is_some() || !review.listed.is_empty() {
                    shown.insert(found.lookout, record);
                }
            }
            reviews.push(review);
        }
        let shown = Vec::from_iter(shown.into_values());
        let body = message::ReviewMatchesResponse { matches: reviews, partial, audit: None };
        self.reader.release_showing(admitted, REVIEW, &shown, body).await
    }

    /// The agency's decisions on these matches by key, including every acknowledged withdrawal.
    async fn stored(&self, admitted: &Admitted, matches: &[Match]) -> Result<BTreeMap<String, Cleared>, ApiError> {
        let (decisions, mut cleared) = (collection(admitted), BTreeMap::new());
        let parked = admitted.park();
        self.entries.catch_up(decisions, WAIT_MAX.min(admitted.left()? / 2)).await?;
        drop(parked);
        if self.entries.usage(decisions).await?.entries == 0 {
            return Ok(cleared);
        }
        for chunk in matches.chunks(READS_AT_ONCE) {
            let mut reads = Vec::new();
            for found in chunk {
                reads.push(self.entries.get(decisions, &found.key));
            }
            let entries = try_join_all(reads).await?;
            for entry in entries.into_iter().flatten() {
                cleared.insert(entry.key.clone(), entry.json::<Cleared>()?);
            }
        }
        Ok(cleared)
    }

    /// The newest version that this node has, if the caller sees it and it is not older than the hit's.
    fn current_lookout(&self, admitted: &Admitted, found: &Match) -> Result<Option<Visible<StoredRecord>>, ApiError> {
        let newest = match self.store.watched(found.lookout, None) {
            // Its slot has moved since the search.
            Err(ApiError::Group(_)) => None,
            newest => newest?.filter(|record| record.header.version >= found.version),
        };
        Ok(require_visible(&admitted.visibility, newest).ok())
    }

    /// Whether `record-view` would show the record.
    fn may_open(&self, reader: &Admitted, record: &StoredRecord) -> bool {
        require_visible(&reader.visibility, Some(record.clone())).is_ok()
            && self.gate.would_open(reader, Object::of(&record.header))
    }
}

fn field_message(ListedField { field, values }: ListedField) -> message::ListedField {
    message::ListedField { field: field.into(), values }
}
