//! What the audit log keeps of the requests of `subscriptions.proto`.

use model::audit::event::{TRAVELLER, Term};
use model::identity::ssn;
use model::screening::subscription::PART_QUERIES_MAX;
use proto::v1;

use super::primary::kept;
use super::{Asked, number, stated};

asked! {
    CreateSubscriptionRequest(it) => [
        "action" = "create".into(), "file" = ssn::guarded_text(&it.name), "until" = it.until.clone(), "rows" = number(it.rows),
    ],
    ListSubscriptionsRequest(_it) => ["list" = "subscriptions".into()],
    ExtendSubscriptionRequest(it) => ["action" = "extend".into(), "subscription" = it.subscription.clone(), "until" = it.until.clone()],
    CancelSubscriptionRequest(it) => ["action" = "cancel".into(), "subscription" = it.subscription.clone()],
    SubscriptionHitsRequest(it) => ["subscription" = it.subscription.clone()],
    // Without the number, which would count hits on records that an auditor may not see.
    AcknowledgeSubscriptionRequest(it) => ["action" = "acknowledge".into(), "subscription" = it.subscription.clone()],
}

/// Every query, so that a search of the log finds who has subscribed to a person.
impl Asked for v1::AddSubscriptionRowsRequest {
    fn terms(&self) -> Vec<Term> {
        let mut terms = stated([("subscription", self.subscription.clone())]);
        let queries = self.rows.iter().flat_map(|row| row.queries.iter().map(move |query| (row.row, query)));
        for (row, query) in queries.take(PART_QUERIES_MAX) {
            terms.extend(stated([(TRAVELLER, row.to_string())]));
            terms.extend(query.terms());
        }
        kept(terms)
    }
}
