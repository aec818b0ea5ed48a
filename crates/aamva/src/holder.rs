//! Takes the holder and the card's own details from the elements.

use crate::header::Header;
use crate::split::{Fields, Splits};
use crate::{Card, Date, Flaw, Issuer, Sex};

const NAME_BYTES_MAX: usize = 200;
const NUMBER_BYTES_MAX: usize = 25;
/// The maximum number of splits (ways to divide the text into elements) to read. Splits that differ only in elements
/// that a [`Card`] does not store count as one.
const READINGS_MAX: usize = 64;
/// What a card that never expires has as its date.
const NO_EXPIRY: [&str; 4] = ["00000000", "99999999", "12319999", "99991231"];
/// The elements that would contradict one another if they came twice.
const SINGLE: [&str; 9] = ["DAA", "DAB", "DAC", "DAD", "DAQ", "DBA", "DBB", "DCS", "DCT"];

pub(crate) fn is_placeholder(value: &str) -> bool {
    matches!(value, "" | "NONE" | "UNAVL" | "UNAVAIL" | "UNAVAILABLE")
}

/// Whether a value consists only of letters, the punctuation of names, and ordinals such as `3RD`.
pub(crate) fn is_name(value: &str) -> bool {
    let is_ordinal = |word: &str| {
        matches!(
            word.as_bytes(),
            [b'1'..=b'9', b'S', b'T'] | [b'1'..=b'9', b'N' | b'R', b'D'] | [b'1'..=b'9', b'T', b'H']
        )
    };
    let is_letter = |c: char| c.is_alphabetic() || "-'’`./()".contains(c) || ('\u{300}'..='\u{36f}').contains(&c);
    value.split([' ', ',', '$', '@']).all(|word| word.chars().all(is_letter) || is_ordinal(word))
}

/// The parts as one name; `None` if it has no letter.
pub(crate) fn name_of(parts: &[&str]) -> Option<String> {
    let words =
        parts.iter().flat_map(|part| part.split(|c: char| c.is_whitespace() || c.is_control() || ",$@|".contains(c)));
    let name = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ");
    (name.contains(char::is_alphabetic) && name.len() <= NAME_BYTES_MAX).then_some(name)
}

/// A card's number without asterisks. Some numbers are derived from the name, and pad a short name with asterisks.
pub(crate) fn number_of(value: &str) -> Option<String> {
    let is_valid = value.len() <= NUMBER_BYTES_MAX
        && value.bytes().all(|byte| byte.is_ascii_alphanumeric() || b" -*.".contains(&byte))
        && value.bytes().any(|byte| byte.is_ascii_digit());
    is_valid.then(|| value.replace('*', "").trim().to_string())
}

pub(crate) fn add(list: &mut Vec<String>, item: String) {
    if !list.contains(&item) {
        list.push(item);
    }
}

/// The first of these elements that has a value.
fn value<'a>(fields: &Fields<'a>, ids: &[&str]) -> Option<&'a str> {
    let of = |id: &&str| fields.iter().find(|(field_id, value)| field_id == id && !is_placeholder(value));
    ids.iter().find_map(of).map(|(_, value)| *value)
}

fn has(fields: &Fields<'_>, ids: &[&str]) -> bool {
    fields.iter().any(|(id, _)| ids.contains(id))
}

/// The number of mandatory elements that are missing. A given name may be empty.
pub(crate) fn missing(fields: &Fields<'_>) -> usize {
    let needed: [&[&str]; 3] = [&["DAA", "DCS", "DAB"], &["DAQ"], &["DBB"]];
    let absent = [!has(fields, &["DAA", "DAC", "DCT"]), !has(fields, &["DBA"])];
    needed.iter().map(|ids| value(fields, ids).is_none()).chain(absent).filter(|is_missing| *is_missing).count()
}

/// Reads a full name that is written as `FAMILY,FIRST,MIDDLE,SUFFIX` or in spoken order. Puts the given names first.
pub(crate) fn full_name(value: &str) -> Option<String> {
    let parts: Vec<&str> = value.split([',', '$', '@']).map(str::trim).collect();
    let is_suffix = |part: &str| ["JR", "SR", "II", "III", "IV", "2ND", "3RD"].contains(&part.trim_end_matches('.'));
    let given =
        parts.iter().enumerate().skip(1).filter(|(at, part)| !(is_placeholder(part) || *at > 1 && is_suffix(part)));
    name_of(&Vec::from_iter(given.map(|(_, part)| *part).chain(parts.first().copied())))
}

/// The given names. Some issuers write them twice, in `DCT` and in `DAC` and `DAD`, so repeats are dropped.
fn given_names(fields: &Fields<'_>) -> String {
    let mut words: Vec<&str> = Vec::new();
    for part in ["DCT", "DAC", "DAD"].into_iter().filter_map(|id| value(fields, &[id])) {
        let new = part.split([' ', ',']).filter(|word| !is_placeholder(word) && !words.contains(word));
        words.extend(Vec::from_iter(new));
    }
    words.join(" ")
}

