//! `cluster top`, `doctor` and `events`: the cluster's load, faults and history. None of them needs a quorum.

use std::collections::{BTreeMap, BTreeSet};
use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::time::Duration;

use cli_base::error::CliError;
use cli_base::output::{Form, note};
use cli_base::system::{SystemClock, node_program};
use client::{Client, Members, v1};
use model::access::function::Function;
use model::base::time::{Clock, UnixMillis};
use serde::Serialize;
use tokio::time::timeout;

use crate::context::Globals;
use crate::discovery;
use crate::install::site;
use crate::joining::{accepts_connections, renew};
use crate::watch::doctor::{Cluster, Diagnosis, Finding, Severity};
use crate::watch::top::Frame;
use crate::watch::{REACH_MAX, Seen, round};

/// The interval between samples and between polls for events. Nodes update some counters once a second.
const PAUSE: Duration = Duration::from_secs(2);
/// How long `doctor` waits for the authority's address, and then for the authority.
const AUTHORITY_WAIT: Duration = Duration::from_secs(3);
/// Moves the cursor home, and clears what follows it.
const CLEAR: &[u8] = b"\x1b[H\x1b[J";
const KINDS: [&str; 10] =
    ["start", "election", "placement", "move", "island", "drill", "upgrade", "backup", "ailment", "alarm"];

/// Flags of `cluster top`.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Rates and latencies cover the last interval on the core nodes and the context's; latencies are histogram bucket bounds.
Ctrl-C ends it. JSON, a line each interval: {\"time\",\"nodes\":[...],\"silent\":[...],\"groups\":[...],\"calls\":[...]}"
)]
pub struct Top {
    /// Refresh interval.
    #[arg(long, value_name = "SECONDS", default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..=3_600))]
    every: u64,
    /// Print once and exit.
    #[arg(long)]
    once: bool,
}

/// Flags of `doctor`.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Polls each member twice and changes nothing. Exits 1 on a fault or an incomplete check, and 0 if there
are only warnings.

Examples:
  portcullis doctor
  portcullis doctor --data-dir /var/lib/portcullis --node-id 3      # why does this node not start?
  portcullis doctor --user lee                                      # can Lee do their job?
JSON: {\"findings\":[{\"severity\":\"fault\"|\"warning\",\"code\",\"node\"|null,\"what\",\"remedy\"}],\"unseen\":[...]}
With --user: {\"user\",\"ready\",\"built_in_roles\",\"findings\":[...],\"passed\":[{\"code\",\"what\"}]}"
)]
pub struct Doctor {
    /// Check every row in a stopped node's data directory instead; needs no context or key.
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// ID of the node expected to use the directory.
    #[arg(long, value_name = "ID", requires = "data_dir")]
    node_id: Option<u64>,
    /// Days since its last import after which a list is stale.
    #[arg(long, value_name = "DAYS", default_value_t = 30, value_parser = clap::value_parser!(u64).range(..=36_500))]
    list_days: u64,
}

/// Flags of `events`.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "Each node keeps its last 1,000 events in memory; for a restarted or unreachable node, see its log. For evidence of
user actions, use the audit log.
JSON, a line each: {\"time\",\"node\",\"kind\",\"text\",\"times\"}"
)]
pub struct Events {
    /// From this time on: YYYY-MM-DD, or RFC 3339.
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Of this kind (repeatable).
    #[arg(long, value_parser = KINDS)]
    kind: Vec<String>,
    /// Stream new events until Ctrl-C.
    #[arg(long, short)]
    follow: bool,
}

async fn nodes(globals: &Globals, wanted: Members<'_>) -> Result<Vec<Client>, CliError> {
    discovery::members(&globals.client_for(Function::ClusterStatus)?, wanted, REACH_MAX).await
}

