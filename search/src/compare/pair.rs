//! The weight of a match between two words: the evidence, in hundredths of a bit, that they are the same name and not a
//! chance resemblance. A misspelt rare word can weigh more than an exact frequent one.
//!
//! The channel is a learned model of how likely one spelling is to be written as another.
//!
//! The weight is the likelihood ratio of the learned channel to the word's frequency, discounted for words that any
//! list contains: `-log2( P(query) / P(query | listed) + P(listed) )`. Only words that are [`near`] are compared. The
//! keys of `index::keys` find all of those, which a property test checks.

use std::borrow::Cow;
use std::sync::OnceLock;

use crate::compare::copy;
use crate::compare::distance::{Pattern, edits_between};
use crate::normalise::forms::Forms;
use crate::normalise::script::Script;
use crate::normalise::skeleton;
use crate::normalise::sound::{self, Marks};
use crate::normalise::text::equal;
use crate::normalise::tokens::{Derived, Token};
use crate::tables::channel::{Channel, Source};
use crate::tables::frozen::{Class, Tables};
use crate::tables::learned::RARITY_MAX;

/// The cost of an identical spelling, and what a different spelling costs on top of the channel's cost. They assume
/// that nine in ten spellings are identical.
const SAME: u32 = 30;
const VARIANT: u32 = 150;
/// The least cost of a known variant: a person may be known only by the listed form.
const VARIANT_MIN: u32 = 100;
/// The cost of one typo in a non-Latin script, which has no channel to itself.
const NATIVE_TYPO: u32 = 900;
/// The cost of a correct transliteration, which still drops vowels and merges letters.
const SCRIPT_USUAL: u32 = 450;
/// A dictionary reading of a Han word weighs this much less than the more frequent of the two words, because a character
/// has many readings and shares each with many others. It mainly completes a whole match.
const READING_LOSS: u32 = 1_000;
/// The highest cost of such a reading. At 0 every homophone would count as the exact name.
const READING_COST: u32 = 100;
/// The least weight of a word with a typo, so that it does not count as unmatched. It applies from [`TYPO_FROM`]
/// letters, where the resemblance is rarely chance.
const TYPO: u32 = 10;
const TYPO_FROM: usize = 4;
/// If the channel finds no cost within its limit, the word's cost is assumed to exceed the limit by this much.
const TYPO_BEYOND: u32 = 300;
/// The fewest letters of a truncated word.
pub const CUT_FROM: usize = 5;
/// The penalty when one word is a prefix of the other, taken from the weight of the more frequent one.
const CUT: u32 = 500;
/// Up to this channel cost a word counts as another spelling, beyond it as a typo. That part of the cost is discounted
/// by [`SPELLING_DISCOUNT`] percent, because people use more spellings than the channel knows.
const SPELLING_MAX: u32 = 950;
const SPELLING_DISCOUNT: u32 = 25;
const DISCOUNT_MAX: u32 = SPELLING_MAX * SPELLING_DISCOUNT / 100;
/// Words up to this length cost extra if their folded forms differ. They are near too many others: readings of Han in
/// different languages turn `Kim` into `Jin`.
const SHORT: usize = 4;
const SHORT_COST: u32 = 150;
/// A word's rarity is capped. This percentage of its letters' rarity above that cap counts too. It is discounted
/// because chance matches are real names, which lie close together.
const LETTERS: u32 = 75;
/// The highest cost of a spelling with the same folded form.
const SAME_FOLDED: u32 = 400;
/// Words that sound alike match whatever the channel says. Each sound weighs [`SOUND`], up to the words' rarity and
/// less [`SOUND_LOSS`]; the cost is at most [`SOUND_COST`].
const SOUND: u32 = 200;
const SOUND_LOSS: u32 = 400;
const SOUND_COST: u32 = 800;

/// The cost of the same word in another romanisation scheme (`tables::schemes`).
const SCHEME: u32 = 500;
/// An unattested word is probably a misspelling. Its cost is capped at `UNATTESTED_SPELLING` if folding or a scheme
/// explains the difference, or else at `UNATTESTED_TYPO` for each likely typo that explains it.
const UNATTESTED_SPELLING: u32 = 100;
const UNATTESTED_TYPO: u32 = 250;

