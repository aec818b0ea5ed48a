//! `record table switch`: turns the entry rules on or off, or sets and clears the marks which record that the installation has
//! visa or travel authorisation data.

use cli_base::error::CliError;
use model::access::function::Function;
use model::access::reference::Entry;
use model::access::reference::entry_rules::{NAME, POSITIONS, SWITCH};

use super::file::File;
use crate::commands::records::lookout::change::Once;
use crate::context::Globals;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Switch the entry rules on or off.
    #[command(after_help = HELP)]
    Switch {
        /// The table.
        #[arg(value_parser = [NAME])]
        table: String,
        /// Whether inspections apply it, or whether the installation has all visas or travel authorisations.
        #[arg(value_parser = POSITIONS)]
        position: String,
        /// Fail with exit code 7 unless this is the current version [default: the latest].
        #[arg(long, value_name = "V")]
        expected_version: Option<u64>,
        #[command(flatten)]
        once: Once,
    },
}

const HELP: &str = r#"With visa-data, a traveller who needs a visa and has none on record gets COMPARE; an import of visas sets it too.
`on` is refused without it. `off`, no-visa-data and no-authorisation-data wait for a second person.
Example:
  portcullis record table switch entry-rules on
JSON: {"id","version","change","request_id"}."#;

pub(crate) async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let Command::Switch { table, position, expected_version, once } = command;
    let file = File { version: expected_version, entries: vec![Entry::new(position.as_str(), position.as_str())] };
    let client = globals.client_for(Function::ReferenceTables)?;
    super::put(globals, &client, SWITCH, file, once, &format!("switched {table} {position}")).await
}
