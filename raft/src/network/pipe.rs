//! The calling end of a pipe: one long-lived stream that carries the small, frequent calls of all groups to a peer.
//! Calls arrive in the order in which they were made, and those that are ready together share a write.
//! A direct pipe has a connection of its own instead of a gRPC stream (decision 116).

use std::collections::BTreeMap;
use std::future::ready;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::task::Poll;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::{Stream, poll_fn};
use proto::peer::pipe_client::PipeClient;
use proto::peer::{self, call, reply};
use proto::transport::{self, BoxFuture};
use tokio::io::AsyncWriteExt;
use tokio::sync::{mpsc, oneshot};
use tokio_util::task::AbortOnDropHandle;
use tonic::Status;
use tonic::transport::Channel;

use super::{PEER_MESSAGE_BYTES_MAX, frames};

/// A larger payload gets a stream of its own, so that heartbeats do not queue behind it.
pub(crate) const PIPED_BYTES_MAX: usize = 64 * 1024;
/// The maximum number of calls that wait to be written; further callers wait for room.
const UNSENT_MAX: usize = 256;
/// A direct pipe sends a ping after this long without a reply, and ends if it stays silent for as long again.
const QUIET: Duration = Duration::from_secs(4);
/// The id of a ping: a call without a body, whose refusal shows that the peer is there.
const PING: u64 = u64::MAX;

/// A connection that is being made.
pub(super) type Connecting = BoxFuture<'static, io::Result<Box<dyn transport::Stream>>>;

/// An open pipe. Dropping it ends the stream.
pub(super) struct Pipe {
    pub is_direct: bool,
    unsent: mpsc::Sender<peer::Call>,
    next_id: AtomicU64,
    /// Whether [`Self::ping`] is under way.
    is_pinged: AtomicBool,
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

    fn answer(&self, reply: peer::Reply) {
        let caller = self.waiting().remove(&reply.id);
        if let Some((caller, body)) = caller.zip(reply.body) {
            // The caller may have gone.
            drop(caller.send(body));
        }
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
    /// Opens a gRPC stream in the background; calls need not wait for that.
    pub fn open(channel: Channel) -> Self {
        let ((unsent, calls), callers) = (mpsc::channel(UNSENT_MAX), Arc::<Callers>::default());
        Self::start(false, unsent, callers.clone(), exchange(channel, calls, callers))
    }

    /// Like [`Self::open`], but on a connection of its own instead of a gRPC stream.
    pub fn open_direct(connecting: Connecting) -> Self {
        let ((unsent, calls), callers) = (mpsc::channel(UNSENT_MAX), Arc::<Callers>::default());
        let stream = exchange_directly(connecting, unsent.clone(), calls, callers.clone());
        let stream = async move { stream.await.map_err(|error| Status::unavailable(error.to_string())) };
        Self::start(true, unsent, callers, Box::pin(stream))
    }

    fn start(
        is_direct: bool,
        unsent: mpsc::Sender<peer::Call>,
        callers: Arc<Callers>,
        stream: BoxFuture<'static, Result<(), Status>>,
    ) -> Self {
        let shared = callers.clone();
        let reader = tokio::spawn(async move {
            let reason = stream.await.err().unwrap_or_else(closed);
            shared.ended.get_or_init(|| reason);
            shared.waiting().clear();
        });
        let (next_id, is_pinged) = (AtomicU64::new(0), AtomicBool::new(false));
        Self { is_direct, unsent, next_id, is_pinged, callers, _reader: AbortOnDropHandle::new(reader) }
    }

    pub fn is_open(&self) -> bool {
        self.callers.ended.get().is_none()
    }

    /// The peer's reply. After an error the stream has ended, and the peer may or may not have received the call.
    pub fn call(&self, body: call::Body) -> impl Future<Output = Result<reply::Body, Status>> + Send + '_ {
        self.send(Some(body))
    }

    /// Whether the caller may send a [`Self::ping`], which it then must. One ping serves all late calls.
    pub fn claim_ping(&self) -> bool {
        !self.is_pinged.swap(true, Ordering::Relaxed)
    }

    /// Whether the peer answers a call without a body in time. It does so at once, however busy its groups are.
    pub async fn ping(&self, within: Duration) -> bool {
        let answered = tokio::time::timeout(within, self.send(None)).await;
        self.is_pinged.store(false, Ordering::Relaxed);
        matches!(answered, Ok(Ok(_)))
    }

    async fn send(&self, body: Option<call::Body>) -> Result<reply::Body, Status> {
        let (id, (caller, reply)) = (self.next_id.fetch_add(1, Ordering::Relaxed), oneshot::channel());
        self.callers.waiting().insert(id, caller);
        let _registered = Registered(&self.callers, id);
        let ended = || self.callers.ended.get().cloned().unwrap_or_else(closed);
        // Unconstrained, because a forced yield would let a later call overtake this one.
        let send = tokio::task::coop::unconstrained(self.unsent.send(peer::Call { id, body }));
        if !self.is_open() || send.await.is_err() {
            return Err(ended());
        }
        reply.await.map_err(|_| ended())
    }
}

fn closed() -> Status {
    Status::unavailable("the stream to the peer has ended")
}

