//! A node with only the Raft layer. It writes key-value entries, and reads back the writes that were acknowledged to
//! any node.

use std::collections::BTreeSet;
use std::error::Error;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::stream::poll_fn;
use model::base::ids::{Epoch, GroupId, NodeId, RecordId, RequestId};
use model::command::cluster::{ClusterInfo, NodeInfo};
use model::command::entries::{Action, EntryChange, WriteEntries};
use model::command::envelope::Envelope;
use model::command::root_key::HoldRootKeys;
use model::command::{Command, Outcome};
use model::crypto::sealed::Sealed;
use model::records::entry::Collection;
use model::storage::tables::ENTRIES;
use node::config::{Config, Start};
use node::env::{Env, Listener};
use proto::peer::peer_server::PeerServer;
use proto::peer::pipe_server::PipeServer;
use proto::transport::Accepted;
use raft::group::Group;
use raft::groups::Groups;
use raft::metrics::{GroupMetrics, LogMetrics, PeerMetrics, Registry};
use raft::network::{Ground, PeerService, PipeService, Router};
use tokio::sync::{Notify, mpsc};
use tonic::codegen::http::{HeaderValue, Response, header};

use super::{Ended, SAMPLE_INTERVAL, Slot, note_copies};
use crate::family::raft_only::{READ, WRITTEN};
use crate::monitor::Monitor;
use crate::rng::Rng;
use crate::trace::Trace;
use crate::{event, people};

const GROUPS: [GroupId; 2] = [GroupId::Directory, GroupId::Records(0)];
const DEADLINE: Duration = Duration::from_secs(2);

/// The writes acknowledged to any node; clones share it.
#[derive(Clone, Default)]
pub struct Writes(Arc<Mutex<WriteProgress>>);

#[derive(Default)]
pub struct WriteProgress {
    /// The keys of the acknowledged writes, in order.
    keys: Vec<String>,
    /// The faults are over.
    pub is_closing: bool,
    /// The nodes that have written a key and read back all keys since the faults ended.
    pub checked: BTreeSet<u64>,
}

impl Writes {
    pub fn inner(&self) -> MutexGuard<'_, WriteProgress> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// One such node, from its start to its exit.
pub struct RaftNode {
    pub config: Config,
    pub env: Env,
    pub slot: Slot,
    pub writes: Writes,
    pub monitor: Monitor,
    pub trace: Trace,
}

fn collection() -> Collection {
    Collection::new(RecordId([0; 16]), "writes")
}

impl RaftNode {
    /// Runs until it is stopped or fails.
    pub async fn live(self) {
        let (stop, mut rng) = (Arc::new(Notify::new()), Rng::new(self.random(), 0));
        self.slot.inside().stop = Some(stop.clone());
        let ended = match raft::Seeded::scope(rng.number(), self.run(&stop, &mut rng)).await {
            Ok(()) => Ended { exit_code: 0, reason: "stopped".into() },
            Err(error) => Ended { exit_code: 1, reason: error.to_string() },
        };
        self.slot.gone();
        self.slot.inside().ended = Some(ended);
    }

    fn random(&self) -> u64 {
        let mut bytes = [0; 8];
        self.env.entropy.fill(&mut bytes);
        u64::from_le_bytes(bytes)
    }

    async fn run(&self, stop: &Notify, rng: &mut Rng) -> Result<(), Box<dyn Error + Send + Sync>> {
        let groups = self.start().await?;
        event!(self.trace, "started {}", self.config.node);
        self.slot.started(&groups);
        let failure = async {
            loop {
                tokio::time::sleep(SAMPLE_INTERVAL).await;
                note_copies(&groups, &self.slot);
                if let Some(reason) = groups.iter().find_map(Group::failure) {
                    return reason;
                }
            }
        };
        let records = groups.get(GroupId::Records(0))?;
        tokio::select! {
            biased;
            () = stop.notified() => {}
            reason = failure => return Err(reason.into()),
            () = self.work(records, rng) => {}
        }
        self.slot.inside().groups = None;
        groups.step_down().await;
        Ok(groups.stop().await?)
    }

