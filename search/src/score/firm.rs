//! The weight of a match between two names of firms or vessels. A match needs the distinctive part: legal forms, trades and
//! places only support it, or tell a firm from a sister company.
//!
//! Weights are in hundredths of a bit. They were fitted on the tuning split (*tune*) of the *firms* data set in
//! `bench/matching`, and rounded.

use std::borrow::Borrow;

use crate::compare::align::Alignment;
use crate::compare::copy::Slip;
use crate::compare::firm::{Comparison, Unshared};
use crate::compare::pair::How;
use crate::normalise::tokens::Token;
use crate::query::prepared::ListedName;
use crate::score::scorer::Copied;
use crate::tables::frozen::Tables;

/// The weight of two names that share nothing and lack nothing.
const BASE: i32 = 660;
/// The percentage of the shared distinctive words' weight that counts, and the most that the other words can add to the
/// weight of the rarest one.
const DISTINCTIVE: i32 = 18;
const FURTHER_DISTINCTIVE_MAX: u32 = 2_000;
/// The weight of a word that no table of names or firms has. A shared word with at least this weight counts as a rare
/// brand.
const RARE_BRAND: u32 = 1_700;
const NEAR: i32 = -110;
const FAR: i32 = -170;
/// For shared words that are not distinctive, by kind: the weight of each word, and the most words that count.
const COMMON: (i32, u32) = (120, 3);
const TRADE: (i32, u32) = (90, 5);
const PLACE: (i32, u32) = (105, 2);
const NUMBER: (i32, u32) = (150, 1);
const ABBREVIATED: (i32, u32) = (40, 6);
/// The penalty if the names share only trades and places, and the most shared words for which it applies.
const NOTHING_DISTINCTIVE: i32 = -80;
const KNOWN_WORDS_MAX: u32 = 2;
const OTHER_FORM: i32 = -300;
const OTHER_TRADE: i32 = -120;
const OTHER_LETTER: i32 = -100;
/// The penalty for a person who shares one word with a firm's name: `Ignatia Daniels` is not `IGNATIA LLC`.
const PERSON: i32 = -400;

/// The penalties for words that only one name has.
struct Penalties {
    anything: i32,
    word: i32,
    further_word: i32,
    trade: i32,
    place: i32,
    number: i32,
}

const ONLY_IN_QUERY: Penalties =
    Penalties { anything: -80, word: -65, further_word: -20, trade: -45, place: -120, number: -120 };
const ONLY_IN_LISTED: Penalties =
    Penalties { anything: -85, word: -145, further_word: -70, trade: -25, place: -150, number: -270 };
const FURTHER_WORDS_MAX: u32 = 3;

/// From this weight a match is shown as possible. Its weight is then raised to [`POSSIBLE`], that of the weakest hit.
const POSSIBLE_FROM: i32 = 480;
const POSSIBLE: i32 = 790;
/// The fewest letters of an abbreviation that can be a hit. A shorter one is only a possible match.
const ABBREVIATION_HIT_FROM: u32 = 5;
/// Matches below this weight are ranked by their words alone.
const COMPARED_FROM: i32 = 300;

/// How well two names agree.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Weight {
    pub bits: i32,
    /// The part of `bits` that counts towards a hit. The rest can only make a possible match.
    pub beyond_doubt: i32,
}

impl Weight {
    pub fn certain(bits: i32) -> Self {
        Self { bits, beyond_doubt: bits }
    }
}

/// A reading of the query, aligned with a listed name.
pub(crate) struct Pair<'a, T> {
    pub alignment: &'a Alignment,
    pub asked: &'a [Token],
    pub name: &'a ListedName<'a, T>,
    pub copy: Option<Copied>,
    /// Whether the query has a birth date that the listed entry does not share.
    pub has_own_date: bool,
}

