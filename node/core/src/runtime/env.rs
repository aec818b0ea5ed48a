//! A node's injected environment: network, clock, randomness, storage, tables and the executor for slow work.
//! Production uses [`Env::production`]; the simulation supplies its own. Nothing else in the node reads a clock or
//! draws randomness.

use std::any::Any;
#[cfg(feature = "rocksdb")]
use std::path::Path;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use model::base::time::{Clock, Entropy, UnixMillis};
use model::cluster::ailment::Room;
use raft::storage::Engine;
use search::Tables;
use tokio::time::{Instant, sleep_until};

use crate::runtime::journal::Journal;
use crate::runtime::steps::Steps;
use crate::runtime::vault::Vault;

pub use access::Library;
pub use proto::transport::{BoxFuture, Certificate, Listener, Network, Remote, Stream, Tcp};

/// A node's external dependencies.
#[derive(Clone)]
pub struct Env {
    pub network: Arc<dyn Network>,
    /// Where metrics and health are served: without certificates, so that a probe needs none.
    pub open_network: Arc<dyn Network>,
    pub clock: Arc<dyn Clock>,
    pub entropy: Arc<dyn Entropy>,
    pub storage: Arc<dyn Engine>,
    /// The two spool devices, each a separate log. They hold audit events while the node answers offline (as an
    /// island). If empty, it never does so.
    pub spools: Vec<Arc<dyn Engine>>,
    /// The backup store. None disables backups.
    pub vault: Option<Arc<dyn Vault>>,
    /// None disables resource monitoring.
    pub gauges: Option<Arc<dyn Gauges>>,
    /// Operational events collected from the node's log.
    pub journal: Journal,
    /// The name-matching tables, identical on every node.
    pub tables: Arc<Tables>,
    /// The access policies that were read so far.
    pub policies: Arc<Library>,
    /// Where search indexes are stored.
    pub indexes: Indexes,
    /// Where slow work runs.
    pub work: Work,
    /// An observer of each answer's audit steps, used only in the simulation.
    pub steps: Steps,
}

/// Reports a node's resource usage. Calls may block.
pub trait Gauges: Send + Sync + 'static {
    /// Disk, memory and file descriptor usage.
    fn room(&self) -> Room;
    /// The certificate's expiry, if there is one, and why peers reject it, if they do.
    fn certificate(&self) -> Option<(UnixMillis, Option<String>)> {
        None
    }
}

/// Where search indexes are stored.
#[derive(Debug, Clone)]
pub enum Indexes {
    Directory(PathBuf),
    Memory,
}

/// The last part of a hold, which a blocking thread sleeps through. The runtime's timer can be two milliseconds late.
const EXACT_HOLD: Duration = Duration::from_millis(3);

/// Where slow work runs: on blocking threads, or inline with a simulated delay so that a simulation is reproducible.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Work {
    Threads,
    InPlace(Duration),
}

impl Work {
    /// [`Self::run`] for work that also awaits reads.
    pub async fn drive<T: Send + 'static>(self, work: BoxFuture<'static, T>) -> Option<T> {
        if self == Self::Threads {
            let runtime = tokio::runtime::Handle::current();
            return self.run(move || runtime.block_on(work)).await;
        }
        let done = work.await;
        self.run(|| done).await
    }

    /// Waits until `end`, to hide how long the work before it took. The runtime's timer alone would not: it sleeps whole
    /// milliseconds from the moment that its thread goes idle, so it keeps the work's fraction of a millisecond.
    ///
    /// A hold of any length takes a blocking thread for at most 3 ms, and does not spin.
    #[doc(hidden)]
    pub async fn hold_until(self, end: Instant) {
        if self != Self::Threads {
            return sleep_until(end).await;
        }
        if end > Instant::now() + EXACT_HOLD {
            sleep_until(end - EXACT_HOLD).await;
        }
        if end > Instant::now() {
            self.run(move || std::thread::sleep(end.saturating_duration_since(Instant::now()))).await;
        }
        // The clock is paused, or the runtime gave no thread.
        if end > Instant::now() {
            sleep_until(end).await;
        }
    }

    /// Runs the work and waits for it. None if it panicked.
    pub async fn run<T: Send + 'static>(self, work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
        match self {
            Self::InPlace(pause) => {
                let done = work();
                if !pause.is_zero() {
                    tokio::time::sleep(pause).await;
                }
                Some(done)
            }
            Self::Threads => {
                // One type of task for all callers: each further type compiles tokio's task machinery again.
                let work: Box<dyn FnOnce() -> Box<dyn Any + Send> + Send> = Box::new(|| Box::new(work()));
                tokio::task::spawn_blocking(work).await.ok()?.downcast().ok().map(|done| *done)
            }
        }
    }
}

