//! The logs of all audit groups as one list, newest first, with the criteria and redaction of the audit search.

use model::access::function::Function;
use model::audit::event::EventKind;
use model::audit::leaf::StoredLeaf;
use model::base::error::Invalid;
use model::base::limits::PAGE_BYTES_MAX;
use model::identity::ssn;
use proto::v1 as message;
use tokio::time::Instant;

use crate::audit::{Released, Unreleased};
use crate::gate::Admitted;
use crate::rpcs;
use crate::runtime::error::ApiError;
use crate::services::audit_events::visibility::Redaction;
use crate::services::audit_log::AuditService;
use crate::services::audit_log::search::{SCANNED_MAX, Wanted};
use crate::services::requests::terms::number;
use crate::services::requests::{Call, page_size};
use crate::services::shards::log_reads::{LogFilter, Order};
use crate::services::shards::logs::{Logs, MergedLeaf};

/// The paging position of a log that has not been read yet. It is the largest integer that every JSON parser represents
/// exactly.
const UNREAD: u64 = (1 << 53) - 1;

// A download has the kind and terms of a search, so that the rules on misuse cover it too.
rpcs! { audit_trail_server::AuditTrail for AuditService, |service, admitted, call, it| {
    list as TRAIL: Call::new("audit_trail", EventKind::AuditRead, Function::AuditRead),
        audit [
            "of_user" = it.user.trim().to_string(),
            "of_port" = it.port.clone(),
            "of_session" = it.session.clone(),
            "of_record" = it.record.clone(),
            "of_name" = it.name.trim().to_string(),
            "of_number" = ssn::guarded(it.number.trim()),
            "kinds" = it.kinds.join(", "),
            "verdicts" = it.verdicts.join(", "),
            "since" = it.since.clone(),
            "until" = it.until.clone(),
            "before" = it.before.iter().map(u64::to_string).collect::<Vec<_>>().join(", "),
            "page_size" = number(it.page_size),
            "saved_as" = it.saved_as.clone(),
        ]
        => service.list_trail(admitted, it).await;
} }

impl AuditService {
    async fn list_trail(
        &self,
        admitted: &Admitted,
        request: message::AuditTrailRequest,
    ) -> Result<Released<message::AuditTrailResponse>, ApiError> {
        let size = page_size(request.page_size)?;
        check_download(admitted, &request.saved_as)?;
        let message::AuditTrailRequest {
            user,
            port,
            session,
            record,
            name,
            number,
            kinds,
            verdicts,
            since,
            until,
            before,
            ..
        } = request;
        let criteria = message::SearchAuditRequest {
            user,
            port,
            session,
            record,
            name,
            number,
            kinds,
            verdicts,
            since,
            until,
            ..Default::default()
        };
        let logs = self.shards.current_logs(admitted).await?;
        let mut redaction = self.redactor.redaction(admitted);
        let wanted = self.wanted(&criteria, &mut redaction).await?;
        let mut ranges = logs.within(wanted.since, wanted.until).await?;
        if !before.is_empty() {
            // A log that was added since the first page has nothing older than that page.
            ranges = ranges.into_iter().zip(&before).map(|(all, &before)| all.start..all.end.min(before)).collect();
        }
        let mut reading = logs.read(&wanted.ways, ranges, Order::NewestFirst);
        // Stop at half of the remaining time, so that a slow archive gives a short page instead of a timeout.
        let stop = Instant::now() + admitted.left()? / 2;
        let (mut events, mut partial, mut looked_at, mut bytes) = (Vec::new(), Vec::new(), 0, 0);
        let positions = loop {
            let positions = reading.places();
            // Offer no further page just because a log is unreachable, or paging would not end while it is down. The
            // response names that log in `behind`.
            let Some(leaf) = reading.next().await? else { break Vec::new() };
            if looked_at == SCANNED_MAX || (looked_at > 0 && Instant::now() >= stop) {
                break positions;
            }
            looked_at += 1;
            if !is_wanted(&wanted, &logs, &leaf, &mut redaction).await? {
                continue;
            }
            // Checked after the match, so that a further page is not announced for an event that is hidden.
            if events.len() == size || bytes >= PAGE_BYTES_MAX {
                break positions;
            }
            let MergedLeaf { group, index, stored, .. } = leaf;
            bytes += stored.bytes.len() + stored.payload.as_ref().map_or(0, |payload| payload.ciphertext.len());
            let event = self.event(group, index, &stored, &mut redaction).await?;
            if matches!(EventKind::from_code(&event.kind), Some(EventKind::Query | EventKind::BatchRow))
                && self.lacked_a_group(index, &stored)?
            {
                partial.push(event.receipt.clone());
            }
            events.push(event);
        };
        let lost = Vec::from_iter(logs.groups.iter().map(|group| logs.lost.contains(&group.id())));
        let next = next_positions(positions, &before, &lost);
        let body = message::AuditTrailResponse { events, next, behind: logs.lagging_names(), audit: None, partial };
        let payload = redaction.payload();
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(TRAIL.kind), payload)).await
    }

    fn lacked_a_group(&self, index: u64, stored: &StoredLeaf) -> Result<bool, ApiError> {
        let payload = self.reader.decrypt_event(index, stored)?.1.unwrap_or_default();
        // `as_of` has the log position of each group that was searched. If it is empty, as for a refusal, nothing was
        // searched and so nothing was missed.
        Ok(payload.partial.is_some() || (!payload.as_of.is_empty() && self.shards.was_partial(&payload)?))
    }
}

/// Where each log continues. An unreachable (`lost`) log keeps its position, so that a later page reads it once it
/// answers again.
fn next_positions(mut positions: Vec<u64>, before: &[u64], lost: &[bool]) -> Vec<u64> {
    for (log, (position, &is_lost)) in positions.iter_mut().zip(lost).enumerate() {
        if is_lost {
            *position = before.get(log).copied().unwrap_or(UNREAD);
        }
    }
    positions
}

/// Refuses downloads to an outside agency: it may need written authority for each record that it passes on, and an
/// event can quote any record.
fn check_download(admitted: &Admitted, saved_as: &str) -> Result<(), ApiError> {
    match saved_as {
        "" => Ok(()),
        "csv" | "xlsx" if admitted.authorised.as_ref().is_some_and(|on| on.known.agency.external) => {
            Err(ApiError::only_for("auditors within the department"))
        }
        "csv" | "xlsx" => Ok(()),
        _ => Err(Invalid::new("saved_as", "must be csv or xlsx".into()).into()),
    }
}

async fn is_wanted(
    wanted: &Wanted,
    logs: &Logs,
    leaf: &MergedLeaf,
    redaction: &mut Redaction<'_>,
) -> Result<bool, ApiError> {
    if !wanted.is(leaf.index, &leaf.stored, redaction).await? {
        return Ok(false);
    }
    if wanted.also.is_empty() {
        return Ok(true);
    }
    let filter = LogFilter { sets: wanted.also.clone(), indexes: vec![leaf.index] };
    Ok(!logs.groups[leaf.log].query(&filter).await?.is_empty())
}

#[cfg(test)]
mod tests {
    use super::{UNREAD, next_positions};

    #[test]
    fn a_lost_log_keeps_its_position_but_adds_no_page() {
        let lost = [false, true];
        assert_eq!(next_positions(vec![40, 0], &[], &lost), [40, UNREAD]);
        assert_eq!(next_positions(vec![20, 0], &[40, 17], &lost), [20, 17]);
        assert!(next_positions(Vec::new(), &[20, 17], &lost).is_empty());
    }
}
