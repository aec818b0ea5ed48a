//! The port's side. It admits and authorises the caller, and answers by itself unless the core node does in time.

use std::time::Duration;

use futures_util::future::{Either, select};
use model::base::codec;
use model::base::ids::RequestId;
use model::screening::verdict::State;
use proto::rpc::Bytes;
use proto::transport::BoxFuture;
use proto::v1 as message;
use raft::remote::CoreNode;
use tokio::time::timeout;
use tonic::Request;
use tonic::body::Body;
use tonic::codegen::http;

use super::call::{Check, LaneCall, Method};
use super::notes::Notes;
use super::{Answer, LaneRelay};
use crate::audit::relayed::{self, Relayed};
use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::primary::INSPECT;
use crate::services::requests::wire::{self, Encoded, Handled, Server};
use crate::services::requests::{Call, Requests};
use crate::services::shards::reach::LANE_WAIT;

/// A larger request is answered at the port, because sending it would take longer than the reads that it saves.
const RELAYED_BYTES_MAX: usize = 1 << 20;
/// The time that the port keeps for an answer of its own.
const OWN_ANSWER_TIME: Duration = Duration::from_millis(400);
/// A check is not relayed unless the core node has at least this long.
const CORE_TIME_MIN: Duration = Duration::from_millis(100);

/// A call and the core node that it is for.
struct Addressed {
    core: CoreNode,
    call: LaneCall,
}

/// How long the port waits for the core node alone. None if the time left is too short to relay.
fn patience(left: Duration, round_trip: Duration) -> Option<Duration> {
    let patience = (LANE_WAIT + round_trip * 2).min(left.saturating_sub(OWN_ANSWER_TIME));
    (patience >= round_trip + CORE_TIME_MIN).then_some(patience)
}

/// The first answer of the two. A failure at the port counts only once the core node has failed too.
async fn first_answer<T>(
    of_core: BoxFuture<'_, Option<T>>,
    own: BoxFuture<'_, Result<T, ApiError>>,
) -> Result<T, ApiError> {
    match select(of_core, own).await {
        Either::Left((Some(answer), _)) => Ok(answer),
        Either::Left((None, own)) => own.await,
        Either::Right((Err(error), of_core)) if !error.is_refusal() => of_core.await.ok_or(error),
        Either::Right((outcome, _)) => outcome,
    }
}

impl Server for LaneRelay {
    fn unary(&self, number: usize, request: Request<Bytes>) -> Handled<'_, Encoded> {
        let method = Method::of(number).filter(|_| request.get_ref().len() <= RELAYED_BYTES_MAX);
        let Some((method, core)) = method.zip(method.and_then(|_| self.groups.distant_core(self.relays_from))) else {
            return self.local.unary(number, request);
        };
        let to = Addressed { core, call: LaneCall::of(method, &request, self.is_gated()) };
        match method {
            Method::Inspect => {
                wire::typed(request, |it: Request<message::InspectRequest>| self.serve(to, it.map(Check::Inspect)))
            }
            Method::Examine => {
                wire::typed(request, |it: Request<message::ExamineRequest>| self.serve(to, it.map(Check::Examine)))
            }
        }
    }

    fn streaming(&self, number: usize, request: http::Request<Body>) -> wire::Reply {
        self.local.streaming(number, request)
    }

    fn declared(&self, number: usize) -> Option<(&Requests, Call)> {
        self.local.declared(number)
    }
}

