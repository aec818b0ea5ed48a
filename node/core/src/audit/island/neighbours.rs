//! Copies an island's decisions to its neighbours, the other nodes of its port (decision 157). Their lanes then know of
//! its refusals and referrals, and its decisions outlive it.
//!
//! Nothing lists a node's neighbours. When an outage begins, the island asks every node that could be one.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use model::audit::event::{EventDraft, EventHeader};
use model::base::ids::{GroupId, NodeId};
use model::base::known_bugs::injected;
use model::cluster::feature::Feature;
use raft::group::Group;
use raft::remote::{CopyOutcome, DecisionCopies};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::{ISLAND_AFTER, Island};

/// Begins the code of an event that another node recorded first. That node's id follows.
const COPY_OF: &str = "copy-of-";
/// The interval between checks of the connection, and between attempts at a neighbour.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// The longest interval between attempts at a node that has never answered. A neighbour that starts meanwhile introduces
/// itself.
const PROBE_INTERVAL_MAX: Duration = Duration::from_secs(30);
const CALL_DEADLINE: Duration = Duration::from_secs(1);
/// How long a lane waits for the neighbours to store its decision.
const LANE_WAIT_MAX: Duration = Duration::from_millis(500);
/// A call carries at most this many decisions, and ends with the one that exceeds this many bytes.
const BATCH_MAX: usize = 64;
const BATCH_BYTES: usize = 256 * 1024;

