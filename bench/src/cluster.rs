//! A cluster: `portcullis playground` on a directory, with real node processes. They are stopped however the
//! measurement ends.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use model::base::ids::{ClusterId, from_hex};
use model::keys::seal::Keyring;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::error::BenchError;
use crate::metrics;
use crate::process::{cpu_seconds, runs_on};
use crate::sys::{Signal, bind_to_us, send};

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
/// How many characters of the playground's output an error shows.
const LOG_TAIL_CHARS: usize = 2_000;

/// A node, as the ready file names it.
#[derive(Debug, Clone, Deserialize)]
pub struct Node {
    pub id: u64,
    pub pid: u32,
    pub grpc: String,
    pub http: String,
}

/// The portal's yente-compatible API.
#[derive(Debug, Clone, Deserialize)]
pub struct Yente {
    pub url: String,
    pub api_key: String,
}

#[derive(Debug, Deserialize)]
struct Ready {
    context: PathBuf,
    nodes: Vec<Node>,
    yente: Option<Yente>,
}

/// What a playground keeps of its cluster, as far as it matters here.
#[derive(Deserialize)]
struct Layout {
    cluster_id: ClusterId,
}

/// How the cluster authenticates and rate-limits its users.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// By certificate, at a thousand times the usual rates, so that one officer can represent all.
    Playground,
    /// The same, and each node keeps backups.
    BackedUp,
    /// As `Playground`, and its process serves the portal.
    Portal,
    /// By certificate, at the usual rates.
    UsualRates,
}

impl Mode {
    fn flags(self) -> &'static [&'static str] {
        match self {
            Self::Playground => &["--no-portal"],
            Self::BackedUp => &["--no-portal", "--backups"],
            Self::Portal => &[],
            Self::UsualRates => &["--no-portal", "--rate-factor", "1"],
        }
    }
}

/// A cluster that runs until it is stopped or dropped.
pub struct Cluster {
    program: PathBuf,
    dir: PathBuf,
    child: Child,
    context: PathBuf,
    nodes: Vec<Node>,
    yente: Option<Yente>,
}

