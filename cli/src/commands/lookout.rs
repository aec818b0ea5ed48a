//! `lookout`: the list of its commands; changes and reads have a file each.

use model::command::edit_lookout::EditDecision;
use model::records::life::Step;

use crate::commands::{find, lookout_change, lookout_edits, lookout_life, lookout_read, lookout_review, subject_notes};
use crate::context::Globals;
use crate::error::CliError;

/// The commands about lookouts.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Create a lookout.
    Create(Box<lookout_change::Create>),
    /// Read a lookout, the newest version or an earlier one.
    #[command(visible_alias = "show")]
    Get(lookout_read::Get),
    /// Change fields of a lookout, if it still has the version that you saw.
    Update(Box<lookout_change::Update>),
    /// Show edits of approved lookouts that wait for a second person, before and after.
    Pending(lookout_edits::Pending),
    /// Approve another user's pending edit, which puts it in force.
    ApproveEdit(lookout_edits::Decide),
    /// Reject a pending edit; the lookout returns to its approved version.
    RejectEdit(lookout_edits::Decide),
    /// Withdraw your own pending edit; the lookout returns to its approved version.
    WithdrawEdit(lookout_edits::Decide),
    /// Remove a lookout; requires two people. Its history stays readable.
    Remove(lookout_change::Remove),
    /// Reject a request to remove a lookout.
    RefuseRemoval(lookout_life::Advance),
    /// Put a draft on primary.
    Submit(lookout_life::Advance),
    /// Approve another user's lookout, keeping it on primary for a year.
    #[command(after_help = lookout_life::APPROVE_HELP)]
    Approve(lookout_life::Advance),
    /// Approve it for another year.
    Recertify(lookout_life::Advance),
    /// Take a lookout off primary; subject queries still find it.
    #[command(after_help = lookout_life::OFF_PRIMARY_HELP)]
    OffPrimary(lookout_life::Advance),
    /// Mark a lookout's purpose as fulfilled, so that it can be removed.
    Satisfy(lookout_life::Advance),
    /// Place or release a legal hold that prevents removal.
    Hold(lookout_life::Hold),
    /// List recent primary queries that would have hit this lookout but did not.
    LookBack(find::LookBack),
    /// Review a lookout's referral outcomes and whether to keep it.
    Review(lookout_review::Args),
    /// Report a discrepancy to the lookout's owner, who reads it with `subject notes`.
    Note(subject_notes::Make),
    /// List lookouts, all or those of a source.
    List(lookout_read::List),
    /// List all versions of a lookout, newest first.
    History(lookout_read::History),
}

/// Runs one of them.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::Create(args) => lookout_change::create(globals, *args).await,
        Command::Update(args) => lookout_change::update(globals, *args).await,
        Command::Pending(args) => lookout_edits::pending(globals, args).await,
        Command::ApproveEdit(args) => lookout_edits::decide(globals, EditDecision::Approve, args).await,
        Command::RejectEdit(args) => lookout_edits::decide(globals, EditDecision::Reject, args).await,
        Command::WithdrawEdit(args) => lookout_edits::decide(globals, EditDecision::Withdraw, args).await,
        Command::Remove(args) => lookout_change::remove(globals, args).await,
        Command::RefuseRemoval(args) => lookout_life::advance(globals, Step::RefuseRemoval, args).await,
        Command::Submit(args) => lookout_life::advance(globals, Step::Submit, args).await,
        Command::Approve(args) => lookout_life::advance(globals, Step::Approve, args).await,
        Command::Recertify(args) => lookout_life::advance(globals, Step::Recertify, args).await,
        Command::OffPrimary(args) => lookout_life::advance(globals, Step::TakeOff, args).await,
        Command::Satisfy(args) => lookout_life::advance(globals, Step::Satisfy, args).await,
        Command::Hold(args) => lookout_life::hold(globals, args).await,
        Command::LookBack(args) => find::look_back(globals, args).await,
        Command::Review(args) => lookout_review::run(globals, args).await,
        Command::Note(args) => subject_notes::make(globals, args).await,
        Command::Get(args) => lookout_read::get(globals, args).await,
        Command::List(args) => lookout_read::list(globals, args).await,
        Command::History(args) => lookout_read::history(globals, args).await,
    }
}
