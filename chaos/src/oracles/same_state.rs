//! Replicas that have applied the same entries have the same state; `crate::monitor` checks that at every position. At
//! the end, after all faults, every member has applied the whole log.

use std::collections::BTreeMap;

use model::base::ids::GroupId;

use super::{Case, Findings};
use crate::drive::FinalReplica;

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = Vec::new();
    let end = case.run.trace.now_ms();
    let mut groups: BTreeMap<GroupId, Vec<&FinalReplica>> = BTreeMap::new();
    for replica in &case.run.replicas {
        groups.entry(replica.group).or_default().push(replica);
    }
    for (group, replicas) in groups {
        let Some(most) = replicas.iter().max_by_key(|replica| replica.status.applied) else { continue };
        let committed = case.seen.committed.get(&group).copied().unwrap_or(0);
        if most.status.applied < committed {
            found.push((end, format!("{group}: {committed} entries were committed, {} are left", most.status.applied)));
        }
        for replica in &replicas {
            let member = most.status.addresses.contains_key(&model::base::ids::NodeId(replica.node));
            if member && replica.status.applied < most.status.applied {
                let what = format!(
                    "{group}: node {} has applied {} of {} entries long after everything was well",
                    replica.node, replica.status.applied, most.status.applied
                );
                found.push((end, what));
            }
            let same = replica.status.applied == most.status.applied;
            if let (true, Some(one), Some(other)) = (same, replica.digest, most.digest)
                && one != other
            {
                found.push((
                    end,
                    format!("{group}: nodes {} and {} ended with different states", replica.node, most.node),
                ));
            }
        }
    }
    found
}
