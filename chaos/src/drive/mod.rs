//! One run of a world: the nodes, the clients and the network, a millisecond at a time, with the faults as they come due.

mod archive;
mod beyond;
mod cues;
mod disks;
mod evidence;
mod faults;
mod group_removal;
mod mark_crashes;
mod raft_only;
mod readmission;
mod repair;
mod second_act;
mod shards;
mod steady;
mod watch;

pub use cues::Cue;
use faults::Heal;
pub use mark_crashes::CRASHED_AT_A_MARK;
pub use second_act::{Act, Stage, retry};
pub use steady::{STEADY_AFTER_MS, Steady};
pub use watch::{WATCH_SAMPLE_MS, WatchSample};

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, UNIX_EPOCH};

use model::base::ids::GroupId;
use model::cluster::level::Level;
use raft::storage::memory::MemoryEngine;

use crate::backup_store::BackupStore;
use crate::clock::{DAY_MS, EPOCH_MS, SeededEntropy, WallClock};
use crate::disk::{Disk, Holds, Left};
use crate::event;
use crate::family::Family;
use crate::fault::{Fault, Kind};
use crate::history::History;
use crate::host::raft_only::{RaftNode, Writes};
use crate::host::{self, Slot};
use crate::machine_clock::MachineClock;
use crate::monitor::{Monitor, Violation};
use crate::oracles::dated::CLOCK_WRONG_MS;
use crate::process::Process;
use crate::rng::{Rng, mix};
use crate::trace::Trace;
use crate::wire::{Connections, HostSide, wire};
use crate::workload::operator::{Order, Orders};
use crate::workload::status::Contradiction;
use crate::workload::{self, ClientEnv, Shared};
use crate::world::World;

/// The intended state of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum IntendedState {
    /// It joins later.
    NotStarted,
    Up,
    /// To be restarted at this time.
    DownUntil(u64),
    /// Its disk is damaged; operators replace the node.
    Damaged,
    /// Removed from the cluster, or permanently lost.
    Removed,
}

struct NodeHost {
    id: u64,
    process: Process,
    disk: Disk,
    /// The last copy that was made of its disk.
    copy: Option<MemoryEngine>,
    slot: Slot,
    intended: IntendedState,
    incarnation: u64,
    /// Not a founder: it joins through a member.
    joins: bool,
    stopping: bool,
    /// It last stopped by itself, although its disk is undamaged.
    gave_up: bool,
    /// The feature level of the software version that it starts with.
    level: Level,
    /// Its disk was recently full.
    was_full: bool,
    /// Whether its snapshot transfer is interrupted by a crash rather than a dropped connection.
    cut_by_crash: bool,
    /// The end of its last fault.
    disturbed_ms: u64,
    /// The spans in which its machine was suspended. It cannot know how much time it missed.
    suspensions: Vec<(u64, u64)>,
    bridge: Bridge,
}

/// Where a turmoil host finds its side of the network after a restart.
type Bridge = Arc<Mutex<Option<HostSide>>>;

/// The result of a run.
pub struct Run {
    pub world: Arc<World>,
    pub trace: Trace,
    pub history: History,
    pub monitor: Monitor,
    /// The final members of each group, with the state of each live node's replica.
    pub replicas: Vec<FinalReplica>,
    /// The final state of each mirror.
    pub mirrors: Vec<FinalReplica>,
    /// By node, the highest values that its queues had.
    pub queues: BTreeMap<u64, BTreeMap<String, f64>>,
    /// By node, how many records its indexes held at the end.
    pub indexes: BTreeMap<u64, BTreeMap<String, f64>>,
    /// The spans in which a quorum of every group was healthy, and had been for a while.
    pub steady: Vec<Steady>,
    /// The spans in which a records group was down, and lanes had to work without it.
    pub bridged: Vec<Steady>,
    /// Samples taken during the `steady` and `bridged` spans. Empty unless the world has manifests.
    pub watch: Vec<WatchSample>,
    /// By node, the spans in which its machine was suspended.
    pub suspensions: BTreeMap<u64, Vec<(u64, u64)>>,
    /// By node, its backup store.
    pub backup_stores: BTreeMap<u64, BackupStore>,
    /// Whether the cluster recovered in time, so that the clients stopped normally.
    pub closed: bool,
    /// The last time at which any node knew of an unfinished split of a records group.
    pub splitting_ms: u64,
    /// The spans in which a fault began or ended, a node started or stopped, or a link was erratic.
    pub changes: Vec<(u64, u64)>,
    pub contradictions: Vec<Contradiction>,
    /// When a cluster that grew from one node first had a group with two voters.
    pub two_voters: Option<(u64, String)>,
    pub subjects: Arc<Vec<generator::Subject>>,
    pub travellers: Arc<Vec<generator::Traveller>>,
}

