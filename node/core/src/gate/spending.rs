//! Daily quotas of distinct subjects. Before an answer is released, the caller is charged for the records not already
//! shown within a day. The directory keeps the counts, so all nodes share one quota.
//!
//! Small charges are reported in the background. For a larger one, the answer waits until the directory confirms that
//! it fits. So each node can show up to a fiftieth of a quota before the other nodes know of it, and no more if it
//! cannot reach the directory. A lane never waits: records over its quota are shown in the minimal form that everybody
//! sees.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use model::access::admission::{Buckets, Nanos};
use model::access::budget::{Allowance, Budgets, Holder, Mark, Shown, Way};
use model::access::function::Function;
use model::access::people::Agency;
use model::audit::event::EventDraft;
use model::base::ids::{AgencyId, UserId};
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::{
    BEYOND_BUDGET_RATE, DECISION_VALID_MS, PAGE_DEFAULT, RATES_MAX, SHOWN_AHEAD_SHARE, SHOWN_AHEAD_SHARE_LANE,
    SHOWN_BATCH_MAX, SHOWN_MARKS_MAX, SHOWN_QUEUE_MAX,
};
use model::base::time::UnixMillis;
use model::command::people::shown::{RecordShown, Told};
use model::command::{Command, Counted, Outcome};
use prometheus::{IntCounterVec, IntGauge};
use raft::error::GroupError;
use raft::group::Group;
use raft::metrics::Registry;
use raft::outbox::of_the_cluster;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::Admitted;
use super::admission::{lock, nanos};
use super::authority::Proof;
use super::port_quotas::PortQuotas;
use super::sign_ins::is_partial;
use crate::runtime::cached::Cached;
use crate::runtime::error::{ApiError, BUSY};

/// The batching delay when no answer is waiting.
const LINGER: Duration = Duration::from_millis(100);
/// The batching delay while a holder's unreported records are at most 1/[`SMALL_USAGE_SHARE`] of the quota. It is
/// longer because each log entry rewrites whole counters on every node.
const SMALL_USAGE_LINGER: Duration = Duration::from_millis(500);
const SMALL_USAGE_SHARE: u32 = 4 * SHOWN_AHEAD_SHARE;
const DEADLINE: Duration = Duration::from_secs(5);
/// The pause between retries while the directory is unavailable.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// After this long the local replica has the directory's reply, or is too stale to authorise anything.
const REPLICATED_AFTER: Duration = Duration::from_millis(DECISION_VALID_MS);
/// How long a holder's set of shown records is cached, since it is large.
const RECHECK_PAUSE: Duration = Duration::from_secs(1);
/// Holders in the cache. Beyond this, all are reloaded, as they soon would be anyway.
const KNOWN_MAX: usize = 1_024;
/// How long a lane at a port waits for the quota of a user of another station.
const REMOTE_USER_WAIT: Duration = Duration::from_secs(1);
/// Large pages must leave this fraction (1/n) of a quota for other work.
const RESERVED_SHARE: u32 = 5;
/// Background reads stop once this fraction (1/n) of a quota is used.
const BACKGROUND_SHARE: u32 = 2;

#[derive(Clone)]
pub struct SpendingMetrics {
    waiting: IntGauge,
    spent: IntCounterVec,
    refused: IntCounterVec,
}

impl SpendingMetrics {
    #[rustfmt::skip]
    pub fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        let metrics = Self {
            waiting: registry.gauge("portcullis_shown_queue",
                "Responses whose quota usage is waiting to be recorded in the directory.")?,
            spent: registry.counter_vec("portcullis_budgets_spent_total",
                "Daily record quotas exhausted on this node; each raises an alarm and an audit event.", &["way"])?,
            refused: registry.counter_vec("portcullis_budget_refused_total",
                "Responses refused (`desk`), reduced (`lane`) or throttled (`vetting`) because a daily record quota \
             was exhausted.", &["way"])?,
        };
        // Export each counter as zero from the start. Monitoring misses the first increase of a counter that did not
        // exist before it.
        Way::ALL.iter().for_each(|way| metrics.spent.with_label_values(&[way.code()]).reset());
        Ok(metrics)
    }

    fn refused(&self, way: Way) {
        self.refused.with_label_values(&[way.code()]).inc();
    }
}

