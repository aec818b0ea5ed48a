//! Repairs text that was corrupted in transit: UTF-8 read in another encoding, and the escapes of HTML, URLs and JSON.

use encoding_rs::{Encoding, IBM866, MACINTOSH, WINDOWS_1250, WINDOWS_1251, WINDOWS_1252, WINDOWS_1256};

use crate::normalise::common::{is_alphabetic, is_letter};
use crate::normalise::script::Script;

/// Text is rarely corrupted more times than this.
const ROUNDS_MAX: usize = 3;
/// Symbols that result from a wrong encoding and never occur inside a name.
const STRAY_SYMBOLS: &str = "¡¢£¤¥¦§¨©¬®¯±²³¶¸¹¼½¾¿×÷€‚„…†‡‰™˜√∫≈";
/// The first byte of a letter in UTF-8, as Windows-1252 shows it.
const LEAD_BYTES: &str = "ÂÃÄÅÎÏÐÑØÙ";
/// This many accented letters in a row are Cyrillic, Greek or Arabic read in a Western encoding.
const ACCENTED_RUN: usize = 4;

/// The repaired text; `None` if it shows no damage that can be undone.
pub(crate) fn repaired(text: &str) -> Option<String> {
    let step = |text: &str| unescaped(text).or_else(|| decoded(text));
    std::iter::successors(step(text), |text| step(text)).take(ROUNDS_MAX).last()
}

/// Whether letters of a name are lost or unreadable, so that a search without hits is inconclusive.
pub(crate) fn is_garbled(text: &str) -> bool {
    if text.is_ascii() && !text.contains('?') {
        return false;
    }
    let chars: Vec<char> = std::iter::once(' ').chain(text.chars()).chain([' ']).collect();
    let is_stray = |c: char| !is_letter(c) && (STRAY_SYMBOLS.contains(c) || matches!(c, '\u{2500}'..='\u{259f}'));
    let is_damage = |around: &[char]| match *around {
        [_, char::REPLACEMENT_CHARACTER | '\u{80}'..='\u{9f}', _] => true,
        [before, '?', after] => is_alphabetic(before) || is_alphabetic(after) || after == '?',
        [before, c, after] if is_stray(c) => {
            LEAD_BYTES.contains(before) || (is_alphabetic(before) && (is_alphabetic(after) || is_stray(after)))
        }
        _ => false,
    };
    chars.windows(3).any(is_damage) || has_accented_run(text) || has_inverted_case(text)
}

/// KOI8 and Windows-1251 read each other's Cyrillic as other letters in the other case: `уЕТЗЕК`.
fn has_inverted_case(text: &str) -> bool {
    let is_inverted = |word: &str| {
        let rest = word.strip_prefix(|c| matches!(c, 'а'..='я')).unwrap_or_default();
        rest.chars().count() > 2 && rest.chars().all(|c| matches!(c, 'А'..='Я'))
    };
    text.split(|c| !is_alphabetic(c)).any(is_inverted)
}

/// The likeliest original of a name that was read in a Western encoding instead of its own. It is only a guess.
pub(crate) fn guessed(text: &str) -> Option<String> {
    let bytes = has_accented_run(text).then(|| encoded(text, WINDOWS_1252))??;
    Some(WINDOWS_1251.decode_without_bom_handling(&bytes).0.into_owned())
}

fn has_accented_run(text: &str) -> bool {
    let mut run = 0;
    text.chars().any(|c| {
        run = if matches!(c, '\u{c0}'..='\u{ff}') { run + 1 } else { 0 };
        run >= ACCENTED_RUN
    })
}

fn encoded(text: &str, encoding: &'static Encoding) -> Option<Vec<u8>> {
    let (bytes, _, has_failed) = encoding.encode(text);
    (!has_failed).then(|| bytes.into_owned())
}

/// The encodings in which UTF-8 is misread, the likeliest first.
fn encodings() -> [&'static Encoding; 6] {
    [WINDOWS_1252, WINDOWS_1251, WINDOWS_1250, WINDOWS_1256, MACINTOSH, IBM866]
}

/// The whole text, or else some of its words, read again as UTF-8.
fn decoded(text: &str) -> Option<String> {
    // A misread UTF-8 character becomes at least two adjacent non-ASCII characters, so text without such a pair is
    // intact.
    if text.chars().zip(text.chars().skip(1)).all(|(one, next)| one.is_ascii() || next.is_ascii()) {
        return None;
    }
    let first = text.chars().find(|c| !c.is_ascii())?;
    let mut encodings = encodings().into_iter().filter(|encoding| is_lead_byte(first, encoding));
    // Windows-1252 shows each lead byte as the character with its number.
    let has_lead_byte = || text.contains(|c| matches!(c, '\u{c2}'..='\u{f4}'));
    encodings.find_map(|encoding| as_utf8(text, encoding)).or_else(|| has_lead_byte().then(|| by_words(text))?)
}

fn by_words(text: &str) -> Option<String> {
    let words = text.split_inclusive([' ', ',']).map(|word| as_utf8(word, WINDOWS_1252).unwrap_or(word.into()));
    Some(words.collect::<String>()).filter(|other| other != text)
}

/// Whether an encoding writes a character as a byte that can begin a sequence of UTF-8.
fn is_lead_byte(c: char, encoding: &'static Encoding) -> bool {
    let (mut source, mut bytes) = ([0; 4], [0; 4]);
    let source = c.encode_utf8(&mut source);
    let (_, _, written) = encoding.new_encoder().encode_from_utf8_without_replacement(source, &mut bytes, true);
    written == 1 && matches!(bytes[0], 0xc2..=0xf4)
}

