//! A client of each current member, for commands that examine every node.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use prost::Message;
use proto::rpc::{self, Bytes};
use proto::v1;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tonic::transport::Channel;

use crate::call::{Quality, send};
use crate::error::Failure;
use crate::{Client, ClientError, ErrorKind, Turns};

/// The maximum number of request rounds: the seeds, then the nodes that they report, then the nodes that those report.
const ROUNDS_MAX: usize = 3;
/// The timeout of a status request. A slower endpoint is not used to find the members.
const STATUS_TIMEOUT: Duration = Duration::from_secs(3);

/// Which members to add to the configured endpoints.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Members<'a> {
    /// All members, including ports.
    All,
    /// Those with a replica of any group.
    WithReplicas,
    /// Those with a replica of this group.
    Of(&'a str),
}

/// An endpoint, and its status if it gave one.
struct EndpointStatus {
    address: Arc<str>,
    channel: Channel,
    status: Result<v1::StatusResponse, ClientError>,
}

impl Client {
    /// As [`Self::per_endpoint`], for the cluster as it is now: without the endpoints that are no longer members, and
    /// followed by the wanted members that the configuration lacks. It needs the function `cluster-status`. Without
    /// discovery, or if no node answers, these are the configured endpoints.
    pub async fn per_member(&self, wanted: Members<'_>, deadline: Duration) -> Result<Vec<Self>, ClientError> {
        let endpoints = &self.shared.endpoints;
        if !endpoints.discovers() {
            return Ok(self.per_endpoint(deadline));
        }
        let statuses = self.find_members(deadline.min(STATUS_TIMEOUT)).await?;
        let Some(view) = best_view(&statuses) else { return Ok(self.per_endpoint(deadline)) };
        let (mut chosen, mut covered) = (Vec::new(), BTreeSet::new());
        for EndpointStatus { address, channel, status } in statuses.iter().take(endpoints.seeds().len()) {
            // A seed may be another name for a member's address.
            let member = view.nodes.iter().find(|member| match status {
                Ok(status) => member.node == status.node,
                Err(_) => *member.address == **address,
            });
            // Keep an endpoint that belongs to another cluster, so that the caller can report it.
            let is_foreign = status.as_ref().is_ok_and(|status| !is_same_cluster(status, view));
            if is_foreign || member.is_some() {
                chosen.push((address.clone(), channel.clone()));
                covered.extend(member.filter(|_| !is_foreign).map(|member| member.node));
            }
        }
        for member in view.nodes.iter().filter(|it| !covered.contains(&it.node) && wanted.includes(view, it.node)) {
            if !chosen.iter().any(|(address, _)| **address == *member.address) {
                chosen.push((member.address.as_str().into(), endpoints.open(&member.address).map_err(unusable)?));
            }
        }
        Ok(chosen.into_iter().map(|endpoint| self.alone(endpoint, deadline)).collect())
    }

    /// Asks the seeds, and further nodes until a ready one has answered. The seeds come first in the result.
    async fn find_members(&self, within: Duration) -> Result<Vec<EndpointStatus>, ClientError> {
        let endpoints = &self.shared.endpoints;
        let (mut statuses, mut next) = (Vec::new(), endpoints.seeds().to_vec());
        for _ in 0..ROUNDS_MAX {
            statuses.extend(self.ask_each(next, within).await);
            let view = best_view(&statuses);
            let refusal =
                statuses.iter().find_map(|it| it.status.as_ref().err().filter(|it| it.kind == ErrorKind::Refused));
            match (view, refusal) {
                (Some(view), _) if view.ready => break,
                // Each further refusal would count against the account.
                (None, Some(refusal)) => return Err(refusal.clone()),
                _ => {}
            }
            let mut addresses = BTreeSet::from_iter(endpoints.learned().iter().map(|(address, _)| address.to_string()));
            if let Some(view) = view {
                let holders = view.nodes.iter().filter(|it| Members::WithReplicas.includes(view, it.node));
                addresses.extend(holders.map(|it| it.address.clone()));
            }
            addresses.retain(|address| !statuses.iter().any(|it| *it.address == **address));
            next = addresses.iter().filter_map(|it| Some((it.as_str().into(), endpoints.open(it).ok()?))).collect();
        }
        Ok(statuses)
    }

    /// One attempt at each endpoint, all at once after the first has answered. The result has their order.
    async fn ask_each(&self, endpoints: Vec<(Arc<str>, Channel)>, within: Duration) -> Vec<EndpointStatus> {
        let (mut calls, turns) = (JoinSet::new(), Arc::new(Turns::default()));
        for (at, (address, channel)) in endpoints.into_iter().enumerate() {
            let (request, turns) = (self.request(Bytes::new(), within), turns.clone());
            calls.spawn(async move {
                let status = turns.take(ask(channel.clone(), address.clone(), request, within)).await;
                (at, EndpointStatus { address, channel, status })
            });
        }
        let mut statuses = calls.join_all().await;
        statuses.sort_by_key(|(at, _)| *at);
        statuses.into_iter().map(|(_, status)| status).collect()
    }
}

async fn ask(
    channel: Channel,
    address: Arc<str>,
    request: tonic::Request<Bytes>,
    within: Duration,
) -> Result<v1::StatusResponse, ClientError> {
    let mut answer = v1::StatusResponse::default();
    let mut decode = |bytes: &[u8]| answer.merge(bytes).map(|()| (0, Quality::Complete));
    let sent = timeout(within, send(channel, rpc::cluster::STATUS.path, request, &mut decode)).await;
    match sent {
        Ok(Ok(_)) => Ok(answer),
        Ok(Err(status)) => Err(Failure::of(&status, &address).error),
        Err(_) => Err(Failure::timed_out(&address, within).error),
    }
}

impl Members<'_> {
    fn includes(self, view: &v1::StatusResponse, node: u64) -> bool {
        let mut held = view.groups.iter().filter(|it| it.voters.contains(&node) || it.learners.contains(&node));
        match self {
            Self::All => true,
            Self::WithReplicas => held.next().is_some(),
            Self::Of(group) => held.any(|it| it.group == group),
        }
    }
}

/// The answer with the newest directory, among those of the same cluster as the first one.
fn best_view(statuses: &[EndpointStatus]) -> Option<&v1::StatusResponse> {
    let mut views =
        statuses.iter().filter_map(|it| it.status.as_ref().ok()).filter(|it| !it.nodes.is_empty()).peekable();
    let first = *views.peek()?;
    let applied =
        |view: &v1::StatusResponse| view.groups.iter().find(|it| it.group == "directory").map(|it| it.applied);
    views.filter(|view| is_same_cluster(view, first)).max_by_key(|view| (applied(view), view.ready))
}

fn is_same_cluster(one: &v1::StatusResponse, other: &v1::StatusResponse) -> bool {
    (&one.cluster_id, &one.epoch) == (&other.cluster_id, &other.epoch)
}

fn unusable(error: crate::ConfigError) -> ClientError {
    ClientError::unavailable(format!("a member's address cannot be used: {error}"))
}
