//! The leader of each records group screens its expected travellers again when lookouts or documents change.
//!
//! It stores no progress, and trusts only screenings that it ran after it began to follow the change logs. So it
//! screens every entry once after a failover, and once after each write, which covers a lookout that arrived during a
//! submission. That backlog is worked off in turns, and changed records are applied between them.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{Either, select};
use model::base::ids::{GroupId, RecordId};
use model::cluster::feature::Feature;
use model::command::envelope::Caller;
use model::screening::manifest::Listing;
use node_core::runtime::error::Result;
use node_core::services::manifests::APIS;
use node_core::services::shards::LOCAL_AGE_MAX;
use node_core::services::shards::reach::{is_up, out_of_reach};
use raft::group::Group;
use raft::routing::{Routing, Share};
use tokio::time::{Instant, sleep};

use crate::manifests::news::ChangeReader;
use crate::manifests::reach::GROUP_WAIT;
use crate::manifests::rescreen::{Progress, Visit};
use crate::manifests::screen::ManifestScreening;

const PAUSE: Duration = Duration::from_millis(500);
/// The pause before an incomplete screening or a failed visit is repeated.
const RETRY: Duration = Duration::from_secs(2);
/// In one round, no further visit of a kind starts after this time.
const TIME_SLICE: Duration = Duration::from_secs(1);
/// Overrides are not in the change log, so travellers with findings are screened this often.
const REVIEW: Duration = Duration::from_secs(60);
/// Flights that are read together.
const PAGE: usize = 128;
/// Stands for the version of a flight whose row is damaged. It keeps the flight in the backlog until it can be read.
const UNKNOWN_VERSION: u64 = u64::MAX;

/// A flight that this node watches.
struct Watched {
    group: Group,
    version: u64,
    progress: Progress,
    /// When the flight was last screened for new writes (`written`), and for incomplete screenings (`retried`).
    written: Option<Instant>,
    retried: Option<Instant>,
    /// When its last visit failed, if it did.
    failed: Option<Instant>,
}

impl Watched {
    fn is_behind(&self) -> bool {
        self.version > self.progress.version
    }
}

/// What a node knows between two rounds.
struct Watch {
    changes: ChangeReader,
    policies: u64,
    flights: BTreeMap<RecordId, Watched>,
    reviewed: Instant,
    /// Since when this node's copy of the lookouts and reported documents (the watch set) may lack acknowledged
    /// changes, and whether all flights have been queued for screening because of that.
    stale: Option<(Instant, bool)>,
}

impl Watch {
    /// Whether the watch set has now been stale for longer than a slot move would explain. True only once for each
    /// period of staleness.
    fn has_gone_stale(&mut self, age: Option<Duration>) -> bool {
        if age.is_some_and(|age| age <= LOCAL_AGE_MAX) {
            self.stale = None;
            return false;
        }
        let (since, is_noted) = self.stale.get_or_insert((Instant::now(), false));
        since.elapsed() >= GROUP_WAIT && !std::mem::replace(is_noted, true)
    }

    fn is_current(&self) -> bool {
        self.stale.is_none() && self.flights.values().all(|it| !it.is_behind() && it.progress.incomplete.is_empty())
    }
}

fn may_retry(since: Option<Instant>) -> bool {
    since.is_none_or(|since| since.elapsed() >= RETRY)
}

impl ManifestScreening {
    /// Runs until the node stops. While no flight is watched, it only looks at one index of each group that it leads.
    pub(crate) async fn keep_watching_flights(self, node: Caller) {
        let work = async {
            let (mut watch, mut last_current_at, mut is_failing) = (None, Instant::now(), false);
            loop {
                self.groups.pause(PAUSE).await;
                let begun = Instant::now();
                let round = Box::pin(self.watch_round(&node, &mut watch)).await;
                match &round {
                    Ok(()) if watch.as_ref().is_none_or(Watch::is_current) => last_current_at = begun,
                    Err(error) if !is_failing => tracing::warn!(%error, "cannot watch flights; retrying"),
                    _ => {}
                }
                is_failing = round.is_err();
                self.metrics.manifests.lag.set(last_current_at.elapsed().as_secs() as i64);
            }
        };
        self.stopping.run_until_cancelled(work).await;
    }

