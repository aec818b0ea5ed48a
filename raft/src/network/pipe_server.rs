//! The server side of a pipe: a long-lived stream that carries many calls between two nodes, over gRPC or, as a direct
//! pipe, over a connection of its own. Every call passes the same checks as a unary one, so a node that is removed or
//! cut off is refused from its next call on. Revoking a certificate closes the connection beneath the stream.

use std::future::{pending, ready};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::stream::{BoxStream, FuturesUnordered, unfold};
use futures_util::{FutureExt, StreamExt};
use proto::peer::{self, call, pipe_server::Pipe, reply};
use proto::transport::{BoxFuture, Remote, Stream};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status, Streaming};

use super::frames;
use super::server::{PeerService, split_request};
use crate::groups::Groups;

/// A connection that says nothing for this long is closed. An idle direct pipe sends pings far more often.
const SILENCE_MAX: Duration = Duration::from_secs(30);
/// The maximum number of unanswered calls on one stream; more are refused.
const CALLS_MAX: usize = 4_096;
/// Callers cannot cancel, so a call is abandoned after this long, when every caller has timed out.
const CALL_DEADLINE: Duration = Duration::from_secs(10);

/// Serves the pipes of a node's peers.
pub struct PipeService {
    peers: PeerService,
    stopping: CancellationToken,
}

impl PipeService {
    /// Once `stopping` is cancelled, each stream answers the calls that it has begun and ends.
    pub fn new(groups: Groups, stopping: CancellationToken) -> Self {
        Self { peers: PeerService::new(groups), stopping }
    }

    /// Whether a connection may be a direct pipe: it has the certificate of a node of this cluster, or the network asks
    /// for none.
    #[doc(hidden)]
    pub fn may_be_direct(&self, remote: &Remote) -> bool {
        self.peers.is_node(Some(remote))
    }

    /// Serves a connection to its end if it is a direct pipe. Any other connection is returned with all its bytes
    /// unread, unless it ends or stays silent.
    #[doc(hidden)]
    pub fn serve_direct(&self, stream: Box<dyn Stream>, remote: Remote) -> BoxFuture<'_, Option<Box<dyn Stream>>> {
        Box::pin(async move {
            // The buffer is only for peeking at the first byte. It is so small that all later reads bypass it.
            let mut stream = BufReader::with_capacity(1, stream);
            let peeked = self.stopping.run_until_cancelled(timeout(SILENCE_MAX, stream.fill_buf())).await;
            let first = *peeked?.ok()?.ok()?.first()?;
            if first != frames::OPENING[0] || !self.may_be_direct(&remote) {
                return Some(Box::new(stream) as Box<dyn Stream>);
            }
            let has_heard = Arc::new(AtomicBool::new(true));
            let silent = async {
                while has_heard.swap(false, Ordering::Relaxed) {
                    sleep(SILENCE_MAX).await;
                }
            };
            tokio::select! {
                biased;
                ended = self.exchange_directly(stream, remote, has_heard.clone()) => {
                    if let Err(error) = ended {
                        tracing::debug!(%error, "a direct pipe broke");
                    }
                }
                () = silent => {}
            }
            None
        })
    }

    async fn exchange_directly(
        &self,
        mut stream: BufReader<Box<dyn Stream>>,
        remote: Remote,
        has_heard: Arc<AtomicBool>,
    ) -> io::Result<()> {
        let mut opening = [0; frames::OPENING.len()];
        stream.read_exact(&mut opening).await?;
        if opening == super::follow::OPENING {
            let serving = super::follow::serve(self.peers.clone(), stream.into_inner(), remote, has_heard);
            return self.stopping.run_until_cancelled(serving).await.unwrap_or(Ok(()));
        }
        if opening != frames::OPENING {
            return Err(io::Error::other("its framing is unknown"));
        }
        let (from, to) = tokio::io::split(stream.into_inner());
        let calls = frames::received::<peer::Call, _>(from).map(move |call| {
            has_heard.store(true, Ordering::Relaxed);
            call.map_err(|error| Status::unavailable(error.to_string()))
        });
        let replies = self.replies(Some(remote), calls.boxed());
        frames::send(to, replies.scan((), |_, reply| ready(reply.ok())).boxed()).await
    }

    fn replies(&self, remote: Option<Remote>, calls: Calls) -> BoxStream<'static, Result<peer::Reply, Status>> {
        let calls = calls.take_until(self.stopping.clone().cancelled_owned()).fuse().boxed();
        let caller = Arc::new(Caller { peers: self.peers.clone(), remote });
        let session = Box::new(Session { caller, calls, begun: Begun::new() });
        unfold(session, |mut session| async move { Some((session.next_reply().await?, session)) }).fuse().boxed()
    }
}

#[tonic::async_trait]
impl Pipe for PipeService {
    type ExchangeStream = BoxStream<'static, Result<peer::Reply, Status>>;

