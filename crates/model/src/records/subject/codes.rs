//! National Crime Information Center codes that describe people and vehicles, as published by NIEM.

use crate::base::error::Invalid;

/// The codes of a field, with their meanings.
pub type Codes = [(&'static str, &'static str)];

/// Race (NCIC field RAC).
pub const RACES: &Codes = &[
    ("A", "Asian"),
    ("B", "black"),
    ("H", "Hispanic or Latino"),
    ("I", "American Indian"),
    ("P", "Native Hawaiian or other Pacific Islander"),
    ("U", "unknown"),
    ("W", "white"),
];

/// Eye colour (NCIC field EYE).
pub const EYES: &Codes = &[
    ("BLK", "black"),
    ("BLU", "blue"),
    ("BRO", "brown"),
    ("GRN", "green"),
    ("GRY", "gray"),
    ("HAZ", "hazel"),
    ("MAR", "maroon"),
    ("MUL", "of several colours"),
    ("PNK", "pink"),
    ("XXX", "unknown"),
];

/// Hair colour (NCIC field HAI).
pub const HAIR: &Codes = &[
    ("BLK", "black"),
    ("BLN", "blond or strawberry"),
    ("BLU", "blue"),
    ("BRO", "brown"),
    ("GRN", "green"),
    ("GRY", "gray or partially gray"),
    ("ONG", "orange"),
    ("PLE", "purple"),
    ("PNK", "pink"),
    ("RED", "red or auburn"),
    ("SDY", "sandy"),
    ("WHI", "white"),
    ("XXX", "unknown or bald"),
];

/// Skin tone (NCIC field SKN).
pub const SKIN: &Codes = &[
    ("ALB", "albino"),
    ("BLK", "black"),
    ("DBR", "dark brown"),
    ("DRK", "dark"),
    ("FAR", "fair"),
    ("LBR", "light brown"),
    ("LGT", "light"),
    ("MBR", "medium brown"),
    ("MED", "medium"),
    ("OLV", "olive"),
    ("RUD", "ruddy"),
    ("SAL", "sallow"),
    ("YEL", "yellow"),
];

/// Vehicle colour (NCIC field VCO).
pub const COLOURS: &Codes = &[
    ("AME", "amethyst"),
    ("BGE", "beige"),
    ("BLK", "black"),
    ("BLU", "blue"),
    ("BRO", "brown"),
    ("BRZ", "bronze"),
    ("CAM", "camouflage"),
    ("COM", "chrome"),
    ("CPR", "copper"),
    ("CRM", "cream"),
    ("DBL", "dark blue"),
    ("DGR", "dark green"),
    ("GLD", "gold"),
    ("GRN", "green"),
    ("GRY", "gray"),
    ("LAV", "lavender"),
    ("LBL", "light blue"),
    ("LGR", "light green"),
    ("MAR", "maroon"),
    ("MUL/COL", "of several colours"),
    ("MVE", "mauve"),
    ("ONG", "orange"),
    ("PLE", "purple"),
    ("PNK", "pink"),
    ("RED", "red"),
    ("SIL", "silver"),
    ("TAN", "tan"),
    ("TEA", "teal"),
    ("TPE", "taupe"),
    ("TRQ", "turquoise"),
    ("WHI", "white"),
    ("YEL", "yellow"),
];

/// The maximum number of feet in a height.
const FEET_MAX: u16 = 8;

/// What a code means.
pub fn meaning(codes: &Codes, code: &str) -> Option<&'static str> {
    codes.iter().find(|(known, _)| *known == code).map(|(_, meaning)| *meaning)
}

fn unknown(field: &str, codes: &Codes) -> Invalid {
    let codes: Vec<&str> = codes.iter().map(|(code, _)| *code).collect();
    Invalid::new(field, format!("unknown code; use one of {}", codes.join(", ")))
}

/// Checks an optional code.
pub(super) fn check_code(field: &str, value: Option<&str>, codes: &Codes) -> Result<(), Invalid> {
    match value {
        Some(code) if meaning(codes, code).is_none() => Err(unknown(field, codes)),
        _ => Ok(()),
    }
}

