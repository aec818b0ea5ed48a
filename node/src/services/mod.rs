//! The public API, one file per service: convert, call, release. Each call goes through [`Api::serve`], which lets the
//! request in, audits refusals, counts and times.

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

/// Decisions made for one command at most.
const DECISIONS_MAX: usize = 3;
/// The event of a refusal may take this long beyond the request's deadline.
const REFUSAL_DEADLINE: Duration = Duration::from_secs(2);
/// Calls whose answers are no events: roots, sizes and hashes of the audit log, how the cluster stands, and the banner.
/// They tell nothing of anybody, and monitors ask for them every second. Who is refused them is an event all the same.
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
/// A stream on which nothing came for this long is ended.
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
    /// None: it keeps none.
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
    /// What is still written down once no call is served any more.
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
    /// Whether it asks about somebody at a lane.
    fn is_primary(self, caller: &Caller) -> bool {
        let asks = matches!(self.kind, EventKind::Query | EventKind::Inspect);
        asks && self.need.function(&caller.purpose) == Some(Function::PrimaryQuery)
    }

    /// Whether an island serves it: the work of the lanes, and the sessions that it is done in. While the directory is in reach
    /// these are its own, and good for everything: also for mending the group that is not.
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

    /// Who asks, where from and until when. Who names nobody has no event of his own: such requests are counted and
    /// told together.
    fn admit<Q>(&self, request: &Request<Q>) -> Result<Admitted, ApiError> {
        let remote = request.extensions().get::<Remote>();
        let admitted = self.0.gate.admit(request.metadata(), remote);
        admitted.inspect_err(|error| match self.0.gate.portal(remote) {
            Some(_) => self.0.admission.count_unidentified(remote, error),
            None => self.0.admission.unidentified(remote, error),
        })
    }

    /// Counts a call: as gone if its future is dropped before it has ended.
    fn count(&self, call: Call) -> Counted<'_> {
        Counted { api: self, call, begun: Instant::now(), outcome: "gone", span: Span::none() }
    }

    /// Lets a stream in; who may not is refused before anything is read, and the refusal is an event.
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

    /// Files of questions and lists are what holds memory and can wait; another node may have some.
    fn refuse_stream_without_memory(&self) -> Result<(), ApiError> {
        let router = self.0.groups.router();
        match router.ailments_of(router.me()).has(Ailment::Memory) {
            true => Err(ApiError::Overloaded { again: Duration::from_nanos(Priority::Batch.come_again()) }),
            false => Ok(()),
        }
    }

    /// Who asks is whom his certificate names, and may do what the call needs.
    async fn authorise(&self, call: Call, admitted: &mut Admitted) -> Result<(), ApiError> {
        let island =
            self.0.island.as_ref().filter(|island| call.is_for(island, &admitted.caller) && admitted.takes_an_island());
        let mode = island.map_or(Mode::Connected, |island| island.mode(&admitted.caller.port));
        admitted.on_island = mode == Mode::Island;
        // It would hold the call for the caller's whole attempt, and a few such nodes in a row for his whole deadline.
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

    /// What makes the event of a request durable.
    fn keeping(&self, admitted: &Admitted) -> Keeping<'_> {
        self.0.island.as_ref().filter(|_| admitted.on_island).map_or(Keeping::Quorum, Keeping::Spools)
    }

    /// Records that a request was refused or failed, and counts it against the account where it counts (R23, R24).
    /// Returns what is answered.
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
            // At a terminal anybody may name anybody, who is not to be suspended for it.
            let proven = !(admitted.at_terminal() && call.need == Need::Identity);
            if let Some(kind) = kind.filter(|_| proven) {
                self.0.denials.tell(&admitted.caller, kind);
            }
        }
        match recorded_as(&error) {
            None => error,
            Some(Verdict::Refused) => {
                let (mut header, payload) = unanswered(call, admitted, Verdict::Refused, &error);
                // How long the look took would tell whether there was something to look at.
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

    /// Records beside its call that a request failed: nothing that its caller is told depends on that, and he has
    /// waited long enough.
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

    /// Releases an answer, within the request's time: what it then waits for is the audit log, and the caller reads that.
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

    /// A decision on a caller, on one moment of this node's directory replica. What was let in without a gate stands on what
    /// the directory holds of him, if it holds anything.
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

    /// A command that its caller signed, where he must, with an event that holds what he signed (AU-10). Who has not is told so here: an
    /// entry that a replica refuses for it is an alarm.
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

    /// Proposes a command of a caller; a decision that lapsed or was revoked on the way is made anew.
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
                // Each attempt is an entry of the log: a clock that is far behind must not fill it.
                Outcome::Refused(refusal)
                    if matches!(refusal.code, RefusalCode::DecisionLapsed | RefusalCode::DecisionRevoked)
                        && attempt < DECISIONS_MAX => {}
                Outcome::Refused(refusal) if refusal.code == RefusalCode::WrongGroup => {
                    return Ok(Outcome::Refused(refusal));
                }
                // What came of it is an event of the log's own.
                outcome => {
                    admitted.tell();
                    return Ok(outcome);
                }
            }
        }
        unreachable!("the last attempt returns")
    }
}

/// The request id of a write, as the caller made it.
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

/// Answers at the desk leave so long after their work began, or twice as long, and so on: how much of it was for records that the
/// asker does not see would otherwise show in their time (SECURITY.md 1.5, T03). At the lane everybody sees that a lookout is there.
const TICK: Duration = Duration::from_millis(25);

/// The event of a miss by id tells its time in such steps.
const MISSED_MICROS: u64 = TICK.as_micros() as u64;
/// Once the hits are there, what was left out is looked for, for the audit alone. An answer goes on to its event after this time, or twice
/// as long, and so on: events tell how long answers took, and whoever sends a file measures it.
const DENIED_TICK: Duration = Duration::from_millis(5);

/// Time that a question has at least whose answer leaves at a tick: its work would else end, or be of a part, at a moment that the
/// asker chose.
const TICKED_MIN: Duration = Duration::from_millis(250);

/// The first tick at or after now, of those that follow a beginning.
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

/// As what a request that is not answered is recorded here, if it is. Others by the log stand in the outbox of the
/// entry that refused; where there was too much to do the refusals are summed up; and that the audit log takes nothing,
/// it cannot be told.
fn recorded_as(error: &ApiError) -> Option<Verdict> {
    match error {
        ApiError::Refused(refusal) => refusal.code.leaves_no_event().then_some(Verdict::Refused),
        ApiError::Audit(_) => None,
        error if error.again().is_some() => None,
        error if error.is_refusal() => Some(Verdict::Refused),
        // Of a write whose outcome is unknown, the log may have an event of its own or not: the code says so.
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

/// What is known of a call before its answer. Of one about the cluster its kind does not say which it is.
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
    /// What ties the lines of the log, and the trace, to the id that the request has in the audit log. It names nobody.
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

/// What a client streams, until nothing came for too long.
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
