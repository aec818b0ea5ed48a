//! Expands a query's name into the words that are looked up: each word, adjacent words joined, and words stripped of an
//! attached particle.

use std::borrow::Borrow;

use crate::compare::align;
use crate::compare::pair;
use crate::compare::pair::{How, Likeness, QueryWord, Shape};
use crate::normalise::compounds;
use crate::normalise::forms::Forms;
use crate::normalise::script::Script;
use crate::normalise::text::{equal, without_start};
use crate::normalise::tokens::Token;
use crate::tables::frozen::{Class, Tables};

/// The length of a joined word. Shorter ones match by chance, and longer ones are no names.
const JOINED: std::ops::RangeInclusive<usize> = 4..=20;
/// The fewest letters of a word that is joined to a preceding initial (`D Souza`), and of a word stripped of its
/// particle.
const AFTER_INITIAL_FROM: usize = 3;
const STRIPPED_FROM: usize = 4;
/// The fewest letters in each part of a split word.
const PART_FROM: usize = 2;
/// Particles that are written together with what follows.
const WRITTEN_TOGETHER: [&str; 17] = [
    "abdul", "vander", "vanden", "della", "dela", "del", "der", "van", "von", "bin", "ibn", "abu", "bou", "al", "el",
    "de", "di",
];

/// Where a word comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Single,
    /// Adjacent words, joined.
    Joined,
    /// Without its leading particle, or with the `Abdul` that is often left out.
    Stripped,
}

/// A word that is looked up.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Word {
    pub asked: QueryWord,
    pub kind: Kind,
    /// The tokens it stands for.
    pub from: usize,
    pub len: usize,
    /// The penalty for being a derived word.
    pub loss: u32,
    /// Whether it is a significant word of the query, unlike a particle such as `de`. If the query has no significant
    /// word, all its words count.
    pub counts: bool,
    /// The ways to split it in two, as pairs of folded parts.
    pub parts: Forms,
    /// The words derived from any of its occurrences, alone or joined.
    pub derived_words: Vec<usize>,
}

/// One reading of a name, with the words that are looked up.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Reading {
    pub tokens: Vec<Token>,
    pub words: Vec<Word>,
    /// The index in `words` of each token.
    pub single: Vec<usize>,
    /// The position of the first significant token.
    pub first: usize,
}

impl Reading {
    /// The words of a name's tokens.
    pub fn new(tokens: Vec<Token>, tables: &Tables) -> Self {
        let mut words: Vec<Word> = Vec::with_capacity(2 * tokens.len());
        let mut single = Vec::with_capacity(tokens.len());
        let none_carries = !tokens.iter().any(|token| token.carries);
        for (from, token) in tokens.iter().enumerate() {
            if let Some(at) = words.iter().position(|word| equal(&word.asked.token.text, &token.text)) {
                single.push(at);
                continue;
            }
            single.push(words.len());
            let asked = QueryWord::new(token.clone(), false, tables);
            let (counts, parts) = (token.carries || none_carries, parts(token));
            let derived_words = Vec::new();
            words.push(Word { asked, kind: Kind::Single, from, len: 1, loss: 0, counts, parts, derived_words });
        }
        for from in 0..words.len() {
            let original = &words[from].asked.token;
            if let Some(token) = stripped(original, tables).or_else(|| with_abdul(original, tables)) {
                let Word { from, len, .. } = words[from];
                let asked = QueryWord::new(token, false, tables);
                words.push(Word::derived(asked, Kind::Stripped, from, len));
            }
        }
        for (from, len) in runs(&tokens) {
            if let Some(token) = joined(&tokens[from..from + len], tables) {
                let asked = QueryWord::new(token, true, tables);
                words.push(Word::derived(asked, Kind::Joined, from, len));
            }
        }
        for at in 0..words.len() {
            let text = &words[at].asked.token.text;
            let holds =
                |word: &Word| tokens[word.from..word.from + word.len].iter().any(|token| equal(&token.text, text));
            let made = words.iter().enumerate().filter(|(_, word)| word.kind != Kind::Single && holds(word));
            words[at].derived_words = made.map(|(other, _)| other).collect();
        }
        Self { first: align::first(&tokens).0, tokens, words, single }
    }
}

impl Word {
    /// A word derived from the query's tokens.
    fn derived(asked: QueryWord, kind: Kind, from: usize, len: usize) -> Self {
        Self {
            asked,
            kind,
            from,
            len,
            loss: align::JOINED,
            counts: false,
            parts: Forms::default(),
            derived_words: Vec::new(),
        }
    }

