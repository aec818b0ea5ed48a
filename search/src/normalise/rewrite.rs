//! Alternative spellings of a name that undo the conventions of airlines and passports. They are
//! tried in addition to the name as written, so a wrong guess loses no match.

use std::borrow::Cow;

use model::base::limits::NAME_CHARS_MAX;

use crate::normalise::common::is_alphabetic;
use crate::normalise::text::{cut, has_pair, without_end};
use crate::tables::frozen::Tables;

/// Titles that reservation systems join to the given name. No ordinary name ends in one of the first four.
const TITLES: [&str; 16] = [
    "MSTR", "MISS", "MRS", "MR", "MASTER", "PROF", "CAPT", "MLLE", "CHD", "INF", "MME", "REV", "SIR", "DR", "MS", "MX",
];
const UNMISTAKABLE_TITLES: usize = 4;
const GENERATIONS: [&str; 7] = ["III", "II", "IV", "JNR", "SNR", "JR", "SR"];
/// ICAO Doc 9303 part 3, section 6 C, longest first.
const ARABIC: [(&str, char); 42] = [
    ("XAA", 'آ'),
    ("XAE", 'أ'),
    ("XAH", 'ة'),
    ("XAY", 'ى'),
    ("XDH", 'ذ'),
    ("XDZ", 'ض'),
    ("XGG", 'گ'),
    ("XKH", 'خ'),
    ("XKK", 'ک'),
    ("XSH", 'ش'),
    ("XSS", 'ص'),
    ("XTA", 'ة'),
    ("XTH", 'ث'),
    ("XTT", 'ط'),
    ("XYA", 'ی'),
    ("XZZ", 'ظ'),
    ("XC", 'چ'),
    ("XE", 'ء'),
    ("XH", 'ح'),
    ("XI", 'ئ'),
    ("XJ", 'ژ'),
    ("A", 'ا'),
    ("B", 'ب'),
    ("D", 'د'),
    ("E", 'ع'),
    ("F", 'ف'),
    ("G", 'غ'),
    ("H", 'ه'),
    ("I", 'إ'),
    ("J", 'ج'),
    ("K", 'ك'),
    ("L", 'ل'),
    ("M", 'م'),
    ("N", 'ن'),
    ("P", 'پ'),
    ("Q", 'ق'),
    ("R", 'ر'),
    ("S", 'س'),
    ("T", 'ت'),
    ("W", 'و'),
    ("Y", 'ي'),
    ("Z", 'ز'),
];

/// Further spellings of a person's name: at most seven.
pub(crate) fn of_person(name: &str, tables: &Tables) -> Vec<String> {
    let name = cut(name.trim(), NAME_CHARS_MAX).to_uppercase();
    let mut all = airline(&name);
    if has_pair(&name, &[*b"XX"]) && (name.contains("NXX") || name.contains("UXX")) {
        all.push(name.replace("NXX", "N").replace("UXX", "U"));
    }
    all.extend(arabic(&name));
    // Every compound that is respelt has `DI` or `EE`.
    if !name.is_ascii() || has_pair(&name, &[*b"DI", *b"EE"]) {
        all.extend(super::apart::respelt(&name, tables));
    }
    if has_pair(&name, &[*b"LV", *b"NV", *b"YU", *b"AB"]) {
        let words = name.split_inclusive(|c: char| !is_alphabetic(c)).map(|word| respelt(word, tables));
        all.extend(Some(words.collect::<String>()).filter(|other| *other != name));
    }
    all
}

/// `LV` and `LYU` are passport spellings of Lü, so they become `LU`, as Lü does when it is folded. `ABOURACHID` becomes
/// `ABU RACHID`, unless the whole word is an attested name.
fn respelt<'a>(piece: &'a str, tables: &Tables) -> Cow<'a, str> {
    let (word, separator) = piece.split_at(piece.trim_end_matches(|c: char| !is_alphabetic(c)).len());
    let kunya = ["ABOU", "ABU"].iter().find_map(|prefix| word.strip_prefix(prefix)).filter(|rest| rest.len() >= 4);
    match (word, kunya) {
        ("LV" | "LYU", _) => format!("LU{separator}").into(),
        ("NV" | "NYU", _) => format!("NU{separator}").into(),
        (_, Some(rest)) if !tables.is_attested(&word.to_lowercase()) => format!("ABU {rest}{separator}").into(),
        _ => piece.into(),
    }
}

fn without<'a>(text: &'a str, suffix: &str) -> Option<&'a str> {
    without_end(text, suffix).map(str::trim_end).filter(|rest| rest.len() >= 2)
}

/// `MOOREJR/KEVINMR` is `MOORE, KEVIN`.
fn airline(name: &str) -> Vec<String> {
    let Some((family, given)) = name.split_once('/').filter(|(family, _)| family.len() >= 2) else {
        let last = name.rsplit(' ').next().unwrap_or_default();
        let title = TITLES[..UNMISTAKABLE_TITLES].iter().find(|title| without(last, title).is_some());
        return title.and_then(|title| without(name, title)).map(str::to_string).into_iter().collect();
    };
    let given = TITLES.iter().find_map(|title| without(given, title)).unwrap_or(given);
    let given = without(given, "JR").unwrap_or(given);
    let families = GENERATIONS.iter().filter_map(|suffix| without(family.trim(), suffix));
    std::iter::once(family).chain(families).map(|family| format!("{family}, {given}")).collect()
}

/// Decodes the passport transliteration of Arabic: `MXHMD` is `محمد`. None unless the name has an escape and all of it can
/// be decoded.
fn arabic(name: &str) -> Option<String> {
    let (mut rest, mut letters) = (Some(name).filter(|name| name.contains('X'))?, Vec::new());
    while !rest.is_empty() {
        let mut table = ARABIC.iter().chain(&[("U", 'ؤ'), (" ", ' '), (",", ',')]);
        let (after, letter) = table.find_map(|(latin, letter)| Some((rest.strip_prefix(latin)?, *letter)))?;
        letters.push(letter);
        rest = after;
    }
    // A doubled letter stands for one letter with a shadda, the Arabic mark for doubling.
    letters.dedup();
    Some(letters.into_iter().collect::<String>().replace("اله", "الله"))
}
