//! The numbers in a machine readable zone: repair of the document number by its check digit, and national numbers in
//! the optional data.

use ::mrz::MrzData;

use super::{Layout, NUMBER_CHARS, digit};

/// Characters that look alike and that the check digit cannot tell apart, because their values differ by a multiple of ten.
const SAME_CHECK_DIGIT: [(char, char); 4] = [('G', '6'), ('L', '1'), ('S', '8'), ('K', '<')];
/// Optional data with fewer digits is an office code or a serial number, not a national number.
const NATIONAL_DIGITS_MIN: usize = 6;

/// Alternative readings of a document number; see [`super::Scan`].
#[derive(Default)]
pub(super) struct Verified {
    pub is_repaired: bool,
    pub likely: Vec<String>,
    pub unlikely: Vec<String>,
}

/// Every text that differs from `field` in one place by an allowed substitution.
fn substitutions(field: &str, is_allowed: impl Fn(usize, char, char) -> bool) -> Vec<String> {
    let mut all = Vec::new();
    for (at, read) in field.char_indices() {
        for meant in ('0'..='9').chain('A'..='Z').chain(['<']).filter(|c| *c != read && is_allowed(at, read, *c)) {
            all.push(field.char_indices().map(|(index, c)| if index == at { meant } else { c }).collect());
        }
    }
    all
}

/// Every text that differs from `field` in one place by the character that `meant` gives for it.
fn replacements(field: &str, meant: impl Fn(char) -> Option<char>) -> Vec<String> {
    let replaced = |(at, read): (usize, char)| {
        let meant = meant(read)?;
        Some(field.char_indices().map(|(index, c)| if index == at { meant } else { c }).collect::<String>())
    };
    field.char_indices().filter_map(replaced).collect()
}

/// The look-alike character with the same check digit value as a letter.
fn same_value_character(read: char) -> Option<char> {
    SAME_CHECK_DIGIT.iter().find(|(letter, _)| *letter == read).map(|(_, twin)| *twin)
}

fn without_fillers(numbers: Vec<String>) -> Vec<String> {
    numbers.iter().map(|number| number.replace('<', "")).filter(|number| !number.is_empty()).collect()
}

/// The numbers that a reader may have turned into this one without breaking its check digit.
pub(super) fn undetectable(number: &str) -> Vec<String> {
    let letter_for = |read: char| SAME_CHECK_DIGIT.iter().find(|(_, twin)| *twin == read).map(|(letter, _)| *letter);
    without_fillers(replacements(number, |read| same_value_character(read).or_else(|| letter_for(read))))
}

/// Checks the document number against its check digit. If it fails, and replacing exactly one misplaced letter with its
/// look-alike digit is the only such fix, the number is repaired in `lines`.
pub(super) fn verify(layout: &Layout, lines: &mut [String], data: &MrzData) -> Verified {
    let (line, at) = layout.number;
    let read = lines[line].get(at..at + NUMBER_CHARS).unwrap_or_default().to_string();
    let long = data.document_number_full.as_deref();
    if data.checks.document_number != Some(false) {
        return Verified { likely: undetectable(long.unwrap_or(&read)), ..Verified::default() };
    }
    let looks_alike = |_, read, meant| digit(read) == digit(meant);
    if let Some(long) = long {
        return Verified { likely: substitutions(long, looks_alike), ..Verified::default() };
    }
    let check = lines[line].chars().nth(at + NUMBER_CHARS).unwrap_or('<');
    let fitting = |mut numbers: Vec<String>| {
        numbers.retain(|number| ::mrz::verify(number, check));
        numbers
    };
    // Document numbers begin with up to two letters, and issuers avoid O, Q and I. Any other letter is probably a
    // misread digit.
    let is_misplaced = |at, read, meant| digit(read) == meant && (at >= 2 || matches!(read, 'O' | 'Q' | 'I'));
    if let [repaired] = fitting(substitutions(&read, is_misplaced)).as_slice() {
        lines[line].replace_range(at..at + NUMBER_CHARS, repaired);
        let mut others = fitting(substitutions(&read, |_, _, _| true));
        others.retain(|other| other != repaired);
        // The check digit itself may be what was misread.
        return Verified { is_repaired: true, likely: without_fillers(vec![read]), unlikely: without_fillers(others) };
    }
    let mut likely = substitutions(&read, looks_alike);
    likely.push(read.char_indices().map(|(at, c)| if is_misplaced(at, c, digit(c)) { digit(c) } else { c }).collect());
    Verified { likely: without_fillers(fitting(likely)), ..Verified::default() }
}

/// The national numbers that the optional data may hold.
pub(super) fn national(data: &MrzData) -> Vec<String> {
    let mut numbers = Vec::new();
    for field in [&data.optional_data_1, &data.optional_data_2].into_iter().flatten() {
        let parts: Vec<&str> = field.split(['<', ' ']).filter(|part| !part.is_empty()).collect();
        numbers.push(parts.concat());
        numbers.extend(parts.first().map(|first| first.to_string()));
        // Guatemala and others continue the number here without marking it as a long one.
        numbers.extend(parts.first().map(|rest| format!("{}{rest}", data.document_number)));
    }
    numbers.retain(|number| number.bytes().filter(u8::is_ascii_digit).count() >= NATIONAL_DIGITS_MIN);
    numbers.dedup();
    // A letter in a run of digits may be a misreading that no check digit shows.
    let corrected: Vec<String> = numbers.iter().flat_map(|number| replacements(number, same_value_character)).collect();
    numbers.extend(without_fillers(corrected));
    numbers
}
