//! Admission: a request beyond its user's rate ends before anything is decided, searched or recorded; every other one gets a
//! place by its priority, or is told at once when to come again. Nothing here is an event but the summaries: a flood of
//! requests must not become a flood of the audit log (threat T07).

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
use prometheus::{IntCounter, IntCounterVec, IntGauge, Opts};
use proto::transport::Remote;
use raft::metrics::Registry;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::Admitted;
use super::authority::Proof;
use super::brake::Brakes;
use super::need::Need;
use super::permits::{PermitMetrics, Permits, Place};
use crate::audit::Pipeline;
use crate::runtime::error::ApiError;

/// Calls about people, sessions and the cluster that are served at a time.
const CONTROL_PLACES: usize = 64;
/// Changes that work at a time. As many again may be parked.
const WRITE_PLACES: usize = 256;
/// Calls of gateways at a time. Most only wait, so they take no place from queries; heavy work also takes a turn.
const EXCHANGE_PLACES: usize = 1_024;
/// Between two attempts of a row at a queue that is full.
const FULL_PAUSE: Duration = Duration::from_millis(100);
const SUMMARY_DEADLINE: Duration = Duration::from_secs(5);

/// How much a node takes on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Capacity {
    /// Questions in service at a time: at least, at first, at most.
    pub questions: (usize, usize, usize),
    /// Times the usual rates of users and agencies. None: no rates, since nobody can say who asks.
    pub rate_factor: Option<u32>,
    /// Times the budgets of distinct records.
    pub budget_factor: u32,
}

impl Capacity {
    /// A limit that starts at a quarter of `most`, and never falls below that.
    pub fn of(most: usize, rate_factor: Option<u32>) -> Self {
        let budget_factor = rate_factor.unwrap_or(1);
        Self { questions: (most / 4, most / 4, most), rate_factor, budget_factor }
    }
}

/// What is counted of it.
#[derive(Clone)]
pub struct AdmissionMetrics {
    permits: PermitMetrics,
    refused: IntCounterVec,
    paused: IntGauge,
    braked: IntCounter,
    streams: IntGauge,
}

impl AdmissionMetrics {
    /// Registers them.
    pub fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        let refused = Opts::new(
            "portcullis_admission_refused_total",
            "Requests rejected with a retry delay, by limit: user `rate`, `agency` rate, concurrency \
             (`place`), `streams` or `passwords`.",
        );
        let metrics = Self {
            permits: PermitMetrics::new(registry)?,
            refused: IntCounterVec::new(refused, &["priority", "why"])?,
            paused: IntGauge::new("portcullis_excess_waiting", "Rate-limit rejections that are briefly delayed.")?,
            braked: IntCounter::new(
                "portcullis_flood_pauses_total",
                "Pauses in reading from clients that ignore rate limits.",
            )?,
            streams: IntGauge::new(
                "portcullis_admission_streams",
                "Open batch and import streams; at most 128, and 8 per user.",
            )?,
        };
        for gauge in [&metrics.paused, &metrics.streams] {
            registry.register(Box::new(gauge.clone()))?;
        }
        registry.register(Box::new(metrics.refused.clone()))?;
        registry.register(Box::new(metrics.braked.clone()))?;
        Ok(metrics)
    }
}

/// Lets requests to work; clones share it.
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
    streams: Mutex<BTreeMap<Who, usize>>,
    metrics: AdmissionMetrics,
}

/// Whose rate it is, as far as the channel proves it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Who {
    Person(UserId),
    /// At a terminal the name is a claim, which anybody there could make in another's name; and one works there at a time.
    Terminal(Option<[u8; 32]>),
    System(AgencyId, UserId),
}

impl Who {
    fn of(admitted: &Admitted) -> Self {
        let Caller { user, agency, .. } = &admitted.caller;
        match &admitted.proof {
            Proof::Person { .. } => Self::Person(user.clone()),
            Proof::Terminal { certificate, .. } => Self::Terminal(*certificate),
            // A portal keeps the name and the handle together in an encrypted cookie.
            Proof::Portal { .. } if admitted.handle.is_some() => Self::Person(user.clone()),
            Proof::Portal { .. } => Self::Terminal(admitted.origin()),
            Proof::System { .. } => Self::System(agency.clone(), user.clone()),
        }
    }
}

