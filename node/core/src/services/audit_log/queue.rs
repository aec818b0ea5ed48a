//! The auditors' queue of findings: its collections, and the calls that list it and mark a finding as reviewed.
//!
//! Findings are stored unredacted and are redacted for each reader. A reader never gets the findings about themselves.

use model::access::function::Function;
use model::audit::event::EventKind;
use model::audit::misuse::Rule;
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::{GroupId, RecordId, UserId, check_code};
use model::base::limits::{COMMENT_CHARS_MAX, PAGE_MAX};
use model::base::text::text;
use model::base::time::UnixMillis;
use model::identity::ssn;
use prost::Message;
use proto::v1 as message;

use crate::audit::{Receipt, Unreleased};
use crate::gate::Admitted;
use crate::records::entries::{Batch, Collection, Entry, Expect, Span};
use crate::rpcs;
use crate::runtime::error::ApiError;
use crate::services::audit_events::visibility::Redaction;
use crate::services::audit_log::AuditService;
use crate::services::audit_log::evidence::unless_damaged;
use crate::services::audit_log::findings::is_shown;
use crate::services::audit_log::scan::stored_cursor;
use crate::services::requests::{Call, page_size};
use crate::services::shards::log_reads::LogLeaf;
use crate::services::shards::logs::Logs;
use crate::services::writing::handlers::Reply;

/// How long a reviewed finding is kept. It is also the lifetime of the open findings that expire; see [`expiry`].
const KEPT_MS: u64 = 90 * 24 * 60 * 60 * 1_000;
/// Entries per read.
const ROWS: usize = 256;

fn collection(name: &str) -> Collection {
    Collection::new(RecordId::of_object("audit", "findings"), name)
}

/// The findings that await review, oldest first. The scan for misuse pauses while this collection is full.
pub(super) fn open() -> Collection {
    collection("open").limited(20_000, 32 << 20)
}

/// When an open finding expires. Only findings of the `returning` rule do, because their record may be purged or hidden
/// from every auditor.
pub(super) fn expiry(finding: &message::Finding, now: UnixMillis) -> Option<UnixMillis> {
    (finding.rule == Rule::Returning.code()).then(|| now.after(KEPT_MS))
}

/// The reviewed findings, under the same keys.
pub(super) fn reviewed() -> Collection {
    collection("reviewed").limited(200_000, 256 << 20)
}

/// Holds the position of the scan.
pub fn scan_state() -> Collection {
    collection("scan")
}

// To other readers of the log, the events of both calls look alike: neither reveals that there is a finding.
rpcs! { finding_queue_server::FindingQueue for AuditService, |service, admitted, call, it| {
    list as LIST: Call::new("finding_list", EventKind::FindingsRead, Function::FindingsRead),
        audit ["queue" = "findings".to_string()]
        => service.list_findings(admitted, it).await;
    review as REVIEW: Call::new("finding_review", EventKind::FindingsRead, Function::FindingsRead),
        audit ["queue" = "findings".to_string(), "finding" = it.id.clone(), "note" = ssn::guarded_text(it.note.trim())]
        => service.review_finding(admitted, it).await;
} }

impl AuditService {
    async fn list_findings(
        &self,
        admitted: &Admitted,
        request: message::ListFindingsRequest,
    ) -> Reply<message::ListFindingsResponse> {
        let size = if request.count_only { PAGE_MAX } else { page_size(request.page_size)? };
        if !request.page_token.is_empty() {
            check_code("page_token", &request.page_token)?;
        }
        self.entries.catch_up(open(), admitted.left()?).await?;
        let (of, mut redaction) =
            (if request.reviewed { reviewed() } else { open() }, self.redactor.redaction(admitted));
        let mut findings = self.known_findings(admitted, of, request.page_token, size + 1, &mut redaction).await?;
        let has_more = findings.len() > size;
        findings.truncate(size);
        let scanned_until = stored_cursor(&self.entries).await?.map(|it| it.complete_until.rfc3339_seconds());
        let mut body = message::ListFindingsResponse {
            count: findings.len() as u32,
            next_page_token: findings.last().filter(|_| has_more).map(|last| last.id.clone()).unwrap_or_default(),
            scanned_until: scanned_until.unwrap_or_default(),
            ..Default::default()
        };
        if !request.count_only {
            let logs = self.shards.current_logs(admitted).await?;
            for queued in &mut findings {
                self.redact_queued(admitted, queued, &logs, &mut redaction).await?;
            }
            (body.findings, body.behind) = (findings, logs.lagging_names());
        }
        self.requests
            .release(admitted, Unreleased::new(body, None, admitted.event(LIST.kind), admitted.payload()))
            .await
    }

