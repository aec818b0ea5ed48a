//! Carries out retention orders on the directory's leader. Every step can be repeated, so a new leader just starts
//! over.

pub mod destroy;
pub mod manifests;
mod purge;

use std::sync::Arc;
use std::time::Duration;

use model::audit::event::{EventDraft, EventHeader, EventKind, EventPayload, Term};
use model::base::ids::RequestId;
use model::base::time::Entropy;
use model::command::envelope::Caller;
use model::command::retention::order::{FinishRetention, Finished};
use model::command::{Command, Outcome};
use model::keys::data_key::Month;
use model::records::case::Day;
use model::records::retention::Fence;
use prometheus::{IntCounter, IntGauge};
use raft::group::Group;
use raft::groups::Groups;
use raft::metrics::Registry;
use raft::outbox::of_the_cluster;
use raft::remote::Shard;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::audit::Pipeline;
use crate::records::Records;
use crate::runtime::env::Work;
use crate::runtime::error::ApiError;

const DEADLINE: Duration = Duration::from_secs(5);
/// How often an idle worker looks at the date.
const IDLE: Duration = Duration::from_secs(3);
const RETRY: Duration = Duration::from_millis(500);
/// After each step the worker rests this many times as long as the step took, so that it yields to a busy cluster.
const REST_FACTOR: u32 = 1;
const REST_MAX: Duration = Duration::from_secs(1);

type Result<T> = std::result::Result<T, ApiError>;

/// The metrics of retention.
#[derive(Clone)]
pub struct RetentionMetrics {
    pending: IntGauge,
    scanned: IntCounter,
    failures: IntCounter,
}

impl RetentionMetrics {
    /// Registers them. None counts purged records, which would reveal those that a certificate hides.
    pub fn new(registry: &Registry) -> prometheus::Result<Self> {
        let metrics = Self {
            pending: IntGauge::new("portcullis_retention_pending", "Purges and key destructions not yet finished.")?,
            scanned: IntCounter::new(
                "portcullis_retention_pages_total",
                "Pages scanned by purges and key destructions.",
            )?,
            failures: IntCounter::new("portcullis_retention_failures_total", "Retention steps that will be retried.")?,
        };
        registry.register(Box::new(metrics.pending.clone()))?;
        registry.register(Box::new(metrics.scanned.clone()))?;
        registry.register(Box::new(metrics.failures.clone()))?;
        Ok(metrics)
    }
}

/// Runs purges and destroys keys.
pub struct RetentionWorker {
    pub groups: Groups,
    pub directory: Group,
    pub records: Records,
    pub work: Work,
    /// How its events are made.
    pub events: (Pipeline, Arc<dyn Entropy>, Caller),
    pub metrics: RetentionMetrics,
}

impl RetentionWorker {
    /// Runs until the node stops.
    pub async fn keep(self, stopping: CancellationToken) {
        let work = async {
            let (mut applied, mut progress) = (self.directory.machine().progress(), purge::Progress::default());
            let mut checked = None;
            loop {
                let powers = applied.borrow_and_update().powers;
                match self.step(&mut progress, &mut checked).await {
                    Ok(true) => {}
                    Ok(false) => {
                        if timeout(IDLE, applied.wait_for(|now| now.powers != powers)).await.is_ok_and(|it| it.is_err())
                        {
                            return;
                        }
                    }
                    Err(error) => {
                        tracing::warn!(%error, "a retention step failed and will be retried");
                        self.metrics.failures.inc();
                        sleep(RETRY).await;
                    }
                }
            }
        };
        stopping.run_until_cancelled(work).await;
    }

    /// Returns whether any order is pending.
    async fn step(&self, progress: &mut purge::Progress, checked: &mut Option<Day>) -> Result<bool> {
        let (purge, mut keys) = self.directory.read(|state| Ok((state.last_purge()?, state.retired_keys()?)))?;
        let purge = purge.filter(|purge| purge.finished.is_none());
        keys.retain(|key| key.is_pending());
        self.metrics.pending.set(keys.len() as i64 + i64::from(purge.is_some()));
        match purge {
            None if keys.is_empty() => return self.order_manifest_purge(checked).await.map(|()| false),
            _ if !self.directory.leads() => sleep(RETRY).await,
            Some(purge) => self.purge(purge, progress).await?,
            None => self.destroy(&keys).await?,
        }
        Ok(true)
    }

    /// Scans a page off the threads that serve lanes.
    async fn scan<T: Send + 'static>(&self, scan: impl Future<Output = Result<T>> + Send + 'static) -> Result<T> {
        self.metrics.scanned.inc();
        let scanned = paced(self.work.drive(Box::pin(scan))).await;
        scanned.ok_or_else(|| ApiError::Internal("a retention scan panicked".into()))?
    }

    /// The earliest expiry of a key that records are moved to.
    fn next_month(&self) -> Month {
        Month::of(self.groups.router().clock().now()).next()
    }

    fn event(&self, kind: EventKind, terms: &[(&str, String)]) -> Result<EventDraft> {
        let ((pipeline, entropy, caller), now) = (&self.events, self.groups.router().clock().now());
        let header = EventHeader::new(kind, RequestId::new(now, entropy.sixteen()), caller, now);
        let terms = terms.iter().map(|(field, value)| Term { field: field.to_string(), value: value.clone() });
        Ok(pipeline.draft(header, &EventPayload { terms: terms.collect(), ..EventPayload::default() })?)
    }

    /// Every records group that the directory lists.
    fn records_groups(&self) -> Result<Vec<Group>> {
        let catalogue = self.groups.catalogue()?;
        Ok(catalogue.shards().map(Shard::group).filter(|group| group.id().is_records()).cloned().collect())
    }

    /// Raises the fence of every records group.
    async fn fence(&self, fence: &Fence) -> Result<()> {
        for group in self.records_groups()? {
            propose(&group, Command::RaiseFence(fence.clone())).await?;
        }
        Ok(())
    }

    async fn finish(&self, finished: Finished, event: EventDraft) -> Result<()> {
        propose(&self.directory, Command::FinishRetention(FinishRetention { finished, event })).await?;
        tracing::info!(event = "retention", ?finished, "a retention order was carried out");
        Ok(())
    }
}

async fn propose(group: &Group, command: Command) -> Result<()> {
    match group.propose(&of_the_cluster(command), DEADLINE).await? {
        Outcome::Refused(refusal) => Err(refusal.into()),
        _ => Ok(()),
    }
}

async fn paced<T>(step: impl Future<Output = T>) -> T {
    let begun = Instant::now();
    let done = step.await;
    sleep((begun.elapsed() * REST_FACTOR).min(REST_MAX)).await;
    done
}