/// The final state of a replica.
#[derive(Debug, Clone)]
pub struct FinalReplica {
    pub node: u64,
    pub group: model::base::ids::GroupId,
    pub status: raft::group::Status,
    pub outbox: usize,
    /// What its state holds.
    pub holds: Holds,
    /// The digest of its state; none where it was damaged on purpose.
    pub digest: Option<u64>,
}

impl Run {
    /// The violations that the monitors found during the run.
    pub fn violations(&self) -> Vec<Violation> {
        self.monitor.seen().violations.clone()
    }
}

/// A step of turmoil visits every link for every host, which is slow. So only worlds with the lowest latency step the
/// network every millisecond, and the others every two.
fn network_step_ms(world: &World) -> u64 {
    world.latency_ms.0.clamp(1, 2)
}

/// Tokio drops a runtime's remaining tasks in an order that depends on task ids, which are process-wide. Align them so
/// that a run does not depend on what ran before it.
fn align_task_ids() {
    #[allow(clippy::expect_used, reason = "a runtime without threads and sockets has nothing that fails")]
    let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
    runtime.block_on(async {
        loop {
            let task = tokio::spawn(async {});
            let id = task.id().to_string().parse::<u64>().unwrap_or(0);
            drop(task.await);
            if id % 1_024 == 1_023 {
                return;
            }
        }
    });
}

/// Runs a world to its end, or to its first violation.
pub fn run(world: World, trace: Trace) -> Run {
    align_task_ids();
    let machine_clock = MachineClock::take_over();
    let world = Arc::new(world);
    let mut driver = Driver::new(world.clone(), trace);
    let mut sim = turmoil::Builder::new()
        .rng_seed(mix(world.timing_seed(), 3))
        .epoch(UNIX_EPOCH + Duration::from_millis(EPOCH_MS))
        .simulation_duration(Duration::from_secs(3_600))
        .tick_duration(Duration::from_millis(network_step_ms(&world)))
        .min_message_latency(Duration::from_millis(1))
        .max_message_latency(Duration::from_millis(world.latency_ms.0.max(1)))
        .tcp_capacity(65_536)
        .enable_random_order()
        .build();
    driver.begin(&mut sim);
    for now in 0.. {
        machine_clock.set_now_ms(now);
        driver.step(&mut sim, now);
        if !driver.monitor.seen().violations.is_empty() || driver.is_over(now) {
            break;
        }
        if now >= world.end_ms() && driver.closed_ms.is_none() {
            break;
        }
    }
    driver.note_leftovers();
    let (replicas, mirrors) = (driver.replicas(false), driver.replicas(true));
    let queues = driver.nodes.iter().map(|(id, node)| (*id, node.slot.inside().queues.clone())).collect();
    let indexes = driver.nodes.iter().map(|(id, node)| (*id, node.slot.inside().indexes.clone())).collect();
    let suspensions = driver.nodes.iter().map(|(id, node)| (*id, node.suspensions.clone())).collect();
    let (closed, splitting_ms) = (driver.closed_ms.is_some(), driver.splitting_ms);
    let contradictions = driver.shared.contradictions().clone();
    driver.play_second_act(&mut sim, &machine_clock);
    driver.end();
    let Driver { trace, history, monitor, steady, bridged, watch, shared, backup_stores, changes, two_voters, .. } =
        driver;
    drop(sim);
    let (subjects, travellers) = (shared.subjects, shared.travellers);
    Run {
        world,
        trace,
        history,
        monitor,
        replicas,
        mirrors,
        queues,
        indexes,
        steady,
        bridged,
        watch,
        suspensions,
        backup_stores,
        closed,
        splitting_ms,
        changes,
        contradictions,
        two_voters,
        subjects,
        travellers,
    }
}