/// The highest weight of a Latin word that is not close ([`QueryWord::is_close_to`]). In a name of two words, this
/// weight just misses the default threshold, so most such words are never compared (`lookup::near`).
pub const FAR_MAX: u32 = 1_600;

/// The fewest consonants by which an unknown word matches its spelling without vowels.
const COINED_CONSONANTS: usize = 4;

/// The number of scripts for which a query word caches its channel source.
const SOURCES_CACHED: usize = 3;

/// How two words agree.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum How {
    Same,
    Variant,
    /// Written in another script.
    Script,
    Spelt,
    Joined,
    Cut,
    Initial,
}

/// The result of comparing two words.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Likeness {
    /// The weight, in hundredths of a bit.
    pub bits: u32,
    pub how: How,
    /// How unlikely this spelling of the listed word is, in hundredths of a bit.
    pub cost: u32,
}

/// A query word, prepared for comparison.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QueryWord {
    pub token: Token,
    /// Whether it was joined from adjacent words. Then a prefix does not match it.
    joined: bool,
    /// Whether it is an unattested Latin name that was not joined.
    pub unattested: bool,
    /// Its folded forms in other schemes.
    pub respelt: Forms,
    /// The patterns of its text, its folded form and its skeleton. Lazy, because most joined words never need them.
    patterns: Derived<Box<[Pattern; 3]>>,
    sounds: Derived<[Vec<u8>; 2]>,
    /// A Latin word as the source of each script's channel, in order of first use.
    sources: [Derived<Box<(Script, Source)>>; SOURCES_CACHED],
}

impl QueryWord {
    pub fn new(token: Token, joined: bool, tables: &Tables) -> Self {
        let is_name = token.script == Script::Latin && token.class == Class::Name && !joined;
        let unattested = is_name && !tables.is_attested(&token.text);
        let respelt = if is_name { tables.schemes.respelt(&token.text) } else { Forms::default() };
        let (patterns, sources) = (Derived(OnceLock::new()), std::array::from_fn(|_| Derived(OnceLock::new())));
        Self { token, joined, unattested, respelt, patterns, sounds: Derived::default(), sources }
    }

    /// A Latin word as the source of a script's channel.
    fn source(&self, script: Script, channel: &Channel) -> Cow<'_, Source> {
        let make = || channel.source(&self.token.text);
        let mut cached = self.sources.iter().map(|cached| cached.0.get_or_init(|| Box::new((script, make()))));
        cached.find(|cached| cached.0 == script).map_or_else(|| Cow::Owned(make()), |cached| Cow::Borrowed(&cached.1))
    }

    fn patterns(&self) -> &[Pattern; 3] {
        let Token { text, folded, skeleton, .. } = &self.token;
        let pattern = |form: &str| Pattern::of(form.as_bytes());
        self.patterns.0.get_or_init(|| Box::new([pattern(text), pattern(folded), pattern(skeleton)])).as_ref()
    }

    /// Whether a Latin word is this one in another scheme.
    pub fn is_respelt_as(&self, listed: Shape<'_>) -> bool {
        self.respelt.contains(listed.folded)
    }

    /// See [`are_spelt_alike`].
    fn is_spelt_like(&self, listed: Shape<'_>) -> bool {
        let [text, folded, _] = self.patterns();
        spelt_alike(Shape::of(&self.token), text, folded, listed)
    }

    /// Whether a Latin word is within one edit of this one when folded, or is this one in another scheme.
    pub fn is_close_to(&self, listed: Shape<'_>) -> bool {
        let [_, folded, _] = self.patterns();
        folded.is_within(listed.folded, 1) || self.is_respelt_as(listed)
    }

    fn has_similar_skeleton(&self, listed: Shape<'_>) -> bool {
        let (query_shape, [.., skeleton]) = (Shape::of(&self.token), self.patterns());
        query_shape.folded.len().abs_diff(listed.folded.len()) <= LENGTH_DIFFERENCE_MAX
            && match query_shape.skeleton.len().min(listed.skeleton.len()) {
                ..SKELETON_FROM => false,
                SKELETON_FROM => {
                    equal(query_shape.skeleton, listed.skeleton)
                        && query_shape.folded.as_bytes()[0] == listed.folded.as_bytes()[0]
                }
                SKELETON_EDIT_FROM.. => skeleton.is_within(listed.skeleton, 1),
                _ => equal(query_shape.skeleton, listed.skeleton),
            }
    }
}

