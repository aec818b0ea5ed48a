//! Adds nodes to the cluster.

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
use super::pods::Pod;
use super::progress::Progress;
use super::settings::{API_PORT, Node};
use crate::pki::requests::{digest_of, new_key};

/// How often the members are checked again. That also keeps the controller's account from being locked as unused.
const CHECK_EVERY: Duration = Duration::from_secs(3_600);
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
}
