//! `placement`: which nodes vote in which group.

use std::path::Path;
use std::time::{Duration, Instant};

use client::{Client, v1};
use model::access::function::Function;

use crate::context::{Context, Globals};
use crate::error::CliError;
use crate::output::note;
use crate::progress::Progress;
use crate::view::placement::{AuditGroup, Placement};

/// Between two looks at how far it is.
const LOOK: Duration = Duration::from_millis(300);

/// The commands about placement.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// Where the nodes stand, who votes, and what is left of the placement that was applied last.
    Status,
    /// The steps that `apply` would take with the same flags; nothing changes.
    Plan(Wish),
    /// Take the steps, one safe step at a time, and wait for the last.
    Apply {
        #[command(flatten)]
        wish: Wish,
        #[command(flatten)]
        wait: Wait,
    },
    /// Put a new node in the place of a dead one: `apply --add ADDRESS --remove NODE`.
    Replace {
        /// The dead node's number.
        node: u64,
        /// HOST:PORT of a node that was started with --join, under a new number.
        #[arg(long, value_name = "ADDRESS")]
        with: String,
        #[command(flatten)]
        wait: Wait,
    },
    /// Give a region an audit log of its own, with its voters there, so that its answers wait for no other region.
    #[command(after_help = AUDIT_HELP)]
    AddAuditGroup {
        /// The next one, such as audit-1; one that is there stays as it is.
        group: String,
        /// As its nodes were started with; several groups of one region share its nodes.
        #[arg(long, value_name = "REGION")]
        region: String,
        /// Say who would vote, and the key of the log; nothing changes.
        #[arg(long)]
        dry_run: bool,
        #[command(flatten)]
        wait: Wait,
    },
}

const AUDIT_HELP: &str = "\
The nodes of the region give it the events of their answers, and another group while it is lost; every other node keeps a copy. Events of changes
and of islands stay with audit-0. Nothing of the new log is published before the witnesses know its key: give it to them first. A group is
never removed, and a region that is lost for good takes a restore.

JSON: {\"group\",\"region\",\"added\",\"key\",\"voters\",\"abroad\"}.

Examples:
  portcullis placement add-audit-group audit-1 --region west --dry-run
  portcullis placement add-audit-group audit-1 --region west";

const HELP: &str =
    "Every node holds a copy of every group. Voters are chosen among those that answer: in as many regions and zones as
there are, at a port only where too few others can, and those that vote already where it is all the same. A group gains
its new voters, caught up, before it loses an old one. The cluster takes the steps by itself, also when this command or
the node that takes them dies.

Examples:
  portcullis placement plan --voters 5 --add 10.2.0.1:7000 --add 10.3.0.1:7000
  portcullis placement replace 3 --with 10.1.0.9:7000";

/// What is wished.
#[derive(Debug, Default, clap::Args)]
pub struct Wish {
    /// Voters of each group: 1, 3, 5 or 7; as it was applied last if left out, at first 3.
    #[arg(long, value_name = "N")]
    voters: Option<u32>,
    /// Keep the voters of audit-0 in this region, so that answers there wait for no other. Without that region every node is an
    /// island, unless there is another audit group. An empty name spreads them again.
    #[arg(long, value_name = "REGION")]
    audit_region: Option<String>,
    /// HOST:PORT of a node that was started with --join; may be given several times.
    #[arg(long, value_name = "ADDRESS")]
    add: Vec<String>,
    /// A node that leaves for good; may be given several times.
    #[arg(long, value_name = "NODE")]
    remove: Vec<u64>,
}

/// How long it is watched.
#[derive(Debug, clap::Args)]
pub struct Wait {
    /// Watch for so long, and end with exit code 1 if it is not reached by then; 0: not at all. It goes on in any case.
    #[arg(long, value_name = "SECONDS", default_value_t = 3_600)]
    wait: u64,
}

impl From<Wish> for v1::PlacementRequest {
    fn from(Wish { voters, audit_region, add, remove }: Wish) -> Self {
        Self { voters: voters.unwrap_or(0), audit_region, add, remove }
    }
}

/// Runs one of them.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let function =
        if matches!(command, Command::Status) { Function::ClusterStatus } else { Function::ClusterAdministration };
    let (context, path) = (globals.acting_for(function)?, globals.context_path()?);
    let client = context.client(path)?;
    let placement = match command {
        Command::Status => client.placement_status().await?.into(),
        Command::Plan(wish) => client.plan_placement(wish.into()).await?.into(),
        Command::Apply { wish, wait } => apply(&client, (context, path), wish, wait).await?,
        Command::Replace { node, with, wait } => {
            apply(&client, (context, path), Wish { add: vec![with], remove: vec![node], ..Wish::default() }, wait)
                .await?
        }
        Command::AddAuditGroup { group, region, dry_run, wait } => {
            let added =
                add_audit_group(&client, v1::AddAuditGroupRequest { group, region, plan: dry_run }, wait).await?;
            return globals.output.show(&added, AuditGroup::to_text);
        }
    };
    globals.output.show(&placement, Placement::to_text)
}

