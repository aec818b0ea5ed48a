//! `slots`: adds records groups and moves records between them.

use std::time::{Duration, Instant};

use cli_base::error::CliError;
use cli_base::progress::Progress;
use client::{Client, v1};
use model::access::function::Function;

use crate::context::Globals;
use crate::view::slots::Slots;

/// The polling interval.
const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// The commands about slots.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// Show slots per group, the most written slots and the progress of the last move.
    Status,
    /// Add a records group without slots.
    AddGroup {
        /// Next group name, such as records-2; an existing group is unchanged.
        group: String,
        #[command(flatten)]
        wait: Wait,
    },
    /// Move slots to a group, a few at a time, and wait for the last.
    Move {
        /// Destination group.
        #[arg(long, value_name = "GROUP")]
        to: String,
        /// Slots to move, such as 0-99,512 [default: enough to give the group an even share].
        #[arg(long, value_name = "SLOTS")]
        slots: Option<String>,
        /// Maximum rows copied per second; a record has two or more [default: 2000].
        #[arg(long, value_name = "ROWS", value_parser = clap::value_parser!(u32).range(1..))]
        rate: Option<u32>,
        /// List the slots without moving them.
        #[arg(long)]
        dry_run: bool,
        #[command(flatten)]
        wait: Wait,
    },
    /// Move half of a group's slots to a new group by snapshot, and wait for the last.
    Split {
        /// Group to split, such as records-0.
        group: String,
        #[command(flatten)]
        wait: Wait,
    },
    /// Remove a records group that has no slots, and delete its data.
    RemoveGroup {
        /// Group to remove; its name cannot be used again.
        group: String,
        /// Remove it even if it has unread notices.
        #[arg(long)]
        discard_notices: bool,
    },
    /// Cancel the remaining transfers; completed transfers are kept.
    Stop {
        #[command(flatten)]
        wait: Wait,
    },
}

const HELP: &str =
    "Each record belongs to one of 1,024 slots, and each slot to one records group. Writes continue while a slot is
copied and pause only for the final comparison and transfer. Queries never pause. The move continues even if this
command or the coordinating node stops. To undo a move, move the same slots back.

Examples:
  portcullis cluster slots split records-0
  portcullis cluster slots add-group records-2
  portcullis cluster slots move --to records-2
  portcullis cluster slots move --to records-0 --slots 17,400-420 --rate 500";

/// How long to wait.
#[derive(Debug, clap::Args)]
pub struct Wait {
    /// Time to wait before exiting with code 1; 0 does not wait. The move continues either way.
    #[arg(long, value_name = "SECONDS", default_value_t = 86_400)]
    wait: u64,
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let function =
        if matches!(command, Command::Status) { Function::ClusterStatus } else { Function::ClusterAdministration };
    let client = globals.client_for(function)?;
    match &command {
        Command::AddGroup { wait, .. }
        | Command::Move { wait, dry_run: false, .. }
        | Command::Split { wait, .. }
        | Command::Stop { wait } => super::placement::check_wait(globals, &client, wait.wait).await?,
        _ => {}
    }
    let slots = match command {
        Command::Status => client.slots_status().await?.into(),
        Command::AddGroup { group, wait } => {
            let response = client.add_group(v1::AddGroupRequest { group: group.clone() }).await?;
            let is_group_ready = |now: &Slots| now.groups.iter().any(|it| it.group == group && it.waits.is_none());
            watch(&client, response.into(), wait, is_group_ready).await?
        }
        Command::Move { to, slots, rate, dry_run: plan, wait } => {
            let message = v1::MoveSlotsRequest { to, slots: slots.unwrap_or_default(), rate: rate.unwrap_or(0), plan };
            watch(&client, client.move_slots(message).await?.into(), wait, |now| !now.is_moving()).await?
        }
        Command::Split { group, wait } => {
            let response = client.split_group(v1::SplitGroupRequest { group }).await?;
            watch(&client, response.into(), wait, |now| !now.is_moving()).await?
        }
        Command::RemoveGroup { group, discard_notices } => {
            client.remove_group(v1::RemoveGroupRequest { group, discard_notices }).await?.into()
        }
        Command::Stop { wait } => {
            watch(&client, client.stop_move().await?.into(), wait, |now| !now.is_moving()).await?
        }
    };
    globals.output.show(&slots, Slots::to_text)
}

async fn watch(
    client: &Client,
    mut now: Slots,
    Wait { wait }: Wait,
    is_over: impl Fn(&Slots) -> bool,
) -> Result<Slots, CliError> {
    let (begun, ordered) = (Instant::now(), now.last.clone().filter(|_| now.is_moving()));
    let mut progress = ordered.as_ref().map(|ordered| Progress::new("slots", ordered.count.into()));
    while wait > 0 && !is_over(&now) {
        if begun.elapsed().as_secs() >= wait {
            return Err(CliError::Failed(format!(
                "not finished after {wait} s; it continues in the background: see `portcullis cluster slots status`"
            )));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        let response = client.slots_status().await;
        crate::discovery::refusal([&response])?;
        let Ok(response) = response.map(Slots::from) else { continue };
        // A lagging node may still report the previous move.
        if ordered.as_ref().is_none_or(|ordered| response.last.as_ref().is_some_and(|last| last.id >= ordered.id)) {
            now = response;
        }
        if let (Some(progress), Some(last)) = (&mut progress, &now.last) {
            progress.set(last.moved.into(), || last.state.clone());
        }
    }
    Ok(now)
}
