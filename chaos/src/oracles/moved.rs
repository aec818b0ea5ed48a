//! Moved: once no move is in progress, each record is only in the group that last adopted its slot, with all its
//! versions. [`super::no_missed_lookout`] checks that no answer missed it meanwhile, and [`super::durable`] and
//! [`super::exactly_once`] that no write was lost or duplicated. The monitors check that no two groups share an
//! ownership epoch.

use super::{Case, Findings};

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let (mut found, now) = (Vec::new(), case.run.trace.now_ms());
    for ((id, number), seen) in case.seen.unpurged() {
        let (home, _) = case.seen.home(seen);
        if seen.epoch > 1 {
            case.run.trace.mark("a write to a slot that had moved");
        }
        if case.seen.adoptions_of(id.slot()).any(|(epoch, ..)| epoch > seen.epoch) {
            case.run.trace.mark(if seen.group == home { "a record that came back" } else { "a record that moved" });
        }
        let whole = case.run.replicas.iter().filter(|replica| replica.group.is_records() && case.is_whole(replica));
        for replica in
            whole.filter(|replica| replica.holds.versions.contains(&(*id, *number)) != (replica.group == home))
        {
            let (has, group, node) = (if replica.group == home { "lacks" } else { "has" }, replica.group, replica.node);
            found
                .push((now, format!("{group} on node {node} {has} version {number} of {id}, which belongs to {home}")));
        }
    }
    found
}
