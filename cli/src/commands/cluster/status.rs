//! `status`: shows a node's verdict on the whole cluster.

use std::fmt::Write;

use cli_base::error::CliError;
use cli_base::text::span;
use client::{ClientError, ErrorKind, v1};
use model::access::function::Function;
use model::cluster::overview::{CLUSTER_RESTORED, State};

use crate::context::Globals;
use crate::messages;
use crate::view::columns;

const HELP: &str = r#"One node probes all the others and judges; no quorum is needed. Each problem comes with the next step.
`portcullis doctor` also examines certificates, lists and replicas that lag.

Exit codes: 0 healthy or only warnings; 1 degraded; 4 the cluster does not serve, or no node answers.
JSON: {"state","node","connected","failures_tolerated","limiting_groups","critical_zones","critical_regions",
       "backup":{"oldest_group"|null,"age_seconds","missing","unknown"},"repair":{"state","dead","moving"|null},
       "problems":[{"severity","code","text","next_step","groups","nodes"}],"groups":[...],"nodes":[...],
       "self_test":{"nodes":[...]}|null,"group_failures_tolerated","parts":[{"kind","running","failures_tolerated"}]}"#;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Show how many failures the cluster can take, and what to fix.
    #[command(after_help = HELP)]
    Status,
}

pub(crate) async fn run(globals: &Globals, Command::Status: Command) -> Result<(), CliError> {
    let client = globals.client_for(Function::ClusterStatus)?;
    let (answer, self_test) = tokio::join!(client.overview_with_parts(), client.self_test());
    let v1::RunningPartsResponse { overview, failures_tolerated, parts } = match answer {
        Err(error) if error.is_unknown_call() => {
            return Err(CliError::Failed("the node's version lacks this command; use `portcullis doctor`".into()));
        }
        answer => answer?,
    };
    let overview = overview.unwrap_or_default();
    // Ignore a failed `self_test` call: the overview already lists the self-test's problems, so only the times of its
    // runs are then missing.
    let (mut json, self_test) = (messages::to_json(&overview)?, self_test.ok());
    json["self_test"] = self_test.as_ref().map(messages::to_json).transpose()?.into();
    json["failures_tolerated"] = failures_tolerated.into();
    json["group_failures_tolerated"] = overview.failures_tolerated.into();
    json["parts"] = messages::to_json(&parts)?;
    globals.output.show(&json, |_| to_text(&overview, failures_tolerated, &parts, self_test.as_ref()))?;
    outcome(&overview.state)
}

/// A state that this version does not know is not taken for healthy.
fn outcome(state: &str) -> Result<(), CliError> {
    match State::from_code(state) {
        Some(State::Healthy | State::Warning) => Ok(()),
        Some(State::Unavailable) => Err(CliError::Client(ClientError {
            kind: ErrorKind::Unavailable,
            code: "unavailable".into(),
            field: None,
            text: "the cluster does not serve".into(),
            outcome_unknown: false,
            request_id: None,
        })),
        Some(State::Degraded) | None => Err(CliError::Failed(format!("the cluster is {state}"))),
    }
}

/// `tolerated` counts the groups and the parts.
fn to_text(
    overview: &v1::OverviewResponse,
    tolerated: i32,
    parts: &[v1::RunningPart],
    self_test: Option<&v1::SelfTestResponse>,
) -> String {
    let limiting = overview.limiting_groups.join(", ");
    let failures = match overview.failures_tolerated {
        ..0 => format!("none; no quorum in {limiting}"),
        count if tolerated < count => {
            let kinds = parts.iter().filter(|it| it.failures_tolerated == tolerated).map(|it| it.kind.as_str());
            format!("{tolerated} (limited by {}; the groups tolerate {count})", Vec::from_iter(kinds).join(", "))
        }
        count if overview.limiting_groups.len() == overview.groups.len() => format!("{count} (every group)"),
        count => format!("{count} (limited by {limiting})"),
    };
    let survives = |critical: &[String]| match critical {
        _ if overview.failures_tolerated < 0 => "not survived".to_string(),
        [] => "survived".to_string(),
        _ => format!("not survived: {}", critical.join(", ")),
    };
    let complete = overview.groups.iter().filter(|it| it.working.len() >= it.wanted as usize).count();
    let seen = if overview.connected { "" } else { ", which does not hear the directory's leader" };
    let rows = [
        ("Cluster", format!("{} (as seen by node {}{seen})", overview.state, overview.node)),
        ("Failures tolerated", failures),
        ("Loss of a zone", survives(&overview.critical_zones)),
        ("Loss of a region", survives(&overview.critical_regions)),
        ("Nodes", nodes(&overview.nodes)),
        ("Other parts", running(parts)),
        ("Groups", format!("{complete} of {} fully replicated", overview.groups.len())),
        ("Automatic repair", repair(&overview.repair.clone().unwrap_or_default())),
        ("Last backup", backup(&overview.backup.clone().unwrap_or_default())),
        ("Self-test", self_test.map_or("unknown".into(), crate::view::self_test::summary)),
    ];
    // After a restore, the other rows would describe the old cluster.
    let shown = if overview.problems.iter().any(|it| it.code == CLUSTER_RESTORED) { 1 } else { rows.len() };
    let mut text = columns(&[], rows.into_iter().take(shown).map(|(label, value)| vec![label.to_string(), value]));
    for problem in &overview.problems {
        let _ =
            write!(text, "\n{} {}: {}\n    -> {}\n", problem.severity, problem.code, problem.text, problem.next_step);
    }
    text
}

