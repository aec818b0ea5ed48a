//! Sorts the words of two aligned firms' names into what they share and what each has alone. `score::firm` weighs that.

use std::borrow::Borrow;

use crate::compare::align::{Alignment, Met};
use crate::compare::distance::edits_between;
use crate::compare::pair::How;
use crate::normalise::firm_name::meaning_of;
use crate::normalise::loose_spelling::loose;
use crate::normalise::skeleton::same_consonants;
use crate::normalise::text::is_among;
use crate::normalise::tokens::Token;
use crate::tables::firm_words::Role;
use crate::tables::frozen::{Class, Tables};

/// In a word this short, one different letter makes a different word: `BFZ`, `BFG`.
const SHORT: usize = 3;
/// Two spellings are near if they differ by at most one edit per `NEAR_LETTERS` letters, and far if by at most one per
/// `FAR_LETTERS`.
const NEAR_LETTERS: usize = 5;
const FAR_LETTERS: usize = 3;
/// The highest spelling cost at which two words are near. The `SCRIPT_` limits, for near and for far, apply if either
/// word is not ASCII.
const NEAR_COST: u32 = 300;
const SCRIPT_NEAR_COST: u32 = 400;
const SCRIPT_FAR_COST: u32 = 900;
/// Trade words that do not describe what a firm does.
const VAGUE: [&str; 10] = [
    "group",
    "holding",
    "international",
    "global",
    "general",
    "enterprise",
    "organization",
    "establishment",
    "association",
    "industry",
];
/// The allowed lengths of an abbreviation.
const ABBREVIATION: std::ops::RangeInclusive<usize> = 2..=6;

/// The role of a word in a firm's name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Distinctive,
    /// Frequent among firms, but not known as a trade or place.
    Common,
    Trade,
    Place,
    Number,
    Letter,
    Form,
    Particle,
}

/// How close two spellings are.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Closeness {
    Same,
    Near,
    Far,
}

/// The words that both names have.
#[derive(Debug, Default)]
pub(crate) struct Shared {
    /// The weight of the rarest distinctive word, and of all of them, in hundredths of a bit.
    pub rarest: u32,
    pub distinctive: u32,
    /// How many of the distinctive words have a near spelling, and how many a far one.
    pub near: u32,
    pub far: u32,
    pub common: u32,
    pub trades: u32,
    pub places: u32,
    pub numbers: u32,
    /// The words that the other name has as letters of an abbreviation.
    pub abbreviated: u32,
}

/// The words that only one name has.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct Unshared {
    /// The counts of distinctive and common words, of the short ones among them, and of the longer distinctive ones.
    pub words: u32,
    pub short: u32,
    pub distinctive: u32,
    pub trades: u32,
    /// See [`VAGUE`].
    pub vague: u32,
    pub places: u32,
    pub numbers: u32,
    pub letters: u32,
    /// Whether the name's first distinctive word, usually its brand, is missing from the other name.
    pub has_brand: bool,
}

impl Unshared {
    pub fn is_empty(self) -> bool {
        self.words + self.trades + self.vague + self.places + self.numbers == 0
    }
}

/// The comparison of two firms' names: `asked` is from the query, and `held` from the listed record.
#[derive(Debug)]
pub(crate) struct Comparison {
    pub shared: Shared,
    pub asked: Unshared,
    pub held: Unshared,
    /// One is a limited company and the other a joint-stock company.
    pub forms_differ: bool,
    /// Whether the query may name a person: it has a personal name that the listed name lacks, and either only the listed
    /// name has a legal form, trade or place, or the listed name is one word of a personal name.
    pub may_be_person: bool,
    /// Whether the listed name is one word and the query adds a personal name: `Caldridge`, `Derek Caldridge`.
    pub may_be_surname: bool,
}

/// A name's words, and a bit for each that is accounted for.
struct Side<'a> {
    words: Vec<(&'a Token, Kind)>,
    matched: u64,
}

impl<'a> Side<'a> {
    fn new<T: Borrow<Token>>(tokens: &'a [T], tables: &Tables) -> Self {
        Self { words: tokens.iter().map(T::borrow).map(|token| (token, kind(token, tables))).collect(), matched: 0 }
    }

    fn take(&mut self, at: usize) {
        self.matched |= 1 << at;
    }

    fn is_unmatched(&self, at: usize) -> bool {
        self.matched >> at & 1 == 0
    }

