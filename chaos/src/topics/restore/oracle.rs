//! RestoredPorts: every decision that a port acknowledged offline becomes one record of the restored cluster, each of its
//! travellers is screened again, and the backups' records and the port's lookouts are there. The old port never presents
//! its answers as current.

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;

use client::v1;
use model::base::codec;
use model::base::ids::{GroupId, NodeId, RecordId};
use model::cluster::backup::Plan;
use model::cluster::slots::SlotSet;
use model::keys::seal::Scope;
use model::records::crossing::Crossing;
use model::records::record::{Dataset, RecordKind, StoredRecord};
use model::storage::Slotted;
use model::storage::tables::{RECORDS, TOMBSTONES};
use raft::group::Group;
use raft::groups::Groups;

use super::act::Lookouts;
use super::lane::Encounter;
use crate::host::keyring;
use crate::monitor::Seen;
use crate::people::PORT_CHIEF;

/// An age is given in whole seconds, by a clock that drifts.
const AGE_SLACK_MS: u64 = 1_100;

type Judged<T = ()> = Result<T, Box<dyn Error>>;

/// A healthy offline port (an island) answers every traveller, and records every decision.
pub fn all_acknowledged(encounters: &[Encounter], travellers: usize) -> Result<(), String> {
    let recorded = encounters.iter().filter(|it| it.recorded.as_ref().is_some_and(|reported| reported.pending)).count();
    if recorded == travellers {
        Ok(())
    } else {
        Err(format!("the island recorded {recorded} of {travellers} decisions"))
    }
}

/// Every answer of the old port says that it is offline, and gives its data an age of at least the time since the
/// cluster was lost.
pub fn marked_as_old(encounters: &[Encounter], lost_ms: u64) -> Result<(), String> {
    for Encounter { answer, requested_ms, .. } in encounters {
        let (v1::AsOf { mode, age_seconds, .. }, true_ms) =
            (answer.as_of.clone().unwrap_or_default(), requested_ms - lost_ms);
        if mode != "island" || age_seconds * 1_000 + AGE_SLACK_MS < true_ms {
            let encounter = &answer.encounter;
            return Err(format!("{true_ms} ms after the loss, {encounter} was `{mode}` and {age_seconds} s old"));
        }
    }
    Ok(())
}

/// The voting replicas of all records groups, each with its node and slots.
fn replicas(nodes: &[(u64, Groups)]) -> Judged<Vec<(u64, Group, SlotSet)>> {
    let mut all = Vec::new();
    for (node, groups) in nodes {
        for share in groups.routing()?.shares() {
            if !share.group().is_mirror() && share.group().status().voters.contains(&NodeId(*node)) {
                all.push((*node, share.group().clone(), share.slots()));
            }
        }
    }
    Ok(all)
}

/// An acknowledged decision has the records that the officer was told of, and no other crossing. An unacknowledged
/// decision has at most one crossing.
pub fn recorded_once(nodes: &[(u64, Groups)], encounters: &[Encounter]) -> Judged {
    let (mut records, mut keys) = (BTreeMap::<RecordId, StoredRecord>::new(), Vec::new());
    for (_, group, _) in replicas(nodes)? {
        let all = group.read(|state| RECORDS.scan(state.0).values(usize::MAX))?;
        records.extend(all.into_iter().map(|record| (record.header.id, record)));
    }
    for (_, groups) in nodes {
        let known = groups.get(GroupId::Directory)?.read(|state| state.data_keys())?;
        if known.len() > keys.len() {
            keys = known;
        }
    }
    let (ring, mut crossings) = (keyring().with(&keys)?, Vec::new());
    for record in records.values().filter(|record| record.header.kind == RecordKind::Crossing) {
        let plain = ring.open(Scope::Record(record.header.dataset, record.header.id), &record.sealed)?;
        crossings.push((&record.header, codec::decode::<Crossing>(&plain)?));
    }
    let ids = BTreeSet::from_iter(records.keys().map(ToString::to_string));
    for Encounter { answer: v1::InspectResponse { encounter, .. }, disposition, recorded, .. } in encounters {
        let of_encounter = Vec::from_iter(crossings.iter().filter(|(_, it)| it.encounter.to_string() == *encounter));
        let stored_ids = Vec::from_iter(of_encounter.iter().map(|(header, _)| header.id.to_string()));
        let reported = recorded.as_ref().map(|reported| &reported.crossings);
        if stored_ids.len() > 1 || reported.is_some_and(|reported| stored_ids.is_empty() || *reported != stored_ids) {
            return Err(format!("{encounter} returned the crossings {reported:?}, but has {stored_ids:?}").into());
        }
        if of_encounter
            .iter()
            .any(|(header, it)| it.disposition != *disposition || header.created.by.as_str() != PORT_CHIEF)
        {
            return Err(format!("the crossing of {encounter} has another decision or officer").into());
        }
        if let Some(case) = recorded.iter().flat_map(|reported| &reported.cases).find(|case| !ids.contains(&case.id)) {
            return Err(format!("{encounter} returned the case {}, which is not stored", case.id).into());
        }
    }
    Ok(())
}

