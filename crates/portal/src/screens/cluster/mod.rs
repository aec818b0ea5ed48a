//! The cluster's status, as one node reports it.

mod health;

use cli_base::text::span;
use client::rpc::{islands, overview, self_test, upgrades, watch};
use client::v1;
use model::access::function::Function;
use model::base::time::UnixMillis;
use serde::Serialize;

use super::accounts::input::{Section, section};
use crate::web::{Cx, Reply, Routes};

#[derive(Serialize)]
struct StatusView {
    #[serde(flatten)]
    report: v1::ReportResponse,
    overview: Section<v1::OverviewResponse>,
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

async fn show(cx: Cx) -> Reply {
    let (report, overview, islands, upgrade, self_test) = tokio::join!(
        cx.send(watch::REPORT, v1::ReportRequest {}),
        cx.send(overview::GET, v1::OverviewRequest {}),
        cx.send(islands::STATUS, v1::IslandStatusRequest {}),
        cx.send(upgrades::STATUS, v1::UpgradeStatusRequest {}),
        cx.send(self_test::GET, v1::SelfTestRequest {}),
    );
    let (mut report, overview, islands, upgrade) = (report?, section(overview)?, section(islands)?, section(upgrade)?);
    let self_test = section(self_test.map(|it| SelfTest { nodes: it.nodes.into_iter().map(with_ages).collect() }))?;
    let health = health::of(&report, &overview, &islands, &upgrade);
    let backup_age = overview.answer.as_ref().and_then(|it| it.backup.as_ref()).map(|it| span(it.age_seconds));
    let offline_obstacle = health::offline_obstacle(islands.answer.as_ref().map_or("", |it| it.spools.as_str()));
    let status = report.backups.take().unwrap_or_default();
    let [complete, oldest, failed] = [status.complete_ms, status.oldest_ms, status.failed_ms]
        .map(|at| (at > 0).then(|| UnixMillis(at).rfc3339_seconds()));
    let backups = Backups { status, complete, oldest, failed };
    let view =
        StatusView { report, overview, islands, upgrade, self_test, health, backups, backup_age, offline_obstacle };
    cx.page("cluster/status.html", view)
}
