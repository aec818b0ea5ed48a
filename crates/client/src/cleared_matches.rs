//! Calls about the review of batch results.

use model::screening::cleared::MATCHES_MAX;
use proto::v1;
use serde_json::{Map, Value, json};

use crate::Client;
use crate::macros::calls;

calls! { cleared_matches:
    reads {
        /// The list entries behind matches, and which of the matches the caller's agency has cleared as false.
        review_matches = REVIEW(ReviewMatchesRequest) -> ReviewMatchesResponse;
    }
    writes {
        /// Remembers a false match of a batch row for the caller's agency.
        clear_match = CLEAR(ClearMatchRequest);
        /// Forgets a false match.
        withdraw_cleared_match = WITHDRAW(WithdrawClearedMatchRequest);
    }
}

impl Client {
    /// Takes the matches of each row, and returns the `review` field of each row's answer: a JSON object keyed by
    /// lookout id. It never fails, since the hits are valid without it; a match whose earlier decision is unknown is
    /// marked `unread`.
    #[doc(hidden)]
    pub async fn review_rows(&self, rows: Vec<Vec<v1::RowMatch>>) -> Vec<Map<String, Value>> {
        let mut reviews = vec![Map::new(); rows.len()];
        let (mut row_indices, mut matches) = (Vec::<usize>::new(), Vec::<v1::RowMatch>::new());
        for (row_index, row) in rows.into_iter().enumerate() {
            row_indices.resize(row_indices.len() + row.len(), row_index);
            matches.extend(row);
        }
        let mut has_failed = false;
        for start in (0..matches.len()).step_by(MATCHES_MAX) {
            let page = &matches[start..matches.len().min(start + MATCHES_MAX)];
            let mut answer = v1::ReviewMatchesResponse::default();
            if !has_failed {
                match self.review_matches(v1::ReviewMatchesRequest { matches: page.to_vec() }).await {
                    Ok(answered) => answer = answered,
                    Err(error) if error.is_unknown_call() => break,
                    Err(_) => has_failed = true,
                }
            }
            let is_unread = has_failed || answer.partial;
            let mut answered = answer.matches.into_iter();
            for (found, row_index) in page.iter().zip(&row_indices[start..]) {
                let review = review_json(answered.next().unwrap_or_default(), is_unread);
                if !review.is_empty() {
                    reviews[*row_index].insert(found.lookout.clone(), Value::Object(review));
                }
            }
        }
        reviews
    }
}

fn review_json(review: v1::MatchReview, is_unread: bool) -> Map<String, Value> {
    let mut fields = Map::new();
    if !review.listed.is_empty() {
        let listed = review.listed.iter().map(|it| json!({ "field": it.field, "values": it.values }));
        fields.insert("listed".into(), listed.collect());
    }
    if let Some(v1::ClearedMatch { cleared_by, cleared_at, note, also_by, applies }) = review.cleared {
        let also_by = Some(also_by).filter(|user| !user.is_empty());
        let cleared =
            json!({ "by": cleared_by, "at": cleared_at, "note": note, "also_by": also_by, "applies": applies });
        fields.insert("cleared".into(), cleared);
    }
    if is_unread {
        fields.insert("unread".into(), true.into());
    }
    fields
}
