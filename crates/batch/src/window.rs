//! Adaptive limit on the rows in flight. A node has few permits for batches, and makes a request that waited too long
//! back off for seconds, so exceeding its capacity slows a batch down.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant};

use tokio::sync::{Semaphore, SemaphorePermit};

/// Close to the 250 ms after which a node sheds a request.
const SLOW: Duration = Duration::from_millis(150);
/// Fast enough to raise the limit.
const QUICK: Duration = Duration::from_millis(75);
/// The minimum limit, unless the caller sets a lower maximum.
const MIN: usize = 8;

/// Admits as many rows at a time as the cluster can take.
pub struct Window {
    permits: Semaphore,
    /// The number of permits, free or held.
    size: AtomicUsize,
    max: usize,
}

impl Window {
    /// Starts at the minimum limit.
    pub fn up_to(max: usize) -> Self {
        let size = MIN.min(max);
        Self { permits: Semaphore::new(size), size: size.into(), max }
    }

    /// Runs `row` once a permit is free.
    pub async fn pass<T>(&self, row: impl Future<Output = T>) -> T {
        let (permit, started) = (self.permits.acquire().await, Instant::now());
        let answer = row.await;
        // The semaphore is never closed.
        if let Ok(permit) = permit {
            self.release(permit, started.elapsed());
        }
        answer
    }

    fn release(&self, permit: SemaphorePermit<'_>, took: Duration) {
        let size = self.size.load(Relaxed);
        if took >= SLOW && size > MIN {
            self.size.fetch_sub(1, Relaxed);
            permit.forget();
        } else if took < QUICK && size < self.max {
            self.size.fetch_add(1, Relaxed);
            self.permits.add_permits(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_opens_while_rows_are_quick_and_closes_when_they_are_slow_within_its_bounds() {
        for (max, expected) in [(64, [8, 64, 64, 8]), (2, [2; 4])] {
            let window = Window::up_to(max);
            let after = [QUICK, Duration::ZERO, QUICK, SLOW].map(|took| {
                (0..100).for_each(|_| window.release(window.permits.try_acquire().expect("a place"), took));
                window.permits.available_permits()
            });
            assert_eq!(after, expected);
        }
    }
}
