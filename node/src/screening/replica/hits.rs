//! The hits of one question among the records of one moment: candidates are judged as they are stored, whoever found them.
//! The index, the tokens of numbers and the feed only say which records to look at; what each of them gives is opened to the
//! asker here, by its own labels, before it is scored, counted or compared with a limit.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use model::access::admit::{Hidden, Seen};
use model::ids::{GroupId, RecordId, Token};
use model::known_bugs::{KnownBug, planted};
use model::life::Presence;
use model::lookout::{Action, Lookout};
use model::overrides::StoredOverride;
use model::primary::{narrow, priority};
use model::record::{RecordKind, RecordState, StoredRecord};
use model::screen::{Hit, Score};
use model::written::reversed_plate_keys;
use raft::machine::State;
use raft::storage;
use search::grade::Grade;
use search::{Best, Candidate, NameFound, PreparedRecord, Scored, Scorer, Tables, WordTeller, is_candidate, sentence};
use tokio::time::Instant;

use crate::records::{DATASET, Records};
use crate::runtime::error::ApiError;
use crate::screening::question::{Question, Search};

/// Opened records kept in memory.
const OPENED_MAX: usize = 8_192;
/// Records that a question looks at between two looks at the clock.
const LOOK_AT_CLOCK: usize = 32;
/// Hits beyond the limit that are held before the worst of them are dropped.
const HITS_HELD_MAX: usize = 1_024;

/// What an answer reads of a group's state, all of it of one moment.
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

/// A record, opened and prepared.
pub struct Opened {
    version: u64,
    pub lookout: Lookout,
    pub prepared: Arc<PreparedRecord>,
}

/// Judges records; keeps those that it opened.
pub struct Judge {
    pub group: GroupId,
    pub tables: Arc<Tables>,
    pub records: Records,
    opened: Mutex<BTreeMap<RecordId, Arc<Opened>>>,
}

/// A hit, and what it stands on.
pub(super) struct Judged {
    pub(super) hit: Hit,
    grounds: Grounds,
}

/// What a hit stands on.
struct Grounds {
    /// The place of the search that judged it.
    search: usize,
    opened: Arc<Opened>,
    name: Option<NameFound>,
}

/// One search of a question, at work.
pub(super) struct Judging<'a, 'b> {
    pub(super) question: &'a Question,
    pub(super) search: &'a Search,
    pub(super) place: usize,
    pub(super) scorer: Scorer<'b>,
    pub(super) queued: &'a [RecordId],
}

impl Judged {
    /// As much of it as a lookout on primary shows to everybody.
    fn on_primary(self) -> Self {
        Self { hit: self.hit.on_primary(), ..self }
    }
}

impl Judge {
    /// Of a group.
    pub fn new(group: GroupId, tables: Arc<Tables>, records: Records) -> Self {
        Self { group, tables, records, opened: Mutex::default() }
    }

