//! Document, plate and registration numbers: the lookup keys that match different spellings of one number, and the
//! quality of such a match.
//!
//! Records are stored under the keys of their numbers and queries look up their own keys, so numbers need no fuzzy
//! search. Both sides derive their keys here, at most [`KEYS_MAX`] per number. Keys have two forms, which never match
//! each other. `exact` keys are the number as written, and for plates also with and without the state. `alike` keys are
//! the same with each class of easily confused characters folded into one.

use unicode_normalization::UnicodeNormalization;

use crate::identity::plate_state::PlateState;
use crate::identity::{wallet, written};

crate::coded! {
    /// The kinds of numbers that are found by exact key.
    pub enum NumberKind {
        1 "document" => Document,
        2 "plate" => Plate,
        3 "registration" => Registration,
    }
}

crate::coded! {
    /// How closely two numbers with the same key match.
    pub enum NumberForm {
        1 "exact" => Exact,
        2 "alike" => Alike,
    }
}

/// The maximum number of keys per number: as written, without the state, and with the state as prefix and suffix, each
/// exact and alike.
pub const KEYS_MAX: usize = 8;

/// The minimum length for look-alike matching or for omitting the state. There are few shorter numbers, so a look-alike
/// of one is usually a different number.
pub const LOOSE_CHARS_MIN: usize = 5;

/// Leading zeros that a query restores.
const LOST_ZEROS_MAX: usize = 4;

/// A lookup key for a number. Records with an equal key are candidates.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct NumberKey {
    pub kind: NumberKind,
    pub form: NumberForm,
    pub text: String,
}

/// A number, normalised for comparison.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Number {
    kind: NumberKind,
    /// Upper case, letters and digits only.
    written: String,
    /// The number without an embedded state or label.
    bare: Option<String>,
    /// The state or country that issued a plate, if the text or the record gives one.
    state: Option<PlateState>,
    /// The original text of a document number that is long enough to be a cryptocurrency wallet address, because upper
    /// and lower case can be significant in those.
    verbatim: Option<Box<str>>,
}

/// How a record's number relates to the queried number.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Likeness {
    /// The same letters and digits.
    Same,
    /// The same, one of them with `IMO` before it.
    WithoutLabel,
    /// The same plate of the same state, which one of them writes into the number.
    SameState,
    /// The same plate, where one side gives no state.
    StateLeftOut,
    /// The same plate of another state: another vehicle.
    OtherState,
    /// Look-alike numbers, with the sorted pairs of differing characters as (queried, stored).
    Alike(Vec<(char, char)>),
    /// The same document number but for leading zeros, which spreadsheets drop.
    LeadingZeros,
}

impl Number {
    /// Creates a document or registration number, or a queried plate whose state can only come from its text.
    pub fn new(kind: NumberKind, text: &str) -> Self {
        match kind {
            NumberKind::Plate => Self::plate(text, None),
            NumberKind::Document => {
                let verbatim = (text.len() >= wallet::CHARS_MIN).then(|| text.trim().into());
                Self { kind, written: normalise_number(text), bare: None, state: None, verbatim }
            }
            NumberKind::Registration => {
                let written = normalise_number(text);
                let bare = written.strip_prefix("IMO").filter(|rest| is_seven_digits(rest)).map(str::to_string);
                Self { kind, written, bare, state: None, verbatim: None }
            }
        }
    }

    /// A plate, with the state or country that the record names.
    pub fn plate(text: &str, jurisdiction: Option<&str>) -> Self {
        let written = normalise_number(text);
        let named = jurisdiction.and_then(PlateState::named);
        // A country does not contradict one of its own states that is embedded in the text.
        let embedded =
            split_off_state(text).filter(|(state, _)| named.as_ref().is_none_or(|named| !named.contradicts(state)));
        let (state, bare) = match (named, embedded) {
            (_, Some((state, rest))) => (Some(state), Some(rest)),
            (Some(state), None) => {
                let code = state.code();
                let rest = written.strip_prefix(code).or_else(|| written.strip_suffix(code));
                let rest = rest.filter(|rest| is_long(rest)).map(str::to_string);
                (Some(state), rest)
            }
            (None, None) => (None, None),
        };
        Self { kind: NumberKind::Plate, written, bare, state, verbatim: None }
    }

