//! `policy budgets`: how many distinct records somebody may be shown within a day.

use std::path::PathBuf;

use client::v1;
use model::access::function::Function;
use model::budget::Budgets;

use crate::commands::people::Versioned;
use crate::context::Globals;
use crate::error::CliError;
use crate::view::people::budgets::InForce;

/// Flags of `policy budgets`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct Args {
    /// Put these in force instead: a JSON file with what `.budgets` of the output holds.
    #[arg(long, value_name = "FILE")]
    pub set: Option<PathBuf>,
    #[command(flatten)]
    pub versioned: Versioned,
}

const HELP: &str = r#"Records count once a day, whichever nodes show them and however often. `desk` is for one account: who has spent it is refused
there (`budget-spent`). `lane` never stops anybody: beyond it a hit shows what every lane sees. `vetting` is for files and for
systems, which go on slowly. `agency` and `agency_outside` are for all accounts of an agency together, at the desk; while they are
spent, each account still has `sparing`. `roles` and `agencies` name those with budgets of their own. What a file leaves out is
as it is built in. A spent budget is an event of kind budget-spent.

Example:
  portcullis policy budgets --output json | jq '.budgets | .roles.steward = 20000' > budgets.json
  portcullis policy budgets --set budgets.json
  portcullis audit search --kind budget-spent --since 2026-12-01"#;

/// Shows the budgets, or puts others.
pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    let Args { set, versioned } = args;
    let client = globals.client_for(Function::AccessPolicies)?;
    let Some(path) = set else {
        let found = InForce::from(client.budgets(v1::GetBudgetsRequest {}).await?);
        return globals.output.show(&found, InForce::to_text);
    };
    let budgets = crate::files::read_text(&path).map_err(|error| CliError::path(&path, error))?;
    let wrong = |error: serde_json::Error| CliError::Usage(format!("{}: {error}", path.display()));
    serde_json::from_str::<Budgets>(&budgets).map_err(wrong)?.validate()?;
    let in_force = async || Ok(client.budgets(v1::GetBudgetsRequest {}).await?.version);
    let expected_version = versioned.or_read(in_force).await?;
    let send =
        async |request_id| client.put_budgets(v1::PutBudgetsRequest { request_id, budgets, expected_version }).await;
    let told = |put: &crate::view::record::Change| format!("version {} of the budgets is in force", put.version);
    versioned.send(globals, &client, expected_version, send, told).await
}
