//! Notices about lookouts that the caller or the caller's staff created.

use proto::{rpc, v1};

use crate::{Client, ClientError};

impl Client {
    /// The newest notices of the caller and of the users they supervise.
    pub async fn list_notices(&self, message: v1::ListNoticesRequest) -> Result<v1::ListNoticesResponse, ClientError> {
        self.unary(self.read(), message, rpc::notices::LIST).await
    }

    /// Marks some of the caller's own notices as read. It is idempotent.
    pub async fn read_notices(&self, message: v1::ReadNoticesRequest) -> Result<v1::ReadNoticesResponse, ClientError> {
        self.unary(self.read(), message, rpc::notices::READ).await
    }
}
