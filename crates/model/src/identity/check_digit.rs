//! Format and check digit validation of registrations: VIN (ISO 3779, FMVSS 115), IMO ship number (resolution A.1117),
//! MMSI (ITU-R M.585), Mode S address (ICAO Annex 10).
//!
//! A wrong check digit is a typo by the user or in the list. It causes a warning, not an error, because a vehicle must
//! be searchable by whatever number is known.

use crate::base::error::Warning;
use crate::identity::fields::RegistrationKind;
use crate::identity::number::normalise_number;

/// The zero-based position of a VIN's check digit.
const VIN_CHECK_AT: usize = 8;
const VIN_CHARS: usize = 17;
const VIN_WEIGHTS: [u32; VIN_CHARS] = [8, 7, 6, 5, 4, 3, 2, 10, 0, 9, 8, 7, 6, 5, 4, 3, 2];

/// Returns a warning on the field `registration` if the number is malformed for its kind.
pub fn check(kind: RegistrationKind, number: &str) -> Option<Warning> {
    let number = normalise_number(number);
    let text = match kind {
        RegistrationKind::Vin => vin(&number),
        RegistrationKind::Imo => imo(number.strip_prefix("IMO").unwrap_or(&number)),
        RegistrationKind::Mmsi => mmsi(number.strip_prefix("MMSI").unwrap_or(&number)),
        RegistrationKind::ModeS => mode_s(&number),
        RegistrationKind::CallSign
        | RegistrationKind::TailNumber
        | RegistrationKind::SerialNumber
        | RegistrationKind::HullNumber
        | RegistrationKind::OfficialNumber
        | RegistrationKind::ContainerNumber
        | RegistrationKind::BillOfLading
        | RegistrationKind::RfidTag => None,
    };
    text.map(|text| Warning::new("registration", text))
}

/// Infers a registration's kind from its format: 17 characters without I, O and Q are a VIN, and seven digits with or
/// without `IMO` are an IMO number. Other kinds have no distinctive format.
pub fn kind_by_shape(number: &str) -> Option<RegistrationKind> {
    let number = normalise_number(number);
    if number.len() == VIN_CHARS && number.chars().all(|c| vin_value(c).is_some()) {
        return Some(RegistrationKind::Vin);
    }
    is_digits(number.strip_prefix("IMO").unwrap_or(&number), 7).then_some(RegistrationKind::Imo)
}

