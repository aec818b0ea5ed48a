//! Names inside the text of another name or of a note: `Ilo Varnek (original script: Ило Варнек), born 1960`.

use model::identity::country::code_of;

use crate::prose::{has_digit, one_line};

/// What introduces another name, in lower case.
const MARKERS: [&str; 9] =
    ["a.k.a.", "a.k.a ", "f.k.a.", "aka ", "also known as ", "script:", "arabic:", "name of ", "under the name "];

/// Words that describe a name and are no part of one.
const DESCRIPTIONS: [&str; 9] =
    ["name", "individual", "entity", "national", "spelling", "listed", "alias", "passport", "formerly"];

/// Splits at the semicolons that are outside parentheses.
pub fn separate(text: &str) -> Vec<&str> {
    let balanced = text.matches('(').count() == text.matches(')').count();
    let mut depth = 0;
    let parts = text.split(|c| {
        depth += i32::from(c == '(') - i32::from(c == ')');
        c == ';' && (depth <= 0 || !balanced)
    });
    parts.map(str::trim).collect()
}

/// The names within the text of a name. An organisation's parentheses count only if they announce or quote a name.
pub fn within(text: &str, person: bool) -> Vec<String> {
    if !person && at_marker(text).is_none() && !text.contains("(\"") {
        return Vec::new();
    }
    let (outside, parentheticals) = parentheses(text);
    let outside = outside.split(" born ").next().unwrap_or("");
    let (main, other) = at_marker(outside).unwrap_or((outside, ""));
    let mut names: Vec<String> =
        main.split(" son of ").take(1).chain([main]).chain(other.split(';')).map(tidy).collect();
    for parenthetical in parentheticals {
        let after_marker = at_marker(parenthetical).map(|(_, names)| names);
        for name in after_marker.unwrap_or(parenthetical).split(';').map(tidy).filter(|name| is_name(name, person)) {
            let variant = person && name.is_ascii() && !name.contains(' ');
            // In `Ilo Varnek (Warnek)` the word replaces the one before it.
            if variant && let Some((left, right)) = text.split_once(&format!(" ({parenthetical})")) {
                let left = left.rsplit_once(' ').map_or("", |(left, _)| left);
                names.push(tidy(&parentheses(&format!("{left} {name}{right}")).0));
            }
            if !variant || after_marker.is_some() {
                names.push(name);
            }
        }
    }
    names.dedup();
    names.retain(|name| !name.is_empty() && *name != tidy(text));
    names
}

/// The names that a note on an alias or a document announces, or lists in parentheses.
pub fn in_note(note: &str) -> Vec<String> {
    let after_marker = at_marker(note).and_then(|(_, rest)| rest.split([',', '(', ')']).next());
    let after_marker = after_marker.and_then(|rest| rest.split(". Issued").next());
    let listed = parentheses(note).1.into_iter().filter(|parenthetical| parenthetical.contains(';'));
    let names = after_marker.into_iter().chain(listed).flat_map(|names| names.split(';')).map(tidy);
    names.filter(|name| is_name(name, true)).collect()
}

/// The text outside parentheses, and the content of each pair.
fn parentheses(mut text: &str) -> (String, Vec<&str>) {
    let (mut outside, mut parentheticals) = (String::new(), Vec::new());
    while let Some((left, rest)) = text.split_once('(') {
        let (parenthetical, right) = rest.split_once(')').unwrap_or((rest, ""));
        outside.push_str(left);
        parentheticals.push(parenthetical);
        text = right;
    }
    (outside + text, parentheticals)
}

/// The text before and after a marker that begins a word.
fn at_marker(text: &str) -> Option<(&str, &str)> {
    let lower = text.to_ascii_lowercase();
    MARKERS.iter().find_map(|marker| {
        let (at, _) = lower.match_indices(marker).find(|(at, _)| *at == 0 || lower[..*at].ends_with([' ', '(']))?;
        // "Aka" is also a name, so only the lower-case form is a marker.
        (*marker != "aka " || text[at..].starts_with(marker)).then(|| (&text[..at], &text[at + marker.len()..]))
    })
}

fn tidy(text: &str) -> String {
    one_line(text.trim_matches([' ', ',', ':', '.', '"', '“', '”']))
}

fn is_name(text: &str, person: bool) -> bool {
    let first = text.split(' ').next().unwrap_or("");
    !(first.chars().all(char::is_lowercase)
        || person && has_digit(text)
        || text.contains(':')
        || code_of(text).is_some()
        || person && text.to_lowercase().split(' ').any(|word| DESCRIPTIONS.contains(&word)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_extracted_from_the_comments_around_them() {
        for (text, expected) in [
            ("Ilo Varnek", ""),
            ("Ilo Aka Varnek", ""),
            ("Ilo Varnek (BIRTH NAME)", "Ilo Varnek"),
            ("(Sheikh) Ilo Varnek", "Ilo Varnek"),
            ("Ilo Varnek (Warnek)", "Ilo Varnek|Ilo Warnek"),
            ("Ilo Varnek (original script: Ило Варнек)", "Ilo Varnek|Ило Варнек"),
            ("Ило Варнек (Ilo Varnek; Ilo Warnek)", "Ило Варнек|Ilo Varnek|Ilo Warnek"),
            ("Ilo Varnek, born 1 Jan. 1953 (Oman passport no.100200)", "Ilo Varnek"),
        ] {
            assert_eq!(within(text, true).join("|"), expected, "{text}");
        }
        assert_eq!(within("Quill Ltd (a.k.a. QL; Quill Air)", false), ["Quill Ltd", "QL", "Quill Air"]);
        assert!(within("Quill (Far East) Ltd", false).is_empty());
    }
}