/// Runs `cluster top`.
pub async fn top(globals: &Globals, Top { every, once }: Top) -> Result<(), CliError> {
    let nodes = nodes(globals, Members::WithReplicas).await?;
    let (mut before, mut is_first) = (round(&nodes).await, true);
    loop {
        discovery::refusal(before.iter().map(|(_, report)| report))?;
        tokio::time::sleep(Duration::from_secs(every)).await;
        let now = round(&nodes).await;
        if is_first {
            discovery::check(now.iter().map(|(_, report)| report))?;
        }
        let (seen, silent) = Seen::of(&before, &now);
        if !once && globals.output.form() == Form::Text && std::io::stdout().is_terminal() {
            globals.output.bytes(CLEAR)?;
        }
        let silent = silent.into_iter().map(|(endpoint, _)| endpoint).collect();
        globals.output.show(&Frame::of(SystemClock.now().rfc3339_seconds(), &seen, silent), Frame::to_text)?;
        if once {
            return Ok(());
        }
        (before, is_first) = (now, false);
    }
}

/// Runs `doctor`.
pub async fn doctor(globals: &Globals, Doctor { data_dir, node_id, list_days }: Doctor) -> Result<(), CliError> {
    let diagnosis = match data_dir {
        Some(dir) => diagnose_directory(&dir, node_id)?,
        None => {
            let mut found = diagnose_cluster(&nodes(globals, Members::All).await?, list_days).await?;
            found.findings.extend(diagnose_authority(globals).await);
            found
        }
    };
    globals.output.show(&diagnosis, Diagnosis::to_text)?;
    match (diagnosis.faults(), diagnosis.unseen.len()) {
        (0, 0) => Ok(()),
        (faults, unseen) => Err(CliError::Failed(format!("faults: {faults}; not seen: {unseen}"))),
    }
}

async fn diagnose_cluster(nodes: &[Client], list_days: u64) -> Result<Diagnosis, CliError> {
    let (before, ()) = tokio::join!(round(nodes), tokio::time::sleep(PAUSE));
    discovery::refusal(before.iter().map(|(_, report)| report))?;
    let now = round(nodes).await;
    discovery::check(now.iter().map(|(_, report)| report))?;
    let (seen, silent) = Seen::of(&before, &now);
    let answering = nodes.iter().zip(&now).filter_map(|(node, (_, report))| Some((node, report.as_ref().ok()?)));
    let best = answering.max_by_key(|(_, report)| report.status.ready);
    let placement = match best {
        Some((node, _)) => node.placement_status().await.ok(),
        None => None,
    };
    // This call needs a session and a quorum; the other checks need neither.
    let team = match best {
        Some((node, report)) if report.status.ready => node.team().await.ok(),
        _ => None,
    };
    let orphans = match best.filter(|_| team.is_some()) {
        Some((node, _)) => node.orphaned_accounts().await.unwrap_or_default(),
        None => v1::ListOrphansResponse::default(),
    };
    let services = match best.filter(|_| team.is_some()) {
        Some((node, _)) => node.service_accounts().await.unwrap_or_default().accounts,
        None => Vec::new(),
    };
    let silent = silent.into_iter().map(|(endpoint, error)| (endpoint, error.to_string())).collect();
    let cluster = Cluster { seen, silent, placement, list_days };
    let mut diagnosis = Diagnosis::of_cluster(&cluster);
    if let Some(team) = team {
        diagnosis.accounts(&cluster.seen, &team, &services);
    }
    diagnosis.orphans(&orphans);
    let groups = best.iter().flat_map(|(_, report)| &report.status.groups);
    let few = Vec::from_iter(groups.filter(|it| matches!(it.voters.len(), 1 | 2)).map(|it| it.group.as_str()));
    if !few.is_empty() && diagnosis.faults() == 0 {
        let what = format!("too few voters to survive a failure: {}", few.join(", "));
        let remedy = "add nodes until every group has three voters";
        diagnosis.findings.push(Finding {
            severity: Severity::Warning,
            code: "too-few-voters",
            node: None,
            what,
            remedy,
        });
    }
    Ok(diagnosis)
}

