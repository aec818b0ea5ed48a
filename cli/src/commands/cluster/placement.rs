//! `placement`: which nodes vote in which group.

use std::path::Path;
use std::time::{Duration, Instant};

use cli_base::error::CliError;
use cli_base::output::note;
use cli_base::progress::Progress;
use client::{Client, v1};
use model::access::function::Function;

use crate::context::{Context, Globals};
use crate::discovery;
use crate::view::placement::{AuditGroup, Placement};

/// The polling interval.
const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// The commands about placement.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// Show node locations, voters and remaining placement steps.
    Status,
    /// Preview the steps of `apply` with the same flags.
    Plan(Wish),
    /// Apply a placement one safe step at a time and wait for completion.
    Apply {
        #[command(flatten)]
        wish: Wish,
        #[command(flatten)]
        wait: Wait,
    },
    /// Replace a failed node: `apply --add ADDRESS --remove NODE`.
    Replace {
        /// ID of the failed node.
        node: u64,
        /// HOST:PORT of a node that was started with --join, under a new number.
        #[arg(long, value_name = "ADDRESS")]
        with: String,
        #[command(flatten)]
        wait: Wait,
    },
    /// Add an audit group with voters in one region, to avoid cross-region latency there.
    #[command(after_help = AUDIT_HELP)]
    AddAuditGroup {
        /// Next group name, such as audit-1; an existing group is unchanged.
        group: String,
        /// Region, as in the nodes' --region; groups in the same region share its nodes.
        #[arg(long, value_name = "REGION")]
        region: String,
        /// Show the voters and log key without changing anything.
        #[arg(long)]
        dry_run: bool,
        #[command(flatten)]
        wait: Wait,
    },
}

const AUDIT_HELP: &str = "\
The region's nodes log their responses to this group, or to another while it is unavailable. Until a rebalance,
all nodes replicate it. Account and island events stay in audit-0. Give witnesses the new log's key first: nothing is published
until they have it. Audit groups cannot be removed, and permanent loss of the region requires a restore.

