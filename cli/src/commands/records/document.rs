//! `document`: travel documents as their issuers report them, and the status of a presented one.

use std::path::PathBuf;
use std::time::Instant;

use cli_base::error::CliError;
use cli_base::system::SystemClock;
use client::convert::documents::{travel_document_from, travel_document_to};
use client::v1;
use lists::ReadOptions;
use model::access::function::Function;
use model::base::time::Clock;
use model::records::travel_document::source_of;

use super::import::{Guards, Job, Manner, Report as ImportReport};
use super::lookout::change::Once;
use super::lookout::read::{History, show_versions};
use crate::commands::screening::zone;
use crate::context::Globals;
use crate::view::document::{Checked, Found, Record};
use crate::view::record::{Change, Versions};

/// The commands about travel documents.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// Enter a document.
    Add(Box<Add>),
    /// Read a document, the newest version or an earlier one.
    Show(Show),
    /// Find documents by number.
    Find(Find),
    /// Report a document as lost, stolen, revoked or valid again.
    Status(Status),
    /// Every version of a document, newest first.
    History(History),
    /// Check the status of a presented document.
    Check(Check),
    /// Import an issuer's document feed.
    Import(Import),
    /// Report a discrepancy to the record's owner, who reads it with `record subject notes`.
    Note(super::subject::notes::Make),
}

const HELP: &str = "\
Enhanced licences and tribal cards come only from their issuers' feeds. CBP officers see their status at primary;
everywhere else they are reported as unknown.";

/// Flags of `document add`.
#[derive(Debug, clap::Args)]
#[command(after_help = ADD_HELP)]
pub struct Add {
    /// passport, visa, residence-permit, trusted-traveller or other.
    #[arg(long, value_name = "KIND", default_value = "passport")]
    pub kind: String,
    /// Document number.
    #[arg(long, value_name = "NO")]
    pub number: String,
    /// Issuing country, as ISO 3166-1 code or English name.
    #[arg(long, value_name = "C")]
    pub country: String,
    /// The holder's name, given name first (repeatable, where the document writes it in several ways).
    #[arg(long, value_name = "N")]
    pub name: Vec<String>,
    /// The holder's nationality, by ISO 3166-1 code or English name.
    #[arg(long, value_name = "C", default_value = "", hide_default_value = true)]
    pub nationality: String,
    /// The holder's date of birth: YYYY-MM-DD, YYYY-MM or YYYY.
    #[arg(long, aliases = ["birth-date", "birth_date"], value_name = "D", default_value = "", hide_default_value = true)]
    pub dob: String,
    /// female, male or unspecified.
    #[arg(long, value_name = "S", default_value = "", hide_default_value = true)]
    pub sex: String,
    /// Date of issue.
    #[arg(long, value_name = "D", default_value = "", hide_default_value = true)]
    pub issued: String,
    /// Expiry date (the last valid day).
    #[arg(long, value_name = "D", default_value = "", hide_default_value = true)]
    pub expires: String,
    /// valid, lost, stolen or revoked.
    #[arg(long, value_name = "S", default_value = "valid")]
    pub status: String,
    #[command(flatten)]
    pub report: Report,
    /// Visa class, such as B1/B2.
    #[arg(long, value_name = "CLASS", default_value = "", hide_default_value = true)]
    pub visa_class: String,
    /// Entries the visa allows: one, two or multiple, or as printed, such as 1, 2 or M.
    #[arg(long, value_name = "N", default_value = "", hide_default_value = true)]
    pub visa_entries: String,
    #[command(flatten)]
    pub once: Once,
}

const ADD_HELP: &str = r#"Examples:
  portcullis document add --number L898902C3 --country SWE --name "Anna Eriksson" --dob 1974-08-12 --expires 2032-04-15
  portcullis document add --number AB1234567 --country USA --status stolen --since 2026-11-03 --by "port police"
JSON: {"id","version","change","request_id"}. Exit code 5 means that the outcome is unknown: repeat the command with
--request-id and the id shown; it is applied once."#;

/// The source and date of a report.
#[derive(Debug, clap::Args)]
pub struct Report {
    /// Date the status took effect.
    #[arg(long, value_name = "D", default_value = "", hide_default_value = true)]
    pub since: String,
    /// Who reported it.
    #[arg(long, value_name = "WHO", default_value = "", hide_default_value = true)]
    pub by: String,
}

/// Flags of `document show`.
#[derive(Debug, clap::Args)]
pub struct Show {
    /// The document's id.
    pub id: String,
    /// Version to show [default: newest].
    #[arg(long, value_name = "V", default_value_t = 0, hide_default_value = true)]
    pub version: u64,
}

