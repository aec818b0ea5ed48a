//! The staleness of a replica, and what other members have acknowledged.

use std::collections::VecDeque;
use std::sync::{Arc, PoisonError, Weak};
use std::time::Duration;

use model::base::ids::NodeId;
use model::base::known_bugs::{KnownBug, planted};
use openraft::Instant as _;
use openraft::ServerState;
use proto::peer;
use tokio::time::Instant;

use super::lease::LeaseEnd;
use super::{Group, Inner, Status};
use crate::types::{LogId, Metrics};

/// Maximum number of leader messages waiting for their commit index to be applied here.
const HEARD_MAX: usize = 256;
/// How many past commit indexes are kept, and the least time between two of them. Together they cover a longer period
/// than the staleness allowed for a local read.
const PAST_MAX: usize = 64;
const PAST_STEP: Duration = Duration::from_millis(100);

/// The most staleness attributed to network distance. It is capped so that a port goes into offline (island) mode
/// before its replica is too stale for access decisions.
const DISTANCE_MAX: Duration =
    Duration::from_millis(model::base::limits::DECISION_VALID_MS - model::cluster::island::ALONE_MS);

/// A weak reference to a group.
pub(crate) struct WeakGroup(Weak<Inner>);

impl WeakGroup {
    /// The group, unless it has been dropped.
    pub fn upgrade(&self) -> Option<Group> {
        self.0.upgrade().map(Group)
    }

    /// The freshness information that this leader attaches to a message for `receiver`.
    pub fn freshness(&self, receiver: NodeId, round_trip: Duration) -> Option<peer::Freshness> {
        let group = self.upgrade()?;
        // Use the current commit index. The one in openraft's message is older, and may predate the quorum
        // acknowledgement from which staleness is measured.
        let (confirmed, committed) = group.quorum_confirmation()?;
        let before = if planted(KnownBug::UnconfirmedLeaderBelieved) { Instant::now() } else { confirmed };
        let echo = group.0.router.stamps().echo(receiver, before)?;
        Some(peer::Freshness { echo: Some(echo), committed, round_trip_ms: round_trip.as_millis() as u64 })
    }

    /// Whether a member has acknowledged a committed entry to this leader.
    pub fn has_acknowledged(&self, member: NodeId, index: u64) -> bool {
        let Some(group) = self.upgrade() else { return false };
        group.with_metrics(|metrics| {
            let matched = metrics.replication.as_ref().and_then(|all| *all.get(&member.0)?);
            matched.min(metrics.local_committed).is_some_and(|id| id.index >= index)
        })
    }

    /// Whether this leader expects a quorum without a member. Never while the voters change.
    pub fn is_spare(&self, member: NodeId) -> bool {
        let Some(group) = self.upgrade() else { return false };
        let members = group.with_metrics(|metrics| metrics.membership_config.clone());
        let [voters] = members.membership().get_joint_config().as_slice() else { return false };
        group.0.machine.pace().is_spare(member, group.0.router.me(), voters.iter().copied().map(NodeId))
    }

    /// When this node next sends the heartbeats of its groups.
    pub fn next_heartbeat(&self) -> Option<Instant> {
        self.upgrade().map(|group| group.shared().next_beat(group.shared().heartbeat))
    }

    /// Whether proposals wait for the next batch.
    pub fn has_queued_proposals(&self) -> bool {
        let running = self.upgrade().map(|group| group.running());
        running.is_some_and(|running| running.proposer.capacity() < running.proposer.max_capacity())
    }

    /// Whether the group has members that do not vote.
    pub fn has_learners(&self) -> bool {
        self.upgrade().is_some_and(|group| !group.status().learners.is_empty())
    }
}

/// What the leader's messages imply about this replica's staleness.
#[derive(Default)]
pub(super) struct FreshnessTracker {
    /// Messages whose commit index is not applied here yet: the earliest possible send time, and the commit index then.
    waiting: VecDeque<(Instant, u64)>,
    /// The send time of the newest message whose commit index is applied here.
    fresh: Option<Instant>,
    /// Recent times, oldest first, each with an upper bound on the commit index at that time.
    past: VecDeque<(Instant, u64)>,
    /// The round-trip time to the leader, as the leader measured it.
    round_trip: Duration,
}

