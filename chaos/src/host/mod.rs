//! A node as a simulated process: started through `Node::start_with`, watched, ended.

pub mod raft_only;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use model::access::people::Ceremony;
use model::base::ids::{GroupId, NodeId};
use model::keys::root_key::RootKeys;
use model::keys::seal::Keyring;
use node::backup::Schedule;
use node::config::{Capacity, Config, Start};
use node::env::{Env, Indexes, Library, Network, Work};
use node::{Node, NodeError, Options, reset};
use raft::groups::{Groups, LogLimits};
use search::Tables;
use tokio::sync::Notify;

use crate::clock::{SeededEntropy, WallClock};
use crate::data_directory::DataDirectory;
use crate::disk::Disk;
use crate::oracles::bounds::is_queue;
use crate::people;
use crate::topics::archive::is_alert;
use crate::trace::Trace;
use crate::world::World;

/// The port on which nodes listen.
pub const PORT: u16 = 7000;
/// The interval between samples of a node's state.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(50);
/// Queues cost more to sample than replica staleness, so they are sampled once in this many intervals.
const QUEUE_SAMPLE_EVERY: u64 = 5;

/// The metric of how many records an index holds.
const INDEX_RECORDS: &str = "portcullis_index_records";

/// The keys of every simulated cluster: a root key, and a second one to rotate to.
pub fn keyring() -> Keyring {
    let first = RootKeys::first([7; 32]);
    Keyring::of(first.followed_by([8; 32]).unwrap_or(first))
}

/// The name of a region.
pub fn region(number: u64) -> String {
    format!("region-{number}")
}

/// A node's address.
pub fn address(node: u64) -> String {
    format!("node-{node}:{PORT}")
}

/// What a replica reports about its copy of a group.
pub struct HeldCopy {
    pub group: GroupId,
    /// The upper bound on its staleness.
    pub age: Duration,
    pub applied: u64,
}

/// How a node ended by itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ended {
    /// The exit code of the process; 0 after a requested stop.
    pub exit_code: u8,
    pub reason: String,
}

/// The externally observed state of a node.
#[derive(Clone, Default)]
pub struct Slot(Arc<Mutex<ObservedState>>);

#[derive(Default)]
pub struct ObservedState {
    /// Its replicas, while it runs.
    pub groups: Option<Groups>,
    pub ended: Option<Ended>,
    /// Its replicas' latest reports, until they are taken.
    pub copies: Vec<HeldCopy>,
    /// By name, the highest value that a queue's metric had.
    pub queues: BTreeMap<String, f64>,
    /// By the labels of their metric, how many records its indexes last held.
    pub indexes: BTreeMap<String, f64>,
    /// By name, the last values of the gauges that report damage in the audit archive.
    pub archive_alerts: BTreeMap<String, f64>,
    /// Set if the node has lost its disk, and so runs the part of the program that resets it.
    pub directory: Option<DataDirectory>,
    /// The limits that its logs get once it has started.
    pub log_limits: LogLimits,
    stop: Option<Arc<Notify>>,
}

impl Slot {
    /// Locks the observed state.
    pub fn inside(&self) -> MutexGuard<'_, ObservedState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes the replicas of a node that has started, and limits their logs.
    fn started(&self, groups: &Groups) {
        let mut inside = self.inside();
        groups.limit_logs(inside.log_limits);
        inside.groups = Some(groups.clone());
    }

    /// Asks the node to shut down gracefully.
    pub fn stop(&self) {
        if let Some(stop) = &self.inside().stop {
            stop.notify_one();
        }
    }

    /// Clears the state of a process that has exited.
    pub fn gone(&self) {
        let mut inside = self.inside();
        (inside.groups, inside.stop) = (None, None);
    }

    /// Takes the reason for which the node exited by itself, if it did.
    pub fn take_ended(&self) -> Option<Ended> {
        self.inside().ended.take()
    }
}

/// The configuration of a node in a world.
pub fn config(world: &World, node: u64, join: Option<String>) -> Config {
    let members = (1..=world.nodes).map(|node| (NodeId(node), address(node))).collect();
    let start = match join {
        None => Start::First { cluster: people::CLUSTER, members, records_groups: world.records_groups },
        Some(member) => Start::Join(member),
    };
    Config {
        region: region(world.region(node)),
        zone: format!("zone-{}", node % 2),
        port: world.station(node).unwrap_or("none").to_string(),
        backups: Schedule { states_every: Duration::from_secs(12), logs_every: Duration::from_millis(700), keep: 2 },
        timings: world.timings(),
        // The clients stay below every rate limit: rate limiting is not under test here.
        capacity: Capacity { budget_factor: 1, ..Capacity::of(64, world.gated.then_some(1_000)) },
        gated: world.gated,
        ceremony: world.gated.then(|| Ceremony::signed(people::SECRET)),
        index_linger: Duration::from_millis(world.index_linger_ms),
        ..Config::in_process(NodeId(node), address(node), start, keyring())
    }
}

