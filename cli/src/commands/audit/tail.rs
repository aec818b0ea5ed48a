//! `audit tail`: the newest events, and those that follow.

use model::access::function::Function;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use cli_base::error::CliError;
use client::{Client, v1};
use model::base::ids::GroupId;
use model::base::limits::PAGE_MAX;

use super::{group_of_event, groups};
use crate::context::Globals;
use crate::view::event::Event;

const POLL: Duration = Duration::from_millis(500);

/// Flags of `audit tail`.
#[derive(Debug, clap::Args)]
#[command(
    after_help = "JSON: one event per line. Reading the audit log is itself audited; events caused by --follow are not shown."
)]
pub struct Args {
    /// Only this audit group [default: all].
    #[arg(long)]
    pub group: Option<GroupId>,
    /// Number of recent events to show.
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=PAGE_MAX as i64))]
    pub limit: u32,
    /// Just the event of this receipt.
    #[arg(long, conflicts_with_all = ["limit", "follow"])]
    pub receipt: Option<String>,
    /// Stream new events until interrupted.
    #[arg(long)]
    pub follow: bool,
}

/// Prints events.
pub async fn run(globals: &Globals, args: Args) -> Result<(), CliError> {
    let Args { group, limit, receipt, follow } = args;
    let client = globals.client_for(Function::AuditRead)?;
    if let Some(receipt) = receipt {
        let group = group_of_event(&client, group, None).await?;
        let message = v1::ReadAuditRequest { group, from: None, limit: 1, receipt: receipt.clone() };
        return show(globals, only_event(client.read_audit(message).await?.events, &receipt)?);
    }
    let (mut cursors, mut own_receipts, mut newest) = (BTreeMap::new(), OwnReceipts::new(), Vec::new());
    for group in groups(&client, group).await? {
        let mut keep = |event| {
            newest.push(event);
            Ok(())
        };
        let message = v1::ReadAuditRequest { group: group.to_string(), from: None, limit, receipt: String::new() };
        let mut cursor = LogCursor::new(client.read_audit(message).await?, &mut own_receipts, &mut keep)?;
        cursor.catch_up(&client, group, &mut own_receipts, &mut keep).await?;
        cursors.insert(group, cursor);
    }
    newest.sort_by(|one, other| one.recorded_at.cmp(&other.recorded_at));
    newest.split_off(newest.len().saturating_sub(limit as usize)).into_iter().try_for_each(|it| show(globals, it))?;
    if !follow {
        return Ok(());
    }
    loop {
        tokio::time::sleep(POLL).await;
        // Reading creates an event and fetching sizes does not. So that an idle log stays idle, read only when it has
        // grown by more than our own reads.
        for group in groups(&client, group).await? {
            let checkpoint = v1::CheckpointRequest { group: group.to_string(), ..Default::default() };
            let newest = client.checkpoint(checkpoint).await?;
            cursors.entry(group).or_default().size = newest.first + newest.size;
        }
        if cursors.values().map(|it| it.size.saturating_sub(it.next)).sum::<u64>() > own_receipts.len() as u64 {
            for (group, cursor) in &mut cursors {
                cursor.catch_up(&client, *group, &mut own_receipts, &mut |event| show(globals, event)).await?;
            }
        }
    }
}

fn show(globals: &Globals, event: v1::AuditEvent) -> Result<(), CliError> {
    globals.output.show(&Event::from(event), Event::to_text)
}

/// The event of a receipt, checked against that receipt.
fn only_event(events: Vec<v1::AuditEvent>, receipt: &str) -> Result<v1::AuditEvent, CliError> {
    match <[v1::AuditEvent; 1]>::try_from(events) {
        Ok([event]) if event.receipt.eq_ignore_ascii_case(receipt.trim()) => Ok(event),
        Ok([event]) => {
            let text = format!("requested the event of receipt {receipt}, but received that of {}", event.receipt);
            Err(CliError::Verification(text))
        }
        Err(events) => {
            let text = format!("requested the event of receipt {receipt}, but received {} events", events.len());
            Err(CliError::Verification(text))
        }
    }
}

/// How far a log was read.
#[derive(Default)]
struct LogCursor {
    next: u64,
    /// The size of the log at the last poll.
    size: u64,
}

/// Receipts of our own reads whose events have not been seen yet, in any log.
type OwnReceipts = BTreeSet<String>;

type Show<'a> = dyn FnMut(v1::AuditEvent) -> Result<(), CliError> + 'a;

