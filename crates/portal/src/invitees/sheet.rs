//! Reads a spreadsheet of new users, and writes the one with their invitations.

use std::collections::BTreeMap;

use client::ClientError;
use model::access::proposal::ACCOUNTS_MAX;
use model::base::time::UnixMillis;
use table::{
    Field, Input, Kind, Options, OutputFormat, ProblemKind, Purpose, Row, Schema, Table, Value, Writer, fields,
};

use super::{Existing, Invitee};

const FIELDS: &[Field] = &[
    Field::new("user", Kind::Reference, "user name|user id|login|account|account id").or_else("id"),
    Field::new("role", Kind::Code, "job"),
    Field::new("port", Kind::Code, "ports|port code|station|stations").many(),
    fields::NAME,
    fields::GIVEN_NAME,
    fields::MIDDLE_NAME,
    fields::FAMILY_NAME,
    Field::new("contact", Kind::Line, "email|email address|phone|telephone|mobile").many(),
    Field::new("badge", Kind::Code, "badge no"),
    Field::new("agency", Kind::Code, ""),
    Field::new("control_officer", Kind::Code, ""),
    Field::new("supervisor", Kind::Code, "supervisors").many(),
    Field::new("category", Kind::Keyword, ""),
    Field::new("dataset", Kind::Code, "datasets").many(),
    Field::new("certificate", Kind::Line, "certificates").many(),
    Field::new("investigation", Kind::Keyword, "investigation kind|investigation type"),
    Field::new("investigated", Kind::Date, "investigation date|investigation completed"),
    Field::new("course", Kind::Date, "course date|course passed"),
    Field::new("ncic", Kind::Date, "ncic date|ncic passed"),
    Field::new("nationality", Kind::Keyword, ""),
    Field::new("justification", Kind::Text, "need to know"),
];

/// Every row of a file.
#[derive(Debug)]
pub struct Sheet {
    /// Each with its row, as a spreadsheet numbers it.
    pub invitees: Vec<(u64, Invitee)>,
    pub warnings: Vec<String>,
}

