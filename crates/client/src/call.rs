//! One call: attempts over the endpoints until one is answered or the deadline has passed.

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

/// Bytes of an answer that are taken: a node's messages are bounded, and a margin covers their frame.
pub(crate) const ANSWER_BYTES_MAX: usize = MESSAGE_BYTES_MAX + 64 * 1024;

/// Endpoints that are asked after one that answered, but not with all that it should know. Few, so that a part of the cluster
/// that nobody reaches does not multiply the questions to the rest.
const ELSEWHERE_MAX: usize = 2;

/// How long a connected node is looked for once an island has answered: its officer waits.
const ISLAND_PATIENCE: Duration = Duration::from_millis(300);

/// What an answer is worth.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Worth {
    Whole,
    /// Of a node without a quorum. Where the client is cut off with it there is no better one, and none is waited for.
    Island,
    /// It lacks what a group has.
    Part,
}

impl Worth {
    /// Of an answer at primary.
    pub(crate) fn of(partial: bool, as_of: &Option<v1::AsOf>) -> Self {
        match as_of {
            _ if partial => Self::Part,
            Some(as_of) if as_of.mode == metadata::ISLAND => Self::Island,
            _ => Self::Whole,
        }
    }
}

/// Decodes an answer and keeps it under a number.
type Decode<'a> = &'a mut (dyn FnMut(&[u8]) -> Result<(usize, Worth), DecodeError> + Send);

/// One attempt at one endpoint. Also returns the members' addresses, if the node named them.
pub(crate) async fn send(
    channel: Channel,
    path: &'static str,
    request: Request<Bytes>,
    decode: Decode<'_>,
) -> Result<(usize, Worth, MetadataMap), Status> {
    let mut grpc = Grpc::new(channel).max_decoding_message_size(ANSWER_BYTES_MAX);
    grpc.ready().await.map_err(|error| Status::unknown(format!("the connection is not ready: {error}")))?;
    let answer = grpc.unary(request, PathAndQuery::from_static(path), RawCodec).await?;
    let (number, worth) = decode(answer.get_ref()).map_err(|error| Status::internal(error.to_string()))?;
    Ok((number, worth, answer.into_parts().0))
}

/// How a call is carried out.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Plan {
    /// One attempt at most.
    pub attempt: Duration,
    /// All attempts at most.
    pub deadline: Duration,
    pub effect: Effect,
    pub kind: Kind,
    /// Whether it is asked in a session; one is begun first where there is none.
    pub session: bool,
    /// The caller's, under what he asks for, where it gives rights.
    pub signature: Option<Signature>,
    /// Whether no earlier call has sent its request id, so that the caller can replace one that was certainly not applied.
    pub has_new_id: bool,
}

/// What an attempt that may have been carried out means for the call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    /// It changes nothing, so it is repeated and its outcome is never unknown.
    Question,
    /// It is repeated under its request id, with which it happens once.
    Write(RequestId),
    /// Nothing makes it happen once, so what may have been done is not repeated.
    Change,
}

/// What a call has gone through, so that its end says the truth about the outcome.
struct Course {
    effect: Effect,
    maybe_done: bool,
}

impl Course {
    fn finish(&self, mut error: ClientError, settled: bool) -> ClientError {
        if let Effect::Write(id) = self.effect {
            error.request_id = Some(id);
        }
        error.outcome_unknown = self.effect != Effect::Question && self.maybe_done && !settled;
        error
    }
}

/// The pause that a node asked for, longer each time that it asks again, and up to half more so that those who were told the
/// same do not come back together.
fn come_again(ms: u64, told_before: u32, random: u8) -> Duration {
    let asked = Duration::from_millis(ms) * 2_u32.pow(told_before.min(2));
    asked + asked / 2 * u32::from(random) / 255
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

    /// Half of the pause is fixed and half drawn, so that clients that failed together do not come back together.
    pub(crate) fn pause(&mut self, random: u8) -> Duration {
        let pause = self.next / 2 + self.next / 2 * u32::from(random) / 255;
        self.next = (self.next * 2).min(self.max);
        pause
    }
}

impl Client {
    /// The plan of reading.
    pub(crate) fn read(&self) -> Plan {
        let config = &self.shared.config;
        let (effect, kind) = (Effect::Question, Kind::Reading);
        let (attempt, deadline) = (config.attempt, config.deadline);
        Plan { attempt, deadline, effect, kind, session: true, signature: None, has_new_id: false }
    }

    /// The plan of a look at the cluster, without a session: how it stands must be seen when none could begin.
    pub(crate) fn look(&self) -> Plan {
        Plan { session: false, kind: Kind::Control, ..self.read() }
    }

    /// The plan of a question about somebody.
    pub(crate) fn question(&self) -> Plan {
        Plan { kind: if self.gives_way { Kind::Batch } else { Kind::Question }, ..self.read() }
    }

