//! Reads of groups that may be on other nodes. A [`Query`] runs where the rows are and returns them still encrypted; the
//! node that answers the user filters and audits.

mod archive;
mod backup_ages;
mod call;
mod checks;
mod clocks;
mod coverage;
mod decision_copies;
mod index_rows;
mod inventory;
mod lane_check;
mod nearest_core;
mod probe;
mod progress;
mod record_search;
mod shard;
mod together;

use std::collections::BTreeMap;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::Duration;

use model::audit::archive::{Segment, SegmentRows};
use model::base::codec;
use model::base::ids::{GroupId, NodeId};
use model::cluster::slots::SlotSet;
use model::keys::data_key::DataKey;
use model::records::record::StoredRecord;
use proto::transport::BoxFuture;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::Semaphore;
use tokio::time::Instant;

pub(crate) use backup_ages::BACKUP_AGES;
#[doc(hidden)]
pub use backup_ages::BackupAges;
pub(crate) use call::{Call, Peer};
pub(crate) use checks::CHECK;
#[doc(hidden)]
pub use checks::Checker;
pub(crate) use clocks::CLOCKS;
pub(crate) use coverage::{Claim, POINTER_CLAIM};
pub(crate) use decision_copies::DECISION_COPIES;
#[doc(hidden)]
pub use decision_copies::{CopyOutcome, DecisionCopies};
pub(crate) use index_rows::INDEX_ROWS;
#[doc(hidden)]
pub use index_rows::IndexStep;
pub(crate) use inventory::INVENTORY;
#[doc(hidden)]
pub use inventory::Inventory;
#[doc(hidden)]
pub use lane_check::CoreReply;
pub(crate) use lane_check::LANE_CHECK;
#[doc(hidden)]
pub use nearest_core::CoreNode;
pub(crate) use nearest_core::LANE_PROBE;
pub(crate) use probe::PROBE;
pub use probe::Probe;
#[doc(hidden)]
pub use progress::SeenIndexes;
pub use shard::{Catalogue, LocalReplica, RemoteGroup, Shard};
pub(crate) use together::QUERIES;
#[doc(hidden)]
pub use together::query_each;

use crate::error::GroupError;
use crate::machine::State;
use crate::storage;

/// The maximum number of peers' heavy queries that run at once.
const HEAVY_MAX: usize = 4;

/// A read of one group at one moment. Its output must stay below 3 MiB.
pub trait Query: Serialize + DeserializeOwned + Send + Sync + 'static {
    /// Its name between nodes. A change to its fields or its output needs a new name.
    const NAME: &'static str;
    /// Whether it may scan or return much. If so, it stays off the threads and streams that serve lanes.
    const IS_HEAVY: bool;
    /// Whether it sees the archived years of an audit log.
    const READS_ARCHIVE: bool = false;
    type Output: Serialize + DeserializeOwned + Send + 'static;

    /// `state` has only the rows of `slots`.
    fn run(&self, state: State<'_>, slots: &SlotSet) -> storage::Result<Self::Output>;
}

/// Runs one type of query for a peer.
#[derive(Clone, Copy)]
pub struct Handler {
    pub name: &'static str,
    is_heavy: bool,
    run: Run,
    run_with_archive: Run,
}

