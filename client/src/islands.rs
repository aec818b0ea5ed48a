//! Calls about islands, drills, placement and upgrades.

use proto::v1;
use proto::v1::islands_client::IslandsClient;
use proto::v1::placement_client::PlacementClient;
use proto::v1::upgrades_client::UpgradesClient;
use tonic::transport::Channel;

use crate::call::{ANSWER_BYTES_MAX, Plan};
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

    /// What [`Self::apply_placement`] would do.
    pub async fn plan_placement(&self, message: v1::PlacementRequest) -> Result<v1::PlacementResponse, ClientError> {
        let send = |channel, request| async move { PlacementClient::new(channel).plan(request).await };
        self.unary(self.change(), message, send).await
    }

    /// Puts a placement in force; the cluster takes its steps by itself.
    pub async fn apply_placement(&self, message: v1::PlacementRequest) -> Result<v1::PlacementResponse, ClientError> {
        let send = |channel, request| async move { PlacementClient::new(channel).apply(request).await };
        self.unary(self.change(), message, send).await
    }

    /// How the nodes stand, and what is left of the placement that was applied last.
    pub async fn placement_status(&self) -> Result<v1::PlacementResponse, ClientError> {
        let send = |channel, request| async move { PlacementClient::new(channel).status(request).await };
        let plan = self.look();
        // It waits for every node that does not answer.
        self.unary(Plan { attempt: plan.attempt * 2, ..plan }, v1::PlacementStatusRequest {}, send).await
    }

    /// The cluster's feature level, and which levels its nodes know.
    pub async fn upgrade_status(&self) -> Result<v1::UpgradeResponse, ClientError> {
        let send = |channel, request| async move { UpgradesClient::new(channel).status(request).await };
        let plan = self.look();
        self.unary(Plan { attempt: plan.attempt * 2, ..plan }, v1::UpgradeStatusRequest {}, send).await
    }

    /// Raises the feature level, for good.
    pub async fn raise_level(&self, message: v1::RaiseLevelRequest) -> Result<v1::UpgradeResponse, ClientError> {
        let send = |channel, request| async move { UpgradesClient::new(channel).raise(request).await };
        self.unary(self.change(), message, send).await
    }
}