struct Rates {
    questions: Buckets<Who>,
    writes: Buckets<Who>,
    control: Buckets<Who>,
    rows: Buckets<Who>,
    systems: Buckets<Who>,
    agencies: Buckets<AgencyId>,
    /// By the certificate that they are tried on.
    passwords: Buckets<Option<[u8; 32]>>,
    excess: BTreeMap<Who, Excess>,
    /// Of those who found no room in it.
    others: u64,
    unidentified: Unidentified,
}

/// Requests that named nobody since the last summary, by the code of their refusal and where they came from.
type Unidentified = BTreeMap<(&'static str, String), u64>;

/// What somebody asked beyond his rate since the last summary.
struct Excess {
    caller: Caller,
    count: u64,
}

/// A stream that is open until this is dropped.
pub struct OpenStream {
    admission: Admission,
    who: Who,
}

impl Admission {
    /// Nobody is served yet.
    pub fn new(capacity: Capacity, metrics: AdmissionMetrics) -> Self {
        let (least, start, most) = capacity.questions;
        let line = |limit| Permits::new(limit, metrics.permits.clone());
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
            control: line(Limit::fixed(CONTROL_PLACES)),
            writes: line(Limit::fixed(WRITE_PLACES)),
            work: line(Limit::between(least, start, most)),
            exchanges: Arc::new(Semaphore::new(EXCHANGE_PLACES)),
            streams: Mutex::default(),
            metrics,
        }));
        Priority::ALL.iter().for_each(|priority| admission.permits(*priority).show_start(*priority));
        admission
    }

    /// What connections are read through.
    pub fn brakes(&self) -> Brakes {
        self.0.brakes.clone()
    }

    /// Lets a request to work, as soon as there is a place for it within its time.
    pub async fn enter(&self, need: Need, admitted: &Admitted) -> Result<Place, ApiError> {
        let priority = admitted.priority(need);
        // The rate first, whatever is left of his time: that it was over is an event.
        self.within_rate(priority, admitted, admitted.left().unwrap_or_default()).await?;
        let left = admitted.left()?;
        // Low-priority work is not begun with too little time to finish.
        let left = if priority >= Priority::Subject { left / 2 } else { left };
        let wait = priority.wait_max().map_or(Duration::MAX, Duration::from_nanos).min(left);
        let place = match need {
            Need::Function(Function::InterfaceExchange) => {
                self.0.exchanges.clone().try_acquire_owned().ok().map(Place::of_exchange)
            }
            _ => self.permits(priority).acquire(priority, Some(wait)).await,
        };
        match place {
            Some(place) => Ok(place),
            None => {
                self.count_refused(priority, "place");
                Err(ApiError::Overloaded { again: Duration::from_nanos(priority.come_again()) })
            }
        }
    }

    /// Lets a row of a stream to work, however long that takes: a batch that has begun is slowed and never broken off.
    pub async fn turn(&self, admitted: &Admitted) -> Place {
        // Who waits as long as it takes is not refused.
        let _ = self.within_rate(Priority::Batch, admitted, Duration::MAX).await;
        loop {
            if let Some(place) = self.0.work.acquire(Priority::Batch, None).await {
                return place;
            }
            tokio::time::sleep(FULL_PAUSE).await;
        }
    }

    /// Opens a stream, unless there are too many.
    pub async fn open(&self, admitted: &Admitted) -> Result<OpenStream, ApiError> {
        self.within_rate(Priority::Control, admitted, Duration::ZERO).await?;
        let who = Who::of(admitted);
        let mut streams = lock(&self.0.streams);
        let (all, own) = (streams.values().sum::<usize>(), streams.get(&who).copied().unwrap_or(0));
        if all >= STREAMS_MAX || own >= USER_STREAMS_MAX {
            drop(streams);
            self.count_refused(Priority::Batch, "streams");
            return Err(ApiError::Overloaded { again: Duration::from_nanos(Priority::Batch.come_again()) });
        }
        streams.insert(who.clone(), own + 1);
        self.0.metrics.streams.set(all as i64 + 1);
        Ok(OpenStream { admission: self.clone(), who })
    }

    /// Takes a request from the rate of its agency: after the gate, since before it nobody has proved to be of one.
    pub fn within_agency_rate(&self, need: Need, admitted: &Admitted) -> Result<(), ApiError> {
        let priority = admitted.priority(need);
        // Rows wait by the rate of who asks them; a revocation must not wait for what an agency's lanes ask.
        if matches!(priority, Priority::Batch | Priority::Control) {
            return Ok(());
        }
        let Some(rates) = &self.0.rates else { return Ok(()) };
        let agency = &admitted.caller.agency;
        let taken = lock(rates).agencies.take(agency, self.now(), 0);
        taken.map(drop).map_err(|wait| {
            self.count_refused(priority, "agency");
            let text = format!("{agency} exceeded the agency rate limit on this node");
            ApiError::SlowDown { text, again: Duration::from_nanos(wait) }
        })
    }

    /// Takes a password from what may be tried where it comes from: each account is locked by itself, and who tries a
    /// few at each must be slowed as well (T12).
    pub fn try_password(&self, admitted: &Admitted) -> Result<(), ApiError> {
        let Some(rates) = &self.0.rates else { return Ok(()) };
        let mut rates = lock(rates);
        let Err(wait) = rates.passwords.take(&admitted.origin(), self.now(), 0) else { return Ok(()) };
        rates.exceeded(&Who::of(admitted), &admitted.caller, 1);
        self.count_refused(Priority::Control, "passwords");
        let text = "too many password attempts from this client".to_string();
        Err(ApiError::SlowDown { text, again: Duration::from_nanos(wait) })
    }

    /// Counts a request that was refused before anybody knew whose it is: it has no event of its own.
    pub fn unidentified(&self, remote: Option<&Remote>, refused: &ApiError) {
        self.count_unidentified(remote, refused);
        self.0.brakes.refused(remote.filter(|_| self.0.rates.is_some()));
    }

    /// The same without slowing the connection, which others share.
    pub fn count_unidentified(&self, remote: Option<&Remote>, refused: &ApiError) {
        if let Some(rates) = &self.0.rates {
            lock(rates).unidentified((refused.code(), whence(remote)), 1);
        }
    }

    /// Takes a request from the rate of who asks. What can wait does; the rest is counted for the summary, held back a moment
    /// and refused.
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
        self.count_refused(priority, "rate");
        // All users of a portal share its connection, so it is never slowed for one of them.
        self.0.brakes.refused(admitted.remote.as_ref().filter(|_| admitted.forwarded.is_none()));
        if priority != Priority::Batch {
            lock(rates).exceeded(&Who::of(admitted), &admitted.caller, 1);
            let paused = &self.0.metrics.paused;
            if (paused.get() as usize) < EXCESS_PAUSED_MAX {
                paused.inc();
                let _waits = Waits(paused);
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

    fn count_refused(&self, priority: Priority, why: &str) {
        self.0.metrics.refused.with_label_values(&[priority.code(), why]).inc();
    }

    fn now(&self) -> Nanos {
        nanos(self.0.began.elapsed())
    }

    /// Writes down, once in a while and when the node has served its last call, who asked how much beyond his rate, and
    /// where requests came from that named nobody.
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
            let others = others.map(|others| (Who::Person(others.caller.user.clone()), others));
            for (who, excess) in excess.into_iter().chain(others) {
                if !by.write(&who, &excess).await {
                    // It stands in the next one.
                    lock(rates).exceeded(&who, &excess.caller, excess.count);
                }
            }
            if !unidentified.is_empty() && !by.write_unidentified(&unidentified).await {
                let mut rates = lock(rates);
                unidentified.into_iter().for_each(|(whence, count)| rates.unidentified(whence, count));
            }
            if last {
                return;
            }
        }
    }
}

