//! Notices: what the caller is told of lookouts that he or his people created.

use proto::{rpc, v1};

use crate::{Client, ClientError};

impl Client {
    /// The newest notices of the caller and of whom he supervises.
    pub async fn list_notices(&self, message: v1::ListNoticesRequest) -> Result<v1::ListNoticesResponse, ClientError> {
        self.unary(self.read(), message, rpc::notices::LIST).await
    }

    /// Takes note that he has read some of his own; said again, it changes nothing.
    pub async fn read_notices(&self, message: v1::ReadNoticesRequest) -> Result<v1::ReadNoticesResponse, ClientError> {
        self.unary(self.read(), message, rpc::notices::READ).await
    }
}