/// Whether two Latin words differ only by a few edits or by OCR errors.
pub(crate) fn are_spelt_alike(query_shape: Shape<'_>, listed: Shape<'_>) -> bool {
    spelt_alike(
        query_shape,
        &Pattern::of(query_shape.text.as_bytes()),
        &Pattern::of(query_shape.folded.as_bytes()),
        listed,
    )
}

fn spelt_alike(query_shape: Shape<'_>, text: &Pattern, folded: &Pattern, listed: Shape<'_>) -> bool {
    let edits = edits(query_shape).min(edits(listed));
    folded.is_within(listed.folded, edits)
        || text.is_within(listed.text, edits.min(1))
        || equal(query_shape.ocr_folded, listed.ocr_folded)
}

/// The likeness of a query word and a listed word.
pub fn likeness(query: &QueryWord, listed: &Token, tables: &Tables) -> Option<Likeness> {
    let token = &query.token;
    if equal(&token.text, &listed.text) {
        return same(token, listed.rarity);
    }
    if token.script == Script::Latin && listed.script == Script::Latin {
        let compared = token.class.compared() && listed.class.compared();
        return if compared { likeness_in_latin(query, Shape::of(listed), tables) } else { None };
    }
    if token.script == listed.script {
        let bits = evidence(token.rarity.into(), NATIVE_TYPO, listed.rarity).filter(|_| near(query, listed, tables))?;
        return Some(Likeness { bits, how: How::Spelt, cost: NATIVE_TYPO });
    }
    // Try the channel first, because computing the skeletons of another script is the slowest step.
    let (latin, native) = match (token.script, listed.script) {
        (_, Script::Latin) => (listed, token),
        (Script::Latin, _) => (token, listed),
        _ => return None,
    };
    let (channel, rarity) = (tables.channel(native.script)?, u32::from(native.rarity));
    let limit = rarity.saturating_sub(VARIANT) + DISCOUNT_MAX;
    let source = match token.script {
        Script::Latin => query.source(native.script, channel),
        _ => Cow::Owned(channel.source(&latin.text)),
    };
    let cost = channel.cost(&source, native.target(tables)?, limit);
    let cost = cost.filter(|_| near(query, listed, tables));
    let learned = cheaper(cost, variant(token, Shape::of(listed), tables)).and_then(|cost| {
        let cost = VARIANT + discounted(cost);
        let bits = evidence(rarity, cost, latin.rarity)?;
        Some(Likeness { bits, how: How::Script, cost: cost.saturating_sub(SCRIPT_USUAL) })
    });
    let is_reading = native.script == Script::Han && tables.han_readings.is_reading(&native.text, &latin.text);
    // Arabic and Hebrew omit vowels. The channel learned which ones to expect from people's names, but an invented word
    // may have any, so two unknown words match by their consonants.
    let is_unvowelled = matches!(native.script, Script::Arabic | Script::Hebrew)
        && latin.skeleton.len() >= COINED_CONSONANTS
        && [native, latin].iter().all(|word| word.letters_rarity > RARITY_MAX);
    if !(is_reading || is_unvowelled) || !near(query, listed, tables) {
        return learned;
    }
    let bits = rarity.min(latin.rarity.into()).saturating_sub(READING_LOSS).max(TYPO);
    let cost = learned.map_or(READING_COST, |it| it.cost.min(READING_COST));
    Some(Likeness { bits: bits.max(learned.map_or(0, |it| it.bits)), how: How::Script, cost })
}

