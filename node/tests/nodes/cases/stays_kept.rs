//! Lanes still find a used visa, an overstay and the days left of a stay, and a referral for a forged chip can still be
//! decided, while the records' slots move and after a restore. Overstays of the previous release are found through
//! pointers after an upgrade.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use emrtd::specimen::{Authority, Forgery, ZONE};
use model::base::ids::{GroupId, RecordId};
use model::cluster::level::Level;
use model::cluster::slots::SlotSet;
use model::screening::verdict::Flag;
use model::storage::tables::POINTERS;
use portcullis_node::cut::Cuts;
use proto::v1;

use super::admission::{admit, decision, national};
use super::stays::{VISA, before, has_reason};
use super::*;
use crate::cluster::{DEADLINE, eventually};
use crate::shards::PORT;

const NEW: GroupId = GroupId::Records(2);

/// Omar has used his visa, Zoe has overstayed, and Luc has ten days left.
fn party() -> [Value; 3] {
    [national("Omar Haddad", "JOR"), national("Zoe Marchand", "FRA"), national("Luc Fournier", "FRA")]
}

/// For each of the party, whether an answer has what their records say.
fn found(answer: &Value) -> [bool; 3] {
    let [omar, zoe, luc] = [0, 1, 2].map(|at| &answer["travellers"][at]);
    let (visa, days) = (&omar["visa"], &luc["stay"]["allowances"][0]);
    [
        omar["verdict"]["advice"] == "refer" && visa["state"] == "entries-used" && visa["entries_used"] == 1,
        has_reason(zoe, "earlier-overstay") && zoe["stay"]["overstays"][0]["days_over"] == 10,
        days["days_used"] == 80 && days["days_left"] == 10 && luc["stay"]["incomplete"] == false,
    ]
}

/// An officer's lane at one node.
struct Lane<'a> {
    officer: User<'a>,
    node: usize,
    /// Whether the cluster requires the issuer's record, so that a lane gives no GO while a records group is
    /// unavailable.
    is_strict: bool,
}

impl<'a> Lane<'a> {
    fn at(cluster: &'a Cluster, node: usize) -> Self {
        Self { officer: User::of(cluster, "ann", "CBP"), node, is_strict: false }
    }

    fn try_call(&self, call: &str, request: Value) -> Result<Value, String> {
        let User(cluster, person) = &self.officer;
        cluster.call_json(cluster.channel_with(self.node as u64, None), person, call, request)
    }

    fn examine_party(&self) -> Option<Value> {
        let scans = json!([{"traveller": 1, "visa": VISA}]);
        let request = json!({"inspection": {"lane": "1", "travellers": party()}, "scans": scans});
        self.try_call("Primary/Examine", request).ok()
    }

    /// Whether the lane finds everything. Asserts that the answer flags anything it misses as unchecked or incomplete.
    fn finds_all(&self) -> bool {
        let Some(answer) = self.examine_party() else { return false };
        let [omar, zoe, luc] = [0, 1, 2].map(|at| &answer["travellers"][at]);
        let [has_visa, has_overstay, has_days] = found(&answer);
        let is_incomplete = |traveller: &Value| traveller["stay"]["incomplete"] == true;
        let is_go = |traveller: &Value| traveller["verdict"]["state"] == "go";
        assert!(has_visa || has_reason(omar, "stay-unchecked"), "node {}: {omar}", self.node);
        assert!(has_overstay || is_incomplete(zoe), "node {}: {zoe}", self.node);
        assert!(has_days || is_incomplete(luc), "node {}: {luc}", self.node);
        assert!(!is_go(omar), "node {}: {omar}", self.node);
        if has_overstay || self.is_strict {
            assert!(!is_go(zoe), "node {}: {zoe}", self.node);
        }
        has_visa && has_overstay && has_days
    }

    /// Whether its node may use the pointers of every group.
    fn is_covered(&self) -> bool {
        let groups = self.officer.0.node(self.node).groups();
        let routing = groups.routing().unwrap();
        groups.covered_by_pointers(&routing, 0, Duration::from_secs(4)).len() == routing.shares().count()
    }

    /// Examines a traveller with a forged chip, and returns the decision that refers them.
    fn catch_forgery(&self, name: &str) -> Value {
        let chip = Authority::new("UT", 1).forged(ZONE, b"a photograph", Forgery::ChangedPhoto);
        let groups = Vec::from_iter(chip.data_groups().iter().map(|group| STANDARD.encode(group)));
        let scans = json!([{"traveller": 1, "sod": STANDARD.encode(&chip.sod), "data_groups": groups}]);
        let traveller = national(name, "SWE");
        let request = json!({"inspection": {"lane": "1", "travellers": [traveller]}, "scans": scans});
        let answer = self.try_call("Primary/Examine", request).unwrap();
        assert!(has_reason(&answer, "chip-invalid"), "{answer}");
        json!({"request_id": new_id().to_string(), "encounter": answer["encounter"], "lane": "1",
            "travellers": [{"traveller": traveller, "disposition": "referred"}]})
    }

