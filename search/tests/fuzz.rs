//! Fuzz targets: any input takes bounded work and gives an error or a valid result. As tests they run random inputs
//! for a second each. For coverage-guided fuzzing, run `cargo bolero test TARGET -p portcullis-search`, which needs
//! cargo-bolero and a nightly toolchain.

use std::sync::LazyLock;

use model::base::limits::{MRZ_CHARS_MAX, NAME_CHARS_MAX, NUMBER_CHARS_MAX};
use model::base::time::UnixMillis;
use model::identity::mrz;
use model::records::lookout::{Action, Document, DocumentKind, Lookout, Name, NameKind, SubjectKind};
use model::screening::screen::{Query, Score, THRESHOLD_COMPLETE};
use portcullis_search::normalise::{normalise, readings};
use portcullis_search::presented::{Input, Presented};
use portcullis_search::{PreparedQuery, PreparedRecord, Tables, is_candidate, score, travel_document};

static TABLES: LazyLock<Tables> = LazyLock::new(Tables::standard);

/// The most words that a name can yield: each word has a letter, and no character stands for more than four words.
const WORDS_MAX: usize = 4 * NAME_CHARS_MAX;
/// The time of all queries: 2026.
const AT: UnixMillis = UnixMillis(1_790_000_000_000);
/// The most readings (alternative tokenisations) that one name may have.
const READINGS_MAX: usize = 16;

/// Bytes as the text of a field. Invalid UTF-8 never reaches this crate.
fn text(bytes: &[u8], max: usize) -> String {
    String::from_utf8_lossy(bytes).chars().take(max).collect()
}

fn named(name: &str) -> Name {
    Name { kind: NameKind::Primary, full: name.into(), family: None, given: None, original: None }
}

#[test]
fn normaliser() {
    bolero::check!().for_each(|bytes: &[u8]| {
        let name = text(bytes, NAME_CHARS_MAX);
        let read = readings(&name, &TABLES);
        assert!(read.len() <= READINGS_MAX, "{} readings of {name:?}", read.len());
        for tokens in &read {
            assert!(tokens.len() <= WORDS_MAX, "{} words of {name:?}", tokens.len());
        }
        assert_eq!(normalise(&name, &TABLES), normalise(&name, &TABLES));
        let query = Query { name: Some(name.clone()), limit: 1, ..Query::default() };
        if query.validate().is_ok() && read.iter().all(Vec::is_empty) {
            assert!(is_reported_unchecked(&name), "{name:?} has no word and is not refused");
        }
    });
}

/// Whether a lane or a query refuses a name, or says that it was not checked.
fn is_reported_unchecked(name: &str) -> bool {
    let Ok(mut presented) = Presented::read(Input { name, ..Input::default() }, AT, &TABLES) else { return true };
    presented.checklist.searched();
    presented.checklist.unchecked().next().is_some()
}

#[test]
fn a_placeholder_has_no_word_and_clears_nobody() {
    for name in ["NLN", "\u{fffd}\u{fffd}NLn@"] {
        assert!(readings(name, &TABLES).iter().all(Vec::is_empty) && is_reported_unchecked(name), "{name:?}");
    }
    assert!(!is_reported_unchecked("Nolan"));
}

#[test]
fn question() {
    bolero::check!().for_each(|bytes: &[u8]| {
        // A query, a record, and a number of each.
        let mut parts = bytes.split(|byte| *byte == 0);
        let mut part = |max| text(parts.next().unwrap_or_default(), max);
        let (query_name, listed_name) = (part(NAME_CHARS_MAX), part(NAME_CHARS_MAX));
        let (number, document) = (part(NUMBER_CHARS_MAX), part(NUMBER_CHARS_MAX));
        let given = |text: String| (!text.is_empty()).then_some(text);
        let query = Query {
            name: given(query_name),
            document: given(number),
            threshold: THRESHOLD_COMPLETE,
            limit: 10,
            ..Query::default()
        };
        let mut lookout = Lookout::new(SubjectKind::Person, Action::Refer, "fuzz");
        lookout.names.extend(given(listed_name).map(|listed_name| named(&listed_name)));
        let kind = DocumentKind::Passport;
        lookout.documents.extend(given(document).map(|number| Document { kind, number, country: None, state: None }));
        if query.validate().is_err() || lookout.validate().is_err() {
            return;
        }
        let prepared = PreparedQuery::new(&query, &TABLES);
        let record = PreparedRecord::new(&lookout, &TABLES);
        let scored = score(&query, &prepared, &lookout, &record, &TABLES);
        assert_eq!(scored, score(&query, &prepared, &lookout, &record, &TABLES));
        assert!(scored.score < Score::MAX, "a score never saturates");
        if scored.score >= query.threshold {
            assert!(is_candidate(&prepared, &record, &TABLES), "{query:?} is not found in {lookout:?}");
        }
        // A query with exactly the listed name finds the record.
        if let (Some(name), Some(listed)) = (&query.name, lookout.names.first())
            && *name == listed.full
        {
            assert!(scored.score > Score::default(), "{name:?} does not match itself");
        }
    });
}

/// Specimen machine-readable zones from ICAO Doc 9303, which the fuzz target mutates.
const ZONES: [&str; 3] = [
    "P<UTOERIKSSON<<ANNA<MARIA<<<<<<<<<<<<<<<<<<<\nL898902C36UTO7408122F1204159ZE184226B<<<<<10",
    "I<UTOERIKSSON<<ANNA<MARIA<<<<<<<<<<<\nD231458907UTO7408122F1204159<<<<<<<6",
    "I<UTOD231458907<<<<<<<<<<<<<<<\n7408122F1204159UTO<<<<<<<<<<<6\nERIKSSON<<ANNA<MARIA<<<<<<<<<<",
];
const ZONE_CHARACTERS: &[u8] = b"<<ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789abc \n-";

#[test]
fn zone() {
    bolero::check!().for_each(|bytes: &[u8]| {
        let Some((which, edits)) = bytes.split_first() else { return };
        // Each pair of bytes replaces one character of a specimen. The raw input is also tried as a zone.
        let mut damaged = ZONES[usize::from(*which) % ZONES.len()].as_bytes().to_vec();
        for edit in edits.chunks_exact(2).take(6) {
            let at = usize::from(edit[0]) % damaged.len();
            damaged[at] = ZONE_CHARACTERS[usize::from(edit[1]) % ZONE_CHARACTERS.len()];
        }
        for zone in [text(&damaged, MRZ_CHARS_MAX), text(bytes, MRZ_CHARS_MAX + 10)] {
            let Ok(read) = mrz::read(&zone, AT) else { continue };
            assert_eq!(Ok(&read), mrz::read(&zone, AT).as_ref());
            assert!(zone.chars().count() <= MRZ_CHARS_MAX);
            let mut query = Query { threshold: THRESHOLD_COMPLETE, limit: 10, ..Query::default() };
            travel_document::fill(&mut query, &read, &TABLES);
            if query.name.is_some() || !query.numbers().is_empty() {
                assert_eq!(query.validate(), Ok(()), "{zone:?} gives an invalid query");
                PreparedQuery::new(&query, &TABLES);
            }
        }
    });
}

#[test]
fn undamaged_zones_are_read() {
    for zone in ZONES {
        assert!(mrz::read(zone, AT).is_ok_and(|read| read.number.is_some()), "{zone}");
    }
}
