//! Tests of the table crate through its public interface.

#![allow(clippy::unwrap_used, reason = "a test that cannot go on panics")]

mod content;
mod dialects;
mod forms;
mod fuzz;
mod layout;
mod old_workbooks;
mod records;
mod values;
mod wording;
mod workbooks;

use portcullis_table::fields::*;
use portcullis_table::*;

const FIELDS: &[Field] = &[
    NAME,
    GIVEN_NAME,
    MIDDLE_NAME,
    FAMILY_NAME,
    ALIASES,
    BIRTH_DATE.many(),
    BIRTH_PLACE,
    SEX.many(),
    NATIONALITY,
    DOCUMENT.many(),
    Field::new("at", Kind::Moment, ""),
    Field::new("status", Kind::Keyword, ""),
    Field::new("remarks", Kind::Text, ""),
];

fn options() -> Options {
    Options { this_year: Some(2026), ..Options::default() }
}

fn open(bytes: impl AsRef<[u8]>, purpose: Purpose, options: &Options) -> Result<Table, Error> {
    Table::open(&bytes.as_ref().to_vec().into(), Schema { fields: FIELDS, purpose }, options)
}

fn screening(bytes: impl AsRef<[u8]>) -> Table {
    open(bytes, Purpose::Screening, &options()).unwrap()
}

fn refusal(bytes: impl AsRef<[u8]>) -> String {
    open(bytes, Purpose::Storing, &options()).err().expect("a refusal").to_string()
}

/// For each row, the values of a field joined by `+`.
fn column(table: Table, field: &str) -> Vec<String> {
    table.map(|row| row.unwrap().values(field).join("+")).collect()
}
