//! How fast a move goes: in parts so small that no answer waits long behind one, and slower when the cluster is slow to take them
//! (decision 65).

use std::time::Duration;

use super::parts::PART_ROWS;

/// A part is what the rate allows in such a fraction of a second, but no smaller than is worth an entry.
const PARTS_A_SECOND: u32 = 32;
const PART_ROWS_MIN: usize = 16;
/// After a part the move rests so many times as long as the part took, so it has a fifth of the time at most.
const REST_FACTOR: u32 = 4;
/// A part that waited for an election says nothing of the load.
const REST_MAX: Duration = Duration::from_secs(1);

/// Rows a second at most.
#[derive(Debug, Clone, Copy)]
pub struct Pace(u32);

impl Pace {
    /// Of a rate, which is one at least.
    pub fn of(rate: u32) -> Self {
        Self(rate.max(1))
    }

    /// Rows of one entry.
    pub fn rows(self) -> usize {
        ((self.0 / PARTS_A_SECOND) as usize).clamp(PART_ROWS_MIN, PART_ROWS)
    }

    /// After so many rows, which took so long from being read to being applied.
    pub fn pause(self, rows: usize, took: Duration) -> Duration {
        let rest = if rows == 0 { Duration::ZERO } else { took.saturating_mul(REST_FACTOR).min(REST_MAX) };
        rest.max(Duration::from_secs(rows as u64) / self.0)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn parts_grow_with_the_rate_within_their_bounds() {
        assert_eq!([0, 500, 2_000, 8_192, u32::MAX].map(|rate| Pace::of(rate).rows()), [16, 16, 62, 256, 256]);
    }

    #[test]
    fn a_slow_cluster_slows_the_move_but_an_election_or_an_empty_slot_does_not() {
        let pause = |rows, took| Pace::of(2_000).pause(rows, Duration::from_millis(took)).as_millis();
        assert_eq!([pause(62, 2), pause(62, 30), pause(62, 2_500), pause(0, 30)], [31, 120, 1_000, 0]);
    }

    proptest! {
        #[test]
        fn neither_the_rate_nor_a_fifth_of_the_time_is_passed(rate in 1..100_000u32, rows in 1..=PART_ROWS, took in 0..=250u64) {
            let took = Duration::from_millis(took);
            let whole = took + Pace::of(rate).pause(rows, took);
            prop_assert!((whole + Duration::from_nanos(1)) * rate >= Duration::from_secs(rows as u64));
            prop_assert!(took * 5 <= whole);
        }
    }
}