type Run = fn(GroupId, State<'_>, &SlotSet, &[u8]) -> storage::Result<Result<Vec<u8>, GroupError>>;

impl Handler {
    pub const fn of<Q: Query>() -> Self {
        let run: Run = |group, state, slots, query| match decode::<Q>(group, query) {
            Ok(query) => Ok(encode(group, &archive::run_locally(&query, state, slots)?)),
            Err(error) => Ok(Err(error)),
        };
        let run_with_archive: Run = |group, state, slots, query| match decode::<Q>(group, query) {
            Ok(query) => Ok(encode(group, &query.run(state, slots)?)),
            Err(error) => Ok(Err(error)),
        };
        Self { name: Q::NAME, is_heavy: Q::IS_HEAVY, run, run_with_archive }
    }
}

/// What the groups need from their node to serve its peers.
pub trait Host: Send + Sync {
    fn handler(&self, name: &str) -> Option<Handler>;
    /// Whether a travel document is reported lost, stolen or revoked. True if that cannot be determined.
    fn is_reported(&self, document: &StoredRecord) -> bool;
    /// Whether a record's key was made after this node's copy of the directory.
    fn awaits_key(&self, _record: &StoredRecord) -> bool {
        false
    }
    /// Stores the audit keys that a node from before a restore sends with its spools, or says why not.
    #[doc(hidden)]
    fn adopt_keys(&self, _keys: Vec<DataKey>, _within: Duration) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async { Err("this host has no keys".to_string()) })
    }
    /// Answers an encoded offer of records by a node from before a restore, or says why not.
    #[doc(hidden)]
    fn take_back(&self, _from: model::base::ids::NodeId, _offer: Vec<u8>) -> BoxFuture<'_, Result<Vec<u8>, String>> {
        Box::pin(async { Err("this host takes no records".to_string()) })
    }
    /// Spools the decisions that another offline node of this port sends.
    #[doc(hidden)]
    fn store_decision_copies(&self, _from: NodeId, _copies: DecisionCopies) -> BoxFuture<'_, CopyOutcome> {
        Box::pin(async { CopyOutcome::OtherPort })
    }
    /// Answers an encoded check that a port relays, or says why it cannot. None if it denies the caller access.
    #[doc(hidden)]
    fn answer_lane_check(&self, _from: NodeId, _check: Vec<u8>) -> BoxFuture<'_, Result<Option<Vec<u8>>, String>> {
        Box::pin(async { Err("this host serves no lanes".to_string()) })
    }
    /// Loads a segment of an audit log's archive. It may block.
    fn segment(&self, _group: GroupId, _segment: &Segment) -> storage::Result<Arc<SegmentRows>> {
        Err(storage::StorageError::Archive("this host has none".into()))
    }
    /// Checks that the archive itself, not a cache, has a segment intact. It may block.
    fn check_segment(&self, group: GroupId, segment: &Segment) -> storage::Result<()>;
    /// The log index that a group's search index covers; 0 if there is none.
    fn indexed(&self, group: GroupId) -> u64;
    /// The recent steps of a group's indexer that end after a log index. None if the index does not get beyond it soon.
    #[doc(hidden)]
    fn index_steps(&self, _group: GroupId, _after: u64) -> BoxFuture<'_, Option<Vec<IndexStep>>> {
        Box::pin(async { None })
    }
    /// Answers an encoded search of a replica's record index, or says why not. It may block.
    #[doc(hidden)]
    fn search_records(
        &self,
        _group: GroupId,
        _among: (State<'_>, &SlotSet),
        _search: &[u8],
    ) -> storage::Result<Result<Vec<u8>, String>> {
        Ok(Err("this host has no record index".into()))
    }
    /// Runs work off the threads that carry Raft.
    fn offload(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'_, ()>;
}

/// What all groups of a node share.
pub(crate) struct Shared {
    /// Weak, because the host holds groups.
    pub host: OnceLock<Weak<dyn Host>>,
    pub heartbeat: Duration,
    pub recoveries: crate::group::Recoveries,
    pub hub: crate::mirror::Hub,
    backup_ages: OnceLock<backup_ages::Source>,
    checker: OnceLock<Weak<dyn Checker>>,
    repair_waits: Mutex<String>,
    claims: Mutex<coverage::Claims>,
    cores: Mutex<nearest_core::Survey>,
    started: Instant,
    heavy: Semaphore,
    /// A moving average of the time that light queries take, in microseconds.
    query_micros: AtomicU64,
    archive: Arc<Semaphore>,
    /// When each peer was last late or unreachable.
    suspects: Mutex<BTreeMap<NodeId, Instant>>,
}

impl Shared {
    pub fn new(heartbeat: Duration) -> Self {
        let (host, suspects, query_micros) = Default::default();
        Self {
            host,
            heartbeat,
            backup_ages: OnceLock::new(),
            checker: OnceLock::new(),
            repair_waits: Mutex::default(),
            claims: Mutex::default(),
            cores: Mutex::default(),
            recoveries: Default::default(),
            hub: Default::default(),
            started: Instant::now(),
            heavy: Semaphore::new(HEAVY_MAX),
            query_micros,
            archive: Semaphore::new(HEAVY_MAX).into(),
            suspects,
        }
    }

    /// The next multiple of a period. Tasks that wake together share one write to each peer.
    pub fn next_beat(&self, period: Duration) -> Instant {
        let period = (period.as_millis() as u64).max(1);
        self.started + Duration::from_millis((self.started.elapsed().as_millis() as u64 / period + 1) * period)
    }
}

pub(crate) fn encode(group: GroupId, value: &impl Serialize) -> Result<Vec<u8>, GroupError> {
    codec::bytes_of(value).map_err(|error| GroupError::Unavailable { group, reason: error.to_string() })
}

pub(crate) fn decode<T: DeserializeOwned>(group: GroupId, bytes: &[u8]) -> Result<T, GroupError> {
    codec::payload(bytes).map_err(|error| GroupError::Unavailable { group, reason: error.to_string() })
}
