//! The logs of all audit groups as one list, newest first, with the criteria and redaction of the audit search.

use model::access::function::Function;
use model::audit::event::{EventKind, EventPayload};
use model::base::error::Invalid;
use model::base::limits::PAGE_BYTES_MAX;
use model::identity::ssn;
use proto::v1 as message;
use tokio::time::Instant;

use crate::audit::{Released, Unreleased};
use crate::gate::Admitted;
use crate::rpcs;
use crate::runtime::error::ApiError;
use crate::services::audit_log::AuditService;
use crate::services::audit_log::reads::{LogFilter, Order};
use crate::services::audit_log::search::{LOOKED_AT_MAX, Wanted};
use crate::services::audit_log::visibility::Redaction;
use crate::services::requests::terms::number;
use crate::services::requests::{Call, page_size};
use crate::services::shards::logs::{Logs, MergedLeaf};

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
        let mut among = logs.within(wanted.since, wanted.until).await?;
        if !before.is_empty() {
            // A log that was added since the first page has nothing older than that page.
            among = among.into_iter().zip(before).map(|(all, before)| all.start..all.end.min(before)).collect();
        }
        let mut reading = logs.read(&wanted.ways, among, Order::NewestFirst);
        // A slow archive gives a short page instead of none.
        let stop = Instant::now() + admitted.left()? / 2;
        let (mut events, mut looked_at, mut bytes) = (Vec::new(), 0, 0);
        let next = loop {
            let places = reading.places();
            let Some(leaf) = reading.next().await? else { break Vec::new() };
            if looked_at == LOOKED_AT_MAX || (looked_at > 0 && Instant::now() >= stop) {
                break places;
            }
            looked_at += 1;
            if !is_wanted(&wanted, &logs, &leaf, &mut redaction).await? {
                continue;
            }
            // Checked after the match, so that a further page is not announced for an event that is hidden.
            if events.len() == size || bytes >= PAGE_BYTES_MAX {
                break places;
            }
            let MergedLeaf { group, index, stored, .. } = leaf;
            bytes += stored.bytes.len() + stored.payload.as_ref().map_or(0, |payload| payload.ciphertext.len());
            events.push(self.event((group, index), &stored, &mut redaction).await?);
        };
        let body = message::AuditTrailResponse { events, next, behind: logs.told_behind(), audit: None };
        let payload = EventPayload { results: redaction.told(), ..admitted.payload() };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(TRAIL.kind), payload)).await
    }
}

/// An outside agency may need written authority for each record that it passes on, and events quote any record.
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
