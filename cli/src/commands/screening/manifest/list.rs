//! Reads the travellers of a bus, train or vessel from a table. A faulty row is kept and marked unchecked.

use std::collections::BTreeSet;

use client::v1;
use lists::TableOptions;
use model::base::date::BirthDate;
use table::fields::*;
use table::{Field, Input, Kind, ProblemKind, Purpose, Row, RowFault, Schema, Table};

const SCHEMA: Schema = Schema {
    purpose: Purpose::Screening,
    fields: &[
        NAME,
        GIVEN_NAME,
        MIDDLE_NAME,
        FAMILY_NAME,
        ALIASES,
        BIRTH_DATE,
        SEX,
        NATIONALITY,
        DOCUMENT.many(),
        DOCUMENT_KIND,
        DOCUMENT_COUNTRY,
        NATIONAL_ID,
        Field::new(
            "expires",
            Kind::Date,
            "expiry|expiry date|date of expiry|expiration date|passport expiry|valid until",
        ),
        Field::new("visa_number", Kind::Number, "").many(),
        Field::new("role", Kind::Keyword, "traveller type|traveler type|passenger or crew|crew or passenger"),
        Field::new(
            "locator",
            Kind::Code,
            "booking|booking no|booking ref|booking reference|reservation|reservation no|pnr",
        ),
        Field::new("passenger_ref", Kind::Code, "passenger reference|ticket|ticket no"),
        Field::new("seat", Kind::Line, "seat no|cabin|cabin no|berth"),
        Field::new("residence", Kind::Country, "country of residence"),
        Field::new("embarkation", Kind::Line, "port of embarkation"),
        Field::new("debarkation", Kind::Line, "disembarkation|port of debarkation|port of disembarkation"),
        Field::new("address", Kind::Line, "destination address"),
    ],
};

