//! The time that the log proves to have come, whatever this node's own clock shows (T26). No leader stamps what a
//! majority's clocks do not show, so whoever has applied an entry knows that it is as late as that, and later by what
//! has passed since.

use model::base::time::UnixMillis;
use tokio::time::Instant;

/// A monotonic clock may run fast by one part in so many.
const FAST: u64 = 1_000;

/// Log time, and when this replica came to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reached {
    time: UnixMillis,
    at: Instant,
}

impl Reached {
    pub(super) fn new(time: UnixMillis, at: Instant) -> Self {
        Self { time, at }
    }

    /// The time that it is now at least.
    pub fn least(&self, now: Instant) -> UnixMillis {
        let passed = now.saturating_duration_since(self.at).as_millis() as u64;
        self.time.after(passed - passed.div_ceil(FAST))
    }

    /// The same once an entry was applied: one that was stamped by a slow clock proves less than the one before it.
    /// Log time is earlier than before only if it was set back.
    pub(super) fn with(self, time: UnixMillis, at: Instant) -> Self {
        if time > self.least(at) || time < self.time { Self::new(time, at) } else { self }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn t26_time_goes_on_from_the_latest_entry_and_never_back() {
        let (noon, begun) = (UnixMillis(1_800_000_000_000), Instant::now());
        let reached = Reached::new(noon, begun);
        let later = begun + Duration::from_secs(10);
        assert_eq!(reached.least(later), noon.after(9_990));
        let slow = reached.with(noon.after(5_000), later);
        assert_eq!(slow.least(later), noon.after(9_990), "a leader whose clock is behind");
        let next = slow.with(noon.after(10_050), later);
        assert_eq!((next.least(later), next.least(begun)), (noon.after(10_050), noon.after(10_050)));
    }

    #[test]
    fn log_time_that_was_set_back_proves_no_more() {
        let (noon, begun) = (UnixMillis(1_800_000_000_000), Instant::now());
        assert_eq!(Reached::new(noon.after(90_000), begun).with(noon, begun).least(begun), noon);
    }
}
