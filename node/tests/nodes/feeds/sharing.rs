//! A feed follows its records, its declaration and its agreement.

use model::base::ids::GroupId;
use model::base::limits::DEADLINE_MAX_MS;
use model::cluster::level::Level;
use model::storage::view::Write;
use model::storage::{MemoryRows, Overlay};

use super::*;
use crate::interfaces::with;

/// Writes an accepted memorandum directly into every replica; it is CBP's for FBI unless `changed` replaces terms.
/// Accepting one through the API takes a user of a third agency, and this cluster has none.
pub(super) fn store_memorandum(hub: &Hub, id: &str, changed: Value) {
    let now = new_id().time();
    let terms = json!({"owner": "CBP", "subject": [1, "agency:CBP"], "grantee": [1, "FBI"], "verbs": [InterfaceExchange],
        "from": now.before(60_000), "to": now.years_later(1)});
    let (terms, stamp) = (with(terms, changed), json!({"by": "custodian", "at": now}));
    let memorandum =
        json!({"id": id, "terms": terms, "stage": "accepted", "drafted": stamp, "accepted": stamp, "version": 2});
    store_in_directory(hub, Write::PutMemorandum(serde_json::from_value(memorandum).unwrap()));
}

/// Writes a row directly into every replica of the directory, and into the mirror of a port that serves the clients.
pub(super) fn store_in_directory(hub: &Hub, write: Write) {
    let mut rows = Overlay::new(MemoryRows::EMPTY);
    rows.write((0, Level::NEWEST), vec![write]).unwrap();
    let batch = rows.into_batch();
    for node in 1..=3 {
        let directory = hub.cluster.node(node).groups().get(GroupId::Directory).unwrap();
        directory.machine().store().write(batch.clone()).unwrap();
    }
    let serving = hub.cluster.serving(1);
    if hub.cluster.group(serving, GroupId::Directory).is_mirror() {
        for side in [0, 1] {
            let mirror = raft::storage::Engine::mirror(hub.cluster.disk(serving), GroupId::Directory, side).unwrap();
            mirror.write(batch.clone()).unwrap();
        }
    }
}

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

    // Changes to records that the partner may not see leave no trace in the feed, and an empty read is not audited.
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

    // A memorandum shares level 3 records. When it ends, the feed withdraws only those that it had sent.
    for memorandum in ["m-1", "m-2"] {
        store_memorandum(&hub, memorandum, json!({}));
        assert_eq!(partner.names(&hub), ["Ada Right", "Cy Three"]);
        hub.user("isa-drafter")
            .call("Memoranda/Advance", json!({"memorandum": memorandum, "step": "end", "expected_version": 2}));
        hub.cluster.pass_and_tick(Duration::from_millis(DEADLINE_MAX_MS + 1));
        let later = create(&ann, "Eve Later", "3");
        assert_eq!(partner.names(&hub), ["Ada Right"]);
        assert!(!partner.copy.contains_key(&later.to_string()) && !partner.copy.contains_key(&secret.to_string()));
        take_off(&ann, &later);
        // Both this change and the next resend withdraw it, and their items must be equal.
        hub.cluster.pass_and_tick(Duration::from_secs(1));
    }
    assert_eq!(partner.resends, ["scope-changed"; 4]);
    assert_eq!(disclosures(&restricted)[0]["subject"], "Cy Three");

    hub.declare(json!({"name": "out", "partner": "FBI", "outbound": ["lookout"], "fields": ["names.full"]}));
    partner.drain(&hub);
    assert_eq!(partner.copy[&open.to_string()]["data"], json!({"names": [{"full": "Ada Right"}]}));

    // Nobody approves the lookout, so it expires.
    hub.cluster.pass_and_tick(Duration::from_secs(25 * 60 * 60));
    retry("the feed", || if partner.names(&hub).is_empty() { Ok(()) } else { Err("it has not expired".into()) });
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