    /// The hits of a question. `found` is what the index found for each of its searches, `queued` what changed since, sorted.
    ///
    /// Returns every hit that [`model::primary::shorten_both`] may need once groups are merged, which can be more than the limit.
    pub fn hits(
        &self,
        kept: &impl Kept,
        question: &Question,
        until: Instant,
        found: Vec<Vec<Candidate>>,
        queued: &[RecordId],
    ) -> storage::Result<Result<Vec<Hit>, ApiError>> {
        let (mut hits, mut best, mut found) = (Vec::<Hit>::new(), BTreeMap::new(), found.into_iter());
        let (mut grounds, mut hidden, mut full_hits) = (BTreeMap::new(), 0, 0);
        for (place, search) in question.searches.iter().enumerate() {
            let prepared = &search.prepared;
            let all = self.candidates(kept, search, found.next().unwrap_or_default(), queued)?;
            let scorer = Scorer::new(&search.query, prepared, &self.tables);
            let mut judging = Judging { question, search, place, scorer, queued };
            for (number, candidate) in all.into_iter().enumerate() {
                if number % LOOK_AT_CLOCK == 0 && Instant::now() >= until {
                    return Ok(Err(self.too_slow()));
                }
                let Some(record) = kept.in_force(candidate.id)? else { continue };
                let Presence { on_primary, .. } = record.presence(question.at);
                if !on_primary && question.primary_only {
                    continue;
                }
                let mut judge = |record: &StoredRecord| {
                    if full_hits > question.limit
                        && !grounds.contains_key(&candidate.id)
                        && self.is_outranked(record, candidate, &best)?
                    {
                        return Ok(None);
                    }
                    self.judge(&mut judging, record)
                };
                let judged = match question.cut.show(record, on_primary) {
                    Seen::Full(record) => judge(record.get()),
                    Seen::Primary(record) => record.minimal(|record| {
                        let list = record.header.source.as_ref().map(|source| &source.list);
                        let judged = judge(record)?.filter(|judged| !question.is_below_policy(list, judged.hit.score));
                        Ok(judged.map(Judged::on_primary))
                    }),
                    Seen::Nothing => {
                        hidden += usize::from(planted(KnownBug::HiddenTakesAPlace));
                        Ok(None)
                    }
                };
                let Judged { mut hit, grounds: own } = match judged {
                    Ok(Some(judged)) => judged,
                    Ok(None) => continue,
                    Err(error) => return Ok(Err(error)),
                };
                if let Err(error) =
                    self.mark(kept, (question, &search.probe.query), until, std::slice::from_mut(&mut hit))?
                {
                    return Ok(Err(error));
                }
                // A record that several readings match is shown once, by the most severe.
                if let Some(at) = grounds.get(&hit.id).and_then(|_| hits.iter().position(|known| known.id == hit.id)) {
                    if priority(&hits[at]) <= priority(&hit) {
                        continue;
                    }
                    hits.swap_remove(at);
                } else if !hit.is_possible() {
                    full_hits += 1;
                    if hit.overridden.is_none() {
                        best.entry(hit.action).or_insert_with(|| Best::new(question.limit)).take(hit.id, hit.score);
                    }
                }
                grounds.insert(hit.id, own);
                hits.push(hit);
                if hits.len() >= question.limit.saturating_add(HITS_HELD_MAX) {
                    narrow(&mut hits, question.limit);
                    grounds.retain(|id, _| hits.iter().any(|hit| hit.id == *id));
                }
            }
        }
        narrow(&mut hits, question.limit);
        if hidden > 0 {
            hits.truncate(question.limit.saturating_sub(hidden));
        }
        if !self.put_in_words(question, until, &mut hits, &grounds) {
            return Ok(Err(self.too_slow()));
        }
        if planted(KnownBug::BearersCountedBeforeTheCut)
            && let Some(search) = question.searches.first()
        {
            let bearers = self.candidates(kept, search, Vec::new(), &[])?.len();
            let told = format!(" {bearers} records bear this number.");
            hits.iter_mut().filter(|_| bearers > 1).for_each(|hit| hit.sentence.push_str(&told));
        }
        Ok(Ok(hits))
    }

    /// Whether a candidate need not be scored, because better hits with its action already fill the answer.
    fn is_outranked(
        &self,
        record: &StoredRecord,
        candidate: Candidate,
        best: &BTreeMap<Action, Best>,
    ) -> Result<bool, ApiError> {
        // Decrypting costs much less than preparing and scoring the names.
        let lookout = self.records.open(record)?;
        let reports_a_document = lookout.documents.iter().any(|document| document.state.is_some());
        Ok(!reports_a_document && best.get(&lookout.action).is_some_and(|best| !best.may_take(candidate)))
    }

    /// The records to look at, those first that may score highest, each once.
    pub(super) fn candidates(
        &self,
        kept: &impl Kept,
        search: &Search,
        mut all: Vec<Candidate>,
        queued: &[RecordId],
    ) -> storage::Result<Vec<Candidate>> {
        // What the index did not judge may be the best.
        let best = |id| Candidate { id, most: Score::MAX };
        let ring = self.records.keys().ring();
        let reversed = search.query.plate.as_deref().map(reversed_plate_keys).unwrap_or_default();
        for key in search.prepared.number_keys().iter().chain(&reversed) {
            all.extend(kept.with_token(ring.token(key))?.into_iter().map(best));
        }
        all.extend(queued.iter().copied().map(best));
        all.sort_unstable_by_key(|candidate| (Reverse(candidate.most), candidate.id));
        let mut seen = BTreeSet::new();
        all.retain(|candidate| seen.insert(candidate.id));
        Ok(all)
    }

