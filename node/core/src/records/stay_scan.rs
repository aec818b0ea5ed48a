//! Reads a group's I-94s slot by slot, for the task that indexes those of earlier releases.

use model::base::ids::RecordId;
use model::cluster::slots::SlotSet;
use model::command::index_stays::STAYS_MAX;
use model::records::record::{Dataset, StoredRecord};
use raft::machine::State;

/// Some records, in the order of their slots.
#[derive(Default)]
pub struct Page {
    pub records: Vec<StoredRecord>,
    /// The slots whose scan ends with this page.
    pub completes: SlotSet,
    /// The last record, if its slot has more.
    pub after: Option<RecordId>,
}

/// The next records of these slots. `after` is that of the previous page.
pub fn read_page(state: State<'_>, slots: SlotSet, after: Option<RecordId>) -> raft::storage::Result<Page> {
    if state.records(Dataset::Niis, None, 1)?.rows.is_empty() {
        return Ok(Page { completes: slots, ..Page::default() });
    }
    let (mut page, mut completes) = (Page::default(), Vec::new());
    for slot in slots.iter() {
        let room = STAYS_MAX - page.records.len();
        if room == 0 {
            break;
        }
        let found = state.slot_records(Dataset::Niis, slot, after.filter(|id| id.slot() == slot), room)?;
        page.records.extend(found.rows);
        if found.cut {
            page.after = page.records.last().map(|record| record.header.id);
            break;
        }
        completes.push(slot);
    }
    Ok(Page { completes: completes.into_iter().collect(), ..page })
}
