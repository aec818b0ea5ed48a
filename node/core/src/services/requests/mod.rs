//! The path of every request: admission, authorisation, the audit of refusals, and the release of answers.

pub(crate) mod clock_steps;
pub mod disclosed;
pub mod fields;
pub mod image_need;
mod large;
mod rows;
pub mod serving;
pub mod shown;
pub mod terms;
pub mod wire;

/// The generated servers, whose answers are `Released`.
pub mod v1 {
    use std::sync::Arc;

    use futures_util::Stream;
    use tonic::{Request, Response, Status, Streaming};

    use crate::audit::Released;
    use crate::services::requests::{Call, Requests, wire};

    include!(concat!(env!("OUT_DIR"), "/services.rs"));
}

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt};
use model::access::admission::Priority;
use model::access::function::Function;
use model::access::people::scores::DenialKind;
use model::audit::event::{EventHeader, EventKind, EventPayload, Term, Verdict};
use model::audit::mentions::is_mention;
use model::base::error::{Invalid, RefusalCode};
use model::base::ids::RequestId;
use model::base::limits::{PAGE_DEFAULT, PAGE_MAX};
use model::cluster::ailment::Ailment;
use model::cluster::feature::Feature;
use model::cluster::island::Mode;
use model::command::envelope::Caller;
use proto::transport::Remote;
use raft::error::GroupError;
use raft::groups::Groups;
use tokio::runtime::Handle;
use tokio::time::Instant;
use tokio_util::task::TaskTracker;
use tonic::{Request, Status};
use tracing::field::Empty;
use tracing::level_filters::LevelFilter;
use tracing::{Instrument, Span, debug_span};

use crate::audit::island::{ISLAND_AFTER, Island};
use crate::audit::{Answer, AuditDestination, Pipeline, Released, Unreleased};
use crate::gate::{Admission, Admitted, Denials, Gate, Need, OpenStream, Spending, counts_as};
use crate::records::Records;
use crate::records::store::RecordStore;
use crate::runtime::cached::Cached;
use crate::runtime::env::Work;
use crate::runtime::error::{ApiError, AuditError};
use crate::services::monitoring::Metrics;
use crate::services::requests::shown::Fetched;

/// Writing the audit event of a refusal may take this long beyond the request's deadline.
pub(super) const REFUSAL_DEADLINE: Duration = Duration::from_secs(2);
/// Calls whose answers are not audited: audit log roots, sizes and hashes, cluster status, counts of work, and the
/// banner. They hold no personal data, and are polled. Refusals are still audited.
const WITHOUT_EVENT: [&str; 19] = [
    "audit_checkpoint",
    "audit_published",
    "backup_status",
    "cluster_status",
    "island_status",
    "overview_get",
    "parts_announce",
    "parts_get",
    "placement_status",
    "placement_shares",
    "repair_status",
    "self_test_get",
    "slots_status",
    "time_status",
    "upgrade_status",
    "watch_report",
    "watch_events",
    "session_banner",
    "work_wait",
];
/// A stream that is idle for this long is closed.
const STREAM_IDLE_MAX: Duration = Duration::from_secs(60);

/// The name of a call in metrics, the kind of its events, and what it needs of its caller.
#[derive(Clone, Copy)]
pub struct Call {
    pub name: &'static str,
    pub kind: EventKind,
    pub need: Need,
}

impl Call {
    /// A call that needs a function.
    pub const fn new(name: &'static str, kind: EventKind, function: Function) -> Self {
        Self { name, kind, need: Need::Function(function) }
    }

    /// Whether this is a primary query at a lane.
    fn is_primary(self, caller: &Caller) -> bool {
        let is_query = matches!(self.kind, EventKind::Query | EventKind::Inspect);
        is_query && self.need.function(&caller.purpose) == Some(Function::PrimaryQuery)
    }

    /// Whether this call is about a traveller's face. It is lane work, but its duration says nothing about load.
    fn is_about_faces(self) -> bool {
        self.name.starts_with("faces_")
    }

    /// Whether island mode serves this call: lane work and its sessions. While the directory is reachable, sessions go
    /// through it and not the island, so that they are valid for every call, including repair of the unreachable group.
    fn is_served_by(self, island: &Island, caller: &Caller) -> bool {
        let of_sessions = ["session_log_on", "session_log_off"].contains(&self.name);
        let decides = matches!(self.kind, EventKind::Dispose | EventKind::ReferralList)
            && island.isolated_for() >= ISLAND_AFTER
            && island.records_decisions();
        let shows_the_chip = self.is_about_faces() && self.kind == EventKind::ImageView;
        self.is_primary(caller) || decides || shows_the_chip || (of_sessions && island.lacks_the_directory())
    }
}

