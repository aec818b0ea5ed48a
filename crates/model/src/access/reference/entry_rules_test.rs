//! The shipped entry rules, tried on the travellers of `data/entry-rules/travellers.txt`.

use super::{BUILT_IN, EntryTable, NAME, PaperData, RulesChange, SWITCH, read, shipped};
use crate::access::reference::{Entry, TableName, built_in, validate};
use crate::records::case::Day;
use crate::records::case::i94::AdmitUntil;
use crate::records::crossing::Mode;
use crate::records::stay_limit::StayLimit;
use crate::records::travel_document::TravelDocumentKind;
use crate::screening::entry::{
    Coverage, Document, EarlierStay, EntryRules, Judgement, Paper, PaperStatus, Papers, ROWS_MAX, Traveller, assess,
    judge,
};
use crate::screening::stays::{Allowance, Terms};

const TRAVELLERS: &str = include_str!("../../../data/entry-rules/travellers.txt");
const SCHENGEN: &str = include_str!("../../../data/entry-rules/schengen.csv");
const SCHENGEN_CLASSES: &str = include_str!("../../../data/entry-rules/schengen-classes.csv");

fn day(text: &str) -> Day {
    Day::read("day", text).expect(text)
}

fn terms(classes: &[Entry]) -> Terms {
    Terms::new(classes.iter().map(|it| (it.code.as_str(), &it.fields)))
}

fn united_states() -> (EntryRules, Terms) {
    (read(&shipped(BUILT_IN)).expect("valid"), terms(&built_in(TableName::ClassesOfAdmission).entries))
}

/// One of the parts that colons separate, unless it is empty.
fn part(text: &str, at: usize) -> Option<&str> {
    text.split(':').nth(at).filter(|it| !it.is_empty())
}

fn papers(cell: &str) -> Papers {
    let mut papers = Papers { found: Vec::new(), coverage: Coverage::Complete };
    for word in cell.split_whitespace() {
        match word {
            "no-data" => papers.coverage = Coverage::NoData,
            "unread" => papers.coverage = Coverage::Unread,
            _ => papers.found.push(Paper {
                number: part(word, 0).expect(word).into(),
                status: part(word, 1).and_then(PaperStatus::from_code).expect(word),
                class: part(word, 2).map(String::from),
                from: part(word, 3).map(day),
                until: part(word, 4).map(day),
                passport: part(word, 5).map(String::from),
                issuer: part(word, 6).map(String::from),
            }),
        }
    }
    papers
}

/// From the seven columns of facts.
fn traveller(facts: &str) -> Traveller {
    let cells = Vec::from_iter(facts.split('|').map(str::trim));
    let [nationality, mode, from, documents, visas, authorisations, stay] = cells[..] else { panic!("{facts}") };
    let document = |(number, word): (u8, &str)| Document {
        kind: part(word, 0).and_then(TravelDocumentKind::from_code).expect(word),
        number: format!("D{number}"),
        issuer: part(word, 1).map(String::from),
        expires: part(word, 2).map(day),
        is_reported: part(word, 3).is_some(),
    };
    Traveller {
        nationality: part(nationality, 0).map(String::from),
        mode: Mode::from_code(mode),
        arriving_from: part(from, 0).map(String::from),
        documents: (1..).zip(documents.split_whitespace()).map(document).collect(),
        visas: papers(visas),
        authorisations: papers(authorisations),
        stay: part(stay, 1).map(|arrived| EarlierStay {
            class: part(stay, 0).expect(stay).into(),
            arrived: day(arrived),
            until: AdmitUntil::read(part(stay, 2).unwrap_or_default()).expect(stay),
            departed: part(stay, 3).map(day),
            left_for: part(stay, 4).map(String::from),
        }),
        stays_unread: stay == "unread",
        ..Traveller::on(day("2027-01-04"))
    }
}

