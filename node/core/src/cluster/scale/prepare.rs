//! Prepares an added group before it gets slots: the feature level, all members (under partial replication, enough
//! voters) and, for a records group, the first slot map.

use std::time::Duration;

use model::base::ids::GroupId;
use model::command::Command;
use model::storage::tables::LAYOUT;
use raft::error::GroupError;
use raft::group::{Group, Step};
use raft::groups::Groups;
use raft::outbox::of_the_cluster;

const DEADLINE: Duration = Duration::from_secs(1);

/// What a group lacks.
enum Missing {
    Command(Box<Command>),
    Member(Step),
    /// Too few replicas. Only a split starts with too few, and the split adds them itself.
    Replicas,
}

fn missing_from(directory: &Group, group: &Group) -> Result<Option<Missing>, GroupError> {
    // The mirror of an audit group has no slot map to read.
    let state_of = |group: &Group| {
        let is_audit = matches!(group.id(), GroupId::Audit(_));
        group.read(|state| Ok((state.level()?, if is_audit { None } else { state.slot_map()? })))
    };
    let ((level, map), (own_level, own_map)) = (state_of(directory)?, state_of(group)?);
    let command = match map {
        _ if own_level < level => Some(Command::RaiseLevel(level)),
        Some(map) if own_map.is_none() && group.id().is_records() => Some(Command::AssignSlots(map)),
        _ => None,
    };
    if let Some(layout) = directory.read(|state| LAYOUT.get(state.0, &()))? {
        let is_short = layout.holders.get(&group.id()).is_some_and(|wanted| group.status().voters.len() < wanted.len());
        let replicas = is_short.then_some(Missing::Replicas);
        return Ok(command.map(Box::new).map(Missing::Command).or(replicas));
    }
    let (cluster_members, group_members) = (directory.status().addresses, group.status().addresses);
    let missing = cluster_members.iter().find(|(node, _)| !group_members.contains_key(node));
    let missing = missing.map(|(node, address)| Step::AddLearner(*node, address.clone()));
    // A member may have left the cluster while the group was being added.
    let gone = || group_members.keys().find(|node| !cluster_members.contains_key(node)).copied().map(Step::Remove);
    Ok(command.map(Box::new).map(Missing::Command).or_else(|| missing.or_else(gone).map(Missing::Member)))
}

/// Why a group cannot take slots yet, as far as this node knows.
pub fn obstacle(groups: &Groups, group: GroupId) -> Result<Option<&'static str>, GroupError> {
    let Some(group) = groups.get(group).ok().filter(|group| group.status().leader.is_some()) else {
        return Ok(Some("it has no leader"));
    };
    Ok(missing_from(groups.get(GroupId::Directory)?, group)?.map(|missing| match missing {
        Missing::Command(_) => "it is being set up",
        Missing::Member(_) => "its members are not those of the directory",
        Missing::Replicas => "it has too few replicas",
    }))
}

/// Takes one preparation step, if any is needed.
pub async fn prepare(directory: &Group, group: &Group) -> Result<(), GroupError> {
    match missing_from(directory, group)? {
        Some(Missing::Command(command)) => group.propose(&of_the_cluster(*command), DEADLINE).await.map(drop),
        Some(Missing::Member(step)) if !is_left_to_placement(directory, &step)? => group.change(&step, DEADLINE).await,
        _ => Ok(()),
    }
}

/// Whether a membership step is left to an unfinished placement, which orders its own steps. Adding one of the
/// placement's members as a learner is not, because the node that runs the placement may be that learner.
fn is_left_to_placement(directory: &Group, step: &Step) -> Result<bool, GroupError> {
    let open = directory.read(|state| state.placement())?.filter(|applied| !applied.reached);
    Ok(open.is_some_and(|open| !matches!(step, Step::AddLearner(node, _) if open.placement.members.contains_key(node))))
}
