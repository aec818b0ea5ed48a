//! Values in unused columns that identify no further person: phone numbers, flags and repeats of the row's name.

use crate::header::{among, words};
use crate::{date, number, unused};

/// Parts of a header, and whole words, that announce a phone number.
const PHONE_STEMS: &str = "phone|telefon|telefoon|телефон|τηλεφων|هاتف|电话|電話|手机|전화|whatsapp";
const PHONES: &str = "tel|тел|mobile|mobil|mob|cell|fax|handy|gsm|movil|celular|cellulare|portable|telepon|msisdn";
/// With a word for "number", these announce a phone number or an internal id, such as a customer number.
const NUMBERED: &str = "contact|kontakt|contacto|customer|client|account|employee|supplier|vendor";
/// Words that stand beside a phone number.
const PHONE_LABELS: &str = "x|ext|tel|home|work|office|mobile|cell|fax|or";
const FLAGS: &str = "true|false|yes|no|y|n|t|f|0|1|wahr|falsch|ja|nein|nee|nej|vrai|faux|oui|non|verdadero|verdadeiro|\
    vero|falso|si|sí|sì|sim|não|tak|nie|evet|hayır|да|нет|истина|ложь|是|否|نعم|لا";
const TITLES: &str = "mr|mrs|ms|miss|dr";
/// A longer text is not compared with the row's name.
const NAME_BYTES_MAX: usize = 200;

/// Whether a header names a kind of number that lookouts never list: a phone or customer number.
pub(crate) fn announces_own_numbers(words: &[String]) -> bool {
    let has = |list| words.iter().any(|word| among(list, word));
    let has_stem = words.iter().any(|word| PHONE_STEMS.split('|').any(|stem| word.contains(stem)));
    let is_numbered = has(NUMBERED) && words.iter().all(|word| among(NUMBERED, word) || among("no|id", word));
    is_numbered || (has("contact") && has("no") || has_stem || has(PHONES)) && !has("and|id|type|kind|status|country")
}

/// The words of a cell that are neither digits nor labels of a phone number.
pub(crate) fn letters(text: &str) -> String {
    let words = text.split(|c: char| !c.is_alphabetic());
    words.filter(|word| !word.is_empty() && !among(PHONE_LABELS, &word.to_lowercase())).collect::<Vec<_>>().join(" ")
}

/// Whether a cell in a column of phone or customer numbers holds only such a number.
pub(crate) fn is_own_number(text: &str) -> bool {
    let is_one_code = text.contains(char::is_numeric) && !text.contains(' ') && letters(text).chars().count() <= 4;
    !date::is_before(text, 2000) && (is_one_code || letters(text).is_empty() || number::is_scientific(text))
}

/// Whether a cell in a column of phone or customer numbers holds a name, perhaps beside the number.
pub(crate) fn has_name(text: &str) -> bool {
    unused::is_name(&letters(text)) && (!text.contains('@') || text.contains(' '))
}

pub(crate) fn is_flag(text: &str) -> bool {
    text.len() <= 12 && among(FLAGS, &text.to_lowercase())
}

/// Whether two texts have the same words, in any order and case.
pub(crate) fn is_same_name(one: &str, other: &str) -> bool {
    let sorted = |text: &str| {
        let mut words = words(&text.to_lowercase());
        words.retain(|word| !among(TITLES, word));
        words.sort_unstable();
        words
    };
    let words_of_one = sorted(one);
    one.len().max(other.len()) <= NAME_BYTES_MAX && !words_of_one.is_empty() && words_of_one == sorted(other)
}
