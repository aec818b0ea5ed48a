//! Arabic names that are often written as one word, above all in the Maghreb: `Bensalem`, `Belkacem`, `Nourelhouda`.
//! They are also matched as separate words, so that each part can have its own spelling. The unsplit word is still
//! matched too.

use crate::normalise::common::is_alphabetic;
use crate::normalise::compounds;
use crate::normalise::script::{self, Script};
use crate::normalise::text::{without_end, without_start};
use crate::tables::frozen::{Class, Tables};

/// 'Son of', 'father of' and 'people of'.
const PREFIXES: [&str; 6] = ["ben", "bel", "bou", "ait", "ould", "oulad"];
const ARTICLES: [&str; 3] = ["el", "al", "ul"];
/// `Eddine` with one `d`. [`compounds`] knows the spellings with two.
const DIN_SPELLINGS: [&str; 4] = ["edine", "edin", "edeen", "udeen"];
/// The fewest letters after a prefix, except in `Ali`: `Benson` is not `Ben Son`.
const NAME_FROM: usize = 4;
const ALI: [&str; 2] = ["ali", "aly"];
/// The fewest letters on each side of an article.
const PART_FROM: usize = 3;
/// How much rarer a part may be than the whole word, in hundredths of a bit: `Benjamin` is not `Ben Jamin`.
const RARER_MAX: u16 = 150;

/// A queried name with its compounds written apart; `None` if it has none. Listed names are not split, because a query
/// already joins its words, and `Beltran` would weigh more as two words on both sides.
pub(crate) fn split(name: &str, tables: &Tables) -> Option<String> {
    rewritten(name, |word| parts(word, tables).or_else(|| usual_parts(word, tables)))
}

/// Respells the compounds that [`compounds`] does not recognise into a form that it recognises, such as `Nouredine`
/// into `nour eddine`. `None` if the name has no such compound.
pub(crate) fn respelt(name: &str, tables: &Tables) -> Option<String> {
    rewritten(name, |word| usual_parts(word, tables))
}

/// `None` if no word is replaced.
fn rewritten(name: &str, replace: impl Fn(&str) -> Option<String>) -> Option<String> {
    let (mut spelt, mut copied, mut from) = (String::new(), 0, 0);
    for piece in name.split_inclusive(|c: char| !is_alphabetic(c)) {
        let word = piece.trim_end_matches(|c: char| !is_alphabetic(c));
        if let Some(parts) = lower_case(word).and_then(|word| replace(&word)) {
            spelt.extend([&name[copied..from], &parts]);
            copied = from + word.len();
        }
        from += piece.len();
    }
    (copied > 0).then(|| spelt + &name[copied..])
}

/// A word in the letters `a` to `z`, if it is Latin and long enough to be a compound.
fn lower_case(word: &str) -> Option<String> {
    if word.len() < 2 * PART_FROM || word.chars().any(|c| Script::of(c) != Script::Latin) {
        return None;
    }
    let mut letters = String::with_capacity(word.len());
    word.chars().for_each(|c| script::latin(c, &mut letters));
    Some(letters)
}

fn parts(word: &str, tables: &Tables) -> Option<String> {
    let rarity = |text: &str| tables.rarity(text, Class::Name).0;
    let is_part = |text: &str| tables.class(text) == Class::Name && rarity(text) <= rarity(word) + RARER_MAX;
    let is_known_part = |text: &str| text.len() >= PART_FROM && tables.is_attested(text) && is_part(text);
    let after_prefix = |prefix: &&str| {
        let name = without_start(word, prefix).filter(|name| name.len() >= NAME_FROM || ALI.contains(name))?;
        let canonical = compounds::in_one_word(name);
        is_part(canonical.as_deref().unwrap_or(name)).then(|| format!("{prefix} {name}"))
    };
    let around_article = |at: usize| {
        let (first, rest) = word.split_at_checked(at)?;
        let (article, last) = ARTICLES.iter().find_map(|article| Some((article, without_start(rest, article)?)))?;
        let fits = is_known_part(last) && is_known_part(first) && compounds::in_one_word(word).is_none();
        fits.then(|| format!("{first} {article} {last}"))
    };
    let split_points = || PART_FROM..word.len().saturating_sub(PART_FROM + 1);
    PREFIXES.iter().find_map(after_prefix).or_else(|| split_points().find_map(around_article))
}

fn usual_parts(word: &str, tables: &Tables) -> Option<String> {
    let before_din = |din: &&str| {
        let name = without_end(word, din).filter(|name| name.len() >= PART_FROM && tables.is_attested(name))?;
        Some(format!("{name} eddine"))
    };
    // Somali has `Abdi` for `Abd al`.
    let after_abdi = || {
        let name = without_start(word, "abdi").or_else(|| without_start(word, "cabdi"))?;
        (name.len() >= NAME_FROM && tables.is_attested_after_abdul(name)).then(|| format!("abdul {name}"))
    };
    DIN_SPELLINGS.iter().find_map(before_din).or_else(after_abdi)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compounds_are_written_apart_and_other_names_are_not() {
        for (name, expected) in [
            ("BENSALEM, Salahedine", Some("ben salem, salah eddine")),
            ("Nourelhouda Belkacem-Aïtahmed", Some("nour el houda bel kacem-ait ahmed")),
            ("Zoé Benabdallah Jr", Some("Zoé ben abdallah Jr")),
            ("Abdiqadir Mumin", Some("abdul qadir Mumin")),
            ("Benjamin Bennett Benson", None),
            ("Abdelkader Ben Salem", None),
            ("Владимир 陳大文", None),
            ("", None),
        ] {
            assert_eq!(split(name, Tables::shared()).as_deref(), expected, "{name}");
        }
        assert_eq!(respelt("Nouredine Bensalem", Tables::shared()).as_deref(), Some("nour eddine Bensalem"));
    }

    #[test]
    fn a_person_s_spellings_include_every_kind_of_respelt_compound() {
        let tables = Tables::shared();
        let with_din = DIN_SPELLINGS.map(|din| format!("nour{din}"));
        for name in with_din.iter().map(String::as_str).chain(["abdiqadir", "cabdiqadir", "nouredîne"]) {
            let expected = respelt(&name.to_uppercase(), tables).expect(name);
            assert!(crate::normalise::rewrite::of_person(name, tables).contains(&expected), "{name}");
        }
    }
}
