//! A spelling of Latin words on which the usual romanisations of Cyrillic agree, and the inflections in that spelling.

use crate::normalise::text::is_among;

const ENDINGS: [&str; 22] = [
    "", "a", "e", "i", "o", "u", "s", "oe", "oi", "ae", "ei", "ai", "ou", "es", "as", "os", "ih", "om", "ov", "ogo",
    "ego", "ami",
];

/// The loose spelling of a word. `obshchestvo`, `obschestvo` and `obshestvo` share one, as do `tekhnologiya` and
/// `technologia`.
pub(crate) fn loose(latin: &str) -> String {
    let (mut rest, mut spelling) = (latin.as_bytes(), Vec::with_capacity(latin.len()));
    while !rest.is_empty() {
        let (letter, consumed) = match rest {
            [b's', b'h', b'c', b'h', ..] => (b's', 4),
            [b's', b'c' | b'h', b'h', ..] => (b's', 3),
            [b'k' | b'c', b'h', ..] => (b'h', 2),
            [b'p', b'h', ..] => (b'f', 2),
            [first @ (b's' | b'z' | b't'), b'h', ..] => (*first, 2),
            [b't', b's' | b'c', ..] => (b'c', 2),
            [b'c', b'e' | b'i' | b'y', ..] => (b'c', 1),
            [b'c' | b'q', ..] => (b'k', 1),
            [b'y' | b'j', ..] => (b'i', 1),
            [b'w', ..] => (b'v', 1),
            [b'h'] if !spelling.is_empty() && latin.ends_with("ah") => break,
            [other, ..] => (*other, 1),
            [] => break,
        };
        rest = &rest[consumed..];
        // Schemes differ in whether they write the glide before a vowel.
        if matches!(letter, b'a' | b'e' | b'u') && spelling.last() == Some(&b'i') {
            spelling.pop();
        }
        if spelling.last() != Some(&letter) {
            spelling.push(letter);
        }
    }
    String::from_utf8(spelling).unwrap_or_default()
}

/// Whether the end of a [`loose`] spelling is an inflection.
pub(crate) fn is_ending(ending: &str) -> bool {
    is_among(ending, &ENDINGS)
}
