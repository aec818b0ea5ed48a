//! Shows that the forms and the catalogues cover what the model and the node write.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use model::records::case::Day;
use model::records::case::i94::AdmitUntil;
use model::records::stay_limit::StayLimit;
use model::records::travel_document::TravelDocumentKind;
use model::screening::entry::{
    Assessment, Basis, Citation, Departure, Fault, Gap, Grant, Lack, Limit, Outcome, PaperKind, PaperStatus,
};
use model::screening::primary::Advice;

use super::Languages;
use super::forms::FORMS;
use super::message::is_key;

const NUMBER: &str = "N4471902";

/// The values of an enum, by variant. It does not compile if a variant is left out.
macro_rules! every {
    ($type:ty { $($variant:pat => $values:expr,)+ }) => {{
        let mut all = Vec::<$type>::new();
        $(all.extend($values);)+
        for value in &all {
            match value {
                $($variant => {})+
            }
        }
        all
    }};
}

fn day(text: &str) -> Day {
    Day::read("", text).expect("a day")
}

fn documents() -> impl Iterator<Item = TravelDocumentKind> {
    TravelDocumentKind::ALL.iter().copied()
}

fn statuses() -> impl Iterator<Item = PaperStatus> {
    PaperStatus::ALL.iter().copied()
}

fn papers() -> impl Iterator<Item = PaperKind> {
    let all = every!(PaperKind {
        PaperKind::Visa => [PaperKind::Visa],
        PaperKind::Authorisation => [PaperKind::Authorisation],
    });
    all.into_iter()
}

fn faults() -> Vec<Fault> {
    every!(Fault {
        Fault::Status(_) => statuses().map(Fault::Status),
        Fault::NotYetValid => [Fault::NotYetValid],
        Fault::OtherPassport => [Fault::OtherPassport],
        Fault::OtherClass => [Fault::OtherClass],
    })
}

fn lacks() -> Vec<Lack> {
    let unusable = |kind| faults().into_iter().map(move |fault| Lack::Unusable(kind, NUMBER.into(), fault));
    every!(Lack {
        Lack::Rule => [Lack::Rule],
        Lack::Document(_) => documents().map(Lack::Document),
        Lack::Expired(_) => documents().map(Lack::Expired),
        Lack::Reported(_) => documents().map(Lack::Reported),
        Lack::Validity(..) => documents().flat_map(|kind| [1, 6, 12].map(|months| Lack::Validity(kind, months))),
        Lack::Paper(_) => papers().map(Lack::Paper),
        Lack::Unusable(..) => papers().flat_map(unusable),
        Lack::Review(..) => papers().flat_map(|kind| statuses().map(move |status| Lack::Review(kind, status))),
        Lack::Overstay => [Lack::Overstay],
        Lack::Days => [Lack::Days],
    })
}

fn gaps() -> Vec<Gap> {
    every!(Gap {
        Gap::Nationality => [Gap::Nationality],
        Gap::Document => [Gap::Document],
        Gap::Issuer => [Gap::Issuer],
        Gap::Expiry => [Gap::Expiry],
        Gap::Mode => [Gap::Mode],
        Gap::Unread(_) => papers().map(Gap::Unread),
        Gap::Unconfirmed(_) => papers().map(Gap::Unconfirmed),
        Gap::Stays => [Gap::Stays],
        Gap::Absence => [Gap::Absence],
    })
}

/// Each value of each clause, in a grant with no other optional clause and in one with all of them.
fn grants() -> Vec<Grant> {
    let limits = every!(Limit {
        Limit::Passport => [Limit::Passport],
        Limit::EarlierStay => [Limit::EarlierStay],
        Limit::DaysLeft => [Limit::DaysLeft],
    });
    let bases = every!(Basis {
        Basis::Document(_) => documents().map(Basis::Document),
        Basis::ResidenceCard(_) => [Basis::ResidenceCard(NUMBER.into())],
        Basis::Paper(..) => papers().map(|kind| Basis::Paper(kind, NUMBER.into())),
        Basis::Revalidated(_) => [Basis::Revalidated(NUMBER.into())],
        Basis::NoData(_) => papers().map(Basis::NoData),
    });
    let terms = every!(AdmitUntil {
        AdmitUntil::Day(_) => (0..14).map(|months| AdmitUntil::Day(day("2027-01-13").plus_months(months))),
        AdmitUntil::DurationOfStatus(()) => [AdmitUntil::DurationOfStatus(())],
    });
    let bare = Grant {
        class: "B2".into(),
        until: None,
        limit: None,
        covered_until: None,
        expires_first: None,
        basis: Basis::Paper(PaperKind::Visa, NUMBER.into()),
        unchecked: None,
        rule: Citation { code: String::new(), text: String::new(), source: String::new() },
    };
    let full = Grant {
        until: Some(AdmitUntil::Day(day("2027-07-01"))),
        limit: Some(Limit::DaysLeft),
        expires_first: Some(TravelDocumentKind::Passport),
        unchecked: Some(Gap::Stays),
        ..bare.clone()
    };
    let mut all = Vec::new();
    for base in [bare, full] {
        all.extend(terms.iter().map(|it| Grant { until: Some(*it), ..base.clone() }));
        all.extend(limits.iter().map(|it| Grant { limit: Some(*it), ..base.clone() }));
        all.extend(bases.iter().map(|it| Grant { basis: it.clone(), ..base.clone() }));
        all.extend(documents().map(|it| Grant { expires_first: Some(it), ..base.clone() }));
        all.extend(gaps().into_iter().map(|it| Grant { unchecked: Some(it), ..base.clone() }));
        all.push(Grant { until: None, covered_until: Some(day("2028-02-29")), ..base });
    }
    all
}

