//! Calls about islands and drills.

use proto::{rpc, v1};

use crate::macros::calls;
use crate::{Client, ClientError};

calls! { islands:
    reads {
        /// The hits that the caller's port missed while it was an island, newest first.
        late_hits = LATE_HITS(LateHitsRequest) -> LateHitsResponse;
    }
    writes {
        /// Grants or withdraws a port's permission to answer its officers without a quorum until a given time.
        authorise_island = AUTHORISE(AuthoriseIslandRequest);
    }
}

impl Client {
    /// One node's island status, and what it knows about other islands.
    pub async fn island_status(&self) -> Result<v1::IslandStatusResponse, ClientError> {
        self.unary(self.status_plan(), v1::IslandStatusRequest {}, rpc::islands::STATUS).await
    }

    /// Starts a drill that disconnects the nodes of a port or region.
    pub async fn start_drill(&self, message: v1::StartDrillRequest) -> Result<v1::Drill, ClientError> {
        self.unary(self.change(), message, rpc::islands::START_DRILL).await
    }

    /// Ends the drill early.
    pub async fn stop_drill(&self) -> Result<v1::Drill, ClientError> {
        // The call is idempotent, so it fails over from a disconnected node.
        self.unary(self.read(), v1::StopDrillRequest {}, rpc::islands::STOP_DRILL).await
    }
}