    /// The positions of neighbouring words whose first letters spell an abbreviation.
    fn spelling(&self, abbreviation: &str) -> Option<Vec<usize>> {
        let counts = |at: &usize| !matches!(self.words[*at].1, Kind::Form | Kind::Particle);
        let positions: Vec<usize> = (0..self.words.len()).filter(counts).collect();
        let spells =
            |run: &&[usize]| run.iter().map(|at| self.words[*at].0.text.as_bytes()[0]).eq(abbreviation.bytes());
        positions.windows(abbreviation.len()).find(spells).map(<[usize]>::to_vec)
    }

    /// Marks this name's words as accounted for if they abbreviate a run of words in either name. Returns how many of
    /// the other name's words were newly matched that way.
    fn take_abbreviations(&mut self, other: &mut Self) -> u32 {
        let mut words = 0;
        for at in 0..self.words.len() {
            let (token, kind) = self.words[at];
            let is_word = matches!(kind, Kind::Distinctive | Kind::Common);
            if !is_word || !self.is_unmatched(at) || !token.text.is_ascii() || !ABBREVIATION.contains(&token.text.len())
            {
                continue;
            }
            match other.spelling(&token.text) {
                Some(run) if run.iter().all(|at| other.is_unmatched(*at)) => {
                    run.iter().for_each(|at| other.take(*at));
                    words += run.len() as u32;
                }
                run if token.text.len() >= SHORT && (run.is_some() || self.spelling(&token.text).is_some()) => {}
                _ => continue,
            }
            self.take(at);
        }
        words
    }

    fn unshared(&self) -> Unshared {
        let brand = self.words.iter().position(|(_, kind)| *kind == Kind::Distinctive);
        let mut unshared = Unshared { has_brand: brand.is_some_and(|at| self.is_unmatched(at)), ..Unshared::default() };
        for (_, (token, kind)) in self.words.iter().enumerate().filter(|(at, _)| self.is_unmatched(*at)) {
            match kind {
                Kind::Distinctive | Kind::Common => {
                    unshared.words += 1;
                    let is_short = token.text.len() <= SHORT;
                    unshared.short += u32::from(is_short);
                    unshared.distinctive += u32::from(!is_short && *kind == Kind::Distinctive);
                }
                Kind::Trade if is_among(&token.text, &VAGUE) => unshared.vague += 1,
                Kind::Trade => unshared.trades += 1,
                Kind::Place => unshared.places += 1,
                Kind::Number => unshared.numbers += 1,
                Kind::Letter => unshared.letters += 1,
                Kind::Form | Kind::Particle => {}
            }
        }
        unshared
    }

    fn has_form(&self, form: &str) -> bool {
        self.words.iter().any(|(token, kind)| *kind == Kind::Form && *token.text == *form)
    }
}

impl Comparison {
    pub fn of<T: Borrow<Token>>(
        alignment: &Alignment,
        query_side: &[Token],
        listed_side: &[T],
        tables: &Tables,
    ) -> Self {
        let (mut query_side, mut listed_side, mut shared) =
            (Side::new(query_side, tables), Side::new(listed_side, tables), Shared::default());
        for met in &alignment.met {
            if shared.add(met, &query_side.words[met.asked_range()], &listed_side.words[met.held_range()], tables) {
                met.asked_range().for_each(|at| query_side.take(at));
                met.held_range().for_each(|at| listed_side.take(at));
            }
        }
        shared.abbreviated =
            query_side.take_abbreviations(&mut listed_side) + listed_side.take_abbreviations(&mut query_side);
        let differ = |one, other| query_side.has_form(one) && listed_side.has_form(other);
        let is_of_firms = |(_, kind): &(&Token, Kind)| matches!(kind, Kind::Form | Kind::Trade | Kind::Place);
        let is_unmatched_personal_name =
            |(at, (token, _)): (usize, &(&Token, Kind))| query_side.is_unmatched(at) && tables.is_attested(&token.text);
        let is_personal_name =
            listed_side.words.len() == 1 && query_side.words.iter().all(|(it, _)| tables.is_attested(&it.text));
        let has_other_name = !query_side.words.iter().any(is_of_firms)
            && query_side.words.iter().enumerate().any(is_unmatched_personal_name);
        let is_one_word = listed_side.words.iter().filter(|(_, kind)| *kind != Kind::Particle).count() == 1;
        Self {
            shared,
            asked: query_side.unshared(),
            held: listed_side.unshared(),
            forms_differ: differ("llc", "jsc") || differ("jsc", "llc"),
            may_be_person: (listed_side.words.iter().any(is_of_firms) || is_personal_name) && has_other_name,
            may_be_surname: is_one_word && has_other_name,
        }
    }
}

