//! Calls about lookouts.

use model::base::ids::RequestId;
use proto::{rpc, v1};
use tokio::time::Instant;

use crate::call::Plan;
use crate::error::GROUP_DOWN;
use crate::{Client, ClientError};

/// The maximum number of request ids tried for one new lookout.
const REQUEST_IDS_MAX: usize = 32;

/// Returns the message's request id, generating one if it is empty.
pub(crate) fn settle(client: &Client, request_id: &mut String) -> Result<RequestId, ClientError> {
    if request_id.is_empty() {
        let id = client.new_request_id();
        *request_id = id.to_string();
        return Ok(id);
    }
    request_id.parse().map_err(|error: model::base::error::Invalid| ClientError::invalid(&error.field, error.reason))
}

impl Client {
    /// Creates a lookout. An empty request id is filled in, and replaced if it chooses a records group that is down.
    pub async fn create_lookout(
        &self,
        mut message: v1::CreateLookoutRequest,
    ) -> Result<v1::ChangeResponse, ClientError> {
        self.create_lookout_in_place(&mut message).await
    }

    /// The same, but the message keeps the request id that was sent last.
    #[doc(hidden)]
    pub async fn create_lookout_in_place(
        &self,
        message: &mut v1::CreateLookoutRequest,
    ) -> Result<v1::ChangeResponse, ClientError> {
        let (has_new_id, end, mut tried) = (message.request_id.is_empty(), Instant::now() + self.config().deadline, 0);
        loop {
            let (id, deadline) =
                (settle(self, &mut message.request_id)?, end.saturating_duration_since(Instant::now()));
            tried += 1;
            let plan = Plan { has_new_id: has_new_id && tried < REQUEST_IDS_MAX, deadline, ..self.write(id) };
            // An attempt with too little time would end with an unknown outcome.
            let may_replace = || plan.has_new_id && Instant::now() + deadline / 2 < end;
            match self.unary(plan, message.clone(), rpc::lookouts::CREATE).await {
                Err(error) if error.code == GROUP_DOWN && !error.outcome_unknown && may_replace() => {
                    message.request_id.clear();
                }
                result => return result,
            }
        }
    }

    /// Replaces a lookout's content if it still has the expected version. A change that weakens an approved lookout is
    /// answered with `submitted` and waits for [`Self::decide_lookout_edit`].
    pub async fn update_lookout(
        &self,
        mut message: v1::UpdateLookoutRequest,
    ) -> Result<v1::ChangeResponse, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::lookouts::UPDATE).await
    }

    /// Removes a lookout, or requests its removal if that needs a second person. Its versions stay readable.
    pub async fn remove_lookout(
        &self,
        mut message: v1::RemoveLookoutRequest,
    ) -> Result<v1::ChangeResponse, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::lookouts::REMOVE).await
    }

    /// Advances a lookout to the next state of its life cycle.
    pub async fn advance_lookout(
        &self,
        mut message: v1::AdvanceLookoutRequest,
    ) -> Result<v1::ChangeResponse, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::lookouts::ADVANCE).await
    }

    /// Reads the pending edit of a lookout, if it has one.
    pub async fn get_lookout_edit(
        &self,
        message: v1::GetLookoutEditRequest,
    ) -> Result<v1::GetLookoutEditResponse, ClientError> {
        self.unary(self.read(), message, rpc::lookout_edits::GET).await
    }

    /// One page of the pending edits of the caller's agency.
    pub async fn list_lookout_edits(
        &self,
        message: v1::ListLookoutEditsRequest,
    ) -> Result<v1::ListLookoutEditsResponse, ClientError> {
        self.unary(self.read(), message, rpc::lookout_edits::LIST).await
    }

    /// Approves, rejects or withdraws a pending edit.
    pub async fn decide_lookout_edit(
        &self,
        mut message: v1::DecideLookoutEditRequest,
    ) -> Result<v1::ChangeResponse, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::lookout_edits::DECIDE).await
    }

    /// Places or releases a legal hold on a lookout.
    pub async fn hold_lookout(&self, mut message: v1::HoldLookoutRequest) -> Result<v1::ChangeResponse, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::lookouts::HOLD).await
    }

    /// Reads a lookout, the newest version or a given one.
    pub async fn get_lookout(&self, message: v1::GetLookoutRequest) -> Result<v1::LookoutRecord, ClientError> {
        self.unary(self.read(), message, rpc::lookouts::GET).await
    }

    /// One page of the lookouts of a source.
    pub async fn list_lookouts(
        &self,
        message: v1::ListLookoutsRequest,
    ) -> Result<v1::ListLookoutsResponse, ClientError> {
        self.unary(self.read(), message, rpc::lookouts::LIST).await
    }

    /// One page of a lookout's versions, newest first.
    pub async fn history(&self, message: v1::HistoryRequest) -> Result<v1::HistoryResponse, ClientError> {
        self.unary(self.read(), message, rpc::lookouts::HISTORY).await
    }
}