fn as_utf8(text: &str, encoding: &'static Encoding) -> Option<String> {
    let mut bytes = encoded(text, encoding).filter(|bytes| bytes.iter().any(|byte| matches!(byte, 0x80..=0xbf)))?;
    // Restore the continuation byte A0: it was misread as a no-break space, which was later replaced by an ordinary
    // space.
    for at in 1..bytes.len() {
        if bytes[at] == b' ' && matches!(bytes[at - 1], 0xc2..=0xdf) {
            bytes[at] = 0xa0;
        }
    }
    // Reject a result that mixes scripts within a word: the bytes of the undamaged `MATÚŠ` are valid UTF-8 too, and
    // would end in an Arabic letter.
    let is_mixed = |word: &str| {
        word.contains(|c: char| c.is_ascii_alphabetic())
            && word.contains(|c: char| is_alphabetic(c) && Script::of(c) != Script::Latin)
    };
    String::from_utf8(bytes).ok().filter(|text| !text.split(|c: char| !is_alphabetic(c)).any(is_mixed))
}

fn unescaped(text: &str) -> Option<String> {
    if !text.bytes().any(|byte| matches!(byte, b'&' | b'%' | b'=' | b'\\' | b'_')) {
        return None;
    }
    let mut plain = text.to_string();
    if text.contains('&') && text.contains(';') {
        // Carriers write names in capitals, entities included.
        let lower = text.to_lowercase();
        let mut tried = [text, lower.as_str()].into_iter().map(|it| (it, html_escape::decode_html_entities(it)));
        plain = tried.find(|(before, after)| before != after).map_or(plain, |(_, after)| after.into_owned());
    } else if text.contains(['%', '=', '\\', '_']) {
        plain = without_codes(text)?;
    }
    (plain != text).then_some(plain)
}

/// Decodes `%C3%BC`, `=C3=BC`, `\u00fc` and `_x00FC_`.
fn without_codes(mut text: &str) -> Option<String> {
    let mut bytes = Vec::new();
    while let Some(first) = text.chars().next() {
        let number = |prefix: &str, digits: usize, suffix: &str| {
            let (hex, rest) = text.strip_prefix(prefix)?.split_at_checked(digits)?;
            let number = u32::from_str_radix(hex, 16).ok().filter(|_| !hex.starts_with('+'))?;
            Some((number, rest.strip_prefix(suffix)?))
        };
        if let Some((byte, rest)) = number("%", 2, "").or_else(|| number("=", 2, "")) {
            bytes.push(byte as u8);
            text = rest;
            continue;
        }
        let escaped = number("\\u", 4, "").or_else(|| number("\\U", 4, "")).or_else(|| number("_x", 4, "_"));
        let escaped = escaped.and_then(|(code, rest)| Some((char::from_u32(code)?, rest)));
        let (c, rest) = escaped.unwrap_or((first, &text[first.len_utf8()..]));
        bytes.extend(c.encode_utf8(&mut [0; 4]).bytes());
        text = rest;
    }
    String::from_utf8(bytes).ok()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn no_shortcut_misses_a_wrong_encoding(
            name in "[a-cé-üЖ-жب-د王 ,]{1,9}", rest in "( [aéàЖ]{1,3})?", encoding in 0usize..6, is_misread in any::<bool>(),
        ) {
            let misread = encodings()[encoding].decode_without_bom_handling(name.as_bytes()).0;
            let text = format!("{}{rest}", if is_misread { &*misread } else { name.as_str() }).replace('\u{a0}', " ");
            let expected = encodings().into_iter().find_map(|encoding| as_utf8(&text, encoding));
            prop_assert_eq!(decoded(&text), expected.or_else(|| by_words(&text)));
        }
    }

    #[test]
    fn damage_is_undone_or_recognised_and_sound_names_are_left_alone() {
        for (damaged, meant) in [
            ("JÃ¼rgen BÃ¶ÃŸ", "Jürgen Böß"),
            ("JÃƒÂ¼rgen", "Jürgen"),
            ("J√ºrgen", "Jürgen"),
            ("РЎРµСЂРіРµР№", "Сергей"),
            ("JiÅ™Ã\u{ad} Å Å¥astnÃ½", "Jiří Šťastný"),
            ("JosÃ© Muñiz", "José Muñiz"),
            ("Se&aacute;n O&#39;Hare", "Seán O'Hare"),
            ("REN&EACUTE;", "rené"),
            ("Ren&amp;#233;", "René"),
            ("J%C3%BCrgen%20Roth", "Jürgen Roth"),
            ("J\\u00fcrgen", "Jürgen"),
        ] {
            assert_eq!(repaired(damaged).as_deref(), Some(meant));
            assert!(!is_garbled(meant), "{meant}");
        }
        for garbled in ["J?rgen", "Jos? Diaz", "??? Li", "J\u{fffd}rgen", "jã¼rgen", "Ñåðãåé", "J├╝rgen", "уЕТЗЕК"]
        {
            assert!(is_garbled(garbled), "{garbled}");
        }
        assert_eq!(guessed("Ñåðãåé").as_deref(), Some("Сергей"));
        for sound in
            ["MATÚŠ KRÁĽ", "Åsa Öberg", "JOÃO", "Marcel·lí", "Сіль", "СЕРГЕЙ", "Smith & Sons", "100% Cotton®", "王伟"]
        {
            assert_eq!((repaired(sound), is_garbled(sound)), (None, false), "{sound}");
        }
    }
}
