//! `matcher`: the matching policies, and what other policies would change.

use model::access::function::Function;
use std::path::{Path, PathBuf};

use batch::answer::Hit;
use batch::query::QueryOptions;
use batch::rows::{Row, RowQuery, Rows};
use cli_base::error::CliError;
use cli_base::output::{Form, json, note};
use cli_base::progress::Progress;
use client::{Client, ClientError, ErrorKind, v1};
use futures_util::StreamExt;
use model::screening::policy::threshold_safe_max;
use serde::Serialize;

use crate::context::Globals;
use crate::view::policy::{Difference, Policies};

/// Rows that are compared concurrently.
const CONCURRENCY: usize = 8;
/// Hits of one answer that are compared.
const LIMIT: u32 = 100;

/// The commands about matching.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Show the active matching policies: the hit threshold for each list and purpose.
    Policies {
        /// Show an earlier version.
        #[arg(long, value_name = "N")]
        version: Option<u64>,
    },
    /// Activate a new version of the policies from a JSON file.
    #[command(after_help = SET_HELP)]
    Set {
        /// The policies.
        file: PathBuf,
    },
    /// Run the queries in a CSV file under two policy sets and show the differences.
    #[command(after_help = COMPARE_HELP)]
    Compare(CompareArgs),
}

/// Flags of `lookout matcher compare`.
#[derive(Debug, clap::Args)]
pub struct CompareArgs {
    /// Policy set; give exactly two. Each is `in-force`, a version number, or a file as for `lookout matcher set`.
    #[arg(long = "policy", value_name = "P", num_args = 1, required = true)]
    policies: Vec<String>,
    /// CSV with a header as for `batch`: columns name, dob, nationality, document.
    #[arg(long, value_name = "CSV")]
    queries: PathBuf,
    /// Purpose to evaluate the queries for [default: from the context].
    #[arg(long, value_name = "CODE")]
    purpose: Option<String>,
}

const SET_HELP: &str = r#"The file has the format of `lookout matcher policies --output json`:
  {"version":3,"policies":[
    {"name":"visa","lists":["ofac-sdn"],"purposes":["visa"],"threshold":0.6},
    {"name":"no-weak","lists":["un"],"threshold":0.8,"weak_aliases":false,"birth_date":true,"nationality":true}]}
The first policy that matches the record's list and the query's purpose applies; omitted lists or purposes mean all.
If none matches, the default policy applies: it uses all evidence and grades matches as hits or possible matches rather
than applying a plain threshold. `version` is the version you edited: the command is refused if it is no longer current.
A change that could lose a match fails with `second-person`, and waits until another person runs `portcullis approve`
or the same command. No policy hides the same number, or the same whole name and date of birth.
Every version is kept, and each response and its audit event name the version used.

Example:
  portcullis lookout matcher policies --output json > policies.json
  portcullis lookout matcher compare --policy in-force --policy policies.json --queries last-week.csv
  portcullis lookout matcher set policies.json"#;

const COMPARE_HELP: &str = r#"Both sets run against the same records at the same moment; neither is activated. Each query is audited.
Hits that the second set adds are marked +, lost hits -, and hits with a different score ~.
JSON: a line for each row that differs, {"row","asked","added":[{"id","name","source","first","second"}],"lost","rescored"},
{"row","error"} for a row that failed, and at the end {"rows","differing","added","lost","rescored","errors"}.

Example:
  portcullis lookout matcher compare --policy in-force --policy stricter.json --queries travellers.csv --purpose primary"#;

impl Command {
    /// The function that the command requires.
    fn function(&self) -> Function {
        match self {
            Self::Compare(_) => Function::MatchingCompare,
            _ => Function::MatchingPolicies,
        }
    }
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let client = globals.client_for(command.function())?;
    match command {
        Command::Policies { version } => {
            let policies = fetch_policies(&client, version.unwrap_or(0)).await?;
            globals.output.show(&policies, Policies::to_text)
        }
        Command::Set { file } => {
            let policies = read(&file)?;
            let from = match policies.version {
                Some(version) => version,
                None => fetch_policies(&client, 0).await?.version.unwrap_or(0),
            };
            let message = v1::PutPoliciesRequest { policies: Some(policies.to_message(from.saturating_add(1))) };
            let set = Policies::from(client.put_policies(message).await?.policies.unwrap_or_default());
            for policy in &set.policies {
                let safe_max = threshold_safe_max(!policy.birth_date).fraction();
                if policy.threshold > safe_max {
                    note(format_args!(
                        "warning: the threshold of `{}` would reject exact matches, so it counts as {safe_max} unless weighed \
                         birth dates differ",
                        policy.name
                    ));
                }
            }
            globals.output.show(&set, Policies::to_text)
        }
        Command::Compare(args) => compare(globals, &client, args).await,
    }
}

async fn fetch_policies(client: &Client, version: u64) -> Result<Policies, CliError> {
    let found = client.policies(v1::GetPoliciesRequest { version }).await?.policies;
    Ok(Policies::from(found.unwrap_or_default()))
}

fn read(path: &Path) -> Result<Policies, CliError> {
    let text = cli_base::files::read_text(path).map_err(|error| CliError::path(path, error))?;
    serde_json::from_str(&text).map_err(|error| CliError::Usage(format!("{}: {error}", path.display())))
}