    /// What kind of number it is.
    pub fn kind(&self) -> NumberKind {
        self.kind
    }

    /// The letters and digits as written. May be empty.
    pub fn written(&self) -> &str {
        &self.written
    }

    /// The number's keys, sorted and deduplicated. An empty number has none.
    pub fn keys(&self) -> Vec<NumberKey> {
        let (writings, kind) = (self.writings(), self.kind);
        let mut keys = Vec::with_capacity(2 * writings.len());
        for text in writings {
            let alike = is_long(&text).then(|| NumberKey { kind, form: NumberForm::Alike, text: folded(&text) });
            keys.push(NumberKey { kind, form: NumberForm::Exact, text });
            keys.extend(alike);
        }
        keys.sort();
        keys.dedup();
        keys
    }

    /// The keys that a query looks up: also those of the number with other leading zeros.
    pub fn query_keys(&self) -> Vec<NumberKey> {
        let padded = self.with_other_zeros().map(|text| NumberKey { kind: self.kind, form: NumberForm::Exact, text });
        self.keys().into_iter().chain(padded).collect()
    }

    /// A document number of digits with its leading zeros dropped or, if it has none, restored.
    fn with_other_zeros(&self) -> impl Iterator<Item = String> {
        let bare = self.written.trim_start_matches('0');
        let applies =
            self.kind == NumberKind::Document && is_long(bare) && bare.bytes().all(|byte| byte.is_ascii_digit());
        let zeros = if bare == self.written { 1..=LOST_ZEROS_MAX } else { 0..=0 };
        zeros.filter(move |_| applies).map(move |zeros| "0".repeat(zeros) + bare)
    }

    /// The possible spellings of the number, starting with the original. An empty number has none.
    pub fn writings(&self) -> Vec<String> {
        let mut writings = vec![self.written.clone()];
        writings.extend(self.bare.clone());
        let bare = self.bare.as_ref().unwrap_or(&self.written);
        if let Some(state) = self.state.as_ref().filter(|_| is_long(bare)) {
            writings.push(format!("{}{bare}", state.code()));
            writings.push(format!("{bare}{}", state.code()));
        }
        writings.retain(|text| !text.is_empty());
        writings
    }

    /// Compares a record's number with this one. Returns `None` if they share no key, or if plates from different
    /// states only look alike. A wallet address matches exactly or not at all.
    pub fn likeness(&self, listed_number: &Self) -> Option<Likeness> {
        if self.kind != listed_number.kind || self.written.is_empty() {
            return None;
        }
        if let Some(listed) = listed_number.verbatim.as_deref().filter(|text| wallet::is_address(text)) {
            let queried = self.verbatim.as_deref().filter(|_| self.written == listed_number.written)?;
            return wallet::matches(queried, listed).then_some(Likeness::Same);
        }
        if self.written == listed_number.written {
            return Some(Likeness::Same);
        }
        if self.with_other_zeros().any(|text| text == listed_number.written) {
            return Some(Likeness::LeadingZeros);
        }
        let (queried, other) = (self.writings(), listed_number.writings());
        let states = self.state.as_ref().zip(listed_number.state.as_ref());
        let contradict = states.is_some_and(|(one, two)| one.contradicts(two));
        if queried.iter().any(|text| other.contains(text)) {
            return Some(match (self.kind, states) {
                (NumberKind::Document | NumberKind::Registration, _) => Likeness::WithoutLabel,
                (NumberKind::Plate, _) if contradict => Likeness::OtherState,
                (NumberKind::Plate, Some((one, two))) if one == two => Likeness::SameState,
                (NumberKind::Plate, _) => Likeness::StateLeftOut,
            });
        }
        // A state that was only inferred from the query text must not reject a match of the whole text.
        if contradict && !(is_long(&self.written) && folded(&self.written) == folded(&listed_number.written)) {
            return None;
        }
        let pairs = queried.iter().flat_map(|one| other.iter().map(move |two| (one, two)));
        let (one, two) = pairs.filter(|(one, _)| is_long(one)).find(|(one, two)| folded(one) == folded(two))?;
        let mut confused: Vec<(char, char)> = one.chars().zip(two.chars()).filter(|(one, two)| one != two).collect();
        confused.sort_unstable();
        confused.dedup();
        Some(Likeness::Alike(confused))
    }
}

