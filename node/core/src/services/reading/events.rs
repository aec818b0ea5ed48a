//! Decrypts audit events.

use model::audit::event::EventPayload;
use model::audit::leaf::{Leaf, StoredLeaf};

use crate::records::decrypt_event;
use crate::runtime::error::ApiError;
use crate::services::reading::RecordReader;

impl RecordReader {
    /// A leaf and its decrypted payload, unless that was destroyed at the end of its retention period.
    pub fn decrypt_event(&self, index: u64, stored: &StoredLeaf) -> Result<(Leaf, Option<EventPayload>), ApiError> {
        let leaf = stored.open(index);
        let leaf = leaf.map_err(|error| ApiError::Internal(format!("audit leaf {index}: {error}")))?;
        let mut payload = decrypt_event(self.records.keys(), &leaf, stored.payload.as_ref(), self.gate.now())?;
        // An offline decision carries its records in `text` until they are delivered. Readers of the log must not see
        // them.
        if let Some(payload) = payload.as_mut().filter(|_| model::cluster::island::carries_decision(&leaf.header)) {
            payload.text = None;
        }
        Ok((leaf, payload))
    }
}
