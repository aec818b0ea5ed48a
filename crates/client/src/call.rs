//! The retry loop: tries endpoints until one responds or the deadline passes.

use std::time::Duration;

use model::base::ids::RequestId;
use model::base::limits::MESSAGE_BYTES_MAX;
use model::command::signed::Signature;
use prost::{DecodeError, Message};
use proto::rpc::{Bytes, RawCodec, Rpc};
use proto::transport::BoxFuture;
use proto::{Answer, metadata, v1};
use tokio::time::Instant;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::metadata::{MetadataMap, MetadataValue};
use tonic::transport::Channel;
use tonic::{Request, Status};

use crate::Client;
use crate::endpoints::Kind;
use crate::error::{BUSY, ClientError, DEADLINE, Failure, GROUP_DOWN, SLOW_DOWN};
use crate::round::Round;
use crate::session::{RENEWALS_MAX, SESSION_NEEDED, STEP_UP_NEEDED};

/// Maximum response size: the node's message limit plus a margin for framing.
pub(crate) const ANSWER_BYTES_MAX: usize = MESSAGE_BYTES_MAX + 64 * 1024;

/// Maximum number of other endpoints to try after a partial response. It is small so that an unreachable part of the
/// cluster does not multiply the load on the rest.
const EXTRA_ENDPOINTS_MAX: usize = 2;

/// How long to look for a connected node after an island has responded. It is short because an officer is waiting.
const CONNECTED_SEARCH_TIMEOUT: Duration = Duration::from_millis(300);

/// How complete a response is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Quality {
    Complete,
    /// From a node without a quorum. The client may be cut off too, so it looks only briefly for a better
    /// response.
    Island,
    /// Lacks the data of at least one group.
    Partial,
}

impl Quality {
    /// Classifies a primary inspection response.
    pub(crate) fn of(partial: bool, as_of: &Option<v1::AsOf>) -> Self {
        match as_of {
            _ if partial => Self::Partial,
            Some(as_of) if as_of.mode == metadata::ISLAND => Self::Island,
            _ => Self::Complete,
        }
    }
}

/// Decodes and stores a response, and returns its index among the stored responses and how complete it is.
type Decode<'a> = &'a mut (dyn FnMut(&[u8]) -> Result<(usize, Quality), DecodeError> + Send);

/// One attempt at one endpoint. Also returns the response headers, which may list the members' addresses.
pub(crate) async fn send(
    channel: Channel,
    path: &'static str,
    request: Request<Bytes>,
    decode: Decode<'_>,
) -> Result<(usize, Quality, MetadataMap), Status> {
    let mut grpc = Grpc::new(channel).max_decoding_message_size(ANSWER_BYTES_MAX);
    grpc.ready().await.map_err(|error| Status::unknown(format!("the connection is not ready: {error}")))?;
    let answer = grpc.unary(request, PathAndQuery::from_static(path), RawCodec).await?;
    let (number, quality) = decode(answer.get_ref()).map_err(|error| Status::internal(error.to_string()))?;
    Ok((number, quality, answer.into_parts().0))
}

/// The timeouts and retry rules of a call.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Plan {
    /// Timeout of one attempt.
    pub attempt: Duration,
    /// Timeout of the whole call, including retries.
    pub deadline: Duration,
    pub effect: Effect,
    pub kind: Kind,
    /// Whether the call needs a session. One is started first if there is none.
    pub session: bool,
    /// The caller's signature of the request, if the request grants privileges.
    pub signature: Option<Signature>,
    /// True if no earlier call has sent this request id. The caller may then replace the id if the write was certainly
    /// not applied.
    pub has_new_id: bool,
}

/// Whether a call can be retried after an attempt that may have been executed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    /// Read-only: safe to retry, and the outcome is never unknown.
    Read,
    /// Retried with the same request id, which makes it idempotent.
    Write(RequestId),
    /// Not idempotent: an attempt that may have been executed is not retried.
    Change,
}

/// Tracks whether any attempt may have taken effect, so that the final error reports the outcome correctly.
struct OutcomeTracker {
    effect: Effect,
    maybe_done: bool,
}

impl OutcomeTracker {
    fn finish(&self, mut error: ClientError, settled: bool) -> ClientError {
        if let Effect::Write(id) = self.effect {
            error.request_id = Some(id);
        }
        error.outcome_unknown = self.effect != Effect::Read && self.maybe_done && !settled;
        error
    }
}

/// The delay that a node requested, doubled on each of the first two repeats, plus up to 50% jitter so that clients do
/// not retry together.
fn retry_delay(ms: u64, earlier_retries: u32, random: u8) -> Duration {
    let requested = Duration::from_millis(ms) * 2_u32.pow(earlier_retries.min(2));
    requested + requested / 2 * u32::from(random) / 255
}

