//! `subject`: the list of its commands; changes, reads and notes have a file each.

use crate::commands::{load, lookout_read, subject_change, subject_notes, subject_read};
use crate::context::Globals;
use crate::error::CliError;
use crate::import::open_subjects_with;

/// The commands about subject records.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// Create the record of a person, business, vehicle, vessel, aircraft or cargo.
    Create(Box<subject_change::Create>),
    /// Load the records of another system from a file.
    Load(load::Args),
    /// Read a record with the notes on it, the newest version or an earlier one.
    Show(subject_read::Show),
    /// Change fields of a record, if it still has the version that you saw.
    Update(Box<subject_change::Update>),
    /// Remove a record, or request removal if it requires two people.
    Remove(subject_change::Remove),
    /// List records, all or those that hold a number.
    List(subject_read::List),
    /// List all versions of a record, newest first.
    History(lookout_read::History),
    /// Report a discrepancy to a record's owner.
    Note(subject_notes::Make),
    /// The notes on a record, or on all records of your agency.
    Notes(subject_notes::List),
    /// Mark a note on one of your agency's records as reviewed.
    Settle(subject_notes::Settle),
}

const HELP: &str = r#"A subject record holds an agency's information about a person or thing: description, numbers, violations and
narratives. Unlike a lookout, it causes no hits. Only its owner can change it; others report discrepancies with
`subject note`."#;

/// Runs one of them.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::Create(args) => subject_change::create(globals, *args).await,
        Command::Update(args) => subject_change::update(globals, *args).await,
        Command::Remove(args) => subject_change::remove(globals, args).await,
        Command::Load(args) => load::run_with(globals, args, open_subjects_with).await,
        Command::Show(args) => subject_read::show(globals, args).await,
        Command::List(args) => subject_read::list(globals, args).await,
        Command::History(args) => subject_read::history(globals, args).await,
        Command::Note(args) => subject_notes::make(globals, args).await,
        Command::Notes(args) => subject_notes::list(globals, args).await,
        Command::Settle(args) => subject_notes::settle(globals, args).await,
    }
}
