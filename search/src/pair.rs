//! What two words say when they meet: how many hundredths of a bit it speaks for one name rather than two people's words met
//! by chance. A wrong spelling of a rare word says more than the same frequent word.
//!
//! The evidence is the likelihood ratio of the learned channel over the rarity, less what a list says that has a frequent
//! word in any case: `-log2( P(asked) / P(asked | held) + P(held) )`. Only words that are near ([`near`]) are compared: the
//! keys of `keys.rs` find all of these, and a property test holds the two together.

use crate::bones;
use crate::channel::Target;
use crate::copy;
use crate::distance::Pattern;
use crate::normalise::{Derived, Token};
use crate::script::Script;
use crate::sound::{self, Marks};
use crate::tables::{Class, Tables};

/// A word that people write the same costs this, another spelling this beside the channel's cost: nine of ten are the same.
const SAME: u32 = 30;
const VARIANT: u32 = 150;
/// The least that a known variant costs: its bearers may be known by the held form alone.
const VARIANT_MIN: u32 = 100;
/// One typo in another script, which has no channel to itself.
const NATIVE_TYPO: u32 = 900;
/// What a word costs in another script with nothing wrong: vowels are not written, several letters are one.
const SCRIPT_USUAL: u32 = 450;
/// A word with a typo says at least this, so that it is not a word too much: from so many letters on, where it is seldom chance.
const TYPO: u32 = 10;
const TYPO_FROM: usize = 4;
/// What it is taken to cost beyond what the word could bear.
const TYPO_BEYOND: u32 = 300;
/// Letters from which a word may be cut short.
pub const CUT_FROM: usize = 5;
/// What is lost when one begins the other, of what the more frequent of them says.
const CUT: u32 = 500;
/// Up to this cost of the channel a word is said to be another spelling, beyond it a typo. Of a spelling's cost a part is
/// not believed, in hundredths: the channel knows fewer spellings than people use.
const SPELLING_MAX: u32 = 950;
const SPELLING_DOUBT: u32 = 25;
const DOUBT_MAX: u32 = SPELLING_MAX * SPELLING_DOUBT / 100;
/// Words of so many letters that differ by more than the writing of one sound: readings of Han in several languages make
/// `Jin` of `Kim`, and they are near to so many that they say less.
const SHORT: usize = 4;
const SHORT_COST: u32 = 150;
/// How far letters that no name has make a word rarer than any name is believed to be, in hundredths: what is met by chance
/// is a name, and stands where names are dense.
const LETTERS: u32 = 75;
/// What a spelling costs at most whose folded form is that of the other.
const HABIT: u32 = 400;
/// Words that sound alike say something whatever the channel thinks of their letters: so much a sound, as far as the words are
/// rare, less a loss; and they cost so much at most.
const SOUND: u32 = 200;
const SOUND_LOSS: u32 = 400;
const SOUND_COST: u32 = 800;

/// What a word costs that another scheme of romanisation writes so (`schemes.rs`).
const SCHEME: u32 = 500;
/// A word that nobody is known to bear is a way of writing some other one: it costs so much at most where a habit or a scheme explains it, and
/// for each likely slip that does.
const STRANGE_HABIT: u32 = 100;
const STRANGE_SLIP: u32 = 250;

/// What a Latin word says at most that is not close ([`Asked::is_close_to`]): just too little, as one of two words, for the usual
/// threshold. So most of them are never compared (`near.rs`).
pub const FAR_MAX: u32 = 1_600;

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

/// What two words say.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Likeness {
    /// Hundredths of a bit.
    pub bits: u32,
    pub how: How,
    /// How unlikely the word is written so by those who mean the held one, in hundredths of a bit.
    pub cost: u32,
}

/// A word of a question, ready to be compared.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Asked {
    pub token: Token,
    /// Most joined words are near to none, and never need it.
    target: Derived<Option<Target>>,
    /// Made of neighbours: of which a word that is one of them is no beginning.
    joined: bool,
    /// Whether it is a name in Latin letters, not made of neighbours, that nobody is known to bear.
    pub strange: bool,
    /// Its folded forms in other schemes.
    pub respelt: Vec<String>,
    /// Of its text, its folded form and its bones.
    patterns: Box<[Pattern; 3]>,
    sounds: [Vec<u8>; 2],
}

