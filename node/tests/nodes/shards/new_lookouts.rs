//! New lookouts while a records group is down.

use model::base::ids::{RecordId, RequestId};
use serde_json::json;

use super::lane::{call, call_until, is_lost, lose, try_call};
use crate::cluster::{Cluster, new_id};

#[test]
fn a_lookout_refused_by_a_down_group_is_created_once_under_a_new_request_id() {
    let mut cluster = Cluster::start().sharded();
    let id_in = |lost: bool| {
        std::iter::repeat_with(new_id).find(|id| is_lost(&cluster, RecordId::of_request(*id)) == lost).unwrap()
    };
    let (refused, accepted) = (id_in(true), id_in(false));
    let request = |id: RequestId| {
        let names = json!([{ "kind": "primary", "full": "Boris Quist" }]);
        let lookout = json!({ "subject": "person", "names": names, "action": "refer", "reason": "Wanted" });
        json!({ "request_id": id.to_string(), "lookout": lookout })
    };
    let stopped = lose(&mut cluster);
    let error = try_call(&cluster, "Lookouts/Create", request(refused)).unwrap_err();
    assert!(error.contains("group-down") && error.contains("records-1"), "{error}");
    let id = call(&cluster, "Lookouts/Create", request(accepted))["id"].take();
    let party = json!({ "lane": "1", "travellers": [{ "name": "Boris Quist" }] });
    call_until(&cluster, "Primary/Inspect", party, |it| it["advice"] == "refer");

    for node in stopped {
        cluster.restart(node);
    }
    let listed = call_until(&cluster, "Lookouts/List", json!({}), |_| true);
    assert_eq!(crate::interfaces::each(&listed["lookouts"], "id"), json!([id]));
}
