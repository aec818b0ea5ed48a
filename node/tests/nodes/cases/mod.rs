//! Case records through the API, written as JSON.

mod access_requests;
mod admission;
mod against_advice;
mod airport;
mod authorisations;
mod chips;
mod cleared_matches;
mod corrections;
mod crossings;
mod entries;
mod entry_rules;
mod faces;
mod follow_ups;
mod hidden_visa;
mod lagging;
mod live;
mod notices;
mod offline;
mod papers;
mod partners;
mod party;
mod proposals;
mod purges;
mod record_index;
mod redress;
mod relay;
mod relay_faults;
pub mod retention;
mod secondary;
mod stays;
mod stays_kept;
mod subscriptions;
mod taken_back;
mod unreadable;
mod unreadable_alerts;
mod unreadable_boarding;

use model::access::function::Function::{self, *};
use model::access::principal::Category::{General, Supervisor};
use model::records::case::Day;
use model::records::record::Dataset;
use serde_json::{Value, json};

use crate::cluster::{Cluster, User, new_id};
use crate::interfaces::each;

/// Two officers, a supervisor, an analyst who writes lookouts and has only the dataset `tecs`, and a redress officer.
const STAFF: [&str; 5] = ["ann", "bob", "chief", "analyst", "rita"];

fn port() -> Cluster {
    let reading = [RecordView, RecordList, RecordHistory, SubjectQuery, QueryHistory];
    let with = |more: &[Function]| [&reading[..], more].concat();
    let officer = with(&[PrimaryQuery, CrossingRecord, SecondaryInspect, CaseWrite, OverrideRecord]);
    Cluster::staffed_by(&[
        ("ann", General, &officer, Dataset::ALL),
        ("bob", General, &officer, Dataset::ALL),
        ("chief", Supervisor, &with(&[CaseWrite, CaseApprove, LookoutApprove]), Dataset::ALL),
        ("analyst", General, &with(&[LookoutCreate, LookoutUpdate]), &[Dataset::Tecs]),
        ("rita", General, &with(&[RedressCase, OverrideRecord]), Dataset::ALL),
    ])
}

fn days_ago(days: u32) -> String {
    Day(Day::of(new_id().time()).0 - days).to_string()
}

impl User<'_> {
    #[track_caller]
    fn get(&self, id: &Value) -> Value {
        self.call("Cases/Get", json!({"id": id}))
    }

    /// A request for steps on the newest version.
    #[track_caller]
    fn steps(&self, id: &Value, steps: Value) -> Value {
        json!({"request_id": new_id().to_string(), "id": id, "expected_version": self.get(id)["version"], "steps": steps})
    }

    #[track_caller]
    fn change(&self, call: &str, id: &Value, steps: Value) -> Value {
        self.call(call, self.steps(id, steps));
        self.get(id)
    }

    fn lookout(&self, name: &str, action: &str, level: &str) -> Value {
        let lookout = json!({"subject": "person", "names": [{"kind": "primary", "full": name}], "action": action, "reason": "Wanted"});
        let id = self.call("Lookouts/Create", json!({"lookout": lookout, "level": level}))["id"].take();
        self.call("Lookouts/Get", json!({"id": id}));
        id
    }

    /// Records one decision, and returns the case that it opened, if any.
    #[track_caller]
    fn dispose(&self, decision: Value) -> Value {
        let direction = if decision["disposition"] == "departed" { "outbound" } else { "inbound" };
        let request =
            json!({"encounter": new_id().to_string(), "lane": "1", "direction": direction, "travellers": [decision]});
        self.call("Primary/Dispose", request)["cases"][0]["id"].clone()
    }

    fn advice(&self, traveller: &Value) -> Value {
        self.call("Primary/Inspect", json!({"lane": "1", "travellers": [traveller]}))["advice"].take()
    }
}

fn traveller(name: &str, document: &str) -> Value {
    json!({"name": name, "birth_date": "1981-06-14", "nationality": "MEX", "document": format!("{document}:MEX")})
}