/// Checks that the authority is reachable. Needs a context from `init`, and a quorum to read the authority's address.
async fn diagnose_authority(globals: &Globals) -> Option<Finding> {
    if !site::is_installed(globals.context_path().ok()?) {
        return None;
    }
    let client = globals.client_for(Function::ClusterStatus).ok()?;
    let named = timeout(AUTHORITY_WAIT, client.join_authority()).await.ok()?.ok();
    let v1::JoinAuthority { address, ca_sha256 } = named.filter(|it| accepts_connections(&it.address))?;
    let what = match timeout(AUTHORITY_WAIT, renew::probe(&address, &ca_sha256)).await {
        Ok(answer) => answer.err()?.to_string(),
        Err(_) => format!("the authority at {address} did not answer in time"),
    };
    let remedy =
        "start it, or open its port to this machine; without it no certificate is renewed and no revocation spreads";
    Some(Finding { severity: Severity::Warning, code: "silent-authority", node: None, what, remedy })
}

fn diagnose_directory(dir: &Path, node: Option<u64>) -> Result<Diagnosis, CliError> {
    let program = node_program()?;
    let finished = std::process::Command::new(&program).args(["inspect", "--check", "--data-dir"]).arg(dir).output();
    let finished = finished.map_err(|error| CliError::path(&program, error))?;
    let parse_error = |_| {
        CliError::Failed(String::from_utf8_lossy(&finished.stderr).trim().trim_start_matches("error: ").to_string())
    };
    Ok(Diagnosis::of_directory(serde_json::from_slice(&finished.stdout).map_err(parse_error)?, node))
}

/// An event of a node.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
struct Event {
    time: String,
    node: u64,
    kind: String,
    text: String,
    times: u32,
}

impl Event {
    fn to_text(&self) -> String {
        let Self { time, node, kind, text, times } = self;
        format!(
            "{time}  node {node:<3} {kind:<9} {text}{}",
            if *times > 1 { format!(" ({times} times)") } else { String::new() }
        )
    }
}

/// Runs `events`.
pub async fn events(globals: &Globals, Events { since, kind: kinds, follow }: Events) -> Result<(), CliError> {
    let since = since.map(|text| UnixMillis::read("--since", &text)).transpose()?.unwrap_or_default();
    let nodes = nodes(globals, Members::WithReplicas).await?;
    // The events in each endpoint's previous answer; None while it is unreachable.
    let mut printed: BTreeMap<usize, Option<BTreeSet<(u64, String)>>> = BTreeMap::new();
    loop {
        let answers =
            discovery::ask_all(nodes.iter().map(|node| node.events(v1::NodeEventsRequest { since_ms: since.0 }))).await;
        discovery::refusal(&answers)?;
        if printed.is_empty() {
            discovery::check(&answers)?;
        }
        let mut new = Vec::new();
        for (at, answer) in answers.into_iter().enumerate() {
            let before = printed.remove(&at);
            let Ok(v1::NodeEventsResponse { node, events }) = answer else {
                if before != Some(None) {
                    note(format!(
                        "warning: {} does not answer; its events are missing",
                        nodes[at].config().endpoints.concat()
                    ));
                }
                printed.insert(at, None);
                continue;
            };
            printed.insert(at, Some(events.iter().map(|event| (event.at_ms, event.text.clone())).collect()));
            let before = before.flatten().unwrap_or_default();
            let is_new = |it: &v1::NodeEvent| {
                !before.contains(&(it.at_ms, it.text.clone())) && (kinds.is_empty() || kinds.contains(&it.kind))
            };
            let event = |v1::NodeEvent { at_ms, kind, text, times }| Event {
                time: UnixMillis(at_ms).rfc3339(),
                node,
                kind,
                text,
                times,
            };
            new.extend(events.into_iter().filter(is_new).map(event));
        }
        new.sort_by(|one, other| one.time.cmp(&other.time));
        new.iter().try_for_each(|event| globals.output.show(event, Event::to_text))?;
        if !follow {
            return Ok(());
        }
        tokio::time::sleep(PAUSE).await;
    }
}
