//! Records that are damaged or cannot be decrypted.

use model::audit::event::EventDraft;
use model::base::codec::{self, Stored};
use model::base::ids::{GroupId, RecordId};
use model::cluster::island::{SpooledEvent, carries_decision};
use model::cluster::level::Level;
use model::keys::seal::Sealed;
use model::records::crossing::Way;
use model::storage::Slotted;
use model::storage::tables::RECORDS;
use raft::storage::{Engine, Op, keys};

use super::admission::{admit, national};
use super::offline::{before_an_outage, island, isolate, reconnect, status_when};
use super::stays::{VISA, has_reason, noon};
use super::*;
use crate::cluster::people::Person;
use crate::cluster::{DEADLINE, eventually};

/// How a record becomes unreadable.
#[derive(Debug, Clone, Copy)]
pub(super) enum Fault {
    /// Its row fails the checksum.
    Checksum,
    /// Its row is intact, but its ciphertext was altered.
    Ciphertext,
    /// Its row is intact, but names a key that no node has.
    Key,
}

impl Fault {
    /// The row of a value with this fault.
    fn row<T: Stored>(self, mut value: T, sealed: fn(&mut T) -> &mut Sealed) -> Vec<u8> {
        match self {
            Self::Checksum => {}
            Self::Ciphertext => sealed(&mut value).ciphertext[0] ^= 1,
            Self::Key => sealed(&mut value).key = u32::MAX,
        }
        let mut row = codec::encode(&value).unwrap();
        if matches!(self, Self::Checksum) {
            *row.last_mut().unwrap() ^= 1;
        }
        row
    }
}

pub(super) fn holder_of(cluster: &Cluster, id: RecordId) -> GroupId {
    cluster.node(1).groups().routing().unwrap().holder(id.slot()).unwrap().id()
}

/// In an order in which one record can get them all.
const FAULTS: [Fault; 3] = [Fault::Ciphertext, Fault::Key, Fault::Checksum];

/// Makes a record unreadable on every node that has its row.
pub(super) fn damage(cluster: &Cluster, dataset: Dataset, id: &Value, fault: Fault) {
    damage_at(cluster, &cluster.running(), dataset, id, fault);
}

/// Makes a record unreadable on those of `nodes` that have its row.
fn damage_at(cluster: &Cluster, nodes: &[usize], dataset: Dataset, id: &Value, fault: Fault) {
    let id: RecordId = id.as_str().unwrap().parse().unwrap();
    let (group, key) = (holder_of(cluster, id), RECORDS.key(&(dataset, Slotted(id))));
    for &node in nodes {
        cluster.run(node, async |_| cluster.group(node, group).linearize(DEADLINE).await.unwrap());
    }
    let replicas = Vec::from_iter(nodes.iter().map(|node| cluster.group(*node, group)).filter(|it| !it.is_mirror()));
    assert!(!replicas.is_empty(), "none of the nodes has the record");
    for replica in replicas {
        let record = replica.read(|state| state.record(dataset, id)).unwrap().unwrap();
        let row = fault.row(record, |it| &mut it.sealed);
        replica.machine().store().write(vec![Op::Put(key.clone(), row)]).unwrap();
    }
}

#[test]
fn a_query_without_a_document_is_not_cleared_if_a_revoked_visa_cannot_be_decrypted() {
    let cluster = Cluster::at_level(Level::NEWEST);
    let ann = User::of(&cluster, "ann", "CBP");
    let id = ann.enter_visa("R7730999", "Arjun Mehta", "2019-04-14", "revoked");
    eventually(|| (ann.verdict_by_name("Arjun Mehta")["advice"] == "refer").then_some(()));

    for fault in FAULTS {
        damage(&cluster, Dataset::Tecs, &id, fault);
        let verdict = ann.verdict_by_name("Arjun Mehta");
        assert_eq!(verdict["advice"], "ask-again", "{verdict}");
        // The self-test may find the damage too, but it reports another gap.
        let gaps = verdict["unchecked"].as_array().unwrap();
        assert!(gaps.iter().any(|gap| gap.as_str().unwrap().starts_with("document: ")), "{verdict}");
    }
}

