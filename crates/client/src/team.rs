//! Calls about the administrators and the small-team profile, under which one other administrator's approval is enough.

use proto::{rpc, v1};

use crate::{Client, ClientError};

impl Client {
    /// Whether the small-team profile is on, and who the administrators are.
    pub async fn team(&self) -> Result<v1::TeamResponse, ClientError> {
        self.unary(self.read(), v1::GetTeamRequest {}, rpc::team::GET).await
    }

    /// The open accounts whose control officer's own account has been closed.
    pub async fn orphaned_accounts(&self) -> Result<v1::ListOrphansResponse, ClientError> {
        self.unary(self.read(), v1::ListOrphansRequest {}, rpc::team::LIST_ORPHANS).await
    }

    /// The open built-in accounts that no person uses, and when each lapses.
    pub async fn service_accounts(&self) -> Result<v1::ListServiceAccountsResponse, ClientError> {
        self.unary(self.read(), v1::ListServiceAccountsRequest {}, rpc::team::LIST_SERVICE_ACCOUNTS).await
    }

    /// Previews the changes that would follow if two national control officers were made administrators.
    pub async fn preview_delegation(
        &self,
        message: v1::PreviewDelegationRequest,
    ) -> Result<v1::PreviewDelegationResponse, ClientError> {
        self.unary(self.read(), message, rpc::team::PREVIEW_DELEGATION).await
    }
}
