//! The calls behind `portcullis cluster self-test`.

use proto::{rpc, v1};

use crate::call::Plan;
use crate::{Client, ClientError};

impl Client {
    /// The latest results of every node's self-test.
    pub async fn self_test(&self) -> Result<v1::SelfTestResponse, ClientError> {
        let plan = self.status_plan();
        // It waits for every node that does not answer.
        self.unary(Plan { attempt: plan.attempt * 2, ..plan }, v1::SelfTestRequest {}, rpc::self_test::GET).await
    }

    /// Starts a run on every node. [`Self::self_test`] says when it has ended.
    pub async fn start_self_test(&self) -> Result<v1::SelfTestResponse, ClientError> {
        self.unary(self.change(), v1::StartSelfTestRequest {}, rpc::self_test::START).await
    }

    /// The visible records that did not give their advice at the node that answers.
    pub async fn self_test_findings(&self) -> Result<v1::SelfTestFindingsResponse, ClientError> {
        self.unary(self.read(), v1::SelfTestFindingsRequest {}, rpc::self_test::FINDINGS).await
    }
}
