//! The numbers that a written one may stand for: in ASCII digits, and without the label, issuer or date around it.
//!
//! They are used beside the number as written, in queries and in records, so a wrong guess loses no match.

use unicode_normalization::UnicodeNormalization;

use crate::identity::number::normalise_number;
use crate::identity::{country, wallet};

/// The maximum number of further readings of one number.
pub const READINGS_MAX: usize = 3;
/// The minimum number of letters and digits for the rest of a text to count as a number.
const CHARS_MIN: usize = 6;
/// The minimum length of one word among several. A shorter word may be only a group of digits, as in `45 07 1234567`.
const WORD_CHARS_MIN: usize = 7;
/// Short words that introduce a number. Other short words are taken for its series.
const LABELS: [&str; 16] =
    ["NO", "N", "NR", "NUM", "NRO", "PP", "PPT", "PPN", "PSP", "DOC", "ID", "DL", "SN", "SER", "DNI", "CIN"];
/// Labels that are written without a space before the number, longest first. A bare `PP` is also a series.
const JOINED_LABELS: [&str; 16] = [
    "PASSAPORTO",
    "PASSAPORTE",
    "PASAPORTE",
    "PASSEPORT",
    "REISEPASS",
    "PASSPORT",
    "PASAPORT",
    "PASPOORT",
    "PASZPORT",
    "DOCUMENT",
    "PASPORT",
    "PASSNR",
    "PPTNO",
    "DOCNO",
    "PPNO",
    "IDNO",
];
/// Words that introduce a date. After a number, such a word and the rest of the text are ignored.
const DATE_WORDS: [&str; 12] =
    ["VALID", "UNTIL", "ISSUED", "ISSUE", "ISS", "EXP", "EXPIRES", "EXPIRY", "EXPIRED", "DATED", "ВЫДАН", "ОТ"];
/// The zero of each script with decimal digits that travel documents use.
const ZEROS: [u32; 20] = [
    0x660, 0x6f0, 0x7c0, 0x966, 0x9e6, 0xa66, 0xae6, 0xb66, 0xbe6, 0xc66, 0xce6, 0xd66, 0xde6, 0xe50, 0xed0, 0xf20,
    0x1040, 0x17e0, 0x1810, 0xff10,
];

/// The text with the digits of every script as 0 to 9.
pub fn with_ascii_digits(text: &str) -> String {
    let value = |c: char| ZEROS.iter().find_map(|zero| char::from_digit(u32::from(c).checked_sub(*zero)?, 10));
    text.chars().map(|c| if c.is_ascii() { c } else { value(c).unwrap_or(c) }).collect()
}

/// A plate or registration number with its non-ASCII digits converted to ASCII. `None` if it has none.
pub fn of_mark(text: &str) -> Option<String> {
    Some(with_ascii_digits(text)).filter(|other| other != text)
}

/// The further readings of a document number, the likeliest first.
pub fn of_document(text: &str) -> Vec<String> {
    if let Some(digits) = wallet::hex_digits(text).filter(|digits| *digits != text) {
        return vec![normalise_number(digits)];
    }
    let unlabelled = after_joined_label(text);
    if !unlabelled.is_empty() {
        return unlabelled;
    }
    if text.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return Vec::new();
    }
    let plain = with_ascii_digits(text);
    let words = words(&plain);
    let is_whole = |word: &&String| is_number(word, WORD_CHARS_MIN);
    let mut all = Vec::new();
    if words.iter().filter(is_whole).count() > 1 {
        all.extend(words.iter().filter(is_whole).cloned());
    } else {
        let first_digit = words.iter().position(|word| has_digit(word)).unwrap_or_default();
        let (before, rest) = words.split_at(first_digit);
        let has_own_series = rest.first().is_some_and(|word| word.starts_with(char::is_alphabetic));
        // Words between the groups of digits are labels. Those at the end name the issuer, or are a check letter.
        let end = rest.iter().rposition(|word| has_digit(word) || word.chars().count() == 1).map_or(0, |last| last + 1);
        let number = |keeps: &dyn Fn(&str) -> bool| {
            let series = before.iter().filter(|word| word.chars().count() <= 3 && keeps(word));
            let groups =
                rest[..end].iter().filter(|word| has_digit(word) || (word.chars().count() <= 2 && *word != "NO"));
            series.chain(groups).map(String::as_str).collect::<String>()
        };
        let is_issuer = |word: &str| (has_own_series || word.len() == 3) && country::code_of(word).is_some();
        all.push(number(&|word| !LABELS.contains(&word) && !is_issuer(word)));
        // A second reading keeps the short labels, because `PP` and `N` can also be a document's series.
        all.push(number(&|word| word != "NO" && !has_own_series));
        all.retain(|number| is_number(number, CHARS_MIN));
    }
    all.push(plain);
    let mut known = vec![normalise_number(text)];
    for reading in all.iter().map(|reading| normalise_number(reading)) {
        if !known.contains(&reading) && known.len() <= READINGS_MAX {
            known.push(reading);
        }
    }
    known.split_off(1)
}

