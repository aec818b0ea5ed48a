//! Carries out retention orders (decision 107). Each records group's leader purges that group, and the directory's leader
//! does the rest. Every step can be repeated.

mod central;
pub mod destroy;
mod findings;
mod group;
mod index;
pub mod items;
pub mod manifests;
pub mod orders;

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use model::audit::event::{EventDraft, EventHeader, EventKind, EventPayload, Term};
use model::base::ids::RequestId;
use model::base::time::Entropy;
use model::cluster::feature::Feature;
use model::cluster::level::Level;
use model::command::envelope::Caller;
use model::command::retention::order::{FinishRetention, Finished};
use model::command::{Command, Outcome};
use model::keys::data_key::Month;
use model::keys::retired::RetiredKey;
use model::records::case::Day;
use model::records::retention::Purge;
use model::storage::purges::Track;
use prometheus::{IntCounter, IntGauge};
use raft::group::Group;
use raft::groups::Groups;
use raft::metrics::Registry;
use raft::outbox::of_the_cluster;
use raft::remote::Shard;
use tokio::time::{Instant, sleep, timeout_at};
use tokio_util::sync::CancellationToken;

use crate::audit::Pipeline;
use crate::records::Records;
use crate::records::entries::Entries;
use crate::runtime::env::Work;
use crate::runtime::error::ApiError;

const DEADLINE: Duration = Duration::from_secs(5);
/// How often an idle worker checks the date.
const IDLE: Duration = Duration::from_secs(3);
/// How often a node polls a purge that other nodes are working on.
const POLL: Duration = Duration::from_millis(250);
const RETRY: Duration = Duration::from_millis(500);
const AFTER_MIDNIGHT_MS: u64 = 60_000;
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
    /// Registers the metrics. There is no count of purged records, because it would reveal records that a purge
    /// certificate hides.
    pub fn new(registry: &Registry) -> prometheus::Result<Self> {
        Ok(Self {
            pending: registry.gauge("portcullis_retention_pending", "Purges and key destructions not yet finished.")?,
            scanned: registry
                .counter("portcullis_retention_pages_total", "Pages scanned by purges and key destructions.")?,
            failures: registry
                .counter("portcullis_retention_failures_total", "Retention steps that will be retried.")?,
        })
    }
}

/// Runs purges, destroys keys, and expires jobs and dead letters.
pub struct RetentionWorker {
    pub groups: Groups,
    pub directory: Group,
    pub records: Records,
    pub entries: Entries,
    pub work: Work,
    /// The dependencies for recording audit events.
    pub events: (Pipeline, Arc<dyn Entropy>, Caller),
    pub metrics: RetentionMetrics,
}

/// The worker's loops. None waits for another.
#[derive(Debug, Clone, Copy)]
enum Duty {
    Orders(Track),
    Groups(Track),
    Index,
    Keys,
    Items,
}

/// What a loop remembers between its steps.
#[derive(Default)]
struct Memory {
    /// The last day whose daily work this node has dealt with.
    checked: Option<Day>,
    central: Option<central::Progress>,
}

impl RetentionWorker {
    /// Runs until the node stops.
    pub async fn keep(self, stopping: CancellationToken) {
        let mut loops = vec![self.repeat(Duty::Index), self.repeat(Duty::Keys), self.repeat(Duty::Items)];
        for track in Track::ALL {
            loops.extend([self.repeat(Duty::Orders(*track)), self.repeat(Duty::Groups(*track))]);
        }
        stopping.run_until_cancelled(join_all(loops)).await;
    }

    /// Runs a duty's steps in a loop. A change of the directory's orders ends the pause between steps early.
    async fn repeat(&self, duty: Duty) {
        let (mut applied, mut memory) = (self.directory.machine().progress(), Memory::default());
        loop {
            let powers = applied.borrow_and_update().powers;
            match Box::pin(self.step(duty, &mut memory)).await {
                Ok(rest) => {
                    let end = if rest.is_zero() { Instant::now() } else { self.groups.pause(rest).deadline() };
                    if timeout_at(end, applied.wait_for(|now| now.powers != powers)).await.is_ok_and(|it| it.is_err()) {
                        return;
                    }
                }
                Err(error) => {
                    tracing::warn!(?duty, %error, "a retention step failed and will be retried");
                    self.metrics.failures.inc();
                    sleep(if matches!(duty, Duty::Items) { IDLE } else { RETRY }).await;
                }
            }
        }
    }

    /// Returns how long to rest.
    async fn step(&self, duty: Duty, memory: &mut Memory) -> Result<Duration> {
        match duty {
            Duty::Orders(track) => Box::pin(self.coordinate_purge(track, memory)).await,
            Duty::Groups(track) => Box::pin(self.purge_groups(track)).await,
            Duty::Index => Ok(Box::pin(self.index_groups()).await),
            Duty::Keys => Box::pin(self.destroy_pending()).await,
            Duty::Items => Box::pin(self.expire_items(&mut memory.checked)).await.map(|()| IDLE),
        }
    }

    /// The running purges and the keys to destroy. It also sets their gauge.
    fn pending(&self) -> Result<(Vec<Purge>, Vec<RetiredKey>)> {
        let (purges, mut keys) = self.directory.read(|state| {
            let purges = [state.running_purge(Track::Ordered)?, state.running_purge(Track::Manifests)?];
            Ok((Vec::from_iter(purges.into_iter().flatten()), state.retired_keys()?))
        })?;
        keys.retain(|key| key.is_pending());
        self.metrics.pending.set((purges.len() + keys.len()) as i64);
        Ok((purges, keys))
    }

    async fn coordinate_purge(&self, track: Track, memory: &mut Memory) -> Result<Duration> {
        let (purges, by_groups) = (self.pending()?.0, self.level().has(Feature::PurgesByGroup));
        let running = purges.iter().find(|purge| Track::of(&purge.scope) == track);
        match running {
            Some(_) if !self.directory.leads() => Ok(RETRY),
            Some(purge) if by_groups => self.follow_groups(purge).await,
            Some(purge) => self.purge_centrally(purge, &mut memory.central).await,
            None if track == Track::Manifests && (by_groups || purges.is_empty()) => {
                self.order_manifest_purge(&mut memory.checked).await.map(|()| IDLE)
            }
            None => Ok(IDLE),
        }
    }

    /// Destroys the keys that await destruction. A purge by groups may run meanwhile: it stores nothing under those
    /// keys, and re-encryption changes no version.
    async fn destroy_pending(&self) -> Result<Duration> {
        let (purges, keys) = self.pending()?;
        if keys.is_empty() {
            return Ok(IDLE);
        }
        if self.directory.leads() && (purges.is_empty() || self.level().has(Feature::PurgesByGroup)) {
            self.destroy(&keys).await?;
        }
        Ok(RETRY)
    }

    /// The directory's feature level.
    fn level(&self) -> Level {
        self.directory.machine().level()
    }

    /// Whether deletions are on hold because the cluster's time is in doubt.
    fn is_held(&self) -> Result<bool> {
        Ok(self.groups.time_hold()?.is_some())
    }

    /// The current day. It changes a minute after midnight, so that it has also begun on a majority of the nodes'
    /// clocks.
    fn today(&self) -> Day {
        Day::of(self.groups.router().clock().now().before(AFTER_MIDNIGHT_MS))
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

    /// Proposes a command to every records group.
    async fn propose_to_all(&self, command: Command) -> Result<()> {
        for group in self.records_groups()? {
            propose(&group, command.clone()).await?;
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