impl Cluster {
    /// Starts a cluster on a directory that does not exist yet, and waits until all its groups lead and serve.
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
        let size = [format!("--nodes={nodes}"), format!("--records-groups={records_groups}")];
        Self::launch(program, dir, &size, mode).await
    }

    /// Starts a cluster again on its directory, and waits until all its nodes serve, added ones included.
    pub async fn resume(program: &Path, dir: &Path, mode: Mode) -> Result<Self, BenchError> {
        // Only a playground that had to be killed leaves it behind.
        let _ = std::fs::remove_file(ready_file(dir));
        let cluster = Self::launch(program, dir, &[], mode).await?;
        cluster.until_all_serve(READY_MAX).await?;
        Ok(cluster)
    }

    /// Waits until every node reports that it is ready.
    pub async fn until_all_serve(&self, within: Duration) -> Result<(), BenchError> {
        let until = Instant::now() + within;
        for node in &self.nodes {
            until_serving(node, until).await?;
        }
        Ok(())
    }

    /// Stops the cluster and starts it on the same data with the usual rate limits and quotas.
    pub async fn with_usual_rates(self) -> Result<Self, BenchError> {
        let (program, dir) = (self.program.clone(), self.dir.clone());
        drop(self);
        // A playground keeps its rate factor in this file; its flag applies only to a new cluster.
        let path = dir.join("playground.json");
        let text = std::fs::read_to_string(&path).map_err(|error| BenchError::path(&path, error))?;
        let mut layout: serde_json::Value = parse("playground.json", &text)?;
        layout["rate_factor"] = 1.into();
        std::fs::write(&path, layout.to_string()).map_err(|error| BenchError::path(&path, error))?;
        Self::resume(&program, &dir, Mode::UsualRates).await
    }

    async fn launch(program: &Path, dir: &Path, size: &[String], mode: Mode) -> Result<Self, BenchError> {
        let dir = dir.canonicalize().map_err(|error| BenchError::path(dir, error))?;
        let log_path = log_file(&dir);
        let log = File::create(&log_path).map_err(|error| BenchError::path(&log_path, error))?;
        let mut command = Command::new(program);
        command.args(["playground", "--ready-within", &READY_MAX.as_secs().to_string()]).args(size).args(mode.flags());
        command.arg("--data-dir").arg(&dir).arg("--ready-file").arg(ready_file(&dir));
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        bind_to_us(&mut command);
        let child = command.spawn().map_err(|error| BenchError::path(program, error))?;
        let (program, context) = (program.to_path_buf(), PathBuf::new());
        let mut cluster = Self { program, dir, child, context, nodes: Vec::new(), yente: None };
        cluster.wait_until_ready().await?;
        Ok(cluster)
    }

    async fn wait_until_ready(&mut self) -> Result<(), BenchError> {
        let until = Instant::now() + READY_MAX;
        while !ready_file(&self.dir).exists() {
            let ended = self.child.try_wait().map_err(|error| BenchError::path(&self.program, error))?;
            if ended.is_some() || Instant::now() > until {
                let how = ended.map_or("was not ready in time".to_string(), |status| format!("ended: {status}"));
                return Err(BenchError::Cluster(format!("the playground {how}; it said:\n{}", self.log_tail())));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        self.read_ready_file()
    }

    fn read_ready_file(&mut self) -> Result<(), BenchError> {
        let path = ready_file(&self.dir);
        let text = std::fs::read_to_string(&path).map_err(|error| BenchError::path(&path, error))?;
        let ready: Ready = parse(&path.display().to_string(), &text)?;
        (self.context, self.nodes, self.yente) = (ready.context, ready.nodes, ready.yente);
        Ok(())
    }

    /// The end of the playground's output.
    fn log_tail(&self) -> String {
        let text = std::fs::read_to_string(log_file(&self.dir)).unwrap_or_default();
        let from = text.char_indices().rev().nth(LOG_TAIL_CHARS).map_or(0, |(at, _)| at);
        text[from..].trim_end().to_string()
    }

    /// The nodes.
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// Where its portal serves `/match`.
    pub fn yente(&self) -> Result<&Yente, BenchError> {
        let missing = || BenchError::Cluster(format!("the playground has no API key; it said:\n{}", self.log_tail()));
        self.yente.as_ref().ok_or_else(missing)
    }

    /// The playground's own process, which runs the witnesses and any portal.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// The playground's directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Starts one more node, with flags of `playground add-node`. It is not a member yet.
    pub async fn add_node(&mut self, flags: &[&str]) -> Result<Node, BenchError> {
        let id = (self.nodes.len() + 1).to_string();
        let mut arguments = vec!["playground", "add-node", id.as_str()];
        arguments.extend_from_slice(flags);
        let node: Node = self.run(&arguments).await?;
        self.nodes.push(node.clone());
        Ok(node)
    }

    /// The data directory of a node.
    pub fn data_dir(&self, node: &Node) -> PathBuf {
        self.dir.join(format!("node-{}", node.id))
    }

    /// CPU seconds that all nodes have used so far.
    pub fn cpu_seconds(&self) -> Result<f64, BenchError> {
        cpu_of(&self.nodes)
    }

    /// The program of a further node.
    pub fn node_program(&self) -> Result<PathBuf, BenchError> {
        let program = self.program.with_file_name("portcullis-node");
        program.canonicalize().map_err(|error| BenchError::path(&program, error))
    }

    /// The context of the cluster.
    pub fn context(&self) -> &Path {
        &self.context
    }

    /// The files of a certificate of its authority.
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
        self.dir.join("pki")
    }

    /// The cluster's id and its members' keyring.
    pub fn secrets(&self) -> Result<(ClusterId, Keyring), BenchError> {
        let read = |name: &str| {
            let path = self.dir.join(name);
            std::fs::read_to_string(&path).map_err(|error| BenchError::path(&path, error))
        };
        let Layout { cluster_id } = parse("playground.json", &read("playground.json")?)?;
        let key = from_hex(read("cluster.key")?.trim()).and_then(|key| <[u8; 32]>::try_from(key).ok());
        let key = key.ok_or_else(|| BenchError::read("cluster.key", "is no key"))?;
        Ok((cluster_id, Keyring::single(1, key)))
    }

    /// Addresses of all nodes, for clients.
    pub fn endpoints(&self) -> Vec<String> {
        self.nodes.iter().map(|node| node.grpc.clone()).collect()
    }

    /// Runs a command of the command line on this cluster and reads its JSON answer.
    pub async fn run<T: DeserializeOwned>(&self, arguments: &[&str]) -> Result<T, BenchError> {
        let mut command = tokio::process::Command::new(&self.program);
        command.arg("--context").arg(&self.context).args(["--output", "json"]).args(arguments);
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
        self.read_ready_file()?;
        let node = self.nodes.iter().find(|node| node.id == id);
        until_serving(node.ok_or_else(|| BenchError::Cluster(format!("there is no node {id}")))?, until).await
    }

    /// Stops all processes, gracefully if possible.
    fn end(&mut self) {
        if matches!(self.child.try_wait(), Ok(None)) {
            send(self.child.id(), Signal::Interrupt);
            let until = Instant::now() + STOP_MAX;
            while matches!(self.child.try_wait(), Ok(None)) && Instant::now() < until {
                std::thread::sleep(POLL_INTERVAL);
            }
        }
        // The rest handles a playground that hung or was killed. Its nodes exit when its pipe closes; any that do not
        // are killed too.
        let _ = self.child.kill();
        let _ = self.child.wait();
        let until = Instant::now() + STOP_MAX;
        for node in &self.nodes {
            while runs_on(node.pid, &self.dir) && Instant::now() < until {
                std::thread::sleep(POLL_INTERVAL);
            }
            if runs_on(node.pid, &self.dir) {
                send(node.pid, Signal::Kill);
            }
        }
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.end();
    }
}

/// CPU seconds that these nodes have used so far.
pub fn cpu_of(nodes: &[Node]) -> Result<f64, BenchError> {
    nodes.iter().map(|node| cpu_seconds(node.pid)).sum()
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

fn ready_file(dir: &Path) -> PathBuf {
    dir.join("ready.json")
}

fn log_file(dir: &Path) -> PathBuf {
    dir.join("playground.log")
}

fn parse<T: DeserializeOwned>(place: &str, text: &str) -> Result<T, BenchError> {
    serde_json::from_str(text).map_err(|error| BenchError::read(place, error))
}
