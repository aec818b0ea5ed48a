//! Partner interfaces through the API, and a cluster with authentication and partners for other tests.

mod declarations;
mod exchange;
mod expiry;
mod inbound;

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use model::access::function::Function::{self, *};
use model::access::principal::Category::{self, General};
use model::base::ids::GroupId;
use model::base::time::{Clock, UnixMillis};
use model::records::record::Dataset;
use serde_json::{Value, json};

use crate::cluster::certified::certificate_of;
use crate::cluster::people::Person;
use crate::cluster::{Cluster, eventually, until};

/// A cluster with authentication. Besides the given staff it has `manager` and `approver`, who manage interfaces, and
/// three users who make agreements.
pub struct Hub {
    pub cluster: Cluster,
    /// Each user's session and its start. They are reused, because too many new sessions would end the oldest.
    sessions: Mutex<BTreeMap<String, (String, UnixMillis)>>,
}

/// A user or system that calls node 1.
pub struct Caller<'a>(&'a Cluster, pub Person);

impl Caller<'_> {
    /// Calls `Service/Method`. An error is its code and its text.
    pub fn try_call(&self, call: &str, request: Value) -> Result<Value, String> {
        self.0.call_json(self.1.channel(), &self.1, call, request)
    }

    #[track_caller]
    pub fn call(&self, call: &str, request: Value) -> Value {
        self.try_call(call, request).unwrap()
    }

    #[track_caller]
    pub fn fails(&self, call: &str, request: Value, words: &str) {
        let error = self.try_call(call, request).unwrap_err();
        assert!(error.contains(words), "{error}");
    }
}

/// An object with some fields replaced.
pub fn with(mut object: Value, fields: Value) -> Value {
    object.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    object
}

/// One field of each element.
pub fn each(list: &Value, field: &str) -> Value {
    list.as_array().unwrap().iter().map(|it| it[field].clone()).collect()
}

/// A lookout for a person, with the action `refer`.
pub fn lookout(name: &str) -> Value {
    json!({"subject": "person", "names": [{"kind": "primary", "full": name}], "action": "refer", "reason": "Wanted"})
}

/// A declaration that is enabled, under the agreement `isa` with the system `link`, unless its fields say otherwise.
pub fn declaration(fields: Value) -> Value {
    with(json!({"agreement": "isa", "system": "link", "address": "https://partner.example", "enabled": true}), fields)
}

impl Hub {
    pub fn start(staff: &[(&str, Category, &[Function], &[Dataset])]) -> Self {
        let built_in: [(&str, Category, &[Function], &[Dataset]); 5] = [
            ("manager", General, &[InterfaceManage], Dataset::ALL),
            ("approver", General, &[InterfaceManage], Dataset::ALL),
            ("isa-drafter", General, &[AgencyAdministration, AgreementDraft, UserView], Dataset::ALL),
            ("isa-reviewer", General, &[AgreementReview], Dataset::ALL),
            ("isa-approver", General, &[AgreementApprove, UserView], Dataset::ALL),
        ];
        Self { cluster: Cluster::staffed_by(&[&built_in[..], staff].concat()), sessions: Mutex::default() }
    }

    /// Waits until the serving node has every change of the directory, since it authorises calls from its local copy.
    fn settle(&self) {
        let directory = self.cluster.group(self.cluster.serving(1), GroupId::Directory);
        let is_current = async || directory.linearize(Duration::from_secs(5)).await.is_ok();
        self.cluster.run(1, async |_| until("the directory is current", is_current).await);
    }

    /// A user of CBP in a session that is at most four minutes old.
    pub fn user(&self, user: &str) -> Caller<'_> {
        let (mut sessions, now) = (self.sessions.lock().unwrap(), self.cluster.clock(1).now());
        sessions.retain(|_, (_, begun)| now.since(*begun) < 240_000);
        let session = sessions.entry(user.into()).or_insert_with(|| (self.cluster.signed_on(user), now)).0.clone();
        self.settle();
        Caller(&self.cluster, Person::new(&self.cluster.channel_with(1, None), user).in_session(&session, "test"))
    }

    pub fn system(&self, agency: &str, system: &str) -> Caller<'_> {
        let channel = self.cluster.channel_with(1, Some(certificate_of(agency, system)));
        Caller(&self.cluster, Person::of(&channel, system, agency))
    }

    /// Puts an interconnection security agreement (ISA) for the system `link` in force, creating an external agency if
    /// needed. It names interface-exchange, manifest-submit, all datasets and level 1, unless `terms` says otherwise.
    pub fn agree(&self, agency: &str, agreement: &str, terms: Value) -> Caller<'_> {
        let (drafter, now) = (self.user("isa-drafter"), self.cluster.clock(1).now());
        if drafter.try_call("Agencies/Get", json!({"agency": agency})).is_err() {
            let new =
                json!({"id": agency, "name": agency, "external": true, "accepts_level_one": true, "active": true});
            drafter.call("Agencies/Put", json!({"agency": new}));
        }
        let usual = json!({
            "kind": "isa", "functions": [InterfaceExchange, ManifestSubmit], "datasets": Dataset::ALL, "levels": ["1"],
            "authority": "6 U.S.C. 211", "systems": [{"system": "link", "certificate": certificate_of(agency, "link")}],
            "effective": now.before(60_000).rfc3339_seconds(), "expires": now.years_later(2).rfc3339_seconds(),
        });
        drafter
            .call("Agreements/Draft", json!({"agency": agency, "agreement": agreement, "terms": with(usual, terms)}));
        self.advance("isa-reviewer", agency, agreement, "review", 1);
        self.advance("isa-approver", agency, agreement, "approve", 2);
        self.system(agency, "link")
    }

    pub fn end_agreement(&self, agency: &str, agreement: &str) {
        self.advance("isa-approver", agency, agreement, "end", 3);
    }

    fn advance(&self, user: &str, agency: &str, agreement: &str, step: &str, version: u64) {
        let request = json!({"agency": agency, "agreement": agreement, "step": step, "expected_version": version});
        self.user(user).call("Agreements/Advance", request);
        self.settle();
    }

    /// Creates or replaces a [`declaration`], by two people.
    pub fn declare(&self, fields: Value) {
        let (interface, manager) = (declaration(fields), self.user("manager"));
        let stored = manager.try_call("Interfaces/Get", json!({"name": interface["name"]}));
        let put = |version: &Value| json!({"interface": interface, "expected_version": version});
        let first = manager.call("Interfaces/Put", put(&stored.map_or(json!(0), |it| it["version"].clone())));
        if first["change"] == "submitted" {
            self.user("approver").call("Interfaces/Put", put(&first["version"]));
        }
        self.settle();
    }
}
