//! How old a replica's copy is, and what the others were seen to have.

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

/// Messages of a leader that wait until their commit is applied here.
const HEARD_MAX: usize = 256;
/// The past commit indexes that are kept, and the least time between two. They span more than a local read may be stale.
const PAST_MAX: usize = 64;
const PAST_STEP: Duration = Duration::from_millis(100);

/// The most staleness that is put down to distance. An island must open before its replica is too old to decide on access.
const DISTANCE_MAX: Duration =
    Duration::from_millis(model::base::limits::DECISION_VALID_MS - model::cluster::island::ALONE_MS);

/// A group that may be gone.
pub(crate) struct WeakGroup(Weak<Inner>);

impl WeakGroup {
    /// The group, while it is there.
    pub fn upgrade(&self) -> Option<Group> {
        self.0.upgrade().map(Group)
    }

    /// What a message of this leader says of the age of the receiver's copy.
    pub fn freshness(&self, receiver: NodeId, round_trip: Duration) -> Option<peer::Freshness> {
        let group = self.upgrade()?;
        // Its own commit, and not the one in openraft's message: that was made earlier, and may know less than the quorum's
        // word that the age is counted from.
        let (confirmed, committed) = group.led()?;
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

/// What a leader's messages say of the age of this copy.
#[derive(Default)]
pub(super) struct Heard {
    /// Messages whose commit is not applied here yet: when they were sent at the earliest, and what was committed then.
    waiting: VecDeque<(Instant, u64)>,
    /// When the newest message was sent whose commit is applied here.
    fresh: Option<Instant>,
    /// Recent moments, oldest first, each with an index beyond which nothing was committed then.
    past: VecDeque<(Instant, u64)>,
    /// To the leader, as it measured it.
    round_trip: Duration,
}

impl Heard {
    /// Until `at` nothing was committed beyond this index.
    fn heard(&mut self, at: Instant, committed: u64, applied: u64) {
        match self.past.back_mut() {
            Some(last) if last.1 == committed => last.0 = last.0.max(at),
            Some(last) if at < last.0 + PAST_STEP => {}
            _ => self.past.push_back((at, committed)),
        }
        self.past.drain(..self.past.len().saturating_sub(PAST_MAX));
        let full = self.waiting.len() >= HEARD_MAX;
        match self.waiting.back_mut() {
            Some(last) if last.1 == committed => last.0 = last.0.max(at),
            // Left out while too many wait, which makes the copy look older than it is and never younger.
            _ if full => {}
            _ => self.waiting.push_back((at, committed)),
        }
        self.take(applied);
    }

    /// An index beyond which nothing was committed at `age` before `now`.
    fn committed_before(&self, now: Instant, age: Duration) -> Option<u64> {
        self.past.iter().find(|(at, _)| now.saturating_duration_since(*at) <= age).map(|(_, committed)| *committed)
    }

    /// When the copy was last known to have everything that was committed.
    fn take(&mut self, applied: u64) -> Option<Instant> {
        while let Some((at, _)) = self.waiting.front().filter(|(_, committed)| *committed <= applied) {
            self.fresh = self.fresh.max(Some(*at));
            self.waiting.pop_front();
        }
        self.fresh
    }
}

fn silence((fresh_at, round_trip): (Instant, Duration)) -> Duration {
    fresh_at.elapsed().saturating_sub(round_trip.saturating_mul(2).min(DISTANCE_MAX))
}

impl Group {
    pub(crate) fn applied_now(&self) -> u64 {
        self.0.machine.progress_now().applied
    }

    /// A leader's message was taken. After the moment that it gives back a quorum confirmed the leader: a message that waited on
    /// its way, a leader that was deposed without noticing, or one whose clock stood still, makes no copy look fresh.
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
            heard.heard(now, 0, u64::MAX);
            return;
        }
        at.into_iter().for_each(|at| heard.heard(at, freshness.committed, self.applied_now()));
        self.0.was_confirmed.notify_one();
    }

