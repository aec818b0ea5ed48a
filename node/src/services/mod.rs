//! The public API, one file per service. Each call goes through [`Api::serve`], which admits the request, audits
//! refusals and records metrics.

/// Implements a service. Each row names a method, its [`Call`] and its handler; other methods follow the rows.
macro_rules! serve {
    ($module:ident::$service:ident { $($method:ident: $call:expr => $handler:ident,)+ } $($others:tt)*) => {
        #[tonic::async_trait]
        impl $crate::services::v1::$module::$service for Api {
            $(async fn $method(
                &self,
                request: $crate::services::v1::$module::$method::Takes,
            ) -> $crate::services::v1::$module::$method::Gives {
                self.serve($call, request, async |admitted, request| Api::$handler(self, admitted, request).await).await
            })+
            $($others)*
        }
    };
}

mod asked;
mod audit;
mod audit_cut;
mod audit_prove;
pub(crate) mod audit_reads;
mod audit_search;
mod audit_shown;
mod backups;
mod bands;
mod batch;
mod calibration;
mod cases;
mod cluster;
mod disclosed;
mod document_status;
mod documents;
mod entities;
mod entries;
mod explain;
mod federation;
mod feeds;
mod findings;
mod founding;
mod handlers;
pub mod http;
mod images;
mod imports;
mod input;
mod inquiries;
mod interfaces;
mod islands;
mod life;
mod links;
mod loads;
mod logs;
mod lookout_edits;
mod lookouts;
mod manifests;
mod matching;
pub mod metrics;
mod notices;
pub mod other_world;
mod overrides;
mod people;
mod placement;
mod portal;
mod primary;
mod reach;
mod reading;
mod readmit;
mod rebalance;
mod reference;
mod reports;
pub(crate) mod retention;
mod routing;
mod screen_answer;
mod screening;
mod serving;
mod sessions;
mod shown;
mod slots;
mod sources;
mod stays;
mod subjects;
mod subscriptions;
mod upgrades;
mod verdict;
mod watch;
pub mod wire;
mod writing;

/// The generated server: its answers are `Released`.
pub mod v1 {
    use futures_util::Stream;
    use tonic::{Request, Response, Status, Streaming};

    use crate::audit::Released;
    use crate::services::Api;
    use crate::services::wire;

    include!(concat!(env!("OUT_DIR"), "/services.rs"));
}

use std::sync::Arc;
use std::time::Duration;

use futures_util::{FutureExt, Stream, StreamExt};
use model::access::admission::Priority;
use model::access::function::Function;
use model::access::people::floor::Epochs;
use model::access::people::scores::DenialKind;
use model::audit::event::{EventHeader, EventKind, EventPayload, Term, Verdict};
use model::base::error::{Invalid, RefusalCode};
use model::base::ids::{GroupId, RequestId};
use model::base::limits::{PAGE_DEFAULT, PAGE_MAX};
use model::base::time::UnixMillis;
use model::cluster::ailment::Ailment;
use model::cluster::island::Mode;
use model::command::envelope::{Caller, Decision, Envelope};
use model::command::signed::{self, Act, Statement};
use model::command::{Command, Outcome};
use model::screening::calibration::ListSize;
use model::screening::policy::Policies;
use proto::transport::Remote;
use raft::error::GroupError;
use raft::groups::Groups;
use raft::machine::State;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tonic::service::Routes;
use tonic::{Request, Status};
use tracing::field::Empty;
use tracing::{Instrument, Span, debug_span};

use crate::audit::island::{ALONE, Island};
use crate::audit::{Answer, Keeping, Pipeline, Released, Unreleased};
use crate::backup::Backups;
use crate::cluster::scale::Replicas;
use crate::gate::{Admission, Admitted, Denials, Gate, Need, OpenStream, Spending, counts_as};
use crate::keys::passwords::Passwords;
use crate::records::Records;
use crate::records::entries::Entries;
use crate::records::near::Colleagues;
use crate::records::notices::Notices;
use crate::records::store::RecordStore;
use crate::runtime::cached::Cached;
use crate::runtime::env::Work;
use crate::runtime::error::{ApiError, AuditError};
use crate::runtime::journal::Journal;
use crate::runtime::searches::Searches;
use crate::services::metrics::Metrics;
pub use federation::FederationState;
pub use inquiries::{INQUIRIES_MAX, LooksBack};
pub use manifests::ManifestWork;
use model::access::id_token::TokenVerifier;

