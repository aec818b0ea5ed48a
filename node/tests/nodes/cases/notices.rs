//! Notices reach only the person whom they are for.

use super::retention::eventually;
use super::*;
use crate::interfaces::Hub;

#[test]
fn a_system_with_a_users_name_neither_reads_nor_marks_that_users_notices() {
    let writer: &[Function] = &[LookoutCreate, LookoutUpdate, RecordView, RecordList];
    let hub = Hub::start(&[("link", General, writer, Dataset::ALL), ("editor", General, writer, Dataset::ALL)]);
    let system = hub.agree("FBI", "isa", json!({"functions": [RecordList, RecordView]}));
    let (owner, editor) = (hub.user("link"), hub.user("editor"));
    let lookout = |reason: &str| {
        let names = json!([{"kind": "primary", "full": "Ivo Brandt"}]);
        json!({"subject": "person", "names": names, "action": "refer", "reason": reason})
    };
    let id = owner.call("Lookouts/Create", json!({"lookout": lookout("Wanted"), "level": "1"}))["id"].take();
    editor.call("Lookouts/Update", json!({"id": id, "expected_version": 1, "lookout": lookout("Still wanted")}));
    let unread = || each(&owner.call("Notices/List", json!({}))["notices"], "id");
    let ids = eventually(|| Some(unread()).filter(|ids| *ids != json!([])));

    system.fails("Notices/List", json!({}), "not-a-person");
    system.fails("Notices/Read", json!({"ids": ids}), "not-a-person");
    assert_eq!(system.call("Work/Summary", json!({"topics": ["notices"]}))["counts"], json!([]));
    assert_eq!(unread(), ids);
}
