//! `lookout`: the list of its commands; changes and reads have a file each.

pub mod change;
pub(crate) mod checks;
pub(crate) mod edits;
pub mod fields;
pub mod life;
pub mod read;
pub mod review;

use cli_base::error::CliError;
use model::records::life::Step;

use super::subject;
use crate::commands::screening::find;
use crate::context::Globals;

/// The commands about lookouts.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Create a lookout.
    Create(Box<change::Create>),
    /// Read a lookout, the newest version or an earlier one.
    #[command(visible_alias = "show")]
    Get(read::Get),
    /// Change fields of a lookout, if it still has the version that you saw.
    Update(Box<change::Update>),
    /// Remove a lookout; requires two people. Its history stays readable.
    Remove(change::Remove),
    /// Reject a request to remove a lookout.
    RefuseRemoval(life::Advance),
    /// Put a draft on primary.
    Submit(life::Advance),
    /// Approve another user's lookout, keeping it on primary for a year.
    #[command(after_help = life::APPROVE_HELP)]
    Approve(life::Advance),
    /// Approve it for another year.
    Recertify(life::Advance),
    /// Take a lookout off primary; subject queries still find it.
    #[command(after_help = life::OFF_PRIMARY_HELP)]
    OffPrimary(life::Advance),
    /// Mark a lookout's purpose as fulfilled, so that it can be removed.
    Satisfy(life::Advance),
    /// Place or release a legal hold that prevents removal.
    Hold(life::Hold),
    /// List recent primary queries that would have hit this lookout but did not.
    LookBack(find::LookBack),
    /// Review a lookout's referral outcomes and whether to keep it.
    Review(review::Args),
    /// Report a discrepancy to the lookout's owner, who reads it with `record subject notes`.
    Note(subject::notes::Make),
    /// List lookouts, all or those of a source.
    List(read::List),
    /// List all versions of a lookout, newest first.
    History(read::History),
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::Create(args) => change::create(globals, *args).await,
        Command::Update(args) => change::update(globals, *args).await,
        Command::Remove(args) => change::remove(globals, args).await,
        Command::RefuseRemoval(args) => life::advance(globals, Step::RefuseRemoval, args).await,
        Command::Submit(args) => life::advance(globals, Step::Submit, args).await,
        Command::Approve(args) => life::advance(globals, Step::Approve, args).await,
        Command::Recertify(args) => life::advance(globals, Step::Recertify, args).await,
        Command::OffPrimary(args) => life::advance(globals, Step::TakeOff, args).await,
        Command::Satisfy(args) => life::advance(globals, Step::Satisfy, args).await,
        Command::Hold(args) => life::hold(globals, args).await,
        Command::LookBack(args) => find::look_back(globals, args).await,
        Command::Review(args) => review::run(globals, args).await,
        Command::Note(args) => subject::notes::make(globals, args).await,
        Command::Get(args) => read::get(globals, args).await,
        Command::List(args) => read::list(globals, args).await,
        Command::History(args) => read::history(globals, args).await,
    }
}
