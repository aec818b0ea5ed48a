//! Calls that read and prove the audit log.

use proto::{rpc, v1};

use crate::{Client, ClientError};

impl Client {
    /// Reads decrypted events.
    pub async fn read_audit(&self, message: v1::ReadAuditRequest) -> Result<v1::ReadAuditResponse, ClientError> {
        self.unary(self.read(), message, rpc::audit::READ).await
    }

    /// Searches events by user, action, place and time.
    pub async fn search_audit(&self, message: v1::SearchAuditRequest) -> Result<v1::SearchAuditResponse, ClientError> {
        self.unary(self.read(), message, rpc::audit::SEARCH).await
    }

    /// Runs the misuse detection rules.
    pub async fn findings(&self, message: v1::FindingsRequest) -> Result<v1::FindingsResponse, ClientError> {
        self.unary(self.read(), message, rpc::audit::FINDINGS).await
    }

    /// A page of the findings that the cluster has queued.
    pub async fn list_findings(
        &self,
        message: v1::ListFindingsRequest,
    ) -> Result<v1::ListFindingsResponse, ClientError> {
        self.unary(self.read(), message, rpc::finding_queue::LIST).await
    }

    /// Marks a queued finding as reviewed. Repeating it changes nothing.
    pub async fn review_finding(
        &self,
        message: v1::ReviewFindingRequest,
    ) -> Result<v1::ReviewFindingResponse, ClientError> {
        self.unary(self.read(), message, rpc::finding_queue::REVIEW).await
    }

    /// Exports leaves as stored, for local verification.
    pub async fn export_audit(&self, message: v1::ExportAuditRequest) -> Result<v1::ExportAuditResponse, ClientError> {
        self.unary(self.read(), message, rpc::audit::EXPORT).await
    }

    /// The newest checkpoints that are signed and cosigned.
    pub async fn published(&self, message: v1::PublishedRequest) -> Result<v1::PublishedResponse, ClientError> {
        self.unary(self.read(), message, rpc::audit::PUBLISHED).await
    }

    /// A leaf with its inclusion proof.
    pub async fn prove_event(&self, message: v1::ProveRequest) -> Result<v1::ProveResponse, ClientError> {
        self.unary(self.read(), message, rpc::audit::PROVE).await
    }

    /// Leaves of a year, each with its inclusion proof for that year's tree at a given size.
    pub async fn prove_events(&self, message: v1::ProveAllRequest) -> Result<v1::ProveAllResponse, ClientError> {
        self.unary(self.read(), message, rpc::audit::PROVE_ALL).await
    }

    /// Reconstructs what a response showed from its audit event.
    pub async fn shown(&self, message: v1::ShownRequest) -> Result<v1::ShownResponse, ClientError> {
        self.unary(self.read(), message, rpc::audit::SHOWN).await
    }

    /// Size and root of a log, with the proof that it extends an earlier size.
    pub async fn checkpoint(&self, message: v1::CheckpointRequest) -> Result<v1::CheckpointResponse, ClientError> {
        self.unary(self.read(), message, rpc::audit::CHECKPOINT).await
    }
}
