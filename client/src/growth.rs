//! Calls by which a cluster grows and is kept: placement, upgrades, groups and their slots, backups, and what nodes report.

use proto::v1;
use proto::v1::backups_client::BackupsClient;
use proto::v1::placement_client::PlacementClient;
use proto::v1::slots_client::SlotsClient;
use proto::v1::upgrades_client::UpgradesClient;
use proto::v1::watch_client::WatchClient;

use crate::call::Plan;
use crate::{Client, ClientError};

impl Client {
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

    /// Adds an audit group for a region.
    pub async fn add_audit_group(
        &self,
        message: v1::AddAuditGroupRequest,
    ) -> Result<v1::AddAuditGroupResponse, ClientError> {
        let send = |channel, request| async move { PlacementClient::new(channel).add_audit_group(request).await };
        self.unary(self.change(), message, send).await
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

    /// Which group has which slots, and how far the last move is.
    pub async fn slots_status(&self) -> Result<v1::SlotsResponse, ClientError> {
        let send = |channel, request| async move { SlotsClient::new(channel).status(request).await };
        self.unary(self.look(), v1::SlotsStatusRequest {}, send).await
    }

    /// Adds a records group without slots.
    pub async fn add_group(&self, message: v1::AddGroupRequest) -> Result<v1::SlotsResponse, ClientError> {
        let send = |channel, request| async move { SlotsClient::new(channel).add_group(request).await };
        self.unary(self.change(), message, send).await
    }

    /// Orders that slots go to a group; the cluster moves them by itself.
    pub async fn move_slots(&self, message: v1::MoveSlotsRequest) -> Result<v1::SlotsResponse, ClientError> {
        let send = |channel, request| async move { SlotsClient::new(channel).r#move(request).await };
        self.unary(self.change(), message, send).await
    }

    /// Calls off what is left of the move that is under way.
    pub async fn stop_move(&self) -> Result<v1::SlotsResponse, ClientError> {
        let send = |channel, request| async move { SlotsClient::new(channel).stop(request).await };
        self.unary(self.change(), v1::StopMoveRequest {}, send).await
    }

    /// How the backups stand of the node that answers; [`Self::per_endpoint`] asks a certain one.
    pub async fn backup_status(&self) -> Result<v1::BackupsResponse, ClientError> {
        let send = |channel, request| async move { BackupsClient::new(channel).status(request).await };
        self.unary(self.look(), v1::BackupStatusRequest {}, send).await
    }

    /// Has the node that answers begin a backup.
    pub async fn take_backup(&self) -> Result<v1::BackupsResponse, ClientError> {
        let send = |channel, request| async move { BackupsClient::new(channel).take(request).await };
        self.unary(self.change(), v1::TakeBackupRequest {}, send).await
    }

    /// All that the node which answers tells of how it does.
    pub async fn report(&self) -> Result<v1::ReportResponse, ClientError> {
        let send = |channel, request| async move { WatchClient::new(channel).report(request).await };
        let plan = self.look();
        self.unary(Plan { attempt: plan.attempt * 2, ..plan }, v1::ReportRequest {}, send).await
    }

    /// What has happened to the cluster, as far as the node which answers has seen.
    pub async fn events(&self, message: v1::NodeEventsRequest) -> Result<v1::NodeEventsResponse, ClientError> {
        let send = |channel, request| async move { WatchClient::new(channel).events(request).await };
        self.unary(self.look(), message, send).await
    }
}
