//! Drafts, advances, reads and lists memoranda, by which an agency that owns records gives others access to them.

use model::access::function::Function;
use model::access::lists;
use model::access::people::{Memorandum, MemorandumSubject};
use model::audit::event::{EventKind, ResultRef};
use model::base::error::{Refusal, RefusalCode};
use model::base::ids::{MemorandumId, RecordId};
use model::cluster::feature::Feature;
use model::command::Command;
use model::command::people::memorandum::{AdvanceMemorandum, DraftMemorandum};
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::reading::audit_reference;
use node_core::services::requests::terms::number;
use node_core::services::requests::terms::people::memorandum_text;
use node_core::services::requests::{Call, page_size};
use proto::convert::people::{memorandum, memorandum_step, memorandum_terms_from, memorandum_to};
use proto::v1 as message;

use crate::people::agreements::AgreementService;
use crate::people::calls::of_memorandum_step;
use crate::people::{page_after, require_version};

fn reference_to(memorandum: &Memorandum) -> ResultRef {
    audit_reference(RecordId::of_object("memorandum", memorandum.id.as_str()), memorandum.version)
}

rpcs! { memoranda_server::Memoranda for AgreementService, |service, admitted, call, it| {
    draft as MEMORANDUM_DRAFT: Call::new("memorandum_draft", EventKind::MemorandumDraft, Function::AgreementDraft),
        audit ["memorandum" = it.memorandum.clone(), "terms" = memorandum_text(&it.terms)]
        => service.draft_memorandum(admitted, it).await;
    advance: of_memorandum_step(&it.step),
        audit [
            "memorandum" = it.memorandum.clone(),
            "expected_version" = number(it.expected_version),
            "step" = it.step.clone(),
        ]
        => service.advance_memorandum(call, admitted, it).await;
    get as MEMORANDUM_GET: Call::new("memorandum_get", EventKind::PowersView, Function::UserView),
        audit ["memorandum" = it.memorandum.clone()]
        => service.get_memorandum(admitted, it).await;
    list as MEMORANDUM_LIST: Call::new("memorandum_list", EventKind::PowersView, Function::UserView),
        audit ["page_token" = it.page_token.clone(), "page_size" = number(it.page_size)]
        => service.list_memoranda(admitted, it).await;
} }

impl AgreementService {
    async fn draft_memorandum(
        &self,
        admitted: &Admitted,
        request: message::DraftMemorandumRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (memorandum, terms) =
            (memorandum("memorandum", &request.memorandum)?, memorandum_terms_from(request.terms)?);
        // An earlier release ignores the grant, so its answers would lack the list without saying so.
        if matches!(&terms.subject, MemorandumSubject::Class(class) if lists::is_list(class))
            && !self.shards.directory(admitted, |state| state.level()).await?.has(Feature::ListGrants)
        {
            let text = "the grant of a list needs feature level 15; ask your operator to finish the upgrade";
            return Err(Refusal::new(RefusalCode::WrongState, text).into());
        }
        self.writer
            .change_privileges(MEMORANDUM_DRAFT, admitted, &request.request_id, |event| {
                Command::DraftMemorandum(DraftMemorandum { memorandum, terms, event })
            })
            .await
    }

    async fn advance_memorandum(
        &self,
        call: Call,
        admitted: &Admitted,
        request: message::AdvanceMemorandumRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let memorandum = memorandum("memorandum", &request.memorandum)?;
        let (step, expected_version) = (memorandum_step(&request.step)?, require_version(request.expected_version)?);
        self.writer
            .change_privileges(call, admitted, &request.request_id, |event| {
                Command::AdvanceMemorandum(AdvanceMemorandum { memorandum, step, expected_version, event })
            })
            .await
    }

    async fn get_memorandum(
        &self,
        admitted: &Admitted,
        request: message::GetMemorandumRequest,
    ) -> Result<Released<message::MemorandumRecord>, ApiError> {
        let id = memorandum("memorandum", &request.memorandum)?;
        let reader = self.people.reader(MEMORANDUM_GET, admitted).await?;
        let found = self.shards.directory(admitted, |state| state.memorandum(&id)).await?;
        let found = found.filter(|found| reader.viewer().sees_memorandum(found, admitted.at));
        let found = found.ok_or(ApiError::NoRecord)?;
        let body = message::MemorandumRecord { memorandum: Some(memorandum_to(&found, admitted.at)), audit: None };
        self.people.release_objects(MEMORANDUM_GET, admitted, body, vec![reference_to(&found)]).await
    }

    async fn list_memoranda(
        &self,
        admitted: &Admitted,
        request: message::ListMemorandaRequest,
    ) -> Result<Released<message::ListMemorandaResponse>, ApiError> {
        let (size, after) = (page_size(request.page_size)?, page_after(&request.page_token, MemorandumId::new)?);
        let reader = self.people.reader(MEMORANDUM_LIST, admitted).await?;
        let (found, next) = self.people.visible_rows(
            admitted,
            after,
            size,
            |state, after, limit| state.memoranda(after, limit),
            |memorandum| memorandum.id.clone(),
            |memorandum| reader.viewer().sees_memorandum(memorandum, admitted.at),
        )?;
        let body = message::ListMemorandaResponse {
            memoranda: found.iter().map(|memorandum| memorandum_to(memorandum, admitted.at)).collect(),
            next_page_token: next.map(|id| id.to_string()).unwrap_or_default(),
            audit: None,
        };
        self.people.release_objects(MEMORANDUM_LIST, admitted, body, found.iter().map(reference_to).collect()).await
    }
}
