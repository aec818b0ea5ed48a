//! Which followers of an audit group its leader needs for a quorum. The others get entries in batches (decision 116).

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use model::base::ids::NodeId;
use tokio::sync::watch;
use tokio::time::Instant;

/// The last index that a follower acknowledged, and the arrival number of that reply. A follower with a greater rank is
/// ahead: it has a higher index, or acknowledged the same index earlier.
type Rank = (u64, Reverse<u64>);

#[derive(Default)]
struct Ranks {
    replies: u64,
    followers: BTreeMap<NodeId, Rank>,
}

/// The state shared by the tasks that replicate one group's log to its followers.
pub(crate) struct Pace {
    ranks: Mutex<Ranks>,
    /// Nothing may be held back until this time. Any change also sends the entries that are held.
    prompt_until: watch::Sender<Option<Instant>>,
}

impl Default for Pace {
    fn default() -> Self {
        Self { ranks: Mutex::default(), prompt_until: watch::Sender::new(None) }
    }
}

impl Pace {
    fn ranks(&self) -> MutexGuard<'_, Ranks> {
        self.ranks.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn acknowledged(&self, follower: NodeId, index: u64) {
        let mut ranks = self.ranks();
        ranks.replies += 1;
        let rank = (index, Reverse(ranks.replies));
        ranks.followers.insert(follower, rank);
    }

    /// Records a failed call to a follower, so that another takes its place in the quorum.
    pub(super) fn lost(&self, follower: NodeId) {
        if self.ranks().followers.remove(&follower).is_some() {
            self.send_entries();
        }
    }

    /// Whether the leader and the voters that are ahead of a follower are a quorum without it. No two ranks are
    /// equal, so the followers that are not spare always complete a quorum.
    pub(crate) fn is_spare(&self, follower: NodeId, leader: NodeId, voters: impl Iterator<Item = NodeId>) -> bool {
        let ranks = self.ranks();
        let (rank, mut voter_count, mut voters_ahead) = (ranks.followers.get(&follower), 0, 0);
        for voter in voters {
            voter_count += 1;
            voters_ahead += usize::from(voter == leader || ranks.followers.get(&voter) > rank);
        }
        voters_ahead * 2 > voter_count
    }

    /// Sends the entries that are held back.
    pub(crate) fn send_entries(&self) {
        self.prompt_until.send_modify(|_| {});
    }

    /// Sends all that is held back, the commit index too, and holds nothing back for a while.
    pub(crate) fn suspend_batching(&self, span: Duration) {
        self.prompt_until.send_modify(|until| *until = (*until).max(Some(Instant::now() + span)));
    }

    pub(super) fn is_prompt(&self) -> bool {
        self.prompt_until.borrow().is_some_and(|until| Instant::now() < until)
    }

    /// Changes with each later call of [`Self::send_entries`] or [`Self::suspend_batching`].
    pub(super) fn send_requests(&self) -> watch::Receiver<Option<Instant>> {
        self.prompt_until.subscribe()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The spare followers among nodes 2 to 6, when node 1 leads this many voters.
    fn spare(pace: &Pace, voters: u64) -> Vec<u64> {
        (2..=6).filter(|node| pace.is_spare(NodeId(*node), NodeId(1), (1..=voters).map(NodeId))).collect()
    }

    #[test]
    fn the_first_to_acknowledge_the_newest_entry_are_needed_and_a_learner_is_no_help() {
        let pace = Pace::default();
        pace.acknowledged(NodeId(6), 99);
        assert_eq!(spare(&pace, 3), [0; 0], "no voter has answered");
        pace.acknowledged(NodeId(3), 7);
        pace.acknowledged(NodeId(2), 7);
        assert_eq!((spare(&pace, 3), spare(&pace, 5)), (vec![2, 4, 5], vec![4, 5]));
        pace.acknowledged(NodeId(2), 8);
        assert_eq!(spare(&pace, 3), [3, 4, 5], "node 2 has overtaken node 3");
        assert_eq!(spare(&pace, 4), [4, 5], "four voters need two followers");
        let send_requests = pace.send_requests();
        pace.lost(NodeId(2));
        assert_eq!((spare(&pace, 3), send_requests.has_changed().ok()), (vec![2, 4, 5], Some(true)));
    }
}
