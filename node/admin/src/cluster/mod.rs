//! Cluster administration. Status needs no audit log, so an operator can diagnose a cluster that serves nothing else.
//! Each change is audited before it is made, and its outcome afterwards.

pub(crate) mod readmit;
pub(crate) mod time;
mod upgrades;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use model::access::function::Function;
use model::audit::event::{EventKind, Verdict};
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::{GroupId, NodeId, to_hex};
use model::cluster::ailment::Ailments;
use model::cluster::level::Level;
use model::keys::data_key::{DataKey, KeySet, newest};
use node_core::audit::Released;
use node_core::cluster::placement::report;
use node_core::cluster::scale::Replicas;
use node_core::gate::{Admitted, Need};
use node_core::records::Records;
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::requests::terms::number;
use node_core::services::requests::{Call, Requests};
use node_core::services::shards::Shards;
use node_core::services::shards::health::Health;
use node_core::services::writing::operations::Operations;
use proto::v1 as message;
use raft::error::GroupError;
use raft::group::{Group, Step};
use raft::groups::Groups;

/// Log entries kept after a manual snapshot, for members that lag by a heartbeat.
const SNAPSHOT_TAIL: u64 = 16;
/// Timeout for probing a peer.
const PROBE: Duration = Duration::from_millis(500);

/// Serves membership, keys and upgrades.
#[derive(Clone)]
pub struct ClusterService {
    pub(crate) groups: Groups,
    pub(crate) replicas: Replicas,
    pub(crate) records: Records,
    pub(crate) shards: Arc<Shards>,
    pub(crate) health: Arc<Health>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) operations: Arc<Operations>,
}

rpcs! { cluster_server::Cluster for ClusterService, |service, admitted, call, it| {
    add_node as ADD: Call::new("cluster_add_node", EventKind::Administration, Function::ClusterAdministration),
        audit ["node" = number(it.node), "address" = it.address.clone()]
        => service.add_node(admitted, it).await;
    remove_node as REMOVE:
        Call::new("cluster_remove_node", EventKind::Administration, Function::ClusterAdministration),
        audit ["node" = number(it.node)]
        => service.remove_node(admitted, it).await;
    readmit_node as READMIT:
        Call::new("cluster_readmit_node", EventKind::Administration, Function::ClusterAdministration),
        audit ["node" = number(it.node)]
        => service.readmit_node(admitted, it).await;
    transfer_leader as TRANSFER:
        Call::new("cluster_transfer_leader", EventKind::Administration, Function::ClusterAdministration),
        audit ["group" = it.group.clone(), "to" = number(it.to)]
        => service.transfer_leader(admitted, it).await;
    snapshot as SNAPSHOT: Call::new("cluster_snapshot", EventKind::Administration, Function::ClusterAdministration),
        audit ["group" = it.group.clone()]
        => service.snapshot(admitted, it).await;
    rotate_root as ROTATE_ROOT:
        Call::new("cluster_rotate_root", EventKind::Administration, Function::ClusterAdministration),
        audit ["to" = number(it.to)]
        => service.rotate_root(admitted, it).await;
    rotate_keys as ROTATE_KEYS:
        Call::new("cluster_rotate_keys", EventKind::Administration, Function::ClusterAdministration),
        audit ["set" = it.set.clone()]
        => service.rotate_keys(admitted, it).await;
    status: Call { name: "cluster_status", kind: EventKind::Administration, need: Need::Status },
        audit []
        => service.status().await;
    list_keys as LIST_KEYS: Call { name: "cluster_list_keys", kind: EventKind::Administration, need: Need::Status },
        audit []
        => service.list_keys(admitted).await;
} }

impl ClusterService {
    /// The cluster's members, ports included. Under full replication a node that is still in any group counts.
    fn member_addresses(&self) -> Result<BTreeMap<NodeId, String>, GroupError> {
        match self.groups.layout()? {
            Some(_) => self.groups.members(),
            None => Ok(self.groups.iter().flat_map(|group| group.status().addresses).collect()),
        }
    }