fn with_all_records_on_node_1(is_sharded: bool) -> Cluster {
    let cluster = Cluster::at_level(Level::NEWEST);
    if is_sharded { cluster.grown(0, 1) } else { cluster }
}

/// Asserts that a lane did not clear its first traveller, because of a record that it could not read.
#[track_caller]
pub(super) fn assert_unreadable(answer: &Value) {
    let line = json!("traveller 1: records: one that may concern this traveller could not be read");
    assert_eq!(answer["advice"], "ask-again", "{answer}");
    assert_eq!(answer["travellers"][0]["verdict"]["advice"], "ask-again", "{answer}");
    assert!(answer["verdict"]["unchecked"].as_array().unwrap().contains(&line), "{answer}");
}

#[test]
fn a_lane_does_not_clear_the_holder_of_an_unreadable_revoked_visa_but_clears_others() {
    let cluster = Cluster::at_level(Level::NEWEST);
    let ann = User::of(&cluster, "ann", "CBP");
    let id = ann.enter_visa("R7730999", "Arjun Mehta", "2019-04-14", "revoked");
    // Omar has the same date of birth.
    let (arjun, omar) = (national("Arjun Mehta", "IND"), national("Omar Haddad", "JOR"));
    eventually(|| has_reason(&ann.at_the_lane(&arjun), "visa-revoked").then_some(()));

    for fault in FAULTS {
        damage(&cluster, Dataset::Tecs, &id, fault);
        assert_unreadable(&ann.at_the_lane(&json!({"name": "Arjun Mehta", "birth_date": "1981-06-14"})));
        let party = ann.call("Primary/Inspect", json!({"lane": "1", "travellers": [arjun, omar]}));
        assert_unreadable(&party);
        assert_eq!(party["travellers"][1]["verdict"]["advice"], "go", "{party}");
        assert_eq!(ann.at_the_lane(&omar)["advice"], "go");
        let receipt = json!({"receipt": party["audit"]["receipt"], "group": party["audit"]["group"]});
        assert_eq!(ann.call("Audit/Shown", receipt)["compared"], "same");

        let admission = json!({"encounter": new_id().to_string(), "lane": "1", "travellers": [admit(&arjun, "B2")]});
        ann.fails("Primary/Decide", admission, "travellers[0].comment: give a reason for deciding against the advice");
    }
}

#[test]
fn a_lane_learns_no_detail_of_an_unreadable_hidden_visa() {
    let cluster = Cluster::staffed_by(&[
        ("ann", General, &[RecordCreate, DocumentFeed], Dataset::ALL),
        ("bob", General, &[PrimaryQuery], &[Dataset::Bci, Dataset::Niis]),
    ]);
    let [ann, bob] = ["ann", "bob"].map(|user| User::signed_on(&cluster, user));
    let id = ann.enter_visa("R7730999", "Arjun Mehta", "2019-04-14", "revoked");
    let arjun = national("Arjun Mehta", "IND");
    eventually(|| has_reason(&bob.at_the_lane(&arjun), "visa-revoked").then_some(()));

    for fault in FAULTS {
        damage(&cluster, Dataset::Tecs, &id, fault);
        let answer = bob.at_the_lane(&arjun);
        // Behind a port, the mirror's copy is intact and still refers.
        assert_ne!(answer["advice"], "go", "{answer}");
        assert_eq!([id.as_str().unwrap(), "R7730999"].map(|it| answer.to_string().contains(it)), [false; 2]);
    }
}

#[test]
fn a_lane_does_not_clear_whoever_shows_an_unreadable_visa() {
    let cluster = Cluster::at_level(Level::NEWEST);
    let ann = User::of(&cluster, "ann", "CBP");
    let id = ann.enter_visa("N4471902", "Arjun Mehta", "2019-04-14", "stolen");
    // Omar is not its holder, so only the number finds it. A citizen needs no visa, but is referred for a stolen one.
    let bearers = ["JOR", "USA"].map(|nationality| national("Omar Haddad", nationality));
    for omar in &bearers {
        eventually(|| has_reason(&ann.examined(omar, VISA), "visa-revoked").then_some(()));
    }

    for fault in FAULTS {
        damage(&cluster, Dataset::Tecs, &id, fault);
        for omar in &bearers {
            assert_unreadable(&ann.examined(omar, VISA));
            assert_eq!(ann.examined(omar, "N9999999:USA")["advice"], "go");
        }
    }
}

