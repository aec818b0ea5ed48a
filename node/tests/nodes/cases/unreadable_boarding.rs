//! Boarding results of travellers whose document records are damaged or cannot be decrypted.

use model::base::codec;
use model::base::ids::RecordId;
use model::cluster::level::Level;
use model::storage::Slotted;
use model::storage::tables::RECORDS;
use raft::storage::Op;

use super::unreadable::{Fault, damage};
use super::*;
use crate::cluster::DEADLINE;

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

/// The records are valid, so that no screening can find anything before they are damaged. Once they are, nothing tells
/// them from a report.
#[test]
fn board_is_withdrawn_while_a_record_of_the_travellers_document_is_unreadable() {
    let cluster = Cluster::at_level(Level::NEWEST);
    let ann = User::of(&cluster, "ann", "CBP");
    let passenger = |surname: &str, given: &str, number: &str| {
        json!({"surname": surname, "given_names": given, "birth_date": "1981-06-14", "nationality": "IND",
            "documents": [{"kind": "passport", "number": number, "country": "IND"}]})
    };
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
