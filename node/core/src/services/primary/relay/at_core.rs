//! The core node's side. It authorises the caller again, and audits its answer as any other. It audits no refusal or
//! failure: the port then serves the request itself, and audits what comes of that.

use std::sync::Arc;
use std::time::Duration;

use model::base::codec::{self, CodecError};
use model::base::ids::NodeId;
use model::base::limits::DEADLINE_MAX_MS;
use proto::transport::{BoxFuture, Remote};
use raft::routing::Share;
use tokio::time::timeout;
use tonic::Request;

use super::call::{Check, LaneCall};
use super::{Answer, LaneRelay};
use crate::audit::{is_in_reach, relayed};
use crate::runtime::error::ApiError;
use crate::services::primary::INSPECT;

/// How far this node's time may be from the time at which the port sent a call. The answer takes its date and its
/// encounter's id from this node, and the port measures the age of the advice from that id.
const TIME_APART_MAX_MS: u64 = 10_000;

/// Why a core node cannot answer a port's check.
#[derive(Debug, thiserror::Error)]
pub enum Unserved {
    #[error("the call is malformed")]
    Malformed,
    #[error("only one of the two nodes authenticates its callers")]
    OtherGate,
    #[error("the two nodes disagree about the time")]
    OtherTime,
    #[error("this node cannot read every group")]
    Unready,
    #[error("this node no longer remembers the check")]
    Forgotten,
    #[error("the check did not finish")]
    Aborted,
    #[error(transparent)]
    Codec(#[from] CodecError),
    #[error("the check failed: {0}")]
    Failed(&'static str),
}

impl LaneRelay {
    /// Answers a port's encoded call. None if its caller is denied access.
    pub async fn answer(self: Arc<Self>, port: NodeId, call: Vec<u8>) -> Result<Option<Vec<u8>>, Unserved> {
        let tasks = self.requests.keepers.clone();
        let answering: BoxFuture<'static, _> = Box::pin(async move { self.reply_to(port, &call).await });
        // In a task of its own, so that its search does not hold up the other calls on the port's connection.
        tasks.spawn(answering).await.unwrap_or(Err(Unserved::Aborted))
    }

    async fn reply_to(&self, port: NodeId, call: &[u8]) -> Result<Option<Vec<u8>>, Unserved> {
        let call: LaneCall = codec::payload(call)?;
        let node = self.groups.router().me();
        if let Err(reason) = self.require_able_to_serve(&call) {
            return Ok(Some(relayed::decline(node, reason.to_string())?));
        }
        let left = call.left.min(Duration::from_millis(DEADLINE_MAX_MS));
        let request = call.into_request(port).ok_or(Unserved::Malformed)?;
        let answer = match timeout(left, self.admit_and_run(request, left)).await.unwrap_or(Err(ApiError::Deadline)) {
            Ok(answer) => answer,
            Err(ApiError::Invalid(_) | ApiError::Refused(_)) => return Ok(Some(relayed::rejection()?)),
            Err(error) if error.is_refusal() => return Ok(None),
            Err(error) => return Err(Unserved::Failed(error.code())),
        };
        let notes = self.take_notes(answer.body());
        Ok(Some(relayed::reply(node, answer, notes.ok_or(Unserved::Forgotten)?)?))
    }

    /// Fails for a reason that is likely to hold for the port's next checks too.
    fn require_able_to_serve(&self, call: &LaneCall) -> Result<(), Unserved> {
        if call.is_gated != self.is_gated() {
            return Err(Unserved::OtherGate);
        }
        if self.requests.gate.now().0.abs_diff(call.sent.0) > TIME_APART_MAX_MS {
            return Err(Unserved::OtherTime);
        }
        if !self.can_answer_in_full() {
            return Err(Unserved::Unready);
        }
        Ok(())
    }

    /// Whether this node reaches every group and has its indexes. Otherwise the port may give the better answer.
    fn can_answer_in_full(&self) -> bool {
        let replicas = &self.inspector.searcher.replicas;
        let is_indexed = |share: &Share| replicas.get(share.id()).is_ok_and(|replica| replica.answers());
        self.hears_all_records()
            && !self.requests.is_joining()
            && self.groups.in_use().all(|group| group.id().is_records() || is_in_reach(group))
            && self.groups.routing().is_ok_and(|routing| routing.whole().is_ok() && routing.shares().all(is_indexed))
    }

    async fn admit_and_run(&self, request: Request<Check>, left: Duration) -> Result<Answer, ApiError> {
        let requests = &self.requests;
        let admitted = requests.gate.admit(request.metadata(), request.extensions().get::<Remote>())?;
        // The port has applied the rate limits.
        let (mut admitted, check) = (admitted.charged(true).with_deadline(left), request.into_inner());
        if let Some(claimed) = &admitted.claimed {
            return Err(ApiError::OtherIdentity { claimed: claimed.to_string() });
        }
        admitted.terms = check.terms();
        let permit = requests.admission.enter(INSPECT.need, &admitted).await?;
        admitted.hold(&permit);
        requests.gate.authorise(&mut admitted, INSPECT.need).await?;
        requests.spending.load(&admitted).await?;
        requests.spending.before(&admitted)?;
        let answer = check.run(&self.inspector, &admitted).await?;
        permit.answered(Duration::ZERO);
        Ok(answer)
    }
}