impl LogCursor {
    /// Starts at the first event of the page, and shows that page.
    fn new(page: v1::ReadAuditResponse, own_receipts: &mut OwnReceipts, show: &mut Show<'_>) -> Result<Self, CliError> {
        let next = page.events.first().map_or(page.size, |event| event.index);
        let mut cursor = Self { next, size: page.size };
        cursor.page(page, own_receipts, show)?;
        Ok(cursor)
    }

    /// Reads up to the size; a page may be shorter than requested.
    async fn catch_up(
        &mut self,
        client: &Client,
        group: GroupId,
        own_receipts: &mut OwnReceipts,
        show: &mut Show<'_>,
    ) -> Result<(), CliError> {
        while self.next < self.size {
            let limit = u32::try_from((self.size - self.next).min(PAGE_MAX as u64)).unwrap_or(u32::MAX);
            let (group, from) = (group.to_string(), Some(self.next));
            let message = v1::ReadAuditRequest { group, from, limit, receipt: String::new() };
            self.page(client.read_audit(message).await?, own_receipts, show)?;
        }
        Ok(())
    }

    /// Shows the events of a page up to the log size of the last poll. Later events are left for the next poll.
    fn page(
        &mut self,
        page: v1::ReadAuditResponse,
        own_receipts: &mut OwnReceipts,
        show: &mut Show<'_>,
    ) -> Result<(), CliError> {
        own_receipts.extend(page.audit.map(|audit| audit.receipt));
        let start = self.next;
        for event in page.events {
            if self.next >= self.size {
                break;
            }
            if event.index != self.next {
                let text = format!("expected event {}, but got event {}", self.next, event.index);
                return Err(CliError::Verification(text));
            }
            self.next += 1;
            if !own_receipts.remove(&event.receipt) {
                show(event)?;
            }
        }
        if self.next == start && start < self.size {
            let text = format!("the log has {} events but returned none from {start}", self.size);
            return Err(CliError::Verification(text));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(indices: std::ops::Range<u64>, size: u64, own: &str) -> v1::ReadAuditResponse {
        let event = |index: u64| v1::AuditEvent { index, receipt: format!("r{index}"), ..Default::default() };
        let audit = Some(v1::AuditRef { receipt: own.into(), ..Default::default() });
        v1::ReadAuditResponse { events: indices.map(event).collect(), size, audit }
    }

    #[test]
    fn short_pages_are_read_to_the_end_and_own_reads_are_not_shown() {
        let (mut shown, own) = (Vec::new(), &mut OwnReceipts::new());
        let mut show = |event: v1::AuditEvent| {
            shown.push(event.index);
            Ok(())
        };
        let mut cursor = LogCursor::new(page(5..7, 10, "r10"), own, &mut show).expect("reads");
        assert_eq!((cursor.next, cursor.size), (7, 10));
        cursor.page(page(7..8, 11, "r11"), own, &mut show).expect("reads");
        // The log has grown, and events after the start of the command are not wanted.
        cursor.page(page(8..12, 12, "r12"), own, &mut show).expect("reads");
        assert_eq!((cursor.next, own.len()), (10, 3));
        cursor.size = 14;
        cursor.page(page(10..14, 14, "r14"), own, &mut show).expect("reads");
        assert_eq!(own.len(), 1);
        assert!(cursor.page(page(14..14, 15, "r15"), own, &mut show).is_ok(), "no event was expected");
        cursor.size = 16;
        assert!(
            cursor.page(page(14..14, 16, "r16"), own, &mut show).is_err(),
            "an empty page would be requested endlessly"
        );
        assert!(cursor.page(page(15..16, 16, "r17"), own, &mut show).is_err(), "the page skips an event");
        assert_eq!(shown, [5, 6, 7, 8, 9, 13]);
        assert!(LogCursor::new(page(0..0, 0, "r0"), own, &mut |_| Ok(())).is_ok_and(|cursor| cursor.next == 0));
    }

    #[test]
    fn an_event_with_another_receipt_is_rejected() {
        let events = |indices| page(indices, 9, "").events;
        assert_eq!(only_event(events(3..4), "R3").expect("the receipt matches").index, 3);
        for (indices, receipt) in [(3..4, "r4"), (3..5, "r3"), (3..3, "r3")] {
            let error = only_event(events(indices), receipt).expect_err("the receipt differs");
            assert_eq!(error.exit(), cli_base::error::Exit::VerificationFailed);
        }
    }
}
