//! Acts as a member of the measured cluster: requests entries and read barriers from the audit log's leader, as nodes
//! do.

use std::time::Duration;

use model::base::codec;
use model::base::ids::{GroupId, RequestId};
use model::base::time::{Clock, UnixMillis};
use model::command::append::AppendEvents;
use model::command::envelope::Envelope;
use model::command::{Command, Outcome};
use proto::peer;
use proto::peer::peer_client::PeerClient;
use tonic::transport::Channel;

use crate::clients::{WallClock, network};
use crate::cluster::{Cluster, Node};
use crate::error::BenchError;

/// The log that answers wait for.
pub const AUDIT_LOG: GroupId = GroupId::Audit(0);
const CONNECT_MAX: Duration = Duration::from_secs(5);

/// A node's client of the audit log's leader.
#[derive(Clone)]
pub struct Member {
    leader: PeerClient<Channel>,
    entry: peer::ProposeRequest,
}

impl Member {
    /// Acts as a node, using its certificate and the cluster's key.
    pub fn new(cluster: &Cluster, node: &Node, leader: &Node) -> Result<Self, BenchError> {
        let (id, keyring) = cluster.secrets()?;
        let route = peer::Route {
            epoch: Default::default(),
            cluster: id.0.to_vec().into(),
            from: node.id,
            to: leader.id,
            group: AUDIT_LOG.number(),
            clock_ms: WallClock.now().0,
            key_check: keyring.check().0.to_vec().into(),
        };
        let command = Command::AppendEvents(AppendEvents { events: Vec::new() });
        let (request, time) = (RequestId([0; 16]), UnixMillis(0));
        let envelope = Envelope { request, caller: None, decision: None, time, command, signature: None };
        let envelope = codec::encode(&envelope).map_err(|error| BenchError::read("an entry", error))?;
        let network = network(cluster.files_of(&format!("node-{}", node.id)))?;
        let channel = proto::transport::channel(network, &leader.grpc, None, CONNECT_MAX);
        let leader = PeerClient::new(channel.map_err(|error| BenchError::read(leader.grpc.as_str(), error))?);
        Ok(Self { leader, entry: peer::ProposeRequest { route: Some(route), envelope: envelope.into() } })
    }

    /// Has the leader confirm its quorum, as it does before a linearizable read.
    pub async fn passes_the_barrier(&self) -> Result<(), BenchError> {
        let route = self.entry.route.clone().map(|route| peer::Route { clock_ms: WallClock.now().0, ..route });
        let reply = self.leader.clone().read_index(peer::ReadIndexRequest { route }).await;
        let fault = reply.map_err(|status| BenchError::read("the barrier", status))?.into_inner().fault;
        fault.map_or(Ok(()), |fault| Err(BenchError::read("the barrier", format!("{fault:?}"))))
    }

    /// Proposes an entry without events. It takes the same path as one with events, but leaves the audit tree
    /// unchanged.
    pub async fn makes_an_entry(&self) -> Result<(), BenchError> {
        let reply = self.leader.clone().propose(self.entry.clone()).await;
        let reply = reply.map_err(|status| BenchError::read("an entry without events", status))?.into_inner();
        match (reply.fault, codec::decode(&reply.outcome)) {
            (None, Ok(Outcome::Appended(_))) => Ok(()),
            (fault, outcome) => Err(BenchError::read("an entry without events", format!("{fault:?}, {outcome:?}"))),
        }
    }
}
