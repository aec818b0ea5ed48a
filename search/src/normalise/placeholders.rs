//! Words that forms put where a person has no given or family name: FNU, `No Given Name`, `Last Name Unknown`.

use crate::normalise::text::equal_bytes;

const WORDS: [&str; 12] =
    ["fnu", "lnu", "mnu", "nfn", "nln", "nmn", "nmi", "xxx", "unknown", "nofirstname", "nolastname", "nogivenname"];
const PARTS: [&str; 6] = ["first", "given", "middle", "last", "family", "second"];

/// How many of the first words are a placeholder.
fn length(words: &[&str]) -> usize {
    match *words {
        ["no" | "unknown", part, "name" | "names", ..] | [part, "name", "unknown", ..] if PARTS.contains(&part) => 3,
        ["no" | "unknown", "name" | "surname" | "forename", ..] | ["name" | "surname" | "forename", "unknown", ..] => 2,
        [word, ..] => usize::from(WORDS.contains(&word)),
        [] => 0,
    }
}

/// Whether a word may belong to a placeholder. Every placeholder has such a word.
pub(crate) fn is_hint(word: &[u8]) -> bool {
    equal_bytes(word, b"no") || WORDS.iter().any(|listed| equal_bytes(listed.as_bytes(), word))
}

/// Removes the placeholders from a lower-case name, and keeps its punctuation.
pub(crate) fn without(name: String) -> String {
    if !name.as_bytes().split(|byte| matches!(byte, b' ' | b',' | b'.' | b'/')).any(is_hint) {
        return name;
    }
    let separators = [' ', ',', '.', '/'];
    let pieces: Vec<&str> = name.split_inclusive(separators).collect();
    let words: Vec<&str> = pieces.iter().map(|piece| piece.trim_end_matches(separators)).collect();
    let (mut kept, mut skipped) = (String::with_capacity(name.len()), 0);
    for (at, piece) in pieces.iter().enumerate() {
        skipped = if skipped > 1 { skipped - 1 } else { length(&words[at..]) };
        kept.push_str(if skipped > 0 { &piece[words[at].len()..] } else { piece });
    }
    kept
}
