//! Scores stored records for a query. The search index, the number tokens and the feed (the changes that are not
//! indexed yet) only select the candidates.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use model::access::admit::Hidden;
use model::base::ids::{GroupId, RecordId, Token};
use model::base::known_bugs::{KnownBug, planted};
use model::identity::written::reversed_plate_keys;
use model::records::life::Presence;
use model::records::lookout::Lookout;
use model::records::record::{RecordKind, RecordState, StoredRecord};
use model::screening::overrides::StoredOverride;
use model::screening::screen::{Evidence, Hit, Score};
use raft::machine::State;
use raft::storage;
use search::grade::{Grade, Grader};
use search::{
    Candidate, NameFound, PreparedRecord, RowMatch, RowName, Scored, Scorer, Tables, WordTeller, is_candidate,
};
use tokio::time::Instant;

use super::selection::{Failure, Selection};
use crate::records::{DATASET, Records};
use crate::runtime::error::ApiError;
use crate::screening::query::{ScreeningQuery, Search};

/// Decrypted records kept in memory.
const OPENED_MAX: usize = 8_192;

/// Read access to one snapshot of a group's lookouts and overrides, as scoring needs it.
pub trait Kept {
    /// A lookout that is in force.
    fn in_force(&self, id: RecordId) -> storage::Result<Option<Hidden<StoredRecord>>>;
    /// The records that hold a number.
    fn with_token(&self, token: Token) -> storage::Result<Vec<RecordId>>;
    /// The overrides of a record.
    fn overrides(&self, id: RecordId) -> storage::Result<Vec<StoredOverride>>;
}

impl Kept for State<'_> {
    fn in_force(&self, id: RecordId) -> storage::Result<Option<Hidden<StoredRecord>>> {
        let in_force = |record: &StoredRecord| {
            let header = &record.header;
            header.kind == RecordKind::Lookout
                && (header.state == RecordState::Active || planted(KnownBug::RemovedIsStillFound))
        };
        Ok(self.record(DATASET, id)?.filter(in_force).map(Hidden::new))
    }

    fn with_token(&self, token: Token) -> storage::Result<Vec<RecordId>> {
        let found = State::with_token(self, token, usize::MAX)?;
        Ok(found.into_iter().filter(|(dataset, _)| *dataset == DATASET).map(|(_, id)| id).collect())
    }

    fn overrides(&self, id: RecordId) -> storage::Result<Vec<StoredOverride>> {
        State::overrides(self, DATASET, id)
    }
}

/// A record, decrypted and prepared for scoring.
pub struct Opened {
    version: u64,
    pub lookout: Lookout,
    pub prepared: Arc<PreparedRecord>,
}

/// A decrypted lookout with the words of its names, either prepared from the record or taken from its index row.
enum Listed {
    Prepared(Arc<Opened>),
    Indexed(Box<(Lookout, RowName)>),
}

impl Listed {
    fn lookout(&self) -> &Lookout {
        match self {
            Self::Prepared(opened) => &opened.lookout,
            Self::Indexed(indexed) => &indexed.0,
        }
    }

    fn grade(&self, grader: &Grader<'_>, scored: &Scored) -> Grade {
        match self {
            Self::Prepared(opened) => grader.grade(&opened.lookout, &opened.prepared, scored),
            Self::Indexed(indexed) => grader.grade_row(&indexed.0, &indexed.1, scored),
        }
    }
}

/// Scores records, and caches those that it had to prepare.
pub struct Judge {
    pub group: GroupId,
    pub tables: Arc<Tables>,
    pub records: Records,
    opened: Mutex<BTreeMap<RecordId, Arc<Opened>>>,
}

/// A hit and its grounds.
pub(super) struct Judged {
    pub(super) hit: Hit,
    pub(super) grounds: Grounds,
}

/// The evidence for a hit.
pub(super) struct Grounds {
    /// The index of the search that scored it.
    pub search: usize,
    listed: Listed,
    name: Option<NameFound>,
}

