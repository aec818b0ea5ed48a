//! The worker that lets the appends and votes of all groups share an fsync.
//!
//! The sync rule: a write is acknowledged only after a sync that started after the write has returned. So the worker
//! takes the waiting writes from its queue first, and then syncs.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use openraft::storage::IOFlushed;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

use crate::metrics::LogMetrics;
use crate::storage::{self, BlockingSync, Store};
use crate::types::Config;

/// The maximum number of appends and votes waiting for a sync. Beyond it, openraft waits.
pub const FLUSH_QUEUE_MAX: usize = 4_096;

enum Waiting {
    Append(IOFlushed<Config>),
    Sync(oneshot::Sender<io::Result<()>>),
}

/// How long syncs take.
#[derive(Default)]
struct SyncTimes {
    under_way: Option<Instant>,
    /// The longest sync since it was last read.
    longest: Duration,
}

fn lock(sync_times: &Mutex<SyncTimes>) -> MutexGuard<'_, SyncTimes> {
    sync_times.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The handle of a worker. Dropping it ends the worker.
pub(crate) struct Flusher {
    queue: mpsc::Sender<Waiting>,
    sync_times: Arc<Mutex<SyncTimes>>,
    /// Must be dropped after `queue`, because the thread runs until the queue is closed.
    _thread: Option<JoinOnDrop>,
}

/// Waits for the worker's thread, so that it does not hold the store while the store is reopened or the process exits.
struct JoinOnDrop(Option<JoinHandle<()>>);

impl Drop for JoinOnDrop {
    fn drop(&mut self) {
        // A panic has already been reported.
        drop(self.0.take().map(JoinHandle::join));
    }
}

impl Flusher {
    /// Starts a worker: a thread if the store's syncs block, and otherwise a task.
    pub fn start(store: Arc<dyn Store>, metrics: LogMetrics) -> Self {
        let ((queue, waiting), sync_times) = (mpsc::channel(FLUSH_QUEUE_MAX), Arc::<Mutex<SyncTimes>>::default());
        let worker = Worker { waiting, batch: Vec::new(), sync_times: sync_times.clone(), metrics };
        let Some(syncer) = store.blocking_sync() else {
            tokio::spawn(worker.run(store));
            return Self { queue, sync_times, _thread: None };
        };
        let thread = thread::Builder::new().name("log-sync".into()).spawn(move || worker.run_blocking(syncer));
        // Without a worker the queue is closed, so every append and vote fails.
        let thread = thread.inspect_err(|error| tracing::error!(%error, "the log's flush worker did not start"));
        Self { queue, sync_times, _thread: Some(JoinOnDrop(thread.ok())) }
    }

    /// The longest sync since the last call, including one in progress.
    pub fn longest_sync(&self) -> Duration {
        let mut sync_times = lock(&self.sync_times);
        std::mem::take(&mut sync_times.longest)
            .max(sync_times.under_way.map(|begun| begun.elapsed()).unwrap_or_default())
    }

    /// Has the callback called once all earlier writes are durable.
    pub async fn call_when_synced(&self, callback: IOFlushed<Config>) -> io::Result<()> {
        self.queue.send(Waiting::Append(callback)).await.map_err(|_| stopped())
    }

    /// Returns once all earlier writes are durable.
    pub async fn sync(&self) -> io::Result<()> {
        let (done, result) = oneshot::channel();
        self.queue.send(Waiting::Sync(done)).await.map_err(|_| stopped())?;
        result.await.map_err(|_| stopped())?
    }
}

fn stopped() -> io::Error {
    io::Error::other("the log's flush worker has stopped")
}

struct Worker {
    waiting: mpsc::Receiver<Waiting>,
    /// The writes that the current sync covers.
    batch: Vec<Waiting>,
    sync_times: Arc<Mutex<SyncTimes>>,
    metrics: LogMetrics,
}

impl Worker {
    async fn run(mut self, store: Arc<dyn Store>) {
        while self.waiting.recv_many(&mut self.batch, FLUSH_QUEUE_MAX).await > 0 {
            let begun = self.begin();
            let result = store.sync().await;
            self.answer(begun, &result);
            self.end(begun);
        }
    }

    fn run_blocking(mut self, mut syncer: Box<dyn BlockingSync>) {
        while self.waiting.blocking_recv_many(&mut self.batch, FLUSH_QUEUE_MAX) > 0 {
            let begun = self.begin();
            let result = syncer.sync();
            self.answer(begun, &result);
            self.end(begun);
        }
    }

    fn begin(&self) -> Instant {
        *lock(&self.sync_times).under_way.insert(Instant::now())
    }

    fn answer(&mut self, begun: Instant, result: &storage::Result<()>) {
        self.metrics.synced(self.batch.len(), begun.elapsed());
        self.metrics.queue.set(self.waiting.len() as i64);
        if let Err(error) = result {
            tracing::error!(%error, "log sync failed; the node must stop");
        }
        for one in self.batch.drain(..) {
            let result = result.clone().map_err(io::Error::other);
            match one {
                Waiting::Append(callback) => callback.io_completed(result),
                // The caller may have gone.
                Waiting::Sync(done) => drop(done.send(result)),
            }
        }
    }

    fn end(&self, begun: Instant) {
        let mut sync_times = lock(&self.sync_times);
        *sync_times = SyncTimes { under_way: None, longest: sync_times.longest.max(begun.elapsed()) };
    }
}

#[cfg(test)]
#[path = "flush_test.rs"]
mod tests;