/// Yields the calls in order. The first heartbeat after a pause waits for one turn of the scheduler, so that other
/// groups' heartbeats can share its write. No timer is involved.
fn gathered(mut calls: mpsc::Receiver<peer::Call>) -> impl Stream<Item = peer::Call> + Send + Unpin {
    let (mut was_idle, mut held) = (false, None::<(peer::Call, BoxFuture<'static, ()>)>);
    poll_fn(move |cx| {
        loop {
            if let Some((_, turn)) = &mut held {
                std::task::ready!(turn.as_mut().poll(cx));
                return Poll::Ready(held.take().map(|(call, _)| call));
            }
            let polled = calls.poll_recv(cx);
            let is_first = std::mem::replace(&mut was_idle, polled.is_pending());
            match polled {
                Poll::Ready(Some(call)) if is_first && is_heartbeat(&call) => {
                    let turn: BoxFuture<'static, ()> = Box::pin(tokio::task::yield_now());
                    held = Some((call, turn));
                }
                polled => return polled,
            }
        }
    })
}

fn is_heartbeat(call: &peer::Call) -> bool {
    matches!(&call.body, Some(call::Body::Append(append)) if append.entries.is_empty())
}

/// The calls that are worth sending: pings, and those whose caller still waits.
fn awaited(calls: mpsc::Receiver<peer::Call>, callers: Arc<Callers>) -> impl Stream<Item = peer::Call> + Send + Unpin {
    gathered(calls).filter_map(move |call: peer::Call| {
        ready((call.id == PING || callers.waiting().contains_key(&call.id)).then_some(call))
    })
}

fn exchange(
    channel: Channel,
    calls: mpsc::Receiver<peer::Call>,
    callers: Arc<Callers>,
) -> BoxFuture<'static, Result<(), Status>> {
    let calls = awaited(calls, callers.clone());
    Box::pin(async move {
        let mut client = PipeClient::new(channel).max_decoding_message_size(PEER_MESSAGE_BYTES_MAX);
        let mut replies = client.exchange(calls).await?.into_inner();
        while let Some(reply) = replies.message().await? {
            callers.answer(reply);
        }
        Ok(())
    })
}

/// One task writes the calls and reads the replies.
async fn exchange_directly(
    connecting: Connecting,
    pings: mpsc::Sender<peer::Call>,
    calls: mpsc::Receiver<peer::Call>,
    callers: Arc<Callers>,
) -> io::Result<()> {
    let (from, mut to) = tokio::io::split(connecting.await?);
    to.write_all(&frames::OPENING).await?;
    let (calls, has_heard) = (awaited(calls, callers.clone()), AtomicBool::new(true));
    let reading = async {
        let mut replies = frames::received::<peer::Reply, _>(from);
        while let Some(reply) = replies.next().await {
            has_heard.store(true, Ordering::Relaxed);
            callers.answer(reply?);
        }
        Ok::<(), io::Error>(())
    };
    let watching = async {
        let mut has_pinged = false;
        loop {
            tokio::time::sleep(QUIET).await;
            let is_silent = !has_heard.swap(false, Ordering::Relaxed);
            if is_silent && has_pinged {
                return io::Error::new(io::ErrorKind::TimedOut, "the peer does not answer");
            }
            if is_silent {
                // If the queue is full, the other calls serve as the ping.
                drop(pings.try_send(peer::Call { id: PING, body: None }));
            }
            has_pinged = is_silent;
        }
    };
    tokio::select! {
        biased;
        read = reading => read,
        sent = frames::send(to, calls) => sent,
        silent = watching => Err(silent),
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, DuplexStream};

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

    /// A direct pipe, and the peer's end of its connection after the opening.
    async fn direct() -> (Pipe, DuplexStream) {
        let (near, mut far) = tokio::io::duplex(64 * 1024);
        let near: Box<dyn transport::Stream> = Box::new(near);
        let (pipe, mut opening) = (Pipe::open_direct(Box::pin(ready(Ok(near)))), [9; 2]);
        far.read_exact(&mut opening).await.expect("opens");
        assert_eq!(opening, frames::OPENING);
        (pipe, far)
    }

    #[tokio::test(start_paused = true)]
    async fn an_idle_direct_pipe_stays_open_while_its_peer_answers_pings() {
        let (pipe, far) = direct().await;
        let (from, to) = tokio::io::split(far);
        let replies = frames::received::<peer::Call, _>(from).map(|call| {
            let id = call.expect("whole").id;
            peer::Reply { id, body: Some(reply::Body::ReadIndex(peer::ReadIndexReply { index: id, fault: None })) }
        });
        let used = async {
            tokio::time::sleep(QUIET * 20).await;
            let call = || pipe.call(call::Body::ReadIndex(Default::default()));
            tokio::join!(call(), call())
        };
        tokio::select! {
            ended = frames::send(to, replies) => panic!("{ended:?}"),
            (first, second) = used => {
                assert!(matches!(first, Ok(reply::Body::ReadIndex(reply)) if reply.index == 0));
                assert!(matches!(second, Ok(reply::Body::ReadIndex(reply)) if reply.index == 1));
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_direct_pipe_to_a_silent_peer_ends_and_fails_its_calls() {
        let (pipe, _silent) = direct().await;
        let failed = tokio::time::timeout(QUIET * 4, pipe.call(call::Body::ReadIndex(Default::default()))).await;
        assert!(matches!(failed, Ok(Err(status)) if status.message() == "the peer does not answer"));
        assert!(!pipe.is_open());
    }
}
