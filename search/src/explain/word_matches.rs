//! Describes which words matched, and how. This is done only for the hits that are returned, because one search scores
//! hundreds of records.

use std::borrow::Borrow;

use model::records::lookout::Lookout;
use model::screening::name_label::NameLabel;
use model::screening::screen::{Evidence, Query, WordHow, WordMet};
use unicode_normalization::UnicodeNormalization;

use crate::compare::align::{Alignment, Met, carries, first, last, overlap};
use crate::compare::copy::Slip;
use crate::compare::distance::edits_between;
use crate::compare::pair::{How, Shape, are_spelt_alike, variant};
use crate::explain::written::written;
use crate::lookup::row_match::RowName;
use crate::normalise::script::{self, Script};
use crate::normalise::tokens::{OF_PARTICLES, Token};
use crate::query::prepared::{PreparedName, PreparedQuery, PreparedRecord};
use crate::score::scorer::{Copied, Left, NameFound, UNMATCHED_MAX, left_bits, met_bits};
use crate::tables::frozen::{Class, Tables};

/// Describes the word matches of a query's hits.
pub struct WordTeller<'a> {
    query: &'a Query,
    prepared: &'a PreparedQuery,
    tables: &'a Tables,
    /// The words of each reading as written, computed on first use.
    asked: Vec<Option<Vec<String>>>,
}

impl<'a> WordTeller<'a> {
    pub fn new(query: &'a Query, prepared: &'a PreparedQuery, tables: &'a Tables) -> Self {
        Self { query, prepared, tables, asked: vec![None; prepared.readings.len()] }
    }

    /// Adds the word matches to the name's evidence. `found` comes from scoring this record.
    pub fn tell(
        &mut self,
        lookout: &Lookout,
        record: &PreparedRecord,
        found: Option<&NameFound>,
        evidence: &mut [Evidence],
    ) {
        let of_name = evidence.iter_mut().find(|part| part.field == "name");
        if let (Some(part), Some(found)) = (of_name, found) {
            set_words(part, self.words(lookout, &record.names[found.prepared], found));
        }
    }

    /// [`Self::tell`] for a match that was scored from its index row.
    #[doc(hidden)]
    pub fn tell_row(
        &mut self,
        lookout: &Lookout,
        name: &RowName,
        found: Option<&NameFound>,
        evidence: &mut [Evidence],
    ) {
        let of_name = evidence.iter_mut().find(|part| part.field == "name");
        if let (Some(part), Some(found)) = (of_name, found) {
            set_words(part, self.words(lookout, &name.0, found));
        }
    }

    /// The words of a reading of the query, as they are written.
    pub(crate) fn asked(&mut self, reading: usize) -> &[String] {
        let (name, tokens) = (self.query.name.as_deref(), &self.prepared.readings[reading].tokens);
        self.asked[reading]
            .get_or_insert_with(|| or_normalised(written(name.unwrap_or_default(), tokens, self.tables), tokens))
    }

    fn words<T: Borrow<Token>>(
        &mut self,
        lookout: &Lookout,
        name: &PreparedName<T>,
        found: &NameFound,
    ) -> Vec<WordMet> {
        let tables = self.tables;
        let query_tokens = &self.prepared.readings[found.reading].tokens;
        let (query_words, listed_words) = (self.asked(found.reading), words_of(name, lookout, tables));
        let alignment = &found.alignment;
        if let Some(copy) = found.copy.filter(|_| found.explained_as_copy) {
            return of_copy(copy, alignment, query_tokens, query_words, &listed_words);
        }
        let is_unmatched =
            |at: usize, part: fn(&Met) -> (usize, usize)| !alignment.met.iter().any(|met| overlap(part(met), (at, 1)));
        let (of_query, of_listed) = left_bits(alignment, found.is_personal);
        let mut described: Vec<(usize, WordMet)> = Vec::new();
        let mut before: Option<usize> = None;
        for met in &alignment.met {
            let (tokens, others) = (&query_tokens[met.asked_range()], &name.tokens[met.held_range()]);
            let (word, other) = (query_words[met.asked_range()].join(" "), listed_words[met.held_range()].join(" "));
            let (how, edits) = how(met, tokens, &word, others, &other, tables);
            let counts = tokens.iter().any(|token| carries(query_tokens, token));
            let swapped = counts && before.is_some_and(|before| met.held.0 < before);
            if counts {
                before = Some(met.held.0);
            }
            let bits = met_bits(met, &tokens[0], counts);
            described.push((met.asked.0, WordMet { asked: word, found: other, how, edits, bits, swapped }));
        }
        let mut counted = 0;
        for at in (0..query_tokens.len()).filter(|at| is_unmatched(*at, |met| met.asked)) {
            if carries(query_tokens, &query_tokens[at]) {
                let bits = unmatched_penalty(query_tokens, at, &mut counted, &of_query);
                described.push((at, left_over(WordHow::Missing, &query_words[at], bits)));
            } else if query_tokens[at].class == Class::Initial {
                described.push((at, left_over(WordHow::Missing, &query_words[at], 0)));
            }
        }
        // In query order, followed by the record's extra words.
        described.sort_by_key(|(at, _)| *at);
        let held_left = (0..name.tokens.len())
            .filter(|at| carries(&name.tokens, name.tokens[*at].borrow()) && is_unmatched(*at, |met| met.held));
        counted = 0;
        for at in held_left {
            let bits = unmatched_penalty(&name.tokens, at, &mut counted, &of_listed);
            described.push((query_tokens.len(), left_over(WordHow::Extra, &listed_words[at], bits)));
        }
        described.into_iter().map(|(_, word)| word).collect()
    }
}

