//! Matching policies.

use proto::{rpc, v1};

use crate::call::Quality;
use crate::{Client, ClientError};

impl Client {
    /// The current policies, or those of a given version.
    pub async fn policies(&self, message: v1::GetPoliciesRequest) -> Result<v1::PoliciesResponse, ClientError> {
        self.unary(self.read(), message, rpc::matching::GET_POLICIES).await
    }

    /// Activates the next version of the policies.
    pub async fn put_policies(&self, message: v1::PutPoliciesRequest) -> Result<v1::PoliciesResponse, ClientError> {
        self.unary(self.change(), message, rpc::matching::PUT_POLICIES).await
    }

    /// Runs one query under two sets of policies. The answer is partial only if two more nodes had no complete one.
    pub async fn compare(&self, message: v1::CompareRequest) -> Result<v1::CompareResponse, ClientError> {
        self.unary_whole(self.read(), message, rpc::matching::COMPARE, |answer| {
            Quality::of(answer.partial, &answer.as_of)
        })
        .await
    }
}
