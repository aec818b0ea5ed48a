//! A node's monitoring endpoints: samples of every metric, liveness and readiness.

use std::process::Command;
use std::time::Duration;

use client::v1;
use portcullis_tests::{
    CsvList, Playground, PlaygroundOptions, Program, Sample, binary, get, metric, query_named, samples, wait_for,
    wanted, workspace_root,
};
use serde_json::Value;

const GROUPS: [&str; 4] = ["directory", "records-0", "records-1", "audit-0"];

/// Samples of a name whose labels hold all of these.
fn select<'a>(samples: &'a [Sample], name: &str, labels: &[&str]) -> Vec<&'a Sample> {
    let fits = |sample: &&Sample| sample.name == name && labels.iter().all(|label| sample.labels.contains(label));
    samples.iter().filter(fits).collect()
}

/// Describes the first expected metric that is missing or wrong in a node's samples, if any.
fn missing(samples: &[Sample]) -> Option<String> {
    let one = |name: &str, labels: &[&str]| match select(samples, name, labels)[..] {
        [one] => Ok(one.value),
        ref found => Err(format!("{name} {labels:?} has {} samples", found.len())),
    };
    let some = |name: &str, labels: &[&str]| match select(samples, name, labels).iter().map(|s| s.value).sum::<f64>() {
        sum if sum > 0.0 => Ok(()),
        sum => Err(format!("{name} {labels:?} is {sum}")),
    };
    let check = || -> Result<(), String> {
        for group in GROUPS {
            let label = format!("group=\"{group}\"");
            let label = label.as_str();
            let roles = select(samples, "portcullis_group_role", &[label]);
            let current: Vec<_> = roles.iter().filter(|sample| sample.value == 1.0).collect();
            let is_leader_or_follower =
                |current: &Sample| current.labels.contains("leader") || current.labels.contains("follower");
            if current.len() != 1 || !is_leader_or_follower(current[0]) {
                return Err(format!("roles of {group}: {current:?}"));
            }
            some("portcullis_group_applied_index", &[label])?;
            some("portcullis_group_last_log_index", &[label])?;
            some("portcullis_group_apply_seconds_count", &[label])?;
            some("portcullis_group_applied_entries_total", &[label])?;
            for gauge in [
                "portcullis_group_lag_entries",
                "portcullis_group_proposals",
                "portcullis_group_reads",
                "portcullis_group_outbox_messages",
            ] {
                one(gauge, &[label])?;
            }
            if one("portcullis_group_has_leader", &[label])? != 1.0 {
                return Err(format!("{group} has no leader"));
            }
            if group.starts_with("records") {
                one("portcullis_index_lag_entries", &[label])?;
                some("portcullis_index_covered_index", &[label])?;
            }
        }
        for counter in
            ["portcullis_log_sync_seconds_count", "portcullis_log_syncs_total", "portcullis_log_sync_waiters_total"]
        {
            some(counter, &[])?;
        }
        // Rate, errors and latency of calls.
        some("portcullis_calls_total", &["call=\"screen\"", "outcome=\"ok\""])?;
        some("portcullis_calls_total", &["call=\"screen\"", "outcome=\"invalid\""])?;
        some("portcullis_call_seconds_count", &["call=\"screen\""])?;
        some("portcullis_call_seconds_sum", &["call=\"screen\""])?;
        some("portcullis_call_seconds_bucket", &["call=\"screen\"", "le=\"+Inf\""])?;
        some("portcullis_audit_events_total", &[])?;
        // A node checks the first record that it opens against both its labels and the access policies.
        some("portcullis_second_looks_total", &[])?;
        if one("portcullis_second_looks_differ_total", &[])? != 0.0 {
            return Err("labels and access policies differ".to_string());
        }
        for gauge in ["portcullis_audit_queue", "portcullis_log_sync_queue", "portcullis_searches_waiting"] {
            one(gauge, &[])?;
        }
        match one("portcullis_ready", &[])? {
            1.0 => Ok(()),
            other => Err(format!("portcullis_ready is {other}")),
        }
    };
    check().err()
}

