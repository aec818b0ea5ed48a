//! Undoes the conventions of shipping documents: `M/V SALINA NO. VII` is `salina 7`.

use crate::normalise::text::is_among;

const PREFIXES: [&str; 19] = [
    "mv", "mt", "my", "ms", "fv", "mfv", "rv", "ss", "sv", "sy", "lng", "lpg", "motor", "fishing", "sailing", "vessel",
    "tanker", "yacht", "tug",
];
const BEFORE_NUMBER: [&str; 3] = ["no", "nr", "number"];
const AFTER_NUMBER: [&str; 6] = ["st", "nd", "rd", "th", "e", "y"];
const NUMERALS: [&str; 10] = ["", "i", "ii", "iii", "iv", "v", "vi", "vii", "viii", "ix"];
const NUMBER_WORDS: [&str; 10] = ["one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten"];

/// How a word is rewritten.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rewrite {
    Keep,
    Drop,
    Number(u64),
}

/// The rewrite for each word of a name. Digits lose leading zeros and ordinal endings anywhere; other numerals are read
/// only at the end or after `No`.
pub(crate) fn rewrite<'a>(words: &'a [&str]) -> impl Iterator<Item = Rewrite> + 'a {
    let last = words.len().saturating_sub(1);
    let prefixes = words[..last].iter().take_while(|word| is_among(word, &PREFIXES)).count();
    let is_label =
        move |at: usize| at < last && is_among(words[at], &BEFORE_NUMBER) && numeral(words[at + 1]).is_some();
    words.iter().enumerate().map(move |(at, word)| {
        let may_be_numeral = at > prefixes && (at == last || is_label(at - 1));
        match if may_be_numeral { numeral(word) } else { digits(word) } {
            _ if at < prefixes || is_label(at) => Rewrite::Drop,
            Some(number) if number.to_string() != *word => Rewrite::Number(number),
            _ => Rewrite::Keep,
        }
    })
}

/// The value of `044`, `No7` or `61st`.
pub(crate) fn digits(word: &str) -> Option<u64> {
    let word = word.bytes().any(|byte| byte.is_ascii_digit()).then_some(word)?.trim_start_matches("no");
    AFTER_NUMBER.iter().find_map(|ending| word.strip_suffix(ending)).unwrap_or(word).parse().ok()
}

/// The value of digits, of a number word up to ten, or of a Roman numeral below forty.
fn numeral(word: &str) -> Option<u64> {
    let units = word.trim_start_matches('x');
    let roman = || Some(10 * (word.len() - units.len()) + NUMERALS.iter().position(|numeral| *numeral == units)?);
    let spelt = || Some(1 + NUMBER_WORDS.iter().position(|number| *number == word)?);
    digits(word).or_else(|| roman().or_else(spelt).map(|number| number as u64))
}