/// Loads the policy set that a `--policy` value names: `in-force`, a version number or a file.
async fn named(client: &Client, name: &str) -> Result<v1::Policies, CliError> {
    let policies = match (name, name.parse::<u64>()) {
        ("in-force", _) => fetch_policies(client, 0).await?,
        (_, Ok(0)) => Policies { version: Some(0), policies: Vec::new() },
        (_, Ok(version)) => fetch_policies(client, version).await?,
        (path, Err(_)) => read(Path::new(path))?,
    };
    Ok(policies.to_message(policies.version.unwrap_or(0)))
}

#[derive(Debug, Default, Serialize)]
struct Summary {
    rows: u64,
    differing: u64,
    added: u64,
    lost: u64,
    rescored: u64,
    errors: u64,
}

/// A row that could not be compared.
#[derive(Debug, Serialize)]
struct SkippedRow {
    row: u64,
    error: String,
}

async fn compare(globals: &Globals, client: &Client, args: CompareArgs) -> Result<(), CliError> {
    let CompareArgs { policies, queries, purpose } = args;
    let [first, second] = policies.as_slice() else {
        return Err(CliError::flag("--policy", format!("is given {} times; name two sets", policies.len())));
    };
    let (first, second) = (named(client, first).await?, named(client, second).await?);
    let file = std::fs::File::open(&queries).map_err(|error| CliError::path(&queries, error))?;
    let mut rows = Rows::new(file, QueryOptions { linearizable: false, limit: LIMIT, threshold: None })?;
    let rows = std::iter::from_fn(move || rows.next_row().transpose());
    let purpose = purpose.unwrap_or_default();
    let comparisons = futures_util::stream::iter(rows).map(|row| {
        let (first, second, purpose) = (first.clone(), second.clone(), purpose.clone());
        async move {
            let Row { number, question } = row?;
            Ok((number, screen_with_both(client, number, question, first, second, purpose).await?))
        }
    });
    let at_once = globals.at_once(client, Function::MatchingCompare, CONCURRENCY).await;
    let mut answers = std::pin::pin!(comparisons.buffered(at_once));
    let (mut summary, mut progress) = (Summary::default(), Progress::new("compare", 0));
    while let Some(answer) = answers.next().await {
        let (row, difference) = answer.map_err(|error: CliError| error)?;
        summary.rows = row;
        match difference {
            Err(error) => {
                summary.errors += 1;
                match globals.output.form() {
                    Form::Json => globals.output.line(&json(&SkippedRow { row, error })?)?,
                    Form::Text => globals.output.line(&format!("Row {row}: {error}"))?,
                }
            }
            Ok(difference) if difference.is_none() => {}
            Ok(difference) => {
                summary.differing += 1;
                summary.added += difference.added.len() as u64;
                summary.lost += difference.lost.len() as u64;
                summary.rescored += difference.rescored.len() as u64;
                match globals.output.form() {
                    Form::Json => globals.output.line(&json(&difference)?)?,
                    Form::Text => globals.output.line(&difference.to_text())?,
                }
            }
        }
        progress.set(row, || format!("{row} rows"));
    }
    drop(progress);
    globals.output.show(&summary, |summary| {
        let Summary { rows, differing, added, lost, rescored, errors } = summary;
        format!(
            "{rows} rows, {differing} differ: {added} hits added, {lost} lost, {rescored} with another score; {errors} errors"
        )
    })
}

/// The difference for a row, or its error. The outer error is one that would affect every row.
async fn screen_with_both(
    client: &Client,
    row: u64,
    question: Result<RowQuery, String>,
    first: v1::Policies,
    second: v1::Policies,
    purpose: String,
) -> Result<Result<Difference, String>, CliError> {
    let question = match question {
        Ok(query) => query.message,
        Err(error) => return Ok(Err(error)),
    };
    let about = [&question.name, &question.birth_date, &question.nationality, &question.document];
    let about: Vec<&str> = about.into_iter().map(String::as_str).filter(|text| !text.is_empty()).collect();
    let about = about.join(", ");
    let (first, second) = (Some(first), Some(second));
    let message = v1::CompareRequest { question: Some(question), first, second, purpose };
    match client.compare(message).await {
        Ok(answer) if answer.partial => {
            Ok(Err("not fully checked: part of the records did not answer in time".to_string()))
        }
        Ok(v1::CompareResponse { first, second, more_hits, .. }) => {
            if more_hits {
                eprintln!("warning: row {row}: more than {LIMIT} lookouts match; only the most severe are compared");
            }
            let hits = |hits: Vec<v1::Hit>| hits.into_iter().map(Hit::from).collect();
            Ok(Ok(Difference::between(row, about, hits(first), hits(second))))
        }
        Err(error) if error.kind == ErrorKind::Invalid && !affects_every_row(&error) => Ok(Err(error.to_string())),
        Err(error) => Err(error.into()),
    }
}

/// Whether an error would affect every row.
fn affects_every_row(error: &ClientError) -> bool {
    let is_shared_field = |field: &str| field == "purpose" || field.starts_with("first") || field.starts_with("second");
    error.field.as_deref().is_some_and(is_shared_field)
}
