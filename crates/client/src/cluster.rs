//! Cluster management calls.

use proto::{rpc, v1};

use crate::macros::calls;
use crate::{Client, ClientError};

calls! { cluster:
    changes {
        /// Adds a node to the cluster.
        add_node = ADD_NODE(AddNodeRequest) -> MembershipResponse;
        /// Readmits a damaged or removed node. Repeat it until the response has nothing pending.
        readmit_node = READMIT_NODE(ReadmitNodeRequest) -> ReadmitNodeResponse;
        /// Removes a node from the cluster.
        remove_node = REMOVE_NODE(RemoveNodeRequest) -> MembershipResponse;
        /// Transfers a group's leadership to a node.
        transfer_leader = TRANSFER_LEADER(TransferLeaderRequest) -> TransferLeaderResponse;
        /// Takes a snapshot now.
        snapshot = SNAPSHOT(SnapshotRequest) -> SnapshotResponse;
        /// Activates a newer root key.
        rotate_root = ROTATE_ROOT(RotateRootRequest) -> KeysResponse;
        /// Rotates data encryption keys.
        rotate_keys = ROTATE_KEYS(RotateKeysRequest) -> KeysResponse;
    }
}

impl Client {
    /// Groups and nodes as one node sees them.
    pub async fn status(&self) -> Result<v1::StatusResponse, ClientError> {
        let message = v1::StatusRequest {};
        let plan = self.status_plan();
        self.unary(plan, message, rpc::cluster::STATUS).await
    }

    /// Lists the data encryption keys.
    pub async fn list_keys(&self) -> Result<v1::KeysResponse, ClientError> {
        let message = v1::ListKeysRequest {};
        let plan = self.status_plan();
        self.unary(plan, message, rpc::cluster::LIST_KEYS).await
    }
}
