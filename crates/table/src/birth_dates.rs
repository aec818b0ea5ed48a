//! Birth dates as lists word them: several in one cell, approximate, or a range.

use crate::header::among;

/// Words that say that a date is approximate.
const ABOUT: &str = "c|ca|circa|about|around|approx|approximately|env|environ|vers|um|etwa|ungefähr|aprox|\
    aproximadamente|hacia|cerca|ongeveer|około|ок|около|примерно|приблизительно";
const RANGE_STARTS: &str = "between|from|entre|zwischen|von|tra|tussen|между";
/// These join the ends of a range after one of [`RANGE_STARTS`], and separate dates otherwise.
const AND: &str = "and|et|und|y|e|en|и";
const TO: &str = "to|until|bis|à|-|–|—";
const OR: &str = "or|ou|oder|o|или|lub|veya|atau|>>";
/// Labels that may precede a date, as in `alt DOB: 1962`. They are dropped.
const LABELS: &str = "alt|alternative|alternatively|also|dob";
/// A longer cell is not taken apart.
const BYTES_MAX: usize = 1000;

/// A date or range in the words of its source.
pub(crate) struct Span {
    pub(crate) is_approximate: bool,
    pub(crate) from: String,
    pub(crate) to: Option<String>,
}

impl Span {
    /// Takes `c. 1970`, `Approximately 1955- 1958` or `between May 1970 and 1971` apart.
    pub(crate) fn of(text: &str) -> Option<Self> {
        let spaced = (text.len() <= BYTES_MAX).then(|| text.replace('~', " circa "))?;
        let letters = spaced.find(|c: char| c.is_ascii_digit()).unwrap_or(0);
        let spaced = format!("{} {}", &spaced[..letters], &spaced[letters..]);
        let words = Vec::from_iter(spaced.split_whitespace());
        let start = words.iter().position(|word| !is(ABOUT, word) && !is(RANGE_STARTS, word))?;
        let (before, words) = words.split_at(start);
        let is_range = before.iter().any(|word| is(RANGE_STARTS, word));
        let whole = words.join(" ");
        let separator_at = words.iter().position(|word| is(TO, word) || is_range && is(AND, word));
        let years =
            whole.split_once(['-', '–', '—', '/']).filter(|(from, to)| is_year(from.trim()) && is_year(to.trim()));
        let (from, to) = match (years, separator_at) {
            (Some((from, to)), _) => (from.trim().to_string(), Some(to.trim().to_string())),
            (None, Some(at)) => (words[..at].join(" "), Some(words[at + 1..].join(" "))),
            // `From 1970` has no end.
            (None, None) if is_range => return None,
            (None, None) => (whole, None),
        };
        Some(Self { is_approximate: before.iter().any(|word| is(ABOUT, word)), from, to })
    }
}

/// Splits a list of dates such as `a) 1966 b) 1 May 1960`, `1965 or 1966` or `1964, 1965`. Only separators and labels
/// are dropped, so a piece that is not a date reaches the caller, who can report it.
pub(crate) fn split(text: &str) -> Vec<String> {
    if text.len() > BYTES_MAX || !text.contains([' ', ',', ')', '\u{a0}']) {
        return vec![text.into()];
    }
    let spaced = text.replace(')', ") ").replace("DOB:", "DOB: ");
    let mut pieces = vec![Vec::new()];
    for word in spaced.split_whitespace() {
        let Some(piece) = pieces.last_mut() else { break };
        let has_year = piece.iter().any(|it: &&str| it.split(|c: char| !c.is_ascii_digit()).any(is_year));
        let is_range = piece.iter().any(|it| is(RANGE_STARTS, it));
        if is_item(word) || is(OR, word) || is(AND, word) && has_year && !is_range {
            pieces.push(Vec::new());
        } else if !piece.is_empty() || !is(LABELS, word) {
            piece.push(word);
        }
    }
    let pieces =
        pieces.iter().map(|words| words.join(" ")).flat_map(|piece| at_commas(piece.trim_end_matches([',', ' '])));
    let pieces = Vec::from_iter(pieces.filter(|piece| !piece.is_empty()));
    if pieces.is_empty() { vec![text.into()] } else { pieces }
}

/// A comma separates dates only if each side has a year, unlike that of `May 1, 1970`.
fn at_commas(text: &str) -> Vec<String> {
    let are_dates = text.split(',').all(|piece| piece.split(|c: char| !c.is_ascii_digit()).any(is_year));
    if are_dates { text.split(',').map(|piece| piece.trim().into()).collect() } else { vec![text.into()] }
}

/// Whether a word is the mark of an item, such as `b)` or `(2)`.
fn is_item(word: &str) -> bool {
    let mark = word.strip_suffix(')').map(|mark| mark.trim_start_matches('('));
    mark.is_some_and(|mark| mark.chars().count() == 1 && mark.chars().all(char::is_alphanumeric))
}

fn is_year(text: &str) -> bool {
    text.len() == 4 && crate::number::is_digits(text)
}

fn is(list: &str, word: &str) -> bool {
    among(list, word.trim_end_matches(['.', ':']).to_lowercase().as_str())
}
