//! Social Security numbers (SSNs). They are stored only in encrypted bodies and as keyed tokens, displayed by their
//! last four digits, and never printed in full.

use std::fmt;

use crate::base::error::Invalid;

/// Digits of a number.
const DIGITS: usize = 9;
/// Trailing digits that are displayed.
const SHOWN: usize = 4;

/// A Social Security number.
#[derive(Clone, PartialEq, Eq)]
pub struct Ssn([u8; DIGITS]);

impl fmt::Debug for Ssn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Ssn(..)")
    }
}

impl Ssn {
    /// Parses nine digits, not all zero, optionally separated by hyphens or blanks.
    pub fn read(text: &str) -> Option<Self> {
        let digits: Vec<u8> = text.bytes().filter(|byte| !matches!(byte, b'-' | b' ')).collect();
        let digits = <[u8; DIGITS]>::try_from(digits).ok()?;
        let plain = digits.iter().all(u8::is_ascii_digit) && digits.iter().any(|digit| *digit != b'0');
        plain.then_some(Self(digits))
    }

    /// Parses only the distinctive SSN format: `123-45-6789`, or the same with blanks.
    pub fn read_grouped(text: &str) -> Option<Self> {
        let text = text.trim();
        let is_separator = |byte: u8| matches!(byte, b'-' | b' ');
        let is_grouped =
            text.len() == 11 && text.bytes().enumerate().all(|(at, byte)| is_separator(byte) == matches!(at, 3 | 6));
        Self::read(text).filter(|_| is_grouped)
    }

    /// The masked form: `***-**-6789`.
    pub fn masked(&self) -> String {
        let shown: String = self.0[DIGITS - SHOWN..].iter().copied().map(char::from).collect();
        format!("***-**-{shown}")
    }
}

/// Serialisation for bodies that will be encrypted. `Ssn` deliberately does not implement `Serialize`, so a field must
/// opt in by naming this module.
pub mod in_sealed_body {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::{DIGITS, Ssn};

    /// Serialises the digits.
    pub fn serialize<S: Serializer>(ssn: &Option<Ssn>, serializer: S) -> Result<S::Ok, S::Error> {
        ssn.as_ref().map(|ssn| ssn.0).serialize(serializer)
    }

    /// Deserialises the digits.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Ssn>, D::Error> {
        Ok(Option::<[u8; DIGITS]>::deserialize(deserializer)?.map(Ssn))
    }
}

/// Masks a number that is declared to be an SSN. If it does not parse as one, none of it is shown.
pub fn shown(number: &str) -> String {
    Ssn::read(number).map_or_else(|| "***".to_string(), |ssn| ssn.masked())
}

/// The display form of a document number of unknown kind: masked if it has the distinctive SSN format.
pub fn guarded(number: &str) -> String {
    if lacks_digits(number) {
        return number.to_string();
    }
    let (bare, kind) = crate::identity::written::document(number).map_or((number, None), |it| (it.number, it.kind));
    let is_labelled = kind == Some(crate::identity::fields::DocumentKind::SocialSecurity);
    let ssn = if is_labelled { Ssn::read(bare) } else { Ssn::read_grouped(bare) };
    ssn.map_or_else(|| number.to_string(), |ssn| ssn.masked())
}

/// Masks every number in a text that has the distinctive SSN format.
pub fn guarded_text(text: &str) -> String {
    if lacks_digits(text) {
        return text.to_string();
    }
    let words = text.split_inclusive(|c: char| !c.is_ascii_digit() && c != '-');
    let guarded = |word: &str| {
        let number = word.trim_end_matches(|c: char| !c.is_ascii_digit());
        format!("{}{}", guarded(number), &word[number.len()..])
    };
    words.map(guarded).collect()
}

/// Whether a text has too few digits to contain an SSN.
fn lacks_digits(text: &str) -> bool {
    text.bytes().filter(u8::is_ascii_digit).count() < DIGITS
}

/// Whether a number is already masked.
pub fn is_masked(number: &str) -> bool {
    number.trim_start().starts_with("***")
}

/// Checks a number in a field.
pub fn check(field: &str, number: &str) -> Result<(), Invalid> {
    if is_masked(number) {
        let reason = "is masked and matches no number on the record; give all nine digits".to_string();
        return Err(Invalid::new(field, reason));
    }
    match Ssn::read(number) {
        Some(_) => Ok(()),
        None => Err(Invalid::new(field, "is not a Social Security number, which has nine digits".into())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn only_the_last_four_digits_are_shown(digits in "[0-9]{9}") {
            prop_assume!(digits != "000000000");
            let ssn = Ssn::read(&digits).expect("reads");
            let written = format!("{}-{}-{}", &digits[..3], &digits[3..5], &digits[5..]);
            prop_assert_eq!(Ssn::read_grouped(&written), Some(ssn.clone()));
            prop_assert_eq!(Ssn::read_grouped(&digits), None);
            prop_assert_eq!(ssn.masked(), format!("***-**-{}", &digits[5..]));
            prop_assert_eq!(format!("{ssn:?}"), "Ssn(..)");
            prop_assert!(is_masked(&shown(&written)) && !is_masked(&written));
        }

        #[test]
        fn an_invalid_ssn_is_fully_masked(text in ".*") {
            if Ssn::read(&text).is_none() {
                prop_assert_eq!(shown(&text), "***");
            }
        }
    }

    #[test]
    fn only_ssns_are_masked_in_text() {
        for (text, guarded) in [
            (
                "SSN 123-45-6789 (US), tel. 202-555-0143; 1970-01-02",
                "SSN ***-**-6789 (US), tel. 202-555-0143; 1970-01-02",
            ),
            ("123-45-6789", "***-**-6789"),
            ("0123-45-6789", "0123-45-6789"),
            ("Иван 12-3 – ok-", "Иван 12-3 – ok-"),
            ("", ""),
        ] {
            assert_eq!(guarded_text(text), guarded);
        }
    }

    #[test]
    fn the_error_for_an_invalid_ssn_omits_the_number() {
        for (number, part) in
            [("***-**-6789", "is masked"), ("12345678", "nine digits"), ("000-00-0000", "nine digits")]
        {
            let error = check("documents[0].number", number).expect_err("is not an SSN").to_string();
            assert!(error.contains(part) && !error.contains(number), "{error}");
        }
        assert_eq!(check("documents[0].number", "123 45 6789"), Ok(()));
    }
}
