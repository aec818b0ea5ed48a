//! Reads the name of a firm or vessel as its legal form, places, trades and distinctive words. The first three become
//! English words, so that they agree across languages and never pass for the distinctive part.
//!
//! A second reading adds guesses: it expands abbreviations, separates a legal form that is joined to a word, keeps only
//! the quoted name, drops `Group`, and is in Latin letters. A wrong guess loses no match, because the first reading stays.
//!
//! A third reading leaves trades and places as written, because the other name may have them joined to a word, or in a
//! spelling that the tables lack.

use crate::normalise::firm_pieces::{Piece, is_unspaced, lookup_form, pieces, push_lookup_form};
use crate::normalise::script::{self, Script};
use crate::normalise::text::{without_end, without_start};
use crate::normalise::tokens::{self, MakeToken, Plain, Token, Word};
use crate::normalise::vessels;
use crate::tables::firm_words::{Certainty, Meaning, Role};
use crate::tables::frozen::{Class, Tables};

/// The most words in a known phrase.
const PHRASE_MAX: usize = 10;
/// Legal forms that are found joined to a word, longest first, and the fewest letters of that word.
const JOINED_FORMS: [&str; 18] = [
    "limited", "gmbh", "ojsc", "pjsc", "cjsc", "corp", "sarl", "coltd", "llc", "jsc", "ltd", "inc", "ooo", "oao",
    "zao", "pao", "fze", "plc",
];
const JOINED_REST_MIN: usize = 3;
/// Legal forms that are never a person's name. Nor is any form of [`UNMISTAKABLE_WORDS`] or more words.
const UNMISTAKABLE_FORMS: &str =
    "llc llp ltd limited inc corp corporation plc gmbh sarl fze fzco jsc ojsc pjsc cjsc ooo oao شركه";
const UNMISTAKABLE_WORDS: usize = 3;
const PERSONAL_INITIALS_MAX: usize = 2;
/// The minimum length for a filler word to count as a name. A shorter one at the start is more likely an abbreviated
/// trade, as in `PO Sevmash`.
const FILLER_NAME_FROM: usize = 3;
/// How many words a name must have to be matched by its acronym too. A three-letter acronym would fit too many firms.
const ABBREVIATED_WORDS: std::ops::RangeInclusive<usize> = 4..=8;
/// How many words, and at most how many letters, a name may have to be matched as one joined word too.
const RUN_TOGETHER_WORDS: std::ops::RangeInclusive<usize> = 3..=4;
const RUN_TOGETHER_LETTERS_MAX: usize = 28;

/// A word or phrase, with its meaning if it is known.
#[derive(Clone)]
struct Part {
    /// The first of its words, and how many it has.
    piece: Piece,
    words: usize,
    meaning: Option<Meaning>,
}

impl Part {
    fn has(&self, role: Role, certainty: Certainty) -> bool {
        self.meaning.is_some_and(|meaning| meaning.role == role && meaning.certainty == certainty)
    }

    /// Whether a firm's name and a person's read it differently.
    fn is_of_firm(&self) -> bool {
        let is_respelt = |meaning: Meaning| meaning.role == Role::Form || meaning.english().ne([&*self.piece.text]);
        self.piece.is_initials || self.certain_meaning().is_some_and(is_respelt)
    }

    fn certain_meaning(&self) -> Option<Meaning> {
        self.meaning.filter(|meaning| meaning.certainty != Certainty::Guess)
    }

    /// Its first word. A number is given as plain digits, without leading zeros or an ordinal ending.
    fn text(&self) -> String {
        vessels::digits(&self.piece.text).map_or_else(|| self.piece.text.clone(), |number| number.to_string())
    }

    /// Whether it means `group` or `holding`. Such a word is often left out: `Wagner Group` is also called `Wagner`.
    fn is_group(&self) -> bool {
        self.meaning.is_some_and(|meaning| meaning.english().all(|word| matches!(word, "group" | "holding")))
    }

    fn is_distinctive(&self) -> bool {
        self.meaning.is_none()
    }
}

/// The ways to read a name as that of a firm or vessel.
pub(crate) struct FirmReadings {
    pub readings: Vec<Vec<Token>>,
    /// Whether its readings as a person's name apply too, because nothing in it is known to belong to a firm.
    pub has_personal: bool,
}

