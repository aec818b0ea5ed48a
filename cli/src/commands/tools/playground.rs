//! `playground`: a cluster on this machine.

use std::path::{Path, PathBuf};
use std::time::Duration;

use cli_base::error::CliError;
use cli_base::output::note;
use cli_base::system::{SystemClock, SystemEntropy};
use model::base::time::Clock;
use serde::Serialize;
use tokio::sync::mpsc;

use crate::context::{Context, Globals};
use crate::playground::control::{self, Reply, Request};
use crate::playground::layout::{Dir, Layout, Site};
use crate::playground::node;
use crate::playground::setup::{Setup, clear_unfinished};
use crate::playground::supervisor::{self, Settings};
use crate::playground::web::{Web, WebFlags};

const NODES_MAX: u64 = 9;
const RECORDS_GROUPS_MAX: u16 = 64;

/// Flags of `playground`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP, args_conflicts_with_subcommands = true)]
pub struct Args {
    #[command(subcommand)]
    pub command: Option<Command>,
    /// Nodes of a new cluster [default: 3].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=NODES_MAX))]
    pub nodes: Option<u64>,
    /// Groups that share the records of a new cluster [default: 2].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=i64::from(RECORDS_GROUPS_MAX)))]
    pub records_groups: Option<u16>,
    /// New cluster only: keep every group on every node. By default, more than three nodes are rebalanced.
    #[arg(long)]
    pub full_replication: bool,
    /// Data directory [default: a temporary directory, deleted on exit].
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// File to create when the cluster is ready; deleted on exit.
    #[arg(long, value_name = "FILE")]
    pub ready_file: Option<PathBuf>,
    /// New cluster only: disable TLS, authentication and authorisation, for comparisons.
    #[arg(long)]
    pub plain_text: bool,
    /// Back up each node to DIR/backup-ID, with log backups every second.
    #[arg(long)]
    pub backups: bool,
    /// New cluster only: multiplier for user and agency rate limits [default: 1000].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub rate_factor: Option<u32>,
    /// Restart nodes automatically when they exit.
    #[arg(long)]
    pub restart: bool,
    /// Maximum time to wait for the cluster to become ready.
    #[arg(long, value_name = "SECONDS", default_value_t = 120)]
    pub ready_within: u64,
    #[command(flatten)]
    pub web: WebFlags,
}

const HELP: &str = r#"Runs until Ctrl-C or SIGTERM, then stops all nodes cleanly. Start it on the same directory to resume with the same
data. A killed node stays down until `restart-node`, unless you use --restart; the other nodes keep running.

The ready file: {"context": "path of a context file", "nodes": [{"id","pid","grpc","http"}], "portal": URL,
"yente": {"url","api_key"}}; the last two are absent with --no-portal or --plain-text. --gateway adds
"gateway": {"dir","carrier","feed","http"}. Each node's log is DIR/node-N/log. The node's program is
portcullis-node beside this one, or PORTCULLIS_NODE.

Examples:
  portcullis playground --nodes 3 --data-dir /tmp/demo --ready-file /tmp/demo-ready.json
  portcullis --context /tmp/demo/context.json playground restart-node 2"#;

/// Commands for a running playground.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum Command {
    /// Restart a stopped node; prints {"id","pid"}.
    RestartNode { id: u64 },
    /// Start another node, to be added with `cluster placement apply --add`.
    AddNode {
        id: u64,
        #[command(flatten)]
        site: Site,
    },
}

#[derive(Serialize)]
struct Restarted {
    id: u64,
    pid: u32,
}

#[derive(Serialize)]
struct Added {
    id: u64,
    pid: u32,
    grpc: String,
    http: String,
}

/// Starts a playground, or controls a running one.
pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    match args.command {
        None => start(globals, args, None).await,
        Some(command) => send_command(globals, command).await,
    }
}

