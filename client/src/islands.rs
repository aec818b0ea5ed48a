//! Calls about islands and drills.

use proto::v1;
use proto::v1::islands_client::IslandsClient;
use tonic::transport::Channel;

use crate::call::ANSWER_BYTES_MAX;
use crate::lookouts::settle;
use crate::people::calls;
use crate::{Client, ClientError};

calls! { islands_client::IslandsClient:
    reads {
        /// What the answers at the caller's port lacked while it was an island, newest first.
        late_hits = late_hits(LateHitsRequest) -> LateHitsResponse;
    }
    writes {
        /// Lets the officers of a port be answered without a quorum until a time, or withdraws that.
        authorise_island = authorise(AuthoriseIslandRequest);
    }
}

impl Client {
    /// How one node stands as an island, and what it knows of all.
    pub async fn island_status(&self) -> Result<v1::IslandStatusResponse, ClientError> {
        let send = |channel, request| async move { IslandsClient::new(channel).status(request).await };
        self.unary(self.look(), v1::IslandStatusRequest {}, send).await
    }

    /// Cuts the nodes of a port or region off on purpose.
    pub async fn start_drill(&self, message: v1::StartDrillRequest) -> Result<v1::Drill, ClientError> {
        let send = |channel, request| async move { IslandsClient::new(channel).start_drill(request).await };
        self.unary(self.change(), message, send).await
    }

    /// Ends the drill before its time.
    pub async fn stop_drill(&self) -> Result<v1::Drill, ClientError> {
        let send = |channel, request| async move { IslandsClient::new(channel).stop_drill(request).await };
        // It may be repeated, so a node that is cut off does not end it.
        self.unary(self.read(), v1::StopDrillRequest {}, send).await
    }
}
