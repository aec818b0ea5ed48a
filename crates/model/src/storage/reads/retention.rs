//! Reads of the retention schedules that purges applied.

use std::collections::BTreeMap;

use crate::records::case::Day;
use crate::records::retention::CrossingTerms;
use crate::storage::tables::{PURGES, SCHEDULES};
use crate::storage::{Result, State};

impl State<'_> {
    /// The terms of crossings on a day, in the directory.
    #[doc(hidden)]
    pub fn crossing_terms(&self, today: Day) -> Result<CrossingTerms> {
        let (schedule, mut last_days) = (self.schedule()?, BTreeMap::<u64, Day>::new());
        // Unless a term was changed, whatever a purge has deleted is also due today.
        if schedule.version > 1 {
            PURGES.scan(self).each(|_, purge| {
                if CrossingTerms::CLASSES.iter().any(|class| purge.scope.includes(*class)) {
                    let last = last_days.entry(purge.schedule).or_insert(purge.scope.on);
                    *last = purge.scope.on.max(*last);
                }
                true
            })?;
        }
        let mut purged = Vec::new();
        for (version, on) in last_days {
            // The built-in schedule is not stored.
            purged.push((SCHEDULES.get(self, &version)?.unwrap_or_default(), on));
        }
        Ok(CrossingTerms::new((schedule, today), purged))
    }
}
