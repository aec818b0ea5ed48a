//! A decrypted audit event.

use std::fmt::Write;

use cli_base::text::optional;
use client::v1;
use serde::Serialize;

use super::place_of;

/// An event of the audit log.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Event {
    /// The audit group that the index refers to; absent for `audit-0`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    pub index: u64,
    pub recorded_at: String,
    pub at: String,
    pub kind: String,
    pub verdict: String,
    pub code: Option<String>,
    pub id: String,
    pub node: u64,
    pub port: String,
    pub user: String,
    pub agency: String,
    pub purpose: String,
    pub answer_sha256: Option<String>,
    pub changes: Vec<ChangedRecord>,
    pub released_by: String,
    pub source: Option<String>,
    pub receipt: String,
    pub terms: Vec<Term>,
    pub results: Vec<Found>,
    /// Other records that the answer showed; omitted if empty.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub records_shown: Vec<String>,
    /// The event ids of the primary queries that it showed; omitted if empty.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub queries_shown: Vec<String>,
    /// Matching records that the caller was not allowed to see, limited to those that the reader may see; omitted if
    /// empty.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub denied: Vec<Denied>,
    pub text: Option<String>,
    /// The version of the matching policies that produced the answer.
    pub policy_version: Option<u64>,
    /// The session's id in the audit log.
    pub session: Option<String>,
    /// The event's number within its session.
    pub session_sequence: Option<u64>,
    /// The event's number within its port.
    pub port_sequence: Option<u64>,
    pub category: Option<String>,
    pub function: Option<String>,
    /// The digest of the access policies that were applied.
    pub policies_sha256: Option<String>,
    pub decided_on: Option<DecidedOn>,
    /// Microseconds from the request's arrival to its event.
    pub micros: u64,
    pub answer_bytes: u64,
    /// Where the request came from.
    pub address: Option<String>,
    /// FROM/TO of the temporary assignment that allowed the request.
    pub transaction: Option<String>,
    /// The query and its results were destroyed at the end of their retention period; omitted if false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub payload_destroyed: bool,
}

/// The versions of the directory, the user's profile and the agreement on which an access decision was based.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct DecidedOn {
    pub directory_index: u64,
    pub profile_version: u64,
    pub agreement_version: u64,
}

/// A changed record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ChangedRecord {
    pub id: String,
    pub version: u64,
    pub change: String,
}

/// One field of a query.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Term {
    pub field: String,
    pub value: String,
}

/// One record in the results.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Found {
    pub id: String,
    pub version: u64,
    pub score: f64,
    /// The hit was marked as overridden; omitted if false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub overridden: bool,
    /// The caller may not read the lookout, and was shown only the fields that a lane needs; omitted if false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub minimal: bool,
    /// It was shown only as a possible match; present only then.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub possible: bool,
}

/// One record that was denied.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Denied {
    pub id: String,
    pub version: u64,
    pub score: f64,
    /// The code of the rule that hides it.
    pub code: String,
}

impl From<v1::AuditEvent> for Event {
    fn from(message: v1::AuditEvent) -> Self {
        let v1::AuditEvent {
            group,
            index,
            recorded_at,
            at,
            kind,
            verdict,
            code,
            id,
            node,
            port,
            user,
            agency,
            purpose,
            answer_sha256,
            changes,
            released_by,
            source,
            receipt,
            terms,
            results,
            records_shown,
            queries_shown,
            denied,
            text,
            policy_version,
            session,
            session_sequence,
            port_sequence,
            category,
            function,
            policies_sha256,
            decided_on,
            micros,
            answer_bytes,
            address,
            transaction,
            payload_destroyed,
        } = message;
        let changes =
            changes.into_iter().map(|v1::AuditChange { id, version, change }| ChangedRecord { id, version, change });
        let terms = terms.into_iter().map(|v1::AuditTerm { field, value }| Term { field, value });
        let results =
            results.into_iter().map(|v1::AuditResult { id, version, score, overridden, minimal, possible }| Found {
                id,
                version,
                score,
                overridden,
                minimal,
                possible,
            });
        let denied = denied.into_iter();
        let denied = denied.map(|v1::AuditDenied { id, version, score, code }| Denied { id, version, score, code });
        Self {
            group: optional(group),
            index,
            recorded_at,
            at,
            kind,
            verdict,
            code: optional(code),
            id,
            node,
            port,
            user,
            agency,
            purpose,
            answer_sha256: optional(answer_sha256),
            changes: changes.collect(),
            released_by,
            source: optional(source),
            receipt,
            terms: terms.collect(),
            results: results.collect(),
            records_shown,
            queries_shown,
            denied: denied.collect(),
            text: optional(text),
            policy_version,
            session: optional(session),
            session_sequence,
            port_sequence,
            category: optional(category),
            function: optional(function),
            policies_sha256: optional(policies_sha256),
            decided_on: decided_on.map(|on| DecidedOn {
                directory_index: on.directory_index,
                profile_version: on.profile_version,
                agreement_version: on.agreement_version,
            }),
            micros,
            answer_bytes,
            address: optional(address),
            transaction: optional(transaction),
            payload_destroyed,
        }
    }
}

