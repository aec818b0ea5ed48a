//! The subjects of an event, for later searches of the audit log: records by id, people by name, documents and plates
//! by number. An event's payload is encrypted, so these are stored beside the log as keyed tokens, like those of
//! records.

use std::collections::BTreeSet;

use sha2::{Digest, Sha256};

use super::event::{EventPayload, TRAVELLER};
use super::mentions;
use crate::base::date::BirthDate;
use crate::base::ids::RecordId;
use crate::base::time::UnixMillis;
use crate::identity::fields::sorted_words;
use crate::identity::number::{Number, NumberKind, normalise_number, plate_with_state};
use crate::identity::{licence, mrz};

/// What an event is found by.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    Record(RecordId),
    /// A name, as normalised and sorted words.
    Name(String),
    /// Letters and digits of a document, plate or registration.
    Number(String),
    /// A record that was denied to the caller. It has a separate token, so that comparing tokens does not reveal which
    /// record it was.
    Denied(RecordId),
    /// The date of birth of a traveller at a lane.
    Born(String),
}

impl Subject {
    /// The subject for a name. `None` if it has no letter or digit.
    pub fn name(text: &str) -> Option<Self> {
        sorted_words(text).map(Self::Name)
    }

    /// The subject for a number. `None` if it is empty after normalisation, or was masked before it was logged.
    pub fn number(text: &str) -> Option<Self> {
        let number = normalise_number(crate::identity::written::number_in(text));
        if number.is_empty() || text.contains('*') { None } else { Some(Self::Number(number)) }
    }

    /// The subjects for every spelling of a plate, with and without its state.
    pub fn plate(text: &str) -> Vec<Self> {
        let writings = Number::new(NumberKind::Plate, &plate_with_state(text)).writings();
        writings.into_iter().map(Self::Number).collect()
    }
}

/// The subjects of an event's payload.
pub fn subjects(payload: &EventPayload, at: UnixMillis) -> BTreeSet<Subject> {
    let mut subjects: BTreeSet<Subject> = payload.records().map(|(id, _)| Subject::Record(id)).collect();
    subjects.extend(payload.beside.iter().flat_map(|beside| &beside.queries).copied().map(mentions::subject_of));
    let is_inspection = payload.terms.iter().any(|term| term.field == TRAVELLER);
    let born = |date: Option<BirthDate>| date.filter(|_| is_inspection).map(|date| Subject::Born(date.to_string()));
    for term in &payload.terms {
        let value = term.value.as_str();
        match term.field.as_str() {
            "id" | "lookout" | "record" | "examination" | mentions::RECORD => {
                subjects.extend(value.parse().ok().map(Subject::Record))
            }
            mentions::QUERY => subjects.extend(value.parse().ok().map(mentions::subject_of)),
            "name" => subjects.extend(Subject::name(value)),
            "document" | "registration" | "rfid" | "number" => subjects.extend(Subject::number(value)),
            "birth_date" => subjects.extend(born(value.parse().ok())),
            "plate" => subjects.extend(value.split(';').flat_map(Subject::plate)),
            "documents" => subjects.extend(value.split(',').filter_map(Subject::number)),
            "visa" if !value.contains('<') => subjects.extend(Subject::number(value)),
            "mrz" | "chip_mrz" | "visa" => {
                // An unreadable machine readable zone contributed nothing to the query.
                if let Ok(zone) = mrz::read(value, at) {
                    subjects.extend(zone.number.as_deref().and_then(Subject::number));
                    subjects.extend(zone.name.as_deref().and_then(Subject::name));
                    subjects.extend(born(zone.birth_date.map(BirthDate::exact)));
                }
                if let Some(licence) = licence::read(value, at) {
                    subjects.extend(licence.other_numbers.iter().filter_map(|number| Subject::number(number)));
                    subjects.extend(licence.other_names.iter().filter_map(|name| Subject::name(name)));
                }
            }
            _ => {}
        }
    }
    if let Some(denied) = &payload.denied {
        let query = digest(&subjects);
        subjects.extend(denied.ids(query).map(Subject::Denied));
    }
    subjects
}

