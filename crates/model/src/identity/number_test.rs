//! Tests that spellings of one number match, that different numbers do not, and that key counts stay within the limit.

use proptest::prelude::*;
use proptest::sample::select;

use super::*;

/// Classes of easily confused characters.
const CLASSES: [&str; 6] = ["O0QD", "I1L", "S5", "B8", "Z2", "G6"];

fn document(text: &str) -> Number {
    Number::new(NumberKind::Document, text)
}

fn queried_plate(text: &str) -> Number {
    Number::new(NumberKind::Plate, text)
}

fn share_key(one: &Number, other: &Number) -> bool {
    let keys = one.keys();
    other.keys().iter().any(|key| keys.contains(key))
}

/// Replaces each character with the member of its class that `choices` selects.
fn confused(text: &str, choices: &[usize]) -> String {
    let other = |(at, c): (usize, char)| match CLASSES.iter().find(|class| class.contains(c)) {
        Some(class) => class.chars().nth(choices[at % choices.len()] % class.len()).unwrap_or(c),
        None => c,
    };
    text.chars().enumerate().map(other).collect()
}

#[test]
fn numbers_match_regardless_of_formatting() {
    assert_eq!(normalise_number("ab-12 34/x"), "AB1234X");
    assert_eq!(normalise_number("ＡＢ１２"), "AB12");
    assert_eq!(normalise_number(" - "), "");
    assert!(document(" - ").keys().is_empty());
}

#[test]
fn a_plate_with_a_colon_separated_state_matches_the_bare_plate() {
    for (text, expected) in [
        ("MX:ABC1234", "MEX ABC1234"),
        ("ABC 1234:TX", "TX ABC 1234"),
        ("Mexico:ABC1234", "MEX ABC1234"),
        ("ABC1234", "ABC1234"),
        ("TX:A1", "A1"),
        ("a:b", "a:b"),
        (":", ":"),
    ] {
        assert_eq!(plate_with_state(text), expected, "{text}");
    }
    assert!(share_key(&queried_plate(&plate_with_state("MX:ABC1234")), &queried_plate("abc-1234")));
}

#[test]
fn a_look_alike_match_reports_the_differing_characters() {
    let alike = |queried: &str, listed: &str| document(queried).likeness(&document(listed));
    assert_eq!(alike("P-1234567", "p1234567"), Some(Likeness::Same));
    assert_eq!(alike("PO12OO7", "P012007"), Some(Likeness::Alike(vec![('O', '0')])));
    assert_eq!(alike("SI2345B", "S123458"), Some(Likeness::Alike(vec![('B', '8'), ('I', '1')])));
    // Cyrillic letters as on a Russian plate.
    assert_eq!(
        queried_plate("A123BC77").likeness(&queried_plate("А123ВС77")),
        Some(Likeness::Alike(vec![('A', 'А'), ('B', 'В'), ('C', 'С')]))
    );
    for (queried, listed) in [("P1234567", "P1234568"), ("1234567", "7234567"), ("P1234567", "P123456")] {
        assert_eq!(alike(queried, listed), None, "{queried} {listed}");
        assert!(!share_key(&document(queried), &document(listed)));
    }
}

#[test]
fn a_short_number_matches_only_itself() {
    assert!(!share_key(&document("O123"), &document("0123")));
    assert_eq!(document("O123").likeness(&document("0123")), None);
    assert!(share_key(&document("O1234"), &document("01234")));
    assert!(share_key(&document("O12-3"), &document("o123")));
    assert!(!share_key(&queried_plate("TX 1234"), &queried_plate("1234")), "too short to match without the state");
}

#[test]
fn a_plate_matches_with_and_without_its_state() {
    let listed = Number::plate("ABC 1234", Some("TX"));
    for (text, likeness) in [
        ("abc1234", Likeness::Same),
        ("TX ABC1234", Likeness::SameState),
        ("ABC1234-TX", Likeness::SameState),
        ("TX-ABC 1234", Likeness::SameState),
        // Without a blank, only the record shows that TX is a state.
        ("TXABC1234", Likeness::StateLeftOut),
        ("CA ABC1234", Likeness::OtherState),
        ("TX A8C1234", Likeness::Alike(vec![('8', 'B')])),
    ] {
        let queried = queried_plate(text);
        assert!(share_key(&queried, &listed), "{text}");
        assert_eq!(queried.likeness(&listed), Some(likeness), "{text}");
    }
    // The record writes the state into the number, or names none at all.
    for listed in [Number::plate("TX ABC1234", None), Number::plate("TXABC1234", Some("Texas, USA"))] {
        assert_eq!(queried_plate("ABC1234").likeness(&listed), Some(Likeness::StateLeftOut));
        assert_eq!(queried_plate("ABC1234 TX").likeness(&listed), Some(Likeness::SameState));
    }
    let without_state = Number::plate("ABC1234", None);
    assert_eq!(queried_plate("TX ABC1234").likeness(&without_state), Some(Likeness::StateLeftOut));
    assert_eq!(
        queried_plate("TX ABC1234").likeness(&Number::plate("ABC1234", Some("USA"))),
        Some(Likeness::StateLeftOut)
    );
    // A look-alike plate from another state is a different vehicle.
    assert_eq!(queried_plate("CA A8C1234").likeness(&listed), None);
    assert_eq!(
        queried_plate("MEX ABC1234").likeness(&Number::plate("ABC1234", Some("Mexico"))),
        Some(Likeness::SameState)
    );
}

