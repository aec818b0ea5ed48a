//! Search over one replica of a records group, using its indexes and its state.
//!
//! The guarantee NoMissedLookout depends on this order: first take the view of both indexes (one for level 4 lookouts,
//! one for the rest), which cover the log up to `C`; then a view of the state, applied up to `A >= C`, with the feed
//! (the list of changed lookouts) of `C..A`. A record is either in the index as of `C` or in that feed. The feed is
//! trimmed only up to what the index has committed, and the state records how far. A query that finds the feed trimmed
//! above its `C` takes a newer view of the index.

mod again;
mod bar;
mod denied;
mod hits;
mod indexing;
mod joint;
mod late;
mod marks;
mod merging;
mod selection;
mod sharing;
mod switching;
mod trust;

use std::sync::atomic::AtomicU64;
use std::sync::{Arc, RwLock};
use std::time::Duration;

use model::access::admit::Hidden;
use model::base::ids::{GroupId, RecordId};
use model::records::record::{RecordKind, RecordState};
use model::screening::screen::Score;
use raft::group::Group;
use raft::routing::Share;
use search::{Compartments, Explained, Tables, Views};

use crate::records::{DATASET, Records};
use crate::runtime::env::Work;
use crate::runtime::error::ApiError;
use crate::screening::index_metrics::SearchMetrics;
use crate::screening::query::ScreeningQuery;
pub use again::RebuiltHits;
pub use denied::denied_record;
pub use hits::{Judge, Kept};
pub(crate) use joint::has_few_readings;
pub use joint::{GroupHits, ask_together, is_short};
pub use late::HistoricalHit;
use tokio::sync::{Notify, watch};
pub use trust::Doubt;

/// Why a record does or does not match a query.
pub struct RecordExplained {
    pub group: GroupId,
    pub version: u64,
    /// The display name.
    pub name: String,
    pub in_force: bool,
    /// Whether the index covers its newest version.
    pub indexed: bool,
    pub applied: u64,
    /// The score from which it is a hit.
    pub threshold: Score,
    pub explained: Explained,
}

/// How a replica's indexer runs.
#[derive(Clone, Copy)]
pub struct IndexerSettings {
    pub work: Work,
    /// How long it batches changes, because indexing one record costs nearly as much as many.
    pub linger: Duration,
}

/// One replica's indexes; clones share them.
#[derive(Clone)]
pub struct Replica(Arc<Inner>);

struct Inner {
    group: Group,
    index: Arc<Compartments>,
    judge: Judge,
    metrics: SearchMetrics,
    work: Work,
    linger: Duration,
    /// Ends the indexer's wait for more changes.
    hurry: Notify,
    /// Signalled after each of the indexer's steps.
    stepped: watch::Sender<()>,
    /// Wakes the merger.
    changed: Notify,
    /// The last purge whose deletions are committed to the index.
    purged: AtomicU64,
    /// While the index switches to another copy of the state: the serving copy's number, and the view that matches it.
    pinned: RwLock<Option<(u64, Views)>>,
    last_search: joint::LastSearch,
    sharing: sharing::Sharing,
    trust: trust::Trust,
}

impl Replica {
    pub fn new(
        group: Group,
        index: Arc<Compartments>,
        tables: Arc<Tables>,
        records: Records,
        metrics: SearchMetrics,
        IndexerSettings { work, linger }: IndexerSettings,
    ) -> Self {
        let judge = Judge::new(group.id(), tables, records);
        let (hurry, stepped, changed, purged, pinned, last_search, sharing) = Default::default();
        let trust = trust::Trust::new(index.reaches() > 0);
        Self(Arc::new(Inner {
            group,
            index,
            judge,
            metrics,
            work,
            linger,
            hurry,
            stepped,
            changed,
            purged,
            pinned,
            last_search,
            sharing,
            trust,
        }))
    }

    /// The log index that the search index covers.
    pub fn covered(&self) -> u64 {
        self.0.index.covered()
    }

    /// The log index that the state must have applied before it can be searched together with the indexes. After a
    /// crash, an index may be ahead of the state.
    pub fn reaches(&self) -> u64 {
        self.views().reaches()
    }

    /// How many log entries are applied and not indexed.
    pub fn behind(&self) -> u64 {
        self.0.group.machine().progress().borrow().applied.saturating_sub(self.covered())
    }

    /// How many lookouts its index has, without those of level 4.
    pub fn lookouts(&self) -> u64 {
        self.0.index.open_records()
    }

    /// Sets the index gauges. The indexer must not set them: if it hung or failed, they would show no lag forever.
    pub fn measure(&self) {
        self.0.metrics.covers(self.0.group.id(), self.covered(), self.behind());
    }

    /// Whether name queries can be answered: the state has caught up with the index, and agrees with it.
    pub fn answers(&self) -> bool {
        self.trusts_index() && self.continues(&self.views())
    }

    /// The error of a query that ran out of time.
    pub fn too_slow(&self) -> ApiError {
        self.0.judge.too_slow()
    }

    /// Why a record does or does not match a query. Fails if the record is absent or hidden from the caller.
    pub fn explain(
        &self,
        share: &Share,
        id: RecordId,
        screening: &ScreeningQuery,
    ) -> Result<RecordExplained, ApiError> {
        // Read the index before the state, as a query does.
        let covered = self.views().covered();
        share.read_watch(|state| {
            let record = state.record(DATASET, id)?.filter(|record| record.header.kind == RecordKind::Lookout);
            let Some(record) = record else { return Ok(Err(ApiError::NoRecord)) };
            let record = match screening.visibility.admit(Hidden::new(record)) {
                Ok(record) => record.into_inner(),
                Err(denial) => return Ok(Err(ApiError::Hidden(denial))),
            };
            let applied = state.position()?.applied.map_or(0, |id| id.index);
            let continues = state.feed_trimmed()? <= covered;
            let indexed = continues && !state.feed(covered, usize::MAX)?.iter().any(|fed| fed.change.id == id);
            let opened = match self.0.judge.open(&record) {
                Ok(opened) => opened,
                Err(error) => return Ok(Err(error)),
            };
            let list = record.header.source.as_ref().map(|source| &source.list);
            let (threshold, explained) =
                screening.explain(list, &opened.lookout, &opened.prepared, &self.0.judge.tables);
            Ok(Ok(RecordExplained {
                group: share.id(),
                version: record.header.version,
                name: opened.lookout.display_name().to_string(),
                in_force: record.header.state == RecordState::Active,
                indexed,
                applied,
                threshold,
                explained,
            }))
        })?
    }
}
