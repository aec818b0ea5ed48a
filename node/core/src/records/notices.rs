//! Match notices (F46): notifies a lookout's creator, on request, when it is matched. Notices are queued after the
//! answer is released and sent in the background, so they do not affect its timing.

use std::collections::BTreeMap;
use std::time::Duration;

use model::base::ids::{GroupId, UserId};
use model::base::limits::{NOTICES_BATCH_MAX, NOTICES_QUEUE_MAX};
use model::command::Command;
use model::command::notices::{Met, TellOwners};
use model::records::life::{Mailbox, NoticeKind};
use model::records::record::StoredRecord;
use model::screening::screen::Hit;
use prometheus::IntCounter;
use raft::error::GroupError;
use raft::groups::Groups;
use raft::metrics::Registry;
use raft::outbox::of_the_cluster;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use crate::gate::Admitted;
use crate::records::DATASET;
use crate::runtime::gather::gather;
use crate::runtime::queries::queries;

/// The batching delay after the first notice.
const LINGER: Duration = Duration::from_millis(100);
const DEADLINE: Duration = Duration::from_secs(5);
/// Attempts at one batch. Repeating it is idempotent.
const ATTEMPTS: usize = 5;

queries! {
    heavy Mailboxes { owners: Vec<UserId> } -> Vec<Mailbox>
        = |state, _| owners.iter().map(|group_to_notify| state.mailbox(group_to_notify)).collect();
}

/// A matched lookout and the querying user, whose name does not leave this node.
pub struct QueuedNotice {
    by: UserId,
    met: Met,
}

/// The queue of notices. Clones share it.
#[derive(Clone)]
pub struct Notices {
    queue: mpsc::Sender<QueuedNotice>,
    lost: IntCounter,
}

/// Registers the counter of lost notices.
pub fn lost(registry: &Registry) -> Result<IntCounter, prometheus::Error> {
    registry.counter(
        "portcullis_notices_lost_total",
        "Query notices not delivered to a lookout's creator, and failed look-backs for new lookouts.",
    )
}

/// The hits whose owners asked for notices. Empty on an island: those notices are sent when its queries are screened
/// again.
pub fn requested(admitted: &Admitted, hits: &[Hit], at_the_lane: bool) -> Vec<Met> {
    let requested =
        hits.iter().filter(|hit| hit.wishes.hold_of(at_the_lane) && !hit.is_possible() && !admitted.on_island);
    let met = |hit: &Hit| Met {
        dataset: DATASET,
        id: hit.id,
        version: hit.version,
        at: admitted.at,
        port: admitted.caller.port.clone(),
        kind: if at_the_lane { NoticeKind::Encountered } else { NoticeKind::Queried },
        question: admitted.request,
    };
    requested.map(met).collect()
}

impl Notices {
    /// Pass the returned receiver to [`Notices::keep`].
    pub fn new(lost: IntCounter) -> (Self, mpsc::Receiver<QueuedNotice>) {
        let (queue, receiver) = mpsc::channel(NOTICES_QUEUE_MAX);
        (Self { queue, lost }, receiver)
    }

    /// Queues the notices of a released answer. Those that do not fit are dropped and counted.
    pub fn send(&self, by: &UserId, met: Vec<Met>) {
        for met in met {
            if self.queue.try_send(QueuedNotice { by: by.clone(), met }).is_err() {
                self.lost.inc();
            }
        }
    }

    /// Counts a failure to determine whether a notice was due.
    pub fn lose(&self) {
        self.lost.inc();
    }

    /// Sends notices to their groups until the node has served its last call, then flushes the queue.
    pub async fn keep(self, mut receiver: mpsc::Receiver<QueuedNotice>, groups: Groups, served: CancellationToken) {
        while let Some(batch) = gather(&mut receiver, LINGER, NOTICES_BATCH_MAX, &served).await {
            let mut of_group: BTreeMap<GroupId, Vec<Met>> = BTreeMap::new();
            for QueuedNotice { by, met } in batch {
                match group_to_notify(&groups, &by, &met) {
                    Ok(Some(group)) => of_group.entry(group).or_default().push(met),
                    Ok(None) => {}
                    Err(_) => self.lost.inc(),
                }
            }
            for (group, met) in of_group {
                let count = met.len() as u64;
                if !deliver(&groups, group, met).await {
                    self.lost.inc_by(count);
                }
            }
        }
    }
}

/// The records group that stores a matched lookout, and so gets the notice. None if no notice is due: the lookout is
/// gone, or its creator made the query. The creator is still notified of a look-back, the search of earlier history for
/// a new lookout.
fn group_to_notify(groups: &Groups, by: &UserId, met: &Met) -> Result<Option<GroupId>, GroupError> {
    let routing = groups.routing()?;
    let share = routing.holder(met.id.slot())?;
    let (group, record) = (share.id(), share.read_watch(|state| state.record(met.dataset, met.id))?);
    let needs_notice = |record: &StoredRecord| {
        record.header.created.by != *by || matches!(met.kind, NoticeKind::MetBefore | NoticeKind::LookBackIncomplete)
    };
    Ok(record.filter(needs_notice).map(|_| group))
}

async fn deliver(groups: &Groups, group: GroupId, met: Vec<Met>) -> bool {
    let envelope = of_the_cluster(Command::TellOwners(TellOwners { met }));
    for _ in 0..ATTEMPTS {
        let proposed = match groups.get(group) {
            Ok(group) => group.propose(&envelope, DEADLINE).await,
            Err(error) => Err(error),
        };
        match proposed {
            Ok(_) => return true,
            Err(error) => tracing::debug!(%error, "retrying a batch of notices"),
        }
    }
    false
}