#[derive(Debug, thiserror::Error)]
pub enum ListError {
    #[error(transparent)]
    Table(#[from] table::Error),
    #[error("the table has {0} rows, more than {limit}; send it in parts", limit = edifact::MAX_TRAVELLERS)]
    TooLong(u64),
    #[error("row {0}: a quote is not closed, so the travellers after it cannot be read")]
    OpenQuote(u64),
}

pub struct List {
    /// Each traveller with their row number, as a spreadsheet shows it.
    pub travellers: Vec<(u64, v1::ManifestTraveller)>,
    pub warnings: Vec<String>,
    pub columns: table::ColumnReport,
}

pub fn read(bytes: &[u8], options: &TableOptions) -> Result<List, ListError> {
    let table = Table::open(&Input::from_reader(bytes)?, SCHEMA, &options.for_reader())?;
    let mut list = List { travellers: Vec::new(), warnings: table.warnings(), columns: table.columns() };
    match table.row_count() {
        0 => list.warnings.push("the table has a header but no rows".into()),
        rows if rows > edifact::MAX_TRAVELLERS as u64 => return Err(ListError::TooLong(rows)),
        _ => {}
    }
    let mut references = BTreeSet::new();
    for row in table {
        let row = row?;
        if row.fault == Some(RowFault::OpenQuote) {
            return Err(ListError::OpenQuote(row.number));
        }
        let mut warnings = Vec::new();
        let mut traveller = traveller(&row, &mut warnings);
        // Drop a duplicate reference, or the cluster would treat the second traveller as a correction of the first.
        if !traveller.reference.is_empty()
            && !references.insert((traveller.locator.clone(), traveller.reference.clone()))
        {
            warnings.push("passenger_ref: an earlier row has the same one, so it is left out".into());
            traveller.reference.clear();
        }
        let sheet = row.sheet.as_ref().map(|sheet| format!("sheet `{sheet}`, ")).unwrap_or_default();
        for text in warnings.iter_mut().chain(&mut traveller.problems) {
            text.insert_str(0, &format!("{sheet}row {}: ", row.number));
        }
        list.warnings.extend(warnings);
        list.travellers.push((row.number, traveller));
    }
    Ok(list)
}

fn first(row: &Row, field: &str) -> String {
    row.values(field).first().cloned().unwrap_or_default()
}

fn traveller(row: &Row, warnings: &mut Vec<String>) -> v1::ManifestTraveller {
    let mut problems: Vec<String> = row.fault.iter().map(RowFault::to_string).collect();
    for problem in &row.problems {
        let list = if problem.kind == ProblemKind::Repaired { &mut *warnings } else { &mut problems };
        list.push(problem.to_string());
    }
    let (surname, given_names) = name(row);
    if surname.is_empty() && !given_names.is_empty() {
        problems.push("family_name: is missing; if the traveller has only one name, put it there".into());
    }
    v1::ManifestTraveller {
        surname,
        given_names,
        other_names: row.values("name").iter().skip(1).chain(row.values("aliases")).cloned().collect(),
        birth_date: birth_date(row, &mut problems),
        sex: first(row, "sex"),
        nationality: first(row, "nationality"),
        documents: documents(row, &mut problems, warnings),
        role: role(row, warnings),
        locator: first(row, "locator"),
        reference: first(row, "passenger_ref"),
        seat: first(row, "seat"),
        residence: first(row, "residence"),
        embarkation: first(row, "embarkation"),
        debarkation: first(row, "debarkation"),
        address: first(row, "address"),
        problems,
        ..Default::default()
    }
}

/// The surname and given names. A name that the table does not split is all surname.
fn name(row: &Row) -> (String, String) {
    let (whole, family) = (first(row, "name"), row.values("family_name").join(" "));
    if family.is_empty() && whole == [row.values("given_name"), row.values("middle_name")].concat().join(" ") {
        return (family, whole);
    }
    match whole.strip_suffix(&format!(" {family}")) {
        Some(given) if !family.is_empty() => (family, given.to_string()),
        _ => (whole, String::new()),
    }
}

/// A doubtful date is left out, because the wrong one could rule out a true match.
fn birth_date(row: &Row, problems: &mut Vec<String>) -> String {
    match row.values("dob") {
        [] => {}
        [date] => match date.parse::<BirthDate>() {
            Ok(_) => return date.clone(),
            Err(_) => problems.push("dob: is not a valid date; write it as YYYY-MM-DD".into()),
        },
        _ => problems.push("dob: has several readings; give --date-order, or write it as YYYY-MM-DD".into()),
    }
    String::new()
}

fn role(row: &Row, warnings: &mut Vec<String>) -> String {
    let role = first(row, "role");
    match role.as_str() {
        "" if row.sheet.as_ref().is_some_and(|sheet| table::keyword(sheet).starts_with("crew")) => "crew".into(),
        "" | "passenger" | "crew" | "transit-passenger" | "transit-crew" => role,
        "p" | "pax" | "guest" => "passenger".into(),
        "c" | "driver" | "master" | "captain" => "crew".into(),
        _ => {
            warnings.push("role: is neither passenger nor crew, and is read as passenger".into());
            String::new()
        }
    }
}

fn documents(row: &Row, problems: &mut Vec<String>, warnings: &mut Vec<String>) -> Vec<v1::ManifestDocument> {
    let document = |kind: &str, number: &String| v1::ManifestDocument {
        kind: kind.into(),
        number: number.clone(),
        ..Default::default()
    };
    let mut documents = Vec::new();
    if let Some(number) = row.values("document").first() {
        if number.contains(':') {
            problems.push("document: give the number alone, and its type and country in columns of their own".into());
        }
        let kind = first(row, "document_kind");
        let kind = match kind.as_str() {
            "p" | "pp" | "passport-number" => "passport",
            "v" => "visa",
            "edl" | "enhanced-license" | "enhanced-drivers-license" => "enhanced-licence",
            known @ ("" | "passport" | "visa" | "residence-permit" | "enhanced-licence" | "tribal-card"
            | "trusted-traveller" | "other") => known,
            _ => {
                warnings.push("document_kind: is not a known type, and is read as other".into());
                "other"
            }
        };
        let expires = match row.values("expires") {
            [_, _, ..] => {
                warnings.push("expires: has several readings and is left out; give --date-order".into());
                String::new()
            }
            _ => first(row, "expires"),
        };
        documents.push(v1::ManifestDocument {
            country: first(row, "document_country"),
            expires,
            ..document(kind, number)
        });
    }
    let other_numbers = row.values("document").iter().skip(1).chain(row.values("national_id"));
    documents.extend(other_numbers.map(|number| document("other", number)));
    documents.extend(row.values("visa_number").iter().map(|number| document("visa", number)));
    documents
}
