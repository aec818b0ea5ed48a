//! The answering end of a pipe. Every call passes the same checks as a unary one, so a node that is removed or cut off
//! is refused from its next call on. Revoking a certificate closes the connection beneath the stream.

use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::{BoxStream, FuturesUnordered, unfold};
use proto::peer::{self, call, pipe_server::Pipe, reply};
use proto::transport::{BoxFuture, Remote};
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status, Streaming};

use super::server::{PeerService, opened};
use crate::groups::Groups;

/// Unanswered calls of one stream; more are refused.
const CALLS_MAX: usize = 4_096;
/// Callers cannot cancel, so a call is abandoned once none would still wait for it.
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
}

#[tonic::async_trait]
impl Pipe for PipeService {
    type ExchangeStream = BoxStream<'static, Result<peer::Reply, Status>>;

    async fn exchange(
        &self,
        request: Request<Streaming<peer::Call>>,
    ) -> Result<Response<Self::ExchangeStream>, Status> {
        let (remote, calls) = opened(request);
        self.peers.require_node(remote.as_ref())?;
        let calls = calls.take_until(self.stopping.clone().cancelled_owned()).fuse().boxed();
        let session = Session { peers: self.peers.clone(), remote, calls, begun: FuturesUnordered::new() };
        let replies = unfold(session, |mut session| async move { Some((session.next_reply().await?, session)) });
        Ok(Response::new(replies.fuse().boxed()))
    }
}

struct Session {
    peers: PeerService,
    remote: Option<Remote>,
    calls: BoxStream<'static, Result<peer::Call, Status>>,
    begun: FuturesUnordered<BoxFuture<'static, peer::Reply>>,
}

impl Session {
    async fn next_reply(&mut self) -> Option<Result<peer::Reply, Status>> {
        loop {
            let call = tokio::select! {
                biased;
                Some(reply) = self.begun.next() => return Some(Ok(reply)),
                Some(call) = self.calls.next() => call,
                else => return None,
            };
            let peer::Call { id, body } = match call {
                Ok(call) => call,
                Err(broken) => return Some(Err(broken)),
            };
            if self.begun.len() >= CALLS_MAX {
                return Some(Ok(reply_to(id, Err(Status::resource_exhausted("too many unanswered calls")))));
            }
            let (peers, remote) = (self.peers.clone(), self.remote.clone());
            // Unconstrained, so that appends reach their group on the first poll, and therefore in order.
            self.begun.push(Box::pin(tokio::task::coop::unconstrained(async move {
                let answered = tokio::time::timeout(CALL_DEADLINE, answer(&peers, remote.as_ref(), body)).await;
                reply_to(id, answered.unwrap_or_else(|_| Err(Status::deadline_exceeded("the call took too long"))))
            })));
        }
    }
}

async fn answer(peers: &PeerService, remote: Option<&Remote>, body: Option<call::Body>) -> Result<reply::Body, Status> {
    match body.ok_or_else(|| Status::unimplemented("the call is unknown"))? {
        call::Body::Append(request) => peers.on_append(remote, request).await.map(reply::Body::Append),
        call::Body::Propose(request) => peers.on_propose(remote, request).await.map(reply::Body::Propose),
        call::Body::Shard(request) => peers.on_shard(remote, request).await.map(reply::Body::Shard),
        call::Body::ReadIndex(request) => peers.on_read_index(remote, request).await.map(reply::Body::ReadIndex),
    }
}

fn reply_to(id: u64, answer: Result<reply::Body, Status>) -> peer::Reply {
    let failure = |status: Status| peer::Failure { code: status.code() as i32, message: status.message().into() };
    peer::Reply { id, body: Some(answer.unwrap_or_else(|status| reply::Body::Failure(failure(status)))) }
}
