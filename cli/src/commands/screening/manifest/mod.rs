//! `manifest`: passenger and crew lists, their boarding results, and the work that officers do on them.

mod check;
mod flights;
pub(crate) mod list;
#[cfg(test)]
mod manifest_test;
mod quarantine;
mod submit;

use std::path::Path;

use cli_base::error::CliError;
use cli_base::output::Form;

use crate::context::Globals;

const HELP: &str = "\
Only the result `board` permits boarding. Except for `check`, the JSON output is the API's response.

Examples:
  portcullis manifest check flight.edi
  portcullis manifest submit flight.edi --cusres answer.edi
  portcullis manifest submit enoad.xml --answer answer.xml
  portcullis manifest submit coach.xlsx --mode bus --number 402 --departure 2030-03-14T09:00
  portcullis manifest hits";

/// The commands about manifests.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// Read a file and report its travellers and faults, without a cluster.
    Check(check::Args),
    /// Store and screen a manifest, and print the boarding results. Safe to repeat.
    Submit(Box<submit::Args>),
    /// List boarding results that changed after your agency received them.
    Updates {
        /// Acknowledge the printed updates, so that they are not listed again.
        #[arg(long)]
        acknowledge: bool,
    },
    /// List flights and other journeys.
    Flights(flights::List),
    /// Show a flight and its travellers.
    Show(flights::Show),
    /// Show a traveller with hits and earlier results.
    Passenger {
        /// The traveller's ID, from `show` or `hits`.
        id: String,
    },
    /// List travellers with hits that await a decision.
    Hits(Paging),
    /// Decide whether a traveller may board. Lookouts still apply at the lane.
    Decide(flights::Decide),
    /// Count missing and faulty data by carrier.
    Quality(flights::Quality),
    /// List, correct and dismiss messages that could not be read.
    Quarantine(quarantine::Args),
}

#[derive(Debug, clap::Args)]
pub struct Paging {
    /// Rows per page.
    #[arg(long, value_name = "N", default_value_t = 100)]
    page_size: u32,
    /// Token from the previous page.
    #[arg(long, value_name = "TOKEN", default_value = "", hide_default_value = true)]
    page_token: String,
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::Check(args) => check::run(globals, &args),
        Command::Submit(args) => submit::run(globals, *args).await,
        Command::Updates { acknowledge } => submit::updates(globals, acknowledge).await,
        Command::Flights(args) => flights::list(globals, args).await,
        Command::Show(args) => flights::show(globals, args).await,
        Command::Passenger { id } => flights::passenger(globals, id).await,
        Command::Hits(paging) => flights::hits(globals, paging).await,
        Command::Decide(args) => flights::decide(globals, args).await,
        Command::Quality(args) => flights::quality(globals, args).await,
        Command::Quarantine(args) => quarantine::run(globals, args).await,
    }
}

fn print<M: serde::Serialize>(globals: &Globals, message: &M, text: impl Fn(&M) -> String) -> Result<(), CliError> {
    match globals.output.form() {
        Form::Json => globals.output.line(&crate::messages::to_json(message)?.to_string()),
        Form::Text => globals.output.line(text(message).trim_end()),
    }
}

/// Reads a file of eNOAD or eAPIS, or a cancellation. None if its content is something else.
fn read_notice(name: &str, bytes: &[u8]) -> Result<Option<arrivals::Notice>, CliError> {
    let notice = arrivals::recognise(bytes).map(|_| arrivals::read(bytes)).transpose();
    notice.map_err(|error| CliError::Failed(format!("{name}: {error}")))
}

/// `-` is the standard input.
fn read_file(path: &Path) -> Result<Vec<u8>, CliError> {
    let limit = arrivals::BYTES_MAX as u64;
    let bytes = match path.to_str() {
        Some("-") => cli_base::files::read_all(std::io::stdin(), 0, limit),
        _ => cli_base::files::read_up_to(path, limit),
    };
    // Only XML may be that large.
    let bounded = |bytes: Vec<u8>| match arrivals::recognise(&bytes) {
        Some(_) => Ok(bytes),
        None => cli_base::files::read_all(bytes.as_slice(), bytes.len() as u64, edifact::MAX_BYTES as u64),
    };
    bytes.and_then(bounded).map_err(|error| CliError::path(path, error))
}
