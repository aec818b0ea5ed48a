//! Supervises the nodes: starts them, waits for readiness, detects exits, restarts or adds nodes on request, and stops
//! them.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use cli_base::error::CliError;
use cli_base::output::{Output, note};
use cli_base::system::{SystemClock, SystemEntropy};
use client::ErrorKind;
use futures_util::future::OptionFuture;
use model::base::error::RefusalCode;
use model::base::time::Clock;
use model::cluster::level::Level;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot};

use super::control::{Asked, Reply, Request};
use super::layout::{Dir, Layout, NodeLayout, Site};
use super::node::{Exited, Machine, Running, arguments, log_tail};
use super::people::founding;
use super::probe::is_ready;
use super::ready::{Ready, ReadyNode, WithWeb};
use super::setup::Setup;
use super::web::Web;
use super::{folders, joiners};
use crate::child::{Backoff, Signals};
use crate::context::Context;
use crate::signing_key;
use crate::witness::{Witness, serve};

/// The interval between readiness probes of a starting cluster.
const PROBE_EVERY: Duration = Duration::from_millis(100);

/// How long to wait for a killed process to be reaped, and the polling interval.
const REAP: (Duration, Duration) = (Duration::from_secs(3), Duration::from_millis(20));

/// What a playground is started with.
pub struct Settings {
    pub dir: Dir,
    pub layout: Layout,
    /// The cluster is new, so a node that exits before it is ready is an error.
    pub fresh: bool,
    pub program: PathBuf,
    pub control: PathBuf,
    pub ready_file: Option<PathBuf>,
    pub ready_within: Duration,
    pub restart: bool,
    pub output: Output,
    pub entropy: SystemEntropy,
    /// The witnesses, in the order of their addresses in the layout.
    pub witnesses: Vec<Arc<Witness>>,
}

/// A running playground.
pub struct Supervisor {
    settings: Settings,
    web: Web,
    running: BTreeMap<u64, Running>,
    /// The last process of each node, running or not.
    pids: BTreeMap<u64, u32>,
    pauses: BTreeMap<u64, Backoff>,
    generation: u64,
    /// Whether the playground has become ready.
    serves: bool,
    is_founded: bool,
    /// Whether the playground's [`Setup`] is under way.
    is_installing: bool,
    /// Whether a rebalance must still finish before the playground is ready.
    rebalances: bool,
    exited: mpsc::UnboundedSender<Exited>,
    restarts: mpsc::UnboundedSender<u64>,
    deferred: mpsc::UnboundedSender<Waiting>,
}

/// A request and its arrival time.
struct Waiting {
    request: Request,
    reply: oneshot::Sender<Reply>,
    since: Instant,
}

/// Runs a playground until a signal ends it.
pub async fn run(settings: Settings, requests: mpsc::Receiver<Asked>) -> Result<(), CliError> {
    run_for(settings, Web::default(), requests, None, None, false).await
}

/// As `run`, on behalf of a command: `owner` is sent the context's path, and stops the playground by closing the
/// channel.
pub(crate) async fn run_for(
    settings: Settings,
    web: Web,
    mut requests: mpsc::Receiver<Asked>,
    owner: Option<mpsc::Sender<PathBuf>>,
    setup: Option<Setup>,
    rebalances: bool,
) -> Result<(), CliError> {
    let mut signals = Signals::new()?;
    let (exited, mut exits) = mpsc::unbounded_channel();
    let (restarts, mut due) = mpsc::unbounded_channel();
    let (deferred, mut waiting) = mpsc::unbounded_channel();
    let mut playground = Supervisor {
        settings,
        web,
        running: BTreeMap::new(),
        pids: BTreeMap::new(),
        pauses: BTreeMap::new(),
        generation: 0,
        is_founded: false,
        is_installing: setup.is_some(),
        rebalances,
        serves: false,
        exited,
        restarts,
        deferred,
    };
    playground.remove_ready_file();
    let started = Instant::now();
    let mut result = playground.start_all().await;
    let (to_start, mut joined) = mpsc::unbounded_channel();
    let mut setup = OptionFuture::from(setup.map(|setup| Box::pin(setup.run(to_start, rebalances))));
    let mut probe = tokio::time::interval(PROBE_EVERY);
    probe.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    while result.is_ok() {
        result = tokio::select! {
            () = signals.any() => break,
            Some(()) = OptionFuture::from(owner.as_ref().map(mpsc::Sender::closed)) => break,
            Some(exit) = exits.recv() => playground.handle_exit(exit),
            Some(id) = due.recv() => { playground.restart_automatically(id); Ok(()) }
            Some(node) = joined.recv() => playground.start(&node).map(drop),
            Some(installed) = &mut setup, if playground.is_installing => {
                (playground.is_installing, playground.is_founded) = (false, true);
                probe.reset_immediately();
                installed
            }
            Some((request, reply)) = requests.recv() => {
                playground.handle_request(Waiting { request, reply, since: Instant::now() }).await;
                Ok(())
            }
            Some(waiting) = waiting.recv() => { playground.handle_request(waiting).await; Ok(()) }
            _ = probe.tick(), if !playground.serves => playground.check(started, owner.as_ref()).await,
        };
    }
    playground.remove_ready_file();
    playground.stop_all(&mut exits).await;
    result
}

