//! The French identity card issued until 2021. It has the size of TD2 and a layout of its own:
//!
//! ```text
//! IDFRA, family name (25), office (6)
//! number (12), check, given names (14), birth date (6), check, sex, check over everything before
//! ```

use super::{CheckResult, DocumentCheck, Mrz, Scan, TD2, birth, digit, letter, numbers};
use crate::base::date::PartialDate;
use crate::identity::fields::{DocumentKind, Sex};

const FRANCE: &str = "FRA";

/// None if the lines are not those of such a card.
pub(super) fn scan(lines: &[String], today: PartialDate) -> Option<Scan> {
    let [one, two] = lines else { return None };
    let is_whole = |line: &str| line.len() == TD2.width && line.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'<');
    let letters = |text: &str| text.chars().map(letter).collect::<String>();
    let digits = |text: &str| text.chars().map(digit).collect::<String>();
    // Positions 11 to 13 of line two tell the layouts apart: a standard TD2 has the nationality's letters there, and
    // this card has digits.
    if !is_whole(one) || !is_whole(two) || letters(&one[..5]) != "IDFRA" || !two[10..13].contains(char::is_numeric) {
        return None;
    }
    let one = letters(&one[..30]) + &one[30..];
    // The department, at positions 5 to 7, may have a letter.
    let two =
        [digits(&two[..4]), two[4..7].into(), digits(&two[7..13]), letters(&two[13..27]), digits(&two[27..])].concat();
    let verified = |field: &str, at: usize| match two[at..].starts_with(|check| ::mrz::verify(field, check)) {
        true => CheckResult::Ok,
        false => CheckResult::Wrong,
    };
    let words: Vec<&str> =
        two[13..27].split('<').chain(one[5..30].split('<')).filter(|word| !word.is_empty()).collect();
    let (name, number) = (words.join(" "), &two[..12]);
    let birth_date = birth(&two[27..33], today);
    let birth_result = birth_date.map_or(CheckResult::Unreadable, |_| verified(&two[27..33], 33));
    let sex =
        [("F", Sex::Female), ("M", Sex::Male)].into_iter().find(|(code, _)| **code == two[34..35]).map(|(_, sex)| sex);
    let check = |field, value: &str, result| {
        let note = if result == CheckResult::Wrong { "the check digit does not fit" } else { "" };
        DocumentCheck { field, value: value.to_string(), result, note: note.to_string() }
    };
    let checks = vec![
        check("kind", DocumentKind::NationalId.code(), CheckResult::Ok),
        check("issuing_state", FRANCE, CheckResult::Ok),
        check("name", &name, if name.is_empty() { CheckResult::Missing } else { CheckResult::Ok }),
        check("document_number", number, verified(number, 12)),
        check("birth_date", &birth_date.map(|date| date.to_string()).unwrap_or_default(), birth_result),
        check("composite", "", verified(&format!("{one}{}", &two[..35]), 35)),
    ];
    let zone = Mrz {
        kind: DocumentKind::NationalId,
        name: Some(name).filter(|name| !name.is_empty()),
        number: Some(number.to_string()),
        birth_date: birth_date.filter(|_| birth_result == CheckResult::Ok),
        sex,
        nationality: Some(FRANCE.into()),
        issuing_state: Some(FRANCE.into()),
        expiry: None,
        expired: false,
        checks,
    };
    let mut likely_numbers = numbers::undetectable(number);
    likely_numbers.extend(Some(digits(number)).filter(|all| all != number));
    Some(Scan { zone, likely_numbers, unlikely_numbers: Vec::new(), national_numbers: Vec::new() })
}
