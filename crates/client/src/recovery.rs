//! Calls that recover a records group.

use proto::{rpc, v1};

use crate::{Client, ClientError};

impl Client {
    /// Plans the recovery of a group that has lost its majority. Repeat it until the answer has a plan.
    pub async fn plan_recovery(
        &self,
        message: v1::PlanRecoveryRequest,
    ) -> Result<v1::PlanRecoveryResponse, ClientError> {
        self.unary(self.change(), message, rpc::recovery::PLAN).await
    }

    /// Orders the recovery by a signed plan. Repeat it until the answer says that it is done.
    pub async fn apply_recovery(
        &self,
        message: v1::ApplyRecoveryRequest,
    ) -> Result<v1::ApplyRecoveryResponse, ClientError> {
        self.unary(self.change(), message, rpc::recovery::APPLY).await
    }
}
