//! `upgrade`: which feature level the cluster is at, and raising it.

use cli_base::error::CliError;
use client::v1;
use model::access::function::Function;

use crate::context::Globals;
use crate::view::upgrade::Programs;

/// The commands about versions.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// Show the feature level, each node's version and the next step.
    Status,
    /// Raise the feature level. Nodes can then no longer be downgraded below it.
    Raise {
        /// The level, as `cluster upgrade status` names it.
        level: u32,
    },
}

const HELP: &str = "A new version writes only data that the old version can read until you raise the feature level. Upgrade one node at
a time: stop it (SIGTERM), start the new version and wait until it is ready. You can downgrade the same way until
the level is raised.

Example:
  portcullis cluster upgrade status
  portcullis cluster upgrade raise 4
JSON: {\"level\",\"nodes\":[{\"node\",\"address\",\"level\"|null,\"version\"|null}]}";

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let response = match command {
        Command::Status => globals.client_for(Function::ClusterStatus)?.upgrade_status().await?,
        Command::Raise { level } => {
            globals.client_for(Function::ClusterAdministration)?.raise_level(v1::RaiseLevelRequest { level }).await?
        }
    };
    globals.output.show(&Programs::from(response), Programs::to_text)
}
