//! The EU consolidated financial sanctions list. The column `NameAlias_WholeName` of the CSV file is the attribute
//! `wholeName` of the element `nameAlias` in the XML file, and so on.

use model::identity::country::code_of;
use model::records::lookout::*;

use super::dates;
use super::list::{Parties, from_xml};
use super::party::Party;
use super::record::{Record, key};
use super::tabular::Layout;
use crate::source::Source;
use crate::{Format, prose};

pub const ROOT: &str = "export";

const TITLE: &str = "EU financial sanctions";

pub const LAYOUT: Layout = Layout {
    format: Format::EuCsv,
    signature: &["Entity_LogicalId", "NameAlias_WholeName"],
    expected: &["BirthDate_BirthDate", "Identification_Number"],
    last_cell_matters: false,
    start: |row| {
        let kind = row.any(&["entitysubjecttype", "entitysubjecttypeclassificationcode"]);
        Party::of_type(row.get("entitylogicalid"), kind, TITLE)
    },
    read: |party, row| {
        for group in
            ["entity", "entityregulation", "namealias", "birthdate", "identification", "citizenship", "address"]
        {
            read(party, group, &row.group(group));
        }
    },
};

pub fn open_xml(source: Source) -> Parties {
    from_xml(source, ROOT, &["sanctionEntity"], |node| {
        let kind = node.all("subjectType").next().map_or("", |kind| kind.attribute("code"));
        let mut party = Party::of_type(node.attribute("logicalId"), kind, TITLE);
        read(&mut party, "entity", &Record::of_element(node));
        node.children.iter().for_each(|child| read(&mut party, &key(&child.name), &Record::of_element(child)));
        Ok(party)
    })
}

fn read(party: &mut Party, group: &str, record: &Record) {
    match group {
        "entity" => {
            party.note("EU reference", record.get("eureferencenumber"));
            party.note("UN reference", record.get("unitednationid"));
        }
        "regulation" | "entityregulation" => party.program(record.get("programme")),
        "namealias" => name(party, record),
        "birthdate" => birth(party, record),
        "identification" => document(party, record),
        "citizenship" => party.country(CountryRole::Citizenship, country(record)),
        "address" => {
            party.country(CountryRole::Address, country(record));
            let parts = ["street", "pobox", "place", "city", "region", "zipcode"];
            party.address(&record.join(&parts, ", "), country(record));
        }
        _ => {}
    }
    record.iter().filter(|(key, _)| *key == "remark").for_each(|(_, remark)| party.prose(remark));
}

fn country(record: &Record) -> &str {
    code_of(record.get("countryiso2code")).unwrap_or(record.any(&["countrydescription", "countryiso2code"]))
}

/// The list marks no primary name, so the first strong one in Latin script is taken.
fn name(party: &mut Party, record: &Record) {
    let (given, family) = (record.join(&["firstname", "middlename"], " "), record.get("lastname"));
    let whole = record.get("wholename");
    let weak = record.get("strong") == "false" || record.get("remark").to_lowercase().starts_with("low quality");
    let latin = record.any(&["wholename", "lastname"]).bytes().any(|byte| byte.is_ascii_alphabetic());
    let kind = match (weak, latin) {
        (true, _) => NameKind::WeakAlias,
        (false, true) => NameKind::Primary,
        (false, false) => NameKind::Alias,
    };
    if whole.is_empty() || !given.is_empty() && !family.is_empty() {
        party.name_parts(kind, &given, family);
    }
    party.name(kind, whole);
    party.sex(record.get("gender"));
    party.note("Title", record.get("title"));
    party.note("Function", record.get("function"));
}

fn birth(party: &mut Party, record: &Record) {
    let circa = if record.is_true("circa") { "circa " } else { "" };
    let parts = record.join(&["year", "monthofyear", "month", "dayofmonth", "day"], "-");
    // The parts may be of the Islamic calendar, while the full date is Gregorian.
    let full = record.get("birthdate");
    let date = if full.is_empty() || dates::day_first(&parts).is_some() && !full.contains('-') { &parts } else { full };
    for text in [date, &record.join(&["yearrangefrom", "yearrangeto"], " to ")] {
        party.birth_date(text, dates::day_first(&format!("{circa}{text}")));
    }
    party.birth_date("", dates::month_first(&format!("{circa}{date}")));
    party.birth_place(&record.join(&["place", "city", "region"], ", "));
    party.country(CountryRole::Birth, country(record));
}

fn document(party: &mut Party, record: &Record) {
    let code = record.any(&["identificationtypecode", "typecode"]);
    let description = record.any(&["identificationtypedescription", "typedescription"]);
    let kind = match code {
        "regnumber" => Some(DocumentKind::CompanyRegistration),
        "taxid" | "euvat" => Some(DocumentKind::TaxId),
        "other" => None,
        _ => prose::kind_of(code).or_else(|| prose::kind_of(description)),
    };
    let states = [
        ("knownfalse", DocumentState::Invalid),
        ("revokedbyissuer", DocumentState::Revoked),
        ("reportedlost", DocumentState::Lost),
    ];
    let state = states.into_iter().find(|(flag, _)| record.is_true(flag)).map(|(_, state)| state);
    for number in [record.get("number"), record.get("latinnumber")] {
        match code {
            "imo" => party.registration(RegistrationKind::Imo, number),
            _ => party.documents(kind.unwrap_or(DocumentKind::Other), number, country(record), state),
        }
    }
    party.name(NameKind::Alias, record.get("nameondocument"));
}