impl Asked {
    /// Prepares a word.
    pub fn new(token: Token, joined: bool, tables: &Tables) -> Self {
        let target = Derived::default();
        let is_name = token.script == Script::Latin && token.class == Class::Name && !joined;
        let strange = is_name && !tables.is_borne(&token.text);
        let respelt = if is_name { tables.schemes.respelt(&token.text) } else { Vec::new() };
        let Shape { text, folded, bones, .. } = Shape::of(&token);
        let patterns = Box::new([text, folded, bones].map(|form| Pattern::of(form.as_bytes())));
        Self { sounds: sound::sounds(text), token, target, joined, strange, respelt, patterns }
    }

    fn target(&self, tables: &Tables) -> Option<&Target> {
        self.target.0.get_or_init(|| tables.channel(self.token.script).map(|it| it.target(&self.token.text))).as_ref()
    }

    /// Whether a Latin word is this one in another scheme.
    pub fn is_respelt_as(&self, held: Shape<'_>) -> bool {
        self.respelt.iter().any(|form| equal(form, held.folded))
    }

    /// Whether a Latin word is this one but for a few edits, or to a reader of print.
    pub fn is_spelt_like(&self, held: Shape<'_>) -> bool {
        let (own, [text, folded, _]) = (Shape::of(&self.token), &*self.patterns);
        let edits = edits(own).min(edits(held));
        folded.is_within(held.folded, edits)
            || text.is_within(held.text, edits.min(1))
            || equal(own.in_print, held.in_print)
    }

    /// Whether a Latin word is this one but for one edit of the folded form, or in another scheme.
    pub fn is_close_to(&self, held: Shape<'_>) -> bool {
        let [_, folded, _] = &*self.patterns;
        folded.is_within(held.folded, 1) || self.is_respelt_as(held)
    }

    fn has_the_bones_of(&self, held: Shape<'_>) -> bool {
        let (own, [.., bones]) = (Shape::of(&self.token), &*self.patterns);
        own.folded.len().abs_diff(held.folded.len()) <= VOWELS_MORE
            && match own.bones.len().min(held.bones.len()) {
                ..BONES_FROM => false,
                BONES_FROM => equal(own.bones, held.bones) && own.folded.as_bytes()[0] == held.folded.as_bytes()[0],
                BONES_EDIT_FROM.. => bones.is_within(held.bones, 1),
                _ => equal(own.bones, held.bones),
            }
    }
}

/// What the word says when it is met by a held one.
pub fn likeness(asked: &Asked, held: &Token, tables: &Tables) -> Option<Likeness> {
    let token = &asked.token;
    if token.text == held.text {
        return same(token, held.rarity);
    }
    if token.script == Script::Latin && held.script == Script::Latin {
        let compared = token.class.compared() && held.class.compared();
        return if compared { likeness_in_latin(asked, Shape::of(held), tables) } else { None };
    }
    if token.script == held.script {
        let bits = evidence(token.rarity.into(), NATIVE_TYPO, held.rarity).filter(|_| near(asked, held, tables))?;
        return Some(Likeness { bits, how: How::Spelt, cost: NATIVE_TYPO });
    }
    // The channel is asked first, as bones of another script take longest.
    let (source, script, rarity, other) = match (token.script, held.script) {
        (script, Script::Latin) => (held, script, token.rarity, held.rarity),
        (Script::Latin, script) => (token, script, held.rarity, token.rarity),
        _ => return None,
    };
    let channel = tables.channel(script)?;
    let rarity = u32::from(rarity);
    let (source, limit) = (channel.source(&source.text), rarity.saturating_sub(VARIANT) + DOUBT_MAX);
    let cost = match (token.script == script).then(|| asked.target(tables)).flatten() {
        Some(target) => channel.cost(&source, target, limit),
        _ => channel.cost(&source, &channel.target(&held.text), limit),
    };
    let cost = cost.filter(|_| near(asked, held, tables));
    let cost = VARIANT + doubted(cheaper(cost, variant(token, Shape::of(held), tables))?);
    let bits = evidence(rarity, cost, other)?;
    Some(Likeness { bits, how: How::Script, cost: cost.saturating_sub(SCRIPT_USUAL) })
}