impl FirmReadings {
    /// `spellings` are the name's [`crate::normalise::spellings`].
    pub fn of(name: &str, spellings: &[String], side: Side, make: MakeToken, tables: &Tables) -> Self {
        let whole = FirmName::of(name, tables);
        let mut readings = whole.readings(side, make);
        let has_personal = readings.is_empty() || !whole.parts.iter().any(Part::is_of_firm) || whole.is_sole_trader();
        if side == Side::Query && !has_personal {
            readings.extend(whole.run_together().map(|word| vec![make(word, Script::Latin, tables)]));
        }
        for spelling in spellings {
            let other = FirmName::of(spelling, tables);
            // `(Joint Stock Company)` is not a name by itself.
            if other.has_distinctive_word() || !name.contains(spelling.as_str()) {
                let spelling_readings = other.readings(side, make);
                let plain = (spelling_readings.is_empty() && !has_personal)
                    .then(|| Plain::of(spelling, tables).likeliest(make, tables));
                readings.extend(spelling_readings.into_iter().chain(plain));
            }
        }
        Self { readings, has_personal }
    }
}

/// A listed name is always given in Latin letters too. A query is only if it is unlikely to be a person's, because each
/// of its readings costs a lookup.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Side {
    Query,
    Listed,
}

/// A name reduced to one word: its initials, and all its words run together.
pub(crate) fn shortenings(name: &str, tables: &Tables) -> [Option<String>; 2] {
    let name = FirmName::of(name, tables);
    let run_together = name.run_together();
    [abbreviation(name.parts, tables), run_together]
}

/// `irgc` for `Islamic Revolutionary Guard Corps`.
fn abbreviation(mut parts: Vec<Part>, tables: &Tables) -> Option<String> {
    parts.retain(|part| !part.meaning.is_some_and(|meaning| matches!(meaning.role, Role::Form | Role::Filler)));
    let firsts = || parts.iter().filter_map(|part| part.piece.text.chars().next());
    if !ABBREVIATED_WORDS.contains(&parts.len()) || !firsts().all(|c| c.is_ascii_alphabetic() || is_romanised(c)) {
        return None;
    }
    let mut letters = String::new();
    firsts().for_each(|c| script::latin(c, &mut letters));
    Some(letters).filter(|letters| !tables.is_attested(letters) && tables.class(letters) == Class::Name)
}

/// A word's meaning, if that does not depend on its position in a name.
pub(crate) fn meaning_of(word: &str, tables: &Tables) -> Option<Meaning> {
    tables.firm_words.of_word(&lookup_form(word, tables), tables).filter(|it| it.certainty == Certainty::Always)
}

/// Whether a name has a legal form that is never a person's name.
pub(crate) fn has_legal_form(name: &str, tables: &Tables) -> bool {
    let is_unmistakable = |part: &Part| {
        let form = lookup_form(&part.piece.text, tables);
        part.words >= UNMISTAKABLE_WORDS
            || UNMISTAKABLE_FORMS.split(' ').any(|it| it == form)
            || form.ends_with(is_unspaced) && form.chars().count() > 1
    };
    let parts = FirmName::of(name, tables).parts;
    parts.len() > 1 && parts.iter().any(|part| part.has(Role::Form, Certainty::Always) && is_unmistakable(part))
}

/// The name of a firm or vessel.
struct FirmName<'a> {
    parts: Vec<Part>,
    tables: &'a Tables,
}

impl<'a> FirmName<'a> {
    fn of(name: &str, tables: &'a Tables) -> Self {
        Self::from(pieces(name, tables), tables)
    }

    fn from(pieces: Vec<Piece>, tables: &'a Tables) -> Self {
        let mut form = String::with_capacity(pieces.iter().map(|piece| piece.text.len()).sum());
        let (mut parts, mut rest) = (Vec::with_capacity(pieces.len()), pieces.into_iter());
        loop {
            let (meaning, words) = meaning_at_start(rest.as_slice(), &mut form, tables);
            let Some(piece) = rest.next() else { break };
            parts.push(Part { piece, words, meaning });
            rest.by_ref().take(words - 1).for_each(drop);
        }
        let mut name = Self { parts, tables };
        name.settle_short_forms();
        name.settle_fillers();
        name
    }

    /// A short legal form counts at the end, and at the start if a distinctive word follows. In `AB Trading` none does,
    /// so `AB` is the name.
    fn settle_short_forms(&mut self) {
        let is_form = |part: &Part| part.has(Role::Form, Certainty::Always) || part.has(Role::Form, Certainty::AtEnds);
        let has_distinctive = self.has_distinctive_word();
        let first = self.parts.iter().position(|part| !is_form(part)).unwrap_or(0);
        let last = self.parts.iter().rposition(|part| !is_form(part)).unwrap_or(0);
        for (at, part) in self.parts.iter_mut().enumerate() {
            if part.has(Role::Form, Certainty::AtEnds) && at <= last && !(at < first && has_distinctive) {
                part.meaning = None;
            }
        }
    }

