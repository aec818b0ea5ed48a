//! Reads of the outbox, and of the progress of its queues at both ends.

use std::ops::RangeInclusive;

use crate::cluster::outbox::{Lane, Posted};
use crate::storage::tables::*;
use crate::storage::{Result, State, Value, after_prefix, keys};

impl State<'_> {
    /// The oldest outbox messages of the wanted queues. Other queues are skipped without being read, however long they
    /// are.
    pub fn outbox(&self, limit: usize, wanted: impl Fn(Lane) -> bool) -> Result<Vec<Posted>> {
        self.outbox_after(None, limit, wanted)
    }

    /// Like [`Self::outbox`], but starts after the queue `lane` and wraps around, so that callers can serve the queues
    /// in turn.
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
            let mut skipped = None;
            self.scan(&from, to, &mut |key, value| {
                skipped = keys::lane_of(key).filter(|lane| !wanted(*lane));
                if skipped.is_none() {
                    rows.push(Posted::from_row(key, value));
                }
                skipped.is_none() && rows.len() < limit
            })?;
            match skipped {
                Some(lane) => from = after_prefix(&keys::outbox_lane(lane)),
                None => break,
            }
        }
        rows.into_iter().collect()
    }

    /// How many messages are in the outbox, counted up to a limit.
    pub fn outbox_length(&self, limit: usize) -> Result<usize> {
        OUTBOX.scan(self).count(limit)
    }

    /// Up to `limit` outbox messages of a queue with these sequence numbers.
    pub fn posted_between(&self, lane: Lane, numbers: RangeInclusive<u64>, limit: usize) -> Result<Vec<Posted>> {
        let key = |sequence| (lane.from, lane.to, sequence);
        OUTBOX.scan(self).from(&key(*numbers.start())).before(&key(numbers.end().saturating_add(1))).values(limit)
    }

    /// The sequence number of the last message received from a queue.
    pub fn cursor(&self, lane: Lane) -> Result<u64> {
        Ok(CURSORS.get(self, &(lane.to, lane.from))?.unwrap_or(0))
    }

    /// The sequence number of the last message received from each incoming queue.
    pub fn all_cursors(&self) -> Result<Vec<(Lane, u64)>> {
        CURSORS.scan(self).rows(usize::MAX, |(to, from), cursor| (Lane { from, to }, cursor))
    }

    /// The last posted sequence number of each outgoing queue.
    pub fn all_posted(&self) -> Result<Vec<(Lane, u64)>> {
        POSTED.scan(self).rows(usize::MAX, |lane, sequence| (lane, sequence))
    }
}
