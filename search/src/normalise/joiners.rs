//! Splits a text at the words that join two names of one party: `Jan Kowalski vel Nowak`, `Quill Ltd t/a Zephyr`.

use std::borrow::Cow;

use crate::tables::frozen::Tables;

/// The most names taken from one text.
const NAMES_MAX: usize = 8;

/// How a single word beside a joiner is interpreted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Single {
    /// A part of the name on the other side.
    Part,
    /// A name of its own.
    Whole,
    Either,
}

/// The joiners, in lower case and without dots or slashes. If one is a prefix of another, the longer comes first.
const JOINERS: [(Single, &str); 3] = [
    (
        Single::Whole,
        "dba|doing business as|trading as|ta|operating as|oa|handelnd als|handelend onder de naam|hodn|nom commercial",
    ),
    (
        Single::Either,
        "fka|nka|formerly known as|formerly|previously known as|previously|now known as|vormals|ehemals|anciennement|\
         voorheen|anteriormente|dawniej|ранее|раніше|原名",
    ),
    (
        Single::Part,
        "aka|also known as|known as|alias|vel|vulgo|recte|dit|dite|genannt|detto|detta|zwany|zwana|apodado|apodada|\
         conocido como|conocida como|conhecido como|conhecida como|née|nee|geb|geborene|geborener|z domu|rozená|urf|\
         он же|она же|псевдоним|урождённая|урожденная|він же|вона ж|псевдонім|الملقب|الملقبة|معروف به|ملقب به|عرف|\
         המכונה|उर्फ|化名",
    ),
];

/// Joiners that are also names, or words of names.
const ALSO_NAMES: [&str; 9] = ["aka", "alias", "vel", "dit", "dite", "nee", "geb", "detta", "urf"];
/// Joiners only if they are written with a slash.
const SLASHED: [&str; 2] = ["ta", "oa"];

/// Joiners that are written without a space before the next name. `化名` and `原名` also occur inside names.
const ATTACHED: &str = "又名|别名|別名|曾用名|又称|又稱|（化名|(化名|（原名|(原名|المعروف باسم |المعروفة باسم |\
    المعروف بـ|المعروف ب|المعروفة بـ|المعروفة ب|الملقب بـ|الملقب ب|الملقبة بـ|الملقبة ب";

/// Punctuation around a name or a joiner.
const EDGES: [char; 15] = ['(', ')', '[', ']', ',', ';', ':', '"', '“', '”', '（', '）', '，', '：', ' '];

/// The first word of each joiner.
pub(crate) fn first_words() -> impl Iterator<Item = &'static str> {
    let joiners = JOINERS.into_iter().flat_map(|(_, joiners)| joiners.split('|'));
    joiners.filter_map(|joiner| joiner.split(' ').next())
}

/// The names that joiners connect; none if the text has no joiner. A single word replaces the first or last word of the
/// name beside it, so `Jan Kowalski vel Nowak` gives `Jan Nowak`.
pub(crate) fn names(text: &str, tables: &Tables) -> Vec<String> {
    let text = detached(text);
    let mut inner = text.split_whitespace();
    let has_ends = inner.next().is_some() && inner.next_back().is_some();
    if !has_ends || !inner.any(|word| tables.joiner_starts.contains(key_of(word).as_str())) {
        return Vec::new();
    }
    let words = Vec::from_iter(text.split_whitespace());
    let (sides, singles) = split(&words);
    let mut names = Vec::new();
    let Some(&first_single) = singles.first() else { return names };
    let full = sides.iter().find(|side| side.len() > 1);
    for (side, single) in sides.iter().zip([first_single].into_iter().chain(singles.iter().copied())) {
        match (&side[..], full) {
            // Chinese, Japanese and Korean names have no spaces.
            ([word], Some(full)) if !word.contains(|c: char| c >= '\u{2e80}') => {
                if single != Single::Part {
                    names.push(word.to_string());
                }
                if single != Single::Whole {
                    names.push(format!("{} {word}", full[..full.len() - 1].join(" ")));
                    names.push(format!("{word} {}", full[1..].join(" ")));
                }
            }
            _ => names.push(side.join(" ")),
        }
    }
    names.retain(|name| name.contains(char::is_alphanumeric));
    names.truncate(NAMES_MAX);
    names
}

/// The text with its attached joiners as words.
fn detached(text: &str) -> Cow<'_, str> {
    let mut text = Cow::Borrowed(text);
    if text.contains(['名', '又', 'ب']) {
        for joiner in ATTACHED.split('|') {
            if text.contains(joiner) {
                text = Cow::Owned(text.replace(joiner, " a.k.a. "));
            }
        }
    }
    text
}

/// A word in the form of [`JOINERS`].
fn key_of(word: &str) -> String {
    word.trim_matches(EDGES).replace(['.', '/'], "").to_lowercase()
}

/// The words of each name, and the kind of each joiner between them.
fn split<'a>(words: &[&'a str]) -> (Vec<Vec<&'a str>>, Vec<Single>) {
    let keys = Vec::from_iter(words.iter().copied().map(key_of));
    let (mut sides, mut singles, mut start) = (Vec::new(), Vec::new(), 0);
    for at in 1..words.len() - 1 {
        if at > start
            && let Some((single, length)) = joiner(&keys[at..])
            && at + length < words.len()
            && is_used_as_joiner(&keys[at], &words[start..], at - start)
        {
            sides.push(trimmed(&words[start..at]));
            singles.push(single);
            start = at + length;
        }
    }
    sides.push(trimmed(&words[start..]));
    (sides, singles)
}