    /// Returns the id of the secondary inspection.
    fn refer(&self, decision: &Value) -> Value {
        eventually(|| self.try_call("Primary/Decide", decision.clone()).ok())["cases"][0]["id"].take()
    }

    fn refuse_in_secondary(&self, id: &Value) {
        let has_forgery = |case: &Value| {
            case["details"]["secondary"]["reason"].as_str().is_some_and(|it| it.contains(Flag::ChipInvalid.line()))
        };
        let steps = json!([{"take": ""}, {"conclude": {"disposition": "refused", "comment": "Forged chip"}}]);
        eventually(|| {
            let case = self.try_call("Cases/Get", json!({"id": id})).ok().filter(has_forgery)?;
            let change = json!({"id": id, "expected_version": case["version"], "steps": steps});
            match self.try_call("Secondary/Change", change) {
                // A referral is screened again if its first screening had a gap.
                Err(error) if error.contains("stale-version") => None,
                changed => Some(changed.unwrap()),
            }
        });
        assert_eq!(self.officer.get(id)["state"], "submitted");
    }
}

/// Enters the party's records, and returns their ids once every lane and every replica has them.
fn record_party(cluster: &Cluster, lanes: &[Lane]) -> Vec<Value> {
    let (ann, today) = (User::of(cluster, "ann", "CBP"), Day::of(new_id().time()));
    let [omar, zoe, luc] = party();
    let waiver = json!({"code": "WT", "text": "Waiver", "fields": [{"name": "stay-limit", "value": "90 days in 180"}]});
    let classes = json!([waiver, {"code": "B2", "text": "Visitor"}]);
    ann.call("Reference/Put", json!({"table": "classes-of-admission", "entries": classes}));
    ann.issue_visa("N4471902", Day(today.0 - 10), "one");
    let admitted = ann.call("Primary/Dispose", decision(json!([admit(&omar, "B2")])));
    let late = ann.paper(&zoe, "B2", "2020-01-10", "2020-03-01");
    ann.left_on(&late, "2020-03-11");
    let long = ann.paper(&luc, "WT", &before(today, 89), &before(today, 10));
    ann.left_on(&long, &before(today, 10));

    let mut visa = Value::Null;
    for lane in lanes {
        let mut answer = eventually(|| lane.examine_party().filter(|it| found(it) == [true; 3]));
        visa = answer["travellers"][0]["visa"]["id"].take();
    }
    // The next query may reach another replica.
    cluster.run(1, async |_| {
        for node in cluster.running() {
            cluster.node(node).groups().linearize(DEADLINE).await.map(drop).unwrap();
        }
    });
    vec![visa, admitted["crossings"][0].clone(), admitted["cases"][0]["id"].clone(), late, long]
}

fn slots_of(ids: &[Value]) -> SlotSet {
    ids.iter().map(|id| id.as_str().unwrap().parse::<RecordId>().unwrap().slot()).collect()
}

/// Examines the party at every lane until something has happened, and then until all of them find everything.
fn examine_until(lanes: &[Lane], has_happened: impl Fn() -> bool) {
    eventually(|| {
        let is_over = has_happened();
        let finding = lanes.iter().filter(|lane| lane.finds_all()).count();
        (is_over && finding == lanes.len()).then_some(())
    });
}

#[test]
fn findings_and_referrals_follow_their_slots_to_a_new_group() {
    let cluster = Cluster::with_groups(2, Cuts::default(), usize::MAX).grown(0, 1);
    let lanes = [1, 4].map(|node| Lane::at(&cluster, node));
    let [core, port] = &lanes;
    let mut ids = record_party(&cluster, &lanes);
    let [first, mut second] = ["Ivo Brandt", "Nils Holgersson"].map(|name| port.catch_forgery(name));
    let earlier = port.refer(&first);
    ids.push(earlier.clone());
    let slots = slots_of(&ids);

    core.officer.call("Slots/AddGroup", json!({"group": NEW.to_string()}));
    // At this low rate, some examinations run while the copy is incomplete.
    core.officer.call("Slots/Move", json!({"to": NEW.to_string(), "slots": slots.to_string(), "rate": 100}));
    let moving = std::iter::repeat_with(new_id).find(|id| slots.contains(RecordId::of_request(*id).slot()));
    second["request_id"] = json!(moving.unwrap().to_string());
    let meanwhile = port.refer(&second);
    let has_followed = |lane: &Lane| {
        let routing = cluster.node(lane.node).groups().routing().unwrap();
        slots.iter().all(|slot| routing.holder(slot).is_ok_and(|share| share.id() == NEW))
    };
    examine_until(&lanes, || lanes.iter().all(has_followed));
    for referral in [earlier, meanwhile] {
        port.refuse_in_secondary(&referral);
    }
}