/// The likeness of two equal words.
fn same(token: &Token, listed: u16) -> Option<Likeness> {
    let bits = evidence(token.rarity.into(), SAME, listed)?;
    Some(Likeness { bits, how: How::Same, cost: 0 })
}

/// The ways in which two different Latin words are near.
struct Nearness {
    /// Spelt alike.
    alike: bool,
    /// One is a prefix of the other.
    cut: bool,
    /// The same in another scheme.
    respelt: bool,
    /// The cost of one as a known variant of the other.
    variant: Option<u32>,
    /// How many sounds they have, if they sound alike.
    sounds: Option<usize>,
}

/// Defines nearness for Latin words. Both must be of a class that is compared.
fn nearness(query: &QueryWord, listed: Shape<'_>, tables: &Tables) -> Option<Nearness> {
    let token = &query.token;
    let (alike, cut, respelt) =
        (query.is_spelt_like(listed), begins(&token.text, listed.text), query.is_respelt_as(listed));
    let variant = variant(token, listed, tables);
    let sounds = || sound::alike(query.sounds.0.get_or_init(|| sound::sounds(&token.text)), listed.text);
    let sounds = token.sounds.marks().may_be_alike(listed.sounds).then(sounds).flatten();
    let near = alike || cut || respelt || variant.is_some() || sounds.is_some();
    let near = near || query.has_similar_skeleton(listed) || have_same_consonants(&token.text, listed.text);
    near.then_some(Nearness { alike, cut, respelt, variant, sounds })
}

/// The likeness of two different Latin words. Both must be of a class that is compared.
pub fn likeness_in_latin(query: &QueryWord, listed: Shape<'_>, tables: &Tables) -> Option<Likeness> {
    let token = &query.token;
    let Nearness { alike, cut, respelt, variant, sounds } = nearness(query, listed, tables)?;
    let channel = tables.channel(Script::Latin)?;
    let capped_rarity = u32::from(token.rarity);
    let rarity = capped_rarity + u32::from(token.letters_rarity).saturating_sub(capped_rarity) * LETTERS / 100;
    let limit = rarity.saturating_sub(VARIANT);
    let cost = channel.cost_in_latin(listed.text, token.target(tables)?, limit + DISCOUNT_MAX);
    let one_sound = equal(&token.folded, listed.folded);
    let short = token.text.len().min(listed.text.len()) <= SHORT && !one_sound;
    let short = if short { SHORT_COST } else { 0 };
    // Another spelling of the same sound is always cheap, however rare it was in training.
    let cost = cheaper(cost, one_sound.then_some(SAME_FOLDED).or(respelt.then_some(SCHEME)));
    let cost = cheaper(cost, variant).map(|cost| discounted(cost) + short).filter(|cost| *cost <= limit);
    let cut =
        Some(CUT + rarity.saturating_sub(capped_rarity.min(listed.rarity.into()))).filter(|_| cut && !query.joined);
    let (cost, how) = match (cost, cut) {
        (Some(cost), Some(cut)) if cut < cost => (cut, How::Cut),
        (None, Some(cut)) => (cut, How::Cut),
        (Some(cost), _) if cost <= discounted(SPELLING_MAX) + short => (cost, How::Variant),
        (Some(cost), _) => (cost, How::Spelt),
        (None, None) => (limit + TYPO_BEYOND, How::Spelt),
    };
    let typo = alike && token.text.len().min(listed.text.len()) >= TYPO_FROM;
    let least = if typo { TYPO } else { 0 };
    // No other word weighs more than the identical word would.
    let most = same(token, token.rarity).map_or(0, |likeness| likeness.bits);
    let bits = evidence(rarity, VARIANT + cost, listed.rarity).unwrap_or_default().min(most).max(least);
    let mut likeness = Likeness { bits, how, cost: VARIANT + cost };
    if let Some(sounds) = sounds {
        let bits =
            (sounds as u32 * SOUND).min(capped_rarity).min(listed.rarity.into()).saturating_sub(SOUND_LOSS).min(most);
        let how = if likeness.cost > SOUND_COST && !alike && how == How::Spelt { How::Variant } else { how };
        likeness = Likeness { bits: bits.max(likeness.bits), how, cost: likeness.cost.min(SOUND_COST) };
    }
    if likeness.bits > FAR_MAX && !query.is_close_to(listed) {
        likeness.bits = FAR_MAX;
    }
    if query.unattested {
        let typos = || alike.then(|| copy::likely_typos(token.text.as_bytes(), listed.text.as_bytes()))?;
        let explained =
            (one_sound || respelt).then_some(UNATTESTED_SPELLING).or_else(|| Some(typos()? * UNATTESTED_TYPO));
        likeness.cost = likeness.cost.min(explained.unwrap_or(u32::MAX));
    }
    Some(likeness).filter(|likeness| likeness.bits > 0)
}

