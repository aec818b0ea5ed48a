//! What a move reads of this node's replicas, a bounded part at a time: what a taker lacks, what a group has left over, digests.

use std::collections::{BTreeMap, VecDeque};

use model::audit::merkle::Hash;
use model::command::move_slots::{Part, Step};
use model::ids::SlotId;
use model::limits::{COMMAND_BYTES_MAX, IMAGE_BYTES_MAX};
use model::scale::Row;
use model::slot_move::MoveId;
use raft::machine::{Page, State};
use raft::storage::Result;

/// Rows of one entry of a log at most: each replica indexes them in one go.
pub const PART_ROWS: usize = 256;
/// Their bytes, unless one alone has more.
const PART_BYTES: usize = 192 * 1024;
const _: () =
    assert!(IMAGE_BYTES_MAX < COMMAND_BYTES_MAX && PART_BYTES * 4 < COMMAND_BYTES_MAX, "a part fits a command");
/// Slots move together until they have so many rows: writes to all of them wait while these are compared for the last time.
const TOGETHER_ROWS: usize = 2_048;
const TOGETHER_SLOTS: usize = 64;

/// The steps of one entry.
pub type Steps = Vec<(SlotId, Step)>;

/// How many rows some steps write.
pub fn rows_of(steps: &Steps) -> usize {
    let rows = |(_, step): &(SlotId, Step)| match step {
        Step::Stage((_, part)) => part.put.len() + part.delete.len(),
        Step::Purge(keys) => keys.len(),
        _ => 0,
    };
    steps.iter().map(rows).sum()
}

/// One pass over some slots, which makes the taker's rows those of the owner.
pub struct Pass {
    left: VecDeque<(SlotId, MoveId)>,
    /// Of the first of them.
    after: Vec<u8>,
    /// Rows that are read at a time.
    part: usize,
    /// Of the owner's rows that were read.
    pub digests: BTreeMap<SlotId, Hash>,
}

impl Pass {
    /// From the beginning, so many rows at a time.
    pub fn over(moves: &[(SlotId, MoveId)], part: usize) -> Self {
        Self { left: moves.iter().copied().collect(), after: Vec::new(), part, digests: BTreeMap::new() }
    }

    /// Whether all was read.
    pub fn is_over(&self) -> bool {
        self.left.is_empty()
    }

    /// The next rows that differ; each slot that is looked at has a step, since the first makes the group its taker.
    pub fn next(&mut self, owner: State<'_>, taker: State<'_>) -> Result<Steps> {
        let (mut steps, mut rows, mut bytes) = (Vec::new(), 0, 0);
        while let Some((slot, id)) = self.left.front().copied().filter(|_| rows < self.part) {
            let page = |state: State<'_>| state.slot_rows(slot, &self.after, (self.part - rows, PART_BYTES));
            let (read, part, upto) = differences(page(owner)?, page(taker)?);
            bytes += part.put.iter().map(Row::bytes).sum::<usize>();
            if bytes > PART_BYTES && !steps.is_empty() {
                break;
            }
            rows += read.len() + part.delete.len();
            let digest = self.digests.entry(slot).or_default();
            read.iter().for_each(|row| row.toggle(digest));
            steps.push((slot, Step::Stage((id, part))));
            self.after = upto.unwrap_or_default();
            if !self.after.is_empty() {
                break;
            }
            self.left.pop_front();
        }
        Ok(steps)
    }
}

/// Of two pages that begin alike, as far as both reach: the owner's rows, what makes the taker's the same, and the last key if more follow.
fn differences(mut owner: Page<Row>, taker: Page<Row>) -> (Vec<Row>, Part, Option<Vec<u8>>) {
    let end = |page: &Page<Row>| page.rows.last().filter(|_| page.cut).map(|row| row.key.clone());
    let upto = end(&owner).into_iter().chain(end(&taker)).min();
    let within = |row: &Row| upto.as_ref().is_none_or(|upto| row.key <= *upto);
    owner.rows.retain(within);
    let mut there: BTreeMap<&[u8], &Row> =
        taker.rows.iter().filter(|row| within(row)).map(|row| (row.key.as_slice(), row)).collect();
    let put = owner.rows.iter().filter(|row| there.remove(row.key.as_slice()) != Some(row)).cloned().collect();
    let delete = there.into_keys().map(<[u8]>::to_vec).collect();
    (owner.rows, Part { put, delete }, upto)
}

/// The digest of all rows of a slot.
pub fn digest(state: State<'_>, slot: SlotId) -> Result<Hash> {
    let (mut digest, mut after) = (Hash::default(), Vec::new());
    loop {
        let mut page = state.slot_rows(slot, &after, (PART_ROWS, PART_BYTES))?;
        page.rows.iter().for_each(|row| row.toggle(&mut digest));
        match page.rows.pop().filter(|_| page.cut) {
            Some(last) => after = last.key,
            None => return Ok(digest),
        }
    }
}

/// How many of these slots move together.
pub fn together(state: State<'_>, moves: &[(SlotId, MoveId)]) -> Result<usize> {
    let mut rows = 0;
    for (count, (slot, _)) in moves.iter().enumerate() {
        let page = state.slot_rows(*slot, &[], (TOGETHER_ROWS, TOGETHER_ROWS * 2_048))?;
        rows += if page.cut { TOGETHER_ROWS + 1 } else { page.rows.len() };
        if rows > TOGETHER_ROWS || count == TOGETHER_SLOTS {
            return Ok(count.max(1));
        }
    }
    Ok(moves.len())
}

/// The next rows to go of slots that a group is without, so many at most.
pub fn litter(state: State<'_>, moves: &[(SlotId, MoveId)], part: usize) -> Result<Steps> {
    let (mut steps, mut rows) = (Vec::new(), 0);
    for (slot, _) in moves.iter().take(TOGETHER_SLOTS) {
        if rows < part {
            let page = state.slot_rows(*slot, &[], (part - rows, PART_BYTES))?;
            let keys: Vec<_> = page.rows.into_iter().map(|row| row.key).collect();
            rows += keys.len();
            steps.push((*slot, if keys.is_empty() { Step::Purged(()) } else { Step::Purge(keys) }));
        }
    }
    Ok(steps)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn page_by_page_the_taker_comes_to_have_the_rows_of_the_owner_and_each_is_read_once(
            owner in proptest::collection::btree_map(0..40u8, 0..3u8, 0..30),
            mut taker in proptest::collection::btree_map(0..40u8, 0..3u8, 0..30),
            sizes in (1..6usize, 1..6usize),
        ) {
            let page = |rows: &BTreeMap<u8, u8>, after: &Option<Vec<u8>>, size| {
                let all = rows.iter().map(|(key, value)| Row { key: vec![*key], value: vec![*value], beside: Vec::new() });
                let rest: Vec<Row> = all.filter(|row| Some(&row.key) > after.as_ref()).collect();
                Page { cut: rest.len() > size, rows: rest.into_iter().take(size).collect() }
            };
            let (mut after, mut read) = (None, Vec::new());
            loop {
                let (rows, part, upto) = differences(page(&owner, &after, sizes.0), page(&taker, &after, sizes.1));
                read.extend(rows.iter().map(|row| row.key[0]));
                prop_assert!(part.delete.iter().all(|key| taker.remove(&key[0]).is_some()));
                prop_assert!(part.put.iter().all(|row| taker.insert(row.key[0], row.value[0]) != Some(row.value[0])));
                after = upto;
                if after.is_none() {
                    break;
                }
            }
            prop_assert_eq!((read, &taker), (owner.keys().copied().collect::<Vec<_>>(), &owner));
        }
    }
}
