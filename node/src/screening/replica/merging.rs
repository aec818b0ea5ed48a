//! Merges a replica's index segments, and rewrites them after a purge, in a task of its own. Neither queries nor the indexer wait for it.

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::Replica;

/// Between two rounds, so that an import's small segments are merged together.
const PAUSE: Duration = Duration::from_millis(500);

impl Replica {
    /// Runs until the node stops.
    pub async fn keep_merged(self, stopping: CancellationToken) {
        let mut expunged = 0;
        loop {
            let (index, purge) = (self.0.index.clone(), self.0.purged.load(Ordering::Acquire));
            let round = move || if purge == expunged { index.merge_due() } else { index.expunge(purge).map(|()| true) };
            let (group, outcome) = (self.0.group.id(), self.0.work.run(round).await);
            match &outcome {
                Some(Ok(_)) => expunged = purge,
                Some(Err(error)) => tracing::warn!(%group, %error, "an index merge failed; retrying"),
                None => tracing::error!(%group, "an index merge panicked; retrying"),
            }
            let is_idle = matches!(outcome, Some(Ok(false)));
            let wait = async {
                if is_idle {
                    self.0.changed.notified().await;
                }
                tokio::time::sleep(PAUSE).await;
            };
            if stopping.run_until_cancelled(wait).await.is_none() {
                return;
            }
        }
    }
}
