//! Adds nodes to the cluster, readmits those that lost their data, and restarts outdated pods.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use cli_base::error::CliError;
use cli_base::output::note;
use client::{Client, v1};
use model::base::ids::NodeId;
use model::base::time::Entropy;
use model::crypto::certificate::Bearer;

use super::api::secret;
use super::certificates::{Issuer, entropy};
use super::controller::Controller;
use super::files::Files;
use super::pods::{Crash, DAMAGED, Pod, Restart, group_that_needs, lost_quorum, next_restart};
use super::progress::Progress;
use super::settings::{API_PORT, Node};
use crate::pki::requests::{digest_of, new_key};

/// How often the members are checked again. That also keeps the controller's account from being locked as unused.
const CHECK_EVERY: Duration = Duration::from_secs(3_600);
/// A node that is damaged again within this time probably has a failing disk.
const READMIT_EVERY: Duration = Duration::from_secs(3_600);
/// The kubelet restarts a failing container every five minutes at the latest.
const RESTART_WITHIN: Duration = Duration::from_secs(600);
const TOKEN_SECONDS: u32 = 60;

impl Controller<'_> {
    /// Makes every node of the settings a member.
    pub(super) async fn keep_members(&mut self, client: &Client, pods: &[Pod]) -> Result<Progress, CliError> {
        if self.members_checked.is_some_and(|at| at.elapsed() < CHECK_EVERY) {
            return Ok(Progress::Settled);
        }
        // In this order, since a joiner is deleted only after it has become a member.
        let joiners = client.joins().await?.nodes;
        let members = BTreeSet::from_iter(client.overview().await?.nodes.iter().map(|it| it.node));
        let (mut progress, mut unknown) = (Progress::Settled, Vec::new());
        let readmitting = self.readmitting;
        for pod in pods.iter().filter(|pod| Some(pod.node.id) != readmitting) {
            let (node, joiner) = (&pod.node, joiners.iter().find(|it| it.node == pod.node.id));
            if let Some(joiner) = joiner {
                let waits = if joiner.waits.is_empty() { "it is catching up" } else { &joiner.waits };
                progress = progress.max(Progress::Working(format!("adding node {}: {waits}", node.id)));
            }
            if joiner.is_some() || members.contains(&node.id) {
                self.keep_node(node).await?;
            } else {
                unknown.push(pod);
            }
        }
        if !unknown.is_empty() {
            return Ok(progress.max(self.add(client, &unknown).await?));
        }
        self.members_checked = (progress == Progress::Settled).then(Instant::now);
        Ok(progress)
    }

    async fn add(&mut self, client: &Client, pods: &[&Pod]) -> Result<Progress, CliError> {
        if matches!(self.issuer, Issuer::Outside(_)) {
            return self.place(pods).await;
        }
        let mut progress = Progress::Working("adding nodes".into());
        for pod in pods {
            if !self.join(client, &pod.node).await? {
                progress = Progress::NeedsOperator(format!(
                    "node {} is not a member, and a new node needs a higher id than every earlier one; remove it from \
                     `nodes`, or give it such an id",
                    pod.node.id
                ));
            }
        }
        Ok(progress)
    }

    /// Makes and redeems a join token, after which the cluster admits the node as soon as it answers. Returns false if
    /// the cluster would give it another id.
    async fn join(&mut self, client: &Client, node: &Node) -> Result<bool, CliError> {
        let Issuer::Own(ca) = &mut self.issuer else { return Ok(false) };
        if node.id <= ca.highest_node()? || self.refused_ids.contains(&node.id) {
            return Ok(false);
        }
        let (authority, key, entropy) = (ca.client()?, new_key()?, entropy()?);
        authority.announce_authority(ca.announcement()?).await?;
        // The token never leaves this process, so random bytes serve as its digest.
        let token_sha256 = [entropy.sixteen(), entropy.sixteen()].concat();
        let site = Some(v1::JoinSite { region: node.region.clone(), zone: node.zone.clone(), port: node.port.clone() });
        let (valid_seconds, host) = (TOKEN_SECONDS, node.host.clone());
        client
            .create_join_token(v1::CreateJoinTokenRequest {
                token_sha256: token_sha256.clone(),
                valid_seconds,
                site,
                host,
            })
            .await?;
        let request = v1::RedeemJoinTokenRequest {
            token_sha256,
            key_sha256: digest_of(&key).to_vec(),
            source: String::new(),
            free_ports: vec![u32::from(API_PORT)],
            highest_node: node.id - 1,
        };
        let given = authority.redeem_join_token(request).await?.node;
        if given != node.id {
            self.refused_ids.insert(node.id);
            client.cancel_join(v1::CancelJoinRequest { node: given }).await?;
            return Ok(false);
        }
        let identity = ca.issue(Bearer::Node(NodeId(node.id)), node.hosts(), &key).await?;
        self.allow_joining(node).await?;
        self.api.put(secret(&self.settings.namespace, &node.name()), identity.pair()).await?;
        note(format!("issued the certificate of node {} at {}", node.id, node.address()));
        Ok(true)
    }

    /// Adds nodes with a placement, since a cluster with an outside CA has no join tokens.
    async fn place(&mut self, pods: &[&Pod]) -> Result<Progress, CliError> {
        for pod in pods {
            self.allow_joining(&pod.node).await?;
            self.keep_node_certificate(&pod.node, Files::new()).await?;
        }
        if let Some(pod) = pods.iter().find(|pod| !pod.is_running) {
            return Ok(Progress::Working(format!("waiting for the pod {} to run", pod.node.pod())));
        }
        let program = std::env::current_exe().map_err(|error| CliError::io("the path of this executable", error))?;
        let mut command = tokio::process::Command::new(&program);
        command.arg("--context").arg(self.context()).args(["cluster", "placement", "apply", "--wait=0"]);
        command.args(pods.iter().map(|pod| format!("--add={}", pod.node.address()))).kill_on_drop(true);
        let output = command.output().await.map_err(|error| CliError::path(&program, error))?;
        Ok(match output.status.success() {
            true => Progress::Working("adding nodes".into()),
            false => {
                Progress::NeedsOperator(format!("adding nodes: {}", String::from_utf8_lossy(&output.stderr).trim()))
            }
        })
    }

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

    /// Restarts the next outdated pod if the cluster can take it.
    pub(super) async fn restart(&mut self, client: Option<&Client>, pods: &[Pod]) -> Result<Progress, CliError> {
        let waiting = |pod: &Pod| Progress::Maintaining(format!("waiting for the pod {} to be ready", pod.node.pod()));
        let pod = match next_restart(pods, self.restarted) {
            Restart::Now(at) => &pods[at],
            Restart::After(at) => return Ok(waiting(&pods[at])),
            Restart::None => {
                let is_awaited =
                    |pod: &&Pod| !pod.is_ready && (pod.node.is_core() || Some(pod.node.id) == self.restarted);
                let awaited = pods.iter().find(is_awaited);
                self.restarted = self.restarted.filter(|_| awaited.is_some());
                return Ok(awaited.map_or(Progress::Settled, waiting));
            }
        };
        let name = pod.node.pod();
        // With fewer than three core nodes, no restart spares the lanes. A ready pod need not be a voter yet.
        if let Some(client) = client.filter(|_| pod.is_ready && self.settings.cores().count() >= 3)
            && let Some(group) = group_that_needs(&client.overview().await?.groups, pod.node.id)
        {
            return Ok(Progress::Maintaining(format!("{name} waits: {} has no quorum without it", group.group)));
        }
        if !self.api.evict(&self.settings.namespace, &name, &pod.uid).await? {
            return Ok(Progress::Maintaining(format!("{name} waits for the disruption budget")));
        }
        self.restarted = Some(pod.node.id);
        Ok(Progress::Maintaining(format!("restarting {name}")))
    }
}
