//! What the tasks of one interface share, and what its metrics and status reports are made from.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use client::v1;
use proto::federation::status;
use tokio::sync::{Notify, Semaphore};
use tokio_util::sync::CancellationToken;

use crate::fault::Fault;
use crate::inbound::MESSAGE_BYTES_MAX;
use crate::link::Link;
use crate::secrets::Secrets;

/// The activities of an interface, each of which fails and recovers on its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Job {
    Lease,
    Inbound,
    Outbound,
    /// Reading the boarding updates of every records group. A group that cannot be read does not delay the updates of
    /// the other groups.
    AllFlights,
    Replay,
    Queries,
}

pub struct State {
    pub name: String,
    pub stop: CancellationToken,
    /// Signalled when dead letters are marked for replay.
    pub replays: Notify,
    /// This partner's share of the gateway's memory for requests.
    pub memory: Semaphore,
    current: Mutex<Current>,
}

#[derive(Default)]
pub struct Current {
    pub secrets: Arc<Secrets>,
    /// Alive while the interface is enabled.
    pub link: Weak<Link>,
    pub reaches_cluster: bool,
    pub holds_lease: bool,
    /// As the cluster last reported it.
    pub status: v1::InterfaceStatus,
    /// The failing jobs, with their number of failures in a row and the last cause.
    pub faults: BTreeMap<Job, (u32, String)>,
    /// The time of the oldest unsent change.
    pub behind_since: Option<u64>,
    /// Queries that the partner has failed since it last answered one.
    pub unanswered_queries: usize,
    pub counts: Counts,
}

/// Totals since the start. A manifest or CUSRES counts as one item.
#[derive(Default, Clone, Copy)]
pub struct Counts {
    pub received: usize,
    pub sent: usize,
    pub refused: usize,
    pub failures: usize,
    pub resends: usize,
    pub queries: usize,
    pub query_failures: usize,
    pub query_time: Duration,
}

impl Current {
    pub fn lag_seconds(&self, now: u64) -> u64 {
        self.behind_since.map_or(0, |since| now.saturating_sub(since) / 1_000)
    }
}

pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl State {
    pub fn new(name: &str, stop: CancellationToken) -> Self {
        let memory = Semaphore::new(MESSAGE_BYTES_MAX);
        Self { name: name.into(), stop, replays: Notify::new(), memory, current: Mutex::default() }
    }

    pub fn current(&self) -> MutexGuard<'_, Current> {
        lock(&self.current)
    }

    /// Records a failure, and returns the number of consecutive failures of this job before it.
    pub fn failed(&self, job: Job, fault: &Fault) -> u32 {
        let mut current = self.current();
        current.counts.failures += 1;
        let (earlier, cause) = current.faults.remove(&job).unwrap_or_default();
        if cause != fault.to_string() {
            tracing::warn!(interface = self.name, ?job, %fault, "failed; it will be tried again");
        }
        current.faults.insert(job, (earlier.saturating_add(1), fault.to_string()));
        earlier
    }

    pub fn succeeded(&self, job: Job) {
        if self.current().faults.remove(&job).is_some() {
            tracing::info!(interface = self.name, ?job, "recovered");
        }
    }

    /// Records a federated query or a face comparison. `outcome` is the status that the cluster is given.
    pub fn queried(&self, outcome: &str, took: Duration) {
        let has_failed = [status::TIMEOUT, status::CIRCUIT_OPEN, status::FAILED].contains(&outcome);
        let mut current = self.current();
        current.counts.queries += 1;
        current.counts.query_failures += usize::from(has_failed);
        current.counts.query_time += took;
        current.unanswered_queries = if has_failed { current.unanswered_queries + 1 } else { 0 };
    }

    pub fn is_running(&self) -> bool {
        !self.stop.is_cancelled()
    }

    /// Sleeps, but not past a request to stop.
    pub async fn pause(&self, time: Duration) {
        self.stop.run_until_cancelled(tokio::time::sleep(time)).await;
    }
}
