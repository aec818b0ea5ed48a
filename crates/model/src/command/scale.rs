//! An operator's orders to the directory: add a records group or an audit group, or move slots to a group.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::audit::groups::Added;
use crate::base::error::RefusalCode;
use crate::base::ids::{GroupId, NodeId, RequestId};
use crate::base::limits::{AUDIT_GROUPS_MAX, RECORDS_GROUPS_MAX};
use crate::cluster::scale::{Order, Scale};
use crate::command::Outcome;
use crate::command::cluster::ClusterInfo;
use crate::command::decide::Context;
use crate::command::growth;
use crate::command::people::common::directory_cluster;
use crate::storage::handles::{AUDIT_GROUPS, CLUSTER, PLACEMENT, ROOT_REGISTER, SCALE};
use crate::storage::view::{Effects, Read, View, Write, unreadable};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddGroup {
    /// The next free group number.
    pub number: u16,
    /// Its first voters, with their addresses.
    pub founders: BTreeMap<NodeId, String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddAuditGroup {
    /// The next free group number.
    pub number: u16,
    pub group: Added,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderMove {
    pub order: Order,
    /// The order that was current when this one was made.
    pub follows: Option<RequestId>,
}

pub(super) const PLACING: &str = "a placement is under way; wait for it (`portcullis placement status`)";

pub(super) fn done(writes: Vec<Write>) -> Read<Effects> {
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}

pub(super) fn wrong_state(text: impl Into<String>) -> Read<Effects> {
    Ok(Effects::refused(RefusalCode::WrongState, text))
}

/// Adding a group that already exists changes nothing.
pub fn add_group(view: &dyn View, context: Context, AddGroup { number, founders }: &AddGroup) -> Read<Effects> {
    let cluster = match directory_cluster(view, context)? {
        Ok(cluster) => cluster,
        Err(refusal) => return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) }),
    };
    let next = cluster.records_groups;
    if growth::is_removed(view, GroupId::Records(*number))? {
        return wrong_state(format!("records-{number} was removed; the next group is records-{next}"));
    }
    if *number < next {
        return done(Vec::new());
    }
    if *number > next || next >= RECORDS_GROUPS_MAX || founders.is_empty() {
        return wrong_state(format!(
            "the next group is records-{next}; there may be {RECORDS_GROUPS_MAX}, each with voters"
        ));
    }
    if PLACEMENT.read(view, &())?.is_some_and(|applied| !applied.reached) {
        return wrong_state(PLACING);
    }
    let mut scale = SCALE.read(view, &())?;
    scale.founders.insert(next, founders.clone());
    let mut writes = vec![SCALE.put(scale), CLUSTER.put(ClusterInfo { records_groups: next + 1, ..cluster })];
    writes.extend(growth::place(view, GroupId::Records(next), founders.keys().copied().collect())?);
    done(writes)
}

/// Adding a group that already exists for the same region changes nothing, and keeps its founders.
pub fn add_audit_group(
    view: &dyn View,
    context: Context,
    AddAuditGroup { number, group }: &AddAuditGroup,
) -> Read<Effects> {
    if let Err(refusal) = directory_cluster(view, context)? {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) });
    }
    let mut groups = AUDIT_GROUPS.read(view, &())?;
    let next = groups.all().count() as u16;
    match groups.0.get(number) {
        Some(existing) if existing.region == group.region => return done(Vec::new()),
        Some(existing) => {
            return wrong_state(format!("audit-{number} is that of {}; the next is audit-{next}", existing.region));
        }
        None => {}
    }
    if *number != next || next >= AUDIT_GROUPS_MAX || group.founders.is_empty() {
        return wrong_state(format!(
            "the next group is audit-{next}; there may be {AUDIT_GROUPS_MAX}, each with voters"
        ));
    }
    if PLACEMENT.read(view, &())?.is_some_and(|applied| !applied.reached) {
        return wrong_state(PLACING);
    }
    groups.0.insert(next, group.clone());
    done(vec![AUDIT_GROUPS.put(groups)])
}

pub fn order(view: &dyn View, OrderMove { order, follows }: &OrderMove) -> Read<Effects> {
    let scale = SCALE.read(view, &())?;
    let last = scale.order.as_ref().map(|last| last.id);
    if last == Some(order.id) {
        return done(Vec::new());
    }
    if let Some(reason) = refuse_move(view, *follows)? {
        return wrong_state(reason);
    }
    let groups = CLUSTER.read(view, &())?.map_or(0, |cluster| cluster.records_groups);
    if !matches!(order.to, GroupId::Records(number) if number < groups) || growth::is_removed(view, order.to)? {
        return wrong_state(format!("{} is no records group of this cluster (`portcullis slots add-group`)", order.to));
    }
    done(vec![SCALE.put(Scale { order: Some(order.clone()), ..scale })])
}

/// Why a new slot move cannot be ordered now, if it cannot. `follows` is the last order that the operator saw.
pub(super) fn refuse_move(view: &dyn View, follows: Option<RequestId>) -> Read<Option<&'static str>> {
    let scale = SCALE.read(view, &())?;
    if scale.open().is_some() || scale.order.map(|last| last.id) != follows {
        return Ok(Some("another move is under way; wait for it (`portcullis slots status`), or stop it"));
    }
    // A group that has reported itself clear of an earlier root key must not receive data under that key.
    let is_rotating = !ROOT_REGISTER.read(view, &())?.earlier().is_empty();
    Ok(is_rotating.then_some("the root key is being replaced; wait until no earlier one is needed any more"))
}