fn translated(language: &str, english: &str) -> Option<String> {
    Languages::shipped().0[language].message(english)
}

#[test]
fn every_entry_line_and_departure_has_a_translation_of_its_own() {
    let outcomes = every!(Outcome {
        Outcome::MayEnter { .. } => grants().into_iter().map(|it| Outcome::MayEnter { proposed: it, others: Vec::new() }),
        Outcome::Missing(_) => lacks().into_iter().map(Outcome::Missing),
        Outcome::Unknown(_) => gaps().into_iter().map(Outcome::Unknown),
        Outcome::NoData(_) => papers().map(Outcome::NoData),
    });
    let today = day("2027-01-04");
    let departures = every!(Departure {
        Departure::Lacks(_) => lacks().into_iter().map(Departure::Lacks),
        Departure::OutlastsPassport(_) => [Departure::OutlastsPassport(today)],
        Departure::TooLong(_) => [Departure::TooLong(today)],
        Departure::NoEnd => [Departure::NoEnd],
    });
    let mut lines = BTreeSet::new();
    lines.extend(outcomes.into_iter().map(|outcome| Assessment { day: today, outcome, rule: None }.to_string()));
    lines.extend(departures.iter().map(|it| format!("it is against the entry rules. {it}")));
    let limit = StayLimit::new(90, 180).expect("a limit");
    lines.insert(format!("no day is left: the limit is {limit}, of which 90 are used"));
    lines.extend(Advice::ALL.iter().map(|it| format!("recorded against the advice “{it}”, without a reason")));
    let languages = Languages::shipped();
    assert_eq!(languages.0.len(), 2);
    for (code, catalogue) in &languages.0 {
        let mut seen = BTreeMap::new();
        for line in &lines {
            let text = catalogue.message(line).unwrap_or_else(|| panic!("{code} does not translate: {line}"));
            assert!(text != *line && !text.contains('{'), "{code}: {text}");
            assert_eq!(text.contains(NUMBER), line.contains(NUMBER), "{code}: {text}");
            assert_eq!(seen.insert(text, line), None, "{code} has the same translation for: {line}");
        }
    }
}

#[test]
fn each_catalogue_has_exactly_the_forms() {
    let keys = BTreeSet::from_iter(FORMS.iter().flat_map(|(_, forms)| forms.iter().copied()).filter(|it| is_key(it)));
    for (code, catalogue) in &Languages::shipped().0 {
        assert_eq!(BTreeSet::from_iter(catalogue.messages.keys().map(String::as_str)), keys, "{code}");
    }
}

/// The portal does not link the node, so this looks for the words of each form in the node's source.
#[test]
fn the_node_still_writes_its_notes_in_these_words() {
    let services = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../node/core/src/services");
    let files = ["primary/admissions.rs", "primary/against.rs", "stays/entry.rs", "cases/stays.rs"];
    let source = files.map(|file| std::fs::read_to_string(services.join(file)).expect(file)).concat();
    for (_, forms) in FORMS.iter().filter(|(name, _)| ["note", "why", "count"].contains(name)) {
        for words in forms.iter().flat_map(|form| form.split(['{', '}']).step_by(2)) {
            assert!(source.contains(&words.replace(['“', '”'], "`")), "{words}");
        }
    }
}

#[test]
fn clauses_dates_and_codes_are_put_in_their_places() {
    for (language, english, expected) in [
        (
            "es",
            "May enter as B2 until 3 July 2028, on visa AB 123; earlier stays could not be checked",
            "Puede entrar como B2 hasta el 3 de julio de 2028, con el visado AB 123; no se pudieron comprobar las estancias anteriores",
        ),
        (
            "fr",
            "May enter as B2 until 1 July, on visa (number withheld)",
            "Peut entrer en catégorie B2 jusqu’au 1er juillet, avec le visa (numéro masqué)",
        ),
        ("fr", "The passport has expired", "Le passeport a expiré"),
        (
            "es",
            "give a reason for this admission: a visa of class B1/B2 does not allow class F1",
            "indique un motivo para esta admisión: un visado de clase B1/B2 no permite la clase F1",
        ),
    ] {
        assert_eq!(translated(language, english).as_deref(), Some(expected));
    }
}

#[test]
fn a_number_is_copied_even_if_it_reads_like_a_form() {
    for number in ["passport", "July", "{1}", "{fault}", "<b>", "Ж77"] {
        let expected = format!("Necesita un visado: el documento {number} está revocado");
        assert_eq!(translated("es", &format!("Needs a visa: {number} is revoked")), Some(expected));
    }
}

#[test]
fn a_message_is_translated_whole_or_not_at_all() {
    for english in [
        "",
        "May enter as B2 until 3 July, on visa N1; a newer caveat",
        "May enter as B2 until 3 July, on visa N1 unless it is cancelled",
        "May enter as B2 until 3 Smarch, on visa N1",
        "Needs a visa: R77 is valid is revoked",
        "Needs a visa: May enter as B2, on visa N1 is revoked",
        "give a reason for this admission: a newer fault",
    ] {
        assert_eq!(translated("es", english), None, "{english}");
    }
    let mut spanish = Languages::shipped().0.remove("es").expect("Spanish");
    spanish.messages.remove("earlier stays could not be checked");
    assert!(spanish.message("May enter as B2, on visa N1").is_some());
    assert_eq!(spanish.message("May enter as B2, on visa N1; earlier stays could not be checked"), None);
}