/// The operating system's clock.
#[derive(Debug, Clone, Copy, Default)]
pub struct SystemClock;

impl Clock for SystemClock {
    fn now(&self) -> UnixMillis {
        let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
        UnixMillis(since.map_or(0, |since| since.as_millis() as u64))
    }
}

/// The operating system's randomness.
#[derive(Debug, Clone, Copy, Default)]
pub struct SystemEntropy;

impl Entropy for SystemEntropy {
    #[allow(clippy::expect_used, reason = "a node without randomness must not run: it would repeat nonces")]
    fn fill(&self, bytes: &mut [u8]) {
        getrandom::fill(bytes).expect("the operating system provides randomness");
    }
}

/// Memory for each spool, which is written once and read once.
#[cfg(feature = "rocksdb")]
const SPOOL_MEMORY_MIB: u32 = 16;

impl Env {
    /// The real machine, with data in a directory and the given network.
    #[cfg(feature = "rocksdb")]
    pub fn production(
        (data_dir, spool_dirs): (&Path, &[PathBuf]),
        storage_mib: u32,
        network: Arc<dyn Network>,
    ) -> Result<Self, raft::storage::StorageError> {
        use raft::storage::rocks::{Limits, RocksEngine};
        let spool =
            |dir: &Path| RocksEngine::new(dir, Limits::of(SPOOL_MEMORY_MIB)).map(|it| Arc::new(it) as Arc<dyn Engine>);
        let unusable = |error: &raft::storage::StorageError| tracing::error!(%error, "a spool cannot be used");
        Ok(Self {
            network,
            open_network: Arc::new(Tcp),
            clock: Arc::new(SystemClock),
            entropy: Arc::new(SystemEntropy),
            storage: Arc::new(RocksEngine::new(data_dir, Limits::of(storage_mib))?),
            spools: spool_dirs.iter().filter_map(|dir| spool(dir).inspect_err(unusable).ok()).collect(),
            vault: None,
            gauges: None,
            journal: Journal::default(),
            tables: Arc::new(Tables::standard()),
            policies: Arc::default(),
            indexes: Indexes::Directory(data_dir.join("indexes")),
            work: Work::Threads,
            steps: Steps::default(),
        })
    }

    /// This machine's network and clock over storage in memory: for tests.
    pub fn in_memory(storage: Arc<dyn Engine>) -> Self {
        Self {
            network: Arc::new(Tcp),
            open_network: Arc::new(Tcp),
            clock: Arc::new(SystemClock),
            entropy: Arc::new(SystemEntropy),
            storage,
            spools: Vec::new(),
            vault: None,
            gauges: None,
            journal: Journal::default(),
            tables: Arc::new(Tables::standard()),
            policies: Arc::default(),
            indexes: Indexes::Memory,
            work: Work::InPlace(Duration::ZERO),
            steps: Steps::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_hold_never_ends_early() {
        for micros in [0, 300, 2_900, 3_100, 7_500] {
            for work in [Work::Threads, Work::InPlace(Duration::ZERO)] {
                let end = Instant::now() + Duration::from_micros(micros);
                work.hold_until(end).await;
                assert!(Instant::now() >= end, "{work:?}, {micros} µs");
            }
        }
    }
}