struct Driver {
    world: Arc<World>,
    trace: Trace,
    history: History,
    monitor: Monitor,
    shared: Shared,
    orders: Orders,
    connections: Connections,
    nodes: BTreeMap<u64, NodeHost>,
    backup_stores: BTreeMap<u64, BackupStore>,
    /// By node, the startup changes that a second act (a scripted scenario after the main run; see `second_act.rs`) has
    /// made.
    setups: BTreeMap<u64, second_act::Setup>,
    clients: Vec<Process>,
    rng: Rng,
    faults: std::collections::VecDeque<Fault>,
    /// Faults that are injected when a procedure reaches a given step (the cue).
    cued: Vec<(Cue, Kind)>,
    /// Crashes that are injected when a node passes a given code mark (a log statement).
    mark_crashes: Vec<Kind>,
    changes: Vec<(u64, u64)>,
    evidence: evidence::Evidence,
    two_voters: Option<(u64, String)>,
    has_grown: bool,
    writes: Writes,
    readmitting: Option<readmission::Readmitting>,
    /// The group that operators are to remove, until they have.
    removing: Option<GroupId>,
    heals: BTreeMap<u64, Vec<Heal>>,
    /// By directed pair of hosts, how many faults keep them apart.
    cuts: BTreeMap<(String, String), u32>,
    /// Isolated sets of nodes, each with the end of its isolation.
    isolations: Vec<(u64, Vec<u64>)>,
    /// The end of the last fault that was not specific to one node.
    disturbed_ms: u64,
    steady: Vec<Steady>,
    bridged: Vec<Steady>,
    watch: Vec<WatchSample>,
    /// Messages that were in an outbox, to be delivered again.
    posted: Vec<model::cluster::outbox::Posted>,
    next_node: u64,
    /// How far every clock is behind until the overnight outage ([`Kind::Night`]), if there is one.
    early_ms: i64,
    /// Whether fewer than a majority of the nodes were healthy at the last check.
    without_quorum: bool,
    /// When the clients stopped.
    closed_ms: Option<u64>,
    /// The audit groups' committed indexes after the clients finished, which the backups have yet to reach.
    to_back_up: Option<BTreeMap<GroupId, u64>>,
    /// When the backups were last behind those indexes.
    backups_behind_ms: u64,
    /// When automatic repair was last under way, or could have started.
    repairing_ms: u64,
    splitting_ms: u64,
}

type Sim<'a> = turmoil::Sim<'a>;

fn name(node: u64) -> String {
    format!("node-{node}")
}

impl Driver {
    fn new(world: Arc<World>, trace: Trace) -> Self {
        let history = History::new(trace.clone());
        let monitor = match world.family {
            Family::Beyond => Monitor::without_monitors(trace.clone()),
            _ => Monitor::new(trace.clone()),
        };
        if world.sharded.is_some() {
            monitor.expect_mirrors();
        }
        let shared = Shared::new(world.clone(), history.clone(), trace.clone());
        monitor.seen().archive.clone_from(&shared.archive);
        let next_node = world.faults.iter().flat_map(|fault| fault.kind.added_nodes()).fold(world.nodes, u64::max) + 1;
        let early_ms = world.faults.iter().find_map(|fault| match fault.kind {
            Kind::Night { short_ms, .. } => Some(DAY_MS.saturating_sub(short_ms) as i64),
            _ => None,
        });
        Self {
            rng: Rng::new(world.timing_seed(), 4),
            faults: world.faults.iter().cloned().collect(),
            backup_stores: BTreeMap::new(),
            world,
            trace,
            history,
            monitor,
            shared,
            orders: Orders::default(),
            connections: Connections::new(),
            nodes: BTreeMap::new(),
            setups: BTreeMap::new(),
            clients: Vec::new(),
            cued: Vec::new(),
            mark_crashes: Vec::new(),
            changes: Vec::new(),
            evidence: Default::default(),
            two_voters: None,
            has_grown: false,
            writes: Writes::default(),
            readmitting: None,
            removing: None,
            heals: BTreeMap::new(),
            cuts: BTreeMap::new(),
            isolations: Vec::new(),
            disturbed_ms: 0,
            steady: Vec::new(),
            bridged: Vec::new(),
            watch: Vec::new(),
            posted: Vec::new(),
            next_node,
            early_ms: early_ms.unwrap_or(0),
            without_quorum: false,
            closed_ms: None,
            to_back_up: None,
            backups_behind_ms: 0,
            repairing_ms: 0,
            splitting_ms: 0,
        }
    }

