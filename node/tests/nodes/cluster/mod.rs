//! Three complete nodes in this process, over real sockets and an in-memory engine that loses unsynced data. Each node
//! has its own runtime, so that it can be stopped separately, and a disk whose syncs can be blocked.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI64, AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use futures_util::Stream;
use model::access::function::Function;
use model::access::grants::Grants;
use model::access::people::Ceremony;
use model::access::principal::{ClassId, Principal};
use model::base::ids::{ClusterId, GroupId, NodeId, RequestId};
use model::base::time::{Clock, Entropy, UnixMillis};
use model::cluster::ailment::Room;
use model::command::envelope::Caller;
use model::keys::seal::Keyring;
use model::records::record::Dataset;
use portcullis_node::Node;
use portcullis_node::backup::Schedule;
use portcullis_node::config::{Config, Start};
use portcullis_node::cut::{Cut, Cuts};
use portcullis_node::env::{Env, Gauges, SystemClock, SystemEntropy, Work};
use proto::transport::BoxFuture;
use proto::v1;
use raft::storage::memory::MemoryEngine;
use raft::storage::{Batch, Before, Engine, Reader, Result, StateStore, Store};
use tokio::runtime::Runtime;
use tokio::sync::{mpsc, watch};
use tonic::Request;
use tonic::transport::Channel;

/// Gives all nodes one copy of the matching tables and the parsed policies, which take long to build and never change.
static SHARED_ENV: LazyLock<Env> = LazyLock::new(|| Env::in_memory(Arc::new(MemoryEngine::default())));

mod alone;
pub mod certified;
mod json;
mod lag;
mod partition;
pub mod people;
mod restored;
mod user;
mod wait;

pub use json::POOL;
pub use partition::LinkFault;
pub use user::User;
pub use wait::{eventually, poll_until, retry};

const NODES: u64 = 3;
/// The timeout for anything that a test waits for.
pub const DEADLINE: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The header of a PNG of one pixel, in Base64.
pub const PNG: &str = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJ";

/// Members of an agency are in its class, and a caller with the purpose `primary` is at a lane.
fn cut_by_agency(caller: &Caller) -> Cut {
    let grants = Grants::of(&Principal {
        datasets: [Dataset::Tecs].into(),
        classes: [ClassId::members(&caller.agency)].into(),
        level_one: true,
        ..Principal::of_nothing(caller.user.clone(), caller.agency.clone())
    });
    let function = if caller.purpose.as_str() == "primary" { Function::PrimaryQuery } else { Function::SubjectQuery };
    Cut::Gated { grants: Arc::new(grants), function, second: None }
}

/// A node's disk. It loses unsynced data, and its syncs block while its gate is shut.
#[derive(Clone)]
pub struct Disk {
    pub memory: MemoryEngine,
    open: watch::Sender<bool>,
    waiting: Arc<AtomicUsize>,
    /// The resource usage that its machine reports.
    pub room: watch::Sender<Room>,
    /// The small files that cannot be written.
    pub refused_files: watch::Sender<Vec<String>>,
}

impl Gauges for Disk {
    fn room(&self) -> Room {
        *self.room.borrow()
    }
}

impl Disk {
    fn new() -> Self {
        Self {
            memory: MemoryEngine::default(),
            open: watch::Sender::new(true),
            waiting: Arc::default(),
            room: Default::default(),
            refused_files: Default::default(),
        }
    }

    /// Blocks every unfinished sync.
    pub fn shut(&self) {
        self.open.send_replace(false);
    }

    /// Unblocks the syncs.
    pub fn open(&self) {
        self.open.send_replace(true);
    }

    /// Whether a sync is blocked.
    pub fn is_sync_blocked(&self) -> bool {
        self.waiting.load(Ordering::SeqCst) > 0
    }
}

