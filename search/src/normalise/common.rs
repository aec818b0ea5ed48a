//! Fast paths for the most common letters, which avoid searching Unicode's tables. Each function agrees with the
//! general routine, which a test checks for every character.

use unicode_normalization::char::decompose_canonical;

/// If `true`, it is certainly alphabetic and no diacritic.
#[inline]
pub fn is_letter(c: char) -> bool {
    matches!(c,
        'a'..='z' | 'A'..='Z' | '\u{c0}'..='\u{d6}' | '\u{d8}'..='\u{f6}' | '\u{f8}'..='\u{24f}' // Latin
        | '\u{400}'..='\u{481}' // Cyrillic
        | '\u{621}'..='\u{63a}' | '\u{641}'..='\u{64a}' // Arabic
        | '\u{4e00}'..='\u{9fff}' | '\u{ac00}'..='\u{d7a3}' // Han and Hangul
    )
}

#[inline]
pub fn is_alphabetic(c: char) -> bool {
    is_letter(c) || c.is_alphabetic()
}

#[inline]
pub fn is_alphanumeric(c: char) -> bool {
    is_letter(c) || c.is_alphanumeric()
}

/// Calls `each` with the characters of [`char::to_lowercase`].
#[inline]
pub fn lowercase(c: char, mut each: impl FnMut(char)) {
    match c {
        '\0'..='\u{7f}' => each(c.to_ascii_lowercase()),
        '\u{410}'..='\u{42f}' => each(char::from_u32(u32::from(c) + 0x20).unwrap_or(c)),
        '\u{df}'..='\u{ff}' | '\u{430}'..='\u{45f}' | '\u{590}'..='\u{6ff}' => each(c),
        '\u{3040}'..='\u{9fff}' | '\u{ac00}'..='\u{d7a3}' => each(c),
        _ => c.to_lowercase().for_each(each),
    }
}

/// The character in NFKC without its optional diacritics, if that is one character and does not combine with its
/// neighbours.
#[inline]
pub fn unmarked(c: char) -> Option<char> {
    match c {
        '\0'..='\u{7f}' | '\u{400}'..='\u{45f}' | '\u{5d0}'..='\u{5ea}' => Some(c),
        '\u{621}' | '\u{627}'..='\u{64a}' | '\u{679}'..='\u{6bf}' | '\u{6cc}' => Some(c),
        '\u{4e00}'..='\u{9fff}' | '\u{ac00}'..='\u{d7a3}' => Some(c),
        // Latin has a few ligatures among its letters.
        '\u{c0}'..='\u{131}' | '\u{134}'..='\u{13e}' | '\u{141}'..='\u{148}' | '\u{14a}'..='\u{17e}' => base(c),
        '\u{1a0}'..='\u{1b0}' | '\u{218}'..='\u{21b}' | '\u{1ea0}'..='\u{1ef9}' => base(c),
        '\u{388}'..='\u{3ce}' | '\u{622}'..='\u{626}' => base(c),
        _ => None,
    }
}

fn base(c: char) -> Option<char> {
    let mut first = None;
    decompose_canonical(c, |part| first = first.or(Some(part)));
    first
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::normalise::{script, tokens};

    #[test]
    fn every_shortcut_agrees_with_unicode() {
        for c in '\0'..='\u{ffff}' {
            assert!(!is_letter(c) || (c.is_alphabetic() && !script::mark(c) && !script::apostrophe(c)), "{c:?}");
            let mut lower = String::new();
            lowercase(c, |c| lower.push(c));
            assert!(lower.chars().eq(c.to_lowercase()), "{c:?}");
            if let Some(plain) = unmarked(c) {
                let text = ['\u{438}', c, c, '\u{ac00}', c];
                let expected = ['\u{438}', plain, plain, '\u{ac00}', plain];
                assert!(tokens::unmarked(text.into_iter()).chars().eq(expected), "{c:?}");
            }
        }
    }
}