async fn apply(
    client: &Client,
    (mut context, path): (Context, &Path),
    wish: Wish,
    Wait { wait }: Wait,
) -> Result<Placement, CliError> {
    // Every node is watched, the new ones too: one that is being removed hears no more of how it goes on.
    context.endpoints.retain(|known| !wish.add.contains(known));
    context.endpoints.extend(wish.add.iter().cloned());
    let applied = Placement::from(client.apply_placement(wish.into()).await?);
    if wait == 0 {
        return Ok(applied);
    }
    applied.steps.iter().for_each(|step| note(step.to_line()));
    let (all, begun) = (applied.steps.len() as u64, Instant::now());
    let (mut progress, mut left) = (Progress::new("placement", all), String::new());
    let nodes = context.client(path)?.per_endpoint(Duration::from_secs(5));
    while begun.elapsed().as_secs() < wait {
        let told = futures_util::future::join_all(nodes.iter().map(Client::placement_status)).await;
        let told = told.into_iter().flatten().map(Placement::from).filter(|now| now.id == applied.id);
        if let Some(now) = told.min_by_key(|now| (now.state != "reached", now.steps.len())) {
            if now.state == "reached" {
                return Ok(now);
            }
            left = now.waits.or_else(|| now.steps.first().map(|step| step.to_line())).unwrap_or_default();
            progress.set(all.saturating_sub(now.steps.len() as u64), || left.clone());
        }
        tokio::time::sleep(LOOK).await;
    }
    Err(CliError::Failed(format!("not reached after {wait} s ({left}); it goes on: see `portcullis placement status`")))
}

/// Adds it, and waits until it has a leader and every node is a member.
async fn add_audit_group(
    client: &Client,
    message: v1::AddAuditGroupRequest,
    Wait { wait }: Wait,
) -> Result<AuditGroup, CliError> {
    let v1::AddAuditGroupResponse { key, voters, abroad } = client.add_audit_group(message.clone()).await?;
    let (v1::AddAuditGroupRequest { group, region, plan }, begun) = (message, Instant::now());
    let is_whole = |now: v1::PlacementResponse| {
        let has_all = |it: &v1::PlacedGroup| it.voters.len() + it.learners.len() == now.nodes.len();
        now.groups.iter().any(|it| it.group == group && it.leader != 0 && has_all(it))
    };
    while !plan && wait > 0 && !client.placement_status().await.is_ok_and(is_whole) {
        if begun.elapsed().as_secs() >= wait {
            let text =
                format!("{group} has not all members after {wait} s; it goes on: see `portcullis placement status`");
            return Err(CliError::Failed(text));
        }
        tokio::time::sleep(LOOK).await;
    }
    Ok(AuditGroup { group, region, added: !plan, key, voters, abroad })
}
