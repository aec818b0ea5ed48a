//! Between case messages and the case model. Every field is checked here, and social security numbers are masked.

mod details;
mod shown;
mod steps;

use model::base::error::Invalid;
use model::base::limits::{COMMENT_CHARS_MAX, NAME_CHARS_MAX, REASON_CHARS_MAX, TRAVELLERS_MAX};
use model::base::text::{bounded, text};
use model::identity::country;
use model::identity::fields::{name_letters, number};
use model::identity::ssn;
use model::identity::written;
use model::records::case::Person;
use model::records::crossing::{DocumentUsed, is_enhanced};

pub use self::details::details_from;
pub use self::shown::{details_to, person_to};
pub use self::steps::{step_from, step_name};
use super::date_from;
use crate::v1;

/// A required text of any number of lines.
fn prose(field: &str, value: &str, max: usize) -> Result<String, Invalid> {
    let value = value.trim().replace("\r\n", "\n");
    text(field, &value, max, false).map(|()| ssn::guarded_text(&value))
}

/// A required reason.
pub fn reason(field: &str, value: &str) -> Result<String, Invalid> {
    prose(field, value, REASON_CHARS_MAX)
}

/// A required line.
fn line(field: &str, value: &str) -> Result<String, Invalid> {
    text(field, value.trim(), NAME_CHARS_MAX, true).map(|()| ssn::guarded_text(value.trim()))
}

/// A short text that may be empty.
fn remark(field: &str, value: &str) -> Result<String, Invalid> {
    Ok(maybe(value, |value| prose(field, value, COMMENT_CHARS_MAX))?.unwrap_or_default())
}

fn maybe<T>(value: &str, read: impl FnOnce(&str) -> Result<T, Invalid>) -> Result<Option<T>, Invalid> {
    Some(value.trim()).filter(|value| !value.is_empty()).map(read).transpose()
}

fn each<M, T>(field: &str, all: &[M], read: impl Fn(&M) -> Result<T, Invalid>) -> Result<Vec<T>, Invalid> {
    all.iter().enumerate().map(|(at, one)| read(one).map_err(|error| error.within(&format!("{field}[{at}]")))).collect()
}

/// Reads the field `people`.
pub fn people_from(people: &[v1::CasePerson]) -> Result<Vec<Person>, Invalid> {
    bounded("people", people.len(), TRAVELLERS_MAX)?;
    each("people", people, |v1::CasePerson { name, birth_date, nationality, document, address }| {
        let name = line("name", name)?;
        name_letters("name", &name)?;
        let unknown = || Invalid::new("nationality", "is not a known country: use a code such as MEX".into());
        Ok(Person {
            name,
            birth_date: date_from("birth_date", birth_date)?,
            nationality: maybe(nationality, |text| country::code_of(text).map(String::from).ok_or_else(unknown))?,
            document: document_from(document)?,
            address: remark("address", address)?,
        })
    })
}

/// Reads the field `document`.
pub fn document_from(text: &str) -> Result<Option<DocumentUsed>, Invalid> {
    maybe(text, |text| {
        let invalid = |reason: String| Invalid::new("document", reason);
        if text.split(':').any(is_enhanced) {
            return Err(invalid("tribal cards and enhanced licences are used only at primary".into()));
        }
        line("document", text)?;
        let document = written::document(text).map_err(|error| invalid(error.reason))?;
        number("document", document.number)?;
        Ok(DocumentUsed { number: document.number.into(), kind: None, country: document.country.map(String::from) })
    })
}
