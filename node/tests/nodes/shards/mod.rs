//! Partial replication. Start a cluster in any way and call [`Cluster::sharded`], such as `Cluster::start().sharded()`
//! or `Cluster::gated_with(&[OPERATOR, ..]).sharded()`. Data that is written before is migrated.

mod audit;
mod backups;
mod catching_up;
mod documents;
mod growth;
mod joining;
mod journal;
mod lane;
mod lists;
mod new_lookouts;
mod placement;
mod pointers;
pub(crate) mod ports;
mod records;
mod recovery;
mod repair;
mod retention;

use model::access::function::Function;
use model::base::ids::{GroupId, NodeId};
use proto::v1;
use raft::group::Group;

use crate::cluster::people::{Person, call};
use crate::cluster::{Cluster, until};

/// The port node of [`Cluster::sharded`]. It gets `Cluster::spools`, if they are set before.
pub const PORT: usize = 6;
/// A cluster with authentication needs this user among its staff.
pub const OPERATOR: (&str, &[Function]) = ("operator", &[Function::ClusterAdministration, Function::ClusterStatus]);

impl Cluster {
    /// Five core nodes and [`PORT`]. All five vote in the directory, and nodes 1 to 3 in `audit-0`. Each of the two
    /// records groups has two of those three, and node 4 or 5.
    pub fn sharded(self) -> Self {
        self.grown(2, 1)
    }

    /// Adds core nodes and then ports, and rebalances. Six core nodes have two audit groups.
    pub fn grown(mut self, cores: usize, ports: usize) -> Self {
        let add = (0..cores + ports).map(|number| self.join(number >= cores)).collect();
        self.rebalance(v1::RebalanceRequest { add, ..Default::default() });
        self
    }

    /// Adds node 4, a port, as a learner of every group. The cluster stays fully replicated.
    pub fn add_port_as_learner(&mut self) {
        self.join(true);
        let request = v1::AddNodeRequest { node: 4, address: self.address(4).into(), learner: true };
        self.operate(async |operator| {
            let is_added = async || call!(&operator, cluster_client::ClusterClient.add_node(request.clone())).is_ok();
            until("the port is a learner", is_added).await;
            until("the port is ready", async || self.node(4).ready()).await;
        });
    }

    /// Runs a client as [`OPERATOR`], on the first node that runs.
    pub fn operate<T>(&self, work: impl AsyncFnOnce(Person) -> T) -> T {
        let session = self.is_gated().then(|| self.signed_on(OPERATOR.0));
        self.run(self.running()[0], async |channel| {
            let operator = Person::new(&channel, OPERATOR.0);
            let operator = match session {
                Some(session) => operator.in_session(&session, "test"),
                None => operator,
            };
            work(operator).await
        })
    }

    /// Rebalances, and waits until every running member is ready and reads the copies that the layout gives it.
    pub fn rebalance(&self, request: v1::RebalanceRequest) {
        self.operate(async |operator| {
            let begun = call!(&operator, placement_client::PlacementClient.rebalance(request)).unwrap();
            let is_settled = |node: usize| {
                let groups = self.node(node).groups();
                let applied = self.group(node, GroupId::Directory).read(|state| state.placement()).unwrap();
                let Some(layout) = groups.layout().unwrap() else { return false };
                let is_placed = |it: &Group| layout.holds(NodeId(node as u64), it.id()) != Some(it.is_mirror());
                applied.is_some_and(|it| it.reached && it.id.to_string() == begun.id)
                    && groups.iter().all(is_placed)
                    && self.node(node).ready()
            };
            let members = || {
                let applied = |node| self.group(node, GroupId::Directory).read(|state| state.placement()).unwrap();
                let applied =
                    self.running().into_iter().filter_map(applied).find(|it| it.id.to_string() == begun.id)?;
                Some(applied.placement.members)
            };
            until("the rebalance is done", async || {
                let Some(members) = members() else { return false };
                self.running().into_iter().filter(|node| members.contains_key(&NodeId(*node as u64))).all(is_settled)
            })
            .await;
        });
    }

    /// A node's replica or mirror of a group.
    pub fn group(&self, node: usize, group: GroupId) -> &Group {
        self.node(node).groups().get(group).unwrap()
    }

    /// The voters of a group, whether they run or not.
    pub fn holders(&self, group: GroupId) -> Vec<usize> {
        let seen = self.running().into_iter().map(|node| self.group(node, group).status());
        seen.max_by_key(|status| status.applied).unwrap().voters.iter().map(|node| node.0 as usize).collect()
    }

    /// Stops two replicas of a records group, so that it alone loses its quorum, and returns them for
    /// [`Self::restart`]. Waits until the other groups serve again. The third replica still answers queries that need
    /// no quorum.
    pub fn lose(&mut self, group: GroupId) -> [usize; 2] {
        let others: Vec<GroupId> = self.node(self.running()[0]).groups().ids().filter(|id| *id != group).collect();
        let holders = self.holders(group);
        let keeps_quorum = |voters: Vec<usize>, pair: &[usize; 2]| {
            voters.iter().filter(|voter| !pair.contains(voter)).count() * 2 > voters.len()
        };
        let is_harmless = |pair: &[usize; 2]| others.iter().all(|id| keeps_quorum(self.holders(*id), pair));
        let pairs = [[1, 2], [0, 2], [0, 1]].map(|pair| pair.map(|at| holders[at]));
        let pair = pairs.into_iter().find(is_harmless).expect("two replicas that no other group needs");
        for node in pair {
            self.cut_off(node);
        }
        self.run(self.running()[0], async |_| {
            for (node, id) in self.running().into_iter().flat_map(|node| others.iter().map(move |id| (node, *id))) {
                let serves = async || self.group(node, id).linearize(std::time::Duration::from_secs(1)).await.is_ok();
                until("the other groups serve", serves).await;
            }
        });
        pair
    }
}
