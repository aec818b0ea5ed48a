//! Respells a Latin word in other romanisation schemes (`data/schemes.txt`): `Hsiaoping` is `Xiaoping`, `Chalane` is
//! `Shalan`. The learned channel prices each letter separately, so it misses words in which one convention changes many
//! letters.

use crate::normalise::forms::Forms;
use crate::normalise::skeleton;
use crate::normalise::text::equal_bytes;

const SCHEMES: &str = include_str!("../../data/schemes.txt");
/// The most spellings that one scheme gives a word. Beyond that, only a rule's first alternative is used.
const WAYS_MAX: usize = 8;
const SCHEMES_MAX: usize = 16;
/// The most alternatives of a rule.
const CHOICES_MAX: usize = 4;
/// The fewest letters of a word that is respelt. Shorter words would match too many others in some scheme.
const LETTERS_FROM: usize = 5;

/// What must follow the letters of a rule.
#[derive(Debug, Clone, Copy)]
enum Before {
    Anything,
    Vowel,
    End,
}

#[derive(Debug)]
struct Rule {
    scheme: usize,
    written: &'static [u8],
    begins: bool,
    before: Before,
    /// The alternatives, and their number.
    instead: [&'static [u8]; CHOICES_MAX],
    choices: usize,
}

impl Rule {
    fn read(scheme: usize, text: &'static str) -> Option<Self> {
        let (pattern, instead) = text.split_once('>')?;
        let before = match pattern.as_bytes().last()? {
            b'_' => Before::Vowel,
            b'$' => Before::End,
            _ => Before::Anything,
        };
        let written = Some(pattern.trim_matches(['^', '_', '$']).as_bytes()).filter(|written| !written.is_empty())?;
        let choices = Some(instead.split('|').count()).filter(|choices| *choices <= CHOICES_MAX)?;
        let instead = std::array::from_fn(|at| instead.split('|').nth(at).unwrap_or_default().as_bytes());
        Some(Self { scheme, written, begins: pattern.starts_with('^'), before, instead, choices })
    }

    fn fits(&self, word: &[u8], at: usize) -> bool {
        let Some((letters, rest)) = word[at..].split_at_checked(self.written.len()) else { return false };
        (at == 0 || !self.begins)
            && equal_bytes(letters, self.written)
            && match self.before {
                Before::Anything => true,
                Before::Vowel => rest.first().is_some_and(|next| skeleton::vowel(*next)),
                Before::End => rest.is_empty(),
            }
    }
}

/// A rule that applies at a position, and how many of its alternatives are used.
struct Step<'a> {
    rule: &'a Rule,
    at: usize,
    choices: usize,
}

fn letter(byte: u8) -> usize {
    usize::from(byte & 31)
}

/// The rules of all schemes in their order, by their first letter.
#[derive(Debug)]
pub struct Schemes([Vec<Rule>; 32]);

impl Schemes {
    /// The built-in schemes.
    pub fn standard() -> Self {
        let mut all: [Vec<Rule>; 32] = Default::default();
        for (rules, scheme) in rows().zip(0..SCHEMES_MAX) {
            for rule in rules.filter_map(|text| Rule::read(scheme, text)) {
                all[letter(rule.written[0])].push(rule);
            }
        }
        Self(all)
    }

    /// The folded forms of a word of `a` to `z` in other schemes, possibly repeated.
    pub fn respelt(&self, word: &str) -> Forms {
        let word = word.as_bytes();
        if word.len() < LETTERS_FROM {
            return Forms::default();
        }
        let (mut done, mut ways, mut steps) = ([0; SCHEMES_MAX], [1; SCHEMES_MAX], Vec::with_capacity(32));
        for (at, byte) in word.iter().enumerate() {
            for rule in &self.0[letter(*byte)] {
                if done[rule.scheme] <= at && rule.fits(word, at) {
                    let choices = rule.choices.min(WAYS_MAX / ways[rule.scheme]);
                    ways[rule.scheme] *= choices;
                    done[rule.scheme] = at + rule.written.len();
                    steps.push(Step { rule, at, choices });
                }
            }
        }
        steps.sort_by_key(|step| step.rule.scheme);
        let (mut forms, mut spelt) = (Forms::with_capacity(32 * word.len()), Vec::with_capacity(2 * word.len()));
        for steps in steps.chunk_by(|one, next| one.rule.scheme == next.rule.scheme) {
            for way in 0..ways[steps[0].rule.scheme] {
                spell(word, steps, way, &mut spelt);
                if !equal_bytes(&spelt, word) {
                    forms.push_folded(&spelt);
                }
            }
        }
        forms
    }
}

