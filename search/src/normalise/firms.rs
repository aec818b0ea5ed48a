//! Canonical forms for the words of company names: legal forms of one or more words, and business words that differ
//! only by language (`BANCO`, `bank`). A legal form in one name may be a family name in another: `PAO, Yu Liang`.

use crate::normalise::tokens::Word;
use crate::tables::frozen::{Class, Tables};

/// Canonicalises the legal forms and business words in one comma-separated part of a name. `alone` is set for the first
/// part of `FAMILY, Given`, where a single word that may be a name is left as it is. So are such words in `marked`:
/// they were written with diacritics, which no legal form has.
pub(crate) fn canonical_words(words: Vec<Word>, alone: bool, marked: &[String], tables: &Tables) -> Vec<Word> {
    if !words.iter().any(|(text, _)| tables.is_of_firms(text)) {
        return words;
    }
    let mut made: Vec<Word> = Vec::with_capacity(words.len());
    let alone = alone && words.len() == 1;
    let mut at = 0;
    while at < words.len() {
        let (text, script) = &words[at];
        let (form, word_count) = match tables.legal_phrase(&words[at..]) {
            Some((form, word_count)) => (Some(form), word_count),
            None if tables.may_be_name(text) && (alone || marked.contains(text)) => (None, 1),
            None => (tables.legal_form(text).or_else(|| tables.business(text)), 1),
        };
        made.push((form.unwrap_or(text).to_string(), *script));
        at += word_count;
    }
    made
}

/// Whether a part of a name consists only of legal forms.
pub(crate) fn forms_alone(words: &[Word], tables: &Tables) -> bool {
    words.iter().all(|(word, _)| tables.class(word) == Class::LegalForm || tables.legal_form(word).is_some())
}