    /// Whether this node watches the flights of a group. Older versions watch only as the directory's leader, so during
    /// an upgrade that node watches all.
    fn watches(&self, group: &Group) -> bool {
        let Ok(directory) = self.groups.get(GroupId::Directory) else { return false };
        let watcher = if directory.machine().level().has(Feature::FlightWatchByGroup) { group } else { directory };
        watcher.leads() && is_up(group)
    }

    /// Applies the changed records to all flights, then gives the backlog a turn.
    async fn watch_round(&self, node: &Caller, state: &mut Option<Watch>) -> Result<()> {
        // Take the state out, so that an error below discards it: the change cursor may have passed changes that were
        // not applied.
        let mut watch = state.take();
        if !self.groups.records().any(|group| self.watches(group)) || !self.manifests.has_manifests()? {
            return Ok(());
        }
        let routing = self.shards.routing()?;
        let known = watch.as_mut().map(|it| std::mem::take(&mut it.flights)).unwrap_or_default();
        let flights = self.own_flights(&routing, known).await?;
        if flights.is_empty() {
            return Ok(());
        }
        let policies = self.boarding_rules()?.policies.version;
        let mut watch = match watch {
            Some(watch) => Watch { flights, ..watch },
            None => Watch {
                changes: ChangeReader::new(&self.groups),
                policies,
                flights,
                reviewed: Instant::now(),
                stale: None,
            },
        };
        self.apply_changed_records(node, &routing, policies, &mut watch).await?;
        self.work_off_backlog(node, &mut watch).await;
        *state = Some(watch);
        Ok(())
    }

    /// The flights that this node watches now, with what it knew of them. It fails only if no group could be read.
    async fn own_flights(
        &self,
        routing: &Routing,
        mut known: BTreeMap<RecordId, Watched>,
    ) -> Result<BTreeMap<RecordId, Watched>> {
        let (mut flights, mut outcome) = (BTreeMap::new(), Ok(()));
        let watched_shares = Vec::from_iter(routing.shares().filter(|share| self.watches(share.group())));
        for share in watched_shares {
            let listed = self.watched_flights(share).await.unwrap_or_else(|error| {
                outcome = Err(error);
                Vec::new()
            });
            for (id, version) in listed {
                let group = share.group().clone();
                let flight = match known.remove(&id) {
                    Some(flight) => Watched { group, version, ..flight },
                    None => {
                        let progress = Progress::default();
                        Watched { group, version, progress, written: None, retried: None, failed: None }
                    }
                };
                flights.insert(id, flight);
            }
        }
        match outcome {
            Err(error) if flights.is_empty() => return Err(error),
            Err(error) => tracing::warn!(%error, "cannot list the flights of a group; retrying"),
            Ok(()) => {}
        }
        Ok(flights)
    }

    /// The ids and versions of a group's watched flights.
    async fn watched_flights(&self, share: &Share) -> Result<Vec<(RecordId, u64)>> {
        let (tokens, mut after, mut flights) = ([self.records.case_token(&Listing::Watched.key())], None, Vec::new());
        loop {
            let rows = self.store.timeline_in(share.slots(), &tokens, after, PAGE).await?;
            let ids = Vec::from_iter(rows.iter().map(|row| row.id));
            flights.extend(self.flight_versions(&ids).await?);
            if rows.len() < PAGE {
                return Ok(flights);
            }
            after = rows.last().copied();
            tokio::task::yield_now().await;
        }
    }

    /// The versions of those flights that exist. One damaged row does not hide the others.
    async fn flight_versions(&self, ids: &[RecordId]) -> Result<Vec<(RecordId, u64)>> {
        let wanted = Vec::from_iter(ids.iter().map(|id| (APIS, *id, None)));
        match self.store.get_many(&wanted).await {
            Err(error) if error.is_storage_failure() => {}
            records => return Ok(records?.into_iter().flatten().map(|it| (it.header.id, it.header.version)).collect()),
        }
        let mut versions = Vec::new();
        for &id in ids {
            match self.store.get(APIS, id).await {
                Err(error) if error.is_storage_failure() => versions.push((id, UNKNOWN_VERSION)),
                record => versions.extend(record?.map(|it| (id, it.header.version))),
            }
        }
        Ok(versions)
    }

