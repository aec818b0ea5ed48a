//! Tells when a long message is still being stored. Screening its entries a second time can wait until then: the
//! sender has no result yet, and both screenings would compete for the same cores.

use std::time::Duration;

use model::command::write_manifest::ENTRIES_MAX;
use tokio::time::Instant;

/// Single travellers do not arrive so fast that a flight gains this many between two looks.
const BATCH_MIN: usize = ENTRIES_MAX / 4;
/// A message has ended if no batch arrived for this long.
const QUIET: Duration = Duration::from_millis(1500);
/// The longest wait. It leaves half of the 10 s in which a new lookout must reach stored results.
const WAIT_MAX: Duration = Duration::from_secs(5);

/// How a flight has grown.
#[derive(Default)]
pub(crate) struct Growth {
    entries: usize,
    /// When the first and the latest batch of the current message were seen.
    batches: Option<(Instant, Instant)>,
    changed_at: Option<Instant>,
}

impl Growth {
    /// Notes that a lookout or document has changed. The first screening may have missed it, so the second must not wait.
    pub fn note_change(&mut self, now: Instant) {
        self.changed_at = Some(now);
    }

    /// Notes the flight's number of entries, and returns whether to wait for more. `idle` is the time since the flight
    /// was last written: at the first look, as after a failover, all of an old flight's entries seem new.
    pub fn should_wait(&mut self, entries: usize, idle: Duration, now: Instant) -> bool {
        let before = std::mem::replace(&mut self.entries, entries);
        if entries > ENTRIES_MAX && entries >= before + BATCH_MIN && idle < QUIET {
            self.batches = Some((self.batches.map_or(now, |(first, _)| first), now));
        }
        self.batches.take_if(|(first, latest)| now >= *latest + QUIET || now >= *first + WAIT_MAX);
        self.batches.is_some() && self.changed_at.is_none_or(|at| now >= at + WAIT_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Looks at a flight twice a second.
    fn waits(sizes: impl IntoIterator<Item = usize>) -> Vec<bool> {
        let (mut growth, begun) = (Growth::default(), Instant::now());
        let at = |round: u32| begun + Duration::from_millis(500) * round;
        let look = |(round, entries)| growth.should_wait(entries, Duration::ZERO, at(round));
        (0..).zip(sizes).map(look).collect()
    }

    #[test]
    fn a_long_message_is_awaited_until_it_ends() {
        assert_eq!(waits([1024, 1024, 2048, 2048, 2048, 2048]), [true, true, true, true, true, false]);
    }

    #[test]
    fn one_batch_and_single_travellers_are_not_awaited() {
        assert_eq!(waits([400, 500, 600, 700]), [false; 4]);
    }

    #[test]
    fn a_flight_that_keeps_growing_is_screened_all_the_same() {
        assert_eq!(waits((3..60).map(|round| round * 200)).iter().position(|waits| !waits), Some(10));
    }

    #[test]
    fn a_changed_lookout_ends_the_wait() {
        let (mut growth, now) = (Growth::default(), Instant::now());
        assert!(growth.should_wait(1024, Duration::ZERO, now));
        growth.note_change(now);
        assert!(!growth.should_wait(2048, Duration::ZERO, now + QUIET));
    }

    #[test]
    fn an_old_flight_is_not_awaited_at_the_first_look_or_after_one_more_traveller() {
        let (mut growth, now) = (Growth::default(), Instant::now());
        assert!(!growth.should_wait(1024, QUIET, now));
        assert!(!growth.should_wait(1025, Duration::ZERO, now));
    }
}
