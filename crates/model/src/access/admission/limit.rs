//! The number of permits, which adapts to the latency of the lanes.

use super::{Nanos, SLOWER_MAX};

/// The number of answers between two adjustments.
pub(super) const WINDOW: u32 = 32;
/// Under load, the usual latency grows by at most `1 / DRIFT` of itself per window.
const DRIFT: u64 = 4_096;
/// Without load, the usual latency moves `1 / CALM_STEP` of the way to the window's mean, because the normal latency
/// changes as watchlists grow and cluster leaders move.
const CALM_STEP: u64 = 8;

/// The concurrency limit. It grows while latency stays normal and shrinks when latency rises.
#[derive(Debug, Clone)]
pub struct Limit {
    min_permits: usize,
    pub(super) max_permits: usize,
    current: usize,
    /// The latency of a lane query under normal load; 0 until the first window ends.
    pub(super) usual: Nanos,
    sum: Nanos,
    count: u32,
    /// Whether a request found all permits taken in this window.
    pub(super) reached: bool,
    /// Whether there was a flood of low-priority requests in this window.
    flooded: bool,
}

impl Limit {
    /// A limit that does not adapt.
    pub fn fixed(permits: usize) -> Self {
        Self::between(permits, permits, permits)
    }

    /// A limit that adapts between two bounds.
    pub fn between(min_permits: usize, start: usize, max_permits: usize) -> Self {
        let min_permits = min_permits.max(1);
        let max_permits = max_permits.max(min_permits);
        Self {
            min_permits,
            max_permits,
            current: start.clamp(min_permits, max_permits),
            usual: 0,
            sum: 0,
            count: 0,
            reached: false,
            flooded: false,
        }
    }

    /// The current number of permits.
    pub fn places(&self) -> usize {
        self.current
    }

    /// Records the latency of a lane query, and adjusts the limit at the end of each window.
    pub(super) fn answered(&mut self, took: Nanos, in_flood: bool) {
        self.sum = self.sum.saturating_add(took);
        self.count += 1;
        self.flooded |= in_flood;
        if self.count < WINDOW {
            return;
        }
        let mean = (self.sum / u64::from(WINDOW)).max(1);
        self.usual = match self.usual {
            usual if usual == 0 || mean <= usual => mean,
            usual if self.flooded || self.reached => mean.min(usual + usual / DRIFT + 1),
            // Limit the growth, so that one stall does not become the usual latency.
            usual => usual + (mean - usual).min(usual) / CALM_STEP,
        };
        if self.reached {
            self.current = match mean > self.usual.saturating_mul(SLOWER_MAX) {
                true => (self.current * 7 / 8).max(self.min_permits),
                false => (self.current + 1 + self.current / 16).min(self.max_permits),
            };
        }
        (self.sum, self.count, self.reached, self.flooded) = (0, 0, false, false);
    }
}
