//! Notices reach only the person whom they are for.

use model::access::principal::Category::ControlOfficer;

use super::*;
use crate::cluster::eventually;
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
    system.fails("Resets/List", json!({}), "not-a-person");
    assert_eq!(system.call("Work/Summary", json!({"topics": ["notices"]}))["counts"], json!([]));
    assert_eq!(unread(), ids);
}

#[test]
fn a_holder_without_record_list_is_told_who_reset_their_password() {
    let cluster = Cluster::staffed_by(&[
        ("keeper", ControlOfficer, &[FunctionGrant, UserView], Dataset::ALL),
        ("chief", Supervisor, &[UserRequest], Dataset::ALL),
        ("registrar", General, &[StandingRecord, UserApprove], Dataset::ALL),
    ]);
    let [keeper, chief, registrar] = ["keeper", "chief", "registrar"].map(|user| User::signed_on(&cluster, user));
    let account = json!({"user": "kim", "agency": "CBP", "category": "general", "control_officer": "keeper",
        "stations": ["2404"], "datasets": ["tecs"], "personal": {"name": "Kim Lee"}});
    let id = chief.call("Proposals/Propose", json!({"accounts": {"accounts": [account]}}))["id"].take();
    let text = registrar.call("Proposals/Get", json!({"id": id}))["proposal"]["text"].take();
    registrar.call("Proposals/Approve", json!({"id": id, "text": text}));
    let kim = User::signed_on(&cluster, "kim");
    assert_eq!(eventually(|| kim.try_call("Resets/List", json!({})).ok())["resets"], json!([]));

    let invitation = json!({"user": "kim", "invitation": "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="});
    keeper.call("Proposals/Propose", json!({"invitation": invitation}));
    let resets = kim.call("Resets/List", json!({}))["resets"].take();
    assert_eq!(json!([each(&resets, "kind"), each(&resets, "by")]), json!([["password-reset"], ["keeper"]]));
    let last = keeper.call("Resets/GetLast", json!({"user": "kim"}));
    assert_eq!(last["issued"], json!({"by": "keeper", "at": resets[0]["at"]}));
    assert_eq!(keeper.call("Resets/List", json!({}))["resets"], json!([]));
    kim.fails("Resets/GetLast", json!({"user": "keeper"}), "R11 FUNC");
}