/// What the same word says.
fn same(token: &Token, held: u16) -> Option<Likeness> {
    let bits = evidence(token.rarity.into(), SAME, held)?;
    Some(Likeness { bits, how: How::Same, cost: 0 })
}

/// How two different Latin words are near, both of them compared.
struct Nearness {
    /// Spelt alike.
    alike: bool,
    /// One begins the other.
    cut: bool,
    /// The same in another scheme.
    respelt: bool,
    /// What the one costs as a known variant of the other.
    variant: Option<u32>,
    /// How many sounds they have, if they sound alike.
    sounds: Option<usize>,
}

/// The rule of nearness in Latin letters.
fn nearness(asked: &Asked, held: Shape<'_>, tables: &Tables) -> Option<Nearness> {
    let token = &asked.token;
    let (alike, cut, respelt) = (asked.is_spelt_like(held), begins(&token.text, held.text), asked.is_respelt_as(held));
    let variant = variant(token, held, tables);
    let sounds = token.sounds.may_be_alike(held.sounds).then(|| sound::alike(&asked.sounds, held.text)).flatten();
    let near = alike || cut || respelt || variant.is_some() || sounds.is_some();
    let near = near || asked.has_the_bones_of(held) || consonants_meet(&token.text, held.text);
    near.then_some(Nearness { alike, cut, respelt, variant, sounds })
}

/// What a Latin word says when it is met by another one, both of them compared.
pub fn likeness_in_latin(asked: &Asked, held: Shape<'_>, tables: &Tables) -> Option<Likeness> {
    let token = &asked.token;
    let Nearness { alike, cut, respelt, variant, sounds } = nearness(asked, held, tables)?;
    let channel = tables.channel(Script::Latin)?;
    let believed = u32::from(token.rarity);
    let rarity = believed + u32::from(token.letters_rarity).saturating_sub(believed) * LETTERS / 100;
    let limit = rarity.saturating_sub(VARIANT);
    let cost = channel.cost_in_latin(held.text, asked.target(tables)?, limit + DOUBT_MAX);
    let one_sound = equal(&token.folded, held.folded);
    let short = token.text.len().min(held.text.len()) <= SHORT && !one_sound;
    let short = if short { SHORT_COST } else { 0 };
    // One sound written by another habit is never dear, however seldom the classes had it.
    let cost = cheaper(cost, one_sound.then_some(HABIT).or(respelt.then_some(SCHEME)));
    let cost = cheaper(cost, variant).map(|cost| doubted(cost) + short).filter(|cost| *cost <= limit);
    let cut = Some(CUT + rarity.saturating_sub(believed.min(held.rarity.into()))).filter(|_| cut && !asked.joined);
    let (cost, how) = match (cost, cut) {
        (Some(cost), Some(cut)) if cut < cost => (cut, How::Cut),
        (None, Some(cut)) => (cut, How::Cut),
        (Some(cost), _) if cost <= doubted(SPELLING_MAX) + short => (cost, How::Variant),
        (Some(cost), _) => (cost, How::Spelt),
        (None, None) => (limit + TYPO_BEYOND, How::Spelt),
    };
    let typo = alike && token.text.len().min(held.text.len()) >= TYPO_FROM;
    let least = if typo { TYPO } else { 0 };
    // No other word says more than the same one would.
    let most = same(token, token.rarity).map_or(0, |likeness| likeness.bits);
    let bits = evidence(rarity, VARIANT + cost, held.rarity).unwrap_or_default().min(most).max(least);
    let mut likeness = Likeness { bits, how, cost: VARIANT + cost };
    if let Some(sounds) = sounds {
        let bits = (sounds as u32 * SOUND).min(believed).min(held.rarity.into()).saturating_sub(SOUND_LOSS).min(most);
        let how = if likeness.cost > SOUND_COST && !alike && how == How::Spelt { How::Variant } else { how };
        likeness = Likeness { bits: bits.max(likeness.bits), how, cost: likeness.cost.min(SOUND_COST) };
    }
    if likeness.bits > FAR_MAX && !asked.is_close_to(held) {
        likeness.bits = FAR_MAX;
    }
    if asked.strange {
        let slips = || alike.then(|| copy::likely_slips(token.text.as_bytes(), held.text.as_bytes()))?;
        let explained = (one_sound || respelt).then_some(STRANGE_HABIT).or_else(|| Some(slips()? * STRANGE_SLIP));
        likeness.cost = likeness.cost.min(explained.unwrap_or(u32::MAX));
    }
    Some(likeness).filter(|likeness| likeness.bits > 0)
}

