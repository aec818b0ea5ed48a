//! The scheduled scan for misuse and the auditors' queue, through the API.

use std::time::Duration;

use model::access::function::Function::*;
use model::access::principal::Category::{General, SecurityAdministrator};
use model::base::time::Clock;
use model::records::record::Dataset;
use node_core::records::entries::{Batch, Expect};
use node_core::services::audit_log::queue::scan_state;
use serde_json::{Value, json};

use crate::cluster::{DEADLINE, eventually};
use crate::interfaces::Hub;

const SHORT_INTERVAL: Option<Duration> = Some(Duration::from_millis(100));
const HOUR_MS: u64 = 3_600_000;

/// A cluster that scans for misuse often. The personal name on the account `ann` is "Holder of ann", and so on.
fn office() -> Hub {
    let analyst = [SubjectQuery, QueryHistory, LookoutCreate, RecordView];
    let mut hub = Hub::start(&[
        ("ann", General, &analyst, Dataset::ALL),
        ("ida", SecurityAdministrator, &[AuditRead, FindingsRead], Dataset::ALL),
        ("max", SecurityAdministrator, &[AuditRead, FindingsRead], Dataset::ALL),
    ]);
    restart(&mut hub, SHORT_INTERVAL);
    hub
}

fn restart(hub: &mut Hub, scan_every: Option<Duration>) {
    hub.cluster.options.misuse_scan_every = scan_every;
    hub.cluster.power_cut();
    hub.cluster.power_on();
    hub.cluster.wait_for_all_groups();
}

/// Waits until an auditor has `count` open findings. Returns their labels (`USER RULE`) and the findings themselves,
/// both sorted by label.
fn queue(hub: &Hub, auditor: &str, count: usize) -> (Vec<String>, Vec<Value>) {
    let list = || hub.user(auditor).try_call("FindingQueue/List", json!({})).ok()?["findings"].as_array().cloned();
    let mut all = eventually(|| list().filter(|all| all.len() >= count));
    let name = |it: &Value| format!("{} {}", it["finding"]["user"], it["finding"]["rule"]).replace('"', "");
    all.sort_by_key(name);
    (all.iter().map(name).collect(), all)
}

fn screen_numbers(hub: &Hub, numbers: std::ops::Range<u32>) {
    let ann = hub.user("ann");
    for number in numbers {
        ann.call("Screening/Screen", json!({"document": format!("AB{number:07}")}));
    }
}

#[test]
fn t01_findings_are_queued_once_across_restarts_and_reviewed_by_somebody_else() {
    let mut hub = office();
    let hour = |hub: &Hub| hub.cluster.clock(1).now().0 / HOUR_MS;
    let begun = hour(&hub);
    screen_numbers(&hub, 0..4);
    let names = json!([{"kind": "primary", "full": "Holder of ann"}, {"kind": "alias", "full": "Ottavio Brancaleone"}]);
    let lookout = json!({"subject": "person", "names": names, "action": "refer", "reason": "Warrant 17"});
    hub.user("ann").call("LookoutChecks/Trial", json!({"lookout": lookout, "level": "4"}));
    let (names, found) = queue(&hub, "ida", 1);
    assert_eq!(names, ["ann self"]);
    assert_eq!(found[0]["finding"]["why"], "matched this rule; the details are hidden from you");

    // Custom rules must not be usable to probe hidden content.
    let rules = json!({"protected": {"people": [{"names": ["Ottavio Brancaleone"]}]}}).to_string();
    let search = |rules: &str| hub.user("ida").call("Audit/Findings", json!({"user": "ann", "rules": rules}));
    assert_eq!(search(&rules)["findings"], json!([]));
    assert_eq!(search("")["findings"], json!([found[0]["finding"]]));

    let review = json!({"id": found[0]["id"], "note": "Asked her supervisor"});
    hub.user("ida").fails("FindingQueue/Review", json!({"id": found[0]["id"]}), "note");
    for _ in 0..2 {
        hub.user("ida").call("FindingQueue/Review", review.clone());
    }
    hub.user("max").fails("FindingQueue/Review", review, "ida has already reviewed");
    let note = |auditor: &str| {
        hub.user(auditor).call("FindingQueue/List", json!({"reviewed": true}))["findings"][0]["note"].take()
    };
    assert_eq!([note("ida"), note("max")], ["Asked her supervisor", ""]);
    let events = hub.user("max").call("Audit/Search", json!({"user": "ida", "kinds": ["findings-read"]})).to_string();
    assert!(!events.contains("Asked her") && !events.contains(found[0]["id"].as_str().unwrap()), "{events}");

    // Queries made while the scan is off are found once it runs again, and count together with the earlier ones.
    restart(&mut hub, None);
    screen_numbers(&hub, 4..8);
    // The `sequence` rule counts queries per clock hour, so it finds nothing if the hour changed during the test.
    let expected = if hour(&hub) == begun { vec!["ann sequence", "ida self"] } else { vec!["ida self"] };
    hub.user("ida").call("Audit/Search", json!({"name": "Holder of ida"}));
    restart(&mut hub, SHORT_INTERVAL);
    let (names, found) = queue(&hub, "max", expected.len());
    assert_eq!(names, expected);
    let ida = hub.user("ida");
    assert_eq!(ida.call("FindingQueue/List", json!({"count_only": true}))["count"], expected.len() - 1);
    let own = json!({"id": found[expected.len() - 1]["id"], "note": "Nothing to see"});
    let refusals = [own, json!({"id": "0".repeat(24), "note": "Nothing to see"})];
    let [own, missing] = refusals.map(|request| ida.try_call("FindingQueue/Review", request).unwrap_err());
    assert_eq!(own, missing);
}

