//! Reference tables: the codes that records and officers use, with their meanings and validity periods (F30). The
//! directory keeps every version permanently, so that old records can still be interpreted.

mod built_in;
#[doc(hidden)]
pub mod entry_rules;
mod outcomes;
mod zones;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

pub use built_in::built_in;
pub use zones::{PortZones, TIME_ZONE};

use crate::access::people::agency::check_count;
use crate::base::codec::Stored;
use crate::base::date::PartialDate;
use crate::base::error::Invalid;
use crate::base::ids::check_code;
use crate::base::limits::{TABLE_BYTES_MAX, TABLE_ENTRIES_MAX, TABLE_FIELDS_MAX, TABLE_TEXT_CHARS_MAX};
use crate::base::text::text;
use crate::base::zone::Zone;
use crate::records::admission::ClassRules;
use crate::records::record::Stamp;

crate::coded! {
    /// The available tables.
    pub enum TableName {
        1 "countries" => Countries,
        2 "ports" => Ports,
        3 "classes-of-admission" => ClassesOfAdmission,
        4 "plate-jurisdictions" => PlateJurisdictions,
        5 "dispositions" => Dispositions,
        6 "cautions" => Cautions,
        7 "referrals" => Referrals,
    }
}

impl TableName {
    /// Parses a table name.
    pub fn named(text: &str) -> Result<Self, Invalid> {
        Self::from_code(text).ok_or_else(|| {
            let names: Vec<&str> = Self::ALL.iter().map(|name| name.code()).chain([entry_rules::NAME]).collect();
            Invalid::new("table", format!("unknown code; use one of {}", names.join(", ")))
        })
    }

    /// Checks the fields that have a meaning in this table.
    pub fn check_fields(self, entries: &[Entry]) -> Result<(), Invalid> {
        entries.iter().enumerate().try_for_each(|(at, entry)| {
            let checked = match (self, entry.fields.get(TIME_ZONE)) {
                (Self::Ports, Some(zone)) => Zone::named(TIME_ZONE, zone).map(drop),
                (Self::ClassesOfAdmission, _) => ClassRules::read(&entry.code, &entry.fields).map(drop),
                _ => Ok(()),
            };
            checked.map_err(|error| error.within(&format!("entries[{at}]")))
        })
    }

    /// A description of its codes.
    pub fn about(self) -> &'static str {
        match self {
            Self::Countries => "countries by ISO 3166-1 alpha-3, with the codes that passports carry beside it",
            Self::Ports => "ports of entry by CBP Schedule D",
            Self::ClassesOfAdmission => "classes under which a traveller is admitted",
            Self::PlateJurisdictions => "states and countries that issue plates",
            Self::Dispositions => "decisions at the lane",
            Self::Cautions => "officer safety warnings",
            Self::Referrals => "reasons for referral to secondary inspection",
        }
    }
}

/// A code and what it means.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// Unique in its table, ignoring case.
    pub code: String,
    pub text: String,
    /// The first day of validity, in UTC. `None` means no start date.
    pub valid_from: Option<PartialDate>,
    /// The last day of validity.
    pub valid_until: Option<PartialDate>,
    /// Additional fields, by name.
    pub fields: BTreeMap<String, String>,
}

impl Entry {
    /// A code that is always in force.
    pub fn new(code: impl Into<String>, text: impl Into<String>) -> Self {
        let (code, text) = (code.into(), text.into());
        Self { code, text, valid_from: None, valid_until: None, fields: BTreeMap::new() }
    }

    /// Adds a field.
    pub fn with(mut self, field: &str, value: &str) -> Self {
        self.fields.insert(field.to_string(), value.to_string());
        self
    }

    /// Whether it is in force on a day.
    pub fn is_in_force(&self, day: PartialDate) -> bool {
        self.valid_from.is_none_or(|from| from <= day) && self.valid_until.is_none_or(|until| day <= until)
    }

    /// Checks every field.
    pub fn validate(&self) -> Result<(), Invalid> {
        check_code("code", &self.code)?;
        text("text", &self.text, TABLE_TEXT_CHARS_MAX, true)?;
        for (field, date) in [("valid_from", self.valid_from), ("valid_until", self.valid_until)] {
            if date.is_some_and(|date| date.day().is_none()) {
                return Err(Invalid::new(field, "expected a day, YYYY-MM-DD".into()));
            }
        }
        if self.valid_from.zip(self.valid_until).is_some_and(|(from, until)| until < from) {
            return Err(Invalid::new("valid_until", "is before `valid_from`".into()));
        }
        check_count("fields", self.fields.len(), TABLE_FIELDS_MAX)?;
        for (name, value) in &self.fields {
            check_code("fields", name)?;
            text(name, value, TABLE_TEXT_CHARS_MAX, true)?;
        }
        Ok(())
    }

