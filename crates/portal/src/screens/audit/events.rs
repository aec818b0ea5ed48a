//! Reads a page of events from the logs of all audit groups.

use std::collections::{BTreeMap, BTreeSet};

use client::rpc::audit;
use client::{ClientError, ErrorKind};
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::groups;
use crate::screens::accounts::input::{items, text};
use crate::web::{Cx, Error, Form};

/// What a query is sealed for.
pub const PURPOSE: &str = "audit search";
const FILTERS: [&str; 10] =
    ["user", "port", "session", "record", "name", "number", "kinds", "verdicts", "since", "until"];
/// Keeps a sealed query within the length of a URL.
const FILTER_BYTES_MAX: usize = 1_000;

#[derive(Serialize, Deserialize)]
pub struct Query {
    pub filters: BTreeMap<String, String>,
    /// Where each unfinished log continues; empty on the first page.
    positions: BTreeMap<String, u64>,
}

impl Query {
    pub fn of(form: &Form) -> Result<Self, Error> {
        if let Some(name) = FILTERS.iter().find(|name| form.get(name).len() > FILTER_BYTES_MAX) {
            return Err(Error::invalid(name, "is too long"));
        }
        let given = FILTERS.into_iter().filter(|name| !form.get(name).is_empty());
        Ok(Self {
            filters: given.map(|name| (name.into(), form.get(name).into())).collect(),
            positions: BTreeMap::new(),
        })
    }

    async fn read(&self, cx: &Cx, group: &str, from: u64, limit: usize) -> Result<Value, Error> {
        let mut request = json!({ "group": group, "limit": limit });
        if self.filters.is_empty() {
            return cx.call(audit::READ, request).await;
        }
        request["from"] = from.into();
        for (name, value) in &self.filters {
            request[name] = match (name.as_str(), value.split_once(' ')) {
                ("kinds" | "verdicts", _) => json!([value]),
                ("since" | "until", Some((day, minute))) => json!(format!("{day}T{minute}:00Z")),
                _ => json!(value),
            };
        }
        cx.call(audit::SEARCH, request).await
    }

    /// About `rows` events, oldest first. Without filters, they are the newest of each log.
    pub async fn page(&self, cx: &Cx, rows: usize) -> Result<Value, Error> {
        let positions = match self.positions.is_empty() {
            true => groups(cx).await?.into_iter().map(|group| (group, 0)).collect(),
            false => self.positions.clone(),
        };
        let logs = positions.len();
        let answers =
            join_all(positions.iter().map(|(group, from)| self.read(cx, group, *from, rows.div_ceil(logs)))).await;
        let mut next = Self { filters: self.filters.clone(), positions: BTreeMap::new() };
        let (mut events, mut behind) = (Vec::new(), Vec::new());
        for ((group, from), answer) in positions.into_iter().zip(answers) {
            match answer {
                Ok(answer) => {
                    events.extend_from_slice(items(&answer["events"]));
                    next.positions.extend(answer["next"].as_u64().map(|from| (group, from)));
                }
                Err(Error::Api(ClientError { kind: ErrorKind::Unavailable, .. })) if logs > 1 => {
                    next.positions.insert(group.clone(), from);
                    behind.push(group);
                }
                Err(error) => return Err(error),
            }
        }
        events.sort_by(|a, b| text(&a["at"]).cmp(text(&b["at"])));
        mark_repeats(&mut events);
        let next = (!next.positions.is_empty()).then(|| cx.seal(PURPOSE, &next)).transpose()?;
        Ok(
            json!({ "events": events, "behind": behind, "next": next, "logs": logs, "continued": !self.positions.is_empty() }),
        )
    }
}

/// An answer whose append was retried is in the log twice, but counts once.
fn mark_repeats(events: &mut [Value]) {
    let mut seen = BTreeSet::new();
    for event in events.iter_mut().filter(|event| !text(&event["answer_sha256"]).is_empty()) {
        let is_new = seen.insert(["id", "answer_sha256", "verdict"].map(|name| text(&event[name]).to_owned()));
        event["repeated"] = (!is_new).into();
    }
}