/// The numbers that follow a joined label, as in `PassportNoKX9921873` or `护照KX9921873`. In an alphabetic script, a
/// prefix of only two or three letters is taken for the document's series, not for a label.
fn after_joined_label(text: &str) -> Vec<String> {
    fn strip<'a>(text: &'a str, label: &str) -> Option<&'a str> {
        text.split_at_checked(label.len()).filter(|(start, _)| start.eq_ignore_ascii_case(label)).map(|(_, rest)| rest)
    }
    let in_other_script = || {
        let (label, rest) = text.split_at(text.find(|c: char| c.is_ascii() || !c.is_alphabetic())?);
        (label.chars().count() > 3 || label.contains(|c| c >= '\u{2e80}')).then_some(rest)
    };
    let rest = JOINED_LABELS.iter().find_map(|label| strip(text, label)).or_else(in_other_script);
    let Some(rest) = rest.filter(|rest| rest.bytes().all(|byte| byte.is_ascii_alphanumeric())) else {
        return Vec::new();
    };
    // `NO` may be a label or a series.
    let bare = ["NUMBER", "NUMERO", "NUM", "NO", "NR"].iter().find_map(|label| strip(rest, label));
    [rest].into_iter().chain(bare).filter(|it| is_number(it, WORD_CHARS_MIN)).map(normalise_number).collect()
}

/// The words in upper case, without dates and what follows a word that announces one.
fn words(text: &str) -> Vec<String> {
    let spaced = text.replace(['№', '#'], " NO ").replace("N°", " NO ").replace("Nº", " NO ").replace("n°", " NO ");
    let upper: String = spaced.nfkc().flat_map(char::to_uppercase).collect();
    let pieces = upper.split(|c: char| c.is_whitespace() || "()[],;:|\"".contains(c)).filter(|piece| !is_date(piece));
    let words = pieces.flat_map(|piece| piece.split(['/', '.'])).map(normalise_number).filter(|word| !word.is_empty());
    let mut has_number = false;
    let words = words.take_while(|word| {
        has_number |= has_digit(word);
        !has_number || !DATE_WORDS.contains(&word.as_str())
    });
    words.collect()
}

fn has_digit(word: &str) -> bool {
    word.contains(|c: char| c.is_ascii_digit())
}

fn is_number(word: &str, chars: usize) -> bool {
    word.chars().count() >= chars && has_digit(word)
}

/// `17.05.2033` or `2033-05-17`.
fn is_date(word: &str) -> bool {
    let parts: Vec<&str> = word.split(['.', '/', '-']).collect();
    let is_year = |part: &str| part.len() == 4 && (part.starts_with("19") || part.starts_with("20"));
    let is_short = |part: &str| matches!(part.parse::<u8>(), Ok(1..=31)) && part.len() <= 2;
    matches!(parts[..], [year, one, two] | [one, two, year] if is_year(year) && is_short(one) && is_short(two))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_issuers_and_dates_are_stripped_and_foreign_digits_converted() {
        for (text, expected) in [
            ("A٢٧٧١٠٥٨٣", "A27710583"),
            ("۰۰۷۴۴۱۲۹۶۵", "0074412965"),
            ("75 № 3301948", "753301948"),
            ("серия 4510 номер 882347", "4510882347"),
            ("PP A09361842", "A09361842"),
            ("Passport No. AB 0662519", "AB0662519"),
            ("No.123456789", "123456789"),
            ("K83012686 valid until 2033", "K83012686"),
            ("K83012686, 17.05.2033", "K83012686"),
            ("P90103715 (POL)", "P90103715"),
            ("P90103715 (PL)", "P90103715"),
            ("GBR 533401372", "533401372"),
            ("T24666818 / R77022141", "T24666818 R77022141"),
            ("PassportKX9921873", "KX9921873"),
            ("PASSPORTNO55512399", "NO55512399 55512399"),
            ("PassportNoK4548765", "NOK4548765 K4548765"),
            ("PPNo68810138", "68810138"),
            ("Pasaporte74297782", "74297782"),
            ("PP60578672", ""),
            ("护照KX9921873", "KX9921873"),
            ("AB 066-2519", ""),
            ("45 07 1234567", ""),
            ("123-45-6789", ""),
            ("C01X00T47", ""),
            ("passport", ""),
        ] {
            assert_eq!(of_document(text).join(" "), expected, "{text}");
        }
    }
}
