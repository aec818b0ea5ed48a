//! Tests of the grouping rule and of its explanations.

use model::records::case::Person;
use model::records::crossing::DocumentUsed;

use super::*;
use crate::persons::explain::{Apart, Obstacle};

fn id(number: u8) -> RecordId {
    RecordId([number; 16])
}

/// A crossing, written as `name|date of birth|nationality|document:issuer`. Higher numbers are older.
fn crossing(number: u8, text: &str) -> Mention {
    let field = |at: usize| text.split('|').nth(at).filter(|it| !it.is_empty());
    let document = field(3).map(|text| {
        let (number, country) = text.split_once(':').map_or((text, None), |(number, it)| (number, Some(it.into())));
        DocumentUsed { number: number.into(), kind: None, country }
    });
    let person = Person {
        name: field(0).unwrap_or_default().into(),
        birth_date: field(1).map(|date| date.parse().expect("a date")),
        nationality: field(2).map(Into::into),
        document,
        address: String::new(),
    };
    let (created, identity) = (UnixMillis(1_000 - u64::from(number)), Identity::of_traveller([person]));
    Mention { record: id(number), place: 0, kind: RecordKind::Crossing, created, identity }
}

fn crossings(texts: &[&str]) -> Vec<Mention> {
    (1..).zip(texts).map(|(number, text)| crossing(number, text)).collect()
}

fn grouped(mentions: Vec<Mention>, claims: &[(Claim, u8, u8)]) -> Grouping {
    let statements = claims.iter().map(|&(claim, from, to)| Statement { claim, from: id(from), to: id(to) });
    Grouping::of(mentions, &statements.collect())
}

/// The groups by their records' numbers, such as `12 3`.
fn shape(grouping: &Grouping) -> String {
    let numbers = |at: usize| -> String {
        grouping.members(at).iter().map(|it| grouping.mentions[*it].record.0[0].to_string()).collect()
    };
    Vec::from_iter(BTreeSet::from_iter((0..grouping.mentions.len()).map(numbers))).join(" ")
}

#[track_caller]
fn check(texts: &[&str], claims: &[(Claim, u8, u8)], expected: &str) {
    let mut mentions = crossings(texts);
    for _ in 0..texts.len() {
        mentions.rotate_left(1);
        assert_eq!(shape(&grouped(mentions.clone(), claims)), expected, "{texts:?}");
    }
}

const ANA: &str = "Ana Silva|1970-01-02|BRA|X1234567:BRA";

#[test]
fn a_shared_document_or_a_name_with_a_full_birth_date_joins_records() {
    check(&[ANA, "SILVA, ANA|1970-01-02", "A. Silva|||x-123 4567", "|||X1234567"], &[], "1234");
    check(&[ANA, "Ana Silva|1970-01-02|BRA|Y7654321", "Ana Costa|1970||Y7654321"], &[], "123");
    check(&[ANA, "Ана Сильва|1970-01-02||X1234567"], &[], "12");
}

#[test]
fn a_name_alone_a_year_or_a_placeholder_number_joins_nothing() {
    check(&[ANA, "Ana Silva", "Ana Silva", "Ana Silva|1970", "Ana Silva|1970"], &[], "1 2 3 4 5");
    check(&["Ana Silva|||UNKNOWN", "Ana Silva|||UNKNOWN", "Li Wu|||000000", "Li Wu|||000000"], &[], "1 2 3 4");
}

#[test]
fn social_security_numbers_are_neither_shown_nor_compared() {
    check(&["Ana Silva|||123-45-6789", "Ana Silva|||123456789"], &[], "1 2");
    assert!(crossing(1, "Ana Silva|||123-45-6789").identity.documents.is_empty());
}

#[test]
fn contradicting_records_stay_apart_and_no_vague_record_connects_them() {
    check(
        &[ANA, "Ana Silva|1999-05-06|BRA|X1234567:BRA", "Rui Costa|||X1234567", "Ana Silva|||X1234567:PRT"],
        &[],
        "1 2 3 4",
    );
    check(&["Ana Silva|1970||X1234567", ANA, "Ana Silva|1970-07-08||X1234567"], &[], "12 3");
    let unknown = "Ana Silva|1970-01-02";
    check(&[unknown, ANA, "Ana Silva|1970-01-02|PRT", unknown], &[], "14 2 3");
}