    /// Whether the copy had not applied a commit that it has heard of, when its age was last taken.
    pub(crate) fn awaits_commit(&self) -> bool {
        !self.0.heard.lock().unwrap_or_else(PoisonError::into_inner).waiting.is_empty()
    }

    /// Ends once a leader's message or a pull has confirmed the copy since the last call. One task may wait for it.
    pub(crate) async fn confirmed_again(&self) {
        self.0.was_confirmed.notified().await;
    }

    /// The group, for whom it must not keep alive.
    pub(crate) fn downgrade(&self) -> WeakGroup {
        WeakGroup(Arc::downgrade(&self.0))
    }

    /// Leading: when it sent what a quorum has confirmed, and up to where all lies that was committed until then.
    fn led(&self) -> Option<(Instant, u64)> {
        self.with_metrics(|metrics| self.led_by(metrics))
    }

    fn led_by(&self, metrics: &Metrics) -> Option<(Instant, u64)> {
        // A new leader knows all that was committed once an entry of its own is applied. Its term alone does not tell: one
        // term may see two leaders, of which the second takes the place of the first.
        let me = self.0.router.me().0;
        let is_own = |id: &LogId| id.leader_id.term == metrics.current_term && id.leader_id.node_id == me;
        if metrics.state != ServerState::Leader || !metrics.last_applied.as_ref().is_some_and(is_own) {
            return None;
        }
        let mut voters = metrics.membership_config.membership().get_joint_config().iter().flatten();
        let alone = voters.next().is_some_and(|first| voters.all(|other| other == first));
        // The clock is read first, so that what is given back is not later than what openraft noted.
        let now = Instant::now();
        let confirmed = if alone { now } else { now.checked_sub(metrics.last_quorum_acked?.elapsed())? };
        let committed = metrics.cluster_committed.or(metrics.local_committed).map_or(0, |id| id.index);
        Some((confirmed, committed))
    }

    /// How old this replica's copy may be: the time since a leader's word of what was committed, all of which is applied
    /// here; leading, since a quorum's word. None: never since the start. A replica that was removed from its group learns
    /// of it by this alone.
    pub fn staleness(&self) -> Option<Duration> {
        Some(self.age(self.fresh_at()?.0))
    }

    /// An index that no entry exceeds which was committed more than `age` ago. None if the copy may be older than that.
    pub(crate) fn committed_before(&self, age: Duration) -> Option<u64> {
        self.staleness().filter(|staleness| *staleness <= age)?;
        self.0.heard.lock().unwrap_or_else(PoisonError::into_inner).committed_before(Instant::now(), age)
    }

    /// [`Self::staleness`], and the round trip to the copy's source.
    #[doc(hidden)]
    pub fn staleness_and_round_trip(&self) -> Option<(Duration, Duration)> {
        self.fresh_at().map(|(at, round_trip)| (self.age(at), round_trip))
    }

    /// The same for several groups of one node, which share one look at the directory.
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

