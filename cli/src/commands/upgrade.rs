//! `upgrade`: which feature level the cluster is at, and raising it.

use client::v1;
use model::access::function::Function;

use crate::context::Globals;
use crate::error::CliError;
use crate::view::upgrade::Programs;

/// The commands about versions.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// The cluster's feature level, the program of each node, and what is to be done next.
    Status,
    /// Let the cluster use what a level brings. There is no way back to a program below it.
    Raise {
        /// The level, as `upgrade status` names it.
        level: u32,
    },
}

const HELP: &str = "A new program writes nothing that the old one cannot read until the level is raised. So stop one node (SIGTERM), start
it with the new program, wait until it is ready, and go on to the next; until the level is raised, each can go back the same way.

Example:
  portcullis upgrade status
  portcullis upgrade raise 4
JSON: {\"level\",\"nodes\":[{\"node\",\"address\",\"level\"|null,\"version\"|null}]}";

/// Runs one of them.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let told = match command {
        Command::Status => globals.client_for(Function::ClusterStatus)?.upgrade_status().await?,
        Command::Raise { level } => {
            globals.client_for(Function::ClusterAdministration)?.raise_level(v1::RaiseLevelRequest { level }).await?
        }
    };
    globals.output.show(&Programs::from(told), Programs::to_text)
}
