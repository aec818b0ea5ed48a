//! I-94s, currency reports, seizures, MOIRs, warnings and record checks.

use super::*;
use crate::cluster::people::Person;

#[test]
fn an_overstay_leaves_the_list_by_an_extension_or_a_departure() {
    let cluster = Cluster::start();
    let ann = User::of(&cluster, "ann", "CBP");
    let people = [("Ines Quintanilla", "G1"), ("Omar Haddad", "G2"), ("Mei Tanaka", "G3")]
        .map(|(name, it)| traveller(name, &format!("{it}000000")));
    let paper = json!({"i94": {"arrived": days_ago(100), "class_of_admission": "wt"}});
    let ids = people.clone().map(|it| ann.call("Cases/Create", json!({"people": [it], "details": paper}))["id"].take());
    let overstays = || each(&ann.call("Cases/List", json!({"kind": "i94", "state": "overstay"}))["cases"], "id");
    assert_eq!(overstays(), json!([ids[2], ids[1], ids[0]]));
    ann.change(
        "Cases/Change",
        &ids[0],
        json!([{"extend": {"admit_until": "D/S", "class_of_admission": "F1", "reason": "I-539"}}]),
    );
    ann.dispose(json!({"traveller": people[1], "disposition": "departed"}));
    assert_eq!(overstays(), json!([ids[2]]));
    assert_eq!(ann.get(&ids[1])["details"]["i94"]["departure_source"], "crossing");
    let stored =
        async |_| crate::cluster::until("the departure is stored", async || is_stored(&ann.1, &ids[1]).await).await;
    cluster.run(1, stored);

    let admit = |class: &str| {
        ann.dispose(json!({"traveller": people[1], "disposition": "admitted", "class_of_admission": class}))
    };
    let student = ann.get(&admit("F1"));
    assert_eq!(json!([student["state"], student["details"]["i94"]["admit_until"]]), json!(["admitted", "D/S"]));
    assert_eq!(admit("USC"), Value::Null);
    let late = json!({"traveller": people[2], "disposition": "admitted", "class_of_admission": "B2", "admit_until": days_ago(9)});
    ann.fails(
        "Primary/Dispose",
        json!({"encounter": new_id().to_string(), "lane": "1", "travellers": [late]}),
        "travellers[0].admit_until",
    );
    assert_eq!(overstays(), json!([ids[2]]));
}

async fn is_stored(reader: &Person, id: &Value) -> bool {
    let request = proto::v1::GetCaseRequest { id: id.as_str().unwrap().into(), version: 0 };
    crate::cluster::people::call!(reader, cases_client::CasesClient.get(request)).unwrap().version == 2
}

#[test]
fn follow_up_cases_keep_their_rules() {
    let cluster = port();
    let [ann, bob, chief, analyst, _] = STAFF.map(|user| User::signed_on(&cluster, user));
    let parent =
        ann.dispose(json!({"traveller": traveller("Ines Quintanilla", "G2000002"), "disposition": "referred"}));
    let create = |user: &User, details: Value| {
        user.call("Cases/Create", json!({"parent": parent, "details": details}))["id"].take()
    };

    let cmir =
        |direction: &str, instrument: Value| json!({"cmir": {"direction": direction, "instruments": [instrument]}});
    let first = create(&ann, cmir("inbound", json!({"amount": "6,000"})));
    let party = || {
        let it = &ann.get(&first)["details"]["cmir"];
        json!([it["party_usd"], it["report_required"], it["undeclared_usd"]])
    };
    create(&ann, cmir("inbound", json!({"currency": "mxn", "amount": "80000", "usd": "4000", "undeclared": true})));
    create(&ann, cmir("outbound", json!({"amount": "500"})));
    assert_eq!(party(), json!(["10000.00", false, "0.00"]));
    let cent = create(&ann, cmir("inbound", json!({"amount": "0.01"})));
    assert_eq!(party(), json!(["10000.01", true, "4000.00"]));
    ann.change("Cases/Change", &cent, json!([{"void": "Another party"}]));
    assert_eq!(party()[1], false);
    let euros = cmir("inbound", json!({"currency": "EUR", "amount": "9"}));
    ann.fails("Cases/Create", json!({"parent": parent, "details": euros}), "details.cmir.instruments[0].usd");

    let item = json!({"kind": "currency", "description": "Banknotes", "quantity": "80", "value_usd": "4000"});
    let id = &create(&bob, json!({"seizure": {"seized": days_ago(3), "statute": "31 USC 5317", "items": [item]}}));
    analyst.fails("Cases/Get", json!({"id": id}), "no-record-available");
    let close = json!({"dates": {"forfeiture": days_ago(1), "closed": days_ago(0)}});
    bob.fails("Cases/Change", bob.steps(id, json!([close])), "item 1 is in custody");
    bob.fails("Cases/Change", bob.steps(id, json!([{"void": "Gone"}])), "supervisor");
    let steps = json!([{"custody": {"item": 1, "custodian": "Vault"}}, {"custody": {"item": 1, "custodian": "Treasury", "disposal": "forfeited"}}, close]);
    let closed = bob.change("Cases/Change", id, steps);
    assert_eq!(closed["state"], "closed");
    assert_eq!(
        each(&closed["details"]["seizure"]["items"][0]["custody"], "custodian"),
        json!(["bob", "Vault", "Treasury"])
    );
    assert_eq!(bob.call("Cases/Get", json!({"id": id, "version": 1}))["state"], "open");

    let moir = json!({"moir": {"category": "security", "occurred": days_ago(0), "narrative": "Gave 123-45-6789.\r\nFilmed the lanes."}});
    let nominate =
        json!([{"nominate": {"behaviours": ["PHOTO"], "nexus": "Asked about shifts"}}, {"sar_sent": "R-17"}]);
    let [own, others] = [&chief, &ann]
        .map(|user| user.change("Cases/Change", &create(user, moir.clone()), json!([{"submit": ""}]))["id"].take());
    chief.fails("Cases/Review", chief.steps(&own, nominate.clone()), "did not write");
    let sent = &chief.change("Cases/Review", &others, nominate)["details"]["moir"];
    assert_eq!(json!([sent["sar"]["reviewer"], sent["sar"]["receipt"]]), json!(["chief", "R-17"]));
    assert!(!sent.to_string().contains("123-45"));

    let warning = create(&bob, json!({"warning": {"issued": days_ago(0), "violation": "Undeclared fruit"}}));
    assert_eq!(analyst.get(&warning)["people"][0]["name"], "Ines Quintanilla");
    let check = create(&bob, json!({"check": {"purpose": "visa", "reference": "V-1"}}));
    let check =
        bob.change("Cases/Change", &check, json!([{"determine": {"outcome": "favourable", "text": "No record"}}]));
    assert_eq!(json!([check["state"], check["level"]]), json!(["closed", "3"]));
    let count = |user: &User| user.call("Cases/List", json!({"parent": parent}))["cases"].as_array().unwrap().len();
    assert_eq!([count(&chief), count(&analyst)], [9, 8]);
}