/// Flags of `document find`.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Spaces and punctuation in the number are ignored.\nJSON: {\"documents\":[as for `document show`],\"audit\"}"
)]
pub struct Find {
    /// The number.
    pub number: String,
    /// Issuing country [default: any].
    #[arg(long, value_name = "C", default_value = "", hide_default_value = true)]
    pub country: String,
}

/// Flags of `document status`.
#[derive(Debug, clap::Args)]
#[command(after_help = STATUS_HELP)]
pub struct Status {
    /// The document's id.
    pub id: String,
    /// valid, lost, stolen or revoked.
    pub status: String,
    #[command(flatten)]
    pub report: Report,
    /// Change nothing (exit code 7) unless this is the current version [default: newest].
    #[arg(long, value_name = "V", default_value_t = 0, hide_default_value = true)]
    pub expected_version: u64,
    #[command(flatten)]
    pub once: Once,
}

const STATUS_HELP: &str = r#"Example:
  portcullis document status ID stolen --since 2026-11-03 --by holder
Only the owning agency can change a document. The next feed overwrites an imported document, but lifts a stored report
only with the status `valid`.
JSON: {"id","version","change","request_id"}"#;

/// Flags of `document check`.
#[derive(Debug, clap::Args)]
#[command(after_help = CHECK_HELP)]
pub struct Check {
    /// Machine readable zone: a file, `-` for standard input, or the text including its `<`. Supplies the fields that
    /// no other flag sets. The barcode text of a driver's licence is read in the same way.
    #[arg(long, visible_alias = "barcode", value_name = "FILE|-|TEXT")]
    pub mrz: Option<String>,
    /// The number.
    #[arg(long, value_name = "NO", required_unless_present = "mrz")]
    pub number: Option<String>,
    /// Issuing country. Documents with the same number from other countries are ignored.
    #[arg(long, value_name = "C", default_value = "", hide_default_value = true)]
    pub country: String,
    /// passport, visa, residence-permit, enhanced-licence, tribal-card, trusted-traveller or other.
    #[arg(long, value_name = "KIND", default_value = "", hide_default_value = true)]
    pub kind: String,
    /// The holder's name.
    #[arg(long, value_name = "N", default_value = "", hide_default_value = true)]
    pub name: String,
    /// The holder's date of birth.
    #[arg(long, aliases = ["birth-date", "birth_date"], value_name = "D", default_value = "", hide_default_value = true)]
    pub dob: String,
    /// Expiry date, as printed.
    #[arg(long, value_name = "D", default_value = "", hide_default_value = true)]
    pub expires: String,
}

const CHECK_HELP: &str = r#"Examples:
  portcullis document check --number L898902C3 --country SWE --name "Anna Eriksson"
  reader | portcullis document check --mrz -
JSON: {"state","id","kind","expires","holder_differs","document_checks":[{"field","value","result","note"}]?,
"warnings":[{"field","text"}]?,"audit"}; ? marks fields omitted when empty. `state` is valid, lost, stolen, revoked,
expired, or unknown: no issuer has reported it, which does not imply that it is valid. With the purpose `primary` this is
a primary query, otherwise a subject query.
A visa can also be not-yet-valid."#;

/// Flags of `document import`.
#[derive(Debug, clap::Args)]
#[command(after_help = IMPORT_HELP)]
pub struct Import {
    /// Name of the feed.
    #[arg(long, value_name = "NAME")]
    pub source: String,
    /// The file contains only changes: remove nothing.
    #[arg(long, conflicts_with = "remove_missing")]
    pub partial: bool,
    /// Remove documents missing from the feed even if rows were rejected; those that a rejected row references stay.
    #[arg(long)]
    pub remove_missing: bool,
    /// The feed: a table (CSV or xlsx) or JSON lines.
    pub path: PathBuf,
    #[command(flatten)]
    pub guards: Guards,
    #[command(flatten)]
    pub options: ReadOptions,
}

const IMPORT_HELP: &str = r#"Examples:
  portcullis document import --source dos-passports passports.csv
  portcullis document import --source dos-passports --partial stolen-today.ndjson
Columns, or fields of each JSON object: ref (the issuer's own reference), kind, number, country, name (several),
nationality, dob, sex, issued, expires, status, status_since, reported_by, visa_class, visa_entries. `ref`, `number` and
`country` are required; for tables, --derive-refs generates missing references. Each row is the whole document, even if
only its status changed. If the status is empty or has no column, a stored report stays (only `valid` lifts it) and other
documents are valid.
JSON and rules are as for `portcullis import`: errors give row and column, and importing the same file again changes
nothing. Documents missing from the file are removed: they check as unknown but stay in the history. Nothing is removed
with --partial, if the file is cut short, or if rows are rejected (see --remove-missing). A change above the source's
limit is held until approved (exit code 7)."#;

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::Add(args) => add(globals, *args).await,
        Command::Show(args) => show(globals, args).await,
        Command::Find(args) => find(globals, args).await,
        Command::Status(args) => status(globals, args).await,
        Command::History(args) => history(globals, args).await,
        Command::Note(args) => super::subject::notes::make(globals, args).await,
        Command::Check(args) => check(globals, args).await,
        Command::Import(args) => import(globals, args).await?.show(globals.output),
    }
}

