//! How EDIFACT interchanges are handled: time stamps, sender addresses, test messages, PNRGOV pushes and receipts.

use edifact::Boarding::{Board, DoNotBoard, InsufficientData};
use serde_json::{Value, json};

use super::carriers::{acknowledge, carrier, codes, hub, send, updates};
use super::lookout;
use crate::cluster::eventually;
use crate::interfaces::each;

const LIST: &str = "745";
const CHANGE: &str = "745+CP";

/// A passenger list with one traveller. `stamp` is the time and control reference in its UNB header segment.
fn paxlst(stamp: &str, kind: &str, reference: &str, surname: &str, passport: &str) -> String {
    format!(
        "UNB+UNOA:4+ZZDCS:ZZ:LHR+BORDER:ZZ+{stamp}++APIS'UNH+1+PAXLST:D:05B:UN:IATA'BGM+{kind}'TDT+20+ZZ7+++ZZ'\
         LOC+125+MEX'DTM+189:2003010900:201'LOC+87+IAH'NAD+FL+++{surname}:IVO'DTM+329:810614'NAT+2+MEX'RFF+AVF:PNR1'\
         RFF+ABO:{reference}'DOC+P+{passport}'LOC+91+MEX'UNT+14+1'UNZ+1+1'"
    )
}

fn stolen(number: &str) -> Value {
    json!({"document": {"kind": "passport", "number": number, "country": "MEX", "names": ["Ivo Abreu"], "status": "stolen"}})
}

#[test]
fn a_change_that_looks_older_is_screened_and_withdraws_the_permission_to_board() {
    let hub = hub();
    let (zz, ann, analyst) = (carrier(&hub, "ZZ"), hub.user("ann"), hub.user("analyst"));
    let wanted = analyst.call("Lookouts/Create", lookout("Ivo Brandtner", "armed-and-dangerous", "1"))["id"].take();
    analyst.call("Documents/Create", stolen("K4444404"));
    let result = |stamp: &str, kind: &str, reference: &str, who: (&str, &str)| {
        let result =
            send(&hub, &zz, &paxlst(stamp, kind, reference, who.0, who.1)).receipts.remove(0).results.remove(0);
        format!("{} {}", result.result, result.sequence)
    };
    let (clean, listed) = (("ABREU", "G1000001"), ("BRANDTNER", "H2220002"));
    for (reference, first, second, who) in [
        ("ZONE", "200301:1700+1", "200301:1130+2", listed),
        ("FUTURE", "300301:0600+1", "200301:0700+2", listed),
        ("COUNTER", "200301:0600+9", "200301:0600+1", listed),
        ("PASSPORT", "200301:1700+1", "200301:1130+2", ("ABREU", "K4444404")),
    ] {
        assert_eq!(result(first, LIST, reference, clean), "board 1", "{reference}");
        assert_eq!(result(second, CHANGE, reference, who), "do-not-board 2", "{reference}");
        assert_eq!(result(first, LIST, reference, clean), "do-not-board 2", "{reference}");
    }
    acknowledge(&zz, &updates(&zz, &["ABREU do-not-board"; 4]));
    let queue = ann.call("Flights/Hits", json!({}))["passengers"].take();
    assert_eq!(queue.as_array().unwrap().len(), 4);
    let named = queue.as_array().unwrap().iter().find(|it| it["other_identities"][0]["surname"] == "BRANDTNER");
    assert_eq!(ann.call("Flights/GetPassenger", json!({"id": named.unwrap()["id"]}))["hits"][0]["id"], wanted);

    let (before, after) = (("CORTEZ", "L5555555"), ("DUARTE", "M6060606"));
    assert_eq!(result("200301:1700+1", LIST, "CLEAN", before), "board 1");
    assert_eq!(result("200301:1130+2", CHANGE, "CLEAN", after), "unchecked 2");
    assert_eq!(result("200301:1130+2", CHANGE, "CLEAN", after), "unchecked 2");
    assert_eq!(result("200301:1135+3", CHANGE, "CLEAN", after), "board 3");
    acknowledge(&zz, &updates(&zz, &["DUARTE board"]));
    analyst.call("Lookouts/Create", lookout("Ivo Cortez", "refer", "1"));
    assert_eq!(codes(updates(&zz, &["DUARTE review"])[0]["cusres"].as_str().unwrap()), [DoNotBoard]);
}

