//! Decisions on a node whose replica of a records group is still empty.

use model::base::ids::{GroupId, RecordId};
use model::cluster::level::Level;

use super::*;
use crate::cluster::eventually;
use crate::shards::OPERATOR;

#[test]
fn a_referral_opens_its_inspection_while_the_replica_of_an_added_group_is_empty() {
    let added = GroupId::Records(2);
    let officer = [PrimaryQuery, CrossingRecord, SecondaryInspect, RecordView];
    let cluster = Cluster::staffed_by(&[
        ("ann", General, &officer, Dataset::ALL),
        (OPERATOR.0, General, OPERATOR.1, Dataset::ALL),
    ]);
    let [ann, operator] = ["ann", OPERATOR.0].map(|user| User::signed_on(&cluster, user));
    let groups = cluster.node(3).groups();
    cluster.run(3, async |_| raft::Seeded::scope(1, groups.add(added)).await.unwrap().stop().await.unwrap());
    operator.call("Slots/AddGroup", json!({"group": added.to_string()}));
    eventually(|| operator.try_call("Slots/Move", json!({"to": added.to_string(), "slots": "7"})).ok());
    eventually(|| groups.routing().unwrap().share(added).map(drop));
    assert!(groups.get(added).unwrap().machine().level() < Level::CASES);

    let id = std::iter::repeat_with(new_id).find(|id| RecordId::of_request(*id).slot().0 != 7).unwrap();
    let request = json!({"request_id": id.to_string(), "encounter": new_id().to_string(), "lane": "4", "travellers": [
        {"traveller": traveller("Ivo Brandt", "G76"), "disposition": "referred"},
        {"traveller": traveller("Mia Solano", "G77"), "disposition": "admitted", "class_of_admission": "F1"},
    ]});
    let answer = eventually(|| {
        cluster.call_json(cluster.channel_with(3, None), &ann.1, "Primary/Dispose", request.clone()).ok()
    });
    assert_eq!(each(&answer["cases"], "kind"), json!(["secondary", "i94"]));
    for case in answer["cases"].as_array().unwrap() {
        assert_eq!(ann.get(&case["id"])["number"], case["number"]);
    }
}
