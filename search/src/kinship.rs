//! Names that agree only in what relatives and namesakes share: a given name with its patronymic or kunya, or two surnames.

use std::borrow::Borrow;

use crate::align::{Alignment, Met, overlap};
use crate::normalise::Token;
use crate::script::Script;

const PATRONYMIC_ENDINGS: [&str; 20] = [
    "ovich", "evich", "ovitch", "evitch", "ovych", "evych", "owitsch", "ewitsch", "ovna", "evna", "ivna", "owna",
    "ichna", "ович", "евич", "ьич", "овна", "евна", "івна", "ична",
];
/// `Abu Talha` is one name.
const KUNYA: [&str; 6] = ["abu", "abou", "abo", "ابو", "ابي", "абу"];
/// More words in common are rarely chance.
const SHARED_MAX: u32 = 2;

/// Why two names that share words may be those of two people.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kinship {
    /// Each has a given or family name that the other lacks.
    OtherName,
    /// The same, and what they share is a patronymic or kunya; or their patronymics differ.
    Patronymic,
}

fn is_patronymic(token: &Token) -> bool {
    PATRONYMIC_ENDINGS.iter().any(|ending| token.text.strip_suffix(ending).is_some_and(|stem| !stem.is_empty()))
}

/// The tokens of one side that carry the name and met none.
fn left<'a, T: Borrow<Token>>(
    tokens: &'a [T],
    laid: &'a Alignment,
    side: fn(&Met) -> (usize, usize),
) -> impl Iterator<Item = &'a Token> + Clone {
    let is_left = move |at: usize| laid.met.iter().all(|met| !overlap(side(met), (at, 1)));
    tokens.iter().map(T::borrow).enumerate().filter(move |(at, it)| it.carries && is_left(*at)).map(|(_, it)| it)
}

/// None if nothing speaks for two people. Both are names of persons.
pub(crate) fn of<T: Borrow<Token>>(laid: &Alignment, asked: &[Token], held: &[T]) -> Option<Kinship> {
    if laid.asked_left == 0 || laid.held_left == 0 {
        return None;
    }
    let shared = || laid.met.iter().flat_map(|met| [&asked[met.asked.0], held[met.held.0].borrow()]);
    let has_kunya = shared().any(|token| KUNYA.contains(&&*token.text));
    if laid.words > SHARED_MAX + u32::from(has_kunya) {
        return None;
    }
    let (asked_left, held_left) = (left(asked, laid, |met| met.asked), left(held, laid, |met| met.held));
    if asked_left.clone().any(is_patronymic) && held_left.clone().any(is_patronymic) {
        return Some(Kinship::Patronymic);
    }
    // Middle names come and go. Lists and forms differ in which end has the family name.
    let ends_differ = (laid.asked_first_left || laid.asked_last_left)
        && (laid.held_first_left || laid.held_last_left || laid.family_left);
    // Between these scripts and others a word may miss its own transliteration.
    let is_loose = |token: &Token| !matches!(token.script, Script::Latin | Script::Cyrillic | Script::Greek);
    let are_comparable = asked_left.clone().any(is_loose) == held_left.clone().any(is_loose);
    match ends_differ {
        true if has_kunya || shared().any(is_patronymic) => Some(Kinship::Patronymic),
        true if are_comparable => Some(Kinship::OtherName),
        _ => None,
    }
}