impl Engine for Disk {
    fn log(&self) -> Result<Arc<dyn Store>> {
        let (store, open, waiting) = (self.memory.log()?, self.open.subscribe(), self.waiting.clone());
        Ok(Arc::new(Gated { store, open, waiting }))
    }
    fn state(&self, group: GroupId) -> Result<Arc<dyn StateStore>> {
        self.memory.state(group)
    }
    fn mirror(&self, group: GroupId, side: u8) -> Result<Arc<dyn Store>> {
        self.memory.mirror(group, side)
    }
    fn read_file(&self, name: &str) -> Result<Option<Vec<u8>>> {
        self.memory.read_file(name)
    }
    fn write_file(&self, name: &str, bytes: &[u8]) -> Result<()> {
        if self.refused_files.borrow().iter().any(|refused| refused == name) {
            let (place, reason) = (name.to_string(), "refused".to_string());
            return Err(raft::storage::StorageError::Broken { what: "writing", place, reason, remedy: "none" });
        }
        self.memory.write_file(name, bytes)
    }
    fn set_aside(&self, group: GroupId, part: raft::storage::Part) -> Result<()> {
        self.memory.set_aside(group, part)
    }
    fn has_data(&self) -> Result<bool> {
        self.memory.has_data()
    }
    fn place(&self) -> String {
        self.memory.place()
    }
}

/// The log of a disk.
struct Gated {
    store: Arc<dyn Store>,
    open: watch::Receiver<bool>,
    waiting: Arc<AtomicUsize>,
}

impl Before for Gated {
    type Behind = dyn Store;
    fn behind(&self) -> &dyn Store {
        &*self.store
    }
}

/// Counts a blocked sync until its wait ends or is cancelled.
struct Waits<'a>(&'a AtomicUsize);

impl Drop for Waits<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }
}

impl Store for Gated {
    fn write(&self, batch: Batch) -> Result<()> {
        self.store.write(batch)
    }
    fn sync(&self) -> BoxFuture<'_, Result<()>> {
        // The data that a sync covers is fixed when it begins.
        let (sync, mut open) = (self.store.sync(), self.open.clone());
        Box::pin(async move {
            {
                self.waiting.fetch_add(1, Ordering::SeqCst);
                let _waits = Waits(&self.waiting);
                open.wait_for(|open| *open).await.expect("the disk outlives its syncs");
            }
            sync.await
        })
    }
    fn view(&self, read: &mut dyn FnMut(&dyn Reader) -> Result<()>) -> Result<()> {
        self.store.view(read)
    }
}

/// A node's clock, with an adjustable error.
pub struct WrongClock {
    ahead_ms: AtomicI64,
    /// The time that [`Cluster::pass`] has added.
    passed_ms: AtomicI64,
    booted: Instant,
}

impl Default for WrongClock {
    fn default() -> Self {
        Self { ahead_ms: AtomicI64::new(0), passed_ms: AtomicI64::new(0), booted: Instant::now() }
    }
}

impl WrongClock {
    /// Sets the clock `ms` ahead of the correct time, or behind if negative.
    pub fn put_ahead(&self, ms: i64) {
        self.ahead_ms.store(ms, Ordering::SeqCst);
    }

    /// What the clock would show if it were not put ahead.
    fn correct_time(&self) -> UnixMillis {
        UnixMillis(SystemClock.now().0.saturating_add_signed(self.passed_ms.load(Ordering::SeqCst)))
    }

    /// A new request id with this clock's time.
    pub fn new_id(&self) -> String {
        RequestId::new(self.now(), SystemEntropy.sixteen()).to_string()
    }
}

impl Clock for WrongClock {
    fn now(&self) -> UnixMillis {
        let moved_ms = self.ahead_ms.load(Ordering::SeqCst) + self.passed_ms.load(Ordering::SeqCst);
        UnixMillis(SystemClock.now().0.saturating_add_signed(moved_ms))
    }

    fn uptime_ms(&self) -> Option<i64> {
        Some(self.booted.elapsed().as_millis() as i64 + self.passed_ms.load(Ordering::SeqCst))
    }
}

pub const CLUSTER: ClusterId = ClusterId([9; 16]);

/// The keys of the cluster.
pub fn keyring() -> Keyring {
    Keyring::single(1, [5; 32])
}

/// The configuration that every node in these tests starts from.
pub fn node_config(node: NodeId, address: &str, start: Start) -> Config {
    Config::in_process(node, address.into(), start, keyring())
}

