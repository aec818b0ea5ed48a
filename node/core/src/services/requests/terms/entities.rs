//! What the audit log keeps of the requests of `entities.proto`.

use model::audit::event::{TRAVELLER, Term};
use model::identity::ssn;
use proto::v1;
use search::entity::{BYTES_MAX, VALUES_MAX, numbers_in};

use crate::services::requests::terms::{AuditTerms, check_whole, number, query_from_terms, shorten, stated};

/// The first term of an entity. Its value is the number of values that were sent.
const ENTITY: &str = "entity";
/// The term for a number inside a longer value, so that a search for that number finds the event.
const NUMBER: &str = "number";
/// The terms that say which records were wanted with the hits. `RECORDS` is present in every such request's event.
const RECORDS: &str = "records";
const SUBJECTS: &str = "subjects";
const SOURCES: &str = "sources";

/// Blank values are kept, so that the other values keep their positions.
impl AuditTerms for v1::ScreenEntityRequest {
    fn terms(&self) -> Vec<Term> {
        let fields = [
            ("birth_date", &self.birth_dates),
            ("nationality", &self.nationalities),
            ("document", &self.documents),
            ("plate", &self.plates),
            ("registration", &self.registrations),
            ("name", &self.names),
        ];
        let mut terms = stated([
            (ENTITY, fields.iter().map(|(_, values)| values.len()).sum::<usize>().to_string()),
            ("freshness", self.freshness.clone()),
            ("threshold", self.threshold.map(|threshold| threshold.to_string()).unwrap_or_default()),
            ("limit", number(self.limit)),
        ]);
        let values = fields.into_iter().flat_map(|(field, values)| values.iter().map(move |it| (field, it.trim())));
        let (mut count, mut bytes) = (0_u64, 0);
        for (field, value) in values {
            // A request beyond these limits is refused, and its audit event keeps only its first values.
            if count > VALUES_MAX as u64 || bytes > BYTES_MAX {
                break;
            }
            (count, bytes) = (count + 1, bytes + value.len());
            let is_number = ["document", "plate", "registration"].contains(&field);
            // The misuse rules check one name or number per traveller, so each such value is recorded as a separate
            // traveller.
            terms.extend(stated([(TRAVELLER, number(if is_number || field == "name" { count } else { 0 }))]));
            let audited = if field == "document" { ssn::guarded_text(&ssn::guarded(value)) } else { value.to_string() };
            terms.push(Term { field: field.into(), value: shorten(&audited) });
            for (index, word) in numbers_in(value).filter(|word| is_number && *word != value).enumerate() {
                count += u64::from(index > 0);
                terms.extend(stated([(TRAVELLER, number(count)), (NUMBER, ssn::guarded(word))]));
            }
        }
        terms
    }
}

impl AuditTerms for v1::ScreenWithRecordsRequest {
    fn terms(&self) -> Vec<Term> {
        let mut terms = self.entity.as_ref().unwrap_or(&v1::ScreenEntityRequest::default()).terms();
        let wanted = stated([
            (RECORDS, self.records.to_string()),
            (SUBJECTS, self.subjects.join(", ")),
            (SOURCES, self.sources.join(", ")),
        ]);
        // Insert after the first term, which must stay `entity`, and before the terms of any traveller.
        terms.splice(1..1, wanted);
        terms
    }
}

/// Whether an event is of a query whose answer also had records.
pub(crate) fn requests_records(terms: &[Term]) -> bool {
    terms.iter().any(|term| term.field == RECORDS)
}

