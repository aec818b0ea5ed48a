//! Reading the outbox, and how far lanes have come at both of their ends.

use std::ops::RangeInclusive;

use model::outbox::{Lane, Posted};

use super::state::{State, damaged, decode};
use crate::storage::{Result, after_prefix, keys};

impl State<'_> {
    /// The oldest messages of the outbox in lanes that are wanted. Those of others are passed over unread, however many
    /// they are.
    pub fn outbox(&self, limit: usize, wanted: impl Fn(Lane) -> bool) -> Result<Vec<Posted>> {
        self.outbox_after(None, limit, wanted)
    }

    /// The same, starting after a lane and wrapping around, so that callers can serve lanes in turn.
    pub fn outbox_after(&self, lane: Option<Lane>, limit: usize, wanted: impl Fn(Lane) -> bool) -> Result<Vec<Posted>> {
        let start = lane.map_or(keys::OUTBOX.to_vec(), |lane| after_prefix(&keys::outbox_lane(lane)));
        let mut rows = self.outbox_between(start.clone(), &after_prefix(keys::OUTBOX), limit, &wanted)?;
        if lane.is_some() && rows.len() < limit {
            rows.extend(self.outbox_between(keys::OUTBOX.to_vec(), &start, limit - rows.len(), &wanted)?);
        }
        Ok(rows)
    }

    fn outbox_between(
        &self,
        mut from: Vec<u8>,
        to: &[u8],
        limit: usize,
        wanted: &dyn Fn(Lane) -> bool,
    ) -> Result<Vec<Posted>> {
        let mut rows = Vec::new();
        while from.as_slice() < to {
            let mut passed = None;
            self.0.scan(&from, to, &mut |key, value| {
                passed = keys::lane_of(key).filter(|lane| !wanted(*lane));
                if passed.is_none() {
                    rows.push(decode(key, value));
                }
                passed.is_none() && rows.len() < limit
            })?;
            match passed {
                Some(lane) => from = after_prefix(&keys::outbox_lane(lane)),
                None => break,
            }
        }
        rows.into_iter().collect()
    }

    /// How many messages are in the outbox, counted up to a limit.
    pub fn outbox_length(&self, limit: usize) -> Result<usize> {
        let mut count = 0;
        self.0.scan(keys::OUTBOX, &after_prefix(keys::OUTBOX), &mut |_, _| {
            count += 1;
            count < limit
        })?;
        Ok(count)
    }

    /// The messages of a lane with these numbers that are in the outbox, so many at most.
    pub fn posted_between(&self, lane: Lane, numbers: RangeInclusive<u64>, limit: usize) -> Result<Vec<Posted>> {
        let (from, to) = (keys::outbox(lane, *numbers.start()), keys::outbox(lane, numbers.end().saturating_add(1)));
        let mut rows = Vec::new();
        if from < to {
            self.0.scan(&from, &to, &mut |key, value| {
                rows.push(decode(key, value));
                rows.len() < limit
            })?;
        }
        rows.into_iter().collect()
    }

    /// The number of the last message that was taken of a lane.
    pub fn cursor(&self, lane: Lane) -> Result<u64> {
        Ok(self.number(&keys::cursor(lane))?.unwrap_or(0))
    }

    /// The same of all lanes that lead here.
    pub fn all_cursors(&self) -> Result<Vec<(Lane, u64)>> {
        self.by_lane(keys::CURSORS, keys::lane_of_cursor)
    }

    /// Of all lanes that begin here, the number of the last message that was posted.
    pub fn all_posted(&self) -> Result<Vec<(Lane, u64)>> {
        self.by_lane(keys::POSTED, keys::lane_of)
    }

    fn by_lane(&self, table: &[u8], lane: fn(&[u8]) -> Option<Lane>) -> Result<Vec<(Lane, u64)>> {
        let mut rows = Vec::new();
        self.0.scan(table, &after_prefix(table), &mut |key, value| {
            let row = lane(key).zip(value.try_into().ok().map(u64::from_be_bytes));
            rows.push(row.ok_or_else(|| damaged(key, "is no number of a lane".into())));
            true
        })?;
        rows.into_iter().collect()
    }
}