    /// Creates a turmoil host for a process. On each start, the host takes its side of the network from the bridge.
    fn host(&self, sim: &mut Sim<'_>, name: &str) -> Bridge {
        let bridge: Bridge = Arc::default();
        let (host, connections, trace, slot) =
            (name.to_string(), self.connections.clone(), self.trace.clone(), bridge.clone());
        sim.host(name, move || {
            let (host, connections, trace, slot) = (host.clone(), connections.clone(), trace.clone(), slot.clone());
            async move {
                let side = slot.lock().unwrap_or_else(PoisonError::into_inner).take();
                if let Some(side) = side {
                    crate::wire::serve(host, side, connections, trace).await;
                }
                // The process has exited; data in its sockets is still sent.
                std::future::pending::<turmoil::Result>().await
            }
        });
        bridge
    }

    fn begin(&mut self, sim: &mut Sim<'_>) {
        for node in 1..=self.world.nodes {
            self.add_host(sim, node, false);
        }
        for node in self.world.nodes + 1..=self.world.nodes_at_start() {
            self.add_host(sim, node, true);
            self.nodes.get_mut(&node).into_iter().for_each(|host| host.intended = IntendedState::NotStarted);
        }
        if self.world.family != Family::Raft {
            self.start_clients(sim);
        }
        self.set_latencies(sim);
        for node in 1..=self.world.nodes {
            self.start(sim, node);
        }
    }

    fn start_clients(&mut self, sim: &mut Sim<'_>) {
        let staff = workload::staff(&self.world);
        let operators = [("operators".to_string(), Vec::new())];
        for (number, (name, people)) in staff.into_iter().chain(operators).enumerate() {
            let bridge = self.host(sim, &name);
            let (network, side) = wire();
            *bridge.lock().unwrap_or_else(PoisonError::into_inner) = Some(side);
            sim.bounce(name.as_str());
            let clock = Arc::new(WallClock::default());
            clock.jump_ms(-self.early_ms);
            let entropy = SeededEntropy::new(self.world.seed, 2_000 + number as u64);
            let mut process = Process::new(name.clone(), clock.clone());
            let seed = mix(self.world.seed, 3_000 + number as u64);
            let (shared, orders) = (self.shared.clone(), self.orders.clone());
            let env = ClientEnv { network, clock, entropy };
            if people.is_empty() {
                process.start(seed, 1, workload::operator::work(shared, orders, env));
            } else {
                process.start(seed, 1, workload::work(shared, people, env));
            }
            self.clients.push(process);
        }
    }

    fn add_host(&mut self, sim: &mut Sim<'_>, id: u64, joins: bool) {
        let bridge = self.host(sim, &name(id));
        let has_clock_steps = self.world.family == Family::Beyond
            || self.world.faults.iter().any(|fault| matches!(fault.kind, Kind::ClockStep { .. }));
        let clock = Arc::new(if has_clock_steps { WallClock::with_uptime() } else { WallClock::default() });
        clock.jump_ms(-self.early_ms);
        let mut process = Process::new(name(id), clock.clone());
        if let Some((drift, ahead)) = self.world.clocks.get(id as usize - 1) {
            process.set_drift_ppm(*drift);
            clock.jump_ms(*ahead);
        }
        let disk =
            Disk::new(id, Rng::new(self.world.timing_seed(), 100 + id), self.world.sync_us, self.monitor.clone());
        let node = NodeHost {
            id,
            process,
            disk,
            copy: None,
            slot: Slot::default(),
            intended: IntendedState::Up,
            incarnation: 0,
            joins,
            stopping: false,
            gave_up: false,
            level: if id <= self.world.nodes { self.world.first_level() } else { Level::NEWEST },
            was_full: false,
            cut_by_crash: false,
            disturbed_ms: 0,
            suspensions: Vec::new(),
            bridge,
        };
        if self.world.backed_up && self.world.only_store.map_or(id <= 2 || self.world.sharded.is_some(), |it| it == id)
        {
            self.backup_stores.insert(id, BackupStore::new(self.trace.clone()));
        }
        self.nodes.insert(id, node);
    }