/// Checks a vehicle colour: one code, or two for a two-tone vehicle.
pub(super) fn check_colour(field: &str, value: Option<&str>) -> Result<(), Invalid> {
    let known = |code: &str| meaning(COLOURS, code).is_some();
    match value {
        Some(code) if !known(code) && !code.split_once('/').is_some_and(|(one, two)| known(one) && known(two)) => {
            Err(unknown(field, COLOURS))
        }
        _ => Ok(()),
    }
}

fn three_digits(value: &str) -> Option<u16> {
    let digits = value.len() == 3 && value.bytes().all(|byte| byte.is_ascii_digit());
    value.parse().ok().filter(|_| digits)
}

/// Checks a height (HGT): feet, and inches in two digits.
pub(super) fn check_height(field: &str, value: Option<&str>) -> Result<(), Invalid> {
    let is_height = |number: u16| (1..=FEET_MAX).contains(&(number / 100)) && number % 100 < 12;
    match value {
        Some(height) if !three_digits(height).is_some_and(is_height) => {
            Err(Invalid::new(field, "must be feet and inches in three digits: 510 is 5 feet 10 inches".into()))
        }
        _ => Ok(()),
    }
}

/// Checks a weight (WGT): pounds in three digits.
pub(super) fn check_weight(field: &str, value: Option<&str>) -> Result<(), Invalid> {
    match value {
        Some(weight) if three_digits(weight).is_none_or(|pounds| pounds == 0) => {
            Err(Invalid::new(field, "must be pounds in three digits, such as 165 or 098".into()))
        }
        _ => Ok(()),
    }
}

/// Checks a scar, mark or tattoo (SMT), such as `TAT R ARM`. There are hundreds of codes, so only the format is
/// checked.
pub(super) fn check_mark(field: &str, value: &str) -> Result<(), Invalid> {
    let is_allowed = |byte: u8| byte.is_ascii_uppercase() || byte.is_ascii_digit() || byte == b' ';
    if (3..=10).contains(&value.len()) && value.bytes().all(is_allowed) && value.trim() == value {
        return Ok(());
    }
    Err(Invalid::new(field, "must be a code of 3 to 10 capital letters, digits and blanks, such as TAT R ARM".into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn validates_height_weight_mark_and_colour_codes() {
        let height = |value| check_height("height", Some(value)).is_ok();
        for (value, fits) in [
            ("510", true),
            ("108", true),
            ("811", true),
            ("512", false),
            ("911", false),
            ("010", false),
            ("5'10", false),
        ] {
            assert_eq!(height(value), fits, "{value}");
        }
        let weight = |value| check_weight("weight", Some(value)).is_ok();
        for (value, fits) in
            [("165", true), ("098", true), ("98", false), ("000", false), ("+98", false), ("1650", false)]
        {
            assert_eq!(weight(value), fits, "{value}");
        }
        for (value, fits) in [("TAT R ARM", true), ("SC CHIN", true), ("tat r arm", false), ("TAT UPPER ARM", false)] {
            assert_eq!(check_mark("marks", value).is_ok(), fits, "{value}");
        }
        for (value, fits) in [("BLU", true), ("BLU/WHI", true), ("MUL/COL", true), ("BLUE", false), ("BLU/", false)] {
            assert_eq!(check_colour("colour", Some(value)).is_ok(), fits, "{value}");
        }
    }

    #[test]
    fn codes_are_unique_and_the_error_for_an_unknown_one_lists_them() {
        for codes in [RACES, EYES, HAIR, SKIN, COLOURS] {
            let in_order = codes.windows(2).all(|pair| pair[0].0 < pair[1].0);
            assert!(in_order, "{codes:?}");
            assert!(codes.iter().all(|(code, _)| check_code("code", Some(code), codes).is_ok()));
        }
        let error = check_code("eyes", Some("BLUE"), EYES).expect_err("unknown").to_string();
        assert!(error.starts_with("eyes: unknown code; use one of BLK, BLU,"), "{error}");
        assert_eq!((meaning(EYES, "HAZ"), meaning(HAIR, "HAZ")), (Some("hazel"), None));
    }
}
