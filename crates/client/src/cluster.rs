//! Calls that look after the cluster.

use proto::{rpc, v1};

use crate::{Client, ClientError};

impl Client {
    /// Groups and nodes as one node sees them.
    pub async fn status(&self) -> Result<v1::StatusResponse, ClientError> {
        let message = v1::StatusRequest {};
        let plan = self.look();
        self.unary(plan, message, rpc::cluster::STATUS).await
    }

    /// Takes a node into the cluster.
    pub async fn add_node(&self, message: v1::AddNodeRequest) -> Result<v1::MembershipResponse, ClientError> {
        self.unary(self.change(), message, rpc::cluster::ADD_NODE).await
    }

    /// Brings a damaged or removed node back. Repeat it until the answer waits for nothing.
    pub async fn readmit_node(&self, message: v1::ReadmitNodeRequest) -> Result<v1::ReadmitNodeResponse, ClientError> {
        self.unary(self.change(), message, rpc::cluster::READMIT_NODE).await
    }

    /// Takes a node out of the cluster.
    pub async fn remove_node(&self, message: v1::RemoveNodeRequest) -> Result<v1::MembershipResponse, ClientError> {
        self.unary(self.change(), message, rpc::cluster::REMOVE_NODE).await
    }

    /// Hands the lead of a group to a node.
    pub async fn transfer_leader(
        &self,
        message: v1::TransferLeaderRequest,
    ) -> Result<v1::TransferLeaderResponse, ClientError> {
        self.unary(self.change(), message, rpc::cluster::TRANSFER_LEADER).await
    }

    /// Takes a snapshot now.
    pub async fn snapshot(&self, message: v1::SnapshotRequest) -> Result<v1::SnapshotResponse, ClientError> {
        self.unary(self.change(), message, rpc::cluster::SNAPSHOT).await
    }

    /// The keys of data.
    pub async fn list_keys(&self) -> Result<v1::KeysResponse, ClientError> {
        let message = v1::ListKeysRequest {};
        let plan = self.look();
        self.unary(plan, message, rpc::cluster::LIST_KEYS).await
    }

    /// Puts a newer root key in force.
    pub async fn rotate_root(&self, message: v1::RotateRootRequest) -> Result<v1::KeysResponse, ClientError> {
        self.unary(self.change(), message, rpc::cluster::ROTATE_ROOT).await
    }

    /// Replaces keys of data.
    pub async fn rotate_keys(&self, message: v1::RotateKeysRequest) -> Result<v1::KeysResponse, ClientError> {
        self.unary(self.change(), message, rpc::cluster::ROTATE_KEYS).await
    }
}
