//! `source`: lists the agency's sources, sets their URLs and limits, reviews held imports and undoes imports.

pub(crate) mod official;
mod photographs;
mod refresh;

use cli_base::error::CliError;
use cli_base::output::{confirm, note};
use client::{Client, v1};
use model::access::function::Function;
use model::base::ids::SourceList;
use model::records::source::ImportChange;
use model::records::travel_document::feed_of;
use serde::Serialize;

use crate::context::Globals;
use crate::view::source::Sources;

/// Flags of `source`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct Args {
    #[command(subcommand)]
    pub command: Option<Command>,
}

const HELP: &str = "\
Without a command it lists the sources. A feed of travel documents is called documents:NAME.

Examples:
  portcullis source enable un-sc
  portcullis source set partner --url https://lists.example.org/partner.csv
  portcullis source refresh
  portcullis source limit un-sc 5
  portcullis source undo un-sc";

#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// List your agency's sources with their size, age and last result.
    List,
    /// Set where a source is downloaded from, and when it is stale.
    Set(Settings),
    /// Download sources from their URLs, and import those that changed.
    Refresh(Box<refresh::Args>),
    /// Set the share of the entries that imports may remove or weaken in a day without approval.
    Limit {
        source: String,
        /// 0 to 99, or `none`.
        #[arg(value_parser = percent)]
        percent: u32,
    },
    /// Approve another user's held import; it is applied when it is run again.
    Approve(Confirmed),
    /// Discard a held import.
    Reject { source: String },
    /// Revert the last import that changed a source.
    Undo {
        #[command(flatten)]
        target: Confirmed,
        /// Show what would change, and change nothing.
        #[arg(long)]
        dry_run: bool,
    },
}

#[derive(Debug, clap::Args)]
pub struct Confirmed {
    pub source: String,
    /// Do not ask for confirmation.
    #[arg(long, short)]
    pub yes: bool,
}

#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("setting").required(true).multiple(true))]
pub struct Settings {
    pub source: String,
    /// Where the list is published; repeat it for each of OFAC's CSV files.
    #[arg(long = "url", value_name = "URL", group = "setting")]
    pub urls: Vec<String>,
    /// Remove the URLs.
    #[arg(long, conflicts_with = "urls", group = "setting")]
    pub no_url: bool,
    /// Age at which the source is stale; 0 for never [default: 48 with a URL, else never]
    #[arg(long, value_name = "HOURS", group = "setting")]
    pub max_age_hours: Option<u32>,
}

fn percent(text: &str) -> Result<u32, &'static str> {
    let number = if text == "none" { Some(100) } else { text.trim_end_matches('%').parse().ok() };
    number.filter(|number| *number <= 100).ok_or("expected 0 to 99, or `none`")
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    let request_id = String::new();
    match args.command.unwrap_or(Command::List) {
        Command::List => list(globals).await,
        Command::Set(Settings { source, urls, no_url, max_age_hours }) => {
            refresh::check_urls(&urls)?;
            let client = importer(globals, &source)?;
            let request = v1::ConfigureSourceRequest {
                request_id,
                source: source.clone(),
                urls,
                clear_urls: no_url,
                max_age_hours,
            };
            client.configure_source(request).await?;
            show(globals, &client, &source).await
        }
        Command::Refresh(args) => refresh::run(globals, *args).await,
        Command::Limit { source, percent } => {
            let client = globals.client_for(Function::LookoutApprove)?;
            // A limit on a mistyped name would protect nothing.
            let source = find(&client.sources().await?, &source)?.source;
            client.set_source_limit(v1::SetSourceLimitRequest { request_id, source: source.clone(), percent }).await?;
            show(globals, &client, &source).await
        }
        Command::Approve(target) => review(globals, target, true).await,
        Command::Reject { source } => review(globals, Confirmed { source, yes: true }, false).await,
        Command::Undo { target, dry_run } => undo(globals, target, dry_run).await,
    }
}

async fn list(globals: &Globals) -> Result<(), CliError> {
    let client = globals.client_for(Function::ListImport)?;
    globals.output.show(&Sources::new(client.sources().await?), Sources::to_text)?;
    let alerts = match client.source_alerts().await {
        Err(error) if error.is_unknown_call() => Vec::new(),
        answer => answer?.alerts,
    };
    for v1::SourceAlert { source, entries, users, .. } in alerts.into_iter().filter(|it| it.kind == "weakened") {
        let users = users.join(", ");
        note(format!("{source}: {entries} removed or weakened without approval in the last week, by {users}"));
    }
    Ok(())
}

fn importer(globals: &Globals, source: &str) -> Result<Client, CliError> {
    globals.client_for(if feed_of(&SourceList::new(source)?).is_some() {
        Function::DocumentFeed
    } else {
        Function::ListImport
    })
}

/// A source by its name, which for a feed may lack `documents:`.
fn find(sources: &[v1::SourceInfo], name: &str) -> Result<v1::SourceInfo, CliError> {
    let named = |name: &str| sources.iter().find(|source| source.source == name).cloned();
    let unknown = || CliError::Usage(format!("your agency has no source `{name}`; see `portcullis source list`"));
    named(name).or_else(|| named(&format!("documents:{name}"))).ok_or_else(unknown)
}

async fn show(globals: &Globals, client: &Client, source: &str) -> Result<(), CliError> {
    globals.output.show(&Sources::new(vec![find(&client.sources().await?, source)?]), Sources::to_text)
}

async fn review(globals: &Globals, target: Confirmed, approve: bool) -> Result<(), CliError> {
    let client = globals.client_for(Function::LookoutApprove)?;
    let v1::SourceInfo { source, pending, .. } = find(&client.sources().await?, &target.source)?;
    let held = pending.filter(|pending| pending.result == "held");
    let held = held.ok_or_else(|| CliError::Failed(format!("no change of `{source}` is held")))?;
    let change = ImportChange::from(held.change.unwrap_or_default());
    note(format!("requested by {} at {}: {change}", held.by, held.at));
    if !target.yes {
        confirm("Approve this change?")?;
    }
    let request = v1::ReviewImportRequest {
        request_id: String::new(),
        source: source.clone(),
        import_id: held.import_id,
        harmed: change.harmed,
        approve,
    };
    client.review_import(request).await?;
    show(globals, &client, &source).await
}

#[derive(Serialize)]
struct Undone {
    source: String,
    restored: u64,
    reverted: u64,
    removed: u64,
    skipped: u64,
}

async fn undo(globals: &Globals, target: Confirmed, dry_run: bool) -> Result<(), CliError> {
    let source = find(&importer(globals, &target.source)?.sources().await?, &target.source)?.source;
    let client = importer(globals, &source)?;
    let v1::UndoImportResponse { run, change, skipped, held, .. } = client.preview_undo(&source).await?;
    let change = ImportChange::from(change.unwrap_or_default());
    if change.is_large() {
        note(format!("WARNING the undo is a large change to `{source}`: {change}"));
    }
    if dry_run {
        note(if held {
            "dry run: nothing is changed; the undo would be held for approval"
        } else {
            "dry run: nothing is changed"
        });
    } else {
        if change.is_large() && !target.yes && !held {
            confirm("Undo the import?")?;
        }
        client.undo_import(&source, run).await?;
    }
    let undone =
        Undone { source, restored: change.created, reverted: change.updated, removed: change.removed, skipped };
    globals.output.show(&undone, |Undone { source, restored, reverted, removed, skipped }| {
        format!(
            "{source}: {restored} restored, {reverted} reverted, {removed} removed, {skipped} skipped as changed since"
        )
    })
}
