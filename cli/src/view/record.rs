//! A lookout with its id, version and where it came from; lists of them; outcomes of changes.

use std::fmt::Write;

use batch::answer::{AuditRef, Warning};
use cli_base::text::optional;
use client::v1;
use model::audit::event::ChangeKind;
use serde::Serialize;

use super::lookout::Lookout;

/// The metadata common to all kinds of record.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Head {
    pub id: String,
    pub version: u64,
    pub state: String,
    pub owner: String,
    pub level: String,
    /// Labels that control who may see it, in addition to its level.
    pub labels: Vec<String>,
    pub source: Option<String>,
    pub source_ref: Option<String>,
    pub created_at: String,
    pub created_by: String,
    pub updated_at: String,
    pub updated_by: String,
}

/// Splits a record's message into the common header and the fields specific to its kind.
macro_rules! headed {
    ($message:ident, $value:expr, $($own:ident),+) => {{
        // No `..`, so that a new field must be handled here.
        let v1::$message {
            id, version, state, owner, level, labels, source, source_ref, created_at, created_by, updated_at, updated_by,
            $($own),+
        } = $value;
        let (source, source_ref) = (optional(source), optional(source_ref));
        let head = Head {
            id, version, state, owner, level, labels, source, source_ref, created_at, created_by, updated_at, updated_by,
        };
        (head, $($own),+)
    }};
}
pub(super) use headed;

impl Head {
    /// The metadata lines that are printed below a record's name.
    pub fn to_text(&self) -> String {
        let mut text = format!("  {:<14} {} version {} ({})\n", "Record", self.id, self.version, self.state);
        if let Some(source) = &self.source {
            let _ = writeln!(text, "  {:<14} {source} {}", "List", self.source_ref.as_deref().unwrap_or_default());
        }
        let labels: String = self.labels.iter().map(|label| format!(", {label}")).collect();
        let _ = writeln!(text, "  {:<14} {} (level {}{labels})", "Owner", self.owner, self.level);
        let _ = writeln!(text, "  {:<14} {} by {}", "Created", self.created_at, self.created_by);
        let _ = writeln!(text, "  {:<14} {} by {}", "Updated", self.updated_at, self.updated_by);
        text
    }
}

/// A lookout as a record.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Record {
    #[serde(flatten)]
    pub head: Head,
    /// Absent for lookouts that were stored before lookouts had a life cycle.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub life: Option<Life>,
    pub lookout: Lookout,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub audit: Option<AuditRef>,
}

impl From<v1::LookoutRecord> for Record {
    fn from(message: v1::LookoutRecord) -> Self {
        let (head, life, lookout, audit) = headed!(LookoutRecord, message, life, lookout, audit);
        let (life, audit) = (life.map(Life::from), audit.map(AuditRef::from));
        Self { head, life, lookout: lookout.unwrap_or_default().into(), audit }
    }
}

/// A lookout's life cycle: whether primary inspection shows it, who approved it, and any request for its removal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Life {
    pub stage: String,
    pub since: String,
    /// When its time on primary ends.
    pub until: Option<String>,
    pub approved_by: Option<String>,
    pub approved_at: Option<String>,
    /// The user who marked the lookout's purpose as fulfilled.
    pub satisfied_by: Option<String>,
    pub satisfied_at: Option<String>,
    pub removal_requested_by: Option<String>,
    pub removal_requested_at: Option<String>,
    pub written_by: String,
    /// How the lookout was entered: `online` or `interface`.
    pub came: String,
    /// The matters for which it is under legal hold.
    pub holds: Vec<String>,
}

impl From<v1::Life> for Life {
    fn from(message: v1::Life) -> Self {
        Self {
            stage: message.stage,
            since: message.since,
            until: optional(message.until),
            approved_by: optional(message.approved_by),
            approved_at: optional(message.approved_at),
            satisfied_by: optional(message.satisfied_by),
            satisfied_at: optional(message.satisfied_at),
            removal_requested_by: optional(message.removal_requested_by),
            removal_requested_at: optional(message.removal_requested_at),
            written_by: message.written_by,
            came: message.came,
            holds: message.holds,
        }
    }
}

impl Life {
    fn write(&self, text: &mut String) {
        let until = self.until.as_ref().map(|until| format!(", until {until}")).unwrap_or_default();
        let _ = writeln!(text, "  {:<14} {} since {}{until}", "Primary", self.stage, self.since);
        for (label, by, at) in [
            ("Approved", &self.approved_by, &self.approved_at),
            ("Satisfied", &self.satisfied_by, &self.satisfied_at),
            ("Removal", &self.removal_requested_by, &self.removal_requested_at),
        ] {
            if let Some((by, at)) = by.as_ref().zip(at.as_ref()) {
                let prefix = if label == "Removal" { "requested " } else { "" };
                let _ = writeln!(text, "  {label:<14} {prefix}{at} by {by}");
            }
        }
        if !self.holds.is_empty() {
            let _ = writeln!(text, "  {:<14} {}", "Legal holds", self.holds.join(", "));
        }
    }
}

