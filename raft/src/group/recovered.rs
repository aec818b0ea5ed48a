//! The effect of a group's recovery on this node (decision 105): the earlier log is void. This is read from the
//! directory at each use, so a node stops trusting the old log as soon as it learns of the recovery.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock, PoisonError, Weak};
use std::time::Duration;

use model::base::ids::{GroupId, NodeId};
use model::cluster::feature::Feature;
use model::command::recovery::recoveries;
use proto::transport::BoxFuture;

use super::{Group, WeakGroup};
use crate::error::GroupError;
use crate::remote::Call;
use crate::types::Position;

/// The name of the call between nodes.
pub(crate) const RECOVERY: &str = "recovery";

/// Answers what other nodes ask while they plan or carry out a recovery.
#[doc(hidden)]
pub trait RecoveryPeer: Send + Sync {
    fn answer(self: Arc<Self>, group: GroupId, request: Vec<u8>) -> BoxFuture<'static, Result<Vec<u8>, GroupError>>;
}

/// For each group, the start of its log and whether its watch set may change.
type LogStarts = BTreeMap<GroupId, (u64, bool)>;

/// The first index of a recovery's log, and the source replica's position before it applied the uncommitted tail of the
/// old log. That tail may come from a deposed leader, so it can reach the watch mark (the log index of the last
/// acknowledged change to the watch set) and still lack acknowledged lookouts.
type Cap = (u64, Arc<Position>);

/// What all groups of a node share about recoveries.
#[derive(Default)]
pub(crate) struct Recoveries {
    pub directory: OnceLock<WeakGroup>,
    pub peer: OnceLock<Weak<dyn RecoveryPeer>>,
    /// Set only by tests.
    pub lease: OnceLock<Duration>,
    /// The recoveries last read from the directory, with its `Progress::powers` change counter at that time.
    known: Mutex<(Option<u64>, LogStarts)>,
    caps: Mutex<BTreeMap<GroupId, Cap>>,
}

impl Recoveries {
    pub fn set_cap(&self, group: GroupId, cap: Cap) {
        self.caps.lock().unwrap_or_else(PoisonError::into_inner).insert(group, cap);
    }

    /// The last position that is known to be committed, if a replica at this index has applied more.
    pub fn cap(&self, group: GroupId, applied: u64) -> Option<Arc<Position>> {
        let caps = self.caps.lock().unwrap_or_else(PoisonError::into_inner);
        let (first, committed) = caps.get(&group)?;
        (committed.index() < applied && applied < *first).then(|| committed.clone())
    }
}

impl Group {
    /// The directory group, if this is a group that can be recovered.
    pub(super) fn recovering_directory(&self) -> Option<Group> {
        self.shared().recoveries.directory.get().filter(|_| self.id().is_records())?.upgrade()
    }

    fn recovery(&self) -> Option<(u64, bool)> {
        let directory = self.recovering_directory()?;
        let powers = Some(directory.machine().progress_now().powers);
        let mut known = self.shared().recoveries.known.lock().unwrap_or_else(PoisonError::into_inner);
        // A read error can be ignored here, because an unreadable directory stops the node.
        if known.0 != powers
            && let Ok(all) = directory.read(|state| recoveries(state.0))
        {
            *known = (powers, all.into_iter().map(|it| (it.plan.group, (it.first, it.is_open))).collect());
        }
        known.1.get(&self.id()).copied()
    }

    /// The term and the index at which the group's log began after its last recovery; 0 if it had none.
    #[doc(hidden)]
    pub fn log_start(&self) -> u64 {
        self.recovery().map_or(0, |(first, _)| first)
    }

    /// Whether the copy that this node reads is from before the group's recovery.
    #[doc(hidden)]
    pub fn is_superseded(&self) -> bool {
        self.applied_now() < self.log_start()
    }

    fn cap(&self, applied: u64) -> Option<Arc<Position>> {
        self.shared().recoveries.cap(self.id(), applied).filter(|_| !self.is_mirror())
    }

    /// The index that is compared with the watch mark: the last applied one that is known to be committed.
    pub(crate) fn applied_for_mark(&self) -> u64 {
        let applied = self.applied_now();
        self.cap(applied).map_or(applied, |committed| committed.index())
    }

    /// A position of the copy that this node reads, without the uncommitted entries that a recovery has applied.
    #[doc(hidden)]
    pub fn committed_part(&self, position: Position) -> Position {
        self.cap(position.index()).map_or(position, Arc::unwrap_or_clone)
    }

    /// Refuses a term or an index of a log that a recovery has replaced.
    pub(crate) fn require_current(&self, position: u64) -> Result<(), GroupError> {
        match position >= self.log_start() {
            true => Ok(()),
            false => Err(self.unavailable("this is its log from before its recovery")),
        }
    }

    /// Reports the outcome as unknown if the write at `index` went to a log that a recovery has replaced. Such a write
    /// survives only if the copy that the recovery started from had it.
    pub(super) fn acknowledge(&self, index: u64) -> Result<(), GroupError> {
        let unknown = |_| GroupError::Unknown { group: self.id(), reason: "the group was recovered meanwhile".into() };
        self.require_current(index).map_err(unknown)
    }

    /// Fails while a recovery is not yet open for changes to the watch set. Until then, other nodes answer from mirrors
    /// of the old log, and would miss such a change.
    pub(super) fn require_open(&self) -> Result<(), GroupError> {
        match self.recovery() {
            Some((_, false)) => Err(self.unavailable("it is being recovered")),
            _ => Ok(()),
        }
    }

    /// Whether the directory's leader has confirmed, since this node started, that this replica was not replaced.
    /// Otherwise two old replicas that return together could elect one of themselves as leader.
    pub(super) fn is_known_to_be_current(&self) -> bool {
        let Some(directory) = self.recovering_directory() else { return true };
        let has_heard = !directory.machine().level().has(Feature::GroupRecovery) || directory.fresh_at().is_some();
        has_heard && self.machine().replica_position().index() >= self.log_start()
    }

    /// Asks the [`RecoveryPeer`] of any member, this node included.
    #[doc(hidden)]
    pub async fn ask_recovery_peer(
        &self,
        peer: (NodeId, String),
        request: Vec<u8>,
        deadline: Duration,
    ) -> Result<Vec<u8>, GroupError> {
        if peer.0 == self.router().me() {
            return self.answer_recovery(request).await;
        }
        let call = Call { name: RECOVERY, body: request.into(), is_bulk: true, hedge_after: deadline, deadline };
        self.hedged(vec![peer], call, &|reply| Ok(reply.to_vec())).await
    }

    pub(crate) async fn answer_recovery(&self, request: Vec<u8>) -> Result<Vec<u8>, GroupError> {
        let peer = self.shared().recoveries.peer.get().and_then(Weak::upgrade);
        peer.ok_or_else(|| self.unavailable("the node is starting"))?.answer(self.id(), request).await
    }
}
