//! `access policy budgets`: daily quotas of distinct records that a user may be shown.

use std::path::PathBuf;

use cli_base::error::CliError;
use client::v1;
use model::access::budget::Budgets;
use model::access::function::Function;

use super::Versioned;
use crate::context::Globals;
use crate::view::people::budgets::InForce;

/// Flags of `access policy budgets`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct Args {
    /// Set the daily quotas from a JSON file in the format of `.budgets` in the output.
    #[arg(long, value_name = "FILE")]
    pub set: Option<PathBuf>,
    #[command(flatten)]
    pub versioned: Versioned,
}

const HELP: &str = r#"Each record counts once a day, however often and on whichever nodes it is shown. `desk` limits one account's subject
queries, which are then refused (`budget-spent`). `lane` never blocks: above it, a hit shows only its action and
minimal identifiers.
`vetting` applies to files and systems, which are then throttled. `agency` and `agency_outside` limit the subject queries
of all of an agency's accounts together; once they are used up, each account still has `sparing`. `roles` and `agencies`
set overrides. Omitted fields take their built-in defaults. Reaching a quota is audited as budget-spent.

Example:
  portcullis access policy budgets --output json | jq '.budgets | .roles.steward = 20000' > budgets.json
  portcullis access policy budgets --set budgets.json
  portcullis audit search --kind budget-spent --since 2026-12-01"#;

/// Shows or replaces the quotas.
pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    let Args { set, versioned } = args;
    let client = globals.client_for(Function::AccessPolicies)?;
    let Some(path) = set else {
        let found = InForce::from(client.budgets(v1::GetBudgetsRequest {}).await?);
        return globals.output.show(&found, InForce::to_text);
    };
    let budgets = cli_base::files::read_text(&path).map_err(|error| CliError::path(&path, error))?;
    let wrong = |error: serde_json::Error| CliError::Usage(format!("{}: {error}", path.display()));
    serde_json::from_str::<Budgets>(&budgets).map_err(wrong)?.validate()?;
    let in_force = async || Ok(client.budgets(v1::GetBudgetsRequest {}).await?.version);
    let expected_version = versioned.or_read(in_force).await?;
    let send =
        async |request_id| client.put_budgets(v1::PutBudgetsRequest { request_id, budgets, expected_version }).await;
    let confirmation =
        |put: &crate::view::record::Change| format!("version {} of the budgets is in force", put.version);
    versioned.send(globals, &client, expected_version, send, confirmation).await
}