/// Stops the move with this id, and ignores any other id. Stopping a split whose new group is not ready yet removes its
/// new group at once, because that group may lack the quorum to clean up after itself.
pub fn stop(view: &dyn View, id: RequestId) -> Read<Effects> {
    let split = view.state().open_split().map_err(unreadable)?;
    if let Some((_, order)) = split.filter(|(split, _)| split.order == id && !split.is_ready) {
        let child = order.to;
        let scale = Scale { order: Some(Order { stopped: true, ..order }), ..SCALE.read(view, &())? };
        return done(growth::retire(view, child, scale)?);
    }
    change(view, id, |order| Order { stopped: true, ..order })
}

/// Marks the order with this id as settled. Any other id is ignored.
pub fn settled(view: &dyn View, id: RequestId) -> Read<Effects> {
    change(view, id, |order| Order { settled: true, ..order })
}

fn change(view: &dyn View, id: RequestId, change: impl FnOnce(Order) -> Order) -> Read<Effects> {
    let scale = SCALE.read(view, &())?;
    let changed = scale.open().filter(|order| order.id == id).cloned().map(change);
    done(changed.map(|order| SCALE.put(Scale { order: Some(order), ..scale })).into_iter().collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::ids::Token;
    use crate::cluster::slots::SlotSet;
    use crate::command::Command;
    use crate::command::root_key::ReplaceRootKey;
    use crate::command::testing::{World, code};
    use crate::keys::root_register::RootMark;

    fn apply(world: &mut World, command: Command) -> Option<RefusalCode> {
        let envelope = world.envelope(command);
        code(&world.apply(&envelope))
    }

    fn ordered(id: u8, to: u16, follows: Option<u8>) -> Command {
        let (id, follows) = (RequestId([id; 16]), follows.map(|id| RequestId([id; 16])));
        let order =
            Order { id, slots: SlotSet::all(), to: GroupId::Records(to), rate: 1, stopped: false, settled: false };
        Command::OrderMove(OrderMove { order, follows })
    }

    #[test]
    fn audit_groups_are_added_in_their_order_up_to_a_limit_and_keep_region_and_founders() {
        let (world, refused) = (&mut World::directory(), Some(RefusalCode::WrongState));
        let group =
            |region: &str, node| Added { region: region.into(), founders: [(NodeId(node), "a:1".into())].into() };
        let mut add = |number, group| apply(world, Command::AddAuditGroup(AddAuditGroup { number, group }));
        assert_eq!([add(0, group("west", 1)), add(2, group("west", 1))], [refused; 2]);
        assert_eq!(add(1, Added { founders: BTreeMap::new(), ..group("west", 1) }), refused);
        assert_eq!([add(1, group("west", 1)), add(1, group("west", 2))], [None; 2]);
        assert_eq!(add(1, group("east", 1)), refused);
        assert!((2..AUDIT_GROUPS_MAX).all(|number| add(number, group("east", 1)).is_none()));
        assert_eq!(add(AUDIT_GROUPS_MAX, group("east", 1)), refused);
        assert_eq!(crate::storage::view::SlotView::audit_groups(world).expect("reads").0[&1], group("west", 1));
    }

    #[test]
    fn stopping_a_split_removes_its_group_only_until_it_is_ready() {
        for is_ready in [false, true] {
            let (world, id) = (&mut World::directory(), RequestId([1; 16]));
            let Command::OrderMove(moving) = ordered(1, 2, None) else { unreachable!() };
            let (parent, founder) = (GroupId::Records(0), NodeId(1));
            let split = Command::SplitGroup(growth::SplitGroup { parent, founder, holders: [founder].into(), moving });
            assert_eq!([apply(world, split.clone()), apply(world, split)], [None; 2]);
            if is_ready {
                assert_eq!(apply(world, Command::SplitReady(id)), None);
            }
            apply(world, Command::StopMove(id));
            assert_eq!(apply(world, Command::SplitReady(id)), Some(RefusalCode::WrongState));
            apply(world, Command::MoveSettled(id));
            assert_eq!(apply(world, ordered(2, 2, Some(1))).is_none(), is_ready);
            let removal = growth::RemoveGroup { group: GroupId::Records(1), follows: Some(id), tallies: Vec::new() };
            assert_eq!(apply(world, Command::RemoveGroup(removal)).is_some(), is_ready, "a move has begun since");
        }
    }

    #[test]
    fn groups_are_added_in_order_and_moves_never_overlap_each_other_or_a_root_key_rotation() {
        let (world, refused) = (&mut World::directory(), Some(RefusalCode::WrongState));
        let add = |number| Command::AddGroup(AddGroup { number, founders: [(NodeId(1), "a:1".into())].into() });
        assert_eq!([apply(world, add(3)), apply(world, ordered(1, 2, None))], [refused; 2]);
        assert_eq!([apply(world, add(2)), apply(world, add(2)), apply(world, ordered(1, 2, None))], [None; 3]);
        assert_eq!(world.cluster().expect("reads").map(|cluster| cluster.records_groups), Some(3));

        let by = RootMark { id: 2, check: Token([0; 16]) };
        let replace = Command::ReplaceRootKey(ReplaceRootKey { by, members: Default::default() });
        assert_eq!([apply(world, ordered(2, 0, Some(1))), apply(world, replace.clone())], [refused; 2]);
        apply(world, Command::MoveSettled(RequestId([1; 16])));
        assert_eq!(apply(world, ordered(2, 0, None)), refused, "the order does not name the latest move");
        assert_eq!([apply(world, replace), apply(world, ordered(2, 0, Some(1)))], [None, refused]);
    }
}