    /// What a record is for a question, if it is a hit.
    pub(super) fn judge(
        &self,
        judging: &mut Judging<'_, '_>,
        record: &StoredRecord,
    ) -> Result<Option<Judged>, ApiError> {
        let Judging { question, search, place, scorer, queued } = judging;
        let header = &record.header;
        let source = header.source.as_ref();
        let list = source.map(|source| &source.list);
        if !question.is_judged_by(search, list) {
            return Ok(None);
        }
        let opened = self.open(record)?;
        let mut scored = scorer.score(&opened.lookout, &opened.prepared);
        match question.grade(search, list, (&opened.lookout, &opened.prepared), &scored, &self.tables) {
            Grade::Hit => {}
            // A weak match of a mere guess at a number says nothing.
            Grade::Possible(doubt)
                if question.with_possible && (search.query.name.is_some() || search.probe.query == question.query) =>
            {
                doubt.apply(&mut scored)
            }
            Grade::Possible(_) | Grade::Nothing => return Ok(None),
        }
        let Scored { score, evidence, name, document_state, .. } = scored;
        // A record that changed since the index looked at it must be one that the index would give now (SameAnswer).
        // Asked last, since a record's keys cost more than its score.
        if queued.binary_search(&header.id).is_ok() && !is_candidate(&search.prepared, &opened.prepared, &self.tables) {
            return Ok(None);
        }
        let Presence { on_primary, overdue } = header.life.presence(question.at);
        let on_primary = on_primary && !(overdue && planted(KnownBug::DeadlineByOwnClock));
        let hit = Hit {
            id: header.id,
            version: header.version,
            source: source.map(|source| source.list.to_string()),
            source_ref: source.map(|source| source.reference.clone()),
            name: opened.lookout.display_name().to_string(),
            score,
            action: opened.lookout.action,
            reason: opened.lookout.reason.clone(),
            evidence,
            sentence: String::new(),
            overridden: None,
            document_state,
            minimal: false,
            overdue,
            off_primary: !on_primary,
            wishes: opened.lookout.wishes(),
        };
        Ok(Some(Judged { hit, grounds: Grounds { search: *place, opened, name } }))
    }

    /// Tells the words of the hits that may be answered, and each in a sentence; false if its time is over.
    fn put_in_words(
        &self,
        question: &Question,
        until: Instant,
        hits: &mut [Hit],
        grounds: &BTreeMap<RecordId, Grounds>,
    ) -> bool {
        let tellers = question.searches.iter();
        let tellers = tellers.map(|search| WordTeller::new(&search.query, &search.prepared, &self.tables));
        let mut tellers: Vec<WordTeller<'_>> = tellers.collect();
        for hit in hits {
            if Instant::now() >= until {
                return false;
            }
            if let Some(Grounds { search, opened, name }) = grounds.get(&hit.id) {
                tellers[*search].tell(&opened.lookout, &opened.prepared, name.as_ref(), &mut hit.evidence);
            }
            hit.sentence = sentence(&hit.evidence);
        }
        true
    }

    /// A question met too much.
    pub fn too_slow(&self) -> ApiError {
        let reason = "the query matched too many records to check in time; narrow it".to_string();
        raft::error::GroupError::Unavailable { group: self.group, reason }.into()
    }

    /// Opens a record, or takes it as it was opened before.
    pub fn open(&self, record: &StoredRecord) -> Result<Arc<Opened>, ApiError> {
        let (id, version) = (record.header.id, record.header.version);
        let mut kept = self.opened.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(opened) = kept.get(&id).filter(|opened| opened.version == version) {
            return Ok(opened.clone());
        }
        drop(kept);
        let lookout = self.records.open(record)?;
        let prepared = Arc::new(PreparedRecord::new(&lookout, &self.tables));
        let opened = Arc::new(Opened { version, lookout, prepared });
        kept = self.opened.lock().unwrap_or_else(PoisonError::into_inner);
        if kept.len() >= OPENED_MAX {
            // Ids are uniform, so dropping the next one in order is dropping a random one.
            let next = kept.range(id..).next().or_else(|| kept.iter().next()).map(|(id, _)| *id);
            next.map(|next| kept.remove(&next));
        }
        kept.insert(id, opened.clone());
        Ok(opened)
    }
}

#[cfg(test)]
#[path = "hits_test.rs"]
mod tests;