/// The cheaper of what the channel says and what is known of a variant.
fn cheaper(cost: Option<u32>, variant: Option<u32>) -> Option<u32> {
    cost.into_iter().chain(variant.map(|variant| variant.max(VARIANT_MIN))).min()
}

/// What of a spelling's cost is believed.
fn doubted(cost: u32) -> u32 {
    cost - cost.min(SPELLING_MAX) * SPELLING_DOUBT / 100
}

fn evidence(rarity: u32, cost: u32, held: u16) -> Option<u32> {
    let ratio = rarity.checked_sub(cost)?;
    Some(ratio.min(u32::from(held)).saturating_sub(one_more(ratio.abs_diff(u32::from(held))))).filter(|bits| *bits > 0)
}

/// `100 log2(1 + 2^-d/100)`: what a sum of two shares is more than the larger one, by how far they are apart.
fn one_more(apart: u32) -> u32 {
    const STEPS: [u8; 65] = [
        100, 94, 88, 82, 77, 72, 67, 63, 58, 54, 51, 47, 44, 41, 38, 35, 32, 30, 28, 25, 23, 22, 20, 18, 17, 16, 14,
        13, 12, 11, 10, 10, 9, 8, 7, 7, 6, 6, 5, 5, 4, 4, 4, 3, 3, 3, 3, 2, 2, 2, 2, 2, 2, 1, 1, 1, 1, 1, 1, 1, 1, 1,
        1, 1, 1,
    ];
    STEPS.get(apart as usize * 2 / 25).copied().unwrap_or(0).into()
}

/// How rare the one is among names that are equal to the other, if they are known as such.
pub(crate) fn variant(asked: &Token, held: Shape<'_>, tables: &Tables) -> Option<u32> {
    if asked.variants.is_empty() || !held.has_variants {
        return None;
    }
    let held = held.text;
    let of_class =
        |class| asked.variants.iter().filter(move |(own, _)| *own == class).map(|(_, cost)| u32::from(*cost));
    tables.variants(held).flat_map(|(class, _)| of_class(class)).min()
}

/// A held Latin word by its forms.
#[derive(Clone, Copy)]
pub struct Shape<'a> {
    pub text: &'a str,
    pub folded: &'a str,
    pub in_print: &'a str,
    pub bones: &'a str,
    pub rarity: u16,
    pub has_variants: bool,
    pub sounds: Marks,
}

impl<'a> Shape<'a> {
    /// Of a token.
    pub fn of(token: &'a Token) -> Self {
        let (in_print, has_variants) = (token.in_print(), !token.variants.is_empty());
        Self {
            text: &token.text,
            folded: &token.folded,
            in_print,
            bones: token.latin_bones(),
            rarity: token.rarity,
            has_variants,
            sounds: token.sounds,
        }
    }
}

/// Edits that a Latin word is compared with, as far as the other one bears them too: two from six letters on, folded
/// as well, since of five letters two edits leave half a list.
pub fn edits(word: Shape<'_>) -> usize {
    match (word.folded.len(), word.text.len()) {
        (..=2, _) => 0,
        (..=5, _) | (_, ..=5) => 1,
        _ => 2,
    }
}

