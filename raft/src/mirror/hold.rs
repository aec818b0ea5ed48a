//! After a slot move, delays the update of a port's mirror of the group that gave the slots away, until its mirror of
//! the receiving group has them (decision 102). After an outage a port's mirrors catch up at different speeds, and
//! without this delay its answers would lack those slots in between.

use std::sync::{Arc, PoisonError};
use std::time::Duration;

use model::base::ids::GroupId;
use model::cluster::scale::{Held, Holdings, Moved};
use model::cluster::slot_move::Answer;
use model::cluster::slots::SlotSet;
use model::storage::Value;
use model::storage::tables::HELD;
use model::storage::watch::Changes;
use tokio::time::Instant;

use crate::group::Group;
use crate::groups::Groups;
use crate::storage::Result;

/// How long the old mirror keeps the slots after the receiving one has them, for requests that were routed earlier.
const GRACE: Duration = Duration::from_secs(1);

/// The delay of updates to one group's mirror.
#[derive(Default)]
pub(super) struct Hold {
    until: Option<Instant>,
}

/// The group's record of moved slots after these changes. None if they do not affect it.
pub(super) fn moved_after(moved: &Moved, changes: &Changes) -> Result<Option<Moved>> {
    let mut after = None;
    for (key, row) in changes.iter().filter(|(key, _)| key.starts_with(HELD.tag)) {
        let Some(slot) = HELD.parse(key) else { continue };
        let after = after.get_or_insert_with(|| moved.clone());
        match row {
            Some(row) => after.insert(slot, Held::from_row(key, row)?),
            None => after.remove(&slot),
        };
    }
    Ok(after)
}

/// A group whose copy must catch up before these holdings cover every slot.
fn awaited(holdings: &Holdings, has_copy: impl Fn(GroupId) -> bool) -> Option<GroupId> {
    if let Some(group) = holdings.asked().into_iter().find(|group| !has_copy(*group)) {
        return Some(group);
    }
    let slot = SlotSet::all().iter().find(|slot| holdings.answers(*slot).is_none())?;
    let newest = holdings.groups.keys().map(|group| holdings.of(*group, slot)).max_by_key(|holding| holding.epoch)?;
    if let Answer::Elsewhere(destination) = newest.answer() { Some(destination) } else { None }
}

impl Group {
    fn awaited_group(&self) -> Option<GroupId> {
        *self.upstream().awaited_group.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn await_group(&self, other: Option<GroupId>) -> Option<GroupId> {
        let mut awaited = self.upstream().awaited_group.lock().unwrap_or_else(PoisonError::into_inner);
        std::mem::replace(&mut *awaited, other)
    }
}

impl Hold {
    /// Whether an update must be delayed, given the record of moved slots that the group's copy would have after it.
    pub fn applies(&mut self, groups: &Groups, group: &Group, moved: Moved) -> bool {
        let has_copy = |id| groups.is_removed(id) || groups.get(id).is_ok_and(|it| it.applied_now() > 0);
        // Waiting is of no use while answers are incomplete anyway.
        let is_whole = |holdings: &Holdings| holdings.asked().into_iter().all(has_copy);
        let Some(routing) = groups.routing().ok().filter(|it| it.whole().is_ok() && is_whole(it.holdings())) else {
            return self.release(group);
        };
        let mut holdings = routing.holdings().clone();
        holdings.groups.insert(group.id(), Arc::new(moved));
        let Some(destination) = awaited(&holdings, |id| id == group.id() || has_copy(id)) else {
            group.await_group(None);
            return self.until.is_some_and(|until| Instant::now() < until);
        };
        // Groups that have exchanged slots would wait for each other, and a removed one cannot tell who has them now.
        let chain = std::iter::successors(Some(destination), |id| groups.get(*id).ok()?.awaited_group());
        if groups.is_removed(destination) || chain.take(holdings.groups.len()).any(|id| id == group.id()) {
            return self.release(group);
        }
        if group.await_group(Some(destination)) != Some(destination) {
            tracing::info!(group = %group.id(), taker = %destination, "a mirror waits for the group that took its slots");
            if let Ok(destination) = groups.get(destination) {
                destination.upstream().request_pull();
            }
        }
        self.until = Some(Instant::now() + GRACE);
        true
    }

    fn release(&mut self, group: &Group) -> bool {
        group.await_group(None);
        self.until = None;
        false
    }
}
