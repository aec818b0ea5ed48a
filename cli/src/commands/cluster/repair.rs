//! `cluster placement repair`: shows, pauses and resumes automatic repair.

use cli_base::error::CliError;
use model::access::function::Function;

use crate::context::Globals;
use crate::messages::to_json;
use crate::view::repair::to_text;

/// The subcommand that `command_line` adds to `placement`.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Show, pause or resume automatic repair and balancing.
    #[command(subcommand, after_help = HELP)]
    Repair(Verb),
}

/// What to do about repair.
#[derive(Debug, clap::Subcommand)]
pub enum Verb {
    /// Show the dead nodes, and what repair is doing or waiting for.
    Status,
    /// Begin no further move or split, such as during maintenance; one that is under way finishes.
    Pause,
    /// End a pause.
    Resume,
}

const HELP: &str = "\
A node is dead once it has been unreachable for the nodes' --repair-after-seconds. Other nodes then \
take its replicas, one group at a time. A sharded cluster also balances its nodes by bytes and \
splits large groups. Needs feature level 13.

JSON: {\"state\",\"paused\",\"dead\",\"moving\",\"waits\"}.

Examples:
  portcullis cluster placement repair status
  portcullis cluster placement repair pause";

/// Runs the command.
pub async fn run(globals: &Globals, Command::Repair(verb): Command) -> Result<(), CliError> {
    let function = if matches!(verb, Verb::Status) { Function::ClusterStatus } else { Function::ClusterAdministration };
    let client = globals.acting_for(function)?.client(globals.context_path()?)?;
    let response = match verb {
        Verb::Status => client.repair_status().await?,
        Verb::Pause => client.pause_repair().await?,
        Verb::Resume => client.resume_repair().await?,
    };
    globals.output.show(&to_json(&response)?, |_| to_text(&response))
}
