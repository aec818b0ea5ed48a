//! Holds the result of a lane's reads until a tick, so that their duration does not reveal hidden records
//! (decision 170).

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use model::storage::pointers::Sight;
use raft::routing::Routing;
use tokio::time::Instant;

use super::sight::hides_owners;
use crate::gate::Admitted;
use crate::runtime::env::Work;
use crate::services::requests::{TICK, tick_after};

/// The tick for following pointers on this node. The pointers of hidden records are skipped, and lie next to each other.
const POINTER_TICK: Duration = Duration::from_millis(10);
/// The tick for groups that must open each record to tell whether its owner is hidden. It is long because a commuter
/// has thousands of crossings.
const FILTER_TICK: Duration = Duration::from_millis(200);

/// A tick that has begun. All work that depends on hidden records must be done before [`Self::hold`], including the work
/// on records that have already been read.
#[derive(Clone, Copy)]
pub(crate) struct Tick {
    begun: Instant,
    length: Duration,
    work: Work,
}

impl Tick {
    /// Waits until a whole number of ticks has passed. Others may use the request's permit meanwhile.
    pub async fn hold(self, admitted: &Admitted) {
        let _parked = admitted.park();
        self.work.hold_until(self.end()).await;
    }

    /// Leaves out a wait that depends on no record, so that it neither uses up the tick nor moves the work to its edge.
    pub fn leave_out(&mut self, wait: Duration) {
        self.begun += wait;
    }

    fn end(self) -> Instant {
        tick_after(self.begun, Instant::now(), self.length)
    }
}

/// Chooses the tick for some reads by how they were made. That depends on the caller, the request and the state of the
/// groups, but not on the records.
#[derive(Default)]
pub(crate) struct Padding {
    has_scanned: AtomicBool,
}

impl Padding {
    /// Notes that a group is asked for its own crossings, manifest entries or I-94s, without pointers. Call it before
    /// the query is sent, because a query that fails or is cancelled has taken time too.
    pub fn note_scan(&self) {
        self.has_scanned.store(true, Ordering::Relaxed);
    }

    /// The tick of the reads that started at `begun`. `sight` is the filter that the groups got.
    pub fn tick_from(&self, begun: Instant, sight: Option<&Sight>, routing: &Routing, work: Work) -> Tick {
        let is_local = routing.shares().all(|share| !share.group().is_mirror());
        Tick { begun, length: self.tick(sight, is_local), work }
    }

    fn tick(&self, sight: Option<&Sight>, is_local: bool) -> Duration {
        match self.has_scanned.load(Ordering::Relaxed) {
            true if sight.is_some_and(hides_owners) => FILTER_TICK,
            false if is_local => POINTER_TICK,
            // The tick must also cover round trips, or each group's first crossings with an enhanced document.
            _ => TICK,
        }
    }
}

#[cfg(test)]
mod tests {
    use model::records::labels::Label;

    use super::*;

    #[test]
    fn work_after_the_reads_counts_towards_their_tick() {
        let tick = Tick { begun: Instant::now(), length: POINTER_TICK, work: Work::Threads };
        std::thread::sleep(POINTER_TICK * 3 / 2);
        let held = tick.end() - tick.begun;
        assert!(held >= 2 * POINTER_TICK, "{held:?}");
        assert!(held.as_nanos().is_multiple_of(POINTER_TICK.as_nanos()), "{held:?}");
    }

    #[test]
    fn a_wait_that_is_left_out_moves_the_end_by_its_length() {
        let (begun, wait) = (Instant::now(), Duration::from_millis(3_600_003));
        let mut tick = Tick { begun, length: POINTER_TICK, work: Work::Threads };
        tick.leave_out(wait);
        assert_eq!(tick.end(), begun + wait + POINTER_TICK);
    }

    #[test]
    fn only_local_reads_by_pointers_get_the_short_tick() {
        let some_owners = Sight::default();
        let all_owners = Sight { labels: vec![Label::LevelOne.to_string()], with_enhanced: false };
        let padding = Padding::default();
        let ticks = |is_local| [Some(&some_owners), Some(&all_owners), None].map(|it| padding.tick(it, is_local));
        assert_eq!(ticks(true), [POINTER_TICK; 3]);
        assert_eq!(ticks(false), [TICK; 3]);
        padding.note_scan();
        for is_local in [true, false] {
            assert_eq!(ticks(is_local), [FILTER_TICK, TICK, TICK]);
        }
    }
}
