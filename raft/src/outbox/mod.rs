//! Delivery of a group's outbox. The leader hands messages to their groups and then deletes them with an acknowledgement,
//! which no delivery waits for. Each receiver is served separately, so one that is down holds up no other.

mod posts;
mod queue;

pub(crate) use posts::Posts;

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::time::Duration;

use model::base::ids::{GroupId, RequestId};
use model::base::limits::OUTBOX_BATCH_MAX;
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::cluster::outbox::{Destination, Lane, Posted};
use model::command::acknowledge::AcknowledgeEach;
use model::command::deliver::Deliver;
use model::command::envelope::Envelope;
use model::command::recovery::delivery_id;
use model::command::{Command, Outcome};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::error::GroupError;
use crate::group::Group;
use crate::groups::Groups;
use crate::metrics::GroupMetrics;
use queue::{Delivery, Queue};

/// How long one delivery may take before it is tried again.
const DELIVERY_DEADLINE: Duration = Duration::from_secs(5);
/// The pause after a failure, and between checks for changes of leader or routing.
const PAUSE: Duration = Duration::from_millis(500);
/// The batching delay after a new message.
const LINGER: Duration = Duration::from_millis(10);
/// A records group that has delivered this many messages at once is busy, and collects the next for [`BUSY_LINGER`].
const BUSY_MESSAGES: usize = 8;
const BUSY_LINGER: Duration = Duration::from_millis(40);
/// Deliveries pause while this many messages await their acknowledgement.
const UNACKNOWLEDGED_MAX: usize = 8 * OUTBOX_BATCH_MAX;

/// Delivers until the node stops.
pub async fn deliver(groups: Groups, group: Group, stopping: CancellationToken, metrics: GroupMetrics) {
    let posts = group.machine().posts();
    let work = async {
        loop {
            if group.leads() {
                let led = Worker::default().lead(&groups, &group, &metrics).await;
                posts.reset();
                if let Err(error) = led {
                    back_off(&group, &metrics, error).await;
                }
            }
            tokio::select! {
                biased;
                () = posts.changed.notified() => {}
                () = group.pause(PAUSE) => {}
            }
        }
    };
    stopping.run_until_cancelled(work).await;
}

/// Whether a command is an acknowledgement that can wait for the group's next write. In a backlog it cannot.
pub(crate) fn piggybacks(command: &Command) -> bool {
    matches!(command, Command::AcknowledgeEach(each) if each.messages.len() < OUTBOX_BATCH_MAX)
}

enum Done {
    /// The messages that the group took.
    Delivery(GroupId, Vec<(Lane, u64)>),
    /// How many were deleted.
    Acknowledgement(usize),
}

/// A leader's progress. Losing it only repeats deliveries, which receivers ignore.
#[derive(Default)]
struct Worker {
    queue: Queue,
    tasks: JoinSet<Done>,
    under_way: BTreeSet<GroupId>,
    /// For each receiver with a backlog, the last lane that had its turn.
    served: BTreeMap<GroupId, Lane>,
    unacknowledged: Vec<(Lane, u64)>,
    is_acknowledging: bool,
}

impl Worker {
    /// Works until leadership changes or a snapshot replaces the state.
    async fn lead(mut self, groups: &Groups, group: &Group, metrics: &GroupMetrics) -> Result<(), GroupError> {
        let posts = group.machine().posts();
        posts.follow();
        self.queue = group.read(|state| Queue::rebuild(state.0))?;
        while let Some(new) = posts.take().filter(|_| group.leads()) {
            self.queue.merge(new);
            if self.unacknowledged.len() < UNACKNOWLEDGED_MAX {
                self.start_deliveries(groups, group, metrics)?;
            }
            if !self.is_acknowledging && !self.unacknowledged.is_empty() {
                self.is_acknowledging = true;
                let messages = self.unacknowledged.iter().take(OUTBOX_BATCH_MAX).copied().collect();
                self.tasks.spawn(acknowledge(group.clone(), AcknowledgeEach { messages }, metrics.clone()));
            }
            posts.pending.store(self.queue.messages() + self.unacknowledged.len() as u64, Ordering::Relaxed);
            tokio::select! {
                biased;
                Some(done) = self.tasks.join_next() => match done {
                    Ok(done) => self.finish(done),
                    Err(error) => return Err(GroupError::Unknown { group: group.id(), reason: error.to_string() }),
                },
                () = posts.changed.notified() => sleep(LINGER).await,
                () = group.pause(PAUSE) => {}
            }
        }
        Ok(())
    }