/// Whether two different words are compared at all.
pub fn near(asked: &Asked, b: &Token, tables: &Tables) -> bool {
    let a = &asked.token;
    if !a.class.compared() || !b.class.compared() {
        return false;
    }
    match (a.script, b.script) {
        (Script::Latin, Script::Latin) => nearness(asked, Shape::of(b), tables).is_some(),
        (one, other) if one == other => spelt_alike_natively(&a.text, &b.text),
        _ if variant(a, Shape::of(b), tables).is_some() => true,
        (Script::Latin, Script::Han) => b.bones(tables).contains(&a.text),
        (Script::Han, Script::Latin) => a.bones(tables).contains(&b.text),
        (Script::Latin, _) => stands_for(b, a, tables),
        (_, Script::Latin) => stands_for(a, b, tables),
        _ => false,
    }
}

/// One edit in words of four letters and more of another script.
fn spelt_alike_natively(a: &str, b: &str) -> bool {
    let letters = a.chars().count().min(b.chars().count());
    letters >= NATIVE_EDIT_FROM && strsim::osa_distance(a, b) <= 1
}

/// Letters from which a word of another script is compared with one edit.
pub const NATIVE_EDIT_FROM: usize = 4;
/// Bones from which equal ones are compared, and from which one may differ.
pub const BONES_FROM: usize = 2;
pub const BONES_EDIT_FROM: usize = 5;
/// Consonants from which words that have the same are compared.
pub const CONSONANTS_FROM: usize = 3;
/// Letters by which one of two words with the same bones may be longer.
const VOWELS_MORE: usize = 3;

/// Whether a word of another script may stand for a Latin one.
fn stands_for(native: &Token, latin: &Token, tables: &Tables) -> bool {
    latin.bones(tables).first().is_some_and(|bones| native.bones(tables).contains(bones))
}

fn consonants_meet(a: &str, b: &str) -> bool {
    a.len().abs_diff(b.len()) <= VOWELS_MORE && bones::same_consonants(a, b, CONSONANTS_FROM)
}

/// Whether one Latin word is the beginning of the other.
fn begins(a: &str, b: &str) -> bool {
    a.len().min(b.len()) >= CUT_FROM && a.bytes().zip(b.bytes()).all(|(a, b)| a == b)
}

/// Words differ early, and `==` calls a function that is made for long texts: a twentieth of a lookup.
pub(crate) fn equal(a: &str, b: &str) -> bool {
    a.len() == b.len() && a.bytes().zip(b.bytes()).all(|(a, b)| a == b)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::normalise::normalise;
    use proptest::prelude::*;

    fn bits(a: &str, b: &str) -> u32 {
        let tables = Tables::shared();
        let (a, b) = (normalise(a, tables).swap_remove(0), normalise(b, tables).swap_remove(0));
        likeness(&Asked::new(a, false, tables), &b, tables).map_or(0, |likeness| likeness.bits)
    }

    #[test]
    fn words_say_more_the_rarer_and_the_closer_they_are() {
        assert!(bits("zawahiri", "zawahiri") > bits("smith", "smith"));
        assert!(bits("mohamed", "muhammad") > 400);
        assert!(bits("smyth", "smith") > 0);
        assert!(bits("zawahiri", "zawahri") > bits("zawahiri", "zwahrai"));
        assert!(bits("الظواهري", "zawahiri") > 500, "vowels unwritten");
        assert!(bits("Гончаренко", "honcharenko") > 900);
        assert!(bits("王", "wang") > 300);
        assert!(bits("김", "kim") > 200);
        assert_eq!(bits("bush", "habbash"), 0);
        assert_eq!(bits("11420", "11421"), 0);
        assert_eq!(bits("hassan", "peter"), 0);
    }

    proptest! {
        #[test]
        fn a_word_says_most_when_it_is_the_same(a in "[a-z]{2,12}", b in "[a-z]{2,12}") {
            prop_assert!(bits(&a, &b) <= bits(&a, &a));
        }
    }
}
