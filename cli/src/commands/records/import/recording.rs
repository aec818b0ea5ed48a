//! The batches of a preview, kept in memory so that the import need not parse the file again.

use prost::{DecodeError, Message};

/// A list whose encoded entries exceed this size is read a second time.
const BYTES_MAX: usize = 32 << 20;

/// Encoded batches, each with the position in the file at which it ended.
#[derive(Default)]
pub struct Recording {
    pub batches: Vec<(Vec<u8>, u64)>,
    bytes: usize,
}

impl Recording {
    /// Adds a batch. Returns None, which frees the memory, once the limit is passed.
    pub fn with<E: Message>(mut self, entries: &[E], position: u64) -> Option<Self> {
        let mut batch = Vec::new();
        entries.iter().try_for_each(|entry| entry.encode_length_delimited(&mut batch)).ok()?;
        batch.shrink_to_fit();
        self.bytes += batch.len();
        self.batches.push((batch, position));
        (self.bytes <= BYTES_MAX).then_some(self)
    }
}

/// The entries of a recorded batch.
pub fn entries<E: Message + Default>(mut batch: &[u8]) -> Result<Vec<E>, DecodeError> {
    let mut entries = Vec::new();
    while !batch.is_empty() {
        entries.push(E::decode_length_delimited(&mut batch)?);
    }
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use client::v1::ImportEntry;

    use super::*;

    #[test]
    fn a_recording_returns_every_entry_or_is_given_up_whole() {
        let entry = |length: usize| ImportEntry { row: length as u64, source_ref: "r".repeat(length), lookout: None };
        let batch = [entry(1), entry(0), entry(300)];
        let recording = Recording::default().with(&batch, 7).expect("fits");
        assert_eq!(entries::<ImportEntry>(&recording.batches[0].0).expect("decodes"), batch);
        assert!(recording.with(&[entry(BYTES_MAX)], 8).is_none());
    }
}