#[test]
fn a_lane_does_not_clear_a_visitor_whose_admission_is_damaged() {
    for (dataset, is_sharded) in [(Dataset::Bci, false), (Dataset::Niis, false), (Dataset::Niis, true)] {
        let cluster = with_all_records_on_node_1(is_sharded);
        let issued = Day(noon(&cluster).0 - 10);
        let (ann, omar) = (User::of(&cluster, "ann", "CBP"), national("Omar Haddad", "JOR"));
        ann.issue_visa("N4471902", issued, "two");
        let visa = || ann.examined(&omar, VISA)["travellers"][0]["visa"].take();
        eventually(|| (visa()["state"] == "valid").then_some(()));
        let encounter = ann.examined(&omar, VISA)["encounter"].take();
        let decided = ann
            .call("Primary/Decide", json!({"encounter": encounter, "lane": "1", "travellers": [admit(&omar, "B2")]}));
        eventually(|| (visa()["entries_used"] == 1).then_some(()));

        let id = if dataset == Dataset::Bci {
            // Push the admission out of the newest crossings, which every inspection reads.
            for _ in 0..6 {
                ann.dispose(json!({"traveller": omar, "disposition": "departed"}));
            }
            &decided["crossings"][0]
        } else {
            &decided["cases"][0]["id"]
        };
        for fault in FAULTS {
            damage(&cluster, dataset, id, fault);
            assert_unreadable(&ann.examined(&omar, VISA));
            let other = json!({"name": "Mina Rao", "birth_date": "1990-02-03", "document": "Z7654321:IND"});
            assert_eq!(ann.at_the_lane(&other)["advice"], "go");
        }
    }
}

#[test]
fn a_lane_does_not_clear_a_traveller_whose_denied_boarding_is_unreadable() {
    damaged_denial_is_not_cleared(with_all_records_on_node_1(false));
}

/// Such a lane goes on without a group that does not answer.
#[test]
fn a_lane_of_a_sharded_cluster_does_not_take_a_damaged_row_for_a_silent_group() {
    damaged_denial_is_not_cleared(with_all_records_on_node_1(true));
}

#[test]
fn a_port_does_not_take_a_row_that_is_damaged_on_every_replica_for_a_silent_group() {
    damaged_denial_is_not_cleared(Cluster::at_level(Level::NEWEST).behind_a_port());
}

impl User<'_> {
    /// Records a crossing, and returns its id.
    pub(super) fn cross(&self, traveller: &Value, disposition: &str) -> Value {
        let decision = json!({"traveller": traveller, "disposition": disposition});
        let direction = if disposition == "departed" { "outbound" } else { "inbound" };
        let request =
            json!({"encounter": new_id().to_string(), "lane": "1", "direction": direction, "travellers": [decision]});
        self.call("Primary/Dispose", request)["crossings"][0].take()
    }
}

#[test]
fn a_lane_does_not_clear_a_traveller_whose_recent_refusal_is_unreadable() {
    let at_a_port = Cluster::at_level(Level::NEWEST).behind_a_port();
    for cluster in [with_all_records_on_node_1(false), with_all_records_on_node_1(true), at_a_port] {
        let (ann, omar) = (User::of(&cluster, "ann", "CBP"), traveller("Omar Haddad", "G1234567"));
        let refusal = ann.cross(&omar, "refused");
        eventually(|| has_reason(&ann.at_the_lane(&omar), "recent-refusal").then_some(()));
        for fault in FAULTS {
            damage(&cluster, Dataset::Bci, &refusal, fault);
            assert_unreadable(&ann.at_the_lane(&omar));
            assert_eq!(ann.advice(&traveller("Mina Rao", "G7654321")), "go", "{fault:?}");
        }
    }
}

#[test]
fn a_refusal_behind_a_crossing_that_cannot_be_decrypted_still_refers() {
    let cluster = with_all_records_on_node_1(true);
    // With one passport, the lane could read intact copies from its history row.
    let (ann, omar) = (User::of(&cluster, "ann", "CBP"), |passport| traveller("Omar Haddad", passport));
    ann.cross(&omar("G1234567"), "refused");
    damage(&cluster, Dataset::Bci, &ann.cross(&omar("G7777777"), "departed"), Fault::Ciphertext);
    eventually(|| has_reason(&ann.at_the_lane(&omar("G5550123")), "recent-refusal").then_some(()));
}

