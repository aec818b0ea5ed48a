//! The cluster's status, as one node reports it.

mod health;

use cli_base::text::span;
use client::rpc::{islands, overview, self_test, upgrades, watch};
use model::access::function::Function;
use model::base::time::UnixMillis;
use serde_json::json;

use super::accounts::input::{section, text};
use crate::web::{Cx, Reply, Routes};

pub fn routes(routes: Routes) -> Routes {
    routes.get("/cluster", &[Function::ClusterStatus], show)
}

async fn show(cx: Cx) -> Reply {
    let (report, overview, islands, upgrade, self_test) = tokio::join!(
        cx.call(watch::REPORT, json!({})),
        cx.call(overview::GET, json!({})),
        cx.call(islands::STATUS, json!({})),
        cx.call(upgrades::STATUS, json!({})),
        cx.call(self_test::GET, json!({})),
    );
    let mut report = report?;
    report["overview"] = section(overview)?;
    report["backup_age"] = report["overview"]["backup"]["age_seconds"].as_u64().map(span).into();
    report["islands"] = section(islands)?;
    report["offline_obstacle"] = health::offline_obstacle(text(&report["islands"]["spools"])).into();
    report["upgrade"] = section(upgrade)?;
    report["self_test"] = section(self_test)?;
    for node in report["self_test"]["nodes"].as_array_mut().into_iter().flatten() {
        for check in ["verified", "index", "peers"] {
            node[format!("{check}_age")] = node[format!("{check}_age_ms")].as_u64().map(|ms| span(ms / 1_000)).into();
        }
    }
    report["health"] = json!(health::of(&report));
    for name in ["complete", "oldest", "failed"] {
        let at = report["backups"][format!("{name}_ms")].as_u64().filter(|at| *at > 0);
        report["backups"][name] = at.map(|at| UnixMillis(at).rfc3339_seconds()).into();
    }
    cx.page("cluster/status.html", report)
}
