//! Permits and their queues, by priority. An admitted request either holds a permit or is parked, waiting for a quorum.

use std::collections::VecDeque;

use super::pace::Pace;
use super::{Limit, MILLISECOND, Nanos, Priority, SECOND};
use crate::base::limits::ADMISSION_QUEUE_MAX;

/// The number of low-priority requests in flight that counts as a crowd. Repeated crowds make `Pace` throttle them. The
/// number for batch steps is lower, because they can be large.
const CROWD: usize = 6;
const BATCH_CROWD: usize = 3;
/// A paced request is refused on arrival if this many are queued before it and their pauses add up to this time.
const BACKLOG: (u64, Nanos) = (64, 250 * MILLISECOND);
/// To prevent starvation, one permit in `LOW_FIRST` is offered to the low priorities first, and one in `BATCH_FIRST`
/// of those to batches.
const LOW_FIRST: u64 = 16;
const BATCH_FIRST: u64 = 4;
/// How many primary requests may be parked for each permit of the maximum limit. For other priorities it is one.
const PRIMARY_PARKED: usize = 8;

const PRIORITIES: usize = Priority::ALL.len();

/// The result of asking for a permit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Entry {
    /// It was granted.
    In,
    /// The request is queued under this ticket.
    Waits(u64),
    /// The queue is too long.
    Refused,
}

/// A request whose wait is over.
#[derive(Debug)]
pub struct Called<W> {
    pub waiter: W,
    pub priority: Priority,
    /// Whether it has a permit; otherwise it waited too long.
    pub admitted: bool,
}

struct Waiting<W> {
    ticket: u64,
    since: Nanos,
    waiter: W,
}

/// Permits, and the requests that wait for one.
pub struct Line<W> {
    limit: Limit,
    in_service: [usize; PRIORITIES],
    parked: [usize; PRIORITIES],
    waiting: [VecDeque<Waiting<W>>; PRIORITIES],
    /// When each queue was last empty.
    empty_at: [Nanos; PRIORITIES],
    tickets: u64,
    granted: u64,
    granted_low: u64,
    /// When a lane last sent a query.
    lane_at: Nanos,
    pace: Pace,
    /// When the most recently set timer fires.
    alarm_at: Nanos,
}

impl<W> Line<W> {
    /// All permits are free.
    pub fn new(limit: Limit) -> Self {
        Self {
            limit,
            in_service: Default::default(),
            parked: Default::default(),
            waiting: Default::default(),
            empty_at: Default::default(),
            tickets: 0,
            granted: 0,
            granted_low: 0,
            lane_at: 0,
            pace: Pace::default(),
            alarm_at: 0,
        }
    }

    /// The current number of permits.
    pub fn places(&self) -> usize {
        self.limit.places()
    }

    /// The current pause between two low-priority requests.
    pub fn pause(&self, now: Nanos) -> Nanos {
        if self.must_yield(Priority::Subject, now) { self.pace.pause(now) } else { 0 }
    }

    /// How many requests of a priority hold a permit, and how many wait for one.
    pub fn count(&self, priority: Priority) -> (usize, usize) {
        (self.in_service[priority as usize], self.waiting[priority as usize].len())
    }

    /// How many are parked.
    pub fn parked(&self, priority: Priority) -> usize {
        self.parked[priority as usize]
    }

    /// Asks for a permit. With `may_refuse`, a request behind a backlog is refused at once, so that its client backs off.
    pub fn enter(&mut self, priority: Priority, may_refuse: bool, now: Nanos, waiter: impl FnOnce() -> W) -> Entry {
        let at = priority as usize;
        match priority {
            Priority::Primary | Priority::Secondary => self.lane_at = now,
            Priority::Subject | Priority::Batch if self.is_crowded() => self.pace.crowded(now),
            _ => {}
        }
        if self.waiting[..=at].iter().all(VecDeque::is_empty) && self.has_free_permit(priority, now) {
            self.serve(priority, now);
            return Entry::In;
        }
        if self.waiting[at].is_empty() {
            self.empty_at[at] = now;
        }
        let queued_ahead = self.waiting[at].len() as u64;
        let backlog = self.must_yield(priority, now)
            && queued_ahead >= BACKLOG.0
            && queued_ahead * self.pace.pause(now) > BACKLOG.1;
        if (may_refuse && backlog) || self.waiting[at].len() >= ADMISSION_QUEUE_MAX {
            return Entry::Refused;
        }
        self.tickets += 1;
        self.waiting[at].push_back(Waiting { ticket: self.tickets, since: now, waiter: waiter() });
        Entry::Waits(self.tickets)
    }

    /// Frees a request's permit while it waits for a quorum. False if too many wait already: it then keeps the permit, so
    /// a slow quorum stops admission and never fails work that has begun.
    pub fn park(&mut self, priority: Priority) -> bool {
        let (at, per_permit) = (priority as usize, if priority == Priority::Primary { PRIMARY_PARKED } else { 1 });
        if self.in_service[at] == 0 || self.parked[at] >= self.limit.max_permits.saturating_mul(per_permit) {
            return false;
        }
        self.in_service[at] -= 1;
        self.parked[at] += 1;
        true
    }