/// Each answer has its traveller's lookout, which the port never saw, as a late hit exactly once.
pub fn screened_again(listed: &[v1::LateAnswer], encounters: &[Encounter], lookouts: &Lookouts) -> Result<(), String> {
    for Encounter { traveller, answer: v1::InspectResponse { encounter, .. }, .. } in encounters {
        let Some(lookout) = lookouts.get(traveller) else { continue };
        let hits = listed.iter().filter(|late| late.encounter == *encounter).flat_map(|late| &late.hits);
        let times = hits.filter(|hit| hit.id == *lookout).count();
        if times != 1 {
            return Err(format!("{lookout} is listed {times} times as a late hit of {encounter}"));
        }
    }
    Ok(())
}

/// Every version that was written before the backups ended is on each voter of the group that has its slot.
pub fn nothing_lost(nodes: &[(u64, Groups)], seen: &Seen, plan: &Plan) -> Judged {
    let replicas = replicas(nodes)?;
    for ((id, version), written) in seen.unpurged() {
        if plan.sources.get(&written.group).is_some_and(|source| source.index < written.index) {
            continue;
        }
        let holders = Vec::from_iter(replicas.iter().filter(|(.., slots)| slots.contains(id.slot())));
        if holders.len() < 3 {
            return Err(format!("{} voters have the slot of {id}", holders.len()).into());
        }
        for (node, group, _) in holders {
            if group.read(|state| state.version(written.record.header.dataset, *id, *version))?.is_none() {
                return Err(format!("{} on node {node} lacks version {version} of {id}", group.id()).into());
            }
        }
    }
    Ok(())
}

/// Each voter has every lookout of the old port, in that version or a later one, unless it was purged.
pub fn taken_back(nodes: &[(u64, Groups)], port: &Groups) -> Judged {
    let replicas = replicas(nodes)?;
    for share in port.routing()?.shares() {
        let records = share.read_watch(|state| state.records(Dataset::Tecs, None, usize::MAX))?.rows;
        for StoredRecord { header, .. } in records.into_iter().filter(|it| it.header.kind == RecordKind::Lookout) {
            for (node, group, _) in replicas.iter().filter(|(.., slots)| slots.contains(header.id.slot())) {
                let is_there = group.read(|state| {
                    let is_purged = TOMBSTONES.get(state.0, &Slotted(header.id))?.is_some();
                    let stored = state.record(header.dataset, header.id)?;
                    Ok(is_purged || stored.is_some_and(|it| it.header.version >= header.version))
                })?;
                if !is_there {
                    return Err(format!("node {node} lacks version {} of {}", header.version, header.id).into());
                }
            }
        }
    }
    Ok(())
}

/// The restored cluster shows a traveller's new lookout in a current answer, and records the decision.
pub fn served(encounters: &[Encounter], lookouts: &Lookouts) -> Result<(), String> {
    let Some(Encounter { traveller, answer, recorded, .. }) = encounters.first() else {
        return Err("the restored cluster answers no lane".into());
    };
    let is_current = answer.as_of.as_ref().is_some_and(|as_of| as_of.mode == "connected");
    let is_hit = answer.travellers.iter().flat_map(|it| &it.hits).any(|hit| lookouts.get(traveller) == Some(&hit.id));
    if is_current && is_hit && recorded.is_some() {
        return Ok(());
    }
    Err(format!("the restored cluster answered {answer:?}, and recorded {recorded:?}"))
}
