//! Where the list of each word lies among the postings of a segment, which are in the order of the words' numbers. A question asks this of
//! a thousand words that are mostly not there, so it is a bit for each word of the dictionary and their rank: small enough to stay near the processor.

use std::ops::Range;

use crate::dictionary::WordId;

/// So many neighbouring words share a [`Block`].
const BLOCK: u32 = u32::BITS;

#[derive(Debug, Clone, Copy, Default)]
struct Block {
    /// A bit for each of them that has a list.
    held: u32,
    /// How many lists come before theirs.
    before: u32,
}

/// The places of the lists.
#[derive(Debug)]
pub struct Lists {
    blocks: Vec<Block>,
    /// Where each list begins, and where the last one ends.
    begins: Vec<u32>,
}

impl Lists {
    /// Of words in rising order, each with the length of its list.
    pub fn of(lengths: impl Iterator<Item = (WordId, usize)>) -> Self {
        let (mut blocks, mut begins) = (Vec::new(), vec![0]);
        for ((word, length), before) in lengths.zip(0..) {
            let block = (word / BLOCK) as usize;
            blocks.resize(block + 1, Block { held: 0, before });
            blocks[block].held |= 1 << (word % BLOCK);
            begins.push(begins[before as usize] + length as u32);
        }
        Self { blocks, begins }
    }

    /// Empty for a word that has none.
    #[inline]
    pub fn place(&self, word: WordId) -> Range<usize> {
        let Block { held, before } = self.blocks.get((word / BLOCK) as usize).copied().unwrap_or_default();
        let bit = 1 << (word % BLOCK);
        let rank = (before + (held & (bit - 1)).count_ones()) as usize;
        self.begins[rank] as usize..self.begins[rank + usize::from(held & bit != 0)] as usize
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn lists_follow_each_other_and_other_words_have_none(lengths in proptest::collection::btree_map(0..300u32, 0..9usize, 0..80)) {
            let (lists, mut from) = (Lists::of(lengths.clone().into_iter()), 0);
            for word in 0..400 {
                let length = lengths.get(&word).copied().unwrap_or(0);
                prop_assert!(lists.place(word).eq(from..from + length), "{}", word);
                from += length;
            }
        }
    }
}
