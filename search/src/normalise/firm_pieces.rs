//! Splits a firm's name into words. A run of initials is one word, and scripts without spaces are split around the
//! legal forms, trades and places in them.

use model::base::limits::NAME_CHARS_MAX;

use crate::normalise::script::{self, Script};
use crate::normalise::text::cut;
use crate::normalise::tokens::plain;
use crate::tables::frozen::Tables;

const QUOTES: [char; 13] = ['"', '«', '»', '“', '”', '„', '‟', '‹', '›', '「', '」', '『', '』'];
/// These are apostrophes too.
const SINGLE_QUOTES: [char; 4] = ['\'', '‘', '’', '‚'];
/// Like `&`, these do not end a run of initials.
const AND: [&str; 3] = ["and", "und", "et"];
/// Suffixes for "city" and "province" that follow a place: `上海市` is Shanghai.
const AFTER_PLACE: [char; 2] = ['市', '省'];

/// A word of a firm's name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Piece {
    /// See [`plain`].
    pub text: String,
    pub is_quoted: bool,
    /// Whether it was written as separate letters.
    pub is_initials: bool,
}

/// Whether a character belongs to a script that is written without spaces.
pub(crate) fn is_unspaced(c: char) -> bool {
    !c.is_ascii() && matches!(Script::of(c), Script::Han | Script::Hangul | Script::Kana | Script::Thai)
}

/// The form in which the tables hold a word or phrase.
pub(crate) fn lookup_form(written: &str, tables: &Tables) -> String {
    let mut form = String::with_capacity(written.len());
    push_lookup_form(&plain(written), &mut form, tables);
    form
}

/// Appends the [`lookup_form`] of a text that is already [`plain`].
pub(crate) fn push_lookup_form(text: &str, form: &mut String, tables: &Tables) {
    for c in text.chars().filter(|c| !matches!(c, ' ' | '.' | '/' | ',')) {
        match Script::of(c) {
            Script::Latin | Script::Cyrillic | Script::Greek => script::latin(c, form),
            Script::Arabic | Script::Hebrew => script::folded(c, form),
            _ => form.push(tables.simplified(c)),
        }
    }
}

/// The words of a name.
pub(crate) fn pieces(name: &str, tables: &Tables) -> Vec<Piece> {
    let name = cut(name, NAME_CHARS_MAX);
    let (from, to) = quoted(name).unwrap_or((name.len(), name.len()));
    let mut pieces = Vec::new();
    for (part, is_quoted) in [(&name[..from], false), (&name[from..to], true), (&name[to..], false)] {
        if !part.is_empty() {
            let mut splitter = Splitter { pieces: &mut pieces, is_quoted, in_run: false, tables };
            plain(part).split([' ', ',']).for_each(|word| splitter.word(word));
        }
    }
    pieces
}

/// The range from the first quotation mark to the last.
fn quoted(name: &str) -> Option<(usize, usize)> {
    if name.bytes().all(|byte| byte.is_ascii() && !matches!(byte, b'"' | b'\'')) {
        return None;
    }
    let is_letter = |c: Option<char>| c.is_some_and(char::is_alphanumeric);
    let opens = |(at, c): &(usize, char)| {
        QUOTES.contains(c) || SINGLE_QUOTES.contains(c) && !is_letter(name[..*at].chars().next_back())
    };
    let closes = |(at, c): &(usize, char)| {
        QUOTES.contains(c) || SINGLE_QUOTES.contains(c) && !is_letter(name[*at..].chars().nth(1))
    };
    let ((from, _), (to, _)) = (name.char_indices().find(opens)?, name.char_indices().rfind(closes)?);
    (from < to).then_some((from, to))
}

struct Splitter<'a> {
    pieces: &'a mut Vec<Piece>,
    is_quoted: bool,
    /// Whether the last word was a single letter.
    in_run: bool,
    tables: &'a Tables,
}

impl Splitter<'_> {
    /// Reads text without spaces. A dotted word such as `R.Z.M.` is a complete run of initials, so a following `S.A.`
    /// starts a new one.
    fn word(&mut self, word: &str) {
        if self.in_run && AND.contains(&word) {
            return;
        }
        if !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
            self.push(word);
            return;
        }
        let parts = || word.split(['.', '/']).filter(|part| !part.is_empty());
        let is_dotted = parts().nth(1).is_some();
        self.in_run &= !is_dotted;
        for part in parts() {
            if part.contains(is_unspaced) { self.unspaced(part) } else { self.push(part) }
        }
        self.in_run &= !is_dotted;
    }

    fn push(&mut self, text: &str) {
        let is_letter = text.parse().is_ok_and(|c: char| c.is_alphabetic() && !is_unspaced(c));
        match self.pieces.last_mut().filter(|_| is_letter && self.in_run) {
            Some(run) => {
                run.text.push_str(text);
                run.is_initials = true;
            }
            None if text.is_empty() => {}
            None => self.pieces.push(Piece { text: text.to_string(), is_quoted: self.is_quoted, is_initials: false }),
        }
        self.in_run = is_letter;
    }

    /// Splits at each change to or from a script with spaces, and around the longest known words.
    fn unspaced(&mut self, text: &str) {
        let chars: Vec<char> = text.chars().map(|c| self.tables.simplified(c)).collect();
        for run in chars.chunk_by(|one, next| is_unspaced(*one) == is_unspaced(*next)) {
            let (mut unknown, mut rest) = (String::new(), run);
            while let Some((first, after)) = rest.split_first() {
                let Some((known, length)) = self.known_start(rest) else {
                    unknown.push(*first);
                    rest = after;
                    continue;
                };
                self.push(&std::mem::take(&mut unknown));
                self.push(&known);
                rest = &rest[length..];
                rest = rest.split_first().filter(|(next, _)| AFTER_PLACE.contains(next)).map_or(rest, |it| it.1);
            }
            self.push(&unknown);
        }
    }

    /// The longest known word of two or more characters that a run starts with, and its length.
    fn known_start(&self, run: &[char]) -> Option<(String, usize)> {
        let words = &self.tables.firm_words;
        let longest = if is_unspaced(*run.first()?) { run.len().min(words.unspaced_max) } else { 0 };
        let mut start: String = run[..longest].iter().collect();
        for length in (2..=longest).rev() {
            if words.exact(&start).is_some() {
                return Some((start, length));
            }
            start.pop();
        }
        None
    }
}
