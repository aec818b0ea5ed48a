//! Cleans the text of a cell and splits it into values.

use crate::header::among;
use crate::{Field, Kind, birth_dates, fields, number};

/// Stands for a formula whose result the workbook does not hold.
pub(crate) const UNCALCULATED: &str = "#FORMULA!";

/// Removes blanks and invisible padding. Other control characters stay, so that they are reported.
pub(crate) fn trim(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || matches!(c, '\0' | '\u{200b}' | '\u{feff}'))
}

/// The ASCII form of a full-width character, or of a digit of another script.
pub(crate) fn narrow(c: char) -> char {
    match c {
        // In each of these scripts the digits are consecutive. The code point of zero ends in hexadecimal 0 here, and
        // in 6 in the next arm.
        '٠'..='٩' | '۰'..='۹' | '๐'..='๙' | '໐'..='໙' | '၀'..='၉' | '០'..='៩' => {
            char::from(b'0' + c as u8 % 16)
        }
        '\u{966}'..='\u{d6f}' if (0x66..=0x6f).contains(&(c as u8 & 0x7f)) => char::from(b'0' + c as u8 % 16 - 6),
        '\u{ff01}'..='\u{ff5e}' => char::from_u32(c as u32 - 0xfee0).unwrap_or(c),
        _ => c,
    }
}

/// Converts words to a keyword: `Armed & dangerous.` is `armed-and-dangerous`.
pub fn keyword(text: &str) -> String {
    let text = text.chars().map(narrow).collect::<String>().to_lowercase().replace('&', " and ");
    let words = text.trim().trim_end_matches('.').split(|c: char| c.is_whitespace() || matches!(c, '-' | '_'));
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-")
}

/// Whether a text means "no value". That depends on the field: `NA` is Namibia, and Na, Nil and Null are names.
pub(crate) fn is_placeholder(text: &str, kind: Kind) -> bool {
    if text.len() > 20 || kind == Kind::Reference {
        return text.is_empty();
    }
    let word = text.trim_matches(['(', ')', '[', ']']).to_lowercase();
    let is = |list| among(list, &word);
    let absent = word.chars().all(|c| matches!(c, '-' | '–' | '—' | '_' | '.'))
        || is("n/a|#n/a|n.a.|\\n|-0-|not applicable")
        || text == "(blank)";
    let unknown = || is("unknown|not known|not available|not provided|not given|no data|n/k|unbekannt|inconnu");
    let nothing = || is("none|null|nil|nan|tbd|tba|tbc|missing|?|??|???");
    absent
        || match kind {
            // An unknown status or action must not become the default one.
            Kind::Keyword | Kind::DocumentKind => is("null|nan"),
            Kind::Reference | Kind::Code | Kind::Line | Kind::Text => false,
            Kind::GivenName | Kind::FamilyName => unknown(),
            Kind::Name | Kind::MiddleName => unknown() || is("none|null|nmn"),
            Kind::Alias => unknown() || is("none|null|?") || among("NA|NaN|nan|nil|NIL", text),
            Kind::Country => unknown() || nothing(),
            _ => unknown() || nothing() || is("na|unk|0|0000-00-00|00/00/0000|00.00.0000|00000000"),
        }
}

/// The problem to report if a cell holds a spreadsheet error, an uncalculated formula or a ditto mark instead of its
/// value.
pub(crate) fn lost(text: &str, kind: Kind) -> Option<&'static str> {
    let is_error =
        || among("#REF!|#VALUE!|#NAME?|#DIV/0!|#NUM!|#NULL!|#SPILL!|#CALC!", text) || text.starts_with("###");
    match text {
        _ if matches!(kind, Kind::Line | Kind::Text) => None,
        UNCALCULATED => Some("is a formula without a result; open the workbook in a spreadsheet and save it"),
        "0" if matches!(kind, Kind::Name | Kind::GivenName | Kind::FamilyName) => {
            Some("is 0, as left by a formula without a result; enter the name")
        }
        _ if text.starts_with('#') && is_error() => Some("holds a spreadsheet error; correct the cell"),
        "\"" | "''" | "”" | "“" | "〃" | "-\"-" | "ditto" | "same as above" => {
            Some("is a ditto mark; write the value out")
        }
        _ => None,
    }
}

/// The values of a cell, without placeholders.
pub(crate) fn values(cell: &str, field: &Field) -> Vec<String> {
    // `="007"` keeps a spreadsheet from dropping zeros; after a blank, quotes are not syntax to the CSV parser.
    let unwrapped = ["=\"", " \""].iter().find_map(|opening| cell.strip_prefix(opening)?.strip_suffix('"'));
    let (text, kind) = (trim(unwrapped.unwrap_or(cell)), field.kind);
    if text.is_empty() {
        return Vec::new();
    }
    let pieces: Vec<&str> = match kind {
        _ if !field.many => vec![text],
        Kind::Document | Kind::Number => text.split(';').flat_map(number::split).collect(),
        Kind::Alias | Kind::BirthDate | Kind::Country => text.split([';', '|', '\n', '\r']).collect(),
        _ => text.split(';').collect(),
    };
    let clean = |piece: &str| match kind {
        Kind::Text | Kind::Zone => piece.replace("\r\n", "\n").replace('\r', "\n"),
        Kind::Keyword | Kind::DocumentKind => keyword(piece),
        _ if !piece.contains(|c: char| c.is_whitespace() && c != ' ') => piece.to_string(),
        _ => piece.replace("\r\n", " ").replace(char::is_whitespace, " "),
    };
    // Unlike other free text, a place is compared, so `unknown` must not count as one.
    let placeholders = if field.name == fields::BIRTH_PLACE.name { Kind::BirthDate } else { kind };
    let values = pieces.into_iter().map(trim).filter(|piece| !is_placeholder(piece, placeholders)).map(clean);
    if kind == Kind::BirthDate && field.many {
        return values.flat_map(|value| birth_dates::split(&value)).collect();
    }
    values.collect()
}
