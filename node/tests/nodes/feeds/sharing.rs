//! A feed follows its records, its declaration and its agreement.

use model::time::Clock;

use super::*;

#[test]
fn a_feed_sends_existing_records_then_changes_within_its_agreement() {
    let hub = hub();
    let (ann, keeper) = (hub.user("ann"), hub.user("keeper"));
    let [open, gone, restricted, secret] = [("Ada Open", "1"), ("Bo Gone", "1"), ("Cy Three", "3"), ("Di Four", "4")]
        .map(|(name, level)| create(&ann, name, level));
    take_off(&ann, &gone);
    let mut partner = Partner::of(&hub, &["lookout"], json!({"levels": ["1", "3", "4"]}));
    assert_eq!(each(&partner.drain(&hub), "reference"), json!([open]));
    let disclosures = |id: &Value| keeper.call("Disclosures/List", json!({"record": id}))["entries"].take();
    let entry = &disclosures(&open)[0];
    assert_eq!(json!([entry["subject"], entry["to"]["agency"], entry["reference"]]), json!(["Ada Open", "FBI", "isa"]));

    // A hidden change leaves no trace, and an idle read no event.
    take_off(&ann, &secret);
    rename(&ann, &gone, 2, "Bo Still Gone");
    let idle = partner.peek(&hub);
    assert_eq!(
        json!([idle["items"], idle["cursor"], idle["lag_ms"], idle["audit"]]),
        json!([[], partner.cursor, 0, null])
    );

    rename(&ann, &open, 1, "Ada Mistake");
    rename(&ann, &open, 2, "Ada Right");
    assert_eq!(partner.peek(&hub)["items"], partner.peek(&hub)["items"]);
    assert_eq!(each(&partner.drain(&hub), "data"), json!([lookout("Ada Right")]));

    // A memorandum opens level 3, and its end withdraws only what it had opened.
    let (owner, now) = (hub.user("isa-drafter"), hub.cluster.clock(1).now());
    let terms = json!({"owner": "CBP", "class": "agency:CBP", "to_agency": "FBI", "verbs": ["interface-exchange"],
        "from": now.before(60_000).rfc3339_seconds(), "to": now.years_later(1).rfc3339_seconds()});
    for memorandum in ["m-1", "m-2"] {
        let step =
            |step: &str, version: u64| json!({"memorandum": memorandum, "step": step, "expected_version": version});
        owner.call("Memoranda/Draft", json!({"memorandum": memorandum, "terms": terms}));
        keeper.call("Memoranda/Advance", step("accept", 1));
        assert_eq!(partner.names(&hub), ["Ada Right", "Cy Three"]);
        owner.call("Memoranda/Advance", step("end", 2));
        let later = create(&ann, "Eve Later", "3");
        assert_eq!(partner.names(&hub), ["Ada Right"]);
        assert!(!partner.copy.contains_key(&later.to_string()) && !partner.copy.contains_key(&secret.to_string()));
        take_off(&ann, &later);
    }
    assert_eq!(partner.resends, ["scope-changed"; 4]);
    assert_eq!(disclosures(&restricted)[0]["subject"], "Cy Three");

    hub.declare(json!({"name": "out", "partner": "FBI", "outbound": ["lookout"], "fields": ["names.full"]}));
    partner.drain(&hub);
    assert_eq!(partner.copy[&open.to_string()]["data"], json!({"names": [{"full": "Ada Right"}]}));

    // Nobody approves the lookout, so it expires.
    hub.cluster.pass(Duration::from_secs(25 * 60 * 60));
    eventually(|| if partner.names(&hub).is_empty() { Ok(()) } else { Err("it has not expired".into()) });
}

#[test]
fn a_feed_is_refused_to_others_and_stops_with_its_agreement() {
    let hub = hub();
    let ann = hub.user("ann");
    create(&ann, "Ada Open", "1");
    let mut partner = Partner::of(&hub, &["lookout"], json!({"levels": ["3"]}));
    let system = hub.agree("FBI", "wider", json!({}));
    assert_eq!(partner.drain(&hub), json!([]), "another agreement of the system opens nothing");
    hub.declare(json!({"name": "other", "partner": "FBI", "agreement": "wider", "outbound": ["lookout"]}));
    for cursor in [partner.cursor, json!("é"), json!("0".repeat(80))] {
        system.fails("Feeds/Read", json!({"interface": "other", "cursor": cursor}), "cursor: is not");
    }
    let first = system.call("Feeds/Read", json!({"interface": "other"}));
    let read = || json!({"interface": "other", "cursor": first["cursor"]});
    ann.fails("Feeds/Read", read(), "FUNC");
    assert_eq!(each(&system.call("Feeds/Read", read())["items"], "type"), json!(["lookout"]));
    hub.end_agreement("FBI", "wider");
    system.fails("Feeds/Read", read(), "not in force");
}