#[test]
fn an_imo_number_matches_with_and_without_its_label() {
    let of = |text: &str| Number::new(NumberKind::Registration, text);
    assert_eq!(of("IMO 9074729").likeness(&of("9074729")), Some(Likeness::WithoutLabel));
    assert!(share_key(&of("9074729"), &of("imo-9074729")));
    assert!(!share_key(&of("IMO 907472"), &of("907472")), "six digits are no IMO number");
    assert!(!share_key(&document("IMO 9074729"), &document("9074729")), "a document has no label");
}

#[test]
fn different_kinds_do_not_match() {
    assert!(!share_key(&document("ABC1234"), &queried_plate("ABC1234")));
    assert_eq!(document("ABC1234").likeness(&queried_plate("ABC1234")), None);
}

proptest! {
    #[test]
    fn look_alike_spellings_share_a_key(
        text in "[A-Z0-9]{5,17}", choices in proptest::collection::vec(0usize..12, 1..17),
    ) {
        let other = confused(&text, &choices);
        for kind in NumberKind::ALL {
            let (queried, listed) = (Number::new(*kind, &other), Number::new(*kind, &text));
            prop_assert!(share_key(&queried, &listed));
            let likeness = queried.likeness(&listed);
            prop_assert_eq!(likeness == Some(Likeness::Same), text == other);
            prop_assert!(likeness.is_some());
        }
    }

    #[test]
    fn a_number_matches_itself_and_a_numeric_one_matches_nothing_else(
        text in "[0-9]{1,12}", other in "[0-9]{1,12}", separators in "[ -/.]{0,3}",
    ) {
        let spread = text.chars().map(|c| format!("{c}{separators}")).collect::<String>();
        prop_assert!(share_key(&document(&text), &document(&spread)));
        prop_assert_eq!(share_key(&document(&text), &document(&other)), text == other);
    }

    #[test]
    fn similar_numbers_share_a_key_and_key_counts_are_bounded(
        one in ".{0,20}", two in "[A-D0-2TXO -]{0,9}", three in "[A-D0-2TXO -]{0,9}",
        state in proptest::option::of(select(vec!["TX", "CA", "USA", "Mexico", "nowhere"])), kind in select(NumberKind::ALL),
    ) {
        let numbers = [
            Number::new(kind, &one), Number::new(kind, &two), Number::new(kind, &three), Number::plate(&two, state),
            Number::plate(&three, state),
        ];
        for number in &numbers {
            let keys = number.keys();
            prop_assert!(keys.len() <= KEYS_MAX && keys.is_empty() == number.written().is_empty());
            prop_assert!(keys.is_sorted() && keys.iter().all(|key| key.kind == number.kind()));
            for other in &numbers {
                let is_found = number.query_keys().iter().any(|key| other.keys().contains(key));
 prop_assert!(number.likeness(other).is_none() || is_found, "{:?} {:?}", number, other);
                // Every key match has a likeness, except for look-alike plates from another state.
                if share_key(number, other) && number.likeness(other).is_none() {
                    prop_assert!(number.state.as_ref().zip(other.state.as_ref()).is_some_and(|(a, b)| a.contradicts(b)));
                }
            }
        }
    }
}

#[test]
fn an_inferred_state_does_not_reject_a_match_of_the_whole_text() {
    let listed = Number::plate("AB 12O45", Some("LVA"));
    let queried = queried_plate("AB 12045");
    assert!(share_key(&queried, &listed));
    assert_eq!(queried.likeness(&listed), Some(Likeness::Alike(vec![('0', 'O')])));
    assert_eq!(queried_plate("AB12045").likeness(&listed), Some(Likeness::Alike(vec![('0', 'O')])));
}

#[test]
fn a_document_number_is_found_when_either_side_lost_its_leading_zeros() {
    let number = |text| Number::new(NumberKind::Document, text);
    for (queried, listed) in [("8812345", "008812345"), ("008812345", "8812345")] {
        assert_eq!(number(queried).likeness(&number(listed)), Some(Likeness::LeadingZeros));
        assert!(number(queried).query_keys().iter().any(|key| number(listed).keys().contains(key)));
    }
    for (queried, listed) in [("123", "000123"), ("A812345", "0A812345"), ("08812345", "008812345")] {
        assert_eq!(number(queried).likeness(&number(listed)), None, "{queried}");
    }
}

proptest::proptest! {
    /// A no-break space makes a text take the general path, and changes nothing else.
    #[test]
    fn ascii_is_read_like_any_other_text(text in "[ -~]{0,24}") {
        use crate::identity::fields::{is_initials, name_letters, sorted_words};
        let read = |text: &str| {
            let plate = Number::new(NumberKind::Plate, text);
            (normalise_number(text), plate, sorted_words(text), is_initials(text), name_letters("name", text).is_ok())
        };
        proptest::prop_assert_eq!(read(&text), read(&format!("{text}\u{a0}")));
    }
}
