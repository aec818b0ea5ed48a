//! How many rows are on their way. A node keeps few places for batches and sends away for seconds whoever waited in vain, so
//! more rows at a time than it takes make a batch slower and not faster.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant};

use tokio::sync::{Semaphore, SemaphorePermit};

/// A row that took so long was near to being sent away, which it is after 250 ms.
const SLOW: Duration = Duration::from_millis(150);
/// A row that took less was far from that.
const QUICK: Duration = Duration::from_millis(75);
/// So many are on their way however long they take, unless fewer were asked for.
const LEAST: usize = 8;

/// Lets rows go, as many at a time as the cluster takes.
pub struct Window {
    places: Semaphore,
    /// All places, free or held.
    size: AtomicUsize,
    most: usize,
}

impl Window {
    /// Begins with few.
    pub fn up_to(most: usize) -> Self {
        let size = LEAST.min(most);
        Self { places: Semaphore::new(size), size: size.into(), most }
    }

    /// Asks for a row when it is its turn.
    pub async fn pass<T>(&self, row: impl Future<Output = T>) -> T {
        let (place, begun) = (self.places.acquire().await, Instant::now());
        let answer = row.await;
        // Nobody closes them.
        if let Ok(place) = place {
            self.leave(place, begun.elapsed());
        }
        answer
    }

    fn leave(&self, place: SemaphorePermit<'_>, took: Duration) {
        let size = self.size.load(Relaxed);
        if took >= SLOW && size > LEAST {
            self.size.fetch_sub(1, Relaxed);
            place.forget();
        } else if took < QUICK && size < self.most {
            self.size.fetch_add(1, Relaxed);
            self.places.add_permits(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_opens_while_rows_are_quick_and_closes_when_they_are_slow_within_its_bounds() {
        for (most, expected) in [(64, [8, 64, 64, 8]), (2, [2; 4])] {
            let window = Window::up_to(most);
            let after = [QUICK, Duration::ZERO, QUICK, SLOW].map(|took| {
                (0..100).for_each(|_| window.leave(window.places.try_acquire().expect("a place"), took));
                window.places.available_permits()
            });
            assert_eq!(after, expected);
        }
    }
}
