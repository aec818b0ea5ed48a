//! Compacts the key ranges of a replica's store in which records were deleted.

use model::storage::scrub::prefixes;
use model::storage::tables::UNSCRUBBED;

use super::{Machine, State};
use crate::storage::{Op, Result};

impl Machine {
    /// Compacts the key ranges that `UNSCRUBBED` marks as holding deleted records, or the whole store if `is_whole`,
    /// and then deletes those marks.
    pub(crate) async fn compact_marked(&self, is_whole: bool) -> Result<()> {
        let (store, installs) = (&self.0.store, self.0.progress.borrow().installs);
        let marks = State(&**store).unscrubbed()?;
        if is_whole {
            store.compact().await?;
        } else if !marks.is_empty() {
            store.compact_prefixes(Vec::from_iter(prefixes(&marks))).await?;
        }
        // Marks that an entry or a snapshot wrote in the meantime are left for the next run. `installs` counts the
        // times that the state was replaced, as by a snapshot.
        let _unchanged = self.0.position.lock().await;
        if self.0.progress.borrow().installs != installs {
            return Ok(());
        }
        let mut batch = Vec::new();
        for (mark_key, index) in marks {
            if UNSCRUBBED.get(State(&**store).0, &mark_key)? == Some(index) {
                batch.push(Op::Delete(UNSCRUBBED.key(&mark_key)));
            }
        }
        if batch.is_empty() { Ok(()) } else { store.write(batch) }
    }
}
