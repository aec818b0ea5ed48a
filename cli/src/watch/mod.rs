//! What the nodes report of themselves, gathered twice so that rates can be told, and what `top` and `doctor` make of it.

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

/// A node that says nothing within this time is not there.
pub const REACH_MAX: Duration = Duration::from_secs(4);

/// What a node said at one moment.
#[derive(Debug, Clone, Default)]
pub struct Report {
    /// Without its status and metrics, which stand beside it.
    pub told: v1::ReportResponse,
    pub status: v1::StatusResponse,
    pub samples: Samples,
    /// How far its clock is ahead of this machine's.
    pub ahead_ms: i64,
}

/// By endpoint, what was said there or why nothing was.
pub type Round = Vec<(String, Result<Report, ClientError>)>;

/// Asks every node at once.
pub async fn round(nodes: &[Client]) -> Round {
    let ask = async |node: &Client| {
        node.report().await.map(|mut told| Report {
            ahead_ms: told.now_ms as i64 - SystemClock.now().0 as i64,
            status: told.status.take().unwrap_or_default(),
            samples: Samples::parse(&std::mem::take(&mut told.metrics)),
            told,
        })
    };
    let reports = ask_all(nodes.iter().map(ask)).await;
    nodes.iter().map(|node| node.config().endpoints.concat()).zip(reports).collect()
}

/// A node as it is now, and as it was a moment ago.
#[derive(Debug, Clone)]
pub struct Seen {
    pub endpoint: String,
    pub now: Report,
    /// The same as `now` where it did not answer then.
    pub before: Report,
}

impl Seen {
    /// Those that answered in the later of two rounds, and the endpoints that did not.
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

    /// Its number.
    pub fn node(&self) -> u64 {
        self.now.status.node
    }

    /// By how much the counters of a name with these labels rose; a restart in between counts as nothing.
    pub fn rose(&self, name: &str, labels: &[(&str, &str)]) -> f64 {
        (self.now.samples.sum(name, labels) - self.before.samples.sum(name, labels)).max(0.0)
    }

    /// The same, in a second.
    pub fn rate(&self, name: &str, labels: &[(&str, &str)]) -> f64 {
        let ms = self.now.told.now_ms.saturating_sub(self.before.told.now_ms).max(1);
        self.rose(name, labels) * 1_000.0 / ms as f64
    }
}

/// A group as its newest leader has it, or else the node that knows most of it.
fn best_view<'a>(seen: &'a [Seen], group: &str) -> Option<(&'a Seen, &'a v1::GroupStatus)> {
    let views =
        seen.iter().filter_map(|seen| Some((seen, seen.now.status.groups.iter().find(|it| it.group == group)?)));
    views.max_by_key(|(_, view)| (view.term, view.role == "leader", view.committed))
}
