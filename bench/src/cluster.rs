//! A cluster: `portcullis playground` on a directory, with real node processes. They are stopped however the
//! measurement ends.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use kit::{LaunchOptions, Launcher, Program, Ready, Signal, cpu_seconds, exit_with_parent, polled, runs_on, send};
pub use kit::{Node, Yente};
use model::base::ids::{ClusterId, from_hex};
use model::keys::seal::Keyring;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::error::BenchError;
use crate::metrics;

/// Nodes of a measured cluster.
pub const NODES: usize = 3;
/// Longest start. A node with a million lookouts loads its index first.
const READY_MAX: Duration = Duration::from_secs(1_200);
/// Longest restart of one node.
const RESTART_MAX: Duration = Duration::from_secs(120);
/// Longest graceful stop; after it, processes are killed.
const STOP_MAX: Duration = Duration::from_secs(30);
/// The polling interval for a file or a process.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The part of `playground.json` that is needed here.
#[derive(Deserialize)]
struct Layout {
    cluster_id: ClusterId,
}

/// How the cluster authenticates and rate-limits its users.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// By certificate, at a thousand times the usual rates, so that one officer can represent all.
    Playground,
    /// As `Playground`, and each node keeps backups.
    BackedUp,
    /// As `Playground`, and node 1 alone keeps backups.
    BackedUpOnce,
    /// As `Playground`, and the playground's own process serves the portal.
    Portal,
    /// By certificate, at the usual rates.
    UsualRates,
}

impl Mode {
    fn options(self) -> LaunchOptions {
        LaunchOptions {
            backups: matches!(self, Self::BackedUp | Self::BackedUpOnce),
            portal: self == Self::Portal,
            rate_factor: (self == Self::UsualRates).then_some(1),
            flags: vec![format!("--ready-within={}", READY_MAX.as_secs())],
            ..LaunchOptions::default()
        }
    }
}

/// A cluster that runs until it is stopped or dropped.
pub struct Cluster {
    program: PathBuf,
    launcher: Launcher,
    playground: Program,
    ready: Ready,
}

impl Cluster {
    /// Starts a cluster on a directory that does not exist yet, and waits until all its groups have a leader and serve.
    pub async fn start(program: &Path, dir: &Path, records_groups: u16, mode: Mode) -> Result<Self, BenchError> {
        Self::start_sized(program, dir, NODES, records_groups, mode).await
    }

    /// The same with any number of nodes. More than three share the groups between them.
    pub async fn start_sized(
        program: &Path,
        dir: &Path,
        nodes: usize,
        records_groups: u16,
        mode: Mode,
    ) -> Result<Self, BenchError> {
        // An existing cluster would have its own records, which would distort the figures.
        std::fs::create_dir(dir).map_err(|error| BenchError::path(dir, error))?;
        if mode == Mode::BackedUpOnce {
            for file in (2..=nodes).map(|id| dir.join(format!("backup-{id}.off"))) {
                std::fs::write(&file, "").map_err(|error| BenchError::path(&file, error))?;
            }
        }
        let (nodes, records_groups) = (Some(nodes as u64), Some(records_groups));
        Self::launch(program, dir, &LaunchOptions { nodes, records_groups, ..mode.options() }).await
    }

    /// Starts a cluster again on its directory, and waits until all its nodes serve, added ones included.
    pub async fn resume(program: &Path, dir: &Path, mode: Mode) -> Result<Self, BenchError> {
        let cluster = Self::launch(program, dir, &mode.options()).await?;
        cluster.until_all_serve(READY_MAX).await?;
        Ok(cluster)
    }

    /// Waits until every node reports that it is ready.
    pub async fn until_all_serve(&self, within: Duration) -> Result<(), BenchError> {
        let until = Instant::now() + within;
        for node in &self.ready.nodes {
            until_serving(node, until).await?;
        }
        Ok(())
    }