fn reference() -> String {
    std::fs::read_to_string(workspace_root().join("docs/reference/metrics.md")).unwrap()
}

#[test]
fn the_reference_is_what_the_program_writes() {
    let written = Command::new(binary("portcullis-node")).arg("metrics").output().unwrap().stdout;
    assert_eq!(
        reference(),
        String::from_utf8_lossy(&written),
        "run: portcullis-node metrics >docs/reference/metrics.md"
    );
}

#[test]
fn the_portal_serves_its_metrics_only_on_a_listener_of_their_own() {
    let playground = Playground::start_with(PlaygroundOptions { nodes: 1, ..Default::default() });
    let mut command = playground.command("portcullis");
    command.args(["--output=json", "portal", "--listen=127.0.0.1:0", "--http=127.0.0.1:0", "--playground"]);
    let mut portal = Program::spawn(command.arg(playground.data_dir()), &playground.path("portal.log"));
    let listening = portal.wait_for("the portal starts", Duration::from_secs(120), |output| {
        output.lines().flat_map(serde_json::from_str::<Value>).find(|line| line["http"].is_string())
    });
    let [pages, http] = ["address", "http"].map(|field| listening[field].as_str().unwrap());
    assert_eq!([get(pages, "/healthz").0, get(pages, "/metrics").0, get(http, "/lane").0], [200, 404, 404]);
    let text = get(http, "/metrics").1;
    for labels in [["\"healthz\"", "\"2xx\""], ["\"other\"", "\"4xx\""]] {
        assert_eq!(metric(&text, "portcullis_portal_requests_total", &labels), Some(1.0), "{text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_node_shows_groups_calls_queues_and_index_and_whether_it_is_ready() {
    let playground = Playground::start();
    let mut list = CsvList::default();
    for number in 0..20 {
        list = list.row(
            &format!("M{number}"),
            &format!("Metric {} Person", "abcdefghijklmnopqrst".split_at(number).1),
            "1970",
            "",
        );
    }
    let list = list.write(&playground.path("list.csv"));
    playground.cli().json(&["import", "--format", "csv", "--source", "metrics", &list]);
    for node in 1..=3 {
        let client = playground.client_of(node);
        let lookout = Some(wanted("Measured Person", "M0000001"));
        client.create_lookout(v1::CreateLookoutRequest { lookout, ..Default::default() }).await.unwrap();
        client.screen(query_named("Measured Person", "linearizable")).await.unwrap();
        client.screen(query_named("Measured Person", "yesterday")).await.unwrap_err();
    }
    for node in 1..=3 {
        let mut last_problem = String::new();
        // The values of groups are refreshed once a second.
        let complete = wait_for(&format!("node {node} shows every metric"), Duration::from_secs(20), || {
            let (code, text) = playground.http(node, "/metrics");
            assert_eq!(code, 200);
            let problem = missing(&samples(&text));
            if let Some(problem) = &problem
                && *problem != last_problem
            {
                println!("node {node}: {problem}");
                last_problem.clone_from(problem);
            }
            problem.is_none().then_some(text)
        });
        for (name, kind) in complete.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split_once(' ')) {
            assert!(reference().contains(&format!("| `{name}` | {kind} |")), "{name}");
        }
        // Labels name calls, codes and groups, never anything of a person.
        assert!(!complete.contains("Measured") && !complete.contains("M0000001"), "{complete}");
        assert_eq!(playground.http(node, "/livez").0, 200);
        playground.wait_ready(node);
    }

    playground.kill(1);
    playground.kill(2);
    // Without a quorum node 3 cannot answer, so it must report that it is not ready.
    wait_for("the node that is left alone is not ready", Duration::from_secs(15), || {
        (playground.http(3, "/readyz").0 == 503).then_some(())
    });
    assert_eq!(playground.http(3, "/livez").0, 200, "it is alive, and a restart would not help");
    assert_eq!(select(&samples(&playground.http(3, "/metrics").1), "portcullis_ready", &[])[0].value, 0.0);
    playground.restart(1);
    playground.wait_ready(1);
    playground.wait_ready(3);
}
