//! Readmits nodes that lost their data, and explains the crashes that need an operator.

use std::time::{Duration, Instant};

use cli_base::error::CliError;
use cli_base::output::note;
use client::{Client, v1};

use super::controller::Controller;
use super::pods::{Crash, DAMAGED, Pod, group_that_needs, lost_quorum};
use super::progress::Progress;
use super::settings::Node;

/// A node that is damaged again within this time probably has a failing disk.
const READMIT_EVERY: Duration = Duration::from_secs(3_600);
/// The kubelet restarts a failing container every five minutes at the latest.
const RESTART_WITHIN: Duration = Duration::from_secs(600);

impl Controller<'_> {
    /// Readmits one damaged node at a time, and explains every other crash.
    pub(super) async fn heal(&mut self, client: Option<&Client>, pods: &[Pod]) -> Result<Progress, CliError> {
        self.readmitting = self.readmitting.filter(|id| pods.iter().any(|pod| pod.node.id == *id));
        if let Some((client, node)) = client.zip(self.readmitting) {
            let waiting_for = client.readmit_node(v1::ReadmitNodeRequest { node }).await?.waiting_for;
            if !waiting_for.is_empty() {
                let text = format!("readmitting node {node}: waiting for {waiting_for}");
                let is_down = pods.iter().any(|pod| pod.node.id == node && !pod.is_running);
                let is_late = self.readmitted.entry(node).or_insert_with(Instant::now).elapsed() > RESTART_WITHIN;
                return Ok(match is_down && is_late {
                    true => Progress::NeedsOperator(format!("{text}; see `kubectl describe pod node-{node}-0`")),
                    false => Progress::Working(text),
                });
            }
            note(format!("readmitted node {node}; any damaged data stays on its volume, in the folder damaged-TIME"));
            self.readmitting = None;
            self.readmitted.insert(node, Instant::now());
            return Ok(Progress::Working(format!("readmitted node {node}")));
        }
        if let Some(text) = lost_quorum(pods) {
            return Ok(Progress::NeedsOperator(text));
        }
        let mut progress = Progress::Settled;
        for (pod, crash) in pods.iter().filter_map(|pod| Some((pod, pod.crash.as_ref()?))) {
            match self.obstacle(client, &pod.node, crash).await? {
                Some(advice) => {
                    let Crash { code, last_line } = crash;
                    let text = format!("{} keeps exiting with code {code}: {last_line}. {advice}", pod.node.pod());
                    progress = progress.max(Progress::NeedsOperator(text));
                }
                None => {
                    // The readmission begins in the next round, after the status has stored it.
                    self.readmitting = Some(pod.node.id);
                    self.readmitted.insert(pod.node.id, Instant::now());
                    return Ok(Progress::Working(format!("readmitting node {}", pod.node.id)));
                }
            }
        }
        Ok(progress)
    }

    /// What the operator must do about a crashing node. None if it can be readmitted.
    async fn obstacle(&self, client: Option<&Client>, node: &Node, crash: &Crash) -> Result<Option<String>, CliError> {
        let id = node.id;
        let advice = match client {
            _ if crash.code != DAMAGED => format!("See `kubectl logs --previous {}`", node.pod()),
            None => format!("Run `portcullis cluster readmit {id}`, or set controller.account to have it done"),
            Some(_) if self.readmitted.get(&id).is_some_and(|at| at.elapsed() < READMIT_EVERY) => {
                format!(
                    "It was readmitted within the last hour: check its disk, then run `portcullis cluster readmit {id}`"
                )
            }
            Some(client) => {
                let overview = client.overview().await?;
                match group_that_needs(&overview.groups, id) {
                    _ if overview.nodes.iter().all(|it| it.node != id) => {
                        "It is not a member: remove it from `nodes`".into()
                    }
                    Some(group) => format!("It is readmitted once the other voters of {} are up", group.group),
                    None => return Ok(None),
                }
            }
        };
        Ok(Some(advice))
    }
}
