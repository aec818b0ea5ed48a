//! Calls about overrides of lookouts.

use proto::{rpc, v1};

use crate::lookouts::settle;
use crate::{Client, ClientError};

impl Client {
    /// Records that a person is not the subject of a lookout; an empty request id is filled in.
    pub async fn record_override(
        &self,
        mut message: v1::RecordOverrideRequest,
    ) -> Result<v1::ChangeResponse, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::overrides::RECORD).await
    }

    /// Approves another user's override; an empty request id is filled in.
    pub async fn approve_override(
        &self,
        mut message: v1::ApproveOverrideRequest,
    ) -> Result<v1::ChangeResponse, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::override_approvals::APPROVE).await
    }

    /// Ends an override before it expires; it stays readable.
    pub async fn end_override(&self, mut message: v1::EndOverrideRequest) -> Result<v1::ChangeResponse, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::overrides::END).await
    }

    /// All overrides of a lookout, including inactive ones.
    pub async fn list_overrides(
        &self,
        message: v1::ListOverridesRequest,
    ) -> Result<v1::ListOverridesResponse, ClientError> {
        self.unary(self.read(), message, rpc::overrides::LIST).await
    }
}
