//! Asks particular nodes whether they are ready for a step that cannot be undone.

use std::time::Duration;

use futures_util::future::join_all;
use model::audit::archive::Segment;
use model::base::ids::NodeId;
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use super::archive::is_archive_fault;
use super::{Call, Peer, decode, encode};
use crate::error::GroupError;
use crate::group::Group;

/// The name of the call between nodes.
pub(crate) const PROBE: &str = "probe";
const DEADLINE: Duration = Duration::from_secs(10);

/// What a node is asked to confirm about a group.
#[derive(Serialize, Deserialize)]
pub enum Probe {
    /// It can read this segment from its own archive.
    Segment(Segment),
    /// Its search index covers this log index.
    Indexed(u64),
}

impl Group {
    /// Fails, naming a node, unless each of these nodes confirms. This node is not asked.
    pub async fn probe(&self, peers: Vec<(NodeId, String)>, probe: &Probe) -> Result<(), GroupError> {
        let body = encode(self.id(), probe)?.into();
        let call = Call { name: PROBE, body, is_bulk: true, hedge_after: DEADLINE, deadline: DEADLINE };
        let mut requests = Vec::new();
        for peer in peers {
            if peer.0 != self.router().me() {
                requests.push(self.probe_peer(peer, call.clone()));
            }
        }
        join_all(requests).await.into_iter().collect()
    }

    async fn probe_peer(&self, peer: Peer, call: Call) -> Result<(), GroupError> {
        let node = peer.0;
        match self.hedged(vec![peer], call, &|_| Ok(())).await {
            Ok(()) => Ok(()),
            Err(error) if is_archive_fault(&error) => Err(self.unavailable(format!("at node {node}: {error}"))),
            Err(_) => Err(self.unavailable(format!("node {node} is unreachable or not ready"))),
        }
    }

    pub(crate) async fn answer_probe(&self, request: &[u8]) -> Result<Vec<u8>, GroupError> {
        let (id, host) = (self.id(), self.host()?);
        let probe: Probe = decode(id, request)?;
        match probe {
            Probe::Indexed(index) if host.indexed(id) >= index => {}
            Probe::Indexed(_) => return Err(self.unavailable("its search index is being built")),
            Probe::Segment(segment) => {
                let permit = self.shared().archive.clone().acquire_owned().await;
                let (reader, (done, result)) = (host.clone(), oneshot::channel());
                let work = move || {
                    let _permit = permit;
                    // The peer may have gone.
                    drop(done.send(reader.check_segment(id, &segment)));
                };
                host.offload(Box::new(work)).await;
                let checked = result.await.map_err(|_| self.unavailable("the read panicked"))?;
                checked.map_err(|error| self.unavailable(error.to_string()))?;
            }
        }
        Ok(Vec::new())
    }
}
