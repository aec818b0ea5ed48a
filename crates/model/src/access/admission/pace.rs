//! The pause between low-priority requests, which is how they are throttled to protect lane queries (decision 62).
//!
//! One request at a time can keep a small machine busy, so permits cannot protect the lanes. In a flood of low-priority
//! requests, the pause grows while lane answers are late (much slower than usual), and decays by itself. The rate may
//! grow by half per window, so a flood is throttled before it delays the lanes. Without a flood there is no pause,
//! because a machine is sometimes slow for other reasons.

use super::{MILLISECOND, Nanos, SECOND, SLOWER_MAX};

/// How long a request is counted after it found many others in flight (a crowd). Sixteen counted requests make a flood.
const CROWD_COUNTS: Nanos = 250 * MILLISECOND;
const FLOOD_FROM: Nanos = 16 * CROWD_COUNTS;
/// The longest that a flood lasts after the last such request. Refused clients retry within this time.
const FLOOD_LASTS: Nanos = 3 * SECOND;
/// The minimum number of lane answers in a window, followed by its minimum duration. Too few answers, or too short a
/// time, give no reliable signal.
const ANSWERS_MIN: u64 = 5;
const WINDOW_MIN: Nanos = 100 * MILLISECOND;
/// A window ends after this time even if the lanes are nearly idle.
const WINDOW_MAX: Nanos = SECOND;
/// However late the lanes are, eight low-priority requests are served per second.
const PAUSE_MAX: Nanos = 125 * MILLISECOND;
/// A pause decays to zero over this time, unless the lanes are late again.
const RECOVERY: Nanos = 2 * SECOND;
/// The initial pause after a quiet period, as a multiple of the usual latency.
const INITIAL_PAUSE_FACTOR: u64 = 4;
/// The number of requests that may be served in a burst.
const BURST: u64 = 4;

#[derive(Debug, Clone, Default)]
struct Window {
    since: Nanos,
    /// The number of lane answers, how many were late, and their total latency.
    answers: u64,
    late: u64,
    took: Nanos,
    /// Low-priority requests served.
    served: u64,
}

/// The pace of one node.
#[derive(Debug, Clone, Default)]
pub(super) struct Pace {
    /// The lane latency on an idle node. Zero until it is known, which disables pauses.
    usual: Nanos,
    /// The latencies of the last two lane answers.
    latest: [Nanos; 2],
    window: Window,
    /// The pause that gives 1.5 times the rate of the last window.
    ramp_up_pause: Nanos,
    /// The pause when the lane was last late, and when that was.
    slowed: (Nanos, Nanos),
    /// When the pauses of all served requests end.
    pauses_end_at: Nanos,
    /// When the last request that found a crowd stops counting.
    flood_ends_at: Nanos,
}

impl Pace {
    pub(super) fn is_flood(&self, now: Nanos) -> bool {
        self.flood_ends_at.saturating_sub(now) >= FLOOD_FROM
    }

    /// The current pause between two low-priority requests.
    pub(super) fn pause(&self, now: Nanos) -> Nanos {
        if !self.is_flood(now) {
            return 0;
        }
        self.remaining_slowdown(now)
            .max(self.ramp_up_pause.min(self.initial_pause()))
            .max(self.backlog())
            .min(PAUSE_MAX)
    }

    /// The time until the next low-priority request may be served.
    pub(super) fn wait(&self, now: Nanos) -> Nanos {
        // A growing pause must not allow a larger burst. Timers tick in milliseconds, so a shorter wait would be
        // rounded up.
        let early = (BURST - 1) * self.pause(now).min(self.initial_pause()) + MILLISECOND;
        self.pauses_end_at.saturating_sub(now.saturating_add(early))
    }

    /// A low-priority request found a crowd of others under way.
    pub(super) fn crowded(&mut self, now: Nanos) {
        self.flood_ends_at =
            self.flood_ends_at.max(now).saturating_add(CROWD_COUNTS).min(now.saturating_add(FLOOD_FROM + FLOOD_LASTS));
    }

