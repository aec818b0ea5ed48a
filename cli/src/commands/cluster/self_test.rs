//! `cluster self-test`: has every node prove that it finds every lookout, and reports the result.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use cli_base::error::CliError;
use cli_base::files::write_atomically;
use cli_base::output::note;
use client::Client;
use client::v1::{SelfTestNode, SelfTestResponse};
use model::access::function::Function;

use crate::context::Globals;
use crate::messages;
use crate::view::self_test as view;

const POLL_PAUSE: Duration = Duration::from_millis(500);

const HELP: &str = r#"Every node and port runs this test all the time in the background. The command runs it at once, on up to
half a core of each node, and waits for the result. It records no crossing and shows no record.

Exit codes: 0 passed; 1 a record was not verified, or a node failed, did not answer or did not finish.
JSON: {"passed","gaps","cluster_id","node","time","nodes":[{"node","state","last_pass":{"lookouts","lookouts_verified",
       "documents","documents_verified",...},"problems",...}]}; with --findings {"node","findings":[{"id","kind","finding"}]}

Examples:
  portcullis cluster self-test --out self-test.txt
  portcullis cluster self-test --last
  portcullis cluster self-test --findings"#;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Check that every node finds every lookout and reported document, and write a report.
    #[command(after_help = HELP)]
    SelfTest(Arguments),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Report the latest background results instead of starting a run; needs only cluster-status
    #[arg(long)]
    last: bool,
    /// Also write the report as text to this file
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Stop waiting for the nodes after this many seconds
    #[arg(long, value_name = "SECONDS", default_value_t = 14_400)]
    max_wait: u64,
    /// List the records that failed the test, limited to those that you may see; needs record-view
    #[arg(long, conflicts_with_all = ["last", "out"])]
    findings: bool,
}

pub(crate) async fn run(globals: &Globals, Command::SelfTest(arguments): Command) -> Result<(), CliError> {
    if arguments.findings {
        let found = globals.client_for(Function::RecordView)?.self_test_findings().await?;
        return globals.output.show(&messages::to_json(&found)?, |_| view::findings(&found));
    }
    let (response, within) = if arguments.last {
        (globals.client_for(Function::ClusterStatus)?.self_test().await?, Duration::MAX)
    } else {
        let client = globals.client_for(Function::ClusterAdministration)?;
        run_now(&client, Duration::from_secs(arguments.max_wait)).await?
    };
    let gaps = Vec::from_iter(response.nodes.iter().filter_map(|node| gap(node, within)));
    let (report, mut json) = (view::report(&response, &gaps), messages::to_json(&response)?);
    (json["passed"], json["gaps"]) = (gaps.is_empty().into(), gaps.clone().into());
    globals.output.show(&json, |_| report.clone())?;
    if let Some(path) = &arguments.out {
        write_atomically(path, report.as_bytes())?;
    }
    if gaps.is_empty() { Ok(()) } else { Err(CliError::Failed("the self-test has not passed on every node".into())) }
}

/// The results, and the time since the run was requested.
async fn run_now(client: &Client, max_wait: Duration) -> Result<(SelfTestResponse, Duration), CliError> {
    let begun = Instant::now();
    let mut response = client.start_self_test().await?;
    note(format_args!("testing on {} nodes", response.nodes.len()));
    while response.nodes.iter().any(|node| node.is_running) && begun.elapsed() < max_wait {
        tokio::time::sleep(POLL_PAUSE).await;
        response = client.self_test().await?;
    }
    Ok((response, begun.elapsed()))
}

/// Why a node has not passed, if it has not. Only checks that began no longer ago than `within` count.
fn gap(node: &SelfTestNode, within: Duration) -> Option<String> {
    let counts = |age_ms: i64| u64::try_from(age_ms).is_ok_and(|ms| Duration::from_millis(ms) <= within);
    let why = match node.state.as_str() {
        "failed" => "it has failed the test, and gives no GO",
        "unknown" => "it does not answer, or its version has no self-test",
        "partly-verified" => "some records gave an unexpected result and may get GO; list them with --findings",
        state if state != "verified" || !counts(node.verified_age_ms) => "it has not tested every record",
        _ if !counts(node.index_age_ms) => "it has not compared its search indexes with its records",
        _ if node.has_peers && !counts(node.peers_age_ms) => "it has not compared its records with another node's",
        _ => return None,
    };
    Some(format!("node {}: {why}", node.node))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_passes_only_by_checks_that_began_after_the_request() {
        let node = SelfTestNode { state: "verified".into(), has_peers: true, ..Default::default() };
        let passes = |node: SelfTestNode| gap(&node, Duration::from_secs(5)).is_none();
        assert!(passes(node.clone()));
        assert!(passes(SelfTestNode { has_peers: false, peers_age_ms: -1, ..node.clone() }));
        assert!(!passes(SelfTestNode { verified_age_ms: 6_000, ..node.clone() }));
        assert!(!passes(SelfTestNode { index_age_ms: -1, ..node.clone() }));
        assert!(!passes(SelfTestNode { peers_age_ms: 6_000, ..node.clone() }));
        assert!(!passes(SelfTestNode { state: "a later state".into(), ..node }));
    }
}
