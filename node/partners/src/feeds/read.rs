//! Feeds.Read: one page of changes and existing records, and the cursor after it.

use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::known_bugs::injected;
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::records::changes::{ChangeLog, Changes, Gap};
use node_core::runtime::error::ApiError;
use node_core::services::writing::handlers::Reply;
use proto::v1;

use crate::feeds::FeedService;
use crate::feeds::cursor;
use crate::feeds::cursor::{FeedCursor, open, seal, unknown};
use crate::feeds::items::Items;
use crate::feeds::page::CHUNK;

/// If a read examines fewer changes than this and none yields an item, it returns the same cursor. That saves the
/// gateway a write, and does not reveal when a hidden record changed.
const SKIPPED_MAX: usize = 256;

impl FeedService {
    pub(super) async fn read_feed(&self, admitted: &Admitted, request: v1::ReadFeedRequest) -> Reply<v1::FeedPage> {
        let link = self.links.interface_link(admitted, &request.interface).await?;
        if link.declaration.outbound.is_empty() {
            return Err(Invalid::new("interface", "has no outbound data types".into()).into());
        }
        // Catch up first: the cursor may come from a node that is further ahead, and the backfill (the sending of
        // existing records) must include every change that the cursor has passed.
        self.store.catch_up(None, admitted.left()?).await?;
        let (log, records, token) = (ChangeLog(&self.groups), &self.records, request.cursor);
        let (mut items, has_old_key) =
            (Items::new(self, &link, request.page_size)?, cursor::has_old_key(records, &token)?);
        let saved = open::<FeedCursor>(records, &token);
        let is_lost = saved.is_none() && has_old_key;
        let mut position = match &saved {
            Some(saved) if saved.scope.interface == request.interface => saved.clone(),
            None if token.is_empty() || is_lost => FeedCursor::new(log.head().await?, items.scope.clone(), admitted.at),
            _ => return Err(unknown("interface")),
        };
        let mut changes = log.after(position.changes.clone()).await?;
        let resend = match changes.gap.or(is_lost.then_some(Gap::Expired)) {
            Some(Gap::Restored) => "restored",
            Some(Gap::Expired) => "cursor-expired",
            None if position.scope != items.scope => "scope-changed",
            None => "",
        };
        // The page that starts a feed or a resend is empty, so that its cursor can be saved before anything is
        // delivered.
        if !resend.is_empty() {
            position.resend(items.scope.clone(), self.last_narrowed(&link)?, log.time()?.max(admitted.at));
        } else if saved.is_some() && (position.backfill.is_some() || changes.oldest().is_some()) {
            let _turn = self.admission.turn(admitted).await;
            (items.former, items.floor) = (position.former.clone(), position.floor);
            Box::pin(fill(&mut items, &log, &mut changes, &mut position)).await?;
        }
        let oldest = changes.oldest().into_iter().chain(position.backfill.map(|_| position.begun)).min();
        // Forget the former scopes only one page after the backfill has ended, so that a purge during its last page is
        // still reported.
        if oldest.is_none() && saved.as_ref().is_some_and(|saved| saved.backfill.is_none()) {
            position.former.clear();
        }
        let Items { page, items, .. } = items;
        let is_idle = items.is_empty() && oldest.is_none() && page.examined < SKIPPED_MAX;
        let keeps_cursor = is_idle && !has_old_key && saved.as_ref() == Some(&position);
        position.changes = changes.cursor;
        let body = v1::FeedPage {
            cursor: if keeps_cursor { token } else { seal(records, &position)? },
            more: oldest.is_some(),
            lag_ms: oldest.map_or(0, |oldest| admitted.at.since(oldest)),
            backfilling: position.backfill.is_some(),
            resend: resend.into(),
            ..Default::default()
        };
        if items.is_empty() {
            return Ok(Released::without_items(body));
        }
        self.release_outbound(admitted, EventKind::FeedRead, page, v1::FeedPage { items, ..body }).await
    }
}

/// Changes come first, so that a long backfill does not delay a new lookout.
async fn fill(
    items: &mut Items<'_>,
    log: &ChangeLog<'_>,
    changes: &mut Changes,
    position: &mut FeedCursor,
) -> Result<(), ApiError> {
    while !items.page.is_full() {
        let Some(change) = changes.pop().await? else { break };
        items.page.examine().await;
        if injected("feed-skips-first-change") && items.page.examined == 1 {
            continue;
        }
        items.add_change(&change, changes).await?;
    }
    while let Some((dataset, after)) = position.backfill.filter(|_| !items.page.is_full()) {
        let existing = log.existing(dataset, after, CHUNK).await?;
        for record in &existing.rows {
            if items.page.is_full() {
                return Ok(());
            }
            items.page.examine().await;
            items.add_existing(record).await?;
            position.backfill = Some((dataset, Some(record.header.id)));
        }
        if !existing.cut {
            position.backfill_after(Some(dataset));
        }
    }
    Ok(())
}
