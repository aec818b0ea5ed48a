//! One gateway process: finds the interfaces that it has keys for, and serves partners and probes.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use client::Client;
use model::base::ids::to_hex;
use model::base::time::{Clock, Entropy};
use proto::transport::Listener;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::fault::blocking;
use crate::state::{State, lock};
use crate::{inbound, lease, monitor, secrets, server};

/// How long work in progress may take after a request to stop.
pub(crate) const DRAIN: Duration = Duration::from_secs(10);
const SCAN_EVERY: Duration = Duration::from_secs(1);
const INBOUND_BYTES_MAX: usize = 4 * inbound::MESSAGE_BYTES_MAX;
const _: () = assert!(arrivals::BYTES_MAX <= INBOUND_BYTES_MAX, "the largest notice would wait for ever");

/// What a gateway is started with.
pub struct Settings {
    /// The cluster client, which authenticates with a portal certificate. Each interface adds its API key.
    pub client: Client,
    /// The directory with `NAME.key` for each interface, and its other secrets.
    pub secrets: PathBuf,
    /// The directory that holds all drop folders. Without it, interfaces that use a drop folder fail.
    pub folder_root: Option<PathBuf>,
    /// The CAs of HTTPS partners that have no `NAME.ca.pem`.
    pub authorities: PathBuf,
    pub lease_seconds: u32,
    pub clock: Arc<dyn Clock>,
    pub entropy: Arc<dyn Entropy>,
}

/// A gateway.
pub struct Gateway {
    pub(crate) settings: Settings,
    pub(crate) interfaces: Mutex<BTreeMap<String, Arc<State>>>,
    /// One permit for each byte of the inbound messages that are being processed.
    pub(crate) memory: Semaphore,
    holder: String,
    last_stamp: Mutex<u64>,
}

impl Gateway {
    pub fn new(settings: Settings) -> Self {
        Self {
            holder: format!("gateway-{}", to_hex(&settings.entropy.sixteen()[..8])),
            settings,
            interfaces: Mutex::default(),
            memory: Semaphore::new(INBOUND_BYTES_MAX),
            last_stamp: Mutex::default(),
        }
    }

    /// The name under which it holds leases.
    pub fn holder(&self) -> &str {
        &self.holder
    }

    pub(crate) fn now(&self) -> u64 {
        self.settings.clock.now().0
    }

    /// A unique timestamp: the time in milliseconds, raised if needed to exceed the previous result.
    pub(crate) fn stamp(&self) -> u64 {
        let mut last = lock(&self.last_stamp);
        *last = self.now().max(*last + 1);
        *last
    }

    /// Runs until `signal` completes, then finishes the messages in progress and releases its leases.
    pub async fn run(
        self,
        partners: Option<Box<dyn Listener>>,
        probes: Option<Box<dyn Listener>>,
        signal: impl Future<Output = ()>,
    ) {
        let (gateway, stop, tasks) = (Arc::new(self), CancellationToken::new(), TaskTracker::new());
        gateway.scan(&tasks, &stop).await;
        let watch = async {
            let mut signal = std::pin::pin!(signal);
            while tokio::time::timeout(SCAN_EVERY, &mut signal).await.is_err() {
                gateway.scan(&tasks, &stop).await;
            }
            stop.cancel();
            tasks.close();
            tasks.wait().await;
        };
        tokio::join!(
            watch,
            server::serve(&gateway, partners, inbound::https::handle, &stop),
            server::serve(&gateway, probes, monitor::handle, &stop),
        );
    }

    /// Starts the interfaces whose keys are new, and stops those whose keys are gone.
    async fn scan(self: &Arc<Self>, tasks: &TaskTracker, stop: &CancellationToken) {
        let dir = self.settings.secrets.clone();
        let names = match blocking(move || secrets::names(&dir)).await {
            Ok(Ok(names)) => names,
            Ok(Err(error)) => return tracing::warn!(%error, "cannot list the secrets"),
            Err(error) => return tracing::warn!(%error, "cannot list the secrets"),
        };
        let mut interfaces = lock(&self.interfaces);
        interfaces.values().filter(|state| !names.contains(&state.name)).for_each(|state| state.stop.cancel());
        for name in names {
            interfaces.entry(name).or_insert_with_key(|name| {
                let state = Arc::new(State::new(name, stop.child_token()));
                tasks.spawn(lease::keep(self.clone(), state.clone()));
                state
            });
        }
    }
}
