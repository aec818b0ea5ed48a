//! Records and working state through a port, which has no replica.

use std::collections::BTreeSet;

use model::base::ids::{GroupId, RecordId};
use model::records::case::Day;
use portcullis_node::entries::{Batch, Collection, Expect};
use serde_json::{Value, json};

use super::PORT;
use crate::cluster::people::Person;
use crate::cluster::{Cluster, DEADLINE, eventually, new_id};

const NAME: &str = "Ivo Brandt";

/// A user at one node.
struct Desk<'a>(&'a Cluster, usize);

impl Desk<'_> {
    fn try_call(&self, call: &str, request: Value) -> Result<Value, String> {
        let (ann, channel) = self.0.run(self.1, async |channel| (Person::of(&channel, "ann", "CBP"), channel));
        self.0.call_json(channel, &ann, call, request)
    }

    #[track_caller]
    fn call(&self, call: &str, request: Value) -> Value {
        self.try_call(call, request).unwrap()
    }

    /// A request id whose record will be in a group.
    fn request_in(&self, group: GroupId) -> String {
        let routing = self.0.node(self.1).groups().routing().unwrap();
        let mut ids = std::iter::repeat_with(new_id);
        ids.find(|id| routing.taker(RecordId::of_request(*id).slot()) == Some(group)).unwrap().to_string()
    }

    fn subject_in(&self, group: GroupId) -> Value {
        let subject = json!({"subject": "person", "names": [{"kind": "primary", "full": NAME}]});
        self.call("Subjects/Create", json!({"request_id": self.request_in(group), "subject": subject}))["id"].take()
    }

    fn lookout_in(&self, group: GroupId) -> Value {
        let names = json!([{"kind": "primary", "full": NAME}]);
        let lookout = json!({"subject": "person", "names": names, "action": "refer", "reason": "Wanted"});
        let request = json!({"request_id": self.request_in(group), "lookout": lookout});
        eventually(|| self.try_call("Lookouts/Create", request.clone()).ok())["id"].take()
    }
}

fn ids(list: &Value) -> BTreeSet<String> {
    list.as_array().unwrap().iter().map(|it| it["id"].to_string()).collect()
}

fn manifest(number: &str) -> Value {
    let traveller = json!({
        "surname": "Brandt", "given_names": "Ivo", "birth_date": "1981-06-14", "nationality": "MEX", "reference": "1",
        "documents": [{"kind": "passport", "number": "X7711111", "country": "MEX"}],
    });
    let journey = json!({"carrier": "ZZ", "number": number, "origin": "MEX", "departure": "2020-03-01"});
    json!({"manifest": {"journey": journey, "travellers": [traveller]}})
}

#[test]
fn a_port_reads_lists_searches_and_counts_the_records_of_all_groups() {
    let cluster = Cluster::start().sharded();
    let desk = Desk(&cluster, PORT);
    let subjects = [0, 1, 0, 1, 0].map(|group| desk.subject_in(GroupId::Records(group)));
    let all = BTreeSet::from_iter(subjects.iter().map(Value::to_string));
    assert_eq!(desk.call("Subjects/Get", json!({"id": subjects[1]}))["version"], 1);
    assert_eq!(ids(&desk.call("Subjects/History", json!({"id": subjects[0]}))["versions"]).len(), 1);
    let first = desk.call("Subjects/List", json!({"page_size": 3}));
    let rest = desk.call("Subjects/List", json!({"page_token": first["next_page_token"]}));
    assert_eq!(&ids(&first["subjects"]) ^ &ids(&rest["subjects"]), all);
    let found = desk.call("Inquiries/Find", json!({"question": {"name": NAME}, "kinds": ["subject"]}));
    assert_eq!((ids(&found["found"]), &found["unchecked"]), (all, &json!([])));

    desk.call("Manifests/Submit", manifest("1"));
    let found = desk.call("Inquiries/Find", json!({"question": {"document": "X7711111"}, "kinds": ["manifest"]}));
    assert_eq!(ids(&found["found"]).len(), 1);
    let person = desk.call("Persons/Get", json!({"id": found["found"][0]["id"]}));
    assert_eq!((ids(&person["records"]), &person["unchecked"]), (ids(&found["found"]), &json!([])));

    let decision = json!({"traveller": {"name": NAME, "birth_date": "1981-06-14"}, "disposition": "admitted"});
    let encounter = new_id().to_string();
    desk.call(
        "Primary/Dispose",
        json!({"encounter": encounter, "lane": "1", "direction": "inbound", "travellers": [decision]}),
    );
    let traffic = |node| Desk(&cluster, node).call("Reports/Generate", json!({"report": "traffic"}))["rows"].take();
    assert!(!traffic(PORT).as_array().unwrap().is_empty());
    assert_eq!(traffic(PORT), traffic(1));
}

