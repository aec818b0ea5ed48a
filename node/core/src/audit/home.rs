//! Chooses the audit group for a node's events: a local or regional one, or another while that is unreachable (decision
//! 64).

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use model::audit::event::EventDraft;
use model::audit::groups::AuditGroups;
use model::audit::merkle::Hash;
use model::base::ids::GroupId;
use model::base::known_bugs::{KnownBug, planted};
use model::cluster::layout::Layout;
use model::command::append::AppendEvents;
use model::command::envelope::Envelope;
use model::command::{Command, Outcome};
use prometheus::IntCounter;
use raft::error::GroupError;
use raft::group::Group;
use raft::groups::Groups;
use raft::outbox::of_the_cluster;
use tokio::time::Instant;

use super::AuditError;
use crate::audit::island::ISLAND_AFTER;
use crate::runtime::cached::Cached;

/// The deadline for committing a batch of events, and so for the answers that wait on it.
const DEADLINE: Duration = Duration::from_secs(8);
/// The polling interval for a group that has not answered yet.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// Whether the node has heard from a group's quorum within `ISLAND_AFTER`, the time after which it counts as offline.
pub fn is_in_reach(group: &Group) -> bool {
    group.silence().is_some_and(|age| age < ISLAND_AFTER)
}

/// The audit groups in the order in which this node prefers them.
pub(super) struct Preference {
    groups: Vec<GroupId>,
    /// The number of leading entries that are used in rotation.
    rotated: usize,
    /// The number of leading entries that are equally near. Among these, the node uses those that it leads.
    nearest: usize,
}

/// Routes a node's events to the audit groups.
pub(super) struct Home {
    pub groups: Groups,
    pub region: String,
    /// Events that became durable.
    pub appended: IntCounter,
    /// Events written to a group other than the preferred one.
    pub diverted: IntCounter,
    pub order: Cached<Preference>,
    /// Counts appends.
    pub turn: AtomicUsize,
}

fn unavailable(error: GroupError) -> AuditError {
    AuditError::Unavailable(error.as_cause())
}

impl Home {
    /// Appends events and returns their group and hashes. A retried or abandoned attempt may write an event twice under
    /// the same id, even in two logs, but never loses it.
    pub async fn append(&self, events: Vec<EventDraft>) -> Result<(GroupId, Vec<Hash>), AuditError> {
        let (envelope, end) =
            (of_the_cluster(Command::AppendEvents(AppendEvents { events })), Instant::now() + DEADLINE);
        let mut untried = self.preferred().map_err(unavailable)?;
        let home =
            untried.first().map(|group| group.id()).ok_or_else(|| AuditError::Unavailable("it is not here".into()))?;
        if planted(KnownBug::NoOtherLogStandsIn) {
            untried.truncate(1);
        }
        loop {
            let group = untried.remove(untried.iter().position(|group| is_in_reach(group)).unwrap_or(0));
            let another = || Instant::now() < end && untried.iter().any(|other| is_in_reach(other));
            // Wait for a reachable group however slow it is: under overload a retry would double the load.
            let is_lost = async {
                while is_in_reach(group) || !another() {
                    tokio::time::sleep(CHECK_INTERVAL).await;
                }
            };
            tokio::select! {
                biased;
                appended = append_to(group, &envelope, end) => match appended {
                    Ok(leaves) => {
                        self.appended.inc_by(leaves.len() as u64);
                        self.diverted.inc_by(if group.id() == home { 0 } else { leaves.len() as u64 });
                        return Ok((if planted(KnownBug::ReceiptNamesTheHomeLog) { home } else { group.id() }, leaves));
                    }
                    Err(error) if !another() => return Err(error),
                    Err(_) => {}
                },
                () = is_lost, if !untried.is_empty() => {}
            }
        }
    }

    /// The audit groups to try for the next append, best first. Omits a group that is still starting on this node.
    fn preferred(&self) -> Result<Vec<&Group>, GroupError> {
        let (directory, me) = (self.groups.get(GroupId::Directory)?, self.groups.router().me());
        let layout = self.groups.layout()?;
        let known = self.order.read(directory, |state| {
            let logs = state.audit_groups()?;
            Ok(match &layout {
                Some(layout) => {
                    let (groups, rotated) = logs.preferred_under(&with_founders(layout, &logs), me, &self.region);
                    Preference { groups, rotated, nearest: rotated }
                }
                None => {
                    let nearest = logs.regions().filter(|(_, region)| *region == self.region).count();
                    Preference { groups: logs.preferred_by(me, &self.region), rotated: 1, nearest }
                }
            })
        })?;
        let leads = |group: GroupId| self.groups.get(group).is_ok_and(Group::leads);
        let order = known.order(self.turn.fetch_add(1, Ordering::Relaxed), leads);
        Ok(order.iter().flat_map(|group| self.groups.get(*group)).collect())
    }
}

/// The holders of a layout, and of the logs that were added after it was stored. Those are on their founders.
fn with_founders(layout: &Layout, logs: &AuditGroups) -> Layout {
    let mut holders = layout.holders.clone();
    for (number, added) in &logs.0 {
        holders.entry(GroupId::Audit(*number)).or_insert_with(|| added.founders.keys().copied().collect());
    }
    Layout { holders, ..Layout::default() }
}

impl Preference {
    /// The order for one append.
    fn order(&self, turn: usize, leads: impl Fn(GroupId) -> bool) -> Vec<GroupId> {
        let mut order = self.groups.clone();
        let led: Vec<usize> = (0..self.nearest).filter(|at| self.nearest > 1 && leads(order[*at])).collect();
        match turn.checked_rem(led.len()) {
            Some(which) => order[..=led[which]].rotate_right(1),
            None => order[..self.rotated].rotate_left(turn % self.rotated),
        }
        order
    }
}

async fn append_to(group: &Group, envelope: &Envelope, end: Instant) -> Result<Vec<Hash>, AuditError> {
    match group.propose(envelope, end.saturating_duration_since(Instant::now())).await.map_err(unavailable)? {
        Outcome::Appended(appended) => Ok(appended.leaves),
        other => Err(AuditError::Unavailable(format!("the audit log answered with {}", other.name()))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_uses_the_nearest_logs_that_it_leads_and_otherwise_takes_turns() {
        let cases = [
            (3, &[][..], [[0, 1, 2, 3], [1, 2, 0, 3]]),
            (3, &[2][..], [[2, 0, 1, 3], [2, 0, 1, 3]]),
            (3, &[1, 2][..], [[1, 0, 2, 3], [2, 0, 1, 3]]),
            (1, &[1][..], [[1, 0, 2, 3], [1, 0, 2, 3]]),
            // The last log is in another region.
            (1, &[3][..], [[0, 1, 2, 3], [0, 1, 2, 3]]),
        ];
        for (rotated, led, expected) in cases {
            let preference = Preference { groups: (0..4).map(GroupId::Audit).collect(), rotated, nearest: 3 };
            let leads = |group: GroupId| led.iter().any(|log: &u16| group == GroupId::Audit(*log));
            let orders = [0, 1].map(|turn| preference.order(turn, leads));
            assert_eq!(orders, expected.map(|order| order.map(GroupId::Audit).to_vec()));
        }
    }
}
