//! A port with a node of its own, in a network namespace whose network link can be cut (`scripts/port-line`).

use std::fs::File;
use std::process::Stdio;
use std::time::{Duration, Instant};

use client::{Client, v1};
use kit::exit_with_parent;
use serde::de::IgnoredAny;
use tokio::process::{Child, Command};

use crate::clients::client_at;
use crate::cluster::Cluster;
use crate::error::BenchError;

const LINE: &str = include_str!("../../../../scripts/port-line");
/// The port node's two addresses: one for the other nodes, and one for its lanes.
const HOSTS: [&str; 2] = ["10.77.0.2", "10.78.0.2"];
const WAIT_MAX: Duration = Duration::from_secs(120);

/// The port's node and its network namespace. Both run until this is dropped.
pub struct Port {
    /// A client that knows no other node.
    pub lane: Client,
    operator: Client,
    node: Child,
    namespace: Child,
}

fn start(command: &mut Command) -> Result<Child, BenchError> {
    exit_with_parent(command.as_std_mut());
    let started = command.stdin(Stdio::null()).kill_on_drop(true).spawn();
    started.map_err(|error| BenchError::path(command.as_std().get_program().as_ref(), error))
}

async fn line(verb: &str, namespace: &Child) -> Result<(), BenchError> {
    let pid = namespace.id().unwrap_or_default().to_string();
    match start(Command::new("bash").args(["-c", LINE, "port-line", verb, &pid]))?.wait().await {
        Ok(status) if status.success() => Ok(()),
        other => Err(BenchError::Cluster(format!("port-line {verb}: {other:?}"))),
    }
}

/// Tries until it succeeds.
async fn eventually(attempt: impl AsyncFn() -> Result<(), BenchError>) -> Result<(), BenchError> {
    let end = Instant::now() + WAIT_MAX;
    loop {
        match attempt().await {
            Err(_) if Instant::now() < end => tokio::time::sleep(Duration::from_millis(200)).await,
            last => return last,
        }
    }
}

impl Port {
    /// Starts the node, makes it a member, and authorises it to work offline (as an island).
    pub async fn open(cluster: &Cluster) -> Result<Self, BenchError> {
        let namespace = start(Command::new("unshare").args(["--net", "sleep", "infinity"]))?;
        line("lay", &namespace).await?;
        let ([inland, lanes], pki) = (HOSTS, cluster.pki().display().to_string());
        let [address, for_lanes] = HOSTS.map(|host| format!("{host}:7000"));
        cluster
            .run::<IgnoredAny>(&["pki", "issue", &pki, "node", "--id", "4", "--host", inland, "--host", lanes])
            .await?;
        let flags = format!(
            "--node-id 4 --port-code 2404 --listen {address} --bind 0.0.0.0:7000 --http {lanes}:7001 --http-beyond-loopback --rate-factor 1000 \
             --join {} --data-dir port --spool-dir spool-a --spool-dir spool-b --key-file cluster.key \
             --tls-certificate pki/node-4.pem --tls-key pki/node-4.key --tls-ca pki/ca.pem",
            cluster.nodes()[0].grpc
        );
        let log = cluster.context().with_file_name("port.log");
        let mut command = Command::new("nsenter");
        command.args(["--net", "--target", &namespace.id().unwrap_or_default().to_string()]);
        command.arg(cluster.node_program()?).args(flags.split(' ')).current_dir(log.with_file_name(""));
        let node = start(command.stderr(File::create(&log).map_err(|error| BenchError::path(&log, error))?))?;
        eventually(async || cluster.run::<IgnoredAny>(&["placement", "apply", "--add", &address]).await.map(drop))
            .await?;
        cluster.run::<IgnoredAny>(&["--as", "supervisor", "island", "authorise", "--hours", "12"]).await?;
        let client = |user, purpose| client_at(cluster, vec![for_lanes.clone()], user, purpose);
        let (lane, operator) = (client("officer", "primary")?, client("administrator", "administration")?);
        let port = Self { lane, operator, node, namespace };
        port.until(|status| status.spools == "ready" && !status.authorisations.is_empty()).await?;
        Ok(port)
    }

    /// The process id of its node.
    pub fn pid(&self) -> u32 {
        self.node.id().unwrap_or_default()
    }

    /// Cuts its link for a time, and waits until it has uploaded its spooled events.
    pub async fn cut_for(&self, time: Duration) -> Result<(), BenchError> {
        line("cut", &self.namespace).await?;
        tokio::time::sleep(time).await;
        line("mend", &self.namespace).await?;
        self.handed_over().await
    }

    /// Waits until the audit log has all events that the port spooled while offline.
    pub async fn handed_over(&self) -> Result<(), BenchError> {
        self.until(|status| status.connected && status.spooled == 0).await
    }

    async fn until(&self, condition: impl Fn(&v1::IslandStatusResponse) -> bool) -> Result<(), BenchError> {
        let poll = async || match self.operator.island_status().await? {
            status if condition(&status) => Ok(()),
            status => Err(BenchError::Cluster(format!("the port stays at {status:?}"))),
        };
        eventually(poll).await
    }
}
