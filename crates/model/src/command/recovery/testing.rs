//! A recovery plan for tests.

use crate::base::ids::{ClusterId, Epoch, GroupId, NodeId};
use crate::base::time::UnixMillis;
use crate::cluster::backup::{Mark, Moment};
use crate::cluster::recovery::{Plan, Source, Watch};

pub fn at(term: u64, index: u64) -> Mark {
    Mark { term, node: 1, index }
}

/// `records-1` has lost nodes 2 and 3, and the mirror on node 4 is ahead of the replica on node 1.
pub fn plan(now: UnixMillis) -> Plan {
    Plan {
        cluster: ClusterId([1; 16]),
        epoch: Epoch::FOUNDED,
        group: GroupId::Records(1),
        reason: "two disks failed".into(),
        planned: Moment(now),
        follows: 0,
        lost_nodes: [2, 3].map(NodeId).into(),
        source: Source { node: NodeId(1), last: at(2, 50), committed: 50, complete_until: Moment(now), backup: None },
        watch: Watch { mark: Some(55), node: NodeId(4), last: at(2, 60), is_mark_reached: true },
        ledger: None,
        holders: [1, 4, 5].map(NodeId).into(),
        may_be_lost: vec!["crossings".into()],
    }
}
