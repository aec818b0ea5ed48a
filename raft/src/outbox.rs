//! Delivery of a group's outbox: the leader hands messages to their groups and forgets those that they have. Each group
//! is delivered to by itself, so that one that does not answer holds up no other.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::codec;
use model::command::acknowledge::Acknowledge;
use model::command::deliver::Deliver;
use model::command::{Command, Outcome};
use model::envelope::Envelope;
use model::ids::{GroupId, RequestId};
use model::limits::{COMMAND_BYTES_MAX, OUTBOX_BATCH_MAX};
use model::outbox::{Destination, Lane, Posted};
use model::time::UnixMillis;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::error::GroupError;
use crate::group::Group;
use crate::groups::Groups;
use crate::metrics::GroupMetrics;

/// How long one delivery may take before it is tried again.
const DELIVERY_DEADLINE: Duration = Duration::from_secs(5);
/// Pause after a delivery failed, and between looks at an outbox that nothing woke.
const PAUSE: Duration = Duration::from_millis(500);
/// Wait for company after a change, so that many writes ride in one delivery.
const LINGER: Duration = Duration::from_millis(10);

/// Delivers until the node stops.
pub async fn deliver(groups: Groups, group: Group, stopping: CancellationToken, metrics: GroupMetrics) {
    let mut progress = group.machine().progress();
    let mut deliveries: JoinSet<GroupId> = JoinSet::new();
    let mut under_way: BTreeSet<GroupId> = BTreeSet::new();
    // All that was left when it was looked at last is being delivered: the next look waits for an end of it, or a pause.
    let mut all_under_way = false;
    let mut served = None;
    loop {
        tokio::select! {
            biased;
            () = stopping.cancelled() => return deliveries.shutdown().await,
            Some(ended) = deliveries.join_next() => match ended {
                Ok(to) => drop(under_way.remove(&to)),
                // It does not say which it was. What is delivered twice is taken once.
                Err(_) => under_way.clear(),
            },
            changed = progress.changed(), if !all_under_way => match changed {
                Ok(()) => tokio::time::sleep(LINGER).await,
                Err(_) => return deliveries.shutdown().await,
            },
            () = tokio::time::sleep(PAUSE) => {}
        }
        if !group.leads() {
            all_under_way = false;
            continue;
        }
        match waiting(&groups, &group, &under_way, &mut served) {
            Ok(batches) => {
                all_under_way = batches.is_empty() && !under_way.is_empty();
                for (to, messages) in batches {
                    under_way.insert(to);
                    deliveries.spawn(attempt(groups.clone(), group.clone(), to, messages, metrics.clone()));
                }
            }
            Err(error) => tracing::debug!(group = %group.id(), %error, "the outbox is delivered later"),
        }
    }
}

/// The oldest messages of the outbox by the groups that take them, without those that are being delivered to.
/// In a backlog, `served` is the last lane that had its turn.
fn waiting(
    groups: &Groups,
    group: &Group,
    under_way: &BTreeSet<GroupId>,
    served: &mut Option<Lane>,
) -> Result<BTreeMap<GroupId, Vec<Posted>>, GroupError> {
    // That the directory cannot be read is told by its group.
    let routing = OnceCell::new();
    let owner = |lane: Lane| match lane.to {
        Destination::Group(to) => Some(to),
        Destination::Slot(slot) => routing.get_or_init(|| groups.routing().ok()).as_ref()?.taker(slot),
    };
    // One that does not answer may have any number of them.
    let wanted = |lane| owner(lane).is_some_and(|to| !under_way.contains(&to));
    let messages = group.read(|state| state.outbox_after(*served, OUTBOX_BATCH_MAX, wanted))?;
    let (is_backlog, mut last) = (messages.len() == OUTBOX_BATCH_MAX, None);
    let mut by_group: BTreeMap<GroupId, (usize, Vec<Posted>)> = BTreeMap::new();
    let mut full: BTreeSet<Lane> = BTreeSet::new();
    for posted in messages {
        let Some(to) = owner(posted.lane) else { continue };
        let bytes = codec::encode(&posted).map_or(COMMAND_BYTES_MAX, |bytes| bytes.len());
        let (size, batch) = by_group.entry(to).or_default();
        // The first message goes in any case: it was small enough to be a command before.
        if full.contains(&posted.lane) {
            // After a message that did not fit the next one of its lane would leave a gap.
        } else if batch.is_empty() || *size + bytes < COMMAND_BYTES_MAX / 2 {
            *size += bytes;
            if full.is_empty() {
                last = Some(posted.lane);
            }
            batch.push(posted);
        } else {
            full.insert(posted.lane);
        }
    }
    if is_backlog || !full.is_empty() {
        *served = last;
    } else if under_way.is_empty() {
        *served = None;
    }
    Ok(by_group.into_iter().map(|(to, (_, messages))| (to, messages)).collect())
}

/// One delivery to a group, and a pause if it failed. Returns the group.
async fn attempt(groups: Groups, group: Group, to: GroupId, messages: Vec<Posted>, metrics: GroupMetrics) -> GroupId {
    let label = group.id().to_string();
    match hand_over(&groups, &group, to, messages).await {
        Ok(delivered) => metrics.delivered.with_label_values(&[&label]).inc_by(delivered),
        Err(error) => {
            metrics.undelivered.with_label_values(&[&label]).inc();
            tracing::debug!(group = %group.id(), %to, %error, "the outbox is delivered later");
            tokio::time::sleep(PAUSE).await;
        }
    }
    to
}

/// Hands messages to their group and forgets those that it has; returns how many.
async fn hand_over(groups: &Groups, group: &Group, to: GroupId, messages: Vec<Posted>) -> Result<u64, GroupError> {
    let first: BTreeMap<Lane, u64> = messages.iter().rev().map(|posted| (posted.lane, posted.sequence)).collect();
    let envelope = of_the_cluster(Command::Deliver(Deliver { messages }));
    let received = match groups.get(to)?.propose(&envelope, DELIVERY_DEADLINE).await? {
        Outcome::Delivered(lanes) => lanes,
        other => {
            let reason = format!("{to} answered a delivery with {}", other.name());
            return Err(GroupError::Unavailable { group: to, reason });
        }
    };
    // A lane has got on by what its cursor is past the first message that was there.
    let got_on = |(lane, cursor): &(Lane, u64)| first.get(lane).map_or(0, |first| (cursor + 1).saturating_sub(*first));
    let count: u64 = received.iter().map(got_on).sum();
    if count == 0 {
        let reason = "its receiver lacks what comes before the oldest messages that are left here".to_string();
        return Err(GroupError::Unavailable { group: group.id(), reason });
    }
    let envelope = of_the_cluster(Command::Acknowledge(Acknowledge { lanes: received }));
    group.propose(&envelope, DELIVERY_DEADLINE).await?;
    Ok(count)
}

/// A command that the cluster gives itself, without a request of its own: applied again, a delivery or a constant changes
/// nothing, and an audit event stands in two leaves under its own id.
pub fn of_the_cluster(command: Command) -> Envelope {
    let request = RequestId([0; 16]);
    Envelope { request, caller: None, decision: None, time: UnixMillis(0), command, signature: None }
}
