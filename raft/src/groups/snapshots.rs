//! When a group takes a snapshot, and how much of its log it keeps: by the number of entries and by their bytes.
//!
//! A snapshot shares the state's files until compactions replace them, and then holds them alone. During a bulk load
//! each snapshot would soon be a full copy of the state, so one that has become costly is replaced and dropped early.

use std::time::Duration;

use tokio::time::Instant;

use super::{Groups, POLL_INTERVAL, SNAPSHOT_DEADLINE, Timings};
use crate::group::Group;
use crate::log_store::Sizes;

/// A purge waits until it drops this many entries, or a quarter of [`LogLimits::snapshot_bytes`].
const PURGED_AT_ONCE: u64 = 256;
/// How often the disk use of a replica's snapshots is measured.
const MEASURE_EVERY: Duration = Duration::from_secs(10);
/// A snapshot is costly once the files that it no longer shares exceed this fraction (1/n) of the state.
const OVERHEAD_SHARE: u64 = 4;

/// The limits on each group's log in bytes. [`Timings`] has those in entries, and whichever is reached first applies.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogLimits {
    /// Bytes of entries since the last snapshot after which the next one is taken.
    pub snapshot_bytes: u64,
    /// The least time from the start or the previous snapshot to one that only `snapshot_bytes` or a costly snapshot
    /// asks for. Each snapshot flushes the state and holds up writes briefly.
    pub snapshot_pause: Duration,
    /// Bytes of entries kept before a snapshot.
    pub keep_bytes: u64,
    /// A leader keeps up to this many instead, while a member lacks them.
    pub lagging_bytes: u64,
}

impl Default for LogLimits {
    fn default() -> Self {
        Self {
            snapshot_bytes: 16 << 20,
            snapshot_pause: Duration::from_secs(30),
            keep_bytes: 16 << 20,
            lagging_bytes: 256 << 20,
        }
    }
}

/// The indexes of a replica's log.
#[derive(Clone, Copy)]
struct Extent {
    purged: u64,
    snapshot: u64,
    applied: u64,
    /// On a leader: the last entry of the member that has the fewest.
    slowest: Option<u64>,
}

impl Extent {
    fn of(group: &Group) -> Self {
        let status = group.status();
        let slowest = status.matched.values().copied().min();
        Self { purged: status.purged, snapshot: status.snapshot, applied: status.applied, slowest }
    }
}

struct Policy {
    timings: Timings,
    limits: LogLimits,
}

impl Policy {
    fn is_snapshot_due(&self, log: Extent, sizes: &Sizes, since_last: Duration) -> bool {
        let is_large = sizes.between(log.snapshot, log.applied) >= self.limits.snapshot_bytes;
        log.applied.saturating_sub(log.snapshot) >= self.timings.snapshot_entries
            || (is_large && since_last >= self.limits.snapshot_pause)
    }

    fn is_costly(&self, overhead: u64, state_bytes: u64) -> bool {
        overhead > self.limits.snapshot_bytes.max(state_bytes / OVERHEAD_SHARE)
    }

    /// Whether a costly snapshot may be replaced now. Without a new entry, the same one would be used again.
    fn may_replace(&self, log: Extent, since_last: Duration) -> bool {
        log.applied > log.snapshot && since_last >= self.limits.snapshot_pause
    }

    async fn has_costly_snapshot(&self, group: &Group) -> bool {
        match group.machine().snapshot_overhead().await {
            Ok(overhead) => overhead > 0 && self.is_costly(overhead, group.machine().store().live_bytes()),
            Err(error) => {
                tracing::warn!(group = %group.id(), %error, "the disk use of snapshots was not measured");
                false
            }
        }
    }