/// Maximum authorisation attempts for one command.
const DECISIONS_MAX: usize = 3;
/// The event of a refusal may take this long beyond the request's deadline.
const REFUSAL_DEADLINE: Duration = Duration::from_secs(2);
/// Calls whose answers are not audited: audit log roots, sizes and hashes, cluster status, and the banner. They hold no
/// personal data, and monitors poll them every second. Refusals are still audited.
const WITHOUT_EVENT: [&str; 12] = [
    audit::CHECKPOINT.name,
    audit::PUBLISHED.name,
    backups::STATUS.name,
    cluster::STATUS.name,
    islands::STATUS.name,
    placement::STATUS.name,
    rebalance::SHARES.name,
    slots::STATUS.name,
    upgrades::STATUS.name,
    watch::REPORT.name,
    watch::EVENTS.name,
    sessions::BANNER_READ.name,
];
/// A stream that is idle for this long is closed.
const STREAM_IDLE_MAX: Duration = Duration::from_secs(60);

/// What every service works with; clones share it.
#[derive(Clone)]
pub struct Api(pub(crate) Arc<Parts>);

/// The parts of a node that its services use.
pub struct Parts {
    pub gate: Gate,
    pub admission: Admission,
    pub denials: Denials,
    pub spending: Spending,
    pub groups: Groups,
    pub replicas: Replicas,
    pub pipeline: Pipeline,
    /// None: the node has no spools, or no gate.
    pub island: Option<Island>,
    /// None: the node keeps no backups.
    pub backups: Option<Backups>,
    pub journal: Journal,
    pub records: Records,
    pub store: Box<dyn RecordStore>,
    pub entries: Entries,
    pub passwords: Passwords,
    /// None: single sign-on is not configured.
    pub id_tokens: Option<Arc<dyn TokenVerifier>>,
    pub metrics: Metrics,
    pub tables: Arc<search::Tables>,
    pub policies: Arc<access::Library>,
    pub searches: Searches,
    pub colleagues: Colleagues,
    pub notices: Notices,
    pub inquiries: Arc<Semaphore>,
    pub reports: Arc<Semaphore>,
    pub looks_back: LooksBack,
    pub federation: FederationState,
    pub settings: Settings,
    pub work: Work,
    pub stopping: CancellationToken,
    /// Background writes that must finish after the last call has been served.
    pub keepers: TaskTracker,
}

/// What most requests need, kept in memory.
#[derive(Default)]
pub struct Settings {
    matching: Cached<(Policies, ListSize)>,
    accounts_for_everybody: Cached<bool>,
    advice: primary::RecentAdvice,
    parties: primary::RecentParties,
    zones: Cached<model::access::reference::PortZones>,
}

/// The name of a call in metrics, the kind of its events, and what it needs of its caller.
#[derive(Clone, Copy)]
pub struct Call {
    pub name: &'static str,
    pub kind: EventKind,
    pub need: Need,
}

impl Call {
    /// Whether this is a primary query at a lane.
    fn is_primary(self, caller: &Caller) -> bool {
        let asks = matches!(self.kind, EventKind::Query | EventKind::Inspect);
        asks && self.need.function(&caller.purpose) == Some(Function::PrimaryQuery)
    }

