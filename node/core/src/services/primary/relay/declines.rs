//! How long a port passes over the core nodes that have declined its checks. Such a node still answers the probe.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use model::base::ids::NodeId;
use tokio::time::Instant;

/// The pause after a first decline. Each consecutive one doubles it, up to `PAUSE_MAX`.
const FIRST_PAUSE: Duration = Duration::from_secs(5);
const PAUSE_MAX: Duration = Duration::from_secs(300);

struct Pause<C> {
    core: C,
    since: Instant,
    length: Duration,
}

impl<C> Pause<C> {
    fn lasts(&self, now: Instant) -> bool {
        now.saturating_duration_since(self.since) < self.length
    }
}

/// The nodes that have served no check since they last declined one. `C` is the handle by which a node is passed over.
pub(super) struct Declines<C>(Mutex<BTreeMap<NodeId, Pause<C>>>);

impl<C: Clone> Declines<C> {
    pub fn new() -> Self {
        Self(Mutex::default())
    }

    fn pauses(&self) -> MutexGuard<'_, BTreeMap<NodeId, Pause<C>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn note_declined(&self, node: NodeId, core: C, now: Instant) {
        let mut pauses = self.pauses();
        let length = match pauses.get(&node) {
            // Checks that were under way together count once.
            Some(pause) if pause.lasts(now) => return,
            Some(pause) => (pause.length * 2).min(PAUSE_MAX),
            None => FIRST_PAUSE,
        };
        pauses.insert(node, Pause { core, since: now, length });
    }

    pub fn note_served(&self, node: NodeId) {
        self.pauses().remove(&node);
    }

    /// The nodes whose pause still lasts.
    pub fn paused(&self, now: Instant) -> Vec<C> {
        self.pauses().values().filter(|pause| pause.lasts(now)).map(|pause| pause.core.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_declines_double_the_pause_up_to_a_limit() {
        let (declines, start, mut asked_at) = (Declines::new(), Instant::now(), Vec::new());
        for second in 0..1_000 {
            let now = start + Duration::from_secs(second);
            if declines.paused(now).is_empty() {
                asked_at.push(second);
                // Two checks are under way.
                declines.note_declined(NodeId(1), 'a', now);
                declines.note_declined(NodeId(1), 'a', now);
            }
        }
        assert_eq!(asked_at, [0, 5, 15, 35, 75, 155, 315, 615, 915]);
    }

    #[test]
    fn a_served_check_resets_the_pause_of_its_own_node_only() {
        let (declines, start) = (Declines::new(), Instant::now());
        let decline_both = |now: Instant| {
            declines.note_declined(NodeId(1), 'a', now);
            declines.note_declined(NodeId(2), 'b', now);
        };
        decline_both(start);
        declines.note_served(NodeId(1));
        assert_eq!(declines.paused(start), ['b']);
        decline_both(start + FIRST_PAUSE);
        assert_eq!(declines.paused(start + FIRST_PAUSE), ['a', 'b']);
        assert_eq!(declines.paused(start + FIRST_PAUSE * 2), ['b']);
    }
}