    /// The same for a large entity: one attempt may take all the time.
    pub(crate) fn long_question(&self) -> Plan {
        Plan { attempt: self.shared.config.deadline, ..self.question() }
    }

    /// The plan of a write.
    pub(crate) fn write(&self, id: RequestId) -> Plan {
        let config = &self.shared.config;
        let (effect, kind) = (Effect::Write(id), Kind::Write);
        Plan { attempt: config.attempt_write, effect, kind, ..self.read() }
    }

    /// The plan of a change of the cluster: it takes what the slowest group takes.
    pub(crate) fn change(&self) -> Plan {
        let deadline = Duration::from_millis(model::base::limits::DEADLINE_MAX_MS);
        Plan { attempt: deadline, deadline, effect: Effect::Change, kind: Kind::Control, ..self.read() }
    }

    /// A request with who asks and until when.
    pub(crate) fn request<M>(&self, message: M, timeout: Duration) -> Request<M> {
        let identity = &self.shared.identity;
        let mut request = Request::new(message);
        request.set_timeout(timeout);
        let fields = request.metadata_mut();
        for (name, value) in identity {
            fields.insert(*name, value.clone());
        }
        if self.gives_way {
            fields.insert(metadata::PRIORITY, MetadataValue::from_static(metadata::BATCH));
        }
        if self.follows_partners {
            fields.insert(metadata::PARTNERS, MetadataValue::from_static(metadata::FOLLOW));
        }
        if self.is_background {
            fields.insert(metadata::BACKGROUND, MetadataValue::from_static("1"));
        }
        if let Some(session) = self.shared.keeper.current() {
            fields.insert(metadata::SESSION, session);
        }
        request
    }

    /// Remembers an endpoint that failed slowly and without a word. One that refuses connections at once costs no time.
    pub(crate) fn note_silence(&self, at: usize, failure: &Failure, begun: Instant) {
        let slow = self.shared.config.connect.min(self.shared.config.attempt) / 2;
        if failure.said || begun.elapsed() >= slow {
            self.shared.endpoints.set_silent(at, !failure.said);
        }
    }

    /// Sends a message until it is answered, or must not be repeated.
    pub(crate) async fn unary<M: Message, R: Answer + Message + Default>(
        &self,
        plan: Plan,
        message: M,
        rpc: Rpc<M, R>,
    ) -> Result<R, ClientError> {
        self.decoded(plan, rpc.path, message.encode_to_vec().into(), |_| Worth::Whole).await
    }

    /// As [`Self::unary`]; an answer that is not whole is given only when, within the time of one more attempt, no other
    /// endpoint has a whole one: a node that just started, or that is slow, lacks what its neighbours have. An island's is given
    /// when no connected node is found at once.
    pub(crate) async fn unary_whole<M: Message, R: Answer + Message + Default>(
        &self,
        plan: Plan,
        message: M,
        rpc: Rpc<M, R>,
        worth: fn(&R) -> Worth,
    ) -> Result<R, ClientError> {
        self.decoded(plan, rpc.path, message.encode_to_vec().into(), worth).await
    }

