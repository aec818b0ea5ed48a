//! The pause between low-priority requests, which is all that slows them for the lanes (decision 62).
//!
//! One request at a time can keep a small machine busy, so permits cannot protect the lanes. In a flood the pause grows
//! while lanes are late, and decays by itself. The rate may grow by half in a window, so that a flood is met before it has
//! made anybody late. Without a flood there is no pause: a machine has slow moments of its own.

use super::{MILLISECOND, Nanos, SECOND, SLOWER_MAX};

/// Each request that finds a crowd counts for so long; it is a flood from sixteen of them on.
const CROWD_COUNTS: Nanos = 250 * MILLISECOND;
const FLOOD_FROM: Nanos = 16 * CROWD_COUNTS;
/// It lasts so long after the last of them at most: those who were refused come again within that time.
const FLOOD_LASTS: Nanos = 3 * SECOND;
/// A window is judged after so many answers at the lane, and no sooner than this: few answers tell nothing, and many in a moment neither.
const ANSWERS_MIN: u64 = 5;
const WINDOW_MIN: Nanos = 100 * MILLISECOND;
/// Where the lane asks seldom it ends all the same.
const WINDOW_MAX: Nanos = SECOND;
/// However late the lane is, eight a second are served.
const PAUSE_MAX: Nanos = 125 * MILLISECOND;
/// In this time a pause shrinks to nothing, unless the lane is late again.
const RECOVERY: Nanos = 2 * SECOND;
/// After a quiet time one is served in so many times what an answer usually takes.
const OPENING: u64 = 4;
/// So many may come together.
const BURST: u64 = 4;

#[derive(Debug, Clone, Default)]
struct Window {
    since: Nanos,
    /// Answers at the lane, those that were late, and what all took together.
    answers: u64,
    late: u64,
    took: Nanos,
    /// Of those who can wait.
    served: u64,
}

/// The pace of one node.
#[derive(Debug, Clone, Default)]
pub(super) struct Pace {
    /// What an answer at the lane takes on an idle node; 0: not known yet, and nobody pauses.
    usual: Nanos,
    /// What the last two answers at the lane took.
    latest: [Nanos; 2],
    window: Window,
    /// The pause by which they come a half more often than in the last window.
    growing: Nanos,
    /// The pause when the lane was last late, and when that was.
    slowed: (Nanos, Nanos),
    /// When the pauses of all who were served are over.
    rested_at: Nanos,
    /// When all who found a crowd are forgotten.
    calm_at: Nanos,
}

impl Pace {
    pub(super) fn is_flood(&self, now: Nanos) -> bool {
        self.calm_at.saturating_sub(now) >= FLOOD_FROM
    }

    /// The pause between two of them now.
    pub(super) fn pause(&self, now: Nanos) -> Nanos {
        if !self.is_flood(now) {
            return 0;
        }
        self.left_of_slowing(now).max(self.growing.min(self.opening())).max(self.backlog()).min(PAUSE_MAX)
    }

    /// After which time the next one may be served.
    pub(super) fn wait(&self, now: Nanos) -> Nanos {
        // A pause that grows must not let more come together. Timers tick in milliseconds: a shorter wait would be a longer one.
        let early = (BURST - 1) * self.pause(now).min(self.opening()) + MILLISECOND;
        self.rested_at.saturating_sub(now.saturating_add(early))
    }

    /// A low-priority request found a crowd of others under way.
    pub(super) fn crowded(&mut self, now: Nanos) {
        self.calm_at =
            self.calm_at.max(now).saturating_add(CROWD_COUNTS).min(now.saturating_add(FLOOD_FROM + FLOOD_LASTS));
    }

    /// The lane was answered.
    pub(super) fn answered(&mut self, took: Nanos, usual: Nanos, now: Nanos) {
        self.usual = usual;
        self.latest = [self.latest[1], took];
        self.window.answers += 1;
        self.window.late += u64::from(usual > 0 && took > usual.saturating_mul(SLOWER_MAX));
        self.window.took = self.window.took.saturating_add(took);
        self.judge(now);
    }