/// What may be tried from each certificate, so many times as usual.
fn passwords(factor: u32) -> Buckets<Option<[u8; 32]>> {
    let interval = Duration::from_millis(PASSWORD_TRY_MS) / factor.max(1);
    Buckets::each(nanos(interval), PASSWORD_TRIES.saturating_mul(factor), RATES_MAX)
}

impl Rates {
    fn take(&mut self, priority: Priority, admitted: &Admitted, now: Nanos, within: Nanos) -> Result<Nanos, Nanos> {
        let who = Who::of(admitted);
        let buckets = match priority {
            Priority::Batch => &mut self.rows,
            _ if matches!(who, Who::System(..)) => &mut self.systems,
            Priority::Control => &mut self.control,
            Priority::Write => &mut self.writes,
            Priority::Primary | Priority::Secondary | Priority::Subject => &mut self.questions,
        };
        buckets.take(&who, now, within)
    }

    fn exceeded(&mut self, who: &Who, caller: &Caller, count: u64) {
        let room = self.excess.len() < EXCESS_USERS_MAX;
        if let Some(excess) = self.excess.get_mut(who) {
            excess.count += count;
        } else if room {
            self.excess.insert(who.clone(), Excess { caller: caller.clone(), count });
        } else {
            self.others += count;
        }
    }