/// Stands in for a call that has no row in `rpcs!`, while its caller is authenticated before a large body is read.
#[doc(hidden)]
pub const UNDECLARED: Call = Call { name: "large_request", kind: EventKind::Administration, need: Need::Session };

/// Subject queries are answered after this time, or twice that, and so on. Otherwise their latency would reveal work on
/// hidden records (T03). A screening that kept that work within its window is exempt. Lanes need no padding, because
/// every lane sees that a lookout exists.
pub const TICK: Duration = Duration::from_millis(25);
/// If a record requested by id is missing or hidden, the audited duration is rounded up to a multiple of this.
const MISSED_MICROS: u64 = TICK.as_micros() as u64;
/// After the hits are found, denied matches are searched for the audit. That step is padded to this time, or twice
/// that, and so on, because events record durations and batch clients can measure them.
pub(super) const DENIED_TICK: Duration = Duration::from_millis(5);
/// The minimum deadline of a padded query. Otherwise the caller could choose when its work is cut short.
const PADDED_DEADLINE_MIN: Duration = Duration::from_millis(250);

/// Admits, authorises and audits every request, and releases its answer.
#[derive(Clone)]
pub struct Requests {
    pub(crate) gate: Arc<Gate>,
    pub(crate) admission: Admission,
    pub(crate) denials: Denials,
    pub(crate) spending: Spending,
    pub(crate) groups: Groups,
    pub(crate) pipeline: Pipeline,
    pub(crate) island: Option<Island>,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) keepers: TaskTracker,
    pub(crate) work: Work,
    pub(crate) accounts_for_everybody: Arc<Cached<bool>>,
    pub(crate) clock_steps: Arc<clock_steps::ClockSteps>,
}

impl Requests {
    /// Reads the caller, origin and deadline. Anonymous requests are counted and audited in aggregate.
    fn admit<Q>(&self, request: &Request<Q>) -> Result<Admitted, ApiError> {
        let remote = request.extensions().get::<Remote>();
        let is_charged = request.extensions().get::<large::Charged>().is_some();
        let admitted = self.gate.admit(request.metadata(), remote).map(|it| it.charged(is_charged));
        admitted.inspect_err(|error| match self.gate.portal(remote) {
            Some(_) => self.admission.count_unidentified(remote, error),
            None => self.admission.unidentified(remote, error),
        })
    }