    /// Whether island mode serves this call: lane work and its sessions. While the directory is reachable it handles
    /// sessions itself, so that they are valid for everything, including repair of the unreachable group.
    fn is_for(self, island: &Island, caller: &Caller) -> bool {
        let of_sessions = [sessions::LOG_ON.name, sessions::LOG_OFF.name].contains(&self.name);
        let decides = matches!(self.kind, EventKind::Dispose | EventKind::ReferralList)
            && island.alone_for() >= ALONE
            && island.records_decisions();
        self.is_primary(caller) || decides || (of_sessions && island.lacks_the_directory())
    }
}

impl Api {
    /// The services over a node's parts.
    pub fn new(parts: Parts) -> Self {
        Self(Arc::new(parts))
    }

    /// The routes of all public services.
    pub fn routes(&self) -> Routes {
        let api = self.clone();
        let service = tower::service_fn(move |request: axum::extract::Request| {
            v1::route(request.uri().path())(api.clone(), request.map(tonic::body::Body::new)).map(Ok)
        });
        // One route for all: the server copies its routes for every connection.
        axum::Router::new().fallback_service(service).into()
    }

    /// Reads the caller, origin and deadline. Anonymous requests are counted and audited in aggregate.
    fn admit<Q>(&self, request: &Request<Q>) -> Result<Admitted, ApiError> {
        let remote = request.extensions().get::<Remote>();
        let admitted = self.0.gate.admit(request.metadata(), remote);
        admitted.inspect_err(|error| match self.0.gate.portal(remote) {
            Some(_) => self.0.admission.count_unidentified(remote, error),
            None => self.0.admission.unidentified(remote, error),
        })
    }

