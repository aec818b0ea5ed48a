//! `override approve`: a supervisor's consent to an override that could clear the listed person.

use cli_base::error::CliError;
use client::v1;
use model::access::function::Function;

use crate::commands::records::lookout::change::Once;
use crate::context::Globals;
use crate::view::record::Change;

const HELP: &str = r#"Until it is approved, an override clears only a traveller who shows a plainly different date of birth. Compare it
with the lookout first: once approved, it clears whoever shows its document. To reject it, run `lookout override end`.

Example:
  portcullis lookout override list LOOKOUT
  portcullis lookout override approve LOOKOUT ID"#;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Approve another user's override, as a supervisor of the lookout's agency.
    #[command(after_help = HELP)]
    Approve(Args),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The lookout's id.
    lookout: String,
    /// The override's id.
    id: String,
    /// Fail with exit code 7 unless this is the lookout's current version [default: any version].
    #[arg(long, value_name = "V", default_value_t = 0, hide_default_value = true)]
    expected_version: u64,
    #[command(flatten)]
    once: Once,
}

pub(crate) async fn run(globals: &Globals, Command::Approve(args): Command) -> Result<(), CliError> {
    let Args { lookout, id, expected_version, once } = args;
    let client = globals.client_for(Function::LookoutApprove)?;
    let request_id = once.id(&client);
    let message = v1::ApproveOverrideRequest { request_id: request_id.clone(), lookout, id, expected_version };
    let change = Change::new(client.approve_override(message).await?, request_id);
    globals.output.show(&change, |change| format!("approved override {}", change.id))
}
