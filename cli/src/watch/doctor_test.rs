//! Each test injects a fault into the reports of a healthy cluster, and checks that only that fault is found. Real
//! faults are injected in `tests/tests/it/doctor.rs`.

use client::v1;
use model::base::time::UnixMillis;

use super::doctor::{Cluster, Diagnosis};
use super::top::Frame;
use super::{Report, Samples, Seen};

const NOW_MS: u64 = 1_800_000_000_000;

const HEALTHY_METRICS: &str = r#"group_has_leader{group="records-0"} 1
group_copy_age_seconds{group="records-0"} 0.1
resource_used{resource="disk"} 5
resource_limit{resource="disk"} 9
resource_limit{resource="memory"} 9
resource_limit{resource="descriptors"} 65536
certificate_expiry_timestamp_seconds 1802000000"#;

/// The metrics of a healthy node, with `others` replacing or extending them.
fn samples(others: &str) -> Samples {
    let series = |line: &str| line.rsplit_once(' ').map(|(series, _)| series.to_string());
    let kept = HEALTHY_METRICS.lines().filter(|line| !others.lines().any(|other| series(other) == series(line)));
    Samples::parse(&kept.chain(others.lines()).map(|line| format!("portcullis_{line}\n")).collect::<String>())
}

fn backups(complete_ms: u64, warning: &str) -> Option<v1::BackupsResponse> {
    Some(v1::BackupsResponse { keeps: true, complete_ms, warning: warning.into(), ..Default::default() })
}

/// A cluster in which node 1 is the leader, node 2 another voter and node 3 a learner.
fn healthy_cluster() -> Cluster {
    let seen = |node: u64| {
        let group = v1::GroupStatus {
            group: "records-0".into(),
            role: if node == 1 { "leader" } else { "follower" }.into(),
            leader: 1,
            committed: 5_000,
            voters: vec![1, 2],
            learners: vec![3],
            lag: [2, 3].into_iter().filter(|_| node == 1).map(|node| v1::Lag { node, matched: 4_990 }).collect(),
            ..Default::default()
        };
        let member =
            |node| v1::NodeStatus { node, address: format!("node-{node}:1"), reachable: true, ailments: Vec::new() };
        let status = v1::StatusResponse {
            node,
            groups: vec![group],
            nodes: (1..=3).map(member).collect(),
            ready: true,
            ..Default::default()
        };
        let lists =
            vec![v1::ListImport { source: "ofac-sdn".into(), begun_ms: NOW_MS - 9_000, ended_ms: NOW_MS - 1_000 }];
        let told = v1::ReportResponse {
            now_ms: NOW_MS,
            level: 3,
            known_level: 3,
            lists,
            backups: backups(NOW_MS, ""),
            ..Default::default()
        };
        let report = Report { told, status, samples: samples(""), ahead_ms: 60_000 };
        Seen { endpoint: format!("node-{node}:1"), before: report.clone(), now: report }
    };
    Cluster {
        seen: (1..=3).map(seen).collect(),
        silent: Vec::new(),
        placement: Some(Default::default()),
        list_days: 30,
    }
}

fn found(inject: impl FnOnce(&mut Cluster)) -> String {
    let mut cluster = healthy_cluster();
    inject(&mut cluster);
    let findings = Diagnosis::of_cluster(&cluster).findings.into_iter();
    findings
        .map(|it| format!("{}{}", it.code, it.node.map(|node| format!(" {node}")).unwrap_or_default()))
        .collect::<Vec<_>>()
        .join(", ")
}

fn lose(cluster: &mut Cluster, node: u64) {
    cluster.seen.retain(|it| it.node() != node);
    cluster.silent.push((format!("node-{node}:1"), "no answer".into()));
    cluster.seen.iter_mut().for_each(|it| it.now.status.nodes[node as usize - 1].reachable = false);
}

#[test]
fn a_cluster_is_healthy_only_if_fully_observed_regardless_of_the_local_clock() {
    assert_eq!(Diagnosis::of_cluster(&healthy_cluster()).to_text(), "No problems found.");
    let mut part = healthy_cluster();
    part.seen.pop();
    let text = Diagnosis::of_cluster(&part).to_text();
    assert!(text.contains("not seen: node 3") && text.ends_with("some checks could not run."), "{text}");
}