    async fn exchange(
        &self,
        request: Request<Streaming<peer::Call>>,
    ) -> Result<Response<Self::ExchangeStream>, Status> {
        let (remote, calls) = split_request(request);
        self.peers.require_node(remote.as_ref())?;
        Ok(Response::new(self.replies(remote, calls.boxed())))
    }
}

type Calls = BoxStream<'static, Result<peer::Call, Status>>;

/// The peer of a stream, and the service that handles its calls.
struct Caller {
    peers: PeerService,
    remote: Option<Remote>,
}

/// The unanswered calls of a stream, and one future that never ends. `FuturesUnordered` wakes its own task whenever it
/// has polled all its futures, and Tokio then wakes another thread. Without the extra future, which is polled only
/// once, that would follow every lone call.
struct Begun(FuturesUnordered<BoxFuture<'static, peer::Reply>>);

impl Begun {
    fn new() -> Self {
        let begun = Self(FuturesUnordered::new());
        begun.push(Box::pin(pending::<peer::Reply>()));
        begun
    }

    fn push(&self, call: BoxFuture<'static, peer::Reply>) {
        self.0.push(call);
    }

    fn count(&self) -> usize {
        self.0.len() - 1
    }

    /// The next reply. None if no call is unanswered.
    async fn next_reply(&mut self) -> Option<peer::Reply> {
        if self.count() == 0 { None } else { self.0.next().await }
    }
}

struct Session {
    caller: Arc<Caller>,
    calls: Calls,
    begun: Begun,
}

impl Session {
    async fn next_reply(&mut self) -> Option<Result<peer::Reply, Status>> {
        loop {
            let call = tokio::select! {
                biased;
                Some(reply) = self.begun.next_reply() => return Some(Ok(reply)),
                Some(call) = self.calls.next() => call,
                else => return None,
            };
            let (id, body) = match call {
                Ok(peer::Call { id, body: Some(body) }) => (id, body),
                Ok(peer::Call { id, body: None }) => {
                    return Some(Ok(reply_to(id, Err(Status::unimplemented("the call is unknown")))));
                }
                Err(broken) => return Some(Err(broken)),
            };
            if self.begun.count() >= CALLS_MAX {
                return Some(Ok(reply_to(id, Err(Status::resource_exhausted("too many unanswered calls")))));
            }
            // Unconstrained, so that appends reach their group on the first poll, and therefore in order.
            let answered = tokio::task::coop::unconstrained(timeout(CALL_DEADLINE, answer(self.caller.clone(), body)));
            self.begun.push(Box::pin(answered.map(move |answered| {
                reply_to(id, answered.unwrap_or_else(|_| Err(Status::deadline_exceeded("the call took too long"))))
            })));
        }
    }
}

/// Each kind is boxed by itself, so that a heartbeat does not allocate and move the future of a query.
fn answer(by: Arc<Caller>, body: call::Body) -> BoxFuture<'static, Result<reply::Body, Status>> {
    match body {
        call::Body::Append(it) => {
            Box::pin(async move { by.peers.on_append(by.remote.as_ref(), it).await.map(reply::Body::Append) })
        }
        call::Body::Propose(it) => {
            Box::pin(async move { by.peers.on_propose(by.remote.as_ref(), it).await.map(reply::Body::Propose) })
        }
        call::Body::Shard(it) => {
            Box::pin(async move { by.peers.on_shard(by.remote.as_ref(), it).await.map(reply::Body::Shard) })
        }
        call::Body::ReadIndex(it) => {
            Box::pin(async move { by.peers.on_read_index(by.remote.as_ref(), it).await.map(reply::Body::ReadIndex) })
        }
    }
}

fn reply_to(id: u64, answer: Result<reply::Body, Status>) -> peer::Reply {
    let failure = |status: Status| peer::Failure { code: status.code() as i32, message: status.message().into() };
    peer::Reply { id, body: Some(answer.unwrap_or_else(|status| reply::Body::Failure(failure(status)))) }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn after_the_first_call_a_waiting_call_wakes_no_task() {
        let mut begun = Begun::new();
        for id in 0..3 {
            assert_eq!((begun.count(), begun.next_reply().await), (0, None));
            let ((answer, answered), mut polls) = (oneshot::channel::<peer::Reply>(), 0);
            begun.push(Box::pin(async move { answered.await.expect("answered") }));
            let mut reply = Box::pin(begun.next_reply());
            let counted = poll_fn(|cx| {
                polls += 1;
                reply.as_mut().poll(cx)
            });
            assert!(timeout(CALL_DEADLINE, counted).await.is_err());
            assert!(id == 0 || polls == 2, "only at the start and at the timeout, not {polls} times");
            answer.send(peer::Reply { id, body: None }).expect("awaited");
            assert_eq!(reply.await, Some(peer::Reply { id, body: None }));
            // The answer woke this task. Use that up, or it would count as a poll of the next call.
            tokio::task::yield_now().await;
        }
    }
}
