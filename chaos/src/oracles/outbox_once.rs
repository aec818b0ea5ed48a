//! Messages between groups take effect exactly once: each record version has one audit event despite duplicate
//! deliveries, and all outboxes are empty at the end.

use std::collections::BTreeMap;

use model::audit::event::EventKind;
use model::base::ids::RecordId;
use model::records::change::ChangeKind;

use super::{Case, Findings};

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = Vec::new();
    let end = case.run.trace.now_ms();
    let mut leaves: BTreeMap<(RecordId, u64), u64> = BTreeMap::new();
    // Different requests may name the same version, as when one proposes a change and another ends it. Within one
    // request, a second event for a version is always a duplicate.
    let mut by_request: BTreeMap<([u8; 16], RecordId, u64), u64> = BTreeMap::new();
    for event in case.evidence.events() {
        for changed in &event.leaf.header.changes {
            let at = (RecordId(changed.id), changed.version);
            let again = by_request.insert((event.leaf.header.id, at.0, at.1), event.leaf.index);
            // A request that awaits a second person's approval creates no version: its event names the current one, and
            // is not a duplicate.
            let waits = changed.change == ChangeKind::Submitted.number()
                && matches!(event.leaf.header.kind(), Some(EventKind::DocumentWrite | EventKind::Hold));
            let before = if waits { None } else { leaves.insert(at, event.leaf.index) };
            let before = before.filter(|_| case.seen.version_of(at.0, at.1).is_some());
            if let Some(before) = before.or(again) {
                let what = format!(
                    "version {} of {} is recorded twice, in leaves {before} and {}",
                    at.1, at.0, event.leaf.index
                );
                found.push((end, what));
            }
        }
    }
    for (id, version) in case.seen.versions.keys().chain(case.seen.other_records.keys()) {
        if !leaves.contains_key(&(*id, *version)) {
            found.push((end, format!("no audit event records version {version} of {id}")));
        }
    }
    for replica in case.run.replicas.iter().filter(|replica| replica.outbox > 0) {
        let what = format!(
            "{} messages still wait in the outbox of {} on node {}",
            replica.outbox, replica.group, replica.node
        );
        found.push((end, what));
    }
    found
}