/// Normalises a number to upper-case letters and digits.
pub fn normalise_number(number: &str) -> String {
    if number.is_ascii() {
        let mut plain = number.to_ascii_uppercase();
        plain.retain(|c| c.is_ascii_alphanumeric());
        return plain;
    }
    number.nfkc().filter(|c| c.is_alphanumeric()).flat_map(char::to_uppercase).collect()
}

/// Normalises a queried plate. A state or country separated by a colon, as in `MX:ABC1234` or `ABC1234:TX`, is moved
/// before the number as its code. It is dropped if the number is too short to be matched with a state.
pub fn plate_with_state(text: &str) -> String {
    let plate = written::plate(text);
    match plate.jurisdiction.as_deref().and_then(PlateState::named) {
        Some(state) if is_long(&normalise_number(&plate.number)) => format!("{} {}", state.code(), plate.number),
        None if plate.number.is_empty() || plate.reversed().is_some() => text.to_string(),
        _ => plate.number,
    }
}

/// Splits off a leading or trailing state that is separated from the plate by a blank or punctuation.
fn split_off_state(text: &str) -> Option<(PlateState, String)> {
    let text: String =
        if text.is_ascii() { text.to_ascii_uppercase() } else { text.nfkc().flat_map(char::to_uppercase).collect() };
    let parts: Vec<&str> = text.split(|c: char| !c.is_alphanumeric()).filter(|part| !part.is_empty()).collect();
    let (first, last) = (parts.first()?, parts.last()?);
    let of = |code: &str, rest: &[&str]| {
        let rest = rest.concat();
        if is_long(&rest) { PlateState::of_code(code).map(|state| (state, rest)) } else { None }
    };
    of(first, &parts[1..]).or_else(|| of(last, &parts[..parts.len() - 1]))
}

fn is_seven_digits(text: &str) -> bool {
    text.len() == 7 && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn is_long(text: &str) -> bool {
    text.chars().count() >= LOOSE_CHARS_MIN
}

fn folded(text: &str) -> String {
    let mut folded = String::with_capacity(text.len());
    folded.extend(text.chars().map(alike));
    folded
}

/// Folds easily confused characters into one: those that OCR confuses in a machine readable zone, and those that ISO
/// 3779 excludes from VINs for that reason. A digit is never folded into another digit, so purely numeric numbers look
/// alike only if they are equal. Russian and Greek plates use only letters that resemble Latin ones, so people type
/// either.
fn alike(c: char) -> char {
    match c {
        'O' | 'Q' | 'D' | '\u{41e}' | '\u{39f}' => '0',
        'I' | 'L' | '\u{406}' | '\u{399}' => '1',
        'Z' | '\u{396}' => '2',
        'S' | '\u{405}' => '5',
        'G' => '6',
        'B' | '\u{412}' | '\u{392}' => '8',
        '\u{410}' | '\u{391}' => 'A',
        '\u{415}' | '\u{395}' => 'E',
        '\u{41a}' | '\u{39a}' => 'K',
        '\u{41c}' | '\u{39c}' => 'M',
        '\u{41d}' | '\u{397}' => 'H',
        '\u{39d}' => 'N',
        '\u{420}' | '\u{3a1}' => 'P',
        '\u{421}' => 'C',
        '\u{422}' | '\u{3a4}' => 'T',
        '\u{423}' | '\u{3a5}' => 'Y',
        '\u{425}' | '\u{3a7}' => 'X',
        other => other,
    }
}

#[cfg(test)]
#[path = "number_test.rs"]
mod tests;
