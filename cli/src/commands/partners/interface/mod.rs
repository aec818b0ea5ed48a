//! `interface`: declarations of partner interfaces, their status and their dead letters.

pub(super) mod declare;
mod letters;

use cli_base::error::CliError;
use client::{Client, v1};
use model::access::function::Function;
use serde_json::json;

use crate::commands::records::lookout::change::Once;
use crate::context::Globals;
use crate::messages::to_json;
use crate::view::interface as view;
use crate::view::record::Change;

const HELP: &str = "\
Needs interface-manage and feature level 9. Enabling an interface, or changing an enabled one, takes two people.
`portcullis service gateway` runs the enabled interfaces.

Examples:
  portcullis partner interface declare atf --agreement atf-isa --system atf-link --address https://atf.example/in --enable
  portcullis --as registrar partner interface approve atf --expected-version 1
  portcullis partner interface replay atf --all";

/// The commands about interfaces.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// List the built-in declarations; needs no cluster.
    Catalogue {
        /// Show only this entry. Its JSON is a valid file for `declare --file`.
        entry: Option<String>,
    },
    /// Create or change a declaration.
    ///
    /// The flags are applied to the declaration in force or, for a new name, to its catalogue entry. An empty value clears
    /// a field. This replaces any proposal.
    Declare(Box<declare::Args>),
    /// Approve another person's proposal.
    Approve {
        /// The interface.
        name: String,
        /// The version that you reviewed with `partner interface show`.
        #[arg(long, value_name = "V")]
        expected_version: u64,
        #[command(flatten)]
        once: Once,
    },
    /// Stop an interface at once, and withdraw any proposal.
    Disable {
        /// The interface.
        name: String,
        #[command(flatten)]
        once: Once,
    },
    /// List the declared interfaces with their status.
    List,
    /// Show a declaration with its status and any proposal.
    Show {
        /// The interface.
        name: String,
        /// Show an earlier version.
        #[arg(long, value_name = "V")]
        version: Option<u64>,
    },
    /// List what could not be received or delivered.
    DeadLetters {
        /// The interface.
        name: String,
        /// Show this dead letter with its content.
        id: Option<String>,
    },
    /// Have the gateway try dead letters again.
    Replay(letters::Selection),
    /// Permanently delete dead letters.
    Discard(letters::Discard),
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let (client, output) = (|| globals.client_for(Function::InterfaceManage), globals.output);
    match command {
        Command::Catalogue { entry: Some(name) } => output.show(&to_json(&declare::entry(&name)?)?, view::sheet),
        Command::Catalogue { entry: None } => {
            let entries = declare::catalogue()?;
            let rows = entries.iter().map(to_json).collect::<Result<Vec<_>, _>>()?;
            output.show(&json!({ "interfaces": rows }), |_| view::catalogue(&entries))
        }
        Command::Declare(args) => declare::run(globals, &client()?, *args).await,
        Command::Approve { name, expected_version, once } => {
            let client = client()?;
            let proposal = get(&client, &name, expected_version).await?.proposed;
            let missing = || CliError::Usage(format!("version {expected_version} of {name} has no proposal"));
            declare::put(globals, &client, proposal.ok_or_else(missing)?, expected_version, &once).await
        }
        Command::Disable { name, once } => {
            let client = client()?;
            let request = v1::DisableInterfaceRequest { request_id: once.id(&client), name: name.clone() };
            let change = Change::new(client.disable_interface(request.clone()).await?, request.request_id);
            output.show(&change, |_| format!("{name} is disabled"))
        }
        Command::List => {
            let list = client()?.list_interfaces(v1::ListInterfacesRequest {}).await?;
            output.show(&to_json(&list)?, |_| view::list(&list.interfaces))
        }
        Command::Show { name, version } => {
            output.show(&to_json(&get(&client()?, &name, version.unwrap_or(0)).await?)?, view::record)
        }
        Command::DeadLetters { name, id: None } => letters::list(globals, &client()?, name).await,
        Command::DeadLetters { name, id: Some(id) } => letters::show(globals, &client()?, name, id).await,
        Command::Replay(selection) => letters::replay(globals, &client()?, selection).await,
        Command::Discard(args) => letters::discard(globals, &client()?, args).await,
    }
}

async fn get(client: &Client, name: &str, version: u64) -> Result<v1::InterfaceRecord, CliError> {
    Ok(client.get_interface(v1::GetInterfaceRequest { name: name.into(), version }).await?)
}
