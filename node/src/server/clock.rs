//! The clocks of a real machine.

use boot_time::Instant;
use model::base::time::{Clock, UnixMillis};
use node_core::runtime::env::SystemClock;

/// The wall clock, with an uptime that includes the time for which the machine slept (`CLOCK_BOOTTIME`).
#[doc(hidden)]
pub struct MachineClock(Instant);

impl Default for MachineClock {
    fn default() -> Self {
        Self(Instant::now())
    }
}

impl Clock for MachineClock {
    fn now(&self) -> UnixMillis {
        SystemClock.now()
    }

    fn uptime_ms(&self) -> Option<i64> {
        Some(self.0.elapsed().as_millis() as i64)
    }
}
