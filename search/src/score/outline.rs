//! A summary of a record's names. It tightens the score bound without reading the names.

use crate::compare::align::carries;
use crate::normalise::text::equal;
use crate::normalise::tokens::Token;
use crate::query::prepared::PreparedRecord;
use crate::tables::frozen::Class;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Outline {
    /// A bit for the first letter of each word, see [`letter`].
    pub letters: u32,
    /// The fewest significant words in any name, not counting business words.
    pub words: u8,
    /// Whether a name has a word twice.
    pub repeats: bool,
}

/// The bit of a word's first letter; letters that are 32 apart share one.
pub fn letter(word: &str) -> u32 {
    word.chars().next().map_or(0, |first| 1 << (u32::from(first) & 31))
}

impl Outline {
    pub fn pack(self) -> u64 {
        u64::from(self.letters) << 9 | u64::from(self.repeats) << 8 | u64::from(self.words)
    }

    pub fn unpack(number: u64) -> Self {
        Self { letters: (number >> 9) as u32, repeats: number >> 8 & 1 == 1, words: number as u8 }
    }
}

impl PreparedRecord {
    pub(crate) fn outline(&self) -> Outline {
        let letters = self.names.iter().flat_map(|name| &name.tokens).fold(0, |bits, token| bits | letter(&token.text));
        let words = self.names.iter().map(|name| {
            let counted =
                name.tokens.iter().filter(|token| carries(&name.tokens, token) && token.class != Class::Business);
            counted.count() as u8
        });
        let twice = |tokens: &[Token], at: usize| tokens[..at].iter().any(|token| equal(&token.text, &tokens[at].text));
        let repeats = self.names.iter().any(|name| (1..name.tokens.len()).any(|at| twice(&name.tokens, at)));
        Outline { letters, words: words.min().unwrap_or(0), repeats }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outline_reads_as_it_is_packed() {
        for (letters, words, repeats) in [(0, 0, false), (u32::MAX, 255, false), (2, 1, true)] {
            let outline = Outline { letters, words, repeats };
            assert_eq!(Outline::unpack(outline.pack()), outline);
        }
    }
}