    /// Starts counting a call in the metrics. Its outcome is `gone` if its future is dropped before it finishes.
    fn count(&self, call: Call) -> Counted<'_> {
        Counted { service: self, call, begun: Instant::now(), outcome: "gone", span: Span::none() }
    }

    /// Admits a stream. An unauthorised caller is refused, and audited, before anything is read.
    pub async fn admit_stream<Q>(&self, call: Call, request: &Request<Q>) -> Result<(Admitted, OpenStream), Status> {
        let admit = async {
            let mut admitted = self.admit(request)?;
            self.refuse_stream_without_memory()?;
            let open = self.admission.open(&admitted).await?;
            match self.authorise(call, &mut admitted).await {
                Ok(()) => Ok((admitted, open)),
                Err(error) => Err(self.refused(call, &admitted, error).await),
            }
        };
        admit.await.map_err(|error| self.count(call).failed(error).into())
    }

    /// Admits a call that only waits. It takes no permit, is not charged to a rate limit and does not keep its session
    /// alive, so its service must limit it. A refusal is limited and audited like any other.
    pub async fn admit_wait<Q>(&self, call: Call, request: &Request<Q>) -> Result<Admitted, ApiError> {
        let counted = self.count(call);
        let mut admitted = match self.admit(request) {
            Ok(admitted) => admitted,
            Err(error) => return Err(counted.failed(error)),
        };
        admitted.is_background = true;
        let error = match self.authorise(call, &mut admitted).await {
            Ok(()) => {
                counted.succeeded();
                return Ok(admitted);
            }
            Err(error) if error.is_refusal() => match self.admission.enter(call.need, &admitted).await {
                Ok(_permit) => self.refused(call, &admitted, error).await,
                Err(limited) => limited,
            },
            Err(error) => error,
        };
        Err(counted.failed(error))
    }

    /// Refuses a new stream while this node is short of memory. Batch and import streams use the most memory, and can
    /// wait or go to another node.
    fn refuse_stream_without_memory(&self) -> Result<(), ApiError> {
        let router = self.groups.router();
        match router.ailments_of(router.me()).has(Ailment::Memory) {
            true => Err(ApiError::Overloaded { again: Duration::from_nanos(Priority::Batch.come_again()) }),
            false => Ok(()),
        }
    }

    /// Checks that the certificate matches the caller, and that the caller may make the call.
    fn authorise(&self, call: Call, admitted: &mut Admitted) -> impl Future<Output = Result<(), ApiError>> {
        self.authorise_for(call, None, admitted)
    }

    /// Like `authorise`, but checks `need` instead of the call's requirement if it is given.
    async fn authorise_for(&self, call: Call, need: Option<Need>, admitted: &mut Admitted) -> Result<(), ApiError> {
        self.clock_steps.settle(&self.groups, admitted).await;
        let island = self
            .island
            .as_ref()
            .filter(|island| call.is_served_by(island, &admitted.caller) && admitted.accepts_island());
        let mode = island.map_or(Mode::Connected, |island| island.mode(&admitted.caller.port));
        admitted.on_island = mode == Mode::Island;
        // A joining node would block the call for a whole attempt, and a few such nodes would exhaust the deadline.
        if !WITHOUT_EVENT.contains(&call.name) && self.is_joining() && !admitted.on_island {
            let reason = "this node has not joined all groups yet; try another node";
            return Err(AuditError::Unavailable(reason.into()).into());
        }
        if let Some(claimed) = &admitted.claimed {
            return Err(ApiError::OtherIdentity { claimed: claimed.to_string() });
        }
        let need = match need {
            Some(need) => need,
            None => self.need_of(call, admitted).await,
        };
        match (self.gate.authorise(admitted, need).instrument(debug_span!("gate")).await, mode) {
            (Err(ApiError::Group(GroupError::Unavailable { .. })), Mode::Closed(why)) => {
                Err(AuditError::Closed(why).into())
            }
            (authorised, _) => authorised,
        }
    }

    /// Whether this node still lacks a copy of a group that the cluster began with. Groups that were added later do not
    /// count, because their copies may arrive at any time.
    pub fn is_joining(&self) -> bool {
        let groups = &self.groups;
        let is_needed = |group| {
            let map = groups.get(model::base::ids::GroupId::Directory).and_then(|it| it.read(|state| state.slot_map()));
            map.ok().flatten().is_some_and(|map| map.groups().contains(&group))
                && groups.in_use().any(|used| used.id() == group)
        };
        !groups.get(model::audit::groups::FIRST).is_ok_and(|group| group.knows_members())
            || groups.records().any(|group| !group.knows_members() && is_needed(group.id()))
    }

    /// Where the request's audit event is made durable.
    pub fn keeping(&self, admitted: &Admitted) -> AuditDestination<'_> {
        self.island.as_ref().filter(|_| admitted.on_island).map_or(AuditDestination::Quorum, AuditDestination::Spools)
    }

    /// Audits a refusal or failure, and counts it against the account where applicable (R23, R24). Returns the error
    /// for the caller.
    async fn refused(&self, call: Call, admitted: &Admitted, error: ApiError) -> ApiError {
        // A missing record and a hidden one count alike against the account (T05).
        let missed = matches!(error, ApiError::NoRecord | ApiError::Hidden(_));
        if self.gate.authority().is_some() {
            let kind = match &error {
                ApiError::Denied { denial, counts, .. } => counts_as(*denial).filter(|_| *counts),
                ApiError::Refused(refusal) if refusal.code == RefusalCode::NoRecordAvailable => {
                    Some(DenialKind::MissedId)
                }
                _ => missed.then_some(DenialKind::MissedId),
            };
            // At a terminal anyone can claim any user name, which must not get that user suspended.
            let proven = !(admitted.at_terminal() && call.need == Need::Identity);
            // CLI commands poll these calls and send them to every node, so repeated denials are reported only once.
            let is_status = call.need == Need::Status || WITHOUT_EVENT.contains(&call.name);
            match kind.filter(|_| proven && !admitted.is_system()) {
                Some(kind) if is_status => self.denials.report_once(admitted, kind, &self.records.keys().ring()),
                Some(kind) => self.denials.report(&admitted.caller, kind),
                None => {}
            }
        }
        match recorded_as(&error) {
            None => error,
            Some(Verdict::Refused) => {
                let (mut header, payload) = unanswered(call, admitted, Verdict::Refused, &error);
                // The lookup time would reveal whether the record exists.
                if let Some(circumstances) = header.circumstances.as_mut().filter(|_| missed) {
                    circumstances.micros = circumstances.micros.div_ceil(MISSED_MICROS).saturating_mul(MISSED_MICROS);
                }
                let _parked = admitted.park();
                let recorded = self.pipeline.keep(self.keeping(admitted), header, &payload);
                match tokio::time::timeout(REFUSAL_DEADLINE, recorded.instrument(debug_span!("audit")))
                    .await
                    .unwrap_or(Err(AuditError::Late))
                {
                    Ok(_) => error,
                    Err(unrecorded) => unrecorded.into(),
                }
            }
            Some(verdict) => {
                self.record_in_background(call, admitted, unanswered(call, admitted, verdict, &error));
                error
            }
        }
    }

    /// Audits that a record was left out of an answer because it is hidden or missing.
    pub(super) fn audit_omission(&self, call: Call, admitted: &Admitted, error: &ApiError) {
        self.record_in_background(call, admitted, unanswered(call, admitted, Verdict::Refused, error));
    }

    /// Audits a failure in the background. The caller's error does not depend on it, so the caller need not wait.
    fn record_in_background(&self, call: Call, admitted: &Admitted, (header, payload): (EventHeader, EventPayload)) {
        // A runtime that is shutting down also drops calls, so there may be none.
        let Ok(runtime) = Handle::try_current() else { return };
        if WITHOUT_EVENT.contains(&call.name) {
            return;
        }
        let (pipeline, island) = (self.pipeline.clone(), self.island.clone().filter(|_| admitted.on_island));
        let recorded = async move {
            let keeping = island.as_ref().map_or(AuditDestination::Quorum, AuditDestination::Spools);
            let recorded = tokio::time::timeout(REFUSAL_DEADLINE, pipeline.keep(keeping, header, &payload)).await;
            if !matches!(recorded, Ok(Ok(_))) {
                tracing::info!(call = call.name, "timed out auditing a failed request");
            }
        };
        drop(self.keepers.spawn_on(recorded.in_current_span(), &runtime));
    }

    /// Releases an answer within the request's deadline. A timeout is reported as a wait for the audit log.
    pub async fn release<T: Answer>(
        &self,
        admitted: &Admitted,
        answer: Unreleased<T>,
    ) -> Result<Released<T>, ApiError> {
        self.release_with(admitted, answer, &Fetched::new()).await
    }

    /// Like `release`, without rereading the records that the request has fetched.
    pub(super) async fn release_with<T: Answer>(
        &self,
        admitted: &Admitted,
        answer: Unreleased<T>,
        fetched: &Fetched,
    ) -> Result<Released<T>, ApiError> {
        self.step_up_for_level_four(admitted, answer.told().1, fetched).await?;
        self.charge(admitted, answer.told().1).await?;
        let disclosure = self.disclosed(admitted, answer.told(), fetched).await?;
        let mut answer = answer.accounted(disclosure);
        // A node of an earlier release would show these terms to every auditor, also those that name hidden records.
        if answer.told().1.terms.iter().any(is_mention)
            && !self.groups.get(model::base::ids::GroupId::Directory)?.machine().level().has(Feature::AuditMentions)
        {
            answer = answer.without_mentions();
        }
        admitted.mark_audited();
        let left = admitted.left()?;
        let at_the_lane = admitted.visibility.at_the_lane()
            && matches!(answer.told().0.kind(), Some(EventKind::Query | EventKind::Inspect))
            && admitted.accepts_island();
        let keeping = match self.island.as_ref().filter(|_| at_the_lane && !admitted.on_island) {
            Some(island) => AuditDestination::Either(island, &admitted.caller.port, island.patience(left)),
            None => self.keeping(admitted),
        };
        let _parked = admitted.park();
        let release = pin!(self.pipeline.release(keeping, answer));
        let released = tokio::time::timeout(left, release.instrument(debug_span!("audit"))).await;
        Ok(released.unwrap_or(Err(AuditError::Late))?)
    }
}