impl Record {
    /// The record line by line.
    pub fn to_text(&self) -> String {
        let mut text = format!("{}\n{}", self.lookout.display_name(), self.head.to_text());
        if let Some(life) = &self.life {
            life.write(&mut text);
        }
        text.push_str(&self.lookout.to_text());
        text
    }

    /// The record on one line, as lists show it.
    pub fn to_line(&self) -> String {
        let Head { id, version, state, source, source_ref, .. } = &self.head;
        let (source, reference) = (source.as_deref().unwrap_or("-"), source_ref.as_deref().unwrap_or("-"));
        let (action, name) = (&self.lookout.action, self.lookout.display_name());
        let stage = self.life.as_ref().map_or(state, |life| &life.stage);
        format!("{id}  v{version:<3} {stage:<11} {source} {reference}  {action:<20} {name}")
    }
}

/// One page of lookouts.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Page {
    pub lookouts: Vec<Record>,
    pub next_page_token: Option<String>,
    pub audit: Option<AuditRef>,
}

impl From<v1::ListLookoutsResponse> for Page {
    fn from(message: v1::ListLookoutsResponse) -> Self {
        let v1::ListLookoutsResponse { lookouts, next_page_token, audit } = message;
        Self {
            lookouts: lookouts.into_iter().map(Record::from).collect(),
            next_page_token: optional(next_page_token),
            audit: audit.map(AuditRef::from),
        }
    }
}

impl Page {
    /// A line for each record, and how to get the next page.
    pub fn to_text(&self) -> String {
        let mut lines: Vec<String> = self.lookouts.iter().map(Record::to_line).collect();
        match &self.next_page_token {
            Some(token) => lines.push(format!("More: --page-token {token} (or --all)")),
            None if lines.is_empty() => lines.push("No lookouts.".to_string()),
            None => {}
        }
        lines.join("\n")
    }
}

/// One page of a record's versions, newest first.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Versions<T> {
    pub versions: Vec<T>,
    pub next_before_version: Option<u64>,
    pub audit: Option<AuditRef>,
}

impl<T> Versions<T> {
    /// The versions in a response, and the version before which the next page starts.
    pub fn new<M>(versions: Vec<M>, next_before_version: u64, audit: Option<v1::AuditRef>) -> Self
    where
        T: From<M>,
    {
        Self {
            versions: versions.into_iter().map(T::from).collect(),
            next_before_version: (next_before_version > 0).then_some(next_before_version),
            audit: audit.map(AuditRef::from),
        }
    }

    /// Lists the versions. `or` describes another way to get more, if the command has one.
    pub fn to_text(&self, text: impl Fn(&T) -> String, or: &str) -> String {
        let mut parts: Vec<String> = self.versions.iter().map(text).collect();
        if let Some(before) = self.next_before_version {
            parts.push(format!("More: --before-version {before}{or}"));
        }
        parts.join("\n")
    }
}

/// What a write did.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Change {
    pub id: String,
    pub version: u64,
    pub change: String,
    pub request_id: String,
    /// Warnings about the written content; omitted if empty.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
}

impl Change {
    /// The outcome of the write with this request id.
    pub fn new(message: v1::ChangeResponse, request_id: String) -> Self {
        let v1::ChangeResponse { id, version, change, warnings } = message;
        let warnings = warnings.into_iter().map(Warning::from).collect();
        Self { id, version, change, request_id, warnings }
    }

    /// The outcome on one line, and one for each warning.
    pub fn to_text(&self) -> String {
        let mut lines = vec![format!("{} {} version {}", self.change, self.id, self.version)];
        lines.extend(self.warnings.iter().map(Warning::to_line));
        lines.join("\n")
    }
}

/// The outcome of a removal request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Removal {
    #[serde(flatten)]
    pub change: Change,
    /// Whether it is removed, or another person must still agree.
    pub state: &'static str,
}

impl Removal {
    /// Derives the outcome from the change.
    pub fn new(change: Change) -> Self {
        let is_removed = change.change == ChangeKind::Removed.code();
        let state = if is_removed { ChangeKind::Removed } else { ChangeKind::RemovalRequested };
        Self { change, state: state.code() }
    }
}
