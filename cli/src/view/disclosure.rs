//! The accounting of disclosures as text and CSV: entries, counts and cases.

use std::borrow::Cow;
use std::collections::BTreeMap;

use batch::answer::AuditRef;
use cli_base::error::CliError;
use cli_base::text::optional;
use client::v1;
use serde::Serialize;

use super::people::Stamp;
use super::record::Record;

/// The recipient of a disclosure.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Recipient {
    /// None if only the agency is recorded.
    pub name: Option<String>,
    pub agency: String,
    pub address: Option<String>,
}

impl From<v1::DisclosureRecipient> for Recipient {
    fn from(message: v1::DisclosureRecipient) -> Self {
        let v1::DisclosureRecipient { name, agency, address } = message;
        Self { name: optional(name), agency, address: optional(address) }
    }
}

impl Recipient {
    fn to_text(&self) -> String {
        let name = self.name.as_ref().map(|name| format!("{name}, ")).unwrap_or_default();
        let address = self.address.as_ref().map(|address| format!(" ({address})")).unwrap_or_default();
        format!("{name}{}{address}", self.agency)
    }
}

/// An entry of the accounting: the fields of DHS Form 191, and where its evidence is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Entry {
    pub disclosed_at: String,
    pub to: Recipient,
    pub inquiry: String,
    pub subject: String,
    pub purpose: String,
    pub nature: String,
    pub given_by: Option<String>,
    pub system: String,
    pub component: String,
    pub condition: String,
    pub reference: Option<String>,
    pub origin: String,
    pub record: String,
    pub version: u64,
    pub entered_at: String,
    /// The audit group that the index refers to; absent for `audit-0`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    pub index: u64,
    pub receipt: String,
}

impl From<v1::DisclosureEntry> for Entry {
    fn from(message: v1::DisclosureEntry) -> Self {
        // No `..`, so that a new field must be handled here.
        let v1::DisclosureEntry {
            group,
            index,
            receipt,
            entered_at,
            disclosed_at,
            origin,
            inquiry,
            record,
            version,
            subject,
            to,
            given_by,
            purpose,
            nature,
            system,
            component,
            condition,
            reference,
        } = message;
        Self {
            disclosed_at,
            to: to.unwrap_or_default().into(),
            inquiry,
            subject,
            purpose,
            nature,
            given_by: optional(given_by),
            system,
            component,
            condition,
            reference: optional(reference),
            origin,
            record,
            version,
            entered_at,
            group: optional(group),
            index,
            receipt,
        }
    }
}

impl Entry {
    /// The entry as a paragraph.
    pub fn to_text(&self) -> String {
        let reference = self.reference.as_ref().map(|text| format!(" ({text})")).unwrap_or_default();
        let given = self.given_by.as_ref().map(|by| format!(", given by {by}")).unwrap_or_default();
        format!(
            "{}  {} to {}\n  of        {} (record {} v{} of {}, {})\n  for       {}, asked {}{given}; {}{reference}\n  \
             receipt   {} (event {}, {})",
            self.disclosed_at,
            self.nature,
            self.to.to_text(),
            self.subject,
            self.record,
            self.version,
            self.component,
            self.system,
            self.purpose,
            self.inquiry,
            self.condition,
            self.receipt,
            super::place_of(self.group.as_deref(), self.index),
            self.origin,
        )
    }

    /// The CSV column names.
    pub const CELLS: [&str; 19] = [
        "disclosed_at",
        "to_name",
        "to_agency",
        "to_address",
        "inquiry",
        "subject",
        "purpose",
        "nature",
        "given_by",
        "system",
        "component",
        "condition",
        "reference",
        "origin",
        "record",
        "version",
        "entered_at",
        "index",
        "receipt",
    ];

    /// The CSV cells, in column order.
    pub fn cells(&self) -> [String; 19] {
        let text = |text: &Option<String>| text.clone().unwrap_or_default();
        [
            self.disclosed_at.clone(),
            text(&self.to.name),
            self.to.agency.clone(),
            text(&self.to.address),
            self.inquiry.clone(),
            self.subject.clone(),
            self.purpose.clone(),
            self.nature.clone(),
            text(&self.given_by),
            self.system.clone(),
            self.component.clone(),
            self.condition.clone(),
            text(&self.reference),
            self.origin.clone(),
            self.record.clone(),
            self.version.to_string(),
            self.entered_at.clone(),
            super::place_of(self.group.as_deref(), self.index),
            self.receipt.clone(),
        ]
    }
}

/// Disclosures counted, for a report.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Report {
    pub since: Option<String>,
    pub until: Option<String>,
    pub disclosures: u64,
    /// The number of distinct records disclosed.
    pub records: usize,
    pub rows: Vec<Row>,
}

/// One row of a report.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Row {
    /// The month of the disclosures, as YYYY-MM.
    pub month: String,
    pub agency: String,
    pub component: String,
    pub origin: String,
    pub disclosures: u64,
}