#[test]
fn a_port_keeps_working_state_and_a_subscription_sees_changes_in_every_group() {
    let cluster = Cluster::start().sharded();
    let (entries, queue) = (cluster.node(PORT).entries(), Collection::new(RecordId([1; 16]), "queue"));
    cluster.run(PORT, async |_| {
        // Together they exceed one message.
        for key in 0..6 {
            let (seen, mut batch) = (entries.usage(queue).await.unwrap().version, Batch::default());
            batch.put(queue, &key.to_string(), Expect::Absent, vec![7; 768 << 10], None);
            let written = cluster.node(1).entries().write(batch, None, DEADLINE);
            let (has_changed, version) = tokio::join!(entries.changed(queue, seen, DEADLINE), written);
            assert!(has_changed);
            assert_eq!(entries.get(queue, &key.to_string()).await.unwrap().unwrap().version, version.unwrap());
        }
        assert_eq!(entries.all(queue, "").await.unwrap().len(), 6);
        assert!(entries.get_local(queue, "0").is_err());
    });

    let (desk, until) = (Desk(&cluster, PORT), Day::of(new_id().time()).plus(2).to_string());
    let id = desk.call("Subscriptions/Create", json!({"name": "crew", "until": until, "rows": 1}))["id"].take();
    desk.call("Subscriptions/AddRows", json!({"subscription": id, "rows": [{"row": 1, "queries": [{"name": NAME}]}]}));
    let hits = || desk.call("Subscriptions/Hits", json!({"subscription": id}));
    eventually(|| (hits()["subscription"]["state"] == "active").then_some(()));
    for group in 0..2 {
        let lookout = desk.lookout_in(GroupId::Records(group));
        eventually(|| (hits()["hits"][usize::from(group)]["record"] == lookout).then_some(()));
    }
    assert_eq!(ids(&desk.call("Lookouts/List", json!({}))["lookouts"]).len(), 2);
    assert_eq!(desk.call("Notices/List", json!({}))["notices"][0]["kind"], "new-hits");
}

#[test]
fn searches_lists_reports_and_look_backs_report_a_lost_group() {
    // On six core nodes, one records group can lose all its replicas while the directory keeps its quorum.
    let (mut cluster, port) = (Cluster::start().grown(3, 1), 7);
    let (voters, mut groups) = (cluster.holders(GroupId::Directory), [0, 1].map(GroupId::Records));
    groups.sort_by_key(|group| cluster.holders(*group).iter().filter(|node| voters.contains(node)).count());
    let ([lost, surviving], [_, subject]) = (groups, groups.map(|group| Desk(&cluster, port).subject_in(group)));
    let holders = cluster.holders(lost);
    for node in &holders {
        cluster.cut_off(*node);
    }

    let (desk, missing) = (Desk(&cluster, port), format!("{lost} is not available"));
    eventually(|| desk.try_call("Subjects/Get", json!({"id": subject})).ok());
    let find = json!({"question": {"name": NAME}, "kinds": ["subject", "crossing", "secondary"]});
    let found = eventually(|| desk.try_call("Inquiries/Find", find.clone()).ok());
    assert_eq!(ids(&found["found"]), BTreeSet::from([subject.to_string()]));
    for what in ["travel documents", "crossings", "cases"] {
        assert!(found["unchecked"].to_string().contains(&format!("{what}: {missing}")), "{found}");
    }
    let is_ungrouped = |it: &Value| it["unchecked"].to_string().contains("listed singly");
    let singly = eventually(|| desk.try_call("Persons/Search", find.clone()).ok().filter(is_ungrouped));
    assert_eq!((ids(&singly["others"]), &singly["persons"]), (ids(&found["found"]), &json!([])));
    for (call, request) in [("Subjects/List", json!({})), ("Reports/Generate", json!({"report": "traffic"}))] {
        let error = desk.try_call(call, request).unwrap_err();
        assert!(error.contains("unavailable") && error.contains(&missing), "{error}");
    }

    desk.lookout_in(surviving);
    let (replica, ann) =
        (cluster.group(cluster.holders(surviving)[0], surviving), model::base::ids::UserId::new("ann").unwrap());
    let notice = eventually(|| replica.read(|state| state.mailbox(&ann)).unwrap().notices.into_iter().next());
    assert_eq!(notice.kind, model::records::life::NoticeKind::LookBackIncomplete);
}
