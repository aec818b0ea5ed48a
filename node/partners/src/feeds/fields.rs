//! Removes from an item's data what must not leave: fields outside the filter, and withheld document numbers.

use std::collections::BTreeSet;

use serde_json::Value;

/// The shortest document number that is redacted. A shorter one would match ordinary words and codes.
const NUMBER_CHARS_MIN: usize = 5;

/// Keeps only the fields at or below these dotted paths; with no paths, all fields are kept. A path applies to every
/// element of a list.
pub fn keep(data: &mut Value, paths: &BTreeSet<String>) {
    if !paths.is_empty() {
        keep_below(data, &Vec::from_iter(paths.iter().map(String::as_str)));
    }
}

/// Returns whether anything is left.
fn keep_below(value: &mut Value, paths: &[&str]) -> bool {
    match value {
        Value::Object(fields) => {
            fields.retain(|name, value| {
                let below = paths.iter().filter_map(|path| path.strip_prefix(name.as_str())?.strip_prefix('.'));
                paths.contains(&name.as_str()) || keep_below(value, &Vec::from_iter(below))
            });
            !fields.is_empty()
        }
        Value::Array(elements) => {
            elements.retain_mut(|element| keep_below(element, paths));
            !elements.is_empty()
        }
        _ => false,
    }
}

/// Replaces a document number wherever a text repeats it, in any case and with any spaces or hyphens.
pub fn redact(value: &mut Value, number: &str) {
    match value {
        Value::Object(fields) => fields.values_mut().for_each(|value| redact(value, number)),
        Value::Array(elements) => elements.iter_mut().for_each(|value| redact(value, number)),
        Value::String(text) => {
            let (offsets, letters): (Vec<usize>, Vec<u8>) = significant(text).unzip();
            let number = Vec::from_iter(significant(number).map(|(_, letter)| letter));
            let mut end = letters.len();
            while number.len() >= NUMBER_CHARS_MIN
                && let Some(start) = letters[..end].windows(number.len()).rposition(|window| window == number)
            {
                text.replace_range(offsets[start]..=offsets[start + number.len() - 1], "***");
                end = start;
            }
        }
        _ => {}
    }
}

fn significant(text: &str) -> impl Iterator<Item = (usize, u8)> {
    text.bytes().map(|byte| byte.to_ascii_uppercase()).enumerate().filter(|(_, byte)| !b" -".contains(byte))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_filter_keeps_only_whole_paths() {
        let mut data = json!({"name": "A", "names": [{"full": "B", "kind": "alias"}, {"kind": "weak"}],
            "reason": "C", "dates": ["1970"], "details": {"a": {"b": 1}, "c": 2}});
        keep(&mut data, &["names.full", "reason.x", "dates.x", "details.a", "nam"].map(String::from).into());
        assert_eq!(data, json!({"names": [{"full": "B"}], "details": {"a": {"b": 1}}}));
    }

    #[test]
    fn a_number_is_redacted_however_it_is_spaced() {
        let mut data = json!({"log": ["é wa 123-456, then WA123456é", "WA12345"]});
        redact(&mut data, "WA-123456");
        redact(&mut data, "");
        assert_eq!(data, json!({"log": ["é ***, then ***é", "WA12345"]}));
    }
}
