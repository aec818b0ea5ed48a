//! Calls about subscriptions: stored rows of people that are screened again as the lookouts change.

use model::screening::subscription::{PART_BYTES_MAX, PART_QUERIES_MAX, PARTS_MAX};
use prost::Message;
use proto::v1;
use serde_json::Value;

use crate::lookouts::ensure_request_id;
use crate::macros::calls;
use crate::{Client, ClientError};

calls! { subscriptions:
    reads {
        /// The caller's subscriptions.
        list_subscriptions = LIST(ListSubscriptionsRequest) -> ListSubscriptionsResponse;
        /// A page of a subscription's hits.
        subscription_hits = HITS(SubscriptionHitsRequest) -> SubscriptionHitsResponse;
    }
    writes {
        /// Creates an empty subscription, whose rows are then uploaded with [`Self::add_subscription_rows`].
        create_subscription = CREATE(CreateSubscriptionRequest);
        /// Adds the next rows.
        add_subscription_rows = ADD_ROWS(AddSubscriptionRowsRequest);
        /// Moves a subscription's last day.
        extend_subscription = EXTEND(ExtendSubscriptionRequest);
        /// Deletes a subscription.
        cancel_subscription = CANCEL(CancelSubscriptionRequest);
        /// Marks hits as read.
        acknowledge_subscription = ACKNOWLEDGE(AcknowledgeSubscriptionRequest);
    }
}

impl Client {
    /// Creates a subscription with all its rows, and returns its id and the warnings about them. With the same request
    /// id, it continues an upload that was interrupted.
    pub async fn subscribe(
        &self,
        mut request: v1::CreateSubscriptionRequest,
        mut rows: Vec<v1::SubscriptionRow>,
    ) -> Result<v1::ChangeResponse, ClientError> {
        request.rows = u32::try_from(rows.len()).unwrap_or(u32::MAX);
        let shortened = Vec::from_iter(rows.iter_mut().filter_map(fit_into_a_part));
        let (first, parts) = (ensure_request_id(self, &mut request.request_id)?, parts_of(rows));
        if parts.len() > PARTS_MAX {
            return Err(ClientError::invalid("rows", "need more queries than one subscription takes; split the file"));
        }
        let mut created = self.create_subscription(request).await?;
        created.warnings.extend(shortened);
        for (number, rows) in (1_u128..).zip(parts) {
            let request_id = format!("{:032x}", u128::from_be_bytes(first.0) ^ number);
            let part = v1::AddSubscriptionRowsRequest { request_id, subscription: created.id.clone(), rows };
            created.warnings.extend(self.add_subscription_rows(part).await?.warnings);
        }
        Ok(created)
    }
}

/// Keeps the first queries of a row that has too many, and marks it as incomplete.
fn fit_into_a_part(row: &mut v1::SubscriptionRow) -> Option<v1::Warning> {
    if row.queries.len() <= PART_QUERIES_MAX {
        return None;
    }
    row.queries.truncate(PART_QUERIES_MAX);
    row.incomplete = true;
    let text = format!("only its first {PART_QUERIES_MAX} queries are kept; ignore the columns that identify nobody");
    Some(v1::Warning { field: format!("row {}", row.row), text })
}

fn parts_of(rows: Vec<v1::SubscriptionRow>) -> Vec<Vec<v1::SubscriptionRow>> {
    let (mut parts, mut queries, mut bytes) = (Vec::<Vec<_>>::new(), 0, 0);
    for row in rows {
        let size = (row.queries.len().max(1), row.encoded_len());
        (queries, bytes) = (queries + size.0, bytes + size.1);
        match parts.last_mut() {
            Some(part) if queries <= PART_QUERIES_MAX && bytes <= PART_BYTES_MAX => part.push(row),
            _ => {
                (queries, bytes) = size;
                parts.push(vec![row]);
            }
        }
    }
    parts
}

/// The matches in a screening's JSON answer. An overridden match is left out, so that the subscription reports it as
/// new when the override ends.
pub fn known_matches(answer: &Value) -> Vec<v1::KnownMatch> {
    let text = |of: &Value, field: &str| of[field].as_str().unwrap_or_default().to_owned();
    let mut known = Vec::new();
    for (band, possible) in [("hits", false), ("possible", true)] {
        for hit in answer[band].as_array().into_iter().flatten().filter(|hit| hit["overridden"].is_null()) {
            let [record, action, document_state] = ["id", "action", "document_state"].map(|field| text(hit, field));
            known.push(v1::KnownMatch { record, possible, action, document_state });
        }
    }
    let document_state = text(answer, "document_state");
    known.extend((!document_state.is_empty()).then(|| v1::KnownMatch { document_state, ..Default::default() }));
    known
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_split_by_their_queries() {
        let row = |queries| v1::SubscriptionRow { queries: vec![Default::default(); queries], ..Default::default() };
        let parts = parts_of([16, 16, 16, 15, 0, 1, 16].map(row).into());
        assert_eq!(Vec::from_iter(parts.iter().map(Vec::len)), [5, 2]);
    }

    #[test]
    fn a_row_with_too_many_queries_is_kept_as_incomplete() {
        for (queries, is_truncated) in [(PART_QUERIES_MAX, false), (PART_QUERIES_MAX + 1, true)] {
            let mut row = v1::SubscriptionRow { queries: vec![Default::default(); queries], ..Default::default() };
            assert_eq!(fit_into_a_part(&mut row).is_some(), is_truncated);
            assert_eq!((row.queries.len(), row.incomplete), (PART_QUERIES_MAX, is_truncated));
        }
    }

    #[test]
    fn an_overridden_match_is_not_known() {
        let answer = serde_json::json!({
            "hits": [{"id": "a"}, {"id": "b", "overridden": {}}], "possible": [{"id": "c"}], "document_state": "lost",
        });
        let known = known_matches(&answer);
        let known =
            Vec::from_iter(known.iter().map(|it| (it.record.as_str(), it.possible, it.document_state.as_str())));
        assert_eq!(known, [("a", false, ""), ("c", true, ""), ("", false, "lost")]);
    }
}
