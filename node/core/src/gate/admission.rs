//! Admission control. A request over its user's rate limit is refused before any decision, search or audit event. Any
//! other gets a permit by priority, or an immediate retry-after. Only summaries are audited, so that a flood of
//! requests cannot flood the audit log.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use model::access::admission::{Buckets, Limit, Nanos, Priority};
use model::access::function::Function;
use model::audit::event::{EventHeader, EventKind, EventPayload, Term, Verdict};
use model::base::ids::{AgencyId, RequestId, UserId, to_hex};
use model::base::limits::{
    AGENCY_RATE, BATCH_RATE, CONTROL_RATE, EXCESS_PAUSE_MS, EXCESS_PAUSED_MAX, EXCESS_SUMMARY_MS, EXCESS_USERS_MAX,
    PASSWORD_TRIES, PASSWORD_TRY_MS, QUESTION_RATE, RATES_MAX, STREAMS_MAX, SYSTEM_RATE, USER_STREAMS_MAX, WRITE_RATE,
};
use model::base::time::{Clock, Entropy};
use model::command::envelope::Caller;
use prometheus::{IntCounter, IntCounterVec, IntGauge};
use proto::transport::Remote;
use raft::metrics::Registry;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::Admitted;
use super::authority::Proof;
use super::brake::Brakes;
use super::need::Need;
use super::permits::{Permit, PermitMetrics, Permits};
use crate::audit::Pipeline;
use crate::runtime::error::ApiError;

/// Concurrent calls about users, sessions and the cluster.
const CONTROL_PERMITS: usize = 64;
/// Concurrent writes. The same number may also be parked, waiting for a quorum.
const WRITE_PERMITS: usize = 256;
/// Concurrent gateway calls. Most only wait, so they take no query permit; heavy work also calls [`Admission::turn`].
const EXCHANGE_PERMITS: usize = 1_024;
/// The pause before a batch row retries a full queue.
const FULL_PAUSE: Duration = Duration::from_millis(100);
const SUMMARY_DEADLINE: Duration = Duration::from_secs(5);

/// A node's load limits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Capacity {
    /// Concurrent queries: minimum, initial, maximum.
    pub questions: (usize, usize, usize),
    /// Multiplies the default user and agency rates. None disables them, for nodes that cannot identify callers.
    pub rate_factor: Option<u32>,
    /// Multiplies the daily record quotas.
    pub budget_factor: u32,
}

impl Capacity {
    /// A query concurrency limit that starts at a quarter of `most`, and never falls below that.
    pub fn of(most: usize, rate_factor: Option<u32>) -> Self {
        let budget_factor = rate_factor.unwrap_or(1);
        Self { questions: (most / 4, most / 4, most), rate_factor, budget_factor }
    }
}

/// The limit that refused a request.
#[derive(Clone, Copy)]
enum Exceeded {
    UserRate,
    AgencyRate,
    Concurrency,
    Streams,
    Passwords,
}

impl Exceeded {
    fn label(self) -> &'static str {
        match self {
            Self::UserRate => "rate",
            Self::AgencyRate => "agency",
            Self::Concurrency => "place",
            Self::Streams => "streams",
            Self::Passwords => "passwords",
        }
    }
}

#[derive(Clone)]
pub struct AdmissionMetrics {
    permits: PermitMetrics,
    refused: IntCounterVec,
    paused: IntGauge,
    braked: IntCounter,
    streams: IntGauge,
}

impl AdmissionMetrics {
    #[rustfmt::skip]
    pub fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        Ok(Self {
            permits: PermitMetrics::new(registry)?,
            refused: registry.counter_vec("portcullis_admission_refused_total",
                "Requests rejected with a retry delay, by limit: user `rate`, `agency` rate, concurrency \
             (`place`), `streams` or `passwords`.", &["priority", "why"])?,
            paused: registry.gauge("portcullis_excess_waiting", "Rate-limit rejections that are briefly delayed.")?,
            braked: registry.counter("portcullis_flood_pauses_total",
                "Pauses in reading from clients that ignore rate limits.")?,
            streams: registry.gauge("portcullis_admission_streams",
                "Open batch and import streams; at most 128, and 8 per user.")?,
        })
    }
}

/// Admits requests. Clones share state.
#[derive(Clone)]
pub struct Admission(Arc<Inner>);

