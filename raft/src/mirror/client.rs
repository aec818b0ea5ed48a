//! A port's side of the mirror protocol without any storage, so that one process can simulate hundreds of ports. It
//! starts at each group's current position, and counts the rows that it receives instead of storing them.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use model::base::codec;
use model::base::ids::{GroupId, NodeId};
use model::cluster::info::NodeInfo;
use model::command::Command;
use model::storage::station::Station;
use proto::peer::{self, call, reply};
use proto::transport::BoxFuture;
use tokio::time::{Instant, sleep, sleep_until};
use tonic::Status;

use super::backoff::Backoff;
use super::beat::{Fit, Rows};
use super::pull::{Checked, PULL, Pull, STATION_PULL};
use super::push::Audience;
use super::sources::{UNUSED, preference};
use super::subscription::{BeatUpdate, Subscription};
use crate::network::Router;
use crate::outbox::of_the_cluster;
use crate::remote::{Peer, decode, encode};
use crate::types::StoredLogId;

const DEADLINE: Duration = Duration::from_secs(5);
/// The pause after a failed registration.
const RETRY: Duration = Duration::from_secs(1);

/// What a [`MirrorClient`] has received since its start.
#[doc(hidden)]
#[derive(Debug, Clone, Default)]
pub struct Followed {
    /// The age of its position in the directory. A real port counts as cut off (an island) once this reaches one
    /// second.
    pub staleness: Option<Duration>,
    pub applied: BTreeMap<GroupId, u64>,
    /// The number of beats received. A beat is a message in which the source pushes its positions and changes.
    pub messages: u64,
    /// The total size of the beats and of the replies to pulls.
    pub bytes: u64,
    pub rows: u64,
    /// The sessions and quotas among those rows.
    pub station_rows: u64,
    pub pulls: u64,
    /// Whether the directory has noted its address and port code.
    pub is_registered: bool,
}

#[derive(Default)]
struct Received {
    followed: Followed,
    positions: BTreeMap<GroupId, StoredLogId>,
    confirmed: Option<Instant>,
    leader: Option<NodeId>,
}

impl Received {
    fn advance(&mut self, group: GroupId, last: StoredLogId, rows: &Rows) {
        let own = self.positions.entry(group).or_insert(last);
        *own = if last.index > own.index { last } else { *own };
        self.followed.rows += rows.len() as u64;
        self.followed.station_rows += rows.iter().filter(|(key, _)| Station::is_local(key)).count() as u64;
    }

    /// Returns false if the group must be pulled.
    fn apply(&mut self, BeatUpdate { entry, confirmed, .. }: &BeatUpdate) -> bool {
        match entry.fit(self.positions.get(&entry.group).copied().unwrap_or(entry.from)) {
            Fit::Known | Fit::Continues => self.advance(entry.group, entry.last(), &entry.rows),
            Fit::Outdated => return true,
            Fit::Gap => return false,
        }
        if entry.group == GroupId::Directory {
            (self.confirmed, self.leader) = (self.confirmed.max(*confirmed), entry.leader);
        }
        true
    }
}

/// Follows a cluster at feature level 14 as a port does. Clones share their state.
#[doc(hidden)]
#[derive(Clone)]
pub struct MirrorClient {
    router: Router,
    port: String,
    heartbeat: Duration,
    received: Arc<Mutex<Received>>,
}

impl MirrorClient {
    /// `router` belongs to a node that is, or will be, a port in the layout.
    pub fn new(router: Router, port: &str, heartbeat: Duration) -> Self {
        Self { router, port: port.to_string(), heartbeat, received: Arc::default() }
    }

    fn received(&self) -> MutexGuard<'_, Received> {
        self.received.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn followed(&self) -> Followed {
        let received = self.received();
        let applied = received.positions.iter().map(|(group, last)| (*group, last.index)).collect();
        Followed { staleness: received.confirmed.map(|at| at.elapsed()), applied, ..received.followed.clone() }
    }

    /// Its answer to a probe. It claims a mirror of the directory, so that it is never sent a replica.
    pub fn description(&self) -> peer::DescribeReply {
        let mut groups = BTreeSet::from_iter(self.received().positions.keys().map(|group| group.number()));
        groups.insert(GroupId::Directory.number());
        peer::DescribeReply {
            cluster: self.router.cluster().0.to_vec().into(),
            epoch: self.router.epoch().told().to_vec().into(),
            node: self.router.me().0,
            port: self.port.clone(),
            level: self.router.level().0.into(),
            version: env!("CARGO_PKG_VERSION").to_string(),
            groups: groups.iter().copied().collect(),
            mirrors: groups.into_iter().collect(),
            ..Default::default()
        }
    }

