//! Collects the nodes' reports, twice so that rates can be computed, for `cluster top` and `doctor`.

pub mod doctor;
#[cfg(test)]
mod doctor_test;
pub(crate) mod samples;
pub mod top;

use std::time::Duration;

use cli_base::system::SystemClock;
use client::{Client, ClientError, v1};
use model::base::time::Clock;

pub use samples::Samples;

use crate::discovery::ask_all;

/// A node that does not answer within this time counts as unreachable.
pub const REACH_MAX: Duration = Duration::from_secs(4);

/// A node's report at one moment.
#[derive(Debug, Clone, Default)]
pub struct Report {
    /// The node's raw response, without its status and metrics, which have their own fields.
    pub told: v1::ReportResponse,
    pub status: v1::StatusResponse,
    pub samples: Samples,
    /// How far its clock is ahead of this machine's.
    pub ahead_ms: i64,
}

/// Each endpoint's report or error.
pub type Round = Vec<(String, Result<Report, ClientError>)>;

/// Queries all nodes concurrently.
pub async fn round(nodes: &[Client]) -> Round {
    let fetch_report = async |node: &Client| {
        node.report().await.map(|mut response| Report {
            ahead_ms: response.now_ms as i64 - SystemClock.now().0 as i64,
            status: response.status.take().unwrap_or_default(),
            samples: Samples::parse(&std::mem::take(&mut response.metrics)),
            told: response,
        })
    };
    let reports = ask_all(nodes.iter().map(fetch_report)).await;
    nodes.iter().map(|node| node.config().endpoints.concat()).zip(reports).collect()
}

/// A node's current and previous reports.
#[derive(Debug, Clone)]
pub struct Seen {
    pub endpoint: String,
    pub now: Report,
    /// The same as `now` if the node did not answer in the previous round.
    pub before: Report,
}

impl Seen {
    /// The nodes that answered in the later of two rounds, and the endpoints that did not.
    pub fn of(before: &Round, now: &Round) -> (Vec<Self>, Vec<(String, ClientError)>) {
        let (mut seen, mut silent) = (Vec::new(), Vec::new());
        for ((endpoint, now), (_, before)) in now.iter().cloned().zip(before) {
            match now {
                Ok(now) => seen.push(Self { endpoint, before: before.as_ref().unwrap_or(&now).clone(), now }),
                Err(error) => silent.push((endpoint, error)),
            }
        }
        (seen, silent)
    }

    /// The node's id.
    pub fn node(&self) -> u64 {
        self.now.status.node
    }

    /// The increase of the counters with this name and these labels; zero across a restart.
    pub fn rose(&self, name: &str, labels: &[(&str, &str)]) -> f64 {
        (self.now.samples.sum(name, labels) - self.before.samples.sum(name, labels)).max(0.0)
    }

    /// As `rose`, per second.
    pub fn rate(&self, name: &str, labels: &[(&str, &str)]) -> f64 {
        let ms = self.now.told.now_ms.saturating_sub(self.before.told.now_ms).max(1);
        self.rose(name, labels) * 1_000.0 / ms as f64
    }
}

/// A group as its newest leader sees it, or else as the most up-to-date node does.
fn best_view<'a>(seen: &'a [Seen], group: &str) -> Option<(&'a Seen, &'a v1::GroupStatus)> {
    let views =
        seen.iter().filter_map(|seen| Some((seen, seen.now.status.groups.iter().find(|it| it.group == group)?)));
    views.max_by_key(|(_, view)| (view.term, view.role == "leader", view.committed))
}