/// Charges answers to quotas. Clones share state.
#[derive(Clone)]
pub struct Spending(Arc<Inner>);

/// The records shown to each holder, with the time of the read and their count.
type Known = BTreeMap<(Holder, Way), (Instant, Arc<Shown>, u32)>;

struct Inner {
    directory: Group,
    /// Multiplies the directory's quotas.
    factor: u32,
    began: Instant,
    queue: mpsc::Sender<Waiting>,
    unreported: Mutex<BTreeMap<(Holder, Way), UnreportedUsage>>,
    known: Mutex<Known>,
    at_port: PortQuotas,
    budgets: Cached<Budgets>,
    agencies: Mutex<BTreeMap<AgencyId, (Instant, u32)>>,
    /// Paces holders who may continue over their quota.
    excess_rates: Mutex<Buckets<Holder>>,
    metrics: SpendingMetrics,
}

/// A holder's usage that the local directory replica does not show yet.
struct UnreportedUsage {
    /// Records not yet reported to the directory.
    ahead: u32,
    /// The directory's last reported count.
    counted: u32,
    at: Instant,
}

/// A charge waiting to be reported.
pub struct Waiting {
    told: Told,
    /// How many records it counts for.
    record_count: u32,
    /// The latest time at which it is sent.
    due: Instant,
    done: oneshot::Sender<Counted>,
}

/// The holder whose quota an answer is charged to.
pub struct Charged<'a> {
    holder: Holder,
    pub way: Way,
    user: &'a UserId,
    agency: &'a Agency,
}

/// A holder's quota usage.
struct QuotaUsage {
    shown: Arc<Shown>,
    /// The records shown to the holder's agency, if it has a quota.
    agency_shown: Option<Arc<Shown>>,
    allowance: Allowance,
    /// The holder's record count, including `ahead`.
    own: u32,
    agency: u32,
    /// Records that this node has shown to the holder and not yet reported to the directory.
    ahead: u32,
}

/// What an answer adds to the counts of its holder and agency.
struct AddedUsage {
    marks: Vec<Mark>,
    own: u32,
    agency: u32,
}

impl<'a> Charged<'a> {
    /// The holder to charge. None if the function shows no records, or authentication is disabled.
    pub fn of(admitted: &'a Admitted) -> Option<Self> {
        let on = admitted.authorised.as_ref()?;
        let is_system = matches!(admitted.proof, Proof::System { .. });
        let way = Way::of(on.function?, is_system)?;
        // A low-priority query by a user who may run batches counts as vetting.
        let vets = admitted.is_low_priority && on.known.principal.holds(Function::BatchVetting, admitted.at);
        let way = if vets { Way::Vetting } else { way };
        let (user, agency) = (&admitted.caller.user, &admitted.caller.agency);
        let holder_id = match planted(KnownBug::BudgetPerNode) {
            true => UserId::new(&format!("{user}@{}", admitted.caller.node)).ok()?,
            false => user.clone(),
        };
        let holder = if is_system { Holder::System((agency.clone(), holder_id)) } else { Holder::Account(holder_id) };
        Some(Self { holder, way, user, agency: &on.known.agency })
    }

    fn key(&self) -> (Holder, Way) {
        (self.holder.clone(), self.way)
    }
}

impl Spending {
    /// Pass the returned receiver to [`Spending::keep`].
    pub fn new(directory: Group, factor: u32, metrics: SpendingMetrics) -> (Self, mpsc::Receiver<Waiting>) {
        let (queue, waiting) = mpsc::channel(SHOWN_QUEUE_MAX);
        let inner = Inner {
            at_port: PortQuotas::new(directory.clone()),
            directory,
            factor,
            began: Instant::now(),
            queue,
            unreported: Mutex::default(),
            known: Mutex::default(),
            budgets: Cached::default(),
            agencies: Mutex::default(),
            excess_rates: Mutex::new(Buckets::new(BEYOND_BUDGET_RATE, RATES_MAX)),
            metrics,
        };
        (Self(Arc::new(inner)), waiting)
    }

