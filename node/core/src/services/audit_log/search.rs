//! Audit log search (F61) by user, record, subject, port, session, time, kind and verdict, oldest first. The log is
//! append-only, so pages are stable.

use model::audit::circumstances::SessionName;
use model::audit::event::{EventKind, Verdict};
use model::audit::found_by::FoundBy;
use model::audit::leaf::StoredLeaf;
use model::audit::mentions;
use model::audit::subject::Subject;
use model::base::error::Invalid;
use model::base::ids::{PortId, RecordId, UserId, from_hex};
use model::base::limits::PAGE_BYTES_MAX;
use model::base::time::UnixMillis;
use model::records::crossing::Crossing;
use model::records::record::RecordKind;
use proto::v1 as message;
use raft::group::Group;
use tokio::time::Instant;

use crate::audit::{Released, Unreleased};
use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::audit_events::visibility::Redaction;
use crate::services::audit_log::{AuditService, SEARCH};
use crate::services::requests::page_size;
use crate::services::shards::log_reads::{LogFilter, LogPage, LogPeriod, Order};

/// Maximum leaves scanned per call. If they do not fill the page, the next call continues.
pub(super) const SCANNED_MAX: usize = 5_000;
/// Rows per read.
const ROWS: usize = 512;

/// Search criteria: the index keys, and further conditions on the header.
pub(super) struct Wanted {
    /// The index keys that the scan reads by. An event must match one of them; if there are none, every event is read.
    pub(super) ways: Vec<FoundBy>,
    user: Option<String>,
    port: Option<String>,
    session: Option<SessionName>,
    kinds: Vec<u16>,
    verdicts: Vec<u16>,
    /// Further sets of index keys. An event must also match at least one key of each set.
    pub(super) also: Vec<Vec<FoundBy>>,
    record: Option<RecordId>,
    /// The requested name and number.
    words: Vec<Subject>,
    pub(super) since: Option<UnixMillis>,
    pub(super) until: Option<UnixMillis>,
}

/// A page of leaves.
struct Found {
    leaves: Vec<(u64, StoredLeaf)>,
    next: Option<u64>,
    size: u64,
}

impl AuditService {
    pub(super) async fn search_audit(
        &self,
        admitted: &Admitted,
        request: message::SearchAuditRequest,
    ) -> Result<Released<message::SearchAuditResponse>, ApiError> {
        let limit = page_size(request.limit)?;
        let group = self.audit_group(&request.group)?;
        let mut redaction = self.redactor.redaction(admitted);
        let wanted = self.wanted(&request, &mut redaction).await?;
        group.linearize(admitted.left()?).await?;
        let from = request.from.unwrap_or(0);
        let found = wanted.find(group, from, limit, Instant::now() + admitted.left()? / 2, &mut redaction).await?;
        let mut events = Vec::new();
        for (index, leaf) in &found.leaves {
            events.push(self.event(group.id(), *index, leaf, &mut redaction).await?);
        }
        let body = message::SearchAuditResponse { events, next: found.next, size: found.size, audit: None };
        let payload = redaction.payload();
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(SEARCH.kind), payload)).await
    }

    pub(super) async fn wanted(
        &self,
        request: &message::SearchAuditRequest,
        redaction: &mut Redaction<'_>,
    ) -> Result<Wanted, ApiError> {
        let given = |text: &str| Some(text.trim().to_string()).filter(|text| !text.is_empty());
        let ring = self.records.keys().ring();
        let mut also: Vec<Vec<FoundBy>> = Vec::new();
        let mut words = Vec::new();
        let record = given(&request.record).map(|record| record.parse::<RecordId>()).transpose();
        let record = record.map_err(|error| Invalid::new("record", error.reason))?;
        if let Some(id) = record {
            let mut ways = vec![FoundBy::Changed(id)];
            // Only a reader who may see the record learns that a query found it or was denied it.
            if redaction.sees(id).await? {
                let mut subjects = vec![Subject::Record(id), Subject::Denied(id)];
                // Also find the events that showed this crossing's row in the query history, since that row shows the
                // same traveller.
                let record = redaction.visible(id).await?;
                if let Some(crossing) = record.filter(|it| it.get().header.kind == RecordKind::Crossing) {
                    subjects.push(mentions::subject_of(self.records.decrypt_as::<Crossing>(crossing.get())?.encounter));
                }
                ways.extend(subjects.iter().map(|subject| FoundBy::Token(ring.asked(subject))));
            }
            also.push(ways);
        }
        if let Some(name) = given(&request.name) {
            let subject = Subject::name(&name);
            let subject = subject.ok_or_else(|| Invalid::new("name", "has neither letters nor digits".into()))?;
            also.push(vec![FoundBy::Token(ring.asked(&subject))]);
            words.push(subject);
        }
        if let Some(number) = given(&request.number) {
            let subject = Subject::number(&number);
            let subject = subject.ok_or_else(|| Invalid::new("number", "has neither letters nor digits".into()))?;
            also.push(vec![FoundBy::Token(ring.asked(&subject))]);
            words.push(subject);
        }
        let session = given(&request.session).map(|session| {
            let name = from_hex(&session).and_then(|bytes| SessionName::try_from(bytes).ok());
            name.ok_or_else(|| Invalid::new("session", "expected 32 hexadecimal digits".into()))
        });
        let session = session.transpose()?;
        let user = given(&request.user).map(|user| UserId::new(&user).map(|user| user.to_string())).transpose()?;
        let port = given(&request.port).map(|port| PortId::new(&port).map(|port| port.to_string())).transpose()?;
        let time = |field: &str, text: &str| given(text).map(|text| UnixMillis::read(field, &text)).transpose();
        let (since, until) = (time("since", &request.since)?, time("until", &request.until)?);
        let kinds = numbers("kinds", &request.kinds, |kind| EventKind::from_code(kind).map(EventKind::number))?;
        let verdicts = numbers("verdicts", &request.verdicts, |code| Verdict::from_code(code).map(Verdict::number))?;
        // The key that is usually most selective comes first.
        let by_header =
            [session.map(FoundBy::Session), user.clone().map(FoundBy::User), port.clone().map(FoundBy::Port)];
        let ways = match also.is_empty() {
            false => also.remove(0),
            true => by_header.into_iter().flatten().take(1).collect(),
        };
        Ok(Wanted { ways, user, port, session, kinds, verdicts, also, record, words, since, until })
    }
}

