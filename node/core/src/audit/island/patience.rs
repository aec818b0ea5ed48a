//! How long a connected lane waits for the audit log before its event goes to the spools too.

use std::time::Duration;

use super::{ISLAND_AFTER, Island};

/// What a commit takes besides the link to the core.
const COMMIT_TIME: Duration = Duration::from_millis(100);
/// The time that is always kept for the spools.
const SPOOL_TIME: Duration = Duration::from_millis(150);

impl Island {
    /// The wait for a request that has this much time left.
    pub(crate) fn patience(&self, left: Duration) -> Duration {
        patience(left, self.0.dependencies.groups.round_trip_to_core())
    }
}

/// Half of the time left, or more if a distant port needs that for a commit and one lost packet.
fn patience(left: Duration, round_trip: Duration) -> Duration {
    let needed = (round_trip * 2 + COMMIT_TIME).min(left.saturating_sub(SPOOL_TIME));
    (left / 2).max(needed).min(ISLAND_AFTER + round_trip)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_distant_port_waits_longer_and_keeps_time_for_its_spools() {
        let ms = Duration::from_millis;
        for (left, round_trip, waited) in
            [(1_400, 0, 700), (9_000, 0, 1_000), (1_400, 600, 1_250), (9_000, 600, 1_600), (200, 600, 100)]
        {
            assert_eq!(patience(ms(left), ms(round_trip)), ms(waited), "{left} ms left, {round_trip} ms away");
        }
    }
}
