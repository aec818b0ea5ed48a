//! Tests of which parts of a lookout's edit apply at once, and which weaken it and so wait for approval.

use proptest::option;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use super::*;
use crate::base::date::BirthDate;
use crate::base::limits::IDENTIFIERS_MAX;
use crate::records::lookout::{
    Action, Document, DocumentKind, DocumentState, Name, NameKind, Plate, Registration, RegistrationKind, Sex,
    SubjectKind,
};

fn name(kind: NameKind, full: &str) -> Name {
    Name { kind, full: full.into(), family: None, given: None, original: None }
}

fn passport(number: &str, state: Option<DocumentState>) -> Document {
    Document { kind: DocumentKind::Passport, number: number.into(), country: None, state }
}

fn country(role: CountryRole, code: &str) -> Country {
    Country { role, code: code.into() }
}

fn date(text: &str) -> BirthDate {
    text.parse().expect("a date")
}

fn plate(number: &str) -> Plate {
    Plate { number: number.into(), jurisdiction: None }
}

fn wanted() -> Lookout {
    Lookout {
        names: vec![name(NameKind::Primary, "Viktor Goncharenko"), name(NameKind::Alias, "Vitya Gonchar")],
        documents: vec![passport("GX4410932", Some(DocumentState::Stolen))],
        remarks: Some("Call the duty agent".into()),
        ..Lookout::new(SubjectKind::Person, Action::Refer, "warrant 17")
    }
}

fn edited(change: impl FnOnce(&mut Lookout)) -> Lookout {
    let mut lookout = wanted();
    change(&mut lookout);
    lookout
}

fn list<T: Clone + std::fmt::Debug + 'static>(values: Vec<T>) -> impl Strategy<Value = Vec<T>> {
    let count = values.len();
    subsequence(values, 0..=count).prop_shuffle()
}

prop_compose! {
    fn lookout()(
        names in list(vec![name(NameKind::Primary, "Ada Quill"), name(NameKind::WeakAlias, "Ada Quill"), name(NameKind::Alias, "Bo Li")]),
        birth_dates in list(vec![date("1970"), date("1975-11-02")]),
        countries in list(vec![country(CountryRole::Nationality, "UKR"), country(CountryRole::Citizenship, "POL"), country(CountryRole::Birth, "RUS")]),
        documents in list(vec![passport("P1", None), passport("P1", Some(DocumentState::Stolen)), passport("P2", None)]),
        plates in list(vec![plate("AB1"), plate("CD2")]),
        (subject, action) in (select(&[SubjectKind::Person, SubjectKind::Business][..]), select(Action::ALL)),
        sex in option::of(select(Sex::ALL)),
        (reason, remarks) in ("a( b)?|c", option::of("a( b)?|c")),
        authority in option::of("a|b"),
    ) -> Lookout {
        Lookout {
            names, birth_dates, countries, documents, plates, sex, remarks,
            registrations: vec![Registration { kind: RegistrationKind::SerialNumber, number: "S1".into() }],
            justification: Justification { authority, ..Justification::default() },
            ..Lookout::new(subject, action, reason)
        }
    }
}

fn has_all<T: PartialEq>(list: &[T], values: &[T]) -> bool {
    values.iter().all(|value| list.contains(value))
}

