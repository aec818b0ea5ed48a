//! Wrong clocks of any size, on running and restarted nodes: nothing expires, and the time can be set right.

use std::time::Duration;

use model::access::function::Function::*;
use model::base::ids::{GroupId, RequestId};
use model::base::time::{Clock, Entropy, UnixMillis};
use model::cluster::level::Level;
use model::records::case::Day;
use model::screening::verdict::Flag;
use portcullis_node::env::{SystemClock, SystemEntropy};
use serde_json::{Value, json};

use crate::cluster::people::Person;
use crate::cluster::{Cluster, retry, until};

const MINUTE_MS: i64 = 60 * 1_000;
const DAY_MS: i64 = 24 * 60 * MINUTE_MS;
const LISTED: &str = "Casimir Dolgorukov";
/// Several rounds of every task that expires something.
const EXPIRY_ROUNDS: Duration = Duration::from_secs(3);

/// A user, with a session if the cluster requires authentication.
type Who<'a> = (&'a str, Option<&'a str>);

const OFFICER: Who<'static> = ("officer", None);

fn call(cluster: &Cluster, node: usize, who: Who<'_>, method: &str, request: Value) -> Result<Value, String> {
    let channel = cluster.run(node, async |channel| channel);
    let purpose = if method == "Screening/Screen" { "primary" } else { "test" };
    let person = Person::new(&channel, who.0).for_purpose(purpose);
    let person = who.1.into_iter().fold(person, |person, session| person.in_session(session, purpose));
    cluster.call_json(channel, &person, method, request)
}

/// Enters a provisional lookout from a client whose clock shows `now`.
fn create_lookout(cluster: &Cluster, node: usize, who: Who<'_>, name: &str, now: UnixMillis) -> Result<Value, String> {
    let names = json!([{"kind": "primary", "full": name}]);
    let lookout = json!({"subject": "person", "names": names, "action": "refer", "reason": "Wanted"});
    let request_id = RequestId::new(now, SystemEntropy.sixteen()).to_string();
    call(cluster, node, who, "Lookouts/Create", json!({"request_id": request_id, "lookout": lookout}))
}

fn is_on_primary(cluster: &Cluster, node: usize, who: Who<'_>) -> Result<bool, String> {
    let answer = call(cluster, node, who, "Screening/Screen", json!({"name": LISTED, "freshness": "linearizable"}))?;
    Ok(answer["hits"].as_array().unwrap().iter().any(|hit| hit["off_primary"] == false))
}

#[track_caller]
fn wait_until_on_primary(cluster: &Cluster, wanted: bool) {
    let look = || is_on_primary(cluster, 1, OFFICER).and_then(|it| (it == wanted).then_some(()).ok_or(it.to_string()));
    retry("the lookout's place on primary", look);
}

fn put_ahead(cluster: &Cluster, ms: i64) {
    cluster.running().into_iter().for_each(|node| cluster.clock(node).put_ahead(ms));
}

fn restart_ahead(cluster: &mut Cluster, ms: i64) {
    let nodes = cluster.running();
    cluster.power_cut();
    nodes.into_iter().for_each(|node| cluster.clock(node).put_ahead(ms));
    cluster.power_on();
}

/// Confirms node 1's time as `user`. With `repairs`, the call may also raise the feature level and set cluster time
/// back by over 30 minutes.
fn confirm(cluster: &Cluster, user: &str, repairs: bool) -> Value {
    let request = || json!({"time": cluster.clock(1).now().rfc3339(), "raise_level": repairs, "set_back": repairs});
    retry("a confirmation", || call(cluster, 1, (user, None), "ClusterTime/Confirm", request()))
}

/// Waits until some node has a condition, or none has.
fn wait_for_condition(cluster: &Cluster, code: &str, wanted: bool) {
    let has = |node| cluster.node(node).groups().router().conditions().contains_key(code);
    cluster.run(1, async |_| until(code, async || cluster.running().into_iter().any(has) == wanted).await);
}

/// A cluster with one provisional lookout, whose directory has recorded the time if it can.
fn with_a_lookout(cluster: Cluster) -> Cluster {
    retry("a lookout", || create_lookout(&cluster, 1, OFFICER, LISTED, SystemClock.now()));
    let is_recorded = |node| cluster.node(node).groups().time_record().unwrap().is_some();
    let is_ready = async || cluster.level < Level::INTEGRITY || (1..=3).all(is_recorded);
    cluster.run(1, async |_| until("the time is recorded", is_ready).await);
    cluster
}

