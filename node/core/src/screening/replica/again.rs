//! Rebuilds the hits of an earlier query from the record versions that its audit event names. They are scored,
//! explained and marked by the same code as a live query, whatever has happened to the records since.

use std::collections::BTreeMap;

use model::access::admit::Hidden;
use model::access::labels::Labels;
use model::audit::event::ResultRef;
use model::base::ids::{RecordId, Token};
use model::base::time::UnixMillis;
use model::records::record::StoredRecord;
use model::screening::overrides::{OverrideHeader, StoredOverride};
use model::screening::screen::{Hit, Score};
use raft::machine::State;
use raft::routing::Share;
use raft::storage;
use search::Candidate;
use tokio::time::Instant;

use super::Replica;
use super::hits::Kept;
use crate::records::DATASET;
use crate::runtime::error::ApiError;
use crate::screening::query::ScreeningQuery;

/// An override recorded or ended this close to a query may or may not have applied, because of clock skew. The event
/// says whether one marked the hit.
const CLOCK_SKEW_MS: u64 = 2_000;

/// A group's records as they were when an answer was given.
pub(super) struct PastRecords {
    records: BTreeMap<RecordId, StoredRecord>,
    overrides: BTreeMap<RecordId, Vec<StoredOverride>>,
}

impl PastRecords {
    /// These versions, without overrides.
    pub(super) fn of(records: BTreeMap<RecordId, StoredRecord>) -> Self {
        Self { records, overrides: BTreeMap::new() }
    }

    /// Reads only records that the caller may see. If the newest version is hidden, so are the earlier ones.
    fn read(state: &State<'_>, screening: &ScreeningQuery, results: &[ResultRef]) -> storage::Result<Self> {
        let (mut records, mut overrides) = (BTreeMap::new(), BTreeMap::new());
        for result in results {
            let id = RecordId(result.id);
            let newest = state.record(DATASET, id)?.map(Hidden::new);
            let is_visible = newest.is_some_and(|newest| screening.visibility.admit(newest).is_ok());
            let Some(record) = state.version(DATASET, id, result.version)?.filter(|_| is_visible) else { continue };
            records.insert(id, record);
            if result.overridden {
                overrides.insert(id, in_force(state.overrides(DATASET, id)?, screening.at));
            }
        }
        Ok(Self { records, overrides })
    }
}

/// The overrides that were in force at a time.
fn in_force(mut overrides: Vec<StoredOverride>, at: UnixMillis) -> Vec<StoredOverride> {
    overrides.retain_mut(|stored| {
        let OverrideHeader { recorded, ended, .. } = &mut stored.header;
        let has_not_ended = ended.take().is_none_or(|ended| at <= ended.at.after(CLOCK_SKEW_MS));
        has_not_ended && recorded.at <= at.after(CLOCK_SKEW_MS)
    });
    overrides
}

impl Kept for PastRecords {
    fn in_force(&self, id: RecordId) -> storage::Result<Option<Hidden<StoredRecord>>> {
        Ok(self.records.get(&id).cloned().map(Hidden::new))
    }

    fn with_token(&self, _: Token) -> storage::Result<Vec<RecordId>> {
        // The matched records are already known.
        Ok(Vec::new())
    }

    fn overrides(&self, id: RecordId) -> storage::Result<Vec<StoredOverride>> {
        Ok(self.overrides.get(&id).cloned().unwrap_or_default())
    }
}

/// Rebuilt hits.
#[derive(Default)]
pub struct RebuiltHits {
    pub hits: Vec<Hit>,
    /// The labels of each record that the current caller may see, whether or not this version scores it as a hit.
    pub labels: BTreeMap<RecordId, Labels>,
}

impl Replica {
    /// Rebuilds a query's hits from the results that its event names in this group.
    pub fn again(
        &self,
        share: &Share,
        screening: &ScreeningQuery,
        results: &[ResultRef],
        until: Instant,
    ) -> Result<RebuiltHits, ApiError> {
        share.read_watch(|state| {
            let past = PastRecords::read(&state, screening, results)?;
            let named = results.iter().map(|result| Candidate { id: RecordId(result.id), most: Score::MAX });
            let found = vec![named.collect(); screening.searches.len()];
            let hits = self.0.judge.hits(&past, screening, until, found, &[])?;
            let labels = past.records.iter().map(|(id, record)| (*id, Labels::of(&record.header))).collect();
            // Drop hits on records that the reader sees only in minimal form: the reader may not see what was shown of
            // them.
            let without_minimal = |hits: Vec<Hit>| hits.into_iter().filter(|hit| !hit.minimal).collect();
            Ok(hits.map(|hits| RebuiltHits { hits: without_minimal(hits), labels }))
        })?
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::base::ids::{AgencyId, OverrideId, UserId};
    use model::keys::seal::Sealed;
    use model::records::record::Stamp;

    #[test]
    fn overrides_are_evaluated_as_of_the_query_time() {
        let stamp = |at| Stamp { by: UserId::new("supervisor").expect("a code"), at: UnixMillis(at) };
        let stored = |id, recorded, ended: Option<u64>| StoredOverride {
            header: OverrideHeader {
                id: OverrideId([id; 16]),
                dataset: DATASET,
                lookout: RecordId([1; 16]),
                made_for: 1,
                recorded: stamp(recorded),
                agency: AgencyId::new("CBP").expect("a code"),
                expires: UnixMillis(900_000),
                ended: ended.map(stamp),
            },
            sealed: Sealed { algorithm: 1, key: 1, nonce: [0; 12], ciphertext: Vec::new() },
        };
        let all = vec![stored(1, 10_000, None), stored(2, 10_000, Some(20_000)), stored(3, 60_000, Some(70_000))];
        let at = |at| {
            let there = in_force(all.clone(), UnixMillis(at));
            assert!(there.iter().all(|stored| stored.header.in_force(UnixMillis(at))));
            there.iter().map(|stored| stored.header.id.0[0]).collect::<Vec<_>>()
        };
        assert_eq!((at(5_000), at(15_000), at(40_000), at(65_000)), (vec![], vec![1, 2], vec![1], vec![1, 3]));
    }
}