    fn unidentified(&mut self, (code, whence): (&'static str, String), count: u64) {
        let key = (code, whence);
        let room = self.unidentified.len() < EXCESS_USERS_MAX || self.unidentified.contains_key(&key);
        let key = if room { key } else { (code, "elsewhere".to_string()) };
        *self.unidentified.entry(key).or_default() += count;
    }
}

/// Where a connection comes from: its address, without the port, which is another one each time, and its certificate,
/// whoever issued it.
fn whence(remote: Option<&Remote>) -> String {
    let Some(remote) = remote else { return "elsewhere".to_string() };
    let host = remote.address.rsplit_once(':').map_or(remote.address.as_str(), |(host, _)| host);
    match &remote.certificate {
        Some(shown) => format!("{host} by certificate {}", to_hex(&shown.fingerprint)),
        None => host.to_string(),
    }
}

/// How summaries become events.
pub struct Summaries {
    pub pipeline: Pipeline,
    pub clock: Arc<dyn Clock>,
    pub entropy: Arc<dyn Entropy>,
    /// On whose behalf those are summed up who are too many to be named: this node.
    pub node: Caller,
}

impl Summaries {
    async fn write(&self, who: &Who, excess: &Excess) -> bool {
        // The last one before a stop is of less.
        let seconds = EXCESS_SUMMARY_MS / 1_000;
        let claimed = if matches!(who, Who::Terminal(_)) { " at a terminal, the first by this name" } else { "" };
        let text = format!("{} requests beyond the rate within {seconds} s{claimed}", excess.count);
        let payload = EventPayload { text: Some(text), ..EventPayload::default() };
        self.record((EventKind::Excess, Some("slow-down")), &excess.caller, &payload).await
    }

    async fn write_unidentified(&self, requests: &Unidentified) -> bool {
        let term = |((code, whence), count): (&(&'static str, String), &u64)| Term {
            field: code.to_string(),
            value: format!("{count} from {whence}"),
        };
        let text = format!("{} requests named nobody whom the cluster knows", requests.values().sum::<u64>());
        let terms = requests.iter().map(term).collect();
        let payload = EventPayload { terms, text: Some(text), ..EventPayload::default() };
        self.record((EventKind::Unidentified, None), &self.node, &payload).await
    }

    async fn record(&self, (kind, code): (EventKind, Option<&str>), caller: &Caller, payload: &EventPayload) -> bool {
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
        if let Some(own) = streams.get_mut(&self.who) {
            *own -= 1;
            if *own == 0 {
                streams.remove(&self.who);
            }
        }
        self.admission.0.metrics.streams.set(streams.values().sum::<usize>() as i64);
    }
}

struct Waits<'a>(&'a IntGauge);

impl Drop for Waits<'_> {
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