    /// Stops the cluster and starts it on the same data with the usual rate limits and quotas.
    pub async fn with_usual_rates(self) -> Result<Self, BenchError> {
        let (program, dir) = (self.program.clone(), self.dir().to_path_buf());
        drop(self);
        // A playground keeps its rate factor in this file; its flag applies only to a new cluster.
        let path = dir.join("playground.json");
        let text = std::fs::read_to_string(&path).map_err(|error| BenchError::path(&path, error))?;
        let mut layout: serde_json::Value = parse("playground.json", &text)?;
        layout["rate_factor"] = 1.into();
        std::fs::write(&path, layout.to_string()).map_err(|error| BenchError::path(&path, error))?;
        Self::resume(&program, &dir, Mode::UsualRates).await
    }

    async fn launch(program: &Path, dir: &Path, options: &LaunchOptions) -> Result<Self, BenchError> {
        let dir = dir.canonicalize().map_err(|error| BenchError::path(dir, error))?;
        let launcher = Launcher::new(&dir, &dir);
        // A playground that had to be killed leaves its ready file behind.
        let _ = std::fs::remove_file(&launcher.ready_file);
        let mut command = Command::new(program);
        exit_with_parent(&mut command);
        let playground = launcher.start(command, options)?;
        let mut cluster = Self { program: program.to_path_buf(), launcher, playground, ready: Ready::default() };
        cluster.wait_until_ready().await?;
        Ok(cluster)
    }