/// A digest of the queried names and numbers, which identifies a query.
fn digest(subjects: &BTreeSet<Subject>) -> [u8; 32] {
    let mut digest = Sha256::new();
    for subject in subjects {
        if let Subject::Name(text) | Subject::Number(text) = subject {
            digest.update(text.as_bytes());
            digest.update([0_u8]);
        }
    }
    digest.finalize().into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::denial::Denial;
    use crate::audit::denied::{Denied, DeniedRecord};
    use crate::audit::event::{ResultRef, Term};
    use crate::base::limits::DENIED_MAX;
    use crate::screening::screen::Score;
    use proptest::prelude::*;

    fn payload(terms: &[(&str, &str)]) -> EventPayload {
        let terms = terms.iter().map(|(field, value)| Term { field: field.to_string(), value: value.to_string() });
        EventPayload { terms: terms.collect(), ..EventPayload::default() }
    }

    #[test]
    fn an_event_is_found_by_its_query_terms_and_by_its_results() {
        let id = RecordId([7; 16]);
        let mut query = payload(&[
            ("name", "  PETROV, Ivan "),
            ("document", "ab-12 34"),
            ("plate", "X 1"),
            ("threshold", "0.5"),
            ("documents", "C 3, ***-**-6789"),
            ("mrz", "P<UTOERIKSSON<<ANNA<MARIA<<<<<<<<<<<<<<<<<<<\nL898902C36UTO7408122F1204159ZE184226B<<<<<10"),
            ("record", &RecordId([8; 16]).to_string()),
        ]);
        query.results.push(ResultRef { id: id.0, version: 1, score: 1, overridden: false, minimal: false });
        let number = |text: &str| Subject::number(text).expect("a number");
        let expected = [
            Subject::Record(id),
            Subject::Record(RecordId([8; 16])),
            Subject::Name("ivan petrov".into()),
            Subject::Name("anna eriksson maria".into()),
            number("AB1234"),
            number("X1"),
            number("C3"),
            number("L898902C3"),
        ];
        assert_eq!(subjects(&query, UnixMillis(1_800_000_000_000)), expected.into());
        let plates = subjects(&payload(&[("plate", "MX:ABC1234")]), UnixMillis(0));
        assert!(plates.contains(&number("ABC1234")) && plates.contains(&number("MEX ABC1234")), "{plates:?}");
        assert_eq!(Subject::name("Ivan Petrov"), Subject::name("petrov  IVAN"));
        assert_eq!((Subject::name(" ,- "), Subject::number("- ")), (None, None));
    }

    /// Anyone with the log but no key can see the tokens.
    #[test]
    fn denied_records_are_searchable_and_do_not_change_the_token_count() {
        let (id, at) = (RecordId([7; 16]), UnixMillis(0));
        let hidden_matches = DeniedRecord::new(id, 1, Score::MAX, Denial::LevelFour);
        let query = |terms: &[(&str, &str)], hidden_matches: &[DeniedRecord]| {
            let payload = EventPayload { denied: Some(Denied::of(hidden_matches.to_vec())), ..payload(terms) };
            subjects(&payload, at)
        };
        let name: &[(&str, &str)] = &[("name", "Ivan Petrov")];
        let (denied, none) = (query(name, std::slice::from_ref(&hidden_matches)), query(name, &[]));
        assert!(denied.contains(&Subject::Denied(id)) && !denied.contains(&Subject::Record(id)));
        assert_eq!((denied.len(), none.len()), (1 + DENIED_MAX, 1 + DENIED_MAX));
        assert_eq!(
            none,
            query(&[("name", "petrov, IVAN"), ("limit", "3")], &[]),
            "a repeated query gives the same tokens"
        );
        assert!(none.intersection(&query(&[("name", "Rosa Klein")], &[])).next().is_none());
        assert_eq!(subjects(&payload(name), at).len(), 1, "a lane event has no denied records");
    }

    proptest! {
        #[test]
        fn any_terms_are_accepted(field in "name|document|mrz|id|documents", value: String) {
            drop(subjects(&payload(&[(&field, &value)]), UnixMillis(0)));
        }
    }
}