    fn group_status(&self, group: &Group) -> message::GroupStatus {
        let status = group.status();
        let indexed = self.replicas.get(group.id()).map_or(0, |replica| replica.covered());
        message::GroupStatus {
            group: group.id().to_string(),
            role: if group.is_mirror() { "mirror" } else { status.role.name() }.to_string(),
            leader: status.leader.map_or(0, |leader| leader.0),
            term: status.term,
            last_log: status.last_log,
            committed: status.committed,
            applied: status.applied,
            snapshot: status.snapshot,
            purged: status.purged,
            voters: status.voters.iter().map(|node| node.0).collect(),
            learners: status.learners.iter().map(|node| node.0).collect(),
            indexed,
            lag: status.matched.iter().map(|(node, at)| message::Lag { node: node.0, matched: *at }).collect(),
        }
    }

    pub(crate) async fn status(&self) -> Result<Released<message::StatusResponse>, ApiError> {
        self.status_of(self.member_addresses()?).await
    }

    /// The status in a node's report. `doctor` polls every node, so a port leaves out the other ports.
    pub(crate) async fn status_for_report(&self) -> Result<Released<message::StatusResponse>, ApiError> {
        let (mut addresses, me) = (self.member_addresses()?, self.groups.router().me());
        if let Some(layout) = self.groups.layout()?.filter(|layout| layout.ports.contains_key(&me)) {
            addresses.retain(|node, _| *node == me || !layout.ports.contains_key(node));
        }
        self.status_of(addresses).await
    }

    async fn status_of(
        &self,
        addresses: BTreeMap<NodeId, String>,
    ) -> Result<Released<message::StatusResponse>, ApiError> {
        let router = self.groups.router();
        let probes = addresses.into_iter().map(|(node, address)| async move {
            let reported = match node == router.me() {
                true => Some(router.ailments_of(node)),
                false => router.describe(&address, PROBE).await.ok().map(|reported| Ailments(reported.ailments)),
            };
            let ailments = reported.unwrap_or_default().iter().map(|ailment| ailment.to_string()).collect();
            message::NodeStatus { node: node.0, address, reachable: reported.is_some(), ailments }
        });
        let nodes = futures_util::future::join_all(probes).await;
        Ok(Released::without_record_data(message::StatusResponse {
            cluster_id: router.cluster().to_string(),
            node: router.me().0,
            version: env!("CARGO_PKG_VERSION").to_string(),
            groups: self.groups.iter().map(|group| self.group_status(group)).collect(),
            nodes,
            ready: self.health.ready(),
            epoch: to_hex(router.epoch().told()),
        }))
    }

    fn members(&self) -> message::MembershipResponse {
        let members = |group: &Group| {
            let status = group.status();
            message::GroupMembers {
                group: group.id().to_string(),
                voters: status.voters.iter().map(|node| node.0).collect(),
                learners: status.learners.iter().map(|node| node.0).collect(),
            }
        };
        message::MembershipResponse { groups: self.groups.iter().map(members).collect() }
    }

    /// Adds a node to every group, or under partial replication to the directory: as a learner first, then as a voter.
    async fn add_node(
        &self,
        admitted: &Admitted,
        request: message::AddNodeRequest,
    ) -> Result<Released<message::MembershipResponse>, ApiError> {
        let node = node_id("node", request.node)?;
        let responder = self.joining("address", &request.address).await;
        if self.was_removed(node)? {
            return Err(reused_id_error("node", node));
        }
        let responder = responder?;
        if responder != node {
            return Err(Invalid::new("address", format!("node {responder} answers there, not node {node}")).into());
        }
        let votes = |group: &Group| group.status().voters.contains(&node);
        if request.learner && self.groups.iter().any(votes) {
            return Err(Invalid::new("learner", format!("node {node} is a voter already")).into());
        }
        if let Some(layout) = self.groups.layout()? {
            if layout.ports.contains_key(&node) {
                return Err(Invalid::new("node", format!("node {node} is a port node of this cluster already")).into());
            }
            self.operations.administer(ADD, admitted, self.add_to_directory(admitted, node, &request)).await?;
            return Ok(Released::without_record_data(self.members()));
        }
        let mut steps = vec![Step::AddLearner(node, request.address.clone())];
        if !request.learner {
            steps.push(Step::Promote(node));
        }
        self.operations.administer(ADD, admitted, self.change_every_group(admitted, &steps)).await?;
        Ok(Released::without_record_data(self.members()))
    }