impl Event {
    /// The event's position in the audit log.
    pub fn place(&self) -> String {
        place_of(self.group.as_deref(), self.index)
    }

    /// Who, when, where and why on one line, followed by the query and its outcome.
    pub fn to_text(&self) -> String {
        let code = self.code.as_ref().map(|code| format!(" ({code})")).unwrap_or_default();
        let mut text = format!(
            "{:>8}  {}  {} {}{code}  {} of {} at {} for {} (node {}, {})",
            self.place(),
            self.recorded_at,
            self.kind,
            self.verdict,
            self.user,
            self.agency,
            self.port,
            self.purpose,
            self.node,
            self.released_by
        );
        if !self.terms.is_empty() {
            // A machine readable zone has line breaks, and a value must not close its quotes and pass for two values.
            let value = |term: &Term| term.value.replace(['\r', '\n'], " ").replace('`', r"\u{60}");
            let terms: Vec<String> =
                self.terms.iter().map(|term| format!("{}=`{}`", term.field, value(term))).collect();
            let _ = write!(text, "\n          asked   {}", terms.join(" "));
        }
        if self.payload_destroyed {
            text.push_str("\n          payload destroyed after its retention period");
        } else if self.kind == "query" || !self.results.is_empty() {
            let _ = write!(text, "\n          found   {}", found(&self.results));
        }
        for (what, ids) in [("records", &self.records_shown), ("queries", &self.queries_shown)] {
            if !ids.is_empty() {
                let _ = write!(text, "\n          shown   {what} {}", ids.join(", "));
            }
        }
        if !self.denied.is_empty() {
            let denied = |it: &Denied| format!("{} v{}{} ({})", it.id, it.version, scored(it.score), it.code);
            let denied: Vec<String> = self.denied.iter().map(denied).collect();
            let _ = write!(text, "\n          denied  {}", denied.join(", "));
        }
        if let Some(source) = &self.source {
            let _ = write!(text, "\n          list    {source}");
        }
        match self.changes.as_slice() {
            [] => {}
            [one] => {
                let _ = write!(text, "\n          change  {} {} v{}", one.change, one.id, one.version);
            }
            more => {
                let _ = write!(text, "\n          change  {} records", more.len());
            }
        }
        if let Some(words) = &self.text {
            // Signed text has a line for each field.
            let _ = write!(text, "\n          text    {}", words.trim_end().replace('\n', "\n                  "));
        }
        text
    }
}

/// A score preceded by a space, or nothing if there is no score.
fn scored(score: f64) -> String {
    match score {
        0.0 => String::new(),
        // A score is never 1, so it must not be rounded up to 1.
        score if score >= 0.995 => format!(" {:.3}", (score * 1_000.0).floor() / 1_000.0),
        score => format!(" {score:.2}"),
    }
}

/// The first records found, with their scores where they have one, and how many more there are.
fn found(results: &[Found]) -> String {
    const SHOWN: usize = 5;
    let show = |Found { id, version, score, overridden, minimal, possible }: &Found| {
        let (mark, part) = (if *overridden { " overridden" } else { "" }, if *minimal { " in part" } else { "" });
        // A result that was read from the audit log has no version.
        let version = if *version == 0 { String::new() } else { format!(" v{version}") };
        let band = if *possible { " possible" } else { "" };
        format!("{id}{version}{}{band}{mark}{part}", scored(*score))
    };
    let shown: Vec<String> = results.iter().take(SHOWN).map(show).collect();
    match results.len() {
        0 => "nothing".to_string(),
        n if n > SHOWN => format!("{} and {} more", shown.join(", "), n - SHOWN),
        _ => shown.join(", "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_shows_the_caller_and_the_query() {
        let event = Event::from(v1::AuditEvent {
            index: 7,
            recorded_at: "2026-01-02T03:04:05.678Z".into(),
            kind: "query".into(),
            verdict: "answered".into(),
            user: "officer".into(),
            agency: "CBP".into(),
            port: "2404".into(),
            purpose: "primary".into(),
            node: 2,
            released_by: "quorum".into(),
            terms: vec![v1::AuditTerm { field: "name".into(), value: "Ivan".into() }],
            ..v1::AuditEvent::default()
        });
        let text = event.to_text();
        assert!(text.contains("query answered  officer of CBP at 2404 for primary (node 2, quorum)"), "{text}");
        assert!(text.contains("asked   name=`Ivan`") && text.contains("found   nothing"), "{text}");
        let destroyed = Event { payload_destroyed: true, terms: Vec::new(), ..event.clone() };
        let text = destroyed.to_text();
        assert!(text.ends_with("\n          payload destroyed after its retention period"), "{text}");
        let hit = |overridden, minimal| Found {
            id: "0a".into(),
            version: 1,
            score: 0.9,
            overridden,
            minimal,
            possible: false,
        };
        assert_eq!(found(&[hit(false, false), hit(true, true)]), "0a v1 0.90, 0a v1 0.90 overridden in part");
        let denied = vec![Denied { id: "0b".into(), version: 2, score: 1.0, code: "L4".into() }];
        let text = Event { denied, ..event }.to_text();
        assert!(text.contains("\n          found   nothing\n          denied  0b v2 1.000 (L4)"), "{text}");
    }
}