impl Supervisor {
    /// The witnesses run in this process, as tasks that end with it.
    async fn start_witnesses(&self) -> Result<(), CliError> {
        for (witness, address) in self.settings.witnesses.iter().zip(&self.settings.layout.witnesses) {
            let listener = TcpListener::bind(address).await.map_err(|error| CliError::io(address, error))?;
            let (witness, address) = (witness.clone(), address.clone());
            tokio::spawn(async move {
                if let Err(error) = serve(listener, witness).await {
                    note(format!("the witness at {address} ended: {error}"));
                }
            });
        }
        Ok(())
    }

    /// Starts the witnesses, the nodes that have an identity, and the portal.
    async fn start_all(&mut self) -> Result<(), CliError> {
        self.start_witnesses().await?;
        let mut present = self.settings.layout.clone();
        present.nodes.retain(|node| !self.is_installing || node.id == folders::FIRST);
        for node in &present.nodes {
            self.start(node)?;
        }
        let Settings { dir, layout, control, entropy, .. } = &self.settings;
        if self.is_installing {
            // The sample users' credentials are made while the first node starts.
            layout.write_contexts(dir, &present.authority(dir, SystemClock.now(), entropy)?, control)?;
        }
        self.web.start_portal(dir, layout, *entropy).await
    }

    fn start(&mut self, node: &NodeLayout) -> Result<u32, CliError> {
        let Settings { dir, layout, program, .. } = &self.settings;
        // A joining node needs the address of one member. Any will do, but a running one answers at once.
        let others = || layout.initial().filter(|other| other.id != node.id);
        let running = others().find(|other| self.running.contains_key(&other.id));
        let contact = running.or_else(|| others().find(|_| !self.is_installing)).map(|other| other.grpc.as_str());
        if layout.keeps_backups(dir, node.id) {
            std::fs::create_dir_all(dir.backups(node.id))
                .map_err(|error| CliError::path(&dir.backups(node.id), error))?;
        }
        let direct = || arguments(dir, layout, node, node.joined.then(|| contact.unwrap_or_default()));
        let mut arguments = folders::arguments(dir, layout, node, contact)?.unwrap_or_else(direct);
        arguments.extend(self.web.node_argument());
        self.generation += 1;
        let running = Running::start_among(
            Machine { nodes: layout.nodes.len(), archive: Some(dir.archive()) },
            program,
            &arguments,
            &dir.log(node.id),
            (node.id, self.generation),
            self.exited.clone(),
        )?;
        let pid = running.pid;
        self.pids.insert(node.id, pid);
        self.running.insert(node.id, running);
        Ok(pid)
    }

    /// Handles an unexpected exit of a node's process.
    fn handle_exit(&mut self, exit: Exited) -> Result<(), CliError> {
        let Exited { id, generation, how } = exit;
        let Some(running) = self.running.get(&id).filter(|running| running.generation == generation) else {
            return Ok(());
        };
        let (pid, from, ran) = (running.pid, running.log_from, running.started.elapsed());
        self.running.remove(&id);
        let log = self.settings.dir.log(id);
        let log_lines = log_tail(&log, from);
        let report = format!("node {id} (pid {pid}) ended: {how}; log: {}\n{log_lines}", log.display());
        if !self.serves && (self.settings.fresh || self.running.is_empty()) {
            return Err(CliError::Failed(report.trim_end().to_string()));
        }
        note(report.trim_end());
        if self.settings.restart {
            let (restarts, wait) = (self.restarts.clone(), self.pauses.entry(id).or_default().after(ran));
            tokio::spawn(async move {
                tokio::time::sleep(wait).await;
                let _ = restarts.send(id);
            });
        } else {
            note(format!("the other nodes keep running; `portcullis playground restart-node {id}` starts it again"));
        }
        Ok(())
    }

