//! The sync rule on the worker's own thread. `durability_test.rs` tests it on the task.

use std::sync::mpsc as blocking;

use futures_util::FutureExt;
use model::base::ids::GroupId;
use openraft::type_config::TypeConfigExt;
use proto::transport::BoxFuture;

use super::*;
use crate::metrics::Registry;
use crate::storage::memory::MemoryEngine;
use crate::storage::{Batch, Before, Engine, Reader, Result, StorageError};

/// A step begins or is ended within this time, even on a busy machine.
const SOON: Duration = Duration::from_secs(30);

/// Reports each step that begins, and blocks until the test gives its result.
struct Scripted {
    begun: blocking::Sender<&'static str>,
    results: blocking::Receiver<Result<()>>,
}

impl Scripted {
    fn step(&self, name: &'static str) -> Result<()> {
        self.begun.send(name).expect("the test listens");
        self.results.recv_timeout(SOON).expect("the test ends the step")
    }
}

impl BlockingSync for Scripted {
    fn sync(&mut self) -> Result<()> {
        self.step("sync")
    }
}

struct ScriptedStore {
    store: Arc<dyn Store>,
    syncer: Mutex<Option<Scripted>>,
}

impl Before for ScriptedStore {
    type Behind = dyn Store;
    fn behind(&self) -> &dyn Store {
        &*self.store
    }
}

impl Store for ScriptedStore {
    fn write(&self, batch: Batch) -> Result<()> {
        self.store.write(batch)
    }
    fn sync(&self) -> BoxFuture<'_, Result<()>> {
        panic!("the thread syncs")
    }
    fn blocking_sync(&self) -> Option<Box<dyn BlockingSync>> {
        Some(Box::new(self.syncer.lock().expect("whole").take()?))
    }
    fn view(&self, read: &mut dyn FnMut(&dyn Reader) -> Result<()>) -> Result<()> {
        self.store.view(read)
    }
}

struct Disk {
    begun: blocking::Receiver<&'static str>,
    results: blocking::Sender<Result<()>>,
}

impl Disk {
    fn start() -> (Self, Flusher) {
        let ((report, begun), (results, awaited)) = (blocking::channel(), blocking::channel());
        let syncer = Mutex::new(Some(Scripted { begun: report, results: awaited }));
        let store = ScriptedStore { store: MemoryEngine::default().log().expect("opens"), syncer };
        let metrics = LogMetrics::new(&Registry::default()).expect("registers");
        (Self { begun, results }, Flusher::start(Arc::new(store), metrics))
    }

    fn begins(&self, step: &str) {
        assert_eq!(self.begun.recv_timeout(SOON), Ok(step));
    }

    fn end(&self, result: Result<()>) {
        self.results.send(result).expect("the worker runs");
    }
}

fn broken() -> Result<()> {
    Err(StorageError::Damaged { place: GroupId::Directory.to_string(), reason: "scripted".into() })
}

/// Queues an append. The future tells whether it was acknowledged as durable.
async fn append(flusher: &Flusher) -> BoxFuture<'static, bool> {
    let (acknowledge, acknowledged) = Config::oneshot();
    flusher.call_when_synced(IOFlushed::signal(acknowledge)).await.expect("is queued");
    Box::pin(async move { acknowledged.await.expect("answers").is_ok() })
}

#[tokio::test]
async fn an_append_gets_the_result_of_a_sync_that_began_after_it() {
    let (disk, flusher) = Disk::start();
    let mut first = append(&flusher).await;
    disk.begins("sync");
    assert_eq!((&mut first).now_or_never(), None);
    let (mut second, third) = (append(&flusher).await, append(&flusher).await);
    disk.end(Ok(()));
    assert!(first.await);
    disk.begins("sync");
    assert_eq!((&mut second).now_or_never(), None);
    disk.end(broken());
    assert_eq!((second.await, third.await), (false, false));
    drop(flusher);
    assert_eq!(disk.begun.try_recv(), Err(blocking::TryRecvError::Disconnected), "the thread has released the store");
}
