//! The portal's metrics, and the listener that serves them. Every label value is a constant.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::http::{Request, StatusCode};
use axum::response::{IntoResponse, Response};
use hyper::body::Incoming;
use hyper_util::rt::{TokioIo, TokioTimer};
use prometheus::{HistogramOpts, HistogramVec, IntCounterVec, IntGauge, Opts, Registry, TextEncoder};
use proto::transport::Listener;
use tokio::sync::Semaphore;

/// The first segments of paths that are counted apart.
const AREAS: [&str; 9] = ["lane", "secondary", "partners", "sign-in", "v1", "match", "assets", "healthz", "readyz"];
const STATUS_CLASSES: [&str; 5] = ["1xx", "2xx", "3xx", "4xx", "5xx"];
const LANE_OUTCOMES: [&str; 3] = ["answered", "rejected", "unanswered"];
const SECONDS: [f64; 10] = [0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0];

const SCRAPES_MAX: usize = 64;
/// The lifetime of a connection, which carries one request.
const SCRAPE_TIMEOUT: Duration = Duration::from_secs(10);
const HEADER_BYTES_MAX: usize = 32 << 10;
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The metrics of a portal; clones share them.
#[derive(Clone)]
pub struct Monitor {
    registry: Registry,
    requests: IntCounterVec,
    seconds: HistogramVec,
    lane_checks: IntCounterVec,
    connections: IntGauge,
}

/// Counts as an open connection until it is dropped.
pub(crate) struct OpenConnection(IntGauge);

impl Drop for OpenConnection {
    fn drop(&mut self) {
        self.0.dec();
    }
}

/// The label for the path of a request.
pub(crate) fn area_of(path: &str) -> &'static str {
    let first = path.split('/').nth(1).unwrap_or_default();
    AREAS.into_iter().find(|area| *area == first).unwrap_or("other")
}

impl Monitor {
    pub fn new() -> prometheus::Result<Self> {
        let requests = Opts::new("portcullis_portal_requests_total", "Responses, by area and class of status.");
        let seconds = HistogramOpts::new("portcullis_portal_request_seconds", "Time until a response's headers.");
        let lane_checks = Opts::new("portcullis_portal_lane_checks_total", "Checks on the lane page, by outcome.");
        let monitor = Self {
            registry: Registry::new(),
            requests: IntCounterVec::new(requests, &["area", "status"])?,
            seconds: HistogramVec::new(seconds.buckets(SECONDS.to_vec()), &["area"])?,
            lane_checks: IntCounterVec::new(lane_checks, &["outcome"])?,
            connections: IntGauge::new("portcullis_portal_connections", "Open connections.")?,
        };
        monitor.registry.register(Box::new(monitor.requests.clone()))?;
        monitor.registry.register(Box::new(monitor.seconds.clone()))?;
        monitor.registry.register(Box::new(monitor.lane_checks.clone()))?;
        monitor.registry.register(Box::new(monitor.connections.clone()))?;
        // Prometheus's `rate` misses the first increase of a series that starts above zero.
        for outcome in LANE_OUTCOMES {
            monitor.lane_checks.with_label_values(&[outcome]);
        }
        Ok(monitor)
    }

    pub(crate) fn connected(&self) -> OpenConnection {
        self.connections.inc();
        OpenConnection(self.connections.clone())
    }

    pub(crate) fn responded(&self, area: &'static str, status: StatusCode, took: Duration) {
        let class = usize::from(status.as_u16() / 100).clamp(1, STATUS_CLASSES.len());
        self.requests.with_label_values(&[area, STATUS_CLASSES[class - 1]]).inc();
        self.seconds.with_label_values(&[area]).observe(took.as_secs_f64());
    }

    /// Counts a check of a party. `failure` is the status of its error, if it got no verdict.
    pub(crate) fn checked(&self, failure: Option<StatusCode>) {
        let [answered, rejected, unanswered] = LANE_OUTCOMES;
        let outcome = match failure {
            None => answered,
            Some(status) if status.is_server_error() => unanswered,
            Some(_) => rejected,
        };
        self.lane_checks.with_label_values(&[outcome]).inc();
    }

    /// Serves `/metrics` until the future is dropped.
    pub async fn serve(self, mut listener: Box<dyn Listener>) {
        let permits = Arc::new(Semaphore::new(SCRAPES_MAX));
        while let Ok(permit) = permits.clone().acquire_owned().await {
            let Ok((stream, _)) = listener.accept().await else {
                tokio::time::sleep(ACCEPT_PAUSE).await;
                continue;
            };
            let monitor = self.clone();
            let service = hyper::service::service_fn(move |request: Request<Incoming>| {
                std::future::ready(Ok::<Response, Infallible>(monitor.respond(request.uri().path())))
            });
            let mut http = hyper::server::conn::http1::Builder::new();
            http.timer(TokioTimer::new()).keep_alive(false).max_buf_size(HEADER_BYTES_MAX);
            let connection = Box::pin(http.serve_connection(TokioIo::new(stream), service));
            tokio::spawn(async move {
                drop(tokio::time::timeout(SCRAPE_TIMEOUT, connection).await);
                drop(permit);
            });
        }
    }

    fn respond(&self, path: &str) -> Response {
        match path {
            "/metrics" => self.text().map_err(|_| StatusCode::INTERNAL_SERVER_ERROR).into_response(),
            _ => StatusCode::NOT_FOUND.into_response(),
        }
    }

    fn text(&self) -> prometheus::Result<String> {
        TextEncoder::new().encode_to_string(&self.registry.gather())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_part_of_a_path_becomes_a_label() {
        for (path, area) in
            [("/lane/photographs/7", "lane"), ("/lanes", "other"), ("/records/7", "other"), ("*", "other")]
        {
            assert_eq!(area_of(path), area);
        }
    }

    #[test]
    fn only_a_fault_of_the_system_leaves_a_check_unanswered() {
        let monitor = Monitor::new().expect("distinct names");
        for failure in [None, None, Some(StatusCode::UNPROCESSABLE_ENTITY), Some(StatusCode::SERVICE_UNAVAILABLE)] {
            monitor.checked(failure);
        }
        let _open = monitor.connected();
        drop(monitor.connected());
        let text = monitor.text().expect("text");
        for line in ["\"answered\"} 2\n", "\"rejected\"} 1\n", "\"unanswered\"} 1\n", "_connections 1\n"] {
            assert!(text.contains(line), "{line} in {text}");
        }
    }
}
