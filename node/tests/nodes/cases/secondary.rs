//! Secondary inspections, from the referral to the supervisor's sign-off.

use super::*;

#[test]
fn a_referral_is_worked_by_one_officer_and_closed_by_a_supervisor() {
    let cluster = port();
    let [ann, bob, chief, analyst, _] = STAFF.map(|user| User::signed_on(&cluster, user));
    let lookout = analyst.lookout("Casimiro Dolgorukov", "armed-and-dangerous", "4");
    let wanted = traveller("Casimiro Dolgorukov", "G1000001");
    let id = &ann.dispose(json!({"traveller": wanted, "disposition": "referred"}));
    let other =
        &ann.dispose(json!({"traveller": traveller("Ines Quintanilla", "G2000002"), "disposition": "referred"}));

    let first = bob.call("Secondary/Queue", json!({"page_size": 1}));
    assert_eq!(each(&first["cases"], "id"), json!([id]));
    assert_eq!(first["cases"][0]["details"]["secondary"]["safety"], json!(["armed-and-dangerous"]));
    let second = bob.call("Secondary/Queue", json!({"page_token": first["next_page_token"]}));
    assert_eq!((each(&second["cases"], "id"), &second["next_page_token"]), (json!([other]), &json!("")));
    let found = &bob.call("Secondary/Get", json!({"id": first["cases"][0]["number"]}))["matches"][0];
    assert_eq!(json!([found["lookout"], found["restricted"], found["name"]]), json!([lookout, true, ""]));

    // Both officers try to take the inspection at the same version. Ann is first, and her retry changes nothing.
    let [by_ann, by_bob] = [&ann, &bob].map(|user| user.steps(id, json!([{"take": ""}])));
    assert_eq!(ann.call("Secondary/Change", by_ann.clone()), ann.call("Secondary/Change", by_ann));
    bob.fails("Secondary/Change", by_bob, "stale-version");
    let confirm = json!({"confirm": {"lookout": lookout, "reason": "Fingerprints"}});
    bob.fails("Secondary/Change", bob.steps(id, json!([confirm])), "ann has this inspection");
    bob.change("Secondary/Change", id, json!([{"exam": {"kind": "baggage", "text": "Nothing"}}]));

    let conclude =
        json!({"conclude": {"disposition": "admitted", "class_of_admission": "b2", "comment": "Interviewed"}});
    ann.fails("Secondary/Change", ann.steps(id, json!([{"note": "Lost"}, conclude])), "steps[1].conclude.disposition");
    ann.change("Secondary/Change", id, json!([confirm, conclude]));
    ann.fails("Secondary/Change", ann.steps(id, json!([{"sign_off": ""}])), "supervisor");
    assert_eq!(analyst.get(id)["details"]["secondary"]["outcome"], Value::Null);
    let sign_off = chief.steps(id, json!([{"sign_off": ""}]));
    assert_eq!(chief.call("Cases/Review", sign_off.clone()), chief.call("Cases/Review", sign_off));
    assert_eq!(each(&chief.get(id)["log"], "step"), json!(["take", "exam", "confirm", "conclude", "sign_off"]));
    assert_eq!(each(&bob.call("Secondary/Queue", json!({}))["cases"], "id"), json!([other]));
    assert_eq!(each(&analyst.call("Notices/List", json!({}))["notices"], "kind"), json!(["match-confirmed"]));

    let kinds = |user: &User| {
        let timeline = user.call("Cases/Timeline", json!({"document": "G1000001"}));
        let kind =
            |it: &Value| it["case"]["kind"].as_str().or(it["crossing"]["disposition"].as_str()).map(String::from);
        timeline["entries"].as_array().unwrap().iter().filter_map(kind).collect::<Vec<_>>()
    };
    assert_eq!(kinds(&chief), ["i94", "admitted", "secondary", "referred"]);
    assert_eq!(kinds(&analyst), ["secondary"]);
    let find =
        json!({"question": {"name": "Kasimiro Dolgorukov", "birth_date": "1981-06-14"}, "kinds": ["secondary", "i94"]});
    assert_eq!(each(&chief.call("Inquiries/Find", find.clone())["found"], "kind"), json!(["i94", "secondary"]));
    assert_eq!(each(&analyst.call("Inquiries/Find", find)["found"], "kind"), json!(["secondary"]));

    // An identity that is corrected during the secondary inspection is screened.
    let corrected = bob.change(
        "Secondary/Change",
        other,
        json!([{"take": ""}, {"correct": {"people": [wanted], "reason": "Alias"}}]),
    );
    assert_eq!(each(&corrected["matches"], "lookout"), json!([lookout]));
    assert_eq!(corrected["details"]["secondary"]["safety"], json!(["armed-and-dangerous"]));

    // A match that was rejected must be decided again for a corrected identity.
    let reject = json!({"reject": {"lookout": lookout, "reason": "Another passport"}});
    let correct = json!({"correct": {"people": [traveller("Casimiro Dolgorukov", "G3000003")], "reason": "Forged"}});
    bob.fails("Secondary/Change", bob.steps(other, json!([reject, correct, conclude])), "confirm or reject");
}

#[test]
fn a_partner_sees_only_the_disposition_and_comment() {
    let cluster = Cluster::start();
    let [ann, chief, partner] =
        [("ann", "CBP"), ("chief", "CBP"), ("pat", "IRS")].map(|(user, agency)| User::of(&cluster, user, agency));
    let lookout = ann.lookout("Casimiro Dolgorukov", "refer", "1");
    let licence = json!({"name": "Casimiro Dolgorukov", "birth_date": "1981-06-14", "document": "WA5550123", "document_kind": "enhanced-licence"});
    let id = &ann.dispose(json!({"traveller": licence, "disposition": "referred", "comment": "secret hunch"}));
    let steps = json!([
        {"take": ""},
        {"finding": {"kind": "fraud", "text": "secret finding"}},
        {"confirm": {"lookout": lookout, "reason": "secret reason"}},
        {"conclude": {"disposition": "refused", "comment": "No visa"}},
    ]);
    ann.change("Secondary/Change", id, steps);
    chief.change("Cases/Review", id, json!([{"sign_off": "secret remark"}]));
    let person = json!({"name": licence["name"], "birth_date": licence["birth_date"]});
    for shown in [
        partner.get(id),
        partner.call("Cases/Get", json!({"id": id, "version": 2})),
        partner.call("Cases/List", json!({"kind": "secondary"}))["cases"][0].take(),
        partner.call("Cases/Timeline", person)["entries"][1]["case"].take(),
    ] {
        let outcome = &shown["details"]["secondary"]["outcome"];
        assert_eq!(json!([outcome["disposition"], outcome["comment"]]), json!(["refused", "No visa"]));
        for hidden in ["secret", "WA5550123", "chief", "lookout says", "Lookout match", lookout.as_str().unwrap()] {
            assert!(!shown.to_string().contains(hidden), "{hidden} in {shown}");
        }
    }
    partner.fails("Secondary/Change", ann.steps(id, json!([{"note": "Mine"}])), "owner");
}

#[test]
fn a_new_cluster_is_not_ready_before_it_can_open_cases() {
    let cluster = Cluster::start();
    for group in (1..=3).flat_map(|node| cluster.node(node).groups().records()) {
        assert_eq!(group.read(|state| state.level()).unwrap(), model::cluster::level::Level::NEWEST);
    }
}