impl Report {
    /// Counts entries.
    pub fn of(entries: &[Entry], since: Option<String>, until: Option<String>) -> Self {
        let mut rows: BTreeMap<[&str; 4], u64> = BTreeMap::new();
        for one in entries {
            let month = one.disclosed_at.get(..7).unwrap_or_default();
            *rows.entry([month, &one.to.agency, &one.component, &one.origin]).or_default() += 1;
        }
        let records: std::collections::BTreeSet<&str> = entries.iter().map(|one| one.record.as_str()).collect();
        let row = |([month, agency, component, origin], disclosures): ([&str; 4], u64)| Row {
            month: month.to_string(),
            agency: agency.to_string(),
            component: component.to_string(),
            origin: origin.to_string(),
            disclosures,
        };
        let (disclosures, records) = (entries.len() as u64, records.len());
        Self { since, until, disclosures, records, rows: rows.into_iter().map(row).collect() }
    }

    /// The CSV column names.
    pub const CELLS: [&str; 5] = ["month", "agency", "component", "origin", "disclosures"];

    /// The cells of each row.
    pub fn cells(&self) -> impl Iterator<Item = [String; 5]> {
        let cells = |row: &Row| {
            let Row { month, agency, component, origin, disclosures } = row.clone();
            [month, agency, component, origin, disclosures.to_string()]
        };
        self.rows.iter().map(cells)
    }

    /// The report as a table.
    pub fn to_text(&self) -> String {
        let mut lines = vec![format!("{} disclosures of {} records", self.disclosures, self.records)];
        let line = |row: &Row| {
            let Row { month, agency, component, origin, disclosures } = row;
            vec![
                month.clone(),
                format!("to {agency}"),
                format!("of {component}"),
                origin.clone(),
                disclosures.to_string(),
            ]
        };
        lines.extend(super::columns(&[], self.rows.iter().map(line)).lines().map(String::from));
        lines.join("\n")
    }
}

/// A disclosure case.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Case {
    pub id: String,
    pub stage: String,
    pub record: String,
    pub to: Recipient,
    pub inquiry: String,
    pub need: String,
    pub intended_use: String,
    pub authority: String,
    pub condition: Option<String>,
    pub reference: Option<String>,
    pub requested: Option<Stamp>,
    pub decided: Option<Stamp>,
    pub used: Option<Stamp>,
    /// The version that was disclosed.
    pub record_version: Option<u64>,
    pub version: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub audit: Option<AuditRef>,
}

impl Case {
    /// Converts a case from a response.
    pub fn new(message: v1::DisclosureCase, audit: Option<v1::AuditRef>) -> Self {
        let (condition, reference) = message.basis.map(|basis| (basis.condition, basis.reference)).unwrap_or_default();
        Self {
            id: message.id,
            stage: message.stage,
            record: message.record,
            to: message.to.unwrap_or_default().into(),
            inquiry: message.inquiry,
            need: message.need,
            intended_use: message.intended_use,
            authority: message.authority,
            condition: optional(condition),
            reference: optional(reference),
            requested: message.requested.map(Stamp::from),
            decided: message.decided.map(Stamp::from),
            used: message.used.map(Stamp::from),
            record_version: (message.record_version != 0).then_some(message.record_version),
            version: message.version,
            audit: audit.map(AuditRef::from),
        }
    }

    /// On one line, as lists show it.
    pub fn to_line(&self) -> String {
        format!("{}  {:<9} record {} to {}", self.id, self.stage, self.record, self.to.agency)
    }

    /// Line by line.
    pub fn to_text(&self) -> String {
        let by = |stamp: &Option<Stamp>| stamp.as_ref().map(|stamp| format!("{} by {}", stamp.at, user_of(stamp)));
        let basis = self.condition.as_ref().map(|condition| match &self.reference {
            Some(reference) => format!("{condition} ({reference})"),
            None => condition.clone(),
        });
        let lines = [
            ("Record", Some(self.record.clone())),
            ("To", Some(self.to.to_text())),
            ("Asked", Some(self.inquiry.clone())),
            ("Need", Some(self.need.clone())),
            ("Use", Some(self.intended_use.clone())),
            ("Authority", Some(self.authority.clone())),
            ("Condition", basis),
            ("Requested", by(&self.requested)),
            ("Decided", by(&self.decided)),
            ("Used", by(&self.used)),
        ];
        let lines = lines.into_iter().filter_map(|(label, value)| Some(format!("  {label:<10} {}", value?)));
        format!("{}  {}\n{}", self.id, self.stage.to_uppercase(), lines.collect::<Vec<_>>().join("\n"))
    }
}

fn user_of(stamp: &Stamp) -> &str {
    stamp.by.as_deref().unwrap_or("nobody")
}

/// A record that was disclosed by a case.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Disclosed {
    pub case: String,
    pub to: Recipient,
    pub record: Record,
    pub request_id: String,
}

impl Disclosed {
    /// Converts a record from a response.
    pub fn new(message: v1::DisclosedRecord, request_id: String) -> Self {
        let v1::DisclosedRecord { case, to, record } = message;
        Self { case, to: to.unwrap_or_default().into(), record: record.unwrap_or_default().into(), request_id }
    }