/// Validates a document locally, so that a bad flag is reported by name, and returns its message.
fn checked(message: v1::TravelDocument) -> Result<Option<v1::TravelDocument>, CliError> {
    let document = travel_document_from(message, SystemClock.now())?;
    Ok(Some(travel_document_to(&document)))
}

async fn add(globals: &Globals, args: Add) -> Result<(), CliError> {
    let Add { kind, number, country, name, nationality, dob, sex, issued, expires, status, report, .. } = args;
    let document = checked(v1::TravelDocument {
        kind,
        number,
        country,
        names: name,
        nationality,
        birth_date: dob,
        sex,
        issued,
        expires,
        status,
        status_since: report.since,
        reported_by: report.by,
        visa_class: args.visa_class,
        visa_entries: args.visa_entries,
    })?;
    let client = globals.client_for(Function::RecordCreate)?;
    let request_id = args.once.id(&client);
    let message = v1::CreateDocumentRequest { request_id: request_id.clone(), document };
    let change = Change::new(client.create_document(message).await?, request_id);
    globals.output.show(&change, Change::to_text)
}

async fn show(globals: &Globals, Show { id, version }: Show) -> Result<(), CliError> {
    let client = globals.client_for(Function::RecordView)?;
    let record = Record::from(client.get_document(v1::GetDocumentRequest { id, version }).await?);
    globals.output.show(&record, Record::to_text)
}

async fn find(globals: &Globals, Find { number, country }: Find) -> Result<(), CliError> {
    let client = globals.client_for(Function::RecordView)?;
    let found = Found::from(client.find_documents(v1::FindDocumentsRequest { number, country }).await?);
    globals.output.show(&found, Found::to_text)
}

/// Read, modify, write. The expected version guards against concurrent changes.
async fn status(globals: &Globals, args: Status) -> Result<(), CliError> {
    let Status { id, status, report, expected_version, once } = args;
    let client = globals.client_with(Function::RecordUpdate, Function::RecordView).await?;
    let stored = client.get_document(v1::GetDocumentRequest { id: id.clone(), version: expected_version }).await?;
    let document = checked(v1::TravelDocument {
        status,
        status_since: report.since,
        reported_by: report.by,
        ..stored.document.unwrap_or_default()
    })?;
    let request_id = once.id(&client);
    let message =
        v1::UpdateDocumentRequest { request_id: request_id.clone(), id, expected_version: stored.version, document };
    let change = Change::new(client.update_document(message).await?, request_id);
    globals.output.show(&change, Change::to_text)
}

async fn history(globals: &Globals, args: History) -> Result<(), CliError> {
    let client = globals.client_for(Function::RecordHistory)?;
    let read = async |v1::HistoryRequest { id, page_size, before_version }| {
        let answer = client.document_history(v1::DocumentHistoryRequest { id, page_size, before_version }).await?;
        let v1::DocumentHistoryResponse { versions, next_before_version, audit } = answer;
        Ok(Versions::new(versions, next_before_version, audit))
    };
    show_versions(globals, args, read, Record::to_text).await
}

async fn check(globals: &Globals, args: Check) -> Result<(), CliError> {
    let Check { mrz, number, country, kind, name, dob, expires } = args;
    let mrz = mrz.as_deref().map(zone::text_of).transpose()?.unwrap_or_default();
    let (number, birth_date) = (number.unwrap_or_default(), dob);
    let message = v1::CheckDocumentRequest { mrz, number, country, kind, name, birth_date, expires };
    let client = globals.client_for(Function::PrimaryQuery)?;
    let checked = Checked::from(client.check_document(message).await?);
    globals.output.show(&checked, Checked::to_text)
}

pub(crate) async fn import(globals: &Globals, args: Import) -> Result<ImportReport, CliError> {
    let Import { source, partial, remove_missing, path, guards, options } = args;
    source_of(&source)?;
    let settings = Manner { what: "document import", source, remove_missing, partial, started: Instant::now() };
    let client = globals.client_for(Function::DocumentFeed)?;
    Job { observer: &super::import::observer::Terminal, client, settings, guards, options }.feed(path).await
}