fn rows() -> impl Iterator<Item = impl Iterator<Item = &'static str>> {
    SCHEMES.lines().filter(|row| !row.starts_with('#')).map(|row| row.split(' ').skip(1))
}

/// Writes one spelling of a word. `way` is the spelling's index, read as a mixed-radix number with one digit per step,
/// which selects that step's alternative.
fn spell(word: &[u8], steps: &[Step<'_>], mut way: usize, spelt: &mut Vec<u8>) {
    let mut done = 0;
    spelt.clear();
    for &Step { rule, at, choices } in steps {
        spelt.extend_from_slice(&word[done..at]);
        spelt.extend_from_slice(rule.instead[way % choices]);
        way /= choices;
        done = at + rule.written.len();
    }
    spelt.extend_from_slice(&word[done..]);
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    /// The spellings that one scheme's rules give a word, built rule by rule.
    fn ways(rules: &[Rule], word: &[u8]) -> Vec<Vec<u8>> {
        let fitting = |at: usize| Some((at, rules.iter().find(|rule| rule.fits(word, at))?));
        let (mut ways, mut done) = (vec![Vec::<u8>::new()], 0);
        while let Some((at, rule)) = (done..word.len()).find_map(fitting) {
            let (meant, kept) =
                (rule.instead.into_iter().take(rule.choices.min(WAYS_MAX / ways.len())), &word[done..at]);
            ways = meant.flat_map(|instead| ways.iter().map(move |way| [&way[..], kept, instead].concat())).collect();
            done = at + rule.written.len();
        }
        ways.into_iter().map(|way| [&way[..], &word[done..]].concat()).collect()
    }

    proptest! {
        #[test]
        fn all_schemes_at_once_give_what_each_gives_alone(word in "[cehjosgtu]{5,14}|[a-z]{5,14}") {
            let mut expected = BTreeSet::new();
            for rules in rows() {
                let rules: Vec<Rule> = rules.filter_map(|text| Rule::read(0, text)).collect();
                let ways = ways(&rules, word.as_bytes()).into_iter().map(|way| String::from_utf8(way).expect("ascii"));
                expected.extend(ways.filter(|way| *way != word).map(|way| skeleton::fold(&way).into_bytes()));
            }
            let forms = Schemes::standard().respelt(&word);
            prop_assert_eq!(forms.iter().map(<[u8]>::to_vec).collect::<BTreeSet<_>>(), expected);
        }
    }

    #[test]
    fn every_rule_is_read() {
        assert!(SCHEMES.starts_with("# "), "a data file names its source");
        rows().flatten().for_each(|rule| assert!(Rule::read(0, rule).is_some(), "{rule}"));
        assert!(rows().count() <= SCHEMES_MAX);
    }

    #[test]
    fn a_word_is_respelt_in_both_directions_and_by_one_scheme_at_a_time() {
        let is_respelt = |word, other| Schemes::standard().respelt(word).contains(&skeleton::fold(other));
        for (one, other) in [
            ("hsiaoping", "xiaoping"),
            ("tsetung", "zedong"),
            ("scharow", "zharov"),
            ("chalane", "shalan"),
            ("hosein", "husayn"),
        ] {
            assert!(is_respelt(one, other) && is_respelt(other, one), "{one} {other}");
        }
        assert!(!is_respelt("hsarow", "xarov") && !is_respelt("chan", "shan"));
    }

    #[test]
    fn a_word_of_ambiguous_letters_alone_has_few_forms() {
        assert!(Schemes::standard().respelt(&"che".repeat(16)).iter().count() <= WAYS_MAX * rows().count());
    }
}