/// Adds the words to a name's evidence. Its note was made from normalised words, which may be written differently.
fn set_words(name: &mut Evidence, words: Vec<WordMet>) {
    name.words = words;
    if name.note.starts_with("same name") && NameLabel::of(name).is_some_and(|label| label != NameLabel::Same) {
        name.note.replace_range(.."same".len(), "similar");
    }
}

/// Describes a name that was scored as a copy of the listed one, with at most two typos. Equal words are listed singly,
/// and all differing words form one pair at the position of the first of them. If one side of that pair would be empty,
/// the whole names form the pair.
fn of_copy(
    Copied { slip, turned: swapped, .. }: Copied,
    alignment: &Alignment,
    tokens: &[Token],
    query_words: &[String],
    listed_words: &[String],
) -> Vec<WordMet> {
    let is_same = |met: &&Met| {
        met.likeness.how == How::Same && bare(&query_words[met.asked.0]) == bare(&listed_words[met.held.0])
    };
    let mut same: Vec<&Met> = alignment.met.iter().filter(is_same).collect();
    if same.len() == query_words.len() || same.len() == listed_words.len() {
        same.clear();
    }
    let others = |words: &[String], part: fn(&Met) -> usize| {
        let others = (0..words.len()).filter(|at| !same.iter().any(|met| part(met) == *at));
        others.map(|at| &*words[at]).collect::<Vec<_>>().join(" ")
    };
    let (how, edits) = match slip {
        Slip::None => (WordHow::TogetherOrApart, 0),
        Slip::Likely | Slip::Unlikely => (WordHow::TypingError, 1),
        Slip::Two => (WordHow::TypingError, 2),
    };
    let (word, found) = (others(query_words, |met| met.asked.0), others(listed_words, |met| met.held.0));
    let tell = |met: &&Met| {
        let (token, found) = (&tokens[met.asked.0], listed_words[met.held.0].clone());
        let bits = met_bits(met, token, carries(tokens, token));
        WordMet { asked: query_words[met.asked.0].clone(), found, how: WordHow::Same, edits: 0, bits, swapped: false }
    };
    let mut described: Vec<WordMet> = same.iter().map(tell).collect();
    let before = same.iter().zip(0..).take_while(|(met, at)| met.asked.0 == *at).count();
    described.insert(before, WordMet { asked: word, found, how, edits, bits: 0, swapped });
    described
}

/// The penalty for an unmatched word. `counted` is the number of words penalised so far.
fn unmatched_penalty<T: Borrow<Token>>(tokens: &[T], at: usize, counted: &mut u32, left: &Left) -> i32 {
    let as_first = if at == first(tokens).0 { left.first } else { 0 };
    let by_place = as_first + if at == last(tokens) { left.last } else { 0 };
    if tokens[at].borrow().class == Class::Business || *counted == UNMATCHED_MAX {
        return by_place;
    }
    *counted += 1;
    left.each + by_place + if *counted == 1 { left.other_initial } else { 0 }
}

fn left_over(how: WordHow, word: &str, bits: i32) -> WordMet {
    let (asked, found) = match how {
        WordHow::Missing => (word.to_string(), String::new()),
        _ => (String::new(), word.to_string()),
    };
    WordMet { asked, found, how, edits: 0, bits, swapped: false }
}

