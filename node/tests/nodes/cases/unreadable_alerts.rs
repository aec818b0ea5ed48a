//! What operators are told about records and decisions that cannot be read.

use model::base::ids::GroupId;
use model::cluster::level::Level;

use super::offline::status_when;
use super::stays::has_reason;
use super::unreadable::{Fault, damage, stopped_with_a_damaged_refusal};
use super::*;
use crate::cluster::{DEADLINE, eventually};

/// Whether the user's node has the series on which the alert fires.
pub(super) fn is_alerted(user: &User<'_>, code: &str) -> bool {
    let series = format!("portcullis_node_condition{{code=\"{code}\",severity=\"degraded\"}} 1");
    user.call("Watch/Report", json!({}))["metrics"].as_str().unwrap().contains(&series)
}

/// The problem that `status` reports under a code.
fn problem(user: &User<'_>, code: &str) -> Option<Value> {
    let status = user.try_call("Overview/Get", json!({})).ok()?;
    status["problems"].as_array()?.iter().find(|it| it["code"] == code).cloned()
}

#[test]
fn operators_are_told_once_a_lane_has_met_an_unreadable_record() {
    let cluster = Cluster::at_level(Level::NEWEST);
    let (ann, omar) = (User::of(&cluster, "ann", "CBP"), traveller("Omar Haddad", "G1234567"));
    let refusal = ann.cross(&omar, "refused");
    eventually(|| has_reason(&ann.at_the_lane(&omar), "recent-refusal").then_some(()));
    assert!(!is_alerted(&ann, "record-unreadable"));

    damage(&cluster, Dataset::Bci, &refusal, Fault::Ciphertext);
    assert_eq!(ann.advice(&omar), "ask-again");
    // A later answer that is complete does not end the condition.
    assert_eq!(ann.advice(&traveller("Mina Rao", "G7654321")), "go");
    assert!(is_alerted(&ann, "record-unreadable") && !is_alerted(&ann, "decision-unreadable"));
    let reported = eventually(|| problem(&ann, "record-unreadable"));
    assert_eq!(reported["severity"], "degraded");
    assert!(!reported.to_string().contains(refusal.as_str().unwrap()), "{reported}");
}

#[test]
fn a_decision_under_an_unknown_key_is_reported_and_does_not_hold_up_later_ones() {
    let (mut cluster, session) = stopped_with_a_damaged_refusal(&traveller("Omar Haddad", "G1234567"), Fault::Key);
    cluster.restart(cluster.serving(1));
    status_when(&cluster, |it| !it.connected && it.spools == "ready");
    let (ann, mina) = (User(&cluster, session), traveller("Mina Rao", "G7654321"));
    eventually(|| ann.try_call("Primary/Inspect", json!({"lane": "1", "travellers": [mina]})).ok());
    ann.cross(&mina, "refused");

    cluster.power_cut();
    cluster.power_on();
    cluster.wait_for_all_groups();
    status_when(&cluster, |it| it.connected && it.spooled == 0);
    let audit = cluster.node(1).groups().get(GroupId::Audit(0)).unwrap();
    cluster.run(1, async |_| audit.linearize(DEADLINE).await.unwrap());
    status_when(&cluster, |it| it.decisions_spooled == 0 && it.decisions_undelivered == 1);

    let chief = User::signed_on(&cluster, "chief");
    eventually(|| has_reason(&chief.at_the_lane(&mina), "recent-refusal").then_some(()));
    assert_eq!(eventually(|| problem(&chief, "decision-unreadable"))["severity"], "degraded");
}