fn is_digits(text: &str, count: usize) -> bool {
    text.len() == count && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// The sum of values times weights.
fn weighted(values: impl Iterator<Item = u32>, weights: impl Iterator<Item = u32>) -> u32 {
    values.zip(weights).map(|(value, weight)| value * weight).sum()
}

fn digits(text: &str) -> impl Iterator<Item = u32> {
    text.chars().filter_map(|c| c.to_digit(10))
}

fn wrong_digit(name: &str, found: char, correct: char) -> Option<String> {
    (found != correct).then(|| format!("{name}: the check digit is {found}, should be {correct}"))
}

fn vin(number: &str) -> Option<String> {
    let count = number.chars().count();
    if count != VIN_CHARS {
        // VINs had no standard length before 1981, and the officer may know that the vehicle is that old.
        return Some(format!("VIN: has {count} characters, should have {VIN_CHARS} since 1981"));
    }
    if let Some(c) = number.chars().find(|c| vin_value(*c).is_none()) {
        return Some(format!("VIN: holds {c}, which no VIN does; it has no I, O and Q"));
    }
    if !is_north_american(number) {
        return None;
    }
    let sum = weighted(number.chars().filter_map(vin_value), VIN_WEIGHTS.into_iter());
    let correct = if sum % 11 == 10 { 'X' } else { char::from_digit(sum % 11, 10)? };
    wrong_digit("VIN", number.chars().nth(VIN_CHECK_AT)?, correct)
}

/// The check digit value of a VIN character. `None` for I, O, Q and other invalid characters.
fn vin_value(c: char) -> Option<u32> {
    Some(match c {
        '0'..='9' => u32::from(c) - u32::from('0'),
        'A' | 'J' => 1,
        'B' | 'K' | 'S' => 2,
        'C' | 'L' | 'T' => 3,
        'D' | 'M' | 'U' => 4,
        'E' | 'N' | 'V' => 5,
        'F' | 'W' => 6,
        'G' | 'P' | 'X' => 7,
        'H' | 'Y' => 8,
        'R' | 'Z' => 9,
        _ => return None,
    })
}

/// The check digit is mandatory only in North American VINs, which begin with 1 to 5. Elsewhere its position may hold
/// any character.
fn is_north_american(number: &str) -> bool {
    matches!(number.chars().next(), Some('1'..='5'))
}

fn imo(number: &str) -> Option<String> {
    if !is_digits(number, 7) {
        return Some("IMO: should be seven digits".to_string());
    }
    let sum = weighted(digits(number), (2..=7).rev());
    wrong_digit("IMO", number.chars().last()?, char::from_digit(sum % 10, 10)?)
}

fn mmsi(number: &str) -> Option<String> {
    if !is_digits(number, 9) {
        return Some("MMSI: should be nine digits".to_string());
    }
    // 0 is a coast station or a group of ships, 1 an aircraft, 8 a hand-held set, 9 a craft or beacon.
    let ship = matches!(number.chars().next(), Some('2'..='7'));
    (!ship).then(|| "MMSI: is no ship's; those begin with 2 to 7".to_string())
}

fn mode_s(number: &str) -> Option<String> {
    if number.len() != 6 || !number.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return Some("Mode S: should be six hexadecimal digits".to_string());
    }
    matches!(number, "000000" | "FFFFFF").then(|| format!("Mode S: {number} is given to no aircraft"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use proptest::sample::select;

    fn text(kind: RegistrationKind, number: &str) -> Option<String> {
        check(kind, number).map(|warning| warning.text)
    }

    #[test]
    fn a_valid_number_gives_no_warning() {
        for (kind, number) in [
            (RegistrationKind::Vin, "1M8GDM9AXKP042788"),
            (RegistrationKind::Vin, "1M8GDM9A-XKP042788"),
            (RegistrationKind::Vin, "11111111111111111"),
            // A German VIN: the manufacturer defines the ninth position.
            (RegistrationKind::Vin, "WVWZZZ1JZXW000001"),
            (RegistrationKind::Imo, "IMO 9074729"),
            (RegistrationKind::Imo, "9074729"),
            (RegistrationKind::Mmsi, "366 123 456"),
            (RegistrationKind::ModeS, "a1b2c3"),
            (RegistrationKind::TailNumber, "N123AB"),
        ] {
            assert_eq!(text(kind, number), None, "{number}");
        }
    }

    #[test]
    fn a_warning_names_the_expected_value() {
        for (kind, number, expected) in [
            (RegistrationKind::Vin, "1M8GDM9A4KP042788", "VIN: the check digit is 4, should be X"),
            (RegistrationKind::Vin, "1M8GDM9AXKP042789", "VIN: the check digit is X, should be 1"),
            (RegistrationKind::Vin, "1M8GDM9AXKP04278", "VIN: has 16 characters, should have 17 since 1981"),
            (RegistrationKind::Vin, "1M8GDM9AXKPO42788", "VIN: holds O, which no VIN does; it has no I, O and Q"),
            (RegistrationKind::Imo, "9074728", "IMO: the check digit is 8, should be 9"),
            (RegistrationKind::Imo, "907472", "IMO: should be seven digits"),
            (RegistrationKind::Mmsi, "36612345", "MMSI: should be nine digits"),
            (RegistrationKind::Mmsi, "970123456", "MMSI: is no ship's; those begin with 2 to 7"),
            (RegistrationKind::ModeS, "A1B2CG", "Mode S: should be six hexadecimal digits"),
            (RegistrationKind::ModeS, "ffffff", "Mode S: FFFFFF is given to no aircraft"),
        ] {
            assert_eq!(text(kind, number).as_deref(), Some(expected), "{number}");
        }
    }

    #[test]
    fn a_kind_is_guessed_by_shape() {
        assert_eq!(kind_by_shape("1M8GDM9AXKP042788"), Some(RegistrationKind::Vin));
        assert_eq!(kind_by_shape("IMO 9074729"), Some(RegistrationKind::Imo));
        assert_eq!(kind_by_shape("9074729"), Some(RegistrationKind::Imo));
        for number in ["1M8GDM9AXKPO42788", "N123AB", "366123456", "A1B2C3", ""] {
            assert_eq!(kind_by_shape(number), None, "{number}");
        }
    }

    proptest! {
        #[test]
        fn a_single_wrong_digit_of_an_imo_number_is_detected(six in 100_000u32..1_000_000, at in 0usize..7, other in 1u32..10) {
            let six = six.to_string();
            let correct = (0..10).map(|digit| format!("{six}{digit}"))
                .find(|number| check(RegistrationKind::Imo, number).is_none())
                .expect("one digit fits");
            let mut changed: Vec<u32> = digits(&correct).collect();
            changed[at] = (changed[at] + other) % 10;
            let changed: String = changed.iter().map(u32::to_string).collect();
            // Weights that share a factor with ten miss some typos.
            let weight = [7, 6, 5, 4, 3, 2, 1][at];
            let seen = check(RegistrationKind::Imo, &changed).is_some();
            prop_assert!(seen || weight % 2 == 0 || weight % 5 == 0);
        }

        #[test]
        fn checking_any_text_never_panics(text in ".{0,40}", kind in select(RegistrationKind::ALL)) {
            let _ = (check(kind, &text), kind_by_shape(&text));
        }
    }
}
