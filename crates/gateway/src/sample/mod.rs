//! Finds the faults of a partner's sample file for `portcullis partner test --sample`, without I/O or a clock.

mod items;
mod manifests;
#[cfg(test)]
mod sample_test;

use arrivals::Kind;
use model::access::interface::Setting;
use model::base::error::Invalid;
use model::base::time::UnixMillis;
use proto::convert::interfaces::declaration_from;
use proto::v1;
use serde::Serialize;

use crate::format::Format;
use crate::link::one_line;
use crate::wire::Wire;

/// What a sample holds, and what is wrong with it.
#[derive(Debug, Default, Serialize)]
pub struct Report {
    /// How many items, travellers or replies could be read. Some of them may have faults.
    pub read: usize,
    /// How a reply to a query is understood.
    pub meaning: Option<String>,
    pub faults: Vec<Flaw>,
    /// What is accepted, but may not be what the sender meant.
    pub warnings: Vec<Flaw>,
}

/// One fault or warning.
#[derive(Debug, Serialize)]
pub struct Flaw {
    /// The row, line or position of the item or traveller, from 1. None if it concerns the whole file.
    pub row: Option<u64>,
    /// Empty if it concerns no single field.
    pub field: String,
    pub cause: String,
}

impl Flaw {
    fn new(row: Option<u64>, field: &str, cause: impl ToString) -> Self {
        Self { row, field: one_line(field), cause: one_line(&cause.to_string()) }
    }

    fn of_file(cause: impl ToString) -> Self {
        Self::new(None, "", cause)
    }

    fn of(row: Option<u64>, error: Invalid) -> Self {
        Self::new(row, &error.field, error.reason)
    }

    /// Splits a reason of the form `row 3: field: cause`, in which row and field are optional.
    fn of_reason(reason: &str) -> Self {
        let numbered = reason.strip_prefix("row ").and_then(|rest| rest.split_once(": "));
        let numbered = numbered.and_then(|(number, rest)| Some((Some(number.parse::<u64>().ok()?), rest)));
        let (row, rest) = numbered.unwrap_or((None, reason));
        let (field, cause) = rest.split_once(": ").unwrap_or(("", rest));
        Self::new(row, field, cause)
    }
}

/// The size limit of a sample in any format.
pub const BYTES_MAX: usize = arrivals::BYTES_MAX;

/// Checks a message that a partner would send over an interface. Fails if the interface takes no such message.
pub fn check(interface: &v1::Interface, message: &[u8], now: UnixMillis) -> Result<Report, Invalid> {
    let declaration = declaration_from(interface.clone())?;
    if declaration.inbound.is_empty() {
        return Err(Invalid::new("inbound", "is empty, so the partner sends no files".into()));
    }
    let wire = Wire::named(declaration.code(Setting::Format));
    let mut report = Report::default();
    match wire.ok_or_else(|| Invalid::new("format", "is unknown".into()))? {
        Wire::Items(Format::Edifact) => manifests::check_edifact(&mut report, message),
        Wire::Enoad => manifests::check_notice(&mut report, Kind::Enoad, message, now),
        Wire::Eapis => manifests::check_notice(&mut report, Kind::Eapis, message, now),
        wire @ (Wire::Items(_) | Wire::NistItl) => match wire.decode(&interface.inbound, message) {
            Ok(decoded) => items::check(&mut report, &declaration, decoded, now),
            Err(error) => report.faults.push(Flaw::of_file(error)),
        },
    }
    report.faults.sort_by_key(|it| it.row);
    Ok(report)
}

/// Checks a reply in Nlets' XML. `settings` is the text of the secret `NAME.nlets`, which says what statuses of a
/// licence or registration are in order. Fails if that text is unusable.
pub fn check_reply(settings: Option<&str>, reply: &[u8]) -> Result<Report, Invalid> {
    let sender = settings.map(nlets::Sender::parse).transpose();
    let sender = sender.map_err(|error| Invalid::new("settings", error.to_string()))?.unwrap_or_default();
    let mut report = Report::default();
    match nlets::check_sample(&sender, reply) {
        Ok(meaning) => (report.read, report.meaning) = (1, Some(meaning)),
        Err(nlets::Error::Field { field, cause }) => report.faults.push(Flaw::new(None, field, cause)),
        Err(error) => report.faults.push(Flaw::of_file(error)),
    }
    if settings.is_none() && !report.faults.is_empty() {
        let cause = "without the interface's settings, no status of a licence or registration counts as in order";
        report.warnings.push(Flaw::of_file(cause));
    }
    Ok(report)
}
