//! Reads the other groups' progress with messages to and from a group that is being rebuilt. A lane is the ordered
//! stream of messages from one sender to one receiver.

use std::collections::{BTreeMap, BTreeSet};

use model::base::ids::GroupId;
use model::cluster::outbox::Lane;
use model::cluster::recovery::Recovery;
use model::cluster::scale::Holdings;
use model::cluster::slots::SlotSet;
use model::command::later::Later;
use model::command::recovery::rebuild::{Sent, Surroundings, leads_to, owned};
use model::command::recovery::recoveries;
use model::storage::tables::{CURSORS, FLOORS, POSTED};

use super::{DEADLINE, Recoverer, propose, unfit};
use crate::runtime::error::Result;
use crate::runtime::queries::queries;

/// The lanes that one query examines.
const PAGE: usize = 4_096;

/// Some lanes, and the lane to continue after.
pub type LanePage<T> = (Vec<(Lane, T)>, Option<Lane>);

fn next_after(rows: &[(Lane, u64)]) -> Option<Lane> {
    rows.get(PAGE - 1).map(|(lane, _)| *lane)
}

queries! {
    /// The cursors of the lanes from some slots.
    heavy RecoveryCursors { slots: SlotSet, after: Option<Lane> } -> LanePage<u64> = |state, _| {
        let rest = CURSORS.scan(state.0).after(after.map(|lane| (lane.to, lane.from)));
        let mut rows = rest.rows(PAGE, |(to, from), cursor| (Lane { from, to }, cursor))?;
        let next = next_after(&rows);
        rows.retain(|(lane, _)| slots.contains(lane.from));
        Ok((rows, next))
    };
    /// The lanes to a group and its slots.
    heavy RecoverySent { group: GroupId, slots: SlotSet, after: Option<Lane> } -> LanePage<Sent> = |state, _| {
        let rows = POSTED.scan(state.0).after(*after).rows(PAGE, |lane, posted| (lane, posted))?;
        let mut sent = Vec::new();
        for (lane, posted) in rows.iter().filter(|(lane, _)| leads_to(*lane, *group, slots)) {
            sent.push((*lane, Sent::of(state.0, *lane, *posted)?));
        }
        Ok((sent, next_after(&rows)))
    };
}

impl Recoverer {
    /// Makes the other groups refuse the messages of the old log, and returns those groups. A group whose own recovery
    /// was ordered later is left out, because that recovery waits for this one.
    pub(super) async fn cut_off_old_log(&self, recovery: &Recovery) -> Result<BTreeSet<GroupId>> {
        let (id, directory) = (recovery.plan.group, self.directory()?);
        directory.linearize(DEADLINE).await?;
        let mut others = BTreeSet::from_iter(self.groups.routing()?.shares().map(|share| share.id()));
        others.extend(directory.read(|state| state.audit_groups())?.all());
        for other in directory.read(|state| recoveries(state.0))? {
            if other.first > recovery.first && !other.is_open {
                others.remove(&other.plan.group);
            }
        }
        others.remove(&id);
        for other in &others {
            let group = self.groups.get(*other)?;
            let raised = propose(group, Later::RaiseSenderFloor((id, recovery.first)).into()).await;
            raised.map_err(|error| unfit(format!("waiting for {other} to return or to be recovered: {error}")))?;
            group.linearize(DEADLINE).await?;
        }
        Ok(others)
    }

    /// Reads the lane cursors of the directory and of the other groups.
    pub(super) async fn surroundings(
        &self,
        group: GroupId,
        holdings: Holdings,
        mut queried: BTreeSet<GroupId>,
    ) -> Result<Surroundings> {
        let (slots, directory) = (owned(&holdings, group), self.directory()?);
        let (mut cursors, mut sent) = (BTreeMap::<Lane, u64>::new(), BTreeMap::<Lane, Sent>::new());
        queried.insert(GroupId::Directory);
        for id in &queried {
            let other = self.groups.get(*id)?;
            other.linearize(DEADLINE).await?;
            let mut next = Some(None);
            while let Some(after) = next {
                let (page, rest) = other.query(&RecoveryCursors { slots, after }).await?;
                for (lane, cursor) in page {
                    cursors.entry(lane).and_modify(|known| *known = cursor.max(*known)).or_insert(cursor);
                }
                next = rest.map(Some);
            }
            next = Some(None);
            while let Some(after) = next {
                let (page, rest) = other.query(&RecoverySent { group, slots, after }).await?;
                for (lane, found) in page {
                    sent.entry(lane).and_modify(|known| *known = known.and(found)).or_insert(found);
                }
                next = rest.map(Some);
            }
        }
        // Read the floors after the directory's cursors: a message that a cursor has passed is not delivered again, so
        // any floor that it set must be included here.
        directory.linearize(DEADLINE).await?;
        let (level, floors, recovered) = directory.read(|state| {
            let floors = FLOORS.scan(state.0).rows(usize::MAX, |party, epoch| (party, epoch))?;
            Ok((state.level()?, floors, recoveries(state.0)?))
        })?;
        let recovered = recovered.into_iter().map(|it| (it.plan.group, it.first)).collect();
        Ok(Surroundings { level, holdings, floors, recovered, asked: queried, cursors, sent })
    }
}