    /// Its likeness to a listed word, if any weight remains after the penalty.
    pub fn likeness(&self, listed: &Token, tables: &Tables) -> Option<Likeness> {
        self.after_penalty(pair::likeness(&self.asked, listed, tables)?)
    }

    /// Like [`Self::likeness`], given the forms of a listed Latin word.
    pub fn likeness_in_latin(&self, listed: Shape<'_>, tables: &Tables) -> Option<Likeness> {
        self.after_penalty(pair::likeness_in_latin(&self.asked, listed, tables)?)
    }

    fn after_penalty(&self, likeness: Likeness) -> Option<Likeness> {
        let how = if self.kind == Kind::Single { likeness.how } else { How::Joined };
        let bits = likeness.bits.checked_sub(self.loss).filter(|bits| *bits > 0)?;
        Some(Likeness { bits, how, ..likeness })
    }

    /// Its highest weight when a record splits it; `None` if it cannot be split.
    pub fn apart_most(&self) -> Option<u32> {
        let QueryWord { token, .. } = &self.asked;
        (!self.parts.is_empty()).then(|| u32::from(token.rarity).saturating_sub(align::JOINED))
    }

    /// Its likeness to two adjacent listed words that together spell it.
    pub fn written_apart<T: Borrow<Token>>(&self, both: &[T], tables: &Tables) -> Option<Likeness> {
        let most = self.apart_most()?;
        let [one, other] = both else { return None };
        let (one, other): (&Token, &Token) = (one.borrow(), other.borrow());
        let fits = self.parts.pairs().any(|(first, second)| one.folds_to(first) && other.folds_to(second));
        let joined = fits.then(|| Token::joined(both, tables))?;
        let likeness = pair::likeness(&self.asked, &joined, tables)?;
        let bits = likeness.bits.saturating_sub(align::JOINED).min(most);
        (bits > 0).then_some(Likeness { bits, how: How::Joined, ..likeness })
    }
}

/// The ways to split a word in two, folded.
fn parts(token: &Token) -> Forms {
    if token.script != Script::Latin || token.class != Class::Name {
        return Forms::default();
    }
    let splits = PART_FROM..=token.text.len().saturating_sub(PART_FROM);
    let mut parts = Forms::with_capacity(splits.clone().count() * (token.text.len() + 2));
    for (one, other) in splits.map(|at| token.text.split_at(at)) {
        for part in [one, other] {
            // A part may be a compound, which records hold in canonical form.
            parts.push_folded(compounds::in_one_word(part).as_deref().unwrap_or(part).as_bytes());
        }
    }
    parts
}

/// The start and length of every run of tokens that may be one word.
fn runs(tokens: &[Token]) -> impl Iterator<Item = (usize, usize)> {
    (2..=3).flat_map(|len| (0..(tokens.len() + 1).saturating_sub(len)).map(move |from| (from, len)))
}

/// Joins two adjacent words (`al zawahiri`, `d souza`), or three around a particle (`de la cruz`).
fn joined(parts: &[Token], tables: &Tables) -> Option<Token> {
    let length: usize = parts.iter().map(|part| part.text.len()).sum();
    let apart = |part: &Token| part.script != Script::Latin || matches!(part.class, Class::LegalForm | Class::Number);
    if !JOINED.contains(&length) || parts.iter().any(apart) {
        return None;
    }
    let initial = |part: &Token| part.class == Class::Initial;
    let fit = match parts {
        [one, other] if initial(one) => other.class.carries() && other.text.len() >= AFTER_INITIAL_FROM,
        [_, other] => !initial(other),
        [one, middle, last] => middle.class == Class::Particle && last.class.carries() && !initial(one),
        _ => false,
    };
    fit.then(|| Token::joined(parts, tables)).filter(|token| token.class.compared())
}

fn stripped(token: &Token, tables: &Tables) -> Option<Token> {
    if token.script != Script::Latin || token.class != Class::Name {
        return None;
    }
    let rest = WRITTEN_TOGETHER.iter().find_map(|particle| without_start(&token.text, particle))?;
    (rest.len() >= STRIPPED_FROM && tables.class(rest) == Class::Name).then(|| Token::of(rest, tables))
}

/// `Abdul Majid` for `Majid`, if that name is attested. It weighs no more than the queried word.
fn with_abdul(token: &Token, tables: &Tables) -> Option<Token> {
    if token.script != Script::Latin || token.text.len() < STRIPPED_FROM || !tables.is_attested_after_abdul(&token.text)
    {
        return None;
    }
    let mut longer = Token::of(&format!("abdul{}", token.text), tables);
    longer.rarity = longer.rarity.min(token.rarity);
    longer.letters_rarity = longer.rarity;
    Some(longer)
}