#[test]
fn asking_again_does_not_clear_a_traveller_once_a_damaged_row_has_stopped_its_group() {
    let mut cluster = Cluster::at_level(Level::NEWEST).grown(2, 0).behind_a_port();
    let (ann, omar) = (User::of(&cluster, "ann", "CBP"), traveller("Omar Haddad", "G1234567"));
    let refusal = ann.cross(&omar, "refused");
    damage(&cluster, Dataset::Bci, &refusal, Fault::Checksum);
    eventually(|| (ann.advice(&omar) == "ask-again").then_some(()));

    let group = holder_of(&cluster, refusal.as_str().unwrap().parse().unwrap());
    cluster.lose(group);
    let ann = User::of(&cluster, "ann", "CBP");
    let lacks_the_group = |answer: &Value| answer.to_string().contains(&group.to_string());
    let other = eventually(|| Some(ann.at_the_lane(&traveller("Mina Rao", "G7654321"))).filter(lacks_the_group));
    assert_eq!(other["advice"], "go", "{other}");
    assert_unreadable(&ann.at_the_lane(&omar));
}

/// The events in the first spool, with their keys.
fn spooled(cluster: &Cluster) -> Vec<(Vec<u8>, SpooledEvent)> {
    let mut events = Vec::new();
    let mut keep = |key: &[u8], row: &[u8]| {
        events.push((key.to_vec(), codec::decode::<SpooledEvent>(row).unwrap()));
        true
    };
    cluster.spools[0].log().unwrap().scan(&keys::spooled(0), &keys::spooled(u64::MAX), &mut keep).unwrap();
    events
}

/// Changes the last event in the first node's spools, which must be a decision, and damages it in both.
pub(super) fn damage_last_decision(cluster: &Cluster, fault: Fault, change: fn(&mut EventDraft)) {
    let (key, mut decision) = spooled(cluster).pop().unwrap();
    assert!(carries_decision(&decision.event.header), "{:?}", decision.event.header);
    change(&mut decision.event);
    let row = fault.row(decision, |it| &mut it.event.payload);
    for device in cluster.spools[..2].iter().map(|spool| spool.log().unwrap()) {
        device.write(vec![Op::Put(key.clone(), row.clone())]).unwrap();
        cluster.run(1, async |_| device.sync().await.unwrap());
    }
}

/// Refuses a traveller at an offline port, and stops its node. The decision is then damaged in both spools, and has no
/// key of its traveller.
pub(super) fn stopped_with_a_damaged_refusal(traveller: &Value, fault: Fault) -> (Cluster, Person) {
    stopped_with_a_changed_refusal(traveller, fault, |it| it.tokens = it.tokens.split_off(it.tokens.len() - 3))
}

/// The same, with any change to the decision's event.
fn stopped_with_a_changed_refusal(traveller: &Value, fault: Fault, change: fn(&mut EventDraft)) -> (Cluster, Person) {
    let (mut cluster, session) = before_an_outage(true);
    // A node that starts offline needs a freshness mark, which it writes into this row.
    let head = || cluster.spools[1].log().unwrap().get(keys::SPOOL_HEAD).unwrap();
    let before = head();
    eventually(|| (head() != before).then_some(()));
    isolate(&mut cluster, true);
    let (session, port) = (session.for_purpose("primary"), cluster.serving(1));
    User(&cluster, session.clone()).cross(traveller, "refused");
    damage_last_decision(&cluster, fault, change);
    cluster.cut_off(port);
    cluster.disk(port).memory.process_ends();
    (cluster, session)
}