    /// At a port, fetches the caller's quotas that it does not mirror. Call it before anything that reads them.
    pub async fn load(&self, admitted: &Admitted) -> Result<(), ApiError> {
        if admitted.on_island || !is_partial(&self.0.directory) {
            return Ok(());
        }
        Box::pin(self.load_at_port(admitted)).await
    }

    async fn load_at_port(&self, admitted: &Admitted) -> Result<(), ApiError> {
        let Some(Charged { holder, way, agency, .. }) = Charged::of(admitted) else { return Ok(()) };
        let (mut holders, left) = (vec![holder], admitted.left()?);
        holders.extend((way == Way::Desk).then(|| Holder::Agency(agency.id.clone())));
        let within = if way == Way::Lane { REMOTE_USER_WAIT.min(left / 3) } else { left };
        match self.0.at_port.load(holders, way, within).await {
            // A lane continues without the quota, and its hits are shown in minimal form.
            Err(_) if way == Way::Lane => Ok(()),
            loaded => Ok(loaded?),
        }
    }

    /// Refuses a caller whose quota is spent before searching, since even the existence of a match is a disclosure.
    /// Vetting users and systems are instead throttled for the records beyond their quota.
    pub fn before(&self, admitted: &Admitted) -> Result<(), ApiError> {
        let Some(charged) = Charged::of(admitted) else { return Ok(()) };
        if admitted.is_background && charged.way != Way::Lane {
            let QuotaUsage { allowance, own, .. } = self.usage(&charged, admitted.at)?;
            if own >= allowance.own / BACKGROUND_SHARE {
                return Err(ApiError::QuotaReserved { left: allowance.own.saturating_sub(own) });
            }
        }
        match charged.way {
            Way::Lane => Ok(()),
            Way::Vetting => match lock(&self.0.excess_rates).wait(&charged.holder, self.now()) {
                0 => Ok(()),
                wait => {
                    self.0.metrics.refused(Way::Vetting);
                    let text = "daily record quota reached, so further records are throttled".to_string();
                    Err(ApiError::SlowDown { text, again: Duration::from_nanos(wait) })
                }
            },
            Way::Desk => {
                let usage = self.usage(&charged, admitted.at)?;
                let spent = usage.allowance.is_spent(usage.own, usage.agency);
                if spent { Err(self.spent(&usage, admitted.at)) } else { Ok(()) }
            }
        }
    }

    /// Shortens a page that is larger than the default, so that reading a whole list cannot use up the caller's quota.
    /// It looks at no record, so its refusal reveals none.
    pub(crate) fn page_size(&self, admitted: &Admitted, wanted: usize) -> Result<usize, ApiError> {
        let charged = Charged::of(admitted).filter(|charged| charged.way == Way::Desk && wanted > PAGE_DEFAULT);
        let Some(charged) = charged else { return Ok(wanted) };
        let QuotaUsage { allowance, own, .. } = self.usage(&charged, admitted.at)?;
        let left = allowance.own.saturating_sub(own);
        match left.saturating_sub(allowance.own / RESERVED_SHARE) {
            0 => Err(ApiError::QuotaReserved { left }),
            room => Ok(wanted.min(room as usize)),
        }
    }

