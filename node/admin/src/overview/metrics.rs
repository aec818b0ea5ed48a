//! Updates the cluster-wide gauges. Only core nodes do this, and they probe only each other.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use model::cluster::overview::{Backup, NodeState, Overview};
use tokio_util::sync::CancellationToken;

use super::observe::{self, Ports};
use super::{OverviewService, tolerated};
use crate::discovery::{is_connected, is_port};

const MEASURE_EVERY: Duration = Duration::from_secs(15);
/// The pause while there is nothing to measure, as after a start. Checking again needs no remote call.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

impl OverviewService {
    /// Runs until the node stops.
    pub fn keep_measuring(self: Arc<Self>, stopping: CancellationToken) -> BoxFuture<'static, ()> {
        let work = async move {
            loop {
                let overview = self.measure().await;
                self.publish(overview.as_ref());
                tokio::time::sleep(if overview.is_some() { MEASURE_EVERY } else { POLL_INTERVAL }).await;
            }
        };
        Box::pin(async move {
            stopping.run_until_cancelled(work).await;
        })
    }

    /// None on a node that is cut off or was drained: its outdated view could hide a fault from the alerts.
    async fn measure(&self) -> Option<Overview> {
        if is_port(&self.groups) || !is_connected(&self.groups) {
            return None;
        }
        let observed = observe::cluster(&self.groups, Ports::LeftOut).await;
        let mut observed =
            observed.inspect_err(|error| tracing::debug!(%error, "the cluster was not measured")).ok()?;
        // A node of an earlier release would fail the call each time.
        if observed.nodes.values().all(|node| node.state != NodeState::Up || node.owes_report) {
            observe::add_reports(&mut observed, &self.self_test).await;
        }
        Some(Overview::of(&observed))
    }

    fn publish(&self, overview: Option<&Overview>) {
        let (gauges, now) = (&self.metrics.cluster, self.groups.router().clock().now());
        let rows = overview.iter().flat_map(|overview| &overview.groups).map(|(id, group)| {
            let backed_up = match group.backup {
                Backup::Age(ms) => Some((now.before(ms).0 / 1_000) as i64),
                Backup::Missing => Some(0),
                Backup::Unknown => None,
            };
            (*id, [Some(tolerated(group.tolerates()).into()), Some(group.missing() as i64), backed_up])
        });
        gauges.set(rows.collect());
        gauges.set_parts(|kind| Some(overview?.parts.get(&kind)?.running.len()));
    }
}
