//! Which records a list shows, and in what order.

use std::collections::BTreeSet;

use model::base::ids::{AgencyId, RecordId, SlotId, SourceList, Token};
use model::base::limits::PAGE_BYTES_MAX;
use model::base::time::UnixMillis;
use model::records::life::{Life, Stage};
use model::records::record::{RecordKind, RecordState, StoredRecord};
use raft::machine::State;
use raft::storage;

/// The filters and page size of a list of records.
#[derive(Clone, serde::Serialize, serde::Deserialize)]
pub struct Walk {
    pub kind: RecordKind,
    /// Only those of a source list.
    pub source: Option<SourceList>,
    /// Only those of an agency.
    pub owner: Option<AgencyId>,
    /// Only those that hold a number, by the tokens of its spellings.
    pub number: Option<Vec<Token>>,
    /// Includes records that are no longer in force.
    pub removed: bool,
    /// Only those in a stage of a lookout's life.
    pub stage: Option<Stage>,
    /// Only lookouts that stop being shown at primary inspection by this time.
    pub due_by: Option<UnixMillis>,
    /// Only those proposed for removal.
    pub proposed_removal: bool,
    pub size: usize,
}

impl Walk {
    /// All active records of a kind, with this page size.
    pub fn all(kind: RecordKind, size: usize) -> Self {
        Self {
            kind,
            source: None,
            owner: None,
            number: None,
            removed: false,
            stage: None,
            due_by: None,
            proposed_removal: false,
            size,
        }
    }

    pub fn shows(&self, record: &StoredRecord) -> bool {
        let header = &record.header;
        let listed = header.source.as_ref().map(|source| &source.list);
        header.kind == self.kind
            && (self.removed || header.state == RecordState::Active)
            && self.source.as_ref().is_none_or(|source| listed == Some(source))
            && self.owner.as_ref().is_none_or(|owner| header.owner == *owner)
            && self.matches_life_cycle(&header.life)
    }

    fn matches_life_cycle(&self, life: &Life) -> bool {
        let on_primary = life.primary.as_ref();
        let until = on_primary.and_then(|on_primary| on_primary.until);
        self.stage.is_none_or(|stage| on_primary.is_some_and(|on_primary| on_primary.stage == stage))
            && self.due_by.is_none_or(|due_by| until.is_some_and(|until| until <= due_by))
            && (!self.proposed_removal || life.proposes_removal())
    }

    /// The ids of the next records, or None if no index covers this list.
    fn ids(&self, state: State<'_>, after: Option<RecordId>, wanted: usize) -> storage::Result<Option<Vec<RecordId>>> {
        if let Some(tokens) = &self.number {
            let mut found = BTreeSet::new();
            for token in tokens {
                let held = state.with_token(*token, usize::MAX)?;
                found.extend(
                    held.into_iter().filter(|(dataset, _)| *dataset == self.kind.spec().dataset).map(|(_, id)| id),
                );
            }
            let next = found.into_iter().filter(|id| after.is_none_or(|after| *id > after));
            return Ok(Some(next.take(wanted).collect()));
        }
        // A source's index holds only records in force, so it cannot serve a list that includes removed ones.
        match self.source.as_ref().filter(|_| !self.removed) {
            Some(source) => state.source_records(source, after, wanted).map(Some),
            None => Ok(None),
        }
    }

    /// The next records of a group after an id, and the id to continue after if more may follow.
    pub fn page(
        &self,
        state: State<'_>,
        after: Option<RecordId>,
        wanted: usize,
    ) -> storage::Result<(Vec<StoredRecord>, Option<RecordId>)> {
        let Some(ids) = self.ids(state, after, wanted)? else {
            let page = state.records(self.kind.spec().dataset, after, wanted)?;
            let continue_after = page.rows.last().map(|record| record.header.id).filter(|_| page.cut);
            return Ok((page.rows, continue_after));
        };
        let (mut records, mut bytes) = (Vec::new(), 0);
        let mut continue_after = ids.last().copied().filter(|_| ids.len() == wanted);
        for id in ids {
            let Some(record) = state.record(self.kind.spec().dataset, id)? else { continue };
            bytes += record.sealed.ciphertext.len();
            if bytes > PAGE_BYTES_MAX && !records.is_empty() {
                continue_after = records.last().map(|last: &StoredRecord| last.header.id);
                break;
            }
            records.push(record);
        }
        Ok((records, continue_after))
    }

    /// A record's position in the list. It does not depend on the group, so paging is unaffected by slot moves.
    pub fn place(&self, id: RecordId) -> (Option<SlotId>, RecordId) {
        let by_index = self.number.is_some() || (self.source.is_some() && !self.removed);
        ((!by_index).then(|| id.slot()), id)
    }
}
