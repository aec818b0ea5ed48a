//! History rows: for a document or plate, copies of a group's newest crossings, so that a lane reads one row.
//!
//! A token's timeline is the list of all its crossings, newest first, in the table `TIMED`. A row always equals the
//! start of that timeline. A token without a row is read from the timeline, so crossings from before feature level 10
//! need no migration.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::tables::{HISTORY, TIMED};
use super::{Overlay, Result, State};
use crate::base::codec::Stored;
use crate::base::ids::{RecordId, Token};
use crate::cluster::feature::Feature;
use crate::cluster::level::Level;
use crate::cluster::slots::SlotSet;
use crate::records::record::{RecordHeader, RecordKind, StoredRecord};
use crate::storage::view::{Read, Timed, unreadable};

/// The maximum number of crossings in a row. It is part of the stored format.
const ROW_CROSSINGS_MAX: usize = 5;

/// The newest crossings of one token in one group, newest first, each under its own encryption key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryRow {
    pub crossings: Vec<StoredRecord>,
    /// Whether the timeline has older crossings. It may stay set after they were deleted.
    pub has_older: bool,
}

impl Stored for HistoryRow {
    const TAG: u16 = 305;
    const VERSION: u8 = 1;
}

/// The start of a timeline, still encrypted and not filtered by visibility.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recent {
    /// Newest first, without gaps.
    pub crossings: Vec<StoredRecord>,
    /// The position after which the timeline may have more.
    pub continues_after: Option<Timed>,
}

fn position_of(StoredRecord { header, .. }: &StoredRecord) -> Timed {
    Timed { at: header.created.at, dataset: header.dataset, id: header.id }
}

impl Recent {
    /// Adds another timeline. The result ends where the first incomplete one does.
    pub fn merge(&mut self, other: Self) {
        let end = self.continues_after.into_iter().chain(other.continues_after).min_by_key(|end| end.order());
        self.crossings.extend(other.crossings);
        self.crossings.retain(|record| end.is_none_or(|end| position_of(record).order() <= end.order()));
        self.crossings.sort_by_key(|record| position_of(record).order());
        self.crossings.dedup_by_key(|record| record.header.id);
        self.continues_after = end;
    }
}

impl State<'_> {
    /// The newest crossings in these slots that have any of the tokens.
    pub fn recent_crossings(&self, tokens: &[Token], slots: &SlotSet) -> Result<Recent> {
        let (mut recent, mut without_row) = (Recent::default(), Vec::new());
        // A token without a timeline has no row either.
        for token in tokens.iter().filter(|token| !self.rules_out(&TIMED.prefix(&(**token,)))) {
            match HISTORY.get(self, token)? {
                Some(HistoryRow { crossings, has_older }) => {
                    let continues_after = crossings.last().filter(|_| has_older).map(position_of);
                    recent.merge(Recent { crossings, continues_after });
                }
                None => without_row.push(*token),
            }
        }
        for token in without_row {
            let (positions, has_older) = self.timeline_start(token)?;
            let mut crossings = Vec::new();
            for next in positions.iter().filter(|next| recent.crossings.iter().all(|it| it.header.id != next.id)) {
                crossings.extend(self.record(next.dataset, next.id)?);
            }
            recent.merge(Recent { crossings, continues_after: positions.last().copied().filter(|_| has_older) });
        }
        // A row may also hold crossings of slots that are moving into or out of this group, so drop those.
        recent.crossings.retain(|record| slots.contains(record.header.id.slot()));
        Ok(recent)
    }

    /// The positions that belong in a token's row, and whether more follow.
    fn timeline_start(&self, token: Token) -> Result<(Vec<Timed>, bool)> {
        let mut positions = self.timed(token, None, ROW_CROSSINGS_MAX + 1)?;
        let has_older = positions.len() > ROW_CROSSINGS_MAX;
        positions.truncate(ROW_CROSSINGS_MAX);
        Ok((positions, has_older))
    }

    /// A token's row. It reads only the crossings that are not among `unchanged`. A single crossing is not worth a copy.
    fn derive_history(&self, token: Token, mut unchanged: Vec<StoredRecord>) -> Result<Option<HistoryRow>> {
        let (positions, has_older) = self.timeline_start(token)?;
        if positions.len() < 2 {
            return Ok(None);
        }
        let mut crossings = Vec::new();
        for Timed { dataset, id, .. } in positions {
            let record = match unchanged.iter().position(|record| record.header.id == id) {
                Some(index) => Some(unchanged.swap_remove(index)),
                None => self.record(dataset, id)?,
            };
            let Some(record) = record else { return Ok(None) };
            crossings.push(record);
        }
        Ok(Some(HistoryRow { crossings, has_older }))
    }
}

/// The crossings that one log entry stores or deletes.
#[derive(Default)]
pub(super) struct Touched {
    ids: BTreeSet<RecordId>,
    tokens: BTreeMap<Token, Change>,
}

/// What an entry does to a token's timeline.
#[derive(Default)]
struct Change {
    /// Whether the token is to have a row.
    is_wanted: bool,
    /// Whether a crossing was stored, and not only deleted.
    has_stored: bool,
}

impl Touched {
    /// Notes a version that is stored.
    pub(super) fn note(&mut self, header: &RecordHeader) {
        self.add(header, true);
    }

    /// Notes a version that is deleted or replaced.
    pub(super) fn note_gone(&mut self, header: &RecordHeader) {
        self.add(header, false);
    }

    /// Tokens are opaque here, so a writer requests a history row for a token by listing it twice in the header.
    fn add(&mut self, header: &RecordHeader, is_stored: bool) {
        if header.kind == RecordKind::Crossing {
            self.ids.insert(header.id);
            let tokens = header.indexed_tokens();
            for (index, token) in tokens.iter().enumerate() {
                let change = self.tokens.entry(*token).or_default();
                change.is_wanted |= tokens[..index].contains(token);
                change.has_stored |= is_stored;
            }
        }
    }
}

impl Overlay<'_> {
    /// Updates the history rows that a log entry affects. The feature level decides whether new rows are created, but
    /// existing rows are updated at any level, so they never go stale.
    pub(super) fn refresh_history(&mut self, level: Level) -> Read<()> {
        let Touched { ids, tokens } = std::mem::take(&mut self.touched);
        for (token, Change { is_wanted, has_stored }) in tokens {
            let state: &State<'_> = &*self;
            let old = HISTORY.get(state, &token).map_err(unreadable)?;
            let existed = old.is_some();
            // A purge takes the oldest crossings, which most rows do not hold.
            let is_affected = old.iter().flat_map(|row| &row.crossings).any(|record| ids.contains(&record.header.id));
            if level.has(Feature::SelectiveHistoryRefresh) && !has_stored && !is_affected {
                continue;
            }
            if existed || (is_wanted && level.has(Feature::HistoryRows)) {
                let mut unchanged = old.map(|row| row.crossings).unwrap_or_default();
                unchanged.retain(|record| !ids.contains(&record.header.id));
                let row = state.derive_history(token, unchanged).map_err(unreadable)?;
                if existed || row.is_some() {
                    self.set(HISTORY, &token, row.as_ref())?;
                }
            }
        }
        Ok(())
    }
}