/// The entity whose terms an event holds. None if the event is of another query.
pub(crate) fn entity_of(terms: &[Term]) -> Result<Option<v1::ScreenEntityRequest>, String> {
    let Some((_, terms)) = terms.split_first().filter(|(first, _)| first.field == ENTITY) else { return Ok(None) };
    let (mut entity, mut others) = (v1::ScreenEntityRequest::default(), Vec::new());
    for term in terms.iter().filter(|term| ![RECORDS, SUBJECTS, SOURCES].contains(&term.field.as_str())) {
        check_whole(term)?;
        if term.field == "document" && term.value.contains("***-**-") {
            return Err("its event holds only the last four digits of a social security number".into());
        }
        let values = match term.field.as_str() {
            "name" => &mut entity.names,
            "birth_date" => &mut entity.birth_dates,
            "nationality" => &mut entity.nationalities,
            "document" => &mut entity.documents,
            "plate" => &mut entity.plates,
            "registration" => &mut entity.registrations,
            TRAVELLER | NUMBER => continue,
            _ => {
                others.push(term.clone());
                continue;
            }
        };
        values.push(term.value.clone());
    }
    let v1::ScreenRequest { freshness, limit, threshold, .. } = query_from_terms(&others)?;
    Ok(Some(v1::ScreenEntityRequest { freshness, limit, threshold, ..entity }))
}

#[cfg(test)]
mod tests {
    use model::audit::event::EventPayload;
    use model::audit::misuse;
    use model::base::limits::COMMAND_BYTES_MAX;
    use model::base::time::UnixMillis;

    use super::*;

    fn texts(values: &[&str]) -> Vec<String> {
        values.iter().map(|value| value.to_string()).collect()
    }

    #[test]
    fn an_entity_is_rebuilt_from_its_terms_and_each_name_is_checked_for_misuse() {
        let entity = v1::ScreenEntityRequest {
            names: texts(&["Ilse Marquardt", "", "Ilse Brandt"]),
            birth_dates: texts(&["1971", "1972-03-04"]),
            nationalities: texts(&["DEU"]),
            documents: texts(&["P4471902"]),
            plates: texts(&["AB 12"]),
            registrations: texts(&["N123"]),
            freshness: "linearizable".into(),
            limit: 7,
            threshold: Some(0.5),
        };
        let terms = entity.terms();
        assert_eq!(entity_of(&terms), Ok(Some(entity.clone())));
        let sources = vec!["list".to_string(); 1_000];
        let with_records = v1::ScreenWithRecordsRequest { entity: Some(entity.clone()), sources, ..Default::default() };
        assert_eq!(entity_of(&with_records.terms()), Ok(Some(entity)));
        assert!(requests_records(&with_records.terms()) && !requests_records(&terms));
        assert!(query_from_terms(&terms).is_err());
        let each = misuse::Asked::each(&EventPayload { terms, ..EventPayload::default() }, UnixMillis(0));
        assert_eq!(Vec::from_iter(each.into_iter().filter_map(|it| it.name)), ["Ilse Marquardt", "", "Ilse Brandt"]);
        assert_eq!(entity_of(&v1::ScreenRequest { name: "Ilse".into(), ..Default::default() }.terms()), Ok(None));
    }

    #[test]
    fn each_number_in_a_text_is_audited_and_a_social_security_number_is_masked() {
        let entity = v1::ScreenEntityRequest { documents: texts(&["K8830417, 123-45-6789"]), ..Default::default() };
        let terms = entity.terms();
        let audited = terms.iter().filter(|term| ["document", NUMBER].contains(&term.field.as_str()));
        assert_eq!(
            Vec::from_iter(audited.map(|term| &term.value)),
            ["K8830417, ***-**-6789", "K8830417", "***-**-6789"]
        );
        assert!(entity_of(&terms).is_err());
    }

    #[test]
    fn the_terms_of_any_entity_fit_an_event() {
        for value in ["ж".repeat(500), "a".into(), "1234567 ".repeat(64), format!("{} a", "1".repeat(63))] {
            let terms = v1::ScreenEntityRequest { documents: vec![value; 5_000], ..Default::default() }.terms();
            assert!(EventPayload { terms, ..EventPayload::default() }.to_cbor().len() < COMMAND_BYTES_MAX / 2);
        }
    }
}
