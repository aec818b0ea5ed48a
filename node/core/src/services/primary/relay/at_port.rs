//! The port's side. It admits and authorises the caller, and answers by itself unless the core node does in time.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{Either, select};
use model::base::codec;
use model::base::ids::{GroupId, RequestId};
use model::screening::verdict::State;
use proto::rpc::Bytes;
use proto::transport::BoxFuture;
use proto::v1 as message;
use raft::error::GroupError;
use raft::remote::{CoreNode, SeenIndexes};
use tokio::time::{Instant, timeout};
use tonic::Request;
use tonic::body::Body;
use tonic::codegen::http;

use super::call::{Check, LaneCall, Method};
use super::notes::Notes;
use super::{Answer, LaneRelay};
use crate::audit::relayed::{self, Outcome, Relayed};
use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::primary::INSPECT;
use crate::services::primary::awaited::fetch_changes;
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
    core: Arc<CoreNode>,
    call: LaneCall,
}

/// A core node denied the caller access, with a directory that was this far.
struct Denied(SeenIndexes);

/// The error for a denial that this node cannot confirm or overrule.
fn denied_at_core() -> ApiError {
    let reason = "a core node denied access, and this node may lack the change that caused it; try again".into();
    GroupError::Unavailable { group: GroupId::Directory, reason }.into()
}

/// What decides whether a core node knows as much of a traveller's history as this port.
#[derive(Clone, Copy)]
struct History {
    hears_all_records: bool,
    decisions_spooled: u64,
    has_lost_event: bool,
    has_new_damage: bool,
}

impl History {
    /// While a group is down, a check includes the decisions in this port's spools, which no core node has. The port may
    /// learn of the outage only during the check. A lost event may have been a decision, and a core node that has not met
    /// a damaged row takes its group for one that is merely down.
    fn is_all_at_core(self) -> bool {
        self.hears_all_records && self.decisions_spooled == 0 && !self.has_lost_event && !self.has_new_damage
    }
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
        let Some((method, core)) = method.zip(method.and_then(|_| self.choose_core())) else {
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
    fn choose_core(&self) -> Option<Arc<CoreNode>> {
        // A probe may have readmitted them since the last check.
        for core in self.declines.paused(Instant::now()) {
            self.groups.pass_over(&core);
        }
        self.groups.distant_core(self.relays_from).map(Arc::new)
    }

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
        let island = self.requests.island.as_ref();
        let history = History {
            hears_all_records: self.hears_all_records(),
            decisions_spooled: island.map_or(0, |island| island.decisions_spooled()),
            has_lost_event: island.is_some_and(|island| island.has_lost_event()),
            has_new_damage: self.inspector.rounds.pointers.damaged.has_new(Instant::now()),
        };
        !admitted.on_island && history.is_all_at_core() && !awaits_partners()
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
                Ok(Some(Ok(answer))) => answer,
                Ok(Some(Err(denied))) => {
                    Box::pin(self.authorise_again(admitted, denied)).await?;
                    return own.await;
                }
                Ok(None) => return own.await,
                Err(_) => {
                    tracing::debug!("a core node is late with a relayed check");
                    self.groups.pass_over(&core);
                    let own: BoxFuture<'_, Result<Result<Answer, Denied>, ApiError>> =
                        Box::pin(async move { own.await.map(Ok) });
                    first_answer(of_core, own).await?.map_err(|_| denied_at_core())?
                }
            };
            self.await_findings(admitted, answer.body()).await;
            Ok(answer)
        })
    }

    /// Repeats the access decision with every revocation that the core node had. The caller may still pass, because the
    /// nodes' settings can differ.
    async fn authorise_again(&self, admitted: &Admitted, Denied(directory): Denied) -> Result<(), ApiError> {
        if !fetch_changes(&self.groups, admitted, &directory).await {
            return Err(denied_at_core());
        }
        let mut again = admitted.clone();
        self.requests.gate.authorise(&mut again, INSPECT.need).await
    }

    /// The core node's answer, once this node remembers the check as its own. None if the port must serve the request.
    async fn ask(&self, core: &Arc<CoreNode>, mut call: LaneCall, left: Duration) -> Option<Result<Answer, Denied>> {
        call.left = left.saturating_sub(core.round_trip);
        call.sent = self.requests.gate.now();
        let call = codec::bytes_of(&call).ok()?;
        let reply = timeout(left, relayed::ask::<Notes>(&self.groups, core, call, left)).await.ok()?;
        let reply = reply.inspect_err(|error| {
            tracing::debug!(%error, "a core node did not answer a relayed check");
            self.groups.pass_over(core);
        });
        let Relayed { node, answer, notes, lacked } = match reply.ok()? {
            Outcome::Answered(relayed) => *relayed,
            Outcome::Rejected => return None,
            Outcome::Declined { node, reason } => {
                tracing::debug!(%reason, "a core node declined a relayed check");
                self.groups.pass_over(core);
                self.declines.note_declined(node, core.clone(), Instant::now());
                return None;
            }
            Outcome::Denied(directory) => return Some(Err(Denied(directory))),
        };
        self.declines.note_served(node);
        if let Some(indexes) = lacked {
            self.inspector.awaited.remember(notes.encounter, indexes);
        }
        self.adopt_notes(notes).map(|()| Ok(answer))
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

    #[test]
    fn a_port_that_may_know_more_history_than_the_core_answers_by_itself() {
        let usual =
            History { hears_all_records: true, decisions_spooled: 0, has_lost_event: false, has_new_damage: false };
        assert!(usual.is_all_at_core());
        let others = [
            History { hears_all_records: false, ..usual },
            History { decisions_spooled: 1, ..usual },
            History { has_lost_event: true, ..usual },
            History { has_new_damage: true, ..usual },
        ];
        assert_eq!(others.map(History::is_all_at_core), [false; 4]);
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