    /// How long the machine may have been suspended since a moment. Any forward step of the wall clock counts, so a copy is stale
    /// after one until it is confirmed again.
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
        let led = self.led();
        let applied = self.applied_now();
        let mut heard = self.0.heard.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((confirmed, mut committed)) = led {
            // A quorum of the others may have committed what its own disk does not have yet, and what so is not applied here.
            if planted(KnownBug::LeaderAlwaysFresh) {
                committed = 0;
            }
            // Kept: when it leads no more, the copy is as old as it was then, and not unknown until the next leader speaks.
            heard.heard(confirmed, committed, applied);
        }
        Some((heard.take(applied)?.min(leased), heard.round_trip))
    }

    /// The staleness beyond what the distance to the leader explains. It tells a cut line from a long one.
    pub fn silence(&self) -> Option<Duration> {
        self.fresh_at().map(silence)
    }

    /// [`Self::staleness`] of the watch set alone. It stays low while the group is down, if the directory is in reach.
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
        vouched.take(applied).map(|at| (at, vouched.round_trip))
    }

    /// A pull that was sent at a moment has confirmed that nothing was committed beyond an index.
    pub(crate) fn pulled(&self, sent: Instant, index: u64, round_trip: Duration) {
        self.compare_clocks();
        let mut heard = self.0.heard.lock().unwrap_or_else(PoisonError::into_inner);
        heard.round_trip = round_trip;
        heard.heard(sent, index, self.applied_now());
        self.0.was_confirmed.notify_one();
    }

    /// Whether the node's mirror is known to be of another log. Nothing may be answered from it.
    pub fn has_diverged(&self) -> bool {
        self.is_mirror() && self.upstream().has_diverged.load(std::sync::atomic::Ordering::SeqCst)
    }

    /// The copy turned out to be of another log, so it never was fresh.
    pub(crate) fn forget_freshness(&self) {
        for heard in [&self.0.heard, &self.0.vouched] {
            *heard.lock().unwrap_or_else(PoisonError::into_inner) = Heard::default();
        }
    }

    /// The directory had this watch mark at a moment.
    pub(crate) fn vouched(&self, at: Instant, mark: u64, round_trip: Duration) {
        self.compare_clocks();
        let applied = self.applied_for_mark();
        let mut vouched = self.0.vouched.lock().unwrap_or_else(PoisonError::into_inner);
        vouched.round_trip = round_trip;
        vouched.heard(at, if planted(KnownBug::WatchMarkIgnored) { 0 } else { mark }, applied);
    }

    /// What a member was seen to have of the committed log while this replica led; it must never have less again.
    pub fn acknowledged_by(&self, node: NodeId) -> u64 {
        self.note_acknowledged(&self.status());
        self.0.acknowledged.lock().unwrap_or_else(PoisonError::into_inner).get(&node).copied().unwrap_or(0)
    }

    pub(crate) fn note_acknowledged(&self, status: &Status) {
        let mut acknowledged = self.0.acknowledged.lock().unwrap_or_else(PoisonError::into_inner);
        // A node that has left may come back empty.
        acknowledged.retain(|node, _| status.addresses.contains_key(node));
        for (node, matched) in &status.matched {
            let known = acknowledged.entry(*node).or_default();
            // What is not committed may lawfully go again.
            *known = (*known).max(*matched.min(&status.committed));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_is_as_old_as_the_last_word_that_it_has_applied() {
        let (mut heard, begun) = (Heard::default(), Instant::now());
        let at = |seconds| begun + Duration::from_secs(seconds);
        assert_eq!(heard.take(100), None, "nothing was ever heard");
        heard.heard(at(1), 10, 4);
        assert_eq!(heard.take(4), None, "a backlog that only begins to arrive makes nothing fresh");
        heard.heard(at(2), 20, 9);
        assert_eq!(heard.take(9), None);
        assert_eq!(heard.take(10), Some(at(1)));
        heard.heard(at(3), 20, 15);
        assert_eq!(heard.take(19), Some(at(1)), "what was committed then is not all applied");
        assert_eq!(heard.take(20), Some(at(3)), "the same commit, heard again later");
        heard.heard(at(2), 20, 20);
        assert_eq!(heard.take(20), Some(at(3)), "an older word takes nothing back");
    }

    #[test]
    fn a_past_commit_index_is_that_of_the_first_word_since_then() {
        let (mut heard, begun) = (Heard::default(), Instant::now());
        let at = |ms| begun + Duration::from_millis(ms);
        for (ms, committed) in [(0, 10), (1_000, 10), (1_050, 11), (2_000, 12), (1_500, 11), (3_000, 20)] {
            heard.heard(at(ms), committed, 0);
        }
        let before = |ms| heard.committed_before(at(ms), Duration::from_secs(5));
        assert_eq!([6_000, 6_001, 7_001, 8_001].map(before), [Some(10), Some(12), Some(20), None]);
    }

    #[test]
    fn what_does_not_fit_makes_the_copy_look_older() {
        let (mut heard, begun) = (Heard::default(), Instant::now());
        for number in 0..2 * HEARD_MAX as u64 {
            heard.heard(begun + Duration::from_secs(number), number + 1, 0);
        }
        let last = begun + Duration::from_secs(HEARD_MAX as u64 - 1);
        assert_eq!(heard.take(u64::MAX), Some(last));
    }
}
