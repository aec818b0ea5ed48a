//! What an index has taken and not yet committed: searched like the rest, and lost with the process (decision 67).

use std::collections::BTreeMap;
use std::sync::{Arc, RwLock};

use model::ids::RecordId;

use crate::dictionary::Dictionary;
use crate::index::IndexError;
use crate::layout::Row;
use crate::segment::Segment;
use crate::tables::Tables;

/// The newest of each record that changed; None: it is gone.
pub type Rows = BTreeMap<RecordId, Option<Arc<Row>>>;

/// The changes since a commit. It never changes: more of them make another one.
#[derive(Default)]
pub struct Young {
    /// Whatever the commit holds of these records counts no more.
    pub rows: Rows,
    /// How many of them it holds.
    pub replaced: u64,
    /// Of the rows, if there is any.
    pub segment: Option<Segment>,
}

impl Young {
    /// This with more changes. `is_committed` says whether the commit holds a record: to delete one that is nowhere changes nothing.
    pub fn with(
        &self,
        changes: Rows,
        is_committed: impl Fn(RecordId) -> Result<bool, IndexError>,
        (dictionary, tables): (&RwLock<Dictionary>, &Tables),
    ) -> Result<Self, IndexError> {
        let (mut rows, mut replaced) = (self.rows.clone(), self.replaced);
        for (id, row) in changes {
            let is_known = rows.contains_key(&id);
            let replaces = !is_known && is_committed(id)?;
            replaced += u64::from(replaces);
            if is_known || replaces || row.is_some() {
                rows.insert(id, row);
            }
        }
        let held: Vec<&Row> = rows.values().flatten().map(Arc::as_ref).collect();
        let segment = (!held.is_empty()).then(|| Segment::young(&held, dictionary, tables)).transpose()?;
        Ok(Self { rows, replaced, segment })
    }

    /// How many records it holds.
    pub fn records(&self) -> u64 {
        self.rows.values().flatten().count() as u64
    }
}