/// Falls back to a token's normalised text where its written form was not found.
fn or_normalised<T: Borrow<Token>>(words: Vec<Option<String>>, tokens: &[T]) -> Vec<String> {
    words
        .into_iter()
        .zip(tokens)
        .map(|(word, token)| word.unwrap_or_else(|| token.borrow().text.trim_start_matches(OF_PARTICLES).to_string()))
        .collect()
}

/// The words of a record's name, as they are written.
pub(crate) fn words_of<T: Borrow<Token>>(name: &PreparedName<T>, lookout: &Lookout, tables: &Tables) -> Vec<String> {
    let Some(listed_name) = lookout.names.get(usize::from(name.name)) else { return Vec::new() };
    if name.original {
        let text = listed_name.original.as_deref().unwrap_or_default();
        return or_normalised(written(text, &name.tokens, tables), &name.tokens);
    }
    let mut words = written(&listed_name.full, &name.tokens, tables);
    // The family name that the full form left out.
    if let (Some(family), Some(from)) =
        (&listed_name.family, words.iter().rposition(Option::is_some).map(|last| last + 1))
        && from < words.len()
    {
        let rest = written(family, &name.tokens[from..], tables);
        words.splice(from.., rest);
    }
    or_normalised(words, &name.tokens)
}

/// How two words matched, and with how many edits.
fn how<T: Borrow<Token>>(
    met: &Met,
    query_tokens: &[Token],
    asked_text: &str,
    listed_tokens: &[T],
    held_text: &str,
    tables: &Tables,
) -> (WordHow, u32) {
    let how = match (met.likeness.how, query_tokens, listed_tokens) {
        (How::Same, _, _) => return same(asked_text, held_text),
        (How::Script, _, _) => WordHow::Transliteration,
        (How::Joined, _, _) => WordHow::TogetherOrApart,
        (How::Cut, _, _) => WordHow::Cut,
        (How::Initial, _, _) => WordHow::Initial,
        (How::Variant | How::Spelt, [one], [other]) => return spelt(one, other.borrow(), met.likeness.how, tables),
        (How::Variant | How::Spelt, _, _) => WordHow::TogetherOrApart,
    };
    (how, 0)
}

/// Classifies two different words of one script.
fn spelt(query_word: &Token, listed_word: &Token, how: How, tables: &Tables) -> (WordHow, u32) {
    let edits = || edits_between(&query_word.text, &listed_word.text) as u32;
    if query_word.script != Script::Latin {
        return (WordHow::TypingError, edits());
    }
    let other = Shape::of(listed_word);
    if query_word.folded == listed_word.folded || variant(query_word, other, tables).is_some() {
        (WordHow::Spelling, 0)
    } else if how == How::Spelt && are_spelt_alike(Shape::of(query_word), other) {
        (WordHow::TypingError, edits())
    } else {
        (WordHow::SoundsAlike, 0)
    }
}

/// Classifies two words that normalise to the same token.
fn same(query_word: &str, listed_word: &str) -> (WordHow, u32) {
    if query_word.eq_ignore_ascii_case(listed_word) {
        return (WordHow::Same, 0);
    }
    let (one, other) = (bare(query_word), bare(listed_word));
    let apart = |text: &str| text.chars().filter(|c| script::role(*c) == script::Role::Break).count();
    if one == other {
        let together = apart(query_word) == apart(listed_word);
        return (if together { WordHow::Same } else { WordHow::TogetherOrApart }, 0);
    }
    let letters = |text: &str| text.chars().map(fold_look_alike).collect::<String>();
    if letters(&one) == letters(&other) {
        return (WordHow::TypingError, one.chars().zip(other.chars()).filter(|(a, b)| a != b).count() as u32);
    }
    (WordHow::Spelling, 0)
}

/// The letters of a word without case and diacritics.
fn bare(text: &str) -> String {
    let mut bare = String::with_capacity(text.len());
    if text.is_ascii() {
        bare.extend(text.chars().filter(char::is_ascii_alphanumeric).map(|c| c.to_ascii_lowercase()));
        return bare;
    }
    for c in text.nfkd().filter(|c| !script::mark(*c) && c.is_alphanumeric()).flat_map(char::to_lowercase) {
        match Script::of(c) {
            Script::Latin => script::latin(c, &mut bare),
            _ => script::folded(c, &mut bare),
        }
    }
    bare
}

/// Maps the letters and digits that OCR confuses to one character.
fn fold_look_alike(c: char) -> char {
    match c {
        '1' | 'i' => 'l',
        '0' => 'o',
        '5' => 's',
        '8' => 'b',
        '6' => 'g',
        c => c,
    }
}

#[cfg(test)]
#[path = "word_matches_test.rs"]
mod tests;
