//! Limits how many lookouts and documents an interface removes or weakens in a day.

use model::records::case::Day;
use node_core::records::entries::{Batch, Expect, is_conflict};
use node_core::runtime::error::Result;
use node_core::services::partners::link::{Link, state_of};

use crate::interfaces::{ATTEMPTS, InterfaceService, contended};

/// The day, and how much of its limit is used.
const USED: &str = "changes";

impl InterfaceService {
    /// Takes up to `wanted` changes from today's limit, and returns how many it got. They are taken before the records
    /// are written, so a failed call can use up the limit but never exceed it.
    pub(super) async fn reserve_changes(&self, link: &Link, wanted: u32) -> Result<u32> {
        let (limit, state) = (link.declaration.change_limit, state_of(&link.declaration.name));
        if limit == 0 || wanted == 0 {
            return Ok(wanted);
        }
        let today = Day::of(link.admitted.at).0;
        for _ in 0..ATTEMPTS {
            self.entries.catch_up(state, link.admitted.left()?).await?;
            let entry = self.entries.get(state, USED).await?;
            let stored = entry.as_ref().map(|it| it.json::<(u32, u32)>()).transpose()?;
            let (day, used) = stored.filter(|(day, _)| *day >= today).unwrap_or((today, 0));
            let granted = wanted.min(limit.saturating_sub(used));
            if granted == 0 {
                return Ok(0);
            }
            let mut batch = Batch::default();
            batch.put_json(state, USED, Expect::unchanged(entry.as_ref()), &(day, used + granted), None)?;
            match self.writer.write_entries(&link.admitted, batch).await {
                Err(error) if is_conflict(&error) => {}
                written => return written.map(|_| granted),
            }
        }
        Err(contended())
    }
}
