//! Recently read rows, in two generations: when the younger is full, the older is dropped.

use std::collections::HashMap;

const GENERATION_BYTES_MAX: usize = 4 << 20;
/// Larger rows are not kept.
const ROW_BYTES_MAX: usize = 16 << 10;
/// About what an entry takes besides its key and value.
const ENTRY_BYTES: usize = 96;

pub(super) struct Row {
    /// None if the store has no such row.
    pub value: Option<Vec<u8>>,
    /// The version at which it was read.
    pub since: u64,
}

/// The row cache. It can use hash maps, because nothing depends on their iteration order.
#[derive(Default)]
pub(super) struct Rows {
    young: HashMap<Vec<u8>, Row>,
    young_bytes: usize,
    old: HashMap<Vec<u8>, Row>,
}

fn bytes_of(key: &[u8], value: Option<&[u8]>) -> usize {
    ENTRY_BYTES + key.len() + value.map_or(0, <[u8]>::len)
}

impl Rows {
    pub fn get(&mut self, key: &[u8]) -> Option<&Row> {
        if !self.old.is_empty()
            && let Some((key, row)) = self.old.remove_entry(key)
        {
            self.keep(key, row);
        }
        self.young.get(key)
    }

    pub fn insert(&mut self, key: &[u8], value: Option<&[u8]>, since: u64) {
        if bytes_of(key, value) <= ROW_BYTES_MAX {
            self.remove(key);
            self.keep(key.to_vec(), Row { value: value.map(<[u8]>::to_vec), since });
        }
    }

    pub fn remove(&mut self, key: &[u8]) {
        // `remove` would hash the key even if the map is empty.
        if !self.old.is_empty() {
            self.old.remove(key);
        }
        if let Some(row) = self.young.remove(key) {
            self.young_bytes -= bytes_of(key, row.value.as_deref());
        }
    }

    /// Adds a row that neither generation has.
    fn keep(&mut self, key: Vec<u8>, row: Row) {
        let bytes = bytes_of(&key, row.value.as_deref());
        if self.young_bytes + bytes > GENERATION_BYTES_MAX {
            (self.old, self.young_bytes) = (std::mem::take(&mut self.young), 0);
        }
        self.young_bytes += bytes;
        self.young.insert(key, row);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_in_use_outlasts_the_others_and_memory_is_bounded() {
        let (mut rows, value) = (Rows::default(), vec![0_u8; ROW_BYTES_MAX / 2]);
        rows.insert(b"used", None, 1);
        rows.insert(b"large", Some(&[0; ROW_BYTES_MAX]), 1);
        assert!(rows.get(b"large").is_none());
        for number in 0..2_000_u32 {
            rows.insert(&number.to_be_bytes(), Some(&value), 2);
            assert_eq!(rows.get(b"used").map(|row| row.since), Some(1));
        }
        assert!((rows.young.len() + rows.old.len() - 1) * value.len() <= 2 * GENERATION_BYTES_MAX);
        let aged = rows.old.keys().next().cloned().expect("an older generation");
        rows.remove(&aged);
        assert!(rows.get(&aged).is_none() && rows.get(&0_u32.to_be_bytes()).is_none());
    }
}