impl FreshnessTracker {
    /// Records that nothing beyond `committed` was committed until `at`.
    fn record(&mut self, at: Instant, committed: u64, applied: u64) {
        match self.past.back_mut() {
            Some(last) if last.1 == committed => last.0 = last.0.max(at),
            Some(last) if at < last.0 + PAST_STEP => {}
            _ => self.past.push_back((at, committed)),
        }
        self.past.drain(..self.past.len().saturating_sub(PAST_MAX));
        let full = self.waiting.len() >= HEARD_MAX;
        match self.waiting.back_mut() {
            Some(last) if last.1 == committed => last.0 = last.0.max(at),
            // Dropped when the queue is full, which can only overestimate staleness.
            _ if full => {}
            _ => self.waiting.push_back((at, committed)),
        }
        self.last_fresh(applied);
    }

    /// An upper bound on the commit index at `age` before `now`.
    fn committed_before(&self, now: Instant, age: Duration) -> Option<u64> {
        self.past.iter().find(|(at, _)| now.saturating_duration_since(*at) <= age).map(|(_, committed)| *committed)
    }

    /// When the copy was last known to have everything that was committed.
    fn last_fresh(&mut self, applied: u64) -> Option<Instant> {
        while let Some((at, _)) = self.waiting.front().filter(|(_, committed)| *committed <= applied) {
            self.fresh = self.fresh.max(Some(*at));
            self.waiting.pop_front();
        }
        self.fresh
    }
}

/// The time since `fresh_at`, less two round trips (at most [`DISTANCE_MAX`]), which distance alone explains.
fn silence((fresh_at, round_trip): (Instant, Duration)) -> Duration {
    fresh_at.elapsed().saturating_sub(round_trip.saturating_mul(2).min(DISTANCE_MAX))
}

impl Group {
    pub(crate) fn applied_now(&self) -> u64 {
        self.0.machine.progress_now().applied
    }

    /// Records a message from the leader. A quorum confirmed the leader after the time that the message echoes, so a
    /// delayed message, a deposed leader or a leader with a stopped clock cannot make the replica look fresh.
    pub(crate) fn heard(&self, freshness: &peer::Freshness) {
        self.compare_clocks();
        let now = Instant::now();
        let mut at = freshness.echo.as_ref().and_then(|echo| self.0.router.stamps().read(echo, now));
        if planted(KnownBug::WaitingMessageLooksFresh) {
            at = Some(now);
        }
        let mut heard = self.0.heard.lock().unwrap_or_else(PoisonError::into_inner);
        heard.round_trip = Duration::from_millis(freshness.round_trip_ms);
        if planted(KnownBug::StaleCopyLooksFresh) {
            heard.record(now, 0, u64::MAX);
            return;
        }
        at.into_iter().for_each(|at| heard.record(at, freshness.committed, self.applied_now()));
        self.0.was_confirmed.notify_one();
    }

    /// Whether a known commit was still unapplied when staleness was last computed.
    pub(crate) fn awaits_commit(&self) -> bool {
        !self.0.heard.lock().unwrap_or_else(PoisonError::into_inner).waiting.is_empty()
    }

    /// Ends once a leader's message or a pull has confirmed the copy since the last call. One task may wait for it.
    pub(crate) async fn confirmed_again(&self) {
        self.0.was_confirmed.notified().await;
    }

    /// A weak reference, for holders that must not keep the group alive.
    pub(crate) fn downgrade(&self) -> WeakGroup {
        WeakGroup(Arc::downgrade(&self.0))
    }

    /// On a leader: the send time of the last message that a quorum acknowledged, and an upper bound on the commit
    /// index then.
    fn quorum_confirmation(&self) -> Option<(Instant, u64)> {
        self.with_metrics(|metrics| self.quorum_confirmation_in(metrics))
    }

    fn quorum_confirmation_in(&self, metrics: &Metrics) -> Option<(Instant, u64)> {
        // A new leader knows all committed entries once one of its own is applied. Comparing terms is not enough,
        // because one term can have two successive leaders.
        let me = self.0.router.me().0;
        let is_own = |id: &LogId| id.leader_id.term == metrics.current_term && id.leader_id.node_id == me;
        if metrics.state != ServerState::Leader || !metrics.last_applied.as_ref().is_some_and(is_own) {
            return None;
        }
        let mut voters = metrics.membership_config.membership().get_joint_config().iter().flatten();
        // A leader that was removed stays one for a while, and the only voter is then another node.
        let alone = voters.all(|voter| *voter == me);
        // Read the clock first, so that the result is not later than the time that openraft recorded.
        let now = Instant::now();
        let confirmed = if alone { now } else { now.checked_sub(metrics.last_quorum_acked?.elapsed())? };
        let committed = metrics.cluster_committed.or(metrics.local_committed).map_or(0, |id| id.index);
        Some((confirmed, committed))
    }

