//! `personnel`: an account's terms and their history.

use cli_base::error::CliError;
use client::convert::governance::fact_from;
use client::v1;
use client::v1::personnel_fact::Fact;
use model::access::function::Function;
use model::command::governance::recorder;

use super::Versioned;
use crate::context::Globals;
use crate::view::people::governance;

const EXTEND_HELP: &str = "\
A national control officer of the operating agency proposes. Within seven days, a holder of user-approve repeats the
command with --confirm. Neither may be the account's holder.

Example:
  portcullis access personnel extend sco --dataset niis --dataset seacats --role level-8";

/// The account to change.
#[derive(Debug, clap::Args)]
pub struct Account {
    /// The user.
    user: String,
    #[command(flatten)]
    versioned: Versioned,
}

/// The commands about personnel files.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "Changes need feature level 8. Text is stored unencrypted, so keep personal details out of it.")]
pub enum Command {
    /// Show a file, with the history of investigations, tests and consents (user-view).
    Show {
        /// The user.
        user: String,
        /// Continue the history below this entry.
        #[arg(long, value_name = "N")]
        before: Option<u64>,
    },
    /// Check the investigation with the personnel security system, and file the result (standing-record).
    Verify {
        /// The user.
        user: String,
    },
    /// State why the holder needs the account (user-request).
    Justify {
        #[command(flatten)]
        account: Account,
        /// The duties that need access.
        need: String,
    },
    /// Set the job position, which limits the account (standing-record).
    Position {
        #[command(flatten)]
        account: Account,
        /// The position's code; "" clears it.
        position: String,
    },
    /// Give an investigated non-national limited access (standing-record).
    Exception {
        #[command(flatten)]
        account: Account,
        /// The decision that grants it.
        #[arg(long)]
        authority: String,
        /// Its end, within a year: YYYY-MM-DD or a time.
        #[arg(long, value_name = "T")]
        until: String,
    },
    /// End that exception (standing-record).
    EndException(Account),
    /// Record a test that was taken elsewhere (standing-record).
    Test {
        #[command(flatten)]
        account: Account,
        /// awareness or ncic.
        course: String,
        /// When it was taken: YYYY-MM-DD or a time.
        #[arg(long, value_name = "T")]
        taken: String,
        /// The score, in percent.
        #[arg(long)]
        score: u32,
        /// The outcome.
        #[arg(long, value_parser = ["passed", "failed"])]
        result: String,
    },
    /// Add datasets to an account, or functions of levels 8 and 9 to a control officer; takes two people.
    #[command(after_help = EXTEND_HELP)]
    Extend {
        #[command(flatten)]
        account: Account,
        /// A dataset to add (repeatable).
        #[arg(long, value_name = "D")]
        dataset: Vec<String>,
        /// For a control officer: a role of functions of levels 8 and 9, to hold and to assign.
        #[arg(long)]
        role: Option<String>,
        /// Confirm another person's identical proposal.
        #[arg(long)]
        confirm: bool,
    },
    /// Take datasets from an account (function-grant).
    RemoveDatasets {
        #[command(flatten)]
        account: Account,
        /// The datasets.
        #[arg(required = true)]
        datasets: Vec<String>,
    },
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let (account, fact) = match command {
        Command::Show { user, before } => {
            let request = v1::GetPersonnelRequest { user, before: before.unwrap_or_default() };
            let file = globals.client_for(Function::UserView)?.personnel(request).await?;
            return globals.output.show(&governance::file(file), governance::file_text);
        }
        Command::Verify { user } => return crate::commands::partners::partner::verify(globals, user).await,
        Command::Justify { account, need } => (account, Fact::Justification(need)),
        Command::Position { account, position } => (account, Fact::Position(position)),
        Command::Exception { account, authority, until } => {
            (account, Fact::Exception(v1::NationalityException { authority, until }))
        }
        Command::EndException(account) => (account, Fact::EndException(v1::Nothing {})),
        Command::Test { account, course, taken, score, result } => {
            let (score, passed) = (Some(score), result == "passed");
            (account, Fact::Test(v1::TestResult { course, taken, score, passed, course_version: 0 }))
        }
        Command::Extend { account, dataset: datasets, role, confirm } => {
            let extension = v1::AccountExtension { datasets, role: role.unwrap_or_default() };
            (account, if confirm { Fact::ConfirmExtension(extension) } else { Fact::ProposeExtension(extension) })
        }
        Command::RemoveDatasets { account, datasets } => (account, Fact::RemoveDatasets(v1::DatasetList { datasets })),
    };
    record(globals, account, fact).await
}

async fn record(globals: &Globals, Account { user, versioned }: Account, fact: Fact) -> Result<(), CliError> {
    let client = versioned.client(globals, recorder(&fact_from(fact.clone())?), Function::UserView).await?;
    let summary = match fact {
        Fact::ProposeExtension(_) => format!("proposed for {user}: an approver must repeat it with --confirm"),
        _ => format!("recorded in the file of {user}"),
    };
    let file = v1::GetPersonnelRequest { user: user.clone(), before: 1 };
    let expected_version = versioned.or_read(async || Ok(client.personnel(file).await?.version)).await?;
    let fact = Some(v1::PersonnelFact { fact: Some(fact) });
    let send = async |request_id| {
        client.record_personnel(v1::RecordPersonnelRequest { request_id, user, expected_version, fact }).await
    };
    versioned.send(globals, &client, expected_version, send, |_| summary).await
}