    /// One of them is served; `beside_the_lane`: the next one waits for the pause after him.
    pub(super) fn served(&mut self, beside_the_lane: bool, now: Nanos) {
        self.judge(now);
        self.window.served += 1;
        if beside_the_lane {
            self.rested_at = self.rested_at.max(now).saturating_add(self.pause(now));
        }
    }

    /// The latency of the lane after two late answers in a row. A queue for the CPU grows too fast to wait for a window's end.
    fn backlog(&self) -> Nanos {
        let took = self.latest[0].min(self.latest[1]);
        if self.usual > 0 && took > self.usual.saturating_mul(SLOWER_MAX) { took } else { 0 }
    }

    fn opening(&self) -> Nanos {
        self.usual.saturating_mul(OPENING)
    }

    fn left_of_slowing(&self, now: Nanos) -> Nanos {
        let (pause, at) = self.slowed;
        pause * RECOVERY.saturating_sub(now.saturating_sub(at)) / RECOVERY
    }

    fn judge(&mut self, now: Nanos) {
        let Window { since, answers, late, took, served } = self.window;
        let lasted = now.saturating_sub(since);
        if lasted < if answers < ANSWERS_MIN { WINDOW_MAX } else { WINDOW_MIN } {
            return;
        }
        let apart = lasted / served.max(1);
        self.growing = apart / 3 * 2;
        // Most, and not their mean: one traveller with a common name is no sign of anything.
        if answers >= ANSWERS_MIN && late * 2 > answers {
            let pause = match served {
                0 => self.left_of_slowing(now),
                // If few came, it was not for a pause.
                _ => self.left_of_slowing(now).max(apart.min(took / answers)).min(PAUSE_MAX) / 2 * 3,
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

    /// A lane that is answered fifty times a second, beside ten thousand a second who can wait.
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

        /// How many are served in so many milliseconds; `took` is told the number of the lane's answer and how many were served since the last.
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
    fn a_flood_is_let_in_little_by_little_and_wholly_where_the_lane_stays_quick() {
        let mut flood = Flood::after_a_quiet_time();
        assert!(flood.served(100, |_, _| USUAL) <= 100 * MILLISECOND / (OPENING * USUAL) + BURST + 1);
        flood.served(2_000, |_, _| USUAL);
        assert_eq!(flood.served(1_000, |_, _| USUAL), 10_000);
    }

    #[test]
    fn a_lane_that_is_late_leaves_eight_a_second_and_all_again_when_it_is_quick() {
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
    fn answers_that_take_long_by_themselves_slow_nobody() {
        let mut flood = Flood::after_a_quiet_time();
        let every_third = |number, _| if number % 3 == 0 { 50 * USUAL } else { USUAL };
        flood.served(3_000, every_third);
        assert_eq!(flood.served(1_000, every_third), 10_000);
    }

    #[test]
    fn they_get_about_what_the_lane_leaves() {
        for bears in [100, 1_000] {
            let mut flood = Flood::after_a_quiet_time();
            let took = |_, since_the_last: u64| if since_the_last * 50 > bears { 3 * USUAL } else { USUAL };
            flood.served(5_000, took);
            let served = flood.served(20_000, took) / 20;
            assert!((bears / 2..bears * 3 / 2).contains(&served), "{served} a second where the lane bears {bears}");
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
            // Three a second, once it is over.
            if now > ended + FLOOD_LASTS + SECOND && step % 17 == 0 {
                pace.crowded(now);
            }
            assert_eq!(pace.pause(now) > 0, now <= ended + FLOOD_LASTS, "{step}");
        }
    }

    #[test]
    fn nobody_pauses_while_nothing_is_known_of_the_lane() {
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
        fn whatever_the_lane_takes_the_next_one_is_served_within_a_burst_of_the_longest_pauses(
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
