//! A node's process: starts it, watches it until it exits, and stops it by closing its stdin.
//!
//! The node runs with `--exit-with-stdin`, so it also exits when the playground itself is killed.

use std::fs::{File, OpenOptions};
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Instant;

use cli_base::error::CliError;
use tokio::process::Command;
use tokio::sync::{mpsc, oneshot};

use super::layout::{Dir, Layout, NodeLayout};
use crate::child::{spawn, watch};

pub use cli_base::system::node_program as program;

/// A running process.
#[derive(Debug)]
pub struct Running {
    pub pid: u32,
    /// Distinguishes this process from an earlier one of the same node.
    pub generation: u64,
    pub started: Instant,
    /// The log offset at which its output begins.
    pub log_from: u64,
    stop: oneshot::Sender<()>,
}

/// A process that ended.
#[derive(Debug)]
pub struct Exited {
    pub id: u64,
    pub generation: u64,
    pub how: String,
}

/// The node's command line.
pub fn arguments(dir: &Dir, layout: &Layout, node: &NodeLayout, join: Option<&str>) -> Vec<String> {
    let text = |path: PathBuf| path.to_string_lossy().into_owned();
    let mut arguments = vec![
        ("--node-id", node.id.to_string()),
        ("--listen", node.grpc.clone()),
        ("--http", node.http.clone()),
        ("--data-dir", text(dir.node(node.id))),
        ("--key-file", text(dir.key())),
        ("--region", node.site.region.clone().unwrap_or_else(|| "local".to_string())),
        ("--rate-factor", layout.rate_factor.to_string()),
    ];
    arguments.extend(node.site.port.clone().map(|port| ("--port-code", port)));
    if node.site.port.is_some() && !layout.plain_text {
        arguments.extend(dir.spools(node.id).map(|spool| ("--spool-dir", text(spool))));
    }
    if !layout.plain_text {
        arguments.extend([
            ("--tls-certificate", text(dir.pki().join(format!("node-{}.pem", node.id)))),
            ("--tls-key", text(dir.pki().join(format!("node-{}.key", node.id)))),
            ("--tls-ca", text(dir.pki().join("ca.pem"))),
            ("--tls-crl", text(dir.pki().join("revoked.pem"))),
        ]);
    }
    if layout.keeps_backups(dir, node.id) {
        arguments.extend([("--backup-dir", text(dir.backups(node.id))), ("--backup-log-seconds", "1".to_string())]);
    }
    if !layout.witnesses.is_empty() {
        let every = "1".to_string();
        arguments.extend([("--witnesses", text(dir.audit_policy())), ("--witness-every", every)]);
    }
    match join {
        Some(address) => arguments.push(("--join", address.to_string())),
        None => arguments.extend([
            ("--cluster-id", layout.cluster_id.to_string()),
            ("--initial-members", layout.initial_members()),
            ("--records-groups", layout.records_groups.to_string()),
            ("--founding-file", text(dir.founding_digest())),
        ]),
    }
    let mut arguments: Vec<String> =
        arguments.into_iter().flat_map(|(flag, value)| [flag.to_string(), value]).collect();
    arguments.extend(layout.plain_text.then(|| "--plain-text".to_string()));
    arguments.push("--exit-with-stdin".to_string());
    arguments
}

/// What the nodes of a playground share.
pub(super) struct Machine {
    pub nodes: usize,
    pub archive: Option<PathBuf>,
}

impl Running {
    /// Starts a process; `exited` is notified when it exits.
    pub fn start(
        program: &Path,
        arguments: &[String],
        log: &Path,
        (id, generation): (u64, u64),
        exited: mpsc::UnboundedSender<Exited>,
    ) -> Result<Self, CliError> {
        Self::start_among(Machine { nodes: 1, archive: None }, program, arguments, log, (id, generation), exited)
    }

