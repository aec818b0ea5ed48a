//! Makes rescreening yield to lanes. An overloaded cluster defers checks and spools answers, so rescreening them at full
//! speed would keep it overloaded (decision 88).

use std::collections::BTreeMap;
use std::time::Duration;

use model::base::ids::GroupId;
use model::storage::tables::UNJUDGED;
use tokio::sync::Mutex;
use tokio::task::yield_now;
use tokio::time::sleep;

use crate::offline::IslandService;

/// The pause after a round of batches under overload, as a multiple of the time that the round took.
const REST_FACTOR: u32 = 7;
/// However long an overload lasts, a round starts at most this long after the one before it ends.
const REST_MAX: Duration = Duration::from_secs(10);
/// How often a pause checks whether the overload has ended.
const REST_STEP: Duration = Duration::from_millis(500);

/// What remains of the pause after a round.
struct Rest(Duration);

impl Rest {
    fn after(took: Duration) -> Self {
        Self(took.saturating_mul(REST_FACTOR).min(REST_MAX))
    }

    /// How long to sleep before asking again. None if the next round may start.
    fn step(&mut self, is_overloaded: bool) -> Option<Duration> {
        let step = self.0.min(REST_STEP);
        self.0 -= step;
        (is_overloaded && !step.is_zero()).then_some(step)
    }
}

/// The index of the newest answer seen in each audit log's backlog.
pub(super) type NewestAnswers = BTreeMap<GroupId, u64>;

impl IslandService {
    /// Pauses after a round that took `took`, while lanes are late on this node or still add to the backlog. The latter
    /// shows overload on other nodes too: this node may serve no lane itself.
    pub(super) async fn yield_to_lanes(&self, took: Duration, newest: &mut NewestAnswers) {
        let mut rest = Rest::after(took);
        while let Some(step) = rest.step(self.has_new_answers(newest) || self.admission.are_lanes_late()) {
            sleep(step).await;
        }
    }

    /// Whether a backlog holds an answer that arrived since the last call.
    fn has_new_answers(&self, newest: &mut NewestAnswers) -> bool {
        let mut has_new = false;
        for log in self.led_logs() {
            let seen = newest.get(&log.id()).copied();
            let found = log.read(|state| UNJUDGED.scan(state.0).after(seen).reversed().keys(1, |index| index));
            // The next batch reports a log that cannot be read.
            if let Some(index) = found.unwrap_or_default().pop() {
                newest.insert(log.id(), index);
                has_new = true;
            }
        }
        has_new
    }
}

/// Starts the concurrent checks of a batch one per turn of the scheduler. Reads of local replicas never yield, so the
/// whole batch would otherwise hold a thread that lanes and Raft need.
#[derive(Default)]
pub(super) struct Turns(Mutex<()>);

impl Turns {
    pub async fn wait(&self) {
        let _turn = self.0.lock().await;
        yield_now().await;
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::collections::BTreeSet;
    use std::future::poll_fn;

    use futures_util::FutureExt;
    use futures_util::future::join_all;

    use super::*;

    /// The milliseconds of pause after a round, if the overload lasts for this many steps.
    fn rested(took_ms: u64, overloaded_steps: usize) -> u128 {
        let mut rest = Rest::after(Duration::from_millis(took_ms));
        (0..1_000).map_while(|step| rest.step(step < overloaded_steps)).sum::<Duration>().as_millis()
    }

    #[test]
    fn under_overload_rescreening_gets_an_eighth_of_the_time_and_never_stops() {
        assert_eq!([0, 10, 300, 60_000].map(|took_ms| rested(took_ms, usize::MAX)), [0, 70, 2_100, 10_000]);
    }

    #[test]
    fn a_pause_lasts_only_as_long_as_the_overload() {
        assert_eq!([0, 1, 3].map(|steps| rested(60_000, steps)), [0, 500, 1_500]);
    }

    #[tokio::test]
    async fn no_two_checks_start_in_one_turn_of_the_scheduler() {
        // `join_all` treats small and large sets differently.
        for count in [8, 64] {
            let (turns, polls) = (&Turns::default(), &Cell::new(0_u32));
            let mut all = Box::pin(join_all((0..count).map(|_| turns.wait().map(|()| polls.get()))));
            let started_in = poll_fn(|cx| {
                polls.set(polls.get() + 1);
                all.poll_unpin(cx)
            });
            assert_eq!(BTreeSet::from_iter(started_in.await).len(), count);
        }
    }
}
