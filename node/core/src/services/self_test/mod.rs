//! The self-test: a node checks all the time that it still finds every lookout, and advises `go` for no traveller while
//! that check fails (decision 137).
//!
//! Three checks share as little as possible. One compares each search index with the state, one compares the state with
//! other nodes, and one presents every record to the lane's own code.

mod cases;
mod finding;
mod memory;
mod pace;
mod peers;
mod probe;
mod records;
mod report;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use futures_util::future::{join, join_all};
use model::access::function::Function;
use model::access::grants::Grants;
use model::base::codec;
use model::base::ids::{GroupId, NodeId, Purpose};
use model::cluster::overview::NodeReport;
use model::command::envelope::Caller;
use raft::error::GroupError;
use raft::group::Group;
use raft::groups::Groups;
use raft::remote::Checker;
use raft::storage::Engine;
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep};

use crate::cluster::scale::Replicas;
use crate::gate::PRIMARY;
use crate::gate::cut::Visibility;
use crate::records::Records;
use crate::runtime::env::{BoxFuture, Work};
use crate::runtime::error::ApiError;
use crate::screening::query::Rules;
use crate::services::documents::DocumentLookup;
use crate::services::monitoring::{HeardParts, SelfTestMetrics, UnreadableData};
use crate::services::search::Searcher;
use crate::services::shards::health::Health;
pub use finding::Finding;
use pace::Pace;

/// The code of every condition in which a node gives no `go`.
const FAILED: &str = "self-test-failed";
/// The pause after a pass over all records. A change can end it early.
const PASS_REST: Duration = Duration::from_secs(15 * 60);
/// The minimum pause after a comparison of the indexes. The pause is also at least `INDEX_REST_FACTOR` times the
/// comparison's duration.
const INDEX_REST: Duration = Duration::from_secs(60);
const INDEX_REST_FACTOR: u32 = 300;
const PEERS_REST: Duration = Duration::from_secs(5 * 60);
/// The pause after a comparison that failed or could not be made.
const RETRY_REST: Duration = Duration::from_secs(15);
/// The number of attempts at a requested comparison, and the pause between them, before it is reported as not made.
const URGENT_ATTEMPTS: usize = 3;
const URGENT_PAUSE: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Check {
    Records,
    Indexes,
    Peers,
}

impl Check {
    const ALL: [Self; 3] = [Self::Records, Self::Indexes, Self::Peers];
}

/// What one node asks of another's self-test. New variants go last.
#[derive(Serialize, Deserialize)]
enum Request {
    Report,
    /// Starts a run, and reports.
    Start,
    Digest(peers::Page),
}

/// The services and parts that the self-test examines.
pub(crate) struct Subject {
    pub groups: Groups,
    pub replicas: Replicas,
    pub records: Records,
    pub tables: Arc<search::Tables>,
    pub health: Arc<Health>,
    pub searcher: Arc<Searcher>,
    pub documents: Arc<DocumentLookup>,
    pub unreadable: UnreadableData,
}

/// This node's self-test.
pub struct SelfTest {
    /// Not tested, but sent with this node's report.
    pub heard_parts: HeardParts,
    /// Likewise only reported.
    unreadable: UnreadableData,
    groups: Groups,
    replicas: Replicas,
    records: Records,
    tables: Arc<search::Tables>,
    health: Arc<Health>,
    searcher: Arc<Searcher>,
    documents: Arc<DocumentLookup>,
    /// The visibility of a lane whose officer may see no record.
    visibility: Visibility,
    work: Work,
    metrics: SelfTestMetrics,
    results: Mutex<report::Results>,
    /// The number of runs that were requested.
    requested: watch::Sender<u64>,
    pass_wanted: Notify,
    /// Held for a background step and the pause after it.
    turn: tokio::sync::Mutex<()>,
    digesting: tokio::sync::Mutex<()>,
}

impl SelfTest {
    /// Creates the self-test, and registers it to answer other nodes' requests.
    pub(crate) fn new(subject: Subject, node: &Caller, work: Work, metrics: SelfTestMetrics) -> Arc<Self> {
        let Subject { groups, replicas, records, tables, health, searcher, documents, unreadable } = subject;
        let grants = Arc::new(Grants::none(node.user.clone(), node.agency.clone()));
        let this = Arc::new(Self {
            heard_parts: HeardParts::default(),
            unreadable,
            groups,
            replicas,
            records,
            tables,
            health,
            searcher,
            documents,
            visibility: Visibility::Gated { grants, function: Function::PrimaryQuery, second: None },
            work,
            metrics,
            results: Mutex::default(),
            requested: watch::Sender::new(0),
            pass_wanted: Notify::new(),
            turn: tokio::sync::Mutex::default(),
            digesting: tokio::sync::Mutex::default(),
        });
        if let Ok(directory) = this.groups.get(GroupId::Directory) {
            let checker: Weak<Self> = Arc::downgrade(&this);
            directory.serve_checks(checker);
        }
        this
    }

