//! Cases as text. Their JSON is the API's own.

mod lists;
mod party;
mod sheet;

use cli_base::text::wrapped;
use client::v1;
use serde::Serialize;

pub(super) use self::lists::page;
pub use self::lists::{list, queue, stops, timeline};
pub use self::party::{also_changed, parties};
pub use self::sheet::case;
use super::record::Change;

/// What a write did to a case.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Changed {
    #[serde(flatten)]
    pub change: Change,
    pub number: String,
    /// The record that `case redress correct` changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub record: Option<Change>,
}

impl Changed {
    /// A line for each write and warning.
    pub fn to_text(&self) -> String {
        let case = Change { id: format!("case {}", self.number), ..self.change.clone() };
        self.record.iter().chain([&case]).map(Change::to_text).collect::<Vec<_>>().join("\n")
    }
}

/// A letter, ready to print.
pub fn letter(letter: &v1::RedressLetter) -> String {
    let v1::RedressLetter { date, name, address, subject, paragraphs, agency, audit: _ } = letter;
    let body: Vec<String> = paragraphs.iter().map(|paragraph| wrapped(0, paragraph)).collect();
    let recipient = format!("{name}\n{address}");
    format!("{date}\n\n{}\n\n{subject}\n\nDear {name},\n\n{}\n{agency}", recipient.trim_end(), body.join("\n"))
}

/// The parts that are not empty.
pub(super) fn joined(parts: &[&str]) -> String {
    parts.iter().copied().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
}

/// A value after its label, or nothing.
pub(super) fn labelled(label: &str, value: &str) -> String {
    if value.is_empty() { String::new() } else { format!("{label} {value}") }
}

pub(super) fn when(holds: bool, text: &str) -> &str {
    if holds { text } else { "" }
}

fn waited(seconds: u64) -> String {
    match seconds {
        0..60 => format!("{seconds} s"),
        60..3_600 => format!("{} min", seconds / 60),
        _ => format!("{} h {} min", seconds / 3_600, seconds / 60 % 60),
    }
}

fn appraisal(seizure: &v1::SeizureDetails) -> String {
    match seizure.items.iter().filter(|item| item.value_usd.is_empty()).count() {
        0 => format!("USD {}", seizure.total_usd),
        all if all == seizure.items.len() => "not appraised".to_string(),
        some => format!("USD {}, and {some} not appraised", seizure.total_usd),
    }
}

fn details(case: &v1::CaseRecord) -> Option<&v1::case_details::Of> {
    case.details.as_ref()?.of.as_ref()
}
