//! `table`: the codes that records and officers use, what each means, and the next version of a table.

pub mod file;
pub(crate) mod port;
mod preview;
pub(crate) mod switch;

use std::path::PathBuf;

use cli_base::error::CliError;
use cli_base::output::{confirm, note};
use client::{Client, v1};
use model::access::function::Function;
use model::access::reference::{self, Entry, TableName, entry_rules};
use model::base::error::Invalid;

use self::preview::Preview;
use super::lookout::change::Once;
use crate::context::Globals;
use crate::view::record::Change;
use crate::view::table::{Table, Tables};

/// The commands about reference tables.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = help())]
pub enum Command {
    /// List tables with their size and last update.
    List,
    /// Show a table's codes and their meanings.
    #[command(after_help = SHOW_HELP)]
    Show(Show),
    /// Replace a table from a file.
    #[command(after_help = IMPORT_HELP)]
    Import(Import),
}

fn help() -> String {
    let all = TableName::ALL.iter().map(|name| (name.code(), name.about()));
    let line = |(name, about): (&str, &str)| format!("  {name:<21} {about}");
    let tables: Vec<String> = all.chain([(entry_rules::NAME, entry_rules::ABOUT)]).map(line).collect();
    format!(
        "Tables:\n{}\nUntil imported, a table has built-in codes. Every imported version is kept.",
        tables.join("\n")
    )
}

/// Flags of `record table show`.
#[derive(Debug, clap::Args)]
pub struct Show {
    /// The table.
    pub table: String,
    /// Code or code prefix [default: all].
    #[arg(default_value = "", hide_default_value = true)]
    pub code: String,
    /// Only entries whose code, description or fields contain this text.
    #[arg(long, value_name = "TEXT")]
    pub find: Option<String>,
    /// An earlier version [default: the newest].
    #[arg(long, value_name = "V", default_value_t = 0, hide_default_value = true)]
    pub version: u64,
}

const SHOW_HELP: &str = r#"Examples:
  portcullis record table show classes-of-admission B1
  portcullis record table show ports --find "san"
JSON: {"table","about","version","put_at","put_by","entries":[{"code","text","valid_from","valid_until","fields":{}}]}, and
"part":true where not all codes were asked for."#;

/// Flags of `record table import`.
#[derive(Debug, clap::Args)]
pub struct Import {
    /// The table.
    pub table: String,
    /// CSV or JSON.
    pub file: PathBuf,
    /// Fail with exit code 7 unless this is the current version [default: the version in the JSON file, or the latest].
    #[arg(long, value_name = "V")]
    pub expected_version: Option<u64>,
    #[command(flatten)]
    pub once: Once,
}

const IMPORT_HELP: &str = r#"The file replaces the whole table, so omitted codes become inactive. To retire a code and keep old records readable,
set its `valid_until` instead. To add one port, use `record port add`.
The added, changed and removed codes are shown first, and on a terminal you are asked to confirm them.
CSV has a header with `code` and `text`; `valid_from` and `valid_until` (YYYY-MM-DD) are known, any other column is a
field by its name.
JSON is what `record table show TABLE --output json` prints.
If any rows are invalid, they are listed and nothing is changed.
Example:
  portcullis record table show ports --output json > ports.json
  portcullis record table import ports ports.json
JSON: {"id","version","change","request_id"}."#;

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    run_with(globals, command, false).await
}

/// As [`run`]. With `yes`, an import does not ask for confirmation.
pub(crate) async fn run_with(globals: &Globals, command: Command, yes: bool) -> Result<(), CliError> {
    match command {
        Command::List => {
            let tables = Tables::from(globals.client()?.tables().await?);
            globals.output.show(&tables, Tables::to_text)
        }
        Command::Show(args) => show(globals, args).await,
        Command::Import(args) => import(globals, args, yes).await,
    }
}

/// A table's name as the API spells it.
fn name_of(text: &str) -> Result<&'static str, Invalid> {
    entry_rules::named(text).map_or_else(|| TableName::named(text).map(TableName::code), Ok)
}

async fn show(globals: &Globals, args: Show) -> Result<(), CliError> {
    let Show { table, code, find, version } = args;
    let table = name_of(&table)?.to_string();
    let message = v1::GetTableRequest { table, version, prefix: code };
    let table = Table::new(globals.client()?.table(message).await?, find.as_deref());
    globals.output.show(&table, Table::to_text)
}

/// The newest version of a table, and its entries.
async fn current(client: &Client, name: &str) -> Result<(u64, Vec<Entry>), CliError> {
    let table = client.table(v1::GetTableRequest { table: name.to_string(), ..Default::default() }).await?;
    let entries: Result<Vec<Entry>, Invalid> =
        table.entries.into_iter().map(client::convert::reference::entry_from).collect();
    Ok((table.version, entries?))
}

/// The entries that a table has once these are imported: some built-in codes cannot be removed.
fn as_imported(name: &str, entries: &[Entry]) -> Vec<Entry> {
    match TableName::from_code(name) {
        Some(name) => reference::Table::new(name, 0, None, entries.to_vec()).with_special_outcomes().entries,
        None => entries.to_vec(),
    }
}

async fn import(globals: &Globals, args: Import, yes: bool) -> Result<(), CliError> {
    let Import { table, file, expected_version, once } = args;
    let name = name_of(&table)?;
    let mut file = file::read_named(&file, name)?;
    let client = globals.client_for(Function::ReferenceTables)?;
    let (version, stored) = current(&client, name).await?;
    // Only the version that was previewed is replaced.
    let expected_version = expected_version.or(file.version).unwrap_or(version);
    file.version = Some(expected_version);
    // With an older version nothing changes: the request is refused, or repeats one that was applied.
    if expected_version >= version {
        let preview = Preview::new(&stored, &as_imported(name, &file.entries));
        preview.lines(name).into_iter().for_each(note);
        if !yes && !preview.changes_nothing() {
            confirm(&format!("Replace the table {name}?"))?;
        }
    }
    put(globals, &client, name, file, once, &format!("put {name}")).await
}

/// Replaces a table, provided that its current version is the one that `file` names; without one, the latest version is
/// replaced. `done` is the start of the confirmation message.
async fn put(
    globals: &Globals,
    client: &Client,
    name: &str,
    file: file::File,
    once: Once,
    done: &str,
) -> Result<(), CliError> {
    let expected_version = match file.version {
        Some(version) => version,
        None => {
            // The switch that turns the entry rules on or off is not listed as a table: it shares the version of the
            // entry rules table.
            let listed = if name == entry_rules::SWITCH { entry_rules::NAME } else { name };
            let tables = client.tables().await?.tables;
            tables.iter().find(|table| table.table == listed).map_or(0, |table| table.version)
        }
    };
    let request_id = once.id(client);
    let message = v1::PutTableRequest {
        request_id: request_id.clone(),
        table: name.to_string(),
        expected_version,
        entries: file.entries.iter().map(client::convert::reference::entry_to).collect(),
    };
    match client.put_table(message).await {
        Ok(response) => {
            let confirmation = |put: &Change| format!("{done}, version {}", put.version);
            globals.output.show(&Change::new(response, request_id), confirmation)
        }
        Err(error) => {
            if error.outcome_unknown {
                note(format!("repeat it with --request-id {request_id} --expected-version {expected_version}"));
            }
            Err(error.into())
        }
    }
}
