//! Links: once everything is delivered, both linked records refer to a link that is in force, and neither refers to one
//! that has ended, on every replica of their groups.

use std::collections::{BTreeMap, BTreeSet};

use model::base::ids::{GroupId, RecordId};
use model::records::link::Link;
use model::records::record::{RecordKind, RecordState};

use super::{Case, Findings};
use crate::monitor::SeenVersion;

/// Pairs in which the first record refers to the second.
type Linked = BTreeSet<(RecordId, RecordId)>;

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let (mut found, now) = (Vec::new(), case.run.trace.now_ms());
    // The last version of each link is its final state.
    let links = case.seen.other_records.iter().filter(|(_, seen)| seen.record.header.kind == RecordKind::Link);
    let newest: BTreeMap<RecordId, &SeenVersion> = links.map(|((id, _), seen)| (*id, seen)).collect();
    let mut expected: BTreeMap<GroupId, Linked> = BTreeMap::new();
    for (id, seen) in newest {
        let Some(link) = case.opened::<Link>(&seen.record) else {
            found.push((now, format!("link {id} cannot be decrypted")));
            continue;
        };
        if seen.record.header.state != RecordState::Active {
            continue;
        }
        for end in link.ends() {
            let Some(home) = case.seen.version_of(end, 1).map(|seen| case.seen.home(seen).0) else {
                found.push((now, format!("link {id} leads to {end}, which does not exist")));
                continue;
            };
            let (link_home, _) = case.seen.home(seen);
            if home != link_home {
                case.run.trace.mark("a link to a record of another group");
            }
            expected.entry(link_home).or_default().insert((id, end));
            expected.entry(home).or_default().insert((end, id));
        }
    }
    let none = Linked::new();
    for replica in case.run.replicas.iter().filter(|replica| replica.group.is_records() && case.is_whole(replica)) {
        let (expected, linked) = (expected.get(&replica.group).unwrap_or(&none), &replica.holds.linked);
        let (node, group) = (replica.node, replica.group);
        if let Some((one, other)) = expected.difference(linked).next() {
            found.push((now, format!("{group} on node {node}: {one} has no reference to the linked {other}")));
        }
        if let Some((one, other)) = linked.difference(expected).next() {
            found.push((now, format!("{group} on node {node}: {one} still refers to the unlinked {other}")));
        }
    }
    found
}
