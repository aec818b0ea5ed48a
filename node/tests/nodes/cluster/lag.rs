//! Waits for the replicas and mirrors that lag a write, without sending anything.

use std::time::{Duration, Instant};

use model::base::ids::GroupId;
use raft::group::Group;

use super::Cluster;

/// The longest wait. A copy that is staler than this has been stopped or removed, and is not awaited.
const LAG_MAX: Duration = Duration::from_secs(2);

fn applied(copy: &Group) -> u64 {
    copy.machine().progress_now().applied
}

impl Cluster {
    /// Whether a node is down or cut off, or a disk blocks its syncs.
    fn has_fault(&self) -> bool {
        self.nodes.iter().any(Option::is_none)
            || !self.side.borrow().is_empty()
            || self.has_link_fault()
            || self.disks.iter().any(|disk| !*disk.open.borrow())
    }

    /// Waits until every copy of the directory and of the records has applied what any copy has now. Returns at once
    /// during a fault, because the test is then about what a node answers without some writes.
    pub(super) fn await_copies(&self) {
        if self.has_fault() {
            return;
        }
        let all = self.nodes.iter().flatten().flat_map(|(node, _)| node.groups().iter());
        let copies = Vec::from_iter(all.filter(|copy| !matches!(copy.id(), GroupId::Audit(_))));
        let newest = |id: GroupId| copies.iter().copied().filter(|copy| copy.id() == id).map(applied).max();
        let targets = Vec::from_iter(copies.iter().map(|copy| (*copy, newest(copy.id()).unwrap_or(0))));
        let begun = Instant::now();
        for (copy, target) in targets {
            let is_in_contact = || copy.staleness().is_some_and(|age| age < LAG_MAX);
            while applied(copy) < target && is_in_contact() && begun.elapsed() < LAG_MAX {
                std::thread::sleep(Duration::from_millis(1));
            }
        }
    }
}