    fn start_deliveries(&mut self, groups: &Groups, group: &Group, metrics: &GroupMetrics) -> Result<(), GroupError> {
        // An unreadable directory is reported by its own group.
        let routing = OnceCell::new();
        let owner = |lane: Lane| match lane.to {
            Destination::Group(to) => Some(to),
            Destination::Slot(slot) => routing.get_or_init(|| groups.routing().ok()).as_ref()?.taker(slot),
        };
        let idle: BTreeSet<_> =
            self.queue.lanes().filter_map(owner).filter(|to| !self.under_way.contains(to)).collect();
        for to in idle {
            let after = self.served.remove(&to);
            let delivery = group.read(|state| self.queue.peek(state.0, after, |lane| owner(lane) == Some(to)))?;
            let Some(last) = delivery.messages.last() else { continue };
            self.served.extend(delivery.is_full.then_some((to, last.lane)));
            self.under_way.insert(to);
            self.tasks.spawn(attempt(groups.clone(), group.clone(), to, delivery, metrics.clone()));
        }
        Ok(())
    }

    fn finish(&mut self, done: Done) {
        match done {
            Done::Delivery(to, delivered_messages) => {
                self.under_way.remove(&to);
                delivered_messages.iter().for_each(|(lane, sequence)| self.queue.advance(*lane, *sequence));
                self.unacknowledged.extend(delivered_messages);
            }
            Done::Acknowledgement(deleted) => {
                self.is_acknowledging = false;
                self.unacknowledged.drain(..deleted);
            }
        }
    }
}

async fn attempt(groups: Groups, group: Group, to: GroupId, delivery: Delivery, metrics: GroupMetrics) -> Done {
    match deliver_to(&groups, &group, to, delivery.messages).await {
        Ok(delivered_messages) => {
            metrics.delivered.with_label_values(&[&group.id().to_string()]).inc_by(delivered_messages.len() as u64);
            if group.id().is_records() && delivered_messages.len() >= BUSY_MESSAGES && !delivery.is_full {
                sleep(BUSY_LINGER).await;
            }
            Done::Delivery(to, delivered_messages)
        }
        Err(error) => {
            back_off(&group, &metrics, error).await;
            Done::Delivery(to, Vec::new())
        }
    }
}

/// Hands messages to their group, and returns those that it now has.
async fn deliver_to(
    groups: &Groups,
    from: &Group,
    to: GroupId,
    messages: Vec<Posted>,
) -> Result<Vec<(Lane, u64)>, GroupError> {
    let failed = |reason| GroupError::Unavailable { group: to, reason };
    let mut delivered_messages: Vec<_> = messages.iter().map(|posted| (posted.lane, posted.sequence)).collect();
    if groups.is_removed(to) {
        // The only messages addressed to a records group are revocations, which make it refuse writes. A removed group
        // takes no writes, so they count as delivered.
        return Ok(delivered_messages);
    }
    let request = delivery_id(from.id(), from.machine().replica_position().index());
    let envelope = Envelope { request, ..of_the_cluster(Command::Deliver(Deliver { messages })) };
    let cursors = match groups.get(to)?.propose(&envelope, DELIVERY_DEADLINE).await? {
        Outcome::Delivered(cursors) => BTreeMap::from_iter(cursors),
        other => return Err(failed(format!("it answered a delivery with {}", other.name()))),
    };
    delivered_messages.retain(|(lane, sequence)| cursors.get(lane).is_some_and(|cursor| sequence <= cursor));
    if delivered_messages.is_empty() {
        return Err(failed("it lacks the messages before those that were delivered".into()));
    }
    Ok(delivered_messages)
}

async fn acknowledge(group: Group, each: AcknowledgeEach, metrics: GroupMetrics) -> Done {
    let count = each.messages.len();
    let command = match group.machine().level().has(Feature::BatchedAcknowledgements) {
        true => Command::AcknowledgeEach(each),
        false => Command::Acknowledge(each.by_cursors()),
    };
    // Only the leader delivers, and it needs no lease to delete messages that their receivers already have.
    let proposed = timeout(DELIVERY_DEADLINE, group.propose_here(of_the_cluster(command))).await;
    let late = || GroupError::Unknown { group: group.id(), reason: "it was not committed in time".into() };
    let error = match proposed.unwrap_or_else(|_| Err(late())) {
        Ok((Outcome::Done(()), _)) => return Done::Acknowledgement(count),
        Ok((other, _)) => GroupError::Refused { group: group.id(), reason: format!("its outcome is {}", other.name()) },
        Err(error) => error,
    };
    back_off(&group, &metrics, error).await;
    Done::Acknowledgement(0)
}

async fn back_off(group: &Group, metrics: &GroupMetrics, error: GroupError) {
    metrics.undelivered.with_label_values(&[&group.id().to_string()]).inc();
    tracing::debug!(group = %group.id(), %error, "the outbox is delivered later");
    sleep(PAUSE).await;
}

/// Wraps an internal command, which has no request id of its own. Reapplying a delivery or a constant changes nothing,
/// and a repeated audit event is stored in two leaves with the same event id.
pub fn of_the_cluster(command: Command) -> Envelope {
    let request = RequestId([0; 16]);
    Envelope { request, caller: None, decision: None, time: UnixMillis(0), command, signature: None }
}
