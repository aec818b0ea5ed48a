//! The default policy's grades for people whose names are written in another way.

use model::records::lookout::{Action, Country, CountryRole, Lookout, Name, NameKind, SubjectKind};
use model::screening::calibration::ListSize;
use model::screening::screen::{Query, THRESHOLD_DEFAULT};

use crate::score::grade::{Grade, Grader, Issued};
use crate::{PreparedQuery, PreparedRecord, Tables, is_candidate, score};

/// What both sides have in common besides the name.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Shared {
    Nothing,
    BirthDate,
    BirthDateAndNationality,
}

fn is_hit(query_name: &str, listed: &str, shared: Shared) -> bool {
    let tables = Tables::shared();
    let mut lookout = Lookout::new(SubjectKind::Person, Action::Refer, "test");
    let full = listed.to_string();
    lookout.names.push(Name { kind: NameKind::Primary, full, family: None, given: None, original: None });
    let birth_date = (shared >= Shared::BirthDate).then(|| "1974-06-23".parse().expect("a date"));
    let nationality = (shared == Shared::BirthDateAndNationality).then(|| "POL".to_string());
    lookout.birth_dates.extend(birth_date);
    lookout.countries.extend(nationality.clone().map(|code| Country { role: CountryRole::Nationality, code }));
    let name = Some(query_name.to_string());
    let query = Query { name, birth_date, nationality, threshold: THRESHOLD_DEFAULT, ..Query::default() };
    let (prepared, record) = (&PreparedQuery::new(&query, tables), PreparedRecord::new(&lookout, tables));
    let scored = score(&query, prepared, &lookout, &record, tables);
    let grader = Grader { prepared, issued: &Issued::default(), list_size: ListSize::of(1), tables };
    is_candidate(prepared, &record, tables) && grader.grade(&lookout, &record, &scored) == Grade::Hit
}

/// Checks each pair in both directions, by name alone.
fn assert_hits(pairs: &[(&str, &str)], expected: bool) {
    let both = pairs.iter().flat_map(|(one, other)| [(one, other), (other, one)]);
    let wrong: Vec<_> =
        both.filter(|(query_name, listed)| is_hit(query_name, listed, Shared::Nothing) != expected).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn maghrebi_compounds_match_joined_or_apart() {
    let pairs = [
        ("Salah Eddine Ben Salem", "Salaheddine Bensalem"),
        ("Salah-Eddine Ben-Salem", "BENSALEM, Salaheddine"),
        ("Nour El Houda Bel Kacem", "Nourelhouda Belkacem"),
        ("Karim Bou Aziz", "Karim Bouaziz"),
        ("Hocine Ait Ahmed", "Hocine Aitahmed"),
        ("Sidi Ould Salek", "Sidi Ouldsalek"),
        ("Zine El Abidine Ben Ali", "Zinelabidine Benali"),
    ];
    assert_hits(&pairs, true);
}

#[test]
fn maghrebi_compounds_match_with_another_spelling() {
    let pairs = [
        ("Salah Eddine Ben Salem", "Salaheddine Bensalim"),
        ("Salah Eddine Ben Salem", "Salahedine Bensalem"),
        ("Salah Edine Ben Salem", "Salaheddine Bensalem"),
        ("Saleh Eddine Ben Salem", "Salaheddine Bensalem"),
        ("Salah Ad Din Bin Salim", "Salaheddine Bensalem"),
        ("Nour El Houda Mansouri", "Nourelhoda Mansouri"),
        ("Noor Al Huda Mansouri", "Nourelhouda Mansouri"),
        ("Nour El Houda Mansouri", "Nourelhouda Mansoori"),
        ("Nour Elhouda Mansouri", "Nourelhoda Mansouri"),
        ("Omar Bel Kacem", "Omar Belkassem"),
        ("Omar Bel Qasim", "Omar Belkacem"),
        ("Karim Bou Aziz", "Karim Bouazeez"),
        ("Karim Bou Azziz", "Kareem Bouaziz"),
        ("Hocine Ait Ahmed", "Hocine Aitahmad"),
        ("Hocine Ait Ahmed", "Houcine Aitahmed"),
        ("Mohamed Ould Salek", "Mohamed Ouldsaleck"),
        ("Ali Ben Abdallah", "Ali Benabdellah"),
        ("Rachid Ben Youssef", "Rachid Benyoucef"),
        ("Samir Ben Ali", "Sameer Benaly"),
        ("Saif Al Islam Haddad", "Seifelislam Haddad"),
    ];
    assert_hits(&pairs, true);
}

#[test]
fn a_shared_prefix_is_not_a_shared_name() {
    let pairs = [
        ("Karim Bou Aziz", "Karim Bouzid"),
        ("Omar Ben Salem", "Omar Benyoucef"),
        ("Hocine Aitahmed", "Hocine Aitmansour"),
        ("Omar Belkacem", "Omar Belhassan"),
        ("Karim Bouaziz", "Karim Boukhalfa"),
        ("Paul Benjamin", "Paul Jamin"),
        ("Mary Bennett", "Mary Nett"),
        ("Nourelhouda Mansouri", "Nourelislam Haddad"),
    ];
    assert_hits(&pairs, false);
}

#[test]
fn han_names_match_their_readings() {
    let pairs = [
        ("陳大文", "CHAN Tai Man"),
        ("陈大文", "CHAN, Tai Man"),
        ("張學友", "CHEUNG Hok Yau"),
        ("黃家駒", "WONG Ka Kui"),
        ("梁振英", "LEUNG Chun-ying"),
        ("謝霆鋒", "TSE Ting Fung"),
        ("金正恩", "KIM Jong Un"),
        ("朴槿惠", "PARK Geun-hye"),
        ("李明博", "LEE Myung-bak"),
        ("崔龍海", "CHOE Ryong Hae"),
        ("阮文雄", "NGUYEN Van Hung"),
        ("阮富仲", "Nguyễn Phú Trọng"),
        ("黎文勇", "Lê Văn Dũng"),
        ("范明政", "PHAM Minh Chinh"),
        ("栗戰書", "LI Zhanshu"),
        ("蔡英文", "TSAI Ing-wen"),
        ("高山清司", "TAKAYAMA Kiyoshi"),
    ];
    assert_hits(&pairs, true);
}

#[test]
fn han_names_do_not_match_other_readings() {
    let pairs = [
        ("陳大文", "CHAN Siu Ming"),
        ("陳大文", "WONG Tai Man"),
        ("陳大文", "CHAN Tai Wai"),
        ("金正恩", "KIM Jong Nam"),
        ("金正恩", "PARK Yong Un"),
        ("阮文雄", "NGUYEN Van Minh"),
    ];
    assert_hits(&pairs, false);
}

#[test]
fn a_similar_family_name_does_not_contradict_the_same_birth_date() {
    for (query_name, listed) in
        [("Anna Chantharawongsakun", "Anna Jantarawongsa"), ("Igor Kvara", "Igor Kvaratskhelia")]
    {
        assert!(is_hit(query_name, listed, Shared::BirthDate), "{query_name}");
    }
    assert!(!is_hit("Igor Melnyk", "Igor Kvaratskhelia", Shared::BirthDate));
}

#[test]
fn a_given_name_needs_less_with_the_same_birth_date_and_nationality() {
    assert!(is_hit("Patrick Kowalska", "Patrick Dudek", Shared::BirthDateAndNationality));
    assert!(!is_hit("Patrick Kowalska", "Patrick Dudek", Shared::BirthDate));
    assert!(!is_hit("Maria Kowalska", "Maria Dudek", Shared::BirthDateAndNationality));
}
