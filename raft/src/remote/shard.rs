//! Distinguishes local groups from those whose rows are on other nodes, and runs queries on both.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use model::base::ids::GroupId;
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::MESSAGE_BYTES_MAX;
use model::cluster::scale::Moved;
use model::cluster::slot_move::Claim;
use model::cluster::slots::SlotSet;
use proto::transport::BoxFuture;
use serde::{Deserialize, Serialize};

use super::archive::run_locally;
use super::record_search::RECORD_SEARCH;
use super::{Call, Handler, Peer, Query, decode, encode};
use crate::error::GroupError;
use crate::group::Group;
use crate::groups::Groups;
use crate::machine::{Among, State};
use crate::storage::{self, Part};

/// The delay before a second replica is asked, and the timeout of an attempt.
const LIGHT: (Duration, Duration) = (Duration::from_millis(25), Duration::from_secs(2));
const HEAVY: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(10));
/// The cap on one query's time in the moving average. The average delays asking a second replica, and an inspection
/// lane must still have time for that.
const USUAL_MAX: Duration = Duration::from_millis(150);
/// How long a replica may take to catch up with the node that asks.
const CATCH_UP: Duration = Duration::from_secs(1);

/// Every group that the directory lists. It cannot be built from a subset.
pub struct Catalogue(BTreeMap<GroupId, Shard>);

/// A group, as this node reaches it.
#[derive(Clone)]
pub enum Shard {
    Local(LocalReplica),
    Remote(RemoteGroup),
}

/// A group whose rows are all on this node. Its reads fail once the replica has moved away.
#[derive(Clone)]
pub struct LocalReplica(Group);

/// A group whose replicas are on other nodes.
#[derive(Clone)]
pub struct RemoteGroup(Group);

#[derive(Serialize, Deserialize)]
struct Request {
    /// The replica must have applied this entry, so a remote read is never older than the mirror.
    at_least: u64,
    /// The slots that the asking node routes here. None: the rows as they are stored.
    slots: Option<SlotSet>,
    #[serde(with = "serde_bytes")]
    query: Vec<u8>,
}

impl Groups {
    /// Fails while a listed group has not started on this node.
    pub fn catalogue(&self) -> Result<Catalogue, GroupError> {
        let added = self.get(GroupId::Directory)?.read(|state| state.added())?;
        let shards = self.ids().chain(added.into_keys()).map(|id| Ok((id, self.get(id)?.shard())));
        shards.collect::<Result<_, _>>().map(Catalogue)
    }
}

impl Catalogue {
    /// The directory, the records groups and the audit groups, in that order.
    pub fn shards(&self) -> impl Iterator<Item = &Shard> {
        self.0.values()
    }
}

impl Shard {
    pub fn group(&self) -> &Group {
        match self {
            Self::Local(LocalReplica(group)) | Self::Remote(RemoteGroup(group)) => group,
        }
    }
}

impl LocalReplica {
    pub fn group(&self) -> &Group {
        &self.0
    }

    /// Reads any rows at one moment.
    pub fn read<T>(&self, read: impl FnOnce(State<'_>) -> storage::Result<T>) -> Result<T, GroupError> {
        self.0.read(read)
    }
}

impl RemoteGroup {
    pub(super) fn of(group: &Group) -> Self {
        Self(group.clone())
    }

    /// Runs a query on the nearest replica that answers. With `slots`, that replica must still have all of them.
    pub async fn query<Q: Query>(&self, query: &Q, slots: Option<SlotSet>) -> Result<Q::Output, GroupError> {
        decode(self.0.id(), &self.send(Q::NAME, Q::IS_HEAVY, encode(self.0.id(), query)?, slots).await?)
    }

    // Boxed and not generic, so that it is compiled once.
    pub(super) fn send(
        &self,
        name: &'static str,
        is_bulk: bool,
        query: Vec<u8>,
        slots: Option<SlotSet>,
    ) -> BoxFuture<'_, Result<Vec<u8>, GroupError>> {
        Box::pin(async move {
            let (group, begun) = (&self.0, tokio::time::Instant::now());
            let (body, (hedge_after, deadline)) = (group.request(query, slots)?.into(), group.query_limits(is_bulk));
            let call = Call { name, body, is_bulk, hedge_after, deadline };
            let reply = group.hedged(group.replicas(), call, &|reply| Ok(reply.to_vec())).await?;
            if !is_bulk {
                group.note_query_time(begun.elapsed());
            }
            group.output_of(reply)
        })
    }
}

