//! What sex and place of birth change, and what they must not.

use std::sync::Arc;

use model::base::time::UnixMillis;
use model::records::lookout::{Action, Name, NameKind, SubjectKind};
use model::screening::calibration::ListSize;
use model::screening::screen::{Query, THRESHOLD_DEFAULT};

use super::*;
use crate::query::prepared::{PreparedQuery, PreparedRecord};
use crate::query::presented::Input;
use crate::score::grade::{Grader, Issued};
use crate::score::scorer::{Scored, score};

const BORN: &str = "1970-05-19";

struct Case {
    query: Query,
    lookout: Lookout,
    list_size: ListSize,
}

impl Case {
    /// The listed person is a man from Kandahar.
    fn new(query_name: &str, born: &str, listed: &str) -> Self {
        let mut lookout = Lookout::new(SubjectKind::Person, Action::Refer, "test");
        let full = listed.to_string();
        lookout.names.push(Name { kind: NameKind::Primary, full, family: None, given: None, original: None });
        lookout.birth_dates.push(BORN.parse().expect("a date"));
        lookout.birth_places.push("Kandahar, Afghanistan".into());
        lookout.sex = Some(Sex::Male);
        let (name, birth_date) = (Some(query_name.to_string()), born.parse().ok());
        let query = Query { name, birth_date, threshold: THRESHOLD_DEFAULT, ..Query::default() };
        Self { query, lookout, list_size: ListSize::of(10_000) }
    }

    fn judge(&self, sex: Option<Sex>, place: Option<&str>) -> (Grade, Scored) {
        let (Self { query, lookout, list_size }, tables) = (self, Tables::shared());
        let mut particulars = Particulars { sex, places: Vec::new() };
        if let Some(place) = place {
            particulars.add_birth_place(place, tables).expect("a place");
        }
        let prepared = &PreparedQuery::new(query, tables).with_particulars(Arc::new(particulars));
        let record = PreparedRecord::new(lookout, tables);
        let scored = score(query, prepared, lookout, &record, tables);
        let grader = Grader { prepared, issued: &Issued::default(), list_size: *list_size, tables };
        (grader.grade(lookout, &record, &scored), scored)
    }
}

#[test]
fn another_sex_or_place_never_lowers_a_strong_match_or_its_score() {
    for (query_name, born) in [
        ("Ayman Rabie Zawahiri", ""),
        ("Ayman Rabie Zawahibi", ""),
        ("Ayman Zawahiri", "1970"),
        ("Amina Zawahiri", BORN),
    ] {
        let case = Case::new(query_name, born, "Ayman Rabie Zawahiri");
        let (grade, scored) = case.judge(Some(Sex::Female), Some("Oslo"));
        assert_eq!((grade, scored.score), (Grade::Hit, case.judge(None, None).1.score), "{query_name}");
        assert_eq!([SEX, BIRTH_PLACE].map(|field| agrees(&scored.evidence, field)), [Some(false); 2]);
    }
}

#[test]
fn another_sex_makes_a_weak_hit_possible_and_the_doubt_does_not_name_it() {
    let case = Case::new("Zawahiri", "1970", "Ayman Zawahiri");
    for sex in [None, Some(Sex::Male), Some(Sex::Unspecified)] {
        assert_eq!(case.judge(sex, Some("Oslo")).0, Grade::Hit, "{sex:?}");
    }
    let (grade, mut scored) = case.judge(Some(Sex::Female), None);
    assert_eq!(grade, Grade::Possible(Doubt::WeakName));
    Doubt::WeakName.apply(&mut scored);
    assert_eq!(scored.evidence.last().expect("a doubt").note, Doubt::WeakName.text());
}

#[test]
fn the_same_place_makes_a_hit_only_of_a_near_miss() {
    // Each doubling of the list asks for more evidence, so the match passes from a hit to a near miss and beyond.
    let mut case = Case::new("Maria Smith-Okafor", BORN, "Maria Smith Lindqvist");
    let mut outcomes = Vec::new();
    for doublings in 13..40 {
        case.list_size = ListSize(1 << doublings);
        outcomes.push([None, Some("Oslo"), Some("Kandahar")].map(|place| case.judge(None, place).0 == Grade::Hit));
    }
    outcomes.dedup();
    assert_eq!(outcomes, [[true; 3], [false, false, true], [false; 3]]);
}

#[test]
fn a_document_gives_its_sex_unless_something_contradicts_it() {
    let mrz = "P<UTOERIKSSON<<ANNA<MARIA<<<<<<<<<<<<<<<<<<<\nL898902C36SWE7408122F1204159ZE184226B<<<<<10";
    let read = |name| {
        let input = Input { mrz, name, ..Input::default() };
        Particulars::of_document(
            &Presented::read(input, UnixMillis(1_795_780_800_000), Tables::shared()).expect("valid"),
        )
    };
    assert_eq!([read("").sex, read("Ivan Petrov").sex], [Some(Sex::Female), Some(Sex::Unspecified)]);
    let mut contradicted = read("");
    [Sex::Male, Sex::Female].into_iter().for_each(|sex| contradicted.add_sex(sex));
    assert_eq!(contradicted.sex, Some(Sex::Unspecified));
    assert_eq!(Particulars::read_sex("W").expect_err("no code").field, "sex");
}
