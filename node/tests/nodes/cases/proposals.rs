//! Proposals through the gate: who sees one, what scores denial points, step-up, and the audit log.

use std::time::Duration;

use model::access::principal::Category::{ControlOfficer, SecurityAdministrator};
use model::base::ids::{GroupId, UserId};

use super::*;
use crate::cluster::eventually;

/// The digest of an invitation's secret, in Base64.
const INVITATION: &str = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=";

#[test]
fn a_proposed_account_opens_with_one_fresh_approval_and_strangers_see_nothing_and_score_nothing() {
    let cluster = Cluster::staffed_by(&[
        ("chief", Supervisor, &[UserRequest], Dataset::ALL),
        ("registrar", General, &[StandingRecord, UserApprove, UserView], Dataset::ALL),
        ("keeper", ControlOfficer, &[FunctionGrant], Dataset::ALL),
        ("lane", General, &[PrimaryQuery], Dataset::ALL),
        ("auditor", SecurityAdministrator, &[AuditRead], Dataset::ALL),
    ]);
    let [chief, stale, lane] = ["chief", "registrar", "lane"].map(|user| User::signed_on(&cluster, user));
    let account = |user: &str| {
        json!({"user": user, "agency": "CBP", "category": "general", "control_officer": "keeper",
            "stations": ["2404"], "datasets": ["tecs"], "personal": {"name": "Kim Lee"}})
    };
    let propose = |user: &str| json!({"accounts": {"accounts": [account(user)]}});
    chief.fails("Proposals/Propose", propose("lane"), "(account lane)");
    let [id, other] = ["kim", "max"].map(|user| chief.call("Proposals/Propose", propose(user))["id"].take());

    let first = stale.call("Proposals/List", json!({"page_size": 1}));
    let second = stale.call("Proposals/List", json!({"page_size": 1, "page_token": first["next_page_token"]}));
    let listed = [&first, &second].map(|page| page["proposals"][0]["id"].clone());
    assert!(listed.contains(&id) && listed.contains(&other) && second["next_page_token"] == "", "{second}");
    let shown = stale.call("Proposals/Get", json!({"id": id}))["proposal"].take();
    assert_eq!(each(&shown["needs"], "function"), json!(["standing-record", "user-approve"]));
    assert_eq!(json!([shown["completes"], shown["holders"][0]["personal"]["name"]]), json!([true, "Kim Lee"]));
    assert_eq!(chief.call("Proposals/Get", json!({"id": id}))["proposal"]["holders"], json!([]), "no `user-view`");
    let approval = json!({"id": id, "text": shown["text"]});
    for _ in 0..3 {
        assert_eq!(lane.call("Proposals/List", json!({}))["proposals"], json!([]));
        lane.fails("Proposals/Get", json!({"id": id}), "unknown-object");
        lane.fails("Proposals/Approve", approval.clone(), "unknown-object");
    }

    cluster.pass(Duration::from_secs(6 * 60));
    let [registrar, keeper, auditor] = ["registrar", "keeper", "auditor"].map(|user| User::signed_on(&cluster, user));
    eventually(|| registrar.try_call("Proposals/List", json!({})).ok());
    stale.fails("Proposals/Approve", approval.clone(), "step-up-needed");
    assert_eq!(registrar.call("Proposals/Approve", approval)["change"], "approved");
    let kim = registrar.call("Users/Get", json!({"user": "kim"}));
    let stamps = json!([kim["state"], kim["requested"]["by"], kim["since"]["by"], kim["personal"]["name"]]);
    assert_eq!(stamps, json!(["active", "chief", "registrar", "Kim Lee"]));

    registrar.call("Proposals/Reject", json!({"id": other, "reason": "Not hired"}));
    assert_eq!(chief.call("Proposals/List", json!({}))["proposals"], json!([]));
    let rejected = chief.call("Proposals/Get", json!({"id": other}))["proposal"].take();
    assert_eq!(json!([rejected["state"], rejected["reason"]]), json!(["rejected", "Not hired"]));

    let check = |user: &str| {
        User::of(&cluster, user, "CBP").call("Proposals/CheckInvitation", json!({"invitation": INVITATION}))["state"]
            .take()
    };
    keeper.call("Proposals/Propose", json!({"invitation": {"user": "kim", "invitation": INVITATION}}));
    assert_eq!([check("kim"), check("lane")], ["ready", "unknown"]);

    eventually(|| {
        let events = auditor.try_call("Audit/Read", json!({"limit": 500})).ok()?;
        let has = |[kind, user]: [&str; 2]| {
            events["events"].as_array().unwrap().iter().any(|it| it["kind"] == kind && it["user"] == user)
        };
        let steps = [["user-request", "chief"], ["standing", "registrar"], ["user-approve", "registrar"]];
        steps.into_iter().all(has).then_some(())
    });
    for user in ["lane", "chief", "registrar"].map(|user| UserId::new(user).unwrap()) {
        let scores = cluster.group(1, GroupId::Directory).read(|state| state.0.scores(&user)).unwrap();
        assert!(scores.entries.is_empty(), "{scores:?}");
    }
}
