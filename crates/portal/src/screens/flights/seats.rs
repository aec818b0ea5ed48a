//! Lays out a seat map. Carriers send seat numbers but no cabin plan, so the aisles follow from the letters in use.

use std::collections::{BTreeMap, BTreeSet};

use client::v1;
use serde::Serialize;

/// The most urgent first. A shared seat, as with an infant, shows its most urgent traveller.
const MARKS: [&str; 5] = ["safety", "hit", "meeting", "not-cleared", "companion"];

#[derive(Serialize)]
pub struct Cabin {
    rows: Vec<u8>,
    lines: Vec<Line>,
    unmapped: usize,
}

/// The seats with one letter, with a cell for each row.
#[derive(Serialize)]
struct Line {
    letter: char,
    after_aisle: bool,
    cells: Vec<Option<v1::ArrivalSeat>>,
}

/// The row and letter of a seat such as `12A`.
fn position(seat: &str) -> Option<(u8, char)> {
    let seat = seat.trim().to_ascii_uppercase();
    let letter = seat.chars().last().filter(|it| ('A'..='L').contains(it))?;
    let row: u8 = seat.strip_suffix(letter)?.trim_end().parse().ok()?;
    (1..=99).contains(&row).then_some((row, letter))
}

fn rank(seat: &v1::ArrivalSeat) -> usize {
    MARKS.iter().position(|mark| seat.attention == *mark).unwrap_or(MARKS.len())
}

/// None if no seat has a row and a letter.
pub fn cabin(seats: &[v1::ArrivalSeat]) -> Option<Cabin> {
    let (mut occupied, mut unmapped) = (BTreeMap::<(u8, char), &v1::ArrivalSeat>::new(), 0);
    for seat in seats {
        let Some(at) = position(&seat.seat) else {
            unmapped += 1;
            continue;
        };
        if occupied.get(&at).is_none_or(|other| rank(seat) < rank(other)) {
            occupied.insert(at, seat);
        }
    }
    let (first, last) = (occupied.keys().next()?, occupied.keys().next_back()?);
    let rows = Vec::from_iter(first.0..=last.0);
    let mut letters = BTreeSet::from_iter(occupied.keys().map(|(_, letter)| *letter));
    let (usual, after_aisle) = match letters.last() {
        Some('A'..='D') => ("ABCD", "C"),
        Some('E' | 'F') => ("ABCDEF", "D"),
        _ => ("ABCDEFGHJK", "DH"),
    };
    letters.extend(usual.chars());
    let line = |letter: char| {
        let cells = Vec::from_iter(rows.iter().map(|row| occupied.get(&(*row, letter)).copied().cloned()));
        Line { letter, after_aisle: after_aisle.contains(letter), cells }
    };
    let lines = Vec::from_iter(letters.into_iter().map(line));
    Some(Cabin { rows, lines, unmapped })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seats_take_their_places_and_a_shared_one_shows_its_hit() {
        let seats = [("012a", ""), ("12A", "hit"), ("12 A", "companion"), ("14F", ""), ("4021", "hit"), ("9Ä", "")];
        let seat = |seat: &str, mark: &str| v1::ArrivalSeat {
            seat: seat.into(),
            attention: mark.into(),
            ..Default::default()
        };
        let map = cabin(&seats.map(|(number, mark)| seat(number, mark))).expect("a map");
        assert_eq!((map.rows, map.unmapped), (vec![12, 13, 14], 2));
        assert_eq!(map.lines[0].cells, [Some(seat("12A", "hit")), None, None]);
        assert_eq!((map.lines[3].letter, map.lines[3].after_aisle), ('D', true));
        assert_eq!(map.lines[5].cells[2], Some(seat("14F", "")));
        assert!(cabin(&[seat("4021", "")]).is_none());
    }
}