    /// As `start`, for one of several nodes that share the machine's memory and an audit archive.
    pub(super) fn start_among(
        Machine { nodes, archive }: Machine,
        program: &Path,
        arguments: &[String],
        log: &Path,
        (id, generation): (u64, u64),
        exited: mpsc::UnboundedSender<Exited>,
    ) -> Result<Self, CliError> {
        if let Some(dir) = log.parent() {
            std::fs::create_dir_all(dir).map_err(|error| CliError::path(dir, error))?;
        }
        let open = || {
            let file = OpenOptions::new().create(true).append(true).open(log)?;
            Ok((file.metadata()?.len(), file.try_clone()?, file))
        };
        let (log_from, out, err) = open().map_err(|error| CliError::path(log, error))?;
        let mut command = Command::new(program);
        command.env("PORTCULLIS_NODES_ON_MACHINE", nodes.max(1).to_string());
        // Use the environment variable: an older node would reject the flag.
        if let Some(archive) = archive.filter(|_| std::env::var_os("PORTCULLIS_ARCHIVE").is_none()) {
            let copy = archive.with_file_name("archive-copy");
            for (variable, archive_dir) in [("PORTCULLIS_ARCHIVE", archive), ("PORTCULLIS_ARCHIVE_COPY", copy)] {
                std::fs::create_dir_all(&archive_dir).map_err(|error| CliError::path(&archive_dir, error))?;
                command.env(variable, archive_dir);
            }
        }
        command.args(arguments).stdout(Stdio::from(out)).stderr(Stdio::from(err));
        let child = spawn(&mut command).map_err(|error| CliError::path(program, error))?;
        let pid = child.id().ok_or_else(|| CliError::Failed(format!("node {id} ended at once")))?;
        let (stop, stopped) = oneshot::channel();
        tokio::spawn(async move {
            let how = match watch(child, stopped).await {
                Ok(status) => status.to_string(),
                Err(error) => error.to_string(),
            };
            // The receiver is gone if the playground has stopped.
            let _ = exited.send(Exited { id, generation, how });
        });
        Ok(Self { pid, generation, started: Instant::now(), log_from, stop })
    }

    /// Asks the process to end.
    pub fn stop(self) {
        let _ = self.stop.send(());
    }
}

/// The last lines of a log after an offset, to explain why a node exited.
pub fn log_tail(log: &Path, from: u64) -> String {
    const BYTES: u64 = 4096;
    const LINES: usize = 8;
    let read = || {
        let mut file = File::open(log)?;
        let length = file.metadata()?.len();
        file.seek(SeekFrom::Start(from.max(length.saturating_sub(BYTES))))?;
        let mut bytes = Vec::new();
        file.take(BYTES).read_to_end(&mut bytes)?;
        Ok::<_, std::io::Error>(String::from_utf8_lossy(&bytes).into_owned())
    };
    let text = read().unwrap_or_default();
    let lines: Vec<&str> = text.lines().rev().take(LINES).collect();
    lines.into_iter().rev().map(|line| format!("  {line}")).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_process_exits_when_its_stdin_closes_and_the_exit_is_reported() {
        let dir = tempfile::tempdir().expect("directory");
        let (sender, mut receiver) = mpsc::unbounded_channel();
        let log = dir.path().join("node-1").join("log");
        let script = ["-c".to_string(), "echo up; cat; echo down".to_string()];
        let start = |generation| Running::start(Path::new("/bin/sh"), &script, &log, (1, generation), sender.clone());
        start(1).expect("starts").stop();
        let exited = receiver.recv().await.expect("heard");
        assert_eq!((exited.id, exited.generation), (1, 1));
        assert_eq!(log_tail(&log, 0), "  up\n  down");
        let second = start(2).expect("starts");
        assert_eq!(second.log_from, 8);
        second.stop();
        receiver.recv().await.expect("heard");
        assert_eq!(std::fs::read_to_string(&log).expect("reads"), "up\ndown\nup\ndown\n");
    }
}