/// Whether an event is the copy of another node's decision.
pub fn is_copy(header: &EventHeader) -> bool {
    header.code.as_deref().is_some_and(|code| code.starts_with(COPY_OF))
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Progress {
    /// The neighbour has the decisions up to this sequence of this node's spools.
    copied: u64,
    /// Whether the last call succeeded. Lanes wait only for such a neighbour.
    is_up: bool,
}

#[derive(Default)]
pub(super) struct Neighbours {
    known: watch::Sender<BTreeMap<NodeId, Progress>>,
    /// Signals that events were spooled.
    spooled: watch::Sender<()>,
}

impl Neighbours {
    pub fn wake(&self) {
        self.spooled.send_replace(());
    }

    fn get(&self, node: NodeId) -> Option<Progress> {
        self.known.borrow().get(&node).copied()
    }

    fn set(&self, node: NodeId, progress: Progress) {
        self.known.send_if_modified(|known| known.insert(node, progress) != Some(progress));
    }

    async fn await_introduction(&self, node: NodeId) {
        drop(self.known.subscribe().wait_for(|known| known.contains_key(&node)).await);
    }

    /// Returns once every responsive neighbour has the decisions up to a sequence.
    async fn have(&self, sequence: u64) {
        let mut known = self.known.subscribe();
        // This cannot fail, because `self` holds the sender.
        drop(known.wait_for(|known| known.values().all(|it| !it.is_up || it.copied >= sequence)).await);
    }
}

impl Island {
    /// Waits briefly until the neighbours have all decisions that were made here. They get the rest later.
    pub(crate) async fn await_copies(&self, within: Duration) {
        let newest = self.0.spools.decisions().last_own();
        if timeout(within.min(LANE_WAIT_MAX), self.0.neighbours.have(newest)).await.is_err() {
            tracing::warn!("a decision was answered before the port's other nodes had stored it");
        }
    }

    /// Sends this node's decisions to its neighbours during each outage, until the node stops.
    pub async fn keep_copying(self, stopping: CancellationToken) {
        let groups = &self.0.dependencies.groups;
        let (Ok(directory), Some(port)) = (groups.get(GroupId::Directory), groups.router().presence().site.port) else {
            return;
        };
        let work = async {
            loop {
                self.until_sharing_is(directory, true).await;
                let candidates = self.candidates(directory).into_iter();
                let copying = join_all(candidates.map(|peer| self.copy_to(directory, &port, peer)));
                tokio::select! {
                    biased;
                    () = self.until_sharing_is(directory, false) => {}
                    // It ends only if there is no other node.
                    _ = copying => self.until_sharing_is(directory, false).await,
                }
                self.0.neighbours.known.send_modify(|known| known.values_mut().for_each(|it| it.is_up = false));
            }
        };
        stopping.run_until_cancelled(work).await;
    }

    async fn until_sharing_is(&self, directory: &Group, wanted: bool) {
        let shares = || self.isolated_for() >= ISLAND_AFTER && directory.machine().level().has(Feature::DecisionCopies);
        while shares() != wanted {
            directory.pause(CHECK_INTERVAL).await;
        }
    }

    /// The nodes that may be at this port.
    fn candidates(&self, directory: &Group) -> BTreeMap<NodeId, String> {
        let (groups, status) = (&self.0.dependencies.groups, directory.status());
        let me = groups.router().me();
        let mut nodes = BTreeMap::from_iter(status.addresses);
        nodes.extend(groups.layout().ok().flatten().iter().flat_map(|layout| layout.ports.clone()));
        nodes.retain(|node, _| *node != me);
        nodes
    }

    /// Sends decisions to one node whenever it is a neighbour, until it is dropped.
    async fn copy_to(&self, directory: &Group, port: &str, peer: (NodeId, String)) {
        let (neighbours, node) = (&self.0.neighbours, peer.0);
        let (mut spooled, mut probe_interval) = (neighbours.spooled.subscribe(), CHECK_INTERVAL);
        // Few port nodes vote, and one that does introduces itself.
        let voters = directory.status().voters;
        if voters.contains(&node) && !voters.contains(&self.0.dependencies.groups.router().me()) {
            neighbours.await_introduction(node).await;
        }
        loop {
            spooled.mark_unchanged();
            let before = neighbours.get(node);
            let Progress { copied, is_up } = before.unwrap_or_default();
            // Until a node has shown that it is a neighbour, it is sent no decision.
            let (events, last) = if before.is_some() { self.decisions_after(copied).await } else { (Vec::new(), 0) };
            if events.is_empty() && is_up {
                neighbours.set(node, Progress { copied: last, is_up });
                if last == copied {
                    drop(spooled.changed().await);
                }
                continue;
            }
            let copies = DecisionCopies { port: port.into(), events };
            match directory.send_decision_copies(peer.clone(), &copies, CALL_DEADLINE).await {
                Ok(CopyOutcome::Stored) => neighbours.set(node, Progress { copied: last, is_up: true }),
                Ok(CopyOutcome::OtherPort) => {
                    neighbours.known.send_if_modified(|known| known.remove(&node).is_some());
                    neighbours.await_introduction(node).await;
                }
                Err(_) if before.is_none() => {
                    drop(timeout(probe_interval, neighbours.await_introduction(node)).await);
                    probe_interval = PROBE_INTERVAL_MAX.min(probe_interval * 2);
                }
                Ok(CopyOutcome::NotNow) | Err(_) => {
                    if is_up {
                        tracing::warn!(%node, "another node of this port takes no copies of decisions; retrying");
                    }
                    neighbours.set(node, Progress { copied, is_up: false });
                    sleep(CHECK_INTERVAL).await;
                }
            }
        }
    }

    /// The next batch of decisions, and the sequence that it reaches.
    async fn decisions_after(&self, mut sequence: u64) -> (Vec<EventDraft>, u64) {
        let sequences = self.0.spools.decisions().own_after(sequence, BATCH_MAX);
        let (mut events, mut bytes) = (Vec::new(), 0);
        for next in sequences {
            match self.0.spools.event(next).await {
                Ok(event) => {
                    bytes += event.as_ref().map_or(0, |it| it.payload.ciphertext.len());
                    events.extend(event.filter(|_| !injected("decisions-not-copied")));
                }
                Err(error) => {
                    tracing::error!(event = "alarm", %error, "a spooled decision cannot be read, so it is not copied")
                }
            }
            sequence = next;
            if bytes > BATCH_BYTES {
                break;
            }
        }
        (events, sequence)
    }

    /// Spools the decisions of a neighbour that this node lacks, as events of its own. That includes those that it
    /// cannot decrypt, since lanes must not clear their travellers.
    #[doc(hidden)]
    pub async fn store_copies(&self, from: NodeId, copies: DecisionCopies) -> CopyOutcome {
        let (router, neighbours) = (self.0.dependencies.groups.router(), &self.0.neighbours);
        if router.presence().site.port != Some(copies.port) {
            return CopyOutcome::OtherPort;
        }
        if neighbours.get(from).is_none() {
            neighbours.set(from, Progress::default());
        }
        let mut events = copies.events;
        events.retain(|event| self.0.spools.decisions().lacks(event));
        // Copies leave half of the spools to this node's own lanes.
        let (occupied, limit) = (self.0.spools.occupied(), self.0.dependencies.limits.spooled_max);
        if self.isolated_for() < ISLAND_AFTER || self.closed().is_some() || occupied + events.len() as u64 > limit / 2 {
            return CopyOutcome::NotNow;
        }
        if events.is_empty() {
            return CopyOutcome::Stored;
        }
        for event in &mut events {
            (event.header.node, event.header.code) = (router.me().0, Some(format!("{COPY_OF}{from}")));
        }
        let stored = join_all(events.into_iter().map(|event| self.record(event))).await;
        if stored.iter().all(Result::is_ok) { CopyOutcome::Stored } else { CopyOutcome::NotNow }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn a_lane_waits_for_responsive_neighbours_only() {
        let neighbours = Neighbours::default();
        assert!(neighbours.have(7).now_or_never().is_some());
        neighbours.set(NodeId(5), Progress { copied: 3, is_up: false });
        neighbours.set(NodeId(6), Progress { copied: 6, is_up: true });
        let mut waiting = Box::pin(neighbours.have(7));
        assert!((&mut waiting).now_or_never().is_none());
        neighbours.set(NodeId(6), Progress { copied: 7, is_up: true });
        assert!(waiting.now_or_never().is_some());
    }
}