async fn send_command(globals: &Globals, command: Command) -> Result<(), CliError> {
    let path = globals.context_path()?;
    let playground = Context::read(path)?.playground;
    let control = playground
        .ok_or_else(|| CliError::Usage(format!("{}: is not the context of a playground", path.display())))?
        .control;
    let request = match command.clone() {
        Command::RestartNode { id } => Request::RestartNode { id },
        Command::AddNode { id, site } => Request::AddNode { id, site },
    };
    match (control::ask(&control, &request).await?, command) {
        (Reply::Started { id, pid, .. }, Command::RestartNode { .. }) => {
            globals.output.show(&Restarted { id, pid }, |node| format!("node {} runs as pid {}", node.id, node.pid))
        }
        (Reply::Started { id, pid, grpc, http }, Command::AddNode { .. }) => {
            globals.output.show(&Added { id, pid, grpc, http }, |node| {
                format!(
                    "node {} runs as pid {}; add it with: portcullis cluster placement apply --add {}",
                    node.id, node.pid, node.grpc
                )
            })
        }
        (Reply::Error(error), _) => Err(CliError::Failed(error)),
    }
}

/// Runs a one-node cluster in a directory until `job` has finished. The job is given the path of the context file.
pub(crate) async fn with_node(
    globals: &Globals,
    dir: &Path,
    job: impl AsyncFnOnce(PathBuf) -> Result<(), CliError>,
) -> Result<(), CliError> {
    let args = Args {
        command: None,
        nodes: Some(1),
        records_groups: Some(1),
        full_replication: false,
        data_dir: Some(dir.to_path_buf()),
        ready_file: None,
        plain_text: false,
        backups: false,
        rate_factor: None,
        restart: false,
        ready_within: 120,
        web: WebFlags { no_portal: true, ..WebFlags::default() },
    };
    let (owner, mut ready) = mpsc::channel(1);
    let mut node = std::pin::pin!(start(globals, args, Some(owner)));
    let result = tokio::select! {
        ended = &mut node => return ended.and(Err(CliError::Failed("interrupted".into()))),
        Some(result) = async { Some(job(ready.recv().await?).await) } => result,
    };
    drop(ready);
    result.and(node.await)
}

async fn start(globals: &Globals, args: Args, owner: Option<mpsc::Sender<PathBuf>>) -> Result<(), CliError> {
    let Args { nodes, records_groups, data_dir, ready_file, plain_text, rate_factor, backups, .. } = args;
    let Args { full_replication, restart, ready_within, web, .. } = args;
    let program = node::program()?;
    let entropy = SystemEntropy::open().map_err(|error| CliError::io("randomness", error))?;
    // The temporary directory is removed when this function returns.
    let temporary = match &data_dir {
        Some(_) => None,
        None => {
            let created = tempfile::Builder::new().prefix("portcullis-").tempdir();
            Some(created.map_err(|error| CliError::io("temporary directory", error))?)
        }
    };
    let path = match (&data_dir, &temporary) {
        (Some(path), _) => path.clone(),
        (None, Some(created)) => created.path().to_path_buf(),
        (None, None) => return Err(CliError::Failed("no directory".to_string())),
    };
    if temporary.is_some() {
        note(format!("data in {} (temporary; --data-dir DIR keeps it)", path.display()));
    }
    std::fs::create_dir_all(&path).map_err(|error| CliError::path(&path, error))?;
    let dir = Dir(path.canonicalize().map_err(|error| CliError::path(&path, error))?);
    refuse_second(&dir).await?;
    clear_unfinished(&dir)?;
    let (layout, fresh, setup) = match Layout::read(&dir)? {
        Some(layout) => {
            same("--nodes", nodes, layout.initial().count() as u64)?;
            same("--records-groups", records_groups, layout.records_groups)?;
            same("--rate-factor", rate_factor, layout.rate_factor)?;
            same("--plain-text", plain_text.then_some(true), layout.plain_text)?;
            same("--backups", backups.then_some(true), layout.backups)?;
            (layout, false, None)
        }
        None => {
            let mut layout = Layout::unsaved(nodes.unwrap_or(3), records_groups.unwrap_or(2), &entropy)?;
            (layout.plain_text, layout.backups) = (plain_text, backups);
            layout.rate_factor = rate_factor.unwrap_or(layout.rate_factor);
            // `init` needs TLS, and a node of this release.
            let setup = if plain_text || std::env::var_os("PORTCULLIS_NODE").is_some() {
                layout.save_with_secrets(&dir, &entropy)?;
                None
            } else {
                Some(Box::pin(Setup::begin(&dir, &mut layout, entropy)).await?)
            };
            (layout, true, setup)
        }
    };
    // Socket paths have a short length limit. If the directory's path is too long, the socket is created elsewhere and
    // the context records its location.
    let socket_dir = match dir.control() {
        Some(_) => None,
        None => {
            let created = tempfile::Builder::new().prefix("portcullis-").tempdir_in("/tmp");
            Some(created.map_err(|error| CliError::io("directory of the control socket", error))?)
        }
    };
    let control = match (dir.control(), &socket_dir) {
        (Some(path), _) => path,
        (None, Some(created)) => created.path().join("control.sock"),
        (None, None) => return Err(CliError::Failed("no usable directory for the control socket".to_string())),
    };
    let (sender, requests) = mpsc::channel(8);
    control::serve(&control, sender)?;
    if setup.is_none() {
        layout.write_contexts(&dir, &layout.authority(&dir, SystemClock.now(), &entropy)?, &control)?;
    }
    let witnesses = layout.witnesses(&dir, &entropy)?;
    let ready_file = ready_file.map(|path| absolute(&path)).transpose()?;
    let web = Web::new(web, &layout);
    let rebalances = fresh && !full_replication && layout.nodes.len() > 3;
    let result = supervisor::run_for(
        Settings {
            dir,
            layout,
            fresh,
            program,
            control: control.clone(),
            ready_file,
            ready_within: Duration::from_secs(ready_within),
            restart,
            output: globals.output,
            entropy,
            witnesses,
        },
        web,
        requests,
        owner,
        setup,
        rebalances,
    )
    .await;
    let _ = std::fs::remove_file(&control);
    result
}

