//! The directory's record of cluster time. A gap is a stretch longer than `GAP_MAX_MS` that no running node counted, as
//! after an outage or a clock jump. Nothing expires or is purged until the gap is confirmed or undone.

use serde::{Deserialize, Serialize};

use super::{DELAY_MS, GAP_MAX_MS, MARK_EVERY_MS, SET_MIN_MS};
use crate::base::codec::Stored;
use crate::base::ids::UserId;
use crate::base::limits::DECISION_VALID_MS;
use crate::base::time::UnixMillis;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimeRecord {
    /// The latest time that was reached without a gap, or was confirmed.
    pub marked: UnixMillis,
    /// Whether a gap follows `marked`.
    pub has_gap: bool,
    pub delay: Option<Delay>,
    /// How often cluster time was set to the wall clocks.
    pub settings: u64,
    /// The time that it was last set to.
    pub set_to: UnixMillis,
    /// The latest time from which it was set back, or zero.
    pub set_back_from: UnixMillis,
}

impl Stored for TimeRecord {
    const TAG: u16 = 1500;
    const VERSION: u8 = 1;
}

/// A gap that only one administrator has confirmed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delay {
    pub by: UserId,
    pub until: UnixMillis,
}

/// Why nothing may expire or be purged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Hold {
    #[error("the time has jumped since {} and is not confirmed", .0.rfc3339_seconds())]
    Unconfirmed(UnixMillis),
    #[error("only {} has confirmed the time, which takes effect at {}", .0.by, .0.until.rfc3339_seconds())]
    Delayed(Delay),
    #[error("cluster time is ahead of the wall clock")]
    Ahead,
}

impl TimeRecord {
    pub fn first(now: UnixMillis) -> Self {
        let never = UnixMillis(0);
        Self { marked: now, has_gap: false, delay: None, settings: 0, set_to: never, set_back_from: never }
    }

    /// Why nothing may expire at `now`, judged from the stored record alone. `None` if expiry may proceed.
    pub fn hold(&self, now: UnixMillis) -> Option<Hold> {
        let delayed = self.delay.clone().filter(|delay| now < delay.until).map(Hold::Delayed);
        self.has_gap.then_some(Hold::Unconfirmed(self.marked)).or(delayed)
    }

    /// The hold as seen by a node that has been counting time since `since`. It reports a gap even before the gap is
    /// recorded.
    pub fn hold_at(&self, now: UnixMillis, since: UnixMillis) -> Option<Hold> {
        self.is_gap(since).then_some(Hold::Unconfirmed(self.marked)).or_else(|| self.hold(now))
    }

    /// Whether it is time to record the current time again with [`Self::mark`].
    pub fn needs_mark(&self, now: UnixMillis) -> bool {
        !self.has_gap && now.since(self.marked) >= MARK_EVERY_MS
    }

    /// Records that a node has counted time without interruption from `since` until `now`.
    pub fn mark(&mut self, now: UnixMillis, since: UnixMillis) {
        self.has_gap |= self.is_gap(since);
        if !self.has_gap {
            self.marked = self.marked.max(now);
        }
    }

    /// Records an administrator's confirmation that the true time is `wall`, while cluster time is `now`.
    pub fn confirm(&mut self, by: &UserId, now: UnixMillis, wall: UnixMillis) {
        if self.is_gap(wall) || wall.since(now) > SET_MIN_MS {
            self.delay = Some(Delay { by: by.clone(), until: wall.after(DELAY_MS) });
        } else if self.delay.as_ref().is_some_and(|delay| delay.by != *by) {
            self.delay = None;
        }
        self.set(now, wall);
        (self.marked, self.has_gap) = (wall, false);
    }

    /// Whether wall clocks that show `wall` reverse some of an unconfirmed jump.
    pub fn is_undone_by(&self, now: UnixMillis, wall: UnixMillis) -> bool {
        self.has_gap && wall >= self.marked && now.since(wall) > SET_MIN_MS
    }

    /// Sets the time back to `wall`, if that reverses some of an unconfirmed jump. What remains of the gap may still
    /// need a confirmation.
    pub fn undo(&mut self, now: UnixMillis, wall: UnixMillis) {
        if self.is_undone_by(now, wall) {
            self.set(now, wall);
            self.has_gap = self.is_gap(wall);
        }
    }

