//! Tells which stored queries some changed records can affect, so that only those are screened again.

use std::collections::BTreeSet;

use model::base::date::PartialDate;
use model::base::ids::Token;
use model::identity::written::reversed_plate_keys;
use model::records::record::{RecordKind, RecordState, StoredRecord};
use model::records::travel_document::{DocumentStatus, ShownDocument, TravelDocument, key_of};
use search::{PreparedRecord, Tables, is_candidate};

use crate::records::Records;
use crate::runtime::error::ApiError;
use crate::screening::query::ScreeningQuery;

/// The search keys of some active lookouts and travel documents.
#[derive(Default)]
pub struct ChangedRecords {
    tokens: BTreeSet<Token>,
    lookouts: Vec<PreparedRecord>,
    /// The dates of birth on revoked documents.
    revoked: BTreeSet<PartialDate>,
}

impl ChangedRecords {
    /// Removed records are left out, since they give no new hit.
    pub fn new(changed: &[StoredRecord], records: &Records, tables: &Tables) -> Result<Self, ApiError> {
        let mut all = Self::default();
        for record in changed.iter().filter(|record| record.header.state == RecordState::Active) {
            all.tokens.extend(&record.header.tokens);
            if record.header.kind == RecordKind::Lookout {
                all.lookouts.push(PreparedRecord::new(&records.decrypt_lookout(record)?, tables));
            } else if record.header.kind == RecordKind::TravelDocument {
                let document: TravelDocument = records.decrypt_as(record)?;
                all.revoked.extend(document.birth_date.filter(|_| document.status == DocumentStatus::Revoked));
            }
        }
        Ok(all)
    }

    /// Whether a search or a document check would look at one of the records.
    pub fn may_match(
        &self,
        screening: &ScreeningQuery,
        documents: &[ShownDocument],
        records: &Records,
        tables: &Tables,
    ) -> bool {
        let mut numbers = Vec::from_iter(documents.iter().filter_map(|document| key_of(&document.number).ok()));
        for search in &screening.searches {
            if self.lookouts.iter().any(|lookout| is_candidate(&search.prepared, lookout, tables)) {
                return true;
            }
            // A visa is found by its holder's date of birth.
            if search.query.birth_date.is_some_and(|date| self.revoked.contains(&date.from)) {
                return true;
            }
            numbers.extend(search.query.plate.as_deref().map(reversed_plate_keys).unwrap_or_default());
        }
        records.numbers(&numbers).iter().any(|token| self.tokens.contains(token))
            || documents.iter().any(|document| self.tokens.contains(&records.passport_token(&document.number)))
    }
}