    fn restart_automatically(&mut self, id: u64) {
        if self.running.contains_key(&id) {
            return;
        }
        match self.restart(id) {
            Ok(_) => note(format!("node {id} is started again")),
            Err(error) => note(format!("node {id} is not started again: {error}")),
        }
    }

    /// Answers a request. A request to restart a node that still seems to run is deferred for a short time: the node
    /// may just have been killed, and its exit is reported a moment later.
    async fn handle_request(&mut self, waiting: Waiting) {
        let Waiting { request, reply, since } = &waiting;
        let runs = matches!(request, Request::RestartNode { id } if self.running.contains_key(id));
        if runs && since.elapsed() < REAP.0 && !reply.is_closed() {
            let deferred = self.deferred.clone();
            tokio::spawn(async move {
                tokio::time::sleep(REAP.1).await;
                let _ = deferred.send(waiting);
            });
            return;
        }
        let answer = self.answer(waiting.request).await;
        // The client may have disconnected; the request has taken effect regardless.
        let _ = waiting.reply.send(answer);
    }

    async fn answer(&mut self, request: Request) -> Reply {
        let done = match request {
            _ if self.is_installing => Err(CliError::Failed("the playground is not ready yet".into())),
            Request::RestartNode { id } => self.restart(id),
            Request::AddNode { id, site } => self.add(id, site).await,
        };
        done.unwrap_or_else(|error| Reply::Error(error.to_string()))
    }

    fn restart(&mut self, id: u64) -> Result<Reply, CliError> {
        if let Some(running) = self.running.get(&id) {
            return Err(CliError::Failed(format!("node {id} is running (pid {})", running.pid)));
        }
        let Some(node) = self.settings.layout.node(id).cloned() else {
            let ids: Vec<String> = self.settings.layout.nodes.iter().map(|node| node.id.to_string()).collect();
            return Err(CliError::Failed(format!("there is no node {id}; nodes are {}", ids.join(", "))));
        };
        let pid = self.start(&node)?;
        self.write_ready_file();
        Ok(Reply::started(ReadyNode::new(&node, Some(pid)), pid))
    }

    async fn add(&mut self, id: u64, site: Site) -> Result<Reply, CliError> {
        if id == 0 || self.settings.layout.node(id).is_some() {
            return Err(CliError::Failed(format!("node {id} exists or is not a valid node ID; choose another")));
        }
        for (field, code) in [("region", &site.region), ("port", &site.port)] {
            code.as_ref().map_or(Ok(()), |code| model::base::ids::check_code(field, code))?;
        }
        let Settings { dir, layout, control, entropy, .. } = &mut self.settings;
        let node = NodeLayout::added(id, site, &folders::reserved(dir, layout)?, &*entropy)?;
        Box::pin(joiners::prepare(dir, layout, &node)).await?;
        layout.nodes.push(node.clone());
        layout.save(dir)?;
        // This issues the node's certificate if it did not get one by joining with a token.
        let authority = layout.authority(dir, SystemClock.now(), &*entropy)?;
        layout.write_contexts(dir, &authority, control)?;
        let pid = self.start(&node)?;
        self.write_ready_file();
        Ok(Reply::started(ReadyNode::new(&node, Some(pid)), pid))
    }

