//! Records what a port's supervisors did about its late hits.

use std::collections::BTreeMap;

use futures_util::future::try_join;
use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use node_core::audit::{Released, Unreleased};
use node_core::gate::Admitted;
use node_core::records::entries::{Batch, Expect};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::offline::late_hits::{Basis, TRACKED_MS, index_keys, marks, tracked};
use node_core::services::requests::{Call, request_id};
use node_core::services::writing::codes;
use proto::v1 as message;
use serde::{Deserialize, Serialize};

use crate::offline::IslandService;

model::coded! {
    /// Outcomes are fixed codes, because free text about a traveller would remain after their records are purged.
    pub enum Outcome {
        1 "located" => Located,
        2 "passed-on" => PassedOn,
        3 "not-a-match" => NotAMatch,
        4 "no-action" => NoAction,
        /// The outcome that clears a mark.
        5 "open" => Open,
    }
}

/// Longer than a late hit is tracked, so that a handled one never opens again by itself.
const MARK_KEPT_MS: u64 = 4 * TRACKED_MS;

#[derive(Default, Serialize, Deserialize)]
struct Mark {
    outcome: String,
    by: String,
    at: String,
}

rpcs! { late_hit_reviews_server::LateHitReviews for IslandService, |service, admitted, call, it| {
    list as LIST: Call::new("late_hit_list", EventKind::LateHitList, Function::IslandAuthorise),
        audit ["page_token" = it.page_token.clone()]
        => service.list_reviews(admitted, it).await;
    mark as MARK: Call::new("late_hit_mark", EventKind::NoticeRead, Function::IslandAuthorise),
        audit ["late_hit" = it.id.clone(), "outcome" = it.outcome.clone()]
        => service.mark_late_hit(admitted, it).await;
} }

impl IslandService {
    async fn list_reviews(
        &self,
        admitted: &Admitted,
        request: message::LateHitsRequest,
    ) -> Result<Released<message::LateHitReviewsResponse>, ApiError> {
        let events = self.late_events(admitted, &request).await?;
        let (collection, ids) = (marks(&admitted.caller.port), events.ids());
        let (page, entries) =
            try_join(self.late_hits_page(admitted, events), self.entries.get_many(collection, &ids)).await?;
        let (entries, mut reviews) = (BTreeMap::from_iter(ids.into_iter().zip(entries)), Vec::new());
        for found in page.found {
            let entry = entries.get(&found.id).and_then(Option::as_ref);
            let mark: Mark = entry.map(|entry| entry.json()).transpose()?.unwrap_or_default();
            reviews.push(message::LateHitReview {
                id: found.id,
                answer: Some(found.answer),
                tracked: admitted.at.since(found.at) < TRACKED_MS,
                outcome: mark.outcome,
                handled_by: mark.by,
                handled_at: mark.at,
            });
        }
        let body = message::LateHitReviewsResponse { reviews, next_page_token: page.next_page_token, audit: None };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(LIST.kind), page.payload)).await
    }

    async fn mark_late_hit(
        &self,
        admitted: &Admitted,
        request: message::MarkLateHitRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (id_of_request, port) = (request_id(&request.request_id)?, &admitted.caller.port);
        let (id, outcome) = (request.id, request.outcome);
        let chosen = Outcome::from_exact_code(&outcome)
            .ok_or_else(|| codes("outcome", Outcome::ALL.iter().map(|it| it.code())))?;
        let logs = self.shards.current_logs(admitted).await?;
        let index_keys = index_keys(&self.records, port, &Basis::open_to(&admitted.visibility));
        if !tracked(&logs, &index_keys, admitted.at).await?.contains(&id) {
            return Err(Invalid::new("id", "is not a late hit of your port from the last 90 days".into()).into());
        }
        let (request_bytes, mut batch) = (format!("{id} {outcome}"), Batch::default());
        if chosen == Outcome::Open {
            batch.delete(marks(port), &id, Expect::Any);
        } else {
            let mark = Mark { outcome, by: admitted.caller.user.to_string(), at: admitted.at.rfc3339_seconds() };
            batch.put_json(marks(port), &id, Expect::Any, &mark, Some(admitted.at.after(MARK_KEPT_MS)))?;
        }
        let changed = self
            .writer
            .write_entries_audited(admitted, MARK.kind, id_of_request, request_bytes.as_bytes(), batch)
            .await?;
        Ok(Released::by_outbox(&changed, Vec::new()))
    }
}
