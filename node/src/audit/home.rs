//! Which audit group takes a node's events: one that it holds or its region's, and another while that one is lost (decision 64).

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use model::audit::event::EventDraft;
use model::audit::merkle::Hash;
use model::base::ids::GroupId;
use model::base::known_bugs::{KnownBug, planted};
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
use crate::audit::island::ALONE;
use crate::runtime::cached::Cached;

/// How long an entry of events may take; the answers wait no longer.
const DEADLINE: Duration = Duration::from_secs(8);
/// Between two looks at a group that has not answered yet.
const LOOK: Duration = Duration::from_millis(50);

/// Whether a quorum of a group was heard so lately that a node is no island for it.
pub fn is_in_reach(group: &Group) -> bool {
    group.silence().is_some_and(|age| age < ALONE)
}

/// A node's way into the audit groups.
pub(super) struct Home {
    pub groups: Groups,
    pub region: String,
    /// Events that another group took than the node's own.
    pub diverted: IntCounter,
    /// The audit groups, by this node's preference, and how many of the first take turns.
    pub order: Cached<(Vec<GroupId>, usize)>,
    /// Counts appends.
    pub turn: AtomicUsize,
}

fn unavailable(error: GroupError) -> AuditError {
    AuditError::Unavailable(error.to_string())
}

impl Home {
    /// Appends events, and says where. An attempt that was repeated or given up may write an event twice, under the same id and also in
    /// two logs; it is never lost.
    pub async fn append(&self, events: Vec<EventDraft>) -> Result<(GroupId, Vec<Hash>), AuditError> {
        let (envelope, end) =
            (of_the_cluster(Command::AppendEvents(AppendEvents { events })), Instant::now() + DEADLINE);
        let mut left = self.preferred().map_err(unavailable)?;
        let home =
            left.first().map(|group| group.id()).ok_or_else(|| AuditError::Unavailable("it is not here".into()))?;
        if planted(KnownBug::NoOtherLogStandsIn) {
            left.truncate(1);
        }
        loop {
            let group = left.remove(left.iter().position(|group| is_in_reach(group)).unwrap_or(0));
            let another = || Instant::now() < end && left.iter().any(|other| is_in_reach(other));
            // One that is heard is waited for however slow it is: under overload a second attempt would be twice the load.
            let is_lost = async {
                while is_in_reach(group) || !another() {
                    tokio::time::sleep(LOOK).await;
                }
            };
            tokio::select! {
                biased;
                appended = append_to(group, &envelope, end) => match appended {
                    Ok(leaves) => {
                        self.diverted.inc_by(if group.id() == home { 0 } else { leaves.len() as u64 });
                        return Ok((if planted(KnownBug::ReceiptNamesTheHomeLog) { home } else { group.id() }, leaves));
                    }
                    Err(error) if !another() => return Err(error),
                    Err(_) => {}
                },
                () = is_lost, if !left.is_empty() => {}
            }
        }
    }

    /// Without one that is just being started here.
    fn preferred(&self) -> Result<Vec<&Group>, GroupError> {
        let (directory, me) = (self.groups.get(GroupId::Directory)?, self.groups.router().me());
        let layout = self.groups.layout()?;
        let known = self.order.read(directory, |state| {
            Ok(match &layout {
                Some(layout) => state.audit_groups()?.preferred_under(layout, me, &self.region),
                None => (state.audit_groups()?.preferred_by(me, &self.region), 1),
            })
        })?;
        let (mut order, turns) = (known.0.clone(), known.1);
        order[..turns].rotate_left(self.turn.fetch_add(1, Ordering::Relaxed) % turns);
        Ok(order.iter().flat_map(|group| self.groups.get(*group)).collect())
    }
}

async fn append_to(group: &Group, envelope: &Envelope, end: Instant) -> Result<Vec<Hash>, AuditError> {
    match group.propose(envelope, end.saturating_duration_since(Instant::now())).await.map_err(unavailable)? {
        Outcome::Appended(appended) => Ok(appended.leaves),
        other => Err(AuditError::Unavailable(format!("the audit log answered with {}", other.name()))),
    }
}
