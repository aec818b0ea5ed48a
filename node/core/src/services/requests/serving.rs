//! The path of one request: admission, authorisation, deadline, the audit of a refusal, and metrics. Only the call of
//! the handler is generic; everything around it is compiled once.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::BoxFuture;
use model::access::function::Function;
use model::audit::event::{Term, Verdict};
use tokio::time::{Instant, Sleep, sleep_until, timeout_at};
use tonic::{Request, Response, Status};
use tracing::{Instrument, Span, debug_span};

use crate::audit::Released;
use crate::gate::{Admitted, Permit};
use crate::runtime::env::Work;
use crate::runtime::error::ApiError;
use crate::services::requests::{
    Call, Counted, DENIED_TICK, PADDED_DEADLINE_MIN, Requests, TICK, tick_after, unanswered,
};

/// Added to a request's deadline, so that a write can itself report that its outcome is unknown.
const GRACE: Duration = Duration::from_millis(15);
/// The calls that start a session.
const SIGN_INS: [&str; 3] = ["session_log_on", "passkey_log_on", "sso_log_on"];

/// An authorised request whose handler may run.
struct Serving<'a> {
    attempt: Attempt<'a>,
    limit: Limit,
    /// None for a step of a stream, whose caller holds the permit.
    permit: Option<HeldPermit>,
    counted: Counted<'a>,
}

/// The deadline and the span that a handler runs in.
struct Limit {
    deadline: Pin<Box<Sleep>>,
    span: Span,
}

struct HeldPermit {
    permit_guard: Permit,
    /// When the work began. Set only if the answer is delayed to a multiple of `TICK` after that, to hide how long the
    /// work took.
    ticks_from: Option<Instant>,
}

type Begun<'a> = BoxFuture<'a, Result<Box<Serving<'a>>, ApiError>>;

impl Requests {
    /// Serves one request: admits it, runs it within its deadline, audits a refusal before returning it, and records
    /// its metrics.
    pub fn serve<Q, T>(
        &self,
        call: Call,
        request: Request<Q>,
        terms: fn(&Q) -> Vec<Term>,
        handler: impl AsyncFnOnce(&Admitted, Q) -> Result<Released<T>, ApiError>,
    ) -> impl Future<Output = Result<Response<Released<T>>, Status>> {
        let (metadata, extensions, message) = request.into_parts();
        let begun = self.begin_call(call, &Request::from_parts(metadata, extensions, ()), &|| terms(&message));
        handle(begun, message, handler, Response::new)
    }

    /// Serves one step of a stream that holds a permit.
    pub async fn run<Q, T>(
        &self,
        call: Call,
        admitted: Admitted,
        message: Q,
        handler: impl AsyncFnOnce(&Admitted, Q) -> Result<Released<T>, ApiError>,
    ) -> Result<Released<T>, ApiError> {
        let mut counted = self.count(call);
        let span = counted.span(&admitted);
        let begun = Box::pin(self.begin_attempt(counted, Box::new(admitted), None).instrument(span));
        handle(begun, message, handler, |answer| answer).await
    }

    fn begin_call(&self, call: Call, request: &Request<()>, terms: &dyn Fn() -> Vec<Term>) -> Begun<'_> {
        let mut counted = self.count(call);
        match self.admit(request) {
            Err(error) => Box::pin(std::future::ready(Err(counted.failed(error)))),
            Ok(mut admitted) => {
                admitted.terms = terms();
                let span = counted.span(&admitted);
                Box::pin(self.begin_with_permit(counted, Box::new(admitted)).instrument(span))
            }
        }
    }

    /// Waits for a permit. Without one the request is refused before anything is decided.
    async fn begin_with_permit<'a>(
        &'a self,
        counted: Counted<'a>,
        mut admitted: Box<Admitted>,
    ) -> Result<Box<Serving<'a>>, ApiError> {
        let call = counted.call;
        let permit_guard = match self.admission.enter(call.need, &admitted).instrument(debug_span!("admission")).await {
            Ok(permit_guard) => permit_guard,
            Err(error) => {
                self.count_sign_in(call, &admitted, Some(&error));
                return Err(counted.failed(Box::pin(self.refused(call, &admitted, error)).await));
            }
        };
        admitted.hold(&permit_guard);
        let pads_latency = self.gate.authority().is_some()
            && call.need.function(&admitted.caller.purpose) == Some(Function::SubjectQuery);
        if pads_latency {
            // Extend a short deadline. Otherwise a caller could learn how long the work took from whether it timed out.
            *admitted = admitted.with_deadline(admitted.left().unwrap_or_default().max(PADDED_DEADLINE_MIN));
        }
        self.begin_attempt(
            counted,
            admitted,
            Some(HeldPermit { permit_guard, ticks_from: pads_latency.then(Instant::now) }),
        )
        .await
    }

    /// Authorises a request and checks its rate and quota.
    async fn begin_attempt<'a>(
        &'a self,
        counted: Counted<'a>,
        admitted: Box<Admitted>,
        permit: Option<HeldPermit>,
    ) -> Result<Box<Serving<'a>>, ApiError> {
        let (call, deadline) = (counted.call, Instant::now() + admitted.left().unwrap_or_default() + GRACE);
        let limit = Limit { deadline: Box::pin(sleep_until(deadline)), span: counted.span.clone() };
        let attempt = Attempt { service: self, call, admitted, ended: false };
        let mut serving = Box::new(Serving { attempt, limit, permit, counted });
        let admitted = serving.attempt.admitted.as_mut();
        let checks = async {
            self.authorise(call, admitted).await?;
            self.admission.within_agency_rate(call.need, admitted)?;
            self.spending.load(admitted).await?;
            self.spending.before(admitted)
        };
        match timeout_at(deadline, checks).await.unwrap_or(Err(ApiError::Deadline)) {
            Ok(()) => Ok(serving),
            Err(error) => Err(serving.fail(error).await),
        }
    }

    fn count_sign_in(&self, call: Call, admitted: &Admitted, error: Option<&ApiError>) {
        if SIGN_INS.contains(&call.name) {
            self.metrics.lanes.signed_in(&admitted.caller.port, error);
        }
    }
}