/// The pause before the next round over all endpoints.
pub(crate) struct Backoff {
    next: Duration,
    max: Duration,
}

impl Backoff {
    pub(crate) fn new((first, max): (Duration, Duration)) -> Self {
        Self { next: first, max }
    }

    /// Half of the delay is fixed and half random, so that clients that failed together do not retry together.
    pub(crate) fn pause(&mut self, random: u8) -> Duration {
        let pause = self.next / 2 + self.next / 2 * u32::from(random) / 255;
        self.next = (self.next * 2).min(self.max);
        pause
    }
}

impl Client {
    /// The plan for a read.
    pub(crate) fn read(&self) -> Plan {
        let config = &self.shared.config;
        let (effect, kind) = (Effect::Read, Kind::Read);
        let (attempt, deadline) = (config.attempt, config.deadline);
        Plan { attempt, deadline, effect, kind, session: true, signature: None, has_new_id: false }
    }

    /// The plan for a status call. It needs no session, because the status must be visible when none can be started.
    pub(crate) fn status_plan(&self) -> Plan {
        Plan { session: false, kind: Kind::Control, ..self.read() }
    }

    /// The plan for a query about a person.
    pub(crate) fn query_plan(&self) -> Plan {
        Plan { kind: if self.is_low_priority { Kind::Batch } else { Kind::Query }, ..self.read() }
    }

    /// The plan for a query about a large entity: one attempt may use the whole deadline.
    pub(crate) fn long_query_plan(&self) -> Plan {
        Plan { attempt: self.shared.config.deadline, ..self.query_plan() }
    }

    /// The plan for a write.
    pub(crate) fn write(&self, id: RequestId) -> Plan {
        let config = &self.shared.config;
        let (effect, kind) = (Effect::Write(id), Kind::Write);
        Plan { attempt: config.attempt_write, effect, kind, ..self.read() }
    }

    /// The plan for a cluster change, which takes as long as the slowest group.
    pub(crate) fn change(&self) -> Plan {
        let deadline = Duration::from_millis(model::base::limits::DEADLINE_MAX_MS);
        Plan { attempt: deadline, deadline, effect: Effect::Change, kind: Kind::Control, ..self.read() }
    }

    /// Builds a request with the caller's identity and a timeout.
    pub(crate) fn request<M>(&self, message: M, timeout: Duration) -> Request<M> {
        let identity = &self.shared.identity;
        let mut request = Request::new(message);
        request.set_timeout(timeout);
        let fields = request.metadata_mut();
        for (name, value) in identity {
            fields.insert(*name, value.clone());
        }
        if self.is_low_priority {
            fields.insert(metadata::PRIORITY, MetadataValue::from_static(metadata::BATCH));
        }
        if self.follows_partners {
            fields.insert(metadata::PARTNERS, MetadataValue::from_static(metadata::FOLLOW));
        }
        if self.requires_reasons {
            fields.insert(metadata::REASONS, MetadataValue::from_static("1"));
        }
        if self.is_background {
            fields.insert(metadata::BACKGROUND, MetadataValue::from_static("1"));
        }
        if let Some(session) = self.shared.session_state.current() {
            fields.insert(metadata::SESSION, session);
        }
        request
    }

    /// Records an endpoint that failed slowly without responding. An immediate connection refusal costs no time and is
    /// ignored.
    pub(crate) fn note_silence(&self, at: usize, failure: &Failure, begun: Instant) {
        let slow = self.shared.config.connect.min(self.shared.config.attempt) / 2;
        if failure.from_node || begun.elapsed() >= slow {
            self.shared.endpoints.set_silent(at, !failure.from_node);
        }
    }

    /// Sends a message, retrying until it is answered or must not be retried.
    pub(crate) async fn unary<M: Message, R: Answer + Message + Default>(
        &self,
        plan: Plan,
        message: M,
        rpc: Rpc<M, R>,
    ) -> Result<R, ClientError> {
        self.decoded(plan, rpc.path, message.encode_to_vec().into(), |_| Quality::Complete).await
    }

    /// Like [`Self::unary`], but returns a partial response only if no other endpoint gives a complete one within one
    /// more attempt timeout: a slow or newly started node may lack data that its peers have. An island's response is
    /// returned unless a connected node is found quickly.
    pub(crate) async fn unary_complete<M: Message, R: Answer + Message + Default>(
        &self,
        plan: Plan,
        message: M,
        rpc: Rpc<M, R>,
        quality: fn(&R) -> Quality,
    ) -> Result<R, ClientError> {
        self.decoded(plan, rpc.path, message.encode_to_vec().into(), quality).await
    }