fn names(fields: &Fields<'_>) -> Vec<String> {
    let given = given_names(fields);
    let from_parts = ["DCS", "DAB"].map(|id| name_of(&[&given, value(fields, &[id])?]));
    let whole = value(fields, &["DAA"]).and_then(full_name);
    // If there is a full name, a separate family name without given names is not another reading.
    let from_parts = from_parts.into_iter().flatten().filter(|_| whole.is_none() || !given.is_empty());
    Vec::from_iter(from_parts).into_iter().chain(whole).collect()
}

fn aliases(fields: &Fields<'_>, version: Option<u8>) -> Vec<String> {
    let is_version_1 = version.is_some_and(|version| version <= 1);
    let (family, given) = if is_version_1 { ("DBO", "DBP") } else { ("DBN", "DBG") };
    let whole = value(fields, &["DBN"]).filter(|_| is_version_1).and_then(full_name);
    let (other_family, other_given) = (value(fields, &[family]), value(fields, &[given]));
    let of_whole = value(fields, &["DAA"]).and_then(|name| name.split_once([',', '$', '@']));
    let own_family = value(fields, &["DCS", "DAB"]).or(of_whole.map(|(family, _)| family));
    let own_given = of_whole.map_or_else(|| given_names(fields), |(_, given)| given.to_string());
    let pairs = [(other_given, other_family), (Some(&*own_given), other_family), (other_given, own_family)];
    let named = pairs.into_iter().filter_map(|(given, family)| name_of(&[given?, family?]));
    whole.into_iter().chain(named).collect()
}

/// Reads a date element, ignoring any remains of a damaged separator after the digits.
fn date(fields: &Fields<'_>, id: &str) -> Option<Date> {
    let value = value(fields, &[id])?;
    Date::read(value.split(|c: char| !c.is_ascii_digit() && !"-/".contains(c)).next()?)
}

/// Builds the card from the likeliest split, and adds the names and numbers that the other splits give.
pub(crate) fn card(header: &Header<'_>, splits: &Splits<'_>) -> Card {
    let flaws = splits.flaws.iter().copied().collect();
    let mut card = Card { issuer: header.issuer, is_enhanced: header.is_enhanced, flaws, ..Card::default() };
    let Some(first) = splits.all.first() else { return card };
    card.issuer = card.issuer.or_else(|| Issuer::from_code(value(first, &["DCG"])?));
    (card.birth_date, card.expiry) = (date(first, "DBB"), date(first, "DBA"));
    card.sex = value(first, &["DBC"]).and_then(Sex::read);
    card.is_truncated = ["DDE", "DDF", "DDG"].iter().any(|id| value(first, &[id]) == Some("T"));
    let never_expires = has(first, &["DBA"]) && value(first, &["DBA"]).is_none_or(|date| NO_EXPIRY.contains(&date));
    let is_repeated =
        |(id, one): &(&str, &str)| SINGLE.contains(id) && first.iter().any(|it| it.0 == *id && it.1 != *one);
    let mut name_parts = ["DAA", "DAB", "DAC", "DAD", "DCS", "DCT"].into_iter().filter_map(|id| value(first, &[id]));
    let found = [
        (Flaw::Expiry, card.expiry.is_none() && !never_expires),
        (Flaw::Name, !has(first, &["DAA", "DAC", "DCT"]) || !name_parts.all(is_name)),
        (Flaw::Several, first.iter().any(is_repeated)),
    ];
    card.flaws.extend(found.into_iter().filter(|(_, is_found)| *is_found).map(|(flaw, _)| flaw));
    let mut seen = Vec::new();
    for fields in &splits.all {
        // Most splits differ only in elements that are not kept.
        let is_kept = |id: &str| SINGLE.contains(&id) || ["DBG", "DBN", "DBO", "DBP", "DDO"].contains(&id);
        let kept: Fields<'_> = fields.iter().copied().filter(|(id, _)| is_kept(id)).collect();
        if seen.contains(&kept) {
            continue;
        }
        if seen.len() == READINGS_MAX || (date(&kept, "DBB"), date(&kept, "DBA")) != (card.birth_date, card.expiry) {
            card.flaws.insert(Flaw::Ambiguous);
            break;
        }
        names(&kept).into_iter().for_each(|name| add(&mut card.names, name));
        aliases(&kept, header.version).into_iter().for_each(|name| add(&mut card.aliases, name));
        value(&kept, &["DAQ"]).and_then(number_of).into_iter().for_each(|number| add(&mut card.numbers, number));
        card.is_enhanced |= value(&kept, &["DDO"]).is_some_and(|flag| flag.starts_with(['1', 'Y']));
        seen.push(kept);
    }
    card.aliases.retain(|alias| !card.names.contains(alias));
    card
}