    /// Records the latency of a lane answer.
    pub(super) fn answered(&mut self, took: Nanos, usual: Nanos, now: Nanos) {
        self.usual = usual;
        self.latest = [self.latest[1], took];
        self.window.answers += 1;
        self.window.late += u64::from(usual > 0 && took > usual.saturating_mul(SLOWER_MAX));
        self.window.took = self.window.took.saturating_add(took);
        self.evaluate(now);
    }

    /// Records a served low-priority request. With `is_paced`, the next one must wait for the pause.
    pub(super) fn served(&mut self, is_paced: bool, now: Nanos) {
        self.evaluate(now);
        self.window.served += 1;
        if is_paced {
            self.pauses_end_at = self.pauses_end_at.max(now).saturating_add(self.pause(now));
        }
    }

    /// If the last two lane answers were both late, the lower of their latencies; otherwise zero. It sets a minimum
    /// pause at once, because a queue for the CPU grows too fast to wait for the window's end.
    fn backlog(&self) -> Nanos {
        let took = self.latest[0].min(self.latest[1]);
        if self.usual > 0 && took > self.usual.saturating_mul(SLOWER_MAX) { took } else { 0 }
    }

    fn initial_pause(&self) -> Nanos {
        self.usual.saturating_mul(INITIAL_PAUSE_FACTOR)
    }

    fn remaining_slowdown(&self, now: Nanos) -> Nanos {
        let (pause, at) = self.slowed;
        pause * RECOVERY.saturating_sub(now.saturating_sub(at)) / RECOVERY
    }