#[test]
fn each_traveller_of_the_table_gets_the_expected_line_and_source() {
    let (rules, terms) = united_states();
    let rows = Vec::from_iter(TRAVELLERS.lines().filter(|line| !line.is_empty() && !line.starts_with('#')));
    assert!(rows.len() >= 60);
    let mut wrong = Vec::new();
    for row in rows {
        let cells = Vec::from_iter(row.rsplitn(3, '|').map(str::trim));
        let [source, line, facts] = cells[..] else { panic!("{row}") };
        let answer = assess(&rules, &terms, &traveller(facts));
        let cited = answer.rule.as_ref().map_or("", |rule| rule.source.as_str());
        if answer.to_string() != line || cited != source {
            wrong.push(format!("{row}\n  got {answer} | {cited}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn an_officers_class_and_term_are_judged_by_the_same_rules() {
    let (rules, terms) = united_states();
    let visitor = "IND | air | | passport:IND:2030-01-01 | N1:valid:B1/B2 | |";
    let short_passport = "IND | air | | passport:IND:2027-01-25 | no-data | no-data |";
    let returning = "FRA | land | | passport:FRA:2030-01-01 | | E1:valid | WT:2026-12-01:2027-02-28";
    for (facts, class, until, expected) in [
        (visitor, "b1", "", "agrees"),
        (visitor, "B2", "2027-07-03", "agrees"),
        (visitor, "B2", "2027-07-04", "The rules allow a stay only until 2027-07-03"),
        (visitor, "B2", "D/S", "This class needs an end date"),
        (visitor, "H1B", "", "Needs a visa: N1 is of another class"),
        (visitor, "WT", "", "No entry rule allows this"),
        (visitor, "USC", "", "No entry rule allows this"),
        (short_passport, "WT", "", "No entry rule allows this"),
        (short_passport, "B2", "", "The passport covers a stay only until 2027-01-25"),
        (short_passport, "B2", "2027-01-25", "no visa data"),
        (returning, "WT", "2027-02-28", "agrees"),
        (returning, "WT", "", "The rules allow a stay only until 2027-02-28"),
        (returning, "WB", "", "The rules allow a stay only until 2027-02-28"),
        ("IND | air | | passport:IND:2030-01-01 | unread | |", "B2", "", "visas could not be read"),
        ("IND | air | | | | |", "B2", "", "no document was given"),
    ] {
        let judged = match judge(&rules, &terms, &traveller(facts), class, AdmitUntil::read(until).expect(until)) {
            Judgement::Agrees(_) => "agrees".to_string(),
            Judgement::NoData(kind) => format!("no {kind} data"),
            Judgement::Unknown(gap) => gap.to_string(),
            Judgement::Departs(departure, _) => departure.to_string(),
        };
        assert_eq!(judged, expected, "{facts} as {class} until {until}");
    }
}

#[test]
fn a_country_joins_the_waiver_programme_on_its_date() {
    let (rules, terms) = united_states();
    let pole = traveller("POL | air | | passport:POL:2029-01-01 | | E1:valid |");
    let line = |on: &str| assess(&rules, &terms, &Traveller { day: day(on), ..pole.clone() }).to_string();
    assert_eq!(line("2019-11-10"), "Needs a visa");
    assert_eq!(line("2019-11-11"), "May enter as WT until 8 February 2020, on travel authorisation E1");
}

#[test]
fn another_state_replaces_the_table() {
    let (rules, terms) = (read(&shipped(SCHENGEN)).expect("valid"), terms(&shipped(SCHENGEN_CLASSES)));
    let limit = StayLimit::new(90, 180).expect("a limit");
    let american = "USA | air | | passport:USA:2030-01-01 | | |";
    for (facts, left, expected) in [
        ("DEU | air | | passport:DEU:2027-01-04 | | |", 0, "May enter as EU, on the passport"),
        (american, 90, "May enter as C until 3 April, on the passport"),
        (american, 10, "May enter as C until 13 January (the days left), on the passport"),
        (american, 0, "No days of stay are left"),
        ("USA | air | | passport:USA:2027-04-03 | | |", 90, "The passport must last 3 months beyond the stay"),
        (
            "USA | air | | passport:USA:2027-05-01 | | |",
            90,
            "May enter as C until 1 February (limited by the passport), on the passport",
        ),
        (
            "IND | air | | passport:IND:2030-01-01 | V1:valid:C::::FRA | |",
            90,
            "May enter as C until 3 April, on visa V1",
        ),
        ("IND | air | | passport:IND:2030-01-01 | V1:valid:C::::USA | |", 90, "Needs a visa"),
        (
            "IND | air | | passport:IND:2030-01-01 residence-permit:NLD:2028-01-01 | | |",
            0,
            "May enter as RES, on residence card D2",
        ),
    ] {
        let mut traveller = traveller(facts);
        traveller.allowances.push(Allowance { limit, today: traveller.day, used: 90 - left, left, is_exact: true });
        assert_eq!(assess(&rules, &terms, &traveller).to_string(), expected, "{facts}");
    }
    let uncounted = assess(&rules, &terms, &traveller(american));
    assert_eq!(uncounted.to_string(), "Entry unknown: earlier stays could not be checked");
}

#[test]
fn the_shipped_files_are_valid_and_name_only_known_classes() {
    for (csv, classes) in
        [(BUILT_IN, built_in(TableName::ClassesOfAdmission).entries), (SCHENGEN, shipped(SCHENGEN_CLASSES))]
    {
        let (entries, columns) = (shipped(csv), csv.lines().next().map(|header| header.split(',').count()));
        assert_eq!(validate(&entries), Ok(()));
        assert_eq!(TableName::ClassesOfAdmission.check_fields(&classes), Ok(()));
        for (line, entry) in csv.lines().skip(1).zip(&entries) {
            assert_eq!(Some(line.split(',').count()), columns, "{line}");
            let dates = line.split(',').filter(|cell| Day::read("", cell).is_ok()).count();
            assert_eq!(entry.valid_from.iter().chain(&entry.valid_until).count(), dates, "{line}");
            for class in entry.fields.get("classes").into_iter().flat_map(|it| it.split_whitespace()) {
                assert!(class == "any" || classes.iter().any(|it| it.code == class.trim_start_matches('-')), "{class}");
            }
        }
    }
}

#[test]
fn every_faulty_row_is_named_with_its_field() {
    let good = shipped(SCHENGEN);
    let last = good.iter().rposition(|it| it.code == "visa").expect("a rule");
    for (field, value) in [
        ("type", "law"),
        ("source", " "),
        ("countries", "FRA ZZZ"),
        ("countries", "-FRA"),
        ("countries", "fra"),
        ("documents", "letter"),
        ("issuers", "nobody"),
        ("modes", "rail"),
        ("classes", "-C"),
        ("needs", "luck"),
        ("needs", "earlier-visa"),
        ("validity", "stay + 300 months"),
        ("absence", "long"),
        ("group", "visitors"),
        ("nationality", "FRA"),
    ] {
        let mut entries = good.clone();
        entries[last].fields.insert(field.into(), value.into());
        entries.push(Entry::new("untyped", "A row"));
        let faults = Vec::from_iter(read(&entries).expect_err(value).into_iter().map(|(at, fault)| (at, fault.field)));
        assert_eq!(faults, [(last, field.to_string()), (good.len(), "type".to_string())], "{value}");
    }
    assert_eq!(read(&good[1..]).expect_err("no heading")[0].1.field, "type");
    assert_eq!(read(&vec![good[0].clone(); ROWS_MAX + 1]).expect_err("too long")[0].1.field, "row");
}

#[test]
fn the_rules_apply_only_while_they_are_switched_on() {
    let title = |table: EntryTable| table.in_force().expect("valid").map(|rules| rules.title);
    assert_eq!(title(EntryTable::default()), None);
    let on = EntryTable { is_on: true, ..EntryTable::default() };
    assert_eq!(title(on.clone()).as_deref(), Some("Entry rules of the United States"));
    assert_eq!(title(EntryTable { imported: shipped(SCHENGEN), ..on }).as_deref(), Some("Schengen example"));

    let (none, visas) = (PaperData::default(), PaperData { visas: true, authorisations: false });
    let with = |name: &str, code: &str, data| RulesChange::read(name, vec![Entry::new(code, "x")], data);
    let change = |name: &str, code: &str| with(name, code, none).map_err(|it| it.field);
    assert_eq!(change(SWITCH, "on"), Err("entries".to_string()));
    assert_eq!(with(SWITCH, "on", visas), Ok(RulesChange::Switch(true)));
    assert_eq!(change(SWITCH, "on-without-visa-data"), Ok(RulesChange::Switch(true)));
    assert_eq!(change(SWITCH, "visa-data"), Ok(RulesChange::Declare(visas)));
    assert_eq!(change(SWITCH, "off"), Ok(RulesChange::Switch(false)));
    assert_eq!(change(SWITCH, "of"), Err("entries".to_string()));
    assert_eq!(change(NAME, "on"), Err("entries[0].type".to_string()));
}

#[test]
fn the_heading_alone_says_whether_the_rules_are_those_of_the_united_states() {
    use crate::records::admission::Home::{Elsewhere, UnitedStates};

    let home = |imported| EntryTable { imported, ..EntryTable::default() }.home();
    assert_eq!([Vec::new(), shipped(BUILT_IN), shipped(SCHENGEN)].map(home), [UnitedStates, UnitedStates, Elsewhere]);
    let headed = |countries| {
        let heading = Entry::new("table", "Rules").with("type", "table").with("countries", countries);
        home(vec![heading, Entry::new("unreadable", "A row without a type")])
    };
    assert_eq!(["USA", "any", "any -USA"].map(headed), [UnitedStates, Elsewhere, Elsewhere]);
}
