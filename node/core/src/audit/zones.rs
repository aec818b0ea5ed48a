//! Machine readable zones that a lane has already read, so that the subjects of its event need no second reading.

use model::audit::event::Term;
use model::base::time::UnixMillis;
use model::identity::licence;
use proto::v1::Traveller;
use search::presented::Presented;

/// A zone, and the terms that have the same subjects.
pub(crate) struct ReadZone {
    text: String,
    terms: Vec<Term>,
}

impl ReadZone {
    /// `presented` must be the reading of `traveller` alone, as of the event's time `at`. None unless its name, birth
    /// date and number are exactly those of the zone.
    pub(crate) fn of(traveller: &Traveller, presented: &Presented, at: UnixMillis) -> Option<Self> {
        let Traveller { mrz, name, birth_date, document, .. } = traveller;
        let is_only_zone = !mrz.is_empty() && name.is_empty() && birth_date.is_empty() && document.is_empty();
        // A name that is left out of the query is still a subject, and so are the further names of a licence.
        if !is_only_zone || !presented.errors.is_empty() || licence::read(mrz, at).is_some() {
            return None;
        }
        let query = &presented.main.query;
        let born = query.birth_date.map(|date| date.to_string());
        let fields = [("name", query.name.clone()), ("birth_date", born), ("document", query.document.clone())];
        let terms = fields.into_iter().filter_map(|(field, value)| Some(Term { field: field.into(), value: value? }));
        Some(Self { text: mrz.clone(), terms: terms.collect() })
    }

    /// Replaces the zone's term, if there is one. The result is only for finding subjects, and must not be stored.
    pub(super) fn substitute_in(self, terms: &mut Vec<Term>) {
        if let Some(at) = terms.iter().position(|term| term.field == "mrz" && term.value == self.text) {
            terms.remove(at);
            terms.extend(self.terms);
        }
    }
}

#[cfg(test)]
mod tests {
    use model::audit::event::{EventPayload, TRAVELLER};
    use model::audit::subject::subjects;
    use search::Tables;
    use search::presented::Input;

    use super::*;

    const AT: UnixMillis = UnixMillis(1_800_000_000_000);
    const NUMBERS: &str = "L898902C36SWE7408122F1204159ZE184226B<<<<<10";
    const BARCODE: &str =
        "@\n\x1e\rANSI 636045090001DL00310080DLDAQWDL7X1234\nDCSOAKES\nDACHARRIET\nDBB03141979\nDBA03142099\nDBC2\r";

    /// Checks that the subjects stay the same, and returns whether the zone's term was replaced.
    fn is_replaced(traveller: &Traveller, tables: &Tables) -> bool {
        let Traveller { mrz, name, birth_date, document, .. } = traveller;
        let input = Input { mrz, name, birth_date, document, ..Input::default() };
        let presented = Presented::read(input, AT, tables).expect("within the limits");
        let terms = [(TRAVELLER, "1".to_string()), ("mrz", licence::condensed(mrz))];
        let terms = Vec::from(terms.map(|(field, value)| Term { field: field.into(), value }));
        let mut payload = EventPayload { terms, ..EventPayload::default() };
        let expected = subjects(&payload, AT);
        if let Some(zone) = ReadZone::of(traveller, &presented, AT) {
            zone.substitute_in(&mut payload.terms);
        }
        assert_eq!(subjects(&payload, AT), expected, "{traveller:?}");
        payload.terms.iter().all(|term| term.field != "mrz")
    }

    #[test]
    fn a_read_zone_has_the_subjects_of_its_text() {
        let tables = Tables::unlearned();
        let scanned = |mrz: String| Traveller { mrz, ..Traveller::default() };
        let passport = |holder: &str| format!("P<SWE{holder:<<39}\n{NUMBERS}");
        let zone = passport("ERIKSSON<<ANNA<MARIA");
        assert!(is_replaced(&scanned(zone.clone()), &tables));
        for other in [
            scanned(licence::condensed(BARCODE)),
            Traveller { name: "Rosa Klein".into(), ..scanned(zone.clone()) },
            Traveller { birth_date: "1960-01-02".into(), ..scanned(zone.clone()) },
            Traveller { document: "X1234567".into(), ..scanned(zone.clone()) },
        ] {
            assert!(!is_replaced(&other, &tables));
        }
        for other in [passport("A<<B"), passport(""), format!("{zone}\n"), zone.to_lowercase(), "P<SWE".into()] {
            is_replaced(&scanned(other), &tables);
        }
        for at in 0..zone.len() {
            for misread in ["<", "0", "K"] {
                let mut text = zone.clone();
                text.replace_range(at..=at, misread);
                is_replaced(&scanned(text), &tables);
            }
        }
    }
}