    fn all_hosts(&self) -> Vec<String> {
        self.nodes.keys().map(|id| name(*id)).chain(self.clients.iter().map(|client| client.name.clone())).collect()
    }

    /// Latency is higher between regions.
    fn set_latencies(&self, sim: &mut Sim<'_>) {
        for a in self.nodes.keys() {
            for b in self.nodes.keys().filter(|b| *b > a) {
                self.set_latency(sim, *a, *b);
            }
        }
    }

    fn set_latency(&self, sim: &mut Sim<'_>, a: u64, b: u64) {
        let same = self.world.region(a) == self.world.region(b);
        let longest = if same { self.world.latency_ms.0 } else { self.world.latency_ms.1 };
        sim.set_link_max_message_latency(name(a), name(b), Duration::from_millis(longest.max(1)));
    }

    /// Starts a node's process on whatever its disk holds.
    fn start(&mut self, sim: &mut Sim<'_>, id: u64) {
        let join = self.member_to_join(id);
        let Some(node) = self.nodes.get_mut(&id) else { return };
        node.incarnation += 1;
        node.intended = IntendedState::Up;
        node.stopping = false;
        let (network, side) = wire();
        *node.bridge.lock().unwrap_or_else(PoisonError::into_inner) = Some(side);
        sim.bounce(name(id));
        let has_data_from_before = node.incarnation > 1 && raft::storage::Engine::has_data(&node.disk).unwrap_or(false);
        let join = if node.joins && !has_data_from_before { join } else { None };
        let mut config = host::config(&self.world, id, join);
        config.level = node.level;
        let has_had_data = has_data_from_before || self.monitor.seen().replaced.contains(&id);
        if (node.joins && has_data_from_before) || (self.world.drops_first_start_flags && has_had_data) {
            config.start = node::config::Start::Known;
        }
        let domain = mix(id, node.incarnation);
        let entropy = SeededEntropy::new(self.world.seed, domain);
        let mut env = host::env(network, node.process.clock.clone(), entropy, node.disk.clone(), self.world.work_ms);
        if self.world.has_spools(id) {
            env.spools = node.disk.spools();
        }
        env.vault = self.backup_stores.get(&id).map(|store| Arc::new(store.clone()) as _);
        if let Some(setup) = self.setups.get(&id) {
            setup(&mut config, &mut env);
        }
        let queues = std::mem::take(&mut node.slot.inside().queues);
        node.slot = Slot::default();
        node.slot.inside().queues = queues;
        node.slot.inside().log_limits = self.world.log_bytes.map(|bytes| bytes.limits()).unwrap_or_default();
        let lost = self.readmitting.as_ref().filter(|lost| lost.node == id);
        node.slot.inside().directory = lost.map(|lost| lost.prepare(&mut config));
        event!(self.trace, "start {id} {}", node.incarnation);
        self.trace.mark("node started");
        self.changes.push((self.trace.now_ms(), self.trace.now_ms()));
        if self.world.family == Family::Raft {
            let (slot, writes) = (node.slot.clone(), self.writes.clone());
            let main = RaftNode { config, env, slot, writes, monitor: self.monitor.clone(), trace: self.trace.clone() };
            return node.process.start(mix(self.world.seed, id), node.incarnation, main.live());
        }
        let mut options = host::options(&self.world);
        crate::topics::recovery::configure(&self.world, &self.backup_stores, &mut options);
        self.shared.archive.iter().for_each(|archive| archive.equip(&self.world, id, &mut options));
        let main = host::live(config, env, options, node.slot.clone(), self.trace.clone());
        node.process.start(mix(self.world.seed, id), node.incarnation, main);
    }

    /// A running member through which a node can join.
    fn member_to_join(&mut self, joining: u64) -> Option<String> {
        let living: Vec<u64> =
            self.living().into_iter().filter(|id| *id != joining && *id <= self.world.nodes).collect();
        let member = self.rng.pick(&living).copied().unwrap_or(1);
        Some(host::address(member))
    }