    /// An upper bound on its encoded size in a command.
    fn bytes(&self) -> usize {
        let field = |(name, value): (&String, &String)| FIELD_FRAME_BYTES + name.len() + value.len();
        ENTRY_FRAME_BYTES + self.code.len() + self.text.len() + self.fields.iter().map(field).sum::<usize>()
    }
}

/// The encoding overhead of a field: the lengths of its name and value.
const FIELD_FRAME_BYTES: usize = 8;
/// The encoding overhead of an entry: lengths and dates.
const ENTRY_FRAME_BYTES: usize = 32;

/// One version of a table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Table {
    pub name: TableName,
    /// The built-in table is version 0, and the first stored one is version 1.
    pub version: u64,
    /// Who stored it.
    pub put: Option<Stamp>,
    /// In order of their codes.
    pub entries: Vec<Entry>,
}

impl Stored for Table {
    const TAG: u16 = 160;
    const VERSION: u8 = 1;
}

impl Table {
    /// A version of a table, its entries in any order.
    pub fn new(name: TableName, version: u64, put: Option<Stamp>, mut entries: Vec<Entry>) -> Self {
        entries.sort_by_cached_key(|entry| entry.code.to_ascii_uppercase());
        Self { name, version, put, entries }
    }

    /// The classes of admission whose rules are looser in `next` than in this table, each with the loosened fields. A
    /// class that a table lacks has its built-in rules.
    #[doc(hidden)]
    pub fn loosened_classes(&self, next: &[Entry]) -> Vec<(String, Vec<&'static str>)> {
        fn by_code(entries: &[Entry]) -> BTreeMap<String, &Entry> {
            entries.iter().map(|entry| (entry.code.to_ascii_uppercase(), entry)).collect()
        }
        let rules = |code: &str, entry: Option<&&Entry>| {
            entry.and_then(|it| ClassRules::read(code, &it.fields).ok()).unwrap_or_else(|| ClassRules::built_in(code))
        };
        let (before, after) = (by_code(&self.entries), by_code(next));
        let loosened = |code: &String| {
            let fields = rules(code, before.get(code)).loosened_by(&rules(code, after.get(code)));
            (!fields.is_empty()).then(|| (code.clone(), fields))
        };
        BTreeSet::from_iter(before.keys().chain(after.keys())).into_iter().filter_map(loosened).collect()
    }

    /// Finds the entry for a code, ignoring case.
    pub fn entry(&self, code: &str) -> Option<&Entry> {
        let code = code.trim();
        self.entries.iter().find(|entry| entry.code.eq_ignore_ascii_case(code))
    }
}

/// Every error in individual entries, each with its index, so that a file can be fixed in one pass.
pub fn faults(entries: &[Entry]) -> Vec<(usize, Invalid)> {
    let mut codes = BTreeSet::new();
    let fault = |(at, entry): (usize, &Entry)| {
        let is_duplicate = !codes.insert(entry.code.to_ascii_uppercase());
        let twice = || is_duplicate.then(|| Invalid::new("code", format!("`{}` stands there twice", entry.code)));
        entry.validate().err().or_else(twice).map(|invalid| (at, invalid))
    };
    entries.iter().enumerate().filter_map(fault).collect()
}