#[test]
fn a_step_of_every_clock_ends_no_lookout_and_no_session_and_stops_no_write() {
    let cluster = Cluster::gated_with(&[("ann", &[PrimaryQuery, LookoutCreate])]);
    let session = cluster.signed_on("ann");
    let ann = ("ann", Some(session.as_str()));
    retry("a lookout", || create_lookout(&cluster, 1, ann, LISTED, SystemClock.now()));
    for step_ms in [10 * MINUTE_MS, 400 * DAY_MS, -400 * DAY_MS, 0] {
        put_ahead(&cluster, step_ms);
        wait_for_condition(&cluster, "time-differs", step_ms != 0);
        std::thread::sleep(EXPIRY_ROUNDS);
        for node in 1..=3 {
            assert!(retry("an answer", || is_on_primary(&cluster, node, ann)), "{step_ms} at {node}");
            retry("a write", || create_lookout(&cluster, node, ann, "Ivo Brandt", SystemClock.now()));
        }
    }
    for group in cluster.node(1).groups().iter() {
        let log_time = group.read(|state| Ok(state.position()?.time)).unwrap();
        assert!(log_time <= SystemClock.now().after(1_000), "{} is at {log_time}", group.id());
    }
}

#[test]
fn one_node_with_a_wrong_clock_serves_sessions_by_the_time_of_the_others_even_after_a_restart() {
    let mut cluster = Cluster::gated_with(&[("ann", &[PrimaryQuery, LookoutCreate])]);
    let session = cluster.signed_on("ann");
    let ann = ("ann", Some(session.as_str()));
    retry("a lookout", || create_lookout(&cluster, 1, ann, LISTED, SystemClock.now()));
    cluster.clock(1).put_ahead(20 * MINUTE_MS);
    assert!(retry("an answer", || is_on_primary(&cluster, 1, ann)));
    for off_ms in [20 * MINUTE_MS, 40 * DAY_MS, -DAY_MS] {
        cluster.cut_off(1);
        cluster.clock(1).put_ahead(off_ms);
        cluster.restart(1);
        assert!(retry("an answer", || is_on_primary(&cluster, 1, ann)), "{off_ms}");
        retry("a write", || create_lookout(&cluster, 1, ann, "Ivo Brandt", SystemClock.now()));
    }
    assert_eq!(cluster.node(2).groups().time_hold().unwrap(), None);
}

#[test]
fn after_days_of_downtime_the_cluster_works_and_expires_nothing_until_two_people_confirm() {
    let mut cluster = with_a_lookout(Cluster::start());
    restart_ahead(&mut cluster, 3 * DAY_MS);
    let now = || cluster.clock(1).now();
    retry("a write", || create_lookout(&cluster, 1, OFFICER, "Ivo Brandt", now()));
    wait_for_condition(&cluster, "expiry-held", true);
    let purge = || {
        let on = Day::of(now().before(DAY_MS as u64)).to_string();
        call(&cluster, 1, OFFICER, "Retention/StartPurge", json!({"on": on, "schedule_version": 1, "reason": "Due"}))
    };
    assert!(purge().is_err_and(|error| error.contains("is not confirmed")), "{:?}", purge());

    let careless = json!({"time": SystemClock.now().rfc3339()});
    let refused = call(&cluster, 1, OFFICER, "ClusterTime/Confirm", careless).unwrap_err();
    assert!(refused.contains("five minutes from the nodes' clocks"), "{refused}");
    for _ in 0..2 {
        assert_eq!(confirm(&cluster, "ann", false)["expiry"], "delayed");
    }
    std::thread::sleep(EXPIRY_ROUNDS);
    wait_until_on_primary(&cluster, true);

    assert_eq!(confirm(&cluster, "bob", false)["expiry"], "running");
    wait_until_on_primary(&cluster, false);
    wait_for_condition(&cluster, "expiry-held", false);
    purge().unwrap();
}

#[test]
fn a_restart_with_wrong_clocks_is_undone_when_they_are_corrected() {
    let mut cluster = with_a_lookout(Cluster::start());
    restart_ahead(&mut cluster, 400 * DAY_MS);
    retry("a write", || create_lookout(&cluster, 1, OFFICER, "Ivo Brandt", cluster.clock(1).now()));
    wait_for_condition(&cluster, "expiry-held", true);
    put_ahead(&cluster, 0);
    wait_for_condition(&cluster, "expiry-held", false);
    for _ in 0..8 {
        retry("a write", || create_lookout(&cluster, 1, OFFICER, "Mia Solano", SystemClock.now()));
    }
    wait_until_on_primary(&cluster, true);
    wait_for_condition(&cluster, "time-differs", false);
    wait_for_condition(&cluster, "audit-time-ahead", true);
}

