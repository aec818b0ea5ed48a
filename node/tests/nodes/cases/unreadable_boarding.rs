//! Boarding results of travellers whose flights, entries or document records are damaged or cannot be decrypted.

use std::time::Duration;

use model::base::codec;
use model::base::ids::RecordId;
use model::cluster::level::Level;
use model::storage::Slotted;
use model::storage::tables::RECORDS;
use raft::storage::Op;

use super::unreadable::{Fault, damage};
use super::unreadable_alerts::is_alerted;
use super::*;
use crate::cluster::{DEADLINE, eventually};

/// Keeps the row of a document. The result writes it back on every node.
fn keep_row(cluster: &Cluster, id: &Value) -> Box<dyn Fn(&Cluster)> {
    let id: RecordId = id.as_str().unwrap().parse().unwrap();
    let group = cluster.node(1).groups().routing().unwrap().holder(id.slot()).unwrap().id();
    cluster.run(1, async |_| cluster.group(1, group).linearize(DEADLINE).await.unwrap());
    let record = cluster.group(1, group).read(|state| state.record(Dataset::Tecs, id)).unwrap().unwrap();
    let (key, row) = (RECORDS.key(&(Dataset::Tecs, Slotted(id))), codec::encode(&record).unwrap());
    Box::new(move |cluster: &Cluster| {
        for node in cluster.running() {
            cluster.group(node, group).machine().store().write(vec![Op::Put(key.clone(), row.clone())]).unwrap();
        }
    })
}

fn passenger(surname: &str, given: &str, number: &str) -> Value {
    json!({"surname": surname, "given_names": given, "birth_date": "1981-06-14", "nationality": "IND",
        "documents": [{"kind": "passport", "number": number, "country": "IND"}]})
}

/// Announces a flight with one traveller, and waits for `board`. Returns the ids of the flight and the entry.
fn board(user: &User<'_>, number: &str, traveller: Value) -> (Value, Value) {
    let journey = json!({"carrier": "ZZ", "number": number, "origin": "MEX", "departure": days_ago(0)});
    let submitted = user.call("Manifests/Submit", json!({"manifest": {"journey": journey, "travellers": [traveller]}}));
    let receipt = &submitted["receipts"][0];
    user.await_boarding(&receipt["results"][0]["passenger"], "board");
    (receipt["flight"].clone(), receipt["results"][0]["passenger"].clone())
}

/// The records are valid, so that no screening can find anything before they are damaged. Once they are, nothing tells
/// them from a report.
#[test]
fn board_is_withdrawn_while_a_record_of_the_travellers_document_is_unreadable() {
    let cluster = Cluster::at_level(Level::NEWEST);
    let ann = User::of(&cluster, "ann", "CBP");
    // A visa is found by its holder, and a passport only by its number.
    let cases = [
        ("Arjun", "Mehta", "visa", Fault::Ciphertext),
        ("Ivo", "Brandt", "visa", Fault::Key),
        ("Leo", "Okafor", "visa", Fault::Checksum),
        ("Celia", "Fiskotsky", "passport", Fault::Ciphertext),
        ("Ulla", "Ruskennig", "passport", Fault::Key),
    ];
    let (mut travellers, mut records) = (vec![passenger("Thompson", "Gwyneth", "P7654321")], Vec::new());
    for (at, (given, surname, kind, fault)) in cases.into_iter().enumerate() {
        let (name, number) = (format!("{given} {surname}"), format!("Z123456{at}"));
        let id = if kind == "visa" {
            ann.enter_visa(&format!("R773099{at}"), &name, "2019-04-14", "valid")
        } else {
            let passport = json!({"kind": kind, "number": number, "country": "IND", "names": [name]});
            ann.call("Documents/Create", json!({"document": passport}))["id"].take()
        };
        travellers.push(passenger(surname, given, &number));
        records.push((keep_row(&cluster, &id), id, fault));
    }
    let journey = json!({"carrier": "ZZ", "number": "ZZ1", "origin": "MEX", "departure": days_ago(0)});
    let submitted = ann.call("Manifests/Submit", json!({"manifest": {"journey": journey, "travellers": travellers}}));
    let entry = |at: usize| &submitted["receipts"][0]["results"][at]["passenger"];
    let await_holders = |result: &str| (1..=cases.len()).for_each(|at| ann.await_boarding(entry(at), result));
    await_holders("board");
    ann.await_boarding(entry(0), "board");

    for (_, id, fault) in &records {
        damage(&cluster, Dataset::Tecs, id, *fault);
    }
    // A stranger's revoked visa has everyone with its date of birth screened again.
    ann.enter_visa("N4471902", "Omar Haddad", "2019-04-14", "revoked");
    await_holders("unchecked");
    assert_eq!(ann.call("Flights/GetPassenger", json!({"id": entry(0)}))["passenger"]["result"], "board");

    for (restore, ..) in &records {
        restore(&cluster);
    }
    await_holders("board");
}

