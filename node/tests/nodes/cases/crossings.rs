//! Photographs and biometric references, and redress numbers at screening.

use super::*;
use crate::cluster::PNG;

fn photograph(record: &Value) -> Value {
    json!({"record": record, "caption": "At the lane", "content": PNG})
}

#[test]
fn f57_photographs_and_biometric_references_follow_the_access_rules_of_their_record() {
    let cluster = Cluster::staffed_by(&[
        ("lane", General, &[CrossingRecord, QueryHistory], Dataset::ALL),
        ("clerk", General, &[RecordView, CaseWrite], Dataset::ALL),
        ("analyst", General, &[RecordView, RecordUpdate, QueryHistory], &[Dataset::Tecs]),
    ]);
    let [lane, clerk, analyst] = ["lane", "clerk", "analyst"].map(|user| User::signed_on(&cluster, user));
    let decided =
        ["Mia Solano", "Leo Solano"].map(|name| json!({"traveller": {"name": name}, "disposition": "admitted"}));
    let answer =
        lane.call("Primary/Dispose", json!({"encounter": new_id().to_string(), "lane": "1", "travellers": decided}));
    let (id, companion) = (&answer["crossings"][0], &answer["crossings"][1]);
    let image = json!({"record": id, "image": lane.call("Images/Attach", photograph(id))["id"]});
    let reference = json!({"request_id": new_id().to_string(), "crossing": id, "modality": "iris", "system": "ident", "reference": "E-17"});
    let biometric = lane.call("Primary/AddBiometric", reference.clone())["id"].take();
    assert_eq!(lane.call("Primary/AddBiometric", reference.clone())["id"], biometric);
    for (field, value) in
        [("modality", "gait"), ("system", ""), ("reference", "Rk1S".repeat(60).as_str()), ("reference", "123-45-6789")]
    {
        let mut bad = reference.clone();
        bad[field] = json!(value);
        lane.fails("Primary/AddBiometric", bad, &format!("{field}: "));
    }
    let attached = || {
        let crossing = lane.call("Primary/GetCrossing", json!({"id": id}));
        json!([each(&crossing["images"], "caption"), each(&crossing["biometrics"], "system")])
    };
    assert_eq!(attached(), json!([["At the lane"], ["IDENT"]]));
    assert_eq!(lane.call("Images/Get", image.clone())["content"], PNG);

    // One user lacks the function, the other the dataset.
    for user in [&clerk, &analyst] {
        let missing = user.try_call("Images/List", json!({"record": "ab".repeat(16)})).unwrap_err();
        assert_eq!(user.try_call("Images/Get", image.clone()), Err(missing));
    }
    analyst.fails("Primary/GetCrossing", json!({"id": id}), "no-record-available");
    lane.fails(
        "Primary/RemoveBiometric",
        json!({"crossing": companion, "biometric": biometric}),
        "no-record-available",
    );
    lane.call("Primary/RemoveBiometric", json!({"crossing": id, "biometric": biometric}));
    lane.call("Images/Detach", image);
    assert_eq!(attached(), json!([[], []]));

    let item = json!({"kind": "merchandise", "description": "Watches", "quantity": "4", "unit": "each"});
    for details in [
        json!({"moir": {"category": "other", "occurred": days_ago(1), "place": "Lane 1", "narrative": "Filmed the booths"}}),
        json!({"seizure": {"seized": days_ago(1), "statute": "19 USC 1497", "method": "Baggage exam", "items": [item]}}),
    ] {
        let case = clerk.call("Cases/Create", json!({"details": details}))["id"].take();
        let image = json!({"record": case, "image": clerk.call("Images/Attach", photograph(&case))["id"]});
        assert_eq!(clerk.call("Images/Get", image.clone())["content"], PNG);
        assert!(lane.try_call("Images/Get", image).is_err());
        analyst.fails("Images/Attach", photograph(&case), "no-record-available");
    }
}

#[test]
fn a_redress_number_is_audited_and_neither_clears_nor_stops_anyone() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    ann.lookout("Ivo Brandt", "refer", "1");
    for (number, stored) in [
        ("7KQ2M9X4TB1", "7KQ2M9X4TB1"),
        ("<\u{7}>", "<?>"),
        ("123-45-6789", "***-**-6789"),
        ("x".repeat(9_000).as_str(), "x..."),
    ] {
        for (name, advice, hits) in [("Ivo Brandt", "refer", 1), ("Mia Solano", "go", 0)] {
            let traveller = json!({"name": name, "redress_number": number});
            let inspected = ann.call("Primary/Inspect", json!({"lane": "1", "travellers": [traveller]}));
            let screened = ann.call("Screening/Screen", traveller);
            assert_eq!((&inspected["advice"], screened["hits"].as_array().unwrap().len()), (&json!(advice), hits));
            for answer in [inspected, screened] {
                let shown = ann.call("Audit/Shown", json!({"receipt": answer["audit"]["receipt"]}));
                assert!(shown["compared"] == "same" && shown["event"]["terms"].to_string().contains(stored), "{shown}");
            }
        }
        let case = ann
            .dispose(json!({"traveller": {"name": "Ivo Brandt", "redress_number": number}, "disposition": "referred"}));
        assert!(ann.get(&case)["details"].to_string().contains(stored));
    }
}