    /// The index up to which the log should be purged now. The snapshot always covers it.
    fn purge_due(&self, log: Extent, sizes: &Sizes) -> Option<u64> {
        let keeping = |bytes| sizes.cut_keeping(bytes, log.snapshot);
        let unneeded = keeping(self.limits.keep_bytes).min(log.slowest.unwrap_or(u64::MAX));
        let by_bytes = unneeded.max(keeping(self.limits.lagging_bytes));
        let upto = log.snapshot.saturating_sub(self.timings.keep_entries).max(by_bytes);
        let is_large = sizes.between(log.purged, upto) > self.limits.snapshot_bytes / 4;
        (upto >= log.purged + PURGED_AT_ONCE || is_large).then_some(upto)
    }
}

impl Groups {
    /// Replaces the default limits. Only the first call has an effect.
    #[doc(hidden)]
    pub fn limit_logs(&self, limits: LogLimits) {
        self.0.log_limits.get_or_init(|| limits);
    }

    /// Takes a snapshot whenever enough has been applied since the last one, and purges the log behind it.
    /// [`Group::purge`] spares what a backup or the receiver of a snapshot needs. Runs until it is dropped.
    pub(super) async fn keep_snapshots(self, group: Group) {
        let (store, mut last_attempt) = (self.log_of(group.id()), Instant::now());
        let mut last_measured = last_attempt;
        loop {
            group.pause(POLL_INTERVAL).await;
            let limits = self.0.log_limits.get().copied().unwrap_or_default();
            let (policy, mut is_costly) = (Policy { timings: self.0.timings, limits }, false);
            if last_measured.elapsed() >= MEASURE_EVERY && !group.is_mirror() {
                last_measured = Instant::now();
                is_costly = policy.has_costly_snapshot(&group).await;
            }
            let (mut log, since_last) = (Extent::of(&group), last_attempt.elapsed());
            let is_due = store.with_sizes(|sizes| policy.is_snapshot_due(log, sizes, since_last));
            if is_due || (is_costly && policy.may_replace(log, since_last)) {
                match group.snapshot(SNAPSHOT_DEADLINE).await {
                    Ok(index) => tracing::info!(group = %group.id(), index, "snapshot taken"),
                    Err(error) => tracing::warn!(group = %group.id(), %error, "no snapshot was taken"),
                }
                (log, last_attempt) = (Extent::of(&group), Instant::now());
            }
            if is_costly && let Err(error) = group.machine().drop_superseded_snapshots().await {
                tracing::warn!(group = %group.id(), %error, "an earlier snapshot was not dropped");
            }
            if let Some(upto) = store.with_sizes(|sizes| policy.purge_due(log, sizes))
                && let Err(error) = group.purge(upto).await
            {
                tracing::warn!(group = %group.id(), %error, "the log was not purged");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};
    use std::sync::Arc;

    use model::base::ids::{ClusterId, GroupId, NodeId, Token};
    use model::base::time::{Clock, UnixMillis};
    use proto::transport::Tcp;

    use super::*;
    use crate::groups::StartError;
    use crate::metrics::{GroupMetrics, LogMetrics, PeerMetrics, Registry};
    use crate::network::{Ground, Router};
    use crate::storage::memory::MemoryEngine;
    use crate::types::Seeded;

    const MIB: usize = 1 << 20;

    fn policy() -> Policy {
        Policy { timings: Timings::default(), limits: LogLimits::default() }
    }

    /// Entries from 1 on, all of one size.
    fn entries(count: u64, bytes: usize) -> Sizes {
        let mut sizes = Sizes::default();
        (1..=count).for_each(|index| sizes.push(index, bytes));
        sizes
    }

    fn at(snapshot: u64, applied: u64) -> Extent {
        Extent { purged: 0, snapshot, applied, slowest: None }
    }

    struct Noon;

    impl Clock for Noon {
        fn now(&self) -> UnixMillis {
            UnixMillis(1_800_000_000_000)
        }
    }

    #[tokio::test]
    async fn a_running_group_cuts_its_log_by_bytes_alone() {
        let (registry, id) = (Registry::default(), GroupId::Audit(0));
        let metrics = PeerMetrics::new(&registry).expect("registers");
        let ground = Ground { network: Arc::new(Tcp), clock: Arc::new(Noon), metrics, start: 1 };
        let (me, address) = (NodeId(1), "127.0.0.1:1".to_string());
        let router = Router::new((ClusterId([1; 16]), Default::default()), me, Token([1; 16]), address.clone(), ground);
        let metrics =
            (LogMetrics::new(&registry).expect("registers"), GroupMetrics::new(&registry).expect("registers"));
        let engine = Arc::new(MemoryEngine::default());
        let started = async {
            let groups = Groups::start(&[id], engine, router, BTreeSet::new(), Timings::default(), metrics).await?;
            groups.initialise(&[id], &BTreeMap::from([(me, address)])).await?;
            Ok::<_, StartError>(groups)
        };
        let groups = Seeded::scope(1, started).await.expect("starts");
        groups.limit_logs(LogLimits {
            snapshot_bytes: 1,
            snapshot_pause: Duration::ZERO,
            keep_bytes: 0,
            lagging_bytes: 0,
        });
        // The leader's first entry exceeds these limits.
        let (group, begun) = (groups.get(id).expect("a replica"), Instant::now());
        while group.status().purged == 0 {
            assert!(begun.elapsed() < Duration::from_secs(60), "{:?}", group.status());
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        assert!(group.status().snapshot > 0);
    }

    #[test]
    fn large_entries_bring_a_snapshot_sooner_but_only_after_a_pause() {
        let sizes = entries(1_000, MIB);
        let is_due = |log, seconds| policy().is_snapshot_due(log, &sizes, Duration::from_secs(seconds));
        assert!(is_due(at(100, 116), 30));
        assert!(!is_due(at(100, 115), 30), "entries that are not applied do not count");
        assert!(!is_due(at(100, 1_000), 29));
    }

    #[test]
    fn a_snapshot_is_costly_beyond_a_quarter_of_a_large_state() {
        let is_costly = |overhead: u64, state: u64| policy().is_costly(overhead << 20, state << 20);
        assert_eq!([is_costly(100, 400), is_costly(101, 400)], [false, true]);
        assert_eq!([is_costly(16, 1), is_costly(17, 1)], [false, true]);
    }

    #[test]
    fn a_costly_snapshot_is_replaced_only_after_a_new_entry_and_a_pause() {
        let may_replace = |log, seconds| policy().may_replace(log, Duration::from_secs(seconds));
        assert!(may_replace(at(100, 101), 30));
        assert!(!may_replace(at(100, 100), 30) && !may_replace(at(100, 101), 29));
    }

    #[test]
    fn small_entries_are_cut_by_count() {
        let sizes = entries(10_000, 500);
        assert!(!policy().is_snapshot_due(at(0, 9_999), &sizes, Duration::MAX));
        assert!(policy().is_snapshot_due(at(0, 10_000), &sizes, Duration::ZERO));
        let due = |purged| policy().purge_due(Extent { purged, slowest: Some(5), ..at(10_000, 10_000) }, &sizes);
        assert_eq!([due(0), due(7_744), due(7_745)], [Some(8_000), Some(8_000), None]);
    }

    #[test]
    fn large_entries_are_kept_by_bytes_before_the_snapshot() {
        let sizes = entries(1_000, MIB);
        let due = |purged, snapshot| policy().purge_due(Extent { purged, ..at(snapshot, 1_000) }, &sizes);
        assert_eq!([due(0, 0), due(0, 100), due(79, 100), due(80, 100)], [None, Some(84), Some(84), None]);
        assert_eq!(due(100, 100), None);
    }

    #[test]
    fn a_leader_keeps_more_for_a_lagging_member_up_to_a_limit() {
        let sizes = entries(1_000, MIB);
        let due = |has| policy().purge_due(Extent { slowest: Some(has), ..at(1_000, 1_000) }, &sizes);
        assert_eq!([due(1_000), due(900), due(3)], [Some(984), Some(900), Some(744)]);
    }
}
