//! The pause before a mirror opens another stream of beats. Each stream costs its source a TLS handshake.

use std::time::Duration;

/// A stream that lasts this long counts as a success, and a port may then change to a nearer source.
pub(super) const SETTLED: Duration = Duration::from_secs(10);
/// The maximum number of times that the delay after a failure doubles.
const DOUBLINGS_MAX: u32 = 5;

pub(super) struct Backoff {
    heartbeat: Duration,
    failures: u32,
    random: u64,
}

impl Backoff {
    /// `seed` differs between nodes.
    pub fn new(heartbeat: Duration, seed: u64) -> Self {
        Self { heartbeat, failures: 0, random: seed }
    }

    /// The pause after a stream that lasted this long: none after a success. It doubles with each failure, and is cut
    /// by up to a quarter, so that mirrors that failed together do not connect together.
    pub fn pause_after(&mut self, lasted: Duration) -> Duration {
        self.failures = if lasted >= SETTLED { 0 } else { self.failures.saturating_add(1) };
        self.random = self.random.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let pause = self.heartbeat * ((1 << self.failures.min(DOUBLINGS_MAX)) - 1);
        pause - pause / 4 * u32::from(self.random.to_be_bytes()[0]) / 255
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    const HEARTBEAT: Duration = Duration::from_millis(250);

    #[test]
    fn pauses_grow_until_a_stream_settles_and_differ_between_nodes() {
        let mut backoff = Backoff::new(HEARTBEAT, 7);
        for beats in [1_u32, 3, 7, 15, 31, 31] {
            let (pause, longest) = (backoff.pause_after(Duration::ZERO), HEARTBEAT * beats);
            assert!((longest * 3 / 4..=longest).contains(&pause), "{pause:?} of {longest:?}");
        }
        assert_eq!(backoff.pause_after(SETTLED), Duration::ZERO);
        let pauses = BTreeSet::from_iter((0..8).map(|seed| Backoff::new(HEARTBEAT, seed).pause_after(Duration::ZERO)));
        assert_eq!(pauses.len(), 8);
    }
}
