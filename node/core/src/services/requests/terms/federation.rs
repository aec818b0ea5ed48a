//! What the audit log keeps of federated queries. Of a partner's records it keeps only the references.

use model::audit::event::Term;
use model::identity::ssn;
use proto::federation::HITS_MAX;
use proto::v1;

use crate::services::requests::terms::{AuditTerms, stated};

impl AuditTerms for v1::AskPartnersRequest {
    fn terms(&self) -> Vec<Term> {
        let mut terms = stated([
            ("partners", self.partners.join(", ")),
            ("purpose_code", self.purpose_code.clone()),
            ("reason", ssn::guarded_text(&self.reason)),
            ("plate", ssn::guarded(self.plate.trim())),
            ("registration", ssn::guarded(self.registration.trim())),
        ]);
        terms.extend(v1::InspectRequest { travellers: self.travellers.clone(), ..Default::default() }.terms());
        terms
    }
}

impl AuditTerms for v1::AnswerPartnerTaskRequest {
    fn terms(&self) -> Vec<Term> {
        let mut fields = vec![("interface", self.interface.clone()), ("task", self.task.clone())];
        if let Some(answer) = &self.answer {
            fields.push(("status", answer.status.clone()));
            fields.extend(answer.hits.iter().take(HITS_MAX).map(|hit| ("reference", hit.reference.clone())));
            fields.extend(
                answer
                    .confirmation
                    .iter()
                    .flat_map(|it| [("confirmed", it.confirmed.to_string()), ("by", it.by.clone())]),
            );
        }
        stated(fields)
    }
}

audit_terms! {
    GetFederatedRequest(it) => ["query" = it.id.clone()],
    RecordVerificationRequest(it) => ["query" = it.id.clone()],
}
