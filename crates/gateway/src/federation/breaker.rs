//! A circuit breaker, so that officers do not wait for a partner that is down.

use std::time::Duration;

use tokio::time::Instant;

/// Consecutive failures that open the circuit.
const FAILURES_MAX: u32 = 5;
/// The pause between trial calls while the circuit is open.
const PAUSE: Duration = Duration::from_secs(15);

#[derive(Default)]
pub struct Breaker {
    failures: u32,
    next_trial: Option<Instant>,
}

impl Breaker {
    /// Whether a call may be made now.
    pub fn allows(&mut self, now: Instant) -> bool {
        let Some(trial) = &mut self.next_trial else { return true };
        let is_due = now >= *trial;
        if is_due {
            *trial = now + PAUSE;
        }
        is_due
    }

    pub fn record(&mut self, succeeded: bool, now: Instant) {
        self.failures = if succeeded { 0 } else { self.failures.saturating_add(1) };
        self.next_trial = (self.failures >= FAILURES_MAX).then(|| now + PAUSE);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_opens_after_consecutive_failures_and_one_trial_closes_it() {
        let (mut breaker, start) = (Breaker::default(), Instant::now());
        for succeeded in [false, false, false, false, true, false, false, false, false, false] {
            assert!(breaker.allows(start));
            breaker.record(succeeded, start);
        }
        assert!(!breaker.allows(start + PAUSE / 2));
        for (round, succeeded) in [(1, false), (2, true)] {
            let now = start + PAUSE * round;
            assert_eq!([breaker.allows(now), breaker.allows(now)], [true, false]);
            breaker.record(succeeded, now);
            assert_eq!(breaker.allows(now), succeeded);
        }
    }
}
