//! Searches the record index of a group's replica. The node encodes the search and its answer.

use super::RemoteGroup;
use crate::error::GroupError;
use crate::routing::Share;

/// The name of the call between nodes.
pub(super) const RECORD_SEARCH: &str = "record-search";

impl Share {
    /// Searches these slots, here or on a node that has a replica, in a state that is no older than this node's copy.
    #[doc(hidden)]
    pub async fn search_records(&self, search: &[u8]) -> Result<Vec<u8>, GroupError> {
        let (group, slots) = (self.group(), Some(self.slots()));
        if !group.is_mirror() && !group.is_superseded() {
            let request = group.request(search.to_vec(), slots)?;
            match Box::pin(group.answer_query(RECORD_SEARCH, &request)).await {
                Ok(reply) => return group.output_of(reply),
                Err(error) => tracing::debug!(group = %group.id(), %error, "the local record index did not answer"),
            }
        }
        RemoteGroup::of(group).send(RECORD_SEARCH, true, search.to_vec(), slots).await
    }
}
