//! What an import did, or would do.

use client::v1;
use lists::{ColumnReport, Rejection};
use model::records::source::ImportChange;
use serde::Serialize;

/// What an import did.
#[derive(Debug, Default, PartialEq, Serialize)]
pub struct Summary {
    pub source: String,
    pub read: u64,
    pub created: u64,
    pub updated: u64,
    pub unchanged: u64,
    pub removed: u64,
    pub rejected: u64,
    pub seconds: f64,
    /// Suspicious numbers in entries that were still imported.
    #[serde(skip_serializing_if = "is_zero")]
    pub warnings: u64,
    /// Rejected rows without a readable reference.
    #[serde(skip_serializing_if = "is_zero")]
    pub without_reference: u64,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rejections: Vec<Rejection>,
    /// How the columns of a table were understood.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub columns: Option<ColumnReport>,
    /// Warnings about the file as a whole, or about how it was read.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// Only where entries are removed, replaced or weakened.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub change: Option<Change>,
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// The entries that an import removes, replaces or weakens in its source.
#[derive(Debug, PartialEq, Serialize)]
pub struct Change {
    #[serde(flatten)]
    pub counts: ImportChange,
    pub large: bool,
    pub held: bool,
    pub examples: Vec<Example>,
}

#[derive(Debug, PartialEq, Serialize)]
pub struct Example {
    reference: String,
    change: String,
}

impl Change {
    /// None if the import removes, replaces and weakens nothing.
    pub fn of(preview: &v1::PreviewResponse) -> Option<Self> {
        let counts = preview.change.map(ImportChange::from).filter(|counts| counts.harmed > 0)?;
        let example = |it: &v1::PreviewExample| Example { reference: it.source_ref.clone(), change: it.change.clone() };
        Some(Self {
            counts,
            large: counts.is_large(),
            held: !preview.held.is_empty(),
            examples: preview.examples.iter().map(example).collect(),
        })
    }

    /// The first affected entries.
    pub fn examples_text(&self) -> String {
        let mut examples: Vec<String> =
            self.examples.iter().map(|it| format!("{} {}", it.reference, it.change)).collect();
        examples.sort();
        let more = self.counts.harmed.saturating_sub(examples.len() as u64);
        examples.extend((more > 0).then(|| format!("{more} not shown")));
        format!("entries: {}", examples.join(", "))
    }
}

impl Summary {
    pub fn to_text(&self) -> String {
        let Self { source, read, created, updated, unchanged, removed, rejected, seconds, .. } = self;
        let unnamed = match self.without_reference {
            0 => String::new(),
            n => format!(" ({n} of them without a readable reference: their existing records could not be kept)"),
        };
        let warned = match self.warnings {
            0 => String::new(),
            n => format!(", {n} warnings"),
        };
        format!(
            "{source}: {read} entries read in {seconds:.1} s: {created} created, {updated} updated, {unchanged} \
             unchanged, {removed} removed, {rejected} rejected{unnamed}{warned}"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_summary_has_the_documented_json_form() {
        let summary = Summary { source: "csv".into(), read: 2, created: 2, seconds: 0.5, ..Summary::default() };
        assert_eq!(
            cli_base::output::json(&summary).expect("encodes"),
            r#"{"source":"csv","read":2,"created":2,"updated":0,"unchanged":0,"removed":0,"rejected":0,"seconds":0.5}"#
        );
    }
}
