//! Saves a group's lookout changes in `records-0` before the group is removed, so that the answers of a port that is
//! offline can still be screened again (decision 121). From feature level 14.

use std::collections::BTreeMap;

use model::base::ids::{GroupId, RecordId};
use model::command::carry_changes::{CARRIED_CHANGES_MAX, CarryChanges, LookoutChange};
use model::command::later::Later;
use model::storage::tables::{LOOKOUT_CHANGE_LISTS, LOOKOUT_CHANGES, REMOVED_CHANGES, REMOVED_TO};
use raft::group::Group;
use raft::machine::State;
use raft::routing::Routing;
use raft::storage;
use tokio::time::Instant;

use super::mover::{DEADLINE, propose};
use crate::runtime::error::ApiError;
use crate::runtime::queries::queries;

/// The group that lists the imports, and takes over what must outlive a removed group.
pub const SUCCESSOR_GROUP: GroupId = GroupId::Records(0);
/// The maximum number of change lists that one query reads. A list holds the changes of a log entry that made many.
const LISTS_MAX: usize = 16;
const LAST_ID: RecordId = RecordId([u8::MAX; 16]);

/// For each group whose changes were saved, the groups that had slots then, with the log index at which each last
/// adopted a slot.
pub type Adoptions = BTreeMap<GroupId, BTreeMap<GroupId, u64>>;

queries! {
    /// All changes of a group's next entries, in order.
    heavy RemovalChanges { after: u64 } -> Vec<LookoutChange> = |state, _| changes_after(state, *after);
    /// The log index, in group `from`, of the last change that was saved.
    light RemovalSaved { from: GroupId } -> Option<u64>
        = |state, _| Ok(REMOVED_CHANGES.under(state.0, &(*from,)).reversed().keys(1, |key| key.1)?.pop());
    light RemovedWithChanges {} -> Adoptions = |state, _| adoptions(state);
    /// The next saved changes after the log entry `index`, or after the lookout `id` within that entry.
    heavy RemovedChanges { from: GroupId, index: u64, id: Option<RecordId> } -> Vec<LookoutChange> = |state, _| {
        let rows = REMOVED_CHANGES.under(state.0, &(*from,)).after(Some((*from, *index, id.unwrap_or(LAST_ID))));
        rows.rows(CARRIED_CHANGES_MAX, |(_, index, id), version| (index, id, version))
    };
}

fn changes_after(state: State<'_>, after: u64) -> storage::Result<Vec<LookoutChange>> {
    let singles = LOOKOUT_CHANGES.scan(state.0).after(Some((after, LAST_ID))).keys(CARRIED_CHANGES_MAX, |key| key.0)?;
    let lists = LOOKOUT_CHANGE_LISTS.scan(state.0).after(Some(after)).keys(LISTS_MAX, |index| index)?;
    let limits = [singles.get(CARRIED_CHANGES_MAX - 1), lists.get(LISTS_MAX - 1)];
    let Some(upto) = limits.into_iter().flatten().min().or(singles.last().max(lists.last())) else {
        return Ok(Vec::new());
    };
    let mut changes = Vec::new();
    for (id, versions) in state.lookout_changes(after, *upto)? {
        changes.extend(versions.into_iter().map(|(index, version)| (index, id, version)));
    }
    changes.sort_unstable();
    Ok(changes)
}

fn adoptions(state: State<'_>) -> storage::Result<Adoptions> {
    let mut all = Adoptions::new();
    REMOVED_TO.scan(state.0).each(|(removed, holder), index| {
        all.entry(removed).or_default().insert(holder, index);
        true
    })?;
    Ok(all)
}

/// Saves a group's lookout changes in `successor`. `routing` must be read after the group's last slot has left. Returns
/// false if the time ran out; another call continues.
pub(super) async fn carry(group: &Group, successor: &Group, routing: &Routing, end: Instant) -> Result<bool, ApiError> {
    let (from, mut adopted) = (group.id(), BTreeMap::new());
    for share in routing.shares() {
        let last = share.slots().iter().map(|slot| routing.holdings().held(share.id(), slot).since).max();
        adopted.extend(last.map(|last| (share.id(), last)));
    }
    let save = |changes| {
        let command = CarryChanges { from, adopted: adopted.clone(), changes };
        propose(successor, Later::CarryChanges(Box::new(command)).into())
    };
    successor.linearize(DEADLINE).await?;
    // Repeat the last saved log entry: an earlier call may have saved only some of its changes.
    let mut after = successor.query(&RemovalSaved { from }).await?.unwrap_or(0).saturating_sub(1);
    loop {
        let changes = group.query(&RemovalChanges { after }).await?;
        let Some((last, ..)) = changes.last() else { break };
        after = *last;
        for part in changes.chunks(CARRIED_CHANGES_MAX) {
            save(part.to_vec()).await?;
        }
        if Instant::now() >= end {
            return Ok(false);
        }
    }
    // End with an empty command, so that a group without any change is also recorded as saved.
    save(Vec::new()).await.map(|()| true)
}
