//! Marks where a traveller's details differ from a lookout's.

use model::screening::name_label::NameLabel;
use model::screening::screen::{Evidence, Score, WordHow, WordMet};
use serde_json::{Value, json};

/// Adds `asked_parts` and `found_parts` to the evidence of every hit: pairs of a text and whether it differs.
pub fn mark_differences(answer: &mut Value) {
    for traveller in items(&mut answer["travellers"]) {
        ["hits", "possible"].iter().for_each(|list| mark_hits(&mut traveller[list]));
    }
    ["vehicle", "vehicle_possible"].iter().for_each(|list| mark_hits(&mut answer[list]));
}

fn items(list: &mut Value) -> impl Iterator<Item = &mut Value> {
    list.as_array_mut().into_iter().flatten()
}

/// The same for one list of hits.
pub fn mark_hits(hits: &mut Value) {
    for evidence in items(hits).flat_map(|hit| items(&mut hit["explanation"])) {
        let [field, asked, found] = ["field", "asked", "found"].map(|key| evidence[key].as_str().unwrap_or_default());
        let marked = [(asked, found), (found, asked)].map(|(text, other)| match field {
            "name" => json!(by_word(text, other)),
            "birth_date" => json!(by_character(text, other)),
            // The same country or number, perhaps written differently.
            _ if evidence["agreement"] == 1.0 => json!([(text, false)]),
            // One place has many names, so its note says what is known.
            "birth_place" => json!([(text, false)]),
            "nationality" | "sex" => json!([(text, text != other)]),
            _ => json!(by_character(text, other)),
        });
        [evidence["asked_parts"], evidence["found_parts"]] = marked;
        evidence["label"] = json!(name_label(evidence));
    }
}

/// What the comparison of two names reads. None for other fields, and without word matches.
pub(super) fn name_label(evidence: &Value) -> Option<&'static str> {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_string();
    let word = |it: &Value| {
        let how = WordHow::from_code(it["how"].as_str()?)?;
        Some(WordMet { asked: text(&it["asked"]), found: text(&it["found"]), how, edits: 0, bits: 0, swapped: false })
    };
    let name = Evidence {
        field: text(&evidence["field"]),
        asked: text(&evidence["asked"]),
        found: text(&evidence["found"]),
        agreement: Score::from_fraction(evidence["agreement"].as_f64().unwrap_or_default()),
        weight: 0,
        note: text(&evidence["note"]),
        words: evidence["words"].as_array()?.iter().map(word).collect::<Option<_>>()?,
    };
    Some(match NameLabel::of(&name)? {
        NameLabel::Same => "= Same",
        NameLabel::WeakAlias => "≈ Weak alias",
        NameLabel::Similar => "≈ Similar",
        NameLabel::PartlySame => "≠ Partly the same",
        NameLabel::Different => "≠ Different",
    })
}

/// Whole words, in any order. Marking single letters would break up a joined script.
fn by_word(text: &str, other: &str) -> Vec<(String, bool)> {
    let separates = |letter: char| letter.is_whitespace() || matches!(letter, ',' | '-');
    let others: Vec<_> = other.split(separates).map(str::to_uppercase).collect();
    let words = runs(text.chars().map(|letter| (letter, !separates(letter)))).into_iter();
    words.map(|(word, is_word)| (word.clone(), is_word && !others.contains(&word.to_uppercase()))).collect()
}

/// Letters and digits by position, ignoring punctuation.
fn by_character(text: &str, other: &str) -> Vec<(String, bool)> {
    let mut others = other.chars().filter(|it| it.is_alphanumeric());
    let mut differs = |own: char| others.next().is_none_or(|other| !other.eq_ignore_ascii_case(&own));
    runs(text.chars().map(|own| (own, own.is_alphanumeric() && differs(own))))
}

/// Joins neighbours with the same flag.
fn runs(letters: impl Iterator<Item = (char, bool)>) -> Vec<(String, bool)> {
    let mut runs = Vec::<(String, bool)>::new();
    for (letter, flag) in letters {
        match runs.last_mut() {
            Some((text, last)) if *last == flag => text.push(letter),
            _ => runs.push((letter.into(), flag)),
        }
    }
    runs
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(parts: Vec<(String, bool)>) -> String {
        parts.into_iter().map(|(text, differs)| if differs { format!("[{text}]") } else { text }).collect()
    }

    #[test]
    fn another_family_name_is_not_similar_however_high_its_score() {
        let words = json!([
            { "asked": "Harish", "found": "Harish", "how": "same" },
            { "asked": "Gopadhara", "how": "missing" },
            { "found": "Rajarangan", "how": "extra" },
        ]);
        let name =
            json!({ "asked": "Harish Gopadhara", "found": "Harish Rajarangan", "agreement": 0.9, "words": words });
        let mut hits = json!([{ "explanation": [name, { "field": "nationality", "agreement": 1.0, "words": [] }] }]);
        mark_hits(&mut hits);
        assert_eq!(hits[0]["explanation"][0]["label"], "≠ Partly the same");
        assert_eq!(hits[0]["explanation"][1]["label"], Value::Null);
    }

    #[test]
    fn only_what_differs_is_marked() {
        assert_eq!(shown(by_word("ERIKSON, ANNA-MARIA", "Anna Maria Eriksson")), "[ERIKSON], ANNA-MARIA");
        assert_eq!(shown(by_character("1974-08-12", "1974-12-08")), "1974-[08]-[12]");
        assert_eq!(shown(by_character("p 12845", "P1234")), "p 12[8]4[5]");
    }
}