    fn living(&self) -> Vec<u64> {
        self.nodes.values().filter(|node| node.process.is_alive()).map(|node| node.id).collect()
    }

    fn step(&mut self, sim: &mut Sim<'_>, now: u64) {
        self.trace.set_now_ms(now);
        for process in self.nodes.values_mut().map(|node| &mut node.process).chain(&mut self.clients) {
            process.clock.set_now_ms(now);
        }
        self.heal_and_inject(sim, now);
        self.supervise_nodes(sim, now);
        let mut order: Vec<u64> = self.nodes.keys().copied().collect();
        self.rng.shuffle(&mut order);
        let purged = self.monitor.seen().purges.len();
        // Discard the code marks that were passed outside any node.
        self.trace.take_passed();
        for id in order {
            let Some(NodeHost { process, disk, .. }) = self.nodes.get_mut(&id) else { continue };
            if let Some(kill) = disk.kill_switch().watch(|| process.tick(now)) {
                self.killed(sim, id, kill, now);
            }
            self.crash_at_marks(sim, id, now);
        }
        if self.monitor.seen().purges.len() > purged && self.is_moving() {
            self.trace.mark("a record was purged during a move");
        }
        let step_ms = network_step_ms(&self.world);
        if now.is_multiple_of(step_ms) {
            // Clients reach nodes only through the network, so they need no finer steps.
            self.clients.iter().for_each(|client| client.advance(step_ms));
            if let Err(error) = sim.step() {
                self.monitor.violated("Simulation", error.to_string());
            }
        }
        self.cut_transfers(sim, now);
        self.poll_copies(now);
        if self.world.family.has_all_oracles() {
            self.poll_procedures(now);
        } else if self.world.family == Family::Beyond && now.is_multiple_of(20) {
            self.poll_evidence(now);
            self.poll_growth(now);
        }
    }

    fn poll_procedures(&mut self, now: u64) {
        if now.is_multiple_of(5) {
            self.poll_cues(now);
            self.poll_removal();
        }
        if now.is_multiple_of(100) {
            self.poll_repair(now);
            self.poll_readmission(now);
            self.poll_archive(now);
        }
        if now.is_multiple_of(20) {
            self.poll_steadiness(now);
            self.sample_watch(now);
        }
    }

    /// Checks the staleness that replicas report. A machine that was suspended is exempt for a while.
    fn poll_copies(&mut self, now: u64) {
        for node in self.nodes.values() {
            let copies = std::mem::take(&mut node.slot.inside().copies);
            if node.suspensions.last().is_some_and(|(_, to)| now < to + CLOCK_WRONG_MS) {
                continue;
            }
            copies.iter().for_each(|copy| self.monitor.check_staleness(node.id, copy));
        }
    }

    /// Handles processes that have exited, are due to restart, or were replaced.
    fn supervise_nodes(&mut self, sim: &mut Sim<'_>, now: u64) {
        for (order, done) in self.orders.take_done() {
            for node in order.removes().into_iter().filter(|_| done) {
                self.end_process(sim, node, Left::All, false);
                if let Some(node) = self.nodes.get_mut(&node) {
                    node.intended = IntendedState::Removed;
                }
                self.trace.mark("membership change");
            }
            if matches!(order, Order::Add { .. }) && done {
                self.trace.mark("membership change");
            }
            self.changes.push((now, now));
            if order.changes() {
                // The voters and leaders may have changed.
                self.disturb(&[], now);
            }
        }
        for id in self.nodes.keys().copied().collect::<Vec<_>>() {
            let Some(node) = self.nodes.get_mut(&id) else { continue };
            if let Some(ended) = node.slot.take_ended() {
                event!(self.trace, "ended {id} {} {}", ended.exit_code, ended.reason);
                self.ended(sim, id, ended, now);
            }
            let is_due_to_restart = self
                .nodes
                .get(&id)
                .is_some_and(|node| matches!(node.intended, IntendedState::DownUntil(at) if at <= now));
            if is_due_to_restart {
                self.start(sim, id);
            }
        }
    }