#[test]
fn a_restarted_offline_port_does_not_clear_a_traveller_whose_undelivered_refusal_is_unreadable() {
    let omar = traveller("Omar Haddad", "G1234567");
    for fault in [Fault::Key, Fault::Checksum] {
        let (mut cluster, session) = stopped_with_a_damaged_refusal(&omar, fault);
        cluster.restart(cluster.serving(1));
        status_when(&cluster, |it| !it.connected && it.spools == "ready");
        let (ann, query) = (User(&cluster, session), json!({"lane": "1", "travellers": [omar]}));
        assert_unreadable(&eventually(|| ann.try_call("Primary/Inspect", query.clone()).ok()));
        // Lookouts still refer, and decisions are still recorded.
        assert_eq!(ann.advice(&json!({"name": "Ivo Brandt"})), "refer");
        let mina = traveller("Mina Rao", "G7654321");
        ann.cross(&mina, "refused");
        assert!(has_reason(&ann.at_the_lane(&mina), "recent-refusal"), "{fault:?}");
    }
}

/// Leaves a decision about the passport G1234567 with the keys that release fec49ebf wrote.
fn as_an_earlier_release_wrote_it(event: &mut EventDraft) {
    let of_decision = event.tokens.split_off(event.tokens.len() - 3);
    event.tokens.truncate(event.tokens.len() - Way::document("G1234567").len() - 1);
    event.tokens.extend(of_decision);
}

#[test]
fn a_connected_lane_does_not_clear_the_traveller_of_a_decision_that_cannot_be_delivered() {
    let (omar, mina) = (traveller("Omar Haddad", "G1234567"), traveller("Mina Rao", "G7654321"));
    let namesake = json!({"name": "Omar Haddad", "birth_date": "1990-02-03", "document": "G5550123:MEX"});
    let changes: [fn(&mut EventDraft); 2] = [|_| {}, as_an_earlier_release_wrote_it];
    for change in changes {
        let (mut cluster, session) = stopped_with_a_changed_refusal(&omar, Fault::Key, change);
        cluster.restart(cluster.serving(1));
        status_when(&cluster, |it| !it.connected && it.spools == "ready");
        let ann = User(&cluster, session);
        eventually(|| ann.try_call("Primary/Inspect", json!({"lane": "1", "travellers": [mina]})).ok());
        ann.cross(&mina, "refused");

        cluster.power_cut();
        cluster.power_on();
        cluster.wait_for_all_groups();
        status_when(&cluster, |it| it.connected && it.spooled == 0);
        let chief = User::signed_on(&cluster, "chief");
        eventually(|| has_reason(&chief.at_the_lane(&mina), "recent-refusal").then_some(()));
        for shown in [omar.clone(), traveller("Omar Haddad", "G7777777"), traveller("Leo Okafor", "G1234567")] {
            let answer = eventually(|| {
                let party = json!({"lane": "1", "travellers": [shown, namesake]});
                let answer = chief.try_call("Primary/Inspect", party).ok()?;
                (answer["advice"] != "go" && answer["travellers"][1]["verdict"]["advice"] == "go").then_some(answer)
            });
            assert_unreadable(&answer);
        }
    }
}

#[test]
fn the_loss_of_the_last_spooled_event_is_an_incident_and_does_not_affect_the_next_outage() {
    let (mut cluster, session) = stopped_with_a_damaged_refusal(&traveller("Omar Haddad", "G1234567"), Fault::Checksum);
    reconnect(&mut cluster);
    status_when(&cluster, |it| it.episodes.iter().any(|it| it.incidents == 1 && it.closed_by == "spools-damaged"));
    isolate(&mut cluster, true);
    assert_eq!(User(&cluster, session).advice(&traveller("Mina Rao", "G7654321")), "go");
}

#[test]
fn an_offline_port_does_not_clear_a_traveller_whose_undelivered_refusal_is_unreadable() {
    let (cluster, session) = island(true);
    let (ann, omar) = (User(&cluster, session.for_purpose("primary")), traveller("Omar Haddad", "G1234567"));
    ann.cross(&omar, "refused");
    let devices = Vec::from_iter(cluster.spools.iter().map(|spool| spool.log().unwrap()));
    let events = spooled(&cluster);
    let mina = traveller("Mina Rao", "G7654321");
    ann.cross(&mina, "refused");

    for fault in FAULTS {
        let rows =
            events.iter().map(|(key, it)| Op::Put(key.clone(), fault.row(it.clone(), |it| &mut it.event.payload)));
        let rows = Vec::from_iter(rows);
        devices[0].write(rows.clone()).unwrap();
        if matches!(fault, Fault::Checksum) {
            let intact = events.iter().map(|(key, it)| Op::Put(key.clone(), codec::encode(it).unwrap()));
            devices[1].write(intact.collect()).unwrap();
            assert!(has_reason(&ann.at_the_lane(&omar), "recent-refusal"));
        }
        devices[1].write(rows).unwrap();
        assert_unreadable(&ann.at_the_lane(&omar));
        assert!(has_reason(&ann.at_the_lane(&mina), "recent-refusal"), "{fault:?}");
        assert_eq!(ann.advice(&traveller("Leo Okafor", "G5550123")), "go", "{fault:?}");
    }
}