    /// Waits without blocking the thread, so that a signal can end the run meanwhile.
    async fn wait_until_ready(&mut self) -> Result<(), BenchError> {
        let until = Instant::now() + READY_MAX;
        while !self.launcher.is_ready() {
            self.playground.check_running()?;
            if Instant::now() > until {
                return Err(self.playground_error("was not ready in time"));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        self.ready = self.launcher.ready()?;
        Ok(())
    }

    fn playground_error(&self, problem: &str) -> BenchError {
        BenchError::Cluster(format!("the playground {problem}; it said:\n{}", self.playground.output_tail()))
    }

    /// The nodes.
    pub fn nodes(&self) -> &[Node] {
        &self.ready.nodes
    }

    /// Where its portal serves `/match`.
    pub fn yente(&self) -> Result<&Yente, BenchError> {
        self.ready.yente.as_ref().ok_or_else(|| self.playground_error("has no API key"))
    }

    /// The playground's own process, which runs the witnesses and any portal.
    pub fn pid(&self) -> u32 {
        self.playground.pid()
    }

    /// The playground's directory.
    pub fn dir(&self) -> &Path {
        &self.launcher.data_dir
    }

    /// Starts one more node, with flags of `playground add-node`. It is not a member yet.
    pub async fn add_node(&mut self, flags: &[&str]) -> Result<Node, BenchError> {
        let id = (self.ready.nodes.len() + 1).to_string();
        let mut arguments = vec!["playground", "add-node", id.as_str()];
        arguments.extend_from_slice(flags);
        let node: Node = self.run(&arguments).await?;
        self.ready.nodes.push(node.clone());
        Ok(node)
    }

    /// The data directory of a node.
    pub fn data_dir(&self, node: &Node) -> PathBuf {
        self.launcher.node_dir(node.id)
    }

    /// CPU seconds that all nodes have used so far.
    pub fn cpu_seconds(&self) -> Result<f64, BenchError> {
        cpu_of(&self.ready.nodes)
    }

    /// The path of `portcullis-node`, for starting an extra node outside the playground.
    pub fn node_program(&self) -> Result<PathBuf, BenchError> {
        let program = self.program.with_file_name("portcullis-node");
        program.canonicalize().map_err(|error| BenchError::path(&program, error))
    }

    /// The path of the context file, which tells the command line how to reach the cluster.
    pub fn context(&self) -> &Path {
        &self.ready.context
    }

    /// The paths of a named certificate, its key and the CA certificate, in the cluster's PKI directory.
    pub fn files_of(&self, name: &str) -> channel::Files {
        let pki = self.pki();
        channel::Files {
            certificate: pki.join(format!("{name}.pem")),
            key: pki.join(format!("{name}.key")),
            authorities: pki.join("ca.pem"),
            revoked: Vec::new(),
        }
    }

    /// The directory of its certificate authority.
    pub fn pki(&self) -> PathBuf {
        self.dir().join("pki")
    }

    /// The cluster's id and its members' keyring.
    pub fn secrets(&self) -> Result<(ClusterId, Keyring), BenchError> {
        let read = |name: &str| {
            let path = self.dir().join(name);
            std::fs::read_to_string(&path).map_err(|error| BenchError::path(&path, error))
        };
        let Layout { cluster_id } = parse("playground.json", &read("playground.json")?)?;
        let key = from_hex(read("cluster.key")?.trim()).and_then(|key| <[u8; 32]>::try_from(key).ok());
        let key = key.ok_or_else(|| BenchError::read("cluster.key", "is no key"))?;
        Ok((cluster_id, Keyring::single(1, key)))
    }

    /// Addresses of all nodes, for clients.
    pub fn endpoints(&self) -> Vec<String> {
        self.ready.nodes.iter().map(|node| node.grpc.clone()).collect()
    }

    /// Runs a `portcullis` command on this cluster and reads its JSON answer.
    pub async fn run<T: DeserializeOwned>(&self, arguments: &[&str]) -> Result<T, BenchError> {
        let mut command = tokio::process::Command::new(&self.program);
        command.arg("--context").arg(&self.ready.context).args(["--output", "json"]).args(arguments);
        command.stdin(Stdio::null()).kill_on_drop(true);
        let what = format!("portcullis {}", arguments.join(" "));
        let output = command.output().await.map_err(|error| BenchError::path(&self.program, error))?;
        if !output.status.success() {
            let stderr = String::from_utf8_lossy(&output.stderr);
            return Err(BenchError::read(what, format!("{}: {}", output.status, stderr.trim_end())));
        }
        parse(&what, &String::from_utf8_lossy(&output.stdout))
    }

    /// Kills a node with SIGKILL.
    pub fn kill(&self, node: &Node) {
        send(node.pid, Signal::Kill);
    }

    /// Starts a node again that was killed, and waits until it serves.
    pub async fn restart(&mut self, id: u64) -> Result<(), BenchError> {
        let until = Instant::now() + RESTART_MAX;
        // The playground may not have noticed yet that the node is gone.
        let id_text = id.to_string();
        while let Err(error) = self.run::<serde_json::Value>(&["playground", "restart-node", &id_text]).await {
            if Instant::now() > until {
                return Err(error);
            }
            tokio::time::sleep(POLL_INTERVAL * 4).await;
        }
        self.ready = self.launcher.ready()?;
        let node = self.ready.nodes.iter().find(|node| node.id == id);
        until_serving(node.ok_or_else(|| BenchError::Cluster(format!("there is no node {id}")))?, until).await
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.playground.stop(Signal::Interrupt, STOP_MAX);
        // If the playground hung or was killed, its nodes exit when its pipe closes. Any that do not are killed.
        let running = || self.nodes().iter().filter(|node| runs_on(node.pid, self.dir()));
        polled(STOP_MAX, || running().next().is_none().then_some(()));
        running().for_each(|node| self.kill(node));
    }
}

/// CPU seconds that these nodes have used so far.
pub fn cpu_of(nodes: &[Node]) -> Result<f64, BenchError> {
    nodes.iter().map(|node| cpu_seconds(node.pid).map_err(BenchError::from)).sum()
}

async fn until_serving(node: &Node, until: Instant) -> Result<(), BenchError> {
    while !matches!(metrics::get(&node.http, "/readyz").await, Ok((200, _))) {
        if Instant::now() > until {
            return Err(BenchError::Cluster(format!("node {} is not ready", node.id)));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

fn parse<T: DeserializeOwned>(place: &str, text: &str) -> Result<T, BenchError> {
    serde_json::from_str(text).map_err(|error| BenchError::read(place, error))
}
