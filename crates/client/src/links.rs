//! Calls about links between records.

use proto::{rpc, v1};

use crate::lookouts::settle;
use crate::{Client, ClientError};

impl Client {
    /// Links two records; an empty request id is filled in. The link is visible from both shortly after the response.
    pub async fn create_link(&self, mut message: v1::CreateLinkRequest) -> Result<v1::ChangeResponse, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::links::CREATE).await
    }

    /// Ends a link; it stays readable.
    pub async fn end_link(&self, mut message: v1::EndLinkRequest) -> Result<v1::ChangeResponse, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::links::END).await
    }

    /// Records that are linked with one, up to a distance.
    pub async fn links(&self, message: v1::ShowLinksRequest) -> Result<v1::LinksResponse, ClientError> {
        self.unary(self.read(), message, rpc::links::SHOW).await
    }
}
