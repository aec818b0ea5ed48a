//! The search side of one records group replica: answers from its indexes and its state. `indexing.rs` feeds the indexes from the
//! feed in the state, `hits.rs` judges what they find, `marks.rs` marks the hits that an override is about, `denied.rs` looks for what the
//! audit is told that the asker may not see, `again.rs` builds hits once more that were answered before, `late.rs` those that an island missed.
//!
//! NoMissedLookout rests on one order: first the view of both indexes, which cover the log up to `C`; then a view of the state,
//! applied up to `A >= C`, with the feed of `C..A`. A record is either in the index as of `C` or in that feed. The feed is
//! trimmed only up to what the index has committed, and the state says how far; a question that finds the feed trimmed
//! above its `C` takes a newer view of the index.

mod again;
mod denied;
mod hits;
mod indexing;
mod late;
mod marks;

use std::sync::Arc;
use std::time::Duration;

use model::access::admit::Hidden;
use model::audit::denied::DeniedRecord;
use model::ids::{GroupId, RecordId};
use model::known_bugs::{KnownBug, planted};
use model::record::{RecordKind, RecordState};
use model::screen::{Hit, Score};
use raft::group::Group;
use raft::machine::State;
use raft::routing::Share;
use raft::storage;
use search::{Compartments, Explained, IndexError, Met, Tables, Views};
use tokio::time::Instant;

use crate::records::{DATASET, Records};
use crate::runtime::env::Work;
use crate::runtime::error::ApiError;
use crate::screening::index_metrics::SearchMetrics;
use crate::screening::question::{Question, Search};
pub use again::Again;
pub use denied::denied_record;
pub use hits::{Judge, Kept};
pub use late::Lasted;

/// Attempts of a question to find index and feed without a gap.
const VIEW_ATTEMPTS: usize = 5;

/// The answers of one group, all of one moment.
pub struct GroupHits {
    pub group: GroupId,
    pub applied: u64,
    /// Of each question.
    pub hits: Vec<Vec<Hit>>,
    /// What the questions met and left out, of those of which the audit is to know it.
    pub denied: Vec<DeniedRecord>,
    /// When the hits were there, if it was looked for more after that.
    pub answered: Option<Instant>,
    /// Whether the group has more slots by now than it was asked about.
    pub has_gained: bool,
}

/// What the indexes found for each search of each question.
struct Indexed {
    views: Views,
    found: Vec<Vec<Met>>,
}

/// Why a record of a group comes up for a question, or does not.
pub struct RecordExplained {
    pub group: GroupId,
    pub version: u64,
    /// As it is displayed.
    pub name: String,
    pub in_force: bool,
    /// Whether the index covers its newest version.
    pub indexed: bool,
    pub applied: u64,
    /// The score from which it is a hit.
    pub threshold: Score,
    pub explained: Explained,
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
}

impl Replica {
    /// A replica over its indexes, which wait so long for company after a change: to take one record costs nearly as much as
    /// to take many.
    pub fn new(
        group: Group,
        index: Arc<Compartments>,
        tables: Arc<Tables>,
        records: Records,
        metrics: SearchMetrics,
        (work, linger): (Work, Duration),
    ) -> Self {
        let judge = Judge::new(group.id(), tables, records);
        Self(Arc::new(Inner { group, index, judge, metrics, work, linger }))
    }

    /// The log index that the search index covers.
    pub fn covered(&self) -> u64 {
        self.0.index.covered()
    }

    /// The log index that the state must have come to before it continues the indexes: after a crash one of them may be ahead.
    pub fn reaches(&self) -> u64 {
        self.0.index.reaches()
    }

    /// How many log entries are applied and not indexed.
    pub fn behind(&self) -> u64 {
        self.0.group.machine().progress().borrow().applied.saturating_sub(self.covered())
    }

    /// How many lookouts its index has, without those of level 4.
    pub fn lookouts(&self) -> u64 {
        let [(_, open), _] = self.0.index.views().counts();
        open
    }

    /// Sets the gauges of the index. It is not left to the indexer: one that hangs or fails would say for ever that it lacks nothing.
    pub fn measure(&self) {
        self.0.metrics.covers(self.0.group.id(), self.covered(), self.behind());
    }

    /// Whether questions by name are answered: the state has come to where the index is, and continues it.
    pub fn answers(&self) -> bool {
        let (covered, reaches) = (self.covered(), self.reaches());
        let found = self.0.group.read(|state| {
            let applied = state.position()?.applied.map_or(0, |id| id.index);
            Ok(state.feed_trimmed()? <= covered && reaches <= applied)
        });
        found.unwrap_or(false)
    }

