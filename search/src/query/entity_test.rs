//! An entity is screened at least as strictly as any combination of its values. All people are invented.

use model::records::lookout::{Action, Country, CountryRole, Lookout, Name, NameKind, SubjectKind};
use model::screening::calibration::ListSize;
use model::screening::screen::THRESHOLD_DEFAULT;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use super::*;
use crate::query::prepared::{PreparedQuery, PreparedRecord};
use crate::score::candidate::is_candidate;
use crate::score::grade::{Grade, Grader};
use crate::score::scorer::score;

/// 2026-11-27.
const NOW: UnixMillis = UnixMillis(1_795_780_800_000);
const NAMES: [&str; 6] =
    ["Ilse Marquardt", "Ilsa Markwardt", "Ilse Maria Marquardt", "Tomasz Wieczorek", "Ilse Brandt", "I. Marquardt"];
const DATES: [&str; 8] =
    ["1971-03-04", "1971-04-03", "1971", "1972-03-04", "1950-10-10", "1900-01-01", "2071-03-04", "2514-03-04"];
const COUNTRIES: [&str; 3] = ["DEU", "POL", "AUT"];

fn owned(texts: &[&str]) -> Vec<String> {
    texts.iter().map(|text| text.to_string()).collect()
}

fn read(names: &[&str], birth_dates: &[&str], documents: &[&str]) -> Result<Entity, Invalid> {
    let [names, birth_dates, documents] = &[names, birth_dates, documents].map(owned);
    Entity::read(Values { names, birth_dates, documents, ..Values::default() }, NOW, Tables::shared())
}

fn unchecked(entity: &Entity) -> Vec<String> {
    entity.presented.checklist.unchecked().map(|part| part.to_string()).collect()
}

fn person(name: &str, born: &str) -> Lookout {
    let mut lookout = Lookout::new(SubjectKind::Person, Action::Refer, "test");
    lookout.names.push(Name { kind: NameKind::Primary, full: name.into(), family: None, given: None, original: None });
    lookout.birth_dates.extend(born.parse::<BirthDate>());
    lookout
}

fn is_hit(presented: &Presented, alternatives: &Alternatives, lookout: &Lookout) -> bool {
    let tables = Tables::shared();
    let record = PreparedRecord::new(lookout, tables);
    presented.probes().any(|Probe { query, issued, .. }| {
        let query = Query { threshold: THRESHOLD_DEFAULT, ..query.clone() };
        let prepared = PreparedQuery::new(&query, tables).graded();
        let prepared = prepared.with_alternatives(&alternatives.birth_dates, &alternatives.nationalities);
        let grader = Grader { prepared: &prepared, issued, list_size: ListSize::of(10_000), tables };
        is_candidate(&prepared, &record, tables)
            && grader.grade(lookout, &record, &score(&query, &prepared, lookout, &record, tables)) == Grade::Hit
    })
}

proptest! {
    #[test]
    fn an_entity_is_a_hit_if_any_combination_of_its_values_is(
        names in subsequence(&NAMES[..], 1..4).prop_shuffle(),
        dates in subsequence(&DATES[..], 1..4).prop_shuffle(),
        countries in subsequence(&COUNTRIES[..], 1..3).prop_shuffle(),
        (name, born, code) in (select(&NAMES[..]), select(&DATES[..6]), select(&COUNTRIES[..])),
    ) {
        let mut lookout = person(name, born);
        lookout.countries.push(Country { role: CountryRole::Nationality, code: code.into() });
        let mut any = false;
        for name in &names {
            for (birth_date, nationality) in dates.iter().flat_map(|date| countries.iter().map(move |code| (date, code))) {
                let one = Presented::read(Input { name, birth_date, nationality, ..Input::default() }, NOW, Tables::shared());
                any |= is_hit(&one.expect("within limits"), &Alternatives::default(), &lookout);
            }
        }
        let [names, birth_dates, nationalities] = &[names, dates, countries].map(|texts| owned(&texts));
        let values = Values { names, birth_dates, nationalities, ..Values::default() };
        let entity = Entity::read(values, NOW, Tables::shared()).expect("valid");
        prop_assert!(!any || is_hit(&entity.presented, &entity.alternatives, &lookout));
    }
}

