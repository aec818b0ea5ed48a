//! `replay`: sends a generated day at the border through the cluster, and scores it against the ground truth.

use std::path::{Path, PathBuf};
use std::pin::pin;
use std::time::Duration;

use cli_base::error::CliError;
use cli_base::output::{Output, note};
use cli_base::progress::Progress;
use client::{Client, ClientError, Completeness, v1};
use futures_util::StreamExt;
use generator::border::{DOCUMENTS, LOOKOUTS, Manifest};
use lists::Format;
use model::access::function::Function;
use model::base::limits::DEADLINE_MAX_MS;
use model::base::time::UnixMillis;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};
use tokio_stream::wrappers::ReceiverStream;

use crate::commands::records::{document, import};
use crate::context::Globals;
use crate::functions::ASK;
use crate::replay::day::Day;
use crate::replay::scenes::{Scene, manifest, scenes};
use crate::replay::secondary::{Outcomes, Referral, referrals};
use crate::view::replay::Summary;

/// The source names of the generated list and feed.
const SOURCE: &str = "border";
/// The maximum number of clients, which are used in turn and have separate connections.
const CLIENTS_MAX: u16 = 4;
const INSPECTIONS_AT_ONCE: usize = 4;
/// The share of listed travellers that must be stopped.
const FOUND_SHARE_MIN: f64 = 0.995;
/// The maximum number of failures that are printed.
const FAILURES_SHOWN_MAX: u64 = 20;
/// This many consecutive failures end the replay, since the cluster must be down.
const FAILURES_IN_A_ROW_MAX: u64 = 100;
/// The allowed range of speeds.
const SPEEDS: std::ops::RangeInclusive<f64> = 0.01..=100_000.0;

/// Flags of `replay`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct Args {
    /// The directory that `tool generate border` wrote.
    #[arg(value_name = "DIR")]
    pub dir: PathBuf,
    /// Speed multiplier: 60 replays an hour in a minute [default: as fast as possible].
    #[arg(long, value_name = "X", value_parser = speed)]
    pub speed: Option<f64>,
    /// Maximum concurrent requests.
    #[arg(long, value_name = "N", default_value_t = 32, value_parser = clap::value_parser!(u16).range(1..=256))]
    pub concurrency: u16,
    /// Skip the import and reuse lookouts and documents from an earlier replay.
    #[arg(long)]
    pub no_load: bool,
    /// Also record a crossing for each traveller, with the recommended disposition. Referrals wait in the secondary queue.
    #[arg(long)]
    pub dispose: bool,
    /// Record referrals, then work and sign off each secondary inspection by the ground truth. Needs a context with an
    /// officer and a supervisor.
    #[arg(long)]
    pub secondary: bool,
}

const HELP: &str = r#"Example:
  portcullis tool generate border --people 100000 --seed 1 --out border
  portcullis tool replay border
Imports the lookouts and documents under the source `border`, waits for every node to have them, then replays each
lane request from the context's port and compares the results with the ground truth.
JSON: {"people","vehicles","queries","referred","true_hits","missed","false_hits","found_share","errors","seconds",
"p50_ms","p99_ms"}. `queries` counts lane requests and `referred` those referred. `true_hits` counts people and
vehicles stopped for the right record, `missed` those not stopped for it, and `false_hits` unlisted ones that were
stopped. `errors` counts failed or partial responses. Exits 1 on any error or if recall is below 0.995.
"degraded", if present, counts responses that lacked only history or an issuer record; they are not errors.
--secondary adds "secondary":{"opened","closed","confirmed","rejected","overridden","seizures","dispositions"}, read
back from the cluster. Its overrides stay in force, so a second replay has fewer false hits."#;

fn speed(text: &str) -> Result<f64, String> {
    let speed = text.parse::<f64>().ok().filter(|speed| SPEEDS.contains(speed));
    speed.ok_or_else(|| format!("must be a number from {} to {}", SPEEDS.start(), SPEEDS.end()))
}

pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    let Args { dir, speed, concurrency, no_load, dispose, secondary } = args;
    let Manifest { crossings, .. } = manifest(&dir)?;
    if secondary {
        // Fail now, not after the whole day is replayed, if the cluster or the account cannot do secondary inspections.
        let request = v1::QueueRequest { page_size: 1, ..Default::default() };
        let officer = globals.client_for(Function::SecondaryInspect)?;
        officer.secondary_queue(request).await?;
        for required in [Function::CaseWrite, Function::OverrideRecord, Function::RecordView] {
            globals.require(&officer, Function::SecondaryInspect, required, ASK).await?;
        }
    }
    if !no_load {
        load(globals, &dir).await?;
    }
    let clients = (0..concurrency.min(CLIENTS_MAX)).map(|_| globals.client_for(Function::PrimaryQuery));
    let clients = clients.collect::<Result<Vec<Client>, CliError>>()?;
    if let Some(client) = clients.first() {
        if dispose || secondary {
            globals.require(client, Function::PrimaryQuery, Function::CrossingRecord, ASK).await?;
        }
        caught_up(client).await?;
    }
    let started = Instant::now();
    let (sender, receiver) = mpsc::channel(usize::from(concurrency) * 2);
    let reading = tokio::task::spawn_blocking(move || read(&dir, speed, &sender));
    let calls = ReceiverStream::new(receiver).enumerate().map(|(nth, (due, scene))| {
        let client = &clients[nth % clients.len()];
        async move {
            sleep_until(started + due).await;
            let call_result = inspect_party(client, &scene, dispose, secondary).await;
            (scene, call_result)
        }
    });
    let mut calls = pin!(calls.buffer_unordered(usize::from(concurrency)));
    let (mut day, mut in_a_row, mut referred) = (Day::default(), 0, Vec::new());
    let mut degraded = 0;
    let mut progress = Progress::new("replay", crossings);
    while let Some((scene, CallResult { answer, took, failure, referrals })) = calls.next().await {
        referred.extend(referrals);
        in_a_row = if failure.is_some() { in_a_row + 1 } else { 0 };
        // An unanswered call is already counted as a failure.
        day.errors += u64::from(failure.is_some() && answer.is_some());
        degraded += u64::from(answer.as_ref().map(Completeness::of) == Some(Completeness::Degraded));
        day.take(&scene, answer, took);
        if let Some(error) = failure {
            if in_a_row == FAILURES_IN_A_ROW_MAX || error.counts_against_account() {
                return Err(error.into());
            }
            if day.errors <= FAILURES_SHOWN_MAX {
                progress.note(&format!("{} {}: {error}", scene.crossing.at, scene.crossing.port));
            }
        }
        progress.set(day.queries, || format!("{} people, {} of them stopped rightly", day.people, day.true_hits));
    }
    drop(progress);
    reading.await.map_err(|error| CliError::Failed(format!("reader stopped: {error}")))??;
    let seconds = (started.elapsed().as_secs_f64() * 1000.0).round() / 1000.0;
    // Secondary inspections run after all lane queries, so that overrides and case work do not change the lane results.
    let secondary = if secondary { Some(work(globals, &referred, &mut day.errors).await?) } else { None };
    let summary = Summary::new(&mut day, seconds);
    let degraded = (degraded > 0).then_some(degraded);
    let gaps = degraded.map(|count| format!("Answered without history or an issuer record: {count}.\n"));
    let text = summary.to_text(&day)
        + &gaps.unwrap_or_default()
        + &secondary.as_ref().map(Outcomes::to_text).unwrap_or_default();
    globals.output.show(&Report { summary: &summary, degraded, secondary }, |_| text)?;
    match summary.errors {
        0 if summary.found_share >= FOUND_SHARE_MIN => Ok(()),
        0 => Err(CliError::Failed(format!("{} listed travellers or vehicles were missed", summary.missed))),
        errors => Err(CliError::Failed(format!("{errors} calls failed or returned partial results"))),
    }
}

#[derive(serde::Serialize)]
struct Report<'a> {
    #[serde(flatten)]
    summary: &'a Summary,
    #[serde(skip_serializing_if = "Option::is_none")]
    degraded: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    secondary: Option<Outcomes>,
}

