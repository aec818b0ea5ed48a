//! The words of narratives. The index holds which words a record has, but not their order, so a phrase is confirmed in the
//! decrypted text.
//!
//! Raise `files::LAYOUT_VERSION` when the keys change.

use std::ops::Range;

use unicode_normalization::char::is_combining_mark;

use super::{Key, Keyed, Word};

/// Characters that a passage shows on each side of the phrase.
const CONTEXT: usize = 80;

/// Words that must follow one another, whatever their case, accents and the punctuation between them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Phrase(Vec<String>);

impl Phrase {
    /// None if the text has no word.
    pub fn new(text: &str) -> Option<Self> {
        let words: Vec<String> = words(text).into_iter().map(|(_, word)| word).collect();
        (!words.is_empty()).then_some(Self(words))
    }

    /// The index lookup for each word of the phrase. A record must match all of them.
    pub fn words(&self, keyed: Keyed<'_>) -> Vec<Word> {
        self.0.iter().map(|word| Word(vec![(key(word, keyed), 1)])).collect()
    }

    /// The first passage of a text that has the phrase, on one line.
    pub fn passage(&self, text: &str) -> Option<String> {
        let all = words(text);
        let found = all.windows(self.0.len()).find(|run| run.iter().map(|(_, word)| word).eq(&self.0))?;
        let (start, end) = (found.first()?.0.start, found.last()?.0.end);
        let from = text[..start].char_indices().rev().nth(CONTEXT).map(|(at, _)| at);
        let to = text[end..].char_indices().nth(CONTEXT).map(|(at, _)| end + at);
        // Whole words only.
        let from = from.and_then(|from| all.iter().map(|(span, _)| span.start).find(|at| *at >= from));
        let to = to.and_then(|to| all.iter().rev().map(|(span, _)| span.end).find(|at| *at <= to));
        let shown = &text[from.unwrap_or(0)..to.unwrap_or(text.len())];
        let [before, after] = [from, to].map(|cut| if cut.is_some() { "…" } else { "" });
        Some(format!("{before}{}{after}", Vec::from_iter(shown.split_whitespace()).join(" ")))
    }
}

/// The keys of a record's text.
pub fn keys(text: &str, keyed: Keyed<'_>, into: &mut Vec<Key>) {
    into.extend(words(text).iter().map(|(_, word)| key(word, keyed)));
}

pub(super) fn key(word: &str, keyed: Keyed<'_>) -> Key {
    keyed(&format!("text {word}"))
}

/// Each word's byte range, and its form for comparison.
pub(super) fn words(text: &str) -> Vec<(Range<usize>, String)> {
    let (mut words, mut is_open) = (Vec::<(Range<usize>, String)>::new(), false);
    for (at, letter) in text.char_indices() {
        let (end, is_alone) = (at + letter.len_utf8(), is_unspaced(letter));
        if !letter.is_alphanumeric() && !is_combining_mark(letter) {
            is_open = false;
            continue;
        }
        let form = if is_alone { letter.to_string() } else { any_ascii::any_ascii_char(letter).to_ascii_lowercase() };
        match words.last_mut().filter(|_| is_open && !is_alone) {
            Some((span, word)) => {
                span.end = end;
                word.push_str(&form);
            }
            None => words.push((at..end, form)),
        }
        is_open = !is_alone;
    }
    words.retain(|(_, word)| !word.is_empty());
    words
}

/// Thai, Japanese and Chinese have no spaces, so each of their characters is a word.
fn is_unspaced(letter: char) -> bool {
    matches!(letter, '\u{e00}'..='\u{e7f}' | '\u{3040}'..='\u{30ff}' | '\u{3400}'..='\u{9fff}')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn passage(phrase: &str, text: &str) -> Option<String> {
        Phrase::new(phrase).and_then(|phrase| phrase.passage(text))
    }

    #[test]
    fn a_phrase_ignores_case_accents_and_punctuation_but_not_order() {
        let text = "Found in the SPARE-tyre,\nbought in Ju\u{301}arez; 深圳市 label.";
        for phrase in ["spare tyre", "Tyre bought", "in Júarez", "juarez", "深圳"] {
            assert_eq!(passage(phrase, text), Some(text.replace('\n', " ")), "{phrase}");
        }
        for phrase in ["tyre spare", "spar", "found spare", "圳深", "label found", "", " - "] {
            assert_eq!(passage(phrase, text), None, "{phrase}");
        }
    }

    #[test]
    fn a_long_text_is_cut_between_words() {
        let text = format!("{}false floor{}", "before ".repeat(40), " äfter".repeat(40));
        let expected = format!("…{}false floor{}…", "before ".repeat(11), " äfter".repeat(13));
        assert_eq!(passage("false floor", &text), Some(expected));
    }
}