    /// Screens the travellers that the changed records may affect. If the changes are unknown, every flight joins the
    /// backlog.
    async fn apply_changed_records(
        &self,
        node: &Caller,
        routing: &Arc<Routing>,
        policies: u64,
        watch: &mut Watch,
    ) -> Result<()> {
        let polled = watch.changes.poll(routing).await?;
        let (changed, has_gap) = match polled.as_deref() {
            None => (None, true),
            Some([]) => (None, false),
            Some(records) => match self.visit_for(records) {
                Ok(visit) => (Some(visit), false),
                // Failing would discard the watch, and so restart every flight's grace time.
                Err(error) => {
                    tracing::warn!(%error, "cannot read a changed record; screening all expected travellers again");
                    (None, true)
                }
            },
        };
        let has_gone_stale = watch.has_gone_stale(self.watch_set_age());
        if has_gap || has_gone_stale || watch.policies != policies {
            watch.policies = policies;
            // A new watch's first poll always reports a gap, and has no earlier screening to distrust.
            let visited = watch.flights.values_mut().filter(|flight| flight.written.is_some());
            visited.for_each(|flight| flight.progress.restart());
        }
        let review = (watch.reviewed.elapsed() >= REVIEW).then_some(Visit::Review);
        if review.is_some() {
            watch.reviewed = Instant::now();
        }
        for visit in &Vec::from_iter(changed.into_iter().chain(review)) {
            for (id, flight) in &mut watch.flights {
                if !self.visit(node, *id, flight, visit).await {
                    flight.progress.restart();
                }
            }
        }
        Ok(())
    }

    /// Gives a turn to new writes and one to incomplete screenings. The flight that has waited longest comes first.
    async fn work_off_backlog(&self, node: &Caller, watch: &mut Watch) {
        let mut behind = Vec::from_iter(watch.flights.iter_mut());
        behind.retain(|(_, it)| it.is_behind() && may_retry(it.failed));
        behind.sort_by_key(|(_, it)| it.written);
        let begun = Instant::now();
        for (id, flight) in behind {
            self.visit(node, *id, flight, &Visit::Written).await;
            flight.written = Some(Instant::now());
            if begun.elapsed() >= TIME_SLICE {
                break;
            }
        }
        let mut to_retry = Vec::from_iter(watch.flights.iter_mut());
        to_retry.retain(|(_, it)| !it.progress.incomplete.is_empty() && may_retry(it.retried));
        to_retry.sort_by_key(|(_, it)| it.retried);
        let begun = Instant::now();
        for (id, flight) in to_retry {
            self.visit(node, *id, flight, &Visit::Retry).await;
            flight.retried = Some(Instant::now());
            if begun.elapsed() >= TIME_SLICE {
                break;
            }
        }
    }

    /// Returns whether the visit succeeded. It is cancelled if the flight's group fails, so that it does not delay
    /// other groups' flights.
    async fn visit(&self, node: &Caller, id: RecordId, flight: &mut Watched, visit: &Visit) -> bool {
        let (group, had_no_backlog) = (flight.group.clone(), flight.progress.incomplete.is_empty());
        let lost = async {
            while self.watches(&group) {
                sleep(PAUSE).await;
            }
        };
        let screening = Box::pin(self.visit_flight(node, id, visit, &mut flight.progress));
        let outcome = match select(pin!(lost), screening).await {
            Either::Left(_) => Err(out_of_reach(group.id())),
            Either::Right((outcome, _)) => outcome,
        };
        if let (Err(error), None) = (&outcome, flight.failed) {
            tracing::warn!(%error, flight = %id, "cannot screen a flight again; retrying");
        }
        flight.failed = outcome.is_err().then(Instant::now);
        if had_no_backlog {
            flight.retried = Some(Instant::now());
        }
        tokio::task::yield_now().await;
        outcome.is_ok()
    }
}