/// The nodes, by number from 1.
pub struct Cluster {
    disks: Vec<Disk>,
    /// The port nodes that joined.
    ports: Vec<NodeId>,
    /// The port code of those nodes, from their next start on.
    pub port_code: &'static str,
    /// The node that serves all clients, whichever node they name.
    front: Option<usize>,
    /// The disks on which a disconnected node spools its audit events. Each port node gets two, in the order of joining,
    /// or else node 1 does, from its next start on.
    pub spools: Vec<MemoryEngine>,
    /// The audit archive of all nodes, from their next start on.
    pub archive: Option<Arc<dyn portcullis_node::backup::Vault>>,
    /// The backup location of each node that has one, from its next start on.
    pub backup_stores: BTreeMap<usize, Arc<dyn portcullis_node::backup::Vault>>,
    /// The other options of all nodes, from their next start on.
    pub options: portcullis_node::Options,
    /// Where the port keeps its search indexes, and whether it may index, from its next start on.
    pub port_indexes: Option<(std::path::PathBuf, watch::Receiver<bool>)>,
    clocks: Vec<Arc<WrongClock>>,
    members: BTreeMap<NodeId, String>,
    side: partition::Side,
    nodes: Vec<Option<(Node, Runtime)>>,
    /// The visibility rules that decide which records each caller sees.
    cuts: Cuts,
    /// Whether callers need an account and a session.
    gated: bool,
    /// What a signed bootstrap request must prove.
    ceremony: Option<Ceremony>,
    /// The highest feature level that nodes offer, from their next start on.
    pub level: model::cluster::level::Level,
    /// The number of records groups at bootstrap.
    records_groups: u16,
    /// The regions of the first nodes.
    regions: &'static [&'static str],
    /// The runtime for clients.
    runtime: Runtime,
}

/// Returns a unique address. Its port is below the ephemeral range, so the system does not give it away while a node is
/// down.
pub fn free_address() -> String {
    const PORTS: usize = 2_500;
    static NEXT: AtomicUsize = AtomicUsize::new(0);
    // Concurrent test programs start at different ports.
    let first = std::process::id() as usize * 953;
    let tried = std::iter::repeat_with(|| NEXT.fetch_add(1, Ordering::Relaxed)).take_while(|&tried| tried < PORTS);
    let ports = tried.map(|tried| 10_000 + (first + tried) % PORTS);
    let mut addresses = ports.map(|port| format!("127.0.0.1:{port}"));
    addresses.find(|address| std::net::TcpListener::bind(address).is_ok()).expect("a free port")
}

/// Stops a node by shutting down its runtime. Dropping only its handle would leave its tasks running.
fn end(node: &mut Option<(Node, Runtime)>) {
    let (handle, runtime) = node.take().unwrap();
    drop(handle);
    runtime.shutdown_background();
}

/// A request with a caller and a deadline.
pub fn officer_request<T>(message: T) -> Request<T> {
    request_as(("officer", "CBP", "test"), message)
}

/// A user, their agency and their purpose.
pub type Who = (&'static str, &'static str, &'static str);

/// A request of a user of an agency, for a purpose.
pub fn request_as<T>((user, agency, purpose): (&str, &str, &str), message: T) -> Request<T> {
    let mut request = Request::new(message);
    for (key, value) in [
        (proto::metadata::USER, user),
        (proto::metadata::AGENCY, agency),
        (proto::metadata::PORT, "2404"),
        (proto::metadata::PURPOSE, purpose),
        (proto::metadata::REASONS, "1"),
    ] {
        request.metadata_mut().insert(key, value.parse().unwrap());
    }
    request.set_timeout(Duration::from_secs(10));
    request
}

/// A sender, and the stream of what is sent on it.
pub fn steps<T: Send + 'static>() -> (mpsc::Sender<T>, impl Stream<Item = T> + Send + Unpin + 'static) {
    let (send, sent) = mpsc::channel(1);
    let next = |mut sent: mpsc::Receiver<T>| async move { sent.recv().await.map(|step| (step, sent)) };
    (send, Box::pin(futures_util::stream::unfold(sent, next)))
}

/// A new lookout under a new request id.
pub fn create(name: &str) -> v1::CreateLookoutRequest {
    let lookout = v1::Lookout {
        subject: "person".into(),
        names: vec![v1::Name { kind: "primary".into(), full: name.into(), ..Default::default() }],
        action: "refer".into(),
        reason: "power loss test".into(),
        ..Default::default()
    };
    let request_id = new_id().to_string();
    v1::CreateLookoutRequest { request_id, lookout: Some(lookout), ..Default::default() }
}