    /// Checks whether every running node is ready. Added nodes are skipped, since they are waiting to be admitted.
    async fn check(&mut self, started: Instant, owner: Option<&mpsc::Sender<PathBuf>>) -> Result<(), CliError> {
        if self.is_installing {
            return self.check_timeout(
                started,
                vec![format!("the installation (logs in {}/node-N)", self.settings.dir.0.display())],
            );
        }
        let nodes = self.settings.layout.nodes.iter().filter(|node| self.running.contains_key(&node.id));
        let nodes: Vec<NodeLayout> = nodes.filter(|node| !node.joined).cloned().collect();
        let probes = nodes.iter().map(|node| is_ready(&node.http));
        let ready = futures_util::future::join_all(probes).await;
        if !nodes.is_empty() && ready.iter().all(|ready| *ready) {
            self.is_founded = self.is_founded || self.found().await?;
            if !self.is_founded {
                return self.check_timeout(started, Vec::new());
            }
            if self.rebalances {
                let advanced = super::rebalance::advance(&self.settings.dir).await;
                self.rebalances = !matches!(advanced, Ok(true));
                let state = advanced.map_or_else(|error| error.to_string(), |_| "under way".into());
                return self.check_timeout(started, vec![format!("the rebalance ({state})")]);
            }
            self.web.provide_key(&self.settings.dir, &self.settings.layout, self.settings.entropy).await;
            self.web.start_gateway(&self.settings.dir, &self.settings.layout, self.settings.entropy).await?;
            self.serves = true;
            self.write_ready_file();
            if let Some(owner) = owner {
                drop(owner.try_send(self.settings.dir.context()));
                return Ok(());
            }
            // Keep serving even if this message cannot be written.
            if let Err(error) = self.settings.output.show(&self.ready(), WithWeb::to_text) {
                note(format!("the playground is ready, but reporting that failed: {error}"));
            }
            return Ok(());
        }
        let late = nodes.iter().zip(ready).filter(|(_, ready)| !ready);
        let late: Vec<String> =
            late.map(|(node, _)| format!("node {} ({})", node.id, self.settings.dir.log(node.id).display())).collect();
        self.check_timeout(started, late)
    }

    /// Bootstraps the cluster unless `init` has. Returns whether it is bootstrapped. Having no leader yet is not an
    /// error.
    async fn found(&self) -> Result<bool, CliError> {
        let Settings { dir, layout, .. } = &self.settings;
        if layout.plain_text {
            return Ok(true);
        }
        let secret = std::fs::read_to_string(dir.founding_secret())
            .map_err(|error| CliError::path(&dir.founding_secret(), error))?;
        let key = |user: &str| Ok(signing_key::read(&dir.signing_key(user))?.verifier().to_string());
        let client = Context::read(&dir.context())?.client(&dir.context())?;
        // The nodes may be older than this program, so start at the newest feature level and go down.
        let mut level = Level::NEWEST;
        loop {
            let founding = founding(layout.cluster_id, (SystemClock.now(), level), key)?.to_message()?;
            match client.found(founding, secret.trim().as_bytes()).await {
                Ok(_) => return Ok(true),
                Err(error) if error.code == RefusalCode::AlreadyInitialised.code() => return Ok(true),
                Err(error) if matches!(error.kind, ErrorKind::Unavailable) => return Ok(false),
                Err(_) if level > Level::FIRST => level = Level(level.0 - 1),
                Err(error) => return Err(error.into()),
            }
        }
    }

    fn check_timeout(&self, started: Instant, late: Vec<String>) -> Result<(), CliError> {
        if started.elapsed() < self.settings.ready_within {
            return Ok(());
        }
        let within = self.settings.ready_within.as_secs();
        Err(CliError::Failed(format!("not ready within {within} s: {}", late.join(", "))))
    }

    fn ready(&self) -> WithWeb<'_> {
        let nodes = self.settings.layout.nodes.iter();
        let cluster = Ready {
            context: self.settings.dir.context(),
            nodes: nodes.map(|node| ReadyNode::new(node, self.pids.get(&node.id).copied())).collect(),
        };
        WithWeb { cluster, web: &self.web }
    }

    /// A failure to write the ready file is only logged: the change that the file would report stays in effect.
    fn write_ready_file(&self) {
        if let Some(path) = &self.settings.ready_file
            && self.serves
            && let Err(error) = self.ready().write(path)
        {
            note(format!("the ready file is not up to date: {error}"));
        }
    }

    fn remove_ready_file(&self) {
        if let Some(path) = &self.settings.ready_file
            && let Err(error) = std::fs::remove_file(path)
            && error.kind() != std::io::ErrorKind::NotFound
        {
            note(CliError::path(path, error));
        }
    }

    /// Asks every node to stop and waits. A node that takes too long is killed, so this always returns.
    async fn stop_all(&mut self, exits: &mut mpsc::UnboundedReceiver<Exited>) {
        let running = std::mem::take(&mut self.running);
        let mut left: BTreeMap<u64, u64> = running.iter().map(|(id, running)| (*id, running.generation)).collect();
        running.into_values().for_each(Running::stop);
        while !left.is_empty() {
            let Some(exit) = exits.recv().await else { break };
            if left.get(&exit.id) == Some(&exit.generation) {
                left.remove(&exit.id);
            }
        }
    }
}

#[cfg(test)]
#[path = "supervisor_test.rs"]
mod tests;