    fn evaluate(&mut self, now: Nanos) {
        let Window { since, answers, late, took, served } = self.window;
        let lasted = now.saturating_sub(since);
        if lasted < if answers < ANSWERS_MIN { WINDOW_MAX } else { WINDOW_MIN } {
            return;
        }
        let apart = lasted / served.max(1);
        self.ramp_up_pause = apart / 3 * 2;
        // Use the majority, not the mean: one slow query for a common name does not indicate overload.
        if answers >= ANSWERS_MIN && late * 2 > answers {
            let pause = match served {
                0 => self.remaining_slowdown(now),
                // If few requests arrived, the gap between them (`apart`) was not caused by the pause, so it is capped
                // at the mean lane latency.
                _ => self.remaining_slowdown(now).max(apart.min(took / answers)).min(PAUSE_MAX) / 2 * 3,
            };
            self.slowed = (pause.min(PAUSE_MAX), now);
        }
        self.window = Window { since: now, ..Window::default() };
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const USUAL: Nanos = 4 * MILLISECOND;

    /// A lane with fifty queries a second, beside ten thousand low-priority requests a second.
    struct Flood {
        pace: Pace,
        now: Nanos,
    }

    impl Flood {
        fn after_a_quiet_time() -> Self {
            let mut pace = Pace::default();
            pace.answered(USUAL, USUAL, 10 * SECOND);
            (0..16).for_each(|_| pace.crowded(10 * SECOND));
            Self { pace, now: 10 * SECOND }
        }

        /// Returns how many requests are served in this many milliseconds. `took` receives the index of the lane answer
        /// and the number served since the previous one.
        fn served(&mut self, milliseconds: u64, took: impl Fn(u64, u64) -> Nanos) -> u64 {
            let (mut served, mut before) = (0, 0);
            for step in 1..=milliseconds * 10 {
                self.now += MILLISECOND / 10;
                self.pace.crowded(self.now);
                if self.pace.wait(self.now) == 0 {
                    self.pace.served(true, self.now);
                    served += 1;
                }
                if step % 200 == 0 {
                    self.pace.answered(took(step / 200, served - before), USUAL, self.now);
                    before = served;
                }
            }
            served
        }
    }

    #[test]
    fn a_flood_ramps_up_to_full_rate_while_the_lane_stays_fast() {
        let mut flood = Flood::after_a_quiet_time();
        assert!(flood.served(100, |_, _| USUAL) <= 100 * MILLISECOND / (INITIAL_PAUSE_FACTOR * USUAL) + BURST + 1);
        flood.served(2_000, |_, _| USUAL);
        assert_eq!(flood.served(1_000, |_, _| USUAL), 10_000);
    }

    #[test]
    fn a_late_lane_limits_a_flood_to_eight_a_second_until_it_recovers() {
        let mut flood = Flood::after_a_quiet_time();
        flood.served(2_000, |_, _| 5 * USUAL);
        let served = flood.served(10_000, |_, _| 5 * USUAL);
        assert!((80..90).contains(&served), "{served}");
        flood.served(5_000, |_, _| USUAL);
        assert_eq!(flood.served(1_000, |_, _| USUAL), 10_000);
    }

    #[test]
    fn two_late_answers_slow_a_flood_at_once() {
        let mut flood = Flood::after_a_quiet_time();
        flood.served(3_000, |_, _| USUAL);
        assert_eq!(flood.served(40, |_, _| 10 * USUAL), 400);
        assert!(flood.served(20, |_, _| 10 * USUAL) <= BURST);
    }

    #[test]
    fn inherently_slow_answers_cause_no_throttling() {
        let mut flood = Flood::after_a_quiet_time();
        let every_third = |number, _| if number % 3 == 0 { 50 * USUAL } else { USUAL };
        flood.served(3_000, every_third);
        assert_eq!(flood.served(1_000, every_third), 10_000);
    }

    #[test]
    fn low_priority_requests_get_about_the_spare_capacity() {
        for spare in [100, 1_000] {
            let mut flood = Flood::after_a_quiet_time();
            let took = |_, since_the_last: u64| if since_the_last * 50 > spare { 3 * USUAL } else { USUAL };
            flood.served(5_000, took);
            let served = flood.served(20_000, took) / 20;
            assert!(
                (spare / 2..spare * 3 / 2).contains(&served),
                "{served} a second where the spare capacity is {spare}"
            );
        }
    }

    #[test]
    fn without_a_flood_nobody_pauses_however_late_the_lane_is() {
        let mut flood = Flood::after_a_quiet_time();
        flood.served(2_000, |_, _| 5 * USUAL);
        let Flood { mut pace, now: ended } = flood;
        for step in 0..1_000 {
            let now = ended + step * 20 * MILLISECOND;
            pace.answered(5 * USUAL, USUAL, now);
            pace.served(pace.wait(now) == 0, now);
            // After the flood has ended, three crowded requests a second must not start a new one.
            if now > ended + FLOOD_LASTS + SECOND && step % 17 == 0 {
                pace.crowded(now);
            }
            assert_eq!(pace.pause(now) > 0, now <= ended + FLOOD_LASTS, "{step}");
        }
    }

    #[test]
    fn there_is_no_pause_until_the_lane_latency_is_known() {
        let mut pace = Pace::default();
        for now in (0..5_000).map(|step| step * MILLISECOND) {
            pace.crowded(now);
            pace.answered(SECOND, 0, now);
            pace.served(true, now);
            assert_eq!(pace.wait(now), 0);
        }
    }

    proptest! {
        #[test]
        fn the_wait_is_bounded_for_any_lane_latency(
            steps in proptest::collection::vec((0_u64..200, 0_u64..5_000, 0_u64..100), 1..300),
        ) {
            let (mut pace, mut now) = (Pace::default(), 0);
            for (later, took, usual) in steps {
                now += later * MILLISECOND;
                pace.crowded(now);
                pace.answered(took * MILLISECOND, usual * MILLISECOND, now);
                while pace.wait(now) == 0 && pace.window.served < 20 {
                    pace.served(true, now);
                }
                prop_assert_eq!(pace.wait(now + BURST * PAUSE_MAX), 0);
            }
        }
    }
}
