//! A simulated partner. It writes its messages from `docs/integrate/adapters.md`, without the gateway's code.

use std::collections::{BTreeMap, BTreeSet};

use client::v1;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The prefix of every mark, the unique string that identifies a sample record. Three letters follow it.
const MARK: &str = "QZX";

/// A declaration, with the fields that the catalogue may use.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Entry {
    pub name: String,
    #[serde(default)]
    pub description: String,
    pub partner: String,
    pub format: String,
    #[serde(default)]
    pub transport: String,
    pub inbound: Vec<String>,
    pub outbound: Vec<String>,
    #[serde(default)]
    pub kinds: Vec<String>,
    #[serde(default)]
    pub fields: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub query: Option<Query>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Query {
    pub service: String,
    #[serde(default)]
    pub protocol: String,
}

/// A record, with a mark by which it is recognised in any format.
#[derive(Deserialize)]
pub struct Sample {
    #[serde(rename = "type")]
    pub data_type: String,
    pub kind: String,
    pub data: Value,
    /// The types under which the cluster passes it on.
    pub sent_as: Vec<String>,
    #[serde(default)]
    niem: String,
    #[serde(skip)]
    pub mark: String,
}

impl Sample {
    pub fn new(template: &Value, number: usize) -> Self {
        let letters = [676, 26, 1].map(|place| char::from(b'A' + (number / place % 26) as u8));
        let mark: String = MARK.chars().chain(letters).collect();
        let sample = serde_json::from_str(&template.to_string().replace("$MARK", &mark)).unwrap();
        Self { mark, ..sample }
    }

    fn item(&self) -> Value {
        json!({ "type": self.data_type, "kind": self.kind, "reference": self.mark, "data": self.data })
    }

    /// The item as a gateway hands it to a node.
    pub fn for_node(&self) -> v1::InterfaceItem {
        v1::InterfaceItem {
            r#type: self.data_type.clone(),
            kind: self.kind.clone(),
            reference: self.mark.clone(),
            data: self.data.to_string(),
            ..Default::default()
        }
    }
}

pub fn marks_in(text: &str) -> BTreeSet<&str> {
    text.match_indices(MARK).map(|(at, _)| &text[at..at + MARK.len() + 3]).collect()
}

/// The words of a message in capitals, with `$MARK` in place of any mark.
pub fn words_in(text: &str) -> BTreeSet<String> {
    let unmarked = |word: &str| match word.strip_prefix(MARK).and_then(|rest| rest.get(3..)) {
        Some(rest) => format!("$MARK{rest}"),
        None => word.to_string(),
    };
    text.to_ascii_uppercase().split(|c: char| !c.is_ascii_alphanumeric() && c != '-').map(unmarked).collect()
}

impl Entry {
    pub fn is_carrier(&self) -> bool {
        self.format == "edifact" && !self.inbound.is_empty()
    }

    fn has_kind(&self, sample: &Sample) -> bool {
        self.kinds.is_empty() || self.kinds.contains(&sample.kind)
    }

    pub fn accepts(&self, sample: &Sample) -> bool {
        self.inbound.contains(&sample.data_type) && self.has_kind(sample)
    }

    /// Whether this partner must be sent a sample from `sender`. A carrier gets results only for its own travellers,
    /// and any other partner gets only the records that others sent.
    pub fn gets(&self, sender: &str, sample: &Sample) -> bool {
        (sender == self.name) == self.is_carrier()
            && sample.sent_as.iter().any(|it| self.outbound.contains(it))
            && self.has_kind(sample)
    }

    /// A text that every message to this partner contains.
    pub fn signature(&self) -> &'static str {
        match self.format.as_str() {
            "json" => "\"items\":[",
            "csv" => "id,type,kind,operation,reference,",
            "niem" => "<px:Exchange",
            _ if self.is_carrier() => "RFF+AVF:PNR123'\nERC+0Z'",
            _ => "+PAXLST:",
        }
    }

    pub fn message(&self, samples: &[Sample]) -> String {
        match self.format.as_str() {
            "csv" => csv(samples),
            "niem" => niem(samples),
            "nist-itl" => nist(&samples[0]),
            _ => json!({ "items": samples.iter().map(Sample::item).collect::<Value>() }).to_string(),
        }
    }
}

fn cells(path: &str, value: &Value) -> BTreeMap<String, String> {
    match value {
        Value::Object(fields) => fields.iter().flat_map(|(key, it)| cells(&format!("{path}.{key}"), it)).collect(),
        Value::Array(list) => list.iter().enumerate().flat_map(|(at, it)| cells(&format!("{path}.{at}"), it)).collect(),
        _ => [(path[1..].to_string(), value.to_string())].into(),
    }
}

fn csv(samples: &[Sample]) -> String {
    let rows: Vec<_> = samples.iter().map(|it| cells("", &it.item())).collect();
    let header = Vec::from_iter(rows.iter().flat_map(|row| row.keys().cloned()).collect::<BTreeSet<_>>());
    let lines = rows.iter().map(|row| header.iter().map(|name| row.get(name).cloned().unwrap_or_default()).collect());
    std::iter::once(header.clone()).chain(lines).map(|line| line.join(",") + "\n").collect()
}

fn niem(samples: &[Sample]) -> String {
    let item = |Sample { data_type, kind, mark, niem, .. }: &Sample| {
        format!(
            "<Item><ItemCategoryText>{data_type}</ItemCategoryText><RecordCategoryText>{kind}</RecordCategoryText>\
             <RecordID>{mark}</RecordID><Encounter>{niem}</Encounter></Item>"
        )
    };
    let namespaces = "xmlns='urn:portcullis:exchange:1' xmlns:nc='http://release.niem.gov/niem/niem-core/5.0/'";
    format!("<Exchange {namespaces}>{}</Exchange>", samples.iter().map(item).collect::<String>())
}

/// An ANSI/NIST-ITL transaction with only a name.
fn nist(Sample { mark, .. }: &Sample) -> String {
    let record = |kind: u8, fields: &str| {
        let with_length = |length: usize| format!("{kind}.001:{length}\x1d{}\x1c", fields.replace('|', "\x1d"));
        // The length counts its own digits.
        (0..1_000).map(with_length).enumerate().find(|(length, it)| it.len() == *length).unwrap().1
    };
    let header =
        format!("1.002:0500|1.003:1\x1f1\x1e2\x1f00|1.004:SUBJ|1.005:20240301|1.007:CBP|1.008:FBI|1.009:{mark}");
    record(1, &header) + &record(2, &format!("2.002:00|2.018:{mark},SAM"))
}
