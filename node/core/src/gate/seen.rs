//! Batches session activity, so that a query costs no write.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use model::audit::merkle::Hash;
use model::base::limits::{SEEN_MAX, SEEN_QUEUE_MAX};
use model::base::time::UnixMillis;
use model::command::Command;
use model::command::people::session::SeenSessions;
use prometheus::IntGauge;
use raft::group::Group;
use raft::metrics::Registry;
use raft::outbox::of_the_cluster;
use tokio_util::sync::CancellationToken;

/// The interval between writes.
const EVERY: Duration = Duration::from_secs(1);
const DEADLINE: Duration = Duration::from_secs(5);

/// Activity since the last write. Clones share state.
#[derive(Clone)]
pub struct Seen {
    waiting: Arc<Mutex<BTreeMap<Hash, UnixMillis>>>,
    gauge: IntGauge,
}

impl Seen {
    pub fn new(registry: &Registry) -> Result<Self, prometheus::Error> {
        let gauge = registry.gauge("portcullis_seen_queue", "Sessions with activity waiting to be recorded.")?;
        Ok(Self { waiting: Arc::default(), gauge })
    }

    /// Records activity in a session.
    pub fn report(&self, session: Hash, at: UnixMillis) {
        let mut waiting = self.waiting.lock().unwrap_or_else(PoisonError::into_inner);
        if waiting.len() < SEEN_QUEUE_MAX || waiting.contains_key(&session) {
            waiting.insert(session, at);
        }
        self.gauge.set(waiting.len() as i64);
    }

    fn take(&self) -> Vec<(Hash, UnixMillis)> {
        let mut waiting = self.waiting.lock().unwrap_or_else(PoisonError::into_inner);
        let taken: Vec<Hash> = waiting.keys().take(SEEN_MAX).copied().collect();
        let taken = taken.into_iter().filter_map(|session| waiting.remove(&session).map(|at| (session, at))).collect();
        self.gauge.set(waiting.len() as i64);
        taken
    }

    /// Writes batches until the node stops. A lost batch is harmless: an active session is soon seen again.
    pub async fn keep(self, directory: Group, stopping: CancellationToken) {
        loop {
            tokio::select! {
                () = stopping.cancelled() => return,
                () = directory.pause(EVERY) => {}
            }
            loop {
                let seen = self.take();
                let full = seen.len() == SEEN_MAX;
                if seen.is_empty() {
                    break;
                }
                let command = of_the_cluster(Command::SeenSessions(SeenSessions { seen }));
                if let Err(error) = directory.propose(&command, DEADLINE).await {
                    tracing::debug!(%error, "cannot record session activity");
                }
                if !full {
                    break;
                }
            }
        }
    }
}
