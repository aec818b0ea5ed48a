//! Tests of how driver's licence barcodes are read, stored in audit events and compared with records.

use super::kind::UNKNOWN;
use super::*;
use crate::audit::event::Term;
use crate::audit::redact::without_enhanced_documents;
use crate::base::limits::TERM_CHARS_MAX;
use crate::identity::mrz;
use crate::records::travel_document::{DocumentStatus, ShownDocument, TravelDocument, TravelDocumentKind, meant};

/// 2027-01-15.
const NOW: UnixMillis = UnixMillis(1_800_000_000_000);
const SCAN: &str = "@\n\x1e\rANSI 636014090001DL00310090DLDAQK1234567\nDCSOAKES\nDACHARRIET\nDAG12 CEDAR LANE\n\
    DBB03141979\nDBA03142021\nDBC2\r";
/// Audit events hold this form.
const CONDENSED: &str =
    "AAMVA|issuer=US-CA|number=K1234567|name=HARRIET OAKES|born=1979-03-14|expires=2021-03-14|sex=F|end";

fn kind(code: &str) -> LicenceKind {
    LicenceKind::from_code(code).expect(code)
}

#[test]
fn a_barcode_reads_as_a_zone_without_a_nationality() {
    let zone = mrz::read(SCAN, NOW).expect("a barcode");
    assert_eq!((zone.name.as_deref(), zone.nationality.as_deref(), zone.expired), (Some("HARRIET OAKES"), None, true));
    let warnings = Vec::from_iter(zone.warnings().into_iter().map(|warning| warning.text));
    assert_eq!(warnings, ["the document expired on 2021-03-14", UNSIGNED]);
    assert_eq!(zone.unverified().count(), 0);
    let damaged = mrz::read(&SCAN.replace("DBB0", "DBB9"), NOW).expect("a barcode");
    assert_eq!(Vec::from_iter(damaged.unverified()), [BARCODE]);
}

#[test]
fn an_event_keeps_the_condensed_form_and_an_older_one_stays_unreadable() {
    const { assert!(aamva::CONDENSED_BYTES_MAX <= TERM_CHARS_MAX) };
    assert_eq!((condensed(SCAN), condensed(" P<UTO ")), (CONDENSED.to_string(), "P<UTO".to_string()));
    assert_eq!(read(&as_then_read(CONDENSED), NOW), read(SCAN, NOW));
    let released = mrz::scan(SCAN, NOW).expect_err("no zone");
    assert_eq!(mrz::read(&as_then_read(SCAN), NOW).expect_err("no zone").reason, released.reason);
}

#[test]
fn a_typed_licence_can_be_read_as_by_releases_that_knew_no_states() {
    let earlier = with_unknown_issuer("driver-licence:K1234567:us-va").expect("a state");
    let parsed = crate::identity::written::document(&earlier).expect("a document");
    assert_eq!((parsed.kind, parsed.number), (Some(DocumentKind::DriverLicence), "K1234567"));
    assert_eq!(parsed.country.map(crate::identity::country::code_of), Some(None));
    for text in [earlier.as_str(), "driver-licence:K1234567:USA", "passport:K1234567:US-VA", "K1234567"] {
        assert_eq!(with_unknown_issuer(text), None, "{text}");
    }
}

#[test]
fn a_listed_issuer_contradicts_only_if_it_cannot_mean_the_state() {
    for (licence, may_be, may_not_be) in [
        ("US-CA", &["US-CA", "ca", "California", "USA", "CAN", "Atlantis"][..], &["US-TX", "TX", "CA-ON", "MEX"][..]),
        ("US-GA", &["Georgia", "GEO", "GAB", "Georgia, USA"][..], &["Virginia", "VAT", "CAN"][..]),
        ("CA-ON", &["ON", "CA", "CAN", "CA-ON"][..], &["CA-BC", "Quebec", "USA", "US-CA"][..]),
        ("USA", &["US-TX", "Texas", "USA"][..], &["CA-ON", "FRA"][..]),
        (UNKNOWN, &["US-TX", "FRA"][..], &[][..]),
    ] {
        let licence_kind = kind(&format!("driver-licence:{licence}"));
        for listed in may_be.iter().chain(may_not_be) {
            assert_eq!(licence_kind.may_be_issued_by(listed), may_be.contains(listed), "{licence} {listed}");
        }
    }
}

#[test]
fn a_licence_matches_only_issuer_records_of_a_compatible_kind_and_holder() {
    let (kind, holder) = (Some("driver-licence:US-CA".to_string()), Some("HARRIET OAKES".to_string()));
    let shown = ShownDocument { number: "K1".into(), country: Some("USA".into()), kind, holder, ..Default::default() };
    let is_meant = |kind, name: &str, status| {
        let listed = TravelDocument { names: vec![name.into()], status, ..TravelDocument::new(kind, "K1", "USA") };
        meant(&[&listed], &shown).is_some()
    };
    assert!(!is_meant(TravelDocumentKind::Passport, "Harriet Oakes", DocumentStatus::Stolen));
    assert!(is_meant(TravelDocumentKind::Other, "Harriet Oakes", DocumentStatus::Stolen));
    assert!(is_meant(TravelDocumentKind::EnhancedLicence, "Harriet Oakes", DocumentStatus::Valid));
    assert!(is_meant(TravelDocumentKind::EnhancedLicence, "Eva Lenz", DocumentStatus::Stolen));
    // A valid licence with the same number and another holder is taken to be from another state.
    assert!(!is_meant(TravelDocumentKind::EnhancedLicence, "Eva Lenz", DocumentStatus::Valid), "another state's");
}

#[test]
fn r19_a_barcode_that_declares_an_enhanced_licence_is_withheld() {
    let enhanced = SCAN.replace("DL", "EN");
    let code = read(&enhanced, NOW).expect("a barcode").kind.to_string();
    assert_eq!((code.as_str(), stored_kind(code.clone()).as_str()), ("enhanced-licence:US-CA", "enhanced-licence"));
    for (scan, left) in [(enhanced.as_str(), 0), (SCAN, 1)] {
        let mut terms = vec![Term { field: "mrz".into(), value: condensed(scan) }];
        without_enhanced_documents(&mut terms);
        assert_eq!(terms.len(), left);
    }
}
