//! Calls about travel documents; what issuers report in bulk is in `import.rs`.

use proto::{rpc, v1};

use crate::lookouts::settle;
use crate::{Client, ClientError};

impl Client {
    /// Enters a travel document; an empty request id is filled in.
    pub async fn create_document(
        &self,
        mut message: v1::CreateDocumentRequest,
    ) -> Result<v1::ChangeResponse, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::documents::CREATE).await
    }

    /// Replaces what is known of a document if it still has the expected version.
    pub async fn update_document(
        &self,
        mut message: v1::UpdateDocumentRequest,
    ) -> Result<v1::ChangeResponse, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::documents::UPDATE).await
    }

    /// Reads a document, the newest version or a given one.
    pub async fn get_document(&self, message: v1::GetDocumentRequest) -> Result<v1::TravelDocumentRecord, ClientError> {
        self.unary(self.read(), message, rpc::documents::GET).await
    }

    /// One page of a document's versions, newest first.
    pub async fn document_history(
        &self,
        message: v1::DocumentHistoryRequest,
    ) -> Result<v1::DocumentHistoryResponse, ClientError> {
        self.unary(self.read(), message, rpc::documents::HISTORY).await
    }

    /// The documents of a number.
    pub async fn find_documents(
        &self,
        message: v1::FindDocumentsRequest,
    ) -> Result<v1::FindDocumentsResponse, ClientError> {
        self.unary(self.read(), message, rpc::documents::FIND).await
    }

    /// Checks the status of a presented document.
    pub async fn check_document(
        &self,
        message: v1::CheckDocumentRequest,
    ) -> Result<v1::CheckDocumentResponse, ClientError> {
        self.unary(self.question(), message, rpc::documents::CHECK).await
    }
}
