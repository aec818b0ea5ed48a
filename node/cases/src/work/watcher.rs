//! Keeps a snapshot of each source that a caller waits for. Its tasks end soon after the last wait.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use model::base::ids::GroupId;
use node_core::runtime::error::ApiError;
use node_core::services::shards::reach::{is_up, out_of_reach};
use raft::error::GroupError;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::Scanner;
use super::feed::Feed;
use super::scan::Memory;
use super::snapshot::{Snapshot, Source};

const TICK: Duration = Duration::from_millis(200);
/// How long a source is kept after its last waiter has left, so that it survives while a user moves to another page.
const LINGER: Duration = Duration::from_secs(10);
const SCAN_MAX: Duration = Duration::from_secs(10);
const RETRY: Duration = Duration::from_secs(2);
/// After scanning a source that is not urgent, pause this many times as long as the scan took, up to [`PAUSE_MAX`].
const SCAN_SHARE: u32 = 50;
const PAUSE_MAX: Duration = Duration::from_secs(30);

#[derive(Clone, PartialEq)]
pub(super) enum Content {
    Loading,
    Failed,
    Ready(Arc<Snapshot>),
}

struct Watched {
    content: watch::Sender<Content>,
    outdated: Arc<Notify>,
    used: Instant,
    /// Ends its task.
    unused: CancellationToken,
}

pub(crate) struct Watcher {
    pub(super) scanner: Scanner,
    pub(super) stopping: CancellationToken,
    tasks: TaskTracker,
    /// The task that follows the changes runs while this is not empty.
    sources: Mutex<BTreeMap<Source, Watched>>,
}

impl Watcher {
    pub(crate) fn new(scanner: Scanner, stopping: CancellationToken, tasks: TaskTracker) -> Self {
        Self { scanner, stopping, tasks, sources: Mutex::default() }
    }

    fn sources(&self) -> MutexGuard<'_, BTreeMap<Source, Watched>> {
        self.sources.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Fails if this node could miss a change: silence must never be taken for an empty queue.
    pub(super) fn require_current(&self) -> Result<(), ApiError> {
        if self.stopping.is_cancelled() {
            let reason = "this node is stopping".into();
            return Err(GroupError::Unavailable { group: GroupId::Directory, reason }.into());
        }
        let (routing, directory) = (self.scanner.groups.routing()?, self.scanner.groups.get(GroupId::Directory)?);
        let silent = routing.shares().map(|share| share.group()).chain([directory]).find(|group| !is_up(group));
        silent.map_or(Ok(()), |group| Err(out_of_reach(group.id())))
    }

    pub(super) fn subscribe(self: &Arc<Self>, source: &Source) -> watch::Receiver<Content> {
        let mut sources = self.sources();
        if let Some(watched) = sources.get_mut(source) {
            watched.used = Instant::now();
            return watched.content.subscribe();
        }
        if sources.is_empty() {
            self.spawn(self.stopping.clone(), self.clone().follow());
        }
        let (content, receiver) = watch::channel(Content::Loading);
        let (outdated, unused) = (Arc::new(Notify::new()), self.stopping.child_token());
        self.spawn(unused.clone(), self.clone().keep(source.clone(), content.clone(), outdated.clone()));
        sources.insert(source.clone(), Watched { content, outdated, used: Instant::now(), unused });
        receiver
    }

    fn spawn(&self, until: CancellationToken, task: impl Future<Output = ()> + Send + 'static) {
        let task = Box::pin(task);
        self.tasks.spawn(async move {
            until.run_until_cancelled(task).await;
        });
    }

    /// Tells each source's task when the source may have changed, and drops unused sources. Ends when none is left.
    async fn follow(self: Arc<Self>) {
        let mut feed = Feed::default();
        loop {
            self.scanner.groups.pause(TICK).await;
            let changed = feed.next(&self.scanner).await;
            let (is_current, now) = (self.require_current().is_ok(), Instant::now());
            let has_replica = self.scanner.has_replica();
            let mut sources = self.sources();
            sources.retain(|source, watched| {
                let is_awaited = watched.content.receiver_count() > 0;
                if is_awaited {
                    watched.used = now;
                } else if now.saturating_duration_since(watched.used) >= LINGER {
                    watched.unused.cancel();
                    return false;
                }
                if !is_current {
                    publish(&watched.content, Content::Failed);
                }
                let is_polled = is_awaited && source.is_polled(has_replica);
                if !is_current || is_polled || changed.affects(source, &self.scanner.records) {
                    watched.outdated.notify_one();
                }
                true
            });
            if sources.is_empty() {
                return;
            }
        }
    }

    /// Scans a source whenever it may have changed.
    async fn keep(self: Arc<Self>, source: Source, content: watch::Sender<Content>, outdated: Arc<Notify>) {
        let mut memory = Memory::default();
        loop {
            let begun = Instant::now();
            let scanned = match self.require_current() {
                Ok(()) => timeout(SCAN_MAX, self.scanner.scan(&source, &mut memory)).await,
                Err(error) => Ok(Err(error)),
            };
            match scanned.unwrap_or(Err(ApiError::Deadline)) {
                Ok(snapshot) => publish(&content, Content::Ready(snapshot)),
                Err(error) => {
                    tracing::debug!(%error, "pending work could not be read");
                    publish(&content, Content::Failed);
                    sleep(RETRY).await;
                    continue;
                }
            }
            let scan_pause = if source.is_urgent() { Duration::ZERO } else { begun.elapsed() * SCAN_SHARE };
            sleep(scan_pause.min(PAUSE_MAX).max(source.pause(self.scanner.has_replica()))).await;
            // Scan again after either a notification or the timeout.
            let _ = timeout(source.age_max(), outdated.notified()).await;
        }
    }
}

/// Wakes the waiters, unless nothing has changed.
fn publish(content: &watch::Sender<Content>, next: Content) {
    content.send_if_modified(|shown| {
        let is_new = *shown != next;
        *shown = next;
        is_new
    });
}
