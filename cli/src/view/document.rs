//! Travel documents with their ids and versions, and the status of a presented document.

use std::fmt::Write;

use batch::answer::{AuditRef, DocumentCheck, Warning};
use cli_base::text::optional;
use client::v1;
use serde::{Deserialize, Serialize};

use super::lookout::part;

part!(
    /// A travel document. What its issuer did not state is empty.
    TravelDocument {
        kind: String,
        number: String,
        country: String,
        names: Vec<String>,
        nationality: String,
        birth_date: String,
        sex: String,
        issued: String,
        expires: String,
        status: String,
        status_since: String,
        reported_by: String,
        visa_class: String,
        visa_entries: String,
    }
);

/// A document as a record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Record {
    pub id: String,
    pub version: u64,
    pub state: String,
    pub owner: String,
    /// The feed that supplied it.
    pub source: Option<String>,
    pub source_ref: Option<String>,
    pub created_at: String,
    pub created_by: String,
    pub updated_at: String,
    pub updated_by: String,
    pub document: TravelDocument,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub audit: Option<AuditRef>,
}

impl From<v1::TravelDocumentRecord> for Record {
    fn from(message: v1::TravelDocumentRecord) -> Self {
        let v1::TravelDocumentRecord {
            id,
            version,
            state,
            owner,
            source,
            source_ref,
            created_at,
            created_by,
            updated_at,
            updated_by,
            document,
            audit,
        } = message;
        let (source, source_ref) = (optional(source), optional(source_ref));
        let (document, audit) = (document.unwrap_or_default().into(), audit.map(AuditRef::from));
        Self {
            id,
            version,
            state,
            owner,
            source,
            source_ref,
            created_at,
            created_by,
            updated_at,
            updated_by,
            document,
            audit,
        }
    }
}

impl Record {
    /// The record line by line.
    pub fn to_text(&self) -> String {
        let TravelDocument { kind, number, country, status, .. } = &self.document;
        let mut text = format!("{kind} {number} of {country}: {}\n", status.to_uppercase());
        let mut line = |label: &str, value: String| {
            if !value.trim().is_empty() {
                let _ = writeln!(text, "  {label:<14} {value}");
            }
        };
        let it = &self.document;
        line("Reported", [&*it.status_since, &it.reported_by].join(" ").trim().to_string());
        it.names.iter().for_each(|name| line("Holder", name.clone()));
        line("Born", it.birth_date.clone());
        line("Nationality", it.nationality.clone());
        line("Sex", it.sex.clone());
        line("Issued", it.issued.clone());
        line("Expires", it.expires.clone());
        line("Visa", [&*it.visa_class, &it.visa_entries].join(" ").trim().to_string());
        line("Record", format!("{} version {} ({})", self.id, self.version, self.state));
        if let Some(source) = &self.source {
            line("Feed", format!("{source} {}", self.source_ref.as_deref().unwrap_or_default()));
        }
        line("Owner", self.owner.clone());
        line("Created", format!("{} by {}", self.created_at, self.created_by));
        line("Updated", format!("{} by {}", self.updated_at, self.updated_by));
        text
    }
}

/// The documents that have a given number.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Found {
    pub documents: Vec<Record>,
    pub audit: Option<AuditRef>,
}

impl From<v1::FindDocumentsResponse> for Found {
    fn from(message: v1::FindDocumentsResponse) -> Self {
        let v1::FindDocumentsResponse { documents, audit } = message;
        Self { documents: documents.into_iter().map(Record::from).collect(), audit: audit.map(AuditRef::from) }
    }
}

impl Found {
    /// The documents one after the other.
    pub fn to_text(&self) -> String {
        match self.documents.as_slice() {
            [] => "No document of this number is known.".to_string(),
            documents => documents.iter().map(Record::to_text).collect::<Vec<_>>().join("\n"),
        }
    }
}

/// The status of a presented document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Standing {
    /// valid, lost, stolen, revoked, expired, or unknown if no issuer has reported it.
    pub state: String,
    /// The id of its record, if the caller may read it.
    pub id: Option<String>,
    pub kind: Option<String>,
    pub expires: Option<String>,
    pub holder_differs: bool,
}

impl From<v1::DocumentStanding> for Standing {
    fn from(message: v1::DocumentStanding) -> Self {
        let v1::DocumentStanding { state, id, kind, expires, holder_differs } = message;
        Self { state, id: optional(id), kind: optional(kind), expires: optional(expires), holder_differs }
    }
}

/// The response to a standalone status check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Checked {
    #[serde(flatten)]
    pub standing: Standing,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub document_checks: Vec<DocumentCheck>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
    pub audit: Option<AuditRef>,
}

impl From<v1::CheckDocumentResponse> for Checked {
    fn from(message: v1::CheckDocumentResponse) -> Self {
        let v1::CheckDocumentResponse { document, document_checks, warnings, audit } = message;
        Self {
            standing: document.unwrap_or_default().into(),
            document_checks: document_checks.into_iter().map(DocumentCheck::from).collect(),
            warnings: warnings.into_iter().map(Warning::from).collect(),
            audit: audit.map(AuditRef::from),
        }
    }
}

impl Checked {
    /// What the officer must know, starting with the status.
    pub fn to_text(&self) -> String {
        let Standing { state, id, kind, expires, holder_differs } = &self.standing;
        let known = kind.as_ref().map(|kind| format!(" {kind}")).unwrap_or_default();
        let expires = expires.as_ref().map(|date| format!(", expires {date}")).unwrap_or_default();
        let mut lines = vec![match state.as_str() {
            "unknown" => "UNKNOWN: no issuer has reported this document".to_string(),
            state => format!("{}{known}{expires}", state.to_uppercase()),
        }];
        if *holder_differs {
            lines.push("The holder differs: name or date of birth does not match the issuer's record".to_string());
        }
        lines.extend(self.warnings.iter().map(Warning::to_line));
        lines.extend(id.as_ref().map(|id| format!("Record {id}")));
        lines.join("\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_document_status_comes_first() {
        let message = |state: &str, kind: &str, holder_differs| v1::CheckDocumentResponse {
            document: Some(v1::DocumentStanding {
                state: state.into(),
                kind: kind.into(),
                holder_differs,
                ..Default::default()
            }),
            ..Default::default()
        };
        let stolen = Checked::from(message("stolen", "passport", true)).to_text();
        assert!(stolen.starts_with("STOLEN passport\nThe holder differs"), "{stolen}");
        let unknown = Checked::from(message("unknown", "", false));
        assert!(unknown.to_text().starts_with("UNKNOWN: no issuer"));
        let json = r#"{"state":"unknown","id":null,"kind":null,"expires":null,"holder_differs":false,"audit":null}"#;
        assert_eq!(cli_base::output::json(&unknown).expect("encodes"), json);
    }

    #[test]
    fn a_record_shows_its_reported_fields() {
        let document = v1::TravelDocument {
            kind: "passport".into(),
            number: "X1".into(),
            country: "SWE".into(),
            status: "lost".into(),
            status_since: "2026-01-02".into(),
            reported_by: "holder".into(),
            ..Default::default()
        };
        let message = v1::TravelDocumentRecord { id: "0b".into(), document: Some(document), ..Default::default() };
        let text = Record::from(message).to_text();
        assert!(text.starts_with("passport X1 of SWE: LOST\n  Reported       2026-01-02 holder\n"), "{text}");
        assert!(!text.contains("Visa") && !text.contains("Feed"), "{text}");
    }
}