/// The lower of the channel's cost and that of a known variant.
fn cheaper(cost: Option<u32>, variant: Option<u32>) -> Option<u32> {
    cost.into_iter().chain(variant.map(|variant| variant.max(VARIANT_MIN))).min()
}

/// A spelling's cost after the discount; see [`SPELLING_MAX`].
fn discounted(cost: u32) -> u32 {
    cost - cost.min(SPELLING_MAX) * SPELLING_DISCOUNT / 100
}

fn evidence(rarity: u32, cost: u32, listed: u16) -> Option<u32> {
    let ratio = rarity.checked_sub(cost)?;
    Some(ratio.min(u32::from(listed)).saturating_sub(log_sum_excess(ratio.abs_diff(u32::from(listed)))))
        .filter(|bits| *bits > 0)
}

/// `100 log2(1 + 2^-d/100)`: how much a sum of two probabilities exceeds the larger one, given their log distance.
fn log_sum_excess(apart: u32) -> u32 {
    const STEPS: [u8; 65] = [
        100, 94, 88, 82, 77, 72, 67, 63, 58, 54, 51, 47, 44, 41, 38, 35, 32, 30, 28, 25, 23, 22, 20, 18, 17, 16, 14,
        13, 12, 11, 10, 10, 9, 8, 7, 7, 6, 6, 5, 5, 4, 4, 4, 3, 3, 3, 3, 2, 2, 2, 2, 2, 2, 1, 1, 1, 1, 1, 1, 1, 1, 1,
        1, 1, 1,
    ];
    STEPS.get(apart as usize * 2 / 25).copied().unwrap_or(0).into()
}

/// The query word's cost in a variant class that both words belong to, if there is one.
pub(crate) fn variant(query: &Token, listed: Shape<'_>, tables: &Tables) -> Option<u32> {
    if query.variants.is_empty() || !listed.has_variants {
        return None;
    }
    let listed = listed.text;
    let of_class = |class| {
        query.variants.iter().filter(move |(query_class, _)| *query_class == class).map(|(_, cost)| u32::from(*cost))
    };
    tables.variants(listed).flat_map(|(class, _)| of_class(class)).min()
}

/// The forms of a listed Latin word.
#[derive(Clone, Copy)]
pub struct Shape<'a> {
    pub text: &'a str,
    pub folded: &'a str,
    pub ocr_folded: &'a str,
    pub skeleton: &'a str,
    pub rarity: u16,
    pub has_variants: bool,
    pub sounds: Marks,
}

impl<'a> Shape<'a> {
    pub fn of(token: &'a Token) -> Self {
        let (ocr_folded, has_variants) = (token.ocr_folded(), !token.variants.is_empty());
        Self {
            text: &token.text,
            folded: &token.folded,
            ocr_folded,
            skeleton: &token.skeleton,
            rarity: token.rarity,
            has_variants,
            sounds: token.sounds.marks(),
        }
    }
}

/// The edits tolerated in a Latin word; the lower value of the two words applies. Two edits need six letters, also when
/// folded: with five they would match half a list.
pub fn edits(word: Shape<'_>) -> usize {
    match (word.folded.len(), word.text.len()) {
        (..=2, _) => 0,
        (..=5, _) | (_, ..=5) => 1,
        _ => 2,
    }
}

