//! Names that agree only in what relatives and namesakes share: a given name with its patronymic or kunya, or two
//! surnames.

use std::borrow::Borrow;

use crate::compare::align::{Alignment, Met, overlap};
use crate::compare::distance::edits_between;
use crate::normalise::script::Script;
use crate::normalise::text::{is_among, without_end};
use crate::normalise::tokens::Token;

const PATRONYMIC_ENDINGS: [&str; 20] = [
    "ovich", "evich", "ovitch", "evitch", "ovych", "evych", "owitsch", "ewitsch", "ovna", "evna", "ivna", "owna",
    "ichna", "ович", "евич", "ьич", "овна", "евна", "івна", "ична",
];
/// The words that begin a kunya ("father of ..."). `Abu Talha` has two words but counts as one name.
const KUNYA: [&str; 6] = ["abu", "abou", "abo", "ابو", "ابي", "абу"];
/// The particles of Spanish and Portuguese names.
const IBERIAN: [&str; 10] = ["de", "del", "la", "las", "los", "y", "da", "do", "das", "dos"];
/// Names that share more words than this rarely do so by chance.
const SHARED_MAX: u32 = 2;
/// The edits between two spellings of a word, as a share of its letters.
const SPELLING_EDITS_PERCENT: usize = 43;
/// The fewest folded letters at which two family names are rarely similar by chance.
const FAMILY_NAME_FROM: usize = 4;

/// Why two names that share words may be those of two people.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kinship {
    /// Each has a given or family name that the other lacks.
    OtherName,
    /// Like `OtherName`, and the shared part is a patronymic or kunya.
    Patronymic,
}

fn is_patronymic(token: &Token) -> bool {
    PATRONYMIC_ENDINGS.iter().any(|ending| without_end(&token.text, ending).is_some_and(|stem| !stem.is_empty()))
}

/// The unmatched significant tokens of one side.
fn left<'a, T: Borrow<Token>>(
    tokens: &'a [T],
    alignment: &'a Alignment,
    side: fn(&Met) -> (usize, usize),
) -> impl Iterator<Item = &'a Token> + Clone {
    let is_left = move |at: usize| alignment.met.iter().all(|met| !overlap(side(met), (at, 1)));
    tokens.iter().map(T::borrow).enumerate().filter(move |(at, it)| it.carries && is_left(*at)).map(|(_, it)| it)
}

/// Whether two unmatched words may still be spellings of one name: `Golani` and `Jawlani`.
fn may_be_one(one: &Token, other: &Token) -> bool {
    edits_between(&one.text, &other.text) * 100 <= one.letters.max(other.letters) as usize * SPELLING_EDITS_PERCENT
}

/// Whether the query's last unmatched word may be an unmatched listed word in another spelling or in a shorter form:
/// `Chantraprapaporn` and `Janprapaporn`, `Shushtari` and `Shoushtaripousti`.
pub(crate) fn may_share_family_name<T: Borrow<Token>>(
    alignment: &Alignment,
    query_tokens: &[Token],
    listed_tokens: &[T],
) -> bool {
    let is_long = |token: &&Token| token.script == Script::Latin && token.folded.len() >= FAMILY_NAME_FROM;
    let Some(query_word) = left(query_tokens, alignment, |met| met.asked).last().filter(is_long) else { return false };
    left(listed_tokens, alignment, |met| met.held).filter(is_long).any(|other| {
        let (one, two) = (&*query_word.folded, &*other.folded);
        one.starts_with(two)
            || two.starts_with(one)
            || edits_between(one, two) * 100 <= one.len().max(two.len()) * SPELLING_EDITS_PERCENT
    })
}

/// Whether a name reads as two given names and two surnames. An Arabic chain of names has other particles.
fn has_two_surnames<T: Borrow<Token>>(tokens: &[T], words: u32) -> bool {
    let fits = |token: &Token| token.script == Script::Latin && (token.carries || is_among(&token.text, &IBERIAN));
    words >= 4 && tokens.iter().map(T::borrow).all(fits)
}

/// `None` if nothing suggests two people. Both names must be personal names.
pub(crate) fn of<T: Borrow<Token>>(
    alignment: &Alignment,
    query_tokens: &[Token],
    listed_tokens: &[T],
) -> Option<Kinship> {
    if alignment.asked_left == 0 || alignment.held_left == 0 {
        return None;
    }
    let shared =
        || alignment.met.iter().flat_map(|met| [&query_tokens[met.asked.0], listed_tokens[met.held.0].borrow()]);
    let has_kunya = shared().any(|token| is_among(&token.text, &KUNYA));
    // Brothers share both surnames, and often one of two given names.
    let are_double = has_two_surnames(query_tokens, alignment.words + alignment.asked_left)
        && has_two_surnames(listed_tokens, alignment.words + alignment.held_left);
    if alignment.words > SHARED_MAX + u32::from(has_kunya || are_double) {
        return None;
    }
    let (asked_left, held_left) =
        (left(query_tokens, alignment, |met| met.asked), left(listed_tokens, alignment, |met| met.held));
    if asked_left.clone().any(|one| held_left.clone().any(|other| may_be_one(one, other))) {
        return None;
    }
    // Middle names are often omitted. Lists and forms differ in which end has the family name.
    let ends_differ = are_double
        || (alignment.asked_first_left || alignment.asked_last_left)
            && (alignment.held_first_left || alignment.held_last_left || alignment.family_left);
    // Across these scripts, a word may fail to match its own transliteration.
    let is_loose = |token: &Token| !matches!(token.script, Script::Latin | Script::Cyrillic | Script::Greek);
    let are_comparable = asked_left.clone().any(is_loose) == held_left.clone().any(is_loose);
    match ends_differ {
        true if has_kunya || shared().any(is_patronymic) => Some(Kinship::Patronymic),
        true if are_comparable => Some(Kinship::OtherName),
        _ => None,
    }
}
