//! The question at primary.

use proto::{rpc, v1};

use crate::call::Worth;
use crate::{Client, ClientError};

impl Client {
    /// Asks whether anybody looks for a traveller, document, vehicle, vessel or aircraft. Many at once are many calls:
    /// each then finds its own way around a dead node. An answer is partial only if two more nodes had no whole one.
    pub async fn screen(&self, message: v1::ScreenRequest) -> Result<v1::ScreenResponse, ClientError> {
        self.unary_whole(self.question(), message, rpc::screening::SCREEN, |answer| {
            Worth::of(answer.partial, &answer.as_of)
        })
        .await
    }

    /// Asks why a record comes up for a question, or does not.
    pub async fn explain(&self, message: v1::ExplainRequest) -> Result<v1::ExplainResponse, ClientError> {
        self.unary(self.question(), message, rpc::screening::EXPLAIN).await
    }
}
