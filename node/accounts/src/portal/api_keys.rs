//! Issues, revokes and lists API keys.

use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::limits::PAGE_MAX;
use model::command::Command;
use model::command::people::api_key::{IssueApiKey, RevokeApiKey};
use model::storage::tables::API_KEYS;
use node_core::gate::{Admitted, Need};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::requests::Call;
use node_core::services::writing::handlers::Reply;
use proto::convert::api_keys::{digest_from, key_to, terms_from};
use proto::v1 as message;

use crate::portal::PortalService;

const NEED: Need = Need::Function(Function::AgreementApprove);

rpcs! { api_keys_server::ApiKeys for PortalService, |service, admitted, call, it| {
    issue as ISSUE: Call { name: "api_key_issue", kind: EventKind::ApiKeyIssue, need: NEED },
        audit ["key" = it.sha256.clone(), "agency" = it.agency.clone(), "system" = it.system.clone()]
        => service.issue_key(admitted, it).await;
    revoke as REVOKE: Call { name: "api_key_revoke", kind: EventKind::ApiKeyRevoke, need: NEED },
        audit ["key" = it.sha256.clone()]
        => service.revoke_key(admitted, it).await;
    list as LIST: Call { name: "api_key_list", kind: EventKind::PowersView, need: NEED },
        audit ["list" = "api-keys".into()]
        => service.list_api_keys(admitted, it).await;
} }

impl PortalService {
    async fn issue_key(
        &self,
        admitted: &Admitted,
        request: message::IssueApiKeyRequest,
    ) -> Reply<message::ChangeResponse> {
        let terms = terms_from(&request)?;
        self.writer
            .change_privileges(ISSUE, admitted, &request.request_id, |event| {
                Command::IssueApiKey(IssueApiKey { terms, event })
            })
            .await
    }

    async fn revoke_key(
        &self,
        admitted: &Admitted,
        request: message::RevokeApiKeyRequest,
    ) -> Reply<message::ChangeResponse> {
        let digest = digest_from("sha256", &request.sha256)?;
        self.writer
            .change_privileges(REVOKE, admitted, &request.request_id, |event| {
                Command::RevokeApiKey(RevokeApiKey { digest, event })
            })
            .await
    }

    async fn list_api_keys(
        &self,
        admitted: &Admitted,
        request: message::ListApiKeysRequest,
    ) -> Reply<message::ListApiKeysResponse> {
        if admitted.authorised.as_ref().is_some_and(|on| !on.known.agency.operator) {
            return Err(ApiError::denied(model::access::denial::Denial::Approval));
        }
        let after =
            (!request.page_token.is_empty()).then(|| digest_from("page_token", &request.page_token)).transpose()?;
        let page = self.shards.directory(admitted, |state| API_KEYS.scan(state.0).after(after).page(PAGE_MAX)).await?;
        let keys: Vec<_> = page.rows.iter().map(|key| key_to(key, admitted.at)).collect();
        let next_page_token = keys.last().filter(|_| page.cut).map(|key| key.sha256.clone()).unwrap_or_default();
        self.reader
            .release_showing(admitted, LIST, &[], message::ListApiKeysResponse { keys, next_page_token, audit: None })
            .await
    }
}