    /// An upper bound on this replica's staleness: the time since the last leader message whose commit index is applied
    /// here or, on a leader, since the last quorum acknowledgement. None if there was none since the start. This is the
    /// only way in which a replica notices that it was removed from its group.
    pub fn staleness(&self) -> Option<Duration> {
        Some(self.age(self.fresh_at()?.0))
    }

    /// An upper bound on the indexes committed more than `age` ago. None if the replica may be staler than that.
    pub(crate) fn committed_before(&self, age: Duration) -> Option<u64> {
        self.staleness().filter(|staleness| *staleness <= age)?;
        self.0.heard.lock().unwrap_or_else(PoisonError::into_inner).committed_before(Instant::now(), age)
    }

    /// [`Self::staleness`], and the round trip to the copy's source.
    #[doc(hidden)]
    pub fn staleness_and_round_trip(&self) -> Option<(Duration, Duration)> {
        self.fresh_at().map(|(at, round_trip)| (self.age(at), round_trip))
    }

    /// [`Self::staleness_and_round_trip`] for several groups of one node, sharing one read of the directory.
    #[doc(hidden)]
    pub fn staleness_of_each<'a>(
        groups: impl Iterator<Item = &'a Self>,
    ) -> impl Iterator<Item = (&'a Self, Option<(Duration, Duration)>)> {
        let lease = LeaseEnd::default();
        groups.map(move |it| (it, it.fresh_under(&lease).map(|(at, round_trip)| (it.age(at), round_trip))))
    }

    fn age(&self, fresh_at: Instant) -> Duration {
        fresh_at.elapsed() + self.missed_since(fresh_at)
    }

    /// How long the machine may have been suspended since a moment. Any forward step of the wall clock counts, so a
    /// copy is stale after one until it is confirmed again.
    pub(super) fn missed_since(&self, at: Instant) -> Duration {
        let mut missed = self.0.missed.lock().unwrap_or_else(PoisonError::into_inner);
        missed.since(at, (Instant::now(), self.0.router.guard().wall()))
    }

    fn compare_clocks(&self) {
        let mut missed = self.0.missed.lock().unwrap_or_else(PoisonError::into_inner);
        missed.note(Instant::now(), self.0.router.guard().wall());
    }

    /// When the copy last had all that was committed, and the round trip to its source.
    pub(crate) fn fresh_at(&self) -> Option<(Instant, Duration)> {
        self.fresh_under(&LeaseEnd::default())
    }

    fn fresh_under(&self, lease: &LeaseEnd) -> Option<(Instant, Duration)> {
        self.compare_clocks();
        let leased = self.leased_until(Instant::now(), lease)?;
        if self.is_superseded() {
            return None;
        }
        let quorum_confirmation = self.quorum_confirmation();
        let applied = self.applied_now();
        let mut heard = self.0.heard.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((confirmed, mut committed)) = quorum_confirmation {
            // A quorum of followers may have committed entries that are not yet on the leader's disk, and so are not
            // applied here.
            if planted(KnownBug::LeaderAlwaysFresh) {
                committed = 0;
            }
            // Record it, so that staleness stays known between losing leadership and hearing from the next leader.
            heard.record(confirmed, committed, applied);
        }
        Some((heard.last_fresh(applied)?.min(leased), heard.round_trip))
    }

    /// The staleness beyond what the distance to the leader explains. It distinguishes a broken link from a slow one.
    pub fn silence(&self) -> Option<Duration> {
        self.fresh_at().map(silence)
    }

    /// [`Self::staleness`] of the watch set alone: the records that lanes screen against. It stays low while the group
    /// is down, if the directory is reachable (see `vouched`).
    pub fn watch_staleness(&self) -> Option<Duration> {
        self.watch_fresh_at().map(|(at, _)| self.age(at)).min()
    }

    /// The same for [`Self::silence`].
    pub fn watch_silence(&self) -> Option<Duration> {
        self.watch_fresh_at().map(silence).min()
    }

    /// An upper bound on [`Self::watch_silence`], from the directory's watch marks alone. It is much cheaper.
    #[doc(hidden)]
    pub fn vouched_silence(&self) -> Option<Duration> {
        self.vouched_at().map(silence)
    }

    fn watch_fresh_at(&self) -> impl Iterator<Item = (Instant, Duration)> {
        self.fresh_at().into_iter().chain(self.vouched_at())
    }

    fn vouched_at(&self) -> Option<(Instant, Duration)> {
        let applied = self.applied_for_mark();
        let mut vouched = self.0.vouched.lock().unwrap_or_else(PoisonError::into_inner);
        vouched.last_fresh(applied).map(|at| (at, vouched.round_trip))
    }

    /// Records that a mirror's pull confirmed that nothing beyond `index` was committed when it was `sent`.
    pub(crate) fn pulled(&self, sent: Instant, index: u64, round_trip: Duration) {
        self.compare_clocks();
        let mut heard = self.0.heard.lock().unwrap_or_else(PoisonError::into_inner);
        heard.round_trip = round_trip;
        heard.record(sent, index, self.applied_now());
        self.0.was_confirmed.notify_one();
    }

    /// Whether the node's mirror is known to be of another log. Nothing may be answered from it.
    pub fn has_diverged(&self) -> bool {
        self.is_mirror() && self.upstream().has_diverged.load(std::sync::atomic::Ordering::SeqCst)
    }

    /// Resets the freshness of a copy that turned out to belong to another log.
    pub(crate) fn forget_freshness(&self) {
        for heard in [&self.0.heard, &self.0.vouched] {
            *heard.lock().unwrap_or_else(PoisonError::into_inner) = FreshnessTracker::default();
        }
    }

    /// Records that at time `at` the directory's watch mark for this group was `mark`. A copy that has applied that
    /// index had every acknowledged change to the watch set at that time.
    pub(crate) fn vouched(&self, at: Instant, mark: u64, round_trip: Duration) {
        self.compare_clocks();
        let applied = self.applied_for_mark();
        let mut vouched = self.0.vouched.lock().unwrap_or_else(PoisonError::into_inner);
        vouched.round_trip = round_trip;
        vouched.record(at, if planted(KnownBug::WatchMarkIgnored) { 0 } else { mark }, applied);
    }

    /// The highest committed index that a member acknowledged while this replica led. Its log must never fall below
    /// that.
    pub fn acknowledged_by(&self, node: NodeId) -> u64 {
        self.note_acknowledged(&self.status());
        self.0.acknowledged.lock().unwrap_or_else(PoisonError::into_inner).get(&node).copied().unwrap_or(0)
    }

    pub(crate) fn note_acknowledged(&self, status: &Status) {
        let mut acknowledged = self.0.acknowledged.lock().unwrap_or_else(PoisonError::into_inner);
        // Forget nodes that have left the group, since they may legitimately rejoin with an empty log.
        acknowledged.retain(|node, _| status.addresses.contains_key(node));
        for (node, matched) in &status.matched {
            let known = acknowledged.entry(*node).or_default();
            // Uncommitted entries may legitimately be truncated.
            *known = (*known).max(*matched.min(&status.committed));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn staleness_counts_from_the_last_applied_leader_message() {
        let (mut heard, begun) = (FreshnessTracker::default(), Instant::now());
        let at = |seconds| begun + Duration::from_secs(seconds);
        assert_eq!(heard.last_fresh(100), None, "nothing was ever heard");
        heard.record(at(1), 10, 4);
        assert_eq!(heard.last_fresh(4), None, "a replica with an unapplied backlog is not fresh");
        heard.record(at(2), 20, 9);
        assert_eq!(heard.last_fresh(9), None);
        assert_eq!(heard.last_fresh(10), Some(at(1)));
        heard.record(at(3), 20, 15);
        assert_eq!(heard.last_fresh(19), Some(at(1)), "what was committed then is not all applied");
        assert_eq!(heard.last_fresh(20), Some(at(3)), "the same commit, heard again later");
        heard.record(at(2), 20, 20);
        assert_eq!(heard.last_fresh(20), Some(at(3)), "an older message does not reduce the freshness");
    }

    #[test]
    fn a_past_commit_index_comes_from_the_first_later_message() {
        let (mut heard, begun) = (FreshnessTracker::default(), Instant::now());
        let at = |ms| begun + Duration::from_millis(ms);
        for (ms, committed) in [(0, 10), (1_000, 10), (1_050, 11), (2_000, 12), (1_500, 11), (3_000, 20)] {
            heard.record(at(ms), committed, 0);
        }
        let before = |ms| heard.committed_before(at(ms), Duration::from_secs(5));
        assert_eq!([6_000, 6_001, 7_001, 8_001].map(before), [Some(10), Some(12), Some(20), None]);
    }

    #[test]
    fn queue_overflow_overestimates_staleness() {
        let (mut heard, begun) = (FreshnessTracker::default(), Instant::now());
        for number in 0..2 * HEARD_MAX as u64 {
            heard.record(begun + Duration::from_secs(number), number + 1, 0);
        }
        let last = begun + Duration::from_secs(HEARD_MAX as u64 - 1);
        assert_eq!(heard.last_fresh(u64::MAX), Some(last));
    }
}
