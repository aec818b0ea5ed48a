//! Bit-parallel edit distances from one word or name to many others (Hyyrö's algorithms), one machine word per column.
//! A [`Pattern`] assumes `a` to `z`; a digit counts as the letter with the same low five bits.

/// The most letters compared; no token has more.
const LETTERS_MAX: usize = u64::BITS as usize;

/// A sequence of letters, prepared for comparison.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pattern {
    /// For each letter, a bit for each position where it occurs.
    positions: [u64; 32],
    length: usize,
}

impl Pattern {
    /// Uses the first [`LETTERS_MAX`] letters.
    pub fn of(row: &[u8]) -> Self {
        let (mut positions, length) = ([0; 32], row.len().min(LETTERS_MAX));
        row[..length].iter().enumerate().for_each(|(at, letter)| positions[usize::from(letter & 31)] |= 1 << at);
        Self { positions, length }
    }

    /// Whether the optimal string alignment distance (insertions, deletions, substitutions, transpositions) is at most
    /// `edits`.
    pub fn is_within(&self, other: &str, edits: usize) -> bool {
        let columns = other.bytes().map(|letter| self.positions[usize::from(letter & 31)]);
        self.length.abs_diff(other.len()) <= edits && distance(self.length, columns) <= edits
    }

    /// The longest common subsequence, as a percentage of the mean length.
    pub fn in_common(&self, other: &[u8]) -> u32 {
        let other = &other[..other.len().min(LETTERS_MAX)];
        let open = other.iter().fold(u64::MAX, |open, letter| {
            let met = open & self.positions[usize::from(letter & 31)];
            open.wrapping_add(met) | (open - met)
        });
        200 * open.count_zeros() / (self.length + other.len()).max(1) as u32
    }
}

/// The optimal string alignment distance of two words in any script.
pub fn edits_between(one: &str, other: &str) -> usize {
    let (mut letters, length) = (['\0'; LETTERS_MAX], one.chars().count());
    if length > LETTERS_MAX {
        return strsim::osa_distance(one, other);
    }
    letters.iter_mut().zip(one.chars()).for_each(|(slot, letter)| *slot = letter);
    let positions = |letter: char| {
        letters[..length].iter().rev().fold(0, |all, candidate| all << 1 | u64::from(*candidate == letter))
    };
    distance(length, other.chars().map(positions))
}

/// The distance from a word of `length` letters to another. A column has a bit for each position in the first word at
/// which a letter of the second occurs.
#[inline]
fn distance(length: usize, columns: impl Iterator<Item = u64>) -> usize {
    let Some(last) = length.checked_sub(1) else { return columns.count() };
    let (mut distance, mut up, mut down, mut diagonal, mut before) = (length as u64, u64::MAX, 0, 0u64, 0);
    for same in columns {
        let swapped = (!diagonal & same) << 1 & before;
        diagonal = ((same & up).wrapping_add(up) ^ up) | same | down | swapped;
        let (more, less) = (down | !(diagonal | up), diagonal & up);
        distance = distance + (more >> last & 1) - (less >> last & 1);
        let more = more << 1 | 1;
        (up, down, before) = (less << 1 | !(diagonal | more), more & diagonal, same);
    }
    distance as usize
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn longest(a: &[u8], b: &[u8]) -> usize {
        match (a, b) {
            ([one, a @ ..], [other, b @ ..]) if one == other => 1 + longest(a, b),
            ([_, rest @ ..], [_, others @ ..]) => longest(rest, b).max(longest(a, others)),
            _ => 0,
        }
    }

    proptest! {
        #[test]
        fn the_bounded_check_agrees_with_the_full_distance(a in "[ab]{0,9}|[a-e]{0,9}|a{40}[ab]{3}", b in "[ab]{0,9}|[a-e]{0,9}|a{40}[ab]{3}", edits in 0usize..3) {
            prop_assert_eq!(Pattern::of(a.as_bytes()).is_within(&b, edits), strsim::osa_distance(&a, &b) <= edits);
        }

        #[test]
        fn edits_are_counted_as_the_whole_table_counts_them(a in "[aq1ж]{0,9}|[ab]{62,66}", b in "[aq1ж]{0,9}|[ab]{62,66}") {
            prop_assert_eq!(edits_between(&a, &b), strsim::osa_distance(&a, &b));
        }

        #[test]
        fn letters_in_common_are_the_longest_common_subsequence(a in "[a-d]{1,8}", b in "[a-d]{0,8}") {
            let (a, b) = (a.as_bytes(), b.as_bytes());
            prop_assert_eq!(Pattern::of(a).in_common(b) as usize, 200 * longest(a, b) / (a.len() + b.len()));
        }
    }
}