    /// Restores any failure from before a restart, and returns the task that runs all checks. The task never ends.
    pub fn keep_testing(self: Arc<Self>, storage: Arc<dyn Engine>) -> BoxFuture<'static, ()> {
        let stored = self.restore_failures(&*storage);
        self.requested.send_replace(u64::from(!stored.is_empty()));
        Box::pin(async move {
            join(join_all(Check::ALL.map(|check| self.repeat(check))), self.follow_changes(&*storage, stored)).await;
        })
    }

    /// The report of any member, this node included. With `start`, the member first begins a run of all checks.
    pub async fn report_of(
        &self,
        member: (NodeId, String),
        start: bool,
        deadline: Duration,
    ) -> Result<NodeReport, GroupError> {
        if member.0 == self.groups.router().me() {
            return Ok(if start { self.start() } else { self.report() });
        }
        let request = if start { Request::Start } else { Request::Report };
        self.groups.get(GroupId::Directory)?.check_with(member, &request, deadline).await
    }

    fn start(&self) -> NodeReport {
        self.requested.send_modify(|runs| *runs += 1);
        self.report()
    }

    fn results(&self) -> MutexGuard<'_, report::Results> {
        self.results.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The policies of a lane.
    fn rules(&self) -> Result<Rules, ApiError> {
        self.searcher.rules(Purpose::new(PRIMARY)?)
    }

    /// Repeats one check. A request interrupts a background round, but not a round for an earlier request.
    async fn repeat(self: &Arc<Self>, check: Check) {
        let (mut requests, mut finished) = (self.requested.subscribe(), 0);
        for turn in 0.. {
            let requested = *requests.borrow_and_update();
            let pace = if requested > finished { Pace::Urgent } else { Pace::Background };
            let rest = tokio::select! {
                biased;
                _ = requests.changed(), if pace == Pace::Background => continue,
                rest = self.round(check, pace, turn) => rest,
            };
            finished = requested;
            self.results().finished[check as usize] = finished;
            tokio::select! {
                biased;
                _ = requests.changed() => {}
                () = self.pass_wanted.notified(), if check == Check::Records => {}
                () = sleep(rest) => {}
            }
        }
    }

    /// Runs a check once, and returns the pause that should follow.
    async fn round(self: &Arc<Self>, check: Check, pace: Pace, turn: usize) -> Duration {
        for attempt in 0..if pace == Pace::Urgent { URGENT_ATTEMPTS } else { 1 } {
            if attempt > 0 {
                sleep(URGENT_PAUSE).await;
            }
            let begun = Instant::now();
            match check {
                Check::Records => {
                    self.pass(pace, turn).await;
                    return PASS_REST;
                }
                Check::Indexes if self.compare_indexes().await => {
                    return INDEX_REST.max(begun.elapsed() * INDEX_REST_FACTOR);
                }
                Check::Peers if self.compare_with_peers(pace, turn).await => return PEERS_REST,
                Check::Indexes | Check::Peers => {}
            }
        }
        RETRY_REST
    }

    /// Returns whether all indexes agree with the state. An untrusted index is left to its replica, which is comparing
    /// it.
    async fn compare_indexes(&self) -> bool {
        let (Ok(routing), begun) = (self.groups.routing(), Instant::now()) else { return false };
        let mut agree = true;
        for share in routing.shares() {
            let Some(replica) = self.replicas.get(share.id()).ok().filter(|it| it.trusts_index()) else {
                agree = false;
                continue;
            };
            agree &= self.work.run(move || replica.compare_index()).await.flatten() == Some(true);
        }
        self.metrics.busy.inc_by(begun.elapsed().as_secs_f64());
        if agree {
            self.results().index_compared = Some(begun);
        }
        agree
    }
}

impl Checker for SelfTest {
    fn answer(self: Arc<Self>, group: Group, request: Vec<u8>) -> BoxFuture<'static, Result<Vec<u8>, GroupError>> {
        Box::pin(async move {
            let unreadable =
                |error: codec::CodecError| GroupError::Unavailable { group: group.id(), reason: error.to_string() };
            let reply = match codec::payload(&request).map_err(unreadable)? {
                Request::Report => codec::bytes_of(&self.report()),
                Request::Start => codec::bytes_of(&self.start()),
                Request::Digest(page) => codec::bytes_of(&self.digest(&group, page).await?),
            };
            reply.map_err(unreadable)
        })
    }
}
