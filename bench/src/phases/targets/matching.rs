//! Latency and CPU per query of the portal's yente-compatible `/match`. The CPU is that of the nodes and of the process
//! that serves the portal.
//!
//! Each request has one entity, so no cost is shared between queries.

use std::sync::Arc;
use std::time::{Duration, Instant};

use generator::Traveller;
use kit::cpu_seconds;
use serde_json::json;
use tokio::task::JoinSet;

use super::Build;
use super::figures::Quantity::*;
use super::lists::{Lists, with_list};
use crate::cluster::{Cluster, Mode, Yente};
use crate::error::BenchError;
use crate::load::{Latency, latencies};
use crate::output::{measuring, note};
use crate::prepared::Recipe;
use crate::settle::rest_after_writes;

const SIZE: u32 = 45_000;
const CLIENTS: usize = 8;
const TIMEOUT: Duration = Duration::from_secs(10);

/// A request's body, and the text by which its answer names the right entry.
pub(crate) struct Query {
    body: String,
    expected: Option<String>,
}

impl Query {
    fn of(traveller: &Traveller) -> Self {
        let properties = json!({
            "name": [traveller.name],
            "birthDate": traveller.dob.as_slice(),
            "nationality": traveller.nationality.as_slice(),
            "passportNumber": traveller.document.as_slice(),
        });
        let body = json!({ "queries": { "q": { "schema": "Person", "properties": properties } } }).to_string();
        Self { body, expected: traveller.truth.expected.as_ref().map(|reference| format!("\"{reference}\"")) }
    }
}

/// A client with one connection, which goes through all queries from its own starting offset.
pub(crate) struct Caller {
    agent: ureq::Agent,
    yente: Yente,
    queries: Arc<Vec<Query>>,
    next: usize,
}

#[derive(Default)]
struct Count {
    micros: Vec<u64>,
    failed: u32,
    first_error: Option<String>,
    listed: u32,
    found: u32,
}

impl Caller {
    pub(crate) fn new(yente: &Yente, queries: &Arc<Vec<Query>>, number: usize) -> Self {
        let config = ureq::Agent::config_builder()
            .proxy(None)
            .max_redirects(0)
            .http_status_as_error(false)
            .timeout_global(Some(TIMEOUT))
            .build();
        let next = number * queries.len() / CLIENTS;
        Self { agent: ureq::Agent::from(config), yente: yente.clone(), queries: queries.clone(), next }
    }

    pub(crate) fn post(&self, body: &str) -> Result<String, String> {
        let request = self.agent.post(format!("{}/match/default", self.yente.url));
        let request = request.header("authorization", format!("ApiKey {}", self.yente.api_key));
        let response = request.content_type("application/json").send(body).map_err(|error| error.to_string())?;
        let (head, mut body) = response.into_parts();
        let text = body.read_to_string().map_err(|error| error.to_string())?;
        if head.status.is_success() { Ok(text) } else { Err(format!("{}: {text}", head.status)) }
    }

    /// Blocks the calling thread.
    fn run(mut self, time: Duration) -> (Self, Count) {
        let (begun, mut count) = (Instant::now(), Count::default());
        while begun.elapsed() < time {
            let (query, sent) = (&self.queries[self.next % self.queries.len()], Instant::now());
            match self.post(&query.body) {
                Ok(answer) => {
                    count.micros.push(sent.elapsed().as_micros() as u64);
                    count.listed += u32::from(query.expected.is_some());
                    count.found += u32::from(query.expected.as_ref().is_some_and(|it| answer.contains(it.as_str())));
                }
                Err(error) => {
                    count.failed += 1;
                    count.first_error.get_or_insert(error);
                }
            }
            self.next += 1;
        }
        (self, count)
    }
}

async fn closed_loops(callers: Vec<Caller>, time: Duration) -> (Vec<Caller>, Vec<Count>) {
    let mut loops = JoinSet::new();
    for caller in callers {
        loops.spawn_blocking(move || caller.run(time));
    }
    loops.join_all().await.into_iter().unzip()
}

/// CPU seconds of the nodes, the portal and this process.
fn cpu(cluster: &Cluster) -> Result<[f64; 3], BenchError> {
    Ok([cluster.cpu_seconds()?, cpu_seconds(cluster.pid())?, cpu_seconds(std::process::id())?])
}

pub(super) async fn measure(build: &mut Build<'_>, lists: &mut Lists<'_>) -> Result<(), BenchError> {
    let list = lists.of(SIZE)?;
    let recipe = Recipe { mode: Mode::Portal, ..Recipe::new("match", format!("list {SIZE}")) };
    let cluster = with_list(build, &recipe, &list).await?;
    rest_after_writes(&cluster).await?;
    screen(build, "match", &cluster, list.supply.travellers(), CLIENTS).await
}

/// Measures closed loops that ask about these travellers, some of whom must be listed.
pub(super) async fn screen(
    build: &mut Build<'_>,
    work: &str,
    cluster: &Cluster,
    travellers: &[Traveller],
    loops: usize,
) -> Result<(), BenchError> {
    let (warm_up, time) = build.args.times();
    let (yente, queries) = (cluster.yente()?, Arc::new(Vec::from_iter(travellers.iter().map(Query::of))));
    let callers = (0..loops).map(|number| Caller::new(yente, &queries, number)).collect();
    let (callers, _) = closed_loops(callers, warm_up).await;

    let (window, begun, before) = (measuring(&build.named(work)), Instant::now(), cpu(cluster)?);
    let (_callers, counts) = closed_loops(callers, time).await;
    let (seconds, after) = (begun.elapsed().as_secs_f64(), cpu(cluster)?);
    drop(window);
    let mut took = latencies()?;
    for micros in counts.iter().flat_map(|count| &count.micros) {
        took.saturating_record(*micros);
    }
    if let Some(error) = counts.iter().find_map(|count| count.first_error.as_ref()) {
        note(format!("a query failed: {error}"));
    }
    let sum = |of: fn(&Count) -> u32| f64::from(counts.iter().map(of).sum::<u32>());
    let (answered, found) = (took.len() as f64, sum(|count| count.found));
    if found < 1.0 {
        return Err(BenchError::Cluster("no listed traveller was found, so the figures would be too good".into()));
    }
    let [nodes, portal, clients] = [0, 1, 2].map(|at: usize| (after[at] - before[at]) * 1e3 / answered);
    let values = [
        (ServerCpuMs, nodes + portal),
        (NodeCpuMs, nodes),
        (PortalCpuMs, portal),
        (ClientCpuMs, clients),
        (PerSecond, answered / seconds),
        (P50Ms, Latency::of(&took).p50),
        (P99Ms, Latency::of(&took).p99),
        (Failed, sum(|count| count.failed)),
        (ListedFoundPercent, found * 100.0 / sum(|count| count.listed)),
    ];
    build.record(work, values)
}
