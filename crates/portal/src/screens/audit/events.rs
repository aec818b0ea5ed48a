//! Reads the events that match a search, newest first.

use std::collections::{BTreeMap, BTreeSet};

use client::rpc::audit_trail;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::kinds::Topic;
use super::summary::Summary;
use crate::screens::accounts::input::{items, text};
use crate::screens::search::dates;
use crate::web::{Cx, Error, Form};

/// What a query is sealed for.
pub const PURPOSE: &str = "audit search";
const FILTERS: [&str; 10] =
    ["user", "port", "session", "record", "name", "number", "topic", "verdicts", "since", "until"];
/// Keeps a sealed query within the length of a URL.
const FILTER_BYTES_MAX: usize = 1_000;
const CALL_ROWS_MAX: usize = 500;

#[derive(Serialize, Deserialize)]
pub struct Query {
    pub filters: BTreeMap<String, String>,
    /// Where each log continues; empty on the first page.
    #[serde(default)]
    pub before: Vec<u64>,
}

/// How much to read. A node looks at a limited number of events in each call, so a rare match takes several.
pub struct Limits {
    pub rows: usize,
    pub calls: usize,
}

#[derive(Serialize)]
pub struct Row {
    pub at: String,
    pub user: String,
    pub agency: String,
    pub port: String,
    pub purpose: String,
    pub session: String,
    pub verdict: String,
    pub receipt: String,
    pub offline: bool,
    /// An answer whose append was retried is in the log twice, but counts once.
    pub repeated: bool,
    pub summary: Summary,
}

#[derive(Default)]
pub struct Events {
    pub rows: Vec<Row>,
    /// Where the search continues; empty if it is complete.
    pub next: Vec<u64>,
    /// Whether a log did not answer.
    pub has_gap: bool,
    /// The receipt of the first read.
    pub receipt: String,
}

impl Query {
    pub fn of(form: &Form) -> Result<Self, Error> {
        if let Some(name) = FILTERS.iter().find(|name| form.get(name).len() > FILTER_BYTES_MAX) {
            return Err(Error::invalid(name, "is too long"));
        }
        let given = FILTERS.into_iter().filter(|name| !form.get(name).is_empty());
        Ok(Self { filters: given.map(|name| (name.into(), form.get(name).into())).collect(), before: Vec::new() })
    }

    /// The same search from another place, for a link.
    pub fn sealed(&self, cx: &Cx, before: Vec<u64>) -> Result<String, Error> {
        cx.seal(PURPOSE, &Self { filters: self.filters.clone(), before })
    }

    fn request(&self) -> Result<Value, Error> {
        let mut request = json!({ "before": self.before });
        for (name, value) in &self.filters {
            match name.as_str() {
                "topic" => {
                    let topic = serde_json::from_value::<Topic>(json!(value));
                    let topic = topic.map_err(|_| Error::invalid(name, "choose one from the list"))?;
                    request["kinds"] = json!(topic.kinds());
                }
                "since" | "until" => request[name] = json!(dates::read_with_time(name, value)?),
                "verdicts" => request[name] = json!([value]),
                _ => request[name] = json!(value),
            }
        }
        Ok(request)
    }

    /// `saved_as` is the format of a download, which each call records; empty for a page.
    pub async fn read(&self, cx: &Cx, limits: Limits, saved_as: &str) -> Result<Events, Error> {
        let (mut request, time) = (self.request()?, cx.local_time());
        request["saved_as"] = saved_as.into();
        let (mut events, mut answers) = (Events::default(), BTreeSet::new());
        for _ in 0..limits.calls {
            request["page_size"] = CALL_ROWS_MAX.min(limits.rows - events.rows.len()).into();
            let page = cx.call(audit_trail::LIST, request.clone()).await?;
            for event in items(&page["events"]) {
                let field = |name: &str| text(&event[name]).to_owned();
                let answer = ["answer_sha256", "id", "verdict"].map(field);
                events.rows.push(Row {
                    at: field("at"),
                    user: field("user"),
                    agency: field("agency"),
                    port: field("port"),
                    purpose: field("purpose"),
                    session: field("session"),
                    verdict: field("verdict"),
                    receipt: field("receipt"),
                    offline: event["released_by"] == "spool",
                    repeated: !answer[0].is_empty() && !answers.insert(answer),
                    summary: Summary::of(event, items(&page["partial"]).contains(&event["receipt"]), &time),
                });
            }
            events.next = items(&page["next"]).iter().filter_map(Value::as_u64).collect();
            events.has_gap |= !items(&page["behind"]).is_empty();
            if events.receipt.is_empty() {
                events.receipt = text(&page["audit"]["receipt"]).into();
            }
            if events.next.is_empty() || events.rows.len() >= limits.rows {
                break;
            }
            request["before"] = json!(events.next);
        }
        Ok(events)
    }
}