    async fn start(&self) -> Result<Groups, Box<dyn Error + Send + Sync>> {
        let (Self { config, env, .. }, registry) = (self, Registry::default());
        let Start::First { members, .. } = &config.start else { return Err("only founders are simulated".into()) };
        let listener = env.network.listen(&config.listen).await?;
        let (network, clock) = (env.network.clone(), env.clock.clone());
        let ground = Ground { network, clock, metrics: PeerMetrics::new(&registry)?, start: self.random() };
        let (cluster, address) = ((people::CLUSTER, Epoch::FOUNDED), config.listen.clone());
        let router = Router::new(cluster, config.node, config.keyring.check(), address.clone(), ground);
        router.present(|presence| presence.level = Some(config.level));
        let metrics = (LogMetrics::new(&registry)?, GroupMetrics::new(&registry)?);
        let contacts = members.values().cloned().collect();
        let groups = Groups::start(&GROUPS, env.storage.clone(), router, contacts, config.timings, metrics).await?;
        groups.initialise(&GROUPS, members).await?;
        let info = ClusterInfo { cluster: people::CLUSTER, records_groups: 1, audit_groups: 1 };
        let me = NodeInfo { node: config.node, address, region: config.region.clone(), port: config.port.clone() };
        let held = HoldRootKeys { node: config.node, keys: config.keyring.root_marks() };
        tokio::spawn(node_core::cluster::bootstrap::run(groups.clone(), info, me, held, None, Default::default()));
        tokio::spawn(serve(listener, groups.clone()));
        Ok(groups)
    }

    async fn work(&self, group: &Group, rng: &mut Rng) {
        let NodeId(node) = self.config.node;
        loop {
            tokio::time::sleep(Duration::from_millis(rng.between(5, 400))).await;
            if self.writes.inner().is_closing {
                if self.write(group, rng).await && self.read(group, usize::MAX).await {
                    self.writes.inner().checked.insert(node);
                }
            } else if rng.percent(60) {
                self.write(group, rng).await;
            } else {
                self.read(group, 3).await;
            }
        }
    }

    /// Writes a new key. False if the write was not acknowledged.
    async fn write(&self, group: &Group, rng: &mut Rng) -> bool {
        let request = RequestId::new(self.env.clock.now(), self.env.entropy.sixteen());
        let value = Sealed { algorithm: 0, key: 0, nonce: [0; 12], ciphertext: vec![0; rng.below(200) as usize] };
        let (key, action) = (request.to_string(), Action::Put((value, None)));
        let changes = vec![EntryChange { collection: collection(), key: key.clone(), expected: Some(0), action }];
        let command = Command::WriteEntries(WriteEntries { changes, content: None, event: None });
        let outcome = group.propose(&Envelope { request, ..raft::outbox::of_the_cluster(command) }, DEADLINE).await;
        let is_written = matches!(outcome, Ok(Outcome::Changed(_)));
        event!(self.trace, "written {} {key} {is_written}", self.config.node);
        if is_written {
            self.trace.mark(WRITTEN);
            self.writes.inner().keys.push(key);
        }
        is_written
    }

    /// Reads the newest acknowledged keys linearizably. False if the group did not answer.
    async fn read(&self, group: &Group, count: usize) -> bool {
        let keys = Vec::from_iter(self.writes.inner().keys.iter().rev().take(count).cloned());
        if group.linearize(DEADLINE).await.is_err() {
            return false;
        }
        for key in keys {
            match group.read(|state| ENTRIES.get(state.0, &collection().entry(&key))) {
                Ok(Some(_)) => self.trace.mark(READ),
                Ok(None) => {
                    let what = format!("node {} does not find the acknowledged write {key}", self.config.node);
                    self.monitor.violated("Linearizable", what);
                }
                Err(_) => return false,
            }
        }
        true
    }
}

/// Serves the peers, over direct pipes and gRPC.
async fn serve(mut listener: Box<dyn Listener>, groups: Groups) {
    let pipes = Arc::new(PipeService::new(groups.clone(), Default::default()));
    let (sorter, (for_grpc, mut sorted)) = (pipes.clone(), mpsc::channel(1));
    tokio::spawn(async move {
        while let Ok((stream, remote)) = listener.accept().await {
            let (pipes, for_grpc) = (sorter.clone(), for_grpc.clone());
            tokio::spawn(async move {
                if let Some(stream) = pipes.serve_direct(stream, remote.clone()).await {
                    drop(for_grpc.send(Ok::<_, std::io::Error>(Accepted::new(stream, remote))).await);
                }
            });
        }
    });
    // Set a fixed `Date` header, or the HTTP library would fill it from the machine's real clock.
    let dated = tower::util::MapResponseLayer::new(|mut response: Response<_>| {
        response.headers_mut().insert(header::DATE, HeaderValue::from_static("Thu, 01 Jan 1970 00:00:00 GMT"));
        response
    });
    let routes = tonic::service::Routes::new(PeerServer::new(PeerService::new(groups)));
    let server =
        tonic::transport::Server::builder().layer(dated).add_routes(routes.add_service(PipeServer::from_arc(pipes)));
    drop(server.serve_with_incoming(poll_fn(move |cx| sorted.poll_recv(cx))).await);
}
