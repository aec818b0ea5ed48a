//! The history of primary queries.

use std::fmt::{self, Write};

use batch::answer::AuditRef;
use cli_base::text::{optional, wrapped};
use client::v1;
use serde::Serialize;

use super::page_text;

/// A traveller's details as they were typed and scanned.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Traveller {
    pub mrz: Option<String>,
    pub name: Option<String>,
    pub birth_date: Option<String>,
    pub nationality: Option<String>,
    pub document: Option<String>,
    pub document_kind: Option<String>,
    pub document_country: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub redress_number: Option<String>,
}

impl From<v1::Traveller> for Traveller {
    fn from(message: v1::Traveller) -> Self {
        let v1::Traveller {
            mrz,
            name,
            birth_date,
            nationality,
            document,
            document_kind,
            document_country,
            redress_number,
        } = message;
        Self {
            mrz: optional(mrz),
            name: optional(name),
            birth_date: optional(birth_date),
            nationality: optional(nationality),
            document: optional(document),
            document_kind: optional(document_kind),
            document_country: optional(document_country),
            redress_number: optional(redress_number),
        }
    }
}

impl Traveller {
    fn to_text(&self) -> String {
        let Self { mrz, name, birth_date, nationality, document, .. } = self;
        let parts: Vec<&str> =
            [name, birth_date, nationality, document, mrz].into_iter().flatten().map(String::as_str).collect();
        if parts.is_empty() { "(not shown to you)".to_string() } else { parts.join(", ") }
    }
}

/// A primary query.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Query {
    pub encounter: String,
    pub at: String,
    pub port: String,
    pub lane: String,
    pub device: Option<String>,
    pub officer: String,
    pub travellers: Vec<Traveller>,
    pub plate: Option<String>,
    pub referred: bool,
    pub reason: String,
    /// Ids of lookouts.
    pub hits: Vec<String>,
    pub overridden: u32,
    pub dispositions: Vec<String>,
    /// The time taken to answer, in microseconds.
    pub micros: u64,
}

impl From<v1::QueryRecord> for Query {
    fn from(message: v1::QueryRecord) -> Self {
        let v1::QueryRecord { encounter, at, port, lane, device, officer, travellers, plate, referred, reason, .. } =
            message;
        Self {
            encounter,
            at,
            port,
            lane,
            device: optional(device),
            officer,
            travellers: travellers.into_iter().map(Traveller::from).collect(),
            plate: optional(plate),
            referred,
            reason,
            hits: message.hits,
            overridden: message.overridden,
            dispositions: message.dispositions,
            micros: message.micros,
        }
    }
}

/// The columns of a report.
pub const COLUMNS: [&str; 11] =
    ["at", "port", "lane", "officer", "travellers", "plate", "referred", "reason", "hits", "dispositions", "encounter"];

/// The totals over a report's queries.
#[derive(Debug, Default, Serialize)]
pub struct Totals {
    queries: usize,
    travellers: usize,
    referred: usize,
    without_disposition: usize,
}

impl Totals {
    /// Adds a query to the totals.
    pub fn add(&mut self, query: &Query) {
        self.queries += 1;
        self.travellers += query.travellers.len();
        self.referred += usize::from(query.referred);
        self.without_disposition += usize::from(query.dispositions.is_empty());
    }
}

impl fmt::Display for Totals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { queries, travellers, referred, without_disposition: open } = self;
        write!(f, "{queries} queries about {travellers} travellers, {referred} referred, {open} without a disposition")
    }
}

impl Query {
    /// Its row in a report.
    pub fn cells(&self) -> [String; COLUMNS.len()] {
        let Self { encounter, at, port, lane, officer, plate, referred, reason, .. } = self.clone();
        let travellers = self.travellers.iter().map(Traveller::to_text).collect::<Vec<_>>().join("; ");
        let (plate, hits, dispositions) = (plate.unwrap_or_default(), self.hits.join(" "), self.dispositions.join(" "));
        [at, port, lane, officer, travellers, plate, referred.to_string(), reason, hits, dispositions, encounter]
    }

    fn write(&self, text: &mut String) {
        let Self { at, port, lane, officer, reason, .. } = self;
        let advice = if self.referred { "refer" } else { "not referred" };
        let decided = if self.dispositions.is_empty() {
            String::new()
        } else {
            format!(", then {}", self.dispositions.join(", "))
        };
        let _ = writeln!(text, "{at}  {port} lane {lane}  {officer}  {advice}{decided}");
        text.push_str(&wrapped(4, reason));
        self.travellers.iter().for_each(|traveller| text.push_str(&wrapped(4, &traveller.to_text())));
        if let Some(plate) = &self.plate {
            text.push_str(&wrapped(4, &format!("plate {plate}")));
        }
        for hit in &self.hits {
            text.push_str(&wrapped(4, &format!("lookout {hit}")));
        }
        text.push_str(&wrapped(4, &format!("encounter {}", self.encounter)));
    }
}

/// One page of queries, newest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Page {
    pub queries: Vec<Query>,
    pub next_page_token: Option<String>,
    /// Audit groups that did not answer, whose newest queries may be missing; omitted if empty.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub behind: Vec<String>,
    pub audit: Option<AuditRef>,
}

impl From<v1::QueriesResponse> for Page {
    fn from(message: v1::QueriesResponse) -> Self {
        let v1::QueriesResponse { queries, next_page_token, behind, audit } = message;
        Self {
            queries: queries.into_iter().map(Query::from).collect(),
            next_page_token: optional(next_page_token),
            behind,
            audit: audit.map(AuditRef::from),
        }
    }
}

impl Page {
    /// The queries, and how to get the next page.
    pub fn to_text(&self) -> String {
        page_text(&self.queries, Query::write, self.next_page_token.as_deref(), "No queries.")
    }
}