    /// Everything in its share of this replica that the questions meet and their askers see, scored, above its threshold; the best of them, those marked
    /// that an override in force at the question's time is about.
    pub fn ask(&self, share: &Share, questions: &[Question], until: Instant) -> Result<GroupHits, ApiError> {
        for _ in 0..VIEW_ATTEMPTS {
            // Numbers are found in the state itself; only names need the index.
            let by_name =
                questions.iter().flat_map(|question| &question.searches).any(|search| search.query.name.is_some());
            let indexed = if by_name { Some(self.indexed(questions, until)?) } else { None };
            if let Some(answer) = share.read(|state| self.answer((share, state), questions, until, indexed))?? {
                return Ok(answer);
            }
        }
        let reason = "its search index is being rebuilt".to_string();
        Err(raft::error::GroupError::Unavailable { group: self.0.group.id(), reason }.into())
    }

    fn indexed(&self, questions: &[Question], until: Instant) -> Result<Indexed, ApiError> {
        let views = self.0.index.views();
        let waits = || Instant::now() < until;
        let failed = |error| match error {
            IndexError::GivenUp => self.0.judge.too_slow(),
            error => ApiError::Internal(error.to_string()),
        };
        let of_question = |question: &Question| {
            let searches = question.searches.iter();
            let found = searches.map(|Search { query, prepared, .. }| match query.name {
                None => Ok(Met::default()),
                Some(_) => views.met(prepared, question.cut.sought(), &waits).map_err(failed),
            });
            found.collect::<Result<_, _>>()
        };
        let found = questions.iter().map(of_question).collect::<Result<_, _>>()?;
        Ok(Indexed { views, found })
    }

    /// None: the state does not continue the index; take a newer view of it. The outer error is damage, which stops the node.
    fn answer(
        &self,
        (share, state): (&Share, State<'_>),
        questions: &[Question],
        until: Instant,
        indexed: Option<Indexed>,
    ) -> storage::Result<Result<Option<GroupHits>, ApiError>> {
        let applied = state.position()?.applied.map_or(0, |id| id.index);
        let mut found = vec![Vec::new(); questions.len()];
        let (mut queued, mut views) = (Vec::new(), None);
        if let Some(indexed) = indexed {
            let covered = indexed.views.covered();
            if state.feed_trimmed()? > covered || indexed.views.reaches() > applied {
                return Ok(Ok(None));
            }
            found = indexed.found;
            if !planted(KnownBug::QueueNotSearched) {
                queued.extend(state.feed(covered, usize::MAX)?.iter().map(|fed| fed.change.id));
            }
            self.0.metrics.pending(self.0.group.id(), queued.len());
            queued.sort_unstable();
            queued.dedup();
            views = Some(indexed.views);
        }
        let (mut hits, mut left_out) = (Vec::new(), Vec::new());
        for (question, found) in questions.iter().zip(found) {
            let (shown, hidden): (Vec<_>, Vec<_>) =
                found.into_iter().map(|Met { shown, hidden }| (shown, hidden)).unzip();
            match self.0.judge.hits(&state, question, until, shown, &queued)? {
                Ok(of_question) => hits.push(of_question),
                Err(error) => return Ok(Err(error)),
            }
            if question.tells_denied {
                left_out.push((question, hidden));
            }
        }
        let answered = (!left_out.is_empty()).then(Instant::now);
        let mut denied = Vec::new();
        for (question, hidden) in left_out {
            denied.extend(self.denied(&state, question, (hidden, views.as_ref()), &queued, until)?);
        }
        Ok(Ok(Some(GroupHits {
            group: share.id(),
            applied,
            hits,
            denied,
            answered,
            has_gained: share.has_gained(state)?,
        })))
    }

    /// Why a record comes up for a question, or does not, if there is one that the asker may see.
    pub fn explain(&self, share: &Share, id: RecordId, question: &Question) -> Result<RecordExplained, ApiError> {
        // The index first, then the state, as for an answer.
        let covered = self.covered();
        share.read(|state| {
            let record = state.record(DATASET, id)?.filter(|record| record.header.kind == RecordKind::Lookout);
            let Some(record) = record else { return Ok(Err(ApiError::NoRecord)) };
            let record = match question.cut.admit(Hidden::new(record)) {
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
                question.explain(list, (&opened.lookout, &opened.prepared), &self.0.judge.tables);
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