    async fn add_to_directory(
        &self,
        admitted: &Admitted,
        node: NodeId,
        request: &message::AddNodeRequest,
    ) -> Result<(), ApiError> {
        let (groups, directory) = (&self.groups, self.groups.get(GroupId::Directory)?);
        directory.change(&Step::AddLearner(node, request.address.clone()), admitted.left()?).await?;
        // The node serves requests, and may lead the directory, only once it has a copy of every group.
        loop {
            let description = groups.router().describe(&request.address, PROBE).await.ok().as_ref().map(report);
            let lacked = groups
                .ids()
                .find(|group| !description.as_ref().is_some_and(|description| description.has_copy(*group)));
            let Some(group) = lacked else { break };
            if admitted.left().unwrap_or_default() < PROBE * 2 {
                let reason = format!("node {node} has joined and is building its mirror; run the command again");
                return Err(GroupError::Unknown { group, reason }.into());
            }
            tokio::time::sleep(PROBE).await;
        }
        if !request.learner {
            directory.change(&Step::Promote(node), admitted.left()?).await?;
        }
        Ok(())
    }

    /// Removes a node under partial replication. One that is in the placement, is a port or holds a group is refused.
    async fn remove_from_directory(&self, admitted: &Admitted, node: NodeId) -> Result<(), ApiError> {
        let applied = self.shards.directory(admitted, |state| state.placement()).await?;
        let (groups, directory) = (&self.groups, self.groups.get(GroupId::Directory)?);
        let is_placed = applied.is_some_and(|it| it.placement.members.contains_key(&node))
            || groups.layout()?.is_some_and(|layout| layout.ports.contains_key(&node))
            || groups.records().chain(groups.audit()).any(|group| group.status().addresses.contains_key(&node));
        if is_placed {
            let text =
                format!("node {node} is part of the placement; use `portcullis cluster rebalance --drain {node}`");
            return Err(Refusal::new(RefusalCode::WrongState, text).into());
        }
        Ok(directory.change(&Step::Remove(node), admitted.left()?).await?)
    }

    /// Refuses to remove a node that an unfinished placement includes: the placement would add it again, or wait for
    /// it for ever.
    async fn remove_from_every_group(&self, admitted: &Admitted, node: NodeId) -> Result<(), ApiError> {
        let applied = self.shards.directory(admitted, |state| state.placement()).await?;
        if applied.is_some_and(|it| !it.reached && it.placement.members.contains_key(&node)) {
            let text = format!(
                "node {node} is part of a placement that is under way; \
                 use `portcullis cluster placement apply --remove {node}`"
            );
            return Err(Refusal::new(RefusalCode::WrongState, text).into());
        }
        self.change_every_group(admitted, &[Step::Remove(node)]).await
    }

    /// Completes each step in every group before the next, so that no node leads one group while it lacks another. A
    /// failure rolls nothing back and reports an unknown outcome. Steps are idempotent, so the command can be rerun.
    async fn change_every_group(&self, admitted: &Admitted, steps: &[Step]) -> Result<(), ApiError> {
        let mut begun = BTreeSet::new();
        for step in steps {
            for group in self.groups.iter() {
                let changed = match admitted.left() {
                    Ok(left) => group.change(step, left).await.map_err(ApiError::from),
                    Err(late) => Err(late),
                };
                match changed {
                    Ok(()) => {
                        begun.insert(group.id());
                    }
                    Err(error) if begun.is_empty() => return Err(error),
                    Err(error) => {
                        let begun = begun.iter().map(GroupId::to_string).collect::<Vec<_>>().join(", ");
                        let reason = format!("{}; changed so far: {begun}; run the command again", error.as_cause());
                        return Err(GroupError::Unknown { group: group.id(), reason }.into());
                    }
                }
            }
        }
        Ok(())
    }

    fn is_member(&self, node: NodeId) -> Result<bool, GroupError> {
        Ok(self.member_addresses()?.contains_key(&node))
    }

    /// Whether a node is a former member. The directory remembers every node that has been one.
    pub(crate) fn was_removed(&self, node: NodeId) -> Result<bool, ApiError> {
        let known = self.groups.get(GroupId::Directory)?.read(|state| state.nodes())?;
        Ok(!self.is_member(node)? && known.iter().any(|known| known.node == node))
    }

