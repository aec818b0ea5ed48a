//! How much of the directory and the records a node has seen, so that another node can be made to see no less.

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::join_all;
use model::base::ids::GroupId;
use serde::{Deserialize, Serialize};

use crate::group::Group;
use crate::groups::Groups;

/// Log indexes of the groups that a check reads.
#[doc(hidden)]
#[derive(Clone, Serialize, Deserialize)]
pub struct SeenIndexes(Vec<Seen>);

#[derive(Clone, Copy, Serialize, Deserialize)]
struct Seen {
    group: GroupId,
    /// Covers the changes to the watch set in the node's own copy.
    watched: u64,
    /// Covers every row that the node has written or read.
    rows: u64,
}

impl Group {
    fn seen_indexes(&self) -> Seen {
        let (machine, applied) = (self.machine(), self.applied_now());
        let head = machine.serving_mirror().map_or_else(|| machine.watch_head(), |mirror| mirror.journal.head());
        let rows = applied.max(self.upstream().written.load(Ordering::Relaxed));
        Seen { group: self.id(), watched: head.unwrap_or(applied), rows }
    }

    /// The index that this copy must apply before it has seen as much. None if it already has.
    fn index_lacked(&self, seen: &Seen) -> Option<u64> {
        // A mirror's queries go to a replica that has applied `written`.
        let has_rows = self.is_mirror() && self.upstream().written.load(Ordering::Relaxed) >= seen.rows;
        Some(if has_rows { seen.watched } else { seen.watched.max(seen.rows) })
            .filter(|index| self.applied_now() < *index)
    }
}

impl Groups {
    pub(super) fn seen_indexes(&self) -> SeenIndexes {
        let read = self.in_use().filter(|group| !matches!(group.id(), GroupId::Audit(_)));
        SeenIndexes(read.map(Group::seen_indexes).collect())
    }

    pub(super) fn seen_of_directory(&self) -> SeenIndexes {
        SeenIndexes(self.get(GroupId::Directory).into_iter().map(Group::seen_indexes).collect())
    }

    /// Makes this node's queries include the records that a core node has seen. Returns the indexes of the watch sets
    /// that this node has yet to receive, if any.
    pub(super) fn adopt_indexes(&self, SeenIndexes(mut all): SeenIndexes) -> Option<SeenIndexes> {
        all.retain(|seen| seen.group.is_records());
        for seen in &all {
            if let Some(mirror) = self.get(seen.group).ok().filter(|group| group.is_mirror()) {
                mirror.upstream().written.fetch_max(seen.rows, Ordering::Relaxed);
            }
        }
        all.retain(|seen| !self.get(seen.group).is_ok_and(|group| group.index_lacked(seen).is_none()));
        (!all.is_empty()).then_some(SeenIndexes(all))
    }

    /// Waits until this node has seen as much. Returns false if that takes longer than `wait`.
    #[doc(hidden)]
    pub async fn catch_up_with(&self, indexes: &SeenIndexes, wait: Duration) -> bool {
        let mut waits = Vec::new();
        for seen in &indexes.0 {
            let Ok(group) = self.get(seen.group) else { return false };
            let Some(index) = group.index_lacked(seen) else { continue };
            if group.is_mirror() {
                group.upstream().request_pull();
            }
            waits.push(group.applied(index, wait));
        }
        join_all(waits).await.iter().all(Result::is_ok)
    }
}
