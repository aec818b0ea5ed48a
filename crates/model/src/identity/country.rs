//! Countries: ISO 3166-1 codes and the names used in lists, so that `Korea, North`, `KP` and `PRK` match.
//!
//! The table is `data/countries.csv`: alpha-3, alpha-2, English name and `|`-separated variants, without a header and
//! without quotes, since no cell holds a comma. Beside ISO 3166-1 it holds Kosovo (`XKX`) and the codes that passports
//! carry for organisations and for holders without a country (ICAO Doc 9303 part 3). Assumes a text is a whole country name: order of words,
//! case, accents and punctuation do not matter, `St` is `Saint`, and a demonym (`Syrian`) stands for its country.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

const TABLE: &str = include_str!("../../data/countries.csv");

/// ICAO Doc 9303 part 3 codes for British nationals who are not full citizens. All have the same issuing state.
const BRITISH: [&str; 5] = ["GBD", "GBN", "GBO", "GBP", "GBS"];

/// The parsed country table. Immutable once loaded.
struct Table {
    /// From folded code, name or variant to alpha-3.
    codes: BTreeMap<String, &'static str>,
    /// The entries of `codes` that have at most four letters, keyed by [`packed`] for fast lookup.
    short: BTreeMap<u32, &'static str>,
    /// From alpha-3 to the English name.
    names: BTreeMap<&'static str, &'static str>,
}

static COUNTRIES: LazyLock<Table> = LazyLock::new(|| {
    let mut table = Table { codes: BTreeMap::new(), short: BTreeMap::new(), names: BTreeMap::new() };
    for (alpha3, alpha2, name, variants) in rows() {
        table.names.insert(alpha3, name);
        for text in [alpha3, alpha2, name].into_iter().chain(variants.split('|')).filter(|text| !text.is_empty()) {
            // The first row with a given text wins. A test checks that no two rows share one.
            table.codes.entry(fold(text)).or_insert(alpha3);
        }
    }
    table.codes.extend(BRITISH.map(|code| (fold(code), "GBR")));
    table.short = table.codes.iter().filter_map(|(text, code)| Some((packed(text)?, *code))).collect();
    table
});

/// A text of up to four ASCII letters as a number, whatever their case. Nearly every text is such a code.
fn packed(text: &str) -> Option<u32> {
    let is_short = text.len() <= 4 && text.bytes().all(|byte| byte.is_ascii_alphabetic());
    is_short.then(|| text.bytes().fold(0, |all, byte| (all << 8) | u32::from(byte.to_ascii_lowercase())))
}

pub(crate) fn rows() -> impl Iterator<Item = (&'static str, &'static str, &'static str, &'static str)> {
    TABLE.lines().filter_map(|line| {
        let mut cells = line.splitn(4, ',');
        Some((cells.next()?, cells.next()?, cells.next()?, cells.next()?))
    })
}

/// The alpha-3 code of a country given by alpha-3, alpha-2, name or a variant of the name.
pub fn code_of(text: &str) -> Option<&'static str> {
    // No country name is longer or looks like a number, so hostile input and document numbers are rejected cheaply.
    let is_number = text.bytes().all(|it| it.is_ascii_alphanumeric()) && text.bytes().any(|it| it.is_ascii_digit());
    if text.len() > 200 || is_number {
        return None;
    }
    packed(text).map_or_else(|| COUNTRIES.codes.get(&fold(text)), |code| COUNTRIES.short.get(&code)).copied()
}

/// The code of a British national who is not a British citizen, if a text is one.
pub fn british_class(text: &str) -> Option<&'static str> {
    BRITISH.into_iter().find(|code| code.eq_ignore_ascii_case(text.trim_matches(|it: char| !it.is_alphanumeric())))
}

/// Like [`code_of`], but it keeps a [`british_class`], since entry rules treat those nationals differently.
pub fn nationality_of(text: &str) -> Option<&'static str> {
    british_class(text).or_else(|| code_of(text))
}

/// Whether documents of two countries may share an issuer. A territory's documents often carry its state's code, and an
/// unknown country contradicts none.
pub fn may_be_one_issuer(one: &str, other: &str) -> bool {
    let state = |text| match code_of(text)? {
        "HKG" | "MAC" => Some("CHN"),
        "ASM" | "GUM" | "MNP" | "PRI" | "VIR" => Some("USA"),
        "AIA" | "BMU" | "CYM" | "FLK" | "GGY" | "GIB" | "IMN" | "JEY" | "MSR" | "SHN" | "TCA" | "VGB" => Some("GBR"),
        "ABW" | "ANT" | "BES" | "CUW" | "SXM" => Some("NLD"),
        "GLP" | "GUF" | "MTQ" | "MYT" | "NCL" | "PYF" | "REU" => Some("FRA"),
        "FRO" | "GRL" => Some("DNK"),
        "UNK" => Some("XKX"),
        code => Some(code).filter(|code| !code.starts_with("XX")),
    };
    state(one).zip(state(other)).is_none_or(|(one, other)| one == other)
}

