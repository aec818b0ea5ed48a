//! What the audit log keeps of the requests of `subscriptions.proto`.

use model::audit::event::{TRAVELLER, Term};
use model::screening::subscription::PART_QUERIES_MAX;
use proto::v1;

use crate::services::requests::terms::primary::within_size_limit;
use crate::services::requests::terms::{AuditTerms, stated};

/// Records every query, so that a search of the log finds the user who subscribed to a person.
impl AuditTerms for v1::AddSubscriptionRowsRequest {
    fn terms(&self) -> Vec<Term> {
        let mut terms = stated([("subscription", self.subscription.clone())]);
        let queries = self.rows.iter().flat_map(|row| row.queries.iter().map(move |query| (row.row, query)));
        for (row, query) in queries.take(PART_QUERIES_MAX) {
            terms.extend(stated([(TRAVELLER, row.to_string())]));
            terms.extend(query.terms());
        }
        within_size_limit(terms)
    }
}
