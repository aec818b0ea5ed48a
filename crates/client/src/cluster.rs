//! Cluster management calls.

use proto::{rpc, v1};

use crate::{Client, ClientError};

impl Client {
    /// Groups and nodes as one node sees them.
    pub async fn status(&self) -> Result<v1::StatusResponse, ClientError> {
        let message = v1::StatusRequest {};
        let plan = self.look();
        self.unary(plan, message, rpc::cluster::STATUS).await
    }

    /// Adds a node to the cluster.
    pub async fn add_node(&self, message: v1::AddNodeRequest) -> Result<v1::MembershipResponse, ClientError> {
        self.unary(self.change(), message, rpc::cluster::ADD_NODE).await
    }

    /// Readmits a damaged or removed node. Repeat it until the response has nothing pending.
    pub async fn readmit_node(&self, message: v1::ReadmitNodeRequest) -> Result<v1::ReadmitNodeResponse, ClientError> {
        self.unary(self.change(), message, rpc::cluster::READMIT_NODE).await
    }

    /// Removes a node from the cluster.
    pub async fn remove_node(&self, message: v1::RemoveNodeRequest) -> Result<v1::MembershipResponse, ClientError> {
        self.unary(self.change(), message, rpc::cluster::REMOVE_NODE).await
    }

    /// Transfers a group's leadership to a node.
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

    /// Lists the data encryption keys.
    pub async fn list_keys(&self) -> Result<v1::KeysResponse, ClientError> {
        let message = v1::ListKeysRequest {};
        let plan = self.look();
        self.unary(plan, message, rpc::cluster::LIST_KEYS).await
    }

    /// Activates a newer root key.
    pub async fn rotate_root(&self, message: v1::RotateRootRequest) -> Result<v1::KeysResponse, ClientError> {
        self.unary(self.change(), message, rpc::cluster::ROTATE_ROOT).await
    }

    /// Rotates data encryption keys.
    pub async fn rotate_keys(&self, message: v1::RotateKeysRequest) -> Result<v1::KeysResponse, ClientError> {
        self.unary(self.change(), message, rpc::cluster::ROTATE_KEYS).await
    }
}
