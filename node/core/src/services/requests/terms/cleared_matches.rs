//! What the audit log keeps of the requests of `cleared_matches.proto`.

use model::audit::event::Term;
use model::identity::ssn;
use proto::v1;

use crate::services::requests::terms::primary::within_size_limit;
use crate::services::requests::terms::{AuditTerms, number, stated};

/// The term that distinguishes these events from those of overrides, which have the same event kinds.
const SCOPE: &str = "batch vetting only";

/// Records every query, so that a search of the log finds the user who cleared a person.
impl AuditTerms for v1::ClearMatchRequest {
    fn terms(&self) -> Vec<Term> {
        let mut terms = Vec::new();
        if let Some(row) = &self.row {
            terms = stated([
                ("lookout", row.lookout.clone()),
                ("expected_version", number(row.version)),
                ("scope", SCOPE.into()),
                ("reason", ssn::guarded_text(&self.note)),
                ("reference", ssn::guarded_text(&row.reference)),
            ]);
            terms.extend(row.queries.iter().flat_map(|query| query.terms()));
        }
        within_size_limit(terms)
    }
}

/// Omits the row's details, because these terms are also shown to an auditor who may not see the lookout.
impl AuditTerms for v1::WithdrawClearedMatchRequest {
    fn terms(&self) -> Vec<Term> {
        let lookout = self.row.as_ref().map(|row| row.lookout.clone()).unwrap_or_default();
        stated([("lookout", lookout), ("scope", SCOPE.into())])
    }
}
