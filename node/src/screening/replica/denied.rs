//! What a question met and its asker may not see, for the audit alone (F60): looked for once the hits are there, at the same moment of
//! indexes and state, by what judges hits. Nothing of it comes into an answer, and nothing that fails here fails one.

use std::time::Duration;

use model::access::admit::Hidden;
use model::audit::denied::DeniedRecord;
use model::ids::RecordId;
use model::limits::DENIED_MAX;
use model::record::StoredRecord;
use model::screen::Score;
use raft::machine::State;
use raft::storage;
use search::{Best, Candidate, IndexError, Scorer, Views};
use tokio::time::Instant;

use super::Replica;
use super::hits::{Judge, Judged, Judging, Kept};
use crate::screening::question::Question;

/// The longest that an answer is held up for it; what was not judged by then is not recorded.
const SEARCH_MAX: Duration = Duration::from_millis(50);

impl Replica {
    /// What a question met and left out. `found` is what the index of all hides from its asker, for each search of the question; `views`
    /// is there if names were asked for.
    pub(super) fn denied(
        &self,
        state: &State<'_>,
        question: &Question,
        (mut found, views): (Vec<Vec<Candidate>>, Option<&Views>),
        queued: &[RecordId],
        until: Instant,
    ) -> storage::Result<Vec<DeniedRecord>> {
        let until = until.min(Instant::now() + SEARCH_MAX);
        for (search, found) in question.searches.iter().zip(&mut found) {
            let Some(views) = views.filter(|_| search.query.name.is_some()) else { continue };
            match views.hidden_of_level_4(&search.prepared, question.cut.sought(), &|| Instant::now() < until) {
                Ok(of_level_4) => found.extend(of_level_4),
                Err(IndexError::GivenUp) => {}
                Err(error) => tracing::error!(%error, "the index of level 4 could not be asked for the audit"),
            }
        }
        self.0.judge.denied(state, question, until, found, queued)
    }
}

impl Judge {
    /// The records that would be hits if the question's asker saw them: the best, and perhaps others. Candidates as for hits.
    pub(super) fn denied(
        &self,
        kept: &impl Kept,
        question: &Question,
        until: Instant,
        found: Vec<Vec<Candidate>>,
        queued: &[RecordId],
    ) -> storage::Result<Vec<DeniedRecord>> {
        let (mut denied, mut best, mut found) = (Vec::new(), Best::new(DENIED_MAX), found.into_iter());
        let mut met = std::collections::BTreeSet::new();
        for (place, search) in question.searches.iter().enumerate() {
            let prepared = &search.prepared;
            let all = self.candidates(kept, search, found.next().unwrap_or_default(), queued)?;
            let scorer = Scorer::new(&search.query, prepared, &self.tables);
            let mut judging = Judging { question, search, place, scorer, queued };
            for candidate in all {
                if !best.may_take(candidate) || Instant::now() >= until {
                    break;
                }
                let withheld = kept.in_force(candidate.id)?.and_then(|record| question.cut.withhold(record));
                let Some(withheld) = withheld else { continue };
                // One that does not open would fail the answer of whoever sees it.
                let judged = withheld.for_the_audit(|record| self.judge(&mut judging, record));
                if let Ok(Some(Judged { hit, .. })) = judged
                    && met.insert(hit.id)
                {
                    best.take(hit.id, hit.score);
                    denied.push(DeniedRecord::new(hit.id, hit.version, hit.score, withheld.denial()));
                }
            }
        }
        Ok(denied)
    }
}

/// What the audit is told of a record that stands in no index, if the asker may not see it and it has a score.
pub fn denied_record(
    question: &Question,
    record: Hidden<StoredRecord>,
    score: impl FnOnce(&StoredRecord) -> Option<Score>,
) -> Option<DeniedRecord> {
    let withheld = question.cut.withhold(record)?;
    let (id, version, score) =
        withheld.for_the_audit(|record| Some((record.header.id, record.header.version, score(record)?)))?;
    Some(DeniedRecord::new(id, version, score, withheld.denial()))
}
