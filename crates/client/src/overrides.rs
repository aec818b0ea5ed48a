//! Calls about overrides of lookouts.

use proto::{rpc, v1};

use crate::lookouts::ensure_request_id;
use crate::macros::calls;
use crate::{Client, ClientError};

calls! { overrides:
    reads {
        /// All overrides of a lookout, including inactive ones.
        list_overrides = LIST(ListOverridesRequest) -> ListOverridesResponse;
    }
    unsigned_writes {
        /// Records that a person is not the subject of a lookout; an empty request id is filled in.
        record_override = RECORD(RecordOverrideRequest);
        /// Ends an override before it expires; it stays readable.
        end_override = END(EndOverrideRequest);
    }
}

impl Client {
    /// Approves another user's override; an empty request id is filled in.
    pub async fn approve_override(
        &self,
        mut message: v1::ApproveOverrideRequest,
    ) -> Result<v1::ChangeResponse, ClientError> {
        let id = ensure_request_id(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::override_approvals::APPROVE).await
    }
}
