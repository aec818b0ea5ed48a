//! What an island's questions would have met: the lookouts in force now, by the index, and those that came and went since its copy,
//! one by one (decision 15).

use std::collections::BTreeMap;

use model::audit::event::ResultRef;
use model::ids::RecordId;
use model::record::RecordState;
use model::screen::Hit;
use tokio::time::Instant;

use super::again::Then;
use super::{GroupHits, Replica};
use crate::error::ApiError;
use crate::question::Question;
use crate::records::DATASET;

/// Versions that are read and compared at a time.
const AT_A_TIME: usize = 512;

/// A hit, and between which entries of the log its version was in force; from 0 where that is no later than every copy.
pub struct Lasted {
    pub hit: Hit,
    pub from: u64,
    pub until: Option<u64>,
}

impl Replica {
    /// Of each question, its hits among the versions in force now and those that were at any time after entry `copied`; and the
    /// entry that this is so up to.
    pub fn met_since(
        &self,
        questions: &[Question],
        copied: u64,
        until: Instant,
    ) -> Result<(Vec<Vec<Lasted>>, u64), ApiError> {
        let GroupHits { applied, hits, .. } = self.ask(questions, until)?;
        let changes = self.0.group.read(|state| state.lookout_changes(copied, applied))?;
        let in_force = |hit: Hit| {
            let from = changes.get(&hit.id).and_then(|changes| changes.last()).map_or(0, |(index, _)| *index);
            Lasted { hit, from, until: None }
        };
        let mut met: Vec<Vec<Lasted>> = hits.into_iter().map(|hits| hits.into_iter().map(in_force).collect()).collect();
        // A judge takes one version of a record at a time: first all that were replaced first, and so on.
        let rounds = changes.values().map(Vec::len).max().unwrap_or(0);
        for round in 1..rounds {
            let replaced = changes.iter().filter_map(|(id, all)| Some((*id, (all.get(round - 1)?, all.get(round)?.0))));
            for part in replaced.collect::<Vec<_>>().chunks(AT_A_TIME) {
                let lasted: BTreeMap<RecordId, _> = part.iter().copied().collect();
                let mut records = BTreeMap::new();
                for (id, ((_, version), _)) in &lasted {
                    let record = self.0.group.read(|state| state.version(DATASET, *id, *version))?;
                    records.extend(record.filter(|it| it.header.state == RecordState::Active).map(|it| (*id, it)));
                }
                let ids: Vec<RecordId> = records.keys().copied().collect();
                let then = Then::of(records);
                for (question, met) in questions.iter().zip(&mut met) {
                    let hits = self.0.judge.hits(&then, question, until, Vec::new(), &ids)??;
                    met.extend(hits.into_iter().filter_map(|hit| {
                        let ((from, _), until) = lasted.get(&hit.id)?;
                        Some(Lasted { hit, from: *from, until: Some(*until) })
                    }));
                }
            }
        }
        Ok((met, applied))
    }

    /// Whether two versions of a lookout say the same: one that was approved since is no news to who was shown it.
    pub fn say_the_same(&self, id: RecordId, versions: [u64; 2]) -> Result<bool, ApiError> {
        let read = |version| self.0.group.read(|state| state.version(DATASET, id, version));
        let (one, other) = (read(versions[0])?, read(versions[1])?);
        Ok(one.zip(other).is_some_and(|(one, other)| one.header.content == other.header.content))
    }

    /// Whether whoever created a lookout that came up at a lane wishes to hear of it, unless he asked himself.
    pub fn is_wished(&self, result: &ResultRef, asker: &str) -> Result<bool, ApiError> {
        let record = self.0.group.read(|state| state.version(DATASET, RecordId(result.id), result.version))?;
        let Some(record) = record.filter(|record| record.header.created.by.as_str() != asker) else { return Ok(false) };
        Ok(self.0.judge.open(&record)?.lookout.wishes().hold_of(true))
    }
}