#[test]
fn a_port_reads_the_intact_copy_of_a_row_that_is_damaged_on_two_replicas() {
    let cluster = Cluster::at_level(Level::NEWEST).behind_a_port();
    let ann = User::of(&cluster, "ann", "CBP");
    for (name, document, damaged) in
        [("Omar Haddad", "G1234567", [1, 2]), ("Mina Rao", "G7654321", [2, 3]), ("Ivo Brandt", "G5550123", [1, 3])]
    {
        let refused = traveller(name, document);
        damage_at(&cluster, &damaged, Dataset::Bci, &ann.cross(&refused, "refused"), Fault::Checksum);
        eventually(|| has_reason(&ann.at_the_lane(&refused), "recent-refusal").then_some(()));
    }
}

fn damaged_denial_is_not_cleared(cluster: Cluster) {
    let ann = User::of(&cluster, "ann", "CBP");
    let entry = ann.announce_arjun("Z1234567");
    ann.await_boarding(&entry, "board");
    eventually(|| {
        let version = ann.call("Flights/GetPassenger", json!({"id": entry}))["passenger"]["version"].take();
        let denial = json!({"id": entry, "expected_version": version, "result": "do-not-board", "reason": "Forgery"});
        ann.try_call("Flights/Decide", denial).ok()
    });
    let on_arrival = |traveller: &Value| {
        ann.call("Primary/Inspect", json!({"lane": "1", "mode": "air", "conveyance": "ZZ1", "travellers": [traveller]}))
    };
    let arjun =
        json!({"name": "Arjun Mehta", "birth_date": "1981-06-14", "nationality": "IND", "document": "Z1234567:IND"});
    eventually(|| has_reason(&on_arrival(&arjun), "boarding-denied").then_some(()));

    for fault in FAULTS {
        damage(&cluster, Dataset::Apis, &entry, fault);
        assert_unreadable(&on_arrival(&arjun));
        assert_eq!(on_arrival(&national("Omar Haddad", "JOR"))["advice"], "go");
    }
}

#[test]
fn an_unreadable_manifest_entry_does_not_keep_the_rest_of_its_flight_cleared_to_board() {
    let cluster = Cluster::at_level(Level::NEWEST);
    let ann = User::of(&cluster, "ann", "CBP");
    let travellers = [("Rao", "Mina", "Z7654321"), ("Mehta", "Arjun", "Z1234567")].map(|(surname, given, number)| {
        json!({"surname": surname, "given_names": given, "birth_date": "1981-06-14", "nationality": "IND",
            "documents": [{"kind": "passport", "number": number, "country": "IND"}]})
    });
    let journey = json!({"carrier": "ZZ", "number": "ZZ1", "origin": "MEX", "departure": days_ago(0)});
    let submitted = ann.call("Manifests/Submit", json!({"manifest": {"journey": journey, "travellers": travellers}}));
    let [mina, arjun] = [0, 1].map(|at| &submitted["receipts"][0]["results"][at]["passenger"]);
    ann.await_boarding(mina, "board");
    ann.await_boarding(arjun, "board");

    damage(&cluster, Dataset::Apis, mina, Fault::Checksum);
    ann.enter_visa("R7730999", "Arjun Mehta", "2019-04-14", "revoked");
    ann.await_boarding(arjun, "do-not-board");
}

#[test]
fn a_visa_that_is_out_of_reach_at_an_offline_port_does_not_count_as_unreadable() {
    let (cluster, session) = island(true);
    let answer = User(&cluster, session.for_purpose("primary")).examined(&national("Anjali Mehta", "IND"), VISA);
    assert!(answer["advice"] == "go" && has_reason(&answer, "stay-unchecked"), "{answer}");
}