    /// At either end of the name, a filler that is also a name counts as a name: `Dan Shipping`.
    fn settle_fillers(&mut self) {
        let tables = self.tables;
        let mut words = self.parts.iter_mut().filter(|part| !part.meaning.is_some_and(|it| it.role == Role::Form));
        for part in [words.next(), words.next_back()].into_iter().flatten() {
            let text = part.piece.text.as_str();
            let is_name =
                text.len() >= FILLER_NAME_FROM && tables.class(text) == Class::Name && tables.is_attested(text);
            if is_name && part.words == 1 && part.has(Role::Filler, Certainty::Always) {
                part.meaning = None;
            }
        }
    }

    /// Whether it is only a name with a person's initials: `Ivanov I.I.`.
    fn is_sole_trader(&self) -> bool {
        let fits = |part: &Part| !part.piece.is_initials || part.piece.text.chars().count() <= PERSONAL_INITIALS_MAX;
        self.parts.len() > 1 && self.parts.iter().all(|part| part.certain_meaning().is_none() && fits(part))
    }

    /// `uralvagonzavod` for `JSC Ural Vagon Zavod`. Two-word names need no such form, since the alignment joins word
    /// pairs.
    fn run_together(&self) -> Option<String> {
        let words = || self.parts.iter().filter(|part| !part.meaning.is_some_and(|it| it.role == Role::Form));
        let letters = || words().flat_map(|part| part.piece.text.chars());
        let is_plain = words().all(|part| part.words == 1) && letters().all(|c| c.is_ascii() || is_romanised(c));
        if !RUN_TOGETHER_WORDS.contains(&words().count()) || !is_plain {
            return None;
        }
        let mut latin = String::new();
        letters().for_each(|c| script::latin(c, &mut latin));
        Some(latin).filter(|latin| latin.len() <= RUN_TOGETHER_LETTERS_MAX)
    }

    fn has_distinctive_word(&self) -> bool {
        self.parts.iter().any(Part::is_distinctive)
    }

    /// Its readings, or none if reading it as a person's name gives the same words.
    fn readings(&self, side: Side, make: MakeToken) -> Vec<Vec<Token>> {
        let is_marked = |part: &Part| {
            let is_guess = part.meaning.is_some_and(|meaning| meaning.certainty == Certainty::Guess);
            let is_like_form = self.tables.legal_form(&part.piece.text).is_some();
            part.is_of_firm()
                || is_guess
                || part.is_group()
                || is_like_form
                || part.piece.is_quoted
                || part.piece.text.starts_with(is_unspaced)
        };
        let is_unattested = |part: &Part| !self.tables.is_attested(&part.piece.text);
        let is_foreign = self.parts.iter().any(|part| part.piece.text.starts_with(is_romanised));
        let is_foreign = is_foreign && (side == Side::Listed || self.parts.iter().all(is_unattested));
        let rewritten = self.rewritten();
        if !is_foreign && rewritten.is_none() && !self.parts.iter().any(is_marked) {
            return Vec::new();
        }
        let (certain, guessed) = (self.certain_words(), rewritten.as_ref().unwrap_or(self).guessed_words(side));
        let guessed = Some(guessed).filter(|guessed| *guessed != certain);
        let written = Some(self.written_words()).filter(|written| *written != certain);
        let all = std::iter::once(certain).chain(guessed).chain(written);
        let all = all.map(|words| tokens::of_words(words, make, self.tables));
        all.filter(|tokens| !tokens.is_empty()).collect()
    }

    fn certain_words(&self) -> Vec<Word> {
        self.words(self.parts.iter().map(|part| (part.text(), part.certain_meaning())))
    }

    /// The third reading: one-word trades and places stay as written. A phrase is still translated into English, since
    /// its original words would pass for distinctive ones.
    fn written_words(&self) -> Vec<Word> {
        self.words(self.parts.iter().map(|part| {
            let text = part.piece.text.as_str();
            let may_stay = part.words == 1 && !text.starts_with(is_unspaced) && self.tables.business(text).is_none();
            let stays = |meaning: &Meaning| may_stay && matches!(meaning.role, Role::Trade | Role::Place);
            (part.text(), part.certain_meaning().filter(|meaning| !stays(meaning)))
        }))
    }

    fn guessed_words(&self, side: Side) -> Vec<Word> {
        let (has_distinctive, last) = (self.has_distinctive_word(), self.parts.len().saturating_sub(1));
        let has_quoted_name = self.parts.iter().any(|part| part.piece.is_quoted && part.is_distinctive());
        let is_dropped = |part: &Part| {
            let is_number = part.piece.text.contains(|c: char| c.is_ascii_digit());
            has_distinctive && part.is_group()
                || has_quoted_name && !part.piece.is_quoted && part.is_distinctive() && !is_number
        };
        let kept = self.parts.iter().enumerate().filter(|(_, part)| !is_dropped(part));
        self.words(kept.map(|(at, part)| {
            let is_name = part.has(Role::Form, Certainty::Guess) && !(has_distinctive && (at == 0 || at == last));
            (in_latin(&part.piece.text, side), part.meaning.filter(|_| !is_name))
        }))
    }

