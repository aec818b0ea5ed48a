//! `/healthz`, `/readyz` and `/metrics`.

use std::net::IpAddr;
use std::sync::Arc;

use axum::response::{IntoResponse, Response};
use hyper::body::Incoming;
use hyper::{Request, StatusCode};
use model::base::time::UnixMillis;
use prometheus::{Counter, Gauge, Opts, Registry, TextEncoder};
use proto::transport::BoxFuture;

use crate::gateway::Gateway;
use crate::state::{Current, State, lock};

pub fn handle(gateway: Arc<Gateway>, request: Request<Incoming>, _: IpAddr) -> BoxFuture<'static, Response> {
    let interfaces: Vec<_> = lock(&gateway.interfaces).values().cloned().collect();
    // Readiness depends only on reaching the cluster, so that one partner's outage does not cut off the others.
    let is_ready = interfaces.is_empty() || interfaces.iter().any(|state| state.current().reaches_cluster);
    let response = match request.uri().path() {
        "/readyz" if !is_ready => {
            (StatusCode::SERVICE_UNAVAILABLE, "no interface reaches the cluster\n").into_response()
        }
        "/healthz" | "/readyz" => "ok\n".into_response(),
        "/metrics" => {
            metrics(&interfaces, gateway.now()).map_err(|_| StatusCode::INTERNAL_SERVER_ERROR).into_response()
        }
        _ => StatusCode::NOT_FOUND.into_response(),
    };
    Box::pin(std::future::ready(response))
}

/// Built for each scrape, so that a removed interface leaves no series behind.
fn metrics(interfaces: &[Arc<State>], now: u64) -> prometheus::Result<String> {
    let registry = Registry::new();
    for state in interfaces {
        for (name, help, value) in values(&state.current(), now) {
            let options = Opts::new(name, help).namespace("portcullis_gateway").const_label("interface", &state.name);
            if name.ends_with("_total") {
                let counter = Counter::with_opts(options)?;
                counter.inc_by(value);
                registry.register(Box::new(counter))?;
            } else {
                let gauge = Gauge::with_opts(options)?;
                gauge.set(value);
                registry.register(Box::new(gauge))?;
            }
        }
    }
    TextEncoder::new().encode_to_string(&registry.gather())
}

fn values(current: &Current, now: u64) -> Vec<(&'static str, &'static str, f64)> {
    let Current { status, counts, .. } = current;
    let seconds = |time: &str| UnixMillis::read("time", time).map_or(0, |time| time.0 / 1_000);
    let whole: [(&'static str, &'static str, u64); 17] = [
        ("enabled", "1 if the cluster lets the interface run.", (current.link.strong_count() > 0).into()),
        ("lease_held", "1 if this gateway holds the lease.", current.holds_lease.into()),
        ("failing", "1 while work is being retried.", (!current.faults.is_empty()).into()),
        ("lag_seconds", "Age of the oldest unsent change.", current.lag_seconds(now)),
        ("stale", "1 if the declared maximum age is exceeded.", status.stale.into()),
        ("dead_letters", "Dead letters in the cluster.", status.dead_letters.into()),
        ("last_received_timestamp_seconds", "When data last arrived; 0 if never.", seconds(&status.last_received_at)),
        ("last_sent_timestamp_seconds", "When data was last delivered; 0 if never.", seconds(&status.last_sent_at)),
        ("received_total", "Items and manifests taken, including duplicates.", counts.received as u64),
        ("sent_total", "Items and CUSRES messages delivered.", counts.sent as u64),
        ("refused_total", "Items and messages set aside.", counts.refused as u64),
        ("failures_total", "Failed attempts.", counts.failures as u64),
        ("resends_total", "Times that the feed began to send all records again.", counts.resends as u64),
        ("reaches_cluster", "1 if the last call to the cluster was answered.", current.reaches_cluster.into()),
        ("queries_total", "Federated queries and face comparisons.", counts.queries as u64),
        (
            "query_failures_total",
            "Queries that timed out, failed or met an open circuit.",
            counts.query_failures as u64,
        ),
        (
            "unanswered_queries",
            "Queries that failed since the partner last answered.",
            current.unanswered_queries as u64,
        ),
    ];
    let time = ("query_seconds_total", "Time spent waiting for the partner.", counts.query_time.as_secs_f64());
    whole.into_iter().map(|(name, help, value)| (name, help, value as f64)).chain([time]).collect()
}
