//! `subject`: the list of its commands; changes, reads and notes have a file each.

pub mod change;
pub mod fields;
pub mod notes;
pub mod read;

use cli_base::error::CliError;
use lists::open_subjects_with;

use super::{load, lookout};
use crate::context::Globals;

/// The commands about subject records.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// Create the record of a person, business, vehicle, vessel, aircraft or cargo.
    Create(Box<change::Create>),
    /// Load the records of another system from a file.
    Load(load::Args),
    /// Read a record with the notes on it, the newest version or an earlier one.
    Show(read::Show),
    /// Change fields of a record, if it still has the version that you saw.
    Update(Box<change::Update>),
    /// Remove a record, or request removal if it requires two people.
    Remove(change::Remove),
    /// List records, all or those that hold a number.
    List(read::List),
    /// List all versions of a record, newest first.
    History(lookout::read::History),
    /// Report a discrepancy to a record's owner.
    Note(notes::Make),
    /// The notes on a record, or on all records of your agency.
    Notes(notes::List),
    /// Mark a note on one of your agency's records as reviewed.
    Settle(notes::Settle),
}

const HELP: &str = r#"A subject record holds an agency's information about a person or thing: description, numbers, violations and
narratives. Unlike a lookout, it causes no hits. Only its owner can change it; others report discrepancies with
`record subject note`."#;

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::Create(args) => change::create(globals, *args).await,
        Command::Update(args) => change::update(globals, *args).await,
        Command::Remove(args) => change::remove(globals, args).await,
        Command::Load(args) => load::run_with(globals, args, open_subjects_with).await,
        Command::Show(args) => read::show(globals, args).await,
        Command::List(args) => read::list(globals, args).await,
        Command::History(args) => read::history(globals, args).await,
        Command::Note(args) => notes::make(globals, args).await,
        Command::Notes(args) => notes::list(globals, args).await,
        Command::Settle(args) => notes::settle(globals, args).await,
    }
}