impl<T: Borrow<Token>> Pair<'_, T> {
    /// The pair's weight as names of firms. It is capped at `most`, the weight that comparing their words or letters
    /// gave.
    pub fn weight(&self, most: i32, tables: &Tables) -> Weight {
        if most <= COMPARED_FROM {
            return Weight::certain(most);
        }
        if self.name.is_abbreviation {
            return self.weight_of_abbreviation(most);
        }
        let names = &Comparison::of(self.alignment, self.asked, self.name.tokens, tables);
        if is_same_name(names, self.copy.map(|copy| copy.slip)) {
            return Weight::certain(most);
        }
        let evidence = evidence(names);
        let bits = most.min(evidence.max(if evidence >= POSSIBLE_FROM { POSSIBLE } else { COMPARED_FROM }));
        let is_doubtful = may_be_sisters(names) || (self.has_own_date && names.may_be_surname);
        Weight { bits, beyond_doubt: bits.min(if is_doubtful { COMPARED_FROM } else { evidence }) }
    }

    /// The weight against an abbreviation of a listed name. It matches only if the query is exactly that abbreviation,
    /// apart from any legal form.
    fn weight_of_abbreviation(&self, most: i32) -> Weight {
        let Alignment { whole, met, letters, .. } = self.alignment;
        let is_same = whole.is_some() && met.iter().all(|met| met.likeness.how == How::Same);
        let bits = if is_same { most } else { COMPARED_FROM };
        Weight { bits, beyond_doubt: if *letters >= ABBREVIATION_HIT_FROM { bits } else { COMPARED_FROM } }
    }
}

/// Whether nothing but the legal form, the order of words or likely typos differ.
fn is_same_name(names: &Comparison, slip: Option<Slip>) -> bool {
    let Comparison { shared, asked, held, .. } = names;
    let is_whole = asked.is_empty() && held.is_empty() && asked.letters + held.letters == 0;
    let has_other_identifier = both(names, |unshared| unshared.numbers + unshared.letters + unshared.short)
        || both(names, |unshared| unshared.places);
    match slip {
        Some(Slip::None) => true,
        Some(Slip::Likely | Slip::Two) if !has_other_identifier => true,
        _ => is_whole && shared.far == 0,
    }
}

/// Whether the names may be those of sister companies: each has a number, a place or a distinctive word that the other
/// lacks. This test works in any language, even if the tables lack its words for legal forms and trades.
fn may_be_sisters(names: &Comparison) -> bool {
    let has_other_word =
        both(names, |unshared| unshared.distinctive) || both(names, |unshared| unshared.has_brand.into());
    has_other_word || both(names, |unshared| unshared.numbers) || both(names, |unshared| unshared.places)
}

fn both(names: &Comparison, count: impl Fn(Unshared) -> u32) -> bool {
    count(names.asked) > 0 && count(names.held) > 0
}

fn evidence(names: &Comparison) -> i32 {
    let Comparison { shared, asked, held, forms_differ, may_be_person, .. } = names;
    let each = |count: u32, (bits, most): (i32, u32)| bits * count.min(most) as i32;
    let distinctive = shared.distinctive.min(shared.rarest + FURTHER_DISTINCTIVE_MAX) as i32;
    let is_only_known = shared.distinctive + shared.common + shared.numbers + shared.abbreviated == 0;
    // If the query is only a rare brand, a place in the listed name is not penalised: `Kemtrion` matches
    // `Suzhou Kemtrion Instruments`.
    let is_brand_alone = asked.is_empty()
        && shared.rarest >= RARE_BRAND
        && shared.near + shared.far + shared.trades + shared.places + held.words == 0;
    let held = &Unshared { places: if is_brand_alone { 0 } else { held.places }, ..*held };
    let against = [
        (is_only_known && shared.trades + shared.places <= KNOWN_WORDS_MAX, NOTHING_DISTINCTIVE),
        (*forms_differ, OTHER_FORM),
        (both(names, |unshared| unshared.trades), OTHER_TRADE),
        (both(names, |unshared| unshared.letters), OTHER_LETTER),
        (*may_be_person, PERSON),
    ];
    BASE + distinctive * DISTINCTIVE / 100
        + (NEAR * shared.near as i32 + FAR * shared.far as i32)
        + (each(shared.common, COMMON) + each(shared.trades, TRADE) + each(shared.places, PLACE))
        + (each(shared.numbers, NUMBER) + each(shared.abbreviated, ABBREVIATED))
        + (ONLY_IN_QUERY.of(*asked) + ONLY_IN_LISTED.of(*held))
        + sum_of(against)
}

impl Penalties {
    fn of(&self, unshared: Unshared) -> i32 {
        let further_words = unshared.words.saturating_sub(1).min(FURTHER_WORDS_MAX) as i32;
        self.further_word * further_words
            + sum_of([
                (!unshared.is_empty(), self.anything),
                (unshared.words > 0, self.word),
                (unshared.trades > 0, self.trade),
                (unshared.places > 0, self.place),
                (unshared.numbers > 0, self.number),
            ])
    }
}

fn sum_of<const N: usize>(weights: [(bool, i32); N]) -> i32 {
    weights.iter().filter(|(holds, _)| *holds).map(|(_, bits)| bits).sum()
}

#[cfg(test)]
#[path = "firm_test.rs"]
mod tests;
