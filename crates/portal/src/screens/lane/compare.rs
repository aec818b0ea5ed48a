//! Marks where a traveller's details differ from a lookout's.

use std::mem::take;

use client::v1;
use model::screening::name_label::NameLabel;
use model::screening::screen::{Evidence, Score, WordHow, WordMet};
use serde::Serialize;

/// Pairs of a text and whether it differs.
type Parts = Vec<(String, bool)>;

/// An answer with the differences of every hit. In this struct and the next three, the marked lists replace the
/// flattened message's lists of the same name when serialised.
#[derive(Serialize)]
pub struct MarkedAnswer {
    #[serde(flatten)]
    answer: v1::InspectResponse,
    travellers: Vec<MarkedTraveller>,
    vehicle: Vec<MarkedHit>,
    vehicle_possible: Vec<MarkedHit>,
}

#[derive(Serialize)]
struct MarkedTraveller {
    #[serde(flatten)]
    answer: v1::TravellerAnswer,
    hits: Vec<MarkedHit>,
    possible: Vec<MarkedHit>,
}

#[derive(Serialize)]
pub struct MarkedHit {
    #[serde(flatten)]
    hit: v1::Hit,
    explanation: Vec<MarkedEvidence>,
}

#[derive(Serialize)]
struct MarkedEvidence {
    #[serde(flatten)]
    evidence: v1::Evidence,
    asked_parts: Parts,
    found_parts: Parts,
    label: Option<&'static str>,
}

pub fn mark_differences(mut answer: v1::InspectResponse) -> MarkedAnswer {
    let traveller = |mut answer: v1::TravellerAnswer| {
        let (hits, possible) = (take_marked(&mut answer.hits), take_marked(&mut answer.possible));
        MarkedTraveller { answer, hits, possible }
    };
    let travellers = take(&mut answer.travellers).into_iter().map(traveller).collect();
    let (vehicle, vehicle_possible) = (take_marked(&mut answer.vehicle), take_marked(&mut answer.vehicle_possible));
    MarkedAnswer { answer, travellers, vehicle, vehicle_possible }
}

/// Takes the hits out of a message's list, and marks their differences.
pub fn take_marked(hits: &mut Vec<v1::Hit>) -> Vec<MarkedHit> {
    let marked = |mut hit: v1::Hit| {
        let explanation = take(&mut hit.explanation).into_iter().map(mark).collect();
        MarkedHit { hit, explanation }
    };
    take(hits).into_iter().map(marked).collect()
}

fn mark(evidence: v1::Evidence) -> MarkedEvidence {
    let parts = |text: &str, other: &str| match evidence.field.as_str() {
        "name" => by_word(text, other),
        "birth_date" => by_character(text, other),
        // The same country or number, perhaps written differently.
        _ if evidence.agreement == 1.0 => vec![(text.to_owned(), false)],
        // A place can have many names, so the evidence's note explains the comparison.
        "birth_place" => vec![(text.to_owned(), false)],
        "nationality" | "sex" => vec![(text.to_owned(), text != other)],
        _ => by_character(text, other),
    };
    let (asked_parts, found_parts) = (parts(&evidence.asked, &evidence.found), parts(&evidence.found, &evidence.asked));
    MarkedEvidence { label: name_label(&evidence), evidence, asked_parts, found_parts }
}

/// The label for the comparison of two names, such as `≈ Similar`. None for other fields, and if the evidence has no
/// word-by-word matches.
pub(super) fn name_label(evidence: &v1::Evidence) -> Option<&'static str> {
    let v1::Evidence { field, asked, found, agreement, note, words, .. } = evidence.clone();
    let word = |it: v1::WordMet| {
        let how = WordHow::from_code(&it.how)?;
        Some(WordMet { asked: it.asked, found: it.found, how, edits: 0, bits: 0, swapped: false })
    };
    let words = words.into_iter().map(word).collect::<Option<_>>()?;
    let name = Evidence { field, asked, found, agreement: Score::from_fraction(agreement), weight: 0, note, words };
    Some(match NameLabel::of(&name)? {
        NameLabel::Same => "= Same",
        NameLabel::WeakAlias => "≈ Weak alias",
        NameLabel::Similar => "≈ Similar",
        NameLabel::PartlySame => "≠ Partly the same",
        NameLabel::Different => "≠ Different",
    })
}

/// Marks the words of `text` that `other` lacks, in any order. Marking single letters would break up a script with
/// joined letters, such as Arabic.
fn by_word(text: &str, other: &str) -> Parts {
    let separates = |letter: char| letter.is_whitespace() || matches!(letter, ',' | '-');
    let others: Vec<_> = other.split(separates).map(str::to_uppercase).collect();
    let words = runs(text.chars().map(|letter| (letter, !separates(letter)))).into_iter();
    words.map(|(word, is_word)| (word.clone(), is_word && !others.contains(&word.to_uppercase()))).collect()
}

/// Marks the letters and digits that differ from those at the same position in `other`, ignoring punctuation.
fn by_character(text: &str, other: &str) -> Parts {
    let mut others = other.chars().filter(|it| it.is_alphanumeric());
    let mut differs = |letter: char| others.next().is_none_or(|other| !other.eq_ignore_ascii_case(&letter));
    runs(text.chars().map(|letter| (letter, letter.is_alphanumeric() && differs(letter))))
}

/// Joins neighbours with the same flag.
fn runs(letters: impl Iterator<Item = (char, bool)>) -> Parts {
    let mut runs = Parts::new();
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
    use serde_json::{Value, json};

    use super::*;

    fn shown(parts: Parts) -> String {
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
        let hits = json!([{ "explanation": [name, { "field": "nationality", "agreement": 1.0, "words": [] }] }]);
        let mut hits: Vec<v1::Hit> = serde_json::from_value(hits).expect("hits");
        let hits = json!(take_marked(&mut hits));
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