impl Grounds {
    pub fn lookout(&self) -> &Lookout {
        self.listed.lookout()
    }

    /// Adds the word matches to the hit's evidence.
    pub fn tell(&self, teller: &mut WordTeller<'_>, evidence: &mut [Evidence]) {
        match &self.listed {
            Listed::Prepared(opened) => teller.tell(&opened.lookout, &opened.prepared, self.name.as_ref(), evidence),
            Listed::Indexed(indexed) => teller.tell_row(&indexed.0, &indexed.1, self.name.as_ref(), evidence),
        }
    }
}

/// A running search of a query.
pub(super) struct Judging<'a> {
    screening: &'a ScreeningQuery,
    pub search: &'a Search,
    search_index: usize,
    pub scorer: Scorer<'a>,
}

impl<'a> Judging<'a> {
    /// One for each search.
    pub fn all(screening: &'a ScreeningQuery, tables: &'a Tables) -> Vec<Self> {
        let new = |(search_index, search): (usize, &'a Search)| Self {
            screening,
            search,
            search_index,
            scorer: Scorer::new(&search.query, &search.prepared, tables),
        };
        screening.searches.iter().enumerate().map(new).collect()
    }
}

/// The records of one group at one moment.
pub(super) struct Source<'a> {
    pub judge: &'a Judge,
    pub kept: &'a dyn Kept,
    /// The records that changed since its index view, sorted.
    pub queued: &'a [RecordId],
    /// Whether the index and the feed already supply the matches by number, so that no token is looked up in the state.
    pub is_indexed: bool,
}

impl Source<'_> {
    /// Adds unindexed records to a search's candidates, without duplicates and ordered by highest possible score.
    pub fn candidates(&self, search: &Search, mut all: Vec<Candidate>) -> storage::Result<Vec<Candidate>> {
        let best = |id| Candidate { id, most: Score::MAX };
        if !self.is_indexed {
            let ring = self.judge.records.keys().ring();
            let reversed = search.query.plate.as_deref().map(reversed_plate_keys).unwrap_or_default();
            for key in search.prepared.number_keys().iter().chain(&reversed) {
                all.extend(self.kept.with_token(ring.token(key))?.into_iter().map(best));
            }
        }
        all.extend(self.queued.iter().copied().map(best));
        all.sort_unstable_by_key(|candidate| (Reverse(candidate.most), candidate.id));
        let mut seen = BTreeSet::new();
        all.retain(|candidate| seen.insert(candidate.id));
        Ok(all)
    }
}

impl Judge {
    pub fn new(group: GroupId, tables: Arc<Tables>, records: Records) -> Self {
        Self { group, tables, records, opened: Mutex::default() }
    }

    /// The matches among given records, without an index; see [`Selection::add_stored`].
    pub fn hits(
        &self,
        kept: &impl Kept,
        screening: &ScreeningQuery,
        until: Instant,
        found: Vec<Vec<Candidate>>,
        queued: &[RecordId],
    ) -> storage::Result<Result<Vec<Hit>, ApiError>> {
        let sources = [Source { judge: self, kept, queued, is_indexed: false }];
        let mut selection = Selection::new(screening, &sources, until);
        Failure::split(selection.add_stored(&found).and_then(|()| Ok(selection.finish()?.0)))
    }

