//! `backup`: shows the status of backups, takes one, or signs a restore plan.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use cli_base::error::CliError;
use cli_base::files::write_atomically;
use cli_base::progress::Progress;
use client::{Client, Members};
use model::access::function::Function;
use model::audit::note::Note;
use model::base::limits::DEADLINE_MAX_MS;
use model::cluster::backup::sharded::{Assignment, PlanText, split_file};

use crate::context::Globals;
use crate::view::backup::{Approved, Coverage};
use crate::{discovery, signing_key};

/// The polling interval.
const POLL_INTERVAL: Duration = Duration::from_millis(300);
/// A node that takes longer counts as unreachable.
const REACH_TIMEOUT: Duration = Duration::from_secs(5);

/// The commands about backups.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// Show the newest backup of each node, and the time up to which each group is covered.
    Status,
    /// Start a backup on every node that keeps backups, and wait for completion.
    Now {
        /// Seconds to wait before exiting with code 1. Unfinished backups continue.
        #[arg(long, value_name = "SECONDS", default_value_t = 86_400)]
        wait: u64,
    },
    /// Review a restore plan's possible data loss and sign it with your signing key. Needs no cluster.
    Approve {
        /// Output of `portcullis-node restore plan`; the signature is added to this file.
        plan: PathBuf,
        /// Sign the plan. Without this flag it is only shown.
        #[arg(long)]
        accept_the_loss: bool,
    },
}

const HELP: &str = "A node started with --backup-dir backs up automatically: all state once a day, and the logs every few seconds.
`portcullis-node backup --help` checks backups, and `portcullis-node restore --help` restores them to a new cluster.

Examples:
  portcullis backup status
  portcullis backup now
  portcullis backup approve plan.txt --accept-the-loss
JSON: {\"nodes\":[{\"endpoint\",\"node\"|null,\"keeps\",\"newest\"|null,\"begun\"|null,\"complete_until\"|null,\"oldest\"|null,\"failure\"|null}],
       \"groups\":[{\"group\",\"nodes\",\"complete_until\"|null}],\"uncovered\"}";

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let backups = match command {
        Command::Status => status(&nodes(globals, Function::ClusterStatus).await?).await?,
        Command::Now { wait } => now(&nodes(globals, Function::ClusterAdministration).await?, wait).await?,
        Command::Approve { plan, accept_the_loss } => return approve(globals, &plan, accept_the_loss),
    };
    globals.output.show(&backups, Coverage::to_text)
}

fn endpoint(node: &Client) -> String {
    node.config().endpoints.concat()
}

async fn nodes(globals: &Globals, function: Function) -> Result<Vec<Client>, CliError> {
    let client = globals.client_with(function, Function::ClusterStatus).await?;
    discovery::members(&client, Members::WithReplicas, REACH_TIMEOUT).await
}

/// Fails if no node answers.
async fn status(nodes: &[Client]) -> Result<Coverage, CliError> {
    let answers = discovery::ask_all(nodes.iter().map(Client::backup_status)).await;
    discovery::check(&answers)?;
    Ok(Coverage::of(nodes.iter().map(endpoint).zip(answers).collect()))
}

async fn now(members: &[Client], wait: u64) -> Result<Coverage, CliError> {
    let before = status(members).await?;
    let nodes = Vec::from_iter(members.iter().flat_map(|it| it.per_endpoint(Duration::from_millis(DEADLINE_MAX_MS))));
    let mut waiting = Vec::new();
    for (node, _) in nodes.iter().zip(&before.backups.nodes).filter(|(_, backups_of_node)| backups_of_node.keeps) {
        waiting.push((node, node.take_backup().await?.now_ms));
    }
    if waiting.is_empty() {
        return Err(CliError::Failed("no reachable node keeps backups: start one with --backup-dir".to_string()));
    }
    let (begun, mut progress) = (Instant::now(), Progress::new("backup", waiting.len() as u64));
    for (done, (node, requested_ms)) in (0..).zip(waiting) {
        loop {
            match node.backup_status().await {
                Ok(status) if status.begun_ms >= requested_ms => break,
                Ok(status) if status.failed_ms >= requested_ms => {
                    return Err(CliError::Failed(format!(
                        "the backup of node {} failed: {}",
                        status.node, status.failure
                    )));
                }
                Err(error) if error.counts_against_account() => return Err(error.into()),
                _ if begun.elapsed().as_secs() >= wait => {
                    return Err(CliError::Failed(format!("not done after {wait} s: see `portcullis backup status`")));
                }
                _ => progress.set(done, || endpoint(node)),
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
    drop(progress);
    status(members).await
}

fn approve(globals: &Globals, path: &Path, is_accepted: bool) -> Result<(), CliError> {
    let text = cli_base::files::read_ledger(path).map_err(|error| CliError::path(path, error))?;
    let (signed, repairs) = split_file(&text);
    let mut note = Note::signed_or_not(signed.to_string())
        .map_err(|error| CliError::Usage(format!("{}: {error}", path.display())))?;
    let (plan, layout) = serde_json::from_str::<PlanText>(&note.text)
        .map_err(|error| CliError::Usage(format!("{} is not a restore plan: {error}", path.display())))?
        .into_parts();
    if layout.as_ref().is_some_and(|layout| layout.repairs_in(repairs).is_none()) {
        return Err(CliError::Usage(format!("the last line of {} is missing or was changed", path.display())));
    }
    if is_accepted {
        let missing =
            || CliError::Usage("the context names no signing key (`portcullis account signing-key`)".to_string());
        let signature = signing_key::read(&globals.acting()?.signing_key.ok_or_else(missing)?)?.sign(&note.text, 0);
        note = note.with(signature);
        note.signatures.sort_by(|one, other| one.name.cmp(&other.name));
        write_atomically(path, format!("{note}{repairs}").as_bytes())?;
    }
    let signed_by = note.signatures.into_iter().map(|signature| signature.name).collect();
    globals.output.show(&Reviewed { approved: Approved { plan, signed_by }, layout }, Reviewed::to_text)
}

/// A plan with its layout, if it has one.
#[derive(serde::Serialize)]
struct Reviewed {
    #[serde(flatten)]
    approved: Approved,
    #[serde(skip_serializing_if = "Option::is_none")]
    layout: Option<Assignment>,
}

impl Reviewed {
    fn to_text(&self) -> String {
        let mut lines = Vec::new();
        for (group, nodes) in self.layout.iter().flat_map(|layout| &layout.voters) {
            let nodes = Vec::from_iter(nodes.iter().map(ToString::to_string)).join(", ");
            lines.push(format!("{group} will vote on nodes {nodes}."));
        }
        lines.push(self.approved.to_text());
        lines.join("\n")
    }
}