#[test]
fn answers_and_updates_go_to_every_sender_and_tests_and_receipts_change_nothing() {
    let hub = hub();
    let (zz, ann, analyst) = (carrier(&hub, "ZZ"), hub.user("ann"), hub.user("analyst"));
    let list = paxlst("200301:0600+1", LIST, "P1", "ABREU", "G1000001");
    let answer = send(&hub, &zz, &list);
    assert!(answer.cusres.contains("+BORDER:ZZ+ZZDCS:ZZ:LHR+") && codes(&answer.cusres) == [Board], "{answer:?}");
    send(&hub, &zz, &list.replace("ZZDCS:ZZ:LHR", "ZZWEB:14"));

    let second = paxlst("200301:0700+2", LIST, "P2", "CORTEZ", "L5555555");
    for (kind, text) in [("266+XF", &list), (LIST, &second)] {
        let test = text.replace("++APIS", "++APIS++++1").replace("BGM+745", &format!("BGM+{kind}"));
        let answer = send(&hub, &zz, &test);
        assert_eq!((answer.receipts.len(), answer.quarantined.as_str()), (0, ""));
        assert!(answer.cusres.contains("++APIS++++1'") && codes(&answer.cusres) == [InsufficientData], "{answer:?}");
    }
    let flight = json!({"id": answer.receipts[0].flight});
    let state = || {
        let flight = ann.call("Flights/Get", flight.clone())["flight"].take();
        json!([flight["state"], flight["counts"]["travellers"]])
    };
    assert_eq!(state(), json!(["open", 1]));
    for (text, revision) in [(&list, 1), (&second, 1), (&second, 2)] {
        send(&hub, &zz, &text.replace("TDT", &format!("RFF+TN:T1:::{revision}'TDT")));
    }
    assert_eq!(state(), json!(["open", 2]), "a second submission removes nobody");

    analyst.call("Documents/Create", stolen("G1000001"));
    let update = updates(&zz, &["ABREU do-not-board"])[0]["cusres"].take();
    for parties in ["+BORDER:ZZ+ZZDCS:ZZ:LHR+", "+BORDER:ZZ+ZZWEB:14+"] {
        assert_eq!(update.as_str().unwrap().matches(parties).count(), 1, "{update}");
    }

    let report = |kind: &str, action: u8| {
        let text = format!(
            "UNB+UNOA:4+ZZDCS:ZZ+BORDER+200301:0800+3'UNH+1+{kind}:D:3:UN'UCI+A1+BORDER+ZZDCS+{action}'UNT+3+1'UNZ+1+3'"
        );
        send(&hub, &zz, &text)
    };
    let (receipt, rejection) = (report("CONTRL", 7), report("CONTRL", 4));
    assert_eq!([&receipt.cusres, &receipt.quarantined, &rejection.cusres], [""; 3]);
    assert!(rejection.error.ends_with("rejected all or part of interchange A1") && !rejection.quarantined.is_empty());
    assert!(report("INVOIC", 7).cusres.contains("+BORDER+ZZDCS:ZZ+"));
    assert!(send(&hub, &zz, "noise").cusres.contains("+PORTCULLIS+ZZ+"));
}

#[test]
fn a_pnrgov_is_acknowledged_and_cancels_bookings_by_omission_and_by_locator() {
    let hub = hub();
    let (zz, ann, analyst) = (carrier(&hub, "ZZ"), hub.user("ann"), hub.user("analyst"));
    analyst.call("Lookouts/Create", lookout("Ivo Brandtner", "refer", "1"));
    let push = |time: &str, function: u8, reservations: &[&str]| {
        let text = format!(
            "UNB+IATA:1+ZZ+BORDER+200301:{time}+1'UNH+1+PNRGOV:13:1:IA+P{time}'MSG+:{function}'\
             TVL+010320:0900:010320:1130+MEX+IAH+ZZ+7'EQN+{}'{}UNT+9+1'UNZ+1+1'",
            reservations.len(),
            reservations.concat()
        );
        let answer = send(&hub, &zz, &text);
        assert!(answer.cusres.contains(&format!("+ACKRES:13:1:IA+P{time}'\nMSG+:23+3'")), "{answer:?}");
        assert!(!answer.cusres.contains("CUSRES"));
        let flight = ann.call("Flights/Get", json!({"id": answer.receipts[0].flight}));
        each(&each(&flight["passengers"], "traveller"), "status")
    };
    let [abreu, brandtner, cortez] =
        ["ABREU", "BRANDTNER", "CORTEZ"].map(|name| format!("SRC'RCI+ZZ:{}'ORG+ZZ'TIF+{name}+IVO:A:1'", &name[..5]));
    let queued = || ann.call("Flights/Hits", json!({}))["passengers"].as_array().unwrap().len();
    assert_eq!(push("0100", 22, &[&abreu, &brandtner, &cortez]), json!(vec!["booked"; 3]));
    eventually(|| (queued() == 1).then_some(()));
    assert_eq!(push("0200", 22, &[&abreu, &brandtner]), json!(["booked", "booked", "cancelled"]));
    assert_eq!(push("0300", 141, &["SRC'RCI+ZZ:BRAND'ORG'"]), json!(["booked", "cancelled", "cancelled"]));
    assert_eq!(queued(), 0);
    assert_eq!(push("0400", 141, &[&brandtner]), json!(["booked", "booked", "cancelled"]));
    assert_eq!(queued(), 1);

    analyst.call("Lookouts/Create", lookout("Ivo Abreu", "armed-and-dangerous", "1"));
    let update = eventually(|| {
        let mut page = zz.call("Manifests/Updates", json!({}));
        page["updates"].as_array_mut()?.drain(..).find(|it| it["result"]["surname"] == "ABREU")
    });
    assert_eq!(update["cusres"], "", "no CUSRES goes to a reservation system");
}

#[test]
fn cancelling_a_journey_that_nobody_announced_gives_a_warning() {
    let hub = hub();
    let zz = carrier(&hub, "ZZ");
    send(&hub, &zz, &paxlst("200301:0600+1", LIST, "P1", "ABREU", "G1000001"));
    let cancel = |number: &str| {
        let text = paxlst("200301:0700+2", "266+XF", "P1", "ABREU", "G1000001").replace("ZZ7", number);
        let answer = send(&hub, &zz, &text);
        (answer.receipts[0].changed, answer.warnings.iter().any(|it| it.contains("journey: matches none")))
    };
    assert_eq!([cancel("ZZ8"), cancel("ZZ8"), cancel("ZZ7")], [(true, true), (false, true), (true, false)]);
}
