//! The sizes of the entries that were appended to a group's log since the node started. Earlier entries count as empty,
//! so a start does not read the log.

use std::collections::VecDeque;

/// Consecutive entries, as offsets in all the bytes that were appended.
#[derive(Default)]
pub(crate) struct Sizes {
    /// The index of the entry that `starts` begins with.
    first: u64,
    starts: VecDeque<u64>,
    end: u64,
}

impl Sizes {
    /// Adds an entry. It replaces those from its index on, and after a gap it replaces all.
    pub fn push(&mut self, index: u64, bytes: usize) {
        self.truncate_from(index);
        if index != self.first + self.starts.len() as u64 {
            self.starts.clear();
            self.first = index;
        }
        self.starts.push_back(self.end);
        self.end += bytes as u64;
    }

    pub fn truncate_from(&mut self, index: u64) {
        self.end = self.start_of(index);
        self.starts.truncate(self.count_before(index));
    }

    pub fn purge(&mut self, upto: u64) {
        let count = self.count_before(upto.saturating_add(1));
        self.starts.drain(..count);
        self.starts.shrink_to_fit();
        self.first += count as u64;
    }

    /// The bytes of the entries after one index, up to and including another.
    pub fn between(&self, after: u64, upto: u64) -> u64 {
        self.start_of(upto.saturating_add(1)).saturating_sub(self.start_of(after.saturating_add(1)))
    }

    /// The lowest index after which the entries up to `upto` have at most `bytes`. It is never above `upto`.
    pub fn cut_keeping(&self, bytes: u64, upto: u64) -> u64 {
        let kept_from = self.start_of(upto.saturating_add(1)).saturating_sub(bytes);
        match self.starts.partition_point(|start| *start < kept_from) {
            0 => 0,
            dropped => self.first + dropped as u64 - 1,
        }
    }

    fn count_before(&self, index: u64) -> usize {
        index.saturating_sub(self.first).min(self.starts.len() as u64) as usize
    }

    fn start_of(&self, index: u64) -> u64 {
        self.starts.get(self.count_before(index)).copied().unwrap_or(self.end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Entries 11 to 20, of 100 bytes each.
    fn ten() -> Sizes {
        let mut sizes = Sizes::default();
        (11..=20).for_each(|index| sizes.push(index, 100));
        sizes
    }

    #[test]
    fn entries_from_before_the_start_count_as_empty() {
        let sizes = ten();
        assert_eq!([sizes.between(0, 99), sizes.between(12, 15), sizes.between(15, 12)], [1_000, 300, 0]);
        assert_eq!([0, 250, 300, 799, 800].map(|bytes| sizes.cut_keeping(bytes, 18)), [18, 16, 15, 11, 0]);
        assert_eq!([sizes.cut_keeping(0, 5), sizes.cut_keeping(0, 99)], [0, 20]);
    }

    #[test]
    fn entries_that_left_the_log_do_not_count() {
        let mut sizes = ten();
        sizes.purge(12);
        sizes.truncate_from(20);
        assert_eq!((sizes.between(0, 99), sizes.cut_keeping(100, 19)), (700, 18));
        sizes.push(15, 1);
        assert_eq!(sizes.between(0, 99), 201);
        sizes.push(50, 7);
        assert_eq!((sizes.between(0, 49), sizes.between(49, 50)), (0, 7));
        sizes.push(1, 3);
        assert_eq!(sizes.between(0, 99), 3);
    }
}
