//! Saves which entry of a records group changed which lookout, before the group is removed. A port that was offline
//! meanwhile has answers that are screened again against those changes (decision 121).

use serde::{Deserialize, Serialize};

use super::scale::{done, unfit};
use crate::base::ids::{GroupId, RecordId};
use crate::storage::tables::{REMOVED_AT, REMOVED_CHANGES};
use crate::storage::view::{Effects, Read};

/// Changes in one command.
pub const CARRIED_CHANGES_MAX: usize = 4_096;

/// A log index, a lookout that the entry changed, and the version that it made.
pub type LookoutChange = (u64, RecordId, u64);

/// Stores some of another group's changes. A repetition changes nothing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CarryChanges {
    pub from: GroupId,
    /// An index of the directory's log at which the group had no slot left, and was not yet removed.
    pub emptied_at: u64,
    pub changes: Vec<LookoutChange>,
}

pub(super) fn decide(CarryChanges { from, emptied_at, changes }: &CarryChanges) -> Read<Effects> {
    if changes.len() > CARRIED_CHANGES_MAX {
        return unfit(format!("changes: {} entries, at most {CARRIED_CHANGES_MAX} are allowed", changes.len()));
    }
    let mut writes = vec![REMOVED_AT.put(from, emptied_at)?];
    for (index, id, version) in changes {
        writes.push(REMOVED_CHANGES.put(&(*from, *index, *id), version)?);
    }
    done(writes)
}