    /// The joining node at an address.
    pub(crate) async fn joining(&self, field: &str, address: &str) -> Result<NodeId, ApiError> {
        let router = self.groups.router();
        let description = router.describe(address, raft::network::CONNECT_TIMEOUT).await.map_err(|status| {
            let text = format!("no node answers at `{address}` ({}); start it with --join first", status.message());
            Invalid::new(field, text)
        })?;
        if !router.is_of_this_cluster(&description) {
            return Err(Invalid::new(
                field,
                "the node there belongs to another cluster, or to this one before or after a restore".into(),
            )
            .into());
        }
        self.check_level(field, &description)?;
        let node = NodeId(description.node);
        if self.was_removed(node)? { Err(reused_id_error(field, node)) } else { Ok(node) }
    }

    /// Refuses a node whose software version is too old for the cluster.
    pub(crate) fn check_level(&self, field: &str, description: &proto::peer::DescribeReply) -> Result<(), ApiError> {
        let (known, (_, level)) = (Level::told(description.level), self.levels()?);
        if known < level {
            let text =
                format!("the node there knows feature level {known}, and the cluster is at {level}; upgrade it first");
            return Err(Invalid::new(field, text).into());
        }
        Ok(())
    }

    /// Rejects a node that was never a member. Removing a former member again is allowed.
    pub(crate) fn require_known_node(&self, field: &str, node: NodeId) -> Result<(), ApiError> {
        if self.is_member(node)? || self.was_removed(node)? {
            return Ok(());
        }
        Err(Invalid::new(field, format!("node {node} has never been a member of any group")).into())
    }

    /// Refuses while the node has spooled island events: a removed node is stopped next, which would end their upload.
    async fn refuse_spooling(&self, node: NodeId) -> Result<(), ApiError> {
        let Some(address) = self.member_addresses()?.remove(&node) else {
            return Ok(());
        };
        match self.groups.router().describe(&address, PROBE).await.map(|description| description.spooled) {
            Ok(spooled @ 1..) => {
                let text =
                    format!("node {node} has {spooled} events in its spools that the audit log lacks; wait for them");
                Err(Refusal::new(RefusalCode::WrongState, text).into())
            }
            _ => Ok(()),
        }
    }

    async fn remove_node(
        &self,
        admitted: &Admitted,
        request: message::RemoveNodeRequest,
    ) -> Result<Released<message::MembershipResponse>, ApiError> {
        let node = node_id("node", request.node)?;
        self.require_known_node("node", node)?;
        let remove = async {
            self.refuse_spooling(node).await?;
            match self.groups.layout()? {
                Some(_) => self.remove_from_directory(admitted, node).await,
                None => self.remove_from_every_group(admitted, node).await,
            }
        };
        self.operations.administer(REMOVE, admitted, remove).await?;
        Ok(Released::without_record_data(self.members()))
    }

    async fn transfer_leader(
        &self,
        admitted: &Admitted,
        request: message::TransferLeaderRequest,
    ) -> Result<Released<message::TransferLeaderResponse>, ApiError> {
        let group = self.groups.get(request.group.parse::<GroupId>()?)?;
        let to = node_id("to", request.to)?;
        if !group.status().voters.contains(&to) {
            return Err(Invalid::new("to", format!("node {to} is not a voter of {}", group.id())).into());
        }
        let transfer = async { Ok::<_, ApiError>(group.change(&Step::Transfer(to), admitted.left()?).await?) };
        self.operations.administer(TRANSFER, admitted, transfer).await?;
        Ok(Released::without_record_data(message::TransferLeaderResponse { leader: to.0 }))
    }

    async fn snapshot(
        &self,
        admitted: &Admitted,
        request: message::SnapshotRequest,
    ) -> Result<Released<message::SnapshotResponse>, ApiError> {
        let chosen: Vec<&Group> = match request.group.as_str() {
            "" => self.groups.iter().filter(|group| !group.is_mirror()).collect(),
            name => vec![self.groups.get(name.parse::<GroupId>()?)?],
        };
        if let Some(group) = chosen.iter().find(|group| group.is_mirror()) {
            let holders = Vec::from_iter(group.status().voters.iter().map(NodeId::to_string)).join(", ");
            return Err(Invalid::new("group", format!("this node only mirrors it; ask one of nodes {holders}")).into());
        }
        let take = async {
            let mut snapshots = Vec::new();
            for group in chosen {
                let index = group.snapshot(admitted.left()?).await?;
                group.purge(index.saturating_sub(SNAPSHOT_TAIL)).await?;
                snapshots.push(message::GroupSnapshot { group: group.id().to_string(), index });
            }
            Ok::<_, ApiError>(snapshots)
        };
        let snapshots = self.operations.administer(SNAPSHOT, admitted, take).await?;
        Ok(Released::without_record_data(message::SnapshotResponse { snapshots }))
    }