#[test]
fn a_suspension_of_every_machine_is_followed_once_it_is_confirmed() {
    let cluster = with_a_lookout(Cluster::start());
    let wrong = cluster.clock(cluster.serving(1));
    wrong.put_ahead(3 * DAY_MS);
    let alone = json!({"time": wrong.now().rfc3339()});
    let refused = || call(&cluster, 1, OFFICER, "ClusterTime/Confirm", alone.clone()).unwrap_err();
    retry("one clock is not enough", || Some(refused()).filter(|it| it.contains("no majority")).ok_or_else(refused));

    put_ahead(&cluster, 3 * DAY_MS);
    assert_eq!(confirm(&cluster, "ann", false)["expiry"], "delayed");
    retry("a write", || create_lookout(&cluster, 2, OFFICER, "Ivo Brandt", cluster.clock(2).now()));
    std::thread::sleep(EXPIRY_ROUNDS);
    wait_until_on_primary(&cluster, true);
    cluster.pass(Duration::from_millis(DAY_MS as u64));
    wait_until_on_primary(&cluster, false);
}

#[test]
fn a_log_that_an_earlier_release_left_ahead_is_set_back_and_its_lookouts_return() {
    let mut cluster = with_a_lookout(Cluster::at_level(Level::NATIONAL));
    let needless = json!({"time": SystemClock.now().rfc3339(), "raise_level": true});
    let refused = || call(&cluster, 1, OFFICER, "ClusterTime/Confirm", needless.clone()).unwrap_err();
    retry("no raise", || Some(refused()).filter(|it| it.contains("upgrade raise")).ok_or_else(refused));
    // Below feature level 15, expiry is not suspended after a restart with the clocks ahead.
    restart_ahead(&mut cluster, 2 * DAY_MS);
    wait_until_on_primary(&cluster, false);
    cluster.level = Level::NEWEST;
    restart_ahead(&mut cluster, 0);
    wait_for_condition(&cluster, "time-differs", true);

    confirm(&cluster, "ann", true);
    wait_until_on_primary(&cluster, true);
    for _ in 0..8 {
        retry("a write", || create_lookout(&cluster, 3, OFFICER, "Mia Solano", SystemClock.now()));
    }
    let directory = cluster.node(1).groups().get(GroupId::Directory).unwrap();
    let is_rewound = async || directory.read(|it| Ok(it.position()?.time)).unwrap() <= SystemClock.now();
    cluster.run(1, async |_| until("the directory's time is set back", is_rewound).await);
    restart_ahead(&mut cluster, 0);
    retry("a write after a restart", || create_lookout(&cluster, 2, OFFICER, "Ann Lee", SystemClock.now()));
    wait_until_on_primary(&cluster, true);
}

#[test]
fn only_an_administrator_confirms_the_time() {
    let cluster = Cluster::gated_with(&[("ann", &[ClusterStatus]), ("bob", &[ClusterAdministration])]);
    let request = json!({"time": SystemClock.now().rfc3339()});
    let refused = || call(&cluster, 1, ("ann", None), "ClusterTime/Confirm", request.clone()).unwrap_err();
    retry("a denial", || Some(refused()).filter(|it| it.contains("R11")).ok_or_else(refused));
    assert_eq!(confirm(&cluster, "bob", false)["expiry"], "running");
}

#[test]
fn nodes_that_start_with_different_errors_agree_once_their_clocks_are_set() {
    let mut cluster = with_a_lookout(Cluster::start());
    let nodes = cluster.running();
    cluster.power_cut();
    for node in nodes {
        cluster.clock(node).put_ahead(node as i64 * 10_000);
        cluster.restart(node);
    }
    put_ahead(&cluster, 0);
    let is_right = |node| cluster.node(node).groups().router().guard().reading().wall_ahead_ms() == 0;
    cluster.run(1, async |_| until("every node has the time", async || (1..=3).all(is_right)).await);
    for node in cluster.running() {
        retry("a write", || create_lookout(&cluster, node, OFFICER, "Ivo Brandt", SystemClock.now()));
    }
}

#[test]
fn a_recent_refusal_stays_flagged_after_a_start_with_clocks_40_days_ahead() {
    let mut cluster = with_a_lookout(Cluster::start());
    let traveller =
        json!({"name": "Mia Solano", "birth_date": "1981-06-14", "nationality": "MEX", "document": "G1234567:MEX"});
    let inspect = |cluster: &Cluster| {
        let request = json!({"lane": "1", "travellers": [traveller]});
        retry("an answer", || call(cluster, 1, OFFICER, "Primary/Inspect", request.clone()))
    };
    let decided = json!({"traveller": traveller, "disposition": "refused"});
    let decision = json!({"encounter": inspect(&cluster)["encounter"], "lane": "1", "travellers": [decided]});
    call(&cluster, 1, OFFICER, "Primary/Dispose", decision).unwrap();
    let is_flagged = |cluster: &Cluster| {
        let answer = inspect(cluster).to_string();
        answer.contains(Flag::RecentRefusal.code()).then_some(()).ok_or(answer)
    };
    retry("the refusal is flagged", || is_flagged(&cluster));
    restart_ahead(&mut cluster, 40 * DAY_MS);
    retry("it is still flagged", || is_flagged(&cluster));
}