    /// Follows one of these core nodes, and the next whenever that fails, until it is dropped.
    pub fn run(self, mut cores: Vec<(NodeId, String)>) -> BoxFuture<'static, ()> {
        cores.sort_by_key(|(node, _)| preference(self.router.me(), *node));
        Box::pin(async move {
            let mut backoff = Backoff::new(self.heartbeat, self.router.start());
            for turn in (0..cores.len()).cycle() {
                let since = Instant::now();
                let Err(status) = self.follow(&cores[turn], &cores).await;
                tracing::debug!(reason = status.message(), "a stream of beats has ended");
                sleep(backoff.pause_after(since.elapsed())).await;
            }
        })
    }

    async fn follow(&self, source: &Peer, cores: &[Peer]) -> Result<Infallible, Status> {
        let audience = Audience { is_port: true, wants_all_documents: false };
        let mut subscription =
            Subscription::open(&self.router, source, audience, self.port.clone(), self.heartbeat).await?;
        // `busy` holds the calls in flight: the group for a pull, and None for the registration.
        let (mut busy, mut calls) = (BTreeSet::new(), FuturesUnordered::<BoxFuture<'static, Option<GroupId>>>::new());
        let mut overdue = Instant::now() + DEADLINE;
        loop {
            let (mut wanted, bytes) = (Vec::new(), subscription.bytes);
            tokio::select! {
                biased;
                Some(ended) = calls.next() => {
                    busy.remove(&ended);
                }
                beat = subscription.next() => {
                    let mut received = self.received();
                    for update in beat? {
                        if !received.apply(&update) {
                            wanted.push(update.entry.group);
                        } else if update.entry.group == GroupId::Directory {
                            overdue = update.overdue.unwrap_or(overdue);
                        }
                    }
                    received.followed.messages += 1;
                    self.router.close_unused(UNUSED, |_| true);
                    received.followed.bytes += subscription.bytes - bytes;
                }
                () = sleep_until(overdue) => {
                    wanted.extend(self.received().positions.keys().copied().filter(|group| !group.is_records()));
                    overdue = Instant::now() + self.heartbeat;
                }
            }
            for group in wanted {
                if busy.insert(Some(group)) {
                    let (client, source) = (self.clone(), source.clone());
                    calls.push(Box::pin(async move {
                        while client.pull(&source, group).await == Some(true) {}
                        Some(group)
                    }));
                }
            }
            if let Some(leader) = self.registrar(cores)
                && busy.insert(None)
            {
                let client = self.clone();
                calls.push(Box::pin(async move {
                    match client.register(&leader).await {
                        Some(()) => client.received().followed.is_registered = true,
                        None => sleep(RETRY).await,
                    }
                    None
                }));
            }
        }
    }

    /// The directory's leader, unless this node is registered.
    fn registrar(&self, cores: &[Peer]) -> Option<Peer> {
        let received = self.received();
        cores.iter().find(|(node, _)| !received.followed.is_registered && received.leader == Some(*node)).cloned()
    }

    async fn register(&self, (leader, address): &Peer) -> Option<()> {
        let (router, port) = (&self.router, self.port.clone());
        let info = NodeInfo { node: router.me(), address: router.address().into(), region: String::new(), port };
        let envelope = codec::encode(&of_the_cluster(Command::PutNode(info))).ok()?.into();
        let route = Some(router.route(GroupId::Directory, *leader));
        let request = call::Body::Propose(peer::ProposeRequest { route, envelope });
        let expected = |body| if let reply::Body::Propose(reply) = body { Some(reply) } else { None };
        let reply = router.call_piped("propose", (address, Some(*leader)), DEADLINE, request, expected).await.ok()?;
        reply.fault.is_none().then_some(())
    }

    /// Whether more changes are waiting. None if the pull failed; the next beat then shows the gap again.
    async fn pull(&self, (node, address): &Peer, group: GroupId) -> Option<bool> {
        let (last, sent) = (self.received().positions.get(&group).copied()?, Instant::now());
        self.received().followed.pulls += 1;
        let pull = Pull { after: Some(last.index), is_port: true, ..Pull::default() };
        let body = encode(group, &(&pull, Some(last), Station::new(&self.port))).ok()?.into();
        let (route, name) = (Some(self.router.route(group, *node)), STATION_PULL.to_string());
        let request = call::Body::Shard(peer::ShardRequest { route, name, body, is_bulk: group.is_records() });
        let expected = |body| if let reply::Body::Shard(reply) = body { Some(reply) } else { None };
        let reply = self.router.call_piped(PULL, (address, Some(*node)), DEADLINE, request, expected).await.ok()?;
        let (checked, mut received) = (decode::<Checked>(group, &reply.body).ok()?, self.received());
        received.followed.bytes += reply.body.len() as u64;
        let Checked::Update(update) = checked else {
            // A real port would start a new copy of the group here.
            received.positions.remove(&group);
            return None;
        };
        received.advance(group, update.position.applied?, &update.rows);
        if group == GroupId::Directory && update.confirmed.is_some() && !update.has_more {
            received.confirmed = received.confirmed.max(Some(sent));
        }
        Some(update.has_more)
    }
}
