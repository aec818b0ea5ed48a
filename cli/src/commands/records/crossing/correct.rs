//! `record crossing correct`, `record crossing void`, `record crossing history` and `record crossing flagged`.

use cli_base::error::CliError;
use client::v1;
use model::access::function::Function;
use model::base::limits::PAGE_MAX;

use super::PAGE_SHOWN;
use crate::commands::records::lookout::change::Once;
use crate::context::Globals;
use crate::view::correction::{FlaggedPage, Versions};
use crate::view::record::Change;

/// The subcommands that `command_line` adds to `crossing`.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Correct a crossing; the earlier version is kept.
    Correct(Box<Correct>),
    /// Void a crossing that never took place, such as a duplicate; for a supervisor who did not record it.
    Void(Target),
    /// List the versions of a crossing, with the reason for each correction.
    History {
        /// The crossing's id.
        id: String,
    },
    /// List your port's decisions against the advice and its corrections, newest first.
    Flagged(Flagged),
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::Correct(args) => correct(globals, *args).await,
        Command::Void(target) => void(globals, target).await,
        Command::History { id } => history(globals, id).await,
        Command::Flagged(args) => flagged(globals, args).await,
    }
}

/// What `record crossing correct` and `record crossing void` both take.
#[derive(Debug, clap::Args)]
pub struct Target {
    /// The crossing's id.
    pub id: String,
    /// Why the crossing is wrong.
    #[arg(long, value_name = "TEXT")]
    pub reason: String,
    /// The version that you are changing, from `record crossing history`; exit code 7 if there is a newer one.
    #[arg(long, value_name = "V", default_value_t = 1)]
    pub expected_version: u64,
    #[command(flatten)]
    pub once: Once,
}

/// Flags of `record crossing correct`.
#[derive(Debug, clap::Args)]
#[command(after_help = CORRECT_HELP)]
pub struct Correct {
    #[command(flatten)]
    pub target: Target,
    /// The decision: a code of the table `dispositions`, except referred.
    #[arg(long, value_name = "CODE")]
    pub disposition: Option<String>,
    /// The class of admission, such as B2.
    #[arg(long, value_name = "CLASS")]
    pub class: Option<String>,
    /// Last day of the stay, YYYY-MM-DD or D/S [default: unchanged, or the usual term of a new class].
    #[arg(long, value_name = "DAY")]
    pub admit_until: Option<String>,
    /// Referral destination: customs, immigration, agriculture or other.
    #[arg(long, value_name = "WHOM")]
    pub referral: Option<String>,
    /// The officer's comment.
    #[arg(long, value_name = "TEXT")]
    pub comment: Option<String>,
    /// Direction of travel.
    #[arg(long, value_parser = ["inbound", "outbound"])]
    pub direction: Option<String>,
    /// Mode of transport.
    #[arg(long, value_parser = ["land", "air", "sea"])]
    pub mode: Option<String>,
    /// The traveller's name.
    #[arg(long, value_name = "N")]
    pub name: Option<String>,
    /// Date of birth.
    #[arg(long, aliases = ["birth-date", "birth_date"], value_name = "D")]
    pub dob: Option<String>,
    /// Nationality, by ISO 3166-1 code or English name.
    #[arg(long, value_name = "C")]
    pub nationality: Option<String>,
    /// Document, as [KIND:]NUMBER[:COUNTRY].
    #[arg(long, value_name = "NO")]
    pub document: Option<String>,
    /// The plate of the vehicle.
    #[arg(long, value_name = "P")]
    pub plate: Option<String>,
    /// Flight number or vessel.
    #[arg(long, value_name = "NO")]
    pub conveyance: Option<String>,
}

const CORRECT_HELP: &str = r#"Examples:
  portcullis record crossing correct ID --disposition admitted --class B2 --reason "Pressed the wrong key"
  portcullis record crossing correct ID --document G20731648 --expected-version 2 --reason "Misread number"
A field that you leave out keeps its value; an empty one is cleared. The I-94 changes with the crossing.
You can correct your own crossing for 15 minutes. After that it takes a supervisor who did not record it.
JSON: {"id","version","change","request_id","warnings":[]?}."#;

/// Flags of `record crossing flagged`.
#[derive(Debug, clap::Args)]
#[command(after_help = FLAGGED_HELP)]
pub struct Flagged {
    /// Only decisions against the advice that have no reason.
    #[arg(long)]
    pub without_reason: bool,
    /// Crossings per page.
    #[arg(long, value_name = "N", default_value_t = PAGE_SHOWN)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=PAGE_MAX as i64))]
    pub page_size: u32,
    /// Token from the previous page.
    #[arg(long, value_name = "TOKEN", default_value = "", hide_default_value = true)]
    pub page_token: String,
}

const FLAGGED_HELP: &str = r#"Covers the last 30 days. For a supervisor with query-history, case-approve and primary-query.
JSON: {"crossings":[{"version","crossing","written_at","written_by","reason","void","advice","without_reason",
"corrected_since"}],"next_page_token","behind":[],"audit"}, with "crossing" as in `record crossing list`."#;

pub(super) async fn correct(globals: &Globals, args: Correct) -> Result<(), CliError> {
    let message = v1::CorrectCrossingRequest {
        disposition: args.disposition,
        class_of_admission: args.class,
        admit_until: args.admit_until.unwrap_or_default(),
        referral: args.referral,
        comment: args.comment,
        direction: args.direction,
        mode: args.mode,
        name: args.name,
        birth_date: args.dob,
        nationality: args.nationality,
        document: args.document,
        plate: args.plate,
        conveyance: args.conveyance,
        ..Default::default()
    };
    send(globals, Function::CrossingRecord, args.target, message).await
}

pub(super) async fn void(globals: &Globals, target: Target) -> Result<(), CliError> {
    send(globals, Function::CaseApprove, target, v1::CorrectCrossingRequest { void: true, ..Default::default() }).await
}

async fn send(
    globals: &Globals,
    function: Function,
    Target { id, reason, expected_version, once }: Target,
    fields: v1::CorrectCrossingRequest,
) -> Result<(), CliError> {
    let client = globals.client_for(function)?;
    let request_id = once.id(&client);
    let message = v1::CorrectCrossingRequest { request_id: request_id.clone(), id, reason, expected_version, ..fields };
    globals.output.show(&Change::new(client.correct_crossing(message).await?, request_id), Change::to_text)
}

pub(super) async fn history(globals: &Globals, id: String) -> Result<(), CliError> {
    let answer = globals.client_for(Function::QueryHistory)?.crossing_versions(v1::GetCrossingRequest { id }).await?;
    globals.output.show(&Versions::from(answer), Versions::to_text)
}

pub(super) async fn flagged(globals: &Globals, args: Flagged) -> Result<(), CliError> {
    let Flagged { without_reason, page_size, page_token } = args;
    let message = v1::FlaggedCrossingsRequest { without_reason, page_size, page_token };
    let answer = globals.client_for(Function::CaseApprove)?.flagged_crossings(message).await?;
    globals.output.show(&FlaggedPage::from(answer), FlaggedPage::to_text)
}
