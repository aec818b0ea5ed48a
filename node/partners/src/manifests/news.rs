//! Follows the changes to lookouts and travel documents group by group, so that one group cannot hold up the others.
//!
//! A group can fail between a change and the next read of its log. This node's copy of its watch set still shows that
//! something has changed, which is reported as a gap.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use model::base::ids::{GroupId, SlotId};
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::PAGE_MAX;
use model::cluster::slots::SlotSet;
use model::records::record::{RecordKind, StoredRecord};
use model::storage::tables::WATCH_HEAD;
use node_core::records::changes::{ChangeCursor, Changes};
use node_core::runtime::error::Result;
use node_core::services::shards::reach::{is_up, out_of_reach};
use raft::groups::Groups;
use raft::routing::{Routing, Share};
use tokio::time::{Instant, timeout};

use crate::manifests::reach::GROUP_WAIT;

/// How often a log is read while only other records change, so that few entries are left to read when a lookout
/// changes.
const IDLE_READ_INTERVAL: Duration = Duration::from_secs(5);
/// If one poll finds more changed lookouts or more pages of changes than this, all travellers are screened again.
const LOOKOUTS_MAX: usize = 32;
const PAGES_MAX: usize = 8;

/// What this node's copy of a group shows.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Local {
    /// The log index of the last change to the watch set. A cluster without mirrors does not store that index, so the
    /// last applied index is used instead.
    watch_head: u64,
    slots: SlotSet,
}

/// How far one group has been followed.
#[derive(Default)]
struct Followed {
    /// The state whose changes have been reported.
    reported: Option<Local>,
    /// The applied index at the last read, and its time.
    read: Option<(u64, Instant)>,
    failing_since: Option<Instant>,
}

/// A position in the change logs, kept in memory.
pub(crate) struct ChangeReader {
    cursor: ChangeCursor,
    /// The slots for which the cursor is valid.
    known: SlotSet,
    groups: BTreeMap<GroupId, Followed>,
}

impl ChangeReader {
    /// Its first poll reports a gap.
    pub fn new(groups: &Groups) -> Self {
        Self { cursor: ChangeCursor::start(groups), known: SlotSet::default(), groups: BTreeMap::new() }
    }

    /// The records that changed since the last poll, or None if not all are known: all travellers must be screened again
    /// then. In both cases, this node's watch set already contains the changes, so a search that follows sees them.
    pub async fn poll(&mut self, routing: &Arc<Routing>) -> Result<Option<Vec<StoredRecord>>> {
        let (mut due, begun) = (Vec::new(), Instant::now());
        for share in routing.shares() {
            let (head, applied) = share.group().read(|it| Ok((WATCH_HEAD.get(it.0, &())?, it.position()?.index())))?;
            let local = Local { watch_head: head.unwrap_or(applied), slots: share.slots() };
            let is_up_to_date = self.groups.get(&share.id()).is_some_and(|group| {
                group.reported == Some(local)
                    && group.read.is_some_and(|(index, at)| index == applied || at.elapsed() < IDLE_READ_INTERVAL)
            });
            if !is_up_to_date {
                due.push((share, local, applied));
            }
        }
        let reads = Vec::from_iter(due.iter().map(|(share, ..)| self.read_in_time(routing, share)));
        let answers = join_all(reads).await;
        let (mut records, mut has_gap) = (Vec::new(), false);
        for ((share, local, applied), answer) in due.into_iter().zip(answers) {
            let group = self.groups.entry(share.id()).or_default();
            let is_in_group = |slot: &SlotId| local.slots.contains(*slot);
            match answer {
                Ok((cursor, changed)) => {
                    *group = Followed { reported: Some(local), read: Some((applied, begun)), failing_since: None };
                    self.cursor.take_slots(&cursor, local.slots);
                    self.known = self.known.iter().chain(local.slots.iter()).collect();
                    has_gap |= changed.is_none();
                    records.extend(changed.into_iter().flatten());
                }
                Err(error) => {
                    if group.failing_since.is_none() {
                        tracing::warn!(%error, group = %share.id(), "cannot read a change log for manifests; retrying");
                    }
                    // An election or a slot move does not justify screening all travellers.
                    let is_lasting = group.failing_since.get_or_insert(begun).elapsed() >= GROUP_WAIT;
                    if is_lasting && group.reported != Some(local) {
                        (group.reported, group.read, has_gap) = (Some(local), None, true);
                        self.known = self.known.iter().filter(|slot| !is_in_group(slot)).collect();
                    }
                }
            }
        }
        if planted(KnownBug::WatchNeedsEveryGroup)
            && let Some(share) = routing.shares().find(|share| !is_up(share.group()))
        {
            return Err(out_of_reach(share.id()));
        }
        let lookouts = records.iter().filter(|record| record.header.kind == RecordKind::Lookout).count();
        Ok((!has_gap && lookouts <= LOOKOUTS_MAX).then_some(records))
    }

    async fn read_in_time(
        &self,
        routing: &Arc<Routing>,
        share: &Share,
    ) -> Result<(ChangeCursor, Option<Vec<StoredRecord>>)> {
        if !is_up(share.group()) {
            return Err(out_of_reach(share.id()));
        }
        let read = async {
            let head = self.cursor.at_head_of(share).await?;
            let is_known = share.slots().iter().all(|slot| self.known.contains(slot));
            let changed = if is_known { self.read_up_to(routing, &head).await? } else { None };
            // The replica that answered may be ahead of the mirror that will be searched.
            if changed.as_ref().is_none_or(|records| !records.is_empty()) {
                share.group().linearize(GROUP_WAIT).await?;
            }
            Ok((head, changed))
        };
        timeout(GROUP_WAIT, Box::pin(read)).await.unwrap_or_else(|_| Err(out_of_reach(share.id())))
    }

    /// The records that changed between the cursor and `head`. None after a gap, or if they exceed `PAGES_MAX` pages.
    async fn read_up_to(&self, routing: &Arc<Routing>, head: &ChangeCursor) -> Result<Option<Vec<StoredRecord>>> {
        let (mut cursor, mut records) = (self.cursor.clone(), Vec::new());
        for _ in 0..PAGES_MAX {
            let page = Changes::between(routing.clone(), cursor, head.clone()).await?.watched(PAGE_MAX).await?;
            records.extend(page.records);
            if !page.more {
                return Ok((!page.gap).then_some(records));
            }
            cursor = page.cursor;
            tokio::task::yield_now().await;
        }
        Ok(None)
    }
}