    /// The newest findings after the key `after`, limited to those that the caller may know of and not yet redacted. It
    /// reads on until it has `limit` of them, because a short page would reveal that others were left out.
    async fn known_findings(
        &self,
        admitted: &Admitted,
        of: Collection,
        mut after: String,
        limit: usize,
        redaction: &mut Redaction<'_>,
    ) -> Result<Vec<message::QueuedFinding>, ApiError> {
        let mut found = Vec::new();
        loop {
            admitted.left()?;
            let last = Some(after.as_str()).filter(|key| !key.is_empty());
            let page = self.entries.list(of, Span { after: last, reversed: true, ..Span::new("", ROWS) }).await?;
            for entry in page.rows {
                found.extend(self.known_finding(admitted, &entry, redaction).await?);
                if found.len() == limit {
                    return Ok(found);
                }
                after = entry.key;
            }
            if !page.cut {
                return Ok(found);
            }
        }
    }

    async fn known_finding(
        &self,
        admitted: &Admitted,
        entry: &Entry,
        redaction: &mut Redaction<'_>,
    ) -> Result<Option<message::QueuedFinding>, ApiError> {
        let queued: message::QueuedFinding = entry.message()?;
        let Some(finding) = &queued.finding else { return Ok(None) };
        let profile = match UserId::new(&finding.user) {
            Ok(user) => self.groups.get(GroupId::Directory)?.read(|state| state.profile(&user))?,
            Err(_) => None,
        };
        // Findings about a purged account must remain reviewable.
        let is_operator = admitted.authorised.as_ref().is_none_or(|on| on.known.agency.operator);
        let is_known =
            profile.map_or(is_operator, |it| is_shown(admitted, &it)) && redaction.may_know_of(finding).await?;
        Ok(is_known.then_some(queued))
    }

    async fn redact_queued(
        &self,
        admitted: &Admitted,
        queued: &mut message::QueuedFinding,
        logs: &Logs,
        redaction: &mut Redaction<'_>,
    ) -> Result<(), ApiError> {
        let Some(finding) = &mut queued.finding else { return Ok(()) };
        let (log, query) = (self.audit_group(&finding.group)?, LogLeaf { index: finding.index });
        let stored = if logs.lost.contains(&log.id()) { None } else { log.query(&query).await? };
        // After a restore, another event may have that index.
        let stored = stored.filter(|it| Receipt(it.hash()).to_string() == finding.receipt);
        let decrypted =
            stored.map(|it| unless_damaged(self.reader.decrypt_event(query.index, &it))).transpose()?.flatten();
        let event = decrypted.as_ref().and_then(|(leaf, payload)| Some((&leaf.header, payload.as_ref()?)));
        // The reviewer's note may quote what was redacted for this reader, so it is removed too.
        if redaction.redact_finding(finding, event).await? && queued.reviewed_by != admitted.caller.user.as_str() {
            queued.note.clear();
        }
        Ok(())
    }

    async fn review_finding(
        &self,
        admitted: &Admitted,
        request: message::ReviewFindingRequest,
    ) -> Reply<message::ReviewFindingResponse> {
        let (id, note, reviewer) = (request.id.as_str(), request.note.trim(), admitted.caller.user.as_str());
        check_code("id", id)?;
        text("note", note, COMMENT_CHARS_MAX, true)?;
        self.entries.catch_up(open(), admitted.left()?).await?;
        let entry = match self.entries.get(open(), id).await? {
            Some(entry) => Some(entry),
            None => self.entries.get(reviewed(), id).await?,
        };
        let unknown = || Invalid::new("id", "is not a finding in your queue".into());
        let (entry, mut redaction) = (entry.ok_or_else(unknown)?, self.redactor.redaction(admitted));
        let mut queued = self.known_finding(admitted, &entry, &mut redaction).await?.ok_or_else(unknown)?;
        let (note, mut batch) = (ssn::guarded_text(note), Batch::default());
        if queued.reviewed_by.is_empty() {
            (queued.reviewed_by, queued.reviewed_at, queued.note) =
                (reviewer.into(), admitted.at.rfc3339_seconds(), note);
            batch.delete(open(), id, Expect::Version(entry.version));
            batch.put(reviewed(), id, Expect::Any, queued.encode_to_vec(), Some(admitted.at.after(KEPT_MS)));
        } else if queued.reviewed_by != reviewer || queued.note != note {
            let reason = format!("{} has already reviewed this finding", queued.reviewed_by);
            return Err(Refusal::new(RefusalCode::WrongState, reason).into());
        }
        // Record the audit event before the write, so that every review has one. Attaching the event to the write would
        // mark it as a change in the audit log, which would reveal that there is a finding.
        let (body, event) = (message::ReviewFindingResponse::default(), admitted.event(REVIEW.kind));
        let released = self.requests.release(admitted, Unreleased::new(body, None, event, admitted.payload())).await?;
        if !batch.is_empty() {
            self.writer.write_entries(admitted, batch).await?;
        }
        Ok(released)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_findings_of_the_returning_rule_expire_unreviewed() {
        let of = |rule: &str| expiry(&message::Finding { rule: rule.into(), ..Default::default() }, UnixMillis(5));
        assert_eq!(["returning", "self", "further"].map(of), [Some(UnixMillis(5 + KEPT_MS)), None, None]);
    }
}
