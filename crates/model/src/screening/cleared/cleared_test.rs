//! Tests of when a cleared match holds.

use super::*;
use crate::records::lookout::{
    Action, Country, CountryRole, Document, DocumentKind, Lookout, Name, NameKind, SubjectKind,
};

const NOW: UnixMillis = UnixMillis(1_800_000_000_000);
const ZONE: &str = "P<UTOERIKSSON<<ANNA<MARIA<<<<<<<<<<<<<<<<<<<\nL898902C36UTO7408122F1204159ZE184226B<<<<<10";

/// From `name|birth date|nationality|document|reference`.
fn row(text: &str) -> Row {
    let parts = Vec::from_iter(text.split('|').map(str::to_owned));
    let [name, birth_date, nationality, document, reference] = parts.try_into().expect("five parts");
    let query = RowQuery { name, birth_date, nationality, document, ..RowQuery::default() };
    Row::read(&[query], &reference, NOW).expect(text)
}

fn document(kind: DocumentKind, number: &str) -> Document {
    Document { kind, number: number.into(), country: Some("SYR".into()), state: None }
}

fn listed() -> Lookout {
    let name = |kind, full: &str| Name { kind, full: full.into(), family: None, given: None, original: None };
    Lookout {
        names: vec![name(NameKind::Primary, "Muhammad Ali"), name(NameKind::Alias, "Abu Omar")],
        birth_dates: vec!["1961-03-04".parse().expect("a date")],
        countries: vec![Country { role: CountryRole::Nationality, code: "SYR".into() }],
        documents: vec![document(DocumentKind::Passport, "L898902C3")],
        programs: vec!["SDGT".into()],
        ..Lookout::new(SubjectKind::Person, Action::Refer, "Sanctioned")
    }
}

#[test]
fn another_sex_or_place_of_birth_is_another_party() {
    let plain = || row("Jose Ali|1980-05-06|||1");
    let with = |sex, place: &str| plain().with_particulars(sex, &[place.into()]).expect("fits").identity().to_vec();
    assert_eq!(with("", ""), plain().identity());
    assert_eq!(with("male", "Homs"), with("male", "HOMS"));
    assert_ne!(with("male", "Homs"), with("male", "Hama"));
    assert_ne!(with("male", "Homs"), with("female", "Homs"));
}

#[test]
fn two_rows_are_one_party_only_if_every_identity_field_agrees() {
    for (one, other, is_same) in [
        ("José Ali|1980-05-06|EGY|A12345|1", "ALI, Jose|1980-05-06|egy|a-12 345|2", true),
        ("Jose Ali|1980-05-06|||1", "Jose Ali|1980-05-06|||2", true),
        ("Jose Ali|1980-05-06|EGY|A12345|1", "Josef Ali|1980-05-06|EGY|A12345|1", false),
        ("Jose Ali|1980-05-06|EGY|A12345|1", "Jose Ali|1980-05-07|EGY|A12345|1", false),
        ("Jose Ali|1980-05-06|EGY|A12345|1", "Jose Ali|1980-05-06|SYR|A12345|1", false),
        ("Jose Ali|1980-05-06|EGY|A12345|1", "Jose Ali|1980-05-06|EGY||1", false),
        ("Jose Ali||||1", "Jose Ali||||1", true),
        ("Jose Ali||||1", "Jose Ali||||2", false),
        ("Jose Ali|1980|EGY||1", "Jose Ali|1980|EGY||2", false),
        ("Jose Ali|1980-01-01|||1", "Jose Ali|1980-01-01|||2", false),
        ("Jose Ali|||000000|1", "Jose Ali|||000000|2", false),
    ] {
        assert_eq!(row(one).identity() == row(other).identity(), is_same, "{one} and {other}");
    }
}

#[test]
fn a_row_that_identifies_nobody_is_refused_by_field() {
    let name = RowQuery { name: "Jose Ali".into(), ..RowQuery::default() };
    let field = |queries: &[RowQuery], reference| Row::read(queries, reference, NOW).err().map(|it| it.field);
    assert_eq!(field(std::slice::from_ref(&name), " ").as_deref(), Some("reference"));
    assert_eq!(field(&[], "1").as_deref(), Some("queries"));
    assert_eq!(field(&vec![name.clone(); 96], "1"), None);
    assert_eq!(field(&vec![name; 129], "1").as_deref(), Some("queries"));
}

#[test]
fn side_columns_do_not_make_two_parties_one() {
    let query = |name: &str, birth_date: &str, document: &str| RowQuery {
        name: name.into(),
        birth_date: birth_date.into(),
        document: document.into(),
        ..RowQuery::default()
    };
    let identity =
        |queries: &[RowQuery], reference: &str| Row::read(queries, reference, NOW).expect("reads").identity().to_vec();
    for shared in [query("", "", "BR123456"), query("Jose Ali", "1998-05-06", "")] {
        let queries = [query("Jose Ali", "", ""), shared];
        assert_ne!(identity(&queries, "1"), identity(&queries, "2"));
    }
    let couple = |name: &str, spouse: &str| identity(&[query(name, "1980-05-06", ""), query(spouse, "", "")], "1");
    assert_ne!(couple("Jose Ali", "Ana Ali"), couple("Ana Ali", "Jose Ali"));
    assert_ne!(couple("Jose Ali", "Ana Ali"), couple("Jose Ali", "Eva Ali"));
}

