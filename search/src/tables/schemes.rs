//! Respells a Latin word in other romanisation schemes (`data/schemes.txt`): `Hsiaoping` is `Xiaoping`, `Chalane` is
//! `Shalan`. The learned channel prices each letter separately, so it misses words in which one convention changes many
//! letters.

use crate::normalise::skeleton;

const SCHEMES: &str = include_str!("../../data/schemes.txt");
/// The most spellings that one scheme gives a word. Beyond that, only a rule's first alternative is used.
const WAYS_MAX: usize = 8;
/// Shorter words would match too many others in some scheme.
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
    written: &'static [u8],
    begins: bool,
    before: Before,
    instead: Vec<&'static str>,
}

impl Rule {
    fn read(text: &'static str) -> Option<Self> {
        let (place, instead) = text.split_once('>')?;
        let before = match place.as_bytes().last()? {
            b'_' => Before::Vowel,
            b'$' => Before::End,
            _ => Before::Anything,
        };
        let written = Some(place.trim_matches(['^', '_', '$']).as_bytes()).filter(|written| !written.is_empty())?;
        Some(Self { written, begins: place.starts_with('^'), before, instead: instead.split('|').collect() })
    }

    fn fits(&self, word: &[u8], at: usize) -> bool {
        let continues = |rest: &[u8]| match self.before {
            Before::Anything => true,
            Before::Vowel => rest.first().is_some_and(|next| skeleton::vowel(*next)),
            Before::End => rest.is_empty(),
        };
        self.written[0] == word[at]
            && (at == 0 || !self.begins)
            && word[at..].strip_prefix(self.written).is_some_and(continues)
    }
}

/// The rules of one scheme, by their first letter.
type Rules = [Vec<Rule>; 32];

fn letter(byte: u8) -> usize {
    usize::from(byte & 31)
}

/// The rules of each scheme.
#[derive(Debug)]
pub struct Schemes(Vec<Rules>);

impl Schemes {
    /// The built-in schemes.
    pub fn standard() -> Self {
        let add = |mut rules: Rules, rule: Rule| {
            rules[letter(rule.written[0])].push(rule);
            rules
        };
        Self(rows().map(|rules| rules.filter_map(Rule::read).fold(Rules::default(), add)).collect())
    }

    /// The folded forms of a word of `a` to `z` in other schemes, sorted.
    pub fn respelt(&self, word: &str) -> Vec<String> {
        if word.len() < LETTERS_FROM {
            return Vec::new();
        }
        let ways = self.0.iter().flat_map(|rules| ways(rules, word)).filter(|way| way != word);
        let mut forms: Vec<String> = ways.map(|way| skeleton::fold(&way)).collect();
        forms.sort_unstable();
        forms.dedup();
        forms
    }
}

fn rows() -> impl Iterator<Item = impl Iterator<Item = &'static str>> {
    SCHEMES.lines().filter(|row| !row.starts_with('#')).map(|row| row.split(' ').skip(1))
}

/// The spellings that one scheme's rules give a word; empty if no rule applies.
fn ways(rules: &Rules, word: &str) -> Vec<String> {
    let fitting =
        |at: usize| Some((at, rules[letter(word.as_bytes()[at])].iter().find(|rule| rule.fits(word.as_bytes(), at))?));
    if (0..word.len()).find_map(fitting).is_none() {
        return Vec::new();
    }
    let (mut ways, mut done) = (vec![String::new()], 0);
    while let Some((at, rule)) = (done..word.len()).find_map(fitting) {
        let (meant, kept) = (rule.instead.iter().take(WAYS_MAX / ways.len()), &word[done..at]);
        ways = meant.flat_map(|instead| ways.iter().map(move |way| [way, kept, instead].concat())).collect();
        done = at + rule.written.len();
    }
    ways.into_iter().map(|way| way + &word[done..]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_rule_is_read() {
        assert!(SCHEMES.starts_with("# "), "a data file names its source");
        rows().flatten().for_each(|rule| assert!(Rule::read(rule).is_some(), "{rule}"));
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
        assert!(Schemes::standard().respelt(&"che".repeat(16)).len() <= WAYS_MAX * rows().count());
    }
}