/// The English name of an alpha-3 code.
pub fn name_of(code: &str) -> Option<&'static str> {
    COUNTRIES.names.get(code.trim().to_ascii_uppercase().as_str()).copied()
}

/// Every alpha-3 code of the table with its name, in the order of the codes.
pub fn all() -> impl Iterator<Item = (&'static str, &'static str)> {
    COUNTRIES.names.iter().map(|(code, name)| (*code, *name))
}

/// The sorted words of a text without accents, case and stop words: `Congo, Democratic Republic of the` and `Democratic
/// Republic of the Congo` give the same result.
fn fold(text: &str) -> String {
    if text.bytes().all(|byte| byte.is_ascii_alphabetic()) {
        return text.to_ascii_lowercase();
    }
    let plain: String = text
        .nfkd()
        .filter(|c| !is_combining_mark(*c) && !matches!(c, '\'' | '\u{2019}' | '\u{2018}' | '`' | '.'))
        .flat_map(char::to_lowercase)
        .collect();
    let mut words: Vec<&str> = plain.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    if words.len() > 1 {
        // Alone, `AND` is Andorra and `ST` is Sao Tome and Principe.
        words.retain(|word| !matches!(*word, "the" | "of" | "and"));
        words.iter_mut().filter(|word| **word == "st").for_each(|word| *word = "saint");
    }
    words.sort_unstable();
    words.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_is_complete_and_unambiguous() {
        let mut seen: BTreeMap<String, &str> = BTreeMap::new();
        let mut iso = 0;
        for (alpha3, alpha2, name, variants) in rows() {
            assert_eq!(alpha3.len(), 3, "{alpha3}");
            assert!(alpha2.is_empty() || alpha2.len() == 2, "{alpha3}");
            iso += usize::from(!alpha2.is_empty());
            for text in [alpha3, alpha2, name].into_iter().chain(variants.split('|')).filter(|text| !text.is_empty()) {
                assert_eq!(code_of(text), Some(alpha3), "{text}");
                if let Some(other) = seen.insert(fold(text), alpha3) {
                    assert_eq!(other, alpha3, "`{text}` names both");
                }
            }
        }
        assert_eq!(rows().count(), TABLE.lines().count(), "every line has its four cells");
        assert_eq!(iso, 250, "249 entries of ISO 3166-1 and Kosovo");
    }

    #[test]
    fn the_codes_that_passports_carry_are_known() {
        for (text, code) in
            [("D", "DEU"), ("D<<", "DEU"), ("RKS", "XKX"), ("GBD", "GBR"), ("gbn", "GBR"), ("GBO", "GBR")]
        {
            assert_eq!(code_of(text), Some(code), "{text}");
        }
        for code in ["EUE", "UNO", "UNA", "XOM", "XPO", "XXA", "XXB", "XXC", "XXX"] {
            assert_eq!(code_of(code), Some(code));
        }
        let is_country_code = |code: &&str| rows().any(|(alpha3, alpha2, ..)| [alpha3, alpha2].contains(code));
        assert!(!BRITISH.iter().any(is_country_code), "no country has such a code");
    }

    #[test]
    fn resolves_country_names_used_in_lists() {
        for (text, code) in [
            ("Korea, North", "PRK"),
            ("Democratic People's Republic of Korea", "PRK"),
            ("Korea, South", "KOR"),
            ("Korea (the Republic of)", "KOR"),
            ("Russia", "RUS"),
            ("BURMA", "MMR"),
            ("Iran (Islamic Republic of)", "IRN"),
            ("Syria", "SYR"),
            ("Cote d Ivoire", "CIV"),
            ("Côte d’Ivoire", "CIV"),
            ("Congo, Democratic Republic of the", "COD"),
            ("Congo, Republic of the", "COG"),
            ("Kosovo", "XKX"),
            ("Palestinian", "PSE"),
            ("St. Lucia", "LCA"),
            ("ST", "STP"),
            ("AND", "AND"),
            ("Turkiye", "TUR"),
            ("us", "USA"),
            ("U.S.A.", "USA"),
            ("The Gambia", "GMB"),
            ("Bahamas, The", "BHS"),
            ("deu", "DEU"),
            ("Bosnia & Herzegovina", "BIH"),
        ] {
            assert_eq!(code_of(text), Some(code), "{text}");
        }
        for text in ["", " ", "Atlantis", "republic of", &"x".repeat(100_000)] {
            assert_eq!(code_of(text), None);
        }
    }

    #[test]
    fn a_code_has_its_name() {
        assert_eq!(name_of("PRK"), Some("North Korea"));
        assert_eq!(name_of("xkx"), Some("Kosovo"));
        assert_eq!(name_of("KP"), None);
        assert!(all().all(|(code, name)| code_of(name) == Some(code)));
    }
}