    /// Charges an answer's records, given by the marks that identify them in a quota, and fails if they exceed the
    /// quota. A reported charge counts even if the answer is refused, so that refusals cannot be used to measure
    /// results.
    pub async fn charge(
        &self,
        charged: &Charged<'_>,
        marks: &BTreeSet<Mark>,
        event: impl FnOnce() -> Result<EventDraft, ApiError>,
        admitted: &Admitted,
    ) -> Result<(), ApiError> {
        self.load(admitted).await?;
        let (now, left) = (admitted.at, admitted.left()?);
        let usage = match self.usage(charged, now) {
            // An offline port (an island) has no copy of the vetting quotas. No charge is needed, because it shows only
            // the minimal form that any lane sees free of charge.
            Err(ApiError::Group(GroupError::Unavailable { .. }))
                if admitted.on_island && charged.way == Way::Vetting =>
            {
                return Ok(());
            }
            result => result?,
        };
        let added = usage.added(marks.iter().copied(), now);
        let QuotaUsage { allowance, own, agency, ahead, .. } = usage;
        if added.marks.is_empty() {
            // Another answer with the same records may have been refused since this one was admitted.
            let is_allowed = charged.way == Way::Vetting || allowance.allows(own, agency);
            return if is_allowed { Ok(()) } else { Err(self.spent(&usage, now)) };
        }
        let record_count = added.own;
        let fits = allowance.allows(own.saturating_add(record_count), agency.saturating_add(added.agency));
        let waits = !fits || ahead.saturating_add(record_count) > allowance.own / SHOWN_AHEAD_SHARE;
        let counted = self.enqueue(charged, added, allowance, event()?, waits)?;
        if !waits {
            return Ok(());
        }
        let timed_out = || {
            let reason = "timed out recording quota usage".to_string();
            GroupError::Unavailable { group: self.0.directory.id(), reason }
        };
        let _parked = admitted.park();
        let counted = tokio::time::timeout(left, counted).await.ok().and_then(Result::ok).ok_or_else(timed_out)?;
        if allowance.allows(counted.own, counted.agency) {
            return Ok(());
        }
        if charged.way == Way::Vetting {
            // Work in progress is never aborted; the next request waits instead.
            let mut rates = lock(&self.0.excess_rates);
            for _ in 0..record_count {
                let _ = rates.take(&charged.holder, self.now(), Nanos::MAX);
            }
            return Ok(());
        }
        let mut shown = Shown::clone(&usage.shown);
        shown.add(&marks.iter().copied().collect::<Vec<_>>(), now);
        Err(self.spent(&QuotaUsage { shown: Arc::new(shown), own: counted.own, agency: counted.agency, ..usage }, now))
    }

    /// The records over a lane officer's quota, which must be shown in minimal form. The remaining quota goes to the
    /// first marks.
    pub fn over_quota_at_lane(
        &self,
        charged: &Charged<'_>,
        marks: &[Mark],
        event: impl FnOnce() -> Result<EventDraft, ApiError>,
        now: UnixMillis,
    ) -> Result<BTreeSet<Mark>, ApiError> {
        let usage = match self.usage(charged, now) {
            // A port that could not load the quota must not stop the lane.
            Err(ApiError::Group(GroupError::Unavailable { .. } | GroupError::NoReplica { .. })) => {
                return Ok(marks.iter().copied().collect());
            }
            result => result?,
        };
        // Treat every mark that was not shown before as new, even one that the quota's sampling would not count.
        // Otherwise its record would always be shown in full.
        let mut seen = BTreeSet::new();
        let mut new = marks.to_vec();
        new.retain(|mark| !usage.shown.has(*mark, now) && seen.insert(*mark));
        if new.is_empty() {
            return Ok(BTreeSet::new());
        }
        let QuotaUsage { allowance, own, ahead, .. } = usage;
        let ahead = (allowance.own / SHOWN_AHEAD_SHARE_LANE).max(1).saturating_sub(ahead);
        let room = usize::try_from(allowance.own.saturating_sub(own).min(ahead)).unwrap_or(usize::MAX);
        // Show as many in full as fit, so that the quota is used up and raises its alert.
        let mut over_quota = new.split_off(room.min(new.len()));
        let added = usage.added(new.iter().copied(), now);
        if !added.marks.is_empty() && self.enqueue(charged, added, allowance, event()?, false).is_err() {
            over_quota.append(&mut new);
        }
        if !over_quota.is_empty() {
            self.0.metrics.refused(Way::Lane);
        }
        Ok(over_quota.into_iter().collect())
    }

    fn spent(&self, usage: &QuotaUsage, now: UnixMillis) -> ApiError {
        self.0.metrics.refused(Way::Desk);
        let QuotaUsage { shown, allowance, own, .. } = usage;
        let by_agency = *own < allowance.own;
        let limit = if by_agency { allowance.sparing } else { allowance.own };
        ApiError::BudgetSpent { by_agency, until: shown.frees(limit, now) }
    }

