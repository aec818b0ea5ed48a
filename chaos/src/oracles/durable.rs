//! Durable: every acknowledged write is on every member of its group at the end, despite any crashes.

use std::collections::BTreeMap;

use model::base::ids::{GroupId, RecordId};

use super::{Case, Findings};
use crate::drive::FinalReplica;

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = Vec::new();
    let mut replicas: BTreeMap<GroupId, Vec<&FinalReplica>> = BTreeMap::new();
    for replica in &case.run.replicas {
        replicas.entry(replica.group).or_default().push(replica);
    }
    let acknowledged = case.operations.iter().enumerate();
    let acknowledged = acknowledged.flat_map(|(number, operation)| {
        operation.acknowledged().into_iter().map(move |version| (number, operation.begun_ms, version))
    });
    for (number, begun_ms, (id, version)) in acknowledged {
        let Ok(id) = id.parse::<RecordId>() else {
            found.push((begun_ms, format!("change {number} names no record: `{id}`")));
            continue;
        };
        let Some(seen) = case.seen.version_of(id, version) else {
            let what = format!("change {number}: no replica ever applied version {version} of {id}");
            found.push((begun_ms, what));
            continue;
        };
        let (home, index) = case.seen.home(seen);
        let all = replicas.get(&home).map(Vec::as_slice).unwrap_or_default();
        for replica in all.iter().filter(|replica| replica.status.applied >= index) {
            if !replica.holds.versions.contains(&(id, version)) {
                let what = format!(
                    "change {number}: node {} has applied {} up to {} and lacks version {version} of {id} of entry {}",
                    replica.node, home, replica.status.applied, index
                );
                found.push((begun_ms, what));
            }
        }
        if !all.iter().any(|replica| replica.status.applied >= index) {
            found.push((begun_ms, format!("change {number}: no replica has entry {index} at the end")));
        }
    }
    found
}
