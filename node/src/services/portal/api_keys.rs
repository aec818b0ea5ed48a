//! Issues, revokes and lists API keys.

use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::limits::PAGE_MAX;
use model::command::Command;
use model::command::people::api_key::{IssueApiKey, RevokeApiKey};
use model::storage::tables::API_KEYS;
use proto::convert::api_keys::{digest_from, key_to, terms_from};
use proto::v1 as message;

use crate::gate::{Admitted, Need};
use crate::runtime::error::ApiError;
use crate::services::handlers::Reply;
use crate::services::{Api, Call};

const NEED: Need = Need::Function(Function::AgreementApprove);
const ISSUE: Call = Call { name: "api_key_issue", kind: EventKind::ApiKeyIssue, need: NEED };
const REVOKE: Call = Call { name: "api_key_revoke", kind: EventKind::ApiKeyRevoke, need: NEED };
const LIST: Call = Call { name: "api_key_list", kind: EventKind::PowersView, need: NEED };

impl Api {
    async fn issue_key(
        &self,
        admitted: &Admitted,
        request: message::IssueApiKeyRequest,
    ) -> Reply<message::ChangeResponse> {
        let terms = terms_from(&request)?;
        self.change_powers(ISSUE, admitted, &request.request_id, |event| {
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
        self.change_powers(REVOKE, admitted, &request.request_id, |event| {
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
        let page = self.directory(admitted, |state| API_KEYS.scan(state.0).after(after).page(PAGE_MAX)).await?;
        let keys: Vec<_> = page.rows.iter().map(|key| key_to(key, admitted.at)).collect();
        let next_page_token = keys.last().filter(|_| page.cut).map(|key| key.sha256.clone()).unwrap_or_default();
        self.release_showing(admitted, LIST, &[], message::ListApiKeysResponse { keys, next_page_token, audit: None })
            .await
    }
}

serve! {
    api_keys_server::ApiKeys {
        issue: ISSUE => issue_key,
        revoke: REVOKE => revoke_key,
        list: LIST => list_api_keys,
    }
}
