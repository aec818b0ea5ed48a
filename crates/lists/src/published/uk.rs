//! The UK Sanctions List (XML and CSV) and the OFSI consolidated list (CSV), which share most field names.

use model::records::lookout::*;
use xml::Node;

use super::list::{Parties, from_xml};
use super::party::Party;
use super::record::{Record, key};
use super::tabular::Layout;
use super::{dates, spellings};
use crate::source::Source;
use crate::{Format, prose};

pub const ROOT: &str = "Designations";

/// The parts of an address in the UK Sanctions List, and in OFSI's.
const ADDRESS: [&str; 14] = [
    "addressline1",
    "addressline2",
    "addressline3",
    "addressline4",
    "addressline5",
    "addressline6",
    "addresspostalcode",
    "address1",
    "address2",
    "address3",
    "address4",
    "address5",
    "address6",
    "postzipcode",
];

pub const SANCTIONS_LIST: Layout = Layout {
    format: Format::UkSanctionsListCsv,
    signature: &["Unique ID", "Name 6", "Name 1"],
    expected: &["Name 2", "Name non-latin script", "D.O.B", "Passport number"],
    last_cell_matters: false,
    start: designation,
    read,
};

pub const OFSI: Layout = Layout {
    format: Format::UkOfsiCsv,
    signature: &["Group ID", "Name 6", "Name 1"],
    expected: &["Name 2", "DOB", "Passport Details"],
    last_cell_matters: true,
    start: |row| Party::of_type(row.get("groupid"), row.get("grouptype"), "UK OFSI"),
    read,
};

pub fn open_xml(source: Source) -> Parties {
    from_xml(source, ROOT, &["Designation"], |node| {
        let mut party = designation(&Record::of_element(node));
        read_element(&mut party, node);
        Ok(party)
    })
}

fn designation(record: &Record) -> Party {
    let kind = record.any(&["individualentityship", "designationtype"]);
    Party::of_type(record.get("uniqueid"), kind, "UK Sanctions List")
}

fn read_element(party: &mut Party, node: &Node) {
    read(party, &Record::of_element(node));
    node.children.iter().filter(|child| !child.children.is_empty()).for_each(|child| read_element(party, child));
}

fn read(party: &mut Party, record: &Record) {
    let weak = key(record.any(&["aliasstrength", "aliasquality"])).starts_with("low");
    let alias = if weak { NameKind::WeakAlias } else { NameKind::Alias };
    let kind = match key(record.any(&["nametype", "aliastype"])).as_str() {
        "primaryname" | "primealias" => NameKind::Primary,
        "fka" => NameKind::Former,
        _ => alias,
    };
    party.name_parts(kind, &record.join(&["name1", "name2", "name3", "name4", "name5"], " "), record.get("name6"));
    // Without a number field, the numbers are among the details.
    for (kind, fields) in [
        (DocumentKind::Passport, &["passportnumber", "passportdetails"][..]),
        (DocumentKind::NationalId, &["nationalidentifiernumber", "nationalidentificationnumber", "ninumber"]),
    ] {
        party.documents(kind, record.any(fields), "", None);
    }
    party.address(&record.join(&ADDRESS, ", "), record.any(&["addresscountry", "country"]));
    record.iter().for_each(|(key, value)| field(party, key, value));
}

fn field(party: &mut Party, key: &str, value: &str) {
    let mut countries = |role| prose::items(value).iter().for_each(|text| party.country(role, text));
    match key {
        "nationality" | "nationalityies" => countries(CountryRole::Nationality),
        "countryofbirth" => countries(CountryRole::Birth),
        "country" | "addresscountry" => countries(CountryRole::Address),
        "currentbelievedflagofship" | "previousflag" | "previousflags" => countries(CountryRole::Flag),
        "namenonlatinscript" => prose::items(value).iter().for_each(|name| party.name(NameKind::Alias, name)),
        "dob" => prose::items(value).iter().for_each(|date| party.birth_date(date, dates::day_first(date))),
        "townofbirth" => prose::items(value).iter().for_each(|town| party.birth_place(town)),
        "gender" => party.sex(value),
        "businessregistrationnumber" | "businessregistrationnumbers" => {
            party.documents(DocumentKind::CompanyRegistration, value, "", None);
        }
        "imonumber" => party.registration(RegistrationKind::Imo, value),
        "hullidentificationnumber" | "hullidentificationnumberhin" => {
            party.registration(RegistrationKind::HullNumber, value);
        }
        "passportdetails"
        | "passportadditionalinformation"
        | "nidetails"
        | "nationalidentificationdetails"
        | "nationalidentifieradditionalinformation" => {
            spellings::in_note(value).iter().for_each(|name| party.name(NameKind::Alias, name));
            party.prose(value);
        }
        "otherinformation" => {
            let gender = value.split_once("(Gender):").and_then(|(_, rest)| rest.trim().split([' ', '.']).next());
            party.sex(gender.unwrap_or(""));
            party.prose(value);
        }
        "regime" | "regimename" => party.program(value),
        "ukstatementofreasons" => {
            party.note("Reasons", value);
            party.wallets_in(value);
        }
        "sanctionsimposed" => party.note("Sanctions", value),
        "unreferencenumber" => party.note("UN reference", value),
        "title" => party.note("Title", value),
        "position" => party.note("Position", value),
        "typeofship" => party.note("Vessel type", value),
        "currentowneroperator" | "currentowneroperators" => party.note("Owner", value),
        _ => {}
    }
}