/// Works the referrals, and adds those that fail to `errors`.
async fn work(globals: &Globals, referrals: &[Referral], errors: &mut u64) -> Result<Outcomes, CliError> {
    let officer = globals.client_for(Function::SecondaryInspect)?;
    let supervisor = globals.client_for(Function::CaseApprove)?;
    let (mut outcomes, mut failures) = (Outcomes { opened: referrals.len() as u64, ..Outcomes::default() }, 0);
    let mut progress = Progress::new("secondary", outcomes.opened);
    let inspections = futures_util::stream::iter(referrals).map(|referral| referral.work(&officer, &supervisor));
    let at_once = globals.at_once(&supervisor, Function::CaseApprove, INSPECTIONS_AT_ONCE).await;
    let mut inspections = pin!(inspections.buffer_unordered(at_once));
    while let Some(result) = inspections.next().await {
        match result {
            Ok(records) => records.into_iter().for_each(|record| outcomes.count(record)),
            Err(error) if failures == FAILURES_SHOWN_MAX || error.counts_against_account() => return Err(error.into()),
            Err(error) => {
                failures += 1;
                progress.note(&format!("secondary inspection: {error}"));
            }
        }
        progress.set(outcomes.closed + failures, || format!("{} signed off", outcomes.closed));
    }
    *errors += failures;
    Ok(outcomes)
}

/// Imports the lookouts and the document feed.
async fn load(globals: &Globals, dir: &Path) -> Result<(), CliError> {
    let aside = Globals { output: Output::aside(), ..globals.clone() };
    let (source, path) = (Some(SOURCE.to_string()), dir.join(LOOKOUTS));
    import::run(
        &aside,
        import::Args {
            format: Format::Ndjson,
            source,
            remove_missing: false,
            path,
            guards: import::Guards::unattended(),
            options: Default::default(),
        },
    )
    .await?;
    load_documents(&aside, dir.join(DOCUMENTS)).await
}

async fn load_documents(globals: &Globals, path: PathBuf) -> Result<(), CliError> {
    let feed = document::Import {
        source: SOURCE.to_string(),
        partial: false,
        remove_missing: false,
        path,
        guards: import::Guards::unattended(),
        options: Default::default(),
    };
    document::run(globals, document::Command::Import(feed)).await
}

/// Waits until every node has the imports. A linearizable answer reflects all writes acknowledged before it.
async fn caught_up(client: &Client) -> Result<(), CliError> {
    let question = v1::ScreenRequest {
        document: "NOBODY000".to_string(),
        freshness: "linearizable".to_string(),
        ..v1::ScreenRequest::default()
    };
    for node in client.per_endpoint(Duration::from_millis(DEADLINE_MAX_MS)) {
        match node.screen(question.clone()).await {
            Ok(_) => {}
            Err(error) if error.counts_against_account() => return Err(error.into()),
            // Not fatal: the replayed queries can go to the other nodes.
            Err(error) => {
                note(format!("{} may not have the imported data yet: {error}", node.config().endpoints.join(", ")))
            }
        }
    }
    Ok(())
}

/// Reads the calls, each with the time after which it is due.
fn read(dir: &Path, speed: Option<f64>, calls: &mpsc::Sender<(Duration, Scene)>) -> Result<(), CliError> {
    let mut first = None;
    for scene in scenes(dir)? {
        let scene = scene?;
        let at = UnixMillis::read("at", &scene.crossing.at)?;
        let since = Duration::from_millis(at.since(*first.get_or_insert(at)));
        let due = speed.map_or(Duration::ZERO, |speed| since.div_f64(speed));
        // If the receiver is gone, the replay has already ended and reports why.
        if calls.blocking_send((due, scene)).is_err() {
            break;
        }
    }
    Ok(())
}

/// The result of a call.
struct CallResult {
    answer: Option<v1::InspectResponse>,
    /// How long the answer took.
    took: Duration,
    failure: Option<ClientError>,
    referrals: Vec<Referral>,
}

/// Screens a party and, if requested, records the decision.
async fn inspect_party(client: &Client, scene: &Scene, dispose: bool, secondary: bool) -> CallResult {
    let begun = Instant::now();
    let answer = client.inspect(scene.question()).await;
    let took = begun.elapsed();
    match answer {
        Err(failure) => CallResult { answer: None, took, failure: Some(failure), referrals: Vec::new() },
        Ok(answer) => {
            let (mut failure, mut opened) = (None, Vec::new());
            if dispose || (secondary && answer.refer) {
                match client.dispose(client::as_advised(scene.question(), &answer)).await {
                    Ok(disposed) => opened = referrals(scene, &answer, disposed.cases),
                    Err(error) => failure = Some(error),
                }
            }
            CallResult { answer: Some(answer), took, failure, referrals: opened }
        }
    }
}