impl Group {
    /// What a replica is sent for an encoded query.
    pub(super) fn request(&self, query: Vec<u8>, slots: Option<SlotSet>) -> Result<Vec<u8>, GroupError> {
        let at_least = self.status_applied().max(self.upstream().written.load(Ordering::Relaxed)).max(self.log_start());
        encode(self.id(), &Request { at_least, slots, query })
    }

    /// The encoded output in a replica's answer.
    pub(super) fn output_of(&self, mut reply: Vec<u8>) -> Result<Vec<u8>, GroupError> {
        let index = *reply.last_chunk::<8>().ok_or_else(|| self.unavailable("the answer is too short"))?;
        // The next query may go to another replica, and must not see an older state.
        self.upstream().written.fetch_max(u64::from_be_bytes(index), Ordering::Relaxed);
        reply.truncate(reply.len() - index.len());
        Ok(reply)
    }

    /// The other nodes that may answer a query, the best first.
    pub(super) fn replicas(&self) -> Vec<Peer> {
        let status = self.status();
        let mut peers = Vec::from_iter(status.addresses);
        // Every core node has the directory. A port that reaches only a non-voter still hears of every change,
        // so it does not enter island mode, and needs that node for sessions and quotas.
        let asks_learners = self.id() == GroupId::Directory;
        peers.retain(|(node, _)| *node != self.router().me() && (asks_learners || status.voters.contains(node)));
        peers.sort_by_cached_key(|peer| {
            let (is_suspect, steps) = self.distance(peer);
            (is_suspect, !status.voters.contains(&peer.0), steps, self.spread(peer.0))
        });
        peers
    }

    /// The delay before a second replica is asked, and the timeout of an attempt.
    pub(super) fn query_limits(&self, is_bulk: bool) -> (Duration, Duration) {
        let (hedge_after, deadline) = if is_bulk { HEAVY } else { LIGHT };
        // When every replica is slow, asking a second one would only add load.
        (hedge_after + self.usual_query_time() * 2, deadline)
    }

    fn usual_query_time(&self) -> Duration {
        Duration::from_micros(self.shared().query_micros.load(Ordering::Relaxed))
    }

    pub(super) fn note_query_time(&self, took: Duration) {
        let next = (self.usual_query_time() * 15 + took.min(USUAL_MAX)) / 16;
        self.shared().query_micros.store(next.as_micros() as u64, Ordering::Relaxed);
    }

    /// How this node reaches the group's rows now.
    pub fn shard(&self) -> Shard {
        match self.is_mirror() {
            true => Shard::Remote(RemoteGroup(self.clone())),
            false => Shard::Local(LocalReplica(self.clone())),
        }
    }

    /// Runs a query here or on another node, on a state that is no older than this node's copy. To read records, use
    /// [`Share::query`](crate::routing::Share::query), which leaves out the slots that are moving.
    pub async fn query<Q: Query>(&self, query: &Q) -> Result<Q::Output, GroupError> {
        match self.query_among(query, None, || self.read(|state| run_locally(query, state, &SlotSet::all()))).await {
            Err(GroupError::Storage(storage::StorageError::Archive(_))) if Q::READS_ARCHIVE => {}
            answer => return answer,
        }
        decode(self.id(), &self.query_archive(Handler::of::<Q>(), encode(self.id(), query)?).await?)
    }

    pub(crate) async fn query_among<Q: Query>(
        &self,
        query: &Q,
        slots: Option<SlotSet>,
        locally: impl FnOnce() -> Result<Q::Output, GroupError>,
    ) -> Result<Q::Output, GroupError> {
        // A local replica that has just replaced the mirror may lack what this node wrote or read remotely. The switch
        // to the replica does not wait for it to catch up, which might never happen under load, so each query checks.
        let (is_local, written) =
            (!self.is_mirror() && !self.is_superseded(), self.upstream().written.load(Ordering::Relaxed));
        let is_local = is_local && !self.lacks_rows();
        let is_local =
            is_local && (self.applied_now() >= written || Box::pin(self.applied(written, CATCH_UP)).await.is_ok());
        match is_local.then(locally) {
            // The replica may have left just now.
            None | Some(Err(GroupError::NoReplica { .. })) => {}
            Some(answer) => return answer,
        }
        RemoteGroup(self.clone()).query(query, slots).await
    }