#[test]
#[ignore = "long: scripts/test --full"]
fn with_pointers_no_lane_clears_a_used_visa_or_an_overstay_during_a_split_or_once_the_old_rows_are_gone() {
    let cluster = Cluster::with_groups(2, Cuts::default(), 0).sharded();
    cluster.rebalance(v1::RebalanceRequest { require_issuer_record: Some(true), ..Default::default() });
    let lanes = [1, 4, PORT].map(|node| Lane { is_strict: true, ..Lane::at(&cluster, node) });
    let [core, _, port] = &lanes;
    eventually(|| port.is_covered().then_some(()));
    let mut ids = record_party(&cluster, &lanes);
    let referral = port.refer(&port.catch_forgery("Ivo Brandt"));
    ids.push(referral.clone());

    let is_done = || core.try_call("Slots/Status", json!({})).is_ok_and(|it| it["last"]["state"] == "done");
    core.officer.call("Slots/Split", json!({"group": GroupId::Records(1).to_string()}));
    examine_until(&lanes, is_done);
    // The split takes only some of the party's slots.
    core.officer.call("Slots/Move", json!({"to": NEW.to_string(), "slots": slots_of(&ids).to_string(), "rate": 100}));
    examine_until(&lanes, || is_done() && port.is_covered());
    port.refuse_in_secondary(&referral);
}

#[test]
fn a_restored_cluster_finds_a_used_visa_an_overstay_and_the_days_left_and_decides_a_referral() {
    let mut cluster = Cluster::with_groups(2, Cuts::default(), usize::MAX);
    let lanes = [Lane::at(&cluster, 1)];
    record_party(&cluster, &lanes);
    let referral = lanes[0].refer(&lanes[0].catch_forgery("Ivo Brandt"));
    let (backup, groups) = (cluster.copy_of_states(), cluster.node(1).groups().ids().collect());
    for node in cluster.running() {
        cluster.cut_off(node);
    }
    let restored = cluster.restore(backup, groups, 2);
    cluster.serve_from(restored);

    let lane = Lane { is_strict: true, ..Lane::at(&cluster, restored) };
    eventually(|| lane.finds_all().then_some(()));
    lane.refuse_in_secondary(&referral);
}

/// The number of pointers to a record, in a cluster whose node 1 has every group.
fn pointers_to(cluster: &Cluster, id: RecordId) -> usize {
    let groups = cluster.node(1).groups();
    cluster.run(1, async |_| groups.linearize(DEADLINE).await.map(drop).unwrap());
    let rows = groups.records().flat_map(|group| {
        group.read(|state| POINTERS.scan(state.0).keys(usize::MAX, |pointer| pointer.place.id)).unwrap()
    });
    rows.filter(|record| *record == id).count()
}

#[test]
fn with_pointers_an_overstay_of_the_previous_release_is_found_under_another_spelling_after_the_upgrade() {
    let mut cluster = Cluster::at_level(Level::NATIONAL).behind_a_port();
    let (holder, respelt) = (national("Günther Farnelebeck", "CHE"), national("GUENTHER PAUL FARNELEBECK", "CHE"));
    let id = User::of(&cluster, "ann", "CBP").paper(&holder, "B2", "2020-01-10", "2020-03-01");
    let id: RecordId = id.as_str().unwrap().parse().unwrap();
    (cluster.level, cluster.options.groups_without_pointers) = (Level::NEWEST, 0);
    cluster.power_cut();
    cluster.power_on();

    let port = Lane::at(&cluster, cluster.serving(1));
    // None until the port has a complete answer, and can use pointers for it.
    let has_overstay = |traveller: &Value| {
        let answer = port.try_call("Primary/Inspect", json!({"lane": "1", "travellers": [traveller]})).ok()?;
        let is_complete = answer["travellers"][0]["stay"]["incomplete"] != true;
        (is_complete && port.is_covered()).then(|| has_reason(&answer, "open-overstay"))
    };
    eventually(|| has_overstay(&holder).filter(|found| *found));
    assert!(!eventually(|| has_overstay(&respelt)), "the I-94 already has the token");
    let earlier = eventually(|| Some(pointers_to(&cluster, id)).filter(|count| *count > 0));

    // The backfill of pointers is over, and the indexing makes no new version, so it must store the pointer itself.
    eventually(|| port.try_call("Upgrades/Raise", json!({"level": Level::NEWEST.0})).ok());
    eventually(|| (pointers_to(&cluster, id) == earlier + 1).then_some(()));
    eventually(|| has_overstay(&respelt).filter(|found| *found));
    assert_eq!(port.officer.get(&json!(id.to_string()))["version"], 1);
}