async fn handle<Q, T, R, E: From<ApiError>>(
    begun: Begun<'_>,
    message: Q,
    handler: impl AsyncFnOnce(&Admitted, Q) -> Result<T, ApiError>,
    wrap: fn(T) -> R,
) -> Result<R, E> {
    let mut serving = begun.await?;
    let result = {
        let Serving { attempt, limit, .. } = &mut *serving;
        // Boxed, so that the enclosing futures stay small and are cheap to move.
        // The box is allocated first, so that the future can be built in it instead of being copied from the stack.
        let mut work = Box::into_pin(Box::write(Box::new_uninit(), handler(attempt.admitted.as_ref(), message)));
        poll_fn(|context| limit.poll(work.as_mut(), context)).await
    };
    match result {
        Ok(answer) => {
            serving.succeed().await;
            Ok(wrap(answer))
        }
        Err(error) => Err(serving.fail(error).await.into()),
    }
}

impl Limit {
    fn poll<T>(
        &mut self,
        work: Pin<&mut dyn Future<Output = Result<T, ApiError>>>,
        context: &mut Context<'_>,
    ) -> Poll<Result<T, ApiError>> {
        let _entered = self.span.enter();
        match work.poll(context) {
            // Unconstrained, or a handler that uses up the task's budget would never time out.
            Poll::Pending => {
                pin!(tokio::task::unconstrained(&mut self.deadline)).poll(context).map(|()| Err(ApiError::Deadline))
            }
            done => done,
        }
    }
}

impl<'a> Serving<'a> {
    fn succeed(mut self: Box<Self>) -> BoxFuture<'a, ()> {
        self.attempt.ended = true;
        self.attempt.service.count_sign_in(self.attempt.call, &self.attempt.admitted, None);
        let (work, is_padded) = (self.attempt.service.work, self.attempt.admitted.is_padded());
        Box::pin(async move {
            if let Some(HeldPermit { permit_guard, ticks_from }) = self.permit {
                let ticks_from = ticks_from.filter(|_| !is_padded);
                if self.counted.call.need.is_query() && !self.counted.call.is_about_faces() {
                    permit_guard.answered(ticks_from.map_or(Duration::ZERO, |_| DENIED_TICK));
                }
                drop(permit_guard);
                next_tick(work, ticks_from).await;
            }
            self.counted.succeeded();
        })
    }

    /// Audits a refusal or failure, and returns the error for the caller.
    // Not inlined, because its large future would enlarge the stack frame of every request.
    #[inline(never)]
    fn fail(mut self: Box<Self>, error: ApiError) -> BoxFuture<'a, ApiError> {
        self.attempt.ended = true;
        Box::pin(async move {
            let Self { attempt, limit, permit, counted } = *self;
            let error = attempt.service.refused(attempt.call, &attempt.admitted, error).instrument(limit.span).await;
            attempt.service.count_sign_in(attempt.call, &attempt.admitted, Some(&error));
            next_tick(attempt.service.work, permit.and_then(|permit| permit.ticks_from)).await;
            counted.failed(error)
        })
    }
}

async fn next_tick(work: Work, from: Option<Instant>) {
    if let Some(begun) = from {
        work.hold_until(tick_after(begun, Instant::now(), TICK)).await;
    }
}

/// A request in progress. If it is dropped unfinished, the caller disconnected: they got no answer, but the attempt is
/// still audited.
struct Attempt<'a> {
    service: &'a Requests,
    call: Call,
    admitted: Box<Admitted>,
    ended: bool,
}

impl Drop for Attempt<'_> {
    fn drop(&mut self) {
        if !self.ended && !self.admitted.is_audited() {
            self.service.record_in_background(
                self.call,
                &self.admitted,
                unanswered(self.call, &self.admitted, Verdict::Failed, &ApiError::Gone),
            );
        }
    }
}