    /// Answers a peer's encoded query. The answer ends with a log index that is no older than the state that was read.
    pub(crate) async fn answer_query(&self, name: &str, request: &[u8]) -> Result<Vec<u8>, GroupError> {
        let (id, Request { at_least, slots, query }) = (self.id(), decode(self.id(), request)?);
        let host = self.host()?;
        let handler = match host.handler(name) {
            None if name != RECORD_SEARCH => return Err(self.unavailable("this node does not know the query")),
            handler => handler,
        };
        let Shard::Local(replica) = self.shard() else { return Err(GroupError::NoReplica { group: id }) };
        if self.lacks_rows() {
            return Err(self.unavailable("its copy here is being rebuilt"));
        }
        if matches!(id, GroupId::Audit(_)) && self.applied_now() < at_least {
            // An audit group's leader delays sending entries until a reader asks for them, so ask. A failure is
            // ignored, because the entries may still arrive in time.
            drop(self.linearize(CATCH_UP / 4).await);
        }
        self.applied(at_least, CATCH_UP).await?;
        let query_for_archive = matches!(id, GroupId::Audit(_)).then(|| query.clone());
        let run = move || -> Result<Vec<u8>, GroupError> {
            let known = replica.0.machine().moved();
            let answer = |state: State<'_>, slots: &SlotSet| match handler {
                Some(handler) => (handler.run)(id, state, slots, &query),
                None => Ok(host
                    .search_records(id, (state, slots), &query)?
                    .map_err(|reason| GroupError::Unavailable { group: id, reason })),
            };
            let (output, index) = replica.read(|state| {
                let output = match &slots {
                    None => answer(state, &SlotSet::all())?,
                    Some(slots) if replica.0.has_lost(state, &known, slots)? => {
                        Err(replica.0.unavailable("slots have moved"))
                    }
                    Some(slots) => answer(State(&Among(state.0, slots)), slots)?,
                };
                Ok((output, state.position()?.index()))
            })?;
            let mut output = output?;
            output.extend(index.to_be_bytes());
            Ok(output)
        };
        let output = match (self.work(handler.is_none_or(|it| it.is_heavy), run).await, handler.zip(query_for_archive))
        {
            (Err(GroupError::Storage(storage::StorageError::Archive(_))), Some((handler, query))) => {
                let mut output = self.query_archive(handler, query).await?;
                output.extend(self.read(|state| state.position())?.index().to_be_bytes());
                output
            }
            (output, _) => output?,
        };
        // A larger message would end the stream, with the other calls on it.
        (output.len() <= MESSAGE_BYTES_MAX).then_some(output).ok_or_else(|| self.unavailable("the answer is too large"))
    }

    /// Whether the replica is being rebuilt, or is an unused placeholder while the group's mirror is being rebuilt.
    fn lacks_rows(&self) -> bool {
        let (machine, me) = (self.machine(), self.router().me());
        machine.is_rebuilding(Part::State)
            || (machine.is_rebuilding(Part::Mirror) && !machine.replica_position().has_member(me))
    }

    /// Whether a route is stale: the state no longer has one of the slots. `known` is the count of slot moves and the
    /// moved slots, as cached before the state was read.
    fn has_lost(&self, state: State<'_>, known: &(u64, Arc<Moved>), slots: &SlotSet) -> storage::Result<bool> {
        let moved = if self.machine().moves() == known.0 { known.1.clone() } else { state.moved()?.into() };
        let is_lost = |claim| !matches!(claim, Claim::Owns(_) | Claim::Keeps(_));
        let lost = moved.iter().any(|(slot, held)| slots.contains(*slot) && is_lost(held.holding.claim()));
        Ok(lost && !planted(KnownBug::StaleRoute))
    }
}
