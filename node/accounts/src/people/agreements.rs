//! Agreements with agencies: draft, advance, read, list. Visible to the agency concerned and to the operator.

use std::sync::Arc;

use model::access::function::Function;
use model::access::people::Agreement;
use model::audit::event::{EventKind, ResultRef};
use model::base::ids::RecordId;
use model::command::Command;
use model::command::people::agreement::{AdvanceAgreement, DraftAgreement};
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::reading::audit_reference;
use node_core::services::requests::terms::number;
use node_core::services::requests::terms::people::agreement_text;
use node_core::services::requests::{Call, Requests};
use node_core::services::shards::Shards;
use node_core::services::writing::RecordWriter;
use proto::convert::people::{agency, agreement, agreement_step, agreement_terms_from, agreement_to};
use proto::v1 as message;

use crate::people::calls::of_agreement_step;
use crate::people::{PeopleReader, require_version};

fn reference_to(agreement: &Agreement) -> ResultRef {
    let object = RecordId::of_object("agreement", &format!("{} {}", agreement.agency, agreement.id));
    audit_reference(object, agreement.version)
}

/// Serves agreements and memoranda.
#[derive(Clone)]
pub struct AgreementService {
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) people: Arc<PeopleReader>,
}

rpcs! { agreements_server::Agreements for AgreementService, |service, admitted, call, it| {
    draft as AGREEMENT_DRAFT: Call::new("agreement_draft", EventKind::AgreementDraft, Function::AgreementDraft),
        audit [
            "agency" = it.agency.clone(),
            "agreement" = it.agreement.clone(),
            "expected_version" = number(it.expected_version),
            "terms" = agreement_text(&it.terms),
        ]
        => service.draft_agreement(admitted, it).await;
    advance: of_agreement_step(&it.step),
        audit [
            "agency" = it.agency.clone(),
            "agreement" = it.agreement.clone(),
            "expected_version" = number(it.expected_version),
            "step" = it.step.clone(),
        ]
        => service.advance_agreement(call, admitted, it).await;
    get as AGREEMENT_GET: Call::new("agreement_get", EventKind::PowersView, Function::UserView),
        audit ["agency" = it.agency.clone(), "agreement" = it.agreement.clone()]
        => service.get_agreement(admitted, it).await;
    list as AGREEMENT_LIST: Call::new("agreement_list", EventKind::PowersView, Function::UserView),
        audit ["agency" = it.agency.clone()]
        => service.list_agreements(admitted, it).await;
} }

impl AgreementService {
    async fn draft_agreement(
        &self,
        admitted: &Admitted,
        request: message::DraftAgreementRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (agency, agreement) = (agency("agency", &request.agency)?, agreement("agreement", &request.agreement)?);
        let (terms, expected_version) = (agreement_terms_from(request.terms)?, request.expected_version);
        self.writer
            .change_privileges(AGREEMENT_DRAFT, admitted, &request.request_id, |event| {
                Command::DraftAgreement(DraftAgreement { agreement, agency, terms, expected_version, event })
            })
            .await
    }

    async fn advance_agreement(
        &self,
        call: Call,
        admitted: &Admitted,
        request: message::AdvanceAgreementRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (agency, agreement) = (agency("agency", &request.agency)?, agreement("agreement", &request.agreement)?);
        let (step, expected_version) = (agreement_step(&request.step)?, require_version(request.expected_version)?);
        self.writer
            .change_privileges(call, admitted, &request.request_id, |event| {
                Command::AdvanceAgreement(AdvanceAgreement { agreement, agency, step, expected_version, event })
            })
            .await
    }

    async fn get_agreement(
        &self,
        admitted: &Admitted,
        request: message::GetAgreementRequest,
    ) -> Result<Released<message::AgreementRecord>, ApiError> {
        let (agency, id) = (agency("agency", &request.agency)?, agreement("agreement", &request.agreement)?);
        let reader = self.people.reader(AGREEMENT_GET, admitted).await?;
        let found = self.shards.directory(admitted, |state| state.agreement(&agency, &id)).await?;
        let found = match reader.viewer().sees_own_of(&agency) {
            true => found.ok_or(ApiError::Absent)?,
            false => return Err(ApiError::NoRecord),
        };
        let body = message::AgreementRecord { agreement: Some(agreement_to(&found, admitted.at)), audit: None };
        self.people.release_objects(AGREEMENT_GET, admitted, body, vec![reference_to(&found)]).await
    }

    async fn list_agreements(
        &self,
        admitted: &Admitted,
        request: message::ListAgreementsRequest,
    ) -> Result<Released<message::ListAgreementsResponse>, ApiError> {
        let agency = agency("agency", &request.agency)?;
        let reader = self.people.reader(AGREEMENT_LIST, admitted).await?;
        if !reader.viewer().sees_own_of(&agency) {
            return Err(ApiError::NoRecord);
        }
        let found = self.shards.directory(admitted, |state| state.agreements(&agency)).await?;
        let agreements = found.iter().map(|agreement| agreement_to(agreement, admitted.at)).collect();
        let body = message::ListAgreementsResponse { agreements, audit: None };
        self.people.release_objects(AGREEMENT_LIST, admitted, body, found.iter().map(reference_to).collect()).await
    }
}
