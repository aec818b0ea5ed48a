//! Counts crossings from index keys alone. Crossings that count alike in reports share a tally token, a keyed digest
//! under which they are indexed by time.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::base::ids::{RecordId, SlotId, Token};
use crate::base::time::UnixMillis;
use crate::cluster::slots::SlotSet;
use crate::records::case::Day;
use crate::records::record::{Dataset, StoredRecord};
use crate::records::report::tally;
use crate::storage::encoding::after_tag;
use crate::storage::rows::damaged;
use crate::storage::tables::{RECORDS, TALLIED, TIMED};
use crate::storage::view::Timed;
use crate::storage::{Page, Result, Slotted, State};

/// The slots in which a group has found a tally token on every crossing.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tallied(pub SlotSet);

impl Stored for Tallied {
    const TAG: u16 = 225;
    const VERSION: u8 = 1;
}

/// The index key that separates a token's crossings at or after `at` from its earlier ones.
fn boundary(token: Token, at: UnixMillis) -> (Token, Timed) {
    (token, Timed { at, dataset: Dataset::Bci, id: RecordId([u8::MAX; 16]) })
}

impl State<'_> {
    /// Those of these slots that may have crossings without a tally token.
    pub fn untallied(&self, among: SlotSet) -> Result<SlotSet> {
        let Tallied(done) = TALLIED.get(self, &())?.unwrap_or_default();
        Ok(among.iter().filter(|slot| !done.contains(*slot)).collect())
    }

    /// The next tally token in use, and its newest crossing.
    pub fn next_tally(&self, after: Option<Token>) -> Result<Option<(Token, StoredRecord)>> {
        let from = boundary(after.unwrap_or(tally::marked(Token([0; 16]))), UnixMillis(0));
        let end = boundary(tally::marked(Token([u8::MAX; 16])), UnixMillis(0));
        let next = TIMED.scan(self).after(Some(from)).before(&end).keys(1, |key| key)?.pop();
        let Some((token, position)) = next else { return Ok(None) };
        let missing = || damaged(&TIMED.key(&(token, position)), "its crossing is missing");
        Ok(Some((token, self.record(position.dataset, position.id)?.ok_or_else(missing)?)))
    }

    /// How many crossings have a token on each of these days, except in some slots.
    pub fn tally(&self, token: Token, days: Range<Day>, except: &SlotSet) -> Result<Vec<u64>> {
        let mut counts = vec![0; days.end.0.saturating_sub(days.start.0) as usize];
        let rows = TIMED.under(self, &(token,)).after(Some(boundary(token, days.end.start())));
        rows.before(&boundary(token, days.start.start())).each(|(_, position), ()| {
            if let Some(count) = counts.get_mut(Day::of(position.at).0.wrapping_sub(days.start.0) as usize) {
                *count += u64::from(!except.contains(position.id.slot()));
            }
            true
        })?;
        Ok(counts)
    }

    /// The records of a dataset in one slot, by id.
    pub fn slot_records(
        &self,
        dataset: Dataset,
        slot: SlotId,
        after: Option<RecordId>,
        limit: usize,
    ) -> Result<Page<StoredRecord>> {
        let rows = RECORDS.scan_bytes(self, after_tag(RECORDS.tag, &(dataset, slot)));
        rows.after(after.map(|id| (dataset, Slotted(id)))).page(limit)
    }
}
