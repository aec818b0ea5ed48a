//! Hedged calls: if a peer fails or is late, the next one is asked too, and the first good answer counts.

use std::sync::{Arc, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use model::base::ids::NodeId;
use proto::peer::{self, call, reply};
use proto::transport::BoxFuture;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};

use super::{DECISION_COPIES, Host, LANE_CHECK, LANE_PROBE};
use crate::error::{GroupError, NO_INTACT_COPY, STORAGE_FAILED};
use crate::group::Group;
use crate::mirror::{CHECKED_PULL, PULL, STATION_PULL};

/// A peer that was late or unreachable is asked last for this long.
const SUSPECT_FOR: Duration = Duration::from_secs(5);
/// Round trips within one such step count as equal.
const DISTANCE_STEP_MS: u128 = 10;

/// A node and its address.
pub(crate) type Peer = (NodeId, String);

/// Checks and decodes a reply.
type Accept<'a, T> = dyn Fn(&[u8]) -> Result<T, GroupError> + Sync + 'a;

#[derive(Clone)]
pub(crate) struct Call {
    pub name: &'static str,
    pub body: Bytes,
    pub is_bulk: bool,
    /// The delay before the next peer is asked too. This and `deadline` are extended for a distant peer.
    pub hedge_after: Duration,
    pub deadline: Duration,
}

/// The attempts of one call. They run in the caller's task, so the calls that a request makes together share one socket
/// write.
#[derive(Default)]
struct Attempts(FuturesUnordered<BoxFuture<'static, Result<Bytes, GroupError>>>);

impl Drop for Attempts {
    /// Unfinished attempts continue in the background, so that their timeouts still detect a dead connection.
    fn drop(&mut self) {
        if !self.0.is_empty()
            && let Ok(runtime) = Handle::try_current()
        {
            runtime.spawn(std::mem::take(&mut self.0).count());
        }
    }
}

impl Group {
    pub(crate) async fn hedged<T>(
        &self,
        peers: Vec<Peer>,
        call: Call,
        accept: &Accept<'_, T>,
    ) -> Result<T, GroupError> {
        let mut cause: Option<GroupError> = None;
        let (mut peers, mut attempts) = (peers.into_iter(), Attempts::default());
        loop {
            let ended = match peers.next() {
                None => attempts.0.next().await,
                Some(peer) => {
                    let (node, hedge_delay) = (peer.0, call.hedge_after + self.router().round_trip(&peer) * 2);
                    attempts.0.push(Box::pin(self.clone().attempt(peer, call.clone())));
                    let Ok(ended) = timeout(hedge_delay, attempts.0.next()).await else {
                        self.suspect(node, true);
                        continue;
                    };
                    ended
                }
            };
            let ended = ended
                .ok_or_else(|| cause.take().unwrap_or_else(|| self.unavailable("none of its replicas answered")))?;
            match ended.and_then(|it| accept(&it)) {
                Ok(answer) => return Ok(answer),
                Err(error) if super::archive::is_archive_fault(&error) => cause = Some(error),
                // Errors cross the network as text.
                Err(GroupError::Unavailable { reason, .. }) if reason == STORAGE_FAILED => {
                    cause = Some(self.unavailable(NO_INTACT_COPY));
                }
                Err(error) => tracing::debug!(call = call.name, %error, "a peer did not serve a call"),
            }
        }
    }

    async fn attempt(self, peer: Peer, call: Call) -> Result<Bytes, GroupError> {
        let (router, Call { name, body, is_bulk, deadline, .. }) = (self.router(), call);
        let (route, deadline) = (Some(router.route(self.id(), peer.0)), deadline + router.connect_allowance(&peer));
        let request = call::Body::Shard(peer::ShardRequest { route, name: name.into(), body, is_bulk });
        let expected = |body| if let reply::Body::Shard(reply) = body { Some(reply) } else { None };
        let label = match name {
            PULL | CHECKED_PULL | STATION_PULL => PULL,
            DECISION_COPIES | LANE_CHECK | LANE_PROBE => name,
            _ => "query",
        };
        let reply = router.call_piped(label, (&peer.1, Some(peer.0)), deadline, request, expected).await;
        self.suspect(peer.0, reply.is_err());
        let reply = reply.map_err(|status| self.unavailable(status.message()))?;
        if !is_bulk {
            router.saw_clock(peer.0, reply.clock_ms);
        }
        self.fault(reply.fault).map(|()| reply.body)
    }

    pub(super) fn suspect(&self, node: NodeId, is_suspect: bool) {
        let mut suspects = self.shared().suspects.lock().unwrap_or_else(PoisonError::into_inner);
        match is_suspect {
            true => suspects.insert(node, Instant::now()),
            false => suspects.remove(&node),
        };
    }

    /// Orders peers: the responsive before the suspect, and the near before the far.
    pub(crate) fn distance(&self, peer: &Peer) -> (bool, u128) {
        let since = self.shared().suspects.lock().unwrap_or_else(PoisonError::into_inner).get(&peer.0).copied();
        let steps = self.router().round_trip(peer).as_millis() / DISTANCE_STEP_MS;
        (since.is_some_and(|since| since.elapsed() < SUSPECT_FOR), steps)
    }

    /// Orders equal peers. The order differs between nodes, which spreads the load, but not between a node's groups, so
    /// that their calls go to the same peer and share socket writes.
    pub(crate) fn spread(&self, node: NodeId) -> u64 {
        const ODD: u64 = 0x9e37_79b9_7f4a_7c15;
        let mixed = (node.0 ^ self.router().me().0.wrapping_mul(ODD)).wrapping_mul(ODD);
        (mixed ^ (mixed >> 32)).wrapping_mul(ODD)
    }

    pub(crate) fn host(&self) -> Result<Arc<dyn Host>, GroupError> {
        self.shared().host.get().and_then(|host| host.upgrade()).ok_or_else(|| self.unavailable("the node is starting"))
    }

    /// Does a peer's work: light work in place, and heavy work on another thread.
    pub(crate) async fn work<T: Send + 'static>(
        &self,
        is_heavy: bool,
        work: impl FnOnce() -> Result<T, GroupError> + Send + 'static,
    ) -> Result<T, GroupError> {
        if !is_heavy {
            return work();
        }
        let (_permit, (done, result)) = (self.shared().heavy.acquire().await, oneshot::channel());
        // A failed send is ignored: it means that the peer no longer waits for the result.
        self.host()?.offload(Box::new(move || drop(done.send(work())))).await;
        result.await.unwrap_or_else(|_| Err(self.unavailable("the read panicked")))
    }
}