    /// Decodes the answer to an encoded request and keeps its receipt.
    async fn decoded<R: Answer + Message + Default>(
        &self,
        plan: Plan,
        path: &'static str,
        message: Bytes,
        worth: fn(&R) -> Worth,
    ) -> Result<R, ClientError> {
        let mut answers = Vec::new();
        let mut decode = |bytes: &[u8]| {
            let answer = R::decode(bytes)?;
            let decoded = (answers.len(), worth(&answer));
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

    /// Tries endpoints, and returns the number that `decode` gave to the best answer.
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
        let mut course = Course { effect: plan.effect, maybe_done: false };
        let mut at = endpoints.current();
        let mut round = Round::default();
        // What a node said last: of several failures the one that explains.
        let mut said: Option<ClientError> = None;
        // The last failure of each endpoint that gave no answer.
        let mut unanswered = std::collections::BTreeMap::new();
        // The first answer that was not whole, and how many endpoints were asked since.
        let mut part: Option<usize> = None;
        let mut elsewhere = 0;
        // The endpoint of that answer, if it is an island's.
        let mut island: Option<usize> = None;
        // The endpoints for which a session was begun: one of an island is good there alone.
        let (mut renewed, mut proved) = (Vec::new(), false);
        let mut told_to_wait = 0;
        loop {
            let asked_enough = || elsewhere > ELSEWHERE_MAX.min(endpoints.len() - 1) || Instant::now() >= until;
            if let Some(part) = part.take_if(|_| asked_enough()) {
                island.into_iter().for_each(|at| endpoints.stay_with_island(at));
                return Ok(part);
            }
            let turn = match endpoints.turn(at, kind, until).await {
                Ok(turn) => turn,
                // All have said that they are too busy, this call's attempts or those of others: nobody is asked before.
                Err(again) => {
                    if let Some(part) = part.take() {
                        return Ok(part);
                    }
                    let busy = || ClientError::busy(again.saturating_duration_since(Instant::now()));
                    return Err(course.finish(said.unwrap_or_else(busy), false));
                }
            };
            at = turn.at();
            let left = until.saturating_duration_since(Instant::now());
            let timeout = plan.attempt.min(left);
            let (address, channel) = endpoints.get(at);
            // The node gives up a little earlier than we do, so that its own error is heard rather than silence.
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
                Ok(Ok((answer, worth, headers))) => {
                    self.shared.clock.learn(&headers);
                    turn.found_room();
                    let is_final = worth == Worth::Whole || (worth == Worth::Island && endpoints.stays_with_island());
                    match (is_final, part) {
                        (true, None) => endpoints.worked(at),
                        (true, Some(_)) => endpoints.move_to(at),
                        (false, _) => endpoints.prepare_fallbacks(),
                    }
                    if wants_members {
                        endpoints.learn(headers.get(metadata::MEMBERS).and_then(|members| members.to_str().ok()));
                    }
                    if is_final {
                        return Ok(answer);
                    }
                    if worth == Worth::Island {
                        until = until.min(Instant::now() + ISLAND_PATIENCE);
                        (part, island) = (Some(answer), Some(at));
                        // Not always the next one first: it may be the one that never answers.
                        let skipped = usize::from(self.shared.entropy.sixteen()[0]) % (endpoints.len() - 1).max(1);
                        at = endpoints.step(at, skipped);
                    } else if part.is_none() {
                        until = until.min(Instant::now() + plan.attempt);
                        part = Some(answer);
                    }
                    elsewhere += 1;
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
            let again = |told_before| failure.wait_ms.map(|ms| come_again(ms, told_before, random));
            match again(0).filter(|_| failure.error.code == BUSY) {
                // What this call was told again and again is not what others must wait.
                Some(hint) => turn.found_none(Instant::now() + hint),
                None if failure.said && failure.error.code != BUSY => turn.found_room(),
                None => drop(turn),
            }
            let again = again(told_to_wait);
            // What an earlier attempt may have done stays so, whatever comes of the session.
            let may_renew = plan.session && renewed.iter().filter(|endpoint| **endpoint == at).count() < RENEWALS_MAX;
            if failure.error.code == SESSION_NEEDED && may_renew {
                renewed.push(at);
                endpoints.move_to(at);
                if island.is_some() {
                    // A connected node is worth a log-on.
                    until = end.min(Instant::now() + plan.attempt);
                }
                match self.renew(session, failure.error, until).await {
                    Err(error) if part.is_none() => return Err(course.finish(error, false)),
                    Err(_) => until = Instant::now(),
                    Ok(()) => at = endpoints.current(),
                }
                continue;
            }
            if failure.error.code == STEP_UP_NEEDED && plan.session && !proved {
                proved = true;
                let stepped_up = Box::pin(self.step_up(session, failure.error, until)).await;
                stepped_up.map_err(|error| course.finish(error, false))?;
                continue;
            }
            tracing::debug!(endpoint = &*address, code = failure.error.code, retry = failure.retry, "attempt failed");
            if part.is_some() {
                elsewhere += 1;
                at = endpoints.step(at, 1);
                continue;
            }
            course.maybe_done |= failure.maybe_done;
            let needs_another_id = plan.has_new_id && !course.maybe_done && failure.error.code == GROUP_DOWN;
            if !failure.retry || needs_another_id {
                return Err(course.finish(failure.error, failure.settles));
            }
            // Whoever gives a change again is not to meet the same dead node; who asks too much asks no other node instead.
            let mut round_is_over = false;
            if failure.error.code != SLOW_DOWN {
                (at, round_is_over) = round.after_failure(endpoints, at);
            }
            if course.maybe_done && plan.effect == Effect::Change {
                return Err(course.finish(failure.error, failure.settles));
            }
            // The last attempt has only what is left of the deadline: that this was too little explains nothing.
            let cut_short = failure.error.code == DEADLINE && timeout < plan.attempt;
            if failure.said && !(cut_short && said.is_some()) {
                said = Some(failure.error.clone());
            } else if !failure.said {
                unanswered.insert(address.to_string(), failure.error.clone());
            }
            let mut pause = Duration::ZERO;
            if round_is_over {
                pause = backoff.pause(self.shared.entropy.sixteen()[0]);
            }
            if let Some(again) = again {
                told_to_wait += 1;
                pause = pause.max(again);
            }
            if Instant::now() + pause >= until {
                return Err(course.finish(said.unwrap_or_else(|| ClientError::of_all(unanswered.into_values())), false));
            }
            if failure.error.code == BUSY {
                at = Box::pin(round.after_pause(self, pause, at)).await;
            } else {
                tokio::time::sleep(pause).await;
            }
        }
    }
}