/// Whether two different words are compared at all.
pub fn near(query: &QueryWord, b: &Token, tables: &Tables) -> bool {
    let a = &query.token;
    // A syllable may be spelt like a particle: `Le`, `Du`, `Van`.
    let is_compared = |one: &Token, other: &Token| {
        one.class.compared()
            || one.class == Class::Particle && one.script == Script::Latin && other.script == Script::Han
    };
    if !is_compared(a, b) || !is_compared(b, a) {
        return false;
    }
    match (a.script, b.script) {
        (Script::Latin, Script::Latin) => nearness(query, Shape::of(b), tables).is_some(),
        (one, other) if one == other => spelt_alike_natively(&a.text, &b.text),
        _ if variant(a, Shape::of(b), tables).is_some() => true,
        (Script::Latin, Script::Han) => b.bones(tables).contains(&a.text),
        (Script::Han, Script::Latin) => a.bones(tables).contains(&b.text),
        (Script::Latin, _) => may_transliterate(b, a, tables),
        (_, Script::Latin) => may_transliterate(a, b, tables),
        _ => false,
    }
}

/// Whether two non-Latin words of at least four letters are within one edit.
fn spelt_alike_natively(a: &str, b: &str) -> bool {
    let letters = a.chars().count().min(b.chars().count());
    letters >= NATIVE_EDIT_FROM && edits_between(a, b) <= 1
}

/// The fewest letters at which a non-Latin word tolerates one edit.
pub const NATIVE_EDIT_FROM: usize = 4;
/// The shortest skeletons that match when equal, and that match with one edit.
pub const SKELETON_FROM: usize = 2;
pub const SKELETON_EDIT_FROM: usize = 5;
/// The fewest consonants at which words with the same consonants are near.
pub const CONSONANTS_FROM: usize = 3;
/// The most that two words with the same skeleton may differ in length.
const LENGTH_DIFFERENCE_MAX: usize = 3;

/// Whether a word of another script may be a transliteration of a Latin one.
fn may_transliterate(native: &Token, latin: &Token, tables: &Tables) -> bool {
    native.bones(tables).iter().any(|skeleton| equal(skeleton, &latin.skeleton))
}

fn have_same_consonants(a: &str, b: &str) -> bool {
    a.len().abs_diff(b.len()) <= LENGTH_DIFFERENCE_MAX && skeleton::same_consonants(a, b, CONSONANTS_FROM)
}

/// Whether one Latin word is a prefix of the other.
fn begins(a: &str, b: &str) -> bool {
    a.len().min(b.len()) >= CUT_FROM && a.bytes().zip(b.bytes()).all(|(a, b)| a == b)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::normalise::tokens::normalise;
    use proptest::prelude::*;

    fn bits(a: &str, b: &str) -> u32 {
        let tables = Tables::shared();
        let (a, b) = (normalise(a, tables).swap_remove(0), normalise(b, tables).swap_remove(0));
        likeness(&QueryWord::new(a, false, tables), &b, tables).map_or(0, |likeness| likeness.bits)
    }

    #[test]
    fn rarer_and_closer_words_weigh_more() {
        assert!(bits("zawahiri", "zawahiri") > bits("smith", "smith"));
        assert!(bits("mohamed", "muhammad") > 400);
        assert!(bits("smyth", "smith") > 0);
        assert!(bits("zawahiri", "zawahri") > bits("zawahiri", "zwahrai"));
        assert!(bits("الظواهري", "zawahiri") > 500, "Arabic omits short vowels");
        assert!(bits("Гончаренко", "honcharenko") > 900);
        assert!(bits("王", "wang") > 300);
        assert!(bits("김", "kim") > 200);
        assert_eq!(bits("bush", "habbash"), 0);
        assert_eq!(bits("11420", "11421"), 0);
        assert_eq!(bits("hassan", "peter"), 0);
    }

    proptest! {
        #[test]
        fn an_identical_word_weighs_most(a in "[a-z]{2,12}", b in "[a-z]{2,12}") {
            prop_assert!(bits(&a, &b) <= bits(&a, &a));
        }
    }
}
