//! Delivers the change feed. The cursor moves only past items that the partner has, or that are dead letters.

use std::time::Duration;

use client::{ErrorKind, v1};
use model::access::interface::{DataType, Direction};
use tokio::time::Instant;

use super::{Outlet, POLL_EVERY};
use crate::fault::Fault;
use crate::link::{Link, id_of};
use crate::state::Job;

const CURSOR: &str = "feed";
const PAGE_SIZE: u32 = 1_000;
/// How often the cursor is saved while it advances without items, as it does whenever records outside this feed change.
const SAVE_IDLE_EVERY: Duration = Duration::from_secs(10);

/// How far the feed is delivered, and the lease under which that is saved.
pub struct Position {
    pub epoch: u64,
    cursor: String,
    saved: String,
}

impl Position {
    pub fn of(lease: &v1::InterfaceLease) -> Self {
        let saved = lease.cursors.iter().find(|it| it.name == CURSOR).map(|it| it.value.clone()).unwrap_or_default();
        Self { epoch: lease.epoch, cursor: saved.clone(), saved }
    }

    async fn save(&mut self, link: &Link) -> Result<(), Fault> {
        if self.cursor != self.saved {
            let cursor = Some(v1::InterfaceCursor { name: CURSOR.into(), value: self.cursor.clone() });
            link.client
                .save_cursor(v1::SaveCursorRequest { interface: link.name(), epoch: self.epoch, cursor })
                .await?;
            self.saved.clone_from(&self.cursor);
        }
        Ok(())
    }
}

pub async fn run(link: &Link, position: &mut Position) -> Result<(), Fault> {
    // After a failed save, nothing more is sent until the cluster confirms the lease.
    position.save(link).await?;
    let (mut outlet, mut saved_at) = (Outlet::new(link), Instant::now());
    while link.state.is_running() {
        let request =
            v1::ReadFeedRequest { interface: link.name(), cursor: position.cursor.clone(), page_size: PAGE_SIZE };
        let page = link.client.read_feed(request).await?;
        link.state.current().behind_since = Some(link.gateway.now().saturating_sub(page.lag_ms));
        if !page.resend.is_empty() {
            tracing::warn!(interface = link.state.name, cause = page.resend, "sending all records again");
            link.state.current().counts.resends += 1;
        }
        let mut delivery = Delivery::new(link, &page.items);
        // The page is kept between attempts, because each read is accounted as a disclosure.
        while let Err(fault) = delivery.resume(&mut outlet).await {
            link.back_off(Job::Outbound, fault).await?;
        }
        position.cursor = page.cursor;
        // The first cursor is saved at once. If a crash lost it, the feed would start afresh and miss deletions.
        let is_start = position.saved.is_empty() || !page.resend.is_empty();
        if is_start || !page.items.is_empty() || saved_at.elapsed() >= SAVE_IDLE_EVERY {
            position.save(link).await?;
            saved_at = Instant::now();
        }
        link.state.succeeded(Job::Outbound);
        if !page.more {
            link.state.current().behind_since = None;
            link.state.pause(POLL_EVERY).await;
        }
    }
    position.save(link).await
}

/// Items on their way. A batch that cannot be encoded or is rejected is halved until the items at fault are found.
pub struct Delivery<'a> {
    link: &'a Link,
    /// A stack: the next batch to send is the last.
    batches: Vec<&'a [v1::InterfaceItem]>,
}

impl<'a> Delivery<'a> {
    pub fn new(link: &'a Link, items: &'a [v1::InterfaceItem]) -> Self {
        Self { link, batches: items.chunks(link.format.items_max()).rev().collect() }
    }

    /// Sends what is left.
    pub async fn resume(&mut self, outlet: &mut Outlet<'_>) -> Result<(), Fault> {
        while let Some(&batch) = self.batches.last() {
            let rejection = self.send(outlet, batch).await?;
            if let (Some(reason), [item]) = (&rejection, batch) {
                self.store_dead_letter(item.clone(), reason).await?;
            }
            self.batches.pop();
            if rejection.is_some() && batch.len() > 1 {
                let (first, second) = batch.split_at(batch.len() / 2);
                self.batches.extend([second, first]);
            }
        }
        Ok(())
    }

    /// Sends a batch. Returns the reason if it cannot be encoded or the partner rejects it.
    async fn send(&self, outlet: &mut Outlet<'_>, batch: &[v1::InterfaceItem]) -> Result<Option<String>, Fault> {
        let body = match self.link.format.encode(&self.link.declaration, batch) {
            Ok(body) => body,
            Err(error) => return Ok(Some(error.to_string())),
        };
        let id = id_of(&body);
        match outlet.send(&id, &body, batch.len()).await {
            Err(fault) if fault.is_rejection() => return Ok(Some(fault.to_string())),
            sent => sent?,
        }
        for item in batch {
            if item.r#type == DataType::Sar.code() && item.operation != "delete" {
                self.confirm(item.reference.clone(), id.clone()).await?;
            }
        }
        Ok(None)
    }

    async fn confirm(&self, reference: String, receipt: String) -> Result<(), Fault> {
        match self
            .link
            .client
            .confirm_sar(v1::ConfirmSarRequest { interface: self.link.name(), reference, receipt })
            .await
        {
            Err(error) if matches!(error.kind, ErrorKind::Unavailable | ErrorKind::Internal) => {
                return Err(error.into());
            }
            Err(error) => tracing::warn!(interface = self.link.state.name, %error, "a SAR's receipt was not recorded"),
            Ok(_) => {}
        }
        Ok(())
    }

    async fn store_dead_letter(&self, mut item: v1::InterfaceItem, reason: &str) -> Result<(), Fault> {
        // The dead letter needs no data, because a replay reads the record again.
        item.data.clear();
        let letter = v1::DeadLetter { id: id_of(item.id.as_bytes()), items: vec![item], ..Default::default() };
        Ok(self.link.dead_letter(Direction::Outbound, reason, letter).await?)
    }
}