/// An expiry time that is valid whenever a test runs.
pub fn a_year_from_now() -> String {
    SystemClock.now().after(365 * 24 * 60 * 60 * 1_000).rfc3339_seconds()
}

/// A new request id.
pub fn new_id() -> RequestId {
    RequestId::new(SystemClock.now(), SystemEntropy.sixteen())
}

/// A new request id, as text.
pub fn request_id() -> String {
    new_id().to_string()
}

/// Polls until a condition holds.
pub async fn until(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let begun = Instant::now();
    while !holds().await {
        assert!(begun.elapsed() < DEADLINE, "not within {DEADLINE:?}: {what}");
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

impl Cluster {
    /// Starts a new cluster.
    pub fn start() -> Self {
        Self::with(Cuts::default(), false)
    }

    /// Starts a new cluster whose callers have the visibility of members of their agency.
    pub fn cut_by_agency() -> Self {
        Self::with(Cuts::by(cut_by_agency), false)
    }

    /// Starts a new cluster with authentication. There are no certificates, so the session identifies the caller.
    pub fn gated() -> Self {
        Self::with(Cuts::default(), true)
    }

    fn with(cuts: Cuts, gated: bool) -> Self {
        if std::env::var_os("PORTCULLIS_TEST_SHARDED").is_none() {
            return Self::of_three(cuts, gated);
        }
        // Authentication is enabled afterwards, so that no test needs an operator among its staff.
        let mut cluster = Self::of_three(cuts, false).behind_a_port();
        if gated {
            cluster.gated = true;
            cluster.power_cut();
            cluster.power_on();
        }
        cluster.wait_for_all_groups();
        cluster
    }

    /// Waits until the serving node has heard from every group. A port node reports ready before that, and defers
    /// decisions until then.
    pub fn wait_for_all_groups(&self) {
        let port = self.node(self.serving(1));
        let has_all_groups = async || port.groups().in_use().all(|group| group.staleness().is_some());
        self.runtime.block_on(until("the port hears every group", has_all_groups));
    }

    /// Adds a port node, which holds only mirrors, and sends all clients there.
    pub fn behind_a_port(self) -> Self {
        let mut cluster = self.grown(0, 1);
        cluster.front = Some(cluster.members.len());
        cluster
    }

    /// The number of queries that the port sends for a call. A slow query is sent twice, so this takes the minimum of
    /// several runs.
    pub fn queries_for(&self, call: impl Fn()) -> u64 {
        let sent = || -> u64 {
            let metrics = self.node(self.serving(1)).metrics().unwrap();
            let lines = metrics.lines().filter(|it| it.starts_with("portcullis_peer_calls_total{call=\"query\""));
            lines.map(|line| line.rsplit(' ').next().unwrap().parse::<u64>().unwrap()).sum()
        };
        let count_one_run = |_| {
            let before = sent();
            call();
            sent() - before
        };
        (0..8).map(count_one_run).min().unwrap()
    }

    /// The node that clients connect to: `front` if it is set, otherwise `node`.
    pub fn serving(&self, node: usize) -> usize {
        self.front.unwrap_or(node)
    }

    /// Starts a new cluster that has not been upgraded beyond a feature level.
    pub fn at_level(level: model::cluster::level::Level) -> Self {
        Self::of_three_at(Cuts::default(), false, level)
    }

    fn of_three(cuts: Cuts, gated: bool) -> Self {
        Self::of_three_at(cuts, gated, model::cluster::level::Level::NEWEST)
    }

    /// Starts a new cluster with a number of records groups. It keeps pointers, which tell a lane which groups to ask,
    /// only if it has more groups than `without_pointers`.
    pub fn with_groups(records_groups: u16, cuts: Cuts, without_pointers: usize) -> Self {
        let mut cluster = Self::unstarted(cuts, false, model::cluster::level::Level::NEWEST);
        (cluster.records_groups, cluster.options.groups_without_pointers) = (records_groups, without_pointers);
        cluster.power_on();
        cluster
    }

    /// Starts a new cluster whose nodes are in these regions.
    pub fn in_regions(regions: &'static [&'static str]) -> Self {
        let mut cluster = Self::unstarted(Cuts::default(), false, model::cluster::level::Level::NEWEST);
        cluster.regions = regions;
        cluster.power_on();
        cluster
    }

    fn of_three_at(cuts: Cuts, gated: bool, level: model::cluster::level::Level) -> Self {
        let mut cluster = Self::unstarted(cuts, gated, level);
        cluster.power_on();
        cluster
    }

    fn unstarted(cuts: Cuts, gated: bool, level: model::cluster::level::Level) -> Self {
        Self::of_members((1..=NODES).map(|id| (NodeId(id), free_address())).collect(), cuts, gated, level)
    }

    fn of_members(
        members: BTreeMap<NodeId, String>,
        cuts: Cuts,
        gated: bool,
        level: model::cluster::level::Level,
    ) -> Self {
        let disks = members.keys().map(|_| Disk::new()).collect();
        let clocks = members.keys().map(|_| Arc::default()).collect();
        let (nodes, runtime) = (Vec::new(), Runtime::new().unwrap());
        let mut options = portcullis_node::Options::default();
        // Tests rely on where the replicas are.
        options.balance_after = Some(Duration::from_secs(3_600));
        Self {
            disks,
            ports: Vec::new(),
            port_code: "2404",
            front: None,
            port_indexes: None,
            spools: Vec::new(),
            archive: None,
            options,
            backup_stores: BTreeMap::new(),
            clocks,
            members,
            side: Default::default(),
            nodes,
            cuts,
            gated,
            ceremony: None,
            level,
            records_groups: 2,
            regions: &[],
            runtime,
        }
    }

    /// A node's disk.
    pub fn disk(&self, node: usize) -> &Disk {
        &self.disks[node - 1]
    }

    /// Where a node listens.
    pub fn address(&self, node: u64) -> &str {
        &self.members[&NodeId(node)]
    }

    /// A node's clock.
    pub fn clock(&self, node: usize) -> &WrongClock {
        &self.clocks[node - 1]
    }

    /// Advances the clocks of all nodes by `time`. That makes their replicas stale, so it waits briefly until the
    /// replicas that were fresh before are fresh again.
    pub fn pass(&self, time: Duration) {
        const CONFIRMED: Duration = Duration::from_secs(2);
        let is_fresh = |group: &&raft::group::Group| group.staleness().is_some_and(|age| age < CONFIRMED);
        let groups = self.running().into_iter().flat_map(|node| self.node(node).groups().iter());
        let fresh: Vec<_> = groups.filter(is_fresh).collect();
        for clock in &self.clocks {
            clock.passed_ms.fetch_add(time.as_millis() as i64, Ordering::SeqCst);
        }
        let begun = std::time::Instant::now();
        // A restart before the directory has recorded the time would be taken for downtime.
        let is_recorded = |node| {
            let record = self.node(node).groups().time_record().ok().flatten();
            record.is_none_or(|record| !record.needs_mark(self.clock(node).now()))
        };
        while !(fresh.iter().all(is_fresh) && self.running().into_iter().any(is_recorded))
            && begun.elapsed() < CONFIRMED * 3
        {
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Like [`Self::pass`], and then waits until each group takes writes again.
    pub fn pass_and_tick(&self, time: Duration) {
        self.pass(time);
        let tick = raft::outbox::of_the_cluster(model::command::Command::Tick(()));
        for group in self.node(1).groups().iter() {
            let takes_writes = async || group.propose(&tick, Duration::from_secs(2)).await.is_ok();
            self.runtime.block_on(until("the group takes writes", takes_writes));
        }
    }

    /// Starts every node on what its disk holds, and waits until they serve.
    pub fn power_on(&mut self) {
        self.nodes.clear();
        for node in 1..=self.members.len() {
            self.nodes.push(Some(self.boot(node)));
        }
        let ready = async || self.nodes.iter().flatten().all(|(node, _)| node.ready());
        self.runtime.block_on(until("the cluster is ready", ready));
    }

    fn boot(&self, node: usize) -> (Node, Runtime) {
        let (id, disk, clock) = (&NodeId(node as u64), &self.disks[node - 1], &self.clocks[node - 1]);
        let (address, founders) = (&self.members[id], self.members.clone().into_iter().take(NODES as usize).collect());
        let start = match id.0 <= NODES {
            true => Start::First { cluster: CLUSTER, members: founders, records_groups: self.records_groups },
            false => Start::Join(self.address(self.running().first().map_or(1, |node| *node as u64)).into()),
        };
        let config = Config {
            port: if self.ports.contains(id) { self.port_code } else { "none" }.into(),
            region: self.regions.get(node - 1).copied().unwrap_or("test").into(),
            gated: self.gated,
            ceremony: self.ceremony.clone(),
            backups: Schedule { logs_every: Duration::from_millis(300), ..Default::default() },
            level: self.level,
            cuts: self.cuts.clone(),
            ..node_config(*id, address, start)
        };
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
        let owners = if self.ports.is_empty() { &[NodeId(1)][..] } else { &self.ports };
        let spools = owners.iter().zip(self.spools.chunks(2)).filter(|(owner, _)| *owner == id).flat_map(|(_, it)| it);
        let mut env = Env {
            spools: spools.map(|spool| Arc::new(spool.clone()) as Arc<dyn Engine>).collect(),
            network: self.network_of(address),
            clock: clock.clone(),
            gauges: Some(Arc::new(disk.clone())),
            vault: self.backup_stores.get(&node).cloned(),
            // A backup store may block.
            work: if self.backup_stores.contains_key(&node) { Work::Threads } else { Work::InPlace(Duration::ZERO) },
            storage: Arc::new(disk.clone()),
            journal: Default::default(),
            ..SHARED_ENV.clone()
        };
        let mut options = self.options.clone();
        if let Some((directory, gate)) = self.port_indexes.clone().filter(|_| self.ports.contains(id)) {
            (env.indexes, env.work) = (portcullis_node::env::Indexes::Directory(directory), Work::Threads);
            options.indexing_gate = Some(gate);
        }
        options.archive = self.archive.clone();
        let node = runtime.block_on(Node::start_with(config, env, options)).unwrap();
        (node, runtime)
    }

    /// Starts one more node, which waits to be added. Returns `ID=ADDRESS`.
    pub fn join(&mut self, is_port: bool) -> String {
        let (id, address) = (NodeId(self.members.len() as u64 + 1), free_address());
        self.members.insert(id, address.clone());
        self.ports.extend(is_port.then_some(id));
        self.disks.push(Disk::new());
        let passed_ms = self.clocks[0].passed_ms.load(Ordering::SeqCst).into();
        self.clocks.push(Arc::new(WrongClock { passed_ms, ..WrongClock::default() }));
        self.nodes.push(Some(self.boot(id.0 as usize)));
        format!("{id}={address}")
    }

    /// Starts a node that was cut off, on what it had synced. Does not wait until it is ready.
    pub fn restart(&mut self, node: usize) {
        let is_free = async || std::net::TcpListener::bind(self.address(node as u64)).is_ok();
        self.runtime.block_on(until("its address is free", is_free));
        self.disks[node - 1].memory.crash();
        self.nodes[node - 1] = Some(self.boot(node));
    }

    /// The running nodes.
    pub fn running(&self) -> Vec<usize> {
        (1..=self.nodes.len()).filter(|node| self.nodes[node - 1].is_some()).collect()
    }

    pub fn is_gated(&self) -> bool {
        self.gated
    }

    /// A running node.
    pub fn node(&self, node: usize) -> &Node {
        &self.nodes[node - 1].as_ref().unwrap().0
    }

    /// Stops a node at once, as a crash of its machine would.
    pub fn cut_off(&mut self, node: usize) {
        end(&mut self.nodes[node - 1]);
    }

    /// Stops all nodes at once, losing unsynced data.
    pub fn power_cut(&mut self) {
        self.nodes.iter_mut().filter(|node| node.is_some()).for_each(end);
        self.spools.iter().for_each(MemoryEngine::crash);
        self.disks.iter().for_each(|disk| disk.memory.crash());
        // Sockets of stopped nodes may linger, and members keep their addresses in the log, so wait until the system
        // releases them.
        let begun = Instant::now();
        for address in self.members.values() {
            while std::net::TcpListener::bind(address.as_str()).is_err() {
                assert!(begun.elapsed() < DEADLINE, "{address} is still in use");
                std::thread::yield_now();
            }
        }
    }

    /// Runs a client of a node.
    pub fn run<T>(&self, node: usize, work: impl AsyncFnOnce(Channel) -> T) -> T {
        let address = self.address(self.serving(node) as u64);
        self.runtime.block_on(async {
            let channel = Channel::from_shared(format!("http://{address}")).unwrap().connect().await.unwrap();
            work(channel).await
        })
    }
}
