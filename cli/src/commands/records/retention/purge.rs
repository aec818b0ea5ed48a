//! `record retention preview` and `record retention purge`.

use std::io::IsTerminal;
use std::time::{Duration, Instant};

use cli_base::error::CliError;
use cli_base::output::{confirm, note};
use client::{Client, ErrorKind, v1};
use model::base::limits::PAGE_MAX;

use super::Why;
use crate::context::Globals;
use crate::view::retention::{Certificate, Preview};

/// Each poll is an audit event, so polls slow down as the purge goes on.
const POLL_MIN: Duration = Duration::from_millis(200);
const POLL_MAX: Duration = Duration::from_secs(10);
const BUSY_TIMEOUT: Duration = Duration::from_secs(300);

#[derive(Debug, clap::Args)]
pub struct Scope {
    /// Records that are due on this day in UTC [default: today].
    #[arg(long, value_name = "YYYY-MM-DD")]
    on: Option<String>,
    /// Only this class from `record retention schedule` (repeatable).
    #[arg(long = "class", value_name = "CLASS")]
    classes: Vec<String>,
}

#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    scope: Scope,
    /// Skip the preview and the confirmation; required without a terminal.
    #[arg(long, short)]
    yes: bool,
    /// Time to wait before exiting with code 1; 0 does not wait. The purge continues either way.
    #[arg(long, value_name = "SECONDS", default_value_t = 86_400)]
    wait: u64,
    #[command(flatten)]
    why: Why,
}

/// Counts all pages, and lists up to `list` records.
pub async fn preview(client: &Client, scope: &Scope, list: usize) -> Result<Preview, CliError> {
    let (mut all, mut page_token) =
        (Preview { on: scope.on.clone().unwrap_or_default(), ..Preview::default() }, String::new());
    loop {
        let page_size = list.saturating_sub(all.records.len()).min(PAGE_MAX) as u32;
        let (on, classes) = (all.on.clone(), scope.classes.clone());
        let request = v1::PreviewPurgeRequest { on, classes, counts_only: page_size == 0, page_size, page_token };
        let page = preview_page(client, request).await?;
        if ![0, page.schedule_version].contains(&all.schedule_version) {
            return Err(CliError::Failed("the schedule changed during the preview; try again".into()));
        }
        page_token = page.next_page_token.clone();
        all.add(page);
        if page_token.is_empty() {
            return Ok(all);
        }
    }
}

/// Fetches one page, retrying while the node is busy with lanes, so that the pages already counted are not lost.
async fn preview_page(client: &Client, request: v1::PreviewPurgeRequest) -> Result<v1::PreviewPurgeResponse, CliError> {
    let begun = Instant::now();
    loop {
        match client.preview_purge(request.clone()).await {
            Err(error) if error.code == "busy" && begun.elapsed() < BUSY_TIMEOUT => {
                note("the cluster is busy; retrying")
            }
            page => return Ok(page?),
        }
        tokio::time::sleep(POLL_MIN).await;
    }
}

/// Previews, asks, orders the purge and waits for its certificate.
pub async fn run(globals: &Globals, client: &Client, Args { scope, yes, wait, why }: Args) -> Result<(), CliError> {
    let can_prompt = std::io::stdin().is_terminal() && std::io::stderr().is_terminal();
    if !yes && !can_prompt {
        return Err(CliError::flag("--yes", "is required without a terminal, because a purge cannot be undone"));
    }
    let (on, schedule_version) = if yes {
        // Only the day and the schedule are needed, and the first page names both.
        let (on, classes) = (scope.on.clone().unwrap_or_default(), scope.classes.clone());
        let page =
            preview_page(client, v1::PreviewPurgeRequest { on, classes, counts_only: true, ..Default::default() });
        page.await.map(|page| (page.on, page.schedule_version))?
    } else {
        let preview = preview(client, &scope, 0).await?;
        note(preview.to_text());
        confirm("Permanently delete what is due, including records that you cannot see?")?;
        (preview.on, preview.schedule_version)
    };
    let (request_id, classes, reason) = (why.once.id(client), scope.classes, why.reason);
    let number =
        client.start_purge(v1::StartPurgeRequest { request_id, schedule_version, on, classes, reason }).await?.version;
    note(format!("purge {number} has started; `portcullis record retention stop {number}` stops it"));
    let certificate = watch(client, number, wait).await?;
    let state = certificate.state.clone();
    globals.output.show(&Certificate::from(certificate), Certificate::to_text)?;
    match wait == 0 || state == "complete" {
        true => Ok(()),
        false => {
            Err(CliError::Failed(format!("purge {number} is {state}; see `portcullis record retention certificates`")))
        }
    }
}

pub(super) async fn watch(client: &Client, up_to: u64, wait: u64) -> Result<v1::PurgeCertificate, CliError> {
    let begun = Instant::now();
    loop {
        let is_late = begun.elapsed().as_secs() >= wait;
        match client.purge_certificates(v1::ListPurgeCertificatesRequest { up_to, page_size: 1 }).await {
            Err(error) if !is_late && matches!(error.kind, ErrorKind::Unavailable) => {}
            answer => {
                let certificate = answer?.certificates.pop().unwrap_or_default();
                if is_late || !certificate.finished_at.is_empty() {
                    return Ok(certificate);
                }
            }
        }
        tokio::time::sleep((begun.elapsed() / 50).clamp(POLL_MIN, POLL_MAX)).await;
    }
}
