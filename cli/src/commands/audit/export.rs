//! `audit export`: a year of the log as files that can be verified without a cluster.

use model::access::function::Function;
use std::path::Path;
use std::time::{Duration, Instant};

use cli_base::error::CliError;
use cli_base::output::note;
use cli_base::progress::Progress;
use cli_base::system::SystemClock;
use client::{Client, v1};
use model::audit::checkpoint::Checkpoint;
use model::audit::note::Note;
use model::base::ids::GroupId;
use model::base::time::Clock;
use serde::Serialize;
use verify::chain::Chain;
use verify::directory::Writer;

use super::replicas::{checkpoint, size_now};
use super::{YearLog, leaves, one_group};
use crate::context::Globals;

/// A growing log is signed every second, so a longer wait means a fault.
const SIGNATURE_TIMEOUT: Duration = Duration::from_secs(20);
/// The longest wait for cosignatures, if there are witnesses.
const COSIGNATURE_TIMEOUT: Duration = Duration::from_secs(12);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Where to find out why no checkpoint is signed.
const UNSIGNED_HINT: &str = "see the metric portcullis_audit_publish_failures_total for the cause";

/// A signed checkpoint that covers the year's current events, with any cosignatures.
pub(super) async fn signed(client: &Client, log: &YearLog, wanted: u64) -> Result<Note, CliError> {
    let (started, name) = (Instant::now(), log.name());
    let covers = |text: &str| {
        let note = Note::parse(text.as_bytes()).ok()?;
        let checkpoint = Checkpoint::parse(&note.text).ok()?;
        (checkpoint.size >= wanted).then_some(note)
    };
    loop {
        let message = v1::PublishedRequest { group: log.group.clone(), year: log.year.into() };
        let published = client.published(message).await?;
        let (cosigned, latest) = (covers(&published.witnessed), covers(&published.latest));
        let awaits_cosignatures = !published.witnessed.is_empty() && started.elapsed() < COSIGNATURE_TIMEOUT;
        match (cosigned, latest) {
            (Some(note), _) => return Ok(note),
            (None, Some(note)) if !awaits_cosignatures => return Ok(note),
            _ if started.elapsed() >= SIGNATURE_TIMEOUT => {
                // Export whatever is signed: an export is needed most when the log has stalled or witnesses reject it.
                let newest = [published.witnessed, published.latest];
                let newest = newest.iter().filter_map(|text| Note::parse(text.as_bytes()).ok()).next_back();
                let newest = newest
                    .ok_or_else(|| CliError::Failed(format!("{name} has signed no checkpoint yet; {UNSIGNED_HINT}")))?;
                note(format!(
                    "{name} has {wanted} leaves, and its newest checkpoint does not cover all of them; {UNSIGNED_HINT}"
                ));
                return Ok(newest);
            }
            _ => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }
}

#[derive(Serialize)]
struct Exported {
    group: String,
    first: u64,
    size: u64,
    root: String,
    files: usize,
    out: String,
}

/// Exports a year, verifying it on the way.
pub async fn run(globals: &Globals, (group, year): (Option<GroupId>, Option<u16>), out: &Path) -> Result<(), CliError> {
    let client = globals.client_for(Function::AuditRead)?;
    let log = YearLog::find(&client, &one_group(&client, group).await?.to_string(), year).await?;
    let cluster = super::cluster_id(&client, &log.group).await?;
    let wanted = size_now(&client, &log, 0).await?;
    let signed = signed(&client, &log, wanted).await?;
    let stated = Checkpoint::parse(&signed.text).map_err(|error| CliError::Verification(error.to_string()))?;
    let now = checkpoint(&client, &log, stated.size, None).await?;
    if now.root != stated.root {
        return Err(CliError::Verification(
            "the signed checkpoint's root differs from the one the cluster reports".into(),
        ));
    }
    let (mut writer, mut chain) = (Writer::create(out)?, Chain::default().read_at(SystemClock.now()));
    let mut progress = Progress::new("export", now.size);
    leaves(&client, &log, now.size, |leaf| {
        chain.push(&leaf).map_err(|error| CliError::Verification(error.to_string()))?;
        progress.set(chain.size(), || format!("{} leaves", chain.size()));
        writer.push(&leaf)
    })
    .await?;
    drop(progress);
    if chain.root() != now.root {
        return Err(CliError::Verification("the stored leaves do not have the root that the cluster states".into()));
    }
    let manifest = writer.finish((cluster, log.name()), &chain, &signed.to_string())?;
    let exported = Exported {
        group: manifest.group,
        first: manifest.first,
        size: manifest.size,
        root: manifest.root,
        files: manifest.files.len() + 2,
        out: out.display().to_string(),
    };
    globals.output.show(&exported, |exported| {
        let before = match exported.first {
            0 => String::new(),
            first => format!("\nThe {first} earlier events are in previous years; export each with --year."),
        };
        format!(
            "{}: {} leaves in {} files, root {}\nVerify offline: portcullis audit verify --dir {}{before}",
            exported.group, exported.size, exported.files, exported.root, exported.out
        )
    })
}
