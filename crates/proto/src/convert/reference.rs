//! Reference tables: the messages of their entries.

use std::collections::BTreeMap;

use model::access::reference::{Entry, Table};
use model::base::date::PartialDate;
use model::base::error::Invalid;

use super::date_from;
use crate::v1;

/// Parses an entry. `model::access::reference::validate` decides whether it is allowed in a table.
pub fn entry_from(message: v1::ReferenceEntry) -> Result<Entry, Invalid> {
    let v1::ReferenceEntry { code, text, valid_from, valid_until, fields: given } = message;
    let mut fields = BTreeMap::new();
    for v1::ReferenceField { name, value } in given {
        if fields.insert(name.clone(), value).is_some() {
            return Err(Invalid::new("fields", format!("`{name}` is listed twice")));
        }
    }
    let (valid_from, valid_until) = (date_from("valid_from", &valid_from)?, date_from("valid_until", &valid_until)?);
    Ok(Entry { code: code.trim().to_string(), text: text.trim().to_string(), valid_from, valid_until, fields })
}

/// The message of an entry.
pub fn entry_to(entry: &Entry) -> v1::ReferenceEntry {
    let day = |day: Option<PartialDate>| day.map(|day| day.to_string()).unwrap_or_default();
    let field = |(name, value): (&String, &String)| v1::ReferenceField { name: name.clone(), value: value.clone() };
    v1::ReferenceEntry {
        code: entry.code.clone(),
        text: entry.text.clone(),
        valid_from: day(entry.valid_from),
        valid_until: day(entry.valid_until),
        fields: entry.fields.iter().map(field).collect(),
    }
}

/// The message of a table without its entries.
pub fn table_to(table: &Table) -> v1::ReferenceTable {
    let (put_at, put_by) = match &table.put {
        Some(put) => (put.at.rfc3339(), put.by.to_string()),
        None => Default::default(),
    };
    v1::ReferenceTable {
        table: table.name.to_string(),
        about: table.name.about().to_string(),
        version: table.version,
        put_at,
        put_by,
        codes: u32::try_from(table.entries.len()).unwrap_or(u32::MAX),
        entries: Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_round_trips_and_invalid_dates_are_named() {
        let entry = Entry {
            valid_from: "2027-01-01".parse().ok(),
            valid_until: "2027-12-31".parse().ok(),
            ..Entry::new("2504", "San Ysidro").with("state", "CA")
        };
        assert_eq!(entry_from(entry_to(&entry)), Ok(entry.clone()));
        let wrong = v1::ReferenceEntry { valid_until: "2027-02-30".into(), ..entry_to(&entry) };
        assert_eq!(entry_from(wrong).expect_err("no such day").to_string(), "valid_until: 2027-02 has no day 30");
        let mut twice = entry_to(&entry);
        twice.fields.push(twice.fields[0].clone());
        assert_eq!(entry_from(twice).expect_err("twice").to_string(), "fields: `state` is listed twice");
    }
}
