//! `lookout pending`, `approve-edit`, `reject-edit` and `withdraw-edit`.

use cli_base::error::CliError;
use cli_base::output::note;
use client::{Client, ClientError, v1};
use model::access::function::Function;
use model::base::limits::{PAGE_DEFAULT, PAGE_MAX};
use model::command::edit_lookout::EditDecision;

use super::change::Once;
use crate::context::Globals;
use crate::view::lookout_edit::{Edit, Edits};
use crate::view::record::Change;

/// The subcommands that `command_line` adds to `lookout`.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Show edits of approved lookouts that wait for a second person, before and after.
    Pending(Pending),
    /// Approve another user's pending edit, which puts it in force.
    ApproveEdit(Decide),
    /// Reject a pending edit; the lookout returns to its approved version.
    RejectEdit(Decide),
    /// Withdraw your own pending edit; the lookout returns to its approved version.
    WithdrawEdit(Decide),
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::Pending(args) => pending(globals, args).await,
        Command::ApproveEdit(args) => decide(globals, EditDecision::Approve, args).await,
        Command::RejectEdit(args) => decide(globals, EditDecision::Reject, args).await,
        Command::WithdrawEdit(args) => decide(globals, EditDecision::Withdraw, args).await,
    }
}

/// Flags of `lookout pending`.
#[derive(Debug, clap::Args)]
#[command(after_help = PENDING_HELP)]
pub struct Pending {
    /// Only the edit of this lookout.
    #[arg(conflicts_with = "page_token")]
    pub id: Option<String>,
    /// Edits per page.
    #[arg(long, value_name = "N", default_value_t = PAGE_DEFAULT as u32, value_parser = clap::value_parser!(u32).range(1..=PAGE_MAX as i64))]
    pub page_size: u32,
    /// Token from the previous page.
    #[arg(long, value_name = "TOKEN", default_value = "", hide_default_value = true)]
    pub page_token: String,
}

const PENDING_HELP: &str = r#"Examples:
  portcullis lookout pending
  portcullis lookout approve-edit ID --expected-version 3
JSON: {"edits":[{"record","before","after","weakened","off_primary","off_primary_reason","editors","edited_at"}],
"next_page_token"}; record is what is in force."#;

/// Flags of a decision on a pending edit.
#[derive(Debug, clap::Args)]
pub struct Decide {
    /// The lookout's id.
    pub id: String,
    /// The version that `lookout pending` showed; fail with exit code 7 if there is a newer one.
    #[arg(long, value_name = "V", value_parser = clap::value_parser!(u64).range(1..))]
    pub expected_version: u64,
    /// Reason, recorded in the audit log.
    #[arg(long, value_name = "R", default_value = "", hide_default_value = true)]
    pub reason: String,
    #[command(flatten)]
    pub once: Once,
}

pub(super) async fn edit_of(client: &Client, id: &str) -> Result<Option<Edit>, ClientError> {
    Ok(client.get_lookout_edit(v1::GetLookoutEditRequest { id: id.to_string() }).await?.edit.map(Edit::from))
}

pub(super) async fn pending(globals: &Globals, args: Pending) -> Result<(), CliError> {
    let Pending { id, page_size, page_token } = args;
    let page = match id {
        Some(id) => {
            let client = globals.client_for(Function::RecordView)?;
            let v1::GetLookoutEditResponse { edit, audit } =
                client.get_lookout_edit(v1::GetLookoutEditRequest { id }).await?;
            v1::ListLookoutEditsResponse { edits: Vec::from_iter(edit), next_page_token: String::new(), audit }
        }
        None => {
            let client = globals.client_for(Function::RecordList)?;
            client.list_lookout_edits(v1::ListLookoutEditsRequest { page_size, page_token }).await?
        }
    };
    globals.output.show(&Edits::from(page), Edits::to_text)
}

pub(super) async fn decide(globals: &Globals, decision: EditDecision, args: Decide) -> Result<(), CliError> {
    let Decide { id, expected_version, reason, once } = args;
    let (function, done) = match decision {
        EditDecision::Approve => (Function::LookoutApprove, "approved"),
        EditDecision::Reject => (Function::LookoutApprove, "rejected"),
        EditDecision::Withdraw => (Function::LookoutUpdate, "withdrew"),
    };
    let client = match decision {
        // An approver is shown the edit.
        EditDecision::Approve => globals.client_with(function, Function::RecordView).await?,
        EditDecision::Reject | EditDecision::Withdraw => globals.client_for(function)?,
    };
    if decision == EditDecision::Approve
        && let Some(edit) = edit_of(&client, &id).await?.filter(|edit| edit.version() == expected_version)
    {
        edit.to_text().lines().for_each(note);
    }
    let (request_id, decision) = (once.id(&client), decision.code().to_string());
    let message =
        v1::DecideLookoutEditRequest { request_id: request_id.clone(), id, expected_version, decision, reason };
    let change = Change::new(client.decide_lookout_edit(message).await?, request_id);
    globals.output.show(&change, |it| format!("{done} the edit of {}, now version {}", it.id, it.version))
}