    /// Queues a charge for the directory, whose reply arrives on the receiver.
    fn enqueue(
        &self,
        charged: &Charged<'_>,
        added: AddedUsage,
        allowance: Allowance,
        event: EventDraft,
        waits: bool,
    ) -> Result<oneshot::Receiver<Counted>, ApiError> {
        let (done, counted) = oneshot::channel();
        let told = Told {
            holder: charged.holder.clone(),
            way: charged.way,
            marks: added.marks,
            budget: allowance.own,
            agency: allowance.agency.map(|most| (charged.agency.id.clone(), most)),
            event,
        };
        let Ok(queue_slot) = self.0.queue.try_reserve() else { return Err(ApiError::Overloaded { again: BUSY }) };
        let mut unreported = lock(&self.0.unreported);
        let own = unreported.entry(charged.key()).or_insert_with(|| UnreportedUsage {
            ahead: 0,
            counted: 0,
            at: Instant::now(),
        });
        own.ahead = own.ahead.saturating_add(added.own);
        let linger = match waits {
            true => Duration::ZERO,
            false if own.ahead <= allowance.own / SMALL_USAGE_SHARE => SMALL_USAGE_LINGER,
            false => LINGER,
        };
        drop(unreported);
        self.0.metrics.waiting.inc();
        queue_slot.send(Waiting { told, record_count: added.own, due: Instant::now() + linger, done });
        Ok(counted)
    }

    fn usage(&self, charged: &Charged<'_>, now: UnixMillis) -> Result<QuotaUsage, ApiError> {
        let directory = &self.0.directory;
        let budgets =
            self.0.budgets.read(directory, |state| Ok(state.budgets()?.map(|it| it.budgets).unwrap_or_default()))?;
        let roles = match budgets.roles.is_empty() {
            true => BTreeMap::new(),
            false => directory.read(|state| state.profile(charged.user))?.map(|it| it.roles).unwrap_or_default(),
        };
        let (shown, own) = self.shown_to((charged.holder.clone(), charged.way), now)?;
        let allowance = budgets.allowance(charged.way, charged.agency, roles.keys(), self.0.factor);
        let of_agency = || self.shown_to((Holder::Agency(charged.agency.id.clone()), charged.way), now);
        let (agency_shown, agency) = allowance.agency.map(|_| of_agency()).transpose()?.unzip();
        let counted = lock(&self.0.agencies).get(&charged.agency.id).copied();
        let counted = counted.filter(|(at, _)| at.elapsed() < REPLICATED_AFTER).map_or(0, |(_, counted)| counted);
        let agency = agency.map_or(0, |agency| agency.max(counted));
        let (ahead, counted) = match lock(&self.0.unreported).get(&charged.key()) {
            Some(unreported) if unreported.at.elapsed() < REPLICATED_AFTER => (unreported.ahead, unreported.counted),
            Some(unreported) => (unreported.ahead, 0),
            None => (0, 0),
        };
        let own = own.max(counted).saturating_add(ahead);
        Ok(QuotaUsage { shown, agency_shown, allowance, own, agency, ahead })
    }

    /// What a holder was shown, and how many records that is.
    fn shown_to(&self, key: (Holder, Way), now: UnixMillis) -> Result<(Arc<Shown>, u32), ApiError> {
        if is_partial(&self.0.directory) {
            let shown = self.0.at_port.read(&key)?;
            return Ok((shown.clone(), shown.count(now)));
        }
        if let Some((_, shown, count)) = lock(&self.0.known).get(&key).filter(|(at, ..)| at.elapsed() < RECHECK_PAUSE) {
            return Ok((shown.clone(), *count));
        }
        let shown = Arc::new(self.0.directory.read(|state| state.shown(&key.0, key.1))?);
        let (count, mut known) = (shown.count(now), lock(&self.0.known));
        if known.len() >= KNOWN_MAX {
            known.clear();
        }
        known.insert(key, (Instant::now(), shown.clone(), count));
        Ok((shown, count))
    }

    fn now(&self) -> Nanos {
        nanos(self.0.began.elapsed())
    }

