//! Terms end on the right day, counted from the right date.

use super::*;
use crate::base::date::PartialDate;
use crate::base::ids::AgencyId;
use crate::records::case::Day;
use crate::records::case::seizure::Dates;
use crate::records::travel_document::{DocumentStatus, TravelDocument, TravelDocumentKind};

fn day(text: &str) -> Day {
    Day::read("day", text).expect("a day")
}

fn due(basis: Basis) -> String {
    Schedule::default().due(basis, &AgencyId::new("CBP").expect("a code")).to_string()
}

#[test]
fn every_class_is_due_on_the_day_after_its_term() {
    let years: Vec<String> = Class::ALL.iter().map(|&class| due(Basis { class, from: day("2000-12-31") })).collect();
    assert_eq!(
        years,
        [2076, 2076, 2016, 2076, 2076, 2006, 2003, 2076, 2101, 2001, 2002, 2076, 2026].map(|it| format!("{it}-01-01"))
    );
    assert_eq!(due(Basis { class: Class::CrossingResident, from: day("2008-02-29") }), "2023-03-01");
}

#[test]
fn a_seizure_counts_from_its_closing_or_an_earlier_limitation() {
    let plain = Basis { class: Class::Seizure, from: day("2021-01-01") };
    let closed = Some(day("2020-06-01"));
    let with = |limitation| due(plain.with_dates(Dates { closed, limitation, ..Dates::default() }));
    assert_eq!([with(None), with(closed)], ["2025-06-02"; 2]);
    assert_eq!(with(Some(day("2020-05-31"))), "2022-06-01");
}

#[test]
fn an_enhanced_document_is_due_after_expiry_unless_it_is_reported() {
    let plain = Basis { class: Class::TravelDocument, from: day("2021-01-01") };
    let licence = TravelDocument {
        kind: TravelDocumentKind::EnhancedLicence,
        number: "E1".into(),
        country: "USA".into(),
        names: Vec::new(),
        nationality: None,
        birth_date: None,
        sex: None,
        issued: PartialDate::new(2015, Some(3), Some(4)).ok(),
        expires: PartialDate::new(2023, Some(2), None).ok(),
        status: DocumentStatus::Valid,
        status_since: None,
        reported_by: None,
        visa_class: None,
        visa_entries: None,
    };
    assert_eq!(due(plain.with_document(&licence)), "2023-03-01");
    assert!(licence.is_needed_on(day("2023-02-28")) && !licence.is_needed_on(day("2023-03-01")));
    let stolen = TravelDocument { kind: TravelDocumentKind::Passport, status: DocumentStatus::Stolen, ..licence };
    assert_eq!(due(plain.with_document(&stolen)), "2115-03-05");
    assert!(stolen.is_needed_on(day("2200-01-01")));
}