/// Parses the caller's request id for a write.
pub fn request_id(text: &str) -> Result<RequestId, ApiError> {
    text.parse().map_err(|_| {
        Invalid::new(
            "request_id",
            "expected 32 hexadecimal digits: 12 for the current Unix time in milliseconds, then 20 random ones \
             (not a UUID)"
                .into(),
        )
        .into()
    })
}

/// The first tick at or after `now`, counted from `begun`.
pub fn tick_after(begun: Instant, now: Instant, tick: Duration) -> Instant {
    let ticks = now.saturating_duration_since(begun).as_nanos().div_ceil(tick.as_nanos()).max(1);
    begun + tick * u32::try_from(ticks).unwrap_or(u32::MAX)
}

/// A page size within bounds.
pub fn page_size(wanted: u32) -> Result<usize, ApiError> {
    match wanted as usize {
        0 => Ok(PAGE_DEFAULT),
        size if size <= PAGE_MAX => Ok(size),
        size => Err(Invalid::new("page_size", format!("is {size}, at most {PAGE_MAX} are allowed")).into()),
    }
}

/// The verdict to audit for an unanswered request. None if the group that refused a command has already audited that,
/// if the refusal is for overload (those are audited in aggregate), or if the audit log itself is unavailable.
pub(super) fn recorded_as(error: &ApiError) -> Option<Verdict> {
    match error {
        ApiError::Refused(refusal) => refusal.code.leaves_no_event().then_some(Verdict::Refused),
        ApiError::Audit(_) => None,
        error if error.again().is_some() => None,
        error if error.is_refusal() => Some(Verdict::Refused),
        // The log may or may not have audited a write whose outcome is unknown. The error code shows this.
        _ => Some(Verdict::Failed),
    }
}

