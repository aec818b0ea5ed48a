//! The cluster's status, as one node reports it.

mod health;

use cli_base::text::span;
use client::rpc::{islands, overview, running_parts, self_test, upgrades, watch};
use client::v1;
use model::access::function::Function;
use model::base::time::UnixMillis;
use serde::Serialize;

use super::accounts::input::{Section, section};
use crate::web::{Cx, Error, Reply, Routes};

#[derive(Serialize)]
struct StatusView {
    #[serde(flatten)]
    report: v1::ReportResponse,
    /// Its `failures_tolerated` counts the parts too.
    overview: Section<v1::OverviewResponse>,
    running_parts: Vec<v1::RunningPart>,
    islands: Section<v1::IslandStatusResponse>,
    upgrade: Section<v1::UpgradeResponse>,
    self_test: Section<SelfTest>,
    health: health::Health,
    backups: Backups,
    backup_age: Option<String>,
    offline_obstacle: &'static str,
}

#[derive(Serialize)]
struct Backups {
    #[serde(flatten)]
    status: v1::BackupsResponse,
    complete: Option<String>,
    oldest: Option<String>,
    failed: Option<String>,
}

#[derive(Serialize)]
struct SelfTest {
    nodes: Vec<TestedNode>,
}

#[derive(Serialize)]
struct TestedNode {
    #[serde(flatten)]
    node: v1::SelfTestNode,
    verified_age: Option<String>,
    index_age: Option<String>,
    peers_age: Option<String>,
}

fn with_ages(node: v1::SelfTestNode) -> TestedNode {
    let [verified_age, index_age, peers_age] = [node.verified_age_ms, node.index_age_ms, node.peers_age_ms]
        .map(|ms| u64::try_from(ms).ok().map(|ms| span(ms / 1_000)));
    TestedNode { node, verified_age, index_age, peers_age }
}

pub fn routes(routes: Routes) -> Routes {
    routes.get("/cluster", &[Function::ClusterStatus], show)
}

/// A node of an earlier release lacks the first call, and so lists no parts.
async fn overview_with_parts(cx: &Cx) -> Result<(v1::OverviewResponse, Vec<v1::RunningPart>), Error> {
    match cx.send(running_parts::GET, v1::OverviewRequest {}).await {
        Ok(v1::RunningPartsResponse { overview, failures_tolerated, parts }) => {
            return Ok((v1::OverviewResponse { failures_tolerated, ..overview.unwrap_or_default() }, parts));
        }
        Err(error) if error.interrupts() => return Err(error),
        Err(_) => {}
    }
    Ok((cx.send(overview::GET, v1::OverviewRequest {}).await?, Vec::new()))
}

async fn show(cx: Cx) -> Reply {
    let (report, overview, islands, upgrade, self_test) = tokio::join!(
        cx.send(watch::REPORT, v1::ReportRequest {}),
        overview_with_parts(&cx),
        cx.send(islands::STATUS, v1::IslandStatusRequest {}),
        cx.send(upgrades::STATUS, v1::UpgradeStatusRequest {}),
        cx.send(self_test::GET, v1::SelfTestRequest {}),
    );
    let running_parts = overview.as_ref().map(|(_, parts)| parts.clone()).unwrap_or_default();
    let overview = overview.map(|(overview, _)| overview);
    let (mut report, overview, islands, upgrade) = (report?, section(overview)?, section(islands)?, section(upgrade)?);
    let self_test = section(self_test.map(|it| SelfTest { nodes: it.nodes.into_iter().map(with_ages).collect() }))?;
    let health = health::of(&report, &overview, &islands, &upgrade);
    let backup_age = overview.answer.as_ref().and_then(|it| it.backup.as_ref()).map(|it| span(it.age_seconds));
    let offline_obstacle = health::offline_obstacle(islands.answer.as_ref().map_or("", |it| it.spools.as_str()));
    let status = report.backups.take().unwrap_or_default();
    let [complete, oldest, failed] = [status.complete_ms, status.oldest_ms, status.failed_ms]
        .map(|at| (at > 0).then(|| UnixMillis(at).rfc3339_seconds()));
    let backups = Backups { status, complete, oldest, failed };
    let view = StatusView {
        report,
        overview,
        running_parts,
        islands,
        upgrade,
        self_test,
        health,
        backups,
        backup_age,
        offline_obstacle,
    };
    cx.page("cluster/status.html", view)
}
