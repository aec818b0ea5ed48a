//! Merges the extra columns of users' own watch lists into the documented columns: addresses, wallets, firms' numbers,
//! notes.

use model::base::limits::{BIRTH_PLACES_MAX, NAME_CHARS_MAX, REMARKS_CHARS_MAX};
use model::identity::{ssn, wallet};
use model::records::addresses;
use model::records::lookout::SubjectKind;
use table::{ColumnReport, Row};

use super::fields::{FIRMS, Fields, is_vessel_type, subject_kind};
use super::published::{WALLET_CHARS_MIN, shortened};

/// Words of a header that do not say whose name a column holds.
const FILLERS: &str = "name|names|full|legal|registered|of|the|nom|nombre|nome|naam|nazwa|de|la|da|\
                       название|наименование|اسم";
/// Filler words that are suffixes, with no space before them.
const ENDINGS: [&str; 6] = ["name", "naam", "'s", "名称", "名", "명"];

/// What a table's headers say about all its rows.
pub(super) struct WatchList {
    subject: Option<SubjectKind>,
}

impl WatchList {
    pub(super) fn new(columns: &ColumnReport) -> Self {
        let names = columns.used.iter().find(|column| column.field == "name");
        Self { subject: names.and_then(|column| subject_of_header(&column.header)) }
    }

    /// A line for the printed summary of the file's columns, saying which type the rows get by default.
    pub(super) fn layout_line(&self) -> Option<String> {
        self.subject.map(|subject| format!("  rows without a type, birth date or sex get the type {}", subject.code()))
    }

    /// Completes the fields of a row, and returns warnings.
    pub(super) fn merge(&self, row: &Row, fields: &mut Fields) -> Vec<String> {
        let subject = self.settle_type(row, fields);
        add_numbers(row, subject, fields);
        // An `address` column may hold the addresses of cryptocurrency wallets instead of postal ones.
        let (wallet_addresses, postal_addresses): (Vec<&String>, Vec<&String>) =
            row.values("address").iter().partition(|text| wallet::is_address(without_currency(text)));
        let mut notes = Vec::from_iter(fields.first("remarks").map(str::to_string));
        let mut warnings = Vec::new();
        for text in row.values("wallet").iter().chain(wallet_addresses) {
            let number = without_currency(text);
            if number.len() < WALLET_CHARS_MIN {
                warnings.push("wallet: a value is too short and is not matched; see the remarks".to_string());
                notes.push(format!("Wallet: {text}"));
            } else {
                push(fields, "document", format!("other:{number}"));
            }
        }
        let first_added_note = notes.len();
        notes.extend(fields.first("type").filter(|text| is_vessel_type(text)).map(|text| format!("Type: {text}")));
        notes.extend(add_birth_places(row, subject, fields));
        notes.extend(
            whole_addresses(&postal_addresses, row.values("address_part")).iter().map(|it| addresses::note(it)),
        );
        notes.extend(row.sides().iter().map(|side| format!("{}: {}", side.column, side.value)));
        notes[first_added_note..].iter_mut().for_each(|note| note.retain(|c| !c.is_control()));
        let mut remarks = notes.join("; ");
        if notes.len() > first_added_note {
            // Mask Social Security numbers before shortening, because one that is cut in two would not be recognised.
            remarks = ssn::guarded_text(&remarks);
            if remarks.chars().count() > REMARKS_CHARS_MAX {
                warnings.push(format!("remarks: shortened to {REMARKS_CHARS_MAX} characters"));
                remarks = shortened(remarks, REMARKS_CHARS_MAX);
            }
        }
        if !remarks.is_empty() {
            fields.set("remarks", vec![remarks]);
        }
        warnings
    }

    /// Decides a row's subject type. Its own `type` cell takes precedence. A row with a birth date or a sex is a
    /// person, whatever its headers say.
    fn settle_type(&self, row: &Row, fields: &mut Fields) -> Option<SubjectKind> {
        if let Some(text) = fields.first("type") {
            return subject_kind(text);
        }
        let is_person = fields.first("dob").is_some() || fields.sex().is_ok_and(|sex| sex.is_some());
        let by_number = (!row.values("company_number").is_empty()).then_some(SubjectKind::Business);
        let subject = self.subject.or(by_number).filter(|_| !is_person)?;
        fields.set("type", vec![subject.code().to_string()]);
        Some(subject)
    }
}

/// The subject type that the header of the name column implies. `Company name` implies a business, while `Entity` and
/// `Person or company` imply nothing.
fn subject_of_header(header: &str) -> Option<SubjectKind> {
    let header = table::keyword(header);
    let is_among = |list: &str, word: &str| list.split('|').any(|known| known == word);
    let words = Vec::from_iter(header.split('-').filter(|word| !is_among(FILLERS, word)));
    let [word] = words[..] else { return None };
    match ENDINGS.iter().find_map(|ending| word.strip_suffix(*ending)).unwrap_or(word) {
        "vessel" | "ship" => Some(SubjectKind::Vessel),
        word => is_among(FIRMS, word).then_some(SubjectKind::Business),
    }
}

fn add_numbers(row: &Row, subject: Option<SubjectKind>, fields: &mut Fields) {
    let registered = match subject {
        Some(SubjectKind::Business) => ("document", "company-registration:"),
        Some(SubjectKind::Vehicle) => ("plate", ""),
        Some(SubjectKind::Vessel) => ("registration", "official-number:"),
        Some(SubjectKind::Aircraft | SubjectKind::Cargo) => ("registration", ""),
        Some(SubjectKind::Person) | None => ("document", "other:"),
    };
    for (field, (column, kind)) in [
        ("company_number", ("document", "company-registration:")),
        ("registration_number", registered),
        ("tax_id", ("document", "tax-id:")),
    ] {
        for number in row.values(field) {
            push(fields, column, format!("{kind}{}", number.replace(':', " ")));
        }
    }
}

/// Returns notes for the places that a lookout cannot hold as places of birth.
fn add_birth_places(row: &Row, subject: Option<SubjectKind>, fields: &mut Fields) -> Vec<String> {
    let mut notes = Vec::new();
    for place in row.values("birth_place") {
        let is_valid = model::base::text::text("birth_place", place, NAME_CHARS_MAX, true).is_ok();
        let is_person = matches!(subject, None | Some(SubjectKind::Person));
        if is_person && is_valid && fields.birth_places.len() < BIRTH_PLACES_MAX {
            fields.birth_places.push(place.clone());
        } else {
            notes.push(format!("Place of birth: {place}"));
        }
    }
    notes
}

fn push(fields: &mut Fields, column: &str, value: String) {
    if !fields.all(column).contains(&value) {
        let values = Vec::from_iter(fields.all(column).iter().cloned().chain([value]));
        fields.set(column, values);
    }
}

/// The address in `bitcoin:ADDRESS` or `ETH: ADDRESS`.
fn without_currency(text: &str) -> &str {
    text.rsplit(':').next().unwrap_or(text).trim()
}

/// Each address with the row's street, city and postcode.
fn whole_addresses(postal_addresses: &[&String], parts: &[String]) -> Vec<String> {
    let parts = parts.join(", ");
    match postal_addresses {
        _ if parts.is_empty() => postal_addresses.iter().map(|place| (*place).clone()).collect(),
        [] => vec![parts],
        _ => postal_addresses.iter().map(|place| format!("{place}, {parts}")).collect(),
    }
}