/// The options of all nodes. Unless the world sets a short grace period, no run lasts long enough for an automatic
/// repair or rebalance.
pub fn options(world: &World) -> Options {
    let mut options = Options::default();
    options.runs_self_test &= world.keeps_self_test || !crate::bugs::is_any_planted();
    // The misuse scan's writes would change the schedule of every saved world.
    options.misuse_scan_every = None;
    match world.repair_after_ms() {
        Some(grace_ms) => options.repair_after = Duration::from_millis(grace_ms),
        None => options.balance_after = Some(options.repair_after),
    }
    if crate::topics::pointers::is_in(world) {
        options.groups_without_pointers = 0;
    }
    // In the other worlds a port relays its checks only if its quickest call is slow enough.
    if !world.seed.is_multiple_of(2) {
        options.relays_from = Duration::ZERO;
    }
    if crate::topics::names::is_in(world) {
        options.record_index_delay = crate::topics::names::INDEX_DELAY;
    }
    options
}

/// The environment in which a node runs.
pub fn env(
    network: Arc<dyn Network>,
    clock: Arc<WallClock>,
    entropy: Arc<SeededEntropy>,
    disk: Disk,
    work_ms: u64,
) -> Env {
    let work = Work::InPlace(Duration::from_millis(work_ms));
    Env {
        open_network: network.clone(),
        network,
        clock,
        entropy,
        steps: disk.kill_switch().steps(),
        storage: Arc::new(disk),
        spools: Vec::new(),
        vault: None,
        gauges: None,
        journal: Default::default(),
        tables: tables(),
        policies: policies(),
        indexes: Indexes::Memory,
        work,
    }
}

/// The matching tables of all nodes and of the oracles. They are immutable, so sharing them leaks nothing between
/// nodes.
pub fn tables() -> Arc<Tables> {
    static TABLES: OnceLock<Arc<Tables>> = OnceLock::new();
    TABLES.get_or_init(|| Arc::new(Tables::standard())).clone()
}

/// A cache of parsed access policies that all nodes share, since parsing is slow and gives the same result everywhere.
fn policies() -> Arc<Library> {
    static POLICIES: OnceLock<Arc<Library>> = OnceLock::new();
    POLICIES.get_or_init(Arc::default).clone()
}

/// Runs a node from start to exit.
pub async fn live(config: Config, env: Env, options: Options, slot: Slot, trace: Trace) {
    let id = config.node;
    let stop = Arc::new(Notify::new());
    slot.inside().stop = Some(stop.clone());
    let directory = slot.inside().directory.clone();
    let storage = directory.as_ref().map(|_| env.storage.clone());
    let mark = |error: &NodeError| storage.iter().for_each(|storage| reset::mark_if_damaged(&**storage, error));
    let start = async {
        if let Some(directory) = &directory {
            directory.reset_if_taken_out(&config, &env).await?;
        }
        Node::start_with(config, env, options).await.inspect_err(mark)
    };
    let started = tokio::select! {
        biased;
        () = stop.notified() => {
            slot.inside().ended = Some(Ended { exit_code: 0, reason: "stopped while it started".into() });
            return;
        }
        started = start => started,
    };
    let node = match started {
        Ok(node) => node,
        Err(error) => return end(&slot, &error),
    };
    crate::event!(trace, "started {id}");
    slot.started(node.groups());
    if let Some(storage) = storage.clone() {
        let groups = node.groups().clone();
        drop(tokio::spawn(async move { reset::keep_peers(&groups, &*storage).await }));
    }
    let mut samples = 0u64;
    loop {
        tokio::select! {
            biased;
            () = stop.notified() => {
                slot.inside().groups = None;
                let stopped = node.stop().await;
                match stopped {
                    Ok(()) => slot.inside().ended = Some(Ended { exit_code: 0, reason: "stopped".into() }),
                    Err(error) => end(&slot, &error),
                }
                return;
            }
            error = node.failed() => {
                mark(&error);
                slot.inside().groups = None;
                return end(&slot, &error);
            }
            () = tokio::time::sleep(SAMPLE_INTERVAL) => {
                samples += 1;
                note_copies(node.groups(), &slot);
                if samples.is_multiple_of(QUEUE_SAMPLE_EVERY) {
                    note_queues(&node, &slot);
                }
            }
        }
    }
}

fn end(slot: &Slot, error: &NodeError) {
    let mut reason = error.to_string();
    let mut source = std::error::Error::source(error);
    while let Some(inner) = source {
        reason = format!("{reason}: {inner}");
        source = inner.source();
    }
    slot.inside().ended = Some(Ended { exit_code: error.exit_code(), reason });
}

/// Samples each replica's staleness. This runs in the node's process, because the node's clock runs only there.
fn note_copies(groups: &Groups, slot: &Slot) {
    let copy = |group: &raft::group::Group| {
        Some(HeldCopy {
            group: group.id(),
            age: group.staleness()?,
            applied: group.machine().progress().borrow().applied,
        })
    };
    slot.inside().copies = groups.iter().filter_map(copy).collect();
}

/// Keeps the highest value of each queue's metric, and what the indexes hold.
fn note_queues(node: &Node, slot: &Slot) {
    let gauges = node.gauges(|name| is_queue(name) || is_alert(name) || name == INDEX_RECORDS);
    let mut inside = slot.inside();
    for (name, labels, value) in gauges {
        if name == INDEX_RECORDS && !labels.is_empty() {
            // The oracle looks these up by label text that ends with `}`, as in the Prometheus format.
            inside.indexes.insert(format!("{labels}}}"), value);
        }
        if is_alert(&name) {
            inside.archive_alerts.insert(name.clone(), value);
        }
        if is_queue(&name) {
            let series = if labels.is_empty() { name } else { format!("{name}{{{labels}}}") };
            let highest = inside.queues.entry(series).or_default();
            *highest = highest.max(value);
        }
    }
}
