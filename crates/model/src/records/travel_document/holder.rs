//! Checks whether the person presenting a document may be the holder in the issuer's record. The check is lenient,
//! because a mismatch sends the traveller to secondary. Names are compared in machine readable zone form (ICAO Doc 9303
//! part 3, section 6), ignoring word order and truncated or omitted words.
//!
//! It does not handle other transliterations of scripts that have no ICAO table (Arabic, Chinese), married names,
//! nicknames or typos. Unlike screening, it does not compare names phonetically.

use ::mrz::CyrillicLanguage::{Belarusian, Bulgarian, Macedonian, Russian, Serbian, Ukrainian};
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

use super::same_name::is_one_name;
use super::{ShownDocument, TravelDocument};
use crate::base::date::PartialDate;

/// Accented letters that issuers transliterate in either of two ways: `MUELLER` and `MULLER`.
const ONE_LETTER: [(&str, &str); 5] = [("AE", "A"), ("OE", "O"), ("UE", "U"), ("AA", "A"), ("XX", "")];

/// Whether the name or date of birth contradicts the issuer's record. A missing value is never a mismatch.
pub(super) fn differs(document: &TravelDocument, shown: &ShownDocument) -> bool {
    let born = document.birth_date.zip(shown.birth_date);
    let named = shown.holder.as_deref().filter(|_| !document.names.is_empty());
    born.is_some_and(|(one, other)| !may_be_one_date(one, other))
        || named.is_some_and(|name| !document.names.iter().any(|it| may_be_one_name(it, name) || is_one_name(it, name)))
}

/// Whether two dates may be the same day. Zones have two-digit years, so a centenarian reads as a child.
fn may_be_one_date(one: PartialDate, other: PartialDate) -> bool {
    let agree = |one: Option<u8>, other: Option<u8>| one.zip(other).is_none_or(|(one, other)| one == other);
    (one.year() - other.year()) % 100 == 0 && agree(one.month(), other.month()) && agree(one.day(), other.day())
}

/// Letters that national romanisations of Cyrillic use for one sound: `SERHII`, `SERGIY`, `SERGEI`.
const ONE_SOUND: [(&str, &str); 14] = [
    ("SHCH", "S"),
    ("SHT", "S"),
    ("SH", "S"),
    ("CH", "C"),
    ("TS", "C"),
    ("ZH", "Z"),
    ("KH", "H"),
    ("G", "H"),
    ("X", "KS"),
    ("Y", "I"),
    ("J", "I"),
    ("E", "I"),
    ("IA", "A"),
    ("IU", "U"),
];

fn may_be_one_name(one: &str, other: &str) -> bool {
    in_any_spelling(one, other, words_agree)
}

/// Whether the words of two names agree in the spelling of any language.
pub(super) fn in_any_spelling(one: &str, other: &str, agree: impl Fn(Vec<String>, Vec<String>) -> bool) -> bool {
    if !one.chars().chain(other.chars()).any(|c| ('\u{400}'..='\u{52f}').contains(&c)) {
        let plain = |name: &str| words(&name.replace('Đ', "Dj").replace('đ', "dj"));
        return agree(words(one), words(other)) || agree(plain(one), plain(other));
    }
    let by_sound = |word: String| {
        let mut letters = ONE_SOUND.iter().fold(word, |word, (from, to)| word.replace(from, to)).into_bytes();
        letters.dedup();
        String::from_utf8_lossy(&letters).into_owned()
    };
    [Russian, Ukrainian, Belarusian, Bulgarian, Serbian, Macedonian].into_iter().any(|language| {
        let romanised = |name: &str| {
            let latin = ::mrz::transliterate_cyrillic(&name.to_uppercase().nfc().collect::<String>(), language);
            words(&latin).into_iter().map(by_sound).collect()
        };
        agree(romanised(one), romanised(other))
    })
}

