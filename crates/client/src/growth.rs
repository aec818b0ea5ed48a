//! Calls by which a cluster grows and is kept: placement, upgrades, groups and their slots, backups, and what nodes report.

use proto::{rpc, v1};

use crate::call::Plan;
use crate::{Client, ClientError};

impl Client {
    /// What [`Self::apply_placement`] would do.
    pub async fn plan_placement(&self, message: v1::PlacementRequest) -> Result<v1::PlacementResponse, ClientError> {
        self.unary(self.change(), message, rpc::placement::PLAN).await
    }

    /// Puts a placement in force; the cluster takes its steps by itself.
    pub async fn apply_placement(&self, message: v1::PlacementRequest) -> Result<v1::PlacementResponse, ClientError> {
        self.unary(self.change(), message, rpc::placement::APPLY).await
    }

    /// How the nodes stand, and what is left of the placement that was applied last.
    pub async fn placement_status(&self) -> Result<v1::PlacementResponse, ClientError> {
        let plan = self.look();
        // It waits for every node that does not answer.
        self.unary(Plan { attempt: plan.attempt * 2, ..plan }, v1::PlacementStatusRequest {}, rpc::placement::STATUS)
            .await
    }

    /// Starts a rebalance; [`Self::placement_status`] reports its progress.
    pub async fn rebalance(&self, message: v1::RebalanceRequest) -> Result<v1::PlacementResponse, ClientError> {
        self.unary(self.change(), message, rpc::placement::REBALANCE).await
    }

    /// What each node stores.
    pub async fn shares(&self) -> Result<v1::SharesResponse, ClientError> {
        let plan = self.look();
        self.unary(Plan { attempt: plan.attempt * 2, ..plan }, v1::SharesRequest {}, rpc::placement::SHARES).await
    }

    /// What automatic repair is doing or waiting for.
    pub async fn repair_status(&self) -> Result<v1::RepairResponse, ClientError> {
        let plan = self.look();
        self.unary(Plan { attempt: plan.attempt * 2, ..plan }, v1::RepairStatusRequest {}, rpc::repair::STATUS).await
    }

    /// Lets no further automatic move or split begin.
    pub async fn pause_repair(&self) -> Result<v1::RepairResponse, ClientError> {
        self.unary(self.change(), v1::PauseRepairRequest {}, rpc::repair::PAUSE).await
    }

    /// Ends a pause of automatic repair.
    pub async fn resume_repair(&self) -> Result<v1::RepairResponse, ClientError> {
        self.unary(self.change(), v1::ResumeRepairRequest {}, rpc::repair::RESUME).await
    }

    /// Adds an audit group for a region.
    pub async fn add_audit_group(
        &self,
        message: v1::AddAuditGroupRequest,
    ) -> Result<v1::AddAuditGroupResponse, ClientError> {
        self.unary(self.change(), message, rpc::placement::ADD_AUDIT_GROUP).await
    }

    /// The cluster's feature level, and which levels its nodes know.
    pub async fn upgrade_status(&self) -> Result<v1::UpgradeResponse, ClientError> {
        let plan = self.look();
        self.unary(Plan { attempt: plan.attempt * 2, ..plan }, v1::UpgradeStatusRequest {}, rpc::upgrades::STATUS).await
    }

    /// Raises the feature level, for good.
    pub async fn raise_level(&self, message: v1::RaiseLevelRequest) -> Result<v1::UpgradeResponse, ClientError> {
        self.unary(self.change(), message, rpc::upgrades::RAISE).await
    }

    /// Which group has which slots, and how far the last move is.
    pub async fn slots_status(&self) -> Result<v1::SlotsResponse, ClientError> {
        self.unary(self.look(), v1::SlotsStatusRequest {}, rpc::slots::STATUS).await
    }

    /// Adds a records group without slots.
    pub async fn add_group(&self, message: v1::AddGroupRequest) -> Result<v1::SlotsResponse, ClientError> {
        self.unary(self.change(), message, rpc::slots::ADD_GROUP).await
    }

    /// Orders that slots go to a group; the cluster moves them by itself.
    pub async fn move_slots(&self, message: v1::MoveSlotsRequest) -> Result<v1::SlotsResponse, ClientError> {
        self.unary(self.change(), message, rpc::slots::MOVE).await
    }

    /// Orders that half of a group's slots go to a new group.
    pub async fn split_group(&self, message: v1::SplitGroupRequest) -> Result<v1::SlotsResponse, ClientError> {
        self.unary(self.change(), message, rpc::slots::SPLIT).await
    }

    /// Removes a records group that has no slots.
    pub async fn remove_group(&self, message: v1::RemoveGroupRequest) -> Result<v1::SlotsResponse, ClientError> {
        self.unary(self.change(), message, rpc::slots::REMOVE_GROUP).await
    }

    /// Calls off what is left of the move that is under way.
    pub async fn stop_move(&self) -> Result<v1::SlotsResponse, ClientError> {
        self.unary(self.change(), v1::StopMoveRequest {}, rpc::slots::STOP).await
    }

    /// How the backups stand of the node that answers; [`Self::per_endpoint`] asks a certain one.
    pub async fn backup_status(&self) -> Result<v1::BackupsResponse, ClientError> {
        self.unary(self.look(), v1::BackupStatusRequest {}, rpc::backups::STATUS).await
    }

    /// Has the node that answers begin a backup.
    pub async fn take_backup(&self) -> Result<v1::BackupsResponse, ClientError> {
        self.unary(self.change(), v1::TakeBackupRequest {}, rpc::backups::TAKE).await
    }

    /// All that the node which answers tells of how it does.
    pub async fn report(&self) -> Result<v1::ReportResponse, ClientError> {
        let plan = self.look();
        self.unary(Plan { attempt: plan.attempt * 2, ..plan }, v1::ReportRequest {}, rpc::watch::REPORT).await
    }

    /// What has happened to the cluster, as far as the node which answers has seen.
    pub async fn events(&self, message: v1::NodeEventsRequest) -> Result<v1::NodeEventsResponse, ClientError> {
        self.unary(self.look(), message, rpc::watch::EVENTS).await
    }
}
