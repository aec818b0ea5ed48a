//! Lays out a seat map. Carriers send seat numbers but no cabin plan, so the aisles follow from the letters in use.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

/// The most urgent first. A shared seat, as with an infant, shows its most urgent traveller.
const MARKS: [&str; 5] = ["safety", "hit", "meeting", "not-cleared", "companion"];

/// The row and letter of a seat such as `12A`.
fn position(seat: &str) -> Option<(u8, char)> {
    let seat = seat.trim().to_ascii_uppercase();
    let letter = seat.chars().last().filter(|it| ('A'..='L').contains(it))?;
    let row: u8 = seat.strip_suffix(letter)?.trim_end().parse().ok()?;
    (1..=99).contains(&row).then_some((row, letter))
}

fn rank(seat: &Value) -> usize {
    MARKS.iter().position(|mark| seat["attention"] == *mark).unwrap_or(MARKS.len())
}

/// The cabin as one line for each letter, with a cell for each row. Null if no seat has a row and a letter.
pub fn cabin(seats: &Value) -> Value {
    let (mut taken, mut unmapped) = (BTreeMap::<(u8, char), &Value>::new(), 0);
    for seat in seats.as_array().into_iter().flatten() {
        let Some(at) = seat["seat"].as_str().and_then(position) else {
            unmapped += 1;
            continue;
        };
        if taken.get(&at).is_none_or(|other| rank(seat) < rank(other)) {
            taken.insert(at, seat);
        }
    }
    let (Some(first), Some(last)) = (taken.keys().next(), taken.keys().next_back()) else { return Value::Null };
    let rows = Vec::from_iter(first.0..=last.0);
    let mut letters = BTreeSet::from_iter(taken.keys().map(|(_, letter)| *letter));
    let (usual, after_aisle) = match letters.last() {
        Some('A'..='D') => ("ABCD", "C"),
        Some('E' | 'F') => ("ABCDEF", "D"),
        _ => ("ABCDEFGHJK", "DH"),
    };
    letters.extend(usual.chars());
    let line = |letter: char| {
        let cells = Vec::from_iter(rows.iter().map(|row| taken.get(&(*row, letter)).copied()));
        json!({ "letter": letter, "after_aisle": after_aisle.contains(letter), "cells": cells })
    };
    let lines = Vec::from_iter(letters.into_iter().map(line));
    json!({ "rows": rows, "lines": lines, "unmapped": unmapped })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seats_take_their_places_and_a_shared_one_shows_its_hit() {
        let seats = [("012a", ""), ("12A", "hit"), ("12 A", "companion"), ("14F", ""), ("4021", "hit"), ("9Ä", "")];
        let map = cabin(&Value::from_iter(seats.map(|(seat, mark)| json!({ "seat": seat, "attention": mark }))));
        assert_eq!((&map["rows"], &map["unmapped"]), (&json!([12, 13, 14]), &json!(2)));
        assert_eq!(map["lines"][0]["cells"], json!([{ "seat": "12A", "attention": "hit" }, null, null]));
        assert_eq!((&map["lines"][3]["letter"], &map["lines"][3]["after_aisle"]), (&json!("D"), &json!(true)));
        assert_eq!(map["lines"][5]["cells"][2]["seat"], "14F");
        assert_eq!(cabin(&json!([{ "seat": "4021" }])), Value::Null);
    }
}