/// Whether every word of the shorter name occurs in the other, whole or truncated, or both have the same letters in the
/// same order.
fn words_agree(one: Vec<String>, other: Vec<String>) -> bool {
    // A name in a script that the zone cannot represent is not evidence of a mismatch.
    if one.is_empty() || other.is_empty() || one.concat() == other.concat() {
        return true;
    }
    let (fewer, more) = if one.len() <= other.len() { (one, other) } else { (other, one) };
    let occurs = |word: &String| {
        more.iter().any(|other_word| other_word.starts_with(word.as_str()) || word.starts_with(other_word.as_str()))
    };
    fewer.iter().all(occurs)
}

/// The words of a name as a zone writes them.
pub(super) fn words(name: &str) -> Vec<String> {
    let folded = |word: &str| ONE_LETTER.iter().fold(word.to_string(), |word, (two, one)| word.replace(two, one));
    // The encoder drops letters that ICAO's table lacks, such as those of Vietnamese, Romanian and Azerbaijani.
    let unmarked: String = name.nfkd().filter(|c| !is_combining_mark(*c)).collect();
    let written = ::mrz::encode_name_component(&unmarked.replace(['Ə', 'ə'], "A"));
    written.split('<').map(folded).filter(|word| !word.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_match_despite_transliteration_and_truncation() {
        for (one, other) in [
            ("Anna Maria Eriksson", "ANNA MARIA ERIKSSON"),
            ("Anna Maria Eriksson", "ERIKSSON ANNA"),
            ("Anna Maria Eriksson", "ANNA M ERIKS"),
            ("J\u{fc}rgen M\u{fc}ller", "JUERGEN MUELLER"),
            ("J\u{fc}rgen M\u{fc}ller", "JURGEN MULLER"),
            ("Nguyễn Văn Hải", "VAN HAI NGUYEN"),
            ("Đặng Thị Phương", "THI PHUONG DANG"),
            ("Ștefan Țurcanu", "STEFAN TURCANU"),
            ("Сергій Гончар", "SERHII HONCHAR"),
            ("Юлія Коваль", "YULIIA KOVAL"),
            ("Євген Щербак", "YEVHEN SHCHERBAK"),
            ("Мар'яна Їжакевич", "MARIANA YIZHAKEVYCH"),
            ("Христо Стоянов", "HRISTO STOYANOV"),
            ("Đorđe Petrović", "DJORDJE PETROVIC"),
            ("Sinead O'Connor", "SINEAD OCONNOR"),
            ("Pieter van den Berg", "PIETER VANDENBERG"),
            ("\u{418}\u{432}\u{430}\u{43d} \u{41f}\u{435}\u{442}\u{440}\u{43e}\u{432}", "IVAN PETROV"),
            ("\u{645}\u{62d}\u{645}\u{62f}", "MOHAMMED"),
        ] {
            assert!(may_be_one_name(one, other) && may_be_one_name(other, one), "{one} and {other}");
        }
        for (one, other) in [
            ("Сергій Гончар", "SERHII BONDAR"),
            ("Nguyễn Văn Hải", "VAN MINH NGUYEN"),
            ("Anna Eriksson", "ANNE ERIKSSON"),
            ("Ivan Petrov", "IVAN SIDOROV"),
            ("Anna Maria Eriksson", "MARIA BERG"),
        ] {
            assert!(!may_be_one_name(one, other) && !may_be_one_name(other, one), "{one} and {other}");
        }
    }

    #[test]
    fn dates_match_if_their_known_parts_agree() {
        let date = |text: &str| text.parse::<PartialDate>().expect(text);
        for (one, other, same) in [
            ("1974-08-12", "1974-08-12", true),
            ("1974-08-12", "1974", true),
            ("1974-08", "1974-08-30", true),
            ("1921-08-12", "2021-08-12", true),
            ("1974-08-12", "1974-08-13", false),
            ("1974-08-12", "1975-08-12", false),
            ("1974-08", "1974-09", false),
        ] {
            assert_eq!(may_be_one_date(date(one), date(other)), same, "{one} and {other}");
            assert_eq!(may_be_one_date(date(other), date(one)), same, "{other} and {one}");
        }
    }
}
