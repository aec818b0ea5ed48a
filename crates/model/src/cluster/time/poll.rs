//! How a node corrects its time by the clocks of the directory's voters. A node counts its own time, separately from
//! its wall clock, so that a step of the wall clock does not move it.

use serde::{Deserialize, Serialize};

use super::{AGREEMENT_MS, SLEW_MAX_MS, STEP_MIN_MS};
use crate::base::time::UnixMillis;
use crate::cluster::ailment::CLOCK_OFF_MS;

/// The most that one poll slews the time.
const SLEW_STEP_MS: i64 = 100;

/// A node's report of its clocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reading {
    pub time: UnixMillis,
    pub wall: UnixMillis,
    /// The node's time at its start or its last jump.
    pub since: UnixMillis,
    /// The last value of [`TimeRecord::settings`](super::TimeRecord::settings) that the node has acted on.
    pub settings: u64,
}

impl Reading {
    /// How far the wall clock is ahead of the node's time.
    pub fn wall_ahead_ms(&self) -> i64 {
        ahead(self.wall, self.time)
    }

    /// This reading advanced by `ms`.
    pub fn after(self, ms: u64) -> Self {
        Self { time: self.time.after(ms), wall: self.wall.after(ms), ..self }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Correction {
    Jump(i64),
    Slew(i64),
}

/// This node's clock reading and those of the directory's other voters, all for the same moment.
#[derive(Debug, Clone)]
pub struct Poll {
    pub own: Reading,
    pub is_voter: bool,
    /// The readings of the other voters that answered.
    pub others: Vec<Reading>,
    /// How many voters there are.
    pub voters: usize,
}

impl Poll {
    /// Whether a majority has this node's time.
    pub fn times_agree(&self) -> bool {
        self.is_majority(true, |other| is_near(other.time, self.own.time, AGREEMENT_MS))
    }

    /// Whether a majority's wall clocks show what this node's shows.
    pub fn wall_clocks_agree(&self) -> bool {
        self.is_majority(true, |other| is_near(other.wall, self.own.wall, CLOCK_OFF_MS))
    }

    /// Whether a majority's wall clocks show this node's time.
    pub fn matches_wall_clocks(&self) -> bool {
        self.is_majority(false, |other| is_near(other.wall, self.own.time, CLOCK_OFF_MS))
    }

    pub fn correction(&self) -> Option<Correction> {
        let (own, wall_ahead_ms) = (self.own, self.own.wall_ahead_ms());
        if self.times_agree() {
            let slews = (1..=SLEW_MAX_MS).contains(&wall_ahead_ms.unsigned_abs()) && self.wall_clocks_agree();
            return slews.then(|| Correction::Slew(wall_ahead_ms.clamp(-SLEW_STEP_MS, SLEW_STEP_MS)));
        }
        let is_shared = |time| self.is_majority(false, |other| is_near(other.time, time, STEP_MIN_MS));
        if let Some(shared) = self.others.iter().find(|other| is_shared(other.time)) {
            return Some(Correction::Jump(ahead(shared.time, own.time)));
        }
        // This node's wall clock may complete a majority, but only with nodes that were already running when it
        // stepped. One that started later may have taken its time from the same wrong time server.
        let has_counted = |other: &Reading| other.since <= own.time && is_near(other.time, own.wall, AGREEMENT_MS);
        // Nodes that started with different small clock errors never agree on the counted time. Once their wall clocks
        // have been corrected and agree, each adopts its wall clock.
        let walls_are_corrected = wall_ahead_ms.unsigned_abs() <= SLEW_MAX_MS && self.wall_clocks_agree();
        let adopts_wall = wall_ahead_ms != 0 && (walls_are_corrected || self.is_majority(true, has_counted));
        adopts_wall.then_some(Correction::Jump(wall_ahead_ms))
    }

    /// Ignores nodes that have not yet applied an operator's last time change, because they would vote to undo it.
    fn is_majority(&self, with_own: bool, agrees: impl Fn(&Reading) -> bool) -> bool {
        let others = self.others.iter().filter(|other| other.settings >= self.own.settings && agrees(other));
        (others.count() + usize::from(with_own && self.is_voter)) * 2 > self.voters
    }
}

fn is_near(one: UnixMillis, other: UnixMillis, within_ms: u64) -> bool {
    one.0.abs_diff(other.0) <= within_ms
}

fn ahead(one: UnixMillis, other: UnixMillis) -> i64 {
    one.0.wrapping_sub(other.0) as i64
}

#[cfg(test)]
mod tests {
    use super::*;
    use Correction::{Jump, Slew};

    const NOON: UnixMillis = UnixMillis(1_800_000_000_000);
    const DAY: i64 = 24 * 60 * 60 * 1_000;

    /// The reading of a node that has run for a week, with these offsets of its time and its wall clock.
    fn reading((time_ms, wall_ms): (i64, i64)) -> Reading {
        let at = |ms| UnixMillis(NOON.0.saturating_add_signed(ms));
        Reading { time: at(time_ms), wall: at(wall_ms), since: at(-7 * DAY), settings: 0 }
    }

    fn poll(own: (i64, i64), others: &[(i64, i64)]) -> Poll {
        Poll { own: reading(own), is_voter: true, others: others.iter().copied().map(reading).collect(), voters: 3 }
    }

    #[test]
    fn a_large_step_of_any_wall_clocks_corrects_nothing() {
        for others in [[(0, 0), (0, 0)], [(0, DAY), (0, 0)], [(0, DAY), (0, DAY)]] {
            assert_eq!(poll((0, DAY), &others).correction(), None);
            assert_eq!(poll((0, 0), &others).correction(), None);
        }
    }

    #[test]
    fn a_node_that_started_with_a_wrong_clock_takes_the_time_of_the_majority() {
        assert_eq!(poll((DAY, DAY), &[(0, DAY), (0, DAY)]).correction(), Some(Jump(-DAY)));
        assert_eq!(poll((-9_000, -9_000), &[(0, 0), (20, 20)]).correction(), Some(Jump(9_000)));
        assert_eq!(poll((DAY, DAY), &[(0, 0)]).correction(), None, "one other voter is no majority");
        let port = Poll { is_voter: false, voters: 1, ..poll((DAY, DAY), &[(0, 0)]) };
        assert_eq!(port.correction(), Some(Jump(-DAY)));
    }

    #[test]
    fn a_small_step_is_followed_gradually_and_only_with_a_majority() {
        assert_eq!(poll((0, 30_000), &[(0, 30_000)]).correction(), Some(Slew(SLEW_STEP_MS)));
        assert_eq!(Poll { voters: 1, ..poll((0, -30_000), &[]) }.correction(), Some(Slew(-SLEW_STEP_MS)));
        assert_eq!(poll((0, 30_000), &[(0, 0), (0, 0)]).correction(), None);
    }

    #[test]
    fn a_resumed_machine_believes_its_wall_clock_if_a_voter_has_counted_through_the_pause() {
        let mut resumed = poll((-DAY, 0), &[(0, 0)]);
        assert_eq!(resumed.correction(), Some(Jump(DAY)));
        resumed.others[0].since = NOON;
        assert_eq!(resumed.correction(), None);
    }

    #[test]
    fn nodes_that_started_with_different_small_errors_meet_at_their_wall_clocks() {
        assert_eq!(poll((10_000, 0), &[(20_000, 0), (30_000, 0)]).correction(), Some(Jump(-10_000)));
        assert_eq!(poll((10_000, 0), &[(20_000, 20_000), (30_000, 30_000)]).correction(), None);
    }

    #[test]
    fn nodes_that_have_not_applied_an_operators_time_change_do_not_undo_it() {
        let mut first = poll((0, 0), &[(DAY, 0), (DAY, 0)]);
        first.own.settings = 1;
        assert_eq!((first.correction(), first.times_agree()), (None, false));
    }
}