fn absolute(path: &Path) -> Result<PathBuf, CliError> {
    std::path::absolute(path).map_err(|error| CliError::path(path, error))
}

/// Two playgrounds on one directory would fight over its nodes.
async fn refuse_second(dir: &Dir) -> Result<(), CliError> {
    if !dir.context().exists() {
        return Ok(());
    }
    match Context::read(&dir.context())?.playground {
        Some(playground) if control::is_running(&playground.control).await => {
            Err(CliError::Failed(format!("a playground runs on {} already", dir.0.display())))
        }
        _ => Ok(()),
    }
}

/// A flag that contradicts the existing directory is an error.
fn same<T: PartialEq + std::fmt::Display>(flag: &str, given: Option<T>, stored: T) -> Result<(), CliError> {
    match given {
        Some(given) if given != stored => {
            Err(CliError::flag(flag, format!("is {given}, the cluster in the directory has {stored}")))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flag_must_agree_with_the_directory() {
        assert!(same("--nodes", None, 3).is_ok() && same("--nodes", Some(3), 3).is_ok());
        assert_eq!(same("--nodes", Some(5), 3).expect_err("differs").exit(), cli_base::error::Exit::Usage);
    }

    #[tokio::test]
    async fn a_second_playground_is_refused_only_while_the_first_runs() {
        let temp = tempfile::tempdir().expect("directory");
        let dir = Dir(temp.path().to_path_buf());
        refuse_second(&dir).await.expect("none");
        let entropy = SystemEntropy::open().expect("entropy");
        let layout = Layout::create(&dir, 1, 1, &entropy).expect("creates");
        let control = temp.path().join("control.sock");
        let authority = layout.authority(&dir, SystemClock.now(), &entropy).expect("makes");
        layout.write_contexts(&dir, &authority, &control).expect("writes");
        refuse_second(&dir).await.expect("none runs");
        let (sender, _requests) = mpsc::channel(1);
        control::serve(&control, sender).expect("listens");
        assert!(refuse_second(&dir).await.is_err());
    }
}