/// Checks all entries of a table.
pub fn validate(entries: &[Entry]) -> Result<(), Invalid> {
    if entries.is_empty() {
        return Err(Invalid::new("entries", "are missing: without codes everything would be refused".into()));
    }
    check_count("entries", entries.len(), TABLE_ENTRIES_MAX)?;
    if let Some((at, invalid)) = faults(entries).into_iter().next() {
        return Err(invalid.within(&format!("entries[{at}]")));
    }
    let bytes: usize = entries.iter().map(Entry::bytes).sum();
    if bytes > TABLE_BYTES_MAX {
        let reason = format!("have {bytes} bytes together, at most {TABLE_BYTES_MAX} are allowed");
        return Err(Invalid::new("entries", reason));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::codec;
    use proptest::prelude::*;

    fn day(text: &str) -> PartialDate {
        text.parse().expect("a date")
    }

    #[test]
    fn a_code_is_in_force_from_its_first_day_to_its_last() {
        let entry = Entry {
            valid_from: Some(day("2027-01-01")),
            valid_until: Some(day("2027-02-28")),
            ..Entry::new("X1", "a class")
        };
        assert_eq!(entry.validate(), Ok(()));
        let days = ["2026-12-31", "2027-01-01", "2027-02-28", "2027-03-01"];
        assert_eq!(days.map(|text| entry.is_in_force(day(text))), [false, true, true, false]);
        assert!(Entry::new("X1", "a class").is_in_force(day("1999-01-01")));
    }

    #[test]
    fn table_errors_name_the_entry() {
        let wrong = |entries: &[Entry]| validate(entries).expect_err("wrong").to_string();
        let good = Entry::new("B1", "a visitor");
        assert_eq!(
            wrong(&[good.clone(), Entry::new("b1", "another")]),
            "entries[1].code: `b1` stands there twice",
            "codes that differ only in case are duplicates"
        );
        for (entry, text) in [
            (Entry::new("B 2", "x"), "entries[1].code: holds ' '"),
            (Entry::new("", "x"), "entries[1].code: is empty"),
            (Entry::new("B2", " "), "entries[1].text: is empty"),
            (Entry::new("B2", "x".repeat(100_000)), "entries[1].text: has 100000 characters"),
            (Entry { valid_from: Some(day("2027")), ..Entry::new("B2", "x") }, "entries[1].valid_from: expected a day"),
            (
                Entry {
                    valid_from: Some(day("2027-02-01")),
                    valid_until: Some(day("2027-01-31")),
                    ..Entry::new("B2", "x")
                },
                "entries[1].valid_until: is before",
            ),
            (Entry::new("B2", "x").with("a b", "c"), "entries[1].fields: holds ' '"),
            (Entry::new("B2", "x").with("state", ""), "entries[1].state: is empty"),
        ] {
            let error = wrong(&[good.clone(), entry]);
            assert!(error.starts_with(text), "{error}");
        }
        let faults = faults(&[Entry::new("", "x"), good, Entry::new("B2", "")]);
        assert_eq!(faults.iter().map(|(at, _)| *at).collect::<Vec<_>>(), [0, 2], "all faults are reported together");
    }

    #[test]
    fn a_table_is_bounded_by_entries_and_bytes() {
        let many = |count: usize, text: &str| -> Vec<Entry> {
            (0..count).map(|number| Entry::new(number.to_string(), text)).collect()
        };
        assert_eq!(validate(&many(TABLE_ENTRIES_MAX, "x")), Ok(()));
        assert!(validate(&[]).expect_err("none").to_string().starts_with("entries: are missing"));
        let error = validate(&many(TABLE_ENTRIES_MAX + 1, "x")).expect_err("too many");
        assert_eq!(error.field, "entries");
        let error = validate(&many(TABLE_ENTRIES_MAX, &"x".repeat(400))).expect_err("too long");
        assert!(error.to_string().contains("bytes together"), "{error}");
    }

    #[test]
    fn tables_are_found_by_name() {
        for name in TableName::ALL {
            assert_eq!(TableName::named(name.code()), Ok(*name));
        }
        let error = TableName::named("port").expect_err("no such table").to_string();
        assert!(error.starts_with("table: unknown code; use one of countries, ports,"), "{error}");
    }

    fn some_entry() -> impl Strategy<Value = Entry> {
        let fields = proptest::collection::btree_map("[a-z]{1,40}", "\\PC{0,40}", 0..4);
        let date = || proptest::option::of((1i16..9999, 1u8..13, 1u8..29));
        ("[A-Z0-9]{1,64}", "\\PC{0,80}", date(), date(), fields).prop_map(|(code, text, from, until, fields)| {
            let day = |(year, month, day)| PartialDate::new(year, Some(month), Some(day)).expect("a day");
            Entry { code, text, valid_from: from.map(day), valid_until: until.map(day), fields }
        })
    }

    proptest! {
        #[test]
        fn an_entry_never_exceeds_its_estimated_size(entry in some_entry()) {
            prop_assert!(codec::bytes_of(&entry).expect("encodes").len() <= entry.bytes());
        }

        #[test]
        fn each_code_finds_its_own_entry(entries in proptest::collection::vec(some_entry(), 0..20)) {
            let table = Table::new(TableName::Ports, 1, None, entries.clone());
            prop_assert!(table.entries.is_sorted_by_key(|entry| entry.code.to_ascii_uppercase()));
            for entry in &entries {
                let found = table.entry(&entry.code.to_ascii_lowercase()).expect("there");
                prop_assert!(found.code.eq_ignore_ascii_case(&entry.code));
            }
        }
    }
}
