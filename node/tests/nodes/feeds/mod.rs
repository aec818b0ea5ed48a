//! Outbound feeds and handovers through the API.

mod content;
mod handover;
mod lists;
mod photographs;
mod resuming;
mod sharing;

use std::collections::BTreeMap;
use std::time::Duration;

use model::access::function::Function::*;
use model::access::principal::Category::{General, Supervisor};
use model::records::record::Dataset;
use proto::v1::{self, feed_request::Step};
use serde_json::{Value, json};

use crate::cluster::certified::certificate_of;
use crate::cluster::people::Person;
use crate::cluster::{Cluster, DEADLINE, new_id, retry};
use crate::interfaces::{Caller, Hub, each, lookout};

fn hub() -> Hub {
    let writer = [
        LookoutCreate,
        LookoutUpdate,
        RecordCreate,
        RecordUpdate,
        RecordView,
        PrimaryQuery,
        CrossingRecord,
        SecondaryInspect,
        CaseWrite,
        RedressCase,
        DocumentFeed,
    ];
    let keeper = [DisclosureRead, RecordView, RetentionManage, ClusterAdministration, ClusterStatus];
    Hub::start(&[
        ("ann", General, &writer, Dataset::ALL),
        ("chief", Supervisor, &[CaseApprove, RecordView], Dataset::ALL),
        ("keeper", General, &keeper, Dataset::ALL),
    ])
}

fn create(user: &Caller, name: &str, level: &str) -> Value {
    user.call("Lookouts/Create", json!({"lookout": lookout(name), "level": level}))["id"].take()
}

fn rename(user: &Caller, id: &Value, version: u64, name: &str) {
    user.call("Lookouts/Update", json!({"id": id, "expected_version": version, "lookout": lookout(name)}));
}

fn take_off(user: &Caller, id: &Value) {
    user.call("Lookouts/Advance", json!({"id": id, "step": "off-primary", "reason": "Found"}));
}

/// Adds a document through an issuer's feed, which is the only way to add an enhanced document.
fn issue(hub: &Hub, kind: &str, number: &str) {
    issue_as(hub, "ann", kind, number);
}

pub fn issue_as(hub: &Hub, user: &str, kind: &str, number: &str) {
    issue_on(&hub.cluster, &hub.user(user).1, kind, number);
}

/// Like `issue`, on any cluster.
pub fn issue_on(cluster: &Cluster, ann: &Person, kind: &str, number: &str) {
    let names = vec!["Mia Solano".into()];
    let document = v1::TravelDocument {
        kind: kind.into(),
        number: number.into(),
        country: "USA".into(),
        names,
        ..Default::default()
    };
    let entries = vec![v1::DocumentEntry { row: 1, source_ref: "1".into(), document: Some(document) }];
    let begin = v1::FeedBegin { source: kind.into(), import_id: new_id().to_string(), partial: true };
    let steps = [Step::Begin(begin), Step::Batch(v1::FeedBatch { entries, kept: Vec::new() })];
    cluster.run(1, async |channel| {
        let steps = futures_util::stream::iter(steps.map(|step| v1::FeedRequest { step: Some(step) }));
        let mut answers =
            v1::documents_client::DocumentsClient::new(channel).feed(ann.request(steps)).await.unwrap().into_inner();
        answers.message().await.unwrap();
        let progress = answers.message().await.unwrap().unwrap();
        assert_eq!(progress.created, 1, "{progress:?}");
    });
}

fn today() -> String {
    model::records::case::Day::of(new_id().time()).to_string()
}

/// The agency FBI, which keeps a copy of what the interface `out` sends.
struct Partner {
    node: u64,
    cursor: Value,
    resends: Vec<Value>,
    /// The item with the highest version, by reference.
    copy: BTreeMap<String, Value>,
}

impl Partner {
    fn of(hub: &Hub, outbound: &[&str], terms: Value) -> Self {
        hub.agree("FBI", "isa", terms);
        hub.declare(json!({"name": "out", "partner": "FBI", "outbound": outbound}));
        Self { node: 1, cursor: json!(""), resends: Vec::new(), copy: BTreeMap::new() }
    }

    /// Reads a page without advancing the cursor.
    fn peek(&self, hub: &Hub) -> Value {
        let channel = hub.cluster.channel_with(self.node, Some(certificate_of("FBI", "link")));
        let request = json!({"interface": "out", "cursor": self.cursor, "page_size": 4});
        let system = Person::of(&channel, "link", "FBI");
        retry("the feed", || hub.cluster.call_json(channel.clone(), &system, "Feeds/Read", request.clone()))
    }

    fn read(&mut self, hub: &Hub) -> Value {
        let mut page = self.peek(hub);
        self.cursor = page["cursor"].clone();
        self.resends.extend(Some(page["resend"].clone()).filter(|it| it != ""));
        for item in page["items"].as_array_mut().unwrap() {
            item["data"] = serde_json::from_str(item["data"].as_str().unwrap()).unwrap_or_default();
            let known = self.copy.entry(item["reference"].to_string()).or_default();
            assert!(item == known || item["version"].as_u64() > known["version"].as_u64(), "{item} after {known}");
            *known = item.clone();
        }
        page
    }

    /// Reads to the end, and returns the items.
    fn drain(&mut self, hub: &Hub) -> Value {
        let mut items = Vec::new();
        loop {
            let mut page = self.read(hub);
            items.append(page["items"].as_array_mut().unwrap());
            if page["more"] == false {
                return items.into();
            }
        }
    }

    /// Reads to the end, and returns the sorted names of the lookouts that it then has.
    fn names(&mut self, hub: &Hub) -> Vec<&str> {
        self.drain(hub);
        let mut names = Vec::from_iter(self.copy.values().filter_map(|it| it["data"]["names"][0]["full"].as_str()));
        names.sort_unstable();
        names
    }
}