/// The event of a request that was not answered.
fn unanswered(call: Call, admitted: &Admitted, verdict: Verdict, error: &ApiError) -> (EventHeader, EventPayload) {
    let mut header = admitted.event(call.kind);
    header.verdict = verdict.number();
    header.code = Some(error.code().to_string());
    (header, EventPayload { text: Some(error.audit_text()), ..initial_payload(call, admitted) })
}

/// The payload known before the answer. For administrative calls it includes the call's name, because they all share
/// one event kind.
pub(super) fn initial_payload(call: Call, admitted: &Admitted) -> EventPayload {
    let mut payload = admitted.payload();
    if call.kind == EventKind::Administration {
        payload.terms.insert(0, Term { field: "operation".into(), value: call.name.into() });
    }
    payload
}

/// A call that is being counted.
struct Counted<'a> {
    service: &'a Requests,
    call: Call,
    begun: Instant,
    outcome: &'static str,
    span: Span,
}

impl Counted<'_> {
    /// The span that links log lines and traces to the request's id in the audit log. It holds no personal data.
    fn span(&mut self, admitted: &Admitted) -> Span {
        self.span = tracing::info_span!("call", otel.name = self.call.name, request = %admitted.request, code = Empty);
        self.span.clone()
    }

    fn succeeded(mut self) {
        self.outcome = "ok";
    }

    fn failed(mut self, error: ApiError) -> ApiError {
        self.outcome = error.code();
        if !error.is_refusal() && error.again().is_none() {
            self.span.in_scope(|| tracing::info!(call = self.call.name, code = error.code(), %error, "a call failed"));
        }
        error
    }
}

impl Drop for Counted<'_> {
    fn drop(&mut self) {
        let (code, took) = (self.outcome, self.begun.elapsed());
        self.service.metrics.called(self.call.name, code, took);
        if code != "ok" {
            self.span.record("code", code);
        }
        if LevelFilter::current() >= LevelFilter::DEBUG {
            self.span.in_scope(|| tracing::debug!(call = self.call.name, code, ?took, "a call has ended"));
        }
    }
}

/// A client's stream, ended when it is idle for too long.
pub fn until_idle<T>(
    stream: impl Stream<Item = Result<T, Status>> + Send + Unpin,
) -> impl Stream<Item = Result<T, Status>> + Send + Unpin
where
    T: Send,
{
    Box::pin(futures_util::stream::unfold(Some(stream), |stream| async move {
        let mut stream = stream?;
        match tokio::time::timeout(STREAM_IDLE_MAX, stream.next()).await {
            Ok(item) => item.map(|item| (item, Some(stream))),
            Err(_) => Some((Err(ApiError::Deadline.into()), None)),
        }
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_unaudited_call_is_documented_with_its_reason() {
        let page = include_str!("../../../../../docs/security/model.md");
        for call in WITHOUT_EVENT {
            assert!(page.contains(&format!("`{call}`")), "{call}");
        }
    }

    #[tokio::test]
    async fn t03_response_times_are_rounded_up_to_a_tick() {
        let begun = Instant::now();
        let at = |micros: u64| (tick_after(begun, begun + Duration::from_micros(micros), TICK) - begun).as_millis();
        for (took, ticks) in
            [(0, 1), (1, 1), (2_400, 1), (24_999, 1), (25_000, 1), (25_001, 2), (49_000, 2), (1_000_000, 40)]
        {
            assert_eq!(at(took), ticks * TICK.as_millis(), "{took} µs");
        }
        assert_eq!(
            tick_after(begun + TICK, begun, TICK),
            begun + TICK * 2,
            "a time before the start still waits one whole tick"
        );
    }
}