#[test]
fn the_people_of_one_case_are_grouped_separately() {
    let mut mentions = crossings(&[ANA, "Rui Costa|1968-03-04", ANA]);
    mentions.push(Mention { place: 1, ..crossing(3, "Rui Costa|1968-03-04") });
    assert_eq!(shape(&grouped(mentions.clone(), &[])), "13 23");
    assert_eq!(shape(&grouped(mentions.clone(), &[(Claim::Same, 3, 1), (Claim::Same, 3, 2)])), "13 23");
    assert_eq!(shape(&grouped(mentions, &[(Claim::Different, 3, 1)])), "1 23 3");
}

#[test]
fn an_analyst_joins_and_separates_records() {
    let alias = "Maria Lopes|1972-09-10|PRT|Z5550123";
    check(&[ANA, alias, alias], &[(Claim::Same, 2, 1)], "123");
    // An impostor's crossing is split off alone, and a namesake is split off with every record of the other passport.
    check(&[ANA, ANA, ANA], &[(Claim::Different, 1, 2)], "1 23");
    let namesake = "Ana Silva|1970-01-02|BRA|Y7654321";
    check(&[ANA, namesake, namesake, ANA], &[(Claim::Different, 2, 1)], "14 23");
    check(&[ANA, alias, "Li Wu"], &[(Claim::Same, 1, 3), (Claim::Same, 2, 3), (Claim::Different, 2, 1)], "13 2");
    check(&[ANA, alias], &[(Claim::Same, 1, 9), (Claim::Same, 2, 9)], "1 2");
}

#[test]
fn the_verdicts_of_officers_count_unless_an_analyst_has_corrected_them() {
    let lookout = "Ana Silva|1970-01-02";
    check(&[lookout, ANA, ANA], &[(Claim::FalseMatch, 2, 1)], "1 23");
    check(&[lookout, ANA, ANA], &[(Claim::FalseMatch, 2, 1), (Claim::Same, 3, 1), (Claim::Same, 2, 1)], "123");
    check(&["Anna Sylva", ANA], &[(Claim::Confirmed, 2, 1)], "12");
    check(&["Anna Sylva", ANA], &[(Claim::Confirmed, 2, 1), (Claim::Different, 2, 1)], "1 2");
    check(&["Ana Silva", "Ana Silva"], &[(Claim::Inspection, 2, 1)], "12");
    check(&[ANA, "Eva Braga|1985-11-12"], &[(Claim::Inspection, 2, 1)], "1 2");
}

#[test]
fn every_member_has_a_reason_that_leads_to_the_start_and_every_similar_record_an_obstacle() {
    let texts = [
        ANA,
        "Ana Silva|1970-01-02|BRA|Y7654321",
        "A Silva|||Y7654321",
        "Ana Silva|1999-05-06||X1234567",
        ANA,
        "Li Wu",
    ];
    let grouping = grouped(crossings(&texts), &[(Claim::Different, 5, 1)]);
    let by_document = Reason::Document("Y7654321".into());
    assert_eq!(grouping.ties_towards(0), BTreeMap::from([(1, (0, &Reason::NameAndBirthDate)), (2, (1, &by_document))]));
    assert_eq!(grouping.ties_towards(2), BTreeMap::from([(0, (1, &Reason::NameAndBirthDate)), (1, (2, &by_document))]));
    assert_eq!(grouping.reasons(0), ["document", "name-and-birth-date"]);
    let apart = |mention, obstacle| Apart { mention, obstacle, document: Some("X1234567".into()) };
    assert_eq!(grouping.kept_apart(0), [apart(3, Obstacle::BirthDate), apart(4, Obstacle::Analyst)]);
    assert!(grouping.kept_apart(5).is_empty() && grouping.ties_towards(5).is_empty());
}
