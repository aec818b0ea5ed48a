//! One budget for the bytes that all groups of a node receive in snapshots or copy in a split.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use super::Groups;

const DEFAULT_MIB: u32 = 64;
/// How much unused time is credited, so that fetching a chunk counts towards its pause.
const BURST: Duration = Duration::from_millis(100);

/// The time at which the bytes transferred so far fit the rate.
#[derive(Default)]
pub(super) struct Throttle(Mutex<Option<Instant>>);

impl Throttle {
    fn reserve(&self, bytes: usize, mib: u32, now: Instant) -> Instant {
        let mut paid = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let from = paid.unwrap_or(now).max(now.checked_sub(BURST).unwrap_or(now));
        let mib = if mib == 0 { DEFAULT_MIB } else { mib };
        *paid.insert(from + Duration::from_secs(bytes as u64) / (1u32 << 20) / mib)
    }
}

impl Groups {
    /// Waits until these bytes fit the layout's rate limit. Without a layout there is no limit.
    pub async fn throttle(&self, bytes: usize) {
        // An unreadable directory is reported by its own group.
        let Ok(Some(layout)) = self.layout() else { return };
        sleep_until(self.0.throttle.reserve(bytes, layout.snapshot_mib, Instant::now())).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transfers_share_the_rate_and_cannot_save_it_up() {
        let (throttle, start) = (Throttle::default(), Instant::now());
        let due = |mib, at| (throttle.reserve(1 << 20, mib, start + Duration::from_secs(at)) - start).as_millis();
        assert_eq!([due(2, 0), due(2, 0), due(0, 1), due(2, 60)], [500, 1_000, 1_015, 60_400]);
    }
}