#[test]
fn a_further_date_never_weakens_a_hit() {
    for (listed, name) in NAMES.into_iter().flat_map(|listed| NAMES.map(|name| (listed, name))) {
        let lookout = person(listed, DATES[0]);
        let hits = |dates: &[&str]| {
            let entity = read(&[name], dates, &[]).expect("valid");
            is_hit(&entity.presented, &entity.alternatives, &lookout)
        };
        for date in DATES.into_iter().filter(|date| hits(&[date])) {
            assert!(DATES.iter().all(|other| hits(&[other, date])), "{listed} as {name}, {date}");
        }
    }
}

#[test]
fn searches_grow_with_the_names_and_not_with_the_dates() {
    let names = Vec::from_iter(('a'..='t').flat_map(|one| ["ke", "lo", "mu"].map(|two| format!("Ilse Mar{one}{two}"))));
    let entity = read(&Vec::from_iter(names.iter().map(String::as_str)), &DATES[..5], &["P4471902"]).expect("valid");
    assert_eq!((entity.presented.probes().count(), entity.alternatives.birth_dates.len()), (60, 5));
    assert!(unchecked(&entity).is_empty());
}

#[test]
fn no_number_is_lost() {
    let prose = "Issued in Graz in March 2004 under the number K8830417, and replaced two years later";
    let numbers = ["A1000001", "A1000002", "A1000003", "A1000004", "A1000005", "A1000006; A1000007", prose];
    let entity = read(&["Ilse Marquardt"], &[], &numbers).expect("valid");
    let searched = Vec::from_iter(entity.presented.probes().filter_map(|probe| probe.query.document.as_deref()));
    for number in numbers[..5].iter().chain(&["A1000006", "A1000007", "K8830417"]) {
        assert!(searched.contains(number), "{number}");
        assert!(entity.presented.documents.iter().any(|shown| shown.number == *number), "{number}");
    }
    assert_eq!(entity.documents.len(), numbers.len());
}

#[test]
fn an_odd_value_among_good_ones_is_listed_as_unchecked() {
    let long = "Marquardt ".repeat(60);
    let entity =
        read(&["Unknown", "Ilse Marquardt", "Il?? ???qu?rdt", &long], &["1971", "spring"], &["none", "****1902"]);
    let entity = entity.expect("valid");
    assert_eq!(entity.presented.main.query.name.as_deref(), Some("Ilse Marquardt"));
    let unchecked = unchecked(&entity);
    let odd = [("birth_date", 2), ("document", 1), ("document", 2), ("name", 1), ("name", 3), ("name", 4)];
    assert_eq!(unchecked.len(), odd.len(), "{unchecked:?}");
    for (line, (field, number)) in unchecked.iter().zip(odd) {
        assert!(line.starts_with(&format!("{field}: value {number} ")), "{line}");
    }
    assert!(entity.presented.probes().any(|it| it.query.name.is_some() && it.query.birth_date.is_none()));
}

#[test]
fn an_entity_whose_answer_would_mislead_is_refused() {
    let field =
        |names: &[&str], dates: &[&str], documents: &[&str]| read(names, dates, documents).err().map(|it| it.field);
    let some = |field: &str| Some(field.to_string());
    assert_eq!(field(&[" "], &["1971"], &[]), some("names"));
    assert_eq!(field(&["Unknown"], &[], &["none"]), some("name"));
    assert_eq!(field(&["Il?? ???qu?rdt"], &[], &["P4471902"]), some("name"));
    assert_eq!(field(&["Il?? ???qu?rdt", "Ilse Brandt"], &[], &[]), some("name"));
    let many = String::from_iter((1_000_000..1_000_050).map(|number| format!("A{number} ")));
    assert_eq!(field(&["Ilse Marquardt"], &[], &[many.as_str(); 41]), some("values"));
    assert_eq!(field(&["Ilse Marquardt"], &["1971-13"], &[]), some("birth_date"));
    assert_eq!(field(&["Ilse Marquardt"], &[], &["12??567"]), some("document"));
    assert_eq!(field(&["Ilse Marquardt"], &["unknown"], &["P4471902", "12??567"]), None);
    assert_eq!(field(&["Ilse Marquardt"], &[], &["4.47E+08"]), some("document"));
    assert_eq!(field(&["Ilse Marquardt"; VALUES_MAX + 1], &[], &[]), some("values"));
    assert_eq!(field(&["Unknown"], &[], &["P4471902"]), None);
}