    /// Counts a call, as `gone` if its future is dropped before it finishes.
    fn count(&self, call: Call) -> Counted<'_> {
        Counted { api: self, call, begun: Instant::now(), outcome: "gone", span: Span::none() }
    }

    /// Admits a stream. An unauthorised caller is refused, and audited, before anything is read.
    async fn admit_stream<Q>(&self, call: Call, request: &Request<Q>) -> Result<(Admitted, OpenStream), Status> {
        let let_in = async {
            let mut admitted = self.admit(request)?;
            self.refuse_stream_without_memory()?;
            let open = self.0.admission.open(&admitted).await?;
            match self.authorise(call, &mut admitted).await {
                Ok(()) => Ok((admitted, open)),
                Err(error) => Err(self.refused(call, &admitted, error).await),
            }
        };
        let_in.await.map_err(|error| self.count(call).failed(error).into())
    }

    /// Batch and import streams use the most memory, and can wait or go to another node.
    fn refuse_stream_without_memory(&self) -> Result<(), ApiError> {
        let router = self.0.groups.router();
        match router.ailments_of(router.me()).has(Ailment::Memory) {
            true => Err(ApiError::Overloaded { again: Duration::from_nanos(Priority::Batch.come_again()) }),
            false => Ok(()),
        }
    }

    /// Checks that the certificate matches the caller, and that the caller may make the call.
    async fn authorise(&self, call: Call, admitted: &mut Admitted) -> Result<(), ApiError> {
        let island =
            self.0.island.as_ref().filter(|island| call.is_for(island, &admitted.caller) && admitted.takes_an_island());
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
        let need = self.need_of(call, admitted).await;
        match (self.0.gate.authorise(admitted, need).instrument(debug_span!("gate")).await, mode) {
            (Err(ApiError::Group(GroupError::Unavailable { .. })), Mode::Closed(why)) => {
                Err(AuditError::Closed(why).into())
            }
            (authorised, _) => authorised,
        }
    }

    /// Whether this node still lacks a copy of a group that the cluster began with. An added group may reach it at any time.
    fn is_joining(&self) -> bool {
        let groups = &self.0.groups;
        let is_needed = |group| {
            let map = groups.get(model::base::ids::GroupId::Directory).and_then(|it| it.read(|state| state.slot_map()));
            map.ok().flatten().is_some_and(|map| map.groups().contains(&group))
                && groups.in_use().any(|used| used.id() == group)
        };
        !groups.get(model::audit::groups::FIRST).is_ok_and(|group| group.knows_members())
            || groups.records().any(|group| !group.knows_members() && is_needed(group.id()))
    }

    /// Where the request's audit event is made durable.
    fn keeping(&self, admitted: &Admitted) -> Keeping<'_> {
        self.0.island.as_ref().filter(|_| admitted.on_island).map_or(Keeping::Quorum, Keeping::Spools)
    }

    /// Audits a refusal or failure, and counts it against the account where applicable (R23, R24). Returns the error
    /// for the caller.
    async fn refused(&self, call: Call, admitted: &Admitted, error: ApiError) -> ApiError {
        // Missing and hidden count alike (T05).
        let missed = matches!(error, ApiError::NoRecord | ApiError::Hidden(_));
        if self.0.gate.authority().is_some() {
            let kind = match &error {
                ApiError::Denied { denial, .. } => counts_as(*denial),
                ApiError::Refused(refusal) if refusal.code == RefusalCode::NoRecordAvailable => {
                    Some(DenialKind::MissedId)
                }
                _ => missed.then_some(DenialKind::MissedId),
            };
            // At a terminal anyone can claim any user name, which must not get that user suspended.
            let proven = !(admitted.at_terminal() && call.need == Need::Identity);
            if let Some(kind) = kind.filter(|_| proven) {
                self.0.denials.tell(&admitted.caller, kind);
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
                let recorded = self.0.pipeline.keep(self.keeping(admitted), header, &payload);
                match tokio::time::timeout(REFUSAL_DEADLINE, recorded.instrument(debug_span!("audit")))
                    .await
                    .unwrap_or(Err(AuditError::Late))
                {
                    Ok(_) => error,
                    Err(unrecorded) => unrecorded.into(),
                }
            }
            Some(verdict) => {
                self.record_aside(call, admitted, unanswered(call, admitted, verdict, &error));
                error
            }
        }
    }

    /// Audits a failure in the background. The caller's error does not depend on it, so the caller need not wait.
    fn record_aside(&self, call: Call, admitted: &Admitted, (header, payload): (EventHeader, EventPayload)) {
        // A runtime that is shut down drops calls as well.
        let Ok(runtime) = Handle::try_current() else { return };
        if WITHOUT_EVENT.contains(&call.name) {
            return;
        }
        let (pipeline, island) = (self.0.pipeline.clone(), self.0.island.clone().filter(|_| admitted.on_island));
        let recorded = async move {
            let keeping = island.as_ref().map_or(Keeping::Quorum, Keeping::Spools);
            let recorded = tokio::time::timeout(REFUSAL_DEADLINE, pipeline.keep(keeping, header, &payload)).await;
            if !matches!(recorded, Ok(Ok(_))) {
                tracing::info!(call = call.name, "timed out auditing a failed request");
            }
        };
        drop(self.0.keepers.spawn_on(recorded.in_current_span(), &runtime));
    }

    /// Releases an answer within the request's deadline. A timeout is reported as a wait for the audit log.
    async fn release<T: Answer>(&self, admitted: &Admitted, answer: Unreleased<T>) -> Result<Released<T>, ApiError> {
        self.release_with(admitted, answer, &shown::Fetched::new()).await
    }

    /// The same without reading again the records that the request has fetched.
    async fn release_with<T: Answer>(
        &self,
        admitted: &Admitted,
        answer: Unreleased<T>,
        fetched: &shown::Fetched,
    ) -> Result<Released<T>, ApiError> {
        self.step_up_for_level_four(admitted, answer.told().1, fetched).await?;
        self.charge(admitted, answer.told().1).await?;
        let disclosure = self.disclosed(admitted, answer.told(), fetched).await?;
        let answer = answer.accounted(disclosure);
        admitted.tell();
        let left = admitted.left()?;
        let at_the_lane = admitted.cut.at_the_lane()
            && matches!(answer.told().0.kind(), Some(EventKind::Query | EventKind::Inspect))
            && admitted.takes_an_island();
        let keeping = match self.0.island.as_ref().filter(|_| at_the_lane && !admitted.on_island) {
            Some(island) => Keeping::Either(island, &admitted.caller.port, ALONE.min(left / 2)),
            None => self.keeping(admitted),
        };
        let _parked = admitted.park();
        let released =
            tokio::time::timeout(left, self.0.pipeline.release(keeping, answer).instrument(debug_span!("audit"))).await;
        Ok(released.unwrap_or(Err(AuditError::Late))?)
    }

    /// The matching policies in force, as this node's directory replica knows them.
    fn policies(&self) -> Result<Policies, ApiError> {
        Ok(self.0.groups.get(GroupId::Directory)?.read(|state| state.policies())?.unwrap_or_default())
    }

    /// Decides on a caller from one snapshot of the directory replica. Without authentication it uses the caller's
    /// directory entry, if there is one.
    fn decide(&self, admitted: &Admitted) -> Result<Decision, ApiError> {
        if let Some(decision) = self.0.gate.decide(admitted)? {
            return Ok(decision);
        }
        let caller = &admitted.caller;
        let directory = self.0.groups.get(GroupId::Directory)?;
        let (index, profile, agency) = directory.read(|state| {
            let index = state.position()?.applied.map_or(0, |id| id.index);
            Ok((index, state.profile(&caller.user)?, state.agency(&caller.agency)?))
        })?;
        Ok(Decision {
            made_at: self.0.gate.now(),
            directory_index: index,
            profile_version: profile.as_ref().map_or(0, |profile| profile.version),
            agreement_version: agency.as_ref().map_or(0, |agency| agency.version),
            policy_version: 0,
            epochs: Epochs {
                user: profile.map_or(0, |profile| profile.epoch),
                agency: agency.map_or(0, |agency| agency.epoch),
            },
        })
    }

    /// Adds the caller's signature, where required, to a command and its event (AU-10). A missing signature is rejected
    /// here, because a replica that refuses the entry raises an alarm.
    fn signed(&self, admitted: &Admitted, request: RequestId, mut command: Command) -> Result<Command, ApiError> {
        let Some(act) = Act::of(&command) else { return Ok(command) };
        let Caller { user, agency, .. } = &admitted.caller;
        let known = |state: State<'_>| Ok((state.signatures()?.is_some(), state.signing_key(user)?));
        let (demanded, key) = self.0.groups.get(GroupId::Directory)?.read(known)?;
        let statement = Statement { cluster: Some(self.0.gate.cluster()), request, user, agency, act: &act };
        let signature = admitted.signature.as_ref();
        signed::check(&statement, signature, (demanded, key.as_ref()), self.0.gate.now())
            .map_err(ApiError::NotSigned)?;
        if let Some((signature, key)) = signature.zip(key.as_ref())
            && let Some(event) = Act::event_of(&mut command)
        {
            let payload = EventPayload { text: Some(statement.note(signature, key)), ..admitted.payload() };
            *event = self.0.pipeline.draft(event.header.clone(), &payload)?;
        }
        Ok(command)
    }

    /// Proposes a caller's command, and authorises again if the decision expired or was revoked meanwhile.
    async fn propose(
        &self,
        group: GroupId,
        admitted: &Admitted,
        request: RequestId,
        command: Command,
    ) -> Result<Outcome, ApiError> {
        let command = self.signed(admitted, request, command)?;
        let (caller, signature) = (Some(admitted.caller.clone()), admitted.signature);
        let mut envelope = Envelope { request, caller, decision: None, time: UnixMillis(0), command, signature };
        for attempt in 1.. {
            envelope.decision = Some(self.decide(admitted)?);
            let (replica, left) = (self.0.groups.get(group)?, admitted.left()?);
            let _parked = admitted.park();
            let outcome = replica.propose(&envelope, left).instrument(debug_span!("propose", %group)).await?;
            match outcome {
                // Each attempt adds a log entry, and a slow clock must not flood the log.
                Outcome::Refused(refusal)
                    if matches!(refusal.code, RefusalCode::DecisionLapsed | RefusalCode::DecisionRevoked)
                        && attempt < DECISIONS_MAX => {}
                Outcome::Refused(refusal) if refusal.code == RefusalCode::WrongGroup => {
                    return Ok(Outcome::Refused(refusal));
                }
                // The log audits the outcome itself.
                outcome => {
                    admitted.tell();
                    return Ok(outcome);
                }
            }
        }
        unreachable!("the last attempt returns")
    }
}

