//! The metrics of `lookout notice mail`.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::Router;
use axum::routing::get;
use cli_base::error::CliError;
use tokio::net::TcpListener;

#[derive(Default)]
pub(super) struct Metrics {
    pub sent: AtomicU64,
    pub failures: AtomicU64,
    pub failing: AtomicU64,
}

impl Metrics {
    fn to_text(&self) -> String {
        let rows = [
            ("sent_total", "counter", "Messages that the mail server has taken.", &self.sent),
            ("failures_total", "counter", "Failed attempts to read the work or to send a message.", &self.failures),
            ("failing", "gauge", "1 while work cannot be read or a message is being retried.", &self.failing),
        ];
        let lines = rows.map(|(name, kind, help, value)| {
            let (name, value) = (format!("portcullis_mail_{name}"), value.load(Ordering::Relaxed));
            format!("# HELP {name} {help}\n# TYPE {name} {kind}\n{name} {value}\n")
        });
        lines.concat()
    }

    /// Serves `/metrics` until the process ends. Returns the address.
    pub(super) async fn serve(self: Arc<Self>, at: SocketAddr) -> Result<SocketAddr, CliError> {
        let listener = TcpListener::bind(at).await.map_err(|error| CliError::io(at, error))?;
        let address = listener.local_addr().map_err(|error| CliError::io(at, error))?;
        let router: Router = Router::new().route("/metrics", get(move || std::future::ready(self.to_text())));
        tokio::spawn(axum::serve(listener, router).into_future());
        Ok(address)
    }
}
