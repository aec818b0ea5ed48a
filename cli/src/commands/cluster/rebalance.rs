//! `cluster rebalance`: adds and drains nodes, and spreads the groups over them.

use cli_base::error::CliError;
use cli_base::output::note;
use client::{Client, v1};

use super::placement::{Wait, follow};
use crate::context::{Context, Globals};
use crate::view::placement::Placement;

/// Flags of `cluster rebalance`.
#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct Args {
    /// A node that was started with --join (repeatable); the ID is optional.
    #[arg(long, value_name = "ID=ADDRESS")]
    add: Vec<String>,
    /// Move a node's groups elsewhere and remove it permanently (repeatable); it may be down.
    #[arg(long, value_name = "ID")]
    drain: Vec<u64>,
    /// Make lanes ask again when an issuer record or a history is unavailable [initially false].
    #[arg(long, value_name = "BOOL")]
    require_issuer_record: Option<bool>,
    /// Comma-separated nodes that mirror all travel documents; without a value, none.
    #[arg(long, value_name = "IDS", value_delimiter = ',', num_args = 0..)]
    documents_at: Option<Vec<u64>>,
    /// MiB per second at which a node receives snapshots; 0 restores the default.
    #[arg(long, value_name = "N")]
    snapshot_mib: Option<u32>,
    /// Show the steps without changing anything.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    wait: Wait,
}

const HELP: &str = "\
Each records and audit group keeps three replicas, spread by region, zone and load. Other nodes, and all ports, mirror
only its watch set. An audit group is added for every three core nodes. The first rebalance ends full replication
permanently and needs feature level 11. Omitted settings keep their values. From level 13, a later rebalance that names
only ports or settings moves no replica. The rebalance continues if this command stops, and is safe to repeat.

Examples:
  portcullis cluster rebalance --dry-run
  portcullis cluster rebalance --snapshot-mib 32";

/// Starts a rebalance and waits for it.
pub(super) async fn run(globals: &Globals, client: &Client, context: Context, args: Args) -> Result<(), CliError> {
    let Args { add, drain, require_issuer_record, documents_at, snapshot_mib, dry_run: plan, wait } = args;
    if !plan {
        wait.check(globals, client).await?;
    }
    let documents_at = documents_at.map(|nodes| v1::NodeIds { nodes });
    let request = v1::RebalanceRequest {
        add: add.clone(),
        drain: drain.clone(),
        require_issuer_record,
        documents_at,
        snapshot_mib,
        plan,
    };
    let mut placement = Placement::from(client.rebalance(request).await?);
    warnings(&placement, &drain).into_iter().for_each(note);
    if !plan {
        placement = follow(placement, context, globals.context_path()?, &add, wait).await?;
    }
    globals.output.show(&placement, |placement| placement.to_text_of("cluster rebalance"))
}

/// The warning for a node that is removed while it does not answer.
pub(super) fn unchecked_spools(node: u64) -> String {
    format!(
        "Warning: node {node} does not answer, so its spools cannot be checked. Keep its disks: they may hold events \
         that the audit log lacks."
    )
}

/// What the plan does to nodes that did not answer.
fn warnings(placement: &Placement, drained: &[u64]) -> Vec<String> {
    let mut lines = Vec::new();
    for node in placement.nodes.iter().filter(|it| !it.alive).map(|it| it.node) {
        let lost = placement.groups.iter().filter(|it| it.voters.contains(&node) && !it.wanted.contains(&node));
        let lost = Vec::from_iter(lost.map(|it| it.group.as_str())).join(", ");
        if drained.contains(&node) {
            lines.push(unchecked_spools(node));
        } else if !lost.is_empty() {
            lines.push(format!(
                "Warning: node {node} does not answer, so other nodes replace it in {lost}. Rebalance again when it is back."
            ));
        } else if placement.groups.iter().any(|it| it.wanted.contains(&node)) {
            lines.push(format!(
                "Warning: node {node} does not answer. It keeps its replicas, and the rebalance may wait until it is back \
                 or is replaced. If it is lost, use --drain {node}."
            ));
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plan_says_what_it_does_to_silent_nodes() {
        let nodes = (1..=4).map(|node| v1::PlacedNode { node, alive: node == 1, ..Default::default() }).collect();
        let group = v1::PlacedGroup { group: "records-0".into(), voters: vec![1, 2], ..Default::default() };
        let plan = Placement::from(v1::PlacementResponse { nodes, groups: vec![group], ..Default::default() });
        let lines = warnings(&plan, &[3]);
        assert_eq!(lines.len(), 2);
        assert!(lines[0].contains("node 2") && lines[0].contains("records-0"));
        assert!(lines[1].contains("node 3") && lines[1].contains("spools"));
    }
}
