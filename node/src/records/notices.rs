//! Notices of questions (F46): who created a lookout is told when it comes up, if he wishes it. Nobody's answer waits
//! for that: a line for it is put into a queue once the answer has left the audit, and what follows is done behind it
//! (T06).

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

/// Wait for company after the first one.
const LINGER: Duration = Duration::from_millis(100);
const DEADLINE: Duration = Duration::from_secs(5);
/// Attempts at one batch; told again, it tells nothing new.
const ATTEMPTS: usize = 5;

queries! {
    heavy Mailboxes { owners: Vec<UserId> } -> Vec<Mailbox>
        = |state, _| owners.iter().map(|owner| state.mailbox(owner)).collect();
}

/// One lookout that came up, and who asked, which goes no further than this node.
pub struct Asked {
    by: UserId,
    met: Met,
}

/// Takes what is to be told; clones share it.
#[derive(Clone)]
pub struct Notices {
    queue: mpsc::Sender<Asked>,
    lost: IntCounter,
}

/// The metric of what was lost.
pub fn lost(registry: &Registry) -> Result<IntCounter, prometheus::Error> {
    let help = "Query notices not delivered to a lookout's creator, and failed look-backs for new lookouts.";
    let lost = IntCounter::new("portcullis_notices_lost_total", help)?;
    registry.register(Box::new(lost.clone()))?;
    Ok(lost)
}

/// Those of an answer's hits whose owners wish to hear of it. Of an island's they hear when it is judged.
pub fn wished(admitted: &Admitted, hits: &[Hit], at_the_lane: bool) -> Vec<Met> {
    let wished = hits.iter().filter(|hit| hit.wishes.hold_of(at_the_lane) && !hit.is_possible() && !admitted.on_island);
    let met = |hit: &Hit| Met {
        dataset: DATASET,
        id: hit.id,
        version: hit.version,
        at: admitted.at,
        port: admitted.caller.port.clone(),
        kind: if at_the_lane { NoticeKind::Encountered } else { NoticeKind::Queried },
        question: admitted.request,
    };
    wished.map(met).collect()
}

impl Notices {
    /// A queue, and its end for [`Notices::keep`].
    pub fn new(lost: IntCounter) -> (Self, mpsc::Receiver<Asked>) {
        let (queue, asked) = mpsc::channel(NOTICES_QUEUE_MAX);
        (Self { queue, lost }, asked)
    }

    /// Tells of an answer that has been released. What finds no place is lost, and counted.
    pub fn tell(&self, by: &UserId, met: Vec<Met>) {
        for met in met {
            if self.queue.try_send(Asked { by: by.clone(), met }).is_err() {
                self.lost.inc();
            }
        }
    }

    /// Counts that nobody could find out whether there was something to tell.
    pub fn lose(&self) {
        self.lost.inc();
    }

    /// Tells the groups until the node has served its last call, and then what still waits.
    pub async fn keep(self, mut asked: mpsc::Receiver<Asked>, groups: Groups, served: CancellationToken) {
        while let Some(batch) = gather(&mut asked, LINGER, NOTICES_BATCH_MAX, &served).await {
            let mut of_group: BTreeMap<GroupId, Vec<Met>> = BTreeMap::new();
            for Asked { by, met } in batch {
                match owner(&groups, &by, &met) {
                    Ok(Some(group)) => of_group.entry(group).or_default().push(met),
                    Ok(None) => {}
                    Err(_) => self.lost.inc(),
                }
            }
            for (group, met) in of_group {
                let many = met.len() as u64;
                if !told(&groups, group, met).await {
                    self.lost.inc_by(many);
                }
            }
        }
    }
}

/// The group of a lookout that came up, unless who created it asked himself.
fn owner(groups: &Groups, by: &UserId, met: &Met) -> Result<Option<GroupId>, GroupError> {
    let routing = groups.routing()?;
    let share = routing.holder(met.id.slot())?;
    let (group, record) = (share.id(), share.read_watch(|state| state.record(met.dataset, met.id))?);
    let is_news = |record: &StoredRecord| {
        record.header.created.by != *by || matches!(met.kind, NoticeKind::MetBefore | NoticeKind::LookBackIncomplete)
    };
    Ok(record.filter(is_news).map(|_| group))
}

async fn told(groups: &Groups, group: GroupId, met: Vec<Met>) -> bool {
    let envelope = of_the_cluster(Command::TellOwners(TellOwners { met }));
    for _ in 0..ATTEMPTS {
        let proposed = match groups.get(group) {
            Ok(group) => group.propose(&envelope, DEADLINE).await,
            Err(error) => Err(error),
        };
        match proposed {
            Ok(_) => return true,
            Err(error) => tracing::debug!(%error, "notices are told again"),
        }
    }
    false
}