#[test]
fn faults_in_a_nodes_metrics_are_found() {
    for (metrics, finding) in [
        (r#"node_ailing{ailment="disk-full"} 1"#, "disk-full 1"),
        (r#"node_ailing{ailment="disk-slow"} 1"#, "disk-slow 1"),
        (r#"node_ailing{ailment="memory"} 1"#, "memory 1"),
        (r#"resource_limit{resource="descriptors"} 1024"#, "descriptors 1"),
        ("certificate_expiry_timestamp_seconds 1800100000", "stale-certificate 1"),
        (r#"group_outbox_messages{group="records-0"} 4"#, "stuck-outbox 1"),
        (r#"group_copy_age_seconds{group="records-0"} -1"#, "lagging-replica 1"),
        (r#"index_lag_entries{group="records-0"} 1000"#, "index-behind 1"),
        (r#"sources{state="held"} 1"#, "source-held"),
        (r#"sources{state="failed"} 1"#, "source-failed"),
        (r#"sources{state="stale"} 1"#, "source-stale"),
        ("audit_split 1", "divergent-root"),
        (r#"audit_unpublished{reason="turned-back"} 1"#, "divergent-root"),
        (r#"audit_unpublished{reason="no-witness"} 1"#, "witness-unreachable 1"),
        ("audit_witnesses_away 1", "witness-unreachable 1"),
        ("island_spool_limit 100\nisland_ready 1\nisland_spooled 80", "spool-near-bound 1"),
        ("island_spool_limit 100\nisland_ready 1\nisland_spooled 79", ""),
        ("island_spool_limit 100", "island-not-ready 1"),
        ("island_superseded 1", "cluster-restored 1"),
    ] {
        let inject = |cluster: &mut Cluster| {
            (cluster.seen[0].before.samples, cluster.seen[0].now.samples) = (samples(metrics), samples(metrics))
        };
        assert_eq!(found(inject), finding, "{metrics}");
    }
    let busy = |delivered| {
        samples(&format!(
            "group_outbox_messages{{group=\"records-0\"}} 4\ngroup_outbox_delivered_total{{group=\"records-0\"}} {delivered}"
        ))
    };
    assert_eq!(found(|it| (it.seen[0].before.samples, it.seen[0].now.samples) = (busy(1), busy(2))), "");
}

#[test]
fn faults_that_span_several_nodes_reports_are_found() {
    let everywhere = |metrics: &'static str| {
        move |it: &mut Cluster| it.seen.iter_mut().for_each(|seen| seen.now.samples = samples(metrics))
    };
    assert_eq!(found(|it| lose(it, 2)), "lost-voter 2");
    assert_eq!(found(|it| lose(it, 3)), "lost-learner 3");
    assert_eq!(found(|it| it.seen[0].now.status.groups[0].lag[1].matched = 4_000), "lagging-replica 3");
    assert_eq!(found(|it| it.seen[1].now.ahead_ms = 0), "wrong-clock 2");
    assert_eq!(found(|it| it.seen[2].now.told.known_level = 2), "feature-level 3");
    assert_eq!(found(|it| it.seen.iter_mut().for_each(|seen| seen.now.told.level = 2)), "feature-level");
    assert_eq!(found(|it| it.seen[2].now.told.certificate_fault = "Revoked".into()), "refused-certificate 3");
    assert_eq!(found(|it| it.seen[2].now.status.epoch = "01".into()), "two-clusters");
    assert_eq!(
        found(|it| it.placement = Some(v1::PlacementResponse { waits: "node 4".into(), ..Default::default() })),
        "placement-stuck"
    );
    assert_eq!(
        found(|it| it.seen.iter_mut().for_each(|seen| seen.now.told.lists[0].ended_ms = NOW_MS - 30 * 86_400_000)),
        "stale-list"
    );
    assert_eq!(
        found(|it| it.seen.iter_mut().for_each(|seen| seen.now.told.backups = backups(NOW_MS - 3_600_000, ""))),
        "missing-backup"
    );
    assert_eq!(found(|it| it.seen[0].now.told.backups = backups(NOW_MS, "no keys")), "unrestorable-backup");
    assert_eq!(found(everywhere(r#"group_has_leader{group="records-0"} 0"#)), "no-quorum");
}

#[test]
fn top_shows_rates_and_latencies_between_two_samples_across_all_nodes() {
    let calls = |ok: u32, failed: u32, fast: u32| {
        let all = ok + failed;
        samples(&format!(
            "calls_total{{call=\"screen\",outcome=\"ok\"}} {ok}\ncalls_total{{call=\"screen\",outcome=\"busy\"}} {failed}\n\
             call_seconds_bucket{{call=\"screen\",le=\"0.002\"}} {fast}\ncall_seconds_bucket{{call=\"screen\",le=\"0.15\"}} {all}\n\
             call_seconds_bucket{{call=\"screen\",le=\"+Inf\"}} {all}"
        ))
    };
    let mut seen = healthy_cluster().seen;
    for it in &mut seen[..2] {
        (it.before.samples, it.now.samples, it.before.told.now_ms) =
            (calls(1_000, 0, 0), calls(1_096, 4, 90), NOW_MS - 2_000);
    }
    let frame = Frame::of(String::new(), &seen, Vec::new());
    let call = &frame.calls[0];
    assert_eq!(
        (call.per_second, call.failed_per_second, call.p50_ms, call.p99_ms),
        (100.0, 4.0, Some(2.0), Some(150.0))
    );
    assert_eq!(
        (frame.groups[0].leader, frame.groups[0].lag[&3], frame.nodes[0].disk_free_bytes),
        (Some(1), 10, Some(4))
    );
}

#[test]
fn a_missing_second_administrator_and_accounts_that_lapse_soon_are_warnings() {
    let account = |user: &str, days: u64| v1::TeamAdministrator {
        user: user.into(),
        active: true,
        lacks: Vec::new(),
        renew_by: UnixMillis(NOW_MS + days * 86_400_000).rfc3339(),
    };
    let diagnose_team = |administrators: Vec<v1::TeamAdministrator>, refresh: Option<v1::TeamAdministrator>| {
        let mut diagnosis = Diagnosis::of_cluster(&healthy_cluster());
        diagnosis.accounts(
            &healthy_cluster().seen,
            &v1::TeamResponse { administrators, refresh, ..Default::default() },
            &[],
        );
        Vec::from_iter(diagnosis.findings.iter().map(|it| it.code)).join(", ")
    };
    let both = || vec![account("ann", 31), account("bob", 31)];
    assert_eq!(diagnose_team(Vec::new(), None), "");
    assert_eq!(diagnose_team(both(), Some(account("list-refresh", 31))), "");
    assert_eq!(diagnose_team(both(), Some(account("list-refresh", 29))), "lapsing-account");
    let suspended = v1::TeamAdministrator { active: false, lacks: vec!["SUSPEND".into()], ..account("bob", 31) };
    assert_eq!(diagnose_team(vec![account("ann", 31), suspended], None), "few-administrators, lapsing-account");

    let services = model::access::team::SERVICE_USERS.map(|user| account(user, 29));
    let team = v1::TeamResponse { administrators: both(), refresh: Some(services[0].clone()), ..Default::default() };
    let mut diagnosis = Diagnosis::of_cluster(&healthy_cluster());
    diagnosis.accounts(&healthy_cluster().seen, &team, &services);
    let warned = Vec::from_iter(diagnosis.findings.iter().filter_map(|it| Some(it.what.split_once(" lapses at ")?.0)));
    assert_eq!(warned, ["cluster-controller", "list-refresh"]);
}

#[test]
fn accounts_under_a_closed_control_officer_are_named() {
    let mut diagnosis = Diagnosis::of_cluster(&healthy_cluster());
    diagnosis.orphans(&v1::ListOrphansResponse::default());
    assert!(diagnosis.findings.is_empty());
    let accounts = vec![v1::OrphanedAccount { user: "lee".into(), control_officer: "ann".into() }];
    diagnosis.orphans(&v1::ListOrphansResponse { accounts, total: 1, audit: None });
    assert_eq!(diagnosis.findings[0].code, "closed-control-officer");
    assert!(diagnosis.findings[0].what.ends_with("lee under ann"));
}