proptest! {
    #[test]
    fn no_series_of_edits_takes_anything_from_a_lookout(
        approved in lookout(), edits in proptest::collection::vec(lookout(), 1..4),
    ) {
        let now = edits.iter().fold(approved.clone(), |now, edit| split(&now, edit).at_once);
        prop_assert_eq!(now.validate(), Ok(()));
        prop_assert!(now.action == approved.action || severity(now.action) > severity(approved.action));
        prop_assert!(has_all(&now.number_keys(), &approved.number_keys()));
        prop_assert!(has_all(&now.names, &approved.names) && has_all(&now.documents, &approved.documents));
        prop_assert!(has_all(&now.birth_dates, &approved.birth_dates) && has_all(&now.countries, &approved.countries));
        prop_assert!(now.reason.contains(&approved.reason));
        prop_assert!(now.remarks.clone().unwrap_or_default().contains(&approved.remarks.clone().unwrap_or_default()));
        // A field that could not cause a mismatch before the edits still cannot.
        let contradicts = |it: &Lookout| {
            let has_nationality = it.countries.iter().any(|it| it.role != CountryRole::Birth);
            (it.subject, it.sex, it.names.first().cloned(), it.birth_dates.is_empty(), has_nationality)
        };
        prop_assert_eq!(contradicts(&now), contradicts(&approved));
        prop_assert_eq!(split(&approved, &now).weakened, [""; 0]);
    }

    #[test]
    fn additions_apply_at_once_and_weakened_fields_are_reported(before in lookout(), after in lookout()) {
        let Split { at_once, weakened } = split(&before, &after);
        prop_assert_eq!(weakened.is_empty(), at_once == after);
        prop_assert!(has_all(&at_once.number_keys(), &after.number_keys()));
        prop_assert!(before.names.is_empty() || has_all(&at_once.names, &after.names));
        prop_assert!(severity(at_once.action) >= severity(after.action));
        prop_assert_eq!(split(&at_once, &after).at_once, at_once, "repeating an edit gains nothing");
    }

    #[test]
    fn a_second_edit_joins_the_first(base in lookout(), first in lookout(), second in lookout()) {
        prop_assert_eq!(&combine(&base, &base, &second), &second);
        prop_assert_eq!(&combine(&base, &first, &base), &first);
        let both = combine(&base, &first, &second);
        for document in base.documents.iter().chain(&first.documents).chain(&second.documents) {
            let is_in = |it: &Lookout| it.documents.contains(document);
            prop_assert_eq!(is_in(&both), !is_in(&base) || (is_in(&first) && is_in(&second)));
        }
    }
}

#[test]
fn each_kind_of_change_is_an_addition_or_names_its_field() {
    type Change = fn(&mut Lookout);
    let cases: [(Option<&str>, Change); 24] = [
        (None, |it| it.action = Action::ArmedAndDangerous),
        (None, |it| it.names.push(name(NameKind::Alias, "Victor Potter"))),
        (None, |it| it.documents.push(passport("X1", None))),
        (None, |it| it.plates.push(plate("AB1"))),
        (None, |it| it.countries.push(country(CountryRole::Residence, "POL"))),
        (None, |it| it.reason.push_str(", warrant 18")),
        (None, |it| it.remarks = Some("Call the duty agent. Do not approach.".into())),
        (None, |it| it.justification.authority = Some("18 U.S.C. 1543".into())),
        (None, |it| it.notify_on_query = true),
        (Some("action"), |it| it.action = Action::InformationOnly),
        (Some("action"), |it| it.action = Action::ReferToAgriculture),
        (Some("subject"), |it| it.subject = SubjectKind::Business),
        (Some("names"), |it| it.names.truncate(1)),
        (Some("names"), |it| it.names[1].kind = NameKind::WeakAlias),
        (Some("names"), |it| it.names.insert(0, name(NameKind::Primary, "Nobody Known"))),
        (Some("sex"), |it| it.sex = Some(Sex::Female)),
        (Some("birth_dates"), |it| it.birth_dates.push(date("1901"))),
        (Some("birth_places"), |it| it.birth_places.push("Odesa".into())),
        (Some("countries"), |it| it.countries.push(country(CountryRole::Nationality, "FRA"))),
        (Some("documents"), |it| it.documents[0].state = None),
        (Some("documents"), |it| it.documents[0].country = Some("FRA".into())),
        (Some("reason"), |it| it.reason.push('0')),
        (Some("remarks"), |it| it.remarks = None),
        (Some("remarks"), |it| it.remarks = Some("Do not: Call the duty agent".into())),
    ];
    for (field, change) in cases {
        let after = edited(change);
        assert_eq!(split(&wanted(), &after).weakened, Vec::from_iter(field), "{after:?}");
    }
}

#[test]
fn if_old_and_new_values_exceed_a_limit_only_the_action_is_raised() {
    let after = edited(|it| {
        it.action = Action::ArmedAndDangerous;
        it.documents = (0..IDENTIFIERS_MAX).map(|at| passport(&format!("N{at}"), None)).collect();
    });
    let Split { at_once, weakened } = split(&wanted(), &after);
    assert_eq!((at_once, weakened), (edited(|it| it.action = Action::ArmedAndDangerous), vec!["documents"]));
}