    /// The words of a reading. Each English word appears once, and only the first legal form is kept.
    fn words(&self, parts: impl Iterator<Item = (String, Option<Meaning>)> + Clone) -> Vec<Word> {
        let (mut words, mut has_form) = (Vec::with_capacity(self.parts.len()), false);
        let has_more_than_form = |(_, meaning): (String, Option<Meaning>)| {
            meaning.is_none_or(|meaning| matches!(meaning.role, Role::Trade | Role::Place))
        };
        let has_more_than_form = parts.clone().any(has_more_than_form);
        for (text, meaning) in parts {
            match meaning.filter(|_| has_more_than_form) {
                None => tokens::push(&text, &mut words),
                Some(Meaning { role: Role::Filler, .. }) => {}
                Some(Meaning { role: Role::Form, .. }) if std::mem::replace(&mut has_form, true) => {}
                Some(meaning) => {
                    for english in meaning.english() {
                        if !words.iter().any(|(word, _)| word == english) {
                            words.push((english.to_string(), Script::Latin));
                        }
                    }
                }
            }
        }
        words
    }

    /// The name without a vessel's prefix, with its numbers in digits and its legal form apart; `None` if that changes
    /// nothing.
    fn rewritten(&self) -> Option<Self> {
        let texts: Vec<&str> = self.parts.iter().map(|part| part.piece.text.as_str()).collect();
        let is_kept = vessels::rewrite(&texts).all(|rewrite| rewrite == vessels::Rewrite::Keep);
        if is_kept && self.parts.iter().all(|part| self.without_joined_form(part).is_none()) {
            return None;
        }
        let mut parts = Vec::new();
        for (part, rewritten) in self.parts.iter().zip(vessels::rewrite(&texts)) {
            let with =
                |text: &str, meaning| Part { piece: Piece { text: text.into(), ..part.piece }, words: 1, meaning };
            match (rewritten, self.without_joined_form(part)) {
                (vessels::Rewrite::Drop, _) => {}
                (vessels::Rewrite::Number(number), _) => parts.push(with(&number.to_string(), None)),
                (vessels::Rewrite::Keep, Some((rest, form))) => {
                    let meaning = self.tables.firm_words.of_word(rest, self.tables);
                    parts.extend([with(rest, meaning), with(form, self.tables.firm_words.exact(form))]);
                }
                (vessels::Rewrite::Keep, None) => parts.push(part.clone()),
            }
        }
        Some(Self { parts, tables: self.tables })
    }

    /// `gradient` and `jsc` for `JSCGRADIENT`.
    fn without_joined_form<'p>(&self, part: &'p Part) -> Option<(&'p str, &'static str)> {
        let text =
            Some(part.piece.text.as_str()).filter(|text| part.is_distinctive() && !self.tables.is_attested(text))?;
        let split = |form: &&'static str| Some((without_end(text, form).or_else(|| without_start(text, form))?, *form));
        JOINED_FORMS.iter().find_map(split).filter(|(rest, _)| rest.len() >= JOINED_REST_MIN)
    }
}

/// The meaning of the longest known phrase or word that the pieces start with, and how many it takes. `form` is a
/// buffer.
fn meaning_at_start(pieces: &[Piece], form: &mut String, tables: &Tables) -> (Option<Meaning>, usize) {
    form.clear();
    let mut found = (None, 1);
    for (piece, word_count) in pieces.iter().take(PHRASE_MAX).zip(1..) {
        push_lookup_form(&piece.text, form, tables);
        let meaning = match word_count {
            1 => tables.firm_words.of_word(form, tables).filter(|it| !piece.is_initials || it.role == Role::Form),
            _ => tables.firm_words.of_phrase(form).filter(|it| it.certainty == Certainty::Always),
        };
        if meaning.is_some() {
            found = (meaning, word_count);
        }
    }
    found
}

/// Whether a letter's usual romanisation loses too little to confuse two names.
fn is_romanised(c: char) -> bool {
    matches!(Script::of(c), Script::Cyrillic | Script::Greek)
}

/// Only a listed Chinese name is put in Pinyin, since two names in Pinyin would hide their different characters.
fn in_latin(text: &str, side: Side) -> String {
    let is_chinese = side == Side::Listed && text.chars().all(script::han);
    if text.contains(|c: char| c.is_ascii_alphabetic()) || !(is_chinese || text.contains(is_romanised)) {
        return text.to_string();
    }
    let mut latin = String::with_capacity(text.len());
    text.chars().for_each(|c| script::latin(c, &mut latin));
    latin
}

#[cfg(test)]
#[path = "firm_name_test.rs"]
mod tests;
