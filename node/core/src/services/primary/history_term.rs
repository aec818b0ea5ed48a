//! Drops a lane check from the query history when the retention terms of its crossings end. Its audit payload is kept
//! longer, but only for auditors.

use std::collections::{BTreeMap, BTreeSet};

use model::audit::event::{EventHeader, EventPayload, TRAVELLER};
use model::base::ids::{AgencyId, GroupId, RequestId};
use model::base::time::UnixMillis;
use model::records::case::Day;
use model::records::case::secondary::LANE as SECONDARY;
use model::records::crossing::Crossing;
use model::records::record::StoredRecord;
use model::records::retention::{Basis, CrossingTerms};

use crate::runtime::error::ApiError;
use crate::services::audit_events::answer::AuditedAnswer;
use crate::services::primary::queries::QueryHistory;

impl QueryHistory {
    /// The retention terms of crossings that are in force now.
    pub fn crossing_terms(&self) -> Result<CrossingTerms, ApiError> {
        let today = Day::of(self.records.keys().now());
        Ok(self.shards.groups.get(GroupId::Directory)?.read(|state| state.0.crossing_terms(today))?)
    }

    /// Whether a lane check has left the history. Once it is older than the shortest retention term, it stays only
    /// while each of its travellers has a crossing whose term has not ended.
    pub async fn has_ended(
        &self,
        terms: &CrossingTerms,
        header: &EventHeader,
        payload: &EventPayload,
    ) -> Result<bool, ApiError> {
        if !may_have_ended(terms, header)? {
            return Ok(false);
        }
        let records = self.stored_crossings(RequestId(header.id)).await?;
        let crossings = records.iter().map(|record| self.with_term(terms, record));
        Ok(is_dropped(payload, &crossings.collect::<Result<Vec<_>, _>>()?))
    }

    /// Like `has_ended` for each of these lane checks, with one read for all.
    #[doc(hidden)]
    pub async fn have_ended(&self, checks: &[AuditedAnswer<'_>]) -> Result<Vec<bool>, ApiError> {
        let (terms, mut old) = (self.crossing_terms()?, BTreeSet::new());
        for check in checks {
            old.extend(may_have_ended(&terms, check.header)?.then_some(RequestId(check.header.id)));
        }
        let (encounters, mut ended) = (Vec::from_iter(old), Vec::new());
        let Some(records) = self.stored_crossings_of_all(&encounters).await? else {
            for check in checks {
                ended.push(self.has_ended(&terms, check.header, check.payload).await?);
            }
            return Ok(ended);
        };
        let mut by_encounter = BTreeMap::<RequestId, Vec<WithTerm>>::new();
        for record in &records {
            let one = self.with_term(&terms, record)?;
            by_encounter.entry(one.crossing.encounter).or_default().push(one);
        }
        for check in checks {
            let crossings = by_encounter.get(&RequestId(check.header.id)).map(Vec::as_slice).unwrap_or_default();
            ended.push(may_have_ended(&terms, check.header)? && is_dropped(check.payload, crossings));
        }
        Ok(ended)
    }

    fn with_term(&self, terms: &CrossingTerms, record: &StoredRecord) -> Result<WithTerm, ApiError> {
        let crossing: Crossing = self.records.decrypt_as(record)?;
        let is_due = terms.has_ended(Basis::of_crossing(&crossing, record.header.created.at), &record.header.owner);
        Ok(WithTerm { crossing, is_due })
    }
}

/// A crossing, and whether its retention term has ended.
struct WithTerm {
    crossing: Crossing,
    is_due: bool,
}

/// Whether a lane check is older than the shortest retention term.
fn may_have_ended(terms: &CrossingTerms, header: &EventHeader) -> Result<bool, ApiError> {
    Ok(terms.may_have_ended(Day::of(UnixMillis(header.at_ms)), &AgencyId::new(&header.agency)?))
}

/// Whether such a lane check has left the history, given the crossings of its encounter.
fn is_dropped(payload: &EventPayload, crossings: &[WithTerm]) -> bool {
    let mut retained_travellers = BTreeSet::new();
    for WithTerm { crossing, is_due } in crossings.iter().filter(|it| it.crossing.lane != SECONDARY) {
        if *is_due {
            return true;
        }
        let number = crossing.document.as_ref().map(|it| &it.number);
        retained_travellers.insert((&crossing.name, crossing.birth_date, number));
    }
    retained_travellers.len() < payload.terms.iter().filter(|term| term.field == TRAVELLER).count().max(1)
}