    /// Reports charges until the node has served its last call, then flushes the queue.
    pub async fn keep(self, mut waiting: mpsc::Receiver<Waiting>, served: CancellationToken) {
        let mut next_batch_first: Option<Waiting> = None;
        loop {
            let first = match next_batch_first.take() {
                Some(first) => Some(first),
                None => tokio::select! {
                    biased;
                    next = waiting.recv() => next,
                    () = served.cancelled() => None,
                },
            };
            let Some(first) = first else { return };
            let (mut marks, mut due) = (first.told.marks.len(), first.due);
            let mut batch = vec![first];
            while batch.len() < SHOWN_BATCH_MAX {
                let next = match waiting.try_recv() {
                    Ok(next) => Some(next),
                    Err(_) if due <= Instant::now() => None,
                    Err(_) => tokio::select! {
                        biased;
                        next = waiting.recv() => next,
                        () = tokio::time::sleep_until(due) => None,
                        () = served.cancelled() => None,
                    },
                };
                let Some(next) = next else { break };
                if marks + next.told.marks.len() > SHOWN_MARKS_MAX {
                    next_batch_first = Some(next);
                    break;
                }
                marks += next.told.marks.len();
                due = due.min(next.due);
                batch.push(next);
            }
            self.0.metrics.waiting.sub(batch.len() as i64);
            self.report_batch(batch, &served).await;
        }
    }

    /// Reports a batch, with retries. A charge that never arrives stays counted on this node.
    async fn report_batch(&self, batch: Vec<Waiting>, served: &CancellationToken) {
        let summary_of = |one: &Waiting| {
            let agency = one.told.agency.as_ref().map(|(agency, _)| agency.clone());
            ((one.told.holder.clone(), one.told.way), one.record_count, agency)
        };
        let summaries: Vec<_> = batch.iter().map(summary_of).collect();
        let (told, waiting): (Vec<Told>, Vec<_>) = batch.into_iter().map(|one| (one.told, one.done)).unzip();
        let command = of_the_cluster(Command::RecordShown(RecordShown { told }));
        let all = loop {
            match self.0.directory.propose(&command, DEADLINE).await {
                Ok(Outcome::Counted(all)) => break all,
                Ok(other) => {
                    tracing::error!(outcome = other.name(), "quota usage was not counted");
                    return;
                }
                Err(GroupError::Refused { reason, .. }) => {
                    tracing::error!(reason, "cannot record quota usage");
                    return;
                }
                Err(error) if served.is_cancelled() => {
                    tracing::warn!(%error, "the latest quota usage was not recorded");
                    return;
                }
                Err(error) => tracing::debug!(%error, "retrying a quota usage update"),
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        };
        let now = Instant::now();
        let mut unreported = lock(&self.0.unreported);
        for (((key, record_count, agency), counted), done) in summaries.into_iter().zip(all).zip(waiting) {
            if counted.is_news {
                self.0.metrics.spent.with_label_values(&[key.1.code()]).inc();
                let way = key.1.code();
                tracing::warn!(
                    event = "alarm",
                    way,
                    "a daily record quota is exhausted; see the `budget-spent` audit event"
                );
            }
            lock(&self.0.known).remove(&key);
            self.0.at_port.outdate(&key);
            if let Some(own) = unreported.get_mut(&key) {
                own.ahead = own.ahead.saturating_sub(record_count);
                (own.counted, own.at) = (counted.own, now);
            }
            if let Some(agency) = agency {
                lock(&self.0.agencies).insert(agency, (now, counted.agency));
            }
            // There may be no waiter.
            let _ = done.send(counted);
        }
        unreported.retain(|_, own| own.ahead > 0 || own.at.elapsed() < REPLICATED_AFTER);
    }
}

impl QuotaUsage {
    fn added(&self, marks: impl Iterator<Item = Mark> + Clone, now: UnixMillis) -> AddedUsage {
        let new_to = |shown: &Shown| {
            let new = shown.new_of(marks.clone(), now);
            let record_count = u32::try_from(new.len()).unwrap_or(u32::MAX).saturating_mul(shown.each(now));
            (new, record_count)
        };
        let (mut marks, own) = new_to(&self.shown);
        let (to_agency, agency) = self.agency_shown.as_deref().map(new_to).unwrap_or_default();
        marks.extend(to_agency);
        marks.sort_unstable();
        marks.dedup();
        AddedUsage { marks, own, agency }
    }
}
