//! Alternative spellings of any name: repaired, in a single script, in simplified Chinese, or split into the several
//! names that it contains. Queries and records both get them, in addition to the name as written.

use model::base::limits::NAME_CHARS_MAX;

use crate::normalise::common::is_alphabetic;
use crate::normalise::script::{self, Script};
use crate::normalise::text::cut;
use crate::normalise::{joiners, repair};
use crate::tables::frozen::Tables;

/// The most names taken from one text.
const PARTS_MAX: usize = 8;
/// Words that separate the names of a list.
const BETWEEN_NAMES: [&str; 3] = ["or", "/", "@"];
/// Latin letters, and the look-alikes in two other scripts that they are typed in place of.
const CYRILLIC: [&str; 2] = ["abcehijkmopstxyïë", "авсеніјкморѕтхуїё"];
const GREEK: [&str; 2] = ["abehikmnoptuvxyzáéíó", "αβεηικμνορτυνχυζάέίό"];

/// The further spellings of a name.
pub(crate) fn of(name: &str, tables: &Tables) -> Vec<String> {
    let name = cut(name, NAME_CHARS_MAX);
    if name.bytes().all(|byte| byte.is_ascii_alphabetic() || byte == b' ') && count(name, b' ') < 3 {
        return joiners::names(name, tables);
    }
    let repaired = repair::repaired(name).or_else(|| repair::guessed(name));
    let meant = repaired.as_deref().unwrap_or(name);
    let joined = joiners::names(meant, tables);
    let mut all = if joined.is_empty() { parts(meant) } else { Vec::new() };
    for name in joined {
        all.extend(Some(parts(&name)).filter(|parts| !parts.is_empty()).unwrap_or_else(|| vec![name]));
    }
    all.truncate(PARTS_MAX);
    if !meant.is_ascii() {
        all.extend(in_one_script(meant));
        if meant.chars().any(|c| tables.simplified(c) != c) {
            all.push(meant.chars().map(|c| tables.simplified(c)).collect());
        }
    }
    all.extend(repaired);
    all
}

fn count(text: &str, separator: u8) -> usize {
    text.bytes().filter(|byte| *byte == separator).count()
}

/// The names in `A / B` or `A, B, C`. A single word is taken for a part of one name.
fn parts(text: &str) -> Vec<String> {
    // A single comma or slash separates family and given names.
    let [by_comma, by_slash] = [b',', b'/'].map(|separator| count(text, separator) > 1 && !text.contains("/k/"));
    let separates =
        |c: char| matches!(c, ';' | '|' | '(' | ')' | '\n') || (c == ',' && by_comma) || (c == '/' && by_slash);
    let is_between = |word: &&str| {
        let word = word.trim_end_matches(['.', ':']);
        BETWEEN_NAMES.iter().any(|it| it.eq_ignore_ascii_case(word))
    };
    let mut parts = Vec::new();
    if !text.contains(separates) && !text.split_whitespace().any(|word| is_between(&word)) {
        return parts;
    }
    for piece in text.split(separates) {
        let words: Vec<&str> = piece.split_whitespace().collect();
        parts.extend(words.split(is_between).filter(|name| !name.is_empty()).map(|name| name.join(" ")));
    }
    let is_list = parts.len() > 1;
    parts.retain(|part| is_list && part.split(' ').filter(|word| word.chars().count() > 1).count() > 1);
    parts.truncate(PARTS_MAX);
    parts
}

/// Two spellings of a name whose words mix Latin with Cyrillic or Greek letters: one by their shapes, one by their
/// sounds.
fn in_one_script(name: &str) -> Vec<String> {
    // In lower case, a letter of no learned script may become Latin or Greek: `K` (kelvin) or `Ω` (ohm).
    let has = |scripts: &[Script]| name.chars().any(|c| scripts.contains(&Script::of(c)));
    let may_be_latin = |c: char| matches!(Script::of(c), Script::Latin | Script::Other) && is_alphabetic(c);
    if !name.contains(may_be_latin) || !has(&[Script::Cyrillic, Script::Greek, Script::Other]) {
        return Vec::new();
    }
    let table_of = |word: &str| {
        let other = word.chars().map(Script::of).find(|script| matches!(script, Script::Cyrillic | Script::Greek))?;
        let is_mixed = word.chars().any(|c| is_alphabetic(c) && Script::of(c) == Script::Latin);
        is_mixed.then_some(if other == Script::Greek { GREEK } else { CYRILLIC })
    };
    let name = name.to_lowercase();
    let words = || name.split_inclusive(|c: char| c.is_whitespace() || c == '-' || c == ',');
    if words().all(|word| table_of(word).is_none()) {
        return Vec::new();
    }
    let (mut by_looks, mut by_sounds) = (String::new(), String::new());
    for word in words() {
        let table = table_of(word);
        for c in word.chars() {
            let look_alike = table.and_then(|[latin, other]| latin.chars().zip(other.chars()).find(|it| it.0 == c));
            by_looks.push(look_alike.map_or(c, |it| it.1));
            if table.is_some() && is_alphabetic(c) { script::latin(c, &mut by_sounds) } else { by_sounds.push(c) }
        }
    }
    vec![by_looks, by_sounds]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_gives_the_names_that_it_may_stand_for() {
        for (text, expected) in [
            ("Ali Omar / Ali Umar / Said Nur", "Ali Omar|Ali Umar|Said Nur"),
            ("Ann Lee a.k.a. Ann Roe (Annie)", "Ann Lee|Ann Roe"),
            ("Kowalski vel Nowak", "Kowalski|Nowak"),
            ("Jose Maria Alias Garcia", ""),
            ("Mark Dunn, Paul Reed, Ian Shaw", "Mark Dunn|Paul Reed|Ian Shaw"),
            ("GARCIA LOPEZ, Maria Jose", ""),
            ("GARCIA LOPEZ/MARIA JOSE", ""),
            ("John / Smith", ""),
            ("Cергей Нeрсесов", "сергей нерсесов|cergey nersesov"),
            ("陳國華", "陈国华"),
            ("陈国华", ""),
        ] {
            assert_eq!(of(text, Tables::shared()).join("|"), expected, "{text}");
        }
    }
}