JSON: {\"group\",\"region\",\"added\",\"key\",\"voters\",\"abroad\"}.

Examples:
  portcullis cluster placement add-audit-group audit-1 --region west --dry-run
  portcullis cluster placement add-audit-group audit-1 --region west";

const HELP: &str =
    "Every node replicates every group until the first `cluster rebalance`; after it, only the voters do.
Voters are chosen from reachable nodes and spread across regions and zones. Nodes
at ports are a last resort, and current voters win ties. New voters catch up before old ones are removed. The
placement continues even if this command or the coordinating node stops.

Examples:
  portcullis cluster placement plan --voters 5 --add 10.2.0.1:7000 --add 10.3.0.1:7000
  portcullis cluster placement apply --add 10.1.0.9:7000";

/// The requested placement.
#[derive(Debug, Default, clap::Args)]
pub struct Wish {
    /// Voters per group, including the directory: 1, 3, 5 or 7 [default: last applied value, initially 3].
    #[arg(long, value_name = "N")]
    voters: Option<u32>,
    /// Keep audit-0's voters in this region to avoid cross-region latency there. If the region fails, every node
    /// becomes an island unless another audit group exists. An empty name spreads the voters again.
    #[arg(long, value_name = "REGION")]
    audit_region: Option<String>,
    /// HOST:PORT of a node that was started with --join (repeatable).
    #[arg(long, value_name = "ADDRESS")]
    add: Vec<String>,
    /// Node to remove permanently (repeatable).
    #[arg(long, value_name = "NODE")]
    remove: Vec<u64>,
}

/// How long to wait.
#[derive(Debug, clap::Args)]
pub struct Wait {
    /// Time to wait before exiting with code 1; 0 does not wait. The placement continues either way.
    #[arg(long, value_name = "SECONDS", default_value_t = 3_600)]
    wait: u64,
}

impl From<Wish> for v1::PlacementRequest {
    fn from(Wish { voters, audit_region, add, remove }: Wish) -> Self {
        Self { voters: voters.unwrap_or(0), audit_region, add, remove }
    }
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let function =
        if matches!(command, Command::Status) { Function::ClusterStatus } else { Function::ClusterAdministration };
    let (context, path) = (globals.acting_for(function)?, globals.context_path()?);
    let client = context.client(path)?;
    match &command {
        Command::Apply { wait, .. }
        | Command::Replace { wait, .. }
        | Command::AddAuditGroup { wait, dry_run: false, .. } => {
            wait.check(globals, &client).await?;
        }
        _ => {}
    }
    let placement = match command {
        Command::Status => client.placement_status().await?.into(),
        Command::Plan(wish) => client.plan_placement(wish.into()).await?.into(),
        Command::Apply { wish, wait } => apply(&client, context, path, wish, wait).await?,
        Command::Replace { node, with, wait } => {
            apply(&client, context, path, Wish { add: vec![with], remove: vec![node], ..Wish::default() }, wait).await?
        }
        Command::AddAuditGroup { group, region, dry_run, wait } => {
            let added =
                add_audit_group(&client, v1::AddAuditGroupRequest { group, region, plan: dry_run }, wait).await?;
            return globals.output.show(&added, AuditGroup::to_text);
        }
    };
    globals.output.show(&placement, Placement::to_text)
}

impl Wait {
    /// Fails before anything is ordered if the user could not wait for the result.
    pub(super) async fn check(&self, globals: &Globals, client: &Client) -> Result<(), CliError> {
        check_wait(globals, client, self.wait).await
    }
}

/// Waiting for a change polls its status, which needs a separate permission.
pub(super) async fn check_wait(globals: &Globals, client: &Client, seconds: u64) -> Result<(), CliError> {
    if seconds == 0 {
        return Ok(());
    }
    let (function, helper) = (Function::ClusterAdministration, Function::ClusterStatus);
    globals.require(client, function, helper, "it waits for the result unless you give --wait 0").await
}

async fn apply(client: &Client, context: Context, path: &Path, wish: Wish, wait: Wait) -> Result<Placement, CliError> {
    let (added, removed) = (wish.add.clone(), wish.remove.clone());
    let applied = Placement::from(client.apply_placement(wish.into()).await?);
    let silent = applied.nodes.iter().filter(|it| !it.alive && removed.contains(&it.node));
    silent.for_each(|it| note(super::rebalance::unchecked_spools(it.node)));
    follow(applied, context, path, &added, wait).await
}

/// Waits until a placement is reached. `added` holds `ADDRESS` or `ID=ADDRESS`.
pub(super) async fn follow(
    applied: Placement,
    mut context: Context,
    path: &Path,
    added: &[String],
    Wait { wait }: Wait,
) -> Result<Placement, CliError> {
    // Poll every node, including new ones: a node that is being removed gets no further updates.
    let added = added.iter().filter_map(|named| named.rsplit('=').next());
    let directory = applied.groups.iter().find(|it| it.group == "directory");
    let voters = applied.nodes.iter().filter(|it| directory.is_some_and(|group| group.wanted.contains(&it.node)));
    for address in added.chain(voters.map(|it| it.address.as_str())) {
        context.endpoints.retain(|known| known != address);
        context.endpoints.push(address.to_string());
    }
    if wait == 0 {
        return Ok(applied);
    }
    applied.steps.iter().for_each(|step| note(step.to_line()));
    let (all, begun) = (applied.steps.len() as u64, Instant::now());
    let (mut progress, mut left) = (Progress::new("placement", all), String::new());
    let nodes = context.client(path)?.per_endpoint(Duration::from_secs(5));
    while begun.elapsed().as_secs() < wait {
        let statuses = discovery::ask_all(nodes.iter().map(Client::placement_status)).await;
        discovery::refusal(&statuses)?;
        let statuses = statuses.into_iter().flatten().map(Placement::from).filter(|now| now.id == applied.id);
        let is_finished = |now: &Placement| matches!(now.state.as_str(), "reached" | "degraded");
        if let Some(now) = statuses.min_by_key(|now| (!is_finished(now), now.steps.len())) {
            if is_finished(&now) {
                return Ok(now);
            }
            left = now.waits.or_else(|| now.steps.first().map(|step| step.to_line())).unwrap_or_default();
            progress.set(all.saturating_sub(now.steps.len() as u64), || left.clone());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Err(CliError::Failed(format!(
        "not reached after {wait} s ({left}); it continues in the background: see `portcullis cluster placement status`"
    )))
}

/// Adds an audit group, and waits until it has a leader and, under full replication, every node is a member.
async fn add_audit_group(
    client: &Client,
    message: v1::AddAuditGroupRequest,
    Wait { wait }: Wait,
) -> Result<AuditGroup, CliError> {
    let v1::AddAuditGroupResponse { key, voters, abroad } = client.add_audit_group(message.clone()).await?;
    let (v1::AddAuditGroupRequest { group, region, plan }, begun) = (message, Instant::now());
    let waits = !plan && wait > 0;
    let is_partial = waits && client.shares().await.is_ok_and(|shares| shares.partial);
    let has_leader_and_members = |now: v1::PlacementResponse| {
        let has_all = |it: &v1::PlacedGroup| is_partial || it.voters.len() + it.learners.len() == now.nodes.len();
        now.groups.iter().any(|it| it.group == group && it.leader != 0 && has_all(it))
    };
    let is_done = async || {
        let status = client.placement_status().await;
        discovery::refusal([&status])?;
        Ok::<_, CliError>(status.is_ok_and(has_leader_and_members))
    };
    while waits && !is_done().await? {
        if begun.elapsed().as_secs() >= wait {
            let text = format!(
                "{group} does not have all members after {wait} s; it continues in the background: see \
                     `portcullis cluster placement status`"
            );
            return Err(CliError::Failed(text));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(AuditGroup { group, region, added: !plan, key, voters, abroad })
}
