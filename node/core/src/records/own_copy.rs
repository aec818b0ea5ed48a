//! Reads this node's own copy of a group's lookouts and documents, however old it is, without asking another node.

use model::base::ids::RecordId;
use model::records::record::StoredRecord;
use raft::error::GroupError;
use raft::routing::Share;

use super::DATASET;

/// The newest versions of the records after an id. A replica also has records of other kinds.
pub fn page(share: &Share, after: Option<RecordId>, limit: usize) -> Result<Vec<StoredRecord>, GroupError> {
    Ok(share.read_watch(|state| state.records(DATASET, after, limit))?.rows)
}

/// The versions of a lookout, newest first.
pub fn versions(share: &Share, id: RecordId, limit: usize) -> Result<Vec<StoredRecord>, GroupError> {
    Ok(share.read_watch(|state| state.history(DATASET, id, 0, limit))?.rows)
}
