//! Whether two spellings are one person's name. Unlike `holder.rs` it is strict, because it attributes a record to
//! someone who did not present it, and twins share everything but a given name.

use super::holder::{in_any_spelling, words};

/// What issuers write for a missing given or family name.
const NO_NAME: [&str; 3] = ["FNU", "LNU", "XXX"];
/// The lengths of a name that fills the name field of a machine readable zone (TD1, TD2, TD3), and so may have been cut
/// short. The zone's `<<` is read as one blank.
const TRUNCATED_LENGTHS: [usize; 3] = [29, 30, 38];

/// Letters that romanisations exchange for one another, as in `Sergey` and `Sergei`, or `Kouznetsov` and `Kuznetsov`.
/// Vowels stay apart, because they tell twins such as `Hassan` and `Hussein` from each other.
const ONE_SOUND: [(&str, &str); 7] =
    [("OU", "U"), ("PH", "F"), ("KH", "H"), ("X", "KS"), ("W", "V"), ("Y", "I"), ("J", "I")];
/// The spellings of the commonest given name, without doubled letters. They differ in their vowels.
const MUHAMMAD: [&str; 6] = ["MUHAMAD", "MUHAMED", "MOHAMAD", "MOHAMED", "MUHAMET", "MOHAMET"];

/// The form that the romanisations of a word share.
fn by_sound(mut word: String) -> String {
    for (from, to) in ONE_SOUND {
        if word.contains(from) {
            word = word.replace(from, to);
        }
    }
    let mut previous = None;
    word.retain(|letter| previous.replace(letter) != Some(letter));
    if MUHAMMAD.contains(&word.as_str()) { MUHAMMAD[0].into() } else { word }
}

/// A name without placeholders and apostrophes.
fn bare(name: &str) -> String {
    let parts = name.split([' ', ',']).filter(|part| !NO_NAME.iter().any(|it| it.eq_ignore_ascii_case(part)));
    Vec::from_iter(parts).join(" ").replace(['\'', '\u{2019}', '`'], "")
}

/// Whether two names differ only in transliteration, word order, later names left out, an initial, a zone's truncation
/// or the way in which a single name is written.
pub(crate) fn is_one_name(one: &str, other: &str) -> bool {
    let may_be_truncated = [one, other].map(|name| name.is_ascii() && TRUNCATED_LENGTHS.contains(&name.len()));
    let agree = |mut one: Vec<String>, mut other: Vec<String>| {
        one.dedup();
        other.dedup();
        (!one.is_empty() && one.concat() == other.concat())
            || is_part_of(&one, &other, may_be_truncated[0])
            || is_part_of(&other, &one, may_be_truncated[1])
    };
    let sounds = |words: &[String]| Vec::from_iter(words.iter().cloned().map(by_sound));
    in_any_spelling(&bare(one), &bare(other), |one, other| agree(sounds(&one), sounds(&other)) || agree(one, other))
}

/// Whether each word of `part` matches a different word of `whole`, and the first word of `whole` is among those
/// matched. At least two words must match exactly, and at most one may be an initial or cut short.
fn is_part_of(part: &[String], whole: &[String], may_be_truncated: bool) -> bool {
    let (mut unmatched, mut shortened) = (Vec::from_iter(whole.iter().enumerate()), Vec::new());
    for word in part {
        match unmatched.iter().position(|(_, it)| *it == word) {
            Some(at) => {
                unmatched.remove(at);
            }
            None => shortened.push(word),
        }
    }
    if part.len() < shortened.len() + 2 || shortened.len() > 1 {
        return false;
    }
    for word in shortened {
        let stands_for = |full: &str| (may_be_truncated || word.len() == 1) && full.starts_with(word.as_str());
        let Some(at) = unmatched.iter().position(|(_, it)| stands_for(it.as_str())) else { return false };
        unmatched.remove(at);
    }
    unmatched.iter().all(|(index, _)| *index > 0)
}

/// The last word of the family name, which spellings of one name share. Search tokens derived from it are stored, so
/// this function's results must not change.
pub(crate) fn family_word(name: &str) -> Option<String> {
    words(&bare(name.split(',').next()?)).pop().map(by_sound)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_one_name_agree_and_share_their_family_word() {
        for (one, other) in [
            ("Søren Murkitiquist", "SOEREN MURKITIQUIST"),
            ("Günther Müller", "GUENTHER MULLER"),
            ("Katja Colmitetti", "KATJA LOUISE COLMITETTI"),
            ("Katja L Colmitetti", "KATJA LOUISE COLMITETTI"),
            ("Colmitetti, Katja", "KATJA COLMITETTI"),
            ("Ilona O'Kelbaradi", "ILONA MARY OKELBARADI"),
            ("Anne-Lise Quenel", "ANNE LISE QUENEL"),
            ("Maria Fernanda Albuquerque de Fiskeletti Nascimento", "M ALBUQUERQUE DE FISKELETTI NASCIMENTO"),
            ("Maria Fernanda Albuquerque de Fiskel Nascimento", "MARIA ALBUQUERQUE DE FISKEL NASCIMENTO"),
            ("Mariana Albuquerque de Fiskele Nascimento", "MARI ALBUQUERQUE DE FISKELE NASCIMENTO"),
            ("Sergey Kuznetsov", "SERGEI KOUZNETSOV"),
            ("Yulia Maximova", "JULIA MAKSIMOWA"),
            ("Mohammed Hassan", "MUHAMMAD HASAN"),
            ("Youssef Khalil", "YUSSEF HALIL"),
            ("FNU Sunarto", "SUNARTO"),
            ("FNU Sunarto", "SUNARTO SUNARTO"),
            ("FNU Sunarto", "XXX SUNARTO"),
        ] {
            assert!(is_one_name(one, other) && is_one_name(other, one), "{one} and {other}");
            assert_eq!(family_word(one), family_word(other), "{one} and {other}");
        }
    }

    #[test]
    fn twins_and_relatives_have_other_names() {
        for (one, other) in [
            ("Helena Haskaradi", "MARGIT HASKARADI"),
            ("Daniel Garcia Lopez", "DANIELA GARCIA LOPEZ"),
            ("Maria Elena Garcia", "MARIA ISABEL GARCIA"),
            ("Hassan Karimi", "HUSSEIN KARIMI"),
            ("Mohamed Karimi", "MAHMOUD KARIMI"),
            ("Ali Hassan", "OMAR ALI HASSAN"),
            ("H Haskaradi", "HELENA HASKARADI"),
            ("FNU Sunarto", "BUDI SUNARTO"),
            ("FNU", "XXX"),
        ] {
            assert!(!is_one_name(one, other) && !is_one_name(other, one), "{one} and {other}");
        }
    }
}
