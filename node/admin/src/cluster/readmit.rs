//! Readmits a damaged or removed node under its old id (decision 55). Nothing is stored: each call inspects the cluster
//! and takes the remaining steps.

use std::time::Duration;

use model::base::error::Invalid;
use model::base::ids::{GroupId, NodeId};
use model::base::known_bugs::injected;
use model::cluster::level::Level;
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use proto::peer::DescribeReply;
use proto::v1 as message;
use raft::group::{Group, Step};
use raft::network::CONNECT_TIMEOUT;

use crate::cluster::{ClusterService, READMIT};

/// A call reports its progress after this time at the latest.
const ROUND: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

struct Readmission<'a> {
    service: &'a ClusterService,
    node: NodeId,
    address: String,
    waiting_for: String,
}

impl ClusterService {
    pub(super) async fn readmit_node(
        &self,
        admitted: &Admitted,
        request: message::ReadmitNodeRequest,
    ) -> Result<Released<message::ReadmitNodeResponse>, ApiError> {
        let (node, directory) = (NodeId(request.node), self.groups.get(GroupId::Directory)?);
        let known = directory.read(|state| state.nodes())?.into_iter().find(|known| known.node == node);
        let known = known.ok_or_else(|| Invalid::new("node", format!("node {node} has never been a member")))?;
        let mut readmission = Readmission { service: self, node, address: known.address, waiting_for: String::new() };
        let round = async {
            let time = ROUND.min(admitted.left()? * 3 / 4);
            let ended = tokio::time::timeout(time, Box::pin(readmission.run())).await;
            match ended {
                Ok(done) => done.map(|()| String::new()),
                Err(_) => Ok::<_, ApiError>(readmission.waiting_for.clone()),
            }
        };
        let waiting_for = self.operations.administer(READMIT, admitted, round).await?;
        Ok(Released::without_record_data(message::ReadmitNodeResponse { waiting_for }))
    }
}

impl Readmission<'_> {
    async fn run(&mut self) -> Result<(), ApiError> {
        let (node, groups) = (self.node, self.service.groups.clone());
        let all: Vec<Group> = groups.iter().cloned().collect();
        let description = loop {
            self.waiting_for = format!("node {node} to restart at {}", self.address);
            match self.describe().await?.filter(|description| !description.is_damaged) {
                Some(description) if !description.is_unconfirmed => break description,
                // An unconfirmed data directory may yet turn out to be outdated.
                Some(_) => {
                    self.waiting_for = format!("the directory's voters to confirm the data directory of node {node}");
                    tokio::time::sleep(POLL_INTERVAL).await;
                    continue;
                }
                None => {}
            }
            for group in &all {
                self.change(group, Step::Remove(node)).await?;
            }
            self.waiting_for = format!("node {node} to restart at {}", self.address);
            tokio::time::sleep(POLL_INTERVAL).await;
        };
        let layout = groups.layout()?;
        if layout.as_ref().is_some_and(|layout| layout.ports.contains_key(&node)) {
            return self.seed_port(groups.get(GroupId::Directory)?).await;
        }
        let mut node_groups = all;
        if let Some(layout) = &layout {
            // A group that was added after the last rebalance may be unlisted, and then stays on its founders.
            let added = groups.get(GroupId::Directory)?.read(|state| state.added())?;
            let is_founder = |group| added.get(&group).is_some_and(|founders| founders.contains_key(&node));
            node_groups.retain(|group| layout.holds(node, group.id()).unwrap_or_else(|| is_founder(group.id())));
        }
        for group in &node_groups {
            self.change(group, Step::AddLearner(node, self.address.clone())).await?;
        }
        for group in &node_groups {
            group.linearize(ROUND * 2).await?;
            let is_holder = layout.is_some() && group.id() != GroupId::Directory;
            let votes = is_holder || (lacks_a_voter(group) && description.port.is_empty());
            if votes && !injected("readmitted-node-stays-a-learner") {
                self.change(group, Step::Promote(node)).await?;
            }
        }
        Ok(())
    }

    /// Makes a port node a temporary learner of the directory, until it has its own mirror. It needs the directory to
    /// find the nodes that it mirrors the groups from.
    async fn seed_port(&mut self, directory: &Group) -> Result<(), ApiError> {
        while !self.describe().await?.is_some_and(|description| description.mirrors.contains(&directory.id().number()))
        {
            self.change(directory, Step::AddLearner(self.node, self.address.clone())).await?;
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        self.change(directory, Step::Remove(self.node)).await
    }

    async fn change(&mut self, group: &Group, step: Step) -> Result<(), ApiError> {
        let verb = if matches!(step, Step::Remove(_)) { "leave" } else { "catch up with" };
        self.waiting_for = format!("node {} to {verb} {}", self.node, group.id());
        Ok(group.change(&step, ROUND * 2).await?)
    }

    /// None if nothing answers at the node's address.
    async fn describe(&self) -> Result<Option<DescribeReply>, ApiError> {
        let (router, Self { node, address, .. }) = (self.service.groups.router(), self);
        let Ok(description) = router.describe(address, CONNECT_TIMEOUT).await else { return Ok(None) };
        let level = self.service.groups.get(GroupId::Directory)?.machine().level();
        let fault = if description.node != node.0 || !router.is_of_this_cluster(&description) {
            format!("the node at {address} is not node {node} of this cluster, or is from before a restore")
        } else if Level::told(description.level) < level {
            format!("node {node} does not know feature level {level}; upgrade it first")
        } else {
            return Ok(Some(description));
        };
        Err(Invalid::new("node", fault).into())
    }
}

/// Whether the group has an even number of voters, so that the readmitted node should become one.
fn lacks_a_voter(group: &Group) -> bool {
    group.status().voters.len().is_multiple_of(2)
}