/// Parses the caller's request id for a write.
fn request_id(text: &str) -> Result<RequestId, ApiError> {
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

/// Subject queries are answered after this time, or twice that, and so on. Otherwise their latency would reveal work on
/// hidden records (T03). Lanes need no padding, because every lane sees that a lookout exists.
const TICK: Duration = Duration::from_millis(25);

/// The granularity of the duration that is audited for a miss by id.
const MISSED_MICROS: u64 = TICK.as_micros() as u64;
/// After the hits are found, denied matches are searched for the audit. That step is padded to this time, or twice
/// that, and so on, because events record durations and batch clients can measure them.
const DENIED_TICK: Duration = Duration::from_millis(5);

/// The minimum deadline of a padded query. Otherwise the caller could choose when its work is cut short.
const TICKED_MIN: Duration = Duration::from_millis(250);

/// The first tick at or after `now`, counted from `begun`.
fn tick_after(begun: Instant, now: Instant, tick: Duration) -> Instant {
    let ticks = now.saturating_duration_since(begun).as_nanos().div_ceil(tick.as_nanos()).max(1);
    begun + tick * u32::try_from(ticks).unwrap_or(u32::MAX)
}

/// A page size within bounds.
fn page_size(wanted: u32) -> Result<usize, ApiError> {
    match wanted as usize {
        0 => Ok(PAGE_DEFAULT),
        size if size <= PAGE_MAX => Ok(size),
        size => Err(Invalid::new("page_size", format!("is {size}, at most {PAGE_MAX} are allowed")).into()),
    }
}

/// The verdict to audit for an unanswered request. None if the log has audited the refusal in its outbox, if overload
/// refusals are aggregated, or if the audit log itself is unavailable.
fn recorded_as(error: &ApiError) -> Option<Verdict> {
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
    (header, EventPayload { text: Some(error.audit_text()), ..known_of(call, admitted) })
}

/// The payload known before the answer. It names cluster calls, which share one event kind.
fn known_of(call: Call, admitted: &Admitted) -> EventPayload {
    let mut payload = admitted.payload();
    if call.kind == EventKind::Administration {
        payload.terms.insert(0, Term { field: "operation".into(), value: call.name.into() });
    }
    payload
}

/// A call that is being counted.
struct Counted<'a> {
    api: &'a Api,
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
        self.api.0.metrics.called(self.call.name, code, took);
        if code != "ok" {
            self.span.record("code", code);
        }
        self.span.in_scope(|| tracing::debug!(call = self.call.name, code, ?took, "a call has ended"));
    }
}

/// A client's stream, ended when it is idle for too long.
fn until_idle<T>(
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
    fn what_is_answered_without_an_event_is_told_in_the_documents_with_its_reason() {
        let page = include_str!("../../../docs/security/model.md");
        for call in WITHOUT_EVENT {
            assert!(page.contains(&format!("`{call}`")), "{call}");
        }
    }

    #[tokio::test]
    async fn t03_answers_leave_at_a_tick_whatever_they_took() {
        let begun = Instant::now();
        let at = |micros: u64| (tick_after(begun, begun + Duration::from_micros(micros), TICK) - begun).as_millis();
        for (took, ticks) in
            [(0, 1), (1, 1), (2_400, 1), (24_999, 1), (25_000, 1), (25_001, 2), (49_000, 2), (1_000_000, 40)]
        {
            assert_eq!(at(took), ticks * TICK.as_millis(), "{took} µs");
        }
        assert_eq!(tick_after(begun + TICK, begun, TICK), begun + TICK * 2, "a clock that stands");
    }
}