    /// Whether something may still be dated after `now` because the time was set back.
    pub fn may_be_dated_after(&self, now: UnixMillis) -> bool {
        self.set_back_from > UnixMillis(0) && now < self.set_back_from.after(SET_MIN_MS)
    }

    fn is_gap(&self, until: UnixMillis) -> bool {
        until.since(self.marked) > GAP_MAX_MS
    }

    fn set(&mut self, now: UnixMillis, wall: UnixMillis) {
        (self.settings, self.set_to) = (self.settings + 1, wall);
        if now.since(wall) > DECISION_VALID_MS {
            self.set_back_from = self.set_back_from.max(now);
            self.delay.iter_mut().for_each(|delay| delay.until = delay.until.min(wall.after(DELAY_MS)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOON: UnixMillis = UnixMillis(1_800_000_000_000);
    const LATER: UnixMillis = UnixMillis(NOON.0 + 3 * DELAY_MS);

    fn user(name: &str) -> UserId {
        UserId::new(name).expect("a code")
    }

    fn after_a_gap() -> TimeRecord {
        let mut record = TimeRecord::first(NOON);
        record.mark(LATER, LATER);
        record
    }

    #[test]
    fn time_that_a_node_has_counted_and_a_short_restart_are_no_gap() {
        let mut record = TimeRecord::first(NOON);
        record.mark(LATER, NOON);
        assert_eq!((record.marked, record.hold_at(LATER, NOON)), (LATER, None));
        let restarted = LATER.after(GAP_MAX_MS);
        assert_eq!(record.hold_at(restarted, restarted), None);
        assert_eq!(record.hold_at(restarted.after(1), restarted.after(1)), Some(Hold::Unconfirmed(LATER)));
    }

    #[test]
    fn a_gap_stays_however_long_nodes_run_afterwards() {
        let (mut record, much_later) = (after_a_gap(), LATER.after(400 * DELAY_MS));
        record.mark(much_later, NOON);
        assert_eq!(record.hold(much_later), Some(Hold::Unconfirmed(NOON)));
    }

    #[test]
    fn one_confirmation_takes_effect_after_a_day_and_a_second_persons_at_once() {
        let (mut record, until) = (after_a_gap(), LATER.after(DELAY_MS));
        for _ in 0..2 {
            record.confirm(&user("ann"), LATER, LATER);
            assert_eq!(record.hold_at(LATER, LATER), Some(Hold::Delayed(Delay { by: user("ann"), until })));
        }
        assert_eq!(record.hold(until), None);
        record.confirm(&user("bob"), LATER, LATER);
        assert_eq!((record.hold_at(LATER, LATER), record.settings), (None, 3));
    }

    #[test]
    fn confirming_a_step_forward_sets_the_time_and_is_delayed_as_well() {
        let mut record = TimeRecord::first(NOON);
        record.confirm(&user("ann"), NOON, LATER);
        assert_eq!((record.settings, record.set_to, record.may_be_dated_after(NOON)), (1, LATER, false));
        let latest = LATER.after(2 * DELAY_MS);
        record.confirm(&user("bob"), LATER, latest);
        assert!(matches!(record.hold(latest), Some(Hold::Delayed(delay)) if delay.by == user("bob")));
    }

    #[test]
    fn setting_the_time_back_delays_expiry_by_at_most_a_day() {
        let mut record = after_a_gap();
        record.confirm(&user("ann"), LATER, LATER);
        record.confirm(&user("ann"), LATER, NOON);
        assert_eq!((record.marked, record.set_back_from, record.hold(NOON.after(DELAY_MS))), (NOON, LATER, None));
        assert!(record.may_be_dated_after(NOON) && !record.may_be_dated_after(LATER.after(SET_MIN_MS)));
    }

    #[test]
    fn only_an_unconfirmed_jump_is_undone_without_an_administrator() {
        let undone = |mut record: TimeRecord, wall| {
            record.undo(LATER, wall);
            (record.settings, record.has_gap)
        };
        assert_eq!(undone(after_a_gap(), NOON.after(60_000)), (1, false));
        assert_eq!(undone(after_a_gap(), NOON.after(DELAY_MS)), (1, true));
        assert_eq!(undone(after_a_gap(), NOON.before(1)), (0, true), "never before the last trusted time");
        assert_eq!(undone(TimeRecord::first(NOON), NOON), (0, false));
    }
}