impl Shared {
    /// Counts matched words. Words that would match as personal names may still differ as words of firms, and are
    /// skipped.
    fn add(
        &mut self,
        met: &Met,
        query_words: &[(&Token, Kind)],
        listed_words: &[(&Token, Kind)],
        tables: &Tables,
    ) -> bool {
        let text = |words: &[(&Token, Kind)]| words.iter().map(|(token, _)| &*token.text).collect::<String>();
        // A firm or vessel may have a person's name, of which the other side gives the initial.
        if met.likeness.how == How::Initial {
            let is_name = |(token, kind): &(&Token, Kind)| {
                *kind == Kind::Distinctive && token.text.chars().nth(1).is_some() && tables.is_attested(&token.text)
            };
            return query_words.iter().chain(listed_words).any(is_name);
        }
        let Some(closeness) = closeness(met, &text(query_words), &text(listed_words)) else { return false };
        let kinds = match (query_words, listed_words) {
            ([(_, one)], [(_, other)]) => [*one, *other],
            _ if closeness == Closeness::Far => return false,
            _ => [Kind::Distinctive; 2],
        };
        let is_known = |kind: &Kind| matches!(kind, Kind::Trade | Kind::Place);
        let meaning = |words: &[(&Token, Kind)]| meaning_of(&text(words), tables);
        if closeness != Closeness::Same && kinds.iter().all(is_known) && meaning(query_words) != meaning(listed_words) {
            return false;
        }
        match kinds {
            _ if kinds.iter().any(|kind| matches!(kind, Kind::Form | Kind::Particle | Kind::Letter)) => {}
            _ if kinds.contains(&Kind::Place) => self.places += 1,
            _ if kinds.contains(&Kind::Trade) => self.trades += 1,
            _ if kinds.contains(&Kind::Number) => self.numbers += 1,
            _ if kinds.contains(&Kind::Common) => self.common += 1,
            _ => {
                self.rarest = self.rarest.max(met.likeness.bits);
                self.distinctive += met.likeness.bits;
                self.near += u32::from(closeness == Closeness::Near);
                self.far += u32::from(closeness == Closeness::Far);
            }
        }
        true
    }
}

/// Firms invent their names, so they must be closer than personal names to match. `None` for different words.
fn closeness(met: &Met, one: &str, other: &str) -> Option<Closeness> {
    let (how, cost) = (met.likeness.how, met.likeness.cost);
    if one == other {
        return Some(Closeness::Same);
    }
    if !one.is_ascii() || !other.is_ascii() {
        let is_long = one.chars().count().min(other.chars().count()) >= NEAR_LETTERS;
        let is_near = cost <= SCRIPT_NEAR_COST || how == How::Spelt && is_long;
        return (cost <= SCRIPT_FAR_COST).then_some(if is_near { Closeness::Near } else { Closeness::Far });
    }
    let edits = edits_between(&loose(one), &loose(other)).min(edits_between(one, other));
    let (shorter, longer) = (one.len().min(other.len()), one.len().max(other.len()));
    let is_numeral = |word: &str| word.bytes().all(|letter| b"ivx".contains(&letter));
    match edits {
        _ if is_numeral(one) && is_numeral(other) => None,
        0 if longer > SHORT || shorter == longer => Some(Closeness::Same),
        _ if shorter <= SHORT => None,
        _ if edits * NEAR_LETTERS <= longer || cost <= NEAR_COST || how == How::Variant && edits == 1 => {
            Some(Closeness::Near)
        }
        _ => (how == How::Cut || edits * FAR_LETTERS <= shorter || same_consonants(one, other, 1))
            .then_some(Closeness::Far),
    }
}

fn kind(token: &Token, tables: &Tables) -> Kind {
    match (token.class, meaning_of(&token.text, tables).map(|it| it.role)) {
        (Class::Number, _) => Kind::Number,
        (Class::Initial, _) => Kind::Letter,
        (Class::LegalForm, _) | (_, Some(Role::Form)) => Kind::Form,
        (_, Some(Role::Trade)) => Kind::Trade,
        (_, Some(Role::Place)) => Kind::Place,
        (Class::Business | Class::Title, _) => Kind::Common,
        _ if token.carries => Kind::Distinctive,
        _ => Kind::Particle,
    }
}