#[test]
fn a_listed_birth_date_or_number_makes_a_match_close() {
    for (text, is_close) in [
        ("Ali||||1", false),
        ("Ali|1980-05-06||A12345|", false),
        ("Ali|1961-03-04|||", true),
        ("Ali|1961-04-03|||", true),
        ("Ali|1980-05-06||l898902c3:SYR|", true),
    ] {
        assert_eq!(row(text).is_close_to(&listed()), is_close, "{text}");
    }
    let scanned = Row::read(&[RowQuery { mrz: ZONE.into(), ..RowQuery::default() }], "", NOW).expect("reads");
    assert!(scanned.is_close_to(&listed()));
}

#[test]
fn only_a_change_of_identity_makes_a_lookout_another() {
    let is_same = |change: fn(&mut Lookout)| {
        let mut changed = listed();
        change(&mut changed);
        listed_identity(&changed) == listed_identity(&listed())
    };
    assert!(is_same(|it| it.names.reverse()));
    assert!(is_same(|it| (it.reason, it.remarks, it.programs) = ("Other".into(), Some("New".into()), Vec::new())));
    assert!(!is_same(|it| it.names[1].full = "Abu Umar".into()));
    assert!(!is_same(|it| it.birth_dates.clear()));
    assert!(!is_same(|it| it.remarks = Some("New; Address: 12 Quill Road".into())));
    assert!(!is_same(|it| it.birth_places.push("Homs".into())));
    assert!(!is_same(|it| it.countries[0].code = "EGY".into()));
    assert!(!is_same(|it| it.documents[0].number = "N1".into()));
}

fn by(user: &str, listed: &str) -> Cleared {
    Cleared {
        listed: listed.into(),
        by: user.into(),
        at: NOW,
        note: "Another person".into(),
        also_by: None,
        generation: Generation::default(),
    }
}

#[test]
fn a_decision_and_its_author_do_not_count_after_a_restore_or_a_recovery() {
    let (before, first) = (by("ann", "1"), Generation::default());
    assert!(before.is_current("1", first) && !before.is_current("2", first));
    for generation in [Generation { epoch: Epoch([1; 16]), ..first }, Generation { recovery: 1 << 32, ..first }] {
        assert!(!before.is_current("1", generation));
        let again = Cleared { generation, ..by("bob", "1") }.replacing(Some(before.clone()));
        assert!(again.is_current("1", generation));
        assert_eq!(again.also_by, None);
    }
}

#[test]
fn a_close_match_needs_a_second_person_to_hold_for_others() {
    let alone = by("ann", "1").replacing(Some(by("ann", "1")));
    assert!(alone.applies(Some("bob"), false) && alone.applies(Some("ann"), true));
    assert!(!alone.applies(Some("bob"), true) && !alone.applies(None, true));
    assert_eq!(by("bob", "2").replacing(Some(alone.clone())).also_by, None);
    let seconded = by("bob", "1").replacing(Some(alone));
    assert!(seconded.applies(Some("cy"), true));
    assert_eq!(by("bob", "1").replacing(Some(seconded)).also_by.as_deref(), Some("ann"));
}

#[test]
fn listed_fields_are_masked_and_bounded() {
    let mut lookout = listed();
    lookout.documents.push(document(DocumentKind::SocialSecurity, "123-45-6789"));
    lookout.documents.push(document(DocumentKind::Other, "1Qui11ExampLeWa77etAddressXy9zKmT4"));
    lookout.remarks = Some("Sells tyres; Address: 12 Quill Road".into());
    lookout.birth_places = (1..=12).map(|number| number.to_string()).collect();
    let shown = listed_fields(&lookout).into_iter().map(|it| format!("{}: {}", it.field, it.values.join(", ")));
    let expected = [
        "type: person",
        "birth_date: 1961-03-04",
        "birth_place: 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, and 2 more",
        "nationality: SYR",
        "address: 12 Quill Road",
        "document: passport L898902C3 (SYR), social security ***-**-6789 (SYR), wallet 1Qui11ExampLeWa77etAddressXy9zKmT4",
        "programme: SDGT",
    ];
    assert_eq!(Vec::from_iter(shown), expected);
}

#[test]
fn a_reference_is_the_rows_own_key_or_its_position_in_the_file() {
    let of = |header: &str, cell: &str| {
        References::new(&["Name".into(), header.into()], "f1").of(&["Ali".into(), cell.into()], 7)
    };
    for header in ["Customer ID", "customer_no", "Client #", "Ref", "Kundennummer", "N° client", "Номер клиента"]
    {
        assert_eq!(of(header, " C-17 "), "key C-17", "{header}");
    }
    for header in ["No.", "#", "Flight No", "Group ID", "Customer", "Customer type", ""] {
        assert_eq!(of(header, "17"), "row 7 of file f1", "{header}");
    }
    for cell in ["", "-", "N/A", "000", "#REF!", "1.2E+11"] {
        assert_eq!(of("Customer ID", cell), "row 7 of file f1", "{cell}");
    }
    assert_eq!(References::default().of(&[], 7), "");
}
