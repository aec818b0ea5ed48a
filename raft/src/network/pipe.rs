//! The calling end of a pipe: one long-lived stream that carries the small, frequent calls of all groups to a peer.
//! Calls arrive in the order in which they were made, and those that are ready together share a write.

use std::collections::BTreeMap;
use std::future::ready;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use futures_util::StreamExt;
use futures_util::stream::{Stream, unfold};
use proto::peer::pipe_client::PipeClient;
use proto::peer::{self, call, reply};
use proto::transport::BoxFuture;
use tokio::sync::{mpsc, oneshot};
use tokio_util::task::AbortOnDropHandle;
use tonic::Status;
use tonic::transport::Channel;

use super::PEER_MESSAGE_BYTES_MAX;

/// A larger payload gets a stream of its own, so that heartbeats do not queue behind it.
pub(crate) const PIPED_BYTES_MAX: usize = 64 * 1024;
/// Calls that wait to be written; further callers wait for room.
const UNSENT_MAX: usize = 256;

/// An open pipe. Dropping it ends the stream.
pub(super) struct Pipe {
    unsent: mpsc::Sender<peer::Call>,
    next_id: AtomicU64,
    callers: Arc<Callers>,
    _reader: AbortOnDropHandle<()>,
}

#[derive(Default)]
struct Callers {
    waiting: Mutex<BTreeMap<u64, oneshot::Sender<reply::Body>>>,
    /// Why the stream ended. Set before `waiting` is cleared.
    ended: OnceLock<Status>,
}

impl Callers {
    fn waiting(&self) -> MutexGuard<'_, BTreeMap<u64, oneshot::Sender<reply::Body>>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Removes a caller that gives up.
struct Registered<'a>(&'a Callers, u64);

impl Drop for Registered<'_> {
    fn drop(&mut self) {
        self.0.waiting().remove(&self.1);
    }
}

impl Pipe {
    /// Opens the stream in the background; calls need not wait for that.
    pub fn open(channel: Channel) -> Self {
        let ((unsent, calls), callers) = (mpsc::channel(UNSENT_MAX), Arc::<Callers>::default());
        let (stream, shared) = (exchange(channel, calls, callers.clone()), callers.clone());
        let reader = tokio::spawn(async move {
            let reason = stream.await.err().unwrap_or_else(closed);
            shared.ended.get_or_init(|| reason);
            shared.waiting().clear();
        });
        Self { unsent, next_id: AtomicU64::new(0), callers, _reader: AbortOnDropHandle::new(reader) }
    }

    pub fn is_open(&self) -> bool {
        self.callers.ended.get().is_none()
    }

    /// The peer's reply. After an error the stream has ended, and the peer may or may not have received the call.
    pub async fn call(&self, body: call::Body) -> Result<reply::Body, Status> {
        let (id, (caller, reply)) = (self.next_id.fetch_add(1, Ordering::Relaxed), oneshot::channel());
        self.callers.waiting().insert(id, caller);
        let _registered = Registered(&self.callers, id);
        let ended = || self.callers.ended.get().cloned().unwrap_or_else(closed);
        // Unconstrained, because a forced yield would let a later call overtake this one.
        let send = tokio::task::coop::unconstrained(self.unsent.send(peer::Call { id, body: Some(body) }));
        if !self.is_open() || send.await.is_err() {
            return Err(ended());
        }
        reply.await.map_err(|_| ended())
    }
}

fn closed() -> Status {
    Status::unavailable("the stream to the peer has ended")
}

/// The calls in order. Before a heartbeat leaves, tasks that are ready to run may add those of other groups to the same
/// write. No timer is involved.
fn gathered(calls: mpsc::Receiver<peer::Call>) -> impl Stream<Item = peer::Call> + Send + Unpin {
    let next = |mut calls: mpsc::Receiver<peer::Call>| async move {
        if let Ok(call) = calls.try_recv() {
            return Some((call, calls));
        }
        let call = calls.recv().await?;
        if matches!(&call.body, Some(call::Body::Append(append)) if append.entries.is_empty()) {
            tokio::task::yield_now().await;
        }
        Some((call, calls))
    };
    Box::pin(unfold(calls, next).fuse())
}

fn exchange(
    channel: Channel,
    calls: mpsc::Receiver<peer::Call>,
    callers: Arc<Callers>,
) -> BoxFuture<'static, Result<(), Status>> {
    let awaited = callers.clone();
    let calls = gathered(calls)
        .filter_map(move |call: peer::Call| ready(awaited.waiting().contains_key(&call.id).then_some(call)));
    Box::pin(async move {
        let mut client = PipeClient::new(channel).max_decoding_message_size(PEER_MESSAGE_BYTES_MAX);
        let mut replies = client.exchange(calls).await?.into_inner();
        while let Some(reply) = replies.message().await? {
            let caller = callers.waiting().remove(&reply.id);
            if let Some((caller, body)) = caller.zip(reply.body) {
                // The caller may have gone.
                drop(caller.send(body));
            }
        }
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_heartbeats_of_one_beat_are_ready_for_one_write() {
        let (unsent, calls) = mpsc::channel(UNSENT_MAX);
        let write = tokio::spawn(gathered(calls).ready_chunks(UNSENT_MAX).into_future());
        let heartbeat = |id| peer::Call { id, body: Some(call::Body::Append(Default::default())) };
        tokio::spawn(async move {
            unsent.try_send(heartbeat(0)).expect("room");
            // This runs after the writer has woken.
            tokio::spawn(async move { unsent.try_send(heartbeat(1)).expect("room") });
        });
        assert_eq!(write.await.expect("ends").0, Some(vec![heartbeat(0), heartbeat(1)]));
    }
}