impl LaneRelay {
    fn serve(&self, to: Addressed, request: Request<Check>) -> Handled<'_, Answer> {
        Box::pin(async move {
            self.requests
                .serve(INSPECT, request, Check::terms, async |admitted, check| {
                    self.inspector.counted(admitted, self.relay_or_run(admitted, to, check).await)
                })
                .await
        })
    }

    fn may_relay(&self, admitted: &Admitted) -> bool {
        // A wait for partners within the call could not be told from a core node that hangs.
        let awaits_partners =
            || !admitted.follows_partners() && !self.inspector.checks.partners.consultations.partner_names().is_empty();
        // While a group is down, a check includes the decisions in this port's spools, which no core node has.
        !admitted.on_island && self.hears_all_records() && !awaits_partners()
    }

    fn relay_or_run<'a>(
        &'a self,
        admitted: &'a Admitted,
        Addressed { core, call }: Addressed,
        check: Check,
    ) -> BoxFuture<'a, Result<Answer, ApiError>> {
        Box::pin(async move {
            let (left, own) = (admitted.left()?, check.run(&self.inspector, admitted));
            let Some(wait) = patience(left, core.round_trip).filter(|_| self.may_relay(admitted)) else {
                return own.await;
            };
            let mut of_core: BoxFuture<'_, _> = Box::pin(self.ask(&core, call, left));
            let parked = admitted.park();
            let in_time = timeout(wait, &mut of_core).await;
            drop(parked);
            let answer = match in_time {
                Ok(Some(answer)) => answer,
                Ok(None) => return own.await,
                Err(_) => {
                    tracing::debug!("a core node is late with a relayed check");
                    self.groups.pass_over(&core);
                    first_answer(of_core, own).await?
                }
            };
            self.await_findings(admitted, answer.body()).await;
            Ok(answer)
        })
    }

    /// The core node's answer, once this node remembers the check as its own.
    async fn ask(&self, core: &CoreNode, mut call: LaneCall, left: Duration) -> Option<Answer> {
        call.left = left.saturating_sub(core.round_trip);
        let call = codec::bytes_of(&call).ok()?;
        let reply = timeout(left, relayed::ask::<Notes>(&self.groups, core, call, left)).await.ok()?;
        let reply = reply.inspect_err(|error| {
            tracing::debug!(%error, "a core node did not answer a relayed check");
            self.groups.pass_over(core);
        });
        let Relayed { answer, notes, lacked } = reply.ok().flatten()?;
        if let Some(indexes) = lacked {
            self.inspector.awaited.remember(notes.encounter, indexes);
        }
        self.adopt_notes(notes).map(|()| answer)
    }

    /// Holds back an answer other than GO until the mirrors have the lookouts that it may rest on, so that a referral
    /// finds them even if the link fails next. It waits only if a change is still on its way here.
    async fn await_findings(&self, admitted: &Admitted, answer: &message::InspectResponse) {
        let is_go = answer.verdict.as_ref().is_some_and(|verdict| verdict.state == State::Go.code());
        if let Some(encounter) = answer.encounter.parse::<RequestId>().ok().filter(|_| !is_go) {
            // If they do not arrive, the decision waits again, and then counts nobody as clear.
            self.inspector.awaited.catch_up(&self.groups, admitted, encounter).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    #[test]
    fn a_port_keeps_time_for_its_own_answer() {
        let ms = Duration::from_millis;
        for (left, round_trip, waited) in
            [(2_000, 10, Some(1_020)), (2_000, 600, Some(1_600)), (9_000, 600, Some(2_200)), (1_000, 600, None)]
        {
            assert_eq!(patience(ms(left), ms(round_trip)), waited.map(ms), "{left} ms left, {round_trip} ms away");
        }
    }

    #[tokio::test]
    async fn a_late_core_node_outlasts_a_failure_at_the_port_but_not_an_answer_or_a_refusal() {
        let late = |answer: Option<u8>| -> BoxFuture<'static, Option<u8>> {
            Box::pin(async move {
                tokio::task::yield_now().await;
                answer
            })
        };
        let own =
            |outcome: Result<u8, ApiError>| -> BoxFuture<'static, Result<u8, ApiError>> { Box::pin(ready(outcome)) };
        let code = |outcome: Result<u8, ApiError>| outcome.map_err(|error| error.code());
        assert_eq!(code(first_answer(Box::pin(pending::<Option<u8>>()), own(Ok(2))).await), Ok(2));
        assert_eq!(code(first_answer(late(Some(1)), Box::pin(pending::<Result<u8, ApiError>>())).await), Ok(1));
        assert_eq!(code(first_answer(late(Some(1)), own(Err(ApiError::Deadline))).await), Ok(1));
        assert_eq!(code(first_answer(late(None), own(Err(ApiError::Deadline))).await), Err("deadline"));
        assert_eq!(code(first_answer(late(Some(1)), own(Err(ApiError::NoSession))).await), Err("session-needed"));
    }
}
