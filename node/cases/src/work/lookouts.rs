//! Collects the work items that concern lookouts. There can be millions of lookouts and no index of those that need
//! work, so they are found through their deadlines, pending edits, recent changes and notices.

use std::collections::{BTreeMap, BTreeSet};

use model::base::ids::{GroupId, RecordId, UserId};
use model::base::limits::LIST_LOOKED_AT_MAX;
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::records::life::{Due, NoticeKind};
use node_core::records::notices::Mailboxes;
use node_core::runtime::error::ApiError;
use node_core::runtime::queries::queries;

use super::Scanner;
use super::scan::Memory;
use super::snapshot::{CHANGED_MS, Facts, Item, LAPSING_MS, MARGIN_MS};

/// The number of mailboxes in one query, chosen so that the answer fits a message even if all are full.
const MAILBOXES_AT_A_TIME: usize = 32;
/// Lookouts that are read between two pauses for other tasks.
const READ_AT_A_TIME: usize = 256;
/// The maximum log entries and lookouts that one scan for changes reads in each group.
const ENTRIES_MAX: u64 = 4_096;
const CHANGED_MAX: usize = 1_024;

queries! {
    heavy DueLookouts { by: UnixMillis } -> Vec<Due> = |state, _| state.due(*by, LIST_LOOKED_AT_MAX);
}

impl Scanner {
    pub(super) async fn due_lookouts(&self) -> Result<Vec<Item>, ApiError> {
        let (routing, query) = (self.groups.routing()?, DueLookouts { by: self.now().after(LAPSING_MS + MARGIN_MS) });
        let due = routing.query_all(&query).await?.concat();
        // Use the directory's level: a records replica that is behind shows a lower one, which would hide every edit.
        let holds_edits = self.groups.get(GroupId::Directory)?.machine().level().has(Feature::ApprovedEdits);
        let edited = if holds_edits { self.store.pending_edits(None, LIST_LOOKED_AT_MAX).await? } else { Vec::new() };
        let edited = BTreeSet::from_iter(edited);
        let ids: BTreeSet<RecordId> = due.iter().map(|it| it.id).chain(edited.iter().copied()).collect();
        let mut items = Vec::new();
        for (at, id) in ids.into_iter().enumerate() {
            if at.is_multiple_of(READ_AT_A_TIME) {
                tokio::task::yield_now().await;
            }
            let Some(record) = self.store.watched(id, None)? else { continue };
            let header = &record.header;
            let Some(on_primary) = &header.life.primary else { continue };
            let writers = [header.created.by.clone(), header.life.written.by.clone()];
            let editor = edited.contains(&id).then(|| header.updated.by.clone());
            items.push(Item::new(
                header,
                Facts::Lookout { stage: on_primary.stage, until: on_primary.until, writers, editor },
            ));
        }
        Ok(items)
    }

    /// The lookouts that changed recently, but only since the scanner began to follow changes. Imported lookouts are
    /// left out unless their removal is proposed.
    pub(super) fn changed_lookouts(&self, memory: &mut Memory) -> Result<Vec<Item>, ApiError> {
        let since = self.now().before(CHANGED_MS + MARGIN_MS);
        let is_recent = |item: &&Item| matches!(item.facts, Facts::Changed { at } if at >= since);
        let mut items: BTreeMap<RecordId, Item> =
            memory.last.items.iter().filter(is_recent).map(|item| (item.id, item.clone())).collect();
        let (routing, mut reached) = (self.groups.routing()?, BTreeMap::new());
        for share in routing.shares() {
            let applied = share.group().machine().progress_now().applied;
            let read = memory.applied.get(&share.id()).copied().unwrap_or(applied);
            reached.insert(share.id(), applied);
            if read >= applied {
                continue;
            }
            let above = read.max(applied.saturating_sub(ENTRIES_MAX));
            for id in share.read_watch(|state| state.lookout_changes(above, applied))?.into_keys().take(CHANGED_MAX) {
                let Some(record) = self.store.watched(id, None)? else { continue };
                let header = &record.header;
                if (header.source.is_none() || header.life.proposes_removal()) && items.len() < LIST_LOOKED_AT_MAX {
                    items.insert(id, Item::new(header, Facts::Changed { at: header.updated.at }));
                }
            }
        }
        memory.applied = reached;
        Ok(items.into_values().collect())
    }

    /// A user's unread notices, then the notices of those whom they supervise.
    pub(super) async fn notices(&self, user: &UserId) -> Result<Vec<Item>, ApiError> {
        let mut owners = self.colleagues.supervised_by(user, self.groups.get(GroupId::Directory)?, self.now())?;
        owners.insert(0, user.clone());
        let (routing, mut items) = (self.groups.routing()?, Vec::new());
        for owners in owners.chunks(MAILBOXES_AT_A_TIME) {
            let query = Mailboxes { owners: owners.to_vec() };
            let mut mailboxes = routing.query_all(&query).await?.concat();
            mailboxes.retain(|mailbox| !mailbox.notices.is_empty());
            mailboxes.sort_by_key(|mailbox| mailbox.owner != *user);
            for mailbox in mailboxes {
                if items.len() >= LIST_LOOKED_AT_MAX {
                    return Ok(items);
                }
                let is_own = mailbox.owner == *user;
                for notice in mailbox.notices.iter().filter(|notice| !(is_own && notice.read)) {
                    let Some(record) = self.store.watched(notice.record, None)? else { continue };
                    let needs_history = matches!(notice.kind, NoticeKind::MetBefore | NoticeKind::LookBackIncomplete);
                    let facts = Facts::Notice { number: notice.number, is_own, is_read: notice.read, needs_history };
                    items.push(Item::new(&record.header, facts));
                }
                tokio::task::yield_now().await;
            }
        }
        Ok(items)
    }
}