struct Inner {
    began: Instant,
    rates: Option<Mutex<Rates>>,
    brakes: Brakes,
    control: Arc<Permits>,
    writes: Arc<Permits>,
    work: Arc<Permits>,
    exchanges: Arc<Semaphore>,
    streams: Mutex<BTreeMap<RateKey, usize>>,
    metrics: AdmissionMetrics,
}

/// The key of a rate limit: the identity that the connection proves.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum RateKey {
    Person(UserId),
    /// A terminal is limited as a whole: the user name is unproven there, and it has one user at a time.
    Terminal(Option<[u8; 32]>),
    System(AgencyId, UserId),
}

impl RateKey {
    fn of(admitted: &Admitted) -> Self {
        let Caller { user, agency, .. } = &admitted.caller;
        match &admitted.proof {
            Proof::Person { .. } => Self::Person(user.clone()),
            Proof::Terminal { certificate, .. } => Self::Terminal(*certificate),
            // The user name can be trusted here: a portal keeps it with the session handle in an encrypted cookie.
            Proof::Portal { .. } if admitted.handle.is_some() => Self::Person(user.clone()),
            Proof::Portal { .. } => Self::Terminal(admitted.origin()),
            Proof::System { .. } => Self::System(agency.clone(), user.clone()),
        }
    }
}

struct Rates {
    questions: Buckets<RateKey>,
    writes: Buckets<RateKey>,
    control: Buckets<RateKey>,
    rows: Buckets<RateKey>,
    systems: Buckets<RateKey>,
    agencies: Buckets<AgencyId>,
    /// Password attempts by certificate.
    passwords: Buckets<Option<[u8; 32]>>,
    excess: BTreeMap<RateKey, Excess>,
    /// The count for callers that did not fit in the map.
    others: u64,
    unidentified: Unidentified,
}