    /// Scores a record for a query, and returns it if it matches. `row` is how its index row matched.
    pub(super) fn judge(
        &self,
        judging: &mut Judging<'_>,
        record: &StoredRecord,
        row: Option<RowMatch<'_>>,
        queued: &[RecordId],
    ) -> Result<Option<Judged>, ApiError> {
        let Judging { screening, search, search_index, scorer } = judging;
        let header = &record.header;
        let source = header.source.as_ref();
        let list = source.map(|source| &source.list);
        if !screening.is_judged_by(search, list) {
            return Ok(None);
        }
        let is_queued = queued.binary_search(&header.id).is_ok();
        let (listed, mut scored) = self.score(record, row.filter(|_| !is_queued), scorer)?;
        let lookout = listed.lookout();
        let grade = screening.grade_with(search, list, lookout, &scored, &self.tables, |it| listed.grade(&it, &scored));
        match grade {
            Grade::Hit => {}
            // Keep a possible match if the caller wants those, unless the search has no name and is only for a guessed
            // variant of the queried number.
            Grade::Possible(doubt)
                if screening.with_possible
                    && (search.query.name.is_some() || search.probe.query == screening.query) =>
            {
                doubt.apply(&mut scored)
            }
            Grade::Possible(_) | Grade::Nothing => return Ok(None),
        }
        let Scored { score, evidence, name, document_state, .. } = scored;
        // A record that changed after indexing must be one that the index would return now, so that index lag does not
        // change the answer (SameAnswer). Check this last, since computing a record's index keys costs more than
        // scoring it.
        if is_queued
            && let Listed::Prepared(opened) = &listed
            && !is_candidate(&search.prepared, &opened.prepared, &self.tables)
        {
            return Ok(None);
        }
        let Presence { on_primary, overdue } = header.life.presence(screening.at);
        let on_primary = on_primary && !(overdue && planted(KnownBug::DeadlineByOwnClock));
        let hit = Hit {
            id: header.id,
            version: header.version,
            source: source.map(|source| source.list.to_string()),
            source_ref: source.map(|source| source.reference.clone()),
            name: lookout.display_name().to_string(),
            score,
            action: lookout.action,
            reason: lookout.reason.clone(),
            evidence,
            sentence: String::new(),
            overridden: None,
            document_state,
            minimal: false,
            overdue,
            off_primary: !on_primary,
            wishes: lookout.wishes(),
        };
        Ok(Some(Judged { hit, grounds: Grounds { search: *search_index, listed, name } }))
    }

    /// Decrypts and scores a record. Its names are prepared and aligned only if its index row cannot be used instead.
    fn score(
        &self,
        record: &StoredRecord,
        row: Option<RowMatch<'_>>,
        scorer: &mut Scorer<'_>,
    ) -> Result<(Listed, Scored), ApiError> {
        if let Some(row) = row {
            let lookout = self.records.decrypt_lookout(record)?;
            if let Some((scored, name)) = row.score(&lookout, scorer) {
                return Ok((Listed::Indexed(Box::new((lookout, name))), scored));
            }
        }
        let opened = self.open(record)?;
        let scored = scorer.score(&opened.lookout, &opened.prepared);
        Ok((Listed::Prepared(opened), scored))
    }

    /// The error of a query that ran out of time on too many candidates.
    pub fn too_slow(&self) -> ApiError {
        let reason = "the query matched too many records to check in time; narrow it".to_string();
        raft::error::GroupError::Unavailable { group: self.group, reason }.into()
    }

    /// Decrypts a record, or takes it from the cache.
    pub fn open(&self, record: &StoredRecord) -> Result<Arc<Opened>, ApiError> {
        let (id, version) = (record.header.id, record.header.version);
        let mut cache = self.opened.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(opened) = cache.get(&id).filter(|opened| opened.version == version) {
            return Ok(opened.clone());
        }
        drop(cache);
        let lookout = self.records.decrypt_lookout(record)?;
        let prepared = Arc::new(PreparedRecord::new(&lookout, &self.tables));
        let opened = Arc::new(Opened { version, lookout, prepared });
        cache = self.opened.lock().unwrap_or_else(PoisonError::into_inner);
        if cache.len() >= OPENED_MAX {
            // Ids are uniform, so dropping the next one in order is dropping a random one.
            let next = cache.range(id..).next().or_else(|| cache.iter().next()).map(|(id, _)| *id);
            next.map(|next| cache.remove(&next));
        }
        cache.insert(id, opened.clone());
        Ok(opened)
    }
}

#[cfg(test)]
#[path = "hits_test.rs"]
mod tests;