/// Why a file is refused as a whole.
#[derive(Debug, thiserror::Error)]
pub enum SheetError {
    #[error(transparent)]
    Table(#[from] table::Error),
    #[error("lacks the column `{0}`")]
    MissingColumn(&'static str),
    #[error("has {0} rows of users; a file needs 1 to {ACCOUNTS_MAX}")]
    Rows(u64),
    /// The problems of the rows. Each names its row and column.
    #[error("has errors, so nobody was invited:\n  {}", .0.join("\n  "))]
    Problems(Vec<String>),
}

/// Reads all rows or none. `defaults` fills empty cells and missing columns.
pub fn read(
    input: &Input,
    options: &Options,
    defaults: &Invitee,
    existing: &Existing,
    now: UnixMillis,
) -> Result<Sheet, SheetError> {
    let table = Table::open(input, Schema { fields: FIELDS, purpose: Purpose::Storing }, options)?;
    for (column, is_needed) in [("user", true), ("role", defaults.role.is_empty())] {
        if is_needed && !table.has(column) {
            return Err(SheetError::MissingColumn(column));
        }
    }
    if !(1..=ACCOUNTS_MAX as u64).contains(&table.row_count()) {
        return Err(SheetError::Rows(table.row_count()));
    }
    let stated = ["investigated", "course", "nationality"].map(|column| table.has(column).then_some(column));
    let mut sheet = Sheet { invitees: Vec::new(), warnings: table.warnings() };
    let (mut problems, mut first_rows) = (Vec::new(), BTreeMap::new());
    for row in table {
        let row = row?;
        let (number, invitee) = (row.number, invitee_of(&row, defaults));
        let mut found = problems_of(&row, &invitee, stated, now);
        if row.fault.is_none() {
            found.extend(existing.problems(&invitee).into_iter().map(|it| format!("{}: {}", it.field, it.reason)));
        }
        let first = *first_rows.entry(invitee.user.clone()).or_insert(number);
        if first != number && !invitee.user.is_empty() {
            found.push(format!("user: is also in row {first}"));
        }
        problems.extend(found.into_iter().map(|problem| format!("row {number}: {problem}")));
        sheet.warnings.extend(warnings_of(&row).map(|warning| format!("row {number}: {warning}")));
        sheet.invitees.push((number, invitee));
    }
    if problems.is_empty() { Ok(sheet) } else { Err(SheetError::Problems(problems)) }
}

fn invitee_of(row: &Row, defaults: &Invitee) -> Invitee {
    let one = |field: &str, default: &str| match row.values(field) {
        [] => default.to_string(),
        values => values.join(", "),
    };
    let many = |values: Vec<String>, default: &[String]| if values.is_empty() { default.to_vec() } else { values };
    let codes = |field: &str, default: &[String]| {
        let pieces = row.values(field).iter().flat_map(|cell| cell.split(',')).map(str::trim);
        many(pieces.filter(|piece| !piece.is_empty()).map(String::from).collect(), default)
    };
    Invitee {
        user: one("user", ""),
        role: one("role", &defaults.role),
        ports: codes("port", &defaults.ports),
        name: one("name", ""),
        contact: one("contact", ""),
        badge: one("badge", ""),
        agency: one("agency", &defaults.agency),
        control_officer: one("control_officer", &defaults.control_officer),
        supervisors: codes("supervisor", &defaults.supervisors),
        category: one("category", &defaults.category),
        datasets: codes("dataset", &defaults.datasets),
        certificates: row.values("certificate").to_vec(),
        investigation: one("investigation", &defaults.investigation),
        investigated: one("investigated", &defaults.investigated),
        course: one("course", &defaults.course),
        ncic: one("ncic", &defaults.ncic),
        nationality: one("nationality", &defaults.nationality),
        justification: one("justification", &defaults.justification),
    }
}

/// The problems of a row. `stated` names the eligibility columns (`investigated`, `course`, `nationality`) that the
/// file has.
fn problems_of(row: &Row, invitee: &Invitee, stated: [Option<&str>; 3], now: UnixMillis) -> Vec<String> {
    if let Some(fault) = row.fault {
        return vec![fault.to_string()];
    }
    let unread = Vec::from_iter(row.problems.iter().filter(|it| it.kind != ProblemKind::Repaired));
    let mut invalid = Vec::from_iter(invitee.problems(now).into_iter().map(|it| (it.field, it.reason)));
    // An empty value defaults to an attestation. If the file has the column, an empty cell or a placeholder such as
    // `tbd` is therefore an error.
    for (column, value) in stated.into_iter().zip([&invitee.investigated, &invitee.course, &invitee.nationality]) {
        if let Some(column) = column.filter(|_| value.is_empty()) {
            let values = match column {
                "investigated" => "a date or attested",
                "course" => "a date, attested or none",
                _ => "national or foreign-service",
            };
            invalid.push((column.to_string(), format!("has no value; write {values}")));
        }
    }
    invalid.retain(|(column, _)| unread.iter().all(|it| it.column != *column));
    let invalid = invalid.into_iter().map(|(column, reason)| format!("{column}: {reason}"));
    unread.iter().map(ToString::to_string).chain(invalid).collect()
}

fn warnings_of(row: &Row) -> impl Iterator<Item = String> {
    let is_short = |port: &&String| port.len() == 3 && port.bytes().all(|byte| byte.is_ascii_digit());
    let ports = row.values("port").iter().filter(is_short);
    let repaired = row.problems.iter().filter(|it| it.kind == ProblemKind::Repaired).map(ToString::to_string);
    repaired.chain(ports.map(|port| format!("port: a spreadsheet may have removed a zero before {port}")))
}

impl Sheet {
    /// The row that a node's refusal of the proposal is about.
    pub fn row_of(&self, error: &ClientError) -> Option<u64> {
        let text = error.to_string();
        let is_named = |at: usize, invitee: &Invitee| {
            text.contains(&format!("accounts[{at}]")) || text.contains(&format!("(account {})", invitee.user))
        };
        self.invitees.iter().enumerate().find(|(at, (_, invitee))| is_named(*at, invitee)).map(|(_, (row, _))| *row)
    }
}

/// A table of users with their invitation links or secrets. `title` is the heading of that last column. Cells are
/// escaped so that a spreadsheet never reads one as a formula.
pub fn links_file<'a>(
    format: OutputFormat,
    title: &str,
    rows: impl IntoIterator<Item = (&'a Invitee, &'a str)>,
) -> Result<Vec<u8>, table::Error> {
    let columns = [("user", 16), ("name", 28), ("contact", 32), (title, 110)];
    let mut writer = Writer::new(Vec::new(), format, &columns.map(|(title, width)| (title.to_string(), width)))?;
    for (invitee, link) in rows {
        writer.push([invitee.user.as_str(), invitee.name.as_str(), invitee.contact.as_str(), link].map(Value::Text))?;
    }
    writer.finish()
}
