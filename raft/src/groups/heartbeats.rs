//! One timer sends the heartbeats of all groups, so that all heartbeats for one peer go out in one write on its
//! connection. Each group still counts its own replies. Read barriers and commits do not wait for this timer.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use model::cluster::feature::Feature;
use tokio::time::{Sleep, sleep_until, timeout_at};

use super::Groups;
use super::removed_leader::Removal;

impl Groups {
    /// Sleeps for at most `period`, until the next multiple of it. Loops that poll with it wake the node together,
    /// which costs an idle node far less than waking it for each.
    #[doc(hidden)]
    pub fn pause(&self, period: Duration) -> Sleep {
        sleep_until(self.0.shared.next_beat(period))
    }

    pub(super) async fn send_heartbeats(self) {
        let period = Duration::from_millis(self.0.timings.heartbeat_ms);
        let mut removals = BTreeMap::new();
        loop {
            let earlier_removals = std::mem::take(&mut removals);
            let (next, mut beats) = (self.0.shared.next_beat(period), Vec::new());
            for group in self.iter() {
                if group.machine().level().has(Feature::DirectPipes) {
                    self.router().use_direct_pipes();
                }
                group.gate_elections();
                if group.leads() {
                    let (raft, removal) = (group.raft(), group.with_metrics(Removal::of));
                    let earlier = earlier_removals.get(&group.id()).copied();
                    removals.extend(removal.map(|removal| (group.id(), removal)));
                    // A group that has stopped reports that itself.
                    beats.push(async move {
                        drop(raft.trigger().heartbeat().await);
                        if let Some(removal) = removal {
                            removal.step_down(&raft, earlier).await;
                        }
                    });
                }
            }
            // A group with a full queue misses this beat, and holds up no other.
            drop(timeout_at(next, join_all(beats)).await);
            sleep_until(next).await;
        }
    }
}