#[test]
fn a_stalled_scan_shows_in_the_status_until_it_resumes() {
    let mut hub = office();
    restart(&mut hub, None);
    let write = |hub: &Hub, batch: Batch| {
        let entries = hub.cluster.node(1).entries();
        eventually(|| hub.cluster.run(1, async |_| entries.write(batch.clone(), None, DEADLINE).await).ok());
    };
    let (mut damage, mut repair) = (Batch::default(), Batch::default());
    damage.put(scan_state(), "cursor", Expect::Any, b"no position".to_vec(), None);
    repair.delete(scan_state(), "cursor", Expect::Any);
    write(&hub, damage);
    restart(&mut hub, SHORT_INTERVAL);
    let warns = |node: usize| hub.cluster.node(node).groups().router().conditions().contains_key("misuse-scan-stalled");
    eventually(|| (1..=3).any(warns).then_some(()));
    write(&hub, repair);
    eventually(|| (!(1..=3).any(warns)).then_some(()));
}

#[test]
fn a_systems_queries_do_not_count_against_the_account_of_the_same_name() {
    let mut hub = Hub::start(&[
        ("ann", General, &[SubjectQuery], Dataset::ALL),
        ("link", General, &[SubjectQuery], Dataset::ALL),
        ("ida", SecurityAdministrator, &[AuditRead, FindingsRead], Dataset::ALL),
    ]);
    // The query has an event whether it is answered or refused.
    let _ = hub.agree("ACME", "isa", json!({})).try_call("Screening/Screen", json!({"name": "Holder of link"}));
    hub.user("ann").call("Screening/Screen", json!({"name": "Holder of ann"}));
    restart(&mut hub, SHORT_INTERVAL);
    assert_eq!(queue(&hub, "ida", 1).0, ["ann self"]);
    assert_eq!(hub.user("ida").call("Audit/Findings", json!({"user": "link"}))["findings"], json!([]));
}

#[test]
fn a_protected_persons_record_counts_even_if_the_reason_to_show_it_is_hidden() {
    let (hub, name) = (office(), "Ottavio Brancaleone");
    let names = json!([{"kind": "primary", "full": name}]);
    let lookout = json!({"subject": "person", "names": names, "action": "refer", "reason": "Warrant 17"});
    hub.user("ann").call("Lookouts/Create", json!({"lookout": lookout, "level": "1"}));
    let shown = hub.user("ann").call("LookoutChecks/Duplicates", json!({"lookout": lookout, "level": "4"}));
    let rules = json!({"protected": {"people": [{"names": [name]}]}}).to_string();
    let found = hub.user("ida").call("Audit/Findings", json!({"user": "ann", "rules": rules}));
    let has_its_receipt = |it: &Value| it["rule"] == "protected" && it["receipt"] == shown["audit"]["receipt"];
    assert!(found["findings"].as_array().unwrap().iter().any(has_its_receipt), "{found} for {shown}");
}
