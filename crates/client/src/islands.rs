//! Calls about islands and drills.

use proto::{rpc, v1};

use crate::lookouts::settle;
use crate::people::calls;
use crate::{Client, ClientError};

calls! { islands:
    reads {
        /// What the answers at the caller's port lacked while it was an island, newest first.
        late_hits = LATE_HITS(LateHitsRequest) -> LateHitsResponse;
    }
    writes {
        /// Lets the officers of a port be answered without a quorum until a time, or withdraws that.
        authorise_island = AUTHORISE(AuthoriseIslandRequest);
    }
}

impl Client {
    /// How one node stands as an island, and what it knows of all.
    pub async fn island_status(&self) -> Result<v1::IslandStatusResponse, ClientError> {
        self.unary(self.look(), v1::IslandStatusRequest {}, rpc::islands::STATUS).await
    }

    /// Cuts the nodes of a port or region off on purpose.
    pub async fn start_drill(&self, message: v1::StartDrillRequest) -> Result<v1::Drill, ClientError> {
        self.unary(self.change(), message, rpc::islands::START_DRILL).await
    }

    /// Ends the drill before its time.
    pub async fn stop_drill(&self) -> Result<v1::Drill, ClientError> {
        // It may be repeated, so a node that is cut off does not end it.
        self.unary(self.read(), v1::StopDrillRequest {}, rpc::islands::STOP_DRILL).await
    }
}
