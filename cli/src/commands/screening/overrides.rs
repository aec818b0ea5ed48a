//! `override`: records, ends and lists known false matches.

use batch::query::country;
use cli_base::error::CliError;
use client::v1;
use model::access::function::Function;
use model::base::error::Invalid;

use crate::commands::records::lookout::change::Once;
use crate::context::Globals;
use crate::view::overrides::Listed;
use crate::view::record::Change;

/// The commands about overrides.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// Record that a traveller is a false match for a lookout.
    Record(Record),
    /// End an override before it expires; it stays readable.
    End(End),
    /// List a lookout's overrides, including inactive ones.
    List(List),
}

const HELP: &str = r#"An override prevents repeated stops of a traveller who falsely matches a lookout. It identifies the traveller by
document number, or by name and full date of birth. When those details are presented, the hit is marked OVERRIDDEN,
with the reason and expiry. All other hits are unaffected. Until a supervisor approves it, it clears only a traveller
who shows a plainly different date of birth."#;

/// Flags of `lookout override record`.
#[derive(Debug, clap::Args)]
#[command(after_help = RECORD_HELP)]
pub struct Record {
    /// The lookout's id.
    pub lookout: String,
    /// The innocent person's name, as written on the document.
    #[arg(long, value_name = "N")]
    pub name: String,
    /// Traveller's document number, without kind or country (repeatable); any one identifies the traveller.
    #[arg(long, value_name = "NO")]
    pub document: Vec<String>,
    /// Full date of birth, YYYY-MM-DD; identifies the traveller together with the name.
    #[arg(long, aliases = ["birth-date", "birth_date"], value_name = "D")]
    pub dob: Option<String>,
    /// Nationality, as ISO 3166-1 code or English name; the override does not apply if a different one is presented.
    #[arg(long, value_name = "C")]
    pub nationality: Option<String>,
    /// Reason this is a false match.
    #[arg(long, value_name = "R")]
    pub reason: String,
    /// When it ends: YYYY-MM-DD (at 00:00 UTC) or a time such as 2027-01-31T12:00:00Z; at most two years (732 days) from now.
    #[arg(long, value_name = "T")]
    pub expires: String,
    /// Fail with exit code 7 unless this is the lookout's current version [default: any version].
    #[arg(long, value_name = "V", default_value_t = 0, hide_default_value = true)]
    pub expected_version: u64,
    #[command(flatten)]
    pub once: Once,
}

const RECORD_HELP: &str = r#"Examples:
  portcullis lookout override record ID --name "Ivan Petrov" --document BG123456 --nationality BGR \
    --reason "another man: compared by photo" --expires 2027-06-30
  portcullis lookout override record ID --name "Ivan Petrov" --dob 1985-06-07 --reason "born elsewhere" --expires 2027-06-30
Refused (exit code 2) if the lookout contains the document or a compatible date of birth, because that could hide
its real subject. A partial date or 1 January cannot identify a traveller.
JSON: {"id","version","change","request_id"}; change is `submitted` if it waits for approval. Exit code 5 means that the outcome is unknown: repeat the command with
--request-id and the id shown; it is applied once."#;

/// Flags of `lookout override end`.
#[derive(Debug, clap::Args)]
pub struct End {
    /// The lookout's id.
    pub lookout: String,
    /// The override's id.
    pub id: String,
    #[command(flatten)]
    pub once: Once,
}

/// Flags of `lookout override list`.
#[derive(Debug, clap::Args)]
#[command(after_help = LIST_HELP)]
pub struct List {
    /// The lookout's id.
    pub lookout: String,
}

const LIST_HELP: &str = r#"States: in-force; waiting (for `lookout override approve`); ended (manually); expired; void (no longer applies, because the lookout now contains the
traveller's document or a compatible date of birth).
JSON: {"overrides":[{"id","state","name","nationality","birth_date","documents","reason","expires","recorded_at",
"recorded_by","agency","lookout_version","ended_at","ended_by","void_because"}],"audit"}.
How often overrides were applied: the metric portcullis_hits_overridden_total, and "overridden" in the results of
`audit tail`."#;

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::Record(args) => record(globals, args).await,
        Command::End(args) => end(globals, args).await,
        Command::List(args) => list(globals, args).await,
    }
}

async fn record(globals: &Globals, args: Record) -> Result<(), CliError> {
    let Record { lookout, name, document, dob, nationality, reason, expires, expected_version, once } = args;
    let nationality = nationality.map(|text| country("nationality", &text)).transpose()?.unwrap_or_default();
    let mut message = v1::RecordOverrideRequest {
        request_id: String::new(),
        lookout,
        expected_version,
        name,
        nationality,
        birth_date: dob.unwrap_or_default(),
        documents: document,
        reason,
        expires,
    };
    // Validate locally, so that a bad flag is reported by name.
    client::convert::override_from(&message)?;
    if message.documents.iter().any(|number| number.contains(':')) {
        let text = "contains `:`; give the number alone, without its kind and country";
        return Err(Invalid::new("document", text.to_string()).into());
    }
    let client = globals.client_for(Function::OverrideRecord)?;
    message.request_id = once.id(&client);
    let request_id = message.request_id.clone();
    let change = Change::new(client.record_override(message).await?, request_id);
    globals.output.show(&change, outcome)
}

/// The outcome of a write on one line.
fn outcome(change: &Change) -> String {
    let what = match change.change.as_str() {
        "created" => "recorded",
        "submitted" => "recorded, and waiting for `portcullis lookout override approve`:",
        "removed" => "ended",
        other => other,
    };
    format!("{what} override {}", change.id)
}

async fn end(globals: &Globals, args: End) -> Result<(), CliError> {
    let End { lookout, id, once } = args;
    let client = globals.client_for(Function::OverrideEnd)?;
    let request_id = once.id(&client);
    let message = v1::EndOverrideRequest { request_id: request_id.clone(), lookout, id };
    let change = Change::new(client.end_override(message).await?, request_id);
    globals.output.show(&change, outcome)
}

async fn list(globals: &Globals, args: List) -> Result<(), CliError> {
    let message = v1::ListOverridesRequest { lookout: args.lookout };
    let listed = Listed::from(globals.client_for(Function::OverrideList)?.list_overrides(message).await?);
    globals.output.show(&listed, Listed::to_text)
}
