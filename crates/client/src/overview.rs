//! The call behind `portcullis status`.

use proto::{rpc, v1};

use crate::call::{Plan, Worth};
use crate::{Client, ClientError};

impl Client {
    /// The health of the whole cluster. A node that is cut off is believed only if its neighbours are too.
    pub async fn overview(&self) -> Result<v1::OverviewResponse, ClientError> {
        let plan = self.look();
        let worth = |answer: &v1::OverviewResponse| if answer.connected { Worth::Whole } else { Worth::Part };
        // It waits for every node that does not answer.
        let plan = Plan { attempt: plan.attempt * 2, ..plan };
        self.unary_whole(plan, v1::OverviewRequest {}, rpc::overview::GET, worth).await
    }
}
