//! Calls about the sources of the caller's agency. Empty request ids are filled in.

use std::time::Duration;

use model::base::limits::DEADLINE_MAX_MS;
use proto::{rpc, v1};

use crate::call::Plan;
use crate::lookouts::settle;
use crate::{Client, ClientError};

impl Client {
    /// For a call that can be repeated and goes through a whole source.
    fn scanning(&self) -> Plan {
        let deadline = Duration::from_millis(DEADLINE_MAX_MS);
        Plan { attempt: deadline, deadline, ..self.read() }
    }

    /// All sources, by name.
    pub async fn sources(&self) -> Result<Vec<v1::SourceInfo>, ClientError> {
        let (mut sources, mut after) = (Vec::new(), String::new());
        loop {
            let page = self.unary(self.scanning(), v1::ListSourcesRequest { after }, rpc::sources::LIST).await?;
            sources.extend(page.sources);
            after = page.next;
            if after.is_empty() {
                return Ok(sources);
            }
        }
    }

    /// The sources that need attention.
    pub async fn source_alerts(&self) -> Result<v1::SourceAlertsResponse, ClientError> {
        self.unary(self.read(), v1::SourceAlertsRequest {}, rpc::sources::ALERTS).await
    }

    /// Sets a source's URLs and maximum age.
    pub async fn configure_source(
        &self,
        mut message: v1::ConfigureSourceRequest,
    ) -> Result<v1::ChangeResponse, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::sources::CONFIGURE).await
    }

    /// Records the result of a download.
    pub async fn record_refresh(
        &self,
        mut message: v1::RecordRefreshRequest,
    ) -> Result<v1::ChangeResponse, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::sources::RECORD_REFRESH).await
    }

    /// Sets a source's change limit.
    pub async fn set_source_limit(
        &self,
        mut message: v1::SetSourceLimitRequest,
    ) -> Result<v1::ChangeResponse, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::sources::SET_LIMIT).await
    }

    /// Approves or discards a held change.
    pub async fn review_import(&self, mut message: v1::ReviewImportRequest) -> Result<v1::ChangeResponse, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::sources::REVIEW).await
    }

    /// What undoing the last import would change.
    pub async fn preview_undo(&self, source: &str) -> Result<v1::UndoImportResponse, ClientError> {
        self.unary(self.scanning(), v1::UndoImportRequest { source: source.into(), run: 0 }, rpc::sources::UNDO).await
    }

    /// Undoes the run that a preview named. After an error, call it again to resume.
    pub async fn undo_import(&self, source: &str, run: u64) -> Result<(), ClientError> {
        if run == 0 {
            return Err(ClientError::invalid("run", "must be the run that the preview named"));
        }
        let message = v1::UndoImportRequest { source: source.into(), run };
        while !self.unary(self.scanning(), message.clone(), rpc::sources::UNDO).await?.done {}
        Ok(())
    }
}
