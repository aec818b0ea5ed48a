//! Restored: a backup has everything that was committed when it was requested, whatever happened to its node. A
//! point-in-time restore has every record version up to that time, in the group that owns it, and loses no event in
//! flight. Groups from different times or nodes are reconciled: every outbox queue resumes at its receiver's cursor.
//! The backups of a sharded cluster are restored together, and the last ones cover every group.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::audit::groups::FIRST;
use model::base::ids::{GroupId, NodeId, SlotId};
use model::cluster::backup::{Plan, Wish};
use model::cluster::outbox::{Destination, Lane};
use model::cluster::scale::Holdings;
use node::backup::{Archive, BackupError, Found, Picks, pick, rehearse};
use raft::restore::{RestoreError, Restoring};
use raft::storage::memory::MemoryEngine;

use super::{Case, Findings};
use crate::host::keyring;
use crate::rng::Rng;

/// The number of point-in-time restores in a run. Each costs about as much as simulating one node.
const MOMENTS: usize = 2;

pub(super) type Judged<T = ()> = Result<T, Box<dyn std::error::Error>>;

pub(super) fn judge(case: &Case<'_>) -> Findings {
    judged(case).err().map(|what| (case.run.trace.now_ms(), what.to_string())).into_iter().collect()
}

fn judged(case: &Case<'_>) -> Judged {
    let (mut all, mut rng) = (Vec::new(), Rng::new(case.run.world.seed, 20));
    // Skip nodes whose disk was damaged: their backups copy the damage, so a restore would rightly fail.
    for (node, store) in case.run.backup_stores.iter().filter(|(node, _)| !case.seen.rotted(**node)) {
        let archive = Archive { vault: Arc::new(store.clone()), ring: Arc::new(keyring()) };
        for name in archive.backups()? {
            let (found, fault) = archive.find(&name)?;
            let found = fault.map_or(Ok(found), Err)?.ok_or("a backup has no manifest")?;
            found.verify()?;
            for (digest, manifest) in &found.chain.0 {
                let begun_ms = store.begun_ms(*digest);
                let lacks = |((group, index), at_ms): &(&(GroupId, u64), &u64)| {
                    // A group that the manifest reports as behind, such as the audit group of a lost region, may lack
                    // entries.
                    **at_ms < begun_ms
                        && !manifest.behind.contains(group)
                        && manifest.groups.get(group).is_some_and(|part| part.end.index < *index)
                };
                if let Some(((group, index), at_ms)) = case.seen.applied_at.iter().find(lacks) {
                    return Err(format!(
                        "{name} of node {node} lacks, at {begun_ms} ms, entry {index} of {group} of {at_ms} ms"
                    )
                    .into());
                }
            }
            all.push(found);
        }
    }
    let is_sharded = case.run.world.sharded.is_some();
    if is_sharded && case.run.world.backed_up && case.run.closed {
        let (restored, plan) = restore(&pick(&all, &wish())?)??;
        lost_no_event(&plan)?;
        has_all_records(case, &restored, &plan)?;
        check_outboxes_resume(&restored)?;
        case.run.trace.mark("the backups of several nodes were restored");
    }
    let mut moment = |among: &[&Found]| {
        let mut found = Found::clone(rng.pick(among)?);
        found.chain.0.truncate(rng.between(1, found.chain.0.len() as u64) as usize);
        Some(found)
    };
    // A backup from the first second may predate the cluster's setup.
    all.retain(|found| {
        found.chain.state(GroupId::Directory).is_none_or(|state| state.at.is_some_and(|at| at.index > 10))
    });
    let with_directory = Vec::from_iter(all.iter().filter(|found| found.chain.state(GroupId::Directory).is_some()));
    let groups = |found: &Found| {
        found.chain.last().map(|(_, last)| last.groups.keys().copied().collect::<Vec<_>>()).unwrap_or_default()
    };
    for _ in 0..MOMENTS {
        let Some(found) = moment(&with_directory) else { return Ok(()) };
        let Some((restored, plan)) = restore_moment(case, &found, &all)? else { continue };
        if is_of_one_moment(case, &found, &plan) {
            lost_no_event(&plan)?;
        }
        has_all_records(case, &restored, &plan)?;
        check_outboxes_resume(&restored)?;
        case.run.trace.mark("a backup was restored");
    }
    let of_any = |group: GroupId| {
        Some((group, moment(&all.iter().filter(|it| it.chain.state(group).is_some()).collect::<Vec<_>>())?))
    };
    let picks = all.iter().flat_map(groups).collect::<BTreeSet<_>>().into_iter().filter_map(of_any).collect();
    match restore(&picks)? {
        Err(error) if is_refused_for_backup_times(case, &picks, &error) => {}
        Err(BackupError::Refused(why)) if why.contains("under a key that the directory") => {}
        restored => {
            check_outboxes_resume(&restored?.0)?;
            case.run.trace.mark("groups of different moments were restored");
        }
    }
    Ok(())
}