    /// Gives a parked request its permit back at once, even beyond the limit. New requests wait until that excess is gone.
    pub fn resume(&mut self, priority: Priority) {
        let at = priority as usize;
        if let Some(rest) = self.parked[at].checked_sub(1) {
            self.parked[at] = rest;
            self.in_service[at] += 1;
        }
    }

    /// Returns a permit. `took` is the request's latency if it was a lane query.
    pub fn leave(&mut self, priority: Priority, took: Option<Nanos>, now: Nanos) {
        let held = &mut self.in_service[priority as usize];
        *held = held.saturating_sub(1);
        if let Some(took) = took {
            self.limit.answered(took, self.pace.is_flood(now));
            self.pace.answered(took, self.limit.usual, now);
        }
    }

    /// The next request whose wait is over. Call it until it returns None.
    pub fn next(&mut self, now: Nanos) -> Option<Called<W>> {
        use Priority::{Batch, Control, Primary, Secondary, Subject, Write};
        if let Some(late) = self.late(now) {
            return Some(late);
        }
        let batch_first = self.granted_low % BATCH_FIRST == BATCH_FIRST - 1;
        let (low, lowest) = if batch_first { (Batch, Subject) } else { (Subject, Batch) };
        let order = match self.granted % LOW_FIRST == LOW_FIRST - 1 {
            true => [low, lowest, Secondary, Primary, Write, Control],
            false => [Control, Write, Primary, Secondary, low, lowest],
        };
        let priority =
            order.into_iter().find(|it| !self.waiting[*it as usize].is_empty() && self.has_free_permit(*it, now))?;
        let next = self.waiting[priority as usize].pop_front()?;
        self.serve(priority, now);
        Some(Called { waiter: next.waiter, priority, admitted: true })
    }

    /// The delay after which [`Self::next`] must be called because a pause ends. None if no request waits for a pause,
    /// or a timer is already set.
    pub fn alarm(&mut self, now: Nanos) -> Option<Nanos> {
        let waits = self.waiting[Priority::Subject as usize..].iter().any(|queue| !queue.is_empty());
        let wait = self.pace.wait(now);
        (waits && wait > 0 && self.alarm_at <= now).then(|| {
            self.alarm_at = now + wait;
            wait
        })
    }

    /// Takes a request out of its queue. False if its wait was over already.
    pub fn give_up(&mut self, priority: Priority, ticket: u64) -> bool {
        let queue = &mut self.waiting[priority as usize];
        let found = queue.iter().position(|waiting| waiting.ticket == ticket);
        found.and_then(|at| queue.remove(at)).is_some()
    }

    /// A request that has waited too long.
    fn late(&mut self, now: Nanos) -> Option<Called<W>> {
        for priority in Priority::ALL {
            let Some((burst_timeout, standing_timeout)) = priority.queue_timeouts() else { continue };
            let at = priority as usize;
            let is_standing_queue = now.saturating_sub(self.empty_at[at]) > burst_timeout;
            let timeout = if is_standing_queue { standing_timeout } else { burst_timeout };
            if self.waiting[at].front().is_some_and(|head| now.saturating_sub(head.since) > timeout) {
                let late = self.waiting[at].pop_front()?;
                return Some(Called { waiter: late.waiter, priority, admitted: false });
            }
        }
        None
    }

    /// Whether a priority is low and lanes are in use.
    fn must_yield(&self, priority: Priority, now: Nanos) -> bool {
        priority >= Priority::Subject && now.saturating_sub(self.lane_at) <= SECOND
    }

    fn is_crowded(&self) -> bool {
        let under_way = |at: usize| self.in_service[at] + self.parked[at] + self.waiting[at].len();
        let batches = under_way(Priority::Batch as usize);
        batches >= BATCH_CROWD || batches + under_way(Priority::Subject as usize) >= CROWD
    }

    /// Each priority, together with the lower ones, may hold only a share of the permits. A request needs room in the
    /// share of its own priority and in that of each higher one.
    fn has_free_permit(&mut self, priority: Priority, now: Nanos) -> bool {
        let (limit, must_yield) = (self.limit.places(), self.must_yield(priority, now));
        let (mut held, mut fits) = (0, true);
        for other in Priority::ALL.into_iter().rev() {
            let share = other.share(limit, must_yield && other == priority);
            // Resumed requests beyond their share do not count against higher priorities.
            held = share.min(held + self.in_service[other as usize]);
            fits &= other > priority || held < share;
        }
        self.limit.reached |= held >= limit;
        fits && (!must_yield || self.pace.wait(now) == 0)
    }

    fn serve(&mut self, priority: Priority, now: Nanos) {
        if priority >= Priority::Subject {
            self.pace.served(self.must_yield(priority, now), now);
            self.granted_low += 1;
        }
        self.in_service[priority as usize] += 1;
        self.granted += 1;
    }
}

#[cfg(test)]
#[path = "line_test.rs"]
mod tests;
