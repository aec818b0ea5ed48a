//! Calls about join tokens, and the calls that the certificate authority makes.

use proto::{rpc, v1};

use crate::call::Plan;
use crate::{Client, ClientError};

#[doc(hidden)]
impl Client {
    /// Stores the digest of a join token's secret.
    pub async fn create_join_token(
        &self,
        message: v1::CreateJoinTokenRequest,
    ) -> Result<v1::JoinTokenResponse, ClientError> {
        self.unary(Plan { session: true, ..self.idempotent() }, message, rpc::joining::CREATE_TOKEN).await
    }

    /// The nodes that have used a token and are not members yet.
    pub async fn joins(&self) -> Result<v1::JoinsResponse, ClientError> {
        self.unary(self.idempotent(), v1::ListJoinsRequest {}, rpc::joining::LIST).await
    }

    /// Cancels the admission of a node that is still joining, or withdraws all unused tokens.
    pub async fn cancel_join(&self, message: v1::CancelJoinRequest) -> Result<v1::CancelJoinResponse, ClientError> {
        self.unary(Plan { session: true, ..self.idempotent() }, message, rpc::joining::CANCEL).await
    }

    /// The address of the certificate authority, at which certificates are renewed.
    pub async fn join_authority(&self) -> Result<v1::JoinAuthority, ClientError> {
        self.unary(self.idempotent(), v1::GetJoinAuthorityRequest {}, rpc::joining::GET_AUTHORITY).await
    }

    /// Stores the authority's address. Called by the authority.
    pub async fn announce_authority(&self, message: v1::JoinAuthority) -> Result<v1::JoinAuthority, ClientError> {
        self.unary(self.idempotent(), message, rpc::joining::ANNOUNCE).await
    }

    /// Consumes a join token. Called by the authority.
    pub async fn redeem_join_token(
        &self,
        message: v1::RedeemJoinTokenRequest,
    ) -> Result<v1::RedeemJoinTokenResponse, ClientError> {
        self.unary(self.idempotent(), message, rpc::joining::REDEEM).await
    }

    /// Consumes a join token that allows the CA's key. A node of an earlier release audits it like any other token.
    pub async fn redeem_join_token_with_ca_key(
        &self,
        message: v1::RedeemJoinTokenRequest,
    ) -> Result<v1::RedeemJoinTokenResponse, ClientError> {
        match self.unary(self.idempotent(), message.clone(), rpc::joining::REDEEM_WITH_CA_KEY).await {
            Err(error) if error.is_unknown_call() => self.redeem_join_token(message).await,
            answer => answer,
        }
    }

    /// Permits and audits a certificate renewal, unless the holder was removed. Called by the authority.
    pub async fn allow_renewal(&self, message: v1::AllowRenewalRequest) -> Result<(), ClientError> {
        self.unary(self.idempotent(), message, rpc::joining::ALLOW_RENEWAL).await.map(drop)
    }

    /// The plan for an idempotent call that needs no session. Its timeout is long, because the node audits and writes
    /// in several steps.
    fn idempotent(&self) -> Plan {
        Plan { attempt: self.shared.config.attempt_write * 2, ..self.status_plan() }
    }
}
