//! Limits what a lane waits for from other nodes (decision 88).

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use model::base::ids::{GroupId, RecordId};
use raft::error::GroupError;
use raft::group::Group;
use raft::remote::Query;
use raft::routing::{Routing, Share};
use tokio::time::{Instant, timeout_at};

use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::shards::{LOCAL_AGE_MAX, Shards};

/// How long a lane waits for other nodes, in addition to their network latency.
pub const LANE_WAIT: Duration = Duration::from_secs(1);
/// A difference in latency up to this does not lengthen the wait.
const DISTANCE_STEP: Duration = Duration::from_millis(2);
/// If a group's staleness is below this, it also stands for the staleness of the group's watch set, which is never
/// higher. That saves looking up the latter.
const AGE_STEP: Duration = Duration::from_secs(1);

/// What a distant node keeps for the audit event, besides the round trip to its log.
pub(crate) const AUDIT_TIME: Duration = Duration::from_millis(150);

/// How long to wait for a sign that a group is up: `SILENT_WAIT` if it has fallen silent, and `UNHEARD_WAIT` if this
/// node has never heard from it.
const SILENT_WAIT: Duration = Duration::from_millis(250);
const UNHEARD_WAIT: Duration = Duration::from_secs(2);

/// Records that a request found all groups' replicas fresh, so that its later steps need not check each group again.
#[derive(Clone)]
pub struct Fresh {
    routing: Arc<Routing>,
    /// The staleness of the oldest watch set.
    age: Duration,
}

impl Fresh {
    /// A bound on [`Shards::copy_age`] for one of a routing's shares. None if the routing or the share's copy has
    /// changed since the check.
    pub fn age_of(&self, routing: &Arc<Routing>, share: &Share) -> Option<Duration> {
        (Arc::ptr_eq(&self.routing, routing) && share.is_unchanged()).then_some(self.age)
    }
}

/// The records groups that one request can read beyond their watch sets, and until when.
#[derive(Clone)]
pub struct Reach {
    pub routing: Arc<Routing>,
    /// The groups that are not asked.
    pub missing: BTreeSet<GroupId>,
    /// Whether a lane goes on without history and issuer records.
    pub may_defer: bool,
    /// None without a layout, on an island, or if a group was missing from the start.
    pub fresh: Option<Fresh>,
    /// The time limit for reads from other nodes. None if the cluster has no layout (partial replication), because
    /// every read is local then.
    until: Option<Instant>,
    /// Shared by the clones, with which a request reads further pages.
    met_damage: Arc<AtomicBool>,
}

/// Whether a group's leader was heard recently.
pub fn is_up(group: &Group) -> bool {
    group.staleness().is_some_and(|age| age <= LOCAL_AGE_MAX)
}

pub fn out_of_reach(group: GroupId) -> ApiError {
    GroupError::Unavailable { group, reason: "this node cannot reach it".into() }.into()
}

/// The part of a request's remaining time that its reads may take: a third, or more if two round trips need that and the
/// audit event still fits.
fn time_for_reads(left: Duration, round_trip: Duration) -> Duration {
    let two_rounds = round_trip.saturating_mul(9) / 4;
    (left / 3).max(two_rounds.min(left.saturating_sub(round_trip).saturating_sub(AUDIT_TIME)))
}

impl Shards {
    /// Refuses a new record before anything is proposed, if its group is down while another records group is up.
    pub async fn refuse_group_down(&self, admitted: &Admitted, record: RecordId) -> Result<(), ApiError> {
        let routing = self.routing()?;
        let Ok(group) = routing.holder(record.slot()).map(Share::group) else { return Ok(()) };
        if is_up(group) || !routing.shares().any(|share| is_up(share.group())) {
            return Ok(());
        }
        let wait = if group.staleness().is_some() { SILENT_WAIT } else { UNHEARD_WAIT };
        let (wait, _parked) = (wait.min(admitted.left()? / 2), admitted.park());
        Box::pin(group.linearize(wait)).await.map(drop).map_err(|_| ApiError::GroupDown(group.id()))
    }