fn lost_no_event(plan: &Plan) -> Judged {
    let lost = plan.may_be_lost.iter().find(|sentence| sentence.contains("lost on their way"));
    lost.map_or(Ok(()), |lost| Err(format!("a point-in-time restore lost events: {lost}").into()))
}

/// Whether a backup says that it needs others: those of other nodes, or of groups that its node backs up separately.
fn is_partial(case: &Case<'_>, found: &Found) -> bool {
    let Some((_, last)) = found.chain.last() else { return false };
    let is_sharded = case.run.world.sharded.is_some();
    last.behind.iter().any(|group| is_sharded || *group <= FIRST || !last.groups.contains_key(group))
}

/// Whether a restore has all groups as of a backup's last manifest, except the audit groups of lost regions.
fn is_of_one_moment(case: &Case<'_>, found: &Found, plan: &Plan) -> bool {
    let time = found.chain.last().map(|(_, last)| last.time);
    let mut sources = plan.sources.iter().filter(|(group, _)| **group <= FIRST);
    !is_partial(case, found)
        || (case.run.world.sharded.is_none() && sources.all(|(_, source)| Some(source.complete_until.0) == time))
}

/// Whether a restore was refused because a slot moved between its backups, or a group had none yet.
fn is_refused_for_backup_times(case: &Case<'_>, picks: &Picks, error: &BackupError) -> bool {
    let directory = picks.get(&GroupId::Directory).and_then(|found| found.chain.last());
    let awaits_backup = directory.is_none_or(|(_, last)| last.missing().any(|group| !picks.contains_key(&group)));
    match error {
        BackupError::Restore(RestoreError::Slots(_)) => !case.seen.adoptions.is_empty(),
        BackupError::Refused(why) => {
            (case.run.world.sharded.is_some() || awaits_backup) && why.contains("there is no backup of")
        }
        _ => false,
    }
}

/// Restores a backup. A partial backup is combined with the other backups as they were at that time; in an unsharded
/// cluster, only with those of the same node. None if that combination is rightly refused.
pub(super) fn restore_moment(case: &Case<'_>, found: &Found, all: &[Found]) -> Judged<Option<(Restoring, Plan)>> {
    let (last, manifest) = found.chain.last().ok_or("a backup has no manifest")?;
    if !is_partial(case, found) {
        return Ok(Some(restore(&manifest.groups.keys().map(|group| (*group, found.clone())).collect())??));
    }
    let written_ms = |digest| case.run.backup_stores.values().map(|store| store.written_ms(digest)).max();
    let mut backups_at_the_time = all.to_vec();
    backups_at_the_time.retain_mut(|other| {
        other.chain.0.retain(|(digest, _)| written_ms(*digest) <= written_ms(*last));
        other.chain.last().is_some_and(|(_, it)| case.run.world.sharded.is_some() || it.node == manifest.node)
    });
    let picks = pick(&backups_at_the_time, &wish())?;
    match restore(&picks)? {
        Err(error) if is_refused_for_backup_times(case, &picks, &error) => Ok(None),
        restored => Ok(Some(restored?)),
    }
}

fn wish() -> Wish {
    let members = [(NodeId(1_000), "restored:1".to_string())].into();
    Wish { reason: String::new(), planned: Default::default(), members, turned_back: BTreeMap::new() }
}

