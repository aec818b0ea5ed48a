//! Reading sources, their marks and their journals.

use model::command::import::ImportState;
use model::ids::{AgencyId, ImportId, RecordId, SourceList};
use model::source::{JournalEntry, SourceState};

use super::state::{Page, State, damaged, decode};
use crate::storage::{Result, after_prefix, keys};

/// Marks or journal entries that are read at a time.
const PAGE: usize = 2048;

impl State<'_> {
    /// A source of an agency.
    pub fn source(&self, agency: &AgencyId, source: &SourceList) -> Result<Option<SourceState>> {
        self.value(&keys::source(agency, source))
    }

    /// The sources of all agencies.
    pub fn sources(&self) -> Result<Vec<SourceState>> {
        self.rows_under(keys::SOURCES, usize::MAX)
    }

    /// The latest import of each source after a name.
    pub fn imports_after(&self, after: &str) -> Result<Page<(SourceList, ImportState)>> {
        let from = after_prefix(&keys::of_code(keys::IMPORTS, after));
        self.page((&from, &after_prefix(keys::IMPORTS)), false, PAGE, |key, value| {
            let name = SourceList::new(String::from_utf8_lossy(&key[1..]).trim_end_matches('\0'));
            Ok((name.map_err(|error| damaged(key, error.to_string()))?, decode(key, value)?))
        })
    }

    /// Active records of a source after an id, each with the import that named it last.
    pub fn marks(&self, source: &SourceList, after: Option<RecordId>) -> Result<Page<(RecordId, ImportId)>> {
        let import =
            |key: &[u8], value: &[u8]| value.try_into().map(ImportId).map_err(|_| damaged(key, "is not a mark".into()));
        self.by_record(&keys::source_marks(source), after, import)
    }

    /// The journal of a source after an id.
    pub fn journal(&self, source: &SourceList, after: Option<RecordId>) -> Result<Page<(RecordId, JournalEntry)>> {
        self.by_record(&keys::journal(source), after, decode)
    }

    fn by_record<T>(
        &self,
        prefix: &[u8],
        after: Option<RecordId>,
        read: fn(&[u8], &[u8]) -> Result<T>,
    ) -> Result<Page<(RecordId, T)>> {
        let from = after.map_or_else(|| prefix.to_vec(), |after| [prefix, &after.0, &[0]].concat());
        self.page((&from, &after_prefix(prefix)), false, PAGE, |key, value| {
            Ok((keys::marked_record(key).ok_or_else(|| damaged(key, "names no record".into()))?, read(key, value)?))
        })
    }
}