    /// Determines which groups a request can read, and for how long: `wait` plus network latency, but no longer than
    /// `time_for_reads` allows.
    pub fn reach(&self, admitted: &Admitted, wait: Duration) -> Result<Reach, ApiError> {
        let mut reach = Reach {
            routing: self.routing()?,
            missing: BTreeSet::new(),
            may_defer: false,
            fresh: None,
            until: None,
            met_damage: Arc::default(),
        };
        let Some(layout) = self.groups.layout()? else { return Ok(reach) };
        let (mut distance, mut oldest, mut farthest) = (Duration::ZERO, Duration::ZERO, Duration::ZERO);
        for (group, heard) in Group::staleness_of_each(reach.routing.shares().map(Share::group)) {
            let heard = heard.filter(|(age, _)| *age <= LOCAL_AGE_MAX);
            let Some((age, round_trip)) = heard.filter(|_| !(admitted.on_island && group.is_mirror())) else {
                reach.missing.insert(group.id());
                continue;
            };
            if round_trip > farthest && group.is_mirror() {
                farthest = round_trip;
            }
            // Network latency accounts for at most two round trips.
            if age.min(round_trip.saturating_mul(2)) > distance + DISTANCE_STEP {
                distance = distance.max(age.saturating_sub(group.silence().unwrap_or(age)));
            }
            oldest =
                oldest.max(if age < AGE_STEP { age } else { group.watch_staleness().map_or(age, |it| it.min(age)) });
        }
        if reach.missing.is_empty() && !admitted.on_island {
            reach.fresh = Some(Fresh { routing: reach.routing.clone(), age: oldest });
        }
        reach.may_defer = !layout.requires_issuer_record;
        reach.until = Some(Instant::now() + (wait + distance).min(time_for_reads(admitted.left()?, farthest)));
        Ok(reach)
    }
}

impl Reach {
    pub fn is_sharded(&self) -> bool {
        self.until.is_some()
    }

    /// Notes a row that is damaged, or a record that cannot be decrypted.
    pub(crate) fn note_damage(&self, error: &ApiError) {
        if !self.met_damage.swap(true, Ordering::Relaxed) {
            tracing::warn!(%error, "a lane cannot read a record");
        }
    }

    /// Whether a record was unreadable. A recheck would fail on it too, so the lane cannot defer that read.
    pub(crate) fn met_damage(&self) -> bool {
        self.met_damage.load(Ordering::Relaxed)
    }

    /// Runs `work`, and cancels it when the time limit passes.
    pub async fn within<T, E>(&self, work: impl Future<Output = Result<T, E>>) -> Result<T, ApiError>
    where
        ApiError: From<E>,
    {
        let done = match self.until {
            Some(until) => timeout_at(until, work).await.ok(),
            None => Some(work.await),
        };
        done.map_or(Err(ApiError::Deadline), |result| result.map_err(<ApiError as From<E>>::from))
    }

    /// Like `within`, for a first attempt, which leaves half of the time for a second.
    pub async fn within_half<T>(&self, work: impl Future<Output = Result<T, ApiError>>) -> Result<T, ApiError> {
        let Some(until) = self.until else { return work.await };
        let half = until - until.saturating_duration_since(Instant::now()) / 2;
        timeout_at(half, work).await.unwrap_or(Err(ApiError::Deadline))
    }

    /// Like `within`, for work that needs every group. It is not started if one is missing.
    pub async fn of_all<T>(&self, work: impl Future<Output = Result<T, ApiError>>) -> Result<T, ApiError> {
        match self.missing.first() {
            Some(group) => Err(out_of_reach(*group)),
            None => self.within(work).await,
        }
    }

    /// Runs a query on a share, unless it is missing.
    pub async fn query<Q: Query>(&self, share: &Share, query: Q) -> Result<Q::Output, ApiError> {
        if self.missing.contains(&share.id()) {
            return Err(out_of_reach(share.id()));
        }
        self.within(share.query(&query)).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distant_reads_get_two_rounds_if_the_audit_event_still_fits() {
        let ms = Duration::from_millis;
        for (left, round_trip, reads) in
            [(1_800, 0, 600), (1_800, 200, 600), (1_800, 400, 900), (1_800, 600, 1_050), (600, 600, 200)]
        {
            assert_eq!(time_for_reads(ms(left), ms(round_trip)), ms(reads), "{left} ms left, {round_trip} ms away");
        }
    }
}