    /// The selected data keys in order of id, and the state of the root keys, from this node's directory replica.
    fn keys(&self, shown: impl Fn(&DataKey) -> bool) -> Result<Released<message::KeysResponse>, ApiError> {
        let directory = self.groups.get(GroupId::Directory)?;
        let (all, register, cluster) =
            directory.read(|state| Ok((state.data_keys()?, state.root_register()?, state.cluster()?)))?;
        let key = |key: &DataKey| message::DataKey {
            id: key.id,
            set: key.bucket.set.to_string(),
            expires: key.bucket.expires.to_string(),
            made_at: key.made.rfc3339(),
            replaced: newest(&all, key.bucket).is_some_and(|newest| newest.id != key.id),
            root: key.wrapped.key,
        };
        let keys = all.iter().filter(|it| shown(it)).map(key).collect();
        let left = cluster.map(|cluster| register.left(&cluster)).unwrap_or_default();
        let members = self.member_nodes()?;
        let held = register.held.iter().filter(|(node, _)| members.contains(*node));
        let roots = message::RootKeys {
            in_force: register.in_force,
            since: register.replaced.map(|(_, since)| since.rfc3339()).unwrap_or_default(),
            oldest: register.oldest,
            left: left.iter().map(ToString::to_string).collect(),
            nodes: held
                .map(|(node, keys)| message::NodeRootKeys {
                    node: node.0,
                    keys: keys.iter().map(|mark| mark.id).collect(),
                })
                .collect(),
        };
        Ok(Released::without_record_data(message::KeysResponse { keys, roots: Some(roots) }))
    }

    /// The members of any group, and the ports.
    fn member_nodes(&self) -> Result<BTreeSet<NodeId>, ApiError> {
        let in_groups = self.groups.iter().flat_map(|group| group.status().addresses.into_keys());
        Ok(in_groups.chain(self.groups.members()?.into_keys()).collect())
    }

    async fn rotate_root(
        &self,
        admitted: &Admitted,
        request: message::RotateRootRequest,
    ) -> Result<Released<message::KeysResponse>, ApiError> {
        let members = self.member_nodes()?;
        let replace = async { self.records.keys().replace_root(request.to, members, admitted.left()?).await };
        self.operations.administer(ROTATE_ROOT, admitted, replace).await?;
        self.keys(|_| false)
    }

    async fn rotate_keys(
        &self,
        admitted: &Admitted,
        request: message::RotateKeysRequest,
    ) -> Result<Released<message::KeysResponse>, ApiError> {
        let set = match request.set.as_str() {
            "" => None,
            text => Some(KeySet::from_code(text).ok_or_else(|| {
                let sets: Vec<&str> = KeySet::ALL.iter().map(|set| set.code()).collect();
                Invalid::new("set", format!("must be one of {}", sets.join(", ")))
            })?),
        };
        let rotate = async { self.records.keys().rotate(set, admitted.left()?).await };
        let made = self.operations.administer(ROTATE_KEYS, admitted, rotate).await?;
        self.keys(|key| made.contains(&key.id))
    }

    async fn list_keys(&self, admitted: &Admitted) -> Result<Released<message::KeysResponse>, ApiError> {
        let keys = self.keys(|_| true)?;
        self.operations.note(LIST_KEYS, admitted, Verdict::Answered, None).await?;
        Ok(keys)
    }
}

fn reused_id_error(field: &str, node: NodeId) -> ApiError {
    let text = format!(
        "node {node} was removed and its ID cannot be reused for a new node: run `portcullis cluster readmit {node}`"
    );
    Invalid::new(field, text).into()
}

fn node_id(field: &str, node: u64) -> Result<NodeId, ApiError> {
    if node == 0 {
        Err(Invalid::new(field, "is missing: node ids begin with 1".into()).into())
    } else {
        Ok(NodeId(node))
    }
}
