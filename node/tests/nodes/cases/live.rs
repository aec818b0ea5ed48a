//! Waiting for work, and safety alerts.

use std::time::Duration;

use super::*;
use crate::cluster::eventually;

const MINUTE: Duration = Duration::from_secs(60);

/// The topics that the user may follow among these, as they are now.
fn state(user: &User, names: &[&str]) -> Value {
    let topics = Vec::from_iter(names.iter().map(|name| json!({"name": name})));
    eventually(|| {
        let found = user.try_call("Work/Wait", json!({"topics": topics})).ok()?["topics"].take();
        found.as_array().unwrap().iter().all(|it| it["unavailable"] == false).then_some(found)
    })
}

fn wait(user: &User, seen: &Value, ms: u32) -> Value {
    user.call("Work/Wait", json!({"topics": seen, "wait_ms": ms}))["topics"].take()
}

/// Follows the topics until they have these counts.
fn await_counts(user: &User, seen: &Value, counts: Value) -> Value {
    let mut seen = seen.clone();
    eventually(|| {
        seen = wait(user, &seen, 2_000);
        (each(&seen, "count") == counts).then(|| seen.clone())
    })
}

#[test]
fn a_referral_ends_a_wait_and_raises_an_alert_that_is_acknowledged_once() {
    let cluster = port();
    let [ann, bob, chief, analyst, _] = STAFF.map(|user| User::signed_on(&cluster, user));
    analyst.lookout("Casimiro Dolgorukov", "armed-and-dangerous", "4");
    let names = ["secondary", "alerts", "sign-offs", "of-a-later-release"];
    let quiet = state(&bob, &names);
    assert_eq!((each(&quiet, "name"), each(&quiet, "count")), (json!(["secondary", "alerts"]), json!([0, 0])));
    assert_eq!(state(&analyst, &names), json!([]));

    let family = [traveller("Ines Quintanilla", "G2000002"), traveller("Casimiro Dolgorukov", "G1000001")];
    let decided = Vec::from_iter(family.iter().map(|it| json!({"traveller": it, "disposition": "referred"})));
    ann.call("Primary/Dispose", json!({"encounter": new_id().to_string(), "lane": "7", "travellers": decided}));
    let raised = await_counts(&bob, &quiet, json!([2, 1]));
    let alerts = bob.call("SafetyAlerts/List", json!({}))["alerts"].take();
    assert_eq!(each(&alerts, "names"), json!([["Casimiro Dolgorukov", "Ines Quintanilla"]]));
    let alert = &alerts[0];
    assert_eq!(json!([alert["safety"], alert["lane"]]), json!([["armed-and-dangerous"], "7"]));

    let acknowledged_by = || bob.call("SafetyAlerts/List", json!({}))["alerts"][0]["acknowledgement"]["by"].take();
    let unseen = Vec::from_iter([0, 1].map(|at| json!({"id": alert["inspections"][at]["id"], "warnings": 0})));
    ann.call("SafetyAlerts/Acknowledge", json!({"inspections": unseen}));
    assert_eq!(acknowledged_by(), Value::Null, "a warning that was not seen is not acknowledged");
    let request =
        json!({"request_id": new_id().to_string(), "inspections": alert["inspections"], "as_supervisor": true});
    assert_eq!(
        chief.call("SafetyAlerts/Acknowledge", request.clone()),
        chief.call("SafetyAlerts/Acknowledge", request)
    );
    bob.call("SafetyAlerts/Acknowledge", json!({"inspections": alert["inspections"]}));
    assert_eq!(acknowledged_by(), "chief");
    await_counts(&bob, &raised, json!([2, 0]));

    bob.fails("SafetyAlerts/Acknowledge", json!({}), "inspections");
    bob.fails("SafetyAlerts/Acknowledge", json!({"inspections": [{"id": "none", "warnings": 1}]}), "no such alert");
    let lanes = eventually(|| {
        Some(chief.call("Work/Summary", json!({"topics": ["lanes"]}))["lanes"].take()).filter(|it| *it != json!([]))
    });
    assert_eq!(lanes.as_array().unwrap().len(), 1);
    assert_eq!(json!([lanes[0]["lane"], lanes[0]["officer"], lanes[0]["referred"]]), json!(["7", "ann", 2]));
}

#[test]
fn a_hidden_record_ends_no_wait_and_a_wait_keeps_no_session() {
    let cluster = port();
    let [ann, bob, _, analyst, _] = STAFF.map(|user| User::signed_on(&cluster, user));
    let names = ["approvals", "lapsing", "lookouts", "notices"];
    let (before, analyst_before) = (state(&ann, &names), state(&analyst, &names));
    analyst.lookout("Casimiro Dolgorukov", "refer", "4");
    await_counts(&analyst, &analyst_before, json!([0, 1, 0, 0]));
    assert_eq!(wait(&ann, &before, 200), before);
    analyst.lookout("Olaf Tennant", "refer", "1");
    eventually(|| (wait(&ann, &before, 2_000)[0] != before[0]).then_some(()));

    // The analyst lacks the dataset of crossings.
    let (lanes, hidden) = (state(&ann, &["lanes"]), state(&analyst, &["lanes"]));
    ann.dispose(json!({"traveller": traveller("Ines Quintanilla", "G2000002"), "disposition": "referred"}));
    await_counts(&ann, &lanes, json!([1]));
    assert_eq!(wait(&analyst, &hidden, 200), hidden);

    cluster.pass(10 * MINUTE);
    eventually(|| bob.try_call("Secondary/Queue", json!({})).ok());
    // The node records activity once a second.
    let lanes = state(&ann, &["lanes"]);
    eventually(|| ann.try_call("Work/Wait", json!({"topics": lanes, "wait_ms": 1_500})).ok());
    cluster.pass(6 * MINUTE);
    eventually(|| bob.try_call("Secondary/Queue", json!({})).ok());
    ann.fails("Work/Wait", json!({"topics": lanes}), "session-needed");
}