/// Unidentified requests since the last summary, by refusal code and origin.
type Unidentified = BTreeMap<(&'static str, String), u64>;

/// A caller's requests over the rate limit since the last summary.
struct Excess {
    caller: Caller,
    count: u64,
}

/// A stream that is open until this is dropped.
pub struct OpenStream {
    admission: Admission,
    who: RateKey,
}

impl Admission {
    pub fn new(capacity: Capacity, metrics: AdmissionMetrics) -> Self {
        let (least, start, most) = capacity.questions;
        let new_pool = |limit| Permits::new(limit, metrics.permits.clone());
        let rates = capacity.rate_factor.map(|factor| {
            Mutex::new(Rates {
                questions: Buckets::new(QUESTION_RATE.times(factor), RATES_MAX),
                writes: Buckets::new(WRITE_RATE.times(factor), RATES_MAX),
                control: Buckets::new(CONTROL_RATE.times(factor), RATES_MAX),
                rows: Buckets::new(BATCH_RATE.times(factor), RATES_MAX),
                systems: Buckets::new(SYSTEM_RATE.times(factor), RATES_MAX),
                agencies: Buckets::new(AGENCY_RATE.times(factor), RATES_MAX),
                passwords: passwords(factor),
                excess: BTreeMap::new(),
                others: 0,
                unidentified: BTreeMap::new(),
            })
        });
        let admission = Self(Arc::new(Inner {
            began: Instant::now(),
            rates,
            brakes: Brakes::new(metrics.braked.clone()),
            control: new_pool(Limit::fixed(CONTROL_PERMITS)),
            writes: new_pool(Limit::fixed(WRITE_PERMITS)),
            work: new_pool(Limit::between(least, start, most)),
            exchanges: Arc::new(Semaphore::new(EXCHANGE_PERMITS)),
            streams: Mutex::default(),
            metrics,
        }));
        Priority::ALL.iter().for_each(|priority| admission.permits(*priority).init_gauges(*priority));
        admission
    }

    /// The throttles for connections.
    pub fn brakes(&self) -> Brakes {
        self.0.brakes.clone()
    }

    /// Whether a lane has recently waited for a permit on this node, or got a late answer.
    #[doc(hidden)]
    pub fn are_lanes_late(&self) -> bool {
        self.0.work.are_lanes_late(Instant::now())
    }

    /// Charges a request to its caller's rate limit.
    pub(crate) async fn charge(&self, need: Need, admitted: &Admitted) -> Result<(), ApiError> {
        self.within_rate(admitted.priority(need), admitted, admitted.left().unwrap_or_default()).await
    }

    /// Admits a request if a permit becomes free before its deadline.
    pub async fn enter(&self, need: Need, admitted: &Admitted) -> Result<Permit, ApiError> {
        let priority = admitted.priority(need);
        // Check the rate limit first. An expired deadline is audited, so a flood of expired requests would otherwise
        // flood the audit log.
        if !admitted.is_charged {
            self.charge(need, admitted).await?;
        }
        let left = admitted.left()?;
        // Low-priority work is not begun with too little time to finish.
        let left = if priority >= Priority::Subject { left / 2 } else { left };
        let wait = priority.wait_max().map_or(Duration::MAX, Duration::from_nanos).min(left);
        let permit = match need {
            Need::Function(Function::InterfaceExchange) => {
                self.0.exchanges.clone().try_acquire_owned().ok().map(Permit::of_exchange)
            }
            _ => self.permits(priority).acquire(priority, Some(wait)).await,
        };
        match permit {
            Some(permit) => Ok(permit),
            None => {
                self.count_refused(priority, Exceeded::Concurrency);
                Err(ApiError::Overloaded { again: Duration::from_nanos(priority.come_again()) })
            }
        }
    }

    /// Admits a row of a stream, however long that takes: a started batch is slowed, never aborted.
    pub async fn turn(&self, admitted: &Admitted) -> Permit {
        // Ignore the result: with an unlimited wait, the rate limit only delays the row and never refuses it.
        let _ = self.within_rate(Priority::Batch, admitted, Duration::MAX).await;
        loop {
            if let Some(permit) = self.0.work.acquire(Priority::Batch, None).await {
                return permit;
            }
            tokio::time::sleep(FULL_PAUSE).await;
        }
    }

    /// Opens a stream, unless there are too many.
    pub async fn open(&self, admitted: &Admitted) -> Result<OpenStream, ApiError> {
        self.within_rate(Priority::Control, admitted, Duration::ZERO).await?;
        let who = RateKey::of(admitted);
        let mut streams = lock(&self.0.streams);
        let (all, own_streams) = (streams.values().sum::<usize>(), streams.get(&who).copied().unwrap_or(0));
        if all >= STREAMS_MAX || own_streams >= USER_STREAMS_MAX {
            drop(streams);
            self.count_refused(Priority::Batch, Exceeded::Streams);
            return Err(ApiError::Overloaded { again: Duration::from_nanos(Priority::Batch.come_again()) });
        }
        streams.insert(who.clone(), own_streams + 1);
        self.0.metrics.streams.set(all as i64 + 1);
        Ok(OpenStream { admission: self.clone(), who })
    }

    /// Charges the agency's rate limit. Call it after authorisation, which proves the agency.
    pub fn within_agency_rate(&self, need: Need, admitted: &Admitted) -> Result<(), ApiError> {
        let priority = admitted.priority(need);
        // Batch rows are paced by their user's rate. A revocation must not wait behind the agency's lane queries.
        if matches!(priority, Priority::Batch | Priority::Control) {
            return Ok(());
        }
        let Some(rates) = &self.0.rates else { return Ok(()) };
        let agency = &admitted.caller.agency;
        let taken = lock(rates).agencies.take(agency, self.now(), 0);
        taken.map(drop).map_err(|wait| {
            self.count_refused(priority, Exceeded::AgencyRate);
            let text = format!("{agency} exceeded the agency rate limit on this node");
            ApiError::SlowDown { text, again: Duration::from_nanos(wait) }
        })
    }

    /// Limits password attempts by origin. Account lockout alone would not slow password spraying.
    pub fn try_password(&self, admitted: &Admitted) -> Result<(), ApiError> {
        let Some(rates) = &self.0.rates else { return Ok(()) };
        let mut rates = lock(rates);
        let Err(wait) = rates.passwords.take(&admitted.origin(), self.now(), 0) else { return Ok(()) };
        rates.exceeded(&RateKey::of(admitted), &admitted.caller, 1);
        self.count_refused(Priority::Control, Exceeded::Passwords);
        let text = "too many password attempts from this client".to_string();
        Err(ApiError::SlowDown { text, again: Duration::from_nanos(wait) })
    }

    /// Counts a request that was refused before its caller was identified. It has no audit event of its own.
    pub fn unidentified(&self, remote: Option<&Remote>, refused: &ApiError) {
        self.count_unidentified(remote, refused);
        self.0.brakes.refused(remote.filter(|_| self.0.rates.is_some()));
    }

    /// Like `unidentified`, but does not throttle the connection, which other users share.
    pub fn count_unidentified(&self, remote: Option<&Remote>, refused: &ApiError) {
        if let Some(rates) = &self.0.rates {
            lock(rates).unidentified((refused.code(), origin(remote)), 1);
        }
    }

    /// Charges the caller's rate limit. Over the limit, a batch request waits for up to `left`; others are counted for
    /// the summary, briefly delayed and refused.
    async fn within_rate(&self, priority: Priority, admitted: &Admitted, left: Duration) -> Result<(), ApiError> {
        let Some(rates) = &self.0.rates else { return Ok(()) };
        let within = if priority == Priority::Batch { nanos(left) } else { 0 };
        let taken = lock(rates).take(priority, admitted, self.now(), within);
        let wait = match taken {
            Ok(0) => return Ok(()),
            Ok(wait) => {
                tokio::time::sleep(Duration::from_nanos(wait)).await;
                return Ok(());
            }
            Err(wait) => Duration::from_nanos(wait),
        };
        self.count_refused(priority, Exceeded::UserRate);
        // All users of a portal share its connection, so it is never slowed for one of them.
        self.0.brakes.refused(admitted.remote.as_ref().filter(|_| admitted.forwarded.is_none()));
        if priority != Priority::Batch {
            lock(rates).exceeded(&RateKey::of(admitted), &admitted.caller, 1);
            let paused = &self.0.metrics.paused;
            if (paused.get() as usize) < EXCESS_PAUSED_MAX {
                paused.inc();
                let _paused = DecrementOnDrop(paused);
                tokio::time::sleep(Duration::from_millis(EXCESS_PAUSE_MS)).await;
            }
        }
        let text = format!("{} exceeded the user rate limit on this node", admitted.caller.user);
        Err(ApiError::SlowDown { text, again: wait.max(Duration::from_millis(EXCESS_PAUSE_MS)) })
    }

    fn permits(&self, priority: Priority) -> &Arc<Permits> {
        match priority {
            Priority::Control => &self.0.control,
            Priority::Write => &self.0.writes,
            _ => &self.0.work,
        }
    }

    fn count_refused(&self, priority: Priority, limit: Exceeded) {
        self.0.metrics.refused.with_label_values(&[priority.code(), limit.label()]).inc();
    }

    fn now(&self) -> Nanos {
        nanos(self.0.began.elapsed())
    }

    /// Audits rate limit excesses and the origins of unidentified requests, periodically and at shutdown.
    pub async fn summarise(self, by: Summaries, served: CancellationToken) {
        let Some(rates) = &self.0.rates else { return };
        loop {
            let last = tokio::select! {
                () = served.cancelled() => true,
                () = tokio::time::sleep(Duration::from_millis(EXCESS_SUMMARY_MS)) => false,
            };
            let (excess, others, unidentified) = {
                let mut rates = lock(rates);
                let unidentified = std::mem::take(&mut rates.unidentified);
                (std::mem::take(&mut rates.excess), std::mem::take(&mut rates.others), unidentified)
            };
            let others = (others > 0).then(|| Excess { caller: by.node.clone(), count: others });
            let others = others.map(|others| (RateKey::Person(others.caller.user.clone()), others));
            for (who, excess) in excess.into_iter().chain(others) {
                if !by.write(&who, &excess).await {
                    // Carry it over to the next summary.
                    lock(rates).exceeded(&who, &excess.caller, excess.count);
                }
            }
            if !unidentified.is_empty() && !by.write_unidentified(&unidentified).await {
                let mut rates = lock(rates);
                unidentified.into_iter().for_each(|(origin, count)| rates.unidentified(origin, count));
            }
            if last {
                return;
            }
        }
    }
}

/// The password attempt limits per certificate, multiplied by `factor`.
fn passwords(factor: u32) -> Buckets<Option<[u8; 32]>> {
    let interval = Duration::from_millis(PASSWORD_TRY_MS) / factor.max(1);
    Buckets::each(nanos(interval), PASSWORD_TRIES.saturating_mul(factor), RATES_MAX)
}

impl Rates {
    fn take(&mut self, priority: Priority, admitted: &Admitted, now: Nanos, within: Nanos) -> Result<Nanos, Nanos> {
        let who = RateKey::of(admitted);
        let buckets = match priority {
            Priority::Batch => &mut self.rows,
            _ if matches!(who, RateKey::System(..)) => &mut self.systems,
            Priority::Control => &mut self.control,
            Priority::Write => &mut self.writes,
            Priority::Primary | Priority::Secondary | Priority::Subject => &mut self.questions,
        };
        buckets.take(&who, now, within)
    }

    fn exceeded(&mut self, who: &RateKey, caller: &Caller, count: u64) {
        let has_space = self.excess.len() < EXCESS_USERS_MAX;
        if let Some(excess) = self.excess.get_mut(who) {
            excess.count += count;
        } else if has_space {
            self.excess.insert(who.clone(), Excess { caller: caller.clone(), count });
        } else {
            self.others += count;
        }
    }

    fn unidentified(&mut self, (code, origin): (&'static str, String), count: u64) {
        let key = (code, origin);
        let has_space = self.unidentified.len() < EXCESS_USERS_MAX || self.unidentified.contains_key(&key);
        let key = if has_space { key } else { (code, "elsewhere".to_string()) };
        *self.unidentified.entry(key).or_default() += count;
    }
}

/// A connection's origin: its address without the ephemeral port, and its certificate, whoever issued it.
fn origin(remote: Option<&Remote>) -> String {
    let Some(remote) = remote else { return "elsewhere".to_string() };
    let host = remote.address.rsplit_once(':').map_or(remote.address.as_str(), |(host, _)| host);
    match &remote.certificate {
        Some(presented) => format!("{host} by certificate {}", to_hex(&presented.fingerprint)),
        None => host.to_string(),
    }
}

/// What is needed to audit summaries.
pub struct Summaries {
    pub pipeline: Pipeline,
    pub clock: Arc<dyn Clock>,
    pub entropy: Arc<dyn Entropy>,
    /// This node: the caller in the summary of users who are too many to list.
    pub node: Caller,
}

impl Summaries {
    async fn write(&self, who: &RateKey, excess: &Excess) -> bool {
        // The last summary before shutdown covers less time.
        let seconds = EXCESS_SUMMARY_MS / 1_000;
        let claimed = if matches!(who, RateKey::Terminal(_)) { " at a terminal, the first by this name" } else { "" };
        let text = format!("{} requests beyond the rate within {seconds} s{claimed}", excess.count);
        let payload = EventPayload { text: Some(text), ..EventPayload::default() };
        self.record(EventKind::Excess, Some("slow-down"), &excess.caller, &payload).await
    }

    async fn write_unidentified(&self, requests: &Unidentified) -> bool {
        let term = |((code, origin), count): (&(&'static str, String), &u64)| Term {
            field: code.to_string(),
            value: format!("{count} from {origin}"),
        };
        let text = format!("{} requests named nobody whom the cluster knows", requests.values().sum::<u64>());
        let terms = requests.iter().map(term).collect();
        let payload = EventPayload { terms, text: Some(text), ..EventPayload::default() };
        self.record(EventKind::Unidentified, None, &self.node, &payload).await
    }

    async fn record(&self, kind: EventKind, code: Option<&str>, caller: &Caller, payload: &EventPayload) -> bool {
        let now = self.clock.now();
        let request = RequestId::new(now, self.entropy.sixteen());
        let mut header = EventHeader::new(kind, request, caller, now);
        header.verdict = Verdict::Refused.number();
        header.code = code.map(str::to_string);
        let recorded = tokio::time::timeout(SUMMARY_DEADLINE, self.pipeline.record(header, payload)).await;
        matches!(recorded, Ok(Ok(_)))
    }
}

impl Drop for OpenStream {
    fn drop(&mut self) {
        let mut streams = lock(&self.admission.0.streams);
        if let Some(stream_count) = streams.get_mut(&self.who) {
            *stream_count -= 1;
            if *stream_count == 0 {
                streams.remove(&self.who);
            }
        }
        self.admission.0.metrics.streams.set(streams.values().sum::<usize>() as i64);
    }
}

struct DecrementOnDrop<'a>(&'a IntGauge);

impl Drop for DecrementOnDrop<'_> {
    fn drop(&mut self) {
        self.0.dec();
    }
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(super) fn nanos(time: Duration) -> Nanos {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

#[cfg(test)]
#[path = "admission_test.rs"]
mod tests;