    /// Handles a process that exited by itself: it is restarted unless its disk is damaged.
    fn ended(&mut self, sim: &mut Sim<'_>, id: u64, ended: host::Ended, now: u64) {
        self.end_process(sim, id, Left::All, false);
        if self.world.family == Family::Beyond {
            return self.restart_regardless(id, &ended, now);
        }
        if self.restart_unadmitted(id, &ended, now) {
            return;
        }
        let rotted = self.monitor.seen().rotted(id);
        let is_replaced = self.monitor.seen().replaced.contains(&id);
        let Some(node) = self.nodes.get_mut(&id) else { return };
        let full = node.was_full && ended.reason.contains("no space left");
        if matches!(node.intended, IntendedState::Removed) {
            return;
        }
        if ended.exit_code == 0 || full || (node.joins && ended.exit_code == 1) {
            node.intended = IntendedState::DownUntil(now + 500);
        } else if rotted && ended.reason.contains(raft::storage::REMEDY_RESTART) {
            self.trace.mark("damage found");
            node.intended = IntendedState::DownUntil(now + 500);
        } else if (rotted || is_replaced) && ended.exit_code == 3 {
            self.trace.mark(if rotted { "damage found" } else { "a lost disk was refused" });
            node.intended = IntendedState::Damaged;
            self.replace(sim, id, now);
        } else {
            let what = format!("node {id} ended: {} (exit code {})", ended.reason, ended.exit_code);
            self.monitor.violated("Running", what);
        }
    }

    /// Has the operators replace a damaged node with a new one.
    fn replace(&mut self, sim: &mut Sim<'_>, id: u64, now: u64) {
        let fresh = self.next_node;
        self.next_node += 1;
        self.start_new(sim, fresh, now);
        if self.world.sharded.is_some() {
            return self.orders.give(Order::Rebalance { add: vec![fresh], drain: vec![id] });
        }
        self.orders.give(Order::Remove { node: id });
        self.orders.give(Order::Add { node: fresh, learner: false });
    }

    /// Starts a new node for the operators to add.
    fn start_new(&mut self, sim: &mut Sim<'_>, id: u64, now: u64) {
        self.add_host(sim, id, true);
        self.set_latencies(sim);
        for ((from, to), _) in self.cuts.clone() {
            sim.partition_oneway(from.as_str(), to.as_str());
        }
        self.isolate(sim, id, now);
        self.start(sim, id);
    }

    /// Kills a process immediately. With `silent`, its machine does not notify the peers.
    fn end_process(&mut self, sim: &mut Sim<'_>, id: u64, left: Left, silent: bool) {
        let Some(node) = self.nodes.get_mut(&id) else { return };
        node.slot.gone();
        node.process.end();
        node.disk.crash(left, &mut self.rng);
        node.gave_up = false;
        self.changes.push((self.trace.now_ms(), self.trace.now_ms()));
        if silent {
            let others: Vec<String> = self.all_hosts().into_iter().filter(|host| *host != name(id)).collect();
            let pairs: Vec<_> = others.into_iter().map(|other| (name(id), other)).collect();
            self.cut(sim, &pairs);
            sim.crash(name(id));
            self.reconnect(sim, &pairs);
        }
    }

    /// The current state of the replicas, or of the mirrors.
    fn replicas(&self, of_mirrors: bool) -> Vec<FinalReplica> {
        let mut replicas = Vec::new();
        for node in self.nodes.values() {
            let Some(groups) = node.slot.inside().groups.clone() else { continue };
            for group in groups.iter().filter(|group| group.is_mirror() == of_mirrors) {
                let outbox = group.read(|state| state.outbox_length(1_000)).unwrap_or(0);
                let digest = self.monitor.seen().replica(node.id, group.id()).and_then(|(_, digest)| digest);
                let holds = if of_mirrors { node.disk.mirror_holds(group.id()) } else { node.disk.holds(group.id()) };
                let status = group.status();
                replicas.push(FinalReplica { node: node.id, group: group.id(), status, outbox, holds, digest });
            }
        }
        replicas
    }

    fn end(&mut self) {
        self.nodes.values_mut().for_each(|node| {
            node.slot.gone();
            node.process.end();
        });
        self.clients.iter_mut().for_each(Process::end);
    }
}
