//! The steps of a slot move, as applied by the source and destination groups ([`crate::cluster::slot_move`]).
//!
//! The destination stores rows in their final place. Until it adopts the slot, no query reads them and nothing else
//! changes them. Every log entry is therefore bounded, however large the slot.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::base::error::RefusalCode;
use crate::base::ids::{GroupId, SlotId};
use crate::base::limits::SLOTS;
use crate::base::time::UnixMillis;
use crate::cluster::scale::{Held, Row};
use crate::cluster::slot_move::{MoveId, NotTaken, Role};
use crate::command::Outcome;
use crate::command::decide::Context;
use crate::crypto::merkle::Hash;
use crate::storage::handles::{HELD, OUTBOX, SLOT_MAP, SLOT_ROWS};
use crate::storage::view::{Effects, Read, View, ViewError, Write};

/// One step for each of several slots, in slot order. All are applied, or none.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MoveSlots {
    pub steps: Vec<(SlotId, Step)>,
}

crate::numbered! {
    /// A step in the move of one slot.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum Step {
        1 => Begin(GroupId),
        2 => Freeze(MoveId),
        3 => CallOff(MoveId),
        /// Carries the digest of the frozen source's rows, and the digest that the destination sealed.
        4 => HandOver((MoveId, Hash, Hash)),
        5 => Drop(MoveId),
        6 => Stage((MoveId, Part)),
        /// Carries the digest of the frozen source's rows.
        7 => Seal((MoveId, Hash)),
        /// Carries the log time of the previous owner.
        8 => Adopt((MoveId, UnixMillis)),
        9 => Clear(MoveId),
        /// Deletes rows, by key, of a slot that the group does not own.
        10 => Purge(Vec<Vec<u8>>),
        /// `Purge` has deleted all rows of the slot.
        11 => Purged(()),
    }
}

/// The rows of a slot that the destination must add and delete.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    pub put: Vec<Row>,
    pub delete: Vec<Vec<u8>>,
}

impl MoveSlots {
    /// The latest log time among the previous owners of the adopted slots. The group's own log time must not be earlier
    /// from this entry on (decision 16).
    pub fn log_time(&self) -> UnixMillis {
        let adopted = |(_, step): &(SlotId, Step)| if let Step::Adopt((_, time)) = step { Some(*time) } else { None };
        self.steps.iter().filter_map(adopted).max().unwrap_or_default()
    }
}

/// Why a step fails.
#[derive(Debug, thiserror::Error)]
enum Stop {
    #[error(transparent)]
    View(#[from] ViewError),
    #[error(transparent)]
    NotTaken(#[from] NotTaken),
}

pub fn decide(view: &dyn View, context: Context, MoveSlots { steps }: &MoveSlots) -> Read<Effects> {
    let first = SLOT_MAP.read(view, &())?.filter(|_| context.group.is_records());
    // Each step is decided against the state before the entry.
    let are_distinct =
        steps.is_sorted_by(|(one, _), (next, _)| one < next) && steps.iter().all(|(slot, _)| slot.0 < SLOTS);
    if first.is_none() || !are_distinct {
        return Ok(Effects::refused(RefusalCode::WrongGroup, format!("{} takes no such steps", context.group)));
    }
    let mut writes = Vec::new();
    for (slot, step) in steps {
        let held = HELD.read(view, slot)?.unwrap_or_else(|| Held::at_first(first.as_ref(), context.group, *slot));
        match apply_step(view, context, *slot, held, step, &mut writes) {
            Ok(after) => writes.extend((after != held).then_some(HELD.put(*slot, after))),
            Err(Stop::View(error)) => return Err(error),
            Err(Stop::NotTaken(why)) => {
                return Ok(Effects::refused(
                    RefusalCode::WrongState,
                    format!("{} of slot {}: {why}", step.name(), slot.0),
                ));
            }
        }
    }
    let adopted = steps.iter().filter(|(_, step)| matches!(step, Step::Adopt(_))).map(|(slot, _)| *slot);
    writes.extend(super::retention::index::adopt(view, adopted.collect())?);
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}

fn apply_step(
    view: &dyn View,
    Context { group: this_group, index, .. }: Context,
    slot: SlotId,
    mut held: Held,
    step: &Step,
    writes: &mut Vec<Write>,
) -> Result<Held, Stop> {
    let before = held.holding;
    held.holding = match step {
        Step::Begin(to) if *to != this_group && to.is_records() => before.begin(*to)?,
        Step::Freeze(id) => before.freeze(*id)?,
        Step::CallOff(id) => before.call_off(*id)?,
        Step::HandOver((id, own_digest, sealed)) => before.hand_over(*id, *own_digest, *sealed)?,
        Step::Drop(id) => before.drop_kept(*id, !OUTBOX.any_from(view, slot)?)?,
        // Rows left by an earlier move are part of the digest, so they are overwritten or deleted like any other
        // difference.
        Step::Stage((id, part)) if !held.litter => {
            writes.extend(stage(view, slot, part, &mut held.staged)?);
            before.stage(this_group, *id)?.0
        }
        Step::Seal((id, announced)) => before.seal(*id, held.staged, *announced)?,
        Step::Adopt((id, _)) => {
            held.since = index;
            before.adopt(*id)?
        }
        Step::Clear(id) => before.clear(*id)?,
        Step::Purge(keys) if held.litter => {
            for key in keys {
                writes.extend(SLOT_ROWS.read(view, slot, key)?.map(|row| SLOT_ROWS.delete(row.key)));
            }
            before
        }
        Step::Purged(()) if held.litter && !SLOT_ROWS.any(view, slot)? => {
            held.litter = false;
            before
        }
        Step::Begin(_) | Step::Stage(_) | Step::Purge(_) | Step::Purged(()) => return Err(NotTaken::Unfit.into()),
    };
    let is_without = |role| matches!(role, Role::Without { .. });
    held.litter |= is_without(held.holding.role) && !is_without(before.role);
    if !matches!(held.holding.role, Role::Taker { .. }) {
        held.staged = Hash::default();
    }
    Ok(held)
}

fn stage(view: &dyn View, slot: SlotId, Part { put, delete }: &Part, digest: &mut Hash) -> Result<Vec<Write>, Stop> {
    let keys: BTreeSet<&Vec<u8>> = put.iter().map(|row| &row.key).chain(delete).collect();
    if keys.len() < put.len() + delete.len() || !put.iter().all(|row| SLOT_ROWS.is_valid(view, slot, row)) {
        return Err(NotTaken::Unfit.into());
    }
    let mut writes = Vec::new();
    for key in keys {
        if let Some(existing) = SLOT_ROWS.read(view, slot, key)? {
            existing.toggle(digest);
            writes.push(SLOT_ROWS.delete(existing.key));
        }
    }
    put.iter().for_each(|row| row.toggle(digest));
    writes.extend(put.iter().cloned().map(|row| SLOT_ROWS.put(row)));
    Ok(writes)
}
