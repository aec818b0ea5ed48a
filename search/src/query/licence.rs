//! Adds the barcode of a driver's licence to what was presented.

use model::base::date::BirthDate;
use model::base::error::{Invalid, Warning};
use model::identity::licence::Licence;
use model::identity::number::normalise_number;
use model::screening::primary::LANE_HITS;
use model::screening::screen::Query;

use crate::query::presented::{Presented, Probe};
use crate::query::travel_document::fill;
use crate::score::grade::Issued;
use crate::tables::frozen::Tables;

/// Typed fields take precedence, but every reading of the barcode is screened too.
pub(super) fn add(presented: &mut Presented, licence: &Licence, tables: &Tables) {
    let (zone, issued) = (&licence.zone, Issued::of_licence(licence.kind));
    let mut barcode_probe = Probe { issued: issued.clone(), ..Query { limit: LANE_HITS, ..Query::default() }.into() };
    fill(&mut barcode_probe.query, zone, tables);
    presented.warnings.extend(zone.warnings());
    let of_barcode = |it: Warning| Warning { text: it.text.replace("machine readable zone", "barcode"), ..it };
    presented.warnings.extend(fill(&mut presented.main.query, zone, tables).into_iter().map(of_barcode));
    let [main_number, barcode_number] =
        [&presented.main.query.document, &zone.number].map(|it| it.as_deref().map(normalise_number));
    // An expired licence is a reason to refer only if it is the main document, not if another was presented too.
    if main_number == barcode_number {
        presented.main.issued = issued.clone();
        presented.expired = zone.expired;
    }
    let named = |name: &String| {
        let (name, birth_date) = (Some(name.clone()), zone.birth_date.map(BirthDate::exact));
        Probe::from(Query { name, birth_date, limit: LANE_HITS, ..Query::default() })
    };
    let numbered = |number: &String| {
        let query = Query { document: Some(number.clone()), limit: LANE_HITS, ..Query::default() };
        Probe { issued: issued.clone(), ..query.into() }
    };
    let others = licence.other_names.iter().map(named).chain(licence.other_numbers.iter().map(numbered));
    for probe in std::iter::once(barcode_probe).chain(others) {
        if probe != presented.main && probe.query.validate().is_ok() {
            presented.others.push(probe);
        }
    }
    match &licence.flaw {
        None => presented.checklist.understood("mrz"),
        Some(flaw) => {
            presented.checklist.fail("mrz", format!("the barcode {flaw}; scan again or type the details"));
            if presented.is_empty() {
                presented.errors.push(Invalid::new("mrz", format!("is a barcode that {flaw}")));
            }
        }
    }
    presented.document_checks.clone_from(&zone.checks);
}

#[cfg(test)]
mod tests {
    use model::base::time::UnixMillis;

    use super::*;
    use crate::query::presented::Input;

    const SCAN: &str = "@ANSI 636014090001DL00310070DLDAQK1234567DCSOAKESDACSOLEDADDBB03141979DBA03142021DBC2";

    fn read(input: Input<'_>) -> Presented {
        Presented::read(input, UnixMillis(1_800_000_000_000), &Tables::unlearned()).expect("valid")
    }

    #[test]
    fn every_reading_is_probed_and_the_document_has_its_state() {
        let presented = read(Input { mrz: SCAN, ..Input::default() });
        let names = Vec::from_iter(presented.probes().filter_map(|probe| probe.query.name.as_deref()));
        assert!(names.contains(&"SOLEDAD OAKES") && names.contains(&"SOLE OAKES"), "{names:?}");
        let [shown] = &presented.documents[..] else { panic!("{:?}", presented.documents) };
        assert_eq!((shown.kind.as_deref(), shown.country.as_deref()), (Some("driver-licence:US-CA"), Some("USA")));
        assert!(presented.expired && presented.doubtful_documents.is_empty());
        assert_eq!((presented.main.query.nationality.as_deref(), presented.checklist.unchecked().count()), (None, 0));
    }

    #[test]
    fn a_typed_licence_is_the_same_document() {
        let scanned = read(Input { mrz: SCAN, ..Input::default() }).main.issued;
        let of_crossing = Input {
            document: "K1234567",
            document_kind: "driver-licence:US-CA",
            document_country: "USA",
            ..Input::default()
        };
        for input in [of_crossing, Input { document: "driver-licence:K1234567:US-CA", ..Input::default() }] {
            let typed = read(input);
            assert_eq!((typed.main.issued.licence(), typed.checklist.unchecked().count()), (scanned.licence(), 0));
            assert!(typed.doubtful_documents.is_empty());
        }
    }

    #[test]
    fn a_passport_beside_an_expired_licence_is_the_document() {
        let presented = read(Input { mrz: SCAN, document: "passport:P7654321:USA", ..Input::default() });
        let shown = Vec::from_iter(presented.documents.iter().map(|it| (it.number.as_str(), it.expires.is_some())));
        assert_eq!((shown, presented.expired), (vec![("P7654321", false), ("K1234567", true)], false));
    }

    #[test]
    fn a_damaged_barcode_is_unchecked_and_the_rest_is_screened() {
        let long = SCAN.repeat(100);
        for mrz in [&SCAN[..50], long.as_str()] {
            let presented = read(Input { mrz, name: "Eva Lenz", ..Input::default() });
            assert_eq!(Vec::from_iter(presented.checklist.unchecked().map(|part| part.field)), ["mrz"]);
            assert_eq!((presented.main.query.name.as_deref(), presented.errors.len()), (Some("Eva Lenz"), 0));
        }
        assert_eq!(read(Input { mrz: &long, ..Input::default() }).errors.len(), 1);
    }
}
