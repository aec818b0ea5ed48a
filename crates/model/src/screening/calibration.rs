//! The list size that the default matching policy is calibrated for. It is part of a policy version, so an answer never
//! depends on what one replica happens to count.

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;

/// A number of lookouts, rounded up to a power of two.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ListSize(pub u64);

impl Stored for ListSize {
    const TAG: u16 = 182;
    const VERSION: u8 = 1;
}

impl Default for ListSize {
    fn default() -> Self {
        Self::SMALLEST
    }
}

impl ListSize {
    /// Shorter lists are all treated alike.
    pub const SMALLEST: Self = Self(1 << 14);

    /// The calibration for this number of lookouts.
    pub fn of(lookouts: u64) -> Self {
        Self(lookouts.checked_next_power_of_two().unwrap_or(u64::MAX)).max(Self::SMALLEST)
    }

    /// How often the smallest size doubles to reach this one.
    pub fn doublings(self) -> u32 {
        (self.0 / Self::SMALLEST.0).checked_ilog2().unwrap_or(0)
    }

    /// The new list size to calibrate for, if it should change. It shrinks only once the list is below a third of the
    /// current size, so that a list near a boundary does not switch back and forth.
    pub fn adjusted(self, lookouts: u64) -> Option<Self> {
        Some(Self::of(lookouts)).filter(|wanted| *wanted > self || (*wanted < self && lookouts < self.0 / 3))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_calibration_grows_at_once_and_shrinks_late() {
        let national = ListSize(65_536);
        assert_eq!([0, 16_384, 45_000].map(|count| ListSize::SMALLEST.adjusted(count)), [None, None, Some(national)]);
        assert_eq!([65_536, 30_000, 100].map(|count| national.adjusted(count)), [None, None, Some(ListSize::SMALLEST)]);
        assert_eq!([0, 45_000, 1_000_000].map(|count| ListSize::of(count).doublings()), [0, 2, 6]);
    }
}