/// The joiner with which these words begin, and its number of words.
fn joiner(keys: &[String]) -> Option<(Single, usize)> {
    let first = keys.first().filter(|first| !first.is_empty())?;
    JOINERS.iter().filter(|(_, joiners)| joiners.contains(first.as_str())).find_map(|(single, joiners)| {
        let length = |joiner: &str| joiner.split(' ').count();
        let found = joiners.split('|').find(|it| it.split(' ').eq(keys.iter().take(length(it)).map(String::as_str)))?;
        Some((*single, length(found)))
    })
}

/// Whether the word at a position is meant as a joiner. One that is also a name must be set apart by punctuation or case,
/// or stand among enough words for two names.
fn is_used_as_joiner(key: &str, words: &[&str], at: usize) -> bool {
    let word = words[at];
    // A Norwegian legal form.
    if word == "Trading" && words.get(at + 1) == Some(&"AS") {
        return false;
    }
    if SLASHED.contains(&key) {
        return word.contains('/');
    }
    if !ALSO_NAMES.contains(&key) || word.contains(['.', '/', ':', '(']) {
        return true;
    }
    let has = |word: &str, case: fn(char) -> bool| word.contains(case);
    match (has(word, char::is_uppercase), has(word, char::is_lowercase)) {
        (true, true) => at > 1 && words.len() - at > 2,
        (false, _) if has(words[at - 1], char::is_uppercase) => true,
        _ => words.len() > 3,
    }
}

/// The words without the punctuation before the first and after the last.
fn trimmed<'a>(words: &[&'a str]) -> Vec<&'a str> {
    let mut words = words.to_vec();
    if let Some(first) = words.first_mut() {
        *first = first.trim_start_matches(EDGES);
    }
    if let Some(last) = words.last_mut() {
        *last = last.trim_end_matches(EDGES);
    }
    words.retain(|word| !word.is_empty());
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(text: &str) -> Vec<String> {
        super::names(text, Tables::shared())
    }

    #[test]
    fn joined_names_are_taken_apart() {
        for (text, expected) in [
            ("Jan Kowalski vel Adam Nowak", "Jan Kowalski|Adam Nowak"),
            ("Ann Lee Aka Ann Roe", "Ann Lee|Ann Roe"),
            ("DOE, John, a/k/a ROE, Jack", "DOE, John|ROE, Jack"),
            ("Ann Lee (also known as Ann Roe) n.k.a. Ann Dunn", "Ann Lee|Ann Roe|Ann Dunn"),
            ("Quill Ltd t/a Zephyr", "Quill Ltd|Zephyr"),
            ("Ann Lee D/B/A Zephyr Tours", "Ann Lee|Zephyr Tours"),
            ("Quill Ltd trading as Zephyr Tours", "Quill Ltd|Zephyr Tours"),
            ("Kowalski vel Nowak", "Kowalski|Nowak"),
            ("Иван Петров, он же Пётр Сидоров", "Иван Петров|Пётр Сидоров"),
            ("张伟又名李强", "张伟|李强"),
            ("张伟（化名李强）", "张伟|李强"),
            ("سمير حداد المعروف بأبو علي", "سمير حداد|أبو علي"),
            ("سمير حداد الملقب أبو علي", "سمير حداد|أبو علي"),
        ] {
            assert_eq!(names(text).join("|"), expected, "{text}");
        }
    }

    #[test]
    fn every_joiner_is_found_between_the_first_and_the_last_word() {
        for joiner in JOINERS.into_iter().flat_map(|(_, joiners)| joiners.split('|')) {
            assert_eq!(names(&format!("Lee {joiner}/ Roe")), ["Lee", "Roe"], "{joiner}");
        }
    }

    #[test]
    fn a_single_word_replaces_a_part_of_the_other_name() {
        for (text, expected) in [
            ("Jan Kowalski vel Nowak", "Jan Kowalski|Jan Nowak|Nowak Kowalski"),
            ("KOWALSKI VEL NOWAK JAN", "NOWAK KOWALSKI|KOWALSKI JAN|NOWAK JAN"),
            ("Ilse Brandt (geb. Marquardt)", "Ilse Brandt|Ilse Marquardt|Marquardt Brandt"),
            ("Anne Roy née Tremblay", "Anne Roy|Anne Tremblay|Tremblay Roy"),
            ("Quill Ltd formerly Zephyr", "Quill Ltd|Zephyr|Quill Zephyr|Zephyr Ltd"),
        ] {
            assert_eq!(names(text).join("|"), expected, "{text}");
        }
    }

    #[test]
    fn a_name_that_contains_such_a_word_stays_whole() {
        for text in [
            "Aka Kouassi Yao",
            "Sakthi Kumar Vel",
            "Senthil Kumar Vel Murugan",
            "Nor Alias Hassan",
            "NOR ALIAS HASSAN",
            "Jose Maria Alias Garcia",
            "NGUYEN VAN TA MINH ANH",
            "Quill Trading AS Oslo",
            "文化名城有限公司",
            "",
        ] {
            assert_eq!(names(text), Vec::<String>::new(), "{text}");
        }
    }
}