#[test]
fn an_unreadable_entry_does_not_hold_up_its_carriers_other_updates() {
    let cluster = Cluster::at_level(Level::NEWEST);
    let ann = User::of(&cluster, "ann", "CBP");
    let (_, mina) = board(&ann, "ZZ1", passenger("Rao", "Mina", "Z7654321"));
    let (_, arjun) = board(&ann, "ZZ2", passenger("Mehta", "Arjun", "Z1234567"));
    for (entry, visa, name) in [(&mina, "R7730998", "Mina Rao"), (&arjun, "R7730999", "Arjun Mehta")] {
        ann.enter_visa(visa, name, "2019-04-14", "revoked");
        ann.await_boarding(entry, "do-not-board");
    }
    let list = || ann.call("Manifests/Updates", json!({}));
    let both = list();
    assert_eq!(both["updates"].as_array().unwrap().len(), 2, "{both}");

    for fault in [Fault::Ciphertext, Fault::Key, Fault::Checksum] {
        damage(&cluster, Dataset::Apis, &mina, fault);
        let rest = list();
        assert_eq!(rest["updates"].as_array().unwrap().len(), 1, "{rest}");
        assert_eq!(rest["updates"][0]["result"]["passenger"], arjun);
        assert_eq!(rest["missing_groups"].as_array().unwrap().len(), 1, "{rest}");
    }
    assert!(is_alerted(&ann, "record-unreadable"));
    assert!(ann.try_call("Manifests/Acknowledge", json!({"ids": each(&both["updates"], "id")})).is_err());
    assert_eq!(list()["updates"], json!([]));
}

#[test]
fn a_damaged_flight_does_not_keep_other_flights_cleared_to_board() {
    let cluster = Cluster::at_level(Level::NEWEST);
    let ann = User::of(&cluster, "ann", "CBP");
    let (flight, _) = board(&ann, "ZZ1", passenger("Rao", "Mina", "Z7654321"));
    let (_, arjun) = board(&ann, "ZZ2", passenger("Mehta", "Arjun", "Z1234567"));

    damage(&cluster, Dataset::Apis, &flight, Fault::Checksum);
    ann.enter_visa("R7730999", "Arjun Mehta", "2019-04-14", "revoked");
    ann.await_boarding(&arjun, "do-not-board");
}

#[test]
fn a_stream_of_undecryptable_changes_does_not_delay_a_withdrawal() {
    let cluster = Cluster::at_level(Level::NEWEST);
    let ann = User::of(&cluster, "ann", "CBP");
    let visa = ann.enter_visa("R7730999", "Arjun Mehta", "2019-04-14", "valid");
    let (_, arjun) = board(&ann, "ZZ1", passenger("Mehta", "Arjun", "Z1234567"));

    damage(&cluster, Dataset::Tecs, &visa, Fault::Ciphertext);
    let mut number = 1_000_000;
    eventually(|| {
        // Most of these are damaged before the watch reads them.
        number += 1;
        let passport =
            json!({"kind": "passport", "number": format!("P{number}"), "country": "JOR", "names": ["Omar Haddad"]});
        let id = ann.call("Documents/Create", json!({"document": passport}))["id"].take();
        damage(&cluster, Dataset::Tecs, &id, Fault::Ciphertext);
        std::thread::sleep(Duration::from_millis(700));
        (ann.call("Flights/GetPassenger", json!({"id": arjun}))["passenger"]["result"] == "unchecked").then_some(())
    });
}