fn numbers(field: &str, codes: &[String], number: impl Fn(&str) -> Option<u16>) -> Result<Vec<u16>, Invalid> {
    let known = |code: &String| number(code).ok_or_else(|| Invalid::new(field, format!("`{code}` is not known")));
    codes.iter().map(known).collect()
}

impl Wanted {
    /// Reads no further page after `stop`, so that a slow archive gives a short answer instead of none.
    async fn find(
        &self,
        group: &Group,
        from: u64,
        limit: usize,
        stop: Instant,
        redaction: &mut Redaction<'_>,
    ) -> Result<Found, ApiError> {
        // The log only grows, so later reads within the range agree with this one.
        let (size, all) = group.query(&LogPeriod { since: self.since, until: self.until, with_late: true }).await?;
        let range = from.max(all.start)..all.end;
        let mut query = LogPage { ways: self.ways.clone(), range, order: Order::OldestFirst, limit: ROWS };
        let (mut leaves, mut looked_at, mut bytes) = (Vec::new(), 0, 0);
        loop {
            let page = group.query(&query).await?;
            let mut indexes: Vec<u64> = page.rows.iter().map(|(index, _)| *index).collect();
            if !self.also.is_empty() {
                let filter = LogFilter { sets: self.also.clone(), indexes };
                indexes = group.query(&filter).await?;
            }
            for (index, leaf) in page.rows {
                let full = leaves.len() == limit || (bytes >= PAGE_BYTES_MAX && !leaves.is_empty());
                if full || looked_at == SCANNED_MAX {
                    return Ok(Found { leaves, next: Some(index), size });
                }
                looked_at += 1;
                query.range.start = index + 1;
                if self.is(index, &leaf, redaction).await? && indexes.binary_search(&index).is_ok() {
                    bytes += leaf.bytes.len() + leaf.payload.as_ref().map_or(0, |payload| payload.ciphertext.len());
                    leaves.push((index, leaf));
                }
            }
            if !page.more || Instant::now() >= stop {
                return Ok(Found { leaves, next: page.more.then_some(query.range.start), size });
            }
        }
    }

    /// Whether an event meets the criteria other than the index keys, judged only by what the reader may see.
    pub(super) async fn is(
        &self,
        index: u64,
        leaf: &StoredLeaf,
        redaction: &mut Redaction<'_>,
    ) -> Result<bool, ApiError> {
        let decoded = leaf.open(index).map_err(|error| ApiError::Internal(error.to_string()))?;
        let (in_time, header) = (decoded.is_within(self.since, self.until), decoded.header);
        let session = header.circumstances.as_ref().and_then(|it| it.session);
        let is_match = in_time
            && self.user.as_ref().is_none_or(|user| header.user == *user)
            && self.port.as_ref().is_none_or(|port| header.port == *port)
            && self.session.is_none_or(|wanted| session == Some(wanted))
            && (self.kinds.is_empty() || self.kinds.contains(&header.kind))
            && (self.verdicts.is_empty() || self.verdicts.contains(&header.verdict));
        if !is_match {
            return Ok(false);
        }
        // A change's content is shown only to readers who may see the record, so a hidden name or number must not find
        // the change either.
        let is_write = header.kind().is_some_and(EventKind::writes);
        if !self.words.is_empty() && is_write {
            if header.changes.is_empty() {
                return Ok(false);
            }
            for changed in &header.changes {
                if !redaction.sees(RecordId(changed.id)).await? {
                    return Ok(false);
                }
            }
        }
        // A search by the number of a hidden document must not find the event either (R19).
        let of_documents = [EventKind::Inspect, EventKind::Dispose, EventKind::DocumentView];
        if !self.words.is_empty()
            && header.kind().is_some_and(|kind| of_documents.contains(&kind))
            && !redaction.still_names(index, leaf, &self.words).await?
        {
            return Ok(false);
        }
        let with_unsaved_content = [EventKind::SubjectQuery, EventKind::QueryHistory, EventKind::LookBack];
        if !self.words.is_empty()
            && header.kind().is_some_and(|kind| with_unsaved_content.contains(&kind))
            && redaction.hides_unsaved_in(index, leaf).await?
        {
            return Ok(false);
        }
        if let Some(record) = self.record
            && !redaction.finds_by(record, &header, index, leaf).await?
        {
            return Ok(false);
        }
        Ok(true)
    }
}