    /// The record and its recipient.
    pub fn to_text(&self) -> String {
        format!("For {}, and for nobody else:\n{}", self.to.to_text(), self.record.to_text())
    }
}

/// Whose views are recorded as disclosures.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Scope {
    pub everybody: bool,
    pub set: Option<Stamp>,
    pub version: u64,
}

impl From<v1::DisclosureScopeRecord> for Scope {
    fn from(message: v1::DisclosureScopeRecord) -> Self {
        Self { everybody: message.everybody, set: message.set.map(Stamp::from), version: message.version }
    }
}

impl Scope {
    /// Describes the scope in a sentence.
    pub fn to_text(&self) -> String {
        let viewers = if self.everybody { "everybody" } else { "viewers outside the department" };
        let set = self.set.as_ref().map(|set| format!(", set {} by {}", set.at, user_of(set))).unwrap_or_default();
        format!("The accounting is kept for {viewers}{set}.")
    }
}

/// Escapes a cell so that no spreadsheet treats it as a formula (threat T23). Text that starts like a formula, even
/// after white space, gets a leading apostrophe.
fn cell(text: &str) -> Cow<'_, str> {
    let first_char = text.trim_start_matches(|c: char| c.is_whitespace() || c.is_control()).chars().next();
    let formula = matches!(first_char, Some('=' | '+' | '-' | '@' | '＝' | '＋' | '－' | '＠'));
    // Some spreadsheets start a new cell at a tab or a line break.
    let blank = text.starts_with(['\t', '\r', '\n']);
    if formula || blank { Cow::Owned(format!("'{text}")) } else { Cow::Borrowed(text) }
}

/// Rows as CSV (RFC 4180), every cell in quotation marks.
pub fn csv<const N: usize>(rows: impl IntoIterator<Item = [String; N]>) -> Result<Vec<u8>, CliError> {
    let mut builder = csv::WriterBuilder::new();
    builder.quote_style(csv::QuoteStyle::Always).terminator(csv::Terminator::CRLF);
    let mut writer = builder.from_writer(Vec::new());
    let failed = |error: String| CliError::Failed(format!("CSV: {error}"));
    for row in rows {
        let cells = row.iter().map(|text| cell(text).into_owned());
        writer.write_record(cells).map_err(|error| failed(error.to_string()))?;
    }
    writer.into_inner().map_err(|error| failed(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(agency: &str, record: &str, at: &str) -> Entry {
        v1::DisclosureEntry {
            record: record.into(),
            disclosed_at: at.into(),
            component: "CBP".into(),
            origin: "automatic".into(),
            subject: "=HYPERLINK(\"http://x\")".into(),
            to: Some(v1::DisclosureRecipient { agency: agency.into(), ..Default::default() }),
            ..Default::default()
        }
        .into()
    }

    #[test]
    fn t23_no_cell_is_a_formula_and_every_text_round_trips() {
        let texts = [
            "=1+1",
            "+1",
            "-2+3",
            "@SUM(A1)",
            " =1",
            "\t=1",
            "\r=1",
            "\n@x",
            "\u{a0}=cmd|' /C calc'!A0",
            "＝1",
            "\t",
            "Ivan, \"Vanya\" Petrov\n=2",
            "O'Brien",
            "",
        ];
        let written = csv(texts.map(|text| [text.to_string(), "x".to_string()])).expect("writes");
        let mut reader = csv::ReaderBuilder::new().has_headers(false).from_reader(written.as_slice());
        let read: Vec<String> = reader.records().map(|row| row.expect("reads")[0].to_string()).collect();
        assert_eq!(read.len(), texts.len());
        for (text, read) in texts.iter().zip(&read) {
            assert_eq!(read.strip_prefix('\'').unwrap_or(read), *text);
            let first_char = read.trim_start().chars().next();
            assert!(!matches!(first_char, Some('=' | '+' | '-' | '@' | '＝')), "{read:?}");
        }
        assert_eq!(read.last().map(String::as_str), Some(""), "a harmless cell is not escaped");
    }

    #[test]
    fn a_report_counts_by_month_agency_and_component() {
        let entries = [
            entry("FBI", "a", "2026-11-01T00:00:00Z"),
            entry("FBI", "b", "2026-11-30T00:00:00Z"),
            entry("FBI", "a", "2026-12-01T00:00:00Z"),
            entry("DEA", "a", "2026-11-02T00:00:00Z"),
        ];
        let report = Report::of(&entries, None, None);
        assert_eq!((report.disclosures, report.records), (4, 2));
        let rows: Vec<_> =
            report.rows.iter().map(|row| (row.month.as_str(), row.agency.as_str(), row.disclosures)).collect();
        assert_eq!(rows, [("2026-11", "DEA", 1), ("2026-11", "FBI", 2), ("2026-12", "FBI", 1)]);
        assert!(report.to_text().starts_with("4 disclosures of 2 records\n2026-11  to DEA"));
        assert_eq!(entries[0].cells()[5], "=HYPERLINK(\"http://x\")");
        assert_eq!(Entry::CELLS[5], "subject");
    }
}
