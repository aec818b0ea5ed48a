//! The portals, authorities and refreshes that this node has heard of. They are kept only in memory.

use std::sync::{Mutex, PoisonError};

use model::cluster::overview::{Sighting, Sightings};
use tokio::time::Instant;

pub struct HeardParts {
    started: Instant,
    sightings: Mutex<Sightings>,
}

impl Default for HeardParts {
    fn default() -> Self {
        Self { started: Instant::now(), sightings: Mutex::default() }
    }
}

impl HeardParts {
    /// Adds sightings whose ages were taken at or after `asked`.
    pub fn note(&self, heard: impl IntoIterator<Item = Sighting>, asked: Instant) {
        let mut sightings = self.sightings.lock().unwrap_or_else(PoisonError::into_inner);
        for sighting in heard {
            sightings.note(sighting, self.millis(asked));
        }
    }

    pub fn all(&self) -> Vec<Sighting> {
        // One more millisecond covers the rounding of both times, so that an age is never too low.
        self.sightings.lock().unwrap_or_else(PoisonError::into_inner).at(self.millis(Instant::now()) + 1)
    }

    fn millis(&self, at: Instant) -> i64 {
        at.saturating_duration_since(self.started).as_millis() as i64
    }
}