fn restore(picks: &Picks) -> Judged<Result<(Restoring, Plan), BackupError>> {
    let runtime = tokio::runtime::Builder::new_current_thread().build()?;
    Ok(runtime.block_on(rehearse(Arc::new(MemoryEngine::default()), picks, wish(), &|_, _| {})))
}

pub(super) fn holdings(restored: &Restoring) -> Judged<Holdings> {
    let first = restored.read(GroupId::Directory, |state| state.slot_map())?.ok_or("there is no map of slots")?;
    let moved = |group| Ok((group, Arc::new(restored.read(group, |state| state.moved())?)));
    Ok(Holdings {
        first,
        groups: restored.groups().filter(|group| group.is_records()).map(moved).collect::<Judged<_>>()?,
    })
}

pub(super) fn has_all_records(case: &Case<'_>, restored: &Restoring, plan: &Plan) -> Judged {
    let holdings = holdings(restored)?;
    let positions = BTreeMap::from_iter(plan.sources.iter().map(|(group, source)| (*group, source.index)));
    let gone = case.seen.gone(&positions, u64::MAX);
    for ((id, version), seen) in case.seen.unpurged() {
        let owner = holdings.taker(id.slot()).ok_or_else(|| format!("nobody takes writes to slot {}", id.slot().0))?;
        let is_due = plan.sources.get(&seen.group).is_some_and(|source| seen.index <= source.index);
        // Records that a removed group wrote must be in the group that adopted their slot.
        let is_inherited = gone.contains(&seen.group) && case.seen.has(&positions, seen);
        if is_inherited {
            case.run.trace.mark("a backup without a removed group was restored");
        }
        if (is_due || is_inherited)
            && restored.read(owner, |state| state.version(seen.record.header.dataset, *id, *version))?.is_none()
        {
            return Err(
                format!("{owner} lacks version {version} of {id}, of entry {} of {}", seen.index, seen.group).into()
            );
        }
    }
    Ok(())
}

fn check_outboxes_resume(restored: &Restoring) -> Judged {
    let holdings = holdings(restored)?;
    let owner = |slot: SlotId| {
        if slot.0 < model::base::limits::SLOTS { holdings.taker(slot) } else { Some(GroupId::Directory) }
    };
    let receiver = |lane: Lane| match lane.to {
        Destination::Group(group) => Some(group),
        Destination::Slot(slot) => owner(slot),
    };
    // By outbox queue: the receiver's cursor, the sender's last number, and the numbers that wait.
    let mut lanes: BTreeMap<Lane, (u64, u64, Vec<u64>)> = BTreeMap::new();
    for group in restored.groups() {
        let (cursors, posted, waiting) = restored.read(group, |state| {
            Ok((state.all_cursors()?, state.all_posted()?, state.outbox(usize::MAX, |_| true)?))
        })?;
        cursors
            .into_iter()
            .filter(|(lane, _)| receiver(*lane) == Some(group))
            .for_each(|(lane, at)| lanes.entry(lane).or_default().0 = at);
        posted
            .into_iter()
            .filter(|(lane, _)| owner(lane.from) == Some(group))
            .for_each(|(lane, at)| lanes.entry(lane).or_default().1 = at);
        waiting.into_iter().for_each(|posted| lanes.entry(posted.lane).or_default().2.push(posted.sequence));
    }
    // Messages to a removed group (revocation floors) are dropped, so its queues need not resume.
    let removed = restored.read(GroupId::Directory, |state| state.removed_groups())?;
    lanes.retain(|lane, _| !matches!(lane.to, Destination::Group(group) if removed.contains(&group)));
    let is_stuck = |(_, (cursor, posted, waiting)): &(Lane, (u64, u64, Vec<u64>))| {
        cursor > posted || !waiting.iter().copied().filter(|number| number > cursor).eq(cursor + 1..=*posted)
    };
    match lanes.into_iter().find(is_stuck) {
        Some((lane, (cursor, posted, waiting))) => {
            Err(format!("{lane:?} was received up to {cursor} and posted up to {posted}; {waiting:?} wait").into())
        }
        None => Ok(()),
    }
}