fn nodes(nodes: &[v1::OverviewNode]) -> String {
    let count = |is_port: bool, what: &str| {
        let all = Vec::from_iter(nodes.iter().filter(|node| node.is_port == is_port));
        let up = all.iter().filter(|node| node.state == "up").count();
        (!all.is_empty()).then(|| format!("{up} of {} {what} nodes up", all.len()))
    };
    Vec::from_iter(count(false, "core").into_iter().chain(count(true, "port"))).join(", ")
}

fn running(parts: &[v1::RunningPart]) -> String {
    let counts = Vec::from_iter(parts.iter().map(|it| format!("{}: {} running", it.kind, it.running.len())));
    if counts.is_empty() { "none seen".to_string() } else { counts.join(", ") }
}

fn repair(repair: &v1::OverviewRepair) -> String {
    let dead = Vec::from_iter(repair.dead.iter().map(u64::to_string)).join(", ");
    let mut parts = vec![repair.state.clone()];
    parts.extend((!dead.is_empty()).then(|| format!("dead nodes: {dead}")));
    parts.extend((!repair.moving.is_empty()).then(|| repair.moving.clone()));
    parts.join("; ")
}

fn backup(backup: &v1::OverviewBackup) -> String {
    let mut parts = Vec::new();
    if !backup.oldest_group.is_empty() {
        parts.push(format!("{} ago (oldest: {})", span(backup.age_seconds), backup.oldest_group));
    } else if backup.unknown.is_empty() {
        return "none".to_string();
    }
    for (groups, what) in [(&backup.missing, "none for"), (&backup.unknown, "unknown for")] {
        parts.extend((!groups.is_empty()).then(|| format!("{what} {}", groups.join(", "))));
    }
    parts.join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_exit_code_follows_the_state() {
        let code = |state: &str| outcome(state).map_or_else(|error| error.exit() as u8, |()| 0);
        assert_eq!(["healthy", "warning", "degraded", "unavailable", "new"].map(code), [0, 0, 1, 4, 1]);
    }

    #[test]
    fn a_node_from_before_a_restore_shows_nothing_of_the_old_cluster() {
        let problems = vec![v1::OverviewProblem { code: CLUSTER_RESTORED.into(), ..Default::default() }];
        let text = to_text(&v1::OverviewResponse { problems, ..Default::default() }, 0, &[], None);
        assert!(text.contains(CLUSTER_RESTORED) && !text.contains("Last backup"), "{text}");
    }

    #[test]
    fn the_text_names_the_part_that_tolerates_less_than_the_groups() {
        let part = |kind: &str, failures_tolerated: i32| v1::RunningPart {
            kind: kind.into(),
            running: vec![String::new(); failures_tolerated as usize + 1],
            failures_tolerated,
        };
        let overview = v1::OverviewResponse { failures_tolerated: 1, ..Default::default() };
        let text = to_text(&overview, 0, &[part("portal", 0), part("refresh", 2)], None);
        assert!(text.contains("0 (limited by portal; the groups tolerate 1)"), "{text}");
        assert!(text.contains("portal: 1 running, refresh: 3 running"), "{text}");
    }

    #[test]
    fn the_text_names_the_limit_the_backups_and_the_next_step() {
        let group = |working: &[u64]| v1::OverviewGroup { working: working.to_vec(), wanted: 3, ..Default::default() };
        let node = |state: &str| v1::OverviewNode { state: state.into(), ..Default::default() };
        let text = to_text(
            &v1::OverviewResponse {
                limiting_groups: vec!["records-0".into()],
                critical_zones: vec!["east/a".into()],
                groups: vec![group(&[1, 2, 3]), group(&[1, 2])],
                nodes: vec![node("up"), node("down")],
                backup: Some(v1::OverviewBackup {
                    oldest_group: "directory".into(),
                    missing: vec!["audit-0".into()],
                    ..Default::default()
                }),
                repair: Some(v1::OverviewRepair { state: "on".into(), dead: vec![3], moving: "a move".into() }),
                problems: vec![v1::OverviewProblem { next_step: "Start it".into(), ..Default::default() }],
                ..Default::default()
            },
            0,
            &[],
            None,
        );
        for part in [
            "0 (limited by records-0)",
            "not survived: east/a",
            "1 of 2 core nodes up\n",
            "1 of 2 fully replicated",
            "(oldest: directory); none for audit-0",
            "on; dead nodes: 3; a move",
            "-> Start it",
        ] {
            assert!(text.contains(part), "{part}: {text}");
        }
    }
}
