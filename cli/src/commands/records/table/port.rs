//! `port add`: adds one row to the table of ports.

use cli_base::error::CliError;
use cli_base::output::note;
use client::convert::reference::entry_to;
use client::{Client, v1};
use model::access::function::Function;
use model::access::reference::{Entry, TIME_ZONE, TableName};
use model::base::error::RefusalCode;
use model::base::zone::Zone;
use serde::Serialize;

use crate::context::Globals;

/// How many times the table is read and written while others change it.
const ATTEMPTS: u32 = 5;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Add a port of entry.
    #[command(subcommand)]
    Port(Verb),
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Verb {
    /// Add one port to the table of ports, and keep the others.
    #[command(after_help = HELP)]
    Add(Add),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Add {
    /// The code with which officers sign in.
    code: String,
    /// The name that pages and reports show.
    name: String,
    /// IANA time zone, such as America/Chicago; stays are counted by the date at the port.
    #[arg(long, value_name = "ZONE", value_parser = time_zone)]
    time_zone: String,
    /// State or province.
    #[arg(long)]
    state: Option<String>,
}

const HELP: &str = r#"It is safe to repeat. To change or retire a port, use `record table import`.
Example:
  portcullis record port add 9901 "Old Bridge" --time-zone America/Chicago --state TX
JSON: {"code","version","change"}; the version is the table's, and the change is "created" or "unchanged"."#;

#[derive(Serialize)]
struct Added {
    code: String,
    version: u64,
    change: &'static str,
}

fn time_zone(text: &str) -> Result<String, String> {
    Zone::named(TIME_ZONE, text).map(|_| text.to_string()).map_err(|error| error.reason)
}

pub(crate) async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let Command::Port(Verb::Add(Add { code, name, time_zone, state })) = command;
    let mut port = Entry::new(code.trim(), name.trim()).with(TIME_ZONE, &time_zone);
    port.fields.extend(state.map(|state| ("state".to_string(), state)));
    port.validate()?;
    let client = globals.client_for(Function::ReferenceTables)?;
    let mut attempt = 1;
    let added = loop {
        match add(&client, &port).await {
            Err(CliError::Client(error)) if error.code == RefusalCode::StaleVersion.code() && attempt < ATTEMPTS => {
                attempt += 1;
            }
            Err(CliError::Client(error)) if error.outcome_unknown => {
                note("run the same command again; it needs no request id");
                return Err(error.into());
            }
            added => break added?,
        }
    };
    globals.output.show(&added, |Added { code, version, change }| {
        format!(
            "port {code} {change}; the table of ports is at version {version}\n\
             To station an officer there:\n  \
             a new account:    portcullis user add USER --role officer --port {code}\n  \
             an existing one:  portcullis user stations USER --port {code}   (repeat --port for each station to keep)"
        )
    })
}

/// Replaces the version that it read, so that a change in between is refused instead of overwritten.
async fn add(client: &Client, port: &Entry) -> Result<Added, CliError> {
    let (table, code) = (TableName::Ports.code(), port.code.clone());
    let (version, stored) = super::current(client, table).await?;
    match stored.iter().find(|it| it.code.eq_ignore_ascii_case(&code)) {
        None => {}
        Some(known) if known == port => return Ok(Added { code, version, change: "unchanged" }),
        Some(known) => {
            return Err(CliError::Usage(format!(
                "port {} exists already, as {}; to change it, see `portcullis record table import --help`",
                known.code, known.text
            )));
        }
    }
    let message = v1::PutTableRequest {
        request_id: client.new_request_id().to_string(),
        table: table.to_string(),
        expected_version: version,
        entries: stored.iter().chain([port]).map(entry_to).collect(),
    };
    Ok(Added { code, version: client.put_table(message).await?.version, change: "created" })
}