    /// Decodes the answer to an encoded request and keeps its receipt.
    async fn decoded<R: Answer + Message + Default>(
        &self,
        plan: Plan,
        path: &'static str,
        message: Bytes,
        quality: fn(&R) -> Quality,
    ) -> Result<R, ClientError> {
        let mut answers = Vec::new();
        let mut decode = |bytes: &[u8]| {
            let answer = R::decode(bytes)?;
            let decoded = (answers.len(), quality(&answer));
            answers.push(answer);
            Ok(decoded)
        };
        let chosen = self.answered_boxed(plan, path, message, &mut decode).await?;
        let answer = answers.swap_remove(chosen);
        self.keep_receipt(&answer);
        Ok(answer)
    }

    /// Boxed, so that the retry loop is compiled here and not in every caller.
    pub(crate) fn answered_boxed<'a>(
        &'a self,
        plan: Plan,
        path: &'static str,
        message: Bytes,
        decode: Decode<'a>,
    ) -> BoxFuture<'a, Result<usize, ClientError>> {
        Box::pin(self.answered(plan, path, message, decode))
    }

    /// Tries endpoints, and returns the index that `decode` gave to the best response.
    async fn answered(
        &self,
        plan: Plan,
        path: &'static str,
        message: Bytes,
        decode: Decode<'_>,
    ) -> Result<usize, ClientError> {
        let end = Instant::now() + plan.deadline;
        let mut until = end;
        if plan.session {
            self.signed_on(until).await?;
        }
        let (endpoints, kind) = (&self.shared.endpoints, plan.kind);
        let mut backoff = Backoff::new(self.shared.config.backoff);
        let mut tracker = OutcomeTracker { effect: plan.effect, maybe_done: false };
        let mut at = endpoints.current();
        let mut round = Round::default();
        // The last error that a node returned. It is more informative than a transport failure.
        let mut node_error: Option<ClientError> = None;
        // The last failure of each endpoint that gave no answer.
        let mut unanswered = std::collections::BTreeMap::new();
        // The first incomplete response, and the number of endpoints tried since.
        let mut incomplete: Option<usize> = None;
        let mut extra_attempts = 0;
        // The endpoint of that response, if it is an island.
        let mut island: Option<usize> = None;
        // The endpoints at which the session was renewed. An island's session is valid only on that island.
        let (mut renewed, mut has_stepped_up) = (Vec::new(), false);
        let mut delayed_retries = 0;
        loop {
            let tried_enough =
                || extra_attempts > EXTRA_ENDPOINTS_MAX.min(endpoints.len() - 1) || Instant::now() >= until;
            if let Some(incomplete) = incomplete.take_if(|_| tried_enough()) {
                island.into_iter().for_each(|at| endpoints.stay_with_island(at));
                return Ok(incomplete);
            }
            let turn = match endpoints.turn(at, kind, until).await {
                Ok(turn) => turn,
                // Every endpoint has reported overload, to this call or another, and may not be retried in time.
                Err(again) => {
                    if let Some(incomplete) = incomplete.take() {
                        return Ok(incomplete);
                    }
                    let busy = || ClientError::busy(again.saturating_duration_since(Instant::now()));
                    return Err(tracker.finish(node_error.unwrap_or_else(busy), false));
                }
            };
            at = turn.at();
            let left = until.saturating_duration_since(Instant::now());
            let timeout = plan.attempt.min(left);
            let (address, channel) = endpoints.get(at);
            // The node times out slightly before the client, so that its own error arrives instead of a timeout.
            let mut request = self.request(message.clone(), timeout);
            if let Some(signature) = plan.signature.and_then(|signature| signature.to_string().parse().ok()) {
                request.metadata_mut().insert(metadata::SIGNATURE, signature);
            }
            if island.is_some() {
                request.metadata_mut().insert(metadata::MODE, MetadataValue::from_static(metadata::CONNECTED));
            }
            let wants_members = endpoints.wants_members();
            if wants_members {
                request.metadata_mut().insert(metadata::MEMBERS, MetadataValue::from_static("1"));
            }
            let session = request.metadata().get(metadata::SESSION).cloned();
            let (margin, begun) = (timeout / 10, Instant::now());
            let attempt = tokio::time::timeout(timeout + margin, Box::pin(send(channel, path, request, decode))).await;
            let failure = match attempt {
                Ok(Ok((answer, quality, headers))) => {
                    self.shared.clock.learn(&headers);
                    turn.report_accepted();
                    let is_final =
                        quality == Quality::Complete || (quality == Quality::Island && endpoints.stays_with_island());
                    match (is_final, incomplete) {
                        (true, None) => endpoints.note_success(at),
                        (true, Some(_)) => endpoints.move_to(at),
                        (false, _) => endpoints.prepare_fallbacks(),
                    }
                    if wants_members {
                        endpoints.learn(headers.get(metadata::MEMBERS).and_then(|members| members.to_str().ok()));
                    }
                    if is_final {
                        return Ok(answer);
                    }
                    if quality == Quality::Island {
                        until = until.min(Instant::now() + CONNECTED_SEARCH_TIMEOUT);
                        (incomplete, island) = (Some(answer), Some(at));
                        // Pick at random, because the next endpoint may be the one that never responds.
                        let skipped = usize::from(self.shared.entropy.sixteen()[0]) % (endpoints.len() - 1).max(1);
                        at = endpoints.step(at, skipped);
                    } else if incomplete.is_none() {
                        until = until.min(Instant::now() + plan.attempt);
                        incomplete = Some(answer);
                    }
                    extra_attempts += 1;
                    at = endpoints.step(at, 1);
                    continue;
                }
                Ok(Err(status)) => {
                    self.shared.clock.learn(status.metadata());
                    Failure::of(&status, &address)
                }
                Err(_) => Failure::timed_out(&address, timeout),
            };
            self.note_silence(at, &failure, begun);
            let random = self.shared.entropy.sixteen()[0];
            let again = |earlier_retries| failure.wait_ms.map(|ms| retry_delay(ms, earlier_retries, random));
            match again(0).filter(|_| failure.error.code == BUSY) {
                // Other calls wait for the node's hint only, not for this call's increased delay.
                Some(hint) => turn.report_overloaded(Instant::now() + hint),
                None if failure.from_node && failure.error.code != BUSY => turn.report_accepted(),
                None => drop(turn),
            }
            let again = again(delayed_retries);
            // Errors below go through `tracker`, because an earlier attempt may have taken effect even if renewal
            // fails.
            let may_renew = plan.session && renewed.iter().filter(|endpoint| **endpoint == at).count() < RENEWALS_MAX;
            if failure.error.code == SESSION_NEEDED && may_renew {
                renewed.push(at);
                endpoints.move_to(at);
                if island.is_some() {
                    // Allow time to log on at a connected node.
                    until = end.min(Instant::now() + plan.attempt);
                }
                match self.renew(session, failure.error, until).await {
                    Err(error) if incomplete.is_none() => return Err(tracker.finish(error, false)),
                    Err(_) => until = Instant::now(),
                    Ok(()) => at = endpoints.current(),
                }
                continue;
            }
            if failure.error.code == STEP_UP_NEEDED && plan.session && !has_stepped_up {
                has_stepped_up = true;
                let stepped_up = Box::pin(self.step_up(session, failure.error, until)).await;
                stepped_up.map_err(|error| tracker.finish(error, false))?;
                continue;
            }
            tracing::debug!(endpoint = &*address, code = failure.error.code, retry = failure.retry, "attempt failed");
            if incomplete.is_some() {
                extra_attempts += 1;
                at = endpoints.step(at, 1);
                continue;
            }
            tracker.maybe_done |= failure.maybe_done;
            let needs_another_id = plan.has_new_id && !tracker.maybe_done && failure.error.code == GROUP_DOWN;
            if !failure.retry || needs_another_id {
                return Err(tracker.finish(failure.error, failure.settles));
            }
            // Move on, so that a repeated change does not hit the same dead node. A rate-limited caller stays at its
            // node.
            let mut round_is_over = false;
            if failure.error.code != SLOW_DOWN {
                (at, round_is_over) = round.after_failure(endpoints, at);
            }
            if tracker.maybe_done && plan.effect == Effect::Change {
                return Err(tracker.finish(failure.error, failure.settles));
            }
            // The last attempt gets only the rest of the deadline, so its timeout must not hide an earlier error.
            let cut_short = failure.error.code == DEADLINE && timeout < plan.attempt;
            if failure.from_node && !(cut_short && node_error.is_some()) {
                node_error = Some(failure.error.clone());
            } else if !failure.from_node {
                unanswered.insert(address.to_string(), failure.error.clone());
            }
            let mut pause = Duration::ZERO;
            if round_is_over {
                pause = backoff.pause(self.shared.entropy.sixteen()[0]);
            }
            if let Some(again) = again {
                delayed_retries += 1;
                pause = pause.max(again);
            }
            if Instant::now() + pause >= until {
                return Err(
                    tracker.finish(node_error.unwrap_or_else(|| ClientError::of_all(unanswered.into_values())), false)
                );
            }
            if failure.error.code == BUSY {
                at = Box::pin(round.after_pause(self, pause, at)).await;
            } else {
                tokio::time::sleep(pause).await;
            }
        }
    }
}
